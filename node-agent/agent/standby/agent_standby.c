/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/standby/agent_standby.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/id.h"
#include "base/log.h"
#include "base/process.h"
#include "consensus/events/problem.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/record.h"
#include "consensus/state/standby/standby.h"
#include "consensus/state/standby/standby_status.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/snapshot.h"
#include "node-agent/agent/cluster/agent_time.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/agent/standby/standby_file.h"
#include "node-agent/agent/storage/agent_repairs.h"
#include "node-agent/child/child_run.h"
#include "node-agent/config/config.h"
#include "node-agent/decide/cluster/daily_schedule.h"
#include "node-agent/decide/leader/controller.h"
#include "node-agent/decide/standby/standby_plan.h"
#include "node-agent/peers/propose.h"
#include "proto/frame.h"
#include "proto/standby_protocol.h"

#define LOOK_MS    5000u /* some things are due by the clock */
#define CALM_MS    100u  /* between two looks, however much changes */
#define REFUSED_MS 1000u
#define RESTART_MS 5000u
#define PATH_SIZE  (LIMIT_PATH_SIZE + 32)

/* The last news of a site, until the log has them. */
struct heard {
    struct agent_standby *standby;
    uint64_t site_id;
    Drover__SiteNews *news; /* NULL: none wait */
    bool telling;
    uint64_t index; /* at which the part before was applied */
};

struct agent_standby {
    const struct member_context *context;
    struct propose *propose;
    struct agent_repairs *repairs; /* as of the last tick */
    uint64_t seen_index, looked_ms;
    /* drover-standby: */
    struct child_run *run; /* NULL: it does not */
    uint64_t start_ms;
    struct buffer view, said;
    int view_error; /* of the last write */
    struct heard heard[STANDBY_SITES_MAX];
    /* While this host leads: */
    struct standby_memory memory;
    bool ordering;
    uint64_t order_ms, ordered_index;
    uint64_t taken_site_id; /* of the VM that the order takes over; 0: it is another one */
    char taken_key[STANDBY_ID_SIZE];
    void (*closed)(void *owner);
    void *closed_owner;
};

static const Drover__ClusterState *record_of(const struct agent_standby *standby)
{
    return cluster_state_view(standby->context->state);
}

static bool propose(struct agent_standby *standby, const Drover__Command *command, propose_done done, void *owner)
{
    return propose_command(standby->propose, command, clock_now_ms(), 2 * standby->context->timing.lease_ms, done,
                           owner) == 0;
}

static void on_said(void *owner, const struct propose_answer *answer)
{
    (void)owner;
    (void)answer; /* what the log does not have is said again */
}

/* ---- the leader ------------------------------------------------------------------------ */

static bool room(const void *owner, uint64_t host_id, uint64_t *ret_used_bytes, uint64_t *ret_size_bytes)
{
    const Drover__PoolStatus *pool = controller_pool_observed(owner, host_id);
    *ret_used_bytes = pool != NULL ? pool->used_bytes : 0;
    *ret_size_bytes = pool != NULL ? pool->size_bytes : 0;
    return *ret_size_bytes != 0;
}

static void on_ordered(void *owner, const struct propose_answer *answer)
{
    struct agent_standby *standby = owner;
    if (answer->error == DROVER_ECANCELLED) {
        return;
    }
    standby->ordering = false;
    standby->ordered_index = answer->index;
    standby->order_ms = answer->error != 0 ? clock_now_ms() + REFUSED_MS : 0;
    standby->seen_index = 0;
    if (answer->error != 0 && answer->error != DROVER_ECONFLICT) {
        log_notice(standby->context->log, "a DR replication step was rejected: %s", answer->text);
    }
    if (answer->error != 0 && answer->index != 0 && standby->taken_site_id != 0) {
        struct standby_chore chore;
        standby_plan_refused(standby->taken_site_id, standby->taken_key, answer->text, &chore);
        (void)propose(standby, chore.command, on_said, NULL);
    }
    agent_turn_wake(standby->context->turn);
}

static bool make_random(char ret_text[STANDBY_START_RANDOM + 1])
{
    uint8_t bytes[STANDBY_START_RANDOM / 2];
    if (id_random_bytes(bytes, sizeof(bytes)) != 0) {
        return false;
    }
    for (size_t i = 0; i < STANDBY_START_RANDOM; i++) {
        ret_text[i] = "0123456789abcdef"[bytes[i / 2] >> i % 2 * 4 & 15];
    }
    ret_text[STANDBY_START_RANDOM] = '\0';
    return true;
}

