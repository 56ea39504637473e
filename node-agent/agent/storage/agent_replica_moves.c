/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/storage/agent_replica_moves.h"

#include <errno.h>
#include <glob.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/process.h"
#include "base/replica/replicated_device.h"
#include "base/tls/tls_socket.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/storage/lost_blocks.h"
#include "consensus/state/storage/move_progress.h"
#include "consensus/state/storage/replica_move.h"
#include "consensus/state/storage/snapshot.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/agent/host/agent_host.h"
#include "node-agent/agent/migration/agent_move.h"
#include "node-agent/agent/storage/agent_disks.h"
#include "node-agent/agent/storage/agent_repairs.h"
#include "node-agent/child/child_run.h"
#include "node-agent/config/config.h"
#include "node-agent/decide/storage/move_transfer.h"
#include "node-agent/decide/storage/resync_share.h"
#include "node-agent/decide/storage/target_needs.h"
#include "node-agent/migration/moves.h"
#include "node-agent/peers/propose.h"
#include "node-agent/storage/disk_engine.h"
#include "proto/standby.pb-c.h"
#include "proto/standby_protocol.h"
#include "proto/standby_secrets.h"

#define TIDY_AGAIN_MS 60000u
#define CLOSE_MS      2000u /* for a process to resume the devices that it has suspended */
#define KEPT_MAX      1024u
#define PATH_SIZE     (LIMIT_PATH_SIZE + 64)
#define VOLUME_SIZE   (SNAPSHOT_VOLUME_SIZE + 8)

/* One revision of one move, of which this host is the source or the target. */
struct transfer {
    struct transfer *next;
    struct agent_replica_moves *moves;
    uint64_t move_index, revision;
    bool is_target;
    bool met; /* the cluster state still has this revision */
    struct move_transfer state;
    struct move_dial *dial; /* while DIALING */
    struct child_run *run;  /* while RUNNING or STOPPING */
    bool takes_secrets;     /* until the program refuses them: a package update may have replaced it */
    bool on_storage_network;
    struct buffer view; /* as in its file */
    int view_error;     /* of the last write */
};

struct agent_replica_moves {
    struct agent_replica_moves_config config;
    const struct member_context *context;
    struct transfer *transfers;
    char directory[PATH_SIZE], program[PATH_SIZE];
    uint64_t looked_index;
    struct child_run *tidy;
    bool tidy_due;
    uint64_t tidy_ms;
    uv_timer_t close_timer;
    bool closing, timer_open;
    void (*closed)(void *owner);
    void *closed_owner;
};

static const Drover__ClusterState *record_of(const struct agent_replica_moves *moves)
{
    return cluster_state_view(moves->context->state);
}

static void view_path(const struct transfer *transfer, char ret_path[PATH_SIZE])
{
    (void)snprintf(ret_path, PATH_SIZE, "%s/seed-%" PRIu64 "-%" PRIu64 ".view",
                   transfer->moves->context->config->run_dir, transfer->move_index, transfer->revision);
}

static void on_timer_closed(uv_handle_t *handle)
{
    struct agent_replica_moves *moves = handle->data;
    moves->closed(moves->closed_owner);
}

static void wake(struct agent_replica_moves *moves)
{
    bool running = moves->tidy != NULL;
    for (const struct transfer *transfer = moves->transfers; transfer != NULL; transfer = transfer->next) {
        running |= transfer->run != NULL;
    }
    if (!moves->closing) {
        agent_turn_wake(moves->context->turn);
    } else if (!running && moves->timer_open) {
        moves->timer_open = false;
        uv_close((uv_handle_t *)&moves->close_timer, on_timer_closed);
    }
}

/* ---- the view ------------------------------------------------------------------------ */

struct view_disk {
    Drover__SeedDisk disk;
    struct pool_word pool;
    Drover__SeedSnapshot snapshots[LIMIT_DISK_SNAPSHOTS], *list[LIMIT_DISK_SNAPSHOTS];
    char volumes[LIMIT_DISK_SNAPSHOTS][VOLUME_SIZE];
};

