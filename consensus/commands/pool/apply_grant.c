/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/commands/pool/apply_grant.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/host/host_check.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/step/step_pool.h"
#include "consensus/placement/disk_capacity.h"
#include "consensus/state/pool/shared.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/snapshot.h"

#define TOKEN_CHARACTERS_MAX 79u

/* The grants that a disk should have. */
struct need {
    const Drover__HostRecord *host; /* NULL: none */
    Drover__GrantUse use;
    const Drover__VmRecord *vm;
    const Drover__Migration *migration;
};

enum change {
    CHANGE_NONE,
    CHANGE_INITIALIZE,
    CHANGE_GRANT,
    CHANGE_USE,
    CHANGE_SKIP_FENCE,
    CHANGE_REVOKE,
    CHANGE_GRANT_INCOMING,
    CHANGE_REVOKE_INCOMING,
    CHANGE_HAND_OVER,
};

/* ---- what a disk needs ---- */

static bool can_keep_up(const struct apply_step *step, const Drover__DiskRecord *disk, const Drover__HostRecord *host)
{
    return host != NULL && host != step->gone && host->state == DROVER__HOST_STATE__HOST_STATE_UP &&
           shared_pool_is_reached(step_pool(step, disk->pool_id), host->host_id);
}

static const Drover__HostRecord *upkeep_host(const struct apply_step *step, const Drover__DiskRecord *disk)
{
    const Drover__DiskGrant *holder = disk->shared->holder;
    const Drover__HostRecord *host = step_host(step, snapshot_coordinator(disk));
    if (!can_keep_up(step, disk, host) && holder != NULL && holder->use == GRANT_USE(UPKEEP)) {
        host = step_host(step, holder->host_id);
    }
    for (size_t i = 0; !can_keep_up(step, disk, host); i++) {
        if (i == step->record->n_hosts) {
            return NULL;
        }
        host = step_host(step, step->record->hosts[i]->host_id);
    }
    return host;
}

static struct need need_of(const struct apply_step *step, const Drover__DiskRecord *disk)
{
    const Drover__VmRecord *vm = step_disk_user(step, disk);
    if (vm != NULL) {
        return (struct need){step_host(step, vm->owner_host_id), GRANT_USE(VM), vm, vm->migration};
    }
    if (disk->task != NULL) {
        return (struct need){.host = step_host(step, disk->task->host_id), .use = GRANT_USE(TASK)};
    }
    return (struct need){.host = shared_disk_needs_upkeep(disk) ? upkeep_host(step, disk) : NULL};
}

static bool can_fence(const struct apply_step *step, const Drover__DiskRecord *disk)
{
    return shared_pool_fencing(step_pool(step, disk->pool_id)) == POOL_FENCING(WORKS);
}

/* The job also measures an outdated disk, so that one needs it in any pool. */
static bool needs_fence(const struct apply_step *step, const Drover__DiskRecord *disk)
{
    if (shared_disk_has_tokens(disk)) {
        return disk->shared->n_revoked > 0;
    }
    return disk->shared->stored_bytes != 0 && (can_fence(step, disk) || shared_disk_is_outdated(disk));
}

/* Only one side of a migration writes at a time, so its end needs no fence, unless the guest is lost. */
static enum change change_in_migration(const struct apply_step *step, const Drover__DiskGrant *incoming,
                                       const struct need *need)
{
    const Drover__Migration *migration = need->migration;
    if (migration != NULL && migration->next_epoch == incoming->epoch) {
        bool starts_over = !migration->target_dead && !shared_grant_is_of(incoming, step_host(step, incoming->host_id));
        return starts_over ? CHANGE_REVOKE_INCOMING : CHANGE_NONE;
    }
    if (need->vm == NULL || need->vm->epoch > incoming->epoch) {
        return CHANGE_REVOKE;
    }
    return need->vm->epoch == incoming->epoch ? CHANGE_HAND_OVER : CHANGE_REVOKE_INCOMING;
}

