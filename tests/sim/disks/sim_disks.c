/* SPDX-License-Identifier: Apache-2.0 */
/* clang-format off */
/*
 * sim_disks: one VM and its disks on two of three hosts, by seed. The log's commands and the hosts' plans are the
 * product's own code; the storage is disk_model.h. The disk is filled from an image first. Hosts lose their power, alone
 * or all at once, and their network; the VM fails over, migrates and gets snapshots, at any moment or (each third seed) each
 * hour; words to the cluster come late, twice, or without an answer. The VM is deleted, and comes back out of the bin.
 * In a quarter of the runs replicas move to the third host, while the dropped one may keep dialling.
 * In about a fifth, or with --seeding in all, they move make-before-break (sim_disks_moves.c), each write has FUA, and
 * most VMs have a second disk. Some of those runs, or with --sectors all, have bad sectors (sim_disks_sectors.c).
 *   sim_disks --seeds A-B [--steps N] [--trace]     exit 1 with the seed that fails
 *   sim_disks --seeds A-B --mutate NAME             with one rule broken: exit 0 when a seed finds it
 *   sim_disks --mutate list                         those rules
 */
/* clang-format on */
#include "tests/sim/disks/sim_disks.h"

#include <getopt.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "consensus/commands/command.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/disk_copy.h"
#include "consensus/state/storage/lost_blocks.h"
#include "consensus/state/storage/replica_move.h"
#include "consensus/state/storage/snapshot.h"
#include "node-agent/decide/cluster/daily_schedule.h"
#include "node-agent/decide/storage/snapshot_plan.h"
#include "node-agent/decide/storage/snapshot_schedule.h"

#define STEPS_DEFAULT 4000u
#define DEATH         150u
#define ARRIVAL       500u /* a guest that does not come by then is given up */
#define KIND_COUNT    8u /* of runs */
#define REMOVAL       1000u /* steps for a VM and its disk to go */
#define REST          100u /* steps in which all is well, after which a run ends early */
#define HOURLY_MOST   51u             /* of 24 hours that had any, each with a late one of the hour before; and those that are about to go */
#define HOURLY_LEAST  12u             /* some fail: here a snapshot takes minutes */
#define VM_MEMORY     (UINT64_C(1) << 30)

static const struct {
    const char *name, *broken;
} mutations[MUTATION_COUNT] = {
    [MUTATION_NONE] = {"none", ""},
    [MUTATION_RESUME_EARLY] = {"resume-early",
                               "writes go on before the log has the other copy as behind (rule 1 of docs/internals/replication.md)"},
    [MUTATION_CURRENT_EARLY] = {"current-early", "a copy counts before it has everything (rule 2 of docs/internals/replication.md)"},
    [MUTATION_ANY_COPY] = {"any-copy", "a VM starts on any copy (rule 3 of docs/internals/replication.md)"},
    [MUTATION_REBOOT_TRUSTED] = {"reboot-trusted", "nobody notes that a host has booted (rule 4 of docs/internals/replication.md)"},
    [MUTATION_CONNECT_EARLY] = {"connect-early", "a copy that is behind connects while it can still be written to"},
    [MUTATION_NO_LEAD] = {"no-lead", "which copy is filled is what both sides remember (rule 5 of docs/internals/replication.md)"},
    [MUTATION_MARK_STALE] = {"mark-stale", "a host marks its replica inconsistent on the strength of a stale log"},
    [MUTATION_NO_FLUSH] = {"no-flush", "a device is opened and closed without a flush (rule 6 of docs/internals/replication.md)"},
    [MUTATION_FILL_EARLY] = {"fill-early", "a disk counts as filled from its image before all is written"},
    [MUTATION_SNAPSHOT_EARLY] = {"snapshot-early", "writes go on before the other host has taken its snapshot"},
    [MUTATION_SNAPSHOT_OPEN] = {"snapshot-open",
                                "a host that still writes, or is behind, takes part in another one's snapshot"},
    [MUTATION_SNAPSHOT_LOST] = {"snapshot-lost",
                                "the log believes a host that was lost while it took one: the rule of level 1"},
    [MUTATION_SNAPSHOT_AGAIN] = {"snapshot-again", "a host takes one again that it has taken"},
    [MUTATION_FILL_CACHED] = {"fill-cached", "a disk counts as filled while its end is in a cache"},
    [MUTATION_REMOVE_WAITS] = {"remove-waits", "writes that wait for a copy that is removed wait on"},
    [MUTATION_OLD_DIALS] = {"old-dials", "a new pair of hosts keeps the old secret (rule 7 of docs/internals/replication.md)"},
    [MUTATION_ANY_ADDRESS] = {"any-address", "below level 3, nobody checks the peer's address (rule 7 of docs/internals/replication.md)"},
    [MUTATION_OLD_LINK] = {"old-link", "a link that was set up for an earlier pair is kept (rule 7 of docs/internals/replication.md)"},
    [MUTATION_CACHE_TRUSTED] = {"cache-trusted", "a rebooted replica takes over from a VMM of an older release"},
    [MUTATION_NO_FUA] = {"no-fua", "writes have no FUA"},
    [MUTATION_EMPTY_FLUSH] = {"empty-flush", "a guest's flush goes through DRBD"},
    [MUTATION_OLD_RETURNS] = {"old-returns", "the replaced replica can still connect after the switch"},
    [MUTATION_SEED_COUNTS] = {"seed-counts", "the new replica counts from the switch on"},
    [MUTATION_CUT_UNLOGGED] = {"cut-unlogged", "the source disconnects before the log has the cut"},
    [MUTATION_FINAL_BEFORE_CUT] = {"final-before-cut", "the last snapshot is taken while DRBD is still connected"},
    [MUTATION_FINAL_UNDRAINED] = {"final-undrained", "the last snapshot does not wait for the writes under way"},
    [MUTATION_CLEAR_AFTER_FINAL] = {"clear-after-final", "the bitmap is cleared after the last snapshot"},
    [MUTATION_SEED_CACHED] = {"seed-cached", "the target reports data that is only in its cache"},
    [MUTATION_CHAIN_GAP] = {"chain-gap", "an interrupted version counts as the next base"},
    [MUTATION_STALE_SWITCH] = {"stale-switch", "the last round of one cut counts for the next"},
    [MUTATION_CUT_ONE_DISK] = {"cut-one-disk", "the replica of one disk moves without the VM's other disk"},
    [MUTATION_SOURCE_UNSAVED] = {"source-unsaved", "an unverified replica overwrites its source, which has no snapshot"},
    [MUTATION_RESYNC_CACHED] = {"resync-cached", "a resync goes on from its bitmap after its target has lost power"},
    [MUTATION_FALLBACK_DROPS] = {"fallback-drops", "a plain resync removes the replica that it replaces at once"},
    [MUTATION_READ_SKIPPED] = {"read-skipped", "a kept replica makes way for a rebuild before the other one was read"},
    [MUTATION_KEPT_REMOVED] = {"kept-removed", "a replaced replica is removed though a block is lost"},
    [MUTATION_KEPT_RESYNCS] = {"kept-resyncs", "a stale replica reconnects though a block is lost"},
    [MUTATION_RESYNC_GOES_ON] = {"resync-goes-on", "a resync goes on past a lost block that its target has"},
    [MUTATION_ANY_PROOF] = {"any-proof", "a snapshot repairs a block that has changed since"},
    [MUTATION_MARK_EARLY] = {"mark-early", "a marker is written before the log has the loss"},
    [MUTATION_MARKER_READS] = {"marker-reads", "a guest reads a marker as data"},
};

/* In some runs all power fails just when the first host has got the VM: what the image's end is on by then counts. */
static bool hurries(const struct sim *sim)
{
    return sim->kind == 1 && sim->dark_at == 0;
}

/* In others a VM without a host waits for long: hosts that were lost come back, and many snapshots are taken meanwhile, of
 * which the log hears late. */
bool sim_dawdles(const struct sim *sim)
{
    return sim->kind == 4;
}

static bool moves_replicas(const struct sim *sim)
{
    return sim->kind >= 6 && !sim->seeding;
}

/* Half of those runs are at the level of mixed releases, where the secret cannot change. */
static uint32_t level_of(const struct sim *sim)
{
    if (sim->mutation == MUTATION_SNAPSHOT_LOST) {
        return 1;
    }
    return moves_replicas(sim) && sim->seed / KIND_COUNT % 2 == 1 ? 2 : LEVEL_NEWEST;
}

/* The log infers from the machine version whether the VMM writes through. */
static uint32_t machine_of(const struct sim *sim)
{
    return sim->seeding || sim->mutation == MUTATION_CACHE_TRUSTED ? 4 : 2;
}

/* ---- all disks of the VM on one host ------------------------------------------------- */

static bool drained(const struct sim *sim, unsigned index)
{
    for (unsigned d = 0; d < sim->disk_count; d++) {
        if (!model_drained(&sim->disks[d].model, (int)index)) {
            return false;
        }
    }
    return true;
}

static void close_disks(struct sim *sim, unsigned index)
{
    for (unsigned d = 0; d < sim->disk_count; d++) {
        sim->disks[d].model.sides[index].held = false;
        sim->disks[d].model.sides[index].flushes = 0;
    }
}

static bool has_volumes(const struct sim *sim, unsigned index)
{
    for (unsigned d = 0; d < sim->disk_count; d++) {
        if (!sim->disks[d].model.sides[index].made) {
            return false;
        }
    }
    return true;
}

/* ---- the cluster's part ------------------------------------------------------------- */

static void boot(struct host *host, unsigned index)
{
    host->powered = true;
    host->boot++;
    (void)snprintf(host->run, sizeof(host->run), "run-%u-%u", index, host->boot);
}

static void incarnation_of(const struct host *host, char text[32])
{
    memcpy(text, host->run, sizeof(host->run));
}

static void host_up(struct sim *sim, unsigned index)
{
    struct host *host = &sim->hosts[index];
    char boot[32], run[32];
    (void)snprintf(boot, sizeof(boot), "boot-%u-%u", index,
                   sim->mutation == MUTATION_REBOOT_TRUSTED ? 0 : host->boot);
    incarnation_of(host, run);
    Drover__HostUp up = DROVER__HOST_UP__INIT;
    up.host_id = id_of(index);
    up.boot_id = boot;
    up.incarnation = run;
    up.memory_bytes = 64 * VM_MEMORY;
    up.cpus = 4;
    up.watchdog_ms = 1000;
    up.machine_newest = machine_of(sim);
    up.postcopy = true;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_HOST_UP;
    command.host_up = &up;
    (void)sim_commit(sim, &command);
    host->required = sim->log_count;
}

static void renew_leases(struct sim *sim)
{
    for (unsigned i = 0; i < MODEL_HOSTS; i++) {
        struct host *host = &sim->hosts[i];
        const Drover__HostRecord *record = cluster_state_host(sim->truth, id_of(i));
        char run[32];
        incarnation_of(host, run);
        if (!online(host)) {
            continue;
        }
        if (record->state != DROVER__HOST_STATE__HOST_STATE_UP || strcmp(record->incarnation, run) != 0) {
            if (chance(sim, 10)) {
                host_up(sim, i);
            }
            continue;
        }
        if (sim->step % 20 == 0) {
            host->lease_until = sim->step + LEASE;
            host->silent_since = sim->step;
            host->required = sim->log_count;
        }
    }
}

