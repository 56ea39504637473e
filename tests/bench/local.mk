# SPDX-License-Identifier: Apache-2.0
# What benchmarks need beside small guests (tests/guests) and drover-vmm itself.
noinst_PROGRAMS += tests/bench/engine
tests_bench_engine_SOURCES = tests/bench/engine.c tests/bench/copy/tcp_pair.c tests/bench/copy/tcp_pair.h
tests_bench_engine_LDADD = $(VMM_LIBS)
noinst_PROGRAMS += tests/bench/standby
tests_bench_standby_SOURCES = tests/bench/standby.c $(THIN_TEST_SOURCES)
tests_bench_standby_LDADD = $(STANDBY_LIBS)
noinst_PROGRAMS += tests/bench/replica/mover
tests_bench_replica_mover_SOURCES = tests/bench/replica/mover.c
tests_bench_replica_mover_LDADD = node-agent/libagent.a $(STANDBY_LIBS)
noinst_PROGRAMS += tests/bench/keep
tests_bench_keep_SOURCES = tests/bench/keep.c tests/unit/vmm/virtio/block_driver.c tests/unit/vmm/virtio/block_driver.h $(VIRTIO_TEST_SOURCES)
tests_bench_keep_LDADD = $(VIRTIO_TEST_LIBS)
noinst_PROGRAMS += tests/bench/placement
tests_bench_placement_SOURCES = tests/bench/planning/placement.c tests/unit/support/cluster_world.c tests/unit/support/cluster_world.h
tests_bench_placement_LDADD = $(STATE_TEST_LIBS)
noinst_PROGRAMS += tests/bench/relief
tests_bench_relief_SOURCES = tests/bench/planning/relief.c tests/bench/planning/hindsight.c tests/bench/planning/hindsight.h \
	tests/unit/support/load_world.c tests/unit/support/load_world.h \
	tests/unit/support/failing_world.c tests/unit/support/failing_world.h \
	tests/unit/support/cluster_world.c tests/unit/support/cluster_world.h
tests_bench_relief_LDADD = $(DECIDE_LIBS)
noinst_PROGRAMS += tests/bench/copy_floor
tests_bench_copy_floor_SOURCES = tests/bench/copy/copy_floor.c tests/bench/copy/tcp_pair.c tests/bench/copy/tcp_pair.h
tests_bench_copy_floor_LDADD = base/libbase.a $(OPENSSL_LIBS)
noinst_PROGRAMS += tests/bench/pairs
tests_bench_pairs_SOURCES = tests/bench/planning/pairs.c tests/unit/support/disk_world.c tests/unit/support/disk_world.h \
	tests/unit/support/cluster_world.c tests/unit/support/cluster_world.h
tests_bench_pairs_LDADD = $(STATE_TEST_LIBS)
