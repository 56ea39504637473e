/* SPDX-License-Identifier: Apache-2.0 */
/* drover vm: its commands; those that take one call each are here. */
#include "cli/vm/cmd_vm.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/err.h"
#include "base/id.h"
#include "cli/core/client.h"
#include "cli/core/options.h"
#include "cli/core/quantity.h"
#include "cli/core/table.h"
#include "cli/core/task_wait.h"
#include "cli/monitor/cmd_log.h"
#include "cli/monitor/cmd_stats.h"
#include "cli/monitor/incidents.h"
#include "cli/storage/cmd_bin.h"
#include "cli/vm/ip_options.h"
#include "cli/vm/vm_wait.h"

enum { OPTION_NO_WAIT = 1, OPTION_TIMEOUT, OPTION_ANYWAY, OPTION_TAG, OPTION_NODE, OPTION_NETWORK, OPTION_STATE };

/* Worst first. */
static int cell_reasons(struct table *table, const json_t *vm)
{
    const char *reason = strcmp(cli_text(vm, "reason"), "-") != 0 ? cli_text(vm, "reason") : "";
    const char *ha = strcmp(incidents_vm_ha(vm), "Inactive") == 0 ? incidents_vm_ha_reason(vm) : "", *vmm = "";
    if (json_is_true(json_object_get(vm, "needs_restart_to_migrate"))) {
        vmm = "old drover-vmm: restart the VM before migrating it";
    } else if (json_array_size(json_object_get(vm, "pending_limits")) > 0) {
        vmm = "new limits are pending a restart or migration";
    } else if (json_is_true(json_object_get(vm, "vmm_outdated"))) {
        vmm = "old drover-vmm: updated at the next migration or start";
    }
    return table_cell(table, "%s%s%s%s%s%s", reason, reason[0] != '\0' && ha[0] != '\0' ? "; " : "",
                      ha[0] != '\0' ? "HA inactive: " : "", ha,
                      (reason[0] != '\0' || ha[0] != '\0') && vmm[0] != '\0' ? "; " : "", vmm);
}

static bool has_container(const json_t *vms)
{
    for (size_t i = 0; i < json_array_size(vms); i++) {
        if (cli_vm_is_container(json_array_get(vms, i))) {
            return true;
        }
    }
    return false;
}

static int table_vms(const json_t *answer)
{
    bool typed = has_container(json_object_get(answer, "vms"));
    const char *const titles[] = {"NAME",
                                  "STATE",
                                  "HOST",
                                  "EPOCH",
                                  "CPUS",
                                  "MEMORY",
                                  "HA",
                                  "ADDRESS",
                                  typed ? "TYPE" : "REASON",
                                  typed ? "REASON" : NULL,
                                  NULL};
    struct table *table = table_create(titles);
    if (table == NULL) {
        return cli_fail("out of memory");
    }
    size_t index;
    json_t *vm;
    int failed = 0;
    json_array_foreach(json_object_get(answer, "vms"), index, vm)
    {
        const json_t *spec = json_object_get(vm, "spec");
        char memory[CLI_SIZE_SIZE];
        failed |= table_cell(table, "%s", cli_text(vm, "name"));
        failed |= table_cell(table, "%s", incidents_vm_state(vm));
        failed |= table_cell(table, "%s", cli_text(vm, "host"));
        failed |= table_cell(table, "%" PRIu64, cli_number(vm, "epoch"));
        failed |= table_cell(table, "%" PRIu64, cli_number(spec, "cpus"));
        failed |= table_cell(table, "%s", cli_size_field(spec, "memory", memory));
        failed |= table_cell(table, "%s", incidents_vm_ha(vm));
        const char *address = json_string_value(json_array_get(json_object_get(vm, "addresses"), 0));
        address = address != NULL ? address : ip_options_static_address(json_object_get(spec, "nics"));
        failed |= table_cell(table, "%.*s", (int)strcspn(address, "/"), address);
        failed |= typed ? table_cell(table, "%s", cli_vm_is_container(vm) ? "container" : "VM") : 0;
        failed |= cell_reasons(table, vm);
    }
    if (failed == 0) {
        table_print(table, stdout);
    }
    table_free(table);
    return failed == 0 ? CLI_OK : cli_fail("out of memory");
}

/* NULL: any. */
struct filter {
    char *host, *network, *state;
};

