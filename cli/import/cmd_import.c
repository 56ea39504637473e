/* SPDX-License-Identifier: Apache-2.0 */
/* drover import: VMs come over from other products. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/formats/size.h"
#include "cli/core/cli.h"
#include "cli/core/options.h"
#include "cli/core/state_names.h"
#include "cli/core/table.h"
#include "cli/core/time_text.h"
#include "cli/import/container_import.h"
#include "cli/import/import_source.h"

enum { OPTION_LOGIN = 1, OPTION_NAME, OPTION_AT, OPTION_LIMIT, OPTION_ALL, OPTION_POOL };

#define SOURCE_HELP                                                                                                    \
    "SOURCE is esxi://HOST, vcenter://HOST, proxmox://HOST, or a local directory with exported VMs.\n"                 \
    "\n"                                                                                                               \
    "  --login FILE  Read the user name and password for SOURCE from the first two lines of FILE; - reads\n"           \
    "                stdin (default: prompt).\n"

struct words {
    const char *login, *name, *at, *limit, *pool;
    bool all;
};

/* The options that `allowed` has, by their letters. */
static int read_words(const char *verb, int argc, char **argv, const char *allowed, struct words *ret_words)
{
    static const struct option known[] = {{"login", required_argument, NULL, OPTION_LOGIN},
                                          {"name", required_argument, NULL, OPTION_NAME},
                                          {"at", required_argument, NULL, OPTION_AT},
                                          {"limit", required_argument, NULL, OPTION_LIMIT},
                                          {"all", no_argument, NULL, OPTION_ALL},
                                          {"pool", required_argument, NULL, OPTION_POOL},
                                          {NULL, 0, NULL, 0}};
    int option, place = 0;
    while ((option = options_next(argc, argv, ":", known, &place)) != -1) {
        if (option == '?' || option == ':') {
            return cli_bad_option(verb, argv, option);
        }
        if (strstr(allowed, known[option - 1].name) == NULL) {
            return cli_usage(verb, "unknown option --%s", known[option - 1].name);
        }
        ret_words->login = option == OPTION_LOGIN ? optarg : ret_words->login;
        ret_words->name = option == OPTION_NAME ? optarg : ret_words->name;
        ret_words->at = option == OPTION_AT ? optarg : ret_words->at;
        ret_words->limit = option == OPTION_LIMIT ? optarg : ret_words->limit;
        ret_words->pool = option == OPTION_POOL ? optarg : ret_words->pool;
        ret_words->all |= option == OPTION_ALL;
    }
    return CLI_OK;
}

/* 0 in `ret_unix_ms`: at once. */
static int read_at(const char *verb, const char *text, uint64_t *ret_unix_ms)
{
    *ret_unix_ms = text != NULL ? time_text_next(text) : 0;
    return text == NULL || *ret_unix_ms != 0
               ? CLI_OK
               : cli_usage(verb, "--at takes a future time, such as 22:00, 'saturday 20:00' or '2026-12-20 14:00'");
}

/* 0 in `ret_bytes`: none. */
static int read_limit(const char *verb, const char *text, uint64_t *ret_bytes)
{
    *ret_bytes = 0;
    return text == NULL || size_read_limit(text, SIZE_OF_API, ret_bytes, NULL) == 0
               ? CLI_OK
               : cli_usage(verb, "--limit takes a rate with a unit, such as 400Mbit/s or 50MB/s");
}

/* ---- list, start ----------------------------------------------------------------------- */

static int look(struct cli *cli, const char *from, const char *login, json_t *body, json_t **ret_listed)
{
    int status = import_source_login(from, login, body);
    return status != CLI_OK ? status : import_source_look(cli, body, ret_listed);
}

static int run_list(struct cli *cli, int argc, char **argv)
{
    struct words words = {0};
    uint64_t limit = 0;
    json_t *body = json_object(), *listed = NULL;
    int status = read_words("import list", argc, argv, "login limit", &words);
    status = status != CLI_OK ? status : read_limit("import list", words.limit, &limit);
    if (status == CLI_OK && argc - optind != 1) {
        status = cli_usage("import list", "specify one source, such as esxi://HOST");
    }
    status = status != CLI_OK ? status : look(cli, argv[optind], words.login, body, &listed);
    if (status == CLI_OK && cli->json) {
        cli_print_json(listed);
    } else if (status == CLI_OK) {
        import_source_print(listed, limit);
    }
    json_decref(body);
    json_decref(listed);
    return status;
}

