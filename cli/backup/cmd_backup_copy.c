/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/backup/cmd_backup_copy.h"

#include <getopt.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "cli/backup/target_login.h"
#include "cli/core/cli.h"
#include "cli/core/options.h"
#include "cli/core/time_text.h"

#define POLL_MS  500u
#define DAYS_MAX 366u

enum { OPTION_LIMIT = 1, OPTION_DAYS };

const char cli_backup_copy_help[] =
    "usage: drover backup offsite add TARGET [--limit SIZE] [--days COUNT] [--password FILE|-]\n"
    "                                 [--ssh-key FILE] [--new-host-key]\n"
    "       drover backup offsite run [TARGET]\n"
    "       drover backup offsite remove TARGET\n"
    "\n"
    "`add` sets up an offsite target, to which all backups are copied every night. TARGET is written as\n"
    "in `drover backup target`, or as usb:LABEL for a USB disk in any host. You can add several targets,\n"
    "for example to rotate USB disks. `drover backup status` lists the targets. `run` copies the backups\n"
    "now and waits until the copy is complete. `remove` stops copying, and leaves the existing copies in\n"
    "place.\n"
    "\n"
    "  --limit SIZE     Limit the bandwidth to this rate, such as 20Mbit/s or 2MB/s (default: none).\n"
    "  --days COUNT     Raise an alert after this many days without a copy (default: 2; USB disks: 14).\n"
    "  --password FILE  Read USER's password or the S3 secret key from the first line of FILE; - reads\n"
    "                   stdin (default: prompt).\n" TARGET_LOGIN_HELP
    "\nexample: drover backup offsite add sftp://backup@rented.example.org/drover --ssh-key backup-key\n";

static const json_t *find_place(const json_t *answer, const char *to)
{
    const json_t *place;
    size_t index;
    json_array_foreach(json_object_get(answer, "copies"), index, place)
    {
        if (strcmp(cli_text(place, "to"), to) == 0) {
            return place;
        }
    }
    return NULL;
}

/* ---- to, end ------------------------------------------------------------------------- */

static int set_days(json_t *body, const char *text)
{
    uint64_t days = 0;
    int status = cli_parse_number("backup offsite", "--days", text, 1, DAYS_MAX, &days);
    return status == CLI_OK && json_object_set_new(body, "days", json_integer((json_int_t)days)) != 0
               ? cli_fail("out of memory")
               : status;
}

/* The place that was given is the last one, or was changed. */
static void print_set(const json_t *answer, const char *to)
{
    const json_t *list = json_object_get(answer, "copies");
    const json_t *place = find_place(answer, to);
    place = place != NULL ? place : json_array_get(list, json_array_size(list) - 1);
    (void)printf(json_is_true(json_object_get(place, "disk"))
                     ? "backups are copied to %s whenever it is plugged into a host; `drover backup offsite run` "
                       "reports when it can be unplugged\n"
                     : "backups are copied to %s every night; `drover backup offsite run` copies them now\n",
                 cli_text(place, "to"));
    target_login_print_host_key(place);
}

static int run_to(struct cli *cli, int argc, char **argv)
{
    static const struct option known[] = {{"limit", required_argument, NULL, OPTION_LIMIT},
                                          {"days", required_argument, NULL, OPTION_DAYS},
                                          TARGET_LOGIN_OPTIONS,
                                          {NULL, 0, NULL, 0}};
    struct target_login login = {0};
    json_t *body = json_object(), *answer = NULL;
    int option, status = CLI_OK;
    while (status == CLI_OK && (option = options_next(argc, argv, ":", known, NULL)) != -1) {
        if (option == '?' || option == ':') {
            status = cli_bad_option("backup offsite", argv, option);
        } else if (option == OPTION_LIMIT) {
            (void)json_object_set_new(body, "limit", json_string(strcmp(optarg, "none") == 0 ? "" : optarg));
        } else {
            status = option == OPTION_DAYS ? set_days(body, optarg) : target_login_option(&login, option, optarg);
        }
    }
    if (status == CLI_OK && argc - optind != 1) {
        status =
            cli_usage("backup offsite", argc == optind ? "specify a target, such as sftp://USER@HOST/PATH or usb:LABEL"
                                                       : "specify one target, in quotes if it contains spaces");
    }
    status = status != CLI_OK ? status : target_login_complete(&login, "backup offsite", argv[optind], body);
    if (status != CLI_OK) {
        json_decref(body);
        return status;
    }
    (void)json_object_set_new(body, "to", json_string(argv[optind]));
    status = cli_call(cli, "PUT", body, &answer, "/backups/copies");
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    } else if (status == CLI_OK) {
        print_set(answer, argv[optind]);
    }
    json_decref(answer);
    return status;
}

static int run_end(struct cli *cli, int argc, char **argv)
{
    json_t *answer = NULL;
    if (argc != 2) {
        return cli_usage("backup offsite", "remove: specify the target as `drover backup status` shows it");
    }
    int status = cli_call(cli, "POST", json_pack("{s:s}", "to", argv[1]), &answer, "/backups/copies/end");
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    } else if (status == CLI_OK) {
        (void)printf("backups are no longer copied to %s; the existing copies are kept\n", argv[1]);
    }
    json_decref(answer);
    return status;
}

/* ---- now ----------------------------------------------------------------------------- */

