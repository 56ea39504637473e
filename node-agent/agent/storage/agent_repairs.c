/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A disk is repaired in passes: first the disk itself, then its snapshots from the newest. Rewriting a chunk ends its sharing, and
 * only in this order is that still there to prove that a block is unchanged.
 */
#include "node-agent/agent/storage/agent_repairs.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/tls/tls_socket.h"
#include "consensus/placement/replicas/kept_replica.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/storage/disk_copy.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/agent/host/agent_host.h"
#include "node-agent/agent/migration/agent_move.h"
#include "node-agent/agent/storage/agent_disks.h"
#include "node-agent/agent/storage/repair_process.h"
#include "node-agent/child/child_run.h"
#include "node-agent/migration/moves.h"
#include "node-agent/peers/propose.h"
#include "node-agent/storage/disk_engine.h"

#define LOOK_MS      500u
#define PAUSE_MAX_MS 30000u /* between passes that change nothing */
#define CLOSE_MS     2000u  /* for a process to release a disk */
#define SUSPECTS_MAX 1024u  /* a transfer names the others again */
#define TRIES_MAX    8u     /* then suspects are dropped, until a read fails again */
#define RUNNING_MAX  8u
#define READING_MAX  2u /* whole disks, which must not take the places of urgent repairs */
#define SERVERS_MAX  16u

#define FINDING(name) DROVER__BLOCK_FINDING_KIND__BLOCK_FINDING_KIND_##name

/* Failed requests. */
struct suspects {
    uint64_t offsets[SUSPECTS_MAX];
    size_t count;
    bool searches, scans; /* as in RepairView */
    bool urgent;          /* one failed while no in-sync replica could help */
    bool of_transfer;     /* which cannot go on without the snapshots either */
    bool announced;       /* an event names the device */
    unsigned tries;
};

/* The work on one disk. */
struct repair {
    struct repair *next;
    struct agent_repairs *repairs;
    struct repair_process process; /* names the volume whose turn it is */
    struct suspects suspects;
    bool restarts;   /* new suspects have come since the pass began */
    bool unfinished; /* the pass has left a suspect */
    bool repeats;    /* a loss was reported, and is marked before the next volume */
    bool reads_all;  /* as in the plan of the last process, unless that has failed */
    bool reporting, was_in_repair;
    struct move_dial *dial;
    struct lost_source source;
    uint64_t seen_index, again_ms;
    uint32_t pause_ms;
};

struct agent_repairs {
    struct agent_repairs_config config;
    struct repair *first;
    struct repair_process servers[SERVERS_MAX];
    uint64_t looked_index, look_ms;
    uv_timer_t close_timer;
    bool timer_open;
    void (*closed)(void *owner); /* set once it closes */
    void *closed_owner;
};

/* NULL while the log here may be older than this run of the agent, or the storage is not ready. */
static struct disk_engine *ready_engine(const struct agent_repairs *repairs)
{
    const struct member_context *context = repairs->config.context;
    struct agent_disks *disks =
        repairs->closed == NULL && context->active ? agent_host_disks(repairs->config.host) : NULL;
    struct disk_engine *engine = disks != NULL ? agent_disks_engine(disks) : NULL;
    const Drover__HostRecord *host = engine != NULL ? cluster_state_host(context->state, context->self.host_id) : NULL;
    return host != NULL && strcmp(host->incarnation, context->self.incarnation) == 0 && disk_engine_ready(engine)
               ? engine
               : NULL;
}

/* Returns their number. `signal` may be NULL. */
static unsigned each_running(struct agent_repairs *repairs, void (*signal)(struct child_run *run))
{
    unsigned count = 0;
    struct repair *repair = repairs->first;
    for (size_t i = 0; i < SERVERS_MAX || repair != NULL; i++) {
        struct child_run *run = i < SERVERS_MAX ? repairs->servers[i].run : repair->process.run;
        repair = i < SERVERS_MAX ? repair : repair->next;
        count += run != NULL;
        if (run != NULL && signal != NULL) {
            signal(run);
        }
    }
    return count;
}

