/* SPDX-License-Identifier: Apache-2.0 */
#include "base/tls/tls_cipher.h"

#include <errno.h>
#include <intel-ipsec-mb.h>
#include <pthread.h>
#include <stdalign.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"

#define NONCE_SIZE     12u
#define HASH_SIZE_MAX  TLS_TRAFFIC_SECRET_AES_256
#define HMAC_INNER_PAD 0x36u
#define HMAC_OUTER_PAD 0x5cu

struct suite {
    size_t key_size, hash_size, block_size;
    hash_fn_t hash;
    aes_gcm_pre_t expand_key;
    aes_gcm_init_t begin;
    aes_gcm_enc_dec_update_t add[2]; /* by enum tls_cipher_use, as the next */
    aes_gcm_enc_dec_finalize_t end[2];
};

struct tls_cipher {
    alignas(64) struct gcm_key_data key;
    struct gcm_context_data record;
    const struct suite *suite;
    enum tls_cipher_use use;
    struct tls_traffic_secret secret;
    uint8_t iv[NONCE_SIZE];
};

/* The library's functions for this CPU. Choosing them runs a self-test, so it is done once, at the first use. */
static struct suite aes_128, aes_256;
static pthread_mutex_t suites_lock = PTHREAD_MUTEX_INITIALIZER;

/*
 * The library's own choice reads only CPUID, and so would use AVX where the kernel has disabled it.
 * On Zen 3 it has no VAES code, and its SSE code takes 8 % less time than its AVX2 code (version 1.3).
 */
static void library_init(IMB_MGR *library)
{
    bool is_zen_3 = __builtin_cpu_is("amdfam19h") && !__builtin_cpu_supports("gfni");
    if (__builtin_cpu_supports("avx512f")) {
        init_mb_mgr_auto(library, NULL);
    } else if (__builtin_cpu_supports("avx2") && __builtin_cpu_supports("bmi2") && !is_zen_3) {
        init_mb_mgr_avx2(library);
    } else {
        init_mb_mgr_sse(library);
    }
}

static int suites_choose(void)
{
    IMB_MGR *library = alloc_mb_mgr(0);
    if (library == NULL) {
        return -ENOMEM;
    }
    library_init(library);
    int rv = imb_get_errno(library) == 0 ? 0 : -ENOTSUP;
    if (rv == 0) {
        aes_128 = (struct suite){.key_size = IMB_KEY_128_BYTES,
                                 .hash_size = TLS_TRAFFIC_SECRET_AES_128,
                                 .block_size = IMB_SHA_256_BLOCK_SIZE,
                                 .hash = library->sha256,
                                 .expand_key = library->gcm128_pre,
                                 .begin = library->gcm128_init,
                                 .add = {library->gcm128_enc_update, library->gcm128_dec_update},
                                 .end = {library->gcm128_enc_finalize, library->gcm128_dec_finalize}};
        aes_256 = (struct suite){.key_size = IMB_KEY_256_BYTES,
                                 .hash_size = TLS_TRAFFIC_SECRET_AES_256,
                                 .block_size = IMB_SHA_384_BLOCK_SIZE,
                                 .hash = library->sha384,
                                 .expand_key = library->gcm256_pre,
                                 .begin = library->gcm256_init,
                                 .add = {library->gcm256_enc_update, library->gcm256_dec_update},
                                 .end = {library->gcm256_enc_finalize, library->gcm256_dec_finalize}};
    }
    free_mb_mgr(library);
    return rv;
}

/* One of HMAC's two passes (RFC 2104). The hash replaces `data`. */
static void hmac_pass(const struct tls_cipher *cipher, uint8_t pad, uint8_t data[HASH_SIZE_MAX], size_t size)
{
    const struct suite *suite = cipher->suite;
    uint8_t input[IMB_SHA_384_BLOCK_SIZE + HASH_SIZE_MAX];
    memset(input, pad, sizeof(input));
    for (size_t i = 0; i < suite->hash_size; i++) {
        input[i] ^= cipher->secret.bytes[i];
    }
    memcpy(input + suite->block_size, data, size);
    suite->hash(input, suite->block_size + size, data);
    explicit_bzero(input, sizeof(input));
}

