/* SPDX-License-Identifier: Apache-2.0 */
/* The questions about a disk, answered for one with replicas on hosts 1 and 2 of three. */
#include "tests/unit/support/unit.h"

#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/disk_health.h"
#include "consensus/state/storage/disk_location.h"
#include "tests/unit/support/disk_world.h"

#define DISK   disk_world_disk(world, 1)
#define RECORD cluster_state_view(world->state)

static struct world *in_sync(void **state)
{
    disk_world_hosts(*state, 3);
    assert_int_equal(disk_world_whole(*state, "web"), 1);
    return *state;
}

static void test_a_new_disk_takes_space_but_is_not_usable(void **state)
{
    struct world *world = *state;
    disk_world_hosts(world, 3);
    assert_done(disk_world_create(world, "web", GIB, 2));
    assert_true(disk_is_being_created(DISK) && !disk_is_usable(RECORD, DISK, 1));
    assert_int_equal(disk_space_on(DISK, 1), GIB);
    assert_int_equal(disk_space_on(DISK, 3), 0);
    assert_int_equal(disk_health_of(RECORD, DISK).state, DISK_HEALTH_CREATING);
    assert_true(disk_health_redundancy(RECORD, DISK, 0).transient);
    Drover__DiskRecord without_replicas = *DISK; /* as after the removal of its hosts */
    without_replicas.n_copies = 0;
    assert_false(disk_health_redundancy(RECORD, &without_replicas, 0).transient);
}

static void test_a_disk_in_sync_survives_the_loss_of_either_host(void **state)
{
    struct world *world = in_sync(state);
    assert_true(disk_survives_loss(RECORD, DISK, 1) && disk_survives_loss(RECORD, DISK, 2));
    assert_true(disk_can_relocate(DISK) && !disk_is_usable(RECORD, DISK, 3));
    assert_int_equal(disk_failover_host(DISK, 1), 2);
    assert_int_equal(disk_health_of(RECORD, DISK).state, DISK_HEALTH_READY);
    const struct disk_redundancy without = disk_health_redundancy(RECORD, DISK, 1u << 1);
    assert_true(without.available == 1 && without.wanted == 2 && without.offline_host_id == 2);
}

static void test_a_resyncing_disk_depends_on_its_source(void **state)
{
    struct world *world = in_sync(state);
    uint64_t host_ids[LIMIT_HOSTS];
    assert_done(disk_world_behind(world, 1, 1, 2));
    assert_done(disk_world_ready(world, 1, 2));
    assert_true(!disk_survives_loss(RECORD, DISK, 1) && disk_survives_loss(RECORD, DISK, 2));
    assert_int_equal(disk_usable_hosts(RECORD, DISK, host_ids), 1);
    assert_int_equal(host_ids[0], 1);
    assert_int_equal(disk_reach(RECORD, DISK), 1u << 0 | 1u << 1);
    assert_true(disk_health_resyncs_on(DISK, 1) && !disk_health_resyncs_on(DISK, 3));
    assert_true(disk_health_redundancy(RECORD, DISK, 0).recovering && !disk_can_relocate(DISK));
    const struct disk_health health = disk_health_of(RECORD, DISK);
    assert_int_equal(health.state, DISK_HEALTH_DEGRADED);
    assert_int_equal(disk_location_at(DISK, (size_t)health.lacking).host_id, 2);
    assert_non_null(disk_location_resync(DISK, (size_t)health.lacking));
}

static void test_failed_storage_is_no_protection(void **state)
{
    struct world *world = in_sync(state);
    assert_done(disk_world_storage(world, 2, 100 * GIB, "dead"));
    assert_true(disk_is_usable(RECORD, DISK, 2) && !disk_is_sound(RECORD, DISK, 2));
    assert_false(disk_survives_loss(RECORD, DISK, 1));
    assert_int_equal(disk_health_of(RECORD, DISK).state, DISK_HEALTH_STORAGE_FAILED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_new_disk_takes_space_but_is_not_usable, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_disk_in_sync_survives_the_loss_of_either_host, world_setup,
                                        world_teardown),
        cmocka_unit_test_setup_teardown(test_a_resyncing_disk_depends_on_its_source, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_failed_storage_is_no_protection, world_setup, world_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
