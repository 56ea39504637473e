/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/storage/agent_pool_moves.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/process.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/pool/pool_move.h"
#include "consensus/state/storage/disk.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/agent/storage/agent_disks.h"
#include "node-agent/child/child_run.h"
#include "node-agent/config/config.h"
#include "node-agent/decide/storage/pool_move_plan.h"
#include "node-agent/peers/propose.h"
#include "node-agent/storage/disk_engine.h"
#include "node-agent/vmms/vmm_folder.h"
#include "proto/disk/pool_copy.h"
#include "proto/standby_protocol.h"

#define POLL_MS 200u
#define TELL_MS 60000u

/* For one disk of a task. */
struct work {
    struct work *next;
    struct agent_pool_moves *moves;
    uint64_t target_id;
    bool is_current;
    bool trusts_map; /* the copy skips what this host's volume of the source has not allocated */
    struct pool_move_seen seen;
    struct child_run *copy, *tell;
    int channel; /* to the copy */
    uint64_t begun_ms, done_bytes, total_bytes;
    char problem[ERROR_TEXT_SIZE];
    char move_id[24], device[DISK_DEVICE_SIZE], socket[VMM_FOLDER_SOCKET_SIZE];
};

struct agent_pool_moves {
    const struct member_context *context;
    struct agent_disks *disks;
    struct propose *propose;
    struct work *works;
    unsigned program_count;
    void (*closed)(void *owner);
    void *closed_owner;
};

static void program_ended(struct agent_pool_moves *moves)
{
    moves->program_count--;
    if (moves->closed == NULL) {
        agent_turn_wake(moves->context->turn);
    } else if (moves->program_count == 0) {
        moves->closed(moves->closed_owner);
    }
}

/* NULL: the variables, or an unattached disk. */
static const Drover__DiskSpec *spec_of(const struct work *work, const Drover__TaskRecord *task, const char *path)
{
    const Drover__VmRecord *vm = cluster_state_vm(work->moves->context->state, task->vm_id);
    long at = vm != NULL ? pool_move_position(vm->spec, path) : -1;
    return at >= 0 ? vm->spec->disks[at] : NULL;
}

/* ---- the copy ---- */

static void fail_copy(struct work *work, const char *problem)
{
    if (work->seen.copy != POOL_MOVE_COPY_FAILED) {
        work->seen.copy = POOL_MOVE_COPY_FAILED;
        (void)snprintf(work->problem, sizeof(work->problem), "%s", problem);
        if (work->copy != NULL) {
            child_run_stop(work->copy);
        }
    }
}

static void on_copy_line(void *owner, const char *line)
{
    struct work *work = owner;
    char *rest = NULL;
    if (strncmp(line, POOL_COPY_PROGRESS, strlen(POOL_COPY_PROGRESS)) == 0) {
        work->done_bytes = strtoull(line + strlen(POOL_COPY_PROGRESS), &rest, 10);
        work->total_bytes = strtoull(rest, NULL, 10);
    } else if (strcmp(line, POOL_COPY_CONVERGED) == 0 && work->seen.copy == POOL_MOVE_COPY_RUNNING) {
        work->seen.copy = POOL_MOVE_COPY_CONVERGED;
        agent_turn_wake(work->moves->context->turn);
    }
}

static void on_copy_done(void *owner, const struct child_run_end *end)
{
    struct work *work = owner;
    char line[ERROR_TEXT_SIZE];
    work->copy = NULL;
    if (end->error == 0 && end->status == 0 && work->seen.copy == POOL_MOVE_COPY_FINISHING) {
        work->seen.copy = POOL_MOVE_COPY_COMPLETE;
    } else {
        child_run_explain(end, STANDBY_PROGRAM, line);
        fail_copy(work, line);
    }
    program_ended(work->moves);
}

