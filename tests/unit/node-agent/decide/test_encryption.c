/* SPDX-License-Identifier: Apache-2.0 */
/* The setting encrypt-replication and the hosts' reports, in the replicated state. */
#include "tests/unit/support/unit.h"

#include "base/err.h"
#include "consensus/commands/command.h"
#include "consensus/placement/disk_capacity.h"
#include "consensus/placement/replicas/replica_move_check.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/storage/encryption.h"
#include "tests/unit/support/disk_world.h"
#include "tests/unit/support/small_cluster.h"

static void init(struct small_cluster *cluster)
{
    uint64_t host_ids[] = {1, 2, 3};
    Drover__ClusterLevel level = DROVER__CLUSTER_LEVEL__INIT;
    Drover__HostStorage storage = DROVER__HOST_STORAGE__INIT;
    Drover__HostStorageSet set = DROVER__HOST_STORAGE_SET__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    char address[] = "10.0.0.1", run[] = "run1";
    small_cluster_init(cluster);
    level.level = 3;
    level.host_ids = host_ids;
    level.n_host_ids = 3;
    command.what_case = DROVER__COMMAND__WHAT_CLUSTER_LEVEL;
    command.cluster_level = &level;
    assert_int_equal(small_cluster_apply(cluster, &command), 0);
    storage.address = address;
    set.incarnation = run;
    set.storage = &storage;
    command.what_case = DROVER__COMMAND__WHAT_HOST_STORAGE_SET;
    command.host_storage_set = &set;
    for (set.host_id = 1; set.host_id <= 2; set.host_id++) { /* the third host keeps no replicas */
        assert_int_equal(small_cluster_apply(cluster, &command), 0);
        address[7]++;
    }
}

static int try_set(struct small_cluster *cluster, bool on)
{
    Drover__ClusterSet order = DROVER__CLUSTER_SET__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    order.setting = DROVER__CLUSTER_SETTING__CLUSTER_SETTING_ENCRYPT_REPLICATION;
    order.value = on;
    command.what_case = DROVER__COMMAND__WHAT_CLUSTER_SET;
    command.cluster_set = &order;
    return small_cluster_apply(cluster, &command);
}

/* Returns the log index. */
static uint64_t set(struct small_cluster *cluster, bool on)
{
    assert_int_equal(try_set(cluster, on), 0);
    return cluster_state_view(cluster->state)->encryption_index;
}

/* Returns whether encryption is enforced afterwards. */
static bool report_secured(struct small_cluster *cluster, uint64_t host_id, uint64_t setting_index)
{
    Drover__HostIpsec order = DROVER__HOST_IPSEC__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    order.host_id = host_id;
    order.incarnation = cluster_state_host(cluster->state, host_id)->incarnation;
    order.setting_index = setting_index;
    order.secured = true;
    command.what_case = DROVER__COMMAND__WHAT_HOST_IPSEC;
    command.host_ipsec = &order;
    assert_int_equal(small_cluster_apply(cluster, &command), 0);
    return cluster_state_view(cluster->state)->encryption_enforced;
}

static void test_the_last_host_to_switch_enforces_it_until_it_is_turned_off(void **state)
{
    struct small_cluster cluster;
    init(&cluster);
    uint64_t index = set(&cluster, true);
    assert_false(report_secured(&cluster, 1, index));
    assert_true(report_secured(&cluster, 2, index));
    assert_int_equal(set(&cluster, true), index);
    small_cluster_up(&cluster, 2, "boot2", "run2", 0);
    assert_true(cluster_state_view(cluster.state)->encryption_enforced);
    assert_false(report_secured(&cluster, 2, set(&cluster, false)));
    small_cluster_done(&cluster);
}

static void test_reports_of_an_earlier_switch_or_agent_do_not_count(void **state)
{
    struct small_cluster cluster;
    init(&cluster);
    uint64_t earlier = set(&cluster, true);
    assert_false(report_secured(&cluster, 1, earlier));
    (void)set(&cluster, false);
    uint64_t index = set(&cluster, true);
    assert_false(report_secured(&cluster, 2, index));
    assert_false(report_secured(&cluster, 1, earlier));
    small_cluster_up(&cluster, 2, "boot2", "run2", 0);
    assert_false(report_secured(&cluster, 1, index));
    assert_true(report_secured(&cluster, 2, index));
    small_cluster_done(&cluster);
}

