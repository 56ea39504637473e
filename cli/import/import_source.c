/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/import/import_source.h"

#include <errno.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/err.h"
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "cli/core/secret.h"
#include "cli/core/table.h"

#define LINE_SIZE 258u /* with its end */
#define LOOK_S    330u
#define TIME_SIZE 48u
#define BUS_SIZE  32u

/* ---- login ------------------------------------------------------------------------- */

static int read_file(const char *file, char user[LINE_SIZE], char password[LINE_SIZE])
{
    FILE *in = strcmp(file, "-") == 0 ? stdin : fopen(file, "re");
    if (in == NULL) {
        return cli_fail("%s: %s", file, strerror(errno));
    }
    struct secret_mark mark = {0};
    bool got = secret_read_next(in, &mark, user, LINE_SIZE) && secret_read_next(in, &mark, password, LINE_SIZE);
    if (in != stdin) {
        (void)fclose(in); /* it was only read from */
    }
    return got ? CLI_OK : cli_fail("%s: put the user name on the first line and the password on the second", file);
}

static int ask(const char *from, char user[LINE_SIZE], char password[LINE_SIZE])
{
    if (isatty(STDIN_FILENO) != 1) {
        return cli_usage("import",
                         "credentials for %s are required; use --login FILE, with the user name and "
                         "password on separate lines",
                         from);
    }
    (void)fprintf(stderr, "User at %s: ", from);
    bool got = secret_read_line(stdin, user, LINE_SIZE) && secret_ask("Password", password, LINE_SIZE);
    return got ? CLI_OK : cli_fail("a user name and a password are required");
}

static int put_login(const char *from, const char *file, json_t *body)
{
    char user[LINE_SIZE] = "", password[LINE_SIZE] = "";
    int status = file != NULL ? read_file(file, user, password) : from[0] == '/' ? CLI_OK : ask(from, user, password);
    for (size_t end = strlen(user); end > 0 && user[end - 1] == ' '; end--) {
        user[end - 1] = '\0'; /* a password may end so, a user does not */
    }
    if (status == CLI_OK && user[0] != '\0') {
        (void)json_object_set_new(body, "user", json_string(user));
        (void)json_object_set_new(body, "password", json_string(password));
    }
    explicit_bzero(password, sizeof(password));
    return status != CLI_OK || json_object_set_new(body, "from", json_string(from)) == 0
               ? status
               : cli_fail("the source must be valid UTF-8");
}

static bool is_server(const char *from)
{
    static const char *const kinds[] = {"esxi://", "vcenter://", "proxmox://"};
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        if (strncmp(from, kinds[i], strlen(kinds[i])) == 0) {
            return true;
        }
    }
    return false;
}

int import_source_login(const char *from, const char *file, json_t *body)
{
    if (from[0] == '/' || is_server(from)) {
        return put_login(from, file, body);
    }
    char *folder = realpath(from, NULL); /* droverd has another working folder */
    int status = folder != NULL ? put_login(folder, file, body)
                                : cli_fail("'%s' is not a valid source; specify esxi://HOST, vcenter://HOST, "
                                           "proxmox://HOST, or a directory on this host with exported VMs",
                                           from);
    free(folder);
    return status;
}

/* ---- what there is ------------------------------------------------------------------- */

int import_source_look(struct cli *cli, const json_t *body, json_t **ret_listed)
{
    struct client_config config = *cli->config;
    struct client *client = NULL;
    struct error err = {0};
    config.timeout_s = LOOK_S;
    int rv = client_create(&config, &client, &err);
    rv = rv != 0 ? rv : client_call(client, "POST", "/imports/look", body, ret_listed, NULL, &err);
    client_free(client);
    if (rv == 0) {
        cli_texts_plain(*ret_listed);
    }
    return rv == 0 ? CLI_OK : cli_fail("%s", err.text);
}

static uint64_t sum(const json_t *machine, const char *key)
{
    uint64_t bytes = 0;
    const json_t *disk;
    size_t i;
    json_array_foreach(json_object_get(machine, "disks"), i, disk)
    {
        bytes += json_is_false(json_object_get(disk, "comes")) ? 0 : cli_number(disk, key);
    }
    return bytes;
}

void import_source_print_problems(const json_t *machine, FILE *out)
{
    const json_t *problem;
    size_t i;
    json_array_foreach(json_object_get(machine, "problems"), i, problem)
    {
        (void)fprintf(out, "%s: %s%s %s\n", cli_text(machine, "name"),
                      json_is_true(json_object_get(problem, "stops")) ? "cannot be imported yet: " : "",
                      cli_text(problem, "text"), cli_text(problem, "do"));
    }
}