static bool fits(const json_t *vm, const struct filter *filter, const json_t *members)
{
    bool is_member = filter->network == NULL;
    for (size_t i = 0; !is_member && i < json_array_size(members); i++) {
        is_member = json_equal(json_array_get(members, i), json_object_get(vm, "name"));
    }
    return is_member && (filter->host == NULL || strcmp(cli_text(vm, "host"), filter->host) == 0) &&
           (filter->state == NULL || strcasecmp(incidents_vm_state(vm), filter->state) == 0 ||
            strcasecmp(cli_text(vm, "state"), filter->state) == 0);
}

static int list_filtered(struct cli *cli, const char *path, const struct filter *filter)
{
    json_auto_t *answer = NULL;
    json_auto_t *network = NULL;
    int status = filter->network != NULL ? cli_call(cli, "GET", NULL, &network, "/networks/%s", filter->network) : CLI_OK;
    status = status != CLI_OK ? status : cli_call(cli, "GET", NULL, &answer, "%s", path);
    json_t *vms = json_object_get(answer, "vms");
    for (size_t i = json_array_size(vms); i-- > 0;) {
        if (!fits(json_array_get(vms, i), filter, json_object_get(network, "vms"))) {
            (void)json_array_remove(vms, i);
        }
    }
    if (status == CLI_OK && json_array_size(vms) == 0 && filter->host != NULL) { /* a mistyped host must not look empty */
        json_auto_t *node = NULL;
        status = cli_call(cli, "GET", NULL, &node, "/nodes/%s", filter->host);
    }
    if (status == CLI_OK && json_array_size(vms) == 0 && filter->state != NULL && !cli->json) {
        (void)fprintf(stderr, "no VM matches; `drover vm list` shows their states\n");
    }
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    }
    return status != CLI_OK || cli->json ? status : table_vms(answer);
}

static int run_list(struct cli *cli, int argc, char **argv)
{
    static const struct option known[] = {
        {"tag", required_argument, NULL, OPTION_TAG}, {"node", required_argument, NULL, OPTION_NODE},
        {"network", required_argument, NULL, OPTION_NETWORK}, {"state", required_argument, NULL, OPTION_STATE},
        {NULL, 0, NULL, 0}};
    struct filter filter = {0};
    char path[sizeof("/vms?tag=") + LIMIT_NAME_SIZE] = "/vms";
    int option;
    while ((option = options_next(argc, argv, ":", known, NULL)) != -1) {
        if (option == OPTION_NODE || option == OPTION_NETWORK || option == OPTION_STATE) {
            *(option == OPTION_NODE ? &filter.host : option == OPTION_STATE ? &filter.state : &filter.network) = optarg;
            continue;
        }
        if (option != OPTION_TAG) {
            return cli_bad_option("vm list", argv, option);
        }
        if (strchr(optarg, ' ') != NULL || !id_name_typed(optarg) || strchr(path, '?') != NULL) {
            return cli_usage("vm list", "--tag takes one tag of lowercase letters, digits and hyphens");
        }
        (void)snprintf(path, sizeof(path), "/vms?tag=%s", optarg);
    }
    if (optind != argc) {
        return cli_usage("vm list", "unexpected argument %s", argv[optind]);
    }
    if ((filter.host != NULL && !id_name_typed(filter.host)) || (filter.network != NULL && !id_name_typed(filter.network))) {
        return cli_usage("vm list", "--node and --network take one name (see `drover node list`, `drover network list`)");
    }
    incidents_warn(cli);
    return list_filtered(cli, path, &filter);
}

int cli_vm_check_name(const char *verb, int argc, char **argv, int index)
{
    for (int i = index; i < argc; i++) {
        if (strncmp(argv[i], "--", 2) == 0) {
            return cli_usage(verb, "unknown option %s", argv[i]);
        }
    }
    if (index + 1 != argc || !id_name_typed(argv[index])) {
        return cli_usage(verb, "specify one VM (see `drover vm list`)");
    }
    return CLI_OK;
}

/* Prints nothing until the host has metrics of the VM. Their first two columns are CPU and memory. */
static void print_usage(struct cli *cli, const char *name)
{
    json_t *stats = NULL;
    struct error err = {0};
    char memory[CLI_SIZE_SIZE];
    if (client_call(cli->client, "GET", "/stats", NULL, &stats, NULL, &err) != 0) {
        return;
    }
    const json_t *values = json_object_get(json_object_get(stats, "vms"), name);
    if (values != NULL) {
        (void)printf("usage     CPU %.1f %%, memory %s\n", json_number_value(json_array_get(values, 0)),
                     cli_size((uint64_t)json_number_value(json_array_get(values, 1)), memory));
    }
    json_decref(stats);
}

