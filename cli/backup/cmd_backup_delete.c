/* SPDX-License-Identifier: Apache-2.0 */
/* drover backup list, delete, undelete, key */
#include "cli/backup/cmd_backup_delete.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "cli/core/options.h"
#include "cli/core/table.h"
#include "cli/core/time_text.h"
#include "cli/vm/cmd_vm.h"

enum { OPTION_AT = 1, OPTION_ALL, OPTION_NOW };

const char cli_backup_list_help[] =
    "usage: drover backup list VM\n"
    "\n"
    "Lists the oldest backup first. To restore one, use `drover vm restore VM --at TIME`.\n";

const char cli_backup_delete_help[] =
    "usage: drover backup delete VM --at TIME | --all [--now]\n"
    "\n"
    "Requires root on a host. A deleted backup is removed after a week; until then,\n"
    "`drover backup undelete VM` recovers it. The last good backup of an existing VM is never deleted.\n"
    "\n"
    "  --at TIME  Delete the last backup before TIME, such as\n"
    "             " TIME_TEXT_EXAMPLES ".\n"
    "  --all      Delete all backups of the VM.\n"
    "  --now      Skip the one-week grace period.\n"
    "\n"
    "example: drover backup delete web --at '2026-12-20 14:00'\n";

const char cli_backup_undelete_help[] =
    "usage: drover backup undelete VM\n"
    "\n"
    "Recovers all deleted backups of the VM that are still within their grace period.\n";

const char cli_backup_key_help[] =
    "usage: drover backup key\n"
    "\n"
    "Requires root on a host. The backups cannot be read without this key, so keep it outside the\n"
    "cluster.\n";

/* ---- list -------------------------------------------------------------------------- */

static int add_line(struct table *table, const json_t *backup)
{
    char when[TIME_TEXT_SIZE], size[CLI_SIZE_SIZE];
    const json_t *proof = json_object_get(backup, "proof");
    const char *state = cli_number(backup, "removed_unix_ms") != 0            ? "deleted"
                        : json_is_true(json_object_get(backup, "vm_deleted")) ? "VM deleted"
                                                                              : cli_text(backup, "state");
    bool partial = json_array_size(json_object_get(backup, "excluded_disks")) > 0;
    int rv = table_cell(table, "%s", time_text_seconds(cli_number(backup, "unix_ms"), when));
    rv = rv != 0 ? rv : table_cell(table, "%s", cli_size(cli_number(backup, "bytes"), size));
    rv = rv != 0 ? rv
                 : table_cell(table, "%s%s%s", state, partial ? ", with disks excluded" : "",
                              cli_number(backup, "lost_bytes") != 0 ? ", with lost blocks" : "");
    rv = rv != 0 ? rv : table_cell(table, "%s", json_is_object(proof) ? cli_text(proof, "state") : "-");
    return rv != 0 ? rv : table_cell(table, "%s", cli_text(backup, "folder"));
}

int cli_backup_list(struct cli *cli, int argc, char **argv)
{
    static const char *const titles[] = {"TIME", "SIZE", "STATE", "RESTORE TEST", "TARGET", NULL};
    json_t *answer = NULL;
    const json_t *backup;
    size_t index;
    int status = cli_vm_check_name("backup list", argc, argv, 1);
    status = status != CLI_OK ? status : cli_call(cli, "GET", NULL, &answer, "/backups?deleted=yes&vm=%s", argv[1]);
    const json_t *list = json_object_get(answer, "backups");
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    } else if (status == CLI_OK && json_array_size(list) == 0) {
        status = cli_fail("%s has no backup; see `drover backup status`", argv[1]);
    } else if (status == CLI_OK) {
        struct table *table = table_create(titles);
        int rv = table == NULL ? -1 : 0;
        json_array_foreach(list, index, backup)
        {
            rv = rv != 0 ? rv : add_line(table, backup);
        }
        if (rv == 0) {
            table_print(table, stdout);
        }
        table_free(table);
        status = rv == 0 ? CLI_OK : cli_fail("out of memory");
    }
    json_decref(answer);
    return status;
}

/* ---- delete, undelete --------------------------------------------------------------- */

