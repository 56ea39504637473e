/* SPDX-License-Identifier: Apache-2.0 */
/* What an administrator should do something about: lines of `GET /cluster`. */
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "consensus/events/event.h"
#include "consensus/events/problem.h"
#include "consensus/placement/affinity.h"
#include "consensus/placement/placement_health.h"
#include "consensus/placement/placement_map.h"
#include "consensus/placement/placement_processor.h"
#include "consensus/state/auth/token_expiry.h"
#include "consensus/state/backup/backup.h"
#include "consensus/state/backup/offsite.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/monitor/certificate_events.h"
#include "consensus/state/monitor/clock_events.h"
#include "consensus/state/monitor/health.h"
#include "consensus/state/monitor/mtu_events.h"
#include "consensus/state/monitor/notify_events.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/disk_location.h"
#include "consensus/state/update/update.h"
#include "consensus/state/vm/migration_tries.h"
#include "consensus/state/vm/virtio_win.h"
#include "node-agent/api/cluster/api_status.h"
#include "node-agent/api/json/json_alert.h"
#include "node-agent/api/json/json_encryption.h"
#include "node-agent/api/json/json_standby.h"
#include "node-agent/api/monitor/api_pool_health.h"
#include "node-agent/api/monitor/api_ups.h"
#include "node-agent/api/network/api_network.h"
#include "proto/legacy_texts.h"
#include "proto/machine.h"

static bool keeps_disks(const Drover__ClusterState *view, uint64_t host_id, uint64_t pool_id)
{
    bool keeps = false;
    for (size_t i = 0; i < view->n_disks && !keeps; i++) {
        keeps = view->disks[i]->pool_id == pool_id && disk_is_stored_on(view->disks[i], host_id);
    }
    return keeps;
}

static void add_storage(json_t *list, const Drover__ClusterState *view, const Drover__HostRecord *host,
                        const Drover__HostStorage *storage)
{
    const struct pool_phrases pool = pool_phrases(view, storage->pool_id);
    if (storage->locked && storage->pool_id != POOL_BUILTIN_ID) {
        return; /* one key unlocks all pools */
    }
    if (storage->locked) {
        json_alert_add(list, JSON_ALERT(.area = "storage", .kind = "storage_locked", .node = host->name),
                       "the disk storage of host '%s' is locked after a reboot and needs its key", host->name);
        json_alert_advise(list, ": drover storage unlock %s", host->name);
    } else if (storage->problem[0] != '\0' && storage->problem_code != PROBLEM(POOL_CHECKING) &&
               keeps_disks(view, host->host_id, storage->pool_id)) {
        json_alert_add(list, JSON_ALERT(.area = "storage", .kind = "storage_failed", .node = host->name),
                       "the disk storage of host '%s'%s has failed: %s", host->name, pool.in, storage->problem);
    }
    if (storage->full_in_days != 0 && storage->filled_percent == 0) {
        json_alert_add(list, JSON_ALERT(.area = "storage", .kind = "storage_filling", .node = host->name),
                       "the disk storage of host '%s'%s will be full in %u days at last week's growth rate", host->name, pool.in,
                       storage->full_in_days);
        json_alert_advise(list, ": add a device (drover storage add %s DEVICE%s), or delete or move disks", host->name, pool.option);
    }
    if (storage->filled_percent == 0) {
        return;
    }
    json_alert_add(list, JSON_ALERT(.area = "storage", .kind = "storage_full", .node = host->name),
                   "the disk storage of host '%s'%s is more than %u %% full%s%s", host->name, pool.in, storage->filled_percent,
                   storage->filled_metadata ? " (metadata)" : "",
                   storage->n_held_disk_ids > 0 ? ", and VMs are paused for lack of space" : "");
    char empty[sizeof(pool.option) + 64];
    (void)snprintf(empty, sizeof(empty), "empty the recycle bin (drover recycle-bin empty%s), ", pool.option);
    json_alert_advise(list, ": add a device (drover storage add %s DEVICE%s), %sdelete or move disks, or trim them in their guests (fstrim -a)",
                      host->name, pool.option, view->n_bin > 0 ? empty : "");
}

