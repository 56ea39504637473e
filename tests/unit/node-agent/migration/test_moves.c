/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Encrypted connections for moves that stand, by a relay and (where the kernel has it) by
 * the kernel: bytes arrive as they were sent, ends and cuts are passed on.
 *
 * With `kernel-tls` as its argument: only the cases that need the kernel's TLS, which
 * fail where it has none. The scenario migrate-encrypted of tests/lab runs it so, in a
 * host.
 */
#include "tests/unit/support/unit.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/tls/tls_socket.h"
#include "tests/unit/node-agent/migration/moves_fixture.h"

#define BULK_BYTES (24u * 1024u * 1024u)
#define BY(who) DROVER__MOVE_ENCRYPTION__MOVE_ENCRYPTION_##who

struct talker {
    int fd;
    struct tls_socket *tls; /* NULL: plain bytes */
    uint8_t seed;
    bool good;
};

static uint8_t byte_at(size_t at, uint8_t seed)
{
    return (uint8_t)((at >> 16) * 31 + at * 7 + seed);
}

static ssize_t talker_send(const struct talker *talker, void *data, size_t size)
{
    if (talker->tls == NULL) {
        return send(talker->fd, data, size, MSG_NOSIGNAL);
    }
    int rv = tls_socket_encrypt(talker->tls, &(struct iovec){data, size}, 1, &size);
    while (rv == 0 && (rv = tls_socket_flush(talker->tls)) == -EAGAIN) {
        rv = poll(&(struct pollfd){talker->fd, POLLOUT, 0}, 1, MOVES_WAIT_MS) - 1;
    }
    return rv == 0 ? (ssize_t)size : -1;
}

static ssize_t talker_receive(const struct talker *talker, void *data, size_t size)
{
    if (talker->tls == NULL) {
        return recv(talker->fd, data, size, 0);
    }
    const struct iovec iov = {data, size};
    int rv = 0;
    while (rv == 0 && (rv = tls_socket_receive(talker->tls, &iov, 1, &size)) == -EAGAIN) {
        rv = poll(&(struct pollfd){talker->fd, POLLIN, 0}, 1, MOVES_WAIT_MS) - 1;
    }
    return rv == 0 ? (ssize_t)size : -1;
}

static void *talk(void *owner)
{
    struct talker *talker = owner;
    uint8_t data[10007];
    for (size_t at = 0; at < BULK_BYTES;) {
        size_t size = sizeof(data) < BULK_BYTES - at ? sizeof(data) : BULK_BYTES - at;
        for (size_t i = 0; i < size; i++) {
            data[i] = byte_at(at + i, talker->seed);
        }
        ssize_t sent = talker_send(talker, data, size);
        if (sent <= 0) {
            return NULL;
        }
        at += (size_t)sent;
    }
    talker->good = true;
    return NULL;
}

static void *listen_to(void *owner)
{
    struct talker *talker = owner;
    static __thread uint8_t data[65536];
    size_t at = 0;
    while (at < BULK_BYTES) {
        size_t want = sizeof(data) < BULK_BYTES - at ? sizeof(data) : BULK_BYTES - at;
        ssize_t got = talker_receive(talker, data, want);
        if (got <= 0) {
            return NULL;
        }
        for (ssize_t i = 0; i < got; i++) {
            if (data[i] != byte_at(at + (size_t)i, talker->seed)) {
                return NULL;
            }
        }
        at += (size_t)got;
    }
    talker->good = true;
    return NULL;
}

