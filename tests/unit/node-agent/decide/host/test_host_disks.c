/* SPDX-License-Identifier: Apache-2.0 */
/* A guest waits until the cluster knows its disks. */
#include "tests/unit/support/unit.h"

#include "base/err.h"
#include "consensus/state/cluster_state.h"
#include "tests/unit/node-agent/decide/host/host_fixture.h"
#include "tests/unit/support/late_report.h"

#define RESUME DROVER__CONTROL_REQUEST__ORDER_RESUME
#define QUIT   DROVER__CONTROL_REQUEST__ORDER_QUIT

/* A VMM that stands paused, as it is started, with one disk. */
static void says_disk(struct host_fixture *f, uint64_t vm_id, uint64_t epoch)
{
    Drover__VmStatus status = DROVER__VM_STATUS__INIT;
    Drover__FoundDisk disk = DROVER__FOUND_DISK__INIT;
    Drover__FoundDisk *disks[] = {&disk};

    disk.path = (char *)(uintptr_t) "/dev/sda";
    disk.identity = (char *)(uintptr_t) "scsi:1";
    disk.writable = true;
    status.vm_id = vm_id;
    status.epoch = epoch;
    status.run_state = DROVER__VM_RUN_STATE__VM_RUN_PAUSED;
    status.paused_wanted = true;
    status.disks = disks;
    status.n_disks = 1;
    host_core_vmm_status(f->core, &status, f->now_ms);
    tick(f);
}

static uint64_t waiting_vm(struct host_fixture *f)
{
    uint64_t vm = small_cluster_vm(&f->cluster);

    small_cluster_assign(&f->cluster, vm, HOST_SELF);
    settle(f);
    says_disk(f, vm, 1);
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT_VM_DISKS);
    assert_orders(f, RESUME, 0);
    return vm;
}

/* A second disk stands for one that was hot-plugged. */
static void disks_apply_some(struct host_fixture *f, uint64_t vm_id, size_t count)
{
    Drover__VmDisks order = DROVER__VM_DISKS__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;

    Drover__FoundDisk disk = DROVER__FOUND_DISK__INIT;
    Drover__FoundDisk *disks[] = {&disk, &disk};

    disk.path = (char *)(uintptr_t) "/dev/sda";
    disk.identity = (char *)(uintptr_t) "scsi:1";
    disk.writable = true;
    order.disks = disks;
    order.n_disks = count;
    order.vm_id = vm_id;
    order.epoch = 1;
    order.host_id = HOST_SELF;
    order.incarnation = (char *)(uintptr_t) "run1";
    command.what_case = DROVER__COMMAND__WHAT_VM_DISKS;
    command.vm_disks = &order;
    assert_int_equal(small_cluster_apply(&f->cluster, &command), 0);
}

static void disks_apply(struct host_fixture *f, uint64_t vm_id)
{
    disks_apply_some(f, vm_id, 1);
}

static void test_an_old_status_does_not_undo_a_hot_plug(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = waiting_vm(f);
    disks_apply_some(f, vm, 2);
    says_disk(f, vm, 1);
    assert_orders(f, RESUME, 1);
}

static void test_the_guest_runs_once_its_disks_are_known(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = waiting_vm(f);

    disks_apply(f, vm);
    host_core_proposal_done(f->core, f->proposal_id, 0, "", f->now_ms);
    tick(f);
    assert_orders(f, RESUME, 1);
    assert_orders(f, QUIT, 0);
    says(f, vm, 1, DROVER__VM_RUN_STATE__VM_RUN_RUNNING);
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT_VM_STARTED); /* at once */
}

static void test_a_vm_whose_disk_is_in_use_ends_and_says_why(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = waiting_vm(f);
    unsigned starts = f->starts;

    host_core_proposal_done(f->core, f->proposal_id, DROVER_EINUSE, "it is VM a's",
                            f->now_ms);
    tick(f);
    assert_orders(f, RESUME, 0);
    assert_orders(f, QUIT, 1);
    host_core_vmm_gone(f->core, vm, 1, "told to quit", false, f->now_ms);
    f->now_ms += 300;
    tick(f);
    assert_int_equal(f->proposed,
                     DROVER__COMMAND__WHAT_VM_STOPPED); /* so that others try */
    assert_int_equal(f->starts, starts);
}

