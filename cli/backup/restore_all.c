/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/backup/restore_all.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/limits.h"
#include "cli/backup/excluded_disks.h"
#include "cli/core/cli.h"
#include "cli/core/confirm.h"
#include "cli/core/table.h"
#include "cli/core/task_wait.h"
#include "cli/core/time_text.h"
#include "cli/storage/lost_text.h"

#define POLL_MS   1000u
#define STILL_S   600u /* nothing is restored, and nothing starts any more */
#define TIME_SIZE 48u
#define ABOUT_MIN 90u /* minutes that are told as minutes */

static bool is(const json_t *object, const char *field, const char *text)
{
    return strcmp(cli_text(object, field), text) == 0;
}

static bool holds(const json_t *object, const char *field)
{
    return json_is_true(json_object_get(object, field));
}

/* ---- what is told before ----------------------------------------------------------- */

/* "6 h", "25 min": nobody knows it better. */
static const char *duration_text(uint64_t seconds, char ret_text[TIME_SIZE])
{
    uint64_t minutes = (seconds + 59) / 60;
    if (minutes <= 1) {
        (void)snprintf(ret_text, TIME_SIZE, "a minute");
    } else if (minutes < ABOUT_MIN) {
        (void)snprintf(ret_text, TIME_SIZE, "%" PRIu64 " min", minutes);
    } else {
        (void)snprintf(ret_text, TIME_SIZE, "%" PRIu64 " h", (minutes + 30) / 60);
    }
    return ret_text;
}

static const char *measured_text(const json_t *plan)
{
    return is(plan, "measured_by", "restores") ? "estimated from earlier restores"
                                               : "estimated from backup verification speed";
}

void restore_all_print_time(const json_t *plan)
{
    const json_t *all = json_object_get(plan, "all");
    char time[TIME_SIZE];
    uint64_t count = cli_number(all, "count");
    if (count == 0) {
        return;
    }
    if (json_is_integer(json_object_get(all, "takes_s"))) {
        (void)printf(
            "Restoring all %" PRIu64
            " VMs (`drover vm restore --all`): they start immediately, and depend on the backup target for about %s, "
            "%s.\n",
            count, duration_text(cli_number(all, "takes_s"), time), measured_text(plan));
    } else {
        (void)printf("The time to restore all VMs is unknown: no backup has been restored or verified here yet.\n");
    }
}

static int print_coming(const json_t *plan)
{
    static const char *const titles[] = {"VM", "BACKUP", "DATA", "START ORDER", "NOTE", NULL};
    struct table *table = table_create(titles);
    const json_t *vm;
    size_t index;
    int rv = table == NULL ? -1 : 0;
    json_array_foreach(json_object_get(plan, "vms"), index, vm)
    {
        char when[TIME_TEXT_SIZE], size[CLI_SIZE_SIZE], order[16] = "-";
        if (rv != 0 || !is(vm, "what", "comes")) {
            continue;
        }
        if (cli_number(vm, "start_order") != 0) {
            (void)snprintf(order, sizeof(order), "%" PRIu64, cli_number(vm, "start_order"));
        }
        rv = table_cell(table, "%s", cli_text(vm, "vm"));
        rv = rv != 0 ? rv : table_cell(table, "%s", time_text_seconds(cli_number(vm, "unix_ms"), when));
        rv = rv != 0 ? rv : table_cell(table, "%s", cli_size(cli_number(vm, "data_bytes"), size));
        rv = rv != 0 ? rv : table_cell(table, "%s", order);
        rv = rv != 0 ? rv
                     : table_cell(table, "%s",
                                  !holds(vm, "fits")   ? "NO SPACE"
                                  : holds(vm, "runs")  ? "running: will be shut down"
                                  : holds(vm, "start") ? "-"
                                                       : "stays stopped");
    }
    if (rv == 0) {
        table_print(table, stdout);
    }
    json_array_foreach(json_object_get(plan, "vms"), index, vm)
    {
        excluded_disks_print(is(vm, "what", "comes") ? vm : NULL, true, false);
        lost_text_warn_backup(vm);
    }
    table_free(table);
    return rv == 0 ? CLI_OK : cli_fail("out of memory");
}

/* "web, db" of the VMs with which that happens; how many. */
static size_t name_those(const json_t *plan, const char *what, char *ret_names, size_t size)
{
    const json_t *vm;
    size_t index, count = 0, used = 0;
    ret_names[0] = '\0';
    json_array_foreach(json_object_get(plan, "vms"), index, vm)
    {
        if (is(vm, "what", what)) {
            int length = snprintf(ret_names + used, size - used, "%s%s", count > 0 ? ", " : "", cli_text(vm, "vm"));
            used += length > 0 && (size_t)length < size - used ? (size_t)length : 0;
            count++;
        }
    }
    return count;
}

