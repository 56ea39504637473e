# SPDX-License-Identifier: Apache-2.0
# Adds to vmm_libvmm_a_SOURCES, which vmm/local.mk begins.
vmm_libvmm_a_SOURCES += \
	vmm/storage/block_disk.c vmm/storage/block_disk.h \
	vmm/storage/vars_device.c vmm/storage/vars_device.h \
	vmm/storage/vars_writer.c vmm/storage/vars_writer.h \
	vmm/storage/disk_handed.c vmm/storage/disk_handed.h \
	vmm/storage/disk_identity.c vmm/storage/disk_identity.h \
	vmm/storage/disk_challenge.c vmm/storage/disk_challenge.h \
	vmm/storage/image_export.c vmm/storage/image_export.h \
	vmm/storage/image_sink.c vmm/storage/image_sink.h \
	vmm/storage/check_files.c vmm/storage/check_files.h \
	vmm/storage/image_tool.c vmm/storage/image_tool.h \
	vmm/storage/storage.h \
	vmm/storage/daemon/storage_broker.c vmm/storage/daemon/storage_broker.h \
	vmm/storage/storage_chain.c vmm/storage/storage_chain.h \
	vmm/storage/daemon/storage_daemon.c vmm/storage/daemon/storage_daemon.h \
	vmm/storage/daemon/storage_folder.c vmm/storage/daemon/storage_folder.h \
	vmm/storage/storage_format.c \
	vmm/storage/daemon/storage_jail.c vmm/storage/daemon/storage_jail.h \
	vmm/storage/daemon/storage_keeper.c vmm/storage/daemon/storage_keeper.h \
	vmm/storage/storage_names.c vmm/storage/storage_names.h \
	vmm/storage/daemon/storage_node.c vmm/storage/daemon/storage_node.h \
	vmm/storage/daemon/storage_process.c vmm/storage/daemon/storage_process.h \
	vmm/storage/daemon/storage_qmp.c vmm/storage/daemon/storage_qmp.h \
	vmm/storage/daemon/storage_root.c vmm/storage/daemon/storage_root.h \
	vmm/storage/storage_settle.c vmm/storage/storage_settle.h \
	vmm/storage/daemon/storage_sockets.c vmm/storage/daemon/storage_sockets.h \
	vmm/storage/daemon/storage_starter.c vmm/storage/daemon/storage_starter.h
