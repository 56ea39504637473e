/* SPDX-License-Identifier: Apache-2.0 */
/*
 *   host that sees to it            others that have copies      log
 *     | PREPARE here --- SnapshotAsk -------> PREPARE             TAKING
 *     |<---------------- SnapshotAnswer ------'
 *     | the guest's agent, if there is one, freezes its file systems
 *     | the VMM empties its write caches, and writes through
 *     | PAUSE: writes stand
 *     |      snapshots - SnapshotAsk(take) -> TAKE
 *     |<---------------- SnapshotAnswer ------'
 *     | release: writes go on; the VMM caches again; the guest's agent thaws
 *     '------------------------------------------- SnapshotTaken: TAKEN
 *
 * An answer counts only if it came before the release, and writes stood until then: so nothing was written between the
 * snapshots of two hosts, whatever was late.
 *
 * A recovery point first tries TRACK, which leaves it on this host only. If that fails, it begins again as above.
 */
#include "node-agent/agent/storage/agent_snapshots.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/storage/snapshot.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "node-agent/agent/core/agent_peers.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/config/config.h"
#include "node-agent/decide/storage/snapshot_plan.h"
#include "node-agent/guests/guest_freeze.h"
#include "node-agent/peers/propose.h"
#include "node-agent/storage/disk_engine.h"
#include "node-agent/storage/disk_job.h"
#include "node-agent/vmms/cache_hold.h"
#include "node-agent/vmms/vmm_folder.h"

#define PREPARE_MS        60000u /* for another host; without it there is one copy */
#define ASK_AGAIN_MS      200u   /* of one that is behind with the log */
#define PAUSE_LEASES      3u     /* writes stand at most for a third of a lease */
#define SERVED_MAX        LIMIT_HOSTS
#define SWITCH_LOOK_MS    100u

enum phase {
    PHASE_IDLE,
    PHASE_TRACKING,
    PHASE_DRAINING, /* the write caches, before `after_drain` */
    PHASE_DRAINED,  /* or `drain_problem` says why not */
    PHASE_PREPARING,
    PHASE_FREEZING, /* the guest's file systems */
    PHASE_FROZEN,   /* or it could not be done */
    PHASE_PAUSING,
    PHASE_THAWING,
    PHASE_REMOVING,
    PHASE_TELLING, /* the cluster */
    PHASE_UNSAID,  /* that could not even be sent */
    PHASE_FAILED,  /* what was said may not count: it is taken back */
};

/* Another host that may have it alike. */
struct other {
    uint64_t host_id;
    bool waited_for, ready, taken;
    uint64_t again_ms; /* it is asked once more; 0: not */
};

/* What another host has asked for. */
struct served {
    struct agent_snapshots *snapshots;
    uint64_t host_id; /* 0: unused */
    uint64_t round;
    bool busy, take;
    struct disk_snapshot_order order; /* as it was prepared */
};

struct agent_snapshots {
    const struct member_context *context;
    uint64_t cut_index, cut_ms; /* the switch for which a snapshot waits, and since when */
    struct propose *propose;
    struct agent_peers *peers;
    struct agent_snapshots_config config;
    struct disk_engine *engine;  /* as of the last call */
    struct disk_jobs *jobs;      /* for snapshots that need no engine; NULL: there was none yet */
    struct guest_freeze *freeze; /* NULL: none is under way */
    bool frozen;                 /* until the snapshot was taken */
    struct cache_hold *hold;     /* NULL: the VM may cache */
    void (*after_drain)(struct agent_snapshots *snapshots);
    const char *drain_problem;
    enum phase phase;
    struct snapshot_task task;
    uint64_t round, until_ms, again_ms;
    uint64_t seen_to_id, told_index;     /* the last one taken; what was said counts from there on */
    uint64_t untracked_id;               /* the last one for which TRACK has failed */
    char untracked_why[ERROR_TEXT_SIZE]; /* empty: only the marks were stale, as after each migration */
    bool own_ready, changed, closed;
    uint64_t looked_index;
    char problem[ERROR_TEXT_SIZE];
    struct other others[LIMIT_HOSTS];
    size_t other_count;
    struct disk_snapshot *pause; /* NULL: none is under way */
    struct served served[SERVED_MAX];
};

static void wake(struct agent_snapshots *snapshots)
{
    snapshots->changed = true;
    agent_turn_wake(snapshots->context->turn);
}

/* ---- words to the cluster ------------------------------------------------------------ */

static void end(struct agent_snapshots *snapshots, bool good)
{
    snapshots->phase = PHASE_IDLE;
    snapshots->again_ms = good ? 0 : clock_now_ms() + snapshots->context->timing.retry_ms;
    wake(snapshots);
}

