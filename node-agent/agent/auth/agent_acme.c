/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/auth/agent_acme.h"

#include <errno.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/process.h"
#include "consensus/events/event.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/monitor/certificate_events.h"
#include "node-agent/agent/auth/acme_lego.h"
#include "node-agent/agent/auth/agent_web.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/api/json/json_reader.h"
#include "node-agent/child/child_run.h"
#include "node-agent/decide/auth/acme_plan.h"
#include "node-agent/peers/propose.h"
#include "node-agent/peers/tls/own_certificate.h"
#include "node-agent/state_dir.h"

#define LEGO_DIRECTORY    "acme"
#define LEGO_DEPTH        8
#define LIMIT_MS          7200000u /* lego waits up to an hour for the records of slow DNS providers */
#define LOOK_MS           10000u
#define SETTINGS_SIZE_MAX (8 * ACME_CREDENTIALS_SIZE)
#define PATH_SIZE         (LIMIT_PATH_SIZE + 32)

struct agent_acme {
    struct agent_acme_config config;
    json_t *stored;    /* NULL: ACME is off */
    json_t *requested; /* the settings of `run`; NULL: it was cancelled */
    struct child_run *run;
    struct acme_validity validity;
    uint64_t attempt_ms;                   /* no automatic attempt before */
    char error[ERROR_TEXT_SIZE];           /* of the last request */
    char renewal_error[ERROR_TEXT_SIZE];   /* of the last request with the stored settings */
    enum event_message unsent, being_sent; /* EVENT_UNTYPED: none */
    uint64_t look_ms;
    void (*closed)(void *owner);
    void *closed_owner;
};

static void wipe(struct buffer *buffer)
{
    if (buffer->data != NULL) {
        explicit_bzero(buffer->data, buffer->size);
    }
    buffer_done(buffer);
}

static int read_settings(const json_t *object, struct acme_settings *ret_settings, struct error *err)
{
    struct json_reader reader;
    json_reader_init(&reader, object, "", err);
    return acme_settings_read(&reader, ret_settings, err);
}

static void read_validity(struct agent_acme *acme)
{
    CLEANUP(wipe) struct buffer pem = {0};
    struct error err = {0};
    acme->validity = (struct acme_validity){0};
    if (state_dir_read(acme->config.dir, STATE_DIR_WEB, 4 * (size_t)OWN_CERTIFICATE_SIZE_MAX, &pem, &err) == 0) {
        acme->validity.since_unix_ms = own_certificate_since_ms(pem.data, pem.size);
        acme->validity.until_unix_ms = own_certificate_until_ms(pem.data, pem.size);
    }
}

static int remove_entry(const char *path, const struct stat *status, int kind, struct FTW *place)
{
    (void)remove(path); /* what stays is readable only by root */
    return 0;
}

static void remove_lego_files(const struct agent_acme *acme, const char *subdirectory)
{
    char path[PATH_SIZE];
    (void)snprintf(path, sizeof(path), "%s/" LEGO_DIRECTORY "%s", acme->config.dir->path, subdirectory);
    (void)nftw(path, remove_entry, LEGO_DEPTH, FTW_DEPTH | FTW_PHYS | FTW_MOUNT); /* it may not exist */
}

/* ---- a request ---- */

static int read_lego_file(const struct agent_acme *acme, const struct acme_settings *settings, const char *extension,
                          struct buffer *ret_text, struct error *err)
{
    char name[ACME_NAME_SIZE + 32] = LEGO_DIRECTORY "/";
    acme_lego_file(settings, extension, name + strlen(name), sizeof(name) - strlen(name));
    int rv = state_dir_read(acme->config.dir, name, OWN_CERTIFICATE_SIZE_MAX, ret_text, err);
    return rv != 0 || buffer_append(ret_text, "", 1) == 0 ? rv : error_set(err, -ENOMEM, "out of memory");
}

static int store_settings(struct agent_acme *acme, struct error *err)
{
    CLEANUP(cleanup_free) char *text = json_dumps(acme->requested, JSON_COMPACT);
    if (text == NULL) {
        return error_set(err, -ENOMEM, "out of memory");
    }
    int rv = state_dir_write(acme->config.dir, STATE_DIR_ACME, text, strlen(text), err);
    explicit_bzero(text, strlen(text));
    if (rv == 0) {
        json_decref(acme->stored);
        acme->stored = json_incref(acme->requested);
    }
    return rv;
}

static int take_result(struct agent_acme *acme, const struct child_run_end *end, struct error *err)
{
    CLEANUP(acme_settings_done) struct acme_settings settings;
    CLEANUP(wipe) struct buffer certificate = {0};
    CLEANUP(wipe) struct buffer key = {0};
    int rv = read_settings(acme->requested, &settings, err);
    if (rv != 0) {
        return rv;
    }
    if (end->error != 0) {
        child_run_explain(end, "lego", err->text);
        return end->error;
    }
    if (end->status != 0) {
        acme_lego_explain(&settings, end->errors, err->text);
        return -EIO;
    }
    rv = read_lego_file(acme, &settings, "crt", &certificate, err);
    rv = rv != 0 ? rv : read_lego_file(acme, &settings, "key", &key, err);
    rv = rv != 0 ? rv
                 : agent_web_certificate(acme->config.web, (const char *)certificate.data, (const char *)key.data, err);
    return rv != 0 || acme->requested == acme->stored ? rv : store_settings(acme, err);
}

