/* SPDX-License-Identifier: Apache-2.0 */
/* Requests to a host's HTTP API. */
#include "cli/core/client.h"

#include <curl/curl.h>
#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/id.h"
#include "base/limits.h"
#include "cli/core/legacy_answers.h"
#include "cli/core/time_text.h"

#define ANSWER_LIMIT_BYTES (32u * 1024u * 1024u)
#define URL_SIZE           (LIMIT_PATH_SIZE + LIMIT_ADDRESS_SIZE)
#define CONNECT_TIMEOUT_S  5L
#define AGAIN_MS           500u
#define AGAIN_S            30u /* that long a request is sent again */
#define KEY_SIZE           (LIMIT_REQUEST_ID_SIZE + 32)
#define REVISION_SIZE      64
/* Results of OpenSSL, which libcurl passes on. */
#define NOT_YET_VALID      9
#define EXPIRED            10

struct client {
    struct client_config config;
    CURL *curl;
    unsigned changes; /* requests that change something, so far */
    const char *revision; /* that the next of them expects; NULL: any */
    bool reached; /* the host has answered before: what fails since then may be on its way back */
    char reason[64], field[128]; /* of the error in the last answer */
};

int client_create(const struct client_config *config, struct client **ret_client,
                  struct error *err)
{
    if (config->url == NULL &&
        strlen(config->socket_path) >= sizeof(((struct sockaddr_un *)NULL)->sun_path)) {
        return error_set(err, DROVER_EBADINPUT,
                         "--socket %.60s...: the path is too long for a socket; use a shorter one",
                         config->socket_path);
    }
    if (config->url != NULL && strncasecmp(config->url, "https://", strlen("https://")) != 0) {
        return error_set(err, DROVER_EBADINPUT, "--url %.100s: use https://HOST:7443; tokens are never sent "
                                                "unencrypted", config->url);
    }
    if (curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK) {
        return error_set(err, -ENOMEM, "cannot initialize libcurl; check free memory");
    }
    struct client *client = calloc(1, sizeof(*client));
    CURL *curl = curl_easy_init();
    if (client == NULL || curl == NULL) {
        free(client);
        curl_easy_cleanup(curl);
        return error_set(err, -ENOMEM, "out of memory");
    }
    client->config = *config;
    client->curl = curl;
    *ret_client = client;
    return 0;
}

void client_free(struct client *client)
{
    if (client == NULL) {
        return;
    }
    curl_easy_cleanup(client->curl);
    free(client);
    curl_global_cleanup();
}

static size_t take_answer(char *data, size_t one, size_t size, void *owner)
{
    CHECK(one == 1);
    return buffer_append(owner, data, size) == 0 ? size : 0; /* 0 makes curl give up */
}

static const char *server_name(const struct client *client)
{
    return client->config.url != NULL ? client->config.url : client->config.socket_path;
}

static int set_up(struct client *client, const char *method, const char *path,
                  const char *body, struct curl_slist *headers, struct buffer *answer)
{
    char url[URL_SIZE];
    const char *base =
        client->config.url != NULL ? client->config.url : "http://localhost";
    int size = snprintf(url, sizeof(url), "%s/api/v1%s", base, path);
    if (size < 0 || (size_t)size >= sizeof(url)) {
        return DROVER_ELIMIT;
    }
    CURL *curl = client->curl;
    curl_easy_reset(curl);
    bool set =
        curl_easy_setopt(curl, CURLOPT_URL, url) == CURLE_OK &&
        curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, method) == CURLE_OK &&
        curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers) == CURLE_OK &&
        curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, take_answer) == CURLE_OK &&
        curl_easy_setopt(curl, CURLOPT_WRITEDATA, answer) == CURLE_OK &&
        curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L) == CURLE_OK &&
        curl_easy_setopt(curl, CURLOPT_PROXY, "") == CURLE_OK &&
        curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT, CONNECT_TIMEOUT_S) == CURLE_OK &&
        curl_easy_setopt(curl, CURLOPT_TIMEOUT, (long)client->config.timeout_s) ==
            CURLE_OK;
    if (set && body != NULL) {
        set = curl_easy_setopt(curl, CURLOPT_POSTFIELDS, body) == CURLE_OK;
    }
    if (set && client->config.url == NULL) {
        set = curl_easy_setopt(curl, CURLOPT_UNIX_SOCKET_PATH,
                               client->config.socket_path) == CURLE_OK;
    }
    if (set && client->config.ca_path != NULL) {
        set = curl_easy_setopt(curl, CURLOPT_CAINFO, client->config.ca_path) == CURLE_OK;
    }
    if (set && client->config.certificate_path != NULL) {
        set = curl_easy_setopt(curl, CURLOPT_SSLCERT, client->config.certificate_path) ==
                  CURLE_OK &&
              curl_easy_setopt(curl, CURLOPT_SSLKEY, client->config.key_path) == CURLE_OK;
    }
    if (set && client->config.url != NULL && client->config.certificate_path == NULL) {
        set = curl_easy_setopt(curl, CURLOPT_HTTPAUTH, CURLAUTH_BEARER) == CURLE_OK &&
              curl_easy_setopt(curl, CURLOPT_XOAUTH2_BEARER, client->config.token) == CURLE_OK;
    }
    return set ? 0 : -ENOMEM;
}

