/* SPDX-License-Identifier: Apache-2.0 */
#include "base/replica/lost_scan.h"

#include <sys/uio.h>

#include "base/replica/lost_sector.h"

uint64_t lost_scan(const void *data, size_t size, uint64_t offset)
{
    for (size_t at = -offset % LOST_SECTOR_BYTES; at + LOST_SECTOR_BYTES <= size; at += LOST_SECTOR_BYTES) {
        if (lost_sector_is_marked((const uint8_t *)data + at, offset + at)) {
            return offset + at;
        }
    }
    return LOST_SCAN_NONE;
}

uint64_t lost_scan_vectors(const struct iovec *vectors, size_t size, uint64_t offset)
{
    uint64_t found = LOST_SCAN_NONE;
    for (size_t done = 0; found == LOST_SCAN_NONE && done < size; vectors++) {
        size_t piece = vectors->iov_len < size - done ? vectors->iov_len : size - done;
        found = lost_scan(vectors->iov_base, piece, offset + done);
        done += piece;
    }
    return found;
}
