/* SPDX-License-Identifier: Apache-2.0 */
/* A VM's serial console on this terminal. */
#include "cli/console/console.h"

#include <curl/curl.h>
#include <errno.h>
#include <libwebsockets.h>
#include <openssl/x509v3.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <termios.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/limits.h"
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "cli/core/time_text.h"

#define TYPED_SIZE   4096u
#define RECEIVE_SIZE 4096u
#define HISTORY_SIZE 65536 /* what the port keeps */
#define PAUSE_US     (300 * LWS_US_PER_MS)
#define LINGER_US    LWS_US_PER_SEC /* after the end of a stdin that is no terminal */
#define SILENCE_US   (5 * LWS_US_PER_SEC) /* instead, until output arrives: a busy host can take that long to send the history */

struct console {
    const char *server; /* for people */
    const char *token;  /* that lets us in; NULL: none */
    char ipv6[LIMIT_PATH_SIZE]; /* that the server's certificate has to be for; "": libwebsockets looks */
    struct lws_context *context;
    struct lws *link;
    struct lws *input;
    lws_sorted_usec_list_t linger;
    uint8_t typed[LWS_PRE + TYPED_SIZE]; /* waits to be sent */
    size_t typed_size;
    bool connected, over;
    bool heard, lingering;
    bool hung_up; /* stdin's other end is closed, but not all of it is read */
    /* What the guest wrote before comes at once, and unmarked: all that arrives before a
     * pause. Only when not all of it shall be shown. */
    bool gathering;
    bool peer, screen;
    unsigned lines;
    lws_sorted_usec_list_t pause;
    uint8_t history[HISTORY_SIZE];
    size_t history_size;
    int error;
    char reason[ERROR_TEXT_SIZE];
};

static void history_show(struct console *console);

static void end(struct console *console, int error, const char *reason)
{
    if (!console->over && console->gathering) {
        history_show(console);
    }
    if (!console->over) {
        console->over = true;
        console->error = error;
        (void)snprintf(console->reason, sizeof(console->reason), "%s", reason);
        lws_cancel_service(console->context); /* else lws_service() waits for the next event first */
    }
}

static void linger_over(lws_sorted_usec_list_t *timer)
{
    struct console *console = lws_container_of(timer, struct console, linger);
    end(console, 0, "");
}

static void linger(struct console *console)
{
    console->lingering = true;
    lws_sul_schedule(console->context, 0, &console->linger, linger_over,
                     console->heard ? LINGER_US : SILENCE_US);
}

/* ---- stdin ---------------------------------------------------------------------------
 */

static int take_typed(struct console *console)
{
    if (console->over) {
        return -1; /* the link may have gone in the same turn */
    }
    size_t room = TYPED_SIZE - console->typed_size;
    if (!console->connected || room == 0) {
        (void)lws_rx_flow_control(console->input,
                                  0); /* until there is somewhere to put it */
        return 0;
    }
    uint8_t *at = console->typed + LWS_PRE + console->typed_size;
    ssize_t got = read(STDIN_FILENO, at, room);
    if (got < 0) {
        return errno == EINTR || errno == EAGAIN ? 0 : -1;
    }
    const uint8_t *escape = memchr(at, CONSOLE_ESCAPE, (size_t)got);
    if (escape != NULL && isatty(STDIN_FILENO)) {
        end(console, 0, "");
        return 0;
    }
    if (got == 0) {
        linger(console);
        return -1;
    }
    console->typed_size += (size_t)got;
    (void)lws_callback_on_writable(console->link);
    return 0;
}

/* lws closes a pipe at its other end's hangup, whatever is left in it. That can be read without waiting. */
static void take_rest(struct console *console)
{
    while (console->hung_up && console->connected && console->typed_size < TYPED_SIZE) {
        ssize_t got = read(STDIN_FILENO, console->typed + LWS_PRE + console->typed_size, TYPED_SIZE - console->typed_size);
        if (got > 0) {
            console->typed_size += (size_t)got;
            (void)lws_callback_on_writable(console->link);
        } else if (got == 0 || errno != EINTR) {
            console->hung_up = false;
            linger(console);
        }
    }
}

