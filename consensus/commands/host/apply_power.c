/* SPDX-License-Identifier: Apache-2.0 */
/* How hosts are switched off by others, and whether that was shown to be true. */
#include "consensus/commands/host/apply_power.h"

#include <errno.h>
#include <stdbool.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/limits.h"
#include "consensus/commands/auth/apply_secrets.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/step/step.h"
#include "consensus/spec/text.h"
#include "consensus/state/record.h"

#define WORD_SIZE 64

static const Drover__HostRecord *find(struct apply_step *step, uint64_t host_id)
{
    const Drover__HostRecord *host = step_host(step, host_id);
    if (host == NULL) {
        (void)step_refuse(
            step, DROVER_ENOTFOUND, "host_not_found",
            "no host in this cluster has the ID %llu: see 'drover node list'",
            (unsigned long long)host_id);
    }
    return host;
}

static const Drover__PowerOption *option_of(const Drover__HostPower *power,
                                            const char *name)
{
    for (size_t i = 0; i < power->n_options; i++) {
        if (strcmp(power->options[i]->name, name) == 0) {
            return power->options[i];
        }
    }
    return NULL;
}

/* Each option is one line of the agent's input: it must not become two. */
static int check_options(struct apply_step *step, const Drover__HostPower *power)
{
    if (power->n_options > LIMIT_POWER_OPTIONS) {
        return step_refuse_field(step, DROVER_ELIMIT, "fence_option_limit", "options",
                                 "a fence agent can have at most %d options", LIMIT_POWER_OPTIONS);
    }
    for (size_t i = 0; i < power->n_options; i++) {
        const Drover__PowerOption *option = power->options[i];
        if (!text_word_valid(option->name, WORD_SIZE) ||
            strcmp(option->name, "action") == 0 ||
            option_of(power, option->name) != option) {
            return step_refuse_field(
                step, DROVER_EBADINPUT, "fence_option_invalid", "options",
                "invalid fence agent option '%.60s': specify each option once, and omit the action", option->name);
        }
        if (!apply_secrets_has_taken(step, option->value) &&
            (strlen(option->value) >= LIMIT_POWER_VALUE_SIZE || !text_line_valid(option->value))) {
            return step_refuse_field(step, DROVER_EBADINPUT, "fence_option_value_invalid", "options",
                                     "the value of option '%s' must be one line of at most %d bytes", option->name,
                                     LIMIT_POWER_VALUE_SIZE - 1);
        }
    }
    return 0;
}

static bool same_device(const Drover__HostPower *one, const Drover__HostPower *other)
{
    if (strcmp(one->agent, other->agent) != 0 || one->n_options != other->n_options) {
        return false;
    }
    for (size_t i = 0; i < one->n_options; i++) {
        const Drover__PowerOption *same = option_of(other, one->options[i]->name);
        if (same == NULL || strcmp(same->value, one->options[i]->value) != 0) {
            return false;
        }
    }
    return true;
}

static int check_power(struct apply_step *step, const Drover__HostRecord *host,
                       const Drover__HostPower *power)
{
    const char *slash = strrchr(power->agent, '/');
    const char *name = slash == NULL ? power->agent : slash + 1;
    bool agent =
        slash == NULL ? text_word_valid(name, WORD_SIZE) : text_path_valid(power->agent);
    if (!agent || strncmp(name, "fence_", strlen("fence_")) != 0) {
        return step_refuse_field(
            step, DROVER_EBADINPUT, "fence_agent_invalid", "agent",
            "invalid fence agent '%.60s': specify its name (fence_ipmilan, fence_redfish ...) or its absolute path",
            power->agent);
    }
    if (host->witness) {
        return step_refuse(step, DROVER_EWRONGSTATE, "host_is_witness",
                           "host '%s{host}' is a witness: it runs no VMs, so it needs no fence agent", host->name);
    }
    for (size_t i = 0; i < step->record->n_hosts; i++) {
        const Drover__HostRecord *other = step->record->hosts[i];
        if (other->host_id != host->host_id && other->power != NULL &&
            same_device(power, other->power)) {
            return step_refuse(step, DROVER_ECONFLICT, "fence_device_in_use",
                               "host '%s{host}' already uses this BMC with the same options: each host needs its own",
                               other->name);
        }
    }
    return check_options(step, power);
}

