/* SPDX-License-Identifier: Apache-2.0 */
/* drover check: the cluster, a host or a VM, judged as a monitoring plugin does it. */
#ifndef DROVER_CLI_MONITOR_CMD_CHECK_H
#define DROVER_CLI_MONITOR_CMD_CHECK_H

struct cli;

extern const char cmd_check_help[];
int cmd_check_run(struct cli *cli, int argc, char **argv);

/*
 * Runs the whole program, and turns an error message into the state UNKNOWN on stdout. A monitoring system ignores
 * stderr, and would take the usual exit statuses 1 and 2 for WARNING and CRITICAL.
 */
int cmd_check_wrap(int (*program)(int argc, char **argv), int argc, char **argv);

#endif
