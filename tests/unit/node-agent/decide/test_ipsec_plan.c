/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Two hosts with model kernels run their rounds in random order, with statuses that are late or lost. After each single
 * action, a replication packet is sent each way.
 */
#include "tests/unit/support/unit.h"

#include <string.h>

#include "node-agent/decide/storage/ipsec_plan.h"

#define SEEDS     200u
#define QUEUE_MAX 4u
#define USED_MAX  4096u

struct host {
    struct ipsec_kernel kernel;
    uint64_t secrets[IPSEC_DIRECTIONS][IPSEC_KEYS_MAX];
    struct ipsec_path path;
    struct ipsec_view view;
    struct ipsec_status inbox[QUEUE_MAX];
    unsigned inbox_count;
};

struct world {
    struct host hosts[2];
    struct ipsec_view log; /* the setting, which hosts apply late */
    uint64_t now_ms, random;
    bool drops_esp;
    unsigned lost_percent; /* of statuses */
    unsigned dropped, plain, encrypted;
    uint64_t used[USED_MAX]; /* every key that was installed for sending */
    unsigned used_count;
};

static uint64_t draw(struct world *world)
{
    world->random ^= world->random << 13;
    world->random ^= world->random >> 7;
    world->random ^= world->random << 17;
    return world->random;
}

static void world_init(struct world *world, unsigned seed)
{
    *world = (struct world){.now_ms = 1, .random = 0x9e3779b97f4a7c15u * (seed + 1), .lost_percent = seed % 3 * 10};
}

/* The kernel sends with its newest key. */
static bool send_esp(struct world *world, unsigned from)
{
    struct host *sender = &world->hosts[from], *receiver = &world->hosts[1 - from];
    unsigned count = sender->kernel.key_count[IPSEC_OUT];
    for (unsigned i = 0; count > 0 && !world->drops_esp && i < receiver->kernel.key_count[IPSEC_IN]; i++) {
        if (receiver->kernel.keys[IPSEC_IN][i].spi == sender->kernel.keys[IPSEC_OUT][count - 1].spi &&
            receiver->secrets[IPSEC_IN][i] == sender->secrets[IPSEC_OUT][count - 1]) {
            receiver->kernel.keys[IPSEC_IN][i].packets++;
            return true;
        }
    }
    return false;
}

static void replicate(struct world *world)
{
    for (unsigned from = 0; from < 2; from++) {
        if (world->hosts[from].kernel.rules[IPSEC_RULE_SEND] != IPSEC_ABSENT) {
            ++*(send_esp(world, from) ? &world->encrypted : &world->dropped);
        } else {
            world->plain++;
            world->dropped += world->hosts[1 - from].kernel.rules[IPSEC_RULE_DEMAND] != IPSEC_ABSENT;
        }
    }
}

static void add_key(struct world *world, struct host *host, const struct ipsec_action *action)
{
    uint64_t secret;
    unsigned at = host->kernel.key_count[action->direction]++;
    assert_true(at < IPSEC_KEYS_MAX);
    memcpy(&secret, action->key.bytes, sizeof(secret));
    assert_true(secret != 0 && action->key.spi >= IPSEC_SPI_MIN);
    host->kernel.keys[action->direction][at] = (struct ipsec_key_seen){.spi = action->key.spi};
    host->secrets[action->direction][at] = secret;
    if (action->direction == IPSEC_OUT) {
        for (unsigned i = 0; i < world->used_count; i++) {
            assert_true(world->used[i] != secret);
        }
        assert_true(world->used_count < USED_MAX);
        world->used[world->used_count++] = secret;
    }
}

static void drop_key(struct host *host, const struct ipsec_action *action)
{
    unsigned kept = 0;
    for (unsigned i = 0; i < host->kernel.key_count[action->direction]; i++) {
        if (host->kernel.keys[action->direction][i].spi != action->key.spi) {
            host->secrets[action->direction][kept] = host->secrets[action->direction][i];
            host->kernel.keys[action->direction][kept++] = host->kernel.keys[action->direction][i];
        }
    }
    host->kernel.key_count[action->direction] = kept;
}

static void carry_out(struct world *world, unsigned index, const struct ipsec_action *action)
{
    struct host *host = &world->hosts[index];
    if (action->kind == IPSEC_ADD_RULE || action->kind == IPSEC_DROP_RULE) {
        host->kernel.rules[action->rule] = action->kind == IPSEC_ADD_RULE ? IPSEC_COMPLETE : IPSEC_ABSENT;
    } else if (action->kind == IPSEC_ADD_KEY) {
        add_key(world, host, action);
    } else if (action->kind == IPSEC_DROP_KEY) {
        drop_key(host, action);
    } else {
        (void)send_esp(world, index);
    }
    replicate(world);
}

static void run_round(struct world *world, unsigned index)
{
    struct host *host = &world->hosts[index], *other = &world->hosts[1 - index];
    struct ipsec_actions actions;
    struct ipsec_status status;
    uint64_t secret = draw(world);
    host->view = draw(world) % 3 == 0 ? world->log : host->view;
    host->view.now_ms = world->now_ms;
    host->view.random_ask = draw(world);
    host->view.random_key.spi = (uint32_t)draw(world);
    memcpy(host->view.random_key.bytes, &secret, sizeof(secret));
    ipsec_plan_step(&host->path, &host->view, &actions);
    for (unsigned i = 0; i < actions.count; i++) {
        carry_out(world, index, &actions.at[i]);
    }
    host->path.kernel = host->kernel;
    ipsec_plan_status(&host->path, &host->view, &status);
    /* A status that arrives twice must not install its key twice. */
    for (unsigned copies = 1 + (draw(world) % 8 == 0); copies > 0; copies--) {
        if (other->inbox_count < QUEUE_MAX && draw(world) % 100 >= world->lost_percent) {
            other->inbox[other->inbox_count++] = status;
        }
    }
}

