/* SPDX-License-Identifier: Apache-2.0 */
/* /storage and /nodes/NAME/storage: what hosts keep the cluster's disks on. */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/formats/key_text.h"
#include "base/limits.h"
#include "consensus/events/problem.h"
#include "consensus/placement/disk_capacity.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/pool/pool_condition.h"
#include "consensus/state/storage/disk.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/host/host_handlers.h"
#include "node-agent/api/json/json_reader.h"
#include "node-agent/api/storage/storage_handlers.h"
#include "node-agent/metrics/spare_devices.h"

#define DEVICES_SIZE 4096
#define BUSY_MS      500u
#define PATIENCE_MS  20000u
#define DAY_MS       (MS_PER_S * 24 * 3600)

/* What was given to disks, whether they fill it or not: those that are in use, or those in the bin. */
static uint64_t given_bytes(const Drover__ClusterState *view, uint64_t host_id, uint64_t pool_id, bool in_bin)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < view->n_disks; i++) {
        bytes += view->disks[i]->pool_id == pool_id && (view->disks[i]->bin_id != 0) == in_bin ? disk_space_on(view->disks[i], host_id) : 0;
    }
    return bytes;
}

static json_t *part_json(const struct api_call *call, const Drover__HostRecord *host, uint64_t pool_id)
{
    static const Drover__HostStorage nothing = DROVER__HOST_STORAGE__INIT;
    static const Drover__PoolStatus unseen = DROVER__POOL_STATUS__INIT;
    const struct api_core *core = call->core;
    const Drover__HostStorage *storage = pool_on_host(host, pool_id) != NULL ? pool_on_host(host, pool_id) : &nothing;
    const Drover__PoolStatus *seen =
        api_self_of(call).leads && core->backend->pool_observed != NULL
            ? pool_condition_observed(core->backend->pool_observed(core->owner, host->host_id), pool_id)
            : NULL;
    const Drover__PoolStatus *pool = seen != NULL ? seen : &unseen;
    const char *problem = pool->problem[0] != '\0' ? pool->problem : storage->problem;
    Drover__ProblemCode code = pool->problem[0] != '\0' ? pool->problem_code : storage->problem_code;
    char filled[ERROR_TEXT_SIZE];
    if (problem[0] == '\0' && storage->filled_percent != 0) {
        (void)snprintf(filled, sizeof(filled), "more than %u %% full%s", storage->filled_percent,
                       storage->filled_metadata ? " (metadata)" : "");
        problem = filled;
    }
    const char *kind = host->storage == NULL                                ? "not_reported"
                       : problem[0] == '\0'                                 ? ""
                       : storage->locked                                    ? "locked"
                       : problem == filled                                  ? "nearly_full"
                       : problem_is(code, problem, PROBLEM(DISKS_DISABLED)) ? "disks_disabled"
                       : problem_is(code, problem, PROBLEM(DEVICE_MISSING)) ? "device_missing"
                       : code == PROBLEM(POOL_CHECKING)                     ? "checking"
                                                                            : "other";
    json_t *devices = json_array();
    for (size_t i = 0; i < storage->n_devices; i++) {
        (void)json_array_append_new(devices, json_text(storage->devices[i]));
    }
    uint32_t days = seen != NULL ? pool->full_in_days : storage->full_in_days;
    return json_pack(
        "{s:s, s:s, s:o, s:I, s:I, s:I, s:I, s:I, s:i, s:I, s:i, s:b, s:o, s:o, s:i, s:o, s:b, s:b, s:s, s:I, s:s}", "node",
        host->name, "address", host->storage != NULL ? host->storage->address : "", "devices", devices, "size_bytes", (json_int_t)storage->pool_bytes,
        "given_bytes", (json_int_t)given_bytes(cluster_state_view(api_state(call)), host->host_id, pool_id, false), "bin_bytes",
        (json_int_t)given_bytes(cluster_state_view(api_state(call)), host->host_id, pool_id, true), "promise_bytes",
        (json_int_t)disk_capacity_promise(cluster_state_view(api_state(call)), storage), "used_bytes",
        (json_int_t)pool->used_bytes, "full_in_days", (int)storage->full_in_days, "full_unix_ms",
        (json_int_t)(days == 0 ? 0 : api_now_ms(core) + days * DAY_MS), "metadata_permille",
        (int)pool->metadata_permille, "seen", seen != NULL, "problem",
        json_text(host->storage == NULL ? "the host has not reported its storage yet" : problem), "emptying",
        json_text(pool->emptying), "emptied_percent", (int)pool->emptied_permille / 10, "not_emptied",
        json_text(pool->not_emptied), "encrypted", storage->encrypted, "locked", storage->locked, "problem_kind", kind,
        "sync_write_us", (json_int_t)storage->sync_write_us,
        "pool", pool_find(cluster_state_view(api_state(call)), pool_id)->name);
}

