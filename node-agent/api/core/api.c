/* SPDX-License-Identifier: Apache-2.0 */
/* The API over HTTP: who asks, by which port; the page's files; consoles and screens; what goes to the core. */
#include "consensus/state/cluster_state.h"
#include "consensus/state/auth/users.h"
#include "node-agent/api/core/api.h"

#include <errno.h>
#include <openssl/evp.h>
#include <openssl/x509.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/limits.h"
#include "node-agent/api/auth/api_audit.h"
#include "node-agent/api/auth/api_permissions.h"
#include "node-agent/api/auth/local_actor.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_core.h"
#include "node-agent/api/core/api_error.h"
#include "node-agent/api/core/api_gzip.h"
#include "node-agent/api/core/api_relay.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/core/web_files.h"
#include "node-agent/api/vm/api_console.h"
#include "node-agent/http/http_server.h"
#include "node-agent/http/web_socket.h"
#include "node-agent/peers/tls/pki.h"
#include "node-agent/peers/tls/tls_context.h"
#include "node-agent/proxy/proxy.h"
#include "node-agent/proxy/proxy_config.h"

#define LOCAL_CONNECTIONS_MAX 256u
#define DOOR_CONNECTIONS_MAX  3000u /* more than HAProxy makes: it limits them by who they are of */
#define API_FILE_SIZE         1024
/* Of somebody who is not logged in: a name, a password, a code. */
#define STRANGER_BODY_BYTES 16384u
/* Smaller answers fit into a packet or two as they are. */
#define GZIP_BYTES_MIN 4096u
#define METRICS_PATH   "/api/v1/metrics"
#define BACKUP_PATH    "/api/v1/cluster/backup"
/* How often those who look into VMs are judged again. */
#define JUDGE_MS 2000u
/* Proxies in front end a connection that is quiet for a minute, or less. */
#define PING_MS 20000u
/* Scripts, styles and connections: this host's own alone. The terminal makes styles as it goes. */
#define WEB_POLICY_CONSOLE                                                               \
    "default-src 'none'; script-src 'self'; style-src 'self' 'unsafe-inline'; img-src 'self' data:; " \
    "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
#define WEB_POLICY                                                                       \
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; "    \
    "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

/* Short enough for the end of a WebSocket. */
#define TEXT_FOREIGN                                                                                                   \
    "cross-origin request rejected: if you use a reverse proxy, it must forward the 'Host' header with its port"
#define TEXT_PLAIN   "the connection is not encrypted: open the web UI with https://, also behind a reverse proxy"
static_assert(sizeof(TEXT_FOREIGN) <= WEB_SOCKET_CONTROL_MAX - 1 && sizeof(TEXT_PLAIN) <= WEB_SOCKET_CONTROL_MAX - 1, "they are not cut");

enum port {
    PORT_LOCAL,   /* whoever may open the socket is an administrator */
    PORT_MEMBERS, /* other hosts, by their certificates */
    PORT_WEB,     /* people and programs */
};

/* A request until it is answered; a console, until that has ended. */
struct request {
    struct api *api;
    struct http_link *link;
    struct api_call *call; /* under way */
    enum port port;
    char path[API_PATH_SIZE + 1];        /* one more, to see what is too long */
    char key[LIMIT_REQUEST_ID_SIZE + 1]; /* the same */
    char revision[API_REVISION_SIZE];
    char from[80]; /* the client's address, or as in local_actor.h */
    struct pki_identity member;
    struct api_who who;
    struct api_shown shown;
    bool foreign;                 /* another server's page sends it */
    char login[API_SESSION_SIZE]; /* the session that this request begins; "-": it ends one; "": neither */
    char device[API_DEVICE_SIZE];
    char device_before[API_DEVICE_SIZE];
    struct api_gzip *gzip; /* the answer is being made smaller */
    char *answer;
    size_t answer_size;
    struct request *next; /* of those whose answers are made smaller, or who look into VMs */
    /* Who looks into a VM: */
    const char *protocol;
    struct api_console *console; /* one of them */
    struct api_relay *relay;
    uint64_t pinged_ms;
};

struct api {
    uv_loop_t *loop;
    struct api_core *core;
    struct http_server *local, *behind; /* behind the door */
    struct proxy *door;
    struct request *packed;
    uv_idle_t packing;
    struct request *looking;
    uv_timer_t judging;
    struct tls_context *far; /* for connections to other hosts; NULL: this one has no certificate */
    struct proxy_open ports[PROXY_PORTS];
    char files[PROXY_PORTS][3][API_FILE_SIZE], hosts[PROXY_PORTS][LIMIT_ADDRESS_SIZE];
    unsigned handles;
    void (*closed)(void *owner);
    void *closed_owner;
};

/* ---- the end of a request ---------------------------------------------------------- */

