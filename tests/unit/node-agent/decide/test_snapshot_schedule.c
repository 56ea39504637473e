/* SPDX-License-Identifier: Apache-2.0 */
/* Snapshots that nobody asks for: days of a VM, a minute a step, with the hosts' words. */
#include "consensus/state/storage/snapshot.h"
#include "tests/unit/support/unit.h"

#include <stdio.h>
#include <string.h>

#include "node-agent/decide/cluster/daily_schedule.h"
#include "node-agent/decide/storage/snapshot_schedule.h"
#include "tests/unit/support/disk_world.h"

#define MINUTE_MS UINT64_C(60000)
#define DAY_MS    (1440 * MINUTE_MS)
#define MIDNIGHT  (UINT64_C(20444) * DAY_MS)
#define HOURLY    DROVER__SNAPSHOT_TIMES__SNAPSHOT_TIMES_HOURLY
#define NIGHTLY   DROVER__SNAPSHOT_TIMES__SNAPSHOT_TIMES_NIGHTLY
#define OFF       DROVER__SNAPSHOT_TIMES__SNAPSHOT_TIMES_OFF

/* What the hosts tell. */
struct hosts {
    uint64_t used_permille[4], written_bytes;
    bool idle, fails;
};

static uint64_t used_permille(const void *owner, uint64_t host_id, uint64_t pool_id)
{
    const struct hosts *hosts = owner;
    return hosts->used_permille[host_id];
}

static uint64_t written_bytes(const void *owner, const Drover__VmRecord *vm)
{
    const struct hosts *hosts = owner;
    (void)vm;
    return hosts->written_bytes;
}

static char *text_of(const char *text)
{
    return (char *)(uintptr_t)text;
}

static void set_times(struct world *world, uint64_t times)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__ClusterSet order = DROVER__CLUSTER_SET__INIT;
    order.setting = DROVER__CLUSTER_SETTING__CLUSTER_SETTING_SNAPSHOT_TIMES;
    order.value = times;
    command.what_case = DROVER__COMMAND__WHAT_CLUSTER_SET;
    command.cluster_set = &order;
    assert_done(world_apply(world, &command));
}

static uint64_t running_web(struct world *world)
{
    static const char *const disks[] = {"web"};
    static const uint64_t sizes[] = {0};
    world->now_unix_ms = MIDNIGHT;
    disk_world_hosts(world, 3);
    (void)disk_world_whole(world, "web");
    assert_done(disk_world_vm(world, "web", disks, sizes, 1));
    uint64_t vm_id = world->result.result_id;
    assert_done(world_assign(world, vm_id, 1));
    assert_done(world_started(world, vm_id, 1, 1));
    return vm_id;
}

/* ---- the hosts' part ---- */

static void say_taken(struct world *world, uint64_t snapshot_id, const char *problem)
{
    uint64_t host_ids[] = {1, 2};
    const Drover__VmRecord *vm = world_vm(world, 1);
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__SnapshotTaken order = DROVER__SNAPSHOT_TAKEN__INIT;
    order.snapshot_id = snapshot_id;
    order.host_id = 1;
    order.incarnation = world_host(world, 1)->incarnation;
    order.epoch_high = vm->epoch_high;
    order.still = vm->owner_host_id == 0;
    order.host_ids = host_ids;
    order.n_host_ids = 2;
    order.problem = text_of(problem);
    command.what_case = DROVER__COMMAND__WHAT_SNAPSHOT_TAKEN;
    command.snapshot_taken = &order;
    assert_done(world_apply(world, &command));
}

static void say_gone(struct world *world, uint64_t snapshot_id)
{
    for (uint64_t host_id = 1; host_id <= 2; host_id++) {
        Drover__Command command = DROVER__COMMAND__INIT;
        Drover__SnapshotGone order = DROVER__SNAPSHOT_GONE__INIT;
        order.snapshot_id = snapshot_id;
        order.host_id = host_id;
        order.incarnation = world_host(world, host_id)->incarnation;
        command.what_case = DROVER__COMMAND__WHAT_SNAPSHOT_GONE;
        command.snapshot_gone = &order;
        assert_done(world_apply(world, &command));
    }
}

