/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Two days of failing hosts on a virtual clock, through the real evaluation of sensors and carriers, the real cluster
 * state and the real leader. The seed chooses one of four troubles:
 *
 *   - every host overheats while it runs VMs, and cools down when it is empty;
 *   - sensors read at random, and one has never been good;
 *   - every uplink fails while its host runs VMs, and returns when the host is empty;
 *   - the room gets hot, and the switch fails and returns, for all hosts at slightly different times.
 *
 * In every second dozen of seeds the VMs have two replicas, whose moves take ten minutes.
 *
 * What must hold: no VM migrates more often in a day than the manual says; one host is evacuated at a time, and not
 * onto a host that reports heat; a common cause moves nothing; and afterwards a single fault still empties its host.
 *
 * usage: sim_health [SEED]       without a seed: some seeds, and then each mutation, which must be noticed
 */
#include <stdio.h>
#include <stdlib.h>

#include "consensus/state/monitor/host_grade.h"
#include "node-agent/decide/monitor/uplink_watch.h"
#include "node-agent/health/health_judge.h"
#include "tests/unit/support/disk_world.h"
#include "tests/unit/support/failing_world.h"
#include "tests/unit/support/move_world.h"

#define HOSTS_MAX      5u
#define VMS            4u
#define LAYOUTS        12u /* four troubles on three to five hosts */
#define SEEDS          (2 * LAYOUTS)
#define MOVE_RATE      (100 * MIB)
#define LEASE_MS       60000u
#define LOOK_MS        UINT64_C(300000)
#define HOUR_MS        UINT64_C(3600000)
#define DAY_MS         (24 * HOUR_MS)
#define DAYS           2u
#define GRADE_BOUND    4u /* migrations of one VM in a day, for each host: a day has so many probations */
#define UPLINK_BOUND   9u /* and so many waits of uplink_watch.c */
#define MIGRATIONS_MAX (UPLINK_BOUND * HOSTS_MAX + 1)

enum trouble { HEAT_FOLLOWS_VMS, SENSORS_LIE, UPLINKS_FOLLOW_VMS, COMMON_CAUSES, TROUBLES };
enum mutation { MUTATION_NONE, MUTATION_NO_PROBATION, MUTATION_NO_BACKOFF, MUTATION_NO_UNSTABLE, MUTATIONS };

static const char *const mutation_names[MUTATIONS] = {"none", "no-probation", "no-backoff", "no-unstable"};

struct sim_host {
    json_t *memory;
    struct uplink_watch watch;
    uint64_t lag_ms; /* with which a common cause reaches it */
    bool warm, hot;  /* as reported */
};

struct sim {
    struct failing_world f;
    enum trouble trouble;
    enum mutation mutation;
    unsigned short dice[3];
    struct sim_host hosts[HOSTS_MAX + 1]; /* by id, as the next two */
    uint64_t begun_ms[VMS + 1][MIGRATIONS_MAX];
    unsigned begun_count[VMS + 1];
    bool healed;
    const char *failure;
};

static void check(struct sim *sim, bool holds, const char *failure)
{
    sim->failure = holds || sim->failure != NULL ? sim->failure : failure;
}

static void on_begun(void *owner, const Drover__VmRecord *vm)
{
    struct sim *sim = owner;
    unsigned bound = (sim->trouble == UPLINKS_FOLLOW_VMS ? UPLINK_BOUND : GRADE_BOUND) * sim->f.host_count;
    uint64_t *oldest_ms = &sim->begun_ms[vm->vm_id][sim->begun_count[vm->vm_id]++ % bound];
    check(sim, sim->healed || *oldest_ms == 0 || sim->f.now_ms - *oldest_ms >= DAY_MS,
          "a VM migrates too often in a day");
    *oldest_ms = sim->f.now_ms;
    check(sim, sim->healed || sim->trouble != COMMON_CAUSES, "a common cause has moved a VM");
    if (vm->placement->cause != DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_HOST_FAILING) {
        return;
    }
    check(sim, !sim->hosts[vm->migration->target_host_id].warm, "a VM migrates onto a host with the same fault");
    for (unsigned id = 1; id <= VMS; id++) {
        const Drover__VmRecord *other = world_vm(&sim->f.world, id);
        check(sim,
              other->migration == NULL || other->owner_host_id == vm->owner_host_id ||
                  !sim->hosts[other->owner_host_id].hot,
              "two hosts are evacuated at once");
    }
}

