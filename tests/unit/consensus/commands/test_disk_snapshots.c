/* SPDX-License-Identifier: Apache-2.0 */
/* Snapshots of disks in the log, what their hosts do for them, and disks that begin as one. */
#include "consensus/state/cluster_state.h"
#include "consensus/state/storage/snapshot.h"
#include "consensus/state/task/task_record.h"
#include "tests/unit/support/unit.h"

#include <stdio.h>
#include <string.h>

#include "base/id.h"
#include "node-agent/decide/storage/snapshot_plan.h"
#include "tests/unit/support/disk_world.h"
#include "tests/unit/support/shared_world.h"

#define WEB 1u
#define UID "00000000000000ab"

static char *text_of(const char *text)
{
    return (char *)(uintptr_t)text;
}

static const char *run_of(const struct world *world, uint64_t host_id)
{
    return world_host(world, host_id)->incarnation;
}

/* ---- commands ---------------------------------------------------------------------- */

static int take(struct world *world, uint64_t vm_id, uint64_t disk_id, const char *name)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__SnapshotTake order = DROVER__SNAPSHOT_TAKE__INIT;
    order.vm_id = vm_id;
    order.disk_id = disk_id;
    order.name = text_of(name);
    order.uid = text_of(UID);
    command.what_case = DROVER__COMMAND__WHAT_SNAPSHOT_TAKE;
    command.snapshot_take = &order;
    return world_apply(world, &command);
}

/* By host 1, or another; `both`: it and host 2 have it alike. */
static int taken(struct world *world, uint64_t snapshot_id, uint64_t host_id, uint64_t epoch_high, bool still,
                 bool both, const char *problem)
{
    uint64_t host_ids[] = {host_id, 2};
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__SnapshotTaken order = DROVER__SNAPSHOT_TAKEN__INIT;
    order.snapshot_id = snapshot_id;
    order.host_id = host_id;
    order.incarnation = text_of(run_of(world, host_id));
    order.epoch_high = epoch_high;
    order.still = still;
    order.host_ids = host_ids;
    order.n_host_ids = both ? 2 : 1;
    order.problem = text_of(problem);
    command.what_case = DROVER__COMMAND__WHAT_SNAPSHOT_TAKEN;
    command.snapshot_taken = &order;
    return world_apply(world, &command);
}

static int delete (struct world *world, uint64_t snapshot_id)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__SnapshotDelete order = DROVER__SNAPSHOT_DELETE__INIT;
    order.snapshot_id = snapshot_id;
    command.what_case = DROVER__COMMAND__WHAT_SNAPSHOT_DELETE;
    command.snapshot_delete = &order;
    return world_apply(world, &command);
}

static int gone(struct world *world, uint64_t snapshot_id, uint64_t host_id)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__SnapshotGone order = DROVER__SNAPSHOT_GONE__INIT;
    order.snapshot_id = snapshot_id;
    order.host_id = host_id;
    order.incarnation = text_of(run_of(world, host_id));
    command.what_case = DROVER__COMMAND__WHAT_SNAPSHOT_GONE;
    command.snapshot_gone = &order;
    return world_apply(world, &command);
}

static void new_disk(Drover__DiskCreate *order, const char *uid)
{
    drover__disk_create__init(order);
    order->uid = text_of(uid);
    order->secret = text_of("0123456789abcdef0123456789abcdef");
}

static int back(struct world *world, uint64_t vm_id, uint64_t snapshot_id, const char *uid)
{
    Drover__DiskCreate names, *list[] = {&names};
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__VmBack order = DROVER__VM_BACK__INIT;
    new_disk(&names, uid);
    order.vm_id = vm_id;
    order.snapshot_id = snapshot_id;
    order.new_disks = list;
    order.n_new_disks = 1;
    command.what_case = DROVER__COMMAND__WHAT_VM_BACK;
    command.vm_back = &order;
    return world_apply(world, &command);
}

static int clone(struct world *world, uint64_t snapshot_id, const char *name, const char *uid)
{
    Drover__DiskCreate order;
    Drover__Command command = DROVER__COMMAND__INIT;
    new_disk(&order, uid);
    order.name = text_of(name);
    order.size_bytes = 40 * GIB;
    order.from_disk_id = WEB;
    order.from_snapshot_id = snapshot_id;
    command.what_case = DROVER__COMMAND__WHAT_DISK_CREATE;
    command.disk_create = &order;
    return world_apply(world, &command);
}

/* ---- the world --------------------------------------------------------------------- */

/* Disk 1 is current on hosts 1 and 2; its VM is stopped. */
static uint64_t stopped_web(struct world *world)
{
    static const char *const disks[] = {"web"};
    static const uint64_t sizes[] = {0};
    disk_world_hosts(world, 3);
    assert_int_equal(disk_world_whole(world, "web"), WEB);
    assert_done(disk_world_vm(world, "web", disks, sizes, 1));
    return world->result.result_id;
}

