/* SPDX-License-Identifier: Apache-2.0 */
/* Which handler a path has, and what its query says. */
#include "node-agent/api/core/api_route.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node-agent/api/auth/auth_handlers.h"
#include "node-agent/api/backup/backup_handlers.h"
#include "node-agent/api/cluster/cluster_handlers.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/host/host_handlers.h"
#include "node-agent/api/image/image_handlers.h"
#include "node-agent/api/import/import_handlers.h"
#include "node-agent/api/monitor/api_health.h"
#include "node-agent/api/monitor/api_ups.h"
#include "node-agent/api/monitor/monitor_handlers.h"
#include "node-agent/api/network/api_network.h"
#include "node-agent/api/pool/api_pool.h"
#include "node-agent/api/standby/standby_handlers.h"
#include "node-agent/api/storage/storage_handlers.h"
#include "node-agent/api/update/update_handlers.h"
#include "node-agent/api/vm/vm_handlers.h"

#define PREFIX "/api/v1/"

#define VM_STATES   "running|starting|paused|frozen|migrating|stopping|stopped|failed|unowned|unknown"
#define DISK_STATES "making|importing|restoring|ready|degraded|failed|lost|removing"
#define AUDIT_QUERY "user,object,action,since_unix_ms,until_unix_ms,limit,cursor"
#define LOG_QUERY   "limit,level=error|warning|notice|info,since_unix_ms,until_unix_ms"
#define FORMATS     "iso|kernel|archive|tar|raw|qcow2|vmdk|vpc|vhdx|vdi"

#define VIEWER   DROVER__USER_ROLE__USER_ROLE_VIEWER
#define OPERATOR DROVER__USER_ROLE__USER_ROLE_OPERATOR
#define ADMIN    DROVER__USER_ROLE__USER_ROLE_ADMIN

