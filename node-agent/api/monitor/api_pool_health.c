/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/api/monitor/api_pool_health.h"

#include <inttypes.h>

#include "base/buffer.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/pool/pool_usage.h"
#include "consensus/state/pool/shared.h"
#include "node-agent/api/json/json_alert.h"

/* The report of an offline host is stale. */
static const Drover__PoolReach *report_of(const Drover__PoolRecord *pool, const Drover__HostRecord *host)
{
    return host->state == DROVER__HOST_STATE__HOST_STATE_UP ? shared_pool_report(pool, host->host_id) : NULL;
}

/* ---- alerts ---- */

static void add_reach(json_t *alerts, const Drover__ClusterState *record, const Drover__PoolRecord *pool)
{
    for (size_t i = 0; i < record->n_hosts; i++) {
        const Drover__HostRecord *host = record->hosts[i];
        const Drover__PoolReach *report = report_of(pool, host);
        if (report == NULL || report->problem[0] == '\0') {
            continue;
        }
        if (shared_pool_first_host(record, pool, 0) == 0) {
            json_alert_add(alerts, JSON_ALERT(.area = "storage", .kind = "pool_unavailable"),
                           "no host reaches pool '%s': %s", pool->name, report->problem);
            return;
        }
        json_alert_add(alerts, JSON_ALERT(.area = "storage", .kind = "pool_unreachable", .node = host->name),
                       "host '%s' does not reach pool '%s': %s", host->name, pool->name, report->problem);
        json_alert_advise(alerts, ". To restart a waiting VM elsewhere, run 'drover vm kill VM && drover vm start VM'");
    }
}

static void add_space(json_t *alerts, const Drover__ClusterState *record, const Drover__PoolRecord *pool)
{
    if (shared_pool_is_full(record, pool)) {
        json_alert_add(alerts, JSON_ALERT(.area = "storage", .kind = "pool_full"),
                       "pool '%s' is full, so its VMs cannot write", pool->name);
    } else if (pool_usage_percent(pool) >= POOL_USAGE_HIGH_PERCENT) {
        json_alert_add(alerts, JSON_ALERT(.area = "storage", .kind = "pool_nearly_full"), "pool '%s' is %u %% full",
                       pool->name, pool_usage_percent(pool));
    } else {
        return;
    }
    json_alert_advise(alerts, ": add space on its server, or delete or move disks");
}

void api_pool_health_alerts(json_t *alerts, const Drover__ClusterState *record)
{
    for (size_t i = 0; i < record->n_pools; i++) {
        if (shared_pool_takes_disks(record->pools[i])) {
            add_reach(alerts, record, record->pools[i]);
            add_space(alerts, record, record->pools[i]);
        }
    }
}

/* ---- metrics ---- */

enum figure { FIGURE_SIZE, FIGURE_USED };

static void describe(struct buffer *out, const char *name, const char *help)
{
    (void)buffer_printf(out, "# HELP %s %s\n# TYPE %s gauge\n", name, help, name);
}

static void add_bytes(struct buffer *out, const Drover__ClusterState *record, enum figure figure, const char *name,
                      const char *help)
{
    describe(out, name, help);
    for (size_t i = 0; i < record->n_pools; i++) {
        const Drover__PoolRecord *pool = record->pools[i];
        if (pool->shared != NULL && pool->shared->size_bytes != 0) {
            (void)buffer_printf(out, "%s{pool=\"%s\"} %" PRIu64 "\n", name, pool->name,
                                figure == FIGURE_SIZE ? pool->shared->size_bytes : pool->shared->used_bytes);
        }
        for (size_t k = 0; k < record->n_hosts; k++) {
            const Drover__HostStorage *part = pool_on_host(record->hosts[k], pool->pool_id);
            if (part != NULL && part->pool_bytes != 0) {
                (void)buffer_printf(out, "%s{pool=\"%s\",host=\"%s\"} %" PRIu64 "\n", name, pool->name,
                                    record->hosts[k]->name,
                                    figure == FIGURE_SIZE ? part->pool_bytes : part->used_bytes);
            }
        }
    }
}

void api_pool_health_metrics(struct buffer *out, const Drover__ClusterState *record)
{
    add_bytes(out, record, FIGURE_SIZE, "drover_pool_size_bytes",
              "Capacity of an added pool; per host if it is replicated.");
    add_bytes(out, record, FIGURE_USED, "drover_pool_used_bytes",
              "Used space of an added pool; per host if it is replicated.");
    describe(out, "drover_pool_reachable", "Whether the online host reaches the Ceph or NFS pool.");
    for (size_t i = 0; i < record->n_pools; i++) {
        for (size_t k = 0; k < record->n_hosts; k++) {
            const Drover__PoolReach *report = report_of(record->pools[i], record->hosts[k]);
            if (report != NULL) {
                (void)buffer_printf(out, "drover_pool_reachable{pool=\"%s\",host=\"%s\"} %d\n", record->pools[i]->name,
                                    record->hosts[k]->name, report->problem[0] == '\0');
            }
        }
    }
}