static void unlist(struct request **list, const struct request *request)
{
    while (*list != NULL && *list != request) {
        list = &(*list)->next;
    }
    if (*list != NULL) {
        *list = request->next;
    }
}

static void request_free(struct request *request)
{
    if (request->call != NULL) {
        api_call_cancel(TAKE(request->call));
    }
    unlist(&request->api->packed, request);
    unlist(&request->api->looking, request);
    api_gzip_free(request->gzip);
    free(request->answer);
    explicit_bzero(request, sizeof(*request));
    free(request);
}

/* ---- answers ----------------------------------------------------------------------- */

/* A piece of a file, by its path. */
static bool is_data(const struct request *request, unsigned status)
{
    static const char end[] = "/data";
    size_t size = strcspn(request->path, "?");
    return status == 200 && size > strlen(end) && strncmp(request->path + size - strlen(end), end, strlen(end)) == 0;
}

static const char *content_type(const struct request *request, unsigned status)
{
    return status == 200 && strcmp(request->path, METRICS_PATH) == 0 ? "text/plain; version=0.0.4; charset=utf-8"
           : is_data(request, status)                                ? "application/octet-stream"
                                                                     : "application/json";
}

/* What only browsers mind. */
static int print_web_headers(const struct request *request, const char *policy, struct buffer *out)
{
    bool ends = strcmp(request->login, "-") == 0;
    int rv = 0;
    if (request->login[0] != '\0') {
        rv = buffer_printf(out, "set-cookie: " API_COOKIE "=%s; Path=/; Secure; HttpOnly; SameSite=Strict; Max-Age=%u\r\n",
                           ends ? "" : request->login, ends ? 0 : API_SESSION_MS / 1000);
    }
    if (rv == 0 && strcmp(request->device, request->device_before) != 0) {
        rv = buffer_printf(out, "set-cookie: " API_DEVICE_COOKIE "=%s; Path=/; Secure; HttpOnly; SameSite=Strict; Max-Age=31536000\r\n",
                           request->device);
    }
    if (rv == 0 && (api_who_known(&request->who) || (request->login[0] != '\0' && !ends))) {
        rv = buffer_printf(out, PROXY_HEADER_KNOWN ": 1\r\n");
    }
    return rv != 0 ? rv
                   : buffer_printf(out,
                                   "content-security-policy: %s\r\nx-content-type-options: nosniff\r\nreferrer-policy: no-referrer\r\n",
                                   policy);
}

/* Takes the answer's text. */
static void send_answer(struct request *request, unsigned status, bool gzipped)
{
    CLEANUP(buffer_done) struct buffer headers = {0};
    int rv = buffer_printf(&headers, "content-type: %s\r\ncache-control: no-store\r\n%s", content_type(request, status),
                           gzipped ? "content-encoding: gzip\r\n" : "");
    rv = rv != 0 || request->port != PORT_WEB ? rv : print_web_headers(request, WEB_POLICY, &headers);
    rv = rv != 0 ? rv : buffer_append(&headers, "", 1);
    struct http_link *link = request->link;
    struct http_answer answer = {.status = rv != 0 ? 500 : status,
                                 .headers = rv != 0 ? NULL : (const char *)headers.data,
                                 .data = request->answer,
                                 .size = request->answer_size,
                                 .owned = request->answer,
                                 .closes = request->api->closed != NULL};
    request->answer = NULL;
    link->request = NULL;
    request_free(request);
    http_answer(link, &answer);
}

/* A piece of each, so that the loop does other work in between. */
static void on_packing(uv_idle_t *idle)
{
    struct api *api = idle->data;
    struct request *next = NULL;
    for (struct request *request = api->packed; request != NULL; request = next) {
        size_t size = 0;
        next = request->next;
        if (!api_gzip_work(request->gzip)) {
            continue;
        }
        char *smaller = api_gzip_take(request->gzip, &size);
        if (smaller != NULL) {
            free(request->answer);
            request->answer = smaller;
            request->answer_size = size;
        }
        send_answer(request, 200, smaller != NULL);
    }
    if (api->packed == NULL) {
        (void)uv_idle_stop(idle); /* always 0 */
    }
}

static bool takes_gzip(const struct request *request)
{
    const char *accepted = http_head_value(&request->link->head, "accept-encoding");
    return request->port == PORT_WEB && accepted != NULL && api_gzip_accepted(accepted);
}

static void on_answer(void *owner, unsigned status, const char *body, size_t size)
{
    struct request *request = owner;
    struct api *api = request->api;
    request->call = NULL;
    request->answer = malloc(size + 1);
    request->answer_size = request->answer == NULL ? 0 : size;
    if (request->answer == NULL) {
        send_answer(request, 500, false);
        return;
    }
    memcpy(request->answer, body, size);
    /* What is read may be long, and far from the browser. */
    if (status == 200 && size >= GZIP_BYTES_MIN && strcmp(request->link->head.method, "GET") == 0 && !is_data(request, status) &&
        takes_gzip(request)) {
        request->gzip = api_gzip_create(request->answer, size);
    }
    if (request->gzip == NULL) {
        send_answer(request, status, false);
        return;
    }
    request->next = api->packed;
    api->packed = request;
    CHECK(uv_idle_start(&api->packing, on_packing) == 0);
}

