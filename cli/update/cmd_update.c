/* SPDX-License-Identifier: Apache-2.0 */
/* drover cluster update: all hosts are updated, one after the other. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "cli/cluster/cmd_cluster.h"
#include "cli/core/cli.h"
#include "cli/core/options.h"
#include "cli/core/state_names.h"
#include "cli/core/table.h"
#include "cli/core/time_text.h"

#define POLL_MS      1000u
#define TRY_DAYS_MAX 30u
#define DRILLS_SHOWN 8u
#define BAR_WIDTH    30u
#define EVERY_SIZE   64u
#define NOTE_SIZE    256u
#define TRIXIE       "13"

enum {
    OPTION_DRY_RUN = 1,
    OPTION_STATUS,
    OPTION_CANCEL,
    OPTION_FINISH,
    OPTION_EVERY,
    OPTION_SECURITY,
    OPTION_TWO_HOSTS,
    OPTION_STOP_VMS,
    OPTION_NO_DRILL,
    OPTION_TRY_DAYS,
    OPTION_DEBIAN,
    OPTION_ANEW
};

const char cli_update_help[] =
    "usage: drover cluster update [--security | --debian 13] [--stop-vms] [--two-hosts] [--try-days N]\n"
    "                             [--no-drill] [--anew] [--dry-run | --every TIME]\n"
    "       drover cluster update --status | --cancel | --finish\n"
    "\n"
    "Updates one host at a time: its VMs migrate away, apt installs all updates including Drover's, and\n"
    "the host reboots if required. Once that host has rejoined, its replicas are in sync and its VMs have\n"
    "returned, the next host is updated. The cluster leader runs the update in the background, and stops\n"
    "it at the first failure.\n"
    "\n"
    "  --dry-run     Show the pending packages, the hosts that would reboot, and the VMs that would stop.\n"
    "  --security    Install only the security updates of the distribution and new Drover versions.\n"
    "  --debian 13   Upgrade hosts from Debian 12 to Debian 13.\n"
    "  --try-days N  Run a new Drover release on one host for N days before updating the others.\n"
    "  --no-drill    Skip the failover drill. The drill measures the failover time by hard-resetting a\n"
    "                drained host that needs a reboot.\n"
    "  --stop-vms    If a VM cannot migrate, shut it down for the reboot of its host, and start it again\n"
    "                afterwards.\n"
    "  --two-hosts   Allow the update in a two-host cluster. If one host fails while the other is being\n"
    "                updated, all VMs freeze.\n"
    "  --anew        Use only the options given now. By default, an update that follows a failed or\n"
    "                cancelled one inherits its --security, --no-drill and --try-days.\n"
    "  --every TIME  Schedule recurring updates, which use the other options that you give. TIME is, for\n"
    "                example, 'saturday 20:00' or 'daily 02:00'; `never` removes the schedule. An email\n"
    "                is sent the day before each weekly update.\n"
    "  --status      Show the progress.\n"
    "  --cancel      Update no further hosts. A host that is installing or rebooting stays drained until\n"
    "                it finishes.\n"
    "  --finish      Enable the features of a new Drover release as soon as all hosts run it, instead of\n"
    "                a day later. You cannot downgrade afterwards.\n"
    "\n"
    "example: drover cluster update --dry-run\n";

struct words {
    bool dry_run, status, cancel, finish, security, two_hosts, stop_vms, no_drill, anew;
    uint64_t try_days, debian;
    const char *every;
    char joined[EVERY_SIZE];
};

/* --every saturday 02:00, without quotes. */
static void join_every(int argc, char **argv, struct words *words)
{
    size_t used = (size_t)snprintf(words->joined, EVERY_SIZE, "%s", words->every);
    for (; optind < argc && used + 1 + strlen(argv[optind]) < EVERY_SIZE; optind++) {
        used += (size_t)snprintf(words->joined + used, EVERY_SIZE - used, " %s", argv[optind]);
        words->every = words->joined;
    }
}

