/* SPDX-License-Identifier: Apache-2.0 */
/* drover vm set, restart, reset. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/id.h"
#include "base/limits.h"
#include "cli/core/client.h"
#include "cli/core/confirm.h"
#include "cli/vm/boot_change.h"
#include "cli/vm/cloud_notes.h"
#include "cli/vm/cmd_vm.h"
#include "cli/image/image_described.h"
#include "cli/vm/vm_options.h"
#include "cli/vm/vm_sizes.h"
#include "cli/vm/vm_wait.h"
#include "proto/spec_fields.h"

static const char set_usage[] =
    "usage: drover vm set VM OPTION... [--restart] [--no-wait] [--timeout SECONDS]\n"
    "\n"
    "Takes the options of `drover vm create`, and leaves all other settings unchanged. You can make these\n"
    "changes while the VM runs:\n"
    "\n";

static const char set_rest[] =
    "  changing a CD-ROM; adding or removing virtio NICs and virtio or SCSI disks (a new disk must be raw);\n"
    "  --disk DISK,iops=N,bandwidth=SIZE and --net mac=MAC,bandwidth=SIZE;\n"
    "  --disk DISK,no-backup to exclude a disk from backups, and --disk DISK,backup to include it again\n"
    "\n"
    "  --cpu-limit PERCENT\n"
    "          The same as --cpu-quota. 100 is one host CPU, so half of 4 vCPUs is 200. 0 removes it.\n"
    "          A number with a decimal point counts CPUs: 0.5 is 50.\n"
    "  --add-tag TAG, --no-tag TAG\n"
    "          Add or remove one tag; --tags replaces the whole list.\n"
    "  --add-usb HOST:PORT, --no-usb HOST:PORT\n"
    "          Add or remove one USB device; --usb replaces the whole list.\n"
    "\n"
    "An option for a list, such as --hosts or --env, replaces the whole list; repeat it for several\n"
    "items. --ssh-key '' and --user-data '' remove their values.\n"
    "\n"
    "To set the boot order for the next start, add next-boot=N to --disk, --cdrom or --net. All other\n"
    "changes, such as --memory, --cpus, --tpm and --secure-boot, require a stopped VM or --restart. An\n"
    "empty value or 0 resets a setting, as in --hosts '' or --start-order 0.\n"
    "\n"
    "  --restart            Shut down the VM, apply the changes, and start it again.\n"
    "  --disk SIZE|DISK|PATH[,OPTION]...\n"
    "                       Add a disk, or change the options of an attached one.\n"
    "  --no-disk DISK|PATH  Detach a disk; its data is kept.\n"
    "  --eject IMAGE        Eject a CD-ROM.\n"
    "  --cdrom IMAGE        Insert a CD-ROM into an empty drive. Adding a drive requires a restart.\n"
    "  --net NETWORK|default|OPTION[,OPTION]...\n"
    "                       Add a NIC, or change the one selected by mac=MAC or by its position:\n"
    "                       --net net0,bandwidth=100Mbit limits the first NIC. Another bridge or VLAN\n"
    "                       requires a restart: --net net0,office --restart.\n"
    "  --ip ADDRESS/PREFIX|dhcp, --gateway ADDRESS\n"
    "                       Change the first NIC's address. When a VM gets its first one, cloud-init\n"
    "                       creates new SSH host keys, locks the default user's password and runs the\n"
    "                       user data again. Removing the last one with --ip '' selects DHCP.\n"
    "  --no-net MAC|netN    Remove a NIC.\n"
    "  --smbios KEY=VALUE   Set one SMBIOS string and keep the others. KEY= removes it, and '' removes all.\n"
    "  --virtio             Switch SATA disks and e1000e NICs to virtio, once the guest has the drivers.\n";

static int print_set_help(void)
{
    const struct spec_table table = spec_vm();
    unsigned in_line = 0;
    (void)fputs(set_usage, stdout);
    for (size_t i = 0; i < table.count; i++) {
        const struct spec_field *field = &table.fields[i];
        if ((field->at_once || field->limit) && field->word != NULL) {
            (void)printf("%s--%s,", in_line % 4 == 0 ? "  " : " ", field->word);
            (void)printf("%s%s%s", field->undo != NULL ? " --" : "", field->undo != NULL ? field->undo : "",
                         field->undo != NULL ? "," : "");
            (void)fputs(++in_line % 4 == 0 ? "\n" : "", stdout);
        }
    }
    (void)puts(in_line % 4 == 0 ? "  --no-ha" : " --no-ha");
    (void)fputs(set_rest, stdout);
    return CLI_OK;
}

const char cli_vm_restart_help[] =
    "usage: drover vm reboot VM [--no-wait] [--timeout SECONDS]\n"
    "\n"
    "The VM is powered off if the guest does not shut down in time (see `drover vm shutdown --help`). The\n"
    "cluster starts it again even if this command is interrupted.\n";

const char cli_vm_reset_help[] =
    "usage: drover vm reset VM [--no-wait] [--timeout SECONDS]\n"
    "\n"
    "Data that the guest has not written to its disks is lost.\n";

/* Waits for the VM's next life, and shows it. Takes `vm`, which is to be restarted. */
static int finish(struct cli *cli, const struct vm_options *options, json_t *vm)
{
    int status = options->wait ? vm_wait_restart(cli, options->name, (unsigned)options->timeout_s, &vm) : CLI_OK;
    if (status == CLI_OK) {
        status = cli_vm_show_answer(cli, vm);
    }
    json_decref(vm);
    return status;
}

