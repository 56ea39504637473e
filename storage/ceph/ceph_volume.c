/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/ceph/ceph_volume.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "storage/ceph/ceph_device.h"
#include "storage/ceph/ceph_image.h"
#include "storage/ceph/ceph_objects.h"
#include "storage/ceph/ceph_point.h"
#include "storage/ceph/ceph_ranges.h"
#include "storage/ceph/ceph_snapshot.h"

struct known {
    struct known *next;
    uint32_t id;
    struct storage_name name;
    struct storage_name image; /* that is mapped in its place, while it is an unsealed recovery point; else empty */
    struct ceph_client client; /* kept open, so that neither paused writes nor confirmations wait for a login */
};

/* A struct storage_pool has no state and is never closed, so the names behind the IDs last as long as the process. */
static struct known *known_volumes;

static struct known *known_by_id(uint32_t id)
{
    struct known *known = known_volumes;
    while (known != NULL && known->id != id) {
        known = known->next;
    }
    return known;
}

/* NULL: no memory. */
static struct known *known_by_name(const char *name)
{
    struct known *known = known_volumes;
    while (known != NULL && strcmp(known->name.text, name) != 0) {
        known = known->next;
    }
    if (known == NULL) {
        known = malloc(sizeof(*known));
        if (known == NULL) {
            return NULL;
        }
        /* The first one differs between processes, so that a foreign ID is an error. */
        uint32_t id = known_volumes != NULL ? known_volumes->id + 1 : (uint32_t)getpid() << 9;
        *known = (struct known){.next = known_volumes, .id = id, .name = name_format("%s", name)};
        known_volumes = known;
    }
    return known;
}

static int assign_id(const char *name, uint32_t *ret_id)
{
    const struct known *known = known_by_name(name);
    if (known == NULL) {
        return -ENOMEM;
    }
    *ret_id = known->id;
    return 0;
}

static const char *mapped_name(const char *name)
{
    const struct known *known = known_by_name(name);
    return known != NULL && known->image.text[0] != '\0' ? known->image.text : name;
}

static int connect_to(const struct storage_pool *pool, enum ceph_scope scope, struct ceph_client *client,
                      struct error *err)
{
    struct ceph_access access;
    int rv = ceph_access_load(pool->name, &access, err);
    return rv != 0 ? rv : ceph_client_open(client, &access, scope, err);
}

static uint32_t chunk_bytes(const struct storage_pool *pool)
{
    return CEPH_RANGES_UNIT_BYTES;
}

static int find(const struct storage_pool *pool, const char *name, uint32_t *ret_id, struct error *err)
{
    return ceph_client_explain(assign_id(name, ret_id), "find", name, err);
}

static int explain(int code, const char *action, const char *name, struct error *err)
{
    return code == -ENOENT ? error_set(err, POOL_ENOVOLUME, "the Ceph pool no longer has the snapshot %s", name)
                           : ceph_client_explain(code, action, name, err);
}

/* ---- Recovery points ---- */

/* A mapping that a killed process has left may have writes pending, and may not know the image's snapshots. */
static int find_unmapped(const struct storage_pool *pool, const struct ceph_client *client, const char *name,
                         struct storage_name *ret_image)
{
    int rv = ceph_point_find(client, name, ret_image);
    return rv != 0 ? rv : ceph_device_unmap(pool->name, ret_image->text);
}

static int create(const struct storage_pool *pool, const char *name, uint64_t bytes, struct error *err)
{
    CLEANUP(ceph_client_close) struct ceph_client client = {0};
    int rv = connect_to(pool, CEPH_SCOPE_IMAGES, &client, err);
    return rv != 0 ? rv : explain(ceph_point_begin(&client, name, bytes, NULL), "create", name, err);
}

static int clone_volume(const struct storage_pool *pool, const char *name, const char *origin, enum snapshot_use use,
                        struct error *err)
{
    CLEANUP(ceph_client_close) struct ceph_client client = {0};
    int rv = connect_to(pool, CEPH_SCOPE_IMAGES, &client, err);
    return rv != 0 ? rv : explain(ceph_point_begin(&client, name, 0, origin), "clone", origin, err);
}

static int grow(const struct storage_pool *pool, const char *name, uint64_t bytes, struct error *err)
{
    CLEANUP(ceph_client_close) struct ceph_client client = {0};
    struct storage_name image;
    int rv = connect_to(pool, CEPH_SCOPE_IMAGES, &client, err);
    rv = rv != 0 ? rv : explain(ceph_point_find(&client, name, &image), "grow", name, err);
    return rv != 0 ? rv : explain(ceph_image_grow(&client, image.text, bytes), "grow", name, err);
}

