# SPDX-License-Identifier: Apache-2.0
# One line per module.
noinst_LIBRARIES += node-agent/libagent.a
node_agent_libagent_a_CFLAGS = $(AM_CFLAGS) $(UV_CFLAGS) $(OPENSSL_CFLAGS) $(PROTOBUF_C_CFLAGS) $(JANSSON_CFLAGS) $(FYAML_CFLAGS)
node_agent_libagent_a_SOURCES =
node_agent_libagent_a_SOURCES += node-agent/config/config.c node-agent/config/config.h
node_agent_libagent_a_SOURCES += node-agent/config/config_defaults.c
node_agent_libagent_a_SOURCES += node-agent/peers/address_book.c node-agent/peers/address_book.h
node_agent_libagent_a_SOURCES += node-agent/peers/beacon.c node-agent/peers/beacon.h
node_agent_libagent_a_SOURCES += node-agent/peers/paths.c node-agent/peers/paths.h
node_agent_libagent_a_SOURCES += node-agent/peers/detour.c node-agent/peers/detour.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_paths.c node-agent/agent/agent_paths.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_usb.c node-agent/agent/agent_usb.h node-agent/decide/usb_plan.c node-agent/decide/usb_plan.h \
	node-agent/usb/usb_list.c node-agent/usb/usb_list.h node-agent/usb/usb_pipe.c node-agent/usb/usb_pipe.h \
	node-agent/usb/usb_server.c node-agent/usb/usb_server.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_health.c node-agent/agent/agent_health.h node-agent/api/api_health.c node-agent/api/api_health.h \
	node-agent/health/health_disks.c node-agent/health/health_disks.h \
	node-agent/health/health_files.c node-agent/health/health_files.h \
	node-agent/health/health_judge.c node-agent/health/health_judge.h \
	node-agent/health/health_look.c node-agent/health/health_look.h \
	node-agent/health/health_parts.c node-agent/health/health_parts.h \
	node-agent/health/health_smart.c node-agent/health/health_smart.h
node_agent_libagent_a_SOURCES += node-agent/config/own_name.c node-agent/config/own_name.h
node_agent_libagent_a_SOURCES += node-agent/api/api_silent.c
node_agent_libagent_a_SOURCES += node-agent/links/echo.c node-agent/links/echo.h node-agent/links/link_meter.c node-agent/links/link_meter.h
node_agent_libagent_a_SOURCES += node-agent/links/link_judge.c node-agent/links/link_judge.h node-agent/links/link_table.c node-agent/links/link_table.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_links.c node-agent/agent/agent_links.h node-agent/api/api_links.c
node_agent_libagent_a_SOURCES += node-agent/api/api_rights.c node-agent/api/api_describe.c node-agent/api/api_describe.h node-agent/api/api_grant.c
node_agent_libagent_a_SOURCES += node-agent/api/api_report.c node-agent/report/report.c node-agent/report/report.h
node_agent_libagent_a_SOURCES += node-agent/check/check.c node-agent/check/check.h node-agent/check/check_private.h node-agent/check/check_server.c \
	node-agent/check/check_disk.c node-agent/check/check_filter.c node-agent/check/check_network.c node-agent/check/pings.c node-agent/check/pings.h