static int run_show(struct cli *cli, int argc, char **argv)
{
    bool why = argc > 2 && (strcmp(argv[1], "--why") == 0 || strcmp(argv[2], "--why") == 0);
    if (why) {
        char *name = argv[strcmp(argv[1], "--why") == 0 ? 2 : 1];
        char *plain[] = {argv[0], name};
        int status = cli_vm_check_name("vm show", argc - 1, plain, 1);
        return status != CLI_OK ? status : cli_vm_why(cli, name);
    }
    int status = cli_vm_check_name("vm show", argc, argv, 1);
    json_t *vm = NULL;
    if (status == CLI_OK) {
        status = cli_call(cli, "GET", NULL, &vm, "/vms/%s", argv[1]);
    }
    if (status == CLI_OK) {
        status = cli_vm_show_answer(cli, vm);
    }
    if (status == CLI_OK && !cli->json && strcmp(cli_text(vm, "state"), "running") == 0) {
        print_usage(cli, cli_text(vm, "name"));
    }
    json_decref(vm);
    return status;
}

/* The options alone. `ret_tag` NULL: the command takes no --tag. */
static int parse_options(const char *verb, int argc, char **argv, struct cli_vm_wait *ret_wait, const char **ret_tag)
{
    const struct option known[] = {
        {"no-wait", no_argument, NULL, OPTION_NO_WAIT},
        {"timeout", required_argument, NULL, OPTION_TIMEOUT},
        {ret_tag != NULL ? "tag" : NULL, required_argument, NULL, OPTION_TAG},
        {strcmp(verb, "vm start") == 0 ? "anyway" : NULL, no_argument, NULL, OPTION_ANYWAY},
        {NULL, 0, NULL, 0},
    };
    *ret_wait = (struct cli_vm_wait){.wait = true, .timeout_s = CLI_WAIT_S_DEFAULT};
    int option;
    while ((option = options_next(argc, argv, ":", known, NULL)) != -1) {
        if (option == OPTION_NO_WAIT) {
            ret_wait->wait = false;
        } else if (option == OPTION_ANYWAY) {
            ret_wait->anyway = true;
        } else if (option == OPTION_TAG && ret_tag != NULL) {
            if (*ret_tag != NULL || strchr(optarg, ' ') != NULL || !id_name_typed(optarg)) {
                return cli_usage(verb, "--tag takes one tag of lowercase letters, digits and hyphens");
            }
            *ret_tag = optarg;
        } else if (option != OPTION_TIMEOUT) {
            return cli_bad_option(verb, argv, option);
        } else if (quantity_parse_seconds(verb, "--timeout", optarg, 1, 86400, &ret_wait->timeout_s) != CLI_OK) {
            return CLI_USAGE;
        }
    }
    return CLI_OK;
}

int cli_vm_parse_wait(const char *verb, int argc, char **argv, struct cli_vm_wait *ret_wait)
{
    int status = parse_options(verb, argc, argv, ret_wait, NULL);
    return status != CLI_OK ? status : cli_vm_check_name(verb, argc, argv, optind);
}

/* The VMs with that tag, or else of these names: all must be there before any is touched. */
static int choose(struct cli *cli, const char *verb, const char *tag, char **names, int count, json_t **ret_answer)
{
    if (tag != NULL && count > 0) {
        return cli_usage(verb, "specify either VM names or --tag");
    }
    int status = cli_call(cli, "GET", NULL, ret_answer, "/vms%s%s", tag != NULL ? "?tag=" : "", tag != NULL ? tag : "");
    json_t *vms = json_object_get(*ret_answer, "vms");
    if (status != CLI_OK || tag != NULL) {
        return status != CLI_OK || json_array_size(vms) > 0 ? status : cli_fail("no VM has the tag %s", tag);
    }
    json_t *chosen = json_array();
    for (int i = 0; status == CLI_OK && i < count; i++) {
        size_t at = 0;
        while (at < json_array_size(vms) && strcasecmp(cli_text(json_array_get(vms, at), "name"), names[i]) != 0) {
            at++;
        }
        if (at == json_array_size(vms)) {
            status = cli_fail("VM %s does not exist, so nothing was done; see `drover vm list`", names[i]);
        } else if (json_array_append(chosen, json_array_get(vms, at)) != 0) {
            status = cli_fail("out of memory");
        }
    }
    return json_object_set_new(*ret_answer, "vms", chosen) == 0 ? status : cli_fail("out of memory");
}

