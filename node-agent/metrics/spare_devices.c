/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/metrics/spare_devices.h"

#include <dirent.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "base/text.h"

#define PATH_SIZE   768
#define SECTOR_SIZE 512u

struct host_view {
    const char *root;
    const char *const *taken;
    size_t taken_count;
};

static void close_folder(DIR **folder)
{
    if (*folder != NULL) {
        (void)closedir(*folder); /* was only read */
    }
}

static void close_file(FILE **file)
{
    if (*file != NULL) {
        (void)fclose(*file); /* was only read */
    }
}

/* The first line of a file in the disk's or partition's folder, without spaces around it; "": there is none. */
static void read_line(const char *folder, const char *name, char *ret_line, size_t size)
{
    char path[PATH_SIZE];
    ret_line[0] = '\0';
    if (snprintf(path, sizeof(path), "%s/%s", folder, name) < (int)sizeof(path)) {
        (void)file_read_line(path, ret_line, size);
    }
}

static bool has_entries(const char *folder, const char *name)
{
    char path[PATH_SIZE];
    (void)snprintf(path, sizeof(path), "%s/%s", folder, name);
    CLEANUP(close_folder) DIR *entries = opendir(path);
    const struct dirent *entry = NULL;
    while (entries != NULL && (entry = readdir(entries)) != NULL && entry->d_name[0] == '.') {
    }
    return entry != NULL;
}

static bool is_named(const char *root, const char *file_name, const char *one, const char *other)
{
    char path[PATH_SIZE];
    CLEANUP(cleanup_free) char *line = NULL;
    size_t size = 0;
    bool found = false;
    (void)snprintf(path, sizeof(path), "%s/proc/%s", root, file_name);
    CLEANUP(close_file) FILE *file = fopen(path, "re");
    while (file != NULL && !found && getline(&line, &size, file) > 0) {
        found = strstr(line, one) != NULL || strstr(line, other) != NULL;
    }
    /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): the linter does not know CLEANUP */
    return found;
}

/* As udev has seen it. */
static void content_find(const char *root, const char *number, char *ret_holds, size_t size)
{
    static const char *const words[] = {"E:ID_FS_TYPE=", "E:ID_PART_TABLE_TYPE="};
    char path[PATH_SIZE], line[256];
    ret_holds[0] = '\0';
    (void)snprintf(path, sizeof(path), "%s/run/udev/data/b%s", root, number);
    CLEANUP(close_file) FILE *file = fopen(path, "re");
    while (file != NULL && ret_holds[0] == '\0' && fgets(line, sizeof(line), file) != NULL) {
        line[strcspn(line, "\n")] = '\0';
        if (strncmp(line, words[0], strlen(words[0])) == 0) {
            (void)snprintf(ret_holds, size, "%.31s", line + strlen(words[0]));
        } else if (strncmp(line, words[1], strlen(words[1])) == 0) {
            (void)snprintf(ret_holds, size, "partitions");
        }
    }
}

/* Of a volume group, a RAID or a pool, which may rest now: "LVM2_member", "linux_raid_member", "zfs_member". */
static bool is_member(const char *holds)
{
    static const char end[] = "_member";
    size_t length = strlen(holds);
    return length >= sizeof(end) - 1 && strcmp(holds + length - (sizeof(end) - 1), end) == 0;
}

static bool is_taken(const struct host_view *host, const char *name)
{
    bool taken = false;
    for (size_t i = 0; i < host->taken_count && !taken; i++) {
        taken = strncmp(host->taken[i], "/dev/", 5) == 0 && strcmp(host->taken[i] + 5, name) == 0;
    }
    return taken;
}

