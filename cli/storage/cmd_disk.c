/* SPDX-License-Identifier: Apache-2.0 */
/* drover disk: the disks of the cluster's. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/formats/size.h"
#include "base/id.h"
#include "cli/core/cli.h"
#include "cli/core/confirm.h"
#include "cli/core/options.h"
#include "cli/storage/cmd_bin.h"
#include "cli/storage/cmd_disk_move.h"
#include "cli/storage/lost_text.h"
#include "cli/storage/snapshots.h"
#include "cli/storage/cmd_disk_import.h"
#include "cli/storage/disk_protection.h"
#include "cli/core/state_names.h"
#include "cli/core/table.h"
#include "cli/core/time_text.h"
#include "cli/storage/move_text.h"

enum { OPTION_COPIES = 1, OPTION_ON, OPTION_TO, OPTION_FROM, OPTION_COPY_OF, OPTION_HALF_FILLED, OPTION_CONTAINER, OPTION_ZEROS, OPTION_CACHE, OPTION_POOL,
       OPTION_ALL, OPTION_DECRYPT, OPTION_PATH, OPTION_LEAVE_SNAPSHOTS, OPTION_NO_WAIT, OPTION_YES };

#define HOSTS_SIZE 200

/* ---- shown ------------------------------------------------------------------------- */

/* "n1, n2 (out of date)" */
static const char *copies_text(const json_t *disk, char ret_text[HOSTS_SIZE])
{
    size_t index, used = 0;
    json_t *copy;
    ret_text[0] = '\0';
    json_array_foreach(json_object_get(disk, "copies"), index, copy)
    {
        const char *state = cli_text(copy, "state");
        bool current = strcmp(state, "current") == 0;
        int size = snprintf(ret_text + used, HOSTS_SIZE - used, "%s%s%s%s%s", index > 0 ? ", " : "",
                            cli_text(copy, "host"), current ? "" : " (", current ? "" : state_name(STATE_OF_REPLICA, copy),
                            current ? "" : ")");
        used += size > 0 && (size_t)size < HOSTS_SIZE - used ? (size_t)size : 0;
    }
    return ret_text;
}

/* On stderr, so that scripts read only the table. */
static void advise_caches(const json_t *disks)
{
    size_t count = 0;
    (void)fflush(stdout);
    for (size_t i = 0; i < json_array_size(disks); i++) {
        const json_t *disk = json_array_get(disks, i);
        if (json_is_true(json_object_get(disk, "cache_advised"))) {
            (void)fprintf(stderr, "%s %s", count++ == 0 ? "\nThese disks write through to slow storage:" : ",",
                          cli_text(disk, "name"));
        }
    }
    if (count > 0) {
        (void)fprintf(stderr, "\nSpeed them up with `drover disk set DISK --cache writeback`. "
                              "A host failure then loses the writes that the guest has not flushed.\n");
    }
}

static bool is_in_named_pool(const json_t *disk)
{
    return json_object_get(disk, "pool") != NULL && strcmp(cli_text(disk, "pool"), "main") != 0;
}

static int print_disks(const json_t *answer)
{
    size_t index;
    json_t *disk;
    bool pools = false;
    json_array_foreach(json_object_get(answer, "disks"), index, disk)
    {
        pools |= is_in_named_pool(disk);
    }
    const char *const titles[] = {"NAME", "SIZE", "STATE", "VM", "REPLICAS", pools ? "POOL" : NULL, NULL};
    struct table *table = table_create(titles);
    int rv = table == NULL ? -1 : 0;
    json_array_foreach(json_object_get(answer, "disks"), index, disk)
    {
        char hosts[HOSTS_SIZE], size[CLI_SIZE_SIZE];
        rv = rv != 0 ? rv : table_cell(table, "%s", cli_text(disk, "name"));
        rv = rv != 0 ? rv : table_cell(table, "%s", cli_size_field(disk, "size", size));
        rv = rv != 0 ? rv : table_cell(table, "%s", state_name(STATE_OF_DISK, disk));
        rv = rv != 0 ? rv : table_cell(table, "%s%s", cli_text(disk, "vm"),
                                       json_is_true(json_object_get(disk, "container")) ? " (container)" : "");
        rv = rv != 0 ? rv : table_cell(table, "%s", copies_text(disk, hosts));
        rv = rv != 0 || !pools ? rv : table_cell(table, "%s", cli_text(disk, "pool"));
    }
    if (rv == 0) {
        table_print(table, stdout);
        advise_caches(json_object_get(answer, "disks"));
    }
    table_free(table);
    return rv == 0 ? CLI_OK : cli_fail("out of memory");
}