static void judge_deaths(struct sim *sim)
{
    for (unsigned i = 0; i < MODEL_HOSTS; i++) {
        struct host *host = &sim->hosts[i];
        const Drover__HostRecord *record = cluster_state_host(sim->truth, id_of(i));
        if (record->state != DROVER__HOST_STATE__HOST_STATE_UP ||
            sim->step - host->silent_since < DEATH || online(host)) {
            continue;
        }
        Drover__Proof proof = DROVER__PROOF__INIT;
        proof.kind = DROVER__PROOF_KIND__PROOF_LEASE_WATCHDOG;
        proof.detail = (char *)(uintptr_t) "silent";
        proof.lease_ms = 5000;
        proof.watchdog_ms = 1000;
        proof.margin_ms = 1000;
        proof.silent_ms = 60000;
        proof.leader_host_id = id_of((i + 1) % MODEL_HOSTS);
        proof.term = 1;
        Drover__HostDead dead = DROVER__HOST_DEAD__INIT;
        dead.host_id = id_of(i);
        dead.boot_id = record->boot_id;
        dead.incarnation = record->incarnation;
        dead.proof = &proof;
        Drover__Command command = DROVER__COMMAND__INIT;
        command.what_case = DROVER__COMMAND__WHAT_HOST_DEAD;
        command.host_dead = &dead;
        (void)sim_commit(sim, &command);
    }
}

/* An operator's choice that nobody has made. */
static void use_copy(struct sim *sim, unsigned index)
{
    Drover__DiskUse use = DROVER__DISK_USE__INIT;
    use.disk_id = sim->disks[0].id;
    use.host_id = id_of(index);
    use.half_filled = true;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_DISK_USE;
    command.disk_use = &use;
    (void)sim_commit(sim, &command);
}

/* The leader gives VMs only to hosts with a lease, and one that has booted gets none before the log knows of it. */
static bool is_known(const struct sim *sim, unsigned index)
{
    return strcmp(cluster_state_host(sim->truth, id_of(index))->incarnation, sim->hosts[index].run) == 0;
}

/* Any of these that the state lets have it, so that wrong ones are tried, too. */
static void place_vm(struct sim *sim)
{
    const Drover__VmRecord *vm = cluster_state_vm(sim->truth, sim->vm_id);
    unsigned index = (unsigned)model_random(&sim->random, MODEL_HOSTS);
    if (vm->owner_host_id != 0 || !online(&sim->hosts[index]) ||
        !chance(sim, sim->filled && hurries(sim) ? 1 : sim_dawdles(sim) ? 100 : 5) || !is_known(sim, index)) {
        return;
    }
    uint64_t epoch_high = vm->epoch_high;
    if (sim->mutation == MUTATION_ANY_COPY) {
        use_copy(sim, index); /* and the record is another one */
    }
    Drover__VmAssign assign = DROVER__VM_ASSIGN__INIT;
    assign.vm_id = sim->vm_id;
    assign.expected_epoch_high = epoch_high;
    assign.host_id = id_of(index);
    assign.why = (char *)(uintptr_t) "it is wanted";
    assign.machine = machine_of(sim);
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_VM_ASSIGN;
    command.vm_assign = &assign;
    (void)sim_commit(sim, &command);
}

/* The VM runs by the other host's copy alone. */
static bool is_given_up(const struct sim *sim)
{
    bool given_up = false;
    for (unsigned d = 0; d < sim->disk_count; d++) {
        const Drover__DiskRecord *disk = record_of(sim->truth, &sim->disks[d]);
        for (size_t i = 0; disk != NULL && i < disk->n_copies; i++) {
            given_up |= disk->copies[i]->given_up;
        }
    }
    return given_up;
}

static void begin_move(struct sim *sim)
{
    const Drover__VmRecord *vm = cluster_state_vm(sim->truth, sim->vm_id);
    unsigned index = (unsigned)model_random(&sim->random, MODEL_HOSTS);
    if (vm->owner_host_id == 0 || vm->migration != NULL || !chance(sim, is_given_up(sim) ? 10 : sim->seeding ? 300 : 100)) {
        return;
    }
    Drover__MigrationBegin begin = DROVER__MIGRATION_BEGIN__INIT;
    begin.vm_id = sim->vm_id;
    begin.expected_epoch = vm->epoch;
    begin.target_host_id = id_of(index);
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_MIGRATION_BEGIN;
    command.migration_begin = &begin;
    sim_trace(sim, "the VM is to move from %" PRIu64 " to %u", vm->owner_host_id - 1, index);
    (void)sim_commit(sim, &command);
}

/* ---- replica moves ----------------------------------------------------------------- */

static unsigned count_current(const Drover__DiskRecord *disk)
{
    unsigned count = 0;
    for (size_t i = 0; i < disk->n_copies; i++) {
        count += disk->copies[i]->state == DROVER__COPY_STATE__COPY_STATE_CURRENT;
    }
    return count;
}

/* As `disk move` or healing does, between any hosts, so that wrong moves are tried, too. */
static void move_replica(struct sim *sim)
{
    if (!moves_replicas(sim) || !chance(sim, 60)) {
        return;
    }
    unsigned from = (unsigned)model_random(&sim->random, MODEL_HOSTS);
    unsigned to = (from + 1 + (unsigned)model_random(&sim->random, MODEL_HOSTS - 1)) % MODEL_HOSTS;
    Drover__DiskPlace place = DROVER__DISK_PLACE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    place.disk_id = sim->disks[0].id;
    place.drop_host_id = id_of(from);
    place.add_host_id = id_of(to);
    command.what_case = DROVER__COMMAND__WHAT_DISK_PLACE;
    command.disk_place = &place;
    if (sim_commit(sim, &command) != 0) {
        return;
    }
    sim_trace(sim, "the replica moves from %u to %u", from, to);
    sim->counts->replica_moves++;
    /* A host that does not learn of the move dials again after each refusal. One that still has the disk open is left out: it
     * would need its lease. */
    if (!sim->disks[0].model.sides[from].primary && !chance(sim, 4)) {
        sim->hosts[from].outstays = true;
        sim->hosts[from].stale_until = level_of(sim) >= 3 ? sim->step + (unsigned)model_random(&sim->random, 600) : 0;
    }
    if (chance(sim, 3)) { /* the remaining host skips the states in between */
        sim->hosts[MODEL_HOSTS - from - to].stale_until = sim->step + (unsigned)model_random(&sim->random, LEASE);
    }
}

/*
 * A dropped replica gives up only when its successor is in sync, so a run in which it can block that one fails. Below level 3 it
 * stops at that very moment: an address is checked only after DRBD has connected, which is too late for a replica that is in sync
 * (the limit in docs/reference/limits.md).
 */
static void end_dialling(struct sim *sim)
{
    const Drover__DiskRecord *disk = record_of(sim->truth, sim->disks);
    for (unsigned i = 0; moves_replicas(sim) && i < MODEL_HOSTS && count_current(disk) == DISK_COPIES_MAX; i++) {
        struct host *host = &sim->hosts[i];
        const Drover__DiskCopy *copy = disk_copy(disk, id_of(i));
        host->outstays = false;
        if (level_of(sim) < 3 && copy != NULL && copy->state == DROVER__COPY_STATE__COPY_STATE_REMOVING &&
            sim->disks[0].model.sides[i].wants_link) {
            (void)model_order(&sim->disks[0].model, (int)i, &(struct disk_order){.kind = DISK_ORDER_DISCONNECT});
        }
    }
}

/* With a secret for each pair, two hosts connect only if the log has named each to the other. */
static void check_link(struct sim *sim, const struct disk_model *model)
{
    for (int i = 0; i < (int)MODEL_HOSTS && level_of(sim) >= 3; i++) {
        int peer = model_peer(model, i);
        if (peer >= 0 && peer != model->sides[i].peer) {
            sim_fail(sim, "host %d is connected with host %d, and the log has named host %d", i, peer, model->sides[i].peer);
        }
    }
}

/* At any level, a replica is reported as in sync only by the host that is connected with it. */
static void check_reported(struct sim *sim, const struct disk *disk, unsigned index, uint64_t copy_host_id)
{
    int peer = model_peer(&disk->model, (int)index);
    if (copy_host_id != 0 && copy_host_id != id_of(index) && (peer < 0 || id_of((unsigned)peer) != copy_host_id)) {
        sim_fail(sim, "host %u reports the replica on host %" PRIu64 " as in sync, and is connected with host %d", index,
             copy_host_id - 1, peer);
    }
}

/* ---- the guest --------------------------------------------------------------------- */

/* What it finds at a start: nothing that must be there is gone, and nothing that was gone is back. */
static void read_disk(struct sim *sim, struct disk *disk, unsigned index, bool arrives)
{
    const struct model_side *side = &disk->model.sides[index];
    for (unsigned i = 0; i < MODEL_BLOCKS; i++) {
        uint64_t value = model_version(side->value[i]);
        if (side->bad[i] || model_is_marker(side->value[i])) {
            continue;
        }
        /* Else it may be filled from one that had lost what was not flushed. */
        bool cut = sim->cut_at[index] >= disk->seen_at[i] || disk->current_at[index] == 0 ||
                   disk->current_at[index] > disk->seen_at[i];
        uint64_t least = arrives || !cut ? disk->seen[i] : disk->flushed[i];
        bool known = value == disk->seen[i] || value > disk->started[i] || value == disk->flushed[i];
        if (value < least || !known) {
            sim_fail(sim,
                 "on host %u block %u has version %" PRIu64 ", and %" PRIu64 " was %s (%s)", index, i,
                 value, least, cut ? "flushed" : "acknowledged", arrives ? "moved" : "started");
        }
        disk->seen[i] = disk->flushed[i] = value;
        disk->seen_at[i] = sim->step;
        disk->started[i] = sim->version;
    }
}

static void guest_reads(struct sim *sim, unsigned index, bool arrives)
{
    for (unsigned d = 0; d < sim->disk_count; d++) {
        if (arrives) {
            model_flush(&sim->disks[d].model, (int)index);
        }
        read_disk(sim, &sim->disks[d], index, arrives);
    }
}

/* The image is still flushed: that is another mutation's part. */
static bool skips_flush(const struct sim *sim)
{
    return sim->mutation == MUTATION_NO_FLUSH && sim->filled;
}

static bool is_open(const struct sim *sim, const struct disk *disk, unsigned index)
{
    const struct host *host = &sim->hosts[index];
    const Drover__DiskRecord *record = record_of(host->view, disk);
    struct disk_seen seen;
    model_seen(&disk->model, (int)index, &seen);
    seen.flushes += skips_flush(sim);
    return record != NULL && disk_plan_open(host->view, record, &seen, id_of(index));
}

static bool storage_open(const struct sim *sim, unsigned index)
{
    for (unsigned d = 0; d < sim->disk_count; d++) {
        if (!is_open(sim, &sim->disks[d], index)) {
            return false;
        }
    }
    return true;
}

static void guest_works(struct sim *sim, unsigned d, unsigned index)
{
    struct host *host = &sim->hosts[index];
    struct disk *disk = &sim->disks[d];
    const struct model_side *side = &disk->model.sides[index];
    uint64_t *issued = host->vmm.issued[d];
    unsigned block = (unsigned)model_random(&sim->random, MODEL_BLOCKS);
    if (sim->step >= host->vmm.lease_until) {
        return; /* frozen: it does not see its answers either */
    }
    for (unsigned i = 0; i < MODEL_BLOCKS; i++) {
        if (issued[i] != 0 && model_acknowledged(&disk->model, (int)index, i)) {
            disk->seen[i] = disk->acknowledged[i] = issued[i];
            disk->flushed[i] = sim->seeding ? disk->seen[i] : disk->flushed[i];
            disk->seen_at[i] = sim->step;
            issued[i] = 0;
        }
    }
    bool stands = host->taker.phase == TAKER_DRAINS || sim->step < host->drains_until ||
                  (host->taker.phase == TAKER_WAITS && sim->mutation != MUTATION_SNAPSHOT_EARLY);
    if (!stands && !host->vmm.leaves && !disk->cold[block] && issued[block] == 0 &&
        model_write(&disk->model, (int)index, block, sim->version + 1)) {
        issued[block] = ++sim->version;
    }
    if (sim->mutation == MUTATION_EMPTY_FLUSH && chance(sim, 10)) {
        model_empty_flush(&disk->model, (int)index);
    }
    if (side->flush_hangs) {
        sim_fail(sim, "a flush on host %u never ends", index);
    }
    if (!sim->seeding && chance(sim, 10) && model_drained(&disk->model, (int)index) && !side->suspended &&
        (!side->dead || side->dataless)) {
        model_flush(&disk->model, (int)index);
        memcpy(disk->flushed, disk->seen, sizeof(disk->flushed));
    }
}

