/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/monitor/cmd_log.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/id.h"
#include "cli/core/cli.h"
#include "cli/core/options.h"
#include "cli/core/time_text.h"

#define LINES_DEFAULT 200u
#define LINES_MAX     1000u
#define FOLLOW_MS     2000u
#define LATE_MS       120000u /* a host that was cut off reports its lines late */

#define OPTIONS_HELP                                                                                                   \
    "  --follow       Keep printing new lines until Ctrl-C; with --json, one object per line.\n"                       \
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

const char cli_node_log_help[] =
    "usage: drover node log HOST [OPTION]... [--json]\n"
    "\n"
    "Shows the journal of Drover's services on the host, with the recent events of its lost leases and\n"
    "fencing. Needs the admin role.\n"
    "\n" OPTIONS_HELP;

struct log_options {
    const char *verb, *collection, *name;
    bool follows;
    const char *level; /* "": all */
    const char *text;  /* NULL: all */
    uint64_t limit, since_unix_ms, until_unix_ms;
};

static int take_option(struct log_options *options, int option, char **argv)
{
    static const char *const levels[] = {"error", "warning", "notice", "info"};
    uint64_t unix_ms = 0;
    switch (option) {
    case 'f':
        options->follows = true;
        return CLI_OK;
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

static void print_lines(const struct cli *cli, const json_t *lines)
{
    char time[TIME_TEXT_SIZE];
    for (size_t i = 0; i < json_array_size(lines); i++) {
        const json_t *line = json_array_get(lines, i);
        uint64_t unix_ms = cli_number(line, "unix_ms");
        if (cli->json) {
            (void)json_dumpf(line, stdout, JSON_COMPACT);
        } else {
            (void)printf("%-29s  %s  %-7s  %s", unix_ms != 0 ? time_text(unix_ms, time) : "-", cli_text(line, "node"),
                         cli_text(line, "level"), cli_text(line, "text"));
        }
        (void)putchar('\n');
    }
    (void)fflush(stdout);
}

static void warn_unreachable(const json_t *unreachable)
{
    for (size_t i = 0; i < json_array_size(unreachable); i++) {
        const char *host = json_string_value(json_array_get(unreachable, i));
        (void)fprintf(stderr, "warning: host %s is unreachable or runs an older release, so its lines are missing\n",
                      host != NULL ? host : "?");
    }
}

static void keep_matches(json_t *lines, const struct log_options *options)
{
    for (size_t i = json_array_size(lines); i-- > 0;) {
        if (json_array_size(lines) - i > options->limit ||
            (options->text != NULL && strcasestr(cli_text(json_array_get(lines, i), "text"), options->text) == NULL)) {
            (void)json_array_remove(lines, i);
        }
    }
}

static int fetch(struct cli *cli, const struct log_options *options, json_t **ret_answer)
{
    return cli_call(cli, "GET", NULL, ret_answer,
                    "/%s/%s/log?limit=%" PRIu64 "&since_unix_ms=%" PRIu64 "&until_unix_ms=%" PRIu64 "%s%s",
                    options->collection, options->name,
                    options->text != NULL || options->follows ? LINES_MAX : options->limit, options->since_unix_ms,
                    options->until_unix_ms, options->level[0] != '\0' ? "&level=" : "", options->level);
}

static int show(struct cli *cli, const struct log_options *options)
{
    json_auto_t *answer = NULL;
    int status = fetch(cli, options, &answer);
    if (status != CLI_OK) {
        return status;
    }
    json_t *lines = json_object_get(answer, "lines");
    if (options->text != NULL && json_array_size(lines) == LINES_MAX) {
        (void)fprintf(stderr, "only the last %u lines were searched: for earlier ones, use --until\n", LINES_MAX);
    }
    keep_matches(lines, options);
    if (cli->json) {
        cli_print_json(answer);
        return CLI_OK;
    }
    print_lines(cli, lines);
    if (json_array_size(lines) == 0) {
        (void)fputs("no log lines found\n", stderr);
    } else if (json_array_size(lines) == options->limit) {
        (void)fputs("only the last lines are shown: for earlier ones, use --until or --limit\n", stderr);
    }
    warn_unreachable(json_object_get(answer, "unreachable"));
    return CLI_OK;
}

/* Removes the lines that are in `seen`, and adds the others to it. It forgets those before `since_unix_ms`. */
static int keep_unseen(json_t *lines, json_t *seen, uint64_t since_unix_ms)
{
    for (size_t k = json_array_size(seen); k-- > 0;) {
        const json_t *old = json_array_get(seen, k);
        for (size_t i = json_array_size(lines); i-- > 0;) {
            if (json_equal(json_array_get(lines, i), old)) {
                (void)json_array_remove(lines, i);
                break;
            }
        }
        if (cli_number(old, "unix_ms") != 0 && cli_number(old, "unix_ms") < since_unix_ms) {
            (void)json_array_remove(seen, k);
        }
    }
    return json_array_extend(seen, lines) == 0 ? CLI_OK : cli_fail("out of memory");
}

static int follow(struct cli *cli, struct log_options *options)
{
    json_auto_t *seen = json_array();
    size_t unreachable_count = 0;
    do {
        json_auto_t *answer = NULL;
        int status = fetch(cli, options, &answer);
        json_t *lines = json_object_get(answer, "lines");
        status = status != CLI_OK ? status : keep_unseen(lines, seen, options->since_unix_ms);
        if (status != CLI_OK) {
            return status;
        }
        uint64_t newest_unix_ms = cli_number(json_array_get(lines, json_array_size(lines) - 1), "unix_ms");
        if (newest_unix_ms > options->since_unix_ms + LATE_MS && newest_unix_ms < clock_wall_ms() + LATE_MS) {
            options->since_unix_ms = newest_unix_ms - LATE_MS;
        }
        keep_matches(lines, options);
        options->limit = LINES_MAX;
        print_lines(cli, lines);
        const json_t *unreachable = json_object_get(answer, "unreachable");
        warn_unreachable(json_array_size(unreachable) > unreachable_count ? unreachable : NULL);
        unreachable_count = json_array_size(unreachable);
    } while (ferror(stdout) == 0 && !cli_sleep_ms(FOLLOW_MS));
    return CLI_OK;
}

static int run(struct cli *cli, bool of_vm, int argc, char **argv)
{
    static const struct option known[] = {
        {"limit", required_argument, NULL, 'n'},
        {"level", required_argument, NULL, 'l'},
        {"text", required_argument, NULL, 't'},
        {"since", required_argument, NULL, 's'},
        {"until", required_argument, NULL, 'u'},
        {"follow", no_argument, NULL, 'f'},
        {NULL, 0, NULL, 0},
    };
    struct log_options options = {.verb = of_vm ? "vm log" : "node log", .level = "", .limit = LINES_DEFAULT};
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
    if (options.follows && options.until_unix_ms != 0) {
        return cli_usage(options.verb, "specify either --follow or --until");
    }
    options.collection = of_vm ? "vms" : "nodes";
    options.name = argv[optind];
    return options.follows ? follow(cli, &options) : show(cli, &options);
}

int cli_vm_log(struct cli *cli, int argc, char **argv)
{
    return run(cli, true, argc, argv);
}

int cli_node_log(struct cli *cli, int argc, char **argv)
{
    return run(cli, false, argc, argv);
}
