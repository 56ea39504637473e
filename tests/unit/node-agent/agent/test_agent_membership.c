/* SPDX-License-Identifier: Apache-2.0 */
/* Whom a host believes whose state is behind. */
#include "tests/unit/support/unit.h"

#include <string.h>

#include "node-agent/agent/cluster/agent_membership.h"
#include "tests/unit/support/cluster_world.h"

static uint8_t key_of_4[PKI_SHA256_SIZE] = {4}, forged[PKI_SHA256_SIZE] = {9};

struct fixture {
    struct world world; /* three hosts; 4 joined while this one was off */
    struct agent_membership vouch;
    Drover__HostIdentity identity;
    struct agent_membership_seen seen;
};

static int setup(void **state)
{
    struct fixture *f = calloc(1, sizeof(*f));
    world_init(&f->world);
    world_hosts(&f->world, 3);
    drover__host_identity__init(&f->identity);
    f->seen = (struct agent_membership_seen){.state = f->world.state, .identity = &f->identity};
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    world_done(&f->world);
    free(f);
    return 0;
}

static void vouch(struct fixture *f, uint64_t host_id, uint8_t *key)
{
    Drover__KnownHost host = DROVER__KNOWN_HOST__INIT, *hosts[] = {&host};
    Drover__PeerMembers members = DROVER__PEER_MEMBERS__INIT;
    host.host_id = host_id;
    host.key_sha256 = (ProtobufCBinaryData){PKI_SHA256_SIZE, key};
    members.n_hosts = 1;
    members.hosts = hosts;
    agent_membership_note(&f->vouch, &members);
}

static void test_certificate_alone_makes_no_member(void **state)
{
    struct fixture *f = *state;
    assert_true(agent_membership_admits(&f->vouch, &f->seen, 4, NULL)); /* it is not told that it was removed */
    assert_false(agent_membership_admits(&f->vouch, &f->seen, 4, forged));
    assert_false(agent_membership_admits(&f->vouch, &f->seen, 4, key_of_4));
}

static void test_members_vouch_for_a_newer_host(void **state)
{
    struct fixture *f = *state;
    assert_true(agent_membership_ask(&f->vouch, &f->seen, 4, 1000));
    assert_false(agent_membership_ask(&f->vouch, &f->seen, 4, 1001)); /* strangers cause no flood */
    assert_true(agent_membership_ask(&f->vouch, &f->seen, 4, 2000));
    vouch(f, 4, key_of_4);
    assert_true(agent_membership_admits(&f->vouch, &f->seen, 4, key_of_4));
    assert_false(agent_membership_admits(&f->vouch, &f->seen, 4, forged));
}

static void test_nobody_vouches_for_a_removed_host(void **state)
{
    struct fixture *f = *state;
    assert_int_equal(world_host_remove(&f->world, 3), 0);
    vouch(f, 3, key_of_4);
    assert_false(agent_membership_admits(&f->vouch, &f->seen, 3, key_of_4));
    assert_false(agent_membership_admits(&f->vouch, &f->seen, 3, NULL));
    assert_false(agent_membership_ask(&f->vouch, &f->seen, 3, 1000));
}

static void test_host_without_a_state_knows_whom_it_joined(void **state)
{
    struct fixture *f = *state;
    struct cluster_state *empty = NULL;
    Drover__KnownHost host = DROVER__KNOWN_HOST__INIT, *hosts[] = {&host};
    assert_int_equal(cluster_state_create(&empty), 0);
    f->seen.state = empty;
    f->identity.n_hosts = 1;
    f->identity.hosts = hosts;
    host.host_id = 4;
    host.key_sha256 = (ProtobufCBinaryData){PKI_SHA256_SIZE, key_of_4};
    assert_true(agent_membership_admits(&f->vouch, &f->seen, 4, key_of_4));
    assert_false(agent_membership_admits(&f->vouch, &f->seen, 4, forged));
    assert_false(agent_membership_admits(&f->vouch, &f->seen, 5, forged));
    cluster_state_free(empty);
}

