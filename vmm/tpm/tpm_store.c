/* SPDX-License-Identifier: Apache-2.0 */
#include "vmm/tpm/tpm_store.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zlib.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/replica/lost_scan.h"
#include "base/replica/lost_sector.h"
#include "base/write_through.h"
#include "proto/machine.h"
#include "vmm/storage/block_disk.h"
#include "vmm/storage/vars_device.h"

#define MAGIC     "DroverTP"
#define VERSION   1u
#define HEAD_SIZE 4096u
#define CRC_AT    24u
#define ID_AT     28u
#define PLACES    2u
#define DATA_MAX  (TPM_STORE_PLACE_SIZE - HEAD_SIZE)

struct tpm_store {
    char path[LIMIT_PATH_SIZE + sizeof(TPM_STORE_SUFFIX)];
    char id[TPM_ID_SIZE];
    int fd;
    struct write_through writer;
    uint64_t offset;
    uint64_t written;               /* how often; 0: not looked yet */
    uint64_t lost_at, lost_written; /* a lost sector, and the newest state that it may belong to; 0: none */
};

static uint64_t get(const uint8_t *at, unsigned bytes)
{
    uint64_t value = 0;
    for (unsigned i = 0; i < bytes; i++) {
        value = value << 8 | at[i];
    }
    return value;
}

static int read_at(const struct tpm_store *store, uint64_t offset, uint8_t *data, size_t size)
{
    memset(data, 0, size); /* a new file is short */
    int rv = write_through_read(&store->writer, data, size, store->offset + offset);
    return rv == -ENODATA ? 0 : rv;
}

static uint32_t crc_of(const uint8_t *head, const uint8_t *data, size_t size)
{
    return (uint32_t)crc32(crc32(crc32(0, head, CRC_AT), head + ID_AT, TPM_ID_SIZE), data, (uInt)size);
}

static bool is_own(const struct tpm_store *store, const uint8_t *head)
{
    return store->id[0] == '\0' || head[ID_AT] == '\0' ||
           strncmp((const char *)head + ID_AT, store->id, TPM_ID_SIZE) == 0;
}

static void note_lost(struct tpm_store *store, const uint8_t *data, size_t size, uint64_t offset, uint64_t written)
{
    uint64_t at = lost_scan(data, size, store->offset + offset);
    if (at != LOST_SCAN_NONE && written > store->lost_written) {
        store->lost_at = at;
        store->lost_written = written;
    }
}

/* `*ret_written` is 0 if the place holds nothing whole; `*ret_used`: it holds something. */
static int place_read(struct tpm_store *store, unsigned place, struct buffer *out, uint64_t *ret_written,
                      bool *ret_used)
{
    uint8_t head[HEAD_SIZE];
    *ret_written = 0;
    int rv = read_at(store, place * TPM_STORE_PLACE_SIZE, head, sizeof(head));
    note_lost(store, head, LOST_SECTOR_BYTES, place * TPM_STORE_PLACE_SIZE, UINT64_MAX); /* the rest is padding */
    *ret_used = rv == 0 && memcmp(head, MAGIC, 8) == 0 && is_own(store, head);
    size_t size = (size_t)get(head + 12, 4);
    if (!*ret_used || get(head + 8, 4) != VERSION || size == 0 || size > DATA_MAX) {
        return rv;
    }
    out->size = 0;
    size_t whole = (size + LOST_SECTOR_BYTES - 1) / LOST_SECTOR_BYTES * LOST_SECTOR_BYTES;
    rv = buffer_reserve(out, whole);
    rv = rv == 0 ? read_at(store, place * TPM_STORE_PLACE_SIZE + HEAD_SIZE, out->data, whole) : rv;
    if (rv == 0 && crc_of(head, out->data, size) == get(head + CRC_AT, 4)) {
        out->size = size;
        *ret_written = get(head + 16, 8);
    } else if (rv == 0) {
        note_lost(store, out->data, whole, place * TPM_STORE_PLACE_SIZE + HEAD_SIZE, get(head + 16, 8));
    }
    return rv;
}

static int find_last(struct tpm_store *store, struct buffer *ret_last, bool *ret_used)
{
    *ret_used = false;
    store->written = store->lost_written = 0;
    for (unsigned place = 0; place < PLACES; place++) {
        CLEANUP(buffer_done) struct buffer data = {0};
        uint64_t written = 0;
        bool used = false;
        int rv = place_read(store, place, &data, &written, &used);
        if (rv != 0) {
            return rv;
        }
        *ret_used |= used;
        if (written > store->written) {
            struct buffer older = *ret_last;
            *ret_last = data;
            data = older; /* freed */
            store->written = written;
        }
    }
    return 0;
}

