# SPDX-License-Identifier: Apache-2.0
# Unit tests (cmocka). The directories mirror the source tree, and each top-level one has a local.mk. For `base/thing.c`:
#   check_PROGRAMS += tests/unit/base/test_thing
#   tests_unit_base_test_thing_SOURCES = tests/unit/base/test_thing.c
#   tests_unit_base_test_thing_LDADD = base/libbase.a $(UNIT_LIBS)
UNIT_LIBS = $(CMOCKA_LIBS) $(MNL_LIBS)
MIGRATION_TEST_LIBS = migration/libmigration.a proto/libproto.a base/libbase.a $(ZLIB_LIBS) $(LZ4_LIBS) $(UNIT_LIBS)
CONSENSUS_LIBS = consensus/libconsensus.a proto/libproto.a base/libbase.a $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(RAFT_LIBS) \
	$(UV_LIBS)
STATE_TEST_LIBS = consensus/libconsensus.a proto/libproto.a base/libbase.a $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) \
	$(UNIT_LIBS)
VSOCK_TEST_SOURCES = tests/unit/vmm/virtio/vsock_fixture.c tests/unit/vmm/virtio/vsock_fixture.h \
	$(VIRTIO_TEST_SOURCES)
VIRTIO_TEST_SOURCES = tests/unit/vmm/fake_vm.c tests/unit/vmm/fake_vm.h tests/unit/vmm/virtio/virtio_driver.c \
	tests/unit/vmm/virtio/virtio_driver.h tests/unit/support/unit.h
VIRTIO_TEST_LIBS = vmm/libvmm.a proto/libproto.a base/libbase.a $(URING_LIBS) $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) \
	$(UNIT_LIBS)
VMM_TEST_LIBS = vmm/libvmm.a proto/libproto.a base/libbase.a $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(UNIT_LIBS)
RECORDED_CPUS = tests/unit/vmm/cpu/recorded_cpus.c tests/unit/vmm/cpu/recorded_cpus.h \
	tests/unit/vmm/cpu/recorded_kvm.c tests/unit/support/unit.h
RECORDED_CLUSTER = tests/unit/vmm/cpu/recorded_cluster.c tests/unit/vmm/cpu/recorded_cluster.h \
	tests/unit/support/cluster_world.c tests/unit/support/cluster_world.h $(RECORDED_CPUS)
RECORDED_CLUSTER_LIBS = vmm/libvmm.a node-agent/libagent.a $(STATE_TEST_LIBS) $(UV_LIBS)
DECIDE_LIBS = node-agent/libagent.a storage/libstorage.a consensus/libconsensus.a fencing/libfencing.a proto/libproto.a base/libbase.a \
	$(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(UNIT_LIBS)
HOST_TEST_SOURCES = tests/unit/node-agent/decide/host/host_fixture.c tests/unit/node-agent/decide/host/host_fixture.h \
	tests/unit/support/small_cluster.c tests/unit/support/small_cluster.h tests/unit/support/unit.h
API_TEST_LIBS = node-agent/libagent.a storage/libstorage.a consensus/libconsensus.a fencing/libfencing.a proto/libproto.a base/libbase.a \
	$(JANSSON_LIBS) $(OPENSSL_LIBS) $(UV_LIBS) $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(UNIT_LIBS)
API_TEST_SOURCES = tests/unit/node-agent/api/fake_backend.c tests/unit/node-agent/api/fake_backend.h \
	tests/unit/support/unit.h tests/unit/node-agent/peers/pki_fixture.h tests/unit/node-agent/api/api_fixture.h \
	tests/unit/node-agent/api/api_http_fixture.h
AGENT_UNIT_LIBS = node-agent/libagent.a storage/libstorage.a consensus/libconsensus.a fencing/libfencing.a proto/libproto.a base/libbase.a \
	$(OPENSSL_LIBS) $(UV_LIBS) $(JANSSON_LIBS) $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(UNIT_LIBS)
STANDBY_TEST_SOURCES = tests/unit/standby/standby_fixture.c tests/unit/standby/standby_fixture.h
THIN_TEST_SOURCES = $(STANDBY_TEST_SOURCES) tests/unit/storage/thin_trees.c tests/unit/storage/thin_trees.h

include tests/tree/local.mk
include tests/unit/backup/local.mk
include tests/unit/base/local.mk
include tests/unit/cli/local.mk
include tests/unit/consensus/local.mk
include tests/unit/container/runner/local.mk
include tests/unit/container/unpack/local.mk
include tests/unit/deploy/local.mk
include tests/unit/fencing/local.mk
include tests/unit/importer/local.mk
include tests/unit/migration/local.mk
include tests/unit/node-agent/local.mk
include tests/unit/proto/local.mk
include tests/unit/releases/local.mk
include tests/unit/standby/local.mk
include tests/unit/storage/local.mk
include tests/unit/support/local.mk
include tests/unit/update/local.mk
include tests/unit/vmm/local.mk
include tests/unit/web/local.mk

noinst_PROGRAMS += tests/agent/fake_vm
tests_agent_fake_vm_SOURCES = tests/agent/fake_vm.c
tests_agent_fake_vm_LDADD = proto/libproto.a base/libbase.a $(PROTOBUF_C_LIBS) $(ZLIB_LIBS)

noinst_PROGRAMS += tests/golden/levels
tests_golden_levels_SOURCES = tests/golden/levels.c
tests_golden_levels_LDADD = consensus/libconsensus.a proto/libproto.a base/libbase.a $(PROTOBUF_C_LIBS) $(ZLIB_LIBS)

noinst_PROGRAMS += tests/golden/states
tests_golden_states_SOURCES = tests/golden/states.c tests/golden/any_command.c tests/golden/any_command.h \
	tests/unit/support/cluster_scribe.c tests/unit/support/cluster_scribe.h
tests_golden_states_LDADD = $(CONSENSUS_LIBS)
