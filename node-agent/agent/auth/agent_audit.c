/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/auth/agent_audit.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/id.h"
#include "base/log.h"
#include "consensus/state/auth/access_audit.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/record.h"
#include "node-agent/agent/cluster/agent_time.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/agent/monitor/agent_history.h"
#include "node-agent/history/audit_tally.h"
#include "node-agent/history/history_file.h"
#include "node-agent/history/history_worker.h"
#include "node-agent/history/metrics_file.h"
#include "node-agent/peers/propose.h"

#define SAVE_MS     60000u
#define LOOK_MS     5000u
#define PENDING_MAX 1024u

struct agent_audit {
    const struct member_context *context;
    struct propose *propose;
    struct agent_history *history;
    char path[PATH_MAX];
    Drover__HostAudit *log;
    bool loaded, changed, closed;
    bool pending_saved; /* the file has entries that wait */
    unsigned jobs;
    int trouble;
    uint64_t file_ms; /* the next read or write is not before then */
    uint64_t sent_id; /* of the entry that is being proposed; 0: none */
    uint64_t send_ms;
};

struct file_job {
    struct history_job job;
    struct agent_audit *audit;
    struct buffer body;
    Drover__HostAudit *read;
    int rv;
};

/* ---- the file, on the history's thread ---- */

static void load_run(struct history_job *job)
{
    struct file_job *work = (struct file_job *)job;
    CLEANUP(buffer_done) struct buffer file = {0};
    int rv = history_file_read(work->audit->path, &file);
    rv = rv != 0 ? rv : metrics_file_decode(work->audit->context->self.cluster_id, 0, &file, &work->body);
    work->rv = rv != 0 ? rv : audit_tally_decode(work->body.data, work->body.size, &work->read);
}

static void save_run(struct history_job *job)
{
    struct file_job *work = (struct file_job *)job;
    const struct agent_audit *audit = work->audit;
    CLEANUP(buffer_done) struct buffer file = {0};
    int rv = metrics_file_encode(audit->context->self.cluster_id, 0, &work->body, &file);
    work->rv = rv != 0 ? rv : history_file_write(agent_history_folder(audit->history), audit->path, &file);
}

/* ---- the file, on the loop ---- */

static void end_job(struct file_job *work)
{
    struct agent_audit *audit = work->audit;
    if (work->rv != 0 && work->rv != audit->trouble) {
        log_warn(audit->context->log, "cannot use this host's part of the audit log file=%s err=%s", audit->path,
                 err_text(work->rv));
    }
    audit->trouble = work->rv;
    audit->jobs--;
    record_free(work->read);
    buffer_done(&work->body);
    free(work);
}

/* A damaged file is written over. What was counted while the file was read follows its content. */
static void load_done(struct history_job *job)
{
    struct file_job *work = (struct file_job *)job;
    struct agent_audit *audit = work->audit;
    work->rv = work->rv == -ENOENT ? 0 : work->rv;
    if (work->read != NULL) {
        audit->pending_saved = work->read->n_pending > 0;
        work->rv = audit_tally_join(work->read, audit->log);
    }
    if (work->read != NULL && work->rv == 0) {
        record_free(audit->log);
        audit->log = TAKE(work->read);
    }
    audit->loaded = work->rv == 0 || work->rv == DROVER_EMALFORMED || work->rv == DROVER_EVERSION || work->rv == -EIO;
    audit->file_ms = audit->loaded ? 0 : audit->file_ms;
    end_job(work);
}

static void save_done(struct history_job *job)
{
    struct file_job *work = (struct file_job *)job;
    work->audit->changed |= work->rv != 0;
    end_job(work);
}

