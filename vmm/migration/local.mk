# SPDX-License-Identifier: Apache-2.0
# Adds to vmm_libvmm_a_SOURCES, which vmm/local.mk begins.
vmm_libvmm_a_SOURCES += \
	vmm/migration/migrate.c vmm/migration/migrate.h \
	vmm/migration/migrate_departure.c vmm/migration/migrate_departure.h \
	vmm/migration/migrate_guest.c vmm/migration/migrate_guest.h \
	vmm/migration/migrate_log.c vmm/migration/migrate_log.h \
	vmm/migration/migrate_machine.c vmm/migration/migrate_machine.h \
	vmm/migration/migrate_missing.c vmm/migration/migrate_missing.h \
	vmm/migration/migrate_network.c vmm/migration/migrate_network.h \
	vmm/migration/migrate_rdma.c vmm/migration/migrate_rdma.h \
	vmm/migration/migrate_sockets.c vmm/migration/migrate_sockets.h \
	vmm/migration/snapshot.c vmm/migration/snapshot.h \
	vmm/migration/snapshot_folder.c vmm/migration/snapshot_folder.h \
	vmm/migration/snapshot_manifest.c vmm/migration/snapshot_manifest.h \
	vmm/migration/snapshot_pager.c vmm/migration/snapshot_pager.h \
	vmm/migration/snapshot_restore.c vmm/migration/snapshot_restore.h
