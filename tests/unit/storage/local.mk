# SPDX-License-Identifier: Apache-2.0
check_PROGRAMS += tests/unit/storage/test_disk_pool
tests_unit_storage_test_disk_pool_SOURCES = tests/unit/storage/test_disk_pool.c \
	tests/unit/storage/lvm_model.c tests/unit/storage/lvm_model.h tests/unit/support/unit.h \
	tests/unit/storage/thin_trees.c tests/unit/storage/thin_trees.h
tests_unit_storage_test_disk_pool_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=open,--wrap=ioctl
tests_unit_storage_test_disk_pool_LDADD = node-agent/libagent.a storage/libstorage.a consensus/libconsensus.a proto/libproto.a \
	base/libbase.a $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(UV_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/storage/test_drbd_control
tests_unit_storage_test_drbd_control_SOURCES = tests/unit/storage/test_drbd_control.c \
	tests/unit/support/unit.h
tests_unit_storage_test_drbd_control_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=mnl_socket_sendto,--wrap=mnl_socket_recvfrom,--wrap=sysconf
tests_unit_storage_test_drbd_control_LDADD = storage/libstorage.a base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/storage/test_drbd_metadata
tests_unit_storage_test_drbd_metadata_SOURCES = tests/unit/storage/test_drbd_metadata.c \
	tests/unit/support/unit.h
tests_unit_storage_test_drbd_metadata_LDADD = storage/libstorage.a base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/storage/test_drbd_peer
tests_unit_storage_test_drbd_peer_SOURCES = tests/unit/storage/test_drbd_peer.c \
	tests/unit/support/unit.h
tests_unit_storage_test_drbd_peer_LDADD = storage/libstorage.a base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/storage/test_io_stall
tests_unit_storage_test_io_stall_SOURCES = tests/unit/storage/test_io_stall.c \
	tests/unit/support/unit.h
tests_unit_storage_test_io_stall_LDADD = storage/libstorage.a base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/storage/test_pool_speed
tests_unit_storage_test_pool_speed_SOURCES = tests/unit/storage/test_pool_speed.c \
	tests/unit/support/unit.h
tests_unit_storage_test_pool_speed_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=lvm_is_active,--wrap=lvm_group_uuid,--wrap=lvm_run,--wrap=write_time_measure
tests_unit_storage_test_pool_speed_LDADD = storage/libstorage.a base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/storage/test_storage_text
tests_unit_storage_test_storage_text_SOURCES = tests/unit/storage/test_storage_text.c \
	tests/unit/support/unit.h
tests_unit_storage_test_storage_text_LDADD = storage/libstorage.a base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/storage/test_nfs_chain
tests_unit_storage_test_nfs_chain_SOURCES = tests/unit/storage/test_nfs_chain.c tests/unit/storage/nfs_rig.c \
	tests/unit/storage/bad_file.c tests/unit/storage/bad_file.h \
	tests/unit/storage/nfs_rig.h tests/unit/support/unit.h
tests_unit_storage_test_nfs_chain_LDADD = $(STANDBY_LIBS) $(UNIT_LIBS)
EXTRA_tests_unit_storage_test_nfs_chain_DEPENDENCIES = drover-vmm$(EXEEXT)

check_PROGRAMS += tests/unit/storage/test_thin_map
tests_unit_storage_test_thin_map_SOURCES = tests/unit/storage/test_thin_map.c $(THIN_TEST_SOURCES) \
	tests/unit/support/unit.h
tests_unit_storage_test_thin_map_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=read_ahead_fill
tests_unit_storage_test_thin_map_LDADD = $(STANDBY_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/storage/test_ceph_store
tests_unit_storage_test_ceph_store_SOURCES = tests/unit/storage/test_ceph_store.c tests/unit/support/unit.h
tests_unit_storage_test_ceph_store_LDADD = storage/libstorage.a proto/libproto.a base/libbase.a \
	$(JANSSON_LIBS) $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(UNIT_LIBS)
check_PROGRAMS += tests/unit/storage/test_ceph_monitors
tests_unit_storage_test_ceph_monitors_SOURCES = tests/unit/storage/test_ceph_monitors.c tests/unit/support/unit.h
tests_unit_storage_test_ceph_monitors_LDADD = $(tests_unit_storage_test_ceph_store_LDADD)
