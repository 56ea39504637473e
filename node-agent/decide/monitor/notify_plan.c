/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/decide/monitor/notify_plan.h"
#include "consensus/events/event.h"
#include "consensus/state/monitor/clock_events.h"
#include "consensus/state/monitor/health.h"
#include "consensus/state/monitor/notify_events.h"
#include "consensus/state/monitor/mtu_events.h"
#include "consensus/state/update/update.h"

#include <string.h>

#include "base/clock.h"

#define AGAIN_MS        30000u
#define AGAIN_DOUBLINGS 5u /* up to 16 minutes */

#define COMMON_OUTAGE_MS 60000u /* within which all hosts report it */

#define ENDS_MAX    3
#define SUBJECT_MAX 100u

#define BLOCKS_LOST      "disk.blocks_lost"
#define BLOCKS_RECOVERED "disk.blocks_recovered"

/* What somebody must see to, or would ask about the next day, and what ends it. docs/reference/events.md has all kinds. */
static const struct trouble {
    const char *kind;
    const char *ends[ENDS_MAX];
    bool brief; /* if it has ended before anybody could be told, nobody is */
} troubles[] = {
    {"host.suspect", {"host.heard", "host.up"}, true},
    {"host.stalled", {"host.stall_ended"}, true},
    {"host.dead", {"host.up"}, false},
    {"host.not_booted", {"host.up"}, false},
    {"host.unprovable", {"host.heard", "host.up"}, false},
    {"host.power_wrong", {"host.power_proven"}, false},
    {"host.power_unknown", {"host.heard", "host.up"}, false},
    {"host.storage_full", {"host.storage_room"}, false},
    {"pool.unreachable", {"pool.reachable"}, true},
    {"pool.exhausted", {"pool.writable"}, false},
    {"host.storage_failed", {"host.storage"}, true},
    {"host.storage_locked", {"host.storage"}, true},
    {"host.certificate_ends", {"host.certificate_lasts"}, false},
    {"host.acme_failed", {"host.acme_issued", "host.acme_off"}, false},
    {CLOCK_WRONG, {CLOCK_RIGHT}, false},
    {PACKETS_CUT, {PACKETS_WHOLE}, false},
    {HEALTH_SICK, {HEALTH_WELL}, false},
    {"host.evacuating", {"host.evacuated"}, false},
    {"host.evacuation_stuck", {"host.evacuated", "host.healthy"}, false},
    {"host.uplink_down", {"host.uplink_up"}, false},
    {"network.unreachable", {"network.reachable"}, false},
    {"ups.on_battery", {"ups.on_mains"}, false},
    {"ups.low", {"ups.on_mains"}, false},
    {"ups.unreachable", {"ups.reachable"}, false},
    {"ups.fault", {"ups.fault_cleared"}, false},
    {"ups.battery_worn", {"ups.battery_good"}, false},
    {"host.encryption_failed", {"host.encryption_works"}, false},
    {"host.overloaded", {NULL}, false},
    {"cluster.new_defaults", {NULL}, false},
    {"quorum.lost", {"quorum.restored"}, false},
    {"cluster.ha_lost", {"cluster.ha"}, false},
    {"token.expiring", {NULL}, false},
    {"directory.away", {"directory.back"}, true},
    {"vm.panicked", {NULL}, false},
    {"vm.hang_reset", {NULL}, false},
    {"vm.hung", {"vm.hang_ended"}, false},
    {"vm.problem", {NULL}, false},
    {"vm.unable", {"vm.started"}, false},
    {"vm.waiting", {"vm.started", "vm.wanted"}, true},
    {"vm.lost", {"vm.started"}, false},
    {"vm.storage_trouble", {"vm.storage_well"}, true},
    {"disk.differs", {"disk.verified"}, false},
    {"disk.move_failed", {NULL}, false},
    {"disk.move_slow", {NULL}, false},
    {"disk.source_saved", {NULL}, false},
    {"disk.lost", {NULL}, false},
    {BLOCKS_LOST, {BLOCKS_RECOVERED}, false},
    {"disk.unreadable", {NULL}, false},
    {"backup.failed", {"backup.done"}, false},
    {"backup.removed", {"backup.kept"}, false},
    {"backup.late", {"backup.in_time"}, false},
    {"backup.near_limit", {"backup.below_limit"}, false},
    {"pool.nearly_full", {"pool.space_freed"}, false},
    {"copy.late", {"copy.in_time"}, false},
    {"import.failed", {"import.finish", "import.undo"}, false},
    {"standby.late", {"standby.in_time"}, false},
    {"standby.twice", {"standby.once"}, false},
    {"standby.suspect", {"standby.released"}, false},
    {"standby.full", {NULL}, false},
    {"standby.test_failed", {NULL}, false},
    {"standby.follows", {NULL}, false},
    {"standby.gone", {NULL}, false},
    {"migration.automatic", {NULL}, false},
    {"migration.gave_up", {"migration.done"}, false},
    {"migration.lost", {NULL}, false},
    {UPDATE_STOPPED, {NULL}, false},
    {"update.checks_failing", {"update.checks_work"}, false},
    {"update.left", {NULL}, false},
    {"update.tomorrow", {NULL}, false},
    {"update.first", {NULL}, false},
    {"update.drill_failed", {NULL}, false},
    {"update.done", {NULL}, false}, /* people read it in the morning */
    {NOTIFY_EVENTS_FAILED, {NULL}, false}, /* by the other way: is_own_failure() */
};

