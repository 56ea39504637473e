# SPDX-License-Identifier: Apache-2.0
noinst_LIBRARIES += vmm/libvmm.a
vmm_libvmm_a_CFLAGS = $(AM_CFLAGS) $(PROTOBUF_C_CFLAGS) $(URING_CFLAGS) $(JANSSON_CFLAGS)
vmm_libvmm_a_SOURCES = \
	vmm/cd_key.c vmm/cd_key.h \
	vmm/chain/chain_daemon.c vmm/chain/chain_daemon.h \
	vmm/chain/chain_file.c vmm/chain/chain_file.h \
	vmm/chain/chain_pace.c vmm/chain/chain_pace.h \
	vmm/chain/chain_server.c vmm/chain/chain_server.h \
	vmm/device.h \
	vmm/layout.h \
	vmm/machine.c vmm/machine.h \
	vmm/numa_host.c vmm/numa_host.h \
	vmm/plug.c vmm/plug.h \
	vmm/plug_order.c vmm/plug_order.h \
	vmm/disk_move.c vmm/disk_move.h \
	vmm/process.c vmm/process.h \
	vmm/state.c vmm/state.h \
	vmm/vm.c vmm/vm.h vmm/vm_internal.h \
	vmm/vm_echo.c vmm/vm_echo.h \
	vmm/vm_end.c vmm/vm_end.h \
	vmm/vm_parts.c vmm/vm_run_state.h vmm/vm_state.h \
	vmm/vm_vcpu_job.c vmm/vm_vcpu_job.h \
	vmm/vm_watchdog.c vmm/vm_watchdog.h \
	vmm/vm_hold.c \
	vmm/vm_lease.c vmm/vm_lease.h \
	vmm/vm_numa.c vmm/vm_numa.h \
	vmm/vm_phase.c vmm/vm_phase.h \
	vmm/vm_state.c

# From those that stand on nothing to those that stand on most (docs/internals/architecture.md).
include vmm/memory/local.mk
include vmm/bus/local.mk
include vmm/cpu/local.mk
include vmm/host/local.mk
include vmm/jail/local.mk
include vmm/storage/local.mk
include vmm/devices/local.mk
include vmm/virtio/local.mk
include vmm/input/local.mk
include vmm/display/local.mk
include vmm/options/local.mk
include vmm/kvm/local.mk
include vmm/boot/local.mk
include vmm/firmware/local.mk
include vmm/tpm/local.mk
include vmm/migration/local.mk
include vmm/control/local.mk

bin_PROGRAMS += drover-vmm
drover_vmm_SOURCES = vmm/main.c
drover_vmm_CFLAGS = $(AM_CFLAGS) $(PROTOBUF_C_CFLAGS) $(JANSSON_CFLAGS)
VMM_LIBS = vmm/libvmm.a migration/libmigration.a proto/libproto.a base/libbase.a \
	$(VMM_ARCHIVES_BEGIN) $(PROTOBUF_C_LIBS) $(URING_LIBS) $(JANSSON_LIBS) $(ZLIB_LIBS) $(LZ4_LIBS) \
	$(VMM_ARCHIVES_END) $(MNL_LIBS)
drover_vmm_LDADD = $(VMM_LIBS)
# The messages of the cluster, which it never reads, would cost each VM their relocated pages.
drover_vmm_LDFLAGS = $(AM_LDFLAGS) -Wl,--gc-sections
