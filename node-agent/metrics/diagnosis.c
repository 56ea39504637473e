/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/metrics/diagnosis.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/formats/size.h"
#include "consensus/spec/text.h"

/* An unknown value is negative, and so reaches none of these thresholds. */
#define WAIT_PERCENT      10
#define LIMITED_PERCENT   20
#define FULL_PERCENT      90
#define HOST_BUSY_PERCENT 85
#define HOST_IDLE_PERCENT 50
#define WAITING_CPUS      0.25 /* in all, and for each CPU in use: a large VM may have one busy vCPU */
#define GUEST_LOW_PERCENT 10
#define GUEST_OUT_PERCENT 3
#define GUEST_PAGES_PER_S 20
#define STALLED_MS        5000
#define DISK_QUEUE        0.1 /* below this, the guest hardly waits for its disks */
#define DISK_BOUND_QUEUE  0.5 /* from here on, a shorter latency matters too */
#define DISK_DELAYED_US   5000
#define DISK_SLOW_US      20000
#define DISK_TAIL_US      100000
#define DRIVE_SLOW_US     10000
#define DROPPED_PER_S     10
#define TRAFFIC_BYTES     100000 /* a second; below this, the guest hardly uses the network */
#define NEIGHBOR_CPU      100
#define NEIGHBOR_IOPS     20
#define BYTES_PER_REQUEST 65536 /* by which throughput counts beside IOPS */
#define MIB               1048576.0
#define S_PER_HOUR        3600

#define FIRST_REPORTS 3u /* of a new VMM; the first has no rates */

struct analysis {
    const struct diagnosis_input *input;
    const Drover__VmSpec *spec;
    const double *recent;
    const struct diagnosis_host *host;
    struct diagnosis *result;
    bool disk_is_explained;
    struct diagnosis_finding spare; /* takes those beyond the limit */
};

/* ---- writing ---- */

__attribute__((format(printf, 2, 3))) static void append(char *text, const char *format, ...)
{
    size_t used = strlen(text);
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text + used, DIAGNOSIS_TEXT_SIZE - used, format, arguments); /* a long list is cut */
    va_end(arguments);
}

static struct diagnosis_finding *find(struct analysis *a, const char *cause, const char *title)
{
    struct diagnosis *result = a->result;
    struct diagnosis_finding *found =
        result->finding_count < DIAGNOSIS_FINDINGS_MAX ? &result->findings[result->finding_count++] : &a->spare;
    *found = (struct diagnosis_finding){.cause = cause, .title = title, .host = a->host->name};
    return found;
}

static char *gap(struct analysis *a, const char *what)
{
    struct diagnosis_gap *added = &a->result->gaps[a->result->gap_count++];
    added->what = what;
    return added->text;
}

static void append_latency(const struct analysis *a, char *text)
{
    append(text, "Disk requests take %.1f ms on average (99th percentile: %.1f ms).",
           a->recent[METRICS_LATENCY_MEAN] / 1000, a->recent[METRICS_LATENCY_P99] / 1000);
}

static void append_cpu_wait(const struct analysis *a, char *text)
{
    append(text, "%s waits for a CPU %.0f%% of the time.", a->spec->name, a->recent[METRICS_CPU_WAIT]);
}

/* ---- symptoms ---- */

static double of_host(const struct diagnosis_host *host, enum metrics_kind kind)
{
    return host->metrics.has_rates ? host->metrics.recent[kind] : -1;
}

static double busy_percent(const struct diagnosis_host *host)
{
    return host->cpus != 0 ? of_host(host, METRICS_CPU) / 10 / host->cpus : -1;
}

/* A CPU limit also stops the VMM's threads, which complete disk requests and deliver packets. */
static bool vmm_is_throttled(const struct analysis *a)
{
    return !a->spec->container && a->recent[METRICS_CPU_LIMITED] >= LIMITED_PERCENT;
}

static bool disk_is_slower(const struct analysis *a, double mean_us)
{
    return a->recent[METRICS_DISK_QUEUE] >= DISK_QUEUE &&
           (a->recent[METRICS_LATENCY_MEAN] >= mean_us || a->recent[METRICS_LATENCY_P99] >= DISK_TAIL_US);
}

static bool disk_is_stalled(const struct analysis *a)
{
    return a->input->metrics.rates[METRICS_DISK_STALLED] >= STALLED_MS;
}

static bool disk_is_slow(const struct analysis *a)
{
    return disk_is_slower(a, a->recent[METRICS_DISK_QUEUE] >= DISK_BOUND_QUEUE ? DISK_DELAYED_US : DISK_SLOW_US);
}

