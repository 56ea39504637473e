# SPDX-License-Identifier: Apache-2.0
check_PROGRAMS += tests/unit/migration/test_gate
tests_unit_migration_test_gate_SOURCES = tests/unit/migration/test_gate.c tests/unit/support/unit.h
tests_unit_migration_test_gate_LDADD = $(MIGRATION_TEST_LIBS)

check_PROGRAMS += tests/unit/migration/test_migration_compress
tests_unit_migration_test_migration_compress_SOURCES = tests/unit/migration/test_migration_compress.c \
	tests/unit/support/unit.h
tests_unit_migration_test_migration_compress_LDADD = $(MIGRATION_TEST_LIBS)

check_PROGRAMS += tests/unit/migration/test_migration_dirty_log
tests_unit_migration_test_migration_dirty_log_SOURCES = tests/unit/migration/test_migration_dirty_log.c \
	tests/unit/support/unit.h
tests_unit_migration_test_migration_dirty_log_LDADD = $(MIGRATION_TEST_LIBS)

check_PROGRAMS += tests/unit/migration/test_migration_encrypted
tests_unit_migration_test_migration_encrypted_SOURCES = tests/unit/migration/test_migration_encrypted.c \
	tests/unit/support/unit.h tests/unit/migration/fake_guest.c tests/unit/migration/fake_guest.h
tests_unit_migration_test_migration_encrypted_LDADD = $(MIGRATION_TEST_LIBS)

check_PROGRAMS += tests/unit/migration/test_migration_forward
tests_unit_migration_test_migration_forward_SOURCES = tests/unit/migration/test_migration_forward.c \
	tests/unit/support/unit.h tests/unit/migration/fake_guest.c tests/unit/migration/fake_guest.h \
	tests/unit/migration/fault_transport.c tests/unit/migration/fault_transport.h
tests_unit_migration_test_migration_forward_LDADD = $(MIGRATION_TEST_LIBS)

check_PROGRAMS += tests/unit/migration/test_migration_goals
tests_unit_migration_test_migration_goals_SOURCES = tests/unit/migration/test_migration_goals.c \
	tests/unit/support/unit.h
tests_unit_migration_test_migration_goals_LDADD = $(MIGRATION_TEST_LIBS)

check_PROGRAMS += tests/unit/migration/test_migration_handover
tests_unit_migration_test_migration_handover_SOURCES = tests/unit/migration/test_migration_handover.c \
	tests/unit/support/unit.h
tests_unit_migration_test_migration_handover_LDADD = $(MIGRATION_TEST_LIBS)

check_PROGRAMS += tests/unit/migration/test_migration_move
tests_unit_migration_test_migration_move_SOURCES = tests/unit/migration/test_migration_move.c \
	tests/unit/support/unit.h tests/unit/migration/fake_guest.c tests/unit/migration/fake_guest.h \
	tests/unit/migration/fault_transport.c tests/unit/migration/fault_transport.h
tests_unit_migration_test_migration_move_LDADD = $(MIGRATION_TEST_LIBS)

check_PROGRAMS += tests/unit/migration/test_migration_pace
tests_unit_migration_test_migration_pace_SOURCES = tests/unit/migration/test_migration_pace.c \
	tests/unit/support/unit.h
tests_unit_migration_test_migration_pace_LDADD = $(MIGRATION_TEST_LIBS)

check_PROGRAMS += tests/unit/migration/test_migration_pages
tests_unit_migration_test_migration_pages_SOURCES = tests/unit/migration/test_migration_pages.c \
	tests/unit/support/unit.h
tests_unit_migration_test_migration_pages_LDADD = $(MIGRATION_TEST_LIBS)

check_PROGRAMS += tests/unit/migration/test_migration_plan
tests_unit_migration_test_migration_plan_SOURCES = tests/unit/migration/test_migration_plan.c \
	tests/unit/support/unit.h
tests_unit_migration_test_migration_plan_LDADD = $(MIGRATION_TEST_LIBS)

