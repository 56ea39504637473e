# SPDX-License-Identifier: Apache-2.0
# The web UI, packed into droverd.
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
WEB_FILES = web/download.js web/monitor/audit.js web/monitor/csv.js web/update/pending.js \
	web/api.js web/components.js web/console.html web/console.js web/help.js web/icon.svg web/index.html \
	web/lazy.js web/legacy_answers.js web/main.js web/search.js web/sizes.js web/style.css web/auth/directory.js web/auth/login.js \
	web/auth/role_bindings.js web/auth/two_factor.js web/auth/users.js web/backup/backups.js web/backup/files.js \
	web/backup/offsite.js web/backup/schedule.js web/backup/vm_backups.js web/backup/zip.js web/cluster/balance.js web/cluster/overview.js \
	web/cluster/printable_report.js web/cluster/selftest.js web/cluster/settings.js web/cluster/status.js web/host/hosts.js web/host/ups.js \
	web/host/fencing.js web/host/health.js web/host/host.js web/host/host_actions.js web/monitor/diagnosis.js web/monitor/graphs.js web/storage/replicas.js web/vm/protection.js web/vm/summary.js \
	web/host/networks.js web/host/no_bridge.js web/image/images.js web/import/imports.js web/import/ova.js \
	web/monitor/host_comparison.js web/monitor/log.js web/storage/pool_field.js web/storage/pools.js web/vm/limits.js web/vm/limits_form.js web/vm/network_field.js \
	web/import/reader.js web/monitor/events.js web/monitor/links.js web/monitor/metrics.js \
	web/monitor/notify.js web/monitor/tasks.js web/standby/standby.js web/standby/standby_site.js web/standby/standby_status.js \
	web/standby/standby_vm.js web/storage/bin.js web/storage/disk_actions.js web/storage/lost_blocks.js web/storage/snapshots.js \
	web/storage/storage.js web/storage/unlock.js web/update/updates.js web/vendor/hooks.js web/vendor/htm.js \
	web/vendor/lean-qr.js web/vendor/preact.js web/vendor/xterm-fit.js \
	web/vendor/xterm.css web/vendor/xterm.js web/vm/actions.js web/vm/bulk_actions.js web/vm/clone.js web/vm/restart.js web/vm/static_ip.js web/vm/create.js \
	web/vm/devices.js web/vm/hardware.js web/vm/option_forms.js web/vm/rename.js web/vm/vm.js web/vm/vm_settings.js web/vm/vms.js $(WEB_NOVNC)
MANUAL_DIRECTORIES = docs/tutorial docs/how-to docs/reference docs/internals
nodist_node_agent_libagent_a_SOURCES = web/files.c
web/files.c: $(WEB_FILES) web/pack web/manual.py $(MANUAL_DIRECTORIES) $(srcdir)/docs/*/*.md
	$(AM_V_GEN)$(MKDIR_P) web && $(srcdir)/web/pack $(srcdir)/web $(WEB_FILES:web/%=%) --manual $(srcdir)/docs/*/*.md > $@.new && mv $@.new $@
CLEANFILES += web/files.c
