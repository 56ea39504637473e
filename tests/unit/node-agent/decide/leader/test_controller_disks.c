/* SPDX-License-Identifier: Apache-2.0 */
/* When a disk gets another copy. The leader is h1. */
#include <stdio.h>
#include <string.h>

#include "consensus/state/cluster_state.h"
#include "consensus/state/storage/disk_copy.h"
#include "consensus/state/storage/replica_move.h"
#include "tests/unit/node-agent/decide/leader/leader_fixture.h"
#include "tests/unit/support/unit.h"

#define MINUTE_MS 60000u
#define GIB       (UINT64_C(1) << 30)

static char run[] = "run1";

static void apply(struct leader_fixture *f, Drover__Command *command)
{
    assert_int_equal(small_cluster_apply(&f->cluster, command), 0);
}

static void storage_says(struct leader_fixture *f, uint64_t host_id, const char *problem)
{
    static char address[] = "10.0.0.1";
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__HostStorage storage = DROVER__HOST_STORAGE__INIT;
    Drover__HostStorageSet set = DROVER__HOST_STORAGE_SET__INIT;
    storage.address = address;
    storage.pool_bytes = problem[0] == '\0' ? 100 * GIB : 0;
    storage.problem = (char *)(uintptr_t)problem;
    storage.locked = strcmp(problem, "locked") == 0;
    Drover__HostStorage part = storage, *parts[] = {&part};
    part.pool_id = cluster_state_view(f->cluster.state)->default_pool_id;
    if (part.pool_id != 0) { /* then only that pool has the problem */
        storage.pools = parts;
        storage.n_pools = 1;
        storage.pool_bytes = 100 * GIB;
        storage.problem = (char *)"";
    }
    set.host_id = host_id;
    set.incarnation = run;
    set.storage = &storage;
    command.what_case = DROVER__COMMAND__WHAT_HOST_STORAGE_SET;
    command.host_storage_set = &set;
    apply(f, &command);
}

static void storage(struct leader_fixture *f, uint64_t host_id)
{
    storage_says(f, host_id, "");
}

/* The one that was made last. */
static const Drover__DiskRecord *disk_of(struct leader_fixture *f)
{
    const Drover__ClusterState *record = cluster_state_view(f->cluster.state);
    return record->disks[record->n_disks - 1];
}

/* Current on each of these hosts. */
static void make_disk(struct leader_fixture *f, uint32_t copies)
{
    char name[] = "web0", uid[] = "0123456789abcdef", secret[] = "0123456789abcdef0123456789abcdef";
    name[3] = uid[0] = (char)('0' + cluster_state_view(f->cluster.state)->n_disks);
    uint64_t host_ids[] = {1, 3};
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__DiskCreate create = DROVER__DISK_CREATE__INIT;
    create.name = name;
    create.uid = uid;
    create.secret = secret;
    create.size_bytes = GIB;
    create.host_ids = host_ids;
    create.n_host_ids = copies;
    command.what_case = DROVER__COMMAND__WHAT_DISK_CREATE;
    command.disk_create = &create;
    apply(f, &command);
    for (size_t i = 0; i <= disk_of(f)->n_copies; i++) {
        bool last = i == disk_of(f)->n_copies;
        const Drover__DiskCopy *copy = disk_of(f)->copies[last ? 0 : i];
        Drover__DiskMade made = DROVER__DISK_MADE__INIT;
        Drover__DiskCurrent current = DROVER__DISK_CURRENT__INIT;
        made.disk_id = current.disk_id = disk_of(f)->disk_id;
        made.host_id = current.host_id = copy->host_id;
        made.incarnation = current.incarnation = run;
        made.changed_index = current.changed_index = copy->changed_index;
        command.what_case = last ? DROVER__COMMAND__WHAT_DISK_CURRENT : DROVER__COMMAND__WHAT_DISK_MADE;
        if (last) {
            command.disk_current = &current;
        } else {
            command.disk_made = &made;
        }
        apply(f, &command);
    }
}

static void test_a_lost_copy_is_rebuilt_after_five_minutes(void **state)
{
    struct leader_fixture *f = *state;
    for (uint64_t host_id = 1; host_id <= 3; host_id++) {
        storage(f, host_id);
    }
    make_disk(f, 2);
    leader_pass(f, MINUTE_MS, true, true);
    leader_pass(f, 4 * MINUTE_MS, true, false);
    assert_int_equal(f->places, 0);
    leader_pass(f, 2 * MINUTE_MS, true, false);
    assert_int_equal(f->places, 1);
    assert_true(replica_move_fills(disk_of(f), 2));
    assert_int_equal(disk_copy(disk_of(f), 3)->state, DROVER__COPY_STATE__COPY_STATE_CURRENT);
}

