/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Make-before-break replica moves in sim_disks. Operators order and cancel them, and the product's own leader rebuilds
 * replicas and undoes cuts. The transfer is a model of standby/seed*.c, without the contents of snapshots. Faults are
 * aimed at the steps of a move and at resyncs.
 *
 * Invariants:
 *  - each replica that the log has as in sync has every acknowledged write, durably;
 *  - two connected replicas that the log has as in sync are equal, but for the writes under way;
 *  - at the switch the target has the generation of the source's bitmap, and that has each block in which they differ;
 *  - until the new replica is verified, its source is resynced only after a snapshot, or three attempts at one;
 *  - the new replica takes part in each snapshot that is still pending when the move ends;
 *  - all disks of the VM are on the same two hosts.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "consensus/placement/replicas/replica_move_check.h"
#include "consensus/state/storage/disk_copy.h"
#include "consensus/state/storage/replica_move.h"
#include "consensus/state/storage/snapshot.h"
#include "node-agent/decide/leader/controller_private.h"
#include "tests/sim/disks/sim_disks.h"

#define LEADER_STEP_MS 1000u /* so a lease is LEASE steps, and a rebuild begins after 300 */

enum strike {
    STRIKE_REBOOT,
    STRIKE_POWER,
    STRIKE_OUTAGE,
    STRIKE_ALL_POWER,
    STRIKE_NETWORK,
    STRIKE_STALE_LOG,
    STRIKE_DEVICE,
    STRIKE_TRANSFER,
    STRIKE_UNDO_CUT,
    STRIKE_CANCEL,
    STRIKE_COUNT,
};

/* The source of an unverified replica, until its first resync. */
struct unverified {
    uint64_t host_id; /* 0: none */
    uint64_t snapshot_id;
};

struct sim_moves {
    struct controller *leader;
    unsigned rarity;    /* of strikes, among the moments that are worth one */
    unsigned strike_at; /* step */
    uint64_t move_index, cut_index;
    Drover__ReplicaMovePhase phase; /* as last seen */
    bool resyncs[SIM_DISKS];
    struct unverified unverified[SIM_DISKS];
};

/* The VM's move under way, which may be about one disk only; NULL: none. */
static const Drover__DiskRecord *find_moving(const struct sim *sim, const struct cluster_state *state)
{
    for (unsigned d = 0; d < sim->disk_count; d++) {
        const Drover__DiskRecord *record = record_of(state, &sim->disks[d]);
        if (record != NULL && replica_move_of_disk(record) != NULL) {
            return record;
        }
    }
    return NULL;
}

/* Bit i: the host with that id has a replica of some disk, which is to stay. */
static unsigned replica_hosts(const struct sim *sim)
{
    unsigned hosts = 0;
    for (unsigned d = 0; d < sim->disk_count; d++) {
        const Drover__DiskRecord *record = record_of(sim->truth, &sim->disks[d]);
        for (size_t i = 0; record != NULL && i < record->n_copies; i++) {
            bool kept = record->copies[i]->state != DROVER__COPY_STATE__COPY_STATE_REMOVING &&
                        record->copies[i]->host_id != record->leaving_host_id;
            hosts |= kept ? 1u << record->copies[i]->host_id : 0;
        }
    }
    return hosts;
}

/* ---- operators, and the leader ------------------------------------------------------- */

static void cancel_move(struct sim *sim, uint64_t cut_index, const char *reason)
{
    Drover__ReplicaMoveCancel cancel = DROVER__REPLICA_MOVE_CANCEL__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    cancel.disk_id = sim->disks[0].id;
    cancel.cut_index = cut_index;
    cancel.reason = (char *)(uintptr_t)reason;
    command.what_case = DROVER__COMMAND__WHAT_REPLICA_MOVE_CANCEL;
    command.replica_move_cancel = &cancel;
    (void)sim_commit(sim, &command);
}

/* Adding a replica that some disks lack, on another host than the other disks have theirs, is the operator's right. */
static bool splits_disks(const struct sim *sim, const Drover__ReplicaMove *move)
{
    unsigned others = replica_hosts(sim) & ~(1u << move->from_host_id | 1u << move->to_host_id);
    bool lacks = false;
    for (unsigned d = 0; d < sim->disk_count; d++) {
        lacks |= replica_move_check_includes(record_of(sim->truth, &sim->disks[d]), move);
    }
    return lacks && __builtin_popcount(others) > 1;
}

