/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/decide/monitor/alerts.h"
#include "consensus/state/auth/token_expiry.h"
#include "consensus/state/backup/backup.h"
#include "consensus/state/monitor/certificate_events.h"
#include "consensus/state/monitor/clock_events.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/backup/offsite.h"
#include "consensus/state/cluster/selftest.h"
#include "consensus/state/update/update.h"

#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "consensus/state/pool/pool_usage.h"
#include "node-agent/decide/cluster/cluster_clock.h"

#define CERTIFICATE_S (21u * 86400) /* before its end: time enough to get another one */

enum told {
    TOLD_NOTHING,
    TOLD_BEGIN,
    TOLD_END,
};

/* Which of the two was said last, of this host (0: of the cluster). */
static enum told last_told(const Drover__ClusterState *view, const char *begin, const char *end, uint64_t host_id)
{
    for (size_t i = view->n_events; i > 0; i--) {
        const Drover__Event *event = view->events[i - 1];
        if (host_id == 0 || event->host_id == host_id) {
            if (strcmp(event->kind, begin) == 0) {
                return TOLD_BEGIN;
            }
            if (strcmp(event->kind, end) == 0) {
                return TOLD_END;
            }
        }
    }
    return TOLD_NOTHING;
}

static bool look_backups(const Drover__ClusterState *view, uint64_t now_unix_ms, struct alerts_event *ret_event)
{
    const Drover__VmRecord *vm = NULL;
    size_t late = backup_count_late(view, now_unix_ms, &vm);
    bool told = last_told(view, "backup.late", "backup.in_time", 0) == TOLD_BEGIN;
    if ((late > 0) == told) {
        return false;
    }
    ret_event->message = late > 0 ? EVENT_BACKUPS_LATE : EVENT_BACKUPS_IN_TIME;
    ret_event->arguments = (struct event_arguments){.count = late, .vm = vm != NULL ? vm->spec->name : NULL};
    return true;
}

static bool look_backup_limit(const Drover__ClusterState *view, struct alerts_event *ret_event)
{
    bool told = last_told(view, "backup.near_limit", "backup.below_limit", 0) == TOLD_BEGIN;
    bool near = view->n_backups >= (told ? BACKUP_COUNT_LOW : BACKUP_COUNT_HIGH);
    if (view->level < 4 || near == told) {
        return false;
    }
    ret_event->message = near ? EVENT_BACKUPS_NEAR_LIMIT : EVENT_BACKUPS_BELOW_LIMIT;
    ret_event->arguments = (struct event_arguments){.count = view->n_backups, .total = LIMIT_BACKUPS};
    return true;
}

/* 0: no alert is open. An earlier pool may have had the same name. */
static uint64_t told_percent(const Drover__ClusterState *view, const Drover__PoolRecord *pool)
{
    for (size_t i = view->n_events; i > 0 && view->events[i - 1]->index > pool->pool_id; i--) {
        const Drover__Event *event = view->events[i - 1];
        if ((event->message == EVENT_POOL_NEARLY_FULL || event->message == EVENT_POOL_SPACE_FREED) &&
            event->arguments != NULL && strcmp(event->arguments->pool, pool->name) == 0) {
            return event->arguments->percent;
        }
    }
    return 0;
}

static bool look_pools(const Drover__ClusterState *view, struct alerts_event *ret_event)
{
    for (size_t i = 0; i < view->n_pools; i++) {
        const Drover__PoolRecord *pool = view->pools[i];
        uint64_t percent = pool_usage_percent(pool), told = told_percent(view, pool);
        uint64_t level = percent >= POOL_USAGE_URGENT_PERCENT ? POOL_USAGE_URGENT_PERCENT : POOL_USAGE_HIGH_PERCENT;
        bool rises = percent >= level && told < level, known = pool->shared != NULL && pool->shared->size_bytes != 0;
        if (rises || (known && told != 0 && percent < POOL_USAGE_CLEARED_PERCENT)) {
            ret_event->message = rises ? EVENT_POOL_NEARLY_FULL : EVENT_POOL_SPACE_FREED;
            ret_event->arguments = (struct event_arguments){.pool = pool->name, .percent = rises ? percent : 0};
            return true;
        }
    }
    return false;
}

static bool look_copies(const Drover__ClusterState *view, uint64_t now_unix_ms, struct alerts_event *ret_event)
{
    const Drover__BackupCopyPlace *late = offsite_first_late(view, now_unix_ms);
    bool told = last_told(view, "copy.late", "copy.in_time", 0) == TOLD_BEGIN;
    if ((late != NULL) == told) {
        return false;
    }
    ret_event->message = late != NULL ? EVENT_OFFSITE_COPY_LATE : EVENT_OFFSITE_COPIES_IN_TIME;
    if (late != NULL) {
        ret_event->arguments = (struct event_arguments){
            .location = late->folder, .days = offsite_days(late), .removable = offsite_is_disk(late)};
    }
    return true;
}

/* While ACME works, a short remaining lifetime is normal. */
static bool look_certificate(const Drover__ClusterState *view, size_t position, const struct alerts_facts *facts,
                             struct alerts_event *ret_event)
{
    const Drover__HostRecord *host = view->hosts[position];
    uint64_t now_unix_s = facts->now_unix_ms / MS_PER_S, until_unix_s = facts->certificate_unix_s[position];
    bool renews = facts->certificate_renews[position] && certificate_events_renewal_failed(view, host->host_id) == NULL;
    bool ends = until_unix_s != 0 && until_unix_s < now_unix_s + (renews ? 0 : CERTIFICATE_S);
    bool told = certificate_events_expiring(view, host->host_id) != NULL;
    if (ends == told || (!ends && until_unix_s == 0)) {
        return false; /* a host that is silent tells nothing */
    }
    ret_event->host_id = host->host_id;
    ret_event->message = !ends                        ? EVENT_HOST_CERTIFICATE_RENEWED
                         : until_unix_s <= now_unix_s ? EVENT_HOST_CERTIFICATE_EXPIRED
                                                      : EVENT_HOST_CERTIFICATE_EXPIRES;
    ret_event->arguments = (struct event_arguments){.host = host->name, .unix_ms = until_unix_s * MS_PER_S};
    return true;
}