static void print_others(const json_t *plan)
{
    char names[1024];
    size_t count = name_those(plan, "is_back", names, sizeof(names));
    if (count > 0) {
        (void)printf("Already restored from that backup, and unchanged: %s.\n", names);
    }
    if (name_those(plan, "no_backup", names, sizeof(names)) > 0) {
        (void)printf("No backup from before that time, and unchanged: %s.\n", names);
    }
    if (name_those(plan, "stays", names, sizeof(names)) > 0) {
        (void)printf("Still present, and unchanged: %s. To restore them too, add --at TIME.\n", names);
    }
    if (name_those(plan, "deleted_before", names, sizeof(names)) > 0) {
        (void)printf("Skipped, because their backups ended over two days earlier: %s. `drover vm restore VM` "
                     "restores one.\n",
                     names);
    }
}

/* False: a host would run full. */
static bool print_room(const json_t *plan)
{
    const json_t *node;
    size_t index;
    bool enough = true;
    if (json_array_size(json_object_get(plan, "nodes")) == 0) {
        if (!holds(plan, "fits")) {
            (void)printf("No host has storage for disks yet; see `drover storage list`.\n");
        }
        return true; /* each VM lacks room then, or goes to another pool */
    }
    json_array_foreach(json_object_get(plan, "nodes"), index, node)
    {
        char needs[CLI_SIZE_SIZE], left[CLI_SIZE_SIZE];
        bool seen = json_is_integer(json_object_get(node, "free_bytes"));
        bool fits = !seen || cli_number(node, "needs_bytes") <= cli_number(node, "free_bytes");
        (void)printf("%s%s needs %s of %s free%s", index > 0 ? "; " : "Space: ", cli_text(node, "node"),
                     cli_size(cli_number(node, "needs_bytes"), needs),
                     seen ? cli_size(cli_number(node, "free_bytes"), left) : "?", fits ? "" : ", which is NOT ENOUGH");
        enough &= fits;
    }
    (void)printf(".%s\n", holds(plan, "guessed")
                              ? " For some backups only the disk size is known, so they may need much less."
                              : "");
    return enough;
}

static int print_plan(const json_t *plan)
{
    char time[TIME_SIZE];
    uint64_t count = cli_number(plan, "count");
    (void)printf("%" PRIu64 " VM%s restored, in this order:\n"
                 "\n",
                 count, count == 1 ? " will be" : "s will be");
    int status = print_coming(plan);
    (void)printf("\nTheir current disks are kept (see `drover disk list`).\n");
    print_others(plan);
    bool enough = print_room(plan);
    if (json_is_integer(json_object_get(plan, "takes_s"))) {
        (void)printf("The VMs start immediately. Restoring all their data takes about %s, %s.\n",
                     duration_text(cli_number(plan, "takes_s"), time), measured_text(plan));
    } else {
        (void)printf("The duration is unknown: nothing has been restored here yet.\n");
    }
    (void)fflush(stdout);
    return status != CLI_OK || enough || holds(plan, "guessed")
               ? status
               : cli_fail("not enough free space; add storage (`drover storage add`), delete unattached disks "
                          "(`drover disk list`), or restore the VMs one at a time");
}

/* ---- done -------------------------------------------------------------------------- */

static const json_t *find(const json_t *list, const char *field, const char *name)
{
    const json_t *entry;
    size_t index;
    json_array_foreach(list, index, entry)
    {
        if (is(entry, field, name)) {
            return entry;
        }
    }
    return NULL;
}

/* Hands the plan to the cluster, and waits until each restore has begun or was refused. `*ret_task` NULL: it is too old. */
static int hand_over(struct cli *cli, const json_t *plan, json_t **ret_task)
{
    json_t *vms = json_array(), *vm, *begun = NULL;
    size_t index;
    json_array_foreach(json_object_get(plan, "vms"), index, vm)
    {
        if (is(vm, "what", "comes")) {
            (void)json_array_append_new(
                vms, json_pack("{s:O, s:b}", "backup", json_object_get(vm, "backup"), "start", holds(vm, "start")));
        }
    }
    int status = task_request(cli, "/backups/restore", json_pack("{s:o}", "vms", vms), &begun);
    if (begun == NULL) {
        return status;
    }
    const char *id = cli_text(begun, "id");
    status = task_wait_phase(cli, id, "act", ret_task);
    status = status == CLI_OK && is(*ret_task, "state", "cancelled") ? task_result(*ret_task) : status;
    json_decref(begun);
    return status;
}

