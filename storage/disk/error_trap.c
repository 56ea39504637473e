/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/disk/error_trap.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <linux/major.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "storage/disk/disk_order.h"
#include "storage/disk/disk_pause.h"
#include "storage/disk/disk_task.h"
#include "storage/disk/flush_relay.h"
#include "storage/name.h"

#define SECTOR   512u
#define DRAIN_MS 5000u /* for the requests in flight, while new ones wait */

static uint64_t sectors_of(const struct device_map_info *device)
{
    return device_map_bytes(device->major, device->minor) / SECTOR;
}

bool error_trap_find_layer(const char *disk_uid, const char *suffix, struct device_map_info *ret_layer)
{
    return device_map_info(name_of_layer(disk_uid, suffix).text, ret_layer) == 0 && ret_layer->active;
}

struct device_map_table error_trap_low_table(const struct device_map_info *path, char text[ERROR_TRAP_TABLE_SIZE])
{
    (void)snprintf(text, ERROR_TRAP_TABLE_SIZE, "3 queue_if_no_path queue_mode bio 0 1 1 round-robin 0 1 1 %u:%u 1",
                   path->major, path->minor);
    return (struct device_map_table){.target = "multipath", .parameters = text, .sectors = sectors_of(path)};
}

static bool is_path(const char *disk_uid, const struct device_map_info *device)
{
    char text[2 * ERROR_TRAP_TABLE_SIZE];
    return device_map_parameters(name_of_layer(disk_uid, "-low").text, text, sizeof(text)) == 0 &&
           strstr(text, name_format(" %u:%u ", device->major, device->minor).text) != NULL;
}

struct device_map_info error_trap_path(const char *disk_uid, const struct device_map_info *volume)
{
    struct device_map_info route;
    return error_trap_find_layer(disk_uid, "-route", &route) && is_path(disk_uid, &route) ? route : *volume;
}

bool error_trap_path_has_failed(const char *name)
{
    char text[4 * ERROR_TRAP_TABLE_SIZE];
    return device_map_status(name, text, sizeof(text)) == 0 && strstr(text, " F ") != NULL;
}

bool error_trap_exists(const char *disk_uid)
{
    struct device_map_info route;
    return error_trap_find_layer(disk_uid, "-route", &route);
}

/* Creates the layer, or gives it this table. `same`: only its size may differ. */
static int put_layer(const char *disk_uid, const char *suffix, const struct device_map_table *table, bool same,
                     struct device_map_info *ret_layer)
{
    const struct storage_name name = name_of_layer(disk_uid, suffix);
    if (!error_trap_find_layer(disk_uid, suffix, ret_layer)) {
        return device_map_create(name.text, name_format("DROVER-TRAP%s-%s", suffix, disk_uid).text, table, ret_layer);
    }
    if (same && sectors_of(ret_layer) == table->sectors) {
        return 0;
    }
    disk_pause_limit(DRAIN_MS);
    int error = device_map_swap(name.text, table);
    disk_pause_unlimit();
    return error;
}

/* Without metadata, the array stores nothing. It never drops its last member. */
int error_trap_put_raid(const char *disk_uid, const char *suffix, const struct device_map_info *below,
                        struct device_map_info *ret_raid)
{
    const struct storage_name text = name_format("raid1 2 0 nosync 1 - %u:%u", below->major, below->minor);
    const struct device_map_table table = {.target = "raid", .parameters = text.text, .sectors = sectors_of(below)};
    return put_layer(disk_uid, suffix, &table, true, ret_raid);
}

static int put_route(const char *disk_uid, const char *parameters, const struct device_map_info *raid,
                     struct device_map_info *ret_route)
{
    char old[ERROR_TRAP_TABLE_SIZE] = "";
    const struct device_map_table table = {.target = "delay", .parameters = parameters, .sectors = sectors_of(raid)};
    (void)device_map_parameters(name_of_layer(disk_uid, "-route").text, old, sizeof(old)); /* else it is new */
    return put_layer(disk_uid, "-route", &table, strcmp(old, parameters) == 0, ret_route);
}

