/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Requests one disk or image from the other site, and writes what arrives. In a cell (sandbox.h), which has that disk
 * and the line alone.
 */
#ifndef DROVER_STANDBY_DISK_RECEIVER_H
#define DROVER_STANDBY_DISK_RECEIVER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

#define DISK_RECEIVER_BOUNDS_MAX 512u

/* In memory that both processes have. What is below `done` is on the disk for good. */
struct disk_receiver_order {
    uint32_t place, base_place; /* as in StandbyRead, as the next two */
    char base_id[17], sha256[65];
    bool sums; /* the disk has something, and nobody knows what */
    uint64_t head, size;
    uint64_t lost_bound_count, lost_bounds[DISK_RECEIVER_BOUNDS_MAX]; /* as in StandbyRead */
    uint64_t done, changed_bytes, sent_bytes;
    /* When it has ended before `done` was `size`: */
    bool no_base;
    char problem[ERROR_TEXT_SIZE];
    bool interrupted; /* `problem` is only that */
    bool refused;     /* `problem` comes from the other site */
};

void disk_receiver_run(int line, int disk, struct disk_receiver_order *order);
/* With the line, the disk and the order as its descriptors. An exit status. */
int disk_receiver_main(void);

#endif
