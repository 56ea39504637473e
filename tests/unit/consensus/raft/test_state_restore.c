/* SPDX-License-Identifier: Apache-2.0 */
/* A cluster that begins again from a saved state, on a real raft node. */
#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "base/clock.h"
#include "base/limits.h"
#include "consensus/commands/cluster_state_load.h"
#include "consensus/raft/state_restore.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/bin.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/disk_copy.h"
#include "consensus/state/task/task_record.h"
#include "tests/unit/support/disk_world.h"
#include "tests/unit/consensus/raft/raft_cluster.h"
#include "tests/unit/support/import_world.h"
#include "tests/unit/support/shared_world.h"
#include "tests/unit/support/unit.h"

static int setup(void **state)
{
    struct raft_cluster *cluster = malloc(sizeof(*cluster));
    assert_non_null(cluster);
    raft_cluster_init(cluster, NULL);
    *state = cluster;
    return 0;
}

static int teardown(void **state)
{
    raft_cluster_done(*state);
    free(*state);
    return 0;
}

static void test_raft_goes_on_from_a_saved_state(void **state)
{
    struct raft_cluster *cluster = *state;
    struct error err = {0};
    struct buffer saved = {0};
    raft_cluster_make(cluster, 1);
    struct raft_peer *first = raft_cluster_leader(cluster, 0);
    const Drover__ClusterState *old = cluster_state_view(first->state);
    uint64_t index = cluster_state_applied_index(first->state);
    uint64_t next_host_id = old->next_host_id, next_vm_id = old->next_vm_id;
    assert_int_equal(cluster_state_save(first->state, &saved), 0);
    raft_peer_down(cluster, 1);

    struct raft_peer *second = raft_peer_of(cluster, 2);
    struct cluster_state *restored = NULL;
    assert_int_equal(state_restore_load(saved.data, saved.size, &restored, &err), 0);
    assert_int_equal(state_restore_write(second->directory, restored, 2, second->address, &err), 0);
    assert_int_equal(state_restore_write(second->directory, restored, 2, second->address, &err),
                     DROVER_EEXISTS);
    cluster_state_free(restored);
    raft_peer_up(cluster, 2, false);
    assert_ptr_equal(raft_cluster_leader(cluster, 0), second);
    const Drover__ClusterState *view = cluster_state_view(second->state);
    assert_true(cluster_state_applied_index(second->state) >= index);
    assert_int_equal(view->n_hosts, 1);
    /* Nothing is given out twice. */
    assert_true(view->next_host_id > next_host_id + 100);
    assert_true(view->next_vm_id > next_vm_id + 100);
    buffer_done(&saved);
}

static void test_damaged_backup_is_refused(void **state)
{
    struct raft_cluster *cluster = *state;
    struct error err = {0};
    struct buffer saved = {0};
    struct cluster_state *restored = NULL;
    raft_cluster_make(cluster, 1);
    assert_int_equal(cluster_state_save(raft_peer_of(cluster, 1)->state, &saved), 0);
    saved.data[saved.size / 2] ^= 1;
    assert_true(state_restore_load(saved.data, saved.size, &restored, &err) < 0);
    assert_true(err.text[0] != '\0');
    assert_null(restored);
    buffer_done(&saved);
}

/* The backup may be older than the last writes, and than the last move. */
static void test_no_copy_of_a_disk_counts_before_somebody_has_chosen(void **state)
{
    struct world *world = *state;
    struct error err = {0};
    struct buffer saved = {0};
    struct cluster_state *restored = NULL;
    disk_world_hosts(world, 2);
    uint64_t disk_id = disk_world_whole(world, "web");
    assert_done(disk_world_create(world, "single", GIB, 1));
    assert_done(disk_world_made(world, 2, 1));
    assert_done(disk_world_current(world, 2, 1, 0));
    assert_int_equal(cluster_state_save(world->state, &saved), 0);
    assert_int_equal(state_restore_load(saved.data, saved.size, &restored, &err), 0);
    cluster_state_free(world->state);
    world->state = restored;
    assert_false(disk_copy_usable(disk_world_disk(world, disk_id), 1));
    assert_false(disk_copy_usable(disk_world_disk(world, disk_id), 2));
    assert_true(disk_copy_usable(disk_world_disk(world, 2), 1));
    assert_done(disk_world_use(world, disk_id, 2));
    assert_true(disk_copy_usable(disk_world_disk(world, disk_id), 2));
    buffer_done(&saved);
}