static void add_backups(json_t *list, const Drover__ClusterState *view, uint64_t now_unix_ms)
{
    const Drover__VmRecord *vm = NULL;
    size_t late = backup_count_late(view, now_unix_ms, &vm);
    const char *first = vm != NULL ? vm->spec->name : "";
    const Drover__BackupTarget *target = view->backup_target;
    if (target != NULL && target->state_problem[0] != '\0') {
        bool shared = target->state_shared || old_text_backup_is_shared(target->state_problem);
        json_alert_add(list, JSON_ALERT(.area = "backup", .kind = "backup_state_failed"),
                       shared ? "%s: %s" : "cannot back up the cluster state to %s: %s", target->folder,
                       target->state_problem);
        json_alert_advise(list, "%s", shared ? "" : ": choose another target with 'drover backup target'");
    }
    if (view->n_backups >= BACKUP_COUNT_HIGH) {
        json_alert_add(list, JSON_ALERT(.area = "backup", .kind = "backup_limit"),
                       "the cluster has %zu backups, and all backups stop at %d", view->n_backups, LIMIT_BACKUPS);
        json_alert_advise(list, ": %sdelete backups", view->n_backups < LIMIT_BACKUPS ? "shorten the retention, or " : "");
    }
    if (late == 1) {
        json_alert_add(list, JSON_ALERT(.area = "backup", .kind = "backup_late"),
                       "VM '%s' has had no backup since yesterday", first);
        json_alert_advise(list, ": see 'drover backup status'");
    } else if (late > 1) {
        json_alert_add(list, JSON_ALERT(.area = "backup", .kind = "backup_late"),
                       "%zu VMs have had no backup since yesterday, including '%s'", late, first);
        json_alert_advise(list, ": see 'drover backup status'");
    }
    const Drover__BackupCopyPlace *copy = offsite_first_late(view, clock_wall_ms());
    if (copy != NULL) {
        json_alert_add(list, JSON_ALERT(.area = "backup", .kind = "offsite_late"),
                       "the offsite copy on %s has been incomplete for %u days%s", copy->folder, offsite_days(copy),
                       offsite_is_disk(copy) ? ": plug that disk into a host" : "");
        json_alert_advise(list, "%s", offsite_is_disk(copy) ? "" : ": see 'drover backup status'");
    }
}

static void add_imports(json_t *list, const Drover__ClusterState *view)
{
    for (size_t i = 0; i < view->n_imports; i++) {
        const Drover__ImportRecord *import = view->imports[i];
        long at = import->failed ? record_vm_position(view, import->vm_id) : -1;
        if (at >= 0) {
            json_alert_add(list, JSON_ALERT(.area = "import", .kind = "import_stalled", .vm = view->vms[at]->spec->name),
                           "the import of VM '%s' has stalled%s: see 'drover import status'", view->vms[at]->spec->name,
                           import->off_unix_ms != 0 ? ", and the VM is not running anywhere" : "");
        }
    }
}

static void add_hung_vms(json_t *list, const Drover__ClusterState *view)
{
    char text[ERROR_TEXT_SIZE];
    for (size_t i = 0; i < view->n_vms; i++) {
        const Drover__VmRecord *vm = view->vms[i];
        if (vm->hung && vm->owner_host_id != 0) {
            json_alert_add(list, JSON_ALERT(.area = "vm", .kind = "guest_hung", .vm = vm->spec->name), "%s",
                           event_format(EVENT_VM_HUNG, EVENT_ARGUMENTS(.vm = vm->spec->name, .count = MACHINE_HANG_RESETS), text));
        }
    }
}

static void add_faulty_drivers(json_t *list, const Drover__ClusterState *view)
{
    for (size_t i = 0; i < view->n_vms; i++) {
        const Drover__VmRecord *vm = view->vms[i];
        uint32_t build = virtio_win_threat(view, vm);
        if (build != 0) {
            json_alert_add(list, JSON_ALERT(.area = "vm", .kind = "guest_driver_faulty", .vm = vm->spec->name),
                           "VM '%s' %s virtio-win 0.1.%u, which %s: " VIRTIO_WIN_REMEDY, vm->spec->name,
                           vm->disk_driver_build != 0 ? "uses" : "has a CD-ROM with", build, virtio_win_fault(build));
        }
    }
}

