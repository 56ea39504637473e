/* SPDX-License-Identifier: Apache-2.0 */
/* A VM as the API shows it: its record, joined with what is observed of it. */
#include "node-agent/api/json/json_vm.h"
#include "consensus/commands/vm/vm_affinity.h"
#include "consensus/events/reason.h"
#include "consensus/placement/placement.h"
#include "consensus/placement/placement_processor.h"
#include "consensus/spec/vm_revision.h"
#include "consensus/spec/vm_spec.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/image/image.h"
#include "consensus/state/import/import.h"
#include "consensus/state/monitor/host_networks.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/standby/standby.h"
#include "consensus/state/storage/disk.h"

#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/host_text.h"
#include "consensus/spec/text.h"
#include "consensus/state/storage/move_progress.h"
#include "consensus/state/task/task_record.h"
#include "consensus/state/vm/device_checks.h"
#include "consensus/state/vm/vm_limits.h"
#include "node-agent/api/json/json_move.h"
#include "node-agent/api/json/json_reader.h"
#include "node-agent/api/json/json_view.h"
#include "node-agent/status/migration_progress.h"
#include "proto/figures_json.h"
#include "proto/old_vmm.h"

static const char *wanted_text(const Drover__VmRecord *vm)
{
    switch (vm->next_start != NULL ? DROVER__VM_WANTED__VM_WANTED_RUNNING : vm->wanted) {
    case DROVER__VM_WANTED__VM_WANTED_RUNNING:
        return "running";
    case DROVER__VM_WANTED__VM_WANTED_PAUSED:
        return "paused";
    default:
        return "stopped";
    }
}

static bool wanted_up(const Drover__VmRecord *vm)
{
    return vm->wanted == DROVER__VM_WANTED__VM_WANTED_RUNNING || vm->wanted == DROVER__VM_WANTED__VM_WANTED_PAUSED;
}

static bool any_host(const void *owner, uint64_t host_id)
{
    return true;
}

/* A disk of the cluster's that its hosts are still making, filling or exporting; NULL: none. */
static const Drover__DiskRecord *disk_in_the_making(const Drover__VmRecord *vm, const struct cluster_state *state)
{
    for (size_t i = 0; i <= vm->spec->n_disks; i++) {
        uint64_t disk_id = i < vm->spec->n_disks ? vm->spec->disks[i]->disk_id : vm->spec->vars_disk_id;
        const Drover__DiskRecord *disk = disk_id != 0 ? disk_find(cluster_state_view(state), disk_id) : NULL;
        bool making = disk != NULL && disk_is_being_created(disk);
        bool waits = disk != NULL && disk->fault[0] == '\0' && disk_is_awaited(disk);
        if (making || waits) {
            return disk;
        }
    }
    return NULL;
}

/* `reason`: of placement_choose(), or NULL. */
static const char *kind_of_refusal(const char *reason)
{
    static const char of_disks[] = "disk_not_filled,disk_fill_failed,disk_not_ready,no_current_replica";
    return reason == NULL                                    ? "no_host"
           : text_list_has(of_disks, reason)                 ? "disk"
           : strcmp(reason, "host_memory_insufficient") == 0 ? "memory"
                                                             : "no_host";
}