static void state_started(struct sim *sim, unsigned index, uint64_t epoch)
{
    char run[32];
    incarnation_of(&sim->hosts[index], run);
    Drover__VmStarted started = DROVER__VM_STARTED__INIT;
    started.vm_id = sim->vm_id;
    started.epoch = epoch;
    started.host_id = id_of(index);
    started.incarnation = run;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_VM_STARTED;
    command.vm_started = &started;
    sim_propose(sim, (int)index, &command);
}

static void state_ready(struct sim *sim, unsigned index, uint64_t next_epoch)
{
    char run[32];
    incarnation_of(&sim->hosts[index], run);
    Drover__MigrationReady ready = DROVER__MIGRATION_READY__INIT;
    ready.vm_id = sim->vm_id;
    ready.next_epoch = next_epoch;
    ready.host_id = id_of(index);
    ready.incarnation = run;
    ready.uri = (char *)(uintptr_t) "handed:10.0.0.1:7400";
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_MIGRATION_READY;
    command.migration_ready = &ready;
    sim_propose(sim, (int)index, &command);
}

/* The guest leaves: with nothing under way, and from one moment to the next. */
static void hand_over(struct sim *sim, unsigned from, const Drover__Migration *migration)
{
    unsigned to = (unsigned)migration->target_host_id - 1;
    struct host *source = &sim->hosts[from], *target = &sim->hosts[to];
    char run[32];
    if (target->vmm.state != GUEST_ARRIVES || target->vmm.epoch != migration->next_epoch ||
        !online(source) || !online(target) || !settled(sim, target) ||
        sim->step >= source->vmm.lease_until || !drained(sim, from) ||
        migration->phase != DROVER__MIGRATION_PHASE__MIGRATION_PHASE_READY || !storage_open(sim, to) ||
        !chance(sim, 10)) {
        return;
    }
    for (unsigned i = 0; i < SIM_DISKS * MODEL_BLOCKS; i++) {
        if (source->vmm.issued[i / MODEL_BLOCKS][i % MODEL_BLOCKS] != 0) {
            return;
        }
    }
    guest_reads(sim, to, true);
    source->vmm.state = GUEST_ENDS;
    target->vmm.state = GUEST_RUNS;
    sim->counts->migrations++;
    sim_trace(sim, "the VM moves from %u to %u", from, to);
    incarnation_of(target, run);
    Drover__MigrationDone done = DROVER__MIGRATION_DONE__INIT;
    done.vm_id = sim->vm_id;
    done.next_epoch = migration->next_epoch;
    done.host_id = id_of(to);
    done.incarnation = run;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_MIGRATION_DONE;
    command.migration_done = &done;
    (void)sim_commit(sim, &command);
}

static void abort_move(struct sim *sim, unsigned index, const Drover__Migration *migration,
                       Drover__MigrationAbortBy by)
{
    char run[32];
    incarnation_of(&sim->hosts[index], run);
    Drover__MigrationAbort end = DROVER__MIGRATION_ABORT__INIT;
    end.vm_id = sim->vm_id;
    end.next_epoch = migration->next_epoch;
    end.host_id = id_of(index);
    end.incarnation = run;
    end.by = by;
    end.reason = (char *)(uintptr_t) "it takes too long";
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_MIGRATION_ABORT;
    command.migration_abort = &end;
    (void)sim_commit(sim, &command);
}

/* The VM's program on this side of a migration has ended. */
static void without_vmm(struct sim *sim, unsigned index, const Drover__Migration *migration, bool owns)
{
    bool ready = migration->phase == DROVER__MIGRATION_PHASE__MIGRATION_PHASE_READY;
    bool refused = sim->hosts[index].refused_epoch == migration->next_epoch;
    if (owns) {
        abort_move(sim, index, migration,
                   migration->target_dead
                       ? DROVER__MIGRATION_ABORT_BY__MIGRATION_ABORT_BY_SOURCE_AFTER_TARGET_DIED
                       : DROVER__MIGRATION_ABORT_BY__MIGRATION_ABORT_BY_SOURCE);
    } else if (migration->target_host_id == id_of(index) && ready) {
        abort_move(sim, index, migration,
                   refused ? DROVER__MIGRATION_ABORT_BY__MIGRATION_ABORT_BY_TARGET
                           : DROVER__MIGRATION_ABORT_BY__MIGRATION_ABORT_BY_TARGET_UNSURE);
    }
}

static int state_stopped(struct sim *sim, unsigned index, uint64_t epoch)
{
    char run[32];
    Drover__VmStopped stopped = DROVER__VM_STOPPED__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    incarnation_of(&sim->hosts[index], run);
    stopped.vm_id = sim->vm_id;
    stopped.epoch = epoch;
    stopped.host_id = id_of(index);
    stopped.incarnation = run;
    command.what_case = DROVER__COMMAND__WHAT_VM_STOPPED;
    command.vm_stopped = &stopped;
    return sim_commit(sim, &command);
}

/* The host's storage does not have the disk any more, and another host's has. */
static bool lost_disk(const struct sim *sim, unsigned index)
{
    bool lost = false;
    for (unsigned d = 0; d < sim->disk_count; d++) {
        const struct disk *disk = &sim->disks[d];
        struct disk_seen seen;
        model_seen(&disk->model, (int)index, &seen);
        lost |= !is_open(sim, disk, index) && disk_plan_lost(record_of(sim->hosts[index].view, disk), &seen, id_of(index));
    }
    return lost;
}

/* The VM there waits for the host's own storage. */
static bool fails(const struct sim *sim, const struct replica *replica)
{
    return replica->fails_since != 0 && sim->step >= replica->fails_since + 20;
}

static void run_vmm(struct sim *sim, unsigned index)
{
    struct host *host = &sim->hosts[index];
    struct vmm *vmm = &host->vmm;
    const Drover__VmRecord *vm = cluster_state_vm(host->view, sim->vm_id);
    if (!host->powered || vm == NULL) {
        return;
    }
    const Drover__Migration *migration = vm->migration;
    bool owns = vm->owner_host_id == id_of(index);
    bool comes = migration != NULL && migration->target_host_id == id_of(index) && !migration->target_dead;
    uint64_t epoch = owns ? vm->epoch : comes ? migration->next_epoch : 0;
    if (vmm->state != GUEST_NONE && vmm->epoch != epoch && vmm->epoch < vm->epoch_high + 1 &&
        settled(sim, host)) {
        vmm->state = GUEST_ENDS;
    }
    if (vmm->state != GUEST_NONE && vmm->epoch == epoch && settled(sim, host)) {
        vmm->lease_until = host->lease_until;
    }
    if (vmm->state == GUEST_ENDS && drained(sim, index)) {
        *vmm = (struct vmm){0};
        close_disks(sim, index);
    }
    if (vmm->state == GUEST_NONE && epoch != 0 && epoch != host->refused_epoch && settled(sim, host) && storage_open(sim, index) &&
        (owns ? migration == NULL : true) && chance(sim, 5)) {
        *vmm = (struct vmm){.state = comes ? GUEST_ARRIVES : GUEST_RUNS,
                            .epoch = epoch,
                            .lease_until = host->lease_until,
                            .waits_until = sim->step + ARRIVAL};
        for (unsigned d = 0; d < sim->disk_count; d++) {
            sim->disks[d].model.sides[index].held = true;
        }
        sim_trace(sim, "host %u: a VMM %s, epoch %" PRIu64, index, comes ? "waits" : "starts", epoch);
        if (!comes) {
            guest_reads(sim, index, false);
            sim->counts->starts++;
        }
    }
    if (owns && migration == NULL && vmm->state == GUEST_NONE && settled(sim, host) && online(host) &&
        lost_disk(sim, index) && chance(sim, 20)) {
        host->refused_epoch = epoch;
        (void)state_stopped(sim, index, epoch);
    }
    if (migration != NULL && vmm->state == GUEST_NONE && settled(sim, host) && online(host) && chance(sim, 20)) {
        without_vmm(sim, index, migration, owns);
    }
    if (vmm->state == GUEST_ARRIVES && comes && settled(sim, host) &&
        migration->phase != DROVER__MIGRATION_PHASE__MIGRATION_PHASE_READY && chance(sim, 10)) {
        state_ready(sim, index, epoch);
    }
    bool in_vain = vmm->state == GUEST_ARRIVES && sim->step >= vmm->waits_until;
    if (vmm->state == GUEST_ARRIVES && settled(sim, host) && (chance(sim, 500) || in_vain)) {
        vmm->state = GUEST_ENDS;
        host->refused_epoch = vmm->epoch;
    }
    vmm->leaves_since = migration != NULL ? vmm->leaves_since : 0;
    vmm->leaves = migration != NULL && (vmm->leaves || chance(sim, 30));
    if (vmm->state == GUEST_RUNS) {
        for (unsigned d = 0; d < sim->disk_count; d++) {
            guest_works(sim, d, index);
        }
        if (owns && vm->started_epoch != vm->epoch && settled(sim, host) && chance(sim, 10)) {
            state_started(sim, index, vm->epoch);
        }
        if (owns && migration != NULL && settled(sim, host)) {
            hand_over(sim, index, migration);
            vmm->leaves_since = vmm->leaves_since != 0 ? vmm->leaves_since : sim->step;
            if (vmm->state == GUEST_RUNS &&
                (chance(sim, 300) || sim->step >= vmm->leaves_since + ARRIVAL)) {
                abort_move(sim, index, migration, DROVER__MIGRATION_ABORT_BY__MIGRATION_ABORT_BY_SOURCE);
            }
        }
    }
}

/* ---- the first disk's image ---------------------------------------------------------- */

/* Any host, so that wrong ones are tried, too. */
static void begin_fill(struct sim *sim)
{
    const Drover__DiskRecord *disk = record_of(sim->truth, sim->disks);
    if (!sim->filled && disk->image_id == 0) { /* the last host with the task has done it */
        const struct host *host = &sim->hosts[sim->filling];
        sim->filled = true;
        struct disk *first = &sim->disks[0];
        for (unsigned i = 0; i < MODEL_BLOCKS; i++) {
            first->seen[i] = first->flushed[i] = first->acknowledged[i] = host->image[i];
            first->seen_at[i] = sim->step;
            first->started[i] = sim->version;
        }
    }
    sim->filling = disk->task != NULL ? (unsigned)disk->task->host_id - 1 : sim->filling;
    if (disk->image_id == 0 || disk->task != NULL || !chance(sim, 5)) {
        return;
    }
    Drover__DiskTaskBegin task = DROVER__DISK_TASK_BEGIN__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    task.disk_id = sim->disks[0].id;
    task.kind = DROVER__DISK_TASK_KIND__DISK_TASK_KIND_FILL;
    task.host_id = id_of((unsigned)model_random(&sim->random, MODEL_HOSTS));
    command.what_case = DROVER__COMMAND__WHAT_DISK_TASK_BEGIN;
    command.disk_task_begin = &task;
    (void)sim_commit(sim, &command);
}

