# SPDX-License-Identifier: Apache-2.0
# Unit tests (cmocka). For a module `thing` of folder `base`:
#   check_PROGRAMS += tests/unit/test_thing
#   tests_unit_test_thing_SOURCES = tests/unit/test_thing.c
#   tests_unit_test_thing_LDADD = base/libbase.a $(UNIT_LIBS)
# Keep the blocks of one folder together.
UNIT_LIBS = $(CMOCKA_LIBS)

# ---- base, proto ----
check_PROGRAMS += tests/unit/test_buffer
tests_unit_test_buffer_SOURCES = tests/unit/test_buffer.c tests/unit/unit.h
tests_unit_test_buffer_LDADD = base/libbase.a $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_clock
tests_unit_test_clock_SOURCES = tests/unit/test_clock.c tests/unit/unit.h
tests_unit_test_clock_LDADD = base/libbase.a $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_err
tests_unit_test_err_SOURCES = tests/unit/test_err.c tests/unit/unit.h
tests_unit_test_err_LDADD = base/libbase.a $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_file
tests_unit_test_file_SOURCES = tests/unit/test_file.c tests/unit/unit.h
tests_unit_test_file_LDADD = base/libbase.a $(UNIT_LIBS)
tests_unit_test_file_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=open,--wrap=fchmod,--wrap=write,--wrap=fsync,--wrap=rename
check_PROGRAMS += tests/unit/test_host_text
tests_unit_test_host_text_SOURCES = tests/unit/test_host_text.c tests/unit/unit.h
tests_unit_test_host_text_LDADD = base/libbase.a $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_id
tests_unit_test_id_SOURCES = tests/unit/test_id.c tests/unit/unit.h
tests_unit_test_id_LDADD = base/libbase.a $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_log
tests_unit_test_log_SOURCES = tests/unit/test_log.c tests/unit/unit.h
tests_unit_test_log_LDADD = base/libbase.a $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_recent
tests_unit_test_recent_SOURCES = tests/unit/test_recent.c tests/unit/unit.h
tests_unit_test_recent_LDADD = base/libbase.a $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_size
tests_unit_test_size_SOURCES = tests/unit/test_size.c tests/unit/unit.h
tests_unit_test_size_LDADD = base/libbase.a $(UNIT_LIBS)
check_SCRIPTS += tests/unit/test_size_page
EXTRA_DIST += tests/unit/test_size_page tests/sizes.txt
check_SCRIPTS += tests/unit/test_page_commands
EXTRA_DIST += tests/unit/test_page_commands
check_PROGRAMS += tests/unit/test_state_table
tests_unit_test_state_table_SOURCES = tests/unit/test_state_table.c tests/unit/unit.h
tests_unit_test_state_table_LDADD = base/libbase.a $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_tar_head
tests_unit_test_tar_head_SOURCES = tests/unit/test_tar_head.c tests/unit/unit.h
tests_unit_test_tar_head_LDADD = base/libbase.a $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_text
tests_unit_test_text_SOURCES = tests/unit/test_text.c tests/unit/unit.h
tests_unit_test_text_LDADD = base/libbase.a $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_frame
tests_unit_test_frame_SOURCES = tests/unit/test_frame.c
tests_unit_test_frame_LDADD = proto/libproto.a base/libbase.a $(ZLIB_LIBS) $(UNIT_LIBS)

