/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One look at a disk ends in at most one order and one word. What it finds first stands in the
 * way of what would come later, so the order of the steps in disk_plan_make() is the rule.
 */
#include "node-agent/decide/storage/disk_plan.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/pool/pool_move.h"
#include "consensus/state/storage/lost_blocks.h"
#include "consensus/state/storage/replica_move.h"
#include "consensus/state/storage/replica_takeover.h"
#include "consensus/state/update/update.h"

#include <arpa/inet.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/disk_copy.h"
#include "node-agent/decide/storage/shared_loss.h"

/* For a new disk's other host to make its copy, in terms of the patience with one that has it. */
#define FIRST_PATIENCE 10u
/* After so many refusals, the source is assumed not to know this replica's generation any more. */
#define REFUSALS_MAX 10u
/* With a pair's secret and no move, the likelier cause is a source that has yet to learn the secret. */
#define REFUSALS_PAIRED_MAX 30u
/* New replicas that one host verifies at a time. */
#define VERIFIED_AT_ONCE 2u
/* DRBD's helper starts to wait only after the state has changed. */
#define UNBLOCK_AGAIN_MS 100u
/* DRBD passes through the same states by itself, and `seen` may trail the log. */
#define DEVIATION_MS 2000u

/* All that one look rests on. */
struct look {
    const struct cluster_state *state;
    const Drover__DiskRecord *disk;
    const struct disk_seen *seen;
    const struct disk_view *view;
    const Drover__DiskCopy *own;
    const Drover__DiskCopy *other; /* NULL: there is none */
    const Drover__HostRecord *other_host;
    uint64_t owner_id; /* host that has the VM, or a task with the disk; 0: none */
    bool entitled; /* the VM or task may write here, or is about to */
    bool moves;    /* it is on its way between the two hosts */
    struct disk_plan *plan;
};

static bool is(const Drover__DiskCopy *copy, Drover__CopyState state)
{
    return copy != NULL && copy->state == state;
}

static bool is_current(const Drover__DiskCopy *copy)
{
    return is(copy, DROVER__COPY_STATE__COPY_STATE_CURRENT);
}

static bool receives(const Drover__Migration *migration, uint64_t host_id)
{
    return migration != NULL && migration->target_host_id == host_id && !migration->target_dead;
}

static bool entitled(const Drover__DiskRecord *disk, const Drover__VmRecord *vm, uint64_t host_id)
{
    if (disk->task != NULL) {
        return disk->task->host_id == host_id;
    }
    return vm != NULL && (vm->owner_host_id == host_id || receives(vm->migration, host_id));
}

/* This host is about to be switched off, and nothing there uses the disk any more: no VM starts, and a task goes to another host. */
static bool is_left(const Drover__HostRecord *host, const Drover__VmRecord *vm, const struct disk_seen *seen)
{
    return host->leaving != DROVER__HOST_LEAVING__HOST_LEAVING_NO && !seen->held && (vm == NULL || vm->migration == NULL);
}

/* This replica is the one that counts, and this host may record the other one as out of date. */
static bool is_source(const struct look *look)
{
    return is_current(look->own) && !look->own->given_up &&
           (look->owner_id != 0 ? look->owner_id == look->own->host_id : disk_copy_usable(look->disk, look->own->host_id));
}

/* True, so that a step can end with it. */
static bool order(struct look *look, enum disk_order_kind kind)
{
    const Drover__HostRecord *own_host = cluster_state_host(look->state, look->view->host_id);
    struct disk_order *next = &look->plan->order;
    next->kind = kind;
    next->uid = look->disk->uid;
    next->name = look->disk->name;
    next->slot = look->disk->slot;
    next->size_bytes = look->disk->size_bytes;
    next->secret = look->disk->secret;
    next->pair_index = look->disk->pair_index;
    next->full_resync = look->seen->intruder != NULL && look->seen->attached && is_source(look);
    next->made_from = look->disk->made_from;
    next->half_filled = look->own->half_filled;
    next->traps = cluster_state_view(look->state)->level >= DISK_TRAP_LEVEL;
    next->expendable =
        is(look->own, DROVER__COPY_STATE__COPY_STATE_BEHIND) || is(look->own, DROVER__COPY_STATE__COPY_STATE_REMOVING);
    next->peer_fenced = look->other_host != NULL && look->other_host->state == DROVER__HOST_STATE__HOST_STATE_DEAD;
    next->own_address =
        own_host != NULL && own_host->storage != NULL ? own_host->storage->address : "";
    next->peer_address = look->other_host != NULL && look->other_host->storage != NULL
                             ? look->other_host->storage->address
                             : "";
    return true;
}

static bool say(struct look *look, enum disk_word_kind kind, const Drover__DiskCopy *copy,
                const char *why)
{
    if (kind == DISK_WORD_BEHIND && copy == look->other) {
        look->plan->behind_index = copy->changed_index;
    }
    look->plan->word = (struct disk_word){.kind = kind,
                                          .copy_host_id = copy->host_id,
                                          .changed_index = copy->changed_index,
                                          .inconsistent = look->disk->move_source != NULL && look->seen->own == DISK_DATA_EMPTY,
                                          .why = why};
    return true;
}

/* ---- made, and removed ------------------------------------------------------------- */

/* DRBD stays detached: the move's transfer writes to the volume. */
static bool make_target(struct look *look)
{
    if (!replica_move_fills(look->disk, look->own->host_id)) {
        return false;
    }
    if (!look->seen->made) {
        (void)order(look, DISK_ORDER_MAKE);
    } else if (look->seen->link != DISK_LINK_OFF) {
        (void)order(look, DISK_ORDER_DISCONNECT); /* a replica from before this host was removed and joined again */
    } else if (look->seen->size_bytes < look->disk->size_bytes) {
        (void)order(look, DISK_ORDER_GROW);
    }
    return true;
}

