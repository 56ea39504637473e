/* SPDX-License-Identifier: Apache-2.0 */
/* drover standby: the same VMs at a second site. */
#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/core/cli.h"
#include "cli/core/options.h"
#include "cli/standby/standby.h"

#define LOOK_MS 1000u

int standby_read_words(const char *verb, const char *allowed, int argc, char **argv, struct standby_words *ret_words)
{
    struct standby_words *w = ret_words;
    const struct {
        const char *name, **text;
        bool *flag;
    } rows[] = {{"name", &w->name, NULL},
                {"at", &w->at, NULL},
                {"as", &w->as, NULL},
                {"to", &w->to, NULL},
                {"address", &w->address, NULL},
                {"port", &w->port, NULL},
                {"key", &w->key, NULL},
                {"every", &w->every, NULL},
                {"limit", &w->limit, NULL},
                {"day", &w->day, NULL},
                {"limit-night", &w->limit_night, NULL},
                {"networks", &w->networks, NULL},
                {"confirm-off", &w->confirm_off, NULL},
                {"all", NULL, &w->all},
                {"yes", NULL, &w->yes},
                {"anyway", NULL, &w->anyway},
                {"stopped", NULL, &w->stopped},
                {"new", NULL, &w->fresh},
                {"unencrypted", NULL, &w->plain},
                {"take-new", NULL, &w->take_new},
                {"no-take-new", NULL, &w->no_take_new},
                {"moves", NULL, &w->moves},
                {"no-moves", NULL, &w->no_moves},
                {"no-wait", NULL, &w->no_wait}};
    struct option known[sizeof(rows) / sizeof(rows[0]) + 1] = {{0}};
    size_t count = 0;
    int option;
    *ret_words = (struct standby_words){.verb = verb};
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        char word[32];
        (void)snprintf(word, sizeof(word), " %s ", rows[i].name);
        if (strstr(allowed, word) != NULL) {
            known[count++] =
                (struct option){rows[i].name, rows[i].text != NULL ? required_argument : no_argument, NULL, (int)i + 1};
        }
    }
    while ((option = options_next_of(argc, argv, ":", known, NULL, "networks")) != -1) {
        if (option == '?' || option == ':') {
            return cli_bad_option(verb, argv, option);
        }
        if (rows[option - 1].text == &w->networks) {
            size_t used = strlen(w->network_list), left = sizeof(w->network_list) - used;
            if ((size_t)snprintf(w->network_list + used, left, "%s%s", used > 0 ? "," : "", optarg) >= left) {
                return cli_usage(verb, "--networks is too long; map fewer networks");
            }
            w->networks = w->network_list;
        } else if (rows[option - 1].text != NULL) {
            *rows[option - 1].text = optarg;
        } else if (rows[option - 1].flag != NULL) {
            *rows[option - 1].flag = true;
        }
    }
    ret_words->rest = argv + optind;
    ret_words->count = argc - optind;
    return CLI_OK;
}

int standby_confirm(const struct standby_words *words)
{
    char line[16] = "";
    (void)fflush(stdout);
    if (words->yes) {
        return CLI_OK;
    }
    if (isatty(STDIN_FILENO) != 1) {
        return cli_usage(words->verb, "cannot ask for confirmation without a terminal; add --yes to proceed");
    }
    (void)fputs("Continue? Type yes: ", stderr);
    if (fgets(line, sizeof(line), stdin) == NULL) {
        (void)fputc('\n', stderr);
    }
    line[strcspn(line, "\r\n")] = '\0';
    return strcasecmp(line, "yes") == 0 ? CLI_OK : cli_fail("not confirmed: nothing was done");
}

const char *standby_path(const json_t *standby, char ret_text[STANDBY_TEXT_SIZE])
{
    (void)snprintf(ret_text, STANDBY_TEXT_SIZE, "%.63s.%.16s", cli_text(standby, "site"), cli_text(standby, "key"));
    return ret_text;
}