/* What names no role is for administrators. What names no scope is closed to rights. */
static const struct api_route routes[] = {
    {"GET", "cluster", api_cluster_show, .role = VIEWER, .flags = API_ROUTE_NO_CLUSTER | API_ROUTE_NAMES_HOST},
    {"POST", "cluster/init", api_cluster_init, .role = ADMIN, .flags = API_ROUTE_NO_CLUSTER | API_ROUTE_LOCAL,
     .audit = "cluster.init"},
    {"POST", "cluster/join", api_cluster_join, .role = ADMIN, .flags = API_ROUTE_NO_CLUSTER | API_ROUTE_LOCAL,
     .audit = "cluster.join"},
    {"POST", "cluster/restore", api_cluster_restore, .role = ADMIN, .flags = API_ROUTE_NO_CLUSTER | API_ROUTE_LOCAL,
     .audit = "cluster.restore"},
    {"POST", "cluster/leave", api_cluster_leave, .role = ADMIN, .flags = API_ROUTE_LOCAL | API_ROUTE_FAILED,
     .audit = "cluster.leave"},
    {"POST", "cluster/refill", api_cluster_refill, .role = ADMIN, .flags = API_ROUTE_LOCAL | API_ROUTE_FAILED,
     .audit = "cluster.resync"},
    {"POST", "cluster/recover", api_cluster_recover, .role = ADMIN, .flags = API_ROUTE_LOCAL,
     .audit = "cluster.recover"},
    {"GET", "cluster/backup", api_cluster_backup, .role = ADMIN, .flags = API_ROUTE_LOCAL, .audit = "cluster.backup"},
    {"PUT", "cluster/settings", api_cluster_set, .role = ADMIN, .repeat = api_settings_answer, .audit = "cluster.set"},
    {"GET", "cluster/balance", api_balance_show, .role = VIEWER},
    {"PUT", "cluster/balance", api_balance_set, .role = ADMIN, .repeat = api_balance_answer,
     .audit = "cluster.balance"},
    {"GET", "cluster/selftest", api_selftest_show, .role = VIEWER},
    {"POST", "cluster/selftest", api_selftest_begin, .role = ADMIN, .repeat = api_selftest_answer,
     .audit = "selftest.start"},
    {"DELETE", "cluster/selftest", api_selftest_cancel, .role = ADMIN, .repeat = api_selftest_answer,
     .audit = "selftest.cancel"},
    {"GET", "cluster/log", api_cluster_log, .role = VIEWER},
    {"GET", "cluster/links", api_links_show, .role = VIEWER, .flags = API_ROUTE_LOCAL},
    {"GET", "metrics", api_metrics_show, .role = VIEWER, .scope = API_SCOPE_OWN},
    {"GET", "notify", api_notify_show, .role = ADMIN},
    {"PUT", "notify", api_notify_set, .role = ADMIN, .audit = "notify.set"},
    {"POST", "notify/test", api_notify_test, .role = ADMIN, .audit = "notify.test"},
    {"GET", "networks", api_network_list, .role = VIEWER},
    {"POST", "networks", api_network_add, .role = ADMIN, .repeat = api_network_answer, .audit = "network.add"},
    {"GET", "networks/@", api_network_show, .role = VIEWER},
    {"PUT", "networks/@", api_network_set, .role = ADMIN, .repeat = api_network_answer, .audit = "network.set"},
    {"DELETE", "networks/@", api_network_remove, .role = ADMIN, .repeat = api_network_answer,
     .audit = "network.remove"},
    {"GET", "nodes/@/log", api_log_host, .role = ADMIN, .flags = API_ROUTE_AT_HOST, .query = LOG_QUERY},
    {"GET", "vms/@/log", api_log_vm, .role = OPERATOR, .scope = API_SCOPE_VM, .flags = API_ROUTE_LOCAL,
     .query = LOG_QUERY},
    {"GET", "ups", api_ups_list, .role = VIEWER},
    {"POST", "ups", api_ups_add, .role = ADMIN, .flags = API_ROUTE_LOCAL, .audit = "ups.add"},
    {"PUT", "ups/@", api_ups_set, .role = ADMIN, .audit = "ups.set"},
    {"DELETE", "ups/@", api_ups_remove, .role = ADMIN, .audit = "ups.remove"},
    {"GET", "directory", api_directory_show, .role = ADMIN},
    {"PUT", "directory", api_directory_set, .role = ADMIN, .audit = "directory.set"},
    {"DELETE", "directory", api_directory_remove, .role = ADMIN, .audit = "directory.remove"},
    {"POST", "directory/groups", api_directory_group, .role = ADMIN, .audit = "directory.group"},
    {"POST", "directory/test", api_directory_test, .role = ADMIN, .flags = API_ROUTE_LOCAL, .audit = "directory.test"},
    {"GET", "stats", api_stats_show, .role = VIEWER, .scope = API_SCOPE_OWN, .flags = API_ROUTE_LOCAL},
    {"GET", "vms/@/stats", api_stats_vm, .role = VIEWER, .scope = API_SCOPE_VM, .flags = API_ROUTE_LOCAL,
     .query = "last=hour|day|week|month|year"},
    {"GET", "vms/@/diagnosis", api_diagnosis_show, .role = VIEWER, .scope = API_SCOPE_VM},
    {"GET", "nodes/@/stats", api_stats_node, .role = VIEWER, .flags = API_ROUTE_LOCAL,
     .query = "last=hour|day|week|month|year"},
    {"GET", "session", api_session_show, .role = VIEWER, .scope = API_SCOPE_OWN, .flags = API_ROUTE_LOCAL},
    {"POST", "session", api_session_begin, .flags = API_ROUTE_LOCAL | API_ROUTE_OPEN, .audit = "session.login"},
    {"DELETE", "session", api_session_end, .role = VIEWER, .scope = API_SCOPE_OWN, .flags = API_ROUTE_LOCAL,
     .audit = "session.logout"},
    {"GET", "web", api_web_show, .role = VIEWER, .flags = API_ROUTE_LOCAL},
    {"PUT", "web/certificate", api_web_certificate, .role = ADMIN, .flags = API_ROUTE_LOCAL,
     .audit = "certificate.set"},
    {"DELETE", "web/certificate", api_web_certificate, .role = ADMIN, .flags = API_ROUTE_LOCAL,
     .audit = "certificate.remove"},
    {"GET", "web/acme", api_acme_show, .role = ADMIN, .flags = API_ROUTE_LOCAL},
    {"PUT", "web/acme", api_acme_set, .role = ADMIN, .flags = API_ROUTE_LOCAL, .audit = "acme.set"},
    {"DELETE", "web/acme", api_acme_order, .role = ADMIN, .flags = API_ROUTE_LOCAL, .audit = "acme.remove"},
    {"POST", "web/acme/renew", api_acme_order, .role = ADMIN, .flags = API_ROUTE_LOCAL, .audit = "acme.renew"},
    {"GET", "users", api_user_list, .role = ADMIN},
    {"POST", "users", api_user_add, .role = ADMIN, .audit = "user.add"},
    {"PUT", "users/@", api_user_set, .role = ADMIN, .audit = "user.role"},
    {"DELETE", "users/@", api_user_remove, .role = ADMIN, .audit = "user.remove"},
    {"POST", "users/@/password", api_user_password, .flags = API_ROUTE_OPEN, .audit = "user.password"},
    {"PUT", "users/@/second-factor", api_two_factor_set, .flags = API_ROUTE_OPEN, .audit = "user.two-factor"},
    {"DELETE", "users/@/second-factor", api_two_factor_remove, .role = ADMIN, .audit = "user.two-factor-reset"},
    {"POST", "users/@/second-factor/remove", api_two_factor_remove, .role = ADMIN, .audit = "user.two-factor-reset"},
    {"POST", "users/@/second-factor/used", api_two_factor_used, .role = ADMIN, .audit = API_NO_AUDIT},
    {"POST", "users/@/session/end", api_session_ended, .role = ADMIN, .audit = "session.logout"},
    {"PUT", "users/@/groups", api_user_groups, .role = ADMIN, .audit = "user.groups"},
    {"GET", "audit", api_audit_list, .role = ADMIN, .flags = API_ROUTE_LOCAL, .query = AUDIT_QUERY},
    {"GET", "nodes/@/audit", api_audit_list_host, .role = ADMIN, .flags = API_ROUTE_AT_HOST, .query = AUDIT_QUERY},
    {"GET", "rights", api_role_binding_list, .role = ADMIN},
    {"POST", "rights", api_role_binding_set, .role = ADMIN, .audit = "permission.add"},
    {"POST", "rights/remove", api_role_binding_set, .role = ADMIN, .audit = "permission.remove"},
    {"GET", "access-tokens", api_access_token_list, .role = ADMIN},
    {"POST", "access-tokens", api_access_token_add, .role = ADMIN, .audit = "token.add"},
    {"DELETE", "access-tokens/@", api_access_token_remove, .role = ADMIN, .audit = "token.revoke"},
    {"POST", "cluster/tokens", api_token_create, .role = ADMIN, .audit = "cluster.join-token"},
    {"GET", "cluster/tokens", api_token_list, .role = ADMIN},
    {"DELETE", "cluster/members/@", api_member_remove, .role = ADMIN, .repeat = api_member_removed_before,
     .query = "lose_disks,lose_majority", .audit = "host.remove"},
    {"PUT", "nodes/@/power", api_power_set, .role = ADMIN, .repeat = api_node_drained, .audit = "fence-agent.set"},
    {"DELETE", "nodes/@/power", api_power_remove, .role = ADMIN, .repeat = api_node_drained,
     .audit = "fence-agent.remove"},
    {"POST", "nodes/@/power/test", api_power_test, .role = ADMIN, .audit = "fence-agent.test"},
    {"GET", "nodes", api_node_list, .role = VIEWER, .query = "state=joining|up|suspect|dead|off|unknown"},
    {"GET", "nodes/@", api_node_show, .role = VIEWER},
    {"POST", "nodes/@/address", api_node_address, .role = ADMIN, .flags = API_ROUTE_LOCAL, .audit = "host.address"},
    {"GET", "nodes/@/drain-preview", api_drain_preview, .role = OPERATOR},
    {"POST", "nodes/@/drain", api_node_drain, .role = OPERATOR, .repeat = api_node_drained, .audit = "host.drain"},
    {"POST", "nodes/@/undrain", api_node_drain, .role = OPERATOR, .repeat = api_node_drained, .audit = "host.undrain"},
    {"POST", "nodes/@/grade/acknowledge", api_health_regrade, .role = ADMIN, .repeat = api_node_drained,
     .audit = "host.acknowledge-faults"},
    {"POST", "nodes/@/grade/unacknowledge", api_health_regrade, .role = ADMIN, .repeat = api_node_drained,
     .audit = "host.unacknowledge-faults"},
    {"POST", "nodes/@/grade/clear", api_health_regrade, .role = ADMIN, .repeat = api_node_drained,
     .audit = "host.clear-faults"},
    {"POST", "nodes/@/fence", api_node_fence, .role = ADMIN, .audit = "host.fence"},
    {"POST", "nodes/@/shutdown", api_node_shutdown, .role = ADMIN, .repeat = api_node_drained,
     .audit = "host.shutdown"},
    {"POST", "nodes/@/reboot", api_reboot, .role = ADMIN, .flags = API_ROUTE_AT_HOST, .audit = "host.reboot"},
    {"GET", "shutdown", api_shutdown_show, .role = ADMIN, .flags = API_ROUTE_NO_CLUSTER | API_ROUTE_LOCAL},
    {"POST", "shutdown", api_shutdown_alone, .role = ADMIN, .flags = API_ROUTE_LOCAL, .audit = "host.shutdown"},
    {"POST", "cluster/shutdown", api_cluster_shutdown, .role = ADMIN, .repeat = api_cluster_shut,
     .audit = "cluster.shutdown"},
    {"PUT", "address2", api_second_address, .role = ADMIN, .flags = API_ROUTE_LOCAL, .audit = "host.address2"},
    {"GET", "bridge", api_bridge_show, .role = ADMIN, .flags = API_ROUTE_NO_CLUSTER | API_ROUTE_LOCAL},
    {"POST", "bridge", api_bridge_make, .role = ADMIN, .flags = API_ROUTE_NO_CLUSTER | API_ROUTE_LOCAL,
     .audit = "host.bridge"},
    {"GET", "pools", api_pool_list, .role = VIEWER},
    {"POST", "pools", api_pool_add, .role = ADMIN, .repeat = api_pool_answer, .audit = "pool.add"},
    {"GET", "pools/@", api_pool_show, .role = VIEWER},
    {"PUT", "pools/@", api_pool_set, .role = ADMIN, .repeat = api_pool_answer, .audit = "pool.set"},
    {"DELETE", "pools/@", api_pool_remove, .role = ADMIN, .repeat = api_pool_answer, .audit = "pool.remove"},
    {"GET", "storage", api_storage_list, .role = VIEWER},
    {"GET", "usb", api_usb_list, .role = VIEWER},
    {"GET", "storage/room", api_disk_room, .role = VIEWER, .query = "bytes,copies,hosts,pool"},
    {"GET", "nodes/@/storage", api_storage_show, .role = VIEWER},
    {"GET", "nodes/@/devices", api_spare_devices, .role = ADMIN, .flags = API_ROUTE_AT_HOST},
    {"GET", "nodes/@/report", api_report_show, .role = ADMIN, .flags = API_ROUTE_AT_HOST},
    {"POST", "nodes/@/storage", api_storage_change, .role = ADMIN, .flags = API_ROUTE_AT_HOST, .audit = "storage.add"},
    {"POST", "nodes/@/storage/remove", api_storage_change, .role = ADMIN, .flags = API_ROUTE_AT_HOST,
     .audit = "storage.remove"},
    {"POST", "nodes/@/storage/recreate", api_storage_recreate, .role = ADMIN, .flags = API_ROUTE_AT_HOST,
     .audit = "storage.recreate"},
    {"GET", "nodes/@/storage/key", api_storage_key_show, .role = ADMIN, .flags = API_ROUTE_AT_HOST},
    {"POST", "nodes/@/storage/encrypt", api_storage_key_give, .role = ADMIN, .flags = API_ROUTE_AT_HOST,
     .audit = "storage.encrypt"},
    {"POST", "nodes/@/storage/unlock", api_storage_key_give, .role = ADMIN, .flags = API_ROUTE_AT_HOST,
     .audit = "storage.unlock"},
    {"GET", "disks", api_disk_list, .role = VIEWER, .scope = API_SCOPE_OWN, .query = "state=" DISK_STATES ",vm,host"},
    {"POST", "disks", api_disk_create, .role = OPERATOR, .repeat = api_disk_created, .audit = "disk.create"},
    {"GET", "disks/@", api_disk_show, .role = VIEWER, .scope = API_SCOPE_DISK},
    {"DELETE", "disks/@", api_disk_delete, .role = OPERATOR, .repeat = api_disk_deleted, .audit = "disk.delete"},
    {"POST", "disks/@/grow", api_disk_grow, .role = OPERATOR, .scope = API_SCOPE_DISK, .repeat = api_disk_answer,
     .audit = "disk.resize"},
    {"POST", "disks/@/set", api_disk_set, .role = OPERATOR, .scope = API_SCOPE_DISK, .repeat = api_disk_answer,
     .audit = "disk.set"},
    {"POST", "disks/@/move", api_disk_move, .role = OPERATOR, .repeat = api_disk_answer, .audit = "disk.move"},
    {"POST", "disks/@/move-pool", api_pool_move_disk, .role = OPERATOR, .repeat = api_task_begun, .audit = "disk.move"},
    {"POST", "vms/@/move-pool", api_pool_move_vm, .role = OPERATOR, .repeat = api_task_begun, .audit = "vm.move-disks"},
    {"POST", "disks/@/copies", api_disk_copies, .role = OPERATOR, .repeat = api_disk_answer, .audit = "disk.replicas"},
    {"POST", "disks/@/use", api_disk_use, .role = ADMIN, .repeat = api_disk_answer, .audit = "disk.choose-replica"},
    {"POST", "disks/@/verify", api_disk_verify, .role = OPERATOR, .repeat = api_disk_answer, .audit = "disk.verify"},
    {"POST", "disks/@/mend", api_disk_mend, .role = ADMIN, .repeat = api_disk_answer, .audit = "disk.repair"},
    {"POST", "disks/@/recover-blocks", api_disk_recover_blocks, .role = ADMIN, .repeat = api_disk_answer,
     .audit = "disk.recover-blocks"},
    {"POST", "disks/@/release-replica", api_disk_release_replica, .role = ADMIN, .repeat = api_disk_answer,
     .audit = "disk.release-replica"},
    {"POST", "disks/@/export", api_disk_export, .role = ADMIN, .audit = "disk.export"},
    {"GET", "nodes/@/export", api_export_show, .role = ADMIN, .flags = API_ROUTE_AT_HOST, .query = "id"},
    {"DELETE", "nodes/@/export", api_export_drop, .role = ADMIN, .flags = API_ROUTE_AT_HOST, .query = "id",
     .audit = API_NO_AUDIT},
    {"POST", "disks/@/receive", api_disk_receive, .role = OPERATOR, .audit = "disk.import"},
    {"GET", "nodes/@/receive", api_export_show, .role = OPERATOR, .flags = API_ROUTE_AT_HOST, .query = "id"},
    {"PUT", "nodes/@/receive", api_receive_write, .role = OPERATOR, .flags = API_ROUTE_AT_HOST | API_ROUTE_DATA,
     .query = "id,offset", .audit = API_NO_AUDIT},
    {"POST", "nodes/@/receive", api_receive_finish, .role = OPERATOR, .flags = API_ROUTE_AT_HOST,
     .audit = "disk.import-finish"},
    {"GET", "nodes/@/file/data", api_file_data, .role = ADMIN, .flags = API_ROUTE_AT_HOST, .query = "name,offset"},
    {"GET", "images", api_image_list, .role = VIEWER, .query = "format=" FORMATS},
    {"GET", "images/@", api_image_show, .role = VIEWER},
    {"DELETE", "images/@", api_image_delete, .role = OPERATOR, .repeat = api_image_deleted, .audit = "image.remove"},
    {"GET", "downloads", api_download_list, .role = ADMIN, .flags = API_ROUTE_LOCAL},
    {"POST", "downloads", api_download_begin, .role = ADMIN, .flags = API_ROUTE_LOCAL, .audit = "image.download"},
    {"GET", "downloads/@", api_download_show, .role = ADMIN, .flags = API_ROUTE_LOCAL},
    {"DELETE", "downloads/@", api_download_drop, .role = ADMIN, .flags = API_ROUTE_LOCAL,
     .audit = "image.cancel-download"},
    {"POST", "uploads", api_upload_begin, .role = OPERATOR, .flags = API_ROUTE_LOCAL, .audit = API_NO_AUDIT},
    {"PUT", "uploads/@", api_upload_write, .role = OPERATOR, .flags = API_ROUTE_LOCAL | API_ROUTE_DATA,
     .query = "offset", .audit = API_NO_AUDIT},
    {"POST", "uploads/@/image", api_upload_finish, .role = OPERATOR, .flags = API_ROUTE_LOCAL, .audit = "image.add"},
    {"DELETE", "uploads/@", api_upload_drop, .role = OPERATOR, .flags = API_ROUTE_LOCAL, .audit = API_NO_AUDIT},
    {"POST", "readers", api_reader_open, .role = OPERATOR, .flags = API_ROUTE_LOCAL, .audit = API_NO_AUDIT},
    {"PUT", "readers/@", api_reader_step, .role = OPERATOR, .flags = API_ROUTE_LOCAL | API_ROUTE_DATA,
     .query = "step,upload,node,task", .audit = API_NO_AUDIT},
    {"DELETE", "readers/@", api_reader_close, .role = OPERATOR, .flags = API_ROUTE_LOCAL, .audit = API_NO_AUDIT},
    {"GET", "vm-options", api_vm_options, .role = VIEWER, .scope = API_SCOPE_OWN, .flags = API_ROUTE_LOCAL},
    {"GET", "vms", api_vm_list, .role = VIEWER, .scope = API_SCOPE_OWN,
     .query = "state=" VM_STATES ",host,tag,names,after,limit"},
    {"POST", "vms", api_vm_create, .role = OPERATOR, .repeat = api_vm_created, .query = "replace=yes",
     .audit = "vm.create"},
    {"GET", "vms/@", api_vm_show, .role = VIEWER, .scope = API_SCOPE_VM},
    {"GET", "vms/@/placement", api_vm_placement, .role = VIEWER, .query = "now=yes"},
    {"PUT", "vms/@", api_vm_apply, .role = OPERATOR, .scope = API_SCOPE_VM, .flags = API_ROUTE_REVISION,
     .repeat = api_vm_answer_200, .query = "stop=shutdown|kill", .audit = "vm.set"},
    {"DELETE", "vms/@", api_vm_delete, .role = OPERATOR, .flags = API_ROUTE_REVISION, .repeat = api_vm_deleted,
     .query = "disks,stop=shutdown|kill", .audit = "vm.delete"},
    {"POST", "vms/@/compare", api_vm_compare, .role = OPERATOR, .scope = API_SCOPE_VM, .audit = API_NO_AUDIT},
    {"POST", "vms/@/start", api_vm_wanted, .role = OPERATOR, .scope = API_SCOPE_VM, .repeat = api_vm_answer_200,
     .audit = "vm.start"},
    {"POST", "vms/@/stop", api_vm_wanted, .role = OPERATOR, .scope = API_SCOPE_VM, .repeat = api_vm_answer_200,
     .audit = "vm.shutdown"},
    {"POST", "vms/@/restart", api_vm_restart, .role = OPERATOR, .scope = API_SCOPE_VM, .flags = API_ROUTE_REVISION,
     .repeat = api_vm_answer_200, .audit = "vm.reboot"},
    {"POST", "vms/@/kill", api_vm_wanted, .role = OPERATOR, .scope = API_SCOPE_VM, .repeat = api_vm_answer_200,
     .audit = "vm.kill"},
    {"POST", "vms/@/pause", api_vm_wanted, .role = OPERATOR, .scope = API_SCOPE_VM, .repeat = api_vm_answer_200,
     .audit = "vm.pause"},
    {"POST", "vms/@/resume", api_vm_wanted, .role = OPERATOR, .scope = API_SCOPE_VM, .repeat = api_vm_answer_200,
     .audit = "vm.resume"},
    {"POST", "vms/@/migrate", api_vm_migrate, .role = OPERATOR, .repeat = api_vm_answer_202, .audit = "vm.migrate"},
    {"POST", "vms/@/cancel", api_vm_cancel, .role = OPERATOR, .repeat = api_vm_answer_202,
     .audit = "vm.cancel-migration"},
    {"POST", "vms/@/rename", api_vm_rename, .role = OPERATOR, .repeat = api_vm_answer_200, .audit = "vm.rename"},
    {"POST", "vms/@/balloon", api_vm_balloon, .role = OPERATOR, .scope = API_SCOPE_VM, .repeat = api_vm_answer_200,
     .audit = "vm.balloon"},
    {"POST", "vms/@/password", api_vm_password, .role = ADMIN, .flags = API_ROUTE_AT_VM, .audit = "vm.password"},
    {"GET", "vms/@/console", api_vm_console, .role = OPERATOR, .scope = API_SCOPE_VM, .flags = API_ROUTE_LOCAL},
    {"GET", "vms/@/exec", api_vm_exec, .role = ADMIN, .flags = API_ROUTE_LOCAL},
    {"GET", "vms/@/snapshots", api_snapshot_list, .role = VIEWER, .scope = API_SCOPE_VM},
    {"POST", "vms/@/snapshots", api_snapshot_take, .role = OPERATOR, .scope = API_SCOPE_VM,
     .repeat = api_snapshot_answer, .audit = "snapshot.create"},
    {"GET", "vms/@/snapshots/@", api_snapshot_show, .role = VIEWER, .scope = API_SCOPE_VM},
    {"DELETE", "vms/@/snapshots/@", api_snapshot_delete, .role = OPERATOR, .scope = API_SCOPE_VM,
     .audit = "snapshot.delete"},
    {"POST", "vms/@/back", api_vm_back, .role = OPERATOR, .scope = API_SCOPE_VM, .repeat = api_vm_answer_200,
     .audit = "vm.rollback"},
    {"POST", "vms/@/clone", api_clone, .role = OPERATOR, .repeat = api_vm_created, .audit = "vm.clone"},
    {"GET", "disks/@/snapshots", api_snapshot_list, .role = VIEWER},
    {"POST", "disks/@/snapshots", api_snapshot_take, .role = OPERATOR, .repeat = api_snapshot_answer,
     .audit = "snapshot.create"},
    {"GET", "disks/@/snapshots/@", api_snapshot_show, .role = VIEWER},
    {"DELETE", "disks/@/snapshots/@", api_snapshot_delete, .role = OPERATOR, .audit = "snapshot.delete"},
    {"POST", "disks/@/clone", api_clone, .role = OPERATOR, .repeat = api_disk_created, .audit = "disk.clone"},
    {"GET", "bin", api_bin_list, .role = VIEWER, .query = "kind=vm|disk|image"},
    {"DELETE", "bin", api_bin_empty, .role = ADMIN, .audit = "recycle-bin.empty"},
    {"DELETE", "bin/@", api_bin_empty, .role = ADMIN, .audit = "recycle-bin.empty"},
    {"POST", "bin/@/undelete", api_bin_back, .role = OPERATOR, .repeat = api_bin_came_back,
     .audit = "recycle-bin.undelete"},
    {"GET", "backups", api_backup_list, .role = VIEWER, .scope = API_SCOPE_OWN,
     .query = "state=waiting|running|done|failed,vm,deleted=yes,last=yes"},
    {"PUT", "backups", api_backup_set, .role = ADMIN, .audit = "backup.target"},
    {"PUT", "backups/copies", api_offsite_set, .role = ADMIN, .audit = "offsite.set"},
    {"POST", "backups/copies/now", api_offsite_now, .role = OPERATOR, .audit = "offsite.run"},
    {"POST", "backups/copies/end", api_offsite_end, .role = ADMIN, .audit = "offsite.remove"},
    {"GET", "backups/key", api_backup_key, .role = ADMIN, .flags = API_ROUTE_LOCAL, .audit = "backup.show-key"},
    {"GET", "backups/plan", api_restore_plan, .role = VIEWER, .query = "at"},
    {"POST", "backups/restore", api_restore_list, .role = ADMIN, .repeat = api_task_begun, .audit = "backup.restore"},
    {"GET", "backups/policies", api_backup_policy_list, .role = VIEWER, .query = "vm"},
    {"PUT", "backups/policies", api_backup_policy_set, .role = ADMIN, .audit = "backup.policy"},
    {"GET", "backups/@", api_backup_show, .role = VIEWER, .scope = API_SCOPE_BACKUP},
    {"DELETE", "backups/@", api_backup_delete, .role = ADMIN, .query = "now=yes", .audit = "backup.delete"},
    {"POST", "backups/@/undelete", api_backup_undelete, .role = ADMIN, .repeat = api_backup_begun,
     .audit = "backup.undelete"},
    {"POST", "backups/@/try", api_backup_try, .role = OPERATOR, .repeat = api_backup_begun, .audit = "backup.test"},
    {"POST", "backups/@/restore", api_backup_restore, .role = ADMIN, .repeat = api_vm_answer_200,
     .audit = "backup.restore"},
    {"POST", "vms/@/backup", api_vm_backup, .role = OPERATOR, .scope = API_SCOPE_VM, .repeat = api_backup_begun,
     .audit = "backup.run"},
    {"POST", "backups/@/files", api_backup_files, .role = ADMIN, .flags = API_ROUTE_LOCAL, .audit = API_NO_AUDIT},
    {"GET", "nodes/@/files", api_files_show, .role = ADMIN, .flags = API_ROUTE_AT_HOST, .query = "id"},
    {"GET", "nodes/@/files/data", api_files_data, .role = ADMIN, .flags = API_ROUTE_AT_HOST, .query = "id,offset"},
    {"DELETE", "nodes/@/files", api_files_drop, .role = ADMIN, .flags = API_ROUTE_AT_HOST, .query = "id",
     .audit = API_NO_AUDIT},
    {"GET", "imports", api_import_list, .role = VIEWER},
    {"POST", "imports", api_import_begin, .role = ADMIN, .repeat = api_import_answer, .audit = "import.start"},
    {"POST", "imports/look", api_import_look, .role = ADMIN, .flags = API_ROUTE_LOCAL, .audit = API_NO_AUDIT},
    {"POST", "imports/@/finish", api_import_order, .role = ADMIN, .repeat = api_import_answer,
     .audit = "import.cutover"},
    {"POST", "imports/@/undo", api_import_order, .role = ADMIN, .repeat = api_import_answer,
     .audit = "import.rollback"},
    {"POST", "imports/@/keep", api_import_order, .role = ADMIN, .repeat = api_import_answer, .audit = "import.commit"},
    {"DELETE", "imports/@", api_import_order, .role = ADMIN, .repeat = api_import_answer, .audit = "import.cancel"},
    {"GET", "standby", api_standby_list, .role = VIEWER},
    {"POST", "standby/token", api_site_token, .role = ADMIN, .repeat = api_site_token_answer, .audit = "standby.token"},
    {"POST", "standby/sites", api_site_add, .role = ADMIN, .repeat = api_site_answer, .audit = "standby.connect"},
    {"PUT", "standby/sites/@", api_site_set, .role = ADMIN, .repeat = api_site_answer, .audit = "standby.set"},
    {"DELETE", "standby/sites/@", api_site_end, .role = ADMIN, .repeat = api_site_answer,
     .audit = "standby.disconnect"},
    {"POST", "standby/sites/@/carry", api_site_carry, .role = ADMIN, .repeat = api_site_answer,
     .audit = "standby.seed"},
    {"POST", "standby/failover", api_standby_task, .role = ADMIN, .repeat = api_task_begun,
     .audit = "standby.failover"},
    {"POST", "standby/switchover", api_standby_task, .role = ADMIN, .repeat = api_task_begun,
     .audit = "standby.switchover"},
    {"GET", "standby/vms/@", api_standby_show, .role = VIEWER},
    {"DELETE", "standby/vms/@", api_standby_order, .role = ADMIN, .repeat = api_standby_answer,
     .audit = "standby.delete"},
    {"POST", "standby/vms/@/start", api_standby_start, .role = ADMIN, .repeat = api_standby_started,
     .audit = "standby.failover"},
    {"POST", "standby/vms/@/try", api_standby_start, .role = ADMIN, .repeat = api_standby_started,
     .audit = "standby.inspect"},
    {"POST", "standby/vms/@/move", api_standby_order, .role = ADMIN, .repeat = api_standby_answer,
     .audit = "standby.switchover"},
    {"POST", "standby/vms/@/stay", api_standby_order, .role = ADMIN, .repeat = api_standby_answer,
     .audit = "standby.cancel-switchover"},
    {"POST", "standby/vms/@/follow", api_standby_order, .role = ADMIN, .repeat = api_standby_answer,
     .audit = "standby.resolve"},
    {"POST", "standby/vms/@/release", api_standby_order, .role = ADMIN, .repeat = api_standby_answer,
     .audit = "standby.release"},
    {"POST", "standby/vms/@/now", api_standby_order, .role = OPERATOR, .repeat = api_standby_answer,
     .audit = "standby.sync"},
    {"POST", "standby/vms/@/test", api_standby_order, .role = OPERATOR, .repeat = api_standby_answer,
     .audit = "standby.test"},
    {"GET", "updates", api_update_show, .role = VIEWER},
    {"POST", "updates", api_update_begin, .role = ADMIN, .repeat = api_update_answer, .audit = "update.start"},
    {"DELETE", "updates", api_update_end, .role = ADMIN, .repeat = api_update_answer, .audit = "update.cancel"},
    {"POST", "updates/finish", api_update_finish, .role = ADMIN, .repeat = api_update_answer, .audit = "update.finish"},
    {"PUT", "updates/times", api_update_times, .role = ADMIN, .repeat = api_update_answer, .audit = "update.schedule"},
    {"GET", "vms/@/screen", api_vm_screen, .role = OPERATOR, .scope = API_SCOPE_VM, .flags = API_ROUTE_LOCAL},
    {"GET", "tasks", api_task_list, .role = VIEWER, .scope = API_SCOPE_OWN,
     .query = "state=active|finished,kind=migration|drain|backup|restore|import|resync|update|move|shutdown|restart|"
              "host_shutdown|cluster_shutdown|batch|recovery|disk_move,vm,limit"},
    {"POST", "tasks", api_task_batch, .role = OPERATOR, .scope = API_SCOPE_BODY, .repeat = api_task_begun,
     .audit = "task.batch"},
    {"GET", "tasks/@", api_task_show, .role = VIEWER, .scope = API_SCOPE_TASK},
    {"POST", "tasks/@/cancel", api_task_cancel, .role = OPERATOR, .scope = API_SCOPE_TASK, .repeat = api_task_cancelled,
     .audit = "task.cancel"},
    {"GET", "events", api_event_list, .role = VIEWER, .scope = API_SCOPE_OWN, .flags = API_ROUTE_LOCAL,
     .query = "after,before,limit,wait_ms,vm,node,by,text,applied_index,since_unix_ms,until_unix_ms"},
};

