/* SPDX-License-Identifier: Apache-2.0 */
/* drover bin, and undelete of VMs, disks and images. */
#include "cli/storage/cmd_bin.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/id.h"
#include "cli/core/cli.h"
#include "cli/core/options.h"
#include "cli/core/table.h"
#include "cli/core/time_text.h"
#include "cli/vm/cloud_notes.h"

enum { OPTION_AS = 1 };

#define UNDELETE_HELP(noun, name)                                                                                      \
    "usage: drover " noun " undelete " name " [--as NAME]\n"                                                           \
    "\n"                                                                                                               \
    "Deleted items stay in the recycle bin for a week (see `drover recycle-bin list`). If several items\n"             \
    "have the same name, the most recently deleted one is recovered.\n"                                                \
    "\n"                                                                                                               \
    "  --as NAME  Recover it under another name, for example if its own name has been reused.\n"

const char cli_vm_undelete_help[] =
    UNDELETE_HELP("vm", "VM") "\nThe VM is recovered in the stopped state, with its disks, snapshots, settings and "
                              "backups.\nIf its static IP address is in use by now, it gets DHCP instead.\n";
const char cli_disk_undelete_help[] = UNDELETE_HELP("disk", "DISK");
const char cli_image_undelete_help[] = UNDELETE_HELP("image", "IMAGE");

/* ---- list -------------------------------------------------------------------------- */

static int add_line(struct table *table, const json_t *item)
{
    char when[TIME_TEXT_SIZE], goes[TIME_TEXT_SIZE], size[CLI_SIZE_SIZE];
    uint64_t used_bytes = cli_number(item, "used_bytes");
    int rv = table_cell(table, "%s", cli_text(item, "name"));
    rv = rv != 0 ? rv
                 : table_cell(table, "%s", strcmp(cli_text(item, "kind"), "vm") == 0 ? "VM" : cli_text(item, "kind"));
    rv = rv != 0 ? rv : table_cell(table, "%.16s", time_text_seconds(cli_number(item, "deleted_unix_ms"), when));
    rv = rv != 0 ? rv : table_cell(table, "%.16s", time_text_seconds(cli_number(item, "goes_unix_ms"), goes));
    rv = rv != 0 ? rv : table_cell(table, "%s", used_bytes != 0 ? cli_size(used_bytes, size) : "-");
    return rv != 0 ? rv : table_cell(table, "%s", cli_text(item, "by"));
}

static int print_bin(const json_t *answer)
{
    static const char *const titles[] = {"NAME", "TYPE", "DELETED", "EXPIRES", "USED", "DELETED BY", NULL};
    const json_t *item;
    size_t index;
    struct table *table = table_create(titles);
    int rv = table == NULL ? -1 : 0;
    json_array_foreach(json_object_get(answer, "bin"), index, item)
    {
        rv = rv != 0 ? rv : add_line(table, item);
    }
    if (rv == 0) {
        table_print(table, stdout);
    }
    table_free(table);
    return rv == 0 ? CLI_OK : cli_fail("out of memory");
}

static int run_list(struct cli *cli, int argc, char **argv)
{
    static const struct cli_show show = {"recycle-bin list", "/bin", print_bin};
    return cli_show(cli, &show, argc, argv);
}

/* ---- empty ------------------------------------------------------------------------- */

static int empty_named(struct cli *cli, const char *name)
{
    json_t *answer = NULL;
    const json_t *item;
    size_t index, count = 0;
    int status = cli_call(cli, "GET", NULL, &answer, "/bin");
    json_array_foreach(json_object_get(answer, "bin"), index, item)
    {
        if (status == CLI_OK && strcmp(cli_text(item, "name"), name) == 0) {
            json_t *emptied = NULL;
            status = cli_call(cli, "DELETE", NULL, &emptied, "/bin/%" PRIu64, cli_number(item, "id"));
            json_decref(emptied);
            count++;
        }
    }
    json_decref(answer);
    return status != CLI_OK || count > 0
               ? status
               : cli_fail("%s is not in the recycle bin; see `drover recycle-bin list`", name);
}

static int run_empty(struct cli *cli, int argc, char **argv)
{
    json_t *answer = NULL;
    if (argc > 2 || (argc == 2 && argv[1][0] == '-')) {
        return cli_usage("recycle-bin empty", "specify one name, or none to empty the whole recycle bin (see `drover "
                                              "recycle-bin list`)");
    }
    int status = argc == 2 ? empty_named(cli, argv[1]) : cli_call(cli, "DELETE", NULL, &answer, "/bin");
    if (status == CLI_OK && cli->json) {
        json_t *done = json_pack("{s:s}", "state", "emptied");
        cli_print_json(done);
        json_decref(done);
    } else if (status == CLI_OK) {
        (void)printf("permanently deleted %s\n", argc == 2 ? argv[1] : "everything in the recycle bin");
    }
    json_decref(answer);
    return status;
}

