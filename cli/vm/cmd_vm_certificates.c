/* SPDX-License-Identifier: Apache-2.0 */
/* drover vm certificates: those by which Secure Boot knows what Microsoft has signed. A disk that is sealed by them asks for its key when
 * they change, so nothing is changed before that was seen to, and all can be taken back. */
#include <stdio.h>
#include <string.h>

#include "cli/core/client.h"
#include "cli/core/options.h"
#include "cli/vm/cmd_vm.h"

#define SUSPEND "manage-bde -protectors -disable C: -RebootCount 0"

const char cli_vm_certificates_help[] =
    "usage: drover vm certificates VM [--suspended | --undo]\n"
    "\n"
    "Microsoft's Secure Boot certificates from 2011 expired in June 2026. New VMs also have the 2023\n"
    "certificates; this command adds them to an older VM. Without the 2023 certificates, the VM still\n"
    "boots but rejects newer boot loaders.\n"
    "\n"
    "  --suspended  Confirm that BitLocker is suspended or the disk is not encrypted. To suspend\n"
    "               BitLocker, run this in Windows as an administrator:\n"
    "               " SUSPEND "\n"
    "               Then shut down the VM. After it has started with the new certificates, run:\n"
    "               manage-bde -protectors -enable C:\n"
    "  --undo       Remove the 2023 certificates, so that an encrypted disk unlocks as before.\n";

static int judge(const json_t *vm, bool undo, bool suspended)
{
    const json_t *spec = json_object_get(vm, "spec");
    const char *name = cli_text(vm, "name");
    if (!json_is_true(json_object_get(spec, "secure_boot"))) {
        return cli_fail("%s does not use Secure Boot and needs no certificates", name);
    }
    if (undo && strcmp(cli_text(spec, "secure_boot_keys"), "2023") != 0) {
        return cli_fail("nothing to undo: this command did not add certificates to %s", name);
    }
    if (!undo && !suspended && json_is_true(json_object_get(spec, "tpm"))) {
        return cli_fail("if the disk of %s is encrypted, BitLocker would ask for its recovery key; run `" SUSPEND
                        "` in Windows as an administrator, shut down the VM, and add --suspended",
                        name);
    }
    return strcmp(cli_text(vm, "state"), "stopped") == 0
               ? CLI_OK
               : cli_fail("%s is not stopped; run `drover vm shutdown %s` first", name, name);
}

static int change(struct cli *cli, json_t *vm, bool undo)
{
    json_t *spec = json_object_get(vm, "spec"), *changed = NULL;
    const char *name = cli_text(vm, "name");
    json_t *revision = json_incref(json_object_get(spec, "revision"));
    client_expect(cli->client, json_string_value(revision));
    (void)json_object_del(spec, "revision"); /* it goes beside it */
    (void)json_object_set_new(spec, "secure_boot_keys",
                              json_string(undo ? "2011" : "2023")); /* without memory the call fails */
    int status = cli_call(cli, "PUT", json_incref(spec), &changed, "/vms/%s", name);
    if (status == CLI_OK && cli->json) {
        cli_print_json(changed);
    } else if (status == CLI_OK && undo) {
        (void)printf("From its next start, %s has only the 2011 certificates. If it does not boot, run `drover vm "
                     "certificates %s --suspended`\n",
                     name, name);
    } else if (status == CLI_OK) {
        (void)printf("From its next start, %s also has the 2023 certificates. If it asks for a recovery key, run "
                     "`drover vm certificates %s --undo`\n",
                     name, name);
    }
    json_decref(changed);
    json_decref(revision);
    return status;
}

int cli_vm_certificates(struct cli *cli, int argc, char **argv)
{
    static const struct option known[] = {
        {"undo", no_argument, NULL, 'u'}, {"suspended", no_argument, NULL, 's'}, {NULL, 0, NULL, 0}};
    bool undo = false, suspended = false;
    json_t *vm = NULL;
    int option;
    while ((option = options_next(argc, argv, ":", known, NULL)) != -1) {
        if (option != 'u' && option != 's') {
            return cli_bad_option("vm certificates", argv, option);
        }
        undo |= option == 'u';
        suspended |= option == 's';
    }
    int status = cli_vm_check_name("vm certificates", argc, argv, optind);
    status = status != CLI_OK ? status : cli_call_exact(cli, &vm, "/vms/%s", argv[optind]);
    status = status != CLI_OK ? status : judge(vm, undo, suspended);
    status = status != CLI_OK ? status : change(cli, vm, undo);
    json_decref(vm);
    return status;
}
