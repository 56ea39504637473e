/* SPDX-License-Identifier: Apache-2.0 */
/* drover snapshot and drover vm rollback; snapshots of single disks. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/id.h"
#include "base/limits.h"
#include "cli/core/client.h"
#include "cli/core/options.h"
#include "cli/vm/cmd_vm.h"
#include "cli/storage/snapshots.h"
#include "cli/core/table.h"
#include "cli/core/task_wait.h"
#include "cli/core/time_text.h"
#include "cli/vm/vm_wait.h"

#define WAIT_S    300u
#define POLL_MS   200u
#define NAMES_SIZE 200
#define PATH_SIZE  128

static bool is(const json_t *object, const char *field, const char *text)
{
    return strcmp(cli_text(object, field), text) == 0;
}

/* ---- taken ------------------------------------------------------------------------- */

/* Steals `snapshot`. */
static int await_taken(struct cli *cli, const struct snapshot_subject *subject, json_t *snapshot, json_t **ret_snapshot)
{
    uint64_t until_ms = clock_now_ms() + WAIT_S * MS_PER_S;
    char taken[64];
    int status = CLI_OK;
    (void)snprintf(taken, sizeof(taken), "%s", cli_text(snapshot, "name"));
    while (status == CLI_OK && is(snapshot, "state", "taking")) {
        if (clock_now_ms() >= until_ms) {
            status = cli_fail("snapshot %s of %s has not completed after %u s; see `drover events`", taken,
                              subject->name, WAIT_S);
            break;
        }
        (void)cli_sleep_ms(POLL_MS);
        json_decref(snapshot);
        snapshot = NULL;
        status = cli_call(cli, "GET", NULL, &snapshot, "/%s/%s/snapshots/%s", subject->path, subject->name, taken);
    }
    if (status == CLI_OK && !is(snapshot, "state", "taken")) {
        status = cli_fail("snapshot %s of %s failed: %s", taken, subject->name, cli_text(snapshot, "reason"));
    }
    if (status != CLI_OK) {
        json_decref(snapshot);
        return status;
    }
    *ret_snapshot = snapshot;
    return CLI_OK;
}

int snapshots_take(struct cli *cli, const struct snapshot_subject *subject, const char *name, json_t **ret_snapshot)
{
    json_t *snapshot = NULL;
    int status = cli_call(cli, "POST", name[0] != '\0' ? json_pack("{s:s}", "name", name) : json_object(), &snapshot,
                          "/%s/%s/snapshots", subject->path, subject->name);
    return status != CLI_OK ? status : await_taken(cli, subject, snapshot, ret_snapshot);
}

int snapshots_take_temporary(struct cli *cli, const struct snapshot_subject *subject, json_t **ret_snapshot)
{
    char path[PATH_SIZE];
    json_t *snapshot = NULL;
    (void)snprintf(path, sizeof(path), "/%s/%s/snapshots", subject->path, subject->name); /* fits */
    int status = task_request(cli, path, json_pack("{s:b}", "temporary", true), &snapshot);
    if (status != CLI_OK) {
        return status;
    }
    return snapshot != NULL ? await_taken(cli, subject, snapshot, ret_snapshot)
                            : snapshots_take(cli, subject, "", ret_snapshot);
}

int snapshots_delete(struct cli *cli, const struct snapshot_subject *subject, const char *name)
{
    json_t *answer = NULL;
    int status = cli_call(cli, "DELETE", NULL, &answer, "/%s/%s/snapshots/%s", subject->path, subject->name, name);
    json_decref(answer);
    return status;
}

/* "n1, n2" */
static const char *names_text(const json_t *names, char ret_text[NAMES_SIZE])
{
    size_t index, used = 0;
    json_t *name;
    ret_text[0] = '\0';
    json_array_foreach(names, index, name)
    {
        int size = snprintf(ret_text + used, NAMES_SIZE - used, "%s%s", index > 0 ? ", " : "", json_string_value(name));
        used += size > 0 && (size_t)size < NAMES_SIZE - used ? (size_t)size : 0;
    }
    return ret_text;
}

