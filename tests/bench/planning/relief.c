/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Replays a synthetic week of office load through the real load watch and leader (tests/unit/support/load_world.h), and
 * prints one JSON object. Waiting is the CPU time that VMs demand beyond their host's capacity.
 *
 * The best possible schedule of migrations lies between the one that hindsight.h finds and a bound: no placement waits
 * less than one host with the CPUs of all.
 *
 * usage: relief HOSTS SEED shared|replicas     replicas: each VM can run on two hosts only
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "consensus/placement/memory_budget.h"
#include "node-agent/decide/cluster/load_watch.h"
#include "tests/bench/planning/hindsight.h"
#include "tests/unit/support/load_world.h"

#define CPUS         32u
#define VMS_PER_HOST 20u
#define DAY_MINUTES  HINDSIGHT_DAY_MINUTES
#define IDLE         0.04 /* of a VM's vCPUs */

enum role { ROLE_SESSIONS, ROLE_APPLICATION, ROLE_BUILDS, ROLE_BATCH, ROLE_IDLE };

static const enum role roles[] = {ROLE_SESSIONS,    ROLE_SESSIONS, ROLE_SESSIONS, ROLE_APPLICATION, ROLE_APPLICATION,
                                  ROLE_APPLICATION, ROLE_BUILDS,   ROLE_BATCH,    ROLE_IDLE,        ROLE_IDLE};
static const uint32_t sizes[] = {2, 2, 4, 4, 4, 8, 8};

/* Why a host's VMs wait although the cluster has CPUs to spare. */
enum phase { PHASE_UNSUSTAINED, PHASE_MIGRATING, PHASE_STUCK, PHASES };

struct week {
    struct load_world l;
    uint64_t seed;
    uint64_t begun_ms[FAILING_WORLD_VMS + 1][8];
    unsigned begun_count[FAILING_WORLD_VMS + 1], day_most;
    double avoidable_s[PHASES];
    struct hindsight_vm vms[FAILING_WORLD_VMS]; /* by id - 1 */
};

