/* SPDX-License-Identifier: Apache-2.0 */
/* /notify: who is told by mail and webhook of what needs somebody, and which syslog server gets all events. */
#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_secret.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/json/json_reader.h"
#include "node-agent/api/monitor/monitor_handlers.h"

static const Drover__NotifyTarget nobody = DROVER__NOTIFY_TARGET__INIT;

static const Drover__NotifyTarget *target_of(const struct api_call *call)
{
    const Drover__NotifyTarget *target = cluster_state_view(api_state(call))->notify;
    return target != NULL ? target : &nobody;
}

/* Without the password. */
static json_t *notify_json(const struct api_call *call)
{
    const Drover__NotifyTarget *target = target_of(call);
    CLEANUP(buffer_done) struct buffer open = {0};
    const char *webhook = api_secret_open(call, "webhook", target->webhook, strlen(target->webhook), &open);
    return json_pack("{s:s, s:s, s:b, s:s, s:s, s:s, s:s}", "mail_server", target->mail_server, "mail_user", target->mail_user,
                     "mail_password_set", target->mail_password[0] != '\0', "mail_from", target->mail_from, "mail_to",
                     target->mail_to, "webhook", webhook != NULL ? webhook : "", "syslog", target->syslog);
}

void api_notify_show(struct api_call *call)
{
    api_finish(call, 200, notify_json(call));
}

static void changed(struct api_call *call, uint64_t result_id)
{
    (void)result_id;
    api_finish(call, 200, notify_json(call));
}

/* Another server, or the same one without encryption, never gets it. */
static const char *kept_password(const Drover__NotifyTarget *before, const Drover__NotifyTarget *target)
{
    return strcmp(before->mail_server, target->mail_server) == 0 && strcmp(before->mail_user, target->mail_user) == 0
               ? before->mail_password
               : "";
}

/* "anna@example.org, otto@example.org" without the blanks around commas, and at both ends. 0 or -ENOMEM. */
static int add_without_blanks(struct buffer *out, const char *text)
{
    int rv = 0;
    for (const char *at = text; rv == 0 && *at != '\0'; at++) {
        char next = at[strspn(at, " ")];
        bool outside = out->size == 0 || out->data[out->size - 1] == ',' || next == ',' || next == '\0';
        if (*at != ' ' || !outside) {
            rv = buffer_append(out, at, 1);
        }
    }
    return rv != 0 ? rv : buffer_append(out, "", 1);
}

/* What the request does not name stays, but for the password of another server. */
void api_notify_set(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    const Drover__NotifyTarget *before = target_of(call);
    Drover__NotifyTarget target = DROVER__NOTIFY_TARGET__INIT;
    Drover__NotifySet order = DROVER__NOTIFY_SET__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    api_reader_init(&reader, call, &err);
    target.mail_server = (char *)(uintptr_t)json_reader_text(&reader, "mail_server", before->mail_server); /* only packed from */
    target.mail_user = (char *)(uintptr_t)json_reader_text(&reader, "mail_user", before->mail_user);
    target.mail_password = (char *)(uintptr_t)json_reader_text(&reader, "mail_password", kept_password(before, &target));
    target.mail_from = (char *)(uintptr_t)json_reader_text(&reader, "mail_from", before->mail_from);
    CLEANUP(buffer_done) struct buffer mail_to = {0};
    int rv = add_without_blanks(&mail_to, json_reader_text(&reader, "mail_to", before->mail_to));
    target.mail_to = (char *)mail_to.data;
    target.webhook = (char *)(uintptr_t)json_reader_text(&reader, "webhook", before->webhook);
    target.syslog = (char *)(uintptr_t)json_reader_text(&reader, "syslog", before->syslog);
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return;
    }
    if (rv != 0) {
        api_fail(call, rv, "out of memory");
        return;
    }
    order.target = &target;
    command.what_case = DROVER__COMMAND__WHAT_NOTIFY_SET;
    command.notify_set = &order;
    api_propose(call, &command, changed);
}

static void tested(struct api_call *call, uint64_t result_id)
{
    (void)result_id;
    api_finish(call, 200, json_pack("{s:b}", "sent", true));
}

void api_notify_test(struct api_call *call)
{
    struct error err = {0};
    struct json_reader reader;
    const struct api_core *core = call->core;
    api_reader_init(&reader, call, &err);
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
        return;
    }
    if (core->backend->notify_test == NULL) {
        api_refuse(call, DROVER_EWRONGSTATE, "notify_unavailable", "this host cannot send notifications");
        return;
    }
    call->then = tested;
    call->lent = true;
    if (core->backend->notify_test(core->owner, api_backend_done, call, &err) != 0) {
        call->lent = false;
        api_fail_err(call, &err);
    }
}