static void refuse(struct request *request, int error, const char *reason, const char *text)
{
    unsigned status = 0;
    const struct error err = error_of_text(error, reason, text);
    request->answer = api_error_text(&err, NULL, &status);
    request->answer_size = request->answer == NULL ? 0 : strlen(request->answer);
    send_answer(request, status, false);
}

/* A file of the page. */
static void answer_file(struct request *request)
{
    bool lasting = false;
    struct http_link *link = request->link;
    const char *method = link->head.method;
    const char *known = http_head_value(&link->head, "if-none-match");
    bool reads = strcmp(method, "GET") == 0 || strcmp(method, "HEAD") == 0;
    const struct web_file *file = reads ? web_file_find(request->path, &lasting) : NULL;
    if (file == NULL && strcmp(method, "OPTIONS") != 0) {
        refuse(request, DROVER_ENOTFOUND, "path_not_found", "no such page");
        return;
    }
    CLEANUP(buffer_done) struct buffer headers = {0};
    struct http_answer answer = {.status = 200}; /* other proxies ask with OPTIONS whether the host is well */
    int rv = 0;
    if (file != NULL) {
        const char *policy = strcmp(file->path, "/console.html") == 0 ? WEB_POLICY_CONSOLE : WEB_POLICY;
        bool same = known != NULL && strcmp(known, file->tag) == 0;
        answer = (struct http_answer){.status = same ? 304 : 200, .data = file->data, .size = same ? 0 : file->size};
        rv = buffer_printf(&headers, "content-type: %s\r\ncontent-encoding: gzip\r\netag: %s\r\ncache-control: %s\r\n", file->type,
                           file->tag, lasting ? "max-age=31536000, immutable" : "no-cache");
        rv = rv != 0 ? rv : print_web_headers(request, policy, &headers);
        rv = rv != 0 ? rv : buffer_append(&headers, "", 1);
    }
    answer.status = rv != 0 ? 500 : answer.status;
    answer.headers = rv != 0 ? NULL : (const char *)headers.data;
    link->request = NULL;
    request_free(request);
    http_answer(link, &answer);
}

/* ---- who asks ---------------------------------------------------------------------- */

/* By a token, or by a browser's session: then what changes something, and what a page of another
 * server could open, must come from our own page. */
static void identify(struct request *request, bool from_page)
{
    static const char bearer[] = "Bearer ";
    const struct http_head *head = &request->link->head;
    const char *text = http_head_value(head, "authorization");
    const char *origin = http_head_value(head, "origin");
    const char *host = http_head_value(head, "host");
    if (text != NULL && strncasecmp(text, bearer, strlen(bearer)) == 0) { /* any other is for a proxy in front */
        size_t size = strlen(text);
        if (size - strlen(bearer) < sizeof(request->shown.token)) {
            memcpy(request->shown.token, text + strlen(bearer), size + 1 - strlen(bearer));
            (void)api_core_knows(request->api->core, &request->shown, &request->who);
        }
        return;
    }
    request->foreign = from_page && origin != NULL && !api_origin_is(origin, host != NULL ? host : "");
    if (request->foreign || (from_page && origin == NULL)) {
        return;
    }
    for (size_t i = 0; i < head->count && request->shown.session[0] == '\0'; i++) { /* clients may send several */
        if (strcasecmp(head->names[i], "cookie") == 0 &&
            api_cookie_find(head->values[i], request->shown.session, sizeof(request->shown.session))) {
            (void)api_core_knows(request->api->core, &request->shown, &request->who);
        }
    }
}

/* A certificate of the CA is good only as long as its host is a member: also for connections that are there already. */
static bool is_member(const struct request *request)
{
    return request->port != PORT_MEMBERS || api_core_admits(request->api->core, &request->member);
}

static bool is_witness(const struct request *request)
{
    const struct api_core *core = request->api->core;
    const Drover__HostRecord *host = request->port != PORT_MEMBERS
                                         ? NULL
                                         : cluster_state_host(core->backend->state(core->owner), request->member.host_id);
    return host != NULL && host->witness;
}

/* As the door has seen it. */
static void read_certificate(struct request *request)
{
    const char *text = http_head_value(&request->link->head, PROXY_HEADER_CERTIFICATE);
    size_t size = text != NULL ? strlen(text) : 0;
    uint8_t *der = size > 0 && size <= HTTP_HEAD_BYTES_MAX ? malloc(size) : NULL;
    int got = der != NULL ? EVP_DecodeBlock(der, (const uint8_t *)text, (int)size) : -1; /* with zeros at its end, which d2i leaves */
    const uint8_t *at = der;
    X509 *certificate = got > 0 ? d2i_X509(NULL, &at, got) : NULL;
    if (certificate == NULL || pki_identity_x509(certificate, &request->member) != 0) {
        request->member = (struct pki_identity){.cluster_id = "?"}; /* nobody's */
    }
    X509_free(certificate);
    free(der);
}

