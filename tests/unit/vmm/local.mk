# SPDX-License-Identifier: Apache-2.0
check_PROGRAMS += tests/unit/vmm/test_cd_key
tests_unit_vmm_test_cd_key_SOURCES = tests/unit/vmm/test_cd_key.c tests/unit/support/unit.h
tests_unit_vmm_test_cd_key_LDADD = $(VMM_LIBS) $(UNIT_LIBS)

check_PROGRAMS += tests/unit/vmm/test_numa_host
tests_unit_vmm_test_numa_host_SOURCES = tests/unit/vmm/test_numa_host.c tests/unit/support/unit.h
tests_unit_vmm_test_numa_host_LDADD = $(VMM_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/test_plug
tests_unit_vmm_test_plug_SOURCES = tests/unit/vmm/test_plug.c tests/unit/support/unit.h
tests_unit_vmm_test_plug_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/test_vm_hold
tests_unit_vmm_test_vm_hold_SOURCES = tests/unit/vmm/test_vm_hold.c tests/unit/vmm/vm_fixture.c \
	tests/unit/vmm/vm_fixture.h tests/unit/support/unit.h
tests_unit_vmm_test_vm_hold_LDADD = $(VMM_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/test_vm_reset
tests_unit_vmm_test_vm_reset_SOURCES = tests/unit/vmm/test_vm_reset.c tests/unit/vmm/vm_fixture.c \
	tests/unit/vmm/vm_fixture.h tests/unit/support/unit.h
tests_unit_vmm_test_vm_reset_LDADD = $(VMM_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/boot/test_acpi
tests_unit_vmm_boot_test_acpi_SOURCES = tests/unit/vmm/boot/test_acpi.c tests/unit/support/unit.h
tests_unit_vmm_boot_test_acpi_LDADD = $(VMM_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/bus/test_bus
tests_unit_vmm_bus_test_bus_SOURCES = tests/unit/vmm/bus/test_bus.c tests/unit/support/unit.h
tests_unit_vmm_bus_test_bus_LDADD = $(VMM_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/bus/test_pci
tests_unit_vmm_bus_test_pci_SOURCES = tests/unit/vmm/bus/test_pci.c tests/unit/support/unit.h
tests_unit_vmm_bus_test_pci_LDADD = $(VMM_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/control/test_control_request
tests_unit_vmm_control_test_control_request_SOURCES = tests/unit/vmm/control/test_control_request.c \
	tests/unit/support/unit.h
tests_unit_vmm_control_test_control_request_LDADD = $(VMM_TEST_LIBS) $(JANSSON_LIBS)

check_PROGRAMS += tests/unit/vmm/control/test_control_state
tests_unit_vmm_control_test_control_state_SOURCES = tests/unit/vmm/control/test_control_state.c \
	tests/unit/support/unit.h
tests_unit_vmm_control_test_control_state_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/cpu/test_cpu_guest
tests_unit_vmm_cpu_test_cpu_guest_SOURCES = tests/unit/vmm/cpu/test_cpu_guest.c tests/unit/support/unit.h
tests_unit_vmm_cpu_test_cpu_guest_LDADD = $(VMM_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/cpu/test_cpu_machine
tests_unit_vmm_cpu_test_cpu_machine_SOURCES = tests/unit/vmm/cpu/test_cpu_machine.c tests/unit/support/unit.h
tests_unit_vmm_cpu_test_cpu_machine_LDADD = $(VMM_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/cpu/test_cpu_migrate
tests_unit_vmm_cpu_test_cpu_migrate_SOURCES = tests/unit/vmm/cpu/test_cpu_migrate.c tests/unit/support/unit.h
tests_unit_vmm_cpu_test_cpu_migrate_LDADD = $(VMM_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/cpu/test_cpu_model
tests_unit_vmm_cpu_test_cpu_model_SOURCES = tests/unit/vmm/cpu/test_cpu_model.c tests/unit/support/unit.h
tests_unit_vmm_cpu_test_cpu_model_LDADD = $(VMM_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/cpu/test_recorded_guests
tests_unit_vmm_cpu_test_recorded_guests_SOURCES = tests/unit/vmm/cpu/test_recorded_guests.c $(RECORDED_CLUSTER)
tests_unit_vmm_cpu_test_recorded_guests_LDADD = $(RECORDED_CLUSTER_LIBS)

check_PROGRAMS += tests/unit/vmm/cpu/test_recorded_kvm
tests_unit_vmm_cpu_test_recorded_kvm_SOURCES = tests/unit/vmm/cpu/test_recorded_kvm.c $(RECORDED_CPUS)
tests_unit_vmm_cpu_test_recorded_kvm_LDADD = $(UNIT_LIBS)

check_PROGRAMS += tests/unit/vmm/cpu/test_recorded_migrations
tests_unit_vmm_cpu_test_recorded_migrations_SOURCES = tests/unit/vmm/cpu/test_recorded_migrations.c \
	$(RECORDED_CLUSTER)
tests_unit_vmm_cpu_test_recorded_migrations_LDADD = $(RECORDED_CLUSTER_LIBS)

check_PROGRAMS += tests/unit/vmm/devices/test_acpi_power
tests_unit_vmm_devices_test_acpi_power_SOURCES = tests/unit/vmm/devices/test_acpi_power.c tests/unit/vmm/fake_vm.c \
	tests/unit/vmm/fake_vm.h tests/unit/support/unit.h
tests_unit_vmm_devices_test_acpi_power_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/devices/test_ahci
tests_unit_vmm_devices_test_ahci_SOURCES = tests/unit/vmm/devices/test_ahci.c tests/unit/vmm/devices/ahci_driver.c \
	tests/unit/vmm/devices/ahci_driver.h tests/unit/vmm/fake_vm.c tests/unit/vmm/fake_vm.h tests/unit/support/unit.h
tests_unit_vmm_devices_test_ahci_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/devices/test_ahci_disk
tests_unit_vmm_devices_test_ahci_disk_SOURCES = tests/unit/vmm/devices/test_ahci_disk.c \
	tests/unit/vmm/devices/ahci_driver.c tests/unit/vmm/devices/ahci_driver.h tests/unit/vmm/fake_vm.c \
	tests/unit/vmm/fake_vm.h tests/unit/support/unit.h
tests_unit_vmm_devices_test_ahci_disk_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/devices/test_ahci_ncq
tests_unit_vmm_devices_test_ahci_ncq_SOURCES = tests/unit/vmm/devices/test_ahci_ncq.c \
	tests/unit/vmm/devices/ahci_driver.c tests/unit/vmm/devices/ahci_driver.h tests/unit/vmm/fake_vm.c \
	tests/unit/vmm/fake_vm.h tests/unit/support/unit.h
tests_unit_vmm_devices_test_ahci_ncq_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/devices/test_atapi
tests_unit_vmm_devices_test_atapi_SOURCES = tests/unit/vmm/devices/test_atapi.c tests/unit/support/unit.h
tests_unit_vmm_devices_test_atapi_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/devices/test_cdrom_image
tests_unit_vmm_devices_test_cdrom_image_SOURCES = tests/unit/vmm/devices/test_cdrom_image.c tests/unit/support/unit.h
tests_unit_vmm_devices_test_cdrom_image_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/devices/test_e1000e
tests_unit_vmm_devices_test_e1000e_SOURCES = tests/unit/vmm/devices/test_e1000e.c tests/unit/vmm/virtio/net_fixture.h \
	$(VIRTIO_TEST_SOURCES)
tests_unit_vmm_devices_test_e1000e_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/devices/test_generation
tests_unit_vmm_devices_test_generation_SOURCES = tests/unit/vmm/devices/test_generation.c tests/unit/vmm/fake_vm.c \
	tests/unit/vmm/fake_vm.h tests/unit/support/unit.h
tests_unit_vmm_devices_test_generation_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/devices/test_panic
tests_unit_vmm_devices_test_panic_SOURCES = tests/unit/vmm/devices/test_panic.c tests/unit/vmm/fake_vm.c \
	tests/unit/vmm/fake_vm.h tests/unit/support/unit.h
tests_unit_vmm_devices_test_panic_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/devices/test_watchdog_timer
tests_unit_vmm_devices_test_watchdog_timer_SOURCES = tests/unit/vmm/devices/test_watchdog_timer.c tests/unit/support/unit.h
tests_unit_vmm_devices_test_watchdog_timer_LDADD = $(VMM_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/devices/test_rtc
tests_unit_vmm_devices_test_rtc_SOURCES = tests/unit/vmm/devices/test_rtc.c tests/unit/vmm/fake_vm.c \
	tests/unit/vmm/fake_vm.h tests/unit/support/unit.h
tests_unit_vmm_devices_test_rtc_LDADD = $(VMM_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/devices/test_serial
tests_unit_vmm_devices_test_serial_SOURCES = tests/unit/vmm/devices/test_serial.c tests/unit/vmm/fake_vm.c \
	tests/unit/vmm/fake_vm.h tests/unit/support/unit.h
tests_unit_vmm_devices_test_serial_LDADD = $(VMM_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/display/test_display
tests_unit_vmm_display_test_display_SOURCES = tests/unit/vmm/display/test_display.c tests/unit/vmm/fake_vm.c \
	tests/unit/vmm/fake_vm.h tests/unit/support/unit.h
tests_unit_vmm_display_test_display_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/display/test_rfb
tests_unit_vmm_display_test_rfb_SOURCES = tests/unit/vmm/display/test_rfb.c tests/unit/support/unit.h
tests_unit_vmm_display_test_rfb_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/display/test_screen
tests_unit_vmm_display_test_screen_SOURCES = tests/unit/vmm/display/test_screen.c tests/unit/vmm/fake_vm.c \
	tests/unit/vmm/fake_vm.h tests/unit/support/unit.h
tests_unit_vmm_display_test_screen_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/firmware/test_firmware
tests_unit_vmm_firmware_test_firmware_SOURCES = tests/unit/vmm/firmware/test_firmware.c tests/unit/vmm/fake_vm.c \
	tests/unit/vmm/hung_vars.c tests/unit/vmm/hung_vars.h \
	tests/unit/vmm/fake_vm.h tests/unit/support/unit.h
tests_unit_vmm_firmware_test_firmware_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/firmware/test_firmware_uefi
tests_unit_vmm_firmware_test_firmware_uefi_SOURCES = tests/unit/vmm/firmware/test_firmware_uefi.c \
	tests/unit/support/unit.h
tests_unit_vmm_firmware_test_firmware_uefi_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/firmware/test_secure_keys
tests_unit_vmm_firmware_test_secure_keys_SOURCES = tests/unit/vmm/firmware/test_secure_keys.c \
	tests/unit/support/unit.h
tests_unit_vmm_firmware_test_secure_keys_LDADD = vmm/libvmm.a base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/vmm/host/test_cgroup
tests_unit_vmm_host_test_cgroup_SOURCES = tests/unit/vmm/host/test_cgroup.c tests/unit/support/unit.h
tests_unit_vmm_host_test_cgroup_LDADD = $(VMM_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/host/test_event_loop
tests_unit_vmm_host_test_event_loop_SOURCES = tests/unit/vmm/host/test_event_loop.c tests/unit/support/unit.h
tests_unit_vmm_host_test_event_loop_LDADD = $(VMM_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/host/test_large_host
tests_unit_vmm_host_test_large_host_SOURCES = tests/unit/vmm/host/test_large_host.c tests/unit/support/unit.h
tests_unit_vmm_host_test_large_host_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/host/test_write_route
tests_unit_vmm_host_test_write_route_SOURCES = tests/unit/vmm/host/test_write_route.c tests/unit/support/unit.h
tests_unit_vmm_host_test_write_route_LDADD = $(VMM_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/host/test_net_guard
tests_unit_vmm_host_test_net_guard_SOURCES = tests/unit/vmm/host/test_net_guard.c tests/unit/vmm/virtio/net_fixture.h \
	$(VIRTIO_TEST_SOURCES)
tests_unit_vmm_host_test_net_guard_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/input/test_ps2
tests_unit_vmm_input_test_ps2_SOURCES = tests/unit/vmm/input/test_ps2.c tests/unit/vmm/fake_vm.c \
	tests/unit/vmm/fake_vm.h tests/unit/support/unit.h
tests_unit_vmm_input_test_ps2_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/input/test_xhci
tests_unit_vmm_input_test_xhci_SOURCES = tests/unit/vmm/input/test_xhci.c tests/unit/vmm/fake_vm.c \
	tests/unit/vmm/fake_vm.h tests/unit/support/unit.h
tests_unit_vmm_input_test_xhci_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/input/test_xhci_plug
tests_unit_vmm_input_test_xhci_plug_SOURCES = tests/unit/vmm/input/test_xhci_plug.c tests/unit/vmm/fake_vm.c \
	tests/unit/vmm/fake_vm.h tests/unit/support/unit.h
tests_unit_vmm_input_test_xhci_plug_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/jail/test_broker_wire
tests_unit_vmm_jail_test_broker_wire_SOURCES = tests/unit/vmm/jail/test_broker_wire.c tests/unit/support/unit.h
tests_unit_vmm_jail_test_broker_wire_LDADD = $(VMM_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/kvm/test_kvm_offer
tests_unit_vmm_kvm_test_kvm_offer_SOURCES = tests/unit/vmm/kvm/test_kvm_offer.c tests/unit/support/unit.h
tests_unit_vmm_kvm_test_kvm_offer_LDADD = $(VMM_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/memory/test_memory_failure
tests_unit_vmm_memory_test_memory_failure_SOURCES = tests/unit/vmm/memory/test_memory_failure.c tests/unit/support/unit.h
tests_unit_vmm_memory_test_memory_failure_LDADD = $(VMM_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/memory/test_guest_ram
tests_unit_vmm_memory_test_guest_ram_SOURCES = tests/unit/vmm/memory/test_guest_ram.c tests/unit/support/unit.h
tests_unit_vmm_memory_test_guest_ram_LDADD = $(VMM_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/memory/test_numa_plan
tests_unit_vmm_memory_test_numa_plan_SOURCES = tests/unit/vmm/memory/test_numa_plan.c tests/unit/support/unit.h
tests_unit_vmm_memory_test_numa_plan_LDADD = $(VMM_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/options/test_options
tests_unit_vmm_options_test_options_SOURCES = tests/unit/vmm/options/test_options.c tests/unit/support/unit.h
tests_unit_vmm_options_test_options_LDADD = $(VMM_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/storage/test_disk_challenge
tests_unit_vmm_storage_test_disk_challenge_SOURCES = tests/unit/vmm/storage/test_disk_challenge.c \
	tests/unit/support/unit.h
tests_unit_vmm_storage_test_disk_challenge_LDADD = vmm/libvmm.a migration/libmigration.a $(VMM_TEST_LIBS) \
	$(JANSSON_LIBS) $(LZ4_LIBS)

check_PROGRAMS += tests/unit/vmm/storage/test_disk_identity
tests_unit_vmm_storage_test_disk_identity_SOURCES = tests/unit/vmm/storage/test_disk_identity.c \
	tests/unit/support/unit.h
tests_unit_vmm_storage_test_disk_identity_LDADD = $(VMM_TEST_LIBS) $(JANSSON_LIBS)

check_PROGRAMS += tests/unit/vmm/storage/test_image_sink
tests_unit_vmm_storage_test_image_sink_SOURCES = tests/unit/vmm/storage/test_image_sink.c tests/unit/support/unit.h
tests_unit_vmm_storage_test_image_sink_LDADD = vmm/libvmm.a base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/vmm/storage/test_storage
tests_unit_vmm_storage_test_storage_SOURCES = tests/unit/vmm/storage/test_storage.c tests/unit/support/unit.h
tests_unit_vmm_storage_test_storage_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_vmm_storage_test_storage_LDADD = $(VMM_TEST_LIBS) $(JANSSON_LIBS)

check_PROGRAMS += tests/unit/vmm/storage/test_storage_chain
tests_unit_vmm_storage_test_storage_chain_SOURCES = tests/unit/vmm/storage/test_storage_chain.c \
	tests/unit/support/unit.h
tests_unit_vmm_storage_test_storage_chain_LDADD = $(VMM_TEST_LIBS) $(JANSSON_LIBS)

check_PROGRAMS += tests/unit/vmm/storage/test_storage_folder
tests_unit_vmm_storage_test_storage_folder_SOURCES = tests/unit/vmm/storage/test_storage_folder.c \
	tests/unit/support/unit.h
tests_unit_vmm_storage_test_storage_folder_LDADD = $(VMM_TEST_LIBS) $(JANSSON_LIBS)

check_PROGRAMS += tests/unit/vmm/storage/test_storage_qmp
tests_unit_vmm_storage_test_storage_qmp_SOURCES = tests/unit/vmm/storage/test_storage_qmp.c tests/unit/support/unit.h
tests_unit_vmm_storage_test_storage_qmp_CPPFLAGS = $(AM_CPPFLAGS) $(JANSSON_CFLAGS)
tests_unit_vmm_storage_test_storage_qmp_LDADD = $(VMM_TEST_LIBS) $(JANSSON_LIBS)

check_PROGRAMS += tests/unit/vmm/storage/test_storage_root
tests_unit_vmm_storage_test_storage_root_SOURCES = tests/unit/vmm/storage/test_storage_root.c \
	tests/unit/support/unit.h
tests_unit_vmm_storage_test_storage_root_LDADD = $(VMM_TEST_LIBS) $(JANSSON_LIBS)

check_PROGRAMS += tests/unit/vmm/storage/test_lost_stores
tests_unit_vmm_storage_test_lost_stores_SOURCES = tests/unit/vmm/storage/test_lost_stores.c tests/unit/support/unit.h
tests_unit_vmm_storage_test_lost_stores_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/tpm/test_tpm
tests_unit_vmm_tpm_test_tpm_SOURCES = tests/unit/vmm/tpm/test_tpm.c tests/unit/vmm/fake_vm.c \
	tests/unit/vmm/hung_vars.c tests/unit/vmm/hung_vars.h tests/unit/vmm/fake_vm.h \
	tests/unit/support/unit.h
tests_unit_vmm_tpm_test_tpm_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/virtio/test_block_align
tests_unit_vmm_virtio_test_block_align_SOURCES = tests/unit/vmm/virtio/test_block_align.c \
	tests/unit/vmm/virtio/block_driver.c tests/unit/vmm/virtio/block_driver.h $(VIRTIO_TEST_SOURCES)
tests_unit_vmm_virtio_test_block_align_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/virtio/test_block_cache
tests_unit_vmm_virtio_test_block_cache_SOURCES = tests/unit/vmm/virtio/test_block_cache.c \
	tests/unit/vmm/virtio/block_driver.c tests/unit/vmm/virtio/block_driver.h $(VIRTIO_TEST_SOURCES)
tests_unit_vmm_virtio_test_block_cache_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=block_disk_open
tests_unit_vmm_virtio_test_block_cache_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/virtio/test_block_cache_model
tests_unit_vmm_virtio_test_block_cache_model_SOURCES = tests/unit/vmm/virtio/test_block_cache_model.c \
	tests/unit/vmm/virtio/block_driver.c tests/unit/vmm/virtio/block_driver.h $(VIRTIO_TEST_SOURCES)
tests_unit_vmm_virtio_test_block_cache_model_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=clock_now_ns,--wrap=event_loop_timer_create \
	-Wl,--wrap=event_loop_timer_set,--wrap=block_threads_give,--wrap=block_threads_takes,--wrap=block_cache_takes \
	-Wl,--wrap=block_align_claim,--wrap=vm_lease_deadline_ns,--wrap=block_cache_drained,--wrap=block_cache_written,--wrap=block_io_wake
tests_unit_vmm_virtio_test_block_cache_model_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/storage/test_chain_pace
tests_unit_vmm_storage_test_chain_pace_SOURCES = tests/unit/vmm/storage/test_chain_pace.c
tests_unit_vmm_storage_test_chain_pace_LDADD = vmm/libvmm.a base/libbase.a $(UNIT_LIBS)

check_PROGRAMS += tests/unit/vmm/virtio/test_block_shortcut
tests_unit_vmm_virtio_test_block_shortcut_SOURCES = tests/unit/vmm/virtio/test_block_shortcut.c \
	tests/unit/storage/nfs_rig.c tests/unit/vmm/virtio/block_driver.c $(VIRTIO_TEST_SOURCES)
tests_unit_vmm_virtio_test_block_shortcut_LDADD = storage/libstorage.a $(VIRTIO_TEST_LIBS)
EXTRA_tests_unit_vmm_virtio_test_block_shortcut_DEPENDENCIES = drover-vmm$(EXEEXT)

check_PROGRAMS += tests/unit/vmm/virtio/test_block_cbw
tests_unit_vmm_virtio_test_block_cbw_SOURCES = tests/unit/vmm/virtio/test_block_cbw.c \
	tests/unit/vmm/virtio/block_driver.c tests/unit/vmm/virtio/block_driver.h $(VIRTIO_TEST_SOURCES)
tests_unit_vmm_virtio_test_block_cbw_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/virtio/test_block_changes
tests_unit_vmm_virtio_test_block_changes_SOURCES = tests/unit/vmm/virtio/test_block_changes.c \
	tests/unit/vmm/virtio/block_driver.c tests/unit/vmm/virtio/block_driver.h $(VIRTIO_TEST_SOURCES)
tests_unit_vmm_virtio_test_block_changes_LDADD = storage/libstorage.a $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/virtio/test_net_forward
tests_unit_vmm_virtio_test_net_forward_SOURCES = tests/unit/vmm/virtio/test_net_forward.c \
	tests/unit/vmm/virtio/net_fixture.h $(VIRTIO_TEST_SOURCES)
tests_unit_vmm_virtio_test_net_forward_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/virtio/test_net_snoop
tests_unit_vmm_virtio_test_net_snoop_SOURCES = tests/unit/vmm/virtio/test_net_snoop.c $(VIRTIO_TEST_SOURCES)
tests_unit_vmm_virtio_test_net_snoop_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/virtio/test_rate_limit
tests_unit_vmm_virtio_test_rate_limit_SOURCES = tests/unit/vmm/virtio/test_rate_limit.c tests/unit/support/unit.h
tests_unit_vmm_virtio_test_rate_limit_LDADD = $(VMM_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/virtio/test_thaw_guard
tests_unit_vmm_virtio_test_thaw_guard_SOURCES = tests/unit/vmm/virtio/test_thaw_guard.c tests/unit/support/unit.h
tests_unit_vmm_virtio_test_thaw_guard_LDADD = $(VMM_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/virtio/test_virtio_backend
tests_unit_vmm_virtio_test_virtio_backend_SOURCES = tests/unit/vmm/virtio/test_virtio_backend.c \
	tests/unit/vmm/virtio/block_driver.c tests/unit/vmm/virtio/block_driver.h $(VIRTIO_TEST_SOURCES)
tests_unit_vmm_virtio_test_virtio_backend_LDADD = $(VIRTIO_TEST_LIBS) $(JANSSON_LIBS)

check_PROGRAMS += tests/unit/vmm/virtio/test_virtio_balloon
tests_unit_vmm_virtio_test_virtio_balloon_SOURCES = tests/unit/vmm/virtio/test_virtio_balloon.c $(VIRTIO_TEST_SOURCES)
tests_unit_vmm_virtio_test_virtio_balloon_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/virtio/test_virtio_block
tests_unit_vmm_virtio_test_virtio_block_SOURCES = tests/unit/vmm/virtio/test_virtio_block.c \
	tests/unit/vmm/virtio/block_driver.c tests/unit/vmm/virtio/block_driver.h $(VIRTIO_TEST_SOURCES)
tests_unit_vmm_virtio_test_virtio_block_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/virtio/test_virtio_block_queues
tests_unit_vmm_virtio_test_virtio_block_queues_SOURCES = tests/unit/vmm/virtio/test_virtio_block_queues.c \
	tests/unit/vmm/virtio/block_driver.c tests/unit/vmm/virtio/block_driver.h $(VIRTIO_TEST_SOURCES)
tests_unit_vmm_virtio_test_virtio_block_queues_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/virtio/test_virtio_scsi
tests_unit_vmm_virtio_test_virtio_scsi_SOURCES = tests/unit/vmm/virtio/test_virtio_scsi.c \
	tests/unit/vmm/virtio/block_driver.c tests/unit/vmm/virtio/block_driver.h $(VIRTIO_TEST_SOURCES)
tests_unit_vmm_virtio_test_virtio_scsi_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=block_disk_open
tests_unit_vmm_virtio_test_virtio_scsi_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/virtio/test_virtio_block_state
tests_unit_vmm_virtio_test_virtio_block_state_SOURCES = tests/unit/vmm/virtio/test_virtio_block_state.c \
	tests/unit/vmm/virtio/block_driver.c tests/unit/vmm/virtio/block_driver.h $(VIRTIO_TEST_SOURCES)
tests_unit_vmm_virtio_test_virtio_block_state_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/virtio/test_virtio_console
tests_unit_vmm_virtio_test_virtio_console_SOURCES = tests/unit/vmm/virtio/test_virtio_console.c $(VIRTIO_TEST_SOURCES)
tests_unit_vmm_virtio_test_virtio_console_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/virtio/test_virtio_disk
tests_unit_vmm_virtio_test_virtio_disk_SOURCES = tests/unit/vmm/virtio/test_virtio_disk.c $(VIRTIO_TEST_SOURCES)
tests_unit_vmm_virtio_test_virtio_disk_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/virtio/test_virtio_net
tests_unit_vmm_virtio_test_virtio_net_SOURCES = tests/unit/vmm/virtio/test_virtio_net.c \
	tests/unit/vmm/virtio/net_fixture.h $(VIRTIO_TEST_SOURCES)
tests_unit_vmm_virtio_test_virtio_net_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/virtio/test_virtio_net_orders
tests_unit_vmm_virtio_test_virtio_net_orders_SOURCES = tests/unit/vmm/virtio/test_virtio_net_orders.c \
	tests/fuzz/fuzz_vhost_kernel.c tests/fuzz/fuzz_vhost_kernel.h \
	tests/unit/vmm/virtio/net_fixture.h $(VIRTIO_TEST_SOURCES)
tests_unit_vmm_virtio_test_virtio_net_orders_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/virtio/test_virtio_pci
tests_unit_vmm_virtio_test_virtio_pci_SOURCES = tests/unit/vmm/virtio/test_virtio_pci.c $(VIRTIO_TEST_SOURCES)
tests_unit_vmm_virtio_test_virtio_pci_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/virtio/test_virtio_queue
tests_unit_vmm_virtio_test_virtio_queue_SOURCES = tests/unit/vmm/virtio/test_virtio_queue.c $(VIRTIO_TEST_SOURCES)
tests_unit_vmm_virtio_test_virtio_queue_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/virtio/test_virtio_storage
tests_unit_vmm_virtio_test_virtio_storage_SOURCES = tests/unit/vmm/virtio/test_virtio_storage.c \
	tests/unit/vmm/virtio/block_driver.c tests/unit/vmm/virtio/block_driver.h $(VIRTIO_TEST_SOURCES)
tests_unit_vmm_virtio_test_virtio_storage_CPPFLAGS = $(AM_CPPFLAGS) $(URING_CFLAGS)
tests_unit_vmm_virtio_test_virtio_storage_LDADD = $(VIRTIO_TEST_LIBS) $(JANSSON_LIBS)

check_PROGRAMS += tests/unit/vmm/virtio/test_virtio_vsock
tests_unit_vmm_virtio_test_virtio_vsock_SOURCES = tests/unit/vmm/virtio/test_virtio_vsock.c $(VSOCK_TEST_SOURCES)
tests_unit_vmm_virtio_test_virtio_vsock_LDADD = $(VIRTIO_TEST_LIBS)

check_PROGRAMS += tests/unit/vmm/virtio/test_virtio_vsock_state
tests_unit_vmm_virtio_test_virtio_vsock_state_SOURCES = tests/unit/vmm/virtio/test_virtio_vsock_state.c \
	$(VSOCK_TEST_SOURCES)
tests_unit_vmm_virtio_test_virtio_vsock_state_LDADD = $(VIRTIO_TEST_LIBS)
