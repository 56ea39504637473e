/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A TLS 1.3 connection on a uv loop (OpenSSL with memory BIOs over uv_tcp). Whatever the other side sends, it ends in
 * bytes that OpenSSL has authenticated, or in `closed` with a reason. Loop thread only; the handshake's dear part is done by
 * threads of the context's (tls_workers.h).
 *
 * The stream owns itself: `closed` is called exactly once, from the loop, and the pointer is invalid after it.
 */
#ifndef DROVER_NODE_AGENT_PEERS_TLS_TLS_STREAM_H
#define DROVER_NODE_AGENT_PEERS_TLS_TLS_STREAM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include <openssl/ssl.h>

#include "node-agent/peers/tls/pki.h"
#include "node-agent/peers/tls/tls_secrets.h"

struct error;
struct tls_context;
struct tls_stream;

/* More than this waiting to be sent closes the connection: the other side does not read. */
#define TLS_STREAM_QUEUE_BYTES_MAX (32u * 1024u * 1024u)
/* A writer that can wait should, above this; `drained` tells when. */
#define TLS_STREAM_QUEUE_BYTES_HIGH (1024u * 1024u)

struct tls_stream_ops {
    /* The handshake is over and the other side's certificate is good. May be NULL for none to be told. */
    void (*opened)(void *owner, struct tls_stream *stream);
    void (*received)(void *owner, struct tls_stream *stream, const uint8_t *data, size_t size);
    /* The queue fell below TLS_STREAM_QUEUE_BYTES_HIGH after it was above. May be NULL. */
    void (*drained)(void *owner, struct tls_stream *stream);
    /* All that was written is with the kernel. May be NULL. */
    void (*flushed)(void *owner, struct tls_stream *stream);
    /* 0: the other side closed it, or tls_stream_end() is through. */
    void (*closed)(void *owner, struct tls_stream *stream, int error, const char *text);
};

struct tls_stream_config {
    uv_loop_t *loop;
    struct tls_context *context; /* borrowed until closed */
    uint32_t open_ms;            /* closed with DROVER_ETIMEDOUT2 unless tls_stream_set_limits() is called by then */
    bool move;                   /* dials as TLS_CONTEXT_ALPN_MOVE, and can be taken by tls_stream_take() */
    bool stranger;               /* accepted from somebody who may be anybody: members' handshakes don't wait for this one */
    const struct tls_stream_ops *ops;
    void *owner;
};

/* `address` is "HOST:PORT"; names are resolved off the loop. */
int tls_stream_connect(const struct tls_stream_config *config, const char *address,
                       struct tls_stream **ret_stream, struct error *err);
/* Of a socket that was accepted: takes it in any case. */
int tls_stream_accept(const struct tls_stream_config *config, int fd, struct tls_stream **ret_stream, struct error *err);

/* The stream has a new owner, from now on. */
void tls_stream_set_ops(struct tls_stream *stream, const struct tls_stream_ops *ops, void *owner);
/* Ends the opening's time limit. From now on it is closed when nothing is received for `idle_ms` (0: no limit), and
 * when what was sent is not acknowledged, or the other host does not answer TCP's keepalive, for `ack_ms`. */
void tls_stream_set_limits(struct tls_stream *stream, uint32_t idle_ms, uint32_t ack_ms);
/* Who the other side proved to be; DROVER_EPEER if it showed no certificate. */
int tls_stream_peer_identity(const struct tls_stream *stream, struct pki_identity *ret_identity);
/* Both sides agreed on TLS_CONTEXT_ALPN_MOVE. */
bool tls_stream_is_move(const struct tls_stream *stream);
bool tls_stream_uses_aes_gcm(const struct tls_stream *stream);
/* "ADDRESS:PORT" of the other side, for logs. */
const char *tls_stream_peer_text(const struct tls_stream *stream);

/* Copies `data`. DROVER_ECLOSED once it is closing, DROVER_ELIMIT when the queue is full (the stream is closed then), -ENOMEM. */
int tls_stream_write(struct tls_stream *stream, const void *data, size_t size);
size_t tls_stream_queued(const struct tls_stream *stream);
void tls_stream_pause(struct tls_stream *stream);
void tls_stream_resume(struct tls_stream *stream);
/* Closes after all that was written is sent. */
void tls_stream_end(struct tls_stream *stream);

/* A connection without its stream: whoever has it goes on with it, and calls tls_taken_done(). */
struct tls_taken {
    int fd;
    SSL *ssl;      /* its state; has no socket of its own */
    bool server;
    uint64_t records_in, records_out; /* under the secrets */
    struct tls_secrets secrets;
};
/* Its socket, borrowed; -1: it has none. */
int tls_stream_fd(const struct tls_stream *stream);
/* Of an open stream for a move, between two messages. The stream ends with `closed` (0) as ever, but not the connection.
 * DROVER_EWRONGSTATE when something is still to be sent, or more was received than the owner was given; -errno. */
int tls_stream_take(struct tls_stream *stream, struct tls_taken *ret_taken);
/* Zeroed with fd -1, or done already, is fine. */
void tls_taken_done(struct tls_taken *taken);
/* Closes now; `closed` comes with `error` and `text` (NULL: err_text(error)). Nothing else is called any more. */
void tls_stream_close(struct tls_stream *stream, int error, const char *text);

#endif
