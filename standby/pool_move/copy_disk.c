/* SPDX-License-Identifier: Apache-2.0 */
#include "standby/pool_move/copy_disk.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/fs.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/write_through.h"
#include "proto/disk/disk_changes.h"
#include "proto/disk/pool_copy.h"
#include "standby/pool_move/copy_pace.h"
#include "standby/pool_move/copy_ranges.h"
#include "standby/pool_move/copy_shortcut.h"
#include "standby/pool_move/copy_source.h"
#include "standby/pool_move/copy_vmm.h"

#define CHUNK          DISK_CHANGES_CHUNK_BYTES
#define PROGRESS_MS    500u
#define IDLE_MS        200
#define CUTOVER_TRIES  10u
#define DEFAULT_SECTOR 512

struct copy {
    struct copy_source source;
    struct copy_vmm vmm;
    struct write_through target;
    struct copy_ranges ranges;
    struct copy_pace pace;
    uint64_t done_bytes, total_bytes, told_ms;
    uint64_t marked_count; /* these two: by the VMM's last reply */
    bool is_busy;
    bool may_cut_over;
};

/* ---- droverd ---- */

static int listen_to_agent(struct copy *copy, int wait_ms, struct error *err)
{
    char byte = 0;
    if (poll(&(struct pollfd){.fd = POOL_COPY_FD, .events = POLLIN}, 1, wait_ms) <= 0) {
        return 0;
    }
    copy->may_cut_over = read(POOL_COPY_FD, &byte, 1) == 1;
    return copy->may_cut_over ? 0 : error_set(err, DROVER_ECANCELLED, "droverd has stopped");
}

static int on_progress(void *owner, uint64_t bytes, struct error *err)
{
    struct copy *copy = owner;
    copy->done_bytes += bytes;
    if (clock_now_ms() < copy->told_ms + PROGRESS_MS) {
        return 0;
    }
    copy->told_ms = clock_now_ms();
    (void)dprintf(STDOUT_FILENO, POOL_COPY_PROGRESS "%" PRIu64 " %" PRIu64 "\n", copy->done_bytes, copy->total_bytes);
    return listen_to_agent(copy, 0, err);
}

/* ---- rounds ---- */

static int copy_data(struct copy *copy, struct error *err)
{
    CLEANUP(byte_ranges_done) struct byte_ranges used = {0};
    if (copy_source_map(&copy->source, &used) != 0) {
        return error_set(err, -ENOMEM, "out of memory");
    }
    for (size_t i = 0; i < used.count; i++) {
        copy->total_bytes += used.at[i].end - used.at[i].begin;
    }
    int rv = copy_ranges_run(&copy->ranges, used.at, used.count, err);
    copy->ranges.is_blank = false;
    return rv;
}

/* Copies up to `most` changed chunks. The guest's requests wait for `hold_ms`, or until the next batch. */
static int copy_batch(struct copy *copy, uint32_t most, uint32_t hold_ms, struct error *err)
{
    struct byte_range runs[DISK_CHANGES_TAKE_MAX];
    const Drover__DiskChanges *changes = NULL;
    uint64_t began_ns = clock_now_ns();
    size_t count = 0;
    int rv = copy_vmm_take(&copy->vmm, most, hold_ms, &changes, err);
    if (rv != 0) {
        return rv;
    }
    for (size_t i = 0; i < changes->n_chunks; i++) {
        uint64_t begin = (uint64_t)changes->chunks[i] * CHUNK;
        if (begin >= copy->source.size_bytes) {
            return error_set(err, DROVER_EMALFORMED, "the VM reports a change beyond the end of its disk");
        }
        if (count == 0 || runs[count - 1].end != begin) {
            runs[count++].begin = begin;
        }
        runs[count - 1].end = begin + CHUNK;
    }
    copy->marked_count = changes->marked_count;
    copy->is_busy = changes->busy;
    copy->total_bytes = copy->done_bytes + (changes->n_chunks + changes->marked_count) * CHUNK;
    rv = count > 0 ? copy_ranges_run(&copy->ranges, runs, count, err) : 0;
    copy_pace_measure(&copy->pace, changes->n_chunks, clock_now_ns() - began_ns);
    return rv;
}