static void on_timer_closed(uv_handle_t *handle)
{
    struct agent_repairs *repairs = handle->data;
    repairs->closed(repairs->closed_owner);
}

static void wake(struct agent_repairs *repairs)
{
    repairs->look_ms = 0;
    if (repairs->closed == NULL) {
        agent_turn_wake(repairs->config.context->turn);
    } else if (repairs->timer_open && each_running(repairs, NULL) == 0) {
        repairs->timer_open = false;
        uv_close((uv_handle_t *)&repairs->close_timer, on_timer_closed);
    }
}

/* ---- passes -------------------------------------------------------------------------- */

static bool has_suspects(const struct repair *repair)
{
    const struct suspects *suspects = &repair->suspects;
    return suspects->count > 0 || (repair->process.snapshot_id == 0 && (suspects->searches || suspects->scans));
}

static bool add_offset(struct suspects *suspects, uint64_t offset)
{
    bool is_new = suspects->count < SUSPECTS_MAX;
    for (size_t i = 0; is_new && i < suspects->count; i++) {
        is_new = suspects->offsets[i] != offset;
    }
    if (is_new) {
        suspects->offsets[suspects->count++] = offset;
    }
    return is_new;
}

static void end_pass(struct repair *repair)
{
    if (!repair->restarts && (!repair->unfinished || ++repair->suspects.tries >= TRIES_MAX)) {
        repair->suspects = (struct suspects){0};
    }
    repair->pause_ms = repair->pause_ms < PAUSE_MAX_MS / 2 ? 2 * repair->pause_ms + LOOK_MS : PAUSE_MAX_MS;
    repair->again_ms = clock_now_ms() + (repair->restarts ? LOOK_MS : repair->pause_ms);
    repair->process.snapshot_id = 0;
    repair->unfinished = false;
}

static void next_volume(struct repair *repair)
{
    const struct repair_volume volume = repair_process_volume(&repair->process);
    bool ends = volume.disk == NULL || repair->restarts ||
                (volume.snapshot_id == 0 && repair->unfinished && has_suspects(repair));
    for (size_t i = ends ? 0 : volume.disk->n_snapshots; i-- > 0;) {
        if (volume.snapshot_id == 0 || volume.disk->snapshots[i]->snapshot_id < volume.snapshot_id) {
            repair->process.snapshot_id = volume.disk->snapshots[i]->snapshot_id;
            return;
        }
    }
    end_pass(repair);
}

/* ---- reports ------------------------------------------------------------------------- */

/* Whether the log should have it. */
static bool take_finding(struct repair *repair, const struct repair_volume *volume, const Drover__BlockFinding *finding)
{
    struct suspects *suspects = &repair->suspects;
    const Drover__LostRange *range =
        lost_blocks_find(lost_blocks_of(volume->disk, volume->snapshot_id), finding->offset, finding->bytes);
    bool news = true;
    if (finding->kind == FINDING(UNREADABLE)) {
        suspects->urgent |= repair->reads_all;
        bool urgent = suspects->urgent || (volume->snapshot_id != 0 && suspects->of_transfer);
        bool revokes = range != NULL && lost_blocks_revokes_proof(range, volume->host_id, finding);
        news = repair->source.equal || revokes || (urgent && repair_plan_is_alone(volume));
        repair->unfinished |= !news;
        (void)add_offset(suspects, finding->offset);
    } else if (finding->kind == FINDING(REPAIRED)) {
        news = !suspects->announced;
        suspects->announced = true;
        (void)add_offset(suspects, finding->offset);
    } else if (finding->kind != FINDING(NO_SOURCE)) {
        news = range != NULL && !(finding->kind == FINDING(CLEAR) ? lost_blocks_is_clear
                                                                  : lost_blocks_is_marked)(range, volume->host_id);
    }
    return news && lost_blocks_host_has(volume->disk, volume->snapshot_id, volume->host_id);
}

