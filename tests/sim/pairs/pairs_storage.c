/* SPDX-License-Identifier: Apache-2.0 */
/* The hosts' work on disks, snapshots and backups. The disks hold no data: sim_disks checks those. */
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "consensus/state/pool/pool_move.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/replica_move.h"
#include "consensus/state/storage/snapshot.h"
#include "node-agent/decide/backup/backup_plan.h"
#include "node-agent/decide/host/host_core.h"
#include "tests/sim/pairs/pairs.h"

#define ROUNDS 4u /* of orders to DRBD in a tick */

static struct disk_seen look(struct pairs_host *host, uint32_t slot)
{
    struct disk_seen seen = {0};
    CHECK(slot < PAIRS_DISKS);
    if (host->id <= MODEL_HOSTS) {
        model_seen(&host->sim->disks[slot].model, (int)host->id - 1, &seen);
    }
    return seen;
}

static struct disk_seen see(const struct disk_view *view, const Drover__DiskRecord *disk)
{
    return look(view->owner, disk->slot);
}

static bool is_open(struct pairs_host *host, const Drover__DiskRecord *disk)
{
    struct disk_seen seen = look(host, disk->slot);
    return disk_plan_open(host->sim->world.state, disk, &seen, host->id);
}

bool pairs_storage_is_open(void *owner, const Drover__VmRecord *vm)
{
    struct pairs_host *host = owner;
    bool open = true;
    for (size_t i = 0; i < vm->spec->n_disks; i++) {
        const Drover__DiskRecord *disk = disk_world_disk(&host->sim->world, vm->spec->disks[i]->disk_id);
        open &= is_open(host, disk) && (disk->backup == NULL || disk_is_live(disk, host->id));
    }
    return open;
}

bool pairs_storage_is_closed(void *owner)
{
    bool closed = true;
    for (unsigned d = 0; d < PAIRS_DISKS; d++) {
        struct disk_seen seen = look(owner, d);
        closed &= !disk_plan_may_wait(&seen);
    }
    return closed;
}

/* ---- replicas ---- */

static void say(struct pairs_host *host, const Drover__DiskRecord *disk, const struct disk_word *word)
{
    Drover__DiskMade made = DROVER__DISK_MADE__INIT;
    Drover__DiskReady ready = DROVER__DISK_READY__INIT;
    Drover__DiskGone gone = DROVER__DISK_GONE__INIT;
    Drover__DiskCurrent current = DROVER__DISK_CURRENT__INIT;
    Drover__DiskBehind behind = DROVER__DISK_BEHIND__INIT;
    Drover__DiskVerified verified = DROVER__DISK_VERIFIED__INIT;
    bool is_held = host->sim->now_ms < host->sim->held_until_ms;
    made.disk_id = ready.disk_id = gone.disk_id = current.disk_id = behind.disk_id = verified.disk_id = disk->disk_id;
    made.changed_index = ready.changed_index = gone.changed_index = current.changed_index = word->changed_index;
    current.copy_host_id = behind.copy_host_id = word->copy_host_id;
    ready.inconsistent = word->inconsistent;
    behind.why = (char *)(uintptr_t)word->why;
    verified.verify_index = disk->verify_index;
    if (word->kind == DISK_WORD_MADE) {
        PAIRS_REPORT(host, disk_made, DISK_MADE, &made);
    } else if (word->kind == DISK_WORD_READY) {
        PAIRS_REPORT(host, disk_ready, DISK_READY, &ready);
    } else if (word->kind == DISK_WORD_GONE) {
        PAIRS_REPORT(host, disk_gone, DISK_GONE, &gone);
    } else if (word->kind == DISK_WORD_BEHIND) {
        PAIRS_REPORT(host, disk_behind, DISK_BEHIND, &behind);
    } else if (word->kind == DISK_WORD_CURRENT && !is_held) {
        PAIRS_REPORT(host, disk_current, DISK_CURRENT, &current);
    } else if (word->kind == DISK_WORD_COMPARED && !is_held) {
        PAIRS_REPORT(host, disk_verified, DISK_VERIFIED, &verified);
    }
}

