/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Moves between pools: the real state and plan, with models of the VMM and the copy. The agent's view of the log lags,
 * reports are late, lost or repeated, and the copy, the VMM, the agent and the host die at any step.
 *
 *   1. The disk that the log names has every acknowledged write.
 *   2. Once the faults end, the move ends, the guest writes again, and no unfinished target is left.
 *
 * usage: sim_pool_move [FIRST LAST]     without seeds: some seeds, and then each mutation, which must be noticed
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "consensus/state/record.h"
#include "node-agent/decide/storage/pool_move_plan.h"
#include "tests/unit/support/pool_move_world.h"
#include "tests/unit/support/unit.h"

#define SEEDS      60u
#define SEEDS_MOST 1000u
#define MOVES      4u
#define STEPS      400u /* with faults, and as many without */
#define REPORTS    4u

enum mutation { NONE, NO_LAST_ROUND, SEAL_EXPIRES, STARTS_IN_CUTOVER, SWITCHES_EARLY, NO_RELEASE, MUTATIONS };

static const struct {
    const char *name;
    unsigned invariant;
} mutations[MUTATIONS] = {
    [NO_LAST_ROUND] = {"the seal ignores changes", 1},
    [SEAL_EXPIRES] = {"the seal expires", 1},
    [STARTS_IN_CUTOVER] = {"a VMM starts during the cutover", 1},
    [SWITCHES_EARLY] = {"the VMM switches before the commit", 1},
    [NO_RELEASE] = {"a failed move leaves its seal", 2},
};

struct sim {
    struct world world;
    enum mutation mutation;
    unsigned random, move_count, broken;
    uint64_t now_ms, acknowledged, writes[MOVES + 2]; /* by disk ID: how many of them it has */
    struct vmm {
        uint64_t disk_id; /* 0: there is no VMM */
        uint64_t move_id; /* 0: none */
        bool sealed;
    } vmm;
    struct agent {
        Drover__TaskRecord *task; /* these three: its view of the log */
        uint64_t disk_id;
        bool bars_start;
        uint64_t target_id;
        struct pool_move_seen seen;
    } agent;
    Drover__PoolMoveReport *reports[REPORTS];
};

static bool one_in(struct sim *sim, unsigned count)
{
    return (unsigned)rand_r(&sim->random) % count == 0;
}

static const Drover__VmRecord *vm_of(const struct sim *sim)
{
    return world_vm(&sim->world, 1);
}

static const Drover__TaskRecord *task_of(const struct sim *sim)
{
    return pool_move_of_vm(cluster_state_view(sim->world.state), 1);
}

/* ---- the VM's host ---- */

static void read_log(struct sim *sim)
{
    const Drover__TaskRecord *task = task_of(sim);
    uint64_t target_id = task != NULL ? pool_move_item(task)->target_id : 0;
    record_free(sim->agent.task);
    if (target_id != sim->agent.target_id) {
        sim->agent = (struct agent){.target_id = target_id};
    }
    sim->agent.task = task != NULL ? record_copy(task) : NULL;
    sim->agent.disk_id = vm_of(sim)->spec->disks[0]->disk_id;
    sim->agent.bars_start = pool_move_bars_start(cluster_state_view(sim->world.state), 1);
}

static bool copy_runs(const struct sim *sim)
{
    return sim->agent.seen.copy >= POOL_MOVE_COPY_RUNNING && sim->agent.seen.copy <= POOL_MOVE_COPY_FINISHING;
}

static void run_copy(struct sim *sim)
{
    enum pool_move_copy *copy = &sim->agent.seen.copy;
    if (sim->vmm.sealed && sim->vmm.move_id == sim->agent.target_id) {
        *copy = POOL_MOVE_COPY_COMPLETE;
        sim->vmm = sim->mutation == SWITCHES_EARLY ? (struct vmm){.disk_id = sim->agent.target_id} : sim->vmm;
    } else if (sim->vmm.move_id != sim->agent.target_id) {
        *copy = POOL_MOVE_COPY_FAILED;
    } else {
        sim->vmm.sealed = *copy == POOL_MOVE_COPY_FINISHING;
        if (!sim->vmm.sealed || sim->mutation != NO_LAST_ROUND) {
            sim->writes[sim->agent.target_id] = sim->writes[sim->vmm.disk_id];
        }
        *copy = *copy == POOL_MOVE_COPY_RUNNING ? POOL_MOVE_COPY_CONVERGED : *copy;
    }
}

