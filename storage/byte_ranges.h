/* SPDX-License-Identifier: Apache-2.0 */
/* Sorted lists of byte ranges, such as the changed parts of a volume. */
#ifndef DROVER_STORAGE_BYTE_RANGES_H
#define DROVER_STORAGE_BYTE_RANGES_H

#include <stddef.h>
#include <stdint.h>

struct byte_range {
    uint64_t begin, end;
};

/* Zero it to start. The ranges neither overlap nor touch. */
struct byte_ranges {
    struct byte_range *at;
    size_t count, capacity;
    uint64_t gap_bytes;           /* optional: ranges that are no further apart are merged */
    uint64_t read_bytes;          /* of metadata, to find them */
    void (*on_read)(void *owner); /* optional: called for each metadata block, as a query may take minutes */
    void *owner;
};

/* The range may overlap the last one, but must not begin before it. -ENOMEM */
int byte_ranges_add(struct byte_ranges *ranges, uint64_t begin, uint64_t end);
void byte_ranges_done(struct byte_ranges *ranges);

#endif
