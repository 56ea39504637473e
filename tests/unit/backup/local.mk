# SPDX-License-Identifier: Apache-2.0
check_PROGRAMS += tests/unit/backup/test_backup_files
tests_unit_backup_test_backup_files_SOURCES = tests/unit/backup/test_backup_files.c tests/unit/support/unit.h
tests_unit_backup_test_backup_files_LDADD = backup/libbackup.a proto/libproto.a base/libbase.a $(JANSSON_LIBS) $(FUSE_LIBS) \
	$(UNIT_LIBS)

check_PROGRAMS += tests/unit/backup/test_backup_locks
tests_unit_backup_test_backup_locks_SOURCES = tests/unit/backup/test_backup_locks.c tests/unit/support/unit.h
tests_unit_backup_test_backup_locks_LDADD = backup/libbackup.a proto/libproto.a base/libbase.a $(JANSSON_LIBS) $(FUSE_LIBS) \
	$(UNIT_LIBS)

check_PROGRAMS += tests/unit/backup/test_backup_order
tests_unit_backup_test_backup_order_SOURCES = tests/unit/backup/test_backup_order.c tests/unit/support/unit.h
tests_unit_backup_test_backup_order_LDADD = backup/libbackup.a proto/libproto.a base/libbase.a $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(JANSSON_LIBS) $(FUSE_LIBS) \
	$(UNIT_LIBS)

check_PROGRAMS += tests/unit/backup/test_backup_repair
tests_unit_backup_test_backup_repair_SOURCES = tests/unit/backup/test_backup_repair.c tests/unit/support/unit.h
tests_unit_backup_test_backup_repair_LDADD = backup/libbackup.a proto/libproto.a base/libbase.a $(JANSSON_LIBS) $(FUSE_LIBS) \
	$(UNIT_LIBS)

check_PROGRAMS += tests/unit/backup/test_boot_detect
tests_unit_backup_test_boot_detect_SOURCES = tests/unit/backup/test_boot_detect.c tests/unit/support/unit.h
tests_unit_backup_test_boot_detect_LDADD = backup/libbackup.a proto/libproto.a base/libbase.a $(JANSSON_LIBS) $(FUSE_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/backup/test_file_reply
tests_unit_backup_test_file_reply_SOURCES = tests/unit/backup/test_file_reply.c tests/unit/support/unit.h
tests_unit_backup_test_file_reply_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_backup_test_file_reply_LDADD = backup/libbackup.a proto/libproto.a base/libbase.a $(JANSSON_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/backup/test_overlay
tests_unit_backup_test_overlay_SOURCES = tests/unit/backup/test_overlay.c tests/unit/support/unit.h
tests_unit_backup_test_overlay_LDADD = $(tests_unit_backup_test_live_disk_LDADD)

check_PROGRAMS += tests/unit/backup/test_live_disk
tests_unit_backup_test_live_disk_SOURCES = tests/unit/backup/test_live_disk.c tests/unit/support/unit.h
tests_unit_backup_test_live_disk_LDADD = backup/libbackup.a proto/libproto.a base/libbase.a $(JANSSON_LIBS) \
	$(FUSE_LIBS) $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(UNIT_LIBS)

dist_check_SCRIPTS += tests/unit/backup/test_backup_bucket tests/unit/backup/test_backup_copy \
	tests/unit/backup/test_backup_disk tests/unit/backup/test_backup_full tests/unit/backup/test_backup_killed \
	tests/unit/backup/test_backup_shared tests/unit/backup/test_file_paths tests/unit/backup/test_restore_held
dist_check_SCRIPTS += tests/unit/backup/test_backup_busy tests/unit/backup/test_backup_ceph tests/unit/backup/test_backup_exits

noinst_PROGRAMS += tests/unit/backup/file_pool
tests_unit_backup_file_pool_SOURCES = backup/main.c tests/unit/backup/file_pool.c tests/unit/storage/thin_trees.c
tests_unit_backup_file_pool_CPPFLAGS = $(drover_backup_CPPFLAGS)
tests_unit_backup_file_pool_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=lvm_open,--wrap=device_map_message
tests_unit_backup_file_pool_LDADD = $(drover_backup_LDADD)
