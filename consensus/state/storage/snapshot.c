/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/storage/snapshot.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "consensus/state/backup/backup.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/pool/shared.h"
#include "consensus/state/storage/disk_copy.h"

/* After a snapshot the first write to each 64 KiB copies them: hourly ones are a choice. */
#define TIMES_DEFAULT DROVER__SNAPSHOT_TIMES__SNAPSHOT_TIMES_NIGHTLY

Drover__SnapshotTimes snapshot_times(const Drover__ClusterState *record)
{
    return record->snapshot_times != DROVER__SNAPSHOT_TIMES__SNAPSHOT_TIMES_UNSPECIFIED ? record->snapshot_times
                                                                                        : TIMES_DEFAULT;
}

const Drover__DiskSnapshot *snapshot_find(const Drover__DiskRecord *disk, uint64_t snapshot_id)
{
    for (size_t i = 0; i < disk->n_snapshots; i++) {
        if (disk->snapshots[i]->snapshot_id == snapshot_id) {
            return disk->snapshots[i];
        }
    }
    return NULL;
}

const Drover__SnapshotCopy *snapshot_copy(const Drover__DiskSnapshot *snapshot, uint64_t host_id)
{
    for (size_t i = 0; i < snapshot->n_copies; i++) {
        if (snapshot->copies[i]->host_id == host_id) {
            return snapshot->copies[i];
        }
    }
    return NULL;
}

size_t snapshot_host_count(const Drover__DiskSnapshot *snapshot)
{
    return snapshot_is_shared(snapshot) ? 0 : snapshot->n_copies;
}

uint64_t snapshot_host_id(const Drover__DiskSnapshot *snapshot, size_t index)
{
    return snapshot->copies[index]->host_id;
}

bool snapshot_is_on(const Drover__DiskSnapshot *snapshot, uint64_t host_id)
{
    if (snapshot != NULL && snapshot_is_shared(snapshot)) {
        return snapshot_is_taken(snapshot);
    }
    const Drover__SnapshotCopy *copy = snapshot != NULL ? snapshot_copy(snapshot, host_id) : NULL;
    return copy != NULL && copy->state == DROVER__SNAPSHOT_STATE__SNAPSHOT_STATE_TAKEN;
}

bool snapshot_is_leaving(const Drover__DiskSnapshot *snapshot, uint64_t host_id)
{
    const Drover__SnapshotCopy *copy = snapshot_copy(snapshot, host_id);
    return copy != NULL && copy->state == DROVER__SNAPSHOT_STATE__SNAPSHOT_STATE_REMOVING;
}

bool snapshot_is_shared(const Drover__DiskSnapshot *snapshot)
{
    return snapshot->disk_uid != NULL && snapshot->disk_uid[0] != '\0';
}

uint64_t snapshot_coordinator(const Drover__DiskRecord *disk)
{
    for (size_t i = 0; i < disk->n_snapshots; i++) {
        if (snapshot_is_taking(disk->snapshots[i])) {
            return disk->snapshots[i]->copies[0]->host_id;
        }
    }
    return 0;
}

static bool has_reader(const Drover__ClusterState *record, const Drover__DiskSnapshot *snapshot)
{
    char name[SNAPSHOT_VOLUME_SIZE];
    snapshot_volume(snapshot, name);
    for (size_t i = 0; i < record->n_disks; i++) {
        if (!record->disks[i]->removing && strcmp(record->disks[i]->made_from, name) == 0) {
            return true;
        }
    }
    const Drover__BackupRecord *backup = backup_find(record, snapshot->snapshot_id);
    return snapshot->taken_unix_ms != 0 && backup != NULL && backup_is_open(backup);
}

const Drover__DiskSnapshot *snapshot_next_removal(const Drover__ClusterState *record, const Drover__DiskRecord *disk)
{
    for (size_t i = 0; i < disk->n_snapshots; i++) {
        if (snapshot_is_removed(disk->snapshots[i]) && !has_reader(record, disk->snapshots[i])) {
            return disk->snapshots[i];
        }
    }
    return NULL;
}

bool snapshot_needs_holder(const Drover__DiskRecord *disk)
{
    for (size_t i = 0; i < disk->n_snapshots; i++) {
        if (!snapshot_is_taken(disk->snapshots[i])) {
            return true;
        }
    }
    return false;
}