static void test_at_level_2_a_lost_copy_is_dropped_and_resynced_after_half_an_hour(void **state)
{
    struct leader_fixture *f = *state;
    ((Drover__ClusterState *)(uintptr_t)cluster_state_view(f->cluster.state))->level = 2;
    for (uint64_t host_id = 1; host_id <= 3; host_id++) {
        storage(f, host_id);
    }
    make_disk(f, 2);
    leader_pass(f, MINUTE_MS, true, true);
    leader_pass(f, 29 * MINUTE_MS, true, false);
    assert_int_equal(f->places, 0);
    leader_pass(f, 2 * MINUTE_MS, true, false);
    assert_int_equal(f->places, 1);
    assert_int_equal(disk_copy(disk_of(f), 2)->state, DROVER__COPY_STATE__COPY_STATE_MAKING);
    assert_int_equal(disk_copy(disk_of(f), 3)->state, DROVER__COPY_STATE__COPY_STATE_REMOVING);
}

/* Its host is well, but for the device below its disks. */
static void test_a_copy_on_a_dead_device_is_rebuilt_unless_the_device_returns(void **state)
{
    struct leader_fixture *f = *state;
    for (uint64_t host_id = 1; host_id <= 3; host_id++) {
        storage(f, host_id);
    }
    make_disk(f, 2);
    leader_pass(f, 31 * MINUTE_MS, true, true);
    assert_int_equal(f->places, 0);
    storage_says(f, 3, "its devices don't answer");
    leader_pass(f, 4 * MINUTE_MS, true, true);
    assert_int_equal(f->places, 0);
    leader_pass(f, 2 * MINUTE_MS, true, true);
    assert_int_equal(f->places, 1);
    assert_true(replica_move_fills(disk_of(f), 2));
    storage(f, 3);
    leader_pass(f, MINUTE_MS, true, true);
    assert_int_equal(disk_of(f)->move->phase, REPLICA_MOVE_PHASE(CANCELLED));
}

static void test_only_the_replicas_in_a_failed_pool_are_rebuilt(void **state)
{
    struct leader_fixture *f = *state;
    Drover__PoolRecord pool = DROVER__POOL_RECORD__INIT;
    Drover__PoolAdd add = DROVER__POOL_ADD__INIT;
    Drover__PoolSet set = DROVER__POOL_SET__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    storage(f, 1);
    storage(f, 3);
    make_disk(f, 2);
    pool.name = pool.uid = (char *)"0123456789abcdef";
    add.pool = &pool;
    command.what_case = DROVER__COMMAND__WHAT_POOL_ADD;
    command.pool_add = &add;
    apply(f, &command);
    set.pool_id = cluster_state_view(f->cluster.state)->pools[0]->pool_id;
    set.make_default = true;
    command.what_case = DROVER__COMMAND__WHAT_POOL_SET;
    command.pool_set = &set;
    apply(f, &command);
    test_a_copy_on_a_dead_device_is_rebuilt_unless_the_device_returns(state);
    assert_null(cluster_state_view(f->cluster.state)->disks[0]->move);
}

static void test_a_locked_copy_is_not_given_up(void **state)
{
    struct leader_fixture *f = *state;
    for (uint64_t host_id = 1; host_id <= 3; host_id++) {
        storage(f, host_id);
    }
    make_disk(f, 2);
    storage_says(f, 3, "locked");
    leader_pass(f, 40 * MINUTE_MS, true, true);
    assert_int_equal(f->places, 0);
}

static void test_a_second_copy_is_made_once_there_is_a_host_for_it(void **state)
{
    struct leader_fixture *f = *state;
    storage(f, 1);
    make_disk(f, 1);
    leader_pass(f, MINUTE_MS, true, true);
    assert_int_equal(f->places, 0);
    storage(f, 2);
    leader_pass(f, MINUTE_MS, true, true);
    assert_int_equal(f->places, 1);
    assert_non_null(disk_copy(disk_of(f), 2));
}