/* ---- vm set --------------------------------------------------------------------------------- */

/* cli_text() is for people: "-" stands for nothing. */
static const char *text_of(const json_t *object, const char *field)
{
    const char *text = json_string_value(json_object_get(object, field));
    return text != NULL ? text : "";
}

static bool list_has(const char *list, const char *name)
{
    size_t length = strlen(name);
    for (const char *at = list; *at != '\0';) {
        size_t word = strcspn(at, ",");
        if (word == length && strncmp(at, name, length) == 0) {
            return true;
        }
        at += word + (at[word] == ',');
    }
    return false;
}

/* A rule about hosts is for the next one: the VM is not moved by it. */
static void tell_wrong_host(const json_t *vm)
{
    const json_t *spec = json_object_get(vm, "spec");
    const char *host = text_of(vm, "host"), *hosts = text_of(spec, "hosts");
    if (host[0] != '\0' &&
        ((hosts[0] != '\0' && !list_has(hosts, host)) || list_has(text_of(spec, "not_hosts"), host))) {
        (void)printf("\n%s is still on %s; run `drover vm migrate %s` to migrate it to a permitted host\n",
                     cli_text(vm, "name"), host, cli_text(vm, "name"));
    }
}

/* Copies the next name of `*list` that `other` lacks, and advances `*list`. False: there is none. */
static bool next_missing(const char **list, const char *other, char ret_name[LIMIT_NAME_SIZE])
{
    while (**list != '\0') {
        size_t length = strcspn(*list, ",");
        (void)snprintf(ret_name, LIMIT_NAME_SIZE, "%.*s", (int)length, *list);
        *list += length + ((*list)[length] == ',');
        if (length > 0 && !list_has(other, ret_name)) {
            return true;
        }
    }
    return false;
}

static bool is_no_other_vm(struct cli *cli, const char *own_name, char *name)
{
    char path[sizeof("/vms/") + LIMIT_NAME_SIZE];
    struct error err = {0};
    json_t *vm = NULL;
    (void)snprintf(path, sizeof(path), "/vms/%s", name);
    if (strcmp(name, own_name) == 0 || !id_name_typed(name)) {
        return true;
    }
    int rv = client_call(cli->client, "GET", path, NULL, &vm, NULL, &err);
    json_decref(vm);
    return rv != 0 && client_refused(cli->client, "vm_not_found");
}

