/* SPDX-License-Identifier: Apache-2.0 */
#include "backup/restore/live_disk.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/file.h"
#include "base/write_through.h"

#define PAGE  4096u
#define LOCKS 256u

static_assert(LOCKS % LIVE_DISK_FILL_BLOCKS == 0, "a fill takes its locks in ascending order");

struct live_disk {
    struct live_disk_order order;
    struct write_through device;
    size_t count;      /* of blocks */
    uint64_t notes_at; /* of the head */
    size_t bits_size;  /* whole pages */
    uint8_t *bits;     /* atomic: what is there; the file of order.notes_fd */
    uint8_t *told;     /* as the device has it; under `flushing`, as the next */
    uint8_t *next_told;
    pthread_mutex_t flushing;
    pthread_mutex_t locks[LOCKS]; /* each for every 256th block: it is fetched, or written for the first time */
    size_t there, next;           /* atomic, as the next one */
    uint64_t fetched_bytes;
};

/* ---- blocks ------------------------------------------------------------------------ */

static bool is_there(const struct live_disk *disk, size_t block)
{
    return (__atomic_load_n(&disk->bits[block / 8], __ATOMIC_ACQUIRE) >> block % 8 & 1) != 0;
}

static void set_there(struct live_disk *disk, size_t block)
{
    (void)__atomic_fetch_or(&disk->bits[block / 8], (uint8_t)(1u << block % 8), __ATOMIC_RELEASE);
    (void)__atomic_fetch_add(&disk->there, 1, __ATOMIC_RELAXED);
}

static uint64_t block_bytes(const struct live_disk *disk, size_t block)
{
    uint64_t left = disk->order.size_bytes - block * LIVE_DISK_BLOCK;
    return left < LIVE_DISK_BLOCK ? left : LIVE_DISK_BLOCK;
}

/* Under the blocks' locks. `data` has the missing ones. The others become zeros there, which are not written. */
static int store(struct live_disk *disk, size_t first, size_t count, uint8_t *data)
{
    size_t size = 0;
    for (size_t block = first; block < first + count; size += (size_t)block_bytes(disk, block++)) {
        if (is_there(disk, block)) {
            memset(data + size, 0, LIVE_DISK_BLOCK);
        }
    }
    int rv = write_through_sparse(&disk->device, data, size, first * LIVE_DISK_BLOCK);
    for (size_t block = first; rv == 0 && block < first + count; block++, data += LIVE_DISK_BLOCK) {
        if (!is_there(disk, block)) {
            size = (size_t)block_bytes(disk, block);
            set_there(disk, block);
            (void)__atomic_fetch_add(&disk->fetched_bytes, file_is_zero(data, size) ? 0 : size, __ATOMIC_RELAXED);
        }
    }
    return rv;
}

static int read_if_missing(const struct live_disk *disk, size_t block, uint8_t *data)
{
    size_t size = (size_t)block_bytes(disk, block);
    return is_there(disk, block) ? 0 : disk->order.read(disk->order.owner, data, size, block * LIVE_DISK_BLOCK);
}

static int fetch(struct live_disk *disk, size_t block)
{
    if (is_there(disk, block)) {
        return 0;
    }
    CLEANUP(cleanup_free) uint8_t *data = aligned_alloc(PAGE, LIVE_DISK_BLOCK);
    if (data == NULL) {
        return -ENOMEM;
    }
    (void)pthread_mutex_lock(&disk->locks[block % LOCKS]);
    int rv = read_if_missing(disk, block, data);
    rv = rv != 0 || is_there(disk, block) ? rv : store(disk, block, 1, data);
    (void)pthread_mutex_unlock(&disk->locks[block % LOCKS]);
    return rv;
}

/* ---- what the guest does ----------------------------------------------------------- */

/* One block's part of a request. */
struct piece {
    size_t block;
    uint64_t at, size;
};

static bool next_piece(const struct live_disk *disk, uint64_t *at, uint64_t *size, struct piece *ret_piece)
{
    uint64_t left = LIVE_DISK_BLOCK - *at % LIVE_DISK_BLOCK;
    if (*size == 0 || *at >= disk->order.size_bytes) {
        return false;
    }
    *ret_piece =
        (struct piece){.block = (size_t)(*at / LIVE_DISK_BLOCK), .at = *at, .size = *size < left ? *size : left};
    *at += ret_piece->size;
    *size -= ret_piece->size;
    return true;
}

int live_disk_read(struct live_disk *disk, uint8_t *data, size_t size, uint64_t at)
{
    struct piece piece;
    uint64_t from = at, left = size;
    int rv = 0;
    while (rv == 0 && next_piece(disk, &from, &left, &piece)) {
        rv = fetch(disk, piece.block);
    }
    return rv != 0 ? rv : write_through_read(&disk->device, data, size, at);
}

