/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/io_stall.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/file.h"
#include "storage/lvm/lvm.h"

#define SYSFS_SIZE 64u

/* Documentation/block/stat.rst of Linux, from 0. */
enum { FIELD_READS = 0, FIELD_WRITES = 4, FIELD_IN_FLIGHT = 8, FIELD_DISCARDS = 11, FIELD_FLUSHES = 15, FIELD_COUNT };

uint64_t io_stall_sample(struct io_stall *stall, const char *text, uint64_t now_ms)
{
    uint64_t fields[FIELD_COUNT] = {0};
    for (unsigned i = 0; i < FIELD_COUNT; i++) {
        char *end = NULL;
        fields[i] = strtoull(text, &end, 10);
        text = end;
    }
    uint64_t completed = fields[FIELD_READS] + fields[FIELD_WRITES] + fields[FIELD_DISCARDS] + fields[FIELD_FLUSHES];
    if (fields[FIELD_IN_FLIGHT] == 0) {
        stall->since_ms = 0;
    } else if (stall->since_ms == 0 || completed != stall->completed) {
        stall->since_ms = now_ms;
    }
    stall->completed = completed;
    return stall->since_ms != 0 ? now_ms - stall->since_ms : 0;
}

/* The sysfs directory of a device-mapper device; one that does not exist if there is no such device. */
static void find_sysfs(const char *name, char ret_directory[SYSFS_SIZE])
{
    char path[PATH_MAX];
    struct stat node = {0};
    (void)snprintf(path, sizeof(path), "/dev/mapper/%s", name);
    dev_t number = stat(path, &node) == 0 ? node.st_rdev : 0;
    (void)snprintf(ret_directory, SYSFS_SIZE, "/sys/dev/block/%u:%u", major(number), minor(number));
}

static uint64_t sample_directory(struct io_stall *stall, const char *directory, uint64_t now_ms)
{
    char path[PATH_MAX];
    char text[512] = "";
    (void)snprintf(path, sizeof(path), "%s/stat", directory);
    (void)file_read_text(path, text, sizeof(text)); /* else the device counts as idle */
    return io_stall_sample(stall, text, now_ms);
}

uint64_t io_stall_disk(struct io_stall *stall, const char *uid, uint64_t now_ms)
{
    char directory[SYSFS_SIZE];
    find_sysfs(name_of_layer(uid, "-low").text, directory);
    return sample_directory(stall, directory, now_ms);
}

static uint64_t longer(uint64_t a_ms, uint64_t b_ms)
{
    return a_ms > b_ms ? a_ms : b_ms;
}

uint64_t io_stall_pool(struct io_stall_pool *stalls, const struct storage_pool *pool, uint64_t now_ms)
{
    char directory[SYSFS_SIZE];
    char path[SYSFS_SIZE + NAME_MAX + 16];
    unsigned count = 0;
    find_sysfs(lvm_device(pool, LVM_METADATA).text, directory);
    uint64_t longest_ms = sample_directory(&stalls->devices[count++], directory, now_ms);
    find_sysfs(lvm_device(pool, LVM_DATA).text, directory);
    longest_ms = longer(longest_ms, sample_directory(&stalls->devices[count++], directory, now_ms));
    /* One of several devices may stall while the others complete requests. */
    (void)snprintf(path, sizeof(path), "%s/slaves", directory);
    DIR *below = opendir(path);
    const struct dirent *entry = NULL;
    while (below != NULL && count < IO_STALL_POOL_DEVICES && (entry = readdir(below)) != NULL) {
        if (entry->d_name[0] != '.') {
            (void)snprintf(path, sizeof(path), "%s/slaves/%s", directory, entry->d_name);
            longest_ms = longer(longest_ms, sample_directory(&stalls->devices[count++], path, now_ms));
        }
    }
    if (below != NULL) {
        (void)closedir(below);
    }
    while (count < IO_STALL_POOL_DEVICES) {
        stalls->devices[count++] = (struct io_stall){0};
    }
    return longest_ms;
}
