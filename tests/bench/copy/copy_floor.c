/* SPDX-License-Identifier: Apache-2.0 */
/*
 * usage: copy_floor openssl|ipsec-mb MIB STREAMS
 *
 * The least that an encrypted migration costs: copies memory of the kind that guests have over the loopback into fresh
 * memory, and prints the times as JSON. Records are encrypted with AES-128-GCM into a buffer that stays in cache, and
 * decrypted directly to their place. This is no protocol: there are no headers, and the key is fixed.
 */
#include <intel-ipsec-mb.h>
#include <inttypes.h>
#include <openssl/evp.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "tests/bench/copy/tcp_pair.h"

#define MIB               ((size_t)1 << 20)
#define HUGE_BYTES        (2 * MIB)
#define RECORD_BYTES      ((size_t)16 << 10)
#define TAG_BYTES         16
#define NONCE_BYTES       12
#define BATCH_RECORDS     8u
#define SEND_BUFFER_BYTES (256 << 10) /* so that the kernel's copy stays in cache too */
#define STREAMS_MAX       8u
#define PATTERN           UINT64_C(0x9e3779b97f4a7c15)

/* One end of a stream. Its thread owns it. */
struct end {
    _Alignas(64) struct gcm_key_data key;
    IMB_MGR *manager; /* NULL: OpenSSL encrypts */
    EVP_CIPHER_CTX *openssl;
    uint8_t *memory;
    size_t from, until;
    pthread_t thread;
    int fd;
    bool sends;
};

