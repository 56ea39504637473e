/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/monitor/incidents.h"

#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "cli/core/time_text.h"

static bool is(const json_t *object, const char *key, const char *value)
{
    return strcmp(cli_text(object, key), value) == 0;
}

static const char *progress_of(const json_t *step)
{
    if (is(step, "state", "ok")) {
        return "done";
    }
    if (is(step, "state", "running")) {
        return "now";
    }
    return is(step, "state", "waiting") ? "next" : "blocked";
}

static void print_incident(const json_t *incident)
{
    const json_t *impact = json_object_get(incident, "impact"), *steps = json_object_get(incident, "steps");
    char since[TIME_TEXT_SIZE];
    (void)printf("%-9s %s\n", is(incident, "severity", "critical") ? "CRITICAL" : "WARNING",
                 cli_text(incident, "title"));
    (void)printf("  outlook %s\n", cli_text(incident, "outlook"));
    if (cli_number(incident, "since_unix_ms") != 0) {
        (void)printf("  since   %s\n", time_text_seconds(cli_number(incident, "since_unix_ms"), since));
    }
    for (size_t i = 0; i < json_array_size(impact); i++) {
        (void)printf("  %-7s %s\n", i == 0 ? "impact" : "", cli_text(json_array_get(impact, i), "text"));
    }
    for (size_t i = 0; i < json_array_size(steps); i++) {
        (void)printf("  %-7s %s\n", progress_of(json_array_get(steps, i)), cli_text(json_array_get(steps, i), "text"));
    }
    (void)printf("  action  %s\n          %s\n\n", cli_text(incident, "action"), cli_text(incident, "command"));
}

void incidents_print(const json_t *cluster)
{
    const json_t *incidents = json_object_get(cluster, "incidents");
    for (size_t i = 0; i < json_array_size(incidents); i++) {
        print_incident(json_array_get(incidents, i));
    }
}

void incidents_warn(struct cli *cli)
{
    json_t *cluster = NULL;
    struct error err = {0};
    /* A user with permissions on single VMs is refused, and any other failure is reported by the list itself. */
    if (cli->json || client_call(cli->client, "GET", "/cluster", NULL, &cluster, NULL, &err) != 0) {
        return;
    }
    cli_texts_plain(cluster);
    const json_t *incidents = json_object_get(cluster, "incidents");
    for (size_t i = 0; is(json_array_get(incidents, i), "severity", "critical"); i++) {
        const json_t *incident = json_array_get(incidents, i);
        (void)fprintf(stderr, "CRITICAL  %s. %s (see `drover cluster status`)\n", cli_text(incident, "title"),
                      cli_text(incident, "outlook"));
    }
    json_decref(cluster);
}

const char *incidents_vm_state(const json_t *vm)
{
    bool shows_it = is(vm, "state", "failed") || is(vm, "state", "frozen");
    return json_is_true(json_object_get(vm, "unavailable")) && !shows_it ? "unavailable" : cli_text(vm, "state");
}

const char *incidents_vm_ha(const json_t *vm)
{
    const json_t *ha = json_object_get(vm, "ha");
    if (!json_is_true(json_object_get(json_object_get(vm, "spec"), "ha"))) {
        return "Off";
    }
    if (is(ha, "state", "active")) {
        return "Active";
    }
    return is(ha, "state", "inactive") ? "Inactive" : "Enabled";
}

const char *incidents_vm_ha_reason(const json_t *vm)
{
    const json_t *ha = json_object_get(vm, "ha");
    return is(ha, "state", "inactive") || is(ha, "reason_kind", "late_writes") ? cli_text(ha, "reason") : "";
}
