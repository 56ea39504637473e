/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What another process needs to continue a TLS 1.3 connection after its handshake. These secrets open no other
 * connection. Use them only once, because a second use repeats nonces, and wipe each copy.
 */
#ifndef DROVER_BASE_TLS_TLS_TRAFFIC_H
#define DROVER_BASE_TLS_TLS_TRAFFIC_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#define TLS_TRAFFIC_SECRET_AES_128 32u /* bytes, of TLS_AES_128_GCM_SHA256 */
#define TLS_TRAFFIC_SECRET_AES_256 48u /* of TLS_AES_256_GCM_SHA384 */

struct tls_traffic_secret {
    uint8_t bytes[TLS_TRAFFIC_SECRET_AES_256];
    uint64_t records; /* that this secret has protected so far */
};

struct tls_traffic {
    struct tls_traffic_secret send, receive;
    uint32_t secret_size; /* 0: there are none, and the socket carries plain bytes */
    bool key_updates;     /* the peer uses tls_socket.h too; kTLS would end the connection at a key update */
};

static inline void tls_traffic_wipe(struct tls_traffic *traffic)
{
    explicit_bzero(traffic, sizeof(*traffic));
}

#endif