/* A rule may name a VM that is created later, so an unknown name is accepted. It may also be a typing error. */
static void tell_replaced(struct cli *cli, const struct vm_options *options, const json_t *before, const char *field,
                          const char *option)
{
    const char *old = text_of(before, field), *next = text_of(options->body, field), *at = old;
    char dropped[LIMIT_NAME_SIZE], added[LIMIT_NAME_SIZE];
    bool adds = false;
    if (!next_missing(&at, next, dropped)) {
        return;
    }
    (void)fflush(stdout);
    for (at = next; next_missing(&at, old, added); adds = true) {
        if (is_no_other_vm(cli, options->name, added)) {
            (void)fprintf(stderr,
                          "warning: the rule for %s was replaced, but no other VM is named %s. To undo: drover vm set %s %s %s\n",
                          dropped, added, options->name, option, old);
            return;
        }
    }
    if (adds) {
        (void)fprintf(stderr, "note: %s replaced the whole list (%s); to add a VM, name all of them\n", option, old);
    }
}

/* What a new --hosts rule costs. */
static void tell_pin(const struct vm_options *options, const json_t *before)
{
    const char *hosts = text_of(options->body, "hosts");
    if (hosts[0] == '\0' || strcmp(hosts, text_of(before, "hosts")) == 0) {
        return;
    }
    (void)fflush(stdout);
    (void)fprintf(stderr, "note: %s is pinned to %s: %s. To undo: drover vm set %s --hosts ''\n", options->name, hosts,
                  strchr(hosts, ',') == NULL
                      ? "it cannot fail over, and it blocks a drain or an evacuation of that host"
                      : "it fails over and migrates only to these hosts",
                  options->name);
}

static int change(struct cli *cli, const struct vm_options *options, const json_t *compared, bool restart)
{
    json_t *vm = NULL;
    client_expect(cli->client, options->revision);
    int status = restart ? cli_call(cli, "POST", json_pack("{s:O}", "spec", options->body), &vm, "/vms/%s/restart",
                                    options->name)
                         : cli_call(cli, "PUT", json_incref(options->body), &vm, "/vms/%s", options->name);
    if (status != CLI_OK) {
        return status;
    }
    if (!cli->json) {
        cli_vm_print_changes(compared);
        (void)fflush(stdout);
    }
    bool wanted = strcmp(cli_text(vm, "wanted"), "running") == 0;
    bool stopping = strcmp(cli_text(vm, "state"), "stopping") == 0;
    bool restarts_failed_guest = wanted && stopping && !json_is_true(json_object_get(compared, "runs"));
    if (restart || restarts_failed_guest) {
        return finish(cli, options, vm);
    }
    if (options->wait && wanted && !stopping) {
        status = vm_wait_edit(cli, options->name, (unsigned)options->timeout_s, &vm);
    }
    if (status == CLI_OK && cli->json) {
        cli_print_json(vm);
    } else if (status == CLI_OK) {
        cli_vm_show_effects(vm, json_object_get(compared, "changes"));
        tell_wrong_host(vm);
    }
    json_decref(vm);
    return status;
}

/* The fields that differ, once each: "memory, disks". */
static void name_fields(const json_t *changes, char *ret_text, size_t size)
{
    size_t index, used = 0;
    json_t *item;
    const char *last = "";
    ret_text[0] = '\0';
    json_array_foreach(changes, index, item)
    {
        const char *field = cli_text(item, "field");
        if (strcmp(field, last) != 0 && used < size) {
            used += (size_t)snprintf(ret_text + used, size - used, "%s%s", used > 0 ? ", " : "", field);
        }
        last = field;
    }
}

/* How some of it could be had without a restart; "": in no way. */
static const char *what_waits(const json_t *changes)
{
    for (size_t i = 0; i < json_array_size(changes); i++) {
        const json_t *item = json_array_get(changes, i);
        const char *field = cli_text(item, "field");
        if (strcmp(field, "memory") == 0 || strcmp(field, "cpus") == 0) {
            return ". --next-memory and --next-cpus apply at the next start instead";
        }
        if (json_is_true(json_object_get(item, "boot_order"))) {
            return ". next-boot=N instead of boot=N applies at the next start";
        }
    }
    return "";
}

