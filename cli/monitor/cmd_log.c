/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/monitor/cmd_log.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/id.h"
#include "cli/core/cli.h"
#include "cli/core/options.h"
#include "cli/core/time_text.h"

#define LINES_DEFAULT 200u
#define LINES_MAX     1000u

#define OPTIONS_HELP                                                                                                   \
    "  --limit N      Show the last N lines (default: 200, at most 1000).\n"                                           \
    "  --level LEVEL  Show only this level and more severe ones: error, warning, notice or info.\n"                    \
    "  --text WORDS   Show only lines with this text, such as failover, among the last 1000.\n"                        \
    "  --since TIME   Show only lines from this time on, such as 14:00 or yesterday.\n"                                \
    "  --until TIME   Show only lines up to this time.\n"

const char cli_vm_log_help[] =
    "usage: drover vm log VM [OPTION]... [--json]\n"
    "\n"
    "Shows what Drover has logged while running the VM or container, on every host since that host booted.\n"
    "Its recent events are included. For the guest's own output, use `drover vm console`.\n"
    "\n" OPTIONS_HELP;

const char cli_node_log_help[] = "usage: drover node log HOST [OPTION]... [--json]\n"
                                 "\n"
                                 "Shows the journal of Drover's services on the host. Needs the admin role.\n"
                                 "\n" OPTIONS_HELP;

struct log_options {
    const char *verb;
    const char *level; /* "": all */
    const char *text;  /* NULL: all */
    uint64_t limit, since_unix_ms, until_unix_ms;
};

static int take_option(struct log_options *options, int option, char **argv)
{
    static const char *const levels[] = {"error", "warning", "notice", "info"};
    uint64_t unix_ms = 0;
    switch (option) {
    case 't':
        options->text = optarg;
        return CLI_OK;
    case 'n':
        return cli_parse_number(options->verb, "--limit", optarg, 1, LINES_MAX, &options->limit);
    case 'l':
        for (size_t i = 0; i < sizeof(levels) / sizeof(levels[0]); i++) {
            if (strlen(optarg) >= 3 && strncasecmp(optarg, levels[i], strnlen(optarg, strlen(levels[i]))) == 0) {
                options->level = levels[i];
                return CLI_OK;
            }
        }
        return cli_usage(options->verb, "--level: specify error, warning, notice or info");
    case 's':
        unix_ms = options->since_unix_ms = time_text_read_start(optarg);
        break;
    case 'u':
        unix_ms = options->until_unix_ms = time_text_read(optarg);
        break;
    default:
        return cli_bad_option(options->verb, argv, option);
    }
    return unix_ms != 0 ? CLI_OK
                        : cli_usage(options->verb, "invalid time %s: specify one such as " TIME_TEXT_EXAMPLES, optarg);
}

static void print_lines(const json_t *answer, uint64_t limit)
{
    const json_t *lines = json_object_get(answer, "lines");
    const json_t *unreachable = json_object_get(answer, "unreachable");
    char time[TIME_TEXT_SIZE];
    for (size_t i = 0; i < json_array_size(lines); i++) {
        const json_t *line = json_array_get(lines, i);
        uint64_t unix_ms = cli_number(line, "unix_ms");
        (void)printf("%-29s  %s  %-7s  %s\n", unix_ms != 0 ? time_text(unix_ms, time) : "-", cli_text(line, "node"),
                     cli_text(line, "level"), cli_text(line, "text"));
    }
    (void)fflush(stdout);
    if (json_array_size(lines) == 0) {
        (void)fputs("no log lines found\n", stderr);
    } else if (json_array_size(lines) == limit) {
        (void)fputs("only the last lines are shown: for earlier ones, use --until or --limit\n", stderr);
    }
    for (size_t i = 0; i < json_array_size(unreachable); i++) {
        const char *host = json_string_value(json_array_get(unreachable, i));
        (void)fprintf(stderr, "warning: host %s is unreachable or runs an older release, so its lines are missing\n",
                      host != NULL ? host : "?");
    }
}

static void keep_matches(json_t *lines, const struct log_options *options)
{
    if (json_array_size(lines) == LINES_MAX) {
        (void)fprintf(stderr, "only the last %u lines were searched: for earlier ones, use --until\n", LINES_MAX);
    }
    for (size_t i = json_array_size(lines); i-- > 0;) {
        if (json_array_size(lines) - i > options->limit ||
            strcasestr(cli_text(json_array_get(lines, i), "text"), options->text) == NULL) {
            (void)json_array_remove(lines, i);
        }
    }
}

static int run(struct cli *cli, bool of_vm, int argc, char **argv)
{
    static const struct option known[] = {
        {"limit", required_argument, NULL, 'n'}, {"level", required_argument, NULL, 'l'},
        {"text", required_argument, NULL, 't'},  {"since", required_argument, NULL, 's'},
        {"until", required_argument, NULL, 'u'}, {NULL, 0, NULL, 0},
    };
    struct log_options options = {.verb = of_vm ? "vm log" : "node log", .level = "", .limit = LINES_DEFAULT};
    json_t *answer = NULL;
    optind = 0;
    for (int option = 0; (option = options_next(argc, argv, ":n:", known, NULL)) != -1;) {
        int status = take_option(&options, option, argv);
        if (status != CLI_OK) {
            return status;
        }
    }
    if (argc - optind != 1 || !id_name_typed(argv[optind])) {
        return cli_usage(options.verb, "specify the name of one %s", of_vm ? "VM" : "host");
    }
    int status = cli_call(cli, "GET", NULL, &answer,
                          "/%s/%s/log?limit=%" PRIu64 "&since_unix_ms=%" PRIu64 "&until_unix_ms=%" PRIu64 "%s%s",
                          of_vm ? "vms" : "nodes", argv[optind], options.text != NULL ? LINES_MAX : options.limit,
                          options.since_unix_ms, options.until_unix_ms, options.level[0] != '\0' ? "&level=" : "",
                          options.level);
    if (status == CLI_OK && options.text != NULL) {
        keep_matches(json_object_get(answer, "lines"), &options);
    }
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    } else if (status == CLI_OK) {
        print_lines(answer, options.limit);
    }
    json_decref(answer);
    return status;
}

int cli_vm_log(struct cli *cli, int argc, char **argv)
{
    return run(cli, true, argc, argv);
}

int cli_node_log(struct cli *cli, int argc, char **argv)
{
    return run(cli, false, argc, argv);
}
