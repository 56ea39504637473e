/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/decide/standby/standby_plan.h"

#include <stdio.h>
#include <string.h>

#include "consensus/events/reason.h"
#include "consensus/spec/vm_revision.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/pool/pool.h"
#include "consensus/state/pool/pool_snapshot.h"
#include "consensus/state/standby/standby.h"
#include "consensus/state/standby/standby_pool.h"
#include "consensus/state/standby/standby_status.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/disk_location.h"
#include "consensus/state/storage/snapshot.h"
#include "node-agent/decide/cluster/daily_schedule.h"
#include "node-agent/decide/standby/standby_retention.h"

#define AGAIN_MS       UINT64_C(30000)         /* after a snapshot or a start that has failed */
#define ANSWER_MS      (2 * STANDBY_MINUTE_MS) /* a question that is older holds up no others */
#define MOVE_AWAY_MS   (6 * STANDBY_MINUTE_MS) /* a VM stays if the other site is silent for so long */
#define ASKS_AT_ONCE   4u
#define COPIES_AT_ONCE 2u /* first ones, and as many differences */
#define OWN_MOST       4u /* versions of a VM's own disks, while it is not known which of them the other site has */
#define FULL_PERMILLE  850u

/* One VM. */
struct look {
    const struct standby_facts *facts;
    const Drover__ClusterState *record;
    const Drover__Site *site;
    const Drover__Standby *standby;
    const Drover__StandbyNews *news;
    const Drover__StandbyVersion *newest;
    const Drover__VmRecord *vm;
    uint64_t now_ms;
    struct standby_chore *chore;
};

/* A clock that went back makes nobody wait. */
static bool has_passed(uint64_t now_ms, uint64_t then_ms, uint64_t span_ms)
{
    return now_ms - then_ms >= span_ms;
}

static bool order(const struct look *look, Drover__StandbyStep step)
{
    struct standby_chore *chore = look->chore;
    chore->turn.step = step;
    chore->turn.site_id = look->site->site_id;
    if (look->standby != NULL) {
        chore->turn.key = look->standby->key;
        chore->turn.changed_index = look->standby->changed_index;
    }
    chore->turn.uid = chore->uid;
    chore->turn.text = chore->text;
    chore->plain.what_case = DROVER__COMMAND__WHAT_STANDBY_TURN;
    chore->plain.standby_turn = &chore->turn;
    chore->command = &chore->plain;
    return true;
}

static bool order_with(const struct look *look, Drover__StandbyStep step, const char *uid, const char *text)
{
    (void)snprintf(look->chore->uid, sizeof(look->chore->uid), "%.16s", uid);
    (void)snprintf(look->chore->text, sizeof(look->chore->text), "%s", text);
    return order(look, step);
}

/* No other snapshot is being taken, and the last try did not fail just now. */
static bool can_take(const struct look *look)
{
    uint64_t last_ms = look->standby->ours ? look->standby->tried_unix_ms : look->standby->frozen_unix_ms;
    for (size_t i = 0; i < look->record->n_disks; i++) {
        const Drover__DiskRecord *disk = look->record->disks[i];
        if (disk->vm_id == look->vm->vm_id && disk->n_snapshots > 0 &&
            snapshot_is_taking(disk->snapshots[disk->n_snapshots - 1])) {
            return false;
        }
        bool creating = disk_host_count(disk) > 0 ? disk_location_at(disk, 0).creating
                                                  : disk->shared != NULL && disk_is_being_created(disk);
        if (disk->vm_id == look->vm->vm_id && creating &&
            !has_passed(look->now_ms, look->standby->since_unix_ms, MOVE_AWAY_MS)) {
            return false; /* it has just come: a refusal would read like a loss */
        }
    }
    return look->vm->migration == NULL && has_passed(look->now_ms, last_ms, AGAIN_MS);
}

/* ---- this site's --------------------------------------------------------------------- */

static bool is_nearly_full(const Drover__ClusterState *record, const Drover__DiskRecord *disk)
{
    const Drover__SharedPool *shared = pool_of_disk(record, disk)->shared;
    bool full = shared != NULL && shared->used_bytes > shared->size_bytes / 1000 * FULL_PERMILLE;
    for (size_t i = 0; i < record->n_hosts; i++) {
        const Drover__HostStorage *part = pool_on_host(record->hosts[i], disk->pool_id);
        full |= part != NULL && part->filled_percent != 0 && disk_is_stored_on(disk, record->hosts[i]->host_id);
    }
    return full;
}