/* ---- consoles and screens ---------------------------------------------------------- */

static void on_console_closed(void *owner)
{
    request_free(owner);
}

/* Whether whoever looks into a VM may go on. */
static bool is_admitted(struct request *request)
{
    struct api_who who = {0};
    struct error err = {0};
    if (request->port != PORT_WEB) {
        return is_member(request);
    }
    return api_core_still_knows(request->api->core, &request->shown, &who) &&
           api_permissions_check_look(request->api->core, &who, &request->shown, request->path, &err) == 0;
}

static void on_judging(uv_timer_t *timer)
{
    struct api *api = timer->data;
    struct request *next = NULL;
    for (struct request *request = api->looking; request != NULL; request = next) {
        next = request->next;
        uint64_t now_ms = clock_now_ms();
        if (is_admitted(request)) {
            if (request->console != NULL && now_ms - request->pinged_ms >= PING_MS) { /* one on another host is pinged there */
                request->pinged_ms = now_ms;
                api_console_ping(request->console);
            }
            continue;
        }
        if (request->console != NULL) {
            api_console_end(request->console, "your session has ended, or you no longer have permission for this");
        } else {
            api_relay_end(request->relay);
        }
    }
    if (api->looking == NULL) {
        (void)uv_timer_stop(timer); /* always 0 */
    }
}

/* The event has a VM's name, which is in the path. */
static void note_look(const struct request *request)
{
    const struct api_core *core = request->api->core;
    char name[LIMIT_NAME_SIZE];
    const char *at = request->path + strlen("/api/v1/vms/");
    const char *way = at + strcspn(at, "/");
    (void)snprintf(name, sizeof(name), "%.*s", (int)(way - at), at);
    if (request->port == PORT_MEMBERS) {
        return;
    }
    char actor[LIMIT_NAME_SIZE];
    const Drover__ClusterState *view = cluster_state_view(core->backend->state(core->owner));
    const char *by = request->port == PORT_LOCAL ? local_actor_in(request->from) : local_actor_of_who(view, &request->who, actor);
    if (strstr(way, "/exec") != NULL) {
        api_audit_exec(core, by, request->from, name);
    } else {
        api_audit_access(core, by, request->from, strstr(way, "/screen") != NULL ? API_LOOK_SCREEN : API_LOOK_CONSOLE, name);
    }
}

static void begin_look(struct request *request)
{
    struct api *api = request->api;
    request->pinged_ms = clock_now_ms();
    request->next = api->looking;
    api->looking = request;
    if (!uv_is_active((const uv_handle_t *)&api->judging)) {
        CHECK(uv_timer_start(&api->judging, on_judging, JUDGE_MS, JUDGE_MS) == 0);
    }
    note_look(request);
}

/* A browser tells its page nothing of an answer that is no WebSocket: there it ends with the reason. */
static void refuse_look(struct request *request, int error, const char *reason, const char *text)
{
    struct http_link *link = request->link;
    if (request->port == PORT_WEB && http_head_value(&link->head, "origin") != NULL) {
        char shown[WEB_SOCKET_CONTROL_MAX];
        (void)snprintf(shown, sizeof(shown), "%s", text);
        const char *protocol = request->protocol;
        if (api_console_refuse(link, protocol, shown) == 0) {
            request_free(request);
            return;
        }
    }
    refuse(request, error, reason, text);
}

/* Removed hosts have no record any more. */
static bool believes(void *owner, const struct pki_identity *identity)
{
    const struct request *request = owner;
    const struct api_core *core = request->api->core;
    char address[LIMIT_ADDRESS_SIZE];
    const Drover__HostRecord *host = cluster_state_host(core->backend->state(core->owner), identity->host_id);
    return host != NULL && api_core_admits(core, identity) &&
           api_core_screen_elsewhere(request->api->core, request->path, address, sizeof(address)) && strcmp(address, host->api_address) == 0;
}

