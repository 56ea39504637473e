/* SPDX-License-Identifier: Apache-2.0 */
/* POST /cluster/restore: restores a cluster whose hosts have all lost their state. */
#include <stdlib.h>
#include <string.h>

#include <openssl/evp.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/api/cluster/cluster_handlers.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_shared.h"

static void restored(struct api_call *call, uint64_t result_id)
{
    const struct cluster_state *state = api_state(call);
    const Drover__ClusterState *view = cluster_state_view(state);
    int deleted_backups = 0;
    for (size_t i = 0; i < view->n_backups; i++) {
        deleted_backups += view->backups[i]->removed_unix_ms != 0;
    }
    api_finish(call, 201,
               json_pack("{s:s?, s:I, s:s, s:i, s:i, s:i}", "name", json_host_name(state, result_id), "host_id",
                         (json_int_t)result_id, "cluster_id", view->cluster_id, "vms", (int)view->n_vms, "bin_items",
                         (int)view->n_bin, "deleted_backups", deleted_backups));
}

/* A text of the body that is base64. */
static int read_data(const struct api_call *call, const char *key, struct buffer *out, struct error *err)
{
    const char *text = json_string_value(json_object_get(call->body, key));
    size_t size = text == NULL ? 0 : strlen(text);
    if (size == 0 || size % 4 != 0) {
        return error_refuse(err, DROVER_EBADINPUT, "state_backup_damaged",
                            "%s: missing or damaged: use the file that 'drover cluster backup' wrote", key);
    }
    if (buffer_reserve(out, size / 4 * 3) != 0) {
        return error_set(err, -ENOMEM, "out of memory");
    }
    int decoded = EVP_DecodeBlock(out->data, (const unsigned char *)text, (int)size);
    if (decoded < 0) {
        return error_refuse(err, DROVER_EBADINPUT, "state_backup_damaged",
                            "%s: damaged: use the file that 'drover cluster backup' wrote", key);
    }
    unsigned padding = text[size - 1] != '=' ? 0 : text[size - 2] != '=' ? 1 : 2;
    out->size = (size_t)decoded - padding;
    return 0;
}

static int read_names(const struct api_call *call, struct api_restore *restore, struct error *err)
{
    const json_t *names = json_object_get(call->body, "confirm_off");
    const json_t *name = NULL;
    size_t i = 0;
    bool good = names == NULL || (json_is_array(names) && json_array_size(names) <= LIMIT_HOSTS);
    json_array_foreach(names, i, name)
    {
        good = good && json_is_string(name);
        if (good) {
            restore->off[restore->off_count++] = json_string_value(name);
        }
    }
    return good ? 0
                : error_refuse_field(err, DROVER_EBADINPUT, "confirm_off_invalid", ERROR_CERTAIN "confirm_off",
                                     "confirm_off: specify a list of host names");
}

void api_cluster_restore(struct api_call *call)
{
    struct error err = {0};
    struct api_restore restore = {0};
    CLEANUP(buffer_done) struct buffer state = {0};
    CLEANUP(buffer_done) struct buffer host = {0};
    int rv = read_data(call, "state", &state, &err);
    rv = rv != 0 ? rv : read_data(call, "host", &host, &err);
    rv = rv != 0 ? rv : read_names(call, &restore, &err);
    if (rv == 0) {
        restore.state = state.data;
        restore.state_size = state.size;
        restore.host = host.data;
        restore.host_size = host.size;
        call->then = restored;
        call->lent = true;
        rv = call->core->backend->cluster_restore(call->core->owner, &restore, api_backend_done, call, &err);
        call->lent = rv == 0;
    }
    if (state.data != NULL) {
        explicit_bzero(state.data, state.size); /* the CA's key is in it */
    }
    if (host.data != NULL) {
        explicit_bzero(host.data, host.size);
    }
    if (rv != 0) {
        api_fail_err(call, &err);
    }
}