static int on_input(struct lws *wsi, enum lws_callback_reasons reason, void *user,
                    void *in, size_t size)
{
    struct console *console = lws_context_user(lws_get_context(wsi));
    switch (reason) {
    case LWS_CALLBACK_RAW_RX_FILE:
        return take_typed(console);
    case LWS_CALLBACK_RAW_CLOSE_FILE:
        console->input = NULL;
        console->hung_up = !console->over;
        take_rest(console);
        return 0;
    default:
        return 0;
    }
}

/* ---- the link ------------------------------------------------------------------------
 */

static int show(struct console *console, const uint8_t *data, size_t size)
{
    while (size > 0) {
        ssize_t written = write(STDOUT_FILENO, data, size);
        if (written < 0 && errno == EAGAIN) { /* stdin, which must not block, may be the same connection */
            struct pollfd room = {.fd = STDOUT_FILENO, .events = POLLOUT};
            (void)poll(&room, 1, -1);
        } else if (written < 0 && errno != EINTR) {
            end(console, -errno, "cannot write to stdout");
            return -1;
        }
        if (written > 0) {
            data += written;
            size -= (size_t)written;
        }
    }
    return 0;
}

static void history_show(struct console *console)
{
    size_t at = console->history_size;
    unsigned lines = console->lines;
    console->gathering = false;
    /* An unfinished line counts, so that a prompt is seen. */
    while (lines > 0 && at > 0) {
        at--;
        bool ends = at > 0 && console->history[at - 1] == '\n';
        lines -= ends ? 1 : 0;
    }
    (void)show(console, console->history + at, console->history_size - at);
}

static void pause_over(lws_sorted_usec_list_t *timer)
{
    struct console *console = lws_container_of(timer, struct console, pause);
    if (console->gathering) {
        history_show(console);
    }
}

static int received(struct console *console, const uint8_t *data, size_t size)
{
    bool first = !console->heard;
    console->heard = true;
    if (first && console->lingering) {
        linger(console);
    }
    if (!console->gathering) {
        return show(console, data, size);
    }
    if (size > HISTORY_SIZE - console->history_size) {
        history_show(console); /* more than there can be of it: the guest writes on */
        return show(console, data, size);
    }
    memcpy(console->history + console->history_size, data, size);
    console->history_size += size;
    lws_sul_schedule(lws_get_context(console->link), 0, &console->pause, pause_over,
                     PAUSE_US);
    return 0;
}

static int send_typed(struct console *console)
{
    if (console->typed_size == 0) {
        return 0;
    }
    int sent = lws_write(console->link, console->typed + LWS_PRE, console->typed_size,
                         LWS_WRITE_BINARY);
    if (sent < 0) {
        return -1;
    }
    console->typed_size = 0; /* lws keeps what the socket did not take */
    if (console->input != NULL) {
        (void)lws_rx_flow_control(console->input, 1);
    }
    take_rest(console);
    return 0;
}

/* lws' own words do not tell why a certificate was refused. */
static void connection_failed(struct console *console, const char *why)
{
    char text[ERROR_TEXT_SIZE], now[TIME_TEXT_SIZE];
    bool tls = strstr(why, "SSL") != NULL || strstr(why, "tls") != NULL;
    (void)snprintf(text, sizeof(text), "cannot open the console at %s: %.120s%s%s%s", console->server, why,
                   tls ? "; check this machine's clock (" : "",
                   tls ? time_text(clock_wall_ms(), now) : "",
                   tls ? ") and that --ca is the cluster's ca.pem" : "");
    end(console, -ECONNREFUSED, text);
}

static int add_token(const struct console *console, struct lws *wsi, uint8_t **at, size_t size)
{
    char value[512];
    int length = snprintf(value, sizeof(value), "Bearer %s", console->token);
    return length < (int)sizeof(value) && lws_add_http_header_by_token(wsi, WSI_TOKEN_HTTP_AUTHORIZATION, (const uint8_t *)value,
                                                                       length, at, *at + size) == 0
               ? 0
               : -1;
}

/* libwebsockets cuts an address off at its first colon. */
static bool is_named(const struct console *console, X509_STORE_CTX *chain)
{
    return console->ipv6[0] == '\0' || X509_STORE_CTX_get_error_depth(chain) > 0 ||
           X509_check_ip_asc(X509_STORE_CTX_get_current_cert(chain), console->ipv6, 0) == 1;
}