static int run_list(struct cli *cli, int argc, char **argv)
{
    static const struct cli_show show = {"disk list", "/disks", print_disks};
    return cli_show(cli, &show, argc, argv);
}

static void print_copy(const json_t *copy)
{
    char time[TIME_TEXT_SIZE], size[CLI_SIZE_SIZE];
    uint64_t behind = cli_number(copy, "behind_bytes"), rate = cli_number(copy, "bytes_per_second");
    (void)printf("replica   %s: %s", cli_text(copy, "host"), state_name(STATE_OF_REPLICA, copy));
    if (strcmp(cli_text(copy, "state"), "kept") != 0) { /* its data is older than that state */
        (void)printf(" since %s", time_text(cli_number(copy, "since_unix_ms"), time));
    }
    if (strcmp(cli_text(copy, "why"), "-") != 0) {
        (void)printf(", %s", cli_text(copy, "why"));
    }
    if (strcmp(cli_text(copy, "state"), "behind") == 0 && json_is_true(json_object_get(copy, "half_filled"))) {
        (void)printf("; partially resynced");
    }
    if (behind != 0) {
        (void)printf("; %s %s", cli_size(behind, size), strcmp(cli_text(copy, "state"), "current") == 0 ? "to send" : "remaining");
    }
    if (behind != 0 && rate != 0) {
        (void)printf(" at %s/s, about %" PRIu64 " min", cli_size(rate, size), behind / rate / 60 + 1);
    }
    if (cli_number(copy, "used_bytes") != 0) {
        (void)printf("; %s used", cli_size(cli_number(copy, "used_bytes"), size));
    }
    if (strcmp(cli_text(copy, "text"), "-") != 0) {
        (void)printf("; %s", cli_text(copy, "text"));
    }
    (void)printf("\n");
}

static void print_compared(const json_t *compared)
{
    char time[TIME_TEXT_SIZE], size[CLI_SIZE_SIZE];
    uint64_t at = cli_number(compared, "unix_ms"), differs = cli_number(compared, "differs_bytes");
    if (json_is_true(json_object_get(compared, "under_way"))) {
        (void)printf("verified  in progress, %" PRIu64 " %%\n", cli_number(compared, "percent"));
    } else if (differs != 0) {
        (void)printf("verified  %s: the replicas differ by %s\n", time_text(at, time), cli_size(differs, size));
    } else if (at != 0) {
        (void)printf("verified  %s: the replicas were identical\n", time_text(at, time));
    }
}

static void print_cache(const json_t *disk)
{
    const char *mode = cli_text(disk, "cache"), *note = cli_text(disk, "cache_note");
    const json_t *active = json_object_get(disk, "cache_active");
    if (strcmp(note, "-") != 0) {
        (void)printf("cache     %s; %s\n", mode, note);
    } else if (strcmp(mode, "-") != 0) {
        bool pending = json_is_boolean(active) && json_is_true(active) != (strcmp(mode, "writeback") == 0);
        (void)printf("cache     %s%s\n", mode, pending ? " (not applied yet)" : "");
    }
}