node_agent_libagent_a_SOURCES += node-agent/config/own_ips.c node-agent/config/own_ips.h
node_agent_libagent_a_SOURCES += node-agent/config/link_speed.c node-agent/config/link_speed.h
node_agent_libagent_a_SOURCES += node-agent/peers/pki.c node-agent/peers/pki.h node-agent/peers/own_certificate.c node-agent/peers/own_certificate.h
node_agent_libagent_a_SOURCES += node-agent/peers/tls_context.c node-agent/peers/tls_context.h node-agent/peers/tls_context_private.h
node_agent_libagent_a_SOURCES += node-agent/peers/tls_stream.c node-agent/peers/tls_stream.h node-agent/peers/tls_stream_private.h
node_agent_libagent_a_SOURCES += node-agent/peers/tls_open.c
node_agent_libagent_a_SOURCES += node-agent/peers/tls_workers.c node-agent/peers/tls_workers.h
node_agent_libagent_a_SOURCES += node-agent/peers/dial.c node-agent/peers/dial.h
node_agent_libagent_a_SOURCES += node-agent/peers/tls_secrets.c node-agent/peers/tls_secrets.h
node_agent_libagent_a_SOURCES += node-agent/peers/ktls.c node-agent/peers/ktls.h
node_agent_libagent_a_SOURCES += node-agent/moves/moves.c node-agent/moves/moves.h
node_agent_libagent_a_SOURCES += node-agent/moves/move_relay.c node-agent/moves/move_relay.h
node_agent_libagent_a_SOURCES += node-agent/moves/move_sockets.c node-agent/moves/move_sockets.h
node_agent_libagent_a_SOURCES += node-agent/peers/peer_channel.c node-agent/peers/peer_channel.h
node_agent_libagent_a_SOURCES += node-agent/peers/peers.c node-agent/peers/peers.h node-agent/peers/peers_private.h
node_agent_libagent_a_SOURCES += node-agent/peers/peers_link.c node-agent/peers/peers_door.c
node_agent_libagent_a_SOURCES += node-agent/peers/peers_places.c node-agent/peers/peers_places.h
node_agent_libagent_a_SOURCES += node-agent/peers/raft_transport.c node-agent/peers/raft_transport.h
node_agent_libagent_a_SOURCES += node-agent/peers/propose.c node-agent/peers/propose.h
node_agent_libagent_a_SOURCES += node-agent/api/api.c
node_agent_libagent_a_SOURCES += node-agent/http/http_head.c node-agent/http/http_head.h
node_agent_libagent_a_SOURCES += node-agent/http/http_server.c node-agent/http/http_server.h
node_agent_libagent_a_SOURCES += node-agent/http/web_socket.c node-agent/http/web_socket.h
node_agent_libagent_a_SOURCES += node-agent/http/door.c node-agent/http/door.h node-agent/http/door_config.c node-agent/http/door_config.h
node_agent_libagent_a_SOURCES += node-agent/http/port.c node-agent/http/port.h
node_agent_libagent_a_SOURCES += node-agent/api/api_core.c node-agent/api/api_core.h node-agent/api/api_core_private.h node-agent/api/api_backend.h node-agent/api/api.h
node_agent_libagent_a_SOURCES += node-agent/api/api_cluster.c
node_agent_libagent_a_SOURCES += node-agent/api/api_rescue.c
node_agent_libagent_a_SOURCES += node-agent/api/api_console.c node-agent/api/api_console.h
node_agent_libagent_a_SOURCES += node-agent/api/api_relay.c node-agent/api/api_relay.h
node_agent_libagent_a_SOURCES += node-agent/api/api_error.c node-agent/api/api_error.h
node_agent_libagent_a_SOURCES += node-agent/api/api_forward.c node-agent/api/api_catch_up.c node-agent/api/api_list.c node-agent/api/api_gzip.c node-agent/api/api_gzip.h node-agent/http/http_chunked.c node-agent/http/http_chunked.h node-agent/api/api_vm_list.c
node_agent_libagent_a_SOURCES += node-agent/api/api_bin.c node-agent/api/api_disk.c node-agent/api/api_disk.h node-agent/api/api_disk_vm.c node-agent/api/api_storage.c node-agent/api/api_usb.c node-agent/api/api_warnings.c
node_agent_libagent_a_SOURCES += node-agent/api/api_disk_import.c node-agent/api/api_image.c
node_agent_libagent_a_SOURCES += node-agent/images/image_worker.c node-agent/images/image_worker.h
node_agent_libagent_a_SOURCES += node-agent/child/child_proxies.c node-agent/child/child_proxies.h node-agent/child/child_run.c node-agent/child/child_run.h node-agent/child/child_task.c node-agent/child/child_task.h
node_agent_libagent_a_SOURCES += node-agent/images/image_look.c node-agent/images/image_look.h
node_agent_libagent_a_SOURCES += node-agent/images/web_fetch.c node-agent/images/web_fetch.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_downloads.c node-agent/agent/agent_downloads.h node-agent/api/api_download.c
node_agent_libagent_a_SOURCES += node-agent/images/image_store.c node-agent/images/image_store.h
node_agent_libagent_a_SOURCES += node-agent/decide/backup_dates.c node-agent/decide/backup_dates.h
node_agent_libagent_a_SOURCES += node-agent/images/image_receive.c node-agent/images/image_receive.h
node_agent_libagent_a_SOURCES += node-agent/decide/night.c node-agent/decide/night.h
node_agent_libagent_a_SOURCES += node-agent/decide/cluster_clock.c node-agent/decide/cluster_clock.h node-agent/decide/controller_clock.c
node_agent_libagent_a_SOURCES += node-agent/agent/agent_time.c node-agent/agent/agent_time.h
node_agent_libagent_a_SOURCES += node-agent/decide/image_plan.c node-agent/decide/image_plan.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_parts.c node-agent/agent/agent_parts.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_images.c node-agent/agent/agent_images.h node-agent/agent/image_context.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_image_fetch.c node-agent/agent/agent_image_fetch.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_image_names.c node-agent/agent/agent_image_names.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_image_tasks.c node-agent/agent/agent_image_tasks.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_image_bin.c node-agent/agent/agent_image_bin.h node-agent/agent/agent_image_uploads.c node-agent/agent/agent_image_uploads.h
node_agent_libagent_a_SOURCES += node-agent/api/api_access.c node-agent/api/api_access.h node-agent/api/api_role.c node-agent/api/api_people.c node-agent/api/api_people.h node-agent/api/api_password.c node-agent/api/api_session.c node-agent/api/api_factor.c node-agent/api/api_code.c node-agent/api/api_code.h node-agent/api/api_metrics.c
node_agent_libagent_a_SOURCES += node-agent/api/web_files.h node-agent/agent/agent_password.c node-agent/agent/agent_password.h node-agent/agent/agent_reboot.c node-agent/agent/agent_reboot.h node-agent/api/api_reboot.c
node_agent_libagent_a_SOURCES += node-agent/agent/agent_packets.c node-agent/agent/agent_packets.h node-agent/network/packet_look.c node-agent/network/packet_look.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_looks.c node-agent/agent/agent_looks.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_syslog.c node-agent/agent/agent_syslog.h
node_agent_libagent_a_SOURCES += node-agent/decide/syslog_plan.c node-agent/decide/syslog_plan.h
node_agent_libagent_a_SOURCES += node-agent/notify/full_name.c node-agent/notify/full_name.h
node_agent_libagent_a_SOURCES += node-agent/notify/syslog_line.c node-agent/notify/syslog_line.h
node_agent_libagent_a_SOURCES += node-agent/notify/syslog_send.c node-agent/notify/syslog_send.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_ports.c node-agent/agent/agent_ports.h
node_agent_libagent_a_SOURCES += node-agent/api/api_guard.c node-agent/agent/agent_session_key.c node-agent/agent/agent_session_key.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_directory.c node-agent/agent/agent_directory.h \
	node-agent/api/api_directory.c node-agent/api/api_directory_login.c \
	node-agent/directory/directory_answer.c node-agent/directory/directory_answer.h \
	node-agent/directory/directory_plan.c node-agent/directory/directory_plan.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_web.c node-agent/agent/agent_web.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_vouch.c node-agent/agent/agent_vouch.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_secrets.c node-agent/agent/agent_secrets.h node-agent/agent/agent_seal.c node-agent/agent/agent_seal.h node-agent/secret_ring.c node-agent/secret_ring.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_busy.c node-agent/agent/agent_busy.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_service.c node-agent/agent/agent_service.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_trouble.c node-agent/agent/agent_trouble.h node-agent/decide/trouble.c node-agent/decide/trouble.h
