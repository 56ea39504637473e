/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One HA VM on a Ceph or NFS pool. The cluster state, shared_plan.c and shared_watch.c are real. The server, the guest, the leases
 * and the migration are models. Writes, fences and reports can arrive minutes late, also after their host's power cut.
 *
 * Invariants:
 *  1. No write of a guest is executed after its successor has started.
 *  2. A fence that arrives late readmits no such write.
 *  3. A fence never rejects the current guest, unless it is a late one on NFS.
 *  4. An outage that affects all hosts causes no failover.
 *  5. The VM runs again if any host reaches the pool.
 *  6. A deleted disk leaves no data, attachment or record.
 *  7. Failing probes neither pause nor restart a guest whose writes complete.
 *  8. No running guest loses its replicated disk.
 *
 * With some seeds, the VM also has a model of a replicated disk. It cannot start while a hung VMM holds that open.
 *
 * usage: sim_shared [FIRST LAST]       without seeds: some seeds, and then each mutation, which must be noticed
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "consensus/commands/cluster_state_valid.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/disk.h"
#include "node-agent/decide/storage/shared_loss.h"
#include "node-agent/decide/storage/shared_plan.h"
#include "node-agent/decide/storage/shared_watch.h"
#include "tests/unit/support/shared_world.h"
#include "tests/unit/support/unit.h"

#define HOSTS       3u
#define VM_ID       1u
#define DISK_ID     1u
#define TICK_MS     500u
#define LEASE_MS    5000u
#define DEAD_MS     8000u
#define LATE_MS     200000u
#define PHASE_MS    900000u
#define CLIENTS     4096u
#define PACKETS     64u
#define SEEDS       50u
#define SEEDS_MOST  2000u
#define ABORT(name) DROVER__MIGRATION_ABORT_BY__MIGRATION_ABORT_BY_##name

enum mutation {
    NONE,
    NO_FENCE,
    UNLOGGED_TOKEN,
    FORCED_CLOSE,
    SECOND_ATTEMPT,
    FENCE_AGAIN,
    HASTY,
    PROBES_ONLY,
    EARLY_SEVER,
    STUBBORN,
    NO_SEVER,
    NO_CLOSE
};

static const struct {
    const char *name;
    unsigned invariant;
} mutations[] = {
    [NO_FENCE] = {"the fence is skipped", 1},
    [UNLOGGED_TOKEN] = {"a disk is opened before its token is logged", 1},
    [FORCED_CLOSE] = {"a disk is closed with writes pending", 1},
    [SECOND_ATTEMPT] = {"a fence is repeated in the same generation", 2},
    [FENCE_AGAIN] = {"a migration's target fences its source", 3},
    [HASTY] = {"a VM leaves as soon as its host has lost the pool", 4},
    [PROBES_ONLY] = {"only the probes decide that a VM has lost its pool", 7},
    [EARLY_SEVER] = {"a replicated disk is severed before its VM is given up", 8},
    [NO_SEVER] = {"a hung VMM keeps its replicated disk", 5},
    [STUBBORN] = {"a VM never leaves a host that has lost the pool", 5},
    [NO_CLOSE] = {"a new agent does not list the attachments", 6},
};

struct packet {
    enum { FREE, WRITE, CHOWN, REPORT } kind;
    uint64_t at_ms, generation;
    unsigned client, guest;
    Drover__GrantReport *report;
};

struct host {
    uint64_t id;
    unsigned boot, run;
    uint64_t off_until_ms, cut_until_ms, pool_cut_until_ms, bad_key_until_ms, heard_ms;
    Drover__VmStatus status;
    Drover__VmDiskCounters counters;
    Drover__ClusterState *stale; /* while it is cut off */
    struct kernel {
        unsigned client, guest;
        uint64_t generation, open_bytes, epoch, sent_epoch, write_ms;
        bool holds_replica;
    } kernel;
    struct agent {
        bool registered;
        struct shared_seen seen;
        struct shared_watch watch;
        uint64_t probe_ms, grant_index, granted_ms;
    } agent;
};

struct sim {
    struct world world;
    uint64_t random, now_ms, pool_id;
    enum mutation mutation;
    bool ceph, mixed, faults, outages_only;
    struct host hosts[HOSTS];
    struct packet packets[PACKETS];
    /* The server: */
    uint64_t bytes, owner, down_until_ms, written_ms;
    bool blocked[CLIENTS], owner_is_late;
    unsigned clients, guests, rejected, migrations, broken;
};

