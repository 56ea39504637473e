/* SPDX-License-Identifier: Apache-2.0 */
/* The state of shared disks. sim_shared covers failovers and migrations. */
#include <string.h>

#include "consensus/placement/placement.h"
#include "consensus/state/storage/disk.h"
#include "node-agent/decide/storage/shared_watch.h"
#include "tests/unit/support/shared_world.h"
#include "tests/unit/support/unit.h"

static const Drover__SharedDisk *shared_of(const struct world *world)
{
    return disk_world_disk(world, 1)->shared;
}

static int report(struct world *world, const Drover__DiskGrant *grant, Drover__GrantStep step, const char *token)
{
    Drover__GrantReport order = DROVER__GRANT_REPORT__INIT;
    order.disk_id = 1;
    order.host_id = grant->host_id;
    order.incarnation = world_host(world, grant->host_id)->incarnation;
    order.index = grant->index;
    order.step = step;
    order.generation = shared_of(world)->generation;
    order.size_bytes = GIB;
    order.token = (char *)(uintptr_t)token;
    return shared_world_grant_report(world, &order);
}

static void probe(struct world *world, uint64_t host_id, const char *problem, bool full)
{
    Drover__PoolReport order = DROVER__POOL_REPORT__INIT;
    order.pool_id = disk_world_disk(world, 1)->pool_id;
    order.host_id = host_id;
    order.incarnation = world_host(world, host_id)->incarnation;
    order.problem = (char *)(uintptr_t)problem;
    order.full = full;
    assert_done(shared_world_pool_report(world, &order));
}

/* VM 1 with disk 1 is assigned to host 2. No host has storage of its own. */
static struct world *assigned(void **state, Drover__PoolKind kind, Drover__PoolFencing fencing)
{
    struct world *world = *state;
    world_hosts(world, 3);
    (void)shared_world_pool(world, kind, fencing);
    assert_done(disk_world_vm(world, "web", (const char *[]){"web"}, (uint64_t[]){GIB}, 1));
    assert_int_not_equal(world_assign(world, 1, 2), 0);
    assert_done(report(world, shared_of(world)->holder, GRANT_STEP(STORED), ""));
    assert_null(shared_of(world)->holder);
    assert_done(world_assign(world, 1, 2));
    return world;
}

static void test_a_released_token_needs_no_fence(void **state)
{
    struct world *world = assigned(state, POOL_KIND(CEPH), POOL_FENCING(WORKS));
    assert_refused(report(world, shared_of(world)->holder, GRANT_STEP(ATTACHED), "a b"), DROVER_ECONFLICT);
    assert_done(report(world, shared_of(world)->holder, GRANT_STEP(ATTACHED), "a"));
    assert_done(world_stopped(world, 1, 1, 2, false));
    assert_done(world_assign(world, 1, 3));
    assert_refused(report(world, shared_of(world)->holder, GRANT_STEP(ATTACHED), "b"), DROVER_ECONFLICT);
    assert_done(report(world, shared_of(world)->revoked[0], GRANT_STEP(RELEASED), "a"));
    assert_int_equal(shared_disk_holder(disk_world_disk(world, 1)), 3);
    assert_int_equal(world_event_count(world, "disk.fenced"), 0);
}

static void test_a_token_of_an_earlier_boot_must_be_fenced(void **state)
{
    struct world *world = assigned(state, POOL_KIND(CEPH), POOL_FENCING(WORKS));
    assert_done(report(world, shared_of(world)->holder, GRANT_STEP(ATTACHED), "a"));
    assert_done(world_host_up(world, 2, "again", "again"));
    assert_refused(report(world, shared_of(world)->revoked[0], GRANT_STEP(RELEASED), "a"), DROVER_ECONFLICT);
    assert_done(report(world, shared_of(world)->holder, GRANT_STEP(FENCED), ""));
    assert_non_null(strstr(world_event_text(world, "disk.fenced"), "from host 'host2'"));
}

static void test_nfs_is_fenced_before_each_start(void **state)
{
    assert_false(shared_of(assigned(state, POOL_KIND(NFS), POOL_FENCING(WORKS)))->fenced);
}

static void test_nfs_that_cannot_fence_is_not_asked_to(void **state)
{
    assert_true(shared_of(assigned(state, POOL_KIND(NFS), POOL_FENCING(FAILS)))->fenced);
}

static bool any_host(const void *owner, uint64_t host_id)
{
    return true;
}

static void test_refusals_name_the_pool(void **state)
{
    struct world *world = assigned(state, POOL_KIND(CEPH), POOL_FENCING(WORKS));
    const struct placement_view view = {.usable = any_host};
    struct error err = {0};
    assert_refused(disk_world_place(world, 1, 3, 0), DROVER_EWRONGSTATE);
    assert_string_equal(world->result.reason, "disk_not_replicated");
    assert_refused(disk_world_create(world, "more", GIB, 2), DROVER_EBADINPUT);
    probe(world, 3, "no route", false);
    assert_int_equal(placement_check(world->state, &view, world_vm(world, 1), 1, &err), 0);
    assert_int_not_equal(placement_check(world->state, &view, world_vm(world, 1), 3, &err), 0);
    assert_string_equal(err.reason, "pool_unreachable");
    probe(world, 1, "", true);
    probe(world, 2, "", true);
    assert_int_equal(world_event_count(world, "pool.exhausted"), 1);
    assert_refused(disk_world_create(world, "more", GIB, 0), DROVER_ENOCAPACITY);
    assert_non_null(strstr(world->result.text, "pool 'shared' is full"));
}