/* Between any hosts, so that wrong moves are tried, too. */
static void order_move(struct sim *sim)
{
    Drover__ReplicaMove move = DROVER__REPLICA_MOVE__INIT;
    Drover__DiskPlace place = DROVER__DISK_PLACE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    move.disk_id = place.disk_id = sim->disks[model_random(&sim->random, sim->disk_count)].id;
    move.from_host_id = place.drop_host_id =
        chance(sim, 8) ? 0 : id_of((unsigned)model_random(&sim->random, MODEL_HOSTS));
    move.to_host_id = place.add_host_id = id_of((unsigned)model_random(&sim->random, MODEL_HOSTS));
    move.automatic = chance(sim, 2);
    if (splits_disks(sim, &move)) {
        return;
    }
    if (sim->mutation == MUTATION_CUT_ONE_DISK) {
        command.what_case = DROVER__COMMAND__WHAT_DISK_PLACE;
        command.disk_place = &place;
    } else {
        command.what_case = DROVER__COMMAND__WHAT_REPLICA_MOVE;
        command.replica_move = &move;
    }
    (void)sim_commit(sim, &command);
}

static void on_propose(void *owner, uint64_t proposal_id, const Drover__Command *command)
{
    Drover__Command own = *command;
    sim_trace(owner, "the leader proposes command %d", (int)command->what_case);
    sim_propose(owner, -1, &own);
}

static void lead(struct sim *sim)
{
    struct controller *leader = sim->moves->leader;
    uint64_t now_ms = (uint64_t)sim->step * LEADER_STEP_MS;
    for (unsigned i = 0; i < MODEL_HOSTS; i++) {
        if (online(&sim->hosts[i]) && sim->hosts[i].silent_since == sim->step) {
            const struct lease_ask ask = {
                .host_id = id_of(i), .sequence = sim->step, .boot_id = "boot", .incarnation = "run"};
            CHECK(lease_grantor_request(&leader->grantor, &ask, now_ms) == 0);
            lease_grantor_granted(&leader->grantor, id_of(i), now_ms);
        }
    }
    (void)controller_heal(leader, sim->truth, now_ms);
}

void sim_moves_init(struct sim *sim)
{
    static const struct controller_ops ops = {.propose = on_propose};
    struct timing timing;
    struct error err = {0};
    if (!sim->seeding) {
        return;
    }
    sim->moves = calloc(1, sizeof(*sim->moves));
    CHECK(sim->moves != NULL && timing_from_lease(LEASE * LEADER_STEP_MS, &timing, &err) == 0);
    CHECK(controller_create(&timing, id_of(0), &ops, sim, &sim->moves->leader) == 0);
    controller_lead(sim->moves->leader, 1, 1);
    sim->moves->rarity = 2u << model_random(&sim->random, 4);
}

void sim_moves_done(struct sim *sim)
{
    if (sim->moves != NULL) {
        controller_free(sim->moves->leader);
        free(sim->moves);
    }
}

/* ---- faults -------------------------------------------------------------------------- */

/* Something has just happened that a fault should follow now and then. */
static void aim(struct sim *sim, unsigned within)
{
    if (sim->moves->strike_at < sim->step && chance(sim, sim->moves->rarity)) {
        sim->moves->strike_at = sim->step + 1 + (unsigned)model_random(&sim->random, within);
    }
}

static void cut_power_for(struct sim *sim, unsigned index, unsigned least, unsigned most)
{
    sim_cut_power(sim, index);
    sim->hosts[index].back_at = sim->step + least + (unsigned)model_random(&sim->random, most - least);
}

