/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/storage/agent_shared.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/log.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/pool/shared.h"
#include "consensus/state/storage/disk.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/agent/storage/chain_list.h"
#include "node-agent/agent/storage/shared_job.h"
#include "node-agent/agent/storage/shared_pools.h"
#include "node-agent/decide/storage/shared_plan.h"
#include "node-agent/peers/propose.h"
#include "storage/disk/disk_order.h"

#define JOB_LIMIT_MS      120000u
#define RETRY_MS          250u
#define BACKOFF_DOUBLINGS 6u
#define FAILURES_TO_TELL  3u
#define FAILURES_TO_YIELD 7u /* at least 30 s */
/* Per pool. Jobs that go through a disk's data count separately, so that they never delay a start. */
#define SHORT_JOBS_MAX 8u
#define LONG_JOBS_MAX  3u /* of each kind */

struct entry {
    struct entry *next;
    struct agent_shared *shared;
    char uid[DISK_UID_SIZE];
    uint64_t pool_id;
    const Drover__DiskRecord *disk; /* during a look; NULL: no record concerns this host */
    struct shared_seen seen;
    uint64_t grant_index, granted_ms;
    struct shared_job job;
    struct shared_plan plan; /* of the job */
    struct shared_call call;
    bool is_long, reporting;
    uint64_t reported_index; /* nothing is planned before this entry is applied here */
    unsigned failures;
    uint64_t started_ms, retry_ms;
    char problem[ERROR_TEXT_SIZE];
    Drover__DiskStatus status;
};

struct agent_shared {
    const struct member_context *context;
    struct propose *propose;
    struct shared_pools pools;
    struct entry *first;
    bool changed, settled, vacated, closed;
    uint64_t looked_index, wake_ms;
    Drover__DiskStatus **statuses;
    char *chains; /* chain_list.h */
};

static const Drover__HostRecord *own_host(const struct agent_shared *shared)
{
    return cluster_state_host(shared->context->state, shared->context->self.host_id);
}

static void on_changed(void *owner)
{
    struct agent_shared *shared = owner;
    shared->changed = true;
    if (!shared->closed) {
        agent_turn_wake(shared->context->turn);
    }
}

/* ---- jobs and reports ---- */

static void on_idle(void *owner)
{
    const struct entry *entry = owner;
    on_changed(entry->shared);
}

static bool is_overdue(const struct entry *entry, uint64_t now_ms)
{
    return !entry->is_long && now_ms >= entry->started_ms + JOB_LIMIT_MS;
}

static void on_done(void *owner, const struct store_result *result)
{
    struct entry *entry = owner;
    int error = result->error.code;
    if (entry->plan.job == STORE_JOB_CALL) {
        entry->call.done(entry->call.owner, &result->error);
        return;
    }
    if (entry->plan.job == STORE_JOB_FENCE) {
        entry->seen.measured_bytes = result->measured_bytes;
    }
    shared_plan_ended(&entry->seen, &entry->plan, error, result->token);
    if (error == DROVER_ECANCELLED || (error == 0 && entry->plan.job == STORE_JOB_CLOSE)) {
        return; /* each failed attachment is followed by a close */
    }
    entry->failures = error != 0 ? entry->failures + 1 : 0;
    if (error != 0 && entry->failures < FAILURES_TO_YIELD && is_overdue(entry, clock_now_ms())) {
        entry->failures = FAILURES_TO_YIELD;
    }
    entry->seen.failing = entry->failures >= FAILURES_TO_TELL;
    if (error != 0) {
        unsigned doublings = entry->failures < BACKOFF_DOUBLINGS ? entry->failures : BACKOFF_DOUBLINGS;
        entry->retry_ms = clock_now_ms() + (RETRY_MS << doublings);
        if (error == -EBUSY ? entry->failures == BACKOFF_DOUBLINGS : strcmp(entry->problem, result->error.text) != 0) {
            log_warn(entry->shared->context->log, "disk %s: %s", entry->uid, result->error.text);
        }
    }
    (void)snprintf(entry->problem, sizeof(entry->problem), "%s", result->error.text);
}

static int start_job(struct entry *entry, const struct store_work *work, uint32_t limit_ms)
{
    unsigned running = 0;
    entry->started_ms = clock_now_ms();
    entry->is_long = limit_ms == 0 || limit_ms > JOB_LIMIT_MS;
    for (const struct entry *other = entry->shared->first; other != NULL; other = other->next) {
        running += other->pool_id == entry->pool_id && other->is_long == entry->is_long &&
                   (!entry->is_long || other->plan.job == work->job) && shared_job_is_busy(&other->job);
    }
    return running >= (entry->is_long ? LONG_JOBS_MAX : SHORT_JOBS_MAX)
               ? -EBUSY
               : shared_job_start(&entry->job, entry->shared->context->loop, work, limit_ms);
}

