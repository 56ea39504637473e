/* SPDX-License-Identifier: Apache-2.0 */
/* Applies the reports of the host that stores a VM's recovery points. */
#include <errno.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/standby/recovery_point.h"
#include "consensus/commands/step/step.h"
#include "consensus/events/problem.h"
#include "consensus/events/reason.h"
#include "consensus/placement/disk_capacity.h"
#include "consensus/spec/text.h"
#include "consensus/state/record.h"
#include "consensus/state/standby/standby.h"

#define SUSPECT_BYTES (UINT64_C(32) << 20) /* less is an ordinary download */
#define SUSPECT_TIMES 10u
#define HELD_MOST     64u

/* Over how many intervals it carries changes: more than one if the sender had to continue from an anchor. */
static uint64_t count_intervals(const Drover__Site *site, const Drover__Standby *standby,
                                const Drover__StandbyVersion *version)
{
    const Drover__StandbyNews *news = standby_heard(standby);
    const Drover__StandbyVersion *base = NULL, *newest = standby->versions[standby->n_versions - 1];
    for (size_t i = news->n_bases; base == NULL && i > 0; i--) {
        base = standby_version_by_id(standby, news->bases[i - 1]);
    }
    uint64_t span_ms = base != NULL && !version->whole ? newest->unix_ms - base->unix_ms : 0;
    return span_ms > STANDBY_ANCHOR_HOURS * STANDBY_HOUR_MS || site->every_minutes == 0
               ? 1
               : 1 + span_ms / (site->every_minutes * STANDBY_MINUTE_MS);
}

/* Ten times as much as usual, twice as much as ever, and it can't be compressed. */
static bool is_suspect(const Drover__Standby *standby, const Drover__StandbyVersion *version, uint64_t intervals)
{
    uint64_t sum = 0, most = 0, count = 0;
    for (size_t i = 0; i < standby->n_versions; i++) {
        const Drover__StandbyVersion *earlier = standby->versions[i];
        if (!earlier->whole && earlier->snapshot_id == 0) {
            sum += earlier->changed_bytes;
            most = earlier->changed_bytes > most ? earlier->changed_bytes : most;
            count++;
        }
    }
    return standby->n_versions > 0 && version->changed_bytes >= SUSPECT_BYTES &&
           version->sent_bytes >= version->changed_bytes / 10 * 9 && version->changed_bytes / 2 >= most &&
           (count == 0 || version->changed_bytes / (SUSPECT_TIMES + intervals - 1) >= sum / count);
}

static void hold(struct apply_step *step, const Drover__Site *site, Drover__Standby *standby,
                 const Drover__StandbyVersion *version)
{
    char when[TEXT_TIME_SIZE];
    size_t held = 0;
    for (size_t i = 0; i < standby->n_versions; i++) {
        held += standby->versions[i]->held;
    }
    for (size_t i = standby->n_versions; i > 0 && held < HELD_MOST; i--) {
        held += !standby->versions[i - 1]->held;
        standby->versions[i - 1]->held = true;
    }
    text_time(standby->versions[standby->n_versions - 1]->unix_ms, when);
    step_standby_event(step, EVENT_RANSOMWARE_SUSPECTED, standby, .vm = standby->name, .site = site->name,
                       .bytes = version->changed_bytes >> 20 << 20,
                       .unix_ms = standby->versions[standby->n_versions - 1]->unix_ms);
}

static void received(struct apply_step *step, const Drover__Site *site, Drover__Standby *standby,
                     const Drover__StandbyWord *word)
{
    Drover__StandbyVersion *version = TAKE(standby->incoming);
    version->changed_bytes = word->changed_bytes;
    version->sent_bytes = word->sent_bytes;
    version->whole = word->whole;
    standby->permille = 0;
    standby->awaits = false;
    standby->fresh_unix_ms = version->unix_ms;
    if (version->whole || version->compared || standby->compared_unix_ms == 0) {
        standby->compared_unix_ms = step->command->at_unix_ms;
    }
    uint64_t intervals = step->record->level >= 3 && site->dials && standby->n_versions > 0
                             ? count_intervals(site, standby, version)
                             : 1;
    if (standby->n_versions == 0) {
        step_standby_event(step, EVENT_FIRST_RECOVERY_POINT, standby, .vm = standby->name, .site = site->name);
    } else if (site->dials && is_suspect(standby, version, intervals)) {
        hold(step, site, standby, version);
    }
    version->changed_bytes /= intervals; /* later ones are measured against it */
    step_standby_add_version(step, standby, version);
}