# The page, packed into droverd.
WEB_NOVNC = web/vendor/novnc/core/base64.js web/vendor/novnc/core/crypto/aes.js web/vendor/novnc/core/crypto/bigint.js \
	 web/vendor/novnc/core/crypto/crypto.js web/vendor/novnc/core/crypto/des.js web/vendor/novnc/core/crypto/dh.js \
	 web/vendor/novnc/core/crypto/md5.js web/vendor/novnc/core/crypto/rsa.js \
	 web/vendor/novnc/core/decoders/copyrect.js web/vendor/novnc/core/decoders/h264.js \
	 web/vendor/novnc/core/decoders/hextile.js web/vendor/novnc/core/decoders/jpeg.js \
	 web/vendor/novnc/core/decoders/raw.js web/vendor/novnc/core/decoders/rre.js \
	 web/vendor/novnc/core/decoders/tight.js web/vendor/novnc/core/decoders/tightpng.js \
	 web/vendor/novnc/core/decoders/zlib.js web/vendor/novnc/core/decoders/zrle.js \
	 web/vendor/novnc/core/deflator.js web/vendor/novnc/core/display.js web/vendor/novnc/core/encodings.js \
	 web/vendor/novnc/core/inflator.js web/vendor/novnc/core/input/domkeytable.js \
	 web/vendor/novnc/core/input/fixedkeys.js web/vendor/novnc/core/input/gesturehandler.js \
	 web/vendor/novnc/core/input/keyboard.js web/vendor/novnc/core/input/keysym.js \
	 web/vendor/novnc/core/input/keysymdef.js web/vendor/novnc/core/input/util.js \
	 web/vendor/novnc/core/input/vkeys.js web/vendor/novnc/core/input/xtscancodes.js web/vendor/novnc/core/ra2.js \
	 web/vendor/novnc/core/rfb.js web/vendor/novnc/core/util/browser.js web/vendor/novnc/core/util/cursor.js \
	 web/vendor/novnc/core/util/element.js web/vendor/novnc/core/util/events.js \
	 web/vendor/novnc/core/util/eventtarget.js web/vendor/novnc/core/util/int.js \
	 web/vendor/novnc/core/util/logging.js web/vendor/novnc/core/util/strings.js web/vendor/novnc/core/websock.js \
	 web/vendor/novnc/vendor/pako/lib/utils/common.js web/vendor/novnc/vendor/pako/lib/zlib/adler32.js \
	 web/vendor/novnc/vendor/pako/lib/zlib/constants.js web/vendor/novnc/vendor/pako/lib/zlib/crc32.js \
	 web/vendor/novnc/vendor/pako/lib/zlib/deflate.js web/vendor/novnc/vendor/pako/lib/zlib/gzheader.js \
	 web/vendor/novnc/vendor/pako/lib/zlib/inffast.js web/vendor/novnc/vendor/pako/lib/zlib/inflate.js \
	 web/vendor/novnc/vendor/pako/lib/zlib/inftrees.js web/vendor/novnc/vendor/pako/lib/zlib/messages.js \
	 web/vendor/novnc/vendor/pako/lib/zlib/trees.js web/vendor/novnc/vendor/pako/lib/zlib/zstream.js
