/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/ceph/ceph_snapshot.h"

#include <errno.h>
#include <string.h>
#include <sys/time.h>

#define IMAGE_CHARACTERS "abcdefghijklmnopqrstuvwxyz0123456789-"
#define LOCK_NAME        "drover"
#define LOCK_MAY_RENEW   1u
#define SKIP_QUIESCE     1u /* the kernel client does not know that request */

static struct storage_name object_of(const char *name)
{
    return name_format("drover.%s", name);
}

static bool is_full(int code)
{
    return code == -ENOSPC || code == -EDQUOT;
}

int ceph_snapshot_find(const struct ceph_client *client, const char *name, struct storage_name *ret_image)
{
    struct storage_name image = {0};
    int rv = client->call.rados_read(client->pool, object_of(name).text, image.text, sizeof(image.text) - 1, 0);
    if (rv <= 0 || strspn(image.text, IMAGE_CHARACTERS) != (size_t)rv) {
        return rv < 0 ? rv : -ENOENT;
    }
    *ret_image = image;
    return 0;
}

int ceph_snapshot_note(const struct ceph_client *client, const char *name, const char *image_name)
{
    return client->call.rados_write_full(client->pool, object_of(name).text, image_name, strlen(image_name));
}

int ceph_snapshot_forget(const struct ceph_client *client, const char *name)
{
    int rv = client->call.rados_remove(client->pool, object_of(name).text);
    return rv == -ENOENT ? 0 : rv;
}

int ceph_snapshot_pin(const struct ceph_client *client, const char *name)
{
    struct timeval duration = {.tv_sec = CEPH_SNAPSHOT_PIN_S};
    int rv = ceph_snapshot_find(client, name, &(struct storage_name){0}); /* the lock would create its object */
    return rv != 0 ? rv
                   : client->call.rados_lock_shared(client->pool, object_of(name).text, LOCK_NAME, "reader", "", "",
                                                    &duration, LOCK_MAY_RENEW);
}

int ceph_snapshot_take(const struct ceph_client *client, const char *image_name, const char *name)
{
    struct rbd_image *image;
    int rv = ceph_snapshot_note(client, name, image_name);
    rv = rv != 0 ? rv : client->call.rbd_open(client->pool, image_name, &image, NULL);
    if (rv != 0) {
        return rv;
    }
    rv = client->call.rbd_snap_create2(image, name, SKIP_QUIESCE, ceph_client_ignore_progress, NULL);
    (void)client->call.rbd_close(image); /* it has written no data */
    return rv;
}

int ceph_snapshot_remove(const struct ceph_client *client, const char *image_name, const char *name)
{
    struct timeval duration = {.tv_sec = CEPH_SNAPSHOT_PIN_S};
    struct rbd_image *image;
    int rv = client->call.rados_lock_exclusive(client->pool, object_of(name).text, LOCK_NAME, "remover", "", &duration,
                                               LOCK_MAY_RENEW);
    if (rv != 0 && !is_full(rv)) { /* a full pool refuses only to create the object, which then has no pins */
        return rv;
    }
    rv = ceph_snapshot_forget(client, name); /* first, for readers whose pins have expired */
    rv = rv != 0 ? rv : client->call.rbd_open(client->pool, image_name, &image, NULL);
    if (rv == 0) {
        rv = client->call.rbd_snap_remove(image, name);
        (void)client->call.rbd_close(image); /* it has written no data */
    }
    return rv == -ENOENT ? 0 : rv;
}
