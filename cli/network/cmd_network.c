/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/network/cmd_network.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/id.h"
#include "cli/core/cli.h"
#include "cli/core/options.h"
#include "cli/core/table.h"

#define VLAN_MAX      4094u
#define CHECK_WAIT_MS 60000u
#define POLL_MS       500u

/* ---- output ---- */

static size_t count_hosts(const json_t *network, const char *state)
{
    const json_t *hosts = json_object_get(network, "hosts");
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(hosts); i++) {
        count += strcmp(cli_text(json_array_get(hosts, i), "state"), state) == 0;
    }
    return count;
}

/* Returns their number. `out` may be NULL. */
static size_t print_problems(const json_t *network, FILE *out)
{
    const json_t *hosts = json_object_get(network, "hosts");
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(hosts); i++) {
        const json_t *problem = json_object_get(json_array_get(hosts, i), "problem");
        count += json_string_length(problem) > 0;
        if (json_string_length(problem) > 0 && out != NULL) {
            (void)fprintf(out, "problem: %s\n", json_string_value(problem));
        }
    }
    return count;
}

static const char *bridge_of(const json_t *network)
{
    return json_string_length(json_object_get(network, "bridge")) > 0 ? cli_text(network, "bridge") : "(default)";
}

static int finish_table(struct table *table, int rv)
{
    if (rv == 0) {
        table_print(table, stdout);
    }
    table_free(table);
    return rv == 0 ? CLI_OK : cli_fail("out of memory");
}

static int add_row(struct table *table, const json_t *network)
{
    uint64_t vlan = cli_number(network, "vlan");
    int rv = table_cell(table, "%s", cli_text(network, "name"));
    rv |= table_cell(table, "%s", bridge_of(network));
    rv |= vlan != 0 ? table_cell(table, "%" PRIu64, vlan) : table_cell(table, "-");
    if (count_hosts(network, "checking") > 0) {
        rv |= table_cell(table, "checking");
    } else if (count_hosts(network, "unchecked") > 0) {
        rv |= table_cell(table, "unchecked");
    } else {
        rv |= table_cell(table, "%zu of %zu connected", count_hosts(network, "connected"),
                         json_array_size(json_object_get(network, "hosts")));
    }
    rv |= table_cell(table, "%zu", json_array_size(json_object_get(network, "vms")));
    return rv | table_cell(table, "%s", cli_text(network, "description"));
}

static int print_list(const json_t *answer)
{
    static const char *const titles[] = {"NAME", "BRIDGE", "VLAN", "HOSTS", "VMS", "DESCRIPTION", NULL};
    const json_t *networks = json_object_get(answer, "networks");
    struct table *table = table_create(titles);
    int rv = table == NULL;
    for (size_t i = 0; rv == 0 && i < json_array_size(networks); i++) {
        rv = add_row(table, json_array_get(networks, i));
    }
    int status = finish_table(table, rv);
    for (size_t i = 0; i < json_array_size(networks); i++) {
        (void)print_problems(json_array_get(networks, i), stdout);
    }
    return status;
}

static void print_settings(const json_t *network)
{
    const json_t *vms = json_object_get(network, "vms");
    (void)printf("name         %s\ndescription  %s\nbridge       %s\n", cli_text(network, "name"),
                 cli_text(network, "description"), bridge_of(network));
    if (cli_number(network, "vlan") != 0) {
        (void)printf("VLAN         %" PRIu64 "\n", cli_number(network, "vlan"));
    }
    (void)printf("open to      administrators%s\ncheck        %s\nVMs         ",
                 json_is_true(json_object_get(network, "operators")) ? " and operators" : "",
                 json_is_true(json_object_get(network, "check")) ? "on" : "off");
    for (size_t i = 0; i < json_array_size(vms) && json_is_string(json_array_get(vms, i)); i++) {
        (void)printf(" %s", json_string_value(json_array_get(vms, i)));
    }
    (void)puts(json_array_size(vms) == 0 ? " -\n" : "\n");
}

static int print_network(const json_t *network)
{
    static const char *const titles[] = {"HOST", "BRIDGE", "UPLINK", "STATE", NULL};
    static const char *const fields[] = {"node", "bridge", "uplink", "state"};
    const json_t *hosts = json_object_get(network, "hosts");
    struct table *table = table_create(titles);
    int rv = table == NULL;
    for (size_t i = 0; i < json_array_size(hosts); i++) {
        for (size_t k = 0; rv == 0 && k < sizeof(fields) / sizeof(fields[0]); k++) {
            rv = table_cell(table, "%s", cli_text(json_array_get(hosts, i), fields[k]));
        }
    }
    print_settings(network);
    int status = finish_table(table, rv);
    (void)print_problems(network, stdout);
    return status;
}

