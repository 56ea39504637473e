/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/ceph/ceph_answer.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"

#define ADDRESS_LENGTH_MAX 56u
#define MONITORS_MAX       31u /* of the kernel */

static const char *text_of(const json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));
    return text != NULL ? text : "";
}

static uint64_t count_of(const json_t *object, const char *key)
{
    json_int_t count = json_integer_value(json_object_get(object, key));
    return count > 0 ? (uint64_t)count : 0;
}

static const json_t *find(const json_t *list, const char *key, const char *value)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        if (strcmp(text_of(json_array_get(list, i), key), value) == 0) {
            return json_array_get(list, i);
        }
    }
    return NULL;
}

/* The kernel needs every monitor to speak its protocol. */
static bool list_addresses(const json_t *monitors, const char *protocol, char ret_text[CEPH_MONITORS_SIZE])
{
    size_t used = 0;
    for (size_t i = 0; i < json_array_size(monitors) && i < MONITORS_MAX; i++) {
        const json_t *all = json_object_get(json_object_get(json_array_get(monitors, i), "public_addrs"), "addrvec");
        const char *address = text_of(find(all, "type", protocol), "addr");
        size_t length = strspn(address, "0123456789abcdef.:[]");
        if (length == 0 || length > ADDRESS_LENGTH_MAX || address[length] != '\0') {
            return false;
        }
        used += (size_t)snprintf(ret_text + used, CEPH_MONITORS_SIZE - used, "%s%s", i > 0 ? "," : "", address);
    }
    return used > 0;
}

int ceph_answer_monitors(const char *text, struct ceph_access *access)
{
    json_auto_t *answer = json_loads(text, 0, NULL);
    const json_t *monitors = json_object_get(answer, "mons");
    bool current = list_addresses(monitors, "v2", access->addresses);
    (void)snprintf(access->mode, sizeof(access->mode), "%s", current ? "prefer-crc" : "legacy");
    return current || list_addresses(monitors, "v1", access->addresses) ? 0 : DROVER_EMALFORMED;
}

void ceph_answer_space(const char *text, const char *pool, uint64_t *ret_used_bytes, uint64_t *ret_size_bytes)
{
    json_auto_t *answer = json_loads(text, 0, NULL);
    const json_t *stats = json_object_get(find(json_object_get(answer, "pools"), "name", pool), "stats");
    uint64_t used = count_of(stats, "stored"), quota = count_of(stats, "quota_bytes");
    uint64_t size = used + count_of(stats, "max_avail");
    *ret_size_bytes = quota != 0 && quota < size ? quota : size;
    *ret_used_bytes = used < *ret_size_bytes ? used : *ret_size_bytes;
}

static bool takes_requests(const char *state)
{
    static const char *const blocked[] = {"stale", "laggy", "+wait", "unfound", "premerge"};
    bool takes = strncmp(state, "active", strlen("active")) == 0;
    for (size_t i = 0; i < sizeof(blocked) / sizeof(blocked[0]); i++) {
        takes &= strstr(state, blocked[i]) == NULL;
    }
    return takes;
}

bool ceph_answer_is_serving(const char *text)
{
    json_auto_t *answer = json_loads(text, 0, NULL);
    const json_t *checks = json_object_get(json_object_get(answer, "health"), "checks");
    const json_t *states = json_object_get(json_object_get(answer, "pgmap"), "pgs_by_state");
    bool is_current = json_is_true(json_object_get(json_object_get(answer, "mgrmap"), "available"));
    bool serves = is_current && json_array_size(states) > 0 && json_object_get(checks, "SLOW_OPS") == NULL &&
                  json_object_get(checks, "POOL_FULL") == NULL;
    for (size_t i = 0; i < json_array_size(states); i++) {
        serves &= takes_requests(text_of(json_array_get(states, i), "state_name"));
    }
    return serves;
}

long ceph_answer_blocked_until(const char *text, const char *client)
{
    json_auto_t *answer = json_loads(text, JSON_DISABLE_EOF_CHECK, NULL); /* a second list has the address ranges */
    return strtol(text_of(find(answer, "addr", client), "until"), NULL, 10);
}
