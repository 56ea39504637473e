/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "consensus/commands/auth/apply_secrets.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/step/step.h"
#include "consensus/state/record.h"

#define TEXT_SIZE       512u
#define SYSLOG_HOST_MAX 250u

/* Nothing that would end a line of a mail, or of the settings that the sender gets. */
static bool is_plain(const char *text, bool password)
{
    size_t length = strlen(text);
    for (size_t i = 0; i < length; i++) {
        bool control = (unsigned char)text[i] < ' ' || text[i] == 0x7f;
        if (control || (!password && strchr(" \"\\", text[i]) != NULL)) {
            return false;
        }
    }
    return length < TEXT_SIZE;
}

static bool begins(const char *text, const char *one, const char *other)
{
    size_t length = strncmp(text, one, strlen(one)) == 0 ? strlen(one) : strlen(other);
    return (strncmp(text, one, strlen(one)) == 0 || strncmp(text, other, strlen(other)) == 0) && text[length] != '\0' &&
           text[length] != '/';
}

/* "anna@example.org,otto@example.org" */
static bool is_addresses(const char *text)
{
    for (const char *at = text;; at++) {
        size_t length = strcspn(at, ",");
        const char *sign = memchr(at, '@', length);
        if (sign == NULL || sign == at || sign + 1 == at + length || memchr(at, '<', length) != NULL ||
            memchr(at, '>', length) != NULL) {
            return false;
        }
        at += length;
        if (*at == '\0') {
            return true;
        }
    }
}

/* "tls://logs.example.org:6514"; a port that is left out is that of the protocol. */
static bool is_syslog(const char *text)
{
    static const char *const schemes[] = {"tls://", "tcp://", "udp://"};
    for (size_t i = 0; i < sizeof(schemes) / sizeof(schemes[0]); i++) {
        if (strncmp(text, schemes[i], strlen(schemes[i])) != 0) {
            continue;
        }
        const char *host = text + strlen(schemes[i]);
        bool brackets = host[0] == '[';
        size_t length = brackets ? strcspn(host, "]") + 1 : strcspn(host, ":");
        const char *port = host + length;
        size_t digits = port[0] == ':' ? strspn(port + 1, "0123456789") : 0;
        bool ended = port[0] == '\0' || (digits > 0 && digits <= 5 && port[1 + digits] == '\0' && strtoul(port + 1, NULL, 10) - 1 < 65535);
        return length > 0 && length <= SYSLOG_HOST_MAX && strcspn(host, "/@,") >= length && (!brackets || (length > 2 && host[length - 1] == ']')) && ended;
    }
    return false;
}

static int check(struct apply_step *step, const Drover__NotifyTarget *target)
{
    const char *const texts[] = {target->mail_server, target->mail_user, target->mail_password,
                                 target->mail_from,   target->mail_to,   target->webhook,   target->syslog};
    static const char *const names[] = {"mail_server", "mail_user", "mail_password", "mail_from", "mail_to", "webhook", "syslog"};
    static const char *const reasons[] = {"mail_server_invalid", "mail_user_invalid", "mail_password_invalid", "mail_from_invalid",
                                          "mail_to_invalid", "webhook_invalid", "syslog_server_invalid"};
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        if (!apply_secrets_has_taken(step, texts[i]) && !is_plain(texts[i], texts[i] == target->mail_password)) {
            return step_refuse_field(step, DROVER_EBADINPUT, reasons[i], names[i],
                                     "%s: must be one line of at most %u characters%s", names[i], TEXT_SIZE - 1,
                                     texts[i] == target->mail_password ? ""
                                                                       : ", without spaces, quotes or backslashes");
        }
    }
    bool mail = target->mail_to[0] != '\0';
    if (mail && !begins(target->mail_server, "smtp://", "smtps://")) {
        return step_refuse_field(step, DROVER_EBADINPUT, "mail_server_invalid", ERROR_CERTAIN "mail_server",
                                 "mail_server: specify smtp://HOST[:PORT] or smtps://HOST[:PORT]");
    }
    if (mail && (!is_addresses(target->mail_to) || !is_addresses(target->mail_from) || strchr(target->mail_from, ',') != NULL)) {
        return step_refuse_field(step, DROVER_EBADINPUT,
                                 is_addresses(target->mail_to) ? "mail_from_invalid" : "mail_to_invalid",
                                 is_addresses(target->mail_to) ? ERROR_CERTAIN "mail_from" : ERROR_CERTAIN "mail_to",
                                 "mail_to, mail_from: specify addresses such as anna@example.org");
    }
    if (target->syslog[0] != '\0' && !is_syslog(target->syslog)) {
        return step_refuse_field(step, DROVER_EBADINPUT, "syslog_server_invalid", "syslog",
                                 "syslog: specify tls://HOST:PORT, tcp://HOST:PORT or udp://HOST:PORT");
    }
    if (target->webhook[0] != '\0' && !apply_secrets_has_taken(step, target->webhook) && !begins(target->webhook, "http://", "https://")) {
        return step_refuse_field(step, DROVER_EBADINPUT, "webhook_invalid", "webhook",
                                 "webhook: specify a URL that starts with https:// or http://");
    }
    return 0;
}

int apply_notify_set(struct apply_step *step, const Drover__NotifySet *order)
{
    if (order->target == NULL) {
        return step_refuse(step, DROVER_EBADINPUT, "notify_target_missing", "no alert recipient was specified");
    }
    int rv = check(step, order->target);
    if (rv != 0) {
        return rv;
    }
    step->notify = record_copy(order->target);
    if (step->notify == NULL) {
        step->no_memory = true;
        return -ENOMEM;
    }
    step->notify->since_index = step->index;
    step_event(step, EVENT_NOTIFY_SET, STEP_CLUSTER, .mail_to = order->target->mail_to,
               .webhook = order->target->webhook[0] != '\0', .syslog = order->target->syslog);
    return 0;
}
