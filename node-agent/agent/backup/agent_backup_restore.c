/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/backup/agent_backup_restore.h"

#include <errno.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/log.h"
#include "consensus/state/backup/backup.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/pool/pool_usage.h"
#include "consensus/state/storage/disk.h"
#include "node-agent/agent/backup/agent_backups.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/agent/storage/agent_disks.h"
#include "node-agent/child/child_task.h"
#include "node-agent/peers/propose.h"
#include "proto/backup_protocol.h"
#include "storage/disk/disk_task.h"

#define PATH_SIZE (LIMIT_PATH_SIZE + 32)
#define ARGUMENTS_MAX 17
#define AGAIN_MS  5000u /* before a backup that could not be read is tried again */
#define LIVE_MIN  (UINT64_C(64) << 20) /* what is smaller is filled as fast */

/* One disk that the log gave to this host. */
struct fill {
    struct fill *next;
    struct agent_backup_restore *disks;
    uint64_t disk_id, index, again_ms, begin_ms;
    struct child_task *run; /* NULL: not begun, or over */
    bool met, over, telling, held;
    bool live, usable; /* its VM can use it meanwhile; now */
    bool said;         /* that it can: it may have been written to */
    bool whole;        /* it can't: that was tried */
    bool hurries;      /* it was begun as a whole, and its VM shall start meanwhile */
    unsigned permille;
    uint64_t data_bytes;
    char error[ERROR_TEXT_SIZE];
};

struct agent_backup_restore {
    const struct member_context *context;
    struct propose *propose;
    struct agent_disks *disks;
    struct fill *fills;
    void (*closed)(void *owner);
    void *closed_owner;
};

static void end(struct fill *fill, const char *error)
{
    fill->over = true;
    (void)snprintf(fill->error, sizeof(fill->error), "%s", error);
}

/* ---- the work ------------------------------------------------------------------------ */

/* Of a disk that is used meanwhile, the first news is that it can be. */
static void on_progress(void *owner, unsigned permille)
{
    struct fill *fill = owner;
    fill->permille = permille;
    if (fill->live && !fill->usable) {
        fill->usable = true;
        agent_turn_wake(fill->disks->context->turn);
    }
}

static void close_if_idle(struct agent_backup_restore *disks)
{
    for (const struct fill *fill = disks->fills; fill != NULL; fill = fill->next) {
        if (fill->run != NULL) {
            return; /* its end comes here, too */
        }
    }
    disks->closed(disks->closed_owner);
}

static void on_filled(void *owner, int error, const char *text)
{
    struct fill *fill = owner;
    fill->run = NULL;
    const char *data = error == 0 ? strstr(text, BACKUP_PROTOCOL_DATA) : NULL;
    fill->data_bytes = data != NULL ? strtoull(data + strlen(BACKUP_PROTOCOL_DATA), NULL, 10) : 0;
    if (fill->hurries && error != 0 && fill->disks->closed == NULL) {
        fill->hurries = false; /* what was filled is right, and is filled again */
    } else if (error != 0 && fill->live && fill->disks->closed == NULL) {
        if (strcmp(fill->error, text) != 0) { /* once, however long the backup's place is away */
            log_notice(fill->disks->context->log, "live restore is not possible now disk=%" PRIu64 " err=%s",
                       fill->disk_id, text);
            (void)snprintf(fill->error, sizeof(fill->error), "%s", text);
        }
        fill->usable = false;
        fill->whole = !fill->said; /* the whole disk is filled first then */
        fill->begin_ms = clock_now_ms() + AGAIN_MS;
    } else {
        end(fill, error != 0 ? text : "");
    }
    if (fill->disks->closed != NULL) {
        close_if_idle(fill->disks);
    } else {
        agent_disks_written(fill->disks->disks, fill->disk_id);
        agent_turn_wake(fill->disks->context->turn);
    }
}

