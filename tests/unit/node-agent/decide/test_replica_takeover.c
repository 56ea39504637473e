/* SPDX-License-Identifier: Apache-2.0 */
/* VM 1 has run on host 1, which stays off. Host 2 has the other replica, and has rebooted. */
#include "tests/unit/support/unit.h"

#include "consensus/state/storage/disk_copy.h"
#include "consensus/state/storage/replica_takeover.h"
#include "node-agent/decide/storage/disk_plan.h"
#include "tests/unit/support/disk_world.h"

#define APPLY(what, member, order)                                                                                     \
    world_apply(world,                                                                                                 \
                &(Drover__Command){PROTOBUF_C_MESSAGE_INIT(&drover__command__descriptor), .request_id = (char *)"",    \
                                   .by = (char *)"", .what_case = DROVER__COMMAND__WHAT_##what, .member = (order)})

enum { VM = 1, WEB = 1, LOG = 2, OLD_MACHINE = 3, NEW_MACHINE = 4 };

static void assign(struct world *world, uint32_t machine, size_t disk_count)
{
    static const char *const disks[] = {"web", "log"};
    static const uint64_t sizes[] = {0, 0};
    Drover__VmAssign order = DROVER__VM_ASSIGN__INIT;
    disk_world_hosts(world, 3);
    assert_done(disk_world_storage(world, 3, 0, ""));
    assert_int_equal(disk_world_whole(world, "web"), WEB);
    assert_int_equal(disk_world_whole(world, "log"), LOG);
    assert_done(disk_world_vm(world, "web", disks, sizes, disk_count));
    order.vm_id = VM;
    order.host_id = 1;
    order.machine = machine;
    assert_done(APPLY(VM_ASSIGN, vm_assign, &order));
}

static void run(struct world *world, uint32_t machine, size_t disk_count)
{
    assign(world, machine, disk_count);
    assert_done(world_started(world, VM, 1, 1));
}

static void raise_level(struct world *world)
{
    uint64_t host_ids[] = {1, 2, 3};
    Drover__ClusterLevel order = DROVER__CLUSTER_LEVEL__INIT;
    order.level = 4;
    order.host_ids = host_ids;
    order.n_host_ids = 3;
    assert_done(APPLY(CLUSTER_LEVEL, cluster_level, &order));
}

static void cut_power(struct world *world)
{
    assert_done(world_host_up(world, 2, "boot8", "run8"));
    assert_done(world_host_dead(world, 1, DROVER__PROOF_KIND__PROOF_LEASE_WATCHDOG));
}

static struct disk_seen see_log(const struct disk_view *view, const Drover__DiskRecord *disk)
{
    assert_int_equal(disk->disk_id, LOG);
    return *(const struct disk_seen *)view->owner;
}

static bool claims_beside(const struct world *world, enum disk_data data, struct disk_seen log)
{
    const struct disk_seen seen = {.made = true, .attached = true, .own = data, .size_bytes = 40 * GIB};
    const struct disk_view view = {.host_id = 2, .incarnation = "run8", .settled = true, .see = see_log, .owner = &log};
    struct disk_plan plan;
    disk_plan_make(world->state, disk_world_disk(world, WEB), &seen, &view, &plan);
    return plan.word.kind == DISK_WORD_BEHIND && plan.word.copy_host_id == 1;
}

static bool claims(const struct world *world, enum disk_data data)
{
    return claims_beside(world, data, (struct disk_seen){.own = DISK_DATA_WHOLE});
}

static bool awaits_guest(struct world *world, uint64_t host_id)
{
    return replica_takeover_awaits_guest(cluster_state_view(world->state), world_host(world, host_id));
}

static void assert_waits(struct world *world)
{
    assert_false(claims(world, DISK_DATA_WHOLE));
    assert_refused(disk_world_behind(world, WEB, 2, 1), DROVER_ECONFLICT);
    assert_int_not_equal(world_assign(world, VM, 2), 0);
}

static void assert_takes_over(struct world *world)
{
    assert_false(claims(world, DISK_DATA_EMPTY));
    assert_true(claims(world, DISK_DATA_OLD));
    assert_true(claims(world, DISK_DATA_WHOLE));
    assert_done(disk_world_behind(world, WEB, 2, 1));
    assert_done(world_assign(world, VM, 2));
}

static void test_a_vm_starts_on_the_other_replica_once_a_cluster_shutdown_is_over(void **state)
{
    struct world *world = *state;
    Drover__ClusterShutdown shutdown = DROVER__CLUSTER_SHUTDOWN__INIT;
    Drover__HostLeft left = DROVER__HOST_LEFT__INIT;
    run(world, NEW_MACHINE, 1);
    shutdown.leaving = DROVER__HOST_LEAVING__HOST_LEAVING_STOP;
    assert_false(awaits_guest(world, 2));
    assert_done(APPLY(CLUSTER_SHUTDOWN, cluster_shutdown, &shutdown));
    assert_true(awaits_guest(world, 2));
    assert_false(awaits_guest(world, 1) || awaits_guest(world, 3));
    assert_done(world_stopped(world, VM, 1, 1, false));
    assert_false(awaits_guest(world, 2));
    for (left.host_id = 1; left.host_id <= 3; left.host_id++) {
        left.incarnation = world_host(world, left.host_id)->incarnation;
        left.leaving_index = world_host(world, left.host_id)->leaving_index;
        assert_done(APPLY(HOST_LEFT, host_left, &left));
    }
    assert_done(world_host_up(world, 2, "boot8", "run8"));
    assert_waits(world);
    assert_done(world_host_up(world, 3, "boot7", "run7"));
    assert_takes_over(world);

    assert_done(world_host_up(world, 1, "boot9", "run9"));
    assert_false(disk_copy_usable(disk_world_disk(world, WEB), 1));
    assert_done(disk_world_ready(world, WEB, 1));
    assert_done(disk_world_current(world, WEB, 2, 1));
}

static void test_the_last_host_is_preferred_while_its_pool_works(void **state)
{
    struct world *world = *state;
    run(world, NEW_MACHINE, 1);
    cut_power(world);
    assert_done(world_host_up(world, 1, "boot9", "run9"));
    assert_waits(world);
    assert_done(disk_world_storage(world, 1, 0, "its device is missing"));
    assert_takes_over(world);
}

static void test_nothing_is_taken_from_a_host_that_owns_the_vm(void **state)
{
    run(*state, NEW_MACHINE, 1);
    assert_done(world_host_up(*state, 2, "boot8", "run8"));
    assert_done(disk_world_storage(*state, 1, 0, "its device is missing"));
    assert_waits(*state);
}

static void test_one_outdated_disk_keeps_all_from_taking_over(void **state)
{
    struct world *world = *state;
    run(world, NEW_MACHINE, 2);
    assert_done(disk_world_behind(world, LOG, 1, 2));
    cut_power(world);
    assert_waits(world);
    assert_refused(disk_world_behind(world, LOG, 2, 1), DROVER_ECONFLICT);
}

static void test_one_inconsistent_disk_keeps_all_from_taking_over(void **state)
{
    struct world *world = *state;
    run(world, NEW_MACHINE, 2);
    cut_power(world);
    assert_false(claims_beside(world, DISK_DATA_WHOLE, (struct disk_seen){.own = DISK_DATA_EMPTY}));
    assert_false(claims_beside(world, DISK_DATA_WHOLE, (struct disk_seen){.own = DISK_DATA_UNKNOWN}));
    assert_false(claims_beside(world, DISK_DATA_WHOLE, (struct disk_seen){.own = DISK_DATA_WHOLE, .failing = true}));
    assert_true(claims_beside(world, DISK_DATA_WHOLE, (struct disk_seen){.own = DISK_DATA_OLD}));
    assert_done(disk_world_behind(world, LOG, 2, 1));
    assert_takes_over(world);
}

static void test_a_replica_whose_errors_were_not_trapped_waits(void **state)
{
    struct world *world = *state;
    const struct disk_seen seen = {.made = true, .attached = true, .own = DISK_DATA_WHOLE, .size_bytes = 40 * GIB};
    const struct disk_view view = {.host_id = 2, .incarnation = "run8", .settled = true, .untrapped = true};
    struct disk_plan plan;
    run(world, NEW_MACHINE, 1);
    cut_power(world);
    disk_plan_make(world->state, disk_world_disk(world, WEB), &seen, &view, &plan);
    assert_int_equal(plan.word.kind, DISK_WORD_NONE);
    assert_takes_over(world);
}

static void test_a_vm_of_an_older_release_waits(void **state)
{
    run(*state, OLD_MACHINE, 1);
    cut_power(*state);
    assert_waits(*state);
}

static void test_a_hot_plug_into_such_a_vm_revokes_durability(void **state)
{
    struct world *world = *state;
    run(world, OLD_MACHINE, 1);
    Drover__VmSpec spec = *world_vm(world, VM)->spec;
    Drover__DiskSpec added = DROVER__DISK_SPEC__INIT, *disks[] = {spec.disks[0], &added};
    Drover__VmUpdate update = DROVER__VM_UPDATE__INIT;
    added.disk = disk_world_disk(world, LOG)->name;
    spec.disks = disks;
    spec.n_disks = 2;
    update.vm_id = VM;
    update.spec = &spec;
    assert_true(disk_world_disk(world, LOG)->writes_durable);
    assert_done(APPLY(VM_UPDATE, vm_update, &update));
    assert_false(disk_world_disk(world, LOG)->writes_durable);
}

static void test_level_3_keeps_its_rule(void **state)
{
    struct world *world = *state;
    world->level = 3;
    run(world, NEW_MACHINE, 1);
    cut_power(world);
    assert_waits(world);
    assert_false(disk_world_disk(world, WEB)->writes_durable);
}

static void test_a_vmm_from_level_3_may_lack_write_through(void **state)
{
    struct world *world = *state;
    world->level = 3;
    run(world, NEW_MACHINE, 1);
    raise_level(world);
    cut_power(world);
    assert_waits(world);
}

static void test_its_next_start_ends_that(void **state)
{
    struct world *world = *state;
    world->level = 3;
    assign(world, NEW_MACHINE, 1);
    raise_level(world);
    assert_done(world_started(world, VM, 1, 1));
    cut_power(world);
    assert_takes_over(world);
}

static void test_an_assignment_proves_nothing_about_earlier_writes(void **state)
{
    struct world *world = *state;
    world->level = 3;
    assign(world, NEW_MACHINE, 1);
    raise_level(world);
    cut_power(world);
    assert_waits(world);
}

/* Host 1 boots before it is fenced, but its drive has not survived the power failure. */
static void boot_without_pool(struct world *world)
{
    assert_done(world_host_up(world, 2, "boot8", "run8"));
    assert_done(world_host_up(world, 1, "boot9", "run9"));
    assert_done(disk_world_storage(world, 1, 0, "its device is missing"));
    assert_done(world_stopped(world, VM, 1, 1, false));
}

static void test_a_run_that_ends_with_a_reboot_counts(void **state)
{
    struct world *world = *state;
    world->level = 3;
    assign(world, NEW_MACHINE, 1);
    raise_level(world);
    assert_done(world_started(world, VM, 1, 1));
    boot_without_pool(world);
    assert_takes_over(world);
}

static void test_a_reboot_proves_nothing_about_an_older_vmm(void **state)
{
    struct world *world = *state;
    world->level = 3;
    run(world, NEW_MACHINE, 1);
    raise_level(world);
    boot_without_pool(world);
    assert_waits(world);
}

#define STATE_TEST(test) cmocka_unit_test_setup_teardown(test, world_setup, world_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        STATE_TEST(test_a_vm_starts_on_the_other_replica_once_a_cluster_shutdown_is_over),
        STATE_TEST(test_the_last_host_is_preferred_while_its_pool_works),
        STATE_TEST(test_nothing_is_taken_from_a_host_that_owns_the_vm),
        STATE_TEST(test_one_outdated_disk_keeps_all_from_taking_over),
        STATE_TEST(test_one_inconsistent_disk_keeps_all_from_taking_over),
        STATE_TEST(test_a_replica_whose_errors_were_not_trapped_waits),
        STATE_TEST(test_a_vm_of_an_older_release_waits),
        STATE_TEST(test_a_hot_plug_into_such_a_vm_revokes_durability),
        STATE_TEST(test_level_3_keeps_its_rule),
        STATE_TEST(test_a_vmm_from_level_3_may_lack_write_through),
        STATE_TEST(test_its_next_start_ends_that),
        STATE_TEST(test_an_assignment_proves_nothing_about_earlier_writes),
        STATE_TEST(test_a_run_that_ends_with_a_reboot_counts),
        STATE_TEST(test_a_reboot_proves_nothing_about_an_older_vmm),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
