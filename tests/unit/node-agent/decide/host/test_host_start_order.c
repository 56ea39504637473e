/* SPDX-License-Identifier: Apache-2.0 */
/* VMs that start at once take turns by their start orders, across the cluster. */
#include "tests/unit/support/unit.h"

#include "tests/unit/node-agent/decide/host/host_fixture.h"

/* Without a host. */
static uint64_t described_vm(struct host_fixture *f, uint32_t start_order, uint32_t ready_port)
{
    uint64_t vm = small_cluster_vm(&f->cluster);
    Drover__VmSpec spec = *cluster_state_vm(f->cluster.state, vm)->spec;
    spec.start_order = start_order;
    spec.ready_port = ready_port;
    Drover__VmUpdate update = DROVER__VM_UPDATE__INIT;
    update.vm_id = vm;
    update.spec = &spec;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_VM_UPDATE;
    command.vm_update = &update;
    assert_int_equal(small_cluster_apply(&f->cluster, &command), 0);
    return vm;
}

static uint64_t ported_vm(struct host_fixture *f, uint32_t start_order, uint32_t ready_port)
{
    uint64_t vm = described_vm(f, start_order, ready_port);
    small_cluster_assign(&f->cluster, vm, HOST_SELF);
    return vm;
}

static uint64_t ordered_vm(struct host_fixture *f, uint32_t start_order)
{
    return ported_vm(f, start_order, 0);
}

/* Its VMM says that it runs, and the cluster has heard it. */
static void runs(struct host_fixture *f, uint64_t vm)
{
    says(f, vm, 1, DROVER__VM_RUN_STATE__VM_RUN_RUNNING);
    if (cluster_state_vm(f->cluster.state, vm)->started_epoch != 1) {
        small_cluster_started(&f->cluster, vm);
    }
    proposal_ends(f, 0);
}

/* What the host has stated of the VM's answer comes into the log. */
static void tell_answer(struct host_fixture *f, uint64_t vm)
{
    assert_int_equal(f->proposed, DROVER__COMMAND__WHAT_VM_ANSWERED);
    Drover__VmAnswered word = f->answered;
    word.vm_id = vm;
    word.host_id = HOST_SELF;
    word.incarnation = (char *)(uintptr_t)"run1";
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_VM_ANSWERED;
    command.vm_answered = &word;
    assert_int_equal(small_cluster_apply(&f->cluster, &command), 0);
    proposal_ends(f, 0);
}

/* `running`: this VM's VMM goes on to answer; 0: there is none. */
static void wait_with(struct host_fixture *f, uint64_t ms, uint64_t running)
{
    for (uint64_t end_ms = f->now_ms + ms; f->now_ms < end_ms;) {
        if (running != 0) {
            says(f, running, 1, DROVER__VM_RUN_STATE__VM_RUN_RUNNING);
        }
        renew(f, f->cluster.index);
    }
}

static void wait_ms(struct host_fixture *f, uint64_t ms)
{
    wait_with(f, ms, 0);
}

static void test_lowest_start_order_begins(void **state)
{
    struct host_fixture *f = *state;
    (void)ordered_vm(f, 0);
    (void)ordered_vm(f, 2);
    uint64_t first = ordered_vm(f, 1);
    settle(f);
    assert_int_equal(f->starts, 1);
    says(f, first, 1, DROVER__VM_RUN_STATE__VM_RUN_RUNNING);
    small_cluster_started(&f->cluster, first);
    tick(f);
    assert_int_equal(f->starts, 2);
}

static void test_vm_that_does_not_start_does_not_hold_up_the_others_for_ever(void **state)
{
    struct host_fixture *f = *state;
    (void)ordered_vm(f, 2);
    (void)ordered_vm(f, 1);
    settle(f);
    assert_int_equal(f->starts, 1);
    wait_ms(f, 290000);
    assert_int_equal(f->starts, 1);
    wait_ms(f, 11000);
    assert_int_equal(f->starts, 2);
}

/* No host can take it, or its own one is lost: others must not stand still for five minutes then. */
static void test_vm_that_has_no_host_is_not_waited_for_as_long(void **state)
{
    struct host_fixture *f = *state;
    (void)described_vm(f, 1, 0);
    (void)ordered_vm(f, 2);
    settle(f);
    wait_ms(f, 50000);
    assert_int_equal(f->starts, 0);
    wait_ms(f, 11000);
    assert_int_equal(f->starts, 1);
}

/* Five minutes for each order, not for the first one alone. */
static void test_each_order_has_its_own_time(void **state)
{
    struct host_fixture *f = *state;
    (void)ordered_vm(f, 3);
    (void)ordered_vm(f, 2);
    (void)ordered_vm(f, 1);
    settle(f);
    wait_ms(f, 301000);
    assert_int_equal(f->starts, 2);
    wait_ms(f, 280000);
    assert_int_equal(f->starts, 2);
    wait_ms(f, 30000);
    assert_int_equal(f->starts, 3);
}

static void test_next_order_waits_until_the_port_of_the_first_answers(void **state)
{
    struct host_fixture *f = *state;
    (void)ordered_vm(f, 2);
    uint64_t database = ported_vm(f, 1, 5432);
    settle(f);
    runs(f, database);
    assert_true(cluster_state_vm(f->cluster.state, database)->awaited);
    wait_with(f, 60000, database);
    assert_int_equal(f->starts, 1);
    f->port_open = true;
    wait_with(f, 2000, database);
    assert_true(f->answered.port);
    tell_answer(f, database);
    assert_false(cluster_state_vm(f->cluster.state, database)->awaited);
    assert_int_equal(f->starts, 2);
}

/* A guest that never had an agent is not waited for; one that had is, from the next start on. */
static void test_agent_is_awaited_once_it_is_known(void **state)
{
    struct host_fixture *f = *state;
    uint64_t first = ordered_vm(f, 1);
    settle(f);
    runs(f, first);
    assert_false(cluster_state_vm(f->cluster.state, first)->awaited);
    f->says_agent = true;
    says(f, first, 1, DROVER__VM_RUN_STATE__VM_RUN_RUNNING);
    tell_answer(f, first);
    assert_true(cluster_state_vm(f->cluster.state, first)->has_agent);
    f->says_agent = false;
    small_cluster_up(&f->cluster, HOST_SELF, "boot", "run1", 2000);
    small_cluster_up(&f->cluster, HOST_SELF, "boot2", "run1", 2000); /* the site has lost its power */
    small_cluster_started(&f->cluster, first);
    assert_true(cluster_state_vm(f->cluster.state, first)->awaited);
}

static void test_vm_that_stays_silent_is_given_up(void **state)
{
    struct host_fixture *f = *state;
    uint64_t first = ported_vm(f, 1, 80);
    settle(f);
    runs(f, first);
    wait_with(f, 301000, first);
    assert_false(f->answered.port);
    tell_answer(f, first);
    assert_false(cluster_state_vm(f->cluster.state, first)->awaited);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        HOST_TEST(test_lowest_start_order_begins),
        HOST_TEST(test_vm_that_does_not_start_does_not_hold_up_the_others_for_ever),
        HOST_TEST(test_vm_that_has_no_host_is_not_waited_for_as_long),
        HOST_TEST(test_each_order_has_its_own_time),
        HOST_TEST(test_next_order_waits_until_the_port_of_the_first_answers),
        HOST_TEST(test_agent_is_awaited_once_it_is_known),
        HOST_TEST(test_vm_that_stays_silent_is_given_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
