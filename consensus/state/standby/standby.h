/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The same VMs at another site, as the records have them (docs/how-to/disaster-recovery.md). Each site decides about its own records alone; all that it
 * knows of the other one is the news that it heard last. Pure.
 *
 *                 MOVE              STOP             GIVE: the other site has its last version
 *     ours ---------------> COPIES -------> STOPS ---------------------------------------------> GIVEN
 *      ^ |                                                                                         |
 *      | | the other site says that it has a later turn, and the VM does not run here; FOLLOW      | it says that it has taken it
 *      | '--------------------------------------------> not ours <---------------------------------'
 *      '---- StandbyStart: it was given, or a person decides --'
 */
#ifndef DROVER_CONSENSUS_STATE_STANDBY_STANDBY_H
#define DROVER_CONSENSUS_STATE_STANDBY_STANDBY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "consensus/state/storage/disk.h"
#include "proto/cluster.pb-c.h"

struct error;

#define STANDBY_SITES_MAX    16
#define STANDBYS_MAX         1024
#define STANDBY_ANCHOR_HOURS 4u  /* between two anchors: see standby_version_anchor() */
#define STANDBY_VERSIONS_MAX 128 /* of one VM, with those that are held */
#define STANDBY_ID_SIZE      17
#define STANDBY_KEY_SIZE     65
#define STANDBY_PORT         7402u
#define STANDBY_MINUTES      15u
#define STANDBY_MINUTE_MS    UINT64_C(60000)
#define STANDBY_HOUR_MS      (60 * STANDBY_MINUTE_MS)
#define STANDBY_DAY_MS       (24 * STANDBY_HOUR_MS)
#define STANDBY_WAIT_MS      (3 * STANDBY_MINUTE_MS) /* for the other site's call, after all hosts were off */

#define STANDBY_NO_MOVES_TEXT "the DR site does not accept switchovers: run 'drover standby set --moves' there"

#define STANDBY_MOVE(name) DROVER__STANDBY_MOVE__STANDBY_MOVE_##name
#define STANDBY_STEP(name) DROVER__STANDBY_STEP__STANDBY_STEP_##name
#define STANDBY_DID(name)  DROVER__STANDBY_DID__STANDBY_DID_##name
#define STANDBY_WHY(name)  DROVER__STANDBY_WHY__STANDBY_WHY_##name

/* NULL: none. */
const Drover__Site *standby_site(const Drover__ClusterState *record, uint64_t site_id);
const Drover__Site *standby_site_named(const Drover__ClusterState *record, const char *name);
/* The one that gets this cluster's own VMs. */
const Drover__Site *standby_second_site(const Drover__ClusterState *record);
const Drover__Standby *standby_find(const Drover__ClusterState *record, uint64_t site_id, const char *key);
const Drover__Standby *standby_of_vm(const Drover__ClusterState *record, uint64_t vm_id);
const Drover__VmRecord *standby_vm(const Drover__ClusterState *record, const Drover__Standby *standby);
const Drover__HostRecord *standby_host(const Drover__ClusterState *record, const Drover__Standby *standby);
/* That host has versions that were received, or is to get some. */
bool standby_host_keeps(const Drover__ClusterState *record, uint64_t host_id);
/* Its versions are on storage that waits for its key, or would have to go on such. */
bool standby_is_locked(const Drover__ClusterState *record, const Drover__Standby *standby);
/* Why no versions come or go, or why it does not start here, as far as this site knows by itself; "": it knows of nothing. */
const char *standby_trouble(const Drover__ClusterState *record, const Drover__Standby *standby,
                            char buffer[ERROR_TEXT_SIZE], Drover__ProblemCode *ret_code);
/* What the other site said last; never NULL. */
const Drover__StandbyNews *standby_heard(const Drover__Standby *standby);
bool standby_id_valid(const char *id);
/* Always the same one for that text and number in this cluster. */
void standby_id_make(const Drover__ClusterState *record, const char *text, uint64_t number,
                     char ret_id[STANDBY_ID_SIZE]);