/* The smallest write to the disk. From level 4 on, only a VMM from before the upgrade writes less than a block. */
static uint32_t guest_sector_bytes(const struct transfer *transfer, const Drover__DiskRecord *disk)
{
    const struct agent_replica_moves *moves = transfer->moves;
    const Drover__VmRecord *vm = cluster_state_vm(moves->context->state, disk->vm_id);
    const Drover__VmStatus *vmm = vm != NULL ? agent_host_vmm(moves->config.host, vm->vm_id, vm->epoch) : NULL;
    if (!transfer->is_target && record_of(moves)->level >= 4 && (vmm == NULL || vmm->writes_whole_blocks)) {
        return REPLICATED_BLOCK_BYTES;
    }
    for (size_t i = 0; vm != NULL && i < vm->spec->n_disks; i++) {
        if (vm->spec->disks[i]->disk_id == disk->disk_id) {
            return vm->spec->disks[i]->sector;
        }
    }
    return 0;
}

static void describe_disk(const Drover__DiskRecord *record, struct view_disk *entry)
{
    Drover__SeedDisk *disk = &entry->disk;
    drover__seed_disk__init(disk);
    disk->disk_id = record->disk_id;
    disk->uid = record->uid;
    disk->name = record->name;
    disk->slot = record->slot;
    disk->size_bytes = record->size_bytes;
    disk->clears_bitmap = record->move->clears_bitmap;
    disk->snapshots = entry->list;
    for (size_t i = 0; i < record->n_snapshots && disk->n_snapshots < LIMIT_DISK_SNAPSHOTS; i++) {
        const Drover__SnapshotCopy *copy = snapshot_copy(record->snapshots[i], record->move->to_host_id);
        char name[SNAPSHOT_VOLUME_SIZE];
        size_t at = disk->n_snapshots;
        if (copy == NULL || !copy->reserved || copy->copied) {
            continue;
        }
        snapshot_volume(record->snapshots[i], name);
        (void)snprintf(entry->volumes[at], VOLUME_SIZE, "snap-%s", name);
        drover__seed_snapshot__init(&entry->snapshots[at]);
        entry->snapshots[at].snapshot_id = record->snapshots[i]->snapshot_id;
        entry->snapshots[at].size_bytes = record->snapshots[i]->size_bytes;
        entry->snapshots[at].volume = entry->volumes[at];
        entry->list[disk->n_snapshots++] = &entry->snapshots[at];
    }
}

/* Whether that holds for this host's replica of each disk. */
static bool all_disks(const struct agent_replica_moves *moves, const struct replica_move_disks *disks,
                      bool (*holds)(const Drover__DiskRecord *disk, const struct disk_seen *seen))
{
    struct disk_engine *engine = agent_disks_engine(moves->config.disks);
    for (size_t i = 0; i < disks->count; i++) {
        struct disk_seen seen;
        if (!disk_engine_seen(engine, disks->at[i]->uid, &seen) || !holds(disks->at[i], &seen)) {
            return false;
        }
    }
    return true;
}

static int write_view(struct transfer *transfer, const Drover__ReplicaMoveRecord *move,
                      const struct replica_move_disks *disks)
{
    struct agent_replica_moves *moves = transfer->moves;
    static struct view_disk entries[REPLICA_MOVE_DISKS]; /* large; loop thread */
    CLEANUP(buffer_done) struct buffer packed = {0};
    Drover__SeedDisk *list[REPLICA_MOVE_DISKS];
    Drover__SeedView view = DROVER__SEED_VIEW__INIT;
    char path[PATH_SIZE];
    for (size_t i = 0; i < disks->count; i++) {
        describe_disk(disks->at[i], &entries[i]);
        entries[i].pool = pool_word(record_of(moves), disks->at[i]->pool_id);
        entries[i].disk.pool = entries[i].pool.text;
        entries[i].disk.guest_sector_bytes = guest_sector_bytes(transfer, disks->at[i]);
        entries[i].disk.may_keep_bits = replica_move_may_keep_bits(record_of(moves), disks->at[i]);
        list[view.n_disks++] = &entries[i].disk;
    }
    view.disks = list;
    view.move_index = transfer->move_index;
    view.directory = moves->directory;
    view.rebuild = move->rebuild;
    view.rate = resync_share_rate(record_of(moves), move->source_host_id, move->to_host_id, 0);
    view.cut_index = transfer->is_target || all_disks(moves, disks, disk_plan_is_isolated) ? move->cut_index : 0;
    if (buffer_reserve(&packed, drover__seed_view__get_packed_size(&view)) != 0) {
        return -ENOMEM;
    }
    packed.size = drover__seed_view__pack(&view, packed.data);
    if (packed.size == transfer->view.size && memcmp(packed.data, transfer->view.data, packed.size) == 0) {
        return 0;
    }
    view_path(transfer, path);
    transfer->view.size = 0;
    int rv = file_replace(path, packed.data, packed.size, 0600, FILE_UNTIL_REBOOT);
    return rv != 0 ? rv : buffer_append(&transfer->view, packed.data, packed.size);
}