/* Reads stay on the VM's own host, if that has a replica. */
static bool serves_disk(const struct analysis *a, const struct diagnosis_host *host)
{
    return host->has_replica &&
           (host == a->host || !a->host->has_replica || a->recent[METRICS_DISK_WRITTEN] > 0 || disk_is_stalled(a));
}

/* One request of the guest can take several of the drive. */
static bool drive_delays(const struct analysis *a, const struct diagnosis_host *host)
{
    double drive_us = of_host(host, METRICS_POOL_LATENCY), own_us = a->recent[METRICS_LATENCY_MEAN];
    if (vmm_is_throttled(a) && drive_us < own_us / 2) {
        return false;
    }
    return serves_disk(a, host) && (drive_us >= DRIVE_SLOW_US || (own_us >= DISK_DELAYED_US && drive_us >= own_us / 4));
}

static bool is_migrating(const struct analysis *a)
{
    const Drover__VmRecord *vm = a->input->vm;
    return (vm->migration != NULL && !vm->migration->predict_only) || vm->dependence != NULL;
}

static double neighbors_cpu(const struct analysis *a)
{
    double sum = 0;
    for (size_t i = 0; i < a->input->neighbor_count; i++) {
        sum += a->input->neighbors[i].host == a->input->own_host ? a->input->neighbors[i].cpu : 0;
    }
    return sum;
}

/* Its vCPUs then wait only for wake-ups and for the VM's own threads, as they would on any host. */
static bool has_host_to_itself(const struct analysis *a)
{
    double busy = busy_percent(a->host);
    return busy >= 0 && busy < HOST_IDLE_PERCENT && neighbors_cpu(a) < NEIGHBOR_CPU && a->spec->cpu_affinity[0] == '\0';
}

/* The time behind a quota counts as waiting, too. So does the time in which a container's processes wait for each other. */
static bool cpu_is_contended(const struct analysis *a)
{
    if (a->recent[METRICS_CPU_LIMITED] >= LIMITED_PERCENT || has_host_to_itself(a)) {
        return false;
    }
    double limited = a->recent[METRICS_CPU_LIMITED], wait = a->recent[METRICS_CPU_WAIT] - (limited > 0 ? limited : 0);
    bool waits = wait >= WAIT_PERCENT;
    if (a->spec->container) {
        return waits && (busy_percent(a->host) >= HOST_BUSY_PERCENT || a->spec->cpu_affinity[0] != '\0');
    }
    double waiting = wait / 100 * a->spec->cpus;
    return waits || (waiting >= WAITING_CPUS && waiting >= WAITING_CPUS * a->recent[METRICS_CPU] / 1000);
}

/* ---- neighbors ---- */

enum resource { CPU, DRIVES, NETWORK };

/* In units of the least load that matters. */
static double load_of(const struct diagnosis_neighbor *vm, enum resource resource, size_t host)
{
    if (resource == DRIVES) {
        return (vm->replica_hosts >> host & 1) != 0 ? (vm->iops + vm->disk_bytes / BYTES_PER_REQUEST) / NEIGHBOR_IOPS
                                                    : 0;
    }
    return vm->host != host ? 0 : resource == CPU ? vm->cpu / NEIGHBOR_CPU : vm->network_bytes / TRAFFIC_BYTES;
}

/* A neighbor needs a tenth of the heaviest load, which may be that of the diagnosed VM. */
static double least_load(const struct diagnosis_input *input, enum resource resource, size_t host)
{
    const double *recent = input->metrics.recent;
    const struct diagnosis_neighbor own = {.host = input->own_host,
                                           .replica_hosts = UINT32_MAX,
                                           .cpu = recent[METRICS_CPU],
                                           .iops = recent[METRICS_IOPS],
                                           .disk_bytes = recent[METRICS_DISK_READ] + recent[METRICS_DISK_WRITTEN],
                                           .network_bytes = recent[METRICS_RECEIVED] + recent[METRICS_SENT]};
    double least = 1;
    for (size_t i = 0; i <= input->neighbor_count; i++) {
        double tenth = load_of(i < input->neighbor_count ? &input->neighbors[i] : &own, resource, host) / 10;
        least = tenth > least ? tenth : least;
    }
    return least;
}