/* Steals `disk`. */
static int show(struct cli *cli, json_t *disk)
{
    char size[CLI_SIZE_SIZE];
    size_t index;
    json_t *copy;
    if (cli->json) {
        cli_print_json(disk);
        json_decref(disk);
        return CLI_OK;
    }
    (void)printf("name      %s (id %" PRIu64 ")\n", cli_text(disk, "name"), cli_number(disk, "id"));
    (void)printf("size      %s\n", cli_size_field(disk, "size", size));
    if (is_in_named_pool(disk)) {
        (void)printf("pool      %s\n", cli_text(disk, "pool"));
    }
    if (json_is_true(json_object_get(disk, "container"))) {
        (void)printf("type      container disk\n");
    }
    (void)printf("state     %s\n", state_name(STATE_OF_DISK, disk));
    if (strcmp(cli_text(disk, "reason"), "-") != 0) {
        (void)printf("reason    %s\n", cli_text(disk, "reason"));
    }
    (void)printf("VM        %s\n", cli_text(disk, "vm"));
    print_cache(disk);
    const json_t *task = json_object_get(disk, "task");
    if (json_is_object(task)) {
        (void)printf("task      %s on %s, %" PRIu64 " %%\n", cli_text(task, "kind"), cli_text(task, "host"),
                     cli_number(task, "permille") / 10);
    }
    char moved[MOVE_TEXT_SIZE];
    if (json_is_object(json_object_get(disk, "replica_move"))) {
        (void)printf("move      %s\n", move_text(json_object_get(disk, "replica_move"), moved));
        move_print_problem(stdout, "          ", json_object_get(disk, "replica_move"));
    }
    json_array_foreach(json_object_get(disk, "copies"), index, copy)
    {
        print_copy(copy);
    }
    lost_text_print_disk(disk);
    print_compared(json_object_get(disk, "compared"));
    json_decref(disk);
    return CLI_OK;
}

/* Calls the API about the disk, and shows what it is then. */
static int call(struct cli *cli, const char *name, const char *action, json_t *body)
{
    json_t *disk = NULL;
    const char *method = body == NULL ? "GET" : "POST";
    int status = cli_call(cli, method, body, &disk, "/disks/%s%s", name, action);
    return status != CLI_OK ? status : show(cli, disk);
}

static int run_show(struct cli *cli, int argc, char **argv)
{
    return argc == 2 && id_name_typed(argv[1])
               ? call(cli, argv[1], "", NULL)
               : cli_usage("disk show", "specify one disk (see `drover disk list`)");
}

/* ---- changed ----------------------------------------------------------------------- */

/* Options that become fields of the body; `fields` by their values. */
static int read_options(const char *verb, int argc, char **argv, const struct option *known,
                        const char *const *fields, json_t *body, bool *ret_yes)
{
    int option;
    while ((option = options_next_of(argc, argv, ":", known, NULL, "on")) != -1) {
        if (option == '?' || option == ':') {
            return cli_bad_option(verb, argv, option);
        }
        if (option == OPTION_YES) {
            *ret_yes = true;
            continue;
        }
        uint64_t copies = 0;
        const char *before = json_string_value(json_object_get(body, fields[option]));
        json_t *value = NULL;
        if (option == OPTION_COPIES) {
            if (cli_parse_number(verb, "--copies", optarg, 1, 2, &copies) != CLI_OK) {
                return CLI_USAGE;
            }
            value = json_integer((json_int_t)copies);
        } else if (optarg == NULL) {
            value = json_true();
        } else {
            value = before == NULL ? json_string(optarg) : json_sprintf("%s,%s", before, optarg);
        }
        if (json_object_set_new(body, fields[option], value) != 0) {
            return cli_usage(verb, "a name is not valid UTF-8");
        }
    }
    return CLI_OK;
}