/* Whoever waits for a mail would hear nothing of anything. */
static void add_notify(json_t *list, const Drover__ClusterState *view)
{
    for (unsigned mail = 0; mail < 2; mail++) {
        const Drover__Event *event = notify_events_trouble(view, mail == 1);
        if (event != NULL) {
            json_alert_add(list, JSON_ALERT(.area = "notify", .kind = "notify_failed"),
                           "%s", event_text(event, (char[ERROR_TEXT_SIZE]){0}));
            json_alert_advise(list, ": check it with 'drover notify test'");
        }
    }
}

#define NAMES_SIZE 400u
#define NAMES_MAX  5u

/* "web, db and 3 more": of VMs that may run on the host by their description, those that are so there. */
static unsigned name_vms(const Drover__ClusterState *view, const Drover__HostRecord *host, enum placement_processor verdict,
                         char ret_names[NAMES_SIZE])
{
    unsigned count = 0;
    size_t used = 0;
    ret_names[0] = '\0';
    for (size_t i = 0; i < view->n_vms; i++) {
        const Drover__VmRecord *vm = view->vms[i];
        if (placement_rules_host_allowed(vm->spec, host->name) && placement_processor_judge(view, vm, host) == verdict &&
            count++ < NAMES_MAX) {
            used += (size_t)snprintf(ret_names + used, NAMES_SIZE - used, "%s%s", used > 0 ? ", " : "", vm->spec->name); /* fits */
        }
    }
    if (count > NAMES_MAX) {
        (void)snprintf(ret_names + used, NAMES_SIZE - used, " and %u more", count - NAMES_MAX);
    }
    return count;
}

static void add_processor(json_t *list, const Drover__ClusterState *view, const Drover__HostRecord *host)
{
    char names[NAMES_SIZE];
    uint32_t level = placement_processor_level(view);
    if (host->witness) {
        return;
    }
    if (name_vms(view, host, PLACEMENT_PROCESSOR_NEVER, names) > 0) {
        json_alert_add(list, JSON_ALERT(.area = "cpu", .kind = "cpu_unsupported", .node = host->name),
                       "host '%s' cannot run these VMs, because its processor lacks features that they need: %s",
                       host->name, names);
    }
    if (name_vms(view, host, PLACEMENT_PROCESSOR_RESTART, names) == 0) {
        return;
    }
    if (level == 0 && host->cpu_traits[0] != '\0') {
        json_alert_add(list, JSON_ALERT(.area = "cpu", .kind = "cpu_blocks_migration", .node = host->name),
                       "these VMs cannot live-migrate to host '%s', which has a different processor: %s. After 'drover "
                       "vm reboot VM', a VM without a --cpu-model can migrate between all hosts of one CPU vendor",
                       host->name, names);
    } else if (level == 0) {
        json_alert_add(list, JSON_ALERT(.area = "cpu", .kind = "cpu_blocks_migration", .node = host->name),
                       "these VMs cannot live-migrate to host '%s', which has a different processor: %s", host->name,
                       names);
    } else {
        json_alert_add(
            list, JSON_ALERT(.area = "cpu", .kind = "cpu_blocks_migration", .node = host->name),
            "these VMs cannot live-migrate to host '%s', which has a different processor: %s. 'drover vm set VM "
            "--cpu-model x86-64-v%u --restart' selects a CPU model that all hosts of one vendor support",
            host->name, names, level);
    }
}

static void add_packets(json_t *list, const Drover__ClusterState *view, const Drover__HostRecord *host)
{
    const Drover__Event *event = mtu_events_cut(view, host->host_id);
    if (event != NULL) {
        json_alert_add(list, JSON_ALERT(.area = "network", .kind = "mtu_mismatch", .node = host->name),
                       "%s", event_text(event, (char[ERROR_TEXT_SIZE]){0}));
    }
}

static void add_clock(json_t *list, const Drover__ClusterState *view, const Drover__HostRecord *host)
{
    const Drover__Event *event = clock_events_wrong(view, host->host_id);
    if (event != NULL) {
        json_alert_add(list, JSON_ALERT(.area = "clock", .kind = "clock_wrong", .node = host->name),
                       "%s", event_text(event, (char[ERROR_TEXT_SIZE]){0}));
    }
}