static struct snapshot_chore next_of(const struct world *world, const struct hosts *hosts)
{
    const struct snapshot_seen seen = {used_permille, written_bytes, hosts};
    const struct daily_schedule_clock clock = {world->now_unix_ms, world->now_unix_ms / DAY_MS * DAY_MS,
                                      world->now_unix_ms / DAY_MS * DAY_MS - DAY_MS};
    struct snapshot_chore chore;
    snapshot_schedule_next(world->state, &seen, &clock, 0, &chore);
    return chore;
}

static void take(struct world *world, const struct snapshot_chore *chore, const char *problem)
{
    Drover__AutoSnapshot mark = chore->mark;
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__SnapshotTake order = DROVER__SNAPSHOT_TAKE__INIT;
    char name[32];
    (void)snprintf(name, sizeof(name), "hourly-%llu", (unsigned long long)(world->now_unix_ms / MINUTE_MS));
    order.vm_id = chore->vm_id;
    order.name = name;
    order.uid = text_of("00000000000000ab");
    order.automatic = &mark;
    command.what_case = DROVER__COMMAND__WHAT_SNAPSHOT_TAKE;
    command.snapshot_take = &order;
    assert_done(world_apply(world, &command));
    uint64_t snapshot_id = world->result.result_id;
    assert_int_equal(next_of(world, &(struct hosts){0}).kind, SNAPSHOT_CHORE_NONE); /* its hosts are busy */
    say_taken(world, snapshot_id, problem);
    if (problem[0] != '\0') {
        say_gone(world, snapshot_id);
    }
}

static void delete(struct world *world, uint64_t snapshot_id)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__SnapshotDelete order = DROVER__SNAPSHOT_DELETE__INIT;
    order.snapshot_id = snapshot_id;
    command.what_case = DROVER__COMMAND__WHAT_SNAPSHOT_DELETE;
    command.snapshot_delete = &order;
    assert_done(world_apply(world, &command));
    say_gone(world, snapshot_id);
}

/* How many were taken. */
static unsigned pass(struct world *world, struct hosts *hosts, unsigned minutes)
{
    unsigned taken = 0;
    for (unsigned i = 0; i < minutes; i++) {
        world->now_unix_ms += MINUTE_MS;
        hosts->written_bytes += hosts->idle ? 0 : 4096;
        struct snapshot_chore chore = next_of(world, hosts);
        if (chore.kind == SNAPSHOT_CHORE_TAKE) {
            take(world, &chore, hosts->fails ? "its disks are busy: try again" : "");
            taken++;
        } else if (chore.kind == SNAPSHOT_TASK_DELETE) {
            delete(world, chore.snapshot_id);
        }
    }
    return taken;
}

static size_t kept(const struct world *world)
{
    return disk_world_disk(world, 1)->n_snapshots;
}

/* ---- the tests ---- */

static void test_one_each_hour_is_kept_for_a_day(void **state)
{
    struct world *world = *state;
    struct hosts hosts = {0};
    assert_int_equal(running_web(world), 1);
    set_times(world, HOURLY);
    assert_int_equal(pass(world, &hosts, 3 * 1440), 3 * 24); /* none at once: the VM is new */
    assert_in_range(kept(world), 24, 25);
    assert_int_equal(world_event_count(world, "snapshot.taken"), 0);
    assert_int_equal(world_event_count(world, "snapshot.deleted"), 0);
}

static void test_one_each_night_is_kept_for_a_week(void **state)
{
    struct world *world = *state;
    struct hosts hosts = {0};
    (void)running_web(world);
    set_times(world, NIGHTLY);
    assert_int_equal(pass(world, &hosts, 10 * 1440), 10);
    assert_in_range(kept(world), 7, 8);
    set_times(world, OFF);
    assert_int_equal(pass(world, &hosts, 8 * 1440), 0);
    assert_int_equal(kept(world), 0);
}

static void test_what_did_not_change_needs_none(void **state)
{
    struct world *world = *state;
    struct hosts hosts = {.idle = true};
    uint64_t vm_id = running_web(world);
    set_times(world, HOURLY);
    assert_int_equal(pass(world, &hosts, 2 * 1440), 1); /* and it stays after its day */
    assert_int_equal(kept(world), 1);
    hosts.written_bytes += 4096;
    assert_int_equal(pass(world, &hosts, 60), 1);
    assert_done(world_wanted(world, vm_id, DROVER__VM_WANTED__VM_WANTED_STOPPED));
    assert_done(world_stopped(world, vm_id, 1, 1, true));
    assert_int_equal(pass(world, &hosts, 2 * 1440), 1); /* the guest has written while it ended */
    assert_int_equal(kept(world), 3);                   /* that days have passed says the clock alone */
}

