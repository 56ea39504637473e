/* SPDX-License-Identifier: Apache-2.0 */
/* What firmware gets: boot order, UUID, the script that joins the ACPI tables (played here
 * as firmware plays it), and flash whose variables reach their file. */
#include "tests/unit/support/unit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>
#include <zlib.h>

#include "base/buffer.h"
#include "base/err.h"
#include "proto/disk/chain_wire.h"
#include "tests/unit/vmm/fake_vm.h"
#include "tests/unit/vmm/hung_vars.h"
#include "vmm/boot/acpi.h"
#include "vmm/bus/bus.h"
#include "vmm/bus/pci.h"
#include "vmm/device.h"
#include "vmm/firmware/firmware.h"
#include "vmm/firmware/flash.h"
#include "vmm/firmware/smbios.h"
#include "vmm/firmware/vars_store.h"
#include "vmm/kvm/kvm.h"
#include "vmm/layout.h"
#include "vmm/options/options.h"
#include "vmm/storage/vars_writer.h"

#define CODE_BYTES      65536u
#define VARIABLES_BYTES 32768u
#define VARIABLES_GPA   (LAYOUT_FLASH_END - CODE_BYTES - VARIABLES_BYTES)
#define PLACE           0x100000u /* where the tables are put */

static struct flash *flash_device;
static bool variables_mapped;

void vm_flash_set(struct vm *vm, struct flash *flash)
{
    assert_non_null(vm);
    flash_device = flash;
}

struct flash *vm_flash(struct vm *vm)
{
    assert_non_null(vm);
    return flash_device;
}

int kvm_rom_set(struct vm *vm, enum kvm_rom rom, uint64_t gpa, const void *memory,
                uint64_t size)
{
    assert_non_null(vm);
    assert_int_equal(gpa % 4096, 0);
    assert_true(size == 0 || memory != NULL);
    if (rom == KVM_ROM_VARIABLES) {
        variables_mapped = size != 0;
    }
    return 0;
}

static uint64_t get(const uint8_t *at, unsigned bytes)
{
    uint64_t value = 0;
    for (unsigned i = 0; i < bytes; i++) {
        value |= (uint64_t)at[i] << (8 * i);
    }
    return value;
}

static uint8_t sum(const uint8_t *data, size_t size)
{
    uint8_t value = 0;
    for (size_t i = 0; i < size; i++) {
        value = (uint8_t)(value + data[i]);
    }
    return value;
}

static void test_boot_order_names_devices_as_firmware_does(void **state)
{
    (void)state;
    const struct firmware_boot boot[] = {
        {.kind = FIRMWARE_BOOT_DISK, .place = PCI_PLACE(1, 0), .order = 3},
        {.kind = FIRMWARE_BOOT_DISK, .place = PCI_PLACE(10, 0), .order = 0},
        {.kind = FIRMWARE_BOOT_NET, .place = PCI_PLACE(11, 0), .order = 2},
        {.kind = FIRMWARE_BOOT_SATA, .place = PCI_PLACE(31, 2), .port = 1, .order = 1},
    };
    char text[4096];
    int size = firmware_boot_order(boot, 4, text, sizeof(text));
    assert_string_equal(text, "/pci@i0cf8/pci8086,2922@1f,2/drive@1/disk@0\n"
                              "/pci@i0cf8/ethernet@b/ethernet-phy@0\n"
                              "/pci@i0cf8/scsi@1/disk@0,0");
    assert_int_equal(size, strlen(text) + 1);
    assert_int_equal(firmware_boot_order(boot + 1, 1, text, sizeof(text)), 0);
    assert_true(firmware_boot_order(boot, 4, text, 60) < 0);
    const struct firmware_boot scsi = {.kind = FIRMWARE_BOOT_SCSI, .place = PCI_PLACE(12, 0), .order = 1};
    assert_true(firmware_boot_order(&scsi, 1, text, sizeof(text)) > 0);
    assert_string_equal(text, "/pci@i0cf8/scsi@c/channel@0/disk@0,0");
}

