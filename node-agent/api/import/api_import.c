/* SPDX-License-Identifier: Apache-2.0 */
/* /imports: VMs that come from other products. What a source has is asked by the host that is asked itself. */
#include <stdio.h>
#include <string.h>

#include "base/cleanup.h"
#include "consensus/events/reason.h"
#include "consensus/spec/text.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/import/import.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/task/estimate.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_error.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/import/import_handlers.h"
#include "node-agent/api/import/import_level.h"
#include "node-agent/api/import/import_reason.h"
#include "node-agent/api/json/json_reader.h"
#include "node-agent/api/network/nic_network.h"
#include "node-agent/api/storage/api_disk.h"

#define KIB           1024u
#define MIB           (UINT64_C(1) << 20)
#define PERMILLE_TOLD 10u /* from here on it can be told how long the rest takes */

/* ---- shown ------------------------------------------------------------------------- */

static const char *state_text(const Drover__ImportRecord *import)
{
    static const char *const texts[] = {[DROVER__IMPORT_PHASE__IMPORT_PHASE_UNSPECIFIED] = "",
                                        [DROVER__IMPORT_PHASE__IMPORT_PHASE_COPYING] = "copying",
                                        [DROVER__IMPORT_PHASE__IMPORT_PHASE_COPIED] = "copied",
                                        [DROVER__IMPORT_PHASE__IMPORT_PHASE_STOPPING] = "stopping",
                                        [DROVER__IMPORT_PHASE__IMPORT_PHASE_LAST] = "last-copy",
                                        [DROVER__IMPORT_PHASE__IMPORT_PHASE_FITTING] = "fitting",
                                        [DROVER__IMPORT_PHASE__IMPORT_PHASE_RUNS] = "here",
                                        [DROVER__IMPORT_PHASE__IMPORT_PHASE_RETURNING] = "returning",
                                        [DROVER__IMPORT_PHASE__IMPORT_PHASE_UNDONE] = "undone"};
    return import->failed ? "failed" : texts[import->phase];
}

static json_t *import_json(const struct api_call *call, const Drover__ImportRecord *import)
{
    const struct cluster_state *state = api_state(call);
    const Drover__VmRecord *vm = cluster_state_vm(state, import->vm_id);
    uint64_t now_ms = api_now_ms(call->core);
    bool works = import_is_held(cluster_state_view(state), import);
    bool told = works && import->permille >= PERMILLE_TOLD && now_ms > import->task_unix_ms &&
                estimate_is_sound(import->permille, 1000, now_ms - import->task_unix_ms);
    uint64_t left_ms = told ? (now_ms - import->task_unix_ms) * (1000 - import->permille) / import->permille : 0;
    char reason[IMPORT_REASON_SIZE] = "";
    if (vm != NULL) {
        import_reason(import, vm, reason);
    }
    json_t *notes = json_array();
    for (size_t i = 0; i < import->n_notes; i++) {
        (void)json_array_append_new(notes, json_text(REASON_SHOWN(REASON_REPORTED(import->notes[i]))));
    }
    if (import->last_note != NULL) {
        const struct reason note = {.text = import->last_note->code, .coded = import->last_note};
        (void)json_array_append_new(notes, json_text(REASON_SHOWN(&note)));
    }
    return json_pack(
        "{s:s, s:o, s:o, s:s, s:b, s:s?, s:i, s:I, s:o, s:I, s:I, s:I, s:I, s:I, s:I, s:o, s:s?}", "vm",
        vm != NULL ? vm->spec->name : "", "from", json_text(import->source), "id", json_text(import->source_vm),
        "state", state_text(import), "working", works, "node", works ? json_host_name(state, import->host_id) : NULL,
        "permille", (int)import->permille, "left_ms", (json_int_t)left_ms, "reason", json_text(reason), "begin_unix_ms",
        (json_int_t)import->begin_unix_ms, "finish_unix_ms", (json_int_t)import->finish_unix_ms, "copied_unix_ms",
        (json_int_t)import->copied_unix_ms, "off_unix_ms", (json_int_t)import->off_unix_ms, "ended_unix_ms",
        (json_int_t)import->ended_unix_ms, "again_unix_ms", (json_int_t)import->again_unix_ms, "notes", notes, "retry",
        !import->failed                                                 ? NULL
        : import->phase == DROVER__IMPORT_PHASE__IMPORT_PHASE_RETURNING ? "undo"
                                                                        : "finish");
}