/* The container stays stopped, because the original may still run with the same addresses. */
static int start_container(struct cli *cli, const json_t *machine, const json_t *login, const struct words *words)
{
    if (words->at != NULL || words->limit != NULL) {
        return cli_usage("import start", "a container is imported at once and at full speed; omit --at and --limit");
    }
    json_auto_t *vm = NULL, *body = json_pack("{s:b, s:s*}", "start", false, "name", words->name);
    int status = body != NULL ? import_source_check(machine) : cli_usage("import start", "the name is not valid UTF-8");
    status = status != CLI_OK ? status : container_import_run(cli, machine, cli_text(login, "from"), body, &vm);
    if (status == CLI_OK && cli->json) {
        cli_print_json(vm);
    } else if (status == CLI_OK) {
        (void)printf("container '%s' is imported; stop it at the source, then run 'drover vm start %s'\n",
                     cli_text(vm, "name"), cli_text(vm, "name"));
    }
    return status;
}

static int start_one(struct cli *cli, const json_t *listed, const json_t *machine, const json_t *login,
                     const struct words *words, uint64_t at_unix_ms)
{
    if (import_source_set_pool(machine, words->pool) != CLI_OK) {
        return CLI_FAIL;
    }
    if (container_import_is_listed(machine)) {
        return start_container(cli, machine, login, words);
    }
    json_t *answer = NULL, *order = import_source_order(listed, machine, login, words->name);
    if (order == NULL) {
        return CLI_FAIL;
    }
    (void)json_object_set_new(order, "begin_unix_ms", json_integer((json_int_t)at_unix_ms));
    if (words->limit != NULL) {
        (void)json_object_set_new(order, "limit", json_string(words->limit));
    }
    int status = cli_call(cli, "POST", order, &answer, "/imports");
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    } else if (status == CLI_OK) {
        (void)printf("VM '%s' will be copied%s; follow it with 'drover import status', then run 'drover import "
                     "cutover %s'\n",
                     cli_text(answer, "vm"), at_unix_ms != 0 ? " later" : "", cli_text(answer, "vm"));
    }
    json_decref(answer);
    return status;
}

static int run_start(struct cli *cli, int argc, char **argv)
{
    struct words words = {0};
    uint64_t at_unix_ms = 0, limit = 0;
    json_t *login = json_object(), *listed = NULL;
    int status = read_words("import start", argc, argv, "login name at limit pool", &words);
    if (status == CLI_OK && argc - optind < 2) {
        status = cli_usage("import start", "specify a source and its VMs, such as esxi://HOST web db1");
    } else if (status == CLI_OK && words.name != NULL && argc - optind != 2) {
        status = cli_usage("import start", "--name applies to a single VM");
    }
    status = status != CLI_OK ? status : read_at("import start", words.at, &at_unix_ms);
    status = status != CLI_OK ? status : read_limit("import start", words.limit, &limit);
    status = status != CLI_OK ? status : look(cli, argv[optind], words.login, login, &listed);
    for (int i = optind + 1, last = status; last == CLI_OK && i < argc; i++) {
        const json_t *machine = import_source_find(listed, argv[i]);
        int one = machine != NULL ? start_one(cli, listed, machine, login, &words, at_unix_ms) : CLI_FAIL;
        status = one != CLI_OK ? one : status; /* the others come all the same */
    }
    json_decref(login);
    json_decref(listed);
    return status;
}

/* ---- status ---------------------------------------------------------------------------- */

static void print_more(const json_t *import)
{
    const char *name = cli_text(import, "vm"), *reason = cli_text(import, "reason");
    char when[TIME_TEXT_SIZE];
    const json_t *note;
    size_t i;
    const char *retry = json_string_value(json_object_get(import, "retry"));
    if (strcmp(reason, "-") != 0 && retry != NULL) {
        (void)printf("%s: %s (retry with 'drover import %s')\n", name, reason,
                     strcmp(retry, "undo") == 0 ? "rollback" : "cutover");
    } else if (strcmp(reason, "-") != 0) {
        (void)printf("%s: %s%s\n", name, reason, cli_number(import, "again_unix_ms") != 0 ? " (will be retried)" : "");
    }
    if (cli_number(import, "finish_unix_ms") != 0 && cli_number(import, "off_unix_ms") == 0 &&
        cli_number(import, "ended_unix_ms") == 0) {
        (void)printf("%s: cutover at %s\n", name, time_text_seconds(cli_number(import, "finish_unix_ms"), when));
    }
    json_array_foreach(json_object_get(import, "notes"), i, note)
    {
        (void)printf("%s: %s\n", name, json_string_value(note));
    }
}

