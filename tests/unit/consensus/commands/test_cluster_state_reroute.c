/* SPDX-License-Identifier: Apache-2.0 */
/* The cluster's defaults for migrations, and a migration whose network fails. VM 1 migrates from host 1 to host 2. */
#include <string.h>

#include "consensus/state/vm/migration_defaults.h"
#include "tests/unit/support/cluster_world.h"
#include "tests/unit/support/unit.h"

#define TRANSPORT(name) DROVER__MIGRATION_TRANSPORT__MIGRATION_TRANSPORT_##name
#define POSTCOPY(name)  DROVER__MIGRATION_POSTCOPY__MIGRATION_POSTCOPY_##name
#define SETTING(name)   DROVER__CLUSTER_SETTING__CLUSTER_SETTING_MIGRATION_##name
#define BY(name)        DROVER__MIGRATION_ABORT_BY__MIGRATION_ABORT_BY_##name

static int set(struct world *world, Drover__ClusterSetting setting, uint64_t value)
{
    Drover__ClusterSet order = DROVER__CLUSTER_SET__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    order.setting = setting;
    order.value = value;
    command.what_case = DROVER__COMMAND__WHAT_CLUSTER_SET;
    command.cluster_set = &order;
    return world_apply(world, &command);
}

static void set_all(struct world *world)
{
    assert_done(set(world, SETTING(TRANSPORT), TRANSPORT(AUTO)));
    assert_done(set(world, SETTING(DOWNTIME_MS), 900));
    assert_done(set(world, SETTING(POSTCOPY), POSTCOPY(AUTO)));
}

static void test_defaults_apply_and_rdma_stays_subject_to_its_permission(void **state)
{
    struct world *world = *state;
    assert_refused(set(world, SETTING(TRANSPORT), TRANSPORT(RDMA)), DROVER_EBADINPUT);
    assert_refused(set(world, SETTING(DOWNTIME_MS), 0), DROVER_EBADINPUT);
    assert_refused(set(world, SETTING(POSTCOPY), POSTCOPY(NOW)), DROVER_EBADINPUT);
    set_all(world);
    set_all(world);
    assert_int_equal(world_event_count(world, "cluster.changed"), 3);
    assert_done(world_begin(world, 1, 2));
    assert_int_equal(world_vm(world, 1)->migration->transport, TRANSPORT(TCP));
    assert_int_equal(world_vm(world, 1)->migration->max_downtime_ms, 900);
    assert_int_equal(world_vm(world, 1)->migration->postcopy, POSTCOPY(AUTO));
    assert_done(world_abort(world, 1, BY(SOURCE)));
    assert_done(world_allow_rdma(world, 1));
    assert_done(world_begin(world, 1, 2));
    assert_int_equal(world_vm(world, 1)->migration->transport, TRANSPORT(RDMA));
}

static Drover__MigrationBegin filled(const struct world *world, const Drover__HostRecord *source,
                                     Drover__MigrationBegin order)
{
    migration_defaults_fill(cluster_state_view(world->state), source, &order);
    return order;
}

static void test_a_request_outranks_the_defaults_and_a_retry_does_not_lower_them(void **state)
{
    struct world *world = *state;
    const Drover__HostRecord *source = world_host(world, 1);
    Drover__Placement retry = {.tries = 2};
    set_all(world);
    assert_int_equal(filled(world, source, (Drover__MigrationBegin){.transport_given = true}).transport,
                     TRANSPORT(TCP));
    assert_int_equal(filled(world, source, (Drover__MigrationBegin){.postcopy = POSTCOPY(NOW)}).transport,
                     TRANSPORT(TCP));
    assert_int_equal(filled(world, source, (Drover__MigrationBegin){.predict_only = true}).transport, TRANSPORT(TCP));
    assert_int_equal(filled(world, source, (Drover__MigrationBegin){.postcopy_given = true}).postcopy, POSTCOPY(NEVER));
    assert_int_equal(filled(world, source, (Drover__MigrationBegin){.max_downtime_ms = 50}).max_downtime_ms, 50);
    Drover__MigrationBegin order = {.max_downtime_ms = 600, .placement = &retry};
    assert_int_equal(filled(world, source, order).max_downtime_ms, 900);
    order.max_downtime_ms = 1200;
    assert_int_equal(filled(world, source, order).max_downtime_ms, 1200);
}

static void test_no_post_copy_from_a_host_that_may_vanish(void **state)
{
    struct world *world = *state;
    Drover__HostRecord source = *world_host(world, 1);
    Drover__HostGrading failing = {.grade = DROVER__HOST_GRADE__HOST_GRADE_EVACUATE};
    Drover__Placement placement = {.cause = DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_DRAIN};
    const Drover__MigrationBegin order = {.placement = &placement};
    set_all(world);
    assert_int_equal(filled(world, &source, order).postcopy, POSTCOPY(AUTO));
    source.grading = &failing;
    assert_int_equal(filled(world, &source, order).postcopy, POSTCOPY(NEVER));
    source.grading = NULL;
    source.leaving = DROVER__HOST_LEAVING__HOST_LEAVING_MOVE;
    assert_int_equal(filled(world, &source, order).postcopy, POSTCOPY(NEVER));
    source.leaving = DROVER__HOST_LEAVING__HOST_LEAVING_NO;
    placement.cause = DROVER__PLACEMENT_CAUSE__PLACEMENT_CAUSE_UPLINK_DOWN;
    assert_int_equal(filled(world, &source, order).postcopy, POSTCOPY(NEVER));
}