static enum change next_change(const struct apply_step *step, const Drover__DiskRecord *disk, struct need *ret_need)
{
    const Drover__SharedDisk *shared = disk->shared;
    if (shared == NULL) {
        bool is_new = disk->pool_kind != DROVER__POOL_KIND__POOL_KIND_REPLICATED && !disk->removing;
        return is_new ? CHANGE_INITIALIZE : CHANGE_NONE;
    }
    const struct need need = *ret_need = need_of(step, disk);
    const Drover__DiskGrant *holder = shared->holder;
    if (holder == NULL) {
        return need.host != NULL ? CHANGE_GRANT : CHANGE_NONE;
    }
    if (shared->incoming != NULL) {
        return change_in_migration(step, shared->incoming, &need);
    }
    if (!shared_grant_is_of(holder, need.host)) {
        return CHANGE_REVOKE;
    }
    if (holder->use != need.use) {
        return holder->use == GRANT_USE(UPKEEP) || need.use == GRANT_USE(UPKEEP) ? CHANGE_REVOKE : CHANGE_USE;
    }
    if (!shared->fenced) {
        return needs_fence(step, disk) ? CHANGE_NONE : CHANGE_SKIP_FENCE;
    }
    return need.migration != NULL && !need.migration->target_dead ? CHANGE_GRANT_INCOMING : CHANGE_NONE;
}

/* ---- changes ---- */

static Drover__DiskGrant *new_grant(struct apply_step *step, const Drover__HostRecord *host, Drover__GrantUse use,
                                    uint64_t epoch)
{
    Drover__DiskGrant grant = DROVER__DISK_GRANT__INIT;
    grant.index = step->index;
    grant.host_id = host->host_id;
    grant.boot_id = host->boot_id;
    grant.use = use;
    grant.epoch = epoch;
    Drover__DiskGrant *copy = record_copy(&grant);
    step->no_memory |= copy == NULL;
    return copy;
}

/* Takes `grant`, which may be NULL. Without a token in the log, it has never been opened. */
static void retire(struct apply_step *step, Drover__SharedDisk *shared, Drover__DiskGrant *grant)
{
    if (grant != NULL && grant->token[0] != '\0') {
        Drover__DiskGrant **larger = realloc(shared->revoked, (shared->n_revoked + 1) * sizeof(Drover__DiskGrant *));
        step->no_memory |= larger == NULL;
        if (larger != NULL) {
            shared->revoked = larger;
            shared->revoked[shared->n_revoked++] = TAKE(grant);
        }
    }
    record_free(grant);
}

static void revoke_all(struct apply_step *step, Drover__SharedDisk *shared)
{
    retire(step, shared, TAKE(shared->holder));
    retire(step, shared, TAKE(shared->incoming));
    shared->fenced = false;
    record_clear_string(&shared->fencer);
    record_clear_string(&shared->problem);
}

static void begin_generation(struct apply_step *step, Drover__SharedDisk *shared, const char *incarnation)
{
    shared->generation = step->index > shared->generation ? step->index : shared->generation + 1;
    step_set_string(step, &shared->fencer, incarnation);
}

static void set_fenced(Drover__SharedDisk *shared)
{
    while (shared->n_revoked > 0) {
        record_free(shared->revoked[--shared->n_revoked]);
    }
    shared->fenced = true;
    record_clear_string(&shared->fencer);
}

void apply_grant_initialize(struct apply_step *step, Drover__DiskRecord *disk)
{
    static const Drover__SharedDisk blank = DROVER__SHARED_DISK__INIT;
    if (disk->pool_kind != DROVER__POOL_KIND__POOL_KIND_REPLICATED) {
        disk->shared = record_copy(&blank);
        step->no_memory |= disk->shared == NULL;
    }
}