/* Nobody has the right to run it. Leases aside, is there room for it at all? */
static const char *state_without_owner(const Drover__VmRecord *vm, const struct cluster_state *state, char *ret_reason,
                                       size_t size, const char **ret_kind)
{
    const Drover__Standby *standby = standby_of_vm(cluster_state_view(state), vm->vm_id);
    if (standby != NULL && standby_bars(cluster_state_view(state), vm->vm_id) && (wanted_up(vm) || !standby->ours)) {
        *ret_kind = "standby";
        (void)snprintf(ret_reason, size,
                       !standby->ours ? "it is active at site '%s': see 'drover standby list'"
                       : standby->move == STANDBY_MOVE(STOPS)
                           ? "it is being switched over to site '%s'"
                           : "it is waiting up to 3 minutes for contact with site '%s', which may have started it",
                       standby_site(cluster_state_view(state), standby->site_id)->name);
        return wanted_up(vm) ? "unowned" : "stopped";
    }
    if (!wanted_up(vm)) {
        const Drover__ImportRecord *import = import_find(cluster_state_view(state), vm->vm_id);
        bool back = import != NULL && import->phase >= DROVER__IMPORT_PHASE__IMPORT_PHASE_RETURNING;
        if (import != NULL && import_guards(import)) {
            *ret_kind = "import";
            (void)snprintf(ret_reason, size,
                           back ? "it was rolled back to %s"
                                : "it is being imported from %s: see 'drover import status'",
                           import->source);
        } else {
            (void)snprintf(ret_reason, size, "%s", REASON_TEXT(vm, last_error));
        }
        return "stopped";
    }
    const Drover__DiskRecord *disk = disk_in_the_making(vm, state);
    if (disk != NULL) {
        *ret_kind = "disk";
        bool exports = disk->task != NULL && !disk_is_unfilled(disk);
        (void)snprintf(ret_reason, size, "its disk '%s' is being %s", disk->name,
                       exports                ? "exported"
                       : disk->backup != NULL ? "restored from its backup"
                       : disk->image_id != 0  ? "created from an image"
                                              : "created");
        return "starting";
    }
    struct placement_view view = {.usable = any_host};
    struct error err = {.text = "waiting for a host"};
    uint64_t host_id = placement_choose(state, &view, vm, 0, &err);
    if (vm->last_error[0] == '\0') {
        *ret_kind = kind_of_refusal(err.reason);
    }
    (void)snprintf(ret_reason, size, "%s", vm->last_error[0] != '\0' ? REASON_TEXT(vm, last_error) : err.text);
    if (vm->spec->container && err.reason != NULL && strcmp(err.reason, "disk_fill_failed") == 0) {
        return "failed"; /* its archive is unusable, and no other host would change that */
    }
    /* The next one has failed already: so have all that could take it. */
    return placement_failures(vm, host_id) != 0 && vm->last_error[0] != '\0' ? "failed" : "unowned";
}

static void tell_devices(const Drover__VmRecord *vm, char *ret_reason, size_t size)
{
    for (size_t i = 0; i < vm->n_device_checks; i++) {
        const char *problem = device_checks_problem(vm, vm->device_checks[i]->device);
        if (problem != NULL) {
            (void)snprintf(ret_reason, size, "a device is waiting for the next live migration or restart: %s", problem);
            return;
        }
    }
    (void)snprintf(ret_reason, size,
                   "disks or NICs are waiting to be attached or detached: if this persists, a live migration "
                   "applies the change");
}

/* Its host reports it. */
static const char *state_as_seen(const Drover__VmRecord *vm, const struct json_vm_seen *seen, const char *owner,
                                 char *ret_reason, size_t size, const char **ret_kind)
{
    const Drover__VmStatus *status = seen->status;
    if (status->guest_panicked) {
        *ret_kind = "guest_panic";
        (void)snprintf(ret_reason, size, "the guest kernel has crashed");
    } else if (vm->hung) {
        *ret_kind = "guest_hung";
        (void)snprintf(ret_reason, size, "the guest hangs, and has reached its reset limit");
    } else if (status->storage_trouble[0] != '\0' || status->notice[0] != '\0') {
        *ret_kind = status->storage_trouble[0] != '\0' ? "disk" : "other";
        const char *line = status->storage_trouble[0] != '\0' ? status->storage_trouble : status->notice;
        (void)snprintf(ret_reason, size, "%s", line);
    } else if (vm_affinity_devices_wait(vm)) {
        *ret_kind = "devices_pending";
        tell_devices(vm, ret_reason, size);
    }
    if (ret_reason[0] == '\0' && seen->filled != NULL) {
        *ret_kind = "disk";
        (void)snprintf(ret_reason, size, "its disk '%s' is being restored from its backup in the background: %u %%",
                       seen->filled->name, (unsigned)(seen->filled_permille / 10));
    }
    switch (status->run_state) {
    case DROVER__VM_RUN_STATE__VM_RUN_RUNNING:
        return wanted_up(vm) ? "running" : "stopping";
    case DROVER__VM_RUN_STATE__VM_RUN_PAUSED:
        if (vm->wanted == DROVER__VM_WANTED__VM_WANTED_RUNNING && vm->started_epoch != vm->epoch) {
            /* It waits for the cluster's word about its disks. */
            (void)snprintf(ret_reason, size, "%s", REASON_TEXT(vm, last_error));
            return vm->last_error[0] != '\0' ? "failed" : "starting";
        }
        return wanted_up(vm) ? "paused" : "stopping";
    case DROVER__VM_RUN_STATE__VM_RUN_FROZEN:
    case DROVER__VM_RUN_STATE__VM_RUN_FREEZING:
        *ret_kind = "lease_lost";
        (void)snprintf(ret_reason, size,
                       "its host has lost its lease: the VM is frozen until the lease is renewed or the VM fails over");
        return "frozen";
    case DROVER__VM_RUN_STATE__VM_RUN_INCOMING:
        return "starting";
    case DROVER__VM_RUN_STATE__VM_RUN_HANDED_OVER:
        return "migrating";
    case DROVER__VM_RUN_STATE__VM_RUN_FAILED:
        host_text_name(status->reason, owner, NULL, ret_reason, size);
        return "failed";
    default:
        host_text_name(status->reason, owner, NULL, ret_reason, size);
        return "stopping";
    }
}

