/* SPDX-License-Identifier: Apache-2.0 */
/* Shared by guest_ram.c and guest_ram_dirty.c only. */
#ifndef DROVER_VMM_MEMORY_GUEST_RAM_INTERNAL_H
#define DROVER_VMM_MEMORY_GUEST_RAM_INTERNAL_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "vmm/memory/guest_ram.h"
#include "vmm/memory/ram_backing.h"

struct ram_collapse;

struct guest_ram {
    struct ram_backing backing;
    atomic_bool fd_asked;
    pthread_mutex_t filling_lock;
    pthread_cond_t filled;
    atomic_uint held;       /* how often; nothing is given back then */
    atomic_uint discarding; /* calls under way */
    atomic_bool filling;    /* written under filling_lock */
    bool prefers_huge;      /* under filling_lock */
    bool is_reserved; /* the guest's for good: what it does not use is not given back */
    uint64_t size_bytes;
    uint64_t kept_bytes;
    unsigned region_count;
    struct guest_ram_region regions[GUEST_RAM_REGIONS_MAX];
    atomic_bool tracking;
    atomic_uint_least64_t discards; /* how often something was given back */
    /* One bit per page; made by the first guest_ram_track_dirty(true), kept until the
     * end. */
    _Atomic(uint64_t) *_Atomic dirty[GUEST_RAM_REGIONS_MAX];
    /* One flag for each block of words of `dirty`: it may have bits. Made with it. */
    atomic_bool *_Atomic dirty_blocks[GUEST_RAM_REGIONS_MAX];
    struct ram_collapse *collapse; /* NULL: none was started; under filling_lock */
};

/* The region that all of the range lies in, or NULL. */
const struct guest_ram_region *guest_ram_region_find(const struct guest_ram *ram,
                                                     uint64_t gpa, size_t size);

#endif