static int read_words(int argc, char **argv, struct words *ret_words)
{
    static const struct option options[] = {{"dry-run", no_argument, NULL, OPTION_DRY_RUN},
                                            {"status", no_argument, NULL, OPTION_STATUS},
                                            {"cancel", no_argument, NULL, OPTION_CANCEL},
                                            {"finish", no_argument, NULL, OPTION_FINISH},
                                            {"every", required_argument, NULL, OPTION_EVERY},
                                            {"security", no_argument, NULL, OPTION_SECURITY},
                                            {"two-hosts", no_argument, NULL, OPTION_TWO_HOSTS},
                                            {"stop-vms", no_argument, NULL, OPTION_STOP_VMS},
                                            {"no-drill", no_argument, NULL, OPTION_NO_DRILL},
                                            {"try-days", required_argument, NULL, OPTION_TRY_DAYS},
                                            {"debian", required_argument, NULL, OPTION_DEBIAN},
                                            {"anew", no_argument, NULL, OPTION_ANEW},
                                            {NULL, 0, NULL, 0}};
    int option;
    while ((option = options_next(argc, argv, ":", options, NULL)) != -1) {
        if (option == '?' || option == ':') {
            return cli_bad_option("cluster update", argv, option);
        }
        if ((option == OPTION_TRY_DAYS && cli_parse_number("cluster update", "--try-days", optarg, 1, TRY_DAYS_MAX,
                                                           &ret_words->try_days) != CLI_OK) ||
            (option == OPTION_DEBIAN &&
             cli_parse_number("cluster update", "--debian", strcasecmp(optarg, "trixie") == 0 ? TRIXIE : optarg, 1, 99,
                              &ret_words->debian) != CLI_OK)) {
            return CLI_USAGE;
        }
        ret_words->anew |= option == OPTION_ANEW;
        ret_words->no_drill |= option == OPTION_NO_DRILL;
        ret_words->dry_run |= option == OPTION_DRY_RUN;
        ret_words->status |= option == OPTION_STATUS;
        ret_words->cancel |= option == OPTION_CANCEL;
        ret_words->finish |= option == OPTION_FINISH;
        ret_words->security |= option == OPTION_SECURITY;
        ret_words->two_hosts |= option == OPTION_TWO_HOSTS;
        ret_words->stop_vms |= option == OPTION_STOP_VMS;
        ret_words->every = option == OPTION_EVERY ? optarg : ret_words->every;
    }
    if (ret_words->every != NULL) {
        join_every(argc, argv, ret_words);
    }
    if (optind < argc) {
        return cli_usage("cluster update", "unexpected argument %s", argv[optind]);
    }
    if (ret_words->dry_run + ret_words->status + ret_words->cancel + ret_words->finish + (ret_words->every != NULL) >
        1) {
        return cli_usage("cluster update", "specify only one of --dry-run, --every, --status, --cancel and --finish");
    }
    if ((ret_words->status || ret_words->cancel || ret_words->finish) &&
        (ret_words->security || ret_words->two_hosts || ret_words->stop_vms || ret_words->no_drill || ret_words->anew ||
         ret_words->try_days != 0 || ret_words->debian != 0)) {
        return cli_usage("cluster update", "--status, --cancel and --finish cannot be combined with update options");
    }
    if (ret_words->every != NULL && ret_words->every[0] == '\0') {
        return cli_usage("cluster update", "--every takes a day and a time, such as 'saturday 02:00', or 'never'");
    }
    return CLI_OK;
}

/* ---- shown ------------------------------------------------------------------------- */

/* What is over has hosts that don't wait for their turn any more. */
static const char *state_word(const json_t *node, const char *plan)
{
    const char *state = cli_text(node, "state");
    bool waits = strcmp(state, "waits") == 0;
    if (strcmp(plan, "looked") == 0) {
        return waits ? "to update" : "up to date";
    }
    if (strcmp(plan, "stopped") == 0 && (waits || strcmp(state, "looks") == 0)) {
        return waits ? "not updated" : "unknown";
    }
    return state_name(STATE_OF_UPDATE, node);
}