/* Its host is silent. What no proof will ever free waits for a person. */
static void tell_silence(const Drover__VmRecord *vm, const Drover__HostRecord *host, const struct json_vm_seen *seen,
                         char *ret_reason, size_t size)
{
    char since[80] = "has not responded since the leader changed";
    if (seen->owner_silent_ms != UINT64_MAX) {
        (void)snprintf(since, sizeof(since), "has not responded for %llu.%llu s",
                       (unsigned long long)(seen->owner_silent_ms / MS_PER_S),
                       (unsigned long long)(seen->owner_silent_ms % MS_PER_S / 100));
    }
    int used = snprintf(ret_reason, size, "its host %s %s", host->name, since);
    bool waits = !vm->spec->ha || host->watchdog_ms == 0 || vm->late_writes != NULL;
    if (waits && used > 0 && (size_t)used < size) {
        (void)snprintf(ret_reason + used, size - (size_t)used,
                       ": if it is powered off, confirm it ('drover node fence %s --confirm-off')", host->name);
    }
}

/* It has a host, which has not started it yet. */
static void tell_start(const Drover__VmRecord *vm, const struct cluster_state *state, char *ret_reason, size_t size)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    const char *name = NULL;
    (void)snprintf(ret_reason, size, "%s", REASON_TEXT(vm, last_error));
    for (unsigned i = 0; ret_reason[0] == '\0' && (name = image_in_spec(vm->spec, i)) != NULL; i++) {
        const Drover__ImageRecord *image = image_find_name(record, name);
        if (image != NULL && image_tell_missing(record, image, vm->owner_host_id, ret_reason, size)) {
            return;
        }
    }
}

/* The end of a live migration can be in the log before the target's next report reaches the leader. */
static bool report_predates_arrival(const Drover__VmRecord *vm, const Drover__VmStatus *status)
{
    bool arrived = vm->last_migration != NULL && !vm->spec->container && vm->started_epoch == vm->epoch &&
                   vm->proof_index == 0 && vm->last_error[0] == '\0';
    return arrived && status != NULL &&
           (status->epoch < vm->epoch || status->run_state == DROVER__VM_RUN_STATE__VM_RUN_INCOMING);
}

