/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/image/agent_image_tasks.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/pool/pool_usage.h"
#include "consensus/state/storage/disk.h"
#include "node-agent/agent/image/image_context.h"
#include "node-agent/agent/storage/agent_disks.h"
#include "node-agent/api/core/api_backend.h"
#include "node-agent/child/child_task.h"
#include "node-agent/config/config.h"
#include "node-agent/images/image_receive.h"
#include "node-agent/images/image_store.h"
#include "node-agent/images/unpack_command.h"
#include "node-agent/peers/propose.h"

#define IDLE_MS 300000u /* an export that nobody asks for, or a disk to which nothing is sent any more */

/* The work on one disk that the log gave to this host. */
struct work {
    struct work *next;
    struct agent_image_tasks *tasks;
    uint64_t disk_id, index;
    struct child_task *run;        /* NULL: not begun, or over */
    struct image_receive *receive; /* its device, for data that are sent to it; NULL: it is not open */
    api_done received;             /* the call under way; NULL: none */
    void *sender;
    uint64_t sent_ms; /* the last one */
    bool met, over, telling, exports, receives, ending;
    unsigned permille;
    char error[ERROR_TEXT_SIZE];
    uint64_t again_ms;
};

struct export
{
    struct export *next;
    uint64_t index, used_ms, size_bytes;
    unsigned permille;
    bool ready;
    char error[ERROR_TEXT_SIZE];
};

struct agent_image_tasks {
    struct image_context *images;
    struct agent_disks *disks;
    struct work *works;
    struct export *exports;
    void (*closed)(void *owner);
    void *closed_owner;
};

static struct export *export_find(const struct agent_image_tasks *tasks, uint64_t index)
{
    struct export *at = tasks->exports;
    while (at != NULL && at->index != index) {
        at = at->next;
    }
    return at;
}

static void export_path(const struct agent_image_tasks *tasks, uint64_t index, char *ret_path, size_t size)
{
    char name[64];
    (void)snprintf(name, sizeof(name), "export-%" PRIu64, index);
    image_store_path(tasks->images->store, name, ret_path, size);
}

static void on_progress(void *owner, unsigned permille)
{
    struct work *work = owner;
    struct export *export = export_find(work->tasks, work->index);
    work->permille = permille;
    if (export != NULL) {
        export->permille = permille;
        export->used_ms = clock_now_ms();
    }
}

/* Something of it comes back here yet. */
static bool is_running(const struct work *work)
{
    return work->run != NULL || (work->receive != NULL && image_receive_busy(work->receive));
}

static void close_if_idle(struct agent_image_tasks *tasks)
{
    for (const struct work *work = tasks->works; work != NULL; work = work->next) {
        if (is_running(work)) {
            return; /* its end comes here, too */
        }
    }
    for (struct work *work = tasks->works; work != NULL; work = work->next) {
        image_receive_close(TAKE(work->receive));
    }
    tasks->closed(tasks->closed_owner);
}

/* A block that was lost after the export began may have been read as a marker. */
static void check_lost_blocks(struct work *work)
{
    const Drover__DiskRecord *disk = disk_find(cluster_state_view(work->tasks->images->member->state), work->disk_id);
    if (disk != NULL && disk->lost != NULL) {
        (void)snprintf(work->error, sizeof(work->error),
                       "it has a lost block at offset %" PRIu64 "; replace it first ('drover disk recover-blocks')",
                       disk->lost->ranges[0]->offset);
    }
}

static void on_run_done(void *owner, int error, const char *text)
{
    struct work *work = owner;
    struct export *export = export_find(work->tasks, work->index);
    work->run = NULL;
    work->over = true;
    if (work->error[0] == '\0' && error != 0) { /* else it was stopped for a reason */
        (void)snprintf(work->error, sizeof(work->error), "%s", text);
    }
    if (!work->exports && !work->tasks->images->closing) {
        agent_disks_written(work->tasks->disks, work->disk_id);
    }
    if (export != NULL) {
        char path[IMAGE_PATH_SIZE];
        struct stat status = {0};
        export_path(work->tasks, work->index, path, sizeof(path));
        check_lost_blocks(work);
        export->ready = work->error[0] == '\0' && stat(path, &status) == 0;
        if (!export->ready) {
            (void)snprintf(path, sizeof(path), "export-%" PRIu64, work->index);
            image_store_remove(work->tasks->images->store, path); /* half a disk */
        }
        export->size_bytes = (uint64_t)status.st_size;
        export->used_ms = clock_now_ms();
        (void)snprintf(export->error, sizeof(export->error), "%s", work->error);
    }
    if (!work->tasks->images->closing) {
        image_context_wake(work->tasks->images);
    } else {
        close_if_idle(work->tasks);
    }
}

