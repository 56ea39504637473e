# SPDX-License-Identifier: Apache-2.0
check_PROGRAMS += tests/unit/node-agent/agent/test_agent_snapshots
tests_unit_node_agent_agent_test_agent_snapshots_SOURCES = tests/unit/node-agent/agent/test_agent_snapshots.c tests/unit/support/unit.h
tests_unit_node_agent_agent_test_agent_snapshots_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=agent_turn_wake,--wrap=snapshot_plan_next,--wrap=cluster_state_applied_index \
	-Wl,--wrap=disk_engine_ready,--wrap=disk_engine_snapshot,--wrap=disk_engine_snapshot_release \
	-Wl,--wrap=guest_freeze_begin,--wrap=guest_freeze_end,--wrap=cache_hold_begin \
	-Wl,--wrap=cache_hold_is_intact,--wrap=cache_hold_end,--wrap=propose_command
tests_unit_node_agent_agent_test_agent_snapshots_LDADD = $(droverd_LDADD) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/vmms/test_cache_hold
tests_unit_node_agent_vmms_test_cache_hold_SOURCES = tests/unit/node-agent/vmms/test_cache_hold.c tests/unit/support/unit.h
tests_unit_node_agent_vmms_test_cache_hold_LDADD = node-agent/libagent.a proto/libproto.a base/libbase.a \
	$(UV_LIBS) $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/test_secret_ring
tests_unit_node_agent_test_secret_ring_SOURCES = tests/unit/node-agent/test_secret_ring.c \
	tests/unit/support/cluster_world.c tests/unit/support/cluster_world.h tests/unit/support/unit.h
tests_unit_node_agent_test_secret_ring_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/test_state_dir
tests_unit_node_agent_test_state_dir_SOURCES = tests/unit/node-agent/test_state_dir.c tests/unit/support/unit.h
tests_unit_node_agent_test_state_dir_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/agent/test_acme
tests_unit_node_agent_agent_test_acme_SOURCES = tests/unit/node-agent/agent/test_acme.c tests/unit/support/unit.h
tests_unit_node_agent_agent_test_acme_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/agent/test_agent_membership
tests_unit_node_agent_agent_test_agent_membership_SOURCES = tests/unit/node-agent/agent/test_agent_membership.c \
	tests/unit/support/cluster_world.c tests/unit/support/cluster_world.h tests/unit/support/unit.h
tests_unit_node_agent_agent_test_agent_membership_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/agent/test_agent_parts
tests_unit_node_agent_agent_test_agent_parts_SOURCES = tests/unit/node-agent/agent/test_agent_parts.c \
	tests/unit/support/unit.h
tests_unit_node_agent_agent_test_agent_parts_CPPFLAGS = $(AM_CPPFLAGS) $(UV_CFLAGS)
tests_unit_node_agent_agent_test_agent_parts_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=agent_parts_create,--wrap=ktls_probe
tests_unit_node_agent_agent_test_agent_parts_LDADD = $(droverd_LDADD) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/agent/test_agent_networks
tests_unit_node_agent_agent_test_agent_networks_SOURCES = tests/unit/node-agent/agent/test_agent_networks.c \
	tests/unit/support/small_cluster.c tests/unit/support/small_cluster.h tests/unit/support/unit.h
tests_unit_node_agent_agent_test_agent_networks_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/agent/test_agent_ports
tests_unit_node_agent_agent_test_agent_ports_SOURCES = tests/unit/node-agent/agent/test_agent_ports.c \
	tests/unit/support/unit.h
tests_unit_node_agent_agent_test_agent_ports_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/agent/test_agent_replica_moves
tests_unit_node_agent_agent_test_agent_replica_moves_SOURCES = tests/unit/node-agent/agent/test_agent_replica_moves.c \
	tests/unit/support/disk_world.c tests/unit/support/disk_world.h tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h
tests_unit_node_agent_agent_test_agent_replica_moves_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=clock_now_ms
tests_unit_node_agent_agent_test_agent_replica_moves_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/agent/test_agent_service
tests_unit_node_agent_agent_test_agent_service_SOURCES = tests/unit/node-agent/agent/test_agent_service.c \
	tests/unit/support/unit.h
tests_unit_node_agent_agent_test_agent_service_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/agent/test_agent_session_key
tests_unit_node_agent_agent_test_agent_session_key_SOURCES = tests/unit/node-agent/agent/test_agent_session_key.c \
	tests/unit/support/unit.h
tests_unit_node_agent_agent_test_agent_session_key_LDADD = $(API_TEST_LIBS)

check_PROGRAMS += tests/unit/node-agent/agent/test_agent_settings
tests_unit_node_agent_agent_test_agent_settings_SOURCES = tests/unit/node-agent/agent/test_agent_settings.c \
	tests/unit/support/unit.h
tests_unit_node_agent_agent_test_agent_settings_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/agent/test_backup_reading
tests_unit_node_agent_agent_test_backup_reading_SOURCES = tests/unit/node-agent/agent/test_backup_reading.c \
	tests/unit/support/unit.h tests/unit/support/disk_world.c tests/unit/support/disk_world.h \
	tests/unit/support/cluster_world.c tests/unit/support/cluster_world.h
tests_unit_node_agent_agent_test_backup_reading_CPPFLAGS = $(AM_CPPFLAGS) $(UV_CFLAGS)
tests_unit_node_agent_agent_test_backup_reading_LDADD = $(droverd_LDADD) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/agent/test_downloads
tests_unit_node_agent_agent_test_downloads_SOURCES = tests/unit/node-agent/agent/test_downloads.c \
	tests/unit/support/unit.h