WEB_FILES = web/index.html web/style.css web/icon.svg web/main.js web/api.js web/help.js web/look.js web/login.js web/overview.js \
	web/actions.js web/vms.js web/vm.js web/vm_settings.js web/devices.js web/hosts.js web/events.js web/people.js web/rights.js web/paper.js web/later.js web/find.js web/many.js web/clone.js web/files.js web/zip.js web/vm_backups.js web/disk_actions.js web/second_factor.js web/create.js web/storage.js web/networks.js web/backups.js web/imports.js web/updates.js web/selftest.js web/settings.js \
	web/snapshots.js web/bin.js web/copies.js web/standby.js web/standby_site.js web/standby_vm.js web/standby_words.js web/sizes.js web/images.js web/console.html web/console.js web/vendor/lean-qr.js web/vendor/preact.js web/vendor/hooks.js web/vendor/htm.js \
	web/vendor/xterm.js web/vendor/xterm.css web/vendor/xterm-fit.js \
	web/balance.js web/links.js \
	web/ova.js web/ova_file.js web/vmdk.js web/rename.js web/unlock.js web/no_bridge.js \
	web/figures.js web/notify.js web/directory.js web/vendor/uplot.js web/vendor/uplot.css $(WEB_NOVNC)
WEB_MANUAL = docs/using.md docs/install.md docs/web.md docs/backup.md docs/standby.md docs/disks.md docs/migration.md docs/windows.md docs/moving-in.md docs/vmware-proxmox.md docs/vmm.md \
	docs/api.md docs/api-fields.md docs/events.md docs/architecture.md docs/safety.md docs/timing.md docs/raft.md docs/migration-engine.md docs/vmm-engine.md docs/virtio.md \
	docs/jail.md docs/testing.md docs/benchmarks.md docs/windows-first.md
nodist_node_agent_libagent_a_SOURCES = web/files.c
web/files.c: $(WEB_FILES) web/pack web/manual.py $(WEB_MANUAL)
	$(AM_V_GEN)$(MKDIR_P) web && $(srcdir)/web/pack $(srcdir)/web $(WEB_FILES:web/%=%) --manual $(WEB_MANUAL:%=$(srcdir)/%) > $@.new && mv $@.new $@
CLEANFILES += web/files.c
EXTRA_DIST += $(WEB_FILES) web/pack web/manual.py web/vendor/README.md web/vendor/LICENSE.lean-qr web/vendor/LICENSE.preact web/vendor/LICENSE.xterm web/vendor/LICENSE.uplot \
	web/vendor/novnc/LICENSE.txt web/vendor/novnc/LICENSE.MPL-2.0 web/vendor/novnc/vendor/pako/LICENSE web/vendor/novnc/vendor/pako/README.md \
	tests/web/run tests/web/page.py tests/web/cases_restore.py tests/web/emulated_reader.py tests/web/cases_company.py tests/web/cases_devices.py tests/web/cases_forms.py tests/web/cases_ova.py tests/web/cases_past.py tests/web/cases_hosts.py tests/web/cases_notices.py tests/web/cases_thousands.py \
	tests/web/cases_all_pages.py tests/web/cases_everyday.py tests/web/cases_several.py tests/web/cases_slow.py tests/web/cases_sites.py tests/web/cases_trial.py tests/web/cases_trouble.py tests/web/cases_keyboard.py tests/web/cases_words.py
node_agent_libagent_a_SOURCES += node-agent/api/api_drain.c
node_agent_libagent_a_SOURCES += node-agent/api/api_event.c
node_agent_libagent_a_SOURCES += node-agent/api/api_ha.c node-agent/api/api_ha.h
node_agent_libagent_a_SOURCES += node-agent/api/api_cluster_leave.c
node_agent_libagent_a_SOURCES += node-agent/api/api_node.c
node_agent_libagent_a_SOURCES += node-agent/api/api_placement.c
node_agent_libagent_a_SOURCES += node_agent_libagent_a_SOURCES += node-agent/api/api_node_fence.c
node_agent_libagent_a_SOURCES += node-agent/api/api_leave.c
node_agent_libagent_a_SOURCES += node-agent/api/api_route.c
node_agent_libagent_a_SOURCES += node-agent/api/api_vm.c
node_agent_libagent_a_SOURCES += node-agent/api/api_vm_action.c
node_agent_libagent_a_SOURCES += node-agent/api/api_vm_apply.c
node_agent_libagent_a_SOURCES += node-agent/api/api_vm_guest.c
node_agent_libagent_a_SOURCES += node-agent/guests/agent_words.c node-agent/guests/agent_words.h
node_agent_libagent_a_SOURCES += node-agent/guests/guest_agent.c node-agent/guests/guest_agent.h
node_agent_libagent_a_SOURCES += node-agent/guests/guest_freeze.c node-agent/guests/guest_freeze.h
node_agent_libagent_a_SOURCES += node-agent/vmms/vmm_supervisor_guest.c
node_agent_libagent_a_SOURCES += node-agent/vmms/frame_link.c node-agent/vmms/frame_link.h
node_agent_libagent_a_SOURCES += node-agent/api/json_reader.c node-agent/api/json_reader.h
node_agent_libagent_a_SOURCES += node-agent/api/api_secret.c node-agent/api/json_passwords.c node-agent/api/json_passwords.h
node_agent_libagent_a_SOURCES += node-agent/api/json_view.c node-agent/api/json_view.h
node_agent_libagent_a_SOURCES += node-agent/api/json_vm.c node-agent/api/json_vm.h
node_agent_libagent_a_SOURCES += node-agent/api/json_vm_spec.c
node_agent_libagent_a_SOURCES += node-agent/api/json_vm_changes.c
node_agent_libagent_a_SOURCES += node-agent/keeper/keeper.c node-agent/keeper/keeper.h
node_agent_libagent_a_SOURCES += node-agent/keeper/keeper_client.c
node_agent_libagent_a_SOURCES += node-agent/keeper/keeper_round.c node-agent/keeper/keeper_round.h
node_agent_libagent_a_SOURCES += node-agent/api/api_power.c
node_agent_libagent_a_SOURCES += node-agent/decide/controller_power.c
node_agent_libagent_a_SOURCES += node-agent/power/fence_agent.c node-agent/power/fence_agent.h
node_agent_libagent_a_SOURCES += node-agent/power/fence_runner.c node-agent/power/fence_runner.h
node_agent_libagent_a_SOURCES += node-agent/vmms/tap.c node-agent/vmms/tap.h
node_agent_libagent_a_SOURCES += node-agent/vmms/port_guard.c node-agent/vmms/port_guard.h
node_agent_libagent_a_SOURCES += node-agent/vmms/cloud_seed.c node-agent/vmms/cloud_seed.h
node_agent_libagent_a_SOURCES += node-agent/vmms/windows_answers.c node-agent/vmms/windows_answers.h
node_agent_libagent_a_SOURCES += node-agent/vmms/vlan.c node-agent/vmms/vlan.h
node_agent_libagent_a_SOURCES += node-agent/network/cards.c node-agent/network/cards.h \
	node-agent/network/vlan_device.c node-agent/network/vlan_device.h node-agent/network/card_names.c node-agent/network/card_names.h \
	node-agent/network/card_owner.c node-agent/network/card_owner.h