/* ---- pending deletions, which may have been undone since the backup ---- */

static Drover__ClusterState *record_of(const struct world *world)
{
    return (Drover__ClusterState *)(uintptr_t)cluster_state_view(world->state);
}

static void restore(struct world *world)
{
    struct error err = {0};
    struct buffer saved = {0};
    assert_int_equal(cluster_state_save(world->state, &saved), 0);
    cluster_state_free(world->state);
    world->state = NULL;
    assert_int_equal(state_restore_load(saved.data, saved.size, &world->state, &err), 0);
    buffer_done(&saved);
    /* Raft loads it as a snapshot, which checks the invariants. */
    struct buffer snapshot = {0};
    assert_int_equal(cluster_state_save(world->state, &snapshot), 0);
    int rv = cluster_state_load(world->state, snapshot.data, snapshot.size, &err);
    buffer_done(&snapshot);
    assert_string_equal(err.text, "");
    assert_int_equal(rv, 0);
}

static void pass_hours(struct world *world, unsigned hours)
{
    Drover__BinTime order = DROVER__BIN_TIME__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    order.passed_ms = UINT64_C(3600) * 1000;
    command.what_case = DROVER__COMMAND__WHAT_BIN_TIME;
    command.bin_time = &order;
    for (unsigned i = 0; i < hours; i++) {
        assert_done(world_apply(world, &command));
    }
}

/* The disk takes 40 of 100 GiB, and had an hour left. */
static uint64_t restore_deleted_disk(struct world *world)
{
    disk_world_hosts(world, 2);
    uint64_t disk_id = disk_world_whole(world, "web");
    assert_done(disk_world_delete(world, disk_id));
    pass_hours(world, BIN_DAYS * 24 - 1);
    restore(world);
    return disk_id;
}

static void test_a_restored_item_stays_until_the_bin_is_emptied(void **state)
{
    struct world *world = *state;
    uint64_t disk_id = restore_deleted_disk(world);
    assert_done(disk_world_delete(world, disk_world_whole(world, "later")));
    pass_hours(world, 2 * BIN_DAYS * 24);
    assert_int_equal(record_of(world)->n_bin, 1);
    assert_false(disk_world_disk(world, disk_id)->removing);
    assert_done(disk_world_empty_bin(world));
    assert_true(disk_world_disk(world, disk_id)->removing);
}

static void test_a_restored_item_keeps_its_space(void **state)
{
    struct world *world = *state;
    uint64_t disk_id = restore_deleted_disk(world), later_id = disk_world_whole(world, "later");
    assert_done(disk_world_delete(world, later_id));
    (void)disk_world_whole(world, "new");
    assert_true(disk_world_disk(world, later_id)->removing);
    assert_int_not_equal(disk_world_create(world, "more", 40 * GIB, 2), 0);
    assert_false(disk_world_disk(world, disk_id)->removing);
}

static uint64_t make_stopped_vm(struct world *world)
{
    assert_done(disk_world_vm(world, "idle", NULL, NULL, 0));
    uint64_t vm_id = world->result.result_id;
    assert_done(world_wanted(world, vm_id, DROVER__VM_WANTED__VM_WANTED_STOPPED));
    return vm_id;
}

static int delete_new_vm(struct world *world)
{
    Drover__VmDelete order = DROVER__VM_DELETE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    order.vm_id = make_stopped_vm(world);
    command.what_case = DROVER__COMMAND__WHAT_VM_DELETE;
    command.vm_delete = &order;
    return world_apply(world, &command);
}

static void test_a_full_bin_purges_no_restored_item(void **state)
{
    struct world *world = *state;
    uint64_t disk_id = restore_deleted_disk(world);
    for (unsigned i = 0; i < LIMIT_BIN; i++) {
        assert_done(delete_new_vm(world));
    }
    assert_false(disk_world_disk(world, disk_id)->removing);
    restore(world);
    assert_int_equal(delete_new_vm(world), DROVER_EWRONGSTATE);
    assert_int_equal(record_of(world)->n_bin, LIMIT_BIN);
}

static void test_the_week_begins_again_where_older_hosts_may_join(void **state)
{
    struct world *world = *state;
    world->level = 3;
    (void)restore_deleted_disk(world);
    assert_int_equal(record_of(world)->bin[0]->kept_ms, 0);
}

