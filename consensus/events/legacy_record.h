/* SPDX-License-Identifier: Apache-2.0 */
/*
 * FROZEN: NEVER REWORD. Sentences that command handlers write into records.
 * Hosts of different releases apply one log and must arrive at the same bytes; tests/tree/test_frozen_texts pins them.
 */
#ifndef DROVER_CONSENSUS_EVENTS_LEGACY_RECORD_H
#define DROVER_CONSENSUS_EVENTS_LEGACY_RECORD_H

#include <stdbool.h>

#include "proto/cluster.pb-c.h"

/* clang-format off */
#define LEGACY_HOST_BY_NAME "'%s'"
#define LEGACY_HOST_BY_NUMBER "number %llu"
#define LEGACY_DRILL_VM_DESCRIPTION "The cluster's own, for the drill of an update. It goes away by itself."
#define LEGACY_SELFTEST_VM_DESCRIPTION "Created by 'drover cluster selftest', which also removes it."

/* The twins of reason_catalog.h, which are stored below cluster level 4. */
#define LEGACY_BACKUP_CANCELLED "it was cancelled"
#define LEGACY_BACKUP_CANCELLED_WITH_DATA \
    "it was cancelled; partial data may remain on the backup target until older backups expire"
#define LEGACY_BACKUP_DATA_REMAINS "partial data may remain on the backup target until older backups expire"
#define LEGACY_DISK_TASK_HOST_LOST "the host was restarted, or is lost"
#define LEGACY_HOST_ON_PROBATION "it had a severe fault within the last %s hours"
#define LEGACY_HOST_PROBLEM "host '%s': %s"
#define LEGACY_HOST_PROBLEM_UNKNOWN "host '%s': it did not say why"
#define LEGACY_IMPORT_UNDONE_NOTE "It does not start here any more: start it where its files came from."
#define LEGACY_MIGRATION_NOTICE "%s (host %s)"
#define LEGACY_MIGRATION_NO_RDMA "over TCP: the target takes no RDMA (host %s)"
#define LEGACY_MIGRATION_SUPERSEDED "another migration has taken its place"
#define LEGACY_MIGRATION_VM_STOPPED \
    "the VM was stopped or restarted while its replicas moved; migrate it again once it runs"
#define LEGACY_MOVE_AWAITS_DISK "waiting for a new disk of the VM"
#define LEGACY_MOVE_AWAITS_MIGRATION "waiting for the VM's migration to end"
#define LEGACY_MOVE_AWAITS_REMOVAL "waiting for an earlier replica to be removed"
#define LEGACY_MOVE_AWAITS_RESYNC "waiting for the old replica to resync"
#define LEGACY_MOVE_AWAITS_SNAPSHOT "waiting for a snapshot"
#define LEGACY_MOVE_AWAITS_TASK "waiting for an import, export or restore to end"
#define LEGACY_MOVE_DISKS_CHANGED "the VM's disks changed during the switch"
#define LEGACY_MOVE_HOST_FAILED "a host failed during the switch"
#define LEGACY_MOVE_NEW_DISK_UNFIT "the target host cannot take the new disk '%s'"
#define LEGACY_MOVE_OTHER_REPLICA "the disk has got a replica on another host"
#define LEGACY_MOVE_SINGLE_REPLICA "the disk was reduced to one replica"
#define LEGACY_MOVE_SOURCE_FAILING \
    "the switch would leave the only in-sync replica on a host with failing disks or memory"
#define LEGACY_MOVE_SOURCE_OFFLINE "the host that sends the data is offline"
#define LEGACY_MOVE_SOURCE_OUT_OF_DATE "the replica that is copied is no longer in sync"
#define LEGACY_MOVE_TARGET_GONE "the disk was rolled back, or the target host was removed"
#define LEGACY_MOVE_TARGET_LOST "that host rebooted, or its replica was removed, before the replica was in sync"
#define LEGACY_MOVE_VM_MIGRATED "the VM now runs on the host that its replica was to leave"
#define LEGACY_PLACEMENT_BALANCE "hosts get like shares"
#define LEGACY_PROBLEM_UNKNOWN "it did not say why"
#define LEGACY_PROOF_HOST_LEFT "it was shut down, and said before that no VM is left there"
#define LEGACY_REPLICA_CHOSEN "an operator has chosen it"
#define LEGACY_REPLICA_DIFFERED "it differed from the copy on host '%s'"
#define LEGACY_REPLICA_DISK_DELETED "the disk was deleted"
#define LEGACY_REPLICA_DROPPED "it was moved, or is wanted no more"
#define LEGACY_REPLICA_FROM_SNAPSHOT "it is made of a snapshot"
#define LEGACY_REPLICA_HOST_DOWN "its host was not up when the VM started elsewhere"
#define LEGACY_REPLICA_HOST_IN_DRILL "its host is reset for a drill"
#define LEGACY_REPLICA_HOST_REBOOTED "its host has rebooted"
#define LEGACY_REPLICA_HOST_RESET "its host was reset, and may have lost writes"
#define LEGACY_REPLICA_HOST_SHUT_DOWN "its host was shut down"
#define LEGACY_REPLICA_KEPT_AFTER_MISMATCH \
    "it is kept because the new replica differed from its source, and a resync has overwritten the source"
