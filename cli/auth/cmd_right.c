/* SPDX-License-Identifier: Apache-2.0 */
/* drover permission: who has a role for one VM, or for the VMs with a tag. */
#include <stdio.h>
#include <string.h>

#include "base/id.h"
#include "base/limits.h"
#include "cli/core/aliases.h"
#include "cli/core/cli.h"
#include "cli/core/options.h"
#include "cli/core/table.h"

enum { OPTION_PERSON = 1, OPTION_GROUP, OPTION_TOKEN, OPTION_ROLE, OPTION_VM };

#define VMS_TOLD 12u

static const char *holder_kind(const json_t *right)
{
    return json_object_get(right, "person") != NULL  ? "person"
           : json_object_get(right, "group") != NULL ? "group"
                                                     : "token";
}

static const char *holder_label(const json_t *right)
{
    return json_object_get(right, "person") != NULL ? "user" : holder_kind(right);
}

static bool is_for_vm(const json_t *right)
{
    return json_object_get(right, "vm") != NULL;
}

/* Into `body`, whose fields are named as the options are, except for --user. */
static int parse_options(const char *verb, int argc, char **argv, json_t *body)
{
    static const struct option known[] = {
        {"user", required_argument, NULL, OPTION_PERSON}, {"group", required_argument, NULL, OPTION_GROUP},
        {"token", required_argument, NULL, OPTION_TOKEN}, {"role", required_argument, NULL, OPTION_ROLE},
        {"vm", required_argument, NULL, OPTION_VM},       {NULL, 0, NULL, 0}};
    int option;
    while ((option = options_next(argc, argv, ":", known, NULL)) != -1) {
        char name[LIMIT_NAME_SIZE + 1];
        if (option < OPTION_PERSON || option > OPTION_VM) {
            return cli_bad_option(verb, argv, option);
        }
        id_name_tidy(optarg, name);
        if (option == OPTION_PERSON && json_object_get(body, "person") != NULL) {
            return cli_usage(verb, "specify only one of --user, --group and --token");
        }
        if (json_object_set_new(body, option == OPTION_PERSON ? "person" : known[option - OPTION_PERSON].name,
                                json_string(option == OPTION_GROUP  ? optarg
                                            : option == OPTION_ROLE ? aliases_role(name)
                                                                    : name)) != 0) {
            return cli_usage(verb, "names must be valid UTF-8");
        }
    }
    return CLI_OK;
}

static int parse(const char *verb, bool gives, int argc, char **argv, json_t *body)
{
    int status = parse_options(verb, argc, argv, body);
    if (status != CLI_OK) {
        return status;
    }
    int holders = (json_object_get(body, "person") != NULL) + (json_object_get(body, "group") != NULL) +
                  (json_object_get(body, "token") != NULL);
    if (argc - optind == 1 && argv[optind][0] == '/') {
        return cli_usage(verb, "permissions apply to VMs and tags, not paths; specify --vm NAME or a tag");
    }
    if (argc - optind == 1) {
        (void)id_name_typed(argv[optind]); /* the cluster says what is wrong with it */
    }
    int tags = json_object_get(body, "vm") != NULL ? 0 : 1;
    if (argc - optind != tags || holders != 1 ||
        (tags == 1 && json_object_set_new(body, "tag", json_string(argv[optind])) != 0)) {
        return cli_usage(verb, "specify one tag or --vm, and one of --user, --group and --token");
    }
    if (gives != (json_object_get(body, "role") != NULL)) {
        return cli_usage(verb, gives ? "specify --role viewer or --role operator" : "omit --role");
    }
    return CLI_OK;
}

static void print_given(const json_t *right)
{
    const json_t *vms = json_object_get(right, "vms");
    const char *kind = holder_kind(right);
    size_t count = json_array_size(vms);
    if (is_for_vm(right)) {
        (void)printf("%s %s is %s for VM %s\n", holder_label(right), cli_text(right, kind), cli_text(right, "role"),
                     cli_text(right, "vm"));
        return;
    }
    (void)printf("%s %s is %s for VMs with the tag %s:", holder_label(right), cli_text(right, kind),
                 cli_text(right, "role"), cli_text(right, "tag"));
    for (size_t i = 0; i < count && i < VMS_TOLD; i++) {
        const char *name = json_string_value(json_array_get(vms, i));
        (void)printf("%s %s", i > 0 ? "," : "", name != NULL ? name : "?");
    }
    if (count == 0) {
        (void)printf(" none yet (to tag a VM: drover vm set VM --add-tag %s; for one VM, use --vm)",
                     cli_text(right, "tag"));
    } else if (count > VMS_TOLD) {
        (void)printf(" and %zu more (drover vm list --tag %s)", count - VMS_TOLD, cli_text(right, "tag"));
    }
    (void)putchar('\n');
}

static int run_set(struct cli *cli, bool gives, int argc, char **argv)
{
    json_t *right = NULL, *body = json_object();
    int status = parse(gives ? "permission add" : "permission remove", gives, argc, argv, body);
    if (status != CLI_OK) {
        json_decref(body);
        return status;
    }
    status = cli_call(cli, "POST", body, &right, "/rights%s", gives ? "" : "/remove");
    if (status == CLI_OK && cli->json) {
        cli_print_json(right);
    } else if (status == CLI_OK && gives) {
        print_given(right);
    } else if (status == CLI_OK) {
        (void)printf("%s %s no longer has a permission on %s %s\n", holder_label(right),
                     cli_text(right, holder_kind(right)), is_for_vm(right) ? "VM" : "VMs with the tag",
                     cli_text(right, is_for_vm(right) ? "vm" : "tag"));
    }
    json_decref(right);
    return status;
}

