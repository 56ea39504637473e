/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/placement/disk_capacity.h"

#include <stdio.h>
#include <string.h>

#include "consensus/events/event_template.h"
#include "consensus/events/refusal.h"
#include "consensus/placement/placement_map.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/monitor/host_grade.h"
#include "consensus/state/monitor/silence_events.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/bin.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/encryption.h"

#define WHY_SIZE        120
#define PROMISE_PERCENT 150u
#define PAIRS_LEVEL     3u
#define WEAR_LEVEL      4u
#define SILENCE_LEVEL   4u
#define ROOMY_PERCENT   85u /* of a pool: beyond this, free space counts more than the spread of pairs */

unsigned disk_capacity_promise_percent(const Drover__ClusterState *record)
{
    return record->level < 2 ? 100 : record->promise_percent != 0 ? record->promise_percent : PROMISE_PERCENT;
}

uint64_t disk_capacity_promise(const Drover__ClusterState *record, const Drover__HostStorage *storage)
{
    uint64_t bytes = storage != NULL ? storage->pool_bytes : 0;
    return bytes == 0 || storage->filled_percent != 0 ? bytes : bytes + bytes / 100 * (disk_capacity_promise_percent(record) - 100);
}

void disk_capacity_init(struct disk_capacity *room, const Drover__ClusterState *record)
{
    *room = (struct disk_capacity){.record = record};
    for (size_t i = 0; i < record->n_disks; i++) {
        disk_capacity_change(room, NULL, record->disks[i]);
    }
}

/* Adds its copies' bytes; what was in the bin and is being removed counts no more. */
static void count(struct disk_capacity *room, const Drover__DiskRecord *disk, uint64_t bytes)
{
    size_t slot = pool_slot(room->record, disk->pool_id);
    bool stays = disk->bin_id == 0 || (!disk->removing && bin_is_held(bin_find(room->record, disk->bin_id)));
    uint64_t *counted = stays ? room->used_bytes[slot] : disk->removing ? NULL : room->bin_bytes[slot];
    for (size_t i = 0; counted != NULL && i < disk_host_count(disk); i++) {
        long at = record_host_position(room->record, disk_host_id(disk, i));
        if (at >= 0) {
            counted[at] += bytes;
        }
    }
}

void disk_capacity_change(struct disk_capacity *room, const Drover__DiskRecord *before, const Drover__DiskRecord *now)
{
    if (before != NULL) {
        count(room, before, -before->size_bytes);
    }
    if (now != NULL) {
        count(room, now, now->size_bytes);
    }
}

void disk_capacity_leave_out(struct disk_capacity *room, uint64_t host_id)
{
    long at = record_host_position(room->record, host_id);
    if (at >= 0) {
        room->left_out[at] = true;
    }
}

void disk_capacity_demand(struct disk_capacity *room, uint64_t pool_id, uint64_t bytes)
{
    room->pool_id = pool_id;
    room->demand_bytes[pool_slot(room->record, pool_id)] += bytes;
}

void disk_capacity_add_pair(struct disk_capacity *room, uint64_t host_id, uint64_t other_id, uint64_t memory_bytes)
{
    long one = record_host_position(room->record, host_id), other = record_host_position(room->record, other_id);
    if (one >= 0 && other >= 0) {
        room->pair_bytes[one][other] += memory_bytes / 2;
        room->pair_bytes[other][one] += memory_bytes / 2;
    }
}

/* A VM's first disk stands for all. A running VM without a second replica counts as its own host's pair. */
void disk_capacity_weigh_pairs(struct disk_capacity *room)
{
    room->weighs_pairs = room->record->level >= PAIRS_LEVEL;
    for (size_t i = 0; room->weighs_pairs && i < room->record->n_vms; i++) {
        const Drover__VmSpec *spec = room->record->vms[i]->spec;
        uint64_t owner_id = room->record->vms[i]->owner_host_id;
        const Drover__DiskRecord *disk = NULL;
        for (size_t k = 0; disk == NULL && k < spec->n_disks; k++) {
            disk = disk_find(room->record, spec->disks[k]->disk_id);
        }
        uint64_t first_id = disk != NULL && disk_host_count(disk) > 0 ? disk_host_id(disk, 0) : 0;
        uint64_t other_id = first_id != 0 ? disk_failover_host(disk, first_id) : 0;
        uint64_t partner_id = owner_id != 0 && other_id != 0 ? disk_failover_host(disk, owner_id) : 0;
        long at = record_host_position(room->record, owner_id);
        long to = partner_id != 0 ? record_host_position(room->record, partner_id) : at;
        if (at >= 0 && to >= 0) {
            room->pair_bytes[at][to] += spec->memory_bytes;
        } else if (other_id != 0) {
            disk_capacity_add_pair(room, first_id, other_id, spec->memory_bytes);
        }
    }
}

static uint64_t free_in(const struct disk_capacity *room, size_t at, uint64_t pool_id)
{
    uint64_t all = disk_capacity_promise(room->record, pool_on_host(room->record->hosts[at], pool_id));
    uint64_t used = room->used_bytes[pool_slot(room->record, pool_id)][at];
    return all > used ? all - used : 0;
}

