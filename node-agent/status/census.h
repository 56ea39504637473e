/* SPDX-License-Identifier: Apache-2.0 */
/* All VMs and disks, sorted by what is wrong with them, in one pass. Pure. Names are borrowed from the state. */
#ifndef DROVER_NODE_AGENT_STATUS_CENSUS_H
#define DROVER_NODE_AGENT_STATUS_CENSUS_H

#include <stddef.h>
#include <stdint.h>

#include "node-agent/status/availability.h"
#include "node-agent/status/incident.h"
#include "node-agent/status/protection.h"

struct census_host {
    bool down;
    struct incident_names owned;       /* VMs that should run on it */
    struct incident_names unavailable; /* because it has failed; each is in one of the next four */
    struct incident_names restarting;  /* they restart on other hosts once it is fenced */
    struct incident_names stranded;    /* they have HA, but cannot start on another host */
    struct incident_names without_ha;
    struct incident_names held; /* until it is confirmed off, because of late writes */
    const Drover__VmRecord *first_stranded;
    struct incident_names restarted; /* they have failed over, and run again */
    size_t unprotected_count;        /* of `owned`: HA is off or inactive */
    size_t replica_count;            /* disks that are degraded because it is away */
};

struct census {
    struct availability availability; /* has the state and the view */
    const struct protection_forecast *forecast;
    struct census_host hosts[LIMIT_HOSTS]; /* by position in the state */

    size_t wanted_count, stopped_count, unavailable_count;
    struct census_fault {
        struct incident_names vms;
        const Drover__VmRecord *first;
    } faults[AVAILABILITY_FAULTS]; /* without the VMs of failed hosts */

    size_t protected_count;
    struct incident_names inactive;   /* VMs whose HA is */
    struct protection first_inactive; /* of the first one */

    struct incident_names degraded; /* disks with fewer available in-sync replicas than wanted */
    size_t lost_count;              /* of these, with none */
    size_t resync_count;
    const Drover__HostRecord *locked; /* a host that has a replica of one in its locked storage pool; NULL: none */
    uint64_t resync_ms;               /* of the slowest resync; 0: not known */
};

void census_take(const struct cluster_state *state, const struct status_view *view,
                 const struct protection_forecast *forecast, struct census *ret_census);

#endif
