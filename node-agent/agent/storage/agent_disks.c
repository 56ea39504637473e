/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/storage/agent_disks.h"
#include "consensus/events/problem.h"
#include "consensus/state/backup/backup.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/standby/standby.h"
#include "consensus/state/storage/disk.h"

#include <arpa/inet.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/log.h"
#include "consensus/commands/storage/move_source.h"
#include "consensus/state/storage/disk_copy.h"
#include "consensus/state/storage/replica_move.h"
#include "consensus/state/storage/replica_takeover.h"
#include "consensus/state/storage/write_cache.h"
#include "node-agent/agent/cluster/agent_time.h"
#include "node-agent/agent/core/agent_peers.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/agent/storage/agent_shared.h"
#include "node-agent/config/config.h"
#include "node-agent/config/own_ips.h"
#include "node-agent/config/own_name.h"
#include "node-agent/decide/host/migration_budget.h"
#include "node-agent/decide/storage/barrier_flush.h"
#include "node-agent/decide/storage/disk_loss.h"
#include "node-agent/decide/storage/disk_plan.h"
#include "node-agent/decide/storage/pool_plan.h"
#include "node-agent/decide/storage/resync_rate.h"
#include "node-agent/decide/storage/space_report.h"
#include "node-agent/decide/storage/trap_plan.h"
#include "node-agent/peers/propose.h"
#include "node-agent/secret_ring.h"
#include "node-agent/storage/detach_evidence.h"
#include "node-agent/storage/disk_engine.h"
#include "storage/disk/disk_task.h"
#include "storage/disk/read_gate.h"
#include "storage/io_stall.h"

#define BACKOFF_DOUBLINGS 5u
#define POOL_LOOK_MS      10000u
#define ELECTION_MS       10000u /* a host that knows no leader for longer has no quorum */
#define WAITING_LOOK_MS   2000u
#define TOLD_MS           5000u /* for the cluster to learn of a changed pool */
#define APART_LOOK_MS     1000u
#define GUARD_LOOK_MS     250u
#define REST_TIMES        4u /* as long as a piece was compared, before the next one */
#define COMPARE_EACH_MS   (30ull * 24 * 3600 * 1000)
#define LOST_MS           20000u /* then storage that does not answer counts as lost */
#define FAILS_MS          10000u /* then a VM here goes on by the other copy */
#define YIELD_MS          60000u /* then it has not: all VMs of this host start elsewhere */
#define STALL_MS          (CONFIG_STORAGE_STALL_S * 1000u)
#define NO_DATA_MS        3000u  /* then a VM that has lost both replicas must leave this host */
#define STANDING_MS       1000u  /* then a migration is given up, if writes still wait for the other copy */
/* Each keeps up to 4 MiB under way at first, on the network that guests' writes use, and one of these that waits for two seconds throws
 * its copy off. */
#define FILLED_AT_ONCE    8u
#define FILLS_MS          10000u /* for a copy to be connected: one that nothing comes to holds up no other */
#define RELINK_MS         60000u /* the other host may have another address by now */
#define SCAN_AGAIN_MS     60000u
#define REATTACH_MS       1000u /* DRBD repeats a failed read at each attach, until the sector is repaired */
#define RESYNC_AGAIN_MS   15000u /* for a bad sector of its target to be repaired */
#define SAVE_AGAIN_MS     300000u /* between attempts at the snapshot that a stalled resync waits for */
#define DEVICES_SIZE      1024u
#define LOG_AGAIN_MS      60000u
#define HELD_MAX          1024u /* more than a host can have */

/* One disk with a copy here. */
struct entry {
    uint64_t disk_id, pool_id;
    bool met;     /* in this look */
    bool wording;     /* a word about it is on its way */
    uint64_t word_again_ms;
    enum disk_order_kind failed; /* what was refused last, and how often in a row */
    unsigned failures;
    uint64_t order_again_ms;
    unsigned logged_order; /* see log_order() */
    uint64_t logged_ms;
    bool ordered; /* and its end was not looked at yet */
    uint64_t lonely_ms, barred_ms, made_ms, linked_ms; /* `linked_ms`: when that was ordered last */
    char text[ERROR_TEXT_SIZE]; /* of the last failure; "" */
    struct resync_rate rate;
    struct pool_disk space;
    Drover__ReplicaSpace reported;
    uint64_t compare_ms, compare_again_ms; /* since when copies are compared; 0: they are not */
    /* Since when this host's storage does not answer, a VM here waits for it, or another host would be better off; 0: it is well */
    uint64_t failing_ms, stranded_ms, lost_ms, fails_ms; /* `fails_ms`: as stranded, also while the VM is migrated */
    uint64_t stuck_ms;    /* since when only a start on another host helps a VM here */
    uint64_t no_data_ms;  /* since when disk_seen.no_data holds */
    bool stays_stuck;     /* see look_at_stuck() */
    uint64_t deviates_ms; /* as in disk_view */
    uint64_t peer_ms;     /* since when the peer's host is online with the data; 0: it is not */
    struct io_stall io;
    bool stalled;         /* its requests have waited below the pool for STALL_MS */
    uint64_t stalled_ms;  /* since when a VM here waits for that, and would not on another host */
    uint64_t fills_ms;    /* since when it is to be filled, or the cluster is asked for that; 0: it is not */
    bool is_filled;       /* something comes */
    unsigned refusals;    /* as in disk_view */
    uint64_t ready_index, behind_index, blocked_index; /* the same */
    bool is_clean;        /* it was attached at the last look, without evidence of a detach */
    bool told_untrapped;  /* the log file says why it does not take over */
    uint64_t ready_ms;    /* when it was last reported ready */
    uint64_t standing_ms; /* since when writes wait for the other copy; 0: they don't */
    uint32_t unreadable;  /* bad sectors that the cluster knows of, */
    uint32_t told;        /* and with the word that is on its way */
    uint32_t searched;    /* and that a repair has been started for */
    uint64_t scan_ms;     /* no scan for a bad sector is started before then */
    bool resync_fails;    /* on this host's storage; it is not tried again */
    uint64_t resync_ms;   /* before then */
};

/* Somebody who has changed the pool, and waits until the cluster knows what it has now. */
struct pool_change {
    disk_engine_done done; /* NULL: nobody */
    void *owner;
    bool by_key, ended;
    uint64_t until_ms;
    struct error result;
};

/* This host's part of a replicated pool, which may have no devices. */
struct part {
    uint64_t pool_id;
    struct disk_engine *engine; /* NULL: the host stores no disks */
    bool has_pool;
    struct pool_memory space;
    uint32_t space_looks; /* of the engine's that `space` has seen */
    struct io_stall_pool io;
    uint64_t io_ms;   /* of its last sample */
    bool pool_stalls; /* a device below the pool has completed nothing since the sample before */
    Drover__PoolStatus pool;
    char pool_problem[ERROR_TEXT_SIZE], pool_emptying[LIMIT_PATH_SIZE], pool_not_emptied[ERROR_TEXT_SIZE];
};

struct agent_disks {
    const struct member_context *context;
    struct agent_peers *peers;
    struct agent_shared *shared;
    struct propose *propose;
    struct disk_engine *engine;
    char folder[LIMIT_PATH_SIZE + 16];
    char address[INET6_ADDRSTRLEN];
    char address_problem[ERROR_TEXT_SIZE];
    bool (*may_connect)(void *owner, const char *own, const char *peer);
    void *guard_owner;
    void (*on_error)(void *owner, uint64_t disk_id, bool scans);
    void *error_owner;
    struct own_name *resolving; /* this host's name; NULL: `address` is known, or why not */
    struct entry *entries; /* in the order of their ids */
    size_t entry_count, entry_capacity;
    bool changed;           /* the engine has something new */
    uint64_t looked_index;  /* the log as of the last look */
    bool looked_settled;
    uint64_t leaderless_ms; /* since when this host knows no leader; 0: it knows one */
    bool told_gates;        /* the log file says that reads wait for a quorum */
    uint64_t lease_deadline_ms, lease_again_ms;
    bool awaits_lease, wants_lease; /* a disk is `unanswered`; a request is due */
    uint64_t wake_ms;
    struct part parts[POOLS_REPLICATED_MAX]; /* the built-in pool's first */
    size_t part_count;
    struct pool_change change;
    bool storage_wording;
    uint64_t storage_again_ms;
    Drover__DiskStatus *report;
    Drover__DiskStatus **report_list;
    size_t report_capacity;
    uint32_t unordered_slots[DISK_WORK_DISKS], in_use_slots[DISK_WORK_DISKS]; /* of the lease request */
    Drover__PoolStatus *pool_list[POOLS_REPLICATED_MAX];
    void (*closed)(void *owner);
    void *closed_owner;
};

/* ---- what comes back --------------------------------------------------------------- */

static void on_changed(void *owner)
{
    struct agent_disks *disks = owner;
    disks->changed = true;
    agent_turn_wake(disks->context->turn);
}

static void on_note(void *owner, const char *text)
{
    const struct agent_disks *disks = owner;
    log_notice(disks->context->log, "%s", text);
}

static void wake_at(struct agent_disks *disks, uint64_t at_ms)
{
    if (at_ms != 0 && (disks->wake_ms == 0 || at_ms < disks->wake_ms)) {
        disks->wake_ms = at_ms;
    }
}

static const struct disk_engine_ops engine_ops = {.changed = on_changed, .note = on_note};

/* A word to the cluster; also the deferred news that it could not be sent. */
struct word {
    struct agent_deferred deferred;
    struct agent_disks *disks;
    uint64_t disk_id; /* 0: about the host's storage */
    int error;
};

