/* SPDX-License-Identifier: Apache-2.0 */
/* drover task */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/id.h"
#include "cli/core/cli.h"
#include "cli/core/options.h"
#include "cli/core/quantity.h"
#include "cli/core/table.h"
#include "cli/core/task_wait.h"
#include "cli/core/time_text.h"

#define EXIT_CANCELLED 3
#define EXIT_TIMEOUT   124 /* as timeout(1) */
#define POLL_MS        500u
#define LIST_MAX       500u
#define TIMEOUT_MAX_S  (UINT64_C(366) * 24 * 3600)
#define ID_LETTERS     "abcdefghijklmnopqrstuvwxyz0123456789-_"
#define ID_MAX         55u
#define TEXT_SIZE      96

enum { OPTION_ACTIVE = 1, OPTION_KIND, OPTION_VM, OPTION_LIMIT, OPTION_TIMEOUT };

static bool has(const json_t *task, const char *key)
{
    return json_is_integer(json_object_get(task, key));
}

static bool is_in_state(const json_t *task, const char *state)
{
    return strcmp(cli_text(task, "state"), state) == 0;
}

/* "42 s", "3 min 5 s", "2 h 10 min"; "-" if it is not known. */
static const char *duration_text(const json_t *task, const char *key, char text[TEXT_SIZE])
{
    return has(task, key) ? time_text_duration(cli_number(task, key), text) : "-";
}

/* "running, 64 %, 11 s left" */
static const char *status_text(const json_t *task, char text[TEXT_SIZE])
{
    char percent[32] = "", left[TEXT_SIZE];
    bool estimated = has(task, "remaining_ms");
    if (has(task, "percent") && !task_is_finished(task)) {
        (void)snprintf(percent, sizeof(percent), ", %" PRIu64 " %%", cli_number(task, "percent"));
    }
    (void)snprintf(text, TEXT_SIZE, "%.16s%s%s%.32s%s", cli_text(task, "state"), percent, estimated ? ", " : "",
                   estimated ? duration_text(task, "remaining_ms", left) : "", estimated ? " left" : "");
    return text;
}

/* Why a task is not making progress, or how it ended badly; "" if it needs no explanation. */
static const char *reason_of(const json_t *task)
{
    const char *detail = json_string_value(json_object_get(task, "detail"));
    return detail == NULL || is_in_state(task, "running") || is_in_state(task, "completed") ? "" : detail;
}

static const char *separator_of(const json_t *task)
{
    return reason_of(task)[0] != '\0' ? ": " : "";
}

static const char *time_of(const json_t *task, const char *key, char text[TIME_TEXT_SIZE])
{
    return has(task, key) ? time_text_seconds(cli_number(task, key), text) : "-";
}

static const char *user_of(const json_t *task)
{
    return json_is_string(json_object_get(task, "user")) ? cli_text(task, "user") : "system";
}

static void warn_if_stale(const json_t *answer)
{
    if (json_is_true(json_object_get(answer, "stale"))) {
        (void)fputs("drover: this host has no quorum, so this is the last state that it knows\n", stderr);
    }
}

/* ---- list -------------------------------------------------------------------------- */

static int add_row(struct table *table, const json_t *task)
{
    char time[TIME_TEXT_SIZE], text[TEXT_SIZE];
    int rv = table_cell(table, "%s", cli_text(task, "id"));
    rv = rv != 0 ? rv : table_cell(table, "%s", cli_text(task, "title"));
    rv = rv != 0 ? rv : table_cell(table, "%s", user_of(task));
    rv = rv != 0 ? rv : table_cell(table, "%.19s", time_of(task, "started_unix_ms", time));
    rv = rv != 0 ? rv : table_cell(table, "%s", duration_text(task, "duration_ms", text));
    return rv != 0 ? rv : table_cell(table, "%s%s%s", status_text(task, text), separator_of(task), reason_of(task));
}