static const struct diagnosis_neighbor *next_heaviest(const struct diagnosis_input *input,
                                                      const struct diagnosis_finding *found, enum resource resource,
                                                      size_t host)
{
    const struct diagnosis_neighbor *heaviest = NULL;
    double most = least_load(input, resource, host);
    for (size_t i = 0; i < input->neighbor_count; i++) {
        const struct diagnosis_neighbor *vm = &input->neighbors[i];
        bool is_open = vm->is_visible;
        for (size_t k = 0; k < found->vm_count; k++) {
            is_open = is_open && found->vms[k] != vm->name;
        }
        if (is_open && load_of(vm, resource, host) > most) {
            most = load_of(vm, resource, host);
            heaviest = vm;
        }
    }
    return heaviest;
}

static void name_neighbors(const struct analysis *a, struct diagnosis_finding *found, enum resource resource,
                           size_t host)
{
    const struct diagnosis_neighbor *vm = NULL;
    while (found->vm_count < DIAGNOSIS_VMS_MAX && (vm = next_heaviest(a->input, found, resource, host)) != NULL) {
        append(found->measurement, "%s%s", found->vm_count == 0 ? " Competing VMs: " : ", ", vm->name);
        if (resource == CPU) {
            append(found->measurement, " (%.1f CPUs)", vm->cpu / 1000);
        } else if (resource == NETWORK) {
            append(found->measurement, " (%.0f Mbit/s)", vm->network_bytes * 8 / 1e6);
        } else if (vm->iops >= 0) {
            append(found->measurement, " (%.0f IOPS, %.1f MiB/s)", vm->iops, vm->disk_bytes / MIB);
        }
        found->vms[found->vm_count++] = vm->name;
    }
    append(found->measurement, "%s%s", found->vm_count != 0 ? "." : "",
           a->input->sees_hosts ? "" : " Only your own VMs are named.");
}

/* The CPUs that the host's own programs use, if that is at least a quarter of its load; otherwise 0. */
static double host_programs_cpus(const struct analysis *a)
{
    double all = of_host(a->host, METRICS_CPU), rest = all - a->recent[METRICS_CPU] - neighbors_cpu(a);
    return rest >= NEIGHBOR_CPU && rest >= all / 4 ? rest / 1000 : 0;
}

/* ---- causes ---- */

static void check_fault(struct analysis *a)
{
    if (a->input->fault != NULL) {
        struct diagnosis_finding *found = find(a, "fault", "The guest or its storage has failed");
        append(found->measurement, "%s reports: %s.", a->host->name, a->input->fault);
        append(found->remedy, "See 'drover vm show %s' and the guest's console.", a->spec->name);
    }
}

static void check_disk_faults(struct analysis *a)
{
    if (disk_is_stalled(a)) {
        struct diagnosis_finding *found = find(a, "disk_stalled", "A disk does not respond");
        append(found->measurement, "A disk has completed no request for %.0f s.",
               a->input->metrics.rates[METRICS_DISK_STALLED] / 1000);
        append(found->remedy, "Look for an unreachable host or a failed drive with 'drover cluster status', and check "
                              "any shared storage.");
    }
    if (a->recent[METRICS_ERRORS] > 0) {
        struct diagnosis_finding *found = find(a, "disk_errors", "Disk requests fail");
        append(found->measurement, "%.0f requests fail per minute.", a->recent[METRICS_ERRORS] / 60);
        append(found->remedy, "Check the disks with 'drover disk list', and the drives with 'drover node health'.");
    }
}

/* The time is a sum over the disks, so of several limits it is not known which one is reached. The same holds for NICs. */
static void check_disk_limit(struct analysis *a)
{
    char limits[DIAGNOSIS_TEXT_SIZE] = "", rate[SIZE_RATE_TEXT_SIZE];
    const char *target = NULL;
    for (size_t i = 0; i < a->spec->n_disks; i++) {
        const Drover__DiskSpec *disk = a->spec->disks[i];
        const char *name = disk->disk[0] != '\0' ? disk->disk : disk->path;
        if (disk->iops != 0) {
            append(limits, " Disk %s is limited to %" PRIu64 " IOPS.", name, disk->iops);
        }
        if (disk->bandwidth != 0) {
            append(limits, " Disk %s is limited to %s.", name, size_rate_text(disk->bandwidth, false, rate));
        }
        if (disk->iops != 0 || disk->bandwidth != 0) {
            target = target == NULL ? name : "DISK";
        }
    }
    if (target != NULL && a->recent[METRICS_DISK_LIMITED] >= LIMITED_PERCENT) {
        struct diagnosis_finding *found = find(a, "disk_limit", "A disk has reached its limit");
        append(found->measurement, "Requests are held back %.0f%% of the time.%s", a->recent[METRICS_DISK_LIMITED],
               limits);
        append(found->remedy,
               "Raise the busy disk's limit, or remove it with 'drover vm set %s --disk %s,iops=0,bandwidth=0'.",
               a->spec->name, target);
    } else {
        append(a->result->limits, "%s", limits);
    }
}