static void test_the_week_of_a_deleted_backup_begins_again(void **state)
{
    struct world *world = *state;
    Drover__BackupRecord backup = DROVER__BACKUP_RECORD__INIT;
    Drover__BackupDisk disk = DROVER__BACKUP_DISK__INIT, *disks[] = {&disk};
    Drover__BackupTarget target = DROVER__BACKUP_TARGET__INIT;
    char folder[] = "/backup", digits[] = "0123456789abcdef";
    disk_world_hosts(world, 2);
    target.folder = backup.folder = folder;
    target.key = backup.uid = digits;
    backup.backup_id = 1;
    backup.disks = disks;
    backup.n_disks = 1;
    backup.spec = world_vm(world, make_stopped_vm(world))->spec;
    backup.state = DROVER__BACKUP_STATE__BACKUP_STATE_DONE;
    backup.removed_unix_ms = 1000;
    Drover__ClusterState *record = record_of(world);
    record->backup_target = record_copy(&target);
    record->backups = calloc(1, sizeof(Drover__BackupRecord *));
    assert_non_null(record->backups);
    record->backups[record->n_backups++] = record_copy(&backup);
    uint64_t before_ms = clock_wall_ms();
    restore(world);
    assert_true(record_of(world)->backups[0]->removed_unix_ms >= before_ms);
}

static void test_a_task_that_would_delete_a_vm_is_cancelled(void **state)
{
    struct world *world = *state;
    Drover__VmShutdown order = DROVER__VM_SHUTDOWN__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    disk_world_hosts(world, 2);
    order.vm_id = make_stopped_vm(world);
    order.action = TASK_ACTION(DELETE);
    command.what_case = DROVER__COMMAND__WHAT_VM_SHUTDOWN;
    command.vm_shutdown = &order;
    assert_done(world_apply(world, &command));
    assert_true(task_record_is_active(task_record_last(record_of(world), TASK_TYPE(SHUTDOWN))));
    restore(world);
    assert_int_equal(task_record_last(record_of(world), TASK_TYPE(SHUTDOWN))->outcome, TASK_OUTCOME(CANCELLED));
    assert_done(world_wanted(world, order.vm_id, DROVER__VM_WANTED__VM_WANTED_RUNNING));
}

static void test_a_disk_is_kept_whose_upload_may_have_completed(void **state)
{
    struct world *world = *state;
    Drover__DiskTaskBegin order = DROVER__DISK_TASK_BEGIN__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    disk_world_hosts(world, 2);
    order.disk_id = disk_world_whole(world, "web");
    record_of(world)->disks[0]->receiving = true;
    order.kind = DROVER__DISK_TASK_KIND__DISK_TASK_KIND_RECEIVE;
    order.host_id = 2;
    command.what_case = DROVER__COMMAND__WHAT_DISK_TASK_BEGIN;
    command.disk_task_begin = &order;
    assert_done(world_apply(world, &command));
    restore(world);
    assert_done(world_host_dead(world, 2, DROVER__PROOF_KIND__PROOF_OPERATOR));
    assert_false(disk_world_disk(world, order.disk_id)->removing);
    assert_string_not_equal(disk_world_disk(world, order.disk_id)->fault, "");
}

/* ---- work that may have been completed since the backup ---- */

/* Declares `command`. */
#define COMMAND(field, WHAT, order)                                                                                    \
    Drover__Command command = DROVER__COMMAND__INIT;                                                                   \
    command.what_case = DROVER__COMMAND__WHAT_##WHAT;                                                                  \
    command.field = (order)

static int accept_data(struct world *world, uint64_t disk_id)
{
    Drover__DiskUse order = DROVER__DISK_USE__INIT;
    order.disk_id = disk_id;
    order.host_id = 1;
    order.half_filled = true;
    COMMAND(disk_use, DISK_USE, &order);
    return world_apply(world, &command);
}

static void assert_starts_only_when_accepted(struct world *world, uint64_t vm_id)
{
    uint64_t disk_id = world_vm(world, vm_id)->spec->disks[0]->disk_id;
    assert_non_null(strstr(disk_world_disk(world, disk_id)->fault, "--half-filled"));
    assert_done(world_wanted(world, vm_id, DROVER__VM_WANTED__VM_WANTED_RUNNING));
    assert_refused(disk_world_use(world, disk_id, 1), DROVER_EWRONGSTATE);
    assert_non_null(strstr(world->result.text, "--half-filled"));
    assert_int_not_equal(world_assign(world, vm_id, 1), 0);
    assert_done(accept_data(world, disk_id));
    assert_string_equal(disk_world_disk(world, disk_id)->fault, "");
    assert_done(world_assign(world, vm_id, 1));
}

