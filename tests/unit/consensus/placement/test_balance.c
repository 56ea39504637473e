/* SPDX-License-Identifier: Apache-2.0 */
/* A new host gets its share, and VMs leave busy hosts. The test is the leader's clock and all hosts: what is ordered, they do. */
#include "consensus/placement/balance.h"
#include "consensus/placement/failover.h"
#include "tests/unit/support/shared_world.h"
#include "tests/unit/support/unit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/replica_move.h"
#include "node-agent/decide/cluster/balance_plan.h"
#include "node-agent/decide/cluster/daily_schedule.h"
#include "tests/unit/support/disk_world.h"
#include "tests/unit/support/move_world.h"

#define MINUTE_MS UINT64_C(60000)
#define HOUR_MS   (60 * MINUTE_MS)
#define DAY_MS    (24 * HOUR_MS)
#define VMS_MAX   32u

struct office {
    struct world *world;
    uint64_t silent_id;
    uint32_t cpu[VMS_MAX]; /* by a VM's id */
    struct balance_turn turn;
    unsigned copied, migrated;
};

static bool is_usable(const void *owner, uint64_t host_id)
{
    return ((const struct office *)owner)->silent_id != host_id;
}

static uint32_t cpu_of(const void *owner, uint64_t vm_id)
{
    return ((const struct office *)owner)->cpu[vm_id];
}

static const Drover__ClusterState *record_of(const struct office *office)
{
    return cluster_state_view(office->world->state);
}

static int set(struct office *office, Drover__ClusterSetting setting, uint64_t value)
{
    Drover__ClusterSet order = DROVER__CLUSTER_SET__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    order.setting = setting;
    order.value = value;
    command.what_case = DROVER__COMMAND__WHAT_CLUSTER_SET;
    command.cluster_set = &order;
    return world_apply(office->world, &command);
}