struct action {
    const char *name, *state;
    struct cli_vm_wait wait;
};

static int post(struct cli *cli, const struct action *action, const char *name, json_t **ret_vm)
{
    return cli_call(cli, "POST", action->wait.anyway ? json_pack("{s:b}", "anyway", true) : NULL, ret_vm, "/vms/%s/%s",
                    name, action->name);
}

/* All are asked before any is waited for, and one that fails holds up none. Those that were refused leave the list. */
static int act_on_all(struct cli *cli, const struct action *action, json_t *answer)
{
    json_t *vms = json_object_get(answer, "vms");
    size_t count = json_array_size(vms), failed = 0;
    for (size_t i = 0; i < json_array_size(vms);) {
        json_t *vm = NULL;
        if (post(cli, action, cli_text(json_array_get(vms, i), "name"), &vm) == CLI_OK) {
            (void)json_array_set_new(vms, i++, vm); /* it has that place */
        } else {
            (void)json_array_remove(vms, i);
            failed++;
        }
    }
    for (size_t i = 0; action->wait.wait && i < json_array_size(vms); i++) {
        json_t *vm = json_incref(json_array_get(vms, i));
        const char *name = cli_text(vm, "name");
        failed += vm_wait_state(cli, name, action->state, (unsigned)action->wait.timeout_s, &vm) != CLI_OK;
        (void)json_array_set_new(vms, i, vm);
    }
    int status = CLI_OK;
    if (cli->json) {
        cli_print_json(answer);
    } else {
        status = table_vms(answer);
    }
    return failed == 0 ? status : cli_fail("%zu of %zu VMs did not %s", failed, count, action->name);
}

/* One of the actions without a body: posts it, waits for `state`, shows the VM. */
static int act(struct cli *cli, int argc, char **argv, const char *name, const char *state)
{
    char verb[32];
    const char *tag = NULL;
    struct action action = {.name = name, .state = state};
    bool several = strcmp(name, "start") == 0 || strcmp(name, "stop") == 0;
    json_t *vm = NULL;
    (void)snprintf(verb, sizeof(verb), "vm %s", argv[0]);
    int status = parse_options(verb, argc, argv, &action.wait, several ? &tag : NULL);
    if (status == CLI_OK && several && (tag != NULL || argc - optind > 1)) {
        json_t *answer = NULL;
        status = choose(cli, verb, tag, argv + optind, argc - optind, &answer);
        status = status != CLI_OK ? status : act_on_all(cli, &action, answer);
        json_decref(answer);
        return status;
    }
    status = status != CLI_OK ? status : cli_vm_check_name(verb, argc, argv, optind);
    status = status != CLI_OK ? status : post(cli, &action, argv[optind], &vm);
    const json_t *migration = json_object_get(vm, "migration");
    bool is_deferred = (strcmp(name, "pause") == 0 || strcmp(name, "resume") == 0) && json_is_object(migration) &&
                       strcmp(cli_text(migration, "phase"), "moving_replicas") != 0;
    if (status == CLI_OK && is_deferred && !cli->json) {
        (void)fprintf(stderr, "VM '%s' will %s when its migration ends; `drover vm cancel %s` ends it now\n",
                      argv[optind], name, argv[optind]);
    }
    if (status == CLI_OK && action.wait.wait) {
        status = vm_wait_state(cli, argv[optind], state, (unsigned)action.wait.timeout_s, &vm);
    }
    if (status == CLI_OK) {
        status = cli_vm_show_answer(cli, vm);
    }
    json_decref(vm);
    return status;
}

static int run_start(struct cli *cli, int argc, char **argv)
{
    return act(cli, argc, argv, "start", "running");
}

static int run_stop(struct cli *cli, int argc, char **argv)
{
    return act(cli, argc, argv, "stop", "stopped");
}

static int run_kill(struct cli *cli, int argc, char **argv)
{
    return act(cli, argc, argv, "kill", "stopped");
}

static int run_pause(struct cli *cli, int argc, char **argv)
{
    return act(cli, argc, argv, "pause", "paused");
}

