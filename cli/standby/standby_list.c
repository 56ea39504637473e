/* SPDX-License-Identifier: Apache-2.0 */
/* drover standby list, show */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "cli/core/cli.h"
#include "cli/core/table.h"
#include "cli/core/time_text.h"
#include "cli/standby/standby.h"

static bool is(const json_t *object, const char *key, const char *text)
{
    return strcmp(cli_text(object, key), text) == 0;
}

const char *standby_span(uint64_t from_ms, uint64_t to_ms, char ret_text[STANDBY_TEXT_SIZE])
{
    uint64_t seconds = to_ms > from_ms ? (to_ms - from_ms) / 1000 : 0, minutes = seconds / 60, hours = minutes / 60;
    uint64_t number = hours >= 48 ? hours / 24 : hours >= 2 ? hours : minutes > 0 ? minutes : seconds;
    (void)snprintf(ret_text, STANDBY_TEXT_SIZE, "%" PRIu64 " %s%s", number,
                   hours >= 48   ? "day"
                   : hours >= 2  ? "hour"
                   : minutes > 0 ? "minute"
                                 : "second",
                   number == 1 ? "" : "s");
    return ret_text;
}

const json_t *standby_site_of(const json_t *list, const char *name)
{
    const json_t *site;
    size_t i;
    json_array_foreach(json_object_get(list, "sites"), i, site)
    {
        if (strcasecmp(cli_text(site, "name"), name) == 0) {
            return site;
        }
    }
    return NULL;
}

static const char *speed(const json_t *site, const char *key, char ret_text[STANDBY_TEXT_SIZE])
{
    double mbit = (double)cli_bytes_field(site, key) * 8 / 1e6;
    (void)snprintf(ret_text, STANDBY_TEXT_SIZE, "at most %.*f Mbit/s", mbit >= 9.95 ? 0 : mbit >= 0.995 ? 1 : 2, mbit);
    return is(site, key, "-") ? "unlimited" : ret_text;
}

void standby_print_site(const json_t *site, uint64_t now_ms)
{
    char span[STANDBY_TEXT_SIZE];
    bool first = is(site, "role", "first");
    (void)printf("%s site '%s' ", first ? "primary" : "DR", cli_text(site, "name"));
    if (is(site, "state", "silent")) {
        (void)printf("is unreachable; last contact %s ago",
                     standby_span(cli_number(site, "heard_unix_ms"), now_ms, span));
    } else {
        (void)fputs(is(site, "state", "answers")  ? "is connected"
                    : is(site, "state", "ending") ? "is being disconnected"
                                                  : "has not connected yet",
                    stdout);
    }
    (void)printf("%s%s\n"
                 "  replication every %s",
                 is(site, "reason", "-") ? "" : ": ", is(site, "reason", "-") ? "" : cli_text(site, "reason"),
                 standby_span(0, cli_number(site, "every_minutes") * 60000, span));
    if (!is(site, "limit", "-") || !is(site, "limit_night", "-")) {
        char day[STANDBY_TEXT_SIZE], night[STANDBY_TEXT_SIZE];
        (void)printf("; %s from %" PRIu64 " to %" PRIu64 " o'clock, otherwise %s", speed(site, "limit", day),
                     cli_number(site, "day_begin"), cli_number(site, "day_end"), speed(site, "limit_night", night));
    }
    for (size_t i = 0; i < json_array_size(json_object_get(site, "networks")); i++) {
        (void)printf("%s%s", i == 0 ? "; network mapping (remote=local): " : ",",
                     json_string_value(json_array_get(json_object_get(site, "networks"), i)));
    }
    (void)printf("%s\n", first && !json_is_true(json_object_get(site, "encrypted"))
                             ? "\n  the recovery points here are not encrypted; see 'drover storage encrypt'"
                             : "");
    if (json_is_false(json_object_get(site, "moves"))) {
        (void)puts("  switchovers to this site are refused; allow them with 'drover standby set --moves'");
    }
    if (json_is_true(json_object_get(site, "awaited"))) {
        (void)puts("  all hosts were off: VMs that may have failed over wait up to 3 minutes for contact with that "
                   "site");
    }
}

