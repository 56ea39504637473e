/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/decide/import/import_plan.h"

#include "consensus/state/cluster_state.h"
#include "consensus/state/import/import.h"
#include "consensus/state/storage/disk.h"
#include "node-agent/decide/cluster/daily_schedule.h"

#define NIGHT_MINUTE 60u /* VMs are copied again in the five hours after one o'clock */
#define NIGHT_SPREAD 5u
#define KEPT_MS      (UINT64_C(14) * 24 * 3600 * 1000)

enum rank { RANK_NONE, RANK_NIGHT, RANK_FIRST, RANK_FINISH, RANK_OFF };

static enum rank rank_of(const struct import_view *view, const Drover__ImportRecord *import)
{
    uint64_t now_unix_ms = view->clock->now_unix_ms;
    const Drover__VmRecord *vm = cluster_state_vm(view->state, import->vm_id);
    if (vm == NULL || import->failed || import->again_unix_ms > now_unix_ms ||
        import_is_held(cluster_state_view(view->state), import)) {
        return RANK_NONE;
    }
    switch (import->phase) {
    case DROVER__IMPORT_PHASE__IMPORT_PHASE_COPYING:
        return import->begin_unix_ms <= now_unix_ms ? RANK_FIRST : RANK_NONE;
    case DROVER__IMPORT_PHASE__IMPORT_PHASE_COPIED:
        return import_finishes(import, now_unix_ms) ? RANK_FINISH
               : !import->one_step && daily_schedule_last_of(view->clock, NIGHT_MINUTE, import->vm_id, NIGHT_SPREAD) >
                                          import->copied_unix_ms
                   ? RANK_NIGHT
                   : RANK_NONE;
    case DROVER__IMPORT_PHASE__IMPORT_PHASE_RETURNING:
        return import_may_return(vm) ? RANK_OFF : RANK_NONE;
    default:
        return import_uses_disks(import->phase) ? RANK_OFF : RANK_NONE;
    }
}

static unsigned held_by(const Drover__ClusterState *record, uint64_t host_id)
{
    unsigned count = 0;
    for (size_t i = 0; i < record->n_imports; i++) {
        const Drover__ImportRecord *import = record->imports[i];
        count += (host_id == 0 || import->host_id == host_id) && import_uses_disks(import->phase) &&
                 import_is_held(record, import);
    }
    return count;
}

/* It can write to all of the VM's disks. */
static bool has_disks(const Drover__ClusterState *record, const Drover__ImportRecord *import, uint64_t host_id)
{
    for (size_t i = 0; i < record->n_disks; i++) {
        const Drover__DiskRecord *disk = record->disks[i];
        if (disk->vm_id == import->vm_id && disk->import_place != 0 && !disk_is_usable(record, disk, host_id)) {
            return false;
        }
    }
    return true;
}

/* 0: none can now. */
static uint64_t choose(const struct import_view *view, const Drover__ImportRecord *import)
{
    const Drover__ClusterState *record = cluster_state_view(view->state);
    uint64_t chosen_id = 0;
    unsigned least = UINT32_MAX;
    for (size_t i = 0; i < record->n_hosts; i++) {
        uint64_t host_id = record->hosts[i]->host_id;
        bool may = !record->hosts[i]->witness && (import->only_host_id == 0 || import->only_host_id == host_id) &&
                   record->hosts[i]->leaving == DROVER__HOST_LEAVING__HOST_LEAVING_NO &&
                   view->usable(view->owner, host_id) &&
                   (!import_uses_disks(import->phase) || has_disks(record, import, host_id));
        unsigned busy = may ? held_by(record, host_id) : UINT32_MAX;
        if (may && host_id == import->host_id) {
            return host_id; /* what it has noted of the copy is there */
        }
        if (busy < least) {
            least = busy;
            chosen_id = host_id;
        }
    }
    return chosen_id;
}

struct import_turn import_plan_next(const struct import_view *view)
{
    const Drover__ClusterState *record = cluster_state_view(view->state);
    struct import_turn turn = {0};
    enum rank best = RANK_NONE;
    bool full = held_by(record, 0) >= import_copies(record);
    for (size_t i = 0; i < record->n_imports; i++) {
        const Drover__ImportRecord *import = record->imports[i];
        enum rank rank = rank_of(view, import);
        if (rank <= best || (full && rank != RANK_OFF)) {
            continue;
        }
        uint64_t host_id = choose(view, import);
        bool moves = import_uses_disks(import->phase) && import->first_index != 0 && host_id != import->host_id;
        turn.away_id = moves ? import->host_id : turn.away_id;
        if (host_id != 0 && (!moves || !view->patient)) {
            best = rank;
            turn.vm_id = import->vm_id;
            turn.host_id = host_id;
        }
    }
    return turn;
}

uint64_t import_plan_stalled(const struct import_view *view)
{
    const Drover__ClusterState *record = cluster_state_view(view->state);
    for (size_t i = 0; i < record->n_imports; i++) {
        if (import_is_stalled(record, record->imports[i], view->clock->now_unix_ms)) {
            return record->imports[i]->vm_id;
        }
    }
    return 0;
}

uint64_t import_plan_over(const struct import_view *view)
{
    const Drover__ClusterState *record = cluster_state_view(view->state);
    for (size_t i = 0; i < record->n_imports; i++) {
        const Drover__ImportRecord *import = record->imports[i];
        if (import->phase == DROVER__IMPORT_PHASE__IMPORT_PHASE_RUNS &&
            import->ended_unix_ms + KEPT_MS < view->clock->now_unix_ms) {
            return import->vm_id;
        }
    }
    return 0;
}
