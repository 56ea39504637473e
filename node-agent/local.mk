# SPDX-License-Identifier: Apache-2.0
# One line per module.
noinst_LIBRARIES += node-agent/libagent.a
node_agent_libagent_a_CFLAGS = $(AM_CFLAGS) $(UV_CFLAGS) $(OPENSSL_CFLAGS) $(PROTOBUF_C_CFLAGS) $(JANSSON_CFLAGS) $(FYAML_CFLAGS)
node_agent_libagent_a_SOURCES = \
	node-agent/witness_container.c node-agent/witness_container.h \
	node-agent/secret_ring.c node-agent/secret_ring.h \
	node-agent/state_dir.c node-agent/state_dir.h \
	node-agent/agent/auth/agent_access_audit.c node-agent/agent/auth/agent_access_audit.h \
	node-agent/agent/auth/agent_audit.c node-agent/agent/auth/agent_audit.h \
	node-agent/agent/auth/agent_directory.c node-agent/agent/auth/agent_directory.h \
	node-agent/agent/auth/agent_password.c node-agent/agent/auth/agent_password.h \
	node-agent/agent/auth/agent_seal.c node-agent/agent/auth/agent_seal.h \
	node-agent/agent/auth/agent_secrets.c node-agent/agent/auth/agent_secrets.h \
	node-agent/agent/auth/agent_session_key.c node-agent/agent/auth/agent_session_key.h \
	node-agent/agent/auth/acme_lego.c node-agent/agent/auth/acme_lego.h \
	node-agent/agent/auth/agent_acme.c node-agent/agent/auth/agent_acme.h \
	node-agent/agent/auth/agent_web.c node-agent/agent/auth/agent_web.h \
	node-agent/agent/backup/agent_backup_files.c node-agent/agent/backup/agent_backup_files.h \
	node-agent/agent/backup/agent_backup_restore.c node-agent/agent/backup/agent_backup_restore.h \
	node-agent/agent/backup/agent_backup_state.c node-agent/agent/backup/agent_backup_state.h \
	node-agent/agent/backup/agent_backup_target.c node-agent/agent/backup/agent_backup_target.h \
	node-agent/agent/backup/agent_backups.c node-agent/agent/backup/agent_backups.h \
	node-agent/agent/backup/agent_offsite.c node-agent/agent/backup/agent_offsite.h \
	node-agent/agent/backup/agent_restore_tests.c node-agent/agent/backup/agent_restore_tests.h \
	node-agent/agent/cluster/agent_balance.c node-agent/agent/cluster/agent_balance.h \
	node-agent/agent/cluster/agent_cluster.c node-agent/agent/cluster/agent_cluster.h \
	node-agent/agent/cluster/agent_init_join.c node-agent/agent/cluster/agent_init_join.h \
	node-agent/agent/cluster/agent_known_hosts.c node-agent/agent/cluster/agent_known_hosts.h \
	node-agent/agent/cluster/agent_leave.c node-agent/agent/cluster/agent_leave.h \
	node-agent/agent/cluster/agent_membership.c node-agent/agent/cluster/agent_membership.h \
	node-agent/agent/cluster/agent_quorum_recovery.c node-agent/agent/cluster/agent_quorum_recovery.h \
	node-agent/agent/cluster/agent_remove.c node-agent/agent/cluster/agent_remove.h \
	node-agent/agent/cluster/agent_selftest.c node-agent/agent/cluster/agent_selftest.h \
	node-agent/agent/cluster/agent_state_restore.c node-agent/agent/cluster/agent_state_restore.h \
	node-agent/agent/cluster/agent_time.c node-agent/agent/cluster/agent_time.h \
	node-agent/agent/cluster/agent_voters.c node-agent/agent/cluster/agent_voters.h \
	node-agent/agent/core/agent.c node-agent/agent/core/agent.h \
	node-agent/agent/core/agent_api.c node-agent/agent/core/agent_api.h \
	node-agent/agent/core/agent_leader.c node-agent/agent/core/agent_leader.h \
	node-agent/agent/core/agent_loop_stalls.c node-agent/agent/core/agent_loop_stalls.h \
	node-agent/agent/core/agent_member.c node-agent/agent/core/agent_member.h \
	node-agent/agent/core/agent_parts.c node-agent/agent/core/agent_parts.h \
	node-agent/agent/core/agent_peers.c node-agent/agent/core/agent_peers.h \
	node-agent/agent/core/agent_raft.c node-agent/agent/core/agent_raft.h \
	node-agent/agent/core/agent_reads.c node-agent/agent/core/agent_reads.h \
	node-agent/agent/core/agent_requests.c node-agent/agent/core/agent_requests.h \
	node-agent/agent/core/agent_service.c node-agent/agent/core/agent_service.h \
	node-agent/agent/core/agent_settings.c node-agent/agent/core/agent_settings.h \
	node-agent/agent/core/agent_turn.c node-agent/agent/core/agent_turn.h \
	node-agent/agent/core/agent_waiter.h \
	node-agent/agent/core/member_context.h \
	node-agent/agent/host/agent_address.c node-agent/agent/host/agent_address.h \
	node-agent/agent/host/agent_certificate.c node-agent/agent/host/agent_certificate.h \
	node-agent/agent/host/agent_hardware.c node-agent/agent/host/agent_hardware.h \
	node-agent/agent/host/agent_host.c node-agent/agent/host/agent_host.h \
	node-agent/agent/host/agent_paths.c node-agent/agent/host/agent_paths.h \
	node-agent/agent/host/agent_ports.c node-agent/agent/host/agent_ports.h \
	node-agent/agent/host/agent_reboot.c node-agent/agent/host/agent_reboot.h \
	node-agent/agent/image/agent_downloads.c node-agent/agent/image/agent_downloads.h \
	node-agent/agent/image/agent_image_bin.c node-agent/agent/image/agent_image_bin.h \
	node-agent/agent/image/agent_image_fetch.c node-agent/agent/image/agent_image_fetch.h \
	node-agent/agent/image/agent_image_names.c node-agent/agent/image/agent_image_names.h \
	node-agent/agent/image/agent_image_tasks.c node-agent/agent/image/agent_image_tasks.h \
	node-agent/agent/image/agent_image_uploads.c node-agent/agent/image/agent_image_uploads.h \
	node-agent/agent/image/agent_images.c node-agent/agent/image/agent_images.h \
	node-agent/agent/image/agent_readers.c node-agent/agent/image/agent_readers.h \
	node-agent/agent/image/image_context.h \
	node-agent/agent/import/agent_imports.c node-agent/agent/import/agent_imports.h \
	node-agent/agent/import/import_files.c node-agent/agent/import/import_files.h \
	node-agent/agent/migration/agent_move.c node-agent/agent/migration/agent_move.h \
	node-agent/agent/migration/agent_networks.c node-agent/agent/migration/agent_networks.h \
	node-agent/agent/monitor/agent_alerts.c node-agent/agent/monitor/agent_alerts.h \
	node-agent/agent/monitor/agent_bridges.c node-agent/agent/monitor/agent_bridges.h \
	node-agent/agent/monitor/agent_health.c node-agent/agent/monitor/agent_health.h \
	node-agent/agent/monitor/agent_history.c node-agent/agent/monitor/agent_history.h \
	node-agent/agent/monitor/agent_links.c node-agent/agent/monitor/agent_links.h \
	node-agent/agent/monitor/agent_file_check.c node-agent/agent/monitor/agent_file_check.h \
	node-agent/agent/monitor/agent_host_files.c node-agent/agent/monitor/agent_host_files.h \
	node-agent/agent/monitor/agent_metrics.c node-agent/agent/monitor/agent_metrics.h \
	node-agent/agent/monitor/agent_mtu.c node-agent/agent/monitor/agent_mtu.h \
	node-agent/agent/monitor/agent_notify.c node-agent/agent/monitor/agent_notify.h \
	node-agent/agent/monitor/agent_quorum.c node-agent/agent/monitor/agent_quorum.h \
	node-agent/agent/monitor/agent_status.c node-agent/agent/monitor/agent_status.h \
	node-agent/agent/monitor/agent_syslog.c node-agent/agent/monitor/agent_syslog.h \
	node-agent/agent/monitor/agent_uplinks.c node-agent/agent/monitor/agent_uplinks.h \
	node-agent/agent/monitor/agent_ups.c node-agent/agent/monitor/agent_ups.h \
	node-agent/agent/network/agent_reach.c node-agent/agent/network/agent_reach.h \
	node-agent/agent/standby/agent_standby.c node-agent/agent/standby/agent_standby.h \
	node-agent/agent/standby/standby_file.c node-agent/agent/standby/standby_file.h \
	node-agent/agent/storage/agent_disks.c node-agent/agent/storage/agent_disks.h \
	node-agent/agent/storage/agent_ipsec.c node-agent/agent/storage/agent_ipsec.h \
	node-agent/agent/storage/agent_repairs.c node-agent/agent/storage/agent_repairs.h \
	node-agent/agent/storage/agent_shared.c node-agent/agent/storage/agent_shared.h \
	node-agent/agent/storage/repair_process.c node-agent/agent/storage/repair_process.h \
	node-agent/agent/storage/agent_pool_moves.c node-agent/agent/storage/agent_pool_moves.h \
	node-agent/agent/storage/agent_replica_moves.c node-agent/agent/storage/agent_replica_moves.h \
	node-agent/agent/storage/agent_snapshot_schedule.c node-agent/agent/storage/agent_snapshot_schedule.h \
	node-agent/agent/storage/agent_snapshots.c node-agent/agent/storage/agent_snapshots.h \
	node-agent/agent/storage/agent_snapshot_removal.c node-agent/agent/storage/agent_snapshot_removal.h \
	node-agent/agent/storage/chain_list.c node-agent/agent/storage/chain_list.h \
	node-agent/agent/storage/shared_job.c node-agent/agent/storage/shared_job.h \
	node-agent/agent/storage/shared_pools.c node-agent/agent/storage/shared_pools.h \
	node-agent/agent/update/agent_update_check.c node-agent/agent/update/agent_update_check.h \
	node-agent/agent/update/agent_updates.c node-agent/agent/update/agent_updates.h \
	node-agent/agent/vm/agent_hotplug.c node-agent/agent/vm/agent_hotplug.h \
	node-agent/agent/vm/agent_usb.c node-agent/agent/vm/agent_usb.h \
	node-agent/api/auth/api_access.c node-agent/api/auth/api_access.h \
	node-agent/api/auth/api_audit.c node-agent/api/auth/api_audit.h \
	node-agent/api/auth/api_directory.c \
	node-agent/api/auth/api_directory_login.c \
	node-agent/api/auth/api_login.c node-agent/api/auth/api_login.h \
	node-agent/api/auth/api_login_throttle.c \
	node-agent/api/auth/api_password.c \
	node-agent/api/auth/api_permissions.c node-agent/api/auth/api_permissions.h \
	node-agent/api/auth/api_role.c \
	node-agent/api/auth/api_role_bindings.c \
	node-agent/api/auth/local_actor.c node-agent/api/auth/local_actor.h \
	node-agent/api/auth/api_session.c \
	node-agent/api/auth/api_totp.c node-agent/api/auth/api_totp.h \
	node-agent/api/auth/api_two_factor.c \
	node-agent/api/auth/acme_settings.c node-agent/api/auth/acme_settings.h \
	node-agent/api/auth/api_acme.c \
	node-agent/api/auth/api_users.c node-agent/api/auth/api_users.h \
	node-agent/api/auth/auth_handlers.h \
	node-agent/api/backup/api_backup.c \
	node-agent/api/backup/api_backup_files.c \
	node-agent/api/backup/api_backup_policy.c \
	node-agent/api/backup/api_excluded_disks.c node-agent/api/backup/api_excluded_disks.h \
	node-agent/api/backup/api_offsite.c node-agent/api/backup/api_offsite.h \
	node-agent/api/backup/api_restore_list.c node-agent/api/backup/api_restore_list.h \
	node-agent/api/backup/api_restore_plan.c \
	node-agent/api/backup/backup_handlers.h \
	node-agent/api/cluster/api_balance.c \
	node-agent/api/cluster/api_cluster.c \
	node-agent/api/cluster/api_cluster_leave.c \
	node-agent/api/cluster/api_status.c node-agent/api/cluster/api_status.h \
	node-agent/api/cluster/api_quorum_recovery.c \
	node-agent/api/cluster/api_selftest.c \
	node-agent/api/cluster/api_state_restore.c \
	node-agent/api/cluster/api_unreachable.c \
	node-agent/api/cluster/cluster_handlers.h \
	node-agent/api/core/api.c node-agent/api/core/api.h \
	node-agent/api/core/api_backend.h \
	node-agent/api/core/api_call.h \
	node-agent/api/core/api_catch_up.c node-agent/api/core/api_catch_up.h \
	node-agent/api/core/api_core.c node-agent/api/core/api_core.h \
	node-agent/api/core/api_error.c node-agent/api/core/api_error.h \
	node-agent/api/core/api_forward.c node-agent/api/core/api_forward.h \
	node-agent/api/core/api_gzip.c node-agent/api/core/api_gzip.h \
	node-agent/api/core/api_list.c node-agent/api/core/api_list.h \
	node-agent/api/core/api_relay.c node-agent/api/core/api_relay.h \
	node-agent/api/core/api_request.h \
	node-agent/api/core/api_route.c node-agent/api/core/api_route.h \
	node-agent/api/core/api_secret.c node-agent/api/core/api_secret.h \
	node-agent/api/core/api_shared.h \
	node-agent/api/core/web_files.h \
	node-agent/api/host/api_bridge.c \
	node-agent/api/host/api_child.c node-agent/api/host/api_child.h \
	node-agent/api/host/api_drain.c \
	node-agent/api/host/api_node.c \
	node-agent/api/host/api_node_fence.c \
	node-agent/api/host/api_power.c \
	node-agent/api/host/api_reboot.c \
	node-agent/api/host/api_report.c \
	node-agent/api/host/api_shutdown.c \
	node-agent/api/host/api_usb.c \
	node-agent/api/host/host_handlers.h \
	node-agent/api/image/api_download.c \
	node-agent/api/image/api_image.c \
	node-agent/api/image/api_reader.c \
	node-agent/api/image/image_handlers.h \
	node-agent/api/import/api_import.c \
	node-agent/api/import/import_handlers.h \
	node-agent/api/import/import_level.c node-agent/api/import/import_level.h \
	node-agent/api/import/import_reason.c node-agent/api/import/import_reason.h \
	node-agent/api/json/json_passwords.c node-agent/api/json/json_passwords.h \
	node-agent/api/json/json_reader.c node-agent/api/json/json_reader.h \
	node-agent/api/json/json_cache.c node-agent/api/json/json_cache.h \
	node-agent/api/json/json_encryption.c node-agent/api/json/json_encryption.h \
	node-agent/api/json/json_standby.c node-agent/api/json/json_standby.h \
	node-agent/api/json/json_alert.c node-agent/api/json/json_alert.h \
	node-agent/api/json/json_audit.c node-agent/api/json/json_audit.h \
	node-agent/api/json/json_event.c node-agent/api/json/json_event.h \
	node-agent/api/json/json_view.c node-agent/api/json/json_view.h \
	node-agent/api/json/json_lost.c node-agent/api/json/json_lost.h \
	node-agent/api/json/json_move.c node-agent/api/json/json_move.h \
	node-agent/api/json/json_vm.c node-agent/api/json/json_vm.h \
	node-agent/api/json/json_vm_changes.c \
	node-agent/api/json/json_vm_spec.c \
	node-agent/api/monitor/api_audit_list.c \
	node-agent/api/monitor/api_diagnosis.c \
	node-agent/api/monitor/api_event.c \
	node-agent/api/monitor/api_health.c node-agent/api/monitor/api_health.h \
	node-agent/api/monitor/api_links.c \
	node-agent/api/monitor/api_metrics.c \
	node-agent/api/monitor/api_notify.c \
	node-agent/api/monitor/api_ups.c node-agent/api/monitor/api_ups.h \
	node-agent/api/monitor/api_log.c \
	node-agent/api/network/api_network.c node-agent/api/network/api_network.h \
	node-agent/api/network/nic_network.c node-agent/api/network/nic_network.h \
	node-agent/api/pool/api_pool.c node-agent/api/pool/api_pool.h \
	node-agent/api/pool/pool_input.c node-agent/api/pool/pool_input.h \
	node-agent/api/pool/api_rollback_room.c node-agent/api/pool/api_rollback_room.h \
	node-agent/api/monitor/api_pool_health.c node-agent/api/monitor/api_pool_health.h \
	node-agent/api/monitor/api_query_text.c node-agent/api/monitor/api_query_text.h \
	node-agent/api/monitor/api_stats.c \
	node-agent/api/monitor/api_tasks.c \
	node-agent/api/monitor/api_warnings.c \
	node-agent/api/monitor/monitor_handlers.h \
	node-agent/api/standby/api_site.c \
	node-agent/api/standby/api_standby.c \
	node-agent/api/standby/site_token.c node-agent/api/standby/site_token.h \
	node-agent/api/standby/standby_handlers.h \
	node-agent/api/storage/api_bin.c \
	node-agent/api/storage/api_disk.c node-agent/api/storage/api_disk.h \
	node-agent/api/storage/api_disk_import.c \
	node-agent/api/storage/api_pool_move.c \
	node-agent/api/storage/api_disk_vm.c \
	node-agent/api/storage/api_snapshot.c \
	node-agent/api/storage/api_storage.c \
	node-agent/api/storage/storage_handlers.h \
	node-agent/api/update/api_update.c \
	node-agent/api/update/update_handlers.h \
	node-agent/api/vm/api_console.c node-agent/api/vm/api_console.h \
	node-agent/api/vm/api_describe.c node-agent/api/vm/api_describe.h \
	node-agent/api/vm/api_file_check.c node-agent/api/vm/api_file_check.h \
	node-agent/api/vm/api_hotplug.c node-agent/api/vm/api_hotplug.h \
	node-agent/api/vm/api_placement.c \
	node-agent/api/vm/api_vm.c \
	node-agent/api/vm/api_vm_action.c \
	node-agent/api/vm/api_vm_apply.c \
	node-agent/api/vm/api_vm_guest.c \
	node-agent/api/vm/api_vm_list.c \
	node-agent/api/vm/api_vm_options.c \
	node-agent/api/vm/api_vm_restart.c \
	node-agent/api/vm/api_vm_trial.c node-agent/api/vm/api_vm_trial.h \
	node-agent/api/vm/move_size.c node-agent/api/vm/move_size.h \
	node-agent/api/vm/spec_match.c node-agent/api/vm/spec_match.h \
	node-agent/api/vm/spec_nics.c node-agent/api/vm/spec_nics.h \
	node-agent/api/vm/spec_copy_ip.c node-agent/api/vm/spec_copy_ip.h \
	node-agent/api/vm/vm_handlers.h \
	node-agent/check/check.c node-agent/check/check.h \
	node-agent/check/check_disk.c \
	node-agent/check/check_filter.c \
	node-agent/check/check_network.c \
	node-agent/check/check_private.h \
	node-agent/check/check_server.c \
	node-agent/child/child_proxies.c node-agent/child/child_proxies.h \
	node-agent/child/child_run.c node-agent/child/child_run.h \
	node-agent/child/child_task.c node-agent/child/child_task.h \
	node-agent/child/child_watch.c node-agent/child/child_watch.h \
	node-agent/config/config.c node-agent/config/config.h \
	node-agent/config/config_defaults.c \
	node-agent/config/link_speed.c node-agent/config/link_speed.h \
	node-agent/config/own_ips.c node-agent/config/own_ips.h \
	node-agent/config/own_name.c node-agent/config/own_name.h \
	node-agent/decide/backup/backup_dates.c node-agent/decide/backup/backup_dates.h \
	node-agent/decide/backup/backup_plan.c node-agent/decide/backup/backup_plan.h \
	node-agent/decide/backup/backup_schedule.c node-agent/decide/backup/backup_schedule.h \
	node-agent/decide/backup/offsite_plan.c node-agent/decide/backup/offsite_plan.h \
	node-agent/decide/backup/repository_check.c node-agent/decide/backup/repository_check.h \
	node-agent/decide/backup/restore_test_plan.c node-agent/decide/backup/restore_test_plan.h \
	node-agent/decide/cluster/balance_plan.c node-agent/decide/cluster/balance_plan.h \
	node-agent/decide/cluster/load_watch.c node-agent/decide/cluster/load_watch.h \
	node-agent/decide/leader/controller_recovery.c node-agent/decide/leader/controller_recovery.h \
	node-agent/decide/leader/controller_relief.c \
	node-agent/decide/cluster/cluster_clock.c node-agent/decide/cluster/cluster_clock.h \
	node-agent/decide/cluster/daily_schedule.c node-agent/decide/cluster/daily_schedule.h \
	node-agent/decide/cluster/selftest_plan.c node-agent/decide/cluster/selftest_plan.h \
	node-agent/decide/cluster/votes.c node-agent/decide/cluster/votes.h \
	node-agent/decide/host/host_addresses.c \
	node-agent/decide/host/host_clock.c node-agent/decide/host/host_clock.h \
	node-agent/decide/host/host_core.c node-agent/decide/host/host_core.h \
	node-agent/decide/host/host_core_private.h \
	node-agent/decide/host/host_devices.c \
	node-agent/decide/host/host_discs.c \
	node-agent/decide/host/host_disks.c \
	node-agent/decide/host/host_bandwidth.c \
	node-agent/decide/host/host_caches.c \
	node-agent/decide/host/host_migration.c \
	node-agent/decide/host/migration_budget.c node-agent/decide/host/migration_budget.h \
	node-agent/decide/host/migration_route.c node-agent/decide/host/migration_route.h \
	node-agent/decide/host/host_pool_full.c \
	node-agent/decide/host/host_postcopy.c \
	node-agent/decide/host/host_frames.c \
	node-agent/decide/host/host_hang.c \
	node-agent/decide/host/host_late_writes.c \
	node-agent/decide/host/host_limits.c \
	node-agent/decide/host/host_readiness.c \
	node-agent/decide/host/host_shutdown.c \
	node-agent/decide/host/host_start_order.c \
	node-agent/decide/host/host_table.c \
	node-agent/decide/host/host_vm.c \
	node-agent/decide/image/image_plan.c node-agent/decide/image/image_plan.h \
	node-agent/decide/import/import_plan.c node-agent/decide/import/import_plan.h \
	node-agent/decide/leader/controller.c node-agent/decide/leader/controller.h \
	node-agent/decide/leader/controller_affinity.c \
	node-agent/decide/leader/controller_assign.c \
	node-agent/decide/leader/controller_backups.c \
	node-agent/decide/leader/controller_bin.c \
	node-agent/decide/leader/controller_clock.c \
	node-agent/decide/leader/controller_death.c \
	node-agent/decide/leader/controller_disks.c \
	node-agent/decide/leader/controller_drain.c \
	node-agent/decide/leader/controller_duplicate.c \
	node-agent/decide/leader/controller_evacuate.c \
	node-agent/decide/leader/controller_grade.c \
	node-agent/decide/leader/controller_images.c \
	node-agent/decide/leader/controller_imports.c \
	node-agent/decide/leader/controller_level.c \
	node-agent/decide/leader/controller_manual_fence.c \
	node-agent/decide/leader/controller_pending.c \
	node-agent/decide/leader/controller_plan.c \
	node-agent/decide/leader/controller_power.c \
	node-agent/decide/leader/controller_private.h \
	node-agent/decide/leader/controller_remove.c \
	node-agent/decide/leader/controller_report.c \
	node-agent/decide/leader/controller_restart.c node-agent/decide/leader/controller_restart.h \
	node-agent/decide/leader/controller_return.c \
	node-agent/decide/leader/controller_selftest.c \
	node-agent/decide/leader/controller_stall.c \
	node-agent/decide/leader/controller_boot.c \
	node-agent/decide/leader/controller_tasks.c \
	node-agent/decide/leader/controller_updates.c \
	node-agent/decide/auth/acme_plan.c node-agent/decide/auth/acme_plan.h \
	node-agent/decide/monitor/alerts.c node-agent/decide/monitor/alerts.h \
	node-agent/decide/monitor/notify_plan.c node-agent/decide/monitor/notify_plan.h \
	node-agent/decide/monitor/quorum_outage.c node-agent/decide/monitor/quorum_outage.h \
	node-agent/decide/monitor/syslog_plan.c node-agent/decide/monitor/syslog_plan.h \
	node-agent/decide/monitor/uplink_watch.c node-agent/decide/monitor/uplink_watch.h \
	node-agent/decide/monitor/ups_watch.c node-agent/decide/monitor/ups_watch.h \
	node-agent/decide/network/reach_watch.c node-agent/decide/network/reach_watch.h \
	node-agent/power/upsc.c node-agent/power/upsc.h \
	node-agent/decide/standby/standby_jobs.c node-agent/decide/standby/standby_jobs.h \
	node-agent/decide/standby/standby_list_plan.c node-agent/decide/standby/standby_list_plan.h \
	node-agent/decide/standby/standby_plan.c node-agent/decide/standby/standby_plan.h \
	node-agent/decide/standby/standby_retention.c node-agent/decide/standby/standby_retention.h \
	node-agent/decide/storage/barrier_flush.c node-agent/decide/storage/barrier_flush.h \
	node-agent/decide/storage/trap_plan.c node-agent/decide/storage/trap_plan.h \
	node-agent/decide/storage/disk_loss.c node-agent/decide/storage/disk_loss.h \
	node-agent/decide/storage/disk_plan.c node-agent/decide/storage/disk_plan.h \
	node-agent/decide/storage/ipsec_plan.c node-agent/decide/storage/ipsec_plan.h \
	node-agent/decide/storage/pool_plan.c node-agent/decide/storage/pool_plan.h \
	node-agent/decide/storage/repair_plan.c node-agent/decide/storage/repair_plan.h \
	node-agent/decide/storage/move_transfer.c node-agent/decide/storage/move_transfer.h \
	node-agent/decide/storage/pool_move_plan.c node-agent/decide/storage/pool_move_plan.h \
	node-agent/decide/storage/resync_rate.c node-agent/decide/storage/resync_rate.h \
	node-agent/decide/storage/resync_share.c node-agent/decide/storage/resync_share.h \
	node-agent/decide/storage/shared_loss.c node-agent/decide/storage/shared_loss.h \
	node-agent/decide/storage/removal_plan.c node-agent/decide/storage/removal_plan.h \
	node-agent/decide/storage/shared_plan.c node-agent/decide/storage/shared_plan.h \
	node-agent/decide/storage/shared_watch.c node-agent/decide/storage/shared_watch.h \
	node-agent/decide/storage/snapshot_plan.c node-agent/decide/storage/snapshot_plan.h \
	node-agent/decide/storage/tracking_plan.c node-agent/decide/storage/tracking_plan.h \
	node-agent/decide/storage/snapshot_schedule.c node-agent/decide/storage/snapshot_schedule.h \
	node-agent/decide/storage/space_report.c node-agent/decide/storage/space_report.h \
	node-agent/decide/storage/target_needs.c node-agent/decide/storage/target_needs.h \
	node-agent/decide/update/drill_plan.c node-agent/decide/update/drill_plan.h \
	node-agent/decide/update/update_decision.h \
	node-agent/decide/update/update_plan.c node-agent/decide/update/update_plan.h \
	node-agent/decide/vm/usb_plan.c node-agent/decide/vm/usb_plan.h \
	node-agent/directory/directory_answer.c node-agent/directory/directory_answer.h \
	node-agent/directory/directory_plan.c node-agent/directory/directory_plan.h \
	node-agent/guests/agent_protocol.c node-agent/guests/agent_protocol.h \
	node-agent/guests/guest_agent.c node-agent/guests/guest_agent.h \
	node-agent/guests/guest_freeze.c node-agent/guests/guest_freeze.h \
	node-agent/guests/port_probe.c node-agent/guests/port_probe.h \
	node-agent/guests/selftest_guest.c node-agent/guests/selftest_guest.h \
	node-agent/health/bmc/health_bmc.c node-agent/health/bmc/health_bmc.h \
	node-agent/health/bmc/health_bmc_sensor.c node-agent/health/bmc/health_bmc_sensor.h \
	node-agent/health/bmc/health_ipmi.c node-agent/health/bmc/health_ipmi.h \
	node-agent/health/bmc/health_log.c node-agent/health/bmc/health_log.h \
	node-agent/health/bmc/health_redfish.c node-agent/health/bmc/health_redfish.h \
	node-agent/health/bmc/health_redfish_log.c node-agent/health/bmc/health_redfish_log.h \
	node-agent/health/bmc/health_redfish_part.c node-agent/health/bmc/health_redfish_part.h \
	node-agent/health/bmc/health_redfish_walk.c node-agent/health/bmc/health_redfish_walk.h \
	node-agent/health/bmc/health_roster.c node-agent/health/bmc/health_roster.h \
	node-agent/health/health_disks.c node-agent/health/health_disks.h \
	node-agent/health/health_files.c node-agent/health/health_files.h \
	node-agent/health/health_finding.c node-agent/health/health_finding.h \
	node-agent/health/health_judge.c node-agent/health/health_judge.h \
	node-agent/health/health_judge_disks.c node-agent/health/health_judge_disks.h \
	node-agent/health/health_judge_memory.c node-agent/health/health_judge_memory.h \
	node-agent/health/health_judge_sensors.c node-agent/health/health_judge_sensors.h \
	node-agent/health/health_kernel.c node-agent/health/health_kernel.h \
	node-agent/health/health_parts.c node-agent/health/health_parts.h \
	node-agent/health/health_probe.c node-agent/health/health_probe.h \
	node-agent/health/health_sensors.c node-agent/health/health_sensors.h \
	node-agent/health/health_smart.c node-agent/health/health_smart.h \
	node-agent/health/health_speed.c node-agent/health/health_speed.h \
	node-agent/health/health_uplink.c node-agent/health/health_uplink.h \
	node-agent/health/health_value.c node-agent/health/health_value.h \
	node-agent/history/audit_filter.c node-agent/history/audit_filter.h \
	node-agent/history/audit_tally.c node-agent/history/audit_tally.h \
	node-agent/history/event_page.c node-agent/history/event_page.h \
	node-agent/history/event_search.c node-agent/history/event_search.h \
	node-agent/history/event_store.c node-agent/history/event_store.h \
	node-agent/history/history_file.c node-agent/history/history_file.h \
	node-agent/history/history_round.c node-agent/history/history_round.h \
	node-agent/history/history_worker.c node-agent/history/history_worker.h \
	node-agent/history/metrics_file.c node-agent/history/metrics_file.h \
	node-agent/http/http_chunked.c node-agent/http/http_chunked.h \
	node-agent/http/http_head.c node-agent/http/http_head.h \
	node-agent/http/http_server.c node-agent/http/http_server.h \
	node-agent/http/port.c node-agent/http/port.h \
	node-agent/http/web_socket.c node-agent/http/web_socket.h \
	node-agent/images/image_probe.c node-agent/images/image_probe.h \
	node-agent/images/image_receive.c node-agent/images/image_receive.h \
	node-agent/images/image_store.c node-agent/images/image_store.h \
	node-agent/images/image_worker.c node-agent/images/image_worker.h \
	node-agent/images/unpack_command.c node-agent/images/unpack_command.h \
	node-agent/images/web_fetch.c node-agent/images/web_fetch.h \
	node-agent/links/echo.c node-agent/links/echo.h \
	node-agent/links/link_judge.c node-agent/links/link_judge.h \
	node-agent/links/link_meter.c node-agent/links/link_meter.h \
	node-agent/links/link_table.c node-agent/links/link_table.h \
	node-agent/metrics/diagnosis.c node-agent/metrics/diagnosis.h \
	node-agent/metrics/host_gauges.c node-agent/metrics/host_gauges.h \
	node-agent/metrics/metrics.c node-agent/metrics/metrics.h \
	node-agent/metrics/metrics_read.c node-agent/metrics/metrics_read.h \
	node-agent/metrics/metrics_year.c node-agent/metrics/metrics_year.h \
	node-agent/metrics/spare_devices.c node-agent/metrics/spare_devices.h \
	node-agent/metrics/vcpu_times.c node-agent/metrics/vcpu_times.h \
	node-agent/metrics/vm_gauges.c node-agent/metrics/vm_gauges.h \
	node-agent/migration/move_relay.c node-agent/migration/move_relay.h \
	node-agent/migration/move_sockets.c node-agent/migration/move_sockets.h \
	node-agent/migration/moves.c node-agent/migration/moves.h \
	node-agent/network/bridge_names.h \
	node-agent/network/icmp.c node-agent/network/icmp.h \
	node-agent/network/ifupdown_text.c node-agent/network/ifupdown_text.h \
	node-agent/network/make_bridge.c node-agent/network/make_bridge.h \
	node-agent/network/mtu_probe.c node-agent/network/mtu_probe.h \
	node-agent/network/networkd_text.c node-agent/network/networkd_text.h \
	node-agent/network/nic_names.c node-agent/network/nic_names.h \
	node-agent/network/nic_owner.c node-agent/network/nic_owner.h \
	node-agent/network/nic_state.c node-agent/network/nic_state.h \
	node-agent/network/nics.c node-agent/network/nics.h \
	node-agent/network/bridge_filter.c node-agent/network/bridge_filter.h \
	node-agent/network/pings.c node-agent/network/pings.h \
	node-agent/network/vlan_device.c node-agent/network/vlan_device.h \
	node-agent/network/network_probe.c node-agent/network/network_probe.h \
	node-agent/notify/full_name.c node-agent/notify/full_name.h \
	node-agent/notify/notify_send.c node-agent/notify/notify_send.h \
	node-agent/notify/syslog_line.c node-agent/notify/syslog_line.h \
	node-agent/notify/syslog_send.c node-agent/notify/syslog_send.h \
	node-agent/notify/webhook_body.c node-agent/notify/webhook_body.h \
	node-agent/peers/address_book.c node-agent/peers/address_book.h \
	node-agent/peers/beacon.c node-agent/peers/beacon.h \
	node-agent/peers/detour.c node-agent/peers/detour.h \
	node-agent/peers/dial.c node-agent/peers/dial.h \
	node-agent/peers/join.h \
	node-agent/peers/join_client.c \
	node-agent/peers/join_server.c \
	node-agent/peers/join_token.c node-agent/peers/join_token.h \
	node-agent/peers/paths.c node-agent/peers/paths.h \
	node-agent/peers/peer_channel.c node-agent/peers/peer_channel.h \
	node-agent/peers/peers.c node-agent/peers/peers.h \
	node-agent/peers/peers_link.c \
	node-agent/peers/peers_listener.c \
	node-agent/peers/peers_private.h \
	node-agent/peers/peers_slots.c node-agent/peers/peers_slots.h \
	node-agent/peers/propose.c node-agent/peers/propose.h \
	node-agent/peers/raft_transport.c node-agent/peers/raft_transport.h \
	node-agent/peers/tls/ktls.c node-agent/peers/tls/ktls.h \
	node-agent/peers/tls/own_certificate.c node-agent/peers/tls/own_certificate.h \
	node-agent/peers/tls/pki.c node-agent/peers/tls/pki.h \
	node-agent/peers/tls/tls_context.c node-agent/peers/tls/tls_context.h \
	node-agent/peers/tls/tls_context_private.h \
	node-agent/peers/tls/tls_open.c \
	node-agent/peers/tls/tls_secrets.c node-agent/peers/tls/tls_secrets.h \
	node-agent/peers/tls/tls_stream.c node-agent/peers/tls/tls_stream.h \
	node-agent/peers/tls/tls_stream_private.h \
	node-agent/peers/tls/tls_workers.c node-agent/peers/tls/tls_workers.h \
	node-agent/power/fence_agent.c node-agent/power/fence_agent.h \
	node-agent/power/fence_runner.c node-agent/power/fence_runner.h \
	node-agent/proxy/proxy.c node-agent/proxy/proxy.h \
	node-agent/proxy/proxy_config.c node-agent/proxy/proxy_config.h \
	node-agent/report/report.c node-agent/report/report.h \
	node-agent/logs/log_failover.c node-agent/logs/log_failover.h \
	node-agent/logs/log_lines.c node-agent/logs/log_lines.h \
	node-agent/logs/log_entry.c node-agent/logs/log_entry.h \
	node-agent/logs/log_file.c node-agent/logs/log_file.h \
	node-agent/logs/log_text.c node-agent/logs/log_text.h \
	node-agent/status/availability.c node-agent/status/availability.h \
	node-agent/status/census.c node-agent/status/census.h \
	node-agent/status/drain_obstacle.c node-agent/status/drain_obstacle.h \
	node-agent/status/drain_preview.c node-agent/status/drain_preview.h \
	node-agent/status/host_incidents.c node-agent/status/host_incidents.h \
	node-agent/status/power_incident.c node-agent/status/power_incident.h \
	node-agent/status/incident.c node-agent/status/incident.h \
	node-agent/status/lost_status.c node-agent/status/lost_status.h \
	node-agent/status/migration_progress.c node-agent/status/migration_progress.h \
	node-agent/status/protection.c node-agent/status/protection.h \
	node-agent/status/status.c node-agent/status/status.h \
	node-agent/status/status_view.c node-agent/status/status_view.h \
	node-agent/status/task_record_status.c node-agent/status/task_record_status.h \
	node-agent/status/task_status.c node-agent/status/task_status.h node-agent/status/task_status_types.h \
	node-agent/status/tasks.c node-agent/status/tasks.h \
	node-agent/storage/detach_evidence.c node-agent/storage/detach_evidence.h \
	node-agent/storage/disk_engine.c node-agent/storage/disk_engine.h \
	node-agent/storage/disk_job.c node-agent/storage/disk_job.h \
	node-agent/storage/ipsec_xfrm.c node-agent/storage/ipsec_xfrm.h \
	node-agent/usb/usb_list.c node-agent/usb/usb_list.h \
	node-agent/usb/usb_pipe.c node-agent/usb/usb_pipe.h \
	node-agent/usb/usb_server.c node-agent/usb/usb_server.h \
	node-agent/vmms/cloud_seed.c node-agent/vmms/cloud_seed.h \
	node-agent/vmms/cache_hold.c node-agent/vmms/cache_hold.h \
	node-agent/vmms/cloud_network.c node-agent/vmms/cloud_network.h \
	node-agent/vmms/frame_link.c node-agent/vmms/frame_link.h \
	node-agent/vmms/port_guard.c node-agent/vmms/port_guard.h \
	node-agent/vmms/container_launch.c node-agent/vmms/container_launch.h \
	node-agent/vmms/tap.c node-agent/vmms/tap.h \
	node-agent/vmms/vlan.c node-agent/vmms/vlan.h \
	node-agent/vmms/vmm_cgroup.c node-agent/vmms/vmm_cgroup.h \
	node-agent/vmms/vmm_client.c node-agent/vmms/vmm_client.h \
	node-agent/vmms/late_frames.c node-agent/vmms/late_frames.h \
	node-agent/vmms/old_weight.c node-agent/vmms/old_weight.h \
	node-agent/vmms/vmm_command.c node-agent/vmms/vmm_command.h \
	node-agent/vmms/vmm_folder.c node-agent/vmms/vmm_folder.h \
	node-agent/vmms/vmm_process.c node-agent/vmms/vmm_process.h \
	node-agent/vmms/vmm_processor.c node-agent/vmms/vmm_processor.h \
	node-agent/vmms/vmm_supervisor.c node-agent/vmms/vmm_supervisor.h \
	node-agent/vmms/vmm_supervisor_guest.c \
	node-agent/vmms/vmm_supervisor_internal.h \
	node-agent/vmms/vmm_supervisor_launch.c \
	node-agent/vmms/vmm_supervisor_plug.c \
	node-agent/vmms/vmm_supervisor_ports.c \
	node-agent/vmms/vmm_supervisor_vmm.c \
	node-agent/vmms/windows_answers.c node-agent/vmms/windows_answers.h \
	node-agent/watchdog/keeper.c node-agent/watchdog/keeper.h \
	node-agent/watchdog/keeper_client.c \
	node-agent/watchdog/keeper_round.c node-agent/watchdog/keeper_round.h