/* Each of the three hosts has a part in a move. */
static void strike(struct sim *sim)
{
    unsigned index = (unsigned)model_random(&sim->random, MODEL_HOSTS);
    struct host *host = &sim->hosts[index];
    enum strike kind = (enum strike)model_random(&sim->random, STRIKE_COUNT);
    sim_trace(sim, "fault %d on host %u", (int)kind, index);
    switch (kind) {
    case STRIKE_REBOOT:
        cut_power_for(sim, index, 20, 40);
        break;
    case STRIKE_POWER:
        sim_cut_power(sim, index);
        break;
    case STRIKE_OUTAGE:
        cut_power_for(sim, index, 320, 700);
        break;
    case STRIKE_ALL_POWER:
        for (unsigned i = 0; i < MODEL_HOSTS; i++) {
            cut_power_for(sim, i, 20, 100);
        }
        break;
    case STRIKE_NETWORK:
        host->cut = host->powered;
        break;
    case STRIKE_STALE_LOG:
        host->stale_until = sim->step + (unsigned)model_random(&sim->random, 2 * LEASE);
        break;
    case STRIKE_DEVICE:
        sim_kill_device(sim, index);
        break;
    case STRIKE_TRANSFER:
        for (unsigned i = 0; i < MODEL_HOSTS; i++) {
            struct receiver *receiver = &sim->hosts[i].receiver;
            *receiver = receiver->phase == RECEIVER_FINISHED ? *receiver : (struct receiver){0};
        }
        break;
    case STRIKE_UNDO_CUT:
        if (sim->moves->cut_index != 0) {
            cancel_move(sim, sim->moves->cut_index, "it takes too long");
        }
        break;
    default:
        cancel_move(sim, 0, chance(sim, 4) ? "the transfer has failed" : "");
        break;
    }
}

/* A guest that kept writing all blocks would repair whatever a fault has lost. */
static void vary_writes(struct sim *sim)
{
    unsigned hot_one_in = 1 + (unsigned)model_random(&sim->random, 8);
    for (unsigned i = 0; i < sim->disk_count * MODEL_BLOCKS; i++) {
        sim->disks[i / MODEL_BLOCKS].cold[i % MODEL_BLOCKS] = !chance(sim, hot_one_in);
    }
}

/* ---- invariants ---------------------------------------------------------------------- */

static bool is_in_sync(const Drover__DiskCopy *copy)
{
    return copy->state == DROVER__COPY_STATE__COPY_STATE_CURRENT && !copy->given_up;
}

static void check_durable(struct sim *sim, const struct disk *disk, unsigned index)
{
    const struct model_side *side = &disk->model.sides[index];
    for (unsigned i = 0; i < MODEL_BLOCKS; i++) {
        uint64_t kept =
            sim->mutation == MUTATION_NO_FUA ? side->value[i] : side->stable[i]; /* that takes a power cut */
        if (model_version(kept) < disk->acknowledged[i]) {
            sim_fail(sim,
                     "disk %" PRIu64 " is in sync on host %u, where block %u has version %" PRIu64 ", and %" PRIu64
                     " was acknowledged",
                     disk->id, index, i, kept, disk->acknowledged[i]);
        }
    }
}

static void check_replicas(struct sim *sim, const struct disk *disk)
{
    const Drover__DiskRecord *record = record_of(sim->truth, disk);
    const struct disk_model *model = &disk->model;
    unsigned connected = 0;
    for (size_t i = 0; i < record->n_copies; i++) {
        int index = (int)record->copies[i]->host_id - 1;
        if (is_in_sync(record->copies[i])) {
            check_durable(sim, disk, (unsigned)index);
            connected += index == model->a || index == model->b;
        }
    }
    for (unsigned i = 0; connected == 2 && i < MODEL_BLOCKS; i++) {
        const struct model_side *a = &model->sides[model->a], *b = &model->sides[model->b];
        if (model_differ(a->value[i], b->value[i]) && !a->writes[i].waits && !b->writes[i].waits) {
            sim_fail(sim,
                     "disk %" PRIu64 " is in sync, and block %u is %" PRIu64 " on host %d and %" PRIu64 " on host %d",
                     disk->id, i, a->value[i], model->a, b->value[i], model->b);
        }
    }
}

static void check_switch(struct sim *sim, const struct disk *disk, const Drover__ReplicaMoveRecord *move)
{
    const struct model_side *source = &disk->model.sides[move->source_host_id - 1];
    const struct model_side *target = &disk->model.sides[move->to_host_id - 1];
    if (!target->adopted || target->generation != source->base) {
        sim_fail(sim, "at the switch, the target of disk %" PRIu64 " lacks the generation of the source's bitmap",
                 disk->id);
    }
    for (unsigned i = 0; i < MODEL_BLOCKS; i++) {
        if (!source->behind[i] && model_differ(source->value[i], target->stable[i])) {
            sim_fail(sim,
                     "at the switch, block %u of disk %" PRIu64 " is %" PRIu64 " on the source and %" PRIu64
                     " on the target, and in no bitmap",
                     i, disk->id, source->value[i], target->stable[i]);
        }
    }
}

