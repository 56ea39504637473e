/* SPDX-License-Identifier: Apache-2.0 */
#include "standby/transfer/channel.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/tls/tls_socket.h"
#include "proto/standby_secrets.h"

#define STALL_MS   900000u
#define DISTANT_US 1000u /* from this round-trip time on, even an idle receiver's window limits the throughput */

int channel_open(int fd, bool has_secrets, struct channel *ret_channel)
{
    CLEANUP(tls_traffic_wipe) struct tls_traffic traffic = {0};
    CLEANUP(cleanup_fd) int connection = has_secrets ? standby_secrets_unwrap(fd, &traffic) : fd;
    struct tls_socket *tls = NULL;
    int rv = connection < 0 ? connection : has_secrets ? tls_socket_create(connection, &traffic, &tls) : 0;
    if (rv != 0) {
        return rv;
    }
    (void)fcntl(connection, F_SETFL, O_NONBLOCK); /* a bad descriptor fails at its first use */
    (void)fcntl(connection, F_SETFD, FD_CLOEXEC);
    (void)setsockopt(connection, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)); /* a relay has its own */
    *ret_channel = (struct channel){.fd = take_fd(&connection), .tls = tls};
    return 0;
}

void channel_close(struct channel *channel)
{
    tls_socket_free(channel->tls);
    cleanup_fd(&channel->fd);
    *channel = (struct channel){.fd = -1};
}

static bool await(const struct channel *channel, short events, uint32_t limit_ms)
{
    int ready = poll(&(struct pollfd){.fd = channel->fd, .events = events}, 1, (int)limit_ms);
    return ready > 0 || (ready < 0 && errno == EINTR);
}

static bool await_writable(struct channel *channel)
{
    uint64_t began_ns = clock_now_ns();
    bool ready = await(channel, POLLOUT, STALL_MS);
    channel->blocked_us += (clock_now_ns() - began_ns) / 1000;
    return ready;
}

static bool send_some(struct channel *channel, struct iovec *parts, unsigned count, size_t *ret_sent)
{
    if (channel->tls == NULL) {
        const struct msghdr message = {.msg_iov = parts, .msg_iovlen = count};
        ssize_t sent = sendmsg(channel->fd, &message, MSG_NOSIGNAL | MSG_DONTWAIT);
        *ret_sent = sent > 0 ? (size_t)sent : 0;
        return sent >= 0 || (errno == EAGAIN && await_writable(channel));
    }
    int rv = tls_socket_encrypt(channel->tls, parts, count, ret_sent);
    rv = rv != 0 ? rv : tls_socket_flush(channel->tls);
    while (rv == -EAGAIN && await_writable(channel)) {
        rv = tls_socket_flush(channel->tls);
    }
    return rv == 0;
}

int channel_send_bytes(struct channel *channel, struct iovec *parts, size_t count)
{
    while (count > 0 && !channel->send_failed) {
        size_t sent = 0;
        channel->send_failed = !send_some(channel, parts, count < IOV_MAX ? (unsigned)count : IOV_MAX, &sent);
        for (; count > 0 && sent >= parts->iov_len; parts++, count--) {
            sent -= parts->iov_len;
        }
        if (count > 0) {
            *parts = (struct iovec){(uint8_t *)parts->iov_base + sent, parts->iov_len - sent};
        }
    }
    return channel->send_failed ? DROVER_ECLOSED : 0;
}

int channel_send(struct channel *channel, const void *message)
{
    size_t size = protobuf_c_message_get_packed_size(message);
    uint32_t head = htobe32((uint32_t)size);
    uint8_t *frame = malloc(sizeof(head) + size);
    if (frame == NULL) {
        return -ENOMEM;
    }
    memcpy(frame, &head, sizeof(head));
    struct iovec part = {frame, sizeof(head) + protobuf_c_message_pack(message, frame + sizeof(head))};
    int rv = channel_send_bytes(channel, &part, 1);
    free(frame);
    return rv;
}

static int read_some(const struct channel *channel, const struct iovec *part, size_t *ret_size)
{
    if (channel->tls != NULL) {
        return tls_socket_receive(channel->tls, part, 1, ret_size);
    }
    ssize_t got = recv(channel->fd, part->iov_base, part->iov_len, MSG_DONTWAIT);
    *ret_size = got > 0 ? (size_t)got : 0;
    return got > 0 ? 0 : got == 0 ? DROVER_ECLOSED : -errno;
}

int channel_read_bytes(struct channel *channel, void *ret_data, size_t size)
{
    for (size_t done = 0; done < size;) {
        size_t got = 0;
        int rv = read_some(channel, &(struct iovec){(uint8_t *)ret_data + done, size - done}, &got);
        if (rv == 0) {
            done += got;
        } else if (rv != -EAGAIN ||
                   !await(channel, POLLIN, channel->silence_ms != 0 ? channel->silence_ms : STALL_MS)) {
            return DROVER_ECLOSED;
        }
    }
    return 0;
}

int channel_read(struct channel *channel, const ProtobufCMessageDescriptor *kind, size_t limit_bytes, void *ret_message)
{
    uint32_t head = 0;
    int rv = channel_read_bytes(channel, &head, sizeof(head));
    size_t size = be32toh(head);
    if (rv != 0 || size > limit_bytes) {
        return rv != 0 ? rv : DROVER_ELIMIT;
    }
    uint8_t *data = malloc(size + 1);
    rv = data != NULL ? channel_read_bytes(channel, data, size) : -ENOMEM;
    ProtobufCMessage *message = rv == 0 ? protobuf_c_message_unpack(kind, NULL, size, data) : NULL;
    free(data);
    memcpy(ret_message, (const void *)&message, sizeof(ProtobufCMessage *));
    return rv != 0 ? rv : message != NULL ? 0 : DROVER_EMALFORMED;
}

uint64_t channel_take_link_wait_us(struct channel *channel, uint64_t total_us)
{
    struct tcp_info info = {0};
    socklen_t size = sizeof(info);
    (void)getsockopt(channel->fd, IPPROTO_TCP, TCP_INFO, &info, &size); /* behind a relay, all waiting counts */
    uint64_t receiver_us = info.tcpi_min_rtt < DISTANT_US ? info.tcpi_rwnd_limited - channel->window_us : 0;
    uint64_t link_us = channel->blocked_us > receiver_us ? channel->blocked_us - receiver_us : 0;
    /* A busy receiver also delays its ACKs. Unless the case is clear, the link's estimated rate must confirm it. */
    if (link_us < total_us / 3 * 2 && info.tcpi_pacing_rate != 0) {
        uint64_t wire_us = (info.tcpi_bytes_acked - channel->acked_bytes) * 1000000 / info.tcpi_pacing_rate;
        link_us = wire_us < total_us / 3 ? 0 : link_us;
    }
    channel->acked_bytes = info.tcpi_bytes_acked;
    channel->window_us = info.tcpi_rwnd_limited;
    channel->blocked_us = 0;
    return link_us;
}
