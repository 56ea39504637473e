/* SPDX-License-Identifier: Apache-2.0 */
/*
 * `drover-backup`: what droverd starts to save the disks of a VM's snapshot with restic, and to bring them back. A program of
 * its own, so that the agent never waits for a target. It says how far it is as qemu-img does, and at last what it did.
 */
#include <errno.h>
#include <fcntl.h>
#include <getopt.h>
#include <inttypes.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "backup/backpressure.h"
#include "backup/child.h"
#include "backup/disks.h"
#include "backup/failure.h"
#include "backup/files/file_reader.h"
#include "backup/repository/cluster_backup.h"
#include "backup/repository/locks.h"
#include "backup/repository/offsite_copy.h"
#include "backup/repository/repository.h"
#include "backup/restore/live.h"
#include "backup/restore/restore.h"
#include "backup/save/copy_before_write.h"
#include "backup/save/pool_source.h"
#include "backup/save/save.h"
#include "backup/target/sftp.h"
#include "backup/target/target.h"
#include "backup/verify/restore_test.h"
#include "backup/verify/sandbox.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/limits.h"
#include "proto/backup_protocol.h"
#include "proto/legacy_texts.h"

#define NICE        10
#define TRY_WAIT_S  600u
#define LOCK_TRIES  3u
#define LOCK_WAIT_S 2400u /* for another host that removes or checks backups; if it was lost, its lock counts for 30 minutes */

static const char help[] =
    "usage: drover-backup save    --to TARGET --vm NAME --key-file FILE --id ID --time SECONDS [--known] [--after ID] [--forget ID]... [--vmm SOCKET --scratch DIR] DISK...\n"
    "       drover-backup restore --to TARGET [--or TARGET] --vm NAME --key-file FILE --id ID DISK\n"
    "       drover-backup try     --to TARGET [--or TARGET] --vm NAME --key-file FILE --id ID --scratch DIR [--check N/M] DISK... -- VMM...\n"
    "       drover-backup boot    -- VMM...\n"
    "       drover-backup files   --to TARGET [--or TARGET] --vm NAME --key-file FILE --id ID --scratch DIR [--kernel FILE] [--whole] DISK... -- PATH\n"
    "       drover-backup live    --to TARGET [--or TARGET] --vm NAME --key-file FILE --id ID [--known] DISK -- NAME\n"
    "       drover-backup forget  --to TARGET [--or TARGET] --vm NAME --key-file FILE --forget ID...\n"
    "       drover-backup check   --to TARGET [--or TARGET] --vm NAME --key-file FILE --check N/M\n"
    "       drover-backup keep    --to TARGET --key-file FILE --time SECONDS [--id CLUSTER] FILE\n"
    "       drover-backup find    --to TARGET --key-file FILE FILE\n"
    "       drover-backup list    --to TARGET --vm NAME --key-file FILE FILE\n"
    "       drover-backup exists  DIR\n"
    "       drover-backup copy    --from TARGET --from-key-file FILE --to TARGET --key-file FILE --vm NAME [--limit KIB] [--copy ID]... [--forget ID]...\n"
    "       drover-backup greet   --to TARGET --key-file FILE\n"
    "       drover-backup dare    --to TARGET --key-file FILE\n"
    "\n"
    "droverd runs this program for 'drover backup' and 'drover vm restore'.\n"
    "\n"
    "  try     Boot the VM from the backup until it sends network traffic, then verify part N of M of the repository.\n"
    "  files   Read files in a file-restore VM. A line of JSON precedes the data. --whole returns a directory as an archive.\n"
    "  live    Provide the disk as /dev/mapper/NAME at once and restore it in the background. --known resumes a restore.\n"
    "  keep    Back up the cluster state.\n"
    "  find    Restore the cluster state.\n"
    "  list    Write the IDs of the VM's backups to FILE.\n"
    "  exists  Exit with status 14 if the directory does not exist.\n"
    "  copy    Copy VM backups, or cluster states (--vm _cluster), to an offsite target.\n"
    "  greet   Check that the target is usable, and print the server's host key.\n"
    "  dare    Check whether the target allows a host to delete a file.\n"
    "\n"
    "DISK is INDEX,DEVICE,BYTES. With --after, append ,ID,PREVIOUS-ID,OFFSET: the thin device IDs of both snapshots and the\n"
    "disk's offset in them. INDEX:PATH is a disk given by path, and a final INDEX=PATH is the UEFI variable store. For a running\n"
    "VM, --vmm is its control socket, and --scratch holds the copy-before-write file. If TARGET includes a user, its password is\n"
    "read from FILE.login beside the key file. INDEX:FORMAT:PATH is an image. For 'try', the DEVICE '" BACKUP_BLANK_DISK "' reads as zeros.\n"
    "For 'save', INDEX@POOL,VOLUME,BYTES[,PREVIOUS-VOLUME] is a snapshot in a storage pool.\n";

