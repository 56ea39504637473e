/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/decide/storage/snapshot_plan.h"
#include "consensus/state/backup/backup.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/pool/shared.h"
#include "consensus/state/storage/disk_copy.h"
#include "consensus/state/storage/replica_move.h"
#include "consensus/state/storage/snapshot.h"

#include <stdio.h>
#include <string.h>

#include "node-agent/decide/storage/tracking_plan.h"

#define SWITCH_LEASES 2u /* for an exported snapshot of a running VM */
#define SWITCH_MS     120000u

/* All disks of one snapshot that is to be taken. */
struct group {
    const Drover__ClusterState *record;
    const Drover__VmRecord *vm;
    const Drover__DiskRecord *disks[DISK_SNAPSHOT_VOLUMES];
    size_t count;
};

static bool has_state(const Drover__DiskSnapshot *snapshot, uint64_t host_id, Drover__SnapshotState state)
{
    const Drover__SnapshotCopy *copy = snapshot_copy(snapshot, host_id);
    return copy != NULL && copy->state == state && !copy->reserved;
}

static void find_group(const struct cluster_state *state, uint64_t snapshot_id, struct group *ret_group)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    *ret_group = (struct group){.record = record};
    for (size_t i = 0; i < record->n_disks && ret_group->count < DISK_SNAPSHOT_VOLUMES; i++) {
        const Drover__DiskSnapshot *snapshot = snapshot_find(record->disks[i], snapshot_id);
        if (snapshot != NULL && snapshot_is_taking(snapshot)) {
            ret_group->disks[ret_group->count++] = record->disks[i];
            ret_group->vm =
                record->disks[i]->vm_id != 0 ? cluster_state_vm(state, record->disks[i]->vm_id) : ret_group->vm;
        }
    }
}

static void add_volume(const Drover__ClusterState *record, struct disk_snapshot_volume *volumes, size_t *count,
                       const Drover__DiskRecord *disk, const Drover__DiskSnapshot *snapshot)
{
    struct disk_snapshot_volume *volume = &volumes[(*count)++];
    *volume = (struct disk_snapshot_volume){
        .place = snapshot->place, .slot = disk->slot, .size_bytes = snapshot->size_bytes};
    volume->pool = pool_word(record, disk->pool_id);
    volume->shared = disk->shared != NULL;
    (void)snprintf(volume->disk_uid, sizeof(volume->disk_uid), "%s", disk->uid);
}

/* Its copies have had everything until now. Else its link may be there still for a moment, with writes of its own on the way. */
static bool may_be_alike(const struct group *group, uint64_t snapshot_id, uint64_t host_id)
{
    for (size_t i = 0; i < group->count; i++) {
        if (has_state(snapshot_find(group->disks[i], snapshot_id), host_id, DROVER__SNAPSHOT_STATE__SNAPSHOT_STATE_TAKING) &&
            !disk_copy_usable(group->disks[i], host_id)) {
            return false;
        }
    }
    return true;
}

static void add_host(struct snapshot_task *task, uint64_t host_id)
{
    for (size_t i = 0; i < task->host_count; i++) {
        if (task->host_ids[i] == host_id) {
            return;
        }
    }
    if (task->host_count < LIMIT_HOSTS) {
        task->host_ids[task->host_count++] = host_id;
    }
}

static void fill_take(const struct group *group, const Drover__DiskSnapshot *first, uint64_t host_id,
                      struct snapshot_task *task)
{
    *task = (struct snapshot_task){.kind = SNAPSHOT_TASK_TAKE,
                                   .snapshot_id = first->snapshot_id,
                                   .epoch_high = group->vm != NULL ? group->vm->epoch_high : 0,
                                   .order.recovery = first->before_resync,
                                   .order.writes = group->vm != NULL && group->vm->owner_host_id != 0 && !first->before_resync};
    (void)snprintf(task->order.uid, sizeof(task->order.uid), "%s", first->uid);
    if (group->vm != NULL && group->vm->owner_host_id == host_id) {
        task->vm_id = group->vm->vm_id;
        task->epoch = group->vm->epoch;
        task->quick = first->quick;
    }
    for (size_t i = 0; i < group->count; i++) {
        const Drover__DiskSnapshot *snapshot = snapshot_find(group->disks[i], first->snapshot_id);
        add_volume(group->record, task->order.volumes, &task->order.count, group->disks[i], snapshot);
        for (size_t k = 0; k < snapshot->n_copies; k++) {
            if (snapshot->copies[k]->host_id != host_id &&
                snapshot->copies[k]->state == DROVER__SNAPSHOT_STATE__SNAPSHOT_STATE_TAKING &&
                may_be_alike(group, first->snapshot_id, snapshot->copies[k]->host_id)) {
                add_host(task, snapshot->copies[k]->host_id);
            }
        }
    }
}