static void state_filled(struct sim *sim, unsigned index)
{
    char run[32];
    Drover__DiskTaskEnd end = DROVER__DISK_TASK_END__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    incarnation_of(&sim->hosts[index], run);
    end.disk_id = sim->disks[0].id;
    end.index = sim->hosts[index].filler.index;
    end.host_id = id_of(index);
    end.incarnation = run;
    command.what_case = DROVER__COMMAND__WHAT_DISK_TASK_END;
    command.disk_task_end = &end;
    sim_propose(sim, (int)index, &command);
}

/* One write after the other, then a flush, as the tool does. */
static void write_image(struct sim *sim, unsigned index)
{
    struct filler *filler = &sim->hosts[index].filler;
    for (unsigned i = 0; i < MODEL_BLOCKS; i++) {
        if (filler->issued[i] == 0 && model_write(&sim->disks[0].model, (int)index, i, sim->version + 1)) {
            filler->issued[i] = ++sim->version;
        }
        if (filler->issued[i] == 0 || !model_acknowledged(&sim->disks[0].model, (int)index, i)) {
            filler->over = sim->mutation == MUTATION_FILL_EARLY;
            return;
        }
    }
    model_flush(&sim->disks[0].model, (int)index);
    memcpy(sim->hosts[index].image, filler->issued, sizeof(filler->issued));
    filler->over = true;
    sim->disks[0].model.sides[index].held = false;
    sim->disks[0].model.sides[index].flushes = 0;
}

static void run_filler(struct sim *sim, unsigned index)
{
    struct host *host = &sim->hosts[index];
    struct filler *filler = &host->filler;
    const Drover__DiskRecord *disk = record_of(host->view, sim->disks);
    const Drover__DiskTask *task = disk != NULL ? disk->task : NULL;
    bool own = task != NULL && task->host_id == id_of(index) && strcmp(task->incarnation, host->run) == 0;
    if (!host->powered) {
        return;
    }
    if (filler->index != 0 && (!own || task->index != filler->index)) {
        if (model_drained(&sim->disks[0].model, (int)index)) { /* it is killed, and its device closes then */
            *filler = (struct filler){0};
            sim->disks[0].model.sides[index].held = false;
            sim->disks[0].model.sides[index].flushes = 0;
        }
    } else if (own && filler->index == 0 && is_open(sim, sim->disks, index)) {
        filler->index = task->index;
        sim->disks[0].model.sides[index].held = true;
    } else if (filler->index != 0 && !filler->over) {
        write_image(sim, index);
    } else if (filler->index != 0 && (is_open(sim, sim->disks, index) || sim->mutation == MUTATION_FILL_CACHED) &&
               chance(sim, hurries(sim) ? 1 : 10)) {
        state_filled(sim, index);
    }
}

/* ---- snapshots ----------------------------------------------------------------------- */

static void order_snapshot(struct sim *sim)
{
    const Drover__DiskRecord *disk = record_of(sim->truth, sim->disks);
    char name[32], uid[32];
    if (!chance(sim, sim_dawdles(sim) ? 30 : 150)) {
        return;
    }
    Drover__Command command = DROVER__COMMAND__INIT;
    const Drover__DiskSnapshot *first = NULL;
    for (size_t i = 0; i < disk->n_snapshots && first == NULL; i++) {
        bool over = sim_dawdles(sim) && snapshot_is_removed(disk->snapshots[i]); /* a lost host has it still */
        first = disk->snapshots[i]->automatic || over ? NULL : disk->snapshots[i];
    }
    if (sim_dawdles(sim) && first != NULL && snapshot_is_taking(first)) {
        return;
    }
    if (first != NULL) { /* one is enough to look at */
        Drover__SnapshotDelete delete = DROVER__SNAPSHOT_DELETE__INIT;
        delete.snapshot_id = first->snapshot_id;
        command.what_case = DROVER__COMMAND__WHAT_SNAPSHOT_DELETE;
        command.snapshot_delete = &delete;
        (void)sim_commit(sim, &command);
        return;
    }
    Drover__SnapshotTake take = DROVER__SNAPSHOT_TAKE__INIT;
    (void)snprintf(name, sizeof(name), "s%u", sim->step);
    (void)snprintf(uid, sizeof(uid), "%016x", sim->step);
    take.vm_id = sim->vm_id;
    take.name = name;
    take.uid = uid;
    command.what_case = DROVER__COMMAND__WHAT_SNAPSHOT_TAKE;
    command.snapshot_take = &take;
    (void)sim_commit(sim, &command);
}

static bool is_hourly(const struct sim *sim)
{
    return sim->seed % (sim->seeding ? 45 : 3) == 0;
}

static uint64_t room_enough(const void *owner, uint64_t host_id, uint64_t pool_id)
{
    (void)owner;
    (void)host_id;
    return 0;
}

static uint64_t always_written(const void *owner, const Drover__VmRecord *vm)
{
    const struct sim *sim = owner;
    (void)vm;
    return sim->step;
}

static unsigned count_hourly(const Drover__DiskRecord *disk)
{
    unsigned count = 0;
    for (size_t i = 0; i < disk->n_snapshots; i++) {
        count += disk->snapshots[i]->automatic && snapshot_is_taken(disk->snapshots[i]);
    }
    return count;
}

/* The leader's part, as decide/storage/snapshot_schedule.h has it. */
static void order_hourly(struct sim *sim)
{
    const struct snapshot_seen seen = {room_enough, always_written, sim};
    const struct daily_schedule_clock clock = {.now_unix_ms = UNIX_MS + sim->step * STEP_MS};
    struct snapshot_chore chore;
    char name[32], uid[32];
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__SnapshotTake take = DROVER__SNAPSHOT_TAKE__INIT;
    Drover__SnapshotDelete delete = DROVER__SNAPSHOT_DELETE__INIT;
    snapshot_schedule_next(sim->truth, &seen, &clock, 0, &chore);
    if (chore.kind == SNAPSHOT_CHORE_TAKE) {
        (void)snprintf(name, sizeof(name), "hourly-%u", sim->step);
        (void)snprintf(uid, sizeof(uid), "%016x", sim->step);
        take.vm_id = chore.vm_id;
        take.name = name;
        take.uid = uid;
        take.automatic = &chore.mark;
        command.what_case = DROVER__COMMAND__WHAT_SNAPSHOT_TAKE;
        command.snapshot_take = &take;
    } else if (chore.kind == SNAPSHOT_TASK_DELETE) {
        delete.snapshot_id = chore.snapshot_id;
        command.what_case = DROVER__COMMAND__WHAT_SNAPSHOT_DELETE;
        command.snapshot_delete = &delete;
    }
    if (chore.kind != SNAPSHOT_CHORE_NONE && sim_commit(sim, &command) != 0) {
        sim_fail(sim, "an hourly snapshot was ordered that the log refuses");
    }
    /* It comes back with all that it had, and they go one after the other. */
    bool is_back = sim->back_at != 0 && sim->step < sim->back_at + HOURLY_MOST;
    if (!is_back && count_hourly(record_of(sim->truth, sim->disks)) > HOURLY_MOST) {
        sim_fail(sim, "more hourly snapshots are kept than a day has");
    }
}

/* That of this snapshot, or else the oldest. */
static struct shot *shot_of(struct host *host, uint64_t id)
{
    struct shot *shot = host->shots;
    for (unsigned i = 1; i < SIM_SHOTS && shot->id != id; i++) {
        shot = host->shots[i].id == id || host->shots[i].id < shot->id ? &host->shots[i] : shot;
    }
    return shot;
}

static void take_shot(struct sim *sim, unsigned index, uint64_t id)
{
    struct shot *shot = shot_of(&sim->hosts[index], id);
    sim_trace(sim, "host %u takes snapshot %" PRIu64, index, id);
    shot->id = id;
    for (unsigned d = 0; d < sim->disk_count; d++) {
        const Drover__DiskSnapshot *snapshot = snapshot_find(record_of(sim->truth, &sim->disks[d]), id);
        const Drover__SnapshotCopy *copy = snapshot != NULL ? snapshot_copy(snapshot, id_of(index)) : NULL;
        if (copy != NULL && copy->state == DROVER__SNAPSHOT_STATE__SNAPSHOT_STATE_TAKEN) {
            sim_fail(sim, "snapshot %" PRIu64 " is kept on host %u, and taken anew there", id, index);
        }
        memcpy(shot->value[d], sim->disks[d].model.sides[index].value, sizeof(shot->value[d]));
        sim_sectors_take(sim, d, index, id);
    }
}

static void say_gone(struct sim *sim, unsigned index, uint64_t snapshot_id)
{
    char run[32];
    Drover__SnapshotGone gone = DROVER__SNAPSHOT_GONE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    incarnation_of(&sim->hosts[index], run);
    gone.snapshot_id = snapshot_id;
    gone.host_id = id_of(index);
    gone.incarnation = run;
    command.what_case = DROVER__COMMAND__WHAT_SNAPSHOT_GONE;
    command.snapshot_gone = &gone;
    sim_propose(sim, (int)index, &command);
}

static bool blocks_differ(const uint64_t a[MODEL_BLOCKS], const uint64_t b[MODEL_BLOCKS])
{
    bool differ = false;
    for (unsigned i = 0; i < MODEL_BLOCKS; i++) {
        differ |= model_differ(a[i], b[i]);
    }
    return differ;
}

/* All hosts that the log says have it, have the same. */
static void check_shots(struct sim *sim, unsigned d, unsigned leader, uint64_t id)
{
    const Drover__DiskRecord *disk = record_of(sim->truth, &sim->disks[d]);
    const Drover__DiskSnapshot *snapshot = snapshot_find(disk, id);
    const struct shot *own = shot_of(&sim->hosts[leader], id);
    for (size_t i = 0; snapshot != NULL && i < snapshot->n_copies; i++) {
        unsigned index = (unsigned)snapshot->copies[i]->host_id - 1;
        const struct shot *shot = shot_of(&sim->hosts[index], id);
        if (snapshot->copies[i]->state == DROVER__SNAPSHOT_STATE__SNAPSHOT_STATE_TAKEN &&
            (shot->id != id || blocks_differ(shot->value[d], own->value[d]))) {
            sim_fail(sim, "snapshot %" PRIu64 " on host %u is another one than on host %u", id, index, leader);
        }
        sim->counts->shots += index != leader && snapshot->copies[i]->state == DROVER__SNAPSHOT_STATE__SNAPSHOT_STATE_TAKEN;
    }
}

static void tell_taken(struct sim *sim, unsigned index)
{
    struct taker *taker = &sim->hosts[index].taker;
    char run[32];
    uint64_t host_ids[MODEL_HOSTS + 1] = {id_of(index)};
    Drover__SnapshotTaken taken = DROVER__SNAPSHOT_TAKEN__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    incarnation_of(&sim->hosts[index], run);
    taken.snapshot_id = taker->task.snapshot_id;
    taken.host_id = id_of(index);
    taken.incarnation = run;
    taken.still = !taker->task.order.writes;
    taken.epoch_high = taker->task.epoch_high;
    taken.problem = (char *)(uintptr_t)(taker->failed ? "writes took too long to end" : "");
    taken.host_ids = host_ids;
    taken.n_host_ids = 1;
    for (unsigned i = 0; i < MODEL_HOSTS; i++) {
        if (taker->taken[i]) {
            host_ids[taken.n_host_ids++] = id_of(i);
        }
    }
    command.what_case = DROVER__COMMAND__WHAT_SNAPSHOT_TAKEN;
    command.snapshot_taken = &taken;
    if (sim_commit(sim, &command) == 0) {
        for (unsigned d = 0; d < sim->disk_count; d++) {
            check_shots(sim, d, index, taker->task.snapshot_id);
        }
        taker->seen_to_id = taker->task.snapshot_id;
    }
    taker->phase = TAKER_IDLE;
}

