/* SPDX-License-Identifier: Apache-2.0 */
/* drover node address, drover node address2 */
#include <stdio.h>
#include <string.h>

#include "cli/core/client.h"
#include "cli/core/options.h"
#include "cli/host/cmd_node.h"

const char cli_node_address_help[] =
    "usage: drover node address HOST ADDRESS\n"
    "\n"
    "Use this command if `drover cluster status` shows that this host cannot reach HOST after an address\n"
    "change. The command works without quorum. It does not change the address that HOST uses; set that in\n"
    "/etc/drover/droverd.conf on HOST. Hosts on the same switch discover each other automatically.\n";

int cli_node_address(struct cli *cli, int argc, char **argv)
{
    static const struct option none[] = {{NULL, 0, NULL, 0}};
    int option = options_next(argc, argv, ":", none, NULL);
    if (option != -1) {
        return cli_bad_option("node address", argv, option);
    }
    if (argc - optind != 2) {
        return cli_usage("node address", "specify a host and its new address");
    }
    json_t *answer = NULL;
    int status = cli_call(cli, "POST", json_pack("{s:s}", "address", argv[optind + 1]), &answer, "/nodes/%s/address",
                          argv[optind]);
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    } else if (status == CLI_OK) {
        (void)printf("now contacting %s at %s\n", cli_text(answer, "name"), cli_text(answer, "address"));
    }
    json_decref(answer);
    return status;
}

const char cli_node_address2_help[] =
    "usage: drover node address2 IP|none\n"
    "\n"
    "Sets a second address for cluster traffic, on a different NIC and switch. If one network fails, the\n"
    "cluster uses the other. Run the command on every host. Running VMs are not affected.\n"
    "\n"
    "example: drover node address2 10.9.0.1\n";

int cli_node_address2(struct cli *cli, int argc, char **argv)
{
    static const struct option none[] = {{NULL, 0, NULL, 0}};
    int option = options_next(argc, argv, ":", none, NULL);
    if (option != -1) {
        return cli_bad_option("node address2", argv, option);
    }
    if (argc - optind != 1) {
        return cli_usage("node address2", "specify an IP address of this host, or 'none'");
    }
    const char *ip = strcmp(argv[optind], "none") == 0 ? "" : argv[optind];
    json_t *answer = NULL;
    int status = cli_call(cli, "PUT", json_pack("{s:s}", "address2", ip), &answer, "/address2");
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    } else if (status == CLI_OK) {
        (void)printf("secondary address of this host: %s\n", argv[optind]);
    }
    json_decref(answer);
    return status;
}
