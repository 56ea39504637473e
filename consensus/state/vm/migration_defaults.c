/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/vm/migration_defaults.h"

#include <stdbool.h>

#include "consensus/state/monitor/host_grade.h"

/* Post-copy loses the guest if its source goes away before all memory has arrived. */
static bool source_may_vanish(const Drover__HostRecord *source, const Drover__Placement *placement)
{
    Drover__PlacementCause cause =
        placement != NULL ? placement->cause : DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_UNSPECIFIED;
    return host_grade(source) != DROVER__HOST_GRADE__HOST_GRADE_HEALTHY ||
           source->leaving != DROVER__HOST_LEAVING__HOST_LEAVING_NO ||
           cause == DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_HOST_FAILING ||
           cause == DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_UPLINK_DOWN ||
           cause == DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_REPLICA_LOST;
}

void migration_defaults_fill(const Drover__ClusterState *record, const Drover__HostRecord *source,
                             Drover__MigrationBegin *order)
{
    bool postcopy_asked = order->postcopy != DROVER__MIGRATION_POSTCOPY__MIGRATION_POSTCOPY_NEVER;
    bool first_try = order->placement == NULL || order->placement->tries <= 1;
    /* RDMA rules out post-copy and predictions, and an explicit request outranks a default. A try may have failed
     * because of RDMA. */
    if (order->transport == DROVER__MIGRATION_TRANSPORT__MIGRATION_TRANSPORT_TCP && !order->transport_given &&
        !postcopy_asked && first_try && !order->predict_only) {
        order->transport = record->migration_transport;
    }
    if (!postcopy_asked && !order->postcopy_given && !source_may_vanish(source, order->placement)) {
        order->postcopy = record->migration_postcopy;
    }
    /* The cluster's own retries raise the limit, and must not lower it. */
    bool retries = order->placement != NULL && order->placement->tries > 0;
    if (order->max_downtime_ms == 0 || (retries && order->max_downtime_ms < record->migration_downtime_ms)) {
        order->max_downtime_ms = record->migration_downtime_ms;
    }
}

Drover__MigrationPostcopy migration_defaults_postcopy_again(const Drover__HostRecord *source,
                                                            Drover__MigrationPostcopy before)
{
    return before == DROVER__MIGRATION_POSTCOPY__MIGRATION_POSTCOPY_AUTO && source_may_vanish(source, NULL)
               ? DROVER__MIGRATION_POSTCOPY__MIGRATION_POSTCOPY_NEVER
               : before;
}

uint32_t migration_defaults_downtime_ms(const Drover__ClusterState *record)
{
    return record->migration_downtime_ms != 0 ? record->migration_downtime_ms : MIGRATION_DEFAULTS_DOWNTIME_MS;
}
