/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/storage/replica_move.h"

#include "base/state_table.h"
#include "consensus/state/monitor/host_grade.h"
#include "consensus/state/monitor/uplinks.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/disk_copy.h"
#include "consensus/state/storage/snapshot.h"

#define SMALL_DISK_BYTES (UINT64_C(64) << 30) /* with a bitmap of 2 MiB */
#define TO(name)         STATE_BIT(REPLICA_MOVE_PHASE(name))

/* The names are part of the API. */
static const struct state_row phase_rows[] = {
    [REPLICA_MOVE_PHASE(UNSPECIFIED)] = {"copying", TO(COPYING)},
    [REPLICA_MOVE_PHASE(COPYING)] = {"copying", TO(CUT) | TO(FAILED) | TO(CANCELLED)},
    [REPLICA_MOVE_PHASE(CUT)] = {"switching", TO(SWITCHED) | TO(COPYING) | TO(FAILED) | TO(CANCELLED)},
    [REPLICA_MOVE_PHASE(SWITCHED)] = {"switching", TO(DONE) | TO(FAILED)},
    [REPLICA_MOVE_PHASE(DONE)] = {"done", 0},
    [REPLICA_MOVE_PHASE(FAILED)] = {"failed", 0},
    [REPLICA_MOVE_PHASE(CANCELLED)] = {"cancelled", 0},
};
static const struct state_table phases = {"replica move", phase_rows, sizeof(phase_rows) / sizeof(phase_rows[0])};

const Drover__ReplicaMoveRecord *replica_move_of_disk(const Drover__DiskRecord *disk)
{
    const Drover__ReplicaMoveRecord *move = disk->move;
    return move != NULL && move->run != NULL && move->phase < REPLICA_MOVE_PHASE(DONE) ? move : NULL;
}

const Drover__ReplicaMoveRecord *replica_move_of_vm(const Drover__ClusterState *record, uint64_t vm_id)
{
    for (size_t i = 0; vm_id != 0 && i < record->n_disks; i++) {
        if (record->disks[i]->vm_id == vm_id && replica_move_of_disk(record->disks[i]) != NULL) {
            return record->disks[i]->move;
        }
    }
    return NULL;
}

const Drover__ReplicaMoveRecord *replica_move_last(const Drover__ClusterState *record, uint64_t vm_id)
{
    const Drover__ReplicaMoveRecord *last = NULL;
    for (size_t i = 0; vm_id != 0 && i < record->n_disks; i++) {
        const Drover__ReplicaMoveRecord *move = record->disks[i]->move;
        if (record->disks[i]->vm_id == vm_id && move != NULL && move->run != NULL &&
            (last == NULL || move->run->index > last->run->index)) {
            last = move;
        }
    }
    return last;
}

const Drover__ReplicaMoveRecord *replica_move_find(const Drover__ClusterState *record, uint64_t move_index,
                                                   struct replica_move_disks *ret_disks)
{
    ret_disks->count = 0;
    for (size_t i = 0; i < record->n_disks && ret_disks->count < REPLICA_MOVE_DISKS; i++) {
        const Drover__ReplicaMoveRecord *move = replica_move_of_disk(record->disks[i]);
        if (move != NULL && move->run->index == move_index) {
            ret_disks->at[ret_disks->count++] = record->disks[i];
        }
    }
    return ret_disks->count > 0 ? ret_disks->at[0]->move : NULL;
}

void replica_move_enter(Drover__ReplicaMoveRecord *move, Drover__ReplicaMovePhase phase)
{
    unsigned state = move->phase;
    state_table_move(&phases, &state, phase);
    move->phase = state;
}

bool replica_move_valid(const Drover__ClusterState *record, const Drover__DiskRecord *disk)
{
    const Drover__ReplicaMoveRecord *move = disk->move;
    struct replica_move_disks disks;
    if (move == NULL) {
        return true;
    }
    if (move->run == NULL || move->phase == REPLICA_MOVE_PHASE(UNSPECIFIED) || move->phase >= phases.count) {
        return false;
    }
    const Drover__ReplicaMoveRecord *first =
        replica_move_of_disk(disk) != NULL ? replica_move_find(record, move->run->index, &disks) : NULL;
    return first == NULL ||
           (first->phase == move->phase && (move->cut_index == 0) == (move->phase == REPLICA_MOVE_PHASE(COPYING)));
}

const char *replica_move_phase_name(const Drover__ReplicaMoveRecord *move)
{
    return state_table_name(&phases, move->phase);
}

bool replica_move_is_cut(const Drover__DiskRecord *disk)
{
    return disk->move != NULL && disk->move->phase == REPLICA_MOVE_PHASE(CUT);
}

bool replica_move_transfers(const Drover__ReplicaMoveRecord *move)
{
    return move != NULL && (move->phase == REPLICA_MOVE_PHASE(COPYING) || move->phase == REPLICA_MOVE_PHASE(CUT));
}

