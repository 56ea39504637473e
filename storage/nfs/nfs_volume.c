/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/nfs/nfs_volume.h"

#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/formats/qcow2.h"
#include "storage/nfs/nfs_chain.h"

#define OPEN_TRIES    500u
#define OPEN_PAUSE_US 20000

struct known {
    struct known *next;
    uint32_t id;
    int loop_fd; /* of an active snapshot; else -1 */
    struct storage_name name;
};

/* A struct storage_pool has no state and is never closed, so these last as long as the process. */
static struct known *known_volumes;

static const char *name_of(uint32_t id)
{
    const struct known *known = known_volumes;
    while (known != NULL && known->id != id) {
        known = known->next;
    }
    CHECK(known != NULL);
    return known->name.text;
}

/* NULL: out of memory. */
static struct known *know(const char *name)
{
    struct known *known = known_volumes;
    while (known != NULL && strcmp(known->name.text, name) != 0) {
        known = known->next;
    }
    if (known == NULL && (known = malloc(sizeof(*known))) != NULL) {
        *known = (struct known){known_volumes, known_volumes != NULL ? known_volumes->id + 1 : 1, -1,
                                name_format("%s", name)};
        known_volumes = known;
    }
    return known;
}

static int chain_find(const struct storage_pool *pool, const char *name, struct nfs_chain *ret_chain)
{
    const char *pool_uid = pool->name + strlen(NFS_WORD_PREFIX), *disk_uid = name_replica_uid(name);
    struct nfs_grant grant;
    if (disk_uid == NULL) {
        return nfs_snapshot_find(pool_uid, name, "", ret_chain);
    }
    if (nfs_grant_load(disk_uid, &grant) != 0) {
        return -ENXIO;
    }
    *ret_chain = nfs_chain_of(pool_uid, disk_uid, grant.owner);
    return 0;
}

static uint32_t chunk_bytes(const struct storage_pool *pool)
{
    return QCOW2_CLUSTER_BYTES;
}

static int id_assign(const char *name, uint32_t *ret_id, struct error *err)
{
    const struct known *known = know(name);
    if (known == NULL) {
        return error_set(err, -ENOMEM, "out of memory");
    }
    *ret_id = known->id;
    return 0;
}

/* The snapshot of a stopped VM may begin while its disks are still being opened for it. */
static int find(const struct storage_pool *pool, const char *name, uint32_t *ret_id, struct error *err)
{
    const char *disk_uid = name_replica_uid(name);
    struct device_map_info device;
    for (unsigned tries = 0;
         disk_uid != NULL && (device_map_info(name_of_layer(disk_uid, "").text, &device) != 0 || !device.active);
         tries++) {
        if (tries == OPEN_TRIES) {
            return error_set(err, -ENXIO, "the disk is not open on this host: try again");
        }
        (void)usleep(OPEN_PAUSE_US); /* a shorter sleep does no harm */
    }
    return id_assign(name, ret_id, err);
}

static int activate(const struct storage_pool *pool, const char *name, bool active, struct error *err)
{
    struct known *known = know(name);
    if (known == NULL) {
        return error_set(err, -ENOMEM, "out of memory");
    }
    if (name_replica_uid(name) != NULL || active == (known->loop_fd >= 0)) {
        return 0; /* only a grant opens a disk */
    }
    if (!active) {
        (void)close(take_fd(&known->loop_fd)); /* it was only read */
        return 0;
    }
    struct nfs_chain chain;
    uint64_t size_bytes = 0;
    int rv = chain_find(pool, name, &chain);
    rv = rv != 0 ? rv : nfs_chain_size(&chain, &size_bytes);
    if (rv != 0) {
        return error_set(err, rv == -ENOENT ? POOL_ENOVOLUME : rv, "cannot open %s on the NFS server: %s", name,
                         err_text(rv));
    }
    rv = nfs_chain_attach(&chain, size_bytes, -1, err);
    known->loop_fd = rv < 0 ? -1 : rv;
    return rv < 0 ? rv : 0;
}

