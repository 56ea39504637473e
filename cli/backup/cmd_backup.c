/* SPDX-License-Identifier: Apache-2.0 */
/* drover backup: where backups go, one now, and which VMs have any; drover vm restore. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/id.h"
#include "cli/backup/backup_last.h"
#include "cli/backup/backup_policies.h"
#include "cli/backup/excluded_disks.h"
#include "cli/core/client.h"
#include "cli/backup/cmd_backup_copy.h"
#include "cli/backup/cmd_backup_delete.h"
#include "cli/backup/cmd_backup_schedule.h"
#include "cli/core/options.h"
#include "cli/storage/lost_text.h"
#include "cli/vm/cmd_vm.h"
#include "cli/vm/new_tpm.h"
#include "cli/backup/target_login.h"
#include "cli/backup/restore_all.h"
#include "cli/core/secret.h"
#include "cli/storage/snapshots.h"
#include "cli/core/table.h"
#include "cli/core/task_wait.h"
#include "cli/core/time_text.h"
#include "cli/vm/vm_wait.h"

#define POLL_MS  500u
#define START_S  300u /* for a restored VM, once none of its disks is filled any more */
#define KEY_SIZE 130u
#define FIRST_S  10u
#define STILL_S  600u /* without any change: it is not waited for any more */

enum { OPTION_KEY = 1, OPTION_AT, OPTION_AS, OPTION_NO_START, OPTION_NO_WAIT, OPTION_TRY, OPTION_SKIP_EXCLUDED, OPTION_START, OPTION_ALL, OPTION_YES, OPTION_POOL };

static bool is(const json_t *object, const char *field, const char *text)
{
    return text != NULL && strcmp(cli_text(object, field), text) == 0;
}

/* ---- to ---------------------------------------------------------------------------- */

/* "-": from standard input; with a "/" in it, or the name of a file here: its first line; else the key itself. */
static int read_key(const char *word, char ret_key[KEY_SIZE])
{
    bool input = strcmp(word, "-") == 0;
    char line[2 * KEY_SIZE];
    if (word[0] == '\0') {
        return cli_usage("backup target", "--key is empty; omit it for a target without backups"); /* a new key would not read those that are there */
    }
    if (!input && strchr(word, '/') == NULL && access(word, F_OK) != 0) {
        (void)snprintf(ret_key, KEY_SIZE, "%s", word);
        return CLI_OK;
    }
    FILE *file = input ? stdin : fopen(word, "re");
    if (file == NULL) {
        return cli_fail("%s: %s", word, strerror(errno));
    }
    bool got = secret_read_line(file, line, sizeof(line));
    if (!input) {
        (void)fclose(file); /* it was only read from */
    }
    const char *begin = line + (strncmp(line, "key:", 4) == 0 ? 4 : 0); /* the whole line, as it was printed */
    begin += strspn(begin, " \t");
    (void)snprintf(ret_key, KEY_SIZE, "%.*s", got ? (int)strcspn(begin, " \t") : 0, begin);
    return ret_key[0] != '\0' ? CLI_OK : cli_fail("%s has no key on its first line", input ? "standard input" : word);
}

/* Another cluster's backups are looked for in that place. */
static int wait_search(struct cli *cli, json_t **answer)
{
    uint64_t begun_ms = clock_now_ms();
    int status = CLI_OK;
    while (status == CLI_OK && json_is_object(json_object_get(*answer, "search"))) {
        const json_t *search = json_object_get(*answer, "search");
        if (!is(search, "reason", "-")) {
            return cli_fail("%s", cli_text(search, "reason"));
        }
        if (clock_now_ms() - begun_ms > STILL_S * MS_PER_S) {
            return cli_fail("the scan for existing backups is still running; see `drover backup status`");
        }
        (void)cli_sleep_ms(POLL_MS);
        json_decref(*answer);
        *answer = NULL;
        status = cli_call(cli, "GET", NULL, answer, "/backups");
    }
    return status;
}

static void print_found(const json_t *answer)
{
    const json_t *backup;
    size_t index, count = 0;
    json_array_foreach(json_object_get(answer, "backups"), index, backup)
    {
        count += is(backup, "folder", cli_text(answer, "to"));
    }
    (void)printf("%zu backup%s in this target; list the VMs with `drover backup status`, and restore one with "
                 "`drover vm restore VM`\n", count,
                 count == 1 ? " is" : "s are");
}

/* Whether the place can be used shows when the cluster saves its own state there, at once. */
static void wait_first(struct cli *cli)
{
    uint64_t begun_ms = clock_now_ms();
    json_t *answer = NULL;
    while (cli_call(cli, "GET", NULL, &answer, "/backups") == CLI_OK && json_is_true(json_object_get(answer, "state_behind")) &&
           is(answer, "state_reason", "-") && clock_now_ms() - begun_ms < FIRST_S * MS_PER_S) {
        (void)cli_sleep_ms(POLL_MS);
        json_decref(answer);
        answer = NULL;
    }
    if (answer != NULL && !is(answer, "state_reason", "-")) {
        (void)fprintf(stderr, "drover: the backup target has a problem: %s\n", cli_text(answer, "state_reason"));
    }
    json_decref(answer);
}