static void make_change(struct apply_step *step, Drover__DiskRecord *disk, enum change change, const struct need *need)
{
    Drover__SharedDisk *shared = disk->shared;
    switch (change) {
    case CHANGE_INITIALIZE:
        apply_grant_initialize(step, disk);
        break;
    case CHANGE_GRANT:
        CHECK(need->host != NULL);
        shared->holder = new_grant(step, need->host, need->use, 0);
        begin_generation(step, shared, need->host->incarnation);
        break;
    case CHANGE_USE:
        shared->holder->use = need->use;
        break;
    case CHANGE_SKIP_FENCE:
        set_fenced(shared);
        break;
    case CHANGE_REVOKE:
        revoke_all(step, shared);
        break;
    case CHANGE_GRANT_INCOMING:
        CHECK(need->migration != NULL);
        shared->incoming = new_grant(step, step_host(step, need->migration->target_host_id), GRANT_USE(VM),
                                     need->migration->next_epoch);
        break;
    case CHANGE_REVOKE_INCOMING:
        retire(step, shared, TAKE(shared->incoming));
        break;
    case CHANGE_HAND_OVER:
        retire(step, shared, shared->holder);
        shared->holder = TAKE(shared->incoming);
        break;
    case CHANGE_NONE:
        break;
    }
}

static void follow(struct apply_step *step, uint64_t disk_id)
{
    while (!step->no_memory) {
        struct need need = {0};
        enum change change = next_change(step, step_disk(step, disk_id), &need);
        Drover__DiskRecord *disk = change != CHANGE_NONE ? step_disk_edit(step, disk_id) : NULL;
        if (disk == NULL) {
            return;
        }
        make_change(step, disk, change, &need);
    }
}

int apply_grant_follow(struct apply_step *step)
{
    if (step->record->n_pools == 0) {
        return 0;
    }
    for (size_t i = 0; i < step->disks.count; i++) {
        follow(step, step->disks.at[i]->disk_id);
    }
    for (size_t i = 0; i < step->record->n_disks; i++) {
        if (step->record->disks[i]->shared != NULL) {
            follow(step, step->record->disks[i]->disk_id);
        }
    }
    return step->no_memory ? -ENOMEM : 0;
}

/* ---- reports. Each of these returns false for one that is out of date. ---- */

static bool is_about(const Drover__DiskGrant *grant, const Drover__GrantReport *order, const Drover__HostRecord *host)
{
    return grant != NULL && grant->index == order->index && shared_grant_is_of(grant, host);
}

static bool token_valid(const char *token)
{
    size_t length = 0;
    while (token[length] > ' ' && token[length] <= '~') {
        length++;
    }
    return length > 0 && length <= TOKEN_CHARACTERS_MAX && token[length] == '\0';
}

static bool take_token(struct apply_step *step, Drover__DiskGrant *grant, const Drover__GrantReport *order)
{
    if (order->step == GRANT_STEP(ATTACHED) && grant->token[0] == '\0' && token_valid(order->token)) {
        step_set_string(step, &grant->token, order->token);
        return true;
    }
    if (order->step == GRANT_STEP(RELEASED) && strcmp(grant->token, order->token) == 0) {
        record_clear_string(&grant->token);
        return true;
    }
    return false;
}

static bool take_release(Drover__SharedDisk *shared, const Drover__GrantReport *order, const Drover__HostRecord *host)
{
    for (size_t i = 0; order->step == GRANT_STEP(RELEASED) && i < shared->n_revoked; i++) {
        if (is_about(shared->revoked[i], order, host) && strcmp(shared->revoked[i]->token, order->token) == 0) {
            record_free(shared->revoked[i]);
            shared->revoked[i] = shared->revoked[--shared->n_revoked];
            return true;
        }
    }
    return false;
}

/* A disk that has grown since the backup of a restored state would lose its end. */
static void adopt_size(struct apply_step *step, Drover__DiskRecord *disk, uint64_t measured_bytes)
{
    uint64_t size_bytes = measured_bytes - measured_bytes % DISK_SIZE_STEP;
    if (shared_disk_is_outdated(disk) && size_bytes > disk->size_bytes) {
        step_disk_event(step, EVENT_DISK_GROWN, disk, 0, .disk = disk->name, .previous_bytes = disk->size_bytes,
                        .bytes = size_bytes);
        disk->size_bytes = size_bytes;
    }
}

