/* SPDX-License-Identifier: Apache-2.0 */
/* Files of UEFI variables: a firmware volume each (UEFI PI 1.7, volume 3, section 3.2.1):
 * 16 zeros, the file system's GUID, the length (8), "_FVH". */
#include "vmm/firmware/vars_store.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/replica/lost_scan.h"
#include "base/write_through.h"
#include "vmm/firmware/flash.h"
#include "vmm/storage/block_disk.h"
#include "vmm/storage/vars_device.h"

#define VOLUME_HEADER    48
#define VOLUME_SIGNATURE 40
#define VOLUME_GUID      16
#define TEMPORARY_SUFFIX ".new"

/* EFI_SYSTEM_NV_DATA_FV_GUID: a volume of variables. */
static const uint8_t variables_guid[16] = {0x8d, 0x2b, 0xf1, 0xff, 0x96, 0x76, 0x8b, 0x4c,
                                           0xa9, 0x85, 0x27, 0x47, 0x07, 0x5b, 0x4f, 0x50};

struct vars_store {
    struct block_disk disk;
    struct write_through writer;
    bool incoming;              /* the guest brings its variables along, so a lost block must not stop its migration */
    char path[LIMIT_PATH_SIZE]; /* after a switch */
};

static int content_judge(const char *path, const char *option, const uint8_t *data, struct error *err)
{
    if (memcmp(data + VOLUME_SIGNATURE, "_FVH", 4) == 0 &&
        memcmp(data + VOLUME_GUID, variables_guid, sizeof(variables_guid)) == 0) {
        return 0;
    }
    return error_set(err, DROVER_EBADINPUT,
                     "%s %s is not a UEFI variable store: specify another file, or remove it to have it recreated",
                     option, path);
}

static int size_judge(const char *path, const char *option, const struct stat *status, struct error *err)
{
    if (!S_ISREG(status->st_mode)) {
        return error_set(err, DROVER_EBADINPUT, "%s %s is not a regular file", option, path);
    }
    uint64_t size = (uint64_t)status->st_size;
    if (size < FLASH_SECTOR_SIZE || size > FLASH_SIZE_MAX || size % FLASH_SECTOR_SIZE != 0) {
        return error_set(err, DROVER_EBADINPUT,
                         "%s %s has %" PRIu64 " bytes, which is invalid for a UEFI variable store: specify another "
                         "file, or remove it to have it recreated",
                         option, path, size);
    }
    return 0;
}

static int all_read(int fd, uint8_t *data, uint64_t size)
{
    for (uint64_t done = 0; done < size;) {
        ssize_t got = pread(fd, data + done, size - done, (off_t)done);
        if (got < 0 && errno == EINTR) {
            continue;
        }
        if (got <= 0) {
            return got < 0 ? -errno : -EIO;
        }
        done += (uint64_t)got;
    }
    return 0;
}

int vars_file_read(const char *path, const char *option, uint8_t **ret_data, uint64_t *ret_size, struct error *err)
{
    CLEANUP(cleanup_fd) int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    struct stat status;
    if (fd < 0 || fstat(fd, &status) < 0) {
        int result = -errno;
        return error_set(err, result, "cannot open %s %s: %s", option, path, err_text(result));
    }
    int result = size_judge(path, option, &status, err);
    if (result < 0) {
        return result;
    }
    uint64_t size = (uint64_t)status.st_size;
    CLEANUP(cleanup_free) uint8_t *data = malloc(size);
    if (data == NULL) {
        return error_set(err, -ENOMEM, "out of memory");
    }
    result = all_read(fd, data, size);
    if (result < 0) {
        return error_set(err, result, "cannot read %s %s: %s", option, path, err_text(result));
    }
    result = content_judge(path, option, data, err);
    if (result == 0) {
        *ret_data = TAKE(data);
        *ret_size = size;
    }
    return result;
}