static void check_source(struct sim *sim, unsigned d, const Drover__DiskRecord *record)
{
    struct unverified *source = &sim->moves->unverified[d];
    const Drover__DiskCopy *copy =
        record != NULL && record->verify_index != 0 ? disk_copy(record, source->host_id) : NULL;
    if (copy == NULL || sim->disks[d].model.sides[source->host_id - 1].data == DISK_DATA_EMPTY) {
        source->host_id = 0;
        return;
    }
    for (size_t i = 0; i < record->n_snapshots; i++) {
        if (record->snapshots[i]->before_resync && record->snapshots[i]->snapshot_id > source->snapshot_id) {
            source->snapshot_id = record->snapshots[i]->snapshot_id;
        }
    }
    if (copy->state != DROVER__COPY_STATE__COPY_STATE_FILLING) {
        return;
    }
    const Drover__DiskSnapshot *snapshot = snapshot_find(record, source->snapshot_id);
    if (snapshot == NULL || !snapshot_is_taken(snapshot)) {
        sim_fail(sim, "the unverified replica of disk %" PRIu64 " overwrites its source, which has no snapshot",
                 record->disk_id);
    }
    source->host_id = 0;
}

static void check_shared(struct sim *sim, const Drover__DiskRecord *record)
{
    for (size_t i = 0; i < record->n_snapshots; i++) {
        const Drover__DiskSnapshot *snapshot = record->snapshots[i];
        if (snapshot_is_taking(snapshot) && !snapshot->before_resync &&
            snapshot_copy(snapshot, record->move->to_host_id) == NULL) {
            sim_fail(sim, "the new replica of disk %" PRIu64 " has no part in snapshot %" PRIu64, record->disk_id,
                     snapshot->snapshot_id);
        }
    }
}

static void follow_phase(struct sim *sim, const Drover__ReplicaMoveRecord *move, Drover__ReplicaMovePhase before)
{
    unsigned disk_count = 0;
    for (unsigned d = 0; d < sim->disk_count; d++) {
        const Drover__DiskRecord *record = record_of(sim->truth, &sim->disks[d]);
        if (record != NULL && record->move != NULL && record->move->run->index == move->run->index) {
            disk_count++;
            if (move->phase == REPLICA_MOVE_PHASE(SWITCHED)) {
                check_switch(sim, &sim->disks[d], record->move);
                sim->moves->unverified[d] = (struct unverified){.host_id = move->source_host_id,
                                                                .snapshot_id = cluster_state_applied_index(sim->truth)};
            } else if (move->phase == REPLICA_MOVE_PHASE(DONE)) {
                check_shared(sim, record);
            }
        }
    }
    bool done = move->phase == REPLICA_MOVE_PHASE(DONE);
    sim->counts->done += done;
    sim->counts->done_of_two += done && disk_count == 2;
    sim->counts->rebuilt += done && move->rebuild;
    sim->counts->failed += move->phase == REPLICA_MOVE_PHASE(FAILED);
    sim->counts->cancelled += move->phase == REPLICA_MOVE_PHASE(CANCELLED);
    sim->counts->undone += move->phase == REPLICA_MOVE_PHASE(COPYING) && before == REPLICA_MOVE_PHASE(CUT);
    sim_trace(sim, "move %" PRIu64 "%s from %d to %d, sent by %d: phase %d %s", move->run->index,
              move->rebuild ? " (rebuild)" : "", (int)move->from_host_id - 1, (int)move->to_host_id - 1,
              (int)move->source_host_id - 1, (int)move->phase, move->reason);
    /* The old host may hear nothing of the cut for long, and keep dialling. */
    if (move->phase == REPLICA_MOVE_PHASE(CUT) && move->old_host_id != 0 && move->old_host_id != move->source_host_id &&
        chance(sim, 6)) {
        sim->hosts[move->old_host_id - 1].stale_until = sim->step + (unsigned)model_random(&sim->random, 300);
    }
    aim(sim, 15);
}

