/* SPDX-License-Identifier: Apache-2.0 */
/* drover bin, and undelete of VMs, disks and images. */
#include "cli/storage/cmd_bin.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/id.h"
#include "cli/core/cli.h"
#include "cli/core/options.h"
#include "cli/core/table.h"
#include "cli/core/time_text.h"
#include "cli/vm/cloud_notes.h"

enum { OPTION_AS = 1, OPTION_POOL };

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
const char cli_disk_undelete_help[] =
    UNDELETE_HELP("disk", "DISK [--pool POOL]") "\nWith --pool, only disks in that pool are considered.\n";
const char cli_image_undelete_help[] = UNDELETE_HELP("image", "IMAGE");

/* `name` or `pool` NULL: any. */
static bool matches(const json_t *item, const char *name, const char *pool)
{
    const json_t *pools = json_object_get(item, "pools");
    bool is_in_pool = pool == NULL;
    for (size_t i = 0; !is_in_pool && i < json_array_size(pools); i++) {
        const char *own = json_string_value(json_array_get(pools, i));
        is_in_pool = own != NULL && strcasecmp(own, pool) == 0;
    }
    return is_in_pool && (name == NULL || strcmp(cli_text(item, "name"), name) == 0);
}

static int fail_in_pool(const char *name, const char *pool)
{
    return cli_fail("the recycle bin has nothing%s%s from pool '%s'; see `drover recycle-bin list`",
                    name != NULL ? " named " : "", name != NULL ? name : "", pool);
}

/* ---- list -------------------------------------------------------------------------- */

static int add_line(struct table *table, const json_t *item)
{
    char when[TIME_TEXT_SIZE], goes[TIME_TEXT_SIZE], size[CLI_SIZE_SIZE];
    uint64_t used_bytes = cli_number(item, "used_bytes");
    bool held = json_is_true(json_object_get(item, "held"));
    const char *expires = held ? "never" : time_text_seconds(cli_number(item, "goes_unix_ms"), goes);
    int rv = table_cell(table, "%s", cli_text(item, "name"));
    rv = rv != 0 ? rv
                 : table_cell(table, "%s", strcmp(cli_text(item, "kind"), "vm") == 0 ? "VM" : cli_text(item, "kind"));
    rv = rv != 0 ? rv : table_cell(table, "%.16s", time_text_seconds(cli_number(item, "deleted_unix_ms"), when));
    rv = rv != 0 ? rv : table_cell(table, "%.16s", expires);
    rv = rv != 0 ? rv : table_cell(table, "%s", used_bytes != 0 ? cli_size(used_bytes, size) : "-");
    return rv != 0 ? rv : table_cell(table, "%s", cli_text(item, "by"));
}

static int add_pools(struct table *table, const json_t *pools)
{
    CLEANUP(buffer_done) struct buffer text = {0};
    int rv = 0;
    for (size_t i = 0; rv == 0 && json_is_string(json_array_get(pools, i)); i++) {
        rv = buffer_printf(&text, "%s%s", i > 0 ? ", " : "", json_string_value(json_array_get(pools, i)));
    }
    rv = rv != 0 ? rv : buffer_append(&text, "", 1);
    return rv != 0 ? rv : table_cell(table, "%s", text.size > 1 ? (const char *)text.data : "-");
}

static bool uses_added_pools(const json_t *items)
{
    bool uses = false;
    for (size_t i = 0; !uses && i < json_array_size(items); i++) {
        const json_t *item = json_array_get(items, i);
        uses = json_array_size(json_object_get(item, "pools")) > (matches(item, NULL, "main") ? 1u : 0u);
    }
    return uses;
}