check_PROGRAMS += tests/unit/migration/test_migration_postcopy
tests_unit_migration_test_migration_postcopy_SOURCES = tests/unit/migration/test_migration_postcopy.c \
	tests/unit/support/unit.h tests/unit/migration/fake_guest.c tests/unit/migration/fake_guest.h \
	tests/unit/migration/fault_transport.c tests/unit/migration/fault_transport.h
tests_unit_migration_test_migration_postcopy_LDADD = $(MIGRATION_TEST_LIBS)

check_PROGRAMS += tests/unit/migration/test_migration_postcopy_window
tests_unit_migration_test_migration_postcopy_window_SOURCES = tests/unit/migration/test_migration_postcopy_window.c \
	tests/unit/support/unit.h
tests_unit_migration_test_migration_postcopy_window_LDADD = $(MIGRATION_TEST_LIBS)

check_PROGRAMS += tests/unit/migration/test_migration_target
tests_unit_migration_test_migration_target_SOURCES = tests/unit/migration/test_migration_target.c \
	tests/unit/support/unit.h tests/unit/migration/fake_guest.c tests/unit/migration/fake_guest.h
tests_unit_migration_test_migration_target_LDADD = $(MIGRATION_TEST_LIBS)

check_PROGRAMS += tests/unit/migration/test_migration_wire
tests_unit_migration_test_migration_wire_SOURCES = tests/unit/migration/test_migration_wire.c \
	tests/unit/support/unit.h
tests_unit_migration_test_migration_wire_LDADD = $(MIGRATION_TEST_LIBS)

check_PROGRAMS += tests/unit/migration/test_migration_zero
tests_unit_migration_test_migration_zero_SOURCES = tests/unit/migration/test_migration_zero.c \
	tests/unit/support/unit.h
tests_unit_migration_test_migration_zero_LDADD = $(MIGRATION_TEST_LIBS)

check_PROGRAMS += tests/unit/migration/test_monitor
tests_unit_migration_test_monitor_SOURCES = tests/unit/migration/test_monitor.c tests/unit/support/unit.h
tests_unit_migration_test_monitor_LDADD = $(MIGRATION_TEST_LIBS)

check_PROGRAMS += tests/unit/migration/test_snapshot
tests_unit_migration_test_snapshot_SOURCES = tests/unit/migration/test_snapshot.c tests/unit/support/unit.h \
	tests/unit/migration/fake_guest.c tests/unit/migration/fake_guest.h
tests_unit_migration_test_snapshot_LDADD = vmm/libvmm.a migration/libmigration.a $(VMM_TEST_LIBS) $(LZ4_LIBS)

check_PROGRAMS += tests/unit/migration/test_transport_handed
tests_unit_migration_test_transport_handed_SOURCES = tests/unit/migration/test_transport_handed.c \
	tests/unit/support/unit.h
tests_unit_migration_test_transport_handed_LDADD = $(MIGRATION_TEST_LIBS)

if HAVE_RDMA
check_PROGRAMS += tests/unit/migration/test_migration_rdma
tests_unit_migration_test_migration_rdma_SOURCES = tests/unit/migration/test_migration_rdma.c \
	tests/unit/support/unit.h tests/unit/migration/fake_guest.c tests/unit/migration/fake_guest.h \
	tests/unit/migration/fake_verbs.c tests/unit/migration/fake_verbs.h
tests_unit_migration_test_migration_rdma_LDADD = $(MIGRATION_TEST_LIBS)

check_PROGRAMS += tests/unit/migration/test_transport_rdma
tests_unit_migration_test_transport_rdma_SOURCES = tests/unit/migration/test_transport_rdma.c \
	tests/unit/support/unit.h
tests_unit_migration_test_transport_rdma_LDADD = $(MIGRATION_TEST_LIBS)
endif

if HAVE_RDMA
check_PROGRAMS += tests/unit/migration/test_transport_rdma_listen
tests_unit_migration_test_transport_rdma_listen_SOURCES = tests/unit/migration/test_transport_rdma_listen.c \
	tests/unit/support/unit.h
tests_unit_migration_test_transport_rdma_listen_LDADD = $(MIGRATION_TEST_LIBS)
endif
