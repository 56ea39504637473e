/* SPDX-License-Identifier: Apache-2.0 */
/* The time that a stopping guest gets, which users may change until it has stopped. Pure. */
#ifndef DROVER_CONSENSUS_STATE_VM_STOP_TIMEOUT_H
#define DROVER_CONSENSUS_STATE_VM_STOP_TIMEOUT_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

/* In seconds; 0: the default. That of a change counts already for the restart that applies it. */
uint64_t stop_timeout_of(const Drover__VmRecord *vm);
/* Whether the guest is shutting down, and the update changes nothing but its timeout. */
bool stop_timeout_is_only_change(const Drover__ClusterState *record, const Drover__VmUpdate *order);

#endif
