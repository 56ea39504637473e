/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/pool/pool_condition.h"

#include <stdio.h>

#include "consensus/events/problem.h"
#include "consensus/state/pool/shared.h"

struct tally {
    unsigned working, unreported;
    const Drover__HostRecord *failing; /* preferably one that is up, as it has a reason */
    const Drover__HostRecord *filled;
};

static bool is_up(const Drover__HostRecord *host)
{
    return host->state == DROVER__HOST_STATE__HOST_STATE_UP;
}

const char *pool_condition_on(const Drover__PoolRecord *pool, const Drover__HostRecord *host)
{
    const Drover__PoolReach *report = shared_pool_report(pool, host->host_id);
    const Drover__HostStorage *part = pool_on_host(host, pool->pool_id);
    if (report == NULL && (part == NULL || problem_is(part->problem_code, part->problem, PROBLEM(DISKS_DISABLED)))) {
        return NULL;
    }
    return !is_up(host) ? "it is offline" : report != NULL ? report->problem : part->problem;
}

static struct tally count_hosts(const Drover__ClusterState *record, const Drover__PoolRecord *pool)
{
    struct tally tally = {0};
    for (size_t i = 0; i < record->n_hosts; i++) {
        const Drover__HostRecord *host = record->hosts[i];
        const char *problem = pool_condition_on(pool, host);
        if (problem == NULL) {
            tally.unreported += is_up(host) && !host->witness;
        } else if (problem[0] == '\0') {
            tally.working++;
            tally.filled = pool_is_filled_on(host, pool->pool_id) ? host : tally.filled;
        } else if (tally.failing == NULL || !is_up(tally.failing)) {
            tally.failing = host;
        }
    }
    return tally;
}

struct pool_condition pool_condition_of(const Drover__ClusterState *record, const Drover__PoolRecord *pool)
{
    const struct tally tally = count_hosts(record, pool);
    struct pool_condition found = {"ready", ""};
    bool unproven = pool_is_shared(pool) && !shared_pool_takes_disks(pool);
    if (unproven && pool->shared != NULL && pool->shared->fencing_problem[0] != '\0') {
        found.state = "unavailable";
        (void)snprintf(found.problem, sizeof(found.problem), "%s", pool->shared->fencing_problem);
    } else if (unproven && (tally.working > 0 || tally.unreported > 0)) {
        found.state = "testing";
    } else if (tally.failing != NULL) {
        found.state = tally.working > 0 ? "degraded" : "unavailable";
        (void)snprintf(found.problem, sizeof(found.problem), "host '%s': %s", tally.failing->name,
                       pool_condition_on(pool, tally.failing));
    } else if (tally.filled != NULL) {
        found.state = "full";
        (void)snprintf(found.problem, sizeof(found.problem), "host '%s': more than %u %% full", tally.filled->name,
                       pool_on_host(tally.filled, pool->pool_id)->filled_percent);
    } else if (shared_pool_is_full(record, pool)) {
        found = (struct pool_condition){"full", "the server has no free space"};
    } else if (tally.working == 0) {
        found.state = pool_is_shared(pool) ? "unavailable" : "empty";
    } else if (tally.working == 1 && tally.unreported > 0 && !pool_is_shared(pool) &&
               pool->pool_id != POOL_BUILTIN_ID) {
        found = (struct pool_condition){"ready", "only one host has devices, so its disks have one replica and no HA"};
    }
    return found;
}

int pool_condition_check_devices(const Drover__ClusterState *record, const Drover__PoolRecord *pool, struct error *err)
{
    const struct tally tally = count_hosts(record, pool);
    if (record->n_pools == 0 || pool_is_shared(pool) || tally.working > 0 || tally.failing != NULL) {
        return 0;
    }
    return error_refuse(
        err, DROVER_ENOCAPACITY, "storage_insufficient",
        "pool '%s{pool}' has no devices: choose another pool ('%s'), or add devices ('drover storage "
        "add HOST DEVICE%s')",
        pool->name, record->default_pool_id == pool->pool_id ? "drover pool set POOL --default" : "drover pool list",
        pool_phrases(record, pool->pool_id).option);
}

const Drover__PoolStatus *pool_condition_observed(const Drover__PoolStatus *report, uint64_t pool_id)
{
    for (size_t i = 0; report != NULL && i < report->n_pools; i++) {
        if (report->pools[i]->pool_id == pool_id) {
            return report->pools[i];
        }
    }
    bool only_carries = report != NULL && report->size_bytes == 0 && report->n_pools > 0;
    return pool_id == POOL_BUILTIN_ID && !only_carries ? report : NULL;
}