/* Commands 2 and 3 of the script; 1 has put the tables at PLACE. */
static void script_play(const struct buffer *script, uint8_t *tables, uint8_t *rsdp)
{
    for (size_t at = 0; at < script->size; at += 128) {
        const uint8_t *entry = script->data + at;
        bool to_tables = strcmp((const char *)entry + 4, ACPI_FILE_TABLES) == 0;
        uint8_t *file = to_tables ? tables : rsdp;
        if (entry[0] == 2) {
            uint8_t *pointer = file + get(entry + 116, 4);
            uint64_t value = get(pointer, entry[120]) + PLACE;
            for (unsigned i = 0; i < entry[120]; i++) {
                pointer[i] = (uint8_t)(value >> (8 * i));
            }
        } else if (entry[0] == 3) {
            /* As OVMF does it: of what stands there, the sum's own place included. */
            uint8_t *result = file + get(entry + 60, 4);
            *result = (uint8_t)-sum(file + get(entry + 64, 4), get(entry + 68, 4));
        } else {
            assert_int_equal(entry[0], 1);
        }
    }
}

static void test_firmware_can_join_the_acpi_tables(void **state)
{
    (void)state;
    const struct acpi_machine machine = {
        .cpu_count = 3, .ecam = 0xb0000000, .has_tpm = true, .has_watchdog = true,
        .numa = {.memory_bytes = 1 << 30, .cpus = 3, .nodes = 2}};
    struct buffer tables = {0};
    struct buffer script = {0};
    struct acpi_places places;
    uint8_t rsdp[ACPI_RSDP_SIZE];
    assert_int_equal(acpi_files_make(&machine, &tables, rsdp, &places), 0);
    assert_int_equal(acpi_loader_make(&places, &script), 0);
    script_play(&script, tables.data, rsdp);
    assert_int_equal(sum(rsdp, 20), 0);
    assert_int_equal(sum(rsdp, sizeof(rsdp)), 0);
    assert_int_equal(get(rsdp + 16, 4), PLACE + places.rsdt);
    assert_int_equal(get(rsdp + 24, 8), PLACE + places.xsdt);
    const uint8_t *xsdt = tables.data + places.xsdt;
    assert_int_equal(sum(xsdt, get(xsdt + 4, 4)), 0);
    static const char *const names[ACPI_LISTED] = {"FACP", "APIC", "MCFG", "WAET", "TPM2", "WDAT", "SRAT", "SLIT"};
    for (unsigned i = 0; i < ACPI_LISTED; i++) {
        const uint8_t *table = tables.data + get(xsdt + 36 + 8 * i, 8) - PLACE;
        assert_memory_equal(table, names[i], 4);
        assert_int_equal(sum(table, get(table + 4, 4)), 0);
    }
    const uint8_t *fadt = tables.data + places.fadt;
    assert_int_equal(get(fadt + 40, 4), get(fadt + 140, 8));
    assert_memory_equal(tables.data + get(fadt + 40, 4) - PLACE, "DSDT", 4);
    assert_int_equal(get(tables.data + places.listed[2] + 44, 8), 0xb0000000);
    buffer_done(&tables);
    buffer_done(&script);
}

static uint32_t crc_of(const uint8_t *data, size_t size)
{
    return (uint32_t)crc32(0, data, (uInt)size);
}

/* The checksums are of what release 1c5d3d25 makes. */
static void test_machine_3_keeps_its_acpi_and_smbios_tables(void **state)
{
    (void)state;
    const struct acpi_machine machine = {
        .cpu_count = 3, .machine = 3, .ecam = 0xb0000000, .has_tpm = true, .has_screen = true, .has_ejects = true};
    const struct smbios_machine described = {
        .version = 3, .uuid = {1, 2, 3, 4, 5, 6, 7, 8, 9}, .cpu_count = 3, .memory_bytes = UINT64_C(40) << 30};
    struct buffer tables = {0};
    struct buffer script = {0};
    struct buffer smbios = {0};
    struct acpi_places places;
    uint8_t rsdp[ACPI_RSDP_SIZE];
    uint8_t anchor[SMBIOS_ANCHOR_SIZE];
    assert_int_equal(acpi_files_make(&machine, &tables, rsdp, &places), 0);
    assert_int_equal(acpi_loader_make(&places, &script), 0);
    assert_int_equal(smbios_make(&described, 0, &smbios, anchor), 0);
    assert_int_equal(crc_of(tables.data, tables.size), 0x27224007);
    assert_int_equal(crc_of(script.data, script.size), 0xf487bf47);
    assert_int_equal(crc_of(smbios.data, smbios.size), 0xf6182096);
    assert_int_equal(crc_of(anchor, sizeof(anchor)), 0x6e7627df);
    buffer_done(&tables);
    buffer_done(&script);
    buffer_done(&smbios);
}

