/* SPDX-License-Identifier: Apache-2.0 */
/* The rebuilding of DRBD's metadata. The scenario bad-sector-last gives the result to drbdmeta and the kernel. */
#include "tests/unit/support/unit.h"

#include <endian.h>
#include <string.h>

#include "storage/drbd/drbd_metadata.h"

enum { GENERATION_LOW = 3, FLAGS = 14, CONSISTENT = 1, FULL_SYNC = 8 };

static const struct drbd_metadata_facts whole = {.generation = 0x1234, .consistent = true};
static struct drbd_metadata metadata, expected;

static int set_up(void **state)
{
    memset(&metadata, 0x42, sizeof(metadata));
    expected = metadata;
    return 0;
}

static void test_intact_metadata_is_left_alone(void **state)
{
    assert_false(drbd_metadata_rebuild(&metadata, &whole));
    assert_memory_equal(&metadata, &expected, sizeof(metadata));
}

static void test_a_lost_log_block_only_forces_a_full_resync(void **state)
{
    memset(metadata.log[5], DRBD_METADATA_LOST, sizeof(metadata.log[5]));
    assert_true(drbd_metadata_rebuild(&metadata, &whole));
    expected.superblock[FLAGS] |= htobe32(FULL_SYNC);
    assert_memory_equal(metadata.superblock, expected.superblock, sizeof(metadata.superblock));
    assert_false(drbd_metadata_rebuild(&metadata, &whole));
}

static void test_a_new_superblock_is_consistent_only_if_the_replica_is_whole(void **state)
{
    memset(metadata.superblock, DRBD_METADATA_LOST, sizeof(metadata.superblock));
    assert_true(drbd_metadata_rebuild(&metadata, &whole));
    assert_int_equal(be32toh(metadata.superblock[FLAGS]) & (CONSISTENT | FULL_SYNC), CONSISTENT | FULL_SYNC);
    assert_int_equal(be32toh(metadata.superblock[GENERATION_LOW]), whole.generation);

    memset(metadata.superblock, DRBD_METADATA_LOST, sizeof(metadata.superblock));
    assert_false(drbd_metadata_rebuild(&metadata, NULL));
    assert_true(drbd_metadata_rebuild(&metadata, &(struct drbd_metadata_facts){0}));
    assert_int_equal(be32toh(metadata.superblock[FLAGS]) & (CONSISTENT | FULL_SYNC), FULL_SYNC);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_intact_metadata_is_left_alone, set_up),
        cmocka_unit_test_setup(test_a_lost_log_block_only_forces_a_full_resync, set_up),
        cmocka_unit_test_setup(test_a_new_superblock_is_consistent_only_if_the_replica_is_whole, set_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
