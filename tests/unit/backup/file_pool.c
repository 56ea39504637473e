/* SPDX-License-Identifier: Apache-2.0 */
/* Replaces the device mapper in drover-backup: the pool's metadata is the file $DROVER_TEST_METADATA (thin_disk.py). */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "tests/unit/storage/thin_trees.h"

int __wrap_lvm_open(const char *device, int flags);
int __wrap_lvm_open(const char *device, int flags)
{
    const char *path = getenv("DROVER_TEST_METADATA");
    CHECK(path != NULL && strcmp(device, "drover-pool_tmeta") == 0);
    int fd = open(path, flags | O_CLOEXEC);
    return fd >= 0 ? fd : -errno;
}

int __wrap_device_map_message(const char *name, const char *text);
int __wrap_device_map_message(const char *name, const char *text)
{
    CHECK(strcmp(name, "drover-pool-tpool") == 0);
    if (strcmp(text, "reserve_metadata_snap") == 0) {
        CLEANUP(cleanup_fd) int fd = __wrap_lvm_open("drover-pool_tmeta", O_RDWR);
        thin_trees_hold(&(struct thin_trees){.fd = fd, .free = (uint64_t)lseek(fd, 0, SEEK_END) / THIN_TREES_BLOCK});
    }
    return 0;
}
