/* SPDX-License-Identifier: Apache-2.0 */
/* Fixed newstyle negotiation and simple replies: https://github.com/NetworkBlockDevice/nbd/blob/master/doc/proto.md */
#include "base/nbd_reader.h"

#include <endian.h>
#include <errno.h>
#include <poll.h>
#include <stdbool.h>
#include <string.h>
#include <sys/socket.h>

#include "base/file.h"

#define NBD_MAGIC          UINT64_C(0x4e42444d41474943)
#define OPTION_MAGIC       UINT64_C(0x49484156454f5054)
#define REQUEST_MAGIC      0x25609513u
#define REPLY_MAGIC        0x67446698u
#define HANDSHAKE_FLAGS    3u /* fixed newstyle, and no padding */
#define OPTION_EXPORT_NAME 1u
#define READ_BYTES_MAX     (32u << 20) /* the protocol's default limit */

#define OPTION_REPLY_MAGIC   UINT64_C(0x3e889045565a9)
#define CHUNK_MAGIC          0x668e33efu
#define OPTION_STRUCTURED    8u
#define OPTION_SET_CONTEXT   10u
#define OPTION_ACK           1u
#define OPTION_CONTEXT       4u
#define COMMAND_BLOCK_STATUS 7u
#define CHUNK_DONE           1u
#define CHUNK_BLOCK_STATUS   5u
#define EXTENT_ZERO          2u
#define STATUS_BYTES_MAX     (1u << 30)
#define CONTEXT_NAME         "base:allocation"

struct __attribute__((packed)) greeting {
    uint64_t magic, option_magic;
    uint16_t flags;
};

struct __attribute__((packed)) selection {
    uint32_t flags;
    uint64_t option_magic;
    uint32_t option, name_length;
};

struct __attribute__((packed)) export_info {
    uint64_t size_bytes;
    uint16_t flags;
};

struct __attribute__((packed)) request {
    uint32_t magic;
    uint16_t flags, type; /* type 0 is a read */
    uint64_t cookie, offset;
    uint32_t length;
};

struct reply {
    uint32_t magic, error;
    uint64_t cookie;
};

/* `wait_ms` -1: no limit of its own. */
static int receive(int socket, int wait_ms, void *data, size_t size)
{
    for (size_t done = 0; done < size;) {
        if (wait_ms >= 0 && poll(&(struct pollfd){.fd = socket, .events = POLLIN}, 1, wait_ms) == 0) {
            return -ETIMEDOUT;
        }
        ssize_t got = recv(socket, (uint8_t *)data + done, size - done, wait_ms >= 0 ? MSG_DONTWAIT : MSG_WAITALL);
        if (got == 0 || (got < 0 && errno != EINTR)) {
            return got < 0 && errno == EAGAIN ? -ETIMEDOUT : -EPIPE;
        }
        done += got > 0 ? (size_t)got : 0;
    }
    return 0;
}

/* Only one small message is ever outstanding, so the socket takes it at once. */
static int exchange(int socket, int wait_ms, const void *message, size_t size, void *ret_reply, size_t reply_size)
{
    ssize_t sent = send(socket, message, size, MSG_NOSIGNAL | MSG_DONTWAIT);
    return sent == (ssize_t)size ? receive(socket, wait_ms, ret_reply, reply_size) : -EPIPE;
}

static int greet(int socket, int wait_ms)
{
    struct greeting greeting = {0};
    int rv = receive(socket, wait_ms, &greeting, sizeof(greeting));
    bool valid = be64toh(greeting.magic) == NBD_MAGIC && be64toh(greeting.option_magic) == OPTION_MAGIC &&
                 (be16toh(greeting.flags) & HANDSHAKE_FLAGS) == HANDSHAKE_FLAGS;
    return rv != 0 || valid ? rv : -EPROTO;
}

int nbd_reader_open(int socket, int wait_ms, uint64_t *ret_size_bytes)
{
    const struct selection selection = {htobe32(HANDSHAKE_FLAGS), htobe64(OPTION_MAGIC), htobe32(OPTION_EXPORT_NAME),
                                        0};
    struct export_info info = {0};
    int rv = greet(socket, wait_ms);
    rv = rv != 0 ? rv : exchange(socket, wait_ms, &selection, sizeof(selection), &info, sizeof(info));
    *ret_size_bytes = be64toh(info.size_bytes);
    return rv;
}

int nbd_reader_read(int socket, uint8_t *data, size_t size, uint64_t offset)
{
    const struct request request = {.magic = htobe32(REQUEST_MAGIC),
                                    .cookie = offset,
                                    .offset = htobe64(offset),
                                    .length = htobe32((uint32_t)size)};
    struct reply reply = {0};
    int rv = size > READ_BYTES_MAX ? -EINVAL : exchange(socket, -1, &request, sizeof(request), &reply, sizeof(reply));
    if (rv != 0) {
        return rv;
    }
    if (be32toh(reply.magic) != REPLY_MAGIC || reply.cookie != request.cookie) {
        return -EPROTO;
    }
    return reply.error != 0 ? -EIO : receive(socket, -1, data, size);
}

/* ---- block status, which needs structured replies ---- */

struct __attribute__((packed)) option_request {
    uint64_t magic;
    uint32_t option, length;
};

struct __attribute__((packed)) option_reply {
    uint64_t magic;
    uint32_t option, type, length;
};

