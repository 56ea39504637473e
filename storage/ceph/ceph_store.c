/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/ceph/ceph_store.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "storage/ceph/ceph_answer.h"
#include "storage/ceph/ceph_device.h"
#include "storage/ceph/ceph_fence.h"
#include "storage/ceph/ceph_image.h"
#include "storage/ceph/ceph_snapshot.h"
#include "storage/ceph/ceph_stall.h"
#include "storage/ceph/ceph_volume.h"
#include "storage/shared/shared_pause.h"
#include "storage/volume.h"

#define SECTOR_BYTES 512u
#define PROBE_COUNT  2u
#define PROBE_BYTES  16384u /* more than a jumbo frame */
#define PAUSE_MS     60000u
#define ABANDONED_S  300 /* after which a mapped snapshot that nobody has open is unmapped */

static struct storage_name word_of(const struct store *store)
{
    return name_format(CEPH_WORD_PREFIX "%s", store->pool->uid);
}

static struct ceph_access access_of(const struct store *store)
{
    const Drover__CephPool *ceph = store->pool->ceph;
    struct ceph_access access = {0};
    for (size_t i = 0; i < ceph->n_monitors; i++) {
        size_t used = strlen(access.monitors);
        (void)snprintf(access.monitors + used, sizeof(access.monitors) - used, "%s%s", i > 0 ? "," : "",
                       ceph->monitors[i]);
    }
    (void)snprintf(access.pool, sizeof(access.pool), "%s", ceph->pool);
    (void)snprintf(access.user, sizeof(access.user), "%s", ceph->user);
    (void)snprintf(access.key, sizeof(access.key), "%s", ceph->key);
    ceph_access_recall(store->state_directory, word_of(store).text, &access);
    return access;
}

/* With another cluster's monitors, fences and removals would succeed without an effect. */
static int check_identity(const struct store *store, const struct ceph_client *client, struct error *err)
{
    const Drover__PoolRecord *pool = store->pool;
    const struct storage_name mark = name_format("drover.pool-%s", pool->uid);
    if (pool->shared == NULL || pool->shared->fencing == DROVER__POOL_FENCING__POOL_FENCING_UNTESTED) {
        return ceph_client_explain(client->call.rados_write_full(client->pool, mark.text, "", 0), "write to pool",
                                   pool->ceph->pool, err);
    }
    int rv = client->call.rados_read(client->pool, mark.text, &(char){0}, 1, 0);
    if (rv == -ENOENT) {
        return error_set(
            err, rv, "Ceph's pool '%s' is not the one that was added, as it lacks the object %s: check the monitors",
            pool->ceph->pool, mark.text);
    }
    return ceph_client_explain(rv < 0 ? rv : 0, "read from pool", pool->ceph->pool, err);
}

static int connect_to(const struct store *store, enum ceph_scope scope, struct ceph_client *client, struct error *err)
{
    const struct ceph_access access = access_of(store);
    int rv = ceph_client_open(client, &access, scope, err);
    return rv != 0 ? rv : check_identity(store, client, err);
}

/* ---- The pool ---- */

static int save_access(const struct store *store, const struct ceph_client *client, struct error *err)
{
    CLEANUP(cleanup_free) char *answer = NULL;
    struct ceph_access access = access_of(store);
    int rv = ceph_client_command(client, "{\"prefix\":\"mon dump\",\"format\":\"json\"}", &answer);
    rv = rv != 0 ? rv : ceph_answer_monitors(answer, &access);
    if (rv != 0) {
        return ceph_client_explain(rv, "list", "the monitors", err);
    }
    ceph_access_remember(store->state_directory, word_of(store).text, &access);
    return ceph_access_save(word_of(store).text, &access, err);
}

/*
 * All hosts use the same objects, so that an inactive placement group never looks like the fault of one host. The objects do not
 * stay, because a full pool refuses only writes that take more space.
 */
static int test_write(const struct ceph_client *client)
{
    static const char data[PROBE_BYTES];
    int rv = 0;
    for (unsigned i = 0; rv == 0 && i < PROBE_COUNT; i++) {
        const struct storage_name object = name_format("drover.probe-%u", i);
        rv = client->call.rados_write_full(client->pool, object.text, data, sizeof(data));
        rv = rv != 0 ? rv : client->call.rados_remove(client->pool, object.text);
        rv = rv == -ENOENT ? 0 : rv;
    }
    return rv;
}