static bool is_any_full(const Drover__ClusterState *record, const char *host)
{
    for (size_t i = 0; i < record->n_standbys; i++) {
        if (record->standbys[i]->full && strcmp(record->standbys[i]->host, host) == 0) {
            return true;
        }
    }
    return false;
}

static void receiving(struct apply_step *step, const Drover__Site *site, Drover__Standby *standby,
                      const Drover__StandbyWord *word)
{
    if (word->full && !is_any_full(step->record, standby->host)) {
        step_standby_event(step, EVENT_STANDBY_STORAGE_FULL, standby, .host = standby->host, .site = site->name);
    }
    standby->full = word->full;
    step_standby_problem(step, standby, REASON_REPORTED(word->problem));
    standby->problem_code = problem_code_at(step->record->level, word->problem_code);
    if (word->problem[0] != '\0') {
        return;
    }
    if (word->did == STANDBY_DID(PART)) {
        standby->permille = word->permille < 1000 ? word->permille : 999;
    } else {
        received(step, site, standby, word);
    }
}

static void tested(struct apply_step *step, const Drover__Site *site, Drover__Standby *standby,
                   const Drover__StandbyWord *word)
{
    Drover__StandbyTest *test = standby->test;
    test->ended_unix_ms = step->command->at_unix_ms;
    test->took_ms = word->took_ms;
    step_set_text(step, &test->problem, word->problem);
    if (word->problem[0] != '\0') {
        step_standby_event(step, EVENT_STANDBY_TEST_FAILED, standby, .vm = standby->name, .site = site->name,
                           .reason = word->problem);
    } else {
        step_standby_event(step, EVENT_STANDBY_TEST_PASSED, standby, .vm = standby->name, .site = site->name,
                           .duration_ms = word->took_ms);
    }
}

static void removed(Drover__Standby *standby, const char *uid)
{
    size_t kept = 0;
    for (size_t i = 0; i < standby->n_gone; i++) {
        if (strcmp(standby->gone[i]->uid, uid) == 0) {
            record_free(standby->gone[i]);
        } else {
            standby->gone[kept++] = standby->gone[i];
        }
    }
    standby->n_gone = kept;
}

int apply_standby_report(struct apply_step *step, const Drover__StandbyWord *order)
{
    const Drover__Standby *before = standby_find(step->record, order->site_id, order->key);
    const Drover__Site *site = standby_site(step->record, order->site_id);
    Drover__Standby *standby = before != NULL ? step_standby_edit(step, before) : NULL;
    if (standby == NULL) {
        return before != NULL ? -ENOMEM
                              : step_refuse(step, DROVER_ENOTFOUND, "standby_not_found", "the standby does not exist");
    }
    bool receives = order->did == STANDBY_DID(PART) || order->did == STANDBY_DID(RECEIVE);
    if (receives && standby->incoming != NULL && strcmp(standby->incoming->uid, order->uid) == 0 &&
        standby->n_versions < STANDBY_VERSIONS_MAX) {
        receiving(step, site, standby, order);
    } else if (order->did == STANDBY_DID(TEST) && standby->test != NULL && standby->test->ended_unix_ms == 0 &&
               strcmp(standby->test->uid, order->uid) == 0) {
        tested(step, site, standby, order);
    } else if (order->did == STANDBY_DID(REMOVE)) {
        removed(standby, order->uid);
    } else if (order->did == STANDBY_DID(MISS)) {
        int rv = recovery_point_drop(step, standby, order->uid, false);
        const Drover__StandbyVersion *newest = standby_latest(step->record, standby);
        standby->fresh_unix_ms = standby->ours ? standby->fresh_unix_ms : newest != NULL ? newest->unix_ms : 0;
        return rv;
    } else {
        return step_refuse(step, DROVER_ENOTFOUND, "standby_report_stale",
                           "the report about VM '%s{vm}' is out of date", standby->name);
    }
    return 0;
}
