/* SPDX-License-Identifier: Apache-2.0 */
/* The cluster's record of guests' IP addresses: one entry of the log for all VMs of a host, and seldom one. */
#include "tests/unit/support/unit.h"

#include "base/err.h"
#include "consensus/state/cluster_state.h"
#include "tests/unit/node-agent/decide/host/host_fixture.h"

#define TOLD DROVER__COMMAND__WHAT_HOST_VM_ADDRESSES

static void speaks(struct host_fixture *f, uint64_t vm_id, const char *address, const char *other)
{
    Drover__VmStatus status = DROVER__VM_STATUS__INIT;
    char *addresses[] = {(char *)(uintptr_t)address, (char *)(uintptr_t)other};
    status.vm_id = vm_id;
    status.epoch = 1;
    status.run_state = DROVER__VM_RUN_STATE__VM_RUN_RUNNING;
    status.addresses = addresses;
    status.n_addresses = other == NULL ? 1 : 2;
    host_core_vmm_status(f->core, &status, f->now_ms);
}

/* How often addresses are told within so many seconds. */
static unsigned told_within(struct host_fixture *f, unsigned seconds)
{
    unsigned before = f->address_entries;
    uint64_t end_ms = f->now_ms + (uint64_t)seconds * 1000;
    while (f->now_ms < end_ms) {
        renew(f, 0);
    }
    return f->address_entries - before;
}

static int apply(struct host_fixture *f, uint64_t vm_id, uint64_t epoch, const char *address)
{
    Drover__VmAddresses vm = DROVER__VM_ADDRESSES__INIT;
    Drover__VmAddresses *vms[] = {&vm};
    char *addresses[] = {(char *)(uintptr_t)address};
    vm.vm_id = vm_id;
    vm.epoch = epoch;
    vm.addresses = addresses;
    vm.n_addresses = 1;
    Drover__HostVmAddresses order = DROVER__HOST_VM_ADDRESSES__INIT;
    order.host_id = HOST_SELF;
    order.incarnation = (char *)(uintptr_t)"run1";
    order.vms = vms;
    order.n_vms = 1;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = TOLD;
    command.host_vm_addresses = &order;
    return small_cluster_apply(&f->cluster, &command);
}

static void test_addresses_of_all_vms_are_told_together_and_once_a_minute(void **state)
{
    struct host_fixture *f = *state;
    uint64_t web = running_vm(f), db = running_vm(f);
    speaks(f, web, "10.0.0.57", NULL);
    assert_int_equal(told_within(f, 8), 0);
    speaks(f, db, "10.0.0.58", "fe80::5054:ff:fe00:100");
    assert_int_equal(told_within(f, 20), 1);
    assert_int_equal(f->address_vms, 2);
    assert_int_equal(told_within(f, 30), 0); /* the record does not show it, and it waits all the same */
    assert_int_equal(told_within(f, 60), 1);
}

static void test_what_the_record_has_is_not_told_again(void **state)
{
    struct host_fixture *f = *state;
    uint64_t web = running_vm(f);
    assert_int_equal(apply(f, web, 1, "10.0.0.57"), 0);
    const Drover__VmRecord *record = cluster_state_vm(f->cluster.state, web);
    assert_int_equal(record->n_addresses, 1);
    assert_string_equal(record->addresses[0], "10.0.0.57");
    speaks(f, web, "10.0.0.57", NULL);
    assert_int_equal(told_within(f, 120), 0);
    speaks(f, web, "10.0.0.99", "10.0.0.57");
    assert_int_equal(told_within(f, 30), 1);
}

/* A clock that is corrected all the time is no news; one that was set is, and leaves the addresses as they are. */
static void test_a_clock_that_the_guest_has_set_is_told(void **state)
{
    struct host_fixture *f = *state;
    uint64_t web = running_vm(f);
    f->says_clock_s = 4;
    says(f, web, 1, DROVER__VM_RUN_STATE__VM_RUN_RUNNING);
    assert_int_equal(told_within(f, 120), 0);
    f->says_clock_s = -3600;
    says(f, web, 1, DROVER__VM_RUN_STATE__VM_RUN_RUNNING);
    assert_int_equal(told_within(f, 30), 1);
    assert_int_equal(f->clock_s, -3600);
}

static void test_late_and_malformed_words_change_nothing(void **state)
{
    struct host_fixture *f = *state;
    uint64_t web = running_vm(f);
    assert_int_equal(apply(f, web, 7, "10.0.0.57"), 0);
    assert_int_equal(cluster_state_vm(f->cluster.state, web)->n_addresses, 0);
    assert_int_equal(apply(f, web, 1, "10.0.0.57\n"), DROVER_EBADINPUT);
    assert_int_equal(apply(f, web, 1, ""), DROVER_EBADINPUT);
    assert_int_equal(cluster_state_vm(f->cluster.state, web)->n_addresses, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        HOST_TEST(test_addresses_of_all_vms_are_told_together_and_once_a_minute),
        HOST_TEST(test_what_the_record_has_is_not_told_again),
        HOST_TEST(test_a_clock_that_the_guest_has_set_is_told),
        HOST_TEST(test_late_and_malformed_words_change_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
