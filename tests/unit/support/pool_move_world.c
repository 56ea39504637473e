/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/support/pool_move_world.h"

#include <inttypes.h>
#include <stdio.h>

#include "consensus/state/storage/disk.h"
#include "tests/unit/support/unit.h"

#define DISKS_MAX 2u

void pool_move_world_create(struct world *world, size_t disk_count)
{
    world_hosts(world, 3);
    assert_done(disk_world_storage(world, 1, 100 * GIB, ""));
    assert_done(disk_world_storage(world, 2, 100 * GIB, ""));
    assert_done(disk_world_vm(world, "web", (const char *[]){"web", "data"}, (uint64_t[]){GIB, GIB}, disk_count));
    (void)shared_world_pool(world, POOL_KIND(NFS), POOL_FENCING(WORKS));
    pool_move_world_tend(world);
}

void pool_move_world_start(struct world *world, uint64_t host_id)
{
    assert_done(world_assign(world, 1, host_id));
    assert_done(world_started(world, 1, world_vm(world, 1)->epoch, host_id));
}

int pool_move_world_begin(struct world *world, Drover__PoolMoveBegin order, const char *pool)
{
    char uids[DISKS_MAX][17], secret[] = "0123456789abcdef0123456789abcdef";
    Drover__DiskCreate disks[DISKS_MAX], *list[DISKS_MAX];
    Drover__Command command = DROVER__COMMAND__INIT;
    for (size_t i = 0; i < DISKS_MAX; i++) {
        (void)snprintf(uids[i], sizeof(uids[i]), "%016" PRIx64, world->index << 32 | i);
        drover__disk_create__init(&disks[i]);
        disks[i].uid = uids[i];
        disks[i].secret = secret;
        list[i] = &disks[i];
    }
    order.new_disks = list;
    order.n_new_disks = DISKS_MAX;
    order.pool = (char *)(uintptr_t)pool;
    command.what_case = DROVER__COMMAND__WHAT_POOL_MOVE_BEGIN;
    command.pool_move_begin = &order;
    return world_apply(world, &command);
}

static void tend_replicas(struct world *world, uint64_t disk_id)
{
    for (uint64_t host_id = 1; host_id <= 2; host_id++) {
        Drover__CopyState state = disk_world_state(world, disk_id, host_id);
        if (state == MAKING) {
            assert_done(disk_world_made(world, disk_id, host_id));
        } else if (state == BEHIND && disk_world_ready(world, disk_id, host_id) == 0) {
            assert_done(disk_world_current(world, disk_id, 3 - host_id, host_id));
        }
    }
    const Drover__DiskRecord *disk = disk_world_disk(world, disk_id);
    if (disk->n_copies > 0 && disk_is_being_created(disk)) {
        assert_done(disk_world_current(world, disk_id, disk->copies[0]->host_id, 0));
    }
}

void pool_move_world_tend(struct world *world)
{
    const Drover__ClusterState *record = cluster_state_view(world->state);
    for (size_t i = 0; i < record->n_disks; i++) {
        tend_replicas(world, record->disks[i]->disk_id);
    }
    while (shared_world_tend(world)) {
    }
}

const Drover__TaskRecord *pool_move_world_task(const struct world *world)
{
    return task_record_last(cluster_state_view(world->state), TASK_TYPE(DISK_MOVE));
}

Drover__PoolMoveReport pool_move_world_draft(const struct world *world, const Drover__TaskRecord *task)
{
    Drover__PoolMoveReport report = DROVER__POOL_MOVE_REPORT__INIT;
    report.task_id = task->task_id;
    report.target_id = pool_move_item(task)->target_id;
    report.phase = task->pool_move->phase;
    report.host_id = task->host_id;
    report.incarnation = world_host(world, task->host_id)->incarnation;
    report.done = true;
    return report;
}

int pool_move_world_report(struct world *world, Drover__PoolMoveReport *report)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_POOL_MOVE_REPORT;
    command.pool_move_report = report;
    return world_apply(world, &command);
}

int pool_move_world_cancel(struct world *world)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__TaskCancel order = DROVER__TASK_CANCEL__INIT;
    order.task_id = pool_move_world_task(world)->task_id;
    command.what_case = DROVER__COMMAND__WHAT_TASK_CANCEL;
    command.task_cancel = &order;
    return world_apply(world, &command);
}

int pool_move_world_expire(struct world *world)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__TaskAdvance order = DROVER__TASK_ADVANCE__INIT;
    order.task_id = pool_move_world_task(world)->task_id;
    order.step_index = pool_move_world_task(world)->step_index;
    command.what_case = DROVER__COMMAND__WHAT_TASK_ADVANCE;
    command.task_advance = &order;
    return world_apply(world, &command);
}
