# SPDX-License-Identifier: Apache-2.0
noinst_LIBRARIES += consensus/libconsensus.a
consensus_libconsensus_a_SOURCES = \
	consensus/commands/apply_result.c \
	consensus/commands/cluster_state_apply.c consensus/commands/cluster_state_apply.h \
	consensus/commands/cluster_state_load.c consensus/commands/cluster_state_load.h \
	consensus/commands/cluster_state_valid.c consensus/commands/cluster_state_valid.h \
	consensus/commands/command.c consensus/commands/command.h \
	consensus/commands/command_table.h \
	consensus/commands/auth/apply_audit.c consensus/commands/auth/apply_audit.h \
	consensus/commands/auth/apply_directory.c consensus/commands/auth/apply_directory.h \
	consensus/commands/auth/apply_role_binding.c \
	consensus/commands/auth/apply_secrets.c consensus/commands/auth/apply_secrets.h \
	consensus/commands/auth/apply_users.c consensus/commands/auth/apply_users.h \
	consensus/commands/backup/apply_backup.c consensus/commands/backup/apply_backup.h \
	consensus/commands/backup/apply_backup_lost.c consensus/commands/backup/apply_backup_lost.h \
	consensus/commands/backup/apply_backup_policy.c consensus/commands/backup/apply_backup_policy.h \
	consensus/commands/backup/apply_backup_search.c consensus/commands/backup/apply_backup_search.h \
	consensus/commands/backup/apply_backup_verify.c \
	consensus/commands/backup/apply_offsite.c consensus/commands/backup/apply_offsite.h \
	consensus/commands/cluster/apply_balance.c consensus/commands/cluster/apply_balance.h \
	consensus/commands/cluster/apply_join.c \
	consensus/commands/cluster/apply_request.c consensus/commands/cluster/apply_request.h \
	consensus/commands/cluster/apply_selftest.c consensus/commands/cluster/apply_selftest.h \
	consensus/commands/cluster/apply_setting.c \
	consensus/commands/cluster/selftest_checks.c consensus/commands/cluster/selftest_checks.h \
	consensus/commands/host/apply_drain.c consensus/commands/host/apply_drain.h \
	consensus/commands/host/apply_host.c consensus/commands/host/apply_host.h \
	consensus/commands/host/apply_host_paths.c \
	consensus/commands/host/apply_leave.c consensus/commands/host/apply_leave.h \
	consensus/commands/host/apply_loss.c consensus/commands/host/apply_loss.h \
	consensus/commands/host/apply_power.c consensus/commands/host/apply_power.h \
	consensus/commands/host/apply_usb.c consensus/commands/host/apply_usb.h \
	consensus/commands/host/host_check.c consensus/commands/host/host_check.h \
	consensus/commands/image/apply_image.c consensus/commands/image/apply_image.h \
	consensus/commands/import/apply_import.c consensus/commands/import/apply_import.h \
	consensus/commands/migration/apply_migration.c consensus/commands/migration/apply_migration.h \
	consensus/commands/migration/apply_migration_end.c \
	consensus/commands/migration/apply_migration_pending.c consensus/commands/migration/apply_migration_pending.h \
	consensus/commands/migration/apply_migration_tries.c consensus/commands/migration/apply_migration_tries.h \
	consensus/commands/migration/apply_postcopy.c consensus/commands/migration/apply_postcopy.h \
	consensus/commands/migration/passed_figures.h \
	consensus/commands/monitor/apply_event.c \
	consensus/commands/monitor/apply_grade.c consensus/commands/monitor/apply_grade.h \
	consensus/commands/monitor/apply_health.c \
	consensus/commands/monitor/apply_notify.c \
	consensus/commands/monitor/apply_inventory.c \
	consensus/commands/monitor/apply_quorum.c \
	consensus/commands/monitor/apply_uplinks.c \
	consensus/commands/monitor/apply_ups.c consensus/commands/monitor/apply_ups.h \
	consensus/commands/network/apply_network.c \
	consensus/commands/pool/apply_pool.c \
	consensus/commands/standby/apply_site.c consensus/commands/standby/apply_site.h \
	consensus/commands/standby/apply_standby.c \
	consensus/commands/standby/apply_standby_report.c \
	consensus/commands/standby/apply_standby_start.c consensus/commands/standby/apply_standby_start.h \
	consensus/commands/standby/recovery_point.c consensus/commands/standby/recovery_point.h \
	consensus/commands/standby/recovery_point_lost.c consensus/commands/standby/recovery_point_lost.h \
	consensus/commands/step/step.c consensus/commands/step/step.h \
	consensus/commands/step/step_backup.c consensus/commands/step/step_backup.h \
	consensus/commands/step/step_bin.c consensus/commands/step/step_bin.h \
	consensus/commands/step/step_pool.c consensus/commands/step/step_pool.h \
	consensus/commands/step/step_disk.c consensus/commands/step/step_disk.h \
	consensus/commands/step/step_event.c \
	consensus/commands/step/step_import.c consensus/commands/step/step_import.h \
	consensus/commands/step/step_reason.c consensus/commands/step/step_reason.h \
	consensus/commands/step/step_request.c \
	consensus/commands/step/step_secrets.c \
	consensus/commands/step/step_setting.c \
	consensus/commands/step/step_standby.c consensus/commands/step/step_standby.h \
	consensus/commands/step/step_task.c consensus/commands/step/step_task.h \
	consensus/commands/step/step_task_record.c consensus/commands/step/step_task_record.h consensus/commands/step/step_tasks.h \
	consensus/commands/storage/apply_bin.c consensus/commands/storage/apply_bin.h \
	consensus/commands/storage/apply_bin_evict.c consensus/commands/storage/apply_bin_evict.h \
	consensus/commands/storage/apply_bin_restore.c \
	consensus/commands/storage/apply_disk.c consensus/commands/storage/apply_disk.h \
	consensus/commands/storage/apply_disk_plug.c consensus/commands/storage/apply_disk_plug.h \
	consensus/commands/storage/apply_disk_report.c \
	consensus/commands/storage/apply_disk_task.c consensus/commands/storage/apply_disk_task.h \
	consensus/commands/storage/apply_disk_verify.c \
	consensus/commands/storage/apply_disk_vm.c consensus/commands/storage/apply_disk_vm.h \
	consensus/commands/storage/apply_encryption.c \
	consensus/commands/storage/apply_lost_blocks.c \
	consensus/commands/storage/lost_record.c consensus/commands/storage/lost_record.h \
	consensus/commands/storage/apply_replica_move.c consensus/commands/storage/apply_replica_move.h \
	consensus/commands/storage/apply_snapshot.c consensus/commands/storage/apply_snapshot.h \
	consensus/commands/storage/disk_check.c consensus/commands/storage/disk_check.h \
	consensus/commands/storage/disk_container.c consensus/commands/storage/disk_container.h \
	consensus/commands/storage/disk_valid.c consensus/commands/storage/disk_valid.h \
	consensus/commands/storage/move_source.c consensus/commands/storage/move_source.h \
	consensus/commands/pool/apply_grant.c consensus/commands/pool/apply_grant.h \
	consensus/commands/pool/apply_pool_move.c consensus/commands/pool/apply_pool_move.h \
	consensus/commands/pool/apply_pool_move_begin.c \
	consensus/commands/pool/apply_pool_report.c \
	consensus/commands/pool/pool_move_swap.c consensus/commands/pool/pool_move_swap.h \
	consensus/commands/task/apply_batch.c consensus/commands/task/apply_batch.h \
	consensus/commands/task/apply_recovery.c consensus/commands/task/apply_recovery.h \
	consensus/commands/task/apply_standby_list.c consensus/commands/task/apply_standby_list.h \
	consensus/commands/task/apply_shutdown.c consensus/commands/task/apply_shutdown.h \
	consensus/commands/task/apply_task.c consensus/commands/task/apply_task.h \
	consensus/commands/task/apply_vm_shutdown.c consensus/commands/task/apply_vm_shutdown.h \
	consensus/commands/task/task_conflicts.c consensus/commands/task/task_conflicts.h \
	consensus/commands/update/apply_drill.c consensus/commands/update/apply_drill.h \
	consensus/commands/update/apply_host_updates.c \
	consensus/commands/update/apply_update.c consensus/commands/update/apply_update.h \
	consensus/commands/vm/apply_home.c consensus/commands/vm/apply_home.h \
	consensus/commands/vm/apply_host_vm.c \
	consensus/commands/vm/apply_vm.c consensus/commands/vm/apply_vm.h \
	consensus/commands/vm/apply_vm_clock.c consensus/commands/vm/apply_vm_clock.h \
	consensus/commands/vm/apply_vm_defaults.c consensus/commands/vm/apply_vm_defaults.h \
	consensus/commands/vm/apply_vm_device.c consensus/commands/vm/apply_vm_device.h \
	consensus/commands/vm/apply_vm_disks.c consensus/commands/vm/apply_vm_disks.h \
	consensus/commands/vm/apply_vm_failure.c consensus/commands/vm/apply_vm_failure.h \
	consensus/commands/vm/apply_vm_rename.c consensus/commands/vm/apply_vm_rename.h \
	consensus/commands/vm/apply_vm_hold.c consensus/commands/vm/apply_vm_hold.h \
	consensus/commands/vm/restart_task.c consensus/commands/vm/restart_task.h \
	consensus/commands/vm/apply_vm_restart.c consensus/commands/vm/apply_vm_restart.h \
	consensus/commands/vm/apply_vm_rollback.c consensus/commands/vm/apply_vm_rollback.h \
	consensus/commands/vm/vm_affinity.c consensus/commands/vm/vm_affinity.h \
	consensus/commands/vm/vm_changed.c consensus/commands/vm/vm_changed.h \
	consensus/commands/vm/vm_container.c consensus/commands/vm/vm_container.h \
	consensus/commands/vm/vm_copy.c consensus/commands/vm/vm_copy.h \
	consensus/commands/vm/vm_description.c consensus/commands/vm/vm_description.h \
	consensus/commands/vm/vm_gate.c consensus/commands/vm/vm_gate.h \
	consensus/commands/vm/vm_hardware.c consensus/commands/vm/vm_hardware.h \
	consensus/commands/vm/vm_live.c consensus/commands/vm/vm_live.h \
	consensus/placement/admission.c consensus/placement/admission.h \
	consensus/placement/affinity.c consensus/placement/affinity.h \
	consensus/placement/placement_plan.c consensus/placement/placement_plan.h \
	consensus/placement/placement_target.c consensus/placement/placement_target.h \
	consensus/placement/planner.c consensus/placement/planner.h \
	consensus/events/event.c consensus/events/event.h \
	consensus/events/event_arguments.c consensus/events/event_arguments.h \
	consensus/events/event_catalog.h \
	consensus/events/event_template.c consensus/events/event_template.h \
	consensus/events/legacy_event.c consensus/events/legacy_event.h \
	consensus/events/legacy_parse.c consensus/events/legacy_parse.h \
	consensus/events/legacy_problem.c consensus/events/legacy_problem.h \
	consensus/events/legacy_reason.c consensus/events/legacy_reason.h \
	consensus/events/legacy_record.c consensus/events/legacy_record.h \
	consensus/events/legacy_refusal.h \
	consensus/events/legacy_template.c consensus/events/legacy_template.h \
	consensus/events/problem.h \
	consensus/events/reason.c consensus/events/reason.h consensus/events/reason_catalog.h \
	consensus/events/refusal.c consensus/events/refusal.h consensus/events/refusal_catalog.h \
	consensus/placement/balance.c consensus/placement/balance.h \
	consensus/placement/memory_budget.c consensus/placement/memory_budget.h \
	consensus/placement/relief.c consensus/placement/relief.h \
	consensus/placement/replicas/replica_move_check.c consensus/placement/replicas/replica_move_check.h \
	consensus/placement/replicas/replica_change.c consensus/placement/replicas/replica_change.h \
	consensus/placement/replicas/kept_replica.c consensus/placement/replicas/kept_replica.h \
	consensus/placement/replicas/replica_space.c consensus/placement/replicas/replica_space.h \
	consensus/placement/disk_capacity.c consensus/placement/disk_capacity.h \
	consensus/placement/drain_progress.c consensus/placement/drain_progress.h \
	consensus/placement/failover.c consensus/placement/failover.h \
	consensus/placement/ha.c consensus/placement/ha.h \
	consensus/placement/placement.c consensus/placement/placement.h \
	consensus/placement/placement_backup.c \
	consensus/placement/placement_health.c consensus/placement/placement_health.h \
	consensus/placement/placement_import.c consensus/placement/placement_import.h \
	consensus/placement/placement_loss.c consensus/placement/placement_loss.h \
	consensus/placement/placement_map.h \
	consensus/placement/placement_processor.c consensus/placement/placement_processor.h \
	consensus/placement/replicas/placement_replicas.c consensus/placement/replicas/placement_replicas.h \
	consensus/placement/placement_rules.c \
	consensus/placement/preflight.c consensus/placement/preflight.h \
	consensus/placement/restore/restore_pool.c consensus/placement/restore/restore_pool.h \
	consensus/placement/restore/restore_order.c consensus/placement/restore/restore_order.h \
	consensus/placement/restore/restore_plan.c consensus/placement/restore/restore_plan.h \
	consensus/raft/raft_connect.c \
	consensus/raft/raft_entry.c \
	consensus/raft/raft_folder.c consensus/raft/raft_folder.h \
	consensus/raft/raft_fsm.c \
	consensus/raft/raft_guard.c \
	consensus/raft/raft_known.c \
	consensus/raft/raft_members.c \
	consensus/raft/raft_node.c consensus/raft/raft_node.h \
	consensus/raft/raft_private.h \
	consensus/raft/raft_request.c \
	consensus/raft/raft_segment.c consensus/raft/raft_segment.h \
	consensus/raft/raft_snapshot.c \
	consensus/raft/raft_status.c \
	consensus/raft/raft_vote.c consensus/raft/raft_vote.h \
	consensus/raft/raft_voters.c consensus/raft/raft_voters.h \
	consensus/raft/state_restore.c consensus/raft/state_restore.h \
	consensus/spec/image_name.c consensus/spec/image_name.h \
	consensus/spec/text.c consensus/spec/text.h \
	consensus/spec/vm_cloud.c \
	consensus/spec/vm_static_ip.c consensus/spec/vm_static_ip.h \
	consensus/spec/vm_revision.c consensus/spec/vm_revision.h \
	consensus/spec/vm_firmware.h \
	consensus/spec/vm_spec.c consensus/spec/vm_spec.h \
	consensus/spec/vm_spec_affinity.c \
	consensus/spec/vm_spec_container.c consensus/spec/vm_spec_container.h \
	consensus/spec/vm_spec_hardware.c consensus/spec/vm_spec_hardware.h \
	consensus/spec/vm_spec_labels.c \
	consensus/spec/vm_spec_options.c \
	consensus/spec/vm_spec_usb.c consensus/spec/vm_spec_usb.h \
	consensus/state/cluster_state.c consensus/state/cluster_state.h \
	consensus/state/cluster_state_private.h \
	consensus/state/record.c consensus/state/record.h \
	consensus/state/record_level.c consensus/state/record_level.h \
	consensus/state/request.c consensus/state/request.h \
	consensus/state/state_index.c consensus/state/state_index.h \
	consensus/state/auth/access_audit.c consensus/state/auth/access_audit.h \
	consensus/state/auth/directory.c consensus/state/auth/directory.h \
	consensus/state/auth/role_binding.c consensus/state/auth/role_binding.h \
	consensus/state/auth/secrets.c consensus/state/auth/secrets.h \
	consensus/state/auth/token_expiry.h \
	consensus/state/auth/users.c consensus/state/auth/users.h \
	consensus/state/backup/backup.c consensus/state/backup/backup.h \
	consensus/state/backup/backup_events.c consensus/state/backup/backup_events.h \
	consensus/state/backup/backup_excluded.c consensus/state/backup/backup_excluded.h \
	consensus/state/backup/backup_lost.c consensus/state/backup/backup_lost.h \
	consensus/state/backup/backup_policy.c consensus/state/backup/backup_policy.h \
	consensus/state/backup/offsite.c consensus/state/backup/offsite.h \
	consensus/state/cluster/selftest.c consensus/state/cluster/selftest.h \
	consensus/state/image/image.c consensus/state/image/image.h \
	consensus/state/import/import.c consensus/state/import/import.h \
	consensus/state/import/import_devices.c consensus/state/import/import_devices.h \
	consensus/state/monitor/certificate_events.c consensus/state/monitor/certificate_events.h \
	consensus/state/monitor/clock_events.c consensus/state/monitor/clock_events.h \
	consensus/state/monitor/health.c consensus/state/monitor/health.h \
	consensus/state/monitor/bridges.c consensus/state/monitor/bridges.h \
	consensus/state/monitor/host_files.c consensus/state/monitor/host_files.h \
	consensus/state/monitor/host_grade.c consensus/state/monitor/host_grade.h \
	consensus/state/monitor/host_networks.c consensus/state/monitor/host_networks.h \
	consensus/state/monitor/host_paths.c consensus/state/monitor/host_paths.h \
	consensus/state/monitor/mtu_events.c consensus/state/monitor/mtu_events.h \
	consensus/state/monitor/notify_events.c consensus/state/monitor/notify_events.h \
	consensus/state/monitor/silence_events.c consensus/state/monitor/silence_events.h \
	consensus/state/monitor/uplinks.c consensus/state/monitor/uplinks.h \
	consensus/state/monitor/ups.c consensus/state/monitor/ups.h \
	consensus/state/network/network.c consensus/state/network/network.h \
	consensus/state/network/network_reach.c consensus/state/network/network_reach.h \
	consensus/state/pool/pool.c consensus/state/pool/pool.h \
	consensus/state/pool/pool_check.c consensus/state/pool/pool_check.h \
	consensus/state/pool/pool_condition.c consensus/state/pool/pool_condition.h \
	consensus/state/pool/pool_snapshot.c consensus/state/pool/pool_snapshot.h \
	consensus/state/pool/pool_usage.c consensus/state/pool/pool_usage.h \
	consensus/state/pool/shared.c consensus/state/pool/shared.h \
	consensus/state/pool/pool_move.c consensus/state/pool/pool_move.h \
	consensus/state/standby/standby.c consensus/state/standby/standby.h \
	consensus/state/standby/standby_pool.c consensus/state/standby/standby_pool.h \
	consensus/state/standby/standby_spec.c consensus/state/standby/standby_spec.h \
	consensus/state/standby/standby_start.c consensus/state/standby/standby_start.h \
	consensus/state/standby/standby_status.c consensus/state/standby/standby_status.h \
	consensus/state/storage/bin.c consensus/state/storage/bin.h \
	consensus/state/storage/encryption.c consensus/state/storage/encryption.h \
	consensus/state/storage/disk.c consensus/state/storage/disk.h \
	consensus/state/storage/disk_copy.c consensus/state/storage/disk_copy.h \
	consensus/state/storage/disk_health.c consensus/state/storage/disk_health.h \
	consensus/state/storage/disk_location.c consensus/state/storage/disk_location.h \
	consensus/state/storage/lost_blocks.c consensus/state/storage/lost_blocks.h \
	consensus/state/storage/move_progress.h \
	consensus/state/storage/replica_discard.c consensus/state/storage/replica_discard.h \
	consensus/state/storage/replica_move.c consensus/state/storage/replica_move.h \
	consensus/state/storage/replica_detach.c consensus/state/storage/replica_detach.h \
	consensus/state/storage/replica_takeover.c consensus/state/storage/replica_takeover.h \
	consensus/state/storage/snapshot.c consensus/state/storage/snapshot.h \
	consensus/state/storage/write_cache.c consensus/state/storage/write_cache.h \
	consensus/state/task/estimate.h \
	consensus/state/task/shutdown.c consensus/state/task/shutdown.h \
	consensus/state/task/task_record.c consensus/state/task/task_record.h \
	consensus/state/update/level_wait.c consensus/state/update/level_wait.h \
	consensus/state/update/update.c consensus/state/update/update.h \
	consensus/state/vm/device_checks.c consensus/state/vm/device_checks.h \
	consensus/state/vm/guest_clock.c consensus/state/vm/guest_clock.h \
	consensus/state/vm/migration_defaults.c consensus/state/vm/migration_defaults.h \
	consensus/state/vm/migration_rdma.c consensus/state/vm/migration_rdma.h \
	consensus/state/vm/migration_tries.c consensus/state/vm/migration_tries.h \
	consensus/state/vm/spec_access.c consensus/state/vm/spec_access.h \
	consensus/state/vm/stop_timeout.c consensus/state/vm/stop_timeout.h \
	consensus/state/vm/vm_hold.c consensus/state/vm/vm_hold.h \
	consensus/state/vm/vm_limits.c consensus/state/vm/vm_limits.h \
	consensus/state/vm/named_hosts.c consensus/state/vm/named_hosts.h \
	consensus/state/vm/spec_conflicts.c consensus/state/vm/spec_conflicts.h \
	consensus/state/vm/ip_conflicts.c consensus/state/vm/ip_conflicts.h \
	consensus/state/vm/late_writes.c consensus/state/vm/late_writes.h \
	consensus/state/vm/usb_identity.c consensus/state/vm/usb_identity.h \
	consensus/state/vm/virtio_win.c consensus/state/vm/virtio_win.h \
	consensus/state/vm/vm_answer_disc.c consensus/state/vm/vm_answer_disc.h
consensus_libconsensus_a_CFLAGS = $(AM_CFLAGS) $(PROTOBUF_C_CFLAGS) $(RAFT_CFLAGS) $(UV_CFLAGS)
