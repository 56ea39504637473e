# SPDX-License-Identifier: Apache-2.0
check_PROGRAMS += tests/unit/base/test_write_batch
tests_unit_base_test_write_batch_SOURCES = tests/unit/base/test_write_batch.c tests/unit/support/unit.h
tests_unit_base_test_write_batch_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=syscall
tests_unit_base_test_write_batch_LDADD = base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/base/test_buffer
tests_unit_base_test_buffer_SOURCES = tests/unit/base/test_buffer.c tests/unit/support/unit.h
tests_unit_base_test_buffer_LDADD = base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/base/test_clock
tests_unit_base_test_clock_SOURCES = tests/unit/base/test_clock.c tests/unit/support/unit.h
tests_unit_base_test_clock_LDADD = base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/base/test_err
tests_unit_base_test_err_SOURCES = tests/unit/base/test_err.c tests/unit/support/unit.h
tests_unit_base_test_err_LDADD = base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/base/test_file
tests_unit_base_test_file_SOURCES = tests/unit/base/test_file.c tests/unit/support/unit.h
tests_unit_base_test_file_LDADD = base/libbase.a $(UNIT_LIBS)
tests_unit_base_test_file_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=open,--wrap=fchmod,--wrap=write,--wrap=fsync,--wrap=rename

check_PROGRAMS += tests/unit/base/test_process
tests_unit_base_test_process_SOURCES = tests/unit/base/test_process.c tests/unit/support/unit.h
tests_unit_base_test_process_LDADD = base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/base/test_nbd_reader
tests_unit_base_test_nbd_reader_SOURCES = tests/unit/base/test_nbd_reader.c tests/unit/support/unit.h
tests_unit_base_test_nbd_reader_LDADD = base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/base/test_host_text
tests_unit_base_test_host_text_SOURCES = tests/unit/base/test_host_text.c tests/unit/support/unit.h
tests_unit_base_test_host_text_LDADD = base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/base/test_http_response
tests_unit_base_test_http_response_SOURCES = tests/unit/base/test_http_response.c tests/unit/support/unit.h
tests_unit_base_test_http_response_LDADD = node-agent/libagent.a base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/base/test_id
tests_unit_base_test_id_SOURCES = tests/unit/base/test_id.c tests/unit/support/unit.h
tests_unit_base_test_id_LDADD = base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/base/test_key_text
tests_unit_base_test_key_text_SOURCES = tests/unit/base/test_key_text.c tests/unit/support/unit.h
tests_unit_base_test_key_text_LDADD = base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/base/test_language
tests_unit_base_test_language_SOURCES = tests/unit/base/test_language.c tests/unit/support/unit.h
tests_unit_base_test_language_LDADD = base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/base/test_log
tests_unit_base_test_log_SOURCES = tests/unit/base/test_log.c tests/unit/support/unit.h
tests_unit_base_test_log_LDADD = base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/base/test_recent
tests_unit_base_test_recent_SOURCES = tests/unit/base/test_recent.c tests/unit/support/unit.h
tests_unit_base_test_recent_LDADD = base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/base/test_share
tests_unit_base_test_share_SOURCES = tests/unit/base/test_share.c tests/unit/support/unit.h
tests_unit_base_test_share_LDADD = base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/base/test_size
tests_unit_base_test_size_SOURCES = tests/unit/base/test_size.c tests/unit/support/unit.h
tests_unit_base_test_size_LDADD = base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/base/test_state_table
tests_unit_base_test_state_table_SOURCES = tests/unit/base/test_state_table.c tests/unit/support/unit.h
tests_unit_base_test_state_table_LDADD = base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/base/test_tar_header
tests_unit_base_test_tar_header_SOURCES = tests/unit/base/test_tar_header.c tests/unit/support/unit.h
tests_unit_base_test_tar_header_LDADD = base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/base/test_text
tests_unit_base_test_text_SOURCES = tests/unit/base/test_text.c tests/unit/support/unit.h
tests_unit_base_test_text_LDADD = base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/base/test_replicated_device
tests_unit_base_test_replicated_device_SOURCES = tests/unit/base/test_replicated_device.c tests/unit/support/unit.h
tests_unit_base_test_replicated_device_LDADD = base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/base/test_write_through
tests_unit_base_test_write_through_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=ioctl
tests_unit_base_test_write_through_SOURCES = tests/unit/base/test_write_through.c tests/unit/support/unit.h
tests_unit_base_test_write_through_LDADD = base/libbase.a $(UNIT_LIBS)
