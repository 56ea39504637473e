/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The smallest NBD client that reads an export of qemu-storage-daemon. It runs inside the VMM's jail, and so uses only
 * poll, send and recv. The server is untrusted. The functions block, and borrow the socket; one thread at a time.
 */
#ifndef DROVER_BASE_NBD_READER_H
#define DROVER_BASE_NBD_READER_H

#include <stddef.h>
#include <stdint.h>

/*
 * Selects the default export, and waits `wait_ms` for each reply. -EPIPE: the server has closed the connection; -EPROTO:
 * its reply is invalid; -ETIMEDOUT.
 */
int nbd_reader_open(int socket, int wait_ms, uint64_t *ret_size_bytes);
/* Waits as long as the socket's own timeout. -EIO: the server cannot read; other errors end the connection. */
int nbd_reader_read(int socket, uint8_t *data, size_t size, uint64_t offset);

typedef int (*nbd_reader_found)(void *owner, uint64_t begin, uint64_t end);
/* On a connection of its own, instead of nbd_reader_open(): reports, in order, each range that may not read as zeros. */
int nbd_reader_map(int socket, int wait_ms, uint64_t size_bytes, nbd_reader_found found, void *owner);

/* ---- For a client that also writes, and has several requests in flight ---- */

enum nbd_command {
    NBD_COMMAND_READ,
    NBD_COMMAND_WRITE,
    NBD_COMMAND_DISCONNECT,
    NBD_COMMAND_FLUSH,
    NBD_COMMAND_ZEROES = 6
};

struct nbd_request {
    enum nbd_command command;
    uint32_t size;
    uint64_t cookie, offset;
    const void *data; /* of a write */
};

/* Errors of these two end the connection. The caller ignores SIGPIPE. */
int nbd_request_send(int socket, const struct nbd_request *request);
/* The result is 0, -ENOSPC or -EIO. The data of a successful read follows on the socket. */
int nbd_reply_receive(int socket, uint64_t *ret_cookie, int *ret_result);

#endif
