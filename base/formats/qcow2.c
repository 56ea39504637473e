/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The format is in QEMU's docs/interop/qcow2. A new image has these clusters:
 *
 *   0 header, backing format, backing name | 1 refcount table | 2 refcount block | 3... first-level table
 */
#include "base/formats/qcow2.h"

#include <endian.h>
#include <errno.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/file.h"

#define MAGIC_AND_VERSION UINT64_C(0x514649fb00000003)
#define BACKING_FORMAT    0xe2792acau
#define BLOCK_BYTES       4096u
#define OFFSET_MASK       UINT64_C(0x00ffffffffff0000)
#define ENTRY_ZERO        UINT64_C(1)
#define ENTRY_COMPRESSED  (UINT64_C(1) << 62)
#define TABLE_SPAN_BYTES  (QCOW2_TABLE_ENTRIES * QCOW2_CLUSTER_BYTES)

enum {
    AT_BACKING_OFFSET = 8,
    AT_BACKING_SIZE = 16,
    AT_CLUSTER_BITS = 20,
    AT_SIZE = 24,
    AT_TABLE_COUNT = 36,
    AT_TABLES = 40,
    AT_REFCOUNTS = 48,
    AT_REFCOUNT_CLUSTERS = 56,
    AT_INCOMPATIBLE = 72,
    AT_REFCOUNT_ORDER = 96,
    AT_HEADER_SIZE = 100,
    AT_EXTENSIONS = 104,
    AT_BACKING_NAME = 128,
};

static void put(uint8_t *at, unsigned size, uint64_t value)
{
    for (unsigned i = size; i > 0; i--, value >>= 8) {
        at[i - 1] = (uint8_t)value;
    }
}

static uint64_t get(const uint8_t *at, unsigned size)
{
    uint64_t value = 0;
    for (unsigned i = 0; i < size; i++) {
        value = value << 8 | at[i];
    }
    return value;
}

static uint64_t count_units(uint64_t bytes, uint64_t unit)
{
    return (bytes + unit - 1) / unit;
}

static int put_backing(uint8_t *header, const char *backing)
{
    uint64_t offset = get(header + AT_BACKING_OFFSET, 8);
    size_t size = strlen(backing);
    if (offset < AT_EXTENSIONS || offset >= BLOCK_BYTES || size >= BLOCK_BYTES - offset) {
        return DROVER_EMALFORMED;
    }
    memcpy(header + offset, backing, size + 1);
    put(header + AT_BACKING_SIZE, 4, size);
    return 0;
}

static int write_durably(int fd, const uint8_t *data, size_t size)
{
    int rv = file_write_at(fd, data, size, 0);
    return rv == 0 && fsync(fd) != 0 ? -errno : rv;
}

int qcow2_create(int fd, uint64_t size_bytes, const char *backing)
{
    if (size_bytes == 0 || size_bytes > QCOW2_SIZE_MAX) {
        return DROVER_ELIMIT;
    }
    uint64_t table_count = count_units(size_bytes, TABLE_SPAN_BYTES);
    uint64_t cluster_count = 3 + count_units(table_count * 8, QCOW2_CLUSTER_BYTES);
    CLEANUP(cleanup_free) uint8_t *data = calloc(cluster_count, QCOW2_CLUSTER_BYTES);
    if (data == NULL) {
        return -ENOMEM;
    }
    put(data, 8, MAGIC_AND_VERSION);
    put(data + AT_CLUSTER_BITS, 4, 16);
    put(data + AT_SIZE, 8, size_bytes);
    put(data + AT_TABLE_COUNT, 4, table_count);
    put(data + AT_TABLES, 8, 3 * QCOW2_CLUSTER_BYTES);
    put(data + AT_REFCOUNTS, 8, QCOW2_CLUSTER_BYTES);
    put(data + AT_REFCOUNT_CLUSTERS, 4, 1);
    put(data + AT_REFCOUNT_ORDER, 4, 4);
    put(data + AT_HEADER_SIZE, 4, AT_EXTENSIONS);
    put(data + QCOW2_CLUSTER_BYTES, 8, 2 * QCOW2_CLUSTER_BYTES);
    for (uint64_t i = 0; i < cluster_count; i++) {
        put(data + 2 * QCOW2_CLUSTER_BYTES + 2 * i, 2, 1);
    }
    int rv = 0;
    if (backing[0] != '\0') {
        put(data + AT_EXTENSIONS, 4, BACKING_FORMAT);
        put(data + AT_EXTENSIONS + 4, 4, strlen("qcow2"));
        memcpy(data + AT_EXTENSIONS + 8, "qcow2", sizeof("qcow2"));
        put(data + AT_BACKING_OFFSET, 8, AT_BACKING_NAME);
        rv = put_backing(data, backing);
    }
    return rv != 0 ? rv : write_durably(fd, data, cluster_count * QCOW2_CLUSTER_BYTES);
}