static uint64_t running_web(struct world *world)
{
    uint64_t vm_id = stopped_web(world);
    assert_done(world_assign(world, vm_id, 1));
    assert_done(world_started(world, vm_id, 1, 1));
    return vm_id;
}

static const Drover__DiskSnapshot *snapshot_of(const struct world *world, uint64_t disk_id, uint64_t snapshot_id)
{
    return snapshot_find(disk_world_disk(world, disk_id), snapshot_id);
}

static struct snapshot_task next_of(const struct world *world, uint64_t host_id)
{
    struct snapshot_task task;
    snapshot_plan_next(world->state, host_id, run_of(world, host_id), 0, &task);
    return task;
}

static uint64_t taken_web(struct world *world, uint64_t vm_id, const char *name)
{
    uint64_t snapshot_id;
    assert_done(take(world, vm_id, 0, name));
    snapshot_id = world->result.result_id;
    assert_done(taken(world, snapshot_id, 1, world_vm(world, vm_id)->epoch_high,
                      world_vm(world, vm_id)->owner_host_id == 0, true, ""));
    return snapshot_id;
}

/* ---- taken ------------------------------------------------------------------------- */

static void test_the_host_that_writes_sees_to_it(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world);
    struct snapshot_task task;

    assert_done(take(world, vm_id, 0, "monday"));
    task = next_of(world, 1);
    assert_int_equal(task.kind, SNAPSHOT_TASK_TAKE);
    assert_true(task.order.writes);
    assert_int_equal(task.order.count, 1);
    assert_int_equal(task.host_count, 1);
    assert_int_equal(task.host_ids[0], 2);
    assert_int_equal(next_of(world, 2).kind, SNAPSHOT_TASK_NONE);
    /* Once it has said so, it never takes it again, whatever its log shows. */
    snapshot_plan_next(world->state, 1, run_of(world, 1), task.snapshot_id, &task);
    assert_int_equal(task.kind, SNAPSHOT_TASK_NONE);
}

static void test_who_may_see_to_it_itself_serves_no_other_host(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world);
    struct snapshot_task task;

    assert_done(take(world, vm_id, 0, "monday"));
    uint64_t index = cluster_state_applied_index(world->state);
    task = next_of(world, 1);
    assert_true(snapshot_plan_serves(world->state, 2, NULL, 0, task.order.uid, index));
    assert_false(
        snapshot_plan_serves(world->state, 2, NULL, 0, task.order.uid, index + 1)); /* its log may show another host */
    assert_false(snapshot_plan_serves(world->state, 2, &task, 0, task.order.uid, index));
    assert_false(
        snapshot_plan_serves(world->state, 2, NULL, task.snapshot_id, task.order.uid, index)); /* it has seen to it */
    struct snapshot_task other = task;
    (void)snprintf(other.order.uid, sizeof(other.order.uid), "0000000000000000");
    assert_true(snapshot_plan_serves(world->state, 2, &other, 0, task.order.uid, index));
    assert_false(snapshot_plan_serves(world->state, 2, NULL, 0, "0000000000000000", index)); /* the log has none */
}

static void test_a_host_that_is_not_to_have_it_gives_it_up(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world);

    assert_done(disk_world_behind(world, WEB, 1, 2));
    assert_done(take(world, vm_id, 0, "monday")); /* on host 1 alone */
    uint64_t snapshot_id = world->result.result_id;
    assert_done(disk_world_ready(world, WEB, 2));
    assert_done(disk_world_current(world, WEB, 1, 2));
    assert_done(world_wanted(world, vm_id, DROVER__VM_WANTED__VM_WANTED_STOPPED));
    assert_done(world_stopped(world, vm_id, 1, 1, true));
    assert_done(world_wanted(world, vm_id, DROVER__VM_WANTED__VM_WANTED_RUNNING));
    assert_done(world_assign(world, vm_id, 2));
    assert_int_equal(next_of(world, 1).kind, SNAPSHOT_TASK_NONE);
    assert_int_equal(next_of(world, 2).kind, SNAPSHOT_TASK_GIVE_UP);
    assert_done(taken(world, snapshot_id, 2, world_vm(world, vm_id)->epoch_high, false, false, "the VM has come here"));
    assert_true(snapshot_is_removed(snapshot_of(world, WEB, snapshot_id)));
    assert_done(take(world, vm_id, 0, "tuesday"));
}