static bool remove_copy(struct look *look)
{
    const struct disk_seen *seen = look->seen;
    if (!is(look->own, DROVER__COPY_STATE__COPY_STATE_REMOVING)) {
        return false;
    }
    if (!seen->made) {
        return look->own->reserved || look->own->kept || say(look, DISK_WORD_GONE, look->own, "");
    }
    if (seen->held && !seen->suspended) {
        return true; /* its VM's program is on its way out */
    }
    if (seen->link != DISK_LINK_OFF) {
        return order(look, DISK_ORDER_DISCONNECT);
    }
    /* The other host has removed its copy first. Whoever reads or flushes this one hangs until then. Without data of its
     * own it stays suspended, and is closed as in leave_given_up(). */
    if (seen->suspended && (seen->attached || seen->held)) {
        return order(look, DISK_ORDER_RESUME);
    }
    if (seen->primary) {
        look->plan->order.alone = !seen->attached;
        return order(look, DISK_ORDER_DEMOTE);
    }
    return look->own->reserved || look->own->kept || order(look, seen->attached ? DISK_ORDER_DETACH : DISK_ORDER_REMOVE);
}

/* Its VM goes on without it until it leaves the host. */
static bool is_abandoned(const Drover__DiskCopy *copy)
{
    return copy->given_up && !disk_copy_recovers(copy);
}

/*
 * The log must know of a detached replica until its resync has ended, or another failure would make it overwrite its peer.
 * `drbdsetup detach` blocks no writes, so no order delays the report.
 */
static void report_recovery(struct look *look)
{
    const struct disk_seen *seen = look->seen;
    if (!look->view->settled || !seen->leads || look->owner_id != look->own->host_id ||
        seen->link != DISK_LINK_CONNECTED || seen->other != DISK_DATA_WHOLE) {
        return;
    }
    if (seen->own == DISK_DATA_WHOLE) {
        (void)(disk_copy_recovers(look->own) && !seen->gated && say(look, DISK_WORD_CURRENT, look->own, ""));
    } else if (is_source(look) && is_current(look->other) && cluster_state_view(look->state)->level >= 4) {
        (void)say(look, DISK_WORD_READY, look->own, "");
    }
}

/*
 * This host's storage has failed under a VM, which can go on by the other copy. The log is told first: this host may be lost next, and what
 * it has would be taken for current after a power cut of both.
 */
static bool give_up(struct look *look)
{
    const struct disk_seen *seen = look->seen;
    if (is_abandoned(look->own)) {
        return seen->attached && seen->link == DISK_LINK_CONNECTED && seen->other == DISK_DATA_WHOLE &&
               order(look, DISK_ORDER_GIVE_UP);
    }
    bool others = look->view->settled && cluster_state_view(look->state)->level >= 2 && look->disk->task == NULL &&
                  look->owner_id == look->own->host_id && is_current(look->own) &&
                  is_current(look->other) && !look->other->restarted && seen->link == DISK_LINK_CONNECTED &&
                  seen->other == DISK_DATA_WHOLE;
    return look->view->fails && others &&
           say(look, DISK_WORD_BEHIND, look->own, "its host's storage returns errors or is not responding");
}

/* The peer has the VM, and the log would accept this host's report that its own replica is out of date. */
static bool may_leave_to_peer(const struct look *look)
{
    return look->other != NULL && look->owner_id == look->other->host_id && !look->other->restarted &&
           disk_copy_usable(look->disk, look->owner_id) && !look->moves && look->disk->task == NULL &&
           cluster_state_view(look->state)->level >= 4;
}

/*
 * The peer's guest waits for this host's failed storage, and DRBD would take 10 s to time out. Once the log has this replica as
 * out of date, its waiting writes may fail (disk_order.expendable).
 */
static bool step_aside(struct look *look)
{
    const struct disk_seen *seen = look->seen;
    bool awaited = is_current(look->own) || is(look->own, DROVER__COPY_STATE__COPY_STATE_FILLING);
    bool peer_is_sound = seen->link == DISK_LINK_CONNECTED && seen->other == DISK_DATA_WHOLE;
    return seen->failing && seen->attached && awaited && peer_is_sound && may_leave_to_peer(look) && look->view->settled &&
           say(look, DISK_WORD_BEHIND, look->own, "its host's storage returns errors");
}

/* The VM has left a device that went on without data of this host's. Before it gets any, nothing connects it or writes to it. */
static bool leave_given_up(struct look *look)
{
    const struct disk_seen *seen = look->seen;
    bool has_data = seen->attached && (!seen->leads || seen->own == DISK_DATA_WHOLE);
    if (has_data || !is(look->own, DROVER__COPY_STATE__COPY_STATE_BEHIND)) {
        return false;
    }
    if (seen->link != DISK_LINK_OFF) {
        return order(look, DISK_ORDER_DISCONNECT);
    }
    if (seen->held) {
        return !seen->suspended ||
               order(look, DISK_ORDER_RESUME); /* what waits there fails, so that its program ends */
    }
    look->plan->order.alone = seen->primary || seen->leads;
    return look->plan->order.alone && order(look, DISK_ORDER_DEMOTE);
}

/* See replica_detach.h. It precedes the attach, which may erase the evidence. A running VM's host has report_recovery(). */
static bool report_detach(struct look *look)
{
    const struct disk_seen *seen = look->seen;
    bool connected = seen->link == DISK_LINK_CONNECTED;
    bool resynced = connected && seen->own == DISK_DATA_WHOLE && seen->other == DISK_DATA_WHOLE;
    bool recorded = look->view->settled && !replica_detach_is_unrecorded(look->disk, look->own->host_id);
    if (look->view->detach == REPLICA_DETACH_IN_USE && seen->attached && (resynced || recorded)) {
        look->plan->clear_detach = true;
        return false;
    }
    if ((seen->leads && look->owner_id == look->own->host_id) || (connected && seen->other != DISK_DATA_WHOLE) ||
        !replica_detach_outdates(cluster_state_view(look->state), look->disk, look->own->host_id, look->view->detach)) {
        return false;
    }
    if (look->view->settled) {
        (void)say(look, DISK_WORD_BEHIND, look->own, "it was detached while its VM ran");
        look->plan->word.detached = true;
    }
    return true;
}

static bool attach(struct look *look)
{
    look->plan->order.alone = is_current(look->own) && !is_current(look->other);
    return order(look, DISK_ORDER_ATTACH);
}

