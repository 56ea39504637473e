/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps a pool's backing file allocated. Its loop device punches holes for discarded and zeroed ranges. Other files could take
 * that space, and later writes to the pool would fail.
 */
#ifndef DROVER_STORAGE_LVM_POOL_FILE_H
#define DROVER_STORAGE_LVM_POOL_FILE_H

#include <stdint.h>

#define POOL_FILE_KEPT (1ull << 29) /* stays free for the host */

/* Reallocates the holes as far as possible. Returns how many bytes are still missing; 0 if there is no such file. */
uint64_t pool_file_keep(const char *path);

#endif
