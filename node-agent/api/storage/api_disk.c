/* SPDX-License-Identifier: Apache-2.0 */
/* /disks: the disks of the cluster's. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/id.h"
#include "consensus/commands/storage/move_source.h"
#include "consensus/events/reason.h"
#include "consensus/placement/disk_capacity.h"
#include "consensus/placement/replicas/replica_change.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/image/image.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/pool/pool_condition.h"
#include "consensus/state/pool/pool_usage.h"
#include "consensus/state/pool/shared.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/disk_health.h"
#include "consensus/state/storage/disk_location.h"
#include "node-agent/api/auth/api_permissions.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_list.h"
#include "node-agent/api/core/api_route.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/json/json_cache.h"
#include "node-agent/api/json/json_lost.h"
#include "node-agent/api/json/json_move.h"
#include "node-agent/api/json/json_reader.h"
#include "node-agent/api/storage/api_disk.h"
#include "node-agent/api/storage/storage_handlers.h"

/* ---- shown ------------------------------------------------------------------------- */

/* For an added pool. False: the copy does not wait for space there. */
static bool tell_no_space(const Drover__ClusterState *record, const Drover__DiskRecord *disk, char ret_why[ERROR_TEXT_SIZE])
{
    bool waits = disk->pool_id != POOL_BUILTIN_ID && pool_usage_holds_copy(record, disk);
    if (waits) {
        (void)snprintf(ret_why, ERROR_TEXT_SIZE, "waiting for space in pool '%s': add space, or delete or move other disks there",
                       pool_of_disk(record, disk)->name);
    }
    return waits;
}

/* Why it goes on no further; "": it does. */
static void tell_import(const struct cluster_state *state, const Drover__DiskRecord *disk, char ret_why[ERROR_TEXT_SIZE])
{
    const Drover__ClusterState *record = cluster_state_view(state);
    const Drover__ImageRecord *image = image_find(record, disk->image_id);
    const Drover__HostRecord *full = disk_full_host(record, disk);
    if (tell_no_space(record, disk, ret_why)) {
        return;
    }
    if (full != NULL) {
        (void)snprintf(ret_why, ERROR_TEXT_SIZE,
                       "the storage of host %s is full: the import is waiting for space. Add a device (drover storage "
                       "add %s DEVICE), or delete or move other disks there",
                       full->name, full->name);
    } else if (image != NULL && disk->task != NULL) {
        (void)image_tell_missing(record, image, disk->task->host_id, ret_why, ERROR_TEXT_SIZE);
    }
}

static bool tell_shared(const Drover__ClusterState *record, const Drover__DiskRecord *disk, char ret_why[ERROR_TEXT_SIZE])
{
    const Drover__PoolRecord *pool = pool_of_disk(record, disk);
    bool reached = shared_pool_first_host(record, pool, 0) != 0;
    if (!reached || shared_pool_is_full(record, pool)) {
        (void)snprintf(ret_why, ERROR_TEXT_SIZE, "its pool is %s: see 'drover pool show %s'",
                       reached ? "full" : "unreachable", pool->name);
    } else {
        (void)snprintf(ret_why, ERROR_TEXT_SIZE, "%s", disk->shared->problem);
    }
    return ret_why[0] != '\0';
}