static bool make_copy(struct look *look)
{
    bool making = is(look->own, DROVER__COPY_STATE__COPY_STATE_MAKING);
    if (is_abandoned(look->own)) {
        return false;
    }
    if (!look->seen->made) {
        /* Where it was there before, its storage is: making it anew would hide that, unless there is a new one and the
         * other copy has everything. */
        bool anew = making || (look->view->has_pool && is(look->own, DROVER__COPY_STATE__COPY_STATE_BEHIND) &&
                               is_current(look->other) && !lost_blocks_bar_resync(look->disk, look->own));
        if (look->view->has_pool && is_current(look->own) && is_current(look->other) && !look->other->restarted &&
            !look->own->restarted && !look->entitled && look->disk->task == NULL && look->view->settled &&
            cluster_state_view(look->state)->level >= 2) {
            return say(look, DISK_WORD_BEHIND, look->own, "its storage device has failed");
        }
        return anew ? order(look, DISK_ORDER_MAKE) : true;
    }
    if (!look->seen->attached) {
        if (lost_blocks_bar_resync(look->disk, look->other) && look->seen->link != DISK_LINK_OFF) {
            return order(look, DISK_ORDER_DISCONNECT); /* the bad sector would detach it again at once */
        }
        if (look->own->given_up && (look->seen->no_data || look->seen->suspended)) {
            return false; /* the VM has lost the peer too; once resumed, its writes could reach only this stale replica */
        }
        return look->seen->blocked || attach(look);
    }
    if (making && !look->own->made) {
        return say(look, DISK_WORD_MADE, look->own, "");
    }
    return false;
}

/* ---- in the bin -------------------------------------------------------------------- */

/* All copies that count have everything, for good. */
static bool is_settled(const Drover__DiskRecord *disk)
{
    for (size_t i = 0; i < disk->n_copies; i++) {
        const Drover__DiskCopy *copy = disk->copies[i];
        if (!is(copy, DROVER__COPY_STATE__COPY_STATE_REMOVING) && (!is_current(copy) || copy->restarted)) {
            return false;
        }
    }
    return disk->leaving_host_id == 0 && replica_move_of_disk(disk) == NULL;
}

/*
 * Nobody uses it: device and link are taken down, and come back with the disk. Whoever wrote last goes first: as long as it has the
 * device open the other one may still get writes, and their flush.
 */
static bool rest(struct look *look)
{
    const struct disk_seen *seen = look->seen;
    bool open = seen->primary || seen->leads || seen->held || seen->suspended;
    if (look->disk->bin_id == 0 || !seen->made || open || !is_settled(look->disk)) {
        return false;
    }
    if (seen->link == DISK_LINK_CONNECTED && look->other != NULL &&
        look->disk->writer_host_id == look->other->host_id) {
        return true;
    }
    if (seen->link != DISK_LINK_OFF) {
        return order(look, DISK_ORDER_DISCONNECT);
    }
    return !seen->attached || order(look, DISK_ORDER_DETACH);
}

/* ---- writes that wait -------------------------------------------------------------- */

/*
 * The other copy is not reached, and the storage holds all writes back. Rule: they go on only
 * once the log has that copy as behind; as FILLING it could be called current by a word that is
 * still on its way.
 */
static bool release_writes(struct look *look)
{
    bool recorded = look->other == NULL || is(look->other, DROVER__COPY_STATE__COPY_STATE_BEHIND) ||
                    is(look->other, DROVER__COPY_STATE__COPY_STATE_REMOVING);
    if (!look->seen->suspended) {
        return false;
    }
    if (!look->entitled && !is_current(look->own)) {
        /* Another host has gone on without this copy. What is left here reaches nothing else: the
         * program that waits for it can end. */
        return order(look, look->seen->link != DISK_LINK_OFF ? DISK_ORDER_DISCONNECT
                                                             : DISK_ORDER_RESUME);
    }
    if (!look->entitled && look->other != NULL && look->other->given_up && !look->seen->held) {
        /* The VM did not come, and needs this copy from where it is. */
        look->plan->order.alone = true;
        return order(look, DISK_ORDER_DEMOTE);
    }
    if (!look->view->settled || (look->owner_id != 0 && look->owner_id != look->own->host_id)) {
        return true; /* the cluster can't be asked, or the guest is still on its way here */
    }
    if (!recorded && look->own->given_up) {
        return false; /* they need the other copy, and wait for its host */
    }
    if (is_current(look->other) && look->view->unanswered) {
        /* A host that only sends is about to be fenced. Its report would arrive, and bar the failover to the peer. */
        return true;
    }
    if (!recorded) {
        /* What is not whole here may lack what the other copy has. */
        bool good = look->seen->own == DISK_DATA_WHOLE && !look->seen->failing;
        return !good || say(look, DISK_WORD_BEHIND, look->other, "it was unreachable");
    }
    look->plan->order.alone = !look->own->given_up;
    return order(look, look->seen->link != DISK_LINK_OFF ? DISK_ORDER_DISCONNECT
                                                         : DISK_ORDER_RESUME);
}

/* The other host is there, and its storage has failed, or lacks what was written meanwhile: DRBD goes on without it
 * and asks nobody. */
static bool notice_loss(struct look *look)
{
    const struct disk_seen *seen = look->seen;
    bool lost = seen->primary && seen->link == DISK_LINK_CONNECTED && seen->other != DISK_DATA_WHOLE &&
                is_current(look->other) && look->owner_id == look->own->host_id && !look->own->given_up;
    return lost && look->view->settled && say(look, DISK_WORD_BEHIND, look->other, "its data is inconsistent");
}

/*
 * DRBD does not suspend writes if it knows that the lost peer is out of date, as after `drbdsetup down` there. The device stays
 * primary until the log has that, because nothing else would show the missed writes.
 */
static bool notice_departure(struct look *look)
{
    const struct disk_seen *seen = look->seen;
    bool writes_alone = seen->primary && !seen->suspended && seen->link != DISK_LINK_CONNECTED && seen->own == DISK_DATA_WHOLE;
    if (!writes_alone || !is_source(look) || !is_current(look->other) || look->other->given_up) {
        return false;
    }
    return look->view->settled ? say(look, DISK_WORD_BEHIND, look->other, "it was unreachable") : !look->entitled;
}