/* A file appears under its name only when it is whole and durable. */
static int file_make(const char *path, const uint8_t *data, uint64_t size)
{
    char temporary[LIMIT_PATH_SIZE + sizeof(TEMPORARY_SUFFIX)];
    char folder[LIMIT_PATH_SIZE];
    (void)snprintf(temporary, sizeof(temporary), "%s" TEMPORARY_SUFFIX, path);
    (void)snprintf(folder, sizeof(folder), "%s", path);
    CLEANUP(cleanup_fd)
    int fd = open(temporary, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0) {
        return -errno;
    }
    struct write_through writer;
    write_through_init_known(&writer, fd, 0);
    int result = write_through_write(&writer, data, size, 0);
    if (result == 0 && fsync(fd) < 0) {
        result = -errno;
    }
    /* Whoever was faster has made the same. */
    if (result == 0 && link(temporary, path) < 0 && errno != EEXIST) {
        result = -errno;
    }
    (void)unlink(temporary);
    return result < 0 ? result : file_sync_folder(dirname(folder));
}

static void store_close_scope(struct vars_store **store)
{
    vars_store_close(*store);
}

static int extent_judge(const struct vars_store *store, const struct stat *status, uint64_t size, struct error *err)
{
    if (vars_device_is(status)) {
        return store->disk.size_bytes >= size
                   ? 0
                   : error_set(err, DROVER_EBADINPUT,
                               "--vars %s has %" PRIu64 " bytes, but this firmware's store needs %" PRIu64 ": "
                               "specify a larger device",
                               store->disk.path, store->disk.size_bytes, size);
    }
    return store->disk.size_bytes == size
               ? 0
               : error_set(err, DROVER_EBADINPUT,
                           "--vars %s has %" PRIu64 " bytes, but this firmware's store has %" PRIu64 ": specify this "
                           "VM's file, or remove it to have it recreated",
                           store->disk.path, store->disk.size_bytes, size);
}

/* A new device, all zeros where the store begins, is a store that is not made yet. */
static int device_make(struct vars_store *store, const uint8_t *initial, uint64_t size, struct error *err)
{
    static const uint8_t nothing[VOLUME_SIGNATURE + 4];
    CLEANUP(cleanup_free) uint8_t *data = aligned_alloc(FLASH_SECTOR_SIZE, size);
    if (data == NULL) {
        return error_set(err, -ENOMEM, "out of memory");
    }
    int result = all_read(store->disk.fd, data, FLASH_SECTOR_SIZE);
    if (result == 0 && memcmp(data, nothing, sizeof(nothing)) == 0) {
        memcpy(data, initial, size);
        result = vars_store_write(store, 0, data, size);
        result = result == 0 ? vars_store_sync(store) : result;
    }
    return result == 0 ? 0 : error_set(err, result, "cannot create --vars %s: %s", store->disk.path, err_text(result));
}

int vars_store_read(struct vars_store *store, uint64_t size, uint8_t **ret_data, struct error *err)
{
    CLEANUP(cleanup_free) uint8_t *data = aligned_alloc(FLASH_SECTOR_SIZE, size);
    if (data == NULL) {
        return error_set(err, -ENOMEM, "out of memory");
    }
    int result = all_read(store->disk.fd, data, size);
    if (result < 0) {
        return error_set(err, result, "cannot read --vars %s: %s", store->disk.path, err_text(result));
    }
    uint64_t lost_at = lost_scan(data, size, 0);
    if (lost_at != LOST_SCAN_NONE && !store->incoming) {
        return error_set(err, -EIO,
                         "the UEFI variables in %s have a lost block at offset %" PRIu64 ": restore a backup, or see "
                         "'drover disk recover-blocks'",
                         store->disk.path, lost_at);
    }
    result = lost_at == 0 ? 0 : content_judge(store->disk.path, "--vars", data, err);
    if (result == 0) {
        *ret_data = TAKE(data);
    }
    return result;
}

