# SPDX-License-Identifier: Apache-2.0
# Adds to vmm_libvmm_a_SOURCES, which vmm/local.mk begins.
vmm_libvmm_a_SOURCES += \
	vmm/virtio/block/block_io.c vmm/virtio/block/block_io.h \
	vmm/virtio/block/block_align.c \
	vmm/virtio/block/block_cache.c vmm/virtio/block/block_cache.h \
	vmm/virtio/block/cache_lines.c vmm/virtio/block/cache_lines.h \
	vmm/virtio/block/block_request.c vmm/virtio/block/block_limits.h \
	vmm/virtio/block/block_scsi.c vmm/virtio/block/block_scsi.h \
	vmm/virtio/block/block_scsi_command.c vmm/virtio/block/block_scsi_control.c \
	vmm/virtio/block/scsi_disk.c vmm/virtio/block/scsi_disk.h vmm/virtio/block/scsi_pages.c \
	vmm/virtio/block/block_front.c vmm/virtio/block/block_front.h \
	vmm/virtio/block/block_grown.c \
	vmm/virtio/block/block_cbw.c vmm/virtio/block/block_cbw.h \
	vmm/virtio/block/block_changes.c vmm/virtio/block/block_changes.h \
	vmm/virtio/block/block_shortcut.c vmm/virtio/block/block_shortcut.h \
	vmm/virtio/block/block_switch.c vmm/virtio/block/block_switch.h \
	vmm/virtio/block/block_loop.c \
	vmm/virtio/block/block_full.c \
	vmm/virtio/block/block_threads.c \
	vmm/virtio/block/block_uring.c \
	vmm/virtio/block/block_vhost.c vmm/virtio/block/block_vhost.h \
	vmm/virtio/block/block_vhost_life.c \
	vmm/virtio/block/block_vhost_worker.c \
	vmm/virtio/net/net_announce.c vmm/virtio/net/net_announce.h \
	vmm/virtio/net/net_control.c \
	vmm/virtio/net/net_filter.c vmm/virtio/net/net_filter.h \
	vmm/virtio/net/net_handed.c vmm/virtio/net/net_handed.h \
	vmm/virtio/net/net_inbox.c vmm/virtio/net/net_inbox.h \
	vmm/virtio/net/net_io.c vmm/virtio/net/net_io.h \
	vmm/virtio/net/net_nic.c vmm/virtio/net/net_nic.h \
	vmm/virtio/net/net_senders.c vmm/virtio/net/net_senders.h \
	vmm/virtio/net/net_snoop.c vmm/virtio/net/net_snoop.h \
	vmm/virtio/net/net_state.c \
	vmm/virtio/net/net_tap.c vmm/virtio/net/net_tap.h \
	vmm/virtio/net/net_vhost.c vmm/virtio/net/net_vhost.h vmm/virtio/net/net_vhost_internal.h \
	vmm/virtio/net/net_vhost_log.c \
	vmm/virtio/console_control.c vmm/virtio/console_control.h \
	vmm/virtio/thaw_guard.c vmm/virtio/thaw_guard.h \
	vmm/virtio/rate_limit.c vmm/virtio/rate_limit.h \
	vmm/virtio/vhost_ring.c vmm/virtio/vhost_ring.h \
	vmm/virtio/vhost_user.c vmm/virtio/vhost_user.h \
	vmm/virtio/virtio.c vmm/virtio/virtio.h \
	vmm/virtio/balloon_numbers.c vmm/virtio/balloon_numbers.h \
	vmm/virtio/virtio_balloon.c vmm/virtio/virtio_balloon.h \
	vmm/virtio/block/virtio_block.c vmm/virtio/block/virtio_block.h \
	vmm/virtio/virtio_console.c vmm/virtio/virtio_console.h \
	vmm/virtio/net/virtio_net.c vmm/virtio/net/virtio_net.h \
	vmm/virtio/virtio_pci.c vmm/virtio/virtio_pci.h \
	vmm/virtio/virtio_pci_common.c vmm/virtio/virtio_pci_common.h \
	vmm/virtio/virtio_pci_legacy.c vmm/virtio/virtio_pci_legacy.h \
	vmm/virtio/virtio_rng.c vmm/virtio/virtio_rng.h \
	vmm/virtio/virtio_state.c vmm/virtio/virtio_state.h \
	vmm/virtio/vsock/virtio_vsock.c vmm/virtio/vsock/virtio_vsock.h \
	vmm/virtio/virtqueue.c vmm/virtio/virtqueue.h \
	vmm/virtio/virtqueue_chain.c \
	vmm/virtio/vsock/vsock_connection.c \
	vmm/virtio/vsock/vsock_host.c vmm/virtio/vsock/vsock_host.h \
	vmm/virtio/vsock/vsock_io.c vmm/virtio/vsock/vsock_io.h \
	vmm/virtio/vsock/vsock_packet.c vmm/virtio/vsock/vsock_packet.h \
	vmm/virtio/vsock/vsock_receive.c \
	vmm/virtio/vsock/vsock_socket.c
