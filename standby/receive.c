/* SPDX-License-Identifier: Apache-2.0 */
#include "standby/receive.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/pidfd.h>
#include <sys/statvfs.h>
#include <sys/wait.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/process.h"
#include "base/process_tool.h"
#include "proto/reason_wire.h"
#include "standby/disk_receiver.h"
#include "standby/offline_seed.h"
#include "standby/sandbox.h"
#include "standby/site_volume.h"

#define INTERRUPTED        "transfer_interrupted"
#define FULL_PERCENT       80u
#define FIRST_FULL_PERCENT 90u /* at a first site, which gets its own VMs back */
#define LOOK_MS            500
#define POOL_MS            120000u /* in which droverd makes the pool, or opens it after a boot */
#define TELL_MS            30000u
#define IMAGE_MS           3600000u

/* How what a volume lacks is found. */
enum way { WAY_WHOLE = 'w', WAY_CARRIED = 'c', WAY_BASE = 'b', WAY_SUMS = 's' };

/* One disk or image, as its note has it. */
struct item {
    struct offline_seed_item what;
    char note[JOBS_PATH_SIZE], way, base_id[17];
    uint32_t base_place;
    uint64_t done, changed_bytes, sent_bytes;
};

struct receiving {
    const struct jobs_task *task;
    struct wan_link line;
    struct disk_receiver_order *order;
    int order_fd;
    Drover__StandbyWord word;
    struct storage_pool pool; /* of the disk that is being received, or was last */
    uint64_t all_bytes, done_bytes, told_ms;
    bool moved; /* something has come */
    struct error err;
};

/* ---- notes ------------------------------------------------------------------------- */

static bool read_note(struct item *item)
{
    FILE *file = fopen(item->note, "re");
    bool good =
        file != NULL && fscanf(file, "%c %16s %" SCNu32 " %" SCNu64 " %" SCNu64 " %" SCNu64, &item->way, item->base_id,
                               &item->base_place, &item->done, &item->changed_bytes, &item->sent_bytes) == 6;
    if (file != NULL) {
        (void)fclose(file); /* it was only read */
    }
    return good && item->done <= item->what.size;
}

static int write_note(const struct item *item, struct error *err)
{
    char text[128];
    int size = snprintf(text, sizeof(text), "%c %s %" PRIu32 " %" PRIu64 " %" PRIu64 " %" PRIu64 "\n", item->way,
                        item->base_id, item->base_place, item->done, item->changed_bytes, item->sent_bytes);
    int rv = file_replace(item->note, text, (size_t)size, 0600, FILE_FOR_GOOD);
    return rv == 0 ? 0 : error_set(err, rv, "the receiving host cannot write to its system disk: %s", strerror(-rv));
}

void receive_forget(const struct jobs *view, const Drover__StandbyVersion *version)
{
    char pattern[JOBS_PATH_SIZE];
    glob_t found = {0};
    jobs_path(view, pattern, "*-%s-*", version->uid);
    for (size_t i = 0, count = glob(pattern, 0, NULL, &found) == 0 ? found.gl_pathc : 0; i < count; i++) {
        (void)unlink(found.gl_pathv[i]);
    }
    globfree(&found);
}

/* Of this VM's earlier versions. */
static void forget_others(const struct jobs_task *task)
{
    for (size_t i = 0; i < task->job->n_others; i++) {
        receive_forget(task->view, task->job->others[i]);
    }
}

/* ---- one disk or image --------------------------------------------------------------- */

static int check_room(struct receiving *receiving)
{
    const struct storage_pool *pool = &receiving->pool;
    bool second = receiving->task->site->dials;
    int rv = site_volume_check_room(pool, second ? FULL_PERCENT : FIRST_FULL_PERCENT, &receiving->err);
    for (uint64_t until_ms = clock_now_ms() + POOL_MS;
         rv == DROVER_EWRONGSTATE && clock_now_ms() < until_ms && jobs_wants(receiving->task);) {
        (void)poll(NULL, 0, 4 * LOOK_MS);
        rv = site_volume_check_room(pool, second ? FULL_PERCENT : FIRST_FULL_PERCENT, &receiving->err);
    }
    receiving->word.full = second && rv == DROVER_ENOSPACE;
    return rv;
}