void api_import_list(struct api_call *call)
{
    const Drover__ClusterState *record = cluster_state_view(api_state(call));
    json_t *list = json_array();
    for (size_t i = 0; i < record->n_imports; i++) {
        (void)json_array_append_new(list, import_json(call, record->imports[i]));
    }
    api_finish(call, 200, json_pack("{s:o, s:i}", "imports", list, "at_once", (int)import_copies(record)));
}

static void answer(struct api_call *call, unsigned status, uint64_t vm_id)
{
    const Drover__ImportRecord *import = import_find(cluster_state_view(api_state(call)), vm_id);
    api_finish(call, status, import != NULL ? import_json(call, import) : json_pack("{s:s}", "state", "over"));
}

void api_import_answer(struct api_call *call, uint64_t result_id)
{
    answer(call, 200, result_id);
}

/* ---- what a source has --------------------------------------------------------------- */

static void on_listed(void *request, int error, const char *text, const void *data, size_t size)
{
    struct api_call *call = request;
    call->lent = false;
    json_t *listed = error == 0 ? json_loadb(data, size, 0, NULL) : NULL;
    const char *host = json_host_name(api_state(call), api_self_of(call).host_id);
    if (error != 0) {
        api_fail(call, error, text);
    } else if (!json_is_object(listed) ||
               json_object_set_new(listed, "node", json_string(host != NULL ? host : "")) != 0) {
        json_decref(listed);
        api_fail(call, -EIO, "drover-import returned no VM list: update this host");
    } else {
        import_level_trim(listed, cluster_state_view(api_state(call))->level);
        api_finish(call, 200, listed);
    }
}

void api_import_look(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    json_reader_init(&reader, call->body, "", &err);
    json_reader_require(&reader, "from");
    const struct api_import_source source = {.source = json_reader_text(&reader, "from", ""),
                                             .user = json_reader_text(&reader, "user", ""),
                                             .password = json_reader_text(&reader, "password", "")};
    int rv = json_reader_end(&reader);
    if (rv == 0 && (source.source[0] == '-' || strlen(source.source) >= LIMIT_PATH_SIZE)) {
        rv = error_refuse(&err, DROVER_EBADINPUT, "import_source_invalid",
                          "from: specify esxi://HOST, vcenter://HOST, proxmox://HOST, or a directory on this host");
    }
    call->lent = rv == 0;
    rv = rv != 0 ? rv : call->core->backend->import_list(call->core->owner, &source, on_listed, call, &err);
    if (rv != 0) {
        call->lent = false;
        api_fail_err(call, &err);
    }
}

/* ---- begun ------------------------------------------------------------------------- */

struct wanted {
    uint32_t places[LIMIT_VM_DISKS];
};

#define DISK_OPTIONS "bus,serial,vendor,product,wwn,place,sector,boot,queues,no_backup,pool,position"

/* Fills a null entry of `disks`. `*index` is the disk's index in the request, and then in the VM. `options` may be NULL.
 * They cannot name other storage than the new disk. */
static int put_disk(json_t *disks, size_t *index, const char *size, const json_t *options, struct error *err)
{
    json_auto_t *disk = options != NULL ? json_deep_copy(options) : json_object();
    for (void *at = json_object_iter(disk); at != NULL; at = json_object_iter_next(disk, at)) {
        if (!text_list_has(DISK_OPTIONS, json_object_iter_key(at))) {
            return error_refuse_field(err, DROVER_EBADINPUT, "import_disk_option_invalid", "disks",
                                      "disks[%zu].options: specify only %s", *index, DISK_OPTIONS);
        }
    }
    const json_t *position = json_object_get(options, "position");
    size_t target = position != NULL ? (size_t)json_integer_value(position) - 1 : *index;
    if (!json_is_null(json_array_get(disks, target))) {
        return error_refuse_field(err, DROVER_EBADINPUT, "import_disk_option_invalid", "disks",
                                  "disks[%zu].options: give each disk its own position, from 1 to %zu", *index,
                                  json_array_size(disks));
    }
    (void)json_object_del(disk, "position"); /* it is optional */
    *index = target;
    return json_object_set_new(disk, "size", json_string(size)) == 0 && json_array_set(disks, target, disk) == 0
               ? 0
               : error_set(err, -ENOMEM, "out of memory");
}

