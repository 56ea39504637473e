/* SPDX-License-Identifier: Apache-2.0 */
/* Grades and uplinks, from a host's report to the migrations that the leader begins. */
#include <string.h>

#include "consensus/placement/disk_capacity.h"
#include "consensus/placement/placement.h"
#include "consensus/placement/placement_health.h"
#include "consensus/placement/placement_plan.h"
#include "consensus/state/monitor/host_grade.h"
#include "consensus/state/vm/migration_tries.h"
#include "node-agent/decide/monitor/uplink_watch.h"
#include "tests/unit/support/failing_world.h"
#include "tests/unit/support/unit.h"

#define LEASE_MS  60000u
#define WHILE_MS  (UINT64_C(20) * LEASE_MS)
#define HOUR_MS   UINT64_C(3600000)
#define FAULT(x)  DROVER__HOST_FAULT__HOST_FAULT_##x
#define GRADE(x)  DROVER__HOST_GRADE__HOST_GRADE_##x
#define UPLINK(x) DROVER__UPLINK_STATE__UPLINK_STATE_##x
#define ACTION(x) DROVER__REGRADE_ACTION__REGRADE_ACTION_##x
#define FAILING   DROVER__CLUSTER_SETTING__CLUSTER_SETTING_FAILING_HOSTS

/* Four hosts with working uplinks, and a VM on the first. */
static int setup(void **state)
{
    static struct failing_world f;
    failing_world_init(&f, 4, LEASE_MS);
    for (uint64_t host_id = 1; host_id <= f.host_count; host_id++) {
        assert_done(failing_world_uplink(&f, host_id, UPLINK(UP)));
    }
    (void)failing_world_vm(&f, 1);
    *state = &f;
    return 0;
}

static int teardown(void **state)
{
    failing_world_done(*state);
    return 0;
}

static void fail_host(struct failing_world *f, uint64_t host_id, Drover__HostFault fault, bool severe)
{
    assert_done(failing_world_fault(f, host_id, fault, severe));
}

static uint64_t host_after_a_while(struct failing_world *f, uint64_t vm_id)
{
    failing_world_pass(f, WHILE_MS);
    return world_vm(&f->world, vm_id)->owner_host_id;
}

static Drover__HostGrade grade_of(const struct failing_world *f, uint64_t host_id)
{
    return host_grade(world_host(&f->world, host_id));
}

static void test_only_severe_memory_heat_and_system_disk_faults_evacuate(void **state)
{
    struct failing_world *f = *state;
    for (Drover__HostFault fault = FAULT(MEMORY); fault <= FAULT(PRESSURE); fault++) {
        fail_host(f, 2, fault, false);
        assert_int_equal(grade_of(f, 2), GRADE(AVOID));
        fail_host(f, 2, fault, true);
        assert_int_equal(grade_of(f, 2), fault <= FAULT(SYSTEM_DISK) ? GRADE(EVACUATE) : GRADE(AVOID));
    }
}

static void test_vms_leave_for_a_healthy_host_and_do_not_return(void **state)
{
    struct failing_world *f = *state;
    fail_host(f, 1, FAULT(MEMORY), false);
    fail_host(f, 2, FAULT(FAN), false);
    fail_host(f, 4, FAULT(DISK), false);
    assert_int_equal(host_after_a_while(f, 1), 1);
    fail_host(f, 1, FAULT(MEMORY), true);
    assert_int_equal(host_after_a_while(f, 1), 3);
    assert_int_equal(world_vm(&f->world, 1)->placement->cause, DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_HOST_FAILING);
    assert_int_equal(world_event_count(&f->world, "host.evacuated"), 1);
    assert_done(failing_world_regrade(f, 1, ACTION(CLEAR)));
    assert_int_equal(grade_of(f, 1), GRADE(HEALTHY));
    assert_int_equal(host_after_a_while(f, 1), 3);
    assert_int_equal(world_event_count(&f->world, "host.healthy"), 0); /* not before it has checked */
    fail_host(f, 1, FAULT(MEMORY), true);
    assert_done(failing_world_regrade(f, 1, ACTION(CLEAR)));
    assert_int_equal(world_event_count(&f->world, "host.healthy"), 0);
    fail_host(f, 1, FAULT(UNSPECIFIED), false);
    fail_host(f, 1, FAULT(UNSPECIFIED), false);
    assert_int_equal(world_event_count(&f->world, "host.healthy"), 1);
}