static uint64_t below(struct sim *sim, uint64_t limit)
{
    sim->random = sim->random * 6364136223846793005u + 1442695040888963407u;
    return (sim->random >> 33) % limit;
}

static bool fault(struct sim *sim, unsigned one_in)
{
    return sim->faults && !sim->outages_only && below(sim, one_in) == 0;
}

static void require(struct sim *sim, bool holds, unsigned invariant)
{
    sim->broken = sim->broken != 0 || holds ? sim->broken : invariant;
}

/* ---- the network and the server ---- */

static bool reaches(const struct sim *sim, const struct host *host)
{
    return sim->now_ms >= sim->down_until_ms && sim->now_ms >= host->pool_cut_until_ms;
}

static void send_packet(struct sim *sim, struct packet packet, bool late)
{
    size_t at = 0;
    while (at < PACKETS - 1 && sim->packets[at].kind != FREE) {
        at++;
    }
    assert_int_equal(sim->packets[at].kind, FREE);
    packet.at_ms = (packet.at_ms > sim->now_ms ? packet.at_ms : sim->now_ms) + (late ? below(sim, LATE_MS) : 0);
    sim->packets[at] = packet;
}

static bool has_pending(const struct sim *sim, const struct host *host)
{
    for (size_t i = 0; i < PACKETS; i++) {
        if (sim->packets[i].kind == WRITE && sim->packets[i].client == host->kernel.client) {
            return true;
        }
    }
    return false;
}

static void execute_write(struct sim *sim, const struct packet *packet)
{
    if (sim->ceph ? !sim->blocked[packet->client] : packet->generation == sim->owner) {
        require(sim, packet->guest == sim->guests, sim->owner_is_late ? 2 : 1);
        sim->written_ms = sim->now_ms;
        return;
    }
    sim->rejected++;
    const Drover__VmRecord *vm = world_vm(&sim->world, VM_ID);
    const struct host *owner = vm != NULL && vm->owner_host_id != 0 ? &sim->hosts[vm->owner_host_id - 1] : NULL;
    bool current = owner != NULL && owner->kernel.guest == packet->guest && owner->kernel.epoch == vm->epoch;
    require(sim, !current || sim->owner_is_late, 3);
}

static void deliver(struct sim *sim)
{
    for (struct packet *packet = sim->packets; packet < sim->packets + PACKETS; packet++) {
        if (packet->kind == FREE || sim->now_ms < packet->at_ms) {
            continue;
        }
        if (packet->kind == WRITE) {
            execute_write(sim, packet);
        } else if (packet->kind == CHOWN) {
            sim->owner = packet->generation;
            sim->owner_is_late = true;
        } else {
            (void)shared_world_grant_report(&sim->world, packet->report);
            record_free(TAKE(packet->report));
        }
        packet->kind = FREE;
    }
}

static int fence(struct sim *sim, const Drover__SharedDisk *shared)
{
    if (sim->mutation == NO_FENCE) {
        return 0;
    }
    if (!sim->ceph && fault(sim, 5)) {
        send_packet(sim, (struct packet){.kind = CHOWN, .generation = shared->generation}, true);
        return -ETIMEDOUT;
    }
    for (size_t i = 0; i < shared->n_revoked; i++) {
        sim->blocked[strtoul(shared->revoked[i]->token, NULL, 10)] = true;
    }
    sim->owner_is_late = shared->generation < sim->owner;
    sim->owner = shared->generation;
    return 0;
}

static int run_job(struct sim *sim, struct host *host, const Drover__DiskRecord *disk, enum store_job job)
{
    struct kernel *kernel = &host->kernel;
    if (job == STORE_JOB_CLOSE) {
        if (kernel->guest != 0 || (has_pending(sim, host) && sim->mutation != FORCED_CLOSE)) {
            return -EBUSY;
        }
        kernel->client = 0;
        kernel->open_bytes = 0;
    } else if (!reaches(sim, host) || disk == NULL) {
        return -ETIMEDOUT;
    } else if (job == STORE_JOB_FENCE) {
        return fence(sim, disk->shared);
    } else if (job == STORE_JOB_CREATE || job == STORE_JOB_GROW) {
        sim->bytes = disk->size_bytes > sim->bytes ? disk->size_bytes : sim->bytes;
    } else if (job == STORE_JOB_REMOVE) {
        sim->bytes = 0;
    } else if (job == STORE_JOB_ATTACH && kernel->client == 0) {
        kernel->client = ++sim->clients;
        kernel->generation = disk->shared->generation;
        assert_true(sim->clients < CLIENTS);
    } else if (job == STORE_JOB_OPEN) {
        kernel->open_bytes = disk->shared->stored_bytes;
        if (sim->mutation == FENCE_AGAIN && disk->shared->incoming != NULL) {
            sim->blocked[strtoul(disk->shared->holder->token, NULL, 10)] = true;
        }
    }
    return 0;
}