struct order {
    struct repository repository;
    struct disks disks;
    struct pool_source source;
    const char *id, *after; /* after: ID of the backup before; NULL: it does not help */
    int64_t time;
    bool known; /* there are earlier backups in that place */
    const char *forget[REPOSITORY_FORGET_MAX]; /* older ones that are kept no longer */
    size_t forget_count;
    const char *const *vmm; /* try: its command line */
    const char *vmm_socket; /* save: of the VM that writes to the disks; NULL: nobody does */
    const char *scratch, *check;
    const char *path, *kernel; /* files: of the guest's; what the small VM boots */
    bool whole;
    const char *file; /* of the cluster's state, or for the list */
};

/* The verbs, and what each works on. */
enum verb { VERB_NONE, VERB_SAVE, VERB_RESTORE, VERB_TRY, VERB_FILES, VERB_LIVE, VERB_FORGET, VERB_CHECK, VERB_KEEP, VERB_LIST, VERB_FIND };

static enum verb read_verb(const char *word)
{
    static const char *const verbs[] = {[VERB_SAVE] = "save", [VERB_RESTORE] = "restore", [VERB_TRY] = "try", [VERB_FILES] = "files", [VERB_LIVE] = "live", [VERB_FORGET] = "forget",
                                        [VERB_CHECK] = "check", [VERB_KEEP] = "keep", [VERB_LIST] = "list", [VERB_FIND] = "find"};
    for (size_t i = VERB_SAVE; word != NULL && i <= VERB_FIND; i++) {
        if (strcmp(verbs[i], word) == 0) {
            return (enum verb)i;
        }
    }
    return VERB_NONE;
}

static bool is_whole(const struct order *order, enum verb verb)
{
    if (verb == VERB_NONE || order->repository.target == NULL || order->repository.restic.key_file == NULL) {
        return false;
    }
    if (verb == VERB_FORGET) {
        return order->repository.vm != NULL && order->forget_count > 0;
    }
    if (verb == VERB_CHECK) {
        return order->repository.vm != NULL && order->check != NULL;
    }
    return verb >= VERB_KEEP ? order->file != NULL && order->repository.vm != NULL
                             : order->repository.vm != NULL && order->id != NULL && (verb == VERB_RESTORE || verb == VERB_LIVE ? order->disks.count == 1 : order->disks.count > 0) &&
                                   (verb != VERB_TRY || (order->vmm != NULL && order->scratch != NULL)) &&
                                   (order->vmm_socket == NULL || (verb == VERB_SAVE && order->disks.own && order->scratch != NULL)) &&
                                   (verb != VERB_LIVE || order->path != NULL) && (verb == VERB_SAVE || !order->disks.volumes) &&
                                   (verb != VERB_FILES || (order->path != NULL && order->scratch != NULL));
}

static int read_order(int argc, char **argv, enum verb verb, struct order *order)
{
    enum { TO = 1, VM, KEY_FILE, ID, TIME, KNOWN, AFTER, FORGET, SCRATCH, CHECK, KERNEL, WHOLE, SOCKET, SECOND };
    static const struct option options[] = {
        {"to", required_argument, NULL, TO},     {"vm", required_argument, NULL, VM},
        {"id", required_argument, NULL, ID},     {"key-file", required_argument, NULL, KEY_FILE},
        {"time", required_argument, NULL, TIME}, {"known", no_argument, NULL, KNOWN},
        {"after", required_argument, NULL, AFTER}, {"forget", required_argument, NULL, FORGET},
        {"scratch", required_argument, NULL, SCRATCH}, {"check", required_argument, NULL, CHECK},
        {"kernel", required_argument, NULL, KERNEL}, {"whole", no_argument, NULL, WHOLE},
        {"vmm", required_argument, NULL, SOCKET}, {"or", required_argument, NULL, SECOND}, {NULL, 0, NULL, 0}};
    int option, rv = 0;
    for (int i = 1; (verb == VERB_TRY || verb == VERB_FILES || verb == VERB_LIVE) && i < argc; i++) { /* behind it nothing is ours */
        if (strcmp(argv[i], "--") == 0) {
            order->vmm = i + 1 < argc ? (const char *const *)&argv[i + 1] : NULL;
            order->path = i + 1 < argc ? argv[i + 1] : NULL;
            argv[i] = NULL;
            argc = i;
        }
    }
    while ((option = getopt_long(argc, argv, "", options, NULL)) != -1) {
        switch (option) {
        case TO:
            order->repository.target = optarg;
            break;
        case VM:
            order->repository.vm = optarg;
            break;
        case KEY_FILE:
            order->repository.restic.key_file = optarg;
            break;
        case ID:
            order->id = optarg;
            break;
        case TIME:
            order->time = strtoll(optarg, NULL, 10);
            break;
        case SCRATCH:
            order->scratch = optarg;
            break;
        case CHECK:
            order->check = optarg;
            break;
        case KERNEL:
            order->kernel = optarg;
            break;
        case SECOND:
            order->repository.second = optarg;
            break;
        case SOCKET:
            order->vmm_socket = optarg;
            break;
        case WHOLE:
            order->whole = true;
            break;
        case KNOWN:
            order->known = true;
            break;
        case AFTER:
            order->after = optarg;
            break;
        case FORGET:
            if (order->forget_count == REPOSITORY_FORGET_MAX) {
                return DROVER_EBADINPUT;
            }
            order->forget[order->forget_count++] = optarg;
            break;
        default:
            return DROVER_EBADINPUT;
        }
    }
    if (verb >= VERB_KEEP) {
        order->repository.vm = verb == VERB_LIST ? order->repository.vm : CLUSTER_BACKUP_REPOSITORY;
        order->file = argc - optind == 1 ? argv[optind] : NULL;
        optind = argc;
    }
    for (int i = optind; rv == 0 && i < argc; i++) {
        rv = disks_read(&order->disks, argv[i]);
    }
    return rv != 0 || is_whole(order, verb) ? rv : DROVER_EBADINPUT;
}