/* Also ends a hold. */
static int count_changes(struct copy *copy, struct error *err)
{
    return copy_batch(copy, 0, 0, err);
}

static int copy_round(struct copy *copy, struct error *err)
{
    bool throttles = copy->pace.throttle != 0;
    int rv = 0;
    for (uint64_t done = 0, count = copy->marked_count; rv == 0 && done < count;) {
        uint32_t most = copy_pace_batch(&copy->pace);
        uint64_t began_ns = clock_now_ns();
        done += most;
        rv = copy_batch(copy, most, throttles ? COPY_PACE_HOLD_MS : 0, err);
        if (rv == 0 && throttles && (rv = count_changes(copy, err)) == 0) {
            uint64_t window_ns = copy_pace_window_ns(&copy->pace, clock_now_ns() - began_ns);
            rv = listen_to_agent(copy, (int)(window_ns / NS_PER_MS), err);
        }
    }
    return rv;
}

static int converge(struct copy *copy, struct error *err)
{
    enum copy_verdict verdict = COPY_AGAIN;
    int rv = count_changes(copy, err);
    while (rv == 0 && (verdict = copy_pace_judge(&copy->pace, copy->marked_count)) == COPY_AGAIN) {
        rv = copy_round(copy, err);
        rv = rv != 0 ? rv : count_changes(copy, err);
    }
    return verdict != COPY_DIVERGED
               ? rv
               : error_set(err, DROVER_ELIMIT,
                           "the guest changes the disk faster than it is copied: try again when it is less busy");
}

/* That may take as long as a backup, so the guest is not throttled. */
static int await_cutover(struct copy *copy, bool tracks, struct error *err)
{
    int rv = 0;
    (void)dprintf(STDOUT_FILENO, POOL_COPY_CONVERGED "\n");
    while (rv == 0 && !copy->may_cut_over) {
        rv = tracks ? copy_batch(copy, copy_pace_batch(&copy->pace), 0, err) : 0;
        rv = rv != 0 || copy->may_cut_over ? rv : listen_to_agent(copy, copy->marked_count != 0 ? 0 : IDLE_MS, err);
    }
    return rv;
}

/* DROVER_EINUSE: the hold has expired first. */
static int copy_last_round(struct copy *copy, struct error *err)
{
    uint64_t until_ms = clock_now_ms() + COPY_PACE_HOLD_MS;
    int rv = 0;
    for (uint64_t now_ms; rv == 0 && (now_ms = clock_now_ms()) < until_ms;) {
        rv = copy_batch(copy, DISK_CHANGES_TAKE_MAX, (uint32_t)(until_ms - now_ms), err);
        if (copy->marked_count == 0 && !copy->is_busy) {
            break;
        }
        rv = rv != 0 ? rv : listen_to_agent(copy, 1, err);
    }
    return rv != 0 ? rv : copy_vmm_seal(&copy->vmm, err);
}

/* ---- the three kinds of copy ---- */

static int copy_unused(struct copy *copy, struct error *err)
{
    int rv = copy_data(copy, err);
    return rv != 0 ? rv : await_cutover(copy, false, err);
}

static int copy_variables(struct copy *copy, struct error *err)
{
    const struct byte_range all = {0, (copy->source.size_bytes + CHUNK - 1) / CHUNK * CHUNK};
    int rv = await_cutover(copy, false, err);
    rv = rv != 0 ? rv : copy_vmm_seal(&copy->vmm, err);
    return rv != 0 ? rv : copy_ranges_run(&copy->ranges, &all, 1, err);
}

static int copy_in_use(struct copy *copy, struct error *err)
{
    int rv = copy_data(copy, err);
    rv = rv != 0 ? rv : converge(copy, err);
    rv = rv != 0 ? rv : await_cutover(copy, true, err);
    for (unsigned tries = 1; rv == 0; tries++) {
        rv = converge(copy, err);
        rv = rv != 0 ? rv : copy_last_round(copy, err);
        if (rv != DROVER_EINUSE || tries == CUTOVER_TRIES) {
            break;
        }
        rv = count_changes(copy, err);
        rv = rv != 0 ? rv : listen_to_agent(copy, IDLE_MS, err);
    }
    return rv;
}

/* ---- the program ---- */

static int sector_bytes(int fd)
{
    int bytes = 0;
    return ioctl(fd, BLKSSZGET, &bytes) == 0 ? bytes : DEFAULT_SECTOR;
}