int standby_look(struct cli *cli, const char *typed, json_t **ret_standby)
{
    char name[STANDBY_TEXT_SIZE];
    (void)snprintf(name, sizeof(name), "%s", typed);
    for (char *at = name; *at != '\0'; at++) {
        *at = (char)(*at == '/' ? '.' : tolower((unsigned char)*at));
    }
    if (name[0] == '\0' || name[0] == '.' || strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-.") != strlen(name)) {
        return cli_fail("no such replicated VM; see 'drover standby list'");
    }
    return cli_call(cli, "GET", NULL, ret_standby, "/standby/vms/%s", name);
}

/* ---- one word about one VM --------------------------------------------------------------- */

/* What an order waits for. True: it is over, and `*ret_status` says how. */
typedef bool (*standby_over)(const json_t *standby, const json_t *before, int *ret_status);

struct order {
    const char *verb, *method, *action, *allowed;
    const char *question; /* with the VM's name; NULL: none */
    const char *done;     /* the same */
    standby_over over;    /* NULL: at once */
};

static int await(struct cli *cli, const struct order *order, const json_t *before, json_t **standby)
{
    char path[STANDBY_TEXT_SIZE];
    int status = CLI_OK;
    while (status == CLI_OK && !order->over(*standby, before, &status)) {
        json_t *list = NULL;
        (void)cli_sleep_ms(LOOK_MS);
        json_decref(*standby);
        *standby = NULL;
        status = standby_look(cli, standby_path(before, path), standby);
        status = status != CLI_OK || !json_is_true(json_object_get(*standby, "asked"))
                     ? status
                     : cli_call(cli, "GET", NULL, &list, "/standby");
        if (list != NULL &&
            strcmp(cli_text(standby_site_of(list, cli_text(before, "site")), "state"), "answers") != 0) {
            status =
                cli_fail("site '%s' is unreachable; replication resumes when it responds", cli_text(before, "site"));
        }
        json_decref(list);
    }
    return status;
}

static void say(const char *text, const json_t *standby)
{
    const char *name = strstr(text, "NAME");
    (void)printf("%.*s%s%s\n", (int)(name - text), text, cli_text(standby, "name"), name + strlen("NAME"));
}

/* Those that were typed; with --all, those that the other site sends. */
static int list_names(struct cli *cli, const struct standby_words *words, json_t *names)
{
    json_t *list = NULL, *entry;
    char path[STANDBY_TEXT_SIZE];
    size_t i;
    if (words->all == (words->count > 0)) {
        return cli_usage(words->verb, words->all ? "specify either VM names or --all" : "specify a VM");
    }
    for (int k = 0; k < words->count; k++) {
        json_t *name = json_string(words->rest[k]);
        (void)json_array_append_new(names, name != NULL ? name : json_string("?")); /* it was no UTF-8 */
    }
    int status = words->all ? cli_call(cli, "GET", NULL, &list, "/standby") : CLI_OK;
    json_array_foreach(json_object_get(list, "vms"), i, entry)
    {
        const char *state = cli_text(entry, "state");
        if (!json_is_true(json_object_get(entry, "here")) && strcmp(state, "gone") != 0 &&
            strcmp(state, "nowhere") != 0 && strcmp(state, "removing") != 0) {
            (void)json_array_append_new(names, json_string(standby_path(entry, path)));
        }
    }
    json_decref(list);
    return status == CLI_OK && json_array_size(names) == 0
               ? cli_fail("no site replicates VMs to this cluster; run the command at the DR site")
               : status;
}