static uint8_t *memory_create(size_t size)
{
    int fd = memfd_create("copy-floor", MFD_CLOEXEC);
    CHECK(fd >= 0 && ftruncate(fd, (off_t)size) == 0);
    uint8_t *place = mmap(NULL, size + HUGE_BYTES, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    CHECK(place != MAP_FAILED);
    place += -(uintptr_t)place % HUGE_BYTES;
    CHECK(mmap(place, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_FIXED, fd, 0) == place && close(fd) == 0);
    (void)madvise(place, size, MADV_HUGEPAGE); /* where the host allows it */
    return place;
}

static void record_crypt(struct end *end, size_t offset, uint8_t *wire)
{
    uint8_t nonce[NONCE_BYTES] = {0}, tag[TAG_BYTES];
    uint8_t *plain = end->memory + offset, *wire_tag = wire + RECORD_BYTES;
    struct gcm_context_data context;
    int size = 0;
    memcpy(nonce, &offset, sizeof(offset));
    if (end->manager == NULL) {
        CHECK(EVP_CipherInit_ex(end->openssl, NULL, NULL, NULL, nonce, end->sends) == 1);
        CHECK(EVP_CipherUpdate(end->openssl, end->sends ? wire : plain, &size, end->sends ? plain : wire,
                               RECORD_BYTES) == 1);
        CHECK(end->sends || EVP_CIPHER_CTX_ctrl(end->openssl, EVP_CTRL_GCM_SET_TAG, TAG_BYTES, wire_tag) == 1);
        CHECK(EVP_CipherFinal_ex(end->openssl, tag, &size) == 1);
        CHECK(!end->sends || EVP_CIPHER_CTX_ctrl(end->openssl, EVP_CTRL_GCM_GET_TAG, TAG_BYTES, wire_tag) == 1);
    } else if (end->sends) {
        IMB_AES128_GCM_ENC(end->manager, &end->key, &context, wire, plain, RECORD_BYTES, nonce, NULL, 0, wire_tag,
                           TAG_BYTES);
    } else {
        IMB_AES128_GCM_DEC(end->manager, &end->key, &context, plain, wire, RECORD_BYTES, nonce, NULL, 0, tag,
                           TAG_BYTES);
        CHECK(memcmp(tag, wire_tag, TAG_BYTES) == 0);
    }
}

static void *end_main(void *owner)
{
    static const uint8_t key[16] = {1};
    struct end *end = owner;
    _Alignas(64) uint8_t batch[BATCH_RECORDS][RECORD_BYTES + TAG_BYTES];
    if (end->manager != NULL) {
        IMB_AES128_GCM_PRE(end->manager, key, &end->key);
    } else {
        end->openssl = EVP_CIPHER_CTX_new();
        CHECK(end->openssl != NULL &&
              EVP_CipherInit_ex(end->openssl, EVP_aes_128_gcm(), NULL, key, NULL, end->sends) == 1);
    }
    for (size_t at = end->from; at < end->until; at += BATCH_RECORDS * RECORD_BYTES) {
        CHECK(end->sends || recv(end->fd, batch, sizeof(batch), MSG_WAITALL) == sizeof(batch));
        for (size_t i = 0; i < BATCH_RECORDS; i++) {
            record_crypt(end, at + i * RECORD_BYTES, batch[i]);
        }
        CHECK(!end->sends || send(end->fd, batch, sizeof(batch), 0) == sizeof(batch));
    }
    EVP_CIPHER_CTX_free(end->openssl);
    return NULL;
}

static void ends_run(struct end *ends, size_t count)
{
    uint64_t start_ns = clock_now_ns();
    clock_t start_cpu = clock();
    for (size_t i = 0; i < count; i++) {
        CHECK(pthread_create(&ends[i].thread, NULL, end_main, &ends[i]) == 0);
    }
    for (size_t i = 0; i < count; i++) {
        CHECK(pthread_join(ends[i].thread, NULL) == 0);
    }
    (void)printf("{\"total_ms\": %" PRIu64 ", \"cpu_ms\": %ld}\n", (clock_now_ns() - start_ns) / NS_PER_MS,
                 (long)((clock() - start_cpu) * 1000 / CLOCKS_PER_SEC));
}

static void copy(IMB_MGR *manager, size_t size, size_t streams)
{
    struct end ends[2 * STREAMS_MAX];
    uint8_t *source = memory_create(size), *target = memory_create(size);
    for (size_t i = 0; i < size / sizeof(uint64_t); i++) {
        ((uint64_t *)(void *)source)[i] = i * PATTERN;
    }
    /* In a virtual machine, memory that has been free for a while is slow at its first touch. */
    CHECK(madvise(target, size, MADV_POPULATE_WRITE) == 0 && madvise(target, size, MADV_REMOVE) == 0);
    for (size_t i = 0, part = size / streams; i < streams; i++) {
        struct end *sender = &ends[2 * i], *receiver = sender + 1;
        *sender = *receiver =
            (struct end){.manager = manager, .memory = target, .from = i * part, .until = (i + 1) * part};
        sender->memory = source;
        sender->sends = true;
        tcp_pair_connect(&sender->fd, &receiver->fd);
        CHECK(setsockopt(sender->fd, SOL_SOCKET, SO_SNDBUF, &(int){SEND_BUFFER_BYTES}, sizeof(int)) == 0);
    }
    ends_run(ends, 2 * streams);
    CHECK(memcmp(source, target, size) == 0);
}

int main(int argc, char **argv)
{
    size_t size = argc == 4 ? strtoull(argv[2], NULL, 10) * MIB : 0;
    size_t streams = argc == 4 ? strtoull(argv[3], NULL, 10) : 0;
    if (size == 0 || streams == 0 || STREAMS_MAX % streams != 0 ||
        (strcmp(argv[1], "openssl") != 0 && strcmp(argv[1], "ipsec-mb") != 0)) {
        (void)fprintf(stderr, "usage: copy_floor openssl|ipsec-mb MIB STREAMS (1, 2, 4 or 8)\n");
        return 2;
    }
    IMB_MGR *manager = alloc_mb_mgr(0);
    CHECK(manager != NULL);
    init_mb_mgr_auto(manager, NULL);
    copy(strcmp(argv[1], "ipsec-mb") == 0 ? manager : NULL, size, streams);
    free_mb_mgr(manager);
    return 0;
}