/* Below level 4, the new replica takes part only in the snapshots of a running VM. */
static uint64_t find_switch(const Drover__ClusterState *record, const struct group *group, const struct snapshot_task *task)
{
    for (size_t i = 0; (task->vm_id != 0 || record->level >= REPLICA_MOVE_GUARD_LEVEL) && i < group->count; i++) {
        const Drover__ReplicaMoveRecord *move = replica_move_of_disk(group->disks[i]);
        if (move != NULL) {
            return move->cut_index;
        }
    }
    return 0;
}

/* The snapshot has lost its second replica to a switch that has failed since. */
static bool has_failed_switch(const struct group *group, uint64_t snapshot_id)
{
    for (size_t i = 0; i < group->count; i++) {
        const Drover__ReplicaMoveRecord *move = group->disks[i]->move;
        const Drover__DiskSnapshot *snapshot = snapshot_find(group->disks[i], snapshot_id);
        if (move == NULL || move->phase == REPLICA_MOVE_PHASE(DONE) || move->clears_bitmap || snapshot->n_copies > 1) {
            continue;
        }
        if (replica_move_of_disk(group->disks[i]) != NULL
                ? move->cut_index == 0 && move->failed_cuts > 0
                : move->cut_index != 0 && snapshot->asked_unix_ms <= move->run->ended_unix_ms) {
            return true;
        }
    }
    return false;
}

static void give_up_for_switch(struct snapshot_task *task)
{
    task->kind = SNAPSHOT_TASK_GIVE_UP;
    task->switch_failed = true;
}

static void follow_switch(const Drover__ClusterState *record, const struct group *group,
                          const Drover__DiskSnapshot *snapshot, struct snapshot_task *task)
{
    if (task->kind != SNAPSHOT_TASK_TAKE || snapshot->before_resync) {
        return;
    }
    task->exported = snapshot->standby || backup_find(record, snapshot->snapshot_id) != NULL;
    if (!task->exported && has_failed_switch(group, snapshot->snapshot_id)) {
        give_up_for_switch(task);
    } else {
        task->cut_index = find_switch(record, group, task);
    }
}

bool snapshot_plan_awaits_switch(struct snapshot_task *task, uint64_t waited_ms, uint32_t lease_ms)
{
    bool waits = waited_ms < (task->exported && task->vm_id != 0 ? SWITCH_LEASES * (uint64_t)lease_ms : SWITCH_MS);
    if (!waits && !task->exported) {
        give_up_for_switch(task);
    }
    return waits;
}

/* Until this host is the fenced holder of each shared disk, another one may still write to it. */
static bool awaits_grants(const struct group *group, uint64_t host_id, struct snapshot_task *task)
{
    bool waits = false;
    for (size_t i = 0; task->kind == SNAPSHOT_TASK_TAKE && i < group->count; i++) {
        const Drover__DiskRecord *disk = group->disks[i];
        if (disk->shared == NULL) {
            continue;
        }
        const Drover__PoolRecord *pool = pool_of_disk(group->record, disk);
        bool is_ready =
            shared_disk_holder(disk) == host_id && shared_disk_may_change(disk) &&
            disk->shared->stored_bytes >= task->order.volumes[i].size_bytes;
        task->pool_failed = !shared_pool_is_reached(pool, host_id) || shared_pool_is_full(group->record, pool) ||
                            (!is_ready && disk->shared->problem[0] != '\0');
        task->kind = task->pool_failed ? SNAPSHOT_TASK_GIVE_UP : SNAPSHOT_TASK_TAKE;
        waits |= !is_ready;
    }
    return waits && !task->pool_failed;
}

