/* SPDX-License-Identifier: Apache-2.0 */
/* The NBD client against a recorded, a truncated and a damaged server. tests/kvm/cases_keep.py has the real one. */
#include "tests/unit/support/unit.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/nbd_reader.h"

#define FUZZ_COUNT 5000u
#define ERROR_AT   35u
#define COOKIE_AT  36u

static const char server[] = "NBDMAGICIHAVEOPT\0\3"
                             "\0\0\1\0\0\0\0\0\0\3"
                             "\x67\x44\x66\x98\0\0\0\0\0\0\0\0\0\0\0\0"
                             "data";
#define SERVER_SIZE (sizeof(server) - 1)

struct result {
    uint64_t size_bytes;
    uint8_t data[4], guard;
};

static int converse(const char *said, size_t size, struct result *ret_result)
{
    int pair[2];
    *ret_result = (struct result){0};
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
    assert_int_equal(write(pair[1], said, size), size);
    assert_int_equal(shutdown(pair[1], SHUT_WR), 0);
    int rv = nbd_reader_open(pair[0], 0, &ret_result->size_bytes);
    rv = rv != 0 ? rv : nbd_reader_read(pair[0], ret_result->data, sizeof(ret_result->data), 0);
    assert_int_equal(close(pair[0]) | close(pair[1]), 0);
    assert_int_equal(ret_result->guard, 0);
    return rv;
}

static void test_only_a_whole_reply_is_data(void **state)
{
    struct result result;
    for (size_t size = 0; size < SERVER_SIZE; size++) {
        assert_int_equal(converse(server, size, &result), -EPIPE);
    }
    assert_int_equal(converse(server, SERVER_SIZE, &result), 0);
    assert_int_equal(result.size_bytes, UINT64_C(1) << 40);
    assert_memory_equal(result.data, "data", 4);
}

static void test_damaged_replies(void **state)
{
    uint64_t random = 1;
    for (unsigned i = 0; i < FUZZ_COUNT; i++) {
        char said[SERVER_SIZE];
        struct result result;
        memcpy(said, server, SERVER_SIZE);
        for (unsigned k = 0; k <= i % 3; k++) {
            random = random * UINT64_C(6364136223846793005) + 1442695040888963407u;
            said[(random >> 32) % SERVER_SIZE] = (char)(random >> 56);
        }
        int rv = converse(said, SERVER_SIZE, &result);
        assert_true(rv == 0 ? said[0] == 'N' && said[ERROR_AT] == 0 && said[COOKIE_AT] == 0
                            : rv == -EPROTO || rv == -EIO);
    }
}

/* A disk of 768 bytes, whose second third reads as zeros. */
#define OPTION_REPLY "\0\3\xe8\x89\x04\x55\x65\xa9\0\0\0"
static const char map_server[] = "NBDMAGICIHAVEOPT\0\3" OPTION_REPLY "\10\0\0\0\1\0\0\0\0" OPTION_REPLY
                                 "\12\0\0\0\4\0\0\0\23\0\0\0\0base:allocation" OPTION_REPLY "\12\0\0\0\1\0\0\0\0"
                                 "\0\0\0\0\0\0\3\0\0\3"
                                 "\x66\x8e\x33\xef\0\1\0\5\0\0\0\0\0\0\0\0\0\0\0\34\0\0\0\0"
                                 "\0\0\1\0\0\0\0\0\0\0\1\0\0\0\0\3\0\0\1\0\0\0\0\1";
#define MAP_SIZE   (sizeof(map_server) - 1)
#define DISK_BYTES 768u

struct map {
    uint64_t end, data_bytes;
};

static int on_range(void *owner, uint64_t begin, uint64_t end)
{
    struct map *map = owner;
    assert_true(map->end <= begin && begin < end && end <= DISK_BYTES);
    *map = (struct map){end, map->data_bytes + end - begin};
    return 0;
}

/* Returns the bytes of data. */
static int read_map(const char *said, size_t size)
{
    struct map map = {0};
    int pair[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
    assert_int_equal(write(pair[1], said, size), size);
    assert_int_equal(shutdown(pair[1], SHUT_WR), 0);
    int rv = nbd_reader_map(pair[0], 0, DISK_BYTES, on_range, &map);
    assert_int_equal(close(pair[0]) | close(pair[1]), 0);
    return rv != 0 ? rv : (int)map.data_bytes;
}

static void test_a_map_is_complete_and_in_order_or_an_error(void **state)
{
    unsigned seed = 1;
    assert_int_equal(read_map(map_server, MAP_SIZE), 512);
    for (size_t size = 0; size < MAP_SIZE; size++) {
        assert_int_equal(read_map(map_server, size), -EPIPE);
    }
    for (unsigned i = 0; i < FUZZ_COUNT; i++) {
        char said[MAP_SIZE];
        memcpy(said, map_server, MAP_SIZE);
        for (unsigned k = 0; k <= i % 3; k++) {
            size_t at = (size_t)rand_r(&seed) % MAP_SIZE;
            said[at] = (char)rand_r(&seed);
        }
        int rv = read_map(said, MAP_SIZE);
        assert_true(rv >= 0 || rv == -EPROTO || rv == -EPIPE);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_a_whole_reply_is_data),
        cmocka_unit_test(test_damaged_replies),
        cmocka_unit_test(test_a_map_is_complete_and_in_order_or_an_error),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
