/* SPDX-License-Identifier: Apache-2.0 */
/* What is known of the way to another host, by its answers. */
#include "tests/unit/support/unit.h"

#include <netinet/in.h>
#include <string.h>

#include "node-agent/links/echo.h"
#include "node-agent/links/link_meter.h"
#include "node-agent/network/icmp.h"

static void add(struct link_meter *meter, unsigned count, bool answered)
{
    for (unsigned i = 0; i < count; i++) {
        link_meter_add(meter, answered, 200);
    }
}

static void test_nothing_is_known_at_first(void **state)
{
    (void)state;
    struct link_meter meter = {0};
    assert_false(link_meter_heard(&meter) || link_meter_silent(&meter));
    add(&meter, LINK_METER_SILENT - 1, false);
    assert_false(link_meter_heard(&meter) || link_meter_silent(&meter));
    add(&meter, 1, false);
    assert_true(link_meter_silent(&meter));
}

static void test_one_lost_question_is_no_cut(void **state)
{
    (void)state;
    struct link_meter meter = {0};
    add(&meter, 99, true);
    add(&meter, 1, false);
    assert_true(link_meter_heard(&meter));
    assert_int_equal(link_meter_lost_permille(&meter), 10);
    assert_int_equal(meter.round_trip_us, 200);
}

static void test_a_cut_is_no_loss_of_the_link_that_comes_back(void **state)
{
    (void)state;
    struct link_meter meter = {0};
    add(&meter, 2 * LINK_METER_KEPT, true); /* its places are used again */
    add(&meter, 1000, false);
    assert_true(link_meter_silent(&meter) && !link_meter_heard(&meter));
    add(&meter, 1, true);
    assert_true(link_meter_heard(&meter) && !link_meter_silent(&meter));
    assert_int_equal(link_meter_lost_permille(&meter), 0);
}

static void test_old_losses_are_forgotten(void **state)
{
    (void)state;
    struct link_meter meter = {0};
    for (unsigned i = 0; i < LINK_METER_KEPT; i++) {
        link_meter_add(&meter, i % 4 != 0, 300);
    }
    assert_int_equal(link_meter_lost_permille(&meter), 250);
    add(&meter, LINK_METER_KEPT, true);
    assert_int_equal(link_meter_lost_permille(&meter), 0);
}

/* With IPv4's own head, as raw sockets give it. */
static void test_only_the_answer_to_the_question_counts(void **state)
{
    (void)state;
    uint8_t packet[20 + ECHO_SIZE] = {0x45};
    const uint64_t mark = 0x1122334455667788;
    memcpy(packet + 28, &mark, sizeof(mark));
    assert_true(echo_is_answer(AF_INET, packet, sizeof(packet), mark));
    assert_false(echo_is_answer(AF_INET, packet, sizeof(packet), mark + 1));
    assert_false(echo_is_answer(AF_INET, packet, 35, mark));
    assert_false(echo_is_answer(AF_INET, packet, 0, mark));
    packet[20] = 8; /* a question of the other side's */
    assert_false(echo_is_answer(AF_INET, packet, sizeof(packet), mark));
    packet[0] = 0x4f; /* a head that is longer than the packet */
    assert_false(echo_is_answer(AF_INET, packet, 64, mark));
}

static void test_the_checksum_is_that_of_rfc_1071(void **state)
{
    (void)state;
    static const uint8_t example[] = {0x00, 0x01, 0xf2, 0x03, 0xf4, 0xf5, 0xf6, 0xf7}; /* its section 3 */
    assert_int_equal(icmp_checksum(example, sizeof(example)), (uint16_t)~0xddf2);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_nothing_is_known_at_first),
        cmocka_unit_test(test_one_lost_question_is_no_cut),
        cmocka_unit_test(test_a_cut_is_no_loss_of_the_link_that_comes_back),
        cmocka_unit_test(test_old_losses_are_forgotten),
        cmocka_unit_test(test_only_the_answer_to_the_question_counts),
        cmocka_unit_test(test_the_checksum_is_that_of_rfc_1071),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