# ---- migration ----
MIGRATION_TEST_LIBS = migration/libmigration.a proto/libproto.a base/libbase.a $(ZLIB_LIBS) $(LZ4_LIBS) \
	$(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_migration_move
tests_unit_test_migration_move_SOURCES = tests/unit/test_migration_move.c tests/unit/unit.h \
	tests/unit/fake_guest.c tests/unit/fake_guest.h \
	tests/unit/fault_transport.c tests/unit/fault_transport.h
tests_unit_test_migration_move_LDADD = $(MIGRATION_TEST_LIBS)
check_PROGRAMS += tests/unit/test_gate
tests_unit_test_gate_SOURCES = tests/unit/test_gate.c tests/unit/unit.h
tests_unit_test_gate_LDADD = $(MIGRATION_TEST_LIBS)
check_PROGRAMS += tests/unit/test_monitor
tests_unit_test_monitor_SOURCES = tests/unit/test_monitor.c tests/unit/unit.h
tests_unit_test_monitor_LDADD = $(MIGRATION_TEST_LIBS)
check_PROGRAMS += tests/unit/test_transport_handed
tests_unit_test_transport_handed_SOURCES = tests/unit/test_transport_handed.c tests/unit/unit.h
tests_unit_test_transport_handed_LDADD = $(MIGRATION_TEST_LIBS)
check_PROGRAMS += tests/unit/test_migration_postcopy
tests_unit_test_migration_postcopy_SOURCES = tests/unit/test_migration_postcopy.c \
	tests/unit/unit.h tests/unit/fake_guest.c tests/unit/fake_guest.h \
	tests/unit/fault_transport.c tests/unit/fault_transport.h
tests_unit_test_migration_postcopy_LDADD = $(MIGRATION_TEST_LIBS)
check_PROGRAMS += tests/unit/test_migration_target
tests_unit_test_migration_target_SOURCES = tests/unit/test_migration_target.c tests/unit/unit.h \
	tests/unit/fake_guest.c tests/unit/fake_guest.h
tests_unit_test_migration_target_LDADD = $(MIGRATION_TEST_LIBS)
check_PROGRAMS += tests/unit/test_migration_pages
tests_unit_test_migration_pages_SOURCES = tests/unit/test_migration_pages.c tests/unit/unit.h
tests_unit_test_migration_pages_LDADD = $(MIGRATION_TEST_LIBS)
check_PROGRAMS += tests/unit/test_migration_plan
tests_unit_test_migration_plan_SOURCES = tests/unit/test_migration_plan.c tests/unit/unit.h
tests_unit_test_migration_plan_LDADD = $(MIGRATION_TEST_LIBS)
check_PROGRAMS += tests/unit/test_migration_goals
tests_unit_test_migration_goals_SOURCES = tests/unit/test_migration_goals.c tests/unit/unit.h
tests_unit_test_migration_goals_LDADD = $(MIGRATION_TEST_LIBS)
check_PROGRAMS += tests/unit/test_migration_handover
tests_unit_test_migration_handover_SOURCES = tests/unit/test_migration_handover.c tests/unit/unit.h
tests_unit_test_migration_handover_LDADD = $(MIGRATION_TEST_LIBS)
if HAVE_RDMA
check_PROGRAMS += tests/unit/test_transport_rdma
tests_unit_test_transport_rdma_SOURCES = tests/unit/test_transport_rdma.c tests/unit/unit.h
tests_unit_test_transport_rdma_LDADD = $(MIGRATION_TEST_LIBS)
check_PROGRAMS += tests/unit/test_transport_rdma_listen
tests_unit_test_transport_rdma_listen_SOURCES = tests/unit/test_transport_rdma_listen.c tests/unit/unit.h
tests_unit_test_transport_rdma_listen_LDADD = $(MIGRATION_TEST_LIBS)
endif
check_PROGRAMS += tests/unit/test_migration_wire
tests_unit_test_migration_wire_SOURCES = tests/unit/test_migration_wire.c tests/unit/unit.h
tests_unit_test_migration_wire_LDADD = $(MIGRATION_TEST_LIBS)
check_PROGRAMS += tests/unit/test_migration_compress
tests_unit_test_migration_compress_SOURCES = tests/unit/test_migration_compress.c tests/unit/unit.h
tests_unit_test_migration_compress_LDADD = $(MIGRATION_TEST_LIBS)
check_PROGRAMS += tests/unit/test_migration_pace
tests_unit_test_migration_pace_SOURCES = tests/unit/test_migration_pace.c tests/unit/unit.h
tests_unit_test_migration_pace_LDADD = $(MIGRATION_TEST_LIBS)
check_PROGRAMS += tests/unit/test_migration_postcopy_window
tests_unit_test_migration_postcopy_window_SOURCES = tests/unit/test_migration_postcopy_window.c tests/unit/unit.h
tests_unit_test_migration_postcopy_window_LDADD = $(MIGRATION_TEST_LIBS)
check_PROGRAMS += tests/unit/test_migration_zero
tests_unit_test_migration_zero_SOURCES = tests/unit/test_migration_zero.c tests/unit/unit.h
tests_unit_test_migration_zero_LDADD = $(MIGRATION_TEST_LIBS)

# ---- consensus ----
CONSENSUS_LIBS = consensus/libconsensus.a proto/libproto.a base/libbase.a \
	$(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(RAFT_LIBS) $(UV_LIBS)
STATE_TEST_LIBS = consensus/libconsensus.a proto/libproto.a base/libbase.a \
	$(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_looks
tests_unit_test_looks_SOURCES = tests/unit/test_looks.c tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_looks_LDADD = $(STATE_TEST_LIBS)
check_PROGRAMS += tests/unit/test_cluster_state
tests_unit_test_cluster_state_SOURCES = tests/unit/test_cluster_state.c \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_cluster_state_LDADD = $(STATE_TEST_LIBS)
check_PROGRAMS += tests/unit/test_cluster_state_token
tests_unit_test_cluster_state_token_SOURCES = tests/unit/test_cluster_state_token.c \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_cluster_state_token_LDADD = $(STATE_TEST_LIBS)
check_PROGRAMS += tests/unit/test_cluster_state_restart
tests_unit_test_cluster_state_restart_SOURCES = tests/unit/test_cluster_state_restart.c \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_cluster_state_restart_LDADD = $(STATE_TEST_LIBS)
check_PROGRAMS += tests/unit/test_cluster_state_health
tests_unit_test_cluster_state_health_SOURCES = tests/unit/test_cluster_state_health.c \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_cluster_state_health_LDADD = $(STATE_TEST_LIBS)
check_PROGRAMS += tests/unit/test_cluster_state_usb
tests_unit_test_cluster_state_usb_SOURCES = tests/unit/test_cluster_state_usb.c \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_cluster_state_usb_LDADD = $(STATE_TEST_LIBS)
check_PROGRAMS += tests/unit/test_cluster_state_vm
tests_unit_test_cluster_state_vm_SOURCES = tests/unit/test_cluster_state_vm.c \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_cluster_state_vm_LDADD = $(STATE_TEST_LIBS)
check_PROGRAMS += tests/unit/test_cluster_state_spec
tests_unit_test_cluster_state_spec_SOURCES = tests/unit/test_cluster_state_spec.c \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_cluster_state_spec_LDADD = $(STATE_TEST_LIBS)
check_PROGRAMS += tests/unit/test_cluster_state_many
tests_unit_test_cluster_state_many_SOURCES = tests/unit/test_cluster_state_many.c \
	tests/unit/watched_records.c tests/unit/watched_records.h \
	tests/unit/disk_world.c tests/unit/disk_world.h \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_cluster_state_many_LDADD = $(STATE_TEST_LIBS)
check_PROGRAMS += tests/unit/test_cluster_state_migration
tests_unit_test_cluster_state_migration_SOURCES = tests/unit/test_cluster_state_migration.c \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_cluster_state_migration_LDADD = $(STATE_TEST_LIBS)
check_PROGRAMS += tests/unit/test_cluster_state_disks
tests_unit_test_cluster_state_disks_SOURCES = tests/unit/test_cluster_state_disks.c \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_cluster_state_disks_LDADD = $(STATE_TEST_LIBS)
check_PROGRAMS += tests/unit/test_disk_copies
tests_unit_test_disk_copies_SOURCES = tests/unit/test_disk_copies.c \
	tests/unit/disk_world.c tests/unit/disk_world.h \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_disk_copies_LDADD = $(STATE_TEST_LIBS)
check_PROGRAMS += tests/unit/test_bin
tests_unit_test_bin_SOURCES = tests/unit/test_bin.c \
	tests/unit/disk_world.c tests/unit/disk_world.h \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_bin_LDADD = $(STATE_TEST_LIBS)
check_PROGRAMS += tests/unit/test_images
tests_unit_test_images_SOURCES = tests/unit/test_images.c \
	tests/unit/disk_world.c tests/unit/disk_world.h \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_images_LDADD = $(DECIDE_LIBS) $(JANSSON_LIBS)
check_PROGRAMS += tests/unit/test_backups
tests_unit_test_backups_SOURCES = tests/unit/test_backups.c \
	tests/unit/disk_world.c tests/unit/disk_world.h \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_backups_LDADD = $(DECIDE_LIBS) $(JANSSON_LIBS)
check_PROGRAMS += tests/unit/test_copies
tests_unit_test_copies_SOURCES = tests/unit/test_copies.c \
	tests/unit/disk_world.c tests/unit/disk_world.h \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_copies_LDADD = $(DECIDE_LIBS) $(JANSSON_LIBS)
check_PROGRAMS += tests/unit/test_imports
tests_unit_test_imports_SOURCES = tests/unit/test_imports.c \
	tests/unit/import_world.c tests/unit/import_world.h \
	tests/unit/disk_world.c tests/unit/disk_world.h \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_imports_LDADD = $(DECIDE_LIBS) $(JANSSON_LIBS)
check_PROGRAMS += tests/unit/test_standby
tests_unit_test_standby_SOURCES = tests/unit/test_standby.c \
	tests/unit/standby_world.c tests/unit/standby_world.h \
	tests/unit/disk_world.c tests/unit/disk_world.h \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_standby_LDADD = $(DECIDE_LIBS) $(JANSSON_LIBS)
check_PROGRAMS += tests/unit/test_balance
tests_unit_test_balance_SOURCES = tests/unit/test_balance.c \
	tests/unit/disk_world.c tests/unit/disk_world.h \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_balance_LDADD = $(DECIDE_LIBS) $(JANSSON_LIBS)
check_PROGRAMS += tests/unit/test_update_plan
tests_unit_test_update_plan_SOURCES = tests/unit/test_update_plan.c \
	tests/unit/disk_world.c tests/unit/disk_world.h \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_update_plan_LDADD = $(DECIDE_LIBS) $(JANSSON_LIBS)
check_PROGRAMS += tests/unit/test_selftest_plan tests/unit/test_selftest_guest
tests_unit_test_selftest_plan_SOURCES = tests/unit/test_selftest_plan.c tests/unit/disk_world.c tests/unit/cluster_world.c
tests_unit_test_selftest_plan_LDADD = $(DECIDE_LIBS) $(JANSSON_LIBS)
tests_unit_test_selftest_guest_SOURCES = tests/unit/test_selftest_guest.c selftest/pattern.c
tests_unit_test_selftest_guest_LDADD = $(DECIDE_LIBS) $(JANSSON_LIBS)
check_SCRIPTS += tests/unit/test_drover_update
EXTRA_DIST += tests/unit/test_drover_update
check_PROGRAMS += tests/unit/test_snapshot_times
tests_unit_test_snapshot_times_SOURCES = tests/unit/test_snapshot_times.c \
	tests/unit/disk_world.c tests/unit/disk_world.h \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_snapshot_times_LDADD = $(DECIDE_LIBS) $(JANSSON_LIBS)
check_PROGRAMS += tests/unit/test_night
tests_unit_test_night_SOURCES = tests/unit/test_night.c tests/unit/unit.h
tests_unit_test_night_LDADD = $(DECIDE_LIBS) $(JANSSON_LIBS)
check_PROGRAMS += tests/unit/test_restore_plan
tests_unit_test_restore_plan_SOURCES = tests/unit/test_restore_plan.c \
	tests/unit/disk_world.c tests/unit/disk_world.h \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_restore_plan_LDADD = $(DECIDE_LIBS) $(JANSSON_LIBS)
check_PROGRAMS += tests/unit/test_backup_night
tests_unit_test_backup_night_SOURCES = tests/unit/test_backup_night.c \
	tests/unit/disk_world.c tests/unit/disk_world.h \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_backup_night_LDADD = $(DECIDE_LIBS) $(JANSSON_LIBS)
check_PROGRAMS += tests/unit/test_share
tests_unit_test_share_SOURCES = tests/unit/test_share.c tests/unit/unit.h
tests_unit_test_share_LDADD = base/libbase.a $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_live_disk
tests_unit_test_live_disk_SOURCES = tests/unit/test_live_disk.c tests/unit/unit.h
tests_unit_test_live_disk_LDADD = backup/libbackup.a proto/libproto.a base/libbase.a $(JANSSON_LIBS) $(FUSE_LIBS) $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_voice
tests_unit_test_voice_SOURCES = tests/unit/test_voice.c tests/unit/unit.h
tests_unit_test_voice_LDADD = backup/libbackup.a base/libbase.a $(JANSSON_LIBS) $(FUSE_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_backup_mend
tests_unit_test_backup_mend_SOURCES = tests/unit/test_backup_mend.c tests/unit/unit.h
tests_unit_test_backup_mend_LDADD = backup/libbackup.a base/libbase.a $(JANSSON_LIBS) $(FUSE_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/test_backup_order
tests_unit_test_backup_order_SOURCES = tests/unit/test_backup_order.c tests/unit/unit.h
tests_unit_test_backup_order_LDADD = backup/libbackup.a base/libbase.a $(JANSSON_LIBS) $(FUSE_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_backup_locks
tests_unit_test_backup_locks_SOURCES = tests/unit/test_backup_locks.c tests/unit/unit.h
tests_unit_test_backup_locks_LDADD = backup/libbackup.a base/libbase.a $(JANSSON_LIBS) $(FUSE_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_backup_files
tests_unit_test_backup_files_SOURCES = tests/unit/test_backup_files.c tests/unit/unit.h
tests_unit_test_backup_files_LDADD = backup/libbackup.a base/libbase.a $(JANSSON_LIBS) $(FUSE_LIBS) $(UNIT_LIBS)
check_SCRIPTS += tests/unit/test_backup_bucket tests/unit/test_backup_copy tests/unit/test_backup_disk tests/unit/test_backup_full tests/unit/test_backup_killed tests/unit/test_backup_shared tests/unit/test_file_paths tests/unit/test_windows_trial tests/unit/test_restore_held
EXTRA_DIST += tests/unit/test_backup_bucket tests/unit/test_backup_copy tests/unit/test_backup_disk tests/unit/test_backup_full tests/unit/test_backup_killed tests/unit/test_backup_shared tests/unit/thin_disk.py docs/backup.md tests/unit/test_file_paths tests/unit/test_windows_trial tests/unit/test_restore_held
check_PROGRAMS += tests/unit/test_file_answer
tests_unit_test_file_answer_SOURCES = tests/unit/test_file_answer.c tests/unit/unit.h
tests_unit_test_file_answer_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_test_file_answer_LDADD = backup/libbackup.a base/libbase.a $(JANSSON_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_disk_task
tests_unit_test_disk_task_SOURCES = tests/unit/test_disk_task.c \
	tests/unit/disk_world.c tests/unit/disk_world.h \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_disk_task_LDADD = $(DECIDE_LIBS)
check_PROGRAMS += tests/unit/test_disk_verify
tests_unit_test_disk_verify_SOURCES = tests/unit/test_disk_verify.c \
	tests/unit/disk_world.c tests/unit/disk_world.h \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_disk_verify_LDADD = $(DECIDE_LIBS)
check_PROGRAMS += tests/unit/test_pool_plan
tests_unit_test_pool_plan_SOURCES = tests/unit/test_pool_plan.c
tests_unit_test_pool_plan_LDADD = $(DECIDE_LIBS)
check_PROGRAMS += tests/unit/test_disk_plan
tests_unit_test_disk_plan_SOURCES = tests/unit/test_disk_plan.c \
	tests/unit/disk_world.c tests/unit/disk_world.h \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_disk_plan_LDADD = $(DECIDE_LIBS)
check_PROGRAMS += tests/unit/test_disk_loss
tests_unit_test_disk_loss_SOURCES = tests/unit/test_disk_loss.c \
	tests/unit/disk_world.c tests/unit/disk_world.h \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_disk_loss_LDADD = $(DECIDE_LIBS)
check_PROGRAMS += tests/unit/test_guest_clock
tests_unit_test_guest_clock_SOURCES = tests/unit/test_guest_clock.c \
	tests/unit/disk_world.c tests/unit/disk_world.h \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_guest_clock_LDADD = $(DECIDE_LIBS)
check_PROGRAMS += tests/unit/test_disk_snapshots
tests_unit_test_disk_snapshots_SOURCES = tests/unit/test_disk_snapshots.c \
	tests/unit/disk_world.c tests/unit/disk_world.h \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_disk_snapshots_LDADD = $(DECIDE_LIBS)
check_PROGRAMS += tests/unit/test_cluster_state_off
tests_unit_test_cluster_state_off_SOURCES = tests/unit/test_cluster_state_off.c \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_cluster_state_off_LDADD = $(STATE_TEST_LIBS)
check_PROGRAMS += tests/unit/test_vm_hardware
tests_unit_test_vm_hardware_SOURCES = tests/unit/test_vm_hardware.c \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_vm_hardware_LDADD = $(STATE_TEST_LIBS)
check_PROGRAMS += tests/unit/test_cluster_state_power
tests_unit_test_cluster_state_power_SOURCES = tests/unit/test_cluster_state_power.c \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_cluster_state_power_LDADD = $(STATE_TEST_LIBS)
check_PROGRAMS += tests/unit/test_cluster_state_postcopy
tests_unit_test_cluster_state_postcopy_SOURCES = tests/unit/test_cluster_state_postcopy.c \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_cluster_state_postcopy_LDADD = $(STATE_TEST_LIBS)
check_PROGRAMS += tests/unit/test_cluster_state_transport
tests_unit_test_cluster_state_transport_SOURCES = tests/unit/test_cluster_state_transport.c \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_cluster_state_transport_LDADD = $(STATE_TEST_LIBS)
check_PROGRAMS += tests/unit/test_cluster_state_failure
tests_unit_test_cluster_state_failure_SOURCES = tests/unit/test_cluster_state_failure.c \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_cluster_state_failure_LDADD = $(STATE_TEST_LIBS)
check_PROGRAMS += tests/unit/test_placement_rules
tests_unit_test_placement_rules_SOURCES = tests/unit/test_placement_rules.c \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_placement_rules_LDADD = $(STATE_TEST_LIBS)
check_PROGRAMS += tests/unit/test_cluster_state_loss
tests_unit_test_cluster_state_loss_SOURCES = tests/unit/test_cluster_state_loss.c \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_cluster_state_loss_LDADD = $(STATE_TEST_LIBS)
check_PROGRAMS += tests/unit/test_command
tests_unit_test_command_SOURCES = tests/unit/test_command.c \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_command_LDADD = $(STATE_TEST_LIBS)
check_PROGRAMS += tests/unit/test_cluster_state_random
tests_unit_test_cluster_state_random_SOURCES = tests/unit/test_cluster_state_random.c \
	tests/unit/cluster_scribe.c tests/unit/cluster_scribe.h
tests_unit_test_cluster_state_random_LDADD = $(STATE_TEST_LIBS)
check_PROGRAMS += tests/unit/test_cluster_state_memory
tests_unit_test_cluster_state_memory_SOURCES = tests/unit/test_cluster_state_memory.c \
	tests/unit/cluster_scribe.c tests/unit/cluster_scribe.h
tests_unit_test_cluster_state_memory_LDADD = $(STATE_TEST_LIBS)
check_PROGRAMS += tests/unit/test_placement_processor
tests_unit_test_placement_processor_SOURCES = tests/unit/test_placement_processor.c \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_placement_processor_LDADD = $(STATE_TEST_LIBS)
check_PROGRAMS += tests/unit/test_placement
tests_unit_test_placement_SOURCES = tests/unit/test_placement.c \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_placement_LDADD = $(STATE_TEST_LIBS)
tests_unit_test_cluster_state_memory_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=malloc,--wrap=calloc \
	-Wl,--wrap=realloc,--wrap=strdup
check_PROGRAMS += tests/unit/test_raft_node
tests_unit_test_raft_node_SOURCES = tests/unit/test_raft_node.c tests/unit/raft_cluster.c \
	tests/unit/raft_cluster.h
tests_unit_test_raft_node_LDADD = $(CONSENSUS_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_raft_members
tests_unit_test_raft_members_SOURCES = tests/unit/test_raft_members.c \
	tests/unit/raft_cluster.c tests/unit/raft_cluster.h
tests_unit_test_raft_members_LDADD = $(CONSENSUS_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_raft_snapshot
tests_unit_test_raft_snapshot_SOURCES = tests/unit/test_raft_snapshot.c \
	tests/unit/raft_cluster.c tests/unit/raft_cluster.h
tests_unit_test_raft_snapshot_LDADD = $(CONSENSUS_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_raft_vote
tests_unit_test_raft_vote_SOURCES = tests/unit/test_raft_vote.c tests/unit/unit.h
tests_unit_test_raft_vote_LDADD = $(CONSENSUS_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_raft_voters
tests_unit_test_raft_voters_SOURCES = tests/unit/test_raft_voters.c tests/unit/unit.h
tests_unit_test_raft_voters_LDADD = $(CONSENSUS_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_raft_folder
tests_unit_test_raft_folder_SOURCES = tests/unit/test_raft_folder.c \
	tests/unit/raft_cluster.c tests/unit/raft_cluster.h
tests_unit_test_raft_folder_LDADD = $(CONSENSUS_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_raft_node_disk
tests_unit_test_raft_node_disk_SOURCES = tests/unit/test_raft_node_disk.c \
	tests/unit/raft_cluster.c tests/unit/raft_cluster.h
tests_unit_test_raft_node_disk_LDADD = $(CONSENSUS_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_state_restore
tests_unit_test_state_restore_SOURCES = tests/unit/test_state_restore.c \
	tests/unit/disk_world.c tests/unit/disk_world.h tests/unit/cluster_world.c tests/unit/cluster_world.h \
	tests/unit/raft_cluster.c tests/unit/raft_cluster.h
tests_unit_test_state_restore_LDADD = $(CONSENSUS_LIBS) $(UNIT_LIBS)

# ---- fencing ----
check_PROGRAMS += tests/unit/test_timing
tests_unit_test_timing_SOURCES = tests/unit/test_timing.c tests/unit/unit.h
tests_unit_test_timing_LDADD = fencing/libfencing.a base/libbase.a $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_keeper_policy
tests_unit_test_keeper_policy_SOURCES = tests/unit/test_keeper_policy.c tests/unit/unit.h
tests_unit_test_keeper_policy_LDADD = fencing/libfencing.a proto/libproto.a base/libbase.a \
	$(PROTOBUF_C_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_death
tests_unit_test_death_SOURCES = tests/unit/test_death.c tests/unit/unit.h
tests_unit_test_death_LDADD = fencing/libfencing.a proto/libproto.a base/libbase.a \
	$(PROTOBUF_C_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_lease_grantor
tests_unit_test_lease_grantor_SOURCES = tests/unit/test_lease_grantor.c tests/unit/unit.h
tests_unit_test_lease_grantor_LDADD = fencing/libfencing.a proto/libproto.a base/libbase.a \
	$(PROTOBUF_C_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_lease_holder
tests_unit_test_lease_holder_SOURCES = tests/unit/test_lease_holder.c tests/unit/unit.h
tests_unit_test_lease_holder_LDADD = fencing/libfencing.a proto/libproto.a base/libbase.a \
	$(PROTOBUF_C_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_watchdog_device
tests_unit_test_watchdog_device_SOURCES = tests/unit/test_watchdog_device.c tests/unit/unit.h
tests_unit_test_watchdog_device_LDADD = fencing/libfencing.a base/libbase.a $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_net_speaker
tests_unit_test_net_speaker_SOURCES = tests/unit/test_net_speaker.c $(VIRTIO_TEST_SOURCES)
tests_unit_test_net_speaker_LDADD = $(VIRTIO_TEST_LIBS)
check_PROGRAMS += tests/unit/test_net_guard
tests_unit_test_net_guard_SOURCES = tests/unit/test_net_guard.c tests/unit/net_fixture.h \
	$(VIRTIO_TEST_SOURCES)
tests_unit_test_net_guard_LDADD = $(VIRTIO_TEST_LIBS)
check_PROGRAMS += tests/unit/test_virtio_vsock
VSOCK_TEST_SOURCES = tests/unit/vsock_fixture.c tests/unit/vsock_fixture.h $(VIRTIO_TEST_SOURCES)
tests_unit_test_virtio_vsock_SOURCES = tests/unit/test_virtio_vsock.c $(VSOCK_TEST_SOURCES)
tests_unit_test_virtio_vsock_LDADD = $(VIRTIO_TEST_LIBS)
check_PROGRAMS += tests/unit/test_virtio_vsock_state
tests_unit_test_virtio_vsock_state_SOURCES = tests/unit/test_virtio_vsock_state.c $(VSOCK_TEST_SOURCES)
tests_unit_test_virtio_vsock_state_LDADD = $(VIRTIO_TEST_LIBS)

# ---- vmm ----

# ---- vmm/virtio ----
VIRTIO_TEST_SOURCES = tests/unit/fake_vm.c tests/unit/fake_vm.h \
	tests/unit/virtio_driver.c tests/unit/virtio_driver.h tests/unit/unit.h
VIRTIO_TEST_LIBS = vmm/libvmm.a proto/libproto.a base/libbase.a \
	$(URING_LIBS) $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_control_state
tests_unit_test_control_state_SOURCES = tests/unit/test_control_state.c tests/unit/unit.h
tests_unit_test_control_state_LDADD = $(VIRTIO_TEST_LIBS)
check_PROGRAMS += tests/unit/test_virtio_queue
tests_unit_test_virtio_queue_SOURCES = tests/unit/test_virtio_queue.c $(VIRTIO_TEST_SOURCES)
tests_unit_test_virtio_queue_LDADD = $(VIRTIO_TEST_LIBS)
check_PROGRAMS += tests/unit/test_virtio_block
tests_unit_test_virtio_block_SOURCES = tests/unit/test_virtio_block.c tests/unit/block_driver.c \
	tests/unit/block_driver.h $(VIRTIO_TEST_SOURCES)
tests_unit_test_virtio_block_LDADD = $(VIRTIO_TEST_LIBS)
check_PROGRAMS += tests/unit/test_block_keep
tests_unit_test_block_keep_SOURCES = tests/unit/test_block_keep.c tests/unit/block_driver.c \
	tests/unit/block_driver.h $(VIRTIO_TEST_SOURCES)
tests_unit_test_block_keep_LDADD = $(VIRTIO_TEST_LIBS)
check_PROGRAMS += tests/unit/test_virtio_block_state
tests_unit_test_virtio_block_state_SOURCES = tests/unit/test_virtio_block_state.c \
	tests/unit/block_driver.c tests/unit/block_driver.h $(VIRTIO_TEST_SOURCES)
tests_unit_test_virtio_block_state_LDADD = $(VIRTIO_TEST_LIBS)
check_PROGRAMS += tests/unit/test_virtio_block_queues
tests_unit_test_virtio_block_queues_SOURCES = tests/unit/test_virtio_block_queues.c tests/unit/block_driver.c \
	tests/unit/block_driver.h $(VIRTIO_TEST_SOURCES)
tests_unit_test_virtio_block_queues_LDADD = $(VIRTIO_TEST_LIBS)
check_PROGRAMS += tests/unit/test_virtio_backend
tests_unit_test_virtio_backend_SOURCES = tests/unit/test_virtio_backend.c tests/unit/block_driver.c \
	tests/unit/block_driver.h $(VIRTIO_TEST_SOURCES)
tests_unit_test_virtio_backend_LDADD = $(VIRTIO_TEST_LIBS) $(JANSSON_LIBS)
check_PROGRAMS += tests/unit/test_virtio_storage
tests_unit_test_virtio_storage_SOURCES = tests/unit/test_virtio_storage.c tests/unit/block_driver.c \
	tests/unit/block_driver.h $(VIRTIO_TEST_SOURCES)
tests_unit_test_virtio_storage_CPPFLAGS = $(AM_CPPFLAGS) $(URING_CFLAGS)
tests_unit_test_virtio_storage_LDADD = $(VIRTIO_TEST_LIBS) $(JANSSON_LIBS)
check_PROGRAMS += tests/unit/test_control_request
tests_unit_test_control_request_SOURCES = tests/unit/test_control_request.c tests/unit/unit.h
tests_unit_test_control_request_LDADD = $(VMM_TEST_LIBS) $(JANSSON_LIBS)
check_PROGRAMS += tests/unit/test_disk_identity
tests_unit_test_disk_identity_SOURCES = tests/unit/test_disk_identity.c tests/unit/unit.h
tests_unit_test_disk_identity_LDADD = $(VMM_TEST_LIBS) $(JANSSON_LIBS)
check_PROGRAMS += tests/unit/test_disk_proof
tests_unit_test_disk_proof_SOURCES = tests/unit/test_disk_proof.c tests/unit/unit.h
tests_unit_test_disk_proof_LDADD = vmm/libvmm.a migration/libmigration.a $(VMM_TEST_LIBS) $(JANSSON_LIBS) $(LZ4_LIBS)
check_PROGRAMS += tests/unit/test_storage_chain
tests_unit_test_storage_chain_SOURCES = tests/unit/test_storage_chain.c tests/unit/unit.h
tests_unit_test_storage_chain_LDADD = $(VMM_TEST_LIBS) $(JANSSON_LIBS)
check_PROGRAMS += tests/unit/test_storage_folder
tests_unit_test_storage_folder_SOURCES = tests/unit/test_storage_folder.c tests/unit/unit.h
tests_unit_test_storage_folder_LDADD = $(VMM_TEST_LIBS) $(JANSSON_LIBS)
check_PROGRAMS += tests/unit/test_storage_root
tests_unit_test_storage_root_SOURCES = tests/unit/test_storage_root.c tests/unit/unit.h
tests_unit_test_storage_root_LDADD = $(VMM_TEST_LIBS) $(JANSSON_LIBS)
check_PROGRAMS += tests/unit/test_storage_qmp
tests_unit_test_storage_qmp_SOURCES = tests/unit/test_storage_qmp.c tests/unit/unit.h
tests_unit_test_storage_qmp_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_test_storage_qmp_LDADD = $(VMM_TEST_LIBS) $(JANSSON_LIBS)
check_PROGRAMS += tests/unit/test_storage
tests_unit_test_storage_SOURCES = tests/unit/test_storage.c tests/unit/unit.h
tests_unit_test_storage_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_test_storage_LDADD = $(VMM_TEST_LIBS) $(JANSSON_LIBS)
check_PROGRAMS += tests/unit/test_virtio_disk
tests_unit_test_virtio_disk_SOURCES = tests/unit/test_virtio_disk.c $(VIRTIO_TEST_SOURCES)
tests_unit_test_virtio_disk_LDADD = $(VIRTIO_TEST_LIBS)
check_PROGRAMS += tests/unit/test_virtio_balloon
tests_unit_test_virtio_balloon_SOURCES = tests/unit/test_virtio_balloon.c $(VIRTIO_TEST_SOURCES)
tests_unit_test_virtio_balloon_LDADD = $(VIRTIO_TEST_LIBS)
check_PROGRAMS += tests/unit/test_virtio_console
tests_unit_test_virtio_console_SOURCES = tests/unit/test_virtio_console.c $(VIRTIO_TEST_SOURCES)
tests_unit_test_virtio_console_LDADD = $(VIRTIO_TEST_LIBS)
check_PROGRAMS += tests/unit/test_thaw_guard
tests_unit_test_thaw_guard_SOURCES = tests/unit/test_thaw_guard.c tests/unit/unit.h
tests_unit_test_thaw_guard_LDADD = $(VMM_TEST_LIBS)
check_PROGRAMS += tests/unit/test_virtio_pci
tests_unit_test_virtio_pci_SOURCES = tests/unit/test_virtio_pci.c $(VIRTIO_TEST_SOURCES)
tests_unit_test_virtio_pci_LDADD = $(VIRTIO_TEST_LIBS)
check_PROGRAMS += tests/unit/test_virtio_net
tests_unit_test_virtio_net_SOURCES = tests/unit/test_virtio_net.c tests/unit/net_fixture.h \
	$(VIRTIO_TEST_SOURCES)
tests_unit_test_virtio_net_LDADD = $(VIRTIO_TEST_LIBS)
check_PROGRAMS += tests/unit/test_e1000e
tests_unit_test_e1000e_SOURCES = tests/unit/test_e1000e.c \
	tests/unit/net_fixture.h $(VIRTIO_TEST_SOURCES)
tests_unit_test_e1000e_LDADD = $(VIRTIO_TEST_LIBS)
check_PROGRAMS += tests/unit/test_virtio_net_orders
tests_unit_test_virtio_net_orders_SOURCES = tests/unit/test_virtio_net_orders.c \
	tests/unit/net_fixture.h $(VIRTIO_TEST_SOURCES)
tests_unit_test_virtio_net_orders_LDADD = $(VIRTIO_TEST_LIBS)

# ---- vmm: CD-ROM ----
check_PROGRAMS += tests/unit/test_ahci
tests_unit_test_ahci_SOURCES = tests/unit/test_ahci.c tests/unit/ahci_driver.c \
	tests/unit/ahci_driver.h tests/unit/fake_vm.c tests/unit/fake_vm.h tests/unit/unit.h
tests_unit_test_ahci_LDADD = $(VIRTIO_TEST_LIBS)
check_PROGRAMS += tests/unit/test_ahci_disk
tests_unit_test_ahci_disk_SOURCES = tests/unit/test_ahci_disk.c tests/unit/ahci_driver.c \
	tests/unit/ahci_driver.h tests/unit/fake_vm.c tests/unit/fake_vm.h tests/unit/unit.h
tests_unit_test_ahci_disk_LDADD = $(VIRTIO_TEST_LIBS)
check_PROGRAMS += tests/unit/test_firmware
tests_unit_test_firmware_SOURCES = tests/unit/test_firmware.c tests/unit/fake_vm.c tests/unit/fake_vm.h \
	tests/unit/unit.h
tests_unit_test_firmware_LDADD = $(VIRTIO_TEST_LIBS)
check_PROGRAMS += tests/unit/test_firmware_uefi
tests_unit_test_firmware_uefi_SOURCES = tests/unit/test_firmware_uefi.c tests/unit/unit.h
tests_unit_test_firmware_uefi_LDADD = $(VIRTIO_TEST_LIBS)
check_PROGRAMS += tests/unit/test_tpm
tests_unit_test_tpm_SOURCES = tests/unit/test_tpm.c tests/unit/fake_vm.c tests/unit/fake_vm.h tests/unit/unit.h
tests_unit_test_tpm_LDADD = $(VIRTIO_TEST_LIBS)
check_PROGRAMS += tests/unit/test_panic
tests_unit_test_panic_SOURCES = tests/unit/test_panic.c tests/unit/fake_vm.c tests/unit/fake_vm.h \
	tests/unit/unit.h
tests_unit_test_panic_LDADD = $(VIRTIO_TEST_LIBS)
check_PROGRAMS += tests/unit/test_acpi_power
tests_unit_test_acpi_power_SOURCES = tests/unit/test_acpi_power.c tests/unit/fake_vm.c tests/unit/fake_vm.h \
	tests/unit/unit.h
tests_unit_test_acpi_power_LDADD = $(VIRTIO_TEST_LIBS)
check_PROGRAMS += tests/unit/test_generation
tests_unit_test_generation_SOURCES = tests/unit/test_generation.c tests/unit/fake_vm.c tests/unit/fake_vm.h \
	tests/unit/unit.h
tests_unit_test_generation_LDADD = $(VIRTIO_TEST_LIBS)
check_PROGRAMS += tests/unit/test_plug
tests_unit_test_plug_SOURCES = tests/unit/test_plug.c tests/unit/unit.h
tests_unit_test_plug_LDADD = $(VIRTIO_TEST_LIBS)
check_PROGRAMS += tests/unit/test_display
tests_unit_test_display_SOURCES = tests/unit/test_display.c tests/unit/fake_vm.c tests/unit/fake_vm.h \
	tests/unit/unit.h
tests_unit_test_display_LDADD = $(VIRTIO_TEST_LIBS)
check_PROGRAMS += tests/unit/test_ps2
tests_unit_test_ps2_SOURCES = tests/unit/test_ps2.c tests/unit/fake_vm.c tests/unit/fake_vm.h \
	tests/unit/unit.h
tests_unit_test_ps2_LDADD = $(VIRTIO_TEST_LIBS)
check_PROGRAMS += tests/unit/test_rfb
tests_unit_test_rfb_SOURCES = tests/unit/test_rfb.c tests/unit/unit.h
tests_unit_test_rfb_LDADD = $(VIRTIO_TEST_LIBS)
check_PROGRAMS += tests/unit/test_screen
tests_unit_test_screen_SOURCES = tests/unit/test_screen.c tests/unit/fake_vm.c tests/unit/fake_vm.h \
	tests/unit/unit.h
tests_unit_test_screen_LDADD = $(VIRTIO_TEST_LIBS)
check_PROGRAMS += tests/unit/test_xhci
tests_unit_test_xhci_SOURCES = tests/unit/test_xhci.c tests/unit/fake_vm.c tests/unit/fake_vm.h \
	tests/unit/unit.h
tests_unit_test_xhci_LDADD = $(VIRTIO_TEST_LIBS)
check_PROGRAMS += tests/unit/test_xhci_plug
tests_unit_test_xhci_plug_SOURCES = tests/unit/test_xhci_plug.c tests/unit/fake_vm.c tests/unit/fake_vm.h \
	tests/unit/unit.h
tests_unit_test_xhci_plug_LDADD = $(VIRTIO_TEST_LIBS)
check_PROGRAMS += tests/unit/test_atapi
tests_unit_test_atapi_SOURCES = tests/unit/test_atapi.c tests/unit/unit.h
tests_unit_test_atapi_LDADD = $(VIRTIO_TEST_LIBS)
check_PROGRAMS += tests/unit/test_cdrom_image
tests_unit_test_cdrom_image_SOURCES = tests/unit/test_cdrom_image.c tests/unit/unit.h
tests_unit_test_cdrom_image_LDADD = $(VIRTIO_TEST_LIBS)

# ---- vmm ----
VMM_TEST_LIBS = vmm/libvmm.a proto/libproto.a base/libbase.a $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) \
	$(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_cgroup
tests_unit_test_cgroup_SOURCES = tests/unit/test_cgroup.c tests/unit/unit.h
tests_unit_test_cgroup_LDADD = $(VMM_TEST_LIBS)
check_PROGRAMS += tests/unit/test_unproven
tests_unit_test_unproven_SOURCES = tests/unit/test_unproven.c tests/unit/unit.h
tests_unit_test_unproven_LDADD = $(VMM_TEST_LIBS)

check_PROGRAMS += tests/unit/test_rate_limit
tests_unit_test_rate_limit_SOURCES = tests/unit/test_rate_limit.c tests/unit/unit.h
tests_unit_test_rate_limit_LDADD = $(VMM_TEST_LIBS)
check_PROGRAMS += tests/unit/test_cpu_model
tests_unit_test_cpu_model_SOURCES = tests/unit/test_cpu_model.c tests/unit/unit.h
tests_unit_test_cpu_model_LDADD = $(VMM_TEST_LIBS)
check_PROGRAMS += tests/unit/test_cd_key
tests_unit_test_cd_key_SOURCES = tests/unit/test_cd_key.c tests/unit/unit.h
tests_unit_test_cd_key_LDADD = $(VMM_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_cpu_machine
tests_unit_test_cpu_machine_SOURCES = tests/unit/test_cpu_machine.c tests/unit/unit.h
tests_unit_test_cpu_machine_LDADD = $(VMM_TEST_LIBS)
check_PROGRAMS += tests/unit/test_cpu_guest tests/unit/test_cpu_traits
tests_unit_test_cpu_guest_SOURCES = tests/unit/test_cpu_guest.c tests/unit/unit.h
tests_unit_test_cpu_guest_LDADD = $(VMM_TEST_LIBS)
tests_unit_test_cpu_traits_SOURCES = tests/unit/test_cpu_traits.c tests/unit/unit.h
tests_unit_test_cpu_traits_LDADD = proto/libproto.a base/libbase.a $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_cpu_migrate
tests_unit_test_cpu_migrate_SOURCES = tests/unit/test_cpu_migrate.c tests/unit/unit.h
tests_unit_test_cpu_migrate_LDADD = $(VMM_TEST_LIBS)
RECORDED_CPUS = tests/unit/recorded_cpus.c tests/unit/recorded_cpus.h tests/unit/recorded_kvm.c tests/unit/unit.h
EXTRA_DIST += tests/unit/recorded_cpus.txt tests/unit/recorded_cpus_kvm.txt
check_PROGRAMS += tests/unit/test_recorded_kvm
tests_unit_test_recorded_kvm_SOURCES = tests/unit/test_recorded_kvm.c $(RECORDED_CPUS)
tests_unit_test_recorded_kvm_LDADD = $(UNIT_LIBS)
RECORDED_CLUSTER = tests/unit/recorded_cluster.c tests/unit/recorded_cluster.h tests/unit/cluster_world.c \
	tests/unit/cluster_world.h $(RECORDED_CPUS)
RECORDED_CLUSTER_LIBS = vmm/libvmm.a node-agent/libagent.a $(STATE_TEST_LIBS) $(UV_LIBS)
check_PROGRAMS += tests/unit/test_recorded_guests
tests_unit_test_recorded_guests_SOURCES = tests/unit/test_recorded_guests.c $(RECORDED_CLUSTER)
tests_unit_test_recorded_guests_LDADD = $(RECORDED_CLUSTER_LIBS)
check_PROGRAMS += tests/unit/test_recorded_migrations
tests_unit_test_recorded_migrations_SOURCES = tests/unit/test_recorded_migrations.c $(RECORDED_CLUSTER)
tests_unit_test_recorded_migrations_LDADD = $(RECORDED_CLUSTER_LIBS)
check_PROGRAMS += tests/unit/test_kvm_offer
tests_unit_test_kvm_offer_SOURCES = tests/unit/test_kvm_offer.c tests/unit/unit.h
tests_unit_test_kvm_offer_LDADD = $(VMM_TEST_LIBS)
check_PROGRAMS += tests/unit/test_guest_ram
tests_unit_test_guest_ram_SOURCES = tests/unit/test_guest_ram.c tests/unit/unit.h
tests_unit_test_guest_ram_LDADD = $(VMM_TEST_LIBS)
check_PROGRAMS += tests/unit/test_numa_plan
tests_unit_test_numa_plan_SOURCES = tests/unit/test_numa_plan.c tests/unit/unit.h
tests_unit_test_numa_plan_LDADD = $(VMM_TEST_LIBS)
check_PROGRAMS += tests/unit/test_numa_host
tests_unit_test_numa_host_SOURCES = tests/unit/test_numa_host.c tests/unit/unit.h
tests_unit_test_numa_host_LDADD = $(VMM_TEST_LIBS)
check_PROGRAMS += tests/unit/test_bus
tests_unit_test_bus_SOURCES = tests/unit/test_bus.c tests/unit/unit.h
tests_unit_test_bus_LDADD = $(VMM_TEST_LIBS)
check_PROGRAMS += tests/unit/test_large_host
tests_unit_test_large_host_SOURCES = tests/unit/test_large_host.c tests/unit/unit.h
tests_unit_test_large_host_LDADD = $(VIRTIO_TEST_LIBS)
check_PROGRAMS += tests/unit/test_event_loop
tests_unit_test_event_loop_SOURCES = tests/unit/test_event_loop.c tests/unit/unit.h
tests_unit_test_event_loop_LDADD = $(VMM_TEST_LIBS)
check_PROGRAMS += tests/unit/test_snapshot
tests_unit_test_snapshot_SOURCES = tests/unit/test_snapshot.c tests/unit/unit.h \
	tests/unit/fake_guest.c tests/unit/fake_guest.h
tests_unit_test_snapshot_LDADD = vmm/libvmm.a migration/libmigration.a $(VMM_TEST_LIBS) $(LZ4_LIBS)
check_PROGRAMS += tests/unit/test_unix_files
tests_unit_test_unix_files_SOURCES = tests/unit/test_unix_files.c tests/unit/unit.h
tests_unit_test_unix_files_LDADD = $(VMM_TEST_LIBS)
check_PROGRAMS += tests/unit/test_pci
tests_unit_test_pci_SOURCES = tests/unit/test_pci.c tests/unit/unit.h
tests_unit_test_pci_LDADD = $(VMM_TEST_LIBS)
check_PROGRAMS += tests/unit/test_acpi
tests_unit_test_acpi_SOURCES = tests/unit/test_acpi.c tests/unit/unit.h
tests_unit_test_acpi_LDADD = $(VMM_TEST_LIBS)
check_PROGRAMS += tests/unit/test_options
tests_unit_test_options_SOURCES = tests/unit/test_options.c tests/unit/unit.h
tests_unit_test_options_LDADD = $(VMM_TEST_LIBS)
check_PROGRAMS += tests/unit/test_rtc
tests_unit_test_rtc_SOURCES = tests/unit/test_rtc.c tests/unit/fake_vm.c tests/unit/fake_vm.h \
	tests/unit/unit.h
tests_unit_test_rtc_LDADD = $(VMM_TEST_LIBS)
check_PROGRAMS += tests/unit/test_serial
tests_unit_test_serial_SOURCES = tests/unit/test_serial.c tests/unit/fake_vm.c tests/unit/fake_vm.h \
	tests/unit/unit.h
tests_unit_test_serial_LDADD = $(VMM_TEST_LIBS)
check_PROGRAMS += tests/unit/test_broker_wire
tests_unit_test_broker_wire_SOURCES = tests/unit/test_broker_wire.c tests/unit/unit.h
tests_unit_test_broker_wire_LDADD = $(VMM_TEST_LIBS)
check_PROGRAMS += tests/unit/test_vm_hold
tests_unit_test_vm_hold_SOURCES = tests/unit/test_vm_hold.c tests/unit/vm_fixture.c \
	tests/unit/vm_fixture.h tests/unit/unit.h
tests_unit_test_vm_hold_LDADD = $(VMM_TEST_LIBS)
check_PROGRAMS += tests/unit/test_vm_reset
tests_unit_test_vm_reset_SOURCES = tests/unit/test_vm_reset.c tests/unit/vm_fixture.c \
	tests/unit/vm_fixture.h tests/unit/unit.h
tests_unit_test_vm_reset_LDADD = $(VMM_TEST_LIBS)

# ---- node-agent ----
DECIDE_LIBS = node-agent/libagent.a consensus/libconsensus.a fencing/libfencing.a \
	proto/libproto.a base/libbase.a $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_controller_power
tests_unit_test_controller_power_SOURCES = tests/unit/test_controller_power.c \
	tests/unit/leader_fixture.c tests/unit/leader_fixture.h \
	tests/unit/small_cluster.c tests/unit/small_cluster.h tests/unit/unit.h
tests_unit_test_controller_power_LDADD = $(DECIDE_LIBS)
check_PROGRAMS += tests/unit/test_trouble
tests_unit_test_trouble_SOURCES = tests/unit/test_trouble.c \
	tests/unit/small_cluster.c tests/unit/small_cluster.h tests/unit/unit.h
tests_unit_test_trouble_LDADD = $(DECIDE_LIBS)
check_PROGRAMS += tests/unit/test_child_run tests/unit/test_child_task
tests_unit_test_child_run_SOURCES = tests/unit/test_child_run.c tests/unit/unit.h
tests_unit_test_child_run_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=calloc
tests_unit_test_child_run_LDADD = node-agent/libagent.a base/libbase.a $(UV_LIBS) $(UNIT_LIBS)
tests_unit_test_child_task_SOURCES = tests/unit/test_child_task.c tests/unit/unit.h
tests_unit_test_child_task_LDADD = node-agent/libagent.a base/libbase.a $(UV_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_fence_agent
tests_unit_test_fence_agent_SOURCES = tests/unit/test_fence_agent.c tests/unit/unit.h
tests_unit_test_fence_agent_LDADD = $(DECIDE_LIBS) $(UV_LIBS)
check_PROGRAMS += tests/unit/test_host_core
HOST_TEST_SOURCES = tests/unit/host_fixture.c tests/unit/host_fixture.h \
	tests/unit/small_cluster.c tests/unit/small_cluster.h tests/unit/unit.h
tests_unit_test_host_core_SOURCES = tests/unit/test_host_core.c $(HOST_TEST_SOURCES)
tests_unit_test_host_core_LDADD = $(DECIDE_LIBS)
check_PROGRAMS += tests/unit/test_votes
tests_unit_test_votes_SOURCES = tests/unit/test_votes.c tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_votes_LDADD = $(DECIDE_LIBS)
check_PROGRAMS += tests/unit/test_host_turn
tests_unit_test_host_turn_SOURCES = tests/unit/test_host_turn.c $(HOST_TEST_SOURCES)
tests_unit_test_host_turn_LDADD = $(DECIDE_LIBS)
check_PROGRAMS += tests/unit/test_port_probe
tests_unit_test_port_probe_SOURCES = tests/unit/test_port_probe.c tests/unit/unit.h
tests_unit_test_port_probe_LDADD = $(DECIDE_LIBS)
check_PROGRAMS += tests/unit/test_host_leave
tests_unit_test_host_leave_SOURCES = tests/unit/test_host_leave.c $(HOST_TEST_SOURCES)
tests_unit_test_host_leave_LDADD = $(DECIDE_LIBS)
check_PROGRAMS += tests/unit/test_host_migration
tests_unit_test_host_migration_SOURCES = tests/unit/test_host_migration.c $(HOST_TEST_SOURCES)
tests_unit_test_host_migration_LDADD = $(DECIDE_LIBS)
check_PROGRAMS += tests/unit/test_host_disks
tests_unit_test_host_disks_SOURCES = tests/unit/test_host_disks.c $(HOST_TEST_SOURCES)
tests_unit_test_host_disks_LDADD = $(DECIDE_LIBS)
check_PROGRAMS += tests/unit/test_host_postcopy
tests_unit_test_host_postcopy_SOURCES = tests/unit/test_host_postcopy.c $(HOST_TEST_SOURCES)
tests_unit_test_host_postcopy_LDADD = $(DECIDE_LIBS)
check_PROGRAMS += tests/unit/test_level
tests_unit_test_level_SOURCES = tests/unit/test_level.c \
	tests/unit/cluster_world.c tests/unit/cluster_world.h \
	tests/unit/leader_fixture.c tests/unit/leader_fixture.h \
	tests/unit/small_cluster.c tests/unit/small_cluster.h tests/unit/unit.h
tests_unit_test_level_LDADD = $(DECIDE_LIBS)
check_PROGRAMS += tests/unit/test_host_addresses
tests_unit_test_host_addresses_SOURCES = tests/unit/test_host_addresses.c $(HOST_TEST_SOURCES)
tests_unit_test_host_addresses_LDADD = $(DECIDE_LIBS)
check_PROGRAMS += tests/unit/test_host_clock
tests_unit_test_host_clock_SOURCES = tests/unit/test_host_clock.c tests/unit/unit.h
tests_unit_test_host_clock_LDADD = $(DECIDE_LIBS)
check_PROGRAMS += tests/unit/test_twin
tests_unit_test_twin_SOURCES = tests/unit/test_twin.c \
	tests/unit/leader_fixture.c tests/unit/leader_fixture.h \
	tests/unit/small_cluster.c tests/unit/small_cluster.h tests/unit/unit.h
tests_unit_test_twin_LDADD = $(DECIDE_LIBS) $(OPENSSL_LIBS)
check_PROGRAMS += tests/unit/test_controller
tests_unit_test_controller_SOURCES = tests/unit/test_controller.c \
	tests/unit/leader_fixture.c tests/unit/leader_fixture.h \
	tests/unit/small_cluster.c tests/unit/small_cluster.h tests/unit/unit.h
tests_unit_test_controller_LDADD = $(DECIDE_LIBS)
check_PROGRAMS += tests/unit/test_cluster_clock
tests_unit_test_cluster_clock_SOURCES = tests/unit/test_cluster_clock.c \
	tests/unit/leader_fixture.c tests/unit/leader_fixture.h \
	tests/unit/small_cluster.c tests/unit/small_cluster.h tests/unit/unit.h
tests_unit_test_cluster_clock_LDADD = $(DECIDE_LIBS)
check_PROGRAMS += tests/unit/test_start_elsewhere
tests_unit_test_start_elsewhere_SOURCES = tests/unit/test_start_elsewhere.c \
	tests/unit/leader_fixture.c tests/unit/leader_fixture.h $(HOST_TEST_SOURCES)
tests_unit_test_start_elsewhere_LDADD = $(DECIDE_LIBS)
check_PROGRAMS += tests/unit/test_many_vms
tests_unit_test_many_vms_SOURCES = tests/unit/test_many_vms.c \
	tests/unit/watched_records.c tests/unit/watched_records.h \
	tests/unit/leader_fixture.c tests/unit/leader_fixture.h $(HOST_TEST_SOURCES)
tests_unit_test_many_vms_LDADD = $(DECIDE_LIBS)
check_PROGRAMS += tests/unit/test_controller_disks
tests_unit_test_controller_disks_SOURCES = tests/unit/test_controller_disks.c \
	tests/unit/leader_fixture.c tests/unit/leader_fixture.h \
	tests/unit/small_cluster.c tests/unit/small_cluster.h tests/unit/unit.h
tests_unit_test_controller_disks_LDADD = $(DECIDE_LIBS)
check_PROGRAMS += tests/unit/test_controller_backups
tests_unit_test_controller_backups_SOURCES = tests/unit/test_controller_backups.c \
	tests/unit/leader_fixture.c tests/unit/leader_fixture.h \
	tests/unit/small_cluster.c tests/unit/small_cluster.h tests/unit/unit.h
tests_unit_test_controller_backups_LDADD = $(DECIDE_LIBS)
check_PROGRAMS += tests/unit/test_controller_off
tests_unit_test_controller_off_SOURCES = tests/unit/test_controller_off.c \
	tests/unit/leader_fixture.c tests/unit/leader_fixture.h \
	tests/unit/small_cluster.c tests/unit/small_cluster.h tests/unit/unit.h
tests_unit_test_controller_off_LDADD = $(DECIDE_LIBS)
check_PROGRAMS += tests/unit/test_controller_remove
tests_unit_test_controller_remove_SOURCES = tests/unit/test_controller_remove.c \
	tests/unit/leader_fixture.c tests/unit/leader_fixture.h \
	tests/unit/small_cluster.c tests/unit/small_cluster.h tests/unit/unit.h
tests_unit_test_controller_remove_LDADD = $(DECIDE_LIBS)
noinst_PROGRAMS += tests/agent/fake_vm
tests_agent_fake_vm_SOURCES = tests/agent/fake_vm.c
tests_agent_fake_vm_LDADD = proto/libproto.a base/libbase.a $(PROTOBUF_C_LIBS) $(ZLIB_LIBS)
noinst_PROGRAMS += tests/unit/fake_vmm
tests_unit_fake_vmm_SOURCES = tests/unit/fake_vmm.c
tests_unit_fake_vmm_LDADD = proto/libproto.a base/libbase.a $(PROTOBUF_C_LIBS) $(ZLIB_LIBS)
check_PROGRAMS += tests/unit/test_vmm_supervisor
tests_unit_test_vmm_supervisor_SOURCES = tests/unit/test_vmm_supervisor.c tests/unit/unit.h
tests_unit_test_vmm_supervisor_LDADD = node-agent/libagent.a consensus/libconsensus.a proto/libproto.a base/libbase.a \
	$(JANSSON_LIBS) $(UV_LIBS) $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_syslog
tests_unit_test_syslog_SOURCES = tests/unit/test_syslog.c
tests_unit_test_syslog_LDADD = node-agent/libagent.a proto/libproto.a base/libbase.a \
	$(UV_LIBS) $(JANSSON_LIBS) $(PROTOBUF_C_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_webhook_body
tests_unit_test_webhook_body_SOURCES = tests/unit/test_webhook_body.c tests/unit/unit.h
tests_unit_test_webhook_body_LDADD = node-agent/libagent.a $(JANSSON_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_directory
tests_unit_test_directory_SOURCES = tests/unit/test_directory.c tests/unit/cluster_world.c tests/unit/cluster_world.h tests/unit/unit.h
tests_unit_test_directory_LDADD = $(AGENT_UNIT_LIBS)
check_PROGRAMS += tests/unit/test_notify
tests_unit_test_notify_SOURCES = tests/unit/test_notify.c tests/unit/unit.h
tests_unit_test_notify_LDADD = node-agent/libagent.a consensus/libconsensus.a proto/libproto.a base/libbase.a \
	$(JANSSON_LIBS) $(UV_LIBS) $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_web_answer
tests_unit_test_web_answer_SOURCES = tests/unit/test_web_answer.c tests/unit/unit.h
tests_unit_test_web_answer_LDADD = node-agent/libagent.a base/libbase.a $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_web_fetch
tests_unit_test_web_fetch_SOURCES = tests/unit/test_web_fetch.c tests/unit/unit.h
tests_unit_test_web_fetch_LDADD = node-agent/libagent.a base/libbase.a $(UV_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_downloads
tests_unit_test_downloads_SOURCES = tests/unit/test_downloads.c tests/unit/unit.h
tests_unit_test_downloads_LDADD = node-agent/libagent.a base/libbase.a $(UV_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_figures
tests_unit_test_figures_SOURCES = tests/unit/test_figures.c tests/unit/unit.h
tests_unit_test_figures_LDADD = node-agent/libagent.a proto/libproto.a base/libbase.a $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_spare_devices
tests_unit_test_spare_devices_SOURCES = tests/unit/test_spare_devices.c tests/unit/unit.h
tests_unit_test_spare_devices_LDADD = node-agent/libagent.a base/libbase.a $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_networkd_text
tests_unit_test_networkd_text_SOURCES = tests/unit/test_networkd_text.c tests/unit/unit.h
tests_unit_test_networkd_text_LDADD = node-agent/libagent.a base/libbase.a $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_ifupdown_text
tests_unit_test_ifupdown_text_SOURCES = tests/unit/test_ifupdown_text.c tests/unit/unit.h
tests_unit_test_ifupdown_text_LDADD = node-agent/libagent.a base/libbase.a $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_tool_run
tests_unit_test_tool_run_SOURCES = tests/unit/test_tool_run.c tests/unit/unit.h
tests_unit_test_tool_run_LDADD = node-agent/libagent.a base/libbase.a $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_thin_loss
tests_unit_test_thin_loss_SOURCES = tests/unit/test_thin_loss.c tests/unit/unit.h
tests_unit_test_thin_loss_LDADD = node-agent/libagent.a base/libbase.a $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_disk_pool
tests_unit_test_disk_pool_SOURCES = tests/unit/test_disk_pool.c tests/unit/lvm_model.c tests/unit/lvm_model.h tests/unit/unit.h
tests_unit_test_disk_pool_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=open,--wrap=ioctl
tests_unit_test_disk_pool_LDADD = node-agent/libagent.a consensus/libconsensus.a proto/libproto.a base/libbase.a \
	$(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(UV_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_typed_key
tests_unit_test_typed_key_SOURCES = tests/unit/test_typed_key.c tests/unit/unit.h
tests_unit_test_typed_key_LDADD = base/libbase.a $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_drbd_peer
tests_unit_test_drbd_peer_SOURCES = tests/unit/test_drbd_peer.c tests/unit/unit.h
tests_unit_test_drbd_peer_LDADD = node-agent/libagent.a base/libbase.a $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_storage_text
tests_unit_test_storage_text_SOURCES = tests/unit/test_storage_text.c tests/unit/unit.h
tests_unit_test_storage_text_LDADD = node-agent/libagent.a base/libbase.a $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_cloud_seed
tests_unit_test_cloud_seed_SOURCES = tests/unit/test_cloud_seed.c tests/unit/unit.h
tests_unit_test_cloud_seed_LDADD = node-agent/libagent.a proto/libproto.a base/libbase.a \
	$(JANSSON_LIBS) $(UV_LIBS) $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_windows_answers
tests_unit_test_windows_answers_SOURCES = tests/unit/test_windows_answers.c tests/unit/unit.h
tests_unit_test_windows_answers_LDADD = node-agent/libagent.a consensus/libconsensus.a proto/libproto.a base/libbase.a \
	$(JANSSON_LIBS) $(UV_LIBS) $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_vmm_command
tests_unit_test_vmm_command_SOURCES = tests/unit/test_vmm_command.c tests/unit/unit.h
tests_unit_test_vmm_command_LDADD = node-agent/libagent.a consensus/libconsensus.a proto/libproto.a base/libbase.a \
	$(JANSSON_LIBS) $(UV_LIBS) $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_vmm_processor
tests_unit_test_vmm_processor_SOURCES = tests/unit/test_vmm_processor.c tests/unit/unit.h
tests_unit_test_vmm_processor_LDADD = node-agent/libagent.a proto/libproto.a base/libbase.a $(UV_LIBS) $(PROTOBUF_C_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_frame_link
tests_unit_test_frame_link_SOURCES = tests/unit/test_frame_link.c tests/unit/unit.h
tests_unit_test_frame_link_LDADD = node-agent/libagent.a proto/libproto.a base/libbase.a \
	$(JANSSON_LIBS) $(UV_LIBS) $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_keeper
tests_unit_test_keeper_SOURCES = tests/unit/test_keeper.c tests/unit/unit.h
tests_unit_test_keeper_LDADD = node-agent/libagent.a consensus/libconsensus.a fencing/libfencing.a proto/libproto.a base/libbase.a \
	$(JANSSON_LIBS) $(UV_LIBS) $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_vmm_real
tests_unit_test_vmm_real_SOURCES = tests/unit/test_vmm_real.c tests/unit/unit.h
tests_unit_test_vmm_real_LDADD = node-agent/libagent.a consensus/libconsensus.a proto/libproto.a base/libbase.a \
	$(JANSSON_LIBS) $(UV_LIBS) $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(UNIT_LIBS)
API_TEST_LIBS = node-agent/libagent.a consensus/libconsensus.a fencing/libfencing.a proto/libproto.a base/libbase.a \
	$(JANSSON_LIBS) $(OPENSSL_LIBS) $(UV_LIBS) $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_json
tests_unit_test_json_SOURCES = tests/unit/test_json.c tests/unit/unit.h
tests_unit_test_json_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_test_json_LDADD = $(API_TEST_LIBS)
check_PROGRAMS += tests/unit/test_api_core
API_TEST_SOURCES = tests/unit/fake_backend.c tests/unit/fake_backend.h tests/unit/unit.h tests/unit/pki_fixture.h \
	tests/unit/api_fixture.h tests/unit/api_http_fixture.h
tests_unit_test_api_core_SOURCES = tests/unit/test_api_core.c $(API_TEST_SOURCES)
check_PROGRAMS += tests/unit/test_api_access
tests_unit_test_api_access_SOURCES = tests/unit/test_api_access.c $(API_TEST_SOURCES)
tests_unit_test_api_access_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_test_api_access_LDADD = $(API_TEST_LIBS)
check_PROGRAMS += tests/unit/test_api_guard
tests_unit_test_api_guard_SOURCES = tests/unit/test_api_guard.c tests/unit/unit.h
tests_unit_test_api_guard_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_test_api_guard_LDADD = $(API_TEST_LIBS)
check_PROGRAMS += tests/unit/test_api_login
tests_unit_test_api_login_SOURCES = tests/unit/test_api_login.c $(API_TEST_SOURCES)
tests_unit_test_api_login_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_test_api_login_LDADD = $(API_TEST_LIBS)
check_PROGRAMS += tests/unit/test_agent_session_key
tests_unit_test_agent_session_key_SOURCES = tests/unit/test_agent_session_key.c tests/unit/unit.h
tests_unit_test_agent_session_key_LDADD = $(API_TEST_LIBS)
check_PROGRAMS += tests/unit/test_api_apply
tests_unit_test_api_apply_SOURCES = tests/unit/test_api_apply.c $(API_TEST_SOURCES)
tests_unit_test_api_apply_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_test_api_apply_LDADD = $(API_TEST_LIBS)
check_PROGRAMS += tests/unit/test_api_gzip
tests_unit_test_api_gzip_SOURCES = tests/unit/test_api_gzip.c tests/unit/unit.h
tests_unit_test_api_gzip_LDADD = $(API_TEST_LIBS)
check_PROGRAMS += tests/unit/test_http_head
tests_unit_test_http_head_SOURCES = tests/unit/test_http_head.c tests/unit/unit.h
tests_unit_test_http_head_LDADD = $(API_TEST_LIBS)
check_PROGRAMS += tests/unit/test_web_socket
tests_unit_test_web_socket_SOURCES = tests/unit/test_web_socket.c tests/unit/unit.h
tests_unit_test_web_socket_LDADD = $(API_TEST_LIBS)
check_PROGRAMS += tests/unit/test_http_chunked
tests_unit_test_http_chunked_SOURCES = tests/unit/test_http_chunked.c tests/unit/unit.h
tests_unit_test_http_chunked_LDADD = $(API_TEST_LIBS)
check_PROGRAMS += tests/unit/test_api_list
tests_unit_test_api_list_SOURCES = tests/unit/test_api_list.c $(API_TEST_SOURCES)
tests_unit_test_api_list_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_test_api_list_LDADD = $(API_TEST_LIBS)
check_PROGRAMS += tests/unit/test_report
tests_unit_test_report_SOURCES = tests/unit/test_report.c $(API_TEST_SOURCES)
tests_unit_test_report_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_test_report_LDADD = cli/libcli.a $(API_TEST_LIBS) $(CURL_LIBS) $(FYAML_LIBS) $(LWS_LIBS) $(ARCHIVE_LIBS)
check_PROGRAMS += tests/unit/test_api_rights
tests_unit_test_api_rights_SOURCES = tests/unit/test_api_rights.c $(API_TEST_SOURCES)
tests_unit_test_api_rights_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_test_api_rights_LDADD = $(API_TEST_LIBS)
check_PROGRAMS += tests/unit/test_api_restore
tests_unit_test_api_restore_SOURCES = tests/unit/test_api_restore.c $(API_TEST_SOURCES)
tests_unit_test_api_restore_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_test_api_restore_LDADD = $(API_TEST_LIBS)
check_PROGRAMS += tests/unit/test_api_disk
tests_unit_test_api_disk_SOURCES = tests/unit/test_api_disk.c $(API_TEST_SOURCES)
tests_unit_test_api_disk_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_test_api_disk_LDADD = $(API_TEST_LIBS)
check_PROGRAMS += tests/unit/test_api_leader
tests_unit_test_api_leader_SOURCES = tests/unit/test_api_leader.c $(API_TEST_SOURCES)
tests_unit_test_api_leader_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_test_api_leader_LDADD = $(API_TEST_LIBS)
tests_unit_test_api_core_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_test_api_core_LDADD = $(API_TEST_LIBS)
check_PROGRAMS += tests/unit/test_api_http
check_PROGRAMS += tests/unit/test_api_console
tests_unit_test_api_console_SOURCES = tests/unit/test_api_console.c $(API_TEST_SOURCES)
tests_unit_test_api_console_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS) $(CURL_CFLAGS)
tests_unit_test_api_console_LDADD = $(API_TEST_LIBS) $(CURL_LIBS)
tests_unit_test_api_http_SOURCES = tests/unit/test_api_http.c $(API_TEST_SOURCES)
tests_unit_test_api_http_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS) $(CURL_CFLAGS)
tests_unit_test_api_http_LDADD = $(API_TEST_LIBS) $(CURL_LIBS)
check_PROGRAMS += tests/unit/test_port_guard
tests_unit_test_port_guard_SOURCES = tests/unit/test_port_guard.c tests/unit/unit.h
tests_unit_test_port_guard_LDADD = node-agent/libagent.a vmm/libvmm.a base/libbase.a $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_vlan
tests_unit_test_vlan_SOURCES = tests/unit/test_vlan.c tests/unit/unit.h
tests_unit_test_vlan_LDADD = node-agent/libagent.a vmm/libvmm.a base/libbase.a $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_tap
tests_unit_test_tap_SOURCES = tests/unit/test_tap.c tests/unit/unit.h
tests_unit_test_tap_LDADD = node-agent/libagent.a vmm/libvmm.a base/libbase.a $(UNIT_LIBS)
check_SCRIPTS += tests/unit/test_openapi tests/unit/test_docs
EXTRA_DIST += tests/unit/test_openapi tests/unit/test_docs docs/api.md docs/openapi.yaml docs/make-api-fields
check_PROGRAMS += tests/unit/test_join_token
tests_unit_test_join_token_SOURCES = tests/unit/test_join_token.c tests/unit/unit.h
tests_unit_test_join_token_LDADD = node-agent/libagent.a proto/libproto.a base/libbase.a \
	$(OPENSSL_LIBS) $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(UNIT_LIBS)

# ---- cli ----
check_PROGRAMS += tests/unit/test_cli
tests_unit_test_cli_SOURCES = tests/unit/test_cli.c
tests_unit_test_cli_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_test_cli_LDADD = cli/libcli.a proto/libproto.a base/libbase.a $(CURL_LIBS) $(JANSSON_LIBS) $(FYAML_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_shutdown_judge
tests_unit_test_shutdown_judge_SOURCES = tests/unit/test_shutdown_judge.c tests/unit/unit.h
tests_unit_test_shutdown_judge_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_test_shutdown_judge_LDADD = cli/libcli.a proto/libproto.a base/libbase.a $(CURL_LIBS) $(JANSSON_LIBS) $(FYAML_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_backup_last
tests_unit_test_backup_last_SOURCES = tests/unit/test_backup_last.c
tests_unit_test_backup_last_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_test_backup_last_LDADD = cli/libcli.a proto/libproto.a base/libbase.a $(CURL_LIBS) $(JANSSON_LIBS) $(FYAML_LIBS) $(UNIT_LIBS)
EXTRA_DIST += tests/unit/backup_last.json
check_PROGRAMS += tests/unit/test_user_data
tests_unit_test_user_data_SOURCES = tests/unit/test_user_data.c tests/unit/unit.h
tests_unit_test_user_data_LDADD = cli/libcli.a base/libbase.a $(FYAML_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_time_text
tests_unit_test_time_text_SOURCES = tests/unit/test_time_text.c tests/unit/unit.h
tests_unit_test_time_text_LDADD = cli/libcli.a base/libbase.a $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_table
tests_unit_test_table_SOURCES = tests/unit/test_table.c
tests_unit_test_table_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_test_table_LDADD = cli/libcli.a proto/libproto.a base/libbase.a $(CURL_LIBS) $(JANSSON_LIBS) $(FYAML_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_unpack
tests_unit_test_unpack_SOURCES = tests/unit/test_unpack.c
tests_unit_test_unpack_LDADD = cli/libcli.a proto/libproto.a base/libbase.a $(UNIT_LIBS) $(ARCHIVE_LIBS) $(ZLIB_LIBS)
check_PROGRAMS += tests/unit/test_ovf
tests_unit_test_ovf_SOURCES = tests/unit/test_ovf.c
tests_unit_test_ovf_LDADD = cli/libcli.a base/libbase.a $(XML_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_disk_chain
tests_unit_test_disk_chain_SOURCES = tests/unit/test_disk_chain.c
tests_unit_test_disk_chain_LDADD = cli/libcli.a proto/libproto.a base/libbase.a $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_vmdk_parts
tests_unit_test_vmdk_parts_SOURCES = tests/unit/test_vmdk_parts.c
tests_unit_test_vmdk_parts_LDADD = cli/libcli.a proto/libproto.a base/libbase.a $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_vm_file
tests_unit_test_vm_file_SOURCES = tests/unit/test_vm_file.c
tests_unit_test_vm_file_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_test_vm_file_LDADD = cli/libcli.a proto/libproto.a base/libbase.a $(CURL_LIBS) $(JANSSON_LIBS) $(FYAML_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_spec_fields
tests_unit_test_spec_fields_SOURCES = tests/unit/test_spec_fields.c
tests_unit_test_spec_fields_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS) $(PROTOBUF_C_CFLAGS)
tests_unit_test_spec_fields_LDADD = cli/libcli.a proto/libproto.a base/libbase.a $(CURL_LIBS) $(JANSSON_LIBS) $(FYAML_LIBS) $(LWS_LIBS) $(OPENSSL_LIBS) $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_vm_spec
tests_unit_test_vm_spec_SOURCES = tests/unit/test_vm_spec.c
tests_unit_test_vm_spec_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_test_vm_spec_LDADD = cli/libcli.a proto/libproto.a base/libbase.a $(CURL_LIBS) $(JANSSON_LIBS) $(FYAML_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_vm_windows
tests_unit_test_vm_windows_SOURCES = tests/unit/test_vm_windows.c tests/unit/unit.h
tests_unit_test_vm_windows_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_test_vm_windows_LDADD = $(tests_unit_test_vm_spec_LDADD)
check_PROGRAMS += tests/unit/test_vm_imported
tests_unit_test_vm_imported_SOURCES = tests/unit/test_vm_imported.c tests/unit/unit.h
tests_unit_test_vm_imported_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_test_vm_imported_LDADD = $(drover_LDADD) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_vm_sizes
tests_unit_test_vm_sizes_SOURCES = tests/unit/test_vm_sizes.c tests/unit/unit.h
tests_unit_test_vm_sizes_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_test_vm_sizes_LDADD = $(tests_unit_test_vm_spec_LDADD)

# ---- the tests themselves ----
check_PROGRAMS += tests/unit/test_memory_limit
tests_unit_test_memory_limit_SOURCES = tests/unit/test_memory_limit.c tests/unit/unit.h
tests_unit_test_memory_limit_LDADD = base/libbase.a $(UNIT_LIBS)

# ---- the tree itself ----
check_SCRIPTS += tests/unit/test_includes tests/unit/test_function_files tests/unit/test_lint tests/unit/test_tracked
EXTRA_DIST += tests/unit/test_includes tests/unit/test_function_files tests/unit/test_lint tests/unit/test_tracked tests/lint-exempt .clang-tidy

# ---- node-agent: the agent ----
AGENT_UNIT_LIBS = node-agent/libagent.a consensus/libconsensus.a fencing/libfencing.a \
	proto/libproto.a base/libbase.a $(OPENSSL_LIBS) $(UV_LIBS) $(JANSSON_LIBS) $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_event_store
tests_unit_test_event_store_SOURCES = tests/unit/test_event_store.c tests/unit/unit.h
tests_unit_test_event_store_LDADD = $(AGENT_UNIT_LIBS)
check_PROGRAMS += tests/unit/test_figures_year
tests_unit_test_figures_year_SOURCES = tests/unit/test_figures_year.c tests/unit/unit.h
tests_unit_test_figures_year_LDADD = $(AGENT_UNIT_LIBS)
check_PROGRAMS += tests/unit/test_agent_ports
tests_unit_test_agent_ports_SOURCES = tests/unit/test_agent_ports.c tests/unit/unit.h
tests_unit_test_agent_ports_LDADD = $(AGENT_UNIT_LIBS)
check_PROGRAMS += tests/unit/test_config
tests_unit_test_config_SOURCES = tests/unit/test_config.c tests/unit/unit.h
tests_unit_test_config_LDADD = $(AGENT_UNIT_LIBS)
check_PROGRAMS += tests/unit/test_restore_hold
tests_unit_test_restore_hold_SOURCES = tests/unit/test_restore_hold.c tests/unit/unit.h tests/unit/disk_world.c tests/unit/disk_world.h \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_restore_hold_CPPFLAGS = $(AM_CPPFLAGS) $(UV_CFLAGS) $(OPENSSL_CFLAGS) $(PROTOBUF_C_CFLAGS)
tests_unit_test_restore_hold_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=agent_disks_disk_open,--wrap=agent_backups_program \
	-Wl,--wrap=child_task_start,--wrap=child_task_hold,--wrap=child_task_stop
tests_unit_test_restore_hold_LDADD = $(droverd_LDADD) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_import_work
tests_unit_test_import_work_SOURCES = tests/unit/test_import_work.c tests/unit/unit.h tests/unit/disk_world.c tests/unit/disk_world.h \
	tests/unit/import_world.c tests/unit/import_world.h tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_import_work_CPPFLAGS = $(AM_CPPFLAGS) $(UV_CFLAGS) $(OPENSSL_CFLAGS) $(PROTOBUF_C_CFLAGS) $(JANSSON_CFLAGS)
tests_unit_test_import_work_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=agent_disks_disk_open,--wrap=agent_disks_written \
	-Wl,--wrap=agent_turn_wake,--wrap=propose_command
tests_unit_test_import_work_LDADD = $(droverd_LDADD) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_agent_parts
tests_unit_test_agent_parts_SOURCES = tests/unit/test_agent_parts.c tests/unit/unit.h
tests_unit_test_agent_parts_CPPFLAGS = $(AM_CPPFLAGS) $(UV_CFLAGS)
tests_unit_test_agent_parts_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=agent_parts_create
tests_unit_test_agent_parts_LDADD = $(droverd_LDADD) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_backup_reading
tests_unit_test_backup_reading_SOURCES = tests/unit/test_backup_reading.c tests/unit/unit.h \
	tests/unit/disk_world.c tests/unit/disk_world.h \
	tests/unit/cluster_world.c tests/unit/cluster_world.h
tests_unit_test_backup_reading_CPPFLAGS = $(AM_CPPFLAGS) $(UV_CFLAGS)
tests_unit_test_backup_reading_LDADD = $(droverd_LDADD) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_guest_agent
tests_unit_test_guest_agent_SOURCES = tests/unit/test_guest_agent.c tests/unit/unit.h
tests_unit_test_guest_agent_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_test_guest_agent_LDADD = $(AGENT_UNIT_LIBS)
check_PROGRAMS += tests/unit/test_paths
tests_unit_test_paths_SOURCES = tests/unit/test_paths.c tests/unit/unit.h
tests_unit_test_paths_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/test_link_judge
tests_unit_test_link_judge_SOURCES = tests/unit/test_link_judge.c tests/unit/unit.h
tests_unit_test_link_judge_LDADD = $(AGENT_UNIT_LIBS)
check_PROGRAMS += tests/unit/test_link_table
tests_unit_test_link_table_SOURCES = tests/unit/test_link_table.c tests/unit/unit.h
tests_unit_test_link_table_LDADD = $(AGENT_UNIT_LIBS)
check_PROGRAMS += tests/unit/test_link_meter
tests_unit_test_link_meter_SOURCES = tests/unit/test_link_meter.c tests/unit/unit.h
tests_unit_test_link_meter_LDADD = $(AGENT_UNIT_LIBS)
check_PROGRAMS += tests/unit/test_address_book
tests_unit_test_address_book_SOURCES = tests/unit/test_address_book.c tests/unit/unit.h
tests_unit_test_address_book_LDADD = $(AGENT_UNIT_LIBS)
check_PROGRAMS += tests/unit/test_own_ips
tests_unit_test_own_ips_SOURCES = tests/unit/test_own_ips.c tests/unit/unit.h
tests_unit_test_own_ips_LDADD = $(AGENT_UNIT_LIBS)
check_PROGRAMS += tests/unit/test_node_check
tests_unit_test_node_check_SOURCES = tests/unit/test_node_check.c tests/unit/unit.h
tests_unit_test_node_check_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_test_node_check_LDADD = $(AGENT_UNIT_LIBS)
check_SCRIPTS += tests/unit/test_node_ways
EXTRA_DIST += tests/unit/test_node_ways
check_PROGRAMS += tests/unit/test_link_speed
tests_unit_test_link_speed_SOURCES = tests/unit/test_link_speed.c tests/unit/unit.h
tests_unit_test_link_speed_LDADD = $(AGENT_UNIT_LIBS)
check_PROGRAMS += tests/unit/test_pki
tests_unit_test_pki_SOURCES = tests/unit/test_pki.c tests/unit/unit.h
tests_unit_test_pki_LDADD = $(AGENT_UNIT_LIBS)
check_PROGRAMS += tests/unit/test_api_code
tests_unit_test_api_code_SOURCES = tests/unit/test_api_code.c tests/unit/unit.h
tests_unit_test_api_code_LDADD = $(AGENT_UNIT_LIBS)
check_PROGRAMS += tests/unit/test_own_certificate
tests_unit_test_own_certificate_SOURCES = tests/unit/test_own_certificate.c tests/unit/unit.h
tests_unit_test_own_certificate_LDADD = $(AGENT_UNIT_LIBS)
check_PROGRAMS += tests/unit/test_peers
tests_unit_test_peers_SOURCES = tests/unit/test_peers.c tests/unit/pki_fixture.h tests/unit/unit.h
tests_unit_test_peers_LDADD = $(AGENT_UNIT_LIBS)
check_PROGRAMS += tests/unit/test_agent_vouch
tests_unit_test_agent_vouch_SOURCES = tests/unit/test_agent_vouch.c tests/unit/cluster_world.c tests/unit/cluster_world.h tests/unit/unit.h
tests_unit_test_agent_vouch_LDADD = $(AGENT_UNIT_LIBS)
check_PROGRAMS += tests/unit/test_secret_ring
tests_unit_test_secret_ring_SOURCES = tests/unit/test_secret_ring.c tests/unit/cluster_world.c tests/unit/cluster_world.h tests/unit/unit.h
tests_unit_test_secret_ring_LDADD = $(AGENT_UNIT_LIBS)
check_PROGRAMS += tests/unit/test_agent_settings
tests_unit_test_agent_settings_SOURCES = tests/unit/test_agent_settings.c tests/unit/unit.h
tests_unit_test_agent_settings_LDADD = $(AGENT_UNIT_LIBS)
check_PROGRAMS += tests/unit/test_dial
tests_unit_test_dial_SOURCES = tests/unit/test_dial.c tests/unit/unit.h
tests_unit_test_dial_LDADD = $(AGENT_UNIT_LIBS)
check_PROGRAMS += tests/unit/test_tls_secrets
tests_unit_test_tls_secrets_SOURCES = tests/unit/test_tls_secrets.c tests/unit/unit.h
tests_unit_test_tls_secrets_LDADD = $(AGENT_UNIT_LIBS)
check_PROGRAMS += tests/unit/test_health_judge tests/unit/test_health_smart
tests_unit_test_health_judge_SOURCES = tests/unit/test_health_judge.c tests/unit/health_json.h tests/unit/unit.h
tests_unit_test_health_judge_LDADD = $(AGENT_UNIT_LIBS)
tests_unit_test_health_smart_SOURCES = tests/unit/test_health_smart.c tests/unit/health_json.h tests/unit/unit.h
tests_unit_test_health_smart_LDADD = $(AGENT_UNIT_LIBS)
check_PROGRAMS += tests/unit/test_usb_list tests/unit/test_usb_pipe
tests_unit_test_usb_list_SOURCES = tests/unit/test_usb_list.c tests/unit/unit.h
tests_unit_test_usb_list_LDADD = $(AGENT_UNIT_LIBS)
tests_unit_test_usb_pipe_SOURCES = tests/unit/test_usb_pipe.c tests/unit/unit.h
tests_unit_test_usb_pipe_LDADD = $(AGENT_UNIT_LIBS)
check_PROGRAMS += tests/unit/test_moves
tests_unit_test_moves_SOURCES = tests/unit/test_moves.c \
	tests/unit/moves_fixture.c tests/unit/moves_fixture.h tests/unit/pki_fixture.h tests/unit/unit.h
tests_unit_test_moves_LDADD = $(AGENT_UNIT_LIBS)
check_PROGRAMS += tests/unit/test_moves_opening
tests_unit_test_moves_opening_SOURCES = tests/unit/test_moves_opening.c \
	tests/unit/moves_fixture.c tests/unit/moves_fixture.h tests/unit/pki_fixture.h tests/unit/unit.h
tests_unit_test_moves_opening_LDADD = $(AGENT_UNIT_LIBS)
check_PROGRAMS += tests/unit/test_peers_places
tests_unit_test_peers_places_SOURCES = tests/unit/test_peers_places.c tests/unit/unit.h
tests_unit_test_peers_places_LDADD = $(AGENT_UNIT_LIBS)
check_PROGRAMS += tests/unit/test_agent_service
tests_unit_test_agent_service_SOURCES = tests/unit/test_agent_service.c tests/unit/unit.h
tests_unit_test_agent_service_LDADD = $(AGENT_UNIT_LIBS)
check_PROGRAMS += tests/unit/test_join
tests_unit_test_join_SOURCES = tests/unit/test_join.c tests/unit/pki_fixture.h tests/unit/unit.h
tests_unit_test_join_LDADD = $(AGENT_UNIT_LIBS)
check_PROGRAMS += tests/unit/test_propose
tests_unit_test_propose_SOURCES = tests/unit/test_propose.c tests/unit/unit.h
tests_unit_test_propose_LDADD = $(AGENT_UNIT_LIBS)
check_PROGRAMS += tests/unit/test_state_dir
tests_unit_test_state_dir_SOURCES = tests/unit/test_state_dir.c tests/unit/unit.h
tests_unit_test_state_dir_LDADD = $(AGENT_UNIT_LIBS)

# ---- node-agent/standby ----
STANDBY_TEST_SOURCES = tests/unit/standby_fixture.c tests/unit/standby_fixture.h
THIN_TEST_SOURCES = $(STANDBY_TEST_SOURCES) tests/unit/thin_trees.c tests/unit/thin_trees.h
check_PROGRAMS += tests/unit/test_standby_disks
tests_unit_test_standby_disks_SOURCES = tests/unit/test_standby_disks.c $(STANDBY_TEST_SOURCES) tests/unit/unit.h
tests_unit_test_standby_disks_LDADD = $(STANDBY_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_standby_line
tests_unit_test_standby_line_SOURCES = tests/unit/test_standby_line.c $(STANDBY_TEST_SOURCES) tests/unit/unit.h
tests_unit_test_standby_line_LDADD = $(STANDBY_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_standby_carried
tests_unit_test_standby_carried_SOURCES = tests/unit/test_standby_carried.c $(STANDBY_TEST_SOURCES) tests/unit/unit.h
tests_unit_test_standby_carried_LDADD = $(STANDBY_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_thin_map
tests_unit_test_thin_map_SOURCES = tests/unit/test_thin_map.c $(THIN_TEST_SOURCES) tests/unit/unit.h
tests_unit_test_thin_map_LDADD = $(STANDBY_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/test_site_token
tests_unit_test_site_token_SOURCES = tests/unit/test_site_token.c tests/unit/unit.h
tests_unit_test_site_token_LDADD = $(AGENT_UNIT_LIBS)

# ---- what earlier releases have stored and promised ----
check_SCRIPTS += tests/unit/test_promises tests/unit/test_old_cluster tests/unit/test_old_log tests/unit/test_make_bridge
EXTRA_DIST += tests/unit/golden.h tests/unit/test_promises tests/unit/test_old_cluster tests/unit/test_old_log tests/unit/test_make_bridge tests/golden
noinst_PROGRAMS += tests/golden/levels tests/golden/states
tests_golden_levels_SOURCES = tests/golden/levels.c
tests_golden_levels_LDADD = consensus/libconsensus.a proto/libproto.a base/libbase.a $(PROTOBUF_C_LIBS) $(ZLIB_LIBS)
tests_golden_states_SOURCES = tests/golden/states.c tests/golden/any_command.c tests/golden/any_command.h tests/unit/cluster_scribe.c tests/unit/cluster_scribe.h
tests_golden_states_LDADD = $(CONSENSUS_LIBS)
check_PROGRAMS += tests/unit/test_new_tpm
tests_unit_test_new_tpm_SOURCES = tests/unit/test_new_tpm.c tests/unit/unit.h
tests_unit_test_new_tpm_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_test_new_tpm_LDADD = $(tests_unit_test_vm_spec_LDADD)
check_PROGRAMS += tests/unit/test_secure_keys
tests_unit_test_secure_keys_SOURCES = tests/unit/test_secure_keys.c tests/unit/unit.h
tests_unit_test_secure_keys_LDADD = vmm/libvmm.a base/libbase.a $(UNIT_LIBS)

# ---- importer ----
IMPORTER_TESTS = tests/unit/test_importer_files tests/unit/test_importer_fit tests/unit/test_importer_fuzz tests/unit/test_importer_proxmox tests/unit/test_importer_vsphere
check_SCRIPTS += $(IMPORTER_TESTS)
EXTRA_DIST += $(IMPORTER_TESTS) tests/unit/importer_fixture.py tests/unit/proxmox_fixture.py