static int on_link(struct lws *wsi, enum lws_callback_reasons reason, void *user,
                   void *in, size_t size)
{
    struct console *console = lws_context_user(lws_get_context(wsi));
    switch (reason) {
    case LWS_CALLBACK_OPENSSL_PERFORM_SERVER_CERT_VERIFICATION:
        return is_named(console, user) ? 0 : 1;
    case LWS_CALLBACK_CLIENT_APPEND_HANDSHAKE_HEADER:
        return console->token != NULL ? add_token(console, wsi, in, size) : 0;
    case LWS_CALLBACK_CLIENT_ESTABLISHED:
        console->connected = true;
        if (console->gathering) {
            lws_sul_schedule(lws_get_context(wsi), 0, &console->pause, pause_over, PAUSE_US);
        }
        if (console->input != NULL) {
            (void)lws_rx_flow_control(console->input, 1);
        }
        take_rest(console);
        return 0;
    case LWS_CALLBACK_CLIENT_RECEIVE:
        return received(console, in, size);
    case LWS_CALLBACK_CLIENT_WRITEABLE:
        return send_typed(console);
    case LWS_CALLBACK_CLIENT_CONNECTION_ERROR:
        connection_failed(console, in != NULL ? in : "no response");
        return 0;
    case LWS_CALLBACK_CLIENT_CLOSED:
        console->connected = false; /* lws frees the link, and may still tell of input */
        end(console, DROVER_ECLOSED,
            "the console was closed: the VM has stopped or migrated to another host");
        return 0;
    default:
        return 0;
    }
}

static const struct lws_protocols protocols[] = {
    {.name = "drover-console", .callback = on_link, .rx_buffer_size = RECEIVE_SIZE},
    {.name = "input", .callback = on_input},
    {.name = "drover-screen", .callback = on_link, .rx_buffer_size = RECEIVE_SIZE},
    {0},
};

static struct lws_context *create_context(const struct client_config *config,
                                          struct console *console)
{
    struct lws_context_creation_info info = {0};
    info.port = CONTEXT_PORT_NO_LISTEN;
    info.protocols = protocols;
    info.user = console;
    info.options = LWS_SERVER_OPTION_DO_SSL_GLOBAL_INIT |
                   LWS_SERVER_OPTION_SKIP_SERVER_CANONICAL_NAME;
    info.client_ssl_ca_filepath = config->ca_path;
    info.client_ssl_cert_filepath = config->certificate_path;
    info.client_ssl_private_key_filepath = config->key_path;
    lws_set_log_level(0, NULL); /* what fails is told by us, once */
    return lws_create_context(&info);
}

struct server {
    char host[LIMIT_PATH_SIZE];    /* IPv6 in brackets */
    char address[LIMIT_PATH_SIZE]; /* without them */
    int port;
};

/* As all other requests are read. */
static int read_url(const char *url, struct server *ret_server)
{
    char *scheme = NULL, *host = NULL, *port = NULL;
    CURLU *parts = curl_url();
    bool good = parts != NULL && curl_url_set(parts, CURLUPART_URL, url, 0) == CURLUE_OK &&
                curl_url_get(parts, CURLUPART_SCHEME, &scheme, 0) == CURLUE_OK && strcmp(scheme, "https") == 0 &&
                curl_url_get(parts, CURLUPART_HOST, &host, 0) == CURLUE_OK && strlen(host) < sizeof(ret_server->host) &&
                curl_url_get(parts, CURLUPART_PORT, &port, CURLU_DEFAULT_PORT) == CURLUE_OK;
    if (good) {
        bool ipv6 = host[0] == '[';
        (void)snprintf(ret_server->host, sizeof(ret_server->host), "%s", host);
        (void)snprintf(ret_server->address, sizeof(ret_server->address), "%.*s", (int)strlen(host) - (ipv6 ? 2 : 0), host + ipv6);
        ret_server->port = atoi(port);
    }
    curl_free(scheme);
    curl_free(host);
    curl_free(port);
    curl_url_cleanup(parts);
    return good ? 0 : DROVER_EBADINPUT;
}