static void on_let_go(void *owner, int error, const char *text)
{
    struct fill *fill = owner;
    (void)error; /* it is tried again */
    (void)text;
    fill->run = NULL;
    fill->begin_ms = clock_now_ms() + AGAIN_MS;
    if (fill->disks->closed != NULL) {
        close_if_idle(fill->disks);
    }
}

/* Its VM shall run: it starts at once. What was written to a disk that was used so must never be filled anew. */
static bool goes_live(const struct fill *fill, const Drover__DiskRecord *disk)
{
    const struct cluster_state *state = fill->disks->context->state;
    const Drover__VmRecord *vm = disk->vm_id != 0 ? cluster_state_vm(state, disk->vm_id) : NULL;
    bool runs = vm != NULL && (vm->wanted == DROVER__VM_WANTED__VM_WANTED_RUNNING || vm->next_start != NULL);
    runs &= disk->shared == NULL; /* the bitmap of restored blocks is on the DRBD device */
    return disk->backup->used || fill->said ||
           (runs && !fill->whole && disk->size_bytes >= LIVE_MIN && cluster_state_view(state)->level >= 2);
}

/* The VM is killed while nobody serves its disk, since the backup can't be read: what it waits for fails, or it could never end. */
static bool lets_go(struct fill *fill, const Drover__DiskRecord *disk)
{
    static const struct child_task_ops ops = {.done = on_let_go};
    const struct member_context *context = fill->disks->context;
    const Drover__VmRecord *vm = disk->vm_id != 0 ? cluster_state_vm(context->state, disk->vm_id) : NULL;
    char name[32];
    (void)snprintf(name, sizeof(name), "drover-%.16s-live", disk->uid);
    const char *const arguments[] = {"dmsetup", "message", name, "0", "fail_if_no_path", NULL};
    return disk->backup->used && vm != NULL && vm->owner_host_id == context->self.host_id &&
           vm->wanted == DROVER__VM_WANTED__VM_WANTED_KILLED &&
           child_task_start(context->loop, arguments, &ops, fill, &fill->run) == 0;
}

static void begin(struct fill *fill, const Drover__DiskRecord *disk)
{
    static const struct child_task_ops ops = {.progress = on_progress, .done = on_filled};
    const struct member_context *context = fill->disks->context;
    const Drover__ClusterState *record = cluster_state_view(context->state);
    const Drover__BackupRecord *backup = disk->backup != NULL ? backup_find(record, disk->backup->backup_id) : NULL;
    char program[PATH_SIZE], key_file[PATH_SIZE], word[160], name[32];
    if (backup == NULL) {
        end(fill, "its backup no longer exists");
        return;
    }
    const struct backup_login login = backup_login_to_read(record, backup);
    if (agent_backups_program(context, &login, program, key_file, sizeof(program)) != 0) {
        end(fill, "cannot write to the host's state directory");
        return;
    }
    fill->live = goes_live(fill, disk);
    fill->usable = false;
    (void)snprintf(word, sizeof(word), "%" PRIu32 "," DISK_DEVICE_PREFIX "%.16s,%" PRIu64, disk->backup->place, disk->uid,
                   disk->size_bytes);
    if (fill->live) { /* behind the VM's device, which it changes */
        (void)snprintf(word, sizeof(word), "%" PRIu32 ",/dev/drbd%" PRIu32 ",%" PRIu64, disk->backup->place,
                       DISK_MINOR_FIRST + disk->slot, disk->size_bytes);
        (void)snprintf(name, sizeof(name), "drover-%.16s", disk->uid);
    }
    const char *arguments[ARGUMENTS_MAX] = {program, fill->live ? "live" : "restore", "--to", backup->folder, "--or", login.second, "--vm",
                                            backup_store_name(backup), "--key-file", key_file, "--id", backup->uid};
    size_t count = 12;
    if (disk->backup->used || fill->said) {
        arguments[count++] = "--known";
    }
    arguments[count++] = word;
    if (fill->live) {
        arguments[count++] = "--";
        arguments[count++] = name;
    }
    if (child_task_start(context->loop, arguments, &ops, fill, &fill->run) != 0) {
        end(fill, "out of memory");
    }
}