static void test_a_common_cause_moves_nothing_and_is_reported_once(void **state)
{
    struct failing_world *f = *state;
    for (uint64_t host_id = 1; host_id <= f->host_count; host_id++) {
        fail_host(f, host_id, FAULT(HEAT), host_id <= 2);
    }
    assert_int_equal(host_after_a_while(f, 1), 1);
    assert_int_equal(world_event_count(&f->world, "host.evacuation_stuck"), 1);
    assert_non_null(strstr(world_event_text(&f->world, "host.evacuation_stuck"), "has the same fault"));
    fail_host(f, 4, FAULT(POWER), false);
    assert_int_equal(host_after_a_while(f, 1), 4);
}

static void assert_one_source(void *owner, const Drover__VmRecord *begun)
{
    const struct failing_world *f = owner;
    for (unsigned id = 1; id <= f->vm_count; id++) {
        const Drover__VmRecord *vm = world_vm(&f->world, id);
        assert_true(vm->migration == NULL || vm->owner_host_id == begun->owner_host_id);
    }
    assert_true(begun->owner_host_id == 2 || failing_world_count(f, 2) == 0);
}

static void test_hosts_are_evacuated_one_after_the_other(void **state)
{
    struct failing_world *f = *state;
    for (unsigned i = 0; i < 10; i++) {
        (void)failing_world_vm(f, 1 + i % 2);
    }
    f->begun = assert_one_source;
    f->owner = f;
    fail_host(f, 2, FAULT(MEMORY), true);
    fail_host(f, 1, FAULT(SYSTEM_DISK), true);
    while (f->migrations == 0 && f->now_ms < WHILE_MS) {
        failing_world_pass(f, 1);
    }
    assert_int_equal(failing_world_regrade(f, 1, ACTION(BEGIN_EVACUATION)), DROVER_ECONFLICT);
    failing_world_pass(f, WHILE_MS);
    assert_int_equal(failing_world_count(f, 3) + failing_world_count(f, 4), 11);
    assert_int_equal(f->migrations, 11);
}

static void test_a_stuck_host_holds_up_no_other(void **state)
{
    struct failing_world *f = *state;
    uint64_t other = failing_world_vm(f, 2);
    fail_host(f, 3, FAULT(HEAT), false);
    fail_host(f, 4, FAULT(HEAT), false);
    fail_host(f, 1, FAULT(HEAT), true);
    fail_host(f, 2, FAULT(MEMORY), true);
    assert_in_range(host_after_a_while(f, other), 3, 4);
    assert_int_equal(world_vm(&f->world, 1)->owner_host_id, 1);
}

static void test_a_host_whose_fault_has_ended_is_on_probation(void **state)
{
    struct failing_world *f = *state;
    for (uint64_t host_id = 2; host_id <= f->host_count; host_id++) {
        fail_host(f, host_id, FAULT(HEAT), true);
        fail_host(f, host_id, FAULT(UNSPECIFIED), false);
    }
    fail_host(f, 1, FAULT(HEAT), true);
    failing_world_pass(f, HOST_GRADE_PROBATION_MS - 2 * WHILE_MS);
    assert_int_equal(grade_of(f, 2), GRADE(AVOID));
    assert_int_equal(host_after_a_while(f, 1), 1);
    failing_world_pass(f, WHILE_MS);
    assert_int_not_equal(host_after_a_while(f, 1), 1);
    assert_int_equal(grade_of(f, 2), GRADE(HEALTHY));
}

static bool any_host(const void *owner, uint64_t host_id)
{
    (void)owner;
    (void)host_id;
    return true;
}

static void test_a_failing_host_is_the_last_choice_but_never_refused(void **state)
{
    struct failing_world *f = *state;
    fail_host(f, 2, FAULT(MEMORY), true);
    fail_host(f, 3, FAULT(DEATHS), false);
    assert_done(failing_world_uplink(f, 4, UPLINK(DOWN)));
    uint64_t vm_id = failing_world_vm(f, 0);
    assert_int_equal(
        placement_choose(f->world.state, &(struct placement_view){any_host, NULL}, world_vm(&f->world, vm_id), 0, NULL),
        1);
    assert_int_equal(host_after_a_while(f, vm_id), 1);
    assert_done(world_host_drain(&f->world, 1, true));
    assert_int_equal(host_after_a_while(f, vm_id), 3);
    assert_done(world_host_drain(&f->world, 3, true));
    assert_done(world_host_drain(&f->world, 4, true));
    assert_int_equal(host_after_a_while(f, vm_id), 2);
}

