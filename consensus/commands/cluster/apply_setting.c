/* SPDX-License-Identifier: Apache-2.0 */
/* Settings of the cluster as a whole, and its level. */

#include <errno.h>
#include <stdbool.h>

#include "base/check.h"
#include "base/err.h"
#include "consensus/commands/cluster/apply_balance.h"
#include "consensus/commands/migration/apply_postcopy.h"
#include "consensus/commands/command.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/monitor/apply_grade.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/vm/vm_hardware.h"
#include "consensus/placement/disk_capacity.h"
#include "consensus/state/backup/backup.h"
#include "consensus/state/import/import.h"
#include "consensus/state/storage/encryption.h"
#include "consensus/state/storage/snapshot.h"
#include "consensus/state/storage/write_cache.h"
#include "consensus/state/vm/migration_defaults.h"

#define HEAL_MINUTES_MAX 10080u /* a week */
#define FILL_MIB_MAX     1024u
#define DAY_MINUTES      1440u
#define PROMISE_PERCENT_MIN 100u
#define PROMISE_PERCENT_MAX 1000u

static int check_rdma(struct apply_step *step, const Drover__ClusterSet *order)
{
    if (order->value > 1) {
        return step_refuse(step, DROVER_EBADINPUT, "setting_value_invalid",
                           "allow-unencrypted-rdma must be on (1) or off (0)");
    }
    /* That one refuses what it does not know: then so must all. */
    if (!apply_postcopy_known(step)) {
        return step_refuse(step, DROVER_EWRONGSTATE, "setting_unknown_to_host",
                           "a host does not support this setting (it runs an older release, or has not been online "
                           "yet): update all hosts first");
    }
    return 0;
}

/* How long a host may be away before the copies of its disks are made anew elsewhere. */
static int set_heal_minutes(struct apply_step *step, const Drover__ClusterSet *order)
{
    if (order->value == 0 || order->value > HEAL_MINUTES_MAX) {
        return step_refuse(step, DROVER_EBADINPUT, "setting_value_invalid",
                           "heal-after must be 1 to %u minutes", HEAL_MINUTES_MAX);
    }
    if (order->value != step->record->heal_minutes) {
        step->setting = order;
        step_event(step, EVENT_SETTING_HEAL_AFTER, STEP_CLUSTER, .count = order->value);
    }
    return 0;
}

/* How much a disk's copy that is filled may take of the network. */
static int set_fill_mib(struct apply_step *step, const Drover__ClusterSet *order)
{
    if (order->value > FILL_MIB_MAX) {
        return step_refuse(step, DROVER_EBADINPUT, "setting_value_invalid",
                           "fill-limit must be 1M to %uM per second, or none", FILL_MIB_MAX);
    }
    if (order->value != step->record->fill_mib) {
        step->setting = order;
        if (order->value == 0) {
            step_event(step, EVENT_SETTING_FILL_UNLIMITED, STEP_CLUSTER, EVENT_NO_ARGUMENTS);
        } else {
            step_event(step, EVENT_SETTING_FILL_LIMIT, STEP_CLUSTER, .bytes = order->value << 20);
        }
    }
    return 0;
}

/* How much all disks on a host may have together, of what its storage has. */
static int set_promise(struct apply_step *step, const Drover__ClusterSet *order)
{
    if (order->value < PROMISE_PERCENT_MIN || order->value > PROMISE_PERCENT_MAX) {
        return step_refuse(step, DROVER_EBADINPUT, "setting_value_invalid",
                           "disk-promise must be %u to %u percent of a host's storage", PROMISE_PERCENT_MIN,
                           PROMISE_PERCENT_MAX);
    }
    if (order->value != disk_capacity_promise_percent(step->record)) {
        step->setting = order;
        step_event(step, EVENT_SETTING_DISK_PROMISE, STEP_CLUSTER, .percent = order->value);
    }
    return 0;
}

