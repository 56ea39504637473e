/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/nfs/nfs_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/formats/qcow2.h"
#include "proto/disk/chain_wire.h"

/* Above the UIDs of all jails (docs/internals/jail.md), and positive for servers that take them as signed. */
#define OWNER_FIRST   0x78000000u
#define OWNER_COUNT   0x07000000u
#define LINK_PREFIX   "../disks/"
#define FENCE_STEP_MS 10000u

uid_t nfs_owner(uint64_t generation)
{
    return OWNER_FIRST + (uid_t)(generation % OWNER_COUNT);
}

/* Whether both are from nfs_owner(), and the first is of a later generation. */
static bool is_later(uid_t owner, uid_t other)
{
    return owner - OWNER_FIRST < OWNER_COUNT && other - OWNER_FIRST < OWNER_COUNT && owner != other &&
           (owner + OWNER_COUNT - other) % OWNER_COUNT < OWNER_COUNT / 2;
}

struct nfs_chain nfs_chain_of(const char *pool, const char *disk, uid_t owner)
{
    struct nfs_chain chain = {.owner = owner};
    (void)snprintf(chain.pool, sizeof(chain.pool), "%.16s", pool);
    (void)snprintf(chain.disk, sizeof(chain.disk), "%.39s", disk);
    return chain;
}

struct storage_name nfs_mount_path(const char *pool)
{
    return name_format(CHAIN_RUN "/%s", pool);
}

struct storage_name nfs_pool_path(const char *pool, const char *rest)
{
    return name_format(CHAIN_RUN "/%s/drover-%s/%s", pool, pool, rest);
}

struct storage_name nfs_chain_path(const struct nfs_chain *chain)
{
    return nfs_pool_path(chain->pool, name_format("disks/%s", chain->disk).text);
}

struct storage_name nfs_link_path(const char *pool, const char *snapshot, const char *suffix)
{
    return nfs_pool_path(pool, name_format("snapshots/%s%s", snapshot, suffix).text);
}

int nfs_snapshot_find(const char *pool, const char *snapshot, const char *suffix, struct nfs_chain *ret_chain)
{
    char target[64] = "";
    const char *disk = target + strlen(LINK_PREFIX);
    if (readlink(nfs_link_path(pool, snapshot, suffix).text, target, sizeof(target) - 1) < 0) {
        return -errno;
    }
    if (strncmp(target, LINK_PREFIX, strlen(LINK_PREFIX)) != 0 || strspn(disk, "0123456789abcdef") != 16 ||
        disk[16] != '\0') {
        return DROVER_EMALFORMED;
    }
    *ret_chain = nfs_chain_of(pool, disk, 0);
    (void)snprintf(ret_chain->snapshot, sizeof(ret_chain->snapshot), "%.39s", snapshot);
    return 0;
}

