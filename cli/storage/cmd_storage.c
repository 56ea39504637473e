/* SPDX-License-Identifier: Apache-2.0 */
/* drover storage: what hosts keep the cluster's disks on. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/clock.h"
#include "base/id.h"
#include "cli/core/cli.h"
#include "cli/core/options.h"
#include "cli/storage/storage_key.h"
#include "cli/core/table.h"
#include "cli/storage/storage_parts.h"
#include "proto/disk/disk_cache.h"

#define DEVICES_SIZE 2048
#define DAY_SIZE     32

static const char *devices_text(const json_t *storage, char ret_text[DEVICES_SIZE])
{
    size_t index, used = 0;
    json_t *device;
    ret_text[0] = '\0';
    json_array_foreach(json_object_get(storage, "devices"), index, device)
    {
        int size = snprintf(ret_text + used, DEVICES_SIZE - used, "%s%s",
                            index > 0 ? " " : "", json_string_value(device));
        used += size > 0 && (size_t)size < DEVICES_SIZE - used ? (size_t)size : 0;
    }
    return ret_text[0] != '\0' ? ret_text : "-";
}

static const char *encrypted_text(const json_t *storage)
{
    return json_is_true(json_object_get(storage, "encrypted")) ? " (encrypted)" : "";
}

/* "14 March"; NULL: not within a year. */
static const char *full_text(const json_t *storage, char ret_text[DAY_SIZE])
{
    time_t seconds = (time_t)(cli_number(storage, "full_unix_ms") / MS_PER_S);
    struct tm local = {0};
    if (seconds == 0 || localtime_r(&seconds, &local) == NULL || strftime(ret_text, DAY_SIZE, "%e %B", &local) == 0) {
        return NULL;
    }
    return ret_text + (ret_text[0] == ' ');
}

static const char *write_time_text(const json_t *storage, char ret_text[DEVICES_SIZE])
{
    uint64_t us = cli_number(storage, "sync_write_us");
    (void)snprintf(ret_text, DEVICES_SIZE, "%.2f ms%s", (double)us / 1000, us > DISK_CACHE_SLOW_POOL_US ? " (slow)" : "");
    return us != 0 ? ret_text : "-";
}

static int print_storage(const json_t *answer)
{
    json_auto_t *parts = storage_parts_list(answer);
    bool named = json_array_size(parts) > json_array_size(json_object_get(answer, "storage"));
    const char *const titles[] = {"HOST", named ? "POOL" : "HOST", "SIZE", "PROVISIONED", "USED", "DEVICES", "LATENCY", "PROBLEM", NULL};
    size_t index;
    json_t *host;
    struct table *table = table_create(named ? titles : titles + 1);
    int rv = table == NULL ? -1 : 0;
    json_array_foreach(parts, index, host)
    {
        static const char *const sizes[] = {"size_bytes", "given_bytes", "used_bytes"};
        char devices[DEVICES_SIZE], size[CLI_SIZE_SIZE];
        rv = rv != 0 ? rv : table_cell(table, "%s", cli_text(host, "node"));
        rv = rv != 0 || !named ? rv : table_cell(table, "%s", cli_text(host, "pool"));
        for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
            uint64_t bytes = cli_number(host, sizes[i]);
            rv = rv != 0
                     ? rv
                     : table_cell(table, "%s", bytes != 0 ? cli_size(bytes, size) : "-");
        }
        rv = rv != 0 ? rv : table_cell(table, "%s%s", devices_text(host, devices), encrypted_text(host));
        rv = rv != 0 ? rv : table_cell(table, "%s", write_time_text(host, devices));
        rv = rv != 0 ? rv : table_cell(table, "%s", cli_text(host, "problem"));
    }
    if (rv == 0) {
        table_print(table, stdout);
    }
    json_array_foreach(parts, index, host)
    {
        char day[DAY_SIZE];
        const char *full = rv == 0 ? full_text(host, day) : NULL;
        if (full != NULL) {
            (void)printf("at last week's growth rate, the storage of %s will be full around %s\n", storage_parts_label(host).text, full);
        }
    }
    table_free(table);
    return rv == 0 ? CLI_OK : cli_fail("out of memory");
}

static int run_list(struct cli *cli, int argc, char **argv)
{
    static const struct cli_show show = {"storage list", "/storage", print_storage};
    return cli_show(cli, &show, argc, argv);
}

