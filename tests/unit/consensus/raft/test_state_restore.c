/* SPDX-License-Identifier: Apache-2.0 */
/* A cluster that begins again from a saved state, on a real raft node. */
#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "base/clock.h"
#include "base/limits.h"
#include "consensus/raft/state_restore.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/bin.h"
#include "consensus/state/storage/disk_copy.h"
#include "consensus/state/task/task_record.h"
#include "tests/unit/support/disk_world.h"
#include "tests/unit/consensus/raft/raft_cluster.h"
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
    restore(world); /* the state is valid */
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
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