static int print_status(const json_t *answer)
{
    static const char *const titles[] = {"VM", "STATE", "PROGRESS", "REMAINING", "HOST", "SOURCE", NULL};
    const json_t *import, *imports = json_object_get(answer, "imports");
    struct table *table = table_create(titles);
    int rv = table == NULL ? -1 : 0;
    size_t i;
    json_array_foreach(imports, i, import)
    {
        uint64_t left_s = cli_number(import, "left_ms") / 1000;
        bool works = json_is_true(json_object_get(import, "working"));
        rv = rv != 0 ? rv : table_cell(table, "%s", cli_text(import, "vm"));
        rv = rv != 0 ? rv : table_cell(table, "%s", state_name(STATE_OF_IMPORT, import));
        rv = rv != 0 ? rv
             : works ? table_cell(table, "%" PRIu64 " %%", cli_number(import, "permille") / 10)
                     : table_cell(table, "-");
        rv = rv != 0        ? rv
             : left_s == 0  ? table_cell(table, "-")
             : left_s < 120 ? table_cell(table, "%" PRIu64 " s", left_s)
                            : table_cell(table, "%" PRIu64 " min", left_s / 60);
        rv = rv != 0 ? rv : table_cell(table, "%s", cli_text(import, "node"));
        rv = rv != 0 ? rv : table_cell(table, "%s", cli_text(import, "from"));
    }
    if (rv == 0) {
        table_print(table, stdout);
    }
    table_free(table);
    json_array_foreach(imports, i, import)
    {
        print_more(import);
    }
    return rv == 0 ? CLI_OK : cli_fail("out of memory");
}

static int run_status(struct cli *cli, int argc, char **argv)
{
    static const struct cli_show show = {"import status", "/imports", print_status};
    return cli_show(cli, &show, argc, argv);
}

/* ---- what becomes of them -------------------------------------------------------------- */

struct action {
    const char *verb, *method, *path; /* path: behind the VM's name */
    const char *states;               /* of those that --all means */
    const char *news;                 /* for people, with the VM's name */
};

static int act_on(struct cli *cli, const struct action *action, const char *name, const json_t *body)
{
    json_t *answer = NULL;
    json_t *sent = json_object_size(body) > 0 ? json_copy((json_t *)(uintptr_t)body) : NULL;
    int status = cli_call(cli, action->method, sent, &answer, "/imports/%s%s", name, action->path);
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    } else if (status == CLI_OK) {
        (void)printf("VM '%s' %s\n", name, action->news);
    }
    json_decref(answer);
    return status;
}

static int act_on_all(struct cli *cli, const struct action *action, const json_t *body)
{
    json_t *answer = NULL;
    const json_t *import;
    size_t i, count = 0;
    int status = cli_call(cli, "GET", NULL, &answer, "/imports");
    json_array_foreach(status == CLI_OK ? json_object_get(answer, "imports") : NULL, i, import)
    {
        if (strstr(action->states, cli_text(import, "state")) != NULL) {
            int one = act_on(cli, action, cli_text(import, "vm"), body);
            status = one != CLI_OK ? one : status;
            count++;
        }
    }
    if (status == CLI_OK && count == 0 && !cli->json) {
        (void)printf("no VM is ready for '%s'; see 'drover import status'\n", action->verb);
    }
    json_decref(answer);
    return status;
}

