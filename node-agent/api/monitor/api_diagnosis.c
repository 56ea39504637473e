/* SPDX-License-Identifier: Apache-2.0 */
/* /vms/NAME/diagnosis: gathers the input of node-agent/metrics/diagnosis.h, and shows its result. */
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/disk_location.h"
#include "consensus/state/storage/replica_move.h"
#include "node-agent/api/auth/api_permissions.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/monitor/monitor_handlers.h"
#include "node-agent/metrics/diagnosis.h"

/* ---- the input ---- */

/* view->n_hosts: there is no such host. */
static size_t host_index(const Drover__ClusterState *view, uint64_t host_id)
{
    size_t index = 0;
    while (index < view->n_hosts && view->hosts[index]->host_id != host_id) {
        index++;
    }
    return index;
}

static uint32_t host_bit(const Drover__ClusterState *view, uint64_t host_id)
{
    return UINT32_C(1) << host_index(view, host_id);
}

static bool is_resyncing(const Drover__DiskRecord *disk, size_t index)
{
    return strcmp(disk_location_at(disk, index).state, "filling") == 0;
}

/* The hosts that get the disk's writes. `disk` may be NULL. */
static uint32_t disk_hosts(const Drover__ClusterState *view, const Drover__DiskRecord *disk)
{
    uint32_t hosts = 0;
    for (size_t i = 0; disk != NULL && i < disk_host_count(disk); i++) {
        hosts |= disk_location_at(disk, i).in_sync || is_resyncing(disk, i) ? host_bit(view, disk_host_id(disk, i)) : 0;
    }
    return hosts;
}

static uint32_t replica_hosts(const Drover__ClusterState *view, const Drover__VmSpec *spec)
{
    uint32_t hosts = 0;
    for (size_t i = 0; i < spec->n_disks; i++) {
        hosts |= spec->disks[i]->disk_id != 0 ? disk_hosts(view, disk_find(view, spec->disks[i]->disk_id)) : 0;
    }
    return hosts;
}

static void jobs_find(const Drover__ClusterState *view, uint32_t hosts[DIAGNOSIS_JOBS])
{
    for (size_t i = 0; i < view->n_disks; i++) {
        const Drover__DiskRecord *disk = view->disks[i];
        uint32_t own = disk_hosts(view, disk);
        for (size_t k = 0; k < disk_host_count(disk); k++) {
            hosts[DIAGNOSIS_RESYNC] |= is_resyncing(disk, k) ? own : 0;
        }
        hosts[DIAGNOSIS_VERIFICATION] |= disk->verify_index != 0 ? own : 0;
        hosts[DIAGNOSIS_DISK_COPY] |= disk->task != NULL ? own : 0;
        if (replica_move_transfers(disk->move)) {
            hosts[DIAGNOSIS_REPLICA_MOVE] |=
                host_bit(view, disk->move->source_host_id) | host_bit(view, disk->move->to_host_id);
        }
    }
    for (size_t i = 0; i < view->n_backups; i++) {
        if (view->backups[i]->state == DROVER__BACKUP_STATE__BACKUP_STATE_RUNNING) {
            hosts[DIAGNOSIS_BACKUP] |= host_bit(view, view->backups[i]->host_id);
        }
        const Drover__BackupProof *test = view->backups[i]->proof;
        hosts[DIAGNOSIS_BACKUP] |= test != NULL && test->ended_unix_ms == 0 ? host_bit(view, test->host_id) : 0;
    }
}

static struct metrics_latest latest_of(const struct api_call *call, enum metrics_of of, uint64_t id)
{
    const struct api_core *core = call->core;
    const struct metrics *metrics = core->backend->figures != NULL ? core->backend->figures(core->owner) : NULL;
    struct metrics_latest latest;
    return metrics != NULL && metrics_latest(metrics, of, id, clock_now_ms(), &latest) ? latest
                                                                                       : (struct metrics_latest){0};
}