static uint64_t free_bytes(const struct disk_capacity *room, size_t at)
{
    return free_in(room, at, room->pool_id);
}

uint64_t disk_capacity_left(const struct disk_capacity *room, uint64_t host_id)
{
    long at = record_host_position(room->record, host_id);
    return at >= 0 ? free_bytes(room, (size_t)at) : 0;
}

const char *disk_capacity_size_text(uint64_t bytes, char ret_text[DISK_SIZE_TEXT_SIZE])
{
    return event_template_size(bytes, ret_text); /* frozen, as it is part of stored texts */
}

/* Why the host takes no copy, whatever its size, after its name; NULL: it does. */
static const char *obstacle(const struct disk_capacity *room, size_t at)
{
    const Drover__HostRecord *host = room->record->hosts[at];
    if (host->witness) {
        return LEGACY_WORDING(room->stored, HOST_UNFIT);
    }
    if (room->left_out[at]) {
        return LEGACY_WORDING(room->stored, HOST_UNFIT_2);
    }
    if (host->state != DROVER__HOST_STATE__HOST_STATE_UP) {
        return LEGACY_WORDING(room->stored, HOST_UNFIT_3);
    }
    if (cluster_state_host_empties(host)) {
        return LEGACY_WORDING(room->stored, HOST_UNFIT_4);
    }
    if (room->spec != NULL && !placement_rules_host_allowed(room->spec, host->name)) {
        return LEGACY_WORDING(room->stored, HOST_UNFIT_5);
    }
    return host->storage == NULL ? LEGACY_WORDING(room->stored, HOST_UNFIT_6) : NULL;
}

static bool fits_in(const struct disk_capacity *room, size_t at, uint64_t pool_id, uint64_t size_bytes, char *ret_why,
                    size_t size)
{
    const Drover__HostStorage *storage = pool_on_host(room->record->hosts[at], pool_id);
    if (storage != NULL && storage->problem[0] != '\0') {
        (void)snprintf(ret_why, size, LEGACY_WORDING(room->stored, HOST_UNFIT_9), storage->problem);
        return false;
    }
    bool has = storage != NULL && storage->pool_bytes != 0;
    uint64_t left = free_in(room, at, pool_id);
    char text[DISK_SIZE_TEXT_SIZE];
    int used = has ? snprintf(ret_why, size, LEGACY_WORDING(room->stored, HOST_UNFIT_10), disk_capacity_size_text(left, text))
                   : snprintf(ret_why, size, "%s", LEGACY_WORDING(room->stored, HOST_UNFIT_7));
    if (pool_id != POOL_BUILTIN_ID && (size_t)used < size) {
        (void)snprintf(ret_why + used, size - (size_t)used, "%s", pool_phrases(room->record, pool_id).in);
    }
    return has && left >= size_bytes + room->demand_bytes[pool_slot(room->record, pool_id)];
}

bool disk_capacity_fits(const struct disk_capacity *room, uint64_t host_id, uint64_t size_bytes, char *ret_why,
                        size_t size)
{
    long at = record_host_position(room->record, host_id);
    const char *why = at < 0 ? LEGACY_WORDING(room->stored, HOST_UNFIT_8) : obstacle(room, (size_t)at);
    if (why != NULL) {
        (void)snprintf(ret_why, size, "%s", why); /* cut is fine */
        return false;
    }
    for (size_t i = 0; i < pool_count(room->record); i++) {
        const Drover__PoolRecord *pool = pool_at(room->record, i);
        bool needed = pool->pool_id != room->pool_id && !pool_is_shared(pool) &&
                      room->demand_bytes[pool_slot(room->record, pool->pool_id)] != 0;
        if (needed && !fits_in(room, (size_t)at, pool->pool_id, 0, ret_why, size)) {
            return false;
        }
    }
    return fits_in(room, (size_t)at, room->pool_id, size_bytes, ret_why, size);
}

/*
 * The share of its memory, in millionths, that the host at `at` would need after the loss of `first`, or needs now if that
 * is -1. UINT64_MAX: its pool is too full for that to count.
 */
static uint64_t failover_load(const struct disk_capacity *room, size_t at, long first, uint64_t size_bytes)
{
    const Drover__HostRecord *host = room->record->hosts[at];
    uint64_t bytes = first >= 0 ? room->pair_bytes[first][at] : 0;
    for (size_t i = 0; i < room->record->n_hosts; i++) {
        bytes += room->pair_bytes[at][i];
    }
    size_t slot = pool_slot(room->record, room->pool_id);
    bool roomy = room->used_bytes[slot][at] + room->demand_bytes[slot] + size_bytes <=
                 pool_on_host(host, room->pool_id)->pool_bytes / 100 * ROOMY_PERCENT;
    return roomy ? bytes / (host->memory_bytes / 1000000 + 1) : UINT64_MAX;
}

