/* SPDX-License-Identifier: Apache-2.0 */
/* How much data a move of a running VM's replicas would transfer, by the reports of the VM's host. */
#ifndef DROVER_NODE_AGENT_API_VM_MOVE_SIZE_H
#define DROVER_NODE_AGENT_API_VM_MOVE_SIZE_H

#include <stdint.h>

#include "proto/cluster.pb-c.h"

struct api_call;

struct move_size {
    uint64_t bytes;          /* all of it */
    uint64_t snapshot_bytes; /* the part that only snapshots hold; an estimate */
};

struct move_size move_size_estimate(const struct api_call *call, const Drover__VmRecord *vm);

#endif
