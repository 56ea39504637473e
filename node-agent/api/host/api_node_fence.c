/* SPDX-License-Identifier: Apache-2.0 */
/* POST /nodes/NAME/fence: somebody says that a host is off, or has its fence agent switch it
 * off (api_power.c), and the cluster goes on without it. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/clock.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/api/host/host_handlers.h"
#include "node-agent/api/json/json_reader.h"

#define PATIENCE_MS 20000u /* for a lease to run out, or the host to be heard of */
#define BY_SIZE     100

/* Nothing is left for a person to say. A fence agent's word leaves VMs without HA with their
 * host; an older release takes no other word after it. */
static bool counts_as_off(const struct api_call *call, const Drover__HostRecord *host)
{
    bool old = cluster_state_view(api_state(call))->level == 0;
    return host->state == DROVER__HOST_STATE__HOST_STATE_DEAD && host->proof != NULL &&
           (host->proof->kind == DROVER__PROOF_KIND__PROOF_OPERATOR ||
            (old && host->proof->kind == DROVER__PROOF_KIND__PROOF_POWER_OFF));
}

static int read_statement(struct api_call *call, const char **ret_by, struct error *err)
{
    struct json_reader reader;
    api_reader_init(&reader, call, err);
    bool off = json_reader_bool(&reader, "confirm_off", false);
    *ret_by = json_reader_text(&reader, "by", "an administrator");
    int rv = json_reader_end(&reader);
    if (rv == 0 && !off) {
        return error_refuse_field(err, DROVER_EBADINPUT, "confirm_off_missing", ERROR_CERTAIN "confirm_off",
                                  "confirm_off: this host has no fence agent: power it off manually, then specify true "
                                  "('drover node fence %s --confirm-off')",
                                  call->segments[1]);
    }
    if (rv == 0 && ((*ret_by)[0] == '\0' || strlen(*ret_by) >= BY_SIZE)) {
        return error_refuse_field(err, DROVER_EBADINPUT, "by_invalid", "by", "by: specify a name of 1 to %d characters",
                                  BY_SIZE - 1);
    }
    return rv;
}

/* When it was said goes into the proof, which is all that is left of it later. */
static void describe(const char *by, char ret_detail[ERROR_TEXT_SIZE])
{
    char when[32] = "?";
    time_t now_s = (time_t)(clock_wall_ms() / MS_PER_S);
    struct tm utc;
    if (gmtime_r(&now_s, &utc) != NULL) {
        (void)strftime(when, sizeof(when), "%Y-%m-%d %H:%M:%S UTC", &utc);
    }
    (void)snprintf(ret_detail, ERROR_TEXT_SIZE, "%s confirmed on %s that it is powered off", by, when);
}

/* Called again after each change of the state, until it shows the death. */
void api_node_fence(struct api_call *call)
{
    struct error err = {0};
    const char *by = NULL;
    const Drover__HostRecord *host = cluster_state_host_by_name(api_state(call), call->segments[1]);
    if (host != NULL && host->power != NULL && !json_is_true(json_object_get(call->body, "confirm_off"))) {
        api_power_fence(call);
        return;
    }
    if (read_statement(call, &by, &err) != 0) {
        api_fail_err(call, &err);
        return;
    }
    if (host == NULL) {
        api_refuse(call, DROVER_ENOTFOUND, "host_not_found", "no such host: see 'drover node list'");
        return;
    }
    call->subject_id = host->host_id;
    if (counts_as_off(call, host)) {
        api_host_answer(call, 200);
        return;
    }
    uint64_t now_ms = clock_now_ms();
    uint64_t asked_ms = api_wait_began_ms(call, now_ms);
    char detail[ERROR_TEXT_SIZE];
    describe(by, detail);
    const struct api_statement statement = {.host_id = host->host_id, .asked_ms = asked_ms, .detail = detail};
    uint32_t wait_ms = 0;
    int rv = call->core->backend->operator_off(call->core->owner, &statement, &wait_ms, &err);
    call->audit_begun |= rv == 0 || rv == -EAGAIN;
    if ((rv == 0 || rv == -EAGAIN) && now_ms + wait_ms <= asked_ms + PATIENCE_MS) {
        api_wait(call, now_ms + wait_ms);
    } else {
        api_fail_as(call, rv == 0 || rv == -EAGAIN ? DROVER_EWRONGSTATE : rv, &err);
    }
}