static uint64_t since(uint64_t before_ms, bool holds, uint64_t now_ms)
{
    return !holds ? 0 : before_ms != 0 ? before_ms : now_ms;
}

/* Returns whether the host has anything to do or to wait for. */
static bool follow_plan(struct pairs_host *host, const Drover__DiskRecord *record)
{
    struct pairs *sim = host->sim;
    struct pairs_disk *disk = &sim->disks[record->slot];
    struct disk_view *view = &disk->views[host->id - 1];
    struct model_side *side = &disk->model.sides[host->id - 1];
    struct disk_plan plan;
    disk->origin = record->backup != NULL ? PAIRS_BACKUP : record->made_from[0] != '\0' ? PAIRS_SNAPSHOT : disk->origin;
    disk->origin = record->removing ? PAIRS_BLANK : disk->origin;
    side->held = false;
    for (unsigned i = 0; i < PAIRS_VMMS; i++) {
        side->held |= pairs_vmm_has_disk(&host->vmms[i], record->disk_id);
    }
    struct disk_seen seen = look(host, record->slot);
    view->see = see;
    view->owner = host;
    view->now_ms = sim->now_ms;
    view->settled = host_core_settled(host->core, sim->now_ms);
    view->made_since_ms = since(view->made_since_ms, seen.made, sim->now_ms);
    view->lonely_since_ms = since(view->lonely_since_ms, seen.link == DISK_LINK_WAITS, sim->now_ms);
    disk_plan_make(sim->world.state, record, &seen, view, &plan);
    view->behind_index = plan.behind_index;
    view->ready_index = disk_plan_ready_index(&seen, view, &plan);
    if (plan.order.kind != DISK_ORDER_NONE) {
        int error = model_order(&disk->model, (int)host->id - 1, &plan.order);
        if (sim->trace) {
            (void)printf("         host %u, disk %s: order %d ended %d\n", (unsigned)host->id, record->name,
                         (int)plan.order.kind, error);
        }
    }
    if (plan.word.kind != DISK_WORD_NONE) {
        say(host, record, &plan.word);
    }
    return plan.order.kind != DISK_ORDER_NONE || seen.link == DISK_LINK_WAITS || disk->model.source >= 0;
}

/* ---- slow work ---- */

/* The next snapshot, else the round before the cut, else the last round. */
static void receive(struct pairs_host *host, const Drover__ReplicaMoveRecord *move)
{
    struct pairs_host *source = &host->sim->hosts[move->source_host_id];
    struct replica_move_disks disks;
    Drover__ReplicaMoveReport report = DROVER__REPLICA_MOVE_REPORT__INIT;
    report.move_index = move->run->index;
    report.revision = move->revision;
    report.cut_index = move->cut_index;
    report.news = move->cut_index != 0 ? REPLICA_MOVE_NEWS(FINISHED) : REPLICA_MOVE_NEWS(CAUGHT_UP);
    CHECK(replica_move_find(cluster_state_view(host->sim->world.state), move->run->index, &disks) != NULL);
    for (size_t d = 0; d < disks.count; d++) {
        const Drover__DiskRecord *disk = disks.at[d];
        struct disk_seen here = look(host, disk->slot), there = look(source, disk->slot);
        if (source->core == NULL || !disk_plan_can_receive(disk, &here) ||
            (move->cut_index != 0 && !disk_plan_is_isolated(disk, &there))) {
            return;
        }
        for (size_t i = 0; i < disk->n_snapshots && move->cut_index == 0; i++) {
            const Drover__SnapshotCopy *copy = snapshot_copy(disk->snapshots[i], host->id);
            if (copy != NULL && copy->reserved && !copy->copied) {
                report.news = REPLICA_MOVE_NEWS(SNAPSHOT);
                report.disk_id = disk->disk_id;
                report.snapshot_id = disk->snapshots[i]->snapshot_id;
            }
        }
    }
    for (size_t d = 0; d < disks.count && move->cut_index != 0; d++) {
        struct disk_model *model = &host->sim->disks[disks.at[d]->slot].model;
        model_seed_prepare(model, (int)host->id - 1);
        model_seed_adopt(model, (int)host->id - 1,
                         model_seed_cut(model, (int)source->id - 1, disks.at[d]->move->clears_bitmap));
    }
    PAIRS_REPORT(host, replica_move_report, REPLICA_MOVE_REPORT, &report);
}