static int open_link(struct lws_context *context, const struct client_config *config,
                     const char *vm_name, struct console *console, struct error *err)
{
    char path[LIMIT_PATH_SIZE];
    struct server server = {.host = "localhost", .port = 80};
    struct lws_client_connect_info info = {.context = context};
    const char *protocol = protocols[console->screen ? 2 : 0].name;
    (void)snprintf(path, sizeof(path), "/api/v1/vms/%s/%s", vm_name,
                   console->screen ? "screen" : "console");
    if (config->url == NULL) {
        (void)snprintf(server.address, sizeof(server.address), "+%s", config->socket_path); /* a unix socket's */
    } else if (read_url(config->url, &server) != 0) {
        return error_set(err, DROVER_EBADINPUT, "--url %s: use the form https://HOST:PORT",
                         config->url);
    } else {
        bool ipv6 = server.host[0] == '[';
        (void)snprintf(console->ipv6, sizeof(console->ipv6), "%s", ipv6 && !console->peer ? server.address : "");
        /* Hosts know each other by the cluster's CA, not by names in DNS, nor by the time. */
        info.ssl_connection = LCCSCF_USE_SSL | (console->peer || ipv6 ? LCCSCF_SKIP_SERVER_CERT_HOSTNAME_CHECK : 0) |
                              (console->peer ? LCCSCF_ALLOW_EXPIRED : 0);
    }
    info.host = server.host;
    info.address = server.address;
    info.port = server.port;
    info.path = path;
    info.origin = info.host;
    info.protocol = protocol;
    info.local_protocol_name = protocol;
    info.pwsi = &console->link;
    if (lws_client_connect_via_info(&info) == NULL) {
        return error_set(err, -ECONNREFUSED, "cannot connect to %s; check that droverd is running there",
                         config->url != NULL ? config->url : config->socket_path);
    }
    return 0;
}

static int open_input(struct lws_context *context, struct console *console,
                      struct error *err)
{
    /* lws closes what it adopts: stdin itself stays ours. */
    lws_sock_file_fd_type fd = {.filefd = dup(STDIN_FILENO)};
    if (fd.filefd < 0) {
        return error_set(err, -errno, "cannot use stdin: %s", strerror(errno));
    }
    console->input =
        lws_adopt_descriptor_vhost(lws_get_vhost_by_name(context, "default"),
                                   LWS_ADOPT_RAW_FILE_DESC, fd, protocols[1].name, NULL);
    if (console->input == NULL) {
        return error_set(err, -EIO,
                         "cannot poll stdin; it must be a terminal, a pipe or a file");
    }
    return 0;
}

static bool make_raw(struct termios *before)
{
    if (!isatty(STDIN_FILENO) || tcgetattr(STDIN_FILENO, before) != 0) {
        return false;
    }
    struct termios raw = *before;
    cfmakeraw(&raw);
    return tcsetattr(STDIN_FILENO, TCSANOW, &raw) == 0;
}

int console_run(const struct client_config *config, const char *vm_name,
                const struct console_options *options, struct error *err)
{
    struct console *console = calloc(1, sizeof(*console));
    struct lws_context *context =
        console == NULL ? NULL : create_context(config, console);
    if (context == NULL) {
        free(console);
        return error_set(err, -ENOMEM,
                         "cannot start the console; check free memory, and --ca, --cert and --key");
    }
    console->context = context;
    console->lines = options->lines;
    console->gathering = options->lines != CONSOLE_ALL_LINES;
    console->peer = options->peer;
    console->screen = options->screen;
    console->server = config->url != NULL ? config->url : config->socket_path;
    console->token = config->url != NULL && config->certificate_path == NULL ? config->token : NULL;
    int rv = open_link(context, config, vm_name, console, err);
    if (rv == 0) {
        rv = open_input(context, console, err);
    }
    if (rv == 0) {
        struct termios before;
        bool raw = make_raw(&before);
        while (!console->over && lws_service(context, 0) >= 0) {
        }
        if (raw) {
            (void)tcsetattr(STDIN_FILENO, TCSANOW,
                            &before); /* nothing better can be done */
        }
        rv = console->error == 0 ? 0
                                 : error_set(err, console->error, "%s", console->reason);
    }
    lws_context_destroy(context);
    free(console);
    return rv;
}
