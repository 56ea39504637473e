/* SPDX-License-Identifier: Apache-2.0 */
/* The speed of a resync, from which its time left is estimated. Pure. */
#ifndef DROVER_NODE_AGENT_DECIDE_STORAGE_RESYNC_RATE_H
#define DROVER_NODE_AGENT_DECIDE_STORAGE_RESYNC_RATE_H

#include <stdint.h>

/* Starts zeroed. The fields are private. */
struct resync_rate {
    uint64_t behind_bytes, sampled_ms, bytes_per_second;
    unsigned samples;
};

/* Returns bytes per second, or 0 until there are enough samples. */
uint64_t resync_rate_update(struct resync_rate *rate, uint64_t behind_bytes, uint64_t now_ms);

#endif