/* A failure of new settings concerns only the user who waits for it. */
static void note_outcome(struct agent_acme *acme, const char *error)
{
    const struct log *log = acme->config.context->log;
    (void)snprintf(acme->error, sizeof(acme->error), "%s", error);
    read_validity(acme);
    if (acme->requested == acme->stored) {
        (void)snprintf(acme->renewal_error, sizeof(acme->renewal_error), "%s", error);
        acme->attempt_ms = clock_now_ms() + acme_plan_pause_ms(&acme->validity);
        acme->look_ms = 0;
    }
    if (error[0] == '\0') {
        acme->unsent = EVENT_HOST_ACME_ISSUED;
        log_notice(log, "installed a web UI certificate from ACME");
    } else {
        log_warn(log, "cannot obtain a web UI certificate by ACME err=%s", error);
    }
}

static void on_done(void *owner, const struct child_run_end *end)
{
    struct agent_acme *acme = owner;
    struct error err = {0};
    acme->run = NULL;
    if (acme->closed != NULL) {
        acme->closed(acme->closed_owner);
        return;
    }
    if (acme->requested != NULL) {
        note_outcome(acme, take_result(acme, end, &err) == 0 ? "" : err.text);
        json_decref(TAKE(acme->requested));
    }
    remove_lego_files(acme, acme->stored != NULL ? "/certificates" : "");
    agent_turn_wake(acme->config.context->turn);
}

static int start(struct agent_acme *acme, struct error *err)
{
    static const struct child_run_ops ops = {.done = on_done};
    CLEANUP(acme_settings_done) struct acme_settings settings;
    struct acme_lego_command command;
    char directory[PATH_SIZE];
    char program[PATH_SIZE];
    int rv = read_settings(acme->requested, &settings, err);
    if (rv != 0) {
        return rv;
    }
    /* Debian's lego lacks some providers, so one that the administrator has installed comes first. */
    if (!process_find("lego", "/usr/local/bin:/usr/bin", program, sizeof(program))) {
        return error_refuse(err, DROVER_EWRONGSTATE, "acme_client_missing",
                            "the ACME client is not installed on this host: run 'apt install lego'");
    }
    (void)snprintf(directory, sizeof(directory), "%s/" LEGO_DIRECTORY, acme->config.dir->path);
    acme_lego_command(program, directory, &settings, &command);
    const struct child_run_order order = {
        .arguments = command.arguments, .environment = command.environment, .limit_ms = LIMIT_MS, .whole_group = true};
    rv = child_run_start(acme->config.context->loop, &order, &ops, acme, &acme->run);
    return rv == 0 ? 0 : error_set(err, rv, "cannot start lego: %s", err_text(rv));
}

int agent_acme_request(struct agent_acme *acme, const json_t *settings, struct error *err)
{
    if (acme->run != NULL) {
        return error_refuse(err, DROVER_ECONFLICT, "acme_busy",
                            "a certificate is already being requested: wait until 'drover web acme' shows its result");
    }
    if (settings == NULL && acme->stored == NULL) {
        return error_refuse(err, DROVER_EWRONGSTATE, "acme_off",
                            "this host does not use ACME: see 'drover web acme --help'");
    }
    acme->requested = settings != NULL ? json_deep_copy(settings) : json_incref(acme->stored);
    int rv = acme->requested != NULL ? start(acme, err) : error_set(err, -ENOMEM, "out of memory");
    if (rv == 0) {
        acme->error[0] = '\0';
    } else if (settings == NULL) {
        note_outcome(acme, err->text);
    }
    if (rv != 0) {
        json_decref(TAKE(acme->requested));
    }
    return rv;
}

int agent_acme_disable(struct agent_acme *acme, struct error *err)
{
    int rv = acme->stored != NULL ? state_dir_remove(acme->config.dir, STATE_DIR_ACME, err) : 0;
    if (rv != 0) {
        return rv;
    }
    acme->unsent = acme->stored != NULL ? EVENT_HOST_ACME_OFF : acme->unsent;
    acme->look_ms = 0;
    acme->renewal_error[0] = '\0';
    (void)snprintf(acme->error, sizeof(acme->error), "%s", acme->run != NULL ? "the request was cancelled" : "");
    json_decref(TAKE(acme->stored));
    json_decref(TAKE(acme->requested));
    if (acme->run != NULL) {
        child_run_stop(acme->run);
    } else {
        remove_lego_files(acme, "");
    }
    agent_turn_wake(acme->config.context->turn);
    return 0;
}