static void check_nic_limit(struct analysis *a)
{
    char limits[DIAGNOSIS_TEXT_SIZE] = "", rate[SIZE_RATE_TEXT_SIZE];
    const char *target = NULL;
    for (size_t i = 0; i < a->spec->n_nics; i++) {
        const Drover__NicSpec *nic = a->spec->nics[i];
        if (nic->bandwidth != 0) {
            append(limits, " NIC %s is limited to %s.", nic->mac, size_rate_text(nic->bandwidth, true, rate));
            target = target == NULL ? nic->mac : "MAC";
        }
    }
    if (target != NULL && a->recent[METRICS_NIC_LIMITED] >= LIMITED_PERCENT) {
        struct diagnosis_finding *found = find(a, "nic_limit", "A NIC has reached its limit");
        append(found->measurement, "Packets are held back %.0f%% of the time.%s", a->recent[METRICS_NIC_LIMITED],
               limits);
        append(found->remedy,
               "Raise the busy NIC's limit, or remove it with 'drover vm set %s --net mac=%s,bandwidth=0'.",
               a->spec->name, target);
    } else {
        append(a->result->limits, "%s", limits);
    }
}

/* A container's number of CPUs is a quota as well. */
static bool has_own_quota(const Drover__VmSpec *spec)
{
    return spec->cpu_quota != 0 && (!spec->container || spec->cpu_quota < 100 * spec->cpus);
}

static void check_cpu_limit(struct analysis *a)
{
    if (a->recent[METRICS_CPU_LIMITED] >= LIMITED_PERCENT && has_own_quota(a->spec)) {
        struct diagnosis_finding *found = find(a, "cpu_limit", "The CPU limit is reached");
        append(found->measurement, "The limit is %" PRIu32 "%% of one CPU, and is reached %.0f%% of the time.",
               a->spec->cpu_quota, a->recent[METRICS_CPU_LIMITED]);
        append(found->remedy, "Raise the limit, or remove it with 'drover vm set %s --cpu-limit 0'.", a->spec->name);
        if (vmm_is_throttled(a) && disk_is_slow(a)) {
            append(found->measurement, " It also delays disk requests.");
        }
    } else if (has_own_quota(a->spec)) {
        append(a->result->limits, " Its CPU limit is %" PRIu32 "%% of one CPU.", a->spec->cpu_quota);
    }
}

static void check_limits(struct analysis *a)
{
    check_cpu_limit(a);
    check_disk_limit(a);
    check_nic_limit(a);
}

static void advise_memory(const struct analysis *a, char *remedy)
{
    uint64_t balloon_bytes = a->input->vm->balloon_bytes;
    if (balloon_bytes != 0 && balloon_bytes < a->spec->memory_bytes) {
        append(remedy, "The balloon leaves it %.0f MiB. Return the rest with 'drover vm balloon %s all'.",
               (double)balloon_bytes / MIB, a->spec->name);
    } else {
        append(remedy, "Stop a program in the guest, or add memory with 'drover vm set %s --memory SIZE --restart'.",
               a->spec->name);
    }
}

static void advise_migration(const struct analysis *a, char *remedy)
{
    if (is_migrating(a)) {
        append(remedy, "Wait for its migration to finish");
    } else if (!a->input->may_migrate) {
        append(remedy, "Ask an administrator to migrate it");
    } else {
        append(remedy, "Migrate it with 'drover vm migrate %s'", a->spec->name);
    }
}

static void check_memory_wait(struct analysis *a)
{
    if (a->recent[METRICS_MEMORY_WAIT] < WAIT_PERCENT) {
        return;
    }
    double total_bytes = (double)a->host->metrics.memory_total_bytes;
    double used = total_bytes > 0 ? 100 * of_host(a->host, METRICS_MEMORY) / total_bytes : -1;
    bool is_own = a->spec->container && used < FULL_PERCENT;
    struct diagnosis_finding *found = is_own ? find(a, "guest_memory", "The container is short of memory")
                                             : find(a, "host_memory", "Memory pressure on the host");
    append(found->measurement, "%s waits for memory %.0f%% of the time.", a->spec->name,
           a->recent[METRICS_MEMORY_WAIT]);
    if (is_own) {
        advise_memory(a, found->remedy);
        return;
    }
    if (a->input->sees_hosts && used >= 0) {
        append(found->measurement, " The memory of %s is %.0f%% full.", a->host->name, used);
    }
    advise_migration(a, found->remedy);
    append(found->remedy, ", or free memory on %s.%s", a->host->name,
           a->spec->container ? ""
                              : " If it has disks in files, their option 'direct' bypasses the host's page cache.");
}

