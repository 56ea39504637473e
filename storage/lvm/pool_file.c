/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/lvm/pool_file.h"

#include <fcntl.h>
#include <stdbool.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/cleanup.h"

#define PIECE_BYTES (1ull << 28) /* disks wait while one is set aside */
#define LEAST_BYTES (1ull << 26) /* each new block leaves a hole for a moment */
#define SECTOR      512u

static uint64_t lacking_bytes(int fd)
{
    struct stat file;
    uint64_t has = fstat(fd, &file) == 0 ? (uint64_t)file.st_blocks * SECTOR : UINT64_MAX;
    return has < (uint64_t)file.st_size ? (uint64_t)file.st_size - has : 0;
}

static bool has_room(int fd, uint64_t bytes)
{
    struct statvfs space;
    return fstatvfs(fd, &space) == 0 && (uint64_t)space.f_bavail * space.f_frsize >= bytes + POOL_FILE_KEPT;
}

uint64_t pool_file_keep(const char *path)
{
    CLEANUP(cleanup_fd) int fd = open(path, O_RDWR | O_CLOEXEC);
    uint64_t lacking = fd >= 0 ? lacking_bytes(fd) : 0;
    off_t end = fd >= 0 ? lseek(fd, 0, SEEK_END) : 0;
    if (lacking < LEAST_BYTES) {
        return 0;
    }
    /* Not posix_fallocate(): where a file system can't do it, that one writes into the file. */
    for (off_t at = 0; at < end && lacking > 0 && has_room(fd, lacking < PIECE_BYTES ? lacking : PIECE_BYTES);
         at += PIECE_BYTES) {
        if (fallocate(fd, 0, at, end - at < (off_t)PIECE_BYTES ? end - at : (off_t)PIECE_BYTES) != 0) {
            break;
        }
        lacking = lacking_bytes(fd);
    }
    return lacking;
}
