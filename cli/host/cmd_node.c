/* SPDX-License-Identifier: Apache-2.0 */
/* drover node: list, show, drain, undrain; cmd_node_fence.c has fence. */
#include <getopt.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/id.h"
#include "cli/core/cli.h"
#include "cli/core/client.h"
#include "cli/host/cmd_node.h"
#include "cli/core/state_names.h"
#include "cli/core/table.h"
#include "cli/monitor/cmd_log.h"
#include "cli/monitor/cmd_stats.h"
#include "cli/monitor/incidents.h"
#include "cli/update/pending_updates.h"

/* The state of a host that is not online does not show that it is drained. */
static const char *maintenance_note(const json_t *node)
{
    bool drained = json_is_true(json_object_get(node, "draining"));
    return drained && strcmp(cli_text(node, "state"), "up") != 0 ? ", Maintenance" : "";
}

static bool versions_differ(const json_t *nodes)
{
    for (size_t i = 1; i < json_array_size(nodes); i++) {
        if (strcmp(cli_text(json_array_get(nodes, 0), "version"), cli_text(json_array_get(nodes, i), "version")) != 0) {
            return true;
        }
    }
    return false;
}

static int cell_usage(struct table *table, const char *amount, const json_t *part, uint64_t whole)
{
    if (!json_is_number(part) || whole == 0) {
        return table_cell(table, "%s", amount);
    }
    double percent = 100 * json_number_value(part) / (double)whole;
    return table_cell(table, "%s (%.0f%% used)", amount, percent < 100 ? percent : 100);
}

static int table_nodes(const json_t *answer, const json_t *stats)
{
    bool mixed = versions_differ(json_object_get(answer, "nodes"));
    const char *const titles[] = {"NAME",     "STATE",   "LEADER",  "VMS",   "CPUS", "MEMORY", "ALLOCATED",
                                  "WATCHDOG", "ADDRESS", "UPDATES", "GRADE", mixed ? "VERSION" : NULL, NULL};
    struct table *table = table_create(titles);
    if (table == NULL) {
        return cli_fail("out of memory");
    }
    size_t index;
    json_t *node;
    int failed = 0;
    json_array_foreach(json_object_get(answer, "nodes"), index, node)
    {
        char used[CLI_SIZE_SIZE], memory[CLI_SIZE_SIZE], cpus[sizeof("18446744073709551615")];
        const json_t *load = json_object_get(json_object_get(stats, "nodes"), cli_text(node, "name"));
        (void)snprintf(cpus, sizeof(cpus), "%" PRIu64, cli_number(node, "cpus"));
        failed |= table_cell(table, "%s", cli_text(node, "name"));
        failed |= table_cell(table, "%s%s", state_name(STATE_OF_HOST, node), maintenance_note(node));
        failed |= table_cell(table, "%s",
                             json_is_true(json_object_get(node, "leader")) ? "yes" : "");
        failed |= table_cell(table, "%zu", json_array_size(json_object_get(node, "vms")));
        failed |= cell_usage(table, cpus, json_object_get(load, "cpu_percent"), 100 * cli_number(node, "cpus"));
        failed |= cell_usage(table, cli_size_field(node, "memory", memory), json_object_get(load, "memory_bytes"),
                             cli_number(load, "memory_total_bytes"));
        failed |= table_cell(table, "%s",
                             cli_size(cli_number(node, "memory_used_bytes"), used));
        failed |=
            cli_number(node, "watchdog_ms") == 0
                ? table_cell(table, "none")
                : table_cell(table, "%" PRIu64 " ms", cli_number(node, "watchdog_ms"));
        failed |= table_cell(table, "%s", cli_text(node, "address"));
        failed |= table_cell(table, "%s", pending_updates_summary(node, (char[PENDING_UPDATES_TEXT_SIZE]){0}));
        failed |= table_cell(table, "%s", cli_node_grade_summary(node));
        failed |= mixed ? table_cell(table, "%s", cli_text(node, "version")) : 0;
    }
    if (failed == 0) {
        table_print(table, stdout);
    }
    table_free(table);
    return failed == 0 ? CLI_OK : cli_fail("out of memory");
}

