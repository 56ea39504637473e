/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A disk that is used while it is filled from its backup, block by block. What is read or written first is fetched first. Which blocks it
 * has stands on its own device, behind what the VM sees, so that all copies of the disk know it, and another host can go on:
 *
 *   0 ... size_bytes | head, 4 KiB | a bit for each block | ... | LIVE_DISK_TAIL, which is the storage's own |
 *
 * There it is noted only once its data are durable: after a power cut the disk is as it was at the guest's last flush, or later. Until
 * then it is noted in a file that outlives this process, and not the host. Any thread.
 */
#ifndef DROVER_BACKUP_RESTORE_LIVE_DISK_H
#define DROVER_BACKUP_RESTORE_LIVE_DISK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct error;
struct live_disk;

#define LIVE_DISK_BLOCK (UINT64_C(1) << 20)
#define LIVE_DISK_TAIL  65536u

#define LIVE_DISK_FILL_BLOCKS 4u

struct live_disk_order {
    int fd;       /* of the device */
    int notes_fd; /* of that file */
    uint64_t size_bytes;
    const char *backup; /* its ID */
    bool used;          /* somebody may have written to it: it must go on from where it is */
    /* From the backup, within a block; waits until that can be read. -errno: never. */
    int (*read)(void *owner, uint8_t *data, size_t size, uint64_t at);
    void *owner;
};

/* DROVER_ENOCAPACITY: the device has no room for the notes. DROVER_EMALFORMED: they are of another backup, or damaged. */
int live_disk_open(const struct live_disk_order *order, struct live_disk **ret_disk, struct error *err);
void live_disk_close(struct live_disk *disk);

/* All within the disk. 0, or -errno */
int live_disk_read(struct live_disk *disk, uint8_t *data, size_t size, uint64_t at);
int live_disk_write(struct live_disk *disk, const uint8_t *data, size_t size, uint64_t at);
int live_disk_zero(struct live_disk *disk, uint64_t size, uint64_t at);
int live_disk_flush(struct live_disk *disk);

/* Fetches up to LIVE_DISK_FILL_BLOCKS missing blocks, and writes them together. 1: none is missing. */
int live_disk_fill(struct live_disk *disk);
double live_disk_share(const struct live_disk *disk);     /* of it that is there */
uint64_t live_disk_fetched(const struct live_disk *disk); /* bytes that came from the backup, without zeros */
/* All is there, is durable, and is read without this module: a disk that grows finds zeros behind its end. */
int live_disk_finish(struct live_disk *disk);

#endif