static int run_to(struct cli *cli, int argc, char **argv)
{
    static const struct option known[] = {{"key", required_argument, NULL, OPTION_KEY}, TARGET_LOGIN_OPTIONS, {NULL, 0, NULL, 0}};
    char key[KEY_SIZE] = "";
    struct target_login login = {0};
    json_t *answer = NULL;
    int option, status = CLI_OK;
    while ((option = options_next(argc, argv, ":", known, NULL)) != -1) {
        if (option == '?' || option == ':') {
            return cli_bad_option("backup target", argv, option);
        }
        status = status != CLI_OK ? status : option == OPTION_KEY ? read_key(optarg, key) : target_login_option(&login, option, optarg);
    }
    if (status != CLI_OK) {
        return status;
    }
    if (argc > optind && strcmp(argv[optind], "add") == 0) {
        return cli_usage("backup target", "there is one target: set it with `drover backup target TARGET`, or add a "
                                          "second copy with `drover backup offsite add TARGET`");
    }
    if (argc - optind > 1) {
        return cli_usage("backup target", "unexpected argument %s; quote a target that contains spaces", argv[optind + 1]);
    }
    if (argc == optind) {
        return cli_usage("backup target", "specify a target, such as nfs://nas/backup, smb://USER@nas/backup or a "
                                          "shared directory like /srv/backup; `drover backup status` shows the "
                                          "current one");
    }
    json_t *body = json_pack("{s:s, s:s}", "to", argv[optind], "key", key);
    status = target_login_complete(&login, "backup target", argv[optind], body);
    if (status != CLI_OK) {
        json_decref(body);
        return status;
    }
    status = cli_call(cli, "PUT", body, &answer, "/backups");
    bool searched = status == CLI_OK && json_is_object(json_object_get(answer, "search"));
    status = searched ? wait_search(cli, &answer) : status;
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    } else if (status == CLI_OK) {
        (void)printf("backup target: %s\n", cli_text(answer, "to"));
        target_login_print_host_key(answer);
        if (searched) {
            print_found(answer);
        } else if (!is(answer, "key", "-")) {
            (void)printf("key: %s\n"
                         "Record this key and keep it outside the cluster: the backups cannot be read without it. "
                         "While the cluster exists, `drover backup key` shows it.\n",
                         cli_text(answer, "key"));
        }
        (void)fflush(stdout);
        wait_first(cli);
    }
    json_decref(answer);
    return status;
}

/* ---- now --------------------------------------------------------------------------- */

static void show_progress(const struct cli *cli, const char *what, const char *name, uint64_t percent)
{
    if (cli_shows_progress(cli)) {
        (void)fprintf(stderr, "\r%s %s: %" PRIu64 " %% ", what, name, percent);
    }
}

static void end_progress(const struct cli *cli)
{
    if (cli_shows_progress(cli)) {
        (void)fputs("\r\033[K", stderr);
    }
}

static bool is_over(const json_t *backup)
{
    return !is(backup, "state", "waiting") && !is(backup, "state", "running");
}

/* Until it is over, or does not get on any more; `*backup` is as it is then. */
static int wait_backup(struct cli *cli, json_t **backup)
{
    uint64_t changed_ms = clock_now_ms(), percent = 0, id = cli_number(*backup, "id");
    int status = CLI_OK;
    while (status == CLI_OK && !is_over(*backup)) {
        char state[16];
        (void)snprintf(state, sizeof(state), "%s", cli_text(*backup, "state"));
        show_progress(cli, "backing up", cli_text(*backup, "vm"), percent);
        (void)cli_sleep_ms(POLL_MS);
        json_t *next = NULL;
        status = cli_call(cli, "GET", NULL, &next, "/backups/%" PRIu64, id);
        if (status != CLI_OK) {
            break;
        }
        if (cli_number(next, "percent") != percent || !is(next, "state", state)) {
            changed_ms = clock_now_ms();
            percent = cli_number(next, "percent");
        }
        json_decref(*backup);
        *backup = next;
        if (clock_now_ms() - changed_ms > STILL_S * MS_PER_S) {
            end_progress(cli);
            return cli_fail("the backup of %s has made no progress for %u minutes; see `drover backup status`",
                            cli_text(*backup, "vm"), STILL_S / 60);
        }
    }
    end_progress(cli);
    return status;
}

static int back_up(struct cli *cli, const char *name)
{
    char size[CLI_SIZE_SIZE], added[CLI_SIZE_SIZE];
    json_t *backup = NULL;
    int status = cli_call(cli, "POST", NULL, &backup, "/vms/%s/backup", name);
    status = status != CLI_OK ? status : wait_backup(cli, &backup);
    if (status == CLI_OK && !is(backup, "state", "done")) {
        status = cli_fail("the backup of %s failed: %s", name, cli_text(backup, "reason"));
    } else if (status == CLI_OK && cli->json) {
        cli_print_json(backup);
    } else if (status == CLI_OK) {
        (void)printf("backed up %s to %s: %s read, %s added\n", name, cli_text(backup, "folder"),
                     cli_size(cli_number(backup, "read_bytes"), size), cli_size(cli_number(backup, "added_bytes"), added));
        lost_text_warn_backup(backup);
    }
    json_decref(backup);
    return status;
}

