/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/lvm/pool_speed.h"

#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "storage/lvm/lvm.h"
#include "storage/write_time.h"

#define FILE_NAME   "write-times" /* lines of "UUID LAST_US PREVIOUS_US" */
#define NO_POOL     "directory"   /* in place of a UUID */
#define DEVICES_MAX 64u
#define FILE_SIZE   (DEVICES_MAX * 64u)
#define OUTPUT_SIZE 65536u

#define COLUMNS "pv_uuid,pv_name,dev_size,pe_start,vg_extent_size,pv_pe_count,pv_mda_count,pvseg_start,segtype,lv_name"
enum {
    UUID,
    PATH,
    DEVICE_BYTES,
    START_BYTES,
    EXTENT_BYTES,
    EXTENTS,
    METADATA_AREAS,
    FIRST_EXTENT,
    TYPE,
    VOLUME,
    COLUMN_COUNT
};

struct device {
    char uuid[LVM_UUID_SIZE];
    uint32_t last_us, previous_us;
    bool present, tried;
};

struct devices {
    struct device at[2 * DEVICES_MAX]; /* former and present ones */
    size_t count;
};

/* Splits a line in place. False: it has another number of fields. */
static bool split(char *line, const char *separator, const char **ret_fields, size_t count)
{
    line += strspn(line, " ");
    for (size_t i = 0; i < count; i++) {
        ret_fields[i] = strsep(&line, separator);
    }
    return ret_fields[count - 1] != NULL && line == NULL;
}

static uint64_t number(const char *text)
{
    return strtoull(text, NULL, 10);
}

/* NULL: there are too many. */
static struct device *find_or_add(struct devices *devices, const char *uuid)
{
    for (size_t i = 0; i < devices->count; i++) {
        if (strcmp(devices->at[i].uuid, uuid) == 0) {
            return &devices->at[i];
        }
    }
    if (devices->count == sizeof(devices->at) / sizeof(devices->at[0])) {
        return NULL;
    }
    (void)snprintf(devices->at[devices->count].uuid, LVM_UUID_SIZE, "%s", uuid);
    return &devices->at[devices->count++];
}

static void load(const char *directory, struct devices *ret_devices)
{
    char path[PATH_MAX], text[FILE_SIZE] = "", *next;
    *ret_devices = (struct devices){0};
    (void)snprintf(path, sizeof(path), "%s/" FILE_NAME, directory);
    (void)file_read_text(path, text, sizeof(text)); /* else it is empty */
    for (char *line = strtok_r(text, "\n", &next); line != NULL; line = strtok_r(NULL, "\n", &next)) {
        const char *fields[3];
        struct device *device = split(line, " ", fields, 3) ? find_or_add(ret_devices, fields[0]) : NULL;
        if (device != NULL) {
            device->last_us = (uint32_t)number(fields[1]);
            device->previous_us = (uint32_t)number(fields[2]);
        }
    }
}

static void save(const char *directory, const struct devices *devices)
{
    char path[PATH_MAX], text[FILE_SIZE];
    size_t size = 0;
    for (size_t i = 0; i < devices->count && size < sizeof(text); i++) {
        const struct device *device = &devices->at[i];
        if (device->present) {
            size += (size_t)snprintf(text + size, sizeof(text) - size, "%s %" PRIu32 " %" PRIu32 "\n", device->uuid,
                                     device->last_us, device->previous_us);
        }
    }
    (void)snprintf(path, sizeof(path), "%s/" FILE_NAME, directory);
    if (size > 0 && size < sizeof(text)) {
        (void)file_replace(path, text, size, 0600, FILE_FOR_GOOD); /* else the earlier results stay */
    }
}

static void add_result(struct device *device, uint32_t us)
{
    device->previous_us = device->last_us != 0 ? device->last_us : us;
    device->last_us = us;
}

/*
 * Most devices have a remainder after their last extent. LVM's spare metadata volume is written only by the repair of an
 * inactive pool. Returns 0 if this segment offers no block.
 */