/* On host 1, with disk 1. */
static uint64_t make_running_vm(struct world *world)
{
    disk_world_hosts(world, 2);
    (void)disk_world_whole(world, "web");
    assert_done(disk_world_vm(world, "web", (const char *[]){"web"}, (uint64_t[]){0}, 1));
    uint64_t vm_id = world->result.result_id;
    assert_done(world_assign(world, vm_id, 1));
    assert_done(world_started(world, vm_id, 1, 1));
    return vm_id;
}

static void assert_stays_stopped(struct world *world, uint64_t vm_id)
{
    assert_done(world_host_dead(world, 1, DROVER__PROOF_KIND__PROOF_OPERATOR));
    const Drover__VmRecord *vm = world_vm(world, vm_id);
    assert_int_equal(task_record_find(record_of(world), vm->task_id)->outcome, TASK_OUTCOME(CANCELLED));
    assert_int_equal(vm->wanted, DROVER__VM_WANTED__VM_WANTED_STOPPED);
    assert_null(vm->next_start);
    assert_int_equal(vm->spec->disks[0]->disk_id, 1);
}

static void test_a_backup_taken_during_an_export_can_be_restored(void **state)
{
    struct world *world = *state;
    Drover__DiskTaskBegin order = DROVER__DISK_TASK_BEGIN__INIT;
    disk_world_hosts(world, 2);
    order.disk_id = disk_world_whole(world, "web");
    order.kind = DROVER__DISK_TASK_KIND__DISK_TASK_KIND_EXPORT;
    COMMAND(disk_task_begin, DISK_TASK_BEGIN, &order);
    assert_done(world_apply(world, &command));
    restore(world);
    assert_done(disk_world_use(world, order.disk_id, 1));
}

static void test_an_import_is_not_resumed(void **state)
{
    struct world *world = *state;
    Drover__ImportTake take = DROVER__IMPORT_TAKE__INIT;
    import_world_hosts(world, 2);
    uint64_t unwanted_id = import_world_vm(world, "mail", false);
    take.vm_id = import_world_vm(world, "web", false);
    take.host_id = 1;
    COMMAND(import_take, IMPORT_TAKE, &take);
    assert_done(world_apply(world, &command));
    restore(world);
    assert_starts_only_when_accepted(world, take.vm_id);
    assert_refused(world_apply(world, &command), DROVER_ENOTFOUND);
    uint64_t disk_id = world_vm(world, unwanted_id)->spec->disks[0]->disk_id;
    assert_done(world_vm_delete(world, unwanted_id));
    assert_done(disk_world_delete(world, disk_id));
}

static void test_the_rollback_of_a_running_vm_is_cancelled(void **state)
{
    struct world *world = *state;
    Drover__VmRestart order = DROVER__VM_RESTART__INIT;
    Drover__VmBack back = DROVER__VM_BACK__INIT;
    back.vm_id = order.vm_id = make_running_vm(world);
    COMMAND(vm_restart, VM_RESTART, &order);
    assert_done(world_apply(world, &command));
    restore(world);
    assert_non_null(world_vm(world, order.vm_id)->next_start); /* a plain restart continues */
    record_of(world)->vms[0]->next_start->back = record_copy(&back);
    restore(world);
    assert_stays_stopped(world, order.vm_id);
}

static void test_the_restore_of_a_running_vm_is_cancelled(void **state)
{
    struct world *world = *state;
    Drover__VmRestart order = DROVER__VM_RESTART__INIT;
    order.vm_id = make_running_vm(world);
    uint64_t disk_id = disk_world_whole(world, "restored");
    assert_int_equal(record_set_string(&record_of(world)->disks[1]->restored_uid, "0123456789abcdef"), 0);
    order.spec = record_copy(world_vm(world, order.vm_id)->spec);
    assert_int_equal(record_set_string(&order.spec->disks[0]->disk, "restored"), 0);
    COMMAND(vm_restart, VM_RESTART, &order);
    assert_done(world_apply(world, &command));
    record_free(order.spec);
    restore(world);
    assert_stays_stopped(world, order.vm_id);
    assert_int_equal(disk_world_disk(world, disk_id)->vm_id, 0);
    assert_done(disk_world_use(world, disk_id, 2));
}