/* 0: cool; 1: close to the limit; 2: at it. */
static long heat_of(struct sim *sim, uint64_t host_id)
{
    uint64_t hour = (sim->f.now_ms + sim->hosts[host_id].lag_ms) / HOUR_MS % 12;
    if (sim->healed || sim->f.now_ms < HOUR_MS) {
        return 0;
    }
    switch (sim->trouble) {
    case HEAT_FOLLOWS_VMS:
        return failing_world_count(&sim->f, host_id) > 0 ? 2 : 0;
    case SENSORS_LIE:
        return nrand48(sim->dice) % 7 == 0 ? 1 + nrand48(sim->dice) % 2 : 0;
    case COMMON_CAUSES: /* the first host is in the worst place */
        return hour < 2 || hour > 4 ? 0 : hour == 3 && host_id == 1 ? 2 : 1;
    default:
        return 0;
    }
}

static void look(struct sim *sim, uint64_t host_id)
{
    struct sim_host *host = &sim->hosts[host_id];
    long heat = heat_of(sim, host_id);
    json_t *facts = json_pack("{s:[{s:s, s:s, s:b, s:b}, {s:s, s:s, s:b}]}", "sensors", "kind", "temperature", "name",
                              "cpu", "good", heat == 0, "critical", heat == 2, "kind", "temperature", "name",
                              "empty socket", "critical", true);
    health_judge(host->memory, facts, (int64_t)(sim->f.world.now_unix_ms / 1000));
    json_t *verdict = health_judge_verdict(host->memory, ""), *ailments = json_object_get(verdict, "ailments");
    bool warm = json_array_size(ailments) > 0,
         hot = json_is_true(json_object_get(json_array_get(ailments, 0), "severe"));
    check(sim, json_array_size(ailments) <= 1 && (!warm || sim->f.now_ms >= HOUR_MS),
          "a sensor that was never good counts");
    if (warm != host->warm || hot != host->hot) {
        Drover__HostFault fault =
            warm ? DROVER__HOST_FAULT__HOST_FAULT_HEAT : DROVER__HOST_FAULT__HOST_FAULT_UNSPECIFIED;
        check(sim, failing_world_fault(&sim->f, host_id, fault, hot) == 0, "a report is refused");
    }
    host->warm = warm;
    host->hot = hot;
    if (sim->mutation == MUTATION_NO_PROBATION && host_grade_on_probation(world_host(&sim->f.world, host_id))) {
        (void)failing_world_regrade(&sim->f, host_id, DROVER__REGRADE_ACTION__REGRADE_ACTION_END_PROBATION);
    }
    json_decref(verdict);
    json_decref(facts);
}

static void poll_uplink(struct sim *sim, uint64_t host_id)
{
    struct sim_host *host = &sim->hosts[host_id];
    const Drover__HostUplinks *known = world_host(&sim->f.world, host_id)->uplinks;
    bool lost = sim->trouble == UPLINKS_FOLLOW_VMS
                    ? failing_world_count(&sim->f, host_id) > 0
                    : sim->trouble == COMMON_CAUSES && (sim->f.now_ms + host->lag_ms) / HOUR_MS % 12 == 11;
    host->watch.losses = sim->mutation == MUTATION_NO_BACKOFF ? 0 : host->watch.losses;
    uplink_watch_sample(&host->watch, sim->healed || !lost, LEASE_MS, sim->f.now_ms);
    Drover__UplinkState state = host->watch.state;
    if (sim->mutation == MUTATION_NO_UNSTABLE && state == DROVER__UPLINK_STATE__UPLINK_STATE_UNSTABLE) {
        state = DROVER__UPLINK_STATE__UPLINK_STATE_UP;
    }
    if (known == NULL || known->uplinks[0]->state != state) {
        check(sim, failing_world_uplink(&sim->f, host_id, state) == 0, "a report is refused");
    }
}

static void pass(struct sim *sim, uint64_t ms)
{
    uint64_t step_ms = sim->f.timing.renew_ms;
    for (uint64_t until_ms = sim->f.now_ms + ms; sim->f.now_ms < until_ms && sim->failure == NULL;) {
        for (uint64_t host_id = 1; host_id <= sim->f.host_count; host_id++) {
            poll_uplink(sim, host_id);
            if ((sim->f.now_ms + sim->hosts[host_id].lag_ms) % LOOK_MS < step_ms) {
                look(sim, host_id);
            }
        }
        failing_world_pass(&sim->f, step_ms);
        move_world_step(&sim->f.world, step_ms, MOVE_RATE);
    }
}

