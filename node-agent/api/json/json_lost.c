/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/api/json/json_lost.h"

#include "consensus/state/backup/backup_lost.h"
#include "node-agent/status/lost_status.h"

#define RANGES_SHOWN 100u /* each snapshot and backup repeats its disk's, and lists are polled */

json_t *json_lost_add_disk(json_t *object, const Drover__ClusterState *record, const Drover__DiskRecord *disk)
{
    json_t *list = json_array();
    size_t count = 0;
    for (size_t i = 0; i <= disk->n_snapshots; i++) {
        const Drover__DiskSnapshot *snapshot = i > 0 ? disk->snapshots[i - 1] : NULL;
        const Drover__LostBlocks *lost = snapshot != NULL ? snapshot->lost : disk->lost;
        for (size_t k = 0; lost != NULL && k < lost->n_ranges && count + k < RANGES_SHOWN; k++) {
            const Drover__LostRange *range = lost->ranges[k];
            const struct lost_status status = lost_status_of(record, disk, snapshot, range);
            (void)json_array_append_new(list, json_pack("{s:I, s:I, s:s?, s:I, s:s, s:s}", "offset",
                                                        (json_int_t)range->offset, "bytes", (json_int_t)range->bytes,
                                                        "snapshot", snapshot != NULL ? snapshot->name : NULL,
                                                        "since_unix_ms", (json_int_t)range->unix_ms, "state",
                                                        status.state, "advice", status.advice));
        }
        count += lost != NULL ? lost->n_ranges : 0;
    }
    (void)json_object_set_new(object, "lost_blocks", list);
    (void)json_object_set_new(object, "lost_range_count", json_integer((json_int_t)count));
    return object;
}

json_t *json_lost_add_backup(json_t *object, const Drover__BackupRecord *backup)
{
    json_t *list = json_array();
    for (size_t i = 0; backup != NULL && i < backup->n_disks; i++) {
        const Drover__LostBlocks *lost = backup->disks[i]->lost;
        for (size_t k = 0; lost != NULL && k < lost->n_ranges && json_array_size(list) < RANGES_SHOWN; k++) {
            (void)json_array_append_new(
                list, json_pack("{s:I, s:I, s:I}", "disk", (json_int_t)backup->disks[i]->vm_disk, "offset",
                                (json_int_t)lost->ranges[k]->offset, "bytes", (json_int_t)lost->ranges[k]->bytes));
        }
    }
    (void)json_object_set_new(object, "lost_blocks", list);
    (void)json_object_set_new(object, "lost_bytes",
                              json_integer(backup != NULL ? (json_int_t)backup_lost_bytes(backup) : 0));
    return object;
}
