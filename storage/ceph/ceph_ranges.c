/* SPDX-License-Identifier: Apache-2.0 */
/* librbd reports extents in no fixed order, so they are collected in a bitmap, for one window at a time. */
#include "storage/ceph/ceph_ranges.h"

#include <errno.h>
#include <string.h>

#include "storage/ceph/ceph_snapshot.h"

#define WINDOW_UNITS 65536u
#define WINDOW_BYTES ((uint64_t)WINDOW_UNITS * CEPH_RANGES_UNIT_BYTES)

struct side {
    struct storage_name image_name;
    const char *snapshot;    /* NULL: the image itself */
    struct rbd_image *image; /* NULL: not open */
    uint64_t bytes;
};

struct window {
    uint64_t begin;
    uint8_t marks[WINDOW_UNITS / 8];
};

static int side_open(const struct ceph_client *client, const char *name, struct side *side)
{
    side->image_name = name_format("%s", name);
    side->snapshot = name_replica_uid(name) == NULL ? name : NULL;
    int rv = side->snapshot != NULL ? ceph_snapshot_find(client, name, &side->image_name) : 0;
    rv = rv != 0 ? rv
                 : client->call.rbd_open_read_only(client->pool, side->image_name.text, &side->image, side->snapshot);
    return rv != 0 ? rv : client->call.rbd_get_size(side->image, &side->bytes);
}

static void side_close(const struct ceph_client *client, const struct side *side)
{
    if (side->image != NULL) {
        (void)client->call.rbd_close(side->image); /* it was only read */
    }
}

static int on_extent(uint64_t offset, size_t length, int exists, void *owner)
{
    struct window *window = owner;
    uint64_t unit = offset > window->begin ? (offset - window->begin) / CEPH_RANGES_UNIT_BYTES : 0;
    for (; unit < WINDOW_UNITS && window->begin + unit * CEPH_RANGES_UNIT_BYTES < offset + length; unit++) {
        window->marks[unit / 8] |= (uint8_t)(1u << unit % 8);
    }
    return 0;
}

/* Marks the changes after the snapshot `since`, or, without one, all data, including that of ancestors. */
static int mark(const struct ceph_client *client, const struct side *side, const char *since, struct window *window)
{
    if (side->bytes <= window->begin) {
        return 0;
    }
    uint64_t rest = side->bytes - window->begin;
    return client->call.rbd_diff_iterate2(side->image, since, window->begin, rest < WINDOW_BYTES ? rest : WINDOW_BYTES,
                                          since == NULL, false, on_extent, window);
}

static int mark_differences(const struct ceph_client *client, const struct side *now, const struct side *base,
                            struct window *window)
{
    if (strcmp(now->image_name.text, base->image_name.text) != 0) {
        int rv = mark(client, now, NULL, window);
        return rv != 0 ? rv : mark(client, base, NULL, window);
    }
    /* librbd refuses to compare with a later snapshot. */
    int rv = base->snapshot != NULL && base->bytes <= now->bytes ? mark(client, now, base->snapshot, window) : -EINVAL;
    return rv == -EINVAL ? mark(client, base, now->snapshot, window) : rv;
}

static int collect(const struct window *window, struct byte_ranges *ranges)
{
    int rv = 0;
    for (uint64_t unit = 0; rv == 0 && unit < WINDOW_UNITS; unit++) {
        if ((window->marks[unit / 8] & 1u << unit % 8) != 0) {
            uint64_t begin = window->begin + unit * CEPH_RANGES_UNIT_BYTES;
            rv = byte_ranges_add(ranges, begin, begin + CEPH_RANGES_UNIT_BYTES);
        }
    }
    if (ranges->on_read != NULL) {
        ranges->on_read(ranges->owner);
    }
    return rv;
}

int ceph_ranges_list(const struct ceph_client *client, const char *name, const char *base, struct byte_ranges *ranges)
{
    struct side now = {0}, then = {0};
    int rv = side_open(client, name, &now);
    rv = rv != 0 || base == NULL ? rv : side_open(client, base, &then);
    for (uint64_t begin = 0; rv == 0 && (begin < now.bytes || begin < then.bytes); begin += WINDOW_BYTES) {
        struct window window = {.begin = begin};
        rv = mark_differences(client, &now, &then, &window);
        rv = rv != 0 ? rv : collect(&window, ranges);
    }
    side_close(client, &now);
    side_close(client, &then);
    return rv;
}
