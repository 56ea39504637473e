/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/api/pool/api_pool.h"

#include <stdio.h>
#include <string.h>

#include "base/id.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/pool/pool_check.h"
#include "consensus/state/pool/pool_condition.h"
#include "consensus/state/pool/shared.h"
#include "consensus/state/storage/disk.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/pool/pool_input.h"

#define MONITORS_SIZE 4096u /* more than all valid ones have */

static const Drover__ClusterState *view_of(const struct api_call *call)
{
    return cluster_state_view(api_state(call));
}

/* ---- answers ---- */

struct space {
    uint64_t size_bytes, used_bytes;
};

/* Adds the host's part to `total`. */
static json_t *host_json(const struct api_call *call, const Drover__PoolRecord *pool, const Drover__HostRecord *host,
                         struct space *total)
{
    static const Drover__HostStorage none = DROVER__HOST_STORAGE__INIT;
    const struct api_core *core = call->core;
    const Drover__HostStorage *part = pool_is_shared(pool) ? &none : pool_on_host(host, pool->pool_id);
    const Drover__PoolStatus *seen =
        api_self_of(call).leads && core->backend->pool_observed != NULL
            ? pool_condition_observed(core->backend->pool_observed(core->owner, host->host_id), pool->pool_id)
            : NULL;
    const char *problem = pool_condition_on(pool, host);
    uint64_t used_bytes = part->pool_bytes == 0 ? 0 : seen != NULL ? seen->used_bytes : part->used_bytes;
    json_t *devices = json_array();
    for (size_t i = 0; i < part->n_devices; i++) {
        (void)json_array_append_new(devices, json_text(part->devices[i]));
    }
    total->size_bytes += part->pool_bytes;
    total->used_bytes += used_bytes;
    return json_pack("{s:s, s:b, s:o, s:I, s:I, s:o}", "node", host->name, "ready",
                     problem != NULL && problem[0] == '\0', "problem",
                     json_text(problem != NULL ? problem : "it has not reported yet"), "size_bytes",
                     (json_int_t)part->pool_bytes, "used_bytes", (json_int_t)used_bytes, "devices", devices);
}

static json_t *ceph_json(const Drover__CephPool *ceph)
{
    char monitors[MONITORS_SIZE] = "";
    for (size_t i = 0; i < ceph->n_monitors; i++) {
        size_t used = strlen(monitors);
        (void)snprintf(monitors + used, sizeof(monitors) - used, "%s%s", i > 0 ? "," : "", ceph->monitors[i]);
    }
    return json_pack("{s:s, s:s, s:s}", "monitors", monitors, "pool", ceph->pool, "user", ceph->user);
}

static json_t *nfs_json(const Drover__NfsPool *nfs)
{
    return json_pack("{s:s, s:s, s:s}", "server", nfs->server, "path", nfs->path, "options", nfs->options);
}

static json_t *pool_json(const struct api_call *call, const Drover__PoolRecord *pool)
{
    static const Drover__SharedPool unshared = DROVER__SHARED_POOL__INIT;
    const Drover__ClusterState *view = view_of(call);
    const Drover__SharedPool *shared = pool->shared != NULL ? pool->shared : &unshared;
    const struct pool_condition condition = pool_condition_of(view, pool);
    struct space total = {shared->size_bytes, shared->used_bytes};
    uint64_t given_bytes = 0, disk_count = 0;
    json_t *hosts = json_array();
    for (size_t i = 0; i < view->n_hosts; i++) {
        if (pool_is_shared(pool) ? !view->hosts[i]->witness : pool_condition_on(pool, view->hosts[i]) != NULL) {
            (void)json_array_append_new(hosts, host_json(call, pool, view->hosts[i], &total));
        }
    }
    for (size_t i = 0; i < view->n_disks; i++) {
        const Drover__DiskRecord *disk = view->disks[i];
        if (disk->pool_id == pool->pool_id && disk->bin_id == 0 && !disk->removing) {
            given_bytes += disk->size_bytes * (pool_is_shared(pool) ? 1 : disk_host_count(disk));
            disk_count++;
        }
    }
    return json_pack("{s:s, s:I, s:s, s:b, s:s, s:o, s:I, s:I, s:I, s:I, s:b, s:o, s:o, s:o*, s:o*}", "name",
                     pool->name, "id", (json_int_t)pool->pool_id, "kind", pool_kind_name(pool->kind), "default",
                     view->default_pool_id == pool->pool_id, "state", condition.state, "problem",
                     json_text(condition.problem), "size_bytes", (json_int_t)total.size_bytes, "used_bytes",
                     (json_int_t)total.used_bytes, "given_bytes", (json_int_t)given_bytes, "disks",
                     (json_int_t)disk_count, "fencing", !pool_is_shared(pool) || shared->fencing == POOL_FENCING(WORKS),
                     "fencing_problem", json_text(shared->fencing_problem), "hosts", hosts, "ceph",
                     pool->ceph != NULL ? ceph_json(pool->ceph) : NULL, "nfs",
                     pool->nfs != NULL ? nfs_json(pool->nfs) : NULL);
}