static int set_snapshot_times(struct apply_step *step, const Drover__ClusterSet *order)
{
    static const enum event_message news[] = {
        [DROVER__SNAPSHOT_TIMES__SNAPSHOT_TIMES_OFF] = EVENT_SETTING_SNAPSHOTS_OFF,
        [DROVER__SNAPSHOT_TIMES__SNAPSHOT_TIMES_NIGHTLY] = EVENT_SETTING_SNAPSHOTS_NIGHTLY,
        [DROVER__SNAPSHOT_TIMES__SNAPSHOT_TIMES_HOURLY] = EVENT_SETTING_SNAPSHOTS_HOURLY};
    if (order->value < DROVER__SNAPSHOT_TIMES__SNAPSHOT_TIMES_OFF || order->value > DROVER__SNAPSHOT_TIMES__SNAPSHOT_TIMES_HOURLY) {
        return step_refuse(step, DROVER_EBADINPUT, "setting_value_invalid", "snapshots must be hourly, nightly or off");
    }
    if (order->value != (uint64_t)snapshot_times(step->record)) {
        step_event(step, news[order->value], STEP_CLUSTER, EVENT_NO_ARGUMENTS);
    }
    step->setting = order;
    return 0;
}

static int set_backup_minute(struct apply_step *step, const Drover__ClusterSet *order)
{
    if (order->value >= DAY_MINUTES) {
        return step_refuse(step, DROVER_EBADINPUT, "setting_value_invalid", "backup-time must be 00:00 to 23:59");
    }
    if (order->value != step->record->backup_minute) {
        step->setting = order;
        step_event(step, EVENT_SETTING_BACKUP_TIME, STEP_CLUSTER, .minute = order->value);
    }
    return 0;
}

/* Which of a VM's backups are kept. `now`: as it is. */
static int set_backups_kept(struct apply_step *step, const Drover__ClusterSet *order, const char *unit, uint32_t most, uint32_t now)
{
    if (order->value == 0 || order->value > most) {
        return step_refuse(step, DROVER_EBADINPUT, "setting_value_invalid", "backup-%s must be 1 to %u", unit, most);
    }
    if (order->value != now) {
        step->setting = order;
        step_event(step, EVENT_SETTING_RETENTION, STEP_CLUSTER, .count = order->value, .unit = unit);
    }
    return 0;
}

static int set_import_copies(struct apply_step *step, const Drover__ClusterSet *order)
{
    if (order->value == 0 || order->value > IMPORT_COPIES_MAX) {
        return step_refuse(step, DROVER_EBADINPUT, "setting_value_invalid",
                           "import-copies must be 1 to %u", IMPORT_COPIES_MAX);
    }
    if (order->value != import_copies(step->record)) {
        step->setting = order;
        step_event(step, EVENT_SETTING_IMPORT_COPIES, STEP_CLUSTER, .count = order->value);
    }
    return 0;
}

static int set_migration_transport(struct apply_step *step, const Drover__ClusterSet *order)
{
    bool rdma = order->value == DROVER__MIGRATION_TRANSPORT__MIGRATION_TRANSPORT_AUTO;
    if (!rdma && order->value != DROVER__MIGRATION_TRANSPORT__MIGRATION_TRANSPORT_TCP) {
        return step_refuse(step, DROVER_EBADINPUT, "setting_value_invalid",
                           "migration-transport must be tcp, or auto for RDMA where it is allowed");
    }
    if (order->value != (uint64_t)step->record->migration_transport) {
        step->setting = order;
        step_event(step, EVENT_SETTING_MIGRATION_TRANSPORT, STEP_CLUSTER, .rdma = rdma);
    }
    return 0;
}

static int set_migration_downtime(struct apply_step *step, const Drover__ClusterSet *order)
{
    if (order->value == 0 || order->value > MIGRATION_DEFAULTS_DOWNTIME_MS_MAX) {
        return step_refuse(step, DROVER_EBADINPUT, "setting_value_invalid", "migration-downtime must be 1 to %u ms",
                           MIGRATION_DEFAULTS_DOWNTIME_MS_MAX);
    }
    if (order->value != migration_defaults_downtime_ms(step->record)) {
        step->setting = order;
        step_event(step, EVENT_SETTING_MIGRATION_DOWNTIME, STEP_CLUSTER, .duration_ms = order->value);
    }
    return 0;
}

