/* SPDX-License-Identifier: Apache-2.0 */
/* base/tls/tls_socket.h continues the client's end of a connection, and OpenSSL's own TLS is the server. */
#include "tests/unit/support/unit.h"

#include <errno.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/err.h"
#include "base/read_guard.h"
#include "base/tls/tls_socket.h"
#include "node-agent/peers/tls/tls_secrets.h"

#define AES_128    "TLS_AES_128_GCM_SHA256"
#define AES_256    "TLS_AES_256_GCM_SHA384"
#define DATA_BYTES 70000u

struct pair {
    int fds[2];
    struct tls_socket *ours;
    SSL *theirs;
    unsigned updates_received; /* by OpenSSL */
    uint8_t sent[DATA_BYTES], received[DATA_BYTES];
};

static void on_secret(const SSL *ssl, const char *line)
{
    tls_secrets_take_line(SSL_CTX_get_app_data(SSL_get_SSL_CTX(ssl)), line);
}

static void on_message(int is_sent, int version, int type, const void *data, size_t size, SSL *ssl, void *pair)
{
    ((struct pair *)pair)->updates_received +=
        !is_sent && type == SSL3_RT_HANDSHAKE && *(const uint8_t *)data == SSL3_MT_KEY_UPDATE;
}

static SSL_CTX *context_create(const char *suite, struct tls_secrets *secrets)
{
    SSL_CTX *context = SSL_CTX_new(TLS_method());
    EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
    X509 *certificate = X509_new();
    assert_true(X509_gmtime_adj(X509_getm_notBefore(certificate), 0) &&
                X509_gmtime_adj(X509_getm_notAfter(certificate), 0));
    assert_true(X509_set_pubkey(certificate, key) && X509_sign(certificate, key, NULL));
    assert_true(SSL_CTX_use_certificate(context, certificate) && SSL_CTX_use_PrivateKey(context, key));
    assert_true(SSL_CTX_set_ciphersuites(context, suite) && SSL_CTX_set_num_tickets(context, 0) &&
                SSL_CTX_set_app_data(context, secrets));
    SSL_CTX_set_keylog_callback(context, on_secret);
    X509_free(certificate);
    EVP_PKEY_free(key);
    return context;
}

static void pair_open(struct pair *pair, const char *suite, bool key_updates)
{
    struct tls_secrets secrets = {0};
    SSL_CTX *context = context_create(suite, &secrets);
    SSL *client = SSL_new(context);
    *pair = (struct pair){.theirs = SSL_new(context)};
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair->fds), 0);
    assert_true(SSL_set_fd(client, pair->fds[0]) && SSL_set_fd(pair->theirs, pair->fds[1]));
    assert_true(SSL_connect(client) < 0 && SSL_accept(pair->theirs) < 0);
    assert_true(SSL_connect(client) == 1 && SSL_accept(pair->theirs) == 1);
    SSL_CTX_set_keylog_callback(context, NULL);
    SSL_set_msg_callback(pair->theirs, on_message);
    SSL_set_msg_callback_arg(pair->theirs, pair);
    SSL_free(client);
    SSL_CTX_free(context);
    struct tls_traffic traffic = {.secret_size = (uint32_t)secrets.client_size, .key_updates = key_updates};
    memcpy(traffic.send.bytes, secrets.client, secrets.client_size);
    memcpy(traffic.receive.bytes, secrets.server, secrets.server_size);
    assert_int_equal(tls_socket_create(pair->fds[0], &traffic, &pair->ours), 0);
    assert_memory_equal(traffic.send.bytes, pair->received, sizeof(traffic.send.bytes)); /* wiped */
    for (size_t i = 0; i < DATA_BYTES; i++) {
        pair->sent[i] = (uint8_t)(i * 7 + i / 251);
    }
}

static void pair_close(struct pair *pair)
{
    tls_socket_free(pair->ours);
    SSL_free(pair->theirs);
    assert_int_equal(close(pair->fds[0]) | close(pair->fds[1]), 0);
}

static void send_to_openssl(struct pair *pair, size_t size)
{
    const struct iovec iov[] = {{pair->sent, size / 3}, {NULL, 0}, {pair->sent + size / 3, size - size / 3}};
    size_t part = 0;
    assert_int_equal(tls_socket_encrypt(pair->ours, iov, 3, &part), 0);
    assert_int_equal(part, size);
    assert_int_equal(tls_socket_flush(pair->ours), 0);
    for (size_t done = 0; done < size; done += part) {
        assert_true(SSL_read_ex(pair->theirs, pair->received + done, size - done, &part));
    }
}

/* `room`: for each call of ours. */
static void exchange(struct pair *pair, size_t size, size_t room)
{
    size_t part = 0;
    memset(pair->received, 0xff, size);
    assert_true(SSL_write_ex(pair->theirs, pair->sent, size, &part));
    for (size_t done = 0; done < size; done += part) {
        size_t left = size - done < room ? size - done : room;
        const struct iovec iov[] = {{pair->received + done, left / 2},
                                    {pair->received + done + left / 2, left - left / 2}};
        assert_int_equal(tls_socket_receive(pair->ours, iov, 2, &part), 0);
    }
    assert_memory_equal(pair->received, pair->sent, size);
    memset(pair->received, 0xff, size);
    send_to_openssl(pair, size);
    assert_memory_equal(pair->received, pair->sent, size);
}

static int receive(struct pair *pair)
{
    return tls_socket_receive(pair->ours, &(struct iovec){pair->received, DATA_BYTES}, 1, &(size_t){0});
}

