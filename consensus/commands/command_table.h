/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One row for each command: its member of Command, its message, the level that a cluster must have for it (command.h), and who
 * applies it. A command without a row is refused. Handlers judge the command against the state and either refuse it
 * (step_refuse(), or -ENOMEM) or edit the step. Internal to commands/.
 */
#ifndef DROVER_CONSENSUS_COMMANDS_COMMAND_TABLE_H
#define DROVER_CONSENSUS_COMMANDS_COMMAND_TABLE_H

#include "proto/cluster.pb-c.h"

struct apply_step;

/* clang-format off */
#define COMMAND_TABLE(ROW)                                                                                 \
    /* The cluster and its members */                                                                     \
    ROW(CLUSTER_INIT,          cluster_init,          ClusterInit,         0, apply_join_begin)           \
    ROW(CLUSTER_LEVEL,         cluster_level,         ClusterLevel,        0, apply_setting_level)        \
    ROW(CLUSTER_SET,           cluster_set,           ClusterSet,          0, apply_setting_set)          \
    ROW(CLUSTER_SHUTDOWN,      cluster_shutdown,      ClusterShutdown,     1, apply_shutdown_cluster)      \
    ROW(TOKEN_CREATE,          token_create,          TokenCreate,         0, apply_join_token)           \
    ROW(HOST_ADD,              host_add,              HostAdd,             0, apply_join_host)            \
    ROW(HOST_UP,               host_up,               HostUp,              0, apply_host_up)              \
    ROW(HOST_DEAD,             host_dead,             HostDead,            0, apply_host_dead)            \
    ROW(HOST_REMOVE,           host_remove,           HostRemove,          0, apply_host_remove)          \
    ROW(HOST_DRAIN,            host_drain,            HostDrain,           0, apply_host_drain)           \
    ROW(HOST_LEAVE,            host_leave,            HostLeave,           1, apply_shutdown_host)        \
    ROW(HOST_LEFT,             host_left,             HostLeft,            1, apply_leave_done)           \
    ROW(HOST_SET_POWER,        host_set_power,        HostSetPower,        1, apply_power_set)            \
    ROW(HOST_POWER_PROVEN,     host_power_proven,     HostPowerProven,     1, apply_power_proven)         \
    ROW(HOST_STORAGE_SET,      host_storage_set,      HostStorageSet,      1, apply_disk_report_storage)    \
    ROW(HOST_VM_ADDRESSES,     host_vm_addresses,     HostVmAddresses,     1, apply_host_vm_addresses)    \
    ROW(HOST_PATHS,            host_paths,            HostPaths,           2, apply_host_paths)           \
    ROW(HOST_USB,              host_usb,              HostUsb,             2, apply_usb_host)             \
    ROW(HOST_HEALTH,           host_health,           HostHealth,          2, apply_health)               \
    ROW(HOST_REGRADE,          host_regrade,          HostRegrade,         3, apply_grade_regrade)        \
    ROW(HOST_UPLINKS,          host_uplinks,          HostUplinks,         3, apply_uplinks)              \
    ROW(HOST_BRIDGES,          host_bridges,          HostBridges,         4, apply_inventory_bridges)    \
    ROW(HOST_FILES,            host_files,            HostFiles,           4, apply_inventory_files)      \
    ROW(HOST_REACH,            host_reach,            HostReach,           4, apply_network_reach)        \
    ROW(NETWORK_SET,           network_set,           NetworkSet,          4, apply_network_set)          \
    ROW(NETWORK_REMOVE,        network_remove,        NetworkRemove,       4, apply_network_remove)       \
    ROW(POOL_ADD,              pool_add,              PoolAdd,             4, apply_pool_add)             \
    ROW(POOL_REMOVE,           pool_remove,           PoolRemove,          4, apply_pool_remove)          \
    ROW(POOL_SET,              pool_set,              PoolSet,             4, apply_pool_set)             \
    ROW(UPS_SET,               ups_set,               UpsSet,              3, apply_ups_set)              \
    ROW(UPS_REMOVE,            ups_remove,            UpsRemove,           3, apply_ups_remove)           \
    ROW(UPS_REPORT,            ups_report,            UpsReport,           3, apply_ups_report)           \
    ROW(HOST_IPSEC,            host_ipsec,            HostIpsec,           3, apply_encryption_report)    \
    ROW(SECRETS_SEAL,          secrets_seal,          SecretsSeal,         2, apply_secrets_seal)         \
    ROW(NOTIFY_SET,            notify_set,            NotifySet,           1, apply_notify_set)           \
    ROW(EVENT_ADD,             event_add,             EventAdd,            0, apply_event)                \
    ROW(QUORUM_OUTAGE,         quorum_outage,         QuorumOutage,        3, apply_quorum_outage)        \
    /* The company's directory */                                                                         \
    ROW(DIRECTORY_SET,         directory_set,         DirectorySet,        2, apply_directory_set)        \
    ROW(DIRECTORY_PERSON,      directory_person,      DirectoryPerson,     2, apply_directory_person)     \
    ROW(DIRECTORY_PROBLEM,     directory_problem,     DirectoryProblem,    2, apply_directory_problem)    \
    /* People */                                                                                          \
    ROW(USER_SET,              user_set,              UserSet,             1, apply_users_user_set)      \
    ROW(USER_REMOVE,           user_remove,           UserRemove,          1, apply_users_user_remove)   \
    ROW(USER_CODE,             user_code,             UserCode,            1, apply_users_user_code)     \
    ROW(USER_GROUPS,           user_groups,           UserGroups,          2, apply_users_user_groups)   \
    ROW(RIGHT_SET,             right_set,             RightSet,            2, apply_role_binding_set)            \
    ROW(SESSION_END,           session_end,           SessionEnd,          1, apply_users_session_end)   \
    ROW(ACCESS_TOKEN_ADD,      access_token_add,      AccessTokenAdd,      1, apply_users_token_add)     \
    ROW(ACCESS_TOKEN_REMOVE,   access_token_remove,   AccessTokenRemove,   1, apply_users_token_remove)  \
    ROW(AUDIT_ADD,             audit_add,             AuditAdd,            3, apply_audit_add)            \
    /* VMs */                                                                                             \
    ROW(VM_CREATE,             vm_create,             VmCreate,            0, apply_vm_create)            \
    ROW(VM_SET_WANTED,         vm_set_wanted,         VmSetWanted,         0, apply_vm_set_wanted)        \
    ROW(VM_DELETE,             vm_delete,             VmDelete,            0, apply_vm_delete)            \
    ROW(VM_ASSIGN,             vm_assign,             VmAssign,            0, apply_vm_assign)            \
    ROW(VM_STARTED,            vm_started,            VmStarted,           0, apply_vm_started)           \
    ROW(VM_STOPPED,            vm_stopped,            VmStopped,           0, apply_vm_stopped)           \
    ROW(VM_RESTART_FAILED,     vm_restart_failed,     VmRestartFailed,     4, restart_task_failed)        \
    ROW(VM_RESTART,            vm_restart,            VmRestart,           1, apply_vm_restart)           \
    ROW(VM_RENAME,             vm_rename,             VmRename,            2, apply_vm_rename)            \
    ROW(VM_SET_BALLOON,        vm_set_balloon,        VmSetBalloon,        0, apply_vm_set_balloon)       \
    ROW(VM_UPDATE,             vm_update,             VmUpdate,            0, apply_vm_update)            \
    ROW(VM_PROBLEM,            vm_problem,            VmProblem,           0, apply_vm_problem)           \
    ROW(VM_ANSWERED,           vm_answered,           VmAnswered,          2, apply_vm_answered)          \
    ROW(VM_USB,                vm_usb,                VmUsb,               2, apply_usb_vm)               \
    ROW(VM_DISKS,              vm_disks,              VmDisks,             1, apply_vm_disks)             \
    ROW(VM_LATE_WRITES,        vm_late_writes,        VmLateWrites,        4, apply_vm_disks_late_writes) \
    ROW(VM_PANICKED,           vm_panicked,           VmPanicked,          0, apply_vm_panicked)          \
    ROW(VM_HANG,               vm_hang,               VmHang,              3, apply_vm_hang)              \
    ROW(VM_DEVICE_CHECKED,     vm_device_checked,     VmDeviceChecked,     4, apply_vm_device_checked)    \
    ROW(VM_DEVICE_CAME,        vm_device_came,        VmDeviceCame,        1, apply_vm_device_came)       \
    ROW(VM_DEVICE_LEFT,        vm_device_left,        VmDeviceLeft,        1, apply_vm_device_left)       \
    ROW(VM_BACK,               vm_back,               VmBack,              1, apply_snapshot_back)        \
    /* Migrations */                                                                                      \
    ROW(MIGRATION_BEGIN,       migration_begin,       MigrationBegin,      0, apply_migration_begin)      \
    ROW(MIGRATION_READY,       migration_ready,       MigrationReady,      0, apply_migration_ready)      \
    ROW(MIGRATION_CANCEL,      migration_cancel,      MigrationCancel,     0, apply_migration_cancel)     \
    ROW(MIGRATION_DONE,        migration_done,        MigrationDone,       0, apply_migration_end_done)   \
    ROW(MIGRATION_ABORT,       migration_abort,       MigrationAbort,      0, apply_migration_end_abort)  \
    ROW(MIGRATION_NOTICE,      migration_notice,      MigrationNotice,     0, apply_migration_notice)     \
    ROW(MIGRATION_COMPLETE,    migration_complete,    MigrationComplete,   0, apply_postcopy_complete)    \
    ROW(MIGRATION_SOURCE_LOST, migration_source_lost, MigrationSourceLost, 0, apply_postcopy_source_lost) \
    /* Disks, snapshots, images */                                                                        \
    ROW(DISK_CREATE,           disk_create,           DiskCreate,          1, apply_disk_create)          \
    ROW(DISK_DELETE,           disk_delete,           DiskDelete,          1, apply_disk_delete)          \
    ROW(DISK_GROW,             disk_grow,             DiskGrow,            1, apply_disk_grow)            \
    ROW(DISK_SET,              disk_set,              DiskSet,             4, apply_disk_set)             \
    ROW(DISK_PLACE,            disk_place,            DiskPlace,           1, apply_disk_place)           \
    ROW(DISK_USE,              disk_use,              DiskUse,             1, apply_disk_use)             \
    ROW(DISK_MADE,             disk_made,             DiskMade,            1, apply_disk_report_made)       \
    ROW(DISK_READY,            disk_ready,            DiskReady,           1, apply_disk_report_ready)      \
    ROW(DISK_GONE,             disk_gone,             DiskGone,            1, apply_disk_report_gone)       \
    ROW(DISK_CURRENT,          disk_current,          DiskCurrent,         1, apply_disk_report_current)    \
    ROW(DISK_BEHIND,           disk_behind,           DiskBehind,          1, apply_disk_report_behind)     \
    ROW(DISK_TASK_BEGIN,       disk_task_begin,       DiskTaskBegin,       1, apply_disk_task_begin)      \
    ROW(DISK_TASK_END,         disk_task_end,         DiskTaskEnd,         1, apply_disk_task_end)        \
    ROW(POOL_REPORT,           pool_report,           PoolReport,          4, apply_pool_report)          \
    ROW(GRANT_REPORT,          grant_report,          GrantReport,         4, apply_grant_report)         \
    ROW(DISK_LIVE,             disk_live,             DiskLive,            2, apply_disk_task_live)       \
    ROW(DISK_VERIFY,           disk_verify,           DiskVerify,          1, apply_disk_verify)          \
    ROW(DISK_UNREADABLE,       disk_unreadable,       DiskUnreadable,      2, apply_disk_report_unreadable) \
    ROW(DISK_VERIFIED,         disk_verified,         DiskVerified,        1, apply_disk_verify_done)     \
    ROW(DISK_MEND,             disk_mend,             DiskMend,            1, apply_disk_verify_mend)     \
    ROW(REPLICA_MOVE,          replica_move,          ReplicaMove,         3, apply_replica_move)         \
    ROW(REPLICA_MOVE_CANCEL,   replica_move_cancel,   ReplicaMoveCancel,   3, apply_replica_move_cancel)  \
    ROW(REPLICA_MOVE_REPORT,   replica_move_report,   ReplicaMoveReport,   3, apply_replica_move_report)  \
    ROW(DISK_BLOCKS_REPORT,    disk_blocks_report,    DiskBlocksReport,    4, apply_lost_blocks_report)   \
    ROW(DISK_BLOCKS_RECOVER,   disk_blocks_recover,   DiskBlocksRecover,   4, apply_lost_blocks_recover)  \
    ROW(DISK_RELEASE,          disk_release,          DiskRelease,         4, apply_lost_blocks_release)  \
    ROW(SNAPSHOT_TAKE,         snapshot_take,         SnapshotTake,        1, apply_snapshot_take)        \
    ROW(SNAPSHOT_TAKEN,        snapshot_taken,        SnapshotTaken,       1, apply_snapshot_taken)       \
    ROW(SNAPSHOT_DELETE,       snapshot_delete,       SnapshotDelete,      1, apply_snapshot_delete)      \
    ROW(SNAPSHOT_GONE,         snapshot_gone,         SnapshotGone,        1, apply_snapshot_gone)        \
    ROW(IMAGE_ADD,             image_add,             ImageAdd,            1, apply_image_add)            \
    ROW(IMAGE_DELETE,          image_delete,          ImageDelete,         1, apply_image_delete)         \
    ROW(IMAGE_HOST,            image_host,            ImageHost,           1, apply_image_host)           \
    /* Hosts get like shares */                                                                           \
    ROW(VM_COPIES_MOVE,        vm_copies_move,        VmCopiesMove,        2, apply_balance_copies)       \
    ROW(HOST_FILLED,           host_filled,           HostFilled,          2, apply_balance_filled)       \
    /* The bin */                                                                                         \
    ROW(BIN_BACK,              bin_back,              BinBack,             2, apply_bin_restore)             \
    ROW(BIN_EMPTY,             bin_empty,             BinEmpty,            2, apply_bin_empty)            \
    ROW(BIN_TIME,              bin_time,              BinTime,             2, apply_bin_time)             \
    /* Backups */                                                                                         \
    ROW(BACKUP_SET,            backup_set,            BackupSet,           1, apply_backup_set)           \
    ROW(BACKUP_BEGIN,          backup_begin,          BackupBegin,         1, apply_backup_begin)         \
    ROW(BACKUP_WORD,           backup_word,           BackupWord,          1, apply_backup_word)          \
    ROW(BACKUP_CANCEL,         backup_cancel,         BackupCancel,        3, apply_backup_cancel)        \
    ROW(BACKUP_POLICY_SET,     backup_policy_set,     BackupPolicySet,     3, apply_backup_policy_set)    \
    ROW(BACKUP_ADD,            backup_add,            BackupAdd,           1, apply_backup_search_add)           \
    ROW(BACKUP_FOUND,          backup_found,          BackupFound,         1, apply_backup_search_found)         \
    ROW(BACKUP_PROVE,          backup_prove,          BackupProve,         1, apply_backup_verify)         \
    ROW(BACKUP_PROVEN,         backup_proven,         BackupProven,        1, apply_backup_verify_result)        \
    ROW(BACKUPS_GONE,          backups_gone,          BackupsGone,         1, apply_backups_gone)         \
    ROW(BACKUP_REMOVE,         backup_remove,         BackupRemove,        2, apply_backup_remove)        \
    ROW(BACKUP_STORE_READ,     backup_store_read,     BackupStoreRead,     2, apply_backup_verify_store)    \
    ROW(BACKUP_COPY_SET,       backup_copy_set,       BackupCopySet,       2, apply_offsite_set)             \
    ROW(BACKUP_COPY_WORD,      backup_copy_word,      BackupCopyWord,      2, apply_offsite_word)            \
    ROW(BACKUP_STATE_KEPT,     backup_state_kept,     BackupStateKept,     1, apply_backup_state_kept)    \
    /* VMs from other products */                                                                         \
    ROW(IMPORT_SET,            import_set,            ImportSet,           2, apply_import_set)           \
    ROW(IMPORT_TAKE,           import_take,           ImportTake,          2, apply_import_take)          \
    ROW(IMPORT_WORD,           import_word,           ImportWord,          2, apply_import_word)           \
    /* Updates of all hosts */                                                                            \
    ROW(UPDATE_BEGIN,          update_begin,          UpdateBegin,         2, apply_update_begin)         \
    ROW(UPDATE_END,            update_end,            UpdateEnd,           2, apply_update_end)           \
    ROW(UPDATE_TIMES_SET,      update_times_set,      UpdateTimesSet,      2, apply_update_times)         \
    ROW(DRILL_CLEAR,           drill_clear,           DrillClear,          2, apply_drill_clear)          \
    ROW(UPDATE_TURN,           update_turn,           UpdateTurn,          2, apply_update_turn)          \
    ROW(UPDATE_WORD,           update_word,           UpdateWord,          2, apply_update_word)          \
    ROW(HOST_UPDATES,          host_updates,          HostUpdates,         3, apply_host_updates)         \
    /* Tasks */                                                                                           \
    ROW(TASK_ADVANCE,          task_advance,          TaskAdvance,         4, apply_task_advance)         \
    ROW(DRAIN_CHECK,           drain_check,           DrainCheck,          4, apply_drain_check)          \
    ROW(CLUSTER_RESUME,        cluster_resume,        ClusterResume,       4, apply_shutdown_resume)      \
    ROW(TASK_CANCEL,           task_cancel,           TaskCancel,          4, apply_task_cancel)          \
    ROW(TASK_BATCH,            task_batch,            TaskBatch,           4, apply_batch_begin)          \
    ROW(POOL_MOVE_BEGIN,       pool_move_begin,       PoolMoveBegin,       4, apply_pool_move_begin)      \
    ROW(POOL_MOVE_REPORT,      pool_move_report,      PoolMoveReport,      4, apply_pool_move_report)     \
    ROW(RESTORE_LIST,          restore_list,          RestoreList,         4, apply_recovery_list)        \
    ROW(VM_ROLLBACK,           vm_rollback,           VmRollback,          4, apply_recovery_rollback)    \
    ROW(VM_SHUTDOWN,           vm_shutdown,           VmShutdown,          4, apply_vm_shutdown)          \
    /* The self-test */                                                                                   \
    ROW(SELFTEST_BEGIN,        selftest_begin,        SelftestBegin,       3, apply_selftest_begin)       \
    ROW(SELFTEST_CANCEL,       selftest_cancel,       SelftestCancel,      3, apply_selftest_cancel)      \
    ROW(SELFTEST_STEP,         selftest_step,         SelftestStep,        3, apply_selftest_step)        \
    /* The same VMs at another site */                                                                    \
    ROW(SITE_SET,              site_set,              SiteSet,             2, apply_site_set)             \
    ROW(SITE_HEARD,            site_heard,            SiteHeard,           2, apply_site_heard)           \
    ROW(STANDBY_TURN,          standby_turn,          StandbyTurn,         2, apply_standby_turn)         \
    ROW(STANDBY_WORD,          standby_word,          StandbyWord,         2, apply_standby_report)
/* clang-format on */

#define ROW(what, member, message, level, apply) int apply(struct apply_step *step, const Drover__##message *order);
COMMAND_TABLE(ROW)
#undef ROW

#endif