/* What the sandbox says of itself is believed only as far as that harms nothing but this version. */
static int note_progress(struct receiving *receiving, struct item *item)
{
    uint64_t done = __atomic_load_n(&receiving->order->done, __ATOMIC_ACQUIRE), now_ms = clock_now_ms();
    if (done <= item->done || done > item->what.size) {
        return 0;
    }
    item->done = done;
    receiving->moved = true;
    item->changed_bytes = receiving->order->changed_bytes;
    item->sent_bytes = receiving->order->sent_bytes;
    if (now_ms - receiving->told_ms >= TELL_MS && item->what.place != 0) {
        Drover__StandbyWord word = DROVER__STANDBY_WORD__INIT;
        word.did = JOBS_DID(PART);
        word.permille = (uint32_t)((receiving->done_bytes + done) / (receiving->all_bytes / 1000 + 1));
        jobs_tell_word(receiving->task, &word, NULL);
        receiving->told_ms = now_ms;
    }
    return write_note(item, &receiving->err);
}

static int watch(struct receiving *receiving, struct item *item, pid_t pid)
{
    CLEANUP(cleanup_fd) int ended = pidfd_open(pid, 0);
    struct pollfd wait = {.fd = ended, .events = POLLIN};
    int rv = 0;
    while (rv == 0 && waitpid(pid, NULL, WNOHANG) == 0) {
        (void)poll(&wait, 1, LOOK_MS);
        rv = jobs_wants(receiving->task) ? note_progress(receiving, item) : DROVER_ECANCELLED;
        rv = rv != 0 || item->done == item->what.size ? rv : check_room(receiving);
        if (rv != 0) {
            (void)kill(pid, SIGKILL);
            (void)waitpid(pid, NULL, 0);
        }
    }
    return rv != 0 ? rv : note_progress(receiving, item);
}

static int dial(struct receiving *receiving)
{
    const struct jobs_task *task = receiving->task;
    Drover__StandbyHello hello = DROVER__STANDBY_HELLO__INIT;
    hello.call = DROVER__STANDBY_CALL__STANDBY_CALL_FETCH;
    hello.key = task->job->key;
    hello.id = task->job->version->id;
    return receiving->line.fd >= 0
               ? 0
               : wan_link_dial(task->site, NULL, task->pace, &hello, &receiving->line, &receiving->err);
}

static int take_once(struct receiving *receiving, struct item *item, int disk)
{
    CLEANUP(wan_link_close) struct wan_link files = WAN_LINK_NONE;
    struct disk_receiver_order *order = receiving->order;
    *order = (struct disk_receiver_order){.place = item->what.place,
                                          .base_place = item->base_place,
                                          .sums = item->way == WAY_SUMS,
                                          .head = item->what.place != 0 ? DISK_VOLUME_HEAD : 0,
                                          .size = item->what.size,
                                          .done = item->done,
                                          .changed_bytes = item->changed_bytes,
                                          .sent_bytes = item->sent_bytes};
    order->lost_bound_count = jobs_lost_bounds(item->what.lost, order->lost_bounds);
    (void)snprintf(order->base_id, sizeof(order->base_id), "%s", item->way == WAY_BASE ? item->base_id : "");
    (void)snprintf(order->sha256, sizeof(order->sha256), "%s", item->what.place == 0 ? item->what.id : "");
    int rv = item->way == WAY_CARRIED ? offline_seed_open(&item->what, &files) : dial(receiving);
    pid_t pid = rv == 0 ? sandbox_start("take", (const int[]){files.fd >= 0 ? files.fd : receiving->line.fd, disk,
                                                              receiving->order_fd})
                        : 0;
    rv = rv != 0 ? rv : pid < 0 ? pid : watch(receiving, item, pid);
    if (rv != 0 || item->done == item->what.size) {
        return rv;
    }
    order->problem[sizeof(order->problem) - 1] = '\0';
    return error_refuse(&receiving->err, DROVER_EPEER, order->interrupted ? INTERRUPTED : NULL, "%s",
                        order->problem[0] != '\0' ? order->problem : "the receiving process exited");
}

static int take(struct receiving *receiving, struct item *item, int disk)
{
    bool carried = (item->way == WAY_WHOLE || item->way == WAY_CARRIED) && offline_seed_has(&item->what);
    if (carried && item->way == WAY_WHOLE) {
        item->done = item->changed_bytes = item->sent_bytes = 0; /* its pieces end elsewhere than those of the line */
    }
    item->way = (char)(carried ? WAY_CARRIED : item->way == WAY_CARRIED ? WAY_WHOLE : item->way);
    int rv = take_once(receiving, item, disk);
    if (rv == DROVER_EPEER && item->way == WAY_BASE && receiving->order->no_base) {
        item->way = WAY_SUMS;
        rv = write_note(item, &receiving->err); /* first: what sums have changed is not the base any more */
        rv = rv != 0 ? rv : take_once(receiving, item, disk);
    }
    return rv;
}

