/* SPDX-License-Identifier: Apache-2.0 */
/*
 * FROZEN: NEVER REWORD. Classifies problems that have no code: those of older programs, and those stored below cluster
 * level 4. tests/tree/test_frozen_texts checks that their sources still write these words.
 */
#ifndef DROVER_CONSENSUS_EVENTS_LEGACY_PROBLEM_H
#define DROVER_CONSENSUS_EVENTS_LEGACY_PROBLEM_H

#include <stdbool.h>

#include "proto/reason_wire.h"

bool legacy_problem_is(const char *problem, Drover__ProblemCode code);
/* The prediction in the reason of an aborted migration; NULL: it has none. */
const char *legacy_problem_prediction(const char *reason);

#endif
