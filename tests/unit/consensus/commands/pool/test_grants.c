/* SPDX-License-Identifier: Apache-2.0 */
/* The state of shared disks. sim_shared covers failovers and migrations. */
#include <string.h>

#include "consensus/placement/placement.h"
#include "consensus/state/storage/disk.h"
#include "node-agent/decide/monitor/notify_plan.h"
#include "node-agent/decide/storage/disk_plan.h"
#include "node-agent/decide/storage/removal_plan.h"
#include "node-agent/decide/storage/shared_loss.h"
#include "node-agent/decide/storage/shared_plan.h"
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
    order.pool_id = cluster_state_view(world->state)->pools[0]->pool_id;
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

static void test_a_restored_state_learns_the_size_of_an_unused_disk(void **state)
{
    struct world *world = assigned(state, POOL_KIND(NFS), POOL_FENCING(FAILS));
    assert_done(world_stopped(world, 1, 1, 2, false));
    assert_null(shared_of(world)->holder);
    assert_done(shared_disk_forget_grants(disk_world_disk(world, 1)->shared));
    probe(world, 1, "", false);
    const struct shared_view view = {cluster_state_view(world->state), world_host(world, 1), true, 0, false};
    const struct shared_seen seen = {.fenced_generation = shared_of(world)->generation, .measured_bytes = 2 * GIB};
    struct shared_plan plan = shared_plan_make(disk_world_disk(world, 1), &seen, &view);
    assert_done(shared_world_grant_report(world, &plan.report));
    assert_int_equal(disk_world_disk(world, 1)->size_bytes, 2 * GIB);
    assert_false(shared_disk_is_outdated(disk_world_disk(world, 1)));
    assert_int_equal(world_event_count(world, "disk.fenced"), 0);
}

static const Drover__VmStatus *status_of(const void *owner, const Drover__VmRecord *vm)
{
    return owner;
}

static bool restarts(const struct world *world, uint64_t vm_id, uint64_t stalled_ms)
{
    Drover__VmDiskCounters counters = {.stalled_ms = stalled_ms};
    const Drover__VmStatus status = {.disk_counters = &counters};
    return shared_loss_restarts(&(struct shared_loss_view){world->state, status_of, &status}, world_vm(world, vm_id));
}

static void test_failing_probes_count_only_against_a_vm_that_stalls(void **state)
{
    struct world *world = assigned(state, POOL_KIND(CEPH), POOL_FENCING(WORKS));
    Drover__VmDiskCounters counters = {.stalled_ms = SHARED_STALL_MS - 1};
    const Drover__VmStatus status = {.disk_counters = &counters};
    assert_done(world_started(world, 1, 1, 2));
    probe(world, 2, "wrong key", false);
    assert_false(restarts(world, 1, SHARED_LONG_STALL_MS - 1));
    assert_done(world_begin(world, 1, 3));
    const Drover__ClusterState *record = cluster_state_view(world->state);
    assert_false(shared_loss_pauses(shared_pool_report(record->pools[0], 2), &status));
    assert_null(shared_loss_ends_migration(record, world_vm(world, 1), &status));
    counters.stalled_ms++;
    assert_true(shared_loss_pauses(shared_pool_report(record->pools[0], 2), &status));
    assert_non_null(shared_loss_ends_migration(record, world_vm(world, 1), &status));
    probe(world, 2, "", false);
    assert_null(shared_loss_ends_migration(record, world_vm(world, 1), &status));
    probe(world, 3, "no route", false);
    assert_non_null(shared_loss_ends_migration(record, world_vm(world, 1), &status));
}

static struct disk_order order_for_held_replica(const struct world *world)
{
    const Drover__DiskRecord *disk = disk_world_disk(world, 1);
    const struct disk_view view = {.host_id = 1, .incarnation = world_host(world, 1)->incarnation, .settled = true};
    const struct disk_seen seen = {.made = true,
                                   .attached = true,
                                   .primary = true,
                                   .held = true,
                                   .link = DISK_LINK_CONNECTED,
                                   .own = DISK_DATA_WHOLE,
                                   .other = DISK_DATA_WHOLE,
                                   .size_bytes = disk->size_bytes,
                                   .pair_index = disk->pair_index,
                                   .flushes = 1};
    struct disk_plan plan;
    disk_plan_make(world->state, disk, &seen, &view, &plan);
    return plan.order;
}

