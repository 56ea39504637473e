/* SPDX-License-Identifier: Apache-2.0 */
/* When a host's pool of disks is about to be full, and whose VMs stand still then. */
#include "node-agent/decide/storage/pool_plan.h"

#include "proto/disk/disk_cache.h"
#include "storage/pool_forecast.h"
#include "tests/unit/support/unit.h"

#define GIB (1ull << 30)
#define MIB (1ull << 20)

struct world {
    struct pool_memory memory;
    struct pool_seen seen;
    struct pool_disk disks[2];
    uint64_t now_ms;
};

static void look(struct world *world)
{
    world->now_ms += 1000;
    pool_plan_look(&world->memory, &world->seen, 2, world->now_ms);
    for (size_t i = 0; i < 2; i++) {
        pool_plan_disk(&world->memory, &world->disks[i]);
    }
}

/* One disk takes more, or gives some back. */
static void change(struct world *world, size_t disk, int64_t bytes)
{
    world->disks[disk].used_bytes += (uint64_t)bytes;
    world->seen.used_bytes += (uint64_t)bytes;
    look(world);
}

static struct world begin(uint64_t used_bytes)
{
    struct world world = {.seen = {.size_bytes = 100 * GIB, .used_bytes = used_bytes},
                          .disks = {{.used_bytes = used_bytes / 2}, {.used_bytes = used_bytes / 2}}};
    look(&world);
    return world;
}

static void test_with_room_nobody_stands(void **state)
{
    (void)state;
    struct world world = begin(50 * GIB);
    for (unsigned i = 0; i < 30; i++) {
        change(&world, 0, GIB);
        assert_false(world.disks[0].held);
    }
}

static void test_who_fills_the_pool_stands_before_it_is_full(void **state)
{
    (void)state;
    struct world world = begin(80 * GIB);
    while (!world.disks[0].held) {
        change(&world, 0, (int64_t)(GIB / 2));
        assert_true(world.seen.used_bytes + GIB / 2 < world.seen.size_bytes);
    }
    assert_false(world.disks[1].held);
}

static void test_others_run_on_and_make_room_by_trimming(void **state)
{
    (void)state;
    struct world world = begin(80 * GIB);
    while (!world.disks[0].held) {
        change(&world, 0, (int64_t)(GIB / 2));
    }
    change(&world, 1, (int64_t)(4 * MIB)); /* a little is written for each trim */
    assert_false(world.disks[1].held);
    change(&world, 1, -(int64_t)(10 * GIB));
    assert_false(world.disks[0].held);
    assert_false(world.disks[1].held);
}

static void test_slow_writers_stand_too_before_it_is_full(void **state)
{
    (void)state;
    struct world world = begin(98 * GIB);
    while (!world.disks[0].held || !world.disks[1].held) {
        change(&world, 0, (int64_t)MIB);
        change(&world, 1, (int64_t)MIB);
        assert_true(world.seen.used_bytes + 64 * MIB < world.seen.size_bytes);
    }
}

static void test_a_little_room_is_no_reason_to_go_on(void **state)
{
    (void)state;
    struct world world = begin(80 * GIB);
    while (!world.disks[0].held) {
        change(&world, 0, (int64_t)(GIB / 2));
    }
    change(&world, 1, -(int64_t)(64 * MIB));
    assert_true(world.disks[0].held);
}

static void test_a_device_more_lets_them_go_on(void **state)
{
    (void)state;
    struct world world = begin(80 * GIB);
    while (!world.disks[0].held) {
        change(&world, 0, (int64_t)(GIB / 2));
    }
    world.seen.size_bytes += 50 * GIB;
    look(&world);
    assert_false(world.disks[0].held);
}

static void test_full_metadata_stop_writers_as_well(void **state)
{
    (void)state;
    struct world world = begin(10 * GIB);
    world.seen.metadata_permille = 960;
    change(&world, 0, (int64_t)GIB);
    assert_true(world.disks[0].held);
    assert_int_equal(world.memory.filled_percent, 95);
    assert_true(world.memory.filled_metadata);
}

static void test_warnings_come_by_steps_and_go_later(void **state)
{
    (void)state;
    struct world world = begin(84 * GIB);
    assert_int_equal(world.memory.filled_percent, 0);
    change(&world, 0, (int64_t)(2 * GIB));
    assert_int_equal(world.memory.filled_percent, 85);
    change(&world, 0, -(int64_t)(2 * GIB));
    assert_int_equal(world.memory.filled_percent, 85);
    change(&world, 0, -(int64_t)(4 * GIB));
    assert_int_equal(world.memory.filled_percent, 0);
}

static void test_no_vm_pauses_without_a_warning(void **state)
{
    (void)state;
    struct world world = begin(20 * MIB);
    world.seen.size_bytes = 460 * MIB;
    change(&world, 0, (int64_t)(360 * MIB));
    assert_true(world.disks[0].held);
    assert_int_equal(world.memory.filled_percent, 80);
    change(&world, 0, -(int64_t)(30 * MIB));
    assert_false(world.disks[0].held);
    assert_int_equal(world.memory.filled_percent, 0);
}