static void use_file(struct agent_audit *audit)
{
    struct file_job *work = calloc(1, sizeof(*work));
    if (work == NULL) {
        return;
    }
    work->audit = audit;
    work->job = audit->loaded ? (struct history_job){.run = save_run, .done = save_done}
                              : (struct history_job){.run = load_run, .done = load_done};
    int rv = audit->loaded ? buffer_reserve(&work->body, drover__host_audit__get_packed_size(audit->log) + 1) : 0;
    if (rv == 0 && audit->loaded) {
        work->body.size = drover__host_audit__pack(audit->log, work->body.data);
    }
    if (rv != 0 || !agent_history_post(audit->history, &work->job)) {
        buffer_done(&work->body);
        free(work);
        return;
    }
    audit->jobs++;
    if (audit->loaded) {
        audit->changed = false;
        audit->pending_saved = audit->log->n_pending > 0;
    }
}

/* ---- entries for the cluster ---- */

static void drop_pending(Drover__HostAudit *log, uint64_t id)
{
    size_t kept = 0;
    for (size_t i = 0; i < log->n_pending; i++) {
        if (log->pending[i]->audit->id == id) {
            record_free(log->pending[i]);
        } else {
            log->pending[kept++] = log->pending[i];
        }
    }
    log->n_pending = kept;
}

static void on_sent(void *owner, const struct propose_answer *answer)
{
    struct agent_audit *audit = owner;
    if (answer->error == 0) {
        drop_pending(audit->log, audit->sent_id);
    }
    audit->sent_id = 0;
    audit->changed |= answer->error != 0 || audit->pending_saved;
    audit->send_ms = answer->error != 0 ? clock_now_ms() + audit->context->timing.retry_ms : 0;
    if (!audit->closed) {
        agent_turn_wake(audit->context->turn);
    }
}

/* Access events are older than the audit log, and need not wait for its level. */
static const Drover__Command *next_pending(const struct agent_audit *audit)
{
    uint32_t level = cluster_state_view(audit->context->state)->level;
    for (size_t i = 0; level != 0 && i < audit->log->n_pending; i++) {
        if (level >= ACCESS_AUDIT_LEVEL || audit->log->pending[i]->what_case == DROVER__COMMAND__WHAT_EVENT_ADD) {
            return audit->log->pending[i];
        }
    }
    return NULL;
}

static int propose_pending(struct agent_audit *audit, const Drover__Command *pending, uint64_t now_ms)
{
    Drover__Command command = *pending;
    if (command.what_case == DROVER__COMMAND__WHAT_EVENT_ADD && cluster_state_view(audit->context->state)->level < 4) {
        command.audit = NULL; /* it would turn a repeated access into an entry */
    }
    return propose_command(audit->propose, &command, now_ms, 2 * audit->context->timing.lease_ms, on_sent, audit);
}

static void send_next(struct agent_audit *audit, uint64_t now_ms)
{
    if (audit->log->n_pending == 0 || audit->sent_id != 0 || now_ms < audit->send_ms) {
        return;
    }
    const Drover__Command *command = next_pending(audit);
    if (command != NULL && propose_pending(audit, command, now_ms) == 0) {
        audit->sent_id = command->audit->id;
    } else if (!audit->pending_saved) {
        audit->changed = true;
    }
}

static int add_pending(Drover__HostAudit *log, const Drover__Command *command)
{
    if (log->n_pending >= PENDING_MAX) {
        return DROVER_ELIMIT;
    }
    void *larger = realloc((void *)log->pending, (log->n_pending + 1) * sizeof(Drover__Command *));
    if (larger == NULL) {
        return -ENOMEM;
    }
    log->pending = (Drover__Command **)larger;
    log->pending[log->n_pending] = record_copy(command);
    if (log->pending[log->n_pending] == NULL) {
        return -ENOMEM;
    }
    log->n_pending++;
    return 0;
}

/* Gives `command->audit` its ID. */
static void enqueue(struct agent_audit *audit, Drover__Command *command)
{
    Drover__Audit *entry = command->audit;
    int rv = id_random_bytes(&entry->id, sizeof(entry->id));
    entry->id |= 1;
    rv = rv != 0 ? rv : add_pending(audit->log, command);
    if (rv != 0) {
        log_warn(audit->context->log,
                 "cannot record a request in the audit log user=%s from=%s action=%s object=%s err=%s", command->by,
                 entry->source, entry->action, entry->object, err_text(rv));
    }
    agent_turn_wake(audit->context->turn);
}

