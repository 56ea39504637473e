/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/notify/notify_send.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/file.h"
#include "base/id.h"
#include "base/process.h"
#include "base/text.h"
#include "node-agent/child/child_proxies.h"
#include "node-agent/child/child_run.h"
#include "node-agent/notify/full_name.h"
#include "node-agent/notify/webhook_body.h"

/* What curl adds to what it says itself. */
#define ANSWER_CODE "code="
#define ANSWER_URL  "url="
#define ANSWER_SAID "said=" /* added here: the mail server's last refusal */

#define TO_SIZE      512u /* as apply_notify.c takes them */
#define ANSWERS_SIZE 256u /* one for each address, which has 3 bytes and a comma at least, and a few more */

struct notify_send {
    struct child_run *run;
    const char *program;
    char refusal[160];
    char to[TO_SIZE]; /* "": who is refused is no problem */
    char answers[ANSWERS_SIZE];
    size_t answer_count;
    char problem[ERROR_TEXT_SIZE];
    size_t problem_size;
    notify_sent sent;
    void *owner;
};

/* ---- texts ---- */

static void add_recipients(const char *to, struct buffer *out)
{
    while (*to != '\0') {
        size_t length = strcspn(to, ",");
        (void)buffer_printf(out, "mail-rcpt = \"%.*s\"\n", (int)length, to);
        to += length + (to[length] == ',');
    }
}

/* As curl reads it between quotes. Ends of lines are refused before: apply_notify.c. */
static int add_password(const char *password, struct buffer *out)
{
    int rv = 0;
    for (const char *at = password; rv == 0 && *at != '\0'; at++) {
        rv = buffer_printf(out, *at == '"' || *at == '\\' ? "\\%c" : "%c", *at);
    }
    return rv;
}

static bool is_smtps(const Drover__NotifyTarget *target)
{
    return strncmp(target->mail_server, "smtps://", strlen("smtps://")) == 0;
}

/* Port 465 speaks TLS from the first byte on, 25 and 587 only once they are asked to: people need not know which scheme means what. */
static const char *mail_scheme(const Drover__NotifyTarget *target, const char *server)
{
    const char *end = server + (server[0] == '[' ? strcspn(server, "]") : 0);
    end += strcspn(end, ":/");
    long port = *end == ':' ? strtol(end + 1, NULL, 10) : 0;
    return port == 465 || (is_smtps(target) && port != 25 && port != 587) ? "smtps://" : "smtp://";
}

/* What the host calls itself stands behind the server: many want a full name. One that somebody has written there stays. */
static void mail_url(const Drover__NotifyTarget *target, char *ret_url, size_t size)
{
    const char *domain = strrchr(target->mail_from, '@');
    const char *scheme = strstr(target->mail_server, "://");
    const char *server = scheme != NULL ? scheme + strlen("://") : target->mail_server;
    char name[FULL_NAME_SIZE] = "";
    if (strchr(server, '/') == NULL) {
        full_name(domain != NULL ? domain + 1 : "", name);
    }
    (void)snprintf(ret_url, size, "%s%s%s%s", mail_scheme(target, server), server, name[0] != '\0' ? "/" : "", name);
}

/* The only place where a password and the webhook's address are read to be used. */
int notify_send_settings(const Drover__NotifyTarget *target, const struct notify_message *message, struct buffer *out)
{
    char mail[1024];
    mail_url(target, mail, sizeof(mail));
    int rv = buffer_printf(out, "silent\nshow-error\nfail\nmax-time = %u\noutput = \"/dev/null\"\nwrite-out = \"%%{stderr}\\n" ANSWER_CODE
                           "%%{response_code}\\n" ANSWER_URL "%%{redirect_url}\\n\"\nurl = \"%s\"\n", message->limit_s,
                           message->by_mail ? mail : target->webhook);
    if (!message->by_mail) { /* where it is sent on to, nobody may read it: that is an error, and the address is told */
        return rv != 0 ? rv
                       : buffer_printf(out, "proto = \"=http,https\"\nheader = \"Content-Type: application/json\"\ndata-binary = \"@-\"\n"
                                            "location\nmax-redirs = 0\n");
    }
    /* Without a password any encryption is better than none: most mail servers have a certificate that nobody knows. */
    bool any = target->mail_user[0] == '\0' && strncmp(target->mail_server, "smtp://", strlen("smtp://")) == 0;
    rv = rv != 0 ? rv
                 : buffer_printf(out, "proto = \"=smtp,smtps\"\ndump-header = \"-\"\n%s\n%supload-file = \"-\"\nmail-from = \"%s\"\nmail-rcpt-allowfails\n",
                                 target->mail_user[0] != '\0' || is_smtps(target) ? "ssl-reqd" : "ssl", any ? "insecure\n" : "", target->mail_from);
    add_recipients(target->mail_to, out);
    if (rv == 0 && target->mail_user[0] != '\0') {
        rv = buffer_printf(out, "user = \"%s:", target->mail_user);
        rv = rv != 0 ? rv : add_password(target->mail_password, out);
        rv = rv != 0 ? rv : buffer_printf(out, "\"\n");
    }
    return rv;
}