static int print_list(const json_t *answer)
{
    static const char *const titles[] = {"ID", "TASK", "USER", "STARTED", "DURATION", "STATUS", NULL};
    const json_t *tasks = json_object_get(answer, "tasks");
    struct table *table = table_create(titles);
    int rv = table == NULL ? -1 : 0;
    for (size_t i = 0; rv == 0 && i < json_array_size(tasks); i++) {
        rv = add_row(table, json_array_get(tasks, i));
    }
    if (rv == 0) {
        table_print(table, stdout);
    }
    table_free(table);
    for (size_t i = 0; rv == 0 && i < json_array_size(tasks); i++) {
        const json_t *task = json_array_get(tasks, i);
        if (strcmp(cli_text(task, "kind"), "drain") == 0 && strcmp(cli_text(task, "state"), "waiting") == 0) {
            (void)printf("%s: %s\n", cli_text(task, "title"), cli_text(task, "detail"));
        }
    }
    if (rv == 0 && cli_number(answer, "total") > json_array_size(tasks)) {
        (void)printf("%" PRIu64 " more not shown; use --limit, --kind or --vm\n",
                     cli_number(answer, "total") - json_array_size(tasks));
    }
    return rv == 0 ? CLI_OK : cli_fail("out of memory");
}

static bool is_word(const char *text)
{
    return text[0] != '\0' && strlen(text) <= ID_MAX && text[strspn(text, ID_LETTERS)] == '\0';
}

static int run_list(struct cli *cli, int argc, char **argv)
{
    static const struct option known[] = {{"active", no_argument, NULL, OPTION_ACTIVE},
                                          {"kind", required_argument, NULL, OPTION_KIND},
                                          {"vm", required_argument, NULL, OPTION_VM},
                                          {"limit", required_argument, NULL, OPTION_LIMIT},
                                          {NULL, 0, NULL, 0}};
    const char *state = "", *kind = "", *vm = "";
    uint64_t limit = 50;
    int option, status = CLI_OK;
    while (status == CLI_OK && (option = options_next(argc, argv, ":", known, NULL)) != -1) {
        if (option == OPTION_ACTIVE) {
            state = "&state=active";
        } else if (option == OPTION_KIND) {
            kind = optarg;
            status = is_word(kind) ? CLI_OK : cli_usage("task list", "--kind: specify a kind, such as backup");
        } else if (option == OPTION_VM) {
            vm = optarg;
            status = id_name_typed(optarg) ? CLI_OK : cli_usage("task list", "--vm: specify the name of a VM");
        } else if (option == OPTION_LIMIT) {
            status = cli_parse_number("task list", "--limit", optarg, 1, LIST_MAX, &limit);
        } else {
            status = cli_bad_option("task list", argv, option);
        }
    }
    if (status != CLI_OK || optind < argc) {
        return status != CLI_OK ? status : cli_usage("task list", "unexpected argument %s", argv[optind]);
    }
    json_t *answer = NULL;
    status = cli_call(cli, "GET", NULL, &answer, "/tasks?limit=%" PRIu64 "%s%s%s%s%s", limit, state,
                      kind[0] != '\0' ? "&kind=" : "", kind, vm[0] != '\0' ? "&vm=" : "", vm);
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    } else if (status == CLI_OK) {
        warn_if_stale(answer);
        status = print_list(answer);
    }
    json_decref(answer);
    return status;
}

/* ---- one task ---------------------------------------------------------------------- */

/* Of the arguments from `first` on. */
static int check_id(const char *verb, int argc, char **argv, int first)
{
    return argc - first == 1 && is_word(argv[first]) && argv[first][0] != '-'
               ? CLI_OK
               : cli_usage(verb, "specify one task ID (see `drover task list`)");
}

