# SPDX-License-Identifier: Apache-2.0
noinst_LIBRARIES += cli/libcli.a
cli_libcli_a_SOURCES = \
	cli/auth/cmd_directory.c \
	cli/auth/cmd_right.c \
	cli/auth/cmd_user.c cli/auth/cmd_user.h \
	cli/auth/cmd_web.c cli/auth/cmd_web.h \
	cli/auth/cmd_web_acme.c \
	cli/backup/backup_last.c cli/backup/backup_last.h \
	cli/backup/cmd_backup.c \
	cli/backup/cmd_backup_copy.c cli/backup/cmd_backup_copy.h \
	cli/backup/cmd_backup_delete.c cli/backup/cmd_backup_delete.h \
	cli/backup/cmd_backup_schedule.c cli/backup/cmd_backup_schedule.h \
	cli/backup/cmd_vm_files.c \
	cli/backup/backup_policies.c cli/backup/backup_policies.h \
	cli/backup/excluded_disks.c cli/backup/excluded_disks.h \
	cli/backup/file_stream.c cli/backup/file_stream.h \
	cli/backup/restore_all.c cli/backup/restore_all.h \
	cli/backup/target_login.c cli/backup/target_login.h \
	cli/cluster/cmd_cluster.c cli/cluster/cmd_cluster.h \
	cli/cluster/cmd_cluster_balance.c \
	cli/cluster/cmd_cluster_selftest.c \
	cli/cluster/cmd_cluster_shutdown.c \
	cli/cluster/cmd_leave.c cli/cluster/cmd_leave.h \
	cli/cluster/cmd_quorum_recovery.c cli/cluster/cmd_quorum_recovery.h \
	cli/cluster/cmd_state_restore.c cli/cluster/cmd_state_restore.h \
	cli/console/cmd_vm_console.c \
	cli/console/cmd_vm_exec.c \
	cli/console/cmd_vm_screen.c \
	cli/console/console.c cli/console/console.h \
	cli/console/exec.c cli/console/exec.h \
	cli/console/guest_link.c cli/console/guest_link.h \
	cli/console/screen.c cli/console/screen.h \
	cli/console/terminal.c cli/console/terminal.h \
	cli/core/aliases.c cli/core/aliases.h \
	cli/core/cli.c cli/core/cli.h \
	cli/core/client.c cli/core/client.h \
	cli/core/confirm.c cli/core/confirm.h \
	cli/core/commands.c cli/core/commands.h \
	cli/core/csv.c cli/core/csv.h \
	cli/core/dispatch.c cli/core/dispatch.h \
	cli/core/help.c cli/core/help.h \
	cli/core/legacy_answers.c cli/core/legacy_answers.h \
	cli/core/file_text.c cli/core/file_text.h \
	cli/core/local_agent.c cli/core/local_agent.h \
	cli/core/options.c cli/core/options.h \
	cli/core/secret.c cli/core/secret.h \
	cli/core/state_names.c cli/core/state_names.h \
	cli/core/suggest.c cli/core/suggest.h \
	cli/core/table.c cli/core/table.h \
	cli/core/task_wait.c cli/core/task_wait.h \
	cli/core/typo.c cli/core/typo.h \
	cli/core/quantity.c cli/core/quantity.h \
	cli/core/time_text.c cli/core/time_text.h \
	cli/formats/disk_chain.c cli/formats/disk_chain.h \
	cli/formats/disk_header.c cli/formats/disk_header.h \
	cli/host/cmd_node.c cli/host/cmd_node.h \
	cli/host/cmd_node_address.c \
	cli/host/cmd_node_bridge.c \
	cli/host/cmd_node_check.c \
	cli/host/cmd_node_drain.c \
	cli/host/ha_preview.c cli/host/ha_preview.h \
	cli/host/cmd_node_fence.c \
	cli/host/cmd_node_power.c \
	cli/host/cmd_node_reboot.c \
	cli/host/cmd_node_shutdown.c \
	cli/host/cmd_usb.c \
	cli/host/cmd_ups.c \
	cli/monitor/cmd_log.c cli/monitor/cmd_log.h \
	cli/monitor/cmd_stats.c cli/monitor/cmd_stats.h \
	cli/network/cmd_network.c cli/network/cmd_network.h \
	cli/host/nut_config.c cli/host/nut_config.h \
	cli/host/removed_passwords.c cli/host/removed_passwords.h \
	cli/host/shutdown_alone.c \
	cli/host/shutdown_judge.c cli/host/shutdown_judge.h \
	cli/host/vmm_orders.c cli/host/vmm_orders.h \
	cli/image/cmd_image.c \
	cli/image/disk_images.c cli/image/disk_images.h \
	cli/image/host_reader.c cli/image/host_reader.h \
	cli/image/image_described.c cli/image/image_described.h \
	cli/image/image_packed.c cli/image/image_packed.h \
	cli/image/image_send.c cli/image/image_send.h \
	cli/image/image_source.c cli/image/image_source.h \
	cli/image/registry_image.c cli/image/registry_image.h \
	cli/image/web_source.c cli/image/web_source.h \
	cli/import/cmd_import.c \
	cli/import/cmd_vm_import.c \
	cli/import/container_import.c cli/import/container_import.h \
	cli/import/disk_import.c cli/import/disk_import.h \
	cli/import/import_source.c cli/import/import_source.h \
	cli/import/vm_imported.c cli/import/vm_imported.h \
	cli/migration/cmd_vm_migrate.c \
	cli/monitor/broken_paths.c cli/monitor/broken_paths.h \
	cli/monitor/cmd_audit.c \
	cli/monitor/cmd_check.c cli/monitor/cmd_check.h \
	cli/monitor/incidents.c cli/monitor/incidents.h \
	cli/monitor/cmd_cluster_links.c \
	cli/monitor/cmd_events.c \
	cli/monitor/cmd_node_health.c \
	cli/monitor/cmd_notify.c \
	cli/monitor/cmd_report.c cli/monitor/cmd_report.h \
	cli/monitor/cmd_task.c \
	cli/monitor/plugin_output.c cli/monitor/plugin_output.h \
	cli/standby/cmd_standby.c \
	cli/standby/standby.h \
	cli/standby/standby_list.c \
	cli/standby/standby_site.c \
	cli/standby/standby_start.c \
	cli/storage/cmd_bin.c cli/storage/cmd_bin.h \
	cli/storage/cmd_disk.c \
	cli/storage/cmd_disk_import.c cli/storage/cmd_disk_import.h \
	cli/storage/cmd_disk_move.c cli/storage/cmd_disk_move.h \
	cli/storage/cmd_pool.c cli/storage/cmd_pool.h \
	cli/storage/cmd_storage.c \
	cli/storage/cmd_vm_snapshot.c \
	cli/storage/disk_protection.c cli/storage/disk_protection.h \
	cli/storage/lost_text.c cli/storage/lost_text.h \
	cli/storage/move_text.c cli/storage/move_text.h \
	cli/storage/snapshots.h \
	cli/storage/storage_key.c cli/storage/storage_key.h \
	cli/storage/storage_parts.c cli/storage/storage_parts.h \
	cli/update/cmd_update.c \
	cli/update/pending_updates.c cli/update/pending_updates.h \
	cli/vm/boot_change.c cli/vm/boot_change.h \
	cli/vm/cloud_notes.c \
	cli/vm/cloud_notes.h \
	cli/vm/cmd_vm.c cli/vm/cmd_vm.h \
	cli/vm/cmd_vm_apply.c \
	cli/vm/cmd_vm_certificates.c \
	cli/vm/cmd_vm_clone.c \
	cli/vm/cmd_vm_create.c \
	cli/vm/cmd_vm_diagnose.c \
	cli/vm/cmd_vm_password.c \
	cli/vm/cmd_vm_set.c \
	cli/vm/cmd_vm_show.c \
	cli/vm/cmd_vm_why.c \
	cli/vm/new_tpm.c cli/vm/new_tpm.h \
	cli/vm/user_data.c cli/vm/user_data.h \
	cli/vm/ip_options.c cli/vm/ip_options.h \
	cli/vm/vm_file.c cli/vm/vm_file.h \
	cli/vm/vm_options.c cli/vm/vm_options.h \
	cli/vm/vm_sizes.c cli/vm/vm_sizes.h \
	cli/vm/vm_spec.c cli/vm/vm_spec.h \
	cli/vm/vm_wait.c cli/vm/vm_wait.h \
	cli/vm/yaml_size.c cli/vm/yaml_size.h \
	cli/vm/vm_windows.c cli/vm/vm_windows.h