static int connection_error(const struct client *client, CURLcode code, struct error *err)
{
    if (code == CURLE_URL_MALFORMAT) {
        return error_set(err, DROVER_EBADINPUT, "--url: specify one URL, such as https://n1.example.org:7443");
    }
    if (code == CURLE_COULDNT_CONNECT && client->config.url != NULL) {
        return error_set(err, -ECONNREFUSED, "cannot connect to %s; check that droverd is running, and the port (usually 7443)",
                         server_name(client));
    }
    if (code == CURLE_COULDNT_CONNECT) {
        return error_set(
            err, access(client->config.socket_path, W_OK) != 0 && errno == EACCES ? DROVER_EBADINPUT : -ECONNREFUSED,
            "cannot connect to %s; check that droverd is running (systemctl status droverd) and that you have access "
            "(sudo)",
            server_name(client));
    }
    if (code == CURLE_SSL_CERTPROBLEM || code == CURLE_SSL_CACERT_BADFILE) {
        return error_set(err, DROVER_EBADINPUT,
                         "cannot read --ca, --cert or --key; specify a host's PEM files (ca.pem, host.pem, host.key)");
    }
    long verified = 0;
    (void)curl_easy_getinfo(client->curl, CURLINFO_SSL_VERIFYRESULT, &verified);
    if (code == CURLE_PEER_FAILED_VERIFICATION &&
        (verified == NOT_YET_VALID || verified == EXPIRED)) {
        char now[TIME_TEXT_SIZE];
        return error_set(err, DROVER_EPEER,
                         "%s has a certificate that %s according to this machine's clock (%s); check that clock",
                         server_name(client), verified == EXPIRED ? "has expired" : "is not valid yet",
                         time_text(clock_wall_ms(), now));
    }
    if (code == CURLE_PEER_FAILED_VERIFICATION) {
        return error_set(
            err, DROVER_EPEER,
            "the certificate of %s does not match --ca or this host name; use the cluster's ca.pem and the address "
            "from `drover node list`, or the CA and name of the certificate from `drover web acme` or `drover web certificate`",
            server_name(client));
    }
    if (code == CURLE_OPERATION_TIMEDOUT) {
        return error_set(
            err, DROVER_ETIMEDOUT2,
            "%s did not respond in time; check `drover cluster status`, then try again",
            server_name(client));
    }
    if (client->config.url == NULL && (code == CURLE_RECV_ERROR || code == CURLE_GOT_NOTHING)) {
        return error_set(err, -EIO,
                         "droverd closed the connection before responding, and may have run the command; check "
                         "`drover events` before repeating it");
    }
    return error_set(err, -EIO, "request to %s failed: %s; check that this is the address of a droverd API",
                     server_name(client), curl_easy_strerror(code));
}

static int answer_error(struct client *client, long status, const json_t *answer, struct error *err)
{
    const json_t *what = json_object_get(answer, "error");
    const char *message = json_string_value(json_object_get(what, "message"));
    if (message == NULL) {
        return error_set(
            err, DROVER_EMALFORMED,
            "HTTP status %ld without an error message; check that the server is a droverd of this version",
            status);
    }
    const char *code = json_string_value(json_object_get(what, "code"));
    const char *reason = json_string_value(json_object_get(what, "reason"));
    const char *field = json_string_value(json_object_get(what, "field"));
    (void)snprintf(client->reason, sizeof(client->reason), "%s",
                   reason != NULL ? reason : legacy_answers_error_reason(message));
    (void)snprintf(client->field, sizeof(client->field), "%s", field != NULL ? field : "");
    if (reason == NULL) {
        legacy_answers_error_field(message, client->field, sizeof(client->field));
    }
    bool full = code != NULL && strcmp(code, "no_capacity") == 0;
    return error_set(err, status == 404 ? DROVER_ENOTFOUND : full ? DROVER_ENOCAPACITY : DROVER_EWRONGSTATE, "%s",
                     message);
}

