/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/dead_device.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/device_map.h"
#include "base/file.h"
#include "storage/lvm/lvm.h"
#include "storage/lvm/pool_crypt.h"

#define BLOCK_BYTES 4096u
#define ALIAS_SIZE  128u

void dead_device_alias(const char *folder, const char *device, char *ret_alias, size_t size)
{
    DIR *names = opendir(folder);
    const struct dirent *entry = NULL;
    char target[256];
    ret_alias[0] = '\0';
    while (names != NULL && (entry = readdir(names)) != NULL) {
        ssize_t length = readlinkat(dirfd(names), entry->d_name, target, sizeof(target) - 1);
        target[length > 0 ? length : 0] = '\0';
        const char *last = strrchr(target, '/');
        bool plain = strncmp(entry->d_name, "wwn-", 4) != 0 &&
                     strncmp(entry->d_name, "lvm-", 4) != 0; /* numbers that are printed nowhere */
        if (last != NULL && strcmp(last + 1, device) == 0 && plain && strlen(entry->d_name) > strlen(ret_alias)) {
            (void)snprintf(ret_alias, size, "%s", entry->d_name);
        }
    }
    if (names != NULL) {
        (void)closedir(names);
    }
}

/* Also one that has dropped out, whose name is still there. */
static bool is_dead(const char *device)
{
    char path[300];
    void *block = NULL;
    (void)snprintf(path, sizeof(path), "/dev/%s", device);
    CLEANUP(cleanup_fd) int fd = open(path, O_RDONLY | O_DIRECT | O_CLOEXEC);
    if (fd < 0 || posix_memalign(&block, BLOCK_BYTES, BLOCK_BYTES) != 0) {
        return fd < 0;
    }
    bool dead = pread(fd, block, BLOCK_BYTES, 0) != (ssize_t)BLOCK_BYTES;
    free(block);
    return dead;
}

static void describe(const char *device, char *ret_text, size_t size)
{
    char id[ALIAS_SIZE], port[ALIAS_SIZE];
    dead_device_alias("/dev/disk/by-id", device, id, sizeof(id));
    dead_device_alias("/dev/disk/by-path", device, port, sizeof(port));
    bool both = id[0] != '\0' && port[0] != '\0', any = id[0] != '\0' || port[0] != '\0';
    (void)snprintf(ret_text, size, "/dev/%s%s%s%s%s%s", device, any ? " (" : "", id, both ? ", " : "", port,
                   any ? ")" : "");
}

/* Of the device itself, or the disk that it is a partition of. */
static unsigned long errors_of(const char *device)
{
    static const char *const places[] = {"device", "../device"};
    char path[300], text[32] = "";
    for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++) {
        (void)snprintf(path, sizeof(path), "/sys/class/block/%s/%s/ioerr_cnt", device, places[i]);
        if (file_read_text(path, text, sizeof(text)) > 0) {
            return strtoul(text, NULL, 16);
        }
    }
    return 0;
}

/* "sdb" for the "dm-3" that decrypts it. */
static const char *real_name(const char *device, char ret_path[POOL_CRYPT_PATH_SIZE])
{
    char path[300];
    (void)snprintf(path, sizeof(path), "/dev/%s", device);
    return pool_crypt_below(path, ret_path) != path ? ret_path + strlen("/dev/") : device;
}

static DIR *open_below(const struct storage_pool *pool)
{
    char path[96];
    struct device_map_info info;
    if (device_map_info(lvm_device(pool, LVM_DATA).text, &info) != 0) {
        return NULL;
    }
    (void)snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/slaves", info.major, info.minor);
    return opendir(path);
}

void dead_device_suspect(const struct storage_pool *pool, char *ret_text, size_t size)
{
    DIR *below = open_below(pool);
    const struct dirent *entry = NULL;
    unsigned long most = 0;
    size_t used = 0;
    ret_text[0] = '\0';
    while (below != NULL && (entry = readdir(below)) != NULL) {
        char path[POOL_CRYPT_PATH_SIZE];
        const char *device = real_name(entry->d_name, path);
        unsigned long errors = entry->d_name[0] == '.' ? 0 : errors_of(device);
        if (entry->d_name[0] == '.' || errors < most || used + 1 >= size) {
            continue;
        }
        used = errors > most ? 0 : used;
        most = errors;
        used += (size_t)snprintf(ret_text + used, size - used, "%s", used > 0 ? " or " : "");
        if (used < size) {
            describe(device, ret_text + used, size - used);
            used = strlen(ret_text);
        }
    }
    if (below != NULL) {
        (void)closedir(below);
    }
}

void dead_device_find(const struct storage_pool *pool, char *ret_text, size_t size)
{
    ret_text[0] = '\0';
    DIR *below = open_below(pool);
    const struct dirent *entry = NULL;
    while (below != NULL && ret_text[0] == '\0' && (entry = readdir(below)) != NULL) {
        if (entry->d_name[0] != '.' && is_dead(entry->d_name)) {
            char path[POOL_CRYPT_PATH_SIZE];
            describe(real_name(entry->d_name, path), ret_text, size);
        }
    }
    if (below != NULL) {
        (void)closedir(below);
    }
}