/* A word whose fate is unknown may count still: then another one that it failed is refused, and nothing is taken anew. */
static void on_answer(void *owner, const struct propose_answer *answer)
{
    struct agent_snapshots *snapshots = owner;
    bool over = answer->error == 0 || answer->error == DROVER_ENOTFOUND;
    if (answer->error != 0) {
        log_info(snapshots->context->log, "the cluster rejected a status report snapshot=%" PRIu64 " err=%s",
                 snapshots->task.snapshot_id, answer->text);
    }
    snapshots->told_index = answer->index > snapshots->told_index ? answer->index : snapshots->told_index;
    if (snapshots->task.kind == SNAPSHOT_TASK_TAKE && !over) {
        (void)snprintf(snapshots->problem, sizeof(snapshots->problem), "%s: try again", answer->text);
        snapshots->phase = PHASE_FAILED;
        snapshots->again_ms = clock_now_ms() + snapshots->context->timing.retry_ms;
        wake(snapshots);
        return;
    }
    snapshots->seen_to_id =
        snapshots->task.kind == SNAPSHOT_TASK_TAKE ? snapshots->task.snapshot_id : snapshots->seen_to_id;
    end(snapshots, over);
}

static void say(struct agent_snapshots *snapshots, const Drover__Command *command)
{
    snapshots->phase = PHASE_TELLING;
    if (propose_command(snapshots->propose, command, clock_now_ms(), 2 * snapshots->context->timing.lease_ms, on_answer,
                        snapshots) != 0) {
        snapshots->phase = PHASE_UNSAID;
        snapshots->again_ms = clock_now_ms() + snapshots->context->timing.retry_ms;
        wake(snapshots);
    }
}

static void say_taken(struct agent_snapshots *snapshots)
{
    const struct member_context *context = snapshots->context;
    uint64_t host_ids[LIMIT_HOSTS + 1] = {context->self.host_id};
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__SnapshotTaken taken = DROVER__SNAPSHOT_TAKEN__INIT;
    taken.snapshot_id = snapshots->task.snapshot_id;
    taken.host_id = context->self.host_id;
    taken.incarnation = (char *)(uintptr_t)context->self.incarnation; /* only packed from */
    taken.still = !snapshots->task.order.writes;
    taken.epoch_high = snapshots->task.epoch_high;
    taken.frozen = snapshots->frozen;
    taken.tracked = snapshots->task.order.step == DISK_SNAPSHOT_TRACK;
    taken.problem = snapshots->problem;
    if (taken.snapshot_id == snapshots->untracked_id && cluster_state_view(context->state)->level >= 4) {
        taken.tracking_problem = snapshots->untracked_why;
    }
    taken.host_ids = host_ids;
    taken.n_host_ids = 1;
    for (size_t i = 0; i < snapshots->other_count; i++) {
        if (snapshots->others[i].taken) {
            host_ids[taken.n_host_ids++] = snapshots->others[i].host_id;
        }
    }
    command.what_case = DROVER__COMMAND__WHAT_SNAPSHOT_TAKEN;
    command.snapshot_taken = &taken;
    say(snapshots, &command);
}

static void say_gone(struct agent_snapshots *snapshots)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__SnapshotGone gone = DROVER__SNAPSHOT_GONE__INIT;
    gone.snapshot_id = snapshots->task.snapshot_id;
    gone.host_id = snapshots->context->self.host_id;
    gone.incarnation = (char *)(uintptr_t)snapshots->context->self.incarnation; /* only packed from */
    command.what_case = DROVER__COMMAND__WHAT_SNAPSHOT_GONE;
    command.snapshot_gone = &gone;
    say(snapshots, &command);
}

/* ---- this host's own part ------------------------------------------------------------ */

static void fail(struct agent_snapshots *snapshots, const char *text)
{
    const Drover__HostRecord *host = cluster_state_host(snapshots->context->state, snapshots->context->self.host_id);
    (void)snprintf(snapshots->problem, sizeof(snapshots->problem), "host '%.63s': %.240s",
                   host != NULL ? host->name : "?", text);
    say_taken(snapshots);
}

