# SPDX-License-Identifier: Apache-2.0
noinst_LIBRARIES += storage/libstorage.a
storage_libstorage_a_SOURCES = \
	storage/byte_ranges.c storage/byte_ranges.h \
	storage/ceph/ceph_access.c storage/ceph/ceph_access.h \
	storage/ceph/ceph_answer.c storage/ceph/ceph_answer.h \
	storage/ceph/ceph_client.c storage/ceph/ceph_client.h \
	storage/ceph/ceph_device.c storage/ceph/ceph_device.h \
	storage/ceph/ceph_fence.c storage/ceph/ceph_fence.h \
	storage/ceph/ceph_image.c storage/ceph/ceph_image.h \
	storage/ceph/ceph_library.c storage/ceph/ceph_library.h \
	storage/ceph/ceph_objects.c storage/ceph/ceph_objects.h \
	storage/ceph/ceph_point.c storage/ceph/ceph_point.h \
	storage/ceph/ceph_ranges.c storage/ceph/ceph_ranges.h \
	storage/ceph/ceph_snapshot.c storage/ceph/ceph_snapshot.h \
	storage/ceph/ceph_stall.c storage/ceph/ceph_stall.h \
	storage/ceph/ceph_store.c storage/ceph/ceph_store.h \
	storage/ceph/ceph_volume.c storage/ceph/ceph_volume.h \
	storage/dead_device.c storage/dead_device.h \
	storage/disk/bad_sector.c storage/disk/bad_sector.h \
	storage/disk/change_copy.c storage/disk/change_copy.h \
	storage/disk/disk_order.h \
	storage/disk/disk_pause.c storage/disk/disk_pause.h \
	storage/disk/disk_snapshot.c storage/disk/disk_snapshot.h \
	storage/disk/disk_task.h \
	storage/disk/disk_work.c storage/disk/disk_work.h \
	storage/disk/snapshot_order.h \
	storage/disk/tracked_snapshot.c storage/disk/tracked_snapshot.h \
	storage/disk/error_trap.c storage/disk/error_trap.h \
	storage/disk/volume_head.c storage/disk/volume_head.h \
	storage/drbd/discard_limit.c storage/drbd/discard_limit.h \
	storage/drbd/drbd_control.c storage/drbd/drbd_control.h \
	storage/drbd/drbd_debug.c storage/drbd/drbd_debug.h \
	storage/drbd/drbd_metadata.c storage/drbd/drbd_metadata.h \
	storage/drbd/drbd_peer.c storage/drbd/drbd_peer.h \
	storage/io_stall.c storage/io_stall.h \
	storage/lvm/disk_pool.c storage/lvm/disk_pool.h \
	storage/lvm/lvm.c storage/lvm/lvm.h \
	storage/lvm/lvm_volume.c storage/lvm/lvm_volume.h \
	storage/lvm/pool_crypt.c storage/lvm/pool_crypt.h \
	storage/lvm/pool_exchange.c storage/lvm/pool_exchange.h \
	storage/lvm/pool_file.c storage/lvm/pool_file.h \
	storage/lvm/pool_speed.c storage/lvm/pool_speed.h \
	storage/lvm/read_ahead.c storage/lvm/read_ahead.h \
	storage/lvm/thin_check.c storage/lvm/thin_check.h \
	storage/lvm/thin_map.c storage/lvm/thin_map.h \
	storage/lvm/thin_metadata.c storage/lvm/thin_metadata.h \
	storage/lvm/thin_snapshot.c storage/lvm/thin_snapshot.h \
	storage/name.c storage/name.h \
	storage/nfs/nfs_chain.c storage/nfs/nfs_chain.h \
	storage/nfs/nfs_fence_test.c storage/nfs/nfs_fence_test.h \
	storage/nfs/nfs_files.c storage/nfs/nfs_files.h \
	storage/nfs/nfs_mount.c storage/nfs/nfs_mount.h \
	storage/nfs/nfs_orphans.c storage/nfs/nfs_orphans.h \
	storage/nfs/nfs_room.c storage/nfs/nfs_room.h \
	storage/nfs/nfs_store.c storage/nfs/nfs_store.h \
	storage/nfs/nfs_volume.c storage/nfs/nfs_volume.h \
	storage/pool.c storage/pool.h \
	storage/pool_forecast.c storage/pool_forecast.h \
	storage/shared/shared_pause.c storage/shared/shared_pause.h \
	storage/shared/shared_snapshot.c storage/shared/shared_snapshot.h \
	storage/shared/store.h \
	storage/shared/store_work.c storage/shared/store_work.h \
	storage/storage_text.c storage/storage_text.h \
	storage/tool_run.c storage/tool_run.h \
	storage/volume.c storage/volume.h \
	storage/write_time.c storage/write_time.h
storage_libstorage_a_CFLAGS = $(AM_CFLAGS) $(PROTOBUF_C_CFLAGS)