static void on_answer(void *owner, const struct propose_answer *answer)
{
    struct repair *repair = owner;
    repair->reporting = false;
    if (repair->repairs->closed != NULL) {
        return;
    }
    if (answer->error != 0) {
        log_info(repair->process.context->log, "the cluster rejected a status report disk=%" PRIu64 " err=%s",
                 repair->process.disk_id, answer->text);
        repair->unfinished = true;
        repair->repeats = false;
    } else {
        repair->pause_ms = 0;
    }
    repair->again_ms = clock_now_ms() + LOOK_MS; /* for the entry to be applied here */
    if (!repair->repeats) {
        next_volume(repair);
    }
    wake(repair->repairs);
}

static void send_report(struct repair *repair, const struct repair_volume *volume, Drover__DiskBlocksReport report)
{
    const struct member_context *context = repair->process.context;
    Drover__BlockFinding *news[2 * LOST_BLOCKS_RANGES_MAX];
    Drover__Command command = DROVER__COMMAND__INIT;
    size_t count = 0;
    bool loses = false, all_readable = repair->reads_all && !repair->restarts;
    for (size_t i = 0; i < report.n_findings && count < sizeof(news) / sizeof(news[0]); i++) {
        all_readable &= report.findings[i]->kind == FINDING(CLEAR);
        if (take_finding(repair, volume, report.findings[i])) {
            loses |= report.findings[i]->kind == FINDING(UNREADABLE);
            news[count++] = report.findings[i];
        }
    }
    repair->repeats = loses && !repair->repeats;
    report.findings = news;
    report.n_findings = count;
    report.disk_id = volume->disk->disk_id;
    report.snapshot_id = volume->snapshot_id;
    report.host_id = volume->host_id;
    report.incarnation = (char *)(uintptr_t)context->self.incarnation; /* only packed from */
    report.seen_index = repair->seen_index;
    report.source_host_id = repair->source.host_id;
    report.source_snapshot_id = repair->source.snapshot_id;
    command.what_case = DROVER__COMMAND__WHAT_DISK_BLOCKS_REPORT;
    command.disk_blocks_report = &report;
    repair->reporting =
        (count > 0 || all_readable) && propose_command(repair->repairs->config.propose, &command, clock_now_ms(),
                                                       2 * context->timing.lease_ms, on_answer, repair) == 0;
}

static void on_done(void *owner, Drover__DiskBlocksReport *report, bool failed)
{
    struct repair *repair = owner;
    if (repair->repairs->closed == NULL) {
        const struct repair_volume volume = repair_process_volume(&repair->process);
        repair->unfinished |= failed;
        repair->reads_all &= !failed;
        repair->suspects.scans &= repair->restarts;
        if (report != NULL && volume.disk != NULL) {
            send_report(repair, &volume, *report);
        }
        if (!repair->reporting) {
            next_volume(repair);
        }
    }
    wake(repair->repairs);
}

/* ---- processes ----------------------------------------------------------------------- */

/* A VMM of an older release would pass a marker to its guest. */
static bool has_old_vmm(const struct repair *repair, const Drover__DiskRecord *disk)
{
    const Drover__VmRecord *vm = cluster_state_vm(repair->process.context->state, disk->vm_id);
    const Drover__VmStatus *vmm =
        vm != NULL ? agent_host_vmm(repair->repairs->config.host, vm->vm_id, vm->epoch) : NULL;
    return vmm != NULL && !vmm->fails_lost_sectors;
}

/* A loss was recorded since the last turn, so DR transfers have yet to learn of it. */
static bool has_new_loss(const struct repair *repair, const struct repair_volume *volume)
{
    const Drover__LostBlocks *lost = lost_blocks_of(volume->disk, volume->snapshot_id);
    bool found = false;
    for (size_t i = 0; lost != NULL && i < lost->n_ranges; i++) {
        found |= lost->ranges[i]->index > repair->repairs->looked_index;
    }
    return found;
}

