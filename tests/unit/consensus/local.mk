# SPDX-License-Identifier: Apache-2.0
check_PROGRAMS += tests/unit/consensus/commands/test_backups
tests_unit_consensus_commands_test_backups_SOURCES = tests/unit/consensus/commands/test_backups.c \
	tests/unit/support/shared_world.c \
	tests/unit/support/disk_world.c tests/unit/support/disk_world.h tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h
tests_unit_consensus_commands_test_backups_LDADD = $(DECIDE_LIBS) $(JANSSON_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/test_bin
tests_unit_consensus_commands_test_bin_SOURCES = tests/unit/consensus/commands/test_bin.c \
	tests/unit/support/disk_world.c tests/unit/support/disk_world.h tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h
tests_unit_consensus_commands_test_bin_LDADD = $(STATE_TEST_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/test_networks
tests_unit_consensus_commands_test_networks_SOURCES = tests/unit/consensus/commands/test_networks.c \
	tests/unit/support/cluster_world.c tests/unit/support/cluster_world.h
tests_unit_consensus_commands_test_networks_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/pool/test_pools
tests_unit_consensus_commands_pool_test_pools_SOURCES = tests/unit/consensus/commands/pool/test_pools.c \
	tests/unit/support/shared_world.c tests/unit/support/cluster_world.c tests/unit/support/cluster_world.h \
	tests/unit/support/disk_world.c tests/unit/support/disk_world.h
tests_unit_consensus_commands_pool_test_pools_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/test_ups
tests_unit_consensus_commands_test_ups_SOURCES = tests/unit/consensus/commands/test_ups.c \
	tests/unit/support/cluster_world.c tests/unit/support/cluster_world.h
tests_unit_consensus_commands_test_ups_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/test_static_ip
tests_unit_consensus_commands_test_static_ip_SOURCES = tests/unit/consensus/commands/test_static_ip.c \
	tests/unit/support/cluster_world.c tests/unit/support/cluster_world.h
tests_unit_consensus_commands_test_static_ip_LDADD = $(DECIDE_LIBS) $(JANSSON_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/test_cluster_state
tests_unit_consensus_commands_test_cluster_state_SOURCES = tests/unit/consensus/commands/test_cluster_state.c \
	tests/unit/support/cluster_world.c tests/unit/support/cluster_world.h
tests_unit_consensus_commands_test_cluster_state_LDADD = $(STATE_TEST_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/test_cluster_state_disks
tests_unit_consensus_commands_test_cluster_state_disks_SOURCES = \
	tests/unit/consensus/commands/test_cluster_state_disks.c tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h
tests_unit_consensus_commands_test_cluster_state_disks_LDADD = $(STATE_TEST_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/test_cluster_state_failure
tests_unit_consensus_commands_test_cluster_state_failure_SOURCES = \
	tests/unit/consensus/commands/test_cluster_state_failure.c tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h
tests_unit_consensus_commands_test_cluster_state_failure_LDADD = $(STATE_TEST_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/test_cluster_state_health
tests_unit_consensus_commands_test_cluster_state_health_SOURCES = \
	tests/unit/consensus/commands/test_cluster_state_health.c tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h
tests_unit_consensus_commands_test_cluster_state_health_LDADD = $(STATE_TEST_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/test_cluster_state_loss
tests_unit_consensus_commands_test_cluster_state_loss_SOURCES = \
	tests/unit/consensus/commands/test_cluster_state_loss.c tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h
tests_unit_consensus_commands_test_cluster_state_loss_LDADD = $(STATE_TEST_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/test_cluster_state_many
tests_unit_consensus_commands_test_cluster_state_many_SOURCES = \
	tests/unit/consensus/commands/test_cluster_state_many.c tests/unit/support/watched_records.c \
	tests/unit/support/watched_records.h tests/unit/support/disk_world.c tests/unit/support/disk_world.h \
	tests/unit/support/cluster_world.c tests/unit/support/cluster_world.h
tests_unit_consensus_commands_test_cluster_state_many_LDADD = $(STATE_TEST_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/test_cluster_state_memory
tests_unit_consensus_commands_test_cluster_state_memory_SOURCES = \
	tests/unit/consensus/commands/test_cluster_state_memory.c tests/unit/support/cluster_scribe.c \
	tests/unit/support/cluster_scribe.h tests/unit/support/scarce_memory.c tests/unit/support/scarce_memory.h
tests_unit_consensus_commands_test_cluster_state_memory_LDADD = $(STATE_TEST_LIBS)
tests_unit_consensus_commands_test_cluster_state_memory_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=malloc,--wrap=calloc \
	-Wl,--wrap=realloc,--wrap=strdup

check_PROGRAMS += tests/unit/consensus/commands/test_cluster_state_migration
tests_unit_consensus_commands_test_cluster_state_migration_SOURCES = \
	tests/unit/consensus/commands/test_cluster_state_migration.c tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h
tests_unit_consensus_commands_test_cluster_state_migration_LDADD = $(STATE_TEST_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/test_shutdown_tasks
tests_unit_consensus_commands_test_shutdown_tasks_SOURCES = tests/unit/consensus/commands/test_shutdown_tasks.c \
	tests/unit/support/cluster_world.c tests/unit/support/cluster_world.h
tests_unit_consensus_commands_test_shutdown_tasks_LDADD = $(STATE_TEST_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/test_cluster_state_off
tests_unit_consensus_commands_test_cluster_state_off_SOURCES = tests/unit/consensus/commands/test_cluster_state_off.c \
	tests/unit/support/cluster_world.c tests/unit/support/cluster_world.h
tests_unit_consensus_commands_test_cluster_state_off_LDADD = $(STATE_TEST_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/test_cluster_state_postcopy
tests_unit_consensus_commands_test_cluster_state_postcopy_SOURCES = \
	tests/unit/consensus/commands/test_cluster_state_postcopy.c tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h
tests_unit_consensus_commands_test_cluster_state_postcopy_LDADD = $(STATE_TEST_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/test_cluster_state_power
tests_unit_consensus_commands_test_cluster_state_power_SOURCES = \
	tests/unit/consensus/commands/test_cluster_state_power.c tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h
tests_unit_consensus_commands_test_cluster_state_power_LDADD = $(STATE_TEST_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/test_cluster_state_random
tests_unit_consensus_commands_test_cluster_state_random_SOURCES = \
	tests/unit/consensus/commands/test_cluster_state_random.c tests/unit/support/cluster_scribe.c \
	tests/unit/support/cluster_scribe.h tests/unit/support/stored_reasons.h
tests_unit_consensus_commands_test_cluster_state_random_LDADD = $(STATE_TEST_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/test_cluster_state_restart
tests_unit_consensus_commands_test_cluster_state_restart_SOURCES = \
	tests/unit/consensus/commands/test_cluster_state_restart.c tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h
tests_unit_consensus_commands_test_cluster_state_restart_LDADD = $(STATE_TEST_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/test_vm_gate
tests_unit_consensus_commands_test_vm_gate_SOURCES = \
	tests/unit/consensus/commands/test_vm_gate.c tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h
tests_unit_consensus_commands_test_vm_gate_LDADD = $(STATE_TEST_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/test_restart_task
tests_unit_consensus_commands_test_restart_task_SOURCES = \
	tests/unit/consensus/commands/test_restart_task.c tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h
tests_unit_consensus_commands_test_restart_task_LDADD = $(STATE_TEST_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/test_vm_live
tests_unit_consensus_commands_test_vm_live_SOURCES = tests/unit/consensus/commands/test_vm_live.c \
	tests/unit/support/cluster_world.c tests/unit/support/cluster_world.h
tests_unit_consensus_commands_test_vm_live_LDADD = $(STATE_TEST_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/test_cluster_state_spec
tests_unit_consensus_commands_test_cluster_state_spec_SOURCES = \
	tests/unit/consensus/commands/test_cluster_state_spec.c tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h
tests_unit_consensus_commands_test_cluster_state_spec_LDADD = $(STATE_TEST_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/test_cluster_state_token
tests_unit_consensus_commands_test_cluster_state_token_SOURCES = \
	tests/unit/consensus/commands/test_cluster_state_token.c tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h
tests_unit_consensus_commands_test_cluster_state_token_LDADD = $(STATE_TEST_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/test_cluster_state_reroute
tests_unit_consensus_commands_test_cluster_state_reroute_SOURCES = tests/unit/consensus/commands/test_cluster_state_reroute.c \
	tests/unit/support/cluster_world.c tests/unit/support/cluster_world.h
tests_unit_consensus_commands_test_cluster_state_reroute_LDADD = $(STATE_TEST_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/test_cluster_state_transport
tests_unit_consensus_commands_test_cluster_state_transport_SOURCES = \
	tests/unit/consensus/commands/test_cluster_state_transport.c tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h
tests_unit_consensus_commands_test_cluster_state_transport_LDADD = $(STATE_TEST_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/test_cluster_state_usb
tests_unit_consensus_commands_test_cluster_state_usb_SOURCES = tests/unit/consensus/commands/test_cluster_state_usb.c \
	tests/unit/support/cluster_world.c tests/unit/support/cluster_world.h
tests_unit_consensus_commands_test_cluster_state_usb_LDADD = $(STATE_TEST_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/test_cluster_state_vm
tests_unit_consensus_commands_test_cluster_state_vm_SOURCES = tests/unit/consensus/commands/test_cluster_state_vm.c \
	tests/unit/support/cluster_world.c tests/unit/support/cluster_world.h
tests_unit_consensus_commands_test_cluster_state_vm_LDADD = $(STATE_TEST_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/test_command
tests_unit_consensus_commands_test_command_SOURCES = tests/unit/consensus/commands/test_command.c \
	tests/unit/support/cluster_world.c tests/unit/support/cluster_world.h
tests_unit_consensus_commands_test_command_LDADD = $(STATE_TEST_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/test_directory
tests_unit_consensus_commands_test_directory_SOURCES = tests/unit/consensus/commands/test_directory.c \
	tests/unit/support/cluster_world.c tests/unit/support/cluster_world.h tests/unit/support/unit.h
tests_unit_consensus_commands_test_directory_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/test_disk_copies
tests_unit_consensus_commands_test_disk_copies_SOURCES = tests/unit/consensus/commands/test_disk_copies.c \
	tests/unit/support/disk_world.c tests/unit/support/disk_world.h tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h
tests_unit_consensus_commands_test_disk_copies_LDADD = $(STATE_TEST_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/test_disk_snapshots
tests_unit_consensus_commands_test_disk_snapshots_SOURCES = tests/unit/consensus/commands/test_disk_snapshots.c \
	tests/unit/support/shared_world.c \
	tests/unit/support/disk_world.c tests/unit/support/disk_world.h tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h
tests_unit_consensus_commands_test_disk_snapshots_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/test_lost_blocks
tests_unit_consensus_commands_test_lost_blocks_SOURCES = tests/unit/consensus/commands/test_lost_blocks.c \
	tests/unit/support/disk_world.c tests/unit/support/disk_world.h tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h tests/unit/support/scarce_memory.c tests/unit/support/scarce_memory.h
tests_unit_consensus_commands_test_lost_blocks_LDADD = $(DECIDE_LIBS)
tests_unit_consensus_commands_test_lost_blocks_LDFLAGS = $(tests_unit_consensus_commands_test_cluster_state_memory_LDFLAGS)
check_PROGRAMS += tests/unit/consensus/commands/test_replica_move
tests_unit_consensus_commands_test_replica_move_SOURCES = tests/unit/consensus/commands/test_replica_move.c \
	tests/unit/support/disk_world.c tests/unit/support/disk_world.h tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h
tests_unit_consensus_commands_test_replica_move_LDADD = $(DECIDE_LIBS)
check_PROGRAMS += tests/unit/consensus/commands/test_disk_verify
tests_unit_consensus_commands_test_disk_verify_SOURCES = tests/unit/consensus/commands/test_disk_verify.c \
	tests/unit/support/disk_world.c tests/unit/support/disk_world.h tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h
tests_unit_consensus_commands_test_disk_verify_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/pool/test_grants
tests_unit_consensus_commands_pool_test_grants_SOURCES = tests/unit/consensus/commands/pool/test_grants.c \
	tests/unit/support/shared_world.c tests/unit/support/disk_world.c tests/unit/support/cluster_world.c
tests_unit_consensus_commands_pool_test_grants_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/pool/test_pool_move
tests_unit_consensus_commands_pool_test_pool_move_SOURCES = tests/unit/consensus/commands/pool/test_pool_move.c \
	tests/unit/support/pool_move_world.c tests/unit/support/pool_move_world.h \
	tests/unit/support/shared_world.c tests/unit/support/disk_world.c tests/unit/support/cluster_world.c
tests_unit_consensus_commands_pool_test_pool_move_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/test_images
tests_unit_consensus_commands_test_images_SOURCES = tests/unit/consensus/commands/test_images.c \
	tests/unit/support/disk_world.c tests/unit/support/disk_world.h tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h
tests_unit_consensus_commands_test_images_LDADD = $(DECIDE_LIBS) $(JANSSON_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/test_imports
tests_unit_consensus_commands_test_imports_SOURCES = tests/unit/consensus/commands/test_imports.c \
	tests/unit/support/shared_world.c tests/unit/support/shared_world.h \
	tests/unit/support/import_world.c tests/unit/support/import_world.h tests/unit/support/disk_world.c \
	tests/unit/support/disk_world.h tests/unit/support/cluster_world.c tests/unit/support/cluster_world.h
tests_unit_consensus_commands_test_imports_LDADD = $(DECIDE_LIBS) $(JANSSON_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/test_level
tests_unit_consensus_commands_test_level_SOURCES = tests/unit/consensus/commands/test_level.c \
	tests/unit/support/cluster_world.c tests/unit/support/cluster_world.h \
	tests/unit/node-agent/decide/leader/leader_fixture.c tests/unit/node-agent/decide/leader/leader_fixture.h \
	tests/unit/support/small_cluster.c tests/unit/support/small_cluster.h tests/unit/support/unit.h
tests_unit_consensus_commands_test_level_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/test_many_vms
tests_unit_consensus_commands_test_many_vms_SOURCES = tests/unit/consensus/commands/test_many_vms.c \
	tests/unit/support/watched_records.c tests/unit/support/watched_records.h \
	tests/unit/node-agent/decide/leader/leader_fixture.c tests/unit/node-agent/decide/leader/leader_fixture.h \
	$(HOST_TEST_SOURCES)
tests_unit_consensus_commands_test_many_vms_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/test_offsite
tests_unit_consensus_commands_test_offsite_SOURCES = tests/unit/consensus/commands/test_offsite.c \
	tests/unit/support/disk_world.c tests/unit/support/disk_world.h tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h
tests_unit_consensus_commands_test_offsite_LDADD = $(DECIDE_LIBS) $(JANSSON_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/test_containers
tests_unit_consensus_commands_test_containers_SOURCES = tests/unit/consensus/commands/test_containers.c \
	tests/unit/support/standby_world.c tests/unit/support/standby_world.h tests/unit/support/disk_world.c \
	tests/unit/support/disk_world.h tests/unit/support/cluster_world.c tests/unit/support/cluster_world.h
tests_unit_consensus_commands_test_containers_LDADD = $(DECIDE_LIBS) $(JANSSON_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/test_standby
tests_unit_consensus_commands_test_standby_SOURCES = tests/unit/consensus/commands/test_standby.c \
	tests/unit/support/shared_world.c \
	tests/sim/pairs/pairs_api.c tests/unit/node-agent/api/fake_backend.c \
	tests/unit/support/standby_world.c tests/unit/support/standby_world.h tests/unit/support/disk_world.c \
	tests/unit/support/disk_world.h tests/unit/support/cluster_world.c tests/unit/support/cluster_world.h
tests_unit_consensus_commands_test_standby_LDADD = $(API_TEST_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/test_machine_levels
tests_unit_consensus_commands_test_machine_levels_SOURCES = tests/unit/consensus/commands/test_machine_levels.c \
	tests/unit/support/standby_world.c tests/unit/support/disk_world.c tests/unit/support/cluster_world.c
tests_unit_consensus_commands_test_machine_levels_LDADD = $(API_TEST_LIBS)

check_PROGRAMS += tests/unit/consensus/commands/test_vm_hardware
tests_unit_consensus_commands_test_vm_hardware_SOURCES = tests/unit/consensus/commands/test_vm_hardware.c \
	tests/unit/support/cluster_world.c tests/unit/support/cluster_world.h
tests_unit_consensus_commands_test_vm_hardware_LDADD = $(STATE_TEST_LIBS)

check_PROGRAMS += tests/unit/consensus/events/test_event
tests_unit_consensus_events_test_event_SOURCES = tests/unit/consensus/events/test_event.c \
	tests/unit/support/cluster_scribe.c tests/unit/support/cluster_scribe.h tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h tests/unit/support/event_sample.h
tests_unit_consensus_events_test_event_LDADD = $(STATE_TEST_LIBS)

check_PROGRAMS += tests/unit/consensus/events/test_reason
tests_unit_consensus_events_test_reason_SOURCES = \
	tests/unit/consensus/events/test_reason.c tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h
tests_unit_consensus_events_test_reason_LDADD = $(STATE_TEST_LIBS)

check_PROGRAMS += tests/unit/consensus/events/test_legacy_wording
tests_unit_consensus_events_test_legacy_wording_SOURCES = tests/unit/consensus/events/test_legacy_wording.c
tests_unit_consensus_events_test_legacy_wording_LDADD = $(STATE_TEST_LIBS)

check_PROGRAMS += tests/unit/consensus/placement/test_balance
tests_unit_consensus_placement_test_balance_SOURCES = tests/unit/consensus/placement/test_balance.c \
	tests/unit/support/shared_world.c tests/unit/support/shared_world.h \
	tests/unit/support/move_world.c tests/unit/support/move_world.h \
	tests/unit/support/disk_world.c tests/unit/support/disk_world.h tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h
tests_unit_consensus_placement_test_balance_LDADD = $(DECIDE_LIBS) $(JANSSON_LIBS)

check_PROGRAMS += tests/unit/consensus/placement/test_placement
tests_unit_consensus_placement_test_placement_SOURCES = tests/unit/consensus/placement/test_placement.c \
	tests/unit/support/cluster_world.c tests/unit/support/cluster_world.h
tests_unit_consensus_placement_test_placement_LDADD = $(STATE_TEST_LIBS)

check_PROGRAMS += tests/unit/consensus/placement/test_placement_processor
tests_unit_consensus_placement_test_placement_processor_SOURCES = \
	tests/unit/consensus/placement/test_placement_processor.c tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h
tests_unit_consensus_placement_test_placement_processor_LDADD = $(STATE_TEST_LIBS)

check_PROGRAMS += tests/unit/consensus/placement/test_placement_rules
tests_unit_consensus_placement_test_placement_rules_SOURCES = tests/unit/consensus/placement/test_placement_rules.c \
	tests/unit/support/cluster_world.c tests/unit/support/cluster_world.h
tests_unit_consensus_placement_test_placement_rules_LDADD = $(STATE_TEST_LIBS)

check_PROGRAMS += tests/unit/consensus/placement/test_planner
tests_unit_consensus_placement_test_planner_SOURCES = tests/unit/consensus/placement/test_planner.c
tests_unit_consensus_placement_test_planner_LDADD = $(STATE_TEST_LIBS)

check_PROGRAMS += tests/unit/consensus/placement/test_restore_plan
tests_unit_consensus_placement_test_restore_plan_SOURCES = tests/unit/consensus/placement/test_restore_plan.c \
	tests/unit/support/disk_world.c tests/unit/support/disk_world.h tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h
tests_unit_consensus_placement_test_restore_plan_LDADD = $(DECIDE_LIBS) $(JANSSON_LIBS)

check_PROGRAMS += tests/unit/consensus/raft/test_raft_folder
tests_unit_consensus_raft_test_raft_folder_SOURCES = tests/unit/consensus/raft/test_raft_folder.c \
	tests/unit/consensus/raft/raft_cluster.c tests/unit/consensus/raft/raft_cluster.h
tests_unit_consensus_raft_test_raft_folder_LDADD = $(CONSENSUS_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/consensus/raft/test_raft_members
tests_unit_consensus_raft_test_raft_members_SOURCES = tests/unit/consensus/raft/test_raft_members.c \
	tests/unit/consensus/raft/raft_cluster.c tests/unit/consensus/raft/raft_cluster.h
tests_unit_consensus_raft_test_raft_members_LDADD = $(CONSENSUS_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/consensus/raft/test_raft_node
tests_unit_consensus_raft_test_raft_node_SOURCES = tests/unit/consensus/raft/test_raft_node.c \
	tests/unit/consensus/raft/raft_cluster.c tests/unit/consensus/raft/raft_cluster.h
tests_unit_consensus_raft_test_raft_node_LDADD = $(CONSENSUS_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/consensus/raft/test_raft_node_disk
tests_unit_consensus_raft_test_raft_node_disk_SOURCES = tests/unit/consensus/raft/test_raft_node_disk.c \
	tests/unit/consensus/raft/raft_cluster.c tests/unit/consensus/raft/raft_cluster.h
tests_unit_consensus_raft_test_raft_node_disk_LDADD = $(CONSENSUS_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/consensus/raft/test_raft_snapshot
tests_unit_consensus_raft_test_raft_snapshot_SOURCES = tests/unit/consensus/raft/test_raft_snapshot.c \
	tests/unit/consensus/raft/raft_cluster.c tests/unit/consensus/raft/raft_cluster.h
tests_unit_consensus_raft_test_raft_snapshot_LDADD = $(CONSENSUS_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/consensus/raft/test_raft_vote
tests_unit_consensus_raft_test_raft_vote_SOURCES = tests/unit/consensus/raft/test_raft_vote.c \
	tests/unit/support/unit.h
tests_unit_consensus_raft_test_raft_vote_LDADD = $(CONSENSUS_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/consensus/raft/test_raft_voters
tests_unit_consensus_raft_test_raft_voters_SOURCES = tests/unit/consensus/raft/test_raft_voters.c \
	tests/unit/support/unit.h
tests_unit_consensus_raft_test_raft_voters_LDADD = $(CONSENSUS_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/consensus/raft/test_state_restore
tests_unit_consensus_raft_test_state_restore_SOURCES = tests/unit/consensus/raft/test_state_restore.c \
	tests/unit/support/import_world.c tests/unit/support/import_world.h tests/unit/support/shared_world.c \
	tests/unit/support/shared_world.h \
	tests/unit/support/disk_world.c tests/unit/support/disk_world.h tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h tests/unit/consensus/raft/raft_cluster.c tests/unit/consensus/raft/raft_cluster.h
tests_unit_consensus_raft_test_state_restore_LDADD = $(CONSENSUS_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/consensus/state/test_access_audit
tests_unit_consensus_state_test_access_audit_SOURCES = tests/unit/consensus/state/test_access_audit.c \
	tests/unit/support/cluster_world.c tests/unit/support/cluster_world.h
tests_unit_consensus_state_test_access_audit_LDADD = $(STATE_TEST_LIBS)

check_PROGRAMS += tests/unit/consensus/state/test_disk
tests_unit_consensus_state_test_disk_SOURCES = tests/unit/consensus/state/test_disk.c \
	tests/unit/support/disk_world.c tests/unit/support/disk_world.h tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h
tests_unit_consensus_state_test_disk_LDADD = $(STATE_TEST_LIBS)

check_PROGRAMS += tests/unit/consensus/state/test_guest_clock
tests_unit_consensus_state_test_guest_clock_SOURCES = tests/unit/consensus/state/test_guest_clock.c \
	tests/unit/support/disk_world.c tests/unit/support/disk_world.h tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h
tests_unit_consensus_state_test_guest_clock_LDADD = $(DECIDE_LIBS)
