/* SPDX-License-Identifier: Apache-2.0 */
/*
 * When a host's pool of disks is about to be full. Pure; the caller keeps what it remembers.
 *
 * Thin disks can promise more than the pool has. A write to a full pool waits in the kernel, and
 * looks like a failed disk to the host of the other copy. So VMs stand still before: those whose
 * disks go on growing while little is left. The others run on, and may free some by trimming.
 */
#ifndef DROVER_NODE_AGENT_DECIDE_STORAGE_POOL_PLAN_H
#define DROVER_NODE_AGENT_DECIDE_STORAGE_POOL_PLAN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct pool_seen {
    uint64_t size_bytes, used_bytes;
    uint32_t metadata_permille;
    uint32_t chunk_bytes;
    size_t cache_count; /* of its disks whose VMM, on any host, may have a dirty write cache */
};

/* One disk with a copy in the pool: begins as zeros. */
struct pool_disk {
    uint64_t used_bytes; /* as seen now */
    uint64_t base_bytes; /* as it was when there was room last */
    bool held;           /* its VM may write no more */
};

/* Begins as zeros. */
struct pool_memory {
    uint64_t at_ms;         /* of the last look; 0: there was none */
    uint64_t used_bytes;    /* then */
    bool tight;
    uint64_t release_bytes; /* free space at which all go on */
    uint64_t allowed_bytes; /* that each disk may still take until then */
    uint32_t filled_percent; /* what is told of it: grows by steps, 0 when there is room again */
    bool filled_metadata;
};

/* The forecast (storage/pool_forecast.h), if it is short enough for an alert; else 0. */
uint32_t pool_plan_soon(uint32_t full_in_days);

/* After each look at the pool, with so many disks in it; then each of these. */
void pool_plan_look(struct pool_memory *memory, const struct pool_seen *seen, size_t disk_count,
                    uint64_t now_ms);
void pool_plan_disk(const struct pool_memory *memory, struct pool_disk *disk);
/* The write time that the log should have, which ignores noise. 0 stands for none. */
uint32_t pool_plan_write_time(uint32_t known_us, uint32_t measured_us, bool same_devices);

#endif