static int check_target(const struct copy *copy, int fd, const char *use, struct error *err)
{
    off_t size = lseek(fd, 0, SEEK_END);
    if (size < 0 || (uint64_t)size / CHUNK * CHUNK < copy->source.size_bytes) {
        return error_set(err, DROVER_EBADINPUT, "%s has grown since its VM last started: restart the VM first",
                         copy->source.path);
    }
    if (strcmp(use, POOL_COPY_USE_NATIVE) == 0 && sector_bytes(fd) != sector_bytes(copy->source.fd)) {
        return error_set(
            err, DROVER_EBADINPUT,
            "the pool has another sector size than the guest expects: set the disk's option sector=%d first",
            sector_bytes(copy->source.fd));
    }
    return 0;
}

static int copy_to(struct copy *copy, const char *path, const char *use, struct error *err)
{
    CLEANUP(copy_memory_done) struct copy_memory memory;
    int rv = copy_memory_init(&memory, COPY_RANGES_MEMORY_BYTES);
    CLEANUP(cleanup_fd) int fd = open(path, O_RDWR | O_CLOEXEC);
    /* The guest would wait for write_through_done(), which ends the AIO contexts one by one. The exit ends all at once. */
    rv = rv != 0 ? rv : fd < 0 ? -errno : write_through_init(&copy->target, fd);
    if (rv != 0) {
        return error_set(err, rv, "cannot open %s: %s", path, err_text(rv));
    }
    const char *dash = strrchr(path, '-'); /* before its UID */
    struct copy_shortcut *shortcut = dash != NULL ? copy_shortcut_open(dash + 1, &memory) : NULL;
    copy->source.shortcut = copy->source.uid[0] != '\0' ? copy_shortcut_open(copy->source.uid, &memory) : NULL;
    copy->ranges = (struct copy_ranges){&copy->source, &copy->target, shortcut, memory.data, true, on_progress, copy};
    rv = check_target(copy, fd, use, err);
    rv = rv != 0                     ? rv
         : copy->source.vmm == NULL  ? copy_unused(copy, err)
         : copy->vmm.path[0] == '\0' ? copy_variables(copy, err)
                                     : copy_in_use(copy, err);
    if (rv == 0 && (rv = write_through_sync(&copy->target)) != 0) {
        (void)error_set(err, rv, "cannot flush %s: %s", path, err_text(rv));
    }
    copy_shortcut_close(TAKE(copy->source.shortcut));
    copy_shortcut_close(shortcut);
    return rv;
}

int copy_disk_main(char **arguments)
{
    char no_path[] = "";
    bool is_variables = strcmp(arguments[POOL_COPY_USE], POOL_COPY_USE_VARIABLES) == 0;
    struct error err = {0};
    struct copy copy = {
        .source = {.path = arguments[POOL_COPY_SOURCE],
                   .format = arguments[POOL_COPY_FORMAT],
                   .pool = arguments[POOL_COPY_POOL],
                   .uid = arguments[POOL_COPY_UID],
                   .vmm = arguments[POOL_COPY_SOCKET][0] != '\0' ? &copy.vmm : NULL},
        .vmm = {.call = CONTROL_CALL_NONE,
                .move_id = strtoull(arguments[POOL_COPY_MOVE_ID], NULL, 10),
                .path = is_variables ? no_path : arguments[POOL_COPY_SOURCE]},
    };
    int rv = fcntl(POOL_COPY_FD, F_GETFD) < 0
                 ? error_set(&err, DROVER_EBADINPUT, "only droverd runs this command: use 'drover disk move'")
                 : 0;
    rv = rv != 0 || copy.source.vmm == NULL ? rv : copy_vmm_begin(&copy.vmm, arguments[POOL_COPY_SOCKET], &err);
    if (rv == 0) {
        rv = copy_source_open(&copy.source, &err);
        rv = rv != 0 ? rv : copy_to(&copy, arguments[POOL_COPY_TARGET], arguments[POOL_COPY_USE], &err);
        copy_source_close(&copy.source);
    }
    control_call_done(&copy.vmm.call);
    if (rv != 0) {
        (void)fprintf(stderr, "%s\n", err.text);
    }
    return rv == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