/* ---- the target's reports ------------------------------------------------------------ */

static void on_answer(void *owner, const struct propose_answer *answer)
{
    struct transfer *transfer = owner;
    move_transfer_answered(&transfer->state, answer->error, clock_now_ms());
    if (!transfer->moves->closing) {
        wake(transfer->moves);
    }
}

static void send_report(struct transfer *transfer, Drover__ReplicaMoveReport *report, uint64_t now_ms)
{
    const struct member_context *context = transfer->moves->context;
    report->host_id = context->self.host_id;
    report->incarnation = (char *)(uintptr_t)context->self.incarnation; /* only packed from */
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_REPLICA_MOVE_REPORT;
    command.replica_move_report = report;
    int rv = propose_command(transfer->moves->config.propose, &command, now_ms, 2 * context->timing.lease_ms, on_answer,
                             transfer);
    if (rv != 0) {
        move_transfer_answered(&transfer->state, rv, now_ms);
    }
}

static void log_reason(const struct transfer *transfer)
{
    log_notice(transfer->moves->context->log, "replica_move=%" PRIu64 ": %s", transfer->move_index,
               transfer->state.reason);
}

/* The connection or the process has ended. `failure` may be NULL. */
static void end_attempt(struct transfer *transfer, const char *failure, bool fatal)
{
    uint64_t now_ms = clock_now_ms();
    transfer->dial = NULL;
    transfer->run = NULL;
    move_transfer_enter(&transfer->state, MOVE_TRANSFER_IDLE, now_ms);
    if (failure != NULL && move_transfer_fail(&transfer->state, failure, fatal, now_ms)) {
        log_reason(transfer);
    }
}

/* ---- processes ----------------------------------------------------------------------- */

static bool says(const char *line, const char *keyword, uint64_t ret_numbers[2])
{
    size_t length = strlen(keyword);
    char *end = NULL;
    if (strncmp(line, keyword, length) != 0 || line[length] != ' ') {
        return false;
    }
    ret_numbers[0] = strtoull(line + length, &end, 10);
    ret_numbers[1] = strtoull(end, &end, 10);
    return *end == '\0';
}

static void on_line(void *owner, const char *line)
{
    struct transfer *transfer = owner;
    uint64_t numbers[2], now_ms = clock_now_ms();
    move_transfer_heard(&transfer->state, now_ms);
    if (says(line, SEED_SAYS_PROGRESS, numbers)) {
        move_transfer_progress(&transfer->state, numbers[0], numbers[1], now_ms);
        return;
    }
    log_info(transfer->moves->context->log, "replica_move=%" PRIu64 " %s", transfer->move_index, line);
    if (says(line, SEED_SAYS_SNAPSHOT, numbers)) {
        move_transfer_snapshot(&transfer->state, numbers[0], numbers[1]);
    } else if (says(line, SEED_SAYS_CAUGHT_UP, numbers)) {
        move_transfer_news(&transfer->state, REPLICA_MOVE_NEWS(CAUGHT_UP));
    } else if (says(line, SEED_SAYS_SLOW, numbers)) {
        move_transfer_news(&transfer->state, REPLICA_MOVE_NEWS(SLOW));
    } else if (says(line, SEED_SAYS_FINISHED, numbers)) {
        move_transfer_finished(&transfer->state, numbers[0]);
    } else if (says(line, SEED_SAYS_REPAIRING, numbers) && record_of(transfer->moves)->level >= LOST_BLOCKS_LEVEL) {
        move_transfer_repairing(&transfer->state);
    } else if (says(line, SEED_SAYS_BAD, numbers)) {
        agent_repairs_suspect(transfer->moves->config.repairs, numbers[0], numbers[1]);
    }
    wake(transfer->moves);
}

