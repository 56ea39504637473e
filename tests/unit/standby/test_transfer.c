/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of a replica move's transfer: its channel, its threads, and the choice to compress. */
#include <errno.h>
#include <semaphore.h>
#include <sys/socket.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/tls/tls_socket.h"
#include "proto/standby_secrets.h"
#include "standby/transfer/channel.h"
#include "standby/transfer/compression.h"
#include "standby/transfer/pipeline.h"
#include "tests/unit/support/unit.h"

#define BATCH_BYTES (32u << 20)
#define ITEMS       100u

static const struct tls_traffic traffic = {.secret_size = TLS_TRAFFIC_SECRET_AES_128}; /* the same in both directions */

static void test_secrets_can_be_taken_only_once(void **state)
{
    struct tls_traffic taken;
    int wrapped = standby_secrets_wrap(dup(STDERR_FILENO), &traffic);
    assert_int_equal(close(standby_secrets_unwrap(dup(wrapped), &taken)), 0);
    assert_int_equal(taken.secret_size, traffic.secret_size);
    assert_int_equal(standby_secrets_unwrap(wrapped, &taken), DROVER_EMALFORMED);
}

static void test_a_program_that_ignores_the_secrets_cannot_send_plain_text(void **state)
{
    int pair[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
    int wrapped = standby_secrets_wrap(pair[0], &traffic);
    assert_int_equal(send(wrapped, "x", 1, MSG_NOSIGNAL), -1);
    assert_int_equal(close(wrapped), 0);
    assert_int_equal(read(pair[1], &(char){0}, 1), 0);
    assert_int_equal(close(pair[1]), 0);
}

static void test_a_channel_encrypts_times_out_and_refuses_a_replay(void **state)
{
    char text[] = "a block of a disk", wire[128], got[sizeof(text)];
    struct channel channel;
    int pair[2];
    if (!tls_socket_available()) {
        skip();
    }
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
    assert_int_equal(channel_open(standby_secrets_wrap(pair[0], &traffic), true, &channel), 0);
    channel.silence_ms = 1;
    assert_int_equal(channel_read_bytes(&channel, got, 1), DROVER_ECLOSED);
    assert_int_equal(channel_send_bytes(&channel, &(struct iovec){text, sizeof(text)}, 1), 0);
    size_t size = (size_t)read(pair[1], wire, sizeof(wire));
    assert_null(memmem(wire, size, text, sizeof(text)));
    assert_int_equal(write(pair[1], wire, size), size);
    assert_int_equal(channel_read_bytes(&channel, got, sizeof(got)), 0);
    assert_string_equal(got, text);
    assert_int_equal(write(pair[1], wire, size), size);
    assert_int_equal(channel_read_bytes(&channel, got, sizeof(got)), DROVER_ECLOSED);
    channel_close(&channel);
    assert_int_equal(close(pair[1]), 0);
}

struct items {
    unsigned held[PIPELINE_THREADS_MAX], inputs, outputs, failing;
    sem_t overtaken;
};

static int input(void *owner, unsigned thread, bool *ret_last)
{
    struct items *items = owner;
    items->held[thread] = items->inputs++;
    *ret_last = items->inputs == ITEMS;
    return 0;
}

/* The first item waits for the third. */
static int work(void *owner, unsigned thread)
{
    struct items *items = owner;
    unsigned item = items->held[thread];
    return item == 0                ? sem_wait(&items->overtaken)
           : item == 2              ? sem_post(&items->overtaken)
           : item == items->failing ? -EIO
                                    : 0;
}

static int output(void *owner, unsigned thread)
{
    struct items *items = owner;
    return items->held[thread] == items->outputs++ ? 0 : -EILSEQ;
}

static void test_a_pipeline_keeps_the_order_and_stops_at_a_failure(void **state)
{
    static const struct pipeline_ops ops = {input, work, output};
    for (unsigned failing = 1; failing <= ITEMS; failing += 33) {
        struct items items = {.failing = failing};
        assert_int_equal(sem_init(&items.overtaken, 0, 0), 0);
        assert_int_equal(pipeline_run(&ops, &items, PIPELINE_THREADS_MAX), failing < ITEMS ? -EIO : 0);
        assert_int_equal(items.outputs, failing);
    }
}

static uint64_t larger(uint64_t one, uint64_t other)
{
    return one > other ? one : other;
}

/* The average MB/s of 100 batches that compress to half, given the MB/s of each resource. */
static uint64_t simulate(struct compression *compression, uint64_t link, uint64_t compressor, uint64_t disk)
{
    uint64_t all_us = 0;
    for (unsigned i = 0; i < 100; i++) {
        uint64_t packed = 0;
        for (unsigned piece = 0; piece < 32; piece++) {
            packed += compression_next(compression) ? BATCH_BYTES / 32 : 0;
        }
        uint64_t cpu_us = packed / compressor + BATCH_BYTES / 4000;
        uint64_t send_us = larger(cpu_us, (BATCH_BYTES - packed / 2) / link),
                 total_us = larger(send_us, BATCH_BYTES / disk);
        compression_observe(compression,
                            &(struct compression_sample){BATCH_BYTES, total_us, .link_us = send_us - cpu_us,
                                                         .disk_us = total_us - send_us});
        all_us += total_us;
    }
    return UINT64_C(100) * BATCH_BYTES / all_us;
}

static void test_compression_follows_the_bottleneck(void **state)
{
    struct compression compression = {0};
    assert_in_range(simulate(&compression, 125, 500, 5000), 240, 250);
    assert_int_equal(simulate(&compression, 1250, 500, 150), 150);
    assert_int_equal(compression.share, 0);
    assert_int_equal(simulate(&compression, 5000, 500, 5000), 4000);
    assert_in_range(simulate(&compression, 1250, 1000, 5000), 1400, 2500); /* all would give 800, and none 1250 */
}

static void test_a_bandwidth_limit_turns_compression_off(void **state)
{
    const struct compression_sample sample = {1u << 18, 250000, .limit_us = 150000, .link_us = 90000};
    struct compression compression = {.share = 2};
    compression_observe(&compression, &sample);
    compression_observe(&compression, &sample);
    assert_int_equal(compression.share, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_secrets_can_be_taken_only_once),
        cmocka_unit_test(test_a_program_that_ignores_the_secrets_cannot_send_plain_text),
        cmocka_unit_test(test_a_channel_encrypts_times_out_and_refuses_a_replay),
        cmocka_unit_test(test_a_pipeline_keeps_the_order_and_stops_at_a_failure),
        cmocka_unit_test(test_compression_follows_the_bottleneck),
        cmocka_unit_test(test_a_bandwidth_limit_turns_compression_off),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