static void test_a_host_that_was_lost_meanwhile_has_no_part_in_it(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world), snapshot_id;

    assert_done(take(world, vm_id, 0, "monday"));
    snapshot_id = world->result.result_id;
    assert_done(world_host_dead(world, 1, DROVER__PROOF_KIND__PROOF_LEASE_WATCHDOG));
    assert_int_equal(next_of(world, 2).kind, SNAPSHOT_TASK_TAKE);
    assert_done(world_host_up(world, 1, "boot1", "run1"));
    assert_int_equal(next_of(world, 1).kind, SNAPSHOT_TASK_REMOVE);
    assert_int_equal(next_of(world, 2).kind, SNAPSHOT_TASK_TAKE);
    /* It had taken it with host 2, which takes it anew. */
    assert_refused(taken(world, snapshot_id, 1, 1, false, true, ""), DROVER_ENOTFOUND);
    assert_refused(taken(world, snapshot_id, 1, 1, false, true, "the disks have changed hands"), DROVER_ENOTFOUND);
    assert_done(taken(world, snapshot_id, 2, 1, true, false, ""));
    assert_true(snapshot_is_taken(snapshot_of(world, WEB, snapshot_id)));
    /* Without a host that could take it, it has failed. */
    assert_done(take(world, vm_id, 0, "tuesday"));
    snapshot_id = world->result.result_id;
    assert_done(world_host_dead(world, 1, DROVER__PROOF_KIND__PROOF_LEASE_WATCHDOG));
    assert_done(world_host_dead(world, 2, DROVER__PROOF_KIND__PROOF_LEASE_WATCHDOG));
    assert_true(snapshot_is_removed(snapshot_of(world, WEB, snapshot_id)));
    assert_string_equal(snapshot_of(world, WEB, snapshot_id)->why, "snapshot_host_lost");
}

static void test_below_level_2_a_lost_host_keeps_its_part(void **state)
{
    struct world *world = *state;

    world->level = 1;
    uint64_t vm_id = running_web(world);
    assert_done(take(world, vm_id, 0, "monday"));
    uint64_t snapshot_id = world->result.result_id;
    assert_done(world_host_dead(world, 1, DROVER__PROOF_KIND__PROOF_LEASE_WATCHDOG));
    assert_done(world_host_up(world, 1, "boot1", "run1"));
    assert_int_equal(next_of(world, 1).kind, SNAPSHOT_TASK_TAKE);
    assert_done(taken(world, snapshot_id, 1, 1, false, true, ""));
    assert_true(snapshot_is_taken(snapshot_of(world, WEB, snapshot_id)));
}

/* The only one that has a part lacks the last writes, and the one that has them was lost. */
static void test_a_host_without_a_part_gives_up_what_no_other_can_take(void **state)
{
    struct world *world = *state;

    disk_world_hosts(world, 3);
    assert_int_equal(disk_world_whole(world, "web"), WEB);
    assert_done(take(world, 0, WEB, "monday"));
    uint64_t snapshot_id = world->result.result_id;
    assert_done(world_host_dead(world, 1, DROVER__PROOF_KIND__PROOF_LEASE_WATCHDOG));
    assert_done(world_host_up(world, 1, "boot1", "run1"));
    assert_int_equal(next_of(world, 2).kind, SNAPSHOT_TASK_TAKE);
    assert_done(disk_world_behind(world, WEB, 1, 2));
    assert_int_equal(next_of(world, 2).kind, SNAPSHOT_TASK_NONE);
    assert_refused(taken(world, snapshot_id, 1, 0, true, false, ""), DROVER_ENOTFOUND);
    assert_done(gone(world, snapshot_id, 1));
    assert_int_equal(next_of(world, 1).kind, SNAPSHOT_TASK_GIVE_UP);
    assert_done(taken(world, snapshot_id, 1, 0, true, false, "try again"));
    assert_true(snapshot_is_removed(snapshot_of(world, WEB, snapshot_id)));
}

/* Its link may be there still, with writes of its own on their way. */
static void test_a_host_that_is_behind_by_now_is_not_asked(void **state)
{
    struct world *world = *state;

    assert_done(take(world, running_web(world), 0, "monday"));
    assert_int_equal(next_of(world, 1).host_count, 1);
    assert_done(disk_world_behind(world, WEB, 1, 2));
    assert_int_equal(next_of(world, 1).kind, SNAPSHOT_TASK_TAKE);
    assert_int_equal(next_of(world, 1).host_count, 0);
}

/* Of two disks it has one whole: its part is that one. */
static void test_a_host_serves_for_the_disks_that_it_has(void **state)
{
    struct world *world = *state;
    static const char *const disks[] = {"web", "data"};
    static const uint64_t sizes[] = {0, 0};

    disk_world_hosts(world, 2);
    assert_int_equal(disk_world_whole(world, "web"), WEB);
    uint64_t data = disk_world_whole(world, "data");
    assert_done(disk_world_vm(world, "web", disks, sizes, 2));
    uint64_t vm_id = world->result.result_id;
    assert_done(world_assign(world, vm_id, 1));
    assert_done(world_started(world, vm_id, 1, 1));
    assert_done(disk_world_behind(world, WEB, 1, 2));
    assert_int_equal(disk_world_state(world, data, 2), CURRENT);
    assert_done(take(world, vm_id, 0, "monday"));
    uint64_t index = cluster_state_applied_index(world->state);
    struct snapshot_task task = next_of(world, 1);
    assert_int_equal(task.kind, SNAPSHOT_TASK_TAKE);
    assert_int_equal(task.host_count, 1);
    assert_true(snapshot_plan_serves(world->state, 2, NULL, 0, task.order.uid, index));
}

