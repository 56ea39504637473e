/* SPDX-License-Identifier: Apache-2.0 */
/* Static IP addresses: which are valid, which are taken, and what a copy of a VM gets. */
#include "tests/unit/support/unit.h"

#include <string.h>

#include "consensus/spec/vm_static_ip.h"
#include "consensus/state/record.h"
#include "node-agent/api/vm/spec_copy_ip.h"
#include "tests/unit/support/cluster_world.h"

struct one_nic {
    Drover__VmSpec spec;
    Drover__NicSpec nic, *nics[2];
};

static Drover__VmSpec *describe(struct one_nic *vm, const char *name, const char *ip, const char *gateway)
{
    bool v6 = strchr(ip, ':') != NULL;
    drover__vm_spec__init(&vm->spec);
    drover__nic_spec__init(&vm->nic);
    *(v6 ? &vm->nic.ip6 : &vm->nic.ip) = (char *)ip;
    *(v6 ? &vm->nic.gateway6 : &vm->nic.gateway) = (char *)gateway;
    vm->nics[0] = &vm->nic;
    vm->spec.nics = vm->nics;
    vm->spec.n_nics = 1;
    vm->spec.name = (char *)name;
    vm->spec.memory_bytes = 64 * MIB;
    vm->spec.cpus = 1;
    vm->spec.kernel = (char *)"/boot/vmlinuz";
    return &vm->spec;
}

static int create(struct world *world, Drover__VmSpec *spec)
{
    Drover__VmCreate order = DROVER__VM_CREATE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    order.spec = spec;
    order.wanted = DROVER__VM_WANTED__VM_WANTED_RUNNING;
    command.what_case = DROVER__COMMAND__WHAT_VM_CREATE;
    command.vm_create = &order;
    return world_apply(world, &command);
}

static void test_addresses_and_gateways_are_judged(void **state)
{
    static const struct {
        const char *ip, *gateway, *says; /* NULL: valid */
    } cases[] = {
        {"10.0.0.20/24", "10.0.0.1", NULL},
        {"10.0.0.255/23", "10.0.1.0", NULL},
        {"10.0.0.0/31", "10.0.0.1", NULL},
        {"203.0.113.7/32", "169.254.0.1", NULL},
        {"2001:db8::20/64", "fe80::1", NULL},
        {"2001:db8::20/128", "2001:db8:1::1", NULL},
        {"dhcp", "", NULL},
        {"10.0.0.20", "", "prefix length"},
        {"10.0.0.20/", "", "prefix length"},
        {"10.0.0.20/0", "", "prefix length"},
        {"10.0.0.20/33", "", "prefix length"},
        {"10.0.0.20/255.255.255.0", "", "prefix length"},
        {"10.0.0.020/24", "", "prefix length"},
        {"10.0.0.20/24\"", "", "prefix length"},
        {"10.0.0.0/24", "", "host address"},
        {"10.0.0.255/24", "", "host address"},
        {"127.0.0.5/8", "", "host address"},
        {"fe80::20/64", "", "host address"},
        {"10.0.0.20/24", "10.0.1.1", "outside the subnet"},
        {"2001:db8::20/64", "2001:db8:1::1", "outside the subnet"},
        {"10.0.0.20/24", "10.0.0.20", "the router's"},
        {"10.0.0.20/24", "10.0.0.255", "the router's"},
        {"10.0.0.20/24", "10.0.0.1/24", "without a prefix"},
        {"dhcp", "10.0.0.1", "needs a static IPv4 address"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct one_nic vm;
        struct error err = {0};
        int rv = vm_static_ip_check(describe(&vm, "web", cases[i].ip, cases[i].gateway), &err);
        if (cases[i].says == NULL ? rv != 0 : rv != DROVER_EBADINPUT || strstr(err.text, cases[i].says) == NULL) {
            fail_msg("%s via %s: %d %s", cases[i].ip, cases[i].gateway, rv, err.text);
        }
    }
}

static void test_lists_and_second_nics_are_judged(void **state)
{
    static const char *const bad[] = {"10.0.0.1,", ",10.0.0.1", "10.0.0.1 10.0.0.2", "a\"]", "10.0.0.1/24"};
    struct one_nic vm;
    struct one_nic second;
    struct error err = {0};
    for (size_t i = 0; i < 2 * sizeof(bad) / sizeof(bad[0]); i++) {
        Drover__VmSpec *spec = describe(&vm, "web", "10.0.0.20/24", "");
        *(i % 2 == 0 ? &spec->dns : &spec->dns_search) = (char *)bad[i / 2];
        assert_int_equal(vm_static_ip_check(spec, &err), DROVER_EBADINPUT);
    }
    describe(&vm, "web", "10.0.0.20/24", "10.0.0.1")->n_nics = 2;
    vm.nics[1] = describe(&second, "", "10.1.0.20/24", "10.1.0.1")->nics[0];
    assert_int_equal(vm_static_ip_check(&vm.spec, &err), DROVER_EBADINPUT);
    second.nic.gateway = (char *)"";
    assert_int_equal(vm_static_ip_check(&vm.spec, &err), 0);
    second.nic.ip = (char *)"10.0.0.20/8";
    assert_int_equal(vm_static_ip_check(&vm.spec, &err), DROVER_EBADINPUT);
}

static void test_an_address_is_given_once_in_each_network(void **state)
{
    struct world *world = *state;
    struct one_nic vm;
    assert_done(create(world, describe(&vm, "one", "10.7.0.20/24", "")));
    assert_refused(create(world, describe(&vm, "two", "10.7.0.20/16", "")), DROVER_EINUSE);
    vm.nic.bridge = (char *)"br0"; /* which may be the default */
    assert_refused(create(world, &vm.spec), DROVER_EINUSE);
    vm.nic.vlan = 20;
    assert_done(create(world, &vm.spec));
}

static void test_the_latest_address_of_a_running_guest_is_taken(void **state)
{
    struct world *world = *state;
    struct one_nic vm;
    assert_done(create(world, describe(&vm, "dynamic", "", "")));
    uint64_t vm_id = world->result.result_id;
    assert_done(world_assign(world, vm_id, 2));
    char *addresses[] = {(char *)"10.7.0.31", (char *)"10.7.0.30"};
    Drover__VmAddresses seen = DROVER__VM_ADDRESSES__INIT;
    Drover__HostVmAddresses order = DROVER__HOST_VM_ADDRESSES__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__VmAddresses *list = &seen;
    seen.vm_id = vm_id;
    seen.epoch = world_vm(world, vm_id)->epoch;
    seen.addresses = addresses;
    seen.n_addresses = 2;
    order.host_id = 2;
    order.incarnation = world_host(world, 2)->incarnation;
    order.vms = &list;
    order.n_vms = 1;
    command.what_case = DROVER__COMMAND__WHAT_HOST_VM_ADDRESSES;
    command.host_vm_addresses = &order;
    assert_done(world_apply(world, &command));
    assert_refused(create(world, describe(&vm, "other", "10.7.0.31/24", "")), DROVER_EINUSE);
    assert_done(create(world, describe(&vm, "other", "10.7.0.30/24", "")));
}

static void test_an_undeleted_vm_gives_up_only_addresses_that_were_taken(void **state)
{
    static const struct {
        const char *ip, *ip6, *taken, *new_ip, *new_ip6;
    } cases[] = {
        {"10.7.0.20/24", "2001:db8::20/64", "10.7.0.20/24", "dhcp", "2001:db8::20/64"},
        {"10.7.0.21/24", "2001:db8::21/64", "2001:db8::21/64", "10.7.0.21/24", ""},
        {"", "2001:db8::22/64", "2001:db8::22/64", "dhcp", ""},
    };
    struct world *world = *state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        char old_name[] = {'a', (char)('0' + i), '\0'}, new_name[] = {'b', (char)('0' + i), '\0'};
        struct one_nic vm;
        describe(&vm, old_name, cases[i].ip, cases[i].ip[0] != '\0' ? "10.7.0.1" : "");
        vm.nic.ip6 = (char *)cases[i].ip6;
        vm.nic.gateway6 = (char *)"fe80::1";
        assert_done(create(world, &vm.spec));
        uint64_t vm_id = world->result.result_id;
        assert_done(world_wanted(world, vm_id, DROVER__VM_WANTED__VM_WANTED_STOPPED));
        assert_done(world_vm_delete(world, vm_id));
        assert_done(create(world, describe(&vm, new_name, cases[i].taken, "")));
        Drover__BinBack order = DROVER__BIN_BACK__INIT;
        Drover__Command command = DROVER__COMMAND__INIT;
        order.bin_id = cluster_state_view(world->state)->bin[0]->bin_id;
        command.what_case = DROVER__COMMAND__WHAT_BIN_BACK;
        command.bin_back = &order;
        assert_done(world_apply(world, &command));
        assert_string_equal(world_vm(world, vm_id)->spec->nics[0]->ip, cases[i].new_ip);
        assert_string_equal(world_vm(world, vm_id)->spec->nics[0]->ip6, cases[i].new_ip6);
    }
}