/* Writes stand, and have ended. */
static void take_all(struct sim *sim, unsigned index)
{
    struct taker *taker = &sim->hosts[index].taker;
    bool alike = true;
    for (unsigned d = 0; d < sim->disk_count; d++) {
        const struct disk_model *model = &sim->disks[d].model;
        struct disk_seen seen;
        model_seen(model, (int)index, &seen);
        alike &= seen.link == DISK_LINK_CONNECTED && seen.own == DISK_DATA_WHOLE && seen.other == DISK_DATA_WHOLE &&
                 (taker->task.order.writes || !model_other_primary(model, (int)index) || sim->mutation == MUTATION_SNAPSHOT_OPEN);
    }
    take_shot(sim, index, taker->task.snapshot_id);
    for (size_t i = 0; alike && i < taker->task.host_count; i++) {
        if (snapshot_plan_is_peer(sim->hosts[index].view, &taker->task, id_of(index), taker->task.host_ids[i])) {
            taker->takes_at[taker->task.host_ids[i] - 1] = sim->step + 1 + (unsigned)model_random(&sim->random, 30);
        }
    }
    taker->phase = TAKER_WAITS;
}

static bool serves(const struct sim *sim, unsigned index, const struct taker *taker)
{
    const struct host *host = &sim->hosts[index];
    const struct snapshot_task *own = host->taker.phase != TAKER_IDLE ? &host->taker.task : NULL;
    if (sim->mutation == MUTATION_SNAPSHOT_AGAIN) {
        return host->applied >= taker->index && (own == NULL || own->snapshot_id != taker->task.snapshot_id);
    }
    return snapshot_plan_serves(host->view, id_of(index), own, host->taker.seen_to_id, taker->task.order.uid, taker->index);
}

static void wait_for_others(struct sim *sim, unsigned index)
{
    struct taker *taker = &sim->hosts[index].taker;
    bool all = true;
    for (unsigned i = 0; i < MODEL_HOSTS; i++) {
        if (taker->takes_at[i] != 0 && sim->step >= taker->takes_at[i]) {
            taker->takes_at[i] = 0;
            if (online(&sim->hosts[i]) && online(&sim->hosts[index]) && !device_is_dead(sim, i) &&
                has_volumes(sim, i) && serves(sim, i, taker)) {
                take_shot(sim, i, taker->task.snapshot_id);
                taker->taken[i] = true;
            }
        }
        all = all && taker->takes_at[i] == 0;
    }
    if (all || sim->step >= taker->until) {
        taker->phase = TAKER_TELLS;
    }
}

/* All that are to have it, whatever their copies are like by now. */
static void ask_all(const struct sim *sim, unsigned index, struct snapshot_task *task)
{
    const Drover__DiskRecord *disk = record_of(sim->hosts[index].view, sim->disks);
    const Drover__DiskSnapshot *snapshot = snapshot_find(disk, task->snapshot_id);
    task->host_count = 0;
    for (size_t i = 0; snapshot != NULL && i < snapshot->n_copies; i++) {
        if (snapshot->copies[i]->host_id != id_of(index)) {
            task->host_ids[task->host_count++] = snapshot->copies[i]->host_id;
        }
    }
}

/* In some runs it is the worst one: when a host that was lost is just reached again. */
static bool is_moment(struct sim *sim, unsigned index)
{
    return !sim_dawdles(sim) || sim->hosts[index].taker.task.order.writes || model_other_primary(&sim->disks[0].model, (int)index) ||
           chance(sim, 15);
}

static void run_snapshots(struct sim *sim, unsigned index)
{
    struct host *host = &sim->hosts[index];
    struct taker *taker = &host->taker;
    if (!host->powered) {
        return;
    }
    if (taker->phase == TAKER_IDLE && settled(sim, host) && chance(sim, 5)) {
        struct snapshot_task task;
        snapshot_plan_next(host->view, id_of(index), host->run, taker->seen_to_id, &task);
        if (sim->mutation == MUTATION_SNAPSHOT_OPEN && task.kind == SNAPSHOT_TASK_TAKE) {
            ask_all(sim, index, &task);
        }
        if (task.kind == SNAPSHOT_TASK_REMOVE) {
            say_gone(sim, index, task.snapshot_id);
        } else if (task.kind == SNAPSHOT_TASK_GIVE_UP) {
            *taker = (struct taker){.phase = TAKER_TELLS, .task = task, .failed = true, .seen_to_id = taker->seen_to_id};
        } else if (task.kind == SNAPSHOT_TASK_TAKE) {
            *taker = (struct taker){.phase = TAKER_DRAINS, .task = task, .index = host->applied, .until = sim->step + LEASE / 3, .seen_to_id = taker->seen_to_id};
        }
    } else if (taker->phase == TAKER_DRAINS && sim->step >= taker->until) {
        taker->failed = true;
        taker->phase = TAKER_TELLS;
    } else if (taker->phase == TAKER_DRAINS && !device_is_dead(sim, index) && drained(sim, index) && is_moment(sim, index)) {
        take_all(sim, index);
    } else if (taker->phase == TAKER_WAITS) {
        wait_for_others(sim, index);
    } else if (taker->phase == TAKER_TELLS && online(host) && chance(sim, !sim_dawdles(sim) ? 5 : taker->task.order.writes ? 40 : 12)) {
        tell_taken(sim, index);
    }
}

/* ---- the host's plan ----------------------------------------------------------------- */

static void say(struct sim *sim, struct disk *disk, unsigned index, const struct disk_word *word)
{
    struct replica *replica = &disk->replicas[index];
    if (word->kind == DISK_WORD_NONE || sim->step < replica->word_again) {
        return;
    }
    char *run = sim->hosts[index].run;
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__DiskVerified verified = DROVER__DISK_VERIFIED__INIT;
    Drover__DiskMade made = DROVER__DISK_MADE__INIT;
    Drover__DiskReady ready = DROVER__DISK_READY__INIT;
    Drover__DiskGone gone = DROVER__DISK_GONE__INIT;
    Drover__DiskCurrent current = DROVER__DISK_CURRENT__INIT;
    Drover__DiskBehind behind = DROVER__DISK_BEHIND__INIT;
    replica->word_again = sim->step + 10;
#define WORD(field, WHAT)                                                                          \
    field.disk_id = disk->id;                                                                      \
    field.host_id = id_of(index);                                                                  \
    field.incarnation = run;                                                                       \
    command.what_case = DROVER__COMMAND__WHAT_DISK_##WHAT;                                         \
    command.disk_##field = &field
    switch (word->kind) {
    case DISK_WORD_COMPARED:
        verified.verify_index = disk->model.sides[index].compare_index;
        verified.differs_bytes = disk->model.sides[index].differing;
        sim->counts->verified++;
        WORD(verified, VERIFIED);
        break;
    case DISK_WORD_MADE:
        made.changed_index = word->changed_index;
        WORD(made, MADE);
        break;
    case DISK_WORD_READY:
        ready.changed_index = word->changed_index;
        ready.inconsistent = word->inconsistent || sim->mutation == MUTATION_SOURCE_UNSAVED;
        WORD(ready, READY);
        break;
    case DISK_WORD_GONE:
        gone.changed_index = level_of(sim) >= 3 ? word->changed_index : 0;
        WORD(gone, GONE);
        break;
    case DISK_WORD_CURRENT:
        current.copy_host_id = word->copy_host_id;
        current.changed_index = word->changed_index;
        sim->counts->fills += word->copy_host_id != 0;
        check_reported(sim, disk, index, word->copy_host_id);
        WORD(current, CURRENT);
        break;
    default:
        behind.copy_host_id = word->copy_host_id;
        behind.why = (char *)(uintptr_t)word->why;
        WORD(behind, BEHIND);
        break;
    }
    sim->counts->given_up += word->kind == DISK_WORD_BEHIND && word->copy_host_id == id_of(index);
    sim_trace(sim, "host %u, disk %" PRIu64 ": says %d about the replica on host %d", index, disk->id, (int)word->kind,
              (int)word->copy_host_id - 1);
    sim_propose(sim, (int)index, &command);
}

/* One rule broken: outside of the product's code, in what it sees or asks for. */
static void mutate(struct sim *sim, unsigned index, const Drover__DiskRecord *record, struct disk_seen *seen, struct disk_plan *plan)
{
    if (plan == NULL) {
        if (sim->mutation == MUTATION_CURRENT_EARLY && seen->link == DISK_LINK_CONNECTED) {
            seen->other = seen->own; /* also while it is being filled */
        }
        const Drover__ReplicaMoveRecord *move = record->move;
        if (sim->mutation == MUTATION_SEED_COUNTS && move != NULL && move->phase == REPLICA_MOVE_PHASE(SWITCHED) &&
            seen->link == DISK_LINK_CONNECTED) {
            seen->other = seen->own;
        }
        if (sim->mutation == MUTATION_CONNECT_EARLY) {
            seen->primary = seen->leads = seen->primary && seen->own != DISK_DATA_OLD && seen->held;
        }
        if (skips_flush(sim)) {
            seen->flushes = 1;
        }
        if (sim->mutation == MUTATION_ANY_ADDRESS) {
            seen->intruder = NULL;
        }
        if (sim->mutation == MUTATION_OLD_LINK) {
            seen->pair_index = record->pair_index;
        }
        return;
    }
    if (sim->mutation == MUTATION_RESUME_EARLY && seen->suspended && sim->hosts[index].vmm.state == GUEST_RUNS) {
        plan->order.kind = DISK_ORDER_RESUME;
    }
    if (sim->mutation == MUTATION_NO_LEAD) {
        plan->order.discard = false;
    }
    if (sim->mutation == MUTATION_REMOVE_WAITS && sim->removing && plan->order.kind == DISK_ORDER_RESUME) {
        plan->order.kind = DISK_ORDER_DEMOTE;
    }
}

static uint64_t since(const struct sim *sim, uint64_t before, bool holds)
{
    return !holds ? 0 : before != 0 ? before : sim->step;
}

/* As droverd, a host makes no new plan while nothing has changed and no time is awaited. Padding can only cause a new one. */
static bool is_same_look(const struct idle_look *last, const struct idle_look *now)
{
    return last->valid && last->applied == now->applied && last->boot == now->boot && last->settled == now->settled &&
           memcmp((const uint8_t *)&last->seen, (const uint8_t *)&now->seen, sizeof(now->seen)) == 0;
}

/* DRBD drops a link just after its resync, and a restarted droverd knows nothing of either. */
static void forget_resync(struct sim *sim, struct disk *disk, unsigned index)
{
    const struct model_side *side = &disk->model.sides[index];
    const Drover__DiskCopy *copy = disk_copy(record_of(sim->hosts[index].view, disk), id_of(index));
    if (sim->seed % 5 == 4 && sim->step % 64 == 0 && level_of(sim) >= 4 && side->wants_link && side->data == DISK_DATA_WHOLE &&
        copy != NULL && copy->state == DROVER__COPY_STATE__COPY_STATE_FILLING) {
        sim_trace(sim, "host %u forgets the resync of disk %" PRIu64, index, disk->id);
        (void)model_order(&disk->model, (int)index, &(struct disk_order){.kind = DISK_ORDER_DISCONNECT});
        disk->replicas[index].ready_index = 0;
    }
}