static bool ask(struct agent_snapshots *snapshots, uint64_t host_id, bool take)
{
    struct disk_snapshot_volume volumes[DISK_SNAPSHOT_VOLUMES];
    Drover__SnapshotVolume list[DISK_SNAPSHOT_VOLUMES], *pointers[DISK_SNAPSHOT_VOLUMES];
    Drover__SnapshotAsk question = DROVER__SNAPSHOT_ASK__INIT;
    Drover__PeerMessage message = DROVER__PEER_MESSAGE__INIT;
    size_t count = snapshot_plan_volumes(snapshots->context->state, &snapshots->task, host_id, volumes);
    for (size_t i = 0; i < count; i++) {
        drover__snapshot_volume__init(&list[i]);
        list[i].disk_uid = volumes[i].disk_uid;
        list[i].place = volumes[i].place;
        list[i].size_bytes = volumes[i].size_bytes;
        pointers[i] = &list[i];
    }
    question.uid = snapshots->task.order.uid;
    question.round = snapshots->round;
    question.take = take;
    question.index = snapshots->looked_index;
    question.volumes = pointers;
    question.n_volumes = count;
    message.what_case = DROVER__PEER_MESSAGE__WHAT_SNAPSHOT_ASK;
    message.snapshot_ask = &question;
    return count > 0 && agent_peers_send(snapshots->peers, host_id, &message) == 0;
}

static bool others_answered(const struct agent_snapshots *snapshots)
{
    for (size_t i = 0; i < snapshots->other_count; i++) {
        if (snapshots->others[i].waited_for) {
            return false;
        }
    }
    return true;
}

/* Writes stand: the others take theirs while this host does. */
static void on_standing(void *owner, const struct disk_snapshot_order *order)
{
    struct agent_snapshots *snapshots = owner;
    for (size_t i = 0; i < snapshots->other_count; i++) {
        struct other *other = &snapshots->others[i];
        struct disk_snapshot_volume volumes[DISK_SNAPSHOT_VOLUMES];
        bool alike = other->ready && snapshot_plan_is_peer(snapshots->context->state, &snapshots->task,
                                                           snapshots->context->self.host_id, other->host_id);
        size_t count = snapshot_plan_volumes(snapshots->context->state, &snapshots->task, other->host_id, volumes);
        for (size_t k = 0; k < count * order->count; k++) {
            const struct disk_snapshot_volume *own = &order->volumes[k % order->count];
            alike &= own->place != volumes[k / order->count].place || own->alike;
        }
        other->waited_for = alike && ask(snapshots, other->host_id, true);
    }
    if (others_answered(snapshots)) {
        disk_engine_snapshot_release(snapshots->pause);
    }
}

static void on_drained(void *owner, const char *problem)
{
    struct agent_snapshots *snapshots = owner;
    snapshots->drain_problem = problem;
    snapshots->phase = PHASE_DRAINED;
    wake(snapshots);
}

static void drain_then(struct agent_snapshots *snapshots, void (*next)(struct agent_snapshots *snapshots))
{
    const struct cache_hold_config config = {.loop = snapshots->context->loop,
                                             .run_dir = snapshots->context->config->run_dir,
                                             .vm_id = snapshots->task.vm_id,
                                             .epoch = snapshots->task.epoch,
                                             .limit_ms = CACHE_HOLD_LIMIT_MS,
                                             .drained = on_drained,
                                             .owner = snapshots};
    if (snapshots->task.vm_id == 0 || !snapshots->task.order.writes) {
        next(snapshots);
        return;
    }
    snapshots->phase = PHASE_DRAINING;
    snapshots->after_drain = next;
    if (cache_hold_begin(&config, &snapshots->hold) != 0) {
        on_drained(snapshots, "cannot connect to the VM's process: try again");
    }
}

/* Whatever the guest says of it. Also ends the hold on its write caches. */
static void thaw(struct agent_snapshots *snapshots)
{
    cache_hold_end(TAKE(snapshots->hold));
    if (snapshots->freeze != NULL) {
        guest_freeze_end(TAKE(snapshots->freeze), NULL, NULL);
    }
}

/* TRACK always continues, because it fails unless the caches are empty at its cut. */
static void end_drain(struct agent_snapshots *snapshots)
{
    if (snapshots->drain_problem == NULL || snapshots->pause != NULL) {
        snapshots->after_drain(snapshots);
    } else {
        thaw(snapshots);
        fail(snapshots, snapshots->drain_problem);
    }
}

static void on_thawed(void *owner, bool held)
{
    struct agent_snapshots *snapshots = owner;
    snapshots->freeze = NULL;
    snapshots->frozen = held;
    snapshots->phase = PHASE_UNSAID;
    snapshots->again_ms = 0;
    wake(snapshots);
}