static struct repair_plan make_plan(const struct repair *repair)
{
    const struct repair_volume volume = repair_process_volume(&repair->process);
    struct disk_seen seen = {0};
    if (volume.disk == NULL) {
        return (struct repair_plan){0};
    }
    if (volume.snapshot_id == 0 && disk_copy(volume.disk, volume.host_id) != NULL) {
        (void)disk_engine_seen(repair->process.engine, volume.disk->uid, &seen);
    }
    struct repair_plan plan = repair_plan_make(&volume, &seen, has_suspects(repair));
    plan.may_mark &= volume.snapshot_id != 0 ? !has_new_loss(repair, &volume) : !has_old_vmm(repair, volume.disk);
    plan.due &= !plan.reads_all || each_running(repair->repairs, NULL) < READING_MAX;
    return plan;
}

/* Takes `fd`, the connection to `repair->source`; -1: none. */
static void start_process(struct repair *repair, int fd, const struct tls_traffic *traffic)
{
    CLEANUP(cleanup_fd) int line = fd;
    Drover__RepairView work = DROVER__REPAIR_VIEW__INIT;
    const struct repair_plan plan = make_plan(repair);
    bool live = repair->process.snapshot_id == 0;
    bool same = plan.source.host_id == repair->source.host_id && plan.source.snapshot_id == repair->source.snapshot_id;
    work.suspects = repair->suspects.offsets;
    work.n_suspects = repair->suspects.count;
    work.searches = live && repair->suspects.searches;
    work.scans = live && repair->suspects.scans;
    repair->source = plan.source;
    repair->reads_all = plan.reads_all;
    repair->seen_index = cluster_state_applied_index(repair->process.context->state);
    repair->unfinished |= line < 0 && plan.source.equal;
    if (!plan.due || !same || repair_process_start(&repair->process, &plan, work, take_fd(&line), traffic) != 0) {
        on_done(repair, NULL, true);
    }
}

static void on_opened(void *owner, const struct move_socket *socket)
{
    struct repair *repair = owner;
    repair->dial = NULL;
    start_process(repair, socket->fd, &socket->traffic);
}

static void on_dial_failed(void *owner, int error, const char *text)
{
    struct repair *repair = owner;
    log_info(repair->process.context->log, "disk=%" PRIu64 " repair: cannot reach node=%" PRIu64 ": %s",
             repair->process.disk_id, repair->source.host_id, text[0] != '\0' ? text : err_text(error));
    repair->dial = NULL;
    start_process(repair, -1, NULL);
}

static bool is_busy(const struct repair *repair)
{
    return repair->process.run != NULL || repair->dial != NULL || repair->reporting;
}

static void start_volume(struct repair *repair)
{
    static const struct move_dial_ops ops = {.opened = on_opened, .failed = on_dial_failed};
    const struct repair_plan plan = make_plan(repair);
    const struct move_wish wish = {.repair_disk_id = repair->process.disk_id,
                                   .epoch = plan.source.snapshot_id,
                                   .takes_secrets = tls_socket_available()};
    const Drover__HostRecord *source = cluster_state_host(repair->process.context->state, plan.source.host_id);
    struct error err = {0};
    repair->restarts &= repair->process.snapshot_id != 0;
    repair->source = plan.source;
    if (!plan.due) {
        repair->unfinished |=
            repair->process.snapshot_id == 0; /* an out-of-date replica is repaired during its resync */
        next_volume(repair);
    } else if (source == NULL) {
        start_process(repair, -1, NULL);
    } else if (agent_move_dial(repair->repairs->config.connections, source->host_id, source->address, &wish, &ops,
                               repair, &repair->dial, &err) != 0) {
        on_dial_failed(repair, err.code, err.text);
    }
}

/* ---- what starts a repair ------------------------------------------------------------ */

/* NULL: not now. */
static struct repair *get_repair(struct agent_repairs *repairs, uint64_t disk_id)
{
    struct disk_engine *engine = ready_engine(repairs);
    struct repair *repair = repairs->first;
    while (repair != NULL && repair->process.disk_id != disk_id) {
        repair = repair->next;
    }
    if (repair == NULL && engine != NULL && (repair = calloc(1, sizeof(*repair))) != NULL) {
        repair->next = repairs->first;
        repair->repairs = repairs;
        repair->process =
            (struct repair_process){repairs->config.context, engine, disk_id, .done = on_done, .owner = repair};
        repairs->first = repair;
    }
    return engine != NULL ? repair : NULL;
}

