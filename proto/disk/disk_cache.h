/* SPDX-License-Identifier: Apache-2.0 */
/* The bounds of a replicated disk's write cache in drover-vmm, by which the cluster plans memory and free space. */
#ifndef DROVER_PROTO_DISK_DISK_CACHE_H
#define DROVER_PROTO_DISK_DISK_CACHE_H

#include <stdint.h>

/* A line holds the writes to one aligned range of the disk. Writing it back may allocate one chunk of each pool. */
#define DISK_CACHE_LINE_BYTES UINT32_C(65536)
#define DISK_CACHE_LINES      512u
#define DISK_CACHE_BYTES      ((uint64_t)DISK_CACHE_LINES * DISK_CACHE_LINE_BYTES)
/* Includes the index and the requests that write the lines back. */
#define DISK_CACHE_MEMORY_BYTES (DISK_CACHE_BYTES + (UINT64_C(4) << 20))

/* A pool is slow if one durable write takes longer (HostStorage.sync_write_us). */
#define DISK_CACHE_SLOW_POOL_US 500u

#endif
