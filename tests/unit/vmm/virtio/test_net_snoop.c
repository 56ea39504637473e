/* SPDX-License-Identifier: Apache-2.0 */
/* Which address a guest says is its own, and which senders are announced. */
#include "tests/unit/support/unit.h"

#include <string.h>

#include "vmm/virtio/net/net_snoop.h"

static void assert_heard(const uint8_t *frame, size_t size, const char *address)
{
    char text[NET_SNOOP_TEXT_SIZE] = "";
    assert_int_equal(net_snoop_parse(frame, size, text), address != NULL);
    assert_string_equal(text, address != NULL ? address : "");
    /* A cut frame is read no further than it goes. */
    for (size_t i = 0; i < size; i++) {
        assert_false(net_snoop_parse(frame, i, text));
    }
}

static void test_arp(void **state)
{
    uint8_t frame[42] = {0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x52, 0x54, 0, 0, 0, 1, 8, 6,
                         0,    1,    8,    0,    6,    4,    0,    1,    0x52, 0x54, 0, 0, 0, 1,
                         10,   77,   0,    5,    0,    0,    0,    0,    0, 0, 10, 77, 0, 1};
    assert_heard(frame, sizeof(frame), "10.77.0.5");
    memset(frame + 28, 0, 4); /* a probe */
    assert_heard(frame, sizeof(frame), NULL);
}

static void test_neighbour_discovery(void **state)
{
    uint8_t frame[78] = {0x33, 0x33, 0, 0, 0, 1, 0x52, 0x54, 0, 0, 0, 1, 0x86, 0xdd, 0x60};
    frame[20] = 58;
    frame[54] = 135;
    frame[22] = 0xfd;
    frame[37] = 7;
    assert_heard(frame, sizeof(frame), "fd00::7");
    frame[54] = 136; /* an answer: the target is what is told */
    frame[62] = 0xfd;
    frame[77] = 9;
    assert_heard(frame, sizeof(frame), "fd00::9");
    frame[62] = 0xfe;
    frame[63] = 0x80;
    assert_heard(frame, sizeof(frame), NULL);
}

static const uint8_t own[6] = {0x52, 0x54, 0, 0, 0, 1};

static unsigned others_at(const struct net_senders *senders, uint64_t now_ms)
{
    struct net_sender sender;
    unsigned count = 0;
    for (unsigned at = 0; (at = net_senders_next(senders, at, now_ms, &sender)) != 0;) {
        count += sender.is_other;
    }
    return count;
}

static void test_other_senders_keep_aging_on_the_next_host(void **state)
{
    struct net_senders source = {0}, target = {0};
    uint32_t words[NET_SENDERS_WORDS];
    net_senders_note(&source, UINT64_C(0x0101005e0000), own, 900000); /* VRRP */
    net_senders_note(&source, 2, own, 900000);
    net_senders_load(&target, words, net_senders_save(&source, 901000, words), 0);
    assert_int_equal(others_at(&target, NET_SENDERS_ROUTER_AGE_MS - 1000), 2);
    assert_int_equal(others_at(&target, NET_SENDERS_ROUTER_AGE_MS - 999), 1);
    assert_int_equal(others_at(&target, NET_SENDERS_AGE_MS - 999), 0);
}

static void test_other_senders_are_bounded_and_valid(void **state)
{
    struct net_senders senders = {0};
    uint32_t words[NET_SENDERS_WORDS + 3] = {[NET_SENDERS_WORDS] = 2};
    for (uint64_t i = 1; i <= 1000; i++) {
        net_senders_note(&senders, i << 8, own, i);
    }
    assert_int_equal(others_at(&senders, NET_SENDERS_AGE_MS + 1001 - NET_SENDERS_OTHERS), NET_SENDERS_OTHERS);
    assert_int_equal(net_senders_save(&senders, 1000, words), NET_SENDERS_WORDS);
    words[NET_SENDERS_VLAN_WORDS] |= 1;             /* a group address */
    words[NET_SENDERS_VLAN_WORDS + 4] = UINT32_MAX; /* no VLAN */
    net_senders_load(&senders, words, NET_SENDERS_WORDS + 3, 0);
    assert_int_equal(others_at(&senders, 0), NET_SENDERS_OTHERS - 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_arp),
        cmocka_unit_test(test_neighbour_discovery),
        cmocka_unit_test(test_other_senders_keep_aging_on_the_next_host),
        cmocka_unit_test(test_other_senders_are_bounded_and_valid),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