/* ---- an agent ---- */

static void token_of(const struct sim *sim, const struct host *host, char ret_token[STORE_TOKEN_SIZE])
{
    (void)snprintf(ret_token, STORE_TOKEN_SIZE, "%u", sim->ceph ? host->kernel.client : 0);
}

static void restart_agent(struct sim *sim, struct host *host)
{
    host->run++;
    host->agent = (struct agent){.probe_ms = sim->now_ms};
    if (host->kernel.client != 0 && sim->mutation != NO_CLOSE) {
        token_of(sim, host, host->agent.seen.token);
        host->agent.seen.open_bytes = host->kernel.open_bytes;
    }
}

static void probe(struct sim *sim, struct host *host)
{
    static const struct store_space space = {.size_bytes = 100 * GIB};
    struct agent *agent = &host->agent;
    if (sim->now_ms >= agent->probe_ms + (reaches(sim, host) ? 0 : SHARED_PROBE_LIMIT_MS)) {
        bool works = reaches(sim, host) && sim->now_ms >= host->bad_key_until_ms;
        const struct error result = {.code = works ? 0 : -ETIMEDOUT, .text = "it is not responding"};
        shared_watch_probed(&agent->watch, &result, &space, agent->probe_ms, sim->now_ms);
        agent->probe_ms = sim->now_ms + below(sim, SHARED_PROBE_MS);
    }
    const Drover__ClusterState *record = cluster_state_view(sim->world.state);
    Drover__PoolReport report;
    if (shared_watch_look(&agent->watch, record, pool_find(record, sim->pool_id), world_host(&sim->world, host->id),
                          sim->now_ms, &report)) {
        agent->watch.reworded = shared_world_pool_report(&sim->world, &report) != 0;
    }
}

static void follow_plan(struct sim *sim, struct host *host)
{
    const Drover__ClusterState *record = host->stale != NULL ? host->stale : cluster_state_view(sim->world.state);
    const Drover__DiskRecord *disk = disk_find(record, DISK_ID);
    const Drover__DiskGrant *grant = shared_plan_grant(disk, record->hosts[host->id - 1]);
    struct agent *agent = &host->agent;
    if (grant != NULL && grant->index != agent->grant_index) {
        agent->grant_index = grant->index;
        agent->granted_ms = sim->now_ms;
    }
    if (sim->mutation == SECOND_ATTEMPT) {
        agent->seen.tried_generation = 0;
    }
    const struct shared_view view = {record, record->hosts[host->id - 1], agent->watch.reached,
                                     sim->now_ms - agent->granted_ms, false};
    struct shared_plan plan = shared_plan_make(disk, &agent->seen, &view);
    if (plan.job != STORE_JOB_NONE) {
        char token[STORE_TOKEN_SIZE];
        int error = run_job(sim, host, disk, plan.job);
        token_of(sim, host, token);
        shared_plan_ended(&agent->seen, &plan, fault(sim, 10) ? -ETIMEDOUT : error, token);
    } else if (plan.report.step != GRANT_STEP(UNSPECIFIED) && host->stale == NULL) {
        send_packet(sim, (struct packet){.kind = REPORT, .report = record_copy(&plan.report)}, fault(sim, 4));
    }
}

static bool is_open(const struct sim *sim, const struct host *host)
{
    const Drover__DiskRecord *disk = disk_world_disk(&sim->world, DISK_ID);
    const Drover__HostRecord *record = world_host(&sim->world, host->id);
    const Drover__DiskGrant *grant = shared_plan_grant(disk, record);
    return shared_plan_is_open(disk, &host->agent.seen, record) ||
           (sim->mutation == UNLOGGED_TOKEN && grant != NULL && grant->index == host->agent.seen.attached_index);
}

/* ---- the VM ---- */

static const Drover__VmStatus *status_of(const void *owner, const Drover__VmRecord *vm)
{
    const struct host *host = owner;
    return &host->status;
}

