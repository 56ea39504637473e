/* SPDX-License-Identifier: Apache-2.0 */
/* /cluster/selftest: start, show and cancel the self-test. */
#include "base/clock.h"
#include "consensus/events/reason.h"
#include "consensus/state/cluster/selftest.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/api/cluster/cluster_handlers.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/json/json_reader.h"

#define NAME_OF(names, value) ((size_t)(value) < sizeof(names) / sizeof((names)[0]) ? (names)[value] : "unknown")

static const char *state_name(const Drover__Selftest *test)
{
    static const char *const names[] = {[SELFTEST_STATE_NONE] = "none",
                                        [SELFTEST_STATE_RUNNING] = "running",
                                        [SELFTEST_STATE_PASSED] = "passed",
                                        [SELFTEST_STATE_FAILED] = "failed",
                                        [SELFTEST_STATE_INCOMPLETE] = "incomplete",
                                        [SELFTEST_STATE_CANCELLED] = "cancelled"};
    return names[selftest_state(test)];
}

static const char *activity(const Drover__Selftest *test)
{
    static const char *const names[] = {
        [SELFTEST_PHASE(REMOVE)] = "cleaning up",         [SELFTEST_PHASE(PREPARE)] = "building the initramfs",
        [SELFTEST_PHASE(START)] = "creating the test VM", [SELFTEST_PHASE(BOOT)] = "booting the guest",
        [SELFTEST_PHASE(SEND)] = "migrating the guest",   [SELFTEST_PHASE(MIGRATE)] = "migrating the guest",
        [SELFTEST_PHASE(VERIFY)] = "verifying the guest"};
    return test->running ? NAME_OF(names, test->phase) : "";
}

static json_t *number_json(bool known, uint64_t value)
{
    return known ? json_integer((json_int_t)value) : json_null();
}

static json_t *host_json(const struct cluster_state *state, uint64_t host_id)
{
    const char *name = json_host_name(state, host_id);
    return name != NULL ? json_string(name) : json_null();
}

static json_t *check_json(const struct cluster_state *state, const Drover__Selftest *test,
                          const Drover__SelftestCheck *check)
{
    static const char *const kinds[] = {
        [SELFTEST_KIND(BOOT)] = "boot", [SELFTEST_KIND(MIGRATION)] = "migration", [SELFTEST_KIND(DISK)] = "disk"};
    static const char *const results[] = {[SELFTEST_RESULT(PENDING)] = "pending",
                                          [SELFTEST_RESULT(PASSED)] = "passed",
                                          [SELFTEST_RESULT(FAILED)] = "failed",
                                          [SELFTEST_RESULT(SKIPPED)] = "skipped",
                                          [SELFTEST_RESULT(UNTESTED)] = "untested"};
    const Drover__MigrationFigures none = DROVER__MIGRATION_FIGURES__INIT;
    bool measured = check->figures != NULL;
    const Drover__MigrationFigures *figures = measured ? check->figures : &none;
    uint64_t duration_ms = measured ? figures->total_ms : check->boot_ms;
    uint64_t speed = figures->bytes_per_second;
    if (speed == 0 && figures->total_ms != 0) { /* an older VMM, or below cluster level 4 */
        speed = figures->bytes_sent * MS_PER_S / figures->total_ms;
    }
    return json_pack("{s:s, s:o, s:o, s:s, s:o, s:o, s:o, s:o, s:o, s:s}", "kind", NAME_OF(kinds, check->kind), "node",
                     host_json(state, check->host_id), "target", host_json(state, check->target_host_id), "result",
                     check == selftest_current(test) ? "running" : NAME_OF(results, check->result), "reason",
                     json_text(selftest_reason_text(check, (char[ERROR_TEXT_SIZE]){0})), "kernel",
                     json_text(check->kernel), "duration_ms", number_json(duration_ms != 0, duration_ms), "downtime_us",
                     number_json(measured, figures->downtime_us), "bytes_per_second",
                     number_json(figures->total_ms != 0, speed), "reason_code", REASON_CODE(check, reason));
}

static json_t *summary_json(const Drover__ClusterState *record)
{
    json_t *unverified = json_array();
    for (size_t i = 0; i < record->n_hosts; i++) {
        if (selftest_host_unverified(record->selftest, record->hosts[i])) {
            (void)json_array_append_new(unverified, json_string(record->hosts[i]->name));
        }
    }
    return json_pack("{s:s, s:b, s:o}", "state", state_name(record->selftest), "available",
                     record->level >= SELFTEST_LEVEL, "unverified", unverified);
}

void api_selftest_into_cluster(const struct api_call *call, json_t *cluster)
{
    (void)json_object_set_new(cluster, "selftest", summary_json(cluster_state_view(api_state(call))));
}

void api_selftest_show(struct api_call *call)
{
    const struct cluster_state *state = api_state(call);
    const Drover__ClusterState *record = cluster_state_view(state);
    const Drover__Selftest none = DROVER__SELFTEST__INIT, *test = record->selftest != NULL ? record->selftest : &none;
    json_t *object = summary_json(record), *checks = json_array();
    for (size_t i = 0; i < test->n_checks; i++) {
        (void)json_array_append_new(checks, check_json(state, test, test->checks[i]));
    }
    json_t *details =
        json_pack("{s:I, s:I, s:I, s:o, s:o, s:I, s:I, s:o}", "id", (json_int_t)test->index, "begun_unix_ms",
                  (json_int_t)test->begun_unix_ms, "ended_unix_ms", (json_int_t)test->ended_unix_ms, "activity",
                  json_text(activity(test)), "reason",
                  json_text(test->running ? "" : selftest_problem_text(test, (char[ERROR_TEXT_SIZE]){0})), "cpus",
                  (json_int_t)test->cpus, "memory_bytes", (json_int_t)test->memory_bytes, "checks", checks);
    (void)json_object_update_new(object, details);
    api_finish(call, 200, object);
}

void api_selftest_answer(struct api_call *call, uint64_t result_id)
{
    api_selftest_show(call);
}

static void propose(struct api_call *call, const Drover__Command *command)
{
    struct error err = {0};
    struct json_reader reader;
    api_reader_init(&reader, call, &err);
    if (json_reader_end(&reader) != 0) {
        api_fail_err(call, &err);
    } else if (cluster_state_view(api_state(call))->level < SELFTEST_LEVEL) {
        api_refuse(
            call, DROVER_EWRONGSTATE, "level_too_low",
            "the self-test needs this release on all hosts: update them, then run 'drover cluster update --finish'");
    } else {
        api_propose(call, command, api_selftest_answer);
    }
}

void api_selftest_begin(struct api_call *call)
{
    Drover__SelftestBegin order = DROVER__SELFTEST_BEGIN__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_SELFTEST_BEGIN;
    command.selftest_begin = &order;
    propose(call, &command);
}

void api_selftest_cancel(struct api_call *call)
{
    Drover__SelftestCancel order = DROVER__SELFTEST_CANCEL__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_SELFTEST_CANCEL;
    command.selftest_cancel = &order;
    propose(call, &command);
}