static int hook_body(const Drover__NotifyTarget *target, const struct notify_message *message, struct buffer *out)
{
    CLEANUP(buffer_done) struct buffer text = {0};
    int rv = buffer_printf(&text, "%s\n%s", message->subject, message->text);
    char *packed = rv != 0 ? NULL : webhook_body(target->webhook, (const char *)text.data, text.size);
    rv = packed == NULL ? -ENOMEM : buffer_append(out, packed, strlen(packed));
    free(packed);
    return rv;
}

static int mail_body(const Drover__NotifyTarget *target, const struct notify_message *message, struct buffer *out)
{
    char subject[160], date[64], id[ID_TEXT_SIZE] = "0";
    time_t now = (time_t)(clock_wall_ms() / MS_PER_S);
    struct tm parts = {0};
    (void)snprintf(subject, sizeof(subject), "%s", message->subject);
    text_plain(subject);
    for (char *at = subject; *at != '\0'; at++) {
        *at = (unsigned char)*at < 0x80 ? *at : '?'; /* headers are ASCII */
    }
    (void)gmtime_r(&now, &parts);
    (void)strftime(date, sizeof(date), "%a, %d %b %Y %H:%M:%S +0000", &parts);
    (void)id_random_text(id); /* without one it is no worse than unlikely */
    int rv = buffer_printf(out,
                           "From: Drover <%s>\r\nTo: %s\r\nSubject: %s\r\nDate: %s\r\nMessage-ID: <%s@drover.invalid>\r\n"
                           "MIME-Version: 1.0\r\nContent-Type: text/plain; charset=utf-8\r\nContent-Transfer-Encoding: 8bit\r\n\r\n",
                           target->mail_from, target->mail_to, subject, date, id);
    for (const char *line = message->text; rv == 0 && *line != '\0';) {
        size_t length = strcspn(line, "\n");
        rv = buffer_printf(out, "%.*s\r\n", (int)length, line);
        line += length + (line[length] == '\n');
    }
    return rv;
}

int notify_send_body(const Drover__NotifyTarget *target, const struct notify_message *message, struct buffer *out)
{
    return message->by_mail ? mail_body(target, message, out) : hook_body(target, message, out);
}

/* ---- the process ---- */

/* What curl ends with, for people. */
static const struct {
    int status;
    const char *text;
    enum {
        TELLS_NOTHING,
        TELLS_WORDS,  /* its own */
        TELLS_CODE,   /* of the server's answer */
        TELLS_SERVER, /* to which it is sent on */
    } more;
} ends[] = {
    {5, "cannot resolve the name of the proxy", TELLS_NOTHING},
    {6, "cannot resolve its name: check the spelling and this host's DNS settings", TELLS_NOTHING},
    {7, "it is unreachable:", TELLS_WORDS},
    {8, "it rejected the message with code", TELLS_CODE},
    {22, "it rejected the message:", TELLS_WORDS},
    {28, "it timed out", TELLS_NOTHING},
    {35, "the TLS handshake failed:", TELLS_WORDS},
    {47, "it redirects requests: configure the new URL instead, at", TELLS_SERVER},
    {55, "it rejected the message:", TELLS_WORDS},
    {56, "it rejected the message:", TELLS_WORDS},
    {60, "this host does not trust its certificate:", TELLS_WORDS},
    {64, "it offers no encryption, so the password is not sent", TELLS_NOTHING},
    {67, "it rejected the user name or password", TELLS_NOTHING},
};

/* The rest of the line behind `start`; "": there is none. */
static void copy_line(const char *text, const char *start, char ret_line[ERROR_TEXT_SIZE])
{
    const char *found = strstr(text, start);
    size_t size = found == NULL ? 0 : strcspn(found + strlen(start), "\n");
    (void)snprintf(ret_line, ERROR_TEXT_SIZE, "%.*s", (int)size, found == NULL ? "" : found + strlen(start));
}

