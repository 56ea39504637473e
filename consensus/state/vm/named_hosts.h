/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The hosts that a VM's host rules and USB devices name. A name outlives the removal of its host, so that the rule holds
 * again when that host is reinstalled. Pure.
 */
#ifndef DROVER_CONSENSUS_STATE_VM_NAMED_HOSTS_H
#define DROVER_CONSENSUS_STATE_VM_NAMED_HOSTS_H

#include <stdbool.h>

#include "proto/cluster.pb-c.h"

struct error;

bool named_hosts_has(const Drover__VmSpec *spec, const char *host_name);
/* Refuses an unknown host or another VM's USB device, unless `before` (may be NULL) names it too. */
int named_hosts_check(const Drover__ClusterState *record, uint64_t own_id, const Drover__VmSpec *before,
                      const Drover__VmSpec *spec, struct error *err);
/* Removes all such items. 0 or -ENOMEM. */
int named_hosts_drop_unavailable(const Drover__ClusterState *record, uint64_t own_id, Drover__VmSpec *spec);

#endif