/* In one word, and why it is not "ready". */
static const char *disk_text(const struct cluster_state *state, const Drover__DiskRecord *disk,
                             char ret_why[ERROR_TEXT_SIZE])
{
    const struct disk_health health = disk_health_of(cluster_state_view(state), disk);
    bool lost = health.state == DISK_HEALTH_LOST;
    ret_why[0] = '\0';
    bool impaired = disk->shared != NULL && tell_shared(cluster_state_view(state), disk, ret_why);
    if (disk->removing) {
        return "removing";
    }
    if (health.state == DISK_HEALTH_CREATING) {
        return "making";
    }
    if (disk->fault[0] != '\0') {
        (void)snprintf(ret_why, ERROR_TEXT_SIZE, "cannot create the disk from its %s: %s",
                       disk->backup != NULL ? "backup"
                       : disk->receiving    ? "data"
                       : disk->importing    ? "source VM"
                                            : "image",
                       REASON_TEXT(disk, fault));
        return "failed";
    }
    if (disk->backup != NULL && !lost) {
        (void)tell_no_space(cluster_state_view(state), disk, ret_why); /* the state is the same */
        return "restoring";
    }
    if (disk->importing && !lost) {
        (void)snprintf(ret_why, ERROR_TEXT_SIZE, "its VM is being imported: see 'drover import status'");
        return "importing";
    }
    if ((disk->image_id != 0 || disk->receiving) && !lost) {
        tell_import(state, disk, ret_why);
        return "importing";
    }
    if (lost) {
        (void)snprintf(ret_why, ERROR_TEXT_SIZE,
                       "no replica is in sync: start the host that had the latest data, or choose a replica ('drover "
                       "disk choose-replica %s --copy-of NODE')",
                       disk->name);
        return "lost";
    }
    if (health.state == DISK_HEALTH_LOST_BLOCKS) {
        (void)snprintf(ret_why, ERROR_TEXT_SIZE, "%s has lost blocks, which cannot be read",
                       disk->lost != NULL ? "the disk" : "a snapshot of the disk");
        return "degraded";
    }
    if (health.state == DISK_HEALTH_STORAGE_FAILED) {
        (void)snprintf(ret_why, ERROR_TEXT_SIZE,
                       "it has a replica on host '%s', whose storage is unavailable: see 'drover storage list'",
                       disk_unsound_host(cluster_state_view(state), disk)->name);
        return "degraded";
    }
    if (health.state == DISK_HEALTH_READY) {
        return impaired ? "degraded" : "ready";
    }
    if (move_source_is_stalled(disk)) {
        (void)snprintf(ret_why, ERROR_TEXT_SIZE, "%s", REASON_SHOWN(REASON(RESYNC_STALLED)));
    } else if (health.lacking >= 0) {
        const struct disk_location lacks = disk_location_at(disk, (size_t)health.lacking);
        (void)snprintf(ret_why, ERROR_TEXT_SIZE, "the replica on host '%s' %s%s%s",
                       json_host_name(state, lacks.host_id), disk_location_problem(disk, (size_t)health.lacking),
                       lacks.why[0] != '\0' ? ": " : "", REASON_TEXT(&lacks, why));
    } else {
        (void)snprintf(ret_why, ERROR_TEXT_SIZE,
                       "the disk has only one replica: add another with 'drover disk move %s --to NODE'",
                       disk->name);
    }
    return "degraded";
}

static json_t *location_json(const struct api_call *call, const Drover__DiskRecord *disk, size_t index)
{
    const struct disk_location location = disk_location_at(disk, index);
    static const Drover__DiskStatus nothing = DROVER__DISK_STATUS__INIT;
    const struct api_core *core = call->core;
    const Drover__HostRecord *host = cluster_state_host(api_state(call), location.host_id);
    bool fenced = host != NULL && host->state == DROVER__HOST_STATE__HOST_STATE_DEAD;
    const Drover__DiskStatus *seen =
        !fenced && api_self_of(call).leads && core->backend->disk_observed != NULL
            ? core->backend->disk_observed(core->owner, disk->disk_id, location.host_id)
            : NULL;
    const Drover__DiskStatus *shown = seen != NULL ? seen : &nothing;
    return json_pack("{s:s?, s:s, s:b, s:o, s:I, s:b, s:I, s:I, s:I, s:o, s:b, s:s}", "host",
                     json_host_name(api_state(call), location.host_id), "state", location.state, "half_filled",
                     location.inconsistent, "why", json_text(REASON_TEXT(&location, why)), "since_unix_ms",
                     (json_int_t)location.since_unix_ms, "seen", seen != NULL, "behind_bytes",
                     (json_int_t)shown->behind_bytes, "bytes_per_second", (json_int_t)shown->rate, "used_bytes",
                     (json_int_t)shown->used_bytes, "text", json_text(shown->text), "kept", location.kept, "why_code",
                     REASON_CODE(&location, why));
}

