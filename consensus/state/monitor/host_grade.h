/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A host's grade follows from its health warnings. Pure.
 *
 *             a fault                a severe fault
 *   healthy ----------->  avoid  --------------------> evacuate
 *           <-----------         <--------------------
 *      no fault, and no probation    the fault is over: probation begins
 *
 * Probation keeps VMs from swinging when a cause comes and goes, such as heat that ends once the host is empty.
 */
#ifndef DROVER_CONSENSUS_STATE_MONITOR_HOST_GRADE_H
#define DROVER_CONSENSUS_STATE_MONITOR_HOST_GRADE_H

#include <stdbool.h>
#include <stdint.h>

#include "consensus/events/reason.h"
#include "consensus/state/monitor/health.h"
#include "proto/cluster.pb-c.h"

#define HOST_GRADE_LEVEL           3u
#define HOST_GRADE_PROBATION_HOURS 6u
#define HOST_GRADE_PROBATION_MS    (HOST_GRADE_PROBATION_HOURS * UINT64_C(3600000))
#define HOST_GRADE_DEATHS          3u /* within an hour are a fault, for two hours */
#define HOST_GRADE_REASON_SIZE     (2 * HEALTH_TEXT_SIZE)

/* "healthy", "avoid" or "evacuate". */
const char *host_grade_name(Drover__HostGrade grade);
/* The grade that one warning asks for. */
Drover__HostGrade host_grade_of_ailment(const Drover__Ailment *ailment);
/* The warning that asks for the highest grade; NULL: none asks for one. `health` may be NULL. */
const Drover__Ailment *host_grade_worst(const Drover__HostHealth *health);
/* A bit for each HostFault that is not acknowledged and asks for at least this grade. `health` may be NULL. */
uint32_t host_grade_faults(const Drover__HostHealth *health, Drover__HostGrade least);

/* The recorded grade. */
Drover__HostGrade host_grade(const Drover__HostRecord *host);
/* The highest grade that the cluster's level and settings let it act on. */
Drover__HostGrade host_grade_limit(const Drover__ClusterState *record);
/* The recorded grade within that limit. Decisions use this one. */
Drover__HostGrade host_grade_in_force(const Drover__ClusterState *record, const Drover__HostRecord *host);
bool host_grade_on_probation(const Drover__HostRecord *host);
/* Why the host has its grade; "" if it is healthy. Returns `ret_reason`. */
const char *host_grade_reason(const Drover__HostRecord *host, char ret_reason[HOST_GRADE_REASON_SIZE]);
/* The same for a handler to store. It points into `buffer`. */
struct reason host_grade_why(const Drover__HostRecord *host, char buffer[HOST_GRADE_REASON_SIZE]);
/* The host whose turn it is to be evacuated; NULL: none. */
const Drover__HostRecord *host_grade_evacuating(const Drover__ClusterState *record);
bool host_grade_dies_often(const Drover__HostRecord *host, uint64_t now_unix_ms);

#endif