static int join(struct small_cluster *cluster, const char *address)
{
    uint8_t hash[32] = {4};
    char name[] = "h4";
    Drover__TokenCreate token = DROVER__TOKEN_CREATE__INIT;
    Drover__HostAdd add = DROVER__HOST_ADD__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    add.name = add.token_id = token.token_id = name;
    add.secret_sha256 = token.secret_sha256 = (ProtobufCBinaryData){sizeof(hash), hash};
    cluster->unix_ms = UINT64_C(2000000000000);
    token.expires_unix_ms = cluster->unix_ms + 1000;
    command.what_case = DROVER__COMMAND__WHAT_TOKEN_CREATE;
    command.token_create = &token;
    (void)small_cluster_apply(cluster, &command); /* a refused join has left it */
    add.level = LEVEL_NEWEST;
    add.address = (char *)(uintptr_t)address;
    command.what_case = DROVER__COMMAND__WHAT_HOST_ADD;
    command.host_add = &add;
    return small_cluster_apply(cluster, &command);
}

static void test_a_cluster_port_among_the_replication_ports_is_refused(void **state)
{
    struct small_cluster cluster;
    init(&cluster);
    (void)set(&cluster, true);
    assert_int_equal(join(&cluster, "10.0.0.4:17000"), DROVER_EBADINPUT);
    (void)set(&cluster, false);
    assert_int_equal(join(&cluster, "[fd00::4]:25191"), 0);
    assert_int_equal(try_set(&cluster, true), DROVER_EWRONGSTATE);
    assert_int_equal(try_set(&cluster, false), 0);
    assert_false(encryption_covers_address("10.0.0.4:16999") || encryption_covers_address("10.0.0.4:25192"));
    small_cluster_done(&cluster);
}

static void test_a_dead_host_counts_as_missed_unless_it_had_switched(void **state)
{
    struct small_cluster cluster;
    init(&cluster);
    (void)report_secured(&cluster, 1, set(&cluster, true));
    const Drover__ClusterState *view = cluster_state_view(cluster.state);
    Drover__HostRecord switched = *cluster_state_host(cluster.state, 1), missed = *cluster_state_host(cluster.state, 2);
    assert_false(encryption_missed_by(view, &missed));
    switched.state = missed.state = DROVER__HOST_STATE__HOST_STATE_DEAD;
    assert_false(encryption_missed_by(view, &switched));
    assert_true(encryption_missed_by(view, &missed));
    small_cluster_done(&cluster);
}

static void report_blocked(struct world *world, uint64_t host_id, uint64_t peer_id)
{
    Drover__HostIpsec order = DROVER__HOST_IPSEC__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    order.host_id = host_id;
    order.incarnation = world_host(world, host_id)->incarnation;
    order.setting_index = cluster_state_view(world->state)->encryption_index;
    order.secured = true;
    order.blocked_host_ids = &peer_id;
    order.n_blocked_host_ids = peer_id != 0;
    command.what_case = DROVER__COMMAND__WHAT_HOST_IPSEC;
    command.host_ipsec = &order;
    assert_done(world_apply(world, &command));
}

/* Host 3 has the most free space, and its firewall drops incoming ESP. Only the other hosts notice that. */
static void test_replicas_avoid_a_host_that_drops_esp(void **state)
{
    struct world world;
    Drover__ClusterSet setting = DROVER__CLUSTER_SET__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__ReplicaMove move = DROVER__REPLICA_MOVE__INIT;
    struct replica_move_plan plan;
    struct error err = {0};
    uint64_t chosen[DISK_COPIES_MAX];
    world_init(&world);
    disk_world_hosts(&world, 3);
    move.disk_id = disk_world_whole(&world, "web");
    move.from_host_id = 2;
    move.to_host_id = 3;
    setting.setting = DROVER__CLUSTER_SETTING__CLUSTER_SETTING_ENCRYPT_REPLICATION;
    setting.value = 1;
    command.what_case = DROVER__COMMAND__WHAT_CLUSTER_SET;
    command.cluster_set = &setting;
    assert_done(world_apply(&world, &command));
    report_blocked(&world, 1, 3);
    report_blocked(&world, 2, 3);
    report_blocked(&world, 3, 0);

    const Drover__ClusterState *record = cluster_state_view(world.state);
    assert_done(disk_world_create(&world, "new", GIB, 2));
    assert_int_equal(disk_world_state(&world, world.result.result_id, 3), NO_COPY);
    assert_int_equal(disk_capacity_choose_hosts(record, 0, GIB, DISK_COPIES_MAX, 1, chosen), 1);
    assert_int_equal(chosen[0], 2);
    assert_int_equal(replica_move_check(record, &move, &plan, &err), DROVER_EWRONGSTATE);

    report_blocked(&world, 1, 0);
    assert_done(replica_move_check(record, &move, &plan, &err));
    world_done(&world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_last_host_to_switch_enforces_it_until_it_is_turned_off),
        cmocka_unit_test(test_replicas_avoid_a_host_that_drops_esp),
        cmocka_unit_test(test_reports_of_an_earlier_switch_or_agent_do_not_count),
        cmocka_unit_test(test_a_cluster_port_among_the_replication_ports_is_refused),
        cmocka_unit_test(test_a_dead_host_counts_as_missed_unless_it_had_switched),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
