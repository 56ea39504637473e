/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cluster/cmd_leave.h"

#include <stdio.h>

#include "cli/core/cli.h"
#include "cli/core/options.h"

enum { OPTION_FORCE = 1 };

const char cli_leave_help[] =
    "usage: drover cluster leave [--force]\n"
    "\n"
    "Discards this host's cluster state so that it can join another cluster, for example after running\n"
    "`drover cluster init` by mistake. The command is refused while the cluster has VMs or other members.\n"
    "To take a host out of such a cluster, use `drover cluster remove HOST`.\n"
    "\n"
    "  --force  Leave although other members remain, and power off the VMs on this host. Allowed only if\n"
    "           this host cannot reach the other members. They are not notified, so also run\n"
    "           `drover cluster remove HOST` on one of them.\n";

int cli_leave(struct cli *cli, int argc, char **argv)
{
    static const struct option options[] = {
        {"force", no_argument, NULL, OPTION_FORCE},
        {NULL, 0, NULL, 0},
    };
    int force = 0;
    int option;
    while ((option = options_next(argc, argv, ":", options, NULL)) != -1) {
        if (option != OPTION_FORCE) {
            return cli_bad_option("cluster leave", argv, option);
        }
        force = 1;
    }
    if (optind < argc) {
        return cli_usage("cluster leave", "unexpected argument %s", argv[optind]);
    }
    json_t *answer = NULL;
    int status = cli_call(cli, "POST", json_pack("{s:b}", "force", force), &answer,
                          "/cluster/leave");
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    } else if (status == CLI_OK) {
        (void)printf("this host is no longer in a cluster\n");
    }
    json_decref(answer);
    return status;
}
