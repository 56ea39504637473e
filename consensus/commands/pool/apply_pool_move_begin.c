/* SPDX-License-Identifier: Apache-2.0 */
/* Judges a request for a move between pools, and creates its task and its target disks. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/pool/apply_pool_move.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/step/step_disk.h"
#include "consensus/commands/step/step_task_record.h"
#include "consensus/commands/storage/apply_disk.h"
#include "consensus/commands/storage/disk_check.h"
#include "consensus/commands/vm/vm_affinity.h"
#include "consensus/placement/disk_capacity.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/pool/pool_move.h"
#include "consensus/state/pool/shared.h"
#include "consensus/state/record.h"
#include "consensus/state/standby/standby.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/disk_health.h"
#include "consensus/state/storage/replica_move.h"
#include "consensus/state/storage/write_cache.h"

/* Borrows from the state. */
struct draft {
    const Drover__PoolMoveBegin *order;
    const Drover__PoolRecord *pool;
    const Drover__VmRecord *vm;        /* NULL: the disk is unattached */
    const Drover__DiskRecord *staying; /* a replicated disk of the VM that does not move; NULL: none */
    uint64_t host_id;
    size_t count;
    Drover__PoolMoveItem items[POOL_MOVE_ITEMS_MAX];
    char device[DISK_DEVICE_SIZE];
};

/* ---- what moves ---- */

static int check_vm(struct apply_step *step, const Drover__VmRecord *vm)
{
    const Drover__TaskRecord *other = pool_move_of_vm(step->record, vm->vm_id);
    if (other != NULL) {
        return step_refuse(step, DROVER_EWRONGSTATE, "task_conflict",
                           "a disk of VM '%s{vm}' is already moving: wait for it (drover task wait %s)", vm->spec->name,
                           TASK_RECORD_ID(other));
    }
    if (vm->owner_host_id != 0 && vm->spec->container) {
        return step_refuse(step, DROVER_EWRONGSTATE, "vm_running",
                           "cannot move the disks of the running container '%s{vm}': shut it down first",
                           vm->spec->name);
    }
    if (task_record_vm_is_busy(step->record, vm) || vm->next_start != NULL || vm->hold != NULL ||
        vm->dependence != NULL || (vm->owner_host_id != 0 && vm->started_epoch != vm->epoch)) {
        return step_refuse(step, DROVER_EWRONGSTATE, "task_conflict",
                           "VM '%s{vm}' is starting, stopping or migrating: move its disks afterwards", vm->spec->name);
    }
    return 0;
}

static int check_managed(struct apply_step *step, const struct draft *draft, const Drover__DiskRecord *disk)
{
    unsigned snapshots = pool_move_snapshot_count(disk, true);
    int rv = disk_check_no_task(step, disk);
    if (rv != 0) {
        return rv;
    }
    if (disk->lost != NULL) {
        return step_refuse(step, DROVER_EWRONGSTATE, "disk_has_lost_blocks",
                           "cannot move disk '%s{disk}': it has lost blocks; replace them first "
                           "('drover disk recover-blocks')",
                           disk->name);
    }
    if (disk_is_being_created(disk) || replica_move_of_disk(disk) != NULL) {
        return step_refuse(step, DROVER_EWRONGSTATE, "disk_not_ready",
                           "disk '%s{disk}' is being created, or a replica of it is moving: try again afterwards",
                           disk->name);
    }
    if (snapshots != 0 && !draft->order->leave_snapshots) {
        return step_refuse(step, DROVER_EWRONGSTATE, "snapshots_left_behind",
                           "disk '%s{disk}' has %u snapshot%s, and snapshots cannot move between pools: add "
                           "--leave-snapshots to leave them with the old disk in the recycle bin",
                           disk->name, snapshots, snapshots == 1 ? "" : "s");
    }
    return 0;
}

static void add(struct draft *draft, uint64_t source_id, char *path, char *name, uint64_t size_bytes)
{
    Drover__PoolMoveItem *item = &draft->items[draft->count++];
    drover__pool_move_item__init(item);
    item->source_id = source_id;
    item->path = path;
    item->name = name;
    item->size_bytes = (size_bytes + DISK_SIZE_STEP - 1) / DISK_SIZE_STEP * DISK_SIZE_STEP;
}