static void test_a_restored_state_fences_unknown_clients(void **state)
{
    struct world *world = assigned(state, POOL_KIND(CEPH), POOL_FENCING(WORKS));
    assert_done(shared_disk_forget_grants(disk_world_disk(world, 1)->shared));
    probe(world, 1, "", false);
    assert_int_equal(shared_of(world)->holder->host_id, 2);
    assert_false(shared_of(world)->fenced);
    assert_string_equal(shared_of(world)->revoked[0]->token, STORE_TOKEN_ALL);
}

static void test_no_more_vms_are_given_up_than_can_restart(void **state)
{
    struct world *world = assigned(state, POOL_KIND(CEPH), POOL_FENCING(WORKS));
    assert_done(disk_world_vm(world, "db", (const char *[]){"db"}, (uint64_t[]){GIB}, 1));
    disk_world_disk(world, 2)->shared->stored_bytes = GIB;
    assert_done(world_assign(world, 2, 2));
    probe(world, 2, "no route", false);
    probe(world, 3, "no route", false);
    for (char name[] = "a"; name[0] < 'a' + 7; name[0]++) { /* host 1 has room for eight */
        assert_true(shared_watch_can_abandon(world->state, world_vm(world, 2)));
        (void)world_running_vm(world, name, 1, false);
    }
    assert_true(shared_watch_can_abandon(world->state, world_vm(world, 1)));
    assert_false(shared_watch_can_abandon(world->state, world_vm(world, 2)));
    assert_done(world_stopped(world, 1, 1, 2, false));
    assert_false(shared_watch_can_abandon(world->state, world_vm(world, 2)));
}

static void test_a_pool_whose_server_is_gone_can_be_removed(void **state)
{
    struct world *world = assigned(state, POOL_KIND(NFS), POOL_FENCING(WORKS));
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__PoolSet set = DROVER__POOL_SET__INIT;
    Drover__PoolRemove removal = DROVER__POOL_REMOVE__INIT;
    set.make_default = true;
    command.what_case = DROVER__COMMAND__WHAT_POOL_SET;
    command.pool_set = &set;
    assert_done(world_apply(world, &command));
    assert_done(world_stopped(world, 1, 1, 2, true));
    assert_done(world_vm_delete(world, 1));
    assert_done(disk_world_delete(world, 1));
    assert_done(disk_world_empty_bin(world));
    removal.pool_id = disk_world_disk(world, 1)->pool_id;
    command.what_case = DROVER__COMMAND__WHAT_POOL_REMOVE;
    command.pool_remove = &removal;
    for (uint64_t host_id = 1; host_id <= 3; host_id++) {
        assert_int_equal(shared_of(world)->holder->host_id, host_id);
        assert_refused(world_apply(world, &command), DROVER_EINUSE);
        probe(world, host_id, "no route", false);
    }
    assert_done(world_apply(world, &command));
    assert_null(disk_world_disk(world, 1));
}

static int snapshot(struct world *world)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__SnapshotTake take = DROVER__SNAPSHOT_TAKE__INIT;
    take.vm_id = 1;
    take.name = (char *)"first";
    take.uid = (char *)"00000000000000aa";
    command.what_case = DROVER__COMMAND__WHAT_SNAPSHOT_TAKE;
    command.snapshot_take = &take;
    return world_apply(world, &command);
}

static void test_an_nfs_chain_never_changes_during_a_migration(void **state)
{
    struct world *world = assigned(state, POOL_KIND(NFS), POOL_FENCING(WORKS));
    assert_done(report(world, shared_of(world)->holder, GRANT_STEP(FENCED), ""));
    assert_done(report(world, shared_of(world)->holder, GRANT_STEP(ATTACHED), "-"));
    assert_done(world_started(world, 1, 1, 2));
    assert_done(world_begin(world, 1, 3));
    assert_false(shared_disk_may_change(disk_world_disk(world, 1)));
    assert_done(world_ready(world, 1));
    assert_done(report(world, shared_of(world)->incoming, GRANT_STEP(ATTACHED), "-"));
    assert_done(world_migrated(world, 1));
    assert_true(shared_disk_may_change(disk_world_disk(world, 1)));
    assert_done(snapshot(world));
    assert_refused(world_begin(world, 1, 2), DROVER_EWRONGSTATE);
}

static void test_nfs_that_cannot_fence_takes_no_snapshot(void **state)
{
    struct world *world = assigned(state, POOL_KIND(NFS), POOL_FENCING(FAILS));
    assert_done(world_started(world, 1, 1, 2));
    assert_refused(snapshot(world), DROVER_EWRONGSTATE);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, world_setup, world_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_released_token_needs_no_fence),
        TEST(test_a_token_of_an_earlier_boot_must_be_fenced),
        TEST(test_nfs_is_fenced_before_each_start),
        TEST(test_nfs_that_cannot_fence_is_not_asked_to),
        TEST(test_an_nfs_chain_never_changes_during_a_migration),
        TEST(test_nfs_that_cannot_fence_takes_no_snapshot),
        TEST(test_refusals_name_the_pool),
        TEST(test_a_restored_state_fences_unknown_clients),
        TEST(test_no_more_vms_are_given_up_than_can_restart),
        TEST(test_a_pool_whose_server_is_gone_can_be_removed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
