/* SPDX-License-Identifier: Apache-2.0 */
/* drover standby token, from, set, end, save, load */
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/formats/size.h"
#include "base/process.h"
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "cli/core/file_text.h"
#include "cli/standby/standby.h"
#include "cli/storage/storage_key.h"
#include "proto/standby_protocol.h"

#define LOOK_MS     1000u
#define ANSWER_MS   90000u
#define OPENS_MS    30000u /* the token may be seconds old, and the port not open yet */
#define TOKEN_BYTES 16384u
#define STEADY      5u /* looks in a row: a host's drover-standby has seen what the leader has */

static bool is(const json_t *object, const char *key, const char *text)
{
    return strcmp(cli_text(object, key), text) == 0;
}

/* Text that is no UTF-8 is refused like any other nonsense. */
static void put(json_t *body, const char *key, const char *text)
{
    json_t *value = text != NULL ? json_string(text) : NULL;
    if (text != NULL) {
        (void)json_object_set_new(body, key, value != NULL ? value : json_string("?"));
    }
}

/* Lines are sold by their bits. */
static void put_limit(json_t *body, const char *key, const char *text)
{
    char size[32];
    uint64_t bytes = 0;
    if (text != NULL && size_read_bit_rate(text, &bytes)) {
        (void)snprintf(size, sizeof(size), "%" PRIu64 "K", (bytes + 1023) / 1024);
        put(body, key, size);
        return;
    }
    put(body, key, text != NULL && (strcasecmp(text, "none") == 0 || strcmp(text, "0") == 0) ? "" : text);
}

/* That of this name; or the only one of that role ("first", "second"; NULL: any). */
static int find_site(struct cli *cli, const char *verb, const char *name, const char *role, json_t **ret_site)
{
    json_t *list = NULL, *site;
    size_t i, count = 0;
    int status = cli_call(cli, "GET", NULL, &list, "/standby");
    json_array_foreach(json_object_get(list, "sites"), i, site)
    {
        if ((name == NULL || strcasecmp(cli_text(site, "name"), name) == 0) &&
            (role == NULL || is(site, "role", role)) && count++ == 0) {
            *ret_site = json_incref(site);
        }
    }
    json_decref(list);
    if (status != CLI_OK || count == 1) {
        return status;
    }
    return count > 1      ? cli_usage(verb, "specify a site; see 'drover standby list'")
           : name != NULL ? cli_fail("no such site; see 'drover standby list'")
                          : cli_fail("there is no %s site yet; run 'drover standby %s' first",
                                     role == NULL                 ? "other"
                                     : strcmp(role, "first") == 0 ? "primary"
                                                                  : "DR",
                                     role != NULL && strcmp(role, "first") == 0 ? "connect" : "token");
}

int standby_token(struct cli *cli, int argc, char **argv)
{
    struct standby_words words;
    uint64_t port = 0;
    json_t *answer = NULL;
    int status = standby_read_words("standby token", " name address port new ", argc, argv, &words);
    status =
        status == CLI_OK && words.count != 0 ? cli_usage(words.verb, "use --name for the name of the DR site") : status;
    status = status != CLI_OK || words.port == NULL
                 ? status
                 : cli_parse_number(words.verb, "--port", words.port, 1, UINT16_MAX, &port);
    if (status != CLI_OK) {
        return status;
    }
    json_t *body = port != 0 ? json_pack("{s:b, s:I}", "new", words.fresh, "port", (json_int_t)port)
                             : json_pack("{s:b}", "new", words.fresh);
    put(body, "name", words.name);
    put(body, "addresses", words.address);
    status = cli_call(cli, "POST", body, &answer, "/standby/token");
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    } else if (status == CLI_OK) {
        (void)puts(cli_text(answer, "token"));
        (void)fflush(stdout);
        (void)fputs(words.fresh ? "The previous token is revoked; replication stops until the DR site has this one.\n"
                                : "",
                    stderr);
        (void)fprintf(stderr,
                      "At the DR site, run: drover standby connect TOKEN --name office\n"
                      "The DR site must reach TCP port %u on a host here. This token grants read access to all VMs.\n",
                      (unsigned)cli_number(json_object_get(answer, "site"), "port"));
    }
    json_decref(answer);
    return status;
}