/* ---- disks --------------------------------------------------------------------------- */

/* The same disk of an earlier version, as far as that can be told. Any other one would only take longer. NULL: none. */
static const Drover__BackupDisk *disk_before(const Drover__StandbyJob *job, const Drover__StandbyVersion *before,
                                             const Drover__BackupDisk *disk)
{
    const Drover__BackupDisk *best = NULL;
    unsigned most = 0;
    for (size_t i = 0; i < before->n_disks; i++) {
        const Drover__BackupDisk *then = before->disks[i];
        unsigned worth = then->size_bytes > disk->size_bytes || !jobs_share_pool(job, disk->place, before, then->place)
                             ? 0
                             : 2u * (then->size_bytes == disk->size_bytes) + (then->vm_disk == disk->vm_disk);
        best = worth > most ? then : best;
        most = worth > most ? worth : most;
    }
    return best;
}

static int begin_disk(struct receiving *receiving, const Drover__BackupDisk *disk, const char *name, struct item *item)
{
    const Drover__StandbyJob *job = receiving->task->job;
    const Drover__StandbyVersion *before = job->n_others > 0 ? job->others[0] : NULL;
    const Drover__BackupDisk *then = before != NULL ? disk_before(job, before, disk) : NULL;
    item->way = (char)(then == NULL ? WAY_WHOLE : job->version->compared ? WAY_SUMS : WAY_BASE);
    item->base_place = then != NULL ? then->place : 0;
    item->done = item->changed_bytes = item->sent_bytes = 0;
    (void)snprintf(item->base_id, sizeof(item->base_id), "%s", then != NULL ? before->id : "-");
    int rv = site_volume_make(&receiving->pool, name, disk->size_bytes,
                              then != NULL ? name_of_snapshot(before->uid, then->place).text : NULL,
                              then != NULL ? then->size_bytes : 0, SNAPSHOT_USE_ROUTINE, &receiving->err);
    if (rv == DROVER_ENOTFOUND && then != NULL) {
        Drover__StandbyWord word = DROVER__STANDBY_WORD__INIT;
        word.did = JOBS_DID(MISS);
        jobs_tell_word(receiving->task, &word, before->uid);
    }
    return rv != 0 ? rv : write_note(item, &receiving->err);
}

static int receive_disk(struct receiving *receiving, const Drover__BackupDisk *disk)
{
    const struct jobs_task *task = receiving->task;
    const Drover__StandbyVersion *version = task->job->version;
    struct item item = {
        .what = {task->site, task->site->carried_folder, version->id, disk->place, disk->size_bytes, disk->lost}};
    struct volume volume = VOLUME_NONE;
    jobs_path(task->view, item.note, "disk-%s-%" PRIu32, version->uid, disk->place);
    const struct storage_name name = name_of_snapshot(version->uid, disk->place);
    const struct storage_pool *pool = &receiving->pool;
    receiving->pool = pool_open(jobs_pool_word(task->job, version, disk->place));
    bool begun = read_note(&item);
    int rv = 0;
    if (!begun || item.done < disk->size_bytes) {
        rv = check_room(receiving);
        rv = rv != 0 || begun ? rv : begin_disk(receiving, disk, name.text, &item);
        rv = rv != 0 ? rv : volume_open(pool, name.text, O_RDWR, &volume, &receiving->err);
        rv = rv != 0 ? rv : take(receiving, &item, volume.fd);
        volume_close(&volume);
    }
    if (rv == 0 && pool->ops->snapshot_seal != NULL) {
        rv = pool->ops->snapshot_seal(pool, name.text, &receiving->err);
    }
    if (rv == POOL_ENOVOLUME && begun) {
        (void)unlink(item.note); /* the pool was made anew meanwhile */
    }
    receiving->done_bytes += disk->size_bytes;
    receiving->word.changed_bytes += item.changed_bytes;
    receiving->word.sent_bytes += item.sent_bytes;
    receiving->word.whole = task->job->n_others == 0;
    return rv;
}

/* ---- images -------------------------------------------------------------------------- */

/* Twice, as it is copied once more; and a fifth of the host's own disk stays free. */
static bool has_room(const char *folder, uint64_t size)
{
    struct statvfs room;
    return statvfs(folder, &room) == 0 &&
           (uint64_t)room.f_bavail * room.f_frsize > 2 * size + (uint64_t)room.f_blocks * room.f_frsize / 5;
}

