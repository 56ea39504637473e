/* SPDX-License-Identifier: Apache-2.0 */
/* A host's bandwidth budget. Host N has 10.1.0.N at 1 Gbit/s, and its storage at 10.2.0.N at 10 Gbit/s. */
#include "node-agent/decide/host/migration_budget.h"

#include <stdio.h>

#include "tests/unit/support/cluster_world.h"
#include "tests/unit/support/unit.h"

#define SLOW UINT64_C(93750000)
#define FAST UINT64_C(937500000)
#define AUTO MIGRATION_BUDGET_AUTO

static void report_networks(struct world *world, uint64_t host_id)
{
    char ips[2][INET6_ADDRSTRLEN];
    Drover__HostNetwork networks[2] = {DROVER__HOST_NETWORK__INIT, DROVER__HOST_NETWORK__INIT};
    Drover__HostNetwork *list[2] = {&networks[0], &networks[1]};
    for (unsigned i = 0; i < 2; i++) {
        (void)snprintf(ips[i], sizeof(ips[i]), "10.%u.0.%u", i + 1, (unsigned)host_id);
        networks[i].ip = ips[i];
        networks[i].kind =
            i == 0 ? DROVER__NETWORK_KIND__NETWORK_KIND_CLUSTER : DROVER__NETWORK_KIND__NETWORK_KIND_STORAGE;
        networks[i].mbits = i == 0 ? 1000 : 10000;
    }
    Drover__HostUp up = DROVER__HOST_UP__INIT;
    up.host_id = host_id;
    up.boot_id = world_host(world, host_id)->boot_id;
    up.incarnation = world_host(world, host_id)->incarnation;
    up.memory_bytes = 1024 * MIB;
    up.cpus = 4;
    up.networks = list;
    up.n_networks = 2;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_HOST_UP;
    command.host_up = &up;
    assert_done(world_apply(world, &command));

    Drover__HostStorage storage = DROVER__HOST_STORAGE__INIT;
    Drover__HostStorageSet set = DROVER__HOST_STORAGE_SET__INIT;
    storage.address = ips[1];
    storage.pool_bytes = 10240 * MIB;
    set.host_id = host_id;
    set.incarnation = world_host(world, host_id)->incarnation;
    set.storage = &storage;
    command.what_case = DROVER__COMMAND__WHAT_HOST_STORAGE_SET;
    command.host_storage_set = &set;
    assert_done(world_apply(world, &command));
}

static int setup(void **state)
{
    int rv = world_setup_vm(state);
    for (uint64_t host_id = 1; rv == 0 && host_id <= 3; host_id++) {
        report_networks(*state, host_id);
    }
    return rv;
}

/* From host 1. */
static struct migration_flow flow(unsigned target, unsigned subnet, uint32_t source_mbits, uint32_t target_mbits)
{
    struct migration_flow made = {.target_host_id = target,
                                  .route = {.from.mbits = source_mbits, .to.mbits = target_mbits}};
    (void)snprintf(made.route.from.ip, sizeof(made.route.from.ip), "10.%u.0.1", subnet);
    (void)snprintf(made.route.to.ip, sizeof(made.route.to.ip), "10.%u.0.%u", subnet, target);
    return made;
}

static void test_what_a_slow_target_leaves_goes_to_the_others(void **state)
{
    const struct world *world = *state;
    struct migration_flow flows[] = {flow(2, 2, 10000, 1000), flow(2, 2, 10000, 1000), flow(3, 2, 10000, 10000)};
    migration_budget_share(world->state, 1, AUTO, flows, 3);
    assert_int_equal(flows[0].share, SLOW / 2);
    assert_int_equal(flows[1].share, SLOW / 2);
    assert_int_equal(flows[2].share, FAST - SLOW);
    migration_budget_share(world->state, 1, AUTO, flows, 1);
    assert_int_equal(flows[0].share, SLOW);
}

static void test_each_nic_has_its_budget_unless_one_is_configured(void **state)
{
    const struct world *world = *state;
    struct migration_flow flows[] = {flow(2, 1, 1000, 1000), flow(3, 2, 10000, 10000)};
    migration_budget_share(world->state, 1, AUTO, flows, 2);
    assert_int_equal(flows[0].share, SLOW);
    assert_int_equal(flows[1].share, FAST);
    migration_budget_share(world->state, 1, 120000000, flows, 2);
    assert_int_equal(flows[0].share, 60000000);
    assert_int_equal(flows[1].share, 60000000);
    migration_budget_share(world->state, 1, 120000000, flows, 1);
    assert_int_equal(flows[0].share, SLOW); /* a slower fallback network keeps its reserve */
    migration_budget_share(world->state, 1, 1200000000, &flows[1], 1);
    assert_int_equal(flows[1].share, 1200000000);
    migration_budget_share(world->state, 1, 0, flows, 2);
    assert_int_equal(flows[0].share, SLOW);
    assert_int_equal(flows[1].share, 0);
    migration_budget_share(world->state, 1, 1000, flows, 2);
    assert_int_equal(flows[0].share, MIGRATION_BUDGET_SHARE_MIN);
}

