/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the disk that moves: a device, a raw file, or an image through a jailed storage daemon. Blocking. */
#ifndef DROVER_STANDBY_POOL_MOVE_COPY_SOURCE_H
#define DROVER_STANDBY_POOL_MOVE_COPY_SOURCE_H

#include <pthread.h>
#include <stdbool.h>

#include "storage/byte_ranges.h"

struct copy_shortcut;
struct copy_vmm;
struct error;

#define COPY_SOURCE_ALIGN 4096u

struct copy_source {
    /* Set by the caller, and borrowed: */
    const char *path, *format;
    const char *pool, *uid;         /* as in pool_copy.h */
    struct copy_vmm *vmm;           /* NULL: no guest uses it */
    struct copy_shortcut *shortcut; /* NULL: none */
    /* Set by copy_source_open(): */
    uint64_t size_bytes;
    int fd, channel;
    bool is_image;
    pthread_mutex_t lock; /* of an image's connection */
};

/* Call copy_source_close() also after a failure. */
int copy_source_open(struct copy_source *source, struct error *err);
void copy_source_close(struct copy_source *source);
/* Lists whole chunks that include all its data, in a bounded list. If the storage cannot tell, that is everything. */
int copy_source_map(struct copy_source *source, struct byte_ranges *ret_ranges);
/* Any thread. Everything is aligned to COPY_SOURCE_ALIGN. Zeros follow the disk's end. */
int copy_source_read(struct copy_source *source, uint8_t *data, size_t size, uint64_t offset);

#endif