/* ---- undelete ---------------------------------------------------------------------- */

/* The last one that was deleted; 0: none, which was told. */
static uint64_t find(struct cli *cli, const char *kind, const char *name, int *ret_status)
{
    json_t *answer = NULL;
    const json_t *item;
    size_t index;
    uint64_t id = 0;
    *ret_status = cli_call(cli, "GET", NULL, &answer, "/bin?kind=%s", kind);
    json_array_foreach(json_object_get(answer, "bin"), index, item)
    {
        id = strcmp(cli_text(item, "name"), name) == 0 ? cli_number(item, "id") : id;
    }
    json_decref(answer);
    if (*ret_status == CLI_OK && id == 0) {
        *ret_status = cli_fail("%s %s is not in the recycle bin; see `drover recycle-bin list`",
                               strcmp(kind, "vm") == 0 ? "VM" : kind, name);
    }
    return id;
}

static int undelete(struct cli *cli, const char *kind, int argc, char **argv)
{
    static const struct option known[] = {{"as", required_argument, NULL, OPTION_AS}, {NULL, 0, NULL, 0}};
    const char *as = "";
    char verb[32];
    int option, status = CLI_OK;
    (void)snprintf(verb, sizeof(verb), "%s undelete", kind);
    while ((option = options_next(argc, argv, ":", known, NULL)) != -1) {
        if (option != OPTION_AS) {
            return cli_bad_option(verb, argv, option);
        }
        as = optarg;
    }
    if (argc - optind != 1) {
        return cli_usage(verb, "specify one name (see `drover recycle-bin list`)");
    }
    if (strcmp(kind, "image") != 0) {
        (void)id_name_typed(argv[optind]); /* as people write it: the cluster judges */
    }
    const char *name = argv[optind];
    uint64_t id = find(cli, kind, name, &status);
    json_t *answer = NULL;
    json_t *body = id != 0 ? json_pack("{s:s}", "name", as) : NULL;
    if (id != 0 && body == NULL) {
        return cli_usage(verb, "the name is not valid UTF-8");
    }
    status = id != 0 ? cli_call(cli, "POST", body, &answer, "/bin/%" PRIu64 "/undelete", id) : status;
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    } else if (status == CLI_OK) {
        const char *now = as[0] != '\0' ? as : name;
        bool vm = strcmp(kind, "vm") == 0;
        (void)printf("recovered %s%s%s%s\n", now, vm ? "; start it with `drover vm start " : "", vm ? now : "",
                     vm ? "`" : "");
        json_t *recovered = NULL;
        if (vm && cli_call(cli, "GET", NULL, &recovered, "/vms/%s", now) == CLI_OK) {
            cloud_notes_recovered(json_object_get(recovered, "spec"));
        }
        json_decref(recovered);
    }
    json_decref(answer);
    return status;
}

int cli_vm_undelete(struct cli *cli, int argc, char **argv)
{
    return undelete(cli, "vm", argc, argv);
}

int cli_disk_undelete(struct cli *cli, int argc, char **argv)
{
    return undelete(cli, "disk", argc, argv);
}

int cli_image_undelete(struct cli *cli, int argc, char **argv)
{
    return undelete(cli, "image", argc, argv);
}

static const struct cli_command commands[] = {
    {"list", run_list, "List deleted VMs, disks and images",
     "usage: drover recycle-bin list [--json]\n"
     "\n"
     "  EXPIRES  When the item is deleted permanently. The oldest items are deleted earlier if a new disk,\n"
     "           restore or import needs the space.\n"
     "  USED     Space used on all hosts together.\n"
     "\n"
     "To recover an item, use `drover vm undelete`, `drover disk undelete` or `drover image undelete`.\n"},
    {"empty", run_empty, "Permanently delete items in the recycle bin",
     "usage: drover recycle-bin empty [NAME]\n"
     "\n"
     "Deletes the items with this name, or all items. Afterwards, only a backup can restore them.\n"},
    {NULL, NULL, NULL, NULL},
};

const struct cli_noun *cli_bin_noun(void)
{
    static const struct cli_noun noun = {"recycle-bin", "Deleted VMs and disks", commands};
    return &noun;
}
