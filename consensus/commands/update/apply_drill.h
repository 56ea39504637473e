/* SPDX-License-Identifier: Apache-2.0 */
/* The drill of an update (consensus/state/update/update.h), for other commands. Internal to commands/. */
#ifndef DROVER_CONSENSUS_COMMANDS_UPDATE_APPLY_DRILL_H
#define DROVER_CONSENSUS_COMMANDS_UPDATE_APPLY_DRILL_H

#include "consensus/events/reason.h"
#include "proto/cluster.pb-c.h"

struct apply_step;

/* `host` is the step's own copy, and has just begun to REBOOT. Where no drill can be made, it reboots without one. 0 or -ENOMEM. */
int apply_drill_begin(struct apply_step *step, Drover__UpdateHost *host);
/* 0, the refusal, or -ENOMEM. */
int apply_drill_reset(struct apply_step *step, Drover__UpdateHost *host);
void apply_drill_give_up(struct apply_step *step, Drover__UpdateHost *host, const struct reason *why);
/* The host has booted, and its VM has not run elsewhere before that. 0 or -ENOMEM. */
int apply_drill_back(struct apply_step *step, Drover__UpdateHost *host);
/* Some VM runs. 0 or -ENOMEM. */
int apply_drill_started(struct apply_step *step, const Drover__VmRecord *vm);

#endif