static bool writes_to_disks(const json_t *vm, bool included)
{
    const json_t *disk;
    size_t index;
    json_array_foreach(json_object_get(json_object_get(vm, "spec"), "disks"), index, disk)
    {
        if (!json_is_true(json_object_get(disk, "cdrom")) && !json_is_true(json_object_get(disk, "readonly")) &&
            (!included || !json_is_true(json_object_get(disk, "no_backup")))) {
            return true;
        }
    }
    return false;
}

static bool is_excluded(const json_t *vm)
{
    return json_is_true(json_object_get(json_object_get(vm, "spec"), "no_backup")) ||
           (writes_to_disks(vm, false) && !writes_to_disks(vm, true));
}

static int back_up_all(struct cli *cli)
{
    json_t *answer = NULL, *target = NULL, *vm;
    size_t index;
    int status = cli_call(cli, "GET", NULL, &answer, "/vms");
    size_t count = json_array_size(json_object_get(answer, "vms"));
    if (status == CLI_OK && count == 0 && !cli->json) {
        (void)printf("there are no VMs\n");
    }
    status = status != CLI_OK || count == 0 ? status : cli_call(cli, "GET", NULL, &target, "/backups");
    if (target != NULL && is(target, "to", "-")) { /* each VM would say so */
        status = cli_fail("no backup target is configured; run `drover backup target TARGET`");
    }
    int worst = status;
    json_array_foreach(status == CLI_OK ? json_object_get(answer, "vms") : NULL, index, vm)
    {
        bool written = writes_to_disks(vm, true) && !is_excluded(vm);
        int done = written ? back_up(cli, cli_text(vm, "name")) : CLI_OK;
        worst = done != CLI_OK ? done : worst;
        if (!written && !cli->json) {
            (void)printf("skipped %s: %s\n", cli_text(vm, "name"),
                         is_excluded(vm) ? "it is excluded, or all its disks are" : "it has no writable disk");
        }
    }
    json_decref(target);
    json_decref(answer);
    return worst;
}

static int run_now(struct cli *cli, int argc, char **argv)
{
    if (argc > 2 || (argc == 2 && !id_name_typed(argv[1]))) {
        return cli_usage("backup run", "specify one VM, or none for all");
    }
    return argc == 2 ? back_up(cli, argv[1]) : back_up_all(cli);
}

/* ---- status ------------------------------------------------------------------------ */

static json_t *last_of(const json_t *answer, const char *vm, const char *state)
{
    return backup_last(json_object_get(answer, "backups"), vm, state);
}

/* The last backup of that VM that was started, as it is or with success. */
static const json_t *last_tried(const json_t *answer, const char *vm)
{
    const json_t *found = NULL, *backup;
    size_t index;
    json_array_foreach(json_object_get(answer, "backups"), index, backup)
    {
        const json_t *proof = json_object_get(backup, "proof");
        bool fits = is(backup, "vm", vm) && json_is_object(proof) && !is(proof, "state", "running");
        found = fits && (found == NULL || cli_number(proof, "unix_ms") >= cli_number(json_object_get(found, "proof"), "unix_ms")) ? backup : found;
    }
    return found;
}

static int add_line(struct table *table, const json_t *answer, const char *vm, const json_t *there)
{
    char when[TIME_TEXT_SIZE] = "never", now[ERROR_TEXT_SIZE + 16] = "";
    const json_t *done = last_of(answer, vm, "done"), *last = last_of(answer, vm, NULL), *backup;
    size_t index, count = 0;
    json_array_foreach(json_object_get(answer, "backups"), index, backup)
    {
        count += is(backup, "vm", vm) && is(backup, "state", "done");
    }
    if (done != NULL) {
        (void)time_text_seconds(cli_number(done, "unix_ms"), when);
    }
    if (json_is_true(json_object_get(last, "cancelled"))) {
        (void)snprintf(now, sizeof(now), "last backup: %s", cli_text(last, "reason"));
    } else if (last != NULL && is(last, "state", "failed")) {
        (void)snprintf(now, sizeof(now), "last backup failed%s: %s",
                       cli_number(done, "lost_bytes") != 0 ? ", and the one before has lost blocks" : "", cli_text(last, "reason"));
    } else if (last != NULL && is(last, "state", "running") && json_string_length(json_object_get(last, "reason")) > 0) {
        (void)snprintf(now, sizeof(now), "stalled: %s", cli_text(last, "reason"));
    } else if (last != NULL && !is_over(last)) {
        (void)snprintf(now, sizeof(now), "in progress: %" PRIu64 " %%", cli_number(last, "percent"));
    } else if (cli_number(done, "lost_bytes") != 0) {
        (void)snprintf(now, sizeof(now), "last backup has lost blocks: %" PRIu64 " bytes", cli_number(done, "lost_bytes"));
    } else if (is_excluded(there)) {
        (void)snprintf(now, sizeof(now), "excluded from backups");
    } else if (there == NULL) {
        (void)snprintf(now, sizeof(now), "the VM was deleted");
    } else if (json_array_size(json_object_get(done, "excluded_disks")) > 0) {
        (void)snprintf(now, sizeof(now), "excluded disks: %zu", json_array_size(json_object_get(done, "excluded_disks")));
    }
    int rv = table_cell(table, "%s", vm);
    rv = rv != 0 ? rv : table_cell(table, "%s", when);
    rv = rv != 0 ? rv : table_cell(table, "%zu", count);
    const json_t *tried = last_tried(answer, vm), *proof = json_object_get(tried, "proof");
    char since[TIME_TEXT_SIZE] = "not yet";
    if (tried != NULL) {
        (void)time_text_seconds(cli_number(tried, "unix_ms"), since);
    }
    if (now[0] == '\0' && is(proof, "state", "failed")) {
        (void)snprintf(now, sizeof(now), "restore test failed: %s", cli_text(proof, "reason"));
    }
    rv = rv != 0 ? rv : table_cell(table, "%s", is(proof, "state", "failed") ? "failed" : since);
    return rv != 0 ? rv : table_cell(table, "%s", now[0] != '\0' ? now : "-");
}

