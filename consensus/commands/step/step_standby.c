/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/commands/step/step_standby.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/step/step_reason.h"
#include "consensus/events/problem.h"
#include "consensus/state/record.h"
#include "consensus/state/standby/standby.h"

#define SAME_A_DAY  8u
#define ALIKE_A_DAY 200u

/* Room for `more` pointers. */
static bool grow(void *array, size_t count, size_t more)
{
    void ***at = array;
    void **larger = realloc(*at, (count + more) * sizeof(void *));
    *at = larger != NULL ? larger : *at;
    return larger != NULL;
}

static bool is_same(const Drover__Standby *one, const Drover__Standby *other)
{
    return one->site_id == other->site_id && strcmp(one->key, other->key) == 0;
}

Drover__Site *step_standby_site(struct apply_step *step, const Drover__Site *before)
{
    if (step->standbys.site == NULL) {
        step->standbys.site = record_copy(before);
        step->no_memory |= step->standbys.site == NULL;
    }
    return step->standbys.site;
}

Drover__Standby *step_standby_edit(struct apply_step *step, const Drover__Standby *before)
{
    struct step_standbys *standbys = &step->standbys;
    for (size_t i = 0; i < standbys->count; i++) {
        if (is_same(standbys->at[i], before)) {
            return standbys->at[i];
        }
    }
    Drover__Standby *copy = grow(&standbys->at, standbys->count, 1) ? record_copy(before) : NULL;
    step->no_memory |= copy == NULL;
    if (copy != NULL) {
        copy->changed_index = step->index;
        standbys->at[standbys->count++] = copy;
    }
    return copy;
}

Drover__Standby *step_standby_new(struct apply_step *step, uint64_t site_id, const char *key, const char *name)
{
    Drover__Standby fresh = DROVER__STANDBY__INIT;
    fresh.site_id = site_id;
    fresh.key = (char *)(uintptr_t)key; /* only copied from, as the next */
    fresh.name = (char *)(uintptr_t)name;
    fresh.since_unix_ms = step->command->at_unix_ms;
    return step_standby_edit(step, &fresh);
}

/* ---- versions ---------------------------------------------------------------------- */

static bool is_same_machine(struct apply_step *step, const Drover__StandbyMachine *one,
                            const Drover__StandbyMachine *other)
{
    size_t size = drover__standby_machine__get_packed_size(one);
    if (size != drover__standby_machine__get_packed_size(other)) {
        return false;
    }
    uint8_t *both = malloc(2 * size + 1);
    step->no_memory |= both == NULL;
    bool same = both != NULL &&
                drover__standby_machine__pack(one, both) == drover__standby_machine__pack(other, both + size) &&
                memcmp(both, both + size, size) == 0;
    free(both);
    return same;
}

void step_standby_add_version(struct apply_step *step, Drover__Standby *standby, Drover__StandbyVersion *version)
{
    size_t count = standby->n_versions;
    if (!grow(&standby->versions, count, 1)) {
        step->no_memory = true;
        record_free(version);
        return;
    }
    if (count > 0 &&
        is_same_machine(step, version->machine, standby_version_machine(standby, standby->versions[count - 1]))) {
        record_free(TAKE(version->machine));
    }
    standby->versions[standby->n_versions++] = version;
}

void step_standby_add_gone(struct apply_step *step, Drover__Standby *standby, Drover__StandbyVersion *version)
{
    record_free(TAKE(version->machine));
    if (grow(&standby->gone, standby->n_gone, 1)) {
        standby->gone[standby->n_gone++] = version;
    } else {
        step->no_memory = true;
        record_free(version);
    }
}

void step_standby_abandon(struct apply_step *step, Drover__Standby *standby)
{
    standby->permille = 0;
    if (standby->incoming != NULL) {
        step_standby_add_gone(step, standby, TAKE(standby->incoming));
    }
}

/* ---- whose it is ------------------------------------------------------------------- */

void step_standby_turn(const struct apply_step *step, Drover__Standby *standby, bool ours, uint64_t turn)
{
    standby->ours = ours;
    standby->turn = turn;
    standby->since_unix_ms = step->command->at_unix_ms;
    standby->move = STANDBY_MOVE(NONE);
    standby->twice = standby->awaits = standby->carry = standby->kept = standby->full = false;
    standby->kept_id = standby->answered = standby->asked_unix_ms = 0;
    standby->tracking_failures = 0;
    standby->heard_digest = 0; /* the same news mean something else now */
    STEP_CLEAR_REASON(standby, problem);
    standby->problem_code = PROBLEM(UNSPECIFIED);
}