static void note_failure(struct repair *repair, bool is_new)
{
    struct repair_volume volume = repair_process_volume(&repair->process);
    volume.snapshot_id = 0;
    bool urgent = volume.disk != NULL && repair_plan_is_alone(&volume);
    if (is_new || (urgent && !repair->suspects.urgent)) {
        repair->suspects.urgent |= urgent;
        repair->restarts = true;
        if (repair->dial != NULL &&
            repair->process.snapshot_id != 0) { /* a guest must not wait for a host that is gone */
            moves_dial_cancel(TAKE(repair->dial));
            end_pass(repair);
        }
        repair->again_ms = repair->pause_ms = 0;
        wake(repair->repairs);
    }
}

void agent_repairs_suspect(struct agent_repairs *repairs, uint64_t disk_id, uint64_t offset)
{
    struct repair *repair = get_repair(repairs, disk_id);
    if (repair != NULL) {
        repair->suspects.of_transfer = true;
        note_failure(repair, add_offset(&repair->suspects, offset));
    }
}

static void on_disk_error(void *owner, uint64_t disk_id, bool scans)
{
    struct repair *repair = get_repair(owner, disk_id);
    if (repair != NULL && !(scans && repair->suspects.scans)) {
        repair->suspects.searches |= !scans;
        repair->suspects.announced |= !scans;
        repair->suspects.scans |= scans;
        note_failure(repair, true);
    }
}

static bool has_work(const Drover__ClusterState *record, const Drover__DiskRecord *disk)
{
    return lost_blocks_any(disk) || kept_replica_awaits_read(record, disk);
}

/* False: nothing is left to do for this disk. */
static bool steer(struct repair *repair, uint64_t now_ms)
{
    const struct repair_volume volume = repair_process_volume(&repair->process);
    bool in_repair = volume.disk != NULL && lost_blocks_in_repair(volume.record, volume.disk);
    if (in_repair && !repair->was_in_repair) {
        repair->again_ms = repair->pause_ms = 0;
    }
    repair->was_in_repair = in_repair;
    if (repair->reads_all && repair->process.run != NULL &&
        (repair->restarts || volume.disk == NULL || !kept_replica_awaits_read(volume.record, volume.disk))) {
        repair->reads_all = false;
        child_run_interrupt(repair->process.run);
    }
    while (!is_busy(repair) && now_ms >= repair->again_ms && each_running(repair->repairs, NULL) < RUNNING_MAX) {
        start_volume(repair);
    }
    return is_busy(repair) || repair->restarts || has_suspects(repair) ||
           (volume.disk != NULL && has_work(volume.record, volume.disk));
}

uint32_t agent_repairs_tick(struct agent_repairs *repairs)
{
    if (ready_engine(repairs) == NULL) {
        return UINT32_MAX;
    }
    const Drover__ClusterState *record = cluster_state_view(repairs->config.context->state);
    uint64_t now_ms = clock_now_ms();
    for (size_t i = 0; i < SERVERS_MAX; i++) {
        repair_process_watch(&repairs->servers[i]);
    }
    for (struct repair *repair = repairs->first; repair != NULL; repair = repair->next) {
        repair_process_watch(&repair->process);
    }
    if (repairs->first == NULL && (repairs->looked_index == record->applied_index || record->n_disks == 0)) {
        return UINT32_MAX;
    }
    if (now_ms < repairs->look_ms) {
        return (uint32_t)(repairs->look_ms - now_ms);
    }
    repairs->look_ms = now_ms + LOOK_MS;
    repairs->looked_index = record->applied_index;
    for (size_t i = 0; i < record->n_disks; i++) {
        if (has_work(record, record->disks[i]) && get_repair(repairs, record->disks[i]->disk_id) == NULL) {
            repairs->looked_index = 0;
        }
    }
    for (struct repair **at = &repairs->first; *at != NULL;) {
        struct repair *repair = *at;
        if (steer(repair, now_ms)) {
            at = &repair->next;
        } else {
            *at = repair->next;
            free(repair);
        }
    }
    return LOOK_MS;
}