node_agent_libagent_a_SOURCES += node-agent/network/ifupdown_text.c node-agent/network/ifupdown_text.h node-agent/network/networkd_text.c node-agent/network/networkd_text.h node-agent/network/bridge_names.h \
	node-agent/network/card_state.c node-agent/network/card_state.h node-agent/network/echo.c node-agent/network/echo.h
node_agent_libagent_a_SOURCES += node-agent/network/make_bridge.c node-agent/network/make_bridge.h
node_agent_libagent_a_SOURCES += node-agent/api/api_bridge.c
node_agent_libagent_a_SOURCES += node-agent/api/api_vm_restart.c
node_agent_libagent_a_SOURCES += node-agent/vmms/vmm_client.c node-agent/vmms/vmm_client.h
node_agent_libagent_a_SOURCES += node-agent/vmms/vmm_command.c node-agent/vmms/vmm_command.h
node_agent_libagent_a_SOURCES += node-agent/vmms/vmm_folder.c node-agent/vmms/vmm_folder.h
node_agent_libagent_a_SOURCES += node-agent/vmms/vmm_process.c node-agent/vmms/vmm_process.h
node_agent_libagent_a_SOURCES += node-agent/vmms/vmm_processor.c node-agent/vmms/vmm_processor.h
node_agent_libagent_a_SOURCES += node-agent/vmms/vmm_supervisor.c node-agent/vmms/vmm_supervisor.h node-agent/vmms/vmm_supervisor_internal.h
node_agent_libagent_a_SOURCES += node-agent/vmms/vmm_supervisor_launch.c node-agent/vmms/vmm_supervisor_plug.c node-agent/vmms/vmm_supervisor_ports.c node-agent/vmms/vmm_supervisor_vmm.c
node_agent_libagent_a_SOURCES += node-agent/state_dir.c node-agent/state_dir.h
node_agent_libagent_a_SOURCES += node-agent/container.c node-agent/container.h
node_agent_libagent_a_SOURCES += node-agent/storage/dead_device.c node-agent/storage/dead_device.h
node_agent_libagent_a_SOURCES += node-agent/storage/discard_limit.c node-agent/storage/discard_limit.h
node_agent_libagent_a_SOURCES += node-agent/storage/drbd_peer.c node-agent/storage/drbd_peer.h
node_agent_libagent_a_SOURCES += node-agent/storage/storage_text.c node-agent/storage/storage_text.h
node_agent_libagent_a_SOURCES += node-agent/storage/tool_run.c node-agent/storage/tool_run.h
node_agent_libagent_a_SOURCES += node-agent/storage/drbd_control.c node-agent/storage/drbd_control.h
node_agent_libagent_a_SOURCES += node-agent/storage/thin_loss.c node-agent/storage/thin_loss.h
node_agent_libagent_a_SOURCES += node-agent/storage/pool_exchange.c node-agent/storage/pool_exchange.h
node_agent_libagent_a_SOURCES += node-agent/storage/disk_pool.c node-agent/storage/disk_pool.h
node_agent_libagent_a_SOURCES += node-agent/storage/thin_parts.c node-agent/storage/thin_parts.h
node_agent_libagent_a_SOURCES += node-agent/storage/pool_crypt.c node-agent/storage/pool_crypt.h
node_agent_libagent_a_SOURCES += node-agent/storage/pool_file.c node-agent/storage/pool_file.h
node_agent_libagent_a_SOURCES += node-agent/figures/spare_devices.c node-agent/figures/spare_devices.h
node_agent_libagent_a_SOURCES += node-agent/storage/disk_work.c node-agent/storage/disk_work.h node-agent/storage/disk_task.h
node_agent_libagent_a_SOURCES += node-agent/storage/disk_pause.c node-agent/storage/disk_pause.h
node_agent_libagent_a_SOURCES += node-agent/storage/disk_snapshot.c node-agent/storage/disk_snapshot.h
node_agent_libagent_a_SOURCES += node-agent/decide/snapshot_plan.c node-agent/decide/snapshot_plan.h
node_agent_libagent_a_SOURCES += node-agent/decide/snapshot_times.c node-agent/decide/snapshot_times.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_snapshot_times.c node-agent/agent/agent_snapshot_times.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_balance.c node-agent/agent/agent_balance.h node-agent/api/api_balance.c
node_agent_libagent_a_SOURCES += node-agent/agent/agent_snapshots.c node-agent/agent/agent_snapshots.h
node_agent_libagent_a_SOURCES += node-agent/api/api_snapshot.c
node_agent_libagent_a_SOURCES += node-agent/decide/backup_plan.c node-agent/decide/backup_plan.h
node_agent_libagent_a_SOURCES += node-agent/decide/controller_backups.c node-agent/decide/controller_bin.c
node_agent_libagent_a_SOURCES += node-agent/decide/copy_plan.c node-agent/decide/copy_plan.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_copies.c node-agent/agent/agent_copies.h node-agent/api/api_copy.c node-agent/api/api_copy.h
node_agent_libagent_a_SOURCES += node-agent/decide/backup_proof.c node-agent/decide/backup_proof.h \
	node-agent/decide/backup_read.c node-agent/decide/backup_read.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_backup_proofs.c node-agent/agent/agent_backup_proofs.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_backup_files.c node-agent/agent/agent_backup_files.h node-agent/api/api_backup_files.c
