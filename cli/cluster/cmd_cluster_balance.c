/* SPDX-License-Identifier: Apache-2.0 */
/* drover cluster balance: the load of each host, and what the cluster would move. */
#include <ctype.h>
#include <getopt.h>
#include <inttypes.h>
#include <string.h>

#include "cli/cluster/cmd_cluster.h"
#include "cli/core/cli.h"
#include "cli/core/options.h"
#include "cli/core/table.h"

#define VERB "cluster balance"

const char cli_cluster_balance_help[] =
    "usage: drover cluster balance [--now | --cancel | --mode auto|suggest|on|off] [--json]\n"
    "\n"
    "Shows the load of each host and the next migration that load balancing (DRS) plans. A newly joined\n"
    "host receives its share of disks and VMs at night.\n"
    "\n"
    "  --now        Rebalance now, one migration at a time. The migrations run in the background.\n"
    "  --cancel     Stop the rebalancing that --now started. A migration in progress completes.\n"
    "  --mode MODE  Choose what the cluster moves automatically:\n"
    "               auto     Migrate VMs off overloaded hosts, and move disks and VMs to new hosts.\n"
    "                        This is the default.\n"
    "               on       As auto, and also even out the hosts' memory use and daily CPU average.\n"
    "               suggest  Move disks and VMs to new hosts. Only show the migrations for load.\n"
    "                        VMs still leave failing hosts, and migrate for affinity rules.\n"
    "               off      Move nothing, not even off failing hosts and lost uplinks.\n"
    "\n"
    "  DISKS     Provisioned disk size, relative to the host's storage.\n"
    "  MEMORY    Memory allocated to VMs.\n"
    "  SPARE     Memory left for new VMs, after subtracting the host's reserve and each VM's overhead.\n"
    "  CPU       Average CPU use of the VMs over the last day.\n"
    "  PRESSURE  Share of the time in which VMs wait for CPU, memory and disk I/O.\n";

const char *cli_cluster_balance_effect(const char *mode)
{
    static const struct {
        const char *mode, *effect;
    } effects[] = {
        {"auto", "VMs leave overloaded hosts"},
        {"on", "VMs leave overloaded hosts, and the load is also evened out"},
        {"suggest", "migrations for load are only recommended; failing-hosts and affinity rules still migrate VMs"},
        {"off", "no VM leaves a failing or overloaded host or a lost uplink, or migrates for an affinity rule"}};
    for (size_t i = 0; i < sizeof(effects) / sizeof(effects[0]); i++) {
        if (strcmp(mode, effects[i].mode) == 0) {
            return effects[i].effect;
        }
    }
    return "see `drover cluster balance --help`";
}

static int add_row(struct table *table, const json_t *node)
{
    const json_t *pressure = json_object_get(node, "pressure_percent");
    char spare[CLI_SIZE_SIZE];
    int rv =
        table_cell(table, "%s%s", cli_text(node, "node"), json_is_true(json_object_get(node, "new")) ? " (new)" : "");
    rv = rv != 0 ? rv : table_cell(table, "%" PRIu64 " %%", cli_number(node, "room_percent"));
    rv = rv != 0 ? rv : table_cell(table, "%" PRIu64 " %%", cli_number(node, "memory_percent"));
    rv = rv != 0 ? rv
                 : table_cell(table, "%s",
                              json_object_get(node, "memory_spare_bytes") != NULL
                                  ? cli_size(cli_number(node, "memory_spare_bytes"), spare)
                                  : "-");
    rv = rv != 0 ? rv : table_cell(table, "%" PRIu64 " %%", cli_number(node, "cpu_percent"));
    if (rv != 0 || !json_is_object(pressure)) {
        return rv != 0 ? rv : table_cell(table, "-");
    }
    return table_cell(table, "CPU %" PRIu64 " %%, memory %" PRIu64 " %%, I/O %" PRIu64 " %%",
                      cli_number(pressure, "cpu"), cli_number(pressure, "memory"), cli_number(pressure, "io"));
}

static int print_shares(const json_t *nodes)
{
    static const char *const titles[] = {"HOST", "DISKS", "MEMORY", "SPARE", "CPU", "PRESSURE", NULL};
    struct table *table = table_create(titles);
    int rv = table == NULL ? -1 : 0;
    for (size_t i = 0; rv == 0 && i < json_array_size(nodes); i++) {
        rv = add_row(table, json_array_get(nodes, i));
    }
    if (rv == 0) {
        table_print(table, stdout);
    }
    table_free(table);
    return rv;
}