#define TROUBLES (sizeof(troubles) / sizeof(troubles[0]))

static bool ends(const struct trouble *trouble, const char *kind)
{
    for (unsigned i = 0; i < ENDS_MAX && trouble->ends[i] != NULL; i++) {
        if (strcmp(trouble->ends[i], kind) == 0) {
            return true;
        }
    }
    return false;
}

static const char *pool_of(const Drover__Event *event)
{
    return event->arguments != NULL ? event->arguments->pool : "";
}

/* Of a VM if one of them is about one, else of the same host and pool. */
static bool is_same(const Drover__Event *one, const Drover__Event *other)
{
    return one->vm_id == other->vm_id &&
           (one->vm_id != 0 || (one->host_id == other->host_id && strcmp(pool_of(one), pool_of(other)) == 0));
}

/* It has ended before anybody could be told. */
static bool is_over(const Drover__ClusterState *record, size_t position, const struct trouble *trouble)
{
    const Drover__Event *event = record->events[position];
    for (size_t i = position + 1; trouble->brief && i < record->n_events; i++) {
        if (is_same(record->events[i], event) && ends(trouble, record->events[i]->kind)) {
            return true;
        }
    }
    return false;
}

/* This way does not work, or did not: there is no use in telling that by itself. Of the other way only if it still does not. */
static bool is_own_failure(const Drover__ClusterState *record, const Drover__Event *event, enum notify_way way)
{
    bool mail = notify_events_failed(event, true);
    return strcmp(event->kind, NOTIFY_EVENTS_FAILED) == 0 &&
           (mail == (way == NOTIFY_MAIL) || notify_events_trouble(record, mail) != event);
}

/* Its host was reset on purpose, and is not back yet. If it stays away, the update stops, and says so. */
static bool is_of_drill(const Drover__ClusterState *record, size_t position)
{
    const Drover__Event *event = record->events[position];
    bool silence = strcmp(event->kind, "host.suspect") == 0 || strcmp(event->kind, "host.dead") == 0;
    for (size_t i = position; silence && i > 0; i--) {
        const Drover__Event *earlier = record->events[i - 1];
        bool its = earlier->host_id == event->host_id;
        if (its && strcmp(earlier->kind, UPDATE_DRILL_RESET) == 0) {
            return true;
        }
        silence = !(its && (strcmp(earlier->kind, "host.up") == 0 || strcmp(earlier->kind, "host.rebooted") == 0 ||
                            strcmp(earlier->kind, UPDATE_DRILL_NONE) == 0));
    }
    return false;
}

/* One host has lost a pool, and an event soon afterwards says that all have. */
static bool is_of_common_outage(const Drover__ClusterState *record, size_t position)
{
    const Drover__Event *event = record->events[position];
    bool is_loss = event->host_id != 0 && strcmp(event->kind, "pool.unreachable") == 0;
    for (size_t i = position + 1; is_loss && i < record->n_events; i++) {
        const Drover__Event *later = record->events[i];
        if (later->host_id == 0 && strcmp(later->kind, event->kind) == 0 && strcmp(pool_of(later), pool_of(event)) == 0) {
            return later->unix_ms <= event->unix_ms + COMMON_OUTAGE_MS;
        }
    }
    return false;
}

static bool is_muted(const Drover__ClusterState *record, size_t position)
{
    return is_of_drill(record, position) || is_of_common_outage(record, position);
}

/* NULL: nobody is told of it. */
static const struct trouble *find(const char *kind)
{
    for (size_t i = 0; i < TROUBLES; i++) {
        if (strcmp(kind, troubles[i].kind) == 0) {
            return &troubles[i];
        }
    }
    return NULL;
}

/* Only a failed snapshot that leaves a disk with one replica names a host (move_source.h). */
static bool stalls_resync(const Drover__Event *event)
{
    return event->host_id != 0 && strcmp(event->kind, "snapshot.failed") == 0;
}

/* What was told already, and since when anybody is to be told. */
struct since {
    uint64_t told_index, named_index;
    bool happened[TROUBLES]; /* there is such an event */
};