static const char *state_of(const Drover__VmRecord *vm, const struct cluster_state *state,
                            const struct json_vm_seen *seen, char *ret_reason, size_t size, const char **ret_kind)
{
    *ret_kind = "other";
    ret_reason[0] = '\0';
    if (vm->owner_host_id == 0) {
        return state_without_owner(vm, state, ret_reason, size, ret_kind);
    }
    if (cluster_state_host_left(cluster_state_host(state, vm->owner_host_id))) {
        (void)snprintf(ret_reason, size, "%s", REASON_TEXT(vm, last_error));
        return wanted_up(vm) ? "unowned" : "stopped";
    }
    if (!seen->leads) {
        *ret_kind = "no_leader";
        (void)snprintf(ret_reason, size, "the cluster currently has no leader");
        return "unknown";
    }
    if (seen->owner_silent) {
        *ret_kind = "host_unreachable";
        tell_silence(vm, cluster_state_host(state, vm->owner_host_id), seen, ret_reason, size);
        return "unknown";
    }
    if (vm->migration != NULL) {
        return "migrating";
    }
    if (wanted_up(vm) && report_predates_arrival(vm, seen->status)) {
        /* A pause or resume that was requested during the migration is not applied yet. */
        bool pause = vm->wanted == DROVER__VM_WANTED__VM_WANTED_PAUSED;
        return pause != !!seen->status->paused_wanted ? "migrating" : pause ? "paused" : "running";
    }
    bool current = seen->status != NULL && seen->status->epoch == vm->epoch && seen->host_id == vm->owner_host_id;
    /* Until its start is in the log, a migration would be refused as that of a VM that does not run. */
    if (current && seen->status->run_state == DROVER__VM_RUN_STATE__VM_RUN_RUNNING &&
        vm->wanted == DROVER__VM_WANTED__VM_WANTED_RUNNING && vm->started_epoch != vm->epoch) {
        return "starting";
    }
    if (current) {
        return state_as_seen(vm, seen, json_host_name(state, vm->owner_host_id), ret_reason, size, ret_kind);
    }
    if (!wanted_up(vm)) {
        return "stopping";
    }
    tell_start(vm, state, ret_reason, size);
    return vm->last_error[0] != '\0' ? "failed" : "starting";
}

const char *json_vm_state(const Drover__VmRecord *vm, const struct cluster_state *state,
                          const struct json_vm_seen *seen, char *ret_reason, size_t size)
{
    const char *kind = NULL;
    return state_of(vm, state, seen, ret_reason, size, &kind);
}

static const char *phase_text(const Drover__Migration *migration, const Drover__VmStatus *status,
                              const Drover__VmStatus *source)
{
    if (source == NULL) {
        bool arrived = status != NULL && status->epoch == migration->next_epoch &&
                       status->run_state != DROVER__VM_RUN_STATE__VM_RUN_INCOMING;
        return arrived && migration->phase == DROVER__MIGRATION_PHASE__MIGRATION_PHASE_READY ? "finishing"
                                                                                             : "preparing";
    }
    switch (source->migration->state) {
    case DROVER__VM_MIGRATION_STATE__VM_MIGRATION_PRECOPY:
        return "copying";
    case DROVER__VM_MIGRATION_STATE__VM_MIGRATION_HANDOVER:
    case DROVER__VM_MIGRATION_STATE__VM_MIGRATION_UNKNOWN:
        return "handover";
    case DROVER__VM_MIGRATION_STATE__VM_MIGRATION_POSTCOPY:
        return "postcopy";
    case DROVER__VM_MIGRATION_STATE__VM_MIGRATION_DONE:
    case DROVER__VM_MIGRATION_STATE__VM_MIGRATION_FAILED:
    case DROVER__VM_MIGRATION_STATE__VM_MIGRATION_CANCELLED:
        return "finishing";
    default:
        return "preparing";
    }
}

/* Until it is told to send, the source's VMM reports its previous migration, or the one that brought the guest. */
static bool reports_on(const Drover__VmStatus *status, const Drover__VmRecord *vm, const Drover__Migration *migration)
{
    if (status == NULL || status->epoch != vm->epoch || status->migration == NULL ||
        migration->phase != DROVER__MIGRATION_PHASE__MIGRATION_PHASE_READY) {
        return false;
    }
    return status->migration->next_epoch != 0 ? status->migration->next_epoch == migration->next_epoch
                                              : strcmp(status->migration->uri, migration->uri) == 0;
}

