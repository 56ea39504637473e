/* SPDX-License-Identifier: Apache-2.0 */
/* Who sees whom, by what each host tells. */
#include "tests/unit/support/unit.h"

#include "node-agent/links/link_table.h"

#define HOSTS 3u

/* n1, n2 and n3 with ids 1 to 3; the first two have a second address. */
struct world {
    Drover__HostRecord hosts[HOSTS], *list[HOSTS];
    Drover__HostPaths paths;
    char *ips[2];
    Drover__ClusterState record;
    struct link_table table;
};

static int setup(void **state)
{
    static const char *const names[] = {"n1", "n2", "n3"};
    struct world *world = calloc(1, sizeof(*world));
    if (world == NULL) {
        return -1;
    }
    drover__cluster_state__init(&world->record);
    drover__host_paths__init(&world->paths);
    world->ips[0] = (char *)(uintptr_t)"10.1.0.1"; /* only read */
    world->ips[1] = (char *)(uintptr_t)"10.9.0.1";
    world->paths.ips = world->ips;
    world->paths.n_ips = 2;
    for (unsigned i = 0; i < HOSTS; i++) {
        drover__host_record__init(&world->hosts[i]);
        world->hosts[i].host_id = i + 1;
        world->hosts[i].name = (char *)(uintptr_t)names[i];
        world->hosts[i].paths = i < 2 ? &world->paths : NULL;
        world->list[i] = &world->hosts[i];
    }
    world->record.hosts = world->list;
    world->record.n_hosts = HOSTS;
    *state = world;
    return 0;
}

static int teardown(void **state)
{
    free(*state);
    return 0;
}

/* Of one link, and the host's card there. */
static void tell(struct world *world, uint64_t host_id, uint64_t other_id, unsigned network, bool heard,
                 uint64_t now_ms)
{
    Drover__Figures told = DROVER__FIGURES__INIT;
    Drover__LinkFigure link = DROVER__LINK_FIGURE__INIT, *links = &link;
    Drover__CardFigure card = DROVER__CARD_FIGURE__INIT, *cards = &card;
    link.host_id = other_id;
    link.network = card.network = network;
    link.heard = heard;
    link.round_trip_us = heard ? (uint32_t)(100 * host_id) : 0;
    card.name = (char *)(uintptr_t)"eth0";
    card.mbits = host_id == 1 ? 10000 : 1000;
    told.links = &links;
    told.cards = &cards;
    told.n_links = told.n_cards = 1;
    link_table_tell(&world->table, host_id, &told, now_ms);
}

static enum link_state seen(const struct world *world, unsigned network, unsigned one, unsigned other, uint64_t now_ms)
{
    struct link_view view;
    link_table_view(&world->table, &world->record, network, now_ms, &view);
    assert_int_equal(view.pairs[one][other].state, view.pairs[other][one].state);
    return view.pairs[one][other].state;
}

static void test_one_sides_word_is_enough_until_it_is_old(void **state)
{
    struct world *world = *state;
    assert_int_equal(seen(world, 0, 0, 1, 5), LINK_UNKNOWN);
    tell(world, 1, 2, 1, true, 1000);
    assert_int_equal(seen(world, 0, 0, 1, 1000 + LINK_TABLE_OLD_MS), LINK_HEARD);
    assert_int_equal(seen(world, 0, 0, 1, 1001 + LINK_TABLE_OLD_MS), LINK_UNKNOWN);
    assert_int_equal(seen(world, 0, 0, 2, 1000), LINK_UNKNOWN);
}

static void test_an_answer_has_gone_both_ways(void **state)
{
    struct world *world = *state;
    struct link_view view;
    tell(world, 1, 2, 1, false, 1000);
    assert_int_equal(seen(world, 0, 0, 1, 1000), LINK_SILENT);
    tell(world, 2, 1, 1, true, 1000); /* n1 has a firewall that lets no questions out */
    link_table_view(&world->table, &world->record, 0, 1000, &view);
    assert_int_equal(view.pairs[0][1].state, LINK_HEARD);
    assert_int_equal(view.pairs[0][1].round_trip_us, 200);
    assert_int_equal(view.pairs[0][1].mbits, 1000); /* the slower card's */
}

