/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/decide/monitor/ups_watch.h"

#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "consensus/state/monitor/ups.h"

/* Readings are recorded this often, so that the other hosts can tell silence from no news. */
#define RECORD_ONLINE_MS 60000u
#define RECORD_OUTAGE_MS 10000u
#define READER_LEAD_MS   10000u /* a host that has tried to read knows why it failed, so it reports first */
#define MOVE_DEFAULT_MS  60000u /* if the UPS reports no runtime */
#define STOP_LEAST_MS    30000u
#define KILL_RUNTIME_S   45 /* enough to end the VMMs and close their disks */
#define KILL_MS          60000u
#define FORCED_MS        300000u /* by then the power has been cut, or will not be */
#define FAULT_MS         300000u

static void remove_flag(struct upsc_result *result, const char *flag)
{
    char padded[UPS_TEXT_SIZE + 2], word[UPS_TEXT_SIZE];
    (void)snprintf(padded, sizeof(padded), " %s ", result->status);
    size_t length = (size_t)snprintf(word, sizeof(word), " %s ", flag);
    char *at = strstr(padded, word);
    if (at != NULL && strlen(padded) > length) { /* an empty status is not valid */
        memmove(at + 1, at + length, strlen(at + length) + 1);
        (void)snprintf(result->status, sizeof(result->status), "%.*s", (int)strlen(padded) - 2, padded + 1);
    }
}

void ups_watch_filter(struct ups_watch *watch, const Drover__UpsRecord *record, uint64_t now_ms,
                      struct upsc_result *result)
{
    static const char *const flags[UPS_WATCH_FAULT_FLAGS] = {"RB", "ALARM", "BYPASS", "OVER", "OFF"};
    for (size_t i = 0; i < UPS_WATCH_FAULT_FLAGS; i++) {
        bool raised = result->problem[0] == '\0' && ups_has_flag(&result->reading, flags[i]);
        uint64_t *since_ms = &watch->fault_ms[i];
        *since_ms = !raised ? 0 : *since_ms != 0 ? *since_ms : now_ms;
        if (raised && !ups_has_flag(record->reading, flags[i]) && now_ms - *since_ms < FAULT_MS) {
            remove_flag(result, flags[i]);
        }
    }
    bool was_stuck = record->reading != NULL && record->reading->fsd_stuck;
    bool outlasts = watch->has_fsd && record->state == UPS_ONLINE &&
                    (watch->forced_ms == 0 || now_ms - watch->forced_ms >= FORCED_MS);
    result->reading.fsd_stuck = ups_has_flag(&result->reading, "FSD") && (was_stuck || outlasts);
}

/* FSD stays set until the NUT server restarts, and some UPSes always report it, so only its appearance counts. */
static void note_fsd(struct ups_watch *watch, const Drover__UpsReading *reading, uint64_t now_ms)
{
    bool had_fsd = watch->has_fsd;
    watch->has_fsd = ups_has_flag(reading, "FSD");
    if (watch->has_fsd != had_fsd) {
        watch->forced_ms = watch->has_fsd ? now_ms : 0;
        watch->mains_ms = 0;
    }
}

static void follow_record(struct ups_watch *watch, const Drover__UpsRecord *record, const struct ups_facts *facts)
{
    bool first = watch->state_ms == 0;
    if (first || watch->read_index != record->read_index) {
        note_fsd(watch, record->reading, first ? 0 : facts->now_ms);
        watch->heard = !first;
        watch->heard_ms = watch->recorded_ms = facts->now_ms;
        watch->read_index = record->read_index;
        watch->on_battery = ups_is_on_battery(record->reading);
        *(watch->on_battery ? &watch->mains_ms : &watch->battery_ms) = 0; /* another host may have seen a change */
    }
    if (first || watch->state_index != record->state_index || (facts->has_quorum && watch->state != record->state)) {
        watch->state = record->state;
        watch->state_index = record->state_index;
        watch->state_ms = facts->now_ms;
    }
}

static void take_reading(struct ups_watch *watch, const struct ups_facts *facts)
{
    note_fsd(watch, facts->reading, facts->now_ms);
    watch->heard = true;
    watch->heard_ms = facts->now_ms;
    watch->on_battery = ups_is_on_battery(facts->reading);
    uint64_t *since_ms = watch->on_battery ? &watch->battery_ms : &watch->mains_ms;
    *since_ms = *since_ms != 0 ? *since_ms : facts->now_ms;
    *(watch->on_battery ? &watch->mains_ms : &watch->battery_ms) = 0;
}

/* FSD: the NUT server is about to cut the power. */
static bool is_depleted(const Drover__UpsSettings *settings, const Drover__UpsReading *reading)
{
    return ups_has_flag(reading, "LB") || ups_has_flag(reading, "FSD") ||
           (settings->runtime_s != 0 && reading->runtime_s >= 0 &&
            (uint32_t)reading->runtime_s <= settings->runtime_s) ||
           (settings->charge_percent != 0 && reading->charge_percent >= 0 &&
            (uint32_t)reading->charge_percent <= settings->charge_percent);
}

