/* SPDX-License-Identifier: Apache-2.0 */
/* Both ends of a TLS 1.3 connection on the loopback. No certificate is verified, as both ends are this process. */
#ifndef DROVER_TESTS_BENCH_TLS_TLS_PAIR_H
#define DROVER_TESTS_BENCH_TLS_TLS_PAIR_H

#include <openssl/ssl.h>

struct tls_pair_end {
    int fd; /* blocks; SSL_free() does not close it */
    SSL *ssl;
};

/* Returns after the handshake, with AES-128-GCM. Aborts if anything fails. */
void tls_pair_connect(struct tls_pair_end *ret_client, struct tls_pair_end *ret_server);

#endif
