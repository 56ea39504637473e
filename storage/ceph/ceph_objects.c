/* SPDX-License-Identifier: Apache-2.0 */
/* It reads an image's header as the kernel does, through the OSDs' class "rbd". Numbers are little-endian, like the host. */
#include "storage/ceph/ceph_objects.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "storage/name.h"

#define NO_SNAPSHOT    (UINT64_MAX - 1)
#define PLAIN_FEATURES (UINT64_C(1) << 0 | 1u << 5 | 1u << 8) /* layering, deep-flatten, operations */
#define OBJECT_ORDER   22
#define NAMES_EACH     32u /* that may be listed to save the request for one object */
#define LENGTH_BYTES   4   /* before a string */
#define TIERS_KEY      "\"tiers\":["

struct answer {
    char bytes[128];
};

struct layout {
    struct storage_name prefix;
    uint64_t object_count;
};

static int ask(const struct ceph_client *client, const char *object, const char *method, struct answer *ret_answer)
{
    const uint64_t snapshot = NO_SNAPSHOT;
    *ret_answer = (struct answer){0};
    int size = client->call.rados_exec(client->pool, object, "rbd", method, (const char *)&snapshot, sizeof(snapshot),
                                       ret_answer->bytes, sizeof(ret_answer->bytes) - 1);
    return size > LENGTH_BYTES ? 0 : size < 0 ? size : -EPROTO;
}

static uint64_t number_at(const struct answer *answer, size_t offset)
{
    uint64_t number;
    memcpy(&number, answer->bytes + offset, sizeof(number));
    return number;
}

static int read_layout(const struct ceph_client *client, const char *image, struct layout *ret_layout)
{
    struct answer id, features, parent, size, prefix;
    int rv = ask(client, name_format("rbd_id.%s", image).text, "get_id", &id);
    const struct storage_name header = name_format("rbd_header.%.64s", id.bytes + LENGTH_BYTES);
    rv = rv != 0 ? rv : ask(client, header.text, "get_features", &features);
    rv = rv != 0 ? rv : ask(client, header.text, "get_parent", &parent);
    rv = rv != 0 ? rv : ask(client, header.text, "get_size", &size);
    rv = rv != 0 ? rv : ask(client, header.text, "get_object_prefix", &prefix);
    if (rv != 0) {
        return rv;
    }
    ret_layout->prefix = name_format("%.64s.", prefix.bytes + LENGTH_BYTES);
    ret_layout->object_count = (number_at(&size, 1) >> OBJECT_ORDER) + 1;
    bool has_parent = number_at(&parent, 0) != UINT64_MAX;
    bool is_plain = (number_at(&features, 0) & ~PLAIN_FEATURES) == 0 && size.bytes[0] == OBJECT_ORDER;
    return is_plain && !has_parent ? 0 : -EOPNOTSUPP;
}

/* A pool's list omits the objects in its cache tier. */
static int check_no_tiers(const struct ceph_client *client)
{
    CLEANUP(cleanup_free) char *pools = NULL;
    int rv =
        ceph_client_command(client, "{\"prefix\":\"osd pool ls\",\"detail\":\"detail\",\"format\":\"json\"}", &pools);
    for (const char *at = pools; rv == 0 && (at = strstr(at, TIERS_KEY)) != NULL;) {
        at += strlen(TIERS_KEY);
        rv = *at == ']' ? 0 : -EOPNOTSUPP;
    }
    return rv;
}

static int mark_objects(const struct ceph_client *client, const struct layout *layout, uint8_t *marks)
{
    size_t length = strlen(layout->prefix.text);
    uint64_t budget = layout->object_count * NAMES_EACH;
    const char *name = NULL;
    void *list = NULL;
    int rv = client->call.rados_nobjects_list_open(client->pool, &list);
    if (rv != 0) {
        return rv;
    }
    while (budget-- > 0 && (rv = client->call.rados_nobjects_list_next(list, &name, NULL, NULL)) == 0) {
        bool is_own = strncmp(name, layout->prefix.text, length) == 0;
        uint64_t number = is_own ? strtoull(name + length, NULL, 16) : UINT64_MAX;
        if (number < layout->object_count) {
            marks[number / 8] |= (uint8_t)(1u << number % 8);
        }
    }
    client->call.rados_nobjects_list_close(list);
    return rv == -ENOENT ? 0 : rv == 0 ? -E2BIG : rv;
}

int ceph_objects_list(const struct ceph_client *client, const char *image, struct byte_ranges *ranges)
{
    struct layout layout;
    int rv = read_layout(client, image, &layout);
    rv = rv != 0 ? rv : check_no_tiers(client);
    if (rv != 0) {
        return rv;
    }
    uint8_t *marks = calloc(layout.object_count / 8 + 1, 1);
    rv = marks != NULL ? mark_objects(client, &layout, marks) : -ENOMEM;
    for (uint64_t number = 0; rv == 0 && number < layout.object_count; number++) {
        if ((marks[number / 8] & 1u << number % 8) != 0) {
            rv = byte_ranges_add(ranges, number << OBJECT_ORDER, (number + 1) << OBJECT_ORDER);
        }
    }
    free(marks);
    return rv;
}