/* A part of the repository is read, each time another one: bits that flipped there are found before they are needed. */
static int check_store(const struct order *order, struct error *err)
{
    char part[48];
    const char *const words[] = {"check", part, NULL};
    (void)snprintf(part, sizeof(part), "--read-data-subset=%.20s", order->check);
    locks_clear(&order->repository.restic, 0);
    uint64_t begun_ms = clock_now_ms();
    int rv = restic_do(&order->repository.restic, words, err);
    if (rv == 0) {
        (void)printf(BACKUP_PROTOCOL_PART "%" PRIu64 " %" PRIu64 "\n", repository_part_bytes(&order->repository, order->check), clock_now_ms() - begun_ms);
    }
    return rv;
}

static int restore(const struct order *order, struct error *err)
{
    return restore_disk(&order->repository, order->id, &order->disks, err);
}

static bool is_locked_out(int rv, const struct error *err)
{
    return rv != 0 && failure_exit_status(err) == BACKUP_EXIT_BUSY;
}

/* Another process can take the exclusive lock at any time after the wait for it. */
static int retry_if_locked(int (*action)(const struct order *, struct error *), const struct order *order, struct error *err)
{
    int rv = action(order, err);
    for (unsigned tries = 1; tries < LOCK_TRIES && is_locked_out(rv, err); tries++) {
        locks_clear(&order->repository.restic, LOCK_WAIT_S);
        *err = (struct error){0};
        rv = action(order, err);
    }
    return rv;
}

/* A repository that is busy, or a bucket, which the test VM's network cannot reach, is left to the daily check. */
static int check_after_test(const struct order *order, struct error *err)
{
    bool reachable = order->repository.restic.login == NULL;
    int rv = reachable ? retry_if_locked(check_store, order, err) : 0;
    (void)printf(BACKUP_PROTOCOL_CHECKED "%d\n", reachable && rv == 0);
    return is_locked_out(rv, err) ? 0 : rv;
}

static int try(const struct order *order, struct error *err)
{
    char name[REPOSITORY_NAME_SIZE];
    struct restore_test_order start = {.restic = &order->repository.restic, .name = name, .disks = order->disks.chunks, .count = order->disks.count,
                              .scratch = order->scratch, .words = order->vmm, .wait_s = TRY_WAIT_S};
    int rv = repository_find(&order->repository, order->id, name, err);
    rv = rv != 0 ? rv : restore_test_start(&start, err);
    return rv != 0 || order->check == NULL ? rv : check_after_test(order, err);
}

static int files(const struct order *order, struct error *err)
{
    char name[REPOSITORY_NAME_SIZE], vmm[LIMIT_PATH_SIZE];
    const struct file_reader_order reader = {.restic = &order->repository.restic, .name = name, .disks = order->disks.chunks, .count = order->disks.count,
                                             .scratch = order->scratch, .vmm = vmm, .kernel = order->kernel, .path = order->path,
                                             .whole = order->whole};
    (void)process_find("drover-vmm", ".", vmm, sizeof(vmm)); /* else by PATH */
    int rv = repository_find(&order->repository, order->id, name, err);
    return rv != 0 ? rv : file_reader_run(&reader, err);
}

static int live(const struct order *order, struct error *err)
{
    char name[REPOSITORY_NAME_SIZE];
    const struct live_order live = {.restic = &order->repository.restic,
                                    .backup = name,
                                    .id = order->id,
                                    .disk = &order->disks.chunks[0],
                                    .device = order->disks.list[0].device,
                                    .name = order->path,
                                    .used = order->known};
    int rv = repository_find(&order->repository, order->id, name, err);
    return rv != 0 ? rv : live_run(&live, err);
}

