/* SPDX-License-Identifier: Apache-2.0 */
/* The NBD server behind `drover-vmm image fill`, with the real qemu-img and with damaged requests. */
#include "tests/unit/support/unit.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/err.h"
#include "base/write_through.h"
#include "vmm/storage/image_sink.h"

#define QEMU_IMG   "/usr/bin/qemu-img"
#define CHUNK      ((size_t)65536)
#define SIZE       (300 * CHUNK) /* more than one batch */
#define SMALL      4096u
#define OLD        0xee
#define REQUEST    28u
#define DATA       4u
#define FUZZ_COUNT 2000u

/* Writes "data" at 1024, and disconnects. */
static const uint8_t conversation[2 * REQUEST + DATA] = {
    0x25, 0x60, 0x95, 0x13, [7] = 1, [22] = 4, [27] = DATA, 'd', 'a', 't', 'a', 0x25, 0x60, 0x95, 0x13, [39] = 2};

static int file_of(const uint8_t *data, size_t size)
{
    int fd = memfd_create("file", 0);
    assert_int_equal(pwrite(fd, data, size, 0), size);
    return fd;
}

static int convert(int source, struct write_through *target)
{
    char path[32], options[64];
    int pair[2], status = 0;
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", source);
    (void)snprintf(options, sizeof(options), "driver=nbd,server.type=fd,server.str=%d", pair[1]);
    pid_t pid = fork();
    if (pid == 0) {
        (void)close(pair[0]);
        (void)execl(QEMU_IMG, QEMU_IMG, "convert", "-f", "raw", path, "-n", "--target-is-zero", "-S", "64k",
                    "--target-image-opts", options, NULL);
        _exit(127);
    }
    assert_int_equal(close(pair[1]), 0);
    int result = image_sink_serve(pair[0], target, SIZE);
    assert_int_equal(close(pair[0]), 0);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
    return result;
}

static void test_qemu_img_fills_all_but_the_chunks_of_zeros(void **state)
{
    static uint8_t image[SIZE], found[SIZE];
    struct write_through target;
    if (access(QEMU_IMG, X_OK) != 0) {
        skip();
    }
    for (size_t i = 0; i < SIZE; i++) {
        image[i] = i / CHUNK == 80 ? 0 : (uint8_t)(i % 251);
    }
    memset(found, OLD, SIZE);
    int source = file_of(image, SIZE), device = file_of(found, SIZE);
    write_through_init_known(&target, device, 512);

    assert_int_equal(convert(source, &target), 0);
    memset(image + 80 * CHUNK, OLD, CHUNK);
    assert_int_equal(pread(device, found, SIZE, 0), SIZE);
    assert_memory_equal(found, image, SIZE);
    write_through_done(&target);
    assert_int_equal(close(source) | close(device), 0);
}

static int serve(const uint8_t *requests, size_t size, int fd)
{
    struct write_through target;
    int pair[2];
    write_through_init_known(&target, fd, 0);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
    assert_int_equal(write(pair[1], requests, size), size);
    assert_int_equal(shutdown(pair[1], SHUT_WR), 0);
    int result = image_sink_serve(pair[0], &target, SMALL);
    assert_int_equal(close(pair[0]) | close(pair[1]), 0);
    return result;
}

static void test_only_a_complete_and_written_conversation_succeeds(void **state)
{
    char found[DATA];
    int fd = file_of(conversation, 0);
    for (size_t size = 0; size < sizeof(conversation); size++) {
        assert_int_equal(serve(conversation, size, fd), DROVER_ECLOSED);
    }
    assert_int_equal(serve(conversation, sizeof(conversation), -1), -EBADF);
    assert_int_equal(serve(conversation, sizeof(conversation), fd), 0);
    assert_int_equal(pread(fd, found, DATA, 1024), DATA);
    assert_memory_equal(found, "data", DATA);
    assert_int_equal(close(fd), 0);
}

static void test_damaged_requests_write_nothing_beyond_the_end(void **state)
{
    uint8_t requests[sizeof(conversation)];
    uint64_t random = 1;
    unsigned refused = 0;
    int fd = file_of(conversation, 0);
    for (unsigned i = 0; i < FUZZ_COUNT; i++) {
        memcpy(requests, conversation, sizeof(requests));
        for (unsigned k = 0; k <= i % 3; k++) {
            random = random * UINT64_C(6364136223846793005) + 1442695040888963407u;
            requests[(random >> 32) % sizeof(requests)] = (uint8_t)(random >> 56);
        }
        refused += serve(requests, sizeof(requests), fd) == DROVER_EMALFORMED;
    }
    assert_true(refused > 0);
    assert_true(lseek(fd, 0, SEEK_END) <= SMALL);
    assert_int_equal(close(fd), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_qemu_img_fills_all_but_the_chunks_of_zeros),
        cmocka_unit_test(test_only_a_complete_and_written_conversation_succeeds),
        cmocka_unit_test(test_damaged_requests_write_nothing_beyond_the_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