/* Those of an earlier run do not count. */
static struct metrics_latest latest_of_vm(const struct api_call *call, const Drover__VmRecord *vm)
{
    struct metrics_latest latest = latest_of(call, METRICS_OF_VM, vm->vm_id);
    latest.has_rates = latest.has_rates && vm->owner_host_id != 0 && latest.total.epoch == vm->epoch;
    return latest;
}

static void hosts_fill(const struct api_call *call, struct diagnosis_input *input)
{
    const Drover__ClusterState *view = cluster_state_view(api_state(call));
    uint32_t jobs[DIAGNOSIS_JOBS] = {0}, replicas = replica_hosts(view, input->vm->spec);
    jobs_find(view, jobs);
    for (size_t i = 0; i < view->n_hosts && i < LIMIT_HOSTS; i++) {
        struct diagnosis_host *host = &input->hosts[input->host_count++];
        host->name = view->hosts[i]->name;
        host->cpus = view->hosts[i]->cpus;
        host->has_replica = (replicas >> i & 1) != 0;
        host->metrics = latest_of(call, METRICS_OF_HOST, view->hosts[i]->host_id);
        for (unsigned job = 0; job < DIAGNOSIS_JOBS; job++) {
            host->runs[job] = (jobs[job] >> i & 1) != 0;
        }
    }
    input->own_host = host_index(view, input->vm->owner_host_id);
}

static size_t neighbors_fill(const struct api_call *call, const Drover__VmRecord *own,
                             struct diagnosis_neighbor *ret_neighbors)
{
    const Drover__ClusterState *view = cluster_state_view(api_state(call));
    size_t count = 0;
    for (size_t i = 0; i < view->n_vms; i++) {
        const Drover__VmRecord *vm = view->vms[i];
        const struct metrics_latest latest = latest_of_vm(call, vm);
        if (vm != own && latest.has_rates) {
            ret_neighbors[count++] = (struct diagnosis_neighbor){
                .name = vm->spec->name,
                .is_visible = api_permissions_sees(call, vm->vm_id),
                .host = host_index(view, vm->owner_host_id),
                .replica_hosts = replica_hosts(view, vm->spec),
                .cpu = latest.recent[METRICS_CPU],
                .iops = latest.recent[METRICS_IOPS],
                .network_bytes = latest.recent[METRICS_RECEIVED] + latest.recent[METRICS_SENT],
                .disk_bytes = latest.recent[METRICS_DISK_READ] + latest.recent[METRICS_DISK_WRITTEN]};
        }
    }
    return count;
}

/* ---- the answer ---- */

static json_t *findings_json(const struct diagnosis *diagnosis)
{
    json_t *list = json_array();
    for (size_t i = 0; i < diagnosis->finding_count; i++) {
        const struct diagnosis_finding *found = &diagnosis->findings[i];
        json_t *vms = json_array();
        for (size_t k = 0; k < found->vm_count; k++) {
            (void)json_array_append_new(vms, json_string(found->vms[k]));
        }
        (void)json_array_append_new(list, json_pack("{s:s, s:s, s:s, s:o, s:o, s:o}", "cause", found->cause, "title",
                                                    found->title, "host", found->host, "vms", vms, "measurement",
                                                    json_text(found->measurement), "remedy", json_text(found->remedy)));
    }
    return list;
}

static json_t *gaps_json(const struct diagnosis *diagnosis)
{
    json_t *list = json_array();
    for (size_t i = 0; i < diagnosis->gap_count; i++) {
        (void)json_array_append_new(
            list, json_pack("{s:s, s:s}", "what", diagnosis->gaps[i].what, "text", diagnosis->gaps[i].text));
    }
    return list;
}