static void test_vlans_on_one_nic_share_its_budget(void **state)
{
    const struct world *world = *state;
    struct migration_flow flows[] = {flow(2, 3, 10000, 10000), flow(3, 4, 10000, 10000)};
    flows[0].route.from.nic = flows[1].route.from.nic = 2;
    migration_budget_share(world->state, 1, AUTO, flows, 2);
    assert_int_equal(flows[0].share, FAST / 2);
    flows[1].route.from.nic = 3;
    migration_budget_share(world->state, 1, AUTO, flows, 2);
    assert_int_equal(flows[0].share, FAST);
    flows[1].target_host_id = 2;
    flows[0].route.to.nic = flows[1].route.to.nic = 2;
    migration_budget_share(world->state, 1, AUTO, flows, 2);
    assert_int_equal(flows[0].share, FAST / 2);
}

static void test_an_unknown_speed_sets_no_limit(void **state)
{
    const struct world *world = *state;
    struct migration_flow flows[] = {flow(2, 1, 0, 0), flow(3, 1, 0, 1000), flow(2, 2, 10000, 0)};
    migration_budget_share(world->state, 1, AUTO, flows, 3);
    assert_int_equal(flows[0].share, 0);
    assert_int_equal(flows[1].share, SLOW);
    assert_int_equal(flows[2].share, FAST);
}

static void test_sources_share_their_target(void **state)
{
    struct world *world = *state;
    uint64_t other = world_running_vm(world, "other", 3, false);
    struct migration_flow own = flow(2, 2, 10000, 10000);
    assert_done(world_begin(world, other, 2));
    assert_done(world_ready(world, other));
    migration_budget_share(world->state, 1, AUTO, &own, 1);
    assert_int_equal(own.share, FAST / 2);
}

static void test_resyncs_keep_a_quarter_of_the_storage_nic(void **state)
{
    struct world *world = *state;
    assert_int_equal(migration_budget_for_resyncs(world->state, 1), 0);
    assert_done(world_begin(world, 1, 2));
    assert_int_equal(migration_budget_for_resyncs(world->state, 1), FAST / 4);
    assert_int_equal(migration_budget_for_resyncs(world->state, 2), FAST / 4);
    assert_int_equal(migration_budget_for_resyncs(world->state, 3), 0);

    Drover__DiskCreate create = DROVER__DISK_CREATE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    char name[] = "data", uid[] = "0123456789abcdef", secret[] = "0123456789abcdef0123456789abcdef";
    uint64_t hosts[] = {1, 3};
    create.name = name;
    create.uid = uid;
    create.secret = secret;
    create.size_bytes = 64 * MIB;
    create.host_ids = hosts;
    create.n_host_ids = 2;
    command.what_case = DROVER__COMMAND__WHAT_DISK_CREATE;
    command.disk_create = &create;
    assert_done(world_apply(world, &command));
    cluster_state_view(world->state)->disks[0]->copies[1]->state = DROVER__COPY_STATE__COPY_STATE_FILLING;
    struct migration_flow flows[] = {flow(2, 2, 10000, 10000), flow(2, 1, 1000, 1000)};
    migration_budget_share(world->state, 1, AUTO, flows, 2);
    assert_int_equal(flows[0].share, FAST - (FAST / 4));
    assert_int_equal(flows[1].share, SLOW);

    cluster_state_view(world->state)->hosts[0]->networks[1]->nic = 2;
    flows[0] = flow(2, 3, 10000, 10000);
    flows[0].route.from.nic = 2; /* another VLAN on the storage NIC */
    migration_budget_share(world->state, 1, AUTO, flows, 1);
    assert_int_equal(flows[0].share, FAST - (FAST / 4));
}

int main(void)
{
#define ON_WORLD(test) cmocka_unit_test_setup_teardown(test, setup, world_teardown)
    const struct CMUnitTest tests[] = {
        ON_WORLD(test_what_a_slow_target_leaves_goes_to_the_others),
        ON_WORLD(test_each_nic_has_its_budget_unless_one_is_configured),
        ON_WORLD(test_vlans_on_one_nic_share_its_budget),
        ON_WORLD(test_an_unknown_speed_sets_no_limit),
        ON_WORLD(test_sources_share_their_target),
        ON_WORLD(test_resyncs_keep_a_quarter_of_the_storage_nic),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