static void on_done(void *owner, const struct child_run_end *end)
{
    struct transfer *transfer = owner;
    char line[ERROR_TEXT_SIZE];
    const char *failure = NULL;
    if (transfer->takes_secrets && end->error == 0 && end->status == STANDBY_STATUS_USAGE) {
        transfer->takes_secrets = false;
    } else if (transfer->state.activity == MOVE_TRANSFER_RUNNING && transfer->is_target &&
               (end->error != 0 || end->status != 0)) {
        child_run_explain(end, STANDBY_PROGRAM, line);
        failure = line;
    }
    end_attempt(transfer, failure, end->error == 0 && end->status == SEED_STATUS_FATAL);
    wake(transfer->moves);
}

/* The VM whose migration waits for this move, while no data has arrived; NULL: none. */
static const Drover__VmRecord *find_newcomer(const struct transfer *transfer)
{
    const struct cluster_vms *vms = cluster_state_vms(transfer->moves->context->state, CLUSTER_VMS_PENDING);
    for (size_t i = 0; transfer->is_target && transfer->state.report.next.done_bytes == 0 && i < vms->count; i++) {
        if (vms->at[i]->pending_migration->run->index == transfer->move_index) {
            return vms->at[i];
        }
    }
    return NULL;
}

/* Takes `socket->fd`. */
static void start_process(struct transfer *transfer, const struct move_socket *socket)
{
    static const struct child_run_ops ops = {.line = on_line, .done = on_done};
    char path[PATH_SIZE];
    view_path(transfer, path);
    const char *arguments[2 * TARGET_NEEDS_MAX + 5] = {transfer->moves->program, STANDBY_SECRETS_OPTION};
    size_t count = socket->traffic.secret_size != 0 ? 2 : 1;
    arguments[count++] = transfer->is_target ? "seed-receive" : "seed-send";
    arguments[count++] = path;
    const Drover__VmRecord *vm = find_newcomer(transfer);
    struct target_needs needs;
    if (vm != NULL) { /* the process looks for them, as a file server may hang */
        target_needs_list(vm->spec, transfer->moves->context->config->bridge, &needs);
        memcpy((void *)(arguments + count), (const void *)needs.words, sizeof(needs.words));
    }
    CLEANUP(cleanup_fd) int fd = standby_secrets_wrap(socket->fd, &socket->traffic);
    const struct child_run_order order = {.arguments = arguments, .extra_fd = fd};
    move_transfer_enter(&transfer->state, MOVE_TRANSFER_RUNNING, clock_now_ms());
    int rv = fd < 0 ? fd : child_run_start(transfer->moves->context->loop, &order, &ops, transfer, &transfer->run);
    if (rv != 0) {
        end_attempt(transfer, err_text(rv), false);
    }
}

/* By SIGTERM, which the process defers while a guest's device is suspended. */
static void stop(struct transfer *transfer)
{
    if (transfer->state.activity == MOVE_TRANSFER_DIALING) {
        moves_dial_cancel(transfer->dial);
        end_attempt(transfer, NULL, false);
    } else if (transfer->state.activity == MOVE_TRANSFER_RUNNING) {
        move_transfer_enter(&transfer->state, MOVE_TRANSFER_STOPPING, clock_now_ms());
        child_run_interrupt(transfer->run);
    }
}

/* ---- connections --------------------------------------------------------------------- */

static void on_opened(void *owner, const struct move_socket *socket)
{
    struct transfer *transfer = owner;
    transfer->dial = NULL;
    start_process(transfer, socket);
}

static void on_dial_failed(void *owner, int error, const char *text)
{
    struct transfer *transfer = owner;
    char line[ERROR_TEXT_SIZE];
    (void)snprintf(line, sizeof(line), "cannot reach the sending host: %.200s", text);
    end_attempt(transfer, error == -EAGAIN ? NULL : line, false);
    wake(transfer->moves);
}

