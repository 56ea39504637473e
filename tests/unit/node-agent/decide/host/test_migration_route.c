/* SPDX-License-Identifier: Apache-2.0 */
/* The choice of a migration's network and of its streams. The source is .1 in each subnet, and the target .2. */
#include "node-agent/decide/host/migration_route.h"

#include <stdio.h>
#include <string.h>

#include "tests/unit/support/unit.h"

#define KIND(name) DROVER__NETWORK_KIND__NETWORK_KIND_##name

static void add_end(struct host_networks *networks, Drover__NetworkKind kind, unsigned subnet, unsigned host,
                    uint32_t mbits)
{
    struct host_network *network = &networks->at[networks->count++];
    *network = (struct host_network){.kind = kind, .mbits = mbits};
    (void)snprintf(network->ip, sizeof(network->ip), "10.%u.0.%u", subnet, host);
}

/* A network of the target that the source reaches from the subnet `via`. */
static void add_far(struct migration_route_view *view, Drover__NetworkKind kind, unsigned subnet, uint32_t mbits,
                    unsigned via)
{
    (void)snprintf(view->from_ip[view->target.count], sizeof(view->from_ip[0]), "10.%u.0.1", via);
    add_end(&view->target, kind, subnet, 2, mbits);
}

static void add(struct migration_route_view *view, Drover__NetworkKind kind, unsigned subnet, uint32_t source_mbits,
                uint32_t target_mbits)
{
    add_end(&view->source, kind, subnet, 1, source_mbits);
    add_far(view, kind, subnet, target_mbits, subnet);
}

static void assert_order(const struct migration_route_view *view, const char *expected)
{
    struct migration_route routes[MIGRATION_ROUTES_MAX];
    char text[256] = "";
    unsigned count = migration_route_rank(view, routes);
    for (unsigned i = 0; i < count; i++) {
        size_t used = strlen(text);
        (void)snprintf(text + used, sizeof(text) - used, "%s%s", i > 0 ? " " : "",
                       routes[i].to.kind == KIND(CLUSTER) ? "cluster" : routes[i].to.ip);
    }
    assert_string_equal(text, expected);
}

static void test_the_slower_end_decides_and_the_cluster_network_wins_a_tie(void **state)
{
    struct migration_route_view view = {0};
    add(&view, KIND(CLUSTER), 1, 1000, 1000);
    add(&view, KIND(STORAGE), 2, 25000, 1000);
    add(&view, KIND(SECOND), 3, 10000, 10000);
    add(&view, KIND(RDMA), 4, 100000, 100000);
    assert_order(&view, "10.3.0.2 cluster 10.2.0.2");
}

static void test_a_configured_address_outranks_speed_until_it_fails(void **state)
{
    struct migration_route_view view = {0};
    add(&view, KIND(MIGRATION), 5, 0, 0);
    add(&view, KIND(CLUSTER), 1, 1000, 1000);
    add(&view, KIND(STORAGE), 2, 25000, 25000);
    add(&view, KIND(SECOND), 3, 10000, 10000);
    assert_order(&view, "10.5.0.2 10.2.0.2 cluster");
    view.failed[0] = view.failed[2] = true;
    assert_order(&view, "10.3.0.2 cluster 10.5.0.2");
}

static void test_migration_address_can_name_the_cluster_network(void **state)
{
    struct migration_route_view view = {0};
    add(&view, KIND(MIGRATION), 1, 1000, 1000);
    add(&view, KIND(CLUSTER), 1, 1000, 1000);
    add(&view, KIND(STORAGE), 2, 25000, 25000);
    assert_order(&view, "cluster 10.2.0.2");
}

static void test_only_the_own_direct_cable_is_preferred(void **state)
{
    struct migration_route_view view = {0};
    add_far(&view, KIND(MIGRATION), 23, 25000, 1); /* to the third host: only the default route leads there */
    add(&view, KIND(MIGRATION), 12, 25000, 25000);
    add(&view, KIND(CLUSTER), 1, 1000, 1000);
    assert_order(&view, "10.12.0.2 cluster 10.23.0.2");
    view.from_ip[0][0] = '\0';
    assert_order(&view, "10.12.0.2 cluster");
}

static void test_a_target_of_an_older_release_has_the_cluster_network(void **state)
{
    struct migration_route_view view = {0};
    struct migration_route routes[MIGRATION_ROUTES_MAX];
    add_end(&view.source, KIND(CLUSTER), 1, 1, 1000);
    add_end(&view.source, KIND(STORAGE), 2, 1, 25000);
    assert_int_equal(migration_route_rank(&view, routes), 1);
    assert_int_equal(routes[0].to.kind, KIND(CLUSTER));
    assert_int_equal(routes[0].from.mbits, 1000);
}

static unsigned streams(uint32_t mbits, uint32_t cpus, bool relayed, uint64_t limit_bytes)
{
    const struct migration_route route = {.from.mbits = 100000, .to.mbits = mbits};
    const struct migration_route_hosts hosts = {.cpus = cpus, .relayed = relayed, .limit_bytes = limit_bytes};
    return migration_route_streams(&route, &hosts);
}

static void test_streams_follow_link_and_cpus(void **state)
{
    assert_int_equal(streams(0, 32, false, 0), 2);
    assert_int_equal(streams(10000, 32, false, 0), 2);
    assert_int_equal(streams(25000, 32, false, UINT64_MAX), 4);
    assert_int_equal(streams(100000, 32, false, 0), 8);
    assert_int_equal(streams(100000, 12, false, 0), 6);
    assert_int_equal(streams(100000, 12, true, 0), 3);
    assert_int_equal(streams(100000, 2, true, 0), 2);
    assert_int_equal(streams(100000, 32, false, 100000000), 2);
}

/* If the migration takes the networks at that position. */
static const char *detour(const struct migration_route_view *view, unsigned index)
{
    static char text[MIGRATION_ROUTE_TEXT_SIZE];
    const struct migration_route taken = {view->source.at[index], view->target.at[index]};
    return migration_route_detour(&view->source, &view->target, &taken, text);
}

static void test_a_fallback_is_explained(void **state)
{
    struct migration_route_view view = {0};
    add(&view, KIND(CLUSTER), 1, 1000, 1000);
    add(&view, KIND(SECOND), 3, 1000, 1000);
    assert_string_equal(detour(&view, 0), "");
    assert_string_equal(detour(&view, 1), "");
    add(&view, KIND(STORAGE), 2, 10000, 10000);
    assert_string_equal(detour(&view, 0),
                        "over the cluster network: the target is unreachable on the faster storage network");
    assert_string_equal(detour(&view, 2), "");
    add_end(&view.source, KIND(MIGRATION), 4, 1, 1000);
    assert_string_equal(detour(&view, 2), "over the storage network: the target has no valid migration-address");
    add_far(&view, KIND(MIGRATION), 4, 1000, 4);
    assert_string_equal(detour(&view, 2),
                        "over the storage network: the target is unreachable on the migration network");
    assert_string_equal(detour(&view, 3), "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_slower_end_decides_and_the_cluster_network_wins_a_tie),
        cmocka_unit_test(test_a_configured_address_outranks_speed_until_it_fails),
        cmocka_unit_test(test_migration_address_can_name_the_cluster_network),
        cmocka_unit_test(test_only_the_own_direct_cable_is_preferred),
        cmocka_unit_test(test_a_target_of_an_older_release_has_the_cluster_network),
        cmocka_unit_test(test_streams_follow_link_and_cpus),
        cmocka_unit_test(test_a_fallback_is_explained),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