static int snapshot_seal(const struct storage_pool *pool, const char *name, struct error *err)
{
    CLEANUP(ceph_client_close) struct ceph_client client = {0};
    int rv = connect_to(pool, CEPH_SCOPE_IMAGES, &client, err);
    rv = rv != 0 ? rv : explain(find_unmapped(pool, &client, name, &(struct storage_name){0}), "close", name, err);
    return rv != 0 ? rv : explain(ceph_point_seal(&client, name), "create", name, err);
}

static int remove_volume(const struct storage_pool *pool, const char *name, const char *near, struct error *err)
{
    CLEANUP(ceph_client_close) struct ceph_client client = {0};
    int rv = connect_to(pool, CEPH_SCOPE_IMAGES, &client, err);
    if (rv != 0) {
        return rv;
    }
    rv = find_unmapped(pool, &client, name, &(struct storage_name){0});
    return explain(rv != 0 && rv != -ENOENT ? rv : ceph_point_remove(&client, name), "remove", name, err);
}

/* ---- Mapped volumes ---- */

/* The pool's probes renew the pin while the snapshot is mapped. */
static int map_volume(const struct storage_pool *pool, struct known *known, struct error *err)
{
    CLEANUP(ceph_client_close) struct ceph_client client = {0};
    const char *name = known->name.text;
    struct storage_name image;
    struct ceph_device device;
    known->image.text[0] = '\0';
    int rv = connect_to(pool, CEPH_SCOPE_OBJECTS, &client, err);
    if (rv != 0) {
        return rv;
    }
    rv = ceph_snapshot_find(&client, name, &image);
    if (rv == -ENOENT) {
        rv = explain(find_unmapped(pool, &client, name, &known->image), "open", name, err);
        return rv != 0 ? rv : ceph_device_map(pool->name, known->image.text, NULL, &device, err);
    }
    rv = rv != 0 ? rv : ceph_snapshot_pin(&client, name);
    if (rv != 0 || ceph_device_find(pool->name, name, &device) == 0) {
        return explain(rv == -EBUSY ? -ENOENT : rv, "open", name, err);
    }
    return ceph_device_map(pool->name, image.text, name, &device, err);
}

static int activate(const struct storage_pool *pool, const char *name, bool active, struct error *err)
{
    if (name_replica_uid(name) != NULL) {
        return 0; /* only a grant maps a disk */
    }
    struct known *known = known_by_name(name);
    if (known == NULL) {
        return explain(-ENOMEM, "open", name, err);
    }
    ceph_client_close(&known->client);
    return active ? map_volume(pool, known, err)
                  : explain(ceph_device_unmap(pool->name, mapped_name(name)), "unmap", name, err);
}

static int snapshot_confirm(const struct storage_pool *pool, const char *name, struct error *err)
{
    struct known *known = known_by_name(name);
    if (known == NULL) {
        return explain(-ENOMEM, "read", name, err);
    }
    int rv = known->client.pool != NULL ? 0 : connect_to(pool, CEPH_SCOPE_OBJECTS, &known->client, err);
    rv = rv != 0 ? rv : explain(ceph_snapshot_find(&known->client, name, &(struct storage_name){0}), "read", name, err);
    if (rv != 0) {
        ceph_client_close(&known->client);
    }
    return rv;
}

static int open_volume(const struct storage_pool *pool, const char *name, int flags)
{
    struct ceph_device device, again;
    const char *mapped = mapped_name(name);
    int rv = (flags & O_ACCMODE) != O_RDONLY && mapped == name ? -EROFS : ceph_device_find(pool->name, mapped, &device);
    if (rv != 0) {
        return rv;
    }
    CLEANUP(cleanup_fd) int fd = open(ceph_device_path(&device).text, flags | O_CLOEXEC);
    if (fd < 0) {
        return -errno;
    }
    /* Until it was open, another volume could get its number. */
    return ceph_device_find(pool->name, mapped, &again) == 0 && again.id == device.id ? take_fd(&fd) : -ENXIO;
}

static int device_of(const struct storage_pool *pool, const char *name, struct device_map_info *ret_device)
{
    struct ceph_device device;
    int rv = ceph_device_find(pool->name, mapped_name(name), &device);
    if (rv == 0) {
        *ret_device = (struct device_map_info){.major = device.major, .minor = device.minor, .active = true};
    }
    return rv;
}