static const char *location_text(const json_t *snapshot, char ret_text[NAMES_SIZE])
{
    const json_t *hosts = json_object_get(snapshot, "hosts");
    bool is_shared = json_array_size(hosts) == 0 && strcmp(cli_text(snapshot, "state"), "taken") == 0;
    return is_shared ? "shared storage" : names_text(hosts, ret_text);
}

/* Steals `snapshot`. */
static int show_taken(const struct cli *cli, const struct snapshot_subject *subject, json_t *snapshot)
{
    bool ran = strcmp(subject->path, "vms") == 0 && !json_is_true(json_object_get(snapshot, "present"));
    bool frozen = json_is_true(json_object_get(snapshot, "frozen"));
    char hosts[NAMES_SIZE];
    if (cli->json) {
        cli_print_json(snapshot);
    } else {
        (void)printf("snapshot %s of %s, on %s%s\n", cli_text(snapshot, "name"), subject->name,
                     location_text(snapshot, hosts),
                     !ran     ? ""
                     : frozen ? ", with frozen file systems"
                              : ", crash-consistent: no guest agent froze the file systems");
    }
    json_decref(snapshot);
    return CLI_OK;
}

enum { OPTION_NAME = 1, OPTION_DELETE, OPTION_TO, OPTION_RESTART };

static int check_name(const char *verb, const char *name)
{
    return id_name_valid(name) ? CLI_OK : cli_usage(verb, "a snapshot name has 1 to 63 characters (a-z, 0-9 and '-'), and starts and ends with a letter or digit");
}

static int delete_named(struct cli *cli, const char *verb, const struct snapshot_subject *subject, const char *name)
{
    int status = check_name(verb, name);
    status = status != CLI_OK ? status : snapshots_delete(cli, subject, name);
    if (status == CLI_OK && !cli->json) {
        (void)printf("deleted snapshot %s of %s\n", name, subject->name);
    }
    return status;
}

int snapshots_run_take(struct cli *cli, const char *verb, const char *path, int argc, char **argv)
{
    static const struct option known[] = {{"name", required_argument, NULL, OPTION_NAME},
                                          {"delete", required_argument, NULL, OPTION_DELETE},
                                          {NULL, 0, NULL, 0}};
    const char *name = "", *gone = NULL;
    int option;
    while ((option = options_next(argc, argv, ":", known, NULL)) != -1) {
        if (option == '?' || option == ':') {
            return cli_bad_option(verb, argv, option);
        }
        const char *value = optarg != NULL ? optarg : "";
        name = option == OPTION_NAME ? value : name;
        gone = option == OPTION_DELETE ? value : gone;
    }
    if (argc - optind == 2 && gone == NULL && name[0] == '\0') {
        name = argv[--argc];
        (void)id_name_typed(argv[argc]); /* checked below */
    }
    if (argc - optind != 1 || !id_name_typed(argv[optind]) || (gone != NULL && name[0] != '\0')) {
        return cli_usage(verb, "specify one %s and at most one snapshot name", strcmp(path, "vms") == 0 ? "VM" : "disk");
    }
    const struct snapshot_subject subject = {path, argv[optind]};
    if (gone != NULL) {
        return delete_named(cli, verb, &subject, gone);
    }
    json_t *snapshot = NULL;
    int status = name[0] != '\0' ? check_name(verb, name) : CLI_OK;
    status = status != CLI_OK ? status : snapshots_take(cli, &subject, name, &snapshot);
    return status != CLI_OK ? status : show_taken(cli, &subject, snapshot);
}

/* ---- listed ------------------------------------------------------------------------ */

static int print_list(const json_t *answer)
{
    static const char *const titles[] = {"NAME", "CREATED", "STATE", "DISKS", "HOSTS", NULL};
    size_t index;
    json_t *snapshot;
    struct table *table = table_create(titles);
    int rv = table == NULL ? -1 : 0;
    json_array_foreach(json_object_get(answer, "snapshots"), index, snapshot)
    {
        char names[NAMES_SIZE], when[TIME_TEXT_SIZE] = "-";
        if (cli_number(snapshot, "taken_unix_ms") != 0) {
            (void)time_text_seconds(cli_number(snapshot, "taken_unix_ms"), when);
        }
        rv = rv != 0 ? rv : table_cell(table, "%s", cli_text(snapshot, "name"));
        rv = rv != 0 ? rv : table_cell(table, "%s", when);
        rv = rv != 0 ? rv : table_cell(table, "%s", cli_text(snapshot, "state"));
        rv = rv != 0 ? rv : table_cell(table, "%s", names_text(json_object_get(snapshot, "disks"), names));
        rv = rv != 0 ? rv : table_cell(table, "%s", location_text(snapshot, names));
    }
    if (rv == 0) {
        table_print(table, stdout);
    }
    table_free(table);
    return rv == 0 ? CLI_OK : cli_fail("out of memory");
}