/* Where it is, or belongs. */
static size_t entry_position(const struct agent_disks *disks, uint64_t disk_id)
{
    size_t low = 0, high = disks->entry_count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (disks->entries[middle].disk_id < disk_id) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static struct entry *entry_find(const struct agent_disks *disks, uint64_t disk_id)
{
    size_t position = entry_position(disks, disk_id);
    bool found = position < disks->entry_count && disks->entries[position].disk_id == disk_id;
    return found ? &disks->entries[position] : NULL;
}

static void word_end(struct word *word, int error, const char *text)
{
    struct agent_disks *disks = word->disks;
    uint64_t again_ms = clock_now_ms() + (error != 0 ? disks->context->timing.retry_ms : 0);
    struct entry *entry = word->disk_id != 0 ? entry_find(disks, word->disk_id) : NULL;
    if (error != 0) {
        log_info(disks->context->log, "the cluster rejected a status report disk=%" PRIu64 " err=%s",
                 word->disk_id, text);
    }
    if (entry != NULL) {
        entry->wording = false;
        entry->word_again_ms = again_ms;
        *(error == 0 ? &entry->unreadable : &entry->told) = error == 0 ? entry->told : entry->unreadable;
    } else if (word->disk_id == 0) {
        disks->storage_wording = false;
        disks->storage_again_ms = again_ms;
    }
    disks->changed = true;
    agent_turn_wake(disks->context->turn);
    free(word);
}

static void on_answer(void *owner, const struct propose_answer *answer)
{
    word_end(owner, answer->error, answer->text);
}

static void run_unsent(struct agent_deferred *deferred)
{
    struct word *word = (struct word *)deferred;
    word_end(word, word->error, err_text(word->error));
}

static bool send_word(struct agent_disks *disks, uint64_t disk_id, const Drover__Command *command)
{
    const struct member_context *context = disks->context;
    struct word *word = calloc(1, sizeof(*word));
    if (word == NULL) {
        return false; /* the next look says it again */
    }
    word->disks = disks;
    word->disk_id = disk_id;
    word->error = propose_command(disks->propose, command, clock_now_ms(),
                                  2 * context->timing.lease_ms, on_answer, word);
    if (word->error != 0) {
        word->deferred.run = run_unsent;
        agent_turn_defer(context->turn, &word->deferred);
    }
    return true;
}

/* ---- parts ------------------------------------------------------------------------- */

/* `part_count`: there is none. */
static size_t part_position(const struct agent_disks *disks, uint64_t pool_id)
{
    size_t at = 0;
    while (at < disks->part_count && disks->parts[at].pool_id != pool_id) {
        at++;
    }
    return at;
}

/* Keeps them in the order of the state, in which new pools come last. */
static void follow_pools(struct agent_disks *disks)
{
    const Drover__ClusterState *record = cluster_state_view(disks->context->state);
    size_t count = 1;
    for (size_t i = 0; disks->engine != NULL && i < record->n_pools; i++) {
        if (pool_is_shared(record->pools[i])) {
            continue;
        }
        uint64_t pool_id = record->pools[i]->pool_id;
        size_t at = part_position(disks, pool_id);
        if (at == disks->part_count) {
            const struct pool_word word = pool_word(record, pool_id);
            disks->parts[count] = (struct part){.pool_id = pool_id, .engine = disk_engine_of_pool(disks->engine, &word)};
        } else if (at != count) {
            disks->parts[count] = disks->parts[at];
        }
        if (disks->parts[count].engine == NULL) {
            break;
        }
        count++;
    }
    disks->part_count = count;
}

static bool is_scanned(const struct part *part)
{
    struct disk_pool pool;
    if (part->engine == NULL || disk_engine_ready(part->engine)) {
        return true;
    }
    disk_engine_pool(part->engine, &pool);
    return pool.problem[0] != '\0';
}

bool agent_disks_scanned(const struct agent_disks *disks)
{
    const Drover__ClusterState *record = cluster_state_view(disks->context->state);
    bool scanned = is_scanned(&disks->parts[0]);
    for (size_t i = 0; scanned && disks->engine != NULL && i < record->n_pools; i++) {
        uint64_t pool_id = record->pools[i]->pool_id;
        size_t at = part_position(disks, pool_id);
        bool known = pool_is_shared(record->pools[i]) || (at < disks->part_count && is_scanned(&disks->parts[at]));
        for (size_t k = 0; scanned && !known && k < record->n_disks; k++) {
            scanned = record->disks[k]->pool_id != pool_id || disk_copy(record->disks[k], disks->context->self.host_id) == NULL;
        }
    }
    return scanned;
}

static size_t count_entries(const struct agent_disks *disks, const struct part *part)
{
    size_t count = 0;
    for (size_t i = 0; i < disks->entry_count; i++) {
        count += disks->entries[i].pool_id == part->pool_id;
    }
    return count;
}

/* ---- words ------------------------------------------------------------------------- */

#define SAY(disks, id, field, WHAT, message)                                                       \
    do {                                                                                           \
        Drover__Command command_ = DROVER__COMMAND__INIT;                                          \
        (message)->disk_id = (id);                                                                 \
        (message)->host_id = (disks)->context->self.host_id;                                       \
        (message)->incarnation = (char *)(uintptr_t)(disks)->context->self.incarnation;            \
        command_.what_case = DROVER__COMMAND__WHAT_##WHAT;                                         \
        command_.field = (message);                                                                \
        sent = send_word(disks, id, &command_);                                                    \
    } while (0)

static void say(struct agent_disks *disks, struct entry *entry, const struct disk_word *word,
                const struct disk_seen *seen, uint64_t now_ms)
{
    Drover__DiskVerified verified = DROVER__DISK_VERIFIED__INIT;
    Drover__DiskMade made = DROVER__DISK_MADE__INIT;
    Drover__DiskReady ready = DROVER__DISK_READY__INIT;
    Drover__DiskGone gone = DROVER__DISK_GONE__INIT;
    Drover__DiskCurrent current = DROVER__DISK_CURRENT__INIT;
    Drover__DiskBehind behind = DROVER__DISK_BEHIND__INIT;
    bool sent = false;
    if (entry->wording || now_ms < entry->word_again_ms) {
        disks->wake_ms = entry->wording || (disks->wake_ms != 0 && disks->wake_ms < entry->word_again_ms)
                             ? disks->wake_ms
                             : entry->word_again_ms;
        return;
    }
    switch (word->kind) {
    case DISK_WORD_NONE:
        return;
    case DISK_WORD_MADE:
        made.changed_index = word->changed_index;
        SAY(disks, entry->disk_id, disk_made, DISK_MADE, &made);
        break;
    case DISK_WORD_READY:
        ready.changed_index = word->changed_index;
        entry->ready_ms = now_ms;
        ready.inconsistent = word->inconsistent;
        SAY(disks, entry->disk_id, disk_ready, DISK_READY, &ready);
        break;
    case DISK_WORD_GONE:
        gone.changed_index = cluster_state_view(disks->context->state)->level >= 3 ? word->changed_index : 0;
        SAY(disks, entry->disk_id, disk_gone, DISK_GONE, &gone);
        break;
    case DISK_WORD_CURRENT:
        current.copy_host_id = word->copy_host_id;
        current.changed_index = word->changed_index;
        SAY(disks, entry->disk_id, disk_current, DISK_CURRENT, &current);
        break;
    case DISK_WORD_BEHIND:
        behind.copy_host_id = word->copy_host_id;
        behind.detached = word->detached;
        behind.why = (char *)(uintptr_t)word->why; /* only packed from */
        SAY(disks, entry->disk_id, disk_behind, DISK_BEHIND, &behind);
        break;
    case DISK_WORD_COMPARED:
        verified.verify_index = seen->compare_index;
        verified.differs_bytes = seen->behind_bytes;
        SAY(disks, entry->disk_id, disk_verified, DISK_VERIFIED, &verified);
        break;
    }
    entry->wording = sent;
}

/* DRBD has mended the copy by itself, which tells nobody that a device begins to fail. */
static void say_unreadable(struct agent_disks *disks, struct entry *entry, const struct disk_seen *seen,
                           uint64_t now_ms)
{
    Drover__DiskUnreadable unreadable = DROVER__DISK_UNREADABLE__INIT;
    bool sent = false;
    if (seen->unreadable == entry->unreadable || entry->wording || now_ms < entry->word_again_ms ||
        cluster_state_view(disks->context->state)->level < 2) {
        return;
    }
    entry->told = seen->unreadable;
    unreadable.device = (char *)(uintptr_t)seen->unreadable_device; /* only packed from */
    SAY(disks, entry->disk_id, disk_unreadable, DISK_UNREADABLE, &unreadable);
    entry->wording = sent;
}

/*
 * A write to a shared chunk that has a bad sector fails in the pool, and waits in the lowest layer. DRBD never learns of it, so only
 * a scan finds that sector.
 */
static void start_repair(struct agent_disks *disks, struct entry *entry, const Drover__DiskRecord *disk,
                         const struct disk_seen *seen, uint64_t now_ms)
{
    const Drover__DiskCopy *other = disk_copy_other(disk, disks->context->self.host_id);
    bool detached = seen->unreadable != entry->searched;
    bool resync_fails = seen->failing && disk_copy(disk, disks->context->self.host_id)->half_filled;
    bool aborted = entry->resync_fails && !resync_fails;
    bool scans = entry->failing_ms != 0 && now_ms >= entry->failing_ms + FAILS_MS && now_ms >= entry->scan_ms;
    if (other == NULL || !disk_copy_usable(disk, other->host_id)) {
        entry->told = entry->unreadable = seen->unreadable; /* no event may call it repaired */
    }
    if (detached) {
        entry->failed = DISK_ORDER_ATTACH;
        entry->order_again_ms = now_ms + REATTACH_MS;
    }
    entry->resync_fails = resync_fails;
    entry->resync_ms = aborted ? now_ms + RESYNC_AGAIN_MS : entry->resync_ms;
    wake_at(disks, now_ms < entry->resync_ms ? entry->resync_ms : 0);
    entry->searched = seen->unreadable;
    entry->scan_ms = scans ? now_ms + SCAN_AGAIN_MS : entry->failing_ms != 0 ? entry->scan_ms : 0;
    if ((detached || aborted || scans) && disks->on_error != NULL) {
        disks->on_error(disks->error_owner, disk->disk_id, scans);
    }
}

static size_t count_caches(const struct agent_disks *disks, const struct part *part)
{
    const Drover__ClusterState *record = cluster_state_view(disks->context->state);
    size_t count = 0;
    for (size_t i = 0; i < disks->entry_count; i++) {
        const Drover__DiskRecord *disk = disk_find(record, disks->entries[i].disk_id);
        count += disk != NULL && disk->pool_id == part->pool_id && write_cache_may_be_dirty(record, disk);
    }
    return count;
}

/* How full the pool is, and which disks may grow no more. */
static size_t look_at_space(struct agent_disks *disks, struct part *part, const struct disk_pool *pool, uint64_t now_ms,
                            uint64_t ret_held_ids[HELD_MAX])
{
    bool looked = pool->looks != part->space_looks;
    size_t count = 0, entry_count = count_entries(disks, part);
    if (entry_count == 0) {
        part->space = (struct pool_memory){0}; /* nobody looks at a pool without disks */
    }
    if (looked) {
        const struct pool_seen seen = {pool->size_bytes, pool->used_bytes, pool->metadata_permille, pool->chunk_bytes,
                                       count_caches(disks, part)};
        part->space_looks = pool->looks;
        pool_plan_look(&part->space, &seen, entry_count, now_ms);
    }
    for (size_t i = 0; i < disks->entry_count; i++) {
        struct entry *entry = &disks->entries[i];
        if (entry->pool_id != part->pool_id) {
            continue;
        }
        if (looked) {
            pool_plan_disk(&part->space, &entry->space);
        }
        if (entry->space.held && count < HELD_MAX) {
            ret_held_ids[count++] = entry->disk_id;
        }
    }
    return count;
}

/* `storage` has room for HELD_MAX replicas. */
static void describe_space(struct agent_disks *disks, const struct part *part, const struct disk_pool *pool, Drover__HostStorage *storage)
{
    const Drover__ClusterState *record = cluster_state_view(disks->context->state);
    uint64_t host_id = disks->context->self.host_id;
    bool keeps = part->pool_id == POOL_BUILTIN_ID && standby_host_keeps(record, host_id);
    if (record->level < REPLICA_MOVE_GUARD_LEVEL || (count_entries(disks, part) == 0 && !keeps)) {
        return; /* nobody looks at a pool without disks, so its figure may be old */
    }
    for (size_t i = 0; i < disks->entry_count && storage->n_replicas < HELD_MAX; i++) {
        struct entry *entry = &disks->entries[i];
        if (entry->pool_id != part->pool_id) {
            continue;
        }
        drover__replica_space__init(&entry->reported);
        entry->reported.disk_id = entry->disk_id;
        entry->reported.data_bytes = entry->space.used_bytes;
        storage->replicas[storage->n_replicas++] = &entry->reported;
    }
    storage->used_bytes = pool->used_bytes;
    space_report_estimate(record, host_id, storage);
}

/* "/dev/sdb /dev/sdc", cut in place. */
static size_t devices_cut(char *text, char *ret_devices[LIMIT_POOL_DEVICES])
{
    size_t count = 0;
    for (char *at = strsep(&text, " "); at != NULL && count < LIMIT_POOL_DEVICES; at = strsep(&text, " ")) {
        if (at[0] != '\0') {
            ret_devices[count++] = at;
        }
    }
    return count;
}

static bool devices_same(const Drover__HostStorage *one, const Drover__HostStorage *other)
{
    bool same = one->n_devices == other->n_devices;
    for (size_t i = 0; same && i < one->n_devices; i++) {
        same = strcmp(one->devices[i], other->devices[i]) == 0;
    }
    return same;
}

static bool is_told(const Drover__HostStorage *known, const Drover__HostStorage *storage)
{
    bool same = known != NULL && known->pool_id == storage->pool_id && known->n_pools == storage->n_pools;
    for (size_t i = 0; same && i < storage->n_pools; i++) {
        same = is_told(known->pools[i], storage->pools[i]);
    }
    return same && known->pool_bytes == storage->pool_bytes && !space_report_is_due(known, storage) &&
           strcmp(known->address, storage->address) == 0 && strcmp(known->problem, storage->problem) == 0 &&
           known->problem_code == storage->problem_code && devices_same(known, storage) &&
           known->sync_write_us == storage->sync_write_us &&
           known->encrypted == storage->encrypted && known->locked == storage->locked &&
           known->filled_percent == storage->filled_percent && known->filled_metadata == storage->filled_metadata &&
           known->full_in_days == storage->full_in_days && known->n_held_disk_ids == storage->n_held_disk_ids &&
           (storage->n_held_disk_ids == 0 ||
            memcmp(known->held_disk_ids, storage->held_disk_ids, storage->n_held_disk_ids * sizeof(uint64_t)) == 0);
}

static bool is_since(uint64_t since_ms, uint64_t now_ms, uint32_t for_ms)
{
    return since_ms != 0 && now_ms >= since_ms + for_ms;
}

static bool is_long(uint64_t since_ms, uint64_t now_ms)
{
    return is_since(since_ms, now_ms, LOST_MS);
}

/* The kernel tries the devices again and again, so one that is only away for a moment comes back by itself. */
static bool is_lost(const struct agent_disks *disks, const struct part *part, uint64_t now_ms)
{
    bool lost = false;
    for (size_t i = 0; i < disks->entry_count && !lost; i++) {
        lost = disks->entries[i].pool_id == part->pool_id &&
               (is_long(disks->entries[i].failing_ms, now_ms) || disks->entries[i].stalled);
    }
    return lost;
}

size_t agent_disks_stranded(const struct agent_disks *disks, uint64_t now_ms, uint64_t *ret_vm_ids, size_t size)
{
    const Drover__ClusterState *view = cluster_state_view(disks->context->state);
    uint32_t patience_ms = view->level >= 2 ? YIELD_MS : LOST_MS;
    uint32_t timeout_ms = view->level >= 3 ? disks->context->config->storage_timeout_s * 1000u : 0;
    size_t count = 0;
    for (size_t i = 0; i < disks->entry_count && count < size; i++) {
        const struct entry *entry = &disks->entries[i];
        bool outlives_its_end = is_since(entry->stuck_ms, now_ms, LOST_MS + YIELD_MS) && is_since(entry->peer_ms, now_ms, YIELD_MS);
        bool stranded = is_since(entry->stranded_ms, now_ms, patience_ms) ||
                        outlives_its_end ||
                        (timeout_ms != 0 && is_since(entry->stalled_ms, now_ms, timeout_ms - STALL_MS));
        const Drover__DiskRecord *disk = stranded ? disk_find(view, entry->disk_id) : NULL;
        if (disk != NULL) {
            ret_vm_ids[count++] = disk->vm_id;
        }
    }
    return count;
}

static bool is_entry_lost(const struct entry *entry, uint64_t now_ms)
{
    return is_long(entry->lost_ms, now_ms);
}

static bool is_entry_hanging(const struct entry *entry, uint64_t now_ms)
{
    return is_long(entry->stuck_ms, now_ms);
}

static bool is_entry_stuck(const struct entry *entry, uint64_t now_ms)
{
    return is_entry_hanging(entry, now_ms) && entry->peer_ms != 0;
}

static bool is_entry_standing(const struct entry *entry, uint64_t now_ms)
{
    return is_since(entry->standing_ms, now_ms, STANDING_MS) || is_since(entry->fails_ms, now_ms, LOST_MS) ||
           entry->stalled_ms != 0 || is_entry_hanging(entry, now_ms);
}

/* Whether that holds for one of the VM's disks. */
static bool any_disk(const struct agent_disks *disks, const Drover__VmRecord *vm, uint64_t now_ms,
                     bool (*holds)(const struct entry *entry, uint64_t now_ms))
{
    const struct entry *entry = vm->spec->vars_disk_id != 0 ? entry_find(disks, vm->spec->vars_disk_id) : NULL;
    bool found = entry != NULL && holds(entry, now_ms);
    for (size_t i = 0; i < vm->spec->n_disks && !found; i++) {
        entry = vm->spec->disks[i]->disk_id != 0 ? entry_find(disks, vm->spec->disks[i]->disk_id) : NULL;
        found = entry != NULL && holds(entry, now_ms);
    }
    return found;
}

bool agent_disks_lost(const struct agent_disks *disks, const Drover__VmRecord *vm, uint64_t now_ms)
{
    return any_disk(disks, vm, now_ms, is_entry_lost);
}

bool agent_disks_hang(const struct agent_disks *disks, const Drover__VmRecord *vm, uint64_t now_ms)
{
    return any_disk(disks, vm, now_ms, is_entry_hanging);
}

bool agent_disks_stuck(const struct agent_disks *disks, const Drover__VmRecord *vm, uint64_t now_ms)
{
    return any_disk(disks, vm, now_ms, is_entry_stuck);
}

bool agent_disks_stand(const struct agent_disks *disks, const Drover__VmRecord *vm, uint64_t now_ms)
{
    return any_disk(disks, vm, now_ms, is_entry_standing);
}

/* Neither a device nor a file: the first disk makes one. */
static bool has_no_device(const struct part *part)
{
    struct disk_pool pool = {0};
    disk_engine_pool(part->engine, &pool);
    return disk_engine_ready(part->engine) && (pool.devices == NULL || pool.devices[0] == '\0');
}

static const char *tell_lost(const struct disk_pool *pool, const char *option, char ret_text[DEVICES_SIZE])
{
    bool known = pool->dead != NULL && pool->dead[0] != '\0';
    (void)snprintf(ret_text, DEVICES_SIZE,
                   "%s%s (see dmesg there). Replace %s, and add the new device (drover storage add%s)",
                   known ? pool->dead : "its storage devices return errors or are not responding",
                   known ? " returns errors or is not responding" : "", known ? "it" : "them", option);
    return ret_text;
}

static const char *tell_locked(const Drover__HostRecord *host, char ret_text[DEVICES_SIZE])
{
    (void)snprintf(ret_text, DEVICES_SIZE, "it is locked after a reboot and needs its key: drover storage unlock %s",
                   host != NULL ? host->name : "HOST");
    return ret_text;
}

static Drover__ProblemCode code_of(const struct disk_pool *pool)
{
    return pool->checking ? PROBLEM(POOL_CHECKING) : pool->device_missing ? PROBLEM(DEVICE_MISSING) : PROBLEM(OTHER);
}

/* Why this host can store no disks; "": it can. */
static const char *find_problem(struct agent_disks *disks, const struct part *part, const struct disk_pool *pool, uint64_t now_ms,
                                char buffer[DEVICES_SIZE], Drover__ProblemCode *ret_code)
{
    const struct member_context *context = disks->context;
    const struct pool_phrases phrases = pool_phrases(cluster_state_view(context->state), part->pool_id);
    if (part->engine == NULL) {
        *ret_code = PROBLEM(DISKS_DISABLED);
        return "its droverd.conf says no-disks";
    }
    *ret_code = PROBLEM(OTHER);
    if (pool->locked) {
        return tell_locked(cluster_state_host(context->state, context->self.host_id), buffer);
    }
    if (disks->address_problem[0] != '\0') {
        return disks->address_problem;
    }
    if (is_lost(disks, part, now_ms)) {
        return tell_lost(pool, phrases.option, buffer);
    }
    if (pool->problem[0] != '\0') {
        *ret_code = code_of(pool);
        return pool->problem;
    }
    if (has_no_device(part) && disk_loss_any(context->state, context->self.host_id, part->pool_id)) {
        *ret_code = PROBLEM(DEVICE_MISSING);
        if (part->pool_id != POOL_BUILTIN_ID) {
            (void)snprintf(buffer, DEVICES_SIZE, "its storage device is missing: bring it back, or add a new device "
                           "(drover storage add HOST DEVICE%s)", phrases.option);
            return buffer;
        }
        return "its storage device is missing: bring it back, add a new device (drover storage add), "
               "or store disks in a file (drover storage remove HOST " DISK_POOL_MISSING ")";
    }
    *ret_code = PROBLEM(UNSPECIFIED);
    return "";
}

/* What a part's HostStorage points to. */
struct part_report {
    Drover__HostStorage storage;
    char names[DEVICES_SIZE], *devices[LIMIT_POOL_DEVICES], lost[DEVICES_SIZE];
    uint64_t held_ids[HELD_MAX];
    Drover__ReplicaSpace *replicas[HELD_MAX];
};

static void describe_part(struct agent_disks *disks, struct part *part, uint64_t now_ms, struct part_report *report)
{
    const struct member_context *context = disks->context;
    const Drover__HostRecord *host = cluster_state_host(context->state, context->self.host_id);
    struct disk_pool pool = {.problem = ""};
    if (part->engine != NULL) {
        disk_engine_pool(part->engine, &pool);
    }
    (void)snprintf(report->names, sizeof(report->names), "%s", pool.devices != NULL ? pool.devices : "");
    Drover__ProblemCode code;
    const char *problem = find_problem(disks, part, &pool, now_ms, report->lost, &code);
    Drover__HostStorage storage = DROVER__HOST_STORAGE__INIT;
    storage.address = disks->address;
    storage.pool_bytes = problem[0] == '\0' ? pool.size_bytes : 0;
    storage.devices = report->devices;
    storage.n_devices = devices_cut(report->names, report->devices);
    storage.problem = (char *)(uintptr_t)problem;
    storage.problem_code = problem_code_at(cluster_state_view(context->state)->level, code);
    storage.pool_id = part->pool_id;
    storage.n_held_disk_ids = look_at_space(disks, part, &pool, now_ms, report->held_ids);
    storage.held_disk_ids = report->held_ids;
    storage.replicas = report->replicas;
    describe_space(disks, part, &pool, &storage);
    storage.filled_percent = part->space.filled_percent;
    storage.filled_metadata = part->space.filled_metadata;
    storage.full_in_days = cluster_state_view(context->state)->level >= 2 ? pool_plan_soon(pool.full_in_days) : 0;
    const Drover__HostStorage *known = pool_on_host(host, part->pool_id);
    storage.encrypted = cluster_state_view(context->state)->level >= 2 && pool.encrypted;
    storage.locked = cluster_state_view(context->state)->level >= 2 && pool.locked;
    if (cluster_state_view(context->state)->level >= 4) {
        uint32_t known_us = known != NULL ? known->sync_write_us : 0;
        storage.sync_write_us = pool_plan_write_time(known_us, pool.sync_write_us, known != NULL && devices_same(known, &storage));
    }
    if (known != NULL && pool.locked) { /* nothing of it can be seen */
        storage.encrypted = known->encrypted;
        storage.devices = known->devices;
        storage.n_devices = known->n_devices;
    }
    if (known != NULL && count_entries(disks, part) > 0 && part->space_looks == 0) { /* as the last run has left it */
        storage.filled_percent = known->filled_percent;
        storage.filled_metadata = known->filled_metadata;
        storage.full_in_days = known->full_in_days;
        storage.n_held_disk_ids = known->n_held_disk_ids;
        storage.held_disk_ids = known->held_disk_ids;
        storage.used_bytes = known->used_bytes;
        storage.n_replicas = known->n_replicas;
        storage.replicas = known->replicas;
    }
    report->storage = known != NULL && !is_scanned(part) ? *known : storage;
}

/* What this host can keep disks on, where the record has something else. True: it has not. */
static bool say_storage(struct agent_disks *disks, uint64_t now_ms)
{
    const struct member_context *context = disks->context;
    const Drover__HostRecord *host = cluster_state_host(context->state, context->self.host_id);
    const Drover__HostStorage *known = pool_on_host(host, POOL_BUILTIN_ID);
    struct part_report reports[POOLS_REPLICATED_MAX];
    Drover__HostStorage *named[POOLS_REPLICATED_MAX];
    describe_part(disks, &disks->parts[0], now_ms, &reports[0]);
    Drover__HostStorage storage = reports[0].storage;
    storage.pools = named;
    storage.n_pools = 0;
    for (size_t i = 1; i < disks->part_count; i++) {
        describe_part(disks, &disks->parts[i], now_ms, &reports[i]);
        if (reports[i].storage.n_devices > 0 || count_entries(disks, &disks->parts[i]) > 0) {
            named[storage.n_pools++] = &reports[i].storage;
        }
    }
    if (host == NULL || cluster_state_view(context->state)->level < 1 || disks->storage_wording || disks->resolving != NULL ||
        now_ms < disks->storage_again_ms ||
        strcmp(host->incarnation, context->self.incarnation) != 0 || is_told(known, &storage)) {
        return is_told(known, &storage);
    }
    Drover__HostStorageSet set = DROVER__HOST_STORAGE_SET__INIT;
    set.host_id = context->self.host_id;
    set.incarnation = (char *)(uintptr_t)context->self.incarnation;
    set.storage = &storage;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_HOST_STORAGE_SET;
    command.host_storage_set = &set;
    disks->storage_wording = send_word(disks, 0, &command);
    return false;
}

/* ---- the pool ---------------------------------------------------------------------- */

static void on_pool_changed(void *owner, int error, const char *text)
{
    struct agent_disks *disks = owner;
    disks->change.ended = true;
    disks->change.until_ms = clock_now_ms() + TOLD_MS;
    const Drover__HostRecord *host = cluster_state_host(disks->context->state, disks->context->self.host_id);
    if (error != 0 && disks->change.by_key && host != NULL) { /* one command asks many hosts */
        (void)error_set(&disks->change.result, error, "%s: %s", host->name, text);
    } else {
        (void)error_set(&disks->change.result, error, "%s", text);
    }
    on_changed(disks);
}

static void end_pool_change(struct agent_disks *disks, bool told, uint64_t now_ms)
{
    const struct pool_change change = disks->change;
    if (!change.ended) {
        return;
    }
    if (told || change.result.code != 0 || now_ms >= change.until_ms) {
        disks->change = (struct pool_change){0};
        change.done(change.owner, change.result.code, change.result.text);
    } else {
        wake_at(disks, change.until_ms);
    }
}

/* Before `device` is taken out, or one is added (""). */
static int may_give_up(const struct agent_disks *disks, const struct part *part, const char *device, struct error *err)
{
    const struct member_context *context = disks->context;
    bool missing = strcmp(device, DISK_POOL_MISSING) == 0;
    if (missing && has_no_device(part) && !disk_loss_any(context->state, context->self.host_id, part->pool_id)) {
        return error_set(err, DROVER_EWRONGSTATE, "no storage device of this host is missing");
    }
    /* What an open pool loses with a device is known where it is looked at. */
    return (missing && !part->has_pool) || (device[0] == '\0' && has_no_device(part))
               ? disk_loss_allowed(context->state, context->self.host_id, part->pool_id, err)
               : 0;
}

/* What may be lost with a device is known only where it is looked at. The list borrows from the state. */
static struct disk_here *list_here(const struct agent_disks *disks, const struct part *part, size_t *ret_count)
{
    const struct cluster_state *state = disks->context->state;
    const Drover__ClusterState *view = cluster_state_view(state);
    uint64_t own_id = disks->context->self.host_id;
    struct disk_here *here = calloc(view->n_disks + 1, sizeof(*here));
    size_t count = 0;
    for (size_t i = 0; here != NULL && i < view->n_disks; i++) {
        const Drover__DiskRecord *disk = view->disks[i];
        struct error needed = {0};
        if (disk->pool_id == part->pool_id && disk_copy(disk, own_id) != NULL) {
            (void)disk_loss_check(state, disk, own_id, &needed);
            here[count] = (struct disk_here){.uid = disk->uid, .name = disk->name};
            memcpy(here[count++].only, needed.text, sizeof(needed.text));
        }
    }
    *ret_count = count;
    return here;
}

int agent_disks_change_pool(struct agent_disks *disks, const struct agent_disks_change *change, disk_engine_done done,
                            void *owner, struct error *err)
{
    struct disk_pool pool;
    if (disks->engine == NULL) {
        return error_set(
            err, DROVER_EWRONGSTATE,
            "disk storage is disabled on this host: remove no-disks from its droverd.conf, and restart droverd");
    }
    if (change->key != NULL && !change->unlock && cluster_state_view(disks->context->state)->level < 2) {
        return error_set(err, DROVER_EWRONGSTATE,
                         "storage encryption requires this release on all hosts: complete the cluster update first");
    }
    if (change->recreate && cluster_state_view(disks->context->state)->level < 4) {
        return error_set(err, DROVER_EWRONGSTATE,
                         "recreating a pool requires this release on all hosts: complete the cluster update first");
    }
    follow_pools(disks);
    const struct part *part = &disks->parts[part_position(disks, change->pool_id)];
    if (part == &disks->parts[disks->part_count]) {
        return error_set(err, -EBUSY, "the host has not scanned that pool yet: try again");
    }
    disk_engine_pool(part->engine, &pool);
    if (change->count > 0 && !pool.locked && may_give_up(disks, part, change->remove ? change->devices[0] : "", err) != 0) {
        return err->code;
    }
    if (!change->unlock && !disk_engine_ready(part->engine) && pool.problem[0] != '\0') {
        return error_set(err, DROVER_EWRONGSTATE, "cannot change the host's storage now: %s", pool.problem);
    }
    struct disk_engine_change order = {.devices = change->devices, .count = change->count, .key = change->key};
    struct disk_here *here = list_here(disks, part, &order.here_count);
    order.here = here;
    int rv = here == NULL                 ? -ENOMEM
             : disks->change.done != NULL ? -EBUSY
             : change->unlock             ? disk_engine_pool_unlock(part->engine, &order, on_pool_changed, disks)
             : change->key != NULL        ? disk_engine_pool_encrypt(part->engine, &order, on_pool_changed, disks)
             : change->recreate           ? disk_engine_pool_recreate(part->engine, &order, on_pool_changed, disks)
             : change->remove             ? disk_engine_pool_remove(part->engine, &order, on_pool_changed, disks)
                                          : disk_engine_pool_add(part->engine, &order, on_pool_changed, disks);
    free(here);
    if (rv != 0) {
        return error_set(err, rv, "cannot change the host's storage now: %s",
                         rv == -EBUSY ? "another change is still running; see 'drover storage show'" : err_text(rv));
    }
    disks->change = (struct pool_change){.done = done, .owner = owner, .by_key = change->key != NULL};
    return 0;
}

int agent_disks_has_key(const struct agent_disks *disks, bool *ret_has)
{
    struct disk_pool pool = {0};
    if (disks->engine != NULL) {
        disk_engine_pool(disks->engine, &pool);
        if (!disk_engine_ready(disks->engine) && pool.problem[0] == '\0') {
            return -EBUSY;
        }
    }
    *ret_has = pool.has_key;
    return 0;
}

/* ---- orders ------------------------------------------------------------------------ */

/* How the last order went. */
static void order_ended(struct agent_disks *disks, struct entry *entry,
                        const Drover__DiskRecord *disk, const struct disk_seen *seen, uint64_t now_ms)
{
    entry->ordered = false;
    if (seen->last_error == 0) {
        entry->failures = 0;
        entry->text[0] = '\0';
        return;
    }
    unsigned doublings = entry->failures < BACKOFF_DOUBLINGS ? entry->failures : BACKOFF_DOUBLINGS;
    entry->failures = entry->failed == seen->last_order ? entry->failures + 1 : 1;
    entry->failed = seen->last_order;
    entry->order_again_ms = now_ms + ((uint64_t)disks->context->timing.retry_ms << doublings) / 4;
    const char *text = seen->last_text != NULL ? seen->last_text : err_text(seen->last_error);
    if (strcmp(entry->text, text) != 0) {
        (void)snprintf(entry->text, sizeof(entry->text), "%s", text);
        log_warn(disks->context->log, "disk=%s: %s", disk->name, text);
    }
}

/* A command that is repeated, such as a connection attempt, is logged once a minute. */
static void log_order(const struct agent_disks *disks, struct entry *entry, const struct disk_order *order,
                      uint64_t now_ms)
{
    static const char *const names[] = {
        [DISK_ORDER_MAKE] = "create",     [DISK_ORDER_ATTACH] = "attach",
        [DISK_ORDER_CONNECT] = "connect", [DISK_ORDER_DISCONNECT] = "disconnect",
        [DISK_ORDER_FIRST] = "init",      [DISK_ORDER_PROMOTE] = "promote",
        [DISK_ORDER_FLUSH] = "flush",     [DISK_ORDER_RESUME] = "resume",
        [DISK_ORDER_DEMOTE] = "demote",   [DISK_ORDER_DETACH] = "detach",
        [DISK_ORDER_GROW] = "grow",       [DISK_ORDER_REMOVE] = "remove",
        [DISK_ORDER_GIVE_UP] = "give-up", [DISK_ORDER_COMPARE] = "verify",
    };
    const char *name = order->kind < sizeof(names) / sizeof(names[0]) ? names[order->kind] : NULL;
    unsigned logged = (unsigned)order->kind << 2 | (unsigned)order->alone << 1 | (unsigned)order->two_writers;
    if (logged != entry->logged_order || now_ms >= entry->logged_ms + LOG_AGAIN_MS) {
        entry->logged_order = logged;
        entry->logged_ms = now_ms;
        log_info(disks->context->log, "replica command disk=%s command=%s%s%s", order->name,
                 name != NULL ? name : "other", order->alone ? " without_peer=yes" : "",
                 order->two_writers ? " dual_primary=yes" : "");
    }
}

static void give_order(struct agent_disks *disks, const struct part *part, struct entry *entry, const struct disk_order *order,
                       uint64_t now_ms)
{
    if (order->kind == DISK_ORDER_NONE) {
        return;
    }
    if (order->kind == entry->failed && now_ms < entry->order_again_ms) {
        wake_at(disks, entry->order_again_ms);
        return;
    }
    /* A call with DISK_PAIR_NONE only turns an intruder away, and carries no data. */
    if (order->kind == DISK_ORDER_CONNECT && order->pair_index != DISK_PAIR_NONE && disks->may_connect != NULL &&
        !disks->may_connect(disks->guard_owner, order->own_address, order->peer_address)) {
        wake_at(disks, now_ms + GUARD_LOOK_MS);
        return;
    }
    log_order(disks, entry, order, now_ms);
    CLEANUP(buffer_done) struct buffer secret = {0};
    struct disk_order open = *order;
    int rv = order->secret == NULL ? 0 : secret_open(disks->context->secrets, "disk", order->secret, strlen(order->secret), &secret);
    open.secret = order->secret == NULL ? NULL : (const char *)secret.data;
    rv = rv != 0 ? rv : disk_engine_order(part->engine, &open); /* copies it */
    entry->ordered = rv == 0;
    if (rv != 0) {
        wake_at(disks, now_ms + disks->context->timing.retry_ms);
    }
}

/* NULL: short of memory; it is looked at again soon. */
static struct entry *entry_get(struct agent_disks *disks, const Drover__DiskRecord *disk)
{
    uint64_t disk_id = disk->disk_id;
    struct entry *entry = entry_find(disks, disk_id);
    if (entry != NULL) {
        return entry;
    }
    if (disks->entry_count == disks->entry_capacity) {
        size_t capacity = disks->entry_capacity == 0 ? 16 : 2 * disks->entry_capacity;
        struct entry *entries = realloc(disks->entries, capacity * sizeof(*entries));
        if (entries == NULL) {
            return NULL;
        }
        disks->entries = entries;
        disks->entry_capacity = capacity;
    }
    size_t position = entry_position(disks, disk_id);
    entry = &disks->entries[position];
    memmove(entry + 1, entry, (disks->entry_count - position) * sizeof(*entry));
    *entry = (struct entry){.disk_id = disk_id, .pool_id = disk->pool_id};
    disks->entry_count++;
    return entry;
}

/* Disks that have no copy here any more. */
static void drop_unmet(struct agent_disks *disks)
{
    size_t kept = 0;
    for (size_t i = 0; i < disks->entry_count; i++) {
        if (disks->entries[i].met) {
            disks->entries[kept++] = disks->entries[i];
        }
    }
    disks->entry_count = kept;
}

/* Whether one more copy may be filled here. */
static bool has_turn(const struct agent_disks *disks, uint64_t now_ms)
{
    unsigned count = 0;
    for (size_t i = 0; i < disks->entry_count; i++) {
        const struct entry *entry = &disks->entries[i];
        count += entry->fills_ms != 0 && (entry->is_filled || now_ms < entry->fills_ms + FILLS_MS);
    }
    return count < FILLED_AT_ONCE;
}

static void since(uint64_t *at_ms, bool holds, uint64_t now_ms)
{
    *at_ms = !holds ? 0 : *at_ms != 0 ? *at_ms : now_ms;
}

/* Each disk's copies are compared once a month, one disk after the other: else the cluster refuses. */
static void ask_comparison(struct agent_disks *disks, struct entry *entry, const Drover__DiskRecord *disk)
{
    const Drover__ClusterState *view = cluster_state_view(disks->context->state);
    uint64_t now_unix_ms = agent_time_ms(disks->context->time);
    uint64_t last_ms = disk->verified_unix_ms != 0 ? disk->verified_unix_ms : disk->created_unix_ms;
    unsigned current = 0;
    for (size_t i = 0; i < disk->n_copies; i++) {
        current += disk->copies[i]->state == DROVER__COPY_STATE__COPY_STATE_CURRENT;
    }
    bool due =
        disk->bin_id == 0 && disk->verify_index == 0 && current == 2 &&
        !backup_is_since(last_ms, now_unix_ms > COMPARE_EACH_MS ? now_unix_ms - COMPARE_EACH_MS : 0, now_unix_ms);
    for (size_t i = 0; due && i < view->n_disks; i++) {
        due = view->disks[i]->verify_index == 0;
    }
    if (!due || entry->wording || clock_now_ms() < entry->word_again_ms) {
        return;
    }
    Drover__DiskVerify verify = DROVER__DISK_VERIFY__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    verify.disk_id = disk->disk_id;
    verify.gently = true;
    command.what_case = DROVER__COMMAND__WHAT_DISK_VERIFY;
    command.disk_verify = &verify;
    entry->wording = send_word(disks, disk->disk_id, &command);
}

/* Asked only for a copy that is behind: hosts that have nothing to say to each other have no connection. */
static bool is_apart(struct agent_disks *disks, const Drover__DiskRecord *disk, uint64_t now_ms)
{
    uint64_t own_id = disks->context->self.host_id;
    const Drover__DiskCopy *own = disk_copy(disk, own_id), *other = disk_copy_other(disk, own_id);
    if (own->state != DROVER__COPY_STATE__COPY_STATE_BEHIND || other == NULL ||
        agent_peers_connected(disks->peers, other->host_id)) {
        return false;
    }
    agent_peers_touch(disks->peers, other->host_id);
    wake_at(disks, now_ms + APART_LOOK_MS);
    return true;
}

static bool is_barred(struct agent_disks *disks, const Drover__DiskRecord *disk, uint64_t now_ms)
{
    const Drover__DiskCopy *other = disk_copy_other(disk, disks->context->self.host_id);
    const Drover__HostRecord *peer = other != NULL ? cluster_state_host(disks->context->state, other->host_id) : NULL;
    if (peer == NULL || peer->storage == NULL || disks->may_connect == NULL ||
        disks->may_connect(disks->guard_owner, disks->address, peer->storage->address)) {
        return false;
    }
    wake_at(disks, now_ms + GUARD_LOOK_MS);
    return true;
}

/*
 * Both the disk and a device below the pool must stall. The replica is not given up as after an error: DRBD would release the
 * guest's memory to a read that may still complete.
 */
static bool look_at_stall(const struct part *part, struct entry *entry, const Drover__DiskRecord *disk, uint64_t now_ms)
{
    if (!part->pool_stalls) {
        entry->io = (struct io_stall){0};
    }
    entry->stalled = part->pool_stalls && io_stall_disk(&entry->io, disk->uid, now_ms) >= STALL_MS;
    return entry->stalled;
}

/*
 * DRBD drops the link of a suspended device every 10 s, and resumes until the read fails again. Such a moment is no recovery. An
 * ordinary reconnect also shows `no_data`, but only briefly.
 */
static void look_at_stuck(struct entry *entry, const Drover__DiskRecord *disk, const struct disk_seen *seen, uint64_t host_id,
                          uint64_t now_ms)
{
    entry->stays_stuck = disk_copy(disk, host_id)->given_up && seen->primary &&
                         (entry->stays_stuck || is_since(entry->no_data_ms, now_ms, NO_DATA_MS));
    since(&entry->no_data_ms, seen->no_data, now_ms);
    since(&entry->stuck_ms, entry->stays_stuck || disk_plan_stuck(disk, seen, host_id, entry->stuck_ms != 0), now_ms);
}

static void set_pace(const struct agent_disks *disks, const Drover__DiskRecord *disk, bool primary)
{
    const struct cluster_state *state = disks->context->state;
    bool resyncs = false;
    uint64_t spare_rate = 0;
    for (size_t i = 0; i < disk->n_copies; i++) {
        resyncs |= disk->copies[i]->state == DROVER__COPY_STATE__COPY_STATE_FILLING;
    }
    for (size_t i = 0; resyncs && i < disk->n_copies; i++) {
        uint64_t rate = migration_budget_for_resyncs(state, disk->copies[i]->host_id);
        spare_rate = rate != 0 && (spare_rate == 0 || rate < spare_rate) ? rate : spare_rate;
    }
    const struct resync_pace pace =
        resync_share_pace(cluster_state_view(state), disk, disks->context->self.host_id, spare_rate, primary);
    disk_engine_pace(disks->engine, disk->uid, &pace);
}

static struct disk_seen see(const struct disk_view *view, const Drover__DiskRecord *disk)
{
    struct disk_seen seen = {0};
    (void)disk_engine_seen(view->owner, disk->uid, &seen);
    return seen;
}

static bool is_vm_detached(const struct agent_disks *disks, const Drover__VmSpec *spec)
{
    const Drover__ClusterState *record = cluster_state_view(disks->context->state);
    bool found = false;
    for (size_t i = 0; i <= spec->n_disks && !found; i++) {
        const Drover__DiskRecord *disk = disk_find(record, i < spec->n_disks ? spec->disks[i]->disk_id : spec->vars_disk_id);
        found = disk != NULL && replica_detach_outdates(record, disk, disks->context->self.host_id,
                                                        detach_evidence_find(disks->folder, DETACH_EVIDENCE_STATES, disk->slot));
    }
    return found;
}

/* A replica that is usable here needs no takeover. */
static bool is_untrapped(const struct agent_disks *disks, const Drover__DiskRecord *disk)
{
    return disk != NULL && !disk_copy_usable(disk, disks->context->self.host_id) &&
           !detach_evidence_was_trapped(disks->folder, disk->slot);
}

static bool is_vm_untrapped(const struct agent_disks *disks, const Drover__VmSpec *spec)
{
    const Drover__ClusterState *record = cluster_state_view(disks->context->state);
    bool found = is_untrapped(disks, disk_find(record, spec->vars_disk_id));
    for (size_t i = 0; i < spec->n_disks && !found; i++) {
        found = is_untrapped(disks, disk_find(record, spec->disks[i]->disk_id));
    }
    return found;
}

/* The VM waits for the report of a detach, so that does not wait for a locked or failed pool. */
static void look_without_pool(struct agent_disks *disks, struct entry *entry, const Drover__DiskRecord *disk, bool settled,
                              uint64_t now_ms)
{
    const struct member_context *context = disks->context;
    const struct disk_seen nothing = {.busy = true};
    const struct disk_view view = {.host_id = context->self.host_id,
                                   .incarnation = context->self.incarnation,
                                   .settled = settled,
                                   .detach = detach_evidence_find(disks->folder, DETACH_EVIDENCE_STATES, disk->slot)};
    struct disk_plan plan;
    since(&entry->lost_ms, disk_plan_lost(disk, &nothing, view.host_id), now_ms);
    disk_plan_make(context->state, disk, &nothing, &view, &plan);
    if (plan.word.detached) {
        say(disks, entry, &plan.word, &nothing, now_ms);
    }
}

static void look(struct agent_disks *disks, const struct part *part, struct entry *entry, const Drover__DiskRecord *disk,
                 bool settled, uint64_t now_ms)
{
    const struct member_context *context = disks->context;
    struct disk_seen seen = {0};
    struct disk_plan plan;
    (void)disk_engine_seen(part->engine, disk->uid, &seen);
    if (entry->ordered && !seen.busy) {
        order_ended(disks, entry, disk, &seen, now_ms);
    }
    entry->space.used_bytes = seen.used_bytes;
    since(&entry->lonely_ms, seen.link == DISK_LINK_WAITS, now_ms);
    since(&entry->barred_ms, seen.link != DISK_LINK_CONNECTED && is_barred(disks, disk, now_ms), now_ms);
    since(&entry->made_ms, seen.made, now_ms);
    if (entry->compare_ms != 0 && !seen.comparing) {
        entry->compare_again_ms = now_ms + REST_TIMES * (now_ms - entry->compare_ms);
    }
    since(&entry->compare_ms, seen.comparing, now_ms);
    since(&entry->failing_ms, seen.failing, now_ms);
    struct disk_seen as_failing = seen;
    as_failing.failing = look_at_stall(part, entry, disk, now_ms) || seen.failing;
    since(&entry->stalled_ms, entry->stalled && disk_plan_fails(context->state, disk, &as_failing, context->self.host_id), now_ms);
    since(&entry->lost_ms, disk_plan_lost(disk, &as_failing, context->self.host_id), now_ms);
    since(&entry->standing_ms, seen.suspended, now_ms);
    bool unanswered = seen.suspended && disks->lease_deadline_ms < entry->standing_ms + context->timing.holder_ms;
    disks->awaits_lease |= unanswered;
    if (seen.suspended && now_ms < entry->standing_ms + STANDING_MS) {
        wake_at(disks, entry->standing_ms + STANDING_MS);
    }
    const Drover__VmRecord *vm = cluster_state_vm(context->state, disk->vm_id);
    since(&entry->fails_ms, disk_plan_fails(context->state, disk, &seen, context->self.host_id), now_ms);
    since(&entry->stranded_ms, entry->fails_ms != 0 && vm->migration == NULL, now_ms);
    look_at_stuck(entry, disk, &seen, context->self.host_id, now_ms);
    since(&entry->deviates_ms, disk_plan_deviates(disk, &seen, context->self.host_id), now_ms);
    const Drover__DiskCopy *other = disk_copy_other(disk, context->self.host_id);
    const Drover__HostRecord *peer = other != NULL ? cluster_state_host(context->state, other->host_id) : NULL;
    since(&entry->peer_ms, peer != NULL && peer->state == DROVER__HOST_STATE__HOST_STATE_UP && disk_copy_sound(disk, peer), now_ms);
    if (entry->fails_ms != 0 && now_ms < entry->fails_ms + FAILS_MS) {
        wake_at(disks, entry->fails_ms + FAILS_MS);
    }
    const Drover__DiskCopy *own = disk_copy(disk, context->self.host_id);
    bool filling = own->state == DROVER__COPY_STATE__COPY_STATE_FILLING;
    since(&entry->fills_ms, filling || (entry->fills_ms != 0 && entry->wording), now_ms);
    entry->is_filled = filling && seen.link == DISK_LINK_CONNECTED;
    entry->refusals = filling && !entry->is_filled ? entry->refusals : 0;
    start_repair(disks, entry, disk, &seen, now_ms);
    bool needs_evidence = seen.attached ? !entry->is_clean : replica_detach_is_unrecorded(disk, own->host_id);
    enum replica_detach detach =
        needs_evidence ? detach_evidence_find(disks->folder, DETACH_EVIDENCE_STATES, disk->slot) : REPLICA_DETACH_NONE;
    entry->is_clean = seen.attached && detach == REPLICA_DETACH_NONE;
    const struct disk_view view = {
        .host_id = context->self.host_id,
        .incarnation = context->self.incarnation,
        .settled = settled,
        .now_ms = now_ms,
        .lonely_since_ms = entry->lonely_ms,
        .barred_since_ms = entry->barred_ms,
        .made_since_ms = entry->made_ms,
        .deviates_since_ms = entry->deviates_ms,
        .compare_again_ms = entry->compare_again_ms,
        .ready_index = entry->ready_index,
        .behind_index = entry->behind_index,
        .blocked_index = entry->blocked_index,
        .detach = detach,
        .vm_detached = own->restarted && vm != NULL && is_vm_detached(disks, vm->spec),
        .untrapped = own->restarted && (is_untrapped(disks, disk) || (vm != NULL && is_vm_untrapped(disks, vm->spec))),
        .refusals = entry->refusals,
        .apart = is_apart(disks, disk, now_ms),
        .unanswered = unanswered,
        .no_room = part->space.tight || !part->has_pool, /* a read-only pool ignores a resync's discards */
        .no_turn =
            own->state == DROVER__COPY_STATE__COPY_STATE_BEHIND &&
            ((move_source_is_stalled(disk) && now_ms < entry->ready_ms + SAVE_AGAIN_MS) ||
             now_ms < entry->resync_ms || (entry->fills_ms == 0 && !has_turn(disks, now_ms))),
        .fails = is_since(entry->fails_ms, now_ms, FAILS_MS),
        .has_pool = part->has_pool,
        .relink = entry->lonely_ms != 0 && now_ms >= entry->lonely_ms + RELINK_MS &&
                  now_ms >= entry->linked_ms + RELINK_MS,
        .patience_ms = context->timing.suspect_ms,
        .see = see,
        .owner = part->engine,
    };
    if (view.untrapped && !entry->told_untrapped && replica_takeover_allowed(cluster_state_view(context->state), disk, view.host_id)) {
        entry->told_untrapped = true;
        log_warn(context->log, "disk=%s: a drive error before the reboot could have gone unnoticed, so this replica waits for its peer: "
                 "start that host, or see `drover disk choose-replica`", disk->name);
    }
    set_pace(disks, disk, seen.leads);
    disk_engine_skip_flushes(part->engine, disk->uid,
                             barrier_flush_is_redundant(cluster_state_view(context->state), disk, &seen, view.host_id));
    disk_engine_trap(part->engine, disk->uid, trap_plan_make(cluster_state_view(context->state), disk, &seen, view.host_id));
    disk_plan_make(context->state, disk, &seen, &view, &plan);
    wake_at(disks, plan.wake_ms);
    entry->behind_index = plan.behind_index;
    entry->blocked_index = plan.blocked_index;
    if (plan.clear_detach) {
        detach_evidence_clear(disks->folder, disk->slot);
    }
    if (plan.open_gate) {
        disk_engine_open_gate(part->engine, disk->uid);
    }
    if (plan.unblock) {
        disk_engine_unblock(part->engine, disk->uid);
    }
    entry->ready_index = disk_plan_ready_index(&seen, &view, &plan);
    entry->linked_ms = plan.order.kind == DISK_ORDER_CONNECT ? now_ms : entry->linked_ms;
    if (plan.order.kind == DISK_ORDER_CONNECT && (seen.link == DISK_LINK_REFUSED || plan.order.forget)) {
        entry->refusals = plan.order.forget ? 0 : entry->refusals + 1;
    }
    since(&entry->fills_ms, entry->fills_ms != 0 || plan.word.kind == DISK_WORD_READY, now_ms);
    say(disks, entry, &plan.word, &seen, now_ms);
    say_unreadable(disks, entry, &seen, now_ms);
    give_order(disks, part, entry, &plan.order, now_ms);
    if (settled && plan.word.kind == DISK_WORD_NONE && plan.order.kind == DISK_ORDER_NONE) {
        ask_comparison(disks, entry, disk);
    }
}

/* Nothing that a plan rests on is new, and no time has come. */
static bool is_idle(const struct agent_disks *disks, bool settled, uint64_t now_ms)
{
    return !disks->changed && settled == disks->looked_settled &&
           cluster_state_applied_index(disks->context->state) == disks->looked_index &&
           (disks->wake_ms == 0 || now_ms < disks->wake_ms);
}

/* Nothing is done to a replica before its pool is there. The cluster learns why, and VMs start where other replicas are. */
static void look_at_part(struct agent_disks *disks, struct part *part, bool settled, uint64_t now_ms)
{
    const Drover__ClusterState *view = cluster_state_view(disks->context->state);
    uint64_t own_id = disks->context->self.host_id;
    bool ready = disk_engine_ready(part->engine);
    struct disk_pool pool;
    disk_engine_pool(part->engine, &pool);
    part->has_pool = pool.ready && pool.devices[0] != '\0';
    if (now_ms >= part->io_ms + WAITING_LOOK_MS) {
        const struct pool_word word = pool_word(view, part->pool_id);
        const struct storage_pool storage = pool_open(word.text);
        part->io_ms = now_ms;
        part->pool_stalls = part->has_pool && io_stall_pool(&part->io, &storage, now_ms) > 0;
    }
    wake_at(disks, part->pool_stalls || !ready ? now_ms + WAITING_LOOK_MS : 0);
    for (size_t i = 0; i < view->n_disks; i++) {
        const Drover__DiskRecord *disk = view->disks[i];
        struct entry *entry = disk->pool_id == part->pool_id && disk_copy(disk, own_id) != NULL ? entry_get(disks, disk) : NULL;
        if (entry == NULL) {
            continue;
        }
        entry->met = true;
        if (ready) {
            look(disks, part, entry, disk, settled, now_ms);
        } else {
            look_without_pool(disks, entry, disk, settled, now_ms);
        }
    }
}

void agent_disks_note_leader(struct agent_disks *disks, bool has_leader)
{
    uint64_t now_ms = clock_now_ms();
    since(&disks->leaderless_ms, !has_leader, now_ms);
    if (has_leader) {
        disks->told_gates = false;
    } else if (read_gate_extend() && !disks->told_gates && is_since(disks->leaderless_ms, now_ms, ELECTION_MS)) {
        disks->told_gates = true;
        log_warn(disks->context->log, "a replica has a read error, so its disk's reads wait for a quorum: start or reconnect the other hosts");
    }
}

bool agent_disks_want_lease(const struct agent_disks *disks)
{
    return disks->wants_lease;
}

uint32_t agent_disks_tick(struct agent_disks *disks, bool settled, uint64_t lease_deadline_ms)
{
    uint64_t now_ms = clock_now_ms();
    disks->changed |= disks->awaits_lease && lease_deadline_ms != disks->lease_deadline_ms;
    disks->lease_deadline_ms = lease_deadline_ms;
    disks->wants_lease = false;
    if (!disks->context->active || disks->context->identity->witness) {
        return UINT32_MAX;
    }
    follow_pools(disks);
    if (!agent_disks_scanned(disks)) {
        return UINT32_MAX;
    }
    if (!is_idle(disks, settled, now_ms)) {
        const Drover__ClusterState *view = cluster_state_view(disks->context->state);
        if (disks->engine != NULL && disk_engine_ready(disks->engine)) {
            disk_engine_use_pool(disks->engine, standby_host_keeps(view, disks->context->self.host_id));
        }
        disks->changed = false;
        disks->awaits_lease = false;
        disks->looked_settled = settled;
        disks->looked_index = cluster_state_applied_index(disks->context->state);
        disks->wake_ms = now_ms + POOL_LOOK_MS;
        for (size_t i = 0; i < disks->entry_count; i++) {
            disks->entries[i].met = false;
        }
        for (size_t i = 0; i < disks->part_count && disks->engine != NULL; i++) {
            look_at_part(disks, &disks->parts[i], settled, now_ms);
        }
        if (disks->awaits_lease && settled) { /* repeatedly, because the lost peer may have been the leader */
            if (now_ms >= disks->lease_again_ms) {
                disks->wants_lease = true;
                disks->lease_again_ms = now_ms + disks->context->timing.confirm_retry_ms;
            }
            wake_at(disks, disks->lease_again_ms);
        }
        drop_unmet(disks);
        end_pool_change(disks, say_storage(disks, now_ms), now_ms);
    }
    return disks->changed ? 0
           : disks->wake_ms > now_ms ? (uint32_t)(disks->wake_ms - now_ms)
                                     : 0;
}

/* ---- for others -------------------------------------------------------------------- */

bool agent_disks_closed(const struct agent_disks *disks)
{
    const Drover__ClusterState *record = cluster_state_view(disks->context->state);
    struct disk_pool pool = {0};
    if (disks->engine != NULL) {
        disk_engine_pool(disks->engine, &pool);
    }
    bool closed = disks->engine == NULL || disk_engine_ready(disks->engine) || disk_engine_opening(disks->engine) || pool.locked;
    closed = closed && (disks->part_count == 1 || agent_disks_scanned(disks));
    for (size_t i = 0; closed && disks->engine != NULL && i < disks->entry_count; i++) {
        const Drover__DiskRecord *disk = disk_find(record, disks->entries[i].disk_id);
        struct disk_seen seen = {0};
        closed = disk == NULL || !disk_engine_seen(disks->engine, disk->uid, &seen) || !disk_plan_may_wait(&seen);
    }
    return closed;
}

void agent_disks_written(struct agent_disks *disks, uint64_t disk_id)
{
    const Drover__DiskRecord *disk = disk_find(cluster_state_view(disks->context->state), disk_id);
    if (disk != NULL && disk->shared != NULL) {
        agent_shared_written(disks->shared, disk);
    } else if (disk != NULL && disks->engine != NULL) {
        disk_engine_written(disks->engine, disk->uid);
        disks->changed = true;
        agent_turn_wake(disks->context->turn);
    }
}

bool agent_disks_disk_open(const struct agent_disks *disks, uint64_t disk_id)
{
    const struct cluster_state *state = disks->context->state;
    const Drover__DiskRecord *disk = disk_find(cluster_state_view(state), disk_id);
    struct disk_seen seen = {0};
    if (disk != NULL && disk->shared != NULL) {
        return agent_shared_is_open(disks->shared, disk);
    }
    const struct entry *entry = entry_find(disks, disk_id);
    return disk != NULL && disks->engine != NULL && disk_engine_seen(disks->engine, disk->uid, &seen) &&
           (entry == NULL || !entry->stays_stuck) && disk_plan_open(state, disk, &seen, disks->context->self.host_id);
}

/* For a VM: one that is still filled from a backup must be served here first, or the VM would find what is not there yet. */
static bool is_open(const struct agent_disks *disks, uint64_t disk_id)
{
    const Drover__DiskRecord *disk = disk_find(cluster_state_view(disks->context->state), disk_id);
    return disk_id == 0 || (disk != NULL && !disk_is_awaited(disk) && agent_disks_disk_open(disks, disk_id));
}

bool agent_disks_open(const struct agent_disks *disks, const Drover__VmRecord *vm)
{
    bool open = is_open(disks, vm->spec->vars_disk_id);
    for (size_t i = 0; open && i < vm->spec->n_disks; i++) {
        open = is_open(disks, vm->spec->disks[i]->disk_id);
    }
    return open;
}

static bool report_room(struct agent_disks *disks, size_t count)
{
    if (count <= disks->report_capacity) {
        return true;
    }
    Drover__DiskStatus *report = realloc(disks->report, count * sizeof(*report));
    disks->report = report != NULL ? report : disks->report;
    Drover__DiskStatus **list = realloc(disks->report_list, count * sizeof(Drover__DiskStatus *));
    disks->report_list = list != NULL ? list : disks->report_list;
    if (report == NULL || list == NULL) {
        return false;
    }
    disks->report_capacity = count;
    return true;
}

static const char *status_text(const struct entry *entry, const struct disk_seen *seen, bool is_new)
{
    return entry->text[0] != '\0'                ? entry->text
           : !seen->made && is_new               ? "its volume is being created"
           : !seen->made                         ? "its volume is missing"
           : seen->failing || entry->stalled     ? "the host's storage is not responding"
           : seen->suspended                     ? "writes are waiting for the other replica"
           : seen->link == DISK_LINK_CONNECTED   ? "connected"
           : seen->link == DISK_LINK_WAITS       ? "waiting for the other host"
                                                 : "";
}

/* NULL: it is not ready. */
static Drover__PoolStatus *report_part(struct part *part)
{
    struct disk_pool pool;
    disk_engine_pool(part->engine, &pool);
    if (pool.ready) {
        drover__pool_status__init(&part->pool);
        (void)snprintf(part->pool_problem, sizeof(part->pool_problem), "%s",
                       pool.problem != NULL ? pool.problem : "");
        part->pool.size_bytes = pool.size_bytes;
        part->pool.used_bytes = pool.used_bytes;
        part->pool.metadata_permille = pool.metadata_permille;
        part->pool.full_in_days = pool.full_in_days;
        part->pool.problem = part->pool_problem;
        part->pool.problem_code = part->pool_problem[0] != '\0' ? code_of(&pool) : PROBLEM(UNSPECIFIED);
        (void)snprintf(part->pool_emptying, sizeof(part->pool_emptying), "%s", pool.emptying);
        (void)snprintf(part->pool_not_emptied, sizeof(part->pool_not_emptied), "%s", pool.not_emptied);
        part->pool.emptying = part->pool_emptying;
        part->pool.emptied_permille = pool.emptied_permille;
        part->pool.not_emptied = part->pool_not_emptied;
        part->pool.pool_id = part->pool_id;
    }
    return pool.ready ? &part->pool : NULL;
}

/* The leader assigns VMs as soon as it has granted the lease, so this waits neither for the pool nor for the log. */
static void report_detached(struct agent_disks *disks, Drover__LeaseRequest *request)
{
    const struct member_context *context = disks->context;
    const Drover__ClusterState *record = cluster_state_view(context->state);
    const Drover__HostRecord *self = cluster_state_host(context->state, context->self.host_id);
    bool slots[LIMIT_DISKS];
    bool is_current_log = self != NULL && strcmp(self->incarnation, context->self.incarnation) == 0;
    memset(slots, !is_current_log, sizeof(slots));
    for (size_t i = 0; i < record->n_disks; i++) {
        const Drover__DiskRecord *disk = record->disks[i];
        slots[disk->slot] |= disk->bin_id == 0 && replica_detach_is_unrecorded(disk, context->self.host_id);
    }
    if (is_current_log) {
        detach_evidence_skip_attached(DETACH_EVIDENCE_STATES, slots);
    }
    for (size_t i = 0; i < record->n_disks; i++) { /* the note of an error outlasts an attach */
        const Drover__DiskRecord *disk = record->disks[i];
        if (disk->bin_id == 0 && replica_detach_is_unrecorded(disk, context->self.host_id)) {
            const struct entry *entry = entry_find(disks, disk->disk_id);
            slots[disk->slot] |= entry == NULL || !entry->is_clean;
        }
    }
    request->detached_unordered_slots = disks->unordered_slots;
    request->detached_in_use_slots = disks->in_use_slots;
    for (uint32_t slot = 0; slot < LIMIT_DISKS; slot++) {
        enum replica_detach detach =
            slots[slot] ? detach_evidence_find(disks->folder, DETACH_EVIDENCE_STATES, slot) : REPLICA_DETACH_NONE;
        if (detach == REPLICA_DETACH_UNORDERED && request->n_detached_unordered_slots < DISK_WORK_DISKS) {
            disks->unordered_slots[request->n_detached_unordered_slots++] = slot;
        } else if (detach == REPLICA_DETACH_IN_USE && request->n_detached_in_use_slots < DISK_WORK_DISKS) {
            disks->in_use_slots[request->n_detached_in_use_slots++] = slot;
        }
    }
}

void agent_disks_report(struct agent_disks *disks, Drover__LeaseRequest *request)
{
    size_t count = 0;
    if (disks->engine != NULL) {
        report_detached(disks, request);
    }
    if (disks->engine == NULL || !disk_engine_ready(disks->engine) ||
        !report_room(disks, disks->entry_count)) {
        return;
    }
    for (size_t i = 0; i < disks->entry_count; i++) {
        struct entry *entry = &disks->entries[i];
        const Drover__DiskRecord *disk =
            disk_find(cluster_state_view(disks->context->state), entry->disk_id);
        struct disk_seen seen = {0};
        if (disk == NULL) {
            continue;
        }
        (void)disk_engine_seen(disks->engine, disk->uid, &seen);
        Drover__DiskStatus *status = &disks->report[count];
        drover__disk_status__init(status);
        status->disk_id = entry->disk_id;
        status->behind_bytes = seen.behind_bytes;
        status->rate = resync_rate_update(&entry->rate, seen.behind_bytes, clock_now_ms());
        status->used_bytes = seen.used_bytes;
        status->text = (char *)(uintptr_t)status_text(entry, &seen, replica_move_fills(disk, disks->context->self.host_id));
        if (disk->verify_index != 0 && seen.compare_index == disk->verify_index) {
            uint64_t done = seen.compared_bytes < disk->size_bytes ? seen.compared_bytes : disk->size_bytes;
            status->verified_permille = 1 + (uint32_t)(done * 999u / disk->size_bytes);
        }
        disks->report_list[count++] = status;
    }
    request->disks = disks->report_list;
    request->n_disks = count;
    request->pool = report_part(&disks->parts[0]);
    for (size_t i = 1; i < disks->part_count; i++) {
        Drover__PoolStatus *status = disks->parts[i].has_pool ? report_part(&disks->parts[i]) : NULL;
        if (status != NULL && request->pool == NULL) { /* an empty status carries those of the other pools */
            request->pool = &disks->parts[0].pool;
            drover__pool_status__init(request->pool);
        }
        if (status != NULL) {
            request->pool->pools = disks->pool_list;
            request->pool->pools[request->pool->n_pools++] = status;
        }
    }
}

void agent_disks_guard_links(struct agent_disks *disks, bool (*may_connect)(void *owner, const char *own, const char *peer),
                             void *owner)
{
    disks->may_connect = may_connect;
    disks->guard_owner = owner;
}

void agent_disks_watch_errors(struct agent_disks *disks, void (*on_error)(void *owner, uint64_t disk_id, bool scans), void *owner)
{
    disks->on_error = on_error;
    disks->error_owner = owner;
}

void agent_disks_scan(struct agent_disks *disks, uint64_t disk_id)
{
    if (disks->on_error != NULL) {
        disks->on_error(disks->error_owner, disk_id, true);
    }
}

void agent_disks_set_shared(struct agent_disks *disks, struct agent_shared *shared)
{
    disks->shared = shared;
}

struct disk_engine *agent_disks_engine(struct agent_disks *disks)
{
    return disks->engine;
}

/* ---- its life ---------------------------------------------------------------------- */

int agent_disks_create(const struct member_context *context, struct agent_peers *peers, struct propose *propose,
                       struct agent_disks **ret_disks)
{
    struct agent_disks *disks = calloc(1, sizeof(*disks));
    if (disks == NULL) {
        return -ENOMEM;
    }
    disks->context = context;
    disks->peers = peers;
    disks->propose = propose;
    disks->changed = true;
    disks->part_count = 1;
    *ret_disks = disks;
    return 0;
}

/* Of this host's own name. */
static void on_named(void *owner, const struct own_ips *named)
{
    struct agent_disks *disks = owner;
    const struct member_context *context = disks->context;
    const struct cluster_state *state = context->known != NULL ? context->known : context->state;
    const Drover__HostRecord *host = cluster_state_host(state, context->self.host_id);
    struct own_ips cards;
    own_ips_read(&cards);
    (void)snprintf(disks->address, sizeof(disks->address), "%s",
                   own_ips_choose(named, &cards, host != NULL && host->storage != NULL ? host->storage->address : ""));
    if (disks->address[0] == '\0') {
        (void)snprintf(
            disks->address_problem, sizeof(disks->address_problem),
            "this host has no address for disk replication: check its network, or set disk-address in droverd.conf");
    }
    disks->resolving = NULL;
    on_changed(disks);
}

/* The kernel wants a number. */
static int find_address(struct agent_disks *disks)
{
    char host[LIMIT_ADDRESS_SIZE];
    unsigned port = 0;
    const char *address = disks->context->config->disk_address[0] != '\0' ? disks->context->config->disk_address
                                                                         : disks->context->identity->address;
    int rv = config_split_address(address, CONFIG_PEER_PORT_DEFAULT, host, &port, NULL);
    if (rv != 0) {
        return rv;
    }
    if (own_ips_is_ip(host)) {
        (void)snprintf(disks->address, sizeof(disks->address), "%.45s", host);
        return 0;
    }
    return own_name_find(disks->context->loop, host, on_named, disks, &disks->resolving);
}

int agent_disks_start(struct agent_disks *disks, struct error *err)
{
    struct disk_engine_config config = {.folder = disks->folder};
    if (disks->context->config->no_disks) {
        return 0;
    }
    (void)snprintf(disks->folder, sizeof(disks->folder), "%s/disks", disks->context->config->state_dir);
    int rv = find_address(disks);
    rv = rv != 0 ? rv : disk_engine_create(disks->context->loop, &config, &engine_ops, disks, &disks->engine);
    disks->parts[0].engine = disks->engine;
    return rv == 0 ? 0
                   : error_set(err, rv, "cannot set up the disk storage: %s", err_text(rv));
}

static void on_closed(void *owner)
{
    struct agent_disks *disks = owner;
    disks->closed(disks->closed_owner);
}

void agent_disks_close(struct agent_disks *disks, void (*closed)(void *owner), void *owner)
{
    if (disks->resolving != NULL) {
        own_name_cancel(disks->resolving);
        disks->resolving = NULL;
    }
    if (disks->engine == NULL) {
        closed(owner);
        return;
    }
    disks->closed = closed;
    disks->closed_owner = owner;
    disk_engine_close(disks->engine, on_closed, disks);
}

void agent_disks_free(struct agent_disks *disks)
{
    if (disks != NULL) {
        disk_engine_free(disks->engine);
        free(disks->entries);
        free(disks->report);
        free(disks->report_list);
        free(disks);
    }
}
