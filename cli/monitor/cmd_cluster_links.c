/* SPDX-License-Identifier: Apache-2.0 */
/* drover cluster links: who sees whom. */
#include <inttypes.h>
#include <string.h>

#include "cli/cluster/cmd_cluster.h"
#include "cli/core/cli.h"
#include "cli/core/table.h"

const char cli_cluster_links_help[] =
    "usage: drover cluster links [--json]\n"
    "\n"
    "Shows each pair of hosts on each network that they share. If a link is down or loses packets, the\n"
    "likely cause is printed below the table. The command works on any host, even without quorum, and\n"
    "shows that host's view.\n"
    "\n"
    "  LINK        up, cut (no connectivity) or unknown (neither host has reported for 20 seconds).\n"
    "  ROUND TRIP  Latency, including the time spent in the kernels of both hosts.\n"
    "  LOSS        Packet loss over the last five minutes.\n"
    "  SPEED       Link speed of the slower NIC.\n";

#define MIGRATION_NETWORK 3

static int cell_network(struct table *table, const json_t *link)
{
    uint64_t network = cli_number(link, "network");
    return network == MIGRATION_NETWORK ? table_cell(table, "migration") : table_cell(table, "%" PRIu64, network);
}

/* "0.21 ms" */
static int cell_round_trip(struct table *table, const json_t *link)
{
    uint64_t us = cli_number(link, "round_trip_us");
    return us == 0 ? table_cell(table, "-")
                   : table_cell(table, "%" PRIu64 ".%02" PRIu64 " ms", us / 1000, us % 1000 / 10);
}

static int cell_speed(struct table *table, const json_t *link)
{
    uint64_t mbits = cli_number(link, "mbits");
    return mbits == 0          ? table_cell(table, "-")
           : mbits % 1000 == 0 ? table_cell(table, "%" PRIu64 " Gbit/s", mbits / 1000)
                               : table_cell(table, "%" PRIu64 " Mbit/s", mbits);
}

static int cell_lost(struct table *table, const json_t *link)
{
    uint64_t permille = cli_number(link, "lost_permille");
    return strcmp(cli_text(link, "state"), "up") != 0
               ? table_cell(table, "-")
               : table_cell(table, "%" PRIu64 ".%" PRIu64 " %%", permille / 10, permille % 10);
}

static int print_links(const json_t *answer)
{
    static const char *const titles[] = {"HOSTS", "NETWORK", "LINK", "ROUND TRIP", "LOSS", "SPEED", NULL};
    size_t index;
    json_t *link, *cause;
    bool several = cli_number(answer, "networks") > 1;
    struct table *table = table_create(titles);
    int rv = table == NULL ? -1 : 0;
    json_array_foreach(json_object_get(answer, "links"), index, link)
    {
        const json_t *nodes = json_object_get(link, "nodes");
        rv = rv != 0 ? rv
                     : table_cell(table, "%s - %s", json_string_value(json_array_get(nodes, 0)),
                                  json_string_value(json_array_get(nodes, 1)));
        rv = rv != 0 ? rv : cell_network(table, link);
        rv = rv != 0 ? rv : table_cell(table, "%s", cli_text(link, "state"));
        rv = rv != 0 ? rv : cell_round_trip(table, link);
        rv = rv != 0 ? rv : cell_lost(table, link);
        rv = rv != 0 ? rv : cell_speed(table, link);
    }
    if (rv == 0) {
        table_print(table, stdout);
    }
    table_free(table);
    json_array_foreach(json_object_get(answer, "causes"), index, cause)
    {
        if (several) {
            (void)printf("network %" PRIu64 ": ", cli_number(cause, "network"));
        }
        (void)printf("%s\n", cli_text(cause, "text"));
    }
    return rv == 0 ? CLI_OK : cli_fail("out of memory");
}

int cli_cluster_links(struct cli *cli, int argc, char **argv)
{
    static const struct cli_show show = {"cluster links", "/cluster/links", print_links};
    return cli_show(cli, &show, argc, argv);
}