int tpm_store_read(struct tpm_store *store, struct buffer *out, struct error *err)
{
    CLEANUP(buffer_done) struct buffer last = {0};
    bool used = false;
    int rv = find_last(store, &last, &used);
    if (rv == 0 && store->lost_written > store->written) { /* unlike a torn write, that state was acknowledged */
        return error_set(err, -EIO,
                         "the TPM state in %s has a lost block at offset %" PRIu64 ": restore a backup, or see "
                         "'drover disk recover-blocks'",
                         store->path, store->lost_at);
    }
    if (rv == 0 && used && store->written == 0) {
        return error_set(err, DROVER_EMALFORMED,
                         "the TPM state in %s is damaged: roll back to a snapshot or restore a backup. Another "
                         "--tpm-id creates a new TPM, and BitLocker then asks for its recovery key",
                         store->path);
    }
    rv = rv == 0 && last.size > 0 ? buffer_append(out, last.data, last.size) : rv;
    return rv == 0 ? 0 : error_set(err, rv, "cannot read the TPM state in %s: %s", store->path, err_text(rv));
}

int tpm_store_write(struct tpm_store *store, const uint8_t *data, size_t size)
{
    uint8_t head[HEAD_SIZE] = MAGIC;
    CLEANUP(buffer_done) struct buffer numbers = {0};
    int rv = 0;
    if (size > DATA_MAX) {
        return -EFBIG;
    }
    if (store->written == 0) { /* another host has written it before the VM came here */
        CLEANUP(buffer_done) struct buffer last = {0};
        bool used;
        rv = find_last(store, &last, &used);
    }
    uint64_t written = store->written + 1, place = written % PLACES * TPM_STORE_PLACE_SIZE;
    rv = rv != 0 ? rv : buffer_append_u32(&numbers, VERSION);
    rv = rv != 0 ? rv : buffer_append_u32(&numbers, (uint32_t)size);
    rv = rv != 0 ? rv : buffer_append_u64(&numbers, written);
    if (rv != 0) {
        return rv;
    }
    memcpy(head + 8, numbers.data, numbers.size);
    memcpy(head + ID_AT, store->id, sizeof(store->id));
    uint32_t crc = crc_of(head, data, size);
    for (unsigned i = 0; i < 4; i++) {
        head[CRC_AT + i] = (uint8_t)(crc >> (24 - 8 * i));
    }
    rv = write_through_write(&store->writer, data, size, store->offset + place + HEAD_SIZE);
    rv = rv != 0 ? rv : write_through_write(&store->writer, head, sizeof(head), store->offset + place);
    rv = rv != 0 ? rv : write_through_sync(&store->writer);
    store->written = rv == 0 ? written : store->written;
    return rv;
}

int tpm_store_open(const char *vars, const char *id, struct tpm_store **ret_store, struct error *err)
{
    struct stat status;
    struct tpm_store *store = calloc(1, sizeof(*store));
    if (store == NULL) {
        return error_set(err, -ENOMEM, "out of memory");
    }
    bool in_device = stat(vars, &status) == 0 && vars_device_is(&status);
    (void)snprintf(store->path, sizeof(store->path), "%s%s", vars, in_device ? "" : TPM_STORE_SUFFIX);
    (void)snprintf(store->id, sizeof(store->id), "%s", id != NULL ? id : "");
    store->offset = in_device ? TPM_STORE_OFFSET : 0;
    store->fd = open(store->path, O_RDWR | O_CLOEXEC | (in_device ? 0 : O_CREAT), 0600);
    int rv = store->fd < 0 ? -errno : write_through_init(&store->writer, store->fd);
    off_t end = rv == 0 && in_device ? lseek(store->fd, 0, SEEK_END) : 0;
    if (rv == 0 && in_device && (uint64_t)end < TPM_STORE_OFFSET + PLACES * TPM_STORE_PLACE_SIZE) {
        rv = error_set(err, DROVER_EBADINPUT, "--vars %s is too small for the TPM state: it needs 3 MiB", vars);
    } else if (rv != 0) {
        (void)error_set(err, rv, "cannot open the TPM state %s: %s", store->path, err_text(rv));
    }
    if (rv != 0) {
        tpm_store_close(store);
        return rv;
    }
    *ret_store = store;
    return 0;
}

int tpm_store_switch(struct tpm_store *store, const struct block_disk *disk, struct error *err)
{
    if (store->offset == 0) {
        return error_set(err, DROVER_EBADINPUT, "the TPM state in %s is a file of its own, which cannot move",
                         store->path);
    }
    int fd = dup(disk->fd);
    if (fd < 0) {
        return error_set(err, -errno, "cannot open the TPM state %s: %s", disk->path, err_text(-errno));
    }
    write_through_done(&store->writer);
    cleanup_fd(&store->fd);
    store->fd = fd;
    write_through_init_known(&store->writer, fd, disk->is_device ? BLOCK_DISK_ALIGN_MAX : 0);
    (void)snprintf(store->path, sizeof(store->path), "%s", disk->path);
    return 0;
}

const char *tpm_store_path(const struct tpm_store *store)
{
    return store->path;
}

void tpm_store_close(struct tpm_store *store)
{
    if (store != NULL) {
        write_through_done(&store->writer);
        cleanup_fd(&store->fd);
        free(store);
    }
}
