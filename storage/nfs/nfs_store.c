/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/nfs/nfs_store.h"

#include <assert.h>
#include <fcntl.h>
#include <glob.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/fsuid.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/file.h"
#include "storage/nfs/nfs_chain.h"
#include "storage/nfs/nfs_fence_test.h"
#include "storage/nfs/nfs_mount.h"
#include "storage/nfs/nfs_orphans.h"
#include "storage/nfs/nfs_room.h"
#include "storage/shared/shared_pause.h"
#include "storage/volume.h"

#define DAEMON     "/usr/bin/qemu-storage-daemon"
#define SECTOR     512u
#define LOCK_MS    5000u
#define FULL_BYTES (UINT64_C(16) << 20)

static_assert(CHAIN_HEAD_BYTES == DISK_VOLUME_HEAD, "a chain's raw file is a volume");

static bool fences(const Drover__PoolRecord *pool)
{
    return pool->shared != NULL && pool->shared->fencing == DROVER__POOL_FENCING__POOL_FENCING_WORKS;
}

static struct nfs_chain chain_of(const struct store *store, const Drover__DiskRecord *disk)
{
    return nfs_chain_of(store->pool->uid, disk->uid, fences(store->pool) ? nfs_owner(disk->shared->generation) : 0);
}

static int explain(int rv, const char *verb, const Drover__DiskRecord *disk, struct error *err)
{
    return rv == 0 ? 0
                   : error_set(err, rv, "cannot %s disk '%s' on the NFS server: %s", verb, disk->name, err_text(rv));
}

/* ---- The pool ---- */

/* Once the pool has disks, an export without its directories is the wrong one, such as a NAS's unmounted volume. */
static int pool_reach(const struct store *store, struct error *err)
{
    static const char *const directories[] = {"", "disks", "snapshots"};
    const Drover__PoolRecord *pool = store->pool;
    bool is_new = pool->shared == NULL || pool->shared->fencing == DROVER__POOL_FENCING__POOL_FENCING_UNTESTED;
    (void)mkdir(CHAIN_RUN, 0700); /* the mount fails without it */
    int rv = nfs_mount(pool->nfs, nfs_mount_path(pool->uid).text, err);
    for (size_t i = 0; rv == 0 && i < sizeof(directories) / sizeof(directories[0]); i++) {
        const struct storage_name path = nfs_pool_path(pool->uid, directories[i]);
        if ((is_new ? mkdir(path.text, 0711) : access(path.text, F_OK)) != 0 && errno != EEXIST) {
            rv = error_set(err, -errno, "cannot %s drover-%s in %s:%s: %s; %s", is_new ? "create" : "find", pool->uid,
                           pool->nfs->server, pool->nfs->path, err_text(-errno),
                           is_new ? "export it with rw and no_root_squash" : "restore the export");
        }
    }
    if (rv == -ESTALE) {
        (void)nfs_unmount(nfs_mount_path(pool->uid).text, NULL); /* a recreated export needs a new mount */
    }
    return rv;
}

/* A server notices the end of a migration by its first write. Removing the flag is for guests that only read. */
static void held_disks_tend(const struct store *store)
{
    for (size_t i = 0; i < store->record->n_disks; i++) {
        const Drover__DiskRecord *disk = store->record->disks[i];
        const Drover__DiskGrant *holder = disk->shared != NULL ? disk->shared->holder : NULL;
        struct nfs_grant grant;
        if (holder != NULL && holder->host_id == store->host_id && nfs_grant_load(disk->uid, &grant) == 0 &&
            holder->index >= grant.index) {
            (void)unlink(name_format(CHAIN_ARRIVING, disk->uid).text); /* mostly there is none */
            shared_pause_mend(disk->uid);
        }
    }
}