static void test_a_retry_does_not_take_rdma_by_default(void **state)
{
    struct world *world = *state;
    Drover__Placement placement = {.tries = 1};
    const Drover__MigrationBegin order = {.placement = &placement};
    set_all(world);
    assert_int_equal(filled(world, world_host(world, 1), order).transport, TRANSPORT(AUTO));
    placement.tries = 2;
    assert_int_equal(filled(world, world_host(world, 1), order).transport, TRANSPORT(TCP));
}

static void lose_network(struct world *world, Drover__MigrationAbortBy by)
{
    char ip[] = "10.9.0.2";
    Drover__MigrationAbort order = DROVER__MIGRATION_ABORT__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    order.vm_id = 1;
    order.next_epoch = world_vm(world, 1)->migration->next_epoch;
    order.host_id = by == BY(SOURCE) ? 1 : 2;
    order.incarnation = world_host(world, order.host_id)->incarnation;
    order.by = by;
    order.unable = true;
    order.failed_ip = ip;
    command.what_case = DROVER__COMMAND__WHAT_MIGRATION_ABORT;
    command.migration_abort = &order;
    assert_done(world_apply(world, &command));
}

static void test_a_migration_starts_over_once_under_a_new_epoch(void **state)
{
    struct world *world = *state;
    assert_done(world_begin(world, 1, 2));
    assert_done(world_ready(world, 1));
    uint64_t epoch = world_vm(world, 1)->migration->next_epoch;
    lose_network(world, BY(TARGET));
    const Drover__Migration *again = world_vm(world, 1)->migration;
    assert_int_equal(again->next_epoch, epoch + 1);
    assert_int_equal(again->phase, DROVER__MIGRATION_PHASE__MIGRATION_PHASE_BEGUN);
    assert_string_equal(again->failed_ip, "10.9.0.2");
    assert_int_equal(world_vm(world, 1)->n_failures, 0);
    assert_non_null(strstr(world_event_text(world, "migration.notice"), "10.9.0.2"));
    assert_done(world_ready(world, 1));
    lose_network(world, BY(SOURCE));
    assert_null(world_vm(world, 1)->migration);
}

static void test_a_restart_drops_post_copy_once_its_source_may_vanish(void **state)
{
    struct world *world = *state;
    set_all(world);
    assert_done(world_begin(world, 1, 2));
    lose_network(world, BY(SOURCE));
    assert_int_equal(world_vm(world, 1)->migration->postcopy, POSTCOPY(AUTO));
    assert_done(world_abort(world, 1, BY(SOURCE)));
    assert_done(world_begin(world, 1, 2));
    cluster_state_view(world->state)->hosts[0]->leaving = DROVER__HOST_LEAVING__HOST_LEAVING_MOVE;
    lose_network(world, BY(SOURCE));
    assert_int_equal(world_vm(world, 1)->migration->postcopy, POSTCOPY(NEVER));
}

static void test_a_restart_knows_whether_rdma_failed(void **state)
{
    struct world *world = *state;
    set_all(world);
    assert_done(world_allow_rdma(world, 1));
    assert_done(world_begin(world, 1, 2));
    assert_done(world_ready_rdma(world, 1, "10.9.0.2:18515", ""));
    lose_network(world, BY(SOURCE));
    assert_true(world_vm(world, 1)->migration->rdma_failed);
    assert_int_equal(world_vm(world, 1)->migration->transport, TRANSPORT(TCP));
    assert_done(world_abort(world, 1, BY(SOURCE)));
    assert_done(world_begin(world, 1, 2));
    assert_done(world_ready_rdma(world, 1, "", "over TCP: no device"));
    lose_network(world, BY(SOURCE));
    assert_false(world_vm(world, 1)->migration->rdma_failed);
    assert_done(world_abort(world, 1, BY(SOURCE)));
    assert_done(world_begin(world, 1, 2));
    assert_done(world_ready_rdma(world, 1, "10.9.0.22:18515", ""));
    lose_network(world, BY(SOURCE)); /* while the agents connected */
    assert_false(world_vm(world, 1)->migration->rdma_failed);
}

static void test_a_cancelled_or_uncertain_migration_does_not_start_over(void **state)
{
    struct world *world = *state;
    assert_done(world_begin(world, 1, 2));
    assert_done(world_cancel(world, 1));
    lose_network(world, BY(SOURCE));
    assert_null(world_vm(world, 1)->migration);
    assert_done(world_begin(world, 1, 2));
    assert_done(world_ready(world, 1));
    uint64_t epoch = world_vm(world, 1)->migration->next_epoch;
    lose_network(world, BY(TARGET_UNSURE));
    assert_int_equal(world_vm(world, 1)->migration->next_epoch, epoch);
}

int main(void)
{
#define ON_WORLD(test) cmocka_unit_test_setup_teardown(test, world_setup_vm, world_teardown)
    const struct CMUnitTest tests[] = {
        ON_WORLD(test_defaults_apply_and_rdma_stays_subject_to_its_permission),
        ON_WORLD(test_a_request_outranks_the_defaults_and_a_retry_does_not_lower_them),
        ON_WORLD(test_no_post_copy_from_a_host_that_may_vanish),
        ON_WORLD(test_a_migration_starts_over_once_under_a_new_epoch),
        ON_WORLD(test_a_retry_does_not_take_rdma_by_default),
        ON_WORLD(test_a_restart_drops_post_copy_once_its_source_may_vanish),
        ON_WORLD(test_a_restart_knows_whether_rdma_failed),
        ON_WORLD(test_a_cancelled_or_uncertain_migration_does_not_start_over),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
