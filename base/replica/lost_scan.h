/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the markers of lost sectors (base/replica/lost_sector.h) in data that was read from a disk. */
#ifndef DROVER_BASE_REPLICA_LOST_SCAN_H
#define DROVER_BASE_REPLICA_LOST_SCAN_H

#include <stddef.h>
#include <stdint.h>

struct iovec;

#define LOST_SCAN_NONE UINT64_MAX

/* Returns the disk offset of the first marker in data from `offset`, or LOST_SCAN_NONE. Only whole sectors count. */
uint64_t lost_scan(const void *data, size_t size, uint64_t offset);
/* The same for the first `size` bytes of vectors, none of which splits a sector. */
uint64_t lost_scan_vectors(const struct iovec *vectors, size_t size, uint64_t offset);

#endif