int snapshots_run_list(struct cli *cli, const char *verb, const char *path, int argc, char **argv)
{
    json_t *answer = NULL;
    if (argc != 2 || !id_name_typed(argv[1])) {
        return cli_usage(verb, "specify one %s", strcmp(path, "vms") == 0 ? "VM (see `drover vm list`)" : "disk (see `drover disk list`)");
    }
    int status = cli_call(cli, "GET", NULL, &answer, "/%s/%s/snapshots", path, argv[1]);
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    } else if (status == CLI_OK) {
        status = print_list(answer);
    }
    json_decref(answer);
    return status;
}

/* ---- found ------------------------------------------------------------------------- */

typedef bool (*snapshot_fits)(const json_t *snapshot, const void *wanted);

/* The last that fits. */
static int find(struct cli *cli, const struct snapshot_subject *subject, snapshot_fits fits, const void *wanted,
                json_t **ret_snapshot)
{
    json_t *answer = NULL, *snapshot;
    size_t index;
    int status = cli_call(cli, "GET", NULL, &answer, "/%s/%s/snapshots", subject->path, subject->name);
    *ret_snapshot = NULL;
    json_array_foreach(json_object_get(answer, "snapshots"), index, snapshot)
    {
        if (is(snapshot, "state", "taken") && fits(snapshot, wanted)) {
            json_decref(*ret_snapshot);
            *ret_snapshot = json_incref(snapshot);
        }
    }
    json_decref(answer);
    return status;
}

static bool has_name(const json_t *snapshot, const void *wanted)
{
    return is(snapshot, "name", wanted);
}

static bool is_before(const json_t *snapshot, const void *wanted)
{
    const uint64_t *unix_ms = wanted;
    return cli_number(snapshot, "taken_unix_ms") <= *unix_ms;
}

static bool has_present(const json_t *snapshot, const void *wanted)
{
    (void)wanted;
    return json_is_true(json_object_get(snapshot, "present"));
}

/* A VM that was restored has new disks, and the snapshots are on those before. False: they are not. */
static bool tell_former(struct cli *cli, const struct snapshot_subject *vm, const char *text)
{
    json_t *answer = NULL, *disk;
    size_t index;
    bool told = false;
    if (strcmp(vm->path, "vms") != 0 || cli_call(cli, "GET", NULL, &answer, "/disks") != CLI_OK) {
        return false;
    }
    json_array_foreach(json_object_get(answer, "disks"), index, disk)
    {
        const char *name = cli_text(disk, "name");
        const struct snapshot_subject former = {.path = "disks", .name = name};
        json_t *snapshot = NULL;
        if (!told && strcmp(cli_text(disk, "vm"), "-") == 0 && strncmp(name, vm->name, strlen(vm->name)) == 0 &&
            find(cli, &former, has_name, text, &snapshot) == CLI_OK && snapshot != NULL) {
            told = true;
            (void)cli_fail("%s has a different disk now, and %s is a snapshot of disk %s; create a disk from it with "
                           "'drover disk clone %s NEW %s', then run 'drover vm set %s --disk NEW'",
                           vm->name, text, name, name, text, vm->name);
        }
        json_decref(snapshot);
    }
    json_decref(answer);
    return told;
}

