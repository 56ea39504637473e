/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The reasons that command handlers give, other than refusals. The state stores a row's name in lowercase and one
 * argument for each %s, so those never change. A text may be reworded at any time.
 *
 *     ROW(NAME, text)     a reason of cluster level 4 or later: add new ones like this
 *     TWIN(NAME, text)    below level 4, the state stores LEGACY_NAME (legacy_record.h) instead
 *     SAME(NAME)          a TWIN whose text still is LEGACY_NAME
 */
#ifndef DROVER_CONSENSUS_EVENTS_REASON_CATALOG_H
#define DROVER_CONSENSUS_EVENTS_REASON_CATALOG_H

/* clang-format off */
#define REASON_CATALOG(ROW, TWIN, SAME) \
    ROW(MOVE_AWAITS_VERIFICATION, "waiting for the verification of the previous move") \
    ROW(MOVE_REPLICAS_DIFFER, "the replica from the previous move differs from its source: run 'drover disk repair' first") \
    ROW(MIGRATION_PREDICTED, "predicted only: %s") \
    ROW(TASK_CANCELLED_BY, "at the request of %s")                                                                     \
    ROW(TASK_OVERTAKEN, "superseded by a later request (%s) from %s")                                                  \
    ROW(POOL_MOVE_VM_CHANGED, "the VM was started, stopped, migrated or deleted") \
    ROW(POOL_MOVE_DISK_CHANGED, "disk '%s' was changed or has become unusable") \
    ROW(POOL_MOVE_TARGET_LOST, "the new disk in pool '%s' is not usable on host '%s'") \
    ROW(POOL_MOVE_TIMED_OUT, "the last changes could not be copied in time") \
    ROW(TASK_POWER_RETURNED, "the UPS no longer requires it")                                                          \
    ROW(TASK_HOST_FAILED, "host '%s' failed while it still had VM '%s'")                                               \
    ROW(TASK_HOST_OFFLINE, "host '%s' went offline before it had shut down")                                           \
    ROW(TASK_HOST_REMOVED, "host '%s' was removed from the cluster")                                                   \
    ROW(TASK_HOST_NOT_BACK, "host '%s' has not booted again in time: check its console")                               \
    ROW(TASK_HOST_NOT_DONE, "host '%s' has not confirmed that its VMs have stopped: see 'drover node show %s'")        \
    ROW(TASK_VM_NOT_STOPPED, "host '%s' has not confirmed that VM '%s' has stopped: see 'drover status'")              \
    ROW(TASK_VM_NOT_STARTED, "VM '%s' has not started again in time: see 'drover vm show %s'")                         \
    ROW(TASK_DRAIN_STALLED, "%s '%s' has not left in time, and the host is still draining: see 'drover node show %s'") \
    ROW(TASK_VM_SHUT_DOWN, "VM '%s' was shut down with host '%s' instead of migrating")                                \
    ROW(RESTART_FELL_BACK, "the change was reverted, because VM '%s' could not start with it: %s") \
    ROW(RESTART_NOT_STARTED, "VM '%s' cannot start: %s") \
    ROW(RESTART_NO_FALLBACK, "VM '%s' is down, because reverting the change would restore revoked access (%s): %s") \
    ROW(RESTART_TIMED_OUT, "the change was reverted, because VM '%s' did not start with it in time") \
    ROW(RESTART_PENDING, "VM '%s' has not stopped in time; it still restarts once it has: see 'drover status'") \
    TWIN(DISK_TASK_HOST_LOST, "the host was restarted or has failed") \
    TWIN(HOST_PROBLEM_UNKNOWN, "host '%s': no reason was reported") \
    TWIN(IMPORT_UNDONE_NOTE, "The VM no longer starts here: start it where its files came from.") \
    TWIN(MIGRATION_NO_RDMA, "over TCP: the target does not support RDMA (host %s)") \
    TWIN(PLACEMENT_BALANCE, "load balancing evens out the hosts") \
    ROW(UPS_FSD_STUCK, "still reports a forced shutdown (FSD), which a restart of its NUT server clears") \
    ROW(REPLICA_DETACHED, "it was detached while its VM ran, usually because of a read error") \
    ROW(UPS_TEST_FAILED, "has failed its last self-test") \
    TWIN(PROBLEM_UNKNOWN, "no reason was reported") \
    TWIN(PROOF_HOST_LEFT, "it was shut down after reporting that it had no VMs left") \
    TWIN(REPLICA_CHOSEN, "an operator chose it as authoritative") \
    TWIN(REPLICA_DIFFERED, "it differed from the replica on host '%s'") \
    TWIN(REPLICA_DROPPED, "it was moved, or is no longer needed") \
    TWIN(REPLICA_FROM_SNAPSHOT, "it is being created from a snapshot") \
    TWIN(REPLICA_HOST_DOWN, "its host was offline when the VM started elsewhere") \
    TWIN(REPLICA_HOST_RESET, "its host was reset and may have lost writes") \
    TWIN(REPLICA_NOT_CHOSEN, "an operator chose the other replica as authoritative") \
    TWIN(REPLICA_PEER_RESET, "the VM restarted on the replica that it used before a reset") \
    TWIN(REPLICA_ROLLED_BACK, "the disk was rolled back to a snapshot") \
    TWIN(SELFTEST_HOST_DRAINED, "host '%s' is in maintenance mode or shutting down") \
    TWIN(SELFTEST_NO_STORAGE, "a replicated disk needs two hosts with storage: host '%s' %s") \
    TWIN(SNAPSHOT_HOST_LOST, "its host failed") \
    TWIN(STANDBY_OFFER_NOT_NEWEST, "the offered recovery point is not the newest one") \
    TWIN(STANDBY_VERSION_LIMIT, "the DR site has reached its limit of recovery points") \
    TWIN(UPDATE_BY_HAND, "it was cancelled") \
    TWIN(UPDATE_BY_USER, "it was cancelled by %s") \
    TWIN(VM_HOST_OFFLINE, \
         "its host '%s' is offline, and HA is disabled for the VM: it starts when '%s' is back, or on another host" \
         " once you confirm that the host is powered off ('drover node fence %s --confirm-off')") \
    TWIN(VM_HOST_OFFLINE_BRIEF, \
         "its host '%s' is offline, and HA is disabled for the VM: it starts when '%s' is back") \
    TWIN(VM_HOST_SHUT_DOWN, \
         "its host '%s' is shut down, and HA is disabled for the VM: it starts when '%s' is back, or on another " \
         "host once you confirm that the host is powered off ('drover node fence %s --confirm-off')") \
    TWIN(VM_HOST_SHUT_DOWN_BRIEF, \
         "its host '%s' is shut down, and HA is disabled for the VM: it starts when '%s' is back") \
    SAME(BACKUP_CANCELLED) SAME(BACKUP_CANCELLED_WITH_DATA) SAME(BACKUP_DATA_REMAINS) SAME(HOST_ON_PROBATION) \
    SAME(HOST_PROBLEM) SAME(MIGRATION_NOTICE) SAME(MIGRATION_SUPERSEDED) SAME(MIGRATION_VM_STOPPED) \
    SAME(MOVE_AWAITS_DISK) SAME(MOVE_AWAITS_MIGRATION) SAME(MOVE_AWAITS_REMOVAL) SAME(MOVE_AWAITS_RESYNC) \
    SAME(MOVE_AWAITS_SNAPSHOT) SAME(MOVE_AWAITS_TASK) SAME(MOVE_DISKS_CHANGED) SAME(MOVE_HOST_FAILED) \
    SAME(MOVE_NEW_DISK_UNFIT) SAME(MOVE_OTHER_REPLICA) SAME(MOVE_SINGLE_REPLICA) SAME(MOVE_SOURCE_FAILING) \
    SAME(MOVE_SOURCE_OFFLINE) SAME(MOVE_SOURCE_OUT_OF_DATE) SAME(MOVE_TARGET_GONE) SAME(MOVE_TARGET_LOST) \
    SAME(MOVE_VM_MIGRATED) SAME(REPLICA_DISK_DELETED) SAME(REPLICA_HOST_IN_DRILL) SAME(REPLICA_HOST_REBOOTED) \
    SAME(REPLICA_HOST_SHUT_DOWN) SAME(REPLICA_KEPT_AFTER_MISMATCH) SAME(REPLICA_KEPT_UNTIL_READ) \
    SAME(REPLICA_KEPT_UNTIL_VERIFIED) SAME(REPLICA_MAY_HOLD_LOST_BLOCK) SAME(REPLICA_MOVED) SAME(REPLICA_NEW) \
    SAME(REPLICA_REPLACED) SAME(REPLICA_UNREACHABLE) SAME(RESYNC_STALLED) SAME(SELFTEST_CANCELLED) \
    SAME(SELFTEST_CPU_VENDORS) SAME(SELFTEST_GUEST_REBOOTED) SAME(SELFTEST_HOST_OFFLINE) SAME(SELFTEST_MEMORY) \
    SAME(SELFTEST_NO_STORAGE_PAIR) SAME(SELFTEST_ONE_HOST) SAME(SELFTEST_REPLICA_BEHIND) \
    SAME(SELFTEST_TOO_FEW_BOOTED) SAME(SELFTEST_VM_GONE) SAME(SELFTEST_WITNESS) SAME(UPS_ALARM) SAME(UPS_ON_BYPASS) \
    SAME(UPS_OUTPUT_OFF) SAME(UPS_OVERLOADED)

#define REASON_ENUM_SAME(name) REASON_##name,
#define REASON_ENUM_ROW(name, text) REASON_##name,
enum reason_code { REASON_NONE, REASON_CATALOG(REASON_ENUM_ROW, REASON_ENUM_ROW, REASON_ENUM_SAME) REASON_COUNT };
/* clang-format on */

#endif