cli_libcli_a_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS) $(CURL_CFLAGS) $(FYAML_CFLAGS) $(LWS_CFLAGS) $(ARCHIVE_CFLAGS)

bin_PROGRAMS += drover
drover_SOURCES = cli/core/main.c
drover_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
drover_LDADD = cli/libcli.a proto/libproto.a base/libbase.a $(CURL_LIBS) $(JANSSON_LIBS) $(FYAML_LIBS) $(LWS_LIBS) $(OPENSSL_LIBS) \
	$(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(ARCHIVE_LIBS)

# What the programs say with --help, as manual pages and for bash's completion.
man_MANS = cli/drover.1 cli/droverd.8
if !WITNESS_ONLY
man_MANS += cli/drover-vmm.1
endif
bashcompletiondir = $(datadir)/bash-completion/completions
bashcompletion_DATA = cli/completion/drover
CLEANFILES += $(man_MANS) $(bashcompletion_DATA)
cli/drover.1: drover$(EXEEXT) cli/core/manual
	$(AM_V_GEN)$(srcdir)/cli/core/manual page ./drover 1 > $@.new && mv $@.new $@
cli/drover-vmm.1: drover-vmm$(EXEEXT) cli/core/manual
	$(AM_V_GEN)$(srcdir)/cli/core/manual page ./drover-vmm 1 > $@.new && mv $@.new $@
cli/droverd.8: droverd$(EXEEXT) cli/core/manual
	$(AM_V_GEN)$(srcdir)/cli/core/manual page ./droverd 8 > $@.new && mv $@.new $@
cli/completion/drover: drover$(EXEEXT) cli/core/manual
	$(AM_V_GEN)$(MKDIR_P) $(@D) && $(srcdir)/cli/core/manual completion ./drover > $@.new && mv $@.new $@
dist_check_SCRIPTS += tests/tree/test_manual
noinst_PROGRAMS += tests/tree/cli_options
tests_tree_cli_options_SOURCES = tests/tree/cli_options.c
tests_tree_cli_options_CPPFLAGS = $(drover_CPPFLAGS)
tests_tree_cli_options_LDADD = $(drover_LDADD)
noinst_PROGRAMS += tests/tree/cli_parse
tests_tree_cli_parse_SOURCES = tests/tree/cli_parse.c cli/core/main.c
tests_tree_cli_parse_CPPFLAGS = $(drover_CPPFLAGS)
tests_tree_cli_parse_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=client_create,--wrap=isatty
tests_tree_cli_parse_LDADD = $(drover_LDADD)