static void print_overloaded(const json_t *nodes)
{
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);
        const char *resource = json_string_value(json_object_get(node, "overloaded"));
        if (resource == NULL) {
            continue;
        }
        (void)printf("host   %s is overloaded (%s)", cli_text(node, "node"),
                     strcmp(resource, "cpu") == 0  ? "CPU"
                     : strcmp(resource, "io") == 0 ? "disk I/O"
                                                   : resource);
        if (strcmp(resource, "cpu") == 0 && cli_number(node, "cpu_busy_percent") != 0) {
            (void)printf(": its CPUs are %" PRIu64 " %% busy now", cli_number(node, "cpu_busy_percent"));
        }
        (void)printf("%s\n",
                     json_is_true(json_object_get(node, "stuck")) ? ", and no permitted migration would help" : "");
    }
}

static int print_balance(const json_t *answer)
{
    const json_t *next = json_object_get(answer, "next"), *relief = json_object_get(answer, "relief");
    bool waits = json_is_string(json_object_get(answer, "waits"));
    if (print_shares(json_object_get(answer, "nodes")) != 0) {
        return cli_fail("out of memory");
    }
    (void)printf("\nmode   %s: %s%s\n", cli_text(answer, "mode"), cli_cluster_balance_effect(cli_text(answer, "mode")),
                 json_is_true(json_object_get(answer, "now")) ? "; rebalancing requested with --now" : "");
    print_overloaded(json_object_get(answer, "nodes"));
    if (json_is_object(next)) {
        (void)printf(strcmp(cli_text(next, "what"), "vm") == 0
                         ? "next   VM '%s' migrates from %s to %s\n"
                         : "next   the disk replicas of VM '%s' move from %s to %s\n",
                     cli_text(next, "vm"), cli_text(next, "from"), cli_text(next, "to"));
    } else if (!waits) {
        (void)printf("next   nothing: no migration would improve the balance\n");
    }
    for (size_t i = 1; i < json_array_size(relief); i++) { /* the first one is `next` */
        const json_t *move = json_array_get(relief, i);
        (void)printf("then   VM '%s' migrates from %s to %s\n", cli_text(move, "vm"), cli_text(move, "from"),
                     cli_text(move, "to"));
    }
    if (cli_number(answer, "violated_rules") != 0 && strcmp(cli_text(answer, "mode"), "off") != 0) {
        (void)printf("rules  %" PRIu64
                     " violated (`drover cluster status`): VMs migrate within a minute if a host is suitable\n",
                     cli_number(answer, "violated_rules"));
    }
    if (waits) {
        (void)printf("status %s\n", cli_text(answer, "waits"));
    }
    return CLI_OK;
}

/* What is sent; NULL: it is only shown. */
static int read_words(int argc, char **argv, json_t **ret_body)
{
    static const struct option options[] = {{"now", no_argument, NULL, 'n'},
                                            {"cancel", no_argument, NULL, 'c'},
                                            {"mode", required_argument, NULL, 'm'},
                                            {NULL, 0, NULL, 0}};
    int option, given = 0;
    char *mode = NULL;
    while ((option = options_next(argc, argv, ":", options, NULL)) != -1) {
        if (option == '?' || option == ':') {
            return cli_bad_option(VERB, argv, option);
        }
        if (given != 0) {
            return cli_usage(VERB, "specify only one of --now, --cancel and --mode");
        }
        given = option;
        mode = option == 'm' ? optarg : NULL;
    }
    if (optind < argc) {
        return cli_usage(VERB, "unexpected argument %s; use --now, --cancel or --mode auto|suggest|on|off",
                         argv[optind]);
    }
    for (char *at = mode; at != NULL && *at != '\0'; at++) {
        *at = (char)tolower((unsigned char)*at);
    }
    if (mode != NULL && strcmp(mode, "auto") != 0 && strcmp(mode, "suggest") != 0 && strcmp(mode, "on") != 0 &&
        strcmp(mode, "off") != 0) {
        return cli_usage(VERB, "--mode must be auto, suggest, on or off, not %s", mode);
    }
    *ret_body = given == 0     ? NULL
                : mode != NULL ? json_pack("{s:s}", "mode", mode)
                               : json_pack("{s:b}", "now", given == 'n');
    return given != 0 && *ret_body == NULL ? cli_fail("out of memory") : CLI_OK;
}

int cli_cluster_balance(struct cli *cli, int argc, char **argv)
{
    json_t *body = NULL, *answer = NULL;
    int status = read_words(argc, argv, &body);
    status = status != CLI_OK ? status : cli_call(cli, body != NULL ? "PUT" : "GET", body, &answer, "/cluster/balance");
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    } else if (status == CLI_OK) {
        status = print_balance(answer);
    }
    json_decref(answer);
    return status;
}
