/* SPDX-License-Identifier: Apache-2.0 */
/* The batches of a replica move, between two processes. */
#include <errno.h>
#include <poll.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "standby/seed.h"
#include "standby/seed_batch.h"
#include "tests/unit/standby/standby_fixture.h"
#include "tests/unit/support/unit.h"

#define MIB  (UINT64_C(1) << 20)
#define HEAD MIB
#define SIZE (8 * MIB)

struct progress {
    uint64_t offset, bytes;
    uint64_t fails_at; /* 0: never */
};

/* If it is open, the source's drive answers only after the target has had a keep-alive. */
static int slow_drive[2] = {-1, -1};

static int pace(void *owner, uint64_t sent_bytes, uint64_t *ret_most_bytes)
{
    (void)owner;
    *ret_most_bytes = sent_bytes == MIB ? MIB / 8 : MIB; /* extents for both ways of writing */
    return 0;
}

static int note(void *owner, uint64_t offset, uint64_t bytes)
{
    struct progress *progress = owner;
    assert_true(offset > progress->offset);
    progress->offset = offset;
    progress->bytes += bytes;
    return progress->fails_at != 0 && offset >= progress->fails_at ? -EINTR : 0;
}

/* A file cannot be read behind its end. */
static int patch(void *owner, uint64_t offset, size_t size)
{
    if (slow_drive[0] >= 0 && poll(&(struct pollfd){.fd = slow_drive[0], .events = POLLIN}, 1, 60000) != 1) {
        return -ETIMEDOUT;
    }
    return ftruncate(*(int *)owner, (off_t)(HEAD + offset + size));
}

static void note_alive(void *owner)
{
    (void)owner;
    assert_int_equal(write(slow_drive[1], "", 1), 1);
}

static int transfer(const struct disk_sender_disk *disk, struct seed_batch_target *target)
{
    const struct progress *progress = target->owner;
    struct error err = {0};
    CLEANUP(wan_link_close) struct wan_link line = standby_fork_line();
    if (line.pid == 0) {
        _exit(seed_batch_send(&(struct seed_batch_source){.line = line.fd,
                                                          .disk = disk,
                                                          .pace = pace,
                                                          .patch = patch,
                                                          .owner = &(int){disk->now.fd},
                                                          .alive_ms = slow_drive[0] >= 0 ? 50 : 0},
                              progress->offset, &err) != 0);
    }
    target->line = line.fd;
    target->alive = note_alive;
    return seed_batch_receive(target, progress->offset, &err);
}

/* `damaged`: a block of the target's base. */
static int update(uint64_t fails_at, bool damaged)
{
    struct thin_range changed[] = {{0, HEAD + 3 * MIB}, {HEAD + 4 * MIB, HEAD + SIZE}};
    const struct thin_ranges ranges = {.at = changed, .count = 2};
    struct disk_sender_disk disk = {.base = standby_disk(HEAD, SIZE), .ranges = &ranges, .level = 1};
    struct progress progress = {.fails_at = fails_at};
    standby_disk_fill(&disk.base, 0, SIZE);
    disk.now = standby_disk_copy(&disk.base, SIZE);
    standby_disk_fill(&disk.now, 0, 3 * MIB);
    standby_disk_fill(&disk.now, 5 * MIB + 100, 2 * MIB);
    assert_int_equal(extents_zero(&disk.now, 4 * MIB, MIB / 2), 0);
    struct seed_batch_target target = {
        .disk = standby_disk_copy(&disk.base, SIZE), .verified = note, .owner = &progress};
    target.direct_fd = target.disk.fd;
    standby_disk_fill(&target.disk, SIZE - EXTENTS_BLOCK, damaged ? EXTENTS_BLOCK : 0);
    int rv = transfer(&disk, &target);
    if (fails_at != 0) {
        assert_int_equal(rv, -EINTR);
        progress.fails_at = 0;
        rv = transfer(&disk, &target);
    }
    assert_int_equal(target.fatal, damaged);
    assert_int_equal(progress.bytes == 7 * MIB, !damaged);
    assert_int_equal(standby_disks_alike(&disk.now, &target.disk), !damaged);
    assert_int_equal(close(disk.base.fd) | close(disk.now.fd) | close(target.disk.fd), 0);
    return rv;
}

static void test_a_version_arrives_in_batches(void **state)
{
    assert_int_equal(update(0, false), 0);
}

static void test_a_transfer_resumes_behind_the_last_verified_batch(void **state)
{
    assert_int_equal(update(2 * MIB, false), 0);
}

static void test_a_difference_in_the_last_batch_fails_the_version(void **state)
{
    assert_int_equal(update(0, true), -EIO);
}