/* The end of a trouble that was told, or is now. */
static bool is_end(const Drover__ClusterState *record, size_t position, const struct since *since)
{
    const Drover__Event *event = record->events[position];
    if (strcmp(event->kind, HEALTH_WELL) == 0) {
        return true; /* each ends a warning of its own, which a host may have several of, and for longer than events are kept */
    }
    if (strcmp(event->kind, "ups.on_mains") == 0 || strcmp(event->kind, BLOCKS_RECOVERED) == 0) {
        return true; /* the same for each UPS, and for each disk */
    }
    for (size_t t = 0; t < TROUBLES; t++) {
        if (!since->happened[t] || !ends(&troubles[t], event->kind)) {
            continue;
        }
        for (size_t i = position; i > 0 && record->events[i - 1]->index > since->named_index; i--) {
            const Drover__Event *earlier = record->events[i - 1];
            if (is_same(earlier, event) && ends(&troubles[t], earlier->kind)) {
                break; /* it had ended before */
            }
            if (is_same(earlier, event) && strcmp(earlier->kind, troubles[t].kind) == 0) {
                return (earlier->index <= since->told_index || !troubles[t].brief) && !is_muted(record, i - 1);
            }
        }
    }
    return false;
}

const char *notify_way_kind(enum notify_way way)
{
    return way == NOTIFY_MAIL ? NOTIFY_EVENTS_MAIL : NOTIFY_EVENTS_WEBHOOK;
}

bool notify_way_set(const Drover__ClusterState *record, enum notify_way way)
{
    const Drover__NotifyTarget *target = record->notify;
    return target != NULL && (way == NOTIFY_MAIL ? target->mail_to : target->webhook)[0] != '\0';
}

static uint32_t left_ms(uint64_t from_unix_ms, uint32_t limit_ms, uint64_t now_unix_ms)
{
    uint64_t until_ms = from_unix_ms + limit_ms;
    /* A leader whose clock is behind the last one's waits no longer than it should. */
    return now_unix_ms >= until_ms ? 0 : until_ms - now_unix_ms < limit_ms ? (uint32_t)(until_ms - now_unix_ms) : limit_ms;
}

bool notify_plan(const Drover__ClusterState *record, enum notify_way way, uint64_t now_unix_ms, struct notify_news *ret_news)
{
    const Drover__Event *told = NULL;
    struct notify_news news = {0};
    bool urgent = false; /* the hosts may lose power before the pause ends */
    if (!notify_way_set(record, way)) {
        return false;
    }
    for (size_t i = record->n_events; i > 0 && told == NULL; i--) {
        told = strcmp(record->events[i - 1]->kind, notify_way_kind(way)) == 0 ? record->events[i - 1] : NULL;
    }
    struct since since = {.told_index = record->notify->since_index, .named_index = record->notify->since_index};
    struct legacy_event_storage storage;
    uint64_t sent_index = told != NULL ? event_read(told, &storage)->index : 0;
    since.told_index = sent_index > since.told_index ? sent_index : since.told_index;
    for (size_t i = 0; i < record->n_events; i++) {
        const Drover__Event *event = record->events[i];
        const struct trouble *trouble = is_own_failure(record, event, way) ? NULL : find(event->kind);
        if (trouble != NULL) {
            since.happened[trouble - troubles] = true;
        }
        if (event->index > since.told_index && (trouble != NULL ? !is_over(record, i, trouble) && !is_muted(record, i) : stalls_resync(event) || is_end(record, i, &since))) {
            if (news.count < NOTIFY_EVENTS) {
                news.events[news.count] = event;
            }
            news.count++;
            urgent |= strcmp(event->kind, "ups.low") == 0;
            news.up_to = event->index;
        }
    }
    if (news.count == 0) {
        return false;
    }
    news.wait_ms = left_ms(news.events[0]->unix_ms, NOTIFY_GATHER_MS, now_unix_ms);
    uint32_t pause_ms = told == NULL ? 0 : left_ms(told->unix_ms, NOTIFY_PAUSE_MS, now_unix_ms);
    news.wait_ms = urgent ? 0 : pause_ms > news.wait_ms ? pause_ms : news.wait_ms;
    *ret_news = news;
    return true;
}

bool notify_is_trouble(const char *kind)
{
    return find(kind) != NULL;
}

size_t notify_subject_size(const char *text)
{
    size_t size = strnlen(text, SUBJECT_MAX);
    while (size > 0 && text[size] != '\0' && text[size] != ' ') {
        size--;
    }
    return size;
}

uint32_t notify_again_ms(unsigned failures)
{
    unsigned doublings = failures == 0 ? 0 : failures - 1;
    return AGAIN_MS << (doublings < AGAIN_DOUBLINGS ? doublings : AGAIN_DOUBLINGS);
}

bool notify_alone_look(struct notify_alone *alone, bool has_leader, uint64_t now_ms)
{
    if (has_leader) {
        *alone = (struct notify_alone){0};
        return false;
    }
    alone->since_ms = alone->since_ms == 0 ? now_ms : alone->since_ms;
    if (alone->told || now_ms - alone->since_ms < NOTIFY_ALONE_MS) {
        return false;
    }
    alone->told = true;
    return true;
}
