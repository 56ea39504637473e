/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Guest memory as RDMA devices see it: registered in runs of chunks, once for all links of
 * a process that lie on the same device, and released in the background when the last of
 * them is closed. Any thread.
 */
#ifndef DROVER_MIGRATION_TRANSPORT_RDMA_MEMORY_H
#define DROVER_MIGRATION_TRANSPORT_RDMA_MEMORY_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "migration/transport/transport.h"

struct ibv_context;
struct ibv_pd;
struct rdma_library;
struct rdma_memory;

/* A chunk as a device knows it. */
struct rdma_pinned {
    uint64_t address;
    uint32_t local_key, remote_key;
};

enum rdma_place_state {
    RDMA_PLACE_UNKNOWN,
    RDMA_PLACE_EXPECTED,
    RDMA_PLACE_ASKED,
    RDMA_PLACE_GRANTED,
    RDMA_PLACE_REFUSED,
};

/* Where the peer lets a source place a chunk. The first link writes it; the others read the rest once it is granted. */
struct rdma_place {
    struct rdma_pinned ours;
    uint64_t address;
    uint32_t key;
    _Atomic(enum rdma_place_state) state;
};

int rdma_memory_create(const struct rdma_library *library,
                       struct rdma_memory **ret_memory);
void rdma_memory_free(struct rdma_memory *memory); /* NULL is fine; nobody joins any more */

/* One link more, which lies on `device`: the protection domain of guest memory, and whether
 * no other link is there. -EXDEV when the others lie elsewhere. */
int rdma_memory_join(struct rdma_memory *memory, struct ibv_context *device,
                     struct ibv_pd **ret_pd, bool *ret_first);
void rdma_memory_leave(struct rdma_memory *memory);
/* What may be registered, the same for all links; `writable`: by the peer. DROVER_EINUSE
 * when it was something else before, and a link is still there. */
int rdma_memory_offer(struct rdma_memory *memory, const struct transport_region *regions,
                      unsigned count, bool writable);
/* The places of an offered region, by chunk. They stay until the last link has left. */
struct rdma_place *rdma_memory_places(struct rdma_memory *memory, unsigned region, uint32_t *ret_count);
/*
 * The chunk's registration, which stays until the last link has left. If it has none yet, it gets one together with
 * those that follow it without one, `count` in all at most. DROVER_EBADINPUT when there is no such chunk, -errno when
 * the device can't.
 */
int rdma_memory_chunk(struct rdma_memory *memory, unsigned region, uint32_t chunk, uint32_t count,
                      struct rdma_pinned *ret_pinned);

#endif