/* `data` NULL: zeros. A device gets them as data, because its write-zeroes is not durable without a flush. */
static int piece_write(struct live_disk *disk, const uint8_t *data, const struct piece *piece)
{
    if (data != NULL) {
        return write_through_write(&disk->device, data, (size_t)piece->size, piece->at);
    }
    if (write_through_is_device(&disk->device)) {
        return write_through_clear(&disk->device, (size_t)piece->size, piece->at);
    }
    int mode = FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE;
    return fallocate(disk->order.fd, mode, (off_t)piece->at, (off_t)piece->size) == 0 ? 0 : -errno;
}

/* `data` NULL: zeros. What is overwritten whole need not be fetched. */
static int overwrite(struct live_disk *disk, const uint8_t *data, const struct piece *piece)
{
    int rv = 0;
    if (piece->size == block_bytes(disk, piece->block) && !is_there(disk, piece->block)) {
        (void)pthread_mutex_lock(&disk->locks[piece->block % LOCKS]);
        rv = piece_write(disk, data, piece);
        if (rv == 0 && !is_there(disk, piece->block)) {
            set_there(disk, piece->block);
        }
        (void)pthread_mutex_unlock(&disk->locks[piece->block % LOCKS]);
        return rv;
    }
    rv = fetch(disk, piece->block);
    return rv != 0 ? rv : piece_write(disk, data, piece);
}

int live_disk_write(struct live_disk *disk, const uint8_t *data, size_t size, uint64_t at)
{
    struct piece piece;
    uint64_t begin = at, left = size;
    int rv = 0;
    while (rv == 0 && next_piece(disk, &at, &left, &piece)) {
        rv = overwrite(disk, data + (piece.at - begin), &piece);
    }
    return rv;
}

int live_disk_zero(struct live_disk *disk, uint64_t size, uint64_t at)
{
    struct piece piece;
    int rv = 0;
    while (rv == 0 && next_piece(disk, &at, &size, &piece)) {
        rv = overwrite(disk, NULL, &piece);
    }
    return rv;
}

/* ---- what is durable --------------------------------------------------------------- */

/* The data first, then the notes of them. */
int live_disk_flush(struct live_disk *disk)
{
    bool told = false;
    (void)pthread_mutex_lock(&disk->flushing);
    for (size_t i = 0; i < disk->bits_size; i++) {
        disk->next_told[i] = __atomic_load_n(&disk->bits[i], __ATOMIC_ACQUIRE);
    }
    int rv = write_through_sync(&disk->device);
    for (size_t at = 0; rv == 0 && at < disk->bits_size; at += PAGE) {
        if (memcmp(disk->told + at, disk->next_told + at, PAGE) != 0) {
            rv = write_through_write(&disk->device, disk->next_told + at, PAGE, disk->notes_at + PAGE + at);
            told = true;
        }
    }
    rv = rv == 0 && told ? write_through_sync(&disk->device) : rv;
    if (rv == 0) {
        memcpy(disk->told, disk->next_told, disk->bits_size);
    }
    (void)pthread_mutex_unlock(&disk->flushing);
    return rv;
}

static void make_head(const struct live_disk *disk, uint8_t head[PAGE])
{
    memset(head, 0, PAGE);
    (void)snprintf((char *)head, PAGE, "drover-live 1 %" PRIu64 " %.64s\n", disk->order.size_bytes, disk->order.backup);
}

static int begin_notes(struct live_disk *disk, const uint8_t head[PAGE])
{
    int rv = write_through_write(&disk->device, disk->told, disk->bits_size, disk->notes_at + PAGE);
    rv = rv == 0 ? write_through_sync(&disk->device) : rv;
    rv = rv != 0 ? rv : write_through_write(&disk->device, head, PAGE, disk->notes_at);
    return rv == 0 ? write_through_sync(&disk->device) : rv;
}

/* What an earlier run of this host has noted in the file counts, too. */
static int take_told(struct live_disk *disk)
{
    int rv = write_through_read(&disk->device, disk->told, disk->bits_size, disk->notes_at + PAGE);
    for (size_t i = 0; rv == 0 && i < disk->bits_size; i++) {
        disk->bits[i] |= disk->told[i];
    }
    return rv;
}

/* A disk that was used, and has no notes any more, has everything: they are erased last. */
static int read_notes(struct live_disk *disk, struct error *err)
{
    uint8_t head[PAGE], found[PAGE];
    make_head(disk, head);
    int rv = write_through_read(&disk->device, found, PAGE, disk->notes_at);
    bool same = rv == 0 && memcmp(head, found, PAGE) == 0, none = file_is_zero(found, PAGE);
    if (same) {
        rv = take_told(disk);
    } else if (rv == 0 && disk->order.used && !none) {
        return error_set(err, DROVER_EMALFORMED, "the disk's live restore bitmap is damaged");
    } else if (rv == 0 && disk->order.used) {
        memset(disk->bits, 0xff, disk->count / 8 + 1);
        memset(disk->told, 0xff, disk->count / 8 + 1);
    } else if (rv == 0) {
        memset(disk->bits, 0, disk->bits_size);
        rv = begin_notes(disk, head);
    }
    for (size_t i = 0; i < disk->count; i++) {
        disk->there += is_there(disk, i);
    }
    return rv == 0 ? 0 : error_set(err, rv, "cannot use the disk: %s", strerror(-rv));
}

