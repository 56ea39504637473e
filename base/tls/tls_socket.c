/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A record (RFC 8446, 5.2):
 *
 *     | 23 | 3 | 3 | length:16 | content | type | zero padding | tag |
 *                              `--------- encrypted ----------'
 */
#include "base/tls/tls_socket.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "base/check.h"
#include "base/err.h"
#include "base/read_guard.h"
#include "base/tls/tls_cipher.h"

#define CONTENT_MAX    ((size_t)16384)
#define OVERHEAD       (TLS_HEADER_SIZE + 1 + TLS_TAG_SIZE)
#define BATCH_BYTES    (16 * (CONTENT_MAX + OVERHEAD))
#define LEGACY_VERSION 3u /* both of its bytes */

enum content_type { TYPE_PADDING = 0, TYPE_ALERT = 21, TYPE_HANDSHAKE = 22, TYPE_DATA = 23 };

/* The last byte is 1 if the peer must update its key too. */
static const uint8_t key_update[] = {24, 0, 0, 1, 0};

/* Bytes [start, end) of `wire` are still to be sent, or decrypted. */
struct direction {
    struct tls_cipher *cipher;
    int error; /* that has ended it */
    size_t start, end;
    uint8_t wire[BATCH_BYTES];
};

struct tls_socket {
    int fd;
    bool key_updates;
    bool more_follows; /* the batch, so TCP need not send its tail as a small segment */
    atomic_bool update_requested;
    struct direction out, in;
    size_t rest_start, rest_end;
    uint8_t rest[CONTENT_MAX + 1]; /* content for which the caller had no room */
};

/* A position in the caller's vector. */
struct cursor {
    const struct iovec *iov, *end;
    size_t offset; /* in *iov */
};

static size_t least(size_t a, size_t b)
{
    return a < b ? a : b;
}

/* The next contiguous bytes, at most `limit`; none at the end. */
static struct iovec cursor_take(struct cursor *cursor, size_t limit)
{
    while (cursor->iov < cursor->end && cursor->offset == cursor->iov->iov_len) {
        cursor->iov++;
        cursor->offset = 0;
    }
    if (cursor->iov == cursor->end) {
        return (struct iovec){0};
    }
    struct iovec piece = {(uint8_t *)cursor->iov->iov_base + cursor->offset,
                          least(limit, cursor->iov->iov_len - cursor->offset)};
    cursor->offset += piece.iov_len;
    return piece;
}

int tls_socket_create(int fd, struct tls_traffic *traffic, struct tls_socket **ret_socket)
{
    struct tls_socket *socket = calloc(1, sizeof(*socket));
    bool key_updates = traffic->key_updates;
    int rv = tls_socket_available() ? 0 : -ENOTSUP;
    rv = socket == NULL ? -ENOMEM : rv;
    rv = rv != 0 ? rv : tls_cipher_create(traffic, TLS_CIPHER_ENCRYPT, &socket->out.cipher);
    rv = rv != 0 ? rv : tls_cipher_create(traffic, TLS_CIPHER_DECRYPT, &socket->in.cipher);
    tls_traffic_wipe(traffic);
    if (rv != 0) {
        tls_socket_free(socket);
        return rv;
    }
    socket->fd = fd;
    socket->key_updates = key_updates;
    *ret_socket = socket;
    return 0;
}

void tls_socket_free(struct tls_socket *socket)
{
    if (socket != NULL) {
        tls_cipher_free(socket->out.cipher);
        tls_cipher_free(socket->in.cipher);
        free(socket);
    }
}

/* ---- sending ---- */

/* A large entry begins a record of its own, so that the receiver can read a header before it decrypts what follows. */
static size_t content_size(struct cursor cursor)
{
    size_t size = 0;
    while (size < CONTENT_MAX) {
        size_t more = cursor_take(&cursor, CONTENT_MAX).iov_len;
        if (more == 0 || (size > 0 && more == CONTENT_MAX)) {
            break;
        }
        size += more;
    }
    return least(size, CONTENT_MAX);
}

static void record_encrypt(struct direction *out, uint8_t type, struct cursor *cursor, size_t size)
{
    size_t length = size + 1 + TLS_TAG_SIZE;
    const uint8_t header[] = {TYPE_DATA, LEGACY_VERSION, LEGACY_VERSION, (uint8_t)(length >> 8), (uint8_t)length};
    uint8_t *content = mempcpy(out->wire + out->end, header, sizeof(header));
    tls_cipher_begin(out->cipher, header);
    for (size_t done = 0; done < size;) {
        struct iovec piece = cursor_take(cursor, size - done);
        tls_cipher_add(out->cipher, content + done, piece.iov_base, piece.iov_len);
        done += piece.iov_len;
    }
    tls_cipher_add(out->cipher, content + size, &type, 1);
    tls_cipher_sign(out->cipher, content + size + 1);
    out->end += size + OVERHEAD;
}

struct batch {
    struct direction *out;
    struct cursor cursor;
    size_t taken;
};

static void batch_encrypt(void *owner)
{
    struct batch *batch = owner;
    for (;;) {
        size_t size = content_size(batch->cursor);
        if (size == 0 || batch->out->end + size + OVERHEAD > BATCH_BYTES) {
            return;
        }
        record_encrypt(batch->out, TYPE_DATA, &batch->cursor, size);
        batch->taken += size;
    }
}

int tls_socket_encrypt(struct tls_socket *socket, const struct iovec *iov, unsigned count, size_t *ret_taken)
{
    struct direction *out = &socket->out;
    if (out->error != 0) {
        return out->error;
    }
    CHECK(out->start == out->end);
    out->start = out->end = 0;
    if (atomic_exchange(&socket->update_requested, false) ||
        (socket->key_updates && tls_cipher_records(out->cipher) >= TLS_SOCKET_RECORDS_PER_KEY)) {
        const struct iovec message = {(void *)key_update, sizeof(key_update)}; /* only read */
        record_encrypt(out, TYPE_HANDSHAKE, &(struct cursor){&message, &message + 1, 0}, sizeof(key_update));
        tls_cipher_update_key(out->cipher);
    }
    struct batch batch = {.out = out, .cursor = {iov, iov + count, 0}};
    out->error = read_guard_run(batch_encrypt, &batch);
    *ret_taken = batch.taken;
    socket->more_follows = content_size(batch.cursor) > 0;
    return out->error;
}

int tls_socket_flush(struct tls_socket *socket)
{
    struct direction *out = &socket->out;
    int flags = MSG_NOSIGNAL | MSG_DONTWAIT | (socket->more_follows ? MSG_MORE : 0);
    while (out->error == 0 && out->start < out->end) {
        struct iovec iov = {out->wire + out->start, out->end - out->start};
        ssize_t size = sendmsg(socket->fd, &(struct msghdr){.msg_iov = &iov, .msg_iovlen = 1}, flags);
        if (size >= 0) {
            out->start += (size_t)size;
        } else if (errno != EINTR) {
            return -errno;
        }
    }
    return out->error;
}

bool tls_socket_batch_begun(const struct tls_socket *socket)
{
    return socket->out.start > 0;
}

/* ---- receiving ---- */

/* The size of the next record's content and padding. -EAGAIN if the record is not complete. */
static int record_peek(const struct direction *in, size_t *ret_size)
{
    const uint8_t *header = in->wire + in->start;
    if (in->end - in->start < TLS_HEADER_SIZE) {
        return -EAGAIN;
    }
    size_t whole = TLS_HEADER_SIZE + ((size_t)header[3] << 8 | header[4]);
    if (header[0] != TYPE_DATA || whole < OVERHEAD || whole > OVERHEAD + CONTENT_MAX) {
        return -EBADMSG;
    }
    *ret_size = whole - OVERHEAD;
    return in->end - in->start < whole ? -EAGAIN : 0;
}

static int wire_read(struct tls_socket *socket)
{
    struct direction *in = &socket->in;
    memmove(in->wire, in->wire + in->start, in->end - in->start); /* less than a record */
    in->end -= in->start;
    in->start = 0;
    struct iovec iov = {in->wire + in->end, BATCH_BYTES - in->end};
    ssize_t size = recvmsg(socket->fd, &(struct msghdr){.msg_iov = &iov, .msg_iovlen = 1}, MSG_DONTWAIT);
    if (size < 0) {
        return errno == EINTR ? 0 : -errno;
    }
    in->end += (size_t)size;
    return size == 0 ? DROVER_ECLOSED : 0;
}

/* Acts on an authenticated record that lies in `rest`, with its type and padding. */
static int record_interpret(struct tls_socket *socket, size_t size)
{
    const uint8_t *content = socket->rest;
    while (size > 0 && content[size] == TYPE_PADDING) {
        size--;
    }
    if (content[size] == TYPE_DATA) {
        socket->rest_end = size;
        return 0;
    }
    if (content[size] == TYPE_ALERT) {
        return DROVER_ECLOSED;
    }
    if (content[size] != TYPE_HANDSHAKE || size != sizeof(key_update) || memcmp(content, key_update, size - 1) != 0 ||
        content[size - 1] > 1) {
        return -EBADMSG;
    }
    tls_cipher_update_key(socket->in.cipher);
    if (content[size - 1] == 1) {
        atomic_store(&socket->update_requested, true);
    }
    return 0;
}

/*
 * Decrypts the next record to `cursor` as far as there is room, and the remainder to `rest`. Its last byte tells
 * whether that was unpadded data. Any other record is decrypted again, to `rest` alone.
 */
static int record_decrypt(struct tls_socket *socket, size_t size, struct cursor cursor, size_t *ret_delivered)
{
    struct direction *in = &socket->in;
    const uint8_t *header = in->wire + in->start;
    const uint8_t *content = header + TLS_HEADER_SIZE;
    size_t done = 0;
    in->start += size + OVERHEAD;
    socket->rest_start = socket->rest_end = 0;
    tls_cipher_begin(in->cipher, header);
    for (struct iovec piece; (piece = cursor_take(&cursor, size - done)).iov_len > 0; done += piece.iov_len) {
        tls_cipher_add(in->cipher, piece.iov_base, content + done, piece.iov_len);
    }
    tls_cipher_add(in->cipher, socket->rest, content + done, size + 1 - done);
    if (socket->rest[size - done] != TYPE_DATA) {
        done = 0;
        tls_cipher_begin(in->cipher, header);
        tls_cipher_add(in->cipher, socket->rest, content, size + 1);
    }
    if (!tls_cipher_verify(in->cipher, content + size + 1)) {
        return -EBADMSG;
    }
    *ret_delivered = done;
    return record_interpret(socket, size - done);
}

static size_t rest_deliver(struct tls_socket *socket, struct cursor *cursor)
{
    size_t start = socket->rest_start;
    for (struct iovec piece; (piece = cursor_take(cursor, socket->rest_end - socket->rest_start)).iov_len > 0;) {
        memcpy(piece.iov_base, socket->rest + socket->rest_start, piece.iov_len);
        socket->rest_start += piece.iov_len;
    }
    return socket->rest_start - start;
}

/* One record at a time: the caller may learn from it where the next one belongs. */
int tls_socket_receive(struct tls_socket *socket, const struct iovec *iov, unsigned count, size_t *ret_size)
{
    struct cursor cursor = {iov, iov + count, 0};
    size_t delivered = 0;
    int rv = socket->in.error;
    while (rv == 0 && delivered == 0) {
        size_t size = 0;
        if (socket->rest_start < socket->rest_end) {
            delivered = rest_deliver(socket, &cursor);
            CHECK(delivered > 0);
        } else if ((rv = record_peek(&socket->in, &size)) == 0) {
            rv = record_decrypt(socket, size, cursor, &delivered);
        } else if (rv == -EAGAIN) {
            rv = wire_read(socket);
        }
    }
    socket->in.error = rv == -EAGAIN ? 0 : rv;
    *ret_size = delivered;
    return rv;
}