node_agent_libagent_a_SOURCES += node-agent/decide/backup_night.c node-agent/decide/backup_night.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_backups.c node-agent/agent/agent_backups.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_backup_state.c node-agent/agent/agent_backup_state.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_backup_place.c node-agent/agent/agent_backup_place.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_backup_disks.c node-agent/agent/agent_backup_disks.h
node_agent_libagent_a_SOURCES += node-agent/api/api_backup.c
node_agent_libagent_a_SOURCES += node-agent/agent/agent_imports.c node-agent/agent/agent_imports.h \
	node-agent/agent/import_files.c node-agent/agent/import_files.h node-agent/api/api_import.c \
	node-agent/decide/controller_imports.c node-agent/decide/import_plan.c node-agent/decide/import_plan.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_updates.c node-agent/agent/agent_updates.h node-agent/api/api_update.c \
	node-agent/decide/controller_updates.c node-agent/decide/update_plan.c node-agent/decide/update_plan.h \
	node-agent/decide/drill_plan.c node-agent/decide/drill_plan.h node-agent/decide/update_turn.h \
	node-agent/decide/balance_plan.c node-agent/decide/balance_plan.h node-agent/decide/whole.c node-agent/decide/whole.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_selftest.c node-agent/agent/agent_selftest.h node-agent/api/api_selftest.c \
	node-agent/decide/controller_selftest.c node-agent/decide/selftest_plan.c node-agent/decide/selftest_plan.h \
	node-agent/guests/selftest_guest.c node-agent/guests/selftest_guest.h
# droverd finds it beside drover-vmm.
bin_SCRIPTS += drover-update
EXTRA_DIST += node-agent/update/drover-update
CLEANFILES += drover-update
drover-update: node-agent/update/drover-update
	$(AM_V_GEN)cp $(srcdir)/node-agent/update/drover-update $@ && chmod 755 $@
