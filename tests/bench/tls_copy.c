/* SPDX-License-Identifier: Apache-2.0 */
/*
 * usage: tls_copy MIB STREAMS
 *
 * The least that an encrypted migration does: sends that much memory over TLS 1.3 on the loopback into fresh memory of
 * the kind that guests have. Prints a line when its memory is filled, begins at the end of its input, and prints the
 * figures as JSON. No certificate is verified, as both ends are this process.
 */
#include <arpa/inet.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

#include <openssl/ssl.h>

#include "base/check.h"
#include "base/clock.h"

#define MIB          (UINT64_C(1) << 20)
#define STREAMS_MAX  8u
#define BUFFER_BYTES (132L * 1024) /* eight records for each system call, as the relay has it */

struct end {
    SSL *ssl;
    uint8_t *memory;
    uint64_t size_bytes;
    pthread_t thread;
};

static uint8_t *memory_make(uint64_t size_bytes)
{
    int fd = memfd_create("tls-copy", MFD_CLOEXEC);
    CHECK(fd >= 0 && ftruncate(fd, (off_t)size_bytes) == 0);
    uint8_t *memory = mmap(NULL, size_bytes, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    CHECK(memory != MAP_FAILED && close(fd) == 0);
    (void)madvise(memory, size_bytes, MADV_HUGEPAGE); /* where the host allows it */
    return memory;
}

static SSL_CTX *context_make(void)
{
    SSL_CTX *context = SSL_CTX_new(TLS_method());
    EVP_PKEY *key = EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
    X509 *certificate = X509_new();
    CHECK(context != NULL && key != NULL && certificate != NULL);
    CHECK(X509_gmtime_adj(X509_getm_notBefore(certificate), 0) != NULL);
    CHECK(X509_gmtime_adj(X509_getm_notAfter(certificate), 0) != NULL);
    CHECK(X509_set_pubkey(certificate, key) == 1 && X509_sign(certificate, key, NULL) > 0);
    CHECK(SSL_CTX_use_certificate(context, certificate) == 1 && SSL_CTX_use_PrivateKey(context, key) == 1);
    CHECK(SSL_CTX_set_ciphersuites(context, "TLS_AES_128_GCM_SHA256") == 1 && SSL_CTX_set_num_tickets(context, 0) == 1);
    X509_free(certificate);
    EVP_PKEY_free(key);
    return context;
}

static SSL *connection_make(SSL_CTX *context, int fd)
{
    SSL *ssl = SSL_new(context);
    BIO *buffer = BIO_new(BIO_f_buffer());
    BIO *socket = BIO_new_socket(fd, BIO_CLOSE);
    CHECK(fd >= 0 && ssl != NULL && buffer != NULL && socket != NULL && BIO_set_buffer_size(buffer, BUFFER_BYTES) == 1);
    SSL_set_bio(ssl, BIO_push(buffer, socket), buffer);
    return ssl;
}

static void pair_connect(SSL_CTX *context, struct end *sender, struct end *receiver)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof(address);
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    CHECK(listener >= 0 && fd >= 0 && bind(listener, (struct sockaddr *)&address, size) == 0);
    CHECK(listen(listener, 1) == 0 && getsockname(listener, (struct sockaddr *)&address, &size) == 0);
    CHECK(connect(fd, (struct sockaddr *)&address, size) == 0);
    sender->ssl = connection_make(context, fd);
    receiver->ssl = connection_make(context, accept(listener, NULL, NULL));
    CHECK(close(listener) == 0);
}

static void *send_main(void *owner)
{
    struct end *end = owner;
    size_t sent = 0;
    CHECK(SSL_connect(end->ssl) == 1 && SSL_write_ex(end->ssl, end->memory, end->size_bytes, &sent) == 1);
    CHECK(BIO_flush(SSL_get_wbio(end->ssl)) > 0);
    return NULL;
}

static void *receive_main(void *owner)
{
    struct end *end = owner;
    CHECK(SSL_accept(end->ssl) == 1);
    for (size_t at = 0, got = 0; at < end->size_bytes; at += got) {
        CHECK(SSL_read_ex(end->ssl, end->memory + at, end->size_bytes - at, &got) == 1);
    }
    return NULL;
}

int main(int argc, char **argv)
{
    uint64_t size_bytes = argc == 3 ? strtoull(argv[1], NULL, 10) * MIB : 0;
    uint64_t streams = argc == 3 ? strtoull(argv[2], NULL, 10) : 0;
    if (size_bytes == 0 || streams == 0 || streams > STREAMS_MAX || size_bytes % streams != 0) {
        (void)fprintf(stderr, "usage: tls_copy MIB STREAMS (1, 2, 4 or 8)\n");
        return 2;
    }
    struct end ends[2 * STREAMS_MAX];
    uint8_t *from = memory_make(size_bytes);
    uint8_t *to = memory_make(size_bytes);
    SSL_CTX *context = context_make();
    memset(from, 'x', size_bytes);
    for (uint64_t i = 0, part = size_bytes / streams; i < streams; i++) {
        ends[2 * i] = (struct end){.memory = from + i * part, .size_bytes = part};
        ends[2 * i + 1] = (struct end){.memory = to + i * part, .size_bytes = part};
        pair_connect(context, &ends[2 * i], &ends[2 * i + 1]);
    }
    CHECK(puts("filled") >= 0 && fflush(stdout) == 0);
    while (getchar() != EOF) {
    }
    uint64_t start_ns = clock_now_ns();
    clock_t start_cpu = clock();
    for (uint64_t i = 0; i < 2 * streams; i++) {
        CHECK(pthread_create(&ends[i].thread, NULL, i % 2 == 0 ? send_main : receive_main, &ends[i]) == 0);
    }
    for (uint64_t i = 0; i < 2 * streams; i++) {
        CHECK(pthread_join(ends[i].thread, NULL) == 0);
    }
    (void)printf("{\"total_ms\": %" PRIu64 ", \"cpu_ms\": %ld}\n", (clock_now_ns() - start_ns) / NS_PER_MS,
                 (long)((clock() - start_cpu) * 1000 / CLOCKS_PER_SEC));
    CHECK(memcmp(from, to, size_bytes) == 0);
    for (uint64_t i = 0; i < 2 * streams; i++) {
        SSL_free(ends[i].ssl);
    }
    SSL_CTX_free(context);
    return 0;
}