/* An export's rules differ between clients, and may have changed since the fence test. */
static bool owners_count(int fd)
{
    if (fchown(fd, nfs_owner(0), nfs_owner(0)) != 0 || fchmod(fd, 0600) != 0) {
        return errno != EPERM && errno != EINVAL;
    }
    const struct storage_name path = name_format("/proc/self/fd/%d", fd);
    uid_t own = (uid_t)setfsuid(nfs_owner(1));
    CLEANUP(cleanup_fd) int stranger = open(path.text, O_WRONLY | O_DSYNC | O_CLOEXEC);
    bool rejected = stranger < 0 || file_write_at(stranger, "\n", 1, 0) != 0;
    (void)setfsuid(own); /* it returns the previous ID */
    return rejected;
}

static int probe(const struct store *store, struct store_space *ret_space, struct error *err)
{
    if (access(DAEMON, X_OK) != 0) {
        return error_set(err, -ENOENT,
                         DAEMON " is missing: install the package qemu-system-common (Debian 12) or qemu-utils");
    }
    held_disks_tend(store);
    int rv = pool_reach(store, err);
    if (rv != 0) {
        return rv;
    }
    struct statvfs space = {0};
    const struct storage_name path =
        nfs_pool_path(store->pool->uid, name_format("probe-%" PRIu64, store->host_id).text);
    CLEANUP(cleanup_fd) int fd = open(path.text, O_WRONLY | O_CREAT | O_DSYNC | O_NOFOLLOW | O_CLOEXEC, 0600);
    rv = fd < 0 ? -errno : file_write_at(fd, "\n", 1, 0);
    bool full = rv == -ENOSPC || rv == -EDQUOT;
    rv = rv != 0 && !full ? rv : statvfs(nfs_pool_path(store->pool->uid, "").text, &space) != 0 ? -errno : 0;
    if (rv != 0) {
        return error_set(err, rv, "cannot write to %s:%s: %s; check the export", store->pool->nfs->server,
                         store->pool->nfs->path, err_text(rv));
    }
    if (!full && fences(store->pool) && !owners_count(fd)) {
        return error_set(err, -EPERM,
                         "the NFS server maps this host's users, so it cannot fence: export with no_root_squash and "
                         "numeric UIDs to all hosts");
    }
    uint64_t size_bytes = space.f_blocks * space.f_frsize, free_bytes = space.f_bavail * space.f_frsize;
    *ret_space = (struct store_space){size_bytes, size_bytes > free_bytes ? size_bytes - free_bytes : 0,
                                      full || (size_bytes != 0 && free_bytes < FULL_BYTES)};
    return 0;
}

static int test_fence(const struct store *store, struct error *err)
{
    int rv = pool_reach(store, err);
    return rv != 0 ? rv : nfs_fence_test(store->pool->uid, store->host_id, err);
}

static int disconnect(const struct store *store, struct error *err)
{
    return nfs_unmount(nfs_mount_path(store->pool->uid).text, err);
}

/* ---- A disk on the server ---- */

/* A former holder cannot report a problem. So that generation is not a successor's, but from before a cluster restore. */
static enum nfs_fence_mode fence_mode(const Drover__DiskRecord *disk)
{
    return disk->shared->problem[0] != '\0' ? NFS_FENCE_FORCE : NFS_FENCE_YIELD;
}

static int fence(const struct store *store, const Drover__DiskRecord *disk, struct error *err)
{
    const struct nfs_chain chain = chain_of(store, disk);
    uint64_t begun_ms = clock_now_ms();
    int rv = pool_reach(store, err);
    if (rv != 0) {
        return rv;
    }
    rv = nfs_chain_fence(&chain, fence_mode(disk), begun_ms);
    /* A full copy-on-write file system may refuse the change, and a removal is what frees it. */
    return explain((rv == -ENOENT || rv == -ENOSPC || rv == -EDQUOT) && disk->removing ? 0 : rv, "fence", disk, err);
}