void sim_moves_follow(struct sim *sim)
{
    struct sim_moves *moves = sim->moves;
    const Drover__ReplicaMoveRecord *last = NULL;
    if (moves == NULL) {
        return;
    }
    if (__builtin_popcount(replica_hosts(sim)) > (int)DISK_COPIES_MAX) {
        sim_fail(sim, "the VM's disks have no common second host");
    }
    for (unsigned d = 0; d < sim->disk_count; d++) {
        const Drover__DiskRecord *record = record_of(sim->truth, &sim->disks[d]);
        check_source(sim, d, record);
        if (record != NULL && record->move != NULL && (last == NULL || record->move->run->index > last->run->index)) {
            last = record->move;
        }
    }
    if (last != NULL && last->run->index >= moves->move_index &&
        (last->run->index != moves->move_index || last->phase != moves->phase)) {
        follow_phase(sim, last, moves->phase);
        moves->move_index = last->run->index;
        moves->cut_index = last->cut_index;
        moves->phase = last->phase;
    }
}

void sim_moves_step(struct sim *sim, bool calm)
{
    if (sim->moves == NULL) {
        return;
    }
    for (unsigned d = 0; d < sim->disk_count; d++) {
        bool resyncs = sim->disks[d].model.source >= 0;
        if (resyncs && !sim->moves->resyncs[d]) {
            aim(sim, 3 * sim->disks[d].model.resync_steps);
        }
        sim->moves->resyncs[d] = resyncs;
        check_replicas(sim, &sim->disks[d]);
    }
    if (chance(sim, 20)) {
        vary_writes(sim);
    }
    if (!calm && sim->step == sim->moves->strike_at) {
        strike(sim);
    }
    if (!calm && chance(sim, 15) && (find_moving(sim, sim->truth) == NULL || chance(sim, 20))) {
        order_move(sim);
    }
    lead(sim);
}

/* ---- the transfer -------------------------------------------------------------------- */

/* One step of the target's process, by its own view of the log. */
struct turn {
    struct sim *sim;
    unsigned target, source;
    struct receiver *receiver;
    const Drover__ReplicaMoveRecord *move;
};

/* NULL: the disk has no part in the move. */
static const Drover__DiskRecord *moved_record(const struct turn *turn, unsigned d)
{
    const Drover__DiskRecord *record = record_of(turn->sim->hosts[turn->target].view, &turn->sim->disks[d]);
    return replica_move_of_disk(record) != NULL && record->move->run->index == turn->move->run->index ? record : NULL;
}

static void report(const struct turn *turn, Drover__ReplicaMoveNews news, uint64_t disk_id, uint64_t number)
{
    Drover__ReplicaMoveReport order = DROVER__REPLICA_MOVE_REPORT__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    order.move_index = turn->move->run->index;
    order.revision = turn->move->revision;
    order.host_id = id_of(turn->target);
    order.incarnation = turn->sim->hosts[turn->target].run;
    order.news = news;
    order.disk_id = disk_id;
    order.snapshot_id = order.cut_index = number;
    command.what_case = DROVER__COMMAND__WHAT_REPLICA_MOVE_REPORT;
    command.replica_move_report = &order;
    sim_propose(turn->sim, (int)turn->target, &command);
}

static void report_round(const struct turn *turn)
{
    struct sim *sim = turn->sim;
    for (unsigned d = 0; d < sim->disk_count; d++) {
        const Drover__DiskRecord *record = moved_record(turn, d);
        for (size_t i = 0; record != NULL && i < record->n_snapshots; i++) {
            const Drover__SnapshotCopy *copy = snapshot_copy(record->snapshots[i], id_of(turn->target));
            if (copy != NULL && copy->reserved && !copy->copied && sim->word_count < WORDS_MAX / 4 &&
                sim_sectors_send(sim, d, turn->move, record->snapshots[i]->snapshot_id)) {
                report(turn, REPLICA_MOVE_NEWS(SNAPSHOT), record->disk_id, record->snapshots[i]->snapshot_id);
            }
        }
        if (sim->mutation == MUTATION_CUT_UNLOGGED) {
            (void)model_order(&sim->disks[d].model, (int)turn->source,
                              &(struct disk_order){.kind = DISK_ORDER_DISCONNECT});
            (void)model_order(&sim->disks[d].model, (int)turn->source, &(struct disk_order){.kind = DISK_ORDER_RESUME});
        }
    }
    report(turn, REPLICA_MOVE_NEWS(CAUGHT_UP), 0, 0);
}

