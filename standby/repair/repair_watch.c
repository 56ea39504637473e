/* SPDX-License-Identifier: Apache-2.0 */
/* The messages are those of the kernel's Documentation/admin-guide/device-mapper/statistics.rst. */
#include "standby/repair/repair_watch.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/device_map.h"
#include "standby/repair/repair_chunk.h"

#define BLOCK_SECTORS ((size_t)8)
#define TEXT_SIZE     320

void repair_watch_start(struct repair_watch *watch, const struct volume *volume, const struct repair_chunk *chunk)
{
    char text[TEXT_SIZE];
    watch->device = volume->pool->ops->device_name(volume->pool, volume->name.text);
    (void)snprintf(text, sizeof(text), "@stats_create %" PRIu64 "+%" PRIu32 " %zu drover",
                   (uint64_t)(DISK_VOLUME_HEAD + chunk->offset) / LOST_SECTOR_BYTES, chunk->bytes / LOST_SECTOR_BYTES,
                   BLOCK_SECTORS);
    (void)device_map_query(watch->device.text, text, watch->region, sizeof(watch->region)); /* else it is empty */
}

static bool is_written(const struct repair_watch *watch, size_t block)
{
    char text[TEXT_SIZE], line[TEXT_SIZE], writes[24];
    (void)snprintf(text, sizeof(text), "@stats_print %s %zu 1", watch->region, block);
    return device_map_query(watch->device.text, text, line, sizeof(line)) != 0 ||
           sscanf(line, "%*s %*s %*s %*s %*s %23s", writes) != 1 || strcmp(writes, "0") != 0;
}

bool repair_watch_saw_write(const struct repair_watch *watch, const struct repair_chunk *chunk)
{
    bool saw = watch->region[0] == '\0';
    for (size_t at = 0; !saw && at < chunk->bytes / LOST_SECTOR_BYTES; at += BLOCK_SECTORS) {
        saw = memchr(chunk->unreadable + at, 1, BLOCK_SECTORS) != NULL && is_written(watch, at / BLOCK_SECTORS);
    }
    return saw;
}

void repair_watch_done(struct repair_watch *watch)
{
    char text[TEXT_SIZE];
    if (watch->region[0] != '\0') {
        (void)snprintf(text, sizeof(text), "@stats_delete %s", watch->region);
        (void)device_map_message(watch->device.text, text); /* else it goes with the device */
    }
}