/* What there is to say of it. */
static const char *note_of(const json_t *standby, char *ret_text, size_t size)
{
    static const char *const notes[][2] = {
        {"twice", "SPLIT BRAIN, started at both sites: stop one, then run 'drover standby resolve' there"},
        {"taken", "failed over to this site; the other site has not been notified yet"},
        {"gone", "no longer replicated: deleted or excluded at the other site"},
        {"nowhere", "not active at either site; run 'drover standby failover' at one of them"},
        {"late", "OVERDUE"},
        {"first-copy", "no recovery point yet"},
        {"moving", "switching over"},
        {"removing", "being removed"}};
    const char *note = "";
    char sent[32] = "", held[64] = "", untracked[256] = "";
    for (size_t i = 0; i < sizeof(notes) / sizeof(notes[0]); i++) {
        note = is(standby, "state", notes[i][0]) ? notes[i][1] : note;
    }
    if (json_is_true(json_object_get(standby, "sending"))) {
        (void)snprintf(sent, sizeof(sent), cli_number(standby, "permille") >= 10 ? "replicating, %u %%" : "replicating",
                       (unsigned)cli_number(standby, "permille") / 10);
    }
    if (cli_number(standby, "held") > 0) {
        (void)snprintf(held, sizeof(held), "SUSPECTED RANSOMWARE: %u recovery points held",
                       (unsigned)cli_number(standby, "held"));
    }
    if (json_string_length(json_object_get(standby, "tracking_problem")) > 0) {
        (void)snprintf(untracked, sizeof(untracked), "snapshots slow its writes, as changed-block tracking fails: %s",
                       cli_text(standby, "tracking_problem"));
    }
    const char *there =
        json_is_true(json_object_get(standby, "starts_there")) ? "not running at the other site yet" : "";
    const char *const parts[] = {
        note, there, held, sent, is(standby, "reason", "-") ? "" : cli_text(standby, "reason"), untracked};
    ret_text[0] = '\0';
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
        size_t used = strlen(ret_text);
        (void)snprintf(ret_text + used, size - used, "%s%s", used > 0 && parts[i][0] != '\0' ? "; " : "", parts[i]);
    }
    return ret_text;
}

static const char *tested(const json_t *standby, uint64_t now_ms, char ret_text[STANDBY_TEXT_SIZE])
{
    const json_t *test = json_object_get(standby, "test");
    char span[STANDBY_TEXT_SIZE];
    (void)snprintf(ret_text, STANDBY_TEXT_SIZE, "%s%.40s ago", is(test, "state", "failed") ? "FAILED " : "",
                   standby_span(cli_number(test, "begun_unix_ms"), now_ms, span));
    return is(test, "state", "-") ? "-" : is(test, "state", "running") ? "now" : ret_text;
}

/* As commands take it. */
static void add_name(struct table *table, const json_t *vms, const json_t *standby)
{
    const json_t *other;
    size_t i, namesakes = 0, neighbours = 0;
    json_array_foreach(vms, i, other)
    {
        bool namesake = is(other, "name", cli_text(standby, "name"));
        namesakes += namesake;
        neighbours += namesake && is(other, "site", cli_text(standby, "site"));
    }
    if (neighbours > 1) {
        (void)table_cell(table, "%s (%s)", cli_text(standby, "key"), cli_text(standby, "name"));
    } else {
        (void)table_cell(table, "%s%s%s", namesakes > 1 ? cli_text(standby, "site") : "", namesakes > 1 ? "/" : "",
                         cli_text(standby, "name"));
    }
}