static json_t *json_migration(const Drover__VmRecord *vm, const Drover__Migration *migration,
                              const struct cluster_state *state, const struct json_vm_seen *seen)
{
    static const Drover__VmMigrationStatus nothing = DROVER__VM_MIGRATION_STATUS__INIT;
    if (migration == NULL) {
        return json_null();
    }
    const Drover__VmStatus *source = reports_on(seen->status, vm, migration) ? seen->status : NULL;
    const Drover__VmMigrationStatus *progress = source != NULL ? source->migration : &nothing;
    const struct migration_progress shown = migration_progress_of(progress);
    bool arrived = seen->status != NULL && seen->status->epoch == migration->next_epoch &&
                   seen->status->run_state != DROVER__VM_RUN_STATE__VM_RUN_INCOMING;
    unsigned percent = arrived ? MIGRATION_PROGRESS_HANDOVER : shown.percent;
    json_t *object = json_pack(
        "{s:s?, s:s?, s:I, s:s, s:b, s:i, s:I, s:I, s:I}", "source", json_host_name(state, migration->source_host_id),
        "target", json_host_name(state, migration->target_host_id), "epoch", (json_int_t)migration->next_epoch, "phase",
        phase_text(migration, seen->status, source), "cancel_wanted", migration->cancel_wanted, "round",
        (int)progress->round, "bytes_total", (json_int_t)progress->bytes_total, "bytes_remaining",
        (json_int_t)shown.left_bytes, "progress_percent", (json_int_t)percent);
    json_t *rest = json_pack(
        "{s:I, s:I, s:I, s:I, s:I, s:I, s:b, s:i, s:i, s:f, s:I, s:s, s:s}", "bytes_per_second",
        (json_int_t)progress->bytes_per_second, "dirty_bytes_per_second", (json_int_t)progress->dirty_bytes_per_second,
        "elapsed_ms", (json_int_t)progress->elapsed_ms, "max_downtime_ms", (json_int_t)migration->max_downtime_ms,
        "deadline_s", (json_int_t)migration->deadline_s, "begun_unix_ms", (json_int_t)migration->begun_unix_ms,
        "predict_only", migration->predict_only, "streams", (int)progress->streams, "throttle_percent",
        (int)progress->throttle_percent, "predicted_downtime_ms",
        progress->figures == NULL ? 0.0 : (double)progress->figures->predicted_downtime_us / 1000.0,
        "predicted_total_ms", (json_int_t)progress->predicted_total_ms, "transport",
        migration->transport == DROVER__MIGRATION_TRANSPORT__MIGRATION_TRANSPORT_RDMA ? "rdma" : "tcp", "notice",
        REASON_TEXT(migration, notice));
    (void)json_object_set_new(object, "remaining_ms",
                              shown.left_ms != 0 ? json_integer((json_int_t)shown.left_ms) : json_null());
    (void)json_object_set_new(object, "failed_address", json_string(migration->failed_ip));
    (void)json_object_update(object, rest);
    json_decref(rest);
    return object;
}

/* It looks like a migration in its first phase, with the progress of its replica move. */
static json_t *json_pending(const Drover__VmRecord *vm, const struct cluster_state *state)
{
    const Drover__PendingMigration *pending = vm->pending_migration;
    const Drover__DiskRecord *disk = json_move_disk(vm, state);
    Drover__Migration migration = DROVER__MIGRATION__INIT;
    migration.source_host_id = vm->owner_host_id;
    migration.target_host_id = pending->order->target_host_id;
    migration.next_epoch = pending->next_epoch;
    migration.max_downtime_ms = pending->order->max_downtime_ms;
    migration.deadline_s = pending->order->deadline_s;
    migration.transport = pending->order->transport;
    migration.begun_unix_ms = pending->run->begun_unix_ms;
    json_t *object = json_migration(vm, &migration, state, &(struct json_vm_seen){0});
    if (disk != NULL) {
        (void)json_object_update_new(object,
                                     json_pack("{s:s, s:I, s:I, s:i, s:I}", "phase", "moving_replicas", "bytes_total",
                                               (json_int_t)disk->move->total_bytes, "bytes_remaining",
                                               (json_int_t)move_progress_left_bytes(disk->move), "progress_percent",
                                               (int)move_progress_percent(disk->move), "bytes_per_second",
                                               (json_int_t)disk->move->rate));
    }
    return object;
}

/* What its owner still needs of the host that it has left; null: nothing. */
static json_t *json_postcopy(const Drover__VmRecord *vm, const struct cluster_state *state,
                             const Drover__VmStatus *status)
{
    const Drover__Dependence *dependence = vm->dependence;
    const Drover__VmMigrationStatus *move = status != NULL ? status->migration : NULL;
    if (dependence == NULL) {
        return json_null();
    }
    return json_pack("{s:s?, s:b, s:b, s:I}", "source", json_host_name(state, dependence->host_id), "lost",
                     dependence->lost, "interrupted", move != NULL && move->interrupted, "bytes_remaining",
                     (json_int_t)(move != NULL ? move->bytes_remaining : 0));
}