static int run_create(struct cli *cli, int argc, char **argv)
{
    static const struct option known[] = {{"copies", required_argument, NULL, OPTION_COPIES},
                                          {"on", required_argument, NULL, OPTION_ON},
                                          {"container", no_argument, NULL, OPTION_CONTAINER},
                                          {"pool", required_argument, NULL, OPTION_POOL},
                                          {"cache", required_argument, NULL, OPTION_CACHE},
                                          {NULL, 0, NULL, 0}};
    static const char *const fields[] = {
        [OPTION_COPIES] = "copies", [OPTION_ON] = "hosts", [OPTION_CONTAINER] = "container", [OPTION_CACHE] = "cache",
        [OPTION_POOL] = "pool"};
    json_t *body = json_object(), *disk = NULL;
    bool yes;
    int status = read_options("disk create", argc, argv, known, fields, body, &yes);
    if (status == CLI_OK && (argc - optind != 2 ||
                             json_object_set_new(body, "name", json_string(argv[optind])) != 0 ||
                             json_object_set_new(body, "size", json_string(argv[optind + 1])) != 0)) {
        status = cli_usage("disk create", "specify a name and a size, such as web 40G");
    }
    if (status != CLI_OK) {
        json_decref(body);
        return status;
    }
    status = cli_call(cli, "POST", body, &disk, "/disks");
    return status != CLI_OK ? status : show(cli, disk);
}

static int run_delete(struct cli *cli, int argc, char **argv)
{
    if (argc != 2 || !id_name_typed(argv[1])) {
        return cli_usage("disk delete", "specify one disk (see `drover disk list`)");
    }
    json_t *answer = NULL;
    int status = cli_call(cli, "DELETE", NULL, &answer, "/disks/%s", argv[1]);
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    } else if (status == CLI_OK) {
        (void)printf("deleted disk %s\n", argv[1]);
    }
    json_decref(answer);
    return status;
}

/* "+10G" is added to the current size. */
static int grow_by(struct cli *cli, const char *name, const char *text)
{
    uint64_t more_bytes = 0;
    json_t *disk = NULL;
    if (size_read(text + 1, SIZE_OF_API, &more_bytes, NULL) != 0) {
        return cli_usage("disk resize", "%s is not a size; include a unit, such as +10G", text);
    }
    int status = cli_call(cli, "GET", NULL, &disk, "/disks/%s", name);
    uint64_t kib = cli_bytes_field(disk, "size") / 1024 + more_bytes / 1024;
    json_decref(disk);
    return status != CLI_OK ? status : call(cli, name, "/grow", json_pack("{s:o}", "size", json_sprintf("%" PRIu64 "K", kib)));
}

static int run_grow(struct cli *cli, int argc, char **argv)
{
    if (argc != 3 || !id_name_typed(argv[1])) {
        return cli_usage("disk resize", "specify a disk (see `drover disk list`) and its new size, such as 60G or "
                                        "+10G");
    }
    return argv[2][0] == '+' ? grow_by(cli, argv[1], argv[2]) : call(cli, argv[1], "/grow", json_pack("{s:o}", "size", json_string(argv[2])));
}

static int run_copies(struct cli *cli, int argc, char **argv)
{
    uint64_t copies = 0;
    if (argc == 2 && id_name_typed(argv[1])) {
        return call(cli, argv[1], "", NULL);
    }
    if (argc != 3 || !id_name_typed(argv[1])) {
        return cli_usage("disk replicas", "specify a disk and the number of replicas, 1 or 2");
    }
    int status = cli_parse_number("disk replicas", "copies", argv[2], 1, 2, &copies);
    return status != CLI_OK
               ? status
               : call(cli, argv[1], "/copies", json_pack("{s:I}", "copies", (json_int_t)copies));
}

