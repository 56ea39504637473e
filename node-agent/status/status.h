/* SPDX-License-Identifier: Apache-2.0 */
/*
 * How the cluster stands: its incidents, worst first, and HA as it is in effect. The API and the alerts both show this
 * result. Pure, and linear in the number of VMs, disks and backups.
 */
#ifndef DROVER_NODE_AGENT_STATUS_STATUS_H
#define DROVER_NODE_AGENT_STATUS_STATUS_H

#include <stddef.h>
#include <stdint.h>

#include "node-agent/status/census.h"
#include "node-agent/status/incident.h"

struct status_view;

/* Three for a host, one for each fault of VMs, and those of the whole cluster. */
#define STATUS_INCIDENTS_MAX (3 * LIMIT_HOSTS + AVAILABILITY_FAULTS + 6)

enum status_ha {
    STATUS_HA_ACTIVE,
    STATUS_HA_INACTIVE, /* for at least one VM that has HA enabled */
    STATUS_HA_FAILING_OVER,
};

/* It borrows from the state, the view and the forecast. */
struct status {
    struct census census;
    unsigned voters_reachable;
    enum status_ha ha;
    char ha_summary[INCIDENT_TEXT_SIZE]; /* the reason in a few words */
    uint32_t fencing_ms;                 /* protection_fencing_ms() of the slowest host; 0: no host can be fenced */
    size_t incident_count;
    struct incident *incidents[STATUS_INCIDENTS_MAX];
};

/* Returns 0 or -ENOMEM. */
int status_judge(const struct cluster_state *state, const struct status_view *view,
                 const struct protection_forecast *forecast, struct status **ret_status);
void status_free(struct status *status);
/* "active", "inactive" or "failing_over". */
const char *status_ha_name(enum status_ha ha);

#endif