static bool is_expiry_told(const Drover__ClusterState *view, const Drover__AccessTokenRecord *token)
{
    for (size_t i = view->n_events; i > 0; i--) {
        const Drover__EventArguments *told = view->events[i - 1]->arguments;
        if (view->events[i - 1]->message == EVENT_API_TOKEN_EXPIRES && told != NULL &&
            told->unix_ms == token->expires_unix_ms && strcmp(told->token, token->name) == 0) {
            return true;
        }
    }
    return false;
}

static bool look_tokens(const Drover__ClusterState *view, uint64_t now_unix_ms, struct alerts_event *ret_event)
{
    for (size_t i = 0; view->level >= 4 && i < view->n_access_tokens; i++) {
        const Drover__AccessTokenRecord *token = view->access_tokens[i];
        if (token_expiry_is_near(token, now_unix_ms) && !is_expiry_told(view, token)) {
            ret_event->message = EVENT_API_TOKEN_EXPIRES;
            ret_event->arguments = (struct event_arguments){.token = token->name, .unix_ms = token->expires_unix_ms};
            return true;
        }
    }
    return false;
}

static void describe(int64_t off_ms, struct event_arguments *arguments)
{
    uint64_t minutes = (uint64_t)(off_ms < 0 ? -off_ms : off_ms) / (60 * MS_PER_S), hours = minutes / 60;
    arguments->count = hours >= 48 ? hours / 24 : hours >= 2 ? hours : minutes;
    arguments->unit = hours >= 48 ? "days" : hours >= 2 ? "hours" : "minutes";
    arguments->ahead = off_ms > 0;
}

/* The cluster goes by another one: but logins and certificates on that host don't. */
static bool look_clock(const Drover__ClusterState *view, const Drover__HostRecord *host, int64_t off_ms,
                       struct alerts_event *ret_event)
{
    bool told = clock_events_wrong(view, host->host_id) != NULL, wrong = llabs(off_ms) >= CLUSTER_CLOCK_OFF_MS;
    if (wrong == told || (off_ms == 0 && host->state != DROVER__HOST_STATE__HOST_STATE_UP)) {
        return false;
    }
    ret_event->host_id = host->host_id;
    ret_event->message = wrong ? EVENT_HOST_CLOCK_WRONG : EVENT_HOST_CLOCK_RIGHT;
    ret_event->arguments.host = host->name;
    if (wrong) {
        describe(off_ms, &ret_event->arguments);
    }
    return true;
}

static bool look_update_checks(const Drover__ClusterState *view, const Drover__HostRecord *host, uint64_t now_unix_ms,
                               struct alerts_event *ret_event)
{
    bool told = last_told(view, "update.checks_failing", "update.checks_work", host->host_id) == TOLD_BEGIN;
    bool failing = update_checks_are_failing(host, now_unix_ms);
    if (view->level < 4 || failing == told) {
        return false;
    }
    ret_event->host_id = host->host_id;
    ret_event->message = failing ? EVENT_UPDATE_CHECKS_FAILING : EVENT_UPDATE_CHECKS_WORK;
    ret_event->arguments.host = host->name;
    ret_event->arguments.reason = failing ? "see 'drover node show'" : NULL; /* apt may quote a secret URL */
    return true;
}

/* Only what was there can be lost: a cluster of two hosts is no trouble. */
static bool look_ha(struct alerts_memory *memory, const Drover__ClusterState *view, const struct alerts_facts *facts,
                    struct alerts_event *ret_event)
{
    bool on = facts->no_ha[0] == '\0';
    enum told told = last_told(view, "cluster.ha_lost", "cluster.ha", 0);
    /* A test VM takes memory that a failover would get back: the failover cancels the self-test. */
    if ((on ? told == TOLD_END : told != TOLD_END) || selftest_is_running(view->selftest)) {
        memory->ha_since_ms = 0;
        return false;
    }
    memory->ha_since_ms = memory->ha_since_ms == 0 ? facts->now_ms : memory->ha_since_ms;
    if (facts->now_ms - memory->ha_since_ms < ALERTS_HA_MS) {
        return false;
    }
    memory->ha_since_ms = 0;
    ret_event->message = on ? EVENT_HA_AVAILABLE : EVENT_HA_LOST;
    ret_event->arguments.reason = facts->no_ha;
    return true;
}

bool alerts_next(struct alerts_memory *memory, const struct cluster_state *state, const struct alerts_facts *facts,
                  struct alerts_event *ret_event)
{
    const Drover__ClusterState *view = cluster_state_view(state);
    *ret_event = (struct alerts_event){0};
    for (size_t i = 0; i < view->n_hosts && i < LIMIT_HOSTS; i++) {
        if (look_certificate(view, i, facts, ret_event)) {
            return true;
        }
        if (look_clock(view, view->hosts[i], facts->clock_off_ms[i], ret_event) ||
            look_update_checks(view, view->hosts[i], facts->now_unix_ms, ret_event)) {
            return true;
        }
    }
    return look_ha(memory, view, facts, ret_event) || look_backups(view, facts->now_unix_ms, ret_event) ||
           look_copies(view, facts->now_unix_ms, ret_event) || look_backup_limit(view, ret_event) ||
           look_tokens(view, facts->now_unix_ms, ret_event) || look_pools(view, ret_event);
}