sbin_PROGRAMS += droverd
droverd_SOURCES = node-agent/main.c
droverd_CFLAGS = $(AM_CFLAGS) $(UV_CFLAGS)
droverd_LDADD = node-agent/libagent.a storage/libstorage.a consensus/libconsensus.a fencing/libfencing.a \
	proto/libproto.a base/libbase.a $(JANSSON_LIBS) $(FYAML_LIBS) $(RAFT_LIBS) $(UV_LIBS) \
	$(OPENSSL_LIBS) $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(MNL_LIBS) -lcrypt

# Prints the rows of routes and options. `make openapi` writes docs/openapi.yaml by them; a test fails if that was forgotten.
noinst_PROGRAMS += node-agent/api/core/describe-api
node_agent_api_core_describe_api_SOURCES = node-agent/api/core/describe_api.c
node_agent_api_core_describe_api_CFLAGS = $(droverd_CFLAGS)
node_agent_api_core_describe_api_LDADD = $(droverd_LDADD)
.PHONY: openapi
openapi: node-agent/api/core/describe-api$(EXEEXT)
	$(srcdir)/node-agent/api/core/openapi node-agent/api/core/describe-api$(EXEEXT) $(srcdir)/docs/openapi.yaml
	$(srcdir)/docs/make-api-fields $(srcdir)/docs/openapi.yaml > api-fields.md && mv api-fields.md $(srcdir)/docs/reference/api-fields.md
	$(srcdir)/docs/make-api-errors