/* On the replication network, if the source's agent listens there too. Else, and on every other retry, on the cluster network. */
static void dial(struct transfer *transfer, const Drover__HostRecord *source)
{
    static const struct move_dial_ops ops = {.opened = on_opened, .failed = on_dial_failed};
    const struct move_wish wish = {
        .replica_move = transfer->move_index, .epoch = transfer->revision, .takes_secrets = transfer->takes_secrets};
    const char *port = strrchr(source->listen, ':');
    bool anywhere = strncmp(source->listen, "0.0.0.0:", 8) == 0 || strncmp(source->listen, "[::]:", 5) == 0;
    char address[LIMIT_ADDRESS_SIZE];
    struct error err = {0};
    transfer->on_storage_network = anywhere && source->storage != NULL && source->storage->address[0] != '\0' &&
                                   !(transfer->on_storage_network && transfer->state.retry.failing_ms != 0);
    if (transfer->on_storage_network) {
        bool six = strchr(source->storage->address, ':') != NULL;
        (void)snprintf(address, sizeof(address), "%s%.45s%s%.6s", six ? "[" : "", source->storage->address,
                       six ? "]" : "", port);
    }
    struct agent_move *connections = transfer->moves->config.connections;
    int rv = transfer->on_storage_network ? agent_move_dial_at(connections, source->host_id, address, &wish, &ops,
                                                               transfer, &transfer->dial, &err)
                                          : agent_move_dial(connections, source->host_id, source->address, &wish, &ops,
                                                            transfer, &transfer->dial, &err);
    if (rv != 0) {
        end_attempt(transfer, err.text, false);
    }
}

static struct transfer *find_transfer(const struct agent_replica_moves *moves, uint64_t move_index, uint64_t revision)
{
    struct transfer *transfer = moves->transfers;
    while (transfer != NULL && (transfer->move_index != move_index || transfer->revision != revision)) {
        transfer = transfer->next;
    }
    return transfer;
}

static int on_judge(void *owner, uint64_t host_id, struct move_wish *wish, struct error *err)
{
    struct agent_replica_moves *moves = owner;
    struct replica_move_disks disks;
    const Drover__ReplicaMoveRecord *move = replica_move_find(record_of(moves), wish->replica_move, &disks);
    struct transfer *transfer = find_transfer(moves, wish->replica_move, wish->epoch);
    if (move == NULL || move->to_host_id != host_id || transfer == NULL || transfer->is_target || !transfer->met ||
        transfer->view.size == 0) {
        return error_set(err, -EAGAIN, "this host is not ready for the replica move");
    }
    wish->takes_secrets = transfer->takes_secrets;
    stop(transfer); /* the target has given up its last connection */
    return transfer->run != NULL ? error_set(err, -EAGAIN, "the previous transfer is still ending") : 0;
}

static void on_arrived(void *owner, const struct move_wish *wish, const struct move_socket *socket)
{
    struct transfer *transfer = find_transfer(owner, wish->replica_move, wish->epoch);
    if (transfer != NULL && transfer->met && transfer->state.activity == MOVE_TRANSFER_IDLE) {
        start_process(transfer, socket);
    } else {
        (void)close(socket->fd); /* the target calls again */
    }
}

/* ---- what moves leave on their source ------------------------------------------------ */

static void on_tidied(void *owner, const struct child_run_end *end)
{
    struct agent_replica_moves *moves = owner;
    char line[ERROR_TEXT_SIZE];
    moves->tidy = NULL;
    if (!moves->closing && (end->error != 0 || end->status != 0)) {
        child_run_explain(end, STANDBY_PROGRAM, line);
        log_warn(moves->context->log, "%s", line);
        moves->tidy_due = true;
        moves->tidy_ms = clock_now_ms() + TIDY_AGAIN_MS;
    }
    wake(moves);
}