/* A new disk still begins as this one here. */
static bool is_needed(const Drover__ClusterState *record, const Drover__DiskSnapshot *snapshot, uint64_t host_id)
{
    char name[SNAPSHOT_VOLUME_SIZE];
    snapshot_volume(snapshot, name);
    for (size_t i = 0; i < record->n_disks; i++) {
        const Drover__DiskCopy *copy = disk_copy(record->disks[i], host_id);
        if (copy != NULL && !copy->made && copy->state == DROVER__COPY_STATE__COPY_STATE_MAKING &&
            strcmp(record->disks[i]->made_from, name) == 0) {
            return true;
        }
    }
    return false;
}

/* The next one, which is in the list behind it; else the one before, or the disk itself. */
static void find_near(const Drover__DiskRecord *disk, const Drover__DiskSnapshot *snapshot, uint64_t host_id,
                      char ret_name[DISK_VOLUME_NAME])
{
    const Drover__DiskSnapshot *near = NULL;
    const Drover__DiskCopy *copy = disk_copy(disk, host_id);
    bool passed = false, found = false;
    for (size_t i = 0; i < disk->n_snapshots && !found; i++) {
        passed |= disk->snapshots[i] == snapshot;
        if (disk->snapshots[i] != snapshot &&
            has_state(disk->snapshots[i], host_id, DROVER__SNAPSHOT_STATE__SNAPSHOT_STATE_TAKEN)) {
            near = disk->snapshots[i];
            found = passed;
        }
    }
    ret_name[0] = '\0';
    if (near != NULL) {
        char name[SNAPSHOT_VOLUME_SIZE];
        snapshot_volume(near, name);
        (void)snprintf(ret_name, DISK_VOLUME_NAME, "snap-%s", name);
    } else if (copy != NULL && copy->state != DROVER__COPY_STATE__COPY_STATE_MAKING) {
        (void)snprintf(ret_name, DISK_VOLUME_NAME, "drover-%.16s", disk->uid);
    }
}

/* All of one snapshot at once: the word that they are gone is about all. */
static bool fill_remove(const Drover__ClusterState *record, const Drover__DiskSnapshot *first, uint64_t host_id,
                        struct snapshot_task *task)
{
    *task = (struct snapshot_task){.kind = SNAPSHOT_TASK_REMOVE, .snapshot_id = first->snapshot_id};
    (void)snprintf(task->order.uid, sizeof(task->order.uid), "%s", first->uid);
    for (size_t i = 0; i < record->n_disks && task->order.count < DISK_SNAPSHOT_VOLUMES; i++) {
        const Drover__DiskSnapshot *snapshot = snapshot_find(record->disks[i], first->snapshot_id);
        if (snapshot == NULL || !has_state(snapshot, host_id, DROVER__SNAPSHOT_STATE__SNAPSHOT_STATE_REMOVING)) {
            continue;
        }
        if (is_needed(record, snapshot, host_id)) {
            *task = (struct snapshot_task){0};
            return false;
        }
        add_volume(record, task->order.volumes, &task->order.count, record->disks[i], snapshot);
        find_near(record->disks[i], snapshot, host_id, task->order.volumes[task->order.count - 1].near);
    }
    return true;
}