static int print_list(const json_t *list)
{
    const json_t *vms = json_object_get(list, "vms"), *entry;
    uint64_t now_ms = cli_number(list, "now_unix_ms");
    size_t i;
    if (json_array_size(json_object_get(list, "sites")) == 0) {
        (void)puts("No DR site is connected. Run 'drover standby token' here, then 'drover standby connect' at the "
                   "DR site.");
        return CLI_OK;
    }
    json_array_foreach(json_object_get(list, "sites"), i, entry)
    {
        standby_print_site(entry, now_ms);
    }
    struct table *table =
        table_create((const char *const[]){"VM", "ACTIVE SITE", "LAG", "RECOVERY POINTS", "LAST TEST", "NOTE", NULL});
    json_array_foreach(table != NULL ? vms : NULL, i, entry)
    {
        char text[STANDBY_TEXT_SIZE], note[512];
        bool here = json_is_true(json_object_get(entry, "here")),
             kept = !here && cli_number(entry, "version_count") > 0;
        add_name(table, vms, entry);
        (void)table_cell(table, "%s", here ? "this site" : cli_text(entry, "site"));
        (void)table_cell(table, "%s",
                         cli_number(entry, "fresh_unix_ms") != 0
                             ? standby_span(cli_number(entry, "fresh_unix_ms"), now_ms, text)
                             : "-");
        (void)(kept ? table_cell(table, "%u, oldest %s", (unsigned)cli_number(entry, "version_count"),
                                 standby_span(cli_number(entry, "oldest_unix_ms"), now_ms, text))
                    : table_cell(table, "-"));
        (void)table_cell(table, "%s", here ? "see other site" : tested(entry, now_ms, text));
        (void)table_cell(table, "%s", note_of(entry, note, sizeof(note)));
    }
    if (table != NULL && json_array_size(vms) > 0) {
        (void)putchar('\n');
        table_print(table, stdout);
    }
    table_free(table);
    json_array_foreach(json_object_get(list, "without"), i, entry)
    {
        (void)printf("%sVM '%s' is not replicated: %s\n", i == 0 ? "\n" : "", cli_text(entry, "name"),
                     cli_text(entry, "reason"));
    }
    return CLI_OK;
}

int standby_list(struct cli *cli, int argc, char **argv)
{
    static const struct cli_show show = {"standby list", "/standby", print_list};
    return cli_show(cli, &show, argc, argv);
}

static void print_one(const json_t *standby)
{
    char text[STANDBY_TEXT_SIZE], note[512], size[CLI_SIZE_SIZE];
    const json_t *version;
    size_t i;
    bool here = json_is_true(json_object_get(standby, "here"));
    (void)printf("VM '%s' is active at %s%s", cli_text(standby, "name"), here ? "this site" : "site ",
                 here ? "" : cli_text(standby, "site"));
    if (cli_number(standby, "fresh_unix_ms") != 0) {
        (void)printf("; latest recovery point %s", time_text_seconds(cli_number(standby, "fresh_unix_ms"), text));
    }
    (void)printf("%s%s\n", note_of(standby, note, sizeof(note))[0] != '\0' ? "\n" : "", note);
    if (is(json_object_get(standby, "test"), "state", "failed")) {
        (void)printf("last boot test failed: %s\n", cli_text(json_object_get(standby, "test"), "reason"));
    }
    struct table *table = table_create((const char *const[]){"RECOVERY POINT", "CHANGED", "TRANSFERRED", "NOTE", NULL});
    json_array_foreach(table != NULL ? json_object_get(standby, "versions") : NULL, i, version)
    {
        bool received = json_is_true(json_object_get(version, "received"));
        (void)table_cell(table, "%s", time_text_seconds(cli_number(version, "unix_ms"), text));
        (void)table_cell(table, "%s", received ? cli_size(cli_number(version, "changed_bytes"), size) : "-");
        (void)table_cell(table, "%s", received ? cli_size(cli_number(version, "sent_bytes"), size) : "-");
        (void)table_cell(table, "%s",
                         json_is_true(json_object_get(version, "held"))      ? "held"
                         : !received                                         ? "created here"
                         : json_is_true(json_object_get(version, "stopped")) ? "VM was stopped"
                                                                             : "");
    }
    if (table != NULL && json_array_size(json_object_get(standby, "versions")) > 0) {
        table_print(table, stdout);
    }
    table_free(table);
}

int standby_show(struct cli *cli, int argc, char **argv)
{
    struct standby_words words;
    json_t *standby = NULL;
    int status = standby_read_words("standby show", "", argc, argv, &words);
    status = status != CLI_OK   ? status
             : words.count != 1 ? cli_usage(words.verb, "specify one VM")
                                : standby_look(cli, words.rest[0], &standby);
    if (status == CLI_OK) {
        (cli->json ? cli_print_json : print_one)(standby);
    }
    json_decref(standby);
    return status;
}