static int active_id(const struct storage_pool *pool, const char *name, uint32_t *ret_id)
{
    struct ceph_device device;
    int rv = ceph_device_find(pool->name, mapped_name(name), &device);
    return rv != 0 ? rv : assign_id(name, ret_id);
}

/* ---- Snapshots of disks, and ranges ---- */

static int snapshot_prepare(const struct storage_pool *pool, uint32_t id, enum snapshot_use use, struct error *err)
{
    struct known *snapshot = known_by_id(id);
    CHECK(snapshot != NULL);
    ceph_client_close(&snapshot->client);
    return connect_to(pool, CEPH_SCOPE_IMAGES, &snapshot->client, err);
}

static int snapshot_take(const struct storage_pool *pool, uint32_t id, uint32_t origin_id, const char *disk_uid,
                         struct error *err)
{
    struct known *snapshot = known_by_id(id);
    const struct known *origin = known_by_id(origin_id);
    struct ceph_device device;
    CHECK(snapshot != NULL && origin != NULL && snapshot->client.pool != NULL);
    int rv = ceph_snapshot_take(&snapshot->client, origin->name.text, snapshot->name.text);
    ceph_client_close(&snapshot->client);
    if (rv == -EEXIST) {
        return error_set(err, rv, "the snapshot was interrupted: try again");
    }
    if (rv == 0 && ceph_device_find(pool->name, origin->name.text, &device) == 0) {
        rv = ceph_device_refresh(&device); /* a client that does not know of a snapshot writes into it */
    }
    return ceph_client_explain(rv, "take a snapshot of", origin->name.text, err);
}

/* Any number of processes may list ranges. */
static int lock(const struct storage_pool *pool)
{
    int fd = open("/dev/null", O_RDONLY | O_CLOEXEC);
    return fd < 0 ? -errno : fd;
}

static int list_ranges(const struct storage_pool *pool, uint32_t id, const char *base, struct byte_ranges *ranges)
{
    CLEANUP(ceph_client_close) struct ceph_client client = {0};
    const struct known *volume = known_by_id(id);
    int rv = volume != NULL ? connect_to(pool, CEPH_SCOPE_IMAGES, &client, NULL) : -ENXIO;
    rv = rv != 0 ? rv : ceph_ranges_list(&client, volume->name.text, base, ranges);
    /* A base need not be pinned, and its removal would hide discards. */
    bool has_base = base != NULL && name_replica_uid(base) == NULL;
    return rv == 0 && has_base ? ceph_snapshot_find(&client, base, &(struct storage_name){0}) : rv;
}

static int changed(const struct storage_pool *pool, uint32_t id, uint32_t base_id, struct byte_ranges *ranges)
{
    const struct known *base = known_by_id(base_id);
    return base != NULL ? list_ranges(pool, id, base->name.text, ranges) : -ENXIO;
}

static int list_objects(const struct storage_pool *pool, uint32_t id, struct byte_ranges *ranges)
{
    CLEANUP(ceph_client_close) struct ceph_client client = {0};
    const struct known *volume = known_by_id(id);
    bool is_image = volume != NULL && name_replica_uid(volume->name.text) != NULL;
    int rv = is_image ? connect_to(pool, CEPH_SCOPE_OBJECTS, &client, NULL) : -EOPNOTSUPP;
    return rv != 0 ? rv : ceph_objects_list(&client, volume->name.text, ranges);
}

static int allocated(const struct storage_pool *pool, uint32_t id, enum pool_precision precision,
                     struct byte_ranges *ranges)
{
    int rv = precision == POOL_PRECISION_COARSE ? list_objects(pool, id, ranges) : -EOPNOTSUPP;
    return rv == 0 || rv == -ENOMEM ? rv : list_ranges(pool, id, NULL, ranges);
}

const struct pool_ops *ceph_volume_ops(void)
{
    static const struct pool_ops ops = {
        .capabilities = POOL_CAN_LIST_RANGES | POOL_CAN_TAKE_PARALLEL,
        .chunk_bytes = chunk_bytes,
        .create = create,
        .clone = clone_volume,
        .grow = grow,
        .remove = remove_volume,
        .find = find,
        .activate = activate,
        .open = open_volume,
        .device = device_of,
        .active_id = active_id,
        .snapshot_prepare = snapshot_prepare,
        .snapshot_take = snapshot_take,
        .snapshot_seal = snapshot_seal,
        .snapshot_confirm = snapshot_confirm,
        .lock = lock,
        .changed = changed,
        .allocated = allocated,
    };
    return &ops;
}