/* ---- words to the cluster ------------------------------------------------------------ */

static void on_told(void *owner, const struct propose_answer *answer)
{
    struct fill *fill = owner;
    fill->telling = false;
    fill->again_ms = clock_now_ms() + (answer->error != 0 ? fill->disks->context->timing.retry_ms : 0);
    if (fill->disks->closed == NULL) {
        agent_turn_wake(fill->disks->context->turn);
    }
}

static void tell_live(struct fill *fill, uint64_t now_ms)
{
    const struct member_context *context = fill->disks->context;
    Drover__DiskLive word = DROVER__DISK_LIVE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    if (fill->telling || now_ms < fill->again_ms) {
        return;
    }
    word.disk_id = fill->disk_id;
    word.index = fill->index;
    word.host_id = context->self.host_id;
    word.incarnation = (char *)(uintptr_t)context->self.incarnation; /* only packed from */
    command.what_case = DROVER__COMMAND__WHAT_DISK_LIVE;
    command.disk_live = &word;
    fill->said = true;
    fill->telling =
        propose_command(fill->disks->propose, &command, now_ms, 2 * context->timing.lease_ms, on_told, fill) == 0;
}

static void tell_over(struct fill *fill, uint64_t now_ms)
{
    const struct member_context *context = fill->disks->context;
    Drover__DiskTaskEnd word = DROVER__DISK_TASK_END__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    /* Both copies are flushed first, as after an image: see agent_image_tasks.c. */
    bool flushed = fill->error[0] != '\0' || agent_disks_disk_open(fill->disks->disks, fill->disk_id);
    if (fill->telling || now_ms < fill->again_ms || !flushed) {
        return;
    }
    word.disk_id = fill->disk_id;
    word.index = fill->index;
    word.host_id = context->self.host_id;
    word.incarnation = (char *)(uintptr_t)context->self.incarnation; /* only packed from */
    word.error = fill->error;
    word.data_bytes = cluster_state_view(context->state)->level >= 2 ? fill->data_bytes : 0;
    command.what_case = DROVER__COMMAND__WHAT_DISK_TASK_END;
    command.disk_task_end = &word;
    fill->telling =
        propose_command(fill->disks->propose, &command, now_ms, 2 * context->timing.lease_ms, on_told, fill) == 0;
}

/* ---- with the time ------------------------------------------------------------------- */

static struct fill *get(struct agent_backup_restore *disks, const Drover__DiskRecord *disk)
{
    struct fill *fill = disks->fills;
    while (fill != NULL && (fill->disk_id != disk->disk_id || fill->index != disk->task->index)) {
        fill = fill->next;
    }
    if (fill == NULL && (fill = calloc(1, sizeof(*fill))) != NULL) {
        fill->disks = disks;
        fill->disk_id = disk->disk_id;
        fill->index = disk->task->index;
        fill->next = disks->fills;
        disks->fills = fill;
    }
    return fill;
}

/* It may not have listened yet when it was told first. */
static void hold(struct fill *fill, bool held)
{
    if (fill->run != NULL && (held || fill->held)) {
        child_task_hold(fill->run, held);
    }
    fill->held = held;
}

/* Those that the log has taken back end here. */
static void drop_unmet(struct agent_backup_restore *disks)
{
    for (struct fill **at = &disks->fills; *at != NULL;) {
        struct fill *fill = *at;
        if (!fill->met && fill->run != NULL) {
            child_task_stop(fill->run);
        }
        if (fill->met || fill->run != NULL || fill->telling) {
            at = &fill->next;
        } else {
            *at = fill->next;
            free(fill);
        }
    }
}

/* A VM here needs it until it has ended, also while this host is about to be switched off. */
static bool is_used_here(const struct member_context *context, const Drover__DiskRecord *disk)
{
    const Drover__VmRecord *vm = disk->vm_id != 0 ? cluster_state_vm(context->state, disk->vm_id) : NULL;
    return disk_is_live(disk, context->self.host_id) && vm != NULL && vm->owner_host_id == context->self.host_id;
}