#define set_mode(office, mode)                                                                                         \
    assert_done(set(office, DROVER__CLUSTER_SETTING__CLUSTER_SETTING_BALANCE, DROVER__BALANCE__BALANCE_##mode))
#define ask_now(office) assert_done(set(office, DROVER__CLUSTER_SETTING__CLUSTER_SETTING_BALANCE_NOW, 1))

/* ---- the hosts --------------------------------------------------------------------- */

static void finish_disk(struct world *world, uint64_t disk_id)
{
    uint64_t current_id = 0;
    for (uint64_t host_id = 1; host_id <= LIMIT_HOSTS; host_id++) {
        Drover__CopyState state = disk_world_state(world, disk_id, host_id);
        current_id = state == CURRENT ? host_id : current_id;
        if (state == REMOVING) {
            assert_done(disk_world_gone(world, disk_id, host_id));
        } else if (state == MAKING) {
            assert_done(disk_world_made(world, disk_id, host_id));
        }
    }
    if (current_id == 0) {
        assert_done(disk_world_current(world, disk_id, disk_world_disk(world, disk_id)->copies[0]->host_id, 0));
    }
    for (uint64_t host_id = 1; host_id <= LIMIT_HOSTS; host_id++) {
        if (disk_world_state(world, disk_id, host_id) == BEHIND) {
            assert_done(disk_world_ready(world, disk_id, host_id));
        }
        if (disk_world_state(world, disk_id, host_id) == FILLING) {
            assert_done(disk_world_current(world, disk_id, current_id, host_id));
        }
    }
}

static void finish_all(struct office *office)
{
    for (size_t i = 0; i < record_of(office)->n_disks; i++) {
        while (replica_move_of_disk(record_of(office)->disks[i]) != NULL ||
               replica_move_verifies(record_of(office)->disks[i])) {
            move_world_step(office->world, MINUTE_MS, GIB);
        }
    }
    for (size_t i = 0; i < record_of(office)->n_disks; i++) {
        finish_disk(office->world, record_of(office)->disks[i]->disk_id);
    }
    for (size_t i = 0; i < record_of(office)->n_vms; i++) {
        uint64_t vm_id = record_of(office)->vms[i]->vm_id;
        if (world_vm(office->world, vm_id)->migration != NULL) {
            assert_done(world_ready(office->world, vm_id));
            assert_done(world_migrated(office->world, vm_id));
        }
    }
}

/* As the leader does it. `host_id` 0: where it would. */
static void start(struct office *office, uint64_t vm_id, uint64_t host_id)
{
    const struct placement_view view = {is_usable, office};
    struct placement_choice choice;
    struct placement_record placement;
    Drover__VmAssign order = DROVER__VM_ASSIGN__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    assert_done(world_wanted(office->world, vm_id, DROVER__VM_WANTED__VM_WANTED_RUNNING));
    placement_judge(office->world->state, &view, world_vm(office->world, vm_id), 0, &choice);
    choice.host_id = host_id != 0 ? host_id : choice.host_id;
    placement_record(&choice, "it starts", &placement);
    order.vm_id = vm_id;
    order.host_id = choice.host_id;
    order.placement = &placement.placement;
    command.what_case = DROVER__COMMAND__WHAT_VM_ASSIGN;
    command.vm_assign = &order;
    assert_done(world_apply(office->world, &command));
    assert_done(world_started(office->world, vm_id, world_vm(office->world, vm_id)->epoch, choice.host_id));
}

/* Of 128 MiB, an eighth of a host; with two disks of the cluster's, or with one on shared storage. */
static void add_vm(struct office *office, bool shared, uint64_t host_id)
{
    char name[32], path[48];
    (void)snprintf(name, sizeof(name), "vm%zu", record_of(office)->n_vms + 1);
    (void)snprintf(path, sizeof(path), "/shared/%s", name);
    assert_done(shared ? world_vm_create(office->world, name, path, true)
                       : disk_world_vm(office->world, name, (const char *const[]){"", ""},
                                       (const uint64_t[]){8 * GIB, 2 * GIB}, 2));
    finish_all(office);
    start(office, record_of(office)->n_vms, host_id);
}

static void join(struct office *office)
{
    assert_done(world_token(office->world, "t4", office->world->now_unix_ms + HOUR_MS));
    assert_done(world_host_add(office->world, "t4", "n4", "10.0.0.4:7400"));
    assert_done(world_host_up(office->world, 4, "boot4", "run4"));
    assert_done(disk_world_storage(office->world, 4, 100 * GIB, ""));
}

/* At noon: three hosts with so many VMs. */
static struct office office_of(void **state, unsigned vm_count)
{
    struct office office = {.world = *state};
    world_hosts(office.world, 3);
    office.world->now_unix_ms += DAY_MS + 12 * HOUR_MS - office.world->now_unix_ms % DAY_MS;
    for (uint64_t host_id = 1; host_id <= 3; host_id++) {
        assert_done(disk_world_storage(office.world, host_id, 100 * GIB, ""));
    }
    for (unsigned i = 0; i < vm_count; i++) {
        add_vm(&office, false, 0);
    }
    return office;
}

/* ---- the leader -------------------------------------------------------------------- */

static bool look(struct office *office)
{
    const struct daily_schedule_clock clock = daily_schedule_clock_at(office->world->now_unix_ms);
    const struct balance_view view = {.hosts = {is_usable, office}, .cpu = cpu_of, .owner = office};
    assert_done(balance_plan_next(office->world->state, view, &clock, &office->turn));
    assert_true(!office->turn.due || balance_plan_may_act(record_of(office)));
    return office->turn.due;
}

static void order(struct office *office)
{
    assert_done(world_apply(office->world, &office->turn.command));
    office->copied += office->turn.command.what_case == DROVER__COMMAND__WHAT_VM_COPIES_MOVE;
    office->migrated += office->turn.command.what_case == DROVER__COMMAND__WHAT_MIGRATION_BEGIN;
}

static unsigned losses(struct office *office)
{
    const struct placement_view view = {is_usable, office};
    struct failover_forecast loss;
    assert_done(failover_forecast(office->world->state, &view, 1, &loss));
    return loss.losses;
}

/* Each move takes ten minutes, beside it there is no other, and after it any host may still be lost. */
static void pass(struct office *office, uint64_t ms)
{
    for (uint64_t end_ms = office->world->now_unix_ms + ms; office->world->now_unix_ms < end_ms;
         office->world->now_unix_ms += 10 * MINUTE_MS) {
        if (look(office)) {
            unsigned before = losses(office), moves = office->copied + office->migrated;
            order(office);
            assert_true(moves == office->copied + office->migrated || !look(office));
            finish_all(office);
            assert_true(losses(office) >= before);
        }
    }
}

static size_t vms_on(const struct office *office, uint64_t host_id)
{
    return cluster_state_host_vms(office->world->state, host_id)->count;
}

static void assert_waits(struct office *office, const char *words)
{
    assert_false(look(office));
    assert_non_null(strstr(office->turn.waits, words));
}

/* ---- a new host -------------------------------------------------------------------- */

static void test_a_fourth_host_gets_its_share_at_night(void **state)
{
    struct office office = office_of(state, 12);
    join(&office);
    pass(&office, 8 * HOUR_MS);
    assert_waits(&office, "at night");
    assert_int_equal(office.copied + office.migrated, 0);

    pass(&office, 12 * HOUR_MS);

    for (uint64_t host_id = 1; host_id <= 4; host_id++) {
        assert_int_equal(vms_on(&office, host_id), 3);
        assert_in_range(office.turn.advice.shares[host_id - 1].room, BALANCE_WHOLE / 2, BALANCE_WHOLE / 10 * 7);
    }
    assert_int_equal(office.migrated, 3);
    assert_in_range(office.copied, 6, 7);
    assert_int_equal(world_event_count(office.world, "host.filled"), 1);
    assert_false(balance_plan_may_act(record_of(&office)));
}

static void test_a_host_without_storage_gets_vms_of_a_shared_pool(void **state)
{
    struct office office = office_of(state, 0);
    add_vm(&office, true, 2); /* a host that joins an empty cluster is not filled */
    join(&office);
    assert_done(disk_world_storage(office.world, 4, 0, "its droverd.conf says no-disks"));
    (void)shared_world_pool(office.world, POOL_KIND(CEPH), POOL_FENCING(WORKS));
    for (uint64_t vm_id = 2; vm_id <= 5; vm_id++) {
        const char name[] = {(char)('a' + vm_id), '\0'};
        assert_done(disk_world_vm(office.world, name, (const char *const[]){""}, (const uint64_t[]){GIB}, 1));
        while (shared_world_tend(office.world)) {
        }
        start(&office, vm_id, 1);
    }
    while (shared_world_tend(office.world)) {
    }
    ask_now(&office);
    assert_true(look(&office));
    assert_int_equal(office.turn.advice.change.to_host_id, 4);
}

/* The state of the replica that the first move of load balancing replaces, just after its order. */
static Drover__CopyState replaced_state(void **state)
{
    struct office office = office_of(state, 6);
    join(&office);
    ask_now(&office);
    assert_true(look(&office));
    const struct placement_change change = office.turn.advice.change;
    order(&office);
    Drover__CopyState found = disk_world_state(office.world, 2 * change.vm_id, change.from_host_id);
    finish_all(&office);
    assert_int_equal(disk_world_state(office.world, 2 * change.vm_id, change.from_host_id), NO_COPY);
    assert_int_equal(disk_world_state(office.world, 2 * change.vm_id, change.to_host_id), CURRENT);
    return found;
}

static void test_a_replica_stays_in_sync_while_its_successor_is_copied(void **state)
{
    assert_int_equal(replaced_state(state), CURRENT);
}

static void test_excluded_vms_and_their_replicas_do_not_fill_a_new_host(void **state)
{
    struct office office = office_of(state, 12);
    for (size_t i = 0; i < record_of(&office)->n_vms; i++) {
        record_of(&office)->vms[i]->spec->no_balance = true;
    }
    join(&office);
    pass(&office, DAY_MS);
    assert_int_equal(office.copied + office.migrated, 0);
}

static void test_at_level_2_a_replica_is_dropped_first(void **state)
{
    ((struct world *)*state)->level = 2;
    assert_int_equal(replaced_state(state), REMOVING);
}

/* `kind` NULL: it is well. */
static void tell_health(struct office *office, uint64_t host_id, char *kind)
{
    Drover__Ailment ailment = DROVER__AILMENT__INIT, *list = &ailment;
    Drover__HostHealth told = DROVER__HOST_HEALTH__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    ailment.key = ailment.kind = ailment.part = ailment.text = ailment.advice = kind;
    told.host_id = host_id;
    told.incarnation = world_host(office->world, host_id)->incarnation;
    told.n_ailments = kind != NULL;
    told.ailments = &list;
    command.what_case = DROVER__COMMAND__WHAT_HOST_HEALTH;
    command.host_health = &told;
    assert_done(world_apply(office->world, &command));
}

static void test_a_new_host_with_a_bad_cable_gets_its_share_once_that_is_mended(void **state)
{
    char link[] = "link";
    struct office office = office_of(state, 12);
    join(&office);
    tell_health(&office, 4, link);
    pass(&office, 2 * DAY_MS);
    assert_waits(&office, "drover node health n4");
    assert_int_equal(world_event_count(office.world, "host.filled") + office.copied, 0);

    tell_health(&office, 4, NULL);
    pass(&office, DAY_MS);

    assert_int_equal(vms_on(&office, 4), 3);
}

static void test_a_host_has_not_got_its_share_while_sick_ones_hold_that_up(void **state)
{
    char wear[] = "wear";
    struct office office = office_of(state, 12);
    join(&office);
    for (uint64_t host_id = 1; host_id <= 3; host_id++) {
        tell_health(&office, host_id, wear);
    }
    ask_now(&office);
    pass(&office, DAY_MS);
    assert_waits(&office, "once the other hosts have no hardware or storage alerts");
    assert_false(record_of(&office)->balance_now);
    assert_int_equal(world_event_count(office.world, "host.filled") + office.copied, 0);

    for (uint64_t host_id = 1; host_id <= 3; host_id++) {
        tell_health(&office, host_id, NULL);
    }
    pass(&office, DAY_MS);

    assert_int_equal(vms_on(&office, 4), 3);
}

static void test_unset_clocks_and_faulty_kernels_hold_nothing_up(void **state)
{
    char clock[] = "clock", kernel[] = "kernel";
    struct office office = office_of(state, 12);
    join(&office);
    for (uint64_t host_id = 1; host_id <= 4; host_id++) {
        tell_health(&office, host_id, host_id % 2 == 0 ? clock : kernel);
    }
    pass(&office, DAY_MS);
    assert_int_equal(vms_on(&office, 4), 3);
}

static void test_a_new_host_gets_no_more_than_it_could_hold_if_all_disks_were_full(void **state)
{
    struct office office = office_of(state, 20); /* four thirds of the storage are promised */
    join(&office);
    assert_done(disk_world_storage(office.world, 4, 30 * GIB, ""));
    pass(&office, DAY_MS);
    assert_int_equal(office.copied, 2);
}

static void test_now_does_not_wait_for_the_night_and_ends_by_itself(void **state)
{
    struct office office = office_of(state, 6);
    set_mode(&office, OFF);
    join(&office);
    pass(&office, DAY_MS);
    assert_waits(&office, "load balancing is off");

    ask_now(&office);
    pass(&office, 3 * HOUR_MS);

    assert_int_equal(vms_on(&office, 4), 1);
    assert_false(record_of(&office)->balance_now);
}

static void test_nothing_moves_while_a_host_is_silent_or_drained_or_updated(void **state)
{
    struct office office = office_of(state, 6);
    join(&office);
    ask_now(&office);
    office.silent_id = 2;
    assert_waits(&office, "is not responding");
    office.silent_id = 0;
    assert_done(world_host_drain(office.world, 3, true));
    assert_waits(&office, "maintenance mode");
    assert_done(world_host_drain(office.world, 3, false));
    assert_true(look(&office));

    Drover__UpdateOptions options = DROVER__UPDATE_OPTIONS__INIT;
    Drover__UpdateBegin begin = DROVER__UPDATE_BEGIN__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    begin.options = &options;
    command.what_case = DROVER__COMMAND__WHAT_UPDATE_BEGIN;
    command.update_begin = &begin;
    assert_done(world_apply(office.world, &command));
    assert_waits(&office, "a rolling update is running");
    office.world->now_unix_ms += 12 * HOUR_MS; /* by day, too: --now would not help */
    assert_waits(&office, "a rolling update is running");
}

static void test_no_copy_goes_when_the_other_one_has_fallen_behind_since_the_decision(void **state)
{
    struct office office = office_of(state, 6);
    join(&office);
    ask_now(&office);
    assert_true(look(&office));
    const struct placement_change change = office.turn.advice.change;
    const Drover__DiskRecord *second = record_of(&office)->disks[2 * change.vm_id - 1];
    const struct world *world = office.world;
    uint64_t first_id = second->disk_id - 1;
    assert_int_equal(second->vm_id, change.vm_id);

    assert_done(disk_world_behind(office.world, second->disk_id, world_vm(office.world, change.vm_id)->owner_host_id,
                                  change.from_host_id));

    assert_refused(world_apply(office.world, &office.turn.command), DROVER_EWRONGSTATE);
    assert_int_equal(disk_world_state(office.world, first_id, change.from_host_id), CURRENT);
}

static void test_a_migration_that_fails_is_not_tried_again_that_day(void **state)
{
    struct office office = office_of(state, 0);
    add_vm(&office, true, 1);
    add_vm(&office, true, 1);
    join(&office);
    ask_now(&office);
    while (look(&office) && office.migrated < 10) {
        order(&office);
        if (office.turn.command.what_case == DROVER__COMMAND__WHAT_MIGRATION_BEGIN) {
            assert_done(world_abort(office.world, office.turn.advice.change.vm_id,
                                    DROVER__MIGRATION_ABORT_BY__MIGRATION_ABORT_BY_SOURCE));
        }
    }
    assert_int_equal(office.migrated, 2);
    assert_false(record_of(&office)->balance_now);
}

/* ---- load -------------------------------------------------------------------------- */

static void test_a_busy_host_is_relieved_only_when_somebody_wants_that(void **state)
{
    struct office office = office_of(state, 0);
    for (unsigned i = 0; i < 7; i++) {
        add_vm(&office, true, 1);
    }
    pass(&office, 2 * DAY_MS);
    assert_waits(&office, "--now");
    assert_int_not_equal(office.turn.advice.change.vm_id, 0);

    set_mode(&office, ON);
    pass(&office, DAY_MS);

    assert_int_equal(vms_on(&office, 1), 4); /* half of its memory: it is busy no more */
    assert_int_equal(office.migrated, 3);
}

static void test_a_vm_stays_where_somebody_has_sent_it(void **state)
{
    struct office office = office_of(state, 0);
    set_mode(&office, ON);
    for (uint64_t vm_id = 1; vm_id <= 7; vm_id++) {
        add_vm(&office, true, 2);
        assert_done(world_begin(office.world, vm_id, 1));
        finish_all(&office);
    }
    pass(&office, 3 * DAY_MS);
    assert_int_equal(office.migrated, 0);
}

/* Each VM takes all or nothing of a processor, by chance, each ten minutes; the leader sees the mean of a day. */
static void test_loads_that_swing_make_no_vm_wander(void **state)
{
    enum { VMS = 12, STEPS = 144 };
    struct office office = office_of(state, 0);
    uint32_t taken[VMS + 1][STEPS] = {{0}}, host_cpu = 0;
    uint64_t random = 7;
    set_mode(&office, ON);
    for (unsigned i = 0; i < VMS; i++) {
        add_vm(&office, true, 1 + i % 3);
    }
    host_cpu = 1000 * world_host(office.world, 1)->cpus;
    for (unsigned step = 0; step < 30 * STEPS; step++) {
        for (uint64_t vm_id = 1; vm_id <= VMS; vm_id++) {
            random = random * 6364136223846793005u + 1442695040888963407u;
            uint32_t sum = 0,
                     most = vm_id % 3 == 1 ? host_cpu / 2 : host_cpu / 10; /* those of host 1 are the busy ones */
            taken[vm_id][step % STEPS] = random >> 63 != 0 ? most : 0;
            for (unsigned i = 0; i < STEPS; i++) {
                sum += taken[vm_id][i];
            }
            office.cpu[vm_id] = sum / STEPS;
        }
        pass(&office, 10 * MINUTE_MS);
    }
    assert_in_range(office.migrated, 2, 3);
}

static uint32_t draw(uint64_t *random, uint32_t below)
{
    *random = *random * 6364136223846793005u + 1442695040888963407u;
    return (uint32_t)(*random >> 33) % below;
}

/* A week. Each VM has a load of its own, which comes and goes each 2 to 20 minutes; now and then a host is silent. Returns the migrations. */
static unsigned swing(struct office *office, uint64_t random)
{
    enum { VMS = 12, STEP_MINUTES = 5, STEPS = 288 }; /* as the figures of a day have them */
    uint32_t taken[VMS + 1][STEPS] = {{0}}, sum[VMS + 1] = {0}, most[VMS + 1], minutes[VMS + 1], moves[VMS + 1] = {0};
    uint64_t owner[VMS + 1];
    for (uint64_t id = 1; id <= VMS; id++) {
        owner[id] = 1 + id % 3;
        add_vm(office, true, owner[id]);
        most[id] = draw(&random, 1000 * world_host(office->world, 1)->cpus / (owner[id] == 1 ? 1 : 4));
        minutes[id] = 2 + draw(&random, 19);
    }
    for (unsigned step = 0; step < 7 * STEPS; step++) {
        office->silent_id = draw(&random, 50) == 0 ? 1 + draw(&random, 3) : 0;
        for (uint64_t id = 1; id <= VMS; id++) {
            uint32_t now = 0;
            for (unsigned minute = step * STEP_MINUTES; minute < (step + 1) * STEP_MINUTES; minute++) {
                now +=
                    minute / minutes[id] % 2 == 0 ? (most[id] / 2 + draw(&random, most[id] / 2 + 1)) / STEP_MINUTES : 0;
            }
            sum[id] += now - taken[id][step % STEPS];
            taken[id][step % STEPS] = now;
            office->cpu[id] = step < 48 ? 0 : sum[id] / (step < STEPS ? step + 1 : STEPS);
        }
        if (look(office)) {
            assert_int_equal(office->silent_id, 0);
            order(office);
            finish_all(office);
        }
        for (uint64_t id = 1; id <= VMS; id++) {
            moves[id] += world_vm(office->world, id)->owner_host_id != owner[id];
            owner[id] = world_vm(office->world, id)->owner_host_id;
            assert_in_range(moves[id], 0, 1);
        }
        office->world->now_unix_ms += STEP_MINUTES * MINUTE_MS;
    }
    return office->migrated;
}

static void test_whatever_swings_no_vm_moves_twice(void **state)
{
    unsigned migrated = 0;
    for (uint64_t seed = 1; seed <= 20; seed++) {
        world_done(*state);
        world_init(*state);
        struct office office = office_of(state, 0);
        set_mode(&office, ON);
        migrated += swing(&office, seed);
    }
    assert_int_not_equal(migrated, 0);
}

static void test_what_is_no_mode_is_refused(void **state)
{
    struct office office = office_of(state, 0);
    struct world *world = office.world;
    assert_refused(set(&office, DROVER__CLUSTER_SETTING__CLUSTER_SETTING_BALANCE, 3), DROVER_EBADINPUT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_fourth_host_gets_its_share_at_night, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_host_without_storage_gets_vms_of_a_shared_pool, world_setup,
                                        world_teardown),
        cmocka_unit_test_setup_teardown(test_a_replica_stays_in_sync_while_its_successor_is_copied, world_setup,
                                        world_teardown),
        cmocka_unit_test_setup_teardown(test_excluded_vms_and_their_replicas_do_not_fill_a_new_host, world_setup,
                                        world_teardown),
        cmocka_unit_test_setup_teardown(test_at_level_2_a_replica_is_dropped_first, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_new_host_with_a_bad_cable_gets_its_share_once_that_is_mended,
                                        world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_host_has_not_got_its_share_while_sick_ones_hold_that_up, world_setup,
                                        world_teardown),
        cmocka_unit_test_setup_teardown(test_unset_clocks_and_faulty_kernels_hold_nothing_up, world_setup,
                                        world_teardown),
        cmocka_unit_test_setup_teardown(test_a_new_host_gets_no_more_than_it_could_hold_if_all_disks_were_full,
                                        world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_now_does_not_wait_for_the_night_and_ends_by_itself, world_setup,
                                        world_teardown),
        cmocka_unit_test_setup_teardown(test_nothing_moves_while_a_host_is_silent_or_drained_or_updated, world_setup,
                                        world_teardown),
        cmocka_unit_test_setup_teardown(test_no_copy_goes_when_the_other_one_has_fallen_behind_since_the_decision,
                                        world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_migration_that_fails_is_not_tried_again_that_day, world_setup,
                                        world_teardown),
        cmocka_unit_test_setup_teardown(test_a_busy_host_is_relieved_only_when_somebody_wants_that, world_setup,
                                        world_teardown),
        cmocka_unit_test_setup_teardown(test_a_vm_stays_where_somebody_has_sent_it, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_loads_that_swing_make_no_vm_wander, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_whatever_swings_no_vm_moves_twice, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_what_is_no_mode_is_refused, world_setup, world_teardown),
    };
    assert_done(setenv("TZ", "UTC", 1));
    tzset();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
