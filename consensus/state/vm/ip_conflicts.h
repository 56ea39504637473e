/* SPDX-License-Identifier: Apache-2.0 */
/* Whether another VM, or a host, has one of a VM's static IP addresses. Pure. */
#ifndef DROVER_CONSENSUS_STATE_VM_IP_CONFLICTS_H
#define DROVER_CONSENSUS_STATE_VM_IP_CONFLICTS_H

#include <stdbool.h>

#include "proto/cluster.pb-c.h"

struct error;

/* `own`: the VM that is changed, which may keep the addresses that it has; NULL: a new one. */
int ip_conflicts_check(const Drover__ClusterState *record, const Drover__VmRecord *own, const Drover__VmSpec *spec,
                       struct error *err);
/* `address` is the `ip` or `ip6` of a NIC of a VM that is not in the record. */
bool ip_conflicts_is_taken(const Drover__ClusterState *record, const Drover__VmRecord *own, const Drover__NicSpec *nic,
                           const char *address);

#endif