/* Both copies, with each other. */
static json_t *compared_json(const struct api_call *call, const Drover__DiskRecord *disk)
{
    const struct api_core *core = call->core;
    uint32_t permille = 0;
    for (size_t i = 0; i < disk_host_count(disk); i++) {
        const Drover__DiskStatus *seen =
            api_self_of(call).leads && core->backend->disk_observed != NULL
                ? core->backend->disk_observed(core->owner, disk->disk_id, disk_host_id(disk, i))
                : NULL;
        permille = seen != NULL && seen->verified_permille > permille ? seen->verified_permille : permille;
    }
    return json_pack("{s:I, s:I, s:b, s:i}", "unix_ms", (json_int_t)disk->verified_unix_ms,
                     "differs_bytes", (json_int_t)disk->differs_bytes, "under_way",
                     disk->verify_index != 0, "percent", (int)permille / 10);
}

/* `text` contains the disk's fault, if it has one. */
static json_t *fault_json(const struct api_call *call, const Drover__DiskRecord *disk, const char *text)
{
    return json_text(disk->backup != NULL && disk->fault[0] != '\0' ? api_permissions_backup_text(call, text) : text);
}

/* What a host does with it in place of a VM; NULL: nothing, and nothing is to come. */
static json_t *task_json(const struct api_call *call, const Drover__DiskRecord *disk)
{
    const struct api_core *core = call->core;
    const Drover__DiskTask *task = disk->task;
    if (task == NULL && !disk_is_unfilled(disk)) {
        return json_null();
    }
    const Drover__DiskStatus *seen =
        task != NULL && api_self_of(call).leads && core->backend->disk_observed != NULL
            ? core->backend->disk_observed(core->owner, disk->disk_id, task->host_id)
            : NULL;
    bool exports = task != NULL && task->kind == DROVER__DISK_TASK_KIND__DISK_TASK_KIND_EXPORT;
    bool moves = disk->move_task_id != 0 || (task != NULL && task->kind == DROVER__DISK_TASK_KIND__DISK_TASK_KIND_MOVE);
    return json_pack("{s:s, s:s?, s:i, s:o}", "kind",
                     exports                ? "export"
                     : moves                ? "move"
                     : disk->backup != NULL ? "restore"
                                            : "import",
                     "host", task != NULL ? json_host_name(api_state(call), task->host_id) : NULL, "permille",
                     seen != NULL ? (int)seen->task_permille : 0, "error",
                     fault_json(call, disk, REASON_TEXT(disk, fault)));
}

static json_t *disk_json(const struct api_call *call, const Drover__DiskRecord *disk)
{
    const struct cluster_state *state = api_state(call);
    const Drover__VmRecord *vm = disk->vm_id != 0 ? cluster_state_vm(state, disk->vm_id) : NULL;
    char why[ERROR_TEXT_SIZE], size[JSON_SIZE_TEXT_SIZE];
    json_t *copies = json_array();
    for (size_t i = 0; i < disk_host_count(disk); i++) {
        (void)json_array_append_new(copies, location_json(call, disk, i));
    }
    json_size_text(disk->size_bytes, size);
    json_t *compared = compared_json(call, disk);
    const char *text = disk_text(state, disk, why);
    json_t *object = json_pack("{s:s, s:I, s:s, s:s, s:o, s:s?, s:i, s:o, s:I, s:s, s:o, s:o, s:o, s:b, s:b}", "name", disk->name, "id",
                     (json_int_t)disk->disk_id, "size", size, "state", text, "reason",
                     fault_json(call, disk, why), "vm", vm != NULL ? vm->spec->name : NULL, "copies_wanted",
                     (int)replica_change_wanted(disk), "copies", copies, "created_unix_ms",
                     (json_int_t)disk->created_unix_ms, "uid", disk->uid, "compared", compared, "task",
                     task_json(call, disk), "replica_move", json_move(disk, state), "make_before_break",
                     replica_change_can_move(state, disk, vm), "container", disk->container);
    const Drover__VmStatus *status = vm != NULL ? api_vm_seen(call, vm).status : NULL;
    (void)json_object_update_new(object, json_cache_of_disk(cluster_state_view(state), disk, vm, status));
    (void)json_object_set_new(object, "pool", json_string(pool_of_disk(cluster_state_view(state), disk)->name));
    return json_lost_add_disk(object, cluster_state_view(state), disk);
}

