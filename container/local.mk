# SPDX-License-Identifier: Apache-2.0
noinst_LIBRARIES += container/libcontainer.a
container_libcontainer_a_SOURCES = \
	container/boot_test.c container/boot_test.h \
	container/disk/gate.c container/disk/gate.h \
	container/disk/mounts.c container/disk/mounts.h \
	container/disk/shares.c container/disk/shares.h \
	container/disk/volume.c container/disk/volume.h \
	container/group.c container/group.h \
	container/image_config.h \
	container/runner/agent_server.c container/runner/agent_server.h \
	container/runner/dhcp.c container/runner/dhcp.h \
	container/runner/exec_server.c container/runner/exec_server.h \
	container/runner/guest_file.c container/runner/guest_file.h \
	container/runner/init_process.c container/runner/init_process.h \
	container/runner/instance.c container/runner/instance.h \
	container/runner/network.c container/runner/network.h \
	container/runner/provision.c container/runner/provision.h \
	container/runner/provision_inittab.c container/runner/provision_inittab.h \
	container/runner/provision_network.c container/runner/provision_network.h \
	container/runner/runner.c container/runner/runner.h \
	container/runner/runtime.c container/runner/runtime.h \
	container/runner/runtime_config.c container/runner/runtime_config.h \
	container/supervisor/console.c container/supervisor/console.h \
	container/supervisor/control_socket.c container/supervisor/control_socket.h \
	container/supervisor/fence.c container/supervisor/fence.h \
	container/supervisor/guest_state.c container/supervisor/guest_state.h \
	container/supervisor/handover.c container/supervisor/handover.h \
	container/supervisor/supervisor.c container/supervisor/supervisor.h \
	container/supervisor/supervisor_control.c \
	container/supervisor/supervisor_internal.h \
	container/tool.c container/tool.h \
	container/userns.c container/userns.h
include container/unpack/local.mk
container_libcontainer_a_CPPFLAGS = $(AM_CPPFLAGS) $(ARCHIVE_CFLAGS) $(FUSE_CFLAGS) $(JANSSON_CFLAGS) $(PROTOBUF_C_CFLAGS) $(SECCOMP_CFLAGS)
CONTAINER_LIBS = container/libcontainer.a vmm/libvmm.a proto/libproto.a base/libbase.a \
	$(FUSE_LIBS) $(JANSSON_LIBS) $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(MNL_LIBS)
UNPACK_LIBS = $(CONTAINER_LIBS) $(ARCHIVE_LIBS) $(SECCOMP_LIBS)

bin_PROGRAMS += drover-container drover-unpack
drover_container_SOURCES = container/main.c
drover_container_CPPFLAGS = $(container_libcontainer_a_CPPFLAGS)
drover_container_LDADD = $(CONTAINER_LIBS)
# As in drover-vmm, the messages of the cluster would cost each container their relocated pages.
drover_container_LDFLAGS = $(AM_LDFLAGS) -Wl,--gc-sections
drover_unpack_SOURCES = container/unpack_main.c
drover_unpack_LDADD = $(UNPACK_LIBS)