/* See disk_plan_deviates(). Until the log knows of an inconsistent replica, it could become the source of a resync. */
static bool correct_deviation(struct look *look)
{
    uint64_t since_ms = look->view->deviates_since_ms;
    if (since_ms == 0 || !look->view->settled) {
        return false;
    }
    if (look->view->now_ms < since_ms + DEVIATION_MS) {
        look->plan->wake_ms = since_ms + DEVIATION_MS;
        return false;
    }
    if (look->seen->leads) {
        return order(look, DISK_ORDER_DISCONNECT); /* a resume frees the frozen reads only without a link */
    }
    if (look->moves || look->disk->task != NULL || cluster_state_view(look->state)->level < REPLICA_DETACH_LEVEL) {
        return false;
    }
    (void)say(look, DISK_WORD_BEHIND, look->own, "its data is inconsistent");
    look->plan->word.detached = true;
    return true;
}

/* ---- the wrong peer ---------------------------------------------------------------- */

static bool same_address(const char *a, const char *b)
{
    struct in6_addr first, second;
    return a != NULL && (strcmp(a, b) == 0 || (inet_pton(AF_INET6, a, &first) == 1 && inet_pton(AF_INET6, b, &second) == 1 &&
                                               memcmp(&first, &second, sizeof(first)) == 0));
}

/*
 * The link was set up for another pair: this host may never have seen the states between the two. A changed address alone
 * does not disturb replicas that are in sync.
 */
static bool is_for_other_pair(const struct look *look)
{
    const struct disk_seen *seen = look->seen;
    if (look->other_host == NULL || look->other_host->storage == NULL ||
        (seen->link != DISK_LINK_WAITS && seen->link != DISK_LINK_CONNECTED)) {
        return false;
    }
    return seen->pair_index != look->disk->pair_index ||
           (look->disk->pair_index == 0 && !(is_current(look->own) && is_current(look->other)) &&
            !same_address(seen->peer_address, look->other_host->storage->address));
}

/* Rule: only the host that the log names is the peer. DRBD itself accepts any caller that knows the secret. */
static bool drop_wrong_peer(struct look *look)
{
    const struct disk_seen *seen = look->seen;
    if (seen->intruder != NULL) {
        bool missed_writes = is_source(look) && is_current(look->other);
        if (missed_writes && look->view->settled) {
            (void)say(look, DISK_WORD_BEHIND, look->other, "a former replica connected in its place");
        }
        return seen->link != DISK_LINK_OFF ? order(look, DISK_ORDER_DISCONNECT) : missed_writes;
    }
    uint64_t until_ms = look->view->lonely_since_ms + look->view->patience_ms;
    if (seen->pair_index == DISK_PAIR_NONE && seen->link == DISK_LINK_WAITS && look->view->now_ms < until_ms) {
        look->plan->wake_ms = until_ms; /* see turn_away() */
        return false;
    }
    return is_for_other_pair(look) && order(look, DISK_ORDER_DISCONNECT);
}

/* Calls the intruder with a wrong secret. DRBD stops dialling after a failed authentication, until its agent connects it again. */
static void turn_away(struct look *look)
{
    look->plan->order.peer_address = look->seen->intruder;
    look->plan->order.pair_index = DISK_PAIR_NONE;
}

/* ---- the way between the copies ---------------------------------------------------- */

/* Both copies are current, and the host of one has booted since: it may lack what the other has. */
static bool is_doubtful(const struct look *look)
{
    return is_current(look->own) && is_current(look->other) && !look->own->given_up && !look->other->given_up &&
           (look->own->restarted || look->other->restarted);
}

static bool is_consistent(const struct disk_seen *seen)
{
    return seen->own == DISK_DATA_WHOLE || seen->own == DISK_DATA_OLD;
}

/* All disks of a VM take over, or none. Otherwise neither host could start it. */
static bool is_vm_consistent(struct look *look)
{
    const Drover__VmRecord *vm = cluster_state_vm(look->state, look->disk->vm_id);
    for (size_t i = 0; vm != NULL && i <= vm->spec->n_disks; i++) {
        uint64_t disk_id = i < vm->spec->n_disks ? vm->spec->disks[i]->disk_id : vm->spec->vars_disk_id;
        const Drover__DiskRecord *disk = disk_find(cluster_state_view(look->state), disk_id);
        if (disk == NULL || disk_id == look->disk->disk_id) {
            continue;
        }
        const struct disk_seen seen = look->view->see(look->view, disk);
        if (!is_consistent(&seen) || seen.failing) {
            look->plan->wake_ms = look->view->now_ms + look->view->patience_ms;
            return false;
        }
    }
    return true;
}

/* The VM must leave this host because of one of its disks, so the peer's replicas of the others must stay in sync. */
static bool vm_needs_peer(const struct look *look)
{
    const Drover__VmRecord *vm = cluster_state_vm(look->state, look->disk->vm_id);
    bool needs = look->view->vm_detached;
    for (size_t i = 0; vm != NULL && i <= vm->spec->n_disks; i++) {
        uint64_t disk_id = i < vm->spec->n_disks ? vm->spec->disks[i]->disk_id : vm->spec->vars_disk_id;
        const Drover__DiskRecord *disk = disk_find(cluster_state_view(look->state), disk_id);
        const Drover__DiskCopy *own = disk != NULL ? disk_copy(disk, look->own->host_id) : NULL;
        needs |= own != NULL && own->given_up;
    }
    return needs;
}

/* Who has the VM says which one counts; else the one that lacks nothing. */
static bool settle_restart(struct look *look)
{
    if (!is_doubtful(look)) {
        return false;
    }
    if (cluster_state_view(look->state)->level >= REPLICA_DETACH_LEVEL &&
        (look->view->detach == REPLICA_DETACH_IN_USE || (!look->other->restarted && vm_needs_peer(look)))) {
        return false;
    }
    bool decides = look->owner_id == look->own->host_id ||
                   (look->owner_id == 0 && look->other->restarted);
    if (decides && look->view->settled && disk_copy_usable(look->disk, look->own->host_id)) {
        return say(look, DISK_WORD_BEHIND, look->other,
                   look->other->restarted ? "its host has rebooted" : "the VM's host has rebooted");
    }
    return look->view->settled && is_consistent(look->seen) && !look->seen->failing && !look->view->untrapped &&
           replica_takeover_allowed(cluster_state_view(look->state), look->disk, look->own->host_id) &&
           is_vm_consistent(look) &&
           say(look, DISK_WORD_BEHIND, look->other, "it was unavailable after the other host had booted");
}