static int by_name(const void *left, const void *right)
{
    const Drover__DiskRecord *const *one = left;
    const Drover__DiskRecord *const *other = right;
    return strcmp((*one)->name, (*other)->name);
}

static bool has_copy_on(const json_t *disk, const char *host)
{
    size_t i = 0;
    const json_t *copy = NULL;
    json_array_foreach(json_object_get(disk, "copies"), i, copy) {
        const char *name = json_string_value(json_object_get(copy, "host"));
        if (name != NULL && strcmp(name, host) == 0) {
            return true;
        }
    }
    return false;
}

static json_t *list_entry(const struct api_call *call, uint64_t disk_id)
{
    const Drover__DiskRecord *disk = disk_find(cluster_state_view(api_state(call)), disk_id);
    json_t *object = disk == NULL || !api_permissions_sees(call, disk->vm_id) ? NULL : disk_json(call, disk);
    char host[LIMIT_NAME_SIZE + 1];
    if (object != NULL && (!api_query_fits(call, object) ||
                           (api_query_get(call, "host", host, sizeof(host)) && host[0] != '\0' && !has_copy_on(object, host)))) {
        json_decref(object);
        return NULL;
    }
    return object;
}

static json_t *list_rest(const struct api_call *call, bool more, bool stale)
{
    (void)call;
    (void)more;
    return json_pack("{s:b}", "stale", (int)stale);
}

void api_disk_list(struct api_call *call)
{
    static const struct api_list_kind kind = {.name = "disks", .entry = list_entry, .rest = list_rest};
    const Drover__ClusterState *view = cluster_state_view(api_state(call));
    const Drover__DiskRecord **disks = malloc((view->n_disks + 1) * sizeof(const Drover__DiskRecord *));
    uint64_t *ids = disks == NULL ? NULL : malloc((view->n_disks + 1) * sizeof(*ids));
    size_t count = 0;
    for (size_t i = 0; ids != NULL && i < view->n_disks; i++) {
        if (view->disks[i]->bin_id == 0 || view->disks[i]->removing) {
            disks[count++] = view->disks[i];
        }
    }
    if (count > 0) {
        qsort(disks, count, sizeof(const Drover__DiskRecord *), by_name);
    }
    for (size_t i = 0; i < count; i++) {
        ids[i] = disks[i]->disk_id;
    }
    free(disks);
    api_list_answer(call, &kind, ids, count, 0);
}

static void answer(struct api_call *call, unsigned status)
{
    const Drover__DiskRecord *disk =
        disk_find(cluster_state_view(api_state(call)), call->subject_id);
    if (disk == NULL || !api_permissions_sees(call, disk->vm_id)) {
        api_refuse(call, DROVER_ENOTFOUND, "disk_not_found", "the disk has just been deleted");
    } else {
        api_finish(call, status, disk_json(call, disk));
    }
}

void api_disk_answer(struct api_call *call, uint64_t result_id)
{
    (void)result_id;
    answer(call, 200);
}

void api_disk_created(struct api_call *call, uint64_t result_id)
{
    call->subject_id = result_id;
    answer(call, 201);
}

void api_disk_deleted(struct api_call *call, uint64_t result_id)
{
    (void)result_id;
    api_finish(call, 200,
               json_pack("{s:s, s:I, s:s}", "name", call->segments[1], "id",
                         (json_int_t)call->subject_id, "state", "deleted"));
}

/* The disk that the path names becomes the call's subject; NULL: there is none, which was answered. */
static const Drover__DiskRecord *named(struct api_call *call)
{
    const Drover__DiskRecord *disk =
        disk_find_name(cluster_state_view(api_state(call)), call->segments[1]);
    if (disk == NULL) {
        api_refuse(call, DROVER_ENOTFOUND, "disk_not_found", "no such disk: see 'drover disk list'");
    } else {
        call->subject_id = disk->disk_id;
    }
    return disk;
}