void agent_audit_record(struct agent_audit *audit, const char *by, const Drover__Audit *entry)
{
    const struct member_context *context = audit->context;
    const Drover__ClusterState *view = cluster_state_view(context->state);
    if (context->known == NULL && view->version != 0 && view->level < ACCESS_AUDIT_LEVEL) {
        return;
    }
    Drover__Audit numbered = *entry;
    Drover__AuditAdd order = DROVER__AUDIT_ADD__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    order.host_id = context->self.host_id;
    order.unix_ms = agent_time_ms(context->time);
    command.by = (char *)(uintptr_t)by; /* only copied */
    command.audit = &numbered;
    command.what_case = DROVER__COMMAND__WHAT_AUDIT_ADD;
    command.audit_add = &order;
    enqueue(audit, &command);
}

void agent_audit_access(struct agent_audit *audit, const Drover__Command *command, const char *source)
{
    const Drover__Event *event = command->event_add->event;
    for (size_t i = 0; i < audit->log->n_pending; i++) {
        const Drover__Command *other = audit->log->pending[i];
        if (other->what_case == DROVER__COMMAND__WHAT_EVENT_ADD && strcmp(other->by, command->by) == 0 &&
            access_audit_repeats(other->event_add->event, event, event->unix_ms)) {
            return;
        }
    }
    Drover__Audit entry = DROVER__AUDIT__INIT;
    Drover__Command numbered = *command;
    entry.action = event->kind;
    entry.source = (char *)(uintptr_t)source; /* only copied */
    numbered.audit = &entry;
    enqueue(audit, &numbered);
}

/* ---- tallies ---- */

/* A flood must not wake the decisions: the next tick saves the count. */
const Drover__AuditTally *agent_audit_count(struct agent_audit *audit, const char *by, const Drover__Audit *entry)
{
    Drover__HostAudit *log = audit->log;
    uintptr_t last = log->n_tallies > 0 ? (uintptr_t)log->tallies[log->n_tallies - 1] : 0;
    if (audit_tally_count(log, by, entry, agent_time_ms(audit->context->time)) != 0) {
        return NULL;
    }
    audit->changed = true;
    const Drover__AuditTally *tally = log->tallies[log->n_tallies - 1];
    return (uintptr_t)tally != last ? tally : NULL;
}

const Drover__HostAudit *agent_audit_local(const struct agent_audit *audit)
{
    return audit->log;
}

/* ---- its life ---- */

int agent_audit_create(const struct member_context *context, struct propose *propose, struct agent_history *history,
                       struct agent_audit **ret_audit)
{
    struct agent_audit *audit = calloc(1, sizeof(*audit));
    Drover__HostAudit *log = malloc(sizeof(*log));
    if (audit == NULL || log == NULL) {
        free(audit);
        free(log);
        return -ENOMEM;
    }
    drover__host_audit__init(log);
    audit->context = context;
    audit->propose = propose;
    audit->history = history;
    audit->log = log;
    (void)snprintf(audit->path, sizeof(audit->path), "%s/audit.%u", agent_history_folder(history),
                   HISTORY_FILE_VERSION);
    *ret_audit = audit;
    return 0;
}

uint32_t agent_audit_tick(struct agent_audit *audit)
{
    uint64_t now_ms = clock_now_ms();
    if (!audit->context->active) {
        return UINT32_MAX;
    }
    send_next(audit, now_ms);
    if (audit->jobs == 0 && now_ms >= audit->file_ms && (!audit->loaded || audit->changed)) {
        audit->file_ms = now_ms + SAVE_MS;
        use_file(audit);
    }
    return audit->log->n_pending > 0 ? audit->context->timing.retry_ms : LOOK_MS;
}

void agent_audit_close(struct agent_audit *audit, void (*closed)(void *owner), void *owner)
{
    audit->closed = true;
    if (audit->loaded && (audit->changed || audit->log->n_pending > 0)) {
        use_file(audit);
    }
    closed(owner);
}

void agent_audit_free(struct agent_audit *audit)
{
    if (audit != NULL) {
        record_free(audit->log);
        free(audit);
    }
}
