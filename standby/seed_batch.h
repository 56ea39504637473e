/* SPDX-License-Identifier: Apache-2.0 */
/* One batch of a version (seed.h): sent, received and verified. All of it blocks. */
#ifndef DROVER_STANDBY_SEED_BATCH_H
#define DROVER_STANDBY_SEED_BATCH_H

#include <stdbool.h>
#include <stdint.h>

#include "standby/disk_sender.h"

struct error;

#define SEED_BATCH_BYTES (32u << 20)

/* How far a version has come. */
struct seed_batch {
    uint64_t offset; /* on the disk: all below it is done */
    uint64_t bytes;  /* of the ranges in the last batch; 0: the version is complete */
    bool fatal;      /* after a failure: trying again would not help */
};

/* The bytes of the disk's ranges from `offset` on. */
uint64_t seed_batch_left(const struct disk_sender_disk *disk, uint64_t offset);
/* The next ranges, up to `most_bytes` of them. */
int seed_batch_send(int line, const struct disk_sender_disk *disk, uint64_t most_bytes, struct seed_batch *batch,
                    struct error *err);
/* In place of a batch. */
int seed_batch_refuse(int line, const char *problem, bool fatal);
/* On success the batch is durable, and has been read back. */
int seed_batch_receive(int line, const struct extents_disk *disk, struct seed_batch *batch, struct error *err);

#endif