static int change_path(const char *folder, const char *disk_uid, const struct device_map_info *route)
{
    char text[ERROR_TRAP_TABLE_SIZE];
    const struct device_map_table table = error_trap_low_table(route, text);
    int error = disk_pause_hold(folder, disk_uid);
    error = error != 0 ? error : device_map_swap(name_of_layer(disk_uid, "-low").text, &table);
    disk_pause_release(folder, disk_uid);
    return error;
}

/* The route's loop device, or a new one, which `ret_fd` then holds. */
static int get_relay(const char *disk_uid, const struct device_map_info *volume, struct device_map_info *ret_loop,
                     int *ret_fd)
{
    char text[ERROR_TRAP_TABLE_SIZE];
    const struct storage_name route = name_of_layer(disk_uid, "-route"), major = name_format(" %d:", LOOP_MAJOR);
    const char *at = device_map_parameters(route.text, text, sizeof(text)) == 0 ? strstr(text, major.text) : NULL;
    if (at != NULL) {
        *ret_loop = (struct device_map_info){.major = LOOP_MAJOR,
                                             .minor = (unsigned)strtoul(at + strlen(major.text), NULL, 10)};
        return 0;
    }
    (void)device_map_drop_loaded(route.text); /* of an interrupted change; it would hold an earlier loop device */
    *ret_fd = flush_relay_open(disk_uid, volume, ret_loop);
    return *ret_fd < 0 ? *ret_fd : 0;
}

int error_trap_set(const char *folder, const char *disk_uid, const struct device_map_info *volume, unsigned traps)
{
    struct device_map_info low, raid, route, relay;
    int error = device_map_info(name_of_layer(disk_uid, "-low").text, &low);
    if (error != 0 || !low.active || (traps == 0 && !error_trap_exists(disk_uid))) {
        return error == -ENXIO ? 0 : error;
    }
    error = error_trap_put_raid(disk_uid, "-raid", volume, &raid);
    if (error != 0) {
        return error;
    }
    const struct device_map_info *reads = (traps & DISK_TRAP_READS) != 0 ? &raid : volume;
    const struct device_map_info *writes = (traps & DISK_TRAP_WRITES) != 0 ? &raid : volume;
    CLEANUP(cleanup_fd) int loop = -1;
    int relay_error = (traps & DISK_TRAP_WRITES) != 0 ? get_relay(disk_uid, volume, &relay, &loop) : 0;
    const struct device_map_info *flushes = (traps & DISK_TRAP_WRITES) != 0 && relay_error == 0 ? &relay : volume;
    const struct storage_name parameters = name_format("%u:%u 0 0 %u:%u 0 0 %u:%u 0 0", reads->major, reads->minor,
                                                       writes->major, writes->minor, flushes->major, flushes->minor);
    error = put_route(disk_uid, parameters.text, &raid, &route);
    error = error != 0 || is_path(disk_uid, &route) ? error : change_path(folder, disk_uid, &route);
    return error != 0 ? error : relay_error;
}

int error_trap_note(const char *folder, uint32_t minor, bool complete)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/" DISK_ATTACH_NOTE "%" PRIu32 DISK_TRAP_NOTE_ENDING, folder, minor);
    if (complete == (access(path, F_OK) == 0)) {
        return 0;
    }
    if (complete) {
        return file_replace(path, "", 0, 0600, FILE_FOR_GOOD);
    }
    return unlink(path) == 0 ? file_sync_folder(folder) : errno == ENOENT ? 0 : -errno;
}

int error_trap_grow(const char *disk_uid, const struct device_map_info *volume)
{
    char text[ERROR_TRAP_TABLE_SIZE];
    struct device_map_info raid, route;
    int error = 0;
    if (error_trap_exists(disk_uid)) {
        error = device_map_parameters(name_of_layer(disk_uid, "-route").text, text, sizeof(text));
        error = error != 0 ? error : error_trap_put_raid(disk_uid, "-raid", volume, &raid);
        error = error != 0 ? error : put_route(disk_uid, text, &raid, &route);
    }
    const struct device_map_info path = error_trap_path(disk_uid, volume);
    const struct device_map_table table = error_trap_low_table(&path, text);
    return error != 0 ? error : device_map_change(name_of_layer(disk_uid, "-low").text, &table, false);
}
