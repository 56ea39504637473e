/* SPDX-License-Identifier: Apache-2.0 */
/* drover cluster selftest: starts the self-test in the cluster, follows it, and prints its result. */
#include <errno.h>
#include <inttypes.h>
#include <libgen.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/limits.h"
#include "cli/cluster/cmd_cluster.h"
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "cli/core/options.h"
#include "cli/core/table.h"
#include "cli/monitor/cmd_report.h"

#define VERB          "cluster selftest"
#define PATH          "/cluster/selftest"
#define POLL_MS       1000u
#define FAILURES_MAX  60u /* polls in a row: an agent restarts, or the cluster elects a leader */
#define HOSTS_SIZE    (2 * LIMIT_NAME_SIZE + 8)
#define PROGRESS_SIZE (HOSTS_SIZE + 96)

const char cli_selftest_help[] =
    "usage: drover cluster selftest [--status | --cancel] [--report FILE]\n"
    "\n"
    "Boots and reboots each host's own kernel as a test guest. Then live-migrates the guest through all\n"
    "hosts while the guest verifies its memory. Also migrates a second guest with a replicated disk.\n"
    "Running VMs are not affected, and nothing is downloaded. If this command is killed, the cluster\n"
    "still finishes the test and removes the test VMs. Ctrl-C cancels the test. The exit status is 0 only\n"
    "if every check that applies to this cluster has passed.\n"
    "\n"
    "  --report FILE  also write the result, logs and host settings to a .tar.gz without secrets, for a bug report\n"
    "  --status       show the current or last run without starting one\n"
    "  --cancel       cancel the current run, and wait until its VMs are removed\n"
    "\n"
    "example: drover cluster selftest --report selftest.tar.gz\n";

struct options {
    bool status, cancel;
    const char *report;
};

static int parse_options(int argc, char **argv, struct options *options)
{
    enum { OPTION_STATUS = 1, OPTION_CANCEL, OPTION_REPORT };
    static const struct option known[] = {{"status", no_argument, NULL, OPTION_STATUS},
                                          {"cancel", no_argument, NULL, OPTION_CANCEL},
                                          {"report", required_argument, NULL, OPTION_REPORT},
                                          {NULL, 0, NULL, 0}};
    int option;
    while ((option = options_next(argc, argv, ":", known, NULL)) != -1) {
        if (option == '?' || option == ':') {
            return cli_bad_option(VERB, argv, option);
        }
        options->status |= option == OPTION_STATUS;
        options->cancel |= option == OPTION_CANCEL;
        options->report = option == OPTION_REPORT ? optarg : options->report;
    }
    if (optind < argc) {
        return cli_usage(VERB, "unexpected argument %s", argv[optind]);
    }
    if (options->status && options->cancel) {
        return cli_usage(VERB, "specify either --status or --cancel");
    }
    if (options->report != NULL && options->report[0] == '\0') {
        return cli_usage(VERB, "--report needs a file name");
    }
    if (options->report != NULL && access(options->report, F_OK) == 0) {
        return cli_fail("cannot write the report: %s already exists; choose another file", options->report);
    }
    if (options->report != NULL) {
        char path[LIMIT_PATH_SIZE];
        (void)snprintf(path, sizeof(path), "%s", options->report);
        const char *directory = dirname(path);
        if (access(directory, W_OK | X_OK) != 0) {
            return cli_fail("cannot write the report to %s: %s; choose another directory", directory, strerror(errno));
        }
    }
    return CLI_OK;
}

static bool is(const json_t *object, const char *key, const char *value)
{
    return strcmp(cli_text(object, key), value) == 0;
}

/* ---- output ------------------------------------------------------------------------ */

static const char *check_name(const json_t *check)
{
    return is(check, "kind", "boot") ? "boot, reboot" : is(check, "kind", "disk") ? "migration with disk" : "migration";
}

static const char *hosts_text(const json_t *check, char ret_text[HOSTS_SIZE])
{
    bool pair = !is(check, "target", "-");
    (void)snprintf(ret_text, HOSTS_SIZE, "%s%s%s", cli_text(check, "node"), pair ? " -> " : "",
                   pair ? cli_text(check, "target") : "");
    return ret_text;
}

static int number_cell(struct table *table, const json_t *check, const char *key, double divisor, const char *unit)
{
    return json_is_integer(json_object_get(check, key))
               ? table_cell(table, "%.1f %s", (double)cli_number(check, key) / divisor, unit)
               : table_cell(table, "-");
}

static void print_checks(const json_t *checks)
{
    static const char *const titles[] = {"CHECK", "HOSTS", "RESULT", "TIME", "PAUSE", "THROUGHPUT", "DETAILS", NULL};
    struct table *table = table_create(titles);
    char hosts[HOSTS_SIZE];
    int rv = table == NULL ? -1 : 0;
    for (size_t i = 0; i < json_array_size(checks); i++) {
        const json_t *check = json_array_get(checks, i);
        rv = rv != 0 ? rv : table_cell(table, "%s", check_name(check));
        rv = rv != 0 ? rv : table_cell(table, "%s", hosts_text(check, hosts));
        rv = rv != 0 ? rv : table_cell(table, "%s", cli_text(check, "result"));
        rv = rv != 0 ? rv : number_cell(table, check, "duration_ms", 1000, "s");
        rv = rv != 0 ? rv : number_cell(table, check, "downtime_us", 1000, "ms");
        rv = rv != 0 ? rv : number_cell(table, check, "bytes_per_second", 1 << 20, "MiB/s");
        rv = rv != 0                    ? rv
             : is(check, "kernel", "-") ? table_cell(table, "%s", cli_text(check, "reason"))
                                        : table_cell(table, "Linux %s", cli_text(check, "kernel"));
    }
    if (rv == 0) {
        table_print(table, stdout);
    }
    table_free(table);
}

