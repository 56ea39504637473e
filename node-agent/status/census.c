/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/status/census.h"

#include "base/clock.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/disk_health.h"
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
    } else if (waits ? failover_find(&census->forecast->failover, vm->vm_id) != NULL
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
    for (size_t i = 0; view->disk_report != NULL && i < disk_host_count(disk); i++) {
        const Drover__DiskStatus *report = view->disk_report(view->owner, disk->disk_id, disk_host_id(disk, i));
        if (report != NULL && report->rate > 0) {
            uint64_t left_ms = (report->behind_bytes / report->rate + 1) * MS_PER_S;
            census->resync_ms = left_ms > census->resync_ms ? left_ms : census->resync_ms;
        }
    }
}

/* A bit for each position in the state. */
static uint32_t offline_hosts(const struct census *census)
{
    const Drover__ClusterState *record = cluster_state_view(census->availability.state);
    uint32_t offline = 0;
    for (size_t i = 0; i < record->n_hosts; i++) {
        offline |= (uint32_t)(census->hosts[i].down || cluster_state_host_left(record->hosts[i])) << i;
    }
    return offline;
}

static void count_disk(struct census *census, const Drover__DiskRecord *disk, uint32_t offline)
{
    const Drover__ClusterState *record = cluster_state_view(census->availability.state);
    const struct disk_redundancy redundancy = disk_health_redundancy(record, disk, offline);
    if (redundancy.available >= redundancy.wanted || redundancy.available >= record->n_hosts || redundancy.transient) {
        return;
    }
    struct census_host *away = host_of(census, redundancy.offline_host_id);
    incident_names_add(&census->degraded, disk->name);
    census->lost_count += redundancy.available == 0;
    census->locked = census->locked != NULL ? census->locked : redundancy.locked;
    if (away != NULL) {
        away->replica_count++;
    }
    if (redundancy.recovering) {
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
    uint32_t offline = offline_hosts(ret_census);
    for (size_t i = 0; view->leads && i < record->n_disks; i++) {
        const Drover__DiskRecord *disk = record->disks[i];
        if (!disk->removing && disk->bin_id == 0 && !disk_is_unfilled(disk)) {
            count_disk(ret_census, disk, offline);
        }
    }
}