static void test_it_is_void_once_another_host_may_have_written(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world), snapshot_id;

    assert_done(take(world, vm_id, 0, "monday"));
    snapshot_id = world->result.result_id;
    assert_refused(taken(world, snapshot_id, 2, 1, false, true, ""), DROVER_ECONFLICT);
    assert_refused(taken(world, snapshot_id, 1, 0, false, true, ""), DROVER_ECONFLICT);
    assert_done(taken(world, snapshot_id, 1, 1, false, true, ""));
    assert_true(snapshot_is_taken(snapshot_of(world, WEB, snapshot_id)));
    /* A later word that it failed changes nothing. */
    assert_refused(taken(world, snapshot_id, 1, 1, false, true, "late"), DROVER_ENOTFOUND);
}

static void test_a_copy_that_is_not_alike_is_removed(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world), snapshot_id;

    assert_done(take(world, vm_id, 0, "monday"));
    snapshot_id = world->result.result_id;
    assert_done(taken(world, snapshot_id, 1, 1, false, false, ""));
    assert_true(snapshot_is_taken(snapshot_of(world, WEB, snapshot_id)));
    assert_int_equal(next_of(world, 1).kind, SNAPSHOT_TASK_NONE);
    assert_int_equal(next_of(world, 2).kind, SNAPSHOT_TASK_REMOVE);
    assert_done(gone(world, snapshot_id, 2));
    assert_int_equal(snapshot_of(world, WEB, snapshot_id)->n_copies, 1);
    assert_int_equal(next_of(world, 2).kind, SNAPSHOT_TASK_NONE);
}

/* What it shares with another volume there costs nothing. */
static void test_a_snapshot_is_deleted_beside_what_is_most_like_it(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world);
    char disk[DISK_VOLUME_NAME];
    uint64_t first_id = taken_web(world, vm_id, "monday"), second_id = taken_web(world, vm_id, "tuesday");
    assert_done(delete (world, first_id));
    assert_string_equal(next_of(world, 1).order.volumes[0].near, "snap-" UID "-1");
    assert_done(gone(world, first_id, 1));
    assert_done(delete (world, second_id));
    (void)snprintf(disk, sizeof(disk), "drover-%s", disk_world_disk(world, WEB)->uid);
    assert_string_equal(next_of(world, 1).order.volumes[0].near, disk);
}

static void test_a_snapshot_that_failed_says_why_until_it_is_gone(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world), snapshot_id;

    assert_done(take(world, vm_id, 0, "monday"));
    snapshot_id = world->result.result_id;
    assert_done(taken(world, snapshot_id, 1, 1, false, true, "its pool is full"));
    assert_string_equal(snapshot_of(world, WEB, snapshot_id)->why, "its pool is full");
    assert_done(gone(world, snapshot_id, 1));
    assert_done(gone(world, snapshot_id, 2));
    assert_null(snapshot_of(world, WEB, snapshot_id));
}

static void test_names_and_the_number_of_snapshots_are_limited(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world);
    char name[16];

    assert_refused(take(world, vm_id, 0, "Monday"), DROVER_EBADINPUT);
    (void)taken_web(world, vm_id, "monday");
    assert_refused(take(world, vm_id, 0, "monday"), DROVER_EEXISTS);
    for (int i = 1; i < LIMIT_DISK_SNAPSHOTS; i++) {
        (void)snprintf(name, sizeof(name), "n%d", i);
        (void)taken_web(world, vm_id, name);
    }
    assert_refused(take(world, vm_id, 0, "one-more"), DROVER_ELIMIT);
}

/* ---- back -------------------------------------------------------------------------- */

static uint64_t begin_backup(struct world *world, uint64_t vm_id)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__BackupSet target = DROVER__BACKUP_SET__INIT;
    Drover__BackupBegin backup = DROVER__BACKUP_BEGIN__INIT;
    target.folder = text_of("/nas");
    target.key = text_of("abc");
    backup.vm_id = vm_id;
    backup.uid = text_of("00000000000000bb");
    command.what_case = DROVER__COMMAND__WHAT_BACKUP_SET;
    command.backup_set = &target;
    assert_done(world_apply(world, &command));
    command.what_case = DROVER__COMMAND__WHAT_BACKUP_BEGIN;
    command.backup_begin = &backup;
    assert_done(world_apply(world, &command));
    return world->result.result_id;
}

