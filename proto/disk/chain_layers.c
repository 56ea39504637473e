/* SPDX-License-Identifier: Apache-2.0 */
#include "proto/disk/chain_layers.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "base/formats/qcow2.h"

#define BASE          "00000000-base.qcow2"
#define TEMPORARY     "new-layer"
#define MERGED        "merged" /* lists the snapshots whose layers were merged away */
#define DIGITS        8u
#define NUMBER_MAX    99999999ul
#define RESERVE_BYTES (UINT64_C(1) << 30)
#define AFTER         "-after-"
#define SUFFIX        ".qcow2"

static bool is_layer(const char *name)
{
    if (strspn(name, "0123456789") != DIGITS || strncmp(name + DIGITS, AFTER, strlen(AFTER)) != 0) {
        return strcmp(name, BASE) == 0;
    }
    return strlen(name) < CHAIN_LAYER_SIZE &&
           strcmp(name + strspn(name, "-0123456789abcdefghijklmnopqrstuvwxyz"), SUFFIX) == 0;
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(a, b);
}

static int read_names(int directory_fd, struct chain_layers *layers)
{
    int fd = openat(directory_fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *directory = fd < 0 ? NULL : fdopendir(fd);
    if (directory == NULL) {
        int rv = -errno;
        cleanup_fd(&fd);
        return rv;
    }
    const struct dirent *entry;
    while (errno = 0, (entry = readdir(directory)) != NULL) {
        if (is_layer(entry->d_name)) {
            if (layers->count == CHAIN_LAYERS_MAX) {
                break;
            }
            memcpy(layers->names[layers->count++], entry->d_name, strlen(entry->d_name) + 1);
        }
    }
    int rv = entry != NULL ? DROVER_ELIMIT : -errno;
    (void)closedir(directory); /* it was only read */
    return rv;
}

int chain_layers_scan(int directory_fd, struct chain_layers *ret_layers)
{
    ret_layers->count = 0;
    int rv = read_names(directory_fd, ret_layers);
    qsort(ret_layers->names, ret_layers->count, CHAIN_LAYER_SIZE, compare_names);
    for (unsigned i = 1; rv == 0 && i < ret_layers->count; i++) {
        rv = memcmp(ret_layers->names[i - 1], ret_layers->names[i], DIGITS) == 0 ? DROVER_EMALFORMED : 0;
    }
    return rv == 0 && (ret_layers->count == 0 || strcmp(ret_layers->names[0], BASE) != 0) ? -ENOENT : rv;
}

/* A restored cluster state lacks the later snapshots. Their layers hold the disk's data, and their links show that they are its. */
static int unlisted_admit(int directory_fd, const char *layer, struct error *err)
{
    const char *snapshot = layer + DIGITS + strlen(AFTER);
    for (unsigned i = 0; i < 2; i++) {
        char link[2 * CHAIN_LAYER_SIZE];
        struct stat status;
        (void)snprintf(link, sizeof(link), CHAIN_LINKS "/%.*s%s", (int)strcspn(snapshot, "."), snapshot,
                       i == 0 ? "" : CHAIN_MERGING); /* fits */
        if (fstatat(directory_fd, link, &status, AT_SYMLINK_NOFOLLOW) == 0) {
            return 0;
        }
    }
    return error_set(err, DROVER_EMALFORMED, "the file %s is no layer of the disk: move it out of the disk's directory",
                     layer);
}

/* A restored cluster state also has the snapshots that were deleted since. */
static bool was_merged(int directory_fd, const char *snapshot)
{
    char word[CHAIN_SNAPSHOT_SIZE];
    int fd = openat(directory_fd, MERGED, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    FILE *list = fd < 0 ? NULL : fdopen(fd, "r");
    if (list == NULL) {
        cleanup_fd(&fd);
        return false;
    }
    bool found = false;
    while (!found && fscanf(list, "%39s", word) == 1) {
        found = strcmp(word, snapshot) == 0;
    }
    (void)fclose(list); /* it was only read */
    return found;
}

/* Marks the files that the state names, up to the snapshot `last`. */
static int listed_find(int directory_fd, const struct chain_layers *files, const char *disk, const char *last,
                       bool *ret_listed, struct error *err)
{
    char directory[CHAIN_LAYER_SIZE], snapshot[CHAIN_SNAPSHOT_SIZE], needed;
    FILE *list = fopen(CHAIN_LIST, "re");
    if (list == NULL) {
        return errno == ENOENT && files->count == 1
                   ? 0
                   : error_set(err, -errno, "cannot read " CHAIN_LIST ": %s", err_text(-errno));
    }
    unsigned previous = 0;
    bool ended = false;
    int rv = 0;
    while (rv == 0 && !ended && fscanf(list, "%63s %39s %c", directory, snapshot, &needed) == 3) {
        unsigned index = strcmp(directory, disk) == 0 ? chain_layers_find(files, snapshot) : 0;
        if (index > previous) {
            ret_listed[index] = true;
            previous = index;
        } else if (strcmp(directory, disk) == 0 &&
                   (index != 0 || (needed == '1' && !was_merged(directory_fd, snapshot)))) {
            rv = error_set(err, DROVER_EMALFORMED,
                           "the layer *" AFTER "%s" SUFFIX " is missing or out of order: restore it on the NFS server, "
                           "or delete that snapshot to use the disk without it",
                           snapshot);
        }
        ended = strcmp(snapshot, last) == 0;
    }
    (void)fclose(list); /* it was only read */
    return rv;
}

int chain_layers_list(int directory_fd, const char *disk, const char *snapshot, struct chain_layers *ret_layers,
                      struct error *err)
{
    bool listed[CHAIN_LAYERS_MAX] = {true};
    int rv = chain_layers_scan(directory_fd, ret_layers);
    unsigned count = snapshot[0] != '\0' ? chain_layers_find(ret_layers, snapshot) : ret_layers->count;
    rv = rv == 0 && count == 0 ? -ENOENT : rv;
    if (rv != 0) {
        return error_set(err, rv, "cannot list the disk's files on the NFS server: %s", err_text(rv));
    }
    rv = listed_find(directory_fd, ret_layers, disk, snapshot, listed, err);
    for (unsigned i = 0; rv == 0 && i < count; i++) {
        rv = listed[i] ? 0 : unlisted_admit(directory_fd, ret_layers->names[i], err);
    }
    ret_layers->count = count;
    return rv;
}

unsigned chain_layers_find(const struct chain_layers *layers, const char *snapshot)
{
    char rest[CHAIN_LAYER_SIZE];
    (void)snprintf(rest, sizeof(rest), AFTER "%s" SUFFIX, snapshot); /* a cut one matches nothing */
    for (unsigned i = 1; i < layers->count; i++) {
        if (strcmp(layers->names[i] + DIGITS, rest) == 0) {
            return i;
        }
    }
    return 0;
}

void chain_layers_snapshot(const struct chain_layers *layers, unsigned index, char ret_snapshot[CHAIN_SNAPSHOT_SIZE])
{
    const char *rest = layers->names[index] + DIGITS + strlen(AFTER);
    (void)snprintf(ret_snapshot, CHAIN_SNAPSHOT_SIZE, "%.*s", (int)strcspn(rest, "."), rest); /* Drover's names fit */
}

/* Linux begins a buffered read of an NFS file only after all its direct I/O. */
void chain_layers_settle(int directory_fd, const struct chain_layers *layers)
{
    for (unsigned i = 0; i < layers->count; i++) {
        char byte;
        CLEANUP(cleanup_fd)
        int fd = openat(directory_fd, layers->names[i], O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
        if (fd >= 0) {
            (void)!read(fd, &byte, 1); /* it waits even if it fails */
        }
    }
}

int chain_layers_size(int directory_fd, const struct chain_layers *layers, uint64_t *ret_bytes)
{
    CLEANUP(qcow2_done) struct qcow2 image = {0};
    CLEANUP(cleanup_fd)
    int fd = openat(directory_fd, layers->names[layers->count - 1], O_RDONLY | O_DIRECT | O_NOFOLLOW | O_CLOEXEC);
    int rv = fd < 0 ? -errno : qcow2_init(&image, fd);
    if (rv == 0) {
        *ret_bytes = image.size_bytes;
    }
    return rv;
}

bool chain_layers_fit(int directory_fd, uint64_t bytes)
{
    struct statvfs space;
    if (fstatvfs(directory_fd, &space) != 0 || space.f_blocks == 0) {
        return true; /* the writes will tell */
    }
    uint64_t reserve = space.f_blocks * space.f_frsize / 100;
    return space.f_bavail * space.f_frsize >= bytes + (reserve < RESERVE_BYTES ? reserve : RESERVE_BYTES);
}

/* The NFS client sends this thread's file system IDs with each request. */
static void act_as(uid_t uid)
{
    (void)setfsgid(uid); /* these return the previous ID */
    (void)setfsuid(uid);
    CHECK((uid_t)setfsuid((uid_t)-1) == uid);
}

int chain_layers_set_group(int directory_fd, uid_t owner, const char *name)
{
    act_as(owner);
    int rv = fchownat(directory_fd, name, (uid_t)-1, owner, AT_SYMLINK_NOFOLLOW) == 0 ? 0 : -errno;
    act_as(geteuid());
    return rv;
}

static int layer_create(int directory_fd, uid_t owner, const char *name, uint64_t size_bytes, const char *backing)
{
    act_as(owner);
    (void)unlinkat(directory_fd, TEMPORARY, 0); /* if one stays, the next call fails */
    int fd = openat(directory_fd, TEMPORARY, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    int rv =
        fd < 0 || (owner != 0 && fchmod(fd, CHAIN_LAYER_MODE) != 0) ? -errno : qcow2_create(fd, size_bytes, backing);
    cleanup_fd(&fd);
    if (rv == 0 && (renameat(directory_fd, TEMPORARY, directory_fd, name) != 0 || fsync(directory_fd) != 0)) {
        rv = -errno;
    }
    act_as(geteuid());
    return rv;
}

int chain_layers_create(int directory_fd, uid_t owner, uint64_t size_bytes)
{
    return layer_create(directory_fd, owner, BASE, size_bytes, "");
}

int chain_layers_add(int directory_fd, uid_t owner, const struct chain_layers *layers, const char *snapshot)
{
    char name[2 * CHAIN_LAYER_SIZE];
    uint64_t size_bytes = 0;
    int rv = chain_layers_size(directory_fd, layers, &size_bytes);
    if (rv != 0 || chain_layers_find(layers, snapshot) != 0) {
        return rv != 0 ? rv : -EEXIST;
    }
    const char *top = layers->names[layers->count - 1];
    unsigned long number = strtoul(top, NULL, 10) + 1;
    if (layers->count == CHAIN_LAYERS_MAX || number > NUMBER_MAX) {
        return DROVER_ELIMIT;
    }
    (void)snprintf(name, sizeof(name), "%08lu" AFTER "%s" SUFFIX, number, snapshot); /* a cut one is no layer */
    return is_layer(name) ? layer_create(directory_fd, owner, name, size_bytes, top) : DROVER_EBADINPUT;
}

static void merged_note(int directory_fd, const struct chain_layers *layers, unsigned index)
{
    char snapshot[CHAIN_SNAPSHOT_SIZE];
    chain_layers_snapshot(layers, index, snapshot);
    CLEANUP(cleanup_fd)
    int fd = openat(directory_fd, MERGED, O_WRONLY | O_CREAT | O_APPEND | O_DSYNC | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC,
                    0600);
    if (fd >= 0) {
        (void)dprintf(fd, "%s\n", snapshot); /* only a cluster restore needs it, and a full server needs the merge */
    }
}

int chain_layers_drop(int directory_fd, uid_t owner, const struct chain_layers *layers, unsigned index)
{
    CHECK(index > 0 && index < layers->count);
    int rv = 0;
    merged_note(directory_fd, layers, index);
    act_as(owner);
    if (index + 1 < layers->count) {
        CLEANUP(cleanup_fd)
        int fd = openat(directory_fd, layers->names[index + 1], O_RDWR | O_DIRECT | O_NOFOLLOW | O_CLOEXEC);
        rv = fd < 0 ? -errno : qcow2_set_backing(fd, layers->names[index - 1]);
    }
    if (rv == 0 && (unlinkat(directory_fd, layers->names[index], 0) != 0 || fsync(directory_fd) != 0)) {
        rv = -errno;
    }
    act_as(geteuid());
    return rv;
}