/* From 0 to below 1, and always the same for the same arguments (splitmix64). */
static double draw(const struct week *week, uint64_t vm_id, uint64_t what, uint64_t when)
{
    uint64_t x = (week->seed << 48 | vm_id << 32 | what << 24 | when) * UINT64_C(0x9e3779b97f4a7c15);
    x = (x ^ x >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    x = (x ^ x >> 27) * UINT64_C(0x94d049bb133111eb);
    return (double)((x ^ x >> 31) >> 11) / (double)(UINT64_C(1) << 53);
}

/* The share of its vCPUs that the VM demands. The week begins on Monday at midnight. */
static double activity(const struct week *week, uint64_t id, unsigned minute)
{
    unsigned day = minute / DAY_MINUTES;
    double hour = (double)(minute % DAY_MINUTES) / 60, start = 7.5 + 1.5 * draw(week, id, 1, day);
    double office = day >= 5 || hour < start || hour > start + 9 ? 0 : hour >= 12 && hour < 13 ? 0.6 : 1;
    double level = (0.5 + draw(week, id, 2, 0)) * (0.7 + 0.6 * draw(week, id, 3, day)) *
                   (0.8 + 0.4 * draw(week, id, 4, (minute + 7 * id) / 45)) * (0.85 + 0.3 * draw(week, id, 5, minute));
    double night = 1 + 3 * draw(week, id, 6, 0);
    switch (roles[(size_t)(draw(week, id, 7, 0) * 10)]) {
    case ROLE_SESSIONS:
        return IDLE + office * 0.42 * level;
    case ROLE_APPLICATION:
        return IDLE + (0.15 + 0.85 * office) * 0.25 * level;
    case ROLE_BUILDS:
        return office > 0 && draw(week, id, 8, (minute + 7 * id) / 20) < 0.3 ? 1 : IDLE;
    case ROLE_BATCH:
        return hour >= night && hour < night + 2 ? 1 : IDLE;
    default:
        return IDLE;
    }
}

static void on_begun(void *owner, const Drover__VmRecord *vm)
{
    struct week *week = owner;
    uint64_t *begun_ms = week->begun_ms[vm->vm_id], now_ms = week->l.f.now_ms;
    unsigned count = 0;
    begun_ms[week->begun_count[vm->vm_id]++ % 8] = now_ms;
    for (unsigned i = 0; i < 8; i++) {
        count += begun_ms[i] != 0 && now_ms - begun_ms[i] < LOAD_WORLD_DAY_MS;
    }
    week->day_most = count > week->day_most ? count : week->day_most;
}

/* The leader starts the VMs, as it does for users. Replicas are spread evenly over all pairs of hosts. */
static void populate(struct week *week, unsigned hosts, bool replicas)
{
    for (unsigned i = 0; i < hosts * VMS_PER_HOST; i++) {
        char pair[32];
        uint32_t cpus = sizes[(size_t)(draw(week, i + 1, 9, 0) * 7)];
        Drover__VmSpec spec = load_world_spec(cpus, cpus * (1 + (uint64_t)(draw(week, i + 1, 10, 0) * 2)));
        unsigned one = i % hosts, other = (i + 1 + i / hosts % (hosts - 1)) % hosts;
        (void)snprintf(pair, sizeof(pair), "host%u,host%u", 1 + one, 1 + other);
        week->vms[i].hosts = replicas ? 1U << one | 1U << other : (1U << hosts) - 1;
        week->vms[i].memory_bytes =
            (int64_t)(spec.memory_bytes + memory_budget_overhead(world_host(&week->l.f.world, 1), &spec));
        spec.hosts = replicas ? pair : spec.hosts;
        (void)load_world_vm(&week->l, spec, 0, 0);
    }
    load_world_pass(&week->l, LOAD_WORLD_HOUR_MS);
}

static double beyond(double load, double capacity)
{
    return load > capacity ? load - capacity : 0;
}

static enum phase phase_of(const struct load_world *l, uint64_t host_id)
{
    const struct cluster_vms *moving = cluster_state_vms(l->f.world.state, CLUSTER_VMS_MOVING);
    for (size_t i = 0; i < moving->count; i++) {
        if (moving->at[i]->owner_host_id == host_id || moving->at[i]->migration->target_host_id == host_id) {
            return PHASE_MIGRATING;
        }
    }
    return load_watch_host(l->watch, host_id, l->f.now_ms).sustained[RELIEF_CPU] ? PHASE_STUCK : PHASE_UNSUSTAINED;
}

/* `unavoidable`: the CPUs that the cluster as a whole lacks. */
static void pass_minute(struct week *week, double unavoidable)
{
    struct load_world *l = &week->l;
    for (uint64_t ms = 0; ms < LOAD_WORLD_MINUTE_MS; ms += l->f.timing.renew_ms) {
        double sum = 0;
        load_world_pass(l, l->f.timing.renew_ms);
        for (uint64_t id = 1; id <= l->f.host_count; id++) {
            sum += l->waiting[id];
        }
        for (uint64_t id = 1; sum > 0 && id <= l->f.host_count; id++) {
            week->avoidable_s[phase_of(l, id)] +=
                l->waiting[id] * (1 - unavoidable / sum) * l->f.timing.renew_ms / 1000;
        }
    }
}

int main(int argc, char **argv)
{
    static struct week week;
    unsigned hosts = argc == 4 ? (unsigned)strtoul(argv[1], NULL, 10) : 0;
    if (hosts < 2 || hosts * VMS_PER_HOST > FAILING_WORLD_VMS) {
        (void)fprintf(stderr, "usage: relief HOSTS SEED shared|replicas\n");
        return 2;
    }
    double unbalanced = 0, bound = 0, peak = 0; /* in CPU minutes, and CPUs */
    week.seed = strtoull(argv[2], NULL, 10);
    load_world_init(&week.l, hosts, CPUS);
    week.l.f.world.fills = true;
    week.l.f.begun = on_begun;
    week.l.f.owner = &week;
    populate(&week, hosts, strcmp(argv[3], "replicas") == 0);
    for (uint64_t id = 1; id <= week.l.f.vm_count; id++) {
        uint64_t host_id = world_vm(&week.l.f.world, id)->owner_host_id;
        week.vms[id - 1].first_host = (unsigned)host_id - 1;
        if (host_id == 0) {
            (void)fprintf(stderr, "a VM has not started\n");
            return 1;
        }
    }
    for (unsigned minute = 0; minute < HINDSIGHT_MINUTES; minute++) {
        double loads[LIMIT_HOSTS] = {0}, sum = 0;
        for (uint64_t id = 1; id <= week.l.f.vm_count; id++) {
            double share = activity(&week, id, minute);
            week.l.demand[id] = (share < 1 ? share : 1) * world_vm(&week.l.f.world, id)->spec->cpus;
            week.vms[id - 1].demand[minute] = week.l.demand[id];
            loads[week.vms[id - 1].first_host] += week.l.demand[id];
            sum += week.l.demand[id];
        }
        for (unsigned i = 0; i < hosts; i++) {
            unbalanced += beyond(loads[i], CPUS);
        }
        bound += beyond(sum, hosts * CPUS);
        peak = sum > peak ? sum : peak;
        pass_minute(&week, beyond(sum, hosts * CPUS));
    }
    const struct hindsight_problem problem = {.host_count = hosts,
                                              .cpus = CPUS,
                                              .vm_count = week.l.f.vm_count,
                                              .memory_bytes =
                                                  (int64_t)world_host(&week.l.f.world, 1)->memory_budget_bytes,
                                              .vms = week.vms};
    const struct hindsight_result hindsight = hindsight_solve(&problem);
    (void)printf(
        "{\"vms\": %u, \"peak_percent\": %.0f, \"unbalanced_h\": %.3f, \"relieved_h\": %.3f, \"bound_h\": %.3f, "
        "\"hindsight_h\": %.3f, \"hindsight_migrations\": %u, "
        "\"unsustained_h\": %.3f, \"migrating_h\": %.3f, \"stuck_h\": %.3f, \"migrations\": %u, \"day_most\": %u}\n",
        week.l.f.vm_count, 100 * peak / (hosts * CPUS), unbalanced / 60, week.l.waited_s / 3600, bound / 60,
        hindsight.waited_minutes / 60, hindsight.migrations, week.avoidable_s[PHASE_UNSUSTAINED] / 3600,
        week.avoidable_s[PHASE_MIGRATING] / 3600, week.avoidable_s[PHASE_STUCK] / 3600, week.l.f.migrations,
        week.day_most);
    load_world_done(&week.l);
    return 0;
}
