/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Guest memory, registered in runs of chunks. It is always pinned: with on-demand paging (mlx5), each first write to a
 * page would fault on the device, which stalls the whole queue pair.
 */
#include "migration/transport/transport_rdma_memory.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "migration/transport/transport_rdma_library.h"
#include "migration/transport/transport_rdma_wire.h"

struct region {
    uint8_t *host;
    uint64_t size_bytes;
    uint32_t chunk_count;
    struct ibv_mr **chunks; /* NULL: not registered; adjacent ones may share one */
    struct rdma_place *places;
};

/* What the links of one migration share. */
struct domain {
    const struct rdma_library *library; /* borrowed */
    struct ibv_context *device;
    struct ibv_pd *pd;
    bool offered, writable;
    struct region regions[TRANSPORT_REGIONS_MAX];
    unsigned region_count;
};

struct rdma_memory {
    const struct rdma_library *library; /* borrowed */
    pthread_mutex_t lock;
    unsigned links;
    struct domain *domain; /* NULL: no link */
    pthread_t releaser;    /* of the previous domain */
    bool releases;
};

int rdma_memory_create(const struct rdma_library *library, struct rdma_memory **ret_memory)
{
    struct rdma_memory *memory = calloc(1, sizeof(*memory));
    if (memory == NULL) {
        return -ENOMEM;
    }
    memory->library = library;
    CHECK(pthread_mutex_init(&memory->lock, NULL) == 0);
    *ret_memory = memory;
    return 0;
}

static void release_wait(struct rdma_memory *memory)
{
    if (memory->releases) {
        CHECK(pthread_join(memory->releaser, NULL) == 0);
        memory->releases = false;
    }
}

void rdma_memory_free(struct rdma_memory *memory)
{
    if (memory != NULL) {
        CHECK(memory->links == 0 && memory->domain == NULL);
        release_wait(memory);
        (void)pthread_mutex_destroy(&memory->lock); /* nobody holds it */
        free(memory);
    }
}

static int domain_create(struct rdma_memory *memory, struct ibv_context *device)
{
    struct domain *domain = calloc(1, sizeof(*domain));
    if (domain == NULL) {
        return -ENOMEM;
    }
    release_wait(memory); /* what is still pinned counts against the limit */
    *domain = (struct domain){.library = memory->library, .device = device};
    domain->pd = memory->library->verbs.alloc_pd(device);
    if (domain->pd == NULL) {
        int rv = errno != 0 ? -errno : -EIO;
        free(domain);
        return rv;
    }
    memory->domain = domain;
    return 0;
}

int rdma_memory_join(struct rdma_memory *memory, struct ibv_context *device, struct ibv_pd **ret_pd, bool *ret_first)
{
    CHECK(pthread_mutex_lock(&memory->lock) == 0);
    int rv = memory->links == 0 ? domain_create(memory, device) : 0;
    if (rv == 0 && memory->domain->device != device) {
        rv = -EXDEV;
    }
    if (rv == 0) {
        *ret_first = memory->links == 0;
        *ret_pd = memory->domain->pd;
        memory->links++;
    }
    CHECK(pthread_mutex_unlock(&memory->lock) == 0);
    return rv;
}

/* A device that has failed or was removed refuses this. That must not end a guest, which runs on with pinned pages. */
static void regions_forget(struct domain *domain)
{
    for (unsigned i = 0; i < domain->region_count; i++) {
        struct region *region = &domain->regions[i];
        for (uint32_t chunk = 0; chunk < region->chunk_count; chunk++) {
            struct ibv_mr *mr = region->chunks[chunk];
            if (mr != NULL && (chunk + 1 == region->chunk_count || region->chunks[chunk + 1] != mr)) {
                (void)domain->library->verbs.dereg_mr(mr);
            }
        }
        free(region->chunks);
        free(region->places);
        *region = (struct region){0};
    }
    domain->region_count = 0;
}

static void *domain_free(void *owner)
{
    struct domain *domain = owner;
    regions_forget(domain);
    (void)domain->library->verbs.dealloc_pd(domain->pd); /* as above */
    free(domain);
    return NULL;
}

/* Unpinning a large guest takes seconds, for which neither a paused guest nor the migration's result may wait. No
 * queue pair is left that could reach the memory meanwhile. */
