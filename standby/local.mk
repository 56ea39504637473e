# SPDX-License-Identifier: Apache-2.0
noinst_LIBRARIES += standby/libstandby.a
standby_libstandby_a_SOURCES = \
	standby/disk_receiver.c standby/disk_receiver.h \
	standby/disk_sender.c standby/disk_sender.h \
	standby/extents.c standby/extents.h \
	standby/jobs.c standby/jobs.h \
	standby/maintenance.c standby/maintenance.h \
	standby/offline_seed.c standby/offline_seed.h \
	standby/pool_move/copy_disk.c standby/pool_move/copy_disk.h \
	standby/pool_move/copy_pace.c standby/pool_move/copy_pace.h \
	standby/pool_move/copy_ranges.c standby/pool_move/copy_ranges.h \
	standby/pool_move/copy_shortcut.c standby/pool_move/copy_shortcut.h \
	standby/pool_move/copy_source.c standby/pool_move/copy_source.h \
	standby/pool_move/copy_vmm.c standby/pool_move/copy_vmm.h \
	standby/receive.c standby/receive.h \
	standby/repair/repair.c standby/repair/repair.h \
	standby/repair/repair_chunk.c standby/repair/repair_chunk.h \
	standby/repair/repair_device.c standby/repair/repair_device.h \
	standby/repair/repair_proof.c standby/repair/repair_proof.h \
	standby/repair/repair_search.c standby/repair/repair_search.h \
	standby/repair/repair_watch.c standby/repair/repair_watch.h \
	standby/sandbox.c standby/sandbox.h \
	standby/replica_move/seed.c standby/replica_move/seed.h \
	standby/replica_move/seed_batch.c standby/replica_move/seed_batch.h \
	standby/replica_move/seed_receive.c standby/replica_move/seed_receive.h \
	standby/replica_move/seed_send.c standby/replica_move/seed_send.h \
	standby/send.c standby/send.h \
	standby/serve.c standby/serve.h \
	standby/site_volume.c standby/site_volume.h \
	standby/status_exchange.c standby/status_exchange.h \
	standby/transfer/channel.c standby/transfer/channel.h \
	standby/transfer/compression.c standby/transfer/compression.h \
	standby/transfer/piece_receiver.c standby/transfer/piece_receiver.h \
	standby/transfer/piece_sender.c standby/transfer/piece_sender.h \
	standby/transfer/pipeline.c standby/transfer/pipeline.h \
	standby/transfer/scan.c standby/transfer/scan.h \
	standby/tunnel.c standby/tunnel.h \
	standby/wan_link.c standby/wan_link.h \
	vmm/virtio/vhost_ring.c vmm/virtio/vhost_user.c
standby_libstandby_a_CFLAGS = $(AM_CFLAGS) $(OPENSSL_CFLAGS) $(PROTOBUF_C_CFLAGS) $(ZSTD_CFLAGS) $(SECCOMP_CFLAGS)
STANDBY_LIBS = standby/libstandby.a storage/libstorage.a migration/libmigration.a proto/libproto.a base/libbase.a \
	$(OPENSSL_LIBS) $(PROTOBUF_C_LIBS) $(ZSTD_LIBS) $(SECCOMP_LIBS) $(ZLIB_LIBS) $(MNL_LIBS)
bin_PROGRAMS += drover-standby
drover_standby_SOURCES = standby/main.c
drover_standby_CFLAGS = $(AM_CFLAGS) $(PROTOBUF_C_CFLAGS)
drover_standby_LDADD = $(STANDBY_LIBS)
EXTRA_drover_standby_DEPENDENCIES = standby/libstandby.a storage/libstorage.a migration/libmigration.a proto/libproto.a base/libbase.a