static int set_migration_postcopy(struct apply_step *step, const Drover__ClusterSet *order)
{
    if (order->value > DROVER__MIGRATION_POSTCOPY__MIGRATION_POSTCOPY_AUTO) {
        return step_refuse(step, DROVER_EBADINPUT, "setting_value_invalid", "migration-post-copy must be never or auto");
    }
    if (order->value != (uint64_t)step->record->migration_postcopy) {
        step->setting = order;
        step_event(step, EVENT_SETTING_MIGRATION_POSTCOPY, STEP_CLUSTER, .postcopy = order->value != 0);
    }
    return 0;
}

static int set_disk_cache(struct apply_step *step, const Drover__ClusterSet *order)
{
    if (write_cache_mode_name(order->value) == NULL) {
        return step_refuse(step, DROVER_EBADINPUT, "setting_value_invalid",
                           "disk-cache must be " WRITE_CACHE_MODE_NAMES);
    }
    if (order->value != (uint64_t)step->record->disk_cache) {
        step->setting = order;
        step_event(step,
                   order->value == WRITE_CACHE_MODE(AUTO) ? EVENT_SETTING_DISK_CACHE_AUTO : EVENT_SETTING_DISK_CACHE,
                   STEP_CLUSTER, .enabled = order->value == WRITE_CACHE_MODE(WRITEBACK));
    }
    return 0;
}

static int check_encryption(struct apply_step *step, const Drover__ClusterSet *order)
{
    if (order->value > 1) {
        return step_refuse(step, DROVER_EBADINPUT, "setting_value_invalid", "encrypt-replication must be on (1) or off (0)");
    }
    for (size_t i = 0; order->value != 0 && i < step->record->n_hosts; i++) {
        if (encryption_covers_host(step->record->hosts[i])) {
            return step_refuse(
                step, DROVER_EWRONGSTATE, "cluster_port_reserved",
                "the cluster port of host '%s{host}' is a replication port (%u to %u), which would block the key "
                "exchange: choose another port in its droverd.conf",
                step->record->hosts[i]->name, ENCRYPTION_PORT_FIRST, ENCRYPTION_PORT_LAST);
        }
    }
    return 0;
}

int apply_setting_set(struct apply_step *step, const Drover__ClusterSet *order)
{
    const Drover__ClusterState *record = step->record;
    bool on = order->value != 0, before = false;
    enum event_message message = EVENT_UNTYPED;
    int rv = 0;
    switch (order->setting) {
    case DROVER__CLUSTER_SETTING__CLUSTER_SETTING_ALLOW_UNENCRYPTED_RDMA:
        rv = check_rdma(step, order);
        before = record->allow_unencrypted_rdma;
        message = EVENT_SETTING_RDMA;
        break;
    case DROVER__CLUSTER_SETTING__CLUSTER_SETTING_STRICT:
        rv = order->value > 1
                 ? step_refuse(step, DROVER_EBADINPUT, "setting_value_invalid", "strict must be on (1) or off (0)")
                 : 0;
        before = record->strict;
        message = EVENT_SETTING_STRICT;
        break;
    case DROVER__CLUSTER_SETTING__CLUSTER_SETTING_SECOND_FACTOR:
        rv = order->value > 1 ? step_refuse(step, DROVER_EBADINPUT, "setting_value_invalid",
                                            "second-factor must be on (1) or off (0)") : 0;
        before = record->second_factor;
        message = EVENT_SETTING_TWO_FACTOR;
        break;
    case DROVER__CLUSTER_SETTING__CLUSTER_SETTING_ENCRYPT_REPLICATION:
        rv = check_encryption(step, order);
        before = record->encrypt_replication;
        message = EVENT_SETTING_ENCRYPT_REPLICATION;
        break;
    case DROVER__CLUSTER_SETTING__CLUSTER_SETTING_HEAL_MINUTES:
        return set_heal_minutes(step, order);
    case DROVER__CLUSTER_SETTING__CLUSTER_SETTING_FILL_MIB:
        return set_fill_mib(step, order);
    case DROVER__CLUSTER_SETTING__CLUSTER_SETTING_PROMISE_PERCENT:
        return set_promise(step, order);
    case DROVER__CLUSTER_SETTING__CLUSTER_SETTING_DISK_CACHE:
        return set_disk_cache(step, order);
    case DROVER__CLUSTER_SETTING__CLUSTER_SETTING_IMPORT_COPIES:
        return set_import_copies(step, order);
    case DROVER__CLUSTER_SETTING__CLUSTER_SETTING_BALANCE:
        return apply_balance_set(step, order);
    case DROVER__CLUSTER_SETTING__CLUSTER_SETTING_BALANCE_NOW:
        return apply_balance_now(step, order);
    case DROVER__CLUSTER_SETTING__CLUSTER_SETTING_FAILING_HOSTS:
        return apply_grade_set(step, order);
    case DROVER__CLUSTER_SETTING__CLUSTER_SETTING_MIGRATION_TRANSPORT:
        return set_migration_transport(step, order);
    case DROVER__CLUSTER_SETTING__CLUSTER_SETTING_MIGRATION_DOWNTIME_MS:
        return set_migration_downtime(step, order);
    case DROVER__CLUSTER_SETTING__CLUSTER_SETTING_MIGRATION_POSTCOPY:
        return set_migration_postcopy(step, order);
    case DROVER__CLUSTER_SETTING__CLUSTER_SETTING_SNAPSHOT_TIMES:
        return set_snapshot_times(step, order);
    case DROVER__CLUSTER_SETTING__CLUSTER_SETTING_BACKUP_MINUTE:
        return set_backup_minute(step, order);
    case DROVER__CLUSTER_SETTING__CLUSTER_SETTING_BACKUP_DAYS:
        return set_backups_kept(step, order, "days", BACKUP_DAYS_MAX, backup_rules(record).days);
    case DROVER__CLUSTER_SETTING__CLUSTER_SETTING_BACKUP_WEEKS:
        return set_backups_kept(step, order, "weeks", BACKUP_WEEKS_MAX, backup_rules(record).weeks);
    case DROVER__CLUSTER_SETTING__CLUSTER_SETTING_BACKUP_MONTHS:
        return set_backups_kept(step, order, "months", BACKUP_MONTHS_MAX, backup_rules(record).months);
    default:
        return step_refuse(step, DROVER_EBADINPUT, "setting_unknown",
                           "unknown setting %u: update this host",
                           (unsigned)order->setting);
    }
    if (rv != 0 || on == before) {
        return rv;
    }
    step->setting = order;
    step_event(step, message, STEP_CLUSTER, .enabled = on);
    return 0;
}