static bool all_disks(const struct turn *turn, unsigned index,
                      bool (*holds)(const Drover__DiskRecord *, const struct disk_seen *))
{
    for (unsigned d = 0; d < turn->sim->disk_count; d++) {
        const struct disk *disk = &turn->sim->disks[d];
        const Drover__DiskRecord *record = record_of(turn->sim->hosts[index].view, disk);
        struct disk_seen seen;
        model_seen(&disk->model, (int)index, &seen);
        seen.busy = disk->replicas[index].ordered;
        if (moved_record(turn, d) != NULL && (record == NULL || !holds(record, &seen))) {
            return false;
        }
    }
    return true;
}

/* By the source's view of the log. */
static bool is_isolated(const struct turn *turn)
{
    const Drover__DiskRecord *record = find_moving(turn->sim, turn->sim->hosts[turn->source].view);
    return record != NULL && record->move->cut_index == turn->receiver->cut_index &&
           all_disks(turn, turn->source, disk_plan_is_isolated);
}

static void begin_round(const struct turn *turn)
{
    for (unsigned d = 0; d < turn->sim->disk_count; d++) {
        struct disk *disk = &turn->sim->disks[d];
        struct versions *versions = &disk->replicas[turn->target].versions;
        if (moved_record(turn, d) == NULL) {
            continue;
        }
        model_seed_prepare(&disk->model, (int)turn->target);
        if (versions->move_index != turn->move->run->index) {
            *versions = (struct versions){.move_index = turn->move->run->index};
            memset(disk->model.sides[turn->target].value, 0, sizeof(versions->base));
            model_flush(&disk->model, (int)turn->target);
        }
        if (turn->sim->mutation == MUTATION_CHAIN_GAP && versions->has_next) {
            memcpy(versions->base, versions->next, sizeof(versions->base));
            versions->has_next = false;
        }
    }
    *turn->receiver =
        (struct receiver){.phase = RECEIVER_ASKS, .revision = turn->move->revision, .cut_index = turn->move->cut_index};
}

static void end_round(const struct turn *turn)
{
    struct receiver *receiver = turn->receiver;
    receiver->phase = receiver->cut_index != 0 ? RECEIVER_FINISHED : RECEIVER_IDLE;
    if (receiver->cut_index == 0) {
        report_round(turn);
        return;
    }
    for (unsigned d = 0; d < turn->sim->disk_count; d++) {
        if (moved_record(turn, d) != NULL) {
            model_seed_adopt(&turn->sim->disks[d].model, (int)turn->target, receiver->generations[d]);
        }
    }
    sim_trace(turn->sim, "host %u has the last round of cut %" PRIu64, turn->target, receiver->cut_index);
    aim(turn->sim, 6);
}

static void cut_source(const struct turn *turn)
{
    unsigned d = turn->receiver->disk;
    struct model_side *source = &turn->sim->disks[d].model.sides[turn->source];
    const struct model_side before = *source;
    turn->receiver->generations[d] =
        model_seed_cut(&turn->sim->disks[d].model, (int)turn->source, moved_record(turn, d)->move->clears_bitmap);
    if (d == 1 && source->primary) { /* the second disk stands for a large one: see DISK_WORK_BITMAP_RENEW */
        memcpy(source->behind, before.behind, sizeof(source->behind));
    }
}

static void end_version(const struct turn *turn, struct disk *disk)
{
    struct receiver *receiver = turn->receiver;
    struct versions *versions = &disk->replicas[turn->target].versions;
    enum mutation mutation = turn->sim->mutation;
    if (receiver->cut_index != 0 && !receiver->resumes &&
        (mutation == MUTATION_FINAL_BEFORE_CUT || mutation == MUTATION_CLEAR_AFTER_FINAL)) {
        if (!is_isolated(turn)) {
            return;
        }
        cut_source(turn);
    }
    if (mutation != MUTATION_SEED_CACHED) {
        model_flush(&disk->model, (int)turn->target);
    }
    memcpy(versions->base, versions->next, sizeof(versions->base));
    versions->has_next = false;
    receiver->disk += !receiver->resumes;
    receiver->phase = RECEIVER_ASKS;
}

static void ask(const struct turn *turn, const struct versions *versions)
{
    struct receiver *receiver = turn->receiver;
    receiver->block = 0;
    receiver->resumes = versions->has_next;
    if (receiver->resumes) {
        receiver->phase = RECEIVER_COPIES;
    } else if (receiver->cut_index == 0 || turn->sim->mutation == MUTATION_FINAL_BEFORE_CUT) {
        receiver->phase = RECEIVER_TAKES;
    } else if (is_isolated(turn)) {
        receiver->phase = RECEIVER_DRAINS;
    } else if (turn->move->cut_index != receiver->cut_index) {
        receiver->phase = RECEIVER_IDLE;
    }
}