void rdma_memory_leave(struct rdma_memory *memory)
{
    CHECK(pthread_mutex_lock(&memory->lock) == 0);
    CHECK(memory->links > 0 && !memory->releases);
    memory->links--;
    if (memory->links == 0) {
        struct domain *domain = TAKE(memory->domain);
        memory->releases = pthread_create(&memory->releaser, NULL, domain_free, domain) == 0;
        if (!memory->releases) {
            (void)domain_free(domain);
        }
    }
    CHECK(pthread_mutex_unlock(&memory->lock) == 0);
}

static bool same_offer(const struct domain *domain, const struct transport_region *regions, unsigned count,
                       bool writable)
{
    bool same = domain->region_count == count && domain->writable == writable;
    for (unsigned i = 0; same && i < count; i++) {
        same = domain->regions[i].host == regions[i].host && domain->regions[i].size_bytes == regions[i].size_bytes;
    }
    return same;
}

static int offer(struct domain *domain, const struct transport_region *regions, unsigned count, bool writable)
{
    domain->writable = writable;
    for (unsigned i = 0; i < count; i++) {
        struct region *region = &domain->regions[i];
        uint64_t chunks = (regions[i].size_bytes + RDMA_CHUNK_BYTES - 1) / RDMA_CHUNK_BYTES;
        CHECK(chunks <= UINT32_MAX);
        *region = (struct region){.host = regions[i].host, .size_bytes = regions[i].size_bytes};
        region->chunks = calloc(chunks, sizeof(struct ibv_mr *));
        region->places = calloc(chunks, sizeof(*region->places));
        domain->region_count = i + 1;
        if (region->chunks == NULL || region->places == NULL) {
            regions_forget(domain);
            return -ENOMEM;
        }
        region->chunk_count = (uint32_t)chunks;
    }
    domain->offered = true;
    return 0;
}

int rdma_memory_offer(struct rdma_memory *memory, const struct transport_region *regions, unsigned count, bool writable)
{
    CHECK(count <= TRANSPORT_REGIONS_MAX);
    CHECK(pthread_mutex_lock(&memory->lock) == 0);
    struct domain *domain = memory->domain;
    int rv = 0;
    if (!domain->offered) {
        rv = offer(domain, regions, count, writable);
    } else if (!same_offer(domain, regions, count, writable)) {
        rv = DROVER_EINUSE;
    }
    CHECK(pthread_mutex_unlock(&memory->lock) == 0);
    return rv;
}

struct rdma_place *rdma_memory_places(struct rdma_memory *memory, unsigned region, uint32_t *ret_count)
{
    CHECK(region < memory->domain->region_count); /* neither changes while a link is there */
    *ret_count = memory->domain->regions[region].chunk_count;
    return memory->domain->regions[region].places;
}

static int run_register(struct domain *domain, struct region *region, uint32_t first, uint32_t count)
{
    uint32_t end = first + 1;
    while (end < region->chunk_count && end - first < count && end - first < RDMA_RUN_CHUNKS &&
           region->chunks[end] == NULL) {
        end++;
    }
    uint64_t from = (uint64_t)first * RDMA_CHUNK_BYTES;
    uint64_t to = end == region->chunk_count ? region->size_bytes : (uint64_t)end * RDMA_CHUNK_BYTES;
    int access = domain->writable ? IBV_ACCESS_LOCAL_WRITE | IBV_ACCESS_REMOTE_WRITE : 0;
    struct ibv_mr *mr = domain->library->verbs.reg_mr(domain->pd, region->host + from, to - from, access);
    if (mr == NULL) {
        return errno != 0 ? -errno : -EIO;
    }
    for (uint32_t chunk = first; chunk < end; chunk++) {
        region->chunks[chunk] = mr;
    }
    return 0;
}

int rdma_memory_chunk(struct rdma_memory *memory, unsigned region_index, uint32_t chunk, uint32_t count,
                      struct rdma_pinned *ret_pinned)
{
    int rv = 0;
    CHECK(pthread_mutex_lock(&memory->lock) == 0);
    struct domain *domain = memory->domain;
    struct region *region = &domain->regions[region_index % TRANSPORT_REGIONS_MAX];
    if (region_index >= domain->region_count || chunk >= region->chunk_count) {
        rv = DROVER_EBADINPUT;
    } else if (region->chunks[chunk] == NULL) {
        rv = run_register(domain, region, chunk, count);
    }
    if (rv == 0) {
        *ret_pinned = (struct rdma_pinned){.address = (uintptr_t)region->host + (uint64_t)chunk * RDMA_CHUNK_BYTES,
                                           .local_key = region->chunks[chunk]->lkey,
                                           .remote_key = region->chunks[chunk]->rkey};
    }
    CHECK(pthread_mutex_unlock(&memory->lock) == 0);
    return rv;
}
