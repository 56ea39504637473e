/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Guests whose host may still write to their shared storage after it has frozen them. An expired lease does not fence
 * them: they fail over only once that host is off (docs/internals/safety.md, "Late writes"). Pure.
 */
#ifndef DROVER_CONSENSUS_STATE_VM_LATE_WRITES_H
#define DROVER_CONSENSUS_STATE_VM_LATE_WRITES_H

#include <stdbool.h>
#include <stddef.h>

#include "proto/cluster.pb-c.h"

#define LATE_WRITES_TEXT_SIZE 320

/* Whether that holds for this host, as the VM's owner or as the target of its migration. */
bool late_writes_from(const Drover__VmRecord *vm, uint64_t host_id);
/* Whether it holds for the owner of an HA VM, and no tested fence agent could confirm that this host is off. */
bool late_writes_block_failover(const Drover__ClusterState *record, const Drover__VmRecord *vm);
/* The consequence, cause and remedy, for users. The VM has an owner and `late_writes`. */
void late_writes_explain(const Drover__ClusterState *record, const Drover__VmRecord *vm, char *ret_text, size_t size);

#endif
