/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/decide/storage/tracking_plan.h"

#include <stdio.h>

#include "consensus/state/standby/standby.h"
#include "consensus/state/standby/standby_status.h"
#include "consensus/state/storage/disk_copy.h"
#include "consensus/state/storage/snapshot.h"
#include "storage/disk/snapshot_order.h"

#define COPY_MAX_MS     30000u
#define PAUSE_INTERVALS 8u
#define SLOT_MS         (5 * STANDBY_MINUTE_MS)

/* The DR site retains the first recovery point of each hour for a day, and that of each 5 minutes for an hour. */
static bool anchor_lasts(uint64_t anchor_ms, uint64_t interval_ms, uint64_t now_ms)
{
    uint64_t hours = now_ms / STANDBY_HOUR_MS - anchor_ms / STANDBY_HOUR_MS;
    return anchor_ms % STANDBY_HOUR_MS < interval_ms ? hours < STANDBY_ANCHOR_HOURS
           : anchor_ms % SLOT_MS < interval_ms       ? hours == 0
                                                     : now_ms / SLOT_MS == anchor_ms / SLOT_MS;
}

/* A host takes one snapshot at a time, so its VMs share half an interval. */
static uint32_t copy_budget_ms(const Drover__ClusterState *record, const Drover__VmRecord *vm, uint64_t interval_ms)
{
    uint64_t count = 1;
    for (size_t i = 0; i < record->n_vms; i++) {
        count += record->vms[i] != vm && record->vms[i]->owner_host_id == vm->owner_host_id;
    }
    return interval_ms / 2 / count < COPY_MAX_MS ? (uint32_t)(interval_ms / 2 / count) : COPY_MAX_MS;
}

static bool is_on_all_replicas(const Drover__DiskRecord *disk, uint64_t snapshot_id)
{
    for (size_t i = 0; i < disk->n_copies; i++) {
        uint64_t host_id = disk->copies[i]->host_id;
        if (disk_copy_usable(disk, host_id) && !snapshot_is_on(snapshot_find(disk, snapshot_id), host_id)) {
            return false;
        }
    }
    return true;
}

/* A failed attempt wastes up to COPY_MAX_MS of I/O. A failure in the future is from a wrong clock. */
static bool is_suspended(const Drover__Standby *standby, uint64_t interval_ms, uint64_t now_unix_ms)
{
    return standby->tracking_failures >= STANDBY_TRACKING_FAILURES && now_unix_ms >= standby->tracking_failed_unix_ms &&
           now_unix_ms - standby->tracking_failed_unix_ms < PAUSE_INTERVALS * interval_ms;
}

/* The last recovery point, if the other site has it, and its anchor is still of use. */
static void choose_base(const Drover__ClusterState *record, const Drover__VmRecord *vm,
                        const Drover__DiskRecord *const *disks, uint64_t now_unix_ms, struct disk_snapshot_order *order)
{
    const Drover__Standby *standby = standby_of_vm(record, vm->vm_id);
    if (standby == NULL || standby->move != STANDBY_MOVE(NONE)) {
        return;
    }
    const Drover__StandbyVersion *base = standby_version_by_id(standby, standby_heard(standby)->has);
    const Drover__StandbyVersion *anchor = standby_version_anchor(record, standby, base);
    uint64_t interval_ms = standby_site(record, standby->site_id)->every_minutes * STANDBY_MINUTE_MS;
    if (anchor == NULL || base != standby_latest(record, standby) || is_suspended(standby, interval_ms, now_unix_ms) ||
        !anchor_lasts(anchor->unix_ms, interval_ms, now_unix_ms)) {
        return;
    }
    for (size_t i = 0; i < base->n_disks; i++) {
        if (base->disks[i]->lost != NULL) {
            return; /* its clone would keep the markers, because the VMM does not see their repair */
        }
    }
    for (size_t i = 0; i < order->count; i++) {
        const Drover__DiskSnapshot *before = snapshot_find(disks[i], base->snapshot_id);
        if (!snapshot_is_on(before, vm->owner_host_id) || before->size_bytes != order->volumes[i].size_bytes ||
            !is_on_all_replicas(disks[i], anchor->snapshot_id)) {
            return;
        }
        order->volumes[i].base_place = before->place;
    }
    order->tracking.copy_ms = copy_budget_ms(record, vm, interval_ms);
    (void)snprintf(order->tracking.base_uid, sizeof(order->tracking.base_uid), "%s", base->uid);
}

void tracking_plan_fill(const Drover__ClusterState *record, const Drover__VmRecord *vm,
                        const Drover__DiskRecord *const *disks, const Drover__DiskSnapshot *snapshot,
                        struct disk_snapshot_order *order)
{
    if (record->level < 3 || vm->spec->container) { /* no VMM sees the writes of a container */
        return;
    }
    uint64_t changed_index = 0; /* a resync or a repair writes below the VMM */
    for (size_t i = 0; i < order->count; i++) {
        if (disks[i]->shared != NULL) {
            return; /* each tracked snapshot would lengthen a chain of clones */
        }
        order->volumes[i].untracked = disks[i]->disk_id == vm->spec->vars_disk_id;
        for (size_t k = 0; k < disks[i]->n_copies; k++) {
            uint64_t index = disks[i]->copies[k]->changed_index;
            changed_index = index > changed_index ? index : changed_index;
        }
    }
    order->tracking.generation = changed_index + vm->epoch_high;
    choose_base(record, vm, disks, snapshot->asked_unix_ms, order);
}
