/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/host/ha_preview.h"

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include "base/err.h"
#include "base/limits.h"
#include "cli/core/cli.h"
#include "cli/core/client.h"

#define PREVIEW_PATH "/nodes/%s/drain-preview"
#define NO_HA_IF_OFF "While %s is powered off, no VM has HA: too few hosts are left for a failover.\n"
#define ANSWER_MS    30000 /* a script may run on a terminal, too */

/* Returns whether a replica move would keep HA for any of the VMs. */
static bool print_losses(FILE *out, const json_t *preview, const char *host, enum ha_preview_replicas replicas)
{
    const json_t *list = json_object_get(preview, "ha_lost");
    uint64_t count = cli_number(preview, "ha_lost_count");
    size_t index, helped = 0;
    json_t *vm;
    if (count > 0) {
        (void)fprintf(out, "With %s in maintenance mode, %" PRIu64 " VM%s would lose HA:\n", host, count,
                      count == 1 ? "" : "s");
    }
    json_array_foreach(list, index, vm)
    {
        bool helps = json_is_true(json_object_get(vm, "replica_move_helps"));
        helped += helps;
        (void)fprintf(out, "  %s: %s\n", cli_text(vm, "vm"),
                      helps && replicas == HA_PREVIEW_MOVE ? "HA returns once its replica has moved to another host"
                                                           : cli_text(vm, "why"));
    }
    if (count > json_array_size(list)) {
        (void)fprintf(out, "  and %" PRIu64 " more\n", count - json_array_size(list));
    }
    if (helped > 0 && replicas != HA_PREVIEW_MOVE) {
        (void)fprintf(
            out, "Moving the replicas of %s to other hosts (node maintenance --replicas) restores HA for %s%zu VM%s.\n",
            host, count > json_array_size(list) ? "at least " : "", helped, helped == 1 ? "" : "s");
    }
    return helped > 0;
}

static void print_cautions(FILE *out, const json_t *preview, const char *host)
{
    uint64_t inactive = cli_number(preview, "ha_inactive_count");
    size_t index;
    json_t *name;
    if (inactive > 0) {
        (void)fprintf(out, "HA is already inactive for %" PRIu64 " VM%s: see 'drover cluster status'.\n", inactive,
                      inactive == 1 ? "" : "s");
    }
    if (json_is_true(json_object_get(preview, "power_off_ends_ha"))) {
        (void)fprintf(out, NO_HA_IF_OFF, host);
    }
    json_array_foreach(json_object_get(preview, "blocked"), index, name)
    {
        (void)fprintf(out, "%s cannot migrate to any other host, and blocks the drain.\n",
                      json_is_string(name) ? json_string_value(name) : "A VM");
    }
}

/* An older leader sends no list. */
static void print_migrations(const json_t *list, const char *host)
{
    size_t index;
    json_t *vm;
    if (json_is_array(list)) {
        (void)printf(json_array_size(list) == 0 ? "No VM would migrate from %s.\n" : "Planned migrations from %s:\n",
                     host);
    }
    json_array_foreach(list, index, vm)
    {
        (void)printf("  %s: %s %s%s\n", cli_text(vm, "vm"),
                     json_is_true(json_object_get(vm, "restarts")) ? "restart on" : "live migration to",
                     cli_text(vm, "to"),
                     json_is_true(json_object_get(vm, "moves_replicas")) ? ", after its replicas move there" : "");
    }
}

int ha_preview_show(struct cli *cli, const char *host, enum ha_preview_replicas replicas)
{
    json_t *preview = NULL;
    int status = cli_call(cli, "GET", NULL, &preview, PREVIEW_PATH, host);
    if (status != CLI_OK) {
        return status;
    }
    if (json_is_true(json_object_get(preview, "stale"))) {
        status =
            cli_fail("cannot predict the drain of %s: the cluster has no leader; see 'drover cluster status'", host);
    } else if (cli->json) {
        cli_print_json(preview);
    } else {
        print_migrations(json_object_get(preview, "migrations"), host);
        if (cli_number(preview, "ha_lost_count") == 0) {
            (void)printf("With %s in maintenance mode, no VM would lose HA.\n", host);
        }
        (void)print_losses(stdout, preview, host, replicas);
        print_cautions(stdout, preview, host);
        if (replicas == HA_PREVIEW_MOVE && json_is_true(json_object_get(preview, "power_off_ends_ha"))) {
            (void)puts("While the host is off, --replicas keeps the disks redundant, but does not restore HA.");
        }
        (void)printf("Dry run: nothing was changed.\n");
    }
    json_decref(preview);
    return status;
}

json_t *ha_preview_fetch(const struct cli *cli, const char *host)
{
    char path[sizeof(PREVIEW_PATH) + LIMIT_NAME_SIZE];
    json_t *preview = NULL;
    struct error err = {0};
    (void)snprintf(path, sizeof(path), PREVIEW_PATH, host);
    /* An older leader has no preview, and the command itself reports any other failure. */
    if (cli->json || cli->quiet || client_call(cli->client, "GET", path, NULL, &preview, NULL, &err) != 0) {
        return NULL;
    }
    cli_texts_plain(preview);
    return preview;
}

void ha_preview_warn_of_reboot(const json_t *preview, const char *host)
{
    const json_t *list = json_object_get(preview, "ha_lost");
    uint64_t count = cli_number(preview, "ha_lost_count");
    if (count > 0) {
        (void)fprintf(stderr, "Until %s is back, %" PRIu64 " %s HA:\n", host, count,
                      count == 1 ? "VM loses" : "VMs lose");
    }
    for (size_t i = 0; i < json_array_size(list); i++) {
        (void)fprintf(stderr, "  %s\n", cli_text(json_array_get(list, i), "vm"));
    }
    if (count > json_array_size(list)) {
        (void)fprintf(stderr, "  and %" PRIu64 " more\n", count - json_array_size(list));
    }
    if (json_is_true(json_object_get(preview, "power_off_ends_ha"))) {
        (void)fprintf(stderr, NO_HA_IF_OFF, host);
    }
}

bool ha_preview_decide(const struct cli *cli, const char *host, enum ha_preview_replicas replicas)
{
    char answer[16] = "";
    json_t *preview = ha_preview_fetch(cli, host);
    if (preview == NULL) {
        return replicas == HA_PREVIEW_MOVE;
    }
    bool helps = print_losses(stderr, preview, host, replicas); /* without a leader, there are none */
    if (cli_number(preview, "ha_lost_count") > 0 || json_is_true(json_object_get(preview, "power_off_ends_ha"))) {
        print_cautions(stderr, preview, host);
    }
    json_decref(preview);
    if (!helps || replicas != HA_PREVIEW_ASK || isatty(STDIN_FILENO) != 1 || isatty(STDERR_FILENO) != 1) {
        return replicas == HA_PREVIEW_MOVE;
    }
    (void)fprintf(stderr, "Move the replicas too? Without an answer in %d s, they stay. [y/N] ", ANSWER_MS / 1000);
    if (poll(&(struct pollfd){.fd = STDIN_FILENO, .events = POLLIN}, 1, ANSWER_MS) != 1 ||
        fgets(answer, sizeof(answer), stdin) == NULL) {
        (void)fputc('\n', stderr);
    }
    return answer[0] == 'y' || answer[0] == 'Y';
}