/* A VM with a disk on hosts 1 and 3, and one on host 1 alone. The storage of host 3 has failed four minutes ago. */
static struct leader_fixture *with_a_disk_that_lacks_a_replica(void **state)
{
    static char name[] = "web", kernel[] = "/boot/vmlinuz", first[] = "web0", second[] = "web1";
    struct leader_fixture *f = *state;
    Drover__DiskSpec specs[] = {DROVER__DISK_SPEC__INIT, DROVER__DISK_SPEC__INIT}, *list[] = {&specs[0], &specs[1]};
    Drover__VmSpec spec = DROVER__VM_SPEC__INIT;
    Drover__VmCreate create = DROVER__VM_CREATE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    leader_pass(f, MINUTE_MS, true, true);
    for (uint64_t host_id = 1; host_id <= 3; host_id++) {
        storage(f, host_id);
    }
    make_disk(f, 2);
    storage_says(f, 3, "its devices don't answer");
    storage_says(f, 2, "it has no device");
    make_disk(f, 1);
    storage(f, 2);
    specs[0].disk = first;
    specs[1].disk = second;
    spec.name = name;
    spec.kernel = kernel;
    spec.memory_bytes = GIB;
    spec.cpus = 1;
    spec.disks = list;
    spec.n_disks = 2;
    create.spec = &spec;
    create.wanted = DROVER__VM_WANTED__VM_WANTED_STOPPED;
    command.what_case = DROVER__COMMAND__WHAT_VM_CREATE;
    command.vm_create = &create;
    apply(f, &command);
    leader_pass(f, 4 * MINUTE_MS, true, true);
    assert_int_equal(f->places, 0);
    return f;
}

static void test_a_missing_replica_joins_those_of_the_other_disks_when_their_host_returns(void **state)
{
    struct leader_fixture *f = with_a_disk_that_lacks_a_replica(state);
    storage(f, 3);
    leader_pass(f, MINUTE_MS, true, true);
    assert_int_equal(f->places, 1);
    assert_true(replica_move_fills(disk_of(f), 3));
}

static void test_a_missing_replica_is_rebuilt_with_those_of_the_other_disks_when_their_host_is_gone(void **state)
{
    struct leader_fixture *f = with_a_disk_that_lacks_a_replica(state);
    leader_pass(f, 2 * MINUTE_MS, true, true);
    assert_int_equal(f->places, 1);
    assert_true(replica_move_fills(disk_of(f), 2));
    assert_true(replica_move_fills(cluster_state_view(f->cluster.state)->disks[0], 2));
}

static void test_a_disk_in_the_recycle_bin_waits_for_the_move_of_another_disk_of_its_vm(void **state)
{
    struct leader_fixture *f = with_a_disk_that_lacks_a_replica(state);
    Drover__VmDelete delete = DROVER__VM_DELETE__INIT;
    Drover__ReplicaMove move = DROVER__REPLICA_MOVE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    delete.vm_id = disk_of(f)->vm_id;
    delete.disks = true;
    command.what_case = DROVER__COMMAND__WHAT_VM_DELETE;
    command.vm_delete = &delete;
    apply(f, &command);
    move.disk_id = disk_of(f)->disk_id;
    move.to_host_id = 2;
    command.what_case = DROVER__COMMAND__WHAT_REPLICA_MOVE;
    command.replica_move = &move;
    apply(f, &command);
    leader_pass(f, 30 * MINUTE_MS, true, true);
    assert_int_equal(f->places, 0);
    assert_true(replica_move_fills(disk_of(f), 2));
    assert_null(disk_copy(cluster_state_view(f->cluster.state)->disks[0], 2));
}

static void catch_up(struct leader_fixture *f)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__ReplicaMoveReport report = DROVER__REPLICA_MOVE_REPORT__INIT;
    report.move_index = disk_of(f)->move->run->index;
    report.revision = disk_of(f)->move->revision;
    report.host_id = 2;
    report.incarnation = run;
    report.news = REPLICA_MOVE_NEWS(CAUGHT_UP);
    command.what_case = DROVER__COMMAND__WHAT_REPLICA_MOVE_REPORT;
    command.replica_move_report = &report;
    apply(f, &command);
}

static void resync_old_replica(struct leader_fixture *f)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__DiskReady ready = DROVER__DISK_READY__INIT;
    Drover__DiskCurrent current = DROVER__DISK_CURRENT__INIT;
    ready.disk_id = current.disk_id = disk_of(f)->disk_id;
    ready.host_id = current.copy_host_id = 3;
    current.host_id = 1;
    ready.incarnation = current.incarnation = run;
    ready.changed_index = disk_copy(disk_of(f), 3)->changed_index;
    command.what_case = DROVER__COMMAND__WHAT_DISK_READY;
    command.disk_ready = &ready;
    apply(f, &command);
    current.changed_index = disk_copy(disk_of(f), 3)->changed_index;
    command.what_case = DROVER__COMMAND__WHAT_DISK_CURRENT;
    command.disk_current = &current;
    apply(f, &command);
}