/* A VM whose own replica has failed continues on the other host's. */
static bool volume_is_whole(struct agent_pool_moves *moves, const Drover__DiskRecord *source)
{
    struct disk_engine *engine = agent_disks_engine(moves->disks);
    struct disk_seen seen = {0};
    return source != NULL &&
           (source->shared != NULL ||
            (engine != NULL && disk_engine_seen(engine, source->uid, &seen) && seen.own == DISK_DATA_WHOLE));
}

static int start_copy(struct work *work, const Drover__TaskRecord *task, const Drover__DiskRecord *source)
{
    static const struct child_run_ops ops = {.line = on_copy_line, .done = on_copy_done};
    const struct member_context *context = work->moves->context;
    const Drover__DiskSpec *spec = spec_of(work, task, pool_move_item(task)->path);
    const struct pool_word pool = pool_word(cluster_state_view(context->state), source != NULL ? source->pool_id : 0);
    char program[LIMIT_PATH_SIZE];
    int pair[2];
    const char *command[2 + POOL_COPY_ARGUMENTS + 1] = {program, POOL_COPY_VERB}, **arguments = command + 2;
    process_beside(context->config->vmm_path, STANDBY_PROGRAM, program, sizeof(program));
    work->trusts_map = volume_is_whole(work->moves, source);
    arguments[POOL_COPY_SOURCE] = pool_move_item(task)->path;
    arguments[POOL_COPY_FORMAT] = spec != NULL && spec->format[0] != '\0' ? spec->format : "raw";
    arguments[POOL_COPY_TARGET] = work->device;
    arguments[POOL_COPY_POOL] = pool.text;
    arguments[POOL_COPY_UID] = work->trusts_map ? source->uid : "";
    arguments[POOL_COPY_USE] = spec == NULL && task->vm_id != 0 ? POOL_COPY_USE_VARIABLES : POOL_COPY_USE_DISK;
    if (spec != NULL && spec->sector == 0 && (source == NULL || !source->container)) {
        arguments[POOL_COPY_USE] = POOL_COPY_USE_NATIVE;
    }
    arguments[POOL_COPY_SOCKET] = work->socket;
    arguments[POOL_COPY_MOVE_ID] = work->move_id;
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) != 0) {
        return -errno;
    }
    const struct child_run_order order = {.arguments = command, .extra_fd = pair[1], .whole_group = true};
    work->channel = pair[0];
    work->begun_ms = work->seen.reported_ms = clock_now_ms();
    work->seen.copy = POOL_MOVE_COPY_RUNNING;
    int rv = child_run_start(context->loop, &order, &ops, work, &work->copy);
    work->moves->program_count += rv == 0;
    cleanup_fd(&pair[1]);
    return rv;
}

/* ---- the outcome ---- */

static void on_told(void *owner, const struct child_run_end *end)
{
    struct work *work = owner;
    work->tell = NULL;
    work->seen.vmm_told = end->error == 0 && end->status == 0;
    work->problem[0] = '\0';
    if (!work->seen.vmm_told) {
        work->seen.vmm_failed_ms = clock_now_ms();
        child_run_explain(end, "drover-vmm", work->problem);
    }
    program_ended(work->moves);
}

static void tell_vmm(struct work *work, const Drover__TaskRecord *task)
{
    static const struct child_run_ops ops = {.done = on_told};
    const struct member_context *context = work->moves->context;
    const Drover__DiskSpec *spec = spec_of(work, task, work->device);
    char disk[DISK_DEVICE_SIZE + 32] = "none";
    if (task->pool_move->phase == POOL_MOVE_PHASE(SWITCH)) {
        (void)snprintf(disk, sizeof(disk), "%s,format=raw%s", work->device,
                       spec != NULL && spec->readonly ? ",ro" : "");
    }
    const char *const command[] = {
        context->config->vmm_path, "control", work->socket, "end-move", work->move_id, disk, NULL};
    const struct child_run_order order = {.arguments = command, .limit_ms = TELL_MS};
    work->moves->program_count += child_run_start(context->loop, &order, &ops, work, &work->tell) == 0;
}

/* ---- reports ---- */

