/* SPDX-License-Identifier: Apache-2.0 */
/* The batches of a replica move, between two processes. */
#include <errno.h>
#include <poll.h>
#include <stdatomic.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/tls/tls_socket.h"
#include "proto/standby_secrets.h"
#include "standby/replica_move/seed.h"
#include "standby/replica_move/seed_batch.h"
#include "standby/transfer/channel.h"
#include "standby/transfer/compression.h"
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

/* The tests of transfers run once in each. */
static enum { FORMAT_RELEASED, FORMAT_RAW, FORMAT_MIXED, FORMAT_COUNT } format;
static struct compression compression;
static bool unlimited;
static const struct byte_ranges whole_disk = {.at = &(struct byte_range){0, HEAD + SIZE}, .count = 1};

/* A drive and a clock in place of the real ones. Time passes only in the reads from BAD_HEAD on, which fail. */
#define BAD_HEAD (1024 * MIB)
#define BAD_MS   35000u
#define CHUNK    (MIB / 16)
static atomic_uint_least64_t time_ms, written_bytes, write_bounds;

uint64_t clock_now_ms(void)
{
    return time_ms;
}

uint64_t clock_now_ns(void)
{
    return time_ms * NS_PER_MS;
}

uint64_t clock_wall_ms(void)
{
    return time_ms;
}

ssize_t pread(int fd, void *buf, size_t nbytes, off_t offset)
{
    time_ms += (uint64_t)offset >= BAD_HEAD ? BAD_MS : 0;
    return preadv(fd, &(struct iovec){buf, nbytes}, 1, offset);
}

ssize_t pwrite(int fd, const void *buf, size_t n, off_t offset)
{
    written_bytes += n;
    write_bounds |= (uint64_t)offset >= HEAD + MIB ? (uint64_t)offset | n : 0;
    return pwritev(fd, &(struct iovec){(void *)(uintptr_t)buf, n}, 1, offset);
}

static int pace(void *owner, uint64_t sent_bytes, uint64_t *ret_most_bytes)
{
    (void)owner;
    compression.share = format == FORMAT_MIXED ? COMPRESSION_ALL / 2 : 0;
    *ret_most_bytes = unlimited ? UINT64_MAX : sent_bytes == MIB ? MIB / 8 : MIB; /* extents for both ways of writing */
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
    CLEANUP(channel_close) struct channel channel = {.fd = -1};
    bool encrypts = format == FORMAT_MIXED && tls_socket_available();
    const struct tls_traffic traffic = {.secret_size = encrypts ? TLS_TRAFFIC_SECRET_AES_128 : 0};
    assert_int_equal(channel_open(standby_secrets_wrap(take_fd(&line.fd), &traffic), encrypts, &channel), 0);
    if (line.pid == 0) {
        _exit(
            seed_batch_send(&(struct seed_batch_source){.channel = &channel,
                                                        .compression = format != FORMAT_RELEASED ? &compression : NULL,
                                                        .crc32c = format != FORMAT_RELEASED,
                                                        .disk = disk,
                                                        .pace = pace,
                                                        .patch = patch,
                                                        .owner = &(int){disk->now.fd},
                                                        .alive_ms = slow_drive[0] >= 0 ? 50 : 0},
                            progress->offset, &err) != 0);
    }
    target->channel = &channel;
    target->alive = note_alive;
    int rv = seed_batch_receive(target, progress->offset, &err);
    target->channel = NULL;
    return rv;
}