static void print_table(const json_t *nodes, const char *plan)
{
    static const char *const titles[] = {"HOST", "STATE", "PACKAGES", "REBOOT", NULL};
    struct table *table = table_create(titles);
    const json_t *node;
    size_t i;
    int rv = table == NULL ? -1 : 0;
    json_array_foreach(nodes, i, node)
    {
        const char *reboot = cli_text(node, "reboot");
        rv = rv != 0 ? rv : table_cell(table, "%s", cli_text(node, "node"));
        rv = rv != 0 ? rv : table_cell(table, "%s", state_word(node, plan));
        if (strcmp(cli_text(node, "state"), "looks") == 0) {
            rv = rv != 0 ? rv : table_cell(table, "-");
            rv = rv != 0 ? rv : table_cell(table, "-");
            continue;
        }
        rv = rv != 0 ? rv : table_cell(table, "%" PRIu64, cli_number(node, "package_count"));
        rv = rv != 0 ? rv : table_cell(table, "%s", strcmp(reboot, "-") == 0 ? "no" : reboot);
    }
    if (rv == 0) {
        table_print(table, stdout);
    }
    table_free(table);
}

static void print_texts(const char *before, const json_t *texts)
{
    const json_t *text;
    size_t i;
    json_array_foreach(texts, i, text)
    {
        (void)printf("%s%s\n", before, json_string_value(text));
    }
}

/* The last ones, each with a bar. */
static void print_drills(const json_t *drills)
{
    size_t count = json_array_size(drills), first = count > DRILLS_SHOWN ? count - DRILLS_SHOWN : 0;
    uint64_t most_ms = 1;
    for (size_t i = first; i < count; i++) {
        uint64_t took_ms = cli_number(json_array_get(drills, i), "took_ms");
        most_ms = took_ms > most_ms ? took_ms : most_ms;
    }
    for (size_t i = first; i < count; i++) {
        const json_t *drill = json_array_get(drills, i);
        uint64_t took_ms = cli_number(drill, "took_ms");
        time_t at = (time_t)(cli_number(drill, "unix_ms") / 1000);
        struct tm parts = {0};
        char day[32] = "", bar[BAR_WIDTH + 1] = "";
        (void)strftime(day, sizeof(day), "%Y-%m-%d", localtime_r(&at, &parts) != NULL ? &parts : &(struct tm){0});
        memset(bar, '#', (size_t)((double)took_ms / (double)most_ms * BAR_WIDTH));
        if (took_ms == 0) {
            (void)printf("drill %s  %-*s    failed  %s\n", day, (int)BAR_WIDTH, bar, cli_text(drill, "node"));
        } else {
            (void)printf("drill %s  %-*s %7.1f s  %s\n", day, (int)BAR_WIDTH, bar, (double)took_ms / 1000,
                         cli_text(drill, "node"));
        }
    }
}

/* Some host has packages that apt leaves as they are. */
static bool any_kept_back(const json_t *nodes)
{
    const json_t *node;
    size_t i;
    bool kept = false;
    json_array_foreach(nodes, i, node)
    {
        kept = kept || json_is_true(json_object_get(node, "kept_back"));
    }
    return kept;
}

static void print_names(const char *before, const json_t *names, const char *after)
{
    size_t count = json_array_size(names);
    for (size_t i = 0; i < count; i++) {
        (void)printf("%s%s%s", i == 0 ? before : ", ", json_string_value(json_array_get(names, i)),
                     i + 1 == count ? after : "");
    }
}

static void print_may_drill(const json_t *nodes)
{
    json_t *names = json_array();
    const json_t *node;
    size_t i;
    json_array_foreach(nodes, i, node)
    {
        if (json_is_true(json_object_get(node, "may_drill")) && strcmp(cli_text(node, "state"), "done") != 0) {
            (void)json_array_append(names, json_object_get(node, "node"));
        }
    }
    print_names("drill: if a reboot turns out to be needed, ", names,
                " may be hard-reset instead once drained, without stopping services (disable with --no-drill)\n");
    json_decref(names);
}

