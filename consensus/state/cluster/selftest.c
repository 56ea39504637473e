/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/cluster/selftest.h"

#include "consensus/events/event.h"
#include "consensus/events/reason.h"
#include "consensus/state/cluster_state.h"

#define LIMIT_BASE_MS   60000u
#define LIMIT_LEASES    12u
#define POLLS_PER_LEASE 20u

static bool has_result(const Drover__Selftest *test, Drover__SelftestResult result)
{
    for (size_t i = 0; i < test->n_checks; i++) {
        if (test->checks[i]->result == result) {
            return true;
        }
    }
    return false;
}

enum selftest_state selftest_state(const Drover__Selftest *test)
{
    if (test == NULL) {
        return SELFTEST_STATE_NONE;
    }
    if (test->running) {
        return SELFTEST_STATE_RUNNING;
    }
    if (has_result(test, SELFTEST_RESULT(FAILED))) {
        return SELFTEST_STATE_FAILED;
    }
    if (test->cancelled) {
        return SELFTEST_STATE_CANCELLED;
    }
    bool complete = has_result(test, SELFTEST_RESULT(PASSED)) && !has_result(test, SELFTEST_RESULT(UNTESTED));
    return complete && test->problem[0] == '\0' ? SELFTEST_STATE_PASSED : SELFTEST_STATE_INCOMPLETE;
}

bool selftest_is_running(const Drover__Selftest *test)
{
    return test != NULL && test->running;
}

bool selftest_owns_vm(const Drover__Selftest *test, uint64_t vm_id)
{
    return test != NULL && vm_id != 0 && test->vm_id == vm_id;
}

Drover__SelftestCheck *selftest_current(const Drover__Selftest *test)
{
    for (size_t i = 0; selftest_is_running(test) && i < test->n_checks; i++) {
        if (test->checks[i]->result == SELFTEST_RESULT(PENDING)) {
            return test->checks[i];
        }
    }
    return NULL;
}

uint64_t selftest_acting_host(const Drover__Selftest *test)
{
    const Drover__SelftestCheck *check = selftest_current(test);
    if (check == NULL) {
        return 0;
    }
    if (test->phase == SELFTEST_PHASE(PREPARE) || test->phase == SELFTEST_PHASE(BOOT)) {
        return check->host_id;
    }
    return test->phase == SELFTEST_PHASE(VERIFY) ? check->target_host_id : 0;
}

bool selftest_host_unverified(const Drover__Selftest *test, const Drover__HostRecord *host)
{
    for (size_t i = 0; test != NULL && i < test->n_passed_host_ids; i++) {
        if (test->passed_host_ids[i] == host->host_id) {
            return false;
        }
    }
    return !host->witness;
}

struct reason selftest_host_obstacle(const Drover__HostRecord *host)
{
    if (host->state != DROVER__HOST_STATE__HOST_STATE_UP) {
        return *REASON_WITH(SELFTEST_HOST_OFFLINE, host->name);
    }
    return cluster_state_host_empties(host) ? *REASON_WITH(SELFTEST_HOST_DRAINED, host->name) : *REASON(NONE);
}

const char *selftest_problem_text(const Drover__Selftest *test, char buffer[ERROR_TEXT_SIZE])
{
    return test->failure != NULL ? event_text(test->failure, buffer)
                                 : reason_text(REASON_REPORTED(test->problem), buffer);
}

const char *selftest_reason_text(const Drover__SelftestCheck *check, char buffer[ERROR_TEXT_SIZE])
{
    return check->failure != NULL ? event_text(check->failure, buffer) : reason_text(REASON_OF(check, reason), buffer);
}

uint32_t selftest_limit_ms(const Drover__ClusterState *record)
{
    return LIMIT_BASE_MS + LIMIT_LEASES * record->lease_ms;
}

uint32_t selftest_poll_ms(const Drover__ClusterState *record)
{
    return record->lease_ms / POLLS_PER_LEASE;
}
