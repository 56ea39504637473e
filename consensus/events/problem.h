/* SPDX-License-Identifier: Apache-2.0 */
/* The codes of problems that hosts and their programs report in their own words. Pure. */
#ifndef DROVER_CONSENSUS_EVENTS_PROBLEM_H
#define DROVER_CONSENSUS_EVENTS_PROBLEM_H

#include <stdbool.h>
#include <stdint.h>

#include "consensus/events/legacy_problem.h"
#include "consensus/events/reason.h"

/* The code as a command may carry it in a cluster of this level. One of a newer release becomes OTHER. */
static inline Drover__ProblemCode problem_code_at(uint32_t level, Drover__ProblemCode code)
{
    bool known = protobuf_c_enum_descriptor_get_value(&drover__problem_code__descriptor, (int)code) != NULL;
    return level < REASON_CODED_LEVEL ? PROBLEM(UNSPECIFIED) : known ? code : PROBLEM(OTHER);
}

/* The text counts only if it has no code. */
static inline bool problem_is(Drover__ProblemCode code, const char *text, Drover__ProblemCode wanted)
{
    return code != PROBLEM(UNSPECIFIED) ? code == wanted : legacy_problem_is(text, wanted);
}

/* PROBLEM_IS(site, problem, CONNECTION_REFUSED) */
#define PROBLEM_IS(record, field, name) problem_is((record)->field##_code, (record)->field, PROBLEM(name))

#endif
