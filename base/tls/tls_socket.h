/* SPDX-License-Identifier: Apache-2.0 */
/*
 * TLS 1.3 records on a stream socket whose handshake another process has made. Data is encrypted from where it lies
 * into a buffer that stays in cache, and decrypted directly to where it belongs.
 *
 * No call blocks: after -EAGAIN, poll the socket and call again. One thread may send while another receives.
 * The only system calls are sendmsg, recvmsg and those of malloc. There is no close_notify, so the protocol above must
 * detect truncation.
 */
#ifndef DROVER_BASE_TLS_TLS_SOCKET_H
#define DROVER_BASE_TLS_TLS_SOCKET_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/uio.h>

#include "base/tls/tls_traffic.h"

struct tls_socket;

/* At most 1 GiB. AES-GCM allows 2^24.5 records (RFC 8446, 5.5); a low limit makes most migrations exercise the update. */
#define TLS_SOCKET_RECORDS_PER_KEY 65536u

/* Whether this CPU can encrypt. Some servers have AES-NI disabled in their firmware. */
static inline bool tls_socket_available(void)
{
#ifdef __x86_64__
    return __builtin_cpu_supports("aes") && __builtin_cpu_supports("pclmul") && __builtin_cpu_supports("sse4.2");
#else
    return false;
#endif
}

/* Borrows `fd`, and wipes `traffic` in any case. -EINVAL, -ENOMEM or -ENOTSUP. */
int tls_socket_create(int fd, struct tls_traffic *traffic, struct tls_socket **ret_socket);
void tls_socket_free(struct tls_socket *socket); /* NULL is fine */

/*
 * Encrypts a batch from the front of `iov`, whose rest must follow. The previous batch must have been flushed. Other threads may write to the
 * data meanwhile. -EHWPOISON (base/read_guard.h) ends all sending.
 */
int tls_socket_encrypt(struct tls_socket *socket, const struct iovec *iov, unsigned count, size_t *ret_taken);
/* Sends the batch: 0 when the kernel has all of it, else -EAGAIN or -errno. */
int tls_socket_flush(struct tls_socket *socket);
/* Whether the kernel has accepted any byte of the batch. */
bool tls_socket_batch_begun(const struct tls_socket *socket);

/*
 * Receives at least one authenticated byte into `iov`, which must have room for one. The rest of `iov` may be
 * overwritten with garbage, and after an error all of it. Input is buffered, so poll only after -EAGAIN.
 * DROVER_ECLOSED at the end of the stream. -EBADMSG for a damaged or forged record, and for all later calls.
 */
int tls_socket_receive(struct tls_socket *socket, const struct iovec *iov, unsigned count, size_t *ret_size);

#endif