static struct disk_seen see(const struct disk_view *view, const Drover__DiskRecord *record)
{
    struct sim *sim = view->owner;
    struct disk_seen seen = {0};
    for (unsigned d = 0; d < sim->disk_count; d++) {
        if (sim->disks[d].id == record->disk_id) {
            model_seen(&sim->disks[d].model, (int)view->host_id - 1, &seen);
        }
    }
    return seen;
}

static void run_plan(struct sim *sim, struct disk *disk, unsigned index)
{
    const struct host *host = &sim->hosts[index];
    struct replica *replica = &disk->replicas[index];
    const Drover__DiskRecord *record = record_of(host->view, disk);
    struct disk_seen seen;
    struct disk_plan plan;
    if (!host->powered || record == NULL) {
        return;
    }
    if (replica->ordered && sim->step >= replica->busy_until) {
        bool whole = disk->model.sides[index].data == DISK_DATA_WHOLE;
        int error = model_order(&disk->model, (int)index, &replica->order);
        if (whole && disk->model.sides[index].data == DISK_DATA_EMPTY && level_of(sim) >= 4 && sim->mutation != MUTATION_ANY_COPY &&
            disk_copy_usable(record_of(sim->truth, disk), id_of(index))) {
            sim_fail(sim, "host %u marks a replica inconsistent that the log has as in sync", index);
        }
        replica->ordered = false;
        sim_trace(sim, "host %u, disk %" PRIu64 ": order %d ended %d", index, disk->id, (int)replica->order.kind, error);
    }
    forget_resync(sim, disk, index);
    model_seen(&disk->model, (int)index, &seen);
    mutate(sim, index, record, &seen, NULL);
    seen.busy = replica->ordered;
    struct idle_look look = {.applied = host->applied, .boot = host->boot, .settled = settled(sim, host)};
    memcpy(&look.seen, &seen, sizeof(seen));
    if (is_same_look(&replica->idle, &look)) {
        return;
    }
    replica->fails_since = since(sim, replica->fails_since, disk_plan_fails(host->view, record, &seen, id_of(index)));
    replica->stuck_since = since(sim, replica->stuck_since, disk_plan_stuck(record, &seen, id_of(index), replica->stuck_since != 0));
    replica->deviates_since = since(sim, replica->deviates_since, disk_plan_deviates(record, &seen, id_of(index)));
    replica->made_since = since(sim, replica->made_since, seen.made);
    replica->lonely_since = since(sim, replica->lonely_since, seen.link == DISK_LINK_WAITS);
    const struct disk_view view = {.host_id = id_of(index),
                                   .incarnation = host->run,
                                   .settled = settled(sim, host),
                                   .now_ms = sim->step,
                                   .lonely_since_ms = replica->lonely_since,
                                   .made_since_ms = replica->made_since,
                                   .deviates_since_ms = replica->deviates_since,
                                   .ready_index = sim->mutation == MUTATION_MARK_STALE ? 1 : replica->ready_index,
                                   .behind_index = replica->behind_index,
                                   .fails = fails(sim, replica),
                                   .has_pool = host->has_pool || (sim->seeding && !device_is_dead(sim, index)),
                                   .patience_ms = 40,
                                   .see = see,
                                   .owner = sim};
    disk_plan_make(host->view, record, &seen, &view, &plan);
    replica->behind_index = plan.behind_index;
    replica->ready_index = disk_plan_ready_index(&seen, &view, &plan);
    if (!seen.busy) {
        mutate(sim, index, record, &seen, &plan);
    }
    look.valid = plan.order.kind == DISK_ORDER_NONE && plan.word.kind == DISK_WORD_NONE && plan.wake_ms == 0 &&
                 replica->fails_since == 0 && replica->lonely_since == 0 && !device_is_dead(sim, index) && sim->mutation == MUTATION_NONE;
    memcpy(&replica->idle, &look, sizeof(look));
    say(sim, disk, index, &plan.word);
    if (plan.order.kind != DISK_ORDER_NONE) {
        replica->order = plan.order;
        if (plan.order.kind == DISK_ORDER_CONNECT) {
            (void)snprintf(replica->peer_address, sizeof(replica->peer_address), "%s", plan.order.peer_address);
            replica->order.peer_address = replica->peer_address;
        }
        replica->ordered = true;
        replica->busy_until = sim->step + 1 + (unsigned)model_random(&sim->random, 6);
    }
}

static void run_plans(struct sim *sim, unsigned index)
{
    for (unsigned d = 0; d < sim->disk_count; d++) {
        run_plan(sim, &sim->disks[d], index);
    }
}

/* ---- faults -------------------------------------------------------------------------- */

void sim_cut_power(struct sim *sim, unsigned index)
{
    struct host *host = &sim->hosts[index];
    if (!host->powered) {
        return;
    }
    sim_trace(sim, "host %u loses its power", index);
    for (unsigned d = 0; d < sim->disk_count; d++) {
        model_power_cut(&sim->disks[d].model, (int)index);
        sim->disks[d].replicas[index].ordered = false;
        sim->disks[d].replicas[index].word_again = 0;
        sim->disks[d].replicas[index].ready_index = sim->disks[d].replicas[index].behind_index = 0;
    }
    host->powered = false;
    host->vmm = (struct vmm){0};
    host->filler = (struct filler){0};
    host->taker = (struct taker){0};
    host->receiver = (struct receiver){0};
    host->lease_until = 0;
    host->cut = false;
    host->back_at = sim->step + 20 + (unsigned)model_random(&sim->random, 400);
    sim->cut_at[index] = sim->step;
    sim->counts->cuts++;
}

/* Nothing on the host's device is in use, or counts. */
static bool is_replaceable(const struct sim *sim, unsigned index)
{
    bool replaceable = true;
    for (unsigned d = 0; d < sim->disk_count; d++) {
        const struct disk *disk = &sim->disks[d];
        const struct model_side *side = &disk->model.sides[index];
        const Drover__DiskCopy *copy = disk_copy(record_of(sim->truth, disk), id_of(index));
        replaceable &= !side->attached && !side->dataless && side->made && !disk->replicas[index].ordered && copy != NULL &&
                       copy->state == DROVER__COPY_STATE__COPY_STATE_BEHIND;
    }
    return replaceable;
}

static void faults(struct sim *sim, bool calm)
{
    for (unsigned i = 0; i < MODEL_HOSTS; i++) {
        struct host *host = &sim->hosts[i];
        if (!host->powered && sim->step >= host->back_at) {
            boot(host, i);
            sim_trace(sim, "host %u boots", i);
        }
        if (!calm && chance(sim, sim->rarity)) {
            sim_cut_power(sim, i);
        }
        for (unsigned d = 0; d < sim->disk_count; d++) {
            struct replica *replica = &sim->disks[d].replicas[i];
            if (replica->stuck_since != 0 && sim->step >= replica->stuck_since + 100) { /* it gives up its lease, and is reset */
                replica->stuck_since = 0;
                sim_cut_power(sim, i);
            }
        }
        if (host->powered && !calm && !host->cut && chance(sim, sim->rarity)) {
            host->cut = true;
            sim_trace(sim, "host %u is cut off", i);
        } else if (host->cut && (calm || chance(sim, 150))) {
            host->cut = false;
            sim_trace(sim, "host %u is reached again", i);
        }
    }
    bool dark = sim->dark_at != 0 && sim->step == sim->dark_at;
    if (dark || (!calm && chance(sim, 4 * sim->rarity))) {
        for (unsigned i = 0; i < MODEL_HOSTS; i++) {
            sim_cut_power(sim, i);
        }
    }
}

void sim_kill_device(struct sim *sim, unsigned index)
{
    for (unsigned i = 0; i < MODEL_HOSTS; i++) {
        if (device_is_dead(sim, i) || !sim->filled) {
            return;
        }
    }
    for (unsigned d = 0; d < sim->disk_count; d++) {
        model_device_dies(&sim->disks[d].model, (int)index);
    }
    sim->counts->deaths++;
    sim_trace(sim, "host %u's device dies", index);
}

/* That of the host with the VM dies. It comes back as it was, or a new one is put in. */
static void device_faults(struct sim *sim, bool calm)
{
    const Drover__VmRecord *vm = cluster_state_vm(sim->truth, sim->vm_id);
    bool any = false;
    for (unsigned i = 0; i < MODEL_HOSTS; i++) {
        const struct model_side *side = &sim->disks[0].model.sides[i];
        bool empty = !side->attached && !side->dataless && side->made;
        any |= side->dead;
        if (side->dead && chance(sim, calm ? 50 : 300)) {
            bool fresh = empty && chance(sim, 2) && is_replaceable(sim, i);
            for (unsigned d = 0; d < sim->disk_count; d++) {
                model_device_back(&sim->disks[d].model, (int)i, fresh);
            }
            sim->hosts[i].has_pool |= fresh;
            sim_trace(sim, "host %u has a %s device", i, fresh ? "new" : "working");
        }
    }
    if (!any && !calm && sim->filled && vm != NULL && vm->owner_host_id != 0 && chance(sim, 2 * sim->rarity)) {
        sim_kill_device(sim, (unsigned)vm->owner_host_id - 1);
    }
}

static bool reach(void *owner, int a, int b)
{
    const struct sim *sim = owner;
    return online(&sim->hosts[a]) && online(&sim->hosts[b]);
}

/* ---- the bin ------------------------------------------------------------------------- */

/* Its program is killed, in the middle of its writes. */
static void kill_vm(struct sim *sim)
{
    const Drover__VmRecord *vm = cluster_state_vm(sim->truth, sim->vm_id);
    for (unsigned i = 0; i < MODEL_HOSTS; i++) {
        struct host *host = &sim->hosts[i];
        if (host->vmm.state == GUEST_NONE || !drained(sim, i)) {
            continue;
        }
        host->vmm = (struct vmm){0};
        close_disks(sim, i);
    }
    if (vm->owner_host_id != 0 && sim->hosts[vm->owner_host_id - 1].vmm.state == GUEST_NONE) {
        unsigned owner = (unsigned)vm->owner_host_id - 1;
        uint64_t epoch = vm->epoch;
        if (state_stopped(sim, owner, epoch) == 0) {
            sim->hosts[owner].refused_epoch = epoch; /* it starts none under that any more */
        }
    }
}

static void delete_vm(struct sim *sim)
{
    Drover__VmDelete order = DROVER__VM_DELETE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    order.vm_id = sim->vm_id;
    order.disks = true;
    command.what_case = DROVER__COMMAND__WHAT_VM_DELETE;
    command.vm_delete = &order;
    (void)sim_commit(sim, &command);
}

static void bring_back(struct sim *sim)
{
    const Drover__ClusterState *view = cluster_state_view(sim->truth);
    Drover__BinBack back = DROVER__BIN_BACK__INIT;
    Drover__VmSetWanted wanted = DROVER__VM_SET_WANTED__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    back.bin_id = view->n_bin > 0 ? view->bin[0]->bin_id : 0;
    command.what_case = DROVER__COMMAND__WHAT_BIN_BACK;
    command.bin_back = &back;
    if (sim_commit(sim, &command) != 0) {
        sim_fail(sim, "the VM does not come back out of the bin");
        return;
    }
    wanted.vm_id = sim->vm_id;
    wanted.wanted = DROVER__VM_WANTED__VM_WANTED_RUNNING;
    command.what_case = DROVER__COMMAND__WHAT_VM_SET_WANTED;
    command.vm_set_wanted = &wanted;
    (void)sim_commit(sim, &command);
    sim_trace(sim, "the VM is back");
    sim->bin_until = 0;
    sim->back_at = sim->step;
    sim->counts->backs++;
}