void api_disk_show(struct api_call *call)
{
    if (named(call) != NULL) {
        answer(call, 200);
    }
}

/* ---- made -------------------------------------------------------------------------- */

/* The hosts of "n1,n2"; false with the reason in `err`. */
static bool read_hosts(const struct api_call *call, const char *text,
                       uint64_t ret_ids[DISK_COPIES_MAX], size_t *ret_count, struct error *err)
{
    *ret_count = 0;
    while (text[0] != '\0') {
        char name[LIMIT_NAME_SIZE];
        size_t size = strcspn(text, ",");
        (void)snprintf(name, sizeof(name), "%.*s", (int)size, text);
        const Drover__HostRecord *host = cluster_state_host_by_name(api_state(call), name);
        if (host == NULL || *ret_count == DISK_COPIES_MAX) {
            (void)error_refuse_field(
                err, host == NULL ? DROVER_ENOTFOUND : DROVER_EBADINPUT,
                host == NULL ? "replica_host_not_found" : "replica_limit", host == NULL ? "hosts,host,to,from" : "",
                host == NULL ? "host '%s{host}' does not exist: see 'drover node list'"
                             : "a disk can have at most two replicas: remove host '%s' from the list",
                name);
            return false;
        }
        ret_ids[(*ret_count)++] = host->host_id;
        text += size + (text[size] == ',');
    }
    return true;
}

int api_disk_order(Drover__DiskCreate *order, struct api_disk_names *names)
{
    char random[ID_TEXT_SIZE];
    int rv = id_random_text(random);
    rv = rv != 0 ? rv : id_random_text(names->secret);
    drover__disk_create__init(order);
    (void)snprintf(names->uid, sizeof(names->uid), "%.16s", random);
    order->uid = names->uid;
    order->secret = names->secret;
    return rv;
}

void api_disk_create(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    struct api_disk_names names;
    uint64_t host_ids[DISK_COPIES_MAX];
    Drover__DiskCreate order;
    int rv = api_disk_order(&order, &names);
    api_reader_init(&reader, call, &err);
    json_reader_require(&reader, "name");
    order.image = (char *)(uintptr_t)json_reader_text(&reader, "image", "");
    if (order.image[0] == '\0') {
        json_reader_require(&reader, "size");
    }
    order.name = (char *)(uintptr_t)json_reader_text(&reader, "name", "");
    order.size_bytes = json_reader_size(&reader, "size", false);
    order.copies = (uint32_t)json_reader_number(&reader, "copies", 0, DISK_COPIES_MAX, 0);
    const char *hosts = json_reader_text(&reader, "hosts", "");
    order.receive = json_reader_bool(&reader, "receive", false);
    order.container = json_reader_bool(&reader, "container", false);
    order.pool = (char *)(uintptr_t)json_reader_text(&reader, "pool", "");
    const char *cache = json_reader_text(&reader, "cache", "auto");
    if (json_reader_end(&reader) != 0 || json_cache_read_mode(cache, &order.cache, &err) != 0 ||
        !read_hosts(call, hosts, host_ids, &order.n_host_ids, &err)) {
        api_fail_err(call, &err);
        return;
    }
    if (rv != 0) {
        api_refuse(call, rv, "random_unavailable", "cannot generate random numbers");
        return;
    }
    order.host_ids = host_ids;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_DISK_CREATE;
    command.disk_create = &order;
    api_propose(call, &command, api_disk_created);
}