/* It is deleted if the backup fails, and a week after it was taken if the backup has no record any more. */
static void test_the_snapshot_of_a_backup_does_not_allow_a_rollback(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world), monday = taken_web(world, vm_id, "monday");
    char name[LIMIT_NAME_SIZE];

    assert_done(world_wanted(world, vm_id, DROVER__VM_WANTED__VM_WANTED_STOPPED));
    assert_done(world_stopped(world, vm_id, 1, 1, false));
    assert_done(taken(world, begin_backup(world, vm_id), 1, 1, true, true, ""));
    assert_refused(back(world, vm_id, monday, "00000000000000dd"), DROVER_EWRONGSTATE);
    assert_string_equal(world->result.reason, "rollback_would_lose_data");

    (void)snprintf(name, sizeof(name), "backup-%llu", (unsigned long long)world->index + 1);
    assert_done(take(world, vm_id, 0, name));
    assert_done(taken(world, world->result.result_id, 1, 1, true, true, ""));
    assert_refused(back(world, vm_id, monday, "00000000000000dd"), DROVER_EWRONGSTATE);
    assert_string_equal(world->result.reason, "rollback_would_lose_data");
}

static void test_a_vm_goes_back_only_while_its_present_is_kept(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world), monday, now;
    const Drover__DiskRecord *disk;
    char generation[ID_TEXT_SIZE];

    monday = taken_web(world, vm_id, "monday");
    assert_refused(back(world, vm_id, monday, "00000000000000dd"), DROVER_EWRONGSTATE);
    assert_done(world_wanted(world, vm_id, DROVER__VM_WANTED__VM_WANTED_STOPPED));
    assert_done(world_stopped(world, vm_id, 1, 1, false));
    assert_refused(back(world, vm_id, monday, "00000000000000dd"), DROVER_EWRONGSTATE);
    assert_non_null(strstr(world->result.text, "would discard the latest data"));
    now = taken_web(world, vm_id, "now");
    (void)snprintf(generation, sizeof(generation), "%s", world_vm(world, vm_id)->generation);
    assert_int_equal(strlen(generation), 36);
    assert_done(back(world, vm_id, monday, "00000000000000dd"));

    assert_string_not_equal(world_vm(world, vm_id)->generation, generation); /* its guest hears of it */
    disk = disk_world_disk(world, WEB);
    assert_string_equal(disk->uid, "00000000000000dd");
    assert_string_equal(disk->made_from, UID "-1");
    assert_int_equal(disk_world_state(world, WEB, 1), MAKING);
    assert_int_equal(disk_world_state(world, WEB, 2), MAKING);
    assert_non_null(strstr(world_vm(world, vm_id)->spec->disks[0]->path, disk->uid));
    /* Both snapshots stay with it; the old volumes go. */
    assert_non_null(snapshot_of(world, WEB, now));
    /* A clone of "the current state" takes the snapshot that is marked so. */
    assert_int_equal(snapshot_of(world, WEB, now)->still_epoch, 0);
    assert_int_equal(snapshot_of(world, WEB, monday)->still_epoch, world_vm(world, vm_id)->epoch_high + 1);
    assert_int_equal(disk_world_state(world, 2, 1), REMOVING);
    assert_refused(disk_world_place(world, WEB, 3, 0), DROVER_EWRONGSTATE);
    assert_done(disk_world_made(world, WEB, 1));
    assert_done(disk_world_made(world, WEB, 2));
    assert_done(disk_world_current(world, WEB, 1, 0));
    assert_string_equal(disk_world_disk(world, WEB)->made_from, "");
    assert_done(world_wanted(world, vm_id, DROVER__VM_WANTED__VM_WANTED_RUNNING));
    assert_done(world_assign(world, vm_id, 2));
}

/* As `drover vm back --restart`. */
static int back_running(struct world *world, uint64_t vm_id, uint64_t snapshot_id)
{
    Drover__DiskCreate names, *list[] = {&names};
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__VmBack to = DROVER__VM_BACK__INIT;
    Drover__SnapshotTake keep = DROVER__SNAPSHOT_TAKE__INIT;
    Drover__VmRestart order = DROVER__VM_RESTART__INIT;
    new_disk(&names, "00000000000000dd");
    to.vm_id = keep.vm_id = order.vm_id = vm_id;
    to.snapshot_id = snapshot_id;
    to.new_disks = list;
    to.n_new_disks = 1;
    keep.name = text_of("before-that");
    keep.uid = text_of("00000000000000ee");
    order.back = &to;
    order.keep = &keep;
    command.what_case = DROVER__COMMAND__WHAT_VM_RESTART;
    command.vm_restart = &order;
    return world_apply(world, &command);
}

static const Drover__DiskSnapshot *last_of(const struct world *world)
{
    const Drover__DiskRecord *disk = disk_world_disk(world, WEB);
    return disk->snapshots[disk->n_snapshots - 1];
}

