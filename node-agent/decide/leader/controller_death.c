/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The leader's judgement of silent hosts: suspect, unprovable, dead.
 *
 * A host gets no lease while its HostDead is in flight. That ends when Raft answers, or when the state shows the host
 * as dead or with a new agent run.
 */
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/monitor/silence_events.h"
#include "consensus/state/record.h"
#include "fencing/death.h"
#include "fencing/power.h"
#include "node-agent/decide/leader/controller_private.h"

/* Whether an ended proposal may still be committed by somebody. */
static bool fate_unknown(int error)
{
    return error == DROVER_ENOTLEADER || error == DROVER_ENOLEADER ||
           error == DROVER_ECLOSED || error == DROVER_ETIMEDOUT2 ||
           error == DROVER_ECANCELLED;
}

bool controller_death_done(struct controller *controller, uint64_t proposal_id, int error,
                           uint64_t now_ms)
{
    for (unsigned i = 0; i < controller->host_count; i++) {
        struct controller_host *host = &controller->hosts[i];
        if (host->death_proposal != proposal_id || proposal_id == 0) {
            continue;
        }
        if (!fate_unknown(error)) {
            host->death_proposal = 0; /* applied, or refused by the state: known now */
            host->judge_again_ms = now_ms + controller->timing.retry_ms;
        }
        return true;
    }
    return false;
}

/* Another leader may have said that it is silent. */
static bool is_told(const struct cluster_state *state, const Drover__HostRecord *record)
{
    bool silent[LIMIT_HOSTS];
    silence_events_mark(cluster_state_view(state), silent);
    return silent[record_host_position(cluster_state_view(state), record->host_id)];
}

/* Shown, and told, long before anything is done about it. */
static void watch_silence(struct controller *controller, const struct cluster_state *state, const Drover__HostRecord *record,
                          struct controller_host *host, uint64_t now_ms)
{
    uint64_t since_ms = host->up_ms > controller->grantor.lead_ms
                            ? host->up_ms
                            : controller->grantor.lead_ms;
    const struct lease_host *lease =
        lease_grantor_host(&controller->grantor, host->host_id);
    if (lease != NULL && lease->heard_ms > since_ms) {
        since_ms = lease->heard_ms;
    }
    bool suspect = now_ms - since_ms >= controller->timing.suspect_ms;
    bool first = !suspect && !host->heard && lease != NULL && lease->heard_ms != 0;
    host->heard |= first;
    if (suspect == host->suspect && !first) {
        return;
    }
    bool changes = suspect != host->suspect;
    host->suspect = suspect;
    if (is_told(state, record) == suspect && (suspect || !changes)) {
        return;
    }
    controller_event(controller, suspect ? EVENT_HOST_SUSPECT : EVENT_HOST_HEARD,
                     (struct controller_subject){.host_id = record->host_id},
                     EVENT_ARGUMENTS(.host = record->name, .duration_ms = suspect ? now_ms - since_ms : 0));
}

void controller_call_dead(struct controller *controller, const Drover__HostRecord *record,
                          struct controller_host *host, Drover__Proof *proof)
{
    CHECK(host->death_proposal == 0);
    proof->leader_host_id = controller->own_host_id;
    proof->term = controller->grantor.term;
    Drover__HostDead dead = DROVER__HOST_DEAD__INIT;
    dead.host_id = record->host_id;
    dead.boot_id = record->boot_id;
    dead.incarnation = record->incarnation;
    dead.proof = proof;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_HOST_DEAD;
    command.host_dead = &dead;
    /* From here until its fate is known this host gets no lease: refusal() looks at it.
     */
    host->death_proposal = controller_propose(controller, &command);
    (void)snprintf(host->judged, sizeof(host->judged), "%s", record->incarnation);
    host->judged_proof_index = record->proof_index;
}

static void propose_death(struct controller *controller, const Drover__HostRecord *record,
                          struct controller_host *host, Drover__Proof *proof)
{
    CHECK(record->state == DROVER__HOST_STATE__HOST_STATE_UP && record->watchdog_ms > 0);
    char detail[ERROR_TEXT_SIZE];
    (void)snprintf(
        detail, sizeof(detail),
        "no response for %llu s: its lease has expired, and its watchdog has reset it or all its VMs are frozen",
        (unsigned long long)(proof->silent_ms / MS_PER_S));
    if (controller_stall_withholds(controller, host)) {
        char cause[ERROR_TEXT_SIZE];
        controller_stall_cause(host, cause, sizeof(cause));
        (void)snprintf(detail, sizeof(detail), "no lease for %llu s, because it %.200s",
                       (unsigned long long)(proof->silent_ms / MS_PER_S), cause);
    }
    proof->detail = detail;
    controller_call_dead(controller, record, host, proof);
}

/*
 * Nobody may ever say what became of a HostDead. The state does: it has this leader's proof
 * since, or another run of the host's agent, for which a HostDead about this one is refused.
 */