static bool lacks_room(const struct look *look, const Drover__StandbyVersion *version)
{
    bool builtin = false;
    for (size_t i = 0; i < version->n_disks; i++) {
        const Drover__DiskRecord *disk =
            pool_snapshot_elsewhere(look->record, version->snapshot_id, version->disks[i]->place);
        if (disk != NULL && is_nearly_full(look->record, disk)) {
            return true;
        }
        builtin |= disk == NULL;
    }
    const Drover__DiskSnapshot *snapshot = builtin ? standby_version_snapshot(look->record, version) : NULL;
    for (size_t i = 0; snapshot != NULL && i < snapshot_host_count(snapshot); i++) {
        uint64_t used = 0, size = 0;
        if (look->facts->room(look->facts->owner, snapshot_host_id(snapshot, i), &used, &size) &&
            used > size / 1000 * FULL_PERMILLE) {
            return true;
        }
    }
    return false;
}

/* It needs the one that the other site has, its anchor, and the next one. What a second site has received stays. */
static const Drover__StandbyVersion *spare_of_owner(const struct look *look)
{
    const Drover__Standby *standby = look->standby;
    const Drover__StandbyVersion *had = standby_version_by_id(standby, look->news->has);
    const Drover__StandbyVersion *anchor = standby_version_anchor(look->record, standby, had);
    bool silent =
        look->site->heard_unix_ms != 0 && has_passed(look->now_ms, look->site->heard_unix_ms, STANDBY_HOUR_MS);
    size_t own = 0;
    for (size_t i = 0; i < standby->n_versions; i++) {
        own += standby->versions[i]->snapshot_id != 0;
    }
    for (size_t i = 0; i < standby->n_versions; i++) {
        const Drover__StandbyVersion *version = standby->versions[i];
        bool needed = version == had || version == anchor || version == look->newest || i + 1 == standby->n_versions ||
                      strcmp(version->id, look->news->gets) == 0;
        if (version->snapshot_id == 0
                ? !needed && had != NULL && !look->site->dials
                : (!needed && (had != NULL || own > OWN_MOST)) || (silent && lacks_room(look, version))) {
            return version;
        }
    }
    return NULL;
}

/* A first copy may be on a disk that somebody carries. But the other site may refuse its description, which people then mend. */
static bool is_first_copy(const struct look *look)
{
    const Drover__VmSpec *then = standby_version_machine(look->standby, look->newest)->spec;
    bool refused = look->news->problem[0] != '\0' && look->news->gets[0] == '\0' &&
                   vm_revision(then) != vm_revision(look->vm->spec);
    refused |= standby_status_is_withheld(look->standby);
    return look->news->has[0] == '\0' && !refused && standby_sender(look->record, look->standby) != NULL;
}

static bool answer(const struct look *look)
{
    const Drover__Standby *standby = look->standby;
    const Drover__StandbyVersion *newest = look->newest;
    bool asked = look->news->asked != 0 && look->news->asked != standby->answered;
    bool had = newest != NULL && strcmp(look->news->has, newest->id) == 0;
    if (asked && newest != NULL && newest->snapshot_id != 0 &&
        (had ? standby_version_is_present(look->record, standby, newest) : is_first_copy(look))) {
        return order(look, STANDBY_STEP(SAME));
    }
    bool carried = standby->carry && newest == NULL && look->news->has[0] == '\0';
    return (asked || carried) && can_take(look) && order_with(look, STANDBY_STEP(TAKE), look->facts->random, "");
}

