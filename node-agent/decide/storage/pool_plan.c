/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/decide/storage/pool_plan.h"

#include "proto/disk/disk_cache.h"

/* What is kept free: a part of the pool, and more for its fastest writers. */
#define KEPT_PART     128u
#define KEPT_LEAST    (64ull << 20)
#define KEPT_PART_MOST 16u /* of a small pool */
/* From a look at the pool until VMs stand; at most this part of the pool is kept for it. */
#define TAKES_MS      3000u
#define GROWTH_PART   8u
/* At most this part is kept for write caches, so that a tiny pool stays usable. */
#define CACHES_PART 8u
/* The pool refuses writes for good when its metadata are full. */
#define METADATA_TIGHT 950u
#define METADATA_ROOM  930u
#define SOON_DAYS      14u
#define TIGHT_STEP     50u
#define STEP_BACK      30u /* parts of 1000 below a step, before it is taken back */

static uint64_t kept_bytes(const struct pool_seen *seen)
{
    uint64_t bytes = seen->size_bytes / KEPT_PART;
    uint64_t most = seen->size_bytes / KEPT_PART_MOST;
    bytes = bytes < KEPT_LEAST ? KEPT_LEAST : bytes;
    return bytes < most ? bytes : most;
}

/* What may be written until VMs stand, as fast as it was written since the last look. */
static uint64_t growth_bytes(const struct pool_memory *memory, const struct pool_seen *seen,
                             uint64_t now_ms)
{
    if (memory->at_ms == 0 || now_ms <= memory->at_ms || seen->used_bytes <= memory->used_bytes) {
        return 0;
    }
    uint64_t bytes = (seen->used_bytes - memory->used_bytes) / (now_ms - memory->at_ms) * TAKES_MS;
    uint64_t most = seen->size_bytes / GROWTH_PART;
    return bytes < most ? bytes : most;
}

/* A VM that is paused empties its write caches, and each line may allocate a chunk. */
static uint64_t cached_bytes(const struct pool_seen *seen)
{
    uint64_t bytes = (uint64_t)seen->cache_count * DISK_CACHE_LINES * seen->chunk_bytes;
    uint64_t most = seen->size_bytes / CACHES_PART;
    return bytes < most ? bytes : most;
}

static void judge(struct pool_memory *memory, const struct pool_seen *seen, uint64_t now_ms)
{
    uint64_t kept = kept_bytes(seen);
    uint64_t taken = seen->used_bytes + cached_bytes(seen);
    uint64_t free = seen->size_bytes > taken ? seen->size_bytes - taken : 0;
    if (!memory->tight) {
        bool low = free < kept + growth_bytes(memory, seen, now_ms);
        memory->tight = low || seen->metadata_permille >= METADATA_TIGHT;
        /* Above what is free now: else they would stand and go by turns. */
        memory->release_bytes = low ? free + kept : 0;
        if (memory->release_bytes < 2 * kept) {
            memory->release_bytes = 2 * kept;
        }
    } else if (free >= memory->release_bytes && seen->metadata_permille < METADATA_ROOM) {
        memory->tight = false;
    }
    memory->at_ms = now_ms;
    memory->used_bytes = seen->used_bytes;
}

void pool_plan_disk(const struct pool_memory *memory, struct pool_disk *disk)
{
    if (!memory->tight || disk->used_bytes < disk->base_bytes || disk->base_bytes == 0) {
        disk->base_bytes = disk->used_bytes;
    }
    disk->held = memory->tight &&
                 (disk->held || disk->used_bytes - disk->base_bytes > memory->allowed_bytes);
}

static void warn(struct pool_memory *memory, const struct pool_seen *seen)
{
    static const uint32_t steps[] = {850, 950, 990};
    uint32_t data = seen->size_bytes == 0
                        ? 0
                        : (uint32_t)(seen->used_bytes * 1000u / seen->size_bytes);
    uint32_t filled = data > seen->metadata_permille ? data : seen->metadata_permille;
    /* A fast writer makes a small pool tight before the first step, and no VM may pause without a warning. */
    uint32_t step = memory->tight ? filled - filled % TIGHT_STEP : 0;
    for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
        step = filled >= steps[i] ? steps[i] : step;
    }
    bool only_tight = memory->filled_percent * 10 < steps[0];
    if (step > memory->filled_percent * 10 || (only_tight && !memory->tight) ||
        filled + STEP_BACK < memory->filled_percent * 10) {
        memory->filled_percent = step / 10;
        memory->filled_metadata = step > 0 && filled > data;
    }
}

void pool_plan_look(struct pool_memory *memory, const struct pool_seen *seen, size_t disk_count,
                    uint64_t now_ms)
{
    judge(memory, seen, now_ms);
    warn(memory, seen);
    /* Together the disks may take half of what is kept before all of their VMs stand. */
    memory->allowed_bytes = disk_count > 0 ? kept_bytes(seen) / 2 / disk_count : 0;
}

uint32_t pool_plan_soon(uint32_t full_in_days)
{
    return full_in_days <= SOON_DAYS ? full_in_days : 0;
}

uint32_t pool_plan_write_time(uint32_t known_us, uint32_t measured_us, bool same_devices)
{
    uint32_t low = known_us < measured_us ? known_us : measured_us, high = known_us < measured_us ? measured_us : known_us;
    bool crosses = low <= DISK_CACHE_SLOW_POOL_US && high > DISK_CACHE_SLOW_POOL_US;
    bool is_noise = same_devices && high - low <= (crosses ? low / 4 : low);
    return measured_us == 0 || is_noise ? known_us : measured_us;
}
