/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/byte_ranges.h"

#include <errno.h>
#include <stdlib.h>

int byte_ranges_add(struct byte_ranges *ranges, uint64_t begin, uint64_t end)
{
    struct byte_range *last = ranges->count > 0 ? &ranges->at[ranges->count - 1] : NULL;
    if (last != NULL && begin <= last->end + ranges->gap_bytes) {
        last->end = end > last->end ? end : last->end;
        return 0;
    }
    if (ranges->at == NULL || ranges->count == ranges->capacity) {
        struct byte_range *larger = reallocarray(ranges->at, 2 * ranges->capacity + 64, sizeof(*larger));
        if (larger == NULL) {
            return -ENOMEM;
        }
        ranges->at = larger;
        ranges->capacity = 2 * ranges->capacity + 64;
    }
    ranges->at[ranges->count++] = (struct byte_range){begin, end};
    return 0;
}

void byte_ranges_done(struct byte_ranges *ranges)
{
    free(ranges->at);
    *ranges = (struct byte_ranges){0};
}
