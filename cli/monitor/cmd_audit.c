/* SPDX-License-Identifier: Apache-2.0 */
/* drover audit. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/limits.h"
#include "cli/core/cli.h"
#include "cli/core/csv.h"
#include "cli/core/options.h"
#include "cli/core/table.h"
#include "cli/core/time_text.h"

#define VERB          "audit list"
#define LIMIT_DEFAULT 100u
#define PAGE_ENTRIES  1000u
#define FILTER_MAX    79u /* bytes of each text */
#define QUERY_SIZE    900u
#define CURSOR_SIZE   48u

enum { OPTION_USER = 1, OPTION_OBJECT, OPTION_ACTION, OPTION_SINCE, OPTION_UNTIL, OPTION_LIMIT, OPTION_CSV };

struct listing {
    const char *texts[3]; /* user, object and action; NULL: any */
    uint64_t since_unix_ms, until_unix_ms;
    uint64_t left; /* entries that may still be printed */
    bool csv;
    struct table *table;      /* NULL: JSON or CSV */
    char cursor[CURSOR_SIZE]; /* "": the first page, or no further one */
    json_t *unreachable;      /* the keys are host names */
    uint64_t begins_unix_ms;  /* older entries are gone; 0: none that was asked for */
    char notice[ERROR_TEXT_SIZE];
};

static const struct option options[] = {
    {"user", required_argument, NULL, OPTION_USER},
    {"object", required_argument, NULL, OPTION_OBJECT},
    {"action", required_argument, NULL, OPTION_ACTION},
    {"since", required_argument, NULL, OPTION_SINCE},
    {"until", required_argument, NULL, OPTION_UNTIL},
    {"limit", required_argument, NULL, OPTION_LIMIT},
    {"csv", no_argument, NULL, OPTION_CSV},
    {NULL, 0, NULL, 0},
};

static int check_time(const char *option, uint64_t unix_ms)
{
    return unix_ms != 0
               ? CLI_OK
               : cli_usage(VERB, "%s: %s is not a valid time; use a form such as " TIME_TEXT_EXAMPLES, option, optarg);
}

static int parse_option(int option, char **argv, struct listing *listing)
{
    switch (option) {
    case OPTION_USER:
    case OPTION_OBJECT:
    case OPTION_ACTION:
        listing->texts[option - OPTION_USER] = optarg;
        return optarg[0] != '\0' && strlen(optarg) <= FILTER_MAX
                   ? CLI_OK
                   : cli_usage(VERB, "--%s takes 1 to %u bytes", options[option - OPTION_USER].name, FILTER_MAX);
    case OPTION_SINCE:
        listing->since_unix_ms = time_text_read_start(optarg);
        return check_time("--since", listing->since_unix_ms);
    case OPTION_UNTIL:
        listing->until_unix_ms = time_text_read(optarg);
        return check_time("--until", listing->until_unix_ms);
    case OPTION_LIMIT:
        return cli_parse_number(VERB, "--limit", optarg, 1, INT32_MAX, &listing->left);
    case OPTION_CSV:
        listing->csv = true;
        return CLI_OK;
    default:
        return cli_bad_option(VERB, argv, option);
    }
}

static int parse(const struct cli *cli, int argc, char **argv, struct listing *listing)
{
    int option = 0;
    while ((option = options_next(argc, argv, ":", options, NULL)) != -1) {
        int status = parse_option(option, argv, listing);
        if (status != CLI_OK) {
            return status;
        }
    }
    if (listing->left == 0) {
        listing->left = listing->csv || listing->since_unix_ms != 0 ? UINT64_MAX : LIMIT_DEFAULT;
    }
    if (listing->csv && cli->json) {
        return cli_usage(VERB, "specify either --csv or --json");
    }
    return optind == argc ? CLI_OK : cli_usage(VERB, "unexpected argument %s", argv[optind]);
}