/* Otherwise the variables would tie the VM to the hosts of its old pool. */
static bool follows_first_disk(const struct draft *draft, uint64_t disk_id)
{
    if (draft->vm == NULL || draft->vm->spec->vars_disk_id != disk_id || draft->count == 0) {
        return false;
    }
    Drover__DiskSpec *const *first = draft->vm->spec->disks;
    while ((*first)->cdrom) {
        first++;
    }
    return strcmp((*first)->path, draft->items[0].path) == 0;
}

static int add_managed(struct apply_step *step, struct draft *draft, uint64_t disk_id, char *path)
{
    const Drover__DiskRecord *disk = step_disk(step, disk_id);
    bool named = draft->order->disk_id != 0 ? draft->order->disk_id == disk_id : draft->order->path[0] == '\0';
    if (!(named || follows_first_disk(draft, disk_id)) || disk->pool_id == draft->pool->pool_id) {
        draft->staying = disk_host_count(disk) > 1 ? disk : draft->staying;
        return 0;
    }
    add(draft, disk_id, path, disk->name, disk->size_bytes);
    return check_managed(step, draft, disk);
}

/* Other VMs may share a read-only file, so that moves only by name. */
static int add_path(struct apply_step *step, struct draft *draft, const Drover__DiskSpec *spec)
{
    const Drover__PoolMoveBegin *order = draft->order;
    uint64_t size_bytes = 0;
    if (order->disk_id != 0 || (order->path[0] != '\0' ? strcmp(order->path, spec->path) != 0 : spec->readonly)) {
        return 0;
    }
    for (size_t i = 0; i < draft->vm->n_disks; i++) {
        size_bytes = strcmp(draft->vm->disks[i]->path, spec->path) == 0 ? draft->vm->disks[i]->size_bytes : size_bytes;
    }
    if (spec->key_file[0] != '\0') {
        return step_refuse(step, DROVER_EBADINPUT, "disk_not_movable",
                           "cannot move %.120s: the pool would store it decrypted; convert it with qemu-img first",
                           spec->path);
    }
    if (size_bytes == 0) {
        return step_refuse(
            step, DROVER_EWRONGSTATE, "disk_not_movable",
            "cannot move %.120s: its size is not recorded; start the VM once, or use 'drover disk import'", spec->path);
    }
    add(draft, 0, spec->path, spec->path, size_bytes);
    return 0;
}

static int add_of_vm(struct apply_step *step, struct draft *draft)
{
    const Drover__VmSpec *spec = draft->vm->spec;
    const char *path = draft->order->path;
    long named = pool_move_position(spec, path);
    if (path[0] != '\0' && (named < 0 || spec->disks[named]->disk_id != 0)) {
        return step_refuse(step, DROVER_ENOTFOUND, "disk_not_found",
                           "VM '%s{vm}' has no path disk %.120s: see 'drover vm show %s'", spec->name, path,
                           spec->name);
    }
    if (draft->pool->kind == DROVER__POOL_KIND__POOL_KIND_NFS && standby_vm_unfit(step->record, draft->vm) == NULL &&
        standby_of_vm(step->record, draft->vm->vm_id) != NULL) {
        return step_refuse(step, DROVER_EWRONGSTATE, "pool_unsupported",
                           "VM '%s{vm}' is replicated to a DR site, which an NFS pool does not support: choose another "
                           "pool, or run 'drover vm set %s --no-standby' first",
                           spec->name, spec->name);
    }
    int rv = check_vm(step, draft->vm);
    for (size_t i = 0; rv == 0 && i < spec->n_disks; i++) {
        const Drover__DiskSpec *disk = spec->disks[i];
        size_t count = draft->count;
        if (!disk->cdrom) {
            rv = disk->disk_id != 0 ? add_managed(step, draft, disk->disk_id, disk->path) : add_path(step, draft, disk);
        }
        if (rv == 0 && draft->count > count && (disk->leaves || vm_affinity_is_awaited(draft->vm, disk->since_epoch))) {
            rv = step_refuse(step, DROVER_EWRONGSTATE, "disk_not_ready",
                             "disk '%.120s{disk}' is being attached or detached: try again afterwards",
                             draft->items[count].name);
        }
    }
    return rv != 0 || spec->vars_disk_id == 0 ? rv : add_managed(step, draft, spec->vars_disk_id, spec->vars);
}

