/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/decide/cluster/load_watch.h"

#include <stdlib.h>
#include <string.h>

#include "consensus/state/cluster_state.h"

#define HOST_OLD_MS 30000u  /* a few reports */
#define VM_OLD_MS   600000u /* outlasts a failover, so that the VM counts on its next host at once */

#define PRESSURE_HIGH    0.10
#define PRESSURE_SEVERE  0.20 /* of CPUs: such contention is sustained SEVERE_PACE times sooner */
#define SEVERE_PACE      3u
#define CPUS_BUSY        0.85 /* below this, VMs wait for their quota or for pinned CPUs, and not for the host */
#define MEMORY_FULL      0.90 /* below this, a VM reclaims page cache within its own limit */
#define CPUS_SATURATED   0.95 /* without PSI, this is taken for contention */
#define PRESSURE_GUESSED 0.20
#define PRESSURE_MAX     0.9 /* beyond which a VM's demand is not extrapolated */
#define SMOOTHING_PARTS  9   /* averages span this part of the time after which contention is sustained */

/*
 * A guest with a backlog is always runnable, so its vCPU times give only an upper bound of its demand. The lower bound is
 * what it gets. On a host with idle CPUs, the waiting work is merely done later.
 */
#define UNMET_SHARE 0.5

/* I/O pressure alone says little: one guest that syncs causes 50 % on an idle SSD. */
#define READ_SLOW_MS   20.0 /* about twice a seek of a hard disk */
#define READS_QUEUED   2.0  /* at a time, on average */
#define IO_WAITERS_MIN 2u

struct watched_vm {
    uint64_t vm_id, host_id, epoch, seen_ms;
    uint64_t at_ms, cpu_ns, read_bytes, written_bytes; /* the counters of its last report */
    bool measured;
    struct relief_vm load;
};

struct watched_host {
    uint64_t host_id, seen_ms, at_ms, cpu_ns, idle_ns, reads, read_ms;
    uint64_t contended_ms[RELIEF_RESOURCES]; /* rises under contention, and falls twice as fast otherwise */
    struct relief_host load;
};

struct load_watch {
    struct watched_host hosts[LIMIT_HOSTS];
    size_t vm_count;
    struct watched_vm vms[LIMIT_VMS]; /* in the order of their ids */
};

/* One report, while it is taken in. */
struct sample {
    uint64_t host_id, now_ms, sustained_ms;
    double pressure[RELIEF_RESOURCES]; /* of the host */
    unsigned io_waiters;               /* VMs */
    bool saturated;                    /* the host's CPUs */
};

struct load_watch *load_watch_create(void)
{
    return calloc(1, sizeof(struct load_watch));
}

void load_watch_free(struct load_watch *watch)
{
    free(watch);
}

