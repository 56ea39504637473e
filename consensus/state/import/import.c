/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/import/import.h"

#include <string.h>

#include "consensus/state/pool/pool.h"
#include "consensus/state/pool/pool_usage.h"
#include "consensus/state/pool/shared.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/disk.h"

#define COPIES_DEFAULT 2u
#define FRESH_MS       (UINT64_C(20) * 60 * 1000)
#define STALL_MS       (IMPORT_STALL_MINUTES * UINT64_C(60000))

const Drover__ImportRecord *import_find(const Drover__ClusterState *record, uint64_t vm_id)
{
    for (size_t i = 0; i < record->n_imports; i++) {
        if (record->imports[i]->vm_id == vm_id) {
            return record->imports[i];
        }
    }
    return NULL;
}

bool import_is_held(const Drover__ClusterState *record, const Drover__ImportRecord *import)
{
    long at = record_host_position(record, import->host_id);
    return import->incarnation[0] != '\0' && at >= 0 && record->hosts[at]->state == DROVER__HOST_STATE__HOST_STATE_UP &&
           strcmp(record->hosts[at]->incarnation, import->incarnation) == 0;
}

bool import_uses_disks(Drover__ImportPhase phase)
{
    return phase >= DROVER__IMPORT_PHASE__IMPORT_PHASE_COPYING && phase <= DROVER__IMPORT_PHASE__IMPORT_PHASE_FITTING;
}

bool import_guards(const Drover__ImportRecord *import)
{
    return import->phase != DROVER__IMPORT_PHASE__IMPORT_PHASE_RUNS;
}

bool import_finishes(const Drover__ImportRecord *import, uint64_t now_unix_ms)
{
    return import->finish_unix_ms != 0 && import->finish_unix_ms <= now_unix_ms;
}

bool import_is_fresh(const Drover__ImportRecord *import, uint64_t now_unix_ms)
{
    return import->one_step || import->copied_unix_ms >= import->finish_unix_ms ||
           import->copied_unix_ms + FRESH_MS >= now_unix_ms;
}

bool import_may_return(const Drover__VmRecord *vm)
{
    return vm->owner_host_id == 0 && vm->migration == NULL && vm->next_start == NULL &&
           vm->wanted == DROVER__VM_WANTED__VM_WANTED_STOPPED;
}

/* Every host that was given the VM has reported that it could not start it. A host that died meanwhile may have run it. */
static bool never_ran(const Drover__VmRecord *vm)
{
    uint64_t failures = 0;
    for (size_t i = 0; i < vm->n_failures; i++) {
        failures += vm->failures[i]->count;
    }
    return vm->owner_host_id == 0 && vm->started_unix_ms == 0 && vm->started_epoch == 0 && failures == vm->epoch_high;
}

bool import_may_roll_back(const Drover__ImportRecord *import, const Drover__VmRecord *vm)
{
    return import->stops_source && import->phase < DROVER__IMPORT_PHASE__IMPORT_PHASE_RETURNING && never_ran(vm);
}

bool import_is_stalled(const Drover__ClusterState *record, const Drover__ImportRecord *import, uint64_t now_unix_ms)
{
    const Drover__VmRecord *vm = record->vms[record_vm_position(record, import->vm_id)];
    if (!import_may_roll_back(import, vm) || import->progress_unix_ms + STALL_MS > now_unix_ms) {
        return false;
    }
    if (import->phase == DROVER__IMPORT_PHASE__IMPORT_PHASE_RUNS) {
        return vm->wanted == DROVER__VM_WANTED__VM_WANTED_RUNNING;
    }
    /* A source VM that is shutting down must not be started: it would be off a moment later. */
    return !import_is_held(record, import) ||
           (import->phase != DROVER__IMPORT_PHASE__IMPORT_PHASE_STOPPING && import_disks_full(record, import->vm_id));
}

/* While the source VM is down, the import may use a shared pool's reserve. */
static bool lacks_space(const Drover__ClusterState *record, const Drover__DiskRecord *disk)
{
    const Drover__ImportRecord *import = import_find(record, disk->vm_id);
    bool urgent =
        import != NULL && (import->stops_source || import->phase > DROVER__IMPORT_PHASE__IMPORT_PHASE_STOPPING);
    return urgent && disk->shared != NULL ? shared_pool_is_full(record, pool_of_disk(record, disk))
                                          : pool_usage_holds_copy(record, disk);
}

bool import_disks_full(const Drover__ClusterState *record, uint64_t vm_id)
{
    for (size_t i = 0; i < record->n_disks; i++) {
        const Drover__DiskRecord *disk = record->disks[i];
        if (disk->vm_id == vm_id && disk->import_place != 0 && !disk->removing && lacks_space(record, disk)) {
            return true;
        }
    }
    return false;
}

uint32_t import_copies(const Drover__ClusterState *record)
{
    return record->import_copies != 0 ? record->import_copies : COPIES_DEFAULT;
}