/* One disk, and options, of which the first must be there. */
static int change(struct cli *cli, int argc, char **argv, const struct option *known,
                  const char *const *fields, const char *action)
{
    char verb[32];
    json_t *body = json_object();
    bool yes = false, moves = strcmp(argv[0], "move") == 0;
    (void)snprintf(verb, sizeof(verb), "disk %s", argv[0]);
    int status = read_options(verb, argc, argv, known, fields, body, &yes);
    size_t hosts = (json_object_get(body, "to") != NULL) + (json_object_get(body, "from") != NULL);
    if (status == CLI_OK && moves && (hosts == 0 || json_object_size(body) > hosts)) {
        if (hosts == 0 && argc - optind == 1 && id_name_typed(argv[optind]) && json_object_get(body, "pool") != NULL) {
            return cli_disk_move_to_pool(cli, argv[optind], body);
        }
        status = cli_usage(verb, "specify a disk and --to HOST, or a disk and --pool POOL with its options");
    }
    if (status == CLI_OK && (argc - optind != 1 || !id_name_typed(argv[optind]) ||
                             json_object_get(body, fields[known[0].val]) == NULL)) {
        status = cli_usage(verb, "specify a disk and --%s %s", known[0].name,
                           known[0].val == OPTION_CACHE ? "writeback|writethrough|auto" : "HOST");
    }
    status = status == CLI_OK && moves ? cli_disk_move_check_host(cli, cli_text(body, "to")) : status;
    status = status == CLI_OK && moves ? disk_protection_ask(cli, argv[optind], yes) : status;
    if (status != CLI_OK) {
        json_decref(body);
        return status;
    }
    return call(cli, argv[optind], action, body);
}

static int run_set(struct cli *cli, int argc, char **argv)
{
    static const struct option known[] = {{"cache", required_argument, NULL, OPTION_CACHE}, {NULL, 0, NULL, 0}};
    static const char *const fields[] = {[OPTION_CACHE] = "cache"};
    return change(cli, argc, argv, known, fields, "/set");
}

static int run_move(struct cli *cli, int argc, char **argv)
{
    static const struct option known[] = {{"to", required_argument, NULL, OPTION_TO},
                                          {"from", required_argument, NULL, OPTION_FROM},
                                          {"pool", required_argument, NULL, OPTION_POOL},
                                          {"all", no_argument, NULL, OPTION_ALL},
                                          {"decrypt", no_argument, NULL, OPTION_DECRYPT},
                                          {"path", required_argument, NULL, OPTION_PATH},
                                          {"copies", required_argument, NULL, OPTION_COPIES},
                                          {"leave-snapshots", no_argument, NULL, OPTION_LEAVE_SNAPSHOTS},
                                          {"no-wait", no_argument, NULL, OPTION_NO_WAIT},
                                          {"yes", no_argument, NULL, OPTION_YES},
                                          {NULL, 0, NULL, 0}};
    static const char *const fields[] = {
        [OPTION_TO] = "to", [OPTION_FROM] = "from", [OPTION_POOL] = "pool", [OPTION_ALL] = "all", [OPTION_PATH] = "path",
        [OPTION_COPIES] = "copies", [OPTION_LEAVE_SNAPSHOTS] = "leave_snapshots", [OPTION_NO_WAIT] = "no_wait",
        [OPTION_DECRYPT] = "decrypt"};
    return change(cli, argc, argv, known, fields, "/move");
}

static int run_use(struct cli *cli, int argc, char **argv)
{
    static const struct option known[] = {{"copy-of", required_argument, NULL, OPTION_COPY_OF},
                                          {"half-filled", no_argument, NULL, OPTION_HALF_FILLED},
                                          {NULL, 0, NULL, 0}};
    static const char *const fields[] = {[OPTION_COPY_OF] = "host", [OPTION_HALF_FILLED] = "half_filled"};
    return change(cli, argc, argv, known, fields, "/use");
}

static int run_snapshot(struct cli *cli, int argc, char **argv)
{
    return snapshots_run_take(cli, "disk snapshot", "disks", argc, argv);
}

static int run_snapshots(struct cli *cli, int argc, char **argv)
{
    return snapshots_run_list(cli, "disk snapshots", "disks", argc, argv);
}

