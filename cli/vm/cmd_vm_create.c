/* SPDX-License-Identifier: Apache-2.0 */
/* drover vm create. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/limits.h"
#include "cli/core/client.h"
#include "cli/vm/cloud_notes.h"
#include "cli/vm/cmd_vm.h"
#include "cli/image/image_described.h"
#include "cli/vm/vm_options.h"
#include "cli/vm/vm_sizes.h"
#include "cli/vm/vm_wait.h"
#include "cli/vm/vm_windows.h"
#include "proto/spec_help.h"

/* Of a cloud image, where nobody says more. */
#define CLOUD_MEMORY "1G"
#define CONTAINER_MEMORY "256M"

static const char usage[] =
    "usage: drover vm create NAME --disk image=IMAGE --ssh-key FILE [OPTION]...\n"
    "       drover vm create NAME --memory SIZE --disk SIZE --cdrom FILE [OPTION]...\n"
    "       drover vm create NAME --windows --disk SIZE --cdrom FILE [OPTION]...\n"
    "       drover vm create NAME --memory SIZE (--kernel FILE [--initrd FILE] [--cmdline TEXT] |\n"
    "                        --firmware bios|uefi|FILE [--vars FILE]) [OPTION]...\n"
    "       drover vm create NAME --container SOURCE [--disk SIZE] [OPTION]...\n"
    "       drover vm create NAME --template VM     (see drover vm clone --help)\n"
    "\n"
    "With --ssh-key, --user, --user-data or --ip, the VM defaults to " CLOUD_MEMORY " of memory, BIOS and one NIC.\n"
    "A path that starts with \"/\" must be the same file or device on every host that may run the VM.\n"
    "`drover vm set` takes the same options to change an existing VM. Below, \"the next start\" and\n"
    "\"default: unchanged\" apply only to `drover vm set`.\n"
    "\n";

static const char examples[] =
    "\n"
    "examples:\n"
    "  drover vm create web --disk image=debian-13.qcow2,size=20G --ssh-key ~/.ssh/id_ed25519.pub\n"
    "  drover vm create mail --memory 2G --disk 40G --cdrom debian-13.iso --net default\n"
    "  drover vm create dc1 --windows --disk 80G --cdrom server.iso\n"
    "  drover vm create dns --container debian-13.tar.zst --disk 4G --memory 256M\n"
    "  drover vm create www --container docker://docker.io/library/nginx:stable --disk 10G,mount=/srv\n"
    "  drover vm create db --memory 4G --firmware uefi --disk /srv/db.qcow2 --cdrom /srv/installer.iso\n";

static int print_help(void)
{
    const struct spec_help help = {.out = stdout, .column = 19, .width = 120};
    (void)fputs(usage, stdout);
    spec_help_option(&help, "--windows",
                     "use defaults for Windows: 4 vCPUs, 8G of memory, UEFI, a local-time clock, one NIC, and a "
                     "CD-ROM drive with the virtio drivers if the cluster has that image. Other options override "
                     "these");
    spec_help_option(&help, "--container SOURCE",
                     "create a system container from a root archive or an OCI image: a cluster image, a local file, a "
                     "URL, or docker://REGISTRY/NAME:TAG (requires skopeo). With none, the first --disk names an "
                     "existing container disk. Defaults: a 4G disk, " CONTAINER_MEMORY " of memory and one NIC");
    spec_help_vm(&help, NULL, "vars");
    spec_help_option(&help, "--disk SIZE[,copies=1|2]",
                     "create an empty disk, such as 40G, in the default pool");
    spec_help_option(&help, "--disk image=IMAGE|FILE|URL[,size=SIZE]", "create a cluster disk from an image");
    spec_help_option(&help, "--disk DISK", "attach an existing disk by name");
    spec_help_words(&help, "--disk PATH[,OPTION]...",
        "attach an image file, a block device or nbd://HOST:PORT/NAME. Options of all forms of --disk:", spec_disk());
    spec_help_option(&help, "--cdrom IMAGE|FILE|URL|PATH[,boot=N]",
        "add a CD-ROM drive with this image; none adds an empty drive");
    spec_help_words(&help, "--net NETWORK|default|OPTION[,OPTION]...", "add a NIC. Options:", spec_nic());
    spec_help_option(&help, "--ip ADDRESS/PREFIX|dhcp",
                     "give the first NIC a static address, through cloud-init in the guest; once each for IPv4 and IPv6");
    spec_help_option(&help, "--gateway ADDRESS", "default gateway of the first NIC; once each for IPv4 and IPv6");
    spec_help_vm(&help, "vars", NULL);
    spec_help_option(&help, "--no-start", "create the VM without starting it");
    spec_help_option(&help, "--no-wait", "do not wait until the VM is running");
    spec_help_option(&help, "--timeout SECONDS", "wait this long for the VM to run (default: 120)");
    (void)fputs(examples, stdout);
    return CLI_OK;
}

static bool has_text(const json_t *body, const char *field)
{
    return json_string_length(json_object_get(body, field)) > 0;
}

/* A disk of the cluster's is for a system that is installed there. */
static bool has_own_disk(const json_t *body)
{
    size_t index;
    json_t *disk;
    json_array_foreach(json_object_get(body, "disks"), index, disk)
    {
        if (has_text(disk, "size") || has_text(disk, "disk") || has_text(disk, "image")) {
            return true;
        }
    }
    return false;
}