static const char *stored_text(const struct agent_acme *acme, const char *field)
{
    const char *text = json_string_value(json_object_get(acme->stored, field));
    return text != NULL ? text : "";
}

json_t *agent_acme_show(const struct agent_acme *acme)
{
    uint64_t due_unix_ms = acme->stored != NULL ? acme_plan_due_unix_ms(&acme->validity) : 0;
    return json_pack("{s:b, s:b, s:s, s:s, s:s, s:s, s:I, s:s, s:s}", "enabled", acme->stored != NULL, "busy",
                     acme->run != NULL, "names", stored_text(acme, "names"), "email", stored_text(acme, "email"),
                     "provider", stored_text(acme, "provider"), "server", stored_text(acme, "server"), "renew_unix_ms",
                     (json_int_t)due_unix_ms, "request_error", acme->error, "renewal_error", acme->renewal_error);
}

/* ---- events ---- */

static void on_sent(void *owner, const struct propose_answer *answer)
{
    struct agent_acme *acme = owner;
    if (answer->error == 0 && acme->unsent == acme->being_sent) {
        acme->unsent = EVENT_UNTYPED;
    }
    acme->being_sent = EVENT_UNTYPED;
}

/* Compares with the cluster's events, so the alert is right after a restart, and after its event has aged out. */
static enum event_message next_event(const struct agent_acme *acme, bool due)
{
    const struct member_context *context = acme->config.context;
    if (acme->unsent != EVENT_UNTYPED) {
        return acme->unsent;
    }
    bool alerted = certificate_events_renewal_failed(cluster_state_view(context->state), context->self.host_id) != NULL;
    if (acme->renewal_error[0] != '\0') {
        return alerted ? EVENT_UNTYPED : EVENT_HOST_ACME_FAILED;
    }
    return alerted && !due ? EVENT_HOST_ACME_ISSUED : EVENT_UNTYPED;
}

static void send_event(struct agent_acme *acme, enum event_message message)
{
    const struct member_context *context = acme->config.context;
    uint32_t level = cluster_state_view(context->state)->level;
    if (message == EVENT_UNTYPED || level < EVENT_TYPED_LEVEL) {
        return;
    }
    struct event_draft draft;
    event_draft_init(&draft, level, message,
                     EVENT_ARGUMENTS(.host = context->identity->name, .address = stored_text(acme, "names"),
                                     .unix_ms = acme->validity.until_unix_ms, .reason = acme->renewal_error));
    draft.event.host_id = context->self.host_id;
    Drover__Command command = event_draft_command(&draft);
    if (propose_command(acme->config.propose, &command, clock_now_ms(), 2 * context->timing.lease_ms, on_sent, acme) ==
        0) {
        acme->being_sent = message;
    }
}

/* ---- its life ---- */

uint32_t agent_acme_tick(struct agent_acme *acme)
{
    uint64_t now_ms = clock_now_ms();
    if (!acme->config.context->active || (acme->stored == NULL && acme->unsent == EVENT_UNTYPED)) {
        return UINT32_MAX;
    }
    if (now_ms < acme->look_ms || acme->being_sent != EVENT_UNTYPED) {
        return LOOK_MS;
    }
    bool due = acme->stored != NULL && clock_wall_ms() >= acme_plan_due_unix_ms(&acme->validity);
    if (due && acme->run == NULL && now_ms >= acme->attempt_ms) {
        struct error err = {0};
        (void)agent_acme_request(acme, NULL, &err); /* it notes its own failure */
    }
    acme->look_ms = now_ms + LOOK_MS;
    send_event(acme, next_event(acme, due));
    return LOOK_MS;
}

int agent_acme_create(const struct agent_acme_config *config, struct agent_acme **ret_acme)
{
    CLEANUP(wipe) struct buffer text = {0};
    struct error err = {0};
    struct agent_acme *acme = calloc(1, sizeof(*acme));
    if (acme == NULL) {
        return -ENOMEM;
    }
    acme->config = *config;
    if (state_dir_read(config->dir, STATE_DIR_ACME, (size_t)SETTINGS_SIZE_MAX, &text, &err) != -ENOENT) {
        acme->stored = json_loadb((const char *)text.data, text.size, 0, NULL);
        acme->stored = acme->stored != NULL ? acme->stored : json_object(); /* damaged: renewal fails, and alerts */
        read_validity(acme);
    }
    *ret_acme = acme;
    return 0;
}

void agent_acme_close(struct agent_acme *acme, void (*closed)(void *owner), void *owner)
{
    acme->closed = closed;
    acme->closed_owner = owner;
    if (acme->run != NULL) {
        child_run_stop(acme->run);
    } else {
        closed(owner);
    }
}

void agent_acme_free(struct agent_acme *acme)
{
    if (acme != NULL) {
        json_decref(acme->stored);
        json_decref(acme->requested);
        free(acme);
    }
}