int apply_power_set(struct apply_step *step, const Drover__HostSetPower *order)
{
    const Drover__HostRecord *before = find(step, order->host_id);
    if (before == NULL) {
        return DROVER_ENOTFOUND;
    }
    if (order->power == NULL && before->power == NULL) {
        return 0;
    }
    int rv = order->power == NULL ? 0 : check_power(step, before, order->power);
    if (rv != 0) {
        return rv;
    }
    Drover__HostRecord *host = step_edit_host(step, order->host_id);
    Drover__HostPower *power = order->power == NULL ? NULL : record_copy(order->power);
    if (host == NULL || (order->power != NULL && power == NULL)) {
        record_free(power);
        return -ENOMEM;
    }
    record_free(host->power);
    host->power = power;
    if (power != NULL) {
        power->set_index = step->index;
        record_clear_string(&power->proven_by); /* that is another command's to say */
    }
    struct step_subject subject = {.host_id = host->host_id};
    if (power == NULL) {
        step_event(step, EVENT_FENCE_AGENT_REMOVED, subject, .host = host->name);
    } else {
        step_event(step, EVENT_FENCE_AGENT_SET, subject, .host = host->name, .fence_agent = power->agent);
    }
    return 0;
}

/* What its agent says proves something from now on, or nothing any more. `reason` NULL: the host has contradicted it. */
static int set_proven(struct apply_step *step, uint64_t host_id, const char *proven_by,
                      const char *reason)
{
    Drover__HostRecord *host = step_edit_host(step, host_id);
    if (host == NULL) {
        return -ENOMEM;
    }
    CHECK(host->power != NULL);
    step_set_text(step, &host->power->proven_by, proven_by);
    struct step_subject subject = {.host_id = host_id};
    if (proven_by[0] != '\0') {
        step_event(step, EVENT_FENCE_AGENT_VERIFIED, subject, .host = host->name, .reason = proven_by);
    } else {
        step_event(step, reason != NULL ? EVENT_FENCE_AGENT_WRONG : EVENT_FENCE_AGENT_CONTRADICTED, subject,
                   .host = host->name, .reason = reason);
    }
    return 0;
}

int apply_power_proven(struct apply_step *step, const Drover__HostPowerProven *order)
{
    const Drover__HostRecord *host = find(step, order->host_id);
    if (host == NULL) {
        return DROVER_ENOTFOUND;
    }
    if (host->power == NULL || host->power->set_index != order->set_index) {
        return step_refuse(step, DROVER_ECONFLICT, "fence_agent_changed",
                           "the fence agent of host '%s{host}' changed during the test: test it again", host->name);
    }
    return set_proven(step, order->host_id, order->proven_by, order->reason);
}

int apply_power_contradicted(struct apply_step *step, const Drover__HostRecord *host)
{
    bool believed = host->power != NULL && host->power->proven_by[0] != '\0' &&
                    host->proof != NULL &&
                    host->proof->kind == DROVER__PROOF_KIND__PROOF_POWER_OFF;
    return believed ? set_proven(step, host->host_id, "", NULL) : 0;
}

int apply_power_hardware(struct apply_step *step, const Drover__HostRecord *before,
                         const char *hardware)
{
    bool other = before->hardware[0] != '\0' && hardware[0] != '\0' &&
                 strcmp(before->hardware, hardware) != 0;
    if (step->record->level == 0 || !other || before->power == NULL ||
        before->power->proven_by[0] == '\0') {
        return 0;
    }
    Drover__HostRecord *host = step_edit_host(step, before->host_id);
    if (host == NULL) {
        return -ENOMEM;
    }
    record_clear_string(&host->power->proven_by);
    step_event(step, EVENT_FENCE_AGENT_HARDWARE_CHANGED, STEP_SUBJECT(.host_id = host->host_id), .host = host->name);
    return 0;
}
