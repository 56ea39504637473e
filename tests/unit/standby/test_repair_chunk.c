/* SPDX-License-Identifier: Apache-2.0 */
/* Which sectors of a chunk count as bad, and what replaces them. */
#include <errno.h>
#include <string.h>

#include "standby/repair/repair_chunk.h"
#include "standby/repair/repair_proof.h"
#include "standby/repair/repair_search.h"
#include "tests/unit/support/unit.h"

#define SECTOR ((size_t)LOST_SECTOR_BYTES)
#define OFFSET (UINT64_C(5) << 40)
#define BYTES  65536u
#define BAD    9u /* a sector */

struct drive {
    uint64_t begin, end; /* of what fails */
    int error;
    unsigned failures, failures_max; /* 0: no limit */
};

static struct repair_chunk own, theirs;

static int read_drive(void *owner, uint64_t offset, uint8_t *ret_data, size_t size)
{
    struct drive *drive = owner;
    if (offset < drive->end && drive->begin < offset + size &&
        (drive->failures_max == 0 || drive->failures < drive->failures_max)) {
        drive->failures++;
        return drive->error;
    }
    memset(ret_data, 'o', size);
    return 0;
}

static bool is_alive(void *owner)
{
    uint8_t sector[SECTOR];
    return read_drive(owner, 0, sector, sizeof(sector)) == 0;
}

static struct drive scratched(int error)
{
    return (struct drive){OFFSET + BAD * SECTOR, OFFSET + (BAD + 1) * SECTOR, .error = error};
}

static int read_own(struct drive drive, uint32_t sector_bytes)
{
    repair_chunk_init(&own, OFFSET, BYTES);
    repair_chunk_init(&theirs, OFFSET, BYTES);
    memset(theirs.data, 't', BYTES);
    return repair_chunk_read(&own, &(struct repair_reader){read_drive, &drive, sector_bytes, is_alive},
                             REPAIR_KNOWN_RETRY);
}

static void assert_unreadable(size_t first, size_t count)
{
    for (size_t i = 0; i < BYTES / SECTOR; i++) {
        assert_int_equal(own.unreadable[i], i >= first && i < first + count);
    }
}

static void test_only_the_bad_sector_is_flagged(void **state)
{
    assert_int_equal(read_own(scratched(-ENODATA), 512), 0);
    assert_unreadable(BAD, 1);
    assert_int_equal(read_own(scratched(-EIO), 4096), 0);
    assert_unreadable(8, 8);
    assert_int_equal(read_own((struct drive){OFFSET, OFFSET + BYTES, .error = -EIO}, 512), 0);
    assert_unreadable(0, BYTES / SECTOR);
}

static void test_an_outage_of_any_length_is_no_bad_sector(void **state)
{
    for (unsigned length = 0; length < 3 * BYTES / SECTOR; length++) {
        int rv = read_own((struct drive){0, UINT64_MAX, -EIO, .failures_max = length}, 512);
        assert_true(rv == -EIO || (rv == 0 && !repair_chunk_has_unreadable(&own)));
    }
    assert_int_equal(read_own(scratched(-ENOMEM), 512), -ENOMEM);
}

static void test_a_known_bad_sector_need_not_be_read_again(void **state)
{
    struct drive drive = scratched(-ENODATA);
    assert_int_equal(read_own(drive, 512), 0);
    assert_int_equal(
        repair_chunk_read(&own, &(struct repair_reader){read_drive, &drive, 512, is_alive}, REPAIR_KNOWN_SKIP), 0);
    assert_int_equal(drive.failures, 0);
    assert_unreadable(BAD, 1);
}