/* ---- from -------------------------------------------------------------------------------- */

static int await_answer(struct cli *cli, json_t **site)
{
    char name[STANDBY_TEXT_SIZE];
    uint64_t until_ms = clock_now_ms() + ANSWER_MS, heard_ms = cli_number(*site, "heard_unix_ms");
    int status = CLI_OK;
    (void)snprintf(name, sizeof(name), "%s", cli_text(*site, "name"));
    while (status == CLI_OK && cli_number(*site, "heard_unix_ms") == heard_ms) {
        bool early =
            cli_is_kind(*site, "reason", "connection_refused") && clock_now_ms() < until_ms - ANSWER_MS + OPENS_MS;
        if ((!is(*site, "reason", "-") && !early) || clock_now_ms() > until_ms) {
            return cli_fail("site '%s' is configured but has not responded yet: %s. Connection attempts continue; to "
                            "change the address, use 'drover standby set --address'",
                            name, is(*site, "reason", "-") ? "see 'drover standby list'" : cli_text(*site, "reason"));
        }
        (void)cli_sleep_ms(LOOK_MS);
        json_decref(TAKE(*site));
        status = find_site(cli, "standby connect", name, NULL, site);
    }
    return status;
}

static int read_token(const struct standby_words *words, struct buffer *text)
{
    struct error err = {0};
    bool file = strcmp(words->rest[0], "-") == 0 ||
                (words->count == 1 && strstr(words->rest[0], "standby1-") == NULL && access(words->rest[0], F_OK) == 0);
    int rv = file ? file_text_read(words->rest[0], "TOKEN", text, &err) : 0;
    for (int i = 0; !file && rv == 0 && i < words->count; i++) { /* a mail may have broken it in two */
        rv = buffer_append(text, words->rest[i], strlen(words->rest[i]));
    }
    rv = rv != 0 ? rv : buffer_append(text, "", 1);
    return rv == 0 ? CLI_OK : cli_fail("%s", err.text[0] != '\0' ? err.text : "the token is too long");
}

int standby_from(struct cli *cli, int argc, char **argv)
{
    struct standby_words words;
    CLEANUP(buffer_done) struct buffer token = {.limit_bytes = TOKEN_BYTES};
    json_t *body = json_pack("{s:b}", "look", true), *site = NULL;
    int status =
        standby_read_words("standby connect", " name address key unencrypted limit no-wait ", argc, argv, &words);
    if (status == CLI_OK && (words.count == 0 || words.name == NULL)) {
        status = cli_usage(words.verb,
                           "specify the token and a name for the primary site: drover standby connect TOKEN --name "
                           "office");
    }
    status = status != CLI_OK ? status : read_token(&words, &token);
    put(body, "token", status == CLI_OK ? (const char *)token.data : NULL);
    put(body, "name", words.name);
    put(body, "addresses", words.address);
    put_limit(body, "limit", words.limit);
    status = status != CLI_OK ? status : cli_call(cli, "POST", json_incref(body), &site, "/standby/sites");
    if (status == CLI_OK && !words.plain && cli_number(site, "heard_unix_ms") == 0 &&
        storage_key_encrypt_all(cli, words.key) != CLI_OK) {
        status = cli_fail(
            "the site was not connected, because its recovery points would be unencrypted; fix the error above, or "
            "add --unencrypted");
    }
    json_decref(TAKE(site));
    (void)json_object_del(body, "look");
    status = status != CLI_OK ? status : cli_call(cli, "POST", json_incref(body), &site, "/standby/sites");
    status = status != CLI_OK || words.no_wait ? status : await_answer(cli, &site);
    if (status == CLI_OK && cli->json) {
        cli_print_json(site);
    } else if (status == CLI_OK) {
        (void)printf("this cluster now replicates site '%s'; 'drover standby list' shows the progress\n",
                     cli_text(site, "name"));
    }
    json_decref(body);
    json_decref(site);
    return status;
}