static void look(struct request *request)
{
    struct api *api = request->api;
    char address[LIMIT_ADDRESS_SIZE], socket_path[LIMIT_PATH_SIZE];
    struct error err = {0};
    char *query = strchr(request->path, '?');
    bool relayed = query != NULL && strcmp(query + 1, API_RELAY_QUERY) == 0;
    if (query != NULL) {
        *query = '\0';
    }
    int rv = 0;
    if (!relayed && api->far != NULL && api_core_screen_elsewhere(api->core, request->path, address, sizeof(address))) {
        const struct api_relay_config config = {.loop = api->loop,
                                                .link = request->link,
                                                .protocol = request->protocol,
                                                .path = request->path,
                                                .address = address,
                                                .context = api->far,
                                                .believes = believes,
                                                .closed = on_console_closed,
                                                .owner = request};
        rv = api_relay_open(&config, &request->relay, &err);
    } else {
        rv = api_core_console(api->core, request->path, socket_path, sizeof(socket_path), &err);
        rv = rv != 0 ? rv
                     : api_console_open(api->loop, request->link, request->protocol, socket_path, on_console_closed, request,
                                        &request->console, &err);
    }
    if (rv != 0) {
        refuse_look(request, rv, err.reason, err.text);
    } else {
        begin_look(request);
    }
}

static int check_look(const struct request *request, struct error *err)
{
    return request->port != PORT_WEB ? 0 : api_permissions_check_look(request->api->core, &request->who, &request->shown, request->path, err);
}

/* This host has heard by now what the others know of the login, its rights and the VM. */
static void on_judged(void *owner, unsigned status, const char *body, size_t size)
{
    struct request *request = owner;
    request->call = NULL;
    if (status != 401 && status != 403 && status < 500) { /* a console is no answer to a plain request */
        struct error err = {0};
        request->who = (struct api_who){0};
        (void)api_core_knows(request->api->core, &request->shown, &request->who);
        if (check_look(request, &err) == 0) {
            look(request);
        } else {
            refuse_look(request, err.code, err.reason, err.text);
        }
        return;
    }
    json_t *answer = json_loadb(body, size, 0, NULL);
    const char *text = json_string_value(json_object_get(json_object_get(answer, "error"), "message"));
    refuse_look(request, status == 403 ? API_EROLE : status == 401 ? API_ELOGIN : DROVER_ENOLEADER,
                json_string_value(json_object_get(json_object_get(answer, "error"), "reason")), text != NULL ? text : "refused");
    json_decref(answer);
}

static const char *protocol_of(const struct http_head *head)
{
    return web_socket_asks(head, API_CONSOLE_PROTOCOL)  ? API_CONSOLE_PROTOCOL
           : web_socket_asks(head, API_SCREEN_PROTOCOL) ? API_SCREEN_PROTOCOL
           : web_socket_asks(head, API_EXEC_PROTOCOL)   ? API_EXEC_PROTOCOL
                                                        : NULL;
}

/* A refusal passes through the core, which first catches up with the leader, and counts it for the audit log. */
static void judge_look(struct request *request)
{
    struct error err = {0};
    if (check_look(request, &err) == 0) {
        look(request);
    } else if (api_shown_any(&request->shown) && strlen(request->path) < API_PATH_SIZE) {
        const struct api_incoming incoming = {
            .method = "GET", .path = request->path, .who = &request->who, .shown = &request->shown, .from = request->from};
        int rv = api_core_serve(request->api->core, &incoming, on_judged, request, &request->call);
        if (rv != 0) {
            refuse(request, rv, NULL, NULL);
        }
    } else {
        refuse_look(request, err.code, err.reason, err.text);
    }
}

/* ---- a request --------------------------------------------------------------------- */

static int hex_of(char letter)
{
    return letter >= '0' && letter <= '9'   ? letter - '0'
           : letter >= 'a' && letter <= 'f' ? letter - 'a' + 10
           : letter >= 'A' && letter <= 'F' ? letter - 'A' + 10
                                            : -1;
}

/* Percent signs, but where what they stand for would mean something else. What is too long is cut to what is still too long. */
static void read_path(const char *target, char ret_path[API_PATH_SIZE + 1])
{
    size_t used = 0;
    for (const char *at = target; *at != '\0' && used < API_PATH_SIZE; at++) {
        int high = *at == '%' ? hex_of(at[1]) : -1;
        int low = high >= 0 ? hex_of(at[2]) : -1;
        char letter = low >= 0 ? (char)(16 * high + low) : '\0';
        if (low >= 0 && (unsigned char)letter > ' ' && letter != 0x7f && strchr("/?&=%#", letter) == NULL) {
            ret_path[used++] = letter;
            at += 2;
        } else {
            ret_path[used++] = *at;
        }
    }
    ret_path[used] = '\0';
}

static void copy_header(const struct http_head *head, const char *name, char *ret_text, size_t size)
{
    const char *value = http_head_value(head, name);
    (void)snprintf(ret_text, size, "%s", value != NULL ? value : "");
}

static enum port port_of(const struct http_head *head, bool behind)
{
    const char *name = behind ? http_head_value(head, PROXY_HEADER_PORT) : NULL;
    return !behind ? PORT_LOCAL : name != NULL && strcmp(name, PROXY_MEMBERS) == 0 ? PORT_MEMBERS : PORT_WEB;
}