static void lead(struct agent_standby *standby, const struct controller *controller, uint64_t now_ms)
{
    const struct member_context *context = standby->context;
    char random[STANDBY_START_RANDOM + 1];
    if (standby->ordering || now_ms < standby->order_ms ||
        cluster_state_applied_index(context->state) < standby->ordered_index || !agent_time_told(context->time) ||
        !make_random(random)) {
        return;
    }
    const struct daily_schedule_clock clock = daily_schedule_clock_at(agent_time_ms(context->time));
    const struct standby_facts facts = {context->state, &clock, now_ms, random, room, controller};
    CLEANUP(standby_plan_done) struct standby_chore chore;
    if (standby_plan_next(&facts, &standby->memory, &chore)) {
        standby->taken_site_id = chore.command != &chore.plain ? chore.turn.site_id : 0;
        (void)snprintf(standby->taken_key, sizeof(standby->taken_key), "%s", chore.turn.key);
        standby->ordering = propose(standby, chore.command, on_ordered, standby);
    }
}

/* ---- what the other site says ---------------------------------------------------------- */

static void on_heard(void *owner, const struct propose_answer *answer)
{
    struct heard *heard = owner;
    if (answer->error == DROVER_ECANCELLED) {
        return;
    }
    heard->telling = false;
    heard->index = answer->index;
    if (answer->error != 0) {
        record_free(TAKE(heard->news)); /* the next ones come soon */
    }
    if (answer->error == DROVER_ENOLEADER && heard->standby->run != NULL) {
        child_run_stop(heard->standby->run); /* the other site is to call a host that can act on what it says */
    }
    agent_turn_wake(heard->standby->context->turn);
}

static void tell_heard(struct agent_standby *standby, struct heard *heard)
{
    const Drover__Site *site = standby_site(record_of(standby), heard->site_id);
    CLEANUP(arena_done) struct arena arena = {0};
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__SiteHeard word = DROVER__SITE_HEARD__INIT;
    if (site != NULL) {
        standby_status_heard(record_of(standby), site, heard->news, &arena, &word);
    }
    bool told = site != NULL && word.n_news == 0 && site->problem[0] == '\0' && site->waits_index == 0 &&
                (site->dials || word.every_minutes == site->every_minutes) &&
                word.machine_newest == site->machine_newest &&
                agent_time_ms(standby->context->time) - site->heard_unix_ms < STANDBY_MINUTE_MS;
    command.what_case = DROVER__COMMAND__WHAT_SITE_HEARD;
    command.site_heard = &word;
    heard->telling = site != NULL && !told && !arena.failed && propose(standby, &command, on_heard, heard);
    if (!heard->telling || !word.partly) {
        record_free(TAKE(heard->news));
    }
}

static void keep_news(struct agent_standby *standby, const Drover__StandbyTold *told)
{
    struct heard *place = NULL;
    for (size_t i = 0; i < STANDBY_SITES_MAX; i++) {
        struct heard *heard = &standby->heard[i];
        bool free = place == NULL && heard->news == NULL && !heard->telling &&
                    standby_site(record_of(standby), heard->site_id) == NULL;
        place = heard->site_id == told->site_id || free ? heard : place;
    }
    if (place != NULL) {
        record_free(place->news);
        place->standby = standby;
        place->site_id = told->site_id;
        place->news = drover__site_news__unpack(NULL, told->news.len, told->news.data);
    }
}

static void start_repair(struct agent_standby *standby, const Drover__StandbyUnreadable *unreadable)
{
    const Drover__ClusterState *record = record_of(standby);
    for (size_t i = 0; i < record->n_disks; i++) {
        const Drover__DiskRecord *disk = record->disks[i];
        const Drover__DiskSnapshot *snapshot = snapshot_find(disk, unreadable->snapshot_id);
        if (snapshot != NULL && snapshot->place == unreadable->place &&
            disk_is_stored_on(disk, standby->context->self.host_id)) {
            agent_repairs_suspect(standby->repairs, disk->disk_id, unreadable->offset);
        }
    }
}