static void watch_vmm(struct sim *sim, struct host *host, const Drover__VmRecord *vm)
{
    const Drover__ClusterState *record = cluster_state_view(sim->world.state);
    struct kernel *kernel = &host->kernel;
    bool pending = has_pending(sim, host);
    host->counters.stalled_ms = pending ? sim->now_ms - kernel->write_ms : 0;
    host->status.disk_counters = sim->mutation != PROBES_ONLY ? &host->counters : NULL;
    bool pauses = shared_loss_pauses(shared_pool_report(pool_find(record, sim->pool_id), host->id), &host->status);
    require(sim, kernel->guest == 0 || pending || !pauses, 7);
    bool severs = sim->mixed && sim->mutation != NO_SEVER &&
                  (sim->mutation == EARLY_SEVER ? shared_loss_affects : shared_loss_strands_vmm)(record, vm, host->id);
    require(sim, kernel->guest == 0 || !severs, 8);
    kernel->holds_replica = sim->mixed && !severs && (kernel->guest != 0 || (kernel->holds_replica && pending));
}

/* The replica of a host that is cut off is left behind. */
static bool is_replica_free(const struct sim *sim)
{
    for (unsigned i = 0; i < HOSTS; i++) {
        if (sim->hosts[i].kernel.holds_replica && sim->hosts[i].stale == NULL) {
            return false;
        }
    }
    return true;
}

static void act_as_source(struct sim *sim, struct host *host, const Drover__Migration *migration)
{
    struct host *target = &sim->hosts[migration->target_host_id - 1];
    if (host->kernel.sent_epoch == migration->next_epoch || host->kernel.guest == 0) {
        if (migration->target_dead) {
            (void)world_abort(&sim->world, VM_ID, ABORT(SOURCE_AFTER_TARGET_DIED));
        }
    } else if (migration->target_dead || below(sim, 30) == 0 ||
               shared_loss_ends_migration(cluster_state_view(sim->world.state), world_vm(&sim->world, VM_ID),
                                          &host->status) != NULL) {
        (void)world_abort(&sim->world, VM_ID, ABORT(SOURCE));
    } else if (migration->phase == DROVER__MIGRATION_PHASE__MIGRATION_PHASE_READY && !has_pending(sim, host) &&
               target->kernel.epoch == migration->next_epoch) {
        target->kernel.guest = host->kernel.guest;
        host->kernel.guest = 0;
        host->kernel.sent_epoch = migration->next_epoch;
    }
}

static void act_as_target(struct sim *sim, struct host *host, const Drover__Migration *migration)
{
    if (host->kernel.guest != 0) {
        sim->migrations += below(sim, 10) == 0 && world_migrated(&sim->world, VM_ID) == 0;
    } else if (migration->source_dead) {
        (void)world_abort(&sim->world, VM_ID, ABORT(TARGET));
    } else if (migration->phase == DROVER__MIGRATION_PHASE__MIGRATION_PHASE_BEGUN && is_open(sim, host)) {
        host->kernel.epoch = migration->next_epoch;
        (void)world_ready(&sim->world, VM_ID);
    }
}

static void act_as_owner(struct sim *sim, struct host *host, const Drover__VmRecord *vm)
{
    uint64_t now_ms = sim->now_ms + (sim->mutation == HASTY ? SHARED_ALONE_MS : 0);
    const struct shared_loss_view view = {sim->world.state, status_of, host};
    bool leaves = sim->mutation != STUBBORN && shared_watch_is_alone(&host->agent.watch, now_ms) &&
                  (host->kernel.guest == 0 || shared_loss_restarts(&view, vm));
    require(sim, !leaves || host->kernel.guest == 0 || has_pending(sim, host), 7);
    /* After a late fence on NFS, the administrator has to restart the VM. */
    bool locked_out = !sim->faults && sim->owner_is_late && host->kernel.guest != 0;
    require(sim, !leaves || !sim->outages_only || !sim->faults, 4);
    if (leaves || locked_out || vm->wanted != DROVER__VM_WANTED__VM_WANTED_RUNNING || fault(sim, 150)) {
        host->kernel.guest = 0;
        assert_done(world_stopped(&sim->world, VM_ID, vm->epoch, host->id, false));
    } else if (host->kernel.guest == 0 && is_open(sim, host) && is_replica_free(sim)) {
        host->kernel.guest = ++sim->guests;
        host->kernel.epoch = vm->epoch;
        assert_done(world_started(&sim->world, VM_ID, vm->epoch, host->id));
    } else if (host->kernel.guest != 0 && fault(sim, 20)) {
        (void)world_begin(&sim->world, VM_ID, 1 + below(sim, HOSTS));
    }
}

