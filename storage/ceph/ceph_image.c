/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/ceph/ceph_image.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/id.h"
#include "storage/ceph/ceph_snapshot.h"

/* Layering and deep-flatten. With exclusive-lock, clients would blocklist each other outside the cluster's log. */
#define FEATURES      (1u << 0 | 1u << 5)
#define OBJECT_ORDER  22
#define ANCESTORS_KEY "drover.ancestors"
#define SIZE_KEY      "drover.size.%s" /* with the image's name, which sets a clone's apart */
#define DRAFT_INFIX   ".new-"
#define SNAPSHOTS_MAX 1024
#define IMAGES_MAX    (1u << 20)

/* A clone inherits its parent's metadata. */
static int limit_ancestors(const struct ceph_client *client, const char *name)
{
    struct rbd_image *image;
    char text[24] = "0";
    size_t size = sizeof(text);
    int rv = client->call.rbd_open(client->pool, name, &image, NULL);
    if (rv != 0) {
        return rv;
    }
    rv = client->call.rbd_metadata_get(image, ANCESTORS_KEY, text, &size);
    rv = rv == -ENOENT ? 0 : rv;
    unsigned long count = strtoul(text, NULL, 10) + 1;
    if (rv == 0 && count > CEPH_IMAGE_ANCESTORS_MAX) {
        rv = client->call.rbd_flatten(image);
        count = 0;
    }
    rv = rv != 0 ? rv : client->call.rbd_metadata_set(image, ANCESTORS_KEY, name_format("%lu", count).text);
    int closed = client->call.rbd_close(image);
    return rv != 0 ? rv : closed;
}

static int create_draft(const struct ceph_client *client, const char *name, uint64_t bytes, const char *snapshot)
{
    struct storage_name parent;
    int order = OBJECT_ORDER;
    if (snapshot == NULL) {
        return client->call.rbd_create2(client->pool, name, bytes, FEATURES, &order);
    }
    int rv = ceph_snapshot_find(client, snapshot, &parent);
    rv = rv != 0 ? rv
                 : client->call.rbd_clone(client->pool, parent.text, snapshot, client->pool, name, FEATURES, &order);
    rv = rv != 0 ? rv : limit_ancestors(client, name);
    return rv != 0 ? rv : ceph_image_grow(client, name, bytes);
}

/* librbd clones in several steps, and an interrupted clone can look like a blank image. */
int ceph_image_create(const struct ceph_client *client, const char *name, uint64_t bytes, const char *snapshot)
{
    uint64_t attempt = 0;
    int rv = ceph_image_grow(client, name, bytes);
    if (rv != -ENOENT) {
        return rv;
    }
    rv = id_random_bytes(&attempt, sizeof(attempt));
    const struct storage_name draft = name_format("%s" DRAFT_INFIX "%016" PRIx64, name, attempt);
    rv = rv != 0 ? rv : create_draft(client, draft.text, bytes, snapshot);
    if (rv != 0) {
        (void)client->call.rbd_remove(client->pool, draft.text); /* else it goes with the image */
        return rv;
    }
    return client->call.rbd_rename(client->pool, draft.text, name); /* after a failure it may have both names */
}

int ceph_image_grow(const struct ceph_client *client, const char *name, uint64_t bytes)
{
    struct rbd_image *image;
    uint64_t present = 0;
    int rv = client->call.rbd_open(client->pool, name, &image, NULL);
    if (rv != 0) {
        return rv;
    }
    rv = client->call.rbd_get_size(image, &present);
    if (rv == 0 && present < bytes) {
        rv = client->call.rbd_resize2(image, bytes, false, ceph_client_ignore_progress, NULL);
    }
    (void)client->call.rbd_close(image); /* it has written no data */
    return rv;
}

int ceph_image_noted_size(const struct ceph_client *client, const char *name, uint64_t *ret_disk_bytes)
{
    struct rbd_image *image;
    char text[24] = "0";
    int rv = client->call.rbd_open_read_only(client->pool, name, &image, NULL);
    if (rv != 0) {
        return rv;
    }
    rv = client->call.rbd_metadata_get(image, name_format(SIZE_KEY, name).text, text, &(size_t){sizeof(text)});
    (void)client->call.rbd_close(image); /* it was only read */
    *ret_disk_bytes = strtoull(text, NULL, 10);
    return rv == -ENOENT ? 0 : rv;
}

int ceph_image_note_size(const struct ceph_client *client, const char *name, uint64_t disk_bytes)
{
    struct rbd_image *image;
    uint64_t noted_bytes = 0;
    int rv = ceph_image_noted_size(client, name, &noted_bytes);
    if (rv != 0 || noted_bytes >= disk_bytes) {
        return rv;
    }
    rv = client->call.rbd_open(client->pool, name, &image, NULL);
    if (rv == 0) {
        const struct storage_name text = name_format("%" PRIu64, disk_bytes);
        rv = client->call.rbd_metadata_set(image, name_format(SIZE_KEY, name).text, text.text);
        (void)client->call.rbd_close(image); /* it has written no data */
    }
    return rv;
}

int ceph_image_each_snapshot(const struct ceph_client *client, const char *name, ceph_image_visit visit)
{
    struct rbd_snapshot_entry entries[SNAPSHOTS_MAX];
    struct rbd_image *image;
    int rv = client->call.rbd_open_read_only(client->pool, name, &image, NULL);
    if (rv != 0) {
        return rv;
    }
    int count = client->call.rbd_snap_list(image, entries, &(int){SNAPSHOTS_MAX});
    (void)client->call.rbd_close(image); /* it was only read */
    if (count < 0) {
        return count;
    }
    for (int i = 0; rv == 0 && i < count; i++) {
        rv = visit(client, name, entries[i].name);
    }
    client->call.rbd_snap_list_end(entries);
    return rv;
}

static int remove_one(const struct ceph_client *client, const char *name)
{
    int rv = ceph_image_each_snapshot(client, name, ceph_snapshot_remove);
    rv = rv != 0 && rv != -ENOENT ? rv : client->call.rbd_remove(client->pool, name);
    return rv == -ENOENT ? 0 : rv;
}

static int remove_drafts(const struct ceph_client *client, const char *name)
{
    const struct storage_name prefix = name_format("%s" DRAFT_INFIX, name);
    CLEANUP(cleanup_free) struct rbd_image_entry *entries = NULL;
    size_t count = 512;
    int rv = -ERANGE;
    while (rv == -ERANGE && count < IMAGES_MAX) {
        free(entries);
        count *= 2;
        entries = calloc(count, sizeof(*entries));
        rv = entries != NULL ? client->call.rbd_list2(client->pool, entries, &count) : -ENOMEM;
    }
    if (rv != 0) {
        return rv;
    }
    for (size_t i = 0; rv == 0 && i < count; i++) {
        if (strncmp(entries[i].name, prefix.text, strlen(prefix.text)) == 0) {
            rv = remove_one(client, entries[i].name);
        }
    }
    client->call.rbd_image_spec_list_cleanup(entries, count);
    return rv;
}

int ceph_image_remove(const struct ceph_client *client, const char *name)
{
    int rv = remove_drafts(client, name);
    return rv != 0 ? rv : remove_one(client, name);
}