static int run_list(struct cli *cli, int argc, char **argv)
{
    json_auto_t *answer = NULL;
    json_auto_t *stats = NULL;
    if (argc > 1) {
        return cli_usage("node list", "unexpected argument %s", argv[1]);
    }
    incidents_warn(cli);
    int status = cli_call(cli, "GET", NULL, &answer, "/nodes");
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    } else if (status == CLI_OK) {
        (void)client_call(cli->client, "GET", "/stats", NULL, &stats, NULL, &(struct error){0}); /* the load is optional */
        status = table_nodes(answer, stats);
    }
    return status;
}

static void print_migration_networks(const json_t *node)
{
    size_t index;
    const json_t *network;
    json_array_foreach(json_object_get(node, "migration_networks"), index, network)
    {
        char speed[32] = "speed unknown";
        if (cli_number(network, "mbits") != 0) {
            (void)snprintf(speed, sizeof(speed), "%" PRIu64 " Mbit/s", cli_number(network, "mbits"));
        }
        (void)printf("%-9s %s (%s, %s)\n", index == 0 ? "networks" : "", cli_text(network, "address"),
                     cli_text(network, "kind"), speed);
    }
}

static void print_node(const json_t *node)
{
    char used[CLI_SIZE_SIZE], memory[CLI_SIZE_SIZE];
    (void)printf("name      %s (id %" PRIu64 ")%s\n", cli_text(node, "name"),
                 cli_number(node, "id"),
                 json_is_true(json_object_get(node, "witness")) ? ", witness" : "");
    (void)printf("state     %s%s%s\n", state_name(STATE_OF_HOST, node),
                 json_is_true(json_object_get(node, "leader")) ? ", leader" : "",
                 maintenance_note(node));
    const char *address2 = json_string_value(json_object_get(node, "address2"));
    (void)printf("address   %s, API %s%s%s\n", cli_text(node, "address"),
                 cli_text(node, "api_address"), address2 != NULL ? ", secondary " : "", address2 != NULL ? address2 : "");
    print_migration_networks(node);
    (void)printf("memory    %s, %s allocated to VMs\n",
                 cli_size_field(node, "memory", memory),
                 cli_size(cli_number(node, "memory_used_bytes"), used));
    (void)printf("CPUs      %" PRIu64 "\n", cli_number(node, "cpus"));
    if (cli_number(node, "watchdog_ms") == 0) {
        (void)printf("watchdog  not armed: automatic failover needs a tested fence agent\n");
    } else {
        (void)printf("watchdog  %" PRIu64 " ms (`drover node check` on that host names the device)\n",
                     cli_number(node, "watchdog_ms"));
    }
    cli_node_power_print(node);
    (void)printf("version   %s\n", cli_text(node, "version"));
    pending_updates_print(node);
    cli_node_grade_print(node, "");
    size_t index;
    const json_t *ailment;
    json_array_foreach(json_object_get(json_object_get(node, "health"), "ailments"), index, ailment)
    {
        (void)printf("%-9s %s %s%s (`drover node health`)\n", json_is_true(json_object_get(ailment, "urgent")) ? "urgent" :
            "warning",
                     cli_text(ailment, "part"), cli_text(ailment, "text"),
                     json_is_true(json_object_get(ailment, "acknowledged")) ? ", acknowledged" : "");
    }
    (void)printf("VMs      ");
    json_t *vm;
    json_array_foreach(json_object_get(node, "vms"), index, vm)
    {
        (void)printf(" %s", json_string_value(vm) != NULL ? json_string_value(vm) : "?");
    }
    (void)printf("\n");
    json_array_foreach(json_object_get(node, "remaining"), index, vm)
    {
        if (json_is_true(json_object_get(node, "draining")) && json_is_true(json_object_get(vm, "stuck"))) {
            (void)printf("blocked   %s cannot leave: %s\n", cli_text(vm, "vm"), cli_text(vm, "why"));
        }
    }
    const json_t *proof = json_object_get(node, "proof");
    const char *state = cli_text(node, "state");
    /* A host that is back keeps its last proof, which has no date. The events have that history. */
    if (json_is_object(proof) && (strcmp(state, "dead") == 0 || strcmp(state, "off") == 0)) {
        (void)printf("fenced    %s: %s (confirmed by %s)\n", cli_text(proof, "kind"),
                     cli_text(proof, "detail"), cli_text(proof, "judged_by"));
    }
}