static void on_pause_done(void *owner, const struct disk_snapshot_result *result)
{
    struct agent_snapshots *snapshots = owner;
    bool complete = snapshots->task.order.step == DISK_SNAPSHOT_TRACK || snapshots->hold == NULL ||
                    cache_hold_is_intact(snapshots->hold);
    cache_hold_end(TAKE(snapshots->hold));
    snapshots->pause = NULL;
    for (size_t i = 0; i < snapshots->other_count; i++) {
        snapshots->others[i].taken = snapshots->others[i].taken && result->in_time;
        snapshots->others[i].waited_for = false;
    }
    log_info(snapshots->context->log, "snapshot=%" PRIu64 " writes=%d paused_ms=%" PRIu32 " in_time=%d err=%s",
             snapshots->task.snapshot_id, snapshots->task.order.writes, result->stood_ms, result->in_time,
             result->error != 0 ? result->text : "none");
    if (result->error != 0 || !complete) {
        thaw(snapshots);
        fail(snapshots, result->error != 0 ? result->text : "the VM's write cache did not stay empty: try again");
    } else if (snapshots->freeze != NULL) {
        snapshots->phase = PHASE_THAWING;
        guest_freeze_end(snapshots->freeze, on_thawed, snapshots);
    } else {
        say_taken(snapshots);
    }
}

/* Such a snapshot involves no other host, and not this host's own storage, which may be absent. */
static bool is_all_shared(const struct snapshot_task *task)
{
    for (size_t i = 0; i < task->order.count; i++) {
        if (!task->order.volumes[i].shared) {
            return false;
        }
    }
    return task->order.count > 0;
}

static void release_at_once(void *owner, struct disk_work_result *result)
{
    result->release = true;
}

static void on_shared_done(void *owner, struct disk_job *job, const struct disk_work_result *result)
{
    on_pause_done(owner, &(struct disk_snapshot_result){.error = result->error.code,
                                                        .text = result->error.text,
                                                        .in_time = result->in_time,
                                                        .stood_ms = result->stood_ms});
}

static int pause_shared(struct agent_snapshots *snapshots)
{
    const struct disk_work work = {.kind = DISK_WORK_SNAPSHOT,
                                   .pool = pool_default(),
                                   .folder = snapshots->context->config->run_dir,
                                   .snapshot = snapshots->task.order};
    struct disk_job *unused;
    int rv = snapshots->jobs == NULL ? disk_jobs_create(snapshots->context->loop, &snapshots->jobs) : 0;
    return rv != 0 ? rv : disk_job_start(snapshots->jobs, &work, release_at_once, on_shared_done, snapshots, &unused);
}

static void begin_pause(struct agent_snapshots *snapshots)
{
    static const struct disk_snapshot_ops ops = {.told = on_standing, .done = on_pause_done};
    struct disk_snapshot_order *order = &snapshots->task.order;
    snapshots->phase = PHASE_PAUSING;
    if (order->step == DISK_SNAPSHOT_TRACK) {
        disk_engine_snapshot_release(snapshots->pause);
        return;
    }
    order->step = DISK_SNAPSHOT_PAUSE;
    int rv = is_all_shared(&snapshots->task)
                 ? pause_shared(snapshots)
                 : disk_engine_snapshot(snapshots->engine, order, &ops, snapshots, &snapshots->pause);
    if (rv != 0) {
        thaw(snapshots);
        end(snapshots, false);
    }
}

static void on_frozen(void *owner, bool frozen, const char *why)
{
    struct agent_snapshots *snapshots = owner;
    if (!frozen) {
        log_notice(snapshots->context->log, "snapshot=%" PRIu64 " is taken without a file system freeze why=%s",
                   snapshots->task.snapshot_id, why);
        thaw(snapshots);
    }
    snapshots->phase = PHASE_FROZEN;
    wake(snapshots);
}

/* A guest without an agent has its disks as after a power failure. */
static void begin_freeze(struct agent_snapshots *snapshots)
{
    const struct snapshot_task *task = &snapshots->task;
    char path[VMM_FOLDER_SOCKET_SIZE];
    snapshots->phase = PHASE_FREEZING;
    if (task->vm_id == 0 || task->quick ||
        snapshots->config.agent_path(snapshots->config.owner, task->vm_id, task->epoch, path, sizeof(path)) != 0 ||
        guest_freeze_begin(snapshots->context->loop, path, on_frozen, snapshots, &snapshots->freeze) != 0) {
        drain_then(snapshots, begin_pause);
    }
}

static void on_prepared(void *owner, const struct disk_snapshot_result *result)
{
    struct agent_snapshots *snapshots = owner;
    cache_hold_end(TAKE(snapshots->hold));
    if (result->error != 0) {
        fail(snapshots, result->text);
        return;
    }
    snapshots->task.order = *result->order;
    snapshots->own_ready = true;
    wake(snapshots);
}

