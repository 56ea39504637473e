/* SPDX-License-Identifier: Apache-2.0 */
/* A rollback on NFS copies its snapshot, and the VM cannot start before that is done. So the copy must be known to fit. */
#ifndef DROVER_NODE_AGENT_API_POOL_API_ROLLBACK_ROOM_H
#define DROVER_NODE_AGENT_API_POOL_API_ROLLBACK_ROOM_H

#include <stdbool.h>
#include <stdint.h>

struct api_call;

/* False: the call is refused, or waits to be handled again. It has the call's context until it returns true. */
bool api_rollback_room_check(struct api_call *call, uint64_t snapshot_id);

#endif