int snapshots_find(struct cli *cli, const struct snapshot_subject *subject, const char *text, json_t **ret_snapshot)
{
    uint64_t unix_ms = time_text_read(text);
    char name[LIMIT_PATH_SIZE];
    (void)snprintf(name, sizeof(name), "%s", text);
    text = unix_ms == 0 && id_name_typed(name) ? name : text;
    int status = find(cli, subject, has_name, text, ret_snapshot);
    if (status == CLI_OK && *ret_snapshot == NULL && unix_ms != 0) {
        status = find(cli, subject, is_before, &unix_ms, ret_snapshot);
    }
    if (status == CLI_OK && *ret_snapshot == NULL && unix_ms == 0 && tell_former(cli, subject, text)) {
        return CLI_FAIL;
    }
    return status != CLI_OK || *ret_snapshot != NULL
               ? status
               : cli_fail("%s has no snapshot %s%s; see `drover %s %s`", subject->name,
                          unix_ms != 0 ? "from before " : "", text, strcmp(subject->path, "vms") == 0 ? "snapshot list" : "disk snapshots",
                          subject->name);
}

int snapshots_find_present(struct cli *cli, const struct snapshot_subject *subject, json_t **ret_snapshot)
{
    return find(cli, subject, has_present, NULL, ret_snapshot);
}

/* ---- of VMs ------------------------------------------------------------------------ */

#define ROLLBACK_HELP(group) \
    "usage: drover " group " rollback VM NAME|TIME [--restart]\n" \
    "\n" \
    "Reverts the VM's disks to a snapshot. Their current contents are saved as a new snapshot first.\n" \
    "The VM must be stopped, unless --restart is given. TIME selects the last snapshot before that\n" \
    "time: " TIME_TEXT_EXAMPLES ".\n" \
    "\n" \
    "  --to NAME|TIME  Same as the second argument.\n" \
    "  --restart       Shut down the VM first, and start it afterwards. The cluster restarts the VM\n" \
    "                  even if the rollback fails or this command is interrupted.\n"

const char cli_vm_back_help[] = ROLLBACK_HELP("vm");

/* Also takes the --delete NAME of `drover vm snapshot`, which is an alias of this command. */
static int run_create(struct cli *cli, int argc, char **argv)
{
    return snapshots_run_take(cli, "snapshot create", "vms", argc, argv);
}

static int run_list(struct cli *cli, int argc, char **argv)
{
    return snapshots_run_list(cli, "snapshot list", "vms", argc, argv);
}

static int run_delete(struct cli *cli, int argc, char **argv)
{
    if (argc != 3 || !id_name_typed(argv[1])) {
        return cli_usage("snapshot delete", "specify a VM and one of its snapshots (see `drover snapshot list VM`)");
    }
    (void)id_name_typed(argv[2]); /* checked below */
    return delete_named(cli, "snapshot delete", &(struct snapshot_subject){"vms", argv[1]}, argv[2]);
}

static int keep_present(struct cli *cli, const struct snapshot_subject *subject)
{
    json_t *kept = NULL;
    int status = snapshots_find_present(cli, subject, &kept);
    if (status == CLI_OK && kept == NULL) {
        status = snapshots_take(cli, subject, "", &kept);
    }
    if (status == CLI_OK && !cli->json) {
        (void)printf("saved the current state of %s as snapshot %s\n", subject->name, cli_text(kept, "name"));
    }
    json_decref(kept);
    return status;
}

/* Asks for a state and waits for it; steals what `*vm` was. */
static int bring_to(struct cli *cli, const char *name, const char *action, const char *state, json_t **vm)
{
    json_decref(*vm);
    *vm = NULL;
    int status = cli_call(cli, "POST", NULL, vm, "/vms/%s/%s", name, action);
    return status != CLI_OK ? status : vm_wait_state(cli, name, state, CLI_WAIT_S_DEFAULT, vm);
}

/* As hosts of the last release know it. */
static int go_back_by_steps(struct cli *cli, const struct snapshot_subject *subject, const json_t *to)
{
    json_t *vm = NULL, *answer = NULL;
    int status = bring_to(cli, subject->name, "stop", "stopped", &vm);
    status = status != CLI_OK ? status : keep_present(cli, subject);
    if (status == CLI_OK) {
        status = cli_call(cli, "POST", json_pack("{s:s}", "to", cli_text(to, "name")), &answer, "/vms/%s/back", subject->name);
    }
    int started = bring_to(cli, subject->name, "start", "running", &vm); /* also if it could not go back */
    if (status == CLI_OK && started == CLI_OK && cli->json) {
        cli_print_json(vm);
    } else if (status == CLI_OK && !cli->json) {
        (void)printf("rolled back %s to snapshot %s\n", subject->name, cli_text(to, "name"));
    }
    json_decref(answer);
    json_decref(vm);
    return status != CLI_OK ? status : started;
}