/* The first problem that stops its import; NULL: none does. */
static const json_t *obstacle(const json_t *machine)
{
    const json_t *problem;
    size_t i;
    json_array_foreach(json_object_get(machine, "problems"), i, problem)
    {
        if (json_is_true(json_object_get(problem, "stops"))) {
            return problem;
        }
    }
    return NULL;
}

/* `pace`: bytes in a second; 0: nobody knows. */
static const char *copy_time(uint64_t bytes, uint64_t pace, char text[TIME_SIZE])
{
    if (pace == 0) {
        return "-";
    }
    uint64_t minutes = bytes / pace / 60 + 1;
    if (minutes < 60) {
        (void)snprintf(text, TIME_SIZE, "%" PRIu64 " min", minutes);
    } else {
        (void)snprintf(text, TIME_SIZE, "%" PRIu64 " h %02" PRIu64 " min", minutes / 60, minutes % 60);
    }
    return text;
}

/* Each bus once. "auto": the cutover chooses one. */
static const char *buses(const json_t *machine, char text[BUS_SIZE])
{
    const json_t *disk;
    size_t i;
    text[0] = '\0';
    if (json_is_true(json_object_get(json_object_get(machine, "spec"), "container"))) {
        return "-";
    }
    json_array_foreach(json_object_get(machine, "disks"), i, disk)
    {
        const char *kept = json_string_value(json_object_get(json_object_get(disk, "options"), "bus"));
        const char *bus = kept != NULL ? kept : "auto";
        size_t used = strlen(text);
        if (!json_is_false(json_object_get(disk, "comes")) && strstr(text, bus) == NULL) {
            (void)snprintf(text + used, BUS_SIZE - used, "%s%s", used > 0 ? "," : "", bus); /* all four fit */
        }
    }
    return text[0] != '\0' ? text : "-";
}

static int add_row(struct table *table, const json_t *machine, uint64_t pace)
{
    char size[CLI_SIZE_SIZE], data[CLI_SIZE_SIZE], time[TIME_SIZE], bus[BUS_SIZE];
    uint64_t bytes = sum(machine, "data_bytes");
    bool known = json_array_size(json_object_get(machine, "disks")) > 0;
    const char *const cells[] = {cli_text(machine, "name"),
                                 cli_text(machine, "id"),
                                 json_is_true(json_object_get(machine, "running")) ? "running" : "off",
                                 cli_text(machine, "system"),
                                 known ? cli_text(json_object_get(machine, "spec"), "firmware") : "-",
                                 buses(machine, bus),
                                 known ? cli_size(sum(machine, "size_bytes"), size) : "-",
                                 known ? cli_size(bytes, data) : "-",
                                 copy_time(bytes, obstacle(machine) == NULL ? pace : 0, time)};
    int rv = 0;
    for (size_t i = 0; rv == 0 && i < sizeof(cells) / sizeof(cells[0]); i++) {
        rv = table_cell(table, "%s", cells[i]);
    }
    return rv;
}

static void print_total(const json_t *machines, uint64_t pace, bool measured)
{
    char data[CLI_SIZE_SIZE], speed[CLI_SIZE_SIZE], time[TIME_SIZE];
    uint64_t bytes = 0;
    size_t i, count = 0;
    const json_t *machine;
    json_array_foreach(machines, i, machine)
    {
        count += obstacle(machine) == NULL;
        bytes += obstacle(machine) == NULL ? sum(machine, "data_bytes") : 0;
    }
    (void)printf("%zu of %zu can be imported", count, json_array_size(machines));
    if (count == 0) {
        (void)printf(".\n");
    } else if (pace == 0) {
        (void)printf(
            ": %s. The speed could not be measured, because no source disk was readable; --limit 100M estimates the "
            "times at that speed.\n",
            cli_size(bytes, data));
    } else {
        (void)printf(": %s, in %s when copied sequentially at %s per second (%s).\n", cli_size(bytes, data),
                     copy_time(bytes, pace, time), cli_size(pace, speed), measured ? "measured" : "your limit");
    }
}