#define ROUTE_COUNT (sizeof(routes) / sizeof(routes[0]))

static bool matches(const struct api_call *call, const char *pattern)
{
    for (unsigned i = 0; i < call->segment_count; i++) {
        size_t length = strcspn(pattern, "/");
        bool any = length == 1 && pattern[0] == '@';
        if (!any && (strlen(call->segments[i]) != length || strncmp(call->segments[i], pattern, length) != 0)) {
            return false;
        }
        pattern += length;
        if ((*pattern == '/') != (i + 1 < call->segment_count)) {
            return false;
        }
        pattern += *pattern == '/';
    }
    return true;
}

const struct api_route *api_route_find(const struct api_call *call, struct error *err)
{
    char methods[64] = "";
    for (size_t i = 0; i < ROUTE_COUNT; i++) {
        if (!matches(call, routes[i].pattern)) {
            continue;
        }
        if (strcmp(routes[i].method, call->method) == 0) {
            return &routes[i];
        }
        size_t used = strlen(methods);
        (void)snprintf(methods + used, sizeof(methods) - used, "%s%s", used == 0 ? "" : ", ", routes[i].method);
    }
    if (methods[0] != '\0') {
        (void)error_refuse(err, -EOPNOTSUPP, "method_not_allowed", "this path supports only %s", methods);
    } else {
        (void)error_refuse(err, DROVER_ENOTFOUND, "path_not_found", "no such path: see docs/reference/api-fields.md");
    }
    return NULL;
}