tests_unit_node_agent_agent_test_downloads_LDADD = node-agent/libagent.a base/libbase.a $(UV_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/agent/test_import_work
tests_unit_node_agent_agent_test_import_work_SOURCES = tests/unit/node-agent/agent/test_import_work.c \
	tests/unit/support/unit.h tests/unit/support/disk_world.c tests/unit/support/disk_world.h \
	tests/unit/support/import_world.c tests/unit/support/import_world.h tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h
tests_unit_node_agent_agent_test_import_work_CPPFLAGS = $(AM_CPPFLAGS) $(UV_CFLAGS) $(OPENSSL_CFLAGS) \
	$(PROTOBUF_C_CFLAGS) $(JANSSON_CFLAGS)
tests_unit_node_agent_agent_test_import_work_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=replicated_device_admit_path \
	-Wl,--wrap=child_task_start \
	-Wl,--wrap=agent_disks_disk_open,--wrap=agent_disks_written -Wl,--wrap=agent_turn_wake,--wrap=propose_command
tests_unit_node_agent_agent_test_import_work_LDADD = $(droverd_LDADD) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/agent/test_restore_hold
tests_unit_node_agent_agent_test_restore_hold_SOURCES = tests/unit/node-agent/agent/test_restore_hold.c \
	tests/unit/support/unit.h tests/unit/support/disk_world.c tests/unit/support/disk_world.h \
	tests/unit/support/cluster_world.c tests/unit/support/cluster_world.h
tests_unit_node_agent_agent_test_restore_hold_CPPFLAGS = $(AM_CPPFLAGS) $(UV_CFLAGS) $(OPENSSL_CFLAGS) \
	$(PROTOBUF_C_CFLAGS)
tests_unit_node_agent_agent_test_restore_hold_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=agent_disks_disk_open,--wrap=agent_backups_program \
	-Wl,--wrap=child_task_start,--wrap=child_task_hold,--wrap=child_task_stop
tests_unit_node_agent_agent_test_restore_hold_LDADD = $(droverd_LDADD) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/api/test_api_access
tests_unit_node_agent_api_test_api_access_SOURCES = tests/unit/node-agent/api/test_api_access.c $(API_TEST_SOURCES)
tests_unit_node_agent_api_test_api_access_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_node_agent_api_test_api_access_LDADD = $(API_TEST_LIBS)

check_PROGRAMS += tests/unit/node-agent/api/test_api_apply
tests_unit_node_agent_api_test_api_apply_SOURCES = tests/unit/node-agent/api/test_api_apply.c $(API_TEST_SOURCES)
tests_unit_node_agent_api_test_api_apply_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_node_agent_api_test_api_apply_LDADD = $(API_TEST_LIBS)

check_PROGRAMS += tests/unit/node-agent/api/test_api_errors
tests_unit_node_agent_api_test_api_errors_SOURCES = tests/unit/node-agent/api/test_api_errors.c $(API_TEST_SOURCES)
tests_unit_node_agent_api_test_api_errors_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_node_agent_api_test_api_errors_LDADD = $(API_TEST_LIBS)

check_PROGRAMS += tests/unit/node-agent/api/test_api_match
tests_unit_node_agent_api_test_api_match_SOURCES = tests/unit/node-agent/api/test_api_match.c $(API_TEST_SOURCES)
tests_unit_node_agent_api_test_api_match_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_node_agent_api_test_api_match_LDADD = $(API_TEST_LIBS)

check_PROGRAMS += tests/unit/node-agent/api/test_api_console
tests_unit_node_agent_api_test_api_console_SOURCES = tests/unit/node-agent/api/test_api_console.c $(API_TEST_SOURCES)
tests_unit_node_agent_api_test_api_console_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS) $(CURL_CFLAGS)
tests_unit_node_agent_api_test_api_console_LDADD = $(API_TEST_LIBS) $(CURL_LIBS)

check_PROGRAMS += tests/unit/node-agent/api/test_api_container
tests_unit_node_agent_api_test_api_container_SOURCES = tests/unit/node-agent/api/test_api_container.c $(API_TEST_SOURCES)
tests_unit_node_agent_api_test_api_container_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS) $(CURL_CFLAGS)
tests_unit_node_agent_api_test_api_container_LDADD = $(API_TEST_LIBS) $(CURL_LIBS)

check_PROGRAMS += tests/unit/node-agent/api/test_api_core
tests_unit_node_agent_api_test_api_core_SOURCES = tests/unit/node-agent/api/test_api_core.c $(API_TEST_SOURCES)
tests_unit_node_agent_api_test_api_core_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_node_agent_api_test_api_core_LDADD = $(API_TEST_LIBS)

check_PROGRAMS += tests/unit/node-agent/api/test_api_disk
tests_unit_node_agent_api_test_api_disk_SOURCES = tests/unit/node-agent/api/test_api_disk.c $(API_TEST_SOURCES)
tests_unit_node_agent_api_test_api_disk_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_node_agent_api_test_api_disk_LDADD = $(API_TEST_LIBS)

check_PROGRAMS += tests/unit/node-agent/api/test_api_pool
tests_unit_node_agent_api_test_api_pool_SOURCES = tests/unit/node-agent/api/test_api_pool.c tests/unit/support/unit.h
tests_unit_node_agent_api_test_api_pool_LDADD = $(API_TEST_LIBS)

check_PROGRAMS += tests/unit/node-agent/peers/test_message_depth
tests_unit_node_agent_peers_test_message_depth_SOURCES = tests/unit/node-agent/peers/test_message_depth.c tests/unit/support/unit.h
tests_unit_node_agent_peers_test_message_depth_LDADD = $(API_TEST_LIBS)

check_PROGRAMS += tests/unit/node-agent/api/test_api_gzip
tests_unit_node_agent_api_test_api_gzip_SOURCES = tests/unit/node-agent/api/test_api_gzip.c tests/unit/support/unit.h
tests_unit_node_agent_api_test_api_gzip_LDADD = $(API_TEST_LIBS)

check_PROGRAMS += tests/unit/node-agent/api/test_api_http
tests_unit_node_agent_api_test_api_http_SOURCES = tests/unit/node-agent/api/test_api_http.c $(API_TEST_SOURCES)
tests_unit_node_agent_api_test_api_http_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS) $(CURL_CFLAGS)
tests_unit_node_agent_api_test_api_http_LDADD = $(API_TEST_LIBS) $(CURL_LIBS)

check_PROGRAMS += tests/unit/node-agent/api/test_api_leader
tests_unit_node_agent_api_test_api_leader_SOURCES = tests/unit/node-agent/api/test_api_leader.c $(API_TEST_SOURCES)
tests_unit_node_agent_api_test_api_leader_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_node_agent_api_test_api_leader_LDADD = $(API_TEST_LIBS)

check_PROGRAMS += tests/unit/node-agent/api/test_api_list
tests_unit_node_agent_api_test_api_list_SOURCES = tests/unit/node-agent/api/test_api_list.c $(API_TEST_SOURCES)
tests_unit_node_agent_api_test_api_list_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_node_agent_api_test_api_list_LDADD = $(API_TEST_LIBS)

check_PROGRAMS += tests/unit/node-agent/api/test_api_login
tests_unit_node_agent_api_test_api_login_SOURCES = tests/unit/node-agent/api/test_api_login.c $(API_TEST_SOURCES)
tests_unit_node_agent_api_test_api_login_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_node_agent_api_test_api_login_LDADD = $(API_TEST_LIBS)

check_PROGRAMS += tests/unit/node-agent/api/test_api_login_throttle
tests_unit_node_agent_api_test_api_login_throttle_SOURCES = tests/unit/node-agent/api/test_api_login_throttle.c \
	tests/unit/support/unit.h
tests_unit_node_agent_api_test_api_login_throttle_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_node_agent_api_test_api_login_throttle_LDADD = $(API_TEST_LIBS)

check_PROGRAMS += tests/unit/node-agent/api/test_api_audit
tests_unit_node_agent_api_test_api_audit_SOURCES = tests/unit/node-agent/api/test_api_audit.c $(API_TEST_SOURCES)
tests_unit_node_agent_api_test_api_audit_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_node_agent_api_test_api_audit_LDADD = $(API_TEST_LIBS)

check_PROGRAMS += tests/unit/node-agent/api/test_api_permissions
tests_unit_node_agent_api_test_api_permissions_SOURCES = tests/unit/node-agent/api/test_api_permissions.c \
	$(API_TEST_SOURCES)