static void on_answer(void *owner, const struct propose_answer *answer)
{
    struct entry *entry = owner;
    entry->reporting = false;
    if (answer->error == 0) {
        entry->reported_index = answer->index;
    } else {
        entry->retry_ms = clock_now_ms() + RETRY_MS;
    }
    on_idle(entry);
}

static void send_report(struct entry *entry, Drover__GrantReport *report, uint64_t now_ms)
{
    const struct agent_shared *shared = entry->shared;
    Drover__Command command = DROVER__COMMAND__INIT;
    if (report->step == GRANT_STEP(PROBLEM) && entry->seen.failing) {
        report->problem = entry->problem;
    }
    command.what_case = DROVER__COMMAND__WHAT_GRANT_REPORT;
    command.grant_report = report;
    entry->reporting =
        propose_command(shared->propose, &command, now_ms, 2 * shared->context->timing.lease_ms, on_answer, entry) == 0;
}

/* ---- entries ---- */

static struct entry *find(const struct agent_shared *shared, const char *uid)
{
    struct entry *entry = shared->first;
    while (entry != NULL && strcmp(entry->uid, uid) != 0) {
        entry = entry->next;
    }
    return entry;
}

static struct entry *find_or_add(struct agent_shared *shared, uint64_t pool_id, const char *uid)
{
    struct entry *entry = find(shared, uid);
    if (entry != NULL) {
        return entry;
    }
    entry = malloc(sizeof(*entry));
    if (entry != NULL) {
        *entry = (struct entry){.next = shared->first,
                                .shared = shared,
                                .pool_id = pool_id,
                                .job = {.done = on_done, .idle = on_idle, .owner = entry}};
        (void)snprintf(entry->uid, sizeof(entry->uid), "%s", uid);
        shared->first = entry;
    }
    return entry;
}

static int on_found(void *owner, uint64_t pool_id, const struct store_attachment *attachment)
{
    struct entry *entry = find_or_add(owner, pool_id, attachment->uid);
    if (entry == NULL) {
        return -ENOMEM;
    }
    if (entry->pool_id == pool_id) {
        memcpy(entry->seen.token, attachment->token, sizeof(entry->seen.token));
        entry->seen.open_bytes = attachment->open_bytes;
    }
    return 0;
}

static bool pool_in_use(void *owner, uint64_t pool_id)
{
    const struct agent_shared *shared = owner;
    const struct entry *entry = shared->first;
    while (entry != NULL && entry->pool_id != pool_id) {
        entry = entry->next;
    }
    return entry != NULL;
}

static struct shared_plan plan_of(const struct entry *entry, const Drover__DiskRecord *disk, uint64_t now_ms)
{
    const struct agent_shared *shared = entry->shared;
    const struct shared_view view = {.record = cluster_state_view(shared->context->state),
                                     .host = own_host(shared),
                                     .reached = shared_pools_watch(&shared->pools, entry->pool_id)->reached,
                                     .granted_for_ms = now_ms - entry->granted_ms,
                                     .vacated = shared->vacated};
    return shared_plan_make(disk, &entry->seen, &view);
}

static void follow_grant(struct entry *entry, uint64_t index, uint64_t now_ms)
{
    if (index == entry->grant_index) {
        return;
    }
    if (entry->plan.job != STORE_JOB_CLOSE) {
        shared_job_cancel(&entry->job);
    }
    entry->grant_index = index;
    entry->granted_ms = entry->retry_ms = now_ms;
    entry->failures = 0;
    entry->seen.failing = false;
}

static void look_at(struct entry *entry, uint64_t now_ms)
{
    struct agent_shared *shared = entry->shared;
    const Drover__DiskGrant *grant = shared_plan_grant(entry->disk, own_host(shared));
    const struct store *store = shared_pools_store(&shared->pools, entry->pool_id);
    follow_grant(entry, grant != NULL ? grant->index : 0, now_ms);
    shared_job_check(&entry->job, now_ms);
    if (entry->plan.job == STORE_JOB_CALL && shared_plan_awaits_halt(entry->disk)) {
        shared_job_cancel(&entry->job);
    }
    if (now_ms < entry->retry_ms) {
        shared->wake_ms = entry->retry_ms < shared->wake_ms ? entry->retry_ms : shared->wake_ms;
        return;
    }
    if (store == NULL || shared_job_is_busy(&entry->job) || entry->reporting ||
        shared->looked_index < entry->reported_index) {
        return;
    }
    if (!shared->settled && (!shared->vacated || plan_of(entry, entry->disk, now_ms).job != STORE_JOB_CLOSE)) {
        return; /* the last hosts of a cluster shut down without a quorum */
    }
    entry->plan = plan_of(entry, entry->disk, now_ms);
    const struct store_work work = {.job = entry->plan.job,
                                    .store = store,
                                    .uid = entry->uid,
                                    .disk = entry->disk,
                                    .measures = grant != NULL && shared_disk_is_outdated(entry->disk),
                                    .use = grant != NULL ? grant->use : GRANT_USE(UPKEEP)};
    if (work.job != STORE_JOB_NONE) {
        bool is_long = work.job == STORE_JOB_REMOVE || (work.disk != NULL && work.disk->made_from[0] != '\0');
        (void)start_job(entry, &work, is_long ? 0 : JOB_LIMIT_MS); /* the next look tries again */
    } else if (entry->plan.report.step != GRANT_STEP(UNSPECIFIED)) {
        send_report(entry, &entry->plan.report, now_ms);
    }
}