/* ---- sites ---- */

/* It was heard a moment ago. */
bool standby_site_answers(const Drover__Site *site, uint64_t now_unix_ms);
/* For HostUp.cold: what this leader's record has is not its present boot. */
bool standby_is_cold(const Drover__ClusterState *record, uint64_t leader_id, const char *boot_id);

/* ---- VMs ---- */

/* No host may be given that VM now: it is the other site's, is about to be, or may have become so while all hosts were off. */
bool standby_bars(const Drover__ClusterState *record, uint64_t vm_id);
/* It runs, or is to. `vm` may be NULL. */
bool standby_vm_is_used(const Drover__VmRecord *vm);
/* It is to run, and does not yet. `vm` may be NULL. */
bool standby_vm_starts(const Drover__VmRecord *vm);
/* Why no other site can have it, for people; NULL: one can. */
const char *standby_vm_unfit(const Drover__ClusterState *record, const Drover__VmRecord *vm);
/* Whether the VM could move here; else why not, for the other site's people. */
bool standby_can_take(const Drover__ClusterState *record, const Drover__Standby *standby, struct error *err);
/* This site has given it, and nothing says that the other one can't take it. */
bool standby_is_being_taken(const Drover__Standby *standby);
/* Older than it should be, at the site that follows. */
bool standby_is_late(const Drover__Site *site, const Drover__Standby *standby, uint64_t now_unix_ms);

/* ---- versions ---- */

enum standby_version_state {
    STANDBY_VERSION_TAKING,
    STANDBY_VERSION_THERE,
    STANDBY_VERSION_LOST, /* its snapshot has failed, or was deleted */
};
enum standby_version_state standby_version_state(const Drover__ClusterState *record,
                                                 const Drover__StandbyVersion *version);
/* Its snapshot, of its first disk; NULL: it was received, or is lost. */
const Drover__DiskSnapshot *standby_version_snapshot(const Drover__ClusterState *record,
                                                     const Drover__StandbyVersion *version);
/* That host has all disks of it. */
bool standby_version_is_on(const Drover__ClusterState *record, const Drover__Standby *standby,
                           const Drover__StandbyVersion *version, const Drover__HostRecord *host);
/*
 * A tracked recovery point is on one host only. Its anchor is the last one before it that is a thin snapshot, from which
 * the other replica's host can continue. An untracked one is its own anchor. NULL: there is none, or `version` is NULL.
 */
const Drover__StandbyVersion *standby_version_anchor(const Drover__ClusterState *record, const Drover__Standby *standby,
                                                     const Drover__StandbyVersion *version);
/* NULL: none. */
const Drover__StandbyVersion *standby_version_by_uid(const Drover__Standby *standby, const char *uid);
const Drover__StandbyVersion *standby_version_by_id(const Drover__Standby *standby, const char *id);
/* Of those that are there: the last one; the last one of before that moment. */
const Drover__StandbyVersion *standby_latest(const Drover__ClusterState *record, const Drover__Standby *standby);
const Drover__StandbyVersion *standby_version_at(const Drover__ClusterState *record, const Drover__Standby *standby,
                                                 uint64_t unix_ms);
/* Never NULL for one of the record's versions, or the one that it receives. */
const Drover__StandbyMachine *standby_version_machine(const Drover__Standby *standby,
                                                      const Drover__StandbyVersion *version);
/* The VM here has not run since, and is described as then. */
bool standby_version_is_present(const Drover__ClusterState *record, const Drover__Standby *standby,
                                const Drover__StandbyVersion *version);
/* The host that sends the newest version: it is up, and has as much else of use as any. NULL: none has it. */
const Drover__HostRecord *standby_sender(const Drover__ClusterState *record, const Drover__Standby *standby);

#endif