static void both_ways(struct moves_fixture *f)
{
    struct tls_socket *tls[2] = {0};
    for (unsigned i = 0; i < 2; i++) {
        struct move_socket *socket = &f->hosts[i].socket;
        assert_int_equal(socket->traffic.secret_size != 0, socket->encryption == BY(VMM));
        assert_true(socket->encryption != BY(VMM) || tls_socket_create(socket->fd, &socket->traffic, &tls[i]) == 0);
    }
    struct talker talkers[4] = {
        {.fd = f->hosts[0].socket.fd, .tls = tls[0], .seed = 1},
        {.fd = f->hosts[1].socket.fd, .tls = tls[1], .seed = 1},
        {.fd = f->hosts[1].socket.fd, .tls = tls[1], .seed = 2},
        {.fd = f->hosts[0].socket.fd, .tls = tls[0], .seed = 2},
    };
    pthread_t threads[4];
    for (unsigned i = 0; i < 4; i++) {
        assert_int_equal(
            pthread_create(&threads[i], NULL, i % 2 == 0 ? talk : listen_to, &talkers[i]),
            0);
    }
    for (unsigned i = 0; i < 4; i++) {
        assert_int_equal(pthread_join(threads[i], NULL), 0);
    }
    for (unsigned i = 0; i < 4; i++) {
        assert_true(talkers[i].good);
    }
    tls_socket_free(tls[0]);
    tls_socket_free(tls[1]);
}

static void both_ways_by(struct moves_fixture *f, Drover__MoveEncryption source, Drover__MoveEncryption target)
{
    f->relay_only = source != BY(KERNEL) && target != BY(KERNEL);
    struct moves_host *one = moves_fixture_host(f, 1, &f->pki), *two = moves_fixture_host(f, 2, &f->pki);
    one->takes_secrets = source == BY(VMM);
    two->takes_secrets = target == BY(VMM);
    (void)moves_fixture_dial(one, two, 2);
    moves_fixture_run(f, &one->opened, 1, MOVES_WAIT_MS);
    moves_fixture_run(f, &two->arrived, 1, MOVES_WAIT_MS);
    assert_int_equal(one->socket.encryption, source);
    assert_int_equal(two->socket.encryption, target);
    assert_int_equal(one->socket.traffic.key_updates, two->takes_secrets);
    assert_int_equal(two->socket.traffic.key_updates, one->takes_secrets);
    moves_fixture_told(one, two);
    assert_int_equal(fcntl(one->socket.fd, F_SETFL, 0) | fcntl(two->socket.fd, F_SETFL, 0), 0);
    both_ways(f);
}

static void test_two_vmms_understand_each_other(void **state)
{
    both_ways_by(*state, BY(VMM), BY(VMM));
}

static void test_vmm_and_relay_understand_each_other(void **state)
{
    both_ways_by(*state, BY(VMM), BY(RELAY));
}

static void test_kernel_and_vmm_understand_each_other(void **state)
{
    both_ways_by(*state, BY(KERNEL), BY(VMM));
}

static void test_each_connection_has_fresh_secrets(void **state)
{
    struct moves_fixture *f = *state;
    struct moves_host *one = moves_fixture_host(f, 1, &f->pki), *two = moves_fixture_host(f, 2, &f->pki);
    struct tls_traffic seen[2];
    one->takes_secrets = two->takes_secrets = true;
    for (unsigned i = 0; i < 2; i++) {
        (void)moves_fixture_dial(one, two, 2);
        moves_fixture_run(f, &one->opened, i + 1, MOVES_WAIT_MS);
        moves_fixture_run(f, &two->arrived, i + 1, MOVES_WAIT_MS);
        seen[i] = one->socket.traffic;
        assert_int_equal(close(one->socket.fd) | close(two->socket.fd), 0);
        one->socket.fd = two->socket.fd = -1;
    }
    assert_memory_not_equal(seen[0].send.bytes, seen[0].receive.bytes, TLS_TRAFFIC_SECRET_AES_128);
    assert_memory_not_equal(seen[0].send.bytes, seen[1].send.bytes, TLS_TRAFFIC_SECRET_AES_128);
}

static void test_bytes_arrive_both_ways_through_relays(void **state)
{
    struct moves_fixture *f = *state;
    moves_fixture_connect(f);
    assert_int_equal(f->hosts[0].socket.encryption, BY(RELAY));
    assert_int_equal(f->hosts[1].socket.encryption, BY(RELAY));
    both_ways(f);
}