static int print_added(const json_t *network)
{
    const char *name = cli_text(network, "name");
    (void)printf("network %s was added: test it with `drover network check %s`, and use it with `--net %s`\n", name,
                 name, name);
    (void)print_problems(network, stdout);
    return CLI_OK;
}

/* Takes `answer`. */
static int finish(const struct cli *cli, int status, json_t *answer, int (*print)(const json_t *answer))
{
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    } else if (status == CLI_OK) {
        status = print(answer);
    }
    json_decref(answer);
    return status;
}

/* ---- options ---- */

/* Each is named like its field in the API. */
static const struct option set_options[] = {
    {"name", required_argument, NULL, 'n'},
    {"bridge", required_argument, NULL, 'b'},
    {"description", required_argument, NULL, 'd'},
    {"vlan", required_argument, NULL, 'v'},
    {"operators", no_argument, NULL, 'o'},
    {"no-operators", no_argument, NULL, 'O'},
    {"check", no_argument, NULL, 'c'},
    {"no-check", no_argument, NULL, 'C'},
    {NULL, 0, NULL, 0},
};
static const struct option *const add_options = set_options + 1;
static const struct option no_options[] = {{NULL, 0, NULL, 0}};

/* "Office LAN" becomes office-lan, as in the web UI. The result is never longer. */
static const char *tidy(char *typed)
{
    char name[LIMIT_NAME_SIZE + 1];
    id_name_tidy(typed, name);
    return memcpy(typed, name, strlen(name) + 1);
}

static int take_option(const char *verb, const struct option *option, json_t *body)
{
    const char *field = option->name;
    uint64_t vlan = 0;
    json_t *value = NULL;
    if (option->has_arg == no_argument) {
        bool off = strncmp(field, "no-", strlen("no-")) == 0;
        field += off ? strlen("no-") : 0;
        value = json_boolean(!off);
    } else if (strcmp(field, "vlan") != 0) {
        value = json_string(strcmp(field, "name") == 0 ? tidy(optarg) : optarg);
    } else if (cli_parse_number(verb, "--vlan", optarg, 0, VLAN_MAX, &vlan) == CLI_OK) {
        value = json_integer((json_int_t)vlan);
    } else {
        return CLI_USAGE;
    }
    return json_object_set_new(body, field, value) == 0 ? CLI_OK : cli_usage(verb, "--%s is not valid UTF-8", field);
}

/* The network's name is then argv[optind]. */
static int parse(const char *verb, const struct option *known, int argc, char **argv, json_t *body)
{
    int index = 0;
    optind = 0;
    for (int option = 0; (option = options_next(argc, argv, ":", known, &index)) != -1;) {
        int status = option == '?' || option == ':' ? cli_bad_option(verb, argv, option)
                                                    : take_option(verb, &known[index], body);
        if (status != CLI_OK) {
            return status;
        }
    }
    if (argc - optind != 1 || !id_name_valid(tidy(argv[optind]))) {
        return cli_usage(verb, "specify the name of one network, in lowercase letters, digits and hyphens");
    }
    return CLI_OK;
}

/* ---- commands ---- */

static int run_list(struct cli *cli, int argc, char **argv)
{
    static const struct cli_show show = {"network list", "/networks", print_list};
    return cli_show(cli, &show, argc, argv);
}

static int run_show(struct cli *cli, int argc, char **argv)
{
    json_t *answer = NULL;
    int status = parse("network show", no_options, argc, argv, NULL);
    status = status != CLI_OK ? status : cli_call(cli, "GET", NULL, &answer, "/networks/%s", argv[optind]);
    return finish(cli, status, answer, print_network);
}

static int run_add(struct cli *cli, int argc, char **argv)
{
    json_t *body = json_object();
    json_t *answer = NULL;
    int status = parse("network add", add_options, argc, argv, body);
    if (status == CLI_OK) {
        (void)json_object_set_new(body, "name", json_string(argv[optind])); /* the API refuses a body without it */
        status = cli_call(cli, "POST", json_incref(body), &answer, "/networks");
    }
    json_decref(body);
    return finish(cli, status, answer, print_added);
}

static int run_set(struct cli *cli, int argc, char **argv)
{
    json_t *body = json_object();
    json_t *answer = NULL;
    int status = parse("network set", set_options, argc, argv, body);
    if (status == CLI_OK && json_object_size(body) == 0) {
        status = cli_usage("network set", "specify what to change, such as --vlan 30");
    }
    status = status != CLI_OK ? status : cli_call(cli, "PUT", json_incref(body), &answer, "/networks/%s", argv[optind]);
    json_decref(body);
    return finish(cli, status, answer, print_network);
}

static int run_rename(struct cli *cli, int argc, char **argv)
{
    json_t *answer = NULL;
    if (argc != 3 || !id_name_valid(tidy(argv[1])) || !id_name_valid(tidy(argv[2]))) {
        return cli_usage("network rename", "specify the network and a new name of letters, digits and hyphens");
    }
    int status = cli_call(cli, "PUT", json_pack("{s:s}", "name", argv[2]), &answer, "/networks/%s", argv[1]);
    return finish(cli, status, answer, print_network);
}

