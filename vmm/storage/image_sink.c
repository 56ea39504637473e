/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The oldstyle handshake and simple replies of https://github.com/NetworkBlockDevice/nbd/blob/master/doc/proto.md, in
 * big-endian order:
 *
 *   greeting   0 "NBDMAGIC" | 8 magic u64 | 16 size u64 | 24 flags u32 | 28 zeros
 *   request    0 magic u32 | 4 flags u16 | 6 type u16 | 8 cookie u64 | 16 offset u64 | 24 length u32 | 28 data
 *   reply      0 magic u32 | 4 error u32 | 8 cookie u64
 */
#include "vmm/storage/image_sink.h"

#include <errno.h>
#include <sys/socket.h>

#include "base/err.h"
#include "base/replica/write_batch.h"

#define GREETING_SIZE  152u
#define REQUEST_SIZE   28u
#define REPLY_SIZE     16u
#define NBD_MAGIC      UINT64_C(0x4e42444d41474943)
#define OLDSTYLE_MAGIC UINT64_C(0x00420281861253)
#define REQUEST_MAGIC  0x25609513u
#define REPLY_MAGIC    0x67446698u
#define FLAG_HAS_FLAGS 1u /* and no other, so the client sends no flush, trim or write-zeroes */
#define PIECE_BYTES    65536u

enum { TYPE_WRITE = 1, TYPE_DISCONNECT = 2 };

struct sink {
    int socket;
    struct write_batch batch;
};

static uint64_t number_get(const uint8_t *bytes, unsigned size)
{
    uint64_t value = 0;
    for (unsigned i = 0; i < size; i++) {
        value = value << 8 | bytes[i];
    }
    return value;
}

static void number_put(uint8_t *bytes, unsigned size, uint64_t value)
{
    for (unsigned i = size; i-- > 0; value >>= 8) {
        bytes[i] = (uint8_t)value;
    }
}

static int receive_all(int socket, uint8_t *data, size_t size)
{
    for (size_t done = 0; done < size;) {
        ssize_t got = recv(socket, data + done, size - done, MSG_WAITALL);
        if (got == 0 || (got < 0 && errno != EINTR)) {
            return DROVER_ECLOSED;
        }
        done += got > 0 ? (size_t)got : 0;
    }
    return 0;
}

static int send_all(int socket, const uint8_t *data, size_t size)
{
    for (size_t done = 0; done < size;) {
        ssize_t sent = send(socket, data + done, size - done, MSG_NOSIGNAL);
        if (sent < 0 && errno != EINTR) {
            return DROVER_ECLOSED;
        }
        done += sent > 0 ? (size_t)sent : 0;
    }
    return 0;
}

static int take_data(struct sink *sink, uint64_t offset, uint64_t length)
{
    uint8_t data[PIECE_BYTES];
    int error = 0;
    for (uint64_t end = offset + length; error == 0 && offset < end;) {
        size_t piece = end - offset < sizeof(data) ? (size_t)(end - offset) : sizeof(data);
        error = receive_all(sink->socket, data, piece);
        error = error != 0 ? error : write_batch_add(&sink->batch, data, piece, offset);
        offset += piece;
    }
    return error;
}

/* 1: the client has disconnected. */
static int serve_request(struct sink *sink, uint64_t size_bytes)
{
    uint8_t request[REQUEST_SIZE] = {0}, reply[REPLY_SIZE] = {0};
    int error = receive_all(sink->socket, request, sizeof(request));
    if (error != 0) {
        return error;
    }
    uint64_t type = number_get(request + 6, 2), offset = number_get(request + 16, 8);
    uint64_t length = number_get(request + 24, 4);
    if (number_get(request, 4) != REQUEST_MAGIC || (type != TYPE_WRITE && type != TYPE_DISCONNECT) ||
        offset > size_bytes || length > size_bytes - offset) {
        return DROVER_EMALFORMED;
    }
    if (type == TYPE_DISCONNECT) {
        return 1;
    }
    number_put(reply, 4, REPLY_MAGIC);
    number_put(reply + 8, 8, number_get(request + 8, 8));
    error = take_data(sink, offset, length);
    return error != 0 ? error : send_all(sink->socket, reply, sizeof(reply));
}

int image_sink_serve(int socket, struct write_through *target, uint64_t size_bytes)
{
    struct sink sink = {.socket = socket, .batch.writer = target};
    uint8_t greeting[GREETING_SIZE] = {0};
    number_put(greeting, 8, NBD_MAGIC);
    number_put(greeting + 8, 8, OLDSTYLE_MAGIC);
    number_put(greeting + 16, 8, size_bytes);
    number_put(greeting + 24, 4, FLAG_HAS_FLAGS);
    int result = send_all(socket, greeting, sizeof(greeting));
    while (result == 0) {
        result = serve_request(&sink, size_bytes);
    }
    result = result < 0 ? result : write_batch_sync(&sink.batch);
    write_batch_done(&sink.batch);
    return result;
}