static void test_each_cut_has_twice_the_time_of_the_one_that_was_undone(void **state)
{
    struct leader_fixture *f = *state;
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__ReplicaMove move = DROVER__REPLICA_MOVE__INIT;
    leader_pass(f, MINUTE_MS, true, true);
    for (uint64_t host_id = 1; host_id <= 3; host_id++) {
        storage(f, host_id);
    }
    make_disk(f, 2);
    move.disk_id = disk_of(f)->disk_id;
    move.from_host_id = 3;
    move.to_host_id = 2;
    command.what_case = DROVER__COMMAND__WHAT_REPLICA_MOVE;
    command.replica_move = &move;
    apply(f, &command);
    for (uint64_t limit_ms = 5000; limit_ms <= 20000; limit_ms *= 2) {
        catch_up(f);
        leader_pass(f, limit_ms - 1000, true, true);
        assert_true(replica_move_is_cut(disk_of(f)));
        leader_pass(f, 2000, true, true);
        assert_false(replica_move_is_cut(disk_of(f)));
        resync_old_replica(f);
    }
    assert_int_equal(disk_of(f)->move->phase, REPLICA_MOVE_PHASE(FAILED));
}

/* Host 3 is gone, and the rebuild on host 2 fails. */
static void fail_rebuild(struct leader_fixture *f)
{
    static char reason[] = "a sector is unreadable";
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__ReplicaMoveCancel cancel = DROVER__REPLICA_MOVE_CANCEL__INIT;
    test_a_lost_copy_is_rebuilt_after_five_minutes((void *[]){f});
    cancel.disk_id = disk_of(f)->disk_id;
    cancel.reason = reason;
    command.what_case = DROVER__COMMAND__WHAT_REPLICA_MOVE_CANCEL;
    command.replica_move_cancel = &cancel;
    apply(f, &command);
    Drover__DiskGone gone = DROVER__DISK_GONE__INIT;
    gone.disk_id = cancel.disk_id;
    gone.host_id = 2;
    gone.incarnation = run;
    command.what_case = DROVER__COMMAND__WHAT_DISK_GONE;
    command.disk_gone = &gone;
    apply(f, &command);
    leader_pass(f, 26 * MINUTE_MS, true, false);
}

static void test_the_resync_after_a_failed_rebuild_keeps_the_absent_replica(void **state)
{
    fail_rebuild(*state);
    assert_int_equal(disk_copy(disk_of(*state), 2)->state, DROVER__COPY_STATE__COPY_STATE_MAKING);
    assert_true(disk_copy(disk_of(*state), 3)->kept);
}

static void test_at_level_3_no_resync_replaces_the_absent_replica(void **state)
{
    struct leader_fixture *f = *state;
    ((Drover__ClusterState *)(uintptr_t)cluster_state_view(f->cluster.state))->level = 3;
    fail_rebuild(f);
    assert_int_equal(disk_copy(disk_of(f), 3)->state, DROVER__COPY_STATE__COPY_STATE_CURRENT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_lost_copy_is_rebuilt_after_five_minutes, leader_setup,
                                        leader_teardown),
        cmocka_unit_test_setup_teardown(test_at_level_2_a_lost_copy_is_dropped_and_resynced_after_half_an_hour,
                                        leader_setup, leader_teardown),
        cmocka_unit_test_setup_teardown(test_a_copy_on_a_dead_device_is_rebuilt_unless_the_device_returns, leader_setup, leader_teardown),
        cmocka_unit_test_setup_teardown(test_the_resync_after_a_failed_rebuild_keeps_the_absent_replica, leader_setup,
                                        leader_teardown),
        cmocka_unit_test_setup_teardown(test_at_level_3_no_resync_replaces_the_absent_replica, leader_setup,
                                        leader_teardown),
        cmocka_unit_test_setup_teardown(test_a_locked_copy_is_not_given_up, leader_setup, leader_teardown),
        cmocka_unit_test_setup_teardown(test_only_the_replicas_in_a_failed_pool_are_rebuilt, leader_setup, leader_teardown),
        cmocka_unit_test_setup_teardown(test_a_missing_replica_joins_those_of_the_other_disks_when_their_host_returns,
                                        leader_setup, leader_teardown),
        cmocka_unit_test_setup_teardown(
            test_a_missing_replica_is_rebuilt_with_those_of_the_other_disks_when_their_host_is_gone, leader_setup,
            leader_teardown),
        cmocka_unit_test_setup_teardown(test_a_disk_in_the_recycle_bin_waits_for_the_move_of_another_disk_of_its_vm,
                                        leader_setup, leader_teardown),
        cmocka_unit_test_setup_teardown(test_each_cut_has_twice_the_time_of_the_one_that_was_undone, leader_setup,
                                        leader_teardown),
        cmocka_unit_test_setup_teardown(test_a_second_copy_is_made_once_there_is_a_host_for_it,
                                        leader_setup, leader_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