const struct api_route *api_route_at(size_t index)
{
    return index < ROUTE_COUNT ? &routes[index] : NULL;
}

Drover__UserRole api_route_role(const char *method, const char *pattern)
{
    for (size_t i = 0; i < ROUTE_COUNT; i++) {
        if (strcmp(routes[i].method, method) == 0 && strcmp(routes[i].pattern, pattern) == 0 && routes[i].role != 0) {
            return routes[i].role;
        }
    }
    return DROVER__USER_ROLE__USER_ROLE_ADMIN;
}

int api_route_cut(struct api_call *call, struct error *err)
{
    static char no_query[] = "";
    memcpy(call->text, call->path, sizeof(call->text));
    call->query = strchr(call->text, '?');
    if (call->query == NULL) {
        call->query = no_query;
    } else {
        *call->query++ = '\0';
    }
    if (strncmp(call->text, PREFIX, strlen(PREFIX)) != 0) {
        return error_refuse(err, DROVER_ENOTFOUND, "path_not_found", "no such path: all paths start with " PREFIX);
    }
    char *at = call->text + strlen(PREFIX);
    call->segment_count = 0;
    while (call->segment_count < API_SEGMENTS_MAX) {
        call->segments[call->segment_count++] = at;
        at = strchr(at, '/');
        if (at == NULL) {
            return call->segments[call->segment_count - 1][0] != '\0'
                       ? 0
                       : error_refuse(err, DROVER_ENOTFOUND, "path_not_found",
                                      "no such path: a name is missing at the end, or there is a trailing '/'");
        }
        *at++ = '\0';
    }
    return error_refuse(err, DROVER_ENOTFOUND, "path_not_found", "no such path: see docs/reference/api-fields.md");
}