static uint64_t first_until_ms(const struct look *look)
{
    return look->view->made_since_ms + FIRST_PATIENCE * (uint64_t)look->view->patience_ms;
}

/* A new disk, whose other host is away: it is of use on this one, and the other copy is filled later. */
static bool goes_ahead(const struct look *look)
{
    bool fenced = look->other_host != NULL && look->other_host->state == DROVER__HOST_STATE__HOST_STATE_DEAD;
    return look->other == NULL || (look->seen->link != DISK_LINK_CONNECTED &&
                                   (fenced || look->view->now_ms >= first_until_ms(look)));
}

static bool may_connect(const struct look *look)
{
    const Drover__DiskCopy *own = look->own, *other = look->other;
    if (other == NULL || look->other_host == NULL || look->other_host->storage == NULL ||
        is_doubtful(look)) {
        return false;
    }
    if (is(own, DROVER__COPY_STATE__COPY_STATE_MAKING)) {
        return is(other, DROVER__COPY_STATE__COPY_STATE_MAKING) && own->made && other->made &&
               !goes_ahead(look);
    }
    bool filled = is(own, DROVER__COPY_STATE__COPY_STATE_FILLING) && is_current(other);
    return filled || (is_current(own) &&
                      (is_current(other) || is(other, DROVER__COPY_STATE__COPY_STATE_FILLING)));
}

/* Filling begins with a mark that this copy is incomplete. One that nothing can come from must not cause it: an operator may
 * want what is here. */
static bool can_fill(const struct look *look)
{
    return is_current(look->other) && look->other_host != NULL && look->other_host->storage != NULL &&
           look->other_host->state == DROVER__HOST_STATE__HOST_STATE_UP && pool_works_on(look->other_host, look->disk->pool_id) &&
           !look->view->apart && look->view->barred_since_ms == 0;
}

/* Rule: a copy that is behind reaches no other until nothing can write to it. */
static bool let_go(struct look *look)
{
    const struct disk_seen *seen = look->seen;
    if (seen->link != DISK_LINK_OFF && !may_connect(look)) {
        return order(look, DISK_ORDER_DISCONNECT);
    }
    if ((seen->primary || seen->leads) && !look->entitled) {
        const Drover__VmRecord *vm = cluster_state_vm(look->state, look->disk->vm_id);
        look->plan->order.forget = seen->held && look->view->settled && vm != NULL &&
                                   shared_loss_strands_vmm(cluster_state_view(look->state), vm, look->own->host_id);
        return (seen->held && !look->plan->order.forget) || order(look, DISK_ORDER_DEMOTE);
    }
    if (is(look->own, DROVER__COPY_STATE__COPY_STATE_BEHIND)) {
        CHECK(!seen->primary || look->entitled);
        const Drover__UpdateHost *drilled = update_drilled_host(cluster_state_view(look->state));
        bool waits = seen->primary || seen->failing || look->view->no_room || look->view->no_turn || !can_fill(look) ||
                     replica_move_is_cut(look->disk) || lost_blocks_bar_resync(look->disk, look->own) ||
                     replica_move_saves_source(look->disk) ||
                     (drilled != NULL && drilled->host_id == look->own->host_id); /* writes would wait for it at its reset */
        return waits || say(look, DISK_WORD_READY, look->own, "");
    }
    return false;
}

/* A live link only changes its options. With the log's newer addresses it would be ended, and a replica fall behind. */
static void keep_addresses(struct look *look)
{
    const struct disk_seen *seen = look->seen;
    if (seen->link == DISK_LINK_CONNECTED && seen->own_address != NULL && seen->own_address[0] != '\0') {
        look->plan->order.own_address = seen->own_address;
        look->plan->order.peer_address = seen->peer_address;
    }
}

/* The link was set up for this replica's resync, and has been lost since that completed. */
static bool has_resynced(const struct look *look)
{
    const struct disk_seen *seen = look->seen;
    return (seen->link == DISK_LINK_WAITS || seen->link == DISK_LINK_REFUSED) && seen->patient &&
           seen->pair_index == look->disk->pair_index && is_consistent(seen);
}

/*
 * Rule: a replica is marked inconsistent only if it has had no link since the log accepted it as ready. Otherwise an entry that
 * this host has yet to see may record it as in sync. The log refuses a new report in that case, or else voids that entry.
 */
static bool confirm_resync(struct look *look)
{
    uint64_t ready_index = look->view->ready_index;
    bool linked = look->seen->link != DISK_LINK_OFF;
    if (cluster_state_view(look->state)->level < 4 || (!linked && ready_index != 0 && ready_index < look->own->changed_index)) {
        return false;
    }
    look->plan->order = (struct disk_order){0};
    return linked ? order(look, DISK_ORDER_DISCONNECT) : !can_fill(look) || say(look, DISK_WORD_READY, look->own, "");
}

