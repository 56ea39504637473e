# SPDX-License-Identifier: Apache-2.0
# Each runs for a moment under `make check`; by hand with more iterations and other seeds.

# ---- migration ----
check_PROGRAMS += tests/fuzz/fuzz_migration_stream
tests_fuzz_fuzz_migration_stream_SOURCES = tests/fuzz/fuzz_migration_stream.c
tests_fuzz_fuzz_migration_stream_LDADD = migration/libmigration.a proto/libproto.a \
	base/libbase.a $(ZLIB_LIBS) $(LZ4_LIBS)

check_PROGRAMS += tests/fuzz/fuzz_tls_socket
tests_fuzz_fuzz_tls_socket_SOURCES = tests/fuzz/fuzz_tls_socket.c
tests_fuzz_fuzz_tls_socket_LDADD = base/libbase.a

if HAVE_RDMA
check_PROGRAMS += tests/fuzz/fuzz_migration_rdma
tests_fuzz_fuzz_migration_rdma_SOURCES = tests/fuzz/fuzz_migration_rdma.c
tests_fuzz_fuzz_migration_rdma_LDADD = migration/libmigration.a proto/libproto.a \
	base/libbase.a $(ZLIB_LIBS)
endif

# ---- node-agent: runs for a moment under `make check` ----
check_PROGRAMS += tests/fuzz/fuzz_api
tests_fuzz_fuzz_api_SOURCES = tests/fuzz/fuzz_api.c tests/unit/node-agent/api/fake_backend.c tests/unit/node-agent/api/fake_backend.h tests/unit/support/unit.h
tests_fuzz_fuzz_api_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_fuzz_fuzz_api_LDADD = $(API_TEST_LIBS)
check_PROGRAMS += tests/fuzz/fuzz_http
tests_fuzz_fuzz_http_SOURCES = tests/fuzz/fuzz_http.c tests/unit/node-agent/api/fake_backend.c tests/unit/node-agent/api/fake_backend.h tests/unit/support/unit.h
tests_fuzz_fuzz_http_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_fuzz_fuzz_http_LDADD = $(API_TEST_LIBS)
check_PROGRAMS += tests/fuzz/fuzz_http_chunked
tests_fuzz_fuzz_http_chunked_SOURCES = tests/fuzz/fuzz_http_chunked.c
tests_fuzz_fuzz_http_chunked_LDADD = $(API_TEST_LIBS)
check_PROGRAMS += tests/fuzz/fuzz_move_opening
tests_fuzz_fuzz_move_opening_SOURCES = tests/fuzz/fuzz_move_opening.c
tests_fuzz_fuzz_move_opening_LDADD = $(AGENT_UNIT_LIBS)
check_PROGRAMS += tests/fuzz/fuzz_strangers
tests_fuzz_fuzz_strangers_SOURCES = tests/fuzz/fuzz_strangers.c tests/unit/node-agent/peers/pki_fixture.h tests/unit/support/unit.h
tests_fuzz_fuzz_strangers_LDADD = $(AGENT_UNIT_LIBS)
check_PROGRAMS += tests/fuzz/fuzz_raft_segment
tests_fuzz_fuzz_raft_segment_SOURCES = tests/fuzz/fuzz_raft_segment.c
tests_fuzz_fuzz_raft_segment_LDADD = consensus/libconsensus.a base/libbase.a
check_PROGRAMS += tests/fuzz/fuzz_reason
tests_fuzz_fuzz_reason_SOURCES = tests/fuzz/fuzz_reason.c
tests_fuzz_fuzz_reason_LDADD = $(STATE_TEST_LIBS)

check_PROGRAMS += tests/fuzz/fuzz_history
tests_fuzz_fuzz_history_SOURCES = tests/fuzz/fuzz_history.c
tests_fuzz_fuzz_history_LDADD = $(AGENT_UNIT_LIBS)
check_PROGRAMS += tests/fuzz/fuzz_directory
tests_fuzz_fuzz_directory_SOURCES = tests/fuzz/fuzz_directory.c
tests_fuzz_fuzz_directory_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_fuzz_fuzz_directory_LDADD = $(AGENT_UNIT_LIBS)
check_PROGRAMS += tests/fuzz/fuzz_agent_words
tests_fuzz_fuzz_agent_words_SOURCES = tests/fuzz/fuzz_agent_words.c
tests_fuzz_fuzz_agent_words_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_fuzz_fuzz_agent_words_LDADD = $(AGENT_UNIT_LIBS)
check_PROGRAMS += tests/fuzz/fuzz_standby
tests_fuzz_fuzz_standby_SOURCES = tests/fuzz/fuzz_standby.c $(THIN_TEST_SOURCES)
tests_fuzz_fuzz_standby_LDADD = $(STANDBY_LIBS) $(AGENT_UNIT_LIBS)

