/* SPDX-License-Identifier: Apache-2.0 */
#include "standby/repair/repair_search.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "standby/repair/repair_device.h"
#include "storage/disk/disk_task.h"
#include "storage/drbd/drbd_metadata.h"

#define RECORD_SIZE  8192
#define RECORDS_MAX  1000000u
#define SECTORS_MAX  (UINT64_C(1) << 48)
#define FAILURES_MAX 64u /* that could not be repaired, in one scan */

/* struct al_transaction_on_disk in the kernel's drbd_actlog.c: a header, the updated extents, and then a part of all. */
#define LOG_FIRST_EXTENT 41u
#define LOG_EXTENT_BYTES (UINT64_C(4) << 20)

/* See drbd_report_io_error() for a guest's request, and drbd_peer_request_endio() for all others. read_gate.c adds its own. */
bool repair_search_parse(const char *line, uint32_t minor, uint64_t *ret_offset)
{
    char device[24];
    (void)snprintf(device, sizeof(device), " drbd%" PRIu32 ": ", minor);
    const char *text = strstr(line, device);
    const char *key = text != NULL && strstr(text, ": error=") != NULL ? " s=" : " IO error sector ";
    const char *number = text != NULL ? strstr(text, key) : NULL;
    char *end = NULL;
    uint64_t sector = number != NULL ? strtoull(number + strlen(key), &end, 10) : SECTORS_MAX;
    if (sector >= SECTORS_MAX || end == number + strlen(key)) {
        return false;
    }
    *ret_offset = sector * LOST_SECTOR_BYTES;
    return true;
}

size_t repair_search_log(uint32_t minor, uint64_t ret_offsets[REPAIR_SEARCH_MAX])
{
    char record[RECORD_SIZE];
    size_t count = 0;
    CLEANUP(cleanup_fd) int fd = open("/dev/kmsg", O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    for (unsigned i = 0; fd >= 0 && i < RECORDS_MAX; i++) {
        uint64_t offset = 0;
        ssize_t got = read(fd, record, sizeof(record) - 1);
        if (got == 0 || (got < 0 && errno != EPIPE)) { /* EPIPE: the next record was overwritten */
            break;
        }
        record[got > 0 ? got : 0] = '\0';
        bool is_new = repair_search_parse(record, minor, &offset);
        for (size_t k = 0; is_new && k < count && k < REPAIR_SEARCH_MAX; k++) {
            is_new = ret_offsets[k] != offset;
        }
        if (is_new) {
            ret_offsets[count++ % REPAIR_SEARCH_MAX] = offset;
        }
    }
    return count < REPAIR_SEARCH_MAX ? count : REPAIR_SEARCH_MAX;
}

struct scan {
    const struct repair_device *device;
    repair_search_found found;
    void *owner;
    unsigned failures;
    bool ended;
};

static void scan_range(struct scan *scan, uint64_t begin, uint64_t end)
{
    static struct repair_chunk buffer; /* large; one thread */
    const struct repair_reader *reader = &scan->device->reader;
    for (uint64_t at = begin; !scan->ended && at < end; at += sizeof(buffer.data)) {
        if (reader->read(reader->owner, at, buffer.data,
                         end - at < sizeof(buffer.data) ? end - at : sizeof(buffer.data)) != 0) {
            scan->ended = scan->found(scan->owner, at) || ++scan->failures == FAILURES_MAX;
        }
    }
}

/* A write that waits has its extent in DRBD's activity log, most likely among the latest updates. These are only hints. */
bool repair_search_active(const struct repair_device *device, repair_search_found found, void *owner)
{
    static struct drbd_metadata metadata;
    struct scan scan = {.device = device, .found = found, .owner = owner};
    if (pread(device->volume.fd, &metadata, sizeof(metadata), 0) != (ssize_t)sizeof(metadata)) {
        return false;
    }
    for (size_t word = LOG_FIRST_EXTENT; word < DRBD_METADATA_WORDS; word++) {
        for (size_t block = 0; block < DRBD_METADATA_LOG_BLOCKS; block++) {
            uint64_t offset = be32toh(metadata.log[block][word]) * LOG_EXTENT_BYTES;
            if (be32toh(metadata.log[block][0]) == DRBD_METADATA_LOG_MAGIC && offset != 0 &&
                offset < device->volume.bytes) {
                scan_range(&scan, offset, offset + LOG_EXTENT_BYTES);
            }
        }
    }
    scan_range(&scan, 0, LOG_EXTENT_BYTES); /* only once: a new log is full of zeros */
    return scan.ended;
}

bool repair_search_used(const struct repair_device *device, repair_search_found found, void *owner, struct error *err)
{
    CLEANUP(byte_ranges_done) struct byte_ranges used = {0};
    struct scan scan = {.device = device, .found = found, .owner = owner};
    int rv = volume_compare(&device->volume, NULL, 0, &used, err);
    if (rv != 0 && err->code == 0) {
        (void)error_set(err, rv, "cannot read the pool's metadata: %s", err_text(rv));
    }
    for (size_t i = 0; rv == 0 && i < used.count; i++) {
        if (used.at[i].end > DISK_VOLUME_HEAD) {
            scan_range(&scan, used.at[i].begin > DISK_VOLUME_HEAD ? used.at[i].begin - DISK_VOLUME_HEAD : 0,
                       used.at[i].end - DISK_VOLUME_HEAD);
        }
    }
    return scan.ended;
}
