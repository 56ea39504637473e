/* SPDX-License-Identifier: Apache-2.0 */
/* What may be given up with a host's missing devices. */
#include "tests/unit/support/unit.h"

#include <string.h>

#include "node-agent/decide/storage/disk_loss.h"
#include "tests/unit/support/disk_world.h"

#define WEB 1u

/* On hosts 1 and 2 of three. */
static struct world *web_in(void **state)
{
    struct world *world = *state;
    disk_world_hosts(world, 3);
    assert_int_equal(disk_world_whole(world, "web"), WEB);
    return world;
}

static void test_a_host_without_copies_lacks_none(void **state)
{
    struct world *world = web_in(state);

    assert_true(disk_loss_any(world->state, 1, 0));
    assert_false(disk_loss_any(world->state, 3, 0));
    assert_done(disk_world_place(world, WEB, 3, 2));
    assert_false(disk_loss_any(world->state, 3, 0)); /* it makes one, and had none */
}

static void test_what_another_host_has_may_be_given_up(void **state)
{
    struct world *world = web_in(state);
    struct error err = {0};

    assert_int_equal(disk_loss_allowed(world->state, 1, 0, &err), 0);
    assert_done(disk_world_behind(world, WEB, 1, 2));
    assert_int_equal(disk_loss_allowed(world->state, 2, 0, &err), 0);
}

static void test_for_the_only_good_copy_it_is_said_what_else_there_is(void **state)
{
    struct world *world = web_in(state);
    struct error err = {0};

    assert_done(disk_world_behind(world, WEB, 1, 2));
    assert_int_equal(disk_loss_allowed(world->state, 1, 0, &err), DROVER_EWRONGSTATE);
    assert_non_null(strstr(err.text, "drover disk choose-replica web --copy-of host2"));
    assert_done(disk_world_use(world, WEB, 2));
    assert_int_equal(disk_loss_allowed(world->state, 1, 0, &err), 0);

    assert_done(disk_world_create(world, "alone", GIB, 1));
    uint64_t alone = world->result.result_id;
    uint64_t host_id = disk_world_disk(world, alone)->copies[0]->host_id;
    assert_done(disk_world_made(world, alone, host_id));
    assert_done(disk_world_current(world, alone, host_id, 0));
    assert_int_equal(disk_loss_allowed(world->state, host_id, 0, &err), DROVER_EWRONGSTATE);
    assert_non_null(strstr(err.text, "delete the disk"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_host_without_copies_lacks_none, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_what_another_host_has_may_be_given_up, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_for_the_only_good_copy_it_is_said_what_else_there_is, world_setup, world_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
