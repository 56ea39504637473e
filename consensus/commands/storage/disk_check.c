/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/commands/storage/disk_check.h"

#include <string.h>

#include "base/err.h"
#include "consensus/commands/auth/apply_secrets.h"
#include "consensus/commands/step/step.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/storage/disk.h"

#define UID_CHARACTERS    16u
#define SECRET_CHARACTERS 32u

static bool hex_valid(const char *text, size_t count)
{
    return strnlen(text, count + 1) == count && strspn(text, "0123456789abcdef") == count;
}

static bool slot_mark(uint8_t *taken, const Drover__DiskRecord *disk, const char *uid)
{
    taken[disk->slot / 8] |= (uint8_t)(1u << disk->slot % 8);
    return strcmp(disk->uid, uid) != 0;
}

/* The first slot that no disk has; false: there is that uid already. */
static bool slot_choose(const struct apply_step *step, const char *uid, uint32_t *ret_slot)
{
    uint8_t taken[LIMIT_DISKS / 8 + 1] = {0};
    bool fresh = true;
    for (size_t i = 0; i < step->record->n_disks; i++) {
        fresh &= slot_mark(taken, step->record->disks[i], uid);
    }
    for (size_t i = 0; i < step->disks.count; i++) {
        fresh &= slot_mark(taken, step->disks.at[i], uid);
    }
    uint32_t slot = 0;
    while ((taken[slot / 8] >> slot % 8 & 1) != 0) {
        slot++;
    }
    *ret_slot = slot;
    return fresh;
}

int disk_check_names(struct apply_step *step, const Drover__DiskCreate *order, uint32_t *ret_slot)
{
    if (!hex_valid(order->uid, UID_CHARACTERS) ||
        (!hex_valid(order->secret, SECRET_CHARACTERS) && !apply_secrets_has_taken(step, order->secret))) {
        return step_refusal(step, REFUSAL(DISK_IDENTITY_INVALID));
    }
    return slot_choose(step, order->uid, ret_slot) ? 0 : step_refusal(step, REFUSAL(DISK_UID_EXISTS));
}

static const char *task_text(const struct apply_step *step, const Drover__DiskTask *task)
{
    return task->kind == DROVER__DISK_TASK_KIND__DISK_TASK_KIND_FILL ||
                   task->kind == DROVER__DISK_TASK_KIND__DISK_TASK_KIND_RECEIVE
               ? STEP_WORDING(step, DISK_TASK)
           : task->kind == DROVER__DISK_TASK_KIND__DISK_TASK_KIND_RESTORE ? STEP_WORDING(step, DISK_TASK_2)
           : task->kind == DROVER__DISK_TASK_KIND__DISK_TASK_KIND_IMPORT  ? STEP_WORDING(step, DISK_TASK_3)
                                                                          : STEP_WORDING(step, DISK_TASK_4);
}

int disk_check_no_task(struct apply_step *step, const Drover__DiskRecord *disk)
{
    char name[STEP_NAME_SIZE];
    if (disk->move_task_id != 0 ||
        (disk->task != NULL && disk->task->kind == DROVER__DISK_TASK_KIND__DISK_TASK_KIND_MOVE)) {
        return step_refuse(step, DROVER_EINUSE, "disk_task_in_progress",
                           "disk '%s{disk}' is part of a move between pools: wait until that has ended "
                           "('drover task list')",
                           disk->name);
    }
    if (disk->task == NULL && disk_is_unfilled(disk)) {
        return step_refusal(step, REFUSAL(DISK_NOT_FILLED), disk->name,
                            disk->backup != NULL ? STEP_WORDING(step, DISK_NOT_FILLED_PART)
                            : disk->importing    ? STEP_WORDING(step, DISK_NOT_FILLED_PART_2)
                            : disk->receiving    ? STEP_WORDING(step, DISK_NOT_FILLED_PART_3)
                                                 : STEP_WORDING(step, DISK_NOT_FILLED_PART_4));
    }
    return disk->task == NULL
               ? 0
               : step_refusal(step, REFUSAL(DISK_TASK_IN_PROGRESS), disk->name, task_text(step, disk->task),
                              step_host_name(step, disk->task->host_id, name), disk->name);
}

int disk_check_replicated(struct apply_step *step, const Drover__DiskRecord *disk)
{
    return disk->shared == NULL ? 0
                                : step_refuse(step, DROVER_EWRONGSTATE, "disk_not_replicated",
                                              "disk '%s{disk}' has no replicas, because it is in the shared pool "
                                              "'%s{pool}': only 'drover disk move --pool' moves it",
                                              disk->name, pool_of_disk(step->record, disk)->name);
}

int disk_check_assign(struct apply_step *step, const Drover__VmRecord *vm, uint64_t host_id)
{
    const Drover__DiskRecord *disk = NULL;
    char name[STEP_NAME_SIZE];
    if (disk_all_usable(step->record, vm->spec, host_id, &disk)) {
        return 0;
    }
    if (disk != NULL && (disk->task != NULL || disk_is_unfilled(disk))) {
        return disk_check_no_task(step, disk);
    }
    return step_refusal(step, REFUSAL(NO_CURRENT_REPLICA_2), step_host_name(step, host_id, name),
                        disk != NULL ? disk->name : "?", vm->spec->name, disk != NULL ? disk->name : "?");
}