static int tend_device(void *owner, const struct ceph_device *device)
{
    const struct ceph_client *client = owner;
    struct stat node;
    const char *uid = name_replica_uid(device->volume.text);
    if (uid != NULL) {
        shared_pause_mend(uid);
    }
    if (!device->is_snapshot) {
        return 0;
    }
    bool is_old = stat(ceph_device_path(device).text, &node) == 0 && node.st_ctime + ABANDONED_S < time(NULL);
    if (!is_old || ceph_device_unmap_unused(device) != 0) {
        (void)ceph_snapshot_pin(client, device->volume.text); /* the pin outlasts several probes */
    }
    return 0;
}

static int probe(const struct store *store, struct store_space *ret_space, struct error *err)
{
    CLEANUP(ceph_client_close) struct ceph_client client = {0};
    CLEANUP(cleanup_free) char *answer = NULL;
    const struct storage_name word = word_of(store);
    struct ceph_access saved;
    bool is_first = ceph_access_load(word.text, &saved, NULL) != 0; /* it also checks that librbd is installed */
    int rv = connect_to(store, is_first ? CEPH_SCOPE_IMAGES : CEPH_SCOPE_OBJECTS, &client, err);
    rv = rv != 0 ? rv : ceph_device_load_module(err);
    rv = rv != 0 ? rv : ceph_client_explain(ceph_device_each(word.text, tend_device, &client), "list", "devices", err);
    rv = rv != 0 ? rv : save_access(store, &client, err);
    if (rv != 0) {
        return rv;
    }
    rv = test_write(&client);
    *ret_space = (struct store_space){.full = rv == -ENOSPC || rv == -EDQUOT};
    if (rv != 0 && !ret_space->full) {
        return ceph_client_explain(rv, "write to pool", store->pool->ceph->pool, err);
    }
    if (ceph_client_command(&client, "{\"prefix\":\"df\",\"detail\":\"detail\",\"format\":\"json\"}", &answer) == 0) {
        ceph_answer_space(answer, store->pool->ceph->pool, &ret_space->used_bytes, &ret_space->size_bytes);
    }
    return ret_space->full ? 0 : ceph_stall_check(&client, word.text, clock_now_ms(), err);
}

static int test_fence(const struct store *store, struct error *err)
{
    CLEANUP(ceph_client_close) struct ceph_client client = {0};
    int rv = connect_to(store, CEPH_SCOPE_IMAGES, &client, err);
    return rv != 0 ? rv : ceph_fence_test(&client, word_of(store).text, name_of_replica(store->pool->uid).text, err);
}

static int disconnect(const struct store *store, struct error *err)
{
    ceph_stall_forget(word_of(store).text);
    ceph_access_remove(store->state_directory, word_of(store).text);
    return 0;
}

/* ---- A disk on the server ---- */

static int fence(const struct store *store, const Drover__DiskRecord *disk, struct error *err)
{
    CLEANUP(ceph_client_close) struct ceph_client client = {0};
    bool is_unknown = false;
    int rv = connect_to(store, CEPH_SCOPE_IMAGES, &client, err);
    for (size_t i = 0; rv == 0 && i < disk->shared->n_revoked; i++) {
        const char *token = disk->shared->revoked[i]->token;
        is_unknown |= strcmp(token, STORE_TOKEN_ALL) == 0;
        rv = strcmp(token, STORE_TOKEN_ALL) != 0 ? ceph_fence_client(&client, token, err) : 0;
    }
    return rv == 0 && is_unknown ? ceph_fence_recorded(&client, name_of_replica(disk->uid).text, err) : rv;
}

static int measure(const struct store *store, const Drover__DiskRecord *disk, uint64_t *ret_bytes, struct error *err)
{
    CLEANUP(ceph_client_close) struct ceph_client client = {0};
    const struct storage_name image = name_of_replica(disk->uid);
    int rv = connect_to(store, CEPH_SCOPE_IMAGES, &client, err);
    if (rv != 0) {
        return rv;
    }
    return ceph_client_explain(ceph_image_noted_size(&client, image.text, ret_bytes), "open", image.text, err);
}