static void test_a_copy_never_keeps_the_address(void **state)
{
    static const struct {
        const char *ip, *gateway, *given, *new_ip, *new_gateway;
    } cases[] = {
        {"10.0.0.20/24", "10.0.0.1", NULL, "dhcp", ""},
        {"10.0.0.20/24", "10.0.0.1", "10.0.0.21/24", "10.0.0.21/24", "10.0.0.1"},
        {"10.0.0.20/24", "10.0.0.1", "10.9.0.21/24", "10.9.0.21/24", ""},
        {"203.0.113.7/32", "198.51.100.1", "203.0.113.8/32", "203.0.113.8/32", "198.51.100.1"},
        {"2001:db8::20/64", "fe80::1", NULL, "dhcp", ""},
        {"", "", NULL, "", ""},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct one_nic vm;
        struct error err = {0};
        Drover__VmSpec *copy = record_copy(describe(&vm, "web", cases[i].ip, cases[i].gateway));
        assert_int_equal(spec_copy_ip_apply(&(const struct spec_copy_ip){.ip = cases[i].given}, copy, &err), 0);
        assert_string_equal(copy->nics[0]->ip, cases[i].new_ip);
        assert_string_equal(copy->nics[0]->gateway, cases[i].new_gateway);
        assert_string_equal(copy->nics[0]->ip6, "");
        assert_int_equal(vm_static_ip_check(copy, &err), 0);
        record_free(copy);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_addresses_and_gateways_are_judged),
        cmocka_unit_test(test_lists_and_second_nics_are_judged),
        cmocka_unit_test_setup_teardown(test_an_address_is_given_once_in_each_network, world_setup_vm, world_teardown),
        cmocka_unit_test_setup_teardown(test_the_latest_address_of_a_running_guest_is_taken, world_setup_vm,
                                        world_teardown),
        cmocka_unit_test_setup_teardown(test_an_undeleted_vm_gives_up_only_addresses_that_were_taken, world_setup_vm,
                                        world_teardown),
        cmocka_unit_test(test_a_copy_never_keeps_the_address),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