static void look(struct agent_shared *shared, uint64_t now_ms)
{
    const Drover__ClusterState *record = cluster_state_view(shared->context->state);
    const Drover__HostRecord *host = own_host(shared);
    shared->wake_ms = shared_pools_look(&shared->pools, shared->settled ? host : NULL, now_ms);
    int rv = shared->settled && shared->pools.first != NULL ? chain_list_update(record, &shared->chains) : 0;
    if (rv != 0) {
        log_warn(shared->context->log, "cannot list the chains of NFS disks in /run: %s", err_text(rv));
    }
    for (size_t i = 0; shared->pools.first != NULL && i < record->n_disks; i++) {
        const Drover__DiskRecord *disk = record->disks[i];
        struct entry *entry = shared_plan_concerns(disk, host) ? find_or_add(shared, disk->pool_id, disk->uid) : NULL;
        if (entry != NULL) {
            entry->disk = disk;
        }
    }
    for (struct entry **at = &shared->first; *at != NULL;) {
        struct entry *entry = *at;
        look_at(entry, now_ms);
        if (entry->disk != NULL || entry->seen.token[0] != '\0' || entry->reporting ||
            shared_job_is_busy(&entry->job)) {
            entry->status.disk_id = entry->disk != NULL && entry->disk->task != NULL ? entry->disk->disk_id : 0;
            entry->disk = NULL;
            at = &entry->next;
        } else {
            *at = entry->next;
            free(entry);
        }
    }
}

uint32_t agent_shared_tick(struct agent_shared *shared, bool settled, bool vacated)
{
    uint64_t now_ms = clock_now_ms(), index = cluster_state_applied_index(shared->context->state);
    if (!shared->context->active || shared->context->identity->witness || shared->closed) {
        return UINT32_MAX;
    }
    shared->changed |= vacated != shared->vacated;
    shared->vacated = vacated;
    if (shared->changed || settled != shared->settled || index != shared->looked_index || now_ms >= shared->wake_ms) {
        shared->changed = false;
        shared->settled = settled;
        shared->looked_index = index;
        look(shared, now_ms);
    }
    return shared->wake_ms == UINT64_MAX ? UINT32_MAX : (uint32_t)(shared->wake_ms - now_ms);
}

/* ---- for other modules ---- */

bool agent_shared_is_open(const struct agent_shared *shared, const Drover__DiskRecord *disk)
{
    const struct entry *entry = find(shared, disk->uid);
    return entry != NULL && shared_pools_watch(&shared->pools, disk->pool_id)->reached &&
           (entry->plan.job != STORE_JOB_CLOSE || !shared_job_is_busy(&entry->job)) &&
           shared_plan_is_open(disk, &entry->seen, own_host(shared));
}

bool agent_shared_is_vacated(const struct agent_shared *shared)
{
    for (const struct entry *entry = shared->first; entry != NULL; entry = entry->next) {
        bool is_closing = !shared->vacated || entry->reporting || entry->plan.job == STORE_JOB_CLOSE;
        const struct shared_watch *watch = shared_pools_watch(&shared->pools, entry->pool_id);
        if (is_closing && !entry->seen.failing && watch->reached && !watch->space.full) {
            return false;
        }
    }
    return true;
}

void agent_shared_written(struct agent_shared *shared, const Drover__DiskRecord *disk)
{
    struct entry *entry = find(shared, disk->uid);
    if (entry != NULL) {
        if (entry->plan.job == STORE_JOB_FLUSH) {
            shared_job_cancel(&entry->job); /* it began before these writes */
        }
        entry->seen.written = true;
        on_changed(shared);
    }
}

/* The variables disk follows the last one. NULL: this host has no grant for it. */
static const struct entry *entry_at(const struct agent_shared *shared, const Drover__VmSpec *spec, size_t index)
{
    const Drover__DiskRecord *disk =
        disk_find(cluster_state_view(shared->context->state),
                  index < spec->n_disks ? spec->disks[index]->disk_id : spec->vars_disk_id);
    return shared_plan_grant(disk, own_host(shared)) != NULL ? find(shared, disk->uid) : NULL;
}

