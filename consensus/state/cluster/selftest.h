/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The self-test's record: a list of checks that run one after the other, with one test VM at a time. Pure.
 *
 *   REMOVE ---> PREPARE ---> START ---> BOOT ---> SEND ---> MIGRATE ---> VERIFY
 *   leader      host         leader     host      leader    leader       target host
 *     ^                                  |         ^                       |
 *     |                                  '---------+-----------------------'  passed, and the next check can use the VM
 *     '--- from any phase: the check has ended, or the run was cancelled
 *
 * REMOVE deletes the previous VM and its disk, and ends the run if no check is left. In PREPARE the host builds the
 * initramfs. In BOOT and VERIFY it waits until the guest has verified its memory and disk; a boot check also reboots
 * the guest. A SelftestStep completes each phase.
 */
#ifndef DROVER_CONSENSUS_STATE_CLUSTER_SELFTEST_H
#define DROVER_CONSENSUS_STATE_CLUSTER_SELFTEST_H

#include <stdbool.h>
#include <stdint.h>

#include "consensus/events/reason.h"
#include "proto/cluster.pb-c.h"

#define SELFTEST_KIND(name)   DROVER__SELFTEST_KIND__SELFTEST_KIND_##name
#define SELFTEST_PHASE(name)  DROVER__SELFTEST_PHASE__SELFTEST_PHASE_##name
#define SELFTEST_RESULT(name) DROVER__SELFTEST_RESULT__SELFTEST_RESULT_##name

#define SELFTEST_LEVEL 3u

enum selftest_state {
    SELFTEST_STATE_NONE,
    SELFTEST_STATE_RUNNING,
    SELFTEST_STATE_PASSED,
    SELFTEST_STATE_FAILED,
    SELFTEST_STATE_INCOMPLETE, /* nothing has failed, but a check could not run */
    SELFTEST_STATE_CANCELLED,
};

/* These take NULL for a cluster that has never run the self-test. */
enum selftest_state selftest_state(const Drover__Selftest *test);
bool selftest_is_running(const Drover__Selftest *test);
bool selftest_owns_vm(const Drover__Selftest *test, uint64_t vm_id);
/* The check in progress; NULL if none is left. */
Drover__SelftestCheck *selftest_current(const Drover__Selftest *test);
/* The host that has to complete the current phase; 0 if it is the leader's turn. */
uint64_t selftest_acting_host(const Drover__Selftest *test);

/* Whether the host runs VMs and was not part of the last run that passed. */
bool selftest_host_unverified(const Drover__Selftest *test, const Drover__HostRecord *host);
/* Why the host cannot take part, if there is a reason. */
struct reason selftest_host_obstacle(const Drover__HostRecord *host);
/* Selftest.problem and SelftestCheck.reason for users: `buffer`, or a string of the record. */
const char *selftest_problem_text(const Drover__Selftest *test, char buffer[ERROR_TEXT_SIZE]);
const char *selftest_reason_text(const Drover__SelftestCheck *check, char buffer[ERROR_TEXT_SIZE]);
/* How long a host waits for the guest after one boot or migration. A longer lease stands for slower hosts. */
uint32_t selftest_limit_ms(const Drover__ClusterState *record);
/* The interval at which the leader and the hosts poll: 250 ms with the default lease. */
uint32_t selftest_poll_ms(const Drover__ClusterState *record);

#endif
