/* SPDX-License-Identifier: Apache-2.0 */
/* Clusters whose members are of two releases, and what ends that. */

#include <stdio.h>
#include <string.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "consensus/commands/cluster_state_apply.h"
#include "consensus/commands/cluster_state_load.h"
#include "consensus/commands/command.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/update/level_wait.h"
#include "tests/unit/support/cluster_world.h"
#include "tests/unit/node-agent/decide/leader/leader_fixture.h"
#include "tests/unit/support/unit.h"

/* As a cluster was that an older release made. Tests may write to the record: nobody else has the state. */
static void make_old(struct cluster_state *state)
{
    ((Drover__ClusterState *)(uintptr_t)cluster_state_view(state))->level = 0;
}

static int raise_level(struct world *world, uint32_t level, size_t asked)
{
    uint64_t ids[] = {1, 2, 3, 4};
    Drover__ClusterLevel order = DROVER__CLUSTER_LEVEL__INIT;
    order.level = level;
    order.host_ids = ids;
    order.n_host_ids = asked;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_CLUSTER_LEVEL;
    command.cluster_level = &order;
    return world_apply(world, &command);
}

static void test_level_counts_once_all_members_were_asked(void **state)
{
    struct world *world = *state;
    make_old(world->state);
    assert_refused(raise_level(world, 1, 2), DROVER_ECONFLICT); /* the third has joined meanwhile */
    assert_refused(raise_level(world, LEVEL_NEWEST + 1, 3), DROVER_EBADINPUT);
    assert_int_equal(cluster_state_view(world->state)->level, 0);
    assert_done(raise_level(world, 1, 3));
    assert_int_equal(cluster_state_view(world->state)->level, 1);
    assert_int_equal(world_event_count(world, "cluster.updated"), 1);
    assert_done(raise_level(world, 1, 3)); /* said twice */
    assert_int_equal(world_event_count(world, "cluster.updated"), 1);
}

static void test_older_release_joins_only_below_the_level(void **state)
{
    struct world *world = *state;
    uint8_t secret[32] = {0};
    (void)snprintf((char *)secret, sizeof(secret), "secret of t");
    assert_done(world_token(world, "t", world->now_unix_ms + 1000));
    Drover__HostAdd add = DROVER__HOST_ADD__INIT;
    add.token_id = (char *)"t";
    add.secret_sha256 = (ProtobufCBinaryData){sizeof(secret), secret};
    add.name = (char *)"late";
    add.address = (char *)"10.0.1.1:7400";
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_HOST_ADD;
    command.host_add = &add;
    assert_refused(world_apply(world, &command), DROVER_EVERSION);
    make_old(world->state);
    assert_done(world_apply(world, &command));
}

/* A later release's entry: going on without it would give another state than the others have. */
static void test_entry_above_the_own_level_is_not_passed_over(void **state)
{
    struct world *world = *state;
    CLEANUP(buffer_done) struct buffer before = {0};
    CLEANUP(buffer_done) struct buffer after = {0};
    Drover__Command command = DROVER__COMMAND__INIT;
    command.level = LEVEL_NEWEST + 1;
    uint8_t data[16];
    size_t size = drover__command__pack(&command, data);
    struct apply_result result;
    assert_int_equal(cluster_state_save(world->state, &before), 0);
    assert_int_equal(cluster_state_apply(world->state, world->index + 1, data, size, &result), DROVER_EVERSION);
    assert_int_equal(cluster_state_save(world->state, &after), 0);
    assert_int_equal(before.size, after.size);
    assert_memory_equal(before.data, after.data, before.size);
}

static void test_state_of_a_later_release_is_not_loaded(void **state)
{
    struct world *world = *state;
    CLEANUP(buffer_done) struct buffer saved = {0};
    ((Drover__ClusterState *)(uintptr_t)cluster_state_view(world->state))->level = LEVEL_NEWEST + 1;
    assert_int_equal(cluster_state_save(world->state, &saved), 0);
    struct error err = {0};
    assert_int_equal(cluster_state_load(world->state, saved.data, saved.size, &err), DROVER_EVERSION);
    assert_non_null(strstr(err.text, "update Drover on this host"));
}

static void test_leader_raises_the_level_when_all_have_said_that_they_know_it(void **state)
{
    struct leader_fixture *f = *state;
    make_old(f->cluster.state);
    leader_pass(f, 3000, true, false); /* the third is away: it may be of any release */
    assert_int_equal(f->levels, 0);
    leader_pass(f, 3000, true, true);
    assert_int_equal(f->levels, 1);
}

static int tell(struct world *world, const char *kind)
{
    Drover__Event event = DROVER__EVENT__INIT;
    Drover__EventAdd add = DROVER__EVENT_ADD__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    event.kind = (char *)(uintptr_t)kind;
    add.event = &event;
    command.what_case = DROVER__COMMAND__WHAT_EVENT_ADD;
    command.event_add = &add;
    return world_apply(world, &command);
}