/* The next "name=value" of a query; false at its end. */
static bool next_parameter(const char **at, const char **ret_name, size_t *ret_name_size, const char **ret_value,
                           size_t *ret_value_size)
{
    while (**at == '&') {
        (*at)++;
    }
    if (**at == '\0') {
        return false;
    }
    size_t size = strcspn(*at, "&");
    size_t name_size = strcspn(*at, "=&");
    *ret_name = *at;
    *ret_name_size = name_size;
    *ret_value = *at + name_size + (name_size < size ? 1 : 0);
    *ret_value_size = size - name_size - (name_size < size ? 1 : 0);
    *at += size;
    return true;
}

bool api_query_get(const struct api_call *call, const char *name, char *ret_text, size_t size)
{
    const char *at = call->query;
    const char *key = NULL;
    const char *value = NULL;
    size_t key_size = 0;
    size_t value_size = 0;
    while (next_parameter(&at, &key, &key_size, &value, &value_size)) {
        if (strlen(name) == key_size && strncmp(key, name, key_size) == 0) {
            /* Names and numbers only: nothing in them needs percent signs. */
            (void)snprintf(ret_text, size, "%.*s", (int)value_size, value);
            return true;
        }
    }
    return false;
}

/* What is behind that name in "state=up|dead,host"; NULL: it is not there. */
static const char *find_parameter(const char *names, const char *name, size_t size)
{
    for (const char *at = names; at != NULL && *at != '\0'; at += *at == ',') {
        if (strcspn(at, "=,") == size && strncmp(at, name, size) == 0) {
            return at + size;
        }
        at += strcspn(at, ",");
    }
    return NULL;
}