static int run_resume(struct cli *cli, int argc, char **argv)
{
    return act(cli, argc, argv, "resume", "running");
}

static int run_balloon(struct cli *cli, int argc, char **argv)
{
    static const char verb[] = "vm balloon";
    if (argc != 3 || !id_name_typed(argv[1])) {
        return cli_usage(verb, "specify one VM and a size (such as 512M) or `all`");
    }
    bool all = strcmp(argv[2], "all") == 0;
    json_t *body = json_pack("{s:s}", "memory", all ? "" : argv[2]);
    if (body == NULL) {
        return cli_usage(verb, "the size is not valid UTF-8");
    }
    json_t *vm = NULL;
    int status = cli_call(cli, "POST", body, &vm, "/vms/%s/balloon", argv[1]);
    if (status == CLI_OK) {
        status = cli_vm_show_answer(cli, vm);
    }
    json_decref(vm);
    return status;
}

static int run_rename(struct cli *cli, int argc, char **argv)
{
    static const struct option known[] = {{"restart", no_argument, NULL, 'r'}, {NULL, 0, NULL, 0}};
    bool restart = false;
    int option;
    while ((option = options_next(argc, argv, ":", known, NULL)) != -1) {
        if (option != 'r') {
            return cli_bad_option("vm rename", argv, option);
        }
        restart = true;
    }
    if (argc - optind != 2 || !id_name_typed(argv[optind]) || !id_name_typed(argv[optind + 1])) {
        return cli_usage("vm rename", "specify the VM and a new name of lowercase letters, digits and hyphens");
    }
    const char *name = argv[optind + 1];
    json_t *vm = NULL;
    int status = cli_call(cli, "POST", json_pack("{s:s, s:o*}", "name", name, "restart", restart ? json_true() : NULL),
                          &vm, "/vms/%s/rename", argv[optind]);
    if (status == CLI_OK && restart && strcmp(cli_text(vm, "name"), name) != 0) {
        status = task_wait(cli, cli_text(vm, "task"), 0);
        status = status != CLI_OK ? status : vm_wait_state(cli, name, "running", CLI_WAIT_S_DEFAULT, &vm);
    }
    if (status == CLI_OK && cli->json) {
        cli_print_json(vm);
    } else if (status == CLI_OK) {
        (void)printf("renamed %s to %s\n", argv[optind], name);
    }
    json_decref(vm);
    return status;
}

static int run_cancel(struct cli *cli, int argc, char **argv)
{
    json_t *vm = NULL, *node = NULL;
    int status = cli_vm_check_name("vm cancel", argc, argv, 1);
    status = status != CLI_OK ? status : cli_call(cli, "POST", NULL, &vm, "/vms/%s/cancel", argv[1]);
    if (status == CLI_OK && cli->json) {
        cli_print_json(vm);
    } else if (status == CLI_OK) {
        const char *host = cli_text(vm, "host");
        (void)printf("cancelling the migration of %s\n", argv[1]);
        (void)cli_call(cli, "GET", NULL, &node, "/nodes/%s", host); /* only for the note */
        if (json_is_true(json_object_get(node, "leaving"))) {
            (void)printf("%s is shutting down, so it tries again; `drover node shutdown %s --undo` ends that\n", host,
                         host);
        } else if (json_is_true(json_object_get(node, "draining"))) {
            (void)printf("%s blocks the drain of %s while it stays there; `drover node drain %s` migrates it again\n",
                         argv[1], host, host);
        }
    }
    json_decref(vm);
    json_decref(node);
    return status;
}

/* "web,web-2" */
static void tell_disks(const char *names, bool deleted)
{
    while (names != NULL && names[0] != '\0') {
        int size = (int)strcspn(names, ",");
        if (deleted) {
            (void)printf("deleted disk %.*s\n", size, names);
        } else {
            (void)printf("disk %.*s is kept; to delete it, run `drover disk delete %.*s`\n", size, names, size, names);
        }
        names += size + (names[size] == ',');
    }
}