static void read_device(struct request *request)
{
    const struct http_head *head = &request->link->head;
    for (size_t i = 0; i < head->count; i++) {
        const char *at = strcasecmp(head->names[i], "cookie") == 0 ? strstr(head->values[i], API_DEVICE_COOKIE "=") : NULL;
        if (at != NULL) {
            at += strlen(API_DEVICE_COOKIE "=");
            (void)snprintf(request->device, sizeof(request->device), "%.*s", (int)strcspn(at, "; \t"), at);
        }
    }
    memcpy(request->device_before, request->device, sizeof(request->device));
}

static size_t body_limit(const struct request *request)
{
    /* A backup is larger than other bodies, and comes from this host. */
    if (request->port == PORT_LOCAL && strcmp(request->path, "/api/v1/cluster/restore") == 0) {
        return LIMIT_API_RESTORE_BYTES;
    }
    if (strncmp(request->path, "/api/", 5) != 0) {
        return 0;
    }
    return request->port == PORT_WEB && !api_shown_any(&request->shown) ? STRANGER_BODY_BYTES : LIMIT_API_BODY_BYTES;
}

static const char *host_name(const struct api *api, uint64_t host_id)
{
    const char *name = json_host_name(api->core->backend->state(api->core->owner), host_id);
    return name != NULL ? name : "";
}

static void name_local_actor(struct request *request)
{
    const struct api_core *core = request->api->core;
    char actor[LOCAL_ACTOR_SIZE];
    struct api_self self = {0};
    pid_t pid = 0;
    uid_t uid = 0;
    if (http_peer(request->link, &pid, &uid)) {
        core->backend->self(core->owner, &self);
        local_actor_find(pid, uid, actor);
        local_actor_write_from(host_name(request->api, self.host_id), actor, request->from, sizeof(request->from));
    }
}

/* A socket for both families, or a proxy, spells an IPv4 address "::ffff:10.0.0.7". */
static const char *client_address(const struct http_head *head)
{
    static const char mapped[] = "::ffff:";
    const char *address = http_head_value(head, PROXY_HEADER_FROM);
    if (address == NULL) {
        return "";
    }
    return strncmp(address, mapped, strlen(mapped)) == 0 && strchr(address, '.') != NULL ? address + strlen(mapped) : address;
}

static void name_member(struct request *request)
{
    char actor[LOCAL_ACTOR_SIZE];
    (void)snprintf(actor, sizeof(actor), LOCAL_ACTOR_HOST "%s", host_name(request->api, request->member.host_id));
    local_actor_write_from(client_address(&request->link->head), actor, request->from, sizeof(request->from));
}

static size_t begin(struct api *api, struct http_link *link, bool behind)
{
    const struct http_head *head = &link->head;
    struct request *request = calloc(1, sizeof(*request));
    if (request == NULL) {
        return 0;
    }
    link->request = request;
    request->api = api;
    request->link = link;
    request->port = port_of(head, behind);
    read_path(head->target, request->path);
    copy_header(head, "idempotency-key", request->key, sizeof(request->key));
    copy_header(head, "if-match", request->revision, sizeof(request->revision));
    bool looks = head->upgrades && strncmp(request->path, "/api/", 5) == 0;
    request->protocol = looks ? protocol_of(head) : NULL;
    if (request->port == PORT_WEB) {
        (void)snprintf(request->from, sizeof(request->from), "%s", client_address(head));
        if (strcmp(request->path, "/metrics") == 0) { /* where Prometheus looks */
            (void)snprintf(request->path, sizeof(request->path), METRICS_PATH);
        }
        read_device(request);
        bool reads = strcmp(head->method, "GET") == 0 || strcmp(head->method, "HEAD") == 0;
        identify(request, !reads || request->protocol != NULL);
    } else if (request->port == PORT_MEMBERS) {
        read_certificate(request);
        name_member(request);
    } else if (strcmp(head->method, "GET") != 0 || request->protocol != NULL || api_audit_covers_read(request->path)) {
        name_local_actor(request);
    }
    return body_limit(request);
}

