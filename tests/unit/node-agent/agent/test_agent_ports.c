/* SPDX-License-Identifier: Apache-2.0 */
/* Which ports of which addresses guests are kept from, by what the cluster knows of its hosts. */
#include "tests/unit/support/unit.h"

#include <string.h>

#include "node-agent/agent/host/agent_ports.h"
#include "node-agent/vmms/port_guard.h"

struct cluster {
    Drover__ClusterState record;
    Drover__HostRecord host, *hosts[1];
    Drover__HostStorage storage;
    Drover__DiskRecord disk, *disks[1];
};

static void setup_cluster(struct cluster *c, const char *address, const char *api_address)
{
    drover__cluster_state__init(&c->record);
    drover__host_record__init(&c->host);
    c->host.address = (char *)(uintptr_t)address;
    c->host.api_address = (char *)(uintptr_t)api_address;
    c->hosts[0] = &c->host;
    c->record.hosts = c->hosts;
    c->record.n_hosts = 1;
}

static void give_disk(struct cluster *c, const char *address, uint32_t slot)
{
    drover__host_storage__init(&c->storage);
    c->storage.address = (char *)(uintptr_t)address;
    c->host.storage = &c->storage;
    drover__disk_record__init(&c->disk);
    c->disk.slot = slot;
    c->disks[0] = &c->disk;
    c->record.disks = c->disks;
    c->record.n_disks = 1;
}

static void assert_rules(const struct cluster *c, const struct port_rules *expected)
{
    struct port_rules rules;
    agent_ports_rules(&c->record, &rules);
    assert_true(port_rules_equal(&rules, expected));
}

static void test_ports_are_those_that_the_host_has(void **state)
{
    struct cluster c;
    struct port_rules expected = {0};
    (void)state;
    setup_cluster(&c, "10.0.0.1:7500", "10.0.0.1:7501");
    port_rules_add(&expected, "10.0.0.1", 7500, 7500);
    port_rules_add(&expected, "10.0.0.1", 7501, 7501);
    assert_rules(&c, &expected);
}

static void test_copies_have_as_many_ports_as_disks_need(void **state)
{
    struct cluster c;
    struct port_rules expected = {0};
    (void)state;
    setup_cluster(&c, "10.0.0.1:7400", "10.0.0.1:7401");
    give_disk(&c, "192.168.1.1", 64);
    port_rules_add(&expected, "10.0.0.1", 7400, 7400);
    port_rules_add(&expected, "10.0.0.1", 7401, 7401);
    port_rules_add(&expected, "192.168.1.1", 17000, 17127);
    assert_rules(&c, &expected);
}

static void test_host_with_a_name_is_guarded_at_all_addresses(void **state)
{
    struct cluster c;
    struct port_rules expected = {0};
    (void)state;
    setup_cluster(&c, "host1.example:7400", "host1.example:7401");
    port_rules_add(&expected, "::", 7400, 7400);
    port_rules_add(&expected, "::", 7401, 7401);
    assert_rules(&c, &expected);
}

static void test_where_the_host_says_that_it_listens_counts(void **state)
{
    struct cluster c;
    struct port_rules expected = {0}, everywhere = {0};
    (void)state;
    setup_cluster(&c, "host1.example:7400", "10.0.0.1:7401");
    c.host.listen = (char *)(uintptr_t)"10.0.0.1:7410";
    port_rules_add(&expected, "10.0.0.1", 7410, 7410);
    port_rules_add(&expected, "10.0.0.1", 7401, 7401);
    assert_rules(&c, &expected);

    setup_cluster(&c, "10.0.0.1:7400", "10.0.0.1:7401");
    c.host.listen = (char *)(uintptr_t)"[::]:7400";
    port_rules_add(&everywhere, "::", 7400, 7400);
    port_rules_add(&everywhere, "10.0.0.1", 7400, 7400);
    port_rules_add(&everywhere, "10.0.0.1", 7401, 7401);
    assert_rules(&c, &everywhere);
}

static void test_frames_are_rescued_beyond_the_end_of_a_migration(void **state)
{
    Drover__VmRecord vm = {.epoch = 3};
    assert_false(agent_ports_is_leaving(&vm, 3));
    vm.migration = &(Drover__Migration){0};
    assert_true(agent_ports_is_leaving(&vm, 3));
    assert_false(agent_ports_is_leaving(&vm, 4));
    vm = (Drover__VmRecord){.epoch = 4};
    assert_true(agent_ports_is_leaving(&vm, 3));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_ports_are_those_that_the_host_has),
        cmocka_unit_test(test_copies_have_as_many_ports_as_disks_need),
        cmocka_unit_test(test_host_with_a_name_is_guarded_at_all_addresses),
        cmocka_unit_test(test_where_the_host_says_that_it_listens_counts),
        cmocka_unit_test(test_frames_are_rescued_beyond_the_end_of_a_migration),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