/* Whether "=up|dead", which ends at a comma, allows that value; "" allows any. */
static bool is_allowed(const char *words, const char *value, size_t size)
{
    const char *end = words + strcspn(words, ",");
    for (const char *at = words; at < end; at += 1 + strcspn(at + 1, "|,")) {
        if (strcspn(at + 1, "|,") == size && strncmp(at + 1, value, size) == 0) {
            return true;
        }
    }
    return words == end;
}

int api_query_check(const struct api_call *call, struct error *err)
{
    const char *at = call->query;
    const char *key = NULL;
    const char *value = NULL;
    const char *names = call->route->query;
    size_t key_size = 0;
    size_t value_size = 0;
    while (next_parameter(&at, &key, &key_size, &value, &value_size)) {
        const char *words = find_parameter(names, key, key_size);
        if (words == NULL) {
            char at_fault[ERROR_FIELD_SIZE];
            (void)snprintf(at_fault, sizeof(at_fault), ERROR_CERTAIN "%.*s", (int)key_size, key);
            return error_refuse_field(err, DROVER_EBADINPUT, "parameter_unknown", at_fault,
                                      "%.*s: unknown parameter: %s%s", (int)(key_size < 40 ? key_size : 40), key,
                                      names == NULL ? "omit it" : "valid parameters are ", names == NULL ? "" : names);
        }
        if (!is_allowed(words, value, value_size)) {
            char at_fault[ERROR_FIELD_SIZE];
            (void)snprintf(at_fault, sizeof(at_fault), ERROR_CERTAIN "%.*s", (int)key_size, key);
            return error_refuse_field(err, DROVER_EBADINPUT, "parameter_invalid", at_fault,
                                      "%.*s: invalid value '%.*s': specify one of %.*s", (int)key_size, key,
                                      (int)(value_size < 40 ? value_size : 40), value, (int)strcspn(words + 1, ","),
                                      words + 1);
        }
    }
    return 0;
}