static Drover__UpsState before_shutdown(const struct ups_watch *watch, const Drover__UpsSettings *settings,
                                        const struct ups_facts *facts)
{
    if (!watch->on_battery) {
        return UPS_ONLINE;
    }
    uint64_t lasts_ms = facts->now_ms - watch->battery_ms;
    if (ups_has_flag(facts->reading, "FSD") || (settings->after_s != 0 && lasts_ms >= settings->after_s * MS_PER_S) ||
        (lasts_ms >= UPS_WATCH_SELF_TEST_MS && is_depleted(settings, facts->reading))) {
        return UPS_LOW;
    }
    return lasts_ms > 0 ? UPS_BATTERY : watch->state; /* a single reading is a flicker */
}

/* Migrations get half of the time that the battery has left. */
static Drover__UpsState advance(const struct ups_watch *watch, const struct ups_facts *facts)
{
    uint64_t lasts_ms = facts->now_ms - watch->state_ms;
    int32_t runtime_s = facts->reading != NULL && watch->on_battery ? facts->reading->runtime_s : -1;
    if (watch->state == UPS_LOW) {
        bool over = lasts_ms >= facts->move_ms || ups_has_flag(facts->reading, "FSD") ||
                    lasts_ms >= (runtime_s >= 0 ? (uint64_t)runtime_s * MS_PER_S : MOVE_DEFAULT_MS);
        return over ? UPS_STOP : UPS_LOW;
    }
    bool ends = runtime_s >= 0 && runtime_s <= KILL_RUNTIME_S && lasts_ms >= STOP_LEAST_MS;
    return ends || lasts_ms >= facts->stop_ms ? UPS_KILL : watch->state;
}

static Drover__UpsState during_shutdown(const struct ups_watch *watch, const struct ups_facts *facts, bool recovered)
{
    bool stuck = watch->state == UPS_KILL && facts->now_ms - watch->state_ms >= KILL_MS;
    if (recovered && (!facts->stopping || stuck)) {
        return UPS_ONLINE;
    }
    return watch->on_battery || facts->stopping ? advance(watch, facts) : watch->state;
}

static bool has_recovered(const struct ups_watch *watch, const Drover__UpsSettings *settings,
                          const struct ups_facts *facts)
{
    uint64_t wait_ms =
        settings->resume_s * MS_PER_S + (is_depleted(settings, facts->reading) ? UPS_WATCH_RECHARGE_MS : 0);
    return !watch->on_battery && facts->now_ms - watch->mains_ms >= wait_ms;
}

static Drover__UpsState without_reading(const struct ups_watch *watch, const struct ups_facts *facts,
                                        uint64_t silent_ms)
{
    bool gives_up = silent_ms >= (watch->heard ? UPS_WATCH_GIVE_UP_MS : UPS_WATCH_GIVE_UP_AFTER_BOOT_MS);
    if (watch->state == UPS_ONLINE || silent_ms < UPS_WATCH_BLIND_MS) {
        return watch->state;
    }
    if (watch->state == UPS_BATTERY) { /* after an outage, hosts may boot before the NUT server does */
        return watch->heard ? UPS_LOW : gives_up ? UPS_ONLINE : UPS_BATTERY;
    }
    return during_shutdown(watch, facts, gives_up);
}

/*
 * The least state after FSD. The NUT server waits only for clients that have logged in, which upsc does not. It halts,
 * and the UPS cuts the power 20 seconds later, even on mains power.
 */
static Drover__UpsState forced_state(const struct ups_watch *watch, const struct ups_facts *facts)
{
    uint64_t lasts_ms = facts->now_ms - watch->forced_ms;
    uint64_t lead_ms = facts->reads ? 0 : READER_LEAD_MS;
    if (watch->forced_ms == 0 || lasts_ms < lead_ms || lasts_ms >= FORCED_MS) {
        return UPS_ONLINE;
    }
    return lasts_ms - lead_ms >= STOP_LEAST_MS ? UPS_KILL : watch->state > UPS_STOP ? watch->state : UPS_STOP;
}

bool ups_watch_step(struct ups_watch *watch, const Drover__UpsRecord *record, const struct ups_facts *facts,
                    Drover__UpsState *ret_state)
{
    follow_record(watch, record, facts);
    Drover__UpsState state = UPS_ONLINE;
    bool news = false;
    if (facts->reading != NULL) {
        take_reading(watch, facts);
        state = watch->state < UPS_LOW ? before_shutdown(watch, record->settings, facts)
                                       : during_shutdown(watch, facts, has_recovered(watch, record->settings, facts));
        news = record->reading == NULL || strcmp(record->reading->status, facts->reading->status) != 0 ||
               record->problem[0] != '\0' ||
               facts->now_ms - watch->recorded_ms >= (state == UPS_ONLINE ? RECORD_ONLINE_MS : RECORD_OUTAGE_MS);
    } else {
        uint64_t silent_ms = facts->now_ms - watch->heard_ms;
        uint64_t lead_ms = facts->reads ? 0 : READER_LEAD_MS;
        silent_ms = silent_ms > lead_ms ? silent_ms - lead_ms : 0;
        if (silent_ms >= UPS_WATCH_BLIND_MS) {
            watch->battery_ms = watch->mains_ms = 0; /* this host has missed what happened since its last reading */
        }
        state = without_reading(watch, facts, silent_ms);
        news = record->problem[0] == '\0' && facts->needed && silent_ms >= UPS_WATCH_SILENT_MS;
    }
    Drover__UpsState least = forced_state(watch, facts);
    state = state > least ? state : least;
    if (!facts->has_quorum && state != watch->state) {
        watch->state = state;
        watch->state_ms = facts->now_ms;
    }
    *ret_state = state;
    return facts->has_quorum && (news || state != record->state);
}