static void take_told(struct agent_standby *standby, const Drover__StandbyTold *told)
{
    const Drover__Site *site = standby_site(record_of(standby), told->site_id);
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__SiteHeard silence = DROVER__SITE_HEARD__INIT;
    if (told->unreadable != NULL) {
        start_repair(standby, told->unreadable);
    } else if (told->word != NULL) {
        const Drover__Standby *of = standby_find(record_of(standby), told->site_id, told->word->key);
        bool known = of != NULL && told->word->did == STANDBY_DID(RECEIVE) && of->problem[0] != '\0' &&
                     strcmp(of->problem, told->word->problem) == 0;
        command.what_case = DROVER__COMMAND__WHAT_STANDBY_WORD;
        command.standby_word = told->word;
        told->word->problem_code = problem_code_at(record_of(standby)->level, told->word->problem_code);
        (void)(known || propose(standby, &command, on_said, NULL));
    } else if (told->problem[0] == '\0') {
        keep_news(standby, told);
    } else if (site != NULL && strcmp(site->problem, told->problem) != 0) {
        silence.site_id = told->site_id;
        silence.problem = told->problem;
        silence.problem_code = problem_code_at(record_of(standby)->level, told->problem_code);
        command.what_case = DROVER__COMMAND__WHAT_SITE_HEARD;
        command.site_heard = &silence;
        (void)propose(standby, &command, on_said, NULL);
    }
}

/* ---- drover-standby -------------------------------------------------------------------- */

static void on_data(void *owner, const void *data, size_t size)
{
    struct agent_standby *standby = owner;
    const uint8_t *payload = NULL;
    size_t payload_size = 0, frame_size = 0;
    int rv = buffer_append(&standby->said, data, size);
    while (rv >= 0 && (rv = frame_decode(&standby->said, FRAME_KIND_CONTROL, LIMIT_FRAME_BYTES, &payload, &payload_size,
                                         &frame_size)) == 1) {
        Drover__StandbyTold *told = drover__standby_told__unpack(NULL, payload_size, payload);
        if (told != NULL && standby->context->active) {
            take_told(standby, told);
        }
        record_free(told);
        buffer_consume(&standby->said, frame_size);
    }
    if (rv < 0) {
        child_run_stop(standby->run); /* one of its processes was ended in the middle of a word */
    }
    agent_turn_wake(standby->context->turn);
}

static void on_done(void *owner, const struct child_run_end *end)
{
    struct agent_standby *standby = owner;
    char line[ERROR_TEXT_SIZE];
    standby->run = NULL;
    standby->start_ms = clock_now_ms() + RESTART_MS;
    buffer_done(&standby->said);
    if (standby->closed != NULL) {
        standby->closed(standby->closed_owner);
    } else if (end->error != DROVER_ECANCELLED) {
        child_run_explain(end, STANDBY_PROGRAM, line);
        log_notice(standby->context->log, STANDBY_PROGRAM " has exited and is being restarted: %s", line);
    }
}

static int start(struct agent_standby *standby, const char *path)
{
    static const struct child_run_ops ops = {.data = on_data, .done = on_done};
    char program[PATH_SIZE];
    process_beside(standby->context->config->vmm_path, STANDBY_PROGRAM, program, sizeof(program));
    const char *const arguments[] = {program, "serve", path, NULL};
    const struct child_run_order order = {.arguments = arguments, .whole_group = true};
    standby->start_ms = clock_now_ms() + RESTART_MS;
    return child_run_start(standby->context->loop, &order, &ops, standby, &standby->run);
}

static int write_view(struct agent_standby *standby, const char *path)
{
    CLEANUP(buffer_done) struct buffer view = {0};
    int rv = standby_file_make(standby->context, &view);
    if (rv != 0 || (view.size == standby->view.size && memcmp(view.data, standby->view.data, view.size) == 0)) {
        return rv;
    }
    rv = file_replace(path, view.data, view.size, 0600, FILE_UNTIL_REBOOT);
    if (rv == 0) {
        const struct buffer before = standby->view;
        standby->view = view;
        view = before;
    }
    return rv;
}