static void test_vms_do_not_return_to_a_host_graded_evacuate(void **state)
{
    struct failing_world *f = *state;
    assert_done(world_host_drain(&f->world, 1, true));
    failing_world_pass(f, WHILE_MS);
    fail_host(f, 1, FAULT(MEMORY), true);
    assert_done(world_host_drain(&f->world, 1, false));
    assert_int_not_equal(host_after_a_while(f, 1), 1);
    assert_int_equal(f->migrations, 1);
    assert_done(failing_world_regrade(f, 1, ACTION(CLEAR)));
    assert_int_equal(host_after_a_while(f, 1), 1);
}

static void test_new_replicas_go_to_healthy_hosts_first(void **state)
{
    struct failing_world *f = *state;
    Drover__HostStorage storage = DROVER__HOST_STORAGE__INIT;
    Drover__HostRecord hosts[3], *pointers[] = {&hosts[0], &hosts[1], &hosts[2]};
    uint64_t chosen[DISK_COPIES_MAX];
    fail_host(f, 1, FAULT(MEMORY), true);
    fail_host(f, 2, FAULT(DISK), false);
    Drover__ClusterState record = *cluster_state_view(f->world.state);
    storage.pool_bytes = 1024 * MIB;
    for (unsigned i = 0; i < 3; i++) {
        hosts[i] = *world_host(&f->world, i + 1);
        hosts[i].storage = &storage;
    }
    record.n_hosts = 3;
    record.hosts = pointers;
    assert_int_equal(disk_capacity_choose_hosts(&record, 0, MIB, 2, 0, chosen), 2);
    assert_true(chosen[0] == 3 && chosen[1] == 2);
    record.level = HOST_GRADE_LEVEL - 1;
    assert_int_equal(disk_capacity_choose_hosts(&record, 0, MIB, 2, 0, chosen), 2);
    assert_true(chosen[0] == 1 && chosen[1] == 2);
}

static void test_settings_turn_it_down(void **state)
{
    struct failing_world *f = *state;
    const Drover__ClusterSetting balance = DROVER__CLUSTER_SETTING__CLUSTER_SETTING_BALANCE;
    assert_int_equal(failing_world_set(f, FAILING, 3), DROVER_EBADINPUT);
    assert_done(failing_world_set(f, FAILING, DROVER__FAILING_HOSTS__FAILING_HOSTS_WARN));
    fail_host(f, 1, FAULT(MEMORY), true);
    fail_host(f, 2, FAULT(FAN), false);
    assert_done(failing_world_uplink(f, 1, UPLINK(DOWN)));
    assert_int_equal(host_after_a_while(f, failing_world_vm(f, 0)), 2);
    assert_done(failing_world_set(f, FAILING, DROVER__FAILING_HOSTS__FAILING_HOSTS_AVOID));
    assert_int_equal(host_after_a_while(f, failing_world_vm(f, 0)), 3);
    assert_done(failing_world_set(f, balance, DROVER__BALANCE__BALANCE_OFF));
    assert_done(failing_world_set(f, FAILING, DROVER__FAILING_HOSTS__FAILING_HOSTS_EVACUATE));
    assert_int_equal(host_after_a_while(f, 1), 1);
    assert_done(failing_world_set(f, balance, DROVER__BALANCE__BALANCE_SUGGEST));
    assert_int_equal(host_after_a_while(f, 1), 4);
}

static void test_an_acknowledgement_lasts_until_the_fault_is_worse(void **state)
{
    struct failing_world *f = *state;
    fail_host(f, 1, FAULT(HEAT), false);
    assert_done(failing_world_regrade(f, 1, ACTION(ACKNOWLEDGE)));
    fail_host(f, 1, FAULT(HEAT), false);
    assert_int_equal(grade_of(f, 1), GRADE(HEALTHY));
    fail_host(f, 1, FAULT(HEAT), true);
    assert_int_equal(grade_of(f, 1), GRADE(EVACUATE));
    assert_done(failing_world_regrade(f, 1, ACTION(ACKNOWLEDGE)));
    fail_host(f, 1, FAULT(HEAT), true);
    assert_int_equal(host_after_a_while(f, 1), 1);
    fail_host(f, 1, FAULT(MEMORY), true);
    assert_int_equal(grade_of(f, 1), GRADE(EVACUATE));
}