static void see_fate(const struct controller *controller, struct controller_host *host,
                     const Drover__HostRecord *record)
{
    const Drover__Proof *proof = record->proof;
    bool applied = proof != NULL && record->proof_index != host->judged_proof_index &&
                   proof->leader_host_id == controller->own_host_id &&
                   proof->term == controller->grantor.term;
    if (host->death_proposal != 0 &&
        (applied || strcmp(record->incarnation, host->judged) != 0)) {
        host->death_proposal = 0;
    }
}

static void tell_unprovable(struct controller *controller,
                            const Drover__HostRecord *record,
                            struct controller_host *host)
{
    if (host->unprovable_told) {
        return;
    }
    host->unprovable_told = true;
    controller_event(controller, EVENT_HOST_UNPROVABLE, (struct controller_subject){.host_id = record->host_id},
                     EVENT_ARGUMENTS(.host = record->name, .fence_agent_tested = power_proven(record)));
}

struct death_case controller_death_case(const struct controller *controller,
                                        const Drover__HostRecord *record,
                                        const struct controller_host *host)
{
    const struct lease_host *lease =
        lease_grantor_host(&controller->grantor, host->host_id);
    return (struct death_case){
        .host = record,
        .lead_ms = host->up_ms > controller->grantor.lead_ms
                       ? host->up_ms
                       : controller->grantor.lead_ms,
        .granted_ms = lease != NULL ? lease->granted_ms : 0,
        .confirmed_ms = controller->grantor.confirmed_ms,
        .pending = lease_grantor_pending(&controller->grantor, host->host_id),
    };
}

uint64_t controller_host_unleased_ms(const struct controller *controller, uint64_t host_id, uint64_t now_ms)
{
    const struct controller_host *host = controller_host_find(controller, host_id);
    if (host == NULL) {
        return 0;
    }
    struct death_case known = controller_death_case(controller, NULL, host);
    uint64_t since_ms = known.granted_ms > known.lead_ms ? known.granted_ms : known.lead_ms;
    return now_ms > since_ms ? now_ms - since_ms : 0;
}

static uint32_t judge_host(struct controller *controller,
                           const Drover__HostRecord *record, struct controller_host *host,
                           uint64_t now_ms)
{
    struct death_case known = controller_death_case(controller, record, host);
    Drover__Proof proof = DROVER__PROOF__INIT;
    uint32_t wait_ms = 0;
    switch (death_judge(&controller->timing, &known, now_ms, &proof, &wait_ms)) {
    case DEATH_VERDICT_DEAD:
        propose_death(controller, record, host, &proof);
        return controller->timing.retry_ms;
    case DEATH_VERDICT_UNPROVABLE:
        tell_unprovable(controller, record, host);
        break;
    case DEATH_VERDICT_ALIVE:
        if (!host->suspect) {
            host->unprovable_told = false;
        }
        break;
    }
    return wait_ms;
}

/* A host that has just reported up had no time to ask for a lease yet: it is not silent
 * since its last one. */
static void see_run(struct controller_host *host, const Drover__HostRecord *record,
                    uint64_t now_ms)
{
    bool up = record->state == DROVER__HOST_STATE__HOST_STATE_UP;
    const char *incarnation = up ? record->incarnation : "";
    /* It may have been dead in between, and be up again in the same run. */
    if (strncmp(host->incarnation, incarnation, sizeof(host->incarnation) - 1) != 0 ||
        host->proof_index != record->proof_index) {
        host->proof_index = record->proof_index;
        (void)snprintf(host->incarnation, sizeof(host->incarnation), "%s", incarnation);
        host->up_ms = now_ms;
    }
}

uint32_t controller_judge(struct controller *controller,
                          const struct cluster_state *state, uint64_t now_ms)
{
    const Drover__ClusterState *view = cluster_state_view(state);
    uint32_t wait_ms = controller->timing.renew_ms;
    for (size_t i = 0; i < view->n_hosts; i++) {
        const Drover__HostRecord *record = view->hosts[i];
        struct controller_host *host = controller_host_get(controller, record->host_id);
        if (host == NULL) {
            continue;
        }
        see_run(host, record, now_ms);
        uint32_t power_ms = controller_power_look(controller, state, record, host, now_ms);
        wait_ms = power_ms < wait_ms ? power_ms : wait_ms;
        see_fate(controller, host, record);
        if (host->report != NULL && cluster_state_host_left(record)) {
            /* Its last report may be older than its word that nothing is left there. */
            drover__lease_request__free_unpacked(host->report, NULL);
            host->report = NULL;
        }
        if (record->state != DROVER__HOST_STATE__HOST_STATE_UP) {
            continue;
        }
        watch_silence(controller, state, record, host, now_ms);
        /* A judge is another host; and a judgement that is out is waited for. */
        if (record->witness || record->host_id == controller->own_host_id || host->death_proposal != 0 ||
            now_ms < host->judge_again_ms) {
            continue;
        }
        uint32_t host_wait_ms = judge_host(controller, record, host, now_ms);
        wait_ms = host_wait_ms < wait_ms ? host_wait_ms : wait_ms;
    }
    return wait_ms;
}
