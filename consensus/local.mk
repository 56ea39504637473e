# SPDX-License-Identifier: Apache-2.0
noinst_LIBRARIES += consensus/libconsensus.a
consensus_libconsensus_a_SOURCES = \
	consensus/spec/image_name.c consensus/spec/image_name.h \
	consensus/spec/text.c consensus/spec/text.h \
	consensus/spec/vm_cloud.c \
	consensus/spec/vm_revision.c consensus/spec/vm_revision.h \
	consensus/spec/vm_spec.c consensus/spec/vm_spec.h \
	consensus/spec/vm_spec_options.c \
	consensus/spec/vm_spec_place.c \
	consensus/spec/vm_spec_words.c \
	consensus/state/backup.c consensus/state/backup.h \
	consensus/state/bin.c consensus/state/bin.h \
	consensus/state/cluster_state.c consensus/state/cluster_state.h \
	consensus/state/cluster_state_private.h \
	consensus/state/disk.c consensus/state/disk.h \
	consensus/state/vm_answers.c consensus/state/vm_answers.h \
	consensus/state/guest_clock.c consensus/state/guest_clock.h \
	consensus/state/image.c consensus/state/image.h \
	consensus/state/looks.c consensus/state/looks.h \
	consensus/state/backup_told.c consensus/state/backup_told.h consensus/state/notify_told.c consensus/state/notify_told.h consensus/state/packets_told.c consensus/state/packets_told.h \
	consensus/spec/vm_spec_usb.c consensus/spec/vm_spec_usb.h \
	consensus/state/host_paths.c consensus/state/host_paths.h \
	consensus/state/directory.c consensus/state/directory.h \
	consensus/state/clock_told.c consensus/state/clock_told.h \
	consensus/state/people.c consensus/state/people.h \
	consensus/state/right.c consensus/state/right.h \
	consensus/state/record.c consensus/state/record.h \
	consensus/state/copy.c consensus/state/copy.h \
	consensus/state/request.c consensus/state/request.h \
	consensus/state/secrets.c consensus/state/secrets.h \
	consensus/state/snapshot.c consensus/state/snapshot.h \
	consensus/state/spec_conflicts.c consensus/state/spec_conflicts.h \
	consensus/state/state_index.c consensus/state/state_index.h \
	consensus/placement/restore_plan.c consensus/placement/restore_plan.h consensus/placement/disk_room.c consensus/placement/disk_room.h \
	consensus/placement/balance.c consensus/placement/balance.h \
	consensus/placement/ha.c consensus/placement/ha.h \
	consensus/placement/placement.c consensus/placement/placement.h \
	consensus/placement/placement_backup.c \
	consensus/placement/placement_loss.c consensus/placement/placement_loss.h \
	consensus/placement/placement_map.h \
	consensus/placement/placement_processor.c consensus/placement/placement_processor.h \
	consensus/placement/placement_rules.c \
	consensus/commands/apply_backup.c consensus/commands/apply_backup.h \
	consensus/commands/apply_backup_prove.c \
	consensus/commands/apply_backup_search.c consensus/commands/apply_backup_search.h \
	consensus/commands/apply_bin.c consensus/commands/apply_bin.h \
	consensus/commands/apply_bin_back.c \
	consensus/commands/apply_bin_room.c consensus/commands/apply_bin_room.h \
	consensus/commands/apply_copy.c consensus/commands/apply_copy.h \
	consensus/commands/apply_disk.c consensus/commands/apply_disk.h \
	consensus/commands/apply_disk_plug.c consensus/commands/apply_disk_plug.h \
	consensus/commands/apply_disk_task.c consensus/commands/apply_disk_task.h \
	consensus/commands/apply_disk_verify.c \
	consensus/commands/apply_disk_vm.c consensus/commands/apply_disk_vm.h \
	consensus/commands/apply_disk_word.c \
	consensus/commands/apply_event.c \
	consensus/commands/apply_home.c consensus/commands/apply_home.h \
	consensus/commands/apply_host.c consensus/commands/apply_host.h \
	consensus/commands/apply_host_vm.c \
	consensus/commands/apply_host_paths.c \
	consensus/commands/apply_usb.c consensus/commands/apply_usb.h \
	consensus/commands/apply_health.c consensus/state/health.c consensus/state/health.h \
	consensus/commands/apply_image.c consensus/commands/apply_image.h \
	consensus/commands/apply_import.c consensus/commands/apply_import.h \
	consensus/commands/step_import.c consensus/commands/step_import.h \
	consensus/state/import.c consensus/state/import.h \
	consensus/state/standby.c consensus/state/standby.h consensus/state/standby_news.c consensus/state/standby_news.h \
	consensus/state/standby_machine.c consensus/state/standby_machine.h consensus/state/standby_start.c consensus/state/standby_start.h \
	consensus/commands/step_standby.c consensus/commands/step_standby.h consensus/commands/apply_site.c consensus/commands/apply_site.h \
	consensus/commands/apply_standby.c consensus/commands/apply_standby_word.c \
	consensus/commands/apply_standby_start.c consensus/commands/apply_standby_start.h \
	consensus/commands/apply_balance.c consensus/commands/apply_balance.h \
	consensus/commands/apply_update.c consensus/commands/apply_update.h \
	consensus/commands/apply_drill.c consensus/commands/apply_drill.h \
	consensus/commands/apply_selftest.c consensus/commands/apply_selftest.h consensus/commands/selftest_checks.c \
	consensus/commands/selftest_checks.h consensus/state/selftest.c consensus/state/selftest.h \
	consensus/state/usb_known.c consensus/state/usb_known.h consensus/state/update.c consensus/state/update.h consensus/state/level_wait.c consensus/state/level_wait.h \
	consensus/commands/apply_join.c \
	consensus/commands/apply_leave.c consensus/commands/apply_leave.h \
	consensus/commands/apply_loss.c consensus/commands/apply_loss.h \
	consensus/commands/apply_migration.c consensus/commands/apply_migration.h \
	consensus/commands/apply_migration_end.c \
	consensus/commands/apply_directory.c consensus/commands/apply_directory.h \
	consensus/commands/apply_notify.c \
	consensus/commands/apply_people.c consensus/commands/apply_people.h \
	consensus/commands/apply_right.c \
	consensus/commands/apply_postcopy.c consensus/commands/apply_postcopy.h \
	consensus/commands/apply_power.c consensus/commands/apply_power.h \
	consensus/commands/apply_request.c consensus/commands/apply_request.h \
	consensus/commands/apply_secrets.c consensus/commands/apply_secrets.h \
	consensus/commands/apply_setting.c consensus/commands/apply_setting.h \
	consensus/commands/apply_snapshot.c consensus/commands/apply_snapshot.h \
	consensus/commands/apply_vm.c consensus/commands/apply_vm.h \
	consensus/commands/apply_vm_clock.c consensus/commands/apply_vm_clock.h \
	consensus/commands/apply_vm_disks.c consensus/commands/apply_vm_disks.h \
	consensus/commands/apply_vm_failure.c consensus/commands/apply_vm_failure.h \
	consensus/commands/apply_vm_fill.c consensus/commands/apply_vm_fill.h \
	consensus/commands/vm_changed.c consensus/commands/vm_changed.h \
	consensus/commands/apply_vm_back.c consensus/commands/apply_vm_back.h \
	consensus/commands/apply_vm_rename.c consensus/commands/apply_vm_rename.h \
	consensus/commands/apply_vm_restart.c consensus/commands/apply_vm_restart.h \
	consensus/commands/cluster_state_apply.c consensus/commands/cluster_state_apply.h \
	consensus/commands/cluster_state_load.c consensus/commands/cluster_state_load.h \
	consensus/commands/cluster_state_valid.c consensus/commands/cluster_state_valid.h \
	consensus/commands/command.c consensus/commands/command.h \
	consensus/commands/command_table.h \
	consensus/commands/disk_valid.c consensus/commands/disk_valid.h \
	consensus/commands/step.c consensus/commands/step.h \
	consensus/commands/step_bin.c consensus/commands/step_bin.h \
	consensus/commands/step_backup.c consensus/commands/step_backup.h \
	consensus/commands/step_disk.c consensus/commands/step_disk.h \
	consensus/commands/vm_hardware.c consensus/commands/vm_hardware.h \
	consensus/commands/vm_place.c consensus/commands/vm_place.h \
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
	consensus/raft/state_restore.c consensus/raft/state_restore.h
consensus_libconsensus_a_CFLAGS = $(AM_CFLAGS) $(PROTOBUF_C_CFLAGS) $(RAFT_CFLAGS) $(UV_CFLAGS)