static int judge_answer(struct client *client, const struct buffer *text,
                        json_t **ret_answer, long *ret_status, struct error *err)
{
    long status = 0;
    (void)curl_easy_getinfo(client->curl, CURLINFO_RESPONSE_CODE, &status);
    if (ret_status != NULL) {
        *ret_status = status;
    }
    json_t *answer = json_loadb((const char *)text->data, text->size, 0, NULL);
    if (status < 200 || status > 299) {
        int rv = answer_error(client, status, answer, err);
        json_decref(answer);
        return rv;
    }
    if (!json_is_object(answer)) {
        json_decref(answer);
        return error_set(
            err, DROVER_EMALFORMED,
            "the response of %s is not a JSON object; check that the server is a droverd",
            server_name(client));
    }
    *ret_answer = answer;
    return 0;
}

/* Each token is another, and a new cluster has nobody yet who could remember. */
static bool is_repeatable(const char *path)
{
    return strcmp(path, "/cluster/tokens") != 0 && strcmp(path, "/cluster/init") != 0 &&
           strncmp(path, "/users", strlen("/users")) != 0 && strcmp(path, "/access-tokens") != 0 &&
           strcmp(path, "/rights/remove") != 0;
}

/* Whether it may be that the request was carried out, and its answer got lost; or that
 * nothing was done, but soon can be. */
static bool is_unknown(CURLcode code, long status, const struct buffer *answer,
                       bool again)
{
    static const char lost[] = "\"leader_lost\"";
    if (code == CURLE_OK) {
        return status == 502 || status == 504 || /* 502: of a proxy in front */
               (status == 503 && memmem(answer->data, answer->size, lost, strlen(lost)) != NULL);
    }
    return code == CURLE_GOT_NOTHING || code == CURLE_RECV_ERROR ||
           code == CURLE_SEND_ERROR || code == CURLE_PARTIAL_FILE ||
           code == CURLE_OPERATION_TIMEDOUT || (again && (code == CURLE_COULDNT_CONNECT || code == CURLE_SSL_CONNECT_ERROR));
}

/* The request, until its answer is known. */
static CURLcode perform(struct client *client, bool repeatable, struct buffer *answer)
{
    uint64_t end_ms = clock_now_ms() + AGAIN_S * MS_PER_S;
    for (bool again = false;; again = true) {
        long status = 0;
        answer->size = 0;
        CURLcode code = curl_easy_perform(client->curl);
        (void)curl_easy_getinfo(client->curl, CURLINFO_RESPONSE_CODE, &status);
        client->reached |= code == CURLE_OK;
        if (!repeatable || !is_unknown(code, status, answer, again || client->reached) ||
            clock_now_ms() >= end_ms) {
            return code;
        }
        (void)usleep(AGAIN_MS * 1000);
    }
}

/* "Idempotency-Key: ..." of the next request that changes something. */
static int add_key(struct client *client, struct curl_slist **headers)
{
    char id[ID_TEXT_SIZE];
    char line[KEY_SIZE + sizeof("Idempotency-Key: ")];
    const char *given = client->config.request_id;
    int rv = given != NULL ? 0 : id_random_text(id);
    if (rv != 0) {
        return rv;
    }
    /* One command may change several things, in the same order each time. */
    int size = client->changes++ == 0
                   ? snprintf(line, sizeof(line), "Idempotency-Key: %s",
                              given != NULL ? given : id)
                   : snprintf(line, sizeof(line), "Idempotency-Key: %s.%u",
                              given != NULL ? given : id, client->changes);
    if (size < 0 || (size_t)size >= sizeof(line)) {
        return DROVER_ELIMIT;
    }
    struct curl_slist *longer = curl_slist_append(*headers, line);
    if (longer == NULL) {
        return -ENOMEM;
    }
    *headers = longer;
    return 0;
}