/* What an update would do, beside its packages. */
static void print_steps(const json_t *answer)
{
    const json_t *order = json_object_get(answer, "order");
    uint64_t days = cli_number(answer, "try_days");
    print_names("order: ", order, "; VMs migrate off each host before its update, and back afterwards\n");
    if (days != 0 && json_array_size(order) > 1 && cli_number(answer, "trial_end_unix_ms") == 0) {
        (void)printf("trial: a new Drover release first runs only on %s for %" PRIu64 " day%s\n",
                     json_string_value(json_array_get(order, 0)), days, days == 1 ? "" : "s");
    }
    print_may_drill(json_object_get(answer, "nodes"));
}

static void print_times(const char *before, const json_t *times)
{
    if (json_is_object(times)) {
        (void)printf("%severy %s, as '%s'; next %s %s\n", before, cli_text(times, "every"), cli_text(times, "command"),
                     cli_number(times, "next_unix_ms") != 0 ? "on" : "run:", cli_text(times, "next"));
    }
}

/* A look has taken the place of the update that has stopped, or that one is what is shown. */
static void print_left(const json_t *answer)
{
    const json_t *left = json_object_get(answer, "left");
    uint64_t unix_ms = cli_number(left, "unix_ms");
    char when[TIME_TEXT_SIZE];
    if (!json_is_object(left)) {
        return;
    }
    if (unix_ms != 0 && unix_ms < cli_number(answer, "begun_unix_ms")) {
        (void)printf("the last update stopped at %s: %s\n", time_text_seconds(unix_ms, when), cli_text(left, "reason"));
    } else if (unix_ms != 0) {
        (void)printf("stopped at: %s\n", time_text_seconds(unix_ms, when));
    }
    (void)printf("to resume: %s\n", cli_text(left, "command"));
}

static void print_progress(const json_t *answer)
{
    const char *state = cli_text(answer, "state");
    char when[TIME_TEXT_SIZE];
    if (strcmp(state, "none") != 0) {
        (void)printf("plan: %s\n", cli_text(answer, "command"));
    }
    if (strcmp(cli_text(answer, "waits_for"), "-") != 0) {
        (void)printf("now: %s\n", cli_text(answer, "waits_for"));
    }
    if (strcmp(cli_text(answer, "trouble"), "-") != 0) {
        (void)printf("blocked: %s\n", cli_text(answer, "trouble"));
    }
    if (cli_number(answer, "trial_end_unix_ms") != 0) {
        (void)printf("the trial ends at %s; the other hosts then check for updates again and install them\n",
                     time_text_seconds(cli_number(answer, "trial_end_unix_ms"), when));
    }
    if (strcmp(state, "stopped") == 0) {
        (void)printf("stopped: %s\n", cli_text(answer, "reason"));
    } else if (strcmp(state, "done") == 0) {
        (void)puts(any_kept_back(json_object_get(answer, "nodes"))
                       ? "all hosts are up to date, except for the packages above"
                       : "all hosts are up to date");
    } else if (strcmp(state, "none") == 0) {
        (void)puts("'drover cluster update' has not run on this cluster yet.");
    }
    print_left(answer);
}

/* `ahead`: with what is still to come. */
static void print_updates(const json_t *answer, bool ahead)
{
    const json_t *nodes = json_object_get(answer, "nodes"), *node;
    size_t i;
    if (json_array_size(nodes) > 0) {
        print_table(nodes, cli_text(answer, "state"));
    }
    json_array_foreach(nodes, i, node)
    {
        char before[80];
        (void)snprintf(before, sizeof(before), "%.60s: ", cli_text(node, "node"));
        print_texts(before, json_object_get(node, "notes"));
        if (ahead && strcmp(cli_text(node, "state"), "waits") == 0) {
            print_texts(before, json_object_get(node, "packages"));
        }
    }
    if (ahead) {
        print_steps(answer);
    }
    print_texts("VM downtime: ", json_object_get(answer, "stays"));
    print_progress(answer);
    print_times("scheduled: ", json_object_get(answer, "times"));
    if (!ahead) {
        print_drills(json_object_get(answer, "drills"));
        if (json_is_string(json_object_get(answer, "drill"))) {
            (void)printf("%s.\n", cli_text(answer, "drill"));
        }
        print_names("No drill has measured ", json_object_get(answer, "not_drilled"),
                    " yet. An update runs a drill when it reboots a host that has a watchdog and is not the leader.\n");
    }
}