static bool move(const struct look *look)
{
    const Drover__Standby *standby = look->standby;
    const Drover__StandbyVersion *newest = look->newest;
    const char *why = look->news->ours || look->news->turn == 0 ? "that site no longer replicates it"
                      : has_passed(look->now_ms, look->site->heard_unix_ms, MOVE_AWAY_MS)
                          ? "that site is not responding"
                      : standby_vm_unfit(look->record, look->vm) != NULL ? standby_vm_unfit(look->record, look->vm)
                                                                         : look->news->refuses;
    if (why[0] != '\0') {
        return order_with(look, STANDBY_STEP(STAY), "", why);
    }
    if (newest != NULL && newest->snapshot_id != 0 && strcmp(look->news->has, newest->id) != 0) {
        /* It is on its way, unless the hosts that have it are lost. */
        return standby_sender(look->record, standby) == NULL && can_take(look) &&
               order_with(look, STANDBY_STEP(TAKE), look->facts->random, "");
    }
    bool present = newest != NULL && standby_version_is_present(look->record, standby, newest);
    if (standby->move == STANDBY_MOVE(COPIES) && newest != NULL &&
        (present || newest->snapshot_id > standby->move_index)) {
        return order(look, STANDBY_STEP(STOP));
    }
    if (standby->move == STANDBY_MOVE(STOPS) && (present || standby_vm_is_used(look->vm))) {
        return !standby_vm_is_used(look->vm) && order(look, STANDBY_STEP(GIVE));
    }
    return can_take(look) && order_with(look, STANDBY_STEP(TAKE), look->facts->random, "");
}

static bool as_owner(const struct look *look)
{
    const Drover__Standby *standby = look->standby;
    const char *unfit = look->vm != NULL ? standby_vm_unfit(look->record, look->vm) : "";
    if (unfit != NULL && (look->vm == NULL || standby->move == STANDBY_MOVE(NONE))) {
        return !look->site->dials ? order(look, STANDBY_STEP(LEAVE))
               : look->vm == NULL
                   ? order(look, STANDBY_STEP(FOLLOW))
                   : strcmp(standby->problem, unfit) != 0 && order_with(look, STANDBY_STEP(PROBLEM), "", unfit);
    }
    const Drover__StandbyVersion *spare = look->news->ours ? NULL : spare_of_owner(look);
    if (spare != NULL) {
        return order_with(look, STANDBY_STEP(DROP), spare->uid, "");
    }
    if (standby->n_versions > 0 && look->newest != standby->versions[standby->n_versions - 1]) {
        return false; /* one is being taken */
    }
    return standby->move != STANDBY_MOVE(NONE) ? move(look) : !look->news->ours && answer(look);
}

/* ---- the other site's ---------------------------------------------------------------- */

static bool take_over(const struct look *look)
{
    const Drover__Standby *standby = look->standby;
    const Drover__StandbyNews *news = look->news;
    const struct standby_start_order start = {
        standby, standby_version_by_id(standby, news->has), STANDBY_WHY(MOVED), "", news->runs, look->facts->random};
    struct error err = {0};
    if (news->ours || news->move != STANDBY_MOVE(GIVEN) || news->turn <= standby->turn || start.version == NULL ||
        (standby->problem[0] != '\0' && !has_passed(look->now_ms, standby->tried_unix_ms, AGAIN_MS))) {
        return false;
    }
    if (look->site->no_moves) {
        return order_with(look, STANDBY_STEP(PROBLEM), "", STANDBY_NO_MOVES_TEXT);
    }
    if (standby_start_make(look->record, &start, &look->chore->start, &err) != 0) {
        return order_with(look, STANDBY_STEP(PROBLEM), "", err.text);
    }
    (void)order(look, STANDBY_STEP(PROBLEM));
    look->chore->command = &look->chore->start.command;
    return true;
}

/* What the VM has written here, and the other site never got, is kept before anything takes its place. */
static bool keep(const struct look *look)
{
    const Drover__VmRecord *vm = look->vm;
    const Drover__HostRecord *owner =
        vm != NULL && vm->owner_host_id != 0 ? cluster_state_host(look->facts->state, vm->owner_host_id) : NULL;
    /* It was taken for off with all hosts, and its own has neither said that it has booted, nor was it found dead. */
    bool runs = owner != NULL && owner->state == DROVER__HOST_STATE__HOST_STATE_UP &&
                has_passed(look->now_ms, look->standby->since_unix_ms, STANDBY_WAIT_MS);
    if (look->standby->twice ? owner == NULL : runs) {
        return order(look, STANDBY_STEP(KEEP));
    }
    if (vm == NULL || vm->owner_host_id != 0 || (look->standby->kept && !standby_vm_is_used(vm))) {
        return false;
    }
    for (size_t i = 0; !standby_vm_is_used(vm) && look->standby->kept_id != 0 && i < look->record->n_disks; i++) {
        const Drover__DiskSnapshot *snapshot = snapshot_find(look->record->disks[i], look->standby->kept_id);
        if (snapshot != NULL && snapshot_is_taken(snapshot)) {
            return order(look, STANDBY_STEP(KEEP));
        }
    }
    return (standby_vm_is_used(vm) || can_take(look)) && order_with(look, STANDBY_STEP(KEEP), look->facts->random, "");
}

