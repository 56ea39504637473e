/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/support/unit.h"

#include "node-agent/decide/storage/barrier_flush.h"
#include "node-agent/decide/storage/disk_plan.h"
#include "node-agent/decide/storage/trap_plan.h"

/* An unattached disk that is in sync on hosts 1 and 2, and a VM of this release on host 2. */
struct fixture {
    Drover__ClusterState record;
    Drover__DiskRecord disk;
    Drover__DiskCopy own, other, *copies[2];
    Drover__VmRecord vm, *vms[1];
    Drover__VmSpec spec;
    struct disk_seen seen;
};

static void init(struct fixture *f)
{
    static char no_limit[] = "";
    *f = (struct fixture){
        .record = {.level = 4, .n_vms = 1, .vms = f->vms},
        .disk = {.writes_durable = true, .n_copies = 2, .copies = f->copies},
        .own = {.host_id = 1, .state = DROVER__COPY_STATE__COPY_STATE_CURRENT},
        .other = {.host_id = 2, .state = DROVER__COPY_STATE__COPY_STATE_CURRENT},
        .copies = {&f->own, &f->other},
        .vm = {.spec = &f->spec,
               .owner_host_id = 2,
               .started_epoch = 1,
               .machine = 4,
               .discs_optional = true,
               .cpu_limit = no_limit},
        .vms = {&f->vm},
        .seen = {.link = DISK_LINK_CONNECTED, .own = DISK_DATA_WHOLE, .other = DISK_DATA_WHOLE},
    };
}

/* Whether host 1 flushes after these assignments to a new fixture `f`. */
#define FLUSHES(...) (init(&f), __VA_ARGS__, !barrier_flush_is_redundant(&f.record, &f.disk, &f.seen, 1))

static void test_replicas_in_sync_need_no_flush(void **state)
{
    struct fixture f;
    assert_false(FLUSHES(f.seen.primary = false));
    assert_false(FLUSHES(f.seen.primary = true, f.seen.two_writers = true));
    assert_false(FLUSHES(f.disk.verify_index = 7, f.seen.comparing = true));
}

static void test_a_resync_that_may_come_keeps_it(void **state)
{
    struct fixture f;
    assert_true(FLUSHES(f.own.state = DROVER__COPY_STATE__COPY_STATE_FILLING));
    assert_true(FLUSHES(f.other.state = DROVER__COPY_STATE__COPY_STATE_BEHIND));
    assert_true(FLUSHES(f.own.restarted = true));
    assert_true(FLUSHES(f.other.given_up = true));
    assert_true(FLUSHES(f.disk.n_copies = 1));
    assert_true(FLUSHES(f.disk.differs_bytes = 4096));
    assert_true(FLUSHES(f.seen.behind_bytes = 4096));
    assert_true(FLUSHES(f.seen.link = DISK_LINK_WAITS));
    assert_true(FLUSHES(f.seen.own = DISK_DATA_EMPTY));
    assert_true(FLUSHES(f.seen.other = DISK_DATA_UNKNOWN));
}

static void test_a_writer_of_an_older_release_keeps_it(void **state)
{
    struct fixture f;
    Drover__DiskTask task = DROVER__DISK_TASK__INIT;
    assert_true(FLUSHES(f.record.level = 3));
    assert_true(FLUSHES(f.disk.writes_durable = false));
    assert_true(FLUSHES(f.disk.task = &task));
    assert_true(FLUSHES(f.vm.machine = 3));
    assert_true(FLUSHES(f.vm.discs_optional = false));
    assert_true(FLUSHES(f.vm.discs_optional = false, f.vm.owner_host_id = 1));
    assert_false(FLUSHES(f.vm.discs_optional = false, f.vm.owner_host_id = 3));
    assert_false(FLUSHES(f.vm.discs_optional = false, f.vm.owner_host_id = 0));
}

#define TRAPS(...)                                                                                                     \
    (init(&f), f.vm.vm_id = f.disk.vm_id = 9, __VA_ARGS__, trap_plan_make(&f.record, &f.disk, &f.seen, 1))

static void test_errors_are_trapped_while_a_peer_could_acknowledge(void **state)
{
    struct fixture f;
    Drover__Migration migration = DROVER__MIGRATION__INIT;
    assert_int_equal(TRAPS(f.vm.owner_host_id = 2), DISK_TRAP_ALL);
    assert_int_equal(TRAPS(f.vm.owner_host_id = 1), DISK_TRAP_WRITES);
    assert_int_equal(TRAPS(f.vm.owner_host_id = 0), DISK_TRAP_ALL);
    assert_true(TRAPS(f.vm.owner_host_id = 1, f.vm.migration = &migration, f.disk.verify_index = 7) & DISK_TRAP_READS);
    assert_true(TRAPS(f.seen.failing = true) & DISK_TRAP_READS);
    assert_true(TRAPS(f.vm.owner_host_id = 0, f.seen.failing = true, f.seen.link = DISK_LINK_WAITS) & DISK_TRAP_READS);
    assert_int_equal(TRAPS(f.own.state = DROVER__COPY_STATE__COPY_STATE_FILLING), DISK_TRAP_ALL);
    assert_int_equal(TRAPS(f.vm.owner_host_id = 1, f.seen.leads = true, f.seen.link = DISK_LINK_WAITS),
                     DISK_TRAP_WRITES);
    assert_int_equal(TRAPS(f.seen.link = DISK_LINK_WAITS, f.seen.other = DISK_DATA_UNKNOWN), DISK_TRAP_ALL);
    assert_int_equal(TRAPS(f.disk.writes_durable = false), DISK_TRAP_ALL);
    assert_int_equal(TRAPS(f.seen.link = DISK_LINK_OFF), 0);
    assert_int_equal(TRAPS(f.record.level = 3), 0);
}

static void test_errors_pass_where_data_depends_on_them(void **state)
{
    struct fixture f;
    assert_int_equal(TRAPS(f.seen.own = DISK_DATA_EMPTY), DISK_TRAP_WRITES);
    assert_int_equal(TRAPS(f.other.given_up = true, f.seen.other = DISK_DATA_UNKNOWN), DISK_TRAP_WRITES);
    assert_int_equal(TRAPS(f.other.state = DROVER__COPY_STATE__COPY_STATE_FILLING, f.seen.other = DISK_DATA_EMPTY),
                     DISK_TRAP_WRITES);
    assert_false(TRAPS(f.vm.owner_host_id = 0, f.seen.failing = true) & DISK_TRAP_READS);
    assert_int_equal(TRAPS(f.seen.link = DISK_LINK_WAITS, f.other.state = DROVER__COPY_STATE__COPY_STATE_FILLING),
                     DISK_TRAP_WRITES);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_replicas_in_sync_need_no_flush),
        cmocka_unit_test(test_a_resync_that_may_come_keeps_it),
        cmocka_unit_test(test_a_writer_of_an_older_release_keeps_it),
        cmocka_unit_test(test_errors_are_trapped_while_a_peer_could_acknowledge),
        cmocka_unit_test(test_errors_pass_where_data_depends_on_them),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