static void on_removed(void *owner, const struct disk_snapshot_result *result)
{
    struct agent_snapshots *snapshots = owner;
    if (result->error != 0) {
        log_warn(snapshots->context->log, "cannot remove snapshot=%" PRIu64 " yet: %s", snapshots->task.snapshot_id,
                 result->text);
        end(snapshots, false);
        return;
    }
    say_gone(snapshots);
}

static void on_thawed_early(void *owner, bool held)
{
    struct agent_snapshots *snapshots = owner;
    snapshots->freeze = NULL;
    snapshots->frozen = held;
}

/* Before its point in time, and again after it. */
static void on_tracking_told(void *owner, const struct disk_snapshot_order *order)
{
    struct agent_snapshots *snapshots = owner;
    (void)order;
    if (snapshots->phase == PHASE_TRACKING) {
        begin_freeze(snapshots);
        return;
    }
    cache_hold_end(TAKE(snapshots->hold));
    if (snapshots->freeze != NULL) {
        guest_freeze_end(snapshots->freeze, on_thawed_early, snapshots);
    }
}

static void on_tracked(void *owner, const struct disk_snapshot_result *result)
{
    struct agent_snapshots *snapshots = owner;
    if (result->error == 0) {
        log_info(snapshots->context->log, "snapshot=%" PRIu64 " is built from tracked changes bytes=%" PRIu64,
                 snapshots->task.snapshot_id, result->order->tracking.copied_bytes);
        on_pause_done(snapshots, result);
        return;
    }
    log_info(snapshots->context->log, "snapshot=%" PRIu64 " falls back to a thin snapshot why=%s",
             snapshots->task.snapshot_id, result->text);
    snapshots->pause = NULL;
    snapshots->untracked_id = snapshots->task.snapshot_id;
    (void)snprintf(snapshots->untracked_why, sizeof(snapshots->untracked_why), "%s",
                   result->error != DROVER_ESTALEEPOCH ? result->text : "");
    thaw(snapshots);
    end(snapshots, true);
}

/* False: it is to be a thin snapshot. */
static bool begin_tracking(struct agent_snapshots *snapshots)
{
    static const struct disk_snapshot_ops ops = {.told = on_tracking_told, .done = on_tracked};
    struct snapshot_task *task = &snapshots->task;
    struct disk_snapshot_tracking *tracking = &task->order.tracking;
    if (vmm_folder_path(snapshots->context->config->run_dir, task->vm_id, task->epoch, "control.sock", tracking->socket,
                        sizeof(tracking->socket)) != 0 ||
        tracking->base_uid[0] == '\0' || task->snapshot_id == snapshots->untracked_id) {
        return false;
    }
    snapshots->phase = PHASE_TRACKING;
    task->order.step = DISK_SNAPSHOT_TRACK;
    return disk_engine_snapshot(snapshots->engine, &task->order, &ops, snapshots, &snapshots->pause) == 0;
}

static void begin_volumes(struct agent_snapshots *snapshots)
{
    static const struct disk_snapshot_ops take_ops = {.done = on_prepared}, remove_ops = {.done = on_removed};
    bool take = snapshots->task.kind == SNAPSHOT_TASK_TAKE;
    struct disk_snapshot *unused;
    snapshots->until_ms = clock_now_ms() + PREPARE_MS;
    snapshots->phase = take ? PHASE_PREPARING : PHASE_REMOVING;
    snapshots->task.order.step = take ? DISK_SNAPSHOT_PREPARE : DISK_SNAPSHOT_REMOVE;
    if (disk_engine_snapshot(snapshots->engine, &snapshots->task.order, take ? &take_ops : &remove_ops, snapshots,
                             &unused) != 0) {
        thaw(snapshots);
        end(snapshots, false);
        return;
    }
    for (size_t i = 0; i < snapshots->task.host_count; i++) {
        struct other *other = &snapshots->others[snapshots->other_count++];
        *other = (struct other){.host_id = snapshots->task.host_ids[i]};
        other->waited_for = ask(snapshots, other->host_id, false);
    }
}