/* The one that has its versions; else one that has the newest, or its anchor; else the one with most room. NULL: none can. */
static const Drover__HostRecord *choose_host(const struct look *look)
{
    const Drover__Standby *standby = look->standby;
    const Drover__HostRecord *best = NULL;
    const Drover__StandbyVersion *anchor = standby_version_anchor(look->record, standby, look->newest);
    uint64_t most = 0;
    enum standby_pool_fit best_fit = STANDBY_POOL_FIT_FALLBACK;
    bool bound = standby->n_gone > 0;
    for (size_t i = 0; i < standby->n_versions; i++) {
        bound |= standby->versions[i]->snapshot_id == 0;
    }
    for (size_t i = 0; !bound && i < look->record->n_hosts; i++) {
        const Drover__HostRecord *host = look->record->hosts[i];
        uint64_t used = 0, size = 0;
        enum standby_pool_fit fit = standby_pool_fit(look->record, standby, host);
        if (host->state != DROVER__HOST_STATE__HOST_STATE_UP || fit < best_fit) {
            continue;
        }
        most = fit > best_fit ? 0 : most;
        best_fit = fit;
        bool known = look->facts->room(look->facts->owner, host->host_id, &used, &size) && used < size;
        bool near = look->newest != NULL ? standby_version_is_on(look->record, standby, look->newest, host)
                                         : strcmp(look->site->carried_host, host->name) == 0;
        bool anchored = anchor != NULL && standby_version_is_on(look->record, standby, anchor, host);
        uint64_t worth = near ? UINT64_MAX : anchored ? UINT64_MAX - 1 : known ? size - used : 1;
        best = worth > most ? host : best;
        most = worth > most ? worth : most;
    }
    return bound ? standby_host(look->record, standby) : best;
}

/* Of this site's other VMs: how many receive the same kind of version, and how many have asked just now. */
static void count_busy(const struct look *look, unsigned *ret_copies, unsigned *ret_asks)
{
    *ret_copies = *ret_asks = 0;
    for (size_t i = 0; i < look->record->n_standbys; i++) {
        const Drover__Standby *other = look->record->standbys[i];
        const Drover__HostRecord *host = standby_host(look->record, other);
        bool stands = other->problem[0] != '\0' || (host != NULL && host->state != DROVER__HOST_STATE__HOST_STATE_UP) ||
                      (other->incoming != NULL && standby_pool_failing(look->record, other) != NULL);
        if (other->site_id == look->site->site_id && !stands &&
            (other->n_versions == 0) == (look->standby->n_versions == 0)) {
            *ret_copies += other->incoming != NULL && standby_heard(other)->offer != NULL;
            *ret_asks += other->awaits && (standby_heard(other)->offer != NULL ||
                                           !has_passed(look->now_ms, other->asked_unix_ms, ANSWER_MS));
        }
    }
}

/* The other site's answer is of no use: its hosts that have that version are lost, or this site has refused it. */
static bool ask_again(const struct look *look)
{
    const Drover__Standby *standby = look->standby;
    const Drover__StandbyNews *news = look->news;
    return news->ours && news->offer == NULL && news->move == STANDBY_MOVE(NONE) && news->answered == standby->asked &&
           has_passed(look->now_ms, standby->asked_unix_ms, look->site->every_minutes * STANDBY_MINUTE_MS) &&
           order(look, STANDBY_STEP(ASK));
}