/* Whether a new disk would be refused for want of room: asked before hours of data are sent for it. */
void api_disk_room(struct api_call *call)
{
    struct error err = {0};
    struct disk_capacity room;
    char names[2 * LIMIT_NAME_SIZE] = "", why[240] = "", size[DISK_SIZE_TEXT_SIZE];
    uint64_t bytes = 0, copies = 0, host_ids[DISK_COPIES_MAX], chosen[DISK_COPIES_MAX];
    size_t count = 0;
    int rv = api_query_number(call, "bytes", INT64_MAX, &bytes, &err);
    rv = rv != 0 ? rv : api_query_number(call, "copies", DISK_COPIES_MAX, &copies, &err);
    (void)api_query_get(call, "hosts", names, sizeof(names));
    char pool_name[LIMIT_NAME_SIZE] = "";
    const Drover__PoolRecord *pool = NULL;
    (void)api_query_get(call, "pool", pool_name, sizeof(pool_name));
    rv = rv != 0 ? rv : pool_resolve(cluster_state_view(api_state(call)), pool_name, &pool, &err);
    rv = rv != 0 ? rv : pool_condition_check_devices(cluster_state_view(api_state(call)), pool, &err);
    if (rv != 0 || !read_hosts(call, names, host_ids, &count, &err)) {
        api_fail_err(call, &err);
        return;
    }
    (void)disk_capacity_size_text(bytes, size);
    disk_capacity_init(&room, cluster_state_view(api_state(call)));
    room.pool_id = pool->pool_id;
    if (pool_usage_spare_bytes(room.record, pool) == 0) {
        rv = error_refuse(&err, DROVER_ENOCAPACITY, "storage_insufficient",
                          "pool '%s' is nearly full: add space, or choose another pool", pool->name);
    }
    for (size_t i = 0; rv == 0 && !pool_is_shared(pool) && i < count; i++) {
        if (!disk_capacity_fits(&room, host_ids[i], bytes, why, sizeof(why))) {
            rv = error_refuse(&err, DROVER_ENOCAPACITY, "host_unfit_for_disk",
                              "cannot place a disk of %s on host '%s{host}', which %s: choose another host", size,
                              json_host_name(api_state(call), host_ids[i]), why);
        }
        disk_capacity_leave_out(&room, host_ids[i]);
    }
    unsigned least = pool_is_shared(pool) ? 0 : copies == 0 ? 1 : (unsigned)copies;
    count += rv == 0 && count < least ? disk_capacity_choose(&room, bytes, least - (unsigned)count, chosen) : 0;
    if (rv == 0 && count < least) {
        disk_capacity_why(&room, bytes, why, sizeof(why));
        rv = error_refuse(&err, DROVER_ENOCAPACITY, "storage_insufficient", "%s can store a disk of %s%s: %s",
                          count == 0 ? "no host" : "only one host", size,
                          count == 0 ? "" : " (use '--copies 1' for a single replica)", why);
    }
    if (rv != 0) {
        api_fail_err(call, &err);
    } else {
        api_finish(call, 200, json_pack("{s:b}", "fits", true));
    }
}

void api_disk_delete(struct api_call *call)
{
    const Drover__DiskRecord *disk = named(call);
    if (disk == NULL) {
        return;
    }
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__DiskDelete order = DROVER__DISK_DELETE__INIT;
    order.disk_id = disk->disk_id;
    command.what_case = DROVER__COMMAND__WHAT_DISK_DELETE;
    command.disk_delete = &order;
    api_propose(call, &command, api_disk_deleted);
}

void api_disk_grow(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    Drover__DiskGrow order = DROVER__DISK_GROW__INIT;
    api_reader_init(&reader, call, &err);
    json_reader_require(&reader, "size");
    order.size_bytes = json_reader_size(&reader, "size", false);
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return;
    }
    const Drover__DiskRecord *disk = named(call);
    if (disk == NULL) {
        return;
    }
    order.disk_id = disk->disk_id;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_DISK_GROW;
    command.disk_grow = &order;
    api_propose(call, &command, api_disk_answer);
}

void api_disk_set(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__DiskSet order = DROVER__DISK_SET__INIT;
    api_reader_init(&reader, call, &err);
    json_reader_require(&reader, "cache");
    const char *cache = json_reader_text(&reader, "cache", "");
    if (json_reader_end(&reader) != 0 || json_cache_read_mode(cache, &order.cache, &err) != 0) {
        api_fail_err(call, &err);
    } else if (named(call) != NULL) {
        order.disk_id = call->subject_id;
        command.what_case = DROVER__COMMAND__WHAT_DISK_SET;
        command.disk_set = &order;
        api_propose(call, &command, api_disk_answer);
    }
}

