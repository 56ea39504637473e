/* SPDX-License-Identifier: Apache-2.0 */
/* The order in which a snapshot freezes the guest, holds its write caches, and releases both. */
#include "tests/unit/support/unit.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/log.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/agent/storage/agent_snapshots.h"
#include "node-agent/config/config.h"
#include "node-agent/decide/storage/snapshot_plan.h"
#include "node-agent/guests/guest_freeze.h"
#include "node-agent/peers/propose.h"
#include "node-agent/storage/disk_engine.h"
#include "node-agent/vmms/cache_hold.h"

static struct world {
    struct log log;
    struct agent_config config;
    struct member_context context;
    struct agent_snapshots *snapshots;
    struct snapshot_task task;
    struct disk_snapshot_order order;
    const struct disk_snapshot_ops *ops;
    guest_freeze_frozen frozen;
    guest_freeze_thawed thawed;
    struct cache_hold_config hold;
    bool broken;
    char calls[128];
} world;

static int note(const char *call)
{
    size_t used = strlen(world.calls);
    (void)snprintf(world.calls + used, sizeof(world.calls) - used, "%s%s", used > 0 ? " " : "", call);
    return 0;
}

__typeof__(agent_turn_wake) __wrap_agent_turn_wake;
__typeof__(snapshot_plan_next) __wrap_snapshot_plan_next;
__typeof__(cluster_state_applied_index) __wrap_cluster_state_applied_index;
__typeof__(disk_engine_ready) __wrap_disk_engine_ready;
__typeof__(disk_engine_snapshot) __wrap_disk_engine_snapshot;
__typeof__(disk_engine_snapshot_release) __wrap_disk_engine_snapshot_release;
__typeof__(guest_freeze_begin) __wrap_guest_freeze_begin;
__typeof__(guest_freeze_end) __wrap_guest_freeze_end;
__typeof__(cache_hold_begin) __wrap_cache_hold_begin;
__typeof__(cache_hold_is_intact) __wrap_cache_hold_is_intact;
__typeof__(cache_hold_end) __wrap_cache_hold_end;
__typeof__(propose_command) __wrap_propose_command;

void __wrap_agent_turn_wake(struct agent_turn *turn)
{
}

void __wrap_snapshot_plan_next(const struct cluster_state *state, uint64_t host_id, const char *incarnation,
                               uint64_t seen_to_id, struct snapshot_task *ret_task)
{
    *ret_task = world.task;
}

uint64_t __wrap_cluster_state_applied_index(const struct cluster_state *state)
{
    return 1;
}

bool __wrap_disk_engine_ready(const struct disk_engine *engine)
{
    return true;
}

int __wrap_disk_engine_snapshot(struct disk_engine *engine, const struct disk_snapshot_order *order,
                                const struct disk_snapshot_ops *ops, void *owner, struct disk_snapshot **ret_snapshot)
{
    world.order = *order;
    world.ops = ops;
    *ret_snapshot = owner;
    return note(order->step == DISK_SNAPSHOT_PREPARE ? "prepare"
                : order->step == DISK_SNAPSHOT_PAUSE ? "pause"
                                                     : "track");
}

void __wrap_disk_engine_snapshot_release(struct disk_snapshot *snapshot)
{
    (void)note("release");
}

int __wrap_guest_freeze_begin(uv_loop_t *loop, const char *socket_path, guest_freeze_frozen frozen, void *owner,
                              struct guest_freeze **ret_freeze)
{
    world.frozen = frozen;
    *ret_freeze = owner;
    return note("freeze");
}

void __wrap_guest_freeze_end(struct guest_freeze *freeze, guest_freeze_thawed thawed, void *owner)
{
    world.thawed = thawed;
    (void)note("thaw");
}

int __wrap_cache_hold_begin(const struct cache_hold_config *config, struct cache_hold **ret_hold)
{
    world.hold = *config;
    *ret_hold = config->owner;
    return note("hold");
}

bool __wrap_cache_hold_is_intact(const struct cache_hold *hold)
{
    return !world.broken;
}