static bool kernel_has_tls(void)
{
    int fds[2] = {socket(AF_INET, SOCK_STREAM, 0), socket(AF_INET, SOCK_STREAM, 0)};
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof(address);
    assert_int_equal(bind(fds[0], (struct sockaddr *)&address, size), 0);
    assert_int_equal(listen(fds[0], 1), 0);
    assert_int_equal(getsockname(fds[0], (struct sockaddr *)&address, &size), 0);
    assert_int_equal(connect(fds[1], (struct sockaddr *)&address, size), 0);
    bool has = setsockopt(fds[1], IPPROTO_TCP, TCP_ULP, "tls", sizeof("tls")) == 0;
    (void)close(fds[0]);
    (void)close(fds[1]);
    return has;
}

static void test_bytes_arrive_both_ways_through_the_kernel(void **state)
{
    struct moves_fixture *f = *state;
    f->relay_only = false;
    moves_fixture_connect(f);
    assert_int_equal(f->hosts[0].socket.encryption, BY(KERNEL));
    assert_int_equal(f->hosts[1].socket.encryption, BY(KERNEL));
    both_ways(f);
    (void)close(f->hosts[1].socket.fd);
    f->hosts[1].socket.fd = -1;
    moves_fixture_ends(f->hosts[0].socket.fd);
}

static void test_kernel_and_relay_understand_each_other(void **state)
{
    struct moves_fixture *f = *state;
    struct moves_host *one = moves_fixture_host(f, 1, &f->pki);
    f->relay_only = false;
    struct moves_host *two = moves_fixture_host(f, 2, &f->pki);
    (void)moves_fixture_dial(one, two, 2);
    moves_fixture_run(f, &one->opened, 1, MOVES_WAIT_MS);
    moves_fixture_run(f, &two->arrived, 1, MOVES_WAIT_MS);
    assert_int_equal(one->socket.encryption, BY(RELAY));
    assert_int_equal(two->socket.encryption, BY(KERNEL));
    moves_fixture_told(one, two);
    int flags = fcntl(two->socket.fd, F_GETFL);
    assert_int_equal(fcntl(two->socket.fd, F_SETFL, flags & ~O_NONBLOCK), 0);
    both_ways(f);
    (void)close(one->socket.fd);
    one->socket.fd = -1;
    moves_fixture_ends(two->socket.fd);
}

static void test_last_words_arrive_before_the_end(void **state)
{
    struct moves_fixture *f = *state;
    moves_fixture_connect(f);
    struct moves_host *one = &f->hosts[0], *two = &f->hosts[1];
    char heard[8] = "";
    /* What the other side goes on to send must not cost it the words. */
    static const char waste[100000];
    assert_int_equal(send(one->socket.fd, waste, sizeof(waste), MSG_NOSIGNAL),
                     sizeof(waste));
    assert_int_equal(send(two->socket.fd, "refused", 7, MSG_NOSIGNAL), 7);
    (void)close(two->socket.fd);
    two->socket.fd = -1;
    assert_int_equal(recv(one->socket.fd, heard, 7, MSG_WAITALL), 7);
    assert_string_equal(heard, "refused");
    moves_fixture_ends(one->socket.fd);
}

static void test_half_an_end_is_passed_on_and_the_other_half_lives(void **state)
{
    struct moves_fixture *f = *state;
    moves_fixture_connect(f);
    struct moves_host *one = &f->hosts[0], *two = &f->hosts[1];
    char heard[4] = "";
    assert_int_equal(shutdown(one->socket.fd, SHUT_WR), 0);
    moves_fixture_ends(two->socket.fd);
    assert_int_equal(send(two->socket.fd, "yes", 3, MSG_NOSIGNAL), 3);
    assert_int_equal(recv(one->socket.fd, heard, 3, MSG_WAITALL), 3);
    assert_string_equal(heard, "yes");
}