static bool join(struct look *look)
{
    const struct disk_seen *seen = look->seen;
    if (!may_connect(look) || (look->own->given_up && !seen->leads)) {
        return false;
    }
    bool filling = is(look->own, DROVER__COPY_STATE__COPY_STATE_FILLING) ||
                   is(look->other, DROVER__COPY_STATE__COPY_STATE_FILLING);
    bool fits = ((seen->link == DISK_LINK_WAITS && !look->view->relink) || seen->link == DISK_LINK_CONNECTED) &&
                seen->two_writers == look->moves &&
                ((seen->patient == filling && !seen->old_options) || seen->link != DISK_LINK_CONNECTED);
    if (fits || (look->view->barred_since_ms != 0 && seen->intruder == NULL)) {
        return false;
    }
    look->plan->order.two_writers = look->moves;
    look->plan->order.patient = filling;
    look->plan->order.discard = is(look->own, DROVER__COPY_STATE__COPY_STATE_FILLING);
    look->plan->order.checksums = look->own->after_crash;
    look->plan->order.leads = is(look->other, DROVER__COPY_STATE__COPY_STATE_FILLING);
    /* Each resync of an intruder pushes an older generation out of the source's history, and so does each rebuild that is undone. */
    unsigned refusals_max = look->disk->pair_index == 0 || look->disk->move != NULL ? REFUSALS_MAX : REFUSALS_PAIRED_MAX;
    if (has_resynced(look) && (look->view->refusals < refusals_max || !look->view->settled)) {
        look->plan->order.discard = false; /* the log may have it as the only in-sync replica by now */
    }
    look->plan->order.only_inconsistent = seen->link == DISK_LINK_CONNECTED || !is_consistent(seen);
    if (look->plan->order.discard && !look->plan->order.only_inconsistent && confirm_resync(look)) {
        return true;
    }
    look->plan->order.forget = look->plan->order.discard && look->view->refusals >= refusals_max;
    (void)order(look, DISK_ORDER_CONNECT);
    if (look->plan->order.discard && lost_blocks_need_full_resync(look->disk, look->own->host_id)) {
        look->plan->order.forget = look->plan->order.checksums = true;
    }
    keep_addresses(look);
    if (seen->intruder != NULL) {
        turn_away(look);
    }
    return true;
}

/* ---- which copy counts ------------------------------------------------------------- */

static bool first_data(struct look *look)
{
    const struct disk_seen *seen = look->seen;
    if (!is(look->own, DROVER__COPY_STATE__COPY_STATE_MAKING)) {
        return false;
    }
    bool linked = look->other != NULL && seen->link == DISK_LINK_CONNECTED;
    if (!linked && !goes_ahead(look)) {
        look->plan->wake_ms = first_until_ms(look);
        return true;
    }
    if (seen->peer_unchecked) {
        return true;
    }
    if (linked && look->other->host_id < look->own->host_id) {
        return true; /* that one begins */
    }
    if (seen->own == DISK_DATA_WHOLE && (!linked || seen->other == DISK_DATA_WHOLE)) {
        bool both = linked || look->other == NULL;
        look->plan->word = (struct disk_word){.kind = DISK_WORD_CURRENT,
                                              .copy_host_id = both ? 0 : look->own->host_id,
                                              .changed_index = look->own->changed_index};
        return true;
    }
    if (seen->own == DISK_DATA_WHOLE) {
        /* DRBD repeats its state after the handshake. If that arrives after DISK_ORDER_FIRST, the peer looks inconsistent
         * until the next handshake. A resync ends by itself. */
        return seen->other != DISK_DATA_EMPTY || seen->behind_bytes != 0 || order(look, DISK_ORDER_DISCONNECT);
    }
    look->plan->order.alone = !linked;
    return order(look, DISK_ORDER_FIRST);
}

static bool filled(struct look *look)
{
    const struct disk_seen *seen = look->seen;
    return is_current(look->own) && is(look->other, DROVER__COPY_STATE__COPY_STATE_FILLING) &&
           seen->link == DISK_LINK_CONNECTED && !seen->peer_unchecked && seen->own == DISK_DATA_WHOLE &&
           seen->other == DISK_DATA_WHOLE && say(look, DISK_WORD_CURRENT, look->other, "");
}

/* ---- a device for the VM ----------------------------------------------------------- */

/* The other copy counts, and is not there: how long to wait for it. */
static bool wait_for_other(struct look *look)
{
    const struct disk_view *view = look->view;
    uint64_t since_ms = view->lonely_since_ms != 0 ? view->lonely_since_ms : view->barred_since_ms;
    uint64_t until_ms = since_ms + view->patience_ms;
    if (look->moves) {
        return true; /* it has the guest */
    }
    if (since_ms != 0 && view->now_ms >= until_ms) {
        return say(look, DISK_WORD_BEHIND, look->other, "it did not respond when the VM started");
    }
    look->plan->wake_ms = since_ms != 0 ? until_ms : 0;
    return true;
}

static bool open_device(struct look *look)
{
    const struct disk_seen *seen = look->seen;
    if (!look->entitled || !is_current(look->own) || is_doubtful(look) || !look->view->settled) {
        return false;
    }
    if (!seen->primary && look->own->given_up) {
        return true; /* no VM starts here */
    }
    if (!seen->primary) {
        bool linked = seen->link == DISK_LINK_CONNECTED;
        /* A word that it is current may still be on its way. */
        if (!linked && is(look->other, DROVER__COPY_STATE__COPY_STATE_FILLING)) {
            return say(look, DISK_WORD_BEHIND, look->other, "it was unreachable when the VM started");
        }
        if (!linked && is_current(look->other)) {
            return wait_for_other(look);
        }
        if (look->moves && !seen->two_writers) {
            return true;
        }
        look->plan->order.alone = !linked;
        return order(look, DISK_ORDER_PROMOTE);
    }
    /* A flush of a suspended device would hang, and each repetition would leave another process behind. */
    return seen->flushes == 0 && (seen->suspended || seen->no_data || order(look, DISK_ORDER_FLUSH));
}

static bool grow(struct look *look)
{
    if (look->seen->size_bytes >= look->disk->size_bytes || look->own->given_up || look->seen->failing) {
        return false;
    }
    look->plan->order.alone = look->disk->n_copies == 1 && look->disk->move_source == NULL; /* a smaller replica could not connect */
    return order(look, DISK_ORDER_GROW);
}

/* ---- are they alike? --------------------------------------------------------------- */

/* This host verifies enough new replicas of earlier moves. */
static bool waits_for_turn(const struct look *look)
{
    const Drover__ClusterState *record = cluster_state_view(look->state);
    unsigned count = 0;
    for (size_t i = 0; i < record->n_disks; i++) {
        const Drover__DiskRecord *disk = record->disks[i];
        if (!replica_move_verifies(disk) || replica_move_origin(disk) != look->own->host_id) {
            continue;
        }
        const Drover__DiskCopy *other = disk_copy_other(disk, look->own->host_id);
        const Drover__HostRecord *target = other != NULL ? cluster_state_host(look->state, other->host_id) : NULL;
        bool earlier = disk->verify_index != look->disk->verify_index ? disk->verify_index < look->disk->verify_index
                                                                      : disk->disk_id < look->disk->disk_id;
        count += earlier && target != NULL && target->state == DROVER__HOST_STATE__HOST_STATE_UP &&
                 disk_copy_usable(disk, target->host_id) && disk_copy_usable(disk, look->own->host_id);
    }
    return count >= VERIFIED_AT_ONCE;
}

