/* SPDX-License-Identifier: Apache-2.0 */
/* drover vm stats, drover node stats: the performance graphs as tables. */
#ifndef DROVER_CLI_MONITOR_CMD_STATS_H
#define DROVER_CLI_MONITOR_CMD_STATS_H

struct cli;

int cli_vm_stats(struct cli *cli, int argc, char **argv);
extern const char cli_vm_stats_help[];
int cli_node_stats(struct cli *cli, int argc, char **argv);
extern const char cli_node_stats_help[];

#endif
