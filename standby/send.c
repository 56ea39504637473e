/* SPDX-License-Identifier: Apache-2.0 */
#include "standby/send.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>

#include "base/cleanup.h"
#include "standby/disk_sender.h"
#include "standby/sandbox.h"
#include "storage/volume.h"

/* The disk that was asked for last: sums ask for it again and again. */
struct opened {
    uint32_t place; /* 0: none */
    const struct jobs_task *task;
    struct storage_pool pool;
    struct volume now, base;
    struct byte_ranges ranges;
    struct disk_sender_disk disk;
};

static void close_disk(struct opened *opened)
{
    volume_close(&opened->now);
    volume_close(&opened->base);
    byte_ranges_done(&opened->ranges);
    opened->place = 0;
}

static const Drover__BackupDisk *disk_of(const Drover__StandbyVersion *version, uint32_t place)
{
    return version != NULL && place >= 1 && place <= version->n_disks ? version->disks[place - 1] : NULL;
}

static int open_disk(const Drover__StandbyJob *job, const Drover__StandbyRead *read, struct opened *opened,
                     struct error *err)
{
    const struct storage_pool *pool = &opened->pool;
    const Drover__StandbyVersion *base = NULL;
    for (size_t i = 0; i < job->n_others; i++) {
        base = strcmp(job->others[i]->id, read->base_id) == 0 ? job->others[i] : base;
    }
    const Drover__BackupDisk *disk = disk_of(job->version, read->place), *then = disk_of(base, read->base_place);
    if (disk == NULL) {
        return error_set(err, DROVER_EBADINPUT, "the recovery point has no such disk");
    }
    close_disk(opened);
    opened->pool = pool_open(jobs_pool_word(job, job->version, disk->place));
    if (then != NULL && !jobs_share_pool(job, disk->place, base, then->place)) {
        return error_set(err, DROVER_ESTALEEPOCH, "the previous recovery point is in another pool");
    }
    if (read->base_id[0] != '\0' && (then == NULL || volume_open(pool, name_of_snapshot(base->uid, then->place).text,
                                                                 O_RDONLY, &opened->base, err) != 0)) {
        return error_set(err, DROVER_ESTALEEPOCH, "the sending host does not have the previous recovery point");
    }
    int rv = volume_open(pool, name_of_snapshot(job->version->uid, disk->place).text, O_RDONLY, &opened->now, err);
    rv = rv != 0 ? rv
                 : volume_compare(&opened->now, then != NULL ? &opened->base : NULL,
                                  then != NULL ? then->size_bytes : 0, &opened->ranges, err);
    if (rv != 0 && then != NULL && opened->now.fd >= 0 && opened->pool.ops != pool_default()->ops) {
        rv = DROVER_ESTALEEPOCH; /* a shared pool cannot compare across a rollback, so checksums do */
    }
    opened->disk =
        (struct disk_sender_disk){.now = {opened->now.fd, DISK_VOLUME_HEAD, disk->size_bytes},
                                  .base = {opened->base.fd, DISK_VOLUME_HEAD, then != NULL ? then->size_bytes : 0},
                                  .ranges = &opened->ranges};
    opened->place = rv == 0 && then == NULL ? read->place : 0;
    return rv;
}

static int answer_gently(int line, const struct disk_sender_disk *disk, const Drover__StandbyRead *read)
{
    int before = getpriority(PRIO_PROCESS, 0);
    (void)setpriority(PRIO_PROCESS, 0, SANDBOX_NICE);
    int rv = disk_sender_answer(line, disk, read);
    (void)setpriority(PRIO_PROCESS, 0, before);
    return rv;
}

static bool covers(const uint64_t *bounds, size_t count, uint64_t offset)
{
    for (size_t i = 0; i + 1 < count; i += 2) {
        if (bounds[i] <= offset && offset < bounds[i + 1]) {
            return true;
        }
    }
    return false;
}

/*
 * A marker must not overtake its record, which the job has before the marker is written. A marker without a record
 * is sent as data: a guest can write one, and must not stop its replication that way.
 */
