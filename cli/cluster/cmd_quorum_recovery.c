/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cluster/cmd_quorum_recovery.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/id.h"
#include "cli/core/cli.h"
#include "cli/core/options.h"
#include "cli/core/time_text.h"

const char cli_refill_help[] =
    "usage: drover cluster resync\n"
    "\n"
    "Run this command on a host whose droverd reports a damaged Raft log. The other hosts, which must\n"
    "have quorum, send it the complete cluster state. The host does not vote until the transfer is\n"
    "complete. The damaged files are kept in raft/damaged under droverd's state directory until the next\n"
    "resync.\n";

int cli_refill(struct cli *cli, int argc, char **argv)
{
    if (argc > 1) {
        return cli_usage("cluster resync", "unexpected argument %s", argv[1]);
    }
    json_t *answer = NULL;
    int status = cli_call(cli, "POST", json_object(), &answer, "/cluster/refill");
    if (status != CLI_OK) {
        return status;
    }
    if (cli->json) {
        cli_print_json(answer);
    } else {
        (void)printf("%s has resynced the cluster state, up to entry %" PRIu64 "\n",
                     cli_text(answer, "name"), cli_number(answer, "applied_index"));
    }
    json_decref(answer);
    return CLI_OK;
}

/* ---- recover ---- */

const char cli_recover_help[] =
    "usage: drover cluster recover [--confirm-off HOST]...\n"
    "\n"
    "Run this command on a surviving host when too many hosts are permanently lost for the cluster to\n"
    "have quorum. Without options, it only reports what may be lost.\n"
    "\n"
    "  --confirm-off HOST  Declare that HOST is off and stays off, so that its VMs restart elsewhere.\n"
    "                      Repeat the option for every unreachable host. If such a host is still running,\n"
    "                      its VMs run twice (split brain) and corrupt their disks.\n"
    "\n"
    "Repaired hosts rejoin automatically when they start, provided that this host is online and\n"
    "reachable.\n";

static int print_recovery(const json_t *answer)
{
    const json_t *others = json_object_get(answer, "others");
    size_t i = 0;
    const json_t *name = NULL;
    (void)printf(
        "%s has the cluster state up to entry %" PRIu64 " (term %" PRIu64
        "). Changes known only to the other hosts\n"
        "will be lost. If several hosts survive, run this on each, and recover on the one with the highest entry.\n"
        "\n",
        cli_text(answer, "name"), cli_number(answer, "applied_index"),
        cli_number(answer, "term"));
    if (cli_number(answer, "left_unix_ms") != 0) {
        char since[TIME_TEXT_SIZE];
        (void)time_text(cli_number(answer, "left_unix_ms"), since);
        (void)printf("%s was shut down at %s, and the other hosts continued without it. Their later changes, and all "
                     "data that VMs wrote there, will be lost.\n"
                     "If one of those hosts can be repaired, recover on that host instead.\n"
                     "\n",
                     cli_text(answer, "name"), since);
    }
    (void)printf(
        "Make sure that every unreachable host is powered off and stays off. Then run:\n"
        "\n"
        "    drover cluster recover");
    json_array_foreach(others, i, name)
    {
        (void)printf(" --confirm-off %s", json_string_value(name));
    }
    (void)printf("\n");
    return CLI_OK;
}

int cli_recover(struct cli *cli, int argc, char **argv)
{
    static const struct option options[] = {
        {"confirm-off", required_argument, NULL, 1},
        {NULL, 0, NULL, 0},
    };
    json_t *names = json_array();
    int option, status = CLI_OK;
    while (status == CLI_OK &&
           (option = options_next_of(argc, argv, ":", options, NULL, "confirm-off")) != -1) {
        if (option != 1) {
            status = cli_bad_option("cluster recover", argv, option);
        } else if (!id_name_typed(optarg) ||
                   json_array_append_new(names, json_string(optarg)) != 0) {
            status = cli_usage("cluster recover", "--confirm-off takes the name of a host");
        }
    }
    if (status == CLI_OK && optind < argc) {
        status = cli_usage("cluster recover", "unexpected argument %s", argv[optind]);
    }
    if (status != CLI_OK) {
        json_decref(names);
        return status;
    }
    json_t *answer = NULL;
    status = cli_call(cli, "POST", json_pack("{s:o}", "confirm_off", names), &answer,
                      "/cluster/recover");
    if (status != CLI_OK) {
        return status;
    }
    if (cli->json) {
        cli_print_json(answer);
    } else if (!json_is_true(json_object_get(answer, "recovered"))) {
        status = print_recovery(answer);
    } else {
        (void)printf("the cluster continues on %s; the lost hosts are marked as fenced\n",
                     cli_text(answer, "name"));
    }
    json_decref(answer);
    return status;
}

/* ---- backup ---- */

const char cli_backup_help[] =
    "usage: drover cluster backup FILE\n"
    "\n"
    "Writes this host's view of the hosts, VMs and settings to a new file for `drover cluster restore`.\n"
    "VM disks are not included. Protect the file like a password: it contains the private key of the\n"
    "cluster CA.\n";

static int write_new(const char *path, const char *text)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0) {
        return cli_fail("%s: %s", path, strerror(errno));
    }
    size_t size = strlen(text);
    bool whole = write(fd, text, size) == (ssize_t)size && fsync(fd) == 0;
    int code = errno;
    if (close(fd) != 0 || !whole) {
        (void)unlink(path); /* a part is no backup */
        return cli_fail("%s: %s", path, strerror(code));
    }
    return CLI_OK;
}

int cli_backup(struct cli *cli, int argc, char **argv)
{
    if (argc != 2) {
        return cli_usage("cluster backup", "specify one file");
    }
    json_t *answer = NULL;
    int status = cli_call(cli, "GET", NULL, &answer, "/cluster/backup");
    if (status != CLI_OK) {
        return status;
    }
    char *text = json_dumps(answer, JSON_INDENT(1) | JSON_PRESERVE_ORDER);
    status = text == NULL ? cli_fail("out of memory") : write_new(argv[1], text);
    if (status == CLI_OK && !cli->json) {
        (void)printf("saved the cluster state, up to entry %" PRIu64 "\n",
                     cli_number(answer, "applied_index"));
    }
    free(text);
    json_decref(answer);
    return status;
}
