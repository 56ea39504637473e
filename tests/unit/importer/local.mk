# SPDX-License-Identifier: Apache-2.0
dist_check_SCRIPTS += tests/unit/importer/test_importer_files tests/unit/importer/test_importer_fit \
	tests/unit/importer/test_importer_fuzz tests/unit/importer/test_importer_proxmox tests/unit/importer/test_importer_write_through \
	tests/unit/importer/test_importer_reader tests/unit/importer/test_importer_vsphere tests/unit/importer/test_importer_vcsim \
	tests/unit/importer/test_importer_containers tests/unit/importer/test_importer_devices