static void add_certificate(json_t *list, const Drover__ClusterState *view, const Drover__HostRecord *host)
{
    char text[ERROR_TEXT_SIZE];
    const Drover__Event *expiring = certificate_events_expiring(view, host->host_id);
    const Drover__Event *failed = certificate_events_renewal_failed(view, host->host_id);
    if (failed != NULL) {
        json_alert_add(list, JSON_ALERT(.area = "host", .kind = "certificate_renewal_failed", .node = host->name), "%s",
                       event_text(failed, text));
    } else if (expiring != NULL) {
        json_alert_add(list, JSON_ALERT(.area = "host", .kind = "certificate_expiring", .node = host->name), "%s",
                       event_text(expiring, text));
    }
}

static void add_update_checks(json_t *list, const Drover__HostRecord *host, uint64_t now_unix_ms)
{
    if (update_checks_are_failing(host, now_unix_ms)) {
        json_alert_add(list, JSON_ALERT(.area = "update", .kind = "update_checks_failing", .node = host->name),
                       "host '%s' cannot check for updates, so it may lack security fixes", host->name);
        json_alert_advise(list, ": see 'drover node show %s'", host->name);
    }
}

static void add_health(json_t *list, const Drover__HostRecord *host)
{
    char line[HEALTH_LINE_SIZE];
    for (size_t i = 0; host->health != NULL && i < host->health->n_ailments; i++) {
        health_line(host->name, host->health->ailments[i], line);
        json_alert_add(list, JSON_ALERT(.area = "health", .kind = "hardware_failing", .node = host->name),
                       "%s%s", line, host->health->ailments[i]->acknowledged ? " (acknowledged)" : "");
    }
    for (size_t i = 0; host->uplinks != NULL && i < host->uplinks->n_uplinks; i++) {
        const Drover__Uplink *uplink = host->uplinks->uplinks[i];
        if (uplink->state == DROVER__UPLINK_STATE__UPLINK_STATE_DOWN) {
            json_alert_add(list, JSON_ALERT(.area = "network", .kind = "uplink_down", .node = host->name), "%s",
                           event_format(EVENT_HOST_UPLINK_DOWN,
                                        EVENT_ARGUMENTS(.host = host->name, .device = uplink->bridge, .part = uplink->port), line));
        }
    }
}

/* Names the first HA VM whose network exists on this host only. */
static void add_sole_uplink(json_t *list, const struct cluster_state *state, const Drover__HostRecord *host)
{
    const Drover__ClusterState *view = cluster_state_view(state);
    const struct cluster_vms *vms = cluster_state_host_vms(state, host->host_id);
    for (size_t i = 0; view->n_hosts > 1 && i < vms->count; i++) {
        const Drover__VmSpec *spec = vms->at[i]->spec;
        const Drover__Uplink *uplink = spec->ha ? placement_health_sole_uplink(view, host, spec) : NULL;
        if (uplink != NULL) {
            json_alert_add(list, JSON_ALERT(.area = "network", .kind = "bridge_missing", .node = host->name),
                           "only host '%s' has bridge %s with an uplink, so VM '%s' could not fail over with its network",
                           host->name, uplink->bridge, spec->name);
            json_alert_advise(list, ": run 'drover node bridge' on the other hosts");
            return;
        }
    }
}

#define RULES_SHOWN_MAX 20u

struct broken_rules {
    json_t *list;
    const struct cluster_state *state;
    size_t count;
};

static void add_rule(void *owner, const struct affinity_rule *rule)
{
    struct broken_rules *rules = owner;
    char text[AFFINITY_TEXT_SIZE];
    if (rules->count++ < RULES_SHOWN_MAX) {
        json_alert_add(rules->list, JSON_ALERT(.area = "placement", .kind = "affinity_broken", .vm = rule->vm->spec->name),
                       "%s: migrate a VM, or change the rule ('drover vm set %s %s')",
                       affinity_describe(rules->state, rule, text), rule->vm->spec->name, affinity_option(rule));
    }
}

