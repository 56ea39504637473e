# SPDX-License-Identifier: Apache-2.0
# Every .proto becomes NAME.pb-c.[ch] in the build tree.
PROTOS = proto/control.proto proto/peer.proto proto/cluster.proto proto/device_state.proto proto/run.proto proto/virtio_state.proto proto/snapshot.proto proto/standby.proto \
	proto/container.proto \
	proto/cluster/auth.proto proto/cluster/backup.proto proto/cluster/common.proto proto/cluster/disk.proto \
	proto/cluster/disk_snapshot.proto proto/cluster/event.proto proto/cluster/host.proto proto/cluster/host_health.proto \
	proto/cluster/image.proto proto/cluster/import.proto proto/cluster/migration.proto proto/cluster/placement.proto \
	proto/cluster/reason.proto proto/cluster/replica.proto proto/cluster/selftest.proto proto/cluster/settings.proto proto/cluster/site.proto \
	proto/cluster/network.proto proto/cluster/pool.proto proto/cluster/task.proto \
	proto/cluster/update.proto proto/cluster/ups.proto proto/cluster/usb.proto proto/cluster/vm.proto proto/cluster/vm_spec.proto
PROTO_C = $(PROTOS:.proto=.pb-c.c)
PROTO_H = $(PROTOS:.proto=.pb-c.h)
BUILT_SOURCES += $(PROTO_H)
CLEANFILES += $(PROTO_C) $(PROTO_H)

noinst_LIBRARIES += proto/libproto.a
nodist_proto_libproto_a_SOURCES = $(PROTO_C) $(PROTO_H)
proto_libproto_a_SOURCES = proto/frame.c proto/frame.h \
	proto/backup_protocol.h proto/cpu_weight.h proto/io_limits.h proto/import_protocol.h proto/machine.h proto/old_vmm.h proto/standby_protocol.h \
	proto/disk/cache_drain.h proto/legacy_texts.h proto/link_loss.h proto/vmm_end.h \
	proto/container_exec.c proto/container_exec.h proto/container_spec.c proto/container_spec.h \
	proto/control_call.c proto/control_call.h proto/disk/disk_cache.h proto/disk/disk_changes.h proto/disk/pool_copy.h \
	proto/disk/chain_layers.c proto/disk/chain_layers.h \
	proto/disk/chain_wire.c proto/disk/chain_wire.h \
	proto/disk/disk_meter.c proto/disk/disk_meter.h \
	proto/disk/disk_scsi.c proto/disk/disk_scsi.h \
	proto/cpu_features.c proto/cpu_features.h proto/cpu_traits.c proto/cpu_traits.h \
	proto/link_secrets.c proto/link_secrets.h \
	proto/figures_json.c proto/figures_json.h \
	proto/move_link.c proto/move_link.h \
	proto/pci_place.c proto/pci_place.h \
	proto/reason_wire.c proto/reason_wire.h \
	proto/spec_fields.c proto/spec_fields.h proto/spec_help.c proto/spec_help.h \
	proto/disc_files.c proto/disc_files.h \
	proto/standby_secrets.c proto/standby_secrets.h \
	proto/unix_files.c proto/unix_files.h \
	proto/usb_redir.c proto/usb_redir.h
# protoc-c's output is not ours to mend.
proto_libproto_a_CFLAGS = $(AM_CFLAGS) $(PROTOBUF_C_CFLAGS) -Wno-unused-parameter -Wno-pedantic -ffunction-sections -fdata-sections

# All of the messages at once: they import one another.
$(PROTO_C) $(PROTO_H): proto/protos.stamp ;
proto/protos.stamp: $(PROTOS)
	$(AM_V_GEN)$(MKDIR_P) proto && $(PROTOC_C) --c_out=$(top_builddir) -I$(top_srcdir) \
	    $(addprefix $(top_srcdir)/,$(PROTOS)) && touch $@
CLEANFILES += proto/protos.stamp