static void begin(struct agent_snapshots *snapshots, uint64_t now_ms)
{
    if (snapshots->task.kind == SNAPSHOT_TASK_GIVE_UP) {
        snapshots->other_count = 0;
        snapshots->frozen = false;
        if (snapshots->task.pool_failed) {
            fail(snapshots, "a pool of its disks is full or unavailable: see 'drover pool list'");
            return;
        }
        fail(snapshots, snapshots->task.switch_failed ? "a replica move has not completed its switch, so only one host would have the snapshot: try again when both replicas are in sync" : snapshots->task.vm_id != 0 ? "the VM migrated after the snapshot was requested: try again"
                                                   : "the hosts that were to take the snapshot have failed: try again");
        return;
    }
    snapshots->task.order.limit_ms = snapshots->context->timing.lease_ms / PAUSE_LEASES;
    snapshots->round = now_ms;
    snapshots->own_ready = snapshots->frozen = false;
    snapshots->problem[0] = '\0';
    snapshots->other_count = 0;
    if (snapshots->task.kind == SNAPSHOT_TASK_TAKE && begin_tracking(snapshots)) {
        return;
    }
    if (is_all_shared(&snapshots->task)) {
        begin_freeze(snapshots);
    } else if (snapshots->task.order.tracking.generation != 0) {
        drain_then(snapshots, begin_volumes); /* PREPARE restarts the tracking, in a pause too short for a full cache */
    } else {
        begin_volumes(snapshots);
    }
}

static uint32_t wait_for_others(struct agent_snapshots *snapshots, uint64_t now_ms)
{
    uint64_t next_ms = snapshots->until_ms;
    for (size_t i = 0; i < snapshots->other_count; i++) {
        struct other *other = &snapshots->others[i];
        if (other->again_ms != 0 && now_ms >= other->again_ms) {
            other->again_ms = 0;
            other->waited_for = ask(snapshots, other->host_id, false);
        }
        next_ms = other->again_ms != 0 && other->again_ms < next_ms ? other->again_ms : next_ms;
    }
    if (snapshots->own_ready && (others_answered(snapshots) || now_ms >= snapshots->until_ms)) {
        begin_freeze(snapshots);
        return UINT32_MAX;
    }
    return next_ms > now_ms ? (uint32_t)(next_ms - now_ms) : UINT32_MAX;
}

/* During the switch of a replica move only this host would get the snapshot. */
static bool waits_for_switch(struct agent_snapshots *snapshots, uint64_t now_ms)
{
    const struct member_context *context = snapshots->context;
    struct snapshot_task *task = &snapshots->task;
    if (task->cut_index == 0) {
        return false;
    }
    if (snapshots->cut_index != task->cut_index) {
        snapshots->cut_index = task->cut_index;
        snapshots->cut_ms = now_ms;
    }
    return snapshot_plan_awaits_switch(task, now_ms - snapshots->cut_ms, context->timing.lease_ms);
}

/* Another host may refuse a snapshot while this one still creates its volumes, which an earlier removal would leave behind. */
static bool waits_for_served(const struct agent_snapshots *snapshots)
{
    for (size_t i = 0; snapshots->task.kind == SNAPSHOT_TASK_REMOVE && i < SERVED_MAX; i++) {
        if (snapshots->served[i].busy && strcmp(snapshots->served[i].order.uid, snapshots->task.order.uid) == 0) {
            return true;
        }
    }
    return false;
}

uint32_t agent_snapshots_tick(struct agent_snapshots *snapshots, struct disk_engine *engine, bool settled)
{
    const struct member_context *context = snapshots->context;
    uint64_t now_ms = clock_now_ms(), index = cluster_state_applied_index(context->state);
    snapshots->engine = engine;
    bool has_storage = engine != NULL && disk_engine_ready(engine);
    bool needs_storage = snapshots->phase != PHASE_IDLE && !is_all_shared(&snapshots->task);
    if ((needs_storage && !has_storage) || !context->active || !settled || snapshots->closed) {
        return UINT32_MAX;
    }
    if (snapshots->phase == PHASE_PREPARING) {
        return wait_for_others(snapshots, now_ms);
    }
    if (snapshots->phase == PHASE_FROZEN) {
        drain_then(snapshots, begin_pause);
    }
    if (snapshots->phase == PHASE_DRAINED) {
        end_drain(snapshots);
    }
    bool idle = snapshots->phase == PHASE_IDLE && index >= snapshots->told_index &&
                (snapshots->changed || index != snapshots->looked_index);
    bool unsaid = snapshots->phase == PHASE_UNSAID || snapshots->phase == PHASE_FAILED;
    if ((idle || unsaid) && now_ms < snapshots->again_ms) {
        return (uint32_t)(snapshots->again_ms - now_ms);
    }
    if (unsaid && snapshots->task.kind == SNAPSHOT_TASK_REMOVE) {
        say_gone(snapshots);
    } else if (unsaid) {
        say_taken(snapshots);
    }
    if (!idle) {
        return UINT32_MAX;
    }
    snapshots->changed = false;
    snapshots->looked_index = index;
    snapshot_plan_next(context->state, context->self.host_id, context->self.incarnation, snapshots->seen_to_id,
                       &snapshots->task);
    if (!has_storage && snapshots->task.kind != SNAPSHOT_TASK_NONE && !is_all_shared(&snapshots->task)) {
        snapshots->changed = true;
        return UINT32_MAX;
    }
    if (waits_for_switch(snapshots, now_ms) || waits_for_served(snapshots)) {
        snapshots->changed = true;
        snapshots->again_ms = now_ms + SWITCH_LOOK_MS;
        return SWITCH_LOOK_MS;
    }
    if (snapshots->task.kind != SNAPSHOT_TASK_NONE) {
        begin(snapshots, now_ms);
    }
    return UINT32_MAX;
}