/* The description as POST /vms would have it: its disks by their sizes. */
static json_t *read_disks(const json_t *list, const json_t *spec, struct wanted *ret_wanted, struct error *err)
{
    json_t *disks = json_array(), *whole = json_copy((json_t *)(uintptr_t)spec);
    const json_t *entry;
    size_t i;
    for (i = 0; i < json_array_size(list); i++) {
        (void)json_array_append_new(disks, json_null()); /* without memory, put_disk() fails */
    }
    json_array_foreach(list, i, entry)
    {
        struct json_reader reader;
        char where[32], size[JSON_SIZE_TEXT_SIZE];
        (void)snprintf(where, sizeof(where), "disks[%zu].", i);
        json_reader_init(&reader, entry, where, err);
        json_reader_require(&reader, "place");
        json_reader_require(&reader, "size_bytes");
        uint32_t place = (uint32_t)json_reader_number(&reader, "place", 1, 1000, 1);
        uint64_t bytes = json_reader_number(&reader, "size_bytes", 1, INT64_MAX - MIB, MIB);
        json_size_text((bytes + MIB - 1) / MIB * MIB, size);
        const json_t *options = json_reader_object(&reader, "options");
        size_t target = i;
        if (json_reader_end(&reader) != 0 || put_disk(disks, &target, size, options, err) != 0) {
            json_decref(disks);
            json_decref(whole);
            return NULL;
        }
        ret_wanted->places[target] = place;
    }
    (void)json_object_set_new(whole, "disks", disks);
    (void)json_object_set_new(whole, "start", json_false());
    return whole;
}

static void begun(struct api_call *call, uint64_t result_id)
{
    answer(call, 201, result_id);
}

static void propose_new(struct api_call *call, Drover__VmSpec *spec, Drover__ImportSource *from,
                        const struct wanted *wanted)
{
    struct error err = {0};
    struct api_new_disks new_disks;
    if (api_disks_of(call, NULL, spec, &new_disks, &err) != 0) {
        api_fail_err(call, &err);
        return;
    }
    for (size_t i = 0; i < new_disks.count; i++) {
        uint32_t vm_disk = new_disks.orders[i].vm_disk;
        new_disks.orders[i].import_place = vm_disk != 0 ? wanted->places[vm_disk - 1] : 0;
    }
    for (size_t i = 0; from->only_host_id != 0 && i < new_disks.count; i++) {
        Drover__DiskCreate *disk = &new_disks.orders[i];
        const Drover__PoolRecord *pool = NULL;
        if (disk->vm_disk != 0 && pool_resolve(cluster_state_view(api_state(call)), disk->pool, &pool, &err) == 0 &&
            !pool_is_shared(pool)) {
            disk->host_ids = &from->only_host_id;
            disk->n_host_ids = 1;
            break; /* the others are beside it */
        }
    }
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__VmCreate create = DROVER__VM_CREATE__INIT;
    create.spec = spec;
    create.new_disks = new_disks.list;
    create.n_new_disks = new_disks.count;
    create.wanted = DROVER__VM_WANTED__VM_WANTED_STOPPED;
    create.import = from;
    command.what_case = DROVER__COMMAND__WHAT_VM_CREATE;
    command.vm_create = &create;
    api_propose(call, &command, begun);
}

static uint64_t host_named(const struct api_call *call, const char *name)
{
    const Drover__ClusterState *record = cluster_state_view(api_state(call));
    for (size_t i = 0; i < record->n_hosts; i++) {
        if (strcmp(record->hosts[i]->name, name) == 0) {
            return record->hosts[i]->host_id;
        }
    }
    return 0;
}