/* ---- set, end ---------------------------------------------------------------------------- */

/* "15m", "15 min", "1h", "15" */
static int put_every(json_t *body, const struct standby_words *words)
{
    char *unit = NULL;
    unsigned long number = strtoul(words->every, &unit, 10);
    unit += strspn(unit, " ");
    bool minutes = strncasecmp(unit, "minutes", strlen(unit)) == 0,
         hours = !minutes && strncasecmp(unit, "hours", strlen(unit)) == 0;
    if ((!minutes && !hours) || number == 0 || number > (hours ? 24 : 1440)) {
        return cli_usage(words->verb, "--every must be 1m to 24h");
    }
    (void)json_object_set_new(body, "every_minutes", json_integer((json_int_t)number * (hours ? 60 : 1)));
    return CLI_OK;
}

static int put_day(json_t *body, const struct standby_words *words)
{
    unsigned begin = 0, end = 0;
    int used = 0;
    if ((sscanf(words->day, "%2u -%2u%n", &begin, &end, &used) != 2 &&
         sscanf(words->day, "%2u:00 -%2u:00%n", &begin, &end, &used) != 2) ||
        words->day[used] != '\0' || begin > 24 || end > 24) {
        return cli_usage(words->verb, "--day takes whole hours, such as 7-19");
    }
    (void)json_object_set_new(body, "day_begin", json_integer(begin));
    (void)json_object_set_new(body, "day_end", json_integer(end));
    return CLI_OK;
}

int standby_set(struct cli *cli, int argc, char **argv)
{
    struct standby_words words;
    json_t *body = json_object(), *site = NULL, *answer = NULL;
    int status = standby_read_words(
        "standby set", " every limit limit-night day networks address name take-new no-take-new moves no-moves ", argc,
        argv, &words);
    status = status != CLI_OK || words.every == NULL ? status : put_every(body, &words);
    status = status != CLI_OK || words.day == NULL ? status : put_day(body, &words);
    put_limit(body, "limit", words.limit);
    put_limit(body, "limit_night", words.limit_night);
    put(body, "networks", words.networks != NULL && strcasecmp(words.networks, "none") == 0 ? "" : words.networks);
    put(body, "addresses", words.address);
    put(body, "name", words.name);
    if (words.take_new || words.no_take_new) {
        (void)json_object_set_new(body, "take_new", json_boolean(!words.no_take_new));
    }
    if (words.moves || words.no_moves) {
        (void)json_object_set_new(body, "moves", json_boolean(!words.no_moves));
    }
    if (status == CLI_OK && (words.count > 1 || json_object_size(body) == 0)) {
        status = cli_usage(words.verb, "specify at most one site, and a setting to change");
    }
    status =
        status != CLI_OK ? status : find_site(cli, words.verb, words.count > 0 ? words.rest[0] : NULL, NULL, &site);
    status = status != CLI_OK
                 ? status
                 : cli_call(cli, "PUT", json_incref(body), &answer, "/standby/sites/%s", cli_text(site, "name"));
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    } else if (status == CLI_OK) {
        standby_print_site(answer, clock_wall_ms());
    }
    json_decref(body);
    json_decref(site);
    json_decref(answer);
    return status;
}