#define LEGACY_REPLICA_KEPT_UNTIL_READ "it is kept until the remaining replica has been read in full"
#define LEGACY_REPLICA_KEPT_UNTIL_VERIFIED "it is kept until the new replica is verified"
#define LEGACY_REPLICA_MAY_HOLD_LOST_BLOCK "it may hold a block that the other replica has lost"
#define LEGACY_REPLICA_MOVED "the disk has moved to another host"
#define LEGACY_REPLICA_NEW "it is new"
#define LEGACY_REPLICA_NOT_CHOSEN "an operator has chosen the other one"
#define LEGACY_REPLICA_PEER_RESET "the VM started on the copy where it ran before a reset"
#define LEGACY_REPLICA_REPLACED "it is being replaced"
#define LEGACY_REPLICA_ROLLED_BACK "the disk went back to a snapshot"
#define LEGACY_REPLICA_UNREACHABLE "it was unreachable"
#define LEGACY_RESYNC_STALLED \
    "the resync is waiting for a snapshot: delete snapshots or fix the pool, or skip it with 'drover disk " \
    "repair'"
#define LEGACY_SELFTEST_CANCELLED "cancelled"
#define LEGACY_SELFTEST_CPU_VENDORS "live migration from %s to %s CPUs is not possible"
#define LEGACY_SELFTEST_GUEST_REBOOTED "the guest has rebooted unexpectedly"
#define LEGACY_SELFTEST_HOST_DRAINED "host '%s' is drained or shutting down"
#define LEGACY_SELFTEST_HOST_OFFLINE "host '%s' is offline"
#define LEGACY_SELFTEST_MEMORY "host '%s' has %s of free memory, the test VM needs %s; stop or migrate a VM"
#define LEGACY_SELFTEST_NO_STORAGE "a replicated disk needs two hosts with storage: host '%s' %s"
#define LEGACY_SELFTEST_NO_STORAGE_PAIR "no two hosts with storage have CPUs of the same vendor"
#define LEGACY_SELFTEST_ONE_HOST "only one host runs VMs"
#define LEGACY_SELFTEST_REPLICA_BEHIND "a replica of the disk is out of date after the migration"
#define LEGACY_SELFTEST_TOO_FEW_BOOTED "fewer than two hosts have booted the guest"
#define LEGACY_SELFTEST_VM_GONE "the test VM no longer exists"
#define LEGACY_SELFTEST_WITNESS "a witness runs no VMs"
#define LEGACY_SNAPSHOT_HOST_LOST "its host was lost"
#define LEGACY_STANDBY_OFFER_NOT_NEWEST "it is not its newest one"
#define LEGACY_STANDBY_VERSION_LIMIT "the site that follows has as many versions as it can keep"
#define LEGACY_UPDATE_BY_HAND "somebody has ended it"
#define LEGACY_UPDATE_BY_USER "somebody has ended it (%s)"
#define LEGACY_UPS_ALARM "has an alarm"
#define LEGACY_UPS_ON_BYPASS "is on bypass"
#define LEGACY_UPS_OUTPUT_OFF "has its output off"
#define LEGACY_UPS_OVERLOADED "is overloaded"
#define LEGACY_VM_HOST_OFFLINE \
    "its host '%s' is dead and it is not set for HA: it starts when '%s' is back, or elsewhere once you say " \
    "that this host stays off ('drover node fence %s --confirm-off')"
#define LEGACY_VM_HOST_OFFLINE_BRIEF "its host '%s' is dead and it is not set for HA: it starts when '%s' is back"
#define LEGACY_VM_HOST_SHUT_DOWN \
    "its host '%s' is shut down and it is not set for HA: it starts when '%s' is back, or elsewhere once you " \
    "say that this host stays off ('drover node fence %s --confirm-off')"
#define LEGACY_VM_HOST_SHUT_DOWN_BRIEF \
    "its host '%s' is shut down and it is not set for HA: it starts when '%s' is back"
/* clang-format on */

/* Whether a host's report names the host already. */
bool legacy_record_names_host(const char *reason, const char *host);

/* Whether a sentence that was stored below level 4 begins with this twin. */
bool legacy_record_begins(const char *stored, const char *frozen);
/* The note by which a host reports packages that apt kept back, below level 3; NULL: it has none. */
const char *legacy_record_kept_back(const Drover__UpdateHost *host);

/* Below cluster level 3 a placement has no cause, and only its text says that it was made for balance. */
bool legacy_record_is_for_balance(const Drover__Placement *placement);

#endif