static int fetch(struct cli *cli, const struct listing *listing, json_t **ret_answer)
{
    char query[QUERY_SIZE] = "";
    size_t used = 0;
    for (size_t i = 0; i < sizeof(listing->texts) / sizeof(listing->texts[0]); i++) {
        used += (size_t)snprintf(query + used, sizeof(query) - used, "&%s=", options[i].name);
        for (const char *at = listing->texts[i]; at != NULL && *at != '\0'; at++) {
            used += (size_t)snprintf(query + used, sizeof(query) - used, "%%%02X", (unsigned char)*at);
        }
    }
    return cli_call(cli, "GET", NULL, ret_answer,
                    "/audit?limit=%" PRIu64 "&since_unix_ms=%" PRIu64 "&until_unix_ms=%" PRIu64 "&cursor=%s%s",
                    listing->left < PAGE_ENTRIES ? listing->left : PAGE_ENTRIES, listing->since_unix_ms,
                    listing->until_unix_ms, listing->cursor, query);
}

/* ISO 8601, in UTC. */
static void print_utc(uint64_t unix_ms)
{
    char text[TIME_TEXT_SIZE] = "";
    time_t seconds = (time_t)(unix_ms / MS_PER_S);
    struct tm parts = {0};
    if (gmtime_r(&seconds, &parts) != NULL) {
        (void)strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%S", &parts);
    }
    (void)printf("%s.%03uZ", text, (unsigned)(unix_ms % MS_PER_S));
}

static void print_csv(const json_t *entry)
{
    static const char *const fields[] = {"user", "source", "action", "object", "result", "text"};
    print_utc(cli_number(entry, "unix_ms"));
    for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++) {
        const char *text = json_string_value(json_object_get(entry, fields[i]));
        (void)putchar(',');
        csv_field(stdout, text != NULL ? text : "");
    }
    (void)printf(",%" PRIu64 ",", cli_number(entry, "count"));
    print_utc(cli_number(entry, "last_unix_ms"));
    (void)printf("\r\n");
}

static bool add_row(struct table *table, const json_t *entry)
{
    static const char *const fields[] = {"user", "source", "action", "object", "result"};
    char when[TIME_TEXT_SIZE];
    int failed = table_cell(table, "%s", time_text_seconds(cli_number(entry, "unix_ms"), when));
    for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++) {
        failed |= table_cell(table, "%s", cli_text(entry, fields[i]));
    }
    if (cli_number(entry, "count") > 1) {
        failed |= table_cell(table, "%s (%" PRIu64 " times, until %s)", cli_text(entry, "text"),
                             cli_number(entry, "count"), time_text_seconds(cli_number(entry, "last_unix_ms"), when));
    } else {
        failed |= table_cell(table, "%s", cli_text(entry, "text"));
    }
    return failed == 0;
}

static int take_page(struct listing *listing, const json_t *answer)
{
    const json_t *entries = json_object_get(answer, "entries");
    const json_t *hosts = json_object_get(answer, "unreachable");
    const char *next = json_string_value(json_object_get(answer, "next"));
    bool whole = true;
    if (listing->csv && listing->cursor[0] == '\0') {
        (void)printf("time,user,source,action,object,result,details,count,last_time\r\n");
    }
    for (size_t i = 0; whole && i < json_array_size(entries) && listing->left > 0; i++, listing->left--) {
        const json_t *entry = json_array_get(entries, i);
        if (listing->table != NULL) {
            whole = add_row(listing->table, entry);
        } else if (listing->csv) {
            print_csv(entry);
        } else {
            (void)json_dumpf(entry, stdout, JSON_COMPACT | JSON_PRESERVE_ORDER | JSON_ENSURE_ASCII);
            (void)putchar('\n');
        }
    }
    for (size_t i = 0; whole && i < json_array_size(hosts); i++) {
        whole =
            json_object_set_new(listing->unreachable, json_string_value(json_array_get(hosts, i)), json_true()) == 0;
    }
    const char *notice = json_string_value(json_object_get(answer, "notice"));
    (void)snprintf(listing->notice, sizeof(listing->notice), "%s", notice != NULL ? notice : "");
    listing->begins_unix_ms = cli_number(answer, "begins_unix_ms");
    (void)snprintf(listing->cursor, sizeof(listing->cursor), "%s", next != NULL ? next : "");
    return whole ? CLI_OK : cli_fail("out of memory");
}