/* The `index`th structure of a type; NULL: there are fewer. */
static const uint8_t *smbios_find(const struct buffer *tables, uint8_t type, unsigned index)
{
    const uint8_t *end = tables->data + tables->size;
    for (const uint8_t *at = tables->data; at < end;) {
        if (at[0] == type && index-- == 0) {
            return at;
        }
        at = (const uint8_t *)memmem(at + at[1], (size_t)(end - at - at[1]), "\0", 2) + 2;
    }
    return NULL;
}

/* The offsets are those of SMBIOS 2.8, 7.5 and 7.20. */
static void test_smbios_has_each_socket_and_memory_range(void **state)
{
    (void)state;
    static const uint32_t ranges_kib[2][2] = {{0, (2u << 20) - 1}, {4u << 20, (42u << 20) - 1}};
    const struct smbios_machine machine = {
        .version = 4, .cpu_count = 32, .socket_cpus = 16, .memory_bytes = UINT64_C(40) << 30};
    struct buffer tables = {0};
    uint8_t anchor[SMBIOS_ANCHOR_SIZE];
    assert_int_equal(smbios_make(&machine, 0, &tables, anchor), 0);
    for (unsigned i = 0; i < 2; i++) {
        const uint8_t *processor = smbios_find(&tables, 4, i), *range = smbios_find(&tables, 19, i);
        assert_true(processor != NULL && range != NULL);
        assert_int_equal(processor[2], i);     /* a handle of its own */
        assert_int_equal(processor[0x23], 16); /* cores */
        assert_memory_equal(processor + processor[1], i == 0 ? "CPU 0\0Drover\0" : "CPU 1\0Drover\0", 14);
        assert_memory_equal(range + 4, ranges_kib[i], sizeof(ranges_kib[i]));
    }
    assert_null(smbios_find(&tables, 4, 2));
    assert_null(smbios_find(&tables, 19, 2));
    buffer_done(&tables);
}

struct chip {
    struct vm *vm;
    struct device *device;
    char path[32];
};

static void chip_make(struct chip *chip)
{
    static const uint8_t zeros[VARIABLES_BYTES];
    struct error err = {0};
    strcpy(chip->path, "/tmp/test-vars-XXXXXX");
    int fd = mkstemp(chip->path);
    int code = memfd_create("code", MFD_CLOEXEC);
    assert_true(fd >= 0 && code >= 0);
    assert_int_equal(ftruncate(fd, VARIABLES_BYTES), 0);
    assert_int_equal(ftruncate(code, CODE_BYTES), 0);
    struct flash_config config = {.code_fd = code,
                                  .code_bytes = CODE_BYTES,
                                  .variables_bytes = VARIABLES_BYTES,
                                  .variables = zeros};
    assert_int_equal(
        vars_store_open(chip->path, zeros, VARIABLES_BYTES, true, &config.store, &err), 0);
    chip->vm = fake_vm_create(1u << 20);
    struct flash *flash = NULL;
    assert_int_equal(flash_create(chip->vm, &config, &flash, &err), 0);
    chip->device = vm_devices(chip->vm);
    chip->device->ops->io_start(chip->device);
    (void)close(fd);
    (void)close(code);
}

static void chip_free(struct chip *chip)
{
    fake_vm_free(chip->vm);
    assert_int_equal(unlink(chip->path), 0);
}

static void chip_write(struct chip *chip, unsigned offset, uint8_t value)
{
    bus_write(vm_memory_bus(chip->vm), VARIABLES_GPA + offset, &value, 1);
}

