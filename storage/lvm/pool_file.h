/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The file that a host's pool is in. Its room is set aside for it, and its loop device gives back to the file system whatever is discarded
 * or zeroed there. Others would take that, and disks that are written to later would find none.
 */
#ifndef DROVER_STORAGE_LVM_POOL_FILE_H
#define DROVER_STORAGE_LVM_POOL_FILE_H

#include <stdint.h>

#define POOL_FILE_KEPT (1ull << 29) /* for the host itself */

/* Takes that room again, as far as there is any. Of how much the file lacks then; 0 where there is no such file. */
uint64_t pool_file_keep(const char *path);

#endif
