/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lets the storage daemon of a disk in an NFS pool read and write the copy's own memory. The disk's device would copy all data
 * three times, and flush after each write. Blocking; up to VHOST_RING_SIZE threads may use it at once.
 */
#ifndef DROVER_STANDBY_POOL_MOVE_COPY_SHORTCUT_H
#define DROVER_STANDBY_POOL_MOVE_COPY_SHORTCUT_H

#include <stddef.h>
#include <stdint.h>

struct copy_shortcut;

/* Memory that a daemon can share. */
struct copy_memory {
    int fd;
    uint8_t *data;
    size_t size;
};

/* The request types of virtio-blk. */
enum copy_request { COPY_READ = 0, COPY_WRITE = 1, COPY_FLUSH = 4, COPY_ZEROES = 13 };

/* Call copy_memory_done() also after a failure. */
int copy_memory_init(struct copy_memory *memory, size_t size);
void copy_memory_done(struct copy_memory *memory);

/* NULL: the disk is in no NFS pool, or only its device is available. */
struct copy_shortcut *copy_shortcut_open(const char *disk_uid, const struct copy_memory *memory);
void copy_shortcut_close(struct copy_shortcut *shortcut);
/* `data` is in that memory. DROVER_ECLOSED, from then on: the daemon has ended, and its unflushed writes may be lost. */
int copy_shortcut_run(struct copy_shortcut *shortcut, enum copy_request type, const uint8_t *data, size_t size,
                      uint64_t offset);

#endif