static const char *encryption_text(const Drover__MigrationFigures *figures, Drover__MoveEncryption encryption)
{
    if (figures->over_rdma) {
        return "none";
    }
    switch (encryption) {
    case DROVER__MOVE_ENCRYPTION__MOVE_ENCRYPTION_KERNEL:
        return "kernel";
    case DROVER__MOVE_ENCRYPTION__MOVE_ENCRYPTION_RELAY:
        return "relay";
    case DROVER__MOVE_ENCRYPTION__MOVE_ENCRYPTION_VMM:
        return "vmm";
    default:
        return "unknown";
    }
}

static json_t *json_figures(const Drover__MigrationFigures *figures)
{
    if (figures == NULL) {
        return json_null();
    }
    json_t *object =
        json_pack("{s:I, s:f, s:f, s:I, s:I, s:I, s:I, s:i, s:s, s:{s:s, s:s}, s:s, s:s, s:s}", "total_ms",
                  (json_int_t)figures->total_ms, "downtime_ms", (double)figures->downtime_us / 1000.0,
                  "predicted_downtime_ms", (double)figures->predicted_downtime_us / 1000.0, "bytes_sent",
                  (json_int_t)figures->bytes_sent, "pages_sent", (json_int_t)figures->pages_sent, "pages_zero",
                  (json_int_t)figures->pages_zero, "postcopy_pages", (json_int_t)figures->postcopy_pages, "rounds",
                  (int)figures->rounds, "transport", figures->over_rdma ? "rdma" : "tcp", "encryption", "source",
                  encryption_text(figures, figures->source_encryption), "target",
                  encryption_text(figures, figures->target_encryption), "notice", REASON_TEXT(figures, notice),
                  "network", host_networks_kind_name(figures->network), "network_address", figures->network_ip);
    return figures_json_add(object, figures);
}

/* Hosts that could not start or receive it. */
static json_t *json_failures(const Drover__VmRecord *vm, const struct cluster_state *state)
{
    json_t *list = json_array();
    for (size_t i = 0; i < vm->n_failures; i++) {
        const Drover__VmFailure *failure = vm->failures[i];
        const char *host = json_host_name(state, failure->host_id);
        if (host != NULL) { /* else it was removed since */
            (void)json_array_append_new(
                list, json_pack("{s:s, s:s, s:I, s:I}", "host", host, "reason", REASON_TEXT(failure, reason), "count",
                                (json_int_t)failure->count, "unix_ms", (json_int_t)failure->unix_ms));
        }
    }
    return list;
}

/* From which its guest speaks; what the cluster remembers of that, if its VMM says nothing (yet). */
static json_t *json_addresses(const Drover__VmRecord *vm, const Drover__VmStatus *status)
{
    json_t *list = json_array();
    bool live = status != NULL && status->n_addresses > 0;
    size_t count = live ? status->n_addresses : vm->owner_host_id != 0 ? vm->n_addresses : 0;
    for (size_t i = 0; i < count; i++) {
        (void)json_array_append_new(list, json_text(live ? status->addresses[i] : vm->addresses[i]));
    }
    return list;
}

/* What the guest has of its memory, and what it says of it; null: not known. */
static json_t *json_guest_memory(const Drover__VmStatus *status)
{
    const Drover__VmBalloonStatus *balloon = status != NULL ? status->balloon : NULL;
    if (balloon == NULL || !balloon->has_driver) {
        return json_null();
    }
    json_t *object = json_pack("{s:I, s:I}", "actual_bytes", (json_int_t)balloon->actual_bytes, "reported_bytes",
                               (json_int_t)balloon->reported_bytes);
    if (object != NULL && balloon->has_stats) {
        json_t *told = json_pack("{s:I, s:I, s:I, s:I, s:I}", "stats_age_ms", (json_int_t)balloon->stats_age_ms,
                                 "total_bytes", (json_int_t)balloon->total_bytes, "free_bytes",
                                 (json_int_t)balloon->free_bytes, "available_bytes",
                                 (json_int_t)balloon->available_bytes, "cache_bytes", (json_int_t)balloon->cache_bytes);
        (void)json_object_update(object, told);
        json_decref(told);
    }
    return object;
}