/* Reports what the task has refused. Without a task, each VM takes a request. */
static int begin_one(struct cli *cli, const json_t *task, const json_t *vm)
{
    const char *name = cli_text(vm, "vm");
    const json_t *refused = find(json_object_get(task, "refused"), "vm", name);
    if (task != NULL && refused == NULL) {
        return CLI_OK;
    }
    if (!holds(vm, "fits")) {
        return cli_fail("not enough free space for %s: %s", name, cli_text(vm, "reason"));
    }
    if (refused != NULL) {
        return cli_fail("cannot restore %s: %s", name, cli_text(refused, "reason"));
    }
    json_t *answer = NULL;
    int status = cli_call(cli, "POST", json_pack("{s:s, s:b}", "name", name, "start", holds(vm, "start")), &answer,
                          "/backups/%" PRIu64 "/restore", cli_number(vm, "backup"));
    json_decref(answer);
    return status;
}

/* A VM that cannot be restored holds up no other. */
static int begin(struct cli *cli, const json_t *plan, const json_t *task)
{
    json_t *vm;
    size_t index, failed = 0;
    int worst = CLI_OK;
    json_array_foreach(json_object_get(plan, "vms"), index, vm)
    {
        int status = is(vm, "what", "comes") ? begin_one(cli, task, vm) : CLI_OK;
        if (status != CLI_OK) { /* which has told why */
            (void)json_object_set_new(vm, "what", json_string("failed"));
            worst = status;
            failed++;
        }
    }
    if (failed > 0 && !cli->json) {
        (void)printf("%zu of the VMs cannot be restored yet; fix the errors above, then run this command again.\n",
                     failed);
    }
    return worst;
}

struct progress {
    size_t wanted, back; /* VMs */
    uint64_t all_bytes, done_bytes;
    bool fills, lacks;                                 /* disks: of VMs that are not back; of others */
    char waits[LIMIT_NAME_SIZE], why[ERROR_TEXT_SIZE]; /* one that is not back */
};

/* The disks of one VM: false with the reason once one of them can't be restored. */
static bool look_at_disks(const json_t *disks, const char *vm, uint64_t data_bytes, struct progress *progress)
{
    const json_t *disk;
    size_t index, count = 0;
    uint64_t permille = 0;
    bool good = true;
    json_array_foreach(disks, index, disk)
    {
        if (!is(disk, "vm", vm)) {
            continue;
        }
        bool fills = is(disk, "state", "restoring") || is(disk, "state", "making");
        progress->fills |= fills;
        permille += fills ? cli_number(json_object_get(disk, "task"), "permille") : 1000;
        count++;
        if (is(disk, "state", "failed")) {
            (void)snprintf(progress->why, sizeof(progress->why), "disk %.63s: %.200s", cli_text(disk, "name"),
                           cli_text(disk, "reason"));
            good = false;
        }
    }
    progress->all_bytes += data_bytes;
    progress->done_bytes += count > 0 ? data_bytes / 1000 * (permille / count) : 0;
    return good;
}

static void look(const json_t *plan, const json_t *vms, const json_t *disks, struct progress *ret_progress)
{
    const json_t *entry;
    size_t index;
    *ret_progress = (struct progress){0};
    json_array_foreach(json_object_get(plan, "vms"), index, entry)
    {
        const char *name = cli_text(entry, "vm");
        const json_t *vm = find(vms, "name", name);
        if (!is(entry, "what", "is_back") && !is(entry, "what", "comes")) {
            continue;
        }
        bool filling = ret_progress->fills;
        ret_progress->fills = false;
        bool good = look_at_disks(disks, name, cli_number(entry, "data_bytes"), ret_progress);
        bool starts = vm != NULL && holds(entry, "start") && is(vm, "wanted", "running");
        bool back =
            good && vm != NULL && (starts || !ret_progress->fills) && is(vm, "state", starts ? "running" : "stopped");
        ret_progress->lacks |= ret_progress->fills && back;
        ret_progress->fills = filling || (ret_progress->fills && !back);
        ret_progress->wanted++;
        ret_progress->back += back;
        if (!back && (ret_progress->waits[0] == '\0' || !good)) {
            (void)snprintf(ret_progress->waits, sizeof(ret_progress->waits), "%s", name);
            if (good) {
                (void)snprintf(ret_progress->why, sizeof(ret_progress->why), "%s",
                               vm != NULL ? cli_text(vm, "reason") : "the VM does not exist");
            }
        }
    }
}

