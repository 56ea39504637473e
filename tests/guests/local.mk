# SPDX-License-Identifier: Apache-2.0

# Small guests that run directly on /dev/kvm, by the PVH entry. Built for no system: no flags of ours but these.
TEST_GUESTS = tests/guests/checker.elf tests/guests/hello.elf tests/guests/reset.elf tests/guests/timer.elf tests/guests/processor.elf \
	tests/guests/dirtier.elf tests/guests/block.elf tests/guests/cdrom.elf tests/guests/crash.elf tests/guests/exits.elf tests/guests/echo.elf tests/guests/disks.elf tests/guests/writers.elf \
	tests/guests/feeder.elf tests/guests/button.elf tests/guests/pit.elf tests/guests/generation.elf tests/guests/tpm.elf
TEST_GUESTS += tests/guests/large.elf tests/guests/inventory.elf tests/guests/hang.elf tests/guests/tcp_echo.elf
TEST_GUESTS += tests/guests/responder.elf
# Some assemblers add a note by default, which would end up in the raw firmware images.
GUEST_CFLAGS = $(LANGUAGE_CFLAGS) -m64 -O2 -Wall -Wextra -ffreestanding -fno-pie -fno-stack-protector \
	-fcf-protection=none -mno-red-zone -mgeneral-regs-only -fno-asynchronous-unwind-tables -Wa,-mx86-used-note=no
GUEST_LINK = -nostdlib -static -no-pie -Wl,--build-id=none -Wl,-z,max-page-size=4096 \
	-Wl,-z,noexecstack -Wl,--no-warn-rwx-segments
GUEST_PARTS = tests/guests/start.S tests/guests/guest.c tests/guests/guest.h tests/guests/guest.lds
noinst_DATA += $(TEST_GUESTS)
CLEANFILES += $(TEST_GUESTS)
$(TEST_GUESTS): tests/guests/%.elf: tests/guests/%.c $(GUEST_PARTS)
	$(AM_V_CC)$(MKDIR_P) tests/guests && $(CC) $(GUEST_CFLAGS) $(GUEST_LINK) \
	    -T $(top_srcdir)/tests/guests/guest.lds -o $@ $(top_srcdir)/tests/guests/start.S \
	    $(top_srcdir)/tests/guests/guest.c $< $(GUEST_DRIVER) $(GUEST_DISKS)
VIRTIO_GUESTS = tests/guests/disks.elf tests/guests/tcp_echo.elf
$(VIRTIO_GUESTS): GUEST_DRIVER = $(top_srcdir)/tests/guests/virtio.c
$(VIRTIO_GUESTS): tests/guests/virtio.c tests/guests/virtio.h tests/guests/pci.h
tests/guests/disks.elf: GUEST_DISKS = $(top_srcdir)/tests/guests/disk_sata.c $(top_srcdir)/tests/guests/disk_virtio.c
GUEST_DISK_PARTS = tests/guests/disk_driver.h tests/guests/disk_sata.c tests/guests/disk_virtio.c
tests/guests/disks.elf: $(GUEST_DISK_PARTS)

noinst_PROGRAMS += tests/kvm/state
tests_kvm_state_SOURCES = tests/kvm/state.c
tests_kvm_state_LDADD = $(VMM_LIBS)

# The two that need nothing of start.S.
noinst_DATA += tests/guests/first.elf tests/guests/first.rom
CLEANFILES += tests/guests/first.elf tests/guests/first.rom
tests/guests/first.elf: tests/guests/first.S tests/guests/guest.lds
	$(AM_V_CC)$(MKDIR_P) tests/guests && $(CC) $(GUEST_CFLAGS) $(GUEST_LINK) \
	    -T $(top_srcdir)/tests/guests/guest.lds -o $@ $(top_srcdir)/tests/guests/first.S
tests/guests/first.rom: tests/guests/first.S
	$(AM_V_CC)$(MKDIR_P) tests/guests && $(CC) $(GUEST_CFLAGS) -DAS_FIRMWARE -nostdlib -static -no-pie \
	    -Wl,--build-id=none -Wl,-Ttext=0 -Wl,--oformat=binary -Wl,-e,0 -o $@ $(top_srcdir)/tests/guests/first.S

# A UEFI application.
noinst_DATA += tests/guests/sealed.efi tests/guests/sealed-on.efi
CLEANFILES += tests/guests/sealed.efi tests/guests/sealed.o tests/guests/sealed-on.efi tests/guests/sealed-on.o
tests/guests/sealed-on.efi: SEALED_FLAGS = -DSTAYS_ON
tests/guests/sealed.efi tests/guests/sealed-on.efi: tests/guests/sealed.c
	$(AM_V_CC)$(MKDIR_P) tests/guests && $(CC) $(GUEST_CFLAGS) -fpie -fno-ident $(SEALED_FLAGS) -c -o $(@:.efi=.o) $< && \
	    ld -m i386pep --subsystem 10 --image-base 0x1000000 --no-insert-timestamp -s -e efi_main -o $@ $(@:.efi=.o)

# A guest in the place of the firmware, for the comparison with QEMU.
noinst_DATA += tests/guests/inventory.rom
CLEANFILES += tests/guests/inventory.rom tests/guests/inventory.bin
tests/guests/inventory.rom: tests/guests/rom.S tests/guests/inventory.elf
	$(AM_V_CC)objcopy --set-section-flags .bss=alloc,load,contents -O binary tests/guests/inventory.elf tests/guests/inventory.bin && \
	    $(CC) $(GUEST_CFLAGS) -DGUEST='"tests/guests/inventory.bin"' -nostdlib -static -no-pie \
	    -Wl,--build-id=none -Wl,-Ttext=0 -Wl,--oformat=binary -Wl,-e,0 -o $@ $(top_srcdir)/tests/guests/rom.S

# What a VMM that a guest has taken over can reach (cases_jail.py).
noinst_PROGRAMS += tests/kvm/jail_probe
tests_kvm_jail_probe_SOURCES = tests/kvm/jail_probe.c
tests_kvm_jail_probe_LDADD = $(VMM_LIBS)
# The same of its storage daemons.
noinst_PROGRAMS += tests/lab/disk_tool
tests_lab_disk_tool_SOURCES = tests/lab/disk_tool.c
tests_lab_disk_tool_CFLAGS = $(AM_CFLAGS) $(UV_CFLAGS)
tests_lab_disk_tool_LDADD = node-agent/libagent.a storage/libstorage.a proto/libproto.a base/libbase.a $(UV_LIBS) $(MNL_LIBS) $(PROTOBUF_C_LIBS) $(ZLIB_LIBS)
noinst_PROGRAMS += tests/kvm/read_kept
tests_kvm_read_kept_SOURCES = tests/kvm/read_kept.c
tests_kvm_read_kept_LDADD = backup/libbackup.a proto/libproto.a base/libbase.a $(PROTOBUF_C_LIBS) $(ZLIB_LIBS) $(JANSSON_LIBS)
noinst_PROGRAMS += tests/kvm/storage_probe
tests_kvm_storage_probe_SOURCES = tests/kvm/storage_probe.c
tests_kvm_storage_probe_LDADD = $(VMM_LIBS)