bool client_refused(const struct client *client, const char *reason)
{
    return strcmp(client->reason, reason) == 0;
}

const char *client_refused_field(const struct client *client)
{
    return client->field;
}

void client_expect(struct client *client, const char *revision)
{
    client->revision = revision;
}

static int add_revision(struct client *client, struct curl_slist **headers)
{
    char line[REVISION_SIZE + sizeof("If-Match: \"\"")];
    const char *revision = TAKE(client->revision);
    if (revision == NULL) {
        return 0;
    }
    int size = snprintf(line, sizeof(line), "If-Match: \"%s\"", revision);
    if (size < 0 || (size_t)size >= sizeof(line)) {
        return DROVER_ELIMIT;
    }
    struct curl_slist *longer = curl_slist_append(*headers, line);
    if (longer == NULL) {
        return -ENOMEM;
    }
    *headers = longer;
    return 0;
}

static void free_headers(struct curl_slist **headers)
{
    curl_slist_free_all(*headers);
}

int client_call(struct client *client, const char *method, const char *path,
                const json_t *body, json_t **ret_answer, long *ret_status,
                struct error *err)
{
    if (ret_status != NULL) {
        *ret_status = 0;
    }
    client->reason[0] = client->field[0] = '\0';
    CLEANUP(buffer_done) struct buffer answer;
    buffer_init(&answer, ANSWER_LIMIT_BYTES);
    CLEANUP(cleanup_free) char *text = NULL;
    if (body != NULL) {
        text = json_dumps(body, JSON_COMPACT);
        if (text == NULL) {
            return error_set(err, DROVER_EBADINPUT,
                             "the request contains text that is not valid UTF-8");
        }
    }
    CLEANUP(free_headers)
    struct curl_slist *headers =
        curl_slist_append(NULL, "Content-Type: application/json");
    bool changes = strcmp(method, "GET") != 0;
    int rv = changes ? add_key(client, &headers) : 0;
    rv = rv != 0 || !changes ? rv : add_revision(client, &headers);
    rv = rv != 0 ? rv : set_up(client, method, path, text != NULL || !changes ? text : "", headers, &answer);
    if (rv != 0) {
        return error_set(err, rv, "cannot build the request: %s", err_text(rv));
    }
    CURLcode code = perform(client, changes && is_repeatable(path), &answer);
    if (code != CURLE_OK) {
        return connection_error(client, code, err);
    }
    return judge_answer(client, &answer, ret_answer, ret_status, err);
}

int client_exchange(struct client *client, const char *path, const void *data, size_t size, json_t **ret_answer,
                    struct error *err)
{
    CLEANUP(buffer_done) struct buffer answer;
    buffer_init(&answer, ANSWER_LIMIT_BYTES);
    CLEANUP(free_headers)
    struct curl_slist *headers = curl_slist_append(NULL, "Content-Type: application/octet-stream");
    int rv = add_key(client, &headers);
    rv = rv != 0 ? rv : set_up(client, "PUT", path, data, headers, &answer);
    if (rv != 0 || curl_easy_setopt(client->curl, CURLOPT_POSTFIELDSIZE, (long)size) != CURLE_OK) {
        return error_set(err, rv != 0 ? rv : -ENOMEM, "cannot build the request");
    }
    CURLcode code = perform(client, true, &answer);
    if (code != CURLE_OK) {
        return connection_error(client, code, err);
    }
    return judge_answer(client, &answer, ret_answer, NULL, err);
}

int client_send(struct client *client, const char *path, const void *data, size_t size, struct error *err)
{
    json_t *object = NULL;
    int rv = client_exchange(client, path, data, size, &object, err);
    json_decref(object);
    return rv;
}

int client_read(struct client *client, const char *path, struct buffer *out, struct error *err)
{
    size_t before = out->size;
    long status = 0;
    int rv = set_up(client, "GET", path, NULL, NULL, out);
    if (rv != 0) {
        return error_set(err, rv, "cannot build the request");
    }
    CURLcode code = curl_easy_perform(client->curl);
    if (code != CURLE_OK) {
        return connection_error(client, code, err);
    }
    (void)curl_easy_getinfo(client->curl, CURLINFO_RESPONSE_CODE, &status);
    if (status != 200) {
        json_t *answer = json_loadb((const char *)out->data + before, out->size - before, 0, NULL);
        rv = answer_error(client, status, answer, err);
        json_decref(answer);
    }
    return rv;
}