/* All hosts ask an NTP server that is wrong, for an hour. */
static void test_a_wrong_clock_neither_ends_nor_removes_them(void **state)
{
    struct world *world = *state;
    struct hosts hosts = {0};
    (void)running_web(world);
    set_times(world, NIGHTLY);
    assert_int_equal(pass(world, &hosts, 8 * 1440), 8);
    world->now_unix_ms += 365 * DAY_MS;
    assert_in_range(pass(world, &hosts, 60), 1, 2);
    assert_in_range(kept(world), 6, 8);
    world->now_unix_ms -= 365 * DAY_MS;
    assert_in_range(pass(world, &hosts, 6 * 1440), 6, 7);
    assert_in_range(kept(world), 7, 8);
    assert_int_equal(pass(world, &hosts, 2 * 1440), 2);
    for (size_t i = 0; i < kept(world); i++) { /* the one that is dated ahead has gone in its turn */
        assert_true(disk_world_disk(world, 1)->snapshots[i]->taken_unix_ms <= world->now_unix_ms);
    }
}

static void test_none_where_room_is_short_and_the_oldest_go(void **state)
{
    struct world *world = *state;
    struct hosts hosts = {0};
    (void)running_web(world);
    set_times(world, HOURLY);
    assert_int_equal(pass(world, &hosts, 5 * 60), 5);
    uint64_t last_id = disk_world_disk(world, 1)->snapshots[4]->snapshot_id;
    hosts.used_permille[2] = 820;
    assert_int_equal(pass(world, &hosts, 120), 0);
    assert_int_equal(kept(world), 5);
    hosts.used_permille[2] = 870;
    assert_int_equal(pass(world, &hosts, 4), 0);
    assert_int_equal(kept(world), 1);
    assert_int_equal(disk_world_disk(world, 1)->snapshots[0]->snapshot_id, last_id);
    hosts.used_permille[2] = SNAPSHOT_UNKNOWN; /* a new leader has not heard of it yet */
    assert_int_equal(pass(world, &hosts, 120), 0);
    assert_int_equal(kept(world), 1);
}

static void test_a_failed_one_is_tried_again_after_an_hour(void **state)
{
    struct world *world = *state;
    struct hosts hosts = {.fails = true};
    (void)running_web(world);
    set_times(world, NIGHTLY);
    assert_int_equal(pass(world, &hosts, 150), 2);
    assert_int_equal(world_event_count(world, "snapshot.failed"), 1); /* for the same reason */
    hosts.fails = false;
    assert_int_equal(pass(world, &hosts, 600), 1);
}

static void test_none_beside_a_migration_or_a_copy_that_is_filled(void **state)
{
    struct world *world = *state;
    struct hosts hosts = {0};
    uint64_t vm_id = running_web(world);
    set_times(world, HOURLY);
    assert_done(world_begin(world, vm_id, 2));
    assert_int_equal(pass(world, &hosts, 120), 0);
    assert_done(world_cancel(world, vm_id));
    assert_done(world_abort(world, vm_id, DROVER__MIGRATION_ABORT_BY__MIGRATION_ABORT_BY_SOURCE));
    assert_int_equal(pass(world, &hosts, 1), 1);
    assert_done(disk_world_behind(world, 1, 1, 2));
    assert_done(disk_world_ready(world, 1, 2));
    assert_int_equal(disk_world_state(world, 1, 2), FILLING);
    assert_int_equal(pass(world, &hosts, 120), 0);
}