int live_disk_finish(struct live_disk *disk)
{
    static const uint8_t zeros[PAGE];
    int rv = write_through_write(&disk->device, zeros, PAGE, disk->notes_at);
    rv = rv == 0 ? write_through_sync(&disk->device) : rv;
    for (size_t at = 0; rv == 0 && at < disk->bits_size; at += PAGE) {
        rv = write_through_write(&disk->device, zeros, PAGE, disk->notes_at + PAGE + at);
    }
    return rv == 0 ? write_through_sync(&disk->device) : rv;
}

/* ---- the background ---------------------------------------------------------------- */

/* The backup is read without the locks, so that the guest does not wait for that. */
static int fill_blocks(struct live_disk *disk, size_t first, size_t count)
{
    CLEANUP(cleanup_free) uint8_t *data = aligned_alloc(PAGE, count * LIVE_DISK_BLOCK);
    int rv = data == NULL ? -ENOMEM : 0;
    for (size_t i = 0; rv == 0 && i < count; i++) {
        rv = read_if_missing(disk, first + i, data + i * LIVE_DISK_BLOCK);
    }
    if (rv != 0) {
        return rv;
    }
    for (size_t i = 0; i < count; i++) {
        (void)pthread_mutex_lock(&disk->locks[(first + i) % LOCKS]);
    }
    rv = store(disk, first, count, data);
    for (size_t i = 0; i < count; i++) {
        (void)pthread_mutex_unlock(&disk->locks[(first + i) % LOCKS]);
    }
    return rv;
}

int live_disk_fill(struct live_disk *disk)
{
    size_t block;
    while ((block = __atomic_fetch_add(&disk->next, LIVE_DISK_FILL_BLOCKS, __ATOMIC_RELAXED)) < disk->count) {
        size_t end = disk->count - block < LIVE_DISK_FILL_BLOCKS ? disk->count : block + LIVE_DISK_FILL_BLOCKS;
        for (; block < end; block++) {
            if (!is_there(disk, block)) {
                return fill_blocks(disk, block, end - block);
            }
        }
    }
    return 1;
}

double live_disk_share(const struct live_disk *disk)
{
    return (double)__atomic_load_n(&disk->there, __ATOMIC_RELAXED) / (double)disk->count;
}

uint64_t live_disk_fetched(const struct live_disk *disk)
{
    return __atomic_load_n(&disk->fetched_bytes, __ATOMIC_RELAXED);
}

/* ---- its life ---------------------------------------------------------------------- */

int live_disk_open(const struct live_disk_order *order, struct live_disk **ret_disk, struct error *err)
{
    struct live_disk *disk = calloc(1, sizeof(*disk));
    if (disk == NULL) {
        return error_set(err, -ENOMEM, "out of memory");
    }
    int rv = write_through_init(&disk->device, order->fd);
    if (rv != 0) {
        free(disk);
        return error_set(err, rv, "cannot use the disk: %s", strerror(-rv));
    }
    disk->order = *order;
    disk->count = (size_t)((order->size_bytes + LIVE_DISK_BLOCK - 1) / LIVE_DISK_BLOCK);
    disk->bits_size = (disk->count / 8 + PAGE) / PAGE * PAGE;
    disk->notes_at = (order->size_bytes + PAGE - 1) / PAGE * PAGE;
    disk->told = calloc(2, disk->bits_size);
    disk->next_told = disk->told + disk->bits_size;
    (void)pthread_mutex_init(&disk->flushing, NULL);
    for (size_t i = 0; i < LOCKS; i++) {
        (void)pthread_mutex_init(&disk->locks[i], NULL);
    }
    off_t end = lseek(order->fd, 0, SEEK_END);
    void *notes = ftruncate(order->notes_fd, (off_t)disk->bits_size) != 0
                      ? MAP_FAILED
                      : mmap(NULL, disk->bits_size, PROT_READ | PROT_WRITE, MAP_SHARED, order->notes_fd, 0);
    disk->bits = notes != MAP_FAILED ? notes : NULL;
    rv = disk->bits == NULL || disk->told == NULL ? error_set(err, -ENOMEM, "out of memory")
         : end < 0 || (uint64_t)end < disk->notes_at + PAGE + disk->bits_size + LIVE_DISK_TAIL
             ? error_set(err, DROVER_ENOCAPACITY, "the disk's device has no space for the live restore bitmap")
             : read_notes(disk, err);
    if (rv != 0) {
        live_disk_close(disk);
        return rv;
    }
    *ret_disk = disk;
    return 0;
}

void live_disk_close(struct live_disk *disk)
{
    if (disk != NULL) {
        for (size_t i = 0; i < LOCKS; i++) {
            (void)pthread_mutex_destroy(&disk->locks[i]);
        }
        (void)pthread_mutex_destroy(&disk->flushing);
        if (disk->bits != NULL) {
            (void)munmap(disk->bits, disk->bits_size);
        }
        write_through_done(&disk->device);
        free(disk->told);
        free(disk);
    }
}