tests_unit_node_agent_api_test_api_permissions_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_node_agent_api_test_api_permissions_LDADD = $(API_TEST_LIBS)

check_PROGRAMS += tests/unit/node-agent/api/test_api_restore
tests_unit_node_agent_api_test_api_restore_SOURCES = tests/unit/node-agent/api/test_api_restore.c $(API_TEST_SOURCES)
tests_unit_node_agent_api_test_api_restore_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_node_agent_api_test_api_restore_LDADD = $(API_TEST_LIBS)

check_PROGRAMS += tests/unit/node-agent/api/test_api_totp
tests_unit_node_agent_api_test_api_totp_SOURCES = tests/unit/node-agent/api/test_api_totp.c tests/unit/support/unit.h
tests_unit_node_agent_api_test_api_totp_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/api/test_json
tests_unit_node_agent_api_test_json_SOURCES = tests/unit/node-agent/api/test_json.c tests/unit/support/unit.h
tests_unit_node_agent_api_test_json_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_node_agent_api_test_json_LDADD = $(API_TEST_LIBS)

check_PROGRAMS += tests/unit/node-agent/api/test_site_token
tests_unit_node_agent_api_test_site_token_SOURCES = tests/unit/node-agent/api/test_site_token.c \
	tests/unit/support/unit.h
tests_unit_node_agent_api_test_site_token_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/check/test_node_check
tests_unit_node_agent_check_test_node_check_SOURCES = tests/unit/node-agent/check/test_node_check.c \
	tests/unit/support/unit.h
tests_unit_node_agent_check_test_node_check_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_node_agent_check_test_node_check_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/child/test_child_run
tests_unit_node_agent_child_test_child_run_SOURCES = tests/unit/node-agent/child/test_child_run.c \
	tests/unit/support/unit.h
