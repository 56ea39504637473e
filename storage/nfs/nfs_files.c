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

bool nfs_owner_is_later(uid_t owner, uid_t other)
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

/*
 * A job that the server has kept waiting may belong to a former holder by now. Its change would readmit no writer, but would lock
 * out the present one. The mode is set too, because an inherited ACL or an administrator may have widened it.
 */
static int give(int directory_fd, const char *name, uid_t owner, uint64_t *since_ms)
{
    struct stat status;
    if (fstatat(directory_fd, name, &status, AT_SYMLINK_NOFOLLOW) != 0) {
        return -errno;
    }
    uint64_t now_ms = clock_now_ms();
    if (now_ms - *since_ms > FENCE_STEP_MS) {
        return -ETIMEDOUT;
    }
    *since_ms = now_ms;
    if (fchownat(directory_fd, name, owner, owner, AT_SYMLINK_NOFOLLOW) != 0 ||
        ((status.st_mode & 077) != 0 &&
         fchmodat(directory_fd, name, status.st_mode & 0700, AT_SYMLINK_NOFOLLOW) != 0) ||
        fstatat(directory_fd, name, &status, AT_SYMLINK_NOFOLLOW) != 0) {
        return errno == EINVAL || errno == EACCES ? -EPERM : -errno;
    }
    return status.st_uid == owner ? 0 : -EPERM;
}

int nfs_chain_create(const struct nfs_chain *chain, uint64_t size_bytes)
{
    CLEANUP(cleanup_fd) int fd = mkdir(nfs_chain_path(chain).text, 0700) != 0 ? -errno : directory_open(chain);
    uint64_t since_ms = clock_now_ms();
    int rv = fd < 0 ? fd : chain->owner != 0 ? give(fd, ".", chain->owner, &since_ms) : 0;
    return rv != 0 ? rv : chain_layers_create(fd, chain->owner, size_bytes);
}

/* The directory comes first, so that no layer appears or disappears after the listing. */
int nfs_chain_fence(const struct nfs_chain *chain, uint64_t since_ms)
{
    if (chain->owner == 0) {
        return 0;
    }
    struct chain_layers layers = {0};
    CLEANUP(cleanup_fd) int fd = directory_open(chain);
    int rv = fd < 0 ? fd : give(fd, ".", chain->owner, &since_ms);
    rv = rv != 0 ? rv : chain_layers_scan(fd, &layers);
    rv = rv == -ENOENT && fd >= 0 ? 0 : rv; /* a removal was interrupted */
    for (unsigned i = layers.count; rv == 0 && i > 0; i--) {
        rv = give(fd, layers.names[i - 1], chain->owner, &since_ms);
    }
    return rv;
}

int nfs_chain_count_snapshots(const struct nfs_chain *chain)
{
    struct chain_layers layers = {0};
    CLEANUP(cleanup_fd) int fd = directory_open(chain);
    int count = fd < 0 ? fd : chain_layers_scan(fd, &layers);
    count = count == -ENOENT ? 0 : count;
    for (unsigned i = 1; count >= 0 && i < layers.count; i++) {
        char snapshot[CHAIN_SNAPSHOT_SIZE] = "";
        struct nfs_chain found = {0};
        (void)sscanf(layers.names[i], "%*8c-after-%39[^.]", snapshot); /* it was listed for this form */
        int rv = nfs_snapshot_find(chain->pool, snapshot, "", &found);
        count = rv != 0 && rv != -ENOENT ? rv : count + (strcmp(found.disk, chain->disk) == 0);
    }
    return count;
}

int nfs_chain_remove(const struct nfs_chain *chain)
{
    struct dirent **entries = NULL;
    CLEANUP(cleanup_fd) int fd = directory_open(chain);
    if (fd < 0) {
        return fd == -ENOENT ? 0 : fd;
    }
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