static void test_a_vm_that_runs_goes_back_by_one_command(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world), monday = taken_web(world, vm_id, "monday");

    assert_refused(back_running(world, vm_id, monday + 1), DROVER_ENOTFOUND); /* it runs on */
    assert_int_equal(world_vm(world, vm_id)->wanted, DROVER__VM_WANTED__VM_WANTED_RUNNING);
    assert_done(back_running(world, vm_id, monday));
    assert_int_equal(world_vm(world, vm_id)->wanted, DROVER__VM_WANTED__VM_WANTED_STOPPED);
    assert_done(world_stopped(world, vm_id, 1, 1, true));
    assert_string_equal(last_of(world)->name, "before-that");
    assert_true(snapshot_is_taking(last_of(world)));
    assert_true(last_of(world)->before_rollback);
    assert_false(snapshot_find(disk_world_disk(world, WEB), monday)->before_rollback);
    assert_non_null(strstr(world_event_text(world, "vm.wanted"), "'monday'"));
    assert_int_equal(world_vm(world, vm_id)->wanted, DROVER__VM_WANTED__VM_WANTED_STOPPED);
    assert_done(taken(world, last_of(world)->snapshot_id, 1, world_vm(world, vm_id)->epoch_high, true, true, ""));
    assert_int_equal(world_vm(world, vm_id)->wanted, DROVER__VM_WANTED__VM_WANTED_RUNNING);
    assert_null(world_vm(world, vm_id)->next_start);
    assert_string_equal(disk_world_disk(world, WEB)->uid, "00000000000000dd");
    assert_string_equal(disk_world_disk(world, WEB)->made_from, UID "-1");
}

static void test_a_rollback_waits_for_a_snapshot_in_progress(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world), monday = taken_web(world, vm_id, "monday");

    assert_done(take(world, vm_id, 0, "nightly"));
    assert_done(back_running(world, vm_id, monday));
    assert_done(world_stopped(world, vm_id, 1, 1, true));
    assert_int_equal(world_vm(world, vm_id)->wanted, DROVER__VM_WANTED__VM_WANTED_STOPPED);
    assert_done(taken(world, last_of(world)->snapshot_id, 1, world_vm(world, vm_id)->epoch_high, false, true, ""));
    assert_string_equal(last_of(world)->name, "before-that");
    assert_done(taken(world, last_of(world)->snapshot_id, 1, world_vm(world, vm_id)->epoch_high, true, true, ""));
    assert_int_equal(world_vm(world, vm_id)->wanted, DROVER__VM_WANTED__VM_WANTED_RUNNING);
    assert_string_equal(disk_world_disk(world, WEB)->made_from, UID "-1");
}

static void test_a_vm_that_can_not_go_back_runs_again(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world), monday = taken_web(world, vm_id, "monday");
    char uid[32];

    (void)snprintf(uid, sizeof(uid), "%s", disk_world_disk(world, WEB)->uid);
    assert_done(back_running(world, vm_id, monday));
    assert_done(world_stopped(world, vm_id, 1, 1, true));
    assert_done(taken(world, last_of(world)->snapshot_id, 1, world_vm(world, vm_id)->epoch_high, true, false,
                      "no room is left"));
    assert_int_equal(world_vm(world, vm_id)->wanted, DROVER__VM_WANTED__VM_WANTED_RUNNING);
    assert_string_equal(disk_world_disk(world, WEB)->uid, uid);
    assert_non_null(strstr(world_event_text(world, "vm.problem"), "failed, and the VM starts unchanged"));
    assert_done(world_assign(world, vm_id, 1));
    assert_done(world_started(world, vm_id, world_vm(world, vm_id)->epoch, 1));
    assert_int_equal(task_record_last(cluster_state_view(world->state), TASK_TYPE(RESTART))->outcome,
                     TASK_OUTCOME(FAILED));
}

static void test_a_reset_or_start_keeps_a_pending_rollback(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world), monday = taken_web(world, vm_id, "monday");
    Drover__VmRestart reset = DROVER__VM_RESTART__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    reset.vm_id = vm_id;
    reset.kill = true;
    command.what_case = DROVER__COMMAND__WHAT_VM_RESTART;
    command.vm_restart = &reset;

    assert_done(back_running(world, vm_id, monday));
    assert_done(world_apply(world, &command));
    assert_done(world_stopped(world, vm_id, 1, 1, false));
    assert_done(world_apply(world, &command));
    assert_done(world_wanted(world, vm_id, DROVER__VM_WANTED__VM_WANTED_RUNNING));
    assert_done(taken(world, last_of(world)->snapshot_id, 1, world_vm(world, vm_id)->epoch_high, true, true, ""));
    assert_string_equal(disk_world_disk(world, WEB)->uid, "00000000000000dd");
    assert_true(world_vm(world, vm_id)->hold->irreversible);
}

static void test_a_vm_whose_snapshot_is_deleted_meanwhile_runs_again(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world), monday = taken_web(world, vm_id, "monday");

    assert_done(back_running(world, vm_id, monday));
    assert_done(world_stopped(world, vm_id, 1, 1, true));
    assert_done(delete (world, monday));
    assert_int_equal(world_vm(world, vm_id)->wanted,
                     DROVER__VM_WANTED__VM_WANTED_STOPPED); /* its present is being kept */
    assert_done(delete (world, last_of(world)->snapshot_id));
    assert_int_equal(world_vm(world, vm_id)->wanted, DROVER__VM_WANTED__VM_WANTED_RUNNING);
}