static void check_guest_memory(struct analysis *a)
{
    double available = a->recent[METRICS_GUEST_AVAILABLE], paging = a->recent[METRICS_GUEST_PAGING];
    if (available >= 0 && available < (paging >= GUEST_PAGES_PER_S ? GUEST_LOW_PERCENT : GUEST_OUT_PERCENT)) {
        struct diagnosis_finding *found = find(a, "guest_memory", "The guest's memory is nearly full");
        append(found->measurement, "The guest reports %.1f%% of its memory as available.", available);
        if (paging >= GUEST_PAGES_PER_S) {
            append(found->measurement, " It reads back %.0f pages per second.", paging);
        } else {
            append(found->measurement, " This can be normal with ZFS, huge pages or a database cache.");
        }
        advise_memory(a, found->remedy);
    }
}

static void check_migration(struct analysis *a)
{
    if (is_migrating(a)) {
        struct diagnosis_finding *found = find(a, "migration", "A migration is in progress");
        append(found->measurement, "A migration slows a guest that uses its memory heavily.");
        append(found->remedy, "Wait for it to finish. 'drover vm show %s' shows its progress and any throttling.",
               a->spec->name);
    }
}

static void check_job(struct analysis *a, enum diagnosis_job job)
{
    static const struct {
        const char *cause, *title, *remedy;
    } jobs[DIAGNOSIS_JOBS] = {
        [DIAGNOSIS_RESYNC] = {"resync", "A resync is running",
                              "Wait for it to finish, or slow it down with 'drover cluster set fill-limit SIZE'."},
        [DIAGNOSIS_REPLICA_MOVE] = {"replica_move", "A replica move is running",
                                    "Wait for it to finish, or find it with 'drover task list' and cancel it."},
        [DIAGNOSIS_VERIFICATION] = {"verification", "A replica verification is running", "Wait for it to finish."},
        [DIAGNOSIS_BACKUP] =
            {"backup", "A backup or restore test is running",
             "Wait for it to finish, and choose a quieter time with 'drover backup schedule --time HH:MM'."},
        [DIAGNOSIS_DISK_COPY] = {"disk_copy", "A disk is being restored, imported or exported",
                                 "Wait for it to finish."},
    };
    for (size_t i = 0; i < a->input->host_count; i++) {
        const struct diagnosis_host *host = &a->input->hosts[i];
        bool takes_drives = host->runs[job] && drive_delays(a, host) && disk_is_slower(a, DISK_DELAYED_US);
        if (takes_drives || (host->runs[job] && host == a->host && cpu_is_contended(a) && host_programs_cpus(a) > 0)) {
            struct diagnosis_finding *found = find(a, jobs[job].cause, jobs[job].title);
            found->host = host->name;
            append(found->measurement, "It competes for the %s of %s. ", takes_drives ? "drives" : "CPUs", host->name);
            (takes_drives ? append_latency : append_cpu_wait)(a, found->measurement);
            append(found->remedy, "%s", jobs[job].remedy);
            a->disk_is_explained = a->disk_is_explained || takes_drives;
            return;
        }
    }
}

static void report_drive(struct analysis *a, size_t index)
{
    const struct diagnosis_host *host = &a->input->hosts[index];
    struct diagnosis_finding *found = find(a, "slow_drive", "A drive is slow or overloaded");
    found->host = host->name;
    if (a->input->sees_hosts && host->metrics.devices != NULL) {
        append(found->measurement, "Drive %s of %s takes %.1f ms per request.", host->metrics.devices->slowest_drive,
               host->name, of_host(host, METRICS_POOL_LATENCY) / 1000);
    } else {
        append(found->measurement, "A drive of %s is slow.", host->name);
    }
    if (host != a->host) {
        append(found->measurement, " Writes wait for the replica there.");
    }
    if (a->recent[METRICS_LATENCY_MEAN] >= 0) {
        append(found->measurement, " ");
        append_latency(a, found->measurement);
        append(found->measurement, " %s itself causes %.0f IOPS and %.1f MiB/s.", a->spec->name,
               a->recent[METRICS_IOPS], (a->recent[METRICS_DISK_READ] + a->recent[METRICS_DISK_WRITTEN]) / MIB);
    }
    if (of_host(host, METRICS_POOL_LATENCY) < a->recent[METRICS_LATENCY_MEAN] / 4) {
        append(found->measurement, " The drive may explain only a part of the latency.");
        append(found->remedy, "First check the replication network with 'drover cluster links'. ");
    }
    name_neighbors(a, found, DRIVES, index);
    append(found->remedy,
           "%s the drive with 'drover node health %s', or move the replica with 'drover disk move DISK --from %s --to "
           "HOST'.",
           found->vm_count != 0 ? "Limit the IOPS of the competing VMs, check" : "Check", host->name, host->name);
    a->disk_is_explained = true;
}