void __wrap_cache_hold_end(struct cache_hold *hold)
{
    if (hold != NULL) {
        (void)note("cache");
    }
}

int __wrap_propose_command(struct propose *propose, const Drover__Command *command, uint64_t now_ms, uint32_t limit_ms,
                           propose_done done, void *owner)
{
    return note(command->snapshot_taken->problem[0] == '\0' ? "taken" : "failed");
}

static int agent_path(const void *owner, uint64_t vm_id, uint64_t epoch, char *ret_path, size_t size)
{
    ret_path[0] = '\0';
    return 0;
}

static int setup(void **state)
{
    const struct agent_snapshots_config config = {.context = &world.context, .agent_path = agent_path};
    world = (struct world){
        .context = {.log = &world.log, .config = &world.config, .active = true},
        .task = {.kind = SNAPSHOT_TASK_TAKE, .snapshot_id = 5, .vm_id = 7, .epoch = 3, .order.writes = true}};
    return cluster_state_create(&world.context.state) | agent_snapshots_create(&config, &world.snapshots);
}

static int teardown(void **state)
{
    agent_snapshots_free(world.snapshots);
    cluster_state_free(world.context.state);
    return 0;
}

static void assert_calls(const char *calls)
{
    (void)agent_snapshots_tick(world.snapshots, (struct disk_engine *)&world, true);
    assert_string_equal(world.calls, calls);
    world.calls[0] = '\0';
}

static void end_step(int error, const char *calls)
{
    world.ops->done(world.snapshots, &(struct disk_snapshot_result){.error = error, .text = "", .order = &world.order});
    assert_calls(calls);
}

static void drained(const char *problem, const char *calls)
{
    assert_calls("");
    world.hold.drained(world.snapshots, problem);
    assert_calls(calls);
}

static void run_until_hold(void)
{
    assert_calls("prepare");
    end_step(0, "freeze");
    world.frozen(world.snapshots, true, "");
    assert_calls("hold");
}

static void test_caches_are_held_from_the_freeze_until_after_the_pause(void **state)
{
    run_until_hold();
    drained(NULL, "pause");
    end_step(0, "cache thaw");
    world.thawed(world.snapshots, true);
    assert_calls("taken");
}

static void test_a_cache_that_does_not_drain_fails_it(void **state)
{
    run_until_hold();
    drained("frozen", "cache thaw failed");
}

static void test_a_broken_hold_fails_it(void **state)
{
    run_until_hold();
    drained(NULL, "pause");
    world.broken = true;
    end_step(0, "cache thaw failed");
}

static void on_closed(void *owner)
{
    (void)note("closed");
}

static void test_the_end_of_droverd_releases_the_guest(void **state)
{
    run_until_hold();
    world.hold.drained(world.snapshots, NULL);
    agent_snapshots_close(world.snapshots, on_closed, NULL);
    assert_calls("cache thaw closed");
}

static void track_until_hold(void)
{
    world.task.quick = true;
    world.task.order.tracking = (struct disk_snapshot_tracking){.generation = 1, .base_uid = "a"};
    assert_calls("track");
    world.ops->told(world.snapshots, &world.order);
    assert_calls("hold");
}

static void test_tracking_holds_only_around_its_cut(void **state)
{
    track_until_hold();
    drained(NULL, "release");
    world.ops->told(world.snapshots, &world.order);
    assert_calls("cache");
    end_step(0, "taken");
}

static void test_an_anchor_holds_for_the_restart_of_tracking_too(void **state)
{
    track_until_hold();
    drained("timeout", "release");
    end_step(-ETIMEDOUT, "cache hold");
    drained(NULL, "prepare");
    end_step(0, "cache hold");
    drained(NULL, "pause");
    end_step(0, "cache taken");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_caches_are_held_from_the_freeze_until_after_the_pause, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_cache_that_does_not_drain_fails_it, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_broken_hold_fails_it, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_end_of_droverd_releases_the_guest, setup, teardown),
        cmocka_unit_test_setup_teardown(test_tracking_holds_only_around_its_cut, setup, teardown),
        cmocka_unit_test_setup_teardown(test_an_anchor_holds_for_the_restart_of_tracking_too, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