static int delete_one(struct cli *cli, const char *vm, const json_t *backup, bool now)
{
    char when[TIME_TEXT_SIZE];
    json_t *answer = NULL;
    int status = cli_call(cli, "DELETE", NULL, &answer, "/backups/%" PRIu64 "%s", cli_number(backup, "id"),
                          now ? "?now=yes" : "");
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    } else if (status == CLI_OK) {
        (void)printf("the backup of %s from %s is deleted %s\n", vm,
                     time_text_seconds(cli_number(backup, "unix_ms"), when),
                     now ? "now" : "in a week; until then, `drover backup undelete` recovers it");
    }
    json_decref(answer);
    return status;
}

/* The newest one last: that may be the one that stays. */
static int delete_all(struct cli *cli, const char *vm, bool now)
{
    json_t *answer = NULL;
    const json_t *backup;
    size_t index, count = 0;
    int status = cli_call(cli, "GET", NULL, &answer, "/backups?state=done&vm=%s", vm);
    json_array_foreach(json_object_get(answer, "backups"), index, backup)
    {
        status = status == CLI_OK ? delete_one(cli, vm, backup, now) : status;
        count++;
    }
    json_decref(answer);
    return status != CLI_OK || count > 0 ? status : cli_fail("%s has no backup; see `drover backup status`", vm);
}

int cli_backup_delete(struct cli *cli, int argc, char **argv)
{
    static const struct option known[] = {{"at", required_argument, NULL, OPTION_AT},
                                          {"all", no_argument, NULL, OPTION_ALL},
                                          {"now", no_argument, NULL, OPTION_NOW},
                                          {NULL, 0, NULL, 0}};
    const char *at = NULL;
    bool all = false, now = false;
    json_t *backup = NULL;
    int option;
    while ((option = options_next(argc, argv, ":", known, NULL)) != -1) {
        if (option == '?' || option == ':') {
            return cli_bad_option("backup delete", argv, option);
        }
        at = option == OPTION_AT ? optarg : at;
        all |= option == OPTION_ALL;
        now |= option == OPTION_NOW;
    }
    int status = cli_vm_check_name("backup delete", argc, argv, optind);
    if (status != CLI_OK) {
        return status;
    }
    if ((at != NULL) == all) {
        return cli_usage("backup delete", "specify --at TIME (see `drover backup list %s`) or --all", argv[optind]);
    }
    if (all) {
        return delete_all(cli, argv[optind], now);
    }
    status = cli_backup_find(cli, "backup delete", argv[optind], at, &backup);
    status = status != CLI_OK ? status : delete_one(cli, argv[optind], backup, now);
    json_decref(backup);
    return status;
}

int cli_backup_undelete(struct cli *cli, int argc, char **argv)
{
    json_t *answer = NULL;
    const json_t *backup;
    size_t index, count = 0;
    int status = cli_vm_check_name("backup undelete", argc, argv, 1);
    status = status != CLI_OK ? status : cli_call(cli, "GET", NULL, &answer, "/backups?deleted=yes&vm=%s", argv[1]);
    json_array_foreach(json_object_get(answer, "backups"), index, backup)
    {
        if (status == CLI_OK && cli_number(backup, "removed_unix_ms") != 0) {
            json_t *kept = NULL;
            status = cli_call(cli, "POST", NULL, &kept, "/backups/%" PRIu64 "/undelete", cli_number(backup, "id"));
            json_decref(kept);
            count++;
        }
    }
    json_decref(answer);
    if (status == CLI_OK && count == 0) {
        return cli_fail("%s has no deleted backup to recover; see `drover backup list %s`", argv[1], argv[1]);
    }
    if (status == CLI_OK && !cli->json) {
        (void)printf("%zu backup%s of %s %s kept\n", count, count == 1 ? "" : "s", argv[1], count == 1 ? "is" : "are");
    }
    return status;
}

/* ---- key --------------------------------------------------------------------------- */

int cli_backup_key(struct cli *cli, int argc, char **argv)
{
    json_t *answer = NULL;
    if (argc != 1) {
        return cli_usage("backup key", "unexpected argument %s", argv[1]);
    }
    int status = cli_call(cli, "GET", NULL, &answer, "/backups/key");
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    } else if (status == CLI_OK) {
        (void)printf("%s\n", cli_text(answer, "key"));
    }
    json_decref(answer);
    return status;
}
