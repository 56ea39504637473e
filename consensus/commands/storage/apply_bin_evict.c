/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/commands/storage/apply_bin_evict.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/limits.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/storage/apply_bin.h"
#include "consensus/placement/disk_capacity.h"
#include "consensus/state/storage/bin.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/disk_copy.h"
#include "consensus/state/storage/snapshot.h"

#define VOLUMES_MAX 1200u /* of a host: an older pool takes some 1550 */
#define COPIES_MAX  960u  /* of a host, which takes 1024 */
#define DISKS_LEFT  512u  /* of LIMIT_DISKS, for disks that somebody wants */
#define ANY_POOL    UINT64_MAX

/* ---- what it needs ------------------------------------------------------------------- */

/* This step gives more room to a disk that somebody wants, or takes a snapshot. */
static bool is_grown(const struct apply_step *step)
{
    for (size_t i = 0; i < step->disks.count; i++) {
        const Drover__DiskRecord *now = step->disks.at[i], *before = disk_find(step->record, now->disk_id);
        bool wanted = !now->removing && now->bin_id == 0;
        if (wanted && (before == NULL || now->n_copies > before->n_copies || now->size_bytes > before->size_bytes ||
                       now->n_snapshots > before->n_snapshots)) {
            return true;
        }
    }
    return false;
}

static unsigned volumes_of(const Drover__DiskRecord *disk, uint64_t host_id)
{
    unsigned count = disk_copy(disk, host_id) != NULL;
    for (size_t i = 0; i < disk->n_snapshots; i++) {
        count += snapshot_copy(disk->snapshots[i], host_id) != NULL;
    }
    return count;
}

/* Those that are about to be removed count no more. */
static bool has_too_many(const struct apply_step *step, uint64_t host_id)
{
    unsigned volumes = 0, copies = 0;
    for (size_t i = 0; i < step->record->n_disks; i++) {
        const Drover__DiskRecord *disk = step_disk(step, step->record->disks[i]->disk_id);
        volumes += disk->removing ? 0 : volumes_of(disk, host_id);
        copies += !disk->removing && disk_copy(disk, host_id) != NULL;
    }
    return volumes > VOLUMES_MAX || copies > COPIES_MAX;
}

/* ---- the oldest ---------------------------------------------------------------------- */

/* `host_id` 0: on any host. */
static bool has_disk_on(const struct apply_step *step, const Drover__BinItem *item, uint64_t host_id, uint64_t pool_id)
{
    for (size_t i = 0; i < step->record->n_disks; i++) {
        const Drover__DiskRecord *disk = step->record->disks[i];
        if (disk->bin_id == item->bin_id && !disk->removing && (pool_id == ANY_POOL || disk->pool_id == pool_id) &&
            (host_id == 0 || volumes_of(disk, host_id) > 0)) {
            return true;
        }
    }
    return false;
}

static const Drover__BinItem *oldest_on(const struct apply_step *step, uint64_t host_id, uint64_t pool_id)
{
    for (size_t i = 0; i < step->record->n_bin; i++) {
        const Drover__BinItem *item = step->record->bin[i];
        if (!bin_is_held(item) && step_bin_has(step, item->bin_id) && has_disk_on(step, item, host_id, pool_id)) {
            return item;
        }
    }
    return NULL;
}

/* For the answer of the command. */
static void note(struct apply_step *step, const Drover__BinItem *item)
{
    char *text = step->result->text;
    size_t used = strlen(text);
    (void)snprintf(text + used, sizeof(step->result->text) - used, "%s%s '%s'",
                   used == 0 ? "permanently deleted from the recycle bin to free space: " : ", ",
                   bin_kind(step->record, item), bin_name(step->record, item)); /* cut is fine */
}

static int give_way(struct apply_step *step, const Drover__BinItem *item, const char *cause, const char *host)
{
    note(step, item);
    return apply_bin_remove(step, item, cause, host);
}

/* ---- room ---------------------------------------------------------------------------- */

static bool is_short(const struct disk_capacity *before, const struct disk_capacity *now, size_t at,
                     const Drover__HostStorage *part)
{
    size_t slot = pool_slot(now->record, part->pool_id);
    uint64_t all = now->used_bytes[slot][at] + now->bin_bytes[slot][at];
    return now->used_bytes[slot][at] > before->used_bytes[slot][at] &&
           all > before->used_bytes[slot][at] + before->bin_bytes[slot][at] &&
           all > disk_capacity_promise(now->record, part);
}

static int make_on_host(struct apply_step *step, const struct disk_capacity *before, size_t at)
{
    const Drover__HostRecord *host = step->record->hosts[at];
    const Drover__BinItem *item = NULL;
    const Drover__HostStorage *part;
    struct disk_capacity now;
    int rv = 0;
    step_disk_room(step, &now);
    for (size_t i = 0; (part = pool_on_host_at(host, i)) != NULL; i++) {
        while (rv == 0 && is_short(before, &now, at, part) &&
               (item = oldest_on(step, host->host_id, part->pool_id)) != NULL) {
            rv = give_way(step, item, "space", host->name);
            step_disk_room(step, &now);
        }
    }
    while (rv == 0 && has_too_many(step, host->host_id) && (item = oldest_on(step, host->host_id, ANY_POOL)) != NULL) {
        rv = give_way(step, item, "volume_limit", host->name);
    }
    return rv;
}

static int keep_limits(struct apply_step *step)
{
    int rv = 0;
    size_t kept = step->record->n_bin;
    for (size_t i = 0; rv == 0 && step->bin.added != NULL && kept >= LIMIT_BIN && i < step->record->n_bin; i++) {
        if (!bin_is_held(step->record->bin[i])) {
            rv = give_way(step, step->record->bin[i], "bin_limit", NULL);
            kept--;
        }
    }
    if (rv == 0 && step->bin.added != NULL && kept >= LIMIT_BIN) {
        return step_refuse(step, DROVER_EWRONGSTATE, "bin_full",
                           "the recycle bin is full of items from a cluster restore: undelete those that you need, "
                           "then run 'drover recycle-bin empty'");
    }
    const Drover__BinItem *item = NULL;
    bool full = step->disks.added > 0 && step->record->n_disks + DISKS_LEFT > LIMIT_DISKS;
    if (rv == 0 && full && (item = oldest_on(step, 0, ANY_POOL)) != NULL) {
        rv = give_way(step, item, "disk_limit", NULL);
    }
    return rv;
}

int apply_bin_evict(struct apply_step *step)
{
    struct disk_capacity before;
    if (!apply_bin_is_used(step) || step->record->n_bin == 0) {
        return 0;
    }
    int rv = keep_limits(step);
    bool grown = rv == 0 && is_grown(step);
    if (grown) {
        disk_capacity_init(&before, step->record);
    }
    for (size_t i = 0; grown && rv == 0 && i < step->record->n_hosts; i++) {
        rv = make_on_host(step, &before, i);
    }
    return rv;
}