void api_pool_list(struct api_call *call)
{
    json_t *list = json_array();
    for (size_t i = 0; i < pool_count(view_of(call)); i++) {
        (void)json_array_append_new(list, pool_json(call, pool_at(view_of(call), i)));
    }
    api_finish(call, 200, json_pack("{s:o, s:b}", "pools", list, "stale", !api_self_of(call).leads));
}

/* NULL: the call has been answered. */
static const Drover__PoolRecord *find(struct api_call *call)
{
    struct error err = {0};
    const Drover__PoolRecord *pool = NULL;
    if (pool_resolve(view_of(call), call->segments[1], &pool, &err) != 0) {
        api_fail_err(call, &err);
    }
    return pool;
}

void api_pool_answer(struct api_call *call, uint64_t pool_id)
{
    const Drover__PoolRecord *pool = pool_find(view_of(call), pool_id);
    if (strcmp(call->method, "DELETE") == 0) {
        api_pool_list(call);
    } else if (pool == NULL) {
        api_refuse(call, DROVER_ENOTFOUND, "pool_not_found", "the pool no longer exists: see 'drover pool list'");
    } else {
        json_t *object = pool_json(call, pool);
        (void)json_object_set_new(object, "stale", json_boolean(!api_self_of(call).leads));
        api_finish(call, call->segment_count == 1 ? 201 : 200, object);
    }
}

void api_pool_show(struct api_call *call)
{
    const Drover__PoolRecord *pool = find(call);
    if (pool != NULL) {
        api_pool_answer(call, pool->pool_id);
    }
}

/* ---- changes ---- */

struct ceph_request {
    Drover__CephPool ceph;
    struct pool_monitors monitors;
    char *list[POOL_MONITORS_MAX + 1];
    struct pool_login login;
    struct pool_text pool;
};

struct nfs_request {
    Drover__NfsPool nfs;
    struct pool_text server, path, options;
};

static char *read_text(struct json_reader *reader, const char *name, const char *fallback)
{
    return (char *)(uintptr_t)json_reader_text(reader, name, fallback); /* only packed from */
}

/* The key is checked here, because the log has it sealed. `before` is NULL for a new pool. */
static int read_ceph(const json_t *object, const Drover__PoolRecord *before, struct ceph_request *request,
                     struct error *err)
{
    struct json_reader reader;
    Drover__CephPool *ceph = &request->ceph;
    *request = (struct ceph_request){.ceph = DROVER__CEPH_POOL__INIT};
    ceph->monitors = request->list;
    ceph->pool = request->pool.text;
    ceph->user = request->login.user.text;
    ceph->key = request->login.key.text;
    json_reader_init(&reader, object, "ceph.", err);
    const char *monitors = read_text(&reader, "monitors", ""), *keyring = read_text(&reader, "key", "");
    const char *user = before == NULL ? read_text(&reader, "user", "") : before->ceph != NULL ? before->ceph->user : "";
    request->pool = pool_input_word(before == NULL ? read_text(&reader, "pool", "") : "");
    pool_input_monitors(monitors, &request->monitors);
    /* A list of only separators must be refused, whereas no list changes nothing. */
    ceph->n_monitors = request->monitors.count == 0 && monitors[0] != '\0' ? 1 : request->monitors.count;
    for (size_t i = 0; i < ceph->n_monitors; i++) {
        request->list[i] = request->monitors.at[i].text;
    }
    int rv = json_reader_end(&reader);
    bool has_login = keyring[0] != '\0' || (object != NULL && before == NULL);
    return rv != 0 || !has_login ? rv : pool_input_login(keyring, user, &request->login, err);
}