static void on_reported(void *owner, const struct propose_answer *answer)
{
    struct work *work = owner;
    (void)answer; /* the state shows whether it has arrived */
    work->seen.report_in_flight = false;
    if (work->moves->closed == NULL) {
        agent_turn_wake(work->moves->context->turn);
    }
}

static void report(struct work *work, const Drover__TaskRecord *task, enum pool_move_step step, uint64_t now_ms)
{
    const struct member_context *context = work->moves->context;
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__PoolMoveReport order = DROVER__POOL_MOVE_REPORT__INIT;
    order.task_id = task->task_id;
    order.target_id = work->target_id;
    order.phase = task->pool_move->phase;
    order.host_id = context->self.host_id;
    order.incarnation = (char *)(uintptr_t)context->self.incarnation; /* only packed from */
    order.done = step == POOL_MOVE_REPORT_DONE;
    order.problem = work->problem;
    order.done_bytes = work->done_bytes;
    order.total_bytes = work->total_bytes;
    order.bytes_per_second = work->done_bytes * MS_PER_S / (now_ms - work->begun_ms + 1);
    command.what_case = DROVER__COMMAND__WHAT_POOL_MOVE_REPORT;
    command.pool_move_report = &order;
    work->seen.reported_ms = now_ms;
    work->seen.reported_phase = order.phase;
    work->seen.reported_end = step != POOL_MOVE_REPORT_PROGRESS;
    work->seen.report_in_flight =
        propose_command(work->moves->propose, &command, now_ms, context->timing.lease_ms, on_reported, work) == 0;
}

/* ---- all moves ---- */

/* A full pool would pause its other VMs. Only a pool's own list of ranges says how much data is still to come. */
static void check_space(struct work *work)
{
    const Drover__ClusterState *record = cluster_state_view(work->moves->context->state);
    const Drover__DiskRecord *target = disk_find(record, work->target_id);
    bool is_known = target != NULL && work->trusts_map && work->total_bytes < target->size_bytes &&
                    work->done_bytes < work->total_bytes / 2;
    if (work->copy != NULL && target != NULL &&
        pool_move_lacks_space(record, target, is_known ? work->total_bytes - work->done_bytes : 0)) {
        fail_copy(work, "the new pool has too little free space: see 'drover pool list'");
    }
}

static void observe(struct work *work, const Drover__TaskRecord *task, const Drover__DiskRecord *source)
{
    struct agent_pool_moves *moves = work->moves;
    work->seen.is_telling = work->tell != NULL;
    work->seen.target_open = agent_disks_disk_open(moves->disks, work->target_id);
    work->seen.source_open =
        source == NULL || task->pool_move->epoch != 0 || agent_disks_disk_open(moves->disks, source->disk_id);
    work->seen.copy_count = 0;
    for (const struct work *other = moves->works; other != NULL; other = other->next) {
        work->seen.copy_count += other->seen.copy == POOL_MOVE_COPY_RUNNING;
    }
    if (work->copy != NULL && work->trusts_map && !volume_is_whole(moves, source)) {
        fail_copy(work, "this host's replica of the old disk has failed: try again");
    }
}

static void steer(struct work *work, const Drover__TaskRecord *task, const Drover__DiskRecord *source)
{
    uint64_t now_ms = clock_now_ms();
    int rv = 0;
    observe(work, task, source);
    check_space(work);
    enum pool_move_step step = pool_move_plan(task->pool_move, &work->seen, now_ms);
    if (step == POOL_MOVE_START_COPY) {
        rv = start_copy(work, task, source);
    } else if (step == POOL_MOVE_ALLOW_CUTOVER) {
        work->seen.copy = POOL_MOVE_COPY_FINISHING;
        (void)send(work->channel, "", 1, MSG_NOSIGNAL | MSG_DONTWAIT); /* fails only if the copy has ended */
    } else if (step == POOL_MOVE_STOP_COPY) {
        rv = DROVER_ECANCELLED;
    } else if (step == POOL_MOVE_TELL_VMM) {
        tell_vmm(work, task);
    } else if (step != POOL_MOVE_WAIT) {
        report(work, task, step, now_ms);
    }
    if (rv != 0) {
        fail_copy(work, err_text(rv));
    }
}