static int add_items(struct apply_step *step, struct draft *draft)
{
    const Drover__PoolMoveBegin *order = draft->order;
    const Drover__DiskRecord *disk = step_disk(step, order->disk_id);
    int rv;
    if (order->disk_id != 0 && (disk == NULL || disk->removing || disk->bin_id != 0)) {
        return step_disk_refuse_unknown(step, order->disk_id);
    }
    draft->vm = step_vm(step, disk != NULL ? disk->vm_id : order->vm_id);
    if (draft->vm != NULL) {
        rv = add_of_vm(step, draft);
    } else if (disk != NULL) {
        (void)snprintf(draft->device, sizeof(draft->device), DISK_DEVICE_PREFIX "%.16s", disk->uid);
        rv = add_managed(step, draft, disk->disk_id, draft->device);
    } else {
        return step_refusal(step, REFUSAL(VM_NOT_FOUND), (unsigned long long)order->vm_id);
    }
    if (rv == 0 && draft->count == 0) {
        return step_refuse(step, DROVER_EEXISTS, "already_in_pool",
                           "nothing is left to move to pool '%s': see 'drover pool list' for the other pools",
                           draft->pool->name);
    }
    return rv == 0 && order->n_new_disks < draft->count ? step_refusal(step, REFUSAL(DISK_IDENTITY_INVALID)) : rv;
}

/* ---- where it goes ---- */

static bool has_pool(const struct draft *draft, const Drover__HostRecord *host)
{
    return host != NULL && host->state == DROVER__HOST_STATE__HOST_STATE_UP &&
           (pool_is_shared(draft->pool) ? shared_pool_is_reached(draft->pool, host->host_id)
                                        : pool_on_host(host, draft->pool->pool_id) != NULL);
}

/* The VM must find all its disks there, also those that stay. A path may name another file on another host. */
static bool has_sources(const struct apply_step *step, const struct draft *draft, uint64_t host_id)
{
    const Drover__VmRecord *vm = draft->vm;
    const Drover__DiskRecord *lacking = NULL;
    if (vm == NULL) {
        return disk_is_usable(step->record, step_disk(step, draft->items[0].source_id), host_id);
    }
    if (vm->owner_host_id != 0) {
        return vm->owner_host_id == host_id;
    }
    for (size_t i = 0; vm->disks_host_id != 0 && vm->disks_host_id != host_id && i < vm->spec->n_disks; i++) {
        if (!vm->spec->disks[i]->cdrom && vm->spec->disks[i]->disk_id == 0) {
            return false;
        }
    }
    return disk_all_usable(step->record, vm->spec, host_id, &lacking);
}

static int choose_host(struct apply_step *step, struct draft *draft)
{
    for (size_t i = 0; i < step->record->n_hosts; i++) {
        const Drover__HostRecord *host = step->record->hosts[i];
        if (host->leaving == DROVER__HOST_LEAVING__HOST_LEAVING_NO && has_pool(draft, host) &&
            has_sources(step, draft, host->host_id)) {
            draft->host_id = host->host_id;
            return 0;
        }
    }
    if (draft->vm != NULL && draft->vm->owner_host_id != 0) {
        return step_refuse(step, DROVER_EWRONGSTATE, "host_unfit_for_disk",
                           "VM '%s{vm}' runs on host '%s{host}', which cannot use pool '%s' now: migrate it to a host "
                           "that can (see 'drover pool show %s')",
                           draft->vm->spec->name, step_host_name_of(step, draft->vm->owner_host_id), draft->pool->name,
                           draft->pool->name);
    }
    return step_refuse(step, DROVER_EWRONGSTATE, "host_unfit_for_disk",
                       "no online host can use both '%.120s{disk}' and pool '%s': see 'drover pool show %s'",
                       draft->items[0].name, draft->pool->name, draft->pool->name);
}

/* A VM fails over only to a host that has all its replicated disks. 0: any host will do. */
static uint64_t choose_partner(const struct apply_step *step, const struct draft *draft,
                               const Drover__DiskRecord *source)
{
    if (draft->staying != NULL) {
        return disk_failover_host(draft->staying, draft->host_id);
    }
    uint64_t host_id = source != NULL ? disk_failover_host(source, draft->host_id) : 0;
    return has_pool(draft, step_host(step, host_id)) ? host_id : 0;
}