static void test_founder_of_an_older_release_believes_the_ca_until_it_has_a_state(void **state)
{
    struct fixture *f = *state;
    struct cluster_state *empty = NULL;
    assert_int_equal(cluster_state_create(&empty), 0);
    f->seen.state = empty;
    assert_true(agent_membership_admits(&f->vouch, &f->seen, 2, key_of_4));
    f->seen.known = f->world.state;
    assert_false(agent_membership_admits(&f->vouch, &f->seen, 4, key_of_4));
    cluster_state_free(empty);
}

/* It joined before host 3, which is the leader when it restarts: until it admits the leader, it applies nothing. */
static void test_restarted_host_admits_a_member_whose_key_was_never_recorded(void **state)
{
    struct fixture *f = *state;
    struct cluster_state *empty = NULL;
    Drover__KnownHost host = DROVER__KNOWN_HOST__INIT, *hosts[] = {&host};
    assert_int_equal(cluster_state_create(&empty), 0);
    host.host_id = 1;
    f->identity.n_hosts = 1;
    f->identity.hosts = hosts;
    f->seen.state = empty;
    f->seen.known = f->world.state;
    assert_int_equal(world_host(&f->world, 3)->key_sha256.len, 0);
    assert_true(agent_membership_admits(&f->vouch, &f->seen, 3, key_of_4));
    assert_false(agent_membership_admits(&f->vouch, &f->seen, 4, key_of_4));
    cluster_state_free(empty);
}

static void test_host_that_noted_no_keys_admits_a_later_member_until_it_has_a_state(void **state)
{
    struct fixture *f = *state;
    struct cluster_state *empty = NULL;
    Drover__KnownHost host = DROVER__KNOWN_HOST__INIT, *hosts[] = {&host};
    assert_int_equal(cluster_state_create(&empty), 0);
    host.host_id = 1;
    f->identity.n_hosts = 1;
    f->identity.hosts = hosts;
    f->seen.state = f->seen.known = empty;
    assert_true(agent_membership_admits(&f->vouch, &f->seen, 4, key_of_4));
    f->seen.state = f->world.state;
    assert_false(agent_membership_admits(&f->vouch, &f->seen, 4, key_of_4));
    cluster_state_free(empty);
}

static void test_restarted_host_below_level_2_admits_a_host_that_joined_meanwhile(void **state)
{
    struct fixture *f = *state;
    struct cluster_state *empty = NULL;
    struct world old;
    world_init(&old);
    old.level = 1;
    world_hosts(&old, 3);
    assert_int_equal(world_host_remove(&old, 3), 0);
    assert_int_equal(cluster_state_create(&empty), 0);
    f->seen.state = empty;
    f->seen.known = old.state;
    assert_true(agent_membership_admits(&f->vouch, &f->seen, 4, key_of_4));
    assert_false(agent_membership_admits(&f->vouch, &f->seen, 3, key_of_4));
    cluster_state_free(empty);
    world_done(&old);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_certificate_alone_makes_no_member, setup, teardown),
        cmocka_unit_test_setup_teardown(test_members_vouch_for_a_newer_host, setup, teardown),
        cmocka_unit_test_setup_teardown(test_nobody_vouches_for_a_removed_host, setup, teardown),
        cmocka_unit_test_setup_teardown(test_host_without_a_state_knows_whom_it_joined, setup, teardown),
        cmocka_unit_test_setup_teardown(test_founder_of_an_older_release_believes_the_ca_until_it_has_a_state, setup, teardown),
        cmocka_unit_test_setup_teardown(test_restarted_host_admits_a_member_whose_key_was_never_recorded, setup, teardown),
        cmocka_unit_test_setup_teardown(test_host_that_noted_no_keys_admits_a_later_member_until_it_has_a_state, setup, teardown),
        cmocka_unit_test_setup_teardown(test_restarted_host_below_level_2_admits_a_host_that_joined_meanwhile, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