static void test_the_second_network_has_who_has_an_address_there(void **state)
{
    struct world *world = *state;
    struct link_view view;
    tell(world, 1, 2, 2, true, 1000);
    link_table_view(&world->table, &world->record, 1, 1000, &view);
    assert_int_equal(view.count, 2);
    assert_int_equal(view.pairs[0][1].state, LINK_HEARD);
    link_table_view(&world->table, &world->record, 0, 1000, &view);
    assert_int_equal(view.count, 3);
    assert_true(view.hosts[0].elsewhere && view.hosts[1].elsewhere && !view.hosts[2].elsewhere);
}

static void test_each_direct_migration_cable_joins_its_two_hosts(void **state)
{
    struct world *world = *state;
    char ips[HOSTS][2][16] = {{"10.2.0.1", "10.2.0.5"}, {"10.2.0.2", "10.2.0.9"}, {"10.2.0.6", "10.2.0.10"}};
    Drover__HostNetwork networks[HOSTS][2], *lists[HOSTS][2];
    assert_null(link_table_migration_end(world->list[0], world->list[1]));
    for (unsigned i = 0; i < 2 * HOSTS; i++) {
        Drover__HostNetwork *network = lists[i / 2][i % 2] = &networks[i / 2][i % 2];
        drover__host_network__init(network);
        network->kind = DROVER__NETWORK_KIND__NETWORK_KIND_MIGRATION;
        network->ip = ips[i / 2][i % 2];
        world->hosts[i / 2].networks = lists[i / 2];
        world->hosts[i / 2].n_networks = 2;
    }
    assert_string_equal(link_table_migration_end(world->list[2], world->list[0])->ip, "10.2.0.6");
    assert_string_equal(link_table_migration_end(world->list[2], world->list[1])->ip, "10.2.0.10");
    tell(world, 1, 3, LINK_MIGRATION + 1, false, 1000);
    assert_int_equal(seen(world, LINK_MIGRATION, 0, 2, 1000), LINK_SILENT);
    assert_int_equal(seen(world, 0, 0, 2, 1000), LINK_UNKNOWN);
}

static void test_who_is_shut_down_is_not_missed(void **state)
{
    struct world *world = *state;
    tell(world, 1, 2, 1, false, 1000);
    world->hosts[1].leaving = DROVER__HOST_LEAVING__HOST_LEAVING_STOP;
    assert_int_equal(seen(world, 0, 0, 1, 1000), LINK_UNKNOWN);
}

/* Hosts may send anything. */
static void test_nonsense_is_left_out(void **state)
{
    struct world *world = *state;
    tell(world, 1, 2, 4, true, 1000);
    tell(world, 2, 1, 0, true, 1000);
    assert_int_equal(seen(world, 0, 0, 1, 1000), LINK_UNKNOWN);
    for (uint64_t id = 100; id < 100 + 2 * LIMIT_HOSTS; id++) {
        tell(world, id, 1, 1, true, id); /* more than there is room for: the latest stay */
    }
    tell(world, 1, 2, 1, true, 1000);
    assert_int_equal(seen(world, 0, 0, 1, 1000), LINK_HEARD);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_one_sides_word_is_enough_until_it_is_old, setup, teardown),
        cmocka_unit_test_setup_teardown(test_an_answer_has_gone_both_ways, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_second_network_has_who_has_an_address_there, setup, teardown),
        cmocka_unit_test_setup_teardown(test_each_direct_migration_cable_joins_its_two_hosts, setup, teardown),
        cmocka_unit_test_setup_teardown(test_who_is_shut_down_is_not_missed, setup, teardown),
        cmocka_unit_test_setup_teardown(test_nonsense_is_left_out, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