void cli_update_print_status(const json_t *cluster)
{
    const json_t *unknown = json_object_get(cluster, "not_drilled");
    bool measured = json_is_string(json_object_get(cluster, "drill"));
    if (measured) {
        (void)printf("drill     %s\n", cli_text(cluster, "drill"));
    }
    if (measured || json_is_true(json_object_get(json_object_get(cluster, "ha"), "on"))) {
        print_names(measured ? "          not measured yet: " : "drill     not measured yet: ", unknown,
                    " (measured during updates)\n");
    }
    if (json_is_string(json_object_get(cluster, "update"))) {
        (void)printf("update    %s\n", cli_text(cluster, "update"));
    }
    print_times("updates   ", json_object_get(cluster, "update_times"));
}

static int show(const struct cli *cli, json_t *answer, bool ahead)
{
    bool stopped = strcmp(cli_text(answer, "state"), "stopped") == 0;
    if (cli->json) {
        cli_print_json(answer);
    } else {
        print_updates(answer, ahead || strcmp(cli_text(answer, "state"), "looked") == 0);
    }
    json_decref(answer);
    return stopped ? CLI_FAIL : CLI_OK;
}

/* ---- ordered ------------------------------------------------------------------------- */

static int wait_looked(struct cli *cli, json_t *answer)
{
    int status = CLI_OK;
    char told[400] = "";
    while (status == CLI_OK && strcmp(cli_text(answer, "state"), "looking") == 0) {
        json_decref(answer);
        answer = NULL;
        (void)cli_sleep_ms(POLL_MS);
        status = cli_call(cli, "GET", NULL, &answer, "/updates");
        if (status == CLI_OK && !cli->json && !cli->quiet && strcmp(cli_text(answer, "waits_for"), told) != 0 &&
            strcmp(cli_text(answer, "waits_for"), "-") != 0) {
            (void)snprintf(told, sizeof(told), "%s", cli_text(answer, "waits_for"));
            (void)fprintf(stderr, "%s\n", told);
        }
    }
    return status == CLI_OK ? show(cli, answer, false) : status;
}

static json_t *options_json(const struct words *words)
{
    return json_pack("{s:b, s:b, s:b, s:b, s:i, s:i}", "security", words->security, "two_hosts", words->two_hosts,
                     "stop_vms", words->stop_vms, "no_drill", words->no_drill, "try_days", (int)words->try_days,
                     "debian", (int)words->debian);
}

/* Of the update that has stopped, the options that hold something back. Those that allow more must be given again. `ret_note` tells of both. */
static void keep_options(const json_t *left, struct words *words, char ret_note[NOTE_SIZE])
{
    bool security = json_is_true(json_object_get(left, "security")) && !words->security && words->debian == 0;
    bool no_drill = json_is_true(json_object_get(left, "no_drill")) && !words->no_drill;
    bool tries = cli_number(left, "try_days") != 0 && words->try_days == 0;
    bool debian = cli_number(left, "debian") != 0 && words->debian == 0;
    bool stop_vms = json_is_true(json_object_get(left, "stop_vms")) && !words->stop_vms;
    bool keeps = security || no_drill || tries;
    words->security |= security;
    words->no_drill |= no_drill;
    words->try_days = tries ? cli_number(left, "try_days") : words->try_days;
    if (keeps || debian || stop_vms) {
        (void)snprintf(ret_note, NOTE_SIZE, "The last update did not complete.%s%s%s%s%s%s%s\n",
                       keeps ? " This update inherits" : "", security ? " --security" : "", tries ? " --try-days" : "",
                       no_drill ? " --no-drill" : "", keeps ? " (disable with --anew)." : "",
                       debian ? " Repeat --debian if you still want it." : "",
                       stop_vms ? " Repeat --stop-vms if you still want it." : "");
    }
}

