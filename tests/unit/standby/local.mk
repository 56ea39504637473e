# SPDX-License-Identifier: Apache-2.0
check_PROGRAMS += tests/unit/standby/test_offline_seed
tests_unit_standby_test_offline_seed_SOURCES = tests/unit/standby/test_offline_seed.c $(STANDBY_TEST_SOURCES) \
	tests/unit/support/unit.h
tests_unit_standby_test_offline_seed_LDADD = $(STANDBY_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/standby/test_standby_disks
tests_unit_standby_test_standby_disks_SOURCES = tests/unit/standby/test_standby_disks.c $(STANDBY_TEST_SOURCES) \
	tests/unit/support/unit.h
tests_unit_standby_test_standby_disks_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=volume_open -Wl,--wrap=volume_compare \
	-Wl,--wrap=volume_close
tests_unit_standby_test_standby_disks_LDADD = $(STANDBY_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/standby/test_repair_chunk
tests_unit_standby_test_repair_chunk_SOURCES = tests/unit/standby/test_repair_chunk.c tests/unit/support/unit.h
tests_unit_standby_test_repair_chunk_LDADD = $(STANDBY_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/standby/test_seed_batch
tests_unit_standby_test_seed_batch_SOURCES = tests/unit/standby/test_seed_batch.c $(STANDBY_TEST_SOURCES) \
	tests/unit/support/unit.h
tests_unit_standby_test_seed_batch_LDADD = $(STANDBY_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/standby/test_wan_link
tests_unit_standby_test_wan_link_SOURCES = tests/unit/standby/test_wan_link.c $(STANDBY_TEST_SOURCES) \
	tests/unit/support/unit.h
tests_unit_standby_test_wan_link_LDADD = $(STANDBY_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/standby/test_transfer
tests_unit_standby_test_transfer_SOURCES = tests/unit/standby/test_transfer.c tests/unit/support/unit.h
tests_unit_standby_test_transfer_LDADD = $(STANDBY_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/standby/test_copy_pace
tests_unit_standby_test_copy_pace_SOURCES = tests/unit/standby/test_copy_pace.c tests/unit/support/unit.h
tests_unit_standby_test_copy_pace_LDADD = $(STANDBY_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/standby/test_copy_shortcut
tests_unit_standby_test_copy_shortcut_SOURCES = tests/unit/standby/test_copy_shortcut.c tests/unit/storage/nfs_rig.c
tests_unit_standby_test_copy_shortcut_LDADD = $(STANDBY_LIBS) $(UNIT_LIBS)
EXTRA_tests_unit_standby_test_copy_shortcut_DEPENDENCIES = drover-vmm$(EXEEXT)