static int work(enum verb verb, const struct order *order, struct save_order *save, struct error *err)
{
    int rv = 0;
    switch (verb) {
    case VERB_SAVE:
        return save_disks(save, err);
    case VERB_RESTORE:
        return retry_if_locked(restore, order, err);
    case VERB_FORGET:
        return repository_forget(&order->repository, order->forget, order->forget_count, err);
    case VERB_CHECK:
        return check_store(order, err);
    case VERB_TRY:
        return try(order, err);
    case VERB_FILES:
        return files(order, err);
    case VERB_LIVE:
        return live(order, err);
    case VERB_LIST:
        return repository_list(&order->repository, order->file, err);
    case VERB_KEEP:
        rv = repository_check(&order->repository, order->known, err);
        return rv != 0 ? rv : cluster_backup_keep(&order->repository.restic, order->file, order->id, order->time, err);
    default:
        return cluster_backup_find(&order->repository.restic, order->repository.target, order->file, order->time, err);
    }
}

static int boot(const char *const *words)
{
    struct error err = {0};
    const struct restore_test_order order = {.words = words, .wait_s = TRY_WAIT_S};
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (sandbox_own_processes(&err) == 0 && restore_test_boot(&order, &err) == 0) {
        return 0;
    }
    (void)fprintf(stderr, "%s\n", err.text);
    return 1;
}

int main(int argc, char **argv)
{
    static struct order order; /* large */
    struct error err = {0};
    enum verb verb = argc > 1 ? read_verb(argv[1]) : VERB_NONE;
    if (argc > 1 && strcmp(argv[1], "--help") == 0) {
        (void)fputs(help, stdout);
        return 0;
    }
    if (argc == 3 && strcmp(argv[1], "exists") == 0) {
        return target_look(argv[2]) ? 0 : BACKUP_EXIT_MISSING;
    }
    if (argc == 3 && strcmp(argv[1], "look") == 0) { /* only an old droverd asks this way */
        (void)puts(target_look(argv[2]) ? OLD_TEXT_BACKUP_THERE : OLD_TEXT_BACKUP_MISSING);
        return 0;
    }
    if (argc > 3 && strcmp(argv[1], "boot") == 0 && strcmp(argv[2], "--") == 0) {
        return boot((const char *const *)&argv[3]);
    }
    if (sftp_is_asked()) {
        return 0;
    }
    if (argc > 1 && offsite_copy_is_verb(argv[1])) {
        return offsite_copy_main(argc - 1, argv + 1);
    }
    if (verb == VERB_NONE || read_order(argc - 1, argv + 1, verb, &order) != 0) {
        (void)fputs("drover-backup: invalid arguments: see drover-backup --help\n", stderr);
        return 2;
    }
    struct save_order save = {.repository = &order.repository,
                              .disks = &order.disks,
                              .id = order.id,
                              .after = order.after,
                              .time = order.time,
                              .known = order.known,
                              .forget = order.forget,
                              .forget_count = order.forget_count,
                              .vmm_socket = order.vmm_socket,
                              .scratch = order.scratch};
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL); /* droverd begins anew when it is back */
    if (verb != VERB_LIVE) {
        (void)setpriority(PRIO_PROCESS, 0, NICE); /* guests come first; this one serves a guest */
    }
    backpressure_listen();
    int rv = verb == VERB_TRY || verb == VERB_FILES || verb == VERB_LIVE ? sandbox_own_processes(&err)
             : order.disks.volumes                  ? pool_source_open(&order.source, &order.disks, &err)
                                                    : disks_open(&order.disks, verb == VERB_SAVE ? O_RDONLY : O_RDWR, order.vmm_socket, &err);
    rv = rv != 0 || order.vmm_socket == NULL ? rv : save_begin(&save, &err); /* first: its guest may be frozen */
    rv = rv != 0 ? rv : repository_open(&order.repository, &err);
    locks_name_host();
    order.repository.restic.no_lock |= verb == VERB_LIVE; /* a guest waits: not for another host that checks the backups, too */
    order.repository.restic.no_lock |= verb == VERB_LIST; /* a lost cluster may have left its locks */
    if (rv == 0 && verb != VERB_LIST) {
        locks_clear(&order.repository.restic, verb == VERB_FORGET ? 0 : LOCK_WAIT_S);
    }
    rv = rv != 0 ? rv : work(verb, &order, &save, &err);
    copy_before_write_close(save.keeper);
    disks_done(&order.disks);
    pool_source_close(&order.source);
    if (rv != 0) {
        (void)fprintf(stderr, "%s\n", err.text);
    }
    return rv == 0 ? 0 : failure_exit_status(&err);
}