static int create_target(struct apply_step *step, struct draft *draft, size_t index, uint64_t task_id)
{
    Drover__PoolMoveItem *item = &draft->items[index];
    const Drover__DiskRecord *source = step_disk(step, item->source_id);
    uint64_t host_ids[DISK_COPIES_MAX] = {draft->host_id, choose_partner(step, draft, source)};
    Drover__DiskCreate create = DROVER__DISK_CREATE__INIT;
    Drover__DiskRecord *target = NULL;
    char name[LIMIT_NAME_SIZE];
    (void)snprintf(name, sizeof(name), "disk-move-%" PRIu64 "-%zu", task_id, index + 1);
    create.uid = draft->order->new_disks[index]->uid;
    create.secret = draft->order->new_disks[index]->secret;
    create.pool = draft->pool->name;
    create.size_bytes = item->size_bytes;
    create.container = source != NULL && source->container;
    create.copies = draft->order->copies;
    create.cache = WRITE_CACHE_MODE(WRITETHROUGH); /* it gets the source's mode at the commit */
    create.vm_disk = draft->vm != NULL ? (uint32_t)(pool_move_position(draft->vm->spec, item->path) + 1) : 0;
    if (!pool_is_shared(draft->pool)) {
        unsigned wanted = source != NULL ? disk_health_redundancy(step->record, source, 0).wanted : 0;
        bool is_complete = source != NULL && disk_host_count(source) >= wanted;
        create.copies = create.copies == 0 && is_complete ? wanted : create.copies;
        create.host_ids = host_ids;
        create.n_host_ids = create.copies != 1 && host_ids[1] != 0 ? DISK_COPIES_MAX : 1;
    }
    int rv =
        apply_disk_make(step, &create, name, item->size_bytes, draft->vm != NULL ? draft->vm->spec : NULL, &target);
    if (rv == 0 && pool_move_lacks_space(step->record, target, 0)) {
        return step_refuse(step, DROVER_ENOCAPACITY, "storage_insufficient",
                           "cannot move '%.120s{disk}': pool '%s' is at least %u%% full; free space there first",
                           item->name, draft->pool->name, POOL_MOVE_FULL_PERCENT);
    }
    if (rv == 0) {
        target->move_task_id = task_id;
        item->target_id = target->disk_id;
        draft->staying = disk_host_count(target) > 1 ? target : draft->staying;
    }
    return rv;
}

/* ---- the task ---- */

static int check_limit(struct apply_step *step)
{
    size_t active = 0;
    for (size_t i = 0; i < step->record->n_tasks; i++) {
        active += pool_move_is_active(step->record->tasks[i]);
    }
    return active < POOL_MOVES_MAX
               ? 0
               : step_refuse(step, DROVER_EWRONGSTATE, "task_conflict",
                             "%u disk moves are already running: wait for one (drover task list --kind disk_move)",
                             POOL_MOVES_MAX);
}

static int fill_task(struct apply_step *step, struct draft *draft, Drover__TaskRecord *task)
{
    Drover__PoolMoveItem *items[POOL_MOVE_ITEMS_MAX];
    Drover__PoolMove move = DROVER__POOL_MOVE__INIT;
    for (size_t i = 0; i < draft->count; i++) {
        int rv = create_target(step, draft, i, task->task_id);
        if (rv != 0) {
            return rv;
        }
        items[i] = &draft->items[i];
    }
    move.items = items;
    move.n_items = draft->count;
    move.pool = draft->pool->name;
    move.leave_snapshots = draft->order->leave_snapshots;
    move.epoch = draft->vm != NULL && draft->vm->owner_host_id != 0 ? draft->vm->epoch : 0;
    task->pool_move = record_copy(&move);
    task->host_id = draft->host_id;
    task->vm_id = draft->vm != NULL ? draft->vm->vm_id : 0;
    step_set_string(step, &task->name,
                    draft->vm != NULL ? draft->vm->spec->name : step_host_name_of(step, draft->host_id));
    step_event(step, EVENT_TASK_BEGUN, STEP_SUBJECT(.vm_id = task->vm_id), .task = TASK_RECORD_ID(task),
               .vm = draft->vm != NULL ? draft->vm->spec->name : NULL);
    step->result->result_id = task->task_id;
    return task->pool_move != NULL ? apply_pool_move_next(step, task) : -ENOMEM;
}

int apply_pool_move_begin(struct apply_step *step, const Drover__PoolMoveBegin *order)
{
    struct draft draft = {.order = order};
    struct error err = {0};
    if (pool_resolve(step->record, order->pool, &draft.pool, &err) != 0) {
        return step_refuse_error(step, &err);
    }
    int rv = check_limit(step);
    rv = rv != 0 ? rv : add_items(step, &draft);
    rv = rv != 0 ? rv : choose_host(step, &draft);
    if (rv != 0) {
        return rv;
    }
    Drover__TaskRecord *task = step_task_record_add(step, TASK_TYPE(DISK_MOVE), TASK_ACTION(NONE));
    return task != NULL ? fill_task(step, &draft, task) : -ENOMEM;
}