/* A write waits for the slower replica, so a much faster drive is not at fault. */
static void check_drives(struct analysis *a)
{
    const struct diagnosis_host *hosts = a->input->hosts;
    double least_us = 0;
    if (!disk_is_slow(a) && !disk_is_stalled(a)) {
        return;
    }
    for (size_t i = 0; i < a->input->host_count; i++) {
        double half_us = of_host(&hosts[i], METRICS_POOL_LATENCY) / 2;
        least_us = drive_delays(a, &hosts[i]) && half_us > least_us ? half_us : least_us;
    }
    for (size_t i = 0; i < a->input->host_count; i++) {
        if (drive_delays(a, &hosts[i]) && of_host(&hosts[i], METRICS_POOL_LATENCY) >= least_us) {
            report_drive(a, i);
        }
    }
}

/* It is not known which NIC carries the disks' traffic, so none of this explains their latency for certain. */
static void check_nics(struct analysis *a, size_t index)
{
    const struct diagnosis_host *host = &a->input->hosts[index];
    bool has_traffic = host == a->host && a->recent[METRICS_RECEIVED] + a->recent[METRICS_SENT] >= TRAFFIC_BYTES;
    bool delays_disk =
        (serves_disk(a, host) || host == a->host) && disk_is_slower(a, DISK_DELAYED_US) && !vmm_is_throttled(a);
    bool is_uplink = has_traffic && of_host(host, METRICS_UPLINK_USAGE) >= FULL_PERCENT;
    if (is_uplink || (delays_disk && of_host(host, METRICS_LINK_USAGE) >= FULL_PERCENT)) {
        struct diagnosis_finding *found = find(a, "network_saturated", "A host's NIC is saturated");
        found->host = host->name;
        append(found->measurement, "A NIC of %s runs at %d%% of its speed or more. It %s.", host->name, FULL_PERCENT,
               is_uplink ? "is the uplink of a bridge" : "may carry the disks' traffic");
        name_neighbors(a, found, is_uplink ? NETWORK : DRIVES, index);
        append(found->remedy, "Limit the bandwidth of the busiest VMs and of resyncs, or use more or faster NICs.");
    }
    if ((has_traffic || delays_disk) && of_host(host, METRICS_ERRORS) >= S_PER_HOUR) {
        struct diagnosis_finding *found = find(a, "nic_errors", "A host's NIC has errors");
        found->host = host->name;
        append(found->measurement, "The NICs of %s report at least one damaged packet per second.", host->name);
        append(found->remedy, "Find the NIC with 'drover node health %s', and check its cable and switch port.",
               host->name);
    }
    if (has_traffic && of_host(host, METRICS_UPLINK_USAGE) < 0) {
        append(gap(a, "network"), "NIC utilization: the NICs of %s report no speed.", host->name);
    }
}

static void check_contention(struct analysis *a)
{
    a->result->waits_alone = a->recent[METRICS_CPU_WAIT] >= WAIT_PERCENT && has_host_to_itself(a);
    if (!cpu_is_contended(a)) {
        return;
    }
    struct diagnosis_finding *found = find(a, "cpu_contention", "CPU contention on the host");
    append_cpu_wait(a, found->measurement);
    if (a->input->sees_hosts && busy_percent(a->host) >= 0) {
        append(found->measurement, " The CPUs of %s are %.0f%% busy.", a->host->name,
               busy_percent(a->host) < 100 ? busy_percent(a->host) : 100);
    }
    if (a->input->sees_hosts && a->host->cpus != 0 && a->spec->cpus > a->host->cpus) {
        append(found->measurement, " It has %" PRIu32 " vCPUs, but %s has only %u CPU%s.", a->spec->cpus, a->host->name,
               a->host->cpus, a->host->cpus == 1 ? "" : "s");
    }
    name_neighbors(a, found, CPU, a->input->own_host);
    if (a->input->sees_hosts && host_programs_cpus(a) > 0) {
        append(found->measurement, " The host's own programs use %.1f CPUs.", host_programs_cpus(a));
    }
    if (a->spec->cpu_affinity[0] != '\0') {
        append(found->remedy, "Widen its CPU affinity, which is %s. ", a->spec->cpu_affinity);
    }
    advise_migration(a, found->remedy);
    append(found->remedy, ", or raise its share with 'drover vm set %s --cpu-weight N'.", a->spec->name);
}