/* The position of the VM, or where it would be inserted. */
static size_t find_vm(const struct load_watch *watch, uint64_t vm_id)
{
    size_t low = 0;
    for (size_t high = watch->vm_count; low < high;) {
        size_t middle = low + (high - low) / 2;
        if (watch->vms[middle].vm_id < vm_id) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

/* NULL: the table is full of VMs that were seen lately. */
static struct watched_vm *get_vm(struct load_watch *watch, uint64_t vm_id, uint64_t now_ms)
{
    size_t at = find_vm(watch, vm_id), kept = 0;
    if (at < watch->vm_count && watch->vms[at].vm_id == vm_id) {
        return &watch->vms[at];
    }
    if (watch->vm_count == LIMIT_VMS) {
        for (size_t i = 0; i < LIMIT_VMS; i++) {
            watch->vms[kept] = watch->vms[i];
            kept += now_ms - watch->vms[i].seen_ms <= VM_OLD_MS;
        }
        watch->vm_count = kept;
        at = find_vm(watch, vm_id);
    }
    if (watch->vm_count == LIMIT_VMS) {
        return NULL;
    }
    memmove(&watch->vms[at + 1], &watch->vms[at], (watch->vm_count++ - at) * sizeof(watch->vms[0]));
    watch->vms[at] = (struct watched_vm){.vm_id = vm_id};
    return &watch->vms[at];
}

/* A new host takes the entry of the one that was silent for longest. */
static struct watched_host *get_host(struct load_watch *watch, uint64_t host_id)
{
    struct watched_host *oldest = &watch->hosts[0];
    for (size_t i = 0; i < LIMIT_HOSTS; i++) {
        if (watch->hosts[i].host_id == host_id) {
            return &watch->hosts[i];
        }
        oldest = watch->hosts[i].seen_ms < oldest->seen_ms ? &watch->hosts[i] : oldest;
    }
    *oldest = (struct watched_host){.host_id = host_id};
    return oldest;
}

/* The weight of a new value in a moving average. */
static double weight_of(const struct sample *sample, bool first, uint64_t elapsed_ms)
{
    return first ? 1 : (double)elapsed_ms / ((double)elapsed_ms + (double)sample->sustained_ms / SMOOTHING_PARTS);
}

static void smooth(double *average, double value, double weight)
{
    *average += (value - *average) * weight;
}

static double per_second(uint64_t before, uint64_t now, uint64_t elapsed_ms)
{
    return now < before ? 0 : (double)(now - before) * 1000 / (double)elapsed_ms;
}

static double pressure_of(const Drover__Figure *figure, enum relief_resource resource)
{
    uint32_t permille = resource == RELIEF_CPU      ? figure->cpu_pressure
                        : resource == RELIEF_MEMORY ? figure->memory_pressure
                                                    : figure->io_pressure;
    return permille < 1000 ? permille / 1000.0 : 1;
}

/* Only new measurements can tell whether the host still lacks memory or I/O without that VM. */
static void note_departure(struct load_watch *watch, uint64_t host_id, const struct sample *sample)
{
    for (size_t i = 0; i < LIMIT_HOSTS; i++) {
        struct watched_host *host = &watch->hosts[i];
        for (enum relief_resource resource = RELIEF_MEMORY; host->host_id == host_id && resource < RELIEF_RESOURCES;
             resource++) {
            if (host->contended_ms[resource] > sample->sustained_ms / 2) {
                host->contended_ms[resource] = sample->sustained_ms / 2;
            }
            host->load.sustained[resource] = false;
        }
    }
}

static void add_waiting(struct relief_vm *load, const Drover__Figure *figure, const struct sample *sample, double cpus,
                        double weight)
{
    double pressure[RELIEF_RESOURCES];
    for (enum relief_resource resource = 0; resource < RELIEF_RESOURCES; resource++) {
        pressure[resource] = figure->has_pressure ? pressure_of(figure, resource) : sample->pressure[resource];
    }
    /* Without schedstat, PSI gives an estimate that is too low on a host with many CPUs. */
    double unmet = cpus / (1 - (pressure[RELIEF_CPU] < PRESSURE_MAX ? pressure[RELIEF_CPU] : PRESSURE_MAX)) - cpus;
    if (figure->has_vcpu_times) {
        unmet = sample->saturated ? UNMET_SHARE * figure->vcpu_unmet / 1000.0 : 0;
        pressure[RELIEF_CPU] = figure->vcpu_waiting < 1000 ? figure->vcpu_waiting / 1000.0 : 1;
    }
    smooth(&load->unmet_cpus, unmet, weight);
    for (enum relief_resource resource = 0; resource < RELIEF_RESOURCES; resource++) {
        smooth(&load->pressure[resource], pressure[resource], weight);
    }
}

/* Returns the CPUs that the VM has used since its last report, or lately if that is unknown. */
static double add_vm(struct load_watch *watch, const Drover__Figure *figure, const struct sample *sample)
{
    struct watched_vm *vm = get_vm(watch, figure->id, sample->now_ms);
    if (vm == NULL || figure->epoch < vm->epoch) {
        return 0;
    }
    vm->measured = vm->measured && sample->now_ms - vm->seen_ms <= VM_OLD_MS;
    double cpus = vm->load.cpus;
    if (vm->host_id != sample->host_id) {
        note_departure(watch, vm->host_id, sample);
    } else if (vm->epoch == figure->epoch && figure->at_ms > vm->at_ms && figure->cpu_ns >= vm->cpu_ns) {
        uint64_t elapsed_ms = figure->at_ms - vm->at_ms;
        double weight = weight_of(sample, !vm->measured, elapsed_ms);
        cpus = per_second(vm->cpu_ns, figure->cpu_ns, elapsed_ms) / 1e9;
        smooth(&vm->load.cpus, cpus, weight);
        smooth(&vm->load.read_bytes, per_second(vm->read_bytes, figure->disk_read_bytes, elapsed_ms), weight);
        smooth(&vm->load.written_bytes, per_second(vm->written_bytes, figure->disk_written_bytes, elapsed_ms), weight);
        add_waiting(&vm->load, figure, sample, cpus, weight);
        vm->measured = true;
    }
    vm->host_id = sample->host_id;
    vm->epoch = figure->epoch;
    vm->seen_ms = sample->now_ms;
    vm->at_ms = figure->at_ms;
    vm->cpu_ns = figure->cpu_ns;
    vm->read_bytes = figure->disk_read_bytes;
    vm->written_bytes = figure->disk_written_bytes;
    return cpus;
}

/* Returns the CPUs that they have used, and completes the sample. */
static double add_vms(struct load_watch *watch, const struct cluster_state *state, const Drover__Figures *report,
                      struct sample *sample)
{
    double used = 0, waiting = 0;
    bool timed = true, limited = false;
    for (size_t i = 0; i < report->n_vms && i < LIMIT_VMS; i++) {
        const Drover__Figure *figure = report->vms[i];
        const Drover__VmRecord *vm = cluster_state_vm(state, figure->id);
        double cpus = add_vm(watch, figure, sample);
        used += cpus;
        sample->io_waiters += pressure_of(figure, RELIEF_IO) >= RELIEF_WAITS;
        if (vm != NULL && relief_is_limited(vm->spec, cpus)) {
            limited = true;
        } else {
            timed = timed && figure->has_vcpu_times;
            waiting += figure->vcpu_waiting / 1000.0;
        }
    }
    /* PSI includes the VMs that wait for their own limits. The others cause at most this much of it. */
    double others = waiting / cluster_state_host(state, sample->host_id)->cpus;
    if (limited && timed && others < sample->pressure[RELIEF_CPU]) {
        sample->pressure[RELIEF_CPU] = others;
    }
    return used;
}

/* On a host that is itself a VM, the CPUs can be neither working nor idle. */
static bool are_cpus_busy(const struct watched_host *host, const Drover__Figure *figure, uint32_t cpus, double share)
{
    uint64_t elapsed_ms = figure->at_ms - host->at_ms;
    return per_second(host->cpu_ns, figure->cpu_ns, elapsed_ms) / 1e9 >= share * cpus ||
           (host->idle_ns != 0 && figure->idle_ns >= host->idle_ns &&
            per_second(host->idle_ns, figure->idle_ns, elapsed_ms) / 1e9 <= (1 - share) * cpus);
}

static bool are_reads_slow(const struct watched_host *host, const Drover__Figure *figure)
{
    if (figure->replica_reads <= host->reads || figure->replica_read_ms < host->read_ms) {
        return false;
    }
    double read_ms = (double)(figure->replica_read_ms - host->read_ms);
    return read_ms >= READ_SLOW_MS * (double)(figure->replica_reads - host->reads) &&
           read_ms >= READS_QUEUED * (double)(figure->at_ms - host->at_ms);
}

static void judge(struct watched_host *host, const struct sample *sample, const Drover__Figure *figure, uint32_t cpus)
{
    struct relief_host *load = &host->load;
    uint64_t elapsed_ms = figure->at_ms - host->at_ms;
    const bool full[RELIEF_RESOURCES] = {
        [RELIEF_CPU] = are_cpus_busy(host, figure, cpus, CPUS_BUSY),
        [RELIEF_MEMORY] = (double)load->memory_used_bytes >= MEMORY_FULL * (double)load->memory_total_bytes,
        [RELIEF_IO] = sample->io_waiters >= IO_WAITERS_MIN && are_reads_slow(host, figure)};
    uint64_t most_ms = sample->sustained_ms + sample->sustained_ms / 6;
    for (enum relief_resource resource = 0; resource < RELIEF_RESOURCES; resource++) {
        uint64_t *ms = &host->contended_ms[resource];
        load->contended[resource] = full[resource] && sample->pressure[resource] >= PRESSURE_HIGH;
        if (load->contended[resource]) {
            bool severe = resource == RELIEF_CPU && load->has_pressure && sample->pressure[resource] >= PRESSURE_SEVERE;
            uint64_t added_ms = severe ? SEVERE_PACE * elapsed_ms : elapsed_ms;
            *ms = *ms + added_ms < most_ms ? *ms + added_ms : most_ms;
        } else {
            *ms = *ms > 2 * elapsed_ms ? *ms - 2 * elapsed_ms : 0;
        }
        load->sustained[resource] = load->contended[resource] && *ms >= sample->sustained_ms;
    }
}

/* The CPU time of a migration is no lasting load, and must not drive further VMs away. */
static bool migrates(const struct cluster_state *state, uint64_t host_id)
{
    const struct cluster_vms *vms = cluster_state_vms(state, CLUSTER_VMS_MOVING);
    for (size_t i = 0; i < vms->count; i++) {
        if (vms->at[i]->owner_host_id == host_id || vms->at[i]->migration->target_host_id == host_id) {
            return true;
        }
    }
    return false;
}

/* The kernel counts its pool of huge pages as used, whether a VM has them or not. */
static uint64_t outside_pool(const Drover__HostRecord *record, uint64_t bytes)
{
    return bytes > record->huge_pool_bytes ? bytes - record->huge_pool_bytes : 0;
}

void load_watch_add(struct load_watch *watch, const struct cluster_state *state, uint64_t host_id,
                    const Drover__Figures *report, uint64_t now_ms)
{
    const Drover__HostRecord *record = cluster_state_host(state, host_id);
    const Drover__Figure *figure = report->host;
    if (record == NULL || record->cpus == 0 || figure == NULL) {
        return;
    }
    uint64_t leases_ms = (uint64_t)LOAD_WATCH_SUSTAINED_LEASES * cluster_state_view(state)->lease_ms;
    struct sample sample = {.host_id = host_id,
                            .now_ms = now_ms,
                            .sustained_ms =
                                leases_ms < LOAD_WATCH_SUSTAINED_MS_MAX ? leases_ms : LOAD_WATCH_SUSTAINED_MS_MAX};
    struct watched_host *host = get_host(watch, host_id);
    bool continues = host->seen_ms != 0 && figure->at_ms > host->at_ms && figure->at_ms - host->at_ms <= HOST_OLD_MS &&
                     figure->cpu_ns >= host->cpu_ns;
    uint64_t elapsed_ms = figure->at_ms - host->at_ms;
    double cpus = continues ? per_second(host->cpu_ns, figure->cpu_ns, elapsed_ms) / 1e9 : 0, other_cpus = cpus;
    for (enum relief_resource resource = 0; figure->has_pressure && resource < RELIEF_RESOURCES; resource++) {
        sample.pressure[resource] = pressure_of(figure, resource);
    }
    if (!figure->has_pressure && cpus >= CPUS_SATURATED * record->cpus) {
        sample.pressure[RELIEF_CPU] = PRESSURE_GUESSED;
    }
    sample.saturated = continues && are_cpus_busy(host, figure, record->cpus, CPUS_SATURATED);
    other_cpus -= add_vms(watch, state, report, &sample);
    struct relief_host *load = &host->load;
    if (continues) {
        double weight = weight_of(&sample, !load->known, elapsed_ms);
        smooth(&load->cpus, cpus, weight);
        smooth(&load->other_cpus, other_cpus > 0 ? other_cpus : 0, migrates(state, host_id) ? 0 : weight);
        for (enum relief_resource resource = 0; resource < RELIEF_RESOURCES; resource++) {
            smooth(&load->pressure[resource], sample.pressure[resource], weight);
        }
        load->known = true;
        load->has_pressure = figure->has_pressure;
        load->smt = report->smt;
        load->memory_used_bytes = outside_pool(record, figure->memory_bytes);
        load->memory_total_bytes = outside_pool(record, report->memory_total_bytes);
        judge(host, &sample, figure, record->cpus);
    } else {
        *host = (struct watched_host){.host_id = host_id};
    }
    host->seen_ms = now_ms;
    host->at_ms = figure->at_ms;
    host->cpu_ns = figure->cpu_ns;
    host->idle_ns = figure->idle_ns;
    host->reads = figure->replica_reads;
    host->read_ms = figure->replica_read_ms;
}

struct relief_host load_watch_host(const struct load_watch *watch, uint64_t host_id, uint64_t now_ms)
{
    for (size_t i = 0; i < LIMIT_HOSTS; i++) {
        if (watch->hosts[i].host_id == host_id && now_ms - watch->hosts[i].seen_ms <= HOST_OLD_MS) {
            return watch->hosts[i].load;
        }
    }
    return (struct relief_host){0};
}

bool load_watch_vm(const struct load_watch *watch, uint64_t vm_id, uint64_t now_ms, struct relief_vm *ret_vm)
{
    size_t at = find_vm(watch, vm_id);
    const struct watched_vm *vm = at < watch->vm_count && watch->vms[at].vm_id == vm_id ? &watch->vms[at] : NULL;
    if (vm == NULL || !vm->measured || now_ms - vm->seen_ms > VM_OLD_MS) {
        return false;
    }
    *ret_vm = vm->load;
    return true;
}
