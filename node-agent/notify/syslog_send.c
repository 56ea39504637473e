/* SPDX-License-Identifier: Apache-2.0 */
/* RFC 5425 (TLS), RFC 6587 (TCP) and RFC 5426 (UDP), by blocking calls. */
#include "node-agent/notify/syslog_send.h"

#include <arpa/inet.h>
#include <errno.h>
#include <grp.h>
#include <linux/sockios.h>
#include <netdb.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"

#define LIMIT_S    20u   /* for all of it */
#define CONNECT_MS 8000  /* to one of its addresses */
#define TAKEN_MS   10000u /* until all bytes are there */
#define ANSWER_MS  1000  /* for a word that it wants none of this */
#define NOBODY     65534
#define INPUT_MAX  (1024u * 1024u)

enum way {
    WAY_UDP,
    WAY_TCP,
    WAY_TLS,
};

struct server {
    enum way way;
    char host[256], port[8];
};

static int fail(const char *why, const char *detail)
{
    (void)fprintf(stderr, "%s%s%s\n", why, detail[0] != '\0' ? ": " : "", detail);
    return EXIT_FAILURE;
}

static void on_late(int number)
{
    static const char text[] = "it timed out\n";
    (void)number;
    (void)!write(STDERR_FILENO, text, sizeof(text) - 1);
    _exit(EXIT_FAILURE);
}

/* What the server or its certificate does to this process, it does to nobody. */
static bool drop_rights(void)
{
    return geteuid() != 0 || (setgroups(0, NULL) == 0 && setgid(NOBODY) == 0 && setuid(NOBODY) == 0);
}

/* "tls://HOST[:PORT]", "tls://[V6][:PORT]"; the state machine has judged it (apply_notify.c). */
static bool parse(const char *text, struct server *ret_server)
{
    static const struct {
        const char *scheme, *port;
    } ways[] = {[WAY_UDP] = {"udp://", "514"}, [WAY_TCP] = {"tcp://", "601"}, [WAY_TLS] = {"tls://", "6514"}};
    for (unsigned way = 0; way < sizeof(ways) / sizeof(ways[0]); way++) {
        size_t length = strlen(ways[way].scheme);
        if (strncmp(text, ways[way].scheme, length) != 0) {
            continue;
        }
        const char *host = text + length;
        bool brackets = host[0] == '[';
        host += brackets;
        size_t size = strcspn(host, brackets ? "]" : ":");
        const char *port = host + size + (brackets && host[size] == ']');
        ret_server->way = way;
        (void)snprintf(ret_server->host, sizeof(ret_server->host), "%.*s", (int)size, host);
        (void)snprintf(ret_server->port, sizeof(ret_server->port), "%s", port[0] == ':' ? port + 1 : ways[way].port);
        return ret_server->host[0] != '\0';
    }
    return false;
}

/* ---- the connection ------------------------------------------------------------------------------------------------ */

static int connect_to(const struct addrinfo *to)
{
    int fd = socket(to->ai_family, to->ai_socktype | SOCK_NONBLOCK | SOCK_CLOEXEC, to->ai_protocol);
    int error = 0;
    socklen_t size = sizeof(error);
    if (fd >= 0 && connect(fd, to->ai_addr, to->ai_addrlen) != 0) {
        struct pollfd ready = {.fd = fd, .events = POLLOUT};
        error = errno;
        if (error == EINPROGRESS) {
            error = poll(&ready, 1, CONNECT_MS) == 1 ? 0 : ETIMEDOUT;
            (void)(error != 0 || getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size));
        }
    }
    if (fd < 0 || error != 0) {
        error = fd < 0 ? errno : error;
        (void)(fd >= 0 && close(fd));
        errno = error;
        return -1;
    }
    int flags = 0;
    (void)ioctl(fd, FIONBIO, &flags); /* blocks from here on: the alarm is the limit */
    return fd;
}

static int connect_any(const struct server *server)
{
    struct addrinfo *found = NULL;
    const struct addrinfo hints = {.ai_family = AF_UNSPEC, .ai_socktype = server->way == WAY_UDP ? SOCK_DGRAM : SOCK_STREAM};
    int fd = -1;
    if (getaddrinfo(server->host, server->port, &hints, &found) != 0) {
        (void)fail("cannot resolve its name: check the spelling and this host's DNS settings", "");
        return -1;
    }
    for (const struct addrinfo *at = found; at != NULL && fd < 0; at = at->ai_next) {
        fd = connect_to(at);
    }
    if (fd < 0) {
        (void)fail("it is unreachable", strerror(errno));
    }
    freeaddrinfo(found);
    return fd;
}

/* ---- UDP ----------------------------------------------------------------------------------------------------------- */

static int send_datagrams(int fd, const char *messages, size_t size)
{
    for (size_t at = 0; at < size;) {
        char *message = NULL;
        size_t length = strtoul(messages + at, &message, 10);
        at = (size_t)(message - messages) + 1;
        if (length == 0 || length > size - at || send(fd, messages + at, length, 0) < 0) {
            return fail("it rejects messages", strerror(errno));
        }
        at += length;
    }
    struct pollfd answer = {.fd = fd, .events = POLLIN}; /* its host may say that nobody listens there */
    if (poll(&answer, 1, ANSWER_MS) == 1 && recv(fd, &(char){0}, 1, MSG_DONTWAIT) < 0 && errno != EAGAIN) {
        return fail("nothing is listening there", strerror(errno));
    }
    return EXIT_SUCCESS;
}