static void tell_vmm(struct sim *sim)
{
    bool switches = sim->agent.task->pool_move->phase == POOL_MOVE_PHASE(SWITCH);
    if (sim->vmm.move_id == sim->agent.target_id && (switches || sim->mutation != NO_RELEASE)) {
        sim->vmm = (struct vmm){.disk_id = switches ? sim->agent.target_id : sim->vmm.disk_id};
    }
    sim->agent.seen.vmm_told = sim->vmm.disk_id != 0;
    sim->agent.seen.vmm_failed_ms = sim->vmm.disk_id != 0 ? 0 : sim->now_ms;
}

/* It displaces an earlier one, which is lost. */
static void send_report(struct sim *sim, enum pool_move_step step)
{
    char problem[] = "the copy has failed";
    Drover__PoolMoveReport report = pool_move_world_draft(&sim->world, sim->agent.task);
    Drover__PoolMoveReport **slot = &sim->reports[(unsigned)rand_r(&sim->random) % REPORTS];
    report.done = step == POOL_MOVE_REPORT_DONE;
    report.problem = step == POOL_MOVE_REPORT_PROBLEM ? problem : report.problem;
    record_free(*slot);
    *slot = record_copy(&report);
    sim->agent.seen.reported_ms = sim->now_ms;
    sim->agent.seen.reported_phase = report.phase;
    sim->agent.seen.reported_end = step != POOL_MOVE_REPORT_PROGRESS;
}

static void run_agent(struct sim *sim)
{
    struct pool_move_seen *seen = &sim->agent.seen;
    seen->source_open = true;
    seen->target_open = !one_in(sim, 4);
    enum pool_move_step step = pool_move_plan(sim->agent.task->pool_move, seen, sim->now_ms);
    if (step == POOL_MOVE_START_COPY) {
        seen->copy = POOL_MOVE_COPY_RUNNING;
        sim->vmm.move_id = sim->vmm.disk_id != 0 && !sim->vmm.sealed ? sim->agent.target_id : sim->vmm.move_id;
    } else if (step == POOL_MOVE_ALLOW_CUTOVER || step == POOL_MOVE_STOP_COPY) {
        seen->copy = step == POOL_MOVE_STOP_COPY ? POOL_MOVE_COPY_FAILED : POOL_MOVE_COPY_FINISHING;
    } else if (step == POOL_MOVE_TELL_VMM) {
        tell_vmm(sim);
    } else if (step != POOL_MOVE_WAIT) {
        send_report(sim, step);
    }
}

static void run_vmm(struct sim *sim)
{
    if (sim->vmm.disk_id == 0 && (!sim->agent.bars_start || sim->mutation == STARTS_IN_CUTOVER)) {
        sim->vmm.disk_id = sim->agent.disk_id;
    }
    if (sim->vmm.disk_id != 0 && (!sim->vmm.sealed || (sim->mutation == SEAL_EXPIRES && one_in(sim, 20)))) {
        sim->writes[sim->vmm.disk_id]++;
        sim->acknowledged++;
    }
}

/* ---- faults ---- */

static void renew_agent(struct sim *sim, uint64_t host_id)
{
    char run[32];
    (void)snprintf(run, sizeof(run), "run%" PRIu64, sim->world.index);
    assert_done(world_host_up(&sim->world, host_id, world_host(&sim->world, host_id)->boot_id, run));
    sim->agent.seen = (struct pool_move_seen){0};
    read_log(sim);
}

static void change_host(struct sim *sim, bool migrates)
{
    struct world *world = &sim->world;
    uint64_t host_id = vm_of(sim)->owner_host_id;
    pool_move_world_tend(world);
    if (!migrates) {
        assert_done(world_host_dead(world, host_id, DROVER__PROOF_KIND__PROOF_OPERATOR));
        pool_move_world_start(world, 3 - host_id);
    } else if (world_begin(world, 1, 3 - host_id) == 0) {
        assert_done(world_ready(world, 1));
        assert_done(world_migrated(world, 1));
    } else {
        return;
    }
    sim->vmm = (struct vmm){0};
    renew_agent(sim, host_id);
}

static void inject_fault(struct sim *sim)
{
    unsigned fault = (unsigned)rand_r(&sim->random) % 7;
    if (fault == 0) {
        sim->vmm = (struct vmm){0};
    } else if (fault == 1) {
        sim->agent.seen.copy = copy_runs(sim) ? POOL_MOVE_COPY_FAILED : sim->agent.seen.copy;
    } else if (fault == 2) {
        renew_agent(sim, vm_of(sim)->owner_host_id);
    } else if (fault == 3) {
        (void)pool_move_world_cancel(&sim->world); /* refused from the cutover on */
    } else if (fault == 4) {
        assert_done(pool_move_world_expire(&sim->world));
    } else {
        change_host(sim, fault == 5);
    }
}