static bool fetch(const struct look *look)
{
    const char *no_host = look->site->dials || look->record->n_pools == 0
                              ? "no host at the DR site can store disks: see 'drover storage list' there"
                              : "no host at the primary site can use the VM's pools: see 'drover pool list' there";
    const Drover__Standby *standby = look->standby;
    const Drover__StandbyNews *news = look->news;
    bool answered = standby->awaits && news->answered == standby->asked, moves = news->move != STANDBY_MOVE(NONE);
    bool has = look->newest != NULL && strcmp(look->newest->id, news->has) == 0;
    unsigned copies = 0, asks = 0;
    if (answered && has) {
        return order(look, STANDBY_STEP(FRESH));
    }
    count_busy(look, &copies, &asks);
    if (news->offer != NULL && !has && (answered || moves)) {
        const Drover__HostRecord *host = choose_host(look);
        if ((copies >= COPIES_AT_ONCE && !moves) ||
            (standby->problem[0] != '\0' && !has_passed(look->now_ms, standby->tried_unix_ms, AGAIN_MS))) {
            return false;
        }
        look->chore->turn.host = host != NULL ? host->name : look->chore->turn.host;
        return host != NULL ? order(look, STANDBY_STEP(RECEIVE)) : order_with(look, STANDBY_STEP(PROBLEM), "", no_host);
    }
    bool due = look->newest == NULL ||
               has_passed(look->now_ms, standby->asked_unix_ms, look->site->every_minutes * STANDBY_MINUTE_MS);
    return standby->awaits ? ask_again(look) : due && !moves && asks < ASKS_AT_ONCE && order(look, STANDBY_STEP(ASK));
}

static bool as_follower(const struct look *look)
{
    const Drover__Standby *standby = look->standby;
    if (keep(look) || take_over(look)) {
        return true;
    }
    if (standby->incoming != NULL) {
        bool has_lost_pool = standby_pool_holds(look->record, standby->incoming, NULL);
        return has_lost_pool || strcmp(look->news->has, standby->incoming->id) != 0 ? order(look, STANDBY_STEP(ABANDON))
                                                                                    : ask_again(look);
    }
    const Drover__StandbyVersion *spare = standby_retention_spare(standby);
    if (spare != NULL) {
        return order_with(look, STANDBY_STEP(DROP), spare->uid, "");
    }
    return look->news->ours && standby->move == STANDBY_MOVE(NONE) && fetch(look);
}

/* ---- either ---------------------------------------------------------------------------- */

static bool of_vm(const struct look *look)
{
    const Drover__Standby *standby = look->standby;
    if (standby->host[0] != '\0' && standby_host(look->record, standby) == NULL) {
        return order(look, STANDBY_STEP(HOST_LOST));
    }
    for (size_t i = 0; i < standby->n_versions; i++) {
        const Drover__StandbyVersion *version = standby->versions[i];
        if (standby->leaves || standby_version_state(look->record, version) == STANDBY_VERSION_LOST) {
            const Drover__DiskSnapshot *snapshot = standby_version_snapshot(look->record, version);
            return order_with(look, STANDBY_STEP(DROP), version->uid,
                              snapshot != NULL ? REASON_TEXT(snapshot, why) : "");
        }
    }
    if (standby->leaves || look->site->ended) {
        return !standby->leaves && order(look, STANDBY_STEP(LEAVE));
    }
    return standby->ours ? as_owner(look) : as_follower(look);
}

bool standby_plan_tests(const struct cluster_state *state, const Drover__Standby *standby,
                        const Drover__StandbyVersion *version)
{
    const Drover__HostRecord *host = standby_host(cluster_state_view(state), standby);
    if (standby->ours || version == NULL || version->snapshot_id != 0 || host == NULL ||
        host->state != DROVER__HOST_STATE__HOST_STATE_UP || standby_is_locked(cluster_state_view(state), standby)) {
        return false;
    }
    const Drover__VmSpec *spec = standby_version_machine(standby, version)->spec;
    const struct cluster_vms *vms = cluster_state_host_vms(state, host->host_id);
    uint64_t bytes = spec->memory_bytes;
    for (size_t i = 0; i < vms->count; i++) {
        bytes += vms->at[i]->spec->memory_bytes;
    }
    return !spec->container && spec->n_nics > 0 && bytes <= host->memory_bytes;
}

/* One each morning: the one whose last test was longest ago. */
static bool test(struct look *look)
{
    uint64_t since_ms = daily_schedule_last_end(look->facts->clock, 0), oldest_ms = UINT64_MAX;
    const Drover__Standby *chosen = NULL;
    for (size_t i = 0; look->site->dials && look->site->set_unix_ms < since_ms && i < look->record->n_standbys; i++) {
        const Drover__Standby *standby = look->record->standbys[i];
        uint64_t last_ms =
            standby->test != NULL && standby->test->begun_unix_ms <= look->now_ms ? standby->test->begun_unix_ms : 0;
        if (standby->site_id != look->site->site_id || standby->leaves) {
            continue;
        }
        if (last_ms >= since_ms) {
            return false;
        }
        if (last_ms < oldest_ms &&
            standby_plan_tests(look->facts->state, standby, standby_latest(look->record, standby))) {
            chosen = standby;
            oldest_ms = last_ms;
        }
    }
    look->standby = chosen;
    return chosen != NULL && order(look, STANDBY_STEP(TEST));
}

