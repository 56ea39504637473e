/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/support/load_world.h"

#include <stdio.h>

#include "consensus/placement/memory_budget.h"
#include "node-agent/decide/cluster/load_watch.h"
#include "node-agent/decide/leader/controller.h"
#include "node-agent/metrics/vcpu_times.h"
#include "proto/machine.h"
#include "tests/unit/support/unit.h"

#define LEASE_MS     60000u /* so that a step takes 12 s */
#define QUEUES_FROM  0.85   /* of a host's CPUs: threads queue from there, */
#define QUEUES_FULL  1.5    /* and on every CPU here */
#define CPUS_VISITED 4.0    /* by each vCPU, in the 2 s over which PSI averages */
#define ROUNDS       24     /* of the search for the fair share */

void load_world_host(struct load_world *l, uint64_t host_id, uint32_t cpus, uint64_t total_bytes)
{
    char run[32], version[] = "0.1.0";
    Drover__HostUp up = DROVER__HOST_UP__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    (void)snprintf(run, sizeof(run), "load%llu", (unsigned long long)l->f.world.index);
    up.host_id = host_id;
    up.boot_id = world_host(&l->f.world, host_id)->boot_id;
    up.incarnation = run;
    up.memory_bytes = total_bytes - 512 * MIB;
    up.memory_budget_bytes = memory_budget_of_host(total_bytes);
    up.huge_pool_bytes = up.huge_limit_bytes = l->huge_pool_bytes[host_id];
    up.cpus = cpus;
    up.watchdog_ms = l->f.timing.watchdog_ms;
    up.version = version;
    up.postcopy = true;
    up.machine_newest = MACHINE_NEWEST;
    command.what_case = DROVER__COMMAND__WHAT_HOST_UP;
    command.host_up = &up;
    assert_done(world_apply(&l->f.world, &command));
}

void load_world_init(struct load_world *l, unsigned host_count, uint32_t cpus)
{
    *l = (struct load_world){.watch = load_watch_create()};
    assert_non_null(l->watch);
    failing_world_init(&l->f, host_count, LEASE_MS);
    for (unsigned id = 1; id <= host_count; id++) {
        load_world_host(l, id, cpus, 256 * LOAD_WORLD_GIB);
    }
}

void load_world_done(struct load_world *l)
{
    load_watch_free(l->watch);
    failing_world_done(&l->f);
}

Drover__VmSpec load_world_spec(uint32_t cpus, uint64_t gib)
{
    Drover__VmSpec spec = DROVER__VM_SPEC__INIT;
    spec.cpus = cpus;
    spec.memory_bytes = gib * LOAD_WORLD_GIB;
    spec.ha = true;
    return spec;
}

uint64_t load_world_vm(struct load_world *l, Drover__VmSpec spec, uint64_t host_id, double demand)
{
    char name[16], kernel[] = "/k";
    Drover__VmCreate create = DROVER__VM_CREATE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    assert_true(l->f.vm_count < FAILING_WORLD_VMS);
    uint64_t id = ++l->f.vm_count;
    (void)snprintf(name, sizeof(name), "vm%u", l->f.vm_count);
    spec.name = name;
    spec.kernel = spec.container ? spec.kernel : kernel;
    create.spec = &spec;
    create.wanted = DROVER__VM_WANTED__VM_WANTED_RUNNING;
    command.what_case = DROVER__COMMAND__WHAT_VM_CREATE;
    command.vm_create = &create;
    assert_done(world_apply(&l->f.world, &command));
    if (host_id != 0) {
        assert_done(world_assign(&l->f.world, id, host_id));
    }
    l->demand[id] = demand;
    return id;
}

static double least(double a, double b)
{
    return a < b ? a : b;
}

/* The VMs of one host. */
struct tenants {
    unsigned count;
    const Drover__VmRecord *vms[FAILING_WORLD_VMS];
    double allowed[FAILING_WORLD_VMS]; /* the demand within the VM's quota */
    double sum, migrations;
};

static void find_tenants(const struct load_world *l, uint64_t host_id, struct tenants *ret_tenants)
{
    const Drover__ClusterState *record = cluster_state_view(l->f.world.state);
    ret_tenants->count = 0;
    ret_tenants->sum = ret_tenants->migrations = 0;
    for (size_t i = 0; i < record->n_vms; i++) {
        const Drover__VmRecord *vm = record->vms[i];
        ret_tenants->migrations +=
            vm->migration != NULL && (vm->owner_host_id == host_id || vm->migration->target_host_id == host_id);
        if (vm->owner_host_id == host_id) {
            double quota = vm->spec->cpu_quota != 0 ? vm->spec->cpu_quota / 100.0 : vm->spec->cpus;
            ret_tenants->vms[ret_tenants->count] = vm;
            ret_tenants->sum += ret_tenants->allowed[ret_tenants->count++] = least(l->demand[vm->vm_id], quota);
        }
    }
}