/* Until nothing is missing there, or something went wrong. */
static int wait_whole(struct cli *cli, const char *to)
{
    int status = CLI_OK;
    for (bool over = false; status == CLI_OK && !over;) {
        json_t *answer = NULL;
        status = cli_call(cli, "GET", NULL, &answer, "/backups");
        const json_t *place = status == CLI_OK ? find_place(answer, to) : NULL;
        if (status == CLI_OK && place == NULL) {
            status = cli_fail("backups are no longer copied to %s", to);
        } else if (status == CLI_OK && cli_number(place, "whole_unix_ms") >= cli_number(place, "asked_unix_ms")) {
            over = true;
        } else if (status == CLI_OK && cli_number(place, "failed_unix_ms") > cli_number(place, "asked_unix_ms")) {
            status = cli_fail("not all backups were copied to %s: %s", to, cli_text(place, "reason"));
        } else if (status == CLI_OK && json_is_true(json_object_get(place, "disk")) &&
                   strcmp(cli_text(place, "host"), "-") == 0) {
            status = cli_fail("%s is not plugged into any host; the copy resumes when it is", to);
        }
        if (status == CLI_OK && !over) {
            if (cli_shows_progress(cli)) {
                (void)fprintf(stderr, "\rcopying to %s: %" PRIu64 " backups copied ", to, cli_number(place, "backups"));
            }
            (void)cli_sleep_ms(POLL_MS);
        }
        json_decref(answer);
    }
    if (cli_shows_progress(cli)) {
        (void)fputs("\r\033[K", stderr);
    }
    if (status == CLI_OK && !cli->json) {
        (void)printf("all backups are copied to %s\n", to);
    }
    return status;
}

static int copy_now(struct cli *cli, const char *to)
{
    json_t *answer = NULL;
    int status = cli_call(cli, "POST", json_pack("{s:s}", "to", to), &answer, "/backups/copies/now");
    json_decref(answer);
    return status != CLI_OK ? status : wait_whole(cli, to);
}

static int run_now(struct cli *cli, int argc, char **argv)
{
    json_t *answer = NULL;
    const json_t *place;
    size_t index;
    if (argc > 2) {
        return cli_usage("backup offsite", "run: specify one target, or none for all");
    }
    if (argc == 2) {
        return copy_now(cli, argv[1]);
    }
    int status = cli_call(cli, "GET", NULL, &answer, "/backups");
    if (status == CLI_OK && json_array_size(json_object_get(answer, "copies")) == 0) {
        status = cli_fail("no offsite target is configured; run `drover backup offsite add TARGET`");
    }
    int worst = status;
    json_array_foreach(status == CLI_OK ? json_object_get(answer, "copies") : NULL, index, place)
    {
        bool away = json_is_true(json_object_get(place, "disk")) && strcmp(cli_text(place, "host"), "-") == 0;
        int done = away ? CLI_OK : copy_now(cli, cli_text(place, "to"));
        if (away && !cli->json) {
            (void)printf("skipped %s: not plugged into any host\n", cli_text(place, "to"));
        }
        worst = done != CLI_OK ? done : worst;
    }
    json_decref(answer);
    return worst;
}

int cli_backup_copy(struct cli *cli, int argc, char **argv)
{
    static const struct {
        const char *verb, *alias;
        int (*run)(struct cli *cli, int argc, char **argv);
    } verbs[] = {{"add", "to", run_to}, {"run", "now", run_now}, {"remove", "end", run_end}};
    for (size_t i = 0; argc > 1 && i < sizeof(verbs) / sizeof(verbs[0]); i++) {
        if (strcmp(argv[1], verbs[i].verb) == 0 || strcmp(argv[1], verbs[i].alias) == 0) {
            return verbs[i].run(cli, argc - 1, argv + 1);
        }
    }
    return cli_usage("backup offsite",
                     "specify `add TARGET`, `run` or `remove TARGET`; `drover backup status` lists the targets");
}

/* ---- status -------------------------------------------------------------------------- */

static void print_place(const json_t *place)
{
    char when[TIME_TEXT_SIZE];
    uint64_t whole_ms = cli_number(place, "whole_unix_ms");
    const char *host = cli_text(place, "host"), *reason = cli_text(place, "reason");
    (void)printf("Offsite target %s", cli_text(place, "to"));
    if (json_is_true(json_object_get(place, "disk"))) {
        (void)printf(strcmp(host, "-") != 0 ? " (plugged into %s)" : " (not plugged in)", host);
    }
    if (whole_ms == 0) {
        (void)printf(": no complete copy yet");
    } else {
        (void)printf(": last complete copy at %s", time_text_seconds(whole_ms, when));
    }
    (void)printf("%s.", json_is_true(json_object_get(place, "late")) ? ", OVERDUE" : "");
    if (reason[0] != '\0' && strcmp(reason, "-") != 0) {
        (void)printf(" The last attempt failed: %s", reason);
    }
    (void)fputc('\n', stdout);
}

void cli_backup_copy_print(const json_t *answer)
{
    const json_t *place;
    size_t index;
    const char *held = NULL;
    json_array_foreach(json_object_get(answer, "copies"), index, place)
    {
        print_place(place);
        held = held == NULL && json_is_true(json_object_get(place, "held")) ? cli_text(place, "to") : held;
    }
    if (held != NULL) {
        (void)printf("The copies in %s are protected from deletion by the hosts.\n", held);
    } else {
        (void)printf("No offsite copy is protected from deletion by the hosts; see \"Make backups immutable\" in "
                     "docs/how-to/backup.md.\n");
    }
}
