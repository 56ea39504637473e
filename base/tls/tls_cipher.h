/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The keys of one direction of a TLS 1.3 connection (RFC 8446, 5.3 and 7), and AES-GCM on its records. One thread.
 *
 * AES-GCM and SHA-2 come from intel-ipsec-mb. Unlike OpenSSL 3.0 it uses VAES, opens no file, and costs an idle VMM
 * only a few pages. For VAES, its version 1.3 (Debian 12) needs AVX-512, and version 2.0 needs GFNI.
 */
#ifndef DROVER_BASE_TLS_TLS_CIPHER_H
#define DROVER_BASE_TLS_TLS_CIPHER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/tls/tls_traffic.h"

#define TLS_HEADER_SIZE 5u
#define TLS_TAG_SIZE    16u

enum tls_cipher_use { TLS_CIPHER_ENCRYPT, TLS_CIPHER_DECRYPT };

struct tls_cipher;

/* -EINVAL, -ENOMEM or -ENOTSUP. */
int tls_cipher_create(const struct tls_traffic *traffic, enum tls_cipher_use use, struct tls_cipher **ret_cipher);
void tls_cipher_free(struct tls_cipher *cipher); /* NULL is fine */

void tls_cipher_begin(struct tls_cipher *cipher, const uint8_t header[TLS_HEADER_SIZE]);
/* The tag covers only the ciphertext, so it is right even if another thread changes the plaintext. */
void tls_cipher_add(struct tls_cipher *cipher, void *to, const void *from, size_t size);
/* These two end the record, and advance to the next one. */
void tls_cipher_sign(struct tls_cipher *cipher, uint8_t ret_tag[TLS_TAG_SIZE]);
bool tls_cipher_verify(struct tls_cipher *cipher, const uint8_t tag[TLS_TAG_SIZE]);

/* Under the current key. */
uint64_t tls_cipher_records(const struct tls_cipher *cipher);
void tls_cipher_update_key(struct tls_cipher *cipher);

#endif