static int directory_open(const struct nfs_chain *chain)
{
    int fd = open(nfs_chain_path(chain).text, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    return fd >= 0 ? fd : -errno;
}

int nfs_chain_list(const struct nfs_chain *chain, struct chain_layers *ret_layers, struct error *err)
{
    ret_layers->count = 0;
    CLEANUP(cleanup_fd) int fd = directory_open(chain);
    int rv = fd < 0 ? error_set(err, fd, "cannot open %s: %s", nfs_chain_path(chain).text, err_text(fd))
                    : chain_layers_list(fd, chain->disk, chain->snapshot, ret_layers, err);
    return rv != 0 ? rv : take_fd(&fd);
}

int nfs_chain_size(const struct nfs_chain *chain, uint64_t *ret_bytes)
{
    struct chain_layers layers;
    CLEANUP(cleanup_fd) int fd = nfs_chain_list(chain, &layers, NULL);
    return fd < 0 ? fd : chain_layers_size(fd, &layers, ret_bytes);
}

struct fence {
    uid_t owner;
    enum nfs_fence_mode mode;
    uint64_t since_ms;
};

/* A job that the server has kept waiting may belong to a former holder by now. */
static int status_read(struct fence *fence, int directory_fd, const char *name, struct stat *ret_status)
{
    if (fstatat(directory_fd, name, ret_status, AT_SYMLINK_NOFOLLOW) != 0) {
        return -errno;
    }
    uint64_t before_ms = fence->since_ms;
    fence->since_ms = clock_now_ms();
    return fence->since_ms - before_ms > FENCE_STEP_MS ? -ETIMEDOUT : 0;
}

static int owner_set(struct fence *fence, int directory_fd, const char *name, struct stat *status)
{
    gid_t group = status->st_gid;
    if (fence->mode == NFS_FENCE_YIELD && (is_later(status->st_uid, fence->owner) || is_later(group, fence->owner))) {
        return DROVER_EINUSE;
    }
    int rv = fchownat(directory_fd, name, fence->owner, (gid_t)-1, AT_SYMLINK_NOFOLLOW) != 0
                 ? -errno
                 : status_read(fence, directory_fd, name, status);
    return rv == 0 && status->st_gid != group ? DROVER_EINUSE : rv;
}

/*
 * Either change may reach the server after a later holder's fence. A late owner leaves that holder the group's access, and a late
 * group is refused, because its sender no longer owns the file. An inherited ACL or an administrator may have changed the mode.
 */
static int give(struct fence *fence, int directory_fd, const char *name, mode_t mode)
{
    struct stat status = {0};
    int rv = status_read(fence, directory_fd, name, &status);
    if (rv == 0 && (status.st_uid != fence->owner || status.st_gid != fence->owner)) {
        rv = owner_set(fence, directory_fd, name, &status);
        rv = rv != 0 ? rv : chain_layers_set_group(directory_fd, fence->owner, name);
        rv = rv != 0 ? rv : status_read(fence, directory_fd, name, &status);
    }
    if (rv == 0 && (status.st_uid != fence->owner || status.st_gid != fence->owner)) {
        return -EPERM;
    }
    if (rv == 0 && (status.st_mode & 0777) != mode && fchmodat(directory_fd, name, mode, AT_SYMLINK_NOFOLLOW) != 0) {
        rv = -errno;
    }
    return rv == -EINVAL || rv == -EACCES ? -EPERM : rv;
}

int nfs_chain_create(const struct nfs_chain *chain, uint64_t size_bytes)
{
    CLEANUP(cleanup_fd) int fd = mkdir(nfs_chain_path(chain).text, 0700) != 0 ? -errno : directory_open(chain);
    struct fence fence = {chain->owner, NFS_FENCE_FORCE, clock_now_ms()};
    int rv = fd < 0 ? fd : chain->owner != 0 ? give(&fence, fd, ".", CHAIN_DIRECTORY_MODE) : 0;
    return rv != 0 ? rv : chain_layers_create(fd, chain->owner, size_bytes);
}

/* The directory comes first, so that no layer appears or disappears after the listing. */
int nfs_chain_fence(const struct nfs_chain *chain, enum nfs_fence_mode mode, uint64_t since_ms)
{
    if (chain->owner == 0) {
        return 0;
    }
    struct chain_layers layers = {0};
    CLEANUP(cleanup_fd) int fd = directory_open(chain);
    struct fence fence = {chain->owner, mode, since_ms};
    int rv = fd < 0 ? fd : give(&fence, fd, ".", CHAIN_DIRECTORY_MODE);
    rv = rv != 0 ? rv : chain_layers_scan(fd, &layers);
    rv = rv == -ENOENT && fd >= 0 ? 0 : rv; /* a removal was interrupted */
    for (unsigned i = layers.count; rv == 0 && i > 0; i--) {
        rv = give(&fence, fd, layers.names[i - 1], CHAIN_LAYER_MODE);
    }
    return rv;
}

/* Those of snapshots that a restored cluster state lacks are still there. */
static void links_remove(const struct nfs_chain *chain, int directory_fd)
{
    struct chain_layers layers;
    int rv = chain_layers_scan(directory_fd, &layers);
    for (unsigned i = 1; rv == 0 && i < layers.count; i++) {
        char snapshot[CHAIN_SNAPSHOT_SIZE];
        struct nfs_chain found = {0};
        chain_layers_snapshot(&layers, i, snapshot);
        if (nfs_snapshot_find(chain->pool, snapshot, "", &found) == 0 && strcmp(found.disk, chain->disk) == 0) {
            (void)unlink(nfs_link_path(chain->pool, snapshot, "").text); /* a leftover does no harm */
        }
    }
}

int nfs_chain_remove(const struct nfs_chain *chain)
{
    struct dirent **entries = NULL;
    CLEANUP(cleanup_fd) int fd = directory_open(chain);
    if (fd < 0) {
        return fd == -ENOENT ? 0 : fd;
    }
    links_remove(chain, fd);
    /* The base goes first, so that the rest is never taken for a disk. */
    int count = scandirat(fd, ".", &entries, NULL, alphasort);
    for (int i = 0; i < count; i++) {
        (void)unlinkat(fd, entries[i]->d_name, 0); /* rmdir() fails for what stays */
        free(entries[i]);
    }
    free(entries);
    return rmdir(nfs_chain_path(chain).text) == 0 || errno == ENOENT ? 0 : -errno;
}

struct images {
    unsigned count;
    int fds[CHAIN_LAYERS_MAX];
    struct qcow2 at[CHAIN_LAYERS_MAX];
};

static void images_done(struct images *images)
{
    for (unsigned i = 0; i < images->count; i++) {
        qcow2_done(&images->at[i]);
        cleanup_fd(&images->fds[i]);
    }
}

static int table_list(const struct images *images, uint64_t table, enum qcow2_cluster least, struct byte_ranges *ranges)
{
    uint8_t clusters[QCOW2_TABLE_ENTRIES] = {0};
    bool any = false;
    int rv = 0;
    for (unsigned i = 0; rv == 0 && i < images->count; i++) {
        any = any || qcow2_has_table(&images->at[i], table);
        rv = qcow2_read_table(&images->at[i], table, clusters);
    }
    if (any && ranges->on_read != NULL) {
        ranges->on_read(ranges->owner);
    }
    for (unsigned i = 0; rv == 0 && any && i < QCOW2_TABLE_ENTRIES; i++) {
        uint64_t at = CHAIN_HEAD_BYTES + (table * QCOW2_TABLE_ENTRIES + i) * QCOW2_CLUSTER_BYTES;
        rv = clusters[i] >= least ? byte_ranges_add(ranges, at, at + QCOW2_CLUSTER_BYTES) : 0;
    }
    return rv;
}

/* A merge changes only clusters that the upper layer masks. Once that layer is gone, reading it fails. */
int nfs_chain_ranges(const struct nfs_chain *chain, const char *since, struct byte_ranges *ranges)
{
    struct chain_layers layers;
    CLEANUP(images_done) struct images images = {0};
    CLEANUP(cleanup_fd) int directory_fd = nfs_chain_list(chain, &layers, NULL);
    unsigned first = directory_fd >= 0 && since != NULL ? chain_layers_find(&layers, since) : 0;
    int rv = directory_fd < 0 ? directory_fd : since != NULL && first == 0 ? -ENOENT : 0;
    uint64_t size_bytes = 0;
    for (unsigned i = 0; rv == 0 && first + i < layers.count; i++) {
        images.fds[images.count++] =
            openat(directory_fd, layers.names[first + i], O_RDONLY | O_DIRECT | O_NOFOLLOW | O_CLOEXEC);
        rv = images.fds[i] < 0 ? -errno : qcow2_init(&images.at[i], images.fds[i]);
        size_bytes = images.at[i].size_bytes;
    }
    for (uint64_t table = 0; rv == 0 && table * QCOW2_TABLE_ENTRIES * QCOW2_CLUSTER_BYTES < size_bytes; table++) {
        rv = table_list(&images, table, since != NULL ? QCOW2_CLUSTER_ZERO : QCOW2_CLUSTER_DATA, ranges);
    }
    return rv;
}