/* Nobody has a device or a link for it. */
static bool is_down(const struct sim *sim)
{
    for (unsigned i = 0; i < sim->disk_count * MODEL_HOSTS; i++) {
        const struct model_side *side = &sim->disks[i / MODEL_HOSTS].model.sides[i % MODEL_HOSTS];
        if (side->made && (side->attached || side->wants_link)) {
            return false;
        }
    }
    return true;
}

/* In half of the runs. Of the others some have a rare moment that tests/sim/test_disk_rules knows. */
static bool is_careless(const struct sim *sim)
{
    unsigned kind = sim->kind;
    return cluster_state_view(sim->truth)->level >= 2 && (kind == 0 || kind == 3 || kind == 5 || kind == 7);
}

/* Now and then it is deleted, and soon missed. Whoever deletes it has stopped it before, on a host that answers. */
static bool visit_bin(struct sim *sim, bool calm)
{
    const Drover__VmRecord *vm = cluster_state_vm(sim->truth, sim->vm_id);
    if (vm == NULL) {
        if (sim->step >= sim->bin_until) {
            bring_back(sim);
        }
        return true;
    }
    if (calm || !is_careless(sim) || !chance(sim, 1000) || vm->migration != NULL || vm->owner_host_id == 0 ||
        !online(&sim->hosts[vm->owner_host_id - 1])) {
        return false;
    }
    kill_vm(sim);
    delete_vm(sim);
    if (cluster_state_vm(sim->truth, sim->vm_id) != NULL) {
        return false;
    }
    sim->bin_until = sim->step + 1 + (unsigned)model_random(&sim->random, chance(sim, 2) ? 600 : 20);
    return true;
}

/* ---- one run ------------------------------------------------------------------------- */

static void setup_hosts(struct sim *sim)
{
    uint8_t hash[32] = {1};
    Drover__HostRecord host = DROVER__HOST_RECORD__INIT;
    host.name = (char *)(uintptr_t) "h0";
    host.address = (char *)(uintptr_t) "10.0.0.1:7400";
    Drover__ClusterInit init = DROVER__CLUSTER_INIT__INIT;
    init.cluster_id = (char *)(uintptr_t) "sim";
    init.ca_certificate_pem = init.ca_key_pem = (ProtobufCBinaryData){3, (uint8_t *)(uintptr_t) "pem"};
    init.lease_ms = 5000;
    init.first_host = &host;
    init.level = level_of(sim);
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_CLUSTER_INIT;
    command.cluster_init = &init;
    CHECK(sim_commit(sim, &command) == 0);
    for (unsigned i = 1; i < MODEL_HOSTS; i++) {
        char name[16], address[32];
        (void)snprintf(name, sizeof(name), "h%u", i);
        (void)snprintf(address, sizeof(address), "10.0.0.%u:7400", i + 1);
        Drover__TokenCreate token = DROVER__TOKEN_CREATE__INIT;
        token.token_id = name;
        token.secret_sha256 = (ProtobufCBinaryData){sizeof(hash), hash};
        token.expires_unix_ms = UNIX_MS + 1000000;
        command.what_case = DROVER__COMMAND__WHAT_TOKEN_CREATE;
        command.token_create = &token;
        CHECK(sim_commit(sim, &command) == 0);
        Drover__HostAdd add = DROVER__HOST_ADD__INIT;
        add.level = LEVEL_NEWEST;
        add.token_id = name;
        add.secret_sha256 = token.secret_sha256;
        add.name = name;
        add.address = address;
        command.what_case = DROVER__COMMAND__WHAT_HOST_ADD;
        command.host_add = &add;
        CHECK(sim_commit(sim, &command) == 0);
    }
    for (unsigned i = 0; i < MODEL_HOSTS; i++) {
        char address[32], run[32];
        host_up(sim, i);
        (void)snprintf(address, sizeof(address), "10.0.0.%u", i + 1);
        incarnation_of(&sim->hosts[i], run);
        Drover__HostStorage storage = DROVER__HOST_STORAGE__INIT;
        storage.address = address;
        storage.pool_bytes = UINT64_C(1) << 40;
        Drover__HostStorageSet set = DROVER__HOST_STORAGE_SET__INIT;
        set.host_id = id_of(i);
        set.incarnation = run;
        set.storage = &storage;
        command.what_case = DROVER__COMMAND__WHAT_HOST_STORAGE_SET;
        command.host_storage_set = &set;
        CHECK(sim_commit(sim, &command) == 0);
    }
}

static void setup_image(struct sim *sim)
{
    char run[32];
    Drover__ImageAdd image = DROVER__IMAGE_ADD__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    incarnation_of(&sim->hosts[0], run);
    image.name = (char *)(uintptr_t) "debian";
    image.sha256 = (char *)(uintptr_t) "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";
    image.size_bytes = image.disk_bytes = UINT64_C(1) << 30;
    image.format = (char *)(uintptr_t) "raw";
    image.host_id = id_of(0);
    image.incarnation = run;
    command.what_case = DROVER__COMMAND__WHAT_IMAGE_ADD;
    command.image_add = &image;
    CHECK(sim_commit(sim, &command) == 0);
}

static void setup_vm(struct sim *sim)
{
    Drover__DiskSpec spec = DROVER__DISK_SPEC__INIT, second_spec = DROVER__DISK_SPEC__INIT;
    Drover__DiskSpec *specs[SIM_DISKS] = {&spec, &second_spec};
    Drover__VmSpec vm = DROVER__VM_SPEC__INIT;
    vm.name = (char *)(uintptr_t) "web";
    vm.memory_bytes = VM_MEMORY;
    vm.cpus = 1;
    vm.kernel = (char *)(uintptr_t) "/boot/vmlinuz";
    vm.ha = true;
    vm.disks = specs;
    vm.n_disks = sim->disk_count;
    Drover__DiskCreate disk = DROVER__DISK_CREATE__INIT;
    disk.size_bytes = UINT64_C(1) << 30;
    disk.uid = (char *)(uintptr_t) "0123456789abcdef";
    disk.secret = (char *)(uintptr_t) "0123456789abcdef0123456789abcdef";
    disk.vm_disk = 1;
    Drover__DiskCreate second = disk;
    Drover__DiskCreate *disks[SIM_DISKS] = {&disk, &second};
    disk.image = (char *)(uintptr_t) "debian";
    second.uid = (char *)(uintptr_t) "fedcba9876543210";
    second.vm_disk = 2;
    Drover__VmCreate create = DROVER__VM_CREATE__INIT;
    create.spec = &vm;
    create.wanted = DROVER__VM_WANTED__VM_WANTED_RUNNING;
    create.new_disks = disks;
    create.n_new_disks = sim->disk_count;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_VM_CREATE;
    command.vm_create = &create;
    CHECK(sim_commit(sim, &command) == 0);
    const Drover__ClusterState *view = cluster_state_view(sim->truth);
    sim->vm_id = view->vms[0]->vm_id;
    for (unsigned d = 0; d < sim->disk_count; d++) {
        sim->disks[d].id = view->disks[d]->disk_id;
    }
}

static void setup_hourly(struct sim *sim)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__ClusterSet order = DROVER__CLUSTER_SET__INIT;
    order.setting = DROVER__CLUSTER_SETTING__CLUSTER_SETTING_SNAPSHOT_TIMES;
    order.value = DROVER__SNAPSHOT_TIMES__SNAPSHOT_TIMES_HOURLY;
    command.what_case = DROVER__COMMAND__WHAT_CLUSTER_SET;
    command.cluster_set = &order;
    CHECK(sim_commit(sim, &command) == 0);
}

static void note_current(const struct sim *sim, struct disk *disk)
{
    const Drover__DiskRecord *record = record_of(sim->truth, disk);
    for (unsigned i = 0; i < MODEL_HOSTS; i++) {
        const Drover__DiskCopy *copy = disk_copy(record, id_of(i));
        bool current = copy != NULL && copy->state == DROVER__COPY_STATE__COPY_STATE_CURRENT;
        disk->current_at[i] = (unsigned)since(sim, disk->current_at[i], current);
    }
}

static void plan_dark(struct sim *sim)
{
    if (hurries(sim) && sim->bin_until == 0 && cluster_state_vm(sim->truth, sim->vm_id)->owner_host_id != 0) {
        sim->dark_at = sim->step + 1 + (unsigned)(sim->seed / KIND_COUNT % 3);
    }
}

/* What people and the leader want of the VM. */
static void order_all(struct sim *sim, bool calm)
{
    begin_fill(sim);
    place_vm(sim);
    if (!calm || is_given_up(sim)) {
        begin_move(sim);
    }
    /* Where the log hears late of snapshots, each takes most of an hour, and a move may never find a gap for its cut. */
    bool leaves_gap = calm && sim->seeding && sim_dawdles(sim);
    if (is_hourly(sim) && !leaves_gap && (!sim->seeding || sim->step % 4 == 0)) {
        order_hourly(sim);
    }
    if (!calm) {
        order_snapshot(sim);
        move_replica(sim);
    }
}

static void one_step(struct sim *sim, bool calm)
{
    sim->step++;
    for (unsigned d = 0; d < sim->disk_count; d++) {
        note_current(sim, &sim->disks[d]);
    }
    plan_dark(sim);
    faults(sim, calm);
    device_faults(sim, calm);
    sim_words_arrive(sim);
    renew_leases(sim);
    judge_deaths(sim);
    if (!visit_bin(sim, calm)) {
        order_all(sim, calm);
    }
    for (unsigned i = 0; i < MODEL_HOSTS && !sim->failed; i++) {
        sim_catch_up(sim, i);
        run_plans(sim, i);
        run_filler(sim, i);
        run_vmm(sim, i);
        run_snapshots(sim, i);
        sim_moves_receive(sim, i);
    }
    end_dialling(sim);
    for (unsigned d = 0; d < sim->disk_count; d++) {
        model_step(&sim->disks[d].model, reach, sim);
        check_link(sim, &sim->disks[d].model);
    }
    sim_moves_step(sim, calm);
    sim_sectors_step(sim, calm);
}

/* What is amiss once all hosts are back; NULL: the VM runs, and the replicas of each disk are in sync and alike. */
static const char *find_unrest(const struct sim *sim)
{
    const Drover__VmRecord *vm = cluster_state_vm(sim->truth, sim->vm_id);
    if (vm == NULL || vm->owner_host_id == 0 || sim->hosts[vm->owner_host_id - 1].vmm.state != GUEST_RUNS) {
        return "the VM does not run";
    }
    if (vm->migration != NULL) {
        return "the VM still migrates";
    }
    for (unsigned d = 0; d < sim->disk_count; d++) {
        const Drover__DiskRecord *record = record_of(sim->truth, &sim->disks[d]);
        const struct disk_model *model = &sim->disks[d].model;
        for (size_t i = 0; i < record->n_copies; i++) {
            if (record->copies[i]->state != DROVER__COPY_STATE__COPY_STATE_CURRENT || record->copies[i]->given_up) {
                return "a replica is not in sync, or was not removed";
            }
        }
        if (lost_blocks_any(record)) {
            return "a block is still recorded as lost";
        }
        if (record->verify_index != 0 || record->differs_bytes != 0) {
            return "a verification has not ended, or has found differences";
        }
        if (record->n_copies != DISK_COPIES_MAX) {
            return "a disk has a single replica";
        }
        if (model->a < 0 || model->source >= 0) {
            return "the replicas are not connected, or still resync";
        }
        const struct model_side *a = &model->sides[record->copies[0]->host_id - 1];
        const struct model_side *b = &model->sides[record->copies[1]->host_id - 1];
        if (memcmp(a->value, b->value, sizeof(a->value)) != 0 && model_drained(model, (int)vm->owner_host_id - 1)) {
            return "the replicas differ";
        }
    }
    bool few = is_hourly(sim) && !sim_dawdles(sim) && count_hourly(record_of(sim->truth, sim->disks)) < HOURLY_LEAST;
    return few ? "there are too few snapshots of the last day" : NULL;
}

