/* SPDX-License-Identifier: Apache-2.0 */
/* A controller that leads three hosts as h1, with L = 5 s: what it sends, proposes and
 * answers is counted. */
#ifndef DROVER_TESTS_UNIT_NODE_AGENT_DECIDE_LEADER_LEADER_FIXTURE_H
#define DROVER_TESTS_UNIT_NODE_AGENT_DECIDE_LEADER_LEADER_FIXTURE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/err.h"
#include "fencing/timing.h"
#include "node-agent/decide/leader/controller.h"
#include "tests/unit/support/small_cluster.h"

#define SELF      1
#define TERM      7
#define MOVES_MAX 16

#define KEPT_MAX 8

struct leader_fixture {
    struct small_cluster cluster;
    struct controller *controller;
    struct timing timing;
    uint64_t now_ms, sequence;
    uint64_t round;
    unsigned confirms;
    unsigned granted[4], refused[4], assigned[4]; /* by host id */
    uint64_t required_index, answered_sequence, answered_wall_ms;
    uint64_t wall_ms[4]; /* by the hosts' clocks; 0: they don't tell */
    Drover__HostStall *stall[4]; /* that each host reports; NULL: none */
    uint32_t *detached_slot[4];  /* that each host reports as detached in use; NULL: none */
    unsigned stalls_told, stall_ends_told;
    uint64_t older_id;   /* this host has the release before; 0: none */
    unsigned deaths, assigns, moves, cancels, unprovable, frozen, frozen_before, levels, places;
    uint64_t proposal_id, assigned_to, dead_id;
    uint64_t silent_ms;
    uint64_t moved[MOVES_MAX];
    struct buffer kept[KEPT_MAX]; /* proposed, and applied after the controller's turn */
    unsigned kept_count;
    char task_problem[ERROR_TEXT_SIZE]; /* of the last phase that it ended */
    Drover__ProofKind dead_by;
    uint64_t question_id; /* out to a fence agent; 0: none */
    enum power_action asked;
    unsigned questions[4]; /* by action */
};

/* For cmocka. */
int leader_setup(void **state);
int leader_teardown(void **state);

void leader_tick(struct leader_fixture *f);
/* A host asks for its lease. */
void leader_ask_as(struct leader_fixture *f, uint64_t host_id, const char *incarnation);
void leader_ask(struct leader_fixture *f, uint64_t host_id);
/* A voter answers whether it leads. */
void leader_answers(struct leader_fixture *f, uint64_t voter, uint64_t term,
                    uint64_t round, bool yes);
void leader_yes(struct leader_fixture *f, uint64_t voter);
/* A request, and a majority's yes. */
void leader_grant(struct leader_fixture *f, uint64_t host_id);
/* Time passes in which h1 and these hosts keep asking. */
void leader_pass(struct leader_fixture *f, uint64_t ms, bool second, bool third);

#endif
