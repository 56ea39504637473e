/* SPDX-License-Identifier: Apache-2.0 */
/* What was written is known by blocks: a block that is written to in part is filled from the backup first. */
#define FUSE_USE_VERSION 32
#include "backup/verify/overlay.h"

#include <errno.h>
#include <fcntl.h>
#include <fuse.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "backup/chunks.h"
#include "backup/restore/chunk_reader.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/replica/lost_scan.h"

#define BLOCK        UINT64_C(65536)
#define THREADS_IDLE 4u

struct disk {
    const struct chunks *chunks;
    int fd;           /* the layer's own file */
    uint8_t *written; /* a bit for each block */
    uint64_t lost_at; /* atomic: the lost sector that was read last */
    pthread_mutex_t lock;
};

struct overlay {
    struct disk disks[LIMIT_VM_DISKS + 1];
    size_t count;
    char parts[LIMIT_PATH_SIZE];
    struct fuse *fuse;
    pthread_t thread;
    int failure; /* atomic */
};

static struct overlay *self(void)
{
    return fuse_get_context()->private_data;
}

static struct disk *find_disk(struct overlay *layer, const char *path)
{
    char name[16];
    for (size_t i = 0; i < layer->count; i++) {
        (void)snprintf(name, sizeof(name), "/%" PRIu32, layer->disks[i].chunks->place);
        if (strcmp(name, path) == 0) {
            return &layer->disks[i];
        }
    }
    return NULL;
}

/* ---- below and above --------------------------------------------------------------- */

static bool is_written(const struct disk *disk, uint64_t at)
{
    return (disk->written[at / BLOCK / 8] >> at / BLOCK % 8 & 1) != 0;
}

/* Within one part of the backup. */
static int read_part(struct overlay *layer, const struct disk *disk, uint8_t *data, size_t size, uint64_t at)
{
    if (disk->chunks->blank) {
        memset(data, 0, size);
        return 0;
    }
    int error = chunk_reader_read(layer->parts, disk->chunks->place, data, size, at);
    if (error != 0) {
        __atomic_store_n(&layer->failure, error, __ATOMIC_RELAXED);
    }
    return error;
}

/* Up to the end of the block, or of `size`; how many. With the lock. */
static ssize_t read_piece(struct overlay *layer, struct disk *disk, uint8_t *data, size_t size, uint64_t at)
{
    uint64_t left = BLOCK - at % BLOCK;
    size = size < left ? size : (size_t)left;
    if (is_written(disk, at)) {
        ssize_t got = pread(disk->fd, data, size, (off_t)at);
        return got < 0 ? -errno : got == (ssize_t)size ? got : -EIO;
    }
    int rv = read_part(layer, disk, data, size, at);
    return rv != 0 ? rv : (ssize_t)size;
}

static ssize_t write_piece(struct overlay *layer, struct disk *disk, const uint8_t *data, size_t size, uint64_t at)
{
    uint8_t block[BLOCK];
    uint64_t begin = at / BLOCK * BLOCK, whole = disk->chunks->size_bytes - begin;
    whole = whole < BLOCK ? whole : BLOCK;
    size = size < begin + whole - at ? size : (size_t)(begin + whole - at);
    int rv = 0;
    if (!is_written(disk, at) && size < whole) {
        rv = read_part(layer, disk, block, (size_t)whole, begin);
        rv = rv != 0 ? rv : file_write_at(disk->fd, block, (size_t)whole, begin);
    }
    rv = rv != 0 ? rv : file_write_at(disk->fd, data, size, at);
    if (rv == 0) {
        disk->written[at / BLOCK / 8] |= (uint8_t)(1u << at / BLOCK % 8);
    }
    return rv != 0 ? rv : (ssize_t)size;
}

/* ---- as files ---------------------------------------------------------------------- */

static void *on_init(struct fuse_conn_info *connection, struct fuse_config *config)
{
    (void)connection;
    config->kernel_cache = 1; /* nobody else writes to them */
    return self();
}

static int on_getattr(const char *path, struct stat *status, struct fuse_file_info *file)
{
    const struct disk *disk = find_disk(self(), path);
    (void)file;
    *status = (struct stat){0};
    if (disk == NULL && strcmp(path, "/") != 0) {
        return -ENOENT;
    }
    status->st_mode = disk != NULL ? S_IFREG | 0600 : S_IFDIR | 0700;
    status->st_nlink = disk != NULL ? 1 : 2;
    status->st_size = disk != NULL ? (off_t)disk->chunks->size_bytes : 0;
    return 0;
}

static int on_open(const char *path, struct fuse_file_info *file)
{
    (void)file;
    return find_disk(self(), path) != NULL ? 0 : -ENOENT;
}

static int on_read(const char *path, char *data, size_t size, off_t offset, struct fuse_file_info *file)
{
    struct overlay *layer = self();
    struct disk *disk = find_disk(layer, path);
    size_t done = 0;
    ssize_t got = 0;
    (void)file;
    if (disk == NULL || offset < 0) {
        return disk == NULL ? -ENOENT : -EINVAL;
    }
    uint64_t at = (uint64_t)offset, end = disk->chunks->size_bytes;
    size = at >= end ? 0 : size < end - at ? size : (size_t)(end - at);
    (void)pthread_mutex_lock(&disk->lock);
    while (done < size && (got = read_piece(layer, disk, (uint8_t *)data + done, size - done, at + done)) > 0) {
        done += (size_t)got;
    }
    (void)pthread_mutex_unlock(&disk->lock);
    uint64_t lost_at = lost_scan(data, done, at);
    if (lost_at != LOST_SCAN_NONE) {
        __atomic_store_n(&disk->lost_at, lost_at, __ATOMIC_RELAXED);
        return -EIO;
    }
    return got < 0 ? (int)got : (int)done;
}