static int create(const struct store *store, const Drover__DiskRecord *disk, struct error *err)
{
    CLEANUP(ceph_client_close) struct ceph_client client = {0};
    const struct storage_name image = name_of_replica(disk->uid), origin = name_format("snap-%s", disk->made_from);
    bool is_clone = disk->made_from[0] != '\0';
    int rv = connect_to(store, CEPH_SCOPE_IMAGES, &client, err);
    if (rv != 0) {
        return rv;
    }
    rv = ceph_image_create(&client, image.text, volume_bytes_for_disk(disk->size_bytes), is_clone ? origin.text : NULL);
    return ceph_client_explain(rv, is_clone ? "clone" : "create", is_clone ? origin.text : image.text, err);
}

static int grow(const struct store *store, const Drover__DiskRecord *disk, struct error *err)
{
    CLEANUP(ceph_client_close) struct ceph_client client = {0};
    const struct storage_name image = name_of_replica(disk->uid);
    int rv = connect_to(store, CEPH_SCOPE_IMAGES, &client, err);
    if (rv != 0) {
        return rv;
    }
    rv = ceph_image_note_size(&client, image.text, disk->size_bytes);
    rv = rv != 0 ? rv : ceph_image_grow(&client, image.text, volume_bytes_for_disk(disk->size_bytes));
    return ceph_client_explain(rv, "grow", image.text, err);
}

/* After a rollback, an image outlives its record for as long as it has snapshots. `except` may be NULL. */
static bool is_image_needed(const Drover__ClusterState *record, const char *uid, const Drover__DiskSnapshot *except)
{
    for (size_t i = 0; i < record->n_disks; i++) {
        const Drover__DiskRecord *disk = record->disks[i];
        if (strcmp(disk->uid, uid) == 0 && (!disk->removing || disk->n_snapshots > 0)) {
            return true;
        }
        for (size_t k = 0; k < disk->n_snapshots; k++) {
            if (disk->snapshots[k] != except && strcmp(disk->snapshots[k]->disk_uid, uid) == 0) {
                return true;
            }
        }
    }
    return false;
}

static int remove_disk(const struct store *store, const Drover__DiskRecord *disk, struct error *err)
{
    CLEANUP(ceph_client_close) struct ceph_client client = {0};
    const struct storage_name image = name_of_replica(disk->uid);
    if (is_image_needed(store->record, disk->uid, NULL)) {
        return 0;
    }
    int rv = connect_to(store, CEPH_SCOPE_IMAGES, &client, err);
    return rv != 0 ? rv : ceph_client_explain(ceph_image_remove(&client, image.text), "remove", image.text, err);
}

int ceph_store_remove_snapshot(const struct store *store, const Drover__DiskSnapshot *snapshot, struct error *err)
{
    CLEANUP(ceph_client_close) struct ceph_client client = {0};
    const struct storage_name image = name_of_replica(snapshot->disk_uid);
    const struct storage_name name = name_of_snapshot(snapshot->uid, snapshot->place);
    int rv = connect_to(store, CEPH_SCOPE_IMAGES, &client, err);
    if (rv != 0) {
        return rv;
    }
    rv = ceph_snapshot_remove(&client, image.text, name.text);
    if (rv == 0 && !is_image_needed(store->record, snapshot->disk_uid, snapshot)) {
        rv = ceph_image_remove(&client, image.text);
    }
    return ceph_client_explain(rv, "remove", name.text, err);
}

/* ---- A disk on this host ---- */

static int close_disk(const struct store *store, const char *uid, struct error *err)
{
    const struct storage_name image = name_of_replica(uid), top = name_of_layer(uid, "");
    int rv = device_map_remove(top.text);
    rv = rv != 0 ? rv : ceph_device_unmap(word_of(store).text, image.text);
    return ceph_client_explain(rv, "close", image.text, err);
}

static int attach(const struct store *store, const Drover__DiskRecord *disk, char ret_token[STORE_TOKEN_SIZE],
                  struct error *err)
{
    CLEANUP(ceph_client_close) struct ceph_client client = {0};
    const struct storage_name image = name_of_replica(disk->uid);
    struct ceph_device device;
    int rv = close_disk(store, disk->uid, err); /* an earlier client may be fenced */
    rv = rv != 0 ? rv : connect_to(store, CEPH_SCOPE_IMAGES, &client, err);
    rv = rv != 0 ? rv : ceph_device_map(word_of(store).text, image.text, NULL, &device, err);
    if (rv != 0) {
        return rv;
    }
    (void)snprintf(ret_token, STORE_TOKEN_SIZE, "%s", device.client);
    return ceph_client_explain(ceph_fence_record(&client, image.text, store->host_id, device.client), "write to",
                               image.text, err);
}