int vars_store_open(const char *path, const uint8_t *initial, uint64_t size, bool unlocked,
                    struct vars_store **ret_store, struct error *err)
{
    struct stat status;
    if (strlen(path) >= LIMIT_PATH_SIZE) {
        return error_set(err, DROVER_EBADINPUT, "--vars: the path is too long");
    }
    int result = access(path, F_OK) == 0 ? 0 : file_make(path, initial, size);
    if (result == 0 && stat(path, &status) < 0) {
        result = -errno;
    }
    if (result < 0) {
        return error_set(err, result, "cannot create --vars %s: %s", path, err_text(result));
    }
    CLEANUP(store_close_scope) struct vars_store *store = calloc(1, sizeof(*store));
    if (store == NULL) {
        return error_set(err, -ENOMEM, "out of memory");
    }
    bool is_file = !vars_device_is(&status);
    if (S_ISREG(status.st_mode) && (uint64_t)status.st_size % FLASH_SECTOR_SIZE != 0) {
        return size_judge(path, "--vars", &status, err);
    }
    store->disk.fd = store->disk.lock_fd = -1;
    store->incoming = unlocked;
    result = block_disk_open_as(&store->disk, "--vars", path, false, false, err);
    if (result < 0) {
        return result;
    }
    write_through_init_known(&store->writer, store->disk.fd, store->disk.is_device ? FLASH_SECTOR_SIZE : 0);
    result = extent_judge(store, &status, size, err);
    result = result < 0 ? result : block_disk_connect(&store->disk, err);
    if (result == 0 && !unlocked) {
        result = vars_store_lock(store, err);
    }
    if (result == 0 && !unlocked && !is_file) {
        result = device_make(store, initial, size, err);
    }
    if (result == 0) {
        *ret_store = TAKE(store);
    }
    return result;
}

void vars_store_close(struct vars_store *store)
{
    if (store == NULL) {
        return;
    }
    write_through_done(&store->writer);
    block_disk_close(&store->disk);
    free(store);
}

int vars_store_lock(struct vars_store *store, struct error *err)
{
    int result = block_disk_lock(&store->disk, err);
    if (result == DROVER_EINUSE) {
        return error_set(err, result, "--vars %s is in use by another VM on this host: each VM needs its own file",
                         store->disk.path);
    }
    return result;
}

int vars_store_switch(struct vars_store *store, struct block_disk *disk, struct error *err)
{
    if (disk->size_bytes < store->disk.size_bytes) {
        return error_set(err, DROVER_EBADINPUT, "%s is smaller than --vars %s", disk->path, store->disk.path);
    }
    write_through_done(&store->writer);
    block_disk_close(&store->disk);
    (void)snprintf(store->path, sizeof(store->path), "%s", disk->path);
    store->disk = *disk;
    store->disk.path = store->path;
    disk->fd = disk->lock_fd = disk->chain_fd = -1;
    write_through_init_known(&store->writer, store->disk.fd, store->disk.is_device ? FLASH_SECTOR_SIZE : 0);
    return vars_store_lock(store, err);
}

int vars_store_broker_set(struct vars_store *store, struct broker *broker, struct error *err)
{
    return block_disk_broker_set(&store->disk, broker, err);
}

int vars_store_unlock(struct vars_store *store, struct error *err)
{
    return block_disk_unlock(&store->disk, err);
}

int vars_store_write(struct vars_store *store, uint64_t offset, const uint8_t *data, size_t size)
{
    CHECK(offset % FLASH_SECTOR_SIZE == 0 && size % FLASH_SECTOR_SIZE == 0);
    CHECK(offset + size <= store->disk.size_bytes);
    return write_through_write(&store->writer, data, size, offset);
}

int vars_store_sync(struct vars_store *store)
{
    return write_through_sync(&store->writer);
}

const struct block_disk *vars_store_disk(const struct vars_store *store)
{
    return store != NULL ? &store->disk : NULL;
}

const char *vars_store_path(const struct vars_store *store)
{
    return store->disk.path;
}