static bool is_named(const json_t *vms, const char *name)
{
    const json_t *vm;
    size_t index;
    json_array_foreach(vms, index, vm)
    {
        if (is(vm, "name", name)) {
            return true;
        }
    }
    return false;
}

/* The oldest of the VMs' last backups, and how many VMs have none. */
static size_t count_without(const json_t *answer, const json_t *vms, uint64_t *ret_oldest_ms)
{
    const json_t *vm;
    size_t index, without = 0;
    *ret_oldest_ms = UINT64_MAX;
    json_array_foreach(vms, index, vm)
    {
        const json_t *done = last_of(answer, cli_text(vm, "name"), "done");
        uint64_t unix_ms = done != NULL ? cli_number(done, "unix_ms") : UINT64_MAX;
        without += done == NULL;
        *ret_oldest_ms = unix_ms < *ret_oldest_ms ? unix_ms : *ret_oldest_ms;
    }
    return without;
}

/* What is protected, until when, what is proven and what is not. */
/* `plan`: of a restore of all VMs. */
static void print_sentences(const json_t *answer, const json_t *vms, const json_t *plan, const json_t *settings)
{
    char when[TIME_TEXT_SIZE];
    uint64_t oldest_ms = 0;
    size_t index, without = count_without(answer, vms, &oldest_ms), count = json_array_size(vms), proven = 0;
    const json_t *vm;
    if (is(answer, "to", "-")) {
        (void)printf("No backup target is configured; set one with `drover backup target nfs://nas/backup`.\n");
        return;
    }
    (void)printf("Backup target: %s.", cli_text(answer, "to"));
    if (count > without) {
        (void)printf(" %zu of %zu VMs have a backup from %s or later.", count - without, count,
                     time_text_seconds(oldest_ms, when));
    }
    if (without > 0) {
        (void)printf(" %zu %s no backup.", without, without == 1 ? "VM has" : "VMs have");
    }
    json_array_foreach(vms, index, vm)
    {
        const json_t *tried = last_tried(answer, cli_text(vm, "name"));
        proven += tried != NULL && is(json_object_get(tried, "proof"), "state", "done");
    }
    (void)printf("\n%zu of %zu VMs have passed a restore test. One VM is tested each night; to test one now, run "
                 "`drover vm restore VM --try`.\n", proven, count);
    cli_backup_schedule_print(settings);
    if (cli_number(answer, "state_unix_ms") != 0) {
        (void)printf("The cluster state was last backed up at %s%s.\n", time_text_seconds(cli_number(answer, "state_unix_ms"), when),
                     json_is_true(json_object_get(answer, "state_behind")) ? ", without the latest changes" : "");
    }
    if (!is(answer, "state_reason", "-") && cli_text(answer, "state_reason")[0] != '\0') {
        (void)printf("The cluster state could not be backed up: %s\n", cli_text(answer, "state_reason"));
    }
    restore_all_print_time(plan);
    cli_backup_copy_print(answer);
}

static int print_status(const json_t *answer, const json_t *vms, const json_t *plan, const json_t *settings)
{
    static const char *const titles[] = {"VM", "LAST BACKUP", "BACKUPS", "RESTORE TEST", "STATUS", NULL};
    struct table *table = table_create(titles);
    const json_t *vm, *backup;
    size_t index;
    int rv = table == NULL ? -1 : 0;
    json_array_foreach(vms, index, vm)
    {
        rv = rv != 0 ? rv : add_line(table, answer, cli_text(vm, "name"), vm);
    }
    json_array_foreach(json_object_get(answer, "backups"), index, backup)
    {
        const char *name = cli_text(backup, "vm");
        if (!is_named(vms, name) && backup == last_of(answer, name, NULL)) {
            rv = rv != 0 ? rv : add_line(table, answer, name, NULL);
        }
    }
    print_sentences(answer, vms, plan, settings);
    if (rv == 0 && json_array_size(vms) + json_array_size(json_object_get(answer, "backups")) > 0) {
        table_print(table, stdout);
    }
    table_free(table);
    return rv == 0 ? CLI_OK : cli_fail("out of memory");
}