/* `damaged`: a block of the target's base. */
static int update(uint64_t fails_at, bool damaged)
{
    struct byte_range changed[] = {{0, HEAD + 3 * MIB}, {HEAD + 4 * MIB, HEAD + SIZE}};
    const struct byte_ranges ranges = {.at = changed, .count = 2};
    struct disk_sender_disk disk = {.base = standby_disk(HEAD, SIZE), .ranges = &ranges};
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

/* Runs of unchanged, zeroed, compressible and random blocks: short ones in the first range, then long ones. */
static void change_blocks(const struct extents_disk *disk, const struct byte_ranges *ranges)
{
    uint8_t block[EXTENTS_BLOCK];
    for (size_t i = 0, kind = 0; i < ranges->count; i++) {
        for (uint64_t at = ranges->at[i].begin; at < ranges->at[i].end; at += sizeof(block)) {
            kind = standby_random(i == 0 ? 1 : 300) == 0 ? standby_random(i == 0 ? 3 : 4) : kind;
            memset(block, kind == 1 ? 0 : (int)standby_random(256), sizeof(block));
            assert_true(kind == 0 || pwrite(disk->fd, block, sizeof(block), (off_t)at) == sizeof(block));
            standby_disk_fill(disk, at - HEAD, kind == 3 ? sizeof(block) : 0);
        }
    }
}

static void test_full_batches_of_all_kinds_of_blocks_arrive(void **state)
{
    CLEANUP(byte_ranges_done) struct byte_ranges ranges = {0};
    assert_int_equal(byte_ranges_add(&ranges, HEAD, 10 * MIB) | byte_ranges_add(&ranges, 11 * MIB, 38 * MIB), 0);
    for (uint64_t at = 39 * MIB; at < 48 * MIB; at += MIB / 128) {
        assert_int_equal(byte_ranges_add(&ranges, at, at + EXTENTS_BLOCK), 0);
    }
    unlimited = true;
    for (int has_base = 0; has_base < 2; has_base++) {
        const struct extents_disk base = standby_disk(HEAD, 48 * MIB);
        standby_disk_fill(&base, 0, has_base ? base.size : 0);
        const struct disk_sender_disk disk = {.now = standby_disk_copy(&base, base.size),
                                              .base = {has_base ? base.fd : -1, HEAD, base.size},
                                              .ranges = &ranges};
        struct seed_batch_target target = {
            .disk = standby_disk_copy(&base, base.size), .verified = note, .owner = &(struct progress){0}};
        target.direct_fd = target.disk.fd;
        change_blocks(&disk.now, &ranges);
        assert_int_equal(transfer(&disk, &target), 0);
        assert_true(standby_disks_alike(&disk.now, &target.disk));
        assert_int_equal(close(base.fd) | close(disk.now.fd) | close(target.disk.fd), 0);
    }
    unlimited = false;
}

/* One batch of zeros, which fits into the socket, over an unreadable base. `buffers`: the source's and the target's. */
static void transfer_zeros(uint8_t *buffers[2])
{
    int pair[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
    const struct extents_disk zeros = standby_disk(HEAD, SIZE);
    const struct disk_sender_disk disk = {.now = zeros, .base = {zeros.fd, BAD_HEAD, SIZE}, .ranges = &whole_disk};
    const struct seed_batch_source source = {
        .channel = &(struct channel){.fd = pair[0]}, .disk = &disk, .pace = pace, .buffer = &buffers[0]};
    struct seed_batch_target target = {.channel = &(struct channel){.fd = pair[1]},
                                       .disk = standby_disk(HEAD, SIZE),
                                       .direct_fd = -1,
                                       .verified = note,
                                       .owner = &(struct progress){0},
                                       .buffer = &buffers[1]};
    standby_disk_fill(&target.disk, 0, SIZE);
    unlimited = true;
    assert_int_equal(seed_batch_send(&source, 0, &(struct error){0}), 0);
    unlimited = false;
    assert_int_equal(seed_batch_receive(&target, 0, &(struct error){0}), 0);
    assert_true(standby_disks_alike(&zeros, &target.disk));
    channel_close(source.channel);
    channel_close(target.channel);
    assert_int_equal(close(zeros.fd) | close(target.disk.fd), 0);
}

static void test_without_keep_alives_a_bad_base_delays_a_batch_by_one_read(void **state)
{
    uint8_t *buffers[2] = {0};
    time_ms = 0;
    transfer_zeros(buffers);
    assert_int_equal(time_ms, BAD_MS);
    free(buffers[0]);
    free(buffers[1]);
}

static void test_later_versions_reuse_the_buffers(void **state)
{
    uint8_t *buffers[2] = {0};
    transfer_zeros(buffers);
    const uint8_t *first[2] = {buffers[0], buffers[1]};
    transfer_zeros(buffers);
    for (unsigned i = 0; i < 2; i++) {
        assert_true(first[i] != NULL && buffers[i] == first[i]);
        free(buffers[i]);
    }
}

static void test_a_raw_piece_that_exceeds_the_buffer_is_refused(void **state)
{
    Drover__SeedSums sums = DROVER__SEED_SUMS__INIT;
    Drover__StandbyPiece piece = DROVER__STANDBY_PIECE__INIT;
    Drover__RawExtent extent = DROVER__RAW_EXTENT__INIT;
    int pair[2];
    sums.bounds = (uint64_t[]){0, SIZE};
    sums.n_bounds = 2;
    piece.end = SIZE;
    piece.raw_extents = (Drover__RawExtent *[]){&extent};
    piece.n_raw_extents = 1;
    extent.bytes = EXTENTS_BYTES + 1;
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
    assert_true(wan_link_send(pair[0], &sums) == 0 && wan_link_send(pair[0], &piece) == 0 && close(pair[0]) == 0);
    struct seed_batch_target target = {.channel = &(struct channel){.fd = pair[1]}, .disk = {-1, HEAD, SIZE}};
    assert_int_equal(seed_batch_receive(&target, 0, &(struct error){0}), DROVER_EMALFORMED);
    channel_close(target.channel);
}

static int transfer_unreadable(bool in_base)
{
    struct byte_range all = {0, HEAD + SIZE};
    const struct byte_ranges ranges = {.at = &all, .count = 1};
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

static void test_a_first_copy_writes_whole_chunks_and_leaves_empty_ones_out(void **state)
{
    const struct disk_sender_disk disk = {.now = standby_disk(HEAD, SIZE), .base.fd = -1, .ranges = &whole_disk};
    struct seed_batch_target target = {
        .disk = standby_disk(HEAD, SIZE), .direct_fd = -1, .verified = note, .owner = &(struct progress){0}};
    for (uint64_t at = 3 * CHUNK; at < SIZE; at += CHUNK) {
        standby_disk_fill(&disk.now, at + standby_random(CHUNK - 100), 100);
    }
    written_bytes = write_bounds = 0;
    unlimited = true;
    assert_int_equal(transfer(&disk, &target), 0);
    unlimited = false;
    assert_int_equal(written_bytes, SIZE - 3 * CHUNK);
    assert_int_equal(write_bounds % MIB, 0);
    assert_true(standby_disks_alike(&disk.now, &target.disk));
    assert_int_equal(close(disk.now.fd) | close(target.disk.fd), 0);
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
    CLEANUP(byte_ranges_done) struct byte_ranges ranges = {.on_read = count_call, .owner = &calls};
    for (uint64_t i = 0; i < 640; i++) {
        assert_int_equal(byte_ranges_add(&ranges, i * MIB, i * MIB + 65536), 0);
    }
    assert_int_equal(byte_ranges_add(&ranges, 1000 * MIB, 1130 * MIB), 0);
    seed_discard(-1, &ranges);
    assert_int_equal(calls, 10 + 3);
}

static atomic_bool backup_ended;

static int lock_after_the_backup(const struct storage_pool *pool)
{
    for (unsigned i = 0; i < 6000 && !backup_ended; i++) {
        (void)poll(NULL, 0, 10);
    }
    return backup_ended ? 77 : -ETIMEDOUT;
}

static void end_backup(void *owner)
{
    backup_ended = true;
}

static void test_a_move_gives_signs_of_life_while_a_backup_holds_the_pool(void **state)
{
    const struct pool_ops ops = {.capabilities = POOL_CAN_LIST_RANGES, .lock = lock_after_the_backup};
    assert_int_equal(seed_lock_pool(&(struct storage_pool){.ops = &ops}, end_backup, NULL), 77);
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
        cmocka_unit_test(test_a_move_gives_signs_of_life_while_a_backup_holds_the_pool),
        cmocka_unit_test(test_rounds_that_do_not_shrink_end_an_hour_after_the_warning),
        cmocka_unit_test(test_rounds_that_shrink_go_on_for_hours),
        cmocka_unit_test(test_the_large_last_round_of_a_rebuild_keeps_its_limits),
        cmocka_unit_test(test_larger_sectors_on_the_target_need_a_guest_that_has_them),
        cmocka_unit_test(test_nearby_ranges_share_a_discard_and_each_gives_a_sign_of_life),
        cmocka_unit_test(test_without_keep_alives_a_bad_base_delays_a_batch_by_one_read),
        cmocka_unit_test(test_later_versions_reuse_the_buffers),
        cmocka_unit_test(test_a_raw_piece_that_exceeds_the_buffer_is_refused),
    };
    const struct CMUnitTest transfers[] = {
        cmocka_unit_test(test_a_version_arrives_in_batches),
        cmocka_unit_test(test_a_transfer_resumes_behind_the_last_verified_batch),
        cmocka_unit_test(test_a_difference_in_the_last_batch_fails_the_version),
        cmocka_unit_test(test_a_patched_version_is_sent_whole_but_does_not_count),
        cmocka_unit_test(test_a_source_with_a_slow_drive_sends_keep_alives),
        cmocka_unit_test(test_a_first_copy_writes_whole_chunks_and_leaves_empty_ones_out),
        cmocka_unit_test(test_an_unreadable_base_is_no_obstacle),
        cmocka_unit_test(test_full_batches_of_all_kinds_of_blocks_arrive),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    for (format = FORMAT_RELEASED; format < FORMAT_COUNT; format++) {
        failed += cmocka_run_group_tests(transfers, NULL, NULL);
    }
    return failed;
}
