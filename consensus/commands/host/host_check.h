/* SPDX-License-Identifier: Apache-2.0 */
/* Checks of a host that many handlers share. They change nothing, and return 0 or the refusal. Internal to commands/. */
#ifndef DROVER_CONSENSUS_COMMANDS_HOST_HOST_CHECK_H
#define DROVER_CONSENSUS_COMMANDS_HOST_HOST_CHECK_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

struct apply_step;

int host_check_refuse_unknown(struct apply_step *step, uint64_t host_id);
/* The host may take part: it is a member and up, and this is the current run of its agent. */
int host_check_speaker(struct apply_step *step, uint64_t host_id, const char *incarnation);
/* The host may be given this VM: it is up, is not drained, and has the memory and the replicas. */
int host_check_room(struct apply_step *step, uint64_t host_id, const Drover__VmRecord *vm);
/* The same, whatever replicas it has. */
int host_check_memory(struct apply_step *step, uint64_t host_id, const Drover__VmRecord *vm);

bool host_check_proof_is_strong(const Drover__Proof *proof);
/* Whether this proof shows that the VM does not run on the dead host. A VM without HA runs on without a lease. */
bool host_check_proof_covers(const Drover__Proof *proof, const Drover__VmRecord *vm);

#endif