static int run_delete(struct cli *cli, int argc, char **argv)
{
    static const struct option known[] = {{"disks", no_argument, NULL, 'd'},
                                          {"shutdown", no_argument, NULL, 's'},
                                          {"kill", no_argument, NULL, 'k'},
                                          {NULL, 0, NULL, 0}};
    const char *stop = "";
    bool disks = false;
    int option;
    while ((option = options_next(argc, argv, ":", known, NULL)) != -1) {
        if (option == 'd') {
            disks = true;
        } else if (option != 's' && option != 'k') {
            return cli_bad_option("vm delete", argv, option);
        } else if (stop[0] != '\0') {
            return cli_usage("vm delete", "specify either --shutdown or --kill");
        } else {
            stop = option == 'k' ? "?stop=kill" : "?stop=shutdown";
        }
    }
    int status = cli_vm_check_name("vm delete", argc, argv, optind);
    const char *name = argv[optind], *more = !disks ? "" : stop[0] != '\0' ? "&disks=1" : "?disks=1";
    json_t *answer = NULL;
    status = status != CLI_OK ? status : cli_call(cli, "DELETE", NULL, &answer, "/vms/%s%s%s", name, stop, more);
    if (status == CLI_OK && json_is_string(json_object_get(answer, "task"))) {
        status = task_wait(cli, cli_text(answer, "task"), 0);
        (void)json_object_set_new(answer, "state", json_string("deleted"));
    }
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    } else if (status == CLI_OK) {
        (void)printf("deleted %s\n", name);
        tell_disks(json_string_value(json_object_get(answer, "disks")), disks);
        if (json_is_true(json_object_get(answer, "bin"))) {
            (void)printf("`drover vm undelete %s` recovers it within a week\n", name);
        }
    }
    json_decref(answer);
    return status;
}

#define WAIT_HELP                                                                                                      \
    "\n"                                                                                                               \
    "  --no-wait          Return without waiting for the result.\n"                                                    \
    "  --timeout SECONDS  Wait this long (default: 120). If a shutdown is in progress, the default is\n"               \
    "                     120 seconds plus the VM's --stop-timeout.\n"

