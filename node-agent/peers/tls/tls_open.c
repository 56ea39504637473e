/* SPDX-License-Identifier: Apache-2.0 */
/* How a TLS stream comes to be: dialled by a name or an address, or accepted. */
#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "node-agent/config/config.h"
#include "node-agent/peers/dial.h"
#include "node-agent/peers/tls/tls_context_private.h"
#include "node-agent/peers/tls/tls_stream_private.h"

/* The ciphers that kernels know come first, the cheapest of them before the others. */
static int dial_as_move(SSL *ssl)
{
    static const unsigned char protocols[] = "\x0b" TLS_CONTEXT_ALPN_MOVE;
    _Static_assert(sizeof(TLS_CONTEXT_ALPN_MOVE) - 1 == 0x0b, "the length before it");
    return SSL_set_alpn_protos(ssl, protocols, sizeof(protocols) - 1) == 0 &&
                   SSL_set_ciphersuites(ssl,
                                        "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:"
                                        "TLS_CHACHA20_POLY1305_SHA256") == 1
               ? 0
               : -ENOMEM;
}

static int create(const struct tls_stream_config *config, bool server,
                  struct tls_stream **ret_stream)
{
    struct tls_stream *stream = calloc(1, sizeof(*stream));
    uint8_t *read_data = malloc(TLS_STREAM_READ_SIZE);
    if (SSL_CTX_get_keylog_callback(config->context->ssl) == NULL) { /* the first stream: no thread reads it yet */
        SSL_CTX_set_keylog_callback(config->context->ssl, tls_stream_on_secret);
    }
    SSL *ssl = SSL_new(config->context->ssl);
    BIO *in = BIO_new(BIO_s_mem()), *out = BIO_new(BIO_s_mem());
    if (stream == NULL || read_data == NULL || ssl == NULL || in == NULL || out == NULL) {
        free(stream);
        free(read_data);
        SSL_free(ssl);
        BIO_free(in);
        BIO_free(out);
        return -ENOMEM;
    }
    if (config->move && dial_as_move(ssl) != 0) {
        free(stream);
        free(read_data);
        SSL_free(ssl);
        BIO_free(in);
        BIO_free(out);
        return -ENOMEM;
    }
    SSL_set_bio(ssl, in, out);
    SSL_set_app_data(ssl, stream);
    (void)SSL_clear_mode(ssl, SSL_MODE_AUTO_RETRY); /* SSL_read() comes back after each record */
    if (server) {
        SSL_set_accept_state(ssl);
    } else {
        SSL_set_connect_state(ssl);
    }
    *stream = (struct tls_stream){.context = config->context,
                                  .ops = config->ops,
                                  .owner = config->owner,
                                  .ssl = ssl,
                                  .in = in,
                                  .out = out,
                                  .read_data = read_data,
                                  .server = server,
                                  .move = config->move,
                                  .stranger = config->stranger,
                                  .open_handles = 3};
    int rv = tls_work_init(&stream->work, config->loop, tls_stream_on_step);
    if (rv != 0) {
        SSL_free(ssl); /* with its BIOs */
        free(read_data);
        free(stream);
        return rv;
    }
    /* Neither fails before it has a socket. */
    CHECK(uv_tcp_init(config->loop, &stream->tcp) == 0);
    CHECK(uv_timer_init(config->loop, &stream->timer) == 0);
    stream->work.done.data = stream;
    stream->tcp.data = stream;
    stream->timer.data = stream;
    uv_update_time(config->loop); /* what was done since the loop's turn began must not count */
    CHECK(uv_timer_start(&stream->timer, tls_stream_on_timeout, config->open_ms, 0) == 0);
    *ret_stream = stream;
    return 0;
}

static void note_peer(struct tls_stream *stream)
{
    struct sockaddr_storage address = {0};
    int size = sizeof(address);
    char ip[64] = "?";
    unsigned port = 0;
    if (uv_tcp_getpeername(&stream->tcp, (struct sockaddr *)&address, &size) == 0) {
        if (address.ss_family == AF_INET6) {
            const struct sockaddr_in6 *in6 = (const struct sockaddr_in6 *)&address;
            (void)uv_ip6_name(in6, ip, sizeof(ip)); /* fits */
            port = ntohs(in6->sin6_port);
        } else {
            const struct sockaddr_in *in4 = (const struct sockaddr_in *)&address;
            (void)uv_ip4_name(in4, ip, sizeof(ip)); /* fits */
            port = ntohs(in4->sin_port);
        }
    }
    (void)config_join_address(ip, port, stream->peer, sizeof(stream->peer)); /* fits */
}

