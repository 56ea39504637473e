# SPDX-License-Identifier: Apache-2.0
# The whole cluster on a virtual clock: docs/internals/testing.md.
check_PROGRAMS += tests/sim/sim_cluster
tests_sim_sim_cluster_SOURCES = tests/sim/sim.h \
	tests/sim/sim_power.c \
	tests/sim/sim_agent.c \
	tests/sim/sim_check.c \
	tests/sim/sim_clone.c \
	tests/sim/sim_cluster.c \
	tests/sim/sim_core.c \
	tests/sim/sim_disk.c \
	tests/sim/sim_keeper.c \
	tests/sim/sim_late.c \
	tests/sim/sim_move.c \
	tests/sim/sim_operator.c \
	tests/sim/sim_place.c \
	tests/sim/sim_raft.c \
	tests/sim/sim_refill.c \
	tests/sim/sim_restart.c tests/sim/sim_restart.h \
	tests/sim/sim_stall.c \
	tests/sim/sim_updates.c \
	tests/sim/sim_vmm.c \
	tests/sim/sim_votes.c \
	tests/sim/sim_world.c
tests_sim_sim_cluster_CFLAGS = $(AM_CFLAGS) $(PROTOBUF_C_CFLAGS) $(RAFT_CFLAGS)
tests_sim_sim_cluster_LDADD = node-agent/libagent.a consensus/libconsensus.a fencing/libfencing.a \
	proto/libproto.a base/libbase.a $(RAFT_LIBS) $(PROTOBUF_C_LIBS) $(ZLIB_LIBS)
dist_check_SCRIPTS += tests/sim/test_replay tests/sim/test_disk_rules tests/sim/test_stall_rules tests/sim/test_late_rules
check_PROGRAMS += tests/sim/sim_disks
tests_sim_sim_disks_SOURCES = tests/sim/disks/sim_disks.c tests/sim/disks/sim_disks.h tests/sim/disks/sim_disks_log.c \
	tests/sim/disks/sim_disks_moves.c tests/sim/disks/sim_disks_sectors.c \
	tests/sim/disks/disk_model.c tests/sim/disks/disk_model.h
tests_sim_sim_disks_CFLAGS = $(AM_CFLAGS) $(PROTOBUF_C_CFLAGS)
tests_sim_sim_disks_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=record_free
tests_sim_sim_disks_LDADD = node-agent/libagent.a consensus/libconsensus.a fencing/libfencing.a \
	proto/libproto.a base/libbase.a $(RAFT_LIBS) $(PROTOBUF_C_LIBS) $(ZLIB_LIBS)
check_PROGRAMS += tests/sim/sim_years
tests_sim_sim_years_SOURCES = tests/sim/sim_years.c tests/sim/years_check.c tests/sim/years_host.c tests/sim/years.h \
	tests/unit/support/disk_world.c tests/unit/support/disk_world.h tests/unit/support/cluster_world.c tests/unit/support/cluster_world.h
tests_sim_sim_years_CFLAGS = $(AM_CFLAGS) $(PROTOBUF_C_CFLAGS)
tests_sim_sim_years_LDADD = node-agent/libagent.a consensus/libconsensus.a fencing/libfencing.a \
	proto/libproto.a base/libbase.a $(RAFT_LIBS) $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(UNIT_LIBS)
dist_check_SCRIPTS += tests/sim/test_year_rules
check_PROGRAMS += tests/sim/sim_health
tests_sim_sim_health_SOURCES = tests/sim/sim_health.c tests/unit/support/failing_world.c tests/unit/support/failing_world.h \
	tests/unit/support/move_world.c tests/unit/support/move_world.h tests/unit/support/disk_world.c tests/unit/support/disk_world.h \
	tests/unit/support/cluster_world.c tests/unit/support/cluster_world.h
tests_sim_sim_health_CFLAGS = $(AM_CFLAGS) $(PROTOBUF_C_CFLAGS) $(JANSSON_CFLAGS)
tests_sim_sim_health_LDADD = node-agent/libagent.a consensus/libconsensus.a fencing/libfencing.a \
	proto/libproto.a base/libbase.a $(PROTOBUF_C_LIBS) $(JANSSON_LIBS) $(ZLIB_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/sim/sim_pool_move
tests_sim_sim_pool_move_SOURCES = tests/sim/sim_pool_move.c tests/unit/support/pool_move_world.c tests/unit/support/pool_move_world.h \
	tests/unit/support/shared_world.c tests/unit/support/disk_world.c tests/unit/support/cluster_world.c
tests_sim_sim_pool_move_LDADD = $(DECIDE_LIBS)
check_PROGRAMS += tests/sim/sim_load
tests_sim_sim_load_SOURCES = tests/sim/sim_load.c tests/unit/support/load_world.c tests/unit/support/load_world.h \
	tests/unit/support/failing_world.c tests/unit/support/failing_world.h \
	tests/unit/support/cluster_world.c tests/unit/support/cluster_world.h
tests_sim_sim_load_LDADD = $(DECIDE_LIBS)
check_PROGRAMS += tests/sim/sim_shared
tests_sim_sim_shared_SOURCES = tests/sim/sim_shared.c tests/unit/support/shared_world.c tests/unit/support/shared_world.h \
	tests/unit/support/disk_world.c tests/unit/support/cluster_world.c
tests_sim_sim_shared_LDADD = $(DECIDE_LIBS)
check_PROGRAMS += tests/sim/sim_standby
tests_sim_sim_standby_SOURCES = tests/sim/sim_standby.c tests/sim/sites.h tests/sim/sites_check.c tests/sim/sites_host.c \
	tests/sim/sites_line.c tests/sim/sites_people.c tests/unit/support/standby_world.c tests/unit/support/standby_world.h \
	tests/unit/support/disk_world.c tests/unit/support/disk_world.h tests/unit/support/cluster_world.c tests/unit/support/cluster_world.h
tests_sim_sim_standby_CFLAGS = $(AM_CFLAGS) $(PROTOBUF_C_CFLAGS)
tests_sim_sim_standby_LDADD = node-agent/libagent.a consensus/libconsensus.a fencing/libfencing.a \
	proto/libproto.a base/libbase.a $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(UNIT_LIBS)
dist_check_SCRIPTS += tests/sim/test_standby_rules
check_PROGRAMS += tests/sim/sim_pairs tests/sim/test_recovery
PAIRS_WORLD = tests/sim/pairs/pairs.h tests/sim/pairs/pairs_api.c \
	tests/sim/pairs/pairs_cluster.c tests/sim/pairs/pairs_storage.c tests/sim/pairs/pairs_vmm.c \
	tests/sim/disks/disk_model.c tests/unit/node-agent/api/fake_backend.c \
	tests/unit/support/disk_world.c tests/unit/support/cluster_world.c
tests_sim_test_recovery_SOURCES = tests/sim/pairs/test_recovery.c $(PAIRS_WORLD)
tests_sim_test_recovery_LDADD = $(API_TEST_LIBS)
tests_sim_sim_pairs_SOURCES = tests/sim/pairs/sim_pairs.c tests/sim/pairs/pairs_operations.c $(PAIRS_WORLD)
tests_sim_sim_pairs_LDADD = $(API_TEST_LIBS)
