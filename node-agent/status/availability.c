/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/status/availability.h"

#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "consensus/events/reason.h"
#include "consensus/placement/placement.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/standby/standby.h"
#include "consensus/state/storage/disk.h"
#include "node-agent/status/status_view.h"

/* A host that has only just missed its lease does not keep a VM from starting. */
static bool is_not_down(const void *owner, uint64_t host_id)
{
    const struct availability *availability = owner;
    return !status_view_host_is_down(availability->state, availability->view,
                                     cluster_state_host(availability->state, host_id));
}

/* The owner's report of the VM's current run; NULL: none. */
static const Drover__VmStatus *report_of(const struct status_view *view, const Drover__VmRecord *vm)
{
    uint64_t host_id = 0, at_ms = 0;
    const Drover__VmStatus *report =
        view->leads && view->vm_report != NULL ? view->vm_report(view->owner, vm->vm_id, &host_id, &at_ms) : NULL;
    return report != NULL && report->epoch == vm->epoch && host_id == vm->owner_host_id ? report : NULL;
}

/* The host whose full storage pool pauses the VM; NULL: none. */
static const Drover__HostRecord *full_host(const Drover__ClusterState *record, const Drover__VmRecord *vm)
{
    const Drover__HostRecord *host = NULL;
    for (size_t i = 0; host == NULL && i < vm->spec->n_disks; i++) {
        const Drover__DiskRecord *disk = disk_find(record, vm->spec->disks[i]->disk_id);
        host = disk != NULL ? disk_full_host(record, disk) : NULL;
    }
    return host;
}

static bool lacks_host(struct availability *availability, const Drover__VmRecord *vm)
{
    static const uint32_t no_companions = 0; /* affinity rules refuse no host */
    const struct placement_view hosts = {is_not_down, availability};
    struct placement_choice choice;
    if (availability->map.state == NULL) {
        placement_map_init(&availability->map, availability->state, NULL);
        availability->map.companions = &no_companions;
    }
    struct placement_map map = availability->map;
    map.view = &hosts;
    placement_map_judge(&map, vm, 0, &choice);
    bool only_disks = false;
    for (unsigned i = 0; choice.host_id == 0 && i < choice.count; i++) {
        if (choice.verdicts[i].refusal == DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_MEMORY) {
            return true;
        }
        only_disks |= choice.verdicts[i].refusal == DROVER__PLACEMENT_REFUSAL__PLACEMENT_REFUSAL_DISK;
    }
    if (!only_disks) {
        return choice.host_id == 0;
    }
    /* Waiting for a disk that is being created or restored is part of an ordinary start. */
    struct error err = {0};
    (void)placement_choose(availability->state, &hosts, vm, 0, &err);
    return err.reason == NULL || strcmp(err.reason, "disk_not_ready") != 0;
}

/* The VM's owner, if a disk of the VM is in its locked storage pool; NULL otherwise. */
static const Drover__HostRecord *locked_owner(const struct cluster_state *state, const Drover__VmRecord *vm)
{
    const Drover__HostRecord *owner = cluster_state_host(state, vm->owner_host_id);
    bool locked = owner != NULL && owner->storage != NULL && owner->storage->locked;
    for (size_t i = 0; locked && i < vm->spec->n_disks; i++) {
        const Drover__DiskRecord *disk = disk_find(cluster_state_view(state), vm->spec->disks[i]->disk_id);
        if (disk != NULL && disk->shared == NULL) {
            return owner;
        }
    }
    return NULL;
}

static enum availability_fault fault_before_start(struct availability *availability, const Drover__VmRecord *vm)
{
    if (vm->owner_host_id == 0 && standby_bars(cluster_state_view(availability->state), vm->vm_id)) {
        return AVAILABILITY_SITE;
    }
    if (locked_owner(availability->state, vm) != NULL) {
        return AVAILABILITY_LOCKED;
    }
    if (vm->last_error[0] != '\0') {
        return AVAILABILITY_START_FAILED;
    }
    if (vm->owner_host_id == 0 && lacks_host(availability, vm)) {
        return AVAILABILITY_NO_HOST;
    }
    /* The host may be back before its VMs are, whether it was fenced or only reset. */
    bool taken = vm->proof_index != 0, reset = vm->started_epoch == 0 && vm->started_unix_ms != 0;
    return taken || reset ? AVAILABILITY_RESTARTING : AVAILABILITY_FINE;
}

static enum availability_fault fault_as_reported(const Drover__VmStatus *report)
{
    if (report == NULL) {
        return AVAILABILITY_FINE;
    }
    if (report->run_state == DROVER__VM_RUN_STATE__VM_RUN_FROZEN ||
        report->run_state == DROVER__VM_RUN_STATE__VM_RUN_FREEZING) {
        return AVAILABILITY_FROZEN;
    }
    if (report->run_state == DROVER__VM_RUN_STATE__VM_RUN_FAILED) {
        return AVAILABILITY_START_FAILED;
    }
    if (report->guest_panicked) {
        return AVAILABILITY_GUEST;
    }
    return report->storage_trouble[0] != '\0' ? AVAILABILITY_STORAGE : AVAILABILITY_FINE;
}