struct __attribute__((packed)) status_chunk {
    uint32_t magic;
    uint16_t flags, type;
    uint64_t cookie;
    uint32_t length, context;
};

static int expect_option(int socket, int wait_ms, uint32_t type)
{
    struct option_reply reply = {0};
    uint8_t payload[sizeof(uint32_t) + sizeof(CONTEXT_NAME)];
    int rv = receive(socket, wait_ms, &reply, sizeof(reply));
    if (rv == 0 && (be64toh(reply.magic) != OPTION_REPLY_MAGIC || be32toh(reply.type) != type ||
                    be32toh(reply.length) > sizeof(payload))) {
        return -EPROTO;
    }
    return rv != 0 ? rv : receive(socket, wait_ms, payload, be32toh(reply.length));
}

static int open_for_status(int socket, int wait_ms, struct export_info *ret_info)
{
    struct __attribute__((packed)) {
        struct selection structured;
        struct option_request context;
        uint32_t export_length, count, name_length;
        char name[sizeof(CONTEXT_NAME) - 1];
    } options = {
        .structured = {htobe32(HANDSHAKE_FLAGS), htobe64(OPTION_MAGIC), htobe32(OPTION_STRUCTURED), 0},
        .context = {htobe64(OPTION_MAGIC), htobe32(OPTION_SET_CONTEXT),
                    htobe32(3 * sizeof(uint32_t) + sizeof(options.name))},
        .count = htobe32(1),
        .name_length = htobe32(sizeof(options.name)),
    };
    const struct option_request name = {htobe64(OPTION_MAGIC), htobe32(OPTION_EXPORT_NAME), 0};
    memcpy(options.name, CONTEXT_NAME, sizeof(options.name));
    int rv = greet(socket, wait_ms);
    rv = rv != 0 ? rv : exchange(socket, wait_ms, &options, sizeof(options), NULL, 0);
    rv = rv != 0 ? rv : expect_option(socket, wait_ms, OPTION_ACK);
    rv = rv != 0 ? rv : expect_option(socket, wait_ms, OPTION_CONTEXT);
    rv = rv != 0 ? rv : expect_option(socket, wait_ms, OPTION_ACK);
    return rv != 0 ? rv : exchange(socket, wait_ms, &name, sizeof(name), ret_info, sizeof(*ret_info));
}

/* Returns the number of extents that follow. */
static int ask_status(int socket, int wait_ms, uint64_t offset, uint64_t left)
{
    const struct request request = {.magic = htobe32(REQUEST_MAGIC),
                                    .type = htobe16(COMMAND_BLOCK_STATUS),
                                    .offset = htobe64(offset),
                                    .length = htobe32(left < STATUS_BYTES_MAX ? (uint32_t)left : STATUS_BYTES_MAX)};
    struct status_chunk chunk = {0};
    int rv = exchange(socket, wait_ms, &request, sizeof(request), &chunk, sizeof(chunk));
    uint32_t length = be32toh(chunk.length);
    bool valid = be32toh(chunk.magic) == CHUNK_MAGIC && be16toh(chunk.flags) == CHUNK_DONE &&
                 be16toh(chunk.type) == CHUNK_BLOCK_STATUS && length > 4 && length % 8 == 4;
    return rv != 0 ? rv : valid ? (int)(length / 8) : -EPROTO;
}

int nbd_reader_map(int socket, int wait_ms, uint64_t size_bytes, nbd_reader_found found, void *owner)
{
    struct export_info info = {0};
    int rv = open_for_status(socket, wait_ms, &info), count = 0;
    rv = rv == 0 && be64toh(info.size_bytes) != size_bytes ? -EPROTO : rv;
    for (uint64_t at = 0; rv == 0 && at < size_bytes; count--) {
        uint32_t extent[2] = {0}; /* its length and its flags */
        count = count > 0 ? count : ask_status(socket, wait_ms, at, size_bytes - at);
        rv = count < 0 ? count : receive(socket, wait_ms, extent, sizeof(extent));
        uint64_t length = be32toh(extent[0]);
        if (rv == 0 && (length == 0 || length > size_bytes - at)) {
            return -EPROTO;
        }
        rv = rv != 0 || (be32toh(extent[1]) & EXTENT_ZERO) != 0 ? rv : found(owner, at, at + length);
        at += length;
    }
    return rv;
}

int nbd_request_send(int socket, const struct nbd_request *request)
{
    const struct request header = {.magic = htobe32(REQUEST_MAGIC),
                                   .type = htobe16((uint16_t)request->command),
                                   .cookie = request->cookie,
                                   .offset = htobe64(request->offset),
                                   .length = htobe32(request->size)};
    int rv = file_write_all(socket, &header, sizeof(header));
    return rv != 0 || request->command != NBD_COMMAND_WRITE ? rv : file_write_all(socket, request->data, request->size);
}

int nbd_reply_receive(int socket, uint64_t *ret_cookie, int *ret_result)
{
    struct reply reply = {0};
    int rv = receive(socket, -1, &reply, sizeof(reply));
    if (rv != 0 || be32toh(reply.magic) != REPLY_MAGIC) {
        return rv != 0 ? rv : -EPROTO;
    }
    *ret_cookie = reply.cookie;
    *ret_result = reply.error == 0 ? 0 : be32toh(reply.error) == ENOSPC ? -ENOSPC : -EIO;
    return 0;
}