/* HKDF-Expand-Label with an empty context. No output is longer than one hash. */
static void derive(const struct tls_cipher *cipher, const char *label, uint8_t *ret_data, size_t size)
{
    size_t length = strlen(label);
    uint8_t data[HASH_SIZE_MAX] = {0, (uint8_t)size, (uint8_t)length};
    CHECK(length + 5 <= sizeof(data) && size <= cipher->suite->hash_size);
    memcpy(data + 3, label, length + 1); /* the NUL is the context's length */
    data[length + 4] = 1;                /* the number of HKDF's block */
    hmac_pass(cipher, HMAC_INNER_PAD, data, length + 5);
    hmac_pass(cipher, HMAC_OUTER_PAD, data, cipher->suite->hash_size);
    memcpy(ret_data, data, size);
    explicit_bzero(data, sizeof(data));
}

static void key_derive(struct tls_cipher *cipher)
{
    uint8_t key[IMB_KEY_256_BYTES];
    derive(cipher, "tls13 key", key, cipher->suite->key_size);
    derive(cipher, "tls13 iv", cipher->iv, sizeof(cipher->iv));
    cipher->suite->expand_key(key, &cipher->key);
    explicit_bzero(key, sizeof(key));
}

int tls_cipher_create(const struct tls_traffic *traffic, enum tls_cipher_use use, struct tls_cipher **ret_cipher)
{
    if (traffic->secret_size != TLS_TRAFFIC_SECRET_AES_128 && traffic->secret_size != TLS_TRAFFIC_SECRET_AES_256) {
        return -EINVAL;
    }
    CHECK(pthread_mutex_lock(&suites_lock) == 0);
    int rv = aes_128.hash == NULL ? suites_choose() : 0;
    CHECK(pthread_mutex_unlock(&suites_lock) == 0);
    if (rv != 0) {
        return rv;
    }
    struct tls_cipher *cipher = aligned_alloc(alignof(struct tls_cipher), sizeof(*cipher));
    if (cipher == NULL) {
        return -ENOMEM;
    }
    memset(cipher, 0, sizeof(*cipher));
    cipher->suite = traffic->secret_size == TLS_TRAFFIC_SECRET_AES_128 ? &aes_128 : &aes_256;
    cipher->use = use;
    cipher->secret = use == TLS_CIPHER_ENCRYPT ? traffic->send : traffic->receive;
    key_derive(cipher);
    *ret_cipher = cipher;
    return 0;
}

void tls_cipher_free(struct tls_cipher *cipher)
{
    if (cipher != NULL) {
        explicit_bzero(cipher, sizeof(*cipher));
        free(cipher);
    }
}

void tls_cipher_begin(struct tls_cipher *cipher, const uint8_t header[TLS_HEADER_SIZE])
{
    uint8_t nonce[NONCE_SIZE];
    memcpy(nonce, cipher->iv, sizeof(nonce));
    for (unsigned i = 0; i < sizeof(uint64_t); i++) {
        nonce[NONCE_SIZE - 1 - i] ^= (uint8_t)(cipher->secret.records >> (8 * i));
    }
    cipher->suite->begin(&cipher->key, &cipher->record, nonce, header, TLS_HEADER_SIZE);
}

void tls_cipher_add(struct tls_cipher *cipher, void *to, const void *from, size_t size)
{
    if (size > 0) {
        cipher->suite->add[cipher->use](&cipher->key, &cipher->record, to, from, size);
    }
}

void tls_cipher_sign(struct tls_cipher *cipher, uint8_t ret_tag[TLS_TAG_SIZE])
{
    cipher->suite->end[cipher->use](&cipher->key, &cipher->record, ret_tag, TLS_TAG_SIZE);
    cipher->secret.records++;
}

bool tls_cipher_verify(struct tls_cipher *cipher, const uint8_t tag[TLS_TAG_SIZE])
{
    uint8_t expected[TLS_TAG_SIZE];
    volatile uint8_t difference = 0; /* volatile keeps the comparison's time constant */
    tls_cipher_sign(cipher, expected);
    for (unsigned i = 0; i < TLS_TAG_SIZE; i++) {
        difference |= expected[i] ^ tag[i];
    }
    return difference == 0;
}

uint64_t tls_cipher_records(const struct tls_cipher *cipher)
{
    return cipher->secret.records;
}

void tls_cipher_update_key(struct tls_cipher *cipher)
{
    derive(cipher, "tls13 traffic upd", cipher->secret.bytes, cipher->suite->hash_size);
    cipher->secret.records = 0;
    key_derive(cipher);
}
