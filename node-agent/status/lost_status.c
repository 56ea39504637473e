/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/status/lost_status.h"

#include <inttypes.h>

#include "consensus/state/cluster_state.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/disk_location.h"
#include "consensus/state/storage/lost_blocks.h"
#include "consensus/state/storage/snapshot.h"
#include "node-agent/status/census.h"

static const char *host_name(const Drover__ClusterState *record, uint64_t host_id)
{
    long at = record_host_position(record, host_id);
    return at >= 0 ? record->hosts[at]->name : "?";
}

static uint64_t online_source(const Drover__ClusterState *record, const Drover__DiskRecord *disk, uint64_t snapshot_id,
                              const Drover__LostRange *range)
{
    uint64_t source_id = 0;
    for (size_t i = 0; source_id == 0 && i < record->n_hosts; i++) {
        uint64_t host_id = record->hosts[i]->host_id;
        if (lost_blocks_host_has(disk, snapshot_id, host_id) && !lost_blocks_is_clear(range, host_id)) {
            source_id = lost_blocks_source(record, disk, snapshot_id, range, host_id).host_id;
        }
    }
    return source_id;
}

/* A host has this snapshot, and has not yet reported on the range. */
static bool has_unchecked_holder(const Drover__DiskRecord *disk, const Drover__DiskSnapshot *snapshot,
                                 const Drover__LostRange *range)
{
    for (size_t i = 0;
         snapshot != NULL && snapshot->taken_unix_ms <= range->unix_ms && i < snapshot_host_count(snapshot); i++) {
        uint64_t host_id = snapshot_host_id(snapshot, i);
        if (lost_blocks_host_has(disk, snapshot->snapshot_id, host_id) && !lost_blocks_is_marked(range, host_id)) {
            return true;
        }
    }
    return false;
}

static struct lost_status without_source(const Drover__ClusterState *record, const Drover__DiskRecord *disk,
                                         const Drover__DiskSnapshot *snapshot)
{
    struct lost_status status = {.state = "lost", .needs_decision = true};
    char kept[INCIDENT_TEXT_SIZE] = "";
    for (size_t i = 0; i < disk_host_count(disk); i++) {
        const struct disk_location location = disk_location_at(disk, i);
        long at = location.kept ? record_host_position(record, location.host_id) : -1;
        bool online = at >= 0 && record->hosts[at]->state == DROVER__HOST_STATE__HOST_STATE_UP;
        if (online || (at >= 0 && kept[0] == '\0')) {
            incident_set(kept, "%s data, which lacks later writes ('drover disk recover-blocks %s --from %s'), ",
                         online ? "take the kept replica's" : "bring the kept replica's host online and take its",
                         disk->name, record->hosts[at]->name);
        }
    }
    incident_set(
        status.advice,
        "no replica provably has the latest data: %s%s, or accept zeros ('drover disk recover-blocks %s --zeros')",
        kept, snapshot != NULL ? "delete the snapshot" : "overwrite it in the guest, restore a backup", disk->name);
    return status;
}

struct lost_status lost_status_of(const Drover__ClusterState *record, const Drover__DiskRecord *disk,
                                  const Drover__DiskSnapshot *snapshot, const Drover__LostRange *range)
{
    struct lost_status status = {.state = "repairing"};
    uint64_t source_id = online_source(record, disk, snapshot != NULL ? snapshot->snapshot_id : 0, range);
    if (snapshot != NULL && snapshot->standby) {
        status.state = "lost";
        incident_set(status.advice, "a recovery point is not repaired; a later one replaces it");
    } else if (source_id != 0) {
        incident_set(status.advice,
                     "the data is being copied from host '%s'; if it no longer has the data, see 'drover disk "
                     "recover-blocks --help'",
                     host_name(record, source_id));
    } else if (range->zeros) {
        incident_set(status.advice, "the data is being replaced with zeros");
    } else if (range->unmarked_host_id != 0) {
        status.state = "marking";
        incident_set(
            status.advice, "host '%s' is marking the sectors as lost%s", host_name(record, range->unmarked_host_id),
            snapshot == NULL && disk->vm_id != 0
                ? "; if this lasts for minutes, the VM still runs on Drover 0.2.0: shut it down and start it again"
                : "");
    } else if (range->n_clear_host_ids > 0) {
        status.state = "waiting";
        incident_set(status.advice, "host '%s' has the data; the repair ends when all replicas are online and in sync",
                     host_name(record, range->clear_host_ids[0]));
    } else if (disk_is_stored_on(disk, range->source_host_id)) {
        status.state = "waiting";
        incident_set(status.advice, "the repair needs the kept replica: bring host '%s' and its storage online",
                     host_name(record, range->source_host_id));
    } else if (range->source_snapshot_id != 0 || has_unchecked_holder(disk, snapshot, range)) {
        status.state = "waiting";
        incident_set(status.advice,
                     "a snapshot on another host should have the data: bring that host and its storage online");
    } else {
        return without_source(record, disk, snapshot);
    }
    return status;
}

/* Describes the first disk. Snapshots count only if the disk itself is intact. */
static void describe(const Drover__ClusterState *record, const Drover__DiskRecord *disk, struct incident *incident)
{
    const Drover__DiskSnapshot *snapshot = NULL;
    const Drover__LostBlocks *lost = disk->lost;
    for (size_t i = 0; lost == NULL; i++) {
        snapshot = disk->snapshots[i];
        lost = snapshot->lost;
    }
    const Drover__LostRange *range = NULL;
    struct lost_status status;
    size_t at = 0;
    do {
        range = lost->ranges[at++];
        status = lost_status_of(record, disk, snapshot, range);
    } while (!status.needs_decision && at < lost->n_ranges);
    incident->since_unix_ms = lost->ranges[0]->unix_ms;
    incident_set(incident->outlook,
                 status.needs_decision ? "No automatic repair: action required" : "Not repaired yet");
    incident_set(incident->action, "Disk %s, offset %" PRIu64 ": %s.", disk->name, range->offset, status.advice);
    incident_set(incident->command, "drover disk show %s", disk->name);
}

bool lost_status_incident(struct census *census, size_t which, struct incident *incident)
{
    const Drover__ClusterState *record = cluster_state_view(census->availability.state);
    const Drover__DiskRecord *first = NULL;
    struct incident_names disks = {0}, snapshots = {0};
    for (size_t i = 0; i < record->n_disks; i++) {
        const Drover__DiskRecord *disk = record->disks[i];
        if (disk->bin_id == 0 && !disk->removing && lost_blocks_any(disk)) {
            incident_names_add(disk->lost != NULL ? &disks : &snapshots, disk->name);
            first = first == NULL || (first->lost == NULL && disk->lost != NULL) ? disk : first;
        }
    }
    if (first == NULL) {
        return false;
    }
    incident->kind = INCIDENT_BLOCKS_LOST;
    incident->critical = disks.count > 0;
    incident_set(incident->title, "Lost blocks on %s", INCIDENT_COUNT(disks.count + snapshots.count, "disk"));
    if (disks.count > 0) {
        incident_add_line(&incident->impact, INCIDENT_MARK_CRITICAL,
                          "Reads of the lost blocks fail, and new backups lack them: %s.", INCIDENT_NAMES(&disks));
    }
    if (snapshots.count > 0) {
        incident_add_line(&incident->impact, INCIDENT_MARK_WARNING, "Only snapshots are affected: %s.",
                          INCIDENT_NAMES(&snapshots));
    }
    describe(record, first, incident);
    return true;
}