void import_source_print(const json_t *listed, uint64_t limit)
{
    static const char *const titles[] = {"VM",  "ID",    "STATE", "OS",        "FIRMWARE",
                                         "BUS", "DISKS", "DATA",  "COPY TIME", NULL};
    const json_t *machine, *machines = json_object_get(listed, "machines");
    uint64_t measured = cli_number(listed, "bytes_per_s");
    uint64_t pace = limit != 0 && (measured == 0 || limit < measured) ? limit : measured;
    size_t i;
    struct table *table = table_create(titles);
    json_array_foreach(machines, i, machine)
    {
        if (table == NULL || add_row(table, machine, pace) != 0) {
            break;
        }
    }
    if (table != NULL) {
        table_print(table, stdout);
    }
    table_free(table);
    print_total(machines, pace, pace == measured);
    json_array_foreach(machines, i, machine)
    {
        import_source_print_problems(machine, stdout);
    }
}

/* ---- one of them --------------------------------------------------------------------- */

enum match { MATCH_NONE, MATCH_LIKE, MATCH_NAME, MATCH_ID };

static enum match match_of(const json_t *machine, const char *name)
{
    const char *there = cli_text(machine, "name"), *here = cli_text(json_object_get(machine, "spec"), "name");
    return strcmp(cli_text(machine, "id"), name) == 0                ? MATCH_ID
           : strcmp(there, name) == 0                                ? MATCH_NAME
           : strcasecmp(there, name) == 0 || strcmp(here, name) == 0 ? MATCH_LIKE
                                                                     : MATCH_NONE;
}

const json_t *import_source_find(const json_t *listed, const char *name)
{
    const json_t *machine, *found = NULL;
    enum match best = MATCH_NONE;
    bool several = false;
    size_t i;
    json_array_foreach(json_object_get(listed, "machines"), i, machine)
    {
        enum match match = match_of(machine, name);
        if (match != MATCH_NONE && match >= best) {
            several = match == best;
            best = match;
            found = machine;
        }
    }
    if (several) {
        (void)cli_fail("several VMs are named '%s'; specify an ID from 'drover import list'", name);
    } else if (found == NULL) {
        (void)cli_fail("the source has no VM '%s'; see 'drover import list'", name);
    }
    return several ? NULL : found;
}

int import_source_check(const json_t *machine)
{
    const json_t *problem = obstacle(machine);
    return problem == NULL
               ? CLI_OK
               : cli_fail("%s: %s %s", cli_text(machine, "name"), cli_text(problem, "text"), cli_text(problem, "do"));
}

int import_source_set_pool(const json_t *machine, const char *pool)
{
    json_t *listed = json_object_get(machine, "disks"),
           *own = json_object_get(json_object_get(machine, "spec"), "disks");
    int failed = 0;
    for (size_t i = 0; pool != NULL && i < json_array_size(listed); i++) {
        json_t *disk = json_array_get(listed, i);
        if (!json_is_object(json_object_get(disk, "options"))) {
            failed |= json_object_set_new(disk, "options", json_object());
        }
        failed |= json_object_set_new(json_object_get(disk, "options"), "pool", json_string(pool));
    }
    for (size_t i = 0; pool != NULL && i < json_array_size(own); i++) {
        failed |= json_object_set_new(json_array_get(own, i), "pool", json_string(pool));
    }
    return failed == 0 ? CLI_OK : cli_fail("--pool takes a name from 'drover pool list'");
}

json_t *import_source_order(const json_t *listed, const json_t *machine, const json_t *login, const char *name)
{
    const json_t *disk;
    size_t i;
    if (import_source_check(machine) != CLI_OK) {
        return NULL;
    }
    json_t *order = json_copy((json_t *)(uintptr_t)login), *disks = json_array();
    json_t *spec = json_copy(json_object_get(machine, "spec"));
    json_array_foreach(json_object_get(machine, "disks"), i, disk)
    {
        if (!json_is_false(json_object_get(disk, "comes"))) {
            (void)json_array_append_new(disks,
                                        json_pack("{s:I, s:I, s:O*}", "place", (json_int_t)cli_number(disk, "place"),
                                                  "size_bytes", (json_int_t)cli_number(disk, "size_bytes"), "options",
                                                  json_object_get(disk, "options")));
        }
    }
    if (name != NULL) {
        (void)json_object_set_new(spec, "name", json_string(name));
    }
    bool one_step =
        json_is_true(json_object_get(machine, "running")) && !json_is_true(json_object_get(machine, "two_steps"));
    (void)json_object_set_new(order, "id", json_string(cli_text(machine, "id")));
    (void)json_object_set_new(order, "node", json_string(cli_text(listed, "node")));
    (void)json_object_set_new(order, "one_step", json_boolean(one_step));
    (void)json_object_set_new(order, "spec", spec);
    (void)json_object_set_new(order, "disks", disks);
    return order;
}