static uint8_t chip_read(struct chip *chip, unsigned offset)
{
    uint8_t value = 0;
    bus_read(vm_memory_bus(chip->vm), VARIABLES_GPA + offset, &value, 1);
    return value;
}

static uint8_t file_byte(const struct chip *chip, unsigned offset)
{
    uint8_t value = 0xee;
    FILE *file = fopen(chip->path, "rb");
    assert_non_null(file);
    assert_int_equal(fseek(file, offset, SEEK_SET), 0);
    assert_int_equal(fread(&value, 1, 1, file), 1);
    (void)fclose(file);
    return value;
}

static void byte_program(struct chip *chip, unsigned offset, uint8_t value)
{
    chip_write(chip, offset, 0x10);
    chip_write(chip, offset, value);
    chip_write(chip, offset, 0xff);
}

static void test_variables_reach_their_file(void **state)
{
    (void)state;
    struct chip chip;
    chip_make(&chip);
    assert_true(variables_mapped);
    byte_program(&chip, 5000, 0x42);
    assert_false(variables_mapped); /* until it is read some times */
    for (unsigned i = 0; i < 20; i++) {
        assert_int_equal(chip_read(&chip, 5000), 0x42);
    }
    assert_true(variables_mapped);
    assert_soon(file_byte(&chip, 5000) == 0x42, fake_vm_run_ms(chip.vm, 1));
    chip_write(&chip, 4096, 0x20); /* erases its sector */
    chip_write(&chip, 4096, 0xd0);
    assert_int_equal(chip_read(&chip, 0), 0x80); /* the status: ready */
    chip_write(&chip, 4096, 0xff);
    assert_int_equal(chip_read(&chip, 5000), 0xff);
    assert_int_equal(chip_read(&chip, 8192), 0);
    chip.device->ops->io_stop(chip.device); /* what is pending comes before it stands */
    assert_int_equal(file_byte(&chip, 5000), 0xff);
    chip_free(&chip);
}

static void test_nothing_is_written_without_a_lease(void **state)
{
    (void)state;
    struct chip chip;
    chip_make(&chip);
    fake_vm_run_ms(chip.vm, 30);
    chip.vm->config.ha = true; /* with a deadline of 0: over */
    chip.vm->io_allowed = false;
    byte_program(&chip, 100, 0x42);
    fake_vm_run_ms(chip.vm, 30);
    chip.device->ops->io_stop(chip.device);
    assert_int_equal(file_byte(&chip, 100), 0);
    chip.vm->config.ha = false; /* it comes back */
    chip.vm->io_allowed = true;
    chip.device->ops->io_start(chip.device);
    assert_soon(file_byte(&chip, 100) == 0x42, fake_vm_run_ms(chip.vm, 1));
    chip_free(&chip);
}

static void test_the_vm_freezes_while_a_write_to_a_pool_hangs(void **state)
{
    struct chip chip;
    chip_make(&chip);
    const struct device_ops *ops = chip.device->ops;
    hung_vars_adopt(flash_variables(chip.vm), chip.path, 0);
    ops->io_start(chip.device);
    hung_vars_lost = true;
    byte_program(&chip, 100, 0x42);
    assert_soon(hung_vars_waiting, fake_vm_run_ms(chip.vm, 1));
    hung_vars_expire(chip.vm, VARIABLES_GPA);
    byte_program(&chip, 101, 0x43);
    ops->io_stop(chip.device);
    assert_true(!ops->io_drained(chip.device) && ops->io_apart(chip.device));
    assert_true(vars_writer_stalled_ms(chip.vm) >= 50);

    hung_vars_lost = false;
    assert_soon(ops->io_drained(chip.device), fake_vm_run_ms(chip.vm, 1));
    assert_int_equal(vars_writer_stalled_ms(chip.vm), 0);
    assert_int_equal(file_byte(&chip, 100), 0x42);
    assert_int_equal(file_byte(&chip, 101), 0); /* not without a lease */

    chip.vm->lease_deadline_ns = UINT64_MAX;
    hung_vars_lost = true;
    ops->io_start(chip.device);
    ops->io_stop(chip.device); /* a pause writes it, but not on the main thread */
    assert_false(ops->io_drained(chip.device));
    hung_vars_lost = false;
    assert_soon(ops->io_drained(chip.device), fake_vm_run_ms(chip.vm, 1));
    assert_int_equal(file_byte(&chip, 101), 0x43);
    chip_free(&chip);
}