static int transfer_unreadable(bool in_base)
{
    struct thin_range all = {0, HEAD + SIZE};
    const struct thin_ranges ranges = {.at = &all, .count = 1};
    struct disk_sender_disk disk = {
        .now = standby_disk(HEAD, SIZE), .base = standby_disk(HEAD, SIZE), .ranges = &ranges};
    struct progress progress = {0};
    standby_disk_fill(&disk.base, 0, SIZE);
    struct seed_batch_target target = {
        .disk = standby_disk_copy(&disk.base, SIZE), .direct_fd = -1, .verified = note, .owner = &progress};
    assert_int_equal(ftruncate(in_base ? disk.base.fd : disk.now.fd, HEAD + SIZE / 2), 0);
    int rv = transfer(&disk, &target);
    assert_false(target.fatal);
    assert_int_equal(target.repairing, !in_base);
    assert_true(standby_disks_alike(&disk.now, &target.disk));
    assert_int_equal(close(disk.base.fd) | close(disk.now.fd) | close(target.disk.fd), 0);
    return rv;
}

static void test_a_patched_version_is_sent_whole_but_does_not_count(void **state)
{
    assert_int_equal(transfer_unreadable(false), DROVER_EPEER);
}

static void test_a_source_with_a_slow_drive_sends_keep_alives(void **state)
{
    assert_int_equal(pipe(slow_drive), 0);
    assert_int_equal(transfer_unreadable(false), DROVER_EPEER);
    assert_int_equal(close(take_fd(&slow_drive[0])) | close(take_fd(&slow_drive[1])), 0);
}

static void test_an_unreadable_base_is_no_obstacle(void **state)
{
    assert_int_equal(transfer_unreadable(true), 0);
}

static void count_call(void *owner)
{
    ++*(unsigned *)owner;
}

static void test_nearby_ranges_share_a_discard_and_each_gives_a_sign_of_life(void **state)
{
    unsigned calls = 0;
    CLEANUP(thin_ranges_done) struct thin_ranges ranges = {.on_read = count_call, .owner = &calls};
    for (uint64_t i = 0; i < 640; i++) {
        assert_int_equal(thin_ranges_add(&ranges, i * MIB, i * MIB + 65536), 0);
    }
    assert_int_equal(thin_ranges_add(&ranges, 1000 * MIB, 1130 * MIB), 0);
    seed_discard(-1, &ranges);
    assert_int_equal(calls, 10 + 3);
}

static void test_rounds_that_do_not_shrink_end_an_hour_after_the_warning(void **state)
{
    struct seed_rounds rounds = {0};
    for (uint64_t minute = 1; minute <= 70; minute++) {
        assert_int_equal(seed_rounds_add(&rounds, (1000 - minute) << 20, minute * 60000),
                         minute < 10   ? SEED_OUTLOOK_OPEN
                         : minute < 70 ? SEED_OUTLOOK_SLOW
                                       : SEED_OUTLOOK_HOPELESS);
    }
}

static void test_rounds_that_shrink_go_on_for_hours(void **state)
{
    struct seed_rounds rounds = {0};
    for (uint64_t minute = 1, bytes = UINT64_C(1) << 36; minute <= 300; minute++, bytes -= bytes / 50) {
        assert_int_not_equal(seed_rounds_add(&rounds, bytes, minute * 60000), SEED_OUTLOOK_HOPELESS);
    }
}

static void test_the_large_last_round_of_a_rebuild_keeps_its_limits(void **state)
{
    Drover__SeedView view = DROVER__SEED_VIEW__INIT;
    assert_false(seed_round_is_urgent(&view, 0, 0));
    assert_true(seed_round_is_urgent(&view, 7, SEED_LARGE_BYTES));
    view.rebuild = true;
    assert_true(seed_round_is_urgent(&view, 7, SEED_LARGE_BYTES - 1));
    assert_false(seed_round_is_urgent(&view, 7, SEED_LARGE_BYTES));
}

static void test_larger_sectors_on_the_target_need_a_guest_that_has_them(void **state)
{
    assert_false(seed_sectors_fit(512, 512, 4096));
    assert_false(seed_sectors_fit(0, 512, 4096));
    assert_true(seed_sectors_fit(4096, 512, 4096));
    assert_true(seed_sectors_fit(512, 4096, 4096));
    assert_true(seed_sectors_fit(512, 4096, 512));
    assert_true(seed_sectors_fit(512, 0, 512));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_rounds_that_do_not_shrink_end_an_hour_after_the_warning),
        cmocka_unit_test(test_rounds_that_shrink_go_on_for_hours),
        cmocka_unit_test(test_the_large_last_round_of_a_rebuild_keeps_its_limits),
        cmocka_unit_test(test_larger_sectors_on_the_target_need_a_guest_that_has_them),
        cmocka_unit_test(test_a_version_arrives_in_batches),
        cmocka_unit_test(test_a_transfer_resumes_behind_the_last_verified_batch),
        cmocka_unit_test(test_a_difference_in_the_last_batch_fails_the_version),
        cmocka_unit_test(test_a_patched_version_is_sent_whole_but_does_not_count),
        cmocka_unit_test(test_a_source_with_a_slow_drive_sends_keep_alives),
        cmocka_unit_test(test_an_unreadable_base_is_no_obstacle),
        cmocka_unit_test(test_nearby_ranges_share_a_discard_and_each_gives_a_sign_of_life),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