static void test_for_a_day_the_older_release_can_come_back(void **state)
{
    struct world *world = *state;
    Drover__ClusterState *record = (Drover__ClusterState *)(uintptr_t)cluster_state_view(world->state);
    const uint64_t hour_ms = UINT64_C(3600000);
    record->level = 0; /* beside hosts of that one, little works */
    assert_int_equal(level_wait(record, world->now_unix_ms), LEVEL_WAIT_OVER);
    record->level = 1;
    assert_int_equal(level_wait(record, world->now_unix_ms), LEVEL_WAIT_TELL);
    assert_done(tell(world, LEVEL_WAIT_BEGUN));
    uint64_t begun_ms = world->now_unix_ms;
    assert_int_equal(level_wait(record, begun_ms + 23 * hour_ms), LEVEL_WAIT_LONGER);
    assert_int_equal(level_wait(record, 0), LEVEL_WAIT_LONGER); /* nobody knows the time */
    assert_int_equal(level_wait(record, begun_ms + 24 * hour_ms), LEVEL_WAIT_OVER);
    assert_done(tell(world, LEVEL_WAIT_BROKEN)); /* one went back: the day begins anew with its next update */
    assert_int_equal(level_wait(record, begun_ms + 24 * hour_ms), LEVEL_WAIT_TELL);
    assert_done(tell(world, LEVEL_WAIT_BEGUN));
    assert_done(tell(world, LEVEL_WAIT_ENDED));
    assert_int_equal(level_wait(record, begun_ms + hour_ms), LEVEL_WAIT_OVER);
    assert_done(tell(world, LEVEL_WAIT_BEGUN)); /* proposed before the leader had applied the order */
    assert_int_equal(level_wait(record, begun_ms + hour_ms), LEVEL_WAIT_OVER);
    assert_done(tell(world, "cluster.updated")); /* the next release is another matter */
    assert_int_equal(level_wait(record, begun_ms + 48 * hour_ms), LEVEL_WAIT_TELL);
}

/* An hour of a cluster on which much happens: the state keeps less than half a day of it. */
static void pass_busy_hour(struct leader_fixture *f, uint64_t *unix_ms)
{
    Drover__Event event = DROVER__EVENT__INIT;
    Drover__EventAdd add = DROVER__EVENT_ADD__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    event.kind = (char *)(uintptr_t) "vm.migrated";
    add.event = &event;
    command.what_case = DROVER__COMMAND__WHAT_EVENT_ADD;
    command.event_add = &add;
    *unix_ms += 3600000;
    f->cluster.unix_ms = f->wall_ms[1] = f->wall_ms[2] = f->wall_ms[3] = *unix_ms;
    for (unsigned i = 0; i < 400; i++) {
        assert_int_equal(small_cluster_apply(&f->cluster, &command), 0);
    }
    leader_pass(f, 12000, true, true);
}

static void test_day_ends_also_where_its_beginning_has_left_the_state(void **state)
{
    struct leader_fixture *f = *state;
    uint64_t unix_ms = UINT64_C(1800000000000);
    ((Drover__ClusterState *)(uintptr_t)cluster_state_view(f->cluster.state))->level = 1;
    for (unsigned hour = 0; hour < 24; hour++) {
        pass_busy_hour(f, &unix_ms);
        assert_int_equal(f->levels, 0);
    }
    pass_busy_hour(f, &unix_ms);
    assert_true(f->levels > 0);
}

/* The last host is updated later than the state can remember. */
static void test_order_to_use_the_release_outlives_a_busy_day(void **state)
{
    struct leader_fixture *f = *state;
    uint64_t unix_ms = UINT64_C(1800000000000);
    Drover__Event event = DROVER__EVENT__INIT;
    Drover__EventAdd add = DROVER__EVENT_ADD__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    event.kind = (char *)(uintptr_t)LEVEL_WAIT_ENDED;
    add.event = &event;
    command.what_case = DROVER__COMMAND__WHAT_EVENT_ADD;
    command.event_add = &add;
    ((Drover__ClusterState *)(uintptr_t)cluster_state_view(f->cluster.state))->level = LEVEL_NEWEST - 1;
    assert_int_equal(small_cluster_apply(&f->cluster, &command), 0);
    f->older_id = 3;
    for (unsigned hour = 0; hour < 12; hour++) {
        pass_busy_hour(f, &unix_ms);
    }
    assert_int_equal(f->levels, 0);
    f->older_id = 0;
    pass_busy_hour(f, &unix_ms);
    assert_true(f->levels > 0);
}

static void test_older_release_gets_no_lease_above_its_level(void **state)
{
    struct leader_fixture *f = *state;
    Drover__LeaseRequest request = DROVER__LEASE_REQUEST__INIT;
    request.host_id = 2;
    request.boot_id = (char *)"boot";
    request.incarnation = (char *)"run1";
    request.sequence = 1;
    controller_lease_request(f->controller, f->cluster.state, &request, f->now_ms);
    assert_int_equal(f->refused[2], 1);
    make_old(f->cluster.state);
    controller_lease_request(f->controller, f->cluster.state, &request, f->now_ms);
    assert_int_equal(f->refused[2], 1);
}

int main(void)
{
#define ON_WORLD(test) cmocka_unit_test_setup_teardown(test, world_setup_vm, world_teardown)
#define AS_LEADER(test) cmocka_unit_test_setup_teardown(test, leader_setup, leader_teardown)
    const struct CMUnitTest tests[] = {
        ON_WORLD(test_level_counts_once_all_members_were_asked),
        ON_WORLD(test_older_release_joins_only_below_the_level),
        ON_WORLD(test_entry_above_the_own_level_is_not_passed_over),
        ON_WORLD(test_state_of_a_later_release_is_not_loaded),
        ON_WORLD(test_for_a_day_the_older_release_can_come_back),
        AS_LEADER(test_leader_raises_the_level_when_all_have_said_that_they_know_it),
        AS_LEADER(test_day_ends_also_where_its_beginning_has_left_the_state),
        AS_LEADER(test_order_to_use_the_release_outlives_a_busy_day),
        AS_LEADER(test_older_release_gets_no_lease_above_its_level),
    };
    return cmocka_run_group_tests_name("level", tests, NULL, NULL);
}