static int run_add(struct cli *cli, int argc, char **argv)
{
    return run_set(cli, true, argc, argv);
}

static int run_remove(struct cli *cli, int argc, char **argv)
{
    return run_set(cli, false, argc, argv);
}

static int print_rights(const json_t *answer)
{
    static const char *const titles[] = {"TAG", "ROLE", "GRANTED TO", "VM", NULL};
    const json_t *rights = json_object_get(answer, "rights");
    struct table *table = table_create(titles);
    bool whole = table != NULL;
    for (size_t i = 0; whole && i < json_array_size(rights); i++) {
        const json_t *right = json_array_get(rights, i);
        whole = table_cell(table, "%s", cli_text(right, "tag")) == 0 &&
                table_cell(table, "%s", cli_text(right, "role")) == 0 &&
                table_cell(table, "%s %s", holder_label(right), cli_text(right, holder_kind(right))) == 0 &&
                table_cell(table, "%s%s", cli_text(right, "vm"),
                           json_is_true(json_object_get(right, "vm_deleted")) ? " (in the recycle bin)" : "") == 0;
    }
    if (whole) {
        table_print(table, stdout);
    }
    table_free(table);
    return whole ? CLI_OK : cli_fail("out of memory");
}

static bool has_tag(const json_t *vm, const char *tag)
{
    const char *tags = json_string_value(json_object_get(json_object_get(vm, "spec"), "tags"));
    for (const char *at = tags != NULL ? tags : ""; *at != '\0'; at += *at == ',') {
        size_t length = strcspn(at, ",");
        if (length == strlen(tag) && strncmp(at, tag, length) == 0) {
            return true;
        }
        at += length;
    }
    return false;
}

/* `vm` is the one that `filter` names. */
static bool fits(const json_t *right, json_t *filter, const json_t *vm)
{
    const char *field;
    json_t *wanted;
    json_object_foreach(filter, field, wanted)
    {
        if (strcasecmp(cli_text(right, field), json_string_value(wanted)) != 0 &&
            (strcmp(field, "vm") != 0 || !has_tag(vm, cli_text(right, "tag")))) {
            return false;
        }
    }
    return true;
}

static int run_list(struct cli *cli, int argc, char **argv)
{
    json_auto_t *filter = json_object();
    json_auto_t *answer = NULL;
    json_auto_t *vm = NULL;
    int status = parse_options("permission list", argc, argv, filter);
    if (status == CLI_OK && optind != argc) {
        return cli_usage("permission list", "unexpected argument %s", argv[optind]);
    }
    if (status == CLI_OK && is_for_vm(filter)) {
        status = id_name_valid(cli_text(filter, "vm"))
                     ? cli_call(cli, "GET", NULL, &vm, "/vms/%s", cli_text(filter, "vm"))
                     : cli_usage("permission list", "--vm takes one VM (see `drover vm list`)");
    }
    status = status != CLI_OK ? status : cli_call(cli, "GET", NULL, &answer, "/rights");
    json_t *rights = json_object_get(answer, "rights");
    for (size_t i = json_array_size(rights); i-- > 0;) {
        if (!fits(json_array_get(rights, i), filter, vm)) {
            (void)json_array_remove(rights, i);
        }
    }
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    }
    return status != CLI_OK || cli->json ? status : print_rights(answer);
}

static const struct cli_command commands[] = {
    {"add", run_add, "Grant a role on one VM, or on the VMs with a tag",
     "usage: drover permission add TAG|--vm NAME --role viewer|operator\n"
     "                             --user NAME|--group NAME|--token NAME\n"
     "\n"
     "  viewer    Sees these VMs, with their events, metrics and backups.\n"
     "  operator  Also starts and stops them, opens their consoles and logs, and takes snapshots and backups.\n"
     "\n"
     "A permission on one VM stays with that VM when it is renamed. It does not apply to a new VM of the\n"
     "same name.\n"
     "\n"
     "A user with the cluster-wide role `none` sees only the permitted VMs. Once a\n"
     "permission uses a tag, only administrators can add that tag to a VM or remove it from a VM.\n"
     "\n"
     "--group matches both the local group (see `drover user groups`) and the directory group of that\n"
     "name. You can give a directory user a permission with --user once that user has signed in. That\n"
     "permission applies only while one of the user's groups has a role or a permission.\n"
     "\n"
     "examples:\n"
     "  drover user add anna --role none\n"
     "  drover permission add --vm web --role operator --user anna\n"
     "  drover vm set erp --add-tag accounting\n"
     "  drover permission add accounting --role operator --user anna\n"},
    {"list", run_list, "List permissions",
     "usage: drover permission list [--vm NAME] [--user NAME|--group NAME|--token NAME] [--role ROLE] [--json]\n"
     "\n"
     "--vm includes the permissions on that VM's tags. --user omits those of the user's groups.\n"
     "For cluster-wide roles, see `drover user list`.\n"},
    {"remove", run_remove, "Remove a permission and close consoles that depend on it",
     "usage: drover permission remove TAG|--vm NAME --user NAME|--group NAME|--token NAME\n"},
    {NULL, NULL, NULL, NULL},
};

const struct cli_noun *cli_right_noun(void)
{
    static const struct cli_noun noun = {"permission", "Roles for selected VMs", commands};
    return &noun;
}