static int add_image(const struct jobs *view, const Drover__StandbyImage *image, const char *path, struct error *err)
{
    char program[JOBS_PATH_SIZE];
    (void)process_find("drover", ".", program, sizeof(program)); /* else by PATH */
    const char *const words[] = {program,  "--socket",  view->now->socket, "image",       "add", path,
                                 "--name", image->name, "--sha256",        image->sha256, NULL};
    return process_tool_run(&(struct process_tool){.arguments = words, .limit_ms = IMAGE_MS}, NULL, 0, err);
}

/* A VM is of use without its disc: only a line that broke keeps the version from counting. */
static int receive_image(struct receiving *receiving, const Drover__StandbyImage *image)
{
    const struct jobs_task *task = receiving->task;
    struct item item = {.what = {task->site, task->site->carried_folder, image->sha256, 0, image->size_bytes, NULL},
                        .way = WAY_WHOLE,
                        .base_id = "-"};
    char path[JOBS_PATH_SIZE];
    jobs_path(task->view, item.note, "image-%s-%.16s", task->job->version->uid, image->sha256);
    jobs_path(task->view, path, "data-%s-%.16s", task->job->version->uid, image->sha256);
    CLEANUP(cleanup_fd) int lock = jobs_lock(task->view, "images", true); /* several VMs may name it */
    char kept[JOBS_PATH_SIZE];
    (void)snprintf(kept, sizeof(kept), "%.1100s/%.64s", task->view->now->images, image->sha256);
    if (access(kept, F_OK) == 0 || (!read_note(&item) && !has_room(task->view->now->folder, image->size_bytes))) {
        return 0;
    }
    CLEANUP(cleanup_fd) int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0 || ftruncate(fd, (off_t)image->size_bytes) != 0) {
        return 0;
    }
    int rv = item.done < image->size_bytes ? take(receiving, &item, fd) : 0;
    if (rv == DROVER_EPEER && item.way == WAY_CARRIED) {
        item.what.folder = ""; /* its file there is damaged: the rest comes by the line */
        rv = take(receiving, &item, fd);
    }
    if (rv != 0 && (rv != DROVER_EPEER || !receiving->order->refused)) {
        return rv;
    }
    if (rv == 0) {
        (void)add_image(task->view, image, path, &receiving->err); /* else with the next version */
    }
    (void)unlink(item.note);
    (void)unlink(path);
    return 0;
}

int receive_version(const struct jobs_task *task, const struct wan_link *line)
{
    const Drover__StandbyJob *job = task->job;
    struct receiving receiving = {.task = task,
                                  .pool = *pool_default(),
                                  .line = line != NULL ? *line : WAN_LINK_NONE,
                                  .word = DROVER__STANDBY_WORD__INIT};
    const Drover__StandbyRead all = DROVER__STANDBY_READ__INIT;
    CLEANUP(cleanup_fd) int lock = jobs_lock(task->view, job->key, line == NULL);
    receiving.order = sandbox_share(sizeof(*receiving.order), &receiving.order_fd);
    int rv = lock < 0 || receiving.order == NULL || !jobs_wants(task) ? DROVER_ECANCELLED : 0;
    for (size_t i = 0; i < job->version->n_disks; i++) {
        receiving.all_bytes += job->version->disks[i]->size_bytes;
    }
    forget_others(task);
    for (size_t i = 0; rv == 0 && i < job->version->n_disks; i++) {
        rv = receive_disk(&receiving, job->version->disks[i]);
    }
    for (size_t i = 0; rv == 0 && i < job->n_images; i++) {
        rv = receive_image(&receiving, job->images[i]);
    }
    if (rv != 0 && !jobs_wants(task)) {
        rv = DROVER_ECANCELLED; /* what it waited for is nobody's problem */
    }
    if (rv != DROVER_ECANCELLED) {
        receiving.word.did = JOBS_DID(RECEIVE);
        receiving.word.problem = rv == 0                         ? receiving.word.problem
                                 : receiving.err.text[0] != '\0' ? receiving.err.text
                                                                 : strerror(-rv);
        if (rv != 0) {
            receiving.word.problem_code = error_is(&receiving.err, INTERRUPTED) ? PROBLEM(INTERRUPTED) : PROBLEM(OTHER);
        }
        jobs_tell_word(task, &receiving.word, NULL);
    }
    if (rv == 0 && receiving.line.fd >= 0) {
        (void)wan_link_send(receiving.line.fd, &all);
    }
    if (line == NULL) {
        wan_link_close(&receiving.line);
    }
    return receiving.moved ? 0 : rv;
}
