# SPDX-License-Identifier: Apache-2.0
noinst_LIBRARIES += base/libbase.a
base_libbase_a_SOURCES = \
	base/arena.c base/arena.h \
	base/buffer.c base/buffer.h \
	base/cbw_store.c base/cbw_store.h \
	base/check.c base/check.h \
	base/cleanup.h \
	base/clock.c base/clock.h \
	base/device_map.c base/device_map.h base/replica/device_sever.h \
	base/ebpf.c base/ebpf.h \
	base/err.c base/err.h \
	base/file.c base/file.h \
	base/host_text.c base/host_text.h \
	base/id.c base/id.h \
	base/limits.h \
	base/log.c base/log.h \
	base/nbd_reader.c base/nbd_reader.h \
	base/netlink.c base/netlink.h \
	base/process.c base/process.h \
	base/process_tool.c base/process_tool.h \
	base/read_guard.c base/read_guard.h \
	base/recent.c base/recent.h \
	base/state_table.c base/state_table.h \
	base/text.c base/text.h \
	base/tls/tls_socket.h base/tls/tls_traffic.h \
	base/replica/lost_scan.c base/replica/lost_scan.h \
	base/replica/lost_sector.c base/replica/lost_sector.h \
	base/replica/replicated_device.c base/replica/replicated_device.h base/replica/pool_word.h \
	base/replica/write_batch.c base/replica/write_batch.h \
	base/write_through.c base/write_through.h \
	base/formats/disk_label.c base/formats/disk_label.h \
	base/formats/encoding.c base/formats/encoding.h \
	base/formats/protobuf_depth.c base/formats/protobuf_depth.h \
	base/formats/file_check.h \
	base/formats/http_response.c base/formats/http_response.h \
	base/formats/key_text.c base/formats/key_text.h \
	base/formats/loss_report.h \
	base/formats/qcow2.c base/formats/qcow2.h \
	base/formats/share.c base/formats/share.h \
	base/formats/size.c base/formats/size.h \
	base/formats/smbios_lines.c base/formats/smbios_lines.h \
	base/formats/smbios_text.c base/formats/smbios_text.h \
	base/formats/tar_header.c base/formats/tar_header.h
if !WITNESS_ONLY
base_libbase_a_SOURCES += base/tls/tls_cipher.c base/tls/tls_cipher.h base/tls/tls_socket.c
endif
