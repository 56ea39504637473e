/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides what share of a replica move's pieces is compressed. The share grows while the link holds the move back,
 * and shrinks while a disk, a CPU or a bandwidth limit does, so it settles where the link is just full. Pure.
 */
#ifndef DROVER_STANDBY_TRANSFER_COMPRESSION_H
#define DROVER_STANDBY_TRANSFER_COMPRESSION_H

#include <stdbool.h>
#include <stdint.h>

#define COMPRESSION_ALL 16u

struct compression_sample {
    uint64_t bytes, total_us;
    uint64_t link_us, limit_us, disk_us; /* the parts of `total_us` in which the sender waited for each */
};

/* Zeroed: nothing is compressed yet. */
struct compression {
    unsigned share; /* of COMPRESSION_ALL */
    /* Private: */
    unsigned credit;
    struct compression_sample sum;
};

/* After each batch. */
void compression_observe(struct compression *compression, const struct compression_sample *sample);
/* Whether to compress the next piece. */
bool compression_next(struct compression *compression);

#endif