static bool was_asked(const Drover__ClusterLevel *order, uint64_t host_id)
{
    for (size_t i = 0; i < order->n_host_ids; i++) {
        if (order->host_ids[i] == host_id) {
            return true;
        }
    }
    return false;
}

/* VMs of the release before get what only this one records. */
static int vms_adopt(struct apply_step *step)
{
    int rv = 0;
    for (size_t i = 0; rv == 0 && i < step->record->n_vms; i++) {
        Drover__VmRecord *vm = step_edit_vm_at(step, i);
        rv = vm == NULL ? -ENOMEM : vm_hardware_adopt(step, vm);
    }
    return rv;
}

int apply_setting_level(struct apply_step *step, const Drover__ClusterLevel *order)
{
    const Drover__ClusterState *record = step->record;
    if (order->level == 0 || order->level > LEVEL_NEWEST) {
        return step_refuse(step, DROVER_EBADINPUT, "level_unknown", "unknown cluster level %u", order->level);
    }
    for (size_t i = 0; i < record->n_hosts; i++) {
        if (!was_asked(order, record->hosts[i]->host_id)) {
            return step_refuse(
                step, DROVER_ECONFLICT, "members_changed",
                "cannot raise the cluster level: host '%s{host}' has just joined, and its release is not known yet",
                record->hosts[i]->name);
        }
    }
    if (order->level > record->level) {
        if (record->level == 0 && vms_adopt(step) != 0) {
            return -ENOMEM;
        }
        bool new_defaults = record->level < 3 && order->level >= 3 && record->balance != DROVER__BALANCE__BALANCE_OFF;
        step->level = order->level;
        step_event(step, EVENT_CLUSTER_LEVEL_RAISED, STEP_CLUSTER, EVENT_NO_ARGUMENTS);
        if (new_defaults) {
            struct event_draft draft; /* at the new level, which is the first to have this message */
            event_draft_init(&draft, order->level, EVENT_NEW_DEFAULTS, &(struct event_arguments){0});
            step_event_copy(step, &draft.event, STEP_CLUSTER);
        }
    }
    return 0;
}