static json_t *storage_json(const struct api_call *call, const Drover__HostRecord *host, uint64_t pool_id)
{
    json_t *object = part_json(call, host, pool_id), *pools = json_array();
    for (size_t i = 1; pool_on_host_at(host, i) != NULL; i++) {
        (void)json_array_append_new(pools, part_json(call, host, pool_on_host_at(host, i)->pool_id));
    }
    (void)json_object_set_new(object, "pools", pools);
    return object;
}

void api_storage_list(struct api_call *call)
{
    const Drover__ClusterState *view = cluster_state_view(api_state(call));
    json_t *list = json_array();
    for (size_t i = 0; i < view->n_hosts; i++) {
        if (!view->hosts[i]->witness) {
            (void)json_array_append_new(list, storage_json(call, view->hosts[i], POOL_BUILTIN_ID));
        }
    }
    api_finish(
        call, 200,
        json_pack("{s:o, s:b}", "storage", list, "stale", !api_self_of(call).leads));
}

void api_storage_show(struct api_call *call)
{
    const Drover__HostRecord *host = api_node_named(call);
    if (host != NULL) {
        api_finish(call, 200, storage_json(call, host, POOL_BUILTIN_ID));
    }
}

/* On the host that the path names. */
void api_spare_devices(struct api_call *call)
{
    struct spare_device found[LIMIT_POOL_DEVICES];
    const Drover__HostRecord *host = api_node_named(call);
    if (host == NULL) {
        return;
    }
    const char *members[POOLS_REPLICATED_MAX * LIMIT_POOL_DEVICES];
    const Drover__HostStorage *part;
    size_t member_count = 0;
    for (size_t i = 0; (part = pool_on_host_at(host, i)) != NULL; i++) {
        for (size_t k = 0; k < part->n_devices && k < LIMIT_POOL_DEVICES; k++) {
            members[member_count++] = part->devices[k];
        }
    }
    /* The pool takes a further device into use only when the others are full. */
    size_t count = spare_devices_find("", members, member_count, found, LIMIT_POOL_DEVICES);
    json_t *devices = json_array();
    for (size_t i = 0; i < count; i++) {
        (void)json_array_append_new(devices, json_pack("{s:s, s:I, s:o, s:o}", "path", found[i].path, "size_bytes",
                                                       (json_int_t)found[i].size_bytes, "model", json_text(found[i].model),
                                                       "holds", json_text(found[i].holds)));
    }
    api_finish(call, 200, json_pack("{s:s, s:o}", "node", host->name, "devices", devices));
}

static void changed(struct api_call *call, uint64_t result_id)
{
    const uint64_t *pool_id = call->context;
    const Drover__HostRecord *host = api_node_named(call);
    (void)result_id;
    if (host != NULL) {
        bool exists = pool_find(cluster_state_view(api_state(call)), *pool_id) != NULL;
        api_finish(call, 200, storage_json(call, host, exists ? *pool_id : POOL_BUILTIN_ID));
    }
}

/* The part that has this device, also under another name; NULL: none. */
static const Drover__HostStorage *find_holder(const Drover__HostRecord *host, const char *device)
{
    char real[PATH_MAX];
    const char *other = strncmp(device, "/dev/", strlen("/dev/")) == 0 && realpath(device, real) != NULL ? real : device;
    const Drover__HostStorage *part;
    for (size_t i = 0; (part = pool_on_host_at(host, i)) != NULL; i++) {
        for (size_t k = 0; k < part->n_devices; k++) {
            if (strcmp(part->devices[k], device) == 0 || strcmp(part->devices[k], other) == 0) {
                return part;
            }
        }
    }
    return NULL;
}

/* Without a name: the pool of the device that is removed, or else the built-in one. */
static int choose_pool(const Drover__ClusterState *view, const Drover__HostRecord *host, const char *name,
                       struct api_storage_order *order, struct error *err)
{
    const Drover__PoolRecord *pool = NULL;
    if (pool_resolve(view, name[0] != '\0' ? name : POOL_BUILTIN_NAME, &pool, err) != 0) {
        return err->code;
    }
    if (pool_is_shared(pool)) {
        return error_refuse_field(err, DROVER_EBADINPUT, "pool_not_replicated", "pool",
                                  "pool '%s{pool}' is on a server, and has no devices of hosts: choose a replicated pool", pool->name);
    }
    order->pool_id = pool->pool_id;
    for (size_t i = 0; i < order->count; i++) {
        const Drover__HostStorage *holder = find_holder(host, order->devices[i]);
        if (holder != NULL && order->remove && name[0] == '\0') {
            order->pool_id = holder->pool_id;
        } else if (holder != NULL && holder->pool_id != pool->pool_id) {
            return error_refuse_field(err, DROVER_EINUSE, "device_in_other_pool", "devices",
                                      "%.100s belongs to pool '%s{pool}': see 'drover storage list'", order->devices[i],
                                      pool_find(view, holder->pool_id)->name);
        }
    }
    return 0;
}