tests_unit_node_agent_child_test_child_run_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=calloc
tests_unit_node_agent_child_test_child_run_LDADD = node-agent/libagent.a base/libbase.a $(UV_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/child/test_stalled_start
tests_unit_node_agent_child_test_stalled_start_SOURCES = tests/unit/node-agent/child/test_stalled_start.c \
	$(API_TEST_SOURCES)
tests_unit_node_agent_child_test_stalled_start_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_node_agent_child_test_stalled_start_LDADD = $(API_TEST_LIBS)

check_PROGRAMS += tests/unit/node-agent/child/test_child_task
tests_unit_node_agent_child_test_child_task_SOURCES = tests/unit/node-agent/child/test_child_task.c \
	tests/unit/support/unit.h
tests_unit_node_agent_child_test_child_task_LDADD = node-agent/libagent.a base/libbase.a $(UV_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/config/test_config
tests_unit_node_agent_config_test_config_SOURCES = tests/unit/node-agent/config/test_config.c \
	tests/unit/support/unit.h
tests_unit_node_agent_config_test_config_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/config/test_link_speed
tests_unit_node_agent_config_test_link_speed_SOURCES = tests/unit/node-agent/config/test_link_speed.c \
	tests/unit/support/unit.h
tests_unit_node_agent_config_test_link_speed_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/config/test_own_ips
tests_unit_node_agent_config_test_own_ips_SOURCES = tests/unit/node-agent/config/test_own_ips.c \
	tests/unit/support/unit.h
tests_unit_node_agent_config_test_own_ips_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/test_alerts
tests_unit_node_agent_decide_test_alerts_SOURCES = tests/unit/node-agent/decide/test_alerts.c \
	tests/unit/support/small_cluster.c tests/unit/support/small_cluster.h tests/unit/support/unit.h
tests_unit_node_agent_decide_test_alerts_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/test_quorum_outage
tests_unit_node_agent_decide_test_quorum_outage_SOURCES = tests/unit/node-agent/decide/test_quorum_outage.c \
	tests/unit/support/small_cluster.c tests/unit/support/small_cluster.h tests/unit/support/unit.h
tests_unit_node_agent_decide_test_quorum_outage_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/status/test_failover
tests_unit_node_agent_status_test_failover_SOURCES = tests/unit/node-agent/status/test_failover.c \
	tests/unit/support/disk_world.c tests/unit/support/disk_world.h tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h tests/unit/support/unit.h
tests_unit_node_agent_status_test_failover_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/status/test_status
tests_unit_node_agent_status_test_status_SOURCES = tests/unit/node-agent/status/test_status.c \
	tests/unit/support/disk_world.c tests/unit/support/disk_world.h tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h tests/unit/support/unit.h
tests_unit_node_agent_status_test_status_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/test_backup_policies
tests_unit_node_agent_decide_test_backup_policies_SOURCES = tests/unit/node-agent/decide/test_backup_policies.c \
	tests/unit/support/disk_world.c tests/unit/support/disk_world.h tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h
tests_unit_node_agent_decide_test_backup_policies_LDADD = $(DECIDE_LIBS) $(JANSSON_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/test_backup_schedule
tests_unit_node_agent_decide_test_backup_schedule_SOURCES = tests/unit/node-agent/decide/test_backup_schedule.c \
	tests/unit/support/disk_world.c tests/unit/support/disk_world.h tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h
tests_unit_node_agent_decide_test_backup_schedule_LDADD = $(DECIDE_LIBS) $(JANSSON_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/test_cluster_clock
tests_unit_node_agent_decide_test_cluster_clock_SOURCES = tests/unit/node-agent/decide/test_cluster_clock.c \
	tests/unit/node-agent/decide/leader/leader_fixture.c tests/unit/node-agent/decide/leader/leader_fixture.h \
	tests/unit/support/small_cluster.c tests/unit/support/small_cluster.h tests/unit/support/unit.h
tests_unit_node_agent_decide_test_cluster_clock_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/test_daily_schedule
tests_unit_node_agent_decide_test_daily_schedule_SOURCES = tests/unit/node-agent/decide/test_daily_schedule.c \
	tests/unit/support/unit.h
tests_unit_node_agent_decide_test_daily_schedule_LDADD = $(DECIDE_LIBS) $(JANSSON_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/test_disk_loss
tests_unit_node_agent_decide_test_disk_loss_SOURCES = tests/unit/node-agent/decide/test_disk_loss.c \
	tests/unit/support/disk_world.c tests/unit/support/disk_world.h tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h
tests_unit_node_agent_decide_test_disk_loss_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/test_disk_plan
tests_unit_node_agent_decide_test_disk_plan_SOURCES = tests/unit/node-agent/decide/test_disk_plan.c \
	tests/unit/support/disk_world.c tests/unit/support/disk_world.h tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h
tests_unit_node_agent_decide_test_disk_plan_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/test_replica_takeover
tests_unit_node_agent_decide_test_replica_takeover_SOURCES = tests/unit/node-agent/decide/test_replica_takeover.c \
	tests/unit/support/disk_world.c tests/unit/support/disk_world.h tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h
tests_unit_node_agent_decide_test_replica_takeover_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/test_encryption
tests_unit_node_agent_decide_test_encryption_SOURCES = tests/unit/node-agent/decide/test_encryption.c \
	tests/unit/support/disk_world.c tests/unit/support/cluster_world.c \
	tests/unit/support/small_cluster.c tests/unit/support/small_cluster.h
tests_unit_node_agent_decide_test_encryption_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/test_ipsec_plan
tests_unit_node_agent_decide_test_ipsec_plan_SOURCES = tests/unit/node-agent/decide/test_ipsec_plan.c
tests_unit_node_agent_decide_test_ipsec_plan_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/test_move_transfer
tests_unit_node_agent_decide_test_move_transfer_SOURCES = tests/unit/node-agent/decide/test_move_transfer.c
tests_unit_node_agent_decide_test_move_transfer_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/test_resync_rate
tests_unit_node_agent_decide_test_resync_rate_SOURCES = tests/unit/node-agent/decide/test_resync_rate.c
tests_unit_node_agent_decide_test_resync_rate_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/test_barrier_flush
tests_unit_node_agent_decide_test_barrier_flush_SOURCES = tests/unit/node-agent/decide/test_barrier_flush.c
tests_unit_node_agent_decide_test_barrier_flush_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/test_resync_share
tests_unit_node_agent_decide_test_resync_share_SOURCES = tests/unit/node-agent/decide/test_resync_share.c
tests_unit_node_agent_decide_test_resync_share_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/test_target_needs
tests_unit_node_agent_decide_test_target_needs_SOURCES = tests/unit/node-agent/decide/test_target_needs.c
tests_unit_node_agent_decide_test_target_needs_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/test_pool_plan
tests_unit_node_agent_decide_test_pool_plan_SOURCES = tests/unit/node-agent/decide/test_pool_plan.c
tests_unit_node_agent_decide_test_pool_plan_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/test_selftest_plan
tests_unit_node_agent_decide_test_selftest_plan_SOURCES = tests/unit/node-agent/decide/test_selftest_plan.c \
	tests/unit/support/shared_world.c tests/unit/support/disk_world.c tests/unit/support/cluster_world.c
tests_unit_node_agent_decide_test_selftest_plan_LDADD = $(DECIDE_LIBS) $(JANSSON_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/test_snapshot_schedule
tests_unit_node_agent_decide_test_snapshot_schedule_SOURCES = tests/unit/node-agent/decide/test_snapshot_schedule.c \
	tests/unit/support/disk_world.c tests/unit/support/disk_world.h tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h
tests_unit_node_agent_decide_test_snapshot_schedule_LDADD = $(DECIDE_LIBS) $(JANSSON_LIBS)

check_PROGRAMS += tests/unit/node-agent/status/test_tasks
tests_unit_node_agent_status_test_tasks_SOURCES = tests/unit/node-agent/status/test_tasks.c \
	tests/unit/support/disk_world.c tests/unit/support/disk_world.h tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h tests/unit/support/import_world.c tests/unit/support/import_world.h
tests_unit_node_agent_status_test_tasks_LDADD = $(DECIDE_LIBS) $(JANSSON_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/test_update_plan
tests_unit_node_agent_decide_test_update_plan_SOURCES = tests/unit/node-agent/decide/test_update_plan.c \
	tests/unit/support/move_world.c tests/unit/support/move_world.h \
	tests/unit/support/disk_world.c tests/unit/support/disk_world.h tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h
tests_unit_node_agent_decide_test_update_plan_LDADD = $(DECIDE_LIBS) $(JANSSON_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/test_votes
tests_unit_node_agent_decide_test_votes_SOURCES = tests/unit/node-agent/decide/test_votes.c \
	tests/unit/support/cluster_world.c tests/unit/support/cluster_world.h
tests_unit_node_agent_decide_test_votes_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/host/test_host_addresses
tests_unit_node_agent_decide_host_test_host_addresses_SOURCES = \
	tests/unit/node-agent/decide/host/test_host_addresses.c $(HOST_TEST_SOURCES)
tests_unit_node_agent_decide_host_test_host_addresses_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/host/test_host_clock
tests_unit_node_agent_decide_host_test_host_clock_SOURCES = tests/unit/node-agent/decide/host/test_host_clock.c \
	tests/unit/support/unit.h
tests_unit_node_agent_decide_host_test_host_clock_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/host/test_host_core
tests_unit_node_agent_decide_host_test_host_core_SOURCES = tests/unit/node-agent/decide/host/test_host_core.c \
	tests/unit/support/shared_world.c tests/unit/support/disk_world.c tests/unit/support/cluster_world.c \
	$(HOST_TEST_SOURCES)
tests_unit_node_agent_decide_host_test_host_core_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/host/test_host_disks
tests_unit_node_agent_decide_host_test_host_disks_SOURCES = tests/unit/node-agent/decide/host/test_host_disks.c \
	$(HOST_TEST_SOURCES)
tests_unit_node_agent_decide_host_test_host_disks_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/host/test_host_migration
tests_unit_node_agent_decide_host_test_host_migration_SOURCES = \
	tests/unit/node-agent/decide/host/test_host_migration.c $(HOST_TEST_SOURCES)
tests_unit_node_agent_decide_host_test_host_migration_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/host/test_migration_budget
tests_unit_node_agent_decide_host_test_migration_budget_SOURCES = tests/unit/node-agent/decide/host/test_migration_budget.c \
	tests/unit/support/cluster_world.c tests/unit/support/cluster_world.h
tests_unit_node_agent_decide_host_test_migration_budget_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/host/test_migration_route
tests_unit_node_agent_decide_host_test_migration_route_SOURCES = tests/unit/node-agent/decide/host/test_migration_route.c \
	tests/unit/support/unit.h
tests_unit_node_agent_decide_host_test_migration_route_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/host/test_host_postcopy
tests_unit_node_agent_decide_host_test_host_postcopy_SOURCES = tests/unit/node-agent/decide/host/test_host_postcopy.c \
	$(HOST_TEST_SOURCES)
tests_unit_node_agent_decide_host_test_host_postcopy_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/host/test_host_shutdown
tests_unit_node_agent_decide_host_test_host_shutdown_SOURCES = tests/unit/node-agent/decide/host/test_host_shutdown.c \
	$(HOST_TEST_SOURCES)
tests_unit_node_agent_decide_host_test_host_shutdown_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/host/test_host_start_order
tests_unit_node_agent_decide_host_test_host_start_order_SOURCES = \
	tests/unit/node-agent/decide/host/test_host_start_order.c $(HOST_TEST_SOURCES)
tests_unit_node_agent_decide_host_test_host_start_order_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/leader/test_controller
tests_unit_node_agent_decide_leader_test_controller_SOURCES = tests/unit/node-agent/decide/leader/test_controller.c \
	tests/unit/node-agent/decide/leader/leader_fixture.c tests/unit/node-agent/decide/leader/leader_fixture.h \
	tests/unit/support/small_cluster.c tests/unit/support/small_cluster.h tests/unit/support/unit.h
tests_unit_node_agent_decide_leader_test_controller_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/leader/test_controller_backups
tests_unit_node_agent_decide_leader_test_controller_backups_SOURCES = \
	tests/unit/node-agent/decide/leader/test_controller_backups.c tests/unit/node-agent/decide/leader/leader_fixture.c \
	tests/unit/node-agent/decide/leader/leader_fixture.h tests/unit/support/small_cluster.c \
	tests/unit/support/small_cluster.h tests/unit/support/unit.h
tests_unit_node_agent_decide_leader_test_controller_backups_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/leader/test_controller_disks
tests_unit_node_agent_decide_leader_test_controller_disks_SOURCES = \
	tests/unit/node-agent/decide/leader/test_controller_disks.c tests/unit/node-agent/decide/leader/leader_fixture.c \
	tests/unit/node-agent/decide/leader/leader_fixture.h tests/unit/support/small_cluster.c \
	tests/unit/support/small_cluster.h tests/unit/support/unit.h
tests_unit_node_agent_decide_leader_test_controller_disks_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/leader/test_controller_duplicate
tests_unit_node_agent_decide_leader_test_controller_duplicate_SOURCES = \
	tests/unit/node-agent/decide/leader/test_controller_duplicate.c tests/unit/node-agent/decide/leader/leader_fixture.c \
	tests/unit/node-agent/decide/leader/leader_fixture.h tests/unit/support/small_cluster.c \
	tests/unit/support/small_cluster.h tests/unit/support/unit.h
tests_unit_node_agent_decide_leader_test_controller_duplicate_LDADD = $(DECIDE_LIBS) $(OPENSSL_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/leader/test_controller_manual_fence
tests_unit_node_agent_decide_leader_test_controller_manual_fence_SOURCES = \
	tests/unit/node-agent/decide/leader/test_controller_manual_fence.c \
	tests/unit/node-agent/decide/leader/leader_fixture.c tests/unit/node-agent/decide/leader/leader_fixture.h \
	tests/unit/support/small_cluster.c tests/unit/support/small_cluster.h tests/unit/support/unit.h
tests_unit_node_agent_decide_leader_test_controller_manual_fence_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/leader/test_controller_containers
tests_unit_node_agent_decide_leader_test_controller_containers_SOURCES = \
	tests/unit/node-agent/decide/leader/test_controller_containers.c tests/unit/support/load_world.c tests/unit/support/load_world.h \
	tests/unit/support/move_world.c tests/unit/support/move_world.h \
	tests/unit/support/disk_world.c tests/unit/support/disk_world.h \
	tests/unit/support/failing_world.c tests/unit/support/failing_world.h \
	tests/unit/support/cluster_world.c tests/unit/support/cluster_world.h
tests_unit_node_agent_decide_leader_test_controller_containers_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/leader/test_controller_pending
tests_unit_node_agent_decide_leader_test_controller_pending_SOURCES = \
	tests/unit/node-agent/decide/leader/test_controller_pending.c tests/unit/support/load_world.c tests/unit/support/load_world.h \
	tests/unit/support/move_world.c tests/unit/support/move_world.h \
	tests/unit/support/disk_world.c tests/unit/support/disk_world.h \
	tests/unit/support/failing_world.c tests/unit/support/failing_world.h \
	tests/unit/support/cluster_world.c tests/unit/support/cluster_world.h
tests_unit_node_agent_decide_leader_test_controller_pending_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/leader/test_controller_plan
tests_unit_node_agent_decide_leader_test_controller_plan_SOURCES = \
	tests/unit/node-agent/decide/leader/test_controller_plan.c tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h
tests_unit_node_agent_decide_leader_test_controller_plan_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/leader/test_controller_power
tests_unit_node_agent_decide_leader_test_controller_power_SOURCES = \
	tests/unit/node-agent/decide/leader/test_controller_power.c tests/unit/node-agent/decide/leader/leader_fixture.c \
	tests/unit/node-agent/decide/leader/leader_fixture.h tests/unit/support/small_cluster.c \
	tests/unit/support/small_cluster.h tests/unit/support/unit.h
tests_unit_node_agent_decide_leader_test_controller_power_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/leader/test_controller_stall
tests_unit_node_agent_decide_leader_test_controller_stall_SOURCES = tests/unit/support/cluster_world.c tests/unit/support/disk_world.c \
	tests/unit/node-agent/decide/leader/test_controller_stall.c tests/unit/node-agent/decide/leader/leader_fixture.c \
	tests/unit/node-agent/decide/leader/leader_fixture.h tests/unit/support/small_cluster.c \
	tests/unit/support/small_cluster.h tests/unit/support/unit.h
tests_unit_node_agent_decide_leader_test_controller_stall_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/leader/test_controller_reboot
tests_unit_node_agent_decide_leader_test_controller_reboot_SOURCES = tests/unit/support/cluster_world.c tests/unit/support/disk_world.c \
	tests/unit/node-agent/decide/leader/test_controller_reboot.c tests/unit/node-agent/decide/leader/leader_fixture.c \
	tests/unit/node-agent/decide/leader/leader_fixture.h tests/unit/support/small_cluster.c \
	tests/unit/support/small_cluster.h tests/unit/support/unit.h
tests_unit_node_agent_decide_leader_test_controller_reboot_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/leader/test_controller_grade
tests_unit_node_agent_decide_leader_test_controller_grade_SOURCES = \
	tests/unit/node-agent/decide/leader/test_controller_grade.c tests/unit/support/failing_world.c \
	tests/unit/support/failing_world.h tests/unit/support/cluster_world.c tests/unit/support/cluster_world.h
tests_unit_node_agent_decide_leader_test_controller_grade_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/leader/test_controller_relief
tests_unit_node_agent_decide_leader_test_controller_relief_SOURCES = \
	tests/unit/node-agent/decide/leader/test_controller_relief.c tests/unit/support/load_world.c tests/unit/support/load_world.h \
	tests/unit/support/disk_world.c tests/unit/support/disk_world.h \
	tests/unit/support/failing_world.c tests/unit/support/failing_world.h \
	tests/unit/support/cluster_world.c tests/unit/support/cluster_world.h
tests_unit_node_agent_decide_leader_test_controller_relief_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/leader/test_controller_remove
tests_unit_node_agent_decide_leader_test_controller_remove_SOURCES = \
	tests/unit/node-agent/decide/leader/test_controller_remove.c tests/unit/node-agent/decide/leader/leader_fixture.c \
	tests/unit/node-agent/decide/leader/leader_fixture.h tests/unit/support/small_cluster.c \
	tests/unit/support/small_cluster.h tests/unit/support/unit.h
tests_unit_node_agent_decide_leader_test_controller_remove_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/decide/leader/test_start_elsewhere
tests_unit_node_agent_decide_leader_test_start_elsewhere_SOURCES = \
	tests/unit/node-agent/decide/leader/test_start_elsewhere.c tests/unit/node-agent/decide/leader/leader_fixture.c \
	tests/unit/node-agent/decide/leader/leader_fixture.h $(HOST_TEST_SOURCES)
tests_unit_node_agent_decide_leader_test_start_elsewhere_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/guests/test_guest_agent
tests_unit_node_agent_guests_test_guest_agent_SOURCES = tests/unit/node-agent/guests/test_guest_agent.c \
	tests/unit/support/unit.h
tests_unit_node_agent_guests_test_guest_agent_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_node_agent_guests_test_guest_agent_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/guests/test_port_probe
tests_unit_node_agent_guests_test_port_probe_SOURCES = tests/unit/node-agent/guests/test_port_probe.c \
	tests/unit/support/unit.h
tests_unit_node_agent_guests_test_port_probe_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/guests/test_selftest_guest
tests_unit_node_agent_guests_test_selftest_guest_SOURCES = tests/unit/node-agent/guests/test_selftest_guest.c \
	selftest/pattern.c
tests_unit_node_agent_guests_test_selftest_guest_LDADD = $(DECIDE_LIBS) $(JANSSON_LIBS)

check_PROGRAMS += tests/unit/node-agent/health/bmc/test_health_bmc
tests_unit_node_agent_health_bmc_test_health_bmc_SOURCES = tests/unit/node-agent/health/bmc/test_health_bmc.c \
	tests/unit/node-agent/health/health_json.h tests/unit/support/unit.h
tests_unit_node_agent_health_bmc_test_health_bmc_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/health/test_health_judge
tests_unit_node_agent_health_test_health_judge_SOURCES = tests/unit/node-agent/health/test_health_judge.c \
	tests/unit/node-agent/health/health_json.h tests/unit/support/unit.h
tests_unit_node_agent_health_test_health_judge_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/health/test_health_sensors
tests_unit_node_agent_health_test_health_sensors_SOURCES = tests/unit/node-agent/health/test_health_sensors.c \
	tests/unit/node-agent/health/health_json.h tests/unit/support/unit.h
tests_unit_node_agent_health_test_health_sensors_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/health/test_health_smart
tests_unit_node_agent_health_test_health_smart_SOURCES = tests/unit/node-agent/health/test_health_smart.c \
	tests/unit/node-agent/health/health_json.h tests/unit/support/unit.h
tests_unit_node_agent_health_test_health_smart_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/history/test_audit_tally
tests_unit_node_agent_history_test_audit_tally_SOURCES = tests/unit/node-agent/history/test_audit_tally.c \
	tests/unit/support/unit.h
tests_unit_node_agent_history_test_audit_tally_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/history/test_event_store
tests_unit_node_agent_history_test_event_store_SOURCES = tests/unit/node-agent/history/test_event_store.c \
	tests/unit/support/unit.h
tests_unit_node_agent_history_test_event_store_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/http/test_http_chunked
tests_unit_node_agent_http_test_http_chunked_SOURCES = tests/unit/node-agent/http/test_http_chunked.c \
	tests/unit/support/unit.h
tests_unit_node_agent_http_test_http_chunked_LDADD = $(API_TEST_LIBS)

check_PROGRAMS += tests/unit/node-agent/http/test_http_head
tests_unit_node_agent_http_test_http_head_SOURCES = tests/unit/node-agent/http/test_http_head.c \
	tests/unit/support/unit.h
tests_unit_node_agent_http_test_http_head_LDADD = $(API_TEST_LIBS)

check_PROGRAMS += tests/unit/node-agent/http/test_web_socket
tests_unit_node_agent_http_test_web_socket_SOURCES = tests/unit/node-agent/http/test_web_socket.c \
	tests/unit/support/unit.h
tests_unit_node_agent_http_test_web_socket_LDADD = $(API_TEST_LIBS)

check_PROGRAMS += tests/unit/node-agent/images/test_image_receive
tests_unit_node_agent_images_test_image_receive_SOURCES = tests/unit/node-agent/images/test_image_receive.c \
	tests/unit/support/unit.h
tests_unit_node_agent_images_test_image_receive_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=write_through_done
tests_unit_node_agent_images_test_image_receive_LDADD = node-agent/libagent.a base/libbase.a $(UV_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/images/test_unpack_command
tests_unit_node_agent_images_test_unpack_command_SOURCES = tests/unit/node-agent/images/test_unpack_command.c tests/unit/support/unit.h
tests_unit_node_agent_images_test_unpack_command_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/images/test_web_fetch
tests_unit_node_agent_images_test_web_fetch_SOURCES = tests/unit/node-agent/images/test_web_fetch.c \
	tests/unit/support/unit.h
tests_unit_node_agent_images_test_web_fetch_LDADD = node-agent/libagent.a base/libbase.a $(UV_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/links/test_link_judge
tests_unit_node_agent_links_test_link_judge_SOURCES = tests/unit/node-agent/links/test_link_judge.c \
	tests/unit/support/unit.h
tests_unit_node_agent_links_test_link_judge_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/links/test_link_meter
tests_unit_node_agent_links_test_link_meter_SOURCES = tests/unit/node-agent/links/test_link_meter.c \
	tests/unit/support/unit.h
tests_unit_node_agent_links_test_link_meter_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/links/test_link_table
tests_unit_node_agent_links_test_link_table_SOURCES = tests/unit/node-agent/links/test_link_table.c \
	tests/unit/support/unit.h
tests_unit_node_agent_links_test_link_table_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/metrics/test_diagnosis
tests_unit_node_agent_metrics_test_diagnosis_SOURCES = tests/unit/node-agent/metrics/test_diagnosis.c
tests_unit_node_agent_metrics_test_diagnosis_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/metrics/test_gauges
tests_unit_node_agent_metrics_test_gauges_SOURCES = tests/unit/node-agent/metrics/test_gauges.c
tests_unit_node_agent_metrics_test_gauges_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/metrics/test_vcpu_times
tests_unit_node_agent_metrics_test_vcpu_times_SOURCES = tests/unit/node-agent/metrics/test_vcpu_times.c
tests_unit_node_agent_metrics_test_vcpu_times_LDADD = node-agent/libagent.a base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/metrics/test_metrics
tests_unit_node_agent_metrics_test_metrics_SOURCES = tests/unit/node-agent/metrics/test_metrics.c \
	tests/unit/support/unit.h
tests_unit_node_agent_metrics_test_metrics_LDADD = node-agent/libagent.a proto/libproto.a base/libbase.a \
	$(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/metrics/test_metrics_year
tests_unit_node_agent_metrics_test_metrics_year_SOURCES = tests/unit/node-agent/metrics/test_metrics_year.c \
	tests/unit/support/unit.h
tests_unit_node_agent_metrics_test_metrics_year_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/metrics/test_spare_devices
tests_unit_node_agent_metrics_test_spare_devices_SOURCES = tests/unit/node-agent/metrics/test_spare_devices.c \
	tests/unit/support/unit.h
tests_unit_node_agent_metrics_test_spare_devices_LDADD = node-agent/libagent.a base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/migration/test_moves
tests_unit_node_agent_migration_test_moves_SOURCES = tests/unit/node-agent/migration/test_moves.c \
	tests/unit/node-agent/migration/moves_fixture.c tests/unit/node-agent/migration/moves_fixture.h \
	tests/unit/node-agent/peers/pki_fixture.h tests/unit/support/unit.h
tests_unit_node_agent_migration_test_moves_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/migration/test_moves_opening
tests_unit_node_agent_migration_test_moves_opening_SOURCES = tests/unit/node-agent/migration/test_moves_opening.c \
	tests/unit/node-agent/migration/moves_fixture.c tests/unit/node-agent/migration/moves_fixture.h \
	tests/unit/node-agent/peers/pki_fixture.h tests/unit/support/unit.h
tests_unit_node_agent_migration_test_moves_opening_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/network/test_icmp
tests_unit_node_agent_network_test_icmp_SOURCES = tests/unit/node-agent/network/test_icmp.c tests/unit/support/unit.h
tests_unit_node_agent_network_test_icmp_LDADD = node-agent/libagent.a base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/network/test_ifupdown_text
tests_unit_node_agent_network_test_ifupdown_text_SOURCES = tests/unit/node-agent/network/test_ifupdown_text.c \
	tests/unit/support/unit.h
tests_unit_node_agent_network_test_ifupdown_text_LDADD = node-agent/libagent.a base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/network/test_networkd_text
tests_unit_node_agent_network_test_networkd_text_SOURCES = tests/unit/node-agent/network/test_networkd_text.c \
	tests/unit/support/unit.h
tests_unit_node_agent_network_test_networkd_text_LDADD = node-agent/libagent.a base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/notify/test_notify
tests_unit_node_agent_notify_test_notify_SOURCES = tests/unit/node-agent/notify/test_notify.c \
	tests/unit/support/unit.h
tests_unit_node_agent_notify_test_notify_LDADD = node-agent/libagent.a consensus/libconsensus.a proto/libproto.a \
	base/libbase.a $(JANSSON_LIBS) $(UV_LIBS) $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/notify/test_syslog
tests_unit_node_agent_notify_test_syslog_SOURCES = tests/unit/node-agent/notify/test_syslog.c
tests_unit_node_agent_notify_test_syslog_LDADD = node-agent/libagent.a consensus/libconsensus.a proto/libproto.a base/libbase.a $(UV_LIBS) \
	$(JANSSON_LIBS) $(PROTOBUF_C_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/notify/test_webhook_body
tests_unit_node_agent_notify_test_webhook_body_SOURCES = tests/unit/node-agent/notify/test_webhook_body.c \
	tests/unit/support/unit.h
tests_unit_node_agent_notify_test_webhook_body_LDADD = node-agent/libagent.a $(JANSSON_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/peers/test_address_book
tests_unit_node_agent_peers_test_address_book_SOURCES = tests/unit/node-agent/peers/test_address_book.c \
	tests/unit/support/unit.h
tests_unit_node_agent_peers_test_address_book_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/peers/test_dial
tests_unit_node_agent_peers_test_dial_SOURCES = tests/unit/node-agent/peers/test_dial.c tests/unit/support/unit.h
tests_unit_node_agent_peers_test_dial_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/peers/test_join
tests_unit_node_agent_peers_test_join_SOURCES = tests/unit/node-agent/peers/test_join.c \
	tests/unit/node-agent/peers/pki_fixture.h tests/unit/support/unit.h
tests_unit_node_agent_peers_test_join_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/peers/test_detour
tests_unit_node_agent_peers_test_detour_SOURCES = tests/unit/node-agent/peers/test_detour.c tests/unit/support/unit.h
tests_unit_node_agent_peers_test_detour_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=mnl_socket_recvfrom
tests_unit_node_agent_peers_test_detour_LDADD = node-agent/libagent.a base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/peers/test_join_token
tests_unit_node_agent_peers_test_join_token_SOURCES = tests/unit/node-agent/peers/test_join_token.c \
	tests/unit/support/unit.h
tests_unit_node_agent_peers_test_join_token_LDADD = node-agent/libagent.a proto/libproto.a base/libbase.a \
	$(OPENSSL_LIBS) $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/peers/test_own_certificate
tests_unit_node_agent_peers_test_own_certificate_SOURCES = tests/unit/node-agent/peers/test_own_certificate.c \
	tests/unit/support/unit.h
tests_unit_node_agent_peers_test_own_certificate_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/peers/test_paths
tests_unit_node_agent_peers_test_paths_SOURCES = tests/unit/node-agent/peers/test_paths.c tests/unit/support/unit.h
tests_unit_node_agent_peers_test_paths_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/peers/test_peers
tests_unit_node_agent_peers_test_peers_SOURCES = tests/unit/node-agent/peers/test_peers.c \
	tests/unit/node-agent/peers/pki_fixture.h tests/unit/support/unit.h
tests_unit_node_agent_peers_test_peers_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/peers/test_peers_slots
tests_unit_node_agent_peers_test_peers_slots_SOURCES = tests/unit/node-agent/peers/test_peers_slots.c \
	tests/unit/support/unit.h
tests_unit_node_agent_peers_test_peers_slots_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/peers/test_pki
tests_unit_node_agent_peers_test_pki_SOURCES = tests/unit/node-agent/peers/test_pki.c tests/unit/support/unit.h
tests_unit_node_agent_peers_test_pki_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/peers/test_propose
tests_unit_node_agent_peers_test_propose_SOURCES = tests/unit/node-agent/peers/test_propose.c \
	tests/unit/support/unit.h
tests_unit_node_agent_peers_test_propose_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/peers/test_tls_secrets
tests_unit_node_agent_peers_test_tls_secrets_SOURCES = tests/unit/node-agent/peers/test_tls_secrets.c \
	tests/unit/support/unit.h
tests_unit_node_agent_peers_test_tls_secrets_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/peers/test_tls_socket
tests_unit_node_agent_peers_test_tls_socket_SOURCES = tests/unit/node-agent/peers/test_tls_socket.c \
	tests/unit/support/unit.h
tests_unit_node_agent_peers_test_tls_socket_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/power/test_fence_agent
tests_unit_node_agent_power_test_fence_agent_SOURCES = tests/unit/node-agent/power/test_fence_agent.c \
	tests/unit/support/unit.h
tests_unit_node_agent_power_test_fence_agent_LDADD = $(DECIDE_LIBS) $(UV_LIBS)

check_PROGRAMS += tests/unit/node-agent/report/test_report
tests_unit_node_agent_report_test_report_SOURCES = tests/unit/node-agent/report/test_report.c $(API_TEST_SOURCES)
tests_unit_node_agent_report_test_report_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_node_agent_report_test_report_LDADD = cli/libcli.a $(API_TEST_LIBS) $(CURL_LIBS) $(FYAML_LIBS) $(LWS_LIBS) \
	$(ARCHIVE_LIBS)

check_PROGRAMS += tests/unit/node-agent/storage/test_detach_evidence
tests_unit_node_agent_storage_test_detach_evidence_SOURCES = tests/unit/node-agent/storage/test_detach_evidence.c tests/unit/support/unit.h
tests_unit_node_agent_storage_test_detach_evidence_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/storage/test_disk_task
tests_unit_node_agent_storage_test_disk_task_SOURCES = tests/unit/node-agent/storage/test_disk_task.c \
	tests/unit/support/disk_world.c tests/unit/support/disk_world.h tests/unit/support/cluster_world.c \
	tests/unit/support/cluster_world.h
tests_unit_node_agent_storage_test_disk_task_LDADD = $(DECIDE_LIBS)

check_PROGRAMS += tests/unit/node-agent/usb/test_usb_list
tests_unit_node_agent_usb_test_usb_list_SOURCES = tests/unit/node-agent/usb/test_usb_list.c tests/unit/support/unit.h
tests_unit_node_agent_usb_test_usb_list_LDADD = $(AGENT_UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/usb/test_usb_pipe
tests_unit_node_agent_usb_test_usb_pipe_SOURCES = tests/unit/node-agent/usb/test_usb_pipe.c tests/unit/support/unit.h
tests_unit_node_agent_usb_test_usb_pipe_LDADD = $(AGENT_UNIT_LIBS)

noinst_PROGRAMS += tests/unit/node-agent/vmms/fake_vmm
tests_unit_node_agent_vmms_fake_vmm_SOURCES = tests/unit/node-agent/vmms/fake_vmm.c
tests_unit_node_agent_vmms_fake_vmm_LDADD = proto/libproto.a base/libbase.a $(PROTOBUF_C_LIBS) $(ZLIB_LIBS)

check_PROGRAMS += tests/unit/node-agent/vmms/test_cloud_seed
tests_unit_node_agent_vmms_test_cloud_seed_SOURCES = tests/unit/node-agent/vmms/test_cloud_seed.c \
	tests/unit/support/unit.h
tests_unit_node_agent_vmms_test_cloud_seed_LDADD = node-agent/libagent.a consensus/libconsensus.a proto/libproto.a base/libbase.a \
	$(JANSSON_LIBS) $(UV_LIBS) $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/vmms/test_frame_link
tests_unit_node_agent_vmms_test_frame_link_SOURCES = tests/unit/node-agent/vmms/test_frame_link.c \
	tests/unit/support/unit.h
tests_unit_node_agent_vmms_test_frame_link_LDADD = node-agent/libagent.a proto/libproto.a base/libbase.a \
	$(JANSSON_LIBS) $(UV_LIBS) $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/vmms/test_port_guard
tests_unit_node_agent_vmms_test_port_guard_SOURCES = tests/unit/node-agent/vmms/test_port_guard.c \
	tests/unit/support/unit.h
tests_unit_node_agent_vmms_test_port_guard_LDADD = node-agent/libagent.a vmm/libvmm.a base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/vmms/test_vmm_supervisor_ports
tests_unit_node_agent_vmms_test_vmm_supervisor_ports_SOURCES = tests/unit/node-agent/vmms/test_vmm_supervisor_ports.c \
	tests/unit/support/unit.h
tests_unit_node_agent_vmms_test_vmm_supervisor_ports_LDADD = node-agent/libagent.a base/libbase.a $(UNIT_LIBS)
tests_unit_node_agent_vmms_test_vmm_supervisor_ports_LDFLAGS = $(AM_LDFLAGS) \
	-Wl,--wrap=port_guard_load,--wrap=port_guard_put

check_PROGRAMS += tests/unit/node-agent/vmms/test_tap
tests_unit_node_agent_vmms_test_tap_SOURCES = tests/unit/node-agent/vmms/test_tap.c tests/unit/support/unit.h
tests_unit_node_agent_vmms_test_tap_LDADD = node-agent/libagent.a vmm/libvmm.a base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/vmms/test_vlan
tests_unit_node_agent_vmms_test_vlan_SOURCES = tests/unit/node-agent/vmms/test_vlan.c tests/unit/support/unit.h
tests_unit_node_agent_vmms_test_vlan_LDADD = node-agent/libagent.a vmm/libvmm.a base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/vmms/test_late_frames
tests_unit_node_agent_vmms_test_late_frames_SOURCES = tests/unit/node-agent/vmms/test_late_frames.c tests/unit/support/unit.h
tests_unit_node_agent_vmms_test_late_frames_LDADD = node-agent/libagent.a vmm/libvmm.a base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/vmms/test_vmm_cgroup
tests_unit_node_agent_vmms_test_vmm_cgroup_SOURCES = tests/unit/node-agent/vmms/test_vmm_cgroup.c
tests_unit_node_agent_vmms_test_vmm_cgroup_LDADD = node-agent/libagent.a proto/libproto.a base/libbase.a \
	$(PROTOBUF_C_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/vmms/test_vmm_command
tests_unit_node_agent_vmms_test_vmm_command_SOURCES = tests/unit/node-agent/vmms/test_vmm_command.c \
	tests/unit/support/unit.h
tests_unit_node_agent_vmms_test_vmm_command_LDADD = node-agent/libagent.a consensus/libconsensus.a proto/libproto.a \
	base/libbase.a $(JANSSON_LIBS) $(UV_LIBS) $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/vmms/test_vmm_processor
tests_unit_node_agent_vmms_test_vmm_processor_SOURCES = tests/unit/node-agent/vmms/test_vmm_processor.c \
	tests/unit/support/unit.h
tests_unit_node_agent_vmms_test_vmm_processor_LDADD = node-agent/libagent.a proto/libproto.a base/libbase.a $(UV_LIBS) \
	$(PROTOBUF_C_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/vmms/test_vmm_real
tests_unit_node_agent_vmms_test_vmm_real_SOURCES = tests/unit/node-agent/vmms/test_vmm_real.c \
	tests/unit/support/unit.h
tests_unit_node_agent_vmms_test_vmm_real_LDADD = node-agent/libagent.a consensus/libconsensus.a proto/libproto.a \
	base/libbase.a $(JANSSON_LIBS) $(UV_LIBS) $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/vmms/test_vmm_supervisor
tests_unit_node_agent_vmms_test_vmm_supervisor_SOURCES = tests/unit/node-agent/vmms/test_vmm_supervisor.c \
	tests/unit/support/unit.h
tests_unit_node_agent_vmms_test_vmm_supervisor_LDADD = node-agent/libagent.a consensus/libconsensus.a proto/libproto.a \
	base/libbase.a $(JANSSON_LIBS) $(UV_LIBS) $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/vmms/test_windows_answers
tests_unit_node_agent_vmms_test_windows_answers_SOURCES = tests/unit/node-agent/vmms/test_windows_answers.c \
	tests/unit/support/unit.h
tests_unit_node_agent_vmms_test_windows_answers_LDADD = node-agent/libagent.a consensus/libconsensus.a \
	proto/libproto.a base/libbase.a $(JANSSON_LIBS) $(UV_LIBS) $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/node-agent/watchdog/test_keeper
tests_unit_node_agent_watchdog_test_keeper_SOURCES = tests/unit/node-agent/watchdog/test_keeper.c \
	tests/unit/support/unit.h
tests_unit_node_agent_watchdog_test_keeper_LDADD = node-agent/libagent.a consensus/libconsensus.a fencing/libfencing.a \
	proto/libproto.a base/libbase.a $(JANSSON_LIBS) $(UV_LIBS) $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(UNIT_LIBS)

dist_check_SCRIPTS += tests/unit/node-agent/api/test_openapi tests/unit/node-agent/check/test_node_ways \
	tests/unit/node-agent/network/test_make_bridge