static const struct child_task_ops run_ops = {.progress = on_progress, .done = on_run_done};

static void run_failed(struct work *work, const char *text)
{
    work->over = true;
    (void)snprintf(work->error, sizeof(work->error), "%s", text);
}

/* The disk was never written to by anybody but an earlier try with the same image, so that what is zero there
 * is zero here. */
static void fill(struct work *work, const Drover__DiskRecord *disk, const Drover__ImageRecord *image)
{
    struct agent_image_tasks *tasks = work->tasks;
    char source[IMAGE_PATH_SIZE], device[DISK_DEVICE_SIZE];
    image_store_path(tasks->images->store, image->sha256, source, sizeof(source));
    (void)snprintf(device, sizeof(device), DISK_DEVICE_PREFIX "%.16s", disk->uid);
    const char *format = strcmp(image->format, "iso") == 0 ? "raw" : image->format;
    const char *vmm = tasks->images->member->config->vmm_path;
    const char *const arguments[] = {vmm, "image", "fill", source, device, "-p", "-f", format, NULL};
    const Drover__VmRecord *vm = cluster_state_vm(tasks->images->member->state, disk->vm_id);
    struct unpack_command unpack;
    unpack_command_init(&unpack, vmm, source, device, vm != NULL ? vm->spec : NULL, disk->disk_id);
    if (child_task_start(tasks->images->member->loop, disk->container ? unpack.arguments : arguments, &run_ops, work,
                         &work->run) != 0) {
        run_failed(work, "out of memory");
    }
}