/* ---- other hosts' repairs ------------------------------------------------------------ */

static void on_served(void *owner, Drover__DiskBlocksReport *report, bool failed)
{
    (void)report;
    (void)failed; /* the other host tries again */
    wake(owner);
}

/* NULL: this host cannot serve that volume now. */
static struct repair_process *prepare_server(struct agent_repairs *repairs, const struct move_wish *wish)
{
    struct disk_engine *engine = ready_engine(repairs);
    for (size_t i = 0; engine != NULL && i < SERVERS_MAX; i++) {
        struct repair_process *server = &repairs->servers[i];
        if (server->run == NULL) {
            *server =
                (struct repair_process){repairs->config.context, engine,          wish->repair_disk_id, wish->epoch,
                                        .done = on_served,       .owner = repairs};
            const struct repair_volume volume = repair_process_volume(server);
            return volume.disk != NULL && repair_plan_serves(&volume) ? server : NULL;
        }
    }
    return NULL;
}

/* Only a host that has a replica or a snapshot of the disk may read it. */
static int on_judge(void *owner, uint64_t host_id, struct move_wish *wish, struct error *err)
{
    const struct repair_process *server = prepare_server(owner, wish);
    const Drover__DiskRecord *disk = server != NULL ? repair_process_volume(server).disk : NULL;
    bool has = disk != NULL && disk_copy(disk, host_id) != NULL;
    for (size_t i = 0; disk != NULL && i < disk->n_snapshots; i++) {
        has |= lost_blocks_host_has(disk, disk->snapshots[i]->snapshot_id, host_id);
    }
    wish->takes_secrets = tls_socket_available(); /* no release repairs blocks without taking them */
    return has ? 0 : error_set(err, -EAGAIN, "this host cannot serve blocks of that disk now");
}

static void on_arrived(void *owner, const struct move_wish *wish, const struct move_socket *socket)
{
    CLEANUP(cleanup_fd) int line = socket->fd;
    struct repair_process *server = prepare_server(owner, wish);
    if (server != NULL) {
        (void)repair_process_serve(server, take_fd(&line), &socket->traffic); /* else the other host calls again */
    }
}

/* ---- its life ------------------------------------------------------------------------ */

int agent_repairs_create(const struct agent_repairs_config *config, struct agent_repairs **ret_repairs)
{
    static const struct agent_move_service service = {.judge = on_judge, .arrived = on_arrived};
    struct agent_repairs *repairs = calloc(1, sizeof(*repairs));
    if (repairs == NULL) {
        return -ENOMEM;
    }
    repairs->config = *config;
    agent_move_serve_repairs(config->connections, &service, repairs);
    if (agent_host_disks(config->host) != NULL) {
        agent_disks_watch_errors(agent_host_disks(config->host), on_disk_error, repairs);
    }
    *ret_repairs = repairs;
    return 0;
}

static void on_close_late(uv_timer_t *timer)
{
    (void)each_running(timer->data, child_run_stop);
}

void agent_repairs_close(struct agent_repairs *repairs, void (*closed)(void *owner), void *owner)
{
    repairs->closed = closed;
    repairs->closed_owner = owner;
    agent_move_serve_repairs(repairs->config.connections, NULL, NULL);
    for (struct repair *repair = repairs->first; repair != NULL; repair = repair->next) {
        if (repair->dial != NULL) {
            moves_dial_cancel(TAKE(repair->dial));
        }
    }
    (void)each_running(repairs, child_run_interrupt);
    repairs->close_timer.data = repairs;
    repairs->timer_open = true;
    (void)uv_timer_init(repairs->config.context->loop, &repairs->close_timer); /* these two cannot fail */
    (void)uv_timer_start(&repairs->close_timer, on_close_late, CLOSE_MS, 0);
    wake(repairs);
}

void agent_repairs_free(struct agent_repairs *repairs)
{
    while (repairs != NULL && repairs->first != NULL) {
        struct repair *repair = repairs->first;
        repairs->first = repair->next;
        free(repair);
    }
    free(repairs);
}
