/* SPDX-License-Identifier: Apache-2.0 */
#include "base/cbw_store.h"

#include <errno.h>
#include <stdatomic.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/file.h"

int cbw_store_layout_init(struct cbw_store_layout *layout, const uint64_t *sizes, size_t count)
{
    uint64_t parts = 0;
    *layout = (struct cbw_store_layout){.count = count};
    if (count == 0 || count > CBW_STORE_DISKS_MAX) {
        return DROVER_EBADINPUT;
    }
    for (size_t i = 0; i < count; i++) {
        if (sizes[i] == 0 || sizes[i] > CBW_STORE_BYTES_MAX) {
            return DROVER_EBADINPUT;
        }
        layout->disks[i] = (struct cbw_store_disk){.size_bytes = sizes[i], .first = parts};
        parts += (cbw_store_parts(sizes[i]) + 7) / 8 * 8;
    }
    layout->slots_at = (CBW_STORE_HEAD_BYTES + parts / 8 + CBW_STORE_PART_BYTES - 1) / CBW_STORE_PART_BYTES * CBW_STORE_PART_BYTES;
    layout->data_at = (layout->slots_at + parts * sizeof(uint32_t) + CBW_STORE_PART_BYTES - 1) / CBW_STORE_PART_BYTES * CBW_STORE_PART_BYTES;
    return 0;
}

/* What lies behind the end of the file is a hole, too. */
static int read_file(int fd, uint8_t *data, size_t size, uint64_t at)
{
    ssize_t got = file_read_most_at(fd, data, size, at);
    if (got < 0) {
        return (int)got;
    }
    memset(data + got, 0, size - (size_t)got);
    return 0;
}

static int read_part(const struct cbw_store_layout *layout, int fd, size_t disk, uint64_t part, uint64_t within, uint8_t *data, size_t size)
{
    uint32_t slot = 0;
    int rv = read_file(fd, (uint8_t *)&slot, sizeof(slot), cbw_store_slot_at(layout, disk, part));
    if (rv == 0 && slot == CBW_STORE_ZEROS) {
        memset(data, 0, size);
        return 0;
    }
    return rv != 0 ? rv : read_file(fd, data, size, layout->data_at + (uint64_t)slot * CBW_STORE_PART_BYTES + within);
}

int cbw_store_mend(const struct cbw_store_layout *layout, int fd, size_t disk, uint8_t *data, size_t size, uint64_t at)
{
    uint8_t bits = 0, ended = 0;
    uint64_t end = layout->disks[disk].size_bytes, left = at < end ? end - at : 0;
    int rv = 0;
    size = left < size ? (size_t)left : size;
    /* A part gets its bit before its new content reaches the disk: so the bit is read after the disk was. */
    atomic_thread_fence(memory_order_seq_cst);
    for (size_t done = 0; rv == 0 && done < size;) {
        uint64_t part = (at + done) / CBW_STORE_PART_BYTES, within = (at + done) % CBW_STORE_PART_BYTES;
        size_t piece = CBW_STORE_PART_BYTES - within < size - done ? (size_t)(CBW_STORE_PART_BYTES - within) : size - done;
        rv = read_file(fd, &bits, 1, cbw_store_bits_at(layout, disk, part));
        if (rv == 0 && (bits & 1u << part % 8) != 0) {
            rv = read_part(layout, fd, disk, part, within, data + done, piece);
        }
        done += piece;
    }
    rv = rv != 0 ? rv : read_file(fd, &ended, 1, 0);
    return rv != 0 ? rv : ended != 0 ? -ESTALE : 0;
}