/* A cloud image needs no more than its disk and who may log in. */
static int fill_in(json_t *body)
{
    const json_t *nic = json_array_get(json_object_get(body, "nics"), 0);
    bool cloud = has_text(body, "ssh_keys") || has_text(body, "user") || has_text(body, "user_data") ||
                 has_text(nic, "ip") || has_text(nic, "ip6");
    int failed = 0;
    if (cloud && !has_text(body, "memory")) {
        failed |= json_object_set_new(body, "memory", json_string(CLOUD_MEMORY));
    }
    if ((cloud || has_own_disk(body)) && !has_text(body, "kernel") && !has_text(body, "firmware")) {
        failed |= json_object_set_new(body, "firmware", json_string("bios"));
    }
    if (cloud && json_object_get(body, "nics") == NULL) {
        failed |= json_object_set_new(body, "nics", json_pack("[{}]"));
    }
    return failed == 0 ? CLI_OK : cli_fail("out of memory");
}

/* The cluster gives the root disk its default size, and its image to the other new disks. */
static int fill_in_container(struct cli *cli, json_t *body, const char *source)
{
    if (json_object_update_missing_new(
            body, json_pack("{s:s, s:[{}], s:[]}", "memory", CONTAINER_MEMORY, "nics", "disks")) != 0) {
        return cli_fail("out of memory");
    }
    int status = vm_sizes_settle(cli, body);
    if (status != CLI_OK || strcmp(source, "none") == 0) {
        return status;
    }
    json_t *disks = json_object_get(body, "disks");
    const json_t *first = json_array_get(disks, 0);
    if ((first == NULL || has_text(first, "mount") || json_is_true(json_object_get(first, "cdrom"))) &&
        json_array_insert_new(disks, 0, json_object()) != 0) {
        return cli_fail("out of memory");
    }
    json_t *root = json_array_get(disks, 0);
    if (has_text(root, "image") || has_text(root, "disk") || has_text(root, "path")) {
        return cli_usage("vm create", "--container SOURCE fills a new root disk; give the first --disk only a size, or "
                                      "use --container none");
    }
    return source[0] != '\0' && json_object_set_new(root, "image", json_string(source)) == 0
               ? CLI_OK
               : cli_usage("vm create", "--container takes an image, a file, a URL or docker://REGISTRY/NAME:TAG");
}

static int describe(struct cli *cli, struct vm_options *options, int argc, char **argv)
{
    int status = vm_options_parse(options, argc, argv);
    if (status == CLI_OK && options->name != NULL &&
        json_object_set_new(options->body, "name", json_string(options->name)) != 0) {
        status = cli_usage("vm create", "the name is not valid UTF-8");
    }
    if (status == CLI_OK && options->container != NULL) {
        status = options->windows ? cli_usage("vm create", "a container cannot run Windows; omit --container or --windows")
                                  : fill_in_container(cli, options->body, options->container);
    } else {
        status = status == CLI_OK && options->windows ? vm_windows_settle(cli, options->body) : status;
        status = status != CLI_OK ? status : fill_in(options->body);
    }
    if (status == CLI_OK && !has_text(options->body, "name")) {
        status = cli_usage("vm create", "the VM needs a name: drover vm create NAME ...");
    } else if (status == CLI_OK && !has_text(options->body, "memory")) {
        status = cli_usage("vm create", "--memory is required, for example --memory 2G");
    }
    if (status == CLI_OK &&
        json_object_set_new(options->body, "start", json_boolean(options->start)) != 0) {
        status = cli_fail("out of memory");
    }
    return status;
}

/* The VM is recorded: waits for it if it is to run, and shows it. Takes `vm`. */
static int finish(struct cli *cli, json_t *vm, const struct vm_options *options)
{
    char name[LIMIT_NAME_SIZE];
    (void)snprintf(name, sizeof(name), "%s", cli_text(vm, "name"));
    int status = CLI_OK;
    if (options->wait && strcmp(cli_text(vm, "wanted"), "running") == 0) {
        status = vm_wait_state(cli, name, "running", (unsigned)options->timeout_s, &vm);
    }
    if (status == CLI_OK) {
        status = cli_vm_show_answer(cli, vm);
    }
    if (status == CLI_OK && !cli->json) {
        cloud_notes_addresses(NULL, json_object_get(vm, "spec"));
    }
    json_decref(vm);
    return status;
}

/* A VM of that name that could never start is replaced. Older leaders do that unasked, and do not know the parameter. */
static int create(struct cli *cli, json_t *body, json_t **ret_vm)
{
    struct error err = {0};
    if (client_call(cli->client, "POST", "/vms", body, ret_vm, NULL, &err) == 0) {
        cli_take_answer(cli, *ret_vm);
        return CLI_OK;
    }
    return client_refused(cli->client, "vm_exists") ? cli_call(cli, "POST", json_incref(body), ret_vm, "/vms?replace=yes")
                                                    : cli_fail("%s", err.text);
}

int cli_vm_create(struct cli *cli, int argc, char **argv)
{
    struct vm_options options = {.verb = "vm create",
                                 .body = json_object(),
                                 .start = true,
                                 .wait = true,
                                 .timeout_s = CLI_WAIT_S_DEFAULT};
    if (cli_asks_help(argc, argv)) {
        json_decref(options.body);
        return print_help();
    }
    if (cli_vm_has_template(argc, argv)) {
        json_decref(options.body);
        return cli_vm_create_from(cli, argc, argv);
    }
    int status = describe(cli, &options, argc, argv);
    if (status != CLI_OK) {
        json_decref(options.body);
        return status;
    }
    json_t *vm = NULL;
    status = vm_sizes_settle(cli, options.body);
    status = status != CLI_OK ? status : image_described_settle(cli, options.body, false);
    if (status != CLI_OK) {
        json_decref(options.body);
        return status;
    }
    status = create(cli, options.body, &vm);
    image_described_forget(cli, options.body);
    json_decref(options.body);
    return status != CLI_OK ? status : finish(cli, vm, &options);
}