static void print_task(const json_t *task)
{
    char time[TIME_TEXT_SIZE], text[TEXT_SIZE], size[CLI_SIZE_SIZE];
    (void)printf("id        %s\ntask      %s\n", cli_text(task, "id"), cli_text(task, "title"));
    (void)printf("target    %s\nuser      %s\n", cli_text(task, "target"), user_of(task));
    (void)printf("status    %s\ndetails   %s\n", status_text(task, text), cli_text(task, "detail"));
    if (has(task, "bytes_per_second")) {
        (void)printf("rate      %s/s\n", cli_size(cli_number(task, "bytes_per_second"), size));
    }
    (void)printf("started   %s\n", time_of(task, "started_unix_ms", time));
    (void)printf("duration  %s\n", duration_text(task, "duration_ms", text));
    if (has(task, "deadline_unix_ms")) {
        (void)printf("deadline  %s\n", time_of(task, "deadline_unix_ms", time));
    }
    if (task_is_finished(task)) {
        (void)printf("ended     %s\n", time_of(task, "ended_unix_ms", time));
    } else if (json_is_true(json_object_get(task, "cancellable"))) {
        (void)printf("cancel    drover task cancel %s\n", cli_text(task, "id"));
    } else {
        (void)printf("cancel    not possible: %s\n", cli_text(task, "cancel_refusal"));
    }
}

static int run_show(struct cli *cli, int argc, char **argv)
{
    json_t *task = NULL;
    int status = check_id("task show", argc, argv, 1);
    status = status != CLI_OK ? status : cli_call(cli, "GET", NULL, &task, "/tasks/%s", argv[1]);
    if (status == CLI_OK && cli->json) {
        cli_print_json(task);
    } else if (status == CLI_OK) {
        warn_if_stale(task);
        print_task(task);
    }
    json_decref(task);
    return status;
}

static int run_cancel(struct cli *cli, int argc, char **argv)
{
    json_t *task = NULL;
    int status = check_id("task cancel", argc, argv, 1);
    status = status != CLI_OK ? status : cli_call(cli, "POST", NULL, &task, "/tasks/%s/cancel", argv[1]);
    if (status == CLI_OK && cli->json) {
        cli_print_json(task);
    } else if (status == CLI_OK && task_is_finished(task)) {
        (void)printf("%s: %s%s%s\n", cli_text(task, "title"), cli_text(task, "state"), separator_of(task),
                     reason_of(task));
    } else if (status == CLI_OK) {
        (void)printf("%s: cancelling; `drover task wait %s` waits for the result\n", cli_text(task, "title"), argv[1]);
    }
    json_decref(task);
    return status;
}

/* ---- wait -------------------------------------------------------------------------- */

/* Until the task has finished, or `until_ms` has passed. */
static int follow(struct cli *cli, const char *id, uint64_t until_ms, json_t **ret_task)
{
    char told[ERROR_TEXT_SIZE] = "";
    bool shown = false;
    int status;
    while ((status = cli_call(cli, "GET", NULL, ret_task, "/tasks/%s", id)) == CLI_OK && !task_is_finished(*ret_task) &&
           clock_now_ms() < until_ms) {
        char text[TEXT_SIZE];
        if (cli_shows_progress(cli)) {
            /* On a line of its own, because a line that wraps cannot be overwritten. */
            if (reason_of(*ret_task)[0] != '\0' && strcmp(told, reason_of(*ret_task)) != 0) {
                (void)snprintf(told, sizeof(told), "%s", reason_of(*ret_task));
                (void)fprintf(stderr, "\r\033[K%s\n", told);
            }
            (void)fprintf(stderr, "\r\033[K%s: %s", cli_text(*ret_task, "title"), status_text(*ret_task, text));
            shown = true;
        }
        json_decref(*ret_task);
        *ret_task = NULL;
        (void)cli_sleep_ms(POLL_MS); /* an interrupt ends the program, and leaves the task running */
    }
    if (shown) {
        (void)fputs("\r\033[K", stderr);
    }
    return status;
}