static void serve(void *owner, struct http_link *link)
{
    struct api *api = owner;
    struct request *request = link->request;
    if (request == NULL) {
        http_answer(link, &(struct http_answer){.status = 500, .closes = true});
        return;
    }
    if (request->port == PORT_WEB && strncmp(request->path, "/api/", 5) != 0) {
        answer_file(request);
        return;
    }
    if (!is_member(request)) {
        refuse(request, DROVER_EPEER, "host_not_member", API_ERROR_NO_MEMBER);
        return;
    }
    if (is_witness(request) && strncmp(request->path, BACKUP_PATH, strlen(BACKUP_PATH)) == 0) {
        refuse(request, DROVER_EPEER, "host_is_witness",
               "a cluster backup contains secrets, which a witness never has: create it on another host");
        return;
    }
    if (request->foreign) {
        const char *origin = http_head_value(&link->head, "origin");
        const char *text = strncmp(origin, "http://", 7) == 0 ? TEXT_PLAIN : TEXT_FOREIGN;
        if (request->protocol != NULL) {
            refuse_look(request, API_EORIGIN, "origin_mismatch", text);
        } else {
            refuse(request, API_EORIGIN, "origin_mismatch", text);
        }
        return;
    }
    if (request->protocol != NULL) {
        judge_look(request);
        return;
    }
    bool web = request->port == PORT_WEB;
    const struct api_incoming incoming = {
        .method = strcmp(link->head.method, "HEAD") == 0 ? "GET" : link->head.method,
        .path = request->path,
        .body = link->body.data,
        .body_size = link->body.size,
        .key = request->key,
        .revision = request->revision,
        .who = web ? &request->who : NULL,
        .shown = web ? &request->shown : NULL,
        .from = request->from,
        .session = web ? request->login : NULL,
        .device = web ? request->device : NULL,
    };
    int rv = api->closed != NULL ? DROVER_ECLOSED : api_core_serve(api->core, &incoming, on_answer, request, &request->call);
    if (rv != 0) {
        refuse(request, rv, rv == DROVER_ELIMIT ? "too_many_requests" : NULL,
               rv == DROVER_ELIMIT ? "too many concurrent requests: try again" : NULL);
    }
}

static size_t begin_local(void *owner, struct http_link *link)
{
    return begin(owner, link, false);
}

static size_t begin_behind(void *owner, struct http_link *link)
{
    return begin(owner, link, true);
}

static void on_left(void *owner, struct http_link *link)
{
    (void)owner;
    request_free(link->request);
}

static bool is_door(void *owner, pid_t pid)
{
    const struct api *api = owner;
    return proxy_is(api->door, pid);
}

/* ---- life -------------------------------------------------------------------------- */

/* The door's folder is beside the socket. */
static int create_door(struct api *api, const struct api_config *config, struct error *err)
{
    char folder[API_FILE_SIZE], path[API_FILE_SIZE + sizeof(PROXY_SOCKET)];
    const char *slash = strrchr(config->socket_path, '/');
    const struct http_server_ops ops = {.admits = is_door, .begin = begin_behind, .serve = serve, .left = on_left, .owner = api};
    (void)snprintf(folder, sizeof(folder), "%.*sdoor", slash != NULL ? (int)(slash + 1 - config->socket_path) : 0, config->socket_path);
    (void)snprintf(path, sizeof(path), "%s/" PROXY_SOCKET, folder);
    const struct proxy_settings settings = {.loop = api->loop,
                                           .folder = folder,
                                           .trusted_proxies = config->trusted_proxies != NULL ? config->trusted_proxies : "",
                                           .said = config->door_said,
                                           .owner = config->owner};
    int rv = proxy_create(&settings, &api->door, err);
    return rv != 0 ? rv : http_server_create(api->loop, path, 0660, proxy_group(api->door), DOOR_CONNECTIONS_MAX, &ops, &api->behind, err);
}

int api_create(const struct api_config *config, struct api **ret_api, struct error *err)
{
    struct api *api = calloc(1, sizeof(*api));
    if (api == NULL) {
        return error_set(err, -ENOMEM, "out of memory");
    }
    api->loop = config->loop;
    const struct http_server_ops ops = {.begin = begin_local, .serve = serve, .left = on_left, .owner = api};
    int rv = api_core_create(config->loop, config->backend, config->owner, &api->core);
    rv = rv != 0 ? error_set(err, rv, "out of memory")
                 : http_server_create(api->loop, config->socket_path, 0660, 0, LOCAL_CONNECTIONS_MAX, &ops, &api->local, err);
    rv = rv != 0 ? rv : create_door(api, config, err);
    if (rv != 0) {
        return rv; /* only at the start of droverd, which ends then: nothing is freed */
    }
    api->packing.data = api->judging.data = api;
    CHECK(uv_idle_init(api->loop, &api->packing) == 0 && uv_timer_init(api->loop, &api->judging) == 0);
    *ret_api = api;
    return 0;
}

/* Keeps it for proxy_renew(). */
static void keep(struct api *api, enum proxy_port which, const struct proxy_open *open)
{
    const char *files[] = {open->certificate_file, open->key_file, open->ca_file};
    struct proxy_open *kept = &api->ports[which];
    for (unsigned i = 0; i < 3; i++) {
        (void)snprintf(api->files[which][i], API_FILE_SIZE, "%s", files[i] != NULL ? files[i] : "");
    }
    (void)snprintf(api->hosts[which], LIMIT_ADDRESS_SIZE, "%s", open->host);
    *kept = (struct proxy_open){.host = api->hosts[which],
                               .port = open->port,
                               .certificate_file = api->files[which][0],
                               .key_file = api->files[which][1],
                               .ca_file = open->ca_file != NULL ? api->files[which][2] : NULL};
}

