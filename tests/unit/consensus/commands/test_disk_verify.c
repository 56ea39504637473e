/* SPDX-License-Identifier: Apache-2.0 */
/* Both copies of a disk are compared, and what differs is mended. */
#include "tests/unit/support/unit.h"

#include <string.h>

#include "base/err.h"
#include "node-agent/decide/storage/disk_plan.h"
#include "tests/unit/support/disk_world.h"

#define WEB 1u

static int verify(struct world *world, bool gently)
{
    Drover__DiskVerify order = DROVER__DISK_VERIFY__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    order.disk_id = WEB;
    order.gently = gently;
    command.what_case = DROVER__COMMAND__WHAT_DISK_VERIFY;
    command.disk_verify = &order;
    return world_apply(world, &command);
}

static int verified(struct world *world, uint64_t host_id, uint64_t differs_bytes)
{
    return disk_world_verified(world, WEB, host_id, differs_bytes);
}

static int mend(struct world *world)
{
    Drover__DiskMend order = DROVER__DISK_MEND__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    order.disk_id = WEB;
    command.what_case = DROVER__COMMAND__WHAT_DISK_MEND;
    command.disk_mend = &order;
    return world_apply(world, &command);
}

static struct disk_plan plan_of(struct world *world, uint64_t host_id, const struct disk_seen *seen,
                                uint64_t compare_again_ms)
{
    const struct disk_view view = {
        .host_id = host_id,
        .incarnation = cluster_state_host(world->state, host_id)->incarnation,
        .settled = true,
        .now_ms = 1000000,
        .made_since_ms = 1,
        .compare_again_ms = compare_again_ms,
    };
    struct disk_plan plan;
    struct disk_seen paired = *seen;
    paired.pair_index = disk_world_disk(world, WEB)->pair_index;
    disk_plan_make(world->state, disk_world_disk(world, WEB), &paired, &view, &plan);
    return plan;
}

/* Linked, and nothing else to do. */
static struct disk_seen linked(const struct world *world)
{
    return (struct disk_seen){.made = true,
                              .attached = true,
                              .link = DISK_LINK_CONNECTED,
                              .own = DISK_DATA_WHOLE,
                              .other = DISK_DATA_WHOLE,
                              .size_bytes = disk_world_disk(world, WEB)->size_bytes};
}

static void begin(struct world *world)
{
    disk_world_hosts(world, 3);
    assert_int_equal(disk_world_whole(world, "web"), WEB);
}

static void test_one_side_compares_piece_by_piece(void **state)
{
    struct world *world = *state;
    begin(world);
    struct disk_seen seen = linked(world);
    assert_int_equal(plan_of(world, 1, &seen, 0).order.kind, DISK_ORDER_NONE);
    assert_int_equal(verify(world, false), 0);
    assert_int_equal(plan_of(world, 2, &seen, 0).order.kind, DISK_ORDER_NONE);
    struct disk_plan plan = plan_of(world, 1, &seen, 0);
    assert_int_equal(plan.order.kind, DISK_ORDER_COMPARE);
    assert_int_equal(plan.order.from_bytes, 0);

    seen.compare_index = plan.order.compare_index;
    seen.comparing = true;
    assert_int_equal(plan_of(world, 1, &seen, 0).order.kind, DISK_ORDER_NONE);
    seen.comparing = false;
    seen.compared_bytes = 7 * DISK_COMPARE_BYTES; /* also after a restart: its host has kept it */
    assert_int_equal(plan_of(world, 1, &seen, 0).order.from_bytes, seen.compared_bytes);
    seen.compared_bytes = 40 * GIB;
    assert_int_equal(plan_of(world, 1, &seen, 0).word.kind, DISK_WORD_COMPARED);
}

static void test_the_cluster_itself_takes_its_time(void **state)
{
    struct world *world = *state;
    begin(world);
    struct disk_seen seen = linked(world);
    assert_int_equal(verify(world, true), 0);
    struct disk_plan plan = plan_of(world, 1, &seen, 1000500);
    assert_int_equal(plan.order.kind, DISK_ORDER_NONE);
    assert_int_equal(plan.wake_ms, 1000500);
    assert_int_equal(verify(world, false), 0); /* somebody wants to know now */
    assert_int_equal(plan_of(world, 1, &seen, 1000500).order.kind, DISK_ORDER_COMPARE);
}

static void test_what_differs_is_told_and_mended(void **state)
{
    struct world *world = *state;
    begin(world);
    assert_int_equal(mend(world), DROVER_EWRONGSTATE); /* nothing is known to differ */
    assert_int_equal(verified(world, 1, 0), DROVER_ECONFLICT); /* nobody has asked */
    assert_int_equal(verify(world, false), 0);
    assert_int_equal(verified(world, 1, 8192), 0);
    assert_int_equal(disk_world_disk(world, WEB)->verify_index, 0);
    const char *told = world_event_text(world, "disk.differs");
    assert_non_null(strstr(told, "drover disk repair web"));
    assert_non_null(strstr(told, "verifies them again")); /* nobody exchanges a good device for what swap does */

    assert_int_equal(mend(world), 0);
    uint64_t kept = disk_world_state(world, WEB, 1) == CURRENT ? 1 : 2, other = 3 - kept;
    assert_int_equal(disk_world_state(world, WEB, kept), CURRENT);
    assert_int_equal(disk_world_state(world, WEB, other), BEHIND);
    assert_int_equal(disk_world_ready(world, WEB, other), 0);
    assert_int_equal(disk_world_current(world, WEB, kept, other), 0);
    assert_int_equal(disk_world_disk(world, WEB)->differs_bytes, 0);

    assert_int_not_equal(disk_world_disk(world, WEB)->verify_index, 0); /* it is compared once more */
    assert_int_equal(verified(world, 1, 4096), 0);
    assert_non_null(strstr(world_event_text(world, "disk.differs"), "a host's storage has corrupted data"));
    assert_int_equal(mend(world), 0);
    assert_int_equal(disk_world_ready(world, WEB, other), 0);
    assert_int_equal(disk_world_current(world, WEB, kept, other), 0);
    assert_int_equal(verified(world, 1, 0), 0);
    assert_int_equal(disk_world_disk(world, WEB)->verify_index, 0);
}

static void test_a_disk_with_one_current_copy_is_not_compared(void **state)
{
    struct world *world = *state;
    begin(world);
    assert_int_equal(disk_world_behind(world, WEB, 1, 2), 0);
    assert_int_equal(verify(world, false), DROVER_EWRONGSTATE);
}

#define WORLD_TEST(name) cmocka_unit_test_setup_teardown(name, world_setup, world_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        WORLD_TEST(test_one_side_compares_piece_by_piece),
        WORLD_TEST(test_the_cluster_itself_takes_its_time),
        WORLD_TEST(test_what_differs_is_told_and_mended),
        WORLD_TEST(test_a_disk_with_one_current_copy_is_not_compared),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