/* "/dev/sdb,/dev/sdc", cut in place. */
static size_t cut(char *text, const char *devices[LIMIT_POOL_DEVICES])
{
    size_t count = 0;
    for (char *at = strsep(&text, ","); at != NULL && count < LIMIT_POOL_DEVICES;
         at = strsep(&text, ",")) {
        if (at[0] != '\0') {
            devices[count++] = at;
        }
    }
    return count;
}

/* The handler is called again for a while if the host is busy. */
static void wait_or_fail(struct api_call *call, int error, const struct error *err)
{
    uint64_t now_ms = clock_now_ms();
    uint64_t began_ms = api_wait_began_ms(call, now_ms);
    if (error == -EBUSY && now_ms < began_ms + PATIENCE_MS) {
        api_wait(call, now_ms + BUSY_MS);
    } else {
        api_fail_as(call, error, err);
    }
}

/* True: the host is at it, and the call is answered later. */
static bool give_order(struct api_call *call, const char *pool, struct api_storage_order *order)
{
    struct error err = {0};
    const Drover__HostRecord *host = api_node_named(call);
    uint64_t *pool_id = host != NULL ? api_context(call, sizeof(*pool_id), NULL) : NULL;
    if (pool_id == NULL) {
        return false;
    }
    if (choose_pool(cluster_state_view(api_state(call)), host, pool, order, &err) != 0) {
        api_fail_late(call, &err);
        return false;
    }
    *pool_id = order->pool_id;
    call->then = changed;
    call->lent = true;
    const struct api_backend *backend = call->core->backend;
    int rv = backend->storage != NULL
                 ? backend->storage(call->core->owner, order, api_backend_done, call, &err)
                 : error_refuse(&err, DROVER_EWRONGSTATE, "storage_unavailable", "this host cannot store disks");
    if (rv != 0) {
        call->lent = false;
        wait_or_fail(call, rv, &err);
    }
    return rv == 0;
}

/* On the host that the path names. Called again while that one has only just started, or changes something already. */
void api_storage_change(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    const char *devices[LIMIT_POOL_DEVICES];
    char text[DEVICES_SIZE];
    api_reader_init(&reader, call, &err);
    json_reader_require(&reader, "devices");
    int size =
        snprintf(text, sizeof(text), "%s", json_reader_text(&reader, "devices", ""));
    const char *pool = json_reader_text(&reader, "pool", "");
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return;
    }
    bool remove = call->segment_count == 4;
    struct api_storage_order order = {
        .devices = devices, .count = cut(text, devices), .remove = remove};
    if (order.count == 0 || size >= (int)sizeof(text) || (remove && order.count != 1)) {
        api_refuse_field(call, DROVER_EBADINPUT, "devices_invalid", ERROR_CERTAIN "devices",
                         remove ? "devices: remove one device at a time"
                                : "devices: specify one or more, such as /dev/sdb,/dev/sdc");
        return;
    }
    (void)give_order(call, pool, &order);
}

/* As api_storage_change(). */
void api_storage_recreate(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    api_reader_init(&reader, call, &err);
    const char *pool = json_reader_text(&reader, "pool", "");
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return;
    }
    (void)give_order(call, pool, &(struct api_storage_order){.recreate = true});
}

/* On the host that the path names. The cluster's state has only whether all of its storage is encrypted. */
void api_storage_key_show(struct api_call *call)
{
    const struct api_backend *backend = call->core->backend;
    bool has = false;
    int rv = backend->storage_has_key != NULL ? backend->storage_has_key(call->core->owner, &has) : 0;
    if (rv != 0) {
        struct error err = {0};
        (void)error_refuse(&err, rv, "host_not_ready", "the host has not scanned its storage yet: try again");
        wait_or_fail(call, rv, &err);
    } else {
        api_finish(call, 200, json_pack("{s:b}", "has_key", has));
    }
}

/* As api_storage_change(): "encrypt" or "unlock". */
void api_storage_key_give(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    char key[KEY_TEXT_SIZE];
    struct api_storage_order order = {.key = key, .unlock = strcmp(call->segments[3], "unlock") == 0};
    api_reader_init(&reader, call, &err);
    json_reader_require(&reader, "key");
    const char *text = json_reader_text(&reader, "key", "");
    const char *pool = order.unlock ? "" : json_reader_text(&reader, "pool", "");
    if (json_reader_end(&reader) != 0 || (order.unlock ? key_text_read : key_text_read_new)(text, key, &err) != 0) {
        api_fail_err(call, &err);
    } else if (give_order(call, pool, &order)) {
        explicit_bzero((char *)(uintptr_t)text, strlen(text)); /* the call's own, which nobody reads again */
        explicit_bzero(call->raw_body, call->raw_size);
    }
    explicit_bzero(key, sizeof(key));
}