/* ---- where its copies are ---------------------------------------------------------- */

static void propose_place(struct api_call *call, const Drover__DiskRecord *disk,
                          uint64_t add_host_id, uint64_t drop_host_id)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__DiskPlace order = DROVER__DISK_PLACE__INIT;
    order.disk_id = disk->disk_id;
    order.add_host_id = add_host_id;
    order.drop_host_id = drop_host_id;
    command.what_case = DROVER__COMMAND__WHAT_DISK_PLACE;
    command.disk_place = &order;
    Drover__ReplicaMove move = DROVER__REPLICA_MOVE__INIT;
    move.disk_id = disk->disk_id;
    move.from_host_id = drop_host_id;
    move.to_host_id = add_host_id;
    if (replica_change_is_move(api_state(call), disk, &move)) {
        command.what_case = DROVER__COMMAND__WHAT_REPLICA_MOVE;
        command.replica_move = &move;
    }
    api_propose(call, &command, api_disk_answer);
}

static const Drover__HostRecord *find_host(const struct api_call *call, const char *field, const char *name,
                                           struct error *err)
{
    const Drover__HostRecord *host = cluster_state_host_by_name(api_state(call), name);
    if (host == NULL) {
        (void)error_blame(err,
                          error_refuse_field(err, DROVER_ENOTFOUND, "replica_host_not_found", "hosts,host,to,from",
                                             "host '%.63s{host}' does not exist: see 'drover node list'", name),
                          field);
    }
    return host;
}

void api_disk_move(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    api_reader_init(&reader, call, &err);
    json_reader_require(&reader, "to");
    const char *to = json_reader_text(&reader, "to", "");
    const char *from = json_reader_text(&reader, "from", "");
    int rv = json_reader_end(&reader);
    const Drover__HostRecord *target = rv == 0 ? find_host(call, "to", to, &err) : NULL;
    const Drover__HostRecord *source =
        target != NULL && from[0] != '\0' ? find_host(call, "from", from, &err) : NULL;
    if (target == NULL || (from[0] != '\0' && source == NULL)) {
        api_fail_err(call, &err);
        return;
    }
    const Drover__DiskRecord *disk = named(call);
    if (disk != NULL) {
        propose_place(call, disk, target->host_id,
                      source != NULL ? source->host_id : replica_change_spare_host(api_state(call), disk));
    }
}

void api_disk_copies(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    api_reader_init(&reader, call, &err);
    json_reader_require(&reader, "copies");
    uint64_t copies = json_reader_number(&reader, "copies", 1, DISK_COPIES_MAX, 1);
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return;
    }
    const Drover__DiskRecord *disk = named(call);
    if (disk == NULL) {
        return;
    }
    unsigned count = replica_change_count(disk);
    uint64_t host_id = count < copies ? replica_change_new_host(cluster_state_view(api_state(call)), disk) : 0;
    if (disk->shared != NULL) {
        propose_place(call, disk, 0, 0); /* which is refused with the reason */
    } else if (replica_change_adds_second(disk) && copies == 1) {
        Drover__Command command = DROVER__COMMAND__INIT;
        Drover__ReplicaMoveCancel cancel = DROVER__REPLICA_MOVE_CANCEL__INIT;
        cancel.disk_id = disk->disk_id;
        cancel.move_index = disk->move->run->index;
        command.what_case = DROVER__COMMAND__WHAT_REPLICA_MOVE_CANCEL;
        command.replica_move_cancel = &cancel;
        api_propose(call, &command, api_disk_answer);
    } else if (replica_change_adds_second(disk) || count == copies) {
        answer(call, 200);
    } else if (count > copies) {
        propose_place(call, disk, 0, replica_change_spare_host(api_state(call), disk));
    } else if (host_id == 0) {
        api_refuse(call, DROVER_ENOCAPACITY, "storage_insufficient",
                   "no other host has enough free space for a replica: see 'drover storage list'");
    } else {
        propose_place(call, disk, host_id, 0);
    }
}

