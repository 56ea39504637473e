/* SPDX-License-Identifier: Apache-2.0 */
/* drover vm import: a VM of another product, with its disks. */
#include <stdio.h>
#include <string.h>

#include "base/id.h"
#include "cli/core/cli.h"
#include "cli/image/image_described.h"
#include "cli/import/container_import.h"
#include "cli/import/disk_import.h"
#include "cli/import/import_source.h"
#include "cli/import/vm_imported.h"
#include "cli/vm/cmd_vm.h"
#include "cli/vm/vm_options.h"
#include "cli/vm/vm_sizes.h"
#include "cli/vm/vm_wait.h"

const char cli_vm_import_help[] =
    "usage: drover vm import NAME FILE|URL|- [--pool POOL] [OPTION]...\n"
    "\n"
    "Creates a VM from an OVA, or from an OVF with its disks in the same directory. The VM keeps its\n"
    "memory, vCPUs, firmware, NICs and MAC addresses; its disks are named NAME, NAME-2 and so on. Shut\n"
    "down the source VM first.\n"
    "\n"
    "A single disk image (VMDK, VHDX, qcow2 and others) yields a VM with " VM_IMPORTED_MEMORY
    " of memory. The options of\n"
    "`drover vm create` override the file's settings. --pool selects the pool of the imported disks.\n"
    "\n"
    "A vzdump archive of a Proxmox VE container (vzdump-lxc-*.tar*) on this host yields a container.\n"
    "--disk SIZE then sets the size of its root disk, and --disk SIZE,mount=PATH that of a mount point.\n"
    "\n"
    "examples:\n"
    "  drover vm import web old.ova\n"
    "  drover vm import db old.vhdx --memory 8G --firmware uefi --no-start\n";

/* Debian's boot loader is found by a firmware that knows it, unless it was installed for any. */
static void tell_loader(const struct cli *cli, const json_t *machine, const json_t *body)
{
    bool windows = json_is_true(json_object_get(machine, "windows"));
    if (strcmp(cli_text(body, "firmware"), "uefi") == 0 && !windows && !cli->quiet) {
        (void)fprintf(stderr,
                      "note: if the VM boots into the UEFI shell, fs0:\\EFI\\debian\\shimx64.efi starts Debian; "
                      "docs/how-to/import.md has a permanent fix\n");
    }
}

/* `given`: the user's options alone. */
static void tell_guessed_firmware(const struct disk_import *disks, const json_t *given)
{
    bool chosen = json_object_get(given, "firmware") != NULL || json_object_get(given, "kernel") != NULL;
    if (disks->machine == NULL && !chosen && !disks->cli->quiet) {
        (void)fprintf(
            stderr,
            "note: a disk image does not specify firmware, so the VM uses BIOS. If its system was installed for "
            "UEFI, run: drover vm set %s --firmware uefi --restart\n",
            disks->name);
    }
}

static int import_vm(struct cli *cli, struct vm_options *options, json_t **ret_vm)
{
    struct disk_import disks = {.cli = cli,
                                .name = options->name,
                                .source = options->source,
                                .options = json_pack("{s:s*}", "pool", options->pool),
                                .for_vm = true,
                                .nics = json_object_get(options->body, "nics")};
    int status = disk_import_check_vm_name(cli, options->name);
    status = status == CLI_OK ? vm_sizes_settle(cli, options->body) : status;
    status = status == CLI_OK ? image_described_settle(cli, options->body, false) : status;
    status = status == CLI_OK ? disk_import_run(&disks) : status;
    if (status == CLI_OK) {
        tell_guessed_firmware(&disks, options->body);
    }
    status = status == CLI_OK ? vm_imported_describe(&disks, options->body) : status;
    if (status == CLI_OK) {
        tell_loader(cli, disks.machine, options->body);
        status = cli_call(cli, "POST", json_incref(options->body), ret_vm, "/vms");
        if (status != CLI_OK) {
            (void)fprintf(stderr,
                          "the disks were imported (see `drover disk list`); pass them to 'drover vm create' with "
                          "--disk %s\n",
                          disks.name);
        }
    }
    json_decref(disks.options);
    json_decref(disks.machine);
    return status;
}

static int import_container(struct cli *cli, struct vm_options *options, json_t **ret_vm)
{
    json_auto_t *source = json_object(), *listed = NULL;
    int status = vm_sizes_settle(cli, options->body);
    status = status != CLI_OK ? status : import_source_login(options->source, NULL, source);
    status = status != CLI_OK ? status : import_source_look(cli, source, &listed);
    const json_t *machine = json_array_get(json_object_get(listed, "machines"), 0);
    status = status != CLI_OK ? status : import_source_check(machine);
    if (status == CLI_OK && !container_import_is_listed(machine)) {
        return cli_fail("cannot import %s: the host found no container in it; check the file with 'drover import list'",
                        options->source);
    }
    status = status != CLI_OK ? status : import_source_set_pool(machine, options->pool);
    return status != CLI_OK ? status : container_import_run(cli, machine, options->source, options->body, ret_vm);
}

static int import(struct cli *cli, struct vm_options *options)
{
    json_t *vm = NULL;
    int status = container_import_is_archive(options->source) ? import_container(cli, options, &vm)
                                                              : import_vm(cli, options, &vm);
    if (status == CLI_OK && options->wait && strcmp(cli_text(vm, "wanted"), "running") == 0) {
        status = vm_wait_state(cli, options->name, "running", (unsigned)options->timeout_s, &vm);
    }
    status = status == CLI_OK ? cli_vm_show_answer(cli, vm) : status;
    json_decref(vm);
    return status;
}

int cli_vm_import(struct cli *cli, int argc, char **argv)
{
    struct vm_options options = {.verb = "vm import",
                                 .body = json_object(),
                                 .imports = true,
                                 .start = true,
                                 .wait = true,
                                 .timeout_s = CLI_WAIT_S_DEFAULT};
    int status = vm_options_parse(&options, argc, argv);
    if (status == CLI_OK && (options.name == NULL || options.source == NULL)) {
        status = cli_usage("vm import", "specify a name for the VM, and a file, a URL or -: drover vm import web "
                                        "old.ova");
    }
    if (status == CLI_OK && options.pool != NULL && !id_name_valid(options.pool)) {
        status = cli_usage("vm import", "--pool takes a name from 'drover pool list'");
    }
    if (status == CLI_OK && (json_object_set_new(options.body, "name", json_string(options.name)) != 0 ||
                             json_object_set_new(options.body, "start", json_boolean(options.start)) != 0)) {
        status = cli_usage("vm import", "the name is not valid UTF-8");
    }
    status = status == CLI_OK ? import(cli, &options) : status;
    json_decref(options.body);
    return status;
}