/* The source must not resume such a guest, because the target may have run it. */
static bool is_lost_in_switchover(const struct availability *availability, const Drover__VmRecord *vm)
{
    const Drover__VmStatus *report = vm->migration != NULL ? report_of(availability->view, vm) : NULL;
    if (report == NULL || report->run_state != DROVER__VM_RUN_STATE__VM_RUN_HANDED_OVER) {
        return false;
    }
    const Drover__HostRecord *target = cluster_state_host(availability->state, vm->migration->target_host_id);
    return target != NULL && status_view_host_is_down(availability->state, availability->view, target);
}

bool availability_is_wanted(const Drover__VmRecord *vm)
{
    return vm->wanted == DROVER__VM_WANTED__VM_WANTED_RUNNING || vm->wanted == DROVER__VM_WANTED__VM_WANTED_PAUSED ||
           (vm->next_start != NULL && vm->owner_host_id != 0);
}

enum availability_fault availability_of_vm(struct availability *availability, const Drover__VmRecord *vm)
{
    const struct status_view *view = availability->view;
    const Drover__HostRecord *host = cluster_state_host(availability->state, vm->owner_host_id);
    if (!availability_is_wanted(vm)) {
        return AVAILABILITY_FINE;
    }
    if (!view->leads) {
        return vm->spec->ha && vm->owner_host_id == view->self_host_id ? AVAILABILITY_FROZEN : AVAILABILITY_FINE;
    }
    if (host != NULL && cluster_state_host_left(host)) {
        return AVAILABILITY_HOST_OFF;
    }
    if (host != NULL && status_view_host_is_down(availability->state, view, host)) {
        return AVAILABILITY_HOST_DOWN;
    }
    if (is_lost_in_switchover(availability, vm)) {
        return AVAILABILITY_SWITCHOVER;
    }
    enum availability_fault fault = host != NULL ? fault_as_reported(report_of(view, vm)) : AVAILABILITY_FINE;
    if (fault != AVAILABILITY_FINE) {
        return fault;
    }
    if (host == NULL || vm->started_epoch != vm->epoch) {
        return vm->migration != NULL ? AVAILABILITY_FINE : fault_before_start(availability, vm);
    }
    if (vm->hung) {
        return AVAILABILITY_GUEST;
    }
    return full_host(cluster_state_view(availability->state), vm) != NULL ? AVAILABILITY_STORAGE : AVAILABILITY_FINE;
}

void availability_explain(const struct availability *availability, const Drover__VmRecord *vm,
                          enum availability_fault fault, char *ret_text, size_t size)
{
    const struct placement_view hosts = {is_not_down, availability};
    const Drover__VmStatus *report = report_of(availability->view, vm);
    const Drover__HostRecord *full = full_host(cluster_state_view(availability->state), vm);
    const Drover__HostRecord *locked = locked_owner(availability->state, vm);
    struct error err = {.text = "it is waiting for a host"};
    const char *cause = "its host is not running";
    switch (fault) {
    case AVAILABILITY_NO_HOST:
        (void)placement_choose(availability->state, &hosts, vm, 0, &err); /* for the reason */
        (void)snprintf(ret_text, size, "%s", err.text);
        return;
    case AVAILABILITY_START_FAILED:
        cause = vm->last_error[0] == '\0' && report != NULL ? report->reason
                                                            : reason_text(REASON_OF(vm, last_error), err.text);
        break;
    case AVAILABILITY_RESTARTING:
        cause = "it went down with its host, and is starting again";
        break;
    case AVAILABILITY_SITE:
        cause = "the other site may be running it";
        break;
    case AVAILABILITY_FROZEN:
        cause = "its host has lost its lease";
        break;
    case AVAILABILITY_SWITCHOVER:
        cause = "the target of its migration failed during the switchover";
        break;
    case AVAILABILITY_STORAGE:
        if (full != NULL || report == NULL) {
            (void)snprintf(ret_text, size, "%s: the storage of %s is full", vm->spec->name,
                           full != NULL ? full->name : "a host");
            return;
        }
        cause = report->storage_trouble;
        break;
    case AVAILABILITY_LOCKED:
        (void)snprintf(ret_text, size, "%s: the storage of %s is locked after a reboot", vm->spec->name,
                       locked != NULL ? locked->name : "its host");
        return;
    case AVAILABILITY_GUEST:
        cause = vm->hung ? "the guest has stopped responding, and has reached its reset limit"
                         : "the guest kernel has crashed";
        break;
    default:
        break;
    }
    (void)snprintf(ret_text, size, "%s: %s", vm->spec->name, cause);
}

const Drover__HostRecord *availability_failed_host(const struct availability *availability, const Drover__VmRecord *vm)
{
    const Drover__ClusterState *record = cluster_state_view(availability->state);
    const Drover__HostRecord *owner = cluster_state_host(availability->state, vm->owner_host_id);
    if (owner != NULL && status_view_host_is_down(availability->state, availability->view, owner)) {
        return owner;
    }
    for (size_t i = 0; vm->proof_index != 0 && i < record->n_hosts; i++) {
        const Drover__HostRecord *host = record->hosts[i];
        if (host->proof_index == vm->proof_index && host->state == DROVER__HOST_STATE__HOST_STATE_DEAD &&
            !cluster_state_host_left(host)) {
            return host;
        }
    }
    return NULL;
}