static json_t *measurements_json(const struct metrics_latest *metrics)
{
    static const struct {
        const char *name;
        enum metrics_kind kind;
        double divisor;
    } shown[] = {
        {"cpu_percent", METRICS_CPU, 10},
        {"cpu_wait_percent", METRICS_CPU_WAIT, 1},
        {"memory_wait_percent", METRICS_MEMORY_WAIT, 1},
        {"guest_memory_available_percent", METRICS_GUEST_AVAILABLE, 1},
        {"disk_iops", METRICS_IOPS, 1},
        {"disk_latency_median_us", METRICS_LATENCY_MEDIAN, 1},
        {"disk_latency_p99_us", METRICS_LATENCY_P99, 1},
        {"disk_errors_per_minute", METRICS_ERRORS, 60},
        {"dropped_packets_per_minute", METRICS_DROPPED, 60},
    };
    json_t *object = json_object();
    for (size_t i = 0; i < sizeof(shown) / sizeof(shown[0]); i++) {
        double value = metrics->has_rates ? metrics->recent[shown[i].kind] / shown[i].divisor : -1;
        (void)json_object_set_new(object, shown[i].name,
                                  value < 0 ? json_null() : json_real((double)(int64_t)(value * 10 + 0.5) / 10));
    }
    return object;
}

void api_diagnosis_show(struct api_call *call)
{
    const struct cluster_state *state = api_state(call);
    const Drover__VmRecord *vm = cluster_state_vm_by_name(state, call->segments[1]);
    if (vm == NULL) {
        api_refuse_late(call, DROVER_ENOTFOUND, "vm_not_found", API_NO_VM);
        return;
    }
    CLEANUP(cleanup_free) void *neighbors = calloc(cluster_state_view(state)->n_vms, sizeof(struct diagnosis_neighbor));
    if (neighbors == NULL) {
        api_finish(call, 200, NULL); /* reported as out of memory */
        return;
    }
    char reason[ERROR_TEXT_SIZE] = "";
    const struct json_vm_seen seen = api_vm_seen(call, vm);
    const char *vm_state = json_vm_state(vm, state, &seen, reason, sizeof(reason));
    const char *host = json_host_name(state, vm->owner_host_id);
    bool runs = host != NULL && (strcmp(vm_state, "running") == 0 || strcmp(vm_state, "migrating") == 0 ||
                                 strcmp(vm_state, "stopping") == 0);
    struct diagnosis_input input = {.vm = vm, .sees_hosts = !api_permissions_limited(call), .neighbors = neighbors};
    struct diagnosis diagnosis = {0};
    char text[DIAGNOSIS_TEXT_SIZE] = "";
    uint64_t settles_in_ms = 0;
    if (runs) {
        bool has_fault = vm->hung || (seen.status != NULL &&
                                      (seen.status->guest_panicked || seen.status->storage_trouble[0] != '\0'));
        input.fault = has_fault && reason[0] != '\0' ? api_permissions_text(call, reason) : NULL;
        input.metrics = latest_of_vm(call, vm);
        input.neighbor_count = neighbors_fill(call, vm, neighbors);
        hosts_fill(call, &input);
        input.may_migrate = call->who.role >= DROVER__USER_ROLE__USER_ROLE_OPERATOR;
        diagnosis_make(&input, &diagnosis);
        settles_in_ms = diagnosis_settles_in_ms(cluster_state_view(state), vm->vm_id, api_now_ms(call->core));
        diagnosis_summary(&diagnosis, settles_in_ms, text);
    }
    json_t *summary = runs ? json_text(text)
                           : json_sprintf("Its state is '%s', so nothing is measured. See 'drover vm show %s'.",
                                          vm_state, vm->spec->name);
    api_finish(call, 200,
               json_pack("{s:s, s:s?, s:s, s:o, s:i, s:i, s:o, s:o, s:o}", "vm", vm->spec->name, "host", host,
                         "verdict", runs ? diagnosis_verdict(&diagnosis) : "not_running", "summary", summary,
                         "window_ms", (int)(METRICS_RECENT_REPORTS * METRICS_TELL_MS), "settles_in_ms",
                         (int)settles_in_ms, "findings", findings_json(&diagnosis), "unmeasured", gaps_json(&diagnosis),
                         "measurements", measurements_json(&input.metrics)));
}