static int act(struct cli *cli, int argc, char **argv, const struct action *action, const char *allowed)
{
    struct words words = {0};
    uint64_t at_unix_ms = 0;
    json_t *body = json_object();
    int status = read_words(action->verb, argc, argv, allowed, &words);
    status = status != CLI_OK ? status : read_at(action->verb, words.at, &at_unix_ms);
    if (status == CLI_OK && (argc > optind) == words.all) {
        status = cli_usage(action->verb,
                           words.all ? "specify either VM names or --all" : "specify a VM; see 'drover import status'");
    }
    if (status == CLI_OK && words.login != NULL) {
        status = import_source_login("/", words.login, body);
        (void)json_object_del(body, "from");
    }
    if (at_unix_ms != 0) {
        (void)json_object_set_new(body, "at_unix_ms", json_integer((json_int_t)at_unix_ms));
    }
    if (status == CLI_OK && words.all) {
        status = act_on_all(cli, action, body);
    }
    for (int i = optind, last = status; last == CLI_OK && i < argc; i++) {
        int one = act_on(cli, action, argv[i], body);
        status = one != CLI_OK ? one : status;
    }
    json_decref(body);
    return status;
}

static int run_finish(struct cli *cli, int argc, char **argv)
{
    static const struct action action = {"import cutover", "POST", "/finish", "copying copied failed",
                                         "will be stopped at the source and started here; see 'drover import status'"};
    return act(cli, argc, argv, &action, "at all login");
}

static int run_undo(struct cli *cli, int argc, char **argv)
{
    static const struct action action = {"import rollback", "POST", "/undo", "here stopping last-copy fitting failed",
                                         "stays at its source"};
    return act(cli, argc, argv, &action, "all login");
}

static int run_cancel(struct cli *cli, int argc, char **argv)
{
    static const struct action action = {"import cancel", "DELETE", "", "",
                                         "is no longer being imported; the source VM is unchanged"};
    return act(cli, argc, argv, &action, "");
}

static int run_keep(struct cli *cli, int argc, char **argv)
{
    static const struct action action = {"import commit", "POST", "/keep", "here",
                                         "stays here; the import is complete, and the source password is discarded"};
    return act(cli, argc, argv, &action, "all");
}

static const struct cli_command commands[] = {
    {"list", run_list, "List the VMs at a source and what blocks their import",
     "usage: drover import list SOURCE [--limit SIZE] [--login FILE]\n"
     "\n" SOURCE_HELP "  --limit SIZE  Estimate copy times at this rate, such as 400Mbit/s or 50MB/s.\n"},
    {"start", run_start, "Start copying VMs while they run at the source",
     "usage: drover import start SOURCE VM... [--name NEW] [--at TIME] [--limit SIZE] [--login FILE]\n"
     "                           [--pool POOL]\n"
     "\n"
     "The VMs keep running at the source. Their copies are synced every night until you run\n"
     "`drover import cutover`. A container is imported at once from its vzdump archive, and stays stopped.\n"
     "\n" SOURCE_HELP "  --name NEW    Give the imported VM this name.\n"
     "  --pool POOL   Create the disks in this pool, instead of the default pool.\n"
     "  --at TIME     Start copying at this time, such as 22:00 or 'saturday 20:00'.\n"
     "  --limit SIZE  Limit each copy to this rate, such as 400Mbit/s or 50MB/s.\n"
     "\n"
     "example: drover import start esxi://10.0.0.5 web db1 --at 22:00\n"},
    {"status", run_status, "Show the progress of imports", "usage: drover import status [--json]\n"},
    {"cutover", run_finish, "Stop a VM at the source, sync it, and start it here",
     "usage: drover import cutover VM... | --all [--at TIME] [--login FILE]\n"
     "\n"
     "To retry a failed import, run this command again.\n"
     "\n"
     "  --at TIME     Schedule the cutover.\n"
     "  --login FILE  Use new credentials for the source.\n"
     "\n"
     "example: drover import cutover web --at 'saturday 20:00'\n"},
    {"rollback", run_undo, "Stop an imported VM and restart it at the source",
     "usage: drover import rollback VM... | --all [--login FILE]\n"
     "\n"
     "Data that the VM wrote in this cluster is not copied back. After the rollback, the imported VM is\n"
     "blocked from starting. Remove it with `drover import cancel`, or override the block with\n"
     "`drover vm start VM --anyway`.\n"},
    {"commit", run_keep, "Finalize an import, which rules out a rollback",
     "usage: drover import commit VM... | --all\n"},
    {"cancel", run_cancel, "Cancel an import, leaving the source VM unchanged", "usage: drover import cancel VM...\n"},
    {NULL, NULL, NULL, NULL},
};

const struct cli_noun *cli_import_noun(void)
{
    static const struct cli_noun noun = {"import", "VMware, Proxmox import", commands};
    return &noun;
}