static bool all_hosts_work(const struct sim *sim)
{
    bool work = true;
    for (unsigned i = 0; i < MODEL_HOSTS; i++) {
        work &= online(&sim->hosts[i]) && settled(sim, &sim->hosts[i]) && !device_is_dead(sim, i);
    }
    return work;
}

/* Without faults all is well within `most` steps. Where the retention of snapshots is tried, the run takes all of them. */
static void check_end(struct sim *sim, unsigned most)
{
    for (unsigned i = 0, rested = 0; i < most && rested < REST && !sim->failed; i++) {
        one_step(sim, true);
        rested = (sim->seeding || !is_hourly(sim)) && all_hosts_work(sim) && find_unrest(sim) == NULL ? rested + 1 : 0;
    }
    const char *unrest = find_unrest(sim);
    if (unrest != NULL) {
        sim_fail(sim, "at the end %s", unrest);
    }
}

static bool guest_runs(const struct sim *sim)
{
    uint64_t owner_id = cluster_state_vm(sim->truth, sim->vm_id)->owner_host_id;
    return owner_id != 0 && sim->hosts[owner_id - 1].vmm.state == GUEST_RUNS;
}

/* All hosts lose power, in some runs after the VM has stopped. Its host stays off for long, and then returns. */
static void check_takeover(struct sim *sim)
{
    struct host *last = &sim->hosts[cluster_state_vm(sim->truth, sim->vm_id)->owner_host_id - 1];
    if (chance(sim, 2)) {
        kill_vm(sim);
    }
    for (unsigned i = 0; i < MODEL_HOSTS; i++) {
        sim_cut_power(sim, i);
    }
    last->back_at = sim->step + (machine_of(sim) >= 4 ? 5000 : 600);
    while (sim->step + 1 < last->back_at && !guest_runs(sim) && !sim->failed) {
        one_step(sim, true);
    }
    if (!guest_runs(sim) && machine_of(sim) >= 4) {
        sim_fail(sim, "the VM waits for its last host, although the other replica has every write");
    }
    last->back_at = sim->step + (unsigned)model_random(&sim->random, 50);
    check_end(sim, 3000);
}

/* Deleted in peace, it is down on all hosts soon, and runs again when it is back. */
static void check_bin(struct sim *sim)
{
    for (unsigned i = 0; i < REMOVAL && cluster_state_vm(sim->truth, sim->vm_id) != NULL; i++) {
        sim->bin_until = sim->step + 2 * REMOVAL;
        kill_vm(sim);
        delete_vm(sim);
        one_step(sim, true);
    }
    for (unsigned i = 0; i < REMOVAL && !is_down(sim) && !sim->failed; i++) {
        one_step(sim, true);
    }
    if (!is_down(sim)) {
        sim_fail(sim, "the disk is in the bin, and a host has it open");
    }
    bring_back(sim);
    check_end(sim, 2000);
}

static void empty_bin(struct sim *sim)
{
    Drover__BinEmpty order = DROVER__BIN_EMPTY__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_BIN_EMPTY;
    command.bin_empty = &order;
    (void)sim_commit(sim, &command);
}

/* `vm kill`, `vm delete --disks`, `bin empty`: nothing is left on any host, whoever removes its copy first. */
static void check_removal(struct sim *sim)
{
    bool left = true;
    sim->removing = true;
    for (unsigned i = 0; i < REMOVAL && left && !sim->failed; i++) {
        sim->step++;
        sim_words_arrive(sim);
        renew_leases(sim);
        const Drover__VmRecord *vm = cluster_state_vm(sim->truth, sim->vm_id);
        if (vm != NULL && vm->owner_host_id != 0) {
            kill_vm(sim);
        } else if (vm != NULL) {
            delete_vm(sim);
            empty_bin(sim); /* level 1 has none, and refuses that */
        }
        left = false;
        for (unsigned k = 0; k < MODEL_HOSTS; k++) {
            sim_catch_up(sim, k);
            run_plans(sim, k);
        }
        for (unsigned d = 0; d < sim->disk_count; d++) {
            for (unsigned k = 0; k < MODEL_HOSTS; k++) {
                left |= sim->disks[d].model.sides[k].made;
            }
            model_step(&sim->disks[d].model, reach, sim);
        }
    }
    if (left) {
        sim_fail(sim, "the VM and its disk were deleted, and a host keeps its copy");
    }
}

static bool run(struct sim *sim, unsigned steps)
{
    sim_log_init(sim);
    for (unsigned d = 0; d < sim->disk_count; d++) {
        struct disk_model *model = &sim->disks[d].model;
        model_init(model, &sim->random);
        model->one_secret = sim->mutation == MUTATION_OLD_DIALS || sim->mutation == MUTATION_OLD_RETURNS;
        model->through = sim->seeding && sim->mutation != MUTATION_NO_FUA;
        model->trusts_resync = sim->mutation == MUTATION_RESYNC_CACHED;
        model->late_one_in = !sim->seeding ? 0 : is_hourly(sim) || chance(sim, 2) ? 40 : 6;
        model->resync_steps = sim->seeding ? 1 + (unsigned)model_random(&sim->random, 8) : 0;
    }
    for (unsigned i = 0; i < MODEL_HOSTS; i++) {
        boot(&sim->hosts[i], i);
    }
    sim_moves_init(sim);
    sim_sectors_init(sim);
    setup_hosts(sim);
    setup_image(sim);
    setup_vm(sim);
    setup_hourly(sim);
    while (sim->step < steps && !sim->failed) {
        one_step(sim, sim->seed % 3 != 0 && sim->step < 300);
    }
    check_end(sim, 3000);
    if (!sim->failed && level_of(sim) >= 4 && sim->seed % 3 == 1) {
        check_takeover(sim);
    }
    if (!sim->failed && is_careless(sim)) {
        check_bin(sim);
    }
    if (!sim->failed) {
        check_removal(sim);
    }
    for (unsigned d = 0; d < sim->disk_count; d++) {
        sim->counts->refused_callers += sim->disks[d].model.refused_callers;
        sim->counts->intrusions += sim->disks[d].model.intrusions;
        sim->counts->torn_resyncs += sim->disks[d].model.torn_resyncs;
    }
    sim_moves_done(sim);
    sim_sectors_done(sim);
    sim_log_done(sim);
    return !sim->failed;
}

static void print_counts(uint64_t runs, const struct counts *counts)
{
    (void)printf("%" PRIu64 " runs: %u starts, %u migrations, %u power cuts, %u resyncs, %u of them anew after a power cut, "
                 "%u snapshots on two hosts, %u times back from the bin, %u dead devices, %u of them under a VM that went on, "
                 "%u break-before-make moves, %u callers refused by the secret, %u found by their address\n",
                 runs, counts->starts, counts->migrations, counts->cuts, counts->fills, counts->torn_resyncs, counts->shots,
                 counts->backs, counts->deaths, counts->given_up, counts->replica_moves, counts->refused_callers,
                 counts->intrusions);
    (void)printf("make-before-break: %u moves done (%u of two disks, %u rebuilds), %u failed, %u cancelled, %u cuts undone, "
                 "%u reports of a verification\n",
                 counts->done, counts->done_of_two, counts->rebuilt, counts->failed, counts->cancelled, counts->undone,
                 counts->verified);
    (void)printf("bad sectors: %u repaired from the peer, %u lost, %u of them repaired with proof, %u choices of the operator\n",
                 counts->sectors_repaired, counts->blocks_lost, counts->blocks_proven, counts->blocks_chosen);
}

/* Some faults need a moment that only one kind of run has. */
static unsigned kind_of(uint64_t seed, enum mutation mutation)
{
    bool lost_hosts = mutation == MUTATION_SNAPSHOT_OPEN || mutation == MUTATION_SNAPSHOT_LOST;
    return lost_hosts ? 4 : mutation == MUTATION_OLD_LINK ? 6 : (unsigned)(seed % KIND_COUNT);
}

int main(int argc, char **argv)
{
    static const struct option options[] = {{"seeds", required_argument, NULL, 's'},
                                            {"steps", required_argument, NULL, 'n'},
                                            {"mutate", required_argument, NULL, 'm'},
                                            {"trace", no_argument, NULL, 't'},
                                            {"seeding", no_argument, NULL, 'b'},
                                            {"sectors", no_argument, NULL, 'u'},
                                            {0}};
    uint64_t first = 1, last = 200;
    unsigned steps = STEPS_DEFAULT;
    struct counts counts = {0};
    enum mutation mutation = MUTATION_NONE;
    bool traces = false, seeding = false, sectors = false;
    int option;
    while ((option = getopt_long(argc, argv, "", options, NULL)) != -1) {
        if (option == 's') {
            int count = sscanf(optarg, "%" SCNu64 "-%" SCNu64, &first, &last);
            last = count == 1 ? first : last;
        } else if (option == 'n') {
            steps = (unsigned)strtoul(optarg, NULL, 10);
        } else if (option == 'b' || option == 'u') {
            sectors |= option == 'u';
            seeding = true;
        } else if (option == 't') {
            traces = true;
        } else if (option == 'm') {
            while (mutation < MUTATION_COUNT && strcmp(mutations[mutation].name, optarg) != 0) {
                mutation++;
            }
        }
        if (option == '?' || mutation == MUTATION_COUNT) {
            bool list = mutation == MUTATION_COUNT && strcmp(optarg, "list") == 0;
            (void)fprintf(list ? stdout : stderr, "usage: sim_disks [--seeds A-B] [--steps N] [--mutate NAME|list] [--seeding] [--sectors] [--trace]\n");
            for (unsigned i = 1; list && i < MUTATION_COUNT; i++) {
                (void)printf("%-15s %s\n", mutations[i].name, mutations[i].broken);
            }
            return list ? 0 : 2;
        }
    }
    for (uint64_t seed = first; seed <= last; seed++) {
        bool moves = seeding || mutation >= MUTATION_NO_FUA || (mutation == MUTATION_NONE && seed / 16 % 4 == 3);
        struct sim sim = {.seed = seed,
                          .random = seed,
                          .kind = kind_of(seed, mutation),
                          .mutation = mutation,
                          .trace = traces,
                          .seeding = moves,
                          .spoils = sectors || mutation >= MUTATION_FALLBACK_DROPS ||
                                    (moves && mutation == MUTATION_NONE && seed % 5 < 2),
                          .rarity = (seed % 2 == 0 ? 600 : 2500) * (moves ? 3 : 1), /* with moves, most faults are aimed */
                          .disk_count = moves && seed % 7 >= 2 ? SIM_DISKS : 1,
                          .counts = &counts};
        struct sim unmutated = sim;
        unmutated.mutation = MUTATION_NONE;
        if (!run(&sim, steps)) {
            bool found = mutation != MUTATION_NONE && (traces || run(&unmutated, steps));
            (void)printf(found ? "found by seed %" PRIu64 "\n" : "failed without a mutation: seed %" PRIu64 "\n", seed);
            return found ? 0 : 1;
        }
    }
    print_counts(last - first + 1, &counts);
    if (last - first >= 100 && (counts.done_of_two == 0 || counts.rebuilt == 0 || counts.blocks_lost == 0)) {
        (void)printf("failed: so many runs must complete moves and rebuilds, and lose blocks\n");
        return 1;
    }
    return mutation == MUTATION_NONE ? 0 : 1;
}