/* A VM that has the name of a deleted one has none of its backups. */
static void part_namesakes(const json_t *answer, const json_t *vms)
{
    char name[LIMIT_NAME_SIZE + 16];
    json_t *backup;
    size_t index;
    json_array_foreach(json_object_get(answer, "backups"), index, backup)
    {
        if (json_is_true(json_object_get(backup, "vm_deleted")) && is_named(vms, cli_text(backup, "vm"))) {
            (void)snprintf(name, sizeof(name), "%.64s (deleted)", cli_text(backup, "vm"));
            (void)json_object_set_new(backup, "vm", json_string(name));
        }
    }
}

static int run_status(struct cli *cli, int argc, char **argv)
{
    json_t *answer = NULL, *vms = NULL, *plan = NULL, *cluster = NULL;
    if (argc != 1) {
        return cli_usage("backup status", "unexpected argument %s", argv[1]);
    }
    int status = cli_call(cli, "GET", NULL, &answer, "/backups");
    status = status != CLI_OK || cli->json ? status : cli_call(cli, "GET", NULL, &vms, "/vms");
    if (status == CLI_OK && !cli->json) { /* the plan is about all VMs: whoever sees only some does without */
        struct error err = {0};
        long answered = 0;
        if (client_call(cli->client, "GET", "/backups/plan", NULL, &plan, &answered, &err) != 0 && answered != 403) {
            status = cli_fail("%s", err.text);
        }
        (void)client_call(cli->client, "GET", "/cluster", NULL, &cluster, NULL, &err); /* else one line is left out */
    }
    if (status == CLI_OK && cli->json) {
        cli_print_json(answer);
    } else if (status == CLI_OK) {
        part_namesakes(answer, json_object_get(vms, "vms"));
        status = print_status(answer, json_object_get(vms, "vms"), plan, json_object_get(cluster, "settings"));
        json_t *policies = backup_policies_read(cli);
        backup_policies_print(policies);
        json_decref(policies);
    }
    json_decref(cluster);
    json_decref(plan);
    json_decref(vms);
    json_decref(answer);
    return status;
}

static const struct cli_command commands[] = {
    {"target", run_to, "Set the backup target",
     "usage: drover backup target TARGET [--key KEY|FILE|-] [--password FILE|-] [--ssh-key FILE]\n"
     "                            [--new-host-key]\n"
     "\n"
     "TARGET is nfs://SERVER/PATH, smb://USER@SERVER/SHARE, sftp://USER@HOST/PATH,\n"
     "s3://KEY-ID@SERVER/BUCKET, or a directory that all hosts share, such as /srv/backup. The hosts mount\n"
     "NFS and SMB shares on demand. Each VM gets an encrypted restic repository in the target. The command\n"
     "generates the encryption key and prints it; keep the key outside the cluster.\n"
     "\n"
     "  --key KEY        Adopt another cluster's backups in this target, so that `drover vm restore` can\n"
     "                   restore its VMs. KEY is that cluster's backup key, a file that contains the key,\n"
     "                   or - for stdin.\n"
     "  --password FILE  Read USER's password from the first line of FILE; - reads stdin (default: prompt).\n"
     TARGET_LOGIN_HELP
     "\nexample: drover backup target nfs://nas/backup\n"},
    {"schedule", cli_backup_schedule, "Show or set the backup time and retention", cli_backup_schedule_help},
    {"offsite", cli_backup_copy, "Manage offsite copies of the backups", cli_backup_copy_help},
    {"run", run_now, "Back up one VM or all VMs now",
     "usage: drover backup run [VM]\n"
     "\n"
     "Backs up all writable disks at one point in time while the VM runs. Backups after the first are\n"
     "incremental. However, a disk that is attached by a file or device path is always read in full. The\n"
     "backup continues if this command is interrupted.\n"},
    {"status", run_status, "Show the latest backup and restore test of each VM",
     "usage: drover backup status [--json]\n"
     "\n"
     "The column RESTORE TEST shows the time of the latest backup that was test-booted. A test passes when\n"
     "the guest sends network traffic.\n"},
    {"list", cli_backup_list, "List the backups of a VM", cli_backup_list_help},
    {"delete", cli_backup_delete, "Delete backups of a VM after a one-week grace period", cli_backup_delete_help},
    {"undelete", cli_backup_undelete, "Cancel the deletion of a VM's backups", cli_backup_undelete_help},
    {"key", cli_backup_key, "Print the backup encryption key", cli_backup_key_help},
    {NULL, NULL, NULL, NULL},
};

const struct cli_noun *cli_backup_noun(void)
{
    static const struct cli_noun noun = {"backup", "Backup and retention", commands};
    return &noun;
}

/* ---- vm restore -------------------------------------------------------------------- */

