/* SPDX-License-Identifier: Apache-2.0 */
/* /bin: what was deleted, until it is gone for good. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/storage/bin.h"
#include "consensus/state/storage/disk.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_route.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/json/json_reader.h"
#include "node-agent/api/storage/storage_handlers.h"
#include "node-agent/api/vm/api_describe.h"

/* ---- shown ------------------------------------------------------------------------- */

struct size {
    uint64_t size_bytes; /* as its owner saw it */
    uint64_t used_bytes; /* on all hosts together, as far as they have told */
};

static uint64_t used_on_hosts(const struct api_call *call, const Drover__DiskRecord *disk)
{
    const struct api_core *core = call->core;
    uint64_t bytes = 0;
    for (size_t i = 0; core->backend->disk_observed != NULL && api_self_of(call).leads && i < disk_host_count(disk);
         i++) {
        const Drover__DiskStatus *seen =
            core->backend->disk_observed(core->owner, disk->disk_id, disk_host_id(disk, i));
        bytes += seen != NULL ? seen->used_bytes : 0;
    }
    return bytes;
}

static json_t *disks_json(const struct api_call *call, uint64_t bin_id, struct size *size)
{
    const Drover__ClusterState *view = cluster_state_view(api_state(call));
    json_t *names = json_array();
    for (size_t i = 0; i < view->n_disks; i++) {
        const Drover__DiskRecord *disk = view->disks[i];
        if (disk->bin_id == bin_id && !disk->removing) {
            size->size_bytes += disk->size_bytes;
            size->used_bytes += used_on_hosts(call, disk);
            (void)json_array_append_new(names, json_string(disk->name));
        }
    }
    for (size_t i = 0; i < view->n_images; i++) {
        const Drover__ImageRecord *image = view->images[i];
        if (image->bin_id == bin_id && !image->removing) {
            size->size_bytes += image->size_bytes;
            size->used_bytes += image->size_bytes * image->n_host_ids;
        }
    }
    return names;
}

/* In the order of the pools, so that equal sets are equal lists. */
static json_t *pools_json(const Drover__ClusterState *view, uint64_t bin_id)
{
    json_t *names = json_array();
    for (size_t at = 0; at < pool_count(view); at++) {
        const Drover__PoolRecord *pool = pool_at(view, at);
        for (size_t i = 0; i < view->n_disks; i++) {
            const Drover__DiskRecord *disk = view->disks[i];
            if (disk->bin_id == bin_id && !disk->removing && disk->pool_id == pool->pool_id) {
                (void)json_array_append_new(names, json_string(pool->name));
                break;
            }
        }
    }
    return names;
}

static json_t *item_json(const struct api_call *call, const Drover__BinItem *item)
{
    const Drover__ClusterState *view = cluster_state_view(api_state(call));
    struct size size = {0};
    json_t *disks = disks_json(call, item->bin_id, &size);
    const char *kind = bin_kind(view, item);
    uint64_t goes_unix_ms = clock_wall_ms() + bin_left_ms(item);
    return json_pack("{s:I, s:s, s:s, s:I, s:I, s:I, s:I, s:o, s:o, s:o, s:b}", "id", (json_int_t)item->bin_id, "kind",
                     strcmp(kind, "VM") == 0 ? "vm" : kind, "name", bin_name(view, item), "deleted_unix_ms",
                     (json_int_t)item->unix_ms, "goes_unix_ms", (json_int_t)goes_unix_ms, "size_bytes",
                     (json_int_t)size.size_bytes, "used_bytes", (json_int_t)size.used_bytes, "disks", disks, "by",
                     json_text(item->by), "pools", pools_json(view, item->bin_id), "held", bin_is_held(item));
}

void api_bin_list(struct api_call *call)
{
    const Drover__ClusterState *view = cluster_state_view(api_state(call));
    json_t *list = json_array();
    for (size_t i = 0; i < view->n_bin; i++) {
        api_query_append(call, list, item_json(call, view->bin[i]));
    }
    api_finish(call, 200, json_pack("{s:o, s:b}", "bin", list, "stale", !api_self_of(call).leads));
}

/* ---- emptied, and brought back ----------------------------------------------------- */

static bool is_there(struct api_call *call, uint64_t bin_id)
{
    bool there = bin_find(cluster_state_view(api_state(call)), bin_id) != NULL;
    if (!there) {
        api_refuse(call, DROVER_ENOTFOUND, "bin_item_not_found",
                   "the item is not in the recycle bin: see 'drover recycle-bin list'");
    }
    return there;
}

static void emptied(struct api_call *call, uint64_t result_id)
{
    (void)result_id;
    api_finish(call, 200, json_pack("{s:s}", "state", "emptied"));
}

void api_bin_empty(struct api_call *call)
{
    Drover__BinEmpty order = DROVER__BIN_EMPTY__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    order.bin_id = call->segment_count > 1 ? strtoull(call->segments[1], NULL, 10) : 0;
    if (call->segment_count > 1 && !is_there(call, order.bin_id)) {
        return;
    }
    command.what_case = DROVER__COMMAND__WHAT_BIN_EMPTY;
    command.bin_empty = &order;
    api_propose(call, &command, emptied);
}

void api_bin_came_back(struct api_call *call, uint64_t result_id)
{
    (void)result_id;
    api_finish(call, 200, json_pack("{s:s}", "state", "back"));
}

void api_bin_back(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    Drover__BinBack order = DROVER__BIN_BACK__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    api_reader_init(&reader, call, &err);
    order.name = (char *)(uintptr_t)json_reader_text(&reader, "name", "");
    order.bin_id = strtoull(call->segments[1], NULL, 10);
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return;
    }
    if (!is_there(call, order.bin_id)) {
        return;
    }
    const Drover__VmRecord *vm = bin_find(cluster_state_view(api_state(call)), order.bin_id)->vm;
    if (vm != NULL && api_describe_check_tags(call, "", vm->spec->tags, &err) != 0) {
        api_fail_err(call, &err);
        return;
    }
    command.what_case = DROVER__COMMAND__WHAT_BIN_BACK;
    command.bin_back = &order;
    api_propose(call, &command, api_bin_came_back);
}