int api_listen_web(struct api *api, const char *host, unsigned port, const char *certificate_file,
                   const char *key_file, struct error *err)
{
    const struct proxy_open open = {.host = host, .port = port, .certificate_file = certificate_file, .key_file = key_file};
    keep(api, PROXY_PORT_WEB, &open);
    return proxy_open(api->door, PROXY_PORT_WEB, &open, err);
}

void api_close_web(struct api *api)
{
    proxy_shut(api->door, PROXY_PORT_WEB);
}

static int open_far(struct api *api, struct error *err)
{
    const struct proxy_open *kept = &api->ports[PROXY_PORT_MEMBERS];
    const struct tls_files files = {
        .ca_path = kept->ca_file, .certificate_path = kept->certificate_file, .key_path = kept->key_file};
    return tls_context_create_member(&files, &api->far, err);
}

/* Whoever looks at a screen through it connects again. */
static void close_far(struct api *api)
{
    for (struct request *request = api->looking; request != NULL; request = request->next) {
        if (request->relay != NULL) {
            api_relay_end(request->relay);
        }
    }
    tls_context_free(api->far);
    api->far = NULL;
}

int api_listen_tls(struct api *api, const char *address, const char *ca_file,
                   const char *certificate_file, const char *key_file, struct error *err)
{
    char host[LIMIT_ADDRESS_SIZE];
    const char *colon = strrchr(address, ':');
    if (colon == NULL || (size_t)(colon - address) >= sizeof(host)) {
        return error_set(err, DROVER_EBADINPUT, "%s: specify the API address as HOST:PORT", address);
    }
    (void)snprintf(host, sizeof(host), "%.*s", (int)(colon - address), address);
    const struct proxy_open open = {.host = host,
                                   .port = (unsigned)atoi(colon + 1),
                                   .certificate_file = certificate_file,
                                   .key_file = key_file,
                                   .ca_file = ca_file};
    keep(api, PROXY_PORT_MEMBERS, &open);
    int rv = open_far(api, err);
    rv = rv != 0 ? rv : proxy_open(api->door, PROXY_PORT_MEMBERS, &open, err);
    if (rv != 0) {
        close_far(api);
    }
    return rv;
}

void api_certificate_renewed(struct api *api, const char *certificate_file, const char *key_file)
{
    struct error err = {0};
    (void)key_file; /* changes with the certificate */
    for (unsigned i = 0; i < PROXY_PORTS; i++) {
        if (strcmp(api->files[i][0], certificate_file) == 0) {
            (void)proxy_renew(api->door, i, &api->ports[i], &err); /* else the old one is shown on */
        }
    }
    if (api->far != NULL) {
        close_far(api);
        (void)open_far(api, &err); /* else screens are seen on their own hosts only */
    }
}

void api_close_tls(struct api *api)
{
    proxy_shut(api->door, PROXY_PORT_MEMBERS);
    close_far(api);
}

void api_state_changed(struct api *api)
{
    api_core_changed(api->core);
}

/* A request of another host: its answer goes back as a message. */
struct served {
    api_forwarded answer;
    void *request;
};

static void on_served(void *owner, unsigned status, const char *body, size_t size)
{
    struct served *served = owner;
    served->answer(served->request, 0, "", status, body, size);
    free(served);
}

int api_serve_forward(struct api *api, const Drover__ApiForward *message,
                      api_forwarded answer, void *request)
{
    if (api->closed != NULL) {
        return DROVER_ECLOSED;
    }
    struct served *served = calloc(1, sizeof(*served));
    if (served == NULL) {
        return -ENOMEM;
    }
    *served = (struct served){answer, request};
    struct api_who who = {.role = users_role(message->role), .until_unix_ms = message->session_until_unix_ms};
    (void)snprintf(who.name, sizeof(who.name), "%s", message->user);
    const struct api_incoming incoming = {
        .method = message->method,
        .path = message->path,
        .body = message->body.data,
        .body_size = message->body.len,
        .key = message->key,
        .revision = message->revision,
        .who = &who,
        .from = message->from,
        .forwarded = true,
    };
    int rv = api_core_serve(api->core, &incoming, on_served, served, NULL);
    if (rv != 0) {
        free(served);
    }
    return rv;
}

void api_end_forwards(struct api *api)
{
    api_core_end_calls(api->core, on_served);
}

void api_close(struct api *api, void (*closed)(void *owner), void *owner)
{
    CHECK(api->closed == NULL && closed != NULL);
    api->closed = closed;
    api->closed_owner = owner;
    http_server_close(TAKE(api->local));
    http_server_close(TAKE(api->behind));
    proxy_close(TAKE(api->door));
    uv_close((uv_handle_t *)&api->packing, NULL);
    uv_close((uv_handle_t *)&api->judging, NULL);
    api_core_close(api->core, closed, owner);
}

void api_free(struct api *api)
{
    if (api != NULL) {
        tls_context_free(api->far);
        api_core_free(api->core);
        free(api);
    }
}
