/* SPDX-License-Identifier: Apache-2.0 */
/* A fence agent was tested with a host whose disks are in another machine now. */
#include "tests/unit/support/unit.h"

#include <string.h>

#include "tests/unit/support/cluster_world.h"

static void give_agent(struct world *world, uint64_t host_id)
{
    Drover__PowerOption option = DROVER__POWER_OPTION__INIT;
    Drover__PowerOption *options[] = {&option};
    Drover__HostPower power = DROVER__HOST_POWER__INIT;
    Drover__HostSetPower set = DROVER__HOST_SET_POWER__INIT;
    Drover__HostPowerProven proven = DROVER__HOST_POWER_PROVEN__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;

    option.name = (char *)(uintptr_t)"ip";
    option.value = (char *)(uintptr_t)"10.9.0.2";
    power.agent = (char *)(uintptr_t)"fence_ipmilan";
    power.options = options;
    power.n_options = 1;
    set.host_id = proven.host_id = host_id;
    set.power = &power;
    command.what_case = DROVER__COMMAND__WHAT_HOST_SET_POWER;
    command.host_set_power = &set;
    assert_done(world_apply(world, &command));
    proven.set_index = world->index;
    proven.proven_by = (char *)(uintptr_t)"it was switched off and on again";
    command.what_case = DROVER__COMMAND__WHAT_HOST_POWER_PROVEN;
    command.host_power_proven = &proven;
    assert_done(world_apply(world, &command));
}

static void boots(struct world *world, const char *boot_id, const char *hardware)
{
    Drover__HostUp up = DROVER__HOST_UP__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;

    up.host_id = 2;
    up.boot_id = up.incarnation = (char *)(uintptr_t)boot_id;
    up.hardware = (char *)(uintptr_t)hardware;
    up.memory_bytes = 1024 * MIB;
    up.version = (char *)(uintptr_t)"0.1.0";
    command.what_case = DROVER__COMMAND__WHAT_HOST_UP;
    command.host_up = &up;
    assert_done(world_apply(world, &command));
}

static void test_agent_counts_no_more_once_the_host_is_another_machine(void **state)
{
    struct world *world = *state;
    world_hosts(world, 3);
    boots(world, "second", "one");
    give_agent(world, 2);
    boots(world, "third", "one");
    assert_string_not_equal(world_host(world, 2)->power->proven_by, "");
    boots(world, "fourth", "two");
    assert_string_equal(world_host(world, 2)->power->proven_by, "");
    assert_non_null(strstr(world_event_text(world, "host.power_wrong"), "--test"));
    boots(world, "fifth", "three");
    assert_int_equal(world_event_count(world, "host.power_wrong"), 1);
}

/* The first word of an updated host about its hardware shows no change. */
static void test_agent_goes_on_counting_when_the_hardware_becomes_known(void **state)
{
    struct world *world = *state;
    world_hosts(world, 3);
    give_agent(world, 2);
    boots(world, "second", "one");
    assert_string_not_equal(world_host(world, 2)->power->proven_by, "");
}

int main(void)
{
#define WORLD(test) cmocka_unit_test_setup_teardown(test, world_setup, world_teardown)
    const struct CMUnitTest tests[] = {
        WORLD(test_agent_counts_no_more_once_the_host_is_another_machine),
        WORLD(test_agent_goes_on_counting_when_the_hardware_becomes_known),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