/* A VM's disk is usable after the first step, and complete after the second. */
static void restore(struct pairs_host *host, const Drover__DiskRecord *disk)
{
    Drover__DiskLive live = DROVER__DISK_LIVE__INIT;
    Drover__DiskTaskEnd end = DROVER__DISK_TASK_END__INIT;
    live.disk_id = end.disk_id = disk->disk_id;
    live.index = end.index = disk->task->index;
    if (disk->task->live || disk->container) {
        PAIRS_REPORT(host, disk_task_end, DISK_TASK_END, &end);
    } else {
        PAIRS_REPORT(host, disk_live, DISK_LIVE, &live);
    }
}

static void work_on_snapshot(struct pairs_host *host)
{
    struct snapshot_task task;
    Drover__SnapshotGone gone = DROVER__SNAPSHOT_GONE__INIT;
    Drover__SnapshotTaken taken = DROVER__SNAPSHOT_TAKEN__INIT;
    uint64_t host_ids[PAIRS_HOSTS] = {host->id};
    char problem[] = "the VM has come here";
    snapshot_plan_next(host->sim->world.state, host->id, host->run, 0, &task);
    gone.snapshot_id = taken.snapshot_id = task.snapshot_id;
    if (task.kind == SNAPSHOT_TASK_REMOVE) {
        PAIRS_REPORT(host, snapshot_gone, SNAPSHOT_GONE, &gone);
    } else if (task.kind != SNAPSHOT_TASK_NONE) {
        taken.still = !task.order.writes;
        taken.epoch_high = task.epoch_high;
        taken.problem = task.kind == SNAPSHOT_TASK_GIVE_UP ? problem : taken.problem;
        taken.host_ids = host_ids;
        taken.n_host_ids = 1;
        for (size_t i = 0; i < task.host_count; i++) {
            if (host->sim->hosts[task.host_ids[i]].core != NULL) {
                host_ids[taken.n_host_ids++] = task.host_ids[i];
            }
        }
        PAIRS_REPORT(host, snapshot_taken, SNAPSHOT_TAKEN, &taken);
    }
}

static void work_on_backup(struct pairs_host *host)
{
    static const Drover__BackupState states[] = {[BACKUP_STEP_TAKE_UP] = DROVER__BACKUP_STATE__BACKUP_STATE_RUNNING,
                                                 [BACKUP_STEP_SAVE] = DROVER__BACKUP_STATE__BACKUP_STATE_DONE,
                                                 [BACKUP_STEP_GIVE_UP] = DROVER__BACKUP_STATE__BACKUP_STATE_FAILED};
    struct backup_task task;
    Drover__BackupWord word = DROVER__BACKUP_WORD__INIT;
    backup_plan_next(host->sim->world.state, host->id, host->run, &task);
    if (task.step != BACKUP_STEP_NONE) {
        word.backup_id = task.backup_id;
        word.state = states[task.step];
        word.problem = task.problem;
        PAIRS_REPORT(host, backup_word, BACKUP_WORD, &word);
    }
}

static void report_pool_move(struct pairs_host *host, const Drover__TaskRecord *task, bool done)
{
    char problem[] = "the VMM has ended";
    Drover__PoolMoveReport report = DROVER__POOL_MOVE_REPORT__INIT;
    report.task_id = task->task_id;
    report.target_id = host->move_target_id;
    report.phase = task->pool_move->phase;
    report.done = done;
    report.problem = done ? report.problem : problem;
    PAIRS_REPORT(host, pool_move_report, POOL_MOVE_REPORT, &report);
}