uint32_t agent_backup_restore_tick(struct agent_backup_restore *disks)
{
    const struct member_context *context = disks->context;
    const Drover__ClusterState *record = cluster_state_view(context->state);
    uint64_t now_ms = clock_now_ms();
    if (!context->active || disks->closed != NULL || (record->n_backups == 0 && disks->fills == NULL)) {
        return UINT32_MAX;
    }
    const Drover__HostRecord *host = cluster_state_host(context->state, context->self.host_id);
    bool leaves = host != NULL && host->leaving != DROVER__HOST_LEAVING__HOST_LEAVING_NO; /* another host does it then */
    for (struct fill *fill = disks->fills; fill != NULL; fill = fill->next) {
        fill->met = false;
    }
    for (size_t i = 0; i < record->n_disks; i++) {
        const Drover__DiskRecord *disk = record->disks[i];
        const Drover__DiskTask *task = disk->task;
        bool here = task != NULL && (!leaves || is_used_here(context, disk)) && task->kind == DROVER__DISK_TASK_KIND__DISK_TASK_KIND_RESTORE &&
                    task->host_id == context->self.host_id && strcmp(task->incarnation, context->self.incarnation) == 0;
        struct fill *fill = here ? get(disks, disk) : NULL;
        if (fill == NULL) {
            continue;
        }
        fill->met = true;
        /* As a VM, it must not write to a pool that is full. */
        hold(fill, pool_usage_holds_copy(record, disk));
        bool may = !fill->held || disk->backup->used; /* what its VM reads is there all the same */
        if (!fill->over && fill->run == NULL && may && now_ms >= fill->begin_ms &&
            agent_disks_disk_open(disks->disks, disk->disk_id) && !lets_go(fill, disk)) {
            begin(fill, disk);
        }
        if (fill->run != NULL && !fill->live && !fill->hurries && goes_live(fill, disk)) {
            fill->hurries = true;
            child_task_stop(fill->run);
        }
        if (fill->run != NULL && fill->usable && !task->live) {
            tell_live(fill, now_ms);
        }
        if (fill->over) {
            tell_over(fill, now_ms);
        }
    }
    drop_unmet(disks);
    return disks->fills != NULL ? context->timing.retry_ms : UINT32_MAX;
}

void agent_backup_restore_report(const struct agent_backup_restore *disks, Drover__LeaseRequest *request)
{
    for (const struct fill *fill = disks->fills; fill != NULL; fill = fill->next) {
        for (size_t i = 0; i < request->n_disks; i++) {
            if (request->disks[i]->disk_id == fill->disk_id) {
                request->disks[i]->task_permille = fill->permille;
            }
        }
    }
}

/* ---- its life ------------------------------------------------------------------------ */

int agent_backup_restore_create(const struct member_context *context, struct propose *propose, struct agent_disks *disks,
                              struct agent_backup_restore **ret_disks)
{
    struct agent_backup_restore *all = calloc(1, sizeof(*all));
    if (all == NULL) {
        return -ENOMEM;
    }
    all->context = context;
    all->propose = propose;
    all->disks = disks;
    *ret_disks = all;
    return 0;
}

void agent_backup_restore_close(struct agent_backup_restore *disks, void (*closed)(void *owner), void *owner)
{
    disks->closed = closed;
    disks->closed_owner = owner;
    for (struct fill *fill = disks->fills; fill != NULL; fill = fill->next) {
        if (fill->run != NULL) {
            child_task_stop(fill->run);
        }
    }
    close_if_idle(disks);
}

void agent_backup_restore_free(struct agent_backup_restore *disks)
{
    while (disks != NULL && disks->fills != NULL) {
        struct fill *fill = disks->fills;
        disks->fills = fill->next;
        free(fill);
    }
    free(disks);
}