static void test_a_vm_with_a_replicated_disk_restarts_at_the_other_replica(void **state)
{
    struct world *world = *state;
    disk_world_hosts(world, 3);
    assert_int_equal(disk_world_whole(world, "web"), 1);
    (void)shared_world_pool(world, POOL_KIND(CEPH), POOL_FENCING(WORKS));
    assert_done(disk_world_vm(world, "web", (const char *[]){"web", "data"}, (uint64_t[]){0, GIB}, 2));
    assert_true(shared_world_tend(world));
    assert_done(world_assign(world, 1, 1));
    probe(world, 1, "no route", false);
    assert_true(restarts(world, 1, SHARED_LONG_STALL_MS));
    probe(world, 2, "no route", false);
    assert_false(restarts(world, 1, SHARED_LONG_STALL_MS));
    assert_int_equal(order_for_held_replica(world).kind, DISK_ORDER_NONE);
    assert_done(world_stopped(world, 1, 1, 1, false));
    assert_int_equal(order_for_held_replica(world).kind, DISK_ORDER_DEMOTE);
    assert_true(order_for_held_replica(world).forget);
    probe(world, 1, "", false);
    assert_int_equal(order_for_held_replica(world).kind, DISK_ORDER_NONE);
}

static void test_a_vm_with_late_writes_or_without_ha_waits(void **state)
{
    struct world *world = assigned(state, POOL_KIND(CEPH), POOL_FENCING(WORKS));
    const struct shared_loss_view view = {world->state, status_of, &(Drover__VmStatus)DROVER__VM_STATUS__INIT};
    probe(world, 2, "no route", false);
    Drover__VmRecord vm = *world_vm(world, 1);
    assert_true(shared_loss_restarts(&view, &vm));
    vm.late_writes = &(Drover__LateWrites){0};
    assert_false(shared_loss_restarts(&view, &vm));
    vm.spec->ha = false;
    assert_false(restarts(world, 1, SHARED_LONG_STALL_MS));
}

static void test_a_host_that_shuts_down_releases_the_disks_of_its_vms(void **state)
{
    struct world *world = assigned(state, POOL_KIND(CEPH), POOL_FENCING(WORKS));
    assert_done(report(world, shared_of(world)->holder, GRANT_STEP(ATTACHED), "a"));
    struct shared_view view = {cluster_state_view(world->state), world_host(world, 2), true, 0, true};
    struct shared_seen seen = {.token = "a", .open_bytes = GIB};
    struct shared_plan plan = shared_plan_make(disk_world_disk(world, 1), &seen, &view);
    assert_int_equal(plan.job, STORE_JOB_CLOSE);
    shared_plan_ended(&seen, &plan, 0, "");
    plan = shared_plan_make(disk_world_disk(world, 1), &seen, &view);
    assert_done(shared_world_grant_report(world, &plan.report));
    assert_string_equal(shared_of(world)->holder->token, "");
    view.host = world_host(world, 2);
    assert_int_equal(shared_plan_make(disk_world_disk(world, 1), &seen, &view).job, STORE_JOB_NONE);
    view.vacated = false;
    assert_int_equal(shared_plan_make(disk_world_disk(world, 1), &seen, &view).job, STORE_JOB_ATTACH);
}

static void test_a_common_outage_is_one_notification(void **state)
{
    struct world *world = assigned(state, POOL_KIND(CEPH), POOL_FENCING(WORKS));
    Drover__NotifyTarget target = DROVER__NOTIFY_TARGET__INIT;
    struct notify_news news;
    target.mail_to = (char *)"admin@example.org";
    target.since_index = cluster_state_applied_index(world->state);
    for (uint64_t host_id = 1; host_id <= 3; host_id++) {
        probe(world, host_id, "no route", false);
        Drover__ClusterState record = *cluster_state_view(world->state);
        record.notify = &target;
        assert_true(notify_plan(&record, NOTIFY_MAIL, world->now_unix_ms, &news));
        assert_int_equal(news.count, host_id < 3 ? host_id : 1);
    }
    assert_non_null(strstr(news.events[0]->arguments->reason, "no other host reaches it"));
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
        assert_true(restarts(world, 2, SHARED_LONG_STALL_MS));
        (void)world_running_vm(world, name, 1, false);
    }
    assert_true(restarts(world, 1, SHARED_LONG_STALL_MS));
    assert_false(restarts(world, 2, SHARED_LONG_STALL_MS));
    assert_done(world_stopped(world, 1, 1, 2, false));
    assert_false(restarts(world, 2, SHARED_LONG_STALL_MS));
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