static void test_all_sizes_cross_with_both_ciphers_and_with_padding(void **state)
{
    static const size_t sizes[] = {1, 15, 16, 17, 4096, 16383, 16384, 16385, 49152, DATA_BYTES};
    for (unsigned variant = 0; variant < 4; variant++) {
        struct pair pair;
        pair_open(&pair, variant % 2 == 0 ? AES_128 : AES_256, true);
        assert_true(SSL_set_block_padding(pair.theirs, variant < 2 ? 0 : 512));
        for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
            exchange(&pair, sizes[i], DATA_BYTES);
            exchange(&pair, sizes[i], 1001);
        }
        assert_int_equal(receive(&pair), -EAGAIN);
        assert_int_equal(SSL_shutdown(pair.theirs), 0);
        assert_int_equal(receive(&pair), DROVER_ECLOSED);
        pair_close(&pair);
    }
}

static void test_key_updates_of_openssl_are_followed_and_answered(void **state)
{
    struct pair pair;
    pair_open(&pair, AES_256, true);
    for (unsigned i = 1; i <= 6; i++) {
        assert_true(SSL_key_update(pair.theirs, i % 2 == 0 ? SSL_KEY_UPDATE_REQUESTED : SSL_KEY_UPDATE_NOT_REQUESTED));
        exchange(&pair, 100, 3 * i);
        assert_int_equal(pair.updates_received, i / 2);
    }
    pair_close(&pair);
}

static void test_keys_change_at_the_limit_only_if_the_peer_allows_it(void **state)
{
    for (unsigned allowed = 0; allowed < 2; allowed++) {
        struct pair pair;
        pair_open(&pair, AES_128, allowed);
        for (unsigned i = 0; i < TLS_SOCKET_RECORDS_PER_KEY; i++) {
            send_to_openssl(&pair, 1);
        }
        assert_int_equal(pair.updates_received, 0);
        exchange(&pair, DATA_BYTES, DATA_BYTES);
        exchange(&pair, DATA_BYTES, DATA_BYTES);
        assert_int_equal(pair.updates_received, allowed);
        pair_close(&pair);
    }
}

static void test_a_replayed_record_ends_the_connection(void **state)
{
    struct pair pair;
    uint8_t record[100];
    pair_open(&pair, AES_128, true);
    assert_int_equal(SSL_write(pair.theirs, "go", 2), 2);
    ssize_t size = recv(pair.fds[0], record, sizeof(record), MSG_PEEK);
    assert_int_equal(receive(&pair), 0);
    assert_int_equal(send(pair.fds[1], record, (size_t)size, 0), size);
    assert_int_equal(receive(&pair), -EBADMSG);
    assert_true(SSL_write(pair.theirs, "a", 1) == 1 && SSL_write(pair.theirs, "b", 1) == 1);
    assert_int_equal(receive(&pair), -EBADMSG);
    pair_close(&pair);
}

struct writer {
    volatile uint8_t *data;
    atomic_uint passes;
    atomic_bool stop;
};

__attribute__((no_sanitize_thread)) static void *writer_main(void *owner)
{
    struct writer *writer = owner;
    while (!atomic_load(&writer->stop)) {
        for (size_t i = 0; i < DATA_BYTES; i += 16) {
            writer->data[i]++;
        }
        atomic_fetch_add(&writer->passes, 1);
    }
    return NULL;
}

static void test_a_racing_writer_breaks_no_record(void **state)
{
    struct pair pair;
    struct writer writer = {.data = pair.sent};
    pthread_t thread;
    pair_open(&pair, AES_128, true);
    assert_int_equal(pthread_create(&thread, NULL, writer_main, &writer), 0);
    for (unsigned i = 0; i < 5000 || atomic_load(&writer.passes) < 5000; i++) {
        size_t size = i % 2 == 0 ? DATA_BYTES - i % 1000 : 2 + i % 1000; /* short ends take other code in the library */
        send_to_openssl(&pair, size);
        assert_int_equal(pair.received[(size - 2) | 1], pair.sent[(size - 2) | 1]);
    }
    atomic_store(&writer.stop, true);
    assert_int_equal(pthread_join(thread, NULL), 0);
    pair_close(&pair);
}

static void on_bus_error(int number)
{
    read_guard_abort();
    abort();
}

/* A page beyond the end of its file raises SIGBUS, as a poisoned one does. */
static void test_a_poisoned_page_ends_all_sending(void **state)
{
    struct pair pair;
    size_t taken = 0;
    int fd = memfd_create("poison", MFD_CLOEXEC);
    const struct iovec iov[] = {{pair.sent, 20000}, {mmap(NULL, 4096, PROT_READ, MAP_SHARED, fd, 0), 4096}};
    pair_open(&pair, AES_128, true);
    assert_int_equal(sigaction(SIGBUS, &(struct sigaction){.sa_handler = on_bus_error, .sa_flags = SA_NODEFER}, NULL),
                     0);
    assert_int_equal(tls_socket_encrypt(pair.ours, iov, 2, &taken), -EHWPOISON);
    assert_int_equal(tls_socket_flush(pair.ours), -EHWPOISON);
    assert_int_equal(tls_socket_encrypt(pair.ours, iov, 1, &taken), -EHWPOISON);
    assert_false(tls_socket_batch_begun(pair.ours));
    assert_int_equal(munmap(iov[1].iov_base, 4096) | close(fd), 0);
    pair_close(&pair);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_all_sizes_cross_with_both_ciphers_and_with_padding),
        cmocka_unit_test(test_key_updates_of_openssl_are_followed_and_answered),
        cmocka_unit_test(test_keys_change_at_the_limit_only_if_the_peer_allows_it),
        cmocka_unit_test(test_a_replayed_record_ends_the_connection),
        cmocka_unit_test(test_a_racing_writer_breaks_no_record),
        cmocka_unit_test(test_a_poisoned_page_ends_all_sending),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