node_agent_libagent_a_SOURCES += node-agent/storage/disk_job.c node-agent/storage/disk_job.h
node_agent_libagent_a_SOURCES += node-agent/storage/disk_engine.c node-agent/storage/disk_engine.h
node_agent_libagent_a_SOURCES += node-agent/peers/join_server.c node-agent/peers/join.h
node_agent_libagent_a_SOURCES += node-agent/peers/join_client.c
node_agent_libagent_a_SOURCES += node-agent/peers/join_token.c node-agent/peers/join_token.h
node_agent_libagent_a_SOURCES += node-agent/decide/controller.c node-agent/decide/controller.h node-agent/decide/controller_private.h
node_agent_libagent_a_SOURCES += node-agent/decide/controller_assign.c
node_agent_libagent_a_SOURCES += node-agent/decide/controller_drain.c
node_agent_libagent_a_SOURCES += node-agent/decide/controller_evacuate.c
node_agent_libagent_a_SOURCES += node-agent/decide/controller_death.c
node_agent_libagent_a_SOURCES += node-agent/decide/controller_level.c
node_agent_libagent_a_SOURCES += node-agent/decide/controller_off.c
node_agent_libagent_a_SOURCES += node-agent/decide/controller_remove.c
node_agent_libagent_a_SOURCES += node-agent/decide/controller_report.c
node_agent_libagent_a_SOURCES += node-agent/decide/controller_twin.c
node_agent_libagent_a_SOURCES += node-agent/decide/host_core.c node-agent/decide/host_core.h node-agent/decide/host_core_private.h
node_agent_libagent_a_SOURCES += node-agent/decide/disk_plan.c node-agent/decide/disk_plan.h
node_agent_libagent_a_SOURCES += node-agent/decide/disk_loss.c node-agent/decide/disk_loss.h
node_agent_libagent_a_SOURCES += node-agent/decide/host_disks.c
node_agent_libagent_a_SOURCES += node-agent/decide/host_room.c
node_agent_libagent_a_SOURCES += node-agent/decide/host_devices.c
node_agent_libagent_a_SOURCES += node-agent/decide/host_discs.c
node_agent_libagent_a_SOURCES += node-agent/decide/pool_plan.c node-agent/decide/pool_plan.h
node_agent_libagent_a_SOURCES += node-agent/decide/controller_disks.c
node_agent_libagent_a_SOURCES += node-agent/decide/controller_images.c
node_agent_libagent_a_SOURCES += node-agent/decide/controller_home.c
node_agent_libagent_a_SOURCES += node-agent/decide/host_addresses.c
node_agent_libagent_a_SOURCES += node-agent/decide/host_clock.c node-agent/decide/host_clock.h
node_agent_libagent_a_SOURCES += node-agent/decide/host_leave.c
node_agent_libagent_a_SOURCES += node-agent/decide/host_migration.c
node_agent_libagent_a_SOURCES += node-agent/decide/host_postcopy.c
node_agent_libagent_a_SOURCES += node-agent/decide/host_table.c
node_agent_libagent_a_SOURCES += node-agent/guests/port_probe.c node-agent/guests/port_probe.h
node_agent_libagent_a_SOURCES += node-agent/api/api_restore_plan.c
node_agent_libagent_a_SOURCES += node-agent/decide/host_turn.c node-agent/decide/host_answers.c
node_agent_libagent_a_SOURCES += node-agent/decide/host_vm.c
node_agent_libagent_a_SOURCES += node-agent/decide/votes.c node-agent/decide/votes.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent.c node-agent/agent/agent.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_turn.c node-agent/agent/agent_turn.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_address.c node-agent/agent/agent_address.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_certificate.c node-agent/agent/agent_certificate.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_settings.c node-agent/agent/agent_settings.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_raft.c node-agent/agent/agent_raft.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_peers.c node-agent/agent/agent_peers.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_leader.c node-agent/agent/agent_leader.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_voters.c node-agent/agent/agent_voters.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_disks.c node-agent/agent/agent_disks.h
node_agent_libagent_a_SOURCES += node-agent/figures/figures.c node-agent/figures/figures.h
node_agent_libagent_a_SOURCES += node-agent/figures/figures_read.c node-agent/figures/figures_read.h
node_agent_libagent_a_SOURCES += node-agent/figures/figures_year.c node-agent/figures/figures_year.h
node_agent_libagent_a_SOURCES += node-agent/history/event_page.c node-agent/history/event_page.h
node_agent_libagent_a_SOURCES += node-agent/history/event_search.c node-agent/history/event_search.h
node_agent_libagent_a_SOURCES += node-agent/history/event_store.c node-agent/history/event_store.h
node_agent_libagent_a_SOURCES += node-agent/history/figures_file.c node-agent/history/figures_file.h
node_agent_libagent_a_SOURCES += node-agent/history/history_file.c node-agent/history/history_file.h
node_agent_libagent_a_SOURCES += node-agent/history/history_round.c node-agent/history/history_round.h
node_agent_libagent_a_SOURCES += node-agent/history/history_worker.c node-agent/history/history_worker.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_history.c node-agent/agent/agent_history.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_figures.c node-agent/agent/agent_figures.h
node_agent_libagent_a_SOURCES += node-agent/api/api_stats.c node-agent/api/api_notify.c
node_agent_libagent_a_SOURCES += node-agent/decide/notify_plan.c node-agent/decide/notify_plan.h
node_agent_libagent_a_SOURCES += node-agent/notify/notify_send.c node-agent/notify/notify_send.h \
	node-agent/notify/webhook_body.c node-agent/notify/webhook_body.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_notify.c node-agent/agent/agent_notify.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_host.c node-agent/agent/agent_host.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_move.c node-agent/agent/agent_move.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_requests.c node-agent/agent/agent_requests.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_member.c node-agent/agent/agent_member.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_cluster.c node-agent/agent/agent_cluster.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_form.c node-agent/agent/agent_form.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_leave.c node-agent/agent/agent_leave.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_remove.c node-agent/agent/agent_remove.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_plug.c node-agent/agent/agent_plug.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_hardware.c node-agent/agent/agent_hardware.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_known.c node-agent/agent/agent_known.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_reads.c node-agent/agent/agent_reads.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_rescue.c node-agent/agent/agent_rescue.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_restore.c node-agent/agent/agent_restore.h
