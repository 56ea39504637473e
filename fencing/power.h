/* SPDX-License-Identifier: Apache-2.0 */
/*
 * When the leader asks a silent host's fence agent for its power, when it switches the
 * host off by itself, and which answer proves that the host is off. Unknown means "still
 * alive". Pure; time is CLOCK_BOOTTIME ms of the leader.
 */
#ifndef DROVER_FENCING_POWER_H
#define DROVER_FENCING_POWER_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

struct death_case;
struct timing;

/* What a host's fence agent is asked for. */
enum power_action {
    POWER_ACTION_STATUS,
    POWER_ACTION_OFF,
    POWER_ACTION_ON,
    POWER_ACTION_GUID, /* of the machine that it is about */
};

struct power_answer {
    uint64_t question_id;
    bool done;        /* the agent did what it was asked for */
    bool off;         /* of a status: the machine is off, else on */
    const char *text; /* the GUID; if not done, why: never NULL */
};

enum power_verdict {
    POWER_VERDICT_WAIT, /* look again after ret_wait_ms */
    POWER_VERDICT_ASK,  /* for the host's power */
    POWER_VERDICT_OFF,  /* switch it off */
};

/* What a question was about, when it was asked. */
struct power_question {
    uint64_t asked_ms;
    uint64_t set_index;      /* of the fence agent that was asked */
    const char *boot_id;     /* of the host then */
    const char *incarnation; /* of its agent's run then */
};

/* The fence agent was shown to switch this very host. */
bool power_proven(const Drover__HostRecord *host);
/* `heard_ms`: the host's last request; 0: none in this term. `needed`: a VM that is set
 * for HA waits for the host's death or, if the host is fenced by its watchdog, for its power-off. */
enum power_verdict power_judge(const struct timing *timing,
                               const struct death_case *known, uint64_t heard_ms,
                               bool needed, uint64_t now_ms, uint32_t *ret_wait_ms);
/* Whether the answer "off" proves that the host, in the run of its agent that the state
 * knows, runs nothing any more. */
bool power_off_proves(const Drover__HostRecord *host, const struct power_question *asked,
                      uint64_t heard_ms);

/* Whether two GUIDs name the same machine, in whatever order their bytes were written.
 * False for the ones that makers give to all of their boards. */
bool power_same_machine(const char *one, const char *other);

#endif
