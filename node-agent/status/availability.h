/* SPDX-License-Identifier: Apache-2.0 */
/* Whether a VM that should run is unavailable, and why. Pure. */
#ifndef DROVER_NODE_AGENT_STATUS_AVAILABILITY_H
#define DROVER_NODE_AGENT_STATUS_AVAILABILITY_H

#include <stdbool.h>
#include <stddef.h>

#include "consensus/placement/placement_map.h"
#include "proto/cluster.pb-c.h"

struct status_view;

enum availability_fault {
    AVAILABILITY_FINE,       /* it runs, starts in the ordinary way, or is stopped on purpose */
    AVAILABILITY_HOST_DOWN,  /* its owner has failed */
    AVAILABILITY_RESTARTING, /* it went down with its host, and is starting again */
    AVAILABILITY_NO_HOST,    /* no host can take it */
    AVAILABILITY_START_FAILED,
    AVAILABILITY_HOST_OFF, /* it has no HA, and its owner is shut down */
    AVAILABILITY_SITE,     /* disaster recovery keeps it from starting */
    AVAILABILITY_FROZEN,
    AVAILABILITY_SWITCHOVER, /* it was handed over to a migration target that has failed */
    AVAILABILITY_STORAGE,
    AVAILABILITY_LOCKED, /* its owner's encrypted storage waits for its key */
    AVAILABILITY_GUEST,  /* its guest has crashed, or hangs */
    AVAILABILITY_FAULTS,
};

/* For any number of questions about one state. Set the first two members, and zero the rest. */
struct availability {
    const struct cluster_state *state;
    const struct status_view *view;
    struct placement_map map; /* private: made when it is first needed */
};

bool availability_is_wanted(const Drover__VmRecord *vm);
/* Without a leader, only the HA VMs of this host are known to be unavailable. */
enum availability_fault availability_of_vm(struct availability *availability, const Drover__VmRecord *vm);
/* The cause of that fault as a clause, for users. It may look at all VMs. */
void availability_explain(const struct availability *availability, const Drover__VmRecord *vm,
                          enum availability_fault fault, char *ret_text, size_t size);
/* The failed host that the VM belongs to, or was taken from by fencing; NULL: none. */
const Drover__HostRecord *availability_failed_host(const struct availability *availability, const Drover__VmRecord *vm);

#endif