static int open_volume(const struct storage_pool *pool, const char *name, int flags)
{
    const struct known *known = know(name);
    if (known == NULL || known->loop_fd < 0 || (flags & O_ACCMODE) != O_RDONLY) {
        return (flags & O_ACCMODE) != O_RDONLY ? -EROFS : -ENXIO;
    }
    int fd = open(name_format("/proc/self/fd/%d", known->loop_fd).text, flags | O_CLOEXEC);
    return fd >= 0 ? fd : -errno;
}

static int device_of(const struct storage_pool *pool, const char *name, struct device_map_info *ret_device)
{
    const struct known *known = know(name);
    struct stat status;
    if (known == NULL || known->loop_fd < 0 || fstat(known->loop_fd, &status) != 0) {
        return -ENXIO;
    }
    *ret_device =
        (struct device_map_info){.major = major(status.st_rdev), .minor = minor(status.st_rdev), .active = true};
    return 0;
}

static int active_id(const struct storage_pool *pool, const char *name, uint32_t *ret_id)
{
    struct device_map_info device;
    struct nfs_chain chain;
    int rv = name_replica_uid(name) != NULL ? chain_find(pool, name, &chain) : device_of(pool, name, &device);
    return rv != 0 ? rv : id_assign(name, ret_id, NULL);
}

/* A layer needs no placeholder, and the pause should not begin if the server does not respond. */
static int snapshot_prepare(const struct storage_pool *pool, uint32_t id, enum snapshot_use use, struct error *err)
{
    struct nfs_chain chain;
    int rv = chain_find(pool, name_of(id), &chain);
    if (rv == 0) {
        return error_set(err, -EEXIST, "the snapshot was interrupted: try again");
    }
    return rv == -ENOENT ? 0 : error_set(err, rv, "cannot create the snapshot on the NFS server: %s", err_text(rv));
}

/* The link comes first, so that the removal of an incomplete snapshot finds its layer. */
static int snapshot_take(const struct storage_pool *pool, uint32_t id, uint32_t origin_id, const char *disk_uid,
                         struct error *err)
{
    struct nfs_chain chain;
    if (chain_find(pool, name_of(origin_id), &chain) != 0) {
        return error_set(err, -ENXIO, "the disk is not open on this host: try again");
    }
    if (symlink(name_format("../disks/%s", chain.disk).text, nfs_link_path(chain.pool, name_of(id), "").text) != 0) {
        return error_set(err, -errno, "cannot create the snapshot on the NFS server: %s", err_text(-errno));
    }
    return nfs_chain_command(&chain, CHAIN_TAKE, name_of(id), 0, err);
}

/* Any number of processes may list ranges. */
static int lock(const struct storage_pool *pool)
{
    int fd = open("/dev/null", O_RDONLY | O_CLOEXEC);
    return fd < 0 ? -errno : fd;
}

/* The list is right if the snapshot is still intact afterwards. */
static int ranges_list(const struct storage_pool *pool, const char *name, const char *since, struct byte_ranges *ranges)
{
    struct nfs_chain chain;
    int rv = chain_find(pool, name, &chain);
    if (rv == 0 && chain.snapshot[0] == '\0') {
        rv = nfs_chain_command(&chain, CHAIN_FLUSH, "", 0, NULL);
    }
    rv = rv != 0 ? rv : nfs_chain_ranges(&chain, since, ranges);
    return rv != 0 ? rv : chain_find(pool, name, &chain);
}

static int changed(const struct storage_pool *pool, uint32_t id, uint32_t base_id, struct byte_ranges *ranges)
{
    return ranges_list(pool, name_of(id), name_of(base_id), ranges);
}

static int allocated(const struct storage_pool *pool, uint32_t id, enum pool_precision precision,
                     struct byte_ranges *ranges)
{
    return ranges_list(pool, name_of(id), NULL, ranges);
}

const struct pool_ops *nfs_volume_ops(void)
{
    static const struct pool_ops ops = {
        .capabilities = POOL_CAN_LIST_RANGES | POOL_CAN_TAKE_PARALLEL,
        .chunk_bytes = chunk_bytes,
        .find = find,
        .activate = activate,
        .open = open_volume,
        .device = device_of,
        .active_id = active_id,
        .snapshot_prepare = snapshot_prepare,
        .snapshot_take = snapshot_take,
        .lock = lock,
        .changed = changed,
        .allocated = allocated,
    };
    return &ops;
}