static int read_nfs(const json_t *object, struct nfs_request *request, struct error *err)
{
    struct json_reader reader;
    json_reader_init(&reader, object, "nfs.", err);
    request->server = pool_input_server(read_text(&reader, "server", ""));
    request->path = pool_input_path(read_text(&reader, "path", ""));
    request->options = pool_input_options(read_text(&reader, "options", ""));
    drover__nfs_pool__init(&request->nfs);
    request->nfs.server = request->server.text;
    request->nfs.path = request->path.text;
    request->nfs.options = request->options.text;
    return json_reader_end(&reader);
}

void api_pool_add(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    struct ceph_request request;
    char uid[ID_TEXT_SIZE];
    struct nfs_request export;
    Drover__PoolRecord pool = DROVER__POOL_RECORD__INIT;
    api_reader_init(&reader, call, &err);
    json_reader_require(&reader, "name");
    pool.name = read_text(&reader, "name", "");
    const json_t *ceph_object = json_reader_object(&reader, "ceph"), *nfs_object = json_reader_object(&reader, "nfs");
    pool.ceph = ceph_object != NULL ? &request.ceph : NULL;
    pool.nfs = nfs_object != NULL ? &export.nfs : NULL;
    pool.kind = pool.ceph != NULL ? POOL_KIND(CEPH) : pool.nfs != NULL ? POOL_KIND(NFS) : POOL_KIND(REPLICATED);
    const char *kind = read_text(&reader, "kind", pool_kind_name(pool.kind));
    if (json_reader_end(&reader) != 0 || read_ceph(ceph_object, NULL, &request, &err) != 0 ||
        read_nfs(nfs_object, &export, &err) != 0) {
        api_fail_err(call, &err);
        return;
    }
    if (strcmp(kind, pool_kind_name(pool.kind)) != 0) {
        api_refuse_field(call, DROVER_EBADINPUT, "pool_kind_invalid", "kind",
                         "specify the kind replicated, ceph or nfs, and the settings of only that kind");
        return;
    }
    int rv = id_random_text(uid);
    if (rv != 0) {
        api_refuse(call, rv, "random_unavailable", "cannot generate random numbers");
        return;
    }
    pool.uid = uid + strlen(uid) / 2;
    Drover__PoolAdd order = DROVER__POOL_ADD__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    order.pool = &pool;
    command.what_case = DROVER__COMMAND__WHAT_POOL_ADD;
    command.pool_add = &order;
    api_propose(call, &command, api_pool_answer);
}

void api_pool_set(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    struct ceph_request request;
    const Drover__PoolRecord *pool = find(call);
    if (pool == NULL) {
        return;
    }
    bool is_default = view_of(call)->default_pool_id == pool->pool_id;
    api_reader_init(&reader, call, &err);
    bool wanted = json_reader_bool(&reader, "default", is_default);
    const json_t *ceph_object = json_reader_object(&reader, "ceph");
    if (json_reader_end(&reader) != 0 || read_ceph(ceph_object, pool, &request, &err) != 0) {
        api_fail_err(call, &err);
        return;
    }
    if (is_default && !wanted) {
        api_refuse(call, DROVER_EINUSE, "pool_is_default",
                   "pool '%s{pool}' stays the default until another pool becomes the default", pool->name);
        return;
    }
    Drover__PoolSet order = DROVER__POOL_SET__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    order.pool_id = pool->pool_id;
    order.make_default = wanted && !is_default;
    order.monitors = request.ceph.monitors;
    order.n_monitors = request.ceph.n_monitors;
    order.key = request.ceph.key;
    command.what_case = DROVER__COMMAND__WHAT_POOL_SET;
    command.pool_set = &order;
    api_propose(call, &command, api_pool_answer);
}

void api_pool_remove(struct api_call *call)
{
    const Drover__PoolRecord *pool = find(call);
    if (pool == NULL) {
        return;
    }
    Drover__PoolRemove order = DROVER__POOL_REMOVE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    order.pool_id = pool->pool_id;
    command.what_case = DROVER__COMMAND__WHAT_POOL_REMOVE;
    command.pool_remove = &order;
    api_propose(call, &command, api_pool_answer);
}
