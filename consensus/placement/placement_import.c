/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/placement/placement_import.h"

#include "base/err.h"
#include "consensus/placement/admission.h"
#include "consensus/placement/disk_capacity.h"
#include "consensus/placement/placement.h"
#include "consensus/placement/placement_map.h"
#include "consensus/spec/vm_spec.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/import/import.h"
#include "consensus/state/import/import_devices.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/write_cache.h"

struct candidate {
    const Drover__ClusterState *record;
    uint64_t vm_id;
};

static bool has_replicas(const void *owner, uint64_t host_id)
{
    const struct candidate *candidate = owner;
    for (size_t i = 0; i < candidate->record->n_disks; i++) {
        const Drover__DiskRecord *disk = candidate->record->disks[i];
        if (disk->vm_id == candidate->vm_id && disk->import_place != 0 &&
            !disk_is_usable(candidate->record, disk, host_id)) {
            return false;
        }
    }
    return true;
}

static Drover__VmSpec without_disks(const Drover__ClusterState *record, const Drover__VmSpec *whole)
{
    Drover__VmSpec spec = *whole;
    spec.memory_bytes += spec.huge_pages ? 0 : write_cache_memory_bytes(record, whole);
    spec.n_disks = 0;
    spec.vars_disk_id = 0;
    return spec;
}

/* Takes the VM's memory from the host that it would get; false: it would get none. */
static bool reserve(struct placement_map *map, const Drover__VmRecord *vm)
{
    const struct candidate candidate = {.record = cluster_state_view(map->state), .vm_id = vm->vm_id};
    const struct placement_view view = {.usable = has_replicas, .owner = &candidate};
    struct placement_choice choice;
    /* Placement refuses disks that are still being imported: the view judges their replicas instead. */
    Drover__VmSpec spec = without_disks(candidate.record, vm->spec);
    Drover__VmRecord diskless = *vm;
    diskless.spec = &spec;
    map->view = &view;
    placement_map_judge(map, &diskless, 0, &choice);
    map->view = NULL;
    if (choice.host_id != 0) {
        placement_map_add(map, (size_t)record_host_position(candidate.record, choice.host_id), &spec);
    }
    return choice.host_id != 0;
}

/* It will need a host before `vm_id` does. Of two that are checked at the same time, the older one counts first. */
static bool is_ahead(const Drover__ImportRecord *other, const Drover__VmRecord *vm, uint64_t vm_id)
{
    switch (other->phase) {
    case DROVER__IMPORT_PHASE__IMPORT_PHASE_STOPPING:
        return other->stops_source || other->vm_id < vm_id;
    case DROVER__IMPORT_PHASE__IMPORT_PHASE_LAST:
    case DROVER__IMPORT_PHASE__IMPORT_PHASE_FITTING:
        return true;
    case DROVER__IMPORT_PHASE__IMPORT_PHASE_RUNS:
        return vm->owner_host_id == 0 && vm->wanted == DROVER__VM_WANTED__VM_WANTED_RUNNING;
    default:
        return false;
    }
}

/* The switchover itself is never refused, because the source is off by then. */
static int check_admission(const struct cluster_state *state, const Drover__VmRecord *vm, struct error *err)
{
    Drover__VmSpec spec = without_disks(cluster_state_view(state), vm->spec);
    Drover__VmRecord diskless = *vm;
    diskless.spec = &spec;
    return admission_check_start(state, &diskless, err);
}

int placement_import_check(const struct cluster_state *state, uint64_t vm_id, struct error *err)
{
    static const struct import_drivers worst = {.bus = "sata", .nic_model = "e1000e"};
    const Drover__ClusterState *record = cluster_state_view(state);
    const Drover__VmRecord *vm = cluster_state_vm(state, vm_id);
    struct import_devices devices;
    struct error cause = {0};
    import_devices_choose(record, vm->spec, &worst, &devices);
    if (vm_spec_check(&devices.spec, &cause) != 0) {
        return error_inherit(err,
                             error_set(err, cause.code,
                                       "the VM could not start here if the virtio drivers fail to install: %.250s",
                                       cause.text),
                             &cause);
    }
    struct placement_map map;
    placement_map_init(&map, state, NULL);
    for (size_t i = 0; i < record->n_imports; i++) {
        const Drover__ImportRecord *other = record->imports[i];
        const Drover__VmRecord *other_vm = cluster_state_vm(state, other->vm_id);
        if (other->vm_id != vm_id && !other->failed && is_ahead(other, other_vm, vm_id)) {
            (void)reserve(&map, other_vm);
        }
    }
    char memory[DISK_SIZE_TEXT_SIZE];
    return reserve(&map, vm) ? check_admission(state, vm, err)
                             : error_set(err, DROVER_ENOCAPACITY,
                                         "no host with a replica of its disks could start it with %s of memory: stop "
                                         "another VM, reduce its memory, or see 'drover node list'",
                                         disk_capacity_size_text(vm->spec->memory_bytes, memory));
}
