/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/history/history_file.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <zlib.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "base/file.h"
#include "consensus/state/record.h"

#define MAGIC 0x44525648u

enum { AT_VERSION = 4, AT_HEAD_SIZE = 8, AT_BODY_SIZE = 12, AT_CRC = 16, AT_HEAD = 20 };

static uint32_t number_at(const uint8_t *data, size_t offset)
{
    uint32_t value;
    memcpy(&value, data + offset, sizeof(value));
    return be32toh(value);
}

static uint32_t checksum(const uint8_t *data, size_t head_size)
{
    return (uint32_t)crc32_z(crc32_z(0, data, AT_CRC), data + AT_HEAD, head_size);
}

int history_file_encode(const Drover__HistoryHead *head, const void *body, size_t size, struct buffer *out)
{
    size_t head_size = drover__history_head__get_packed_size(head);
    if (size > HISTORY_BODY_BYTES_MAX || head_size > HISTORY_FILE_BYTES_MAX) {
        return DROVER_ELIMIT;
    }
    uLongf packed_size = compressBound(size);
    int rv = buffer_reserve(out, AT_HEAD + head_size + packed_size);
    if (rv != 0) {
        return rv;
    }
    uint8_t *data = out->data + out->size;
    const uint32_t numbers[] = {htobe32(MAGIC), htobe32(HISTORY_FILE_VERSION), htobe32((uint32_t)head_size),
                                htobe32((uint32_t)size)};
    memcpy(data, numbers, sizeof(numbers));
    (void)drover__history_head__pack(head, data + AT_HEAD); /* its size is known */
    const uint32_t crc = htobe32(checksum(data, head_size));
    memcpy(data + AT_CRC, &crc, sizeof(crc));
    if (compress2(data + AT_HEAD + head_size, &packed_size, body, size, Z_BEST_SPEED) != Z_OK) {
        return -ENOMEM;
    }
    if (AT_HEAD + head_size + packed_size > HISTORY_FILE_BYTES_MAX) {
        return DROVER_ELIMIT;
    }
    out->size += AT_HEAD + head_size + packed_size;
    return 0;
}

static int check(const uint8_t *data, size_t size)
{
    if (size < AT_HEAD || number_at(data, 0) != MAGIC) {
        return DROVER_EMALFORMED;
    }
    if (number_at(data, AT_VERSION) != HISTORY_FILE_VERSION) {
        return DROVER_EVERSION;
    }
    size_t head_size = number_at(data, AT_HEAD_SIZE);
    bool fits = head_size <= size - AT_HEAD && number_at(data, AT_BODY_SIZE) <= HISTORY_BODY_BYTES_MAX;
    return fits && number_at(data, AT_CRC) == checksum(data, head_size) ? 0 : DROVER_EMALFORMED;
}

int history_file_head(const void *data, size_t size, Drover__HistoryHead **ret_head)
{
    int rv = check(data, size);
    return rv != 0 ? rv
                   : record_unpack(&drover__history_head__descriptor, (const uint8_t *)data + AT_HEAD,
                                   number_at(data, AT_HEAD_SIZE), ret_head);
}

int history_file_body(const void *data, size_t size, struct buffer *out)
{
    int rv = check(data, size);
    rv = rv != 0 ? rv : buffer_reserve(out, (size_t)number_at(data, AT_BODY_SIZE) + 1);
    if (rv != 0) {
        return rv;
    }
    size_t begin = AT_HEAD + (size_t)number_at(data, AT_HEAD_SIZE);
    uLongf body_size = number_at(data, AT_BODY_SIZE);
    int done = uncompress(out->data + out->size, &body_size, (const uint8_t *)data + begin, size - begin);
    if (done != Z_OK || body_size != number_at(data, AT_BODY_SIZE)) {
        return done == Z_MEM_ERROR ? -ENOMEM : DROVER_EMALFORMED;
    }
    out->size += body_size;
    return 0;
}

/* ---- on the disk ---- */

/* The next `size` bytes. */
static int read_more(int fd, uint64_t size, struct buffer *out)
{
    int rv = size > HISTORY_FILE_BYTES_MAX ? DROVER_EMALFORMED : buffer_reserve(out, size + 1);
    rv = rv != 0 ? rv : file_read_all(fd, out->data + out->size, size);
    out->size += rv == 0 ? size : 0;
    return rv == -ENODATA ? DROVER_EMALFORMED : rv;
}

int history_file_read(const char *path, struct buffer *out)
{
    struct stat status;
    CLEANUP(cleanup_fd) int fd = open(path, O_RDONLY | O_CLOEXEC);
    return fd < 0 || fstat(fd, &status) != 0 ? -errno : read_more(fd, (uint64_t)status.st_size, out);
}

int history_file_read_head(const char *path, Drover__HistoryHead **ret_head, uint64_t *ret_file_bytes)
{
    struct stat status;
    CLEANUP(buffer_done) struct buffer begin = {0};
    CLEANUP(cleanup_fd) int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &status) != 0) {
        return -errno;
    }
    int rv = read_more(fd, AT_HEAD, &begin);
    rv = rv != 0 ? rv : read_more(fd, number_at(begin.data, AT_HEAD_SIZE), &begin);
    rv = rv != 0 ? rv : history_file_head(begin.data, begin.size, ret_head);
    if (rv == 0) {
        *ret_file_bytes = (uint64_t)status.st_size;
    }
    return rv;
}

int history_file_write(const char *folder, const char *path, const struct buffer *file)
{
    struct statvfs room;
    if ((mkdir(folder, 0700) != 0 && errno != EEXIST) || statvfs(folder, &room) != 0) {
        return -errno;
    }
    if ((uint64_t)room.f_bavail * room.f_frsize < HISTORY_FREE_BYTES) {
        return DROVER_ENOSPACE;
    }
    return file_replace(path, file->data, file->size, 0600, FILE_FOR_GOOD);
}
