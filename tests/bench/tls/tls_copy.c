/* SPDX-License-Identifier: Apache-2.0 */
/*
 * usage: tls_copy MIB STREAMS
 *
 * The least that an encrypted migration does: sends that much memory over TLS 1.3 on the loopback into fresh memory of
 * the kind that guests have. Prints a line when its memory is filled, begins at the end of its input, and prints the
 * figures as JSON.
 */
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "tests/bench/tls/tls_pair.h"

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

static SSL *buffered(struct tls_pair_end end)
{
    BIO *buffer = BIO_new(BIO_f_buffer());
    BIO *socket = BIO_new_socket(end.fd, BIO_CLOSE);
    CHECK(buffer != NULL && socket != NULL && BIO_set_buffer_size(buffer, BUFFER_BYTES) == 1);
    SSL_set_bio(end.ssl, BIO_push(buffer, socket), buffer);
    return end.ssl;
}

static void *send_main(void *owner)
{
    struct end *end = owner;
    size_t sent = 0;
    CHECK(SSL_write_ex(end->ssl, end->memory, end->size_bytes, &sent) == 1);
    CHECK(BIO_flush(SSL_get_wbio(end->ssl)) > 0);
    return NULL;
}

static void *receive_main(void *owner)
{
    struct end *end = owner;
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
    memset(from, 'x', size_bytes);
    for (uint64_t i = 0, part = size_bytes / streams; i < streams; i++) {
        struct tls_pair_end client, server;
        tls_pair_connect(&client, &server);
        ends[2 * i] = (struct end){.ssl = buffered(client), .memory = from + i * part, .size_bytes = part};
        ends[2 * i + 1] = (struct end){.ssl = buffered(server), .memory = to + i * part, .size_bytes = part};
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
    return 0;
}