/* ---- for others ---------------------------------------------------------------------- */

static void answer(struct agent_snapshots *snapshots, uint64_t host_id, const char *uid, uint64_t round, bool take,
                   int error, const char *text)
{
    Drover__SnapshotAnswer said = DROVER__SNAPSHOT_ANSWER__INIT;
    Drover__PeerMessage message = DROVER__PEER_MESSAGE__INIT;
    said.uid = (char *)(uintptr_t)uid; /* only packed from */
    said.round = round;
    said.take = take;
    said.error = error;
    said.text = (char *)(uintptr_t)text;
    message.what_case = DROVER__PEER_MESSAGE__WHAT_SNAPSHOT_ANSWER;
    message.snapshot_answer = &said;
    (void)agent_peers_send(snapshots->peers, host_id, &message); /* it has a time limit */
}

static void on_served(void *owner, const struct disk_snapshot_result *result)
{
    struct served *served = owner;
    served->busy = false;
    if (result->error == 0) {
        served->order = *result->order;
    }
    answer(served->snapshots, served->host_id, served->order.uid, served->round, served->take, result->error,
           result->error != 0 ? result->text : "");
}

static struct served *served_of(struct agent_snapshots *snapshots, uint64_t host_id)
{
    struct served *unused = NULL;
    for (size_t i = 0; i < SERVED_MAX; i++) {
        struct served *served = &snapshots->served[i];
        if (served->host_id == host_id) {
            return served;
        }
        unused = served->host_id == 0 ? served : unused;
    }
    return unused;
}

/* The log has it as to be taken here: nothing that is kept is ever prepared anew. */
static bool is_taking(const struct agent_snapshots *snapshots, const char *uid, const Drover__SnapshotVolume *volume)
{
    const Drover__ClusterState *record = cluster_state_view(snapshots->context->state);
    for (size_t i = 0; i < record->n_disks; i++) {
        const Drover__DiskRecord *disk = record->disks[i];
        for (size_t k = 0; strcmp(disk->uid, volume->disk_uid) == 0 && k < disk->n_snapshots; k++) {
            const Drover__SnapshotCopy *copy = snapshot_copy(disk->snapshots[k], snapshots->context->self.host_id);
            if (strcmp(disk->snapshots[k]->uid, uid) == 0 && disk->snapshots[k]->place == volume->place) {
                return copy != NULL && copy->state == DROVER__SNAPSHOT_STATE__SNAPSHOT_STATE_TAKING;
            }
        }
    }
    return false;
}

static bool is_wanted(const struct agent_snapshots *snapshots, const Drover__SnapshotAsk *question)
{
    const struct snapshot_task *own = snapshots->phase != PHASE_IDLE ? &snapshots->task : NULL;
    bool wanted = question->n_volumes > 0 && question->n_volumes <= DISK_SNAPSHOT_VOLUMES &&
                  disk_engine_ready(snapshots->engine) &&
                  snapshot_plan_serves(snapshots->context->state, snapshots->context->self.host_id, own,
                                       snapshots->seen_to_id, question->uid, question->index);
    for (size_t i = 0; wanted && i < question->n_volumes; i++) {
        wanted = is_taking(snapshots, question->uid, question->volumes[i]);
    }
    return wanted;
}

static struct pool_word pool_of_uid(const struct agent_snapshots *snapshots, const char *disk_uid)
{
    const Drover__ClusterState *record = cluster_state_view(snapshots->context->state);
    for (size_t i = 0; i < record->n_disks; i++) {
        if (strcmp(record->disks[i]->uid, disk_uid) == 0) {
            return pool_word(record, record->disks[i]->pool_id);
        }
    }
    return (struct pool_word){0};
}

