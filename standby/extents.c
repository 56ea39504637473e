/* SPDX-License-Identifier: Apache-2.0 */
#include "standby/extents.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/err.h"
#include "base/file.h"

#define ZEROS      (UINT32_C(1) << 31)
#define DIRECT_MIN (256u << 10) /* smaller extents would each wait for the disk */
#define RUN_MAX    (UINT32_C(1) << 30)

static uint32_t length_at(const uint8_t *run)
{
    uint32_t length = 0;
    memcpy(&length, run + sizeof(uint64_t), sizeof(length));
    return be32toh(length);
}

bool extents_add(struct extents *runs, uint64_t offset, const uint8_t *data, uint32_t size)
{
    uint32_t before = runs->size > 0 ? length_at(runs->data + runs->last) : 0, mark = data == NULL ? ZEROS : 0;
    bool goes_on = runs->size > 0 && runs->end == offset && (before & ZEROS) == mark && (before & ~ZEROS) < RUN_MAX;
    if (runs->size + EXTENTS_HEAD_BYTES + (data != NULL ? size : 0) > sizeof(runs->data)) {
        return false;
    }
    if (!goes_on) {
        uint64_t where = htobe64(offset);
        runs->last = runs->size;
        memcpy(runs->data + runs->size, &where, sizeof(where));
        runs->size += EXTENTS_HEAD_BYTES;
    }
    uint32_t length = htobe32((goes_on ? before : mark) + size);
    memcpy(runs->data + runs->last + sizeof(uint64_t), &length, sizeof(length));
    if (data != NULL) {
        memcpy(runs->data + runs->size, data, size);
        runs->size += size;
    }
    runs->end = offset + size;
    return true;
}

int extents_write_one(const struct extents_disk *disk, int direct_fd, uint64_t offset, const uint8_t *data, size_t size)
{
    static _Alignas(EXTENTS_BLOCK) uint8_t aligned[EXTENTS_BYTES];
    if (direct_fd < 0 || size < DIRECT_MIN || size > sizeof(aligned) ||
        ((disk->head + offset) | size) % EXTENTS_BLOCK != 0) {
        return file_write_at(disk->fd, data, size, disk->head + offset);
    }
    data = (uintptr_t)data % EXTENTS_BLOCK == 0 ? data : memcpy(aligned, data, size);
    return file_write_at(direct_fd, data, size, disk->head + offset);
}

int extents_reopen_direct(int fd, int flags)
{
    char path[32];
    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
    return open(path, flags | O_DIRECT | O_CLOEXEC);
}

int extents_write(const uint8_t *data, size_t size, const struct extents_disk *disk, uint64_t from, uint64_t to,
                  uint64_t *changed)
{
    return extents_write_direct(data, size, disk, -1, from, to, changed);
}

int extents_write_direct(const uint8_t *data, size_t size, const struct extents_disk *disk, int direct_fd,
                         uint64_t from, uint64_t to, uint64_t *changed)
{
    int rv = to <= disk->size ? 0 : DROVER_EMALFORMED;
    uint64_t least = 0;
    for (size_t at = 0; rv == 0 && at < size;) {
        uint64_t offset = 0;
        if (size - at < EXTENTS_HEAD_BYTES) {
            return DROVER_EMALFORMED;
        }
        memcpy(&offset, data + at, sizeof(offset));
        offset = be64toh(offset);
        uint32_t length = length_at(data + at) & ~ZEROS, bytes = (length_at(data + at) & ZEROS) != 0 ? 0 : length;
        at += EXTENTS_HEAD_BYTES;
        if (offset < least || offset > to || length == 0 || length > to - offset || bytes > size - at) {
            return DROVER_EMALFORMED;
        }
        least = offset + length;
        uint64_t begin = offset > from ? offset : from;
        if (begin < least && bytes == 0) {
            rv = extents_zero(disk, begin, least - begin);
        } else if (begin < least) {
            rv = extents_write_one(disk, direct_fd, begin, data + at + (begin - offset), least - begin);
            *changed += least - begin;
        }
        at += bytes;
    }
    return rv;
}

int extents_read(const struct extents_disk *disk, uint64_t offset, uint8_t *ret_data, size_t size)
{
    size_t there = disk->fd < 0 || offset >= disk->size ? 0
                   : disk->size - offset < size         ? (size_t)(disk->size - offset)
                                                        : size;
    memset(ret_data + there, 0, size - there);
    /* The end of the file must not look like -ENODATA, which is a medium error. */
    ssize_t got = file_read_most_at(disk->fd, ret_data, there, disk->head + offset);
    return got < 0 ? (int)got : (size_t)got < there ? -EIO : 0;
}

/* A pool takes back only whole chunks, and promises nothing: so what is left is looked at. */
int extents_zero(const struct extents_disk *disk, uint64_t offset, uint64_t size)
{
    static uint8_t data[EXTENTS_SUMMED];
    uint64_t range[2] = {disk->head + offset, size};
    int rv = 0;
    if (size >= EXTENTS_SUMMED) {
        (void)ioctl(disk->fd, BLKDISCARD, range);
    }
    for (uint64_t done = 0, part = 0; rv == 0 && done < size; done += part) {
        part = sizeof(data) - (range[0] + done) % sizeof(data); /* a write into the next chunk would take that again */
        part = part < size - done ? part : size - done;
        rv = extents_read(disk, offset + done, data, part);
        if (rv == 0 && !file_is_zero(data, part)) {
            memset(data, 0, part);
            rv = file_write_at(disk->fd, data, part, disk->head + offset + done);
        }
    }
    return rv;
}

void extents_sum(const uint8_t data[EXTENTS_SUMMED], uint8_t ret_sum[EXTENTS_SUM_SIZE])
{
    uint8_t sum[SHA256_DIGEST_LENGTH] = {0};
    if (!file_is_zero(data, EXTENTS_SUMMED) && SHA256(data, EXTENTS_SUMMED, sum) == NULL) {
        _exit(1); /* no memory: any sum would hide a difference */
    }
    memcpy(ret_sum, sum, EXTENTS_SUM_SIZE);
}