bool api_query_fits(const struct api_call *call, const json_t *entry)
{
    const char *at = call->query;
    const char *key = NULL;
    const char *value = NULL;
    size_t key_size = 0;
    size_t value_size = 0;
    while (next_parameter(&at, &key, &key_size, &value, &value_size)) {
        const json_t *field = json_object_getn(entry, key, key_size);
        const char *text = json_string_value(field);
        if (value_size > 0 && field != NULL &&
            (text == NULL || strlen(text) != value_size || strncmp(text, value, value_size) != 0)) {
            return false;
        }
    }
    return true;
}

void api_query_append(const struct api_call *call, json_t *list, json_t *entry)
{
    if (entry != NULL && api_query_fits(call, entry)) {
        (void)json_array_append(list, entry);
    }
    json_decref(entry);
}

int api_query_number(const struct api_call *call, const char *name, uint64_t most, uint64_t *ret_value,
                     struct error *err)
{
    char text[32];
    if (!api_query_get(call, name, text, sizeof(text))) {
        return 0;
    }
    char *end = NULL;
    errno = 0;
    uint64_t value = strtoull(text, &end, 10);
    if (text[0] < '0' || text[0] > '9' || *end != '\0' || errno != 0 || value > most) {
        return error_blame(err,
                           error_refuse(err, DROVER_EBADINPUT, "parameter_invalid",
                                        "%s: specify an integer from 0 to %" PRIu64, name, most),
                           name);
    }
    *ret_value = value;
    return 0;
}