static int run_order(struct cli *cli, const struct order *order, int argc, char **argv)
{
    struct standby_words words;
    json_t *names = json_array();
    int status = standby_read_words(order->verb, order->allowed, argc, argv, &words);
    status = status != CLI_OK ? status : list_names(cli, &words, names);
    for (size_t i = 0; status == CLI_OK && i < json_array_size(names); i++) {
        char path[STANDBY_TEXT_SIZE];
        json_t *before = NULL, *standby = NULL;
        status = standby_look(cli, json_string_value(json_array_get(names, i)), &before);
        if (status == CLI_OK && order->question != NULL && !words.yes) {
            say(order->question, before);
            status = standby_confirm(&words);
        }
        status = status != CLI_OK ? status
                                  : cli_call(cli, order->method, NULL, &standby, "/standby/vms/%s%s",
                                             standby_path(before, path), order->action);
        if (status == CLI_OK && order->over != NULL && !words.no_wait && !cli->json && !cli->quiet) {
            (void)fprintf(stderr, "waiting for VM '%s' ...\n", cli_text(before, "name"));
        }
        status =
            status != CLI_OK || order->over == NULL || words.no_wait ? status : await(cli, order, before, &standby);
        if (status == CLI_OK && cli->json) {
            cli_print_json(standby);
        } else if (status == CLI_OK) {
            say(words.no_wait ? "started for VM 'NAME'; see 'drover standby list'" : order->done, before);
            (void)fflush(stdout);
        }
        json_decref(before);
        json_decref(standby);
    }
    json_decref(names);
    return status;
}

static bool has_come(const json_t *standby, const json_t *before, int *ret_status)
{
    bool waits = json_is_true(json_object_get(standby, "asked")) || json_is_true(json_object_get(standby, "sending"));
    const char *why = cli_text(standby, "reason"), *state = cli_text(standby, "state");
    if (waits && (strcmp(state, "gone") == 0 || strcmp(state, "nowhere") == 0)) {
        *ret_status =
            cli_fail("site '%s' no longer replicates VM '%s'", cli_text(before, "site"), cli_text(before, "name"));
    } else if (waits && strcmp(why, "-") != 0 && !cli_is_kind(standby, "reason", "interrupted")) {
        *ret_status = cli_fail("replication of VM '%s' failed and will be retried: %s", cli_text(before, "name"), why);
    }
    return !waits || *ret_status != CLI_OK;
}

static bool is_tested(const json_t *standby, const json_t *before, int *ret_status)
{
    const json_t *test = json_object_get(standby, "test");
    bool runs = strcmp(cli_text(test, "state"), "running") == 0;
    if (!runs && strcmp(cli_text(test, "state"), "done") != 0) {
        *ret_status =
            cli_fail("the boot test of VM '%s' failed: %s", cli_text(before, "name"), cli_text(test, "reason"));
    }
    return !runs;
}

#define ORDER(name, verb, ...)                                                                                         \
    static int run_##name(struct cli *cli, int argc, char **argv)                                                      \
    {                                                                                                                  \
        static const struct order order = {"standby " verb, __VA_ARGS__};                                              \
        return run_order(cli, &order, argc, argv);                                                                     \
    }
ORDER(now, "sync", "POST", "/now", " all no-wait ", NULL, "VM 'NAME' has a current recovery point here", has_come)
ORDER(test, "test", "POST", "/test", " all no-wait ", NULL, "the boot test of VM 'NAME' passed", is_tested)
ORDER(stay, "cancel-switchover", "POST", "/stay", "", NULL, "VM 'NAME' stays at this site", NULL)
ORDER(follow, "resolve", "POST", "/follow", "", NULL,
      "VM 'NAME' now belongs to the other site; its local changes are kept as a snapshot", NULL)
ORDER(release, "release", "POST", "/release", "", NULL, "the recovery points of VM 'NAME' expire normally again", NULL)
ORDER(forget, "forget", "DELETE", "", " yes ", "All recovery points of VM 'NAME' will be deleted permanently.",
      "the recovery points of VM 'NAME' are deleted", NULL)

#define NAME_HELP "Specify a VM by name, or as SITE/NAME if the name exists at two sites.\n"
#define AT_HELP                                                                                                        \
    "  --at TIME     Use the last recovery point before TIME, such as\n"                                               \
    "                13:00, 'friday 18:00' or '2026-12-20 14:00'.\n"