/* With its figure, a drive near the threshold does not seem cleared in one result and blamed in the next. */
static void append_slowest_drive(const struct analysis *a, char *text)
{
    double slowest_us = 0;
    for (size_t i = 0; i < a->input->host_count; i++) {
        double drive_us = of_host(&a->input->hosts[i], METRICS_POOL_LATENCY);
        slowest_us = serves_disk(a, &a->input->hosts[i]) && drive_us > slowest_us ? drive_us : slowest_us;
    }
    if (a->input->sees_hosts && slowest_us > 0) {
        append(text, " Its slowest drive takes %.1f ms, which explains only a part of the latency.", slowest_us / 1000);
    } else {
        append(text, " No drive of a storage pool explains the latency.");
    }
}

static void check_unexplained(struct analysis *a)
{
    if (vmm_is_throttled(a)) {
        return;
    }
    if (!a->disk_is_explained && disk_is_slow(a)) {
        struct diagnosis_finding *found = find(a, "slow_storage", "Disk requests are slow");
        append_latency(a, found->measurement);
        append(found->measurement, " The average queue depth is %.1f.", a->recent[METRICS_DISK_QUEUE]);
        append_slowest_drive(a, found->measurement);
        append(found->remedy,
               "Check the replication network with 'drover cluster links', or the storage that holds the disk.");
    }
    if (a->recent[METRICS_DROPPED] >= DROPPED_PER_S * S_PER_HOUR && a->recent[METRICS_NIC_LIMITED] < LIMITED_PERCENT) {
        struct diagnosis_finding *found = find(a, "dropped_packets", "Packets are dropped");
        append(found->measurement, "The host drops %.0f packets per second that the guest does not take.",
               a->recent[METRICS_DROPPED] / S_PER_HOUR);
        append(found->remedy, "Add CPUs%s.", a->spec->container ? "" : " and virtio NIC queues");
    }
}

static void check_cpus_busy(struct analysis *a)
{
    double used = a->recent[METRICS_CPU] / 10 / a->spec->cpus;
    bool is_capped = a->spec->container && !has_own_quota(a->spec) && a->recent[METRICS_CPU_LIMITED] >= LIMITED_PERCENT;
    /* A migration's threads count as the VM's CPU time. */
    if ((used >= FULL_PERCENT && a->input->vm->migration == NULL) || is_capped) {
        struct diagnosis_finding *found = find(a, "guest_cpu", "The guest uses all of its CPUs");
        append(found->measurement, "It uses %.0f%% of %" PRIu32 " CPU%s%s.", used < 100 ? used : 100, a->spec->cpus,
               a->spec->cpus == 1 ? "" : "s", is_capped ? ", and its peaks are throttled" : "");
        append(found->remedy,
               "Find the busy program in the guest, or add CPUs with 'drover vm set %s --cpus N --restart'.",
               a->spec->name);
    }
}

/* ---- what is not known ---- */

static void list_gaps(struct analysis *a)
{
    if (a->recent[METRICS_CPU_WAIT] < 0 || (a->recent[METRICS_CPU_LIMITED] < 0 && a->spec->cpu_quota != 0)) {
        append(gap(a, "cpu"), "CPU wait: %s reports no scheduler statistics for it.", a->host->name);
    }
    if (a->recent[METRICS_MEMORY_WAIT] < 0) {
        append(gap(a, "host_memory"), "Memory pressure: %s needs cgroup v2 and pressure stall information (psi=1).",
               a->host->name);
    }
    if (a->recent[METRICS_GUEST_AVAILABLE] < 0 && !a->spec->container) {
        append(gap(a, "guest_memory"),
               "Guest memory: the guest sends no statistics. Install or update its virtio balloon driver.");
    }
    if (a->recent[METRICS_DISK_QUEUE] < 0) {
        append(gap(a, "devices"), "Disk latency and limits: %s",
               a->input->metrics.total.has_disk_counters ? "there are no new counters. Try again in a few seconds."
               : a->input->may_migrate                   ? "it still runs on an older release. Migrate or restart it."
                                       : "it still runs on an older release. Ask an administrator to migrate it.");
    }
    for (size_t i = 0; i < a->input->host_count; i++) {
        const struct diagnosis_host *host = &a->input->hosts[i];
        if (host->has_replica && of_host(host, METRICS_POOL_LATENCY) < 0) {
            append(gap(a, "drives"), "Drives: %s reports none. It may be unreachable, or run an older release.",
                   host->name);
        }
    }
}