/* The other site can change its mind four times a second, and must not push all else out of the events by that. */
static bool is_told_enough(const struct apply_step *step, const Drover__Event *next)
{
    unsigned same = 0, alike = 0;
    for (size_t i = step->record->n_events; step->command->what_case == DROVER__COMMAND__WHAT_SITE_HEARD && i > 0;
         i--) {
        const Drover__Event *event = step->record->events[i - 1];
        if (event->unix_ms + STANDBY_DAY_MS < step->command->at_unix_ms) {
            break;
        }
        if (strcmp(event->kind, next->kind) == 0) {
            alike += event->vm_id == 0; /* it can make up VMs that this site does not have */
            same += event_says_same(event, next);
        }
    }
    return same >= SAME_A_DAY || alike >= ALIKE_A_DAY;
}

void step_standby_add_event(struct apply_step *step, enum event_message message, const Drover__Standby *standby,
                            const struct event_arguments *arguments)
{
    struct event_draft draft;
    event_draft_init(&draft, step->record->level, message, arguments);
    if (!is_told_enough(step, &draft.event)) {
        step_event_copy(step, &draft.event, STEP_SUBJECT(.vm_id = standby->vm_id));
    }
}

void step_standby_twice(struct apply_step *step, Drover__Standby *standby, bool twice)
{
    const char *site = standby_site(step->record, standby->site_id)->name;
    if (twice && !standby->twice) {
        step_standby_event(step, standby->ours ? EVENT_SPLIT_BRAIN : EVENT_SPLIT_BRAIN_STILL_RUNS, standby,
                           .vm = standby->name, .site = site);
    } else if (!twice && standby->twice) {
        step_standby_event(step, standby->ours ? EVENT_SPLIT_BRAIN_ENDED_THERE : EVENT_SPLIT_BRAIN_ENDED_HERE, standby,
                           .vm = standby->name, .site = site);
    }
    standby->twice = twice;
}

/* ---- the end ----------------------------------------------------------------------- */

bool step_standbys_reserve(const struct step_standbys *standbys, Drover__ClusterState *record)
{
    return (standbys->site == NULL || grow(&record->sites, record->n_sites, 1)) &&
           (standbys->count == 0 || grow(&record->standbys, record->n_standbys, standbys->count));
}

static void take_site(struct step_standbys *standbys, Drover__ClusterState *record)
{
    size_t at = 0;
    while (at < record->n_sites && record->sites[at]->site_id != standbys->site->site_id) {
        at++;
    }
    if (at == record->n_sites) {
        record->n_sites++;
    } else {
        record_free(record->sites[at]);
    }
    if (standbys->site_gone) {
        memmove(record->sites + at, record->sites + at + 1, (--record->n_sites - at) * sizeof(Drover__Site *));
    } else {
        record->sites[at] = TAKE(standbys->site);
    }
}

static void take_standby(Drover__Standby *standby, Drover__ClusterState *record)
{
    size_t at = 0;
    while (at < record->n_standbys && !is_same(record->standbys[at], standby)) {
        at++;
    }
    if (at == record->n_standbys) {
        record->n_standbys++;
    } else {
        record_free(record->standbys[at]);
    }
    record->standbys[at] = standby;
    if (standby->leaves && standby->n_versions + standby->n_gone == 0) {
        record_free(standby);
        memmove(record->standbys + at, record->standbys + at + 1,
                (--record->n_standbys - at) * sizeof(Drover__Standby *));
    }
}

void step_standbys_take(struct step_standbys *standbys, Drover__ClusterState *record)
{
    if (standbys->site != NULL) {
        take_site(standbys, record);
    }
    for (size_t i = 0; standbys->all_wait && i < record->n_sites; i++) {
        record->sites[i]->waits_index = standbys->index;
    }
    for (size_t i = 0; i < standbys->count; i++) {
        take_standby(TAKE(standbys->at[i]), record);
    }
}

void step_standbys_done(struct step_standbys *standbys)
{
    record_free(standbys->site);
    for (size_t i = 0; i < standbys->count; i++) {
        record_free(standbys->at[i]);
    }
    free(standbys->at);
}

void step_standby_problem(struct apply_step *step, Drover__Standby *standby, const struct reason *problem)
{
    standby->problem_code =
        reason_is_given(problem) ? problem_code_at(step->record->level, PROBLEM(OTHER)) : PROBLEM(UNSPECIFIED);
    STEP_SET_REASON(step, standby, problem, problem);
}
