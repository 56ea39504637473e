/* SPDX-License-Identifier: Apache-2.0 */
/* Enables the write caches that a VM's disks are set to. Each VMM, and each hot-plugged disk, starts without one. */
#include <string.h>

#include "base/limits.h"
#include "consensus/commands/vm/vm_affinity.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/storage/write_cache.h"
#include "node-agent/decide/host/host_core_private.h"

static bool has_path(char *const *paths, size_t count, const char *path)
{
    for (size_t i = 0; i < count; i++) {
        if (strcmp(paths[i], path) == 0) {
            return true;
        }
    }
    return false;
}

void host_caches_reconcile(struct host_core *core, struct host_vm *vm, struct host_vmm *vmm,
                           const Drover__VmRecord *record, uint64_t now_ms)
{
    const Drover__VmStatus *status = vmm->status;
    if (!status->has_write_caches || core->state == NULL) {
        return;
    }
    char *paths[LIMIT_VM_DISKS] = {NULL};
    Drover__ControlCache cache = DROVER__CONTROL_CACHE__INIT;
    bool differs = false;
    for (size_t i = 0; i < record->spec->n_disks && i < LIMIT_VM_DISKS; i++) {
        const Drover__DiskSpec *disk = record->spec->disks[i];
        if (write_cache_is_wanted(cluster_state_view(core->state), disk)) {
            bool attached = !disk->leaves && !vm_affinity_is_awaited(record, disk->since_epoch);
            differs |= attached && !has_path(status->cached_disks, status->n_cached_disks, disk->path);
            paths[cache.n_paths++] = disk->path;
        }
    }
    for (size_t i = 0; i < status->n_cached_disks; i++) {
        differs |= !has_path(paths, cache.n_paths, status->cached_disks[i]);
    }
    if (differs) {
        cache.paths = paths;
        HOST_ORDER(core, vm, vmm, cache, CACHE, &cache, now_ms);
    }
}