static void steer_vm(struct sim *sim, struct host *host)
{
    const Drover__VmRecord *vm = world_vm(&sim->world, VM_ID);
    const Drover__Migration *migration = vm != NULL ? vm->migration : NULL;
    bool owns = vm != NULL && vm->owner_host_id == host->id;
    bool receives = migration != NULL && migration->target_host_id == host->id && !migration->target_dead;
    if (host->kernel.epoch != (owns ? vm->epoch : receives ? migration->next_epoch : 0)) {
        host->kernel.guest = 0;
    }
    if (vm != NULL) {
        watch_vmm(sim, host, vm);
    }
    if (receives) {
        act_as_target(sim, host, migration);
    } else if (owns && migration != NULL) {
        act_as_source(sim, host, migration);
    } else if (owns) {
        act_as_owner(sim, host, vm);
    }
}

/* ---- time ---- */

static void inject(struct sim *sim, struct host *host)
{
    if (fault(sim, 400)) {
        host->boot++;
        host->kernel = (struct kernel){0};
        host->off_until_ms = sim->now_ms + below(sim, 30000);
        restart_agent(sim, host);
    } else if (fault(sim, 200)) {
        restart_agent(sim, host);
    } else if (fault(sim, 400) && host->stale == NULL) {
        host->cut_until_ms = sim->now_ms + below(sim, 40000);
        host->stale = record_copy(cluster_state_view(sim->world.state));
    } else if (fault(sim, 1500)) {
        host->pool_cut_until_ms = sim->now_ms + below(sim, LATE_MS);
    } else if (fault(sim, 1500)) {
        host->bad_key_until_ms = sim->now_ms + below(sim, LATE_MS);
    }
}

static void tick_host(struct sim *sim, struct host *host)
{
    bool up = world_host(&sim->world, host->id)->state == DROVER__HOST_STATE__HOST_STATE_UP;
    inject(sim, host);
    if (sim->now_ms >= host->off_until_ms && sim->now_ms >= host->cut_until_ms) {
        record_free(TAKE(host->stale));
        if (!up || !host->agent.registered) {
            char boot[32], run[32];
            (void)snprintf(boot, sizeof(boot), "boot%u", host->boot);
            (void)snprintf(run, sizeof(run), "run%u-%" PRIu64, host->run, host->id);
            assert_done(world_host_up(&sim->world, host->id, boot, run));
            host->agent.registered = true;
        }
        host->heard_ms = sim->now_ms;
        probe(sim, host);
        steer_vm(sim, host);
    } else if (up && sim->now_ms - host->heard_ms >= DEAD_MS) {
        assert_done(world_host_dead(&sim->world, host->id, DROVER__PROOF_KIND__PROOF_LEASE_WATCHDOG));
    }
    if (sim->now_ms - host->heard_ms >= LEASE_MS) {
        return;
    }
    if (host->agent.registered) {
        follow_plan(sim, host);
    }
    if (host->kernel.guest != 0 && !has_pending(sim, host)) {
        const struct packet packet = {.kind = WRITE,
                                      .at_ms = host->pool_cut_until_ms,
                                      .generation = host->kernel.generation,
                                      .client = host->kernel.client,
                                      .guest = host->kernel.guest};
        host->kernel.write_ms = sim->now_ms;
        send_packet(sim, packet, !reaches(sim, host) || host->stale != NULL || fault(sim, 60));
    }
}

static void run_phase(struct sim *sim)
{
    for (uint64_t end_ms = sim->now_ms + PHASE_MS; sim->now_ms < end_ms && sim->broken == 0; sim->now_ms += TICK_MS) {
        if (sim->faults && sim->now_ms > sim->down_until_ms + SHARED_ALONE_MS &&
            below(sim, sim->outages_only ? 100 : 3000) == 0) {
            sim->down_until_ms = sim->now_ms + below(sim, LATE_MS);
        }
        if (fault(sim, 300)) {
            assert_done(disk_world_grow(&sim->world, DISK_ID, disk_world_disk(&sim->world, DISK_ID)->size_bytes + GIB));
        }
        for (unsigned i = 0; i < HOSTS; i++) {
            tick_host(sim, &sim->hosts[i]);
        }
        deliver(sim);
        const Drover__VmRecord *vm = world_vm(&sim->world, VM_ID);
        if (vm != NULL && vm->owner_host_id == 0 && vm->wanted == DROVER__VM_WANTED__VM_WANTED_RUNNING) {
            (void)world_assign(&sim->world, VM_ID, 1 + below(sim, HOSTS));
        }
        assert_true(sim->now_ms % (10 * (uint64_t)LEASE_MS) != 0 || cluster_state_valid(sim->world.state, NULL));
    }
}

