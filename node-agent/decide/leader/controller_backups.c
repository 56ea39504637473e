/* SPDX-License-Identifier: Apache-2.0 */
/* Disks that are to have a backup's data: one host of each gets the task to fill it, and another one when that is lost. */
#include "consensus/state/backup/backup.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/storage/disk.h"
#include "node-agent/decide/leader/controller_private.h"

#define AFTER_ASK_MS   1000u
#define FILLS_PER_HOST 2u  /* each is a restic with some hundred MiB of memory */
#define LIVE_PER_HOST  12u /* with those that a VM can use meanwhile */

/* What is under way on the host: as many as FILLS_PER_HOST, if it can take no more. */
static unsigned fills_on(const Drover__ClusterState *record, uint64_t host_id)
{
    unsigned count = 0, live = 0;
    for (size_t i = 0; i < record->n_disks; i++) {
        const Drover__DiskTask *task = record->disks[i]->task;
        bool here =
            task != NULL && task->kind == DROVER__DISK_TASK_KIND__DISK_TASK_KIND_RESTORE && task->host_id == host_id;
        live += here && task->live;
        count += here && !task->live;
    }
    return count + live >= LIVE_PER_HOST ? FILLS_PER_HOST : count;
}

/* Where another disk of the same VM is being filled: it starts only where it can have all of them. 0: none is. */
static uint64_t beside(const Drover__ClusterState *record, const Drover__DiskRecord *disk)
{
    for (size_t i = 0; disk->vm_id != 0 && i < record->n_disks; i++) {
        const Drover__DiskRecord *other = record->disks[i];
        if (other != disk && other->vm_id == disk->vm_id && other->backup != NULL && other->task != NULL &&
            disk_is_usable(record, disk, other->task->host_id)) {
            return other->task->host_id;
        }
    }
    return 0;
}

/* Of the hosts that can use the disk, the one that has least to do; 0: all are busy, or away. A VM that uses the disk already waits for none of them,
 * and its host alone gets the task. */
static uint64_t choose(const struct controller *controller, const Drover__ClusterState *record,
                       const Drover__DiskRecord *disk, uint64_t now_ms)
{
    uint64_t chosen_id = 0;
    uint64_t beside_id = beside(record, disk);
    unsigned least = disk->backup->used ? UINT32_MAX : FILLS_PER_HOST;
    uint64_t host_ids[LIMIT_HOSTS];
    for (size_t i = 0, count = disk_usable_hosts(record, disk, host_ids); i < count; i++) {
        uint64_t host_id = host_ids[i];
        unsigned fills = controller_host_usable(controller, host_id, now_ms) ? fills_on(record, host_id) : UINT32_MAX;
        if (fills < least && (beside_id == 0 || beside_id == host_id) &&
            !controller_replica_is_stale(controller, record, disk, host_id)) {
            least = fills;
            chosen_id = host_id;
        }
    }
    return chosen_id;
}

struct waiting {
    const Drover__DiskRecord *disk;
    uint64_t host_id, data_bytes;
    uint32_t order; /* of its VM's start; UINT32_MAX: none */
};

/* VMs come back in their start order, and of equals the small ones first: most people wait least then. */
static bool is_before(const struct waiting *one, const struct waiting *other)
{
    return one->order != other->order ? one->order < other->order : one->data_bytes < other->data_bytes;
}

/* The next disk for which a host has a place. `disk` NULL: none. */
static struct waiting next(const struct controller *controller, const struct cluster_state *state, uint64_t now_ms)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    struct waiting first = {.disk = NULL};
    for (size_t i = 0; i < record->n_disks; i++) {
        const Drover__DiskRecord *disk = record->disks[i];
        if (disk->backup == NULL || disk->task != NULL || disk->fault[0] != '\0' || disk->removing ||
            disk->bin_id != 0) {
            continue;
        }
        const Drover__VmRecord *vm = cluster_state_vm(state, disk->vm_id);
        const Drover__BackupRecord *backup = backup_find(record, disk->backup->backup_id);
        struct waiting found = {.disk = disk,
                                .data_bytes =
                                    backup != NULL && backup->data_bytes != 0 ? backup->data_bytes : disk->size_bytes,
                                .order = vm != NULL && vm->spec->start_order != 0 ? vm->spec->start_order : UINT32_MAX};
        if (first.disk == NULL || is_before(&found, &first)) {
            found.host_id = choose(controller, record, disk, now_ms);
            first = found.host_id != 0 ? found : first;
        }
    }
    return first;
}

uint32_t controller_backups(struct controller *controller, const struct cluster_state *state, uint64_t now_ms)
{
    if (now_ms < controller->backups_ms) {
        return (uint32_t)(controller->backups_ms - now_ms);
    }
    const struct waiting waiting = next(controller, state, now_ms);
    if (waiting.disk == NULL) {
        controller->backups_ms = 0;
        return UINT32_MAX;
    }
    Drover__DiskTaskBegin task = DROVER__DISK_TASK_BEGIN__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    task.disk_id = waiting.disk->disk_id;
    task.kind = DROVER__DISK_TASK_KIND__DISK_TASK_KIND_RESTORE;
    task.host_id = waiting.host_id;
    command.what_case = DROVER__COMMAND__WHAT_DISK_TASK_BEGIN;
    command.disk_task_begin = &task;
    (void)controller_propose(controller, &command); /* refused or lost: the next look sees it */
    controller->backups_ms = now_ms + AFTER_ASK_MS;
    return AFTER_ASK_MS;
}