/* What has failed; NULL: nothing. */
static const char *run(unsigned seed, enum mutation mutation, unsigned *ret_migrations)
{
    struct sim sim = {
        .trouble = (enum trouble)(seed % TROUBLES), .mutation = mutation, .dice = {1, 2, (unsigned short)seed}};
    failing_world_init(&sim.f, 3 + seed / TROUBLES % (HOSTS_MAX - 2), LEASE_MS);
    sim.f.world.fills = true;
    sim.f.begun = on_begun;
    sim.f.owner = &sim;
    for (unsigned id = 1; id <= sim.f.host_count; id++) {
        check(&sim, disk_world_storage(&sim.f.world, id, 1000 * GIB, "") == 0, "a report is refused");
        sim.hosts[id].memory = json_object();
        sim.hosts[id].lag_ms = (uint64_t)nrand48(sim.dice) % (UINT64_C(2) * LEASE_MS);
        uplink_watch_init(&sim.hosts[id].watch, DROVER__UPLINK_STATE__UPLINK_STATE_UP, sim.f.now_ms);
    }
    for (unsigned id = 1; id <= VMS; id++) {
        uint64_t host_id = sim.trouble == HEAT_FOLLOWS_VMS ? 1 : 1 + id % 2;
        bool replicated = seed / LAYOUTS % 2 == 1;
        char disk[8];
        (void)snprintf(disk, sizeof(disk), "disk%u", id);
        if (replicated) {
            move_world_disk(&sim.f.world, disk, 600 * MOVE_RATE, host_id, 3 - host_id);
        }
        (void)failing_world_vm_on(&sim.f, host_id, replicated ? disk : NULL);
    }
    pass(&sim, DAYS * DAY_MS);
    *ret_migrations = sim.f.migrations;
    bool moved = false;
    for (size_t i = 0; i < cluster_state_view(sim.f.world.state)->n_disks; i++) {
        moved = moved || cluster_state_view(sim.f.world.state)->disks[i]->move != NULL;
    }
    check(&sim, moved || seed / LAYOUTS % 2 == 0 || sim.trouble != HEAT_FOLLOWS_VMS, "no replica has moved");
    sim.healed = true;
    pass(&sim, HOST_GRADE_PROBATION_MS + HOUR_MS);
    uint64_t host_id = world_vm(&sim.f.world, 1)->owner_host_id;
    (void)failing_world_fault(&sim.f, host_id, DROVER__HOST_FAULT__HOST_FAULT_MEMORY,
                              true); /* the next line shows it */
    pass(&sim, HOUR_MS / 4);
    check(&sim, failing_world_count(&sim.f, host_id) == 0, "VMs stay on the only failing host");
    for (unsigned id = 1; id <= sim.f.host_count; id++) {
        json_decref(sim.hosts[id].memory);
    }
    failing_world_done(&sim.f);
    return sim.failure;
}

static bool is_noticed(enum mutation mutation)
{
    for (unsigned seed = 0, migrations = 0; seed < SEEDS; seed++) {
        const char *failure = run(seed, mutation, &migrations);
        if (failure != NULL) {
            printf("mutation %s, seed %u: %s\n", mutation_names[mutation], seed, failure);
            return true;
        }
    }
    printf("mutation %s was NOT noticed\n", mutation_names[mutation]);
    return false;
}

int main(int argc, char **argv)
{
    unsigned first = argc > 1 ? (unsigned)strtoul(argv[1], NULL, 10) : 0;
    bool passed = true;
    for (unsigned seed = first, migrations = 0; seed < (argc > 1 ? first + 1 : SEEDS); seed++) {
        const char *failure = run(seed, MUTATION_NONE, &migrations);
        printf("seed %u: %u migrations of %u VMs in %u days: %s\n", seed, migrations, VMS, DAYS,
               failure != NULL ? failure : "ok");
        passed = passed && failure == NULL;
    }
    for (enum mutation mutation = MUTATION_NONE + 1; argc == 1 && mutation < MUTATIONS; mutation++) {
        passed = is_noticed(mutation) && passed;
    }
    return passed ? 0 : 1;
}