static int on_write(const char *path, const char *data, size_t size, off_t offset, struct fuse_file_info *file)
{
    struct overlay *layer = self();
    struct disk *disk = find_disk(layer, path);
    size_t done = 0;
    ssize_t put = 0;
    (void)file;
    if (disk == NULL || offset < 0 || (uint64_t)offset + size > disk->chunks->size_bytes) {
        return disk == NULL ? -ENOENT : -ENOSPC;
    }
    (void)pthread_mutex_lock(&disk->lock);
    while (done < size &&
           (put = write_piece(layer, disk, (const uint8_t *)data + done, size - done, (uint64_t)offset + done)) > 0) {
        done += (size_t)put;
    }
    (void)pthread_mutex_unlock(&disk->lock);
    return put < 0 ? (int)put : (int)done;
}

/* What is flushed is thrown away all the same. */
static int on_fsync(const char *path, int data_only, struct fuse_file_info *file)
{
    (void)path;
    (void)data_only;
    (void)file;
    return 0;
}

static void *serve(void *owner)
{
    struct overlay *layer = owner;
    struct fuse_loop_config config = {.max_idle_threads = THREADS_IDLE};
    (void)fuse_loop_mt(layer->fuse, &config);
    return NULL;
}

/* ---- its life ---------------------------------------------------------------------- */

static void free_all(struct overlay *layer)
{
    for (size_t i = 0; i < layer->count; i++) {
        if (layer->disks[i].fd >= 0) {
            (void)close(layer->disks[i].fd); /* and it is gone */
        }
        free(layer->disks[i].written);
        (void)pthread_mutex_destroy(&layer->disks[i].lock);
    }
    free(layer);
}

static int add_disk(struct overlay *layer, const struct chunks *chunks, const char *scratch)
{
    struct disk *disk = &layer->disks[layer->count++];
    disk->chunks = chunks;
    disk->lost_at = LOST_SCAN_NONE;
    disk->fd = open(scratch, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    int error = errno;
    disk->written = calloc(1, (size_t)(chunks->size_bytes / BLOCK / 8 + 1));
    (void)pthread_mutex_init(&disk->lock, NULL);
    return disk->fd < 0 ? -error : disk->written == NULL ? -ENOMEM : 0;
}

int overlay_open(const char *folder, const struct chunks *disks, size_t count, const char *parts, const char *scratch,
               struct overlay **ret_layer, struct error *err)
{
    static const struct fuse_operations operations = {.init = on_init,
                                                      .getattr = on_getattr,
                                                      .open = on_open,
                                                      .read = on_read,
                                                      .write = on_write,
                                                      .fsync = on_fsync};
    char name[] = "drover-backup", option[] = "-o", options[] = "fsname=drover-backup,allow_other";
    char *arguments[] = {name, option, options, NULL};
    struct fuse_args args = FUSE_ARGS_INIT(3, arguments);
    struct overlay *layer = calloc(1, sizeof(*layer));
    int rv = layer == NULL || count > LIMIT_VM_DISKS + 1 ? -ENOMEM : 0;
    for (size_t i = 0; rv == 0 && i < count; i++) {
        rv = add_disk(layer, &disks[i], scratch);
    }
    if (rv != 0) {
        if (layer != NULL) {
            free_all(layer);
        }
        return error_set(err, rv, "cannot store the test VM's writes in %s: %s", scratch, strerror(-rv));
    }
    (void)snprintf(layer->parts, sizeof(layer->parts), "%s", parts);
    layer->fuse = fuse_new(&args, &operations, sizeof(operations), layer);
    fuse_opt_free_args(&args);
    if (layer->fuse == NULL || fuse_mount(layer->fuse, folder) != 0) {
        if (layer->fuse != NULL) {
            fuse_destroy(layer->fuse);
        }
        free_all(layer);
        return error_set(err, -EIO, "cannot present the backup's disks as files (FUSE)");
    }
    rv = pthread_create(&layer->thread, NULL, serve, layer);
    if (rv != 0) {
        fuse_unmount(layer->fuse);
        fuse_destroy(layer->fuse);
        free_all(layer);
        return error_set(err, -rv, "cannot start a thread");
    }
    *ret_layer = layer;
    return 0;
}

int overlay_failure(const struct overlay *layer)
{
    return __atomic_load_n(&layer->failure, __ATOMIC_RELAXED);
}

int overlay_explain(const struct overlay *layer, int result, struct error *err)
{
    for (size_t i = 0; result != 0 && layer != NULL && i < layer->count; i++) {
        uint64_t lost_at = __atomic_load_n(&layer->disks[i].lost_at, __ATOMIC_RELAXED);
        if (lost_at != LOST_SCAN_NONE) {
            const struct error cause = *err;
            return error_set(err, -EIO,
                             "disk %" PRIu32 " of the backup has a lost block at offset %" PRIu64
                             ": use an older backup (%.160s)",
                             layer->disks[i].chunks->place, lost_at, cause.text);
        }
    }
    return result;
}

void overlay_close(struct overlay *layer)
{
    if (layer != NULL) {
        fuse_exit(layer->fuse);
        fuse_unmount(layer->fuse); /* which ends its threads' waiting */
        (void)pthread_join(layer->thread, NULL);
        fuse_destroy(layer->fuse);
        free_all(layer);
    }
}
