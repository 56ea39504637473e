/* SPDX-License-Identifier: Apache-2.0 */
/* Covers a file with a FUSE view that has a bad sector. As on NFS, a read returns the part before it, and the next one fails. */
#ifndef DROVER_TESTS_UNIT_STORAGE_BAD_FILE_H
#define DROVER_TESTS_UNIT_STORAGE_BAD_FILE_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>

struct bad_file {
    uint64_t offset;      /* of the sector */
    atomic_uint failures; /* after so many more, it is readable */
    /* Private: */
    const char *path;
    int fd, fuse_fd;
    pthread_t thread;
};

/* Borrows `path`. The view takes no writes. */
void bad_file_cover(struct bad_file *file, const char *path);
/* Waits until nothing has it open. */
void bad_file_done(struct bad_file *file);

#endif