static void print_result(const json_t *test)
{
    char memory[CLI_SIZE_SIZE];
    uint64_t begun_ms = cli_number(test, "begun_unix_ms"), ended_ms = cli_number(test, "ended_unix_ms");
    if (is(test, "state", "none")) {
        (void)puts("The self-test has not run on this cluster; start it with 'drover cluster selftest'.");
        return;
    }
    print_checks(json_object_get(test, "checks"));
    if (is(test, "state", "running")) {
        (void)printf("\nThe self-test is running: %s.\n", cli_text(test, "activity"));
        return;
    }
    (void)printf("\nSelf-test %s after %" PRIu64 " s (test VMs with %" PRIu64 " vCPUs and %s of memory).\n",
                 cli_text(test, "state"), ended_ms > begun_ms ? (ended_ms - begun_ms) / 1000 : 0,
                 cli_number(test, "cpus"), cli_size(cli_number(test, "memory_bytes"), memory));
    if (!is(test, "reason", "-")) {
        (void)printf("%s\n", cli_text(test, "reason"));
    }
}

void cli_selftest_print_status(const json_t *cluster)
{
    const json_t *test = json_object_get(cluster, "selftest"), *hosts = json_object_get(test, "unverified");
    if (is(test, "state", "running")) {
        (void)puts("selftest  running; see 'drover cluster selftest --status'");
    } else if (is(test, "state", "failed")) {
        (void)puts(
            "selftest  failed; see 'drover cluster selftest --status', then run 'drover cluster selftest' again");
    } else if (json_is_true(json_object_get(test, "available")) && json_array_size(hosts) > 0) {
        for (size_t i = 0; i < json_array_size(hosts); i++) {
            (void)printf("%s%s", i == 0 ? "selftest  not passed yet on " : ", ",
                         json_string_value(json_array_get(hosts, i)));
        }
        (void)puts("; run 'drover cluster selftest'");
    }
}

/* Prints a line whenever the check or its activity changes. */
static void print_progress(const json_t *test, char last[PROGRESS_SIZE])
{
    const json_t *checks = json_object_get(test, "checks");
    char line[PROGRESS_SIZE], hosts[HOSTS_SIZE];
    (void)snprintf(line, sizeof(line), "%s", cli_text(test, "activity"));
    for (size_t i = 0; i < json_array_size(checks); i++) {
        const json_t *check = json_array_get(checks, i);
        if (is(check, "result", "running")) {
            (void)snprintf(line, sizeof(line), "%s (%s): %s", hosts_text(check, hosts), check_name(check),
                           cli_text(test, "activity"));
        }
    }
    if (strcmp(line, last) != 0) {
        (void)fprintf(stderr, "%s\n", line);
        memcpy(last, line, sizeof(line));
    }
}

/* ---- the run ----------------------------------------------------------------------- */

/* Replaces `*test` until the run has ended. The first Ctrl-C cancels the run, the second one stops waiting. */
static int follow(struct cli *cli, json_t **test)
{
    char last[PROGRESS_SIZE] = "";
    uint64_t id = cli_number(*test, "id");
    bool interrupted = false, cancelled = false;
    unsigned failures = 0;
    while (is(*test, "state", "running")) {
        struct error err = {0};
        json_t *next = NULL;
        long status = 0;
        if (!cli->json && !cli->quiet) {
            print_progress(*test, last);
        }
        if (cli_sleep_ms(POLL_MS)) {
            if (interrupted) {
                return cli_fail("stopped waiting; see 'drover cluster selftest --status'");
            }
            interrupted = true;
            (void)fputs("Cancelling the self-test and removing its VMs.\n", stderr);
        }
        bool cancels = interrupted && !cancelled;
        if (client_call(cli->client, cancels ? "DELETE" : "GET", PATH, NULL, &next, &status, &err) != 0) {
            cancelled |= cancels && status == 409; /* the run has just ended */
            if (++failures == FAILURES_MAX) {
                return cli_fail("%s; the self-test continues, see 'drover cluster selftest --status'", err.text);
            }
            continue;
        }
        cancelled |= cancels;
        failures = 0;
        cli_texts_plain(next);
        if (cli_number(next, "id") < id) { /* from a host that is catching up */
            json_decref(next);
            continue;
        }
        json_decref(*test);
        *test = next;
        if (cli_number(next, "id") != id) {
            return cli_fail("another self-test has replaced this one; see 'drover cluster selftest --status'");
        }
    }
    return CLI_OK;
}

int cli_selftest(struct cli *cli, int argc, char **argv)
{
    struct options options = {0};
    json_t *test = NULL;
    int status = parse_options(argc, argv, &options);
    if (status != CLI_OK) {
        return status;
    }
    if (!options.status) {
        cli_catch_interrupt();
    }
    status = cli_call(cli, options.status ? "GET" : options.cancel ? "DELETE" : "POST", NULL, &test, PATH);
    if (status == CLI_OK && !options.status) {
        status = follow(cli, &test);
    }
    if (status == CLI_OK) {
        (cli->json ? cli_print_json : print_result)(test);
        if (options.report != NULL) {
            status = cli_report_write(cli, options.report);
        } else if (!cli->json && is(test, "state", "failed")) {
            (void)puts("For a bug report, run 'drover cluster selftest --status --report selftest.tar.gz'.");
        }
    }
    if (status == CLI_OK && !options.cancel && !is(test, "state", "passed")) {
        status = CLI_FAIL;
    }
    json_decref(test);
    return status;
}