static int begin(struct cli *cli, struct words *words)
{
    json_t *answer = NULL;
    char note[NOTE_SIZE] = "";
    int status = cli_call(cli, "GET", NULL, &answer, "/updates");
    if (status != CLI_OK) {
        return status;
    }
    if (words->dry_run && cli_number(answer, "trial_end_unix_ms") != 0) {
        (void)fprintf(stderr, "An update is in its trial period. The hosts reported the following when it started.\n");
        return show(cli, answer, true);
    }
    if (!words->anew) {
        keep_options(json_object_get(answer, "left"), words, note);
    }
    json_decref(answer);
    answer = NULL;
    json_t *body = options_json(words);
    (void)json_object_set_new(body, "look_only", json_boolean(words->dry_run));
    status = cli_call(cli, "POST", body, &answer, "/updates");
    if (status != CLI_OK) {
        return status;
    }
    (void)fputs(note, stderr);
    if (words->dry_run) {
        return wait_looked(cli, answer);
    }
    if (cli->json) {
        cli_print_json(answer);
    } else {
        (void)puts("The rolling update has started; follow it with 'drover cluster update --status'.");
        print_may_drill(json_object_get(answer, "nodes"));
        print_progress(answer);
    }
    json_decref(answer);
    return CLI_OK;
}

static void print_ended(const json_t *answer)
{
    const json_t *node;
    size_t i;
    (void)puts("The update was cancelled; no further hosts will be updated.");
    json_array_foreach(json_object_get(answer, "nodes"), i, node)
    {
        const char *state = cli_text(node, "state");
        if (strcmp(state, "installs") == 0 || strcmp(state, "reboots") == 0) {
            (void)printf("%s is still %s, and stays drained until it finishes. Its VMs then migrate back.\n",
                         cli_text(node, "node"), state_name(STATE_OF_UPDATE, node));
        }
    }
    if (json_is_object(json_object_get(answer, "left"))) {
        (void)printf("to resume: %s\n", cli_text(json_object_get(answer, "left"), "command"));
    }
}

static void print_finishing(const json_t *answer)
{
    if (json_is_true(json_object_get(answer, "features_enabled"))) {
        (void)puts("Nothing to finish: all features of the leader's release are enabled.");
    } else {
        (void)puts("The new release's features are enabled as soon as all hosts run it, which rules out a downgrade.");
    }
    (void)puts("If the leader has not been upgraded yet, repeat this command afterwards. See 'drover events'.");
}

static void print_set_times(const json_t *answer)
{
    if (json_is_object(json_object_get(answer, "times"))) {
        print_times("The hosts are updated ", json_object_get(answer, "times"));
    } else {
        (void)puts("Scheduled updates are disabled.");
    }
}

int cli_update(struct cli *cli, int argc, char **argv)
{
    struct words words = {0};
    json_t *answer = NULL;
    void (*print)(const json_t *answer) = NULL;
    int status = read_words(argc, argv, &words);
    if (status != CLI_OK) {
        return status;
    }
    if (words.status) {
        status = cli_call(cli, "GET", NULL, &answer, "/updates");
        return status == CLI_OK ? show(cli, answer, false) : status;
    }
    if (words.cancel) {
        status = cli_call(cli, "DELETE", NULL, &answer, "/updates");
        print = print_ended;
    } else if (words.finish) {
        status = cli_call(cli, "POST", NULL, &answer, "/updates/finish");
        print = print_finishing;
    } else if (words.every != NULL) {
        json_t *body = options_json(&words);
        (void)json_object_set_new(body, "every", json_string(words.every));
        status = cli_call(cli, "PUT", body, &answer, "/updates/times");
        print = print_set_times;
    } else {
        return begin(cli, &words);
    }
    if (status == CLI_OK) {
        (cli->json ? cli_print_json : print)(answer);
    }
    json_decref(answer);
    return status;
}