/* Whether blocked ESP keeps the host from replicating with `first`, or, if that is -1, with every host that has room. */
static bool is_cut_off(const struct disk_capacity *room, size_t at, long first, uint64_t size_bytes)
{
    const Drover__ClusterState *record = room->record;
    if (first >= 0) {
        return encryption_separates(record, record->hosts[at], record->hosts[first]);
    }
    bool separated = false;
    for (size_t i = 0; record->encryption_enforced && i < record->n_hosts; i++) {
        char why[WHY_SIZE];
        if (encryption_separates(record, record->hosts[at], record->hosts[i])) {
            separated = true;
        } else if (i != at && disk_capacity_fits(room, record->hosts[i]->host_id, size_bytes, why, sizeof(why))) {
            return false;
        }
    }
    return separated;
}

bool disk_capacity_is_worn(const Drover__ClusterState *record, const Drover__HostRecord *host)
{
    for (size_t i = 0; record->level >= WEAR_LEVEL && host->health != NULL && i < host->health->n_ailments; i++) {
        if (strcmp(host->health->ailments[i]->kind, "pool") == 0) {
            return true;
        }
    }
    return false;
}

/* For a new replica, in this order: a working link, the grade, wear, the load after a failover from `first`, free space. */
static bool is_better(const struct disk_capacity *room, size_t at, size_t other, long first, uint64_t size_bytes)
{
    bool cut_off = is_cut_off(room, at, first, size_bytes);
    if (cut_off != is_cut_off(room, other, first, size_bytes)) {
        return !cut_off;
    }
    Drover__HostGrade grade = host_grade_in_force(room->record, room->record->hosts[at]);
    Drover__HostGrade other_grade = host_grade_in_force(room->record, room->record->hosts[other]);
    if (grade != other_grade) {
        return grade < other_grade;
    }
    bool worn = disk_capacity_is_worn(room->record, room->record->hosts[at]);
    if (worn != disk_capacity_is_worn(room->record, room->record->hosts[other])) {
        return !worn;
    }
    /* The VM will start on the first host. A disk without a VM adds no load, so all such disks would go to one host. */
    bool by_load = room->weighs_pairs && (first >= 0 || room->spec != NULL);
    uint64_t load = by_load ? failover_load(room, at, first, size_bytes) : 0;
    uint64_t other_load = by_load ? failover_load(room, other, first, size_bytes) : 0;
    return load != other_load ? load < other_load : free_bytes(room, at) > free_bytes(room, other);
}

unsigned disk_capacity_choose(const struct disk_capacity *room, uint64_t size_bytes,
                          unsigned copies, uint64_t ret_host_ids[DISK_COPIES_MAX])
{
    unsigned count = 0;
    bool chosen[LIMIT_HOSTS] = {false}, silent[LIMIT_HOSTS] = {false};
    if (room->record->level >= SILENCE_LEVEL) {
        silence_events_mark(room->record, silent);
    }
    while (count < copies && count < DISK_COPIES_MAX) {
        long best = -1, first = record_host_position(room->record, count > 0 ? ret_host_ids[0] : room->partner_id);
        for (size_t i = 0; i < room->record->n_hosts; i++) {
            char why[WHY_SIZE];
            if (!chosen[i] && disk_capacity_fits(room, room->record->hosts[i]->host_id, size_bytes, why, sizeof(why)) &&
                (best < 0 || (silent[i] != silent[best] ? !silent[i] : is_better(room, i, (size_t)best, first, size_bytes)))) {
                best = (long)i;
            }
        }
        if (best < 0) {
            break;
        }
        chosen[best] = true;
        ret_host_ids[count++] = room->record->hosts[best]->host_id;
    }
    return count;
}

void disk_capacity_why(const struct disk_capacity *room, uint64_t size_bytes, char *ret_text,
                   size_t size)
{
    size_t used = 0;
    ret_text[0] = '\0';
    for (size_t i = 0; i < room->record->n_hosts && used < size; i++) {
        const Drover__HostRecord *host = room->record->hosts[i];
        char why[WHY_SIZE];
        if (!host->witness &&
            !disk_capacity_fits(room, host->host_id, size_bytes, why, sizeof(why))) {
            used += (size_t)snprintf(ret_text + used, size - used, "%s'%s' %s",
                                     used == 0 ? "" : "; ", host->name, why);
        }
    }
}

unsigned disk_capacity_choose_hosts(const Drover__ClusterState *record, uint64_t pool_id, uint64_t size_bytes,
                           unsigned copies, uint64_t except_host_id,
                           uint64_t ret_host_ids[DISK_COPIES_MAX])
{
    struct disk_capacity room;
    disk_capacity_init(&room, record);
    room.pool_id = pool_id;
    disk_capacity_leave_out(&room, except_host_id);
    long partner = record_host_position(record, except_host_id);
    for (size_t i = 0; partner >= 0 && i < record->n_hosts; i++) {
        room.left_out[i] |= is_cut_off(&room, i, partner, size_bytes);
    }
    return disk_capacity_choose(&room, size_bytes, copies, ret_host_ids);
}