/* A sector is 'b'ad, a 'm'arker, or the first letter of its data. Unchanged is '-', and an unrecorded loss '!'. */
static void test_what_replaces_a_sector(void **state)
{
    enum { NONE = -1, CHECK, FETCH, ZERO };
    static const struct {
        int own, theirs, equal, action, unmarked, may_mark, result;
    } cases[] = {
        {'b', 't', 1, NONE, 0, 0, 't'},  {'b', 'm', 1, NONE, 0, 0, 'm'},  {'b', 'b', 1, NONE, 0, 1, '!'},
        {'b', 't', 0, NONE, 0, 1, '!'},  {'b', 't', 0, CHECK, 1, 1, 'm'}, {'b', 't', 0, CHECK, 1, 0, '-'},
        {'b', 't', 0, FETCH, 1, 0, 't'}, {'b', 't', 0, FETCH, 0, 1, '!'}, {'m', 't', 0, FETCH, 0, 0, 't'},
        {'m', 'm', 0, FETCH, 0, 0, '-'}, {'m', 'b', 0, FETCH, 0, 0, '-'}, {'m', 't', 0, CHECK, 0, 1, '-'},
        {'m', 't', 0, ZERO, 0, 0, 0},    {'o', 't', 0, FETCH, 1, 1, '-'}, {'o', 't', 1, ZERO, 1, 1, '-'},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        Drover__RepairRange range = {.offset = OFFSET,
                                     .bytes = BYTES,
                                     .action = (Drover__RepairAction)cases[i].action,
                                     .unmarked = cases[i].unmarked};
        const Drover__RepairView view = {.size_bytes = OFFSET + BYTES,
                                         .n_ranges = cases[i].action != NONE,
                                         .ranges = (Drover__RepairRange *[]){&range},
                                         .may_mark = cases[i].may_mark,
                                         .source_equal = cases[i].equal};
        uint8_t *sector = own.data + BAD * SECTOR;
        assert_int_equal(read_own(cases[i].own == 'b' ? scratched(-ENODATA) : (struct drive){0}, 512), 0);
        theirs.unreadable[BAD] = cases[i].theirs == 'b';
        if (cases[i].own == 'm') {
            lost_sector_mark(sector, OFFSET + BAD * SECTOR);
        }
        if (cases[i].theirs == 'm') {
            lost_sector_mark(theirs.data + BAD * SECTOR, OFFSET + BAD * SECTOR);
        }
        enum repair_outcome outcome = repair_chunk_fill(&own, &theirs, &view);
        int written = lost_sector_is_marked(sector, OFFSET + BAD * SECTOR) ? 'm' : sector[0];
        assert_int_equal(outcome == REPAIR_OUTCOME_REWRITE     ? written
                         : outcome == REPAIR_OUTCOME_UNCHANGED ? '-'
                                                               : '!',
                         cases[i].result);
        assert_true(sector[-1] == 'o' && sector[SECTOR] == 'o');
    }
}

static void test_debugfs_names_the_requests_that_wait(void **state)
{
    uint64_t offsets[REPAIR_SEARCH_MAX];
    assert_int_equal(drbd_debug_parse_waiting(
                         "epoch\tsector\tsize\trw\tstart\n0x3\t81920\t8\tR\t12004\t-\t12004\n"
                         "minor\tvnr\trw\tage\t#in-flight\n10000\t0\tW\t7\t1\n"
                         "minor\tvnr\tsector\tsize\trw\tage\n10000\t0\t34359738360\t8\tW\t9\n10000\t0\t-\t-\tF\t3\n",
                         offsets),
                     2);
    assert_int_equal(offsets[0], 40 << 20);
    assert_int_equal(offsets[1], (UINT64_C(16) << 40) - 4096);
}

static void test_a_revoked_proof_is_reported_before_anything_is_written(void **state)
{
    Drover__SeedSnapshot proof = {.snapshot_id = 7};
    Drover__RepairRange range = {.offset = OFFSET,
                                 .bytes = BYTES,
                                 .action = DROVER__REPAIR_ACTION__REPAIR_ACTION_FETCH,
                                 .unmarked = true,
                                 .proof_volume = (char[]){"snap"}};
    Drover__RepairView view = {.size_bytes = OFFSET + BYTES,
                               .n_ranges = 1,
                               .ranges = (Drover__RepairRange *[]){&range},
                               .may_mark = true,
                               .proof = &proof};
    assert_int_equal(read_own(scratched(-ENODATA), 512), 0);
    repair_proof_revoke(&view, &own);
    assert_int_equal(repair_chunk_fill(&own, &theirs, &view), REPAIR_OUTCOME_UNREADABLE);
    assert_int_equal(proof.snapshot_id, 0);
}

static void test_the_kernel_log_names_the_offset(void **state)
{
    uint64_t offset = 0;
    assert_true(repair_search_parse("4,9,1,-;block drbd10002: read: error=7 s=81920s\n", 10002, &offset));
    assert_int_equal(offset, 40 << 20);
    assert_true(repair_search_parse("4,9,1,-;drbd drover-1f/0 drbd10002: local READ IO error sector 8+8 on dm-7", 10002,
                                    &offset));
    assert_int_equal(offset, 4096);
    assert_false(repair_search_parse("4,9,1,-;block drbd10002: read: error=7 s=81920s\n", 1000, &offset));
    assert_false(repair_search_parse("4,9,1,-;block drbd10002: read: error=7 s=", 10002, &offset));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_the_bad_sector_is_flagged),
        cmocka_unit_test(test_an_outage_of_any_length_is_no_bad_sector),
        cmocka_unit_test(test_a_known_bad_sector_need_not_be_read_again),
        cmocka_unit_test(test_what_replaces_a_sector),
        cmocka_unit_test(test_debugfs_names_the_requests_that_wait),
        cmocka_unit_test(test_a_revoked_proof_is_reported_before_anything_is_written),
        cmocka_unit_test(test_the_kernel_log_names_the_offset),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