/* A path says all of other disks, also to members of the release before, which refuse what they do
 * not know. */
static void tell_disks(json_t *object, const Drover__VmSpec *spec, const struct cluster_state *state)
{
    for (size_t i = 0; i < spec->n_disks; i++) {
        json_t *shown = json_array_get(json_object_get(object, "disks"), i);
        const Drover__DiskRecord *disk =
            spec->disks[i]->disk_id != 0 ? disk_find(cluster_state_view(state), spec->disks[i]->disk_id) : NULL;
        char size[JSON_SIZE_TEXT_SIZE];
        (void)json_object_del(shown, "copies");
        (void)json_object_del(shown, "cache");
        (void)json_object_del(shown, "pool");
        if (disk == NULL) {
            (void)json_object_del(shown, "disk");
            (void)json_object_del(shown, "size");
        } else {
            json_size_text(disk->size_bytes, size);
            (void)json_object_set_new(shown, "size", json_string(size));
        }
    }
}

/* With its revision, which members of the release before refuse in a body. */
static json_t *json_described(const Drover__VmSpec *all, const struct cluster_state *state)
{
    struct vm_affinity_view view;
    const Drover__VmSpec *spec = vm_affinity_staying(all, &view);
    char revision[VM_REVISION_TEXT_SIZE];
    json_t *object = json_vm_spec(spec);
    tell_disks(object, spec, state);
    if (cluster_state_view(state)->level > 0) {
        vm_revision_text(vm_affinity_revision(all), revision);
        (void)json_object_set_new(object, "revision", json_string(revision));
    }
    return object;
}

/* Whether a guest that hangs now would be reset. `status` may be NULL. */
static json_t *json_hang_detection(const Drover__VmRecord *vm, const struct cluster_state *state,
                                   const Drover__VmStatus *status)
{
    const Drover__VmWatchdogStatus *timers = status != NULL ? status->watchdog : NULL;
    const char *watchdog = "unknown", *heartbeat = "unknown";
    if (timers != NULL && !timers->hung) {
        watchdog = timers->watchdog_left_ms != 0 ? "armed" : "waiting";
        heartbeat = timers->heartbeat_left_ms != 0 ? "armed" : "waiting";
    }
    bool has_device = vm_spec_has_watchdog(vm->spec, vm->spec->watchdog, placement_machine(state, vm));
    return json_pack("{s:s, s:s}", "watchdog", has_device ? watchdog : "off", "heartbeat",
                     vm->spec->heartbeat != 0 ? heartbeat : "off");
}

/* `status` may be NULL. */
static json_t *json_pending_limits(const Drover__VmRecord *vm, const Drover__VmStatus *status)
{
    const struct vm_limits_pending pending = status != NULL ? vm_limits_pending(vm, status) : (struct vm_limits_pending){0};
    return json_pack("[s*, s*, s*]", pending.cpu ? "cpu" : NULL, pending.disk ? "disk" : NULL, pending.nic ? "nic" : NULL);
}

/* Whether a disk is being filled from an image or a backup. */
static bool fills_disk(const Drover__VmRecord *vm, const struct cluster_state *state, const struct json_vm_seen *seen)
{
    const Drover__DiskRecord *disk = vm->owner_host_id == 0 ? disk_in_the_making(vm, state) : NULL;
    return seen->filled != NULL || (disk != NULL && (disk->task == NULL || disk_is_unfilled(disk)) &&
                                    (disk->backup != NULL || disk->image_id != 0));
}

static void add_pools(json_t *object, const Drover__VmSpec *spec, const Drover__ClusterState *record)
{
    if (record->n_pools == 0) {
        return;
    }
    json_t *pools = json_array();
    bool on_nfs = false, scheduled = record->snapshot_times != DROVER__SNAPSHOT_TIMES__SNAPSHOT_TIMES_UNSPECIFIED;
    for (size_t i = 0; i < spec->n_disks; i++) {
        const Drover__DiskRecord *disk = disk_find(record, spec->disks[i]->disk_id);
        if (disk != NULL) {
            on_nfs |= disk->pool_kind == POOL_KIND(NFS);
            (void)json_array_append_new(
                pools, json_pack("{s:s, s:s}", "disk", disk->name, "pool", pool_of_disk(record, disk)->name));
        }
    }
    (void)json_object_set_new(object, "disk_pools", pools);
    if (on_nfs) {
        (void)json_object_set_new(
            object, "pool_warning",
            json_sprintf("a disk is on NFS, so the VM gets no DR replication%s",
                         scheduled ? "" : ", and no automatic snapshots until you run 'drover cluster set snapshots nightly'"));
    }
}