static bool lateness(const struct look *look)
{
    const Drover__Site *site = look->site;
    const Drover__Standby *first = NULL;
    char text[ERROR_TEXT_SIZE];
    size_t late = 0, all = 0;
    for (size_t i = 0; i < look->record->n_standbys; i++) {
        const Drover__Standby *standby = look->record->standbys[i];
        bool is_late = standby->site_id == site->site_id && standby_is_late(site, standby, look->now_ms);
        first = first == NULL && is_late ? standby : first;
        late += is_late;
        all += standby->site_id == site->site_id;
    }
    if (site->ended || first == NULL || site->late) {
        return site->ended ? all == 0 && order(look, STANDBY_STEP(SITE_GONE))
                           : first == NULL && site->late && order(look, STANDBY_STEP(IN_TIME));
    }
    (void)snprintf(text, sizeof(text), "%zu of %zu standbys between this site and '%s' %s lagging, such as '%s': %s",
                   late, all, site->name, late == 1 ? "is" : "are", first->name,
                   standby_site_answers(site, look->now_ms) ? "see 'drover standby list'"
                                                            : "that site is not responding");
    return order_with(look, STANDBY_STEP(LATE), "", text);
}

static bool add(const struct look *look)
{
    const Drover__ClusterState *record = look->record;
    for (size_t i = 0;
         !look->site->dials && !look->site->ended && record->n_standbys < STANDBYS_MAX && i < record->n_vms; i++) {
        if (standby_vm_unfit(record, record->vms[i]) == NULL && standby_of_vm(record, record->vms[i]->vm_id) == NULL) {
            look->chore->turn.vm_id = record->vms[i]->vm_id;
            return order(look, STANDBY_STEP(ADD));
        }
    }
    return false;
}

static bool of_site(struct look *look, struct standby_memory *memory)
{
    uint64_t waits_index = look->site->waits_index;
    if (waits_index > memory->waits_index) {
        memory->waits_index = waits_index;
        memory->waits_ms = look->facts->now_ms;
    }
    if (waits_index != 0 && look->facts->now_ms - memory->waits_ms >= STANDBY_WAIT_MS) {
        look->chore->turn.changed_index = waits_index;
        return order(look, STANDBY_STEP(WAITED));
    }
    return add(look) || (waits_index == 0 && lateness(look)) || test(look);
}

static void begin(struct standby_chore *chore)
{
    *chore = (struct standby_chore){.plain = DROVER__COMMAND__INIT, .turn = DROVER__STANDBY_TURN__INIT};
}

bool standby_plan_next(const struct standby_facts *facts, struct standby_memory *memory,
                       struct standby_chore *ret_chore)
{
    const Drover__ClusterState *record = cluster_state_view(facts->state);
    size_t count = record->n_sites + record->n_standbys;
    begin(ret_chore);
    for (size_t i = 0; i < count; i++) {
        size_t at = (memory->next + i) % count;
        struct look look = {.facts = facts, .record = record, .now_ms = facts->clock->now_unix_ms, .chore = ret_chore};
        if (at < record->n_sites) {
            look.site = record->sites[at];
        } else {
            look.standby = record->standbys[at - record->n_sites];
            look.site = standby_site(record, look.standby->site_id);
            look.news = standby_heard(look.standby);
            look.newest = standby_latest(record, look.standby);
            look.vm = standby_vm(record, look.standby);
        }
        if (at < record->n_sites ? of_site(&look, memory) : of_vm(&look)) {
            memory->next = at + 1;
            return true;
        }
    }
    return false;
}

void standby_plan_done(struct standby_chore *chore)
{
    standby_start_done(&chore->start);
}

void standby_plan_refused(uint64_t site_id, const char *key, const char *why, struct standby_chore *ret_chore)
{
    Drover__Site site = DROVER__SITE__INIT;
    const struct look look = {.site = &site, .chore = ret_chore};
    begin(ret_chore);
    site.site_id = site_id;
    (void)order_with(&look, STANDBY_STEP(PROBLEM), "", why);
    ret_chore->turn.key = (char *)(uintptr_t)key; /* only packed from */
}