/* Only by a log that has this run of the agent: an older one may name volumes to remove, or tell of what is over. */
static void steer(struct agent_standby *standby, uint64_t now_ms)
{
    const struct member_context *context = standby->context;
    const Drover__HostRecord *host = cluster_state_host(context->state, context->self.host_id);
    char path[PATH_SIZE];
    (void)snprintf(path, sizeof(path), "%s/" STANDBY_VIEW_FILE, context->config->run_dir);
    if (record_of(standby)->n_sites == 0) {
        (void)unlink(path); /* or there was none */
        buffer_done(&standby->view);
        if (standby->run != NULL) {
            child_run_stop(standby->run);
        }
        return;
    }
    if (host == NULL || host->witness || strcmp(host->incarnation, context->self.incarnation) != 0) {
        return;
    }
    int rv = write_view(standby, path);
    if (rv != 0 && rv != standby->view_error) {
        log_warn(context->log, "DR replication is stalled on this host: cannot write %s: %s", path, err_text(rv));
    }
    standby->view_error = rv;
    if (rv != 0) { /* a sender that relied on the old file would pass a newly lost block as data */
        (void)unlink(path);
        buffer_done(&standby->view);
    }
    if (rv == 0 && standby->run == NULL && now_ms >= standby->start_ms && (rv = start(standby, path)) != 0) {
        log_warn(context->log, "cannot start " STANDBY_PROGRAM ": %s", err_text(rv));
    }
}

/* This host is about to write markers into a recovery point. Its sender must know the ranges first (standby/send.c). */
static bool is_marking_due(const struct agent_standby *standby)
{
    const Drover__ClusterState *record = record_of(standby);
    bool due = false;
    for (size_t i = 0; i < record->n_disks; i++) {
        for (size_t k = 0; k < record->disks[i]->n_snapshots; k++) {
            const Drover__DiskSnapshot *snapshot = record->disks[i]->snapshots[k];
            for (size_t at = 0; snapshot->standby && snapshot->lost != NULL && at < snapshot->lost->n_ranges; at++) {
                due |= snapshot->lost->ranges[at]->unmarked_host_id == standby->context->self.host_id;
            }
        }
    }
    return due;
}

uint32_t agent_standby_tick(struct agent_standby *standby, const struct controller *controller,
                            struct agent_repairs *repairs)
{
    uint64_t now_ms = clock_now_ms(), index = cluster_state_applied_index(standby->context->state);
    standby->repairs = repairs;
    if (!standby->context->active || standby->closed != NULL ||
        (record_of(standby)->n_sites == 0 && standby->view.size == 0 && standby->run == NULL)) {
        return UINT32_MAX;
    }
    for (size_t i = 0; i < STANDBY_SITES_MAX; i++) {
        if (standby->heard[i].news != NULL && !standby->heard[i].telling && index >= standby->heard[i].index) {
            tell_heard(standby, &standby->heard[i]);
        }
    }
    uint64_t next_ms = standby->looked_ms + (index != standby->seen_index             ? CALM_MS
                                             : standby->order_ms > standby->looked_ms ? REFUSED_MS
                                                                                      : LOOK_MS);
    if (now_ms < next_ms && (index == standby->seen_index || !is_marking_due(standby))) {
        return (uint32_t)(next_ms - now_ms);
    }
    standby->seen_index = index;
    standby->looked_ms = now_ms;
    steer(standby, now_ms);
    if (controller != NULL) {
        lead(standby, controller, now_ms);
    } else {
        standby->memory = (struct standby_memory){0};
    }
    return REFUSED_MS;
}

/* ---- its life -------------------------------------------------------------------------- */

int agent_standby_create(const struct member_context *context, struct propose *propose,
                         struct agent_standby **ret_standby)
{
    struct agent_standby *standby = calloc(1, sizeof(*standby));
    if (standby == NULL) {
        return -ENOMEM;
    }
    standby->context = context;
    standby->propose = propose;
    *ret_standby = standby;
    return 0;
}

void agent_standby_close(struct agent_standby *standby, void (*closed)(void *owner), void *owner)
{
    standby->closed = closed;
    standby->closed_owner = owner;
    if (standby->run != NULL) {
        child_run_stop(standby->run);
    } else {
        closed(owner);
    }
}

void agent_standby_free(struct agent_standby *standby)
{
    for (size_t i = 0; standby != NULL && i < STANDBY_SITES_MAX; i++) {
        record_free(standby->heard[i].news);
    }
    if (standby != NULL) {
        buffer_done(&standby->view);
        buffer_done(&standby->said);
    }
    free(standby);
}