const char cli_vm_restore_help[] =
    "usage: drover vm restore VM [--at TIME] [--as NAME [--start] | --try] [--no-start] [--no-wait]\n"
    "                            [--skip-excluded] [--pool POOL]\n"
    "       drover vm restore --all [--at TIME] [--yes] [--no-wait]\n"
    "\n"
    "Restores a VM from its latest backup onto new disks. A deleted VM is recreated. An existing VM must\n"
    "be stopped; its old disks are kept (see `drover disk list`).\n"
    "\n"
    "  --at TIME   Use the last backup before TIME, such as\n"
    "              " TIME_TEXT_EXAMPLES ".\n"
    "  --as NAME   Restore as a new VM. It uses DHCP in place of addresses from --ip, but keeps those\n"
    "              that are configured in the guest. If the original is running, the new VM stays\n"
    "              stopped unless you add --start.\n"
    "  --try       Run a restore test: boot a temporary VM from the backup, isolated from the network.\n"
    "              The test passes when the guest tries to send a packet. The temporary VM is then\n"
    "              deleted. The original VM is not affected.\n"
    "  --no-start  Restore the VM without starting it.\n"
    "  --no-wait   Do not wait for the restore.\n"
    "  --pool POOL Restore all disks into this pool (default: each into its own).\n"
    "  --skip-excluded\n"
    "              Omit the disks that the backup excludes, instead of creating them empty. A restore in\n"
    "              place leaves such disks attached in either case.\n"
    "  --all       Restore all missing VMs in their start order. With --at, also restore existing VMs to\n"
    "              that time; their old disks are kept. The command shows its plan and asks for\n"
    "              confirmation. Run it again to see the progress, or to retry failed VMs.\n"
    "  --yes       Do not ask for confirmation.\n"
    "\n"
    "example: drover vm restore --all --at 'friday 18:00'\n";

struct restore_options {
    char *vm, *as;
    const char *at, *pool;
    bool start, wait, only_try, start_beside, all, yes, skip_excluded;
};

static int parse_restore(int argc, char **argv, struct restore_options *options)
{
    static const struct option known[] = {{"at", required_argument, NULL, OPTION_AT},
                                          {"as", required_argument, NULL, OPTION_AS},
                                          {"start", no_argument, NULL, OPTION_START},
                                          {"no-start", no_argument, NULL, OPTION_NO_START},
                                          {"no-wait", no_argument, NULL, OPTION_NO_WAIT},
                                          {"try", no_argument, NULL, OPTION_TRY},
                                          {"skip-excluded", no_argument, NULL, OPTION_SKIP_EXCLUDED},
                                          {"pool", required_argument, NULL, OPTION_POOL},
                                          {"all", no_argument, NULL, OPTION_ALL},
                                          {"yes", no_argument, NULL, OPTION_YES},
                                          {NULL, 0, NULL, 0}};
    int option;
    while ((option = options_next(argc, argv, ":", known, NULL)) != -1) {
        if (option == '?' || option == ':') {
            return cli_bad_option("vm restore", argv, option);
        }
        options->at = option == OPTION_AT ? optarg : options->at;
        options->as = option == OPTION_AS ? optarg : options->as;
        options->pool = option == OPTION_POOL ? optarg : options->pool;
        options->start &= option != OPTION_NO_START;
        options->wait &= option != OPTION_NO_WAIT;
        options->only_try |= option == OPTION_TRY;
        options->start_beside |= option == OPTION_START;
        options->skip_excluded |= option == OPTION_SKIP_EXCLUDED;
        options->all |= option == OPTION_ALL;
        options->yes |= option == OPTION_YES;
    }
    if (argc - optind > 1 && options->at != NULL) {
        return cli_usage("vm restore", "unexpected argument %s; quote a time that contains a space", argv[optind + 1]);
    }
    if (options->all) {
        bool single = options->as != NULL || options->only_try || options->start_beside || !options->start || options->skip_excluded ||
                      options->pool != NULL;
        return argc == optind && !single ? CLI_OK : cli_usage("vm restore",
            "--all can be combined only with --at, --yes and --no-wait");
    }
    int status = cli_vm_check_name("vm restore", argc, argv, optind);
    if (status != CLI_OK) {
        return status;
    }
    options->vm = argv[optind];
    if (options->only_try && options->as != NULL) {
        return cli_usage("vm restore", "--try creates no VM, so --as %s does not apply", options->as);
    }
    if (options->pool != NULL && (options->only_try || !id_name_valid(options->pool))) {
        return cli_usage("vm restore", "--pool takes a name from 'drover pool list', and does not apply to --try");
    }
    options->as = options->as != NULL ? options->as : options->vm;
    return id_name_typed(options->as)
               ? CLI_OK
               : cli_usage("vm restore", "--as: a name has 1 to 63 characters (a-z, 0-9 and '-'), and starts and "
                                         "ends with a letter or digit");
}

/* By the dates that people see. */
static json_t *last_before(const json_t *answer, const char *vm, uint64_t before_ms)
{
    json_t *found = NULL, *backup;
    size_t index;
    json_array_foreach(json_object_get(answer, "backups"), index, backup)
    {
        uint64_t unix_ms = cli_number(backup, "unix_ms");
        bool fits = is(backup, "vm", vm) && is(backup, "state", "done") && unix_ms <= before_ms;
        found = fits && (found == NULL || unix_ms >= cli_number(found, "unix_ms")) ? backup : found;
    }
    return found;
}

int cli_backup_find(struct cli *cli, const char *verb, const char *vm, const char *at, json_t **ret_backup)
{
    uint64_t before_ms = at != NULL ? time_text_read(at) : UINT64_MAX;
    json_t *answer = NULL;
    if (before_ms == 0) {
        return cli_usage(verb, "--at takes a time, such as " TIME_TEXT_EXAMPLES);
    }
    int status = cli_call(cli, "GET", NULL, &answer, "/backups");
    json_t *found = at != NULL ? last_before(answer, vm, before_ms) : last_of(answer, vm, "done");
    *ret_backup = json_incref(found);
    json_decref(answer);
    return status != CLI_OK || found != NULL
               ? status
               : cli_fail("%s has no backup%s%s; see `drover backup status`", vm,
                          at != NULL ? " from before " : "", at != NULL ? at : "");
}