static void print_part(const json_t *storage)
{
    char text[DEVICES_SIZE], size[CLI_SIZE_SIZE];
    if (storage_parts_pool(storage) != NULL) {
        (void)printf("pool      %s\n", storage_parts_pool(storage));
    }
    (void)printf("devices   %s%s\n", devices_text(storage, text), encrypted_text(storage));
    (void)printf("size      %s", cli_size(cli_number(storage, "size_bytes"), size));
    (void)printf(", %s", cli_size(cli_number(storage, "given_bytes"), size));
    (void)printf(" provisioned (overcommit limit %s)", cli_size(cli_number(storage, "promise_bytes"), size));
    if (cli_number(storage, "bin_bytes") != 0) {
        (void)printf(" (plus %s in the recycle bin)", cli_size(cli_number(storage, "bin_bytes"), size));
    }
    if (json_is_true(json_object_get(storage, "seen")) && cli_number(storage, "size_bytes") != 0) {
        (void)printf(", %s used", cli_size(cli_number(storage, "used_bytes"), size));
        (void)printf("; metadata usage %" PRIu64 " %%",
                     cli_number(storage, "metadata_permille") / 10);
    }
    (void)printf("\n");
    if (cli_number(storage, "sync_write_us") != 0) {
        (void)printf("latency   %s for a durable write\n", write_time_text(storage, text));
    }
    const char *full = full_text(storage, text);
    if (full != NULL) {
        (void)printf("forecast  full around %s, at last week's growth rate\n", full);
    } else if (cli_number(storage, "size_bytes") != 0) {
        (void)printf("forecast  none: not full within a year, or less than a week of metrics\n");
    }
    if (cli_text(storage, "emptying")[0] == '/') {
        (void)printf("removing  %s, %" PRIu64 " %% evacuated\n", cli_text(storage, "emptying"),
                     cli_number(storage, "emptied_percent"));
    }
    if (strcmp(cli_text(storage, "not_emptied"), "-") != 0 && cli_text(storage, "not_emptied")[0] != '\0') {
        (void)printf("removal failed: %s\n", cli_text(storage, "not_emptied"));
    }
    if (strcmp(cli_text(storage, "problem"), "-") != 0) {
        (void)printf("problem   %s\n", cli_text(storage, "problem"));
    }
}

/* Steals `storage`. */
static int show(struct cli *cli, json_t *storage)
{
    const json_t *pools = storage_parts_pool(storage) == NULL ? json_object_get(storage, "pools") : NULL;
    if (cli->json) {
        cli_print_json(storage);
    } else {
        (void)printf("host      %s, replication address %s\n", cli_text(storage, "node"), cli_text(storage, "address"));
        print_part(storage);
    }
    for (size_t i = 0; !cli->json && i < json_array_size(pools); i++) {
        (void)putchar('\n');
        print_part(json_array_get(pools, i));
    }
    json_decref(storage);
    return CLI_OK;
}

static int run_show(struct cli *cli, int argc, char **argv)
{
    if (argc != 2 || !id_name_typed(argv[1])) {
        return cli_usage("storage show",
                         "specify one host (see `drover node list`)");
    }
    json_t *storage = NULL;
    int status = cli_call(cli, "GET", NULL, &storage, "/nodes/%s/storage", argv[1]);
    return status != CLI_OK ? status : show(cli, storage);
}

/* Takes --pool out of the arguments. */
static int take_pool(const char *verb, int *argc, char ***argv, const char **ret_pool)
{
    static const struct option known[] = {{"pool", required_argument, NULL, 'p'}, {NULL, 0, NULL, 0}};
    optind = 0;
    for (int option; (option = options_next(*argc, *argv, ":", known, NULL)) != -1;) {
        if (option != 'p') {
            return cli_bad_option(verb, *argv, option);
        }
        if (!id_name_typed(optarg)) {
            return cli_usage(verb, "--pool takes the name of a pool (see `drover pool list`)");
        }
        *ret_pool = optarg;
    }
    *argc -= optind - 1;
    *argv += optind - 1;
    return CLI_OK;
}

static int change(struct cli *cli, int argc, char **argv, const char *pool, const char *action)
{
    char devices[DEVICES_SIZE] = "";
    json_t *storage = NULL;
    for (int i = 2; i < argc; i++) {
        size_t used = strlen(devices);
        int size = snprintf(devices + used, sizeof(devices) - used, "%s%s",
                            i > 2 ? "," : "", argv[i]);
        bool missing = action[0] != '\0' && strcmp(argv[i], "missing") == 0;
        if ((argv[i][0] != '/' && !missing) || strchr(argv[i], ',') != NULL ||
            (size_t)size >= sizeof(devices) - used) {
            return cli_usage(action[0] == '\0' ? "storage add" : "storage remove",
                             "%s: specify the path of a device, such as /dev/sdb", argv[i]);
        }
    }
    json_t *body = json_pack("{s:s, s:s*}", "devices", devices, "pool", pool);
    int status =
        cli_call(cli, "POST", body, &storage, "/nodes/%s/storage%s", argv[1], action);
    return status != CLI_OK ? status : show(cli, storage);
}

static int run_add(struct cli *cli, int argc, char **argv)
{
    const char *pool = NULL;
    if (take_pool("storage add", &argc, &argv, &pool) != CLI_OK) {
        return CLI_USAGE;
    }
    return argc >= 3 && id_name_typed(argv[1])
               ? change(cli, argc, argv, pool, "")
               : cli_usage("storage add",
                           "specify a host and its devices, such as n1 /dev/sdb");
}

static int run_remove(struct cli *cli, int argc, char **argv)
{
    const char *pool = NULL;
    if (take_pool("storage remove", &argc, &argv, &pool) != CLI_OK) {
        return CLI_USAGE;
    }
    return argc == 3 && id_name_typed(argv[1])
               ? change(cli, argc, argv, pool, "/remove")
               : cli_usage("storage remove", "specify a host and one of its devices");
}

