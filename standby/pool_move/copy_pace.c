/* SPDX-License-Identifier: Apache-2.0 */
#include "standby/pool_move/copy_pace.h"

#include "base/clock.h"
#include "proto/disk/disk_changes.h"

#define BATCH_NS        (250 * NS_PER_MS)
#define LAST_ROUND_NS   (300 * NS_PER_MS)
#define FEW_CHUNKS      16u
#define VAIN_ROUNDS_MAX 8u

void copy_pace_measure(struct copy_pace *pace, uint64_t chunk_count, uint64_t took_ns)
{
    if (chunk_count >= FEW_CHUNKS) {
        uint64_t chunk_ns = took_ns / chunk_count + 1;
        pace->chunk_ns = pace->chunk_ns == 0 ? chunk_ns : (pace->chunk_ns + chunk_ns) / 2;
    }
}

uint32_t copy_pace_batch(const struct copy_pace *pace)
{
    uint64_t count = pace->chunk_ns != 0 ? BATCH_NS / pace->chunk_ns : 0;
    return count < FEW_CHUNKS ? FEW_CHUNKS : count > DISK_CHANGES_TAKE_MAX ? DISK_CHANGES_TAKE_MAX : (uint32_t)count;
}

uint64_t copy_pace_window_ns(const struct copy_pace *pace, uint64_t took_ns)
{
    return (2 * took_ns >> pace->throttle) + NS_PER_MS;
}

enum copy_verdict copy_pace_judge(struct copy_pace *pace, uint64_t marked_count)
{
    uint64_t before = pace->marked_count;
    uint64_t limit_ns = pace->vain_rounds == 0 ? LAST_ROUND_NS : COPY_PACE_HOLD_MS * NS_PER_MS / 2;
    if (marked_count <= FEW_CHUNKS || (pace->chunk_ns != 0 && marked_count <= limit_ns / pace->chunk_ns)) {
        pace->marked_count = 0;
        return COPY_CONVERGED;
    }
    pace->marked_count = marked_count;
    if (before == 0 || marked_count <= before - before / 4) {
        return COPY_AGAIN;
    }
    if (pace->throttle < COPY_PACE_THROTTLE_MAX) {
        pace->throttle++;
        return COPY_AGAIN;
    }
    return ++pace->vain_rounds < VAIN_ROUNDS_MAX ? COPY_AGAIN : COPY_DIVERGED;
}