/* One disk of the VM's; its state then. */
static int wait_disk(struct cli *cli, const char *name)
{
    json_t *disk = NULL;
    int status = cli_call(cli, "GET", NULL, &disk, "/disks/%s", name);
    while (status == CLI_OK && (is(disk, "state", "making") || is(disk, "state", "restoring"))) {
        show_progress(cli, "restoring", name, cli_number(json_object_get(disk, "task"), "permille") / 10);
        (void)cli_sleep_ms(POLL_MS);
        json_decref(disk);
        disk = NULL;
        status = cli_call(cli, "GET", NULL, &disk, "/disks/%s", name);
    }
    end_progress(cli);
    if (status == CLI_OK && is(disk, "state", "failed")) {
        status = cli_fail("cannot restore disk %s: %s", name, cli_text(disk, "reason"));
    }
    json_decref(disk);
    return status;
}

/* Fails if the task has failed or was cancelled. `*ret_active`: it has not finished. */
static int check_task(struct cli *cli, const char *id, bool *ret_active)
{
    json_t *task = NULL;
    int status = cli_call(cli, "GET", NULL, &task, "/tasks/%s", id);
    *ret_active = status == CLI_OK && !task_is_finished(task) && !json_is_true(json_object_get(task, "stale"));
    if (status == CLI_OK && task_is_finished(task)) {
        end_progress(cli);
        status = task_result(task);
    }
    json_decref(task);
    return status;
}

/* Its disks may still be filled then. `task` starts it, and has the deadline; NULL: there is none. */
static int wait_runs(struct cli *cli, const char *vm, const char *task, json_t **ret_vm)
{
    uint64_t changed_ms = clock_now_ms();
    for (;;) {
        json_t *disks = NULL, *disk;
        size_t index;
        uint64_t percent = 100;
        json_decref(*ret_vm);
        *ret_vm = NULL;
        int status = cli_call(cli, "GET", NULL, ret_vm, "/vms/%s", vm);
        status = status != CLI_OK ? status : cli_call(cli, "GET", NULL, &disks, "/disks");
        bool runs = status == CLI_OK && is(*ret_vm, "state", "running");
        json_array_foreach (json_object_get(disks, "disks"), index, disk) {
            bool fills = is(disk, "vm", vm) && (is(disk, "state", "making") || is(disk, "state", "restoring"));
            uint64_t done = cli_number(json_object_get(disk, "task"), "permille") / 10;
            percent = fills && done < percent ? done : percent;
            changed_ms = fills ? clock_now_ms() : changed_ms;
            if (!runs && status == CLI_OK && is(disk, "vm", vm) && is(disk, "state", "failed")) {
                end_progress(cli);
                status = cli_fail("cannot restore disk %s: %s", cli_text(disk, "name"), cli_text(disk, "reason"));
            }
        }
        json_decref(disks);
        bool active = false;
        status = status != CLI_OK || task == NULL ? status : check_task(cli, task, &active);
        changed_ms = active && !is(*ret_vm, "state", "failed") ? clock_now_ms() : changed_ms;
        if (status == CLI_OK && !runs && clock_now_ms() - changed_ms > START_S * MS_PER_S) {
            end_progress(cli);
            status = cli_fail("%s did not start: %s", vm, cli_text(*ret_vm, "reason"));
        }
        if (status != CLI_OK || runs) {
            end_progress(cli);
            return status;
        }
        show_progress(cli, "restoring", vm, percent);
        (void)cli_sleep_ms(POLL_MS);
    }
}

static int wait_disks(struct cli *cli, const char *vm)
{
    json_t *answer = NULL, *disk;
    size_t index;
    int status = cli_call(cli, "GET", NULL, &answer, "/disks");
    json_array_foreach(json_object_get(answer, "disks"), index, disk)
    {
        status = status == CLI_OK && is(disk, "vm", vm) ? wait_disk(cli, cli_text(disk, "name")) : status;
    }
    json_decref(answer);
    return status;
}

static int try_backup(struct cli *cli, const struct restore_options *options, const json_t *backup)
{
    char when[TIME_TEXT_SIZE];
    json_t *tried = NULL;
    int status = cli_call(cli, "POST", NULL, &tried, "/backups/%" PRIu64 "/try", cli_number(backup, "id"));
    while (status == CLI_OK && options->wait && is(json_object_get(tried, "proof"), "state", "running")) {
        if (cli_shows_progress(cli)) {
            (void)fprintf(stderr, "\rbooting %s from its backup ", options->vm);
        }
        (void)cli_sleep_ms(POLL_MS);
        json_decref(tried);
        tried = NULL;
        status = cli_call(cli, "GET", NULL, &tried, "/backups/%" PRIu64, cli_number(backup, "id"));
    }
    end_progress(cli);
    const json_t *proof = json_object_get(tried, "proof");
    (void)time_text_seconds(cli_number(backup, "unix_ms"), when);
    if (status == CLI_OK && is(proof, "state", "failed")) {
        status = cli_fail("restore test of %s failed for the backup of %s: %s", options->vm, when, cli_text(proof, "reason"));
    } else if (status == CLI_OK && cli->json) {
        cli_print_json(tried);
    } else if (status == CLI_OK && is(proof, "state", "done")) {
        (void)printf("restore test of %s passed for the backup of %s: network traffic after %" PRIu64 " s\n", options->vm, when,
                     (cli_number(proof, "took_ms") + MS_PER_S - 1) / MS_PER_S);
    }
    json_decref(tried);
    return status;
}