static void on_connected(void *owner, int fd)
{
    struct tls_stream *stream = owner;
    stream->dial = NULL; /* it ends by itself */
    int rv = fd < 0 ? fd : uv_tcp_open(&stream->tcp, fd);
    if (rv == 0) {
        note_peer(stream);
        tls_stream_start_handshake(stream);
        return;
    }
    if (fd >= 0) {
        (void)close(fd);
    }
    tls_stream_close(stream, rv, NULL);
}

static void on_dial_gone(void *owner)
{
    tls_stream_handle_gone(owner);
}

/* Takes over `addresses`. */
static void dial_addresses(struct tls_stream *stream, struct addrinfo *addresses)
{
    static const struct dial_ops ops = {on_connected, on_dial_gone};
    stream->state = STATE_CONNECTING;
    int rv = dial_start(stream->tcp.loop, addresses, &ops, stream, &stream->dial);
    if (rv == 0) {
        stream->open_handles++;
    } else {
        uv_freeaddrinfo(addresses);
        tls_stream_close(stream, rv, NULL);
    }
}

static void on_resolved(uv_getaddrinfo_t *request, int status, struct addrinfo *found)
{
    struct tls_stream *stream = request->data;
    if (stream->state == STATE_RESOLVING) {
        if (status < 0) {
            char text[CLOSE_REASON_MAX];
            (void)snprintf(text, sizeof(text), "cannot resolve the address %s: %s",
                           stream->peer, uv_strerror(status));
            tls_stream_close(stream, DROVER_ENOTFOUND, text);
        } else {
            dial_addresses(stream, found);
            found = NULL;
        }
    }
    uv_freeaddrinfo(found);
    tls_stream_handle_gone(stream);
}

int tls_stream_connect(const struct tls_stream_config *config, const char *address,
                       struct tls_stream **ret_stream, struct error *err)
{
    char host[LIMIT_ADDRESS_SIZE], port_text[16];
    unsigned port = 0;
    int rv = config_split_address(address, CONFIG_PEER_PORT_DEFAULT, host, &port, err);
    if (rv != 0) {
        return rv;
    }
    struct tls_stream *stream = NULL;
    rv = create(config, false, &stream);
    if (rv != 0) {
        return error_set(err, rv, "%s", err_text(rv));
    }
    (void)snprintf(port_text, sizeof(port_text), "%u", port);
    (void)snprintf(stream->peer, sizeof(stream->peer), "%s", address);
    *ret_stream = stream;
    struct addrinfo *addresses = dial_ip_address(host, port_text);
    if (addresses != NULL) {
        dial_addresses(stream, addresses);
        return 0;
    }
    struct addrinfo hints = {.ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM};
    stream->resolve.data = stream;
    stream->state = STATE_RESOLVING;
    rv = uv_getaddrinfo(config->loop, &stream->resolve, on_resolved, host, port_text,
                        &hints);
    if (rv == 0) {
        stream->open_handles++;
    } else {
        stream->state = STATE_CONNECTING; /* there is no request to cancel */
        tls_stream_close(stream, rv, NULL);
    }
    return 0;
}

int tls_stream_accept(const struct tls_stream_config *config, int fd, struct tls_stream **ret_stream, struct error *err)
{
    struct tls_stream *stream = NULL;
    int rv = create(config, true, &stream);
    if (rv != 0) {
        (void)close(fd);
        return error_set(err, rv, "%s", err_text(rv));
    }
    rv = uv_tcp_open(&stream->tcp, fd);
    if (rv != 0) {
        (void)close(fd);
        stream->state = STATE_CONNECTING;
        tls_stream_close(stream, rv, NULL);
    } else {
        note_peer(stream);
        tls_stream_start_handshake(stream);
    }
    *ret_stream = stream;
    return 0;
}
