# SPDX-License-Identifier: Apache-2.0
noinst_LIBRARIES += cli/libcli.a
cli_libcli_a_SOURCES = \
	cli/cli.c cli/cli.h \
	cli/client.c cli/client.h \
	cli/console.c cli/console.h \
	cli/screen.c cli/screen.h \
	cli/cmd_cluster.c cli/cmd_cluster.h cli/cmd_cluster_balance.c cli/cmd_cluster_links.c cli/cmd_cluster_shutdown.c cli/cmd_rescue.c cli/cmd_rescue.h \
	cli/cmd_events.c cli/cmd_node.c cli/cmd_node.h cli/cmd_node_drain.c cli/cmd_node_shutdown.c cli/cmd_node_reboot.c cli/shutdown_alone.c cli/shutdown_judge.c cli/shutdown_judge.h cli/vmm_orders.c cli/vmm_orders.h cli/cmd_node_power.c \
	cli/cmd_vm.c cli/cmd_vm.h cli/cmd_vm_create.c \
	cli/cmd_vm_console.c cli/cmd_vm_screen.c cli/cmd_vm_password.c cli/secret.c cli/secret.h cli/cmd_vm_migrate.c cli/cmd_vm_show.c cli/cmd_vm_why.c \
	cli/vm_file.c cli/vm_file.h cli/vm_spec.c cli/vm_spec.h cli/vm_sizes.c cli/vm_sizes.h \
	cli/vm_wait.c cli/vm_wait.h \
	cli/vm_windows.c cli/vm_windows.h \
	cli/table.c cli/table.h cli/time_text.c cli/time_text.h \
	cli/user_data.c cli/user_data.h
cli_libcli_a_SOURCES += cli/cmd_vm_snapshot.c cli/snapshots.h cli/cmd_vm_clone.c
cli_libcli_a_SOURCES += cli/cmd_standby.c cli/standby.h cli/standby_list.c cli/standby_site.c cli/standby_start.c
cli_libcli_a_SOURCES += cli/cmd_disk.c cli/disk_protection.c cli/disk_protection.h cli/cmd_storage.c cli/cmd_usb.c cli/cmd_import.c cli/cmd_update.c cli/cmd_cluster_selftest.c cli/import_source.c cli/import_source.h
cli_libcli_a_SOURCES += cli/storage_key.c cli/storage_key.h
cli_libcli_a_SOURCES += cli/cmd_user.c cli/cmd_user.h cli/cmd_right.c cli/cmd_node_health.c cli/cmd_web.c cli/cmd_web.h cli/cmd_directory.c cli/cmd_notify.c
cli_libcli_a_SOURCES += cli/cmd_backup.c cli/cmd_bin.c cli/cmd_bin.h cli/cmd_backup_delete.c cli/cmd_backup_delete.h cli/cmd_backup_copy.c cli/cmd_backup_copy.h cli/place_login.c cli/place_login.h cli/restore_all.c cli/restore_all.h cli/backup_last.c cli/backup_last.h cli/cmd_vm_files.c cli/file_stream.c cli/file_stream.h
cli_libcli_a_SOURCES += cli/cmd_disk_import.c cli/cmd_disk_import.h cli/cmd_image.c cli/image_send.c cli/image_send.h cli/image_packed.c cli/image_packed.h cli/vmdk_parts.c cli/vmdk_parts.h cli/unpack.c cli/unpack.h cli/ovf.c cli/ovf.h \
	cli/disk_chain.c cli/disk_chain.h cli/disk_images.c cli/disk_images.h cli/disk_import.c cli/disk_import.h cli/image_described.c cli/image_described.h cli/disk_head.c cli/disk_head.h cli/web_source.c cli/web_source.h cli/cmd_vm_import.c cli/vm_imported.c cli/vm_imported.h
cli_libcli_a_SOURCES += cli/cmd_node.h cli/cmd_node_fence.c
cli_libcli_a_SOURCES += cli/removed_passwords.c cli/removed_passwords.h
cli_libcli_a_SOURCES += cli/cmd_leave.c cli/cmd_leave.h cli/cmd_restore.c cli/cmd_restore.h
cli_libcli_a_SOURCES += cli/cmd_node_address.c
cli_libcli_a_SOURCES += cli/cmd_node_check.c cli/own_agent.c cli/own_agent.h cli/cmd_report.c cli/cmd_report.h
cli_libcli_a_SOURCES += cli/cmd_vm_apply.c cli/cmd_vm_set.c cli/vm_options.c cli/vm_options.h cli/file_text.c cli/file_text.h cli/cmd_node_bridge.c
cli_libcli_a_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS) $(CURL_CFLAGS) $(FYAML_CFLAGS) $(LWS_CFLAGS) $(ARCHIVE_CFLAGS) $(XML_CFLAGS)

bin_PROGRAMS += drover
drover_SOURCES = cli/main.c
drover_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
drover_LDADD = cli/libcli.a proto/libproto.a base/libbase.a $(CURL_LIBS) $(JANSSON_LIBS) $(FYAML_LIBS) $(LWS_LIBS) $(OPENSSL_LIBS) \
	$(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(ARCHIVE_LIBS) $(XML_LIBS)

# What the programs say with --help, as manual pages and for bash's completion.
man_MANS = cli/drover.1 cli/droverd.8
if !WITNESS_ONLY
man_MANS += cli/drover-vmm.1
endif
bashcompletiondir = $(datadir)/bash-completion/completions
bashcompletion_DATA = cli/completion/drover
CLEANFILES += $(man_MANS) $(bashcompletion_DATA)
EXTRA_DIST += cli/manual
cli/drover.1: drover$(EXEEXT) cli/manual
	$(AM_V_GEN)$(srcdir)/cli/manual page ./drover 1 > $@.new && mv $@.new $@
cli/drover-vmm.1: drover-vmm$(EXEEXT) cli/manual
	$(AM_V_GEN)$(srcdir)/cli/manual page ./drover-vmm 1 > $@.new && mv $@.new $@
cli/droverd.8: droverd$(EXEEXT) cli/manual
	$(AM_V_GEN)$(srcdir)/cli/manual page ./droverd 8 > $@.new && mv $@.new $@
cli/completion/drover: drover$(EXEEXT) cli/manual
	$(AM_V_GEN)$(MKDIR_P) $(@D) && $(srcdir)/cli/manual completion ./drover > $@.new && mv $@.new $@
check_SCRIPTS += tests/unit/test_manual
noinst_PROGRAMS += tests/unit/cli_options
tests_unit_cli_options_SOURCES = tests/unit/cli_options.c
tests_unit_cli_options_CPPFLAGS = $(drover_CPPFLAGS)
tests_unit_cli_options_LDADD = $(drover_LDADD)
EXTRA_DIST += tests/unit/test_manual
cli_libcli_a_SOURCES += cli/broken_paths.c cli/broken_paths.h
cli_libcli_a_SOURCES += cli/new_tpm.c cli/new_tpm.h cli/boot_change.c cli/boot_change.h cli/cmd_vm_certificates.c
