# SPDX-License-Identifier: Apache-2.0
check_PROGRAMS += tests/unit/cli/test_backup_last
tests_unit_cli_test_backup_last_SOURCES = tests/unit/cli/test_backup_last.c
tests_unit_cli_test_backup_last_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_cli_test_backup_last_LDADD = cli/libcli.a proto/libproto.a base/libbase.a $(CURL_LIBS) $(JANSSON_LIBS) \
	$(FYAML_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/cli/test_cli
tests_unit_cli_test_cli_SOURCES = tests/unit/cli/test_cli.c
tests_unit_cli_test_cli_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_cli_test_cli_LDADD = cli/libcli.a proto/libproto.a base/libbase.a $(CURL_LIBS) $(JANSSON_LIBS) \
	$(FYAML_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/cli/test_disk_chain
tests_unit_cli_test_disk_chain_SOURCES = tests/unit/cli/test_disk_chain.c
tests_unit_cli_test_disk_chain_LDADD = cli/libcli.a proto/libproto.a base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/cli/test_new_tpm
tests_unit_cli_test_new_tpm_SOURCES = tests/unit/cli/test_new_tpm.c tests/unit/support/unit.h
tests_unit_cli_test_new_tpm_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_cli_test_new_tpm_LDADD = $(tests_unit_cli_test_vm_spec_LDADD)

check_PROGRAMS += tests/unit/cli/test_disk_header
tests_unit_cli_test_disk_header_SOURCES = tests/unit/cli/test_disk_header.c
tests_unit_cli_test_disk_header_LDADD = cli/libcli.a base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/cli/test_shutdown_judge
tests_unit_cli_test_shutdown_judge_SOURCES = tests/unit/cli/test_shutdown_judge.c tests/unit/support/unit.h
tests_unit_cli_test_shutdown_judge_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_cli_test_shutdown_judge_LDADD = cli/libcli.a proto/libproto.a base/libbase.a $(CURL_LIBS) $(JANSSON_LIBS) \
	$(FYAML_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/cli/test_table
tests_unit_cli_test_table_SOURCES = tests/unit/cli/test_table.c
tests_unit_cli_test_table_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_cli_test_table_LDADD = cli/libcli.a proto/libproto.a base/libbase.a $(CURL_LIBS) $(JANSSON_LIBS) \
	$(FYAML_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/cli/test_csv
tests_unit_cli_test_csv_SOURCES = tests/unit/cli/test_csv.c tests/unit/support/unit.h
tests_unit_cli_test_csv_LDADD = cli/libcli.a base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/cli/test_time_text
tests_unit_cli_test_time_text_SOURCES = tests/unit/cli/test_time_text.c tests/unit/support/unit.h
tests_unit_cli_test_time_text_LDADD = cli/libcli.a base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/cli/test_user_data
tests_unit_cli_test_user_data_SOURCES = tests/unit/cli/test_user_data.c tests/unit/support/unit.h
tests_unit_cli_test_user_data_LDADD = cli/libcli.a base/libbase.a $(FYAML_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/cli/test_vm_file
tests_unit_cli_test_vm_file_SOURCES = tests/unit/cli/test_vm_file.c
tests_unit_cli_test_vm_file_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_cli_test_vm_file_LDADD = cli/libcli.a proto/libproto.a base/libbase.a $(CURL_LIBS) $(JANSSON_LIBS) \
	$(FYAML_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/cli/test_vm_imported
tests_unit_cli_test_vm_imported_SOURCES = tests/unit/cli/test_vm_imported.c tests/unit/support/unit.h
tests_unit_cli_test_vm_imported_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_cli_test_vm_imported_LDADD = $(drover_LDADD) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/cli/test_vm_sizes
tests_unit_cli_test_vm_sizes_SOURCES = tests/unit/cli/test_vm_sizes.c tests/unit/support/unit.h
tests_unit_cli_test_vm_sizes_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_cli_test_vm_sizes_LDADD = $(tests_unit_cli_test_vm_spec_LDADD)

check_PROGRAMS += tests/unit/cli/test_vm_spec
tests_unit_cli_test_vm_spec_SOURCES = tests/unit/cli/test_vm_spec.c
tests_unit_cli_test_vm_spec_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_cli_test_vm_spec_LDADD = cli/libcli.a proto/libproto.a base/libbase.a $(CURL_LIBS) $(JANSSON_LIBS) \
	$(FYAML_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/cli/test_vm_windows
tests_unit_cli_test_vm_windows_SOURCES = tests/unit/cli/test_vm_windows.c tests/unit/support/unit.h
tests_unit_cli_test_vm_windows_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_cli_test_vm_windows_LDADD = $(drover_LDADD) $(UNIT_LIBS)

dist_check_SCRIPTS += tests/unit/cli/test_check tests/unit/cli/test_commands tests/unit/cli/test_input tests/unit/cli/test_user_output tests/unit/cli/test_vm_container