static int run_recreate(struct cli *cli, int argc, char **argv)
{
    const char *pool = NULL;
    if (take_pool("storage recreate", &argc, &argv, &pool) != CLI_OK) {
        return CLI_USAGE;
    }
    if (argc != 2 || !id_name_typed(argv[1])) {
        return cli_usage("storage recreate", "specify one host (see `drover node list`)");
    }
    json_t *storage = NULL;
    int status = cli_call(cli, "POST", json_pack("{s:s*}", "pool", pool), &storage, "/nodes/%s/storage/recreate", argv[1]);
    return status != CLI_OK ? status : show(cli, storage);
}

static const struct cli_command commands[] = {
    {"list", run_list, "List the storage capacity and usage of each host",
     "usage: drover storage list [--json]\n"
     "\n"
     "  SIZE         Total size of the host's devices.\n"
     "  PROVISIONED  Total size of the replicas on the host. Disks are thin-provisioned, so this total may\n"
     "               reach 1.5 times SIZE (see disk-promise in `drover cluster set --help`).\n"
     "  USED         Space in use.\n"
     "  LATENCY      Time of one durable write to the slowest device; slow above 0.5 ms.\n"
     "\n"
     "If a host's storage is forecast to be full within a year, the date is printed below the table.\n"},
    {"show", run_show, "Show a host's storage pool",
     "usage: drover storage show HOST [--json]\n"},
    {"add", run_add, "Add devices to a host's storage pool",
     "usage: drover storage add HOST DEVICE... [--pool POOL]\n"
     "\n"
     "A device that holds data is refused. A host without devices stores its disks in a file.\n"
     "\n"
     "  --pool POOL  A replicated pool from `drover pool add` (default: main). Only main can be in a file.\n"
     "\n"
     "example: drover storage add n1 /dev/sdb /dev/sdc\n"},
    {"remove", run_remove, "Evacuate a device and remove it from the pool",
     "usage: drover storage remove HOST DEVICE|missing [--pool POOL]\n"
     "\n"
     "Moves the device's data to the host's other devices while VMs run. A long evacuation continues in\n"
     "the background; `drover storage show HOST` shows its progress.\n"
     "\n"
     "Specify `missing` for a device that no longer exists. All replicas on the host are then discarded,\n"
     "and rebuilt from the replicas on other hosts. If the host has no device left, it stores the rebuilt\n"
     "replicas in a file.\n"
     "\n"
     "  --pool POOL  The pool whose device is missing (default: main).\n"},
    {"recreate", run_recreate, "Recreate an empty storage pool to reset its snapshot counter",
     "usage: drover storage recreate HOST [--pool POOL]\n"
     "\n"
     "A pool can take 16.7 million snapshots in its lifetime, and each backup and recovery point takes one\n"
     "per disk. The last 5% are reserved for replica moves, rebuilds, DR failovers and clones of existing\n"
     "snapshots. This command creates a new pool on the same devices. It refuses a pool that holds data.\n"
     "\n"
     "To empty the pool, migrate the VMs away, and run `drover disk move DISK --from HOST --to OTHER` for\n"
     "each. Then empty the recycle bin, and delete the snapshots that only this host has.\n"
     "\n"
     "With two hosts, run `drover disk replicas DISK 1` before the move, and set 2 again at the end. A\n"
     "single host needs a temporary second host. At a DR site, `drover standby disconnect` empties the\n"
     "pool, and all data is transferred again when you reconnect.\n"
     "\n"
     "  --pool POOL  The replicated pool (default: main).\n"},
    {"encrypt", storage_key_encrypt, "Encrypt the hosts' storage",
     "usage: drover storage encrypt [HOST] [--key FILE|- | --ask]\n"
     "\n"
     "Encrypts the storage of one host, or of all. All hosts share one key, which is generated and shown\n"
     "once. No host stores the key: enter it after every boot with `drover storage unlock`. Without the\n"
     "key, the disks are lost.\n"
     "\n"
     "  --key FILE  Read your own key, of at least 12 characters, from the first line of FILE; - reads\n"
     "              stdin.\n"
     "  --ask       Prompt for your own key.\n"
     "\n"
     "Devices that already hold disks stay unencrypted; devices added later are encrypted. To encrypt\n"
     "existing disks, add a new device with `drover storage add`, then remove the unencrypted device with\n"
     "`drover storage remove`.\n"},
    {"unlock", storage_key_unlock, "Unlock encrypted storage after a boot",
     "usage: drover storage unlock [HOST] [--key FILE|-]\n"
     "\n"
     "Prompts for the key, and unlocks HOST or all locked hosts. Their VMs then start automatically. Case,\n"
     "spaces and hyphens in the key are ignored. If no host is locked, the command only checks the key.\n"
     "\n"
     "  --key FILE  Read the key from the first line of FILE; - reads stdin.\n"},
    {NULL, NULL, NULL, NULL},
};

const struct cli_noun *cli_storage_noun(void)
{
    static const struct cli_noun noun = {"storage", "Host storage pools", commands};
    return &noun;
}
