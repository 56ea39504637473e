/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The plan by which all hosts are updated, one after the other, as its record has it. Pure.
 *
 *    LOOKS -> WAITS -> EMPTIES -> INSTALLS -+--------------------------> RETURNS -> DONE
 *      |                                    +-> INSTALLED -> REBOOTS --^
 *      +-> DONE: there is nothing to install
 *
 * All hosts look at once. From EMPTIES to RETURNS there is one host at a time. A host says when it has done LOOKS, INSTALLS and REBOOTS;
 * the leader judges the others (node-agent/decide/update/update_plan.h).
 *
 * REBOOTS may be a drill: the host gets a VM of the cluster's own and is reset the hard way, and the time until that VM runs elsewhere is kept.
 *
 *    PREPARES -> READY -> RESETS -> NONE: the VM runs elsewhere, or the host is back
 *       +----------+--------+-----> NONE: it is given up, and the host reboots in the ordinary way
 *
 * Whenever no host has a drill, the leader removes that VM (node-agent/decide/update/drill_plan.h).
 *
 * A plan that somebody ends while a host installs, or was told to reboot, is "ending": it stays open, and keeps that host empty, until that
 * step is over.
 */
#ifndef DROVER_CONSENSUS_STATE_UPDATE_UPDATE_H
#define DROVER_CONSENSUS_STATE_UPDATE_UPDATE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "proto/cluster.pb-c.h"

#define UPDATE_PACKAGES_MAX  100u /* of a host, that are named */
#define UPDATE_KEPT_BACK_MAX 6u   /* of a host; the last one only shows that there are more */
#define UPDATE_NOTES_MAX     16u
#define UPDATE_EACH_DAY      7u
#define UPDATE_TRY_DAYS_MAX  30u
#define UPDATE_DEBIAN        13u /* the release that hosts can be upgraded to */

#define UPDATE_PENDING_LEVEL     3u
#define UPDATE_PENDING_NAMES_MAX 20u /* in HostUpdates */

#define UPDATE_SUSPENDED_LEVEL 3u /* from which Updates.suspended is stored */

#define UPDATE_DRILLS_MAX         64u
#define UPDATE_DRILL_MEMORY_BYTES (UINT64_C(32) << 20)
/* Events: the host is about to be silent on purpose; it reboots without a drill. */
#define UPDATE_DRILL_RESET "update.reset"
#define UPDATE_DRILL_NONE  "update.no_drill"
/* Events of a plan that leaves hosts without their updates. Their `options` are those that resume it. */
#define UPDATE_STOPPED   "update.stopped"
#define UPDATE_CANCELLED "update.cancelled"

#define UPDATE_COMMAND_SIZE 128u

/* The last update, which has not come to its end. */
struct update_left {
    Drover__UpdateOptions options; /* that go on with it */
    char reason[ERROR_TEXT_SIZE];
    uint64_t unix_ms; /* 0: it is still ending */
    bool by_hand;
};

/* The one that goes on; NULL: none does. */
const Drover__UpdatePlan *update_plan_open(const Drover__ClusterState *record);
/* NULL: the plan does not know that host. */
const Drover__UpdateHost *update_host(const Drover__UpdatePlan *plan, uint64_t host_id);
/* It has its turn: from EMPTIES to RETURNS. */
bool update_is_busy(const Drover__UpdateHost *host);
/* The one that has its turn; NULL: none has. */
const Drover__UpdateHost *update_busy_host(const Drover__UpdatePlan *plan);
/* The host's VMs are kept away for the plan. */
bool update_keeps_empty(Drover__UpdateStep step);
/* The host that has got a new Drover before the others, if they shall wait for days then; NULL: none has. */
const Drover__UpdateHost *update_first_host(const Drover__UpdatePlan *plan);
/* When the others stop waiting for that host; 0: they don't wait now. */
uint64_t update_trial_end(const Drover__UpdatePlan *plan);
/* Somebody has ended it, and a host's step is not over yet. */
bool update_is_ending(const Drover__UpdatePlan *plan);
bool update_is_cancelled(const Drover__UpdatePlan *plan);

/* Those of a plan that has a problem, without a trial that is behind it. */
Drover__UpdateOptions update_options_left(const Drover__UpdatePlan *plan);
/* apt has left some of its packages as they are. */
bool update_has_kept_back(const Drover__UpdateHost *host);
/* "drover cluster update --security"; returns `ret_text`. `options` may be NULL. */
const char *update_command(const Drover__UpdateOptions *options, char ret_text[UPDATE_COMMAND_SIZE]);
/* False: the last update is done or goes on, or there was none. After a look, only its event remembers it. */
bool update_find_left(const Drover__ClusterState *record, struct update_left *ret_left);

/*
 * The trial of a new release has failed or was cancelled, so a scheduled update would spread that release. It lasts until somebody starts
 * an update, or sets the schedule again.
 */
bool update_schedule_is_suspended(const Drover__ClusterState *record);
/* When these times order the next update, in the host's time zone: for people, never for what is applied. 0: that is not known. */
uint64_t update_next_time(const Drover__UpdateTimes *times, uint64_t now_unix_ms);

/* Its update checks last worked three days ago. If they never did, the host may have no mirror on purpose. */
bool update_checks_are_failing(const Drover__HostRecord *host, uint64_t now_unix_ms);

/* The one that has a drill now; NULL: none has. */
const Drover__UpdateHost *update_drilled_host(const Drover__ClusterState *record);
/* 0: there is none. */
uint64_t update_drill_vm(const Drover__ClusterState *record);
/* NULL: that host had none. */
const Drover__Drill *update_last_drill(const Drover__ClusterState *record, uint64_t host_id);
/* Of the last drill of each host, one that has failed, or else the longest; NULL: no host had one. */
const Drover__Drill *update_worst_drill(const Drover__ClusterState *record);
/* As people are told: rounded up. */
uint64_t update_drill_seconds(uint64_t took_ms);

#endif
