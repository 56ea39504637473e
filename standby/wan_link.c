/* SPDX-License-Identifier: Apache-2.0 */
#include "standby/wan_link.h"

#include <endian.h>
#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "standby/sandbox.h"

#define CONNECT_S 10
#define STALL_S   900 /* who has work to do says so each few seconds, but may wait for LVM */
#define DEAD_MS   90000
#define LINGER_MS 2000

int wan_link_pace_make(struct wan_link_pace *ret_pace)
{
    ret_pace->pace = sandbox_share(sizeof(*ret_pace->pace), &ret_pace->fd);
    return ret_pace->pace != NULL ? 0 : -ENOMEM;
}

static void set_number(int fd, int level, int name, int value)
{
    (void)setsockopt(fd, level, name, &value, sizeof(value)); /* else as the kernel likes it */
}

static void set_limit(int fd, int name, int seconds)
{
    const struct timeval limit = {.tv_sec = seconds};
    (void)setsockopt(fd, SOL_SOCKET, name, &limit, sizeof(limit));
}

int wan_link_key(const Drover__SiteView *site, uint8_t ret_key[TUNNEL_KEY_SIZE])
{
    for (size_t i = 0; i < TUNNEL_KEY_SIZE; i++) {
        if (strlen(site->key) != 2 * TUNNEL_KEY_SIZE || sscanf(site->key + 2 * i, "%2hhx", &ret_key[i]) != 1) {
            return DROVER_EBADINPUT;
        }
    }
    return 0;
}

/* Routers forget connections that are silent, and nobody tells of a line that is cut. */
static enum tunnel_result open_tunnel(const Drover__SiteView *site, int wire, bool dials,
                                      const struct wan_link_pace *pace, struct wan_link *ret_line)
{
    uint8_t key[TUNNEL_KEY_SIZE], result = TUNNEL_FAILED;
    int pair[2];
    set_number(wire, SOL_SOCKET, SO_KEEPALIVE, 1);
    set_number(wire, IPPROTO_TCP, TCP_KEEPIDLE, 15);
    set_number(wire, IPPROTO_TCP, TCP_KEEPINTVL, 5);
    set_number(wire, IPPROTO_TCP, TCP_USER_TIMEOUT, DEAD_MS);
    set_number(wire, IPPROTO_TCP, TCP_NODELAY, 1);
    *ret_line = WAN_LINK_NONE;
    if (wan_link_key(site, key) == 0 && socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) == 0) {
        pid_t pid = sandbox_start(dials ? "tls-dial" : "tls-accept", (const int[]){wire, pair[1], pace->fd});
        *ret_line = (struct wan_link){.fd = pair[0], .pid = pid > 0 ? pid : 0};
        (void)close(pair[1]);
        set_limit(pair[0], SO_RCVTIMEO, STALL_S);
        set_limit(pair[0], SO_SNDTIMEO, STALL_S);
        (void)(send(pair[0], key, sizeof(key), MSG_NOSIGNAL) == sizeof(key) && read(pair[0], &result, 1) == 1);
    }
    explicit_bzero(key, sizeof(key));
    (void)close(wire);
    if (result != TUNNEL_OPEN) {
        wan_link_close(ret_line);
    }
    return result;
}

