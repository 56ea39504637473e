/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/status/census.h"

#include "base/clock.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/replica_move.h"
#include "node-agent/status/status_view.h"

/* NULL: there is no such host. */
static struct census_host *host_of(struct census *census, uint64_t host_id)
{
    long at = record_host_position(cluster_state_view(census->availability.state), host_id);
    return at >= 0 ? &census->hosts[at] : NULL;
}

static void count_protection(struct census *census, const Drover__VmRecord *vm)
{
    struct census_host *owner = host_of(census, vm->owner_host_id);
    struct protection protection;
    protection_of_vm(census->availability.state, census->availability.view, census->forecast, vm, &protection);
    census->protected_count += protection.state == PROTECTION_ACTIVE;
    if (protection.state == PROTECTION_INACTIVE) {
        if (census->inactive.count == 0) {
            census->first_inactive = protection;
        }
        incident_names_add(&census->inactive, vm->spec->name);
    }
    if (owner != NULL) {
        incident_names_add(&owner->owned, vm->spec->name);
        owner->unprotected_count += protection.state != PROTECTION_ACTIVE;
    }
}

static void count_failover(struct census *census, struct census_host *host, const Drover__VmRecord *vm,
                           enum availability_fault fault)
{
    bool waits = fault == AVAILABILITY_HOST_DOWN;
    incident_names_add(&host->unavailable, vm->spec->name);
    if (waits && !vm->spec->ha) {
        incident_names_add(&host->without_ha, vm->spec->name);
    } else if (waits && vm->late_writes != NULL) {
        incident_names_add(&host->held, vm->spec->name);
    } else if (waits ? protection_is_stranded(census->forecast, vm->vm_id) || ha_local_disk(vm) != NULL
                     : fault != AVAILABILITY_RESTARTING) {
        host->first_stranded = host->first_stranded != NULL ? host->first_stranded : vm;
        incident_names_add(&host->stranded, vm->spec->name);
    } else {
        incident_names_add(&host->restarting, vm->spec->name);
    }
}

static void count_vm(struct census *census, const Drover__VmRecord *vm)
{
    if (!availability_is_wanted(vm)) {
        census->stopped_count += vm->owner_host_id == 0;
        return;
    }
    enum availability_fault fault = availability_of_vm(&census->availability, vm);
    const Drover__HostRecord *failed = availability_failed_host(&census->availability, vm);
    struct census_host *origin = failed != NULL ? host_of(census, failed->host_id) : NULL;
    bool has_started = vm->owner_host_id != 0 && vm->started_epoch == vm->epoch;
    census->wanted_count++;
    census->unavailable_count += fault != AVAILABILITY_FINE;
    count_protection(census, vm);
    if (fault == AVAILABILITY_FINE) {
        if (origin != NULL) {
            incident_names_add(&origin->restarted, vm->spec->name);
        }
    } else if (origin != NULL && census->availability.view->leads &&
               (fault == AVAILABILITY_HOST_DOWN || !has_started)) {
        count_failover(census, origin, vm, fault);
    } else {
        struct census_fault *same = &census->faults[fault];
        same->first = same->first != NULL ? same->first : vm;
        incident_names_add(&same->vms, vm->spec->name);
    }
}

static void count_resync(struct census *census, const Drover__DiskRecord *disk)
{
    const struct status_view *view = census->availability.view;
    census->resync_count++;
    for (size_t i = 0; view->disk_report != NULL && i < disk->n_copies; i++) {
        const Drover__DiskStatus *report = view->disk_report(view->owner, disk->disk_id, disk->copies[i]->host_id);
        if (report != NULL && report->rate > 0) {
            uint64_t left_ms = (report->behind_bytes / report->rate + 1) * MS_PER_S;
            census->resync_ms = left_ms > census->resync_ms ? left_ms : census->resync_ms;
        }
    }
}

static void count_disk(struct census *census, const Drover__DiskRecord *disk)
{
    const struct cluster_state *state = census->availability.state;
    const Drover__ClusterState *record = cluster_state_view(state);
    struct census_host *away = NULL;
    const Drover__HostRecord *locked = NULL;
    size_t available = 0, making = 0;
    bool resyncs = false;
    for (size_t i = 0; i < disk->n_copies; i++) {
        const Drover__DiskCopy *copy = disk->copies[i];
        struct census_host *host = host_of(census, copy->host_id);
        if (host == NULL || host->down || cluster_state_host_left(cluster_state_host(state, copy->host_id))) {
            away = host;
            continue;
        }
        const Drover__HostRecord *holder = cluster_state_host(state, copy->host_id);
        locked = holder->storage != NULL && holder->storage->locked ? holder : locked;
        available += disk_copy_sound(record, disk, copy->host_id);
        making += copy->state == DROVER__COPY_STATE__COPY_STATE_MAKING;
        resyncs |= copy->state == DROVER__COPY_STATE__COPY_STATE_FILLING;
    }
    size_t wanted = disk->copies_wanted < record->n_hosts ? disk->copies_wanted : record->n_hosts;
    /* The switch of a planned replica move takes seconds, unless its target fails. */
    const Drover__ReplicaMoveRecord *move = replica_move_of_disk(disk);
    bool switches =
        move != NULL && move->phase != REPLICA_MOVE_PHASE(COPYING) && !move->rebuild && available > 0 && away == NULL;
    if (available >= wanted || making == disk->n_copies || switches) {
        return;
    }
    incident_names_add(&census->degraded, disk->name);
    census->lost_count += available == 0;
    census->locked = census->locked != NULL ? census->locked : locked;
    if (away != NULL) {
        away->replica_count++;
    }
    if (available > 0 && (resyncs || making > 0)) {
        count_resync(census, disk);
    }
}

void census_take(const struct cluster_state *state, const struct status_view *view,
                 const struct protection_forecast *forecast, struct census *ret_census)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    *ret_census = (struct census){.availability = {.state = state, .view = view}, .forecast = forecast};
    for (size_t i = 0; i < record->n_hosts; i++) {
        ret_census->hosts[i].down = status_view_host_is_down(state, view, record->hosts[i]);
    }
    for (size_t i = 0; i < record->n_vms; i++) {
        count_vm(ret_census, record->vms[i]);
    }
    for (size_t i = 0; view->leads && i < record->n_disks; i++) {
        const Drover__DiskRecord *disk = record->disks[i];
        if (!disk->removing && disk->bin_id == 0 && !disk_is_unfilled(disk)) {
            count_disk(ret_census, disk);
        }
    }
}