static void serve(struct agent_snapshots *snapshots, uint64_t host_id, const Drover__SnapshotAsk *question)
{
    static const struct disk_snapshot_ops ops = {.done = on_served};
    struct served *served = served_of(snapshots, host_id);
    struct disk_snapshot *unused;
    bool known = served != NULL && served->round == question->round && strcmp(served->order.uid, question->uid) == 0;
    if (served == NULL || served->busy || !is_wanted(snapshots, question) || (question->take && !known)) {
        answer(snapshots, host_id, question->uid, question->round, question->take, -EBUSY, "it is busy");
        return;
    }
    if (!question->take) {
        served->order = (struct disk_snapshot_order){.count = question->n_volumes};
        (void)snprintf(served->order.uid, sizeof(served->order.uid), "%s", question->uid);
        for (size_t i = 0; i < question->n_volumes; i++) {
            struct disk_snapshot_volume *volume = &served->order.volumes[i];
            volume->place = question->volumes[i]->place;
            volume->pool = pool_of_uid(snapshots, question->volumes[i]->disk_uid);
            volume->size_bytes = question->volumes[i]->size_bytes;
            (void)snprintf(volume->disk_uid, sizeof(volume->disk_uid), "%s", question->volumes[i]->disk_uid);
        }
    }
    served->snapshots = snapshots;
    served->host_id = host_id;
    served->round = question->round;
    served->take = question->take;
    served->order.step = question->take ? DISK_SNAPSHOT_TAKE : DISK_SNAPSHOT_PREPARE;
    served->busy = disk_engine_snapshot(snapshots->engine, &served->order, &ops, served, &unused) == 0;
    if (!served->busy) {
        answer(snapshots, host_id, question->uid, question->round, question->take, -EBUSY, "its storage is not ready");
    }
}

static void take_answer(struct agent_snapshots *snapshots, uint64_t host_id, const Drover__SnapshotAnswer *said)
{
    bool taking = snapshots->phase == PHASE_PAUSING && snapshots->pause != NULL;
    if (said->round != snapshots->round || said->take != taking || (!taking && snapshots->phase != PHASE_PREPARING)) {
        return;
    }
    for (size_t i = 0; i < snapshots->other_count; i++) {
        struct other *other = &snapshots->others[i];
        if (other->host_id != host_id || !other->waited_for) {
            continue;
        }
        if (!taking && said->error == -EBUSY) {
            other->again_ms = clock_now_ms() + ASK_AGAIN_MS;
            continue;
        }
        other->waited_for = false;
        other->ready = other->ready || said->error == 0;
        other->taken = taking && said->error == 0;
        if (said->error != 0) {
            log_notice(snapshots->context->log, "cannot take snapshot=%" PRIu64 " on host=%" PRIu64 " err=%s",
                       snapshots->task.snapshot_id, host_id, said->text);
        }
    }
    if (taking && others_answered(snapshots)) {
        disk_engine_snapshot_release(snapshots->pause);
    }
    wake(snapshots);
}

void agent_snapshots_received(struct agent_snapshots *snapshots, struct disk_engine *engine, uint64_t host_id,
                              const Drover__PeerMessage *message)
{
    snapshots->engine = engine;
    if (engine == NULL) {
        return; /* it has a time limit */
    }
    if (message->what_case == DROVER__PEER_MESSAGE__WHAT_SNAPSHOT_ASK) {
        serve(snapshots, host_id, message->snapshot_ask);
    } else {
        take_answer(snapshots, host_id, message->snapshot_answer);
    }
}

/* ---- its life ------------------------------------------------------------------------ */

int agent_snapshots_create(const struct agent_snapshots_config *config, struct agent_snapshots **ret_snapshots)
{
    struct agent_snapshots *snapshots = calloc(1, sizeof(*snapshots));
    if (snapshots == NULL) {
        return -ENOMEM;
    }
    snapshots->config = *config;
    snapshots->context = config->context;
    snapshots->propose = config->propose;
    snapshots->peers = config->peers;
    *ret_snapshots = snapshots;
    return 0;
}

void agent_snapshots_close(struct agent_snapshots *snapshots, void (*closed)(void *owner), void *owner)
{
    snapshots->closed = true;
    thaw(snapshots);
    if (snapshots->jobs != NULL) {
        disk_jobs_close(snapshots->jobs, closed, owner);
    } else {
        closed(owner);
    }
}

void agent_snapshots_free(struct agent_snapshots *snapshots)
{
    if (snapshots != NULL) {
        disk_jobs_free(snapshots->jobs);
    }
    free(snapshots);
}