/* Reads whole blocks, of which `size` bytes must exist. */
static int read_blocks(int fd, void *ret_data, size_t size, uint64_t offset)
{
    ssize_t got = TEMP_FAILURE_RETRY(pread(fd, ret_data, count_units(size, BLOCK_BYTES) * BLOCK_BYTES, (off_t)offset));
    return got < 0 ? -errno : (size_t)got < size ? DROVER_EMALFORMED : 0;
}

static int read_header(int fd, uint8_t ret_header[BLOCK_BYTES])
{
    int rv = read_blocks(fd, ret_header, BLOCK_BYTES, 0);
    if (rv == 0 && (get(ret_header, 8) != MAGIC_AND_VERSION || get(ret_header + AT_CLUSTER_BITS, 4) != 16 ||
                    get(ret_header + AT_INCOMPATIBLE, 8) != 0 || get(ret_header + AT_SIZE, 8) - 1 >= QCOW2_SIZE_MAX)) {
        return DROVER_EMALFORMED;
    }
    return rv;
}

int qcow2_set_backing(int fd, const char *backing)
{
    _Alignas(BLOCK_BYTES) uint8_t header[BLOCK_BYTES] = {0};
    int rv = read_header(fd, header);
    rv = rv != 0 ? rv : put_backing(header, backing);
    return rv != 0 ? rv : write_durably(fd, header, sizeof(header));
}

int qcow2_init(struct qcow2 *image, int fd)
{
    _Alignas(BLOCK_BYTES) uint8_t header[BLOCK_BYTES] = {0};
    int rv = read_header(fd, header);
    if (rv != 0) {
        return rv;
    }
    uint64_t size_bytes = get(header + AT_SIZE, 8), offset = get(header + AT_TABLES, 8);
    uint64_t count = count_units(size_bytes, TABLE_SPAN_BYTES);
    if (count > get(header + AT_TABLE_COUNT, 4) || (offset & ~OFFSET_MASK) != 0) {
        return DROVER_EMALFORMED;
    }
    CLEANUP(cleanup_free)
    uint64_t *tables = aligned_alloc(BLOCK_BYTES, count_units(count * 8, BLOCK_BYTES) * BLOCK_BYTES);
    rv = tables == NULL ? -ENOMEM : read_blocks(fd, tables, count * 8, offset);
    if (rv == 0) {
        *image = (struct qcow2){.size_bytes = size_bytes, .fd = fd, .table_count = count, .tables = TAKE(tables)};
    }
    return rv;
}

void qcow2_done(struct qcow2 *image)
{
    free(image->tables);
    *image = (struct qcow2){0};
}

bool qcow2_has_table(const struct qcow2 *image, uint64_t index)
{
    return index < image->table_count && (be64toh(image->tables[index]) & OFFSET_MASK) != 0;
}

int qcow2_read_table(const struct qcow2 *image, uint64_t index, uint8_t clusters[QCOW2_TABLE_ENTRIES])
{
    if (!qcow2_has_table(image, index)) {
        return 0;
    }
    _Alignas(BLOCK_BYTES) uint64_t entries[QCOW2_TABLE_ENTRIES] = {0};
    int rv = read_blocks(image->fd, entries, sizeof(entries), be64toh(image->tables[index]) & OFFSET_MASK);
    for (unsigned i = 0; rv == 0 && i < QCOW2_TABLE_ENTRIES; i++) {
        uint64_t entry = be64toh(entries[i]);
        if (entry != 0) {
            clusters[i] =
                (entry & (ENTRY_ZERO | ENTRY_COMPRESSED)) == ENTRY_ZERO ? QCOW2_CLUSTER_ZERO : QCOW2_CLUSTER_DATA;
        }
    }
    return rv;
}
