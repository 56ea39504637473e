# SPDX-License-Identifier: Apache-2.0
# `drover-import`: one file that python3 runs.
IMPORTER = importer/__init__.py importer/__main__.py importer/copying.py importer/datastore.py importer/fault.py importer/folder.py importer/hyperv.py \
	importer/image.py importer/login.py importer/machine.py importer/markup.py importer/nbd.py importer/ovf.py importer/proxmox.py \
	importer/qemu_server.py importer/sender.pl importer/shell.py importer/soap.py importer/source.py importer/target.py importer/vma.py importer/write_through.py \
	importer/vmx.py importer/vsphere.py importer/vsphere_site.py importer/vsphere_vm.py importer/web.py importer/protocol.py
IMPORTER += importer/fit.py importer/fit_nics.py importer/fit_convert.py importer/fit_guest.py importer/fit_jail.py importer/fit_layer.py \
	importer/fit_names.py importer/fit_windows.py importer/fit_windows_disks.py importer/fit_registry.py importer/fit_devices.py
IMPORTER += importer/exported.py importer/reader/__init__.py importer/reader/__main__.py importer/reader/archive.py \
	importer/reader/channel.py importer/reader/client.py importer/reader/disk.py importer/reader/files.py importer/reader/jail.py \
	importer/reader/names.py importer/reader/package.py importer/reader/serve.py importer/reader/vmdk.py
IMPORTER += importer/fit_cloud_init.py importer/smbios.py importer/pct.py importer/reader/vzdump.py
bin_SCRIPTS += drover-import
CLEANFILES += drover-import
drover-import: $(IMPORTER) importer/pack
	$(AM_V_GEN)$(srcdir)/importer/pack $(srcdir) $@ $(IMPORTER)