static void test_pending_writes_are_harmless_only_with_a_fence(void **state)
{
    struct chip chip;
    chip_make(&chip);
    assert_false(chip.device->ops->io_apart(chip.device));
    for (unsigned pool = 0; pool < 2; pool++) {
        int ends[2];
        assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends), 0);
        hung_vars_adopt(flash_variables(chip.vm), chip.path, ends[1]);
        assert_false(chip.device->ops->io_apart(chip.device));
        assert_int_equal(chain_send(ends[0], &(struct chain_message){.kind = CHAIN_WELCOME}, NULL), 0);
        assert_true(chip.device->ops->io_apart(chip.device));
        (void)close(ends[0]);
        assert_true(chip.device->ops->io_apart(chip.device));
    }
    chip_free(&chip);
}

/* A backup's file of the device that has them where the VM runs. */
static void test_an_image_of_a_device_holds_them(void **state)
{
    (void)state;
    static uint8_t initial[VARIABLES_BYTES];
    char path[] = "/tmp/test-vars-XXXXXX";
    struct error err = {0};
    struct vars_store *store = NULL;
    memset(initial, 0x5a, sizeof(initial));
    int fd = mkstemp(path);
    assert_true(fd >= 0);
    assert_int_equal(ftruncate(fd, 4 << 20), 0);
    assert_int_equal(vars_store_open(path, initial, sizeof(initial), false, &store, &err), 0);
    vars_store_close(store);
    uint8_t value = 0;
    assert_int_equal(pread(fd, &value, 1, VARIABLES_BYTES - 1), 1);
    assert_int_equal(value, 0x5a);
    (void)close(fd);
    assert_int_equal(unlink(path), 0);
}

static void test_variables_move_and_are_written_where_the_guest_goes_on(void **state)
{
    (void)state;
    struct chip from;
    struct chip to;
    struct buffer saved = {0};
    struct error err = {0};
    chip_make(&from);
    byte_program(&from, 7, 0x42);
    assert_int_equal(from.device->ops->save(from.device, &saved), 0);
    chip_make(&to);
    to.device->ops->io_stop(to.device);
    assert_int_equal(to.device->ops->load(to.device, 1, saved.data, saved.size, &err), 0);
    to.device->ops->io_stop(to.device); /* the move fails: the file is not its own */
    assert_int_equal(file_byte(&to, 7), 0);
    to.device->ops->io_start(to.device);
    assert_soon(file_byte(&to, 7) == 0x42, fake_vm_run_ms(to.vm, 1));
    assert_true(to.device->ops->load(to.device, 1, saved.data, saved.size / 2, &err) < 0);
    buffer_done(&saved);
    chip_free(&from);
    chip_free(&to);
}

static void test_installed_disks_boot_before_their_installers(void **state)
{
    (void)state;
    static struct options options = {.disk_count = 2, .net_count = 1, .cdrom_count = 2};
    struct firmware_boot boot[FIRMWARE_BOOT_MAX];
    char text[1024];
    options.cdroms[1].boot = 1; /* as somebody has said */
    options.places = (struct options_pci_slots){.count = 3, .slots = {1, 7, 2}};
    unsigned count = firmware_boot_find(&options, boot);
    assert_true(firmware_boot_order(boot, count, text, sizeof(text)) > 0);
    assert_string_equal(text, "/pci@i0cf8/pci8086,2922@1f,2/drive@1/disk@0\n"
                              "/pci@i0cf8/scsi@1/disk@0,0\n"
                              "/pci@i0cf8/scsi@7/disk@0,0\n"
                              "/pci@i0cf8/pci8086,2922@1f,2/drive@0/disk@0");
}

