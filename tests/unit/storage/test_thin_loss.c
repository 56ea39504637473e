/* SPDX-License-Identifier: Apache-2.0 */
/* Which volumes have lost something with a part of their pool. */
#include "tests/unit/support/unit.h"

#include <string.h>

#include "base/err.h"
#include "storage/lvm/thin_loss.h"

/* Blocks of 64 KiB. */
static struct thin_loss read_all(const char *const *lines, uint64_t first, uint64_t end)
{
    struct thin_loss loss = {.first = first * 128, .end = end * 128};
    for (size_t i = 0; lines[i] != NULL; i++) {
        assert_int_equal(thin_loss_line(&loss, lines[i]), 0);
    }
    return loss;
}

/* As thin_dump 0.9 says it. */
static const char *const plain[] = {
    "<superblock uuid=\"\" time=\"1\" data_block_size=\"128\">",
    "  <device dev_id=\"1\" mapped_blocks=\"5\" transaction=\"0\" creation_time=\"0\" snap_time=\"0\">",
    "    <range_mapping origin_begin=\"0\" data_begin=\"96\" length=\"4\" time=\"0\"/>",
    "    <single_mapping origin_block=\"9\" data_block=\"200\" time=\"0\"/>",
    "  </device>",
    "  <device dev_id=\"7\" mapped_blocks=\"2\" transaction=\"1\" creation_time=\"0\" snap_time=\"0\">",
    "    <range_mapping origin_begin=\"5\" data_begin=\"99\" length=\"2\" time=\"0\"/>",
    "    <single_mapping origin_block=\"9\" data_block=\"150\" time=\"0\"/>",
    "  </device>",
    "</superblock>",
    NULL};

static void test_volumes_beside_the_lost_part_are_whole(void **state)
{
    (void)state;
    struct thin_loss loss = read_all(plain, 100, 200);
    assert_true(thin_loss_whole(&loss));
    assert_int_equal(loss.count, 1);
    assert_true(thin_loss_has(&loss, 7));
    assert_false(thin_loss_has(&loss, 1)); /* it ends right before, and goes on right behind */
    thin_loss_done(&loss);
}

/* As newer ones do, where volumes share what they have. */
static void test_what_volumes_share_is_lost_to_all(void **state)
{
    static const char *const lines[] = {"<superblock uuid=\"\" data_block_size=\"128\">",
                                        "  <def name=\"12\">",
                                        "    <single_mapping origin_block=\"9\" data_block=\"150\" time=\"0\"/>",
                                        "  </def>",
                                        "  <def name=\"13\">",
                                        "    <single_mapping origin_block=\"9\" data_block=\"50\" time=\"0\"/>",
                                        "  </def>",
                                        "  <device dev_id=\"1\" mapped_blocks=\"1\">",
                                        "    <ref name=\"12\"/>",
                                        "  </device>",
                                        "  <device dev_id=\"2\" mapped_blocks=\"1\">",
                                        "    <ref name=\"13\"/>",
                                        "  </device>",
                                        "  <device dev_id=\"3\" mapped_blocks=\"2\">",
                                        "    <ref name=\"13\"/>",
                                        "    <ref name=\"12\"/>",
                                        "  </device>",
                                        "</superblock>",
                                        NULL};
    (void)state;
    struct thin_loss loss = read_all(lines, 100, 200);
    assert_int_equal(loss.count, 2);
    assert_true(thin_loss_has(&loss, 1) && thin_loss_has(&loss, 3));
    thin_loss_done(&loss);
}

static void test_half_a_list_is_none(void **state)
{
    (void)state;
    struct thin_loss loss = {.first = 0, .end = 10};
    assert_int_equal(thin_loss_line(&loss, "<device mapped_blocks=\"5\">"), DROVER_EMALFORMED);
    assert_int_equal(thin_loss_line(&loss, "<single_mapping origin_block=\"9\" data_block=\"5\"/>"), DROVER_EMALFORMED);
    assert_int_equal(thin_loss_line(&loss, "<def name=\"99999999999\">"), DROVER_EMALFORMED);
    assert_int_equal(thin_loss_line(&loss, "metadata contains errors (run thin_check for details)."), 0);
    assert_false(thin_loss_whole(&loss));
    thin_loss_done(&loss);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_volumes_beside_the_lost_part_are_whole),
        cmocka_unit_test(test_what_volumes_share_is_lost_to_all),
        cmocka_unit_test(test_half_a_list_is_none),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
