/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Two notes (ceph_snapshot_note()) describe a recovery point. Its own names its image, from before that exists until it is no
 * longer needed. The image's note names the recovery point that wrote to it last.
 */
#include "storage/ceph/ceph_point.h"

#include <errno.h>
#include <string.h>

#include "storage/ceph/ceph_image.h"
#include "storage/ceph/ceph_snapshot.h"

static struct storage_name note_of(const char *name)
{
    return name_format("point-%s", name);
}

int ceph_point_find(const struct ceph_client *client, const char *name, struct storage_name *ret_image)
{
    struct storage_name image, writer;
    int rv = ceph_snapshot_find(client, note_of(name).text, &image);
    rv = rv != 0 ? rv : ceph_snapshot_find(client, image.text, &writer);
    if (rv != 0 || strcmp(writer.text, name) != 0) {
        return rv != 0 ? rv : -ENOENT;
    }
    *ret_image = image;
    return 0;
}

int ceph_point_begin(const struct ceph_client *client, const char *name, uint64_t bytes, const char *origin)
{
    struct storage_name image = name_format("drover-point-%s", name), unused;
    int rv = ceph_snapshot_find(client, note_of(name).text, &unused);
    if (rv != -ENOENT) {
        return rv != 0 ? rv : -EEXIST;
    }
    rv = origin != NULL ? ceph_snapshot_find(client, origin, &unused) : 0;
    if (rv == 0 && origin != NULL) {
        rv = ceph_point_find(client, origin, &image);
        rv = rv == -ENOENT ? 0 : rv; /* it is a disk's snapshot, or its image has changed since */
    }
    rv = rv != 0 ? rv : ceph_snapshot_note(client, note_of(name).text, image.text);
    rv = rv != 0 ? rv : ceph_image_create(client, image.text, bytes, origin);
    return rv != 0 ? rv : ceph_snapshot_note(client, image.text, name);
}

int ceph_point_seal(const struct ceph_client *client, const char *name)
{
    struct storage_name image;
    int rv = ceph_point_find(client, name, &image);
    rv = rv != 0 ? rv : ceph_snapshot_take(client, image.text, name);
    return rv == -EEXIST ? 0 : rv;
}

/* 1: that recovery point exists. */
static int exists(const struct ceph_client *client, const char *image_name, const char *name)
{
    int rv = ceph_snapshot_find(client, note_of(name).text, &(struct storage_name){0});
    return rv == 0 ? 1 : rv == -ENOENT ? 0 : rv;
}

static int release_image(const struct ceph_client *client, const char *image_name, const char *name)
{
    struct storage_name writer;
    int rv = ceph_snapshot_find(client, image_name, &writer);
    if (rv == 0) {
        rv = strcmp(writer.text, name) == 0 ? ceph_snapshot_forget(client, image_name) : 1;
    }
    rv = rv != 0 && rv != -ENOENT ? rv : ceph_image_each_snapshot(client, image_name, exists);
    rv = rv != 0 && rv != -ENOENT ? rv : ceph_image_remove(client, image_name);
    return rv > 0 ? 0 : rv;
}

int ceph_point_remove(const struct ceph_client *client, const char *name)
{
    struct storage_name image;
    int rv = ceph_snapshot_find(client, note_of(name).text, &image);
    if (rv != 0) {
        return rv == -ENOENT ? 0 : rv;
    }
    rv = ceph_snapshot_remove(client, image.text, name);
    rv = rv != 0 ? rv : release_image(client, image.text, name);
    return rv != 0 ? rv : ceph_snapshot_forget(client, note_of(name).text);
}
