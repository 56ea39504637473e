/* SPDX-License-Identifier: Apache-2.0 */
/* The part of a step (step.h) that concerns another site, and the VMs that both have. Internal to commands/. */
#ifndef DROVER_CONSENSUS_COMMANDS_STEP_STEP_STANDBY_H
#define DROVER_CONSENSUS_COMMANDS_STEP_STEP_STANDBY_H

#include <stdbool.h>
#include <stddef.h>

#include "consensus/events/event.h"
#include "proto/cluster.pb-c.h"

struct apply_step;
struct reason;

struct step_standbys {
    Drover__Site *site; /* changed or new; NULL: none */
    bool site_gone;
    bool all_wait;        /* each site gets Site.waits_index */
    uint64_t index;       /* for that */
    Drover__Standby **at; /* changed or new. One that leaves ends with its last version */
    size_t count;
};

/* Copies; NULL when memory is short. A step changes one site. */
Drover__Site *step_standby_site(struct apply_step *step, const Drover__Site *before);
Drover__Standby *step_standby_edit(struct apply_step *step, const Drover__Standby *before);
Drover__Standby *step_standby_new(struct apply_step *step, uint64_t site_id, const char *key, const char *name);
/* Takes `version`. It keeps its machine only if that is another one than in the version before. */
void step_standby_add_version(struct apply_step *step, Drover__Standby *standby, Drover__StandbyVersion *version);
/* Takes `version`, which its host is to remove. */
void step_standby_add_gone(struct apply_step *step, Drover__Standby *standby, Drover__StandbyVersion *version);
/* What was being received is to be removed. */
void step_standby_abandon(struct apply_step *step, Drover__Standby *standby);
/* The VM is this site's from now on, or the other one's. */
void step_standby_turn(const struct apply_step *step, Drover__Standby *standby, bool ours, uint64_t turn);
/* People are told when that changes. */
void step_standby_twice(struct apply_step *step, Drover__Standby *standby, bool twice);
/* step_event() about the standby's VM, unless the other site has caused too many like it. */
#define step_standby_event(step, message, standby, ...)                                                                \
    step_standby_add_event(step, message, standby, EVENT_ARGUMENTS(__VA_ARGS__))
void step_standby_add_event(struct apply_step *step, enum event_message message, const Drover__Standby *standby,
                            const struct event_arguments *arguments);

/* For step_commit() and step_done(). */
bool step_standbys_reserve(const struct step_standbys *standbys, Drover__ClusterState *record);
void step_standbys_take(struct step_standbys *standbys, Drover__ClusterState *record);
void step_standbys_done(struct step_standbys *standbys);

/* Sets Standby.problem and resets its code. NULL: it has no problem. */
void step_standby_problem(struct apply_step *step, Drover__Standby *standby, const struct reason *problem);

#endif