static void test_one_under_way_makes_way_for_a_person(void **state)
{
    struct world *world = *state;
    struct hosts hosts = {0};
    (void)running_web(world);
    set_times(world, HOURLY);
    world->now_unix_ms += 60 * MINUTE_MS;
    struct snapshot_chore chore = next_of(world, &hosts);
    assert_int_equal(chore.kind, SNAPSHOT_CHORE_TAKE);
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__SnapshotTake order = DROVER__SNAPSHOT_TAKE__INIT;
    order.vm_id = chore.vm_id;
    order.name = text_of("hourly");
    order.uid = text_of("00000000000000ab");
    order.automatic = &chore.mark;
    command.what_case = DROVER__COMMAND__WHAT_SNAPSHOT_TAKE;
    command.snapshot_take = &order;
    assert_done(world_apply(world, &command));
    uint64_t hourly_id = world->result.result_id;
    order.name = text_of("before-update");
    order.uid = text_of("00000000000000ac");
    assert_refused(world_apply(world, &command), DROVER_EWRONGSTATE); /* another automatic one */
    order.automatic = NULL;
    assert_done(world_apply(world, &command));
    uint64_t own_id = world->result.result_id;
    const Drover__DiskRecord *disk = disk_world_disk(world, 1);
    assert_true(snapshot_is_removed(snapshot_find(disk, hourly_id)));
    assert_true(snapshot_is_taking(snapshot_find(disk, own_id)));
    order.name = text_of("another");
    assert_refused(world_apply(world, &command), DROVER_EWRONGSTATE);
}

static void test_going_back_asks_for_a_snapshot_that_stays(void **state)
{
    struct world *world = *state;
    struct hosts hosts = {0};
    uint64_t vm_id = running_web(world);
    set_times(world, HOURLY);
    assert_int_equal(pass(world, &hosts, 60), 1);
    assert_done(world_wanted(world, vm_id, DROVER__VM_WANTED__VM_WANTED_STOPPED));
    assert_done(world_stopped(world, vm_id, 1, 1, true));
    assert_int_equal(pass(world, &hosts, 60), 1);
    Drover__DiskCreate names = DROVER__DISK_CREATE__INIT, *list[] = {&names};
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__VmBack order = DROVER__VM_BACK__INIT;
    names.uid = text_of("00000000000000cd");
    names.secret = text_of("0123456789abcdef0123456789abcdef");
    order.vm_id = vm_id;
    order.snapshot_id = disk_world_disk(world, 1)->snapshots[0]->snapshot_id;
    order.new_disks = list;
    order.n_new_disks = 1;
    command.what_case = DROVER__COMMAND__WHAT_VM_BACK;
    command.vm_back = &order;
    assert_refused(world_apply(world, &command), DROVER_EWRONGSTATE);
}

static uint64_t take_for_clone(struct world *world, const char *name, uint64_t vm_id, bool temporary)
{
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__SnapshotTake order = DROVER__SNAPSHOT_TAKE__INIT;
    order.vm_id = vm_id;
    order.disk_id = vm_id == 0 ? 1 : 0;
    order.name = text_of(name);
    order.uid = text_of("00000000000000cd");
    order.temporary = temporary;
    command.what_case = DROVER__COMMAND__WHAT_SNAPSHOT_TAKE;
    command.snapshot_take = &order;
    assert_done(world_apply(world, &command));
    uint64_t snapshot_id = world->result.result_id;
    say_taken(world, snapshot_id, "");
    return snapshot_id;
}

static void test_the_snapshot_of_an_interrupted_clone_expires(void **state)
{
    struct world *world = *state;
    struct hosts hosts = {0};
    uint64_t vm_id = running_web(world);
    set_times(world, OFF);
    uint64_t own_id = take_for_clone(world, "own", vm_id, false);
    (void)take_for_clone(world, "running", vm_id, true);
    assert_done(world_stopped(world, vm_id, 1, 1, true));
    (void)take_for_clone(world, "disk", 0, true);
    uint64_t template_id = take_for_clone(world, "template", vm_id, true);
    (void)pass(world, &hosts, 14);
    assert_int_equal(disk_world_disk(world, 1)->n_snapshots, 4);
    (void)pass(world, &hosts, 10);
    const Drover__DiskRecord *disk = disk_world_disk(world, 1);
    assert_int_equal(disk->n_snapshots, 2);
    assert_true(snapshot_find(disk, own_id) != NULL && snapshot_find(disk, template_id) != NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_the_snapshot_of_an_interrupted_clone_expires, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_one_each_hour_is_kept_for_a_day, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_one_each_night_is_kept_for_a_week, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_what_did_not_change_needs_none, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_wrong_clock_neither_ends_nor_removes_them, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_none_where_room_is_short_and_the_oldest_go, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_failed_one_is_tried_again_after_an_hour, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_none_beside_a_migration_or_a_copy_that_is_filled, world_setup,
                                        world_teardown),
        cmocka_unit_test_setup_teardown(test_one_under_way_makes_way_for_a_person, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_going_back_asks_for_a_snapshot_that_stays, world_setup, world_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