int standby_end(struct cli *cli, int argc, char **argv)
{
    struct standby_words words;
    json_t *site = NULL, *answer = NULL;
    int status = standby_read_words("standby disconnect", " yes ", argc, argv, &words);
    status = status != CLI_OK   ? status
             : words.count != 1 ? cli_usage(words.verb, "specify the site")
                                : find_site(cli, words.verb, words.rest[0], NULL, &site);
    if (status == CLI_OK && !words.yes) {
        (void)printf(
            is(site, "role", "first")
                ? "All recovery points from site '%s' will be deleted permanently. VMs that were failed over to this "
                  "site are kept.\n"
                : "Replication to site '%s' will stop, and that site keeps its data. VMs that are active there can "
                  "be started here again, in their earlier state.\n",
            cli_text(site, "name"));
        status = standby_confirm(&words);
    }
    status =
        status != CLI_OK ? status : cli_call(cli, "DELETE", NULL, &answer, "/standby/sites/%s", cli_text(site, "name"));
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    } else if (status == CLI_OK) {
        (void)printf("disconnected site '%s'. That site is not notified; also run 'drover standby disconnect' there\n",
                     cli_text(site, "name"));
    }
    json_decref(site);
    json_decref(answer);
    return status;
}

/* ---- a disk that is carried -------------------------------------------------------------- */

static int read_folder(struct cli *cli, const struct standby_words *words, int most, char ret_path[PATH_MAX])
{
    struct stat folder;
    if (words->count < 1 || words->count > most) {
        return cli_usage(words->verb, "specify the directory where the disk is mounted, such as /media/disk");
    }
    if (cli->config->url != NULL) {
        return cli_fail("run the command on the host where the disk is mounted, without --url");
    }
    return realpath(words->rest[0], ret_path) != NULL && stat(ret_path, &folder) == 0 && S_ISDIR(folder.st_mode)
               ? CLI_OK
               : cli_fail("%s is not a directory; mount the disk, and specify its mount point", words->rest[0]);
}

/* Until no VM of that site lacks a version here, as the other site lacks it, too. `*ret_count`: for how many that was to be seen to. */
static int await_versions(struct cli *cli, const char *site, bool here, size_t *ret_count)
{
    int status = CLI_OK;
    *ret_count = 0;
    for (unsigned steady = 0; status == CLI_OK && steady < STEADY; (void)cli_sleep_ms(LOOK_MS)) {
        json_t *list = NULL, *standby;
        size_t i, count = 0, waiting = 0;
        status = cli_call(cli, "GET", NULL, &list, "/standby");
        if (status == CLI_OK && !here && !is(standby_site_of(list, site), "state", "answers")) {
            status = cli_fail(
                "site '%s' is unreachable, and is needed to identify the VMs on the disk; see 'drover standby list'",
                site);
        }
        json_array_foreach(json_object_get(list, "vms"), i, standby)
        {
            bool first = is(standby, "site", site) && json_is_true(json_object_get(standby, "here")) == here &&
                         cli_number(standby, "fresh_unix_ms") == 0 && !is(standby, "state", "gone");
            bool waits = first && cli_number(standby, "newest_unix_ms") == 0;
            if (status == CLI_OK && waits && !is(standby, "reason", "-") &&
                !cli_is_kind(standby, "reason", "interrupted")) {
                status = cli_fail("VM '%s': %s", cli_text(standby, "name"), cli_text(standby, "reason"));
            }
            count += first;
            waiting += waits;
        }
        if (!here && waiting > 0 && cli_shows_progress(cli)) {
            (void)fprintf(stderr, "\r%zu VMs remaining ", waiting);
        }
        *ret_count = here || count > *ret_count ? count : *ret_count;
        steady = waiting == 0 ? steady + 1 : 0;
        json_decref(list);
    }
    return status;
}

/* drover-standby is beside this program, and its view beside the socket. */
static int run_save(const struct cli *cli, char *folder)
{
    char program[PATH_MAX + 16], view[PATH_MAX + 16];
    (void)process_find(STANDBY_PROGRAM, ".", program, sizeof(program)); /* else in PATH */
    process_beside(cli->config->socket_path, STANDBY_VIEW_FILE, view, sizeof(view));
    const char *const arguments[] = {program, "save", view, folder, NULL};
    const struct process_command command = {.arguments = arguments,
                                            .fds = {PROCESS_INHERIT, PROCESS_INHERIT, PROCESS_INHERIT},
                                            .flags = PROCESS_KEEP_FDS | PROCESS_KEEP_SIGNALS};
    int result = process_run(&command, 0, NULL, NULL);
    if (result < 0) {
        return cli_fail("cannot start %s: %s", program, strerror(-result));
    }
    return result == 0 ? CLI_OK : CLI_FAIL;
}