void api_disk_use(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    api_reader_init(&reader, call, &err);
    json_reader_require(&reader, "host");
    const char *name = json_reader_text(&reader, "host", "");
    bool half_filled = json_reader_bool(&reader, "half_filled", false);
    int rv = json_reader_end(&reader);
    const Drover__HostRecord *host = rv == 0 ? find_host(call, "host", name, &err) : NULL;
    if (host == NULL) {
        api_fail_err(call, &err);
        return;
    }
    const Drover__DiskRecord *disk = named(call);
    if (disk == NULL) {
        return;
    }
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__DiskUse order = DROVER__DISK_USE__INIT;
    order.disk_id = disk->disk_id;
    order.host_id = host->host_id;
    order.half_filled = half_filled;
    command.what_case = DROVER__COMMAND__WHAT_DISK_USE;
    command.disk_use = &order;
    api_propose(call, &command, api_disk_answer);
}

/* ---- are they alike? --------------------------------------------------------------- */

void api_disk_verify(struct api_call *call)
{
    const Drover__DiskRecord *disk = named(call);
    if (disk == NULL) {
        return;
    }
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__DiskVerify order = DROVER__DISK_VERIFY__INIT;
    order.disk_id = disk->disk_id;
    command.what_case = DROVER__COMMAND__WHAT_DISK_VERIFY;
    command.disk_verify = &order;
    api_propose(call, &command, api_disk_answer);
}

void api_disk_mend(struct api_call *call)
{
    const Drover__DiskRecord *disk = named(call);
    if (disk == NULL) {
        return;
    }
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__DiskMend order = DROVER__DISK_MEND__INIT;
    order.disk_id = disk->disk_id;
    command.what_case = DROVER__COMMAND__WHAT_DISK_MEND;
    command.disk_mend = &order;
    api_propose(call, &command, api_disk_answer);
}

/* ---- lost blocks ------------------------------------------------------------------- */

/* Ends the reader, and finds the disk and the host (NULL: none). False: the call has been answered. */
static bool find_replica(struct api_call *call, struct json_reader *reader, const char *name, uint64_t *ret_host_id,
                         struct error *err)
{
    int rv = json_reader_end(reader);
    const Drover__HostRecord *host = rv == 0 && name != NULL ? find_host(call, "host", name, err) : NULL;
    if (rv != 0 || (name != NULL && host == NULL)) {
        api_fail_err(call, err);
        return false;
    }
    *ret_host_id = host != NULL ? host->host_id : 0;
    return named(call) != NULL;
}

void api_disk_recover_blocks(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    Drover__DiskBlocksRecover order = DROVER__DISK_BLOCKS_RECOVER__INIT;
    api_reader_init(&reader, call, &err);
    const char *name = json_reader_text(&reader, "host", "");
    order.zeros = json_reader_bool(&reader, "zeros", false);
    if (!find_replica(call, &reader, name[0] != '\0' ? name : NULL, &order.host_id, &err)) {
        return;
    }
    if (order.zeros == (order.host_id != 0)) {
        api_refuse(call, DROVER_EBADINPUT, "block_source_invalid",
                   "specify either 'host', which has a kept replica, or 'zeros'");
        return;
    }
    Drover__Command command = DROVER__COMMAND__INIT;
    order.disk_id = call->subject_id;
    command.what_case = DROVER__COMMAND__WHAT_DISK_BLOCKS_RECOVER;
    command.disk_blocks_recover = &order;
    api_propose(call, &command, api_disk_answer);
}

void api_disk_release_replica(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    Drover__DiskRelease order = DROVER__DISK_RELEASE__INIT;
    api_reader_init(&reader, call, &err);
    json_reader_require(&reader, "host");
    if (!find_replica(call, &reader, json_reader_text(&reader, "host", ""), &order.host_id, &err)) {
        return;
    }
    Drover__Command command = DROVER__COMMAND__INIT;
    order.disk_id = call->subject_id;
    command.what_case = DROVER__COMMAND__WHAT_DISK_RELEASE;
    command.disk_release = &order;
    api_propose(call, &command, api_disk_answer);
}