static void add_placement(json_t *list, const struct cluster_state *state)
{
    const Drover__ClusterState *view = cluster_state_view(state);
    struct broken_rules rules = {.list = list, .state = state};
    affinity_each_broken(state, add_rule, &rules);
    if (rules.count > RULES_SHOWN_MAX) {
        json_alert_add(list, JSON_ALERT(.area = "placement", .kind = "affinity_broken"),
                       "%zu more affinity rules are violated", rules.count - RULES_SHOWN_MAX);
    }
    for (size_t i = 0; i < view->n_vms; i++) {
        const char *name = view->vms[i]->spec->name;
        if (migration_tries_exhausted(view->vms[i])) {
            json_alert_add(
                list, JSON_ALERT(.area = "placement", .kind = "migration_failing", .vm = name),
                "VM '%s' cannot leave its host: its live migration failed %u times (see 'drover events --vm %s')", name,
                MIGRATION_TRIES_MAX, name);
        }
    }
}

static void add_disputed(json_t *list, const struct cluster_state *state, const Drover__DiskRecord *disk)
{
    for (size_t i = 0; disk->bin_id == 0 && i < disk_host_count(disk); i++) {
        const struct disk_location location = disk_location_at(disk, i);
        const Drover__HostRecord *host = location.kept ? cluster_state_host(state, location.host_id) : NULL;
        if (host != NULL && location.disputed) {
            json_alert_add(list, JSON_ALERT(.area = "storage", .kind = "replicas_differ"),
                           "host '%s' keeps an old replica of disk '%s', because a new one differed from its source",
                           host->name, disk->name);
            json_alert_advise(list, ": check the guest's data, and then run 'drover disk release-replica %s %s'",
                              disk->name, host->name);
        }
    }
}

static void add_tokens(json_t *list, const Drover__ClusterState *view, uint64_t now_unix_ms)
{
    char text[ERROR_TEXT_SIZE];
    for (size_t i = 0; i < view->n_access_tokens; i++) {
        const Drover__AccessTokenRecord *token = view->access_tokens[i];
        if (token_expiry_is_near(token, now_unix_ms)) {
            json_alert_add(list, JSON_ALERT(.area = "auth", .kind = "token_expiring"), "%s",
                           event_format(EVENT_API_TOKEN_EXPIRES,
                                        EVENT_ARGUMENTS(.token = token->name, .unix_ms = token->expires_unix_ms), text));
        }
    }
}

json_t *api_alerts(const struct cluster_state *state, uint64_t now_unix_ms)
{
    const Drover__ClusterState *view = cluster_state_view(state);
    json_t *list = json_array();
    for (size_t i = 0; i < view->n_hosts; i++) {
        for (size_t k = 0; pool_on_host_at(view->hosts[i], k) != NULL; k++) {
            add_storage(list, view, view->hosts[i], pool_on_host_at(view->hosts[i], k));
        }
        add_processor(list, view, view->hosts[i]);
        add_packets(list, view, view->hosts[i]);
        add_clock(list, view, view->hosts[i]);
        add_certificate(list, view, view->hosts[i]);
        add_update_checks(list, view->hosts[i], now_unix_ms);
        add_health(list, view->hosts[i]);
        add_sole_uplink(list, state, view->hosts[i]);
    }
    api_ups_add_alerts(list, view->ups);
    api_network_add_alerts(list, view);
    for (size_t i = 0; i < view->n_disks; i++) {
        add_disputed(list, state, view->disks[i]);
        if (view->disks[i]->differs_bytes != 0 && view->disks[i]->bin_id == 0) {
            json_alert_add(list, JSON_ALERT(.area = "storage", .kind = "replicas_differ"),
                           "the replicas of disk '%s' differ", view->disks[i]->name);
            json_alert_advise(list,
                              ": 'drover disk repair %s' resyncs the other replica from the one that its VM reads",
                              view->disks[i]->name);
        }
    }
    api_pool_health_alerts(list, view);
    json_encryption_alerts(list, view);
    add_placement(list, state);
    add_hung_vms(list, view);
    add_faulty_drivers(list, view);
    add_backups(list, view, now_unix_ms);
    add_imports(list, view);
    json_standby_alerts(list, view, now_unix_ms);
    add_notify(list, view);
    add_tokens(list, view, now_unix_ms);
    return list;
}