static bool may_send_marker(const void *owner, const Drover__StandbyRead *read, uint64_t offset)
{
    uint64_t bounds[DISK_RECEIVER_BOUNDS_MAX];
    if (covers(read->lost_bounds, read->n_lost_bounds, offset)) {
        return true;
    }
    const struct opened *opened = owner;
    const Drover__StandbyJob *job = jobs_latest(opened->task);
    const Drover__BackupDisk *disk = job != NULL ? disk_of(job->version, read->place) : NULL;
    return disk != NULL && !covers(bounds, jobs_lost_bounds(disk->lost, bounds), offset);
}

/* The base counts too: wherever it wrongly reads as zeros, new zeros would not be sent. */
static int confirm_reads(const void *owner, struct error *err)
{
    const struct opened *opened = owner;
    int rv = pool_confirm_reads(&opened->pool, opened->now.name.text, err);
    return rv != 0 || opened->base.fd < 0 ? rv : pool_confirm_reads(&opened->pool, opened->base.name.text, err);
}

/* No guest may ever read that sector here, and each retry would meet it again. */
static void ask_for_repair(const void *owner, const Drover__StandbyRead *read, uint64_t offset)
{
    const struct jobs_task *task = ((const struct opened *)owner)->task;
    Drover__StandbyTold told = DROVER__STANDBY_TOLD__INIT;
    Drover__StandbyUnreadable unreadable = DROVER__STANDBY_UNREADABLE__INIT;
    unreadable.snapshot_id = task->job->version->snapshot_id;
    unreadable.place = read->place;
    unreadable.offset = offset;
    told.unreadable = &unreadable;
    jobs_tell(task->view, &told);
}

static int send_disk(const struct jobs_task *task, const Drover__StandbyRead *read, struct opened *opened, int line)
{
    struct error err = {0};
    int rv = opened->place == read->place && read->base_id[0] == '\0' ? 0 : open_disk(task->job, read, opened, &err);
    opened->disk.may_send_marker = may_send_marker;
    opened->disk.confirm_reads = confirm_reads;
    opened->disk.on_unreadable = ask_for_repair;
    opened->disk.owner = opened;
    return rv == 0 ? answer_gently(line, &opened->disk, read)
                   : disk_sender_refuse(line, rv == DROVER_ESTALEEPOCH, "%s", err.text);
}

static int send_image(const struct jobs_task *task, const Drover__StandbyRead *read, int line)
{
    for (size_t i = 0; i < task->job->n_images; i++) {
        const Drover__StandbyImage *image = task->job->images[i];
        char path[JOBS_PATH_SIZE];
        if (strcmp(image->sha256, read->sha256) != 0) {
            continue;
        }
        (void)snprintf(path, sizeof(path), "%.1100s/%.64s", task->view->now->images, image->sha256);
        CLEANUP(cleanup_fd) int fd = open(path, O_RDONLY | O_CLOEXEC);
        struct byte_range all = {0, image->size_bytes};
        const struct byte_ranges ranges = {.at = &all, .count = 1};
        const struct disk_sender_disk disk = {.now = {fd, 0, image->size_bytes}, .base = {.fd = -1}, .ranges = &ranges};
        return fd >= 0 ? answer_gently(line, &disk, read)
                       : disk_sender_refuse(line, false, "the sending host does not have image '%s'", image->name);
    }
    return disk_sender_refuse(line, false, "the recovery point has no such image");
}

int send_version(const struct jobs_task *task, int line)
{
    CLEANUP(close_disk) struct opened opened = {.task = task, .now = VOLUME_NONE, .base = VOLUME_NONE};
    int rv = 0;
    while (rv == 0) {
        CLEANUP(wan_link_free) Drover__StandbyRead *read = NULL;
        rv = wan_link_read(line, &drover__standby_read__descriptor, WAN_LINK_SMALL_BYTES, &read);
        if (rv != 0 || (read->place == 0 && read->sha256[0] == '\0')) {
            break;
        }
        rv = read->place != 0 ? send_disk(task, read, &opened, line) : send_image(task, read, line);
    }
    return rv;
}