# ---- backup: runs for a moment under `make check` ----
check_PROGRAMS += tests/fuzz/fuzz_backup
tests_fuzz_fuzz_backup_SOURCES = tests/fuzz/fuzz_backup.c
tests_fuzz_fuzz_backup_LDADD = backup/libbackup.a proto/libproto.a base/libbase.a $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(JANSSON_LIBS)
check_PROGRAMS += tests/fuzz/fuzz_net_senders
tests_fuzz_fuzz_net_senders_SOURCES = tests/fuzz/fuzz_net_senders.c
tests_fuzz_fuzz_net_senders_LDADD = vmm/libvmm.a base/libbase.a
check_PROGRAMS += tests/fuzz/fuzz_logs_probes
tests_fuzz_fuzz_logs_probes_SOURCES = tests/fuzz/fuzz_logs_probes.c
tests_fuzz_fuzz_logs_probes_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_fuzz_fuzz_logs_probes_LDADD = node-agent/libagent.a base/libbase.a $(JANSSON_LIBS)

check_PROGRAMS += tests/fuzz/fuzz_icmp
tests_fuzz_fuzz_icmp_SOURCES = tests/fuzz/fuzz_icmp.c
tests_fuzz_fuzz_icmp_LDADD = node-agent/libagent.a base/libbase.a

check_PROGRAMS += tests/fuzz/fuzz_web_answer
tests_fuzz_fuzz_web_answer_SOURCES = tests/fuzz/fuzz_web_answer.c
tests_fuzz_fuzz_web_answer_LDADD = node-agent/libagent.a base/libbase.a
check_PROGRAMS += tests/fuzz/fuzz_typed_key
tests_fuzz_fuzz_typed_key_SOURCES = tests/fuzz/fuzz_typed_key.c
tests_fuzz_fuzz_typed_key_LDADD = base/libbase.a

check_PROGRAMS += tests/fuzz/fuzz_kernel_load
tests_fuzz_fuzz_kernel_load_SOURCES = tests/fuzz/fuzz_kernel_load.c
tests_fuzz_fuzz_kernel_load_LDADD = node-agent/libagent.a proto/libproto.a base/libbase.a $(PROTOBUF_C_LIBS)

check_PROGRAMS += tests/fuzz/fuzz_chain
tests_fuzz_fuzz_chain_SOURCES = tests/fuzz/fuzz_chain.c
tests_fuzz_fuzz_chain_LDADD = vmm/libvmm.a base/libbase.a

check_PROGRAMS += tests/fuzz/fuzz_ceph_answer
tests_fuzz_fuzz_ceph_answer_SOURCES = tests/fuzz/fuzz_ceph_answer.c
tests_fuzz_fuzz_ceph_answer_LDADD = storage/libstorage.a base/libbase.a $(JANSSON_LIBS)
check_PROGRAMS += tests/fuzz/fuzz_health
tests_fuzz_fuzz_health_SOURCES = tests/fuzz/fuzz_health.c
tests_fuzz_fuzz_health_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_fuzz_fuzz_health_LDADD = node-agent/libagent.a storage/libstorage.a consensus/libconsensus.a base/libbase.a $(JANSSON_LIBS)
check_PROGRAMS += tests/fuzz/fuzz_file_answer
tests_fuzz_fuzz_file_answer_SOURCES = tests/fuzz/fuzz_file_answer.c
tests_fuzz_fuzz_file_answer_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_fuzz_fuzz_file_answer_LDADD = backup/libbackup.a base/libbase.a $(JANSSON_LIBS)

# ---- vmm/control: runs for a moment under `make check` ----
check_PROGRAMS += tests/fuzz/fuzz_control
tests_fuzz_fuzz_control_SOURCES = tests/fuzz/fuzz_control.c
tests_fuzz_fuzz_control_LDADD = $(VMM_TEST_LIBS) $(JANSSON_LIBS)

# ---- container: runs for a moment under `make check` ----
check_PROGRAMS += tests/fuzz/fuzz_unpack
tests_fuzz_fuzz_unpack_SOURCES = tests/fuzz/fuzz_unpack.c $(UNPACK_TEST_SOURCES)
tests_fuzz_fuzz_unpack_LDADD = $(UNPACK_LIBS)
check_PROGRAMS += tests/fuzz/fuzz_container
tests_fuzz_fuzz_container_SOURCES = tests/fuzz/fuzz_container.c
tests_fuzz_fuzz_container_CPPFLAGS = $(container_libcontainer_a_CPPFLAGS)
tests_fuzz_fuzz_container_LDADD = $(CONTAINER_LIBS)
