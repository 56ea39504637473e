/* SPDX-License-Identifier: Apache-2.0 */
/* drover events. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/id.h"
#include "cli/core/cli.h"
#include "cli/core/options.h"
#include "cli/core/time_text.h"

#define FOLLOW_WAIT_MS 30000u
#define LIMIT_DEFAULT  100u
#define LIMIT_MAX      1000u
#define TEXT_MAX       199u /* bytes */
#define FILTER_SIZE    900u /* with each of them, and of a name, as %XX */

enum { OPTION_FOLLOW = 1, OPTION_AFTER, OPTION_LIMIT, OPTION_VM, OPTION_NODE, OPTION_SINCE, OPTION_UNTIL, OPTION_BEFORE, OPTION_BY, OPTION_TEXT };

struct query {
    bool follow;
    bool has_after;
    bool all; /* as many as there are */
    uint64_t after, before; /* before 0: not given */
    uint64_t limit;
    char *vm, *node;
    char by[LIMIT_NAME_SIZE + 1];
    const char *text;
    uint64_t since_unix_ms, until_unix_ms; /* 0: any time */
};

const char cli_events_help[] =
    "usage: drover events [--since TIME] [--until TIME] [--vm NAME] [--node NAME]\n"
    "                     [--text WORDS] [--by NAME]\n"
    "                     [--follow] [--after INDEX] [--before INDEX] [--limit N] [--json]\n"
    "\n"
    "  --since TIME, --until TIME\n"
    "                  Select by time: " TIME_TEXT_EXAMPLES
    ".\n"
    "                  Shows all matching events unless --limit is given.\n"
    "  --follow        Keep printing new events until Ctrl-C.\n"
    "  --after INDEX   Show only events after this index (the first column).\n"
    "  --before INDEX  Show only events before this index, to page back through the last year.\n"
    "  --limit N       Show the latest N events, or the first N after --after (default: 100; at most 1000).\n"
    "  --vm, --node    Show only events of this VM or host. The VM may have been deleted.\n"
    "  --text WORDS    Show only events whose text, kind or user contains all these words.\n"
    "  --by NAME       Show only events caused by this user or token.\n"
    "\n"
    "Events are listed oldest first. With --json, each event is one object on its own line.\n";

static int parse(int argc, char **argv, struct query *query)
{
    static const struct option options[] = {
        {"follow", no_argument, NULL, OPTION_FOLLOW},     {"after", required_argument, NULL, OPTION_AFTER},
        {"limit", required_argument, NULL, OPTION_LIMIT}, {"since", required_argument, NULL, OPTION_SINCE},
        {"until", required_argument, NULL, OPTION_UNTIL}, {"vm", required_argument, NULL, OPTION_VM},
        {"node", required_argument, NULL, OPTION_NODE},   {"before", required_argument, NULL, OPTION_BEFORE},
        {"by", required_argument, NULL, OPTION_BY},       {"text", required_argument, NULL, OPTION_TEXT},
        {NULL, 0, NULL, 0},
    };
    int status = CLI_OK;
    int option;
    while (status == CLI_OK &&
           (option = options_next(argc, argv, ":f", options, NULL)) != -1) {
        switch (option) {
        case 'f':
        case OPTION_FOLLOW:
            query->follow = true;
            break;
        case OPTION_AFTER:
            query->has_after = true;
            status = cli_parse_number("events", "--after", optarg, 0, UINT64_MAX,
                                      &query->after);
            break;
        case OPTION_BEFORE:
            status = cli_parse_number("events", "--before", optarg, 1, INT64_MAX, &query->before);
            break;
        case OPTION_BY:
            id_name_tidy(optarg, query->by);
            if (strchr(optarg, ':') != NULL) { /* a system account, such as local:j.doe, is spelled exactly */
                (void)snprintf(query->by, sizeof(query->by), "%s", optarg);
            }
            status = query->by[0] != '\0' ? CLI_OK : cli_usage("events", "--by takes the name of a user or token");
            break;
        case OPTION_TEXT:
            query->text = optarg;
            status = strlen(optarg) <= TEXT_MAX ? CLI_OK : cli_usage("events", "--text takes at most %u bytes", TEXT_MAX);
            break;
        case OPTION_LIMIT:
            status = cli_parse_number("events", "--limit", optarg, 1, LIMIT_MAX,
                                      &query->limit);
            break;
        case OPTION_SINCE:
            query->since_unix_ms = time_text_read_start(optarg);
            status = query->since_unix_ms != 0
                         ? CLI_OK
                         : cli_usage("events", "--since: %s is not a valid time; use a form such as " TIME_TEXT_EXAMPLES, optarg);
            break;
        case OPTION_UNTIL:
            query->until_unix_ms = time_text_read(optarg);
            status = query->until_unix_ms != 0
                         ? CLI_OK
                         : cli_usage("events", "--until: %s is not a valid time; use a form such as " TIME_TEXT_EXAMPLES, optarg);
            break;
        case OPTION_VM:
            query->vm = optarg;
            break;
        case OPTION_NODE:
            query->node = optarg;
            break;
        default:
            return cli_bad_option("events", argv, option);
        }
    }
    if (status != CLI_OK) {
        return status;
    }
    if ((query->vm != NULL && !id_name_typed(query->vm)) ||
        (query->node != NULL && !id_name_typed(query->node))) {
        return cli_usage("events", "--vm and --node take names");
    }
    if (query->follow && query->before != 0) {
        return cli_usage("events", "--before cannot be combined with --follow");
    }
    if (query->limit == 0) {
        query->limit = query->since_unix_ms != 0 ? LIMIT_MAX : LIMIT_DEFAULT;
        query->all = query->since_unix_ms != 0;
    }
    query->has_after |= query->since_unix_ms != 0; /* the first of that time, not the last */
    return optind == argc ? CLI_OK : cli_usage("events", "unexpected argument %s; use --vm or --node, or `drover vm log VM` or `drover node log HOST`", argv[optind]);
}