/* One side does it, piece by piece: that on which the VM runs. After a move its source does, which knows where data is. */
static bool compare(struct look *look)
{
    const struct disk_seen *seen = look->seen;
    const Drover__DiskRecord *disk = look->disk;
    if (disk->verify_index == 0 || !look->view->settled || !is_current(look->own) ||
        !is_current(look->other) || seen->link != DISK_LINK_CONNECTED ||
        seen->own != DISK_DATA_WHOLE || seen->other != DISK_DATA_WHOLE) {
        return false;
    }
    /* DRBD keeps its findings only in the bitmap, which the next resync clears. */
    if (replica_move_keeps_old(disk) && disk->differs_bytes == 0 && seen->behind_bytes != 0 &&
        seen->compare_index == disk->verify_index) {
        return say(look, DISK_WORD_COMPARED, look->other, "");
    }
    if (look->moves || lost_blocks_in_repair(cluster_state_view(look->state), disk)) {
        return false;
    }
    bool moved = replica_move_verifies(disk);
    bool leads = moved                 ? replica_move_origin(disk) == look->own->host_id
                 : look->owner_id != 0 ? look->owner_id == look->own->host_id
                                       : look->own->host_id < look->other->host_id;
    if (!leads || seen->comparing || (moved && waits_for_turn(look))) {
        return leads;
    }
    uint64_t from_bytes = seen->compare_index == disk->verify_index ? seen->compared_bytes : 0;
    if (from_bytes >= disk->size_bytes) {
        return say(look, DISK_WORD_COMPARED, look->other, "");
    }
    if (disk->verify_gently && look->view->now_ms < look->view->compare_again_ms) {
        look->plan->wake_ms = look->view->compare_again_ms;
        return true;
    }
    look->plan->order.compare_index = disk->verify_index;
    look->plan->order.from_bytes = from_bytes;
    look->plan->order.only_used = moved;
    return order(look, DISK_ORDER_COMPARE);
}

/*
 * A peer can be ready again before this host has acted on its being out of date, and reporting it again could go on forever.
 * So until the device serves writes, the host plans as if the log had not shown it the new resync yet. That is as safe as any
 * late log entry: only this host can report that resync as complete, and it has not taken part in it.
 */
static void postpone_resync(struct look *look, Drover__DiskCopy *stand_in)
{
    uint64_t index = look->view->behind_index;
    if (index == 0 || look->other->changed_index <= index || is(look->other, DROVER__COPY_STATE__COPY_STATE_BEHIND)) {
        return;
    }
    bool waits = look->seen->suspended || (look->entitled && !look->seen->primary);
    if (waits && look->view->settled && is_source(look) && is(look->other, DROVER__COPY_STATE__COPY_STATE_FILLING)) {
        *stand_in = *look->other;
        stand_in->state = DROVER__COPY_STATE__COPY_STATE_BEHIND;
        look->other = stand_in;
    } else {
        look->plan->behind_index = 0;
    }
}

/* The log may still rely on this replica. Its entry must be newer than the error, so that it voids a pending report of an earlier recovery. */
static bool counts_despite_error(struct look *look)
{
    const Drover__DiskCopy *own = look->own;
    look->plan->blocked_index = look->view->blocked_index != 0 ? look->view->blocked_index : own->changed_index;
    return disk_copy_recovers(own) ? own->changed_index == look->plan->blocked_index : disk_copy_usable(look->disk, own->host_id);
}

/*
 * Rule: a read error detaches the writer's replica only once the log has the other one as the only one in sync, which nothing can drop.
 * A replica without an in-sync peer waits until the usual steps have recorded that peer, or ended the link.
 */
static bool keep_gated(struct look *look)
{
    const struct disk_seen *seen = look->seen;
    if (!seen->gated || seen->blocked) {
        return false;
    }
    bool counts = counts_despite_error(look), writes = seen->leads && look->owner_id == look->own->host_id;
    bool has_peer = look->other != NULL && disk_copy_usable(look->disk, look->other->host_id);
    if (!counts || (has_peer && !writes)) { /* there, the gate's evidence is enough */
        look->plan->open_gate = true;
        look->plan->wake_ms = look->view->now_ms + UNBLOCK_AGAIN_MS;
        return false;
    }
    if (!has_peer && seen->link == DISK_LINK_WAITS && seen->attached && !seen->suspended && !seen->busy) {
        return order(look, DISK_ORDER_DISCONNECT); /* no other step ends a lost resync's link */
    }
    return has_peer && seen->link == DISK_LINK_CONNECTED && seen->other == DISK_DATA_WHOLE && look->view->settled &&
           say(look, DISK_WORD_READY, look->own, "");
}

/* Rule: after a read error, writes continue on the peer only once the log has that replica as the only one in sync. */
static bool keep_blocked(struct look *look)
{
    const Drover__DiskCopy *own = look->own;
    if (!look->seen->blocked) {
        return false;
    }
    bool counts = counts_despite_error(look);
    if (!counts || look->owner_id != own->host_id || cluster_state_view(look->state)->level < 4) {
        look->plan->unblock = true;
        look->plan->wake_ms = look->view->now_ms + UNBLOCK_AGAIN_MS;
        return false;
    }
    if (!look->view->settled) {
        return true;
    }
    if (look->other != NULL && disk_copy_usable(look->disk, look->other->host_id)) {
        return say(look, DISK_WORD_READY, own, "");
    }
    if (is(look->other, DROVER__COPY_STATE__COPY_STATE_FILLING) && !look->seen->peer_unchecked && !is_for_other_pair(look)) {
        return say(look, DISK_WORD_CURRENT, look->other, "");
    }
    return look->seen->busy || order(look, DISK_ORDER_DISCONNECT); /* DRBD then suspends the writes */
}

