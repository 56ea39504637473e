/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps a VM's write caches empty (ControlWriteThrough), so that its disks have every completed write. A guest freezes
 * its file systems first: it writes much then, which is faster with the cache. Loop thread only.
 */
#ifndef DROVER_NODE_AGENT_VMMS_CACHE_HOLD_H
#define DROVER_NODE_AGENT_VMMS_CACHE_HOLD_H

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#define CACHE_HOLD_LIMIT_MS 60000u

struct cache_hold;

struct cache_hold_config {
    uv_loop_t *loop;
    const char *run_dir;
    uint64_t vm_id, epoch;
    uint32_t limit_ms;
    /*
     * Called once, later, and may end the hold. `problem` is a constant, or NULL if nothing is cached. That includes
     * containers, older VMMs, and VMMs that have ended or not started yet.
     */
    void (*drained)(void *owner, const char *problem);
    void *owner;
};

int cache_hold_begin(const struct cache_hold_config *config, struct cache_hold **ret_hold);
/* Whether the caches have stayed empty since drained(). */
bool cache_hold_is_intact(const struct cache_hold *hold);
/* At any time. The VM may cache again, and no callback follows. Accepts NULL. */
void cache_hold_end(struct cache_hold *hold);

#endif