json_t *json_vm(const Drover__VmRecord *vm, const struct cluster_state *state, const struct json_vm_seen *seen)
{
    char reason[400];
    const char *kind = NULL;
    const char *text = state_of(vm, state, seen, reason, sizeof(reason), &kind);
    bool current = seen->leads && seen->status != NULL && seen->status->epoch == vm->epoch;
    json_t *since = current ? json_integer((json_int_t)seen->status->uptime_ms) : json_null();
    bool has_started = vm->owner_host_id != 0 && vm->started_epoch == vm->epoch && vm->started_unix_ms != 0;
    char balloon[JSON_SIZE_TEXT_SIZE], processor[PLACEMENT_PROCESSOR_NAME_SIZE], hidden[CPU_TRAITS_NAMES_SIZE];
    placement_processor_hidden_from(cluster_state_view(state), vm, hidden);
    json_size_text(vm->balloon_bytes != 0 ? vm->balloon_bytes : vm->spec->memory_bytes, balloon);
    json_t *object = json_pack(
        "{s:s, s:I, s:s, s:o, s:s, s:s, s:s?, s:I, s:o, s:o, s:s, s:o, s:o, s:o, s:o, s:I, "
        "s:b, s:b, s:I, s:i, "
        "s:I, s:o, s:b, s:o, s:I, s:b, s:b, s:o, s:s, s:s, s:s, s:o, s:b, s:o, s:o, s:b}",
        "name", vm->spec->name, "id", (json_int_t)vm->vm_id, "state", text, "reason", json_text(reason), "reason_kind",
        reason[0] != '\0' ? kind : "", "wanted", wanted_text(vm), "host", json_host_name(state, vm->owner_host_id),
        "epoch", (json_int_t)vm->epoch, "since_ms", since, "spec", json_described(vm->spec, state), "memory_wanted",
        balloon, "guest_memory", json_guest_memory(current ? seen->status : NULL), "migration",
        vm->pending_migration != NULL ? json_pending(vm, state) : json_migration(vm, vm->migration, state, seen),
        "postcopy", json_postcopy(vm, state, current ? seen->status : NULL), "last_migration",
        json_figures(vm->last_migration), "proof_index", (json_int_t)vm->proof_index, "guest_panicked",
        current && seen->status->guest_panicked, "guest_hung", vm->hung && vm->owner_host_id != 0, "hang_resets",
        (json_int_t)vm->hang_resets, "machine", vm->spec->container ? 0 : (int)placement_machine(state, vm), "panics",
        (json_int_t)vm->panics, "failures", json_failures(vm, state), "vmm_outdated", current && seen->status->outdated,
        "addresses", json_addresses(vm, current ? seen->status : NULL), "applied_index",
        (json_int_t)cluster_state_applied_index(state), "stale", !seen->leads, "agent_answers",
        current && seen->status->agent_answers, "guest_system", json_text(current ? seen->status->guest_system : ""),
        "cpu_model", placement_processor_name(placement_processor_of(vm), processor), "cpu_hidden", hidden, "usb",
        vm->owner_host_id != 0 ? vm->usb : "", "started_unix_ms",
        has_started ? json_integer((json_int_t)vm->started_unix_ms) : json_null(), "needs_restart_to_migrate",
        current && old_vmm_needs_restart(seen->status), "hang_detection",
        json_hang_detection(vm, state, current ? seen->status : NULL), "replica_move",
        json_move(json_move_disk(vm, state), state), "fills_disk", fills_disk(vm, state, seen));
    add_pools(object, vm->spec, cluster_state_view(state));
    (void)json_object_set_new(object, "pending_limits", json_pending_limits(vm, current ? seen->status : NULL));
    const Drover__TaskRecord *task = task_record_find(cluster_state_view(state), vm->task_id);
    (void)json_object_set_new(object, "task", task != NULL ? json_string(TASK_RECORD_ID(task)) : json_null());
    return object;
}