static uint64_t find_unused_block(const char *const segment[COLUMN_COUNT], bool exclusive)
{
    uint64_t start = number(segment[START_BYTES]), extent = number(segment[EXTENT_BYTES]);
    uint64_t end = start + number(segment[EXTENTS]) * extent;
    if (start == 0 || end == start || start % WRITE_TIME_BYTES != 0 || extent % WRITE_TIME_BYTES != 0) {
        return 0;
    }
    /* A second metadata area lies in the remainder, and pvresize would turn a whole extent of it into pool space. */
    uint64_t size = number(segment[DEVICE_BYTES]);
    if (end + WRITE_TIME_BYTES <= size && size < end + extent && number(segment[METADATA_AREAS]) < 2) {
        return end;
    }
    bool unused = strstr(segment[VOLUME], "_pmspare]") != NULL || (exclusive && strcmp(segment[TYPE], "free") == 0);
    return unused ? start + number(segment[FIRST_EXTENT]) * extent : 0;
}

static void measure_segment(struct devices *devices, char *line, bool exclusive)
{
    const char *segment[COLUMN_COUNT];
    struct device *device = split(line, "|", segment, COLUMN_COUNT) ? find_or_add(devices, segment[UUID]) : NULL;
    if (device == NULL) {
        return;
    }
    device->present = true;
    uint64_t offset = find_unused_block(segment, exclusive);
    if (device->tried || offset == 0 || segment[PATH][0] != '/') {
        return;
    }
    uint32_t us;
    device->tried = true;
    CLEANUP(cleanup_fd) int fd = open(segment[PATH], O_RDWR | O_CLOEXEC);
    if (fd >= 0 && write_time_measure(fd, offset, &us) == 0) {
        add_result(device, us);
    }
}

static void measure_devices(const struct storage_pool *pool, struct devices *devices, bool exclusive)
{
    char uuid[LVM_UUID_SIZE];
    if (!lvm_group_uuid(pool, uuid)) { /* a drive that was given up may have a group of the same name */
        return;
    }
    const struct storage_name group = name_format("vg_uuid=%s", uuid);
    const char *const command[] = {"pvs", "--segments", "--noheadings", "--nosuffix", "--units",  "b", "--separator",
                                   "|",   "-o",         COLUMNS,        "--select",   group.text, NULL};
    char text[OUTPUT_SIZE], *next;
    struct error unused; /* the next scan reports what is wrong with the pool */
    if (lvm_run(pool, command, LVM_MS, text, sizeof(text), &unused) != 0) {
        return;
    }
    for (char *line = strtok_r(text, "\n", &next); line != NULL; line = strtok_r(NULL, "\n", &next)) {
        measure_segment(devices, line, exclusive);
    }
}

static void measure_directory(const char *directory, struct devices *devices)
{
    uint32_t us;
    struct device *device = find_or_add(devices, NO_POOL);
    /* Other entries belong to a pool that is only inactive. */
    if (device != NULL && devices->count == 1 && write_time_measure_directory(directory, &us) == 0) {
        device->present = true;
        add_result(device, us);
    }
}

void pool_speed_measure(const struct storage_pool *pool, const char *directory, bool exclusive)
{
    struct devices devices;
    load(directory, &devices);
    if (lvm_is_active(pool)) {
        measure_devices(pool, &devices, exclusive);
    } else {
        measure_directory(directory, &devices);
    }
    save(directory, &devices);
}

uint32_t pool_speed_read(const char *directory)
{
    struct devices devices;
    uint32_t slowest_us = 0;
    load(directory, &devices);
    for (size_t i = 0; i < devices.count; i++) {
        const struct device *device = &devices.at[i];
        uint32_t us = device->last_us < device->previous_us ? device->last_us : device->previous_us;
        slowest_us = us > slowest_us ? us : slowest_us;
    }
    return slowest_us;
}