unsigned snapshot_count_on(const Drover__DiskRecord *disk, uint64_t host_id)
{
    unsigned count = 0;
    for (size_t i = 0; i < disk->n_snapshots; i++) {
        const Drover__SnapshotCopy *copy = snapshot_copy(disk->snapshots[i], host_id);
        count += copy != NULL && (copy->copied || copy->state == DROVER__SNAPSHOT_STATE__SNAPSHOT_STATE_TAKEN);
    }
    return count;
}

static bool any(const Drover__DiskSnapshot *snapshot, Drover__SnapshotState state)
{
    for (size_t i = 0; i < snapshot->n_copies; i++) {
        if (snapshot->copies[i]->state == state) {
            return true;
        }
    }
    return false;
}

bool snapshot_is_taking(const Drover__DiskSnapshot *snapshot)
{
    return any(snapshot, DROVER__SNAPSHOT_STATE__SNAPSHOT_STATE_TAKING);
}

bool snapshot_is_taken(const Drover__DiskSnapshot *snapshot)
{
    return !snapshot_is_taking(snapshot) && any(snapshot, DROVER__SNAPSHOT_STATE__SNAPSHOT_STATE_TAKEN);
}

bool snapshot_is_removed(const Drover__DiskSnapshot *snapshot)
{
    return !snapshot_is_taking(snapshot) && !snapshot_is_taken(snapshot);
}

bool snapshot_is_of_backup(const Drover__DiskSnapshot *snapshot)
{
    char name[sizeof("backup-18446744073709551615")];
    (void)snprintf(name, sizeof(name), "backup-%llu", (unsigned long long)snapshot->snapshot_id);
    return !snapshot->automatic && strcmp(snapshot->name, name) == 0;
}

void snapshot_volume(const Drover__DiskSnapshot *snapshot, char ret_text[SNAPSHOT_VOLUME_SIZE])
{
    (void)snprintf(ret_text, SNAPSHOT_VOLUME_SIZE, "%.16s-%" PRIu32, snapshot->uid, snapshot->place);
}

bool snapshot_has_part(const Drover__DiskRecord *const *disks, size_t count, uint64_t snapshot_id, uint64_t host_id)
{
    for (size_t i = 0; i < count; i++) {
        const Drover__DiskSnapshot *snapshot = snapshot_find(disks[i], snapshot_id);
        const Drover__SnapshotCopy *copy = snapshot != NULL ? snapshot_copy(snapshot, host_id) : NULL;
        if (copy == NULL || copy->state != DROVER__SNAPSHOT_STATE__SNAPSHOT_STATE_TAKING) {
            return false;
        }
    }
    return true;
}

/* A coordinator that loses a shared pool stays, so that it can report the failure. */
static bool has_access(const Drover__ClusterState *record, const Drover__DiskRecord *disk, uint64_t host_id)
{
    if (disk->shared == NULL) {
        return disk_copy_usable(disk, host_id);
    }
    return snapshot_coordinator(disk) == host_id ||
           (disk->shared->stored_bytes != 0 && shared_pool_is_reached(pool_of_disk(record, disk), host_id));
}

static bool may_lead(const Drover__ClusterState *record, const Drover__VmRecord *vm,
                     const Drover__DiskRecord *const *disks, size_t count, const Drover__HostRecord *host)
{
    if (host->state != DROVER__HOST_STATE__HOST_STATE_UP ||
        (vm != NULL && vm->owner_host_id != 0 && vm->owner_host_id != host->host_id)) {
        return false;
    }
    for (size_t i = 0; i < count; i++) {
        if (disks[i]->task != NULL || !has_access(record, disks[i], host->host_id)) {
            return false;
        }
    }
    return true;
}

uint64_t snapshot_leader(const Drover__ClusterState *record, const Drover__VmRecord *vm,
                         const Drover__DiskRecord *const *disks, size_t count, uint64_t snapshot_id)
{
    const Drover__DiskSnapshot *snapshot = count > 0 ? snapshot_find(disks[0], snapshot_id) : NULL;
    if (snapshot != NULL && snapshot->before_resync) {
        return snapshot->copies[0]->host_id;
    }
    uint64_t other_id = 0;                                 /* it can only give it up */
    bool any_host = snapshot_id == 0 || record->level < 2; /* older releases ask for no part, and apply the same log */
    for (size_t i = 0; i < record->n_hosts && (vm == NULL || vm->migration == NULL); i++) {
        uint64_t host_id = record->hosts[i]->host_id;
        if (!may_lead(record, vm, disks, count, record->hosts[i])) {
            continue;
        }
        if (any_host || snapshot_has_part(disks, count, snapshot_id, host_id)) {
            return host_id;
        }
        other_id = other_id != 0 ? other_id : host_id;
    }
    return other_id;
}
