# SPDX-License-Identifier: Apache-2.0
noinst_LIBRARIES += migration/libmigration.a
migration_libmigration_a_SOURCES = \
	migration/memory/arrival.c migration/memory/arrival.h \
	migration/memory/arrival_streams.c migration/memory/arrival_streams.h \
	migration/wire/compress.c migration/wire/compress.h \
	migration/wire/crc32c.c migration/wire/crc32c.h \
	migration/wire/extent.c migration/wire/extent.h \
	migration/plan/dirty_rate.c migration/plan/dirty_rate.h \
	migration/plan/dirty_watch.c migration/plan/dirty_watch.h \
	migration/forward/forward_counts.h migration/network.h \
	migration/forward/forward_source.c migration/forward/forward_source.h \
	migration/forward/forward_target.c migration/forward/forward_target.h \
	migration/wire/wire_forward.c migration/wire/wire_forward.h \
	migration/gate.h \
	migration/goals.c migration/goals.h \
	migration/guest.h \
	migration/handover.c \
	migration/monitor.c migration/monitor.h \
	migration/wire/pace.c migration/wire/pace.h \
	migration/memory/pages.c migration/memory/pages.h \
	migration/wire/placing.c migration/wire/placing.h \
	migration/plan/plan.c migration/plan/plan.h \
	migration/postcopy/postcopy_source.c migration/postcopy/postcopy_source.h migration/postcopy/postcopy_source_internal.h \
	migration/postcopy/postcopy_source_link.c migration/postcopy/postcopy_source_pages.c \
	migration/postcopy/postcopy_target.c migration/postcopy/postcopy_target.h migration/postcopy/postcopy_target_internal.h \
	migration/postcopy/postcopy_target_link.c migration/postcopy/postcopy_target_pages.c migration/postcopy/postcopy_target_run.c \
	migration/postcopy/postcopy_window.c migration/postcopy/postcopy_window.h \
	migration/plan/predict.c migration/plan/predict.h \
	migration/plan/tail.c migration/plan/tail.h \
	migration/probe.c migration/probe.h \
	migration/rounds.c \
	migration/snapshot/snapshot_map.c migration/snapshot/snapshot_map.h \
	migration/snapshot/snapshot_save.c migration/snapshot/snapshot_save.h \
	migration/source.c migration/source.h migration/source_internal.h \
	migration/source_links.c \
	migration/failure.h migration/status.c migration/status.h \
	migration/wire/stream.c migration/wire/stream.h \
	migration/memory/streams.c migration/memory/streams.h \
	migration/target.c migration/target.h migration/target_internal.h \
	migration/target_greet.c \
	migration/target_start.c migration/target_start.h \
	migration/plan/throttle.c migration/plan/throttle.h \
	migration/times.c migration/times.h \
	migration/transport/transport.c migration/transport/transport.h migration/transport/transport_handed.c \
	migration/transport/transport_tcp.c \
	migration/transport/transport_rdma.h \
	migration/transport/transport_rdma_wire.c migration/transport/transport_rdma_wire.h \
	migration/wire/wire.c migration/wire/wire.h migration/wire/wire_fields.h \
	migration/wire/wire_probe.c \
	migration/wire/wire_streams.c \
	migration/wire/wire_postcopy.c migration/wire/wire_postcopy.h \
	migration/memory/zero.c migration/memory/zero.h
# The page path is worth it, whatever the rest of the tree is built with.
migration_libmigration_a_CFLAGS = $(AM_CFLAGS) -O2
# Its libraries are loaded by name when somebody asks for them, and linked by nobody.
if HAVE_RDMA
migration_libmigration_a_SOURCES += \
	migration/transport/transport_rdma.c migration/transport/transport_rdma_setup.h \
	migration/transport/transport_rdma_connect.c migration/transport/transport_rdma_internal.h \
	migration/transport/transport_rdma_library.c migration/transport/transport_rdma_library.h \
	migration/transport/transport_rdma_link.c \
	migration/transport/transport_rdma_listener.c \
	migration/transport/transport_rdma_memory.c migration/transport/transport_rdma_memory.h \
	migration/transport/transport_rdma_place.c
else
migration_libmigration_a_SOURCES += migration/transport/transport_rdma_none.c
endif