static int print_end(const struct cli *cli, const struct listing *listing)
{
    char when[TIME_TEXT_SIZE];
    const char *host = NULL;
    const json_t *value = NULL;
    if (listing->table != NULL) {
        table_print(listing->table, stdout);
    }
    (void)fflush(stdout); /* before the warnings; main() reports a failure */
    if (listing->notice[0] != '\0') {
        (void)fprintf(stderr, "warning: %s\n", listing->notice);
    }
    if (listing->begins_unix_ms != 0) {
        (void)fprintf(stderr, "changes and logins before %s are no longer stored\n",
                      time_text_seconds(listing->begins_unix_ms, when));
    }
    json_object_foreach(listing->unreachable, host, value)
    {
        (void)fprintf(stderr, "warning: host %s did not answer, so its failed logins and denied requests are missing\n",
                      host);
    }
    if (listing->cursor[0] != '\0' && cli_shows_progress(cli)) {
        (void)fprintf(stderr, "for older entries, add --since or a higher --limit\n");
    }
    return listing->csv && json_object_size(listing->unreachable) > 0
               ? cli_fail("the export is incomplete: repeat it when all hosts are online")
               : CLI_OK;
}

static int run_list(struct cli *cli, int argc, char **argv)
{
    static const char *const titles[] = {"TIME", "USER", "SOURCE", "ACTION", "OBJECT", "RESULT", "DETAILS", NULL};
    struct listing listing = {0};
    int status = parse(cli, argc, argv, &listing);
    if (status != CLI_OK) {
        return status;
    }
    bool as_table = !listing.csv && !cli->json;
    uint64_t limit = listing.left;
    listing.table = as_table ? table_create(titles) : NULL;
    listing.unreachable = json_object();
    status = as_table && listing.table == NULL ? cli_fail("out of memory") : CLI_OK;
    for (bool more = true; status == CLI_OK && more; more = listing.cursor[0] != '\0' && listing.left > 0) {
        json_t *answer = NULL;
        status = fetch(cli, &listing, &answer);
        status = status != CLI_OK ? status : take_page(&listing, answer);
        json_decref(answer);
    }
    if (status == CLI_OK) {
        status = print_end(cli, &listing);
    }
    if (status == CLI_OK && as_table && listing.left == limit) {
        (void)fputs("no entries match; filters take whole names, such as --object web or --user local:root\n", stderr);
    }
    table_free(listing.table);
    json_decref(listing.unreachable);
    return status;
}

static const struct cli_command commands[] = {
    {"list", run_list, "List changes and logins, newest first",
     "usage: drover audit list [--user NAME] [--object NAME] [--action ACTION]\n"
     "                         [--since TIME] [--until TIME] [--limit N] [--csv|--json]\n"
     "\n"
     "  --user NAME      A user, an API token, or a system account such as local:root.\n"
     "  --object NAME    A name such as web, or a type and a name such as vm/web.\n"
     "  --action ACTION  An action such as vm.delete, or a group of actions such as vm.\n"
     "                   An unknown action is refused with a list of similar ones.\n"
     "  --since TIME, --until TIME\n"
     "                   Select by time: " TIME_TEXT_EXAMPLES ".\n"
     "  --limit N        Show the latest N entries (default: 100). With --since or --csv, the default is\n"
     "                   all entries.\n"
     "  --csv            Print CSV for a spreadsheet, with times in UTC. Exits with 1 if a host did not answer.\n"
     "\n"
     "Requires the role admin. With --json, each entry is one object on its own line.\n"
     "\n"
     "examples:\n"
     "  drover audit list --object web --action vm.delete\n"
     "  drover audit list --since 2026-10-01 --csv > audit.csv\n"},
    {NULL, NULL, NULL, NULL},
};

const struct cli_noun *cli_audit_noun(void)
{
    static const struct cli_noun noun = {"audit", "Audit log", commands};
    return &noun;
}