/* A disk or a partition: mounted, swapped to, below another device, or part of something. */
static bool is_used(const struct host_view *host, const char *folder, const char *name)
{
    char number[16], by_number[24], by_name[300], holds[32];
    read_line(folder, "dev", number, sizeof(number));
    (void)snprintf(by_number, sizeof(by_number), " %s ", number);
    (void)snprintf(by_name, sizeof(by_name), "/dev/%s ", name);
    content_find(host->root, number, holds, sizeof(holds));
    return has_entries(folder, "holders") || is_member(holds) || is_taken(host, name) ||
           is_named(host->root, "self/mountinfo", by_number, by_name) || is_named(host->root, "swaps", by_name, by_name);
}

/* Whether it has partitions, and none of them is in use. False: one is. */
static bool partitions_rest(const struct host_view *host, const char *folder, bool *ret_any)
{
    CLEANUP(close_folder) DIR *entries = opendir(folder);
    const struct dirent *entry = NULL;
    *ret_any = false;
    while (entries != NULL && (entry = readdir(entries)) != NULL) {
        char part[PATH_SIZE], number[16];
        if (entry->d_name[0] == '.' || snprintf(part, sizeof(part), "%s/%s", folder, entry->d_name) >= (int)sizeof(part)) {
            continue;
        }
        read_line(part, "partition", number, sizeof(number));
        *ret_any = *ret_any || number[0] != '\0';
        if (number[0] != '\0' && is_used(host, part, entry->d_name)) {
            return false;
        }
    }
    return true;
}

/* Of the machine's own, or of a storage server's; no CD-ROM, and no stick. */
static bool is_disk(const char *folder, const char *name)
{
    char path[PATH_SIZE], removable[8], read_only[8];
    (void)snprintf(path, sizeof(path), "%s/device", folder);
    read_line(folder, "removable", removable, sizeof(removable));
    read_line(folder, "ro", read_only, sizeof(read_only));
    return name[0] != '.' && access(path, F_OK) == 0 && strcmp(removable, "1") != 0 && strcmp(read_only, "1") != 0;
}

static bool device_look(const struct host_view *host, const char *name, struct spare_device *ret_device)
{
    char folder[PATH_SIZE / 2], text[32];
    bool has_partitions = false;
    if (snprintf(folder, sizeof(folder), "%s/sys/block/%s", host->root, name) >= (int)sizeof(folder) || !is_disk(folder, name)) {
        return false;
    }
    *ret_device = (struct spare_device){.path = ""};
    read_line(folder, "size", text, sizeof(text));
    ret_device->size_bytes = strtoull(text, NULL, 10) * SECTOR_SIZE;
    if (ret_device->size_bytes == 0 || is_used(host, folder, name) || !partitions_rest(host, folder, &has_partitions)) {
        return false;
    }
    (void)snprintf(ret_device->path, sizeof(ret_device->path), "/dev/%.32s", name);
    read_line(folder, "device/model", ret_device->model, sizeof(ret_device->model));
    text_plain(ret_device->model);
    read_line(folder, "dev", text, sizeof(text));
    content_find(host->root, text, ret_device->holds, sizeof(ret_device->holds));
    if (has_partitions) {
        (void)snprintf(ret_device->holds, sizeof(ret_device->holds), "partitions");
    }
    text_plain(ret_device->holds);
    return true;
}

static int compare_paths(const void *a, const void *b)
{
    return strverscmp(((const struct spare_device *)a)->path, ((const struct spare_device *)b)->path);
}

size_t spare_devices_find(const char *root, const char *const *taken, size_t taken_count, struct spare_device *ret_devices,
                          size_t max)
{
    const struct host_view host = {.root = root, .taken = taken, .taken_count = taken_count};
    char path[PATH_SIZE];
    size_t count = 0;
    (void)snprintf(path, sizeof(path), "%s/sys/block", root);
    CLEANUP(close_folder) DIR *all = opendir(path);
    const struct dirent *entry = NULL;
    while (all != NULL && count < max && (entry = readdir(all)) != NULL) {
        count += device_look(&host, entry->d_name, &ret_devices[count]);
    }
    qsort(ret_devices, count, sizeof(*ret_devices), compare_paths);
    return count;
}