static void test_three_deaths_in_an_hour_count_for_two(void **state)
{
    struct failing_world *f = *state;
    struct world *world = &f->world;
    const char *const runs[] = {"a", "b", "c", "d"};
    for (unsigned i = 0; i < 4; i++) {
        assert_false(host_grade_dies_often(world_host(world, 2), world->now_unix_ms));
        world->now_unix_ms += i == 1 ? HOUR_MS : HOUR_MS / 4;
        assert_done(world_host_dead(world, 2, DROVER__PROOF_KIND__PROOF_LEASE_WATCHDOG));
        assert_done(world_host_up(world, 2, runs[i], runs[i]));
        assert_done(world_host_up(world, 3, "boot3", runs[i]));
    }
    assert_true(host_grade_dies_often(world_host(world, 2), world->now_unix_ms + HOUR_MS));
    assert_false(host_grade_dies_often(world_host(world, 2), world->now_unix_ms + 2 * HOUR_MS));
    assert_int_equal(world_host(world, 3)->n_deaths_unix_ms, 0);
    assert_done(failing_world_regrade(f, 2, ACTION(CLEAR)));
    assert_false(host_grade_dies_often(world_host(world, 2), world->now_unix_ms));
}

static void test_a_vm_leaves_a_lost_uplink_only_for_one_that_works(void **state)
{
    struct failing_world *f = *state;
    assert_done(failing_world_uplink(f, 1, UPLINK(UNSTABLE)));
    assert_int_equal(host_after_a_while(f, 1), 1);
    for (uint64_t host_id = 1; host_id <= f->host_count; host_id++) {
        assert_done(failing_world_uplink(f, host_id, host_id <= 2 ? UPLINK(DOWN) : UPLINK(UNSTABLE)));
    }
    assert_int_equal(host_after_a_while(f, 1), 1);
    fail_host(f, 4, FAULT(MEMORY), true);
    assert_done(failing_world_uplink(f, 4, UPLINK(UP)));
    assert_int_equal(host_after_a_while(f, 1), 4);
    assert_int_equal(f->migrations, 1);
}

static void test_a_drain_waits_for_a_host_whose_uplink_works(void **state)
{
    struct failing_world *f = *state;
    for (uint64_t host_id = 2; host_id <= f->host_count; host_id++) {
        assert_done(failing_world_uplink(f, host_id, UPLINK(DOWN)));
    }
    assert_done(world_host_drain(&f->world, 1, true));
    assert_int_equal(host_after_a_while(f, 1), 1);
    struct error err = {0};
    (void)placement_plan_explain(f->world.state, &(struct placement_view){any_host, NULL}, world_vm(&f->world, 1),
                                 &err);
    assert_non_null(strstr(err.text, "has lost the uplink of its network"));
    assert_done(failing_world_uplink(f, 3, UPLINK(UP)));
    assert_int_equal(host_after_a_while(f, 1), 3);
}

static void test_starts_and_drains_prefer_a_host_that_has_the_bridge(void **state)
{
    struct failing_world *f = *state;
    world_host(&f->world, 2)->uplinks->uplinks[0]->bridge[0] = 'x';
    Drover__VmRecord down = *world_vm(&f->world, 1);
    down.owner_host_id = 0;
    assert_int_equal(placement_choose(f->world.state, &(struct placement_view){any_host, NULL}, &down, 0, NULL), 3);
    assert_done(world_host_drain(&f->world, 1, true));
    assert_int_equal(host_after_a_while(f, 1), 3);
    const Drover__ClusterState *record = cluster_state_view(f->world.state);
    const Drover__VmSpec *spec = world_vm(&f->world, 1)->spec;
    assert_null(placement_health_sole_uplink(record, world_host(&f->world, 3), spec));
    world_host(&f->world, 1)->uplinks->uplinks[0]->bridge[0] = 'x';
    world_host(&f->world, 4)->uplinks->uplinks[0]->bridge[0] = 'x';
    assert_non_null(placement_health_sole_uplink(record, world_host(&f->world, 3), spec));
}