static int run_clone(struct cli *cli, int argc, char **argv)
{
    if (argc < 3 || argc > 4 || !id_name_typed(argv[1]) || !id_name_typed(argv[2])) {
        return cli_usage("disk clone", "specify a disk, a name for the clone, and optionally a snapshot");
    }
    const struct snapshot_subject subject = {"disks", argv[1]};
    json_t *snapshot = NULL, *disk = NULL;
    int status = argc == 4 ? snapshots_find(cli, &subject, argv[3], &snapshot)
                           : snapshots_take_temporary(cli, &subject, &snapshot);
    if (status == CLI_OK) {
        status = cli_call(cli, "POST",
                          json_pack("{s:s, s:s}", "name", argv[2], "snapshot", cli_text(snapshot, "name")), &disk,
                          "/disks/%s/clone", argv[1]);
        if (argc == 3) { /* its hosts keep it until the new disk is made */
            int deleted = snapshots_delete(cli, &subject, cli_text(snapshot, "name"));
            status = status != CLI_OK ? status : deleted;
        }
    }
    json_decref(snapshot);
    if (status != CLI_OK) {
        json_decref(disk);
        return status;
    }
    return show(cli, disk);
}

static int run_verify(struct cli *cli, int argc, char **argv)
{
    return argc == 2 && id_name_typed(argv[1])
               ? call(cli, argv[1], "/verify", json_object())
               : cli_usage("disk verify", "specify one disk (see `drover disk list`)");
}

static int run_mend(struct cli *cli, int argc, char **argv)
{
    return argc == 2 && id_name_typed(argv[1])
               ? call(cli, argv[1], "/mend", json_object())
               : cli_usage("disk repair", "specify one disk (see `drover disk list`)");
}

static int run_recover_blocks(struct cli *cli, int argc, char **argv)
{
    static const char verb[] = "disk recover-blocks";
    static const struct option known[] = {{"from", required_argument, NULL, OPTION_FROM},
                                          {"zeros", no_argument, NULL, OPTION_ZEROS},
                                          {"yes", no_argument, NULL, OPTION_YES},
                                          {NULL, 0, NULL, 0}};
    static const char *const fields[] = {[OPTION_FROM] = "host", [OPTION_ZEROS] = "zeros"};
    json_t *body = json_object();
    bool yes = false;
    int status = read_options(verb, argc, argv, known, fields, body, &yes);
    if (status == CLI_OK && (argc - optind != 1 || !id_name_typed(argv[optind]) || json_object_size(body) != 1)) {
        status = cli_usage(verb, "specify a disk, and either --from HOST or --zeros");
    }
    if (status == CLI_OK && !yes) {
        (void)fprintf(stderr, "The lost blocks of %s and its snapshots will be replaced with %s. The guest then reads them without an error.\n",
                      argv[optind], json_object_get(body, "zeros") != NULL ? "zeros" : "the kept replica's data, which may be older");
        status = confirm_ask(verb, "replace the lost blocks");
    }
    status = status != CLI_OK ? status : call(cli, argv[optind], "/recover-blocks", json_incref(body));
    json_decref(body);
    return status;
}

static int run_release_replica(struct cli *cli, int argc, char **argv)
{
    static const char verb[] = "disk release-replica";
    static const struct option known[] = {{"yes", no_argument, NULL, OPTION_YES}, {NULL, 0, NULL, 0}};
    static const char *const fields[OPTION_YES] = {NULL};
    bool yes = false;
    int status = read_options(verb, argc, argv, known, fields, NULL, &yes);
    if (status == CLI_OK && (argc - optind != 2 || !id_name_typed(argv[optind]) || !id_name_typed(argv[optind + 1]))) {
        status = cli_usage(verb, "specify a disk and the host of its kept replica (see `drover disk show DISK`)");
    }
    if (status == CLI_OK && !yes) {
        (void)fprintf(stderr, "The replica of %s on %s will be overwritten or removed, although it may hold the only good version of a block.\n",
                      argv[optind], argv[optind + 1]);
        status = confirm_ask(verb, "release the replica");
    }
    return status != CLI_OK ? status : call(cli, argv[optind], "/release-replica", json_pack("{s:s}", "host", argv[optind + 1]));
}