/* NULL: no memory. */
static struct work *work_of(struct agent_pool_moves *moves, const Drover__TaskRecord *task)
{
    uint64_t target_id = pool_move_item(task)->target_id;
    const Drover__DiskRecord *target = disk_find(cluster_state_view(moves->context->state), target_id);
    struct work *work = moves->works;
    while (work != NULL && work->target_id != target_id) {
        work = work->next;
    }
    if (work != NULL || (work = malloc(sizeof(*work))) == NULL) {
        return work;
    }
    *work = (struct work){.next = moves->works, .moves = moves, .target_id = target_id, .channel = -1};
    moves->works = work;
    (void)snprintf(work->move_id, sizeof(work->move_id), "%" PRIu64, target_id);
    (void)snprintf(work->device, sizeof(work->device), DISK_DEVICE_PREFIX "%.16s", target != NULL ? target->uid : "");
    if (task->pool_move->epoch != 0 &&
        vmm_folder_path(moves->context->config->run_dir, task->vm_id, task->pool_move->epoch, "control.sock",
                        work->socket, sizeof(work->socket)) != 0) {
        fail_copy(work, "the path of the VM's control socket is too long");
    }
    return work;
}

static void drop_work(struct work **at)
{
    struct work *work = *at;
    *at = work->next;
    cleanup_fd(&work->channel);
    free(work);
}

uint32_t agent_pool_moves_tick(struct agent_pool_moves *moves)
{
    const struct member_context *context = moves->context;
    const Drover__ClusterState *record = cluster_state_view(context->state);
    const Drover__HostRecord *host = cluster_state_host(context->state, context->self.host_id);
    /* A log without this run of the agent may be older than a commit, after which a copy would destroy the disk. */
    if (moves->closed != NULL || !context->active || moves->disks == NULL || host == NULL ||
        strcmp(host->incarnation, context->self.incarnation) != 0) {
        return UINT32_MAX;
    }
    for (size_t i = 0; i < record->n_tasks; i++) {
        const Drover__TaskRecord *task = record->tasks[i];
        struct work *work = pool_move_is_active(task) && task->host_id == host->host_id ? work_of(moves, task) : NULL;
        if (work != NULL) {
            work->is_current = true;
            steer(work, task, disk_find(record, pool_move_item(task)->source_id));
        }
    }
    for (struct work **at = &moves->works; *at != NULL;) {
        struct work *work = *at;
        if (!work->is_current) {
            fail_copy(work, "");
        }
        if (work->is_current || work->copy != NULL || work->tell != NULL || work->seen.report_in_flight) {
            work->is_current = false;
            at = &work->next;
        } else {
            drop_work(at);
        }
    }
    return moves->works != NULL ? POLL_MS : UINT32_MAX;
}

int agent_pool_moves_create(const struct member_context *context, struct agent_disks *disks, struct propose *propose,
                            struct agent_pool_moves **ret_moves)
{
    struct agent_pool_moves *moves = malloc(sizeof(*moves));
    if (moves == NULL) {
        return -ENOMEM;
    }
    *moves = (struct agent_pool_moves){.context = context, .disks = disks, .propose = propose};
    *ret_moves = moves;
    return 0;
}

void agent_pool_moves_close(struct agent_pool_moves *moves, void (*closed)(void *owner), void *owner)
{
    moves->closed = closed;
    moves->closed_owner = owner;
    for (struct work *work = moves->works; work != NULL; work = work->next) {
        fail_copy(work, "");
        if (work->tell != NULL) {
            child_run_stop(work->tell);
        }
    }
    if (moves->program_count == 0) {
        closed(owner);
    }
}

void agent_pool_moves_free(struct agent_pool_moves *moves)
{
    while (moves != NULL && moves->works != NULL) {
        drop_work(&moves->works);
    }
    free(moves);
}
