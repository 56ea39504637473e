/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The host's memory behind the guest's: made and mapped once, given back in parts while
 * the guest runs. For vmm/memory only; offsets are bytes from the start of the mapping.
 */
#ifndef DROVER_VMM_MEMORY_RAM_BACKING_H
#define DROVER_VMM_MEMORY_RAM_BACKING_H

#include <stdbool.h>
#include <stdint.h>

struct error;

#define RAM_BACKING_HUGE_BYTES (UINT64_C(2) << 20)

enum ram_backing_kind {
    RAM_BACKING_SHARED,  /* a memfd: other processes can be given it */
    RAM_BACKING_HUGE,    /* a memfd of huge pages, all of them set aside */
    RAM_BACKING_PRIVATE, /* anonymous memory, the only one that KSM merges */
};

struct ram_backing {
    enum ram_backing_kind kind;
    int fd;         /* -1 where private */
    int pagemap_fd; /* where private; -1: can't be told */
    uint8_t *mapping;
    uint64_t size_bytes;
    bool has_huge_pages; /* shared, and the host's policy gives such memory transparent huge pages */
    bool false_holes;    /* shared, and the kernel shows a hole where it is making a huge page */
};

/* Nothing of it is touched. `err` says what to do. */
int ram_backing_make(struct ram_backing *backing, enum ram_backing_kind kind,
                     uint64_t size_bytes, struct error *err);
void ram_backing_done(struct ram_backing *backing);
/* What is touched from now on becomes huge pages, where the host's policy for shared
 * memory is "advise": a wish. */
void ram_backing_prefer_huge(struct ram_backing *backing);
/* The opposite, also for what is there already: the kernel joins no small pages to huge
 * ones any more. */
void ram_backing_refuse_huge(struct ram_backing *backing);
/* All of it is made to be there, by several threads. They call `progress`, unless it is NULL, after each GiB. */
int ram_backing_populate(struct ram_backing *backing, void (*progress)(void), struct error *err);
/* What is touched in this part from now on comes from that NUMA node first; negative: from any. A wish. */
void ram_backing_prefer_node(struct ram_backing *backing, uint64_t offset, uint64_t size, int node);
/* A part that will be written soon: best effort. */
void ram_backing_back(struct ram_backing *backing, uint64_t offset, uint64_t size);
/* Gives pages back: they read as zero from then on. Nothing where huge. */
int ram_backing_discard(struct ram_backing *backing, uint64_t offset, uint64_t size);
/* The same for pages that somebody else will put here: 0 only if none of them is there, or
 * -EBUSY. */
int ram_backing_vacate(struct ram_backing *backing, uint64_t offset, uint64_t size);
/* The next range at or after `from` that is there, or its first 2 MiB at most: 1, 0 when there is none below `end`.
 */
int ram_backing_populated(const struct ram_backing *backing, uint64_t from, uint64_t end,
                          uint64_t *ret_start, uint64_t *ret_end);

#endif
