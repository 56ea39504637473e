/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The connection of a replica move or a repair to the other host, with messages framed as in wan_link.h. It encrypts if
 * droverd has passed traffic secrets; otherwise kTLS or a relay does. All calls block. One thread at a time.
 */
#ifndef DROVER_STANDBY_TRANSFER_CHANNEL_H
#define DROVER_STANDBY_TRANSFER_CHANNEL_H

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/uio.h>

struct tls_socket;

/* With only `fd` set, it is a plain one. */
struct channel {
    int fd;
    uint32_t silence_ms; /* after which a read fails; 0: long enough for a peer that waits for LVM */
    /* Private: */
    struct tls_socket *tls;
    bool send_failed;
    uint64_t blocked_us, window_us, acked_bytes;
};

/* Takes `fd`: the connection, or with `has_secrets` a socket of proto/standby_secrets.h. */
int channel_open(int fd, bool has_secrets, struct channel *ret_channel);
void channel_close(struct channel *channel);

/* DROVER_ECLOSED, also for all later calls; -ENOMEM. */
int channel_send(struct channel *channel, const void *message);
/* Sends bytes without a frame, and overwrites `parts`. */
int channel_send_bytes(struct channel *channel, struct iovec *parts, size_t count);
/* DROVER_ECLOSED, DROVER_ELIMIT, DROVER_EMALFORMED or -ENOMEM. Free the message with wan_link_free(). */
int channel_read(struct channel *channel, const ProtobufCMessageDescriptor *kind, size_t limit_bytes,
                 void *ret_message);
/* After a failure, `ret_data` may hold forged bytes. */
int channel_read_bytes(struct channel *channel, void *ret_data, size_t size);
/* How much of the `total_us` since the last call was spent waiting for the network, rather than for a busy receiver. */
uint64_t channel_take_link_wait_us(struct channel *channel, uint64_t total_us);

#endif