/* Two systems with the same addresses and services would be in one network. */
static bool stays_stopped(struct cli *cli, const struct restore_options *options)
{
    json_t *answer = NULL;
    const json_t *vm;
    size_t index;
    bool runs = false;
    if (!options->start || options->start_beside || strcmp(options->as, options->vm) == 0 || cli_call(cli, "GET", NULL, &answer, "/vms") != CLI_OK) {
        return false;
    }
    json_array_foreach (json_object_get(answer, "vms"), index, vm) {
        runs |= is(vm, "name", options->vm) && !is(vm, "state", "stopped");
    }
    json_decref(answer);
    return runs;
}

/*
 * One request restores the VM and starts it. If that is refused, by an older leader or because no host can run the VM,
 * the data is restored all the same, and `*ret_starts` is false.
 */
static int begin_restore(struct cli *cli, const struct restore_options *options, const json_t *backup, json_t **ret_vm,
                         bool *ret_starts)
{
    char path[64];
    struct error err = {0};
    long code = 0;
    (void)snprintf(path, sizeof(path), "/backups/%" PRIu64 "/restore", cli_number(backup, "id"));
    json_t *skip = options->skip_excluded ? json_true() : NULL;
    json_t *body = json_pack("{s:s, s:s*, s:o*, s:b, s:b}", "name", options->as, "pool", options->pool,
                             "skip_excluded", skip, "start", 1, "restart", 0);
    *ret_starts = options->start && client_call(cli->client, "POST", path, body, ret_vm, &code, &err) == 0;
    json_decref(body);
    if (*ret_starts) {
        cli_take_answer(cli, *ret_vm);
        return CLI_OK;
    }
    if (options->start && (client_refused(cli->client, "mac_in_use") || client_refused(cli->client, "ip_in_use"))) {
        return cli_fail("%s; to restore the VM with other addresses, add --no-start", err.text);
    }
    if (options->start && code != 400 && code != 409) {
        return cli_fail("%s", err.text);
    }
    return cli_call(cli, "POST", json_pack("{s:s, s:s*, s:o*}", "name", options->as, "pool", options->pool, "skip_excluded", skip),
                    ret_vm, "%s", path);
}

int cli_vm_restore(struct cli *cli, int argc, char **argv)
{
    struct restore_options options = {.start = true, .wait = true};
    json_t *backup = NULL, *vm = NULL;
    char when[TIME_TEXT_SIZE], text[NEW_TPM_TEXT_SIZE];
    int status = parse_restore(argc, argv, &options);
    if (status == CLI_OK && options.all) {
        return restore_all_run(cli, &(struct restore_all_order){.at = options.at, .yes = options.yes, .wait = options.wait});
    }
    if (status != CLI_OK || options.as == NULL) {
        return status;
    }
    status = cli_backup_find(cli, "vm restore", options.vm, options.at, &backup);
    if (status == CLI_OK && options.only_try) {
        status = try_backup(cli, &options, backup);
        json_decref(backup);
        return status;
    }
    bool stopped = status == CLI_OK && stays_stopped(cli, &options), starts = false;
    options.start &= !stopped;
    status = status != CLI_OK ? status : begin_restore(cli, &options, backup, &vm, &starts);
    if (status == CLI_OK && !cli->json) {
        (void)printf("restoring %s from the backup of %s\n", options.as, time_text_seconds(cli_number(backup, "unix_ms"), when));
        excluded_disks_print(backup, strcmp(options.as, options.vm) == 0, options.skip_excluded);
        lost_text_warn_backup(backup);
        (void)fputs(strcmp(options.as, options.vm) != 0 ? new_tpm_text(vm, options.vm, text) : "", stdout);
        (void)fflush(stdout);
    }
    status = status == CLI_OK && options.wait && !options.start ? wait_disks(cli, options.as) : status;
    if (status == CLI_OK && stopped && !cli->json) {
        (void)printf("%s is running with the same IP addresses, so %s stays stopped. To start it, run `drover vm "
                     "start %s`\n", options.vm, options.as, options.as);
    }
    json_t *task = starts ? json_incref(json_object_get(vm, "task")) : NULL;
    if (status == CLI_OK && options.start && !starts) { /* it starts as soon as its disks can be used */
        json_decref(vm);
        vm = NULL;
        status = cli_call(cli, "POST", NULL, &vm, "/vms/%s/start", options.as);
    }
    if (status == CLI_OK && options.start && options.wait) {
        status = wait_runs(cli, options.as, json_string_value(task), &vm);
    }
    json_decref(task);
    status = status != CLI_OK ? status : cli_vm_show_answer(cli, vm);
    json_decref(vm);
    json_decref(backup);
    return status;
}
