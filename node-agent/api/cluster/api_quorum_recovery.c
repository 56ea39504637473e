/* SPDX-License-Identifier: Apache-2.0 */
/* /cluster/refill, recover and backup: recovery from the loss of a Raft log or of the quorum. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include <openssl/evp.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/limits.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/api/cluster/cluster_handlers.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/json/json_reader.h"

static void refilled(struct api_call *call, uint64_t result_id)
{
    const struct cluster_state *state = api_state(call);
    api_finish(call, 200,
               json_pack("{s:s?, s:I}", "name", json_host_name(state, result_id),
                         "applied_index",
                         (json_int_t)cluster_state_applied_index(state)));
}

void api_cluster_refill(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    api_reader_init(&reader, call, &err);
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return;
    }
    call->then = refilled;
    call->lent = true;
    int rv = call->core->backend->cluster_refill(call->core->owner, api_backend_done,
                                                 call, &err);
    if (rv != 0) {
        call->lent = false;
        api_fail_err(call, &err);
    }
}

/* ---- recover ---- */

static void recovered(struct api_call *call, uint64_t result_id)
{
    api_finish(call, 200,
               json_pack("{s:s?, s:b}", "name",
                         json_host_name(api_state(call), result_id), "recovered", 1));
}

/* When this host was shut down, and the others went on deciding: 0 if it was up since, as far as it knows. */
static json_int_t left_unix_ms(const Drover__ClusterState *view, const Drover__HostRecord *self)
{
    for (size_t i = view->n_events; self != NULL && cluster_state_host_left(self) && i-- > 0;) {
        if (view->events[i]->host_id == self->host_id && strcmp(view->events[i]->kind, "host.left") == 0) {
            return (json_int_t)view->events[i]->unix_ms;
        }
    }
    return 0;
}

/* What the operator has to know before. */
static void show_recovery(struct api_call *call)
{
    const struct cluster_state *state = api_state(call);
    const Drover__ClusterState *view = cluster_state_view(state);
    struct api_self self = api_self_of(call);
    json_t *others = json_array();
    for (size_t i = 0; i < view->n_hosts; i++) {
        if (view->hosts[i]->host_id != self.host_id) {
            (void)json_array_append_new(others, json_string(view->hosts[i]->name));
        }
    }
    api_finish(call, 200,
               json_pack("{s:s?, s:b, s:I, s:I, s:I, s:o}", "name",
                         json_host_name(state, self.host_id), "recovered", 0, "term",
                         (json_int_t)self.term, "applied_index",
                         (json_int_t)cluster_state_applied_index(state), "left_unix_ms",
                         left_unix_ms(view, cluster_state_host(state, self.host_id)), "others",
                         others));
}

/* The ids of the hosts that `names` has. */
static int read_lost(struct api_call *call, const json_t *names,
                     uint64_t ids[LIMIT_HOSTS], size_t *ret_count, struct error *err)
{
    size_t i = 0;
    const json_t *name = NULL;
    if (names != NULL &&
        (!json_is_array(names) || json_array_size(names) > LIMIT_HOSTS)) {
        return error_refuse_field(err, DROVER_EBADINPUT, "confirm_off_invalid", ERROR_CERTAIN "confirm_off",
                                  "confirm_off: specify a list of host names");
    }
    json_array_foreach(names, i, name)
    {
        const char *text = json_is_string(name) ? json_string_value(name) : "";
        const Drover__HostRecord *host =
            cluster_state_host_by_name(api_state(call), text);
        if (host == NULL) {
            return error_refuse_field(err, DROVER_ENOTFOUND, "confirm_off_host_not_found", "confirm_off",
                                      "host '%.63s{host}' does not exist: see 'drover node list'", text);
        }
        if (host->host_id == api_self_of(call).host_id) {
            return error_refuse_field(err, DROVER_EBADINPUT, "confirm_off_is_this_host", "confirm_off",
                                      "'%s' is the host that handles this request", host->name);
        }
        ids[i] = host->host_id;
    }
    *ret_count = json_array_size(names);
    return 0;
}

void api_cluster_recover(struct api_call *call)
{
    struct error err = {0};
    uint64_t ids[LIMIT_HOSTS];
    size_t count = 0;
    const json_t *names = json_object_get(call->body, "confirm_off");
    if (json_object_size(call->body) > (names != NULL ? 1 : 0)) {
        api_refuse(call, DROVER_EBADINPUT, "field_unknown", "confirm_off is the only field of this request");
        return;
    }
    int rv = read_lost(call, names, ids, &count, &err);
    if (rv == 0 && count == 0) {
        show_recovery(call);
        return;
    }
    if (rv == 0) {
        call->then = recovered;
        call->lent = true;
        rv = call->core->backend->cluster_recover(call->core->owner, ids, count,
                                                  api_backend_done, call, &err);
        call->lent = rv == 0;
    }
    if (rv != 0) {
        api_fail_err(call, &err);
    }
}

/* ---- backup ---- */

/* In base64; NULL: out of memory. */
static char *encoded(const struct buffer *data)
{
    char *text = malloc(data->size / 3 * 4 + 8);
    if (text != NULL) {
        (void)EVP_EncodeBlock((unsigned char *)text, data->data, (int)data->size);
    }
    return text;
}

void api_cluster_backup(struct api_call *call)
{
    const struct cluster_state *state = api_state(call);
    struct error err = {0};
    CLEANUP(buffer_done) struct buffer host = {0};
    int host_rv = call->core->backend->host_backup(call->core->owner, &host, &err);
    if (host_rv != 0) {
        api_fail_err(call, &err);
        return;
    }
    CLEANUP(buffer_done) struct buffer saved = {0};
    int rv = call->core->backend->state_save != NULL ? call->core->backend->state_save(call->core->owner, &saved, &err)
                                                     : cluster_state_save(state, &saved);
    if (rv == DROVER_EWRONGSTATE) {
        api_fail_err(call, &err);
        return;
    }
    char *text = rv != 0 ? NULL : encoded(&saved);
    char *host_text = encoded(&host);
    if (text == NULL || host_text == NULL) {
        free(text);
        free(host_text);
        api_fail(call, -ENOMEM, "out of memory");
        return;
    }
    api_finish(call, 200,
               json_pack("{s:s, s:I, s:s, s:s}", "cluster_id",
                         cluster_state_view(state)->cluster_id, "applied_index",
                         (json_int_t)cluster_state_applied_index(state), "state", text, "host",
                         host_text));
    explicit_bzero(text, strlen(text)); /* the CA's key is in it */
    explicit_bzero(host_text, strlen(host_text)); /* and this host's */
    free(text);
    free(host_text);
}