static bool is_granted(const Drover__DiskGrant *grant, const struct ceph_device *device)
{
    return grant != NULL && strcmp(grant->token, device->client) == 0;
}

static int open_top(const char *uid, const struct ceph_device *device, uint64_t bytes)
{
    const struct storage_name top = name_of_layer(uid, "");
    const struct storage_name slice =
        name_format("%u:%u %llu", device->major, device->minor, DISK_VOLUME_HEAD / SECTOR_BYTES);
    const struct device_map_table table = {
        .target = "linear", .parameters = slice.text, .sectors = bytes / SECTOR_BYTES};
    struct device_map_info info;
    int rv = device_map_create(top.text, name_format("DROVER-%s", uid).text, &table, &info);
    if (rv != 0 || device_map_bytes(info.major, info.minor) >= bytes) {
        return rv;
    }
    return device_map_change(top.text, &table, false);
}

static int open_disk(const struct store *store, const Drover__DiskRecord *disk, Drover__GrantUse use, struct error *err)
{
    const struct storage_name image = name_of_replica(disk->uid);
    struct ceph_device device;
    int rv = ceph_device_find(word_of(store).text, image.text, &device);
    if (rv != 0 || !(is_granted(disk->shared->holder, &device) || is_granted(disk->shared->incoming, &device))) {
        return error_set(err, DROVER_EWRONGSTATE, "%s is not mapped with the client that the cluster has recorded",
                         image.text);
    }
    CLEANUP(cleanup_fd) int lock = shared_pause_lock(disk->uid, PAUSE_MS);
    rv = lock < 0 ? lock : ceph_device_refresh(&device);
    uint64_t bytes = device_map_bytes(device.major, device.minor);
    if (rv == 0 && bytes > volume_bytes_for_disk(disk->size_bytes)) { /* `measure` misses a growth by `rbd resize` */
        return error_set(err, DROVER_ECONFLICT,
                         "its image has grown beyond its recorded size: run 'drover disk resize %s %lluM'", disk->name,
                         (bytes - DISK_VOLUME_HEAD) >> 20);
    }
    rv = rv != 0 ? rv : open_top(disk->uid, &device, disk->shared->stored_bytes);
    return ceph_client_explain(rv, "open", image.text, err);
}

struct listing {
    struct store_attachment *attachments;
    unsigned count;
};

static int list_one(void *owner, const struct ceph_device *device)
{
    struct listing *listing = owner;
    const char *uid = name_replica_uid(device->volume.text);
    struct device_map_info top;
    if (uid == NULL || listing->count == STORE_DISKS_MAX) {
        return uid == NULL ? 0 : DROVER_ELIMIT;
    }
    struct store_attachment *attachment = &listing->attachments[listing->count++];
    (void)snprintf(attachment->uid, sizeof(attachment->uid), "%s", uid);
    (void)snprintf(attachment->token, sizeof(attachment->token), "%s", device->client);
    bool is_open = device_map_info(name_of_layer(uid, "").text, &top) == 0 && top.active;
    attachment->open_bytes = is_open ? device_map_bytes(top.major, top.minor) : 0;
    return 0;
}

static int list(const struct store *store, struct store_attachment ret_attachments[STORE_DISKS_MAX], struct error *err)
{
    struct listing listing = {.attachments = ret_attachments};
    int rv = ceph_device_each(word_of(store).text, list_one, &listing);
    return rv != 0 ? ceph_client_explain(rv, "list", "devices", err) : (int)listing.count;
}

const struct store_ops *ceph_store_ops(void)
{
    static const struct store_ops ops = {
        .probe = probe,
        .test_fence = test_fence,
        .disconnect = disconnect,
        .fence = fence,
        .measure = measure,
        .create = create,
        .grow = grow,
        .remove = remove_disk,
        .attach = attach,
        .open = open_disk,
        .close = close_disk,
        .list = list,
    };
    return &ops;
}