static void test_a_live_restore_is_not_resumed(void **state)
{
    struct world *world = *state;
    Drover__DiskBackup backup = DROVER__DISK_BACKUP__INIT;
    Drover__DiskTaskBegin order = DROVER__DISK_TASK_BEGIN__INIT;
    uint64_t vm_id = make_running_vm(world);
    backup.used = true;
    record_of(world)->disks[0]->backup = record_copy(&backup);
    order.disk_id = 1;
    order.kind = DROVER__DISK_TASK_KIND__DISK_TASK_KIND_RESTORE;
    COMMAND(disk_task_begin, DISK_TASK_BEGIN, &order);
    assert_done(world_apply(world, &command));
    restore(world);
    assert_null(disk_world_disk(world, 1)->task);
    assert_int_equal(world_vm(world, vm_id)->wanted, DROVER__VM_WANTED__VM_WANTED_STOPPED);
    assert_refused(accept_data(world, 1), DROVER_EINUSE);
    assert_done(world_stopped(world, vm_id, 1, 1, false));
    assert_starts_only_when_accepted(world, vm_id);
}

static void test_a_disk_in_a_shared_pool_can_be_accepted(void **state)
{
    struct world *world = *state;
    Drover__DiskCreate order = DROVER__DISK_CREATE__INIT;
    char name[] = "web", secret[] = "0123456789abcdef0123456789abcdef";
    disk_world_hosts(world, 2);
    (void)shared_world_pool(world, DROVER__POOL_KIND__POOL_KIND_NFS, DROVER__POOL_FENCING__POOL_FENCING_WORKS);
    order.pool = record_of(world)->pools[record_of(world)->n_pools - 1]->name;
    order.name = name;
    order.secret = secret;
    order.uid = secret + 16;
    order.size_bytes = GIB;
    order.receive = true;
    COMMAND(disk_create, DISK_CREATE, &order);
    assert_done(world_apply(world, &command));
    assert_non_null(disk_world_disk(world, 1)->shared);
    assert_refused(accept_data(world, 1), DROVER_EWRONGSTATE);
    restore(world);
    assert_refused(disk_world_use(world, 1, 1), DROVER_EWRONGSTATE);
    assert_done(accept_data(world, 1));
    assert_false(disk_is_unfilled(disk_world_disk(world, 1)));
}

static void test_a_disk_that_awaits_its_data_is_not_accepted(void **state)
{
    struct world *world = *state;
    disk_world_hosts(world, 2);
    uint64_t disk_id = disk_world_whole(world, "web");
    record_of(world)->disks[0]->receiving = true;
    assert_int_not_equal(accept_data(world, disk_id), 0);
}

static void test_no_disk_is_accepted_where_older_hosts_may_join(void **state)
{
    struct world *world = *state;
    world->level = 3;
    disk_world_hosts(world, 2);
    uint64_t disk_id = disk_world_whole(world, "web");
    record_of(world)->disks[0]->receiving = true;
    restore(world);
    assert_int_not_equal(accept_data(world, disk_id), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_raft_goes_on_from_a_saved_state, setup, teardown),
        cmocka_unit_test_setup_teardown(test_no_copy_of_a_disk_counts_before_somebody_has_chosen,
                                        world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_damaged_backup_is_refused, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_restored_item_stays_until_the_bin_is_emptied, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_restored_item_keeps_its_space, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_full_bin_purges_no_restored_item, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_the_week_begins_again_where_older_hosts_may_join, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_the_week_of_a_deleted_backup_begins_again, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_task_that_would_delete_a_vm_is_cancelled, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_disk_is_kept_whose_upload_may_have_completed, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_backup_taken_during_an_export_can_be_restored, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_an_import_is_not_resumed, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_the_rollback_of_a_running_vm_is_cancelled, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_the_restore_of_a_running_vm_is_cancelled, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_live_restore_is_not_resumed, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_disk_in_a_shared_pool_can_be_accepted, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_disk_that_awaits_its_data_is_not_accepted, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_no_disk_is_accepted_where_older_hosts_may_join, world_setup, world_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