/* After the whole move: removing volumes would slow the resync that ends it. */
static void tidy(struct agent_replica_moves *moves)
{
    static const struct child_run_ops ops = {.done = on_tidied};
    const Drover__ClusterState *record = record_of(moves);
    const char *arguments[KEPT_MAX + 4] = {moves->program, "seed-tidy", moves->directory};
    char pattern[PATH_SIZE + 16];
    size_t count = 3;
    glob_t found = {0};
    (void)snprintf(pattern, sizeof(pattern), "%s/" SEED_VERSIONS_FILE "-*", moves->directory);
    bool any = glob(pattern, 0, NULL, &found) == 0;
    globfree(&found);
    for (size_t i = 0; i < record->n_disks && count < KEPT_MAX + 3; i++) {
        const Drover__ReplicaMoveRecord *move = replica_move_of_disk(record->disks[i]);
        if (move != NULL && move->source_host_id == moves->context->self.host_id) {
            arguments[count++] = record->disks[i]->uid;
        }
    }
    const struct child_run_order order = {.arguments = arguments};
    moves->tidy_due = any && child_run_start(moves->context->loop, &order, &ops, moves, &moves->tidy) != 0;
    moves->tidy_ms = moves->tidy_due ? clock_now_ms() + TIDY_AGAIN_MS : 0;
}

/* ---- each turn ----------------------------------------------------------------------- */

/* An earlier replica on the target, which may take long to remove. */
static bool removes_replica(const struct agent_replica_moves *moves, const struct replica_move_disks *disks)
{
    for (size_t i = 0; i < disks->count; i++) {
        struct disk_seen seen;
        if (!replica_move_fills(disks->at[i], moves->context->self.host_id) &&
            disk_engine_seen(agent_disks_engine(moves->config.disks), disks->at[i]->uid, &seen) && seen.busy) {
            return true;
        }
    }
    return false;
}

static void steer(struct transfer *transfer, uint64_t now_ms)
{
    struct agent_replica_moves *moves = transfer->moves;
    struct replica_move_disks disks;
    const Drover__ReplicaMoveRecord *move = replica_move_find(record_of(moves), transfer->move_index, &disks);
    if (!replica_move_transfers(move)) {
        return;
    }
    int rv = write_view(transfer, move, &disks);
    if (rv != 0 && rv != transfer->view_error) {
        log_warn(moves->context->log, "replica_move=%" PRIu64 ": cannot write the job file in %s: %s",
                 transfer->move_index, moves->context->config->run_dir, err_text(rv));
    }
    transfer->view_error = rv;
    if (!transfer->is_target) {
        return;
    }
    const struct move_transfer_facts facts = {
        .move = move,
        .view_error = rv,
        .awaits_verification = move_progress_is_held(record_of(moves), move),
        .removes_replica = transfer->run == NULL && removes_replica(moves, &disks),
        .can_receive = transfer->run == NULL && all_disks(moves, &disks, disk_plan_can_receive)};
    struct move_transfer_actions actions = move_transfer_step(&transfer->state, &facts, now_ms);
    if (actions.log) {
        log_reason(transfer);
    }
    if (actions.report) {
        send_report(transfer, &actions.message, now_ms);
    }
    if (actions.dial) {
        dial(transfer, cluster_state_host(moves->context->state, move->source_host_id));
    }
}

static void meet(struct agent_replica_moves *moves, const Drover__ReplicaMoveRecord *move)
{
    uint64_t own_id = moves->context->self.host_id;
    if (move == NULL || (move->source_host_id != own_id && move->to_host_id != own_id)) {
        return;
    }
    struct transfer *transfer = find_transfer(moves, move->run->index, move->revision);
    if (transfer == NULL) {
        transfer = calloc(1, sizeof(*transfer));
        if (transfer == NULL) {
            moves->looked_index = 0;
            return;
        }
        *transfer = (struct transfer){.next = moves->transfers,
                                      .moves = moves,
                                      .move_index = move->run->index,
                                      .revision = move->revision,
                                      .takes_secrets = tls_socket_available(),
                                      .is_target = move->to_host_id == own_id};
        move_transfer_init(&transfer->state, move, clock_now_ms());
        moves->transfers = transfer;
    }
    transfer->met = true;
}

static void transfer_free(struct transfer *transfer)
{
    char path[PATH_SIZE];
    view_path(transfer, path);
    (void)unlink(path); /* or there was none */
    buffer_done(&transfer->view);
    free(transfer);
}