/* It reads only the top layer, so that the holder can still delete a snapshot whose layer is missing. */
static int measure(const struct store *store, const Drover__DiskRecord *disk, uint64_t *ret_bytes, struct error *err)
{
    const struct nfs_chain chain = chain_of(store, disk);
    struct chain_layers layers = {0};
    CLEANUP(cleanup_fd) int fd = open(nfs_chain_path(&chain).text, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    int rv = fd < 0 ? -errno : chain_layers_scan(fd, &layers);
    return explain(rv != 0 ? rv : chain_layers_size(fd, &layers, ret_bytes), "read the size of", disk, err);
}

/* Removes what interrupted creations have left. One that is still running fails, and is repeated. */
static void drafts_remove(const struct nfs_chain *chain)
{
    glob_t found = {0};
    (void)glob(name_format("%s.new-*", nfs_chain_path(chain).text).text, 0, NULL, &found); /* else it is empty */
    for (size_t i = 0; i < found.gl_pathc; i++) {
        const struct nfs_chain draft = nfs_chain_of(chain->pool, strrchr(found.gl_pathv[i], '/') + 1, 0);
        const struct nfs_chain waste = nfs_chain_of(chain->pool, name_format("%s.new-waste", chain->disk).text, 0);
        /* Under its own name, it could become the disk while it is being emptied. */
        (void)rename(nfs_chain_path(&draft).text, nfs_chain_path(&waste).text);
        (void)nfs_chain_remove(&waste); /* a leftover only takes space */
    }
    globfree(&found);
}

/* The disk appears complete, by a rename that cannot replace a directory with files. */
static int draft_publish(const struct nfs_chain *chain, const Drover__DiskRecord *disk, struct error *err)
{
    const struct nfs_chain draft =
        nfs_chain_of(chain->pool, name_format("%s.new-%" PRIx64, disk->uid, clock_now_ns()).text, chain->owner);
    struct nfs_chain origin = {0};
    uint64_t origin_bytes = 0;
    int rv = 0;
    if (disk->made_from[0] != '\0') {
        const struct storage_name snapshot = name_format("snap-%s", disk->made_from);
        rv = nfs_snapshot_find(chain->pool, snapshot.text, "", &origin);
        rv = explain(rv != 0 ? rv : nfs_chain_size(&origin, &origin_bytes), "find the snapshot for", disk, err);
        rv = rv != 0 ? rv : explain(nfs_room_check(chain->pool, &snapshot, 1), "create", disk, err);
    }
    rv = rv != 0 ? rv : explain(nfs_chain_create(&draft, disk->size_bytes), "create", disk, err);
    if (rv == 0 && origin_bytes != 0) {
        rv = nfs_chain_copy(&origin, &draft, origin_bytes < disk->size_bytes ? origin_bytes : disk->size_bytes, err);
    }
    if (rv == 0 && rename(nfs_chain_path(&draft).text, nfs_chain_path(chain).text) != 0) {
        rv = explain(-errno, "create", disk, err);
    }
    (void)nfs_chain_remove(&draft); /* else the next attempt does */
    return rv;
}

static int grow(const struct store *store, const Drover__DiskRecord *disk, struct error *err)
{
    const struct nfs_chain chain = chain_of(store, disk);
    int rv = pool_reach(store, err);
    return rv != 0 ? rv : nfs_chain_command(&chain, CHAIN_GROW, "", disk->size_bytes, err);
}

static int create(const struct store *store, const Drover__DiskRecord *disk, struct error *err)
{
    const struct nfs_chain chain = chain_of(store, disk);
    struct stat status;
    int rv = pool_reach(store, err);
    if (rv != 0) {
        return rv;
    }
    drafts_remove(&chain);
    uint64_t begun_ms = clock_now_ms();
    if (stat(nfs_chain_path(&chain).text, &status) != 0) {
        return errno == ENOENT ? draft_publish(&chain, disk, err) : explain(-errno, "create", disk, err);
    }
    /* An earlier holder has created it without reporting that, or else this job is that holder's. */
    rv = nfs_chain_fence(&chain, fence_mode(disk), begun_ms);
    return rv != 0 ? explain(rv, "create", disk, err) : grow(store, disk, err);
}

/* Whether the cluster state has a snapshot in that directory, other than `except`. */
static bool has_snapshots(const struct store *store, const char *directory, const char *except)
{
    for (size_t i = 0; i < store->record->n_disks; i++) {
        const Drover__DiskRecord *disk = store->record->disks[i];
        for (size_t k = 0; k < disk->n_snapshots; k++) {
            const Drover__DiskSnapshot *snapshot = disk->snapshots[k];
            if (strcmp(snapshot->disk_uid, directory) == 0 &&
                strcmp(name_of_snapshot(snapshot->uid, snapshot->place).text, except) != 0) {
                return true;
            }
        }
    }
    return false;
}

/* After a rollback, the disk's successor has the snapshots, and the directory goes with the last of them. */
static int remove_disk(const struct store *store, const Drover__DiskRecord *disk, struct error *err)
{
    const struct nfs_chain chain = chain_of(store, disk);
    int rv = pool_reach(store, err);
    if (rv != 0) {
        return rv;
    }
    drafts_remove(&chain);
    return has_snapshots(store, disk->uid, "") ? 0 : explain(nfs_chain_remove(&chain), "remove", disk, err);
}

static bool has_record(const struct store *store, const char *uid)
{
    for (size_t i = 0; i < store->record->n_disks; i++) {
        if (strcmp(store->record->disks[i]->uid, uid) == 0) {
            return true;
        }
    }
    return false;
}

/* The directory from before a rollback belongs to the successor's holder, once its own record is gone. */
static int former_merge(const struct store *store, const Drover__DiskRecord *disk, const struct nfs_chain *chain,
                        const char *snapshot, uint64_t begun_ms, struct error *err)
{
    if (has_record(store, chain->disk)) {
        return error_set(err, -EBUSY, "the rollback of disk '%s' is not complete", disk->name);
    }
    if (!has_snapshots(store, chain->disk, snapshot)) {
        return explain(nfs_chain_remove(chain), "remove a snapshot of", disk, err);
    }
    if (disk->removing || (access(nfs_chain_path(chain).text, F_OK) != 0 && errno == ENOENT)) {
        return 0;
    }
    int rv = explain(nfs_chain_fence(chain, NFS_FENCE_FORCE, begun_ms), "fence", disk, err);
    return rv != 0 ? rv : nfs_chain_command(chain, CHAIN_MERGE, snapshot, 0, err);
}

static int snapshot_remove(const struct store *store, const Drover__DiskRecord *disk, const char *directory,
                           const char *snapshot, struct error *err)
{
    const struct nfs_chain chain = nfs_chain_of(store->pool->uid, directory, chain_of(store, disk).owner);
    const struct storage_name merging = nfs_link_path(chain.pool, snapshot, CHAIN_MERGING);
    uint64_t begun_ms = clock_now_ms();
    int rv = pool_reach(store, err);
    if (rv != 0) {
        return rv;
    }
    if (rename(nfs_link_path(chain.pool, snapshot, "").text, merging.text) != 0 && errno != ENOENT && !disk->removing) {
        return explain(-errno, "remove a snapshot of", disk, err);
    }
    if (strcmp(directory, disk->uid) != 0) {
        rv = former_merge(store, disk, &chain, snapshot, begun_ms, err);
    } else {
        rv = disk->removing ? 0 : nfs_chain_command(&chain, CHAIN_MERGE, snapshot, 0, err);
    }
    return rv != 0
               ? rv
               : explain(unlink(merging.text) != 0 && errno != ENOENT ? -errno : 0, "remove a snapshot of", disk, err);
}

int nfs_store_remove_snapshot(const struct store *store, const Drover__DiskRecord *disk,
                              const Drover__DiskSnapshot *snapshot, struct error *err)
{
    return snapshot_remove(store, disk, snapshot->disk_uid, name_of_snapshot(snapshot->uid, snapshot->place).text, err);
}

int nfs_store_merge_orphans(const struct store *store, const Drover__DiskRecord *disk, struct error *err)
{
    const struct nfs_chain chain = chain_of(store, disk);
    char snapshots[CHAIN_LAYERS_MAX][CHAIN_SNAPSHOT_SIZE];
    unsigned count = nfs_orphans_list(disk, snapshots);
    struct stat status;
    /* A host that is cut off may have noted its successor's snapshots. */
    int rv = stat(nfs_chain_path(&chain).text, &status) != 0 ? -errno : status.st_gid != chain.owner ? -EBUSY : 0;
    rv = explain(rv, "merge the layers of", disk, err);
    for (unsigned i = 0; rv == 0 && i < count; i++) {
        rv = snapshot_remove(store, disk, disk->uid, snapshots[i], err);
    }
    if (rv == 0) {
        nfs_orphans_forget(disk->uid);
    }
    return rv;
}

/* The server of a directory from before a rollback ends by itself, since its job is cancelled. */
static int halt(const struct store *store, const Drover__DiskRecord *disk, struct error *err)
{
    const struct nfs_chain chain = chain_of(store, disk);
    for (size_t i = 0; i < disk->n_snapshots; i++) {
        if (strcmp(disk->snapshots[i]->disk_uid, disk->uid) != 0) {
            CLEANUP(cleanup_fd) int lock = nfs_chain_lock(disk->snapshots[i]->disk_uid, LOCK_MS);
            if (lock < 0) {
                return explain(lock, "interrupt a merge of", disk, err);
            }
        }
    }
    return nfs_chain_command(&chain, CHAIN_HALT, "", 0, err);
}

/* ---- A disk on this host ---- */

static int close_disk(const struct store *store, const char *uid, struct error *err)
{
    (void)unlink(name_format(CHAIN_GRANT, uid).text); /* it may be gone */
    shared_pause_mend(uid);
    int rv = device_map_remove(name_of_layer(uid, "").text);
    CLEANUP(cleanup_fd) int lock = rv != 0 ? rv : nfs_chain_lock(uid, LOCK_MS);
    if (lock < 0 && lock != -ENOENT) {
        return error_set(err, lock, "cannot close the disk: %s", err_text(lock));
    }
    (void)unlink(name_format(CHAIN_SOCKET, uid).text); /* the next open replaces these */
    (void)unlink(name_format(CHAIN_ARRIVING, uid).text);
    nfs_orphans_forget(uid);
    return 0;
}

static int device_resize(const struct nfs_chain *chain, const Drover__DiskRecord *disk, struct error *err)
{
    char parameters[64];
    const struct storage_name name = name_of_layer(disk->uid, "");
    const struct device_map_table table = {
        .target = "linear", .parameters = parameters, .sectors = disk->shared->stored_bytes / SECTOR};
    int rv = nfs_chain_command(chain, CHAIN_GROW, "", disk->shared->stored_bytes, err);
    if (rv != 0) {
        return rv;
    }
    CLEANUP(cleanup_fd) int lock = shared_pause_lock(disk->uid, LOCK_MS);
    rv = lock < 0 ? lock : device_map_parameters(name.text, parameters, sizeof(parameters));
    return explain(rv != 0 ? rv : device_map_change(name.text, &table, false), "resize", disk, err);
}

static int device_create(const struct nfs_chain *chain, const Drover__DiskRecord *disk, const Drover__DiskGrant *own,
                         struct error *err)
{
    struct nfs_grant grant = {.owner = chain->owner, .index = own->index};
    memcpy(grant.pool, chain->pool, sizeof(grant.pool));
    CLEANUP(cleanup_fd) int lock = nfs_chain_lock(disk->uid, LOCK_MS);
    int rv = lock < 0 ? lock : nfs_grant_save(disk->uid, &grant);
    if (rv == 0 && own == disk->shared->incoming) {
        rv = file_replace(name_format(CHAIN_ARRIVING, disk->uid).text, "", 0, 0600, FILE_UNTIL_REBOOT);
    }
    CLEANUP(cleanup_fd)
    int loop =
        rv != 0 ? explain(rv, "open", disk, err) : nfs_chain_attach(chain, disk->shared->stored_bytes, lock, err);
    struct stat status;
    if (loop < 0 || fstat(loop, &status) != 0) {
        return loop < 0 ? loop : explain(-errno, "open", disk, err);
    }
    const struct storage_name parameters =
        name_format("%u:%u %llu", major(status.st_rdev), minor(status.st_rdev), DISK_VOLUME_HEAD / SECTOR);
    const struct device_map_table table = {
        .target = "linear", .parameters = parameters.text, .sectors = disk->shared->stored_bytes / SECTOR};
    struct device_map_info info;
    rv = device_map_create(name_of_layer(disk->uid, "").text, name_format("DROVER-%s", disk->uid).text, &table, &info);
    return rv == 0 ? 0 : error_set(err, rv, "cannot create the device of disk '%s': %s", disk->name, err_text(rv));
}

/* 0: it is not open, or its server has died. */
static uint64_t device_bytes(const char *uid)
{
    struct device_map_info info;
    CLEANUP(cleanup_fd) int lock = nfs_chain_lock(uid, 0);
    return lock == -EBUSY && device_map_info(name_of_layer(uid, "").text, &info) == 0
               ? device_map_bytes(info.major, info.minor)
               : 0;
}

static int open_disk(const struct store *store, const Drover__DiskRecord *disk, Drover__GrantUse use, struct error *err)
{
    if (disk->removing) {
        return 0; /* a damaged disk must be removable */
    }
    const struct nfs_chain chain = chain_of(store, disk);
    const Drover__DiskGrant *own =
        disk->shared->holder->host_id == store->host_id ? disk->shared->holder : disk->shared->incoming;
    struct nfs_grant grant;
    uint64_t bytes = nfs_grant_load(disk->uid, &grant) == 0 && grant.index == own->index && grant.owner == chain.owner
                         ? device_bytes(disk->uid)
                         : 0;
    if (bytes != 0) {
        return bytes >= disk->shared->stored_bytes ? 0 : device_resize(&chain, disk, err);
    }
    int rv = pool_reach(store, err);
    rv = rv != 0 ? rv : close_disk(store, disk->uid, err);
    struct chain_layers layers;
    CLEANUP(cleanup_fd) int directory_fd = rv != 0 ? rv : nfs_chain_list(&chain, &layers, err);
    if (directory_fd < 0) {
        return directory_fd;
    }
    chain_layers_settle(directory_fd, &layers);
    (void)nfs_orphans_note(disk, &layers); /* else the next holder does */
    return device_create(&chain, disk, own, err);
}

/* A disk that is half closed has no grant file, so every pool lists it. None counts as open: open_disk() checks its grant. */
static int list(const struct store *store, struct store_attachment ret_attachments[STORE_DISKS_MAX], struct error *err)
{
    glob_t found = {0};
    int count = 0, rv = glob(CHAIN_RUN "/????????????????.sock", 0, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc && count < (int)STORE_DISKS_MAX; i++) {
        struct store_attachment *attachment = &ret_attachments[count];
        struct nfs_grant grant;
        *attachment = (struct store_attachment){0};
        memcpy(attachment->uid, found.gl_pathv[i] + strlen(CHAIN_RUN "/"), sizeof(attachment->uid) - 1);
        count += nfs_grant_load(attachment->uid, &grant) != 0 || strcmp(grant.pool, store->pool->uid) == 0;
    }
    globfree(&found);
    return rv == 0 || rv == GLOB_NOMATCH ? count : error_set(err, -EIO, "cannot list " CHAIN_RUN);
}

const struct store_ops *nfs_store_ops(void)
{
    static const struct store_ops ops = {.probe = probe,
                                         .test_fence = test_fence,
                                         .disconnect = disconnect,
                                         .fence = fence,
                                         .measure = measure,
                                         .create = create,
                                         .grow = grow,
                                         .remove = remove_disk,
                                         .halt = halt,
                                         .open = open_disk,
                                         .close = close_disk,
                                         .list = list};
    return &ops;
}