static void write_out(struct work *work, const Drover__DiskRecord *disk)
{
    struct agent_image_tasks *tasks = work->tasks;
    struct error err = {0};
    char target[IMAGE_PATH_SIZE], device[DISK_DEVICE_SIZE];
    struct export *export = calloc(1, sizeof(*export));
    export_path(tasks, work->index, target, sizeof(target));
    (void)snprintf(device, sizeof(device), DISK_DEVICE_PREFIX "%.16s", disk->uid);
    CLEANUP(cleanup_fd) int file = open(target, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (export == NULL || file < 0) {
        free(export);
        run_failed(work, "this host cannot write the file");
        return;
    }
    *export = (struct export){.next = tasks->exports, .index = work->index, .used_ms = clock_now_ms()};
    tasks->exports = export;
    /* What the disk uses is known to nobody here: the file may take as much as is free. */
    if (image_store_room(tasks->images->store, 0, &err) != 0) {
        run_failed(work, err.text);
        (void)snprintf(export->error, sizeof(export->error), "%s", err.text);
        return;
    }
    const char *option = strcmp(disk->task->format, "vmdk") == 0 ? "-o" : NULL;
    const char *vmm = tasks->images->member->config->vmm_path;
    const char *const arguments[] = {vmm,       "image",
                                     "convert", device,
                                     target,    "-p",
                                     "-T",      "none",
                                     "-f",      "raw",
                                     "-O",      disk->task->format,
                                     option,    "subformat=streamOptimized",
                                     NULL};
    if (child_task_start(tasks->images->member->loop, arguments, &run_ops, work, &work->run) != 0) {
        run_failed(work, "out of memory");
    }
}

/* ---- data that are sent to a disk -------------------------------------------------- */

static void receive_end(struct work *work, const char *error)
{
    image_receive_close(TAKE(work->receive));
    work->over = true;
    (void)snprintf(work->error, sizeof(work->error), "%s", error);
    agent_disks_written(work->tasks->disks, work->disk_id);
}

static void on_received(void *owner, int error, const char *text)
{
    struct work *work = owner;
    struct agent_image_tasks *tasks = work->tasks;
    api_done done = TAKE(work->received);
    work->sent_ms = clock_now_ms();
    if (!tasks->images->closing && (error != 0 || work->ending)) {
        receive_end(work, error != 0 ? text : "");
        image_context_wake(tasks->images);
    }
    done(work->sender, error, error != 0 ? text : "", work->index);
    if (tasks->images->closing) {
        close_if_idle(tasks);
    }
}

static void receive_go_on(struct work *work, const Drover__DiskRecord *disk, uint64_t now_ms)
{
    char device[DISK_DEVICE_SIZE];
    (void)snprintf(device, sizeof(device), DISK_DEVICE_PREFIX "%.16s", disk->uid);
    if (work->receive == NULL && agent_disks_disk_open(work->tasks->disks, disk->disk_id)) {
        work->sent_ms = now_ms;
        const struct member_context *member = work->tasks->images->member;
        char marker[PATH_MAX];
        (void)snprintf(marker, sizeof(marker), "%s/upload-%.16s-%" PRIu64, member->config->run_dir, disk->uid,
                       work->index);
        int rv = image_receive_open(member->loop, device, marker, &work->receive);
        if (rv != 0) {
            run_failed(work, rv == -ESTALE ? "droverd restarted during the upload: import the disk again"
                                           : "cannot open its device");
        }
    } else if (work->receive != NULL && work->received == NULL && now_ms > work->sent_ms + IDLE_MS) {
        receive_end(work, "the upload stopped sending data");
    }
}

int agent_image_tasks_receive(struct agent_image_tasks *tasks, const struct api_upload *order, api_done done,
                              void *owner, struct error *err)
{
    struct work *work = tasks->works;
    while (work != NULL && (work->index != order->id || !work->receives)) {
        work = work->next;
    }
    if (work == NULL || work->receive == NULL || work->received != NULL) {
        return error_set(err, work == NULL ? DROVER_ENOTFOUND : DROVER_ECONFLICT,
                         work == NULL
                             ? "this disk is not expecting an upload: import it again"
                             : "the disk is not open yet, or the previous chunk is still being written: try again");
    }
    const Drover__ClusterState *record = cluster_state_view(tasks->images->member->state);
    const Drover__DiskRecord *disk = disk_find(record, work->disk_id);
    const Drover__HostRecord *full = disk != NULL ? disk_full_host(record, disk) : NULL;
    const Drover__PoolRecord *pool = disk != NULL ? pool_of_disk(record, disk) : NULL;
    if (pool != NULL && pool->pool_id != POOL_BUILTIN_ID && order->kind == API_UPLOAD_WRITE &&
        pool_usage_holds_copy(record, disk)) {
        return error_set(err, DROVER_ENOSPACE, "pool '%s' is nearly full: add space, or choose another pool",
                         pool->name);
    }
    if (full != NULL && order->kind == API_UPLOAD_WRITE) {
        return error_set(err, DROVER_ENOSPACE,
                         "the disk storage of host '%s' is full: add a device there (drover storage add %s DEVICE)",
                         full->name, full->name);
    }
    work->received = done;
    work->sender = owner;
    work->ending = order->kind == API_UPLOAD_FINISH;
    int rv = work->ending
                 ? image_receive_flush(work->receive, on_received, work)
                 : image_receive_write(work->receive, order->offset, order->data, order->size, on_received, work);
    if (rv != 0) {
        work->received = NULL;
        return error_set(err, rv, "cannot write this chunk: %s", err_text(rv));
    }
    return 0;
}

/* ---- told -------------------------------------------------------------------------- */

static void on_work_told(void *owner, const struct propose_answer *answer)
{
    struct work *work = owner;
    work->telling = false;
    work->again_ms = clock_now_ms() + (answer->error != 0 ? work->tasks->images->member->timing.retry_ms : 0);
    if (!work->tasks->images->closing) {
        image_context_wake(work->tasks->images);
    }
}

/*
 * Rule: a disk counts as filled only once both copies were flushed. The VM may then start on either, also if all hosts lose their
 * power in between.
 */
static bool is_flushed(const struct work *work)
{
    return work->exports || work->error[0] != '\0' || agent_disks_disk_open(work->tasks->disks, work->disk_id);
}

static void tell_over(struct work *work, uint64_t now_ms)
{
    struct agent_image_tasks *tasks = work->tasks;
    Drover__DiskTaskEnd word = DROVER__DISK_TASK_END__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    if (work->telling || now_ms < work->again_ms || !is_flushed(work)) {
        return;
    }
    word.disk_id = work->disk_id;
    word.index = work->index;
    word.host_id = tasks->images->member->self.host_id;
    word.incarnation = (char *)(uintptr_t)tasks->images->member->self.incarnation; /* only packed from */
    word.error = work->error;
    command.what_case = DROVER__COMMAND__WHAT_DISK_TASK_END;
    command.disk_task_end = &word;
    work->telling = propose_command(tasks->images->propose, &command, now_ms,
                                    2 * tasks->images->member->timing.lease_ms, on_work_told, work) == 0;
}

static struct work *work_get(struct agent_image_tasks *tasks, const Drover__DiskRecord *disk)
{
    struct work *work = tasks->works;
    while (work != NULL && (work->disk_id != disk->disk_id || work->index != disk->task->index)) {
        work = work->next;
    }
    if (work == NULL && (work = calloc(1, sizeof(*work))) != NULL) {
        work->tasks = tasks;
        work->disk_id = disk->disk_id;
        work->index = disk->task->index;
        work->exports = disk->task->kind == DROVER__DISK_TASK_KIND__DISK_TASK_KIND_EXPORT;
        work->receives = disk->task->kind == DROVER__DISK_TASK_KIND__DISK_TASK_KIND_RECEIVE;
        work->next = tasks->works;
        tasks->works = work;
    }
    return work;
}

/* How large its file becomes is known to nobody: it ends when the host's own files would have too little. */
static void watch_room(struct work *work)
{
    struct error err = {0};
    if (work->error[0] == '\0' && image_store_room(work->tasks->images->store, 0, &err) != 0) {
        (void)snprintf(work->error, sizeof(work->error), "%s", err.text);
        child_task_stop(work->run);
    }
}

static void go_on(struct work *work, const Drover__DiskRecord *disk, uint64_t now_ms)
{
    struct agent_image_tasks *tasks = work->tasks;
    const Drover__ImageRecord *image = image_find(cluster_state_view(tasks->images->member->state), disk->image_id);
    /* As a VM, it must not write to a pool that is full. An export only reads. */
    bool held = !work->exports && pool_usage_holds_copy(cluster_state_view(tasks->images->member->state), disk);
    if (work->over) {
        tell_over(work, now_ms);
    } else if (work->receives) {
        receive_go_on(work, disk, now_ms);
    } else if (work->run != NULL && work->exports) {
        watch_room(work);
    } else if (work->run != NULL) {
        child_task_hold(work->run, held);
    } else if (held || !agent_disks_disk_open(tasks->disks, disk->disk_id)) {
        return;
    } else if (work->exports) {
        write_out(work, disk);
    } else if (image == NULL) {
        run_failed(work, "its image no longer exists");
    } else if (image_store_has(tasks->images->store, image->sha256)) {
        fill(work, disk, image);
    }
    if (work->over) {
        tell_over(work, now_ms);
    }
}

/* Those that the log has taken back end here; what they had open is closed first. */
static void drop_unmet(struct agent_image_tasks *tasks)
{
    for (struct work **at = &tasks->works; *at != NULL;) {
        struct work *work = *at;
        if (!work->met && work->run != NULL) {
            child_task_stop(work->run);
        }
        if (work->met || is_running(work) || work->telling) {
            at = &work->next;
        } else {
            *at = work->next;
            image_receive_close(work->receive);
            free(work);
        }
    }
}

void agent_image_tasks_look(struct agent_image_tasks *tasks, uint64_t now_ms)
{
    const Drover__ClusterState *record = cluster_state_view(tasks->images->member->state);
    const Drover__HostRecord *host =
        cluster_state_host(tasks->images->member->state, tasks->images->member->self.host_id); /* there: see the tick */
    bool leaves = host->leaving != DROVER__HOST_LEAVING__HOST_LEAVING_NO; /* another host does it then */
    for (struct work *work = tasks->works; work != NULL; work = work->next) {
        work->met = false;
    }
    for (size_t i = 0; i < record->n_disks; i++) {
        const Drover__DiskTask *task = record->disks[i]->task;
        bool here = task != NULL && !leaves && task->kind != DROVER__DISK_TASK_KIND__DISK_TASK_KIND_RESTORE &&
                    task->kind != DROVER__DISK_TASK_KIND__DISK_TASK_KIND_IMPORT &&
                    task->kind != DROVER__DISK_TASK_KIND__DISK_TASK_KIND_MOVE &&
                    task->host_id == tasks->images->member->self.host_id &&
                    strcmp(task->incarnation, tasks->images->member->self.incarnation) == 0;
        struct work *work = here ? work_get(tasks, record->disks[i]) : NULL;
        if (work != NULL) {
            work->met = true;
            go_on(work, record->disks[i], now_ms);
        }
    }
    drop_unmet(tasks);
}

bool agent_image_tasks_export(struct agent_image_tasks *tasks, uint64_t index, struct api_export *ret_export)
{
    struct export *export = export_find(tasks, index);
    const struct work *work = tasks->works;
    while (work != NULL && (work->index != index || work->receive == NULL)) {
        work = work->next;
    }
    if (export == NULL) {
        *ret_export = (struct api_export){.ready = work != NULL, .error = ""};
        return work != NULL;
    }
    export->used_ms = clock_now_ms();
    *ret_export = (struct api_export){
        .ready = export->ready, .permille = export->permille, .size_bytes = export->size_bytes, .error = export->error};
    return true;
}

void agent_image_tasks_export_drop(struct agent_image_tasks *tasks, uint64_t index)
{
    for (struct export **at = &tasks->exports; *at != NULL; at = &(*at)->next) {
        if ((*at)->index == index) {
            struct export *export = *at;
            char name[64];
            (void)snprintf(name, sizeof(name), "export-%" PRIu64, index);
            image_store_remove(tasks->images->store, name);
            *at = export->next;
            free(export);
            return;
        }
    }
}

void agent_image_tasks_drop_idle(struct agent_image_tasks *tasks, uint64_t now_ms)
{
    struct export *next_export = NULL;
    for (struct export *export = tasks->exports; export != NULL; export = next_export) {
        next_export = export->next;
        if (now_ms > export->used_ms + IDLE_MS) {
            agent_image_tasks_export_drop(tasks, export->index);
        }
    }
}

void agent_image_tasks_report(const struct agent_image_tasks *tasks, Drover__LeaseRequest *request)
{
    for (const struct work *work = tasks->works; work != NULL; work = work->next) {
        for (size_t i = 0; i < request->n_disks; i++) {
            if (request->disks[i]->disk_id == work->disk_id) {
                request->disks[i]->task_permille = work->permille;
            }
        }
    }
}

bool agent_image_tasks_any(const struct agent_image_tasks *tasks)
{
    return tasks->works != NULL;
}

bool agent_image_tasks_write(const struct agent_image_tasks *tasks)
{
    const struct work *work = tasks->works;
    while (work != NULL && (work->run == NULL || !work->exports)) {
        work = work->next;
    }
    return work != NULL;
}

int agent_image_tasks_create(struct image_context *images, struct agent_disks *disks,
                             struct agent_image_tasks **ret_tasks)
{
    struct agent_image_tasks *tasks = calloc(1, sizeof(*tasks));
    if (tasks == NULL) {
        return -ENOMEM;
    }
    tasks->images = images;
    tasks->disks = disks;
    *ret_tasks = tasks;
    return 0;
}

void agent_image_tasks_close(struct agent_image_tasks *tasks, void (*closed)(void *owner), void *owner)
{
    tasks->closed = closed;
    tasks->closed_owner = owner;
    for (const struct work *work = tasks->works; work != NULL; work = work->next) {
        if (work->run != NULL) {
            child_task_stop(work->run);
        }
    }
    close_if_idle(tasks);
}

void agent_image_tasks_free(struct agent_image_tasks *tasks)
{
    while (tasks != NULL && tasks->works != NULL) {
        struct work *work = tasks->works;
        tasks->works = work->next;
        free(work);
    }
    while (tasks != NULL && tasks->exports != NULL) {
        struct export *export = tasks->exports;
        tasks->exports = export->next;
        free(export);
    }
    free(tasks);
}