static const struct cli_command commands[] = {
    {"token", standby_token, "Create the token for a DR site (at the primary site)",
     "usage: drover standby token [--name SITE] [--address HOST[:PORT],...] [--port N] [--new]\n"
     "\n"
     "Prints the same token each time. The token grants read access to all VMs, so protect it like a\n"
     "password.\n"
     "\n"
     "  --name SITE     The name by which this cluster refers to the DR site (default: second-site).\n"
     "  --address HOST  The address at which the DR site reaches this site, such as that of a router that\n"
     "                  forwards the port (default: the hosts' addresses).\n"
     "  --port N        The replication port on all hosts (default: 7402).\n"
     "  --new           Create a new token and revoke the previous one.\n"
     "\n"
     "example: drover standby token --name cellar --address office.example.org\n"},
    {"connect", standby_from, "Start replicating from a primary site (at the DR site)",
     "usage: drover standby connect TOKEN --name SITE [--address HOST[:PORT],...] [--limit SIZE]\n"
     "                              [--key FILE | --unencrypted] [--no-wait]\n"
     "\n"
     "TOKEN is the output of `drover standby token` at the primary site, a file that contains it, or - for\n"
     "stdin. Before it connects, the command encrypts this cluster's storage and prints the storage key.\n"
     "If SITE is already connected, the command replaces its token and keeps its recovery points.\n"
     "\n"
     "  --name SITE     The name by which this cluster refers to the primary site.\n"
     "  --address HOST  Use this address instead of those in the token.\n"
     "  --limit SIZE    Limit the bandwidth at all hours, such as 2M (bytes per second) or 20Mbit.\n"
     "  --key FILE      Use this storage key instead of generating one.\n"
     "  --unencrypted   Do not encrypt the storage.\n"
     "  --no-wait       Do not wait until the primary site responds.\n"
     "\n"
     "example: drover standby connect drover-standby1-... --name office\n"},
    {"list", standby_list, "List replicated VMs and their lag", "usage: drover standby list [--json]\n"},
    {"show", standby_show, "List the recovery points of a VM", "usage: drover standby show VM [--json]\n\n" NAME_HELP},
    {"set", standby_set, "Set the interval, bandwidth limits and network mapping",
     "usage: drover standby set [SITE] [--every TIME] [--limit SIZE] [--limit-night SIZE] [--day 7-19]\n"
     "                          [--networks PAIRS] [--address HOST[:PORT],...] [--name NEW]\n"
     "                          [--moves | --no-moves] [--take-new | --no-take-new]\n"
     "\n"
     "  --every TIME        The replication interval, which sets the RPO: 1m to 24h (default: 15m).\n"
     "  --limit SIZE        The daytime bandwidth limit, such as 2M (bytes per second), 20Mbit or none.\n"
     "  --limit-night SIZE  The bandwidth limit at night.\n"
     "  --day FROM-TO       The hours that count as daytime (default: 7-19).\n"
     "  --networks PAIRS    Map remote VLANs and bridges to local ones, such as 10=110,br1=br0; none\n"
     "                      removes the mapping.\n"
     "  --address HOST      The new address of the primary site.\n"
     "  --name NEW          Change the name by which this cluster refers to the other site.\n"
     "  --no-moves          Refuse switchovers from the other site, so that only this cluster's users can\n"
     "                      start VMs here. --moves allows switchovers again.\n"
     "  --take-new          Allow the failback of VMs that this cluster has no record of. Use this option\n"
     "                      at a primary site that you have rebuilt; --no-take-new undoes it.\n"
     "\n"
     "example: drover standby set office --every 5m --limit 20Mbit\n"},
    {"sync", run_now, "Create a recovery point now",
     "usage: drover standby sync VM... | --all [--no-wait]\n"
     "\n" NAME_HELP},
    {"inspect", standby_try, "Start an isolated VM from a recovery point",
     "usage: drover standby inspect VM [--at TIME] [--as NAME] [--no-wait]\n"
     "\n"
     "Creates a separate VM that has no network. Its name is VM-try, unless you choose another with --as.\n"
     "View the VM with `drover vm screen`. Remove it with `drover vm kill VM-try` and\n"
     "`drover vm delete VM-try --disks`.\n" NAME_HELP "\n" AT_HELP},
    {"test", run_test, "Test that the latest recovery point boots",
     "usage: drover standby test VM... | --all [--no-wait]\n\n" NAME_HELP},
    {"failover", standby_start, "Fail over VMs from a lost site",
     "usage: drover standby failover VM... | --all [SITE] [--at TIME] [--as NAME] [--stopped] [--anyway]\n"
     "                               [--yes] [--no-wait]\n"
     "\n"
     "Data written after the recovery point is lost. The command shows the age of the recovery point, and\n"
     "asks for confirmation. If the other site still works, run `drover standby switchover` there instead.\n" NAME_HELP
     "\n"
     "  --all         Fail over all VMs in their start order. Stopped VMs stay stopped. VMs that were\n"
     "                deleted at the other site are included only with --at.\n" AT_HELP
     "  --as NAME     Give the VM this name at this site.\n"
     "  --stopped     Take over the VM without starting it.\n"
     "  --anyway      Proceed although the other site responds, for example after an attack.\n"
     "  --yes         Do not ask for confirmation. --confirm-off SITE has the same effect.\n"
     "\n"
     "example: drover standby failover --all --at 13:00\n"},
    {"switchover", standby_move, "Switch VMs over to the other site without data loss",
     "usage: drover standby switchover VM... | --all [--to SITE] [--no-wait]\n"
     "\n"
     "Run this command at the site where the VM is active, for a planned move or a failback. The VM keeps\n"
     "running while most data is sent; it is then shut down and started at the other site.\n"
     "`drover standby cancel-switchover VM` cancels the switchover.\n"
     "\n"
     "example: drover standby switchover web --to cellar\n"},
    {"cancel-switchover", run_stay, "Cancel a switchover", "usage: drover standby cancel-switchover VM...\n"},
    {"resolve", run_follow, "Resolve a split brain in favor of the other site",
     "usage: drover standby resolve VM...\n"
     "\n"
     "If a VM was started at both sites, choose the site that should give it up. At that site, shut down\n"
     "the VM and run this command. The data that the VM wrote at that site is kept as a snapshot.\n"},
    {"release", run_release, "Release recovery points held after suspected ransomware",
     "usage: drover standby release VM...\n\n" NAME_HELP},
    {"seed-export", standby_save, "Export seed data to a portable disk (at the primary site)",
     "usage: drover standby seed-export DIRECTORY\n"
     "\n"
     "Run this command as root on the host where the portable disk is mounted. The data can be read only\n"
     "with the token from `drover standby token`. If the export is interrupted, run the command again to\n"
     "resume.\n"},
    {"seed-import", standby_load, "Import seed data from a portable disk (at the DR site)",
     "usage: drover standby seed-import DIRECTORY [SITE]\n"
     "\n"
     "Run this command on the host where the portable disk is mounted, after `drover standby connect`.\n"
     "Later changes are replicated over the WAN link.\n"},
    {"forget", run_forget, "Delete the recovery points of a VM that no longer exists",
     "usage: drover standby forget VM... [--yes]\n"
     "\n"
     "Requires root on a host. " NAME_HELP},
    {"disconnect", standby_end, "Disconnect a site and delete its recovery points here",
     "usage: drover standby disconnect SITE [--yes]\n"},
    {NULL, NULL, NULL, NULL},
};

const struct cli_noun *cli_standby_noun(void)
{
    static const struct cli_noun noun = {"standby", "Disaster recovery (DR)", commands};
    return &noun;
}