static void work_on_pool_move(struct pairs_host *host, const Drover__TaskRecord *task)
{
    struct pairs *sim = host->sim;
    struct pool_move_seen *seen = &host->move;
    const Drover__DiskRecord *source = disk_world_disk(&sim->world, pool_move_item(task)->source_id);
    const Drover__DiskRecord *target = disk_world_disk(&sim->world, pool_move_item(task)->target_id);
    if (host->move_target_id != pool_move_item(task)->target_id) {
        host->move_target_id = pool_move_item(task)->target_id;
        *seen = (struct pool_move_seen){0};
    }
    seen->source_open = source != NULL && is_open(host, source);
    seen->target_open = target != NULL && is_open(host, target);
    enum pool_move_step step = pool_move_plan(task->pool_move, seen, sim->now_ms);
    if (step == POOL_MOVE_START_COPY) {
        CHECK(source != NULL && target != NULL);
        seen->copy = POOL_MOVE_COPY_CONVERGED;
        sim->disks[target->slot].origin = sim->disks[source->slot].origin;
    } else if (step == POOL_MOVE_ALLOW_CUTOVER || step == POOL_MOVE_STOP_COPY) {
        bool seals = step == POOL_MOVE_ALLOW_CUTOVER && pairs_vmm_move(host, task);
        seen->copy = seals ? POOL_MOVE_COPY_COMPLETE : POOL_MOVE_COPY_FAILED;
    } else if (step == POOL_MOVE_TELL_VMM) {
        seen->vmm_told = pairs_vmm_move(host, task);
    } else if (step != POOL_MOVE_WAIT) {
        report_pool_move(host, task, step == POOL_MOVE_REPORT_DONE);
    }
}

static void work(struct pairs_host *host)
{
    const Drover__TaskRecord *move = pool_move_of_vm(cluster_state_view(host->sim->world.state), PAIRS_WEB);
    if (move != NULL && move->host_id == host->id) {
        work_on_pool_move(host, move);
    }
    work_on_backup(host);
    work_on_snapshot(host);
    for (unsigned d = 1; d < PAIRS_DISKS; d++) {
        const Drover__DiskRecord *disk = disk_world_disk(&host->sim->world, d);
        if (disk != NULL && disk->task != NULL && disk->task->kind != POOL_MOVE_DISK_TASK &&
            strcmp(disk->task->incarnation, host->run) == 0 && is_open(host, disk)) {
            restore(host, disk);
        } else if (disk != NULL && replica_move_transfers(disk->move) && disk->move->to_host_id == host->id) {
            receive(host, disk->move);
        }
    }
}

static bool reach(void *owner, int a, int b)
{
    const struct pairs *sim = owner;
    return sim->hosts[a + 1].core != NULL && sim->hosts[b + 1].core != NULL;
}

void pairs_storage_turn(struct pairs *sim)
{
    CHECK(disk_world_disk(&sim->world, PAIRS_DISKS) == NULL);
    for (unsigned d = 1; d < PAIRS_DISKS; d++) {
        bool busy = disk_world_disk(&sim->world, d) != NULL;
        uint32_t slot = busy ? disk_world_disk(&sim->world, d)->slot : 0;
        for (unsigned round = 0; round < ROUNDS && busy; round++) {
            busy = false;
            for (unsigned id = 1; id <= MODEL_HOSTS; id++) {
                const Drover__DiskRecord *disk = disk_world_disk(&sim->world, d);
                busy |= disk != NULL && sim->hosts[id].core != NULL && follow_plan(&sim->hosts[id], disk);
            }
            model_step(&sim->disks[slot].model, reach, sim);
        }
    }
    for (unsigned id = 1; id <= MODEL_HOSTS && pairs_works(sim); id++) {
        if (sim->hosts[id].core != NULL) {
            work(&sim->hosts[id]);
        }
    }
}