static int run_remove(struct cli *cli, int argc, char **argv)
{
    json_t *answer = NULL;
    int status = parse("network remove", no_options, argc, argv, NULL);
    status = status != CLI_OK ? status : cli_call(cli, "DELETE", NULL, &answer, "/networks/%s", argv[optind]);
    return finish(cli, status, answer, print_list);
}

struct findings {
    size_t problems, checking;
};

/* `answer` is one network, or the list. */
static struct findings count_findings(const json_t *answer)
{
    const json_t *networks = json_object_get(answer, "networks");
    struct findings findings = {print_problems(answer, NULL), count_hosts(answer, "checking")};
    for (size_t i = 0; i < json_array_size(networks); i++) {
        findings.problems += print_problems(json_array_get(networks, i), NULL);
        findings.checking += count_hosts(json_array_get(networks, i), "checking");
    }
    return findings;
}

static int run_check(struct cli *cli, int argc, char **argv)
{
    bool all = argc == 1;
    int status = all ? CLI_OK : parse("network check", no_options, argc, argv, NULL);
    uint64_t end_ms = clock_now_ms() + CHECK_WAIT_MS;
    struct findings findings = {0};
    json_t *answer = NULL;
    bool stale = false;
    for (bool again = status == CLI_OK; again;) {
        json_decref(answer);
        answer = NULL;
        status = cli_call(cli, "GET", NULL, &answer, "/networks%s%s", all ? "" : "/", all ? "" : argv[optind]);
        findings = count_findings(answer);
        stale = json_is_true(json_object_get(answer, "stale"));
        again = findings.checking > 0 && !stale && clock_now_ms() < end_ms && !cli_sleep_ms(POLL_MS);
    }
    status = finish(cli, status, answer, all ? print_list : print_network);
    (void)fflush(stdout);
    if (status == CLI_OK && findings.problems > 0) {
        return cli_fail("the check has found %zu %s", findings.problems,
                        findings.problems == 1 ? "problem" : "problems");
    }
    if (status == CLI_OK && (findings.checking > 0 || stale)) {
        return cli_fail("not all hosts have reported a current result: see `drover status` and `drover node log HOST`");
    }
    return status;
}

#define SETTINGS_HELP                                                                                                  \
    "  --vlan N            The VLAN ID, 1 to 4094. 0 (the default) is untagged, and passes the guest's own tags.\n"    \
    "  --bridge BRIDGE     The bridge on the hosts. With '' (the default), each host's default bridge.\n"              \
    "  --description TEXT  One line.\n"                                                                                \
    "  --operators, --no-operators\n"                                                                                  \
    "                      Whether operators may connect VMs to it (default: only administrators).\n"                  \
    "  --check, --no-check\n"                                                                                          \
    "                      Whether hosts probe it, and refuse migrations that would lose it (default: yes).\n"

static const struct cli_command commands[] = {
    {"list", run_list, "List the named networks", "usage: drover network list [--json]\n"},
    {"show", run_show, "Show a network's VMs, and its state on each host",
     "usage: drover network show NETWORK [--json]\n"
     "\n"
     "  STATE  connected, isolated (the host reaches no other), split (it reaches only some), no_bridge,\n"
     "         no_uplink, offline, checking, or unchecked (the check is off, or there is no other host).\n"},
    {"add", run_add, "Add a named network (port group)",
     "usage: drover network add NAME [OPTION]...\n"
     "\n" SETTINGS_HELP "\n"
     "examples:\n"
     "  drover network add office --vlan 20\n"
     "  drover vm set web --net office                  # adds a NIC\n"
     "  drover vm set web --net net0,office --restart   # connects the first NIC\n"},
    {"set", run_set, "Change or rename a network",
     "usage: drover network set NETWORK OPTION...\n"
     "\n"
     "The bridge and VLAN can change only while the VMs that name the network are stopped.\n"
     "\n"
     "  --name NAME         A new name.\n" SETTINGS_HELP},
    {"rename", run_rename, "Rename a network", "usage: drover network rename NETWORK NAME\n"},
    {"check", run_check, "Check that the switches carry the networks to all hosts",
     "usage: drover network check [NETWORK] [--json]\n"
     "\n"
     "Hosts probe each network continuously, and notice a change within about 20 seconds. This command waits\n"
     "for the first result of a new network, and exits with status 1 if a host has a problem.\n"},
    {"remove", run_remove, "Remove a network that no VM uses", "usage: drover network remove NETWORK\n"},
    {NULL, NULL, NULL, NULL},
};

const struct cli_noun *cli_network_noun(void)
{
    static const struct cli_noun noun = {"network", "Named networks", commands};
    return &noun;
}
