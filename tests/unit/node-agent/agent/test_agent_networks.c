/* SPDX-License-Identifier: Apache-2.0 */
/* The further addresses at which a host listens for migrations. */
#include "node-agent/agent/migration/agent_networks.h"

#include <stdio.h>
#include <string.h>

#include "base/log.h"
#include "consensus/state/monitor/host_networks.h"
#include "node-agent/agent/core/agent_peers.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/config/config.h"
#include "tests/unit/support/small_cluster.h"
#include "tests/unit/support/unit.h"

static struct {
    struct small_cluster cluster;
    uv_loop_t loop;
    struct log log;
    struct agent_config config;
    Drover__HostIdentity identity;
    struct member_context context;
    struct agent_networks *networks;
    char listened[LIMIT_ADDRESS_SIZE];
} fixture;

int agent_peers_listen_also(struct agent_peers *peers, const char *address)
{
    (void)snprintf(fixture.listened, sizeof(fixture.listened), "%s", address);
    return 0;
}

static int setup(void **state)
{
    static char address[] = "10.1.0.1:7400";
    memset(&fixture, 0, sizeof(fixture));
    small_cluster_init(&fixture.cluster);
    log_init(&fixture.log, "test", LOG_LEVEL_ERROR);
    drover__host_identity__init(&fixture.identity);
    fixture.identity.address = address;
    fixture.context = (struct member_context){.loop = &fixture.loop,
                                              .log = &fixture.log,
                                              .config = &fixture.config,
                                              .identity = &fixture.identity,
                                              .state = fixture.cluster.state};
    assert_int_equal(uv_loop_init(&fixture.loop), 0);
    return agent_networks_create(&fixture.context, NULL, &fixture.networks);
}

static int teardown(void **state)
{
    agent_networks_free(fixture.networks);
    small_cluster_done(&fixture.cluster);
    return uv_loop_close(&fixture.loop);
}

static bool is_reported(const char *ip)
{
    (void)agent_networks_tick(fixture.networks, 1);
    assert_int_equal(uv_run(&fixture.loop, UV_RUN_DEFAULT), 0);
    return host_networks_by_ip(agent_networks_known(fixture.networks), ip) != NULL;
}

static void test_no_further_listener_before_the_port_filter_knows_it(void **state)
{
    Drover__ClusterState *record = (Drover__ClusterState *)cluster_state_view(fixture.cluster.state);
    (void)snprintf(fixture.config.disk_address, sizeof(fixture.config.disk_address), "10.2.0.1");
    record->level = 2;
    assert_false(is_reported("10.2.0.1"));
    assert_string_equal(fixture.listened, "");
    record->level = 3;
    assert_true(is_reported("10.2.0.1"));
    assert_string_equal(fixture.listened, "10.2.0.1:7400");
}

static void test_the_ipv4_wildcard_covers_no_ipv6_address(void **state)
{
    (void)snprintf(fixture.config.listen, sizeof(fixture.config.listen), "0.0.0.0:7400");
    (void)snprintf(fixture.config.migration_address, sizeof(fixture.config.migration_address), "fd00::1 10.3.0.1");
    (void)snprintf(fixture.config.disk_address, sizeof(fixture.config.disk_address), "fd02::1");
    assert_true(is_reported("10.3.0.1"));
    assert_true(is_reported("fd00::1"));
    assert_string_equal(fixture.listened, "[fd00::1]:7400");
    assert_false(is_reported("fd02::1"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_no_further_listener_before_the_port_filter_knows_it, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_ipv4_wildcard_covers_no_ipv6_address, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
