/* SPDX-License-Identifier: Apache-2.0 */
/* /metrics: the cluster as the leader sees it, in Prometheus' text format. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "consensus/state/backup/backup.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/storage/lost_blocks.h"
#include "node-agent/api/auth/api_permissions.h"
#include "node-agent/api/cluster/cluster_handlers.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/json/json_standby.h"
#include "node-agent/api/monitor/api_health.h"
#include "node-agent/api/monitor/api_pool_health.h"
#include "node-agent/api/monitor/api_ups.h"
#include "node-agent/api/monitor/monitor_handlers.h"
#include "node-agent/metrics/metrics.h"

#define METRICS_BYTES_MAX (LIMIT_FRAME_BYTES - 4096u) /* the leader may have to forward it */

static void describe_as(struct buffer *out, const char *name, const char *help, const char *type)
{
    (void)buffer_printf(out, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

static void describe(struct buffer *out, const char *name, const char *help)
{
    describe_as(out, name, help, "gauge");
}

static void add_cluster(struct buffer *out, const json_t *cluster)
{
    const json_t *ha = json_object_get(cluster, "ha");
    describe(out, "drover_build_info", "Drover release of the responding host.");
    (void)buffer_printf(out, "drover_build_info{version=\"%s\"} 1\n", DROVER_VERSION);
    describe(out, "drover_cluster_has_leader",
             "Whether the cluster has quorum; if not, all other metrics are the last values known to this host.");
    (void)buffer_printf(out, "drover_cluster_has_leader %d\n", json_is_false(json_object_get(cluster, "stale")));
    describe(out, "drover_cluster_failures_tolerated", "Number of hosts that can fail without loss of quorum.");
    (void)buffer_printf(out, "drover_cluster_failures_tolerated %" JSON_INTEGER_FORMAT "\n",
                        json_integer_value(json_object_get(cluster, "failures_tolerated")));
    describe(out, "drover_cluster_ha", "Whether every HA VM could fail over after the loss of any one host.");
    (void)buffer_printf(out, "drover_cluster_ha %d\n", json_is_true(json_object_get(ha, "on")));
}

/* One figure of each host that runs VMs. */
static void add_hosts(struct buffer *out, const struct api_call *call, const char *name, const char *help,
                      double (*figure)(const struct api_call *call, const Drover__HostRecord *host))
{
    const Drover__ClusterState *view = cluster_state_view(api_state(call));
    describe(out, name, help);
    for (size_t i = 0; i < view->n_hosts; i++) {
        (void)buffer_printf(out, "%s{host=\"%s\"} %.0f\n", name, view->hosts[i]->name, figure(call, view->hosts[i]));
    }
}

static double host_up(const struct api_call *call, const Drover__HostRecord *host)
{
    return host->state == DROVER__HOST_STATE__HOST_STATE_UP && api_host_seen(call, host->host_id).usable ? 1 : 0;
}

static double host_memory(const struct api_call *call, const Drover__HostRecord *host)
{
    (void)call;
    return (double)host->memory_bytes;
}

static double host_memory_used(const struct api_call *call, const Drover__HostRecord *host)
{
    const struct cluster_vms *vms = cluster_state_host_vms(api_state(call), host->host_id);
    double used = 0;
    for (size_t i = 0; i < vms->count; i++) {
        used += vms->at[i]->owner_host_id == host->host_id ? (double)vms->at[i]->spec->memory_bytes : 0;
    }
    return used;
}

static double host_watchdog(const struct api_call *call, const Drover__HostRecord *host)
{
    (void)call;
    return host->watchdog_ms > 0 ? 1 : 0;
}

static void add_vms(struct buffer *out, const struct api_call *call)
{
    const struct cluster_state *state = api_state(call);
    const Drover__ClusterState *view = cluster_state_view(state);
    char reason[400];
    describe(out, "drover_vm_state", "1 for the current state of the VM.");
    for (size_t i = 0; i < view->n_vms; i++) {
        if (!api_permissions_sees(call, view->vms[i]->vm_id)) {
            continue;
        }
        struct json_vm_seen seen = api_vm_seen(call, view->vms[i]);
        (void)buffer_printf(out, "drover_vm_state{vm=\"%s\",state=\"%s\"} 1\n", view->vms[i]->spec->name,
                            json_vm_state(view->vms[i], state, &seen, reason, sizeof(reason)));
    }
    describe(out, "drover_vm_container", "1 for each guest that is a system container.");
    for (size_t i = 0; i < view->n_vms; i++) {
        if (view->vms[i]->spec->container && api_permissions_sees(call, view->vms[i]->vm_id)) {
            (void)buffer_printf(out, "drover_vm_container{vm=\"%s\"} 1\n", view->vms[i]->spec->name);
        }
    }
    describe(out, "drover_vm_memory_bytes", "Configured memory of the VM.");
    for (size_t i = 0; i < view->n_vms; i++) {
        if (!api_permissions_sees(call, view->vms[i]->vm_id)) {
            continue;
        }
        (void)buffer_printf(out, "drover_vm_memory_bytes{vm=\"%s\"} %" PRIu64 "\n", view->vms[i]->spec->name,
                            view->vms[i]->spec->memory_bytes);
    }
}

/* ---- what hosts tell each other ---- */

static double cpu_seconds(const struct metrics_latest *latest)
{
    return (double)latest->total.cpu_ns / (double)NS_PER_S;
}

static double memory_in_use(const struct metrics_latest *latest)
{
    return (double)latest->total.memory_bytes;
}

static double disk_read(const struct metrics_latest *latest)
{
    return (double)latest->total.disk_read_bytes;
}

static double disk_written(const struct metrics_latest *latest)
{
    return (double)latest->total.disk_written_bytes;
}

static double received(const struct metrics_latest *latest)
{
    return (double)latest->total.received_bytes;
}

static double sent(const struct metrics_latest *latest)
{
    return (double)latest->total.sent_bytes;
}

/* Negative, which is left out: the certificate never ends. */
static double certificate_until(const struct metrics_latest *latest)
{
    return latest->certificate_unix_s == 0 ? -1 : (double)latest->certificate_unix_s;
}

static double disk_reads(const struct metrics_latest *latest)
{
    return latest->total.has_disk_counters ? (double)latest->total.disk_reads : -1;
}

static double disk_writes(const struct metrics_latest *latest)
{
    return latest->total.has_disk_counters ? (double)latest->total.disk_writes : -1;
}

static double disk_errors(const struct metrics_latest *latest)
{
    return latest->total.has_disk_counters ? (double)latest->total.disk_errors : -1;
}

static double dropped(const struct metrics_latest *latest)
{
    return latest->has_gauges ? (double)latest->total.dropped_packets : -1;
}

static double cpu_wait(const struct metrics_latest *latest)
{
    return latest->recent[METRICS_CPU_WAIT] / 100;
}

static double latency_median(const struct metrics_latest *latest)
{
    return latest->recent[METRICS_LATENCY_MEDIAN] / 1e6;
}

static double latency_p99(const struct metrics_latest *latest)
{
    return latest->recent[METRICS_LATENCY_P99] / 1e6;
}

struct told_metric {
    const char *name, *help, *type;
    double (*figure)(const struct metrics_latest *latest);
};

static const struct told_metric vm_metrics[] = {
    {"drover_vm_cpu_seconds_total", "CPU time of the VM since it started on or migrated to its host.", "counter",
     cpu_seconds},
    {"drover_vm_memory_in_use_bytes", "Memory in use as reported by the guest, or else as measured by its host.",
     "gauge", memory_in_use},
    {"drover_vm_disk_read_bytes_total", "Bytes read from disk since the VM started on or migrated to its host.",
     "counter", disk_read},
    {"drover_vm_disk_written_bytes_total", "Bytes written to disk since the VM started on or migrated to its host.",
     "counter", disk_written},
    {"drover_vm_network_receive_bytes_total", "Bytes received since the VM started on or migrated to its host.",
     "counter", received},
    {"drover_vm_network_transmit_bytes_total", "Bytes transmitted since the VM started on or migrated to its host.",
     "counter", sent},
    {"drover_vm_network_dropped_total", "Packets that the host has dropped at the VM's NICs.", "counter", dropped},
    {"drover_vm_cpu_wait_ratio", "Share of the last 20 s in which the VM waited for a CPU.", "gauge", cpu_wait},
    {"drover_vm_disk_reads_total", "Read requests of the VM's disks.", "counter", disk_reads},
    {"drover_vm_disk_writes_total", "Write requests of the VM's disks.", "counter", disk_writes},
    {"drover_vm_disk_errors_total", "Disk requests that the host's storage has failed.", "counter", disk_errors},
    {"drover_vm_disk_latency_median_seconds", "Median disk latency in the last 20 s; absent without requests.", "gauge",
     latency_median},
    {"drover_vm_disk_latency_p99_seconds", "99th percentile of disk latency in the last 20 s; absent without requests.",
     "gauge", latency_p99},
};

static const struct told_metric host_metrics[] = {
    {"drover_host_cpu_seconds_total", "Busy time of the host's CPUs.", "counter", cpu_seconds},
    {"drover_host_memory_in_use_bytes", "Host memory in use (total minus available).", "gauge", memory_in_use},
    {"drover_certificate_expiry_timestamp_seconds", "Expiry time of the host's web UI certificate.", "gauge",
     certificate_until},
    {"drover_host_cpu_wait_ratio", "Share of the last 20 s in which a VM of the host waited for a CPU.", "gauge", cpu_wait},
};

static const struct device_metric {
    const char *name, *help;
    bool of_nic;
    unsigned counter;
    double divisor;
} device_metrics[] = {
    {"drover_host_drive_reads_total", "Completed reads.", false, METRICS_DRIVE_READS, 1},
    {"drover_host_drive_writes_total", "Completed writes.", false, METRICS_DRIVE_WRITES, 1},
    {"drover_host_drive_read_bytes_total", "Bytes read.", false, METRICS_DRIVE_READ_BYTES, 1},
    {"drover_host_drive_written_bytes_total", "Bytes written.", false, METRICS_DRIVE_WRITTEN_BYTES, 1},
    {"drover_host_drive_read_seconds_total", "Sum of the latencies of reads.", false, METRICS_DRIVE_READ_MS, 1000},
    {"drover_host_drive_write_seconds_total", "Sum of the latencies of writes.", false, METRICS_DRIVE_WRITE_MS, 1000},
    {"drover_host_drive_busy_seconds_total", "Time with requests in flight.", false, METRICS_DRIVE_BUSY_MS, 1000},
    {"drover_host_nic_receive_bytes_total", "Bytes received.", true, METRICS_NIC_RECEIVED_BYTES, 1},
    {"drover_host_nic_transmit_bytes_total", "Bytes transmitted.", true, METRICS_NIC_SENT_BYTES, 1},
    {"drover_host_nic_errors_total", "Packets with errors, in both directions.", true, METRICS_NIC_ERRORS, 1},
    {"drover_host_nic_dropped_total", "Dropped packets, in both directions.", true, METRICS_NIC_DROPPED, 1},
};

static void add_devices(struct buffer *out, const Drover__ClusterState *view, const struct metrics *figures,
                        const struct device_metric *metric)
{
    describe_as(out, metric->name, metric->help, "counter");
    for (size_t i = 0; i < view->n_hosts; i++) {
        struct metrics_latest latest;
        if (!metrics_latest(figures, METRICS_OF_HOST, view->hosts[i]->host_id, clock_now_ms(), &latest) || latest.devices == NULL) {
            continue;
        }
        const struct metrics_device_list *list = metric->of_nic ? &latest.devices->nics : &latest.devices->drives;
        for (size_t k = 0; k < list->count; k++) {
            (void)buffer_printf(out, "%s{host=\"%s\",device=\"%s\"} %.15g\n", metric->name, view->hosts[i]->name,
                                list->at[k].name, (double)list->at[k].counters[metric->counter] / metric->divisor);
        }
    }
}

static void add_told(struct buffer *out, const struct api_call *call)
{
    const struct api_backend *backend = call->core->backend;
    const struct metrics *figures = backend->figures == NULL ? NULL : backend->figures(call->core->owner);
    const Drover__ClusterState *view = cluster_state_view(api_state(call));
    uint64_t now_ms = clock_now_ms();
    struct metrics_latest latest;
    for (size_t m = 0; figures != NULL && m < sizeof(vm_metrics) / sizeof(vm_metrics[0]); m++) {
        describe_as(out, vm_metrics[m].name, vm_metrics[m].help, vm_metrics[m].type);
        for (size_t i = 0; i < view->n_vms; i++) {
            if (api_permissions_sees(call, view->vms[i]->vm_id) && metrics_latest(figures, METRICS_OF_VM, view->vms[i]->vm_id, now_ms, &latest) &&
                vm_metrics[m].figure(&latest) >= 0) {
                (void)buffer_printf(out, "%s{vm=\"%s\"} %.15g\n", vm_metrics[m].name, view->vms[i]->spec->name,
                                    vm_metrics[m].figure(&latest));
            }
        }
    }
    for (size_t m = 0; figures != NULL && !api_permissions_limited(call) && m < sizeof(host_metrics) / sizeof(host_metrics[0]); m++) {
        describe_as(out, host_metrics[m].name, host_metrics[m].help, host_metrics[m].type);
        for (size_t i = 0; i < view->n_hosts; i++) {
            if (metrics_latest(figures, METRICS_OF_HOST, view->hosts[i]->host_id, now_ms, &latest) &&
                host_metrics[m].figure(&latest) >= 0) {
                (void)buffer_printf(out, "%s{host=\"%s\"} %.15g\n", host_metrics[m].name, view->hosts[i]->name,
                                    host_metrics[m].figure(&latest));
            }
        }
    }
    for (size_t m = 0; figures != NULL && !api_permissions_limited(call) && m < sizeof(device_metrics) / sizeof(device_metrics[0]); m++) {
        add_devices(out, view, figures, &device_metrics[m]);
    }
}

/* ---- storage and backups ---- */

static void add_lost_blocks(struct buffer *out, const struct api_call *call)
{
    const Drover__ClusterState *view = cluster_state_view(api_state(call));
    describe(out, "drover_disk_lost_bytes", "Size of the lost blocks of a disk and its snapshots; absent if there are none.");
    for (size_t i = 0; i < view->n_disks; i++) {
        const Drover__DiskRecord *disk = view->disks[i];
        uint64_t bytes = lost_blocks_bytes(disk->lost);
        for (size_t k = 0; k < disk->n_snapshots; k++) {
            bytes += lost_blocks_bytes(disk->snapshots[k]->lost);
        }
        if (bytes != 0 && disk->bin_id == 0 && api_permissions_sees(call, disk->vm_id)) {
            (void)buffer_printf(out, "drover_disk_lost_bytes{disk=\"%s\"} %" PRIu64 "\n", disk->name, bytes);
        }
    }
}

static void add_storage(struct buffer *out, const struct api_call *call)
{
    const struct api_core *core = call->core;
    const Drover__ClusterState *view = cluster_state_view(api_state(call));
    describe(out, "drover_storage_size_bytes", "Capacity of the host's storage for cluster disks.");
    for (size_t i = 0; i < view->n_hosts; i++) {
        if (view->hosts[i]->storage != NULL && view->hosts[i]->storage->pool_bytes != 0) {
            (void)buffer_printf(out, "drover_storage_size_bytes{host=\"%s\"} %" PRIu64 "\n", view->hosts[i]->name,
                                view->hosts[i]->storage->pool_bytes);
        }
    }
    describe(out, "drover_storage_sync_write_seconds", "Time of one durable write to the slowest device of the host's pool.");
    for (size_t i = 0; i < view->n_hosts; i++) {
        const Drover__HostStorage *storage = view->hosts[i]->storage;
        if (storage != NULL && storage->sync_write_us != 0) {
            (void)buffer_printf(out, "drover_storage_sync_write_seconds{host=\"%s\"} %.6f\n", view->hosts[i]->name,
                                storage->sync_write_us / 1e6);
        }
    }
    describe(out, "drover_storage_used_bytes", "Used space of the host's storage for cluster disks.");
    for (size_t i = 0; core->backend->pool_observed != NULL && api_self_of(call).leads && i < view->n_hosts; i++) {
        const Drover__PoolStatus *pool = core->backend->pool_observed(core->owner, view->hosts[i]->host_id);
        if (pool != NULL && pool->size_bytes != 0) {
            (void)buffer_printf(out, "drover_storage_used_bytes{host=\"%s\"} %" PRIu64 "\n", view->hosts[i]->name,
                                pool->used_bytes);
        }
    }
}

static int compare_vm(const void *vm_id, const void *vm)
{
    uint64_t wanted = *(const uint64_t *)vm_id;
    uint64_t is = (*(Drover__VmRecord *const *)vm)->vm_id;
    return (wanted > is) - (wanted < is);
}

static void add_backups(struct buffer *out, const struct api_call *call)
{
    const Drover__ClusterState *view = cluster_state_view(api_state(call));
    uint64_t *last_ms = calloc(view->n_vms + 1, sizeof(*last_ms)); /* of each VM */
    describe(out, "drover_backup_last_success_timestamp_seconds",
             "Point in time of the VM's latest successful backup.");
    for (size_t i = 0; last_ms != NULL && view->n_vms > 0 && i < view->n_backups; i++) {
        const Drover__BackupRecord *backup = view->backups[i];
        Drover__VmRecord *const *vm = /* they are in the order of their ids */
            bsearch(&backup->vm_id, view->vms, view->n_vms, sizeof(Drover__VmRecord *), compare_vm);
        if (vm != NULL && backup->state == DROVER__BACKUP_STATE__BACKUP_STATE_DONE && backup->unix_ms > last_ms[vm - view->vms]) {
            last_ms[vm - view->vms] = backup->unix_ms;
        }
    }
    for (size_t i = 0; last_ms != NULL && i < view->n_vms; i++) {
        if (last_ms[i] != 0 && api_permissions_sees(call, view->vms[i]->vm_id) && backup_is_wanted(view, view->vms[i])) { /* else it grows old for good, and nobody minds */
            (void)buffer_printf(out, "drover_backup_last_success_timestamp_seconds{vm=\"%s\"} %" PRIu64 "\n",
                                view->vms[i]->spec->name, last_ms[i] / MS_PER_S);
        }
    }
    free(last_ms);
}

static void add_whole(struct buffer *out, struct api_call *call)
{
    json_t *cluster = api_cluster_json(call);
    add_cluster(out, cluster);
    json_decref(cluster);
    if (api_self_of(call).leads) { /* nobody else knows */
        add_hosts(out, call, "drover_host_up", "Whether the host is online and responding.", host_up);
    }
    add_hosts(out, call, "drover_host_watchdog_armed", "Whether the host has an armed watchdog for fencing.",
              host_watchdog);
    add_hosts(out, call, "drover_host_memory_bytes", "Host memory available to VMs.", host_memory);
    add_hosts(out, call, "drover_host_memory_used_bytes", "Host memory allocated to VMs.", host_memory_used);
    add_storage(out, call);
    api_pool_health_metrics(out, cluster_state_view(api_state(call)));
    api_ups_add_metrics(out, cluster_state_view(api_state(call))->ups);
    api_health_metrics(out, cluster_state_view(api_state(call)));
    json_standby_metrics(out, cluster_state_view(api_state(call)));
}

void api_metrics_show(struct api_call *call)
{
    CLEANUP(buffer_done) struct buffer out;
    buffer_init(&out, METRICS_BYTES_MAX);
    if (!api_permissions_limited(call)) {
        add_whole(&out, call);
    }
    add_vms(&out, call);
    add_lost_blocks(&out, call);
    add_backups(&out, call);
    add_told(&out, call);
    api_finish_data(call, 200, out.data, out.size);
}