/* One host stays without the pool. */
static void check_recovery(struct sim *sim)
{
    struct host *lost = &sim->hosts[below(sim, HOSTS)];
    sim->faults = false;
    lost->pool_cut_until_ms = sim->now_ms + PHASE_MS;
    run_phase(sim);
    require(sim,
            sim->now_ms - sim->written_ms <= TICK_MS && world_vm(&sim->world, VM_ID)->owner_host_id != lost->id &&
                sim->bytes == disk_world_disk(&sim->world, DISK_ID)->size_bytes,
            5);
}

static void check_removal(struct sim *sim)
{
    assert_done(world_wanted(&sim->world, VM_ID, DROVER__VM_WANTED__VM_WANTED_STOPPED));
    for (unsigned i = 0; i < HOSTS; i++) {
        restart_agent(sim, &sim->hosts[i]);
        tick_host(sim, &sim->hosts[i]);
    }
    assert_done(world_vm_delete(&sim->world, VM_ID));
    assert_done(disk_world_delete(&sim->world, DISK_ID));
    assert_done(disk_world_empty_bin(&sim->world));
    run_phase(sim);
    require(sim, sim->bytes == 0 && disk_world_disk(&sim->world, DISK_ID) == NULL, 6);
    for (unsigned i = 0; i < HOSTS; i++) {
        require(sim, sim->hosts[i].kernel.client == 0, 6);
    }
}

/* Returns the invariant that is broken; 0: none. */
static unsigned simulate(struct sim *sim, uint64_t seed, enum mutation mutation)
{
    *sim = (struct sim){.random = seed * 0x9e3779b97f4a7c15u,
                        .now_ms = TICK_MS,
                        .mutation = mutation,
                        .ceph = seed % 2 == 0,
                        .mixed = seed % 3 == 0,
                        .faults = true,
                        .outages_only = seed % 7 == 0};
    world_init(&sim->world);
    world_hosts(&sim->world, HOSTS);
    sim->pool_id = shared_world_pool(&sim->world, sim->ceph ? POOL_KIND(CEPH) : POOL_KIND(NFS), POOL_FENCING(WORKS));
    assert_done(disk_world_vm(&sim->world, "web", (const char *[]){"web"}, (uint64_t[]){GIB}, 1));
    sim->world.fills = true;
    for (unsigned i = 0; i < HOSTS; i++) {
        sim->hosts[i].id = i + 1;
    }
    run_phase(sim);
    bool goes_on = mutation == NONE || mutation >= STUBBORN;
    if (goes_on) {
        check_recovery(sim);
    }
    if (goes_on && sim->broken == 0) {
        check_removal(sim);
    }
    for (unsigned i = 0; i < HOSTS; i++) {
        record_free(sim->hosts[i].stale);
    }
    for (size_t i = 0; i < PACKETS; i++) {
        record_free(sim->packets[i].report);
    }
    world_done(&sim->world);
    return sim->broken;
}

int main(int argc, char **argv)
{
    struct sim sim;
    uint64_t first = argc == 3 ? strtoull(argv[1], NULL, 10) : 1,
             last = argc == 3 ? strtoull(argv[2], NULL, 10) : SEEDS;
    unsigned starts = 0, migrations = 0, rejected = 0;
    (void)setenv("CMOCKA_TEST_ABORT", "1", 1); /* outside a test, an assertion is otherwise silent */
    for (uint64_t seed = first; seed <= last; seed++) {
        if (simulate(&sim, seed, NONE) != 0) {
            (void)printf("seed %" PRIu64 ": invariant %u is broken at %" PRIu64 " ms\n", seed, sim.broken, sim.now_ms);
            return 1;
        }
        starts += sim.guests;
        migrations += sim.migrations;
        rejected += sim.rejected;
    }
    (void)printf("%u starts, %u migrations, %u rejected writes\n", starts, migrations, rejected);
    for (enum mutation mutation = NO_FENCE; argc != 3 && mutation <= NO_CLOSE; mutation++) {
        uint64_t seed = 1;
        while (simulate(&sim, seed, mutation) != mutations[mutation].invariant) {
            if (++seed > SEEDS_MOST) {
                (void)printf("no seed notices that %s\n", mutations[mutation].name);
                return 1;
            }
        }
        (void)printf("seed %" PRIu64 " notices that %s\n", seed, mutations[mutation].name);
    }
    return 0;
}
