# SPDX-License-Identifier: Apache-2.0
noinst_LIBRARIES += backup/libbackup.a
backup_libbackup_a_SOURCES = \
	backup/backpressure.c backup/backpressure.h \
	backup/child.c backup/child.h \
	backup/chunks.c backup/chunks.h \
	backup/disks.c backup/disks.h \
	backup/failure.c backup/failure.h \
	backup/initramfs.c backup/initramfs.h \
	backup/progress.c backup/progress.h \
	backup/stall.c backup/stall.h \
	backup/files/file_reader.c backup/files/file_reader.h \
	backup/files/file_reader_init.h \
	backup/files/file_reply.c backup/files/file_reply.h \
	backup/files/output_disk.c backup/files/output_disk.h \
	backup/files/tar_clean.c backup/files/tar_clean.h \
	backup/repository/cluster_backup.c backup/repository/cluster_backup.h \
	backup/repository/damage_mark.c backup/repository/damage_mark.h \
	backup/repository/locks.c backup/repository/locks.h \
	backup/repository/offsite_copy.c backup/repository/offsite_copy.h \
	backup/repository/repair.c backup/repository/repair.h \
	backup/repository/repository.c backup/repository/repository.h \
	backup/repository/restic.c backup/repository/restic.h \
	backup/restore/chunk_reader.c backup/restore/chunk_reader.h \
	backup/restore/live.c backup/restore/live.h \
	backup/restore/live_disk.c backup/restore/live_disk.h \
	backup/restore/restore.c backup/restore/restore.h \
	backup/save/cancel.c backup/save/cancel.h \
	backup/save/chunk_view.c backup/save/chunk_view.h \
	backup/save/copy_before_write.c backup/save/copy_before_write.h \
	backup/save/image_source.c backup/save/image_source.h \
	backup/save/pool_source.c backup/save/pool_source.h \
	backup/save/save.c backup/save/save.h \
	backup/target/bucket.c backup/target/bucket.h \
	backup/target/delete_probe.c backup/target/delete_probe.h \
	backup/target/reserve.c backup/target/reserve.h \
	backup/target/sftp.c backup/target/sftp.h \
	backup/target/target.c backup/target/target.h \
	backup/target/unmounter.c backup/target/unmounter.h \
	backup/verify/boot_detect.c backup/verify/boot_detect.h \
	backup/verify/overlay.c backup/verify/overlay.h \
	backup/verify/restore_test.c backup/verify/restore_test.h \
	backup/verify/sandbox.c backup/verify/sandbox.h
nodist_backup_libbackup_a_SOURCES = backup/files/file_reader_init.c
backup/files/file_reader_init.c: backup/files/file-reader-init
	$(AM_V_GEN)$(MKDIR_P) $(@D) && { \
		echo '/* Made of backup/files/file-reader-init. */'; \
		echo '#include "backup/files/file_reader_init.h"'; \
		echo 'const unsigned char file_reader_init[] = {'; \
		od -An -v -tu1 $(srcdir)/backup/files/file-reader-init | sed 's/[0-9][0-9]*/&,/g'; \
		echo '};'; \
		echo 'const size_t file_reader_init_size = sizeof(file_reader_init);'; } > $@.new && mv $@.new $@
CLEANFILES += backup/files/file_reader_init.c
backup_libbackup_a_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS) $(FUSE_CFLAGS) $(PROTOBUF_C_CFLAGS)

bin_PROGRAMS += drover-backup
drover_backup_SOURCES = backup/main.c
drover_backup_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
drover_backup_LDADD = backup/libbackup.a storage/libstorage.a proto/libproto.a base/libbase.a $(JANSSON_LIBS) $(FUSE_LIBS) $(PROTOBUF_C_LIBS) $(ZLIB_LIBS)