/* The most that one vCPU gets. */
static double fair_share(const struct tenants *tenants, double cpus)
{
    double low = 0, high = 1;
    for (int round = 0; tenants->sum > cpus && round < ROUNDS; round++) {
        double share = (low + high) / 2, used = 0;
        for (unsigned i = 0; i < tenants->count; i++) {
            used += least(tenants->allowed[i], share * tenants->vms[i]->spec->cpus);
        }
        *(used > cpus ? &high : &low) = share;
    }
    return high;
}

/*
 * The share of its runnable time in which a thread runs. Threads begin to queue before all CPUs are busy, because their
 * bursts coincide.
 */
static double speed_of(double load, double cpus, double share)
{
    double queued = cpus * least(1, (load / cpus - QUEUES_FROM) / (QUEUES_FULL - QUEUES_FROM));
    return queued > 0 ? least(share, least(load, cpus) / (least(load, cpus) + queued)) : share;
}

/*
 * Returns the mean number of its vCPUs that wait. Work arrives whether a VM keeps up or not, so one that does not is always
 * runnable. The kernel counts throttling as waiting, and averages a cgroup's pressure over the CPUs that it has visited.
 */
static double sense_vm(const Drover__VmRecord *vm, double demand, double used, double speed, double cpus,
                       Drover__Figure *figure)
{
    double vcpus = vm->spec->cpus;
    double waiting = (used < demand ? vcpus : least(vcpus, used / speed)) - used;
    figure->has_pressure = figure->has_vcpu_times = true;
    figure->cpu_pressure = (uint32_t)(1000 * least(1, waiting / least(cpus, CPUS_VISITED * vcpus)));
    figure->vcpu_waiting = (uint32_t)(1000 * waiting);
    figure->vcpu_unmet = (uint32_t)(1000 * vcpus * vcpu_times_unmet(used / vcpus, waiting / vcpus));
    return waiting;
}

static void run_host(struct load_world *l, uint64_t host_id, uint64_t step_ms)
{
    const Drover__HostRecord *record = world_host(&l->f.world, host_id);
    Drover__Figure host = DROVER__FIGURE__INIT, vms[FAILING_WORLD_VMS], *pointers[FAILING_WORLD_VMS];
    Drover__Figures report = DROVER__FIGURES__INIT;
    struct tenants tenants;
    find_tenants(l, host_id, &tenants);
    double load = tenants.sum + tenants.migrations, share = fair_share(&tenants, record->cpus - tenants.migrations);
    double speed = speed_of(load, record->cpus, share), waiting = 0;
    host.memory_bytes = record->huge_pool_bytes;
    for (unsigned i = 0; i < tenants.count; i++) {
        const Drover__VmRecord *vm = tenants.vms[i];
        double used = least(tenants.allowed[i], share * vm->spec->cpus);
        drover__figure__init(pointers[i] = &vms[i]);
        vms[i].id = vm->vm_id;
        vms[i].epoch = vm->epoch;
        vms[i].at_ms = l->f.now_ms;
        vms[i].cpu_ns = l->vm_cpu_ns[vm->vm_id] += (uint64_t)(used * (double)step_ms * 1e6);
        waiting += sense_vm(vm, l->demand[vm->vm_id], used, speed, record->cpus, &vms[i]);
        host.memory_bytes += vm->spec->huge_pages ? 0 : vm->spec->memory_bytes;
    }
    l->waiting[host_id] = load - least(load, record->cpus);
    l->waited_s += l->waiting[host_id] * (double)step_ms / 1000;
    host.at_ms = l->f.now_ms;
    host.cpu_ns = l->host_cpu_ns[host_id] += (uint64_t)(least(load, record->cpus) * (double)step_ms * 1e6);
    host.has_pressure = true;
    host.cpu_pressure = (uint32_t)(1000 * least(1, waiting / record->cpus)); /* the CPUs that have a queue */
    report.host = &host;
    report.memory_total_bytes = record->memory_bytes + 512 * MIB;
    report.vms = pointers;
    report.n_vms = tenants.count;
    if (l->edit != NULL) {
        l->edit(l->owner, host_id, &report);
    }
    load_watch_add(l->watch, l->f.world.state, host_id, &report, l->f.now_ms);
}

void load_world_pass(struct load_world *l, uint64_t ms)
{
    uint64_t step_ms = l->f.timing.renew_ms;
    for (uint64_t until_ms = l->f.now_ms + ms; l->f.now_ms < until_ms;) {
        failing_world_pass(&l->f, step_ms);
        for (uint64_t host_id = 1; host_id <= l->f.host_count; host_id++) {
            l->waiting[host_id] = 0;
            if (host_id != l->f.silent_id) {
                run_host(l, host_id, step_ms);
            }
        }
        (void)controller_relieve(l->f.controller, l->f.world.state, l->watch, l->f.now_ms); /* called at each step */
    }
}