static const struct cli_command commands[] = {
    {"create", run_create, "Create a cluster disk",
     "usage: drover disk create NAME SIZE [--copies 1|2] [--on HOST]... [--cache MODE] [--container]\n"
     "                          [--pool POOL]\n"
     "\n"
     "A VM can run on the hosts that have a replica of its disks, and migrates between them without\n"
     "copying the disks. By default, the cluster chooses the hosts by their free space. To create a disk\n"
     "together with its VM, use `drover vm create --disk 40G`.\n"
     "\n"
     "  --copies N    Number of replicas (default: 2, or 1 if only one host has storage).\n"
     "  --on HOST     Place a replica on this host. May be given twice.\n"
     "  --pool POOL   The storage pool, instead of the default one. See `drover pool list`.\n"
     "  --cache MODE  writeback, writethrough or auto (default). See `drover disk set --help`.\n"
     "  --container   Create the disk for a container. Containers and VMs cannot use each other's disks.\n"
     "\n"
     "example: drover disk create web 40G\n"},
    {"list", run_list, "List disks and their replicas", "usage: drover disk list [--json]\n"},
    {"show", run_show, "Show a disk and the state of each replica",
     "usage: drover disk show DISK [--json]\n"},
    {"resize", run_grow, "Enlarge a disk, online or offline",
     "usage: drover disk resize DISK SIZE|+SIZE\n"
     "\n"
     "SIZE is the new size; +SIZE adds to the current size. Disks cannot shrink.\n"
     "\n"
     "example: drover disk resize web 60G\n"},
    {"set", run_set, "Change the cache mode of a disk, online or offline",
     "usage: drover disk set DISK --cache writeback|writethrough|auto\n"
     "\n"
     "With writethrough, each write waits until it is durable on both replicas. With writeback, only the\n"
     "guest's flushes wait, which is faster on drives without power-loss protection. A host failure then\n"
     "loses unflushed writes, as a power failure does on a physical disk.\n"
     "\n"
     "  --cache MODE  The new mode. auto chooses once, as for a new disk (see disk-cache in\n"
     "                `drover cluster set --help`).\n"
     "\n"
     "example: drover disk set web --cache writeback\n"},
    {"replicas", run_copies, "Show or set the number of replicas of a disk", "usage: drover disk replicas DISK [1|2]\n"},
    {"move", run_move, "Move a disk to another pool, or a replica to another host",
     "usage: drover disk move DISK --to HOST [--from HOST] [--yes]\n"
     "       drover disk move DISK|VM --pool POOL [--all | --path PATH] [--copies N]\n"
     "                        [--leave-snapshots] [--decrypt] [--no-wait]\n"
     "\n"
     "With --pool, copies the disk while its VM runs, and then puts the old one into the recycle bin. The\n"
     "UEFI variables follow a VM's first disk. A container must be stopped.\n"
     "\n"
     "  --pool POOL        The pool that receives the disk.\n"
     "  --all              Move all disks of the VM, including its writable path disks. Implied if no\n"
     "                     disk has that name.\n"
     "  --path PATH        Move this path disk of the VM. Its file is not deleted.\n"
     "  --copies N         The number of replicas in a replicated pool (default: as before).\n"
     "  --leave-snapshots  Accept that snapshots stay with the old disk. They cannot move.\n"
     "  --decrypt          Accept that the disk leaves encrypted storage.\n"
     "  --no-wait          Return at once; `drover task list` shows the progress.\n"
     "\n"
     "--to moves the replicas of all disks of the VM, with snapshots. By default, those on the host that\n"
     "does not run the VM are moved. The old replica stays in sync while the data is copied, and is removed\n"
     "once the new one is verified. The command returns at once; `drover disk show` shows the progress.\n"
     "\n"
     "If the sending host's pool is 85% full, or a host runs an older release, only this disk moves, and\n"
     "its old replica goes out of date at once, after a confirmation. If all hosts run this release, that\n"
     "replica is kept until the new one is in sync.\n"
     "\n"
     "  --to HOST    The host that receives the replica.\n"
     "  --from HOST  The host whose replica is moved.\n"
     "  --yes        Do not ask for confirmation. Implied without a terminal.\n"},
    {"choose-replica", run_use, "Choose the authoritative replica after data loss",
     "usage: drover disk choose-replica DISK --copy-of HOST [--half-filled]\n"
     "\n"
     "The VM must be stopped. The other replicas are resynced from the chosen one, so data that only they\n"
     "hold is lost.\n"
     "\n"
     "  --copy-of HOST  Use the replica on this host.\n"
     "  --half-filled   Accept a replica whose resync was interrupted. It mixes old and new data, so\n"
     "                  expect damaged files. Also accept a failed disk, which may be incomplete.\n"},
    {"verify", run_verify, "Compare the replicas of a disk online",
     "usage: drover disk verify DISK\n"
     "\n"
     "Starts the verification and returns. `drover disk show` shows the progress and the result. The\n"
     "cluster also verifies each disk once a month, at low speed.\n"},
    {"repair", run_mend, "Resync the replicas of a disk after a failed verification",
     "usage: drover disk repair DISK\n"
     "\n"
     "Overwrites the blocks that `drover disk verify` found to differ. The data is copied from the replica\n"
     "that the VM reads. After a replica move that was never verified, it is copied from the move's source.\n"},
    {"recover-blocks", run_recover_blocks, "Replace the lost blocks of a disk with older data or zeros",
     "usage: drover disk recover-blocks DISK --from HOST [--yes]\n"
     "       drover disk recover-blocks DISK --zeros [--yes]\n"
     "\n"
     "Replaces the lost blocks that `drover disk show` lists, also in snapshots, while the VM runs. They\n"
     "then read without an error, so check the guest's file systems and applications afterwards.\n"
     "\n"
     "  --from HOST  Use the kept replica on this host. Its data may be older than the lost data.\n"
     "  --zeros      Use zeros.\n"
     "  --yes        Do not ask for confirmation.\n"},
    {"release-replica", run_release_replica, "Allow a kept replica to be resynced or removed",
     "usage: drover disk release-replica DISK HOST [--yes]\n"
     "\n"
     "A replica is kept while it may hold the only good version of a block. After its release, lost blocks\n"
     "can no longer be recovered from it.\n"
     "\n"
     "  --yes  Do not ask for confirmation.\n"},
    {"snapshot", run_snapshot, "Take or delete a snapshot of a disk",
     "usage: drover disk snapshot DISK [NAME]\n"
     "       drover disk snapshot DISK --delete NAME\n"
     "\n"
     "To capture all disks of a VM at the same point in time, use `drover snapshot create`.\n"
     "\n"
     "  --name NAME    Same as the second argument (default: the current time).\n"
     "  --delete NAME  Delete this snapshot.\n"},
    {"snapshots", run_snapshots, "List the snapshots of a disk", "usage: drover disk snapshots DISK [--json]\n"},
    {"clone", run_clone, "Clone a disk",
     "usage: drover disk clone DISK NEW [SNAPSHOT]\n"
     "\n"
     "Creates a copy-on-write clone of a snapshot, or of the disk's current contents.\n"},
    {"import", cli_disk_import, "Import a qcow2, VMDK, VHD, VHDX, VDI, OVA or raw image", cli_disk_import_help},
    {"export", cli_disk_export, "Export a disk to an image file", cli_disk_export_help},
    {"delete", run_delete, "Delete an unattached disk and its snapshots",
     "usage: drover disk delete DISK\n"
     "\n"
     "The disk moves to the recycle bin. `drover disk undelete DISK` recovers it within a week.\n"},
    {"undelete", cli_disk_undelete, "Recover a deleted disk from the recycle bin", cli_disk_undelete_help},
    {NULL, NULL, NULL, NULL},
};

const struct cli_noun *cli_disk_noun(void)
{
    static const struct cli_noun noun = {"disk", "Cluster disks", commands};
    return &noun;
}
