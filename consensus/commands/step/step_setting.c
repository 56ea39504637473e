/* SPDX-License-Identifier: Apache-2.0 */
/* Commits a setting of the cluster. Declared in step.h. */
#include <stdbool.h>

#include "base/check.h"
#include "consensus/commands/step/step.h"

void step_setting_take(Drover__ClusterState *record, const Drover__ClusterSet *order, uint64_t index)
{
    bool on = order->value != 0;
    if (order->setting == DROVER__CLUSTER_SETTING__CLUSTER_SETTING_ENCRYPT_REPLICATION) {
        record->encrypt_replication = on;
        record->encryption_index = index;
        record->encryption_enforced = false;
        return;
    }
    if (order->setting == DROVER__CLUSTER_SETTING__CLUSTER_SETTING_STRICT) {
        record->strict = on;
        return;
    }
    if (order->setting == DROVER__CLUSTER_SETTING__CLUSTER_SETTING_SECOND_FACTOR) {
        record->second_factor = on;
        return;
    }
    if (order->setting == DROVER__CLUSTER_SETTING__CLUSTER_SETTING_HEAL_MINUTES) {
        record->heal_minutes = (uint32_t)order->value;
        return;
    }
    if (order->setting == DROVER__CLUSTER_SETTING__CLUSTER_SETTING_FILL_MIB) {
        record->fill_mib = (uint32_t)order->value;
        return;
    }
    if (order->setting == DROVER__CLUSTER_SETTING__CLUSTER_SETTING_PROMISE_PERCENT) {
        record->promise_percent = (uint32_t)order->value;
        return;
    }
    if (order->setting == DROVER__CLUSTER_SETTING__CLUSTER_SETTING_DISK_CACHE) {
        record->disk_cache = (Drover__DiskCacheMode)order->value;
        return;
    }
    if (order->setting == DROVER__CLUSTER_SETTING__CLUSTER_SETTING_IMPORT_COPIES) {
        record->import_copies = (uint32_t)order->value;
        return;
    }
    if (order->setting == DROVER__CLUSTER_SETTING__CLUSTER_SETTING_BALANCE) {
        record->balance = (Drover__Balance)order->value;
        record->balance_now &= record->balance != DROVER__BALANCE__BALANCE_OFF;
        return;
    }
    if (order->setting == DROVER__CLUSTER_SETTING__CLUSTER_SETTING_BALANCE_NOW) {
        record->balance_now = on;
        return;
    }
    if (order->setting == DROVER__CLUSTER_SETTING__CLUSTER_SETTING_FAILING_HOSTS) {
        record->failing_hosts = (Drover__FailingHosts)order->value;
        return;
    }
    if (order->setting == DROVER__CLUSTER_SETTING__CLUSTER_SETTING_SNAPSHOT_TIMES) {
        record->snapshot_times = (Drover__SnapshotTimes)order->value;
        return;
    }
    if (order->setting == DROVER__CLUSTER_SETTING__CLUSTER_SETTING_BACKUP_MINUTE) {
        record->backup_minute = (uint32_t)order->value;
        return;
    }
    if (order->setting == DROVER__CLUSTER_SETTING__CLUSTER_SETTING_BACKUP_DAYS) {
        record->backup_days = (uint32_t)order->value;
        return;
    }
    if (order->setting == DROVER__CLUSTER_SETTING__CLUSTER_SETTING_BACKUP_WEEKS) {
        record->backup_weeks = (uint32_t)order->value;
        return;
    }
    if (order->setting == DROVER__CLUSTER_SETTING__CLUSTER_SETTING_BACKUP_MONTHS) {
        record->backup_months = (uint32_t)order->value;
        return;
    }
    if (order->setting == DROVER__CLUSTER_SETTING__CLUSTER_SETTING_MIGRATION_TRANSPORT) {
        record->migration_transport = (Drover__MigrationTransport)order->value;
        return;
    }
    if (order->setting == DROVER__CLUSTER_SETTING__CLUSTER_SETTING_MIGRATION_DOWNTIME_MS) {
        record->migration_downtime_ms = (uint32_t)order->value;
        return;
    }
    if (order->setting == DROVER__CLUSTER_SETTING__CLUSTER_SETTING_MIGRATION_POSTCOPY) {
        record->migration_postcopy = (Drover__MigrationPostcopy)order->value;
        return;
    }
    CHECK(order->setting == DROVER__CLUSTER_SETTING__CLUSTER_SETTING_ALLOW_UNENCRYPTED_RDMA);
    record->allow_unencrypted_rdma = on;
}