static bool take_fence(struct apply_step *step, Drover__DiskRecord *disk, const Drover__GrantReport *order)
{
    Drover__SharedDisk *shared = disk->shared;
    if (order->generation != shared->generation) {
        return false;
    }
    if (order->step == GRANT_STEP(RETRY)) {
        begin_generation(step, shared, order->incarnation);
        return true;
    }
    if (order->step != GRANT_STEP(FENCED)) {
        return false;
    }
    for (size_t i = 0; can_fence(step, disk) && i < shared->n_revoked; i++) {
        uint64_t host_id = shared->revoked[i]->host_id;
        step_disk_event(step, EVENT_DISK_FENCED, disk, host_id, .disk = disk->name,
                        .host = step_host_name_of(step, host_id), .pool = step_pool(step, disk->pool_id)->name);
    }
    adopt_size(step, disk, order->size_bytes);
    set_fenced(shared);
    return true;
}

static bool take_size(struct apply_step *step, Drover__DiskRecord *disk, uint64_t size_bytes)
{
    if (size_bytes <= disk->shared->stored_bytes || size_bytes > disk->size_bytes) {
        return false;
    }
    if (disk->shared->stored_bytes == 0) {
        record_clear_string(&disk->made_from);
        revoke_all(step, disk->shared); /* an earlier holder may have created it, and nothing has fenced that one */
    }
    disk->shared->stored_bytes = size_bytes;
    return true;
}

/* A FENCED report from a fenced holder: it has stopped its merges for the migration whose epoch is in `size_bytes`. */
static bool take_halt(Drover__SharedDisk *shared, const Drover__GrantReport *order)
{
    if (shared->incoming == NULL || shared->incoming->epoch != order->size_bytes) {
        return false;
    }
    shared->holder->epoch = shared->incoming->epoch;
    return true;
}

static bool take_from_holder(struct apply_step *step, Drover__DiskRecord *disk, const Drover__GrantReport *order)
{
    if (order->step == GRANT_STEP(PROBLEM)) {
        step_set_text(step, &disk->shared->problem, order->problem);
        if (order->problem[0] != '\0') {
            step_disk_event(step, EVENT_DISK_JOB_FAILED, disk, order->host_id, .disk = disk->name,
                            .host = step_host_name_of(step, order->host_id), .reason = order->problem);
        }
        return true;
    }
    if (!disk->shared->fenced) {
        return take_fence(step, disk, order);
    }
    if (order->step == GRANT_STEP(FENCED)) {
        return take_halt(disk->shared, order);
    }
    if (order->step == GRANT_STEP(REMOVED) && disk->removing && disk->n_snapshots == 0) {
        record_free(TAKE(disk->shared));
        return true;
    }
    return order->step == GRANT_STEP(STORED) ? take_size(step, disk, order->size_bytes)
                                             : take_token(step, disk->shared->holder, order);
}

int apply_grant_report(struct apply_step *step, const Drover__GrantReport *order)
{
    int rv = host_check_speaker(step, order->host_id, order->incarnation);
    if (rv != 0) {
        return rv;
    }
    const Drover__DiskRecord *before = step_disk(step, order->disk_id);
    if (before == NULL || before->shared == NULL) {
        return step_disk_refuse_unknown(step, order->disk_id);
    }
    Drover__DiskRecord *disk = step_disk_edit(step, order->disk_id);
    if (disk == NULL) {
        return -ENOMEM;
    }
    const Drover__HostRecord *host = step_host(step, order->host_id);
    bool taken = is_about(disk->shared->holder, order, host)     ? take_from_holder(step, disk, order)
                 : is_about(disk->shared->incoming, order, host) ? take_token(step, disk->shared->incoming, order)
                                                                 : take_release(disk->shared, order, host);
    return taken ? 0
                 : step_refuse(step, DROVER_ECONFLICT, "grant_changed",
                               "the report about disk '%s{disk}' is out of date, and is ignored", disk->name);
}