static void run(struct world *world, uint64_t for_ms)
{
    for (uint64_t end_ms = world->now_ms + for_ms; world->now_ms < end_ms; world->now_ms += IPSEC_ROUND_MS / 8) {
        unsigned index = draw(world) % 2;
        struct host *host = &world->hosts[index];
        if (draw(world) % 4 == 0) {
            run_round(world, index);
        } else if (host->inbox_count > 0) {
            (void)ipsec_plan_hear(&host->path, &host->inbox[0], world->now_ms);
            memmove(host->inbox, host->inbox + 1, --host->inbox_count * sizeof(host->inbox[0]));
        }
        const struct host *hosts = world->hosts;
        world->log.enforced |= world->log.wanted && hosts[0].view.setting_index == world->log.setting_index &&
                               hosts[1].view.setting_index == world->log.setting_index &&
                               ipsec_plan_secured(&hosts[0].path) && ipsec_plan_secured(&hosts[1].path);
    }
}

static void set(struct world *world, bool on)
{
    world->log = (struct ipsec_view){.setting_index = world->log.setting_index + 1, .wanted = on};
}

static void restart_agent(struct world *world, unsigned index)
{
    struct host *host = &world->hosts[index];
    host->path = (struct ipsec_path){.kernel = host->kernel};
    host->view = world->log;
    host->inbox_count = 0;
}

static void assert_encrypts(struct world *world)
{
    unsigned before = world->encrypted;
    replicate(world);
    assert_true(world->log.enforced);
    assert_int_equal(world->encrypted, before + 2);
}

static void switch_on(struct world *world, unsigned seed)
{
    world_init(world, seed);
    set(world, true);
    run(world, 120000);
    assert_encrypts(world);
    world->plain = 0;
}

static void test_no_order_of_switches_and_restarts_drops_a_packet(void **state)
{
    static struct world world;
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        world_init(&world, seed);
        for (unsigned i = 0; i < 21; i++) {
            set(&world, i % 2 == 0);
            run(&world, draw(&world) % (seed % 2 == 0 ? 6000 : 30000));
            if (draw(&world) % 4 == 0) {
                restart_agent(&world, draw(&world) % 2);
            }
        }
        run(&world, 120000);
        assert_encrypts(&world);
        set(&world, false);
        run(&world, 60000);
        assert_true(ipsec_plan_empty(&world.hosts[0].path) && ipsec_plan_empty(&world.hosts[1].path));
        assert_int_equal(world.dropped, 0);
    }
}

static void test_a_firewall_is_reported_and_drops_no_replication_packet(void **state)
{
    static struct world world;
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        world_init(&world, seed);
        world.drops_esp = true;
        set(&world, true);
        bool reported = false;
        for (unsigned i = 0; i < 200; i++) {
            run(&world, 1000);
            reported |= ipsec_plan_blocked(&world.hosts[0].path);
        }
        assert_true(reported && !world.log.enforced);
        world.drops_esp = false;
        run(&world, 60000);
        assert_encrypts(&world);
        assert_false(ipsec_plan_blocked(&world.hosts[0].path));
        assert_int_equal(world.dropped, 0);
    }
}

static void test_keys_are_replaced_each_hour_without_a_gap(void **state)
{
    static struct world world;
    for (unsigned seed = 0; seed < 6; seed++) {
        switch_on(&world, seed);
        run(&world, 3ull * IPSEC_REKEY_MS + 600000);
        assert_int_equal(world.used_count, 2 * 4);
        assert_int_equal(world.hosts[0].kernel.key_count[IPSEC_IN] + world.hosts[0].kernel.key_count[IPSEC_OUT], 2);
        assert_int_equal(world.dropped + world.plain, 0);
    }
}

static void test_lost_keys_are_replaced_and_nothing_is_sent_plain(void **state)
{
    static struct world world;
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        switch_on(&world, seed);
        world.hosts[0].kernel.key_count[seed % IPSEC_DIRECTIONS] = 0;
        run(&world, 120000);
        assert_encrypts(&world);
        assert_int_equal(world.plain, 0);
    }
}

static void test_a_rebooted_host_has_its_rules_before_any_key(void **state)
{
    static struct world world;
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        switch_on(&world, seed);
        world.hosts[0].kernel = (struct ipsec_kernel){0};
        restart_agent(&world, 0);
        assert_false(ipsec_plan_secured(&world.hosts[0].path));
        run_round(&world, 0);
        assert_true(ipsec_plan_secured(&world.hosts[0].path));
        run(&world, 120000);
        assert_encrypts(&world);
        assert_int_equal(world.plain, 0);
    }
}

static void test_a_dead_peer_does_not_hold_up_turning_it_off(void **state)
{
    static struct world world;
    switch_on(&world, 0);
    set(&world, false);
    world.log.peer_dead = true;
    restart_agent(&world, 0);
    run_round(&world, 0);
    assert_true(ipsec_plan_empty(&world.hosts[0].path));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_no_order_of_switches_and_restarts_drops_a_packet),
        cmocka_unit_test(test_a_firewall_is_reported_and_drops_no_replication_packet),
        cmocka_unit_test(test_keys_are_replaced_each_hour_without_a_gap),
        cmocka_unit_test(test_lost_keys_are_replaced_and_nothing_is_sent_plain),
        cmocka_unit_test(test_a_rebooted_host_has_its_rules_before_any_key),
        cmocka_unit_test(test_a_dead_peer_does_not_hold_up_turning_it_off),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