uint32_t agent_replica_moves_tick(struct agent_replica_moves *moves)
{
    const struct member_context *context = moves->context;
    const Drover__ClusterState *record = record_of(moves);
    const Drover__HostRecord *host = cluster_state_host(context->state, context->self.host_id);
    struct disk_engine *engine = moves->config.disks != NULL ? agent_disks_engine(moves->config.disks) : NULL;
    uint64_t now_ms = clock_now_ms();
    /* A log without this run of the agent may be older than a switch, after which a transfer would destroy the replica. */
    if (moves->closing || !context->active || host == NULL ||
        strcmp(host->incarnation, context->self.incarnation) != 0 || engine == NULL || !disk_engine_ready(engine)) {
        return UINT32_MAX;
    }
    if (moves->looked_index != record->applied_index) {
        moves->looked_index = record->applied_index;
        for (struct transfer *transfer = moves->transfers; transfer != NULL; transfer = transfer->next) {
            transfer->met = false;
        }
        for (size_t i = 0; i < record->n_disks; i++) {
            meet(moves, replica_move_of_disk(record->disks[i]));
        }
    }
    for (struct transfer **at = &moves->transfers; *at != NULL;) {
        struct transfer *transfer = *at;
        if (transfer->met) {
            steer(transfer, now_ms);
        } else {
            stop(transfer);
        }
        if (transfer->met || transfer->run != NULL || transfer->state.report.in_flight) {
            at = &transfer->next;
            continue;
        }
        *at = transfer->next;
        moves->tidy_due |= !transfer->is_target;
        transfer_free(transfer);
    }
    if (moves->tidy_due && moves->tidy == NULL && now_ms >= moves->tidy_ms) {
        tidy(moves);
    }
    return moves->transfers != NULL ? MOVE_TRANSFER_POLL_MS : moves->tidy_due ? TIDY_AGAIN_MS : UINT32_MAX;
}

/* ---- its life ------------------------------------------------------------------------ */

int agent_replica_moves_create(const struct agent_replica_moves_config *config, struct agent_replica_moves **ret_moves)
{
    static const struct agent_move_service service = {.judge = on_judge, .arrived = on_arrived};
    struct agent_replica_moves *moves = calloc(1, sizeof(*moves));
    if (moves == NULL) {
        return -ENOMEM;
    }
    const struct agent_config *settings = config->context->config;
    moves->config = *config;
    moves->context = config->context;
    moves->tidy_due = true;
    (void)snprintf(moves->directory, sizeof(moves->directory), "%s/disks", settings->state_dir);
    process_beside(settings->vmm_path, STANDBY_PROGRAM, moves->program, sizeof(moves->program));
    agent_move_serve_replicas(config->connections, &service, moves);
    *ret_moves = moves;
    return 0;
}

static void on_close_late(uv_timer_t *timer)
{
    struct agent_replica_moves *moves = timer->data;
    for (struct transfer *transfer = moves->transfers; transfer != NULL; transfer = transfer->next) {
        if (transfer->run != NULL) {
            child_run_stop(transfer->run);
        }
    }
}

void agent_replica_moves_close(struct agent_replica_moves *moves, void (*closed)(void *owner), void *owner)
{
    moves->closing = true;
    moves->closed = closed;
    moves->closed_owner = owner;
    agent_move_serve_replicas(moves->config.connections, NULL, NULL);
    for (struct transfer *transfer = moves->transfers; transfer != NULL; transfer = transfer->next) {
        stop(transfer);
    }
    if (moves->tidy != NULL) {
        child_run_stop(moves->tidy);
    }
    moves->close_timer.data = moves;
    moves->timer_open = true;
    (void)uv_timer_init(moves->context->loop, &moves->close_timer); /* these two cannot fail */
    (void)uv_timer_start(&moves->close_timer, on_close_late, CLOSE_MS, 0);
    wake(moves);
}

void agent_replica_moves_free(struct agent_replica_moves *moves)
{
    while (moves != NULL && moves->transfers != NULL) {
        struct transfer *transfer = moves->transfers;
        moves->transfers = transfer->next;
        transfer_free(transfer);
    }
    free(moves);
}