static int compare_and_change(struct cli *cli, const struct vm_options *options)
{
    json_t *compared = NULL;
    int status = vm_sizes_settle(cli, options->body);
    status = status != CLI_OK ? status : image_described_settle(cli, options->body, true);
    status = status != CLI_OK ? status : cli_call(cli, "POST", json_incref(options->body), &compared, "/vms/%s/compare",
                          options->name);
    if (status != CLI_OK) {
        return status;
    }
    const json_t *changes = json_object_get(compared, "changes");
    bool runs = json_is_true(json_object_get(compared, "runs"));
    bool asks = boot_change_warn(compared) && isatty(STDIN_FILENO) == 1 && isatty(STDERR_FILENO) == 1;
    if (json_array_size(changes) == 0) {
        status = cli->json ? CLI_OK : printf("%s: no change\n", options->name) < 0;
    } else if (runs && !options->restart && !json_is_false(json_object_get(compared, "restart"))) {
        char fields[200];
        name_fields(changes, fields, sizeof(fields));
        status = cli_fail("%s is running, and changing %s requires a restart; add --restart, or shut it down first%s",
                          options->name, fields, what_waits(changes));
    } else {
        status = asks ? confirm_ask("vm set", "change the bus") : CLI_OK;
        status = status != CLI_OK ? status : change(cli, options, compared, runs && options->restart);
    }
    json_decref(compared);
    return status;
}

int cli_vm_set(struct cli *cli, int argc, char **argv)
{
    struct vm_options options = {
        .verb = "vm set", .set = true, .wait = true, .timeout_s = CLI_WAIT_S_DEFAULT};
    if (cli_asks_help(argc, argv)) {
        return print_set_help();
    }
    int status = vm_options_look(&options, argc, argv);
    if (status == CLI_OK && (options.name == NULL || !id_name_typed(options.name))) {
        status = cli_usage("vm set", "specify one VM (see `drover vm list`)");
    }
    json_t *vm = NULL;
    status = status != CLI_OK ? status : cli_call_exact(cli, &vm, "/vms/%s", options.name);
    if (status != CLI_OK) {
        return status;
    }
    options.body = json_object_get(vm, "spec");
    json_t *revision = json_incref(json_object_get(options.body, "revision"));
    options.revision = json_string_value(revision);
    (void)json_object_del(options.body, "revision"); /* it goes beside it */
    json_t *before = json_deep_copy(options.body);
    options.nics_before = json_object_get(before, "nics");
    status = vm_options_parse(&options, argc, argv);
    if (status == CLI_OK && vm_options_merge_smbios(before, options.body) != 0) {
        status = cli_fail("out of memory");
    }
    status = status != CLI_OK ? status : compare_and_change(cli, &options);
    if (status == CLI_OK && !cli->json) {
        tell_replaced(cli, &options, before, "apart_from", "--apart-from");
        tell_replaced(cli, &options, before, "together_with", "--together-with");
        tell_pin(&options, before);
        cloud_notes_addresses(before, options.body);
        if (cli_number(vm, "epoch") > 0) {
            cloud_notes_first_boot(before, options.body);
        }
    }
    json_decref(before);
    json_decref(revision);
    json_decref(vm);
    return status;
}

/* ---- vm restart, vm reset --------------------------------------------------------------------- */

static int restart(struct cli *cli, const char *verb, bool kill, int argc, char **argv)
{
    struct cli_vm_wait wait;
    int status = cli_vm_parse_wait(verb, argc, argv, &wait);
    if (status != CLI_OK) {
        return status;
    }
    struct vm_options options = {.verb = verb, .wait = wait.wait, .timeout_s = wait.timeout_s};
    json_t *vm = NULL;
    options.name = argv[optind];
    status = cli_call(cli, "POST", json_pack("{s:b}", "kill", kill), &vm, "/vms/%s/restart",
                      options.name);
    return status != CLI_OK ? status : finish(cli, &options, vm);
}

int cli_vm_restart(struct cli *cli, int argc, char **argv)
{
    return restart(cli, "vm reboot", false, argc, argv);
}

int cli_vm_reset(struct cli *cli, int argc, char **argv)
{
    return restart(cli, "vm reset", true, argc, argv);
}