static void test_idle_relay_costs_nothing(void **state)
{
    struct moves_fixture *f = *state;
    moves_fixture_connect(f);
    struct timespec before, after;
    assert_int_equal(clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &before), 0);
    (void)usleep(300000);
    assert_int_equal(shutdown(f->hosts[0].socket.fd, SHUT_WR), 0);
    (void)usleep(300000);
    assert_int_equal(clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &after), 0);
    long used_ms = (after.tv_sec - before.tv_sec) * 1000 +
                   (after.tv_nsec - before.tv_nsec) / 1000000;
    assert_true(used_ms < 100);
}

static void test_cut_relays_end_both_sides(void **state)
{
    struct moves_fixture *f = *state;
    moves_fixture_connect(f);
    moves_fixture_close(&f->hosts[0]);
    moves_fixture_ends(f->hosts[0].socket.fd);
    moves_fixture_ends(f->hosts[1].socket.fd);
    /* Closed already: only once more what the teardown does. */
    struct moves_host *one = &f->hosts[0];
    moves_fixture_run(f, &one->closed, 2, MOVES_WAIT_MS);
    assert_int_equal(one->closed, 2);
    moves_free(one->moves);
    peers_free(one->peers);
    tls_context_free(one->context);
    (void)close(one->socket.fd);
    f->hosts[0] = f->hosts[1];
    f->count = 1;
}

static void test_relays_of_a_replica_move_outlast_a_stalled_disk(void **state)
{
    struct moves_fixture *f = *state;
    struct moves_host *one = moves_fixture_host(f, 1, &f->pki), *two = moves_fixture_host(f, 2, &f->pki);
    unsigned patient_count = 0;
    one->replica_move = 5;
    (void)moves_fixture_dial(one, two, 2);
    moves_fixture_run(f, &one->opened, 1, MOVES_WAIT_MS);
    moves_fixture_run(f, &two->arrived, 1, MOVES_WAIT_MS);
    for (int fd = 0; fd < 1024; fd++) { /* the relays do not show their sockets */
        int timeout_ms = 0;
        socklen_t size = sizeof(timeout_ms);
        patient_count += getsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout_ms, &size) == 0 && timeout_ms >= 60000;
    }
    assert_int_equal(patient_count, 2);
}

#define TEST(name)                                                                       \
    cmocka_unit_test_setup_teardown(name, moves_fixture_setup, moves_fixture_teardown)

int main(int argc, char **argv)
{
    const struct CMUnitTest moves[] = {
        TEST(test_two_vmms_understand_each_other),
        TEST(test_vmm_and_relay_understand_each_other),
        TEST(test_each_connection_has_fresh_secrets),
        TEST(test_bytes_arrive_both_ways_through_relays),
        TEST(test_last_words_arrive_before_the_end),
        TEST(test_half_an_end_is_passed_on_and_the_other_half_lives),
        TEST(test_idle_relay_costs_nothing),
        TEST(test_cut_relays_end_both_sides),
        TEST(test_relays_of_a_replica_move_outlast_a_stalled_disk),
    };
    const struct CMUnitTest moves_by_kernel[] = {
        TEST(test_bytes_arrive_both_ways_through_the_kernel),
        TEST(test_kernel_and_relay_understand_each_other),
        TEST(test_kernel_and_vmm_understand_each_other),
    };
    bool only_kernel = argc == 2 && strcmp(argv[1], "kernel-tls") == 0;
    int failures = only_kernel ? 0 : cmocka_run_group_tests(moves, NULL, NULL);
    if (only_kernel || kernel_has_tls()) {
        failures += cmocka_run_group_tests(moves_by_kernel, NULL, NULL);
    } else {
        printf("No TLS in this kernel (modprobe tls): the cases that need it run in a "
               "host of the lab, by tests/lab/run migrate-encrypted.\n");
    }
    return failures;
}