static const char *smbios_string(const struct buffer *tables, uint8_t type, unsigned offset)
{
    const uint8_t *structure = smbios_find(tables, type, 0);
    assert_non_null(structure);
    assert_in_range(offset, 4, structure[1] - 1);
    const char *text = structure[offset] != 0 ? (const char *)structure + structure[1] : "";
    for (unsigned number = 1; number < structure[offset]; number++) {
        text += strlen(text) + 1;
    }
    return text;
}

/* Each step adds one more string. The types and offsets are those of SMBIOS 2.8, chapter 7. */
static void test_smbios_has_the_strings_that_are_set(void **state)
{
    static const struct {
        const char *setting;
        uint8_t type, offset;
    } fields[] = {
        {"bios-vendor=a", 0, 4}, {"bios-version=b", 0, 5}, {"bios-date=04/30/2024", 0, 8},
        {"manufacturer=d", 1, 4}, {"product=e", 1, 5}, {"version=f", 1, 6},
        {"serial=g", 1, 7}, {"sku=h", 1, 25}, {"family=i", 1, 26},
        {"board-manufacturer=j", 2, 4}, {"board-product=k", 2, 5}, {"board-version=l", 2, 6},
        {"board-serial=m", 2, 7}, {"board-asset=n", 2, 8}, {"chassis-manufacturer=o", 3, 4},
        {"chassis-version=p", 3, 6}, {"chassis-serial=q", 3, 7}, {"chassis-asset=r", 3, 8},
        {"chassis-sku=s", 3, 21}, {"oem=t", 11, 4},
    };
    struct smbios_machine machine = {.cpu_count = 1, .memory_bytes = 1 << 30};
    for (unsigned count = 1; count <= sizeof(fields) / sizeof(fields[0]); count++) {
        struct buffer tables = {0};
        uint8_t anchor[SMBIOS_ANCHOR_SIZE];
        assert_int_equal(smbios_text_add(&machine.text, fields[count - 1].setting, NULL), 0);
        assert_int_equal(smbios_make(&machine, 0, &tables, anchor), 0);
        for (unsigned i = 0; i < count; i++) {
            const char *value = strchr(fields[i].setting, '=') + 1;
            assert_string_equal(smbios_string(&tables, fields[i].type, fields[i].offset), value);
        }
        buffer_done(&tables);
    }
}

static void test_smbios_adds_only_the_structures_that_have_strings(void **state)
{
    struct smbios_machine machine = {.cpu_count = 1, .memory_bytes = 1 << 30};
    struct buffer tables = {0};
    uint8_t anchor[SMBIOS_ANCHOR_SIZE];
    for (unsigned i = 0; i < SMBIOS_OEM_MAX; i++) {
        assert_int_equal(smbios_text_add(&machine.text, "oem=123456789", NULL), 0);
    }
    assert_int_equal(smbios_make(&machine, 0, &tables, anchor), 0);
    assert_null(smbios_find(&tables, 0, 0));
    assert_null(smbios_find(&tables, 2, 0));
    assert_string_equal(smbios_string(&tables, 1, 4), "Drover");
    assert_string_equal(smbios_string(&tables, 1, 7), "");
    assert_int_equal(get(anchor + 8, 2), 5 + 10 * SMBIOS_OEM_MAX + 1); /* the largest structure */
    buffer_done(&tables);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_installed_disks_boot_before_their_installers),
        cmocka_unit_test(test_boot_order_names_devices_as_firmware_does),
        cmocka_unit_test(test_firmware_can_join_the_acpi_tables),
        cmocka_unit_test(test_machine_3_keeps_its_acpi_and_smbios_tables),
        cmocka_unit_test(test_smbios_has_each_socket_and_memory_range),
        cmocka_unit_test(test_variables_reach_their_file),
        cmocka_unit_test(test_nothing_is_written_without_a_lease),
        cmocka_unit_test(test_the_vm_freezes_while_a_write_to_a_pool_hangs),
        cmocka_unit_test(test_pending_writes_are_harmless_only_with_a_fence),
        cmocka_unit_test(test_an_image_of_a_device_holds_them),
        cmocka_unit_test(test_variables_move_and_are_written_where_the_guest_goes_on),
        cmocka_unit_test(test_smbios_has_the_strings_that_are_set),
        cmocka_unit_test(test_smbios_adds_only_the_structures_that_have_strings),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
