/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cluster/cmd_state_restore.h"

#include <stdio.h>
#include <string.h>

#include "base/id.h"
#include "cli/core/cli.h"
#include "cli/core/options.h"

const char cli_restore_help[] =
    "usage: drover cluster restore FILE [--confirm-off HOST]...\n"
    "\n"
    "Use this command when all hosts have lost their state directories. FILE is the output of\n"
    "`drover cluster backup`. Run the command on a host that is not in a cluster. This host must have the\n"
    "address of the host that wrote FILE, and takes over its identity.\n"
    "\n"
    "  --confirm-off HOST  Declare that HOST is off and stays off, so that its VMs restart elsewhere.\n"
    "                      Repeat the option for every other host of the cluster. If such a host is still\n"
    "                      running, its VMs run twice (split brain) and corrupt their disks.\n"
    "\n"
    "Changes made after the backup are lost: VMs created since then are missing, and VMs deleted since\n"
    "then reappear. The file contains no VM disks. After the restore, join the other hosts again under\n"
    "their old names, with tokens from `drover cluster token`.\n";

static int read_backup(const char *path, json_t *names, json_t **ret_body)
{
    json_error_t error;
    json_t *body = json_load_file(path, 0, &error);
    if (body == NULL) {
        return cli_fail("%s: %s", path, error.text);
    }
    if (!json_is_string(json_object_get(body, "state")) || !json_is_string(json_object_get(body, "host"))) {
        json_decref(body);
        return cli_fail("%s is not a cluster backup; specify a file written by 'drover cluster backup'", path);
    }
    *ret_body = json_pack("{s:O, s:O, s:O}", "state", json_object_get(body, "state"), "host",
                          json_object_get(body, "host"), "confirm_off", names);
    json_decref(body);
    return *ret_body == NULL ? cli_fail("out of memory") : CLI_OK;
}

static void print_deletions(const json_t *answer)
{
    if (cli_number(answer, "bin_items") != 0) {
        (void)puts("items that were undeleted after the backup are in the recycle bin again; check "
                   "'drover recycle-bin list' now, and undelete what you need");
    }
    if (cli_number(answer, "deleted_backups") != 0) {
        (void)puts("some VM backups are marked as deleted, and are removed in a week; see 'drover backup list VM', "
                   "and keep them with 'drover backup undelete VM'");
    }
}

int cli_restore(struct cli *cli, int argc, char **argv)
{
    static const struct option options[] = {
        {"confirm-off", required_argument, NULL, 1},
        {NULL, 0, NULL, 0},
    };
    json_t *names = json_array();
    json_t *body = NULL;
    json_t *answer = NULL;
    int option, status = CLI_OK;
    while (status == CLI_OK && (option = options_next_of(argc, argv, ":", options, NULL, "confirm-off")) != -1) {
        if (option != 1) {
            status = cli_bad_option("cluster restore", argv, option);
        } else if (!id_name_typed(optarg) || json_array_append_new(names, json_string(optarg)) != 0) {
            status = cli_usage("cluster restore", "--confirm-off takes the name of a host");
        }
    }
    if (status == CLI_OK && optind != argc - 1) {
        status = cli_usage("cluster restore", "specify one file");
    }
    status = status != CLI_OK ? status : read_backup(argv[optind], names, &body);
    json_decref(names);
    status = status != CLI_OK ? status : cli_call(cli, "POST", body, &answer, "/cluster/restore");
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    } else if (status == CLI_OK) {
        (void)printf("restored the cluster with host %s and %d VMs; rejoin the other hosts with 'drover cluster "
                     "token'\n",
                     cli_text(answer, "name"), (int)cli_number(answer, "vms"));
        print_deletions(answer);
    }
    json_decref(answer);
    return status;
}
