/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/api/json/json_move.h"

#include "consensus/events/reason.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/move_progress.h"
#include "consensus/state/storage/replica_move.h"
#include "node-agent/api/json/json_view.h"

json_t *json_move(const Drover__DiskRecord *disk, const struct cluster_state *state)
{
    const Drover__ReplicaMoveRecord *move = disk != NULL ? replica_move_of_disk(disk) : NULL;
    if (move == NULL) {
        return json_null();
    }
    const Drover__VmRecord *vm = cluster_state_vm(state, disk->vm_id);
    uint64_t left_ms = move_progress_left_ms(move);
    const char *problem = REASON_TEXT(move, reason);
    return json_pack("{s:s, s:s?, s:s?, s:s, s:I, s:I, s:i, s:I, s:o, s:o}", "name",
                     vm != NULL ? vm->spec->name : disk->name, "from",
                     json_host_name(state, move->from_host_id != 0 ? move->from_host_id : move->source_host_id), "to",
                     json_host_name(state, move->to_host_id), "phase", replica_move_phase_name(move), "bytes_done",
                     (json_int_t)move->done_bytes, "bytes_total", (json_int_t)move->total_bytes, "progress_percent",
                     (int)move_progress_percent(move), "bytes_per_second", (json_int_t)move->rate, "remaining_ms",
                     left_ms != 0 ? json_integer((json_int_t)left_ms) : json_null(), "problem",
                     problem[0] != '\0' ? json_text(problem) : json_null());
}

const Drover__DiskRecord *json_move_disk(const Drover__VmRecord *vm, const struct cluster_state *state)
{
    for (size_t i = 0; i <= vm->spec->n_disks; i++) {
        const Drover__DiskRecord *disk = disk_find(
            cluster_state_view(state), i < vm->spec->n_disks ? vm->spec->disks[i]->disk_id : vm->spec->vars_disk_id);
        if (disk != NULL && replica_move_of_disk(disk) != NULL) {
            return disk;
        }
    }
    return NULL;
}

json_t *json_moves_of_host(const Drover__HostRecord *host, const struct cluster_state *state)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    json_t *list = json_array();
    for (size_t i = 0; i < record->n_disks; i++) {
        const Drover__DiskRecord *disk = record->disks[i];
        const Drover__ReplicaMoveRecord *move = replica_move_of_disk(disk);
        const Drover__VmRecord *vm = move != NULL ? cluster_state_vm(state, disk->vm_id) : NULL;
        if (move != NULL && (move->from_host_id == host->host_id || move->source_host_id == host->host_id) &&
            (vm == NULL || json_move_disk(vm, state) == disk)) {
            (void)json_array_append_new(list, json_move(disk, state));
        }
    }
    return list;
}