static const struct cli_command commands[] = {
    {"create", cli_vm_create, "Create and start a VM", NULL},
    {"import", cli_vm_import, "Import a VM from an OVA or a disk image", cli_vm_import_help},
    {"apply", cli_vm_apply, "Create or update VMs from a YAML file", cli_vm_apply_help},
    {"set", cli_vm_set, "Change a VM's configuration", NULL},
    {"rename", run_rename, "Rename a VM",
     "usage: drover vm rename VM NAME [--restart]\n"
     "\n"
     "The VM keeps its disks, snapshots, backups, events and metrics. Affinity rules that name the VM are\n"
     "updated. The disks are not renamed. A guest with cloud-init gets the new name as its hostname\n"
     "at its next start or failover, and a container also when it migrates. A running VM keeps running.\n"
     "\n"
     "  --restart  Shut down a running VM first, and start it again afterwards.\n"},
    {"list", run_list, "List VMs",
     "usage: drover vm list [--tag TAG] [--node HOST] [--network NAME] [--state STATE] [--json]\n"
     "\n"
     "  --node HOST     List only VMs on this host.\n"
     "  --network NAME  List only VMs on this named network.\n"
     "  --state STATE   List only VMs in this state, such as running or stopped.\n"
     "  --tag TAG       List only VMs with this tag (see `drover vm set VM --add-tag TAG`).\n"},
    {"show", run_show, "Show a VM's state and configuration",
     "usage: drover vm show [--why] VM [--json]\n"
     "\n"
     "  --why  Explain the last placement decision: the chosen host, and why the others were rejected.\n"},
    {"diagnose", cli_vm_diagnose, "Find out why a VM is slow",
     "usage: drover vm diagnose VM [--no-wait] [--json]\n"
     "\n"
     "Names the bottlenecks of the last 20 seconds, each with its measurement and a remedy: CPU contention,\n"
     "a configured limit, memory pressure, a slow drive, a resync or a backup. Run it while the VM is slow.\n"
     "\n"
     "  --no-wait  Do not wait for new measurements after a start, migration or changed limit.\n"},
    {"start", run_start, "Start a VM",
     "usage: drover vm start VM...|--tag TAG [--anyway] [--no-wait] [--timeout SECONDS]\n"
     "\n"
     "  --tag TAG          Start all VMs with this tag.\n"
     "  --anyway           Start a VM whose import was rolled back. Make sure that it is off at the source." WAIT_HELP},
    {"shutdown", run_stop, "Shut down a VM gracefully",
     "usage: drover vm shutdown VM...|--tag TAG [--no-wait] [--timeout SECONDS]\n"
     "\n"
     "Presses the ACPI power button and asks the guest agent to shut down. If the guest is still running\n"
     "after 10 minutes, the VM is powered off. This limit leaves Windows time to install updates; change\n"
     "it with `drover vm set VM --stop-timeout SECONDS`. The limit is only 60 seconds if no software in\n"
     "the guest handles the power button. `drover vm kill VM` powers off a VM immediately, even during a\n"
     "shutdown.\n"
     "\n"
     "  --tag TAG          Shut down all VMs with this tag." WAIT_HELP},
    {"kill", run_kill, "Power off a VM immediately",
     "usage: drover vm kill VM [--no-wait] [--timeout SECONDS]\n" WAIT_HELP},
    {"reboot", cli_vm_restart, "Shut down a VM and start it again", cli_vm_restart_help},
    {"reset", cli_vm_reset, "Reset a VM without shutting down the guest", cli_vm_reset_help},
    {"pause", run_pause, "Pause a VM", "usage: drover vm pause VM [--no-wait] [--timeout SECONDS]\n" WAIT_HELP},
    {"resume", run_resume, "Resume a paused VM",
     "usage: drover vm resume VM [--no-wait] [--timeout SECONDS]\n" WAIT_HELP},
    {"migrate", cli_vm_migrate, "Live-migrate a VM to another host", cli_vm_migrate_help},
    {"balloon", run_balloon, "Resize the memory of a running guest by ballooning",
     "usage: drover vm balloon VM SIZE|all\n"
     "\n"
     "Asks the guest to reduce its memory to SIZE, such as 512M; `all` restores the configured size, which\n"
     "is the maximum. The guest needs the virtio_balloon driver, and takes memory back if it runs short.\n"
     "`drover vm show VM` shows the current size.\n"},
    {"cancel", run_cancel, "Cancel a live migration", "usage: drover vm cancel VM\n"},
    {"stats", cli_vm_stats, "Show or compare the performance of VMs", cli_vm_stats_help},
    {"log", cli_vm_log, "Show a VM's log from all hosts", cli_vm_log_help},
    {"console", cli_vm_console, "Connect to a VM's serial console",
     "usage: drover vm console [--lines N | --no-history] VM\n"
     "\n"
     "Works from any host, and for several users at once. The last 64 KiB of output are shown first. Press\n"
     "Ctrl-] to disconnect. If stdin is not a terminal, the command exits once the input has ended and the\n"
     "guest has printed nothing for one second.\n"
     "\n"
     "  --lines N     Show only the last N lines of earlier output.\n"
     "  --no-history  Show no earlier output.\n"},
    {"exec", cli_vm_exec, "Run a command in a container", cli_vm_exec_help},
    {"rollback", cli_vm_back, "Roll back a VM to a snapshot", cli_vm_back_help},
    {"restore", cli_vm_restore, "Restore a VM from a backup", cli_vm_restore_help},
    {"files", cli_vm_files, "Restore individual files from a backup", cli_vm_files_help},
    {"clone", cli_vm_clone, "Clone a VM", cli_vm_clone_help},
    {"screen", cli_vm_screen, "Open a VM's screen in a VNC viewer", cli_vm_screen_help},
    {"screenshot", cli_vm_screenshot, "Save a screenshot of a VM", cli_vm_screenshot_help},
    {"type", cli_vm_type, "Send text and keystrokes to a VM", cli_vm_type_help},
    {"certificates", cli_vm_certificates, "Add Microsoft's 2023 Secure Boot certificates to a VM",
     cli_vm_certificates_help},
    {"password", cli_vm_password, "Reset a password inside the guest", cli_vm_password_help},
    {"delete", run_delete, "Delete a stopped VM, keeping its disks by default",
     "usage: drover vm delete VM [--disks] [--shutdown|--kill]\n"
     "\n"
     "The VM moves to the recycle bin. For one week, `drover vm undelete VM` can recover the VM and any\n"
     "disks that were deleted with it.\n"
     "\n"
     "  --disks     Also delete the VM's cluster disks.\n"
     "  --shutdown  Shut down a running VM first.\n"
     "  --kill      Power off a running VM first.\n"},
    {"undelete", cli_vm_undelete, "Recover a deleted VM from the recycle bin", cli_vm_undelete_help},
    {NULL, NULL, NULL, NULL},
};

const struct cli_noun *cli_vm_noun(void)
{
    static const struct cli_noun noun = {"vm", "VMs and containers", commands};
    return &noun;
}
