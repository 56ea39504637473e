/* SPDX-License-Identifier: Apache-2.0 */
/* drover node reboot: any host, from wherever somebody types. */
#include <stdio.h>

#include "base/id.h"
#include "cli/core/cli.h"
#include "cli/core/options.h"
#include "cli/host/cmd_node.h"
#include "cli/host/ha_preview.h"

const char cli_node_reboot_help[] =
    "usage: drover node reboot HOST [--off] [--lose-majority] [--dry-run]\n"
    "\n"
    "Has the same effect as `systemctl reboot` on the host: its VMs migrate to other hosts first, and\n"
    "migrate back afterwards.\n"
    "\n"
    "  --off            Power off the host instead.\n"
    "  --dry-run        Only list the planned migrations and the VMs that would lose HA.\n"
    "  --lose-majority  Proceed even if quorum is lost, or a resync from HOST does not end in time.\n";

/* Below cluster level 4, only this program checks the quorum, and the host may not know the field. */
static int allow_quorum_loss(struct cli *cli, json_t *body)
{
    json_t *answer = NULL;
    int status = cli_call(cli, "GET", NULL, &answer, "/shutdown");
    if (json_is_true(json_object_get(answer, "tasks"))) {
        (void)json_object_set_new(body, "lose_majority", json_true());
    }
    json_decref(answer);
    return status;
}

int cli_node_reboot(struct cli *cli, int argc, char **argv)
{
    enum { OPTION_OFF = 1, OPTION_LOSE_MAJORITY, OPTION_DRY_RUN };
    static const struct option known[] = {{"off", no_argument, NULL, OPTION_OFF},
                                          {"lose-majority", no_argument, NULL, OPTION_LOSE_MAJORITY},
                                          {"dry-run", no_argument, NULL, OPTION_DRY_RUN},
                                          {NULL, 0, NULL, 0}};
    bool off = false, lose_majority = false, dry_run = false;
    int option;
    while ((option = options_next(argc, argv, ":", known, NULL)) != -1) {
        if (option != OPTION_OFF && option != OPTION_LOSE_MAJORITY && option != OPTION_DRY_RUN) {
            return cli_bad_option("node reboot", argv, option);
        }
        *(option == OPTION_OFF ? &off : option == OPTION_DRY_RUN ? &dry_run : &lose_majority) = true;
    }
    char *name = argv[optind];
    if (argc - optind != 1 || !id_name_typed(name)) {
        return cli_usage("node reboot", "specify one host (see `drover node list`)");
    }
    if (dry_run) {
        cli_node_warn_of_quorum(cli, name);
        return ha_preview_show(cli, name, HA_PREVIEW_KEEP);
    }
    json_t *answer = NULL, *body = json_pack("{s:b}", "off", (int)off);
    int status = lose_majority ? allow_quorum_loss(cli, body) : cli_node_check_quorum(cli, name);
    if (status == CLI_OK) {
        json_t *preview = ha_preview_fetch(cli, name);
        cli_node_warn_of_quorum(cli, name);
        status = cli_call(cli, "POST", json_incref(body), &answer, "/nodes/%s/reboot", name);
        if (status == CLI_OK) {
            ha_preview_warn_of_reboot(preview, name);
        }
        json_decref(preview);
    }
    json_decref(body);
    const char *task = json_string_value(json_object_get(answer, "task"));
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    } else if (status == CLI_OK) {
        (void)printf("%s %s once its VMs have migrated; see `drover %s %s`\n", name, off ? "powers off" : "reboots",
                     task != NULL ? "task wait" : "node show", task != NULL ? task : name);
    }
    json_decref(answer);
    return status;
}