void snapshot_plan_next(const struct cluster_state *state, uint64_t host_id, const char *incarnation, uint64_t seen_to_id,
                        struct snapshot_task *ret_task)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    const Drover__HostRecord *host = cluster_state_host(state, host_id);
    struct snapshot_task waiting = {0};
    *ret_task = waiting;
    if (host == NULL || strcmp(host->incarnation, incarnation) != 0) {
        return; /* the log here may be an old one */
    }
    for (size_t i = 0; i < record->n_disks; i++) {
        for (size_t k = 0; k < record->disks[i]->n_snapshots; k++) {
            const Drover__DiskSnapshot *snapshot = record->disks[i]->snapshots[k];
            struct group group;
            if (has_state(snapshot, host_id, DROVER__SNAPSHOT_STATE__SNAPSHOT_STATE_REMOVING) &&
                fill_remove(record, snapshot, host_id, ret_task)) {
                return;
            }
            if (!snapshot_is_taking(snapshot)) {
                continue;
            }
            find_group(state, snapshot->snapshot_id, &group);
            bool takes = snapshot_has_part(group.disks, group.count, snapshot->snapshot_id, host_id);
            if ((!takes || snapshot->snapshot_id != seen_to_id) &&
                snapshot_leader(record, group.vm, group.disks, group.count, snapshot->snapshot_id) == host_id) {
                fill_take(&group, snapshot, host_id, ret_task);
                ret_task->kind = takes ? SNAPSHOT_TASK_TAKE : SNAPSHOT_TASK_GIVE_UP;
                if (awaits_grants(&group, host_id, ret_task)) {
                    continue;
                }
                if (takes && snapshot->standby && ret_task->vm_id != 0) {
                    tracking_plan_fill(record, group.vm, group.disks, snapshot, &ret_task->order);
                }
                follow_switch(record, &group, snapshot, ret_task);
                if (ret_task->cut_index == 0) {
                    return;
                }
                waiting = waiting.cut_index == 0 || ret_task->cut_index < waiting.cut_index ? *ret_task : waiting;
            }
        }
    }
    *ret_task = waiting;
}

/* That host's part of it is still to be taken, of one disk at least. */
static bool is_open(const struct cluster_state *state, uint64_t host_id, uint64_t seen_to_id, const char *uid)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    for (size_t i = 0; i < record->n_disks; i++) {
        for (size_t k = 0; k < record->disks[i]->n_snapshots; k++) {
            const Drover__DiskSnapshot *snapshot = record->disks[i]->snapshots[k];
            if (strcmp(snapshot->uid, uid) == 0 && snapshot->snapshot_id != seen_to_id &&
                has_state(snapshot, host_id, DROVER__SNAPSHOT_STATE__SNAPSHOT_STATE_TAKING)) {
                return true;
            }
        }
    }
    return false;
}

bool snapshot_plan_serves(const struct cluster_state *state, uint64_t host_id, const struct snapshot_task *own, uint64_t seen_to_id,
                          const char *uid, uint64_t index)
{
    return cluster_state_applied_index(state) >= index && is_open(state, host_id, seen_to_id, uid) &&
           (own == NULL || own->kind != SNAPSHOT_TASK_TAKE || strcmp(own->order.uid, uid) != 0);
}

bool snapshot_plan_is_peer(const struct cluster_state *state, const struct snapshot_task *task, uint64_t own_id, uint64_t host_id)
{
    struct group group;
    find_group(state, task->snapshot_id, &group);
    for (size_t i = 0; i < group.count; i++) {
        const Drover__DiskCopy *peer = disk_copy_other(group.disks[i], own_id);
        if (has_state(snapshot_find(group.disks[i], task->snapshot_id), host_id, DROVER__SNAPSHOT_STATE__SNAPSHOT_STATE_TAKING) &&
            (peer == NULL || peer->host_id != host_id)) {
            return false;
        }
    }
    return true;
}

size_t snapshot_plan_volumes(const struct cluster_state *state, const struct snapshot_task *task, uint64_t host_id,
                             struct disk_snapshot_volume ret_volumes[DISK_SNAPSHOT_VOLUMES])
{
    struct group group;
    size_t count = 0;
    find_group(state, task->snapshot_id, &group);
    for (size_t i = 0; i < group.count; i++) {
        const Drover__DiskSnapshot *snapshot = snapshot_find(group.disks[i], task->snapshot_id);
        if (has_state(snapshot, host_id, DROVER__SNAPSHOT_STATE__SNAPSHOT_STATE_TAKING)) {
            add_volume(group.record, ret_volumes, &count, group.disks[i], snapshot);
        }
    }
    return count;
}