static void print_event(const struct cli *cli, const json_t *event)
{
    if (cli->json) {
        (void)json_dumpf(event, stdout, JSON_COMPACT | JSON_PRESERVE_ORDER);
        (void)putchar('\n');
        return;
    }
    char when[TIME_TEXT_SIZE];
    const char *by = json_string_value(json_object_get(event, "by"));
    (void)printf("%6" PRIu64 "  %s  %-22s  %s%s%s%s\n", cli_number(event, "index"),
                 time_text(cli_number(event, "unix_ms"), when), cli_text(event, "kind"),
                 cli_text(event, "text"), by != NULL ? " (by " : "", by != NULL ? by : "",
                 by != NULL ? ")" : "");
    const json_t *proof = json_object_get(event, "proof");
    if (json_is_object(proof)) {
        (void)printf("%6s  fencing: %s, %s (confirmed by %s, term %" PRIu64 ")\n", "",
                     cli_text(proof, "kind"), cli_text(proof, "detail"),
                     cli_text(proof, "judged_by"), cli_number(proof, "term"));
    }
}

static void append_text(char filter[FILTER_SIZE], const char *key, const char *text)
{
    for (const char *at = text; at != NULL && *at != '\0'; at++) {
        size_t used = strlen(filter);
        (void)snprintf(filter + used, FILTER_SIZE - used, "%s%%%02X", at == text ? key : "", (unsigned char)*at);
    }
}

/* Only what was given: hosts of older releases refuse these. */
static const char *filter_of(const struct query *query, char ret_text[FILTER_SIZE])
{
    ret_text[0] = '\0';
    if (query->before != 0) {
        (void)snprintf(ret_text, FILTER_SIZE, "&before=%" PRIu64, query->before);
    }
    append_text(ret_text, "&by=", query->by);
    append_text(ret_text, "&text=", query->text);
    return ret_text;
}

static int fetch(struct cli *cli, const struct query *query, unsigned wait_ms,
                 json_t **ret_answer)
{
    char after[40] = "", times[96] = "", filter[FILTER_SIZE];
    if (query->has_after) {
        (void)snprintf(after, sizeof(after), "&after=%" PRIu64, query->after);
    }
    if (query->since_unix_ms != 0 || query->until_unix_ms != 0) {
        (void)snprintf(times, sizeof(times), "&since_unix_ms=%" PRIu64 "&until_unix_ms=%" PRIu64, query->since_unix_ms,
                       query->until_unix_ms);
    }
    return cli_call(cli, "GET", NULL, ret_answer, "/events?limit=%" PRIu64 "%s%s&wait_ms=%u%s%s%s%s%s", query->limit,
                    after, times, wait_ms, query->vm != NULL ? "&vm=" : "", query->vm != NULL ? query->vm : "",
                    query->node != NULL ? "&node=" : "", query->node != NULL ? query->node : "",
                    filter_of(query, filter));
}

int cli_events(struct cli *cli, int argc, char **argv)
{
    struct query query = {0};
    int status = parse(argc, argv, &query);
    unsigned wait_ms = 0;
    while (status == CLI_OK) {
        json_t *answer = NULL;
        status = fetch(cli, &query, wait_ms, &answer);
        if (status != CLI_OK) {
            return status;
        }
        size_t index;
        json_t *event;
        json_array_foreach(json_object_get(answer, "events"), index, event)
        {
            print_event(cli, event);
        }
        (void)fflush(stdout);
        query.has_after = true;
        query.after = cli_number(answer, "last_index");
        bool more = query.all && json_array_size(json_object_get(answer, "events")) >= query.limit;
        uint64_t before = cli_number(answer, "before_index");
        if (before != 0 && !query.follow && cli_shows_progress(cli)) {
            (void)fprintf(stderr, "for older events, add --before %" PRIu64 "\n", before);
        }
        json_decref(answer);
        if (!query.follow && !more) {
            break;
        }
        wait_ms = more ? 0 : FOLLOW_WAIT_MS;
    }
    return status;
}