static void step_version(const struct turn *turn, struct disk *disk)
{
    struct sim *sim = turn->sim;
    struct receiver *receiver = turn->receiver;
    struct versions *versions = &disk->replicas[turn->target].versions;
    const struct model_side *source = &disk->model.sides[turn->source];
    if (receiver->phase == RECEIVER_ASKS) {
        ask(turn, versions);
    } else if (!source->made || (receiver->phase == RECEIVER_DRAINS && (source->wants_link || source->suspended)) ||
               (receiver->phase == RECEIVER_TAKES && !sim_sectors_send(sim, receiver->disk, turn->move, 0))) {
        receiver->phase = RECEIVER_IDLE;
    } else if (receiver->phase == RECEIVER_DRAINS) {
        sim->hosts[turn->source].drains_until = sim->step + 2;
        if (model_drained(&disk->model, (int)turn->source) || sim->mutation == MUTATION_FINAL_UNDRAINED) {
            cut_source(turn);
            receiver->phase = RECEIVER_TAKES;
        }
    } else if (receiver->phase == RECEIVER_TAKES) {
        memcpy(versions->next, source->value, sizeof(versions->next));
        versions->has_next = true;
        receiver->phase = RECEIVER_COPIES;
        if (chance(sim, 4)) {
            aim(sim, MODEL_BLOCKS);
        }
    } else if (receiver->block == MODEL_BLOCKS) {
        end_version(turn, disk);
    } else {
        unsigned block = receiver->block++;
        if (versions->next[block] != versions->base[block]) {
            disk->model.sides[turn->target].value[block] = versions->next[block];
        }
    }
}

static void step_round(const struct turn *turn)
{
    struct receiver *receiver = turn->receiver;
    if (receiver->phase == RECEIVER_IDLE) {
        /* After a round it waits a while for the cut. */
        if (chance(turn->sim, turn->move->cut_index != 0 ? 2 : 12) &&
            all_disks(turn, turn->target, disk_plan_can_receive)) {
            begin_round(turn);
        }
    } else if (receiver->disk == turn->sim->disk_count) {
        end_round(turn);
    } else if (moved_record(turn, receiver->disk) == NULL) {
        receiver->disk++;
    } else {
        step_version(turn, &turn->sim->disks[receiver->disk]);
    }
}

static void stay_finished(const struct turn *turn)
{
    uint64_t cut_index = turn->move->cut_index;
    if (cut_index != turn->receiver->cut_index && turn->sim->mutation != MUTATION_STALE_SWITCH) {
        *turn->receiver = (struct receiver){0};
    } else if (cut_index != 0 && chance(turn->sim, 6)) {
        report(turn, REPLICA_MOVE_NEWS(FINISHED), 0, cut_index);
    } else if (cut_index == 0 && chance(turn->sim, 12)) {
        report_round(turn);
    }
}

void sim_moves_receive(struct sim *sim, unsigned index)
{
    struct host *host = &sim->hosts[index];
    struct receiver *receiver = &host->receiver;
    const Drover__DiskRecord *record = sim->moves != NULL && host->powered ? find_moving(sim, host->view) : NULL;
    if (record == NULL || !replica_move_transfers(record->move) || record->move->to_host_id != id_of(index) ||
        strcmp(cluster_state_host(host->view, id_of(index))->incarnation, host->run) != 0) {
        receiver->phase = RECEIVER_IDLE;
        return;
    }
    const struct turn turn = {sim, index, (unsigned)record->move->source_host_id - 1, receiver, record->move};
    bool works = online(host) && online(&sim->hosts[turn.source]) && !device_is_dead(sim, index) &&
                 !device_is_dead(sim, turn.source);
    if (receiver->phase != RECEIVER_IDLE && receiver->revision != record->move->revision) {
        receiver->phase = RECEIVER_IDLE;
    } else if (receiver->phase == RECEIVER_FINISHED) {
        stay_finished(&turn);
    } else if (works) {
        step_round(&turn);
    } else {
        receiver->phase = RECEIVER_IDLE; /* it is started again */
    }
}
