/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The batches of a version (seed.h): sent, received and verified. All of it blocks. On each side other threads work on
 * the neighbouring batch, so that the link and both disks stay busy.
 */
#ifndef DROVER_STANDBY_REPLICA_MOVE_SEED_BATCH_H
#define DROVER_STANDBY_REPLICA_MOVE_SEED_BATCH_H

#include <stdbool.h>
#include <stdint.h>

#include "standby/disk_sender.h"

struct channel;
struct compression;
struct error;

#define SEED_BATCH_BYTES (32u << 20)

struct seed_batch_source {
    struct channel *channel;
    const struct disk_sender_disk *disk;
    /*
     * Before each batch is read: how large it may be, or UINT64_MAX without a bandwidth limit. `sent_bytes` of the disk
     * have gone since the last call. A failure ends all.
     */
    int (*pace)(void *owner, uint64_t sent_bytes, uint64_t *ret_most_bytes);
    /*
     * Optional, and called by a reading thread: puts placeholders where these bytes of the disk cannot be read. The rest is
     * sent all the same, but the version then ends with a refusal, so that the target asks for another one.
     */
    int (*patch)(void *owner, uint64_t offset, size_t size);
    void *owner;
    uint32_t alive_ms; /* between keep-alives while a batch is read; 0: the target does not understand them */
    struct compression *compression; /* NULL: the target understands only compressed pieces */
    bool crc32c;                     /* both hosts have it */
    uint8_t **buffer;                /* optional: keeps the buffer for the next call; NULL at first, and for free() */
};

struct seed_batch_target {
    struct channel *channel;
    struct extents_disk disk;
    int direct_fd; /* as in extents_write_direct() */
    /* Another `bytes` are durable and have been read back, and so is all below `offset`. A failure ends all. */
    int (*verified)(void *owner, uint64_t offset, uint64_t bytes);
    void *owner;
    void (*alive)(void *owner); /* optional: the source is still reading */
    uint8_t **buffer;           /* as on the source */
    bool repairing;             /* after a failure: the source must repair bad sectors first */
    bool fatal;                 /* after a failure: trying again would not help */
};

/* Whether this CPU has an instruction for CRC-32C. */
bool seed_batch_has_crc32c(void);
/* The bytes of the disk's ranges from `offset` on. */
uint64_t seed_batch_left(const struct disk_sender_disk *disk, uint64_t offset);
/* All ranges from `offset` on. */
int seed_batch_send(const struct seed_batch_source *source, uint64_t offset, struct error *err);
/* In place of a batch. */
int seed_batch_refuse(struct channel *channel, const char *problem, bool fatal);
/* 0: the version is complete, durable and verified. */
int seed_batch_receive(struct seed_batch_target *target, uint64_t offset, struct error *err);

#endif
