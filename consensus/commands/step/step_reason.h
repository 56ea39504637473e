/* SPDX-License-Identifier: Apache-2.0 */
/* Stores a reason in a record that the step edits, in the form of the cluster's level. Loop thread. */
#ifndef DROVER_CONSENSUS_COMMANDS_STEP_STEP_REASON_H
#define DROVER_CONSENSUS_COMMANDS_STEP_STEP_REASON_H

#include "consensus/events/reason.h"

struct apply_step;

/* STEP_SET_REASON(step, copy, why, REASON(REPLICA_NEW)). The reason may be NULL, or the one that the field holds. */
#define STEP_SET_REASON(step, record, field, reason)                                                                   \
    step_reason_set((step), &(record)->field, &(record)->coded_##field, (reason))
#define STEP_CLEAR_REASON(record, field) step_reason_clear(&(record)->field, &(record)->coded_##field)

void step_reason_set(struct apply_step *step, char **text, Drover__Reason **coded, const struct reason *reason);
void step_reason_clear(char **text, Drover__Reason **coded);

/* Takes the refusal of a handler that ran with `stores_refusal` out of the step's result. */
struct error step_reason_take_refusal(struct apply_step *step);

#endif