static bool is_reserved(const Drover__DiskRecord *disk, uint64_t host_id)
{
    const Drover__DiskCopy *copy = disk_copy(disk, host_id);
    return copy != NULL && copy->reserved;
}

bool replica_move_fills(const Drover__DiskRecord *disk, uint64_t host_id)
{
    return disk->move != NULL && disk->move->to_host_id == host_id && is_reserved(disk, host_id);
}

bool replica_move_retains(const Drover__DiskRecord *disk, uint64_t host_id)
{
    return disk->move != NULL && disk->move->old_host_id == host_id && is_reserved(disk, host_id);
}

/* The source of an unverified move whose record a later move has replaced; NULL: none. */
static const Drover__MoveSource *earlier_source(const Drover__DiskRecord *disk)
{
    const Drover__MoveSource *source = disk->move != NULL ? disk->move_source : NULL;
    return source != NULL && source->cut_index != disk->move->cut_index && disk_copy_exists(disk, source->host_id)
               ? source
               : NULL;
}

uint64_t replica_move_origin(const Drover__DiskRecord *disk)
{
    const Drover__MoveSource *earlier = earlier_source(disk);
    return earlier != NULL ? earlier->host_id : disk->move->source_host_id;
}

/* The disk's VM needs the move to leave a host that is failing or has lost its network. A verification may take days. */
static bool rescues_vm(const Drover__ClusterState *record, const Drover__DiskRecord *disk)
{
    long vm_at = record_vm_position(record, disk->vm_id);
    long host_at = record_host_position(record, disk->move->source_host_id);
    if (vm_at < 0 || host_at < 0 || record->vms[vm_at]->pending_migration == NULL) {
        return false;
    }
    return host_grade(record->hosts[host_at]) == DROVER__HOST_GRADE__HOST_GRADE_EVACUATE ||
           uplinks_lost(record->hosts[host_at], record->vms[vm_at]->spec) != NULL;
}

bool replica_move_awaits_verification(const Drover__ClusterState *record, const Drover__DiskRecord *disk)
{
    const Drover__MoveSource *earlier = earlier_source(disk);
    if (earlier == NULL || disk->move->rebuild || disk->move->old_host_id != earlier->host_id ||
        disk->verify_index == 0 || disk->differs_bytes != 0 || !disk_copy_usable(disk, earlier->host_id) ||
        disk->move->source_host_id == earlier->host_id || rescues_vm(record, disk)) {
        return false;
    }
    long at = record_host_position(record, earlier->host_id);
    const Drover__HostRecord *host = at >= 0 ? record->hosts[at] : NULL;
    return host != NULL && host->state == DROVER__HOST_STATE__HOST_STATE_UP && pool_works_on(host, disk->pool_id) &&
           !pool_is_filled_on(host, disk->pool_id);
}

bool replica_move_keeps_old(const Drover__DiskRecord *disk)
{
    if (earlier_source(disk) != NULL) {
        return true;
    }
    uint64_t old_id = disk->move != NULL ? disk->move->old_host_id : 0;
    return old_id != 0 && (replica_move_retains(disk, old_id) || disk->leaving_host_id == old_id);
}

bool replica_move_verifies(const Drover__DiskRecord *disk)
{
    const Drover__MoveSource *earlier = earlier_source(disk);
    if (earlier != NULL) {
        return disk->verify_index != 0 && disk->verify_index == earlier->cut_index;
    }
    if (disk->move == NULL || disk->verify_index == 0 || disk->verify_index != disk->move->cut_index) {
        return false;
    }
    const Drover__DiskCopy *source = disk_copy(disk, disk->move->source_host_id);
    return source != NULL && source->state != DROVER__COPY_STATE__COPY_STATE_REMOVING;
}

bool replica_move_is_unverified(const Drover__DiskRecord *disk)
{
    return disk->move != NULL && !disk->removing && disk->bin_id == 0 &&
           (disk->verify_index != 0 || disk->differs_bytes != 0);
}

bool replica_move_saves_source(const Drover__DiskRecord *disk)
{
    const Drover__DiskSnapshot *snapshot =
        disk->move_source != NULL ? snapshot_find(disk, disk->move_source->snapshot_id) : NULL;
    return snapshot != NULL && snapshot_is_taking(snapshot);
}

bool replica_move_may_keep_bits(const Drover__ClusterState *record, const Drover__DiskRecord *disk)
{
    return record->level >= REPLICA_MOVE_GUARD_LEVEL && disk->move->clears_bitmap && disk->lost == NULL &&
           disk->size_bytes > SMALL_DISK_BYTES;
}

bool replica_move_host_fails(const Drover__HostRecord *host)
{
    uint32_t faults = 1u << DROVER__HOST_FAULT__HOST_FAULT_DISK | 1u << DROVER__HOST_FAULT__HOST_FAULT_MEMORY;
    return (host_grade_faults(host->health, DROVER__HOST_GRADE__HOST_GRADE_AVOID) & faults) != 0;
}