static void test_a_pool_that_is_full_within_two_weeks_is_told(void **state)
{
    (void)state;
    struct pool_days days = {0};
    struct pool_seen seen = {.size_bytes = 100 * GIB};
    for (uint64_t day = 0; day < 7; day++) { /* 3 GiB a day */
        seen.used_bytes = (40 + 3 * day) * GIB;
        assert_true(pool_forecast_add(&days, 20000 + day, seen.used_bytes));
        assert_false(pool_forecast_add(&days, 20000 + day, seen.used_bytes + GIB));
        assert_int_equal(pool_forecast_days(&days, seen.size_bytes, seen.used_bytes), 0); /* a week is not over */
    }
    seen.used_bytes = 61 * GIB;
    assert_true(pool_forecast_add(&days, 20007, seen.used_bytes));
    assert_int_equal(pool_forecast_days(&days, seen.size_bytes, seen.used_bytes), 13);
    assert_int_equal(pool_plan_soon(13), 13);
    seen.size_bytes = 200 * GIB;
    assert_int_equal(pool_forecast_days(&days, seen.size_bytes, seen.used_bytes), 46);
    assert_int_equal(pool_plan_soon(46), 0);
    seen.size_bytes = 2000 * GIB;
    assert_int_equal(pool_forecast_days(&days, seen.size_bytes, seen.used_bytes), 0);
    seen.size_bytes = 62 * GIB;
    assert_int_equal(pool_forecast_days(&days, seen.size_bytes, seen.used_bytes), 1);
    assert_true(pool_forecast_add(&days, 20100, 61 * GIB)); /* it was off for long */
    assert_int_equal(pool_forecast_days(&days, seen.size_bytes, seen.used_bytes), 0);
    assert_true(pool_forecast_add(&days, 20008, 50 * GIB)); /* or its clock was wrong */
    assert_int_equal(days.count, 1);
}

/* After a week with these changes, in GiB; 700 GiB are free then. */
static uint32_t forecast(const int changes[POOL_DAYS - 1])
{
    struct pool_days days = {0};
    struct pool_seen seen = {.used_bytes = 2000 * GIB};
    assert_true(pool_forecast_add(&days, 20000, seen.used_bytes));
    for (uint64_t day = 1; day < POOL_DAYS; day++) {
        seen.used_bytes += (uint64_t)changes[day - 1] * GIB;
        assert_true(pool_forecast_add(&days, 20000 + day, seen.used_bytes));
    }
    seen.used_bytes += 500 * GIB; /* what comes today takes room, and is no trend yet */
    seen.size_bytes = seen.used_bytes + 700 * GIB;
    return pool_forecast_days(&days, seen.size_bytes, seen.used_bytes);
}

static void test_an_import_or_a_deletion_is_no_trend(void **state)
{
    (void)state;
    assert_int_equal(forecast((int[]){7, 7, 7, 7, 7, 7, 7}), 100);
    assert_int_equal(forecast((int[]){7, 7, 7, 7, 7, 0, 0}), 140);
    assert_int_equal(forecast((int[]){3, 20, 9, 11, 6, 0, 0}), 100);
    assert_int_equal(forecast((int[]){0, 0, 200, 900, 400, 0, 0}), 0);
    assert_int_equal(forecast((int[]){7, 7, 200, 900, 400, 7, 7}), 100);
    assert_int_equal(forecast((int[]){7, 7, 7, -1500, 7, 7, 7}), 100);
    assert_int_equal(forecast((int[]){90, -90, 90, -90, 90, -90, 0}), 0);
    assert_int_equal(forecast((int[]){0, 100, 100, 100, 100, 90, 0}), 10);
}

static void test_noise_in_the_write_time_is_not_reported(void **state)
{
    assert_int_equal(pool_plan_write_time(0, 60, true), 60);
    assert_int_equal(pool_plan_write_time(60, 0, false), 60);
    assert_int_equal(pool_plan_write_time(60, 110, true), 60);
    assert_int_equal(pool_plan_write_time(8000, 3000, true), 3000);
    assert_int_equal(pool_plan_write_time(480, 530, true), 480);
    assert_int_equal(pool_plan_write_time(480, 530, false), 530);
    assert_int_equal(pool_plan_write_time(480, 700, true), 700);
    assert_int_equal(pool_plan_write_time(700, 480, true), 480);
}

static void test_paused_vms_can_empty_their_caches(void **state)
{
    (void)state;
    for (uint32_t chunk_bytes = 65536; chunk_bytes <= MIB; chunk_bytes *= 2) {
        struct world world = begin(80 * GIB);
        world.seen.chunk_bytes = chunk_bytes;
        world.seen.cache_count = 20;
        while (!world.disks[0].held) {
            change(&world, 0, (int64_t)MIB);
        }
        change(&world, 0, (int64_t)(world.seen.cache_count * DISK_CACHE_LINES * chunk_bytes));
        assert_in_range(world.seen.used_bytes, 99 * GIB, 100 * GIB - 400 * MIB);
        assert_true(world.disks[0].held);
    }
}

static void test_caches_leave_a_small_pool_usable(void **state)
{
    (void)state;
    struct world world = {
        .seen = {.size_bytes = 256 * MIB, .used_bytes = 200 * MIB, .chunk_bytes = 65536, .cache_count = 8}};
    look(&world);
    assert_false(world.memory.tight);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_noise_in_the_write_time_is_not_reported),
        cmocka_unit_test(test_with_room_nobody_stands),
        cmocka_unit_test(test_no_vm_pauses_without_a_warning),
        cmocka_unit_test(test_who_fills_the_pool_stands_before_it_is_full),
        cmocka_unit_test(test_others_run_on_and_make_room_by_trimming),
        cmocka_unit_test(test_slow_writers_stand_too_before_it_is_full),
        cmocka_unit_test(test_a_little_room_is_no_reason_to_go_on),
        cmocka_unit_test(test_a_device_more_lets_them_go_on),
        cmocka_unit_test(test_paused_vms_can_empty_their_caches),
        cmocka_unit_test(test_caches_leave_a_small_pool_usable),
        cmocka_unit_test(test_full_metadata_stop_writers_as_well),
        cmocka_unit_test(test_warnings_come_by_steps_and_go_later),
        cmocka_unit_test(test_a_pool_that_is_full_within_two_weeks_is_told),
        cmocka_unit_test(test_an_import_or_a_deletion_is_no_trend),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