/* ---- TCP and TLS --------------------------------------------------------------------------------------------------- */

/* Until the other side's kernel has all. */
static bool is_taken(int fd)
{
    int left = 1;
    for (uint64_t end_ms = clock_now_ms() + TAKEN_MS; clock_now_ms() < end_ms; (void)usleep(20000)) {
        if (ioctl(fd, SIOCOUTQ, &left) != 0 || left == 0) {
            break;
        }
    }
    return left == 0;
}

/* No syslog server answers: what does is something else, or wants none of it. */
static int judge_end(int fd, ssize_t got)
{
    if (got > 0) {
        return fail("the server replied, which a syslog server never does: check the port", "");
    }
    if (got < 0 && (errno == ECONNRESET || errno == EPIPE)) {
        return fail("it closed the connection", "");
    }
    return is_taken(fd) ? EXIT_SUCCESS : fail("it did not accept all messages", "");
}

static int send_plain(int fd, const char *messages, size_t size)
{
    char answer = 0;
    for (size_t done = 0; done < size;) {
        ssize_t sent = send(fd, messages + done, size - done, MSG_NOSIGNAL);
        if (sent < 0) {
            return fail("it closed the connection", strerror(errno));
        }
        done += (size_t)sent;
    }
    (void)shutdown(fd, SHUT_WR); /* fails only where the connection is gone, which recv() tells */
    struct pollfd ended = {.fd = fd, .events = POLLIN};
    return judge_end(fd, poll(&ended, 1, ANSWER_MS) == 1 ? recv(fd, &answer, 1, 0) : 0);
}

/* A certificate that this host trusts, for just this name or address. */
static SSL *tls_create(SSL_CTX *context, const struct server *server, int fd)
{
    struct in6_addr ip;
    bool literal = inet_pton(AF_INET, server->host, &ip) == 1 || inet_pton(AF_INET6, server->host, &ip) == 1;
    SSL *tls = context == NULL || SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) != 1 ||
                       SSL_CTX_set_default_verify_paths(context) != 1
                   ? NULL
                   : SSL_new(context);
    if (tls == NULL) {
        return NULL;
    }
    SSL_set_verify(tls, SSL_VERIFY_PEER, NULL);
    bool named = literal ? X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(tls), server->host) == 1
                         : SSL_set1_host(tls, server->host) == 1 && SSL_set_tlsext_host_name(tls, server->host) == 1;
    if (!named || SSL_set_fd(tls, fd) != 1) {
        SSL_free(tls);
        return NULL;
    }
    return tls;
}

static int tell_tls(SSL *tls)
{
    long verified = SSL_get_verify_result(tls);
    const char *reason = ERR_reason_error_string(ERR_peek_error());
    return verified != X509_V_OK
               ? fail("this host does not trust its certificate", X509_verify_cert_error_string(verified))
               : fail("the TLS handshake failed", reason != NULL ? reason : "it closed the connection");
}

static int send_encrypted(int fd, const struct server *server, const char *messages, size_t size)
{
    char answer = 0;
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    if (context != NULL) { /* many servers just close */
        (void)SSL_CTX_set_options(context, SSL_OP_IGNORE_UNEXPECTED_EOF);
    }
    SSL *tls = tls_create(context, server, fd);
    if (tls == NULL) {
        SSL_CTX_free(context);
        return fail("cannot set up TLS on this host", "");
    }
    int rv = EXIT_SUCCESS;
    if (SSL_connect(tls) != 1 || SSL_write(tls, messages, (int)size) != (int)size) {
        rv = tell_tls(tls);
    } else {
        (void)SSL_shutdown(tls); /* our half */
        const struct timeval limit = {.tv_sec = ANSWER_MS / 1000};
        (void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
        int got = SSL_read(tls, &answer, 1); /* with TLS 1.3 a server refuses a client only now */
        int error = got > 0 ? SSL_ERROR_NONE : SSL_get_error(tls, got);
        rv = error == SSL_ERROR_SSL ? tell_tls(tls) : judge_end(fd, got > 0 ? 1 : error == SSL_ERROR_SYSCALL ? -1 : 0);
    }
    SSL_free(tls);
    SSL_CTX_free(context);
    return rv;
}

/* ---- the program --------------------------------------------------------------------------------------------------- */

int syslog_send_main(int argc, char **argv)
{
    static char messages[INPUT_MAX + 1]; /* ends with a zero */
    struct server server = {0};
    if (argc != 3 || !parse(argv[2], &server)) {
        return fail("usage: droverd --syslog udp://HOST:PORT|tcp://HOST:PORT|tls://HOST:PORT < MESSAGES", "");
    }
    (void)signal(SIGALRM, on_late);
    (void)alarm(LIMIT_S);
    if (!drop_rights()) {
        return fail("cannot drop privileges", strerror(errno));
    }
    ssize_t got = file_read_most(STDIN_FILENO, messages, INPUT_MAX);
    size_t size = got > 0 ? (size_t)got : 0;
    int fd = connect_any(&server);
    return fd < 0                  ? EXIT_FAILURE
           : server.way == WAY_UDP ? send_datagrams(fd, messages, size)
           : server.way == WAY_TCP ? send_plain(fd, messages, size)
                                   : send_encrypted(fd, &server, messages, size);
}