/* Of "https://chat.example.org/hooks/4711" what is no secret, and nothing that is no server's name: others write it. */
static void cut_path(char *url)
{
    size_t scheme = strcspn(url, "/");
    size_t host = scheme + strspn(url + scheme, "/");
    size_t length = strspn(url + host, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-:[]");
    bool whole = url[host + length] == '\0' || strchr("/?#", url[host + length]) != NULL;
    url[whole ? host + length : 0] = '\0';
}

/* Of a mail: then the server's own words tell more than curl's. */
static bool is_refusal(int status)
{
    return status == 8 || status == 55 || status == 56 || status == 67;
}

void notify_send_tell_end(int status, char problem[ERROR_TEXT_SIZE])
{
    char line[ERROR_TEXT_SIZE], said[ERROR_TEXT_SIZE], refusal[ERROR_TEXT_SIZE];
    copy_line(problem, "curl: (", line);
    copy_line(line, ") ", said);
    copy_line(problem, ANSWER_SAID, refusal);
    for (size_t i = 0; i < sizeof(ends) / sizeof(ends[0]); i++) {
        if (ends[i].status != status) {
            continue;
        }
        if (ends[i].more == TELLS_CODE) {
            copy_line(problem, ANSWER_CODE, said);
        } else if (ends[i].more == TELLS_SERVER) {
            copy_line(problem, ANSWER_URL, said);
            cut_path(said);
        }
        bool more = ends[i].more != TELLS_NOTHING;
        int size = snprintf(problem, ERROR_TEXT_SIZE, "%s%s%.200s", ends[i].text, more ? " " : "", more ? said : "");
        if (refusal[0] != '\0' && is_refusal(status) && size > 0 && size < ERROR_TEXT_SIZE) {
            (void)snprintf(problem + size, ERROR_TEXT_SIZE - (size_t)size, "; its reply: %.160s",
                           refusal); /* cut is fine */
        }
        return;
    }
    if (said[0] != '\0') {
        (void)snprintf(problem, ERROR_TEXT_SIZE, "%s", said);
    }
}

static void add_problem(struct notify_send *send, const char *start, const char *line)
{
    size_t room = sizeof(send->problem) - send->problem_size;
    int size = snprintf(send->problem + send->problem_size, room, "%s%s\n", start, line); /* cut is fine */
    send->problem_size += size < 0 || (size_t)size >= room ? room - 1 : (size_t)size;
}

void notify_send_refused(const char *to, const char *answers, char ret_names[ERROR_TEXT_SIZE])
{
    const char *data = strrchr(answers, '3'); /* to DATA, which comes right after the addresses (RFC 5321, 3.3) */
    size_t count = 1, used = 0;
    for (const char *at = to; *at != '\0'; at++) {
        count += *at == ',';
    }
    ret_names[0] = '\0';
    if (data == NULL || (size_t)(data - answers) < count) {
        return;
    }
    for (const char *answer = data - count; *to != '\0'; answer++) {
        size_t length = strcspn(to, ",");
        if (*answer >= '4' && used < ERROR_TEXT_SIZE) {
            used += (size_t)snprintf(ret_names + used, ERROR_TEXT_SIZE - used, "%s%.*s", used == 0 ? "" : ", ", (int)length, to);
        }
        to += length + (to[length] == ',');
    }
}

/* False: all got it, or that does not matter. */
static bool tell_refused(struct notify_send *send, bool taken)
{
    char names[ERROR_TEXT_SIZE];
    bool all = !taken && send->to[0] != '\0' && strstr(send->problem, "RCPT failed") != NULL;
    notify_send_refused(send->to, send->answers, names);
    if (!all && (!taken || names[0] == '\0')) {
        return false;
    }
    (void)snprintf(send->problem, sizeof(send->problem), "it rejected %.100s%s; its reply: %s", all ? send->to : names,
                   all ? "" : ", but accepted the other recipients", send->refusal); /* cut is fine */
    text_plain(send->problem);
    return true;
}

static void judge(struct notify_send *send, const struct child_run_end *end)
{
    bool ended = end->error != 0 || end->status > 128; /* by somebody */
    bool taken = !ended && end->status == 0;
    int status = ended ? 0 : end->status;
    if (tell_refused(send, taken)) {
        return;
    }
    if (taken) {
        send->problem[0] = '\0';
        return;
    }
    if (send->refusal[0] != '\0') {
        add_problem(send, ANSWER_SAID, send->refusal);
    }
    if (send->problem[0] == '\0') {
        (void)snprintf(send->problem, sizeof(send->problem), ended ? "%s was killed" : "%s failed with status %d",
                       send->program, status);
    }
    notify_send_tell_end(status, send->problem);
    size_t length = strlen(send->problem);
    while (length > 0 && send->problem[length - 1] == '\n') {
        send->problem[--length] = '\0';
    }
    text_plain(send->problem);
}

static void on_done(void *owner, const struct child_run_end *end)
{
    struct notify_send *send = owner;
    if (end->error != 0 && end->error != DROVER_ECANCELLED) {
        (void)snprintf(send->problem, sizeof(send->problem), "cannot run %s: %s", send->program,
                       end->error == -ENOENT ? "install it (apt install curl)" : strerror(-end->error));
    } else {
        judge(send, end);
    }
    send->sent(send->owner, send->problem);
    free(send);
}

/* "550 5.1.1 unknown user": mail servers answer so (RFC 5321, 4.2), and curl hands it on. */
static bool is_answer(const char *line)
{
    return strspn(line, "0123456789") == 3 && (line[3] == ' ' || line[3] == '-');
}

static void on_line(void *owner, const char *line)
{
    struct notify_send *send = owner;
    bool answer = is_answer(line);
    if (answer && line[3] == ' ' && send->answer_count < sizeof(send->answers) - 1) { /* its last line */
        send->answers[send->answer_count++] = line[0];
    }
    if (!answer) {
        add_problem(send, "", line);
    } else if (line[0] >= '4') {
        (void)snprintf(send->refusal, sizeof(send->refusal), "%.*s", (int)sizeof(send->refusal) - 1, line); /* cut is fine */
    }
}

/* 0: `sent` comes. */
static int start(uv_loop_t *loop, const struct child_run_order *order, const char *program, notify_sent sent, void *owner,
                 struct notify_send **ret_send)
{
    static const struct child_run_ops ops = {.line = on_line, .done = on_done};
    struct notify_send *send = calloc(1, sizeof(*send));
    if (send == NULL) {
        return -ENOMEM;
    }
    *send = (struct notify_send){.program = program, .sent = sent, .owner = owner};
    int rv = child_run_start(loop, order, &ops, send, &send->run);
    if (rv != 0) {
        free(send);
        return rv;
    }
    *ret_send = send;
    return 0;
}

int notify_send_start(uv_loop_t *loop, const Drover__NotifyTarget *target, const struct notify_message *message, notify_sent sent,
                      void *owner, struct notify_send **ret_send)
{
    static const char *const arguments[] = {"curl", "--disable", "--config", "/dev/fd/3", NULL};
    CLEANUP(buffer_done) struct buffer settings = {0};
    CLEANUP(buffer_done) struct buffer body = {0};
    int rv = notify_send_settings(target, message, &settings);
    rv = rv != 0 ? rv : notify_send_body(target, message, &body);
    CLEANUP(cleanup_fd) int settings_fd = rv != 0 ? rv : file_in_memory(settings.data, settings.size);
    if (settings.data != NULL) {
        explicit_bzero(settings.data, settings.size);
    }
    struct child_proxies proxies;
    child_proxies_fill(&proxies);
    const struct child_run_order order = {.arguments = arguments,
                                          .environment = message->by_mail ? NULL : proxies.environment, /* proxies pass on no mail */
                                          .input = body.data,
                                          .input_size = body.size,
                                          .extra_fd = settings_fd};
    rv = settings_fd < 0 ? settings_fd : start(loop, &order, "curl", sent, owner, ret_send);
    if (rv == 0 && message->by_mail && message->strict) {
        (void)snprintf((*ret_send)->to, sizeof((*ret_send)->to), "%s", target->mail_to);
    }
    return rv;
}

int notify_send_syslog(uv_loop_t *loop, const char *server, const struct buffer *lines, notify_sent sent, void *owner,
                       struct notify_send **ret_send)
{
    const char *const arguments[] = {PROCESS_SELF, "--syslog", server, NULL};
    const struct child_run_order order = {.arguments = arguments, .input = lines->data, .input_size = lines->size};
    return start(loop, &order, "the sender", sent, owner, ret_send);
}

void notify_send_stop(struct notify_send *send)
{
    child_run_stop(send->run);
}
