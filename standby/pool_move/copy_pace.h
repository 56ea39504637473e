/* SPDX-License-Identifier: Apache-2.0 */
/* Decides when the copy of a disk in use has converged, and how much its guest is throttled until then. Pure. */
#ifndef DROVER_STANDBY_POOL_MOVE_COPY_PACE_H
#define DROVER_STANDBY_POOL_MOVE_COPY_PACE_H

#include <stdint.h>

#define COPY_PACE_THROTTLE_MAX 8u
#define COPY_PACE_HOLD_MS      10000u /* the longest that a guest's requests wait for copying */

enum copy_verdict { COPY_AGAIN, COPY_CONVERGED, COPY_DIVERGED };

/* Zero it to start. */
struct copy_pace {
    uint64_t chunk_ns;     /* to copy one changed chunk; 0: not measured */
    uint64_t marked_count; /* before the last round; 0: there was none */
    unsigned throttle;     /* 0: none; each further step halves the guest's share of the time */
    unsigned vain_rounds;  /* at the highest step */
};

void copy_pace_measure(struct copy_pace *pace, uint64_t chunk_count, uint64_t took_ns);
/* The number of chunks to copy at once. A throttled guest waits meanwhile. */
uint32_t copy_pace_batch(const struct copy_pace *pace);
/* How long a throttled guest runs after such a batch. */
uint64_t copy_pace_window_ns(const struct copy_pace *pace, uint64_t took_ns);
/* Before each round. */
enum copy_verdict copy_pace_judge(struct copy_pace *pace, uint64_t marked_count);

#endif
