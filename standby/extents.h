/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The encoding of disk extents on the WAN link, before zstd: one extent after the other, in disk order. Big endian.
 *
 *     0                8               12
 *     +----------------+---------------+------------------
 *     | offset         | z | length    | bytes, unless z (the highest bit) says that they are zeros
 *     +----------------+---------------+------------------
 */
#ifndef DROVER_STANDBY_EXTENTS_H
#define DROVER_STANDBY_EXTENTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define EXTENTS_BLOCK       4096u
#define EXTENTS_HEAD_BYTES  12u
#define EXTENTS_BYTES       (2u << 20)                    /* of one piece */
#define EXTENTS_PIECE_BYTES (EXTENTS_BYTES + (64u << 10)) /* of its message */
#define EXTENTS_SUM_SIZE    16u
#define EXTENTS_SUMMED      65536u      /* bytes for one sum */
#define EXTENTS_WINDOW      (64u << 20) /* whose sums go in one message */

/* A disk, or a file. */
struct extents_disk {
    int fd;        /* -1: all zeros */
    uint64_t head; /* where it begins there */
    uint64_t size;
};

struct extents {
    uint8_t data[EXTENTS_BYTES];
    size_t size;
    size_t last;  /* where the last run begins */
    uint64_t end; /* of that, on the disk */
};

/* `data` NULL: zeros. False: it is full. */
bool extents_add(struct extents *runs, uint64_t offset, const uint8_t *data, uint32_t size);
/* Writes them, but for what is below `from`. DROVER_EMALFORMED: one is out of order, or ends behind `to`; -errno. Adds
 * the bytes that are no zeros to `*changed`. */
int extents_write(const uint8_t *data, size_t size, const struct extents_disk *disk, uint64_t from, uint64_t to,
                  uint64_t *changed);
/* The same, but large extents go to `direct_fd`, the disk opened with O_DIRECT (-1: none). The page cache would send a
 * thin pool 4 KiB at a time, for which it zeroes each new chunk first. */
int extents_write_direct(const uint8_t *data, size_t size, const struct extents_disk *disk, int direct_fd,
                         uint64_t from, uint64_t to, uint64_t *changed);
/* Writes one extent in that way. Data that is aligned to a block is not copied. -errno */
int extents_write_one(const struct extents_disk *disk, int direct_fd, uint64_t offset, const uint8_t *data,
                      size_t size);
/* Opens the same file with O_DIRECT and these `flags`. Returns as open(2) does. */
int extents_reopen_direct(int fd, int flags);

/* Behind its end it has zeros. -errno */
int extents_read(const struct extents_disk *disk, uint64_t offset, uint8_t *ret_data, size_t size);
/* Takes no room where it can. -errno */
int extents_zero(const struct extents_disk *disk, uint64_t offset, uint64_t size);
/* That of zeros is zeros. */
void extents_sum(const uint8_t data[EXTENTS_SUMMED], uint8_t ret_sum[EXTENTS_SUM_SIZE]);

#endif
