/* SPDX-License-Identifier: Apache-2.0 */
/*
 * TLS records from a peer that has the keys, over a network that splits and damages them. The receiver must deliver
 * exactly the data of the valid records before the first invalid one.
 *
 *     fuzz_tls_socket [ITERATIONS [SEED]]     (or libFuzzer: tests/fuzz/run SECONDS fuzz_tls_socket)
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"
#include "base/tls/tls_cipher.h"
#include "base/tls/tls_socket.h"
#include "tests/fuzz/fuzz_input.h"

#define ITERATIONS  3000u
#define INNER_MAX   16385u /* content, type and padding */
#define INNER_BYTES (INNER_MAX + 512u)
#define HANDSHAKE   22
#define DATA        23

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct target {
    int fds[2];
    struct tls_cipher *peer;
    struct tls_socket *socket;
    bool is_broken; /* an invalid record was sent */
    uint8_t inner[INNER_BYTES];
    size_t expected, delivered; /* of `inner` */
};

/* Fills `inner`, and returns its size. */
static size_t inner_make(struct target *target, struct input *input, bool *ret_is_update)
{
    uint64_t kind = take(input, 1);
    size_t size = take(input, 2);
    size = kind % 4 == 0 ? INNER_MAX - size % 8 : size % (kind % 4 == 1 ? INNER_MAX : 40);
    size_t padding = kind % 5 == 0 ? take(input, 1) : 0;
    uint8_t type = kind < 250 ? DATA : (uint8_t)(20 + take(input, 1) % 5);
    for (size_t i = 0; i < size; i++) {
        target->inner[i] = (uint8_t)(i * kind);
    }
    *ret_is_update = kind % 7 == 6;
    if (*ret_is_update) {
        const uint8_t update[] = {24, 0, 0, 1, (uint8_t)(take(input, 1) / 120)};
        memcpy(target->inner, update, sizeof(update));
        size = sizeof(update);
        type = HANDSHAKE;
    }
    memset(target->inner + size, 0, 1 + padding);
    target->inner[size] = type;
    target->expected = type == DATA ? size : 0;
    target->delivered = 0;
    target->is_broken |= size + 1 + padding > INNER_MAX || (*ret_is_update ? target->inner[4] > 1 : type != DATA);
    return size + 1 + padding;
}

/* The library's stores are invisible to the sanitizer, so a canary follows each entry. */
static void receive_all(struct target *target, size_t room)
{
    static uint8_t first[INNER_BYTES + 1], second[INNER_BYTES + 1];
    const struct iovec iov[] = {{first, room / 3}, {second, room - room / 3}};
    for (int rv = 0; rv == 0;) {
        size_t size = 0;
        first[iov[0].iov_len] = second[iov[1].iov_len] = 0xa5;
        rv = tls_socket_receive(target->socket, iov, 2, &size);
        CHECK(first[iov[0].iov_len] == 0xa5 && second[iov[1].iov_len] == 0xa5);
        CHECK(rv == -EAGAIN || (rv != 0) == target->is_broken);
        if (rv == 0) {
            CHECK(size > 0 && size <= room && size <= target->expected - target->delivered);
            memcpy(first + iov[0].iov_len, second, iov[1].iov_len);
            CHECK(memcmp(first, target->inner + target->delivered, size) == 0);
            target->delivered += size;
        }
    }
}

static void record_try(struct target *target, struct input *input)
{
    bool is_update = false;
    size_t size = inner_make(target, input, &is_update);
    size_t length = size + TLS_TAG_SIZE;
    size_t whole = TLS_HEADER_SIZE + length;
    uint8_t record[TLS_HEADER_SIZE + INNER_BYTES + TLS_TAG_SIZE] = {DATA, 3, 3, (uint8_t)(length >> 8),
                                                                    (uint8_t)length};
    tls_cipher_begin(target->peer, record);
    tls_cipher_add(target->peer, record + TLS_HEADER_SIZE, target->inner, size);
    tls_cipher_sign(target->peer, record + TLS_HEADER_SIZE + size);
    if (is_update) {
        tls_cipher_update_key(target->peer);
    }
    uint64_t damage = take(input, 1);
    if (damage >= 232) {
        record[take(input, 2) % whole] ^= (uint8_t)(1u << damage % 8);
        target->is_broken = true;
    }
    size_t split = take(input, 2) % whole;
    size_t room = 1 + take(input, 2) % INNER_BYTES;
    CHECK(send(target->fds[1], record, split, 0) == (ssize_t)split);
    receive_all(target, room);
    CHECK(target->delivered == 0);
    CHECK(send(target->fds[1], record + split, whole - split, 0) == (ssize_t)(whole - split));
    receive_all(target, room);
    CHECK(target->is_broken || target->delivered == target->expected);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct input input = {.data = data, .size = size};
    struct target target = {0};
    struct tls_traffic traffic = {.secret_size = take(&input, 1) % 2 == 0 ? TLS_TRAFFIC_SECRET_AES_128
                                                                          : TLS_TRAFFIC_SECRET_AES_256};
    traffic.send.records = traffic.receive.records = take(&input, 4);
    CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, target.fds) == 0);
    CHECK(tls_cipher_create(&traffic, TLS_CIPHER_ENCRYPT, &target.peer) == 0);
    CHECK(tls_socket_create(target.fds[0], &traffic, &target.socket) == 0);
    for (unsigned broken = 0; input.size > 0 && broken < 3; broken += target.is_broken) {
        record_try(&target, &input);
    }
    tls_socket_free(target.socket);
    tls_cipher_free(target.peer);
    CHECK(close(target.fds[0]) == 0 && close(target.fds[1]) == 0);
    return 0;
}

#ifndef LIBFUZZER
int main(int argc, char **argv)
{
    unsigned long iterations = argc > 1 ? strtoul(argv[1], NULL, 10) : ITERATIONS;
    uint64_t random = argc > 2 ? strtoull(argv[2], NULL, 10) : 1;
    for (unsigned long i = 0; i < iterations; i++) {
        uint8_t data[256];
        for (size_t at = 0; at < sizeof(data); at++) {
            random = random * UINT64_C(6364136223846793005) + 1;
            data[at] = (uint8_t)(random >> 56);
        }
        (void)LLVMFuzzerTestOneInput(data, sizeof(data)); /* always 0 */
    }
    return 0;
}
#endif
