/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reports why this host cannot reach another one, and at which other addresses that host may be. Hosts with two
 * addresses.
 */
#include "base/clock.h"
#include "base/err.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/monitor/host_paths.h"
#include "node-agent/api/cluster/cluster_handlers.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/host/host_handlers.h"
#include "node-agent/api/json/json_reader.h"

json_t *api_unreachable(struct api_call *call)
{
    const struct api_core *core = call->core;
    const Drover__ClusterState *view = cluster_state_view(api_state(call));
    json_t *list = json_array();
    for (size_t i = 0; i < view->n_hosts && core->backend->host_silent != NULL; i++) {
        struct api_silence silence = {0};
        if (core->backend->host_silent(core->owner, view->hosts[i]->host_id, &silence)) {
            (void)json_array_append_new(list,
                                        json_pack("{s:s, s:s, s:I, s:o, s:b}", "node", view->hosts[i]->name, "address",
                                                  silence.address, "seconds", (json_int_t)(silence.lasts_ms / 1000),
                                                  "error", json_text(silence.why), "refuses", silence.refused));
        }
    }
    return list;
}

void api_node_address(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    api_reader_init(&reader, call, &err);
    const char *address = json_reader_text(&reader, "address", "");
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return;
    }
    const Drover__HostRecord *host = api_node_named(call);
    if (host == NULL) {
        return;
    }
    int rv =
        host->host_id == api_self_of(call).host_id
            ? error_refuse(&err, DROVER_EBADINPUT, "host_is_this_host",
                           "'%s' is the host that handles this request: set its address in /etc/drover/droverd.conf",
                           host->name)
            : call->core->backend->host_address(call->core->owner, host->host_id, address, &err);
    if (rv != 0) {
        api_fail_err(call, &err);
        return;
    }
    api_finish(call, 200, json_pack("{s:s, s:s}", "name", host->name, "address", address));
}

static const Drover__HostRecord *host_of(const Drover__ClusterState *view, uint64_t host_id)
{
    for (size_t i = 0; i < view->n_hosts; i++) {
        if (view->hosts[i]->host_id == host_id) {
            return view->hosts[i];
        }
    }
    return NULL;
}

/* Both ends say it: once is enough. */
json_t *api_paths(const Drover__ClusterState *view)
{
    json_t *list = json_array();
    uint64_t now_unix_ms = clock_wall_ms();
    for (size_t i = 0; i < view->n_hosts; i++) {
        const Drover__HostRecord *host = view->hosts[i];
        for (size_t j = 0; host->paths != NULL && host->paths->n_ips == 2 && j < host->paths->n_broken; j++) {
            const Drover__BrokenPath *path = host->paths->broken[j];
            const Drover__HostRecord *other = host_of(view, path->host_id);
            bool known = other != NULL && other->paths != NULL && other->paths->n_ips == 2 && path->number >= 1 &&
                         path->number <= 2;
            if (!known ||
                (other->host_id < host->host_id && host_paths_broken(other->paths, host->host_id, path->number))) {
                continue;
            }
            uint64_t lasts_ms = now_unix_ms > path->since_unix_ms ? now_unix_ms - path->since_unix_ms : 0;
            (void)json_array_append_new(
                list, json_pack("{s:[s, s], s:[s, s], s:s, s:I, s:I}", "nodes", host->name, other->name, "addresses",
                                host->paths->ips[path->number - 1], other->paths->ips[path->number - 1], "by",
                                other->paths->ips[2 - path->number], "since_unix_ms", (json_int_t)path->since_unix_ms,
                                "seconds", (json_int_t)(lasts_ms / 1000)));
        }
    }
    return list;
}

void api_second_address(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    api_reader_init(&reader, call, &err);
    json_reader_require(&reader, "address2");
    const char *ip = json_reader_text(&reader, "address2", "");
    int rv = json_reader_end(&reader);
    rv = rv != 0 ? rv : call->core->backend->second_address(call->core->owner, ip, &err);
    if (rv != 0) {
        api_fail_err(call, &err);
        return;
    }
    api_finish(call, 200, json_pack("{s:s}", "address2", ip));
}