/* ---- clones ------------------------------------------------------------------------ */

static void test_a_snapshot_stays_until_clones_are_made_of_it(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = running_web(world), snapshot_id = taken_web(world, vm_id, "monday"), clone_id;

    assert_done(clone(world, snapshot_id, "web2", "00000000000000c2"));
    clone_id = world->result.result_id;
    assert_int_equal(disk_world_state(world, clone_id, 1), MAKING);
    assert_int_equal(disk_world_state(world, clone_id, 2), MAKING);
    assert_done(delete (world, snapshot_id));
    assert_refused(clone(world, snapshot_id, "web3", "00000000000000c3"), DROVER_ENOTFOUND);
    assert_int_equal(next_of(world, 1).kind, SNAPSHOT_TASK_NONE);
    assert_done(disk_world_made(world, clone_id, 1));
    assert_int_equal(next_of(world, 1).kind, SNAPSHOT_TASK_REMOVE);
    assert_int_equal(next_of(world, 2).kind, SNAPSHOT_TASK_NONE);
}

static void test_a_deleted_disk_takes_its_snapshots_along(void **state)
{
    struct world *world = *state;
    uint64_t vm_id = stopped_web(world), snapshot_id = taken_web(world, vm_id, "monday");

    assert_done(world_vm_delete(world, vm_id));
    assert_done(disk_world_delete(world, WEB));
    assert_done(disk_world_empty_bin(world));
    assert_done(disk_world_gone(world, WEB, 1));
    assert_done(disk_world_gone(world, WEB, 2));
    assert_done(gone(world, snapshot_id, 1));
    assert_non_null(disk_world_disk(world, WEB));
    assert_done(gone(world, snapshot_id, 2));
    assert_null(disk_world_disk(world, WEB));
}

#define STATE_TEST(name) cmocka_unit_test_setup_teardown(name, world_setup, world_teardown)

/* ---- in a shared pool -------------------------------------------------------------- */

static void report_grant(struct world *world, uint64_t disk_id, Drover__GrantStep step)
{
    const Drover__DiskRecord *disk = disk_world_disk(world, disk_id);
    Drover__GrantReport order = DROVER__GRANT_REPORT__INIT;
    order.disk_id = disk_id;
    order.host_id = disk->shared->holder->host_id;
    order.incarnation = text_of(run_of(world, order.host_id));
    order.index = disk->shared->holder->index;
    order.step = step;
    order.generation = disk->shared->generation;
    order.size_bytes = disk->size_bytes;
    order.token = text_of("token");
    assert_done(shared_world_grant_report(world, &order));
}

static void gone_from_pool(struct world *world, uint64_t snapshot_id, uint64_t disk_id)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__SnapshotGone order = DROVER__SNAPSHOT_GONE__INIT;
    order.snapshot_id = snapshot_id;
    order.disk_id = disk_id;
    order.host_id = shared_disk_holder(disk_world_disk(world, disk_id));
    order.incarnation = text_of(run_of(world, order.host_id));
    command.what_case = DROVER__COMMAND__WHAT_SNAPSHOT_GONE;
    command.snapshot_gone = &order;
    assert_done(world_apply(world, &command));
}

/* VM 1 is stopped, and its disk is in Ceph. No host has storage. */
static void shared_web(struct world *world)
{
    world_hosts(world, 3);
    (void)shared_world_pool(world, POOL_KIND(CEPH), POOL_FENCING(WORKS));
    assert_done(disk_world_vm(world, "web", (const char *[]){"web"}, (uint64_t[]){40 * GIB}, 1));
    assert_refused(take(world, 1, 0, "early"), DROVER_EWRONGSTATE);
    report_grant(world, WEB, GRANT_STEP(STORED));
}

static void test_a_shared_snapshot_waits_for_the_fence(void **state)
{
    struct world *world = *state;
    shared_web(world);
    assert_done(world_assign(world, 1, 2));
    report_grant(world, WEB, GRANT_STEP(ATTACHED));
    assert_done(world_stopped(world, 1, 1, 2, true));

    assert_done(take(world, 1, 0, "monday"));
    assert_int_equal(next_of(world, 1).kind, SNAPSHOT_TASK_NONE);
    report_grant(world, WEB, GRANT_STEP(FENCED));
    assert_int_equal(next_of(world, 1).kind, SNAPSHOT_TASK_TAKE);
    assert_int_equal(next_of(world, 2).kind, SNAPSHOT_TASK_NONE);

    Drover__PoolReport report = DROVER__POOL_REPORT__INIT;
    report.pool_id = disk_world_disk(world, WEB)->pool_id;
    report.host_id = 1;
    report.incarnation = text_of(run_of(world, 1));
    report.problem = text_of("no answer");
    assert_done(shared_world_pool_report(world, &report));
    assert_int_equal(next_of(world, 1).kind, SNAPSHOT_TASK_GIVE_UP);
}