static int tell_result(const struct cli *cli, const json_t *task)
{
    char text[TEXT_SIZE];
    const char *title = cli_text(task, "title");
    if (cli->json) {
        cli_print_json(task);
    }
    if (!task_is_finished(task)) {
        (void)cli_fail("%s: timed out, and the task continues (%s)%s%s", title, status_text(task, text),
                       separator_of(task), reason_of(task));
        return EXIT_TIMEOUT;
    }
    if (is_in_state(task, "cancelled")) {
        (void)cli_fail("%s: cancelled%s%s", title, separator_of(task), reason_of(task));
        return EXIT_CANCELLED;
    }
    if (!is_in_state(task, "completed")) {
        return cli_fail("%s: failed: %s", title, cli_text(task, "detail"));
    }
    if (!cli->json) {
        (void)printf("%s: completed in %s\n", title, duration_text(task, "duration_ms", text));
    }
    return CLI_OK;
}

int cli_task_follow(struct cli *cli, const char *id)
{
    json_t *task = NULL;
    task_wait_pause(id, 0);
    int status = follow(cli, id, UINT64_MAX, &task);
    task_wait_pause(NULL, 0);
    status = status != CLI_OK ? status : tell_result(cli, task);
    json_decref(task);
    return status;
}

static int run_wait(struct cli *cli, int argc, char **argv)
{
    static const struct option known[] = {{"timeout", required_argument, NULL, OPTION_TIMEOUT}, {NULL, 0, NULL, 0}};
    uint64_t timeout_s = TIMEOUT_MAX_S;
    int option, status = CLI_OK;
    while (status == CLI_OK && (option = options_next(argc, argv, ":", known, NULL)) != -1) {
        status = option == OPTION_TIMEOUT
                     ? quantity_parse_seconds("task wait", "--timeout", optarg, 0, TIMEOUT_MAX_S, &timeout_s)
                     : cli_bad_option("task wait", argv, option);
    }
    json_t *task = NULL;
    status = status != CLI_OK ? status : check_id("task wait", argc, argv, optind);
    status = status != CLI_OK ? status : follow(cli, argv[optind], clock_now_ms() + timeout_s * MS_PER_S, &task);
    status = status != CLI_OK ? status : tell_result(cli, task);
    json_decref(task);
    return status;
}

static const struct cli_command commands[] = {
    {"list", run_list, "List active and recently finished tasks",
     "usage: drover task list [--active] [--kind KIND] [--vm VM] [--limit N] [--json]\n"
     "\n"
     "Active tasks come first, then those that finished in the last 24 hours.\n"
     "\n"
     "  --active     Omit finished tasks.\n"
     "  --kind KIND  migration, drain, backup, restore, import, resync, move, update, shutdown, restart,\n"
     "               host_shutdown, cluster_shutdown, batch, recovery or disk_move.\n"
     "  --vm VM      Only the tasks of this VM, even if it was deleted.\n"
     "  --limit N    Show up to N tasks (default 50, at most 500).\n"},
    {"show", run_show, "Show a task's progress or result", "usage: drover task show ID [--json]\n"},
    {"wait", run_wait, "Wait until a task has finished",
     "usage: drover task wait ID [--timeout SECONDS] [--json]\n"
     "\n"
     "Exits with 0 if the task has completed, 1 if it has failed or is unknown, 3 if it was cancelled,\n"
     "and 124 on timeout. A timeout or Ctrl-C leaves the task running.\n"
     "\n"
     "  --timeout SECONDS  Stop waiting after this time (default: no limit).\n"},
    {"cancel", run_cancel, "Cancel a task",
     "usage: drover task cancel ID [--json]\n"
     "\n"
     "Requests the cancellation and returns. A task that is nearly done may still complete.\n"
     "Cancelling a drain ends maintenance mode. Cancelling an import deletes the copied VM.\n"
     "Restores and resyncs cannot be cancelled.\n"},
    {NULL, NULL, NULL, NULL},
};

const struct cli_noun *cli_task_noun(void)
{
    static const struct cli_noun noun = {"task", "Long-running operations", commands};
    return &noun;
}