static void test_a_further_memory_error_ends_an_acknowledgement(void **state)
{
    struct failing_world *f = *state;
    fail_host(f, 2, FAULT(MEMORY), true);
    assert_done(failing_world_regrade(f, 2, ACTION(ACKNOWLEDGE)));
    fail_host(f, 2, FAULT(MEMORY), true);
    assert_int_equal(grade_of(f, 2), GRADE(HEALTHY));
    world_host(&f->world, 2)->health->ailments[0]->text[0] = '1'; /* the next report differs */
    fail_host(f, 2, FAULT(MEMORY), true);
    assert_int_equal(grade_of(f, 2), GRADE(EVACUATE));
    assert_int_equal(world_event_count(&f->world, "host.sick"), 2);
}

static void exhaust_tries(struct failing_world *f)
{
    f->migrations = 0;
    f->migrations_fail = true;
    failing_world_pass(f, HOUR_MS);
    assert_int_equal(f->migrations, MIGRATION_TRIES_MAX);
    assert_true(migration_tries_exhausted(world_vm(&f->world, 1)));
    f->migrations_fail = false;
}

static void test_a_new_cause_gets_new_tries(void **state)
{
    struct failing_world *f = *state;
    assert_done(failing_world_uplink(f, 1, UPLINK(DOWN)));
    exhaust_tries(f);
    assert_done(failing_world_uplink(f, 1, UPLINK(UP)));
    assert_int_equal(migration_tries_made(world_vm(&f->world, 1)), 0);
    fail_host(f, 1, FAULT(MEMORY), true);
    exhaust_tries(f);
    assert_done(failing_world_regrade(f, 1, ACTION(CLEAR)));
    assert_int_equal(migration_tries_made(world_vm(&f->world, 1)), 0);
}

/* Seconds until the watch has this state. */
static uint64_t seconds_until(struct uplink_watch *watch, uint64_t *now_ms, bool carrier, Drover__UplinkState wanted)
{
    uint64_t began_ms = *now_ms;
    for (uplink_watch_sample(watch, carrier, 5000, *now_ms); watch->state != wanted;) {
        assert_int_equal(watch->state, UPLINK(UNSTABLE));
        uplink_watch_sample(watch, carrier, 5000, *now_ms += 1000);
    }
    return (*now_ms - began_ms) / 1000;
}

static void test_a_flapping_uplink_takes_longer_and_longer_to_count_as_up(void **state)
{
    static const uint64_t waits_s[] = {15, 60, 240, 960, 3840, 15360, 21600, 21600};
    struct uplink_watch watch;
    uint64_t now_ms = 1;
    (void)state;
    uplink_watch_init(&watch, UPLINK(UP), now_ms);
    for (size_t i = 0; i < sizeof(waits_s) / sizeof(waits_s[0]); i++) {
        assert_int_equal(seconds_until(&watch, &now_ms, false, UPLINK(DOWN)), 15);
        assert_int_equal(seconds_until(&watch, &now_ms, true, UPLINK(UP)), waits_s[i]);
    }
    now_ms += 24 * HOUR_MS;
    assert_int_equal(seconds_until(&watch, &now_ms, false, UPLINK(DOWN)), 15);
    assert_int_equal(seconds_until(&watch, &now_ms, true, UPLINK(UP)), 15);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(test_only_severe_memory_heat_and_system_disk_faults_evacuate),
        TEST(test_vms_leave_for_a_healthy_host_and_do_not_return),
        TEST(test_a_common_cause_moves_nothing_and_is_reported_once),
        TEST(test_hosts_are_evacuated_one_after_the_other),
        TEST(test_a_stuck_host_holds_up_no_other),
        TEST(test_a_host_whose_fault_has_ended_is_on_probation),
        TEST(test_a_failing_host_is_the_last_choice_but_never_refused),
        TEST(test_vms_do_not_return_to_a_host_graded_evacuate),
        TEST(test_new_replicas_go_to_healthy_hosts_first),
        TEST(test_settings_turn_it_down),
        TEST(test_an_acknowledgement_lasts_until_the_fault_is_worse),
        TEST(test_three_deaths_in_an_hour_count_for_two),
        TEST(test_a_vm_leaves_a_lost_uplink_only_for_one_that_works),
        TEST(test_a_drain_waits_for_a_host_whose_uplink_works),
        TEST(test_starts_and_drains_prefer_a_host_that_has_the_bridge),
        TEST(test_a_further_memory_error_ends_an_acknowledgement),
        TEST(test_a_new_cause_gets_new_tries),
        cmocka_unit_test(test_a_flapping_uplink_takes_longer_and_longer_to_count_as_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