static int connect_to(const char *address, struct error *err)
{
    char host[LIMIT_ADDRESS_SIZE];
    const char *port = strrchr(address, ':');
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;
    int brackets = address[0] == '[', fd = -1, error = 0;
    (void)snprintf(host, sizeof(host), "%.*s", port != NULL ? (int)(port - address) - 2 * brackets : 0,
                   address + brackets);
    int looked = port != NULL ? getaddrinfo(host, port + 1, &hints, &found) : EAI_NONAME;
    if (looked != 0) {
        return error_set(err, DROVER_ENOTFOUND, "the name '%s' %s", host,
                         looked == EAI_AGAIN ? "cannot be resolved: no name server responds" : "does not exist in DNS");
    }
    for (const struct addrinfo *at = found; at != NULL && fd < 0; at = at->ai_next) {
        fd = socket(at->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
        set_limit(fd, SO_SNDTIMEO, CONNECT_S);
        if (fd < 0 || connect(fd, at->ai_addr, at->ai_addrlen) != 0) {
            error = errno == EINPROGRESS ? ETIMEDOUT : errno;
            cleanup_fd(&fd);
            fd = -1;
        }
    }
    freeaddrinfo(found);
    return fd >= 0 ? fd
                   : error_refuse(err, DROVER_ECLOSED, error == ECONNREFUSED ? WAN_LINK_REFUSED : NULL,
                                  "cannot reach %s: %s", address, strerror(error));
}

static int dial_one(const Drover__SiteView *site, const char *address, const struct wan_link_pace *pace,
                    struct wan_link *ret_line, struct error *err)
{
    int wire = connect_to(address, err);
    enum tunnel_result result = wire >= 0 ? open_tunnel(site, wire, true, pace, ret_line) : TUNNEL_FAILED;
    if (wire < 0 || result == TUNNEL_OPEN) {
        return wire < 0 ? wire : 0;
    }
    if (result == TUNNEL_SILENT) {
        return error_set(err, DROVER_EPEER,
                         "%s accepts the connection but does not respond: the host is overloaded, or the router "
                         "forwards the port elsewhere",
                         address);
    }
    return result == TUNNEL_WRONG_KEY
               ? error_set(err, DROVER_ETOKEN,
                           "%s rejected the token: run 'drover standby token' there to show the valid one", address)
               : error_set(err, DROVER_EPEER,
                           "the service at %s is not Drover's replication port: check the router's port forwarding",
                           address);
}

int wan_link_dial(const Drover__SiteView *site, const char *address, const struct wan_link_pace *pace,
                  const Drover__StandbyHello *hello, struct wan_link *ret_line, struct error *err)
{
    struct error why = {0};
    int rv = address != NULL ? dial_one(site, address, pace, ret_line, &why)
                             : error_set(&why, DROVER_ENOTFOUND, "the site has no address");
    uint32_t first = pace->pace->address;
    for (size_t i = 0; address == NULL && rv != 0 && i < site->n_addresses; i++) {
        size_t at = (first + i) % site->n_addresses;
        struct error one = {0};
        rv = dial_one(site, site->addresses[at], pace, ret_line, &one);
        why = rv == DROVER_ETOKEN || (at == 0 && why.code != DROVER_ETOKEN) ? one : why;
        pace->pace->address = rv == 0 ? (uint32_t)at : pace->pace->address;
    }
    if (rv == 0 && wan_link_send(ret_line->fd, hello) != 0) {
        wan_link_close(ret_line);
        rv = error_set(&why, DROVER_ECLOSED, "the connection was interrupted");
    }
    return rv == 0 ? 0 : error_copy(err, &why);
}

int wan_link_accept(const Drover__SiteView *site, int wire, const struct wan_link_pace *pace, struct wan_link *ret_line)
{
    return open_tunnel(site, wire, false, pace, ret_line) == TUNNEL_OPEN ? 0 : DROVER_EPEER;
}

void wan_link_close(struct wan_link *line)
{
    cleanup_fd(&line->fd);
    for (int waited_ms = 0; line->pid > 0 && waitpid(line->pid, NULL, WNOHANG) == 0;
         waited_ms += 10) { /* it sends the rest */
        if (waited_ms == LINGER_MS) {
            (void)kill(line->pid, SIGKILL);
        }
        (void)poll(NULL, 0, 10);
    }
    *line = WAN_LINK_NONE;
}

static bool send_all(int fd, const void *data, size_t size, int flags)
{
    for (size_t done = 0; done < size;) {
        ssize_t sent = send(fd, (const uint8_t *)data + done, size - done, MSG_NOSIGNAL | flags);
        if (sent < 0 && errno != EINTR) {
            return false;
        }
        done += sent > 0 ? (size_t)sent : 0;
    }
    return true;
}

void wan_link_join(int one, int other)
{
    static uint8_t data[65536];
    struct pollfd fds[] = {{.fd = one, .events = POLLIN}, {.fd = other, .events = POLLIN}};
    while (poll(fds, 2, STALL_S * 1000) > 0) {
        size_t from = fds[0].revents != 0 ? 0 : 1;
        ssize_t got = read(fds[from].fd, data, sizeof(data));
        if (got <= 0 || !send_all(fds[1 - from].fd, data, (size_t)got, 0)) {
            return;
        }
    }
}

/* ---- messages ---------------------------------------------------------------------- */

int wan_link_send_bytes(int fd, const void *data, size_t size)
{
    uint32_t head = htobe32((uint32_t)size);
    int more = size > 0 ? MSG_MORE : 0; /* kTLS would hold the header of an empty message for ever */
    return send_all(fd, &head, sizeof(head), more) && send_all(fd, data, size, 0) ? 0 : DROVER_ECLOSED;
}

int wan_link_send(int fd, const void *message)
{
    uint8_t *data = malloc(protobuf_c_message_get_packed_size(message) + 1);
    int rv = data != NULL ? wan_link_send_bytes(fd, data, protobuf_c_message_pack(message, data)) : -ENOMEM;
    free(data);
    return rv;
}

int wan_link_read_bytes(int fd, size_t limit_bytes, struct buffer *out)
{
    uint32_t head = 0;
    out->size = 0;
    if (file_read_all(fd, &head, sizeof(head)) != 0) {
        return DROVER_ECLOSED;
    }
    size_t size = be32toh(head);
    int rv = size <= limit_bytes ? buffer_reserve(out, size + 1) : DROVER_ELIMIT;
    rv = rv != 0 ? rv : file_read_all(fd, out->data, size) == 0 ? 0 : DROVER_ECLOSED;
    out->size = rv == 0 ? size : 0;
    return rv;
}

int wan_link_read(int fd, const ProtobufCMessageDescriptor *kind, size_t limit_bytes, void *ret_message)
{
    CLEANUP(buffer_done) struct buffer data = {0};
    int rv = wan_link_read_bytes(fd, limit_bytes, &data);
    ProtobufCMessage *message = rv == 0 ? protobuf_c_message_unpack(kind, NULL, data.size, data.data) : NULL;
    memcpy(ret_message, &message, sizeof(ProtobufCMessage *));
    return rv != 0 ? rv : message != NULL ? 0 : DROVER_EMALFORMED;
}

void wan_link_free(void *pointer)
{
    ProtobufCMessage *message = NULL;
    memcpy(&message, pointer, sizeof(ProtobufCMessage *));
    protobuf_c_message_free_unpacked(message, NULL);
    memset(pointer, 0, sizeof(ProtobufCMessage *));
}