/* Of its first disk that is the cluster's: another one once the disk has gone back. */
static const char *path_of(const json_t *vm, char ret_path[PATH_SIZE])
{
    size_t index;
    json_t *disk;
    ret_path[0] = '\0';
    json_array_foreach(json_object_get(json_object_get(vm, "spec"), "disks"), index, disk)
    {
        if (ret_path[0] == '\0' && !is(disk, "disk", "-")) {
            (void)snprintf(ret_path, PATH_SIZE, "%s", cli_text(disk, "path"));
        }
    }
    return ret_path;
}

/* The cluster stops it, keeps what it has, and starts it again, also if this command ends meanwhile. `vm`: as it runs. */
static int go_back_running(struct cli *cli, const struct snapshot_subject *subject, const json_t *to, const json_t *vm)
{
    const char *name = subject->name;
    char before[PATH_SIZE], now[PATH_SIZE], path[LIMIT_NAME_SIZE + 16];
    json_t *answer = NULL, *body = json_pack("{s:s, s:b}", "to", cli_text(to, "name"), "restart", 1);
    struct error err = {0};
    (void)snprintf(path, sizeof(path), "/vms/%s/back", name);
    int status = client_call(cli->client, "POST", path, body, &answer, NULL, &err) == 0 ? CLI_OK : CLI_FAIL;
    json_decref(body);
    if (status != CLI_OK && client_refused(cli->client, "rollback_needs_stop")) {
        return go_back_by_steps(cli, subject, to);
    }
    status = status == CLI_OK ? status : cli_fail("%s", err.text);
    status = status != CLI_OK ? status : vm_wait_restart(cli, name, CLI_WAIT_S_DEFAULT, &answer);
    if (status == CLI_OK && strcmp(path_of(vm, before), path_of(answer, now)) == 0) {
        status = cli_fail("%s was not rolled back and is running unchanged; see `drover events --vm %s`", name, name);
    }
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    } else if (status == CLI_OK) {
        (void)printf("%s is running from snapshot %s. Its previous state was saved as a new snapshot; see `drover "
                     "snapshot list %s`\n",
                     name, cli_text(to, "name"), name);
    }
    json_decref(answer);
    return status;
}

static bool has_disk(const json_t *snapshot, const char *name)
{
    size_t index;
    const json_t *disk;
    json_array_foreach(json_object_get(snapshot, "disks"), index, disk)
    {
        if (json_is_string(disk) && strcmp(json_string_value(disk), name) == 0) {
            return true;
        }
    }
    return false;
}

/* Disks that came later, or are given as paths: the guest may have one file system or database across old and new ones. */
static void tell_left(const json_t *vm, const json_t *to)
{
    size_t index;
    const json_t *disk;
    json_array_foreach(json_object_get(json_object_get(vm, "spec"), "disks"), index, disk)
    {
        const char *name = cli_text(disk, is(disk, "disk", "-") ? "path" : "disk");
        if (!json_is_true(json_object_get(disk, "cdrom")) && !json_is_true(json_object_get(disk, "readonly")) &&
            !has_disk(to, name)) {
            (void)fprintf(stderr, "drover: disk %s is not in snapshot %s and stays unchanged\n", name,
                          cli_text(to, "name"));
        }
    }
}

/* The cluster saves the disks and rolls back. `*ret_vm` stays NULL if they are saved already, or if it cannot. */
static int go_back_by_task(struct cli *cli, const struct snapshot_subject *subject, const json_t *to, json_t **ret_vm)
{
    char path[LIMIT_NAME_SIZE + 16];
    json_t *kept = NULL, *begun = NULL;
    (void)snprintf(path, sizeof(path), "/vms/%s/back", subject->name);
    int status = snapshots_find_present(cli, subject, &kept);
    if (status == CLI_OK && kept == NULL) {
        status = task_request(cli, path, json_pack("{s:s, s:b}", "to", cli_text(to, "name"), "save", 1), &begun);
    }
    if (begun != NULL) {
        status = task_wait(cli, cli_text(begun, "task"), 0);
        status = status != CLI_OK ? status : cli_call(cli, "GET", NULL, ret_vm, "/vms/%s", subject->name);
    }
    if (*ret_vm != NULL && !cli->json) {
        (void)printf("saved the current state of %s as a new snapshot; see `drover snapshot list %s`\n", subject->name,
                     subject->name);
    }
    json_decref(begun);
    json_decref(kept);
    return status;
}