static int print_bin(const json_t *answer)
{
    const char *pool_title = uses_added_pools(json_object_get(answer, "bin")) ? "POOL" : NULL;
    const char *const titles[] = {"NAME", "TYPE", "DELETED", "EXPIRES", "USED", "DELETED BY", pool_title, NULL};
    const json_t *item;
    size_t index;
    struct table *table = table_create(titles);
    int rv = table == NULL ? -1 : 0;
    json_array_foreach(json_object_get(answer, "bin"), index, item)
    {
        rv = rv != 0 ? rv : add_line(table, item);
        rv = rv != 0 || pool_title == NULL ? rv : add_pools(table, json_object_get(item, "pools"));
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

/* A move leaves the old disk here under its name, so one name can stand for unrelated data. */
static bool is_ambiguous(const json_t *items, const char *name)
{
    const json_t *seen = NULL;
    for (size_t i = 0; i < json_array_size(items); i++) {
        const json_t *item = json_array_get(items, i), *pools = json_object_get(item, "pools");
        if (matches(item, name, NULL) && json_array_size(pools) > 0) {
            if (seen != NULL && !json_equal(seen, pools)) {
                return true;
            }
            seen = pools;
        }
    }
    return false;
}

static int empty_matching(struct cli *cli, const char *name, const char *pool)
{
    json_auto_t *answer = NULL;
    size_t count = 0;
    int status = cli_call(cli, "GET", NULL, &answer, "/bin");
    const json_t *items = json_object_get(answer, "bin");
    if (name != NULL && pool == NULL && is_ambiguous(items, name)) {
        return cli_fail("items named %s are in different pools: add --pool POOL (see `drover recycle-bin list`)", name);
    }
    for (size_t i = 0; status == CLI_OK && i < json_array_size(items); i++) {
        const json_t *item = json_array_get(items, i);
        if (matches(item, name, pool)) {
            json_auto_t *emptied = NULL;
            status = cli_call(cli, "DELETE", NULL, &emptied, "/bin/%" PRIu64, cli_number(item, "id"));
            count++;
        }
    }
    if (status != CLI_OK || count > 0) {
        return status;
    }
    return pool != NULL ? fail_in_pool(name, pool)
                        : cli_fail("%s is not in the recycle bin; see `drover recycle-bin list`", name);
}

static int run_empty(struct cli *cli, int argc, char **argv)
{
    static const struct option known[] = {{"pool", required_argument, NULL, OPTION_POOL}, {NULL, 0, NULL, 0}};
    json_t *answer = NULL;
    const char *pool = NULL;
    int option;
    while ((option = options_next(argc, argv, ":", known, NULL)) == OPTION_POOL) {
        pool = optarg;
    }
    const char *name = optind < argc ? argv[optind] : NULL;
    if (option != -1 || argc - optind > 1 || (argc > 1 && name == NULL && pool == NULL)) {
        return cli_usage("recycle-bin empty", "specify one name or --pool POOL, or neither to empty the whole recycle "
                                              "bin (see `drover recycle-bin list`)");
    }
    int status = argc > 1 ? empty_matching(cli, name, pool) : cli_call(cli, "DELETE", NULL, &answer, "/bin");
    if (status == CLI_OK && cli->json) {
        json_t *done = json_pack("{s:s}", "state", "emptied");
        cli_print_json(done);
        json_decref(done);
    } else if (status == CLI_OK) {
        (void)printf("permanently deleted %s%s%s\n", name != NULL ? name : "everything in the recycle bin",
                     pool != NULL ? " from pool " : "", pool != NULL ? pool : "");
    }
    json_decref(answer);
    return status;
}

/* ---- undelete ---------------------------------------------------------------------- */

/* The last one that was deleted; 0: none, which was told. */
static uint64_t find(struct cli *cli, const char *kind, const char *name, const char *pool, int *ret_status)
{
    json_t *answer = NULL;
    const json_t *item;
    size_t index;
    uint64_t id = 0;
    *ret_status = cli_call(cli, "GET", NULL, &answer, "/bin?kind=%s", kind);
    json_array_foreach(json_object_get(answer, "bin"), index, item)
    {
        id = matches(item, name, pool) ? cli_number(item, "id") : id;
    }
    json_decref(answer);
    if (*ret_status == CLI_OK && id == 0 && pool != NULL) {
        *ret_status = fail_in_pool(name, pool);
    } else if (*ret_status == CLI_OK && id == 0) {
        *ret_status = cli_fail("%s %s is not in the recycle bin; see `drover recycle-bin list`",
                               strcmp(kind, "vm") == 0 ? "VM" : kind, name);
    }
    return id;
}

static int undelete(struct cli *cli, const char *kind, int argc, char **argv)
{
    static const struct option of_disks[] = {
        {"pool", required_argument, NULL, OPTION_POOL}, {"as", required_argument, NULL, OPTION_AS}, {NULL, 0, NULL, 0}};
    const struct option *known = strcmp(kind, "disk") == 0 ? of_disks : of_disks + 1;
    const char *as = "", *pool = NULL;
    char verb[32];
    int option, status = CLI_OK;
    (void)snprintf(verb, sizeof(verb), "%s undelete", kind);
    while ((option = options_next(argc, argv, ":", known, NULL)) != -1) {
        if (option == OPTION_AS) {
            as = optarg;
        } else if (option == OPTION_POOL) {
            pool = optarg;
        } else {
            return cli_bad_option(verb, argv, option);
        }
    }
    if (argc - optind != 1) {
        return cli_usage(verb, "specify one name (see `drover recycle-bin list`)");
    }
    if (strcmp(kind, "image") != 0) {
        (void)id_name_typed(argv[optind]); /* as people write it: the cluster judges */
    }
    const char *name = argv[optind];
    uint64_t id = find(cli, kind, name, pool, &status);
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
     "           restore or import needs the space. Items from a cluster restore never expire.\n"
     "  USED     Space used on all hosts together.\n"
     "\n"
     "To recover an item, use `drover vm undelete`, `drover disk undelete` or `drover image undelete`.\n"},
    {"empty", run_empty, "Permanently delete items in the recycle bin",
     "usage: drover recycle-bin empty [NAME] [--pool POOL]\n"
     "\n"
     "Deletes the items with this name, or all items. Afterwards, only a backup can restore them.\n"
     "\n"
     "  --pool POOL  Delete only items with a disk in this pool. A VM also loses its disks in other pools.\n"
     "               Required if the items with this name are in different pools.\n"},
    {NULL, NULL, NULL, NULL},
};

const struct cli_noun *cli_bin_noun(void)
{
    static const struct cli_noun noun = {"recycle-bin", "Deleted VMs and disks", commands};
    return &noun;
}