static struct world *running_on_nfs(void **state)
{
    struct world *world = assigned(state, POOL_KIND(NFS), POOL_FENCING(WORKS));
    assert_done(report(world, shared_of(world)->holder, GRANT_STEP(FENCED), ""));
    assert_done(report(world, shared_of(world)->holder, GRANT_STEP(ATTACHED), "-"));
    assert_done(world_started(world, 1, 1, 2));
    return world;
}

static struct shared_plan plan_on(const struct world *world, uint64_t host_id, const struct shared_seen *seen)
{
    const struct shared_view view = {
        .record = cluster_state_view(world->state), .host = world_host(world, host_id), .reached = true};
    return shared_plan_make(disk_world_disk(world, 1), seen, &view);
}

static void test_a_migration_halts_a_merge_before_its_target_opens(void **state)
{
    struct world *world = running_on_nfs(state);
    struct shared_seen source = {.token = "-", .open_bytes = GIB}, target = {0};
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__SnapshotDelete deletion = DROVER__SNAPSHOT_DELETE__INIT;
    assert_done(snapshot(world));
    deletion.snapshot_id = disk_world_disk(world, 1)->snapshots[0]->snapshot_id;
    command.what_case = DROVER__COMMAND__WHAT_SNAPSHOT_DELETE;
    command.snapshot_delete = &deletion;
    assert_done(world_apply(world, &command));
    assert_true(shared_disk_needs_upkeep(disk_world_disk(world, 1)));
    assert_done(world_begin(world, 1, 3));
    assert_refused(report(world, shared_of(world)->holder, GRANT_STEP(FENCED), ""), DROVER_ECONFLICT);
    struct shared_plan plan = plan_on(world, 2, &source);
    shared_plan_ended(&source, &plan, -EBUSY, "");
    assert_int_equal(plan_on(world, 2, &source).job, STORE_JOB_HALT);
    shared_plan_ended(&source, &plan, 0, "");
    assert_int_equal(plan_on(world, 3, &target).job, STORE_JOB_NONE);
    plan = plan_on(world, 2, &source);
    assert_done(shared_world_grant_report(world, &plan.report));
    assert_int_equal(plan_on(world, 3, &target).job, STORE_JOB_ATTACH);
}

static void test_a_pool_has_two_merges_of_its_own(void **state)
{
    Drover__DiskRecord disk = *disk_world_disk(running_on_nfs(state), 1);
    const struct removal_pool other = {.pool_id = disk.pool_id + 1}, merging = {disk.pool_id, {1}};
    const struct removal_pool hung = {disk.pool_id, {7}};
    assert_false(removal_plan_admits(&other, 0, &disk, 2));
    assert_true(removal_plan_admits(&merging, 0, &disk, 2) && !removal_plan_admits(&merging, 1, &disk, 2));
    assert_true(removal_plan_admits(&hung, 1, &disk, 2) && !removal_plan_admits(&hung, 1, &disk, 3));
    assert_false(removal_plan_admits(&hung, 0, &disk, 2) || removal_plan_admits(&hung, 2, &disk, 2));
    disk.removing = true;
    assert_true(removal_plan_admits(&hung, 2, &disk, 2));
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
        TEST(test_a_migration_halts_a_merge_before_its_target_opens),
        TEST(test_a_pool_has_two_merges_of_its_own),
        TEST(test_nfs_that_cannot_fence_takes_no_snapshot),
        TEST(test_refusals_name_the_pool),
        TEST(test_a_restored_state_fences_unknown_clients),
        TEST(test_a_restored_state_learns_the_size_of_an_unused_disk),
        TEST(test_failing_probes_count_only_against_a_vm_that_stalls),
        TEST(test_a_vm_with_a_replicated_disk_restarts_at_the_other_replica),
        TEST(test_a_vm_with_late_writes_or_without_ha_waits),
        TEST(test_a_host_that_shuts_down_releases_the_disks_of_its_vms),
        TEST(test_a_common_outage_is_one_notification),
        TEST(test_no_more_vms_are_given_up_than_can_restart),
        TEST(test_a_pool_whose_server_is_gone_can_be_removed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