static void test_a_shared_snapshot_outlives_its_host_and_awaits_its_clones(void **state)
{
    struct world *world = *state;
    shared_web(world);
    uint64_t snapshot_id = taken_web(world, 1, "monday");
    assert_string_equal(world_event_text(world, "snapshot.taken"),
                        "snapshot 'monday' of VM 'web' was created in pool 'shared'");
    assert_done(world_host_dead(world, 1, DROVER__PROOF_KIND__PROOF_OPERATOR));
    assert_true(snapshot_is_on(snapshot_of(world, WEB, snapshot_id), 3));

    assert_done(clone(world, snapshot_id, "copy", "00000000000000c1"));
    assert_done(back(world, 1, snapshot_id, "00000000000000c2"));
    assert_string_equal(snapshot_of(world, WEB, snapshot_id)->disk_uid, disk_world_disk(world, 3)->uid);
    report_grant(world, 3, GRANT_STEP(REMOVED));
    assert_done(delete (world, snapshot_id));
    for (uint64_t disk_id = 1; disk_id <= 2; disk_id++) {
        assert_null(snapshot_next_removal(cluster_state_view(world->state), disk_world_disk(world, WEB)));
        report_grant(world, disk_id, GRANT_STEP(STORED));
    }
    assert_non_null(snapshot_next_removal(cluster_state_view(world->state), disk_world_disk(world, WEB)));
    gone_from_pool(world, snapshot_id, WEB);
    assert_null(disk_world_disk(world, WEB)->shared->holder);
}

static void test_a_snapshot_across_pools_fails_whole_with_its_host(void **state)
{
    struct world *world = *state;
    disk_world_hosts(world, 3);
    assert_int_equal(disk_world_whole(world, "web"), WEB);
    (void)shared_world_pool(world, POOL_KIND(CEPH), POOL_FENCING(WORKS));
    assert_done(disk_world_vm(world, "web", (const char *[]){"web", "data"}, (uint64_t[]){0, GIB}, 2));
    report_grant(world, 2, GRANT_STEP(STORED));
    assert_done(take(world, 1, 0, "monday"));
    const struct snapshot_task task = next_of(world, 1);
    assert_true(task.host_count == 1 && !task.order.volumes[0].shared && task.order.volumes[1].shared);

    assert_done(world_host_dead(world, 1, DROVER__PROOF_KIND__PROOF_OPERATOR));
    assert_true(snapshot_is_removed(snapshot_of(world, WEB, task.snapshot_id)));
    assert_int_equal(world_event_count(world, "snapshot.failed"), 1);
    assert_done(gone(world, task.snapshot_id, 2));
    assert_non_null(snapshot_of(world, 2, task.snapshot_id));
    gone_from_pool(world, task.snapshot_id, 2);
    assert_null(snapshot_of(world, 2, task.snapshot_id));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        STATE_TEST(test_the_host_that_writes_sees_to_it),
        STATE_TEST(test_who_may_see_to_it_itself_serves_no_other_host),
        STATE_TEST(test_a_host_that_is_not_to_have_it_gives_it_up),
        STATE_TEST(test_a_host_that_was_lost_meanwhile_has_no_part_in_it),
        STATE_TEST(test_below_level_2_a_lost_host_keeps_its_part),
        STATE_TEST(test_a_host_without_a_part_gives_up_what_no_other_can_take),
        STATE_TEST(test_a_host_that_is_behind_by_now_is_not_asked),
        STATE_TEST(test_a_host_serves_for_the_disks_that_it_has),
        STATE_TEST(test_it_is_void_once_another_host_may_have_written),
        STATE_TEST(test_a_copy_that_is_not_alike_is_removed),
        STATE_TEST(test_a_snapshot_is_deleted_beside_what_is_most_like_it),
        STATE_TEST(test_a_snapshot_that_failed_says_why_until_it_is_gone),
        STATE_TEST(test_names_and_the_number_of_snapshots_are_limited),
        STATE_TEST(test_the_snapshot_of_a_backup_does_not_allow_a_rollback),
        STATE_TEST(test_a_vm_goes_back_only_while_its_present_is_kept),
        STATE_TEST(test_a_vm_that_runs_goes_back_by_one_command),
        STATE_TEST(test_a_rollback_waits_for_a_snapshot_in_progress),
        STATE_TEST(test_a_vm_that_can_not_go_back_runs_again),
        STATE_TEST(test_a_reset_or_start_keeps_a_pending_rollback),
        STATE_TEST(test_a_vm_whose_snapshot_is_deleted_meanwhile_runs_again),
        STATE_TEST(test_a_snapshot_stays_until_clones_are_made_of_it),
        STATE_TEST(test_a_deleted_disk_takes_its_snapshots_along),
        STATE_TEST(test_a_shared_snapshot_waits_for_the_fence),
        STATE_TEST(test_a_shared_snapshot_outlives_its_host_and_awaits_its_clones),
        STATE_TEST(test_a_snapshot_across_pools_fails_whole_with_its_host),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