static int go_back(struct cli *cli, const struct snapshot_subject *subject, const json_t *to, bool restart)
{
    json_t *vm = NULL, *answer = NULL;
    int status = cli_call(cli, "GET", NULL, &vm, "/vms/%s", subject->name);
    bool runs = status == CLI_OK && !is(vm, "state", "stopped");
    if (status == CLI_OK && (!runs || restart)) {
        tell_left(vm, to);
    }
    if (runs) {
        status = restart ? go_back_running(cli, subject, to, vm)
                         : cli_fail("%s is %s; shut it down first, or add --restart", subject->name, cli_text(vm, "state"));
        json_decref(vm);
        return status;
    }
    status = status != CLI_OK ? status : go_back_by_task(cli, subject, to, &answer);
    status = status != CLI_OK || answer != NULL ? status : keep_present(cli, subject);
    if (status == CLI_OK && answer == NULL) {
        status = cli_call(cli, "POST", json_pack("{s:s}", "to", cli_text(to, "name")), &answer, "/vms/%s/back",
                          subject->name);
    }
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    } else if (status == CLI_OK) {
        (void)printf("rolled back %s to snapshot %s\n", subject->name, cli_text(to, "name"));
    }
    json_decref(answer);
    json_decref(vm);
    return status;
}

int cli_vm_back(struct cli *cli, int argc, char **argv)
{
    static const struct option known[] = {{"to", required_argument, NULL, OPTION_TO},
                                          {"restart", no_argument, NULL, OPTION_RESTART},
                                          {NULL, 0, NULL, 0}};
    const char *to = NULL;
    bool restart = false;
    int option;
    while ((option = options_next(argc, argv, ":", known, NULL)) != -1) {
        if (option == '?' || option == ':') {
            return cli_bad_option("vm rollback", argv, option);
        }
        to = option == OPTION_TO && optarg != NULL ? optarg : to;
        restart |= option == OPTION_RESTART;
    }
    if (to == NULL && argc - optind == 2) {
        to = argv[--argc];
    }
    int status = cli_vm_check_name("vm rollback", argc, argv, optind);
    if (status != CLI_OK) {
        return status;
    }
    if (to == NULL) {
        return cli_usage("vm rollback", "specify a snapshot name or a time, such as 14:00 (see `drover snapshot list "
                                        "VM`)");
    }
    const struct snapshot_subject subject = {"vms", argv[optind]};
    json_t *snapshot = NULL;
    status = snapshots_find(cli, &subject, to, &snapshot);
    status = status != CLI_OK ? status : go_back(cli, &subject, snapshot, restart);
    json_decref(snapshot);
    return status;
}

static const struct cli_command commands[] = {
    {"create", run_create, "Take a snapshot of a VM's disks",
     "usage: drover snapshot create VM [NAME]\n"
     "\n"
     "Captures all of the VM's cluster disks at one point in time, on every replica. Guest writes pause\n"
     "briefly. Memory is not saved. If the guest agent runs, it freezes the file systems first, so the\n"
     "snapshot is quiesced. Otherwise, the snapshot of a running VM is crash-consistent.\n"
     "\n"
     "  --name NAME  Same as the second argument (default: the current time).\n"},
    {"list", run_list, "List the snapshots of a VM",
     "usage: drover snapshot list VM [--json]\n"
     "\n"
     "A snapshot uses more space as the VM writes data, on every host that has a replica.\n"
     "`drover storage list` shows the space in use.\n"},
    {"rollback", cli_vm_back, "Roll back a VM to a snapshot", ROLLBACK_HELP("snapshot")},
    {"delete", run_delete, "Delete a snapshot of a VM", "usage: drover snapshot delete VM NAME\n"},
    {NULL, NULL, NULL, NULL},
};

const struct cli_noun *cli_snapshot_noun(void)
{
    static const struct cli_noun noun = {"snapshot", "VM snapshots", commands};
    return &noun;
}