/* ---- a run ---- */

static void begin_move(struct sim *sim)
{
    Drover__PoolMoveBegin order = DROVER__POOL_MOVE_BEGIN__INIT;
    order.disk_id = vm_of(sim)->spec->disks[0]->disk_id;
    bool is_shared = disk_world_disk(&sim->world, order.disk_id)->shared != NULL;
    assert_done(pool_move_world_begin(&sim->world, order, is_shared ? "main" : "shared"));
    sim->move_count++;
}

static void step(struct sim *sim)
{
    Drover__PoolMoveReport **report = &sim->reports[(unsigned)rand_r(&sim->random) % REPORTS];
    sim->now_ms += 100;
    if (one_in(sim, 3)) {
        read_log(sim);
    }
    if (one_in(sim, 5)) {
        pool_move_world_tend(&sim->world);
    }
    if (sim->agent.task != NULL) {
        run_agent(sim);
    }
    if (copy_runs(sim) && one_in(sim, 3)) {
        run_copy(sim);
    }
    run_vmm(sim);
    if (*report != NULL && one_in(sim, 2)) {
        (void)pool_move_world_report(&sim->world, *report); /* refused from an earlier run of the agent */
        record_free(TAKE(*report));
    }
    sim->broken = sim->writes[vm_of(sim)->spec->disks[0]->disk_id] != sim->acknowledged;
}

static bool has_settled(const struct sim *sim)
{
    const Drover__ClusterState *record = cluster_state_view(sim->world.state);
    bool settled = task_of(sim) == NULL && sim->vmm.disk_id != 0 && !sim->vmm.sealed;
    for (size_t i = 0; i < record->n_disks; i++) {
        const Drover__DiskRecord *disk = record->disks[i];
        settled &= disk->task == NULL && (disk->vm_id != 0 || disk->bin_id != 0 || disk->removing);
    }
    return settled;
}

/* Returns the broken invariant, or 0. */
static unsigned simulate(unsigned seed, enum mutation mutation, unsigned *completed)
{
    struct sim sim = {.random = seed, .mutation = mutation};
    world_init(&sim.world);
    pool_move_world_create(&sim.world, 1);
    pool_move_world_start(&sim.world, 1);
    for (unsigned i = 0; i < 2 * STEPS && sim.broken == 0; i++) {
        if (i < STEPS && task_of(&sim) == NULL && sim.move_count < MOVES) {
            begin_move(&sim);
        } else if (i < STEPS && task_of(&sim) != NULL && one_in(&sim, sim.vmm.sealed ? 12 : 80)) {
            inject_fault(&sim);
        }
        step(&sim);
    }
    sim.broken = sim.broken == 0 && !has_settled(&sim) ? 2 : sim.broken;
    *completed += world_event_count(&sim.world, "disk.moved");
    for (size_t i = 0; i < REPORTS; i++) {
        record_free(sim.reports[i]);
    }
    record_free(sim.agent.task);
    world_done(&sim.world);
    return sim.broken;
}

int main(int argc, char **argv)
{
    unsigned first = argc == 3 ? (unsigned)strtoul(argv[1], NULL, 10) : 1;
    unsigned last = argc == 3 ? (unsigned)strtoul(argv[2], NULL, 10) : SEEDS, completed = 0;
    (void)setenv("CMOCKA_TEST_ABORT", "1", 1); /* outside a test, an assertion is otherwise silent */
    for (unsigned seed = first; seed <= last; seed++) {
        unsigned broken = simulate(seed, NONE, &completed);
        if (broken != 0) {
            (void)printf("seed %u: invariant %u is broken\n", seed, broken);
            return 1;
        }
    }
    (void)printf("%u moves completed\n", completed);
    for (enum mutation mutation = NONE + 1; argc != 3 && mutation < MUTATIONS; mutation++) {
        unsigned seed = 1;
        while (simulate(seed, mutation, &completed) != mutations[mutation].invariant) {
            if (++seed > SEEDS_MOST) {
                (void)printf("no seed notices that %s\n", mutations[mutation].name);
                return 1;
            }
        }
        (void)printf("seed %u notices that %s\n", seed, mutations[mutation].name);
    }
    return 0;
}
