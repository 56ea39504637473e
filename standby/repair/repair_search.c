/* SPDX-License-Identifier: Apache-2.0 */
#include "standby/repair/repair_search.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "node-agent/storage/disk_task.h"
#include "node-agent/storage/thin_map.h"
#include "standby/repair/repair_device.h"

#define RECORD_SIZE 8192
#define RECORDS_MAX 1000000u
#define SECTORS_MAX (UINT64_C(1) << 48)

/* See drbd_report_io_error() for a guest's request, and drbd_peer_request_endio() for all others. */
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

int repair_search_scan(const struct repair_device *device, uint64_t *ret_offset, struct error *err)
{
    static struct repair_chunk buffer; /* large; one thread */
    CLEANUP(thin_ranges_done) struct thin_ranges used = {0};
    int rv = volume_compare(&device->volume, NULL, 0, &used, err);
    uint64_t at = DISK_VOLUME_HEAD;
    for (size_t i = 0; rv == 0 && i < used.count; i++) {
        for (at = at > used.at[i].begin ? at : used.at[i].begin; at < used.at[i].end; at += sizeof(buffer.data)) {
            if (device->reader.read(device->reader.owner, at - DISK_VOLUME_HEAD, buffer.data, sizeof(buffer.data)) !=
                0) {
                *ret_offset = at - DISK_VOLUME_HEAD;
                return 1;
            }
        }
    }
    return rv;
}