int standby_save(struct cli *cli, int argc, char **argv)
{
    struct standby_words words;
    char folder[PATH_MAX];
    json_t *site = NULL, *answer = NULL;
    size_t count = 0;
    int status = standby_read_words("standby seed-export", "", argc, argv, &words);
    status = status != CLI_OK ? status : read_folder(cli, &words, 1, folder);
    status = status != CLI_OK ? status : find_site(cli, words.verb, NULL, "second", &site);
    status = status != CLI_OK ? status
                              : cli_call(cli, "POST", NULL, &answer, "/standby/sites/%s/carry", cli_text(site, "name"));
    status = status != CLI_OK ? status : await_versions(cli, cli_text(site, "name"), true, &count);
    status = status != CLI_OK || count == 0 ? status : run_save(cli, folder);
    if (status == CLI_OK && cli->json) {
        json_t *saved = json_pack("{s:I}", "saved", (json_int_t)count);
        cli_print_json(saved);
        json_decref(saved);
    } else if (status == CLI_OK && count == 0) {
        (void)printf("site '%s' already has all VMs; nothing was written\n", cli_text(site, "name"));
    } else if (status == CLI_OK) {
        (void)printf("%zu VM%s on the disk. Unmount it, and at the DR site run: drover standby seed-import DIRECTORY\n",
                     count, count == 1 ? " is" : "s are");
    }
    json_decref(site);
    json_decref(answer);
    return status;
}

static int set_folder(struct cli *cli, const char *site, const char *folder, const char *host)
{
    json_t *body = json_object(), *answer = NULL;
    put(body, "carried_folder", folder);
    put(body, "carried_node", host);
    int status = cli_call(cli, "PUT", body, &answer, "/standby/sites/%s", site);
    json_decref(answer);
    return status;
}

int standby_load(struct cli *cli, int argc, char **argv)
{
    struct standby_words words;
    char folder[PATH_MAX], inner[PATH_MAX + 16];
    json_t *site = NULL, *cluster = NULL;
    size_t count = 0;
    int status = standby_read_words("standby seed-import", "", argc, argv, &words);
    status = status != CLI_OK ? status : read_folder(cli, &words, 2, folder);
    if (status != CLI_OK) {
        return status;
    }
    (void)snprintf(inner, sizeof(inner), "%s/" STANDBY_PROGRAM, folder);
    if (access(inner, F_OK) != 0) {
        return cli_fail("%s has no subdirectory " STANDBY_PROGRAM
                        "; specify the directory that was passed to 'drover standby seed-export'",
                        folder);
    }
    status = find_site(cli, words.verb, words.count > 1 ? words.rest[1] : NULL, "first", &site);
    status = status != CLI_OK ? status : cli_call(cli, "GET", NULL, &cluster, "/cluster");
    status = status != CLI_OK ? status : set_folder(cli, cli_text(site, "name"), folder, cli_text(cluster, "node"));
    if (status == CLI_OK) {
        status = await_versions(cli, cli_text(site, "name"), false, &count);
        status = set_folder(cli, cli_text(site, "name"), "", "") != CLI_OK ? CLI_FAIL : status;
    }
    if (status == CLI_OK && cli->json) {
        cli_print_json(site);
    } else if (status == CLI_OK) {
        (void)printf("%sall VMs of site '%s' have a recovery point here; the disk can be unmounted\n",
                     count > 0 && cli_shows_progress(cli) ? "\r" : "", cli_text(site, "name"));
    }
    json_decref(site);
    json_decref(cluster);
    return status;
}
