/* SPDX-License-Identifier: Apache-2.0 */
/* /web/acme: this host's web UI certificate by ACME. The settings stay on this host. */
#include <string.h>

#include "base/cleanup.h"
#include "consensus/events/event.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/api/auth/acme_settings.h"
#include "node-agent/api/auth/auth_handlers.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_error.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/json/json_reader.h"

static bool is_available(struct api_call *call)
{
    if (call->core->backend->acme_show == NULL) {
        api_refuse(call, DROVER_EWRONGSTATE, "acme_off", "this host cannot use ACME: use another host");
    }
    return call->core->backend->acme_show != NULL;
}

/* lego runs as root, and its variables can name any program to start and any file to send. */
static bool may_change(struct api_call *call)
{
    if (call->who.name[0] != '\0') {
        api_refuse(call, API_EROLE, "root_required",
                   "changing the ACME settings requires root on the host: run `drover web acme` there");
    }
    return call->who.name[0] == '\0';
}

void api_acme_show(struct api_call *call)
{
    if (is_available(call)) {
        api_finish(call, 200, call->core->backend->acme_show(call->core->owner));
    }
}

/* `rv`: of reading the request. */
static void change(struct api_call *call, int rv, enum api_acme_order order, struct error *err)
{
    const struct api_core *core = call->core;
    if (!is_available(call)) {
        return;
    }
    rv = rv != 0 ? rv : core->backend->acme_change(core->owner, order, call->body, err);
    if (rv != 0) {
        api_fail_err(call, err);
        return;
    }
    api_finish(call, order == API_ACME_OFF ? 200 : 202, core->backend->acme_show(core->owner));
}

void api_acme_set(struct api_call *call)
{
    if (!may_change(call)) {
        return;
    }
    CLEANUP(acme_settings_done) struct acme_settings settings;
    struct json_reader reader;
    struct error err = {0};
    api_reader_init(&reader, call, &err);
    int rv = acme_settings_read(&reader, &settings, &err);
    if (rv == 0 && cluster_state_view(api_state(call))->level < EVENT_TYPED_LEVEL) { /* no alert could be raised */
        rv = error_refuse(&err, DROVER_EWRONGSTATE, "level_too_low",
                          "ACME requires this release on all hosts: update them first");
    }
    change(call, rv, API_ACME_SET, &err);
}

/* POST renews, and DELETE disables. */
void api_acme_order(struct api_call *call)
{
    struct json_reader reader;
    struct error err = {0};
    bool renews = strcmp(call->method, "POST") == 0;
    if (renews || may_change(call)) {
        api_reader_init(&reader, call, &err);
        change(call, json_reader_end(&reader), renews ? API_ACME_RENEW : API_ACME_OFF, &err);
    }
}