static int fetch_node(struct cli *cli, const char *verb, int argc, char **argv,
                      const char *method, const char *action, json_t **ret_node)
{
    if (argc != 2 || !id_name_typed(argv[1])) {
        return cli_usage(verb, "specify one host (see `drover node list`)");
    }
    return cli_call(cli, method, NULL, ret_node, "/nodes/%s%s", argv[1], action);
}

int cli_node_show_answer(struct cli *cli, json_t *node)
{
    if (cli->json) {
        cli_print_json(node);
    } else {
        print_node(node);
    }
    json_decref(node);
    return CLI_OK;
}

static int run_show(struct cli *cli, int argc, char **argv)
{
    json_t *node = NULL;
    int status = fetch_node(cli, "node show", argc, argv, "GET", "", &node);
    return status != CLI_OK ? status : cli_node_show_answer(cli, node);
}

static const struct cli_command commands[] = {
    {"list", run_list, "List hosts",
     "usage: drover node list [--json]\n"
     "\n"
     "The percentages are the current usage of all of a host's CPUs and memory. See also `drover node stats`.\n"},
    {"fence-agent", cli_node_power, "Configure or test a host's fence agent (IPMI, Redfish)",
     cli_node_power_help},
    {"show", run_show, "Show a host's state and resources", "usage: drover node show HOST [--json]\n"},
    {"address", cli_node_address, "Tell this host the new address of another host", cli_node_address_help},
    {"address2", cli_node_address2, "Set this host's address on a redundant cluster network", cli_node_address2_help},
    {"bridge", cli_node_bridge, "Create a network bridge for VMs on this host", cli_node_bridge_help},
    {"check", cli_node_check, "Check that this server meets the host requirements", cli_node_check_help},
    {"health", cli_node_health, "Show hardware faults and warnings", cli_node_health_help},
    {"stats", cli_node_stats, "Show or compare the performance of hosts", cli_node_stats_help},
    {"log", cli_node_log, "Show Drover's log of a host", cli_node_log_help},
    {"maintenance", cli_node_maintenance, "Enter or exit maintenance mode", cli_node_maintenance_help},
    {"drain", cli_node_drain, "Migrate all VMs off a host, and place no new ones there",
     cli_node_drain_help},
    {"reboot", cli_node_reboot, "Reboot or power off a host after migrating its VMs", cli_node_reboot_help},
    {"shutdown", cli_node_shutdown, "Prepare a host for power-off by evacuating its VMs",
     cli_node_shutdown_help},
    {"undrain", cli_node_undrain, "Return a drained host to service",
     "usage: drover node undrain HOST [--no-return]\n"
     "\n"
     "Takes the host out of maintenance mode. The VMs that left the host migrate back.\n"
     "\n"
     "  --no-return  Leave those VMs where they are.\n"},
    {"fence", cli_node_fence, "Fence a failed host so that its VMs fail over", cli_node_fence_help},
    {NULL, NULL, NULL, NULL},
};

const struct cli_noun *cli_node_noun(void)
{
    static const struct cli_noun noun = {"node", "Hosts and maintenance", commands};
    return &noun;
}