node_agent_libagent_a_SOURCES += node-agent/api/api_restore.c
node_agent_libagent_a_SOURCES += node-agent/agent/agent_api.c node-agent/agent/agent_api.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_waiter.h node-agent/agent/member_context.h
node_agent_libagent_a_SOURCES += node-agent/agent/agent_standby.c node-agent/agent/agent_standby.h \
	node-agent/agent/standby_file.c node-agent/agent/standby_file.h \
	node-agent/api/api_site.c node-agent/api/api_standby.c node-agent/api/api_standby.h node-agent/api/json_standby.c \
	node-agent/api/site_token.c node-agent/api/site_token.h \
	node-agent/decide/standby_keep.c node-agent/decide/standby_keep.h node-agent/decide/standby_plan.c node-agent/decide/standby_plan.h \
	node-agent/decide/standby_view.c node-agent/decide/standby_view.h

sbin_PROGRAMS += droverd
droverd_SOURCES = node-agent/main.c
droverd_CFLAGS = $(AM_CFLAGS) $(UV_CFLAGS)
droverd_LDADD = node-agent/libagent.a consensus/libconsensus.a fencing/libfencing.a \
	proto/libproto.a base/libbase.a $(JANSSON_LIBS) $(FYAML_LIBS) $(RAFT_LIBS) $(UV_LIBS) \
	$(OPENSSL_LIBS) $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) -lcrypt

# droverd finds it beside drover-vmm. A witness checks no passwords.
if !WITNESS_ONLY
bin_PROGRAMS += drover-directory
drover_directory_SOURCES = node-agent/directory/main.c node-agent/directory/query.h node-agent/directory/query_link.c \
	node-agent/directory/query_person.c node-agent/directory/query_groups.c
drover_directory_CFLAGS = $(AM_CFLAGS) $(LDAP_CFLAGS) $(JANSSON_CFLAGS) $(OPENSSL_CFLAGS) $(PROTOBUF_C_CFLAGS)
drover_directory_LDADD = node-agent/libagent.a consensus/libconsensus.a base/libbase.a $(LDAP_LIBS) $(JANSSON_LIBS) $(OPENSSL_LIBS)

noinst_LIBRARIES += node-agent/standby/libstandby.a
node_agent_standby_libstandby_a_SOURCES = node-agent/standby/carried.c node-agent/standby/carried.h \
	node-agent/standby/cell.c node-agent/standby/cell.h \
	node-agent/standby/chores.c node-agent/standby/chores.h \
	node-agent/standby/line.c node-agent/standby/line.h \
	node-agent/standby/news.c node-agent/standby/news.h \
	node-agent/standby/receive.c node-agent/standby/receive.h \
	node-agent/standby/runs.c node-agent/standby/runs.h \
	node-agent/standby/send.c node-agent/standby/send.h \
	node-agent/standby/sender.c node-agent/standby/sender.h \
	node-agent/standby/serve.c node-agent/standby/serve.h \
	node-agent/standby/taker.c node-agent/standby/taker.h \
	node-agent/standby/thin_map.c node-agent/standby/thin_map.h \
	node-agent/standby/tunnel.c node-agent/standby/tunnel.h \
	node-agent/standby/view.c node-agent/standby/view.h \
	node-agent/standby/volume.c node-agent/standby/volume.h
node_agent_standby_libstandby_a_CFLAGS = $(AM_CFLAGS) $(OPENSSL_CFLAGS) $(PROTOBUF_C_CFLAGS) $(ZSTD_CFLAGS) $(SECCOMP_CFLAGS)
STANDBY_LIBS = node-agent/standby/libstandby.a node-agent/libagent.a proto/libproto.a base/libbase.a \
	$(OPENSSL_LIBS) $(PROTOBUF_C_LIBS) $(ZSTD_LIBS) $(SECCOMP_LIBS) $(ZLIB_LIBS)
bin_PROGRAMS += drover-standby
drover_standby_SOURCES = node-agent/standby/main.c
drover_standby_CFLAGS = $(AM_CFLAGS) $(PROTOBUF_C_CFLAGS)
drover_standby_LDADD = $(STANDBY_LIBS)
EXTRA_drover_standby_DEPENDENCIES = node-agent/standby/libstandby.a node-agent/libagent.a proto/libproto.a base/libbase.a
endif

# Prints the rows of routes and options. `make openapi` writes docs/openapi.yaml by them; a test fails if that was forgotten.
noinst_PROGRAMS += node-agent/api/describe-api
node_agent_api_describe_api_SOURCES = node-agent/api/describe_api.c
node_agent_api_describe_api_CFLAGS = $(droverd_CFLAGS)
node_agent_api_describe_api_LDADD = $(droverd_LDADD)
EXTRA_DIST += node-agent/api/openapi
.PHONY: openapi
openapi: node-agent/api/describe-api$(EXEEXT)
	$(srcdir)/node-agent/api/openapi node-agent/api/describe-api$(EXEEXT) $(srcdir)/docs/openapi.yaml
	$(srcdir)/docs/make-api-fields $(srcdir)/docs/openapi.yaml > api-fields.md && mv api-fields.md $(srcdir)/docs/api-fields.md