void disk_plan_make(const struct cluster_state *state, const Drover__DiskRecord *disk,
                    const struct disk_seen *seen, const struct disk_view *view,
                    struct disk_plan *ret_plan)
{
    const Drover__VmRecord *vm = disk->vm_id != 0 ? cluster_state_vm(state, disk->vm_id) : NULL;
    struct look look = {
        .state = state,
        .disk = disk,
        .seen = seen,
        .view = view,
        .own = disk_copy(disk, view->host_id),
        .other = disk_copy_other(disk, view->host_id),
        .owner_id = disk->task != NULL ? disk->task->host_id : vm != NULL ? vm->owner_host_id : 0,
        .entitled = entitled(disk, vm, view->host_id),
        .plan = ret_plan,
    };
    *ret_plan = (struct disk_plan){.behind_index = view->behind_index};
    const Drover__HostRecord *host = cluster_state_host(state, view->host_id);
    if (host == NULL || strcmp(host->incarnation, view->incarnation) != 0) {
        return;
    }
    /* A VMM that has yet to switch to its moved disk does not hold it, and cannot migrate without it. */
    look.entitled = look.entitled &&
                    (!is_left(host, vm, seen) || pool_move_of_vm(cluster_state_view(state), disk->vm_id) != NULL);
    if (look.own == NULL) {
        return; /* nothing that is here without a record is touched: the state may be an old one */
    }
    look.other_host = look.other != NULL ? cluster_state_host(state, look.other->host_id) : NULL;
    if (keep_gated(&look) || keep_blocked(&look) || report_detach(&look)) {
        return;
    }
    report_recovery(&look);
    if (seen->busy) {
        return;
    }
    Drover__DiskCopy stand_in;
    if (look.other != NULL) {
        postpone_resync(&look, &stand_in);
        look.moves = vm != NULL && vm->migration != NULL &&
                     receives(vm->migration, look.own->host_id) !=
                         receives(vm->migration, look.other->host_id);
    }
    (void)(make_target(&look) || remove_copy(&look) || rest(&look) || give_up(&look) || leave_given_up(&look) || make_copy(&look) ||
           release_writes(&look) || drop_wrong_peer(&look) || notice_loss(&look) || notice_departure(&look) ||
           correct_deviation(&look) || step_aside(&look) || settle_restart(&look) ||
           let_go(&look) || join(&look) || first_data(&look) || filled(&look) || open_device(&look) || grow(&look) || compare(&look));
}

uint64_t disk_plan_ready_index(const struct disk_seen *seen, const struct disk_view *view, const struct disk_plan *plan)
{
    return seen->link != DISK_LINK_OFF ? 0 : plan->word.kind == DISK_WORD_READY ? plan->word.changed_index : view->ready_index;
}

bool disk_plan_fails(const struct cluster_state *state, const Drover__DiskRecord *disk, const struct disk_seen *seen,
                     uint64_t host_id)
{
    const Drover__VmRecord *vm = cluster_state_vm(state, disk->vm_id);
    /* Without its own data the guest goes on by the other copy alone, which no record says. After an unreadable sector it gets
     * them back: that copy is being filled, and the VM is well. */
    const Drover__DiskCopy *own = disk_copy(disk, host_id);
    bool fails = own != NULL && is_abandoned(own) ? seen->attached : seen->failing || seen->own == DISK_DATA_UNKNOWN;
    return vm != NULL && vm->owner_host_id == host_id && fails && seen->primary && seen->link == DISK_LINK_CONNECTED &&
           seen->other == DISK_DATA_WHOLE && is_current(disk_copy_other(disk, host_id));
}

bool disk_plan_stuck(const Drover__DiskRecord *disk, const struct disk_seen *seen, uint64_t host_id, bool before)
{
    const Drover__DiskCopy *own = disk_copy(disk, host_id);
    bool goes_on = seen->link == DISK_LINK_CONNECTED && !seen->suspended && !seen->no_data;
    return own != NULL && own->given_up && seen->primary && !goes_on &&
           (before || seen->no_data || seen->link == DISK_LINK_REFUSED);
}

bool disk_plan_deviates(const Drover__DiskRecord *disk, const struct disk_seen *seen, uint64_t host_id)
{
    const Drover__DiskCopy *own = disk_copy(disk, host_id);
    if (!replica_detach_is_unrecorded(disk, host_id) || own->restarted) {
        return false;
    }
    bool is_new = seen->link == DISK_LINK_CONNECTED && seen->behind_bytes == 0; /* it is still writing its cleared bitmap */
    return seen->leads ? seen->no_data && seen->own == DISK_DATA_WHOLE && seen->other == DISK_DATA_WHOLE
                       : seen->own == DISK_DATA_EMPTY && !is_new;
}

bool disk_plan_lost(const Drover__DiskRecord *disk, const struct disk_seen *seen, uint64_t host_id)
{
    const Drover__DiskCopy *own = disk_copy(disk, host_id), *other = disk_copy_other(disk, host_id);
    bool fails = own != NULL && (!seen->made || seen->failing || (own->given_up && !seen->primary));
    return fails && !is(own, DROVER__COPY_STATE__COPY_STATE_MAKING) && other != NULL &&
           disk_copy_usable(disk, other->host_id);
}

bool disk_plan_can_receive(const Drover__DiskRecord *disk, const struct disk_seen *seen)
{
    return disk->move != NULL && replica_move_fills(disk, disk->move->to_host_id) && seen->made && !seen->busy &&
           seen->size_bytes >= disk->size_bytes;
}

bool disk_plan_is_isolated(const Drover__DiskRecord *disk, const struct disk_seen *seen)
{
    return replica_move_is_cut(disk) && seen->attached && seen->link == DISK_LINK_OFF && !seen->suspended &&
           !seen->busy && !seen->failing && seen->own == DISK_DATA_WHOLE;
}

bool disk_plan_may_wait(const struct disk_seen *seen)
{
    return seen->primary || seen->leads || seen->suspended;
}

bool disk_plan_open(const struct cluster_state *state, const Drover__DiskRecord *disk,
                    const struct disk_seen *seen, uint64_t host_id)
{
    const Drover__VmRecord *vm = cluster_state_vm(state, disk->vm_id);
    return entitled(disk, vm, host_id) && is_current(disk_copy(disk, host_id)) && seen->primary &&
           seen->flushes > 0 && !seen->suspended && !seen->no_data;
}