static void test_a_stop_does_not_let_the_guest_run_before(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = waiting_vm(f);

    small_cluster_wanted(&f->cluster, vm, DROVER__VM_WANTED__VM_WANTED_STOPPED);
    tick(f);
    assert_orders(f, RESUME, 0);
    assert_orders(f, QUIT, 1);
}

/* A paused VMM whose VM has these host paths. `late` is NULL in older releases. */
static uint64_t says_late(struct host_fixture *f, const char *host_paths, Drover__LateWrites *late)
{
    Drover__VmStatus status = DROVER__VM_STATUS__INIT;
    status.vm_id = small_cluster_vm(&f->cluster);
    status.epoch = 1;
    status.run_state = DROVER__VM_RUN_STATE__VM_RUN_PAUSED;
    status.paused_wanted = true;
    status.late_writes = late;
    small_cluster_assign(&f->cluster, status.vm_id, HOST_SELF);
    settle(f);
    Drover__VmSpec *spec = cluster_state_vm(f->cluster.state, status.vm_id)->spec;
    char *none = spec->host_paths;
    spec->host_paths = (char *)(uintptr_t)host_paths;
    host_core_vmm_status(f->core, &status, f->now_ms);
    tick(f);
    spec->host_paths = none;
    return status.vm_id;
}

static void test_the_guest_runs_once_its_late_writes_are_known(void **state)
{
    struct host_fixture *f = *state;
    Drover__LateWrites late = DROVER__LATE_WRITES__INIT;
    late.cause = DROVER__LATE_CAUSE__LATE_SOFT_NFS;
    uint64_t vm = says_late(f, "", &late);
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT_VM_LATE_WRITES);
    assert_orders(f, RESUME, 0);
    assert_int_equal(small_cluster_apply(&f->cluster, late_report(f->cluster.state, vm, late.cause)), 0);
    tick(f);
    assert_orders(f, RESUME, 1);
}

static void test_an_older_vmm_is_not_trusted_with_a_writable_host_path(void **state)
{
    struct host_fixture *f = *state;
    (void)says_late(f, "/a:/a:ro,/b:/b", NULL);
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT_VM_LATE_WRITES);
}

static void test_late_writes_stop_no_guest_below_level_4(void **state)
{
    struct host_fixture *f = *state;
    ((Drover__ClusterState *)(uintptr_t)cluster_state_view(f->cluster.state))->level = 3;
    (void)says_late(f, "/b:/b", NULL);
    assert_int_not_equal(f->proposed, DROVER__COMMAND__WHAT_VM_LATE_WRITES);
    assert_orders(f, RESUME, 1);
}

static void test_an_older_cluster_is_not_told(void **state)
{
    struct host_fixture *f = *state;
    uint64_t vm = small_cluster_vm(&f->cluster);

    /* Nobody else has the state. */
    ((Drover__ClusterState *)(uintptr_t)cluster_state_view(f->cluster.state))->level = 0;
    small_cluster_assign(&f->cluster, vm, HOST_SELF);
    settle(f);
    says_disk(f, vm, 1);
    assert_orders(f, RESUME, 1);
}

#define HOST_TEST(name)                                                                  \
    cmocka_unit_test_setup_teardown(name, host_fixture_setup, host_fixture_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        HOST_TEST(test_an_old_status_does_not_undo_a_hot_plug),
        HOST_TEST(test_the_guest_runs_once_its_disks_are_known),
        HOST_TEST(test_a_vm_whose_disk_is_in_use_ends_and_says_why),
        HOST_TEST(test_a_stop_does_not_let_the_guest_run_before),
        HOST_TEST(test_the_guest_runs_once_its_late_writes_are_known),
        HOST_TEST(test_an_older_vmm_is_not_trusted_with_a_writable_host_path),
        HOST_TEST(test_late_writes_stop_no_guest_below_level_4),
        HOST_TEST(test_an_older_cluster_is_not_told),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