void api_import_begin(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    struct wanted wanted = {.places = {0}};
    Drover__ImportSource from = DROVER__IMPORT_SOURCE__INIT;
    Drover__VmSpec *spec = NULL;
    bool start = false;
    json_reader_init(&reader, call->body, "", &err);
    json_reader_require(&reader, "from");
    json_reader_require(&reader, "id");
    json_reader_require(&reader, "spec");
    json_reader_require(&reader, "disks");
    from.source = (char *)(uintptr_t)json_reader_text(&reader, "from", ""); /* only packed from, as the next */
    from.source_vm = (char *)(uintptr_t)json_reader_text(&reader, "id", "");
    from.user = (char *)(uintptr_t)json_reader_text(&reader, "user", "");
    from.password = (char *)(uintptr_t)json_reader_text(&reader, "password", "");
    from.limit_kib = (uint32_t)((json_reader_size(&reader, "limit", true) + KIB - 1) / KIB);
    from.begin_unix_ms = json_reader_number(&reader, "begin_unix_ms", 0, INT64_MAX, 0);
    from.one_step = json_reader_bool(&reader, "one_step", false);
    const char *host = json_reader_text(&reader, "node", "");
    const json_t *disks = json_reader_array(&reader, "disks", LIMIT_VM_DISKS);
    const json_t *described = json_reader_object(&reader, "spec");
    int rv = json_reader_end(&reader);
    if (rv == 0 && from.source[0] == '/') {
        from.only_host_id = host_named(call, host);
        rv = from.only_host_id == 0 ? error_refuse(&err, DROVER_EBADINPUT, "import_host_missing",
                                                   "node: specify the host that has the directory")
                                    : 0;
    }
    if (rv == 0 && json_is_true(json_object_get(described, "container"))) {
        rv = error_refuse(&err, DROVER_EBADINPUT, "import_of_container",
                          "cannot import a container by copying its disks; run 'drover import start' on the host that "
                          "has its vzdump archive");
    }
    json_t *whole = rv == 0 ? read_disks(disks, described, &wanted, &err) : NULL;
    rv = rv == 0 && whole == NULL ? err.code : rv;
    rv = rv != 0 ? rv : json_vm_spec_read(whole, NULL, &spec, &start, &err);
    rv = rv != 0 ? rv : nic_network_resolve(call, spec, &err);
    json_decref(whole);
    if (rv != 0) {
        json_vm_spec_free(spec);
        api_fail_err(call, &err);
        return;
    }
    propose_new(call, spec, &from, &wanted);
    json_vm_spec_free(spec);
}

/* ---- finished, undone, cancelled, kept ------------------------------------------------- */

static Drover__ImportOrder order_of(const struct api_call *call)
{
    static const struct {
        const char *action;
        Drover__ImportOrder order;
    } rows[] = {{"finish", DROVER__IMPORT_ORDER__IMPORT_ORDER_FINISH},
                {"undo", DROVER__IMPORT_ORDER__IMPORT_ORDER_UNDO},
                {"keep", DROVER__IMPORT_ORDER__IMPORT_ORDER_KEEP}};
    for (size_t i = 0; call->segment_count > 2 && i < sizeof(rows) / sizeof(rows[0]); i++) {
        if (strcmp(call->segments[2], rows[i].action) == 0) {
            return rows[i].order;
        }
    }
    return DROVER__IMPORT_ORDER__IMPORT_ORDER_CANCEL;
}

void api_import_order(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__ImportSet order = DROVER__IMPORT_SET__INIT;
    order.order = order_of(call);
    json_reader_init(&reader, call->body, "", &err);
    if (order.order == DROVER__IMPORT_ORDER__IMPORT_ORDER_FINISH) {
        order.at_unix_ms = json_reader_number(&reader, "at_unix_ms", 0, INT64_MAX, 0);
    }
    if (order.order == DROVER__IMPORT_ORDER__IMPORT_ORDER_FINISH ||
        order.order == DROVER__IMPORT_ORDER__IMPORT_ORDER_UNDO) {
        order.user = (char *)(uintptr_t)json_reader_text(&reader, "user", ""); /* only packed from, as the next */
        order.password = (char *)(uintptr_t)json_reader_text(&reader, "password", "");
    }
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return;
    }
    const Drover__VmRecord *vm = cluster_state_vm_by_name(api_state(call), call->segments[1]);
    if (vm == NULL) {
        api_refuse(call, DROVER_ENOTFOUND, "vm_not_found", "no such VM: 'drover import status' lists the imports");
        return;
    }
    order.vm_id = vm->vm_id;
    command.what_case = DROVER__COMMAND__WHAT_IMPORT_SET;
    command.import_set = &order;
    api_propose(call, &command, api_import_answer);
}
