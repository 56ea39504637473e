/* SPDX-License-Identifier: Apache-2.0 */
/* /downloads: images that this host fetches from web servers. For administrators: whoever names an address reaches all that the host does. */
#include <stdlib.h>
#include <string.h>

#include "consensus/spec/image_name.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/image/image.h"
#include "node-agent/api/auth/local_actor.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/image/image_handlers.h"
#include "node-agent/api/json/json_reader.h"

#define GONE "this host has no such download: see 'drover image list'"

static json_t *download_json(const struct api_call *call, const struct api_download *download)
{
    return json_pack("{s:I, s:s, s:s?, s:s, s:I, s:I, s:b, s:o}", "id", (json_int_t)download->id, "name", download->name, "node",
                     json_host_name(api_state(call), api_self_of(call).host_id), "state", download->state, "bytes",
                     (json_int_t)download->bytes, "size_bytes", (json_int_t)download->size_bytes, "checked", download->checked, "error",
                     json_text(download->error));
}

static void show(struct api_call *call, unsigned status, uint64_t id)
{
    struct api_download download;
    if (id != 0 && call->core->backend->download_seen(call->core->owner, id, 0, &download)) {
        api_finish(call, status, download_json(call, &download));
    } else {
        api_refuse(call, DROVER_ENOTFOUND, "download_not_found", GONE);
    }
}

static int judge(const struct api_call *call, const struct api_download_order *order, struct error *err)
{
    if (!image_name_valid(order->name)) {
        return error_refuse_field(
            err, DROVER_EBADINPUT, "name_invalid", "name",
            "name: an image name must consist of letters, digits, '.', '_', '+' and '-', and start "
            "with a letter or digit");
    }
    if (image_find_name(cluster_state_view(api_state(call)), order->name) != NULL) {
        return error_refuse_field(err, DROVER_EEXISTS, "image_exists", "name",
                                  "image '%s{image}' already exists: use it, or choose another name", order->name);
    }
    return 0;
}

void api_download_begin(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    uint64_t id = 0;
    api_reader_init(&reader, call, &err);
    json_reader_require(&reader, "url");
    json_reader_require(&reader, "name");
    const struct api_download_order order = {.url = json_reader_text(&reader, "url", ""),
                                             .name = json_reader_text(&reader, "name", ""),
                                             .sum = json_reader_text(&reader, "checksum", ""),
                                             .by = local_actor_or_user(call)};
    int rv = json_reader_end(&reader);
    rv = rv != 0 ? rv : judge(call, &order, &err);
    rv = rv != 0 ? rv : call->core->backend->download(call->core->owner, &order, &id, &err);
    if (rv != 0) {
        api_fail_err(call, &err);
        return;
    }
    show(call, 201, id);
}

void api_download_list(struct api_call *call)
{
    struct api_download download;
    json_t *list = json_array();
    for (size_t i = 0; call->core->backend->download_seen(call->core->owner, 0, i, &download); i++) {
        (void)json_array_append_new(list, download_json(call, &download));
    }
    api_finish(call, 200, json_pack("{s:o}", "downloads", list));
}

void api_download_show(struct api_call *call)
{
    show(call, 200, strtoull(call->segments[1], NULL, 10));
}

void api_download_drop(struct api_call *call)
{
    if (call->core->backend->download_drop(call->core->owner, strtoull(call->segments[1], NULL, 10))) {
        api_finish(call, 200, json_pack("{s:s}", "state", "deleted"));
    } else {
        api_refuse(call, DROVER_ENOTFOUND, "download_not_found", GONE);
    }
}