/* Until all of them run. Whoever watches may go, and look again by the same command. */
static int watch(struct cli *cli, const json_t *plan)
{
    uint64_t changed_ms = clock_now_ms();
    struct progress now = {0}, last = {0};
    int status = CLI_OK;
    for (;;) {
        json_t *vms = NULL, *disks = NULL;
        status = cli_call(cli, "GET", NULL, &vms, "/vms");
        status = status != CLI_OK ? status : cli_call(cli, "GET", NULL, &disks, "/disks");
        if (status == CLI_OK) {
            look(plan, json_object_get(vms, "vms"), json_object_get(disks, "disks"), &now);
        }
        json_decref(vms);
        json_decref(disks);
        if (status != CLI_OK || now.back == now.wanted) {
            break;
        }
        if (now.back != last.back || now.done_bytes != last.done_bytes) {
            changed_ms = clock_now_ms();
        }
        if (!now.fills && clock_now_ms() - changed_ms > STILL_S * MS_PER_S) {
            status = CLI_FAIL;
            break;
        }
        if (cli_shows_progress(cli)) {
            (void)fprintf(stderr, "\r\033[K%zu of %zu VMs restored; %" PRIu64 " %% of the data ", now.back, now.wanted,
                          now.all_bytes > 0 ? 100 * (now.done_bytes >> 10) / ((now.all_bytes >> 10) + 1) : 0);
        }
        last = now;
        (void)cli_sleep_ms(POLL_MS);
    }
    if (cli_shows_progress(cli)) {
        (void)fputs("\r\033[K", stderr);
    }
    if (status == CLI_OK && !cli->json && now.wanted > 0) {
        (void)printf("%zu of %zu VMs restored%s\n", now.back, now.wanted,
                     now.lacks ? "; their data is still being copied while they run (see `drover vm list`)" : "");
    }
    return status == CLI_OK || now.waits[0] == '\0'
               ? status
               : cli_fail("%zu of %zu VMs restored; %s is not: %s", now.back, now.wanted, now.waits, now.why);
}

/* No VM comes back. That is no success if a time was named, and none is as of that time. */
static int tell_nothing(const struct cli *cli, const json_t *plan, const char *at)
{
    bool missed = at != NULL && find(json_object_get(plan, "vms"), "what", "is_back") == NULL;
    if (!cli->json) {
        (void)fputs(missed ? "" : "No VM is left to restore.\n", stdout);
        print_others(plan);
        (void)fflush(stdout);
    }
    return missed
               ? cli_fail("no VM can be restored as of %s; see `drover backup status` and `drover backup list VM`", at)
               : CLI_OK;
}

/* `*ret_begun` is a failure if any VM was refused. */
static int carry_out(struct cli *cli, const json_t *plan, bool wait, int *ret_begun)
{
    json_t *task = NULL;
    int status = hand_over(cli, plan, &task);
    *ret_begun = status != CLI_OK ? status : begin(cli, plan, task);
    if (*ret_begun == CLI_OK && !cli->json) {
        (void)printf("The restore continues even if this command is interrupted. Run the command again to see its "
                     "progress.\n");
        (void)fflush(stdout);
    }
    status = status == CLI_OK && wait ? watch(cli, plan) : status;
    /* Only the task knows whether a later request has cancelled one of the restores. */
    if (status == CLI_OK && *ret_begun == CLI_OK && wait && task != NULL) {
        status = task_wait(cli, cli_text(task, "id"), 0);
    }
    json_decref(task);
    return status;
}

int restore_all_run(struct cli *cli, const struct restore_all_order *order)
{
    uint64_t at_unix_ms = order->at != NULL ? time_text_read(order->at) : 0;
    json_t *plan = NULL;
    if (order->at != NULL && at_unix_ms == 0) {
        return cli_usage("vm restore", "--at takes a time, such as " TIME_TEXT_EXAMPLES);
    }
    int status = cli_call(cli, "GET", NULL, &plan, "/backups/plan?at=%" PRIu64, at_unix_ms);
    bool any = status == CLI_OK && cli_number(plan, "count") > 0;
    if (status == CLI_OK && cli->json && !order->yes) {
        cli_print_json(plan); /* what it would do */
        json_decref(plan);
        return CLI_OK;
    }
    if (any && !cli->json) {
        status = print_plan(plan);
    } else if (!any && status == CLI_OK) {
        status = tell_nothing(cli, plan, order->at);
    }
    status = !any || status != CLI_OK || order->yes ? status : confirm_ask("vm restore", "restore all these VMs");
    int begun = CLI_OK;
    if (status == CLI_OK) {
        status = any ? carry_out(cli, plan, order->wait, &begun) : order->wait ? watch(cli, plan) : CLI_OK;
    }
    if (status == CLI_OK && cli->json) {
        cli_print_json(plan);
    }
    json_decref(plan);
    return status != CLI_OK ? status : begun;
}