bool agent_shared_is_lost(const struct agent_shared *shared, const Drover__VmRecord *vm, uint64_t now_ms)
{
    for (size_t i = 0; shared->first != NULL && i <= vm->spec->n_disks; i++) {
        const struct entry *entry = entry_at(shared, vm->spec, i);
        if (entry != NULL && shared_watch_is_alone(shared_pools_watch(&shared->pools, entry->pool_id), now_ms)) {
            return true;
        }
    }
    return false;
}

bool agent_shared_cannot_open(const struct agent_shared *shared, const Drover__VmRecord *vm, uint64_t now_ms)
{
    for (size_t i = 0; shared->first != NULL && i <= vm->spec->n_disks; i++) {
        const struct entry *entry = entry_at(shared, vm->spec, i);
        if (entry != NULL &&
            (entry->failures >= FAILURES_TO_YIELD || (shared_job_is_busy(&entry->job) && is_overdue(entry, now_ms)))) {
            return true;
        }
    }
    return agent_shared_is_lost(shared, vm, now_ms);
}

bool agent_shared_is_idle(const struct agent_shared *shared, const Drover__DiskRecord *disk)
{
    const struct entry *entry = find(shared, disk->uid);
    if (entry == NULL || !shared->settled || shared_job_is_busy(&entry->job) ||
        !shared_pools_watch(&shared->pools, disk->pool_id)->reached ||
        shared_disk_holder(disk) != shared->context->self.host_id ||
        disk->shared->holder->index != entry->grant_index) {
        return false;
    }
    const struct shared_plan plan = plan_of(entry, disk, clock_now_ms());
    return plan.job == STORE_JOB_NONE && plan.report.step == GRANT_STEP(UNSPECIFIED);
}

int agent_shared_run(struct agent_shared *shared, const Drover__DiskRecord *disk, const struct shared_call *call)
{
    struct entry *entry = find(shared, disk->uid);
    const struct store_work work = {.job = STORE_JOB_CALL,
                                    .store = agent_shared_store(shared, disk->pool_id),
                                    .disk = disk,
                                    .function = call->run,
                                    .context = call->context};
    if (entry == NULL || work.store == NULL || !agent_shared_is_idle(shared, disk)) {
        return -EBUSY;
    }
    entry->plan.job = STORE_JOB_CALL;
    entry->call = *call;
    return start_job(entry, &work, call->limit_ms);
}

const struct store *agent_shared_store(struct agent_shared *shared, uint64_t pool_id)
{
    return shared_pools_watch(&shared->pools, pool_id)->reached ? shared_pools_store(&shared->pools, pool_id) : NULL;
}

void agent_shared_report(struct agent_shared *shared, Drover__LeaseRequest *request)
{
    size_t count = request->n_disks;
    for (const struct entry *entry = shared->first; entry != NULL; entry = entry->next) {
        count += entry->status.disk_id != 0;
    }
    Drover__DiskStatus **list =
        count > request->n_disks ? realloc(shared->statuses, count * sizeof(Drover__DiskStatus *)) : NULL;
    if (list == NULL) {
        return;
    }
    for (size_t i = 0; i < request->n_disks; i++) {
        list[i] = request->disks[i];
    }
    request->disks = shared->statuses = list;
    for (struct entry *entry = shared->first; entry != NULL; entry = entry->next) {
        uint64_t disk_id = entry->status.disk_id;
        if (disk_id != 0) {
            drover__disk_status__init(&entry->status);
            entry->status.disk_id = disk_id;
            list[request->n_disks++] = &entry->status;
        }
    }
}

/* ---- life cycle ---- */

int agent_shared_create(const struct member_context *context, struct propose *propose, struct agent_shared **ret_shared)
{
    struct agent_shared *shared = calloc(1, sizeof(*shared));
    if (shared == NULL) {
        return -ENOMEM;
    }
    shared->context = context;
    shared->propose = propose;
    shared->pools = (struct shared_pools){context, propose, on_changed, on_found, pool_in_use, shared, NULL};
    *ret_shared = shared;
    return 0;
}

void agent_shared_close(struct agent_shared *shared, void (*closed)(void *owner), void *owner)
{
    shared->closed = true;
    shared->settled = false;
    for (struct entry *entry = shared->first; entry != NULL; entry = entry->next) {
        shared_job_close(&entry->job);
    }
    shared_pools_close(&shared->pools);
    closed(owner);
}

void agent_shared_free(struct agent_shared *shared)
{
    if (shared == NULL) {
        return;
    }
    while (shared->first != NULL) {
        struct entry *entry = shared->first;
        shared->first = entry->next;
        free(entry);
    }
    shared_pools_done(&shared->pools);
    free(shared->chains);
    free(shared->statuses);
    free(shared);
}