void diagnosis_make(const struct diagnosis_input *input, struct diagnosis *ret_diagnosis)
{
    struct analysis a = {.input = input,
                         .spec = input->vm->spec,
                         .recent = input->metrics.recent,
                         .host = &input->hosts[input->own_host],
                         .result = ret_diagnosis};
    memset(ret_diagnosis, 0, sizeof(*ret_diagnosis));
    check_fault(&a);
    if (!input->metrics.has_rates || !input->metrics.has_gauges) {
        static const struct metrics_latest unmeasured;
        a.recent = unmeasured.recent;
        check_limits(&a);
        check_migration(&a);
        append(gap(&a, "all"), "All metrics: %s %s", a.host->name,
               input->metrics.has_rates ? "runs an older release. Update it."
                                        : "has sent no recent ones. Try again in ten seconds.");
        return;
    }
    check_disk_faults(&a);
    check_limits(&a);
    check_memory_wait(&a);
    check_guest_memory(&a);
    check_migration(&a);
    for (unsigned job = 0; job < DIAGNOSIS_JOBS; job++) {
        check_job(&a, job);
    }
    check_drives(&a);
    for (size_t i = 0; i < input->host_count; i++) {
        check_nics(&a, i);
    }
    check_contention(&a);
    check_unexplained(&a);
    check_cpus_busy(&a);
    list_gaps(&a);
}

const char *diagnosis_verdict(const struct diagnosis *diagnosis)
{
    return diagnosis->finding_count != 0 ? "bottleneck" : diagnosis->gap_count != 0 ? "incomplete" : "none";
}

void diagnosis_summary(const struct diagnosis *diagnosis, uint64_t settles_in_ms, char ret_text[DIAGNOSIS_TEXT_SIZE])
{
    ret_text[0] = '\0';
    if (diagnosis->finding_count != 0) {
        append(ret_text, "Found %zu bottleneck%s.%s", diagnosis->finding_count,
               diagnosis->finding_count == 1 ? "" : "s",
               settles_in_ms != 0 ? " The result is preliminary: the VM has just started, migrated or changed." : "");
        return;
    }
    if (settles_in_ms != 0) {
        append(ret_text, "Still measuring after a start, migration or change of settings.");
    } else if (diagnosis->gap_count != 0) {
        append(ret_text, "%s",
               strcmp(diagnosis->gaps[0].what, "all") == 0
                   ? "It cannot be diagnosed, because there are no measurements."
                   : "Some measurements are missing. The others show no bottleneck.");
    } else {
        append(ret_text, "%s",
               diagnosis->limits[0] != '\0'
                   ? "No bottleneck was measured, but limits are set."
                   : "No bottleneck on the host's side. If the guest is slow, look inside it.");
    }
    if (diagnosis->waits_alone) {
        append(ret_text, " Its CPU wait is not contention: the host is mostly idle, and no other VM competes.");
    }
    append(ret_text, "%s", diagnosis->limits);
}

/* A new VMM starts a new average. After a change, the earlier reports must leave the running one. */
static uint64_t reports_to_settle(const Drover__Event *event)
{
    if (strcmp(event->kind, "vm.changed") != 0) {
        return text_list_has("vm.assigned,vm.started,migration.done", event->kind) ? FIRST_REPORTS : 0;
    }
    for (size_t i = 0; event->arguments != NULL && i < event->arguments->n_changes; i++) {
        if (text_list_has("cpu_quota,cpu_weight,disks,nics", event->arguments->changes[i]->field)) {
            return METRICS_RECENT_REPORTS + 1;
        }
    }
    return 0;
}

uint64_t diagnosis_settles_in_ms(const Drover__ClusterState *view, uint64_t vm_id, uint64_t now_unix_ms)
{
    for (size_t i = view->n_events; i-- > 0;) {
        const Drover__Event *event = view->events[i];
        uint64_t needed_ms = event->vm_id == vm_id ? reports_to_settle(event) * METRICS_TELL_MS : 0;
        if (needed_ms != 0) {
            /* The leader's clock may be ahead. */
            uint64_t age_ms =
                now_unix_ms > event->unix_ms ? now_unix_ms - event->unix_ms : event->unix_ms - now_unix_ms;
            return age_ms < needed_ms ? needed_ms - age_ms : 0;
        }
    }
    return 0;
}
