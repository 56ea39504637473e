/* SPDX-License-Identifier: Apache-2.0 */
/* The TPM: registers, what it keeps in a file, and the whole with the real swtpm, where that is installed. */
#include "tests/unit/support/golden.h"
#include "tests/unit/support/unit.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/clock.h"
#include "base/err.h"
#include "tests/unit/vmm/fake_vm.h"
#include "tests/unit/vmm/hung_vars.h"
#include "vmm/bus/bus.h"
#include "vmm/device.h"
#include "vmm/firmware/vars_store.h"
#include "vmm/layout.h"
#include "vmm/storage/vars_writer.h"
#include "vmm/tpm/crb.h"
#include "vmm/tpm/swtpm.h"
#include "vmm/tpm/tpm.h"
#include "vmm/tpm/tpm_store.h"

#define COMMAND(...) ((const uint8_t[]){__VA_ARGS__}), sizeof((const uint8_t[]){__VA_ARGS__})
#define STARTUP      COMMAND(0x80, 1, 0, 0, 0, 12, 0, 0, 1, 0x44, 0, 0)
#define RANDOM       COMMAND(0x80, 1, 0, 0, 0, 12, 0, 0, 1, 0x7b, 0, 8)
/* A place of 8 bytes in its memory, by the owner, who has no password. */
#define DEFINE                                                                                                         \
    COMMAND(0x80, 2, 0, 0, 0, 45, 0, 0, 1, 0x2a, 0x40, 0, 0, 1, 0, 0, 0, 9, 0x40, 0, 0, 9, 0, 0, 0, 0, 0, 0, 0, 0, 14, \
            1, 0x50, 0, 0, 0, 0x0b, 0, 4, 0, 4, 0, 0, 0, 8)
/* Reads it, with its own password: there is none. Nothing has been written. */
#define READ                                                                                                           \
    COMMAND(0x80, 2, 0, 0, 0, 35, 0, 0, 1, 0x4e, 1, 0x50, 0, 0, 1, 0x50, 0, 0, 0, 0, 0, 9, 0x40, 0, 0, 9, 0, 0, 0, 0,  \
            0, 0, 8, 0, 0)
#define RC_NOT_WRITTEN 0x14au
#define RC_RETRY       0x922u
/* How many attempts at a password count. */
#define LOCKOUT_COUNTER COMMAND(0x80, 1, 0, 0, 0, 22, 0, 0, 1, 0x7a, 0, 0, 0, 6, 0, 0, 2, 0x0e, 0, 0, 0, 1)
#define RC_DEFINED      0x14cu /* there is one of this number */

/* ---- registers ---- */

static void set(struct crb *crb, uint64_t offset, uint32_t value, enum crb_order expected)
{
    const uint8_t data[] = {(uint8_t)value, (uint8_t)(value >> 8), (uint8_t)(value >> 16), (uint8_t)(value >> 24)};
    assert_int_equal(crb_write(crb, offset, data, 4), expected);
}

static uint32_t get(const struct crb *crb, uint64_t offset)
{
    uint8_t data[4];
    crb_read(crb, offset, data, 4);
    return data[0] | (uint32_t)data[1] << 8 | (uint32_t)data[2] << 16 | (uint32_t)data[3] << 24;
}

static void test_only_who_has_the_locality_gives_commands(void **state)
{
    struct crb crb;
    crb_reset(&crb);
    set(&crb, 0x4c, 1, CRB_NOTHING);
    assert_int_equal(get(&crb, 0x44), 2); /* idle */
    set(&crb, 0x08, 1, CRB_NOTHING);
    set(&crb, 0x40, 1, CRB_NOTHING);
    assert_int_equal(get(&crb, 0x44), 0);
    assert_int_equal(get(&crb, 0x0c), 1);
    const uint8_t head[] = {0x80, 1, 0, 0, 0, 10, 0, 0, 1, 0x44};
    assert_int_equal(crb_write(&crb, CRB_BUFFER, head, 8), CRB_NOTHING);
    assert_int_equal(crb_write(&crb, CRB_BUFFER + 8, head + 8, 2), CRB_NOTHING);
    set(&crb, 0x4c, 1, CRB_START);
    set(&crb, 0x4c, 1, CRB_NOTHING);
    assert_int_equal(crb_command_size(&crb), 10);
    assert_int_equal(crb_command_code(&crb), 0x144);
    set(&crb, CRB_BUFFER, 0, CRB_NOTHING); /* it belongs to the TPM */
    assert_int_equal(crb_command_size(&crb), 10);
    set(&crb, 0x48, 1, CRB_CANCEL);
    crb_answer_code(&crb, 0x101);
    assert_int_equal(get(&crb, 0x4c), 0);
    assert_int_equal(crb.buffer[8] << 8 | crb.buffer[9], 0x101);
    set(&crb, 0x08, 2, CRB_NOTHING);
    assert_int_equal(get(&crb, 0x0c), 0);
}

/* Seeded: whatever a guest writes, a command begins once, and is told only if it fits. */
static void test_nonsense_does_no_harm(void **state)
{
    struct crb crb;
    unsigned seed = 1, started = 0;
    crb_reset(&crb);
    for (unsigned i = 0; i < 300000; i++) {
        uint8_t data[8];
        static const unsigned sizes[] = {1, 2, 4, 8};
        for (unsigned k = 0; k < 8; k++) {
            seed = seed * 1103515245 + 12345;
            data[k] = (uint8_t)(seed >> 16) & (i % 3 == 0 ? 0xff : 1);
        }
        uint64_t offset = (seed >> 8) % (i % 2 == 0 ? CRB_BUFFER + 16 : CRB_SIZE);
        bool was_started = crb.started;
        enum crb_order order = crb_write(&crb, offset, data, sizes[i % 4]);
        assert_true(order != CRB_START || (!was_started && crb.started));
        assert_true(crb_command_size(&crb) <= CRB_BUFFER_SIZE);
        crb_read(&crb, offset, data, sizes[i % 4]);
        if (order == CRB_START) {
            started++;
            crb_answer(&crb, data, 8);
        }
    }
    assert_true(started > 100);
}

/* ---- the file ---- */

struct place {
    char vars[64], file[80];
    struct vars_store *variables;
};

static struct place place_make(void)
{
    struct place place = {.vars = "/tmp/test-tpm-XXXXXX"};
    int fd = mkstemp(place.vars);
    assert_true(fd >= 0);
    (void)close(fd);
    (void)snprintf(place.file, sizeof(place.file), "%s" TPM_STORE_SUFFIX, place.vars);
    return place;
}

static void place_remove(const struct place *place)
{
    vars_store_close(place->variables);
    (void)unlink(place->vars);
    (void)unlink(place->file);
}

static const char *owner; /* NULL: anybody */

static struct tpm_store *open_store(const struct place *place)
{
    struct error err = {0};
    struct tpm_store *store = NULL;
    assert_int_equal(tpm_store_open(place->vars, owner, &store, &err), 0);
    return store;
}

static int read_text(const struct place *place, char *ret_text, size_t size)
{
    struct error err = {0};
    struct buffer out = {0};
    struct tpm_store *store = open_store(place);
    int rv = tpm_store_read(store, &out, &err);
    (void)snprintf(ret_text, size, "%.*s", (int)out.size, out.size > 0 ? (const char *)out.data : "");
    tpm_store_close(store);
    buffer_done(&out);
    return rv;
}

static void write_text(const struct place *place, const char *text)
{
    struct tpm_store *store = open_store(place); /* as after each start of the VM */
    assert_int_equal(tpm_store_write(store, (const uint8_t *)text, strlen(text)), 0);
    tpm_store_close(store);
}

static void spoil(const struct place *place, unsigned which)
{
    int fd = open(place->file, O_WRONLY | O_CLOEXEC);
    assert_int_equal(pwrite(fd, "x", 1, (off_t)(which * TPM_STORE_PLACE_SIZE + 4096)), 1);
    (void)close(fd);
}

static void test_a_cut_while_it_writes_leaves_what_was_before(void **state)
{
    struct place place = place_make();
    char text[16];
    assert_int_equal(read_text(&place, text, sizeof(text)), 0);
    assert_string_equal(text, "");
    write_text(&place, "one");
    write_text(&place, "two");
    write_text(&place, "three");
    assert_int_equal(read_text(&place, text, sizeof(text)), 0);
    assert_string_equal(text, "three");
    spoil(&place, 1); /* the third time */
    assert_int_equal(read_text(&place, text, sizeof(text)), 0);
    assert_string_equal(text, "two");
    spoil(&place, 0);
    assert_int_equal(read_text(&place, text, sizeof(text)), DROVER_EMALFORMED); /* and no new TPM */
    struct tpm_store *store = open_store(&place);
    static uint8_t large[TPM_STORE_PLACE_SIZE];
    assert_int_equal(tpm_store_write(store, large, sizeof(large)), -EFBIG);
    tpm_store_close(store);
    place_remove(&place);
}

/* The VMM never writes an empty state. Accepting one would silently give the guest a new TPM. */
static void test_an_empty_state_is_damage(void **state)
{
    struct place place = place_make();
    char text[16];
    write_text(&place, "");
    assert_int_equal(read_text(&place, text, sizeof(text)), DROVER_EMALFORMED);
    place_remove(&place);
}

static void test_a_clone_has_nothing_of_the_other_one(void **state)
{
    struct place place = place_make();
    char text[16];
    owner = "web";
    write_text(&place, "one");
    write_text(&place, "two");
    owner = "clone";
    assert_int_equal(read_text(&place, text, sizeof(text)), 0);
    assert_string_equal(text, "");
    write_text(&place, "own");
    assert_int_equal(read_text(&place, text, sizeof(text)), 0);
    assert_string_equal(text, "own");
    owner = NULL;
    place_remove(&place);
}

/* As a backup shows the disk of a VM's variables, which is a device where the VM runs. */
static void test_an_image_of_a_device_has_it_behind_the_variables(void **state)
{
    struct place place = place_make();
    char text[16];
    assert_int_equal(truncate(place.vars, 4 << 20), 0);
    write_text(&place, "one");
    assert_int_equal(access(place.file, F_OK), -1);
    assert_int_equal(read_text(&place, text, sizeof(text)), 0);
    assert_string_equal(text, "one");
    int fd = open(place.vars, O_RDONLY | O_CLOEXEC);
    assert_int_equal(pread(fd, text, 8, TPM_STORE_OFFSET + TPM_STORE_PLACE_SIZE), 8);
    assert_memory_equal(text, "DroverTP", 8);
    (void)close(fd);
    place_remove(&place);
}

/* ---- the device ---- */

static struct vm *machine(const struct place *place, bool incoming)
{
    struct error err = {0};
    const struct swtpm_config swtpm = {0};
    const struct tpm_config config = {
        .swtpm = &swtpm, .vars = place->vars, .incoming = incoming, .variables = vars_store_disk(place->variables)};
    struct vm *vm = fake_vm_create(1 << 20);
    vm->config.name = "web";
    vm->io_allowed = true;
    if (tpm_create(vm, &config, &err) != 0) {
        fail_msg("%s", err.text);
    }
    if (!incoming) {
        vm_devices(vm)->ops->io_start(vm_devices(vm));
    }
    return vm;
}

static uint32_t look(struct vm *vm, uint64_t offset)
{
    uint32_t value = 0;
    bus_read(vm->memory, LAYOUT_TPM + offset, (uint8_t *)&value, 4);
    return value;
}

static void put(struct vm *vm, uint64_t offset, uint32_t value)
{
    bus_write(vm->memory, LAYOUT_TPM + offset, (const uint8_t *)&value, 4);
}

static void begin(struct vm *vm, const uint8_t *command, size_t size)
{
    put(vm, 0x08, 1);
    for (size_t i = 0; i < size; i++) {
        bus_write(vm->memory, LAYOUT_TPM + CRB_BUFFER + i, command + i, 1);
    }
    put(vm, 0x4c, 1);
}

static uint32_t result(struct vm *vm)
{
    assert_soon(look(vm, 0x4c) == 0, fake_vm_run_ms(vm, 1));
    return look(vm, CRB_BUFFER + 6) >> 24 | (look(vm, CRB_BUFFER + 6) >> 8 & 0xff00);
}

static uint32_t ask(struct vm *vm, const uint8_t *command, size_t size)
{
    begin(vm, command, size);
    return result(vm);
}

static void skip_without_swtpm(void)
{
    if (access(SWTPM_PROGRAM, X_OK) != 0) {
        skip();
    }
}

static void test_what_it_was_told_to_keep_survives_a_power_cut(void **state)
{
    skip_without_swtpm();
    struct place place = place_make();
    struct vm *vm = machine(&place, false);
    assert_int_equal(ask(vm, STARTUP), 0);
    assert_int_equal(ask(vm, RANDOM), 0);
    assert_int_equal(ask(vm, DEFINE), 0);
    fake_vm_free(vm);
    vm = machine(&place, false);
    assert_int_equal(ask(vm, STARTUP), 0);
    assert_int_equal(ask(vm, DEFINE), RC_DEFINED);
    vm_devices(vm)->ops->reset(vm_devices(vm));
    assert_int_equal(ask(vm, RANDOM), 0x100); /* not started up */
    assert_int_equal(ask(vm, STARTUP), 0);
    assert_int_equal(ask(vm, DEFINE), RC_DEFINED);
    assert_int_equal(ask(vm, COMMAND(0x80, 1, 0xff, 0, 0, 12, 0, 0, 1, 0x7b, 0, 8)), 0x142);
    fake_vm_free(vm);
    place_remove(&place);
}

static void test_state_of_1c5d3d25_has_its_nv_index(void **state)
{
    char path[GOLDEN_PATH_SIZE];
    static uint8_t bytes[2 * TPM_STORE_PLACE_SIZE];
    skip_without_swtpm();
    struct place place = place_make();
    FILE *from = fopen(golden_path("1c5d3d25", "vars.tpm", path), "re"), *to = fopen(place.file, "we");
    assert_true(from != NULL && to != NULL);
    size_t size = fread(bytes, 1, sizeof(bytes), from);
    /* NOLINTNEXTLINE(clang-analyzer-core.NonNullParamChecker): a failed assertion does not return */
    assert_true(fwrite(bytes, 1, size, to) == size && fclose(to) == 0 && fclose(from) == 0);
    struct vm *vm = machine(&place, false);
    assert_int_equal(ask(vm, STARTUP), 0);
    assert_int_equal(ask(vm, DEFINE), RC_DEFINED);
    fake_vm_free(vm);
    place_remove(&place);
}

/* The first time after a start it says "again", to keep that passwords are in use. */
static void use_password(struct vm *vm)
{
    uint32_t rv = ask(vm, READ);
    assert_int_equal(rv == RC_RETRY ? ask(vm, READ) : rv, RC_NOT_WRITTEN);
}

static void test_a_reset_is_no_attempt_at_a_password(void **state)
{
    skip_without_swtpm();
    struct place place = place_make();
    struct vm *vm = machine(&place, false);
    assert_int_equal(ask(vm, STARTUP), 0);
    assert_int_equal(ask(vm, DEFINE), 0);
    for (unsigned i = 0; i < 4; i++) {
        use_password(vm);
        if (i % 2 == 0) {
            vm_devices(vm)->ops->reset(vm_devices(vm));
        } else { /* as by `drover vm kill` */
            fake_vm_free(vm);
            vm = machine(&place, false);
        }
        assert_int_equal(ask(vm, STARTUP), 0);
        assert_int_equal(ask(vm, LOCKOUT_COUNTER), 0);
        assert_int_equal(look(vm, CRB_BUFFER + 23), 0);
    }
    /* Nothing is written by a host that the guest has left. */
    use_password(vm);
    vm->handed_over = true;
    fake_vm_free(vm);
    vm = machine(&place, false);
    assert_int_equal(ask(vm, STARTUP), 0);
    assert_int_equal(ask(vm, LOCKOUT_COUNTER), 0);
    assert_int_equal(look(vm, CRB_BUFFER + 23), 0x01000000);
    fake_vm_free(vm);
    place_remove(&place);
}

static void test_it_goes_on_where_the_guest_migrates_to(void **state)
{
    skip_without_swtpm();
    struct error err = {0};
    struct buffer saved = {0};
    struct place place = place_make(), other = place_make();
    struct vm *source = machine(&place, false), *target = machine(&other, true);
    struct device *device = vm_devices(source);
    assert_int_equal(ask(source, STARTUP), 0);
    assert_int_equal(ask(source, DEFINE), 0);
    device->ops->io_stop(device);
    source->io_allowed = false;
    begin(source, RANDOM); /* a processor was faster */
    assert_true(device->ops->io_drained(device));
    assert_int_equal(device->ops->save(device, &saved), 0);
    device = vm_devices(target);
    assert_int_equal(device->ops->load(device, 1, saved.data, saved.size, &err), 0);
    assert_int_equal(look(target, 0x4c), 1);
    device->ops->io_start(device);
    assert_int_equal(result(target), 0); /* the command came along; no start-up was needed */
    assert_int_equal(ask(target, DEFINE), RC_DEFINED);
    fake_vm_free(target);
    target = machine(&other, false); /* its own file has all of it */
    assert_int_equal(ask(target, STARTUP), 0);
    assert_int_equal(ask(target, DEFINE), RC_DEFINED);
    for (size_t size = 0; size < saved.size; size += 97) {
        device = vm_devices(target);
        assert_true(device->ops->load(device, 1, saved.data, size, &err) != 0);
    }
    fake_vm_free(target);
    fake_vm_free(source);
    buffer_done(&saved);
    place_remove(&place);
    place_remove(&other);
}

static void test_nothing_is_written_after_the_lease(void **state)
{
    skip_without_swtpm();
    struct place place = place_make();
    struct vm *vm = machine(&place, false);
    assert_int_equal(ask(vm, STARTUP), 0);
    vm->config.ha = true;
    vm->lease_deadline_ns = 1;
    begin(vm, DEFINE);
    fake_vm_run_ms(vm, 200);
    assert_int_equal(look(vm, 0x4c), 1); /* no answer */
    vm->lease_deadline_ns = UINT64_MAX;
    vm_devices(vm)->ops->io_start(vm_devices(vm));
    assert_int_equal(result(vm), 0);
    fake_vm_free(vm);
    place_remove(&place);
}

static struct place place_in_pool(void)
{
    struct error err = {0};
    struct place place = place_make();
    assert_int_equal(truncate(place.vars, 4 << 20), 0);
    assert_int_equal(vars_store_open(place.vars, NULL, 0, true, &place.variables, &err), 0);
    hung_vars_adopt(place.variables, place.vars, 0);
    return place;
}

static void test_the_vm_freezes_while_a_write_to_a_pool_hangs(void **state)
{
    skip_without_swtpm();
    struct place place = place_in_pool();
    struct vm *vm = machine(&place, false);
    struct device *device = vm_devices(vm);
    assert_int_equal(ask(vm, STARTUP), 0);
    hung_vars_lost = true;
    begin(vm, DEFINE);
    assert_soon(hung_vars_waiting, fake_vm_run_ms(vm, 1));
    hung_vars_expire(vm, LAYOUT_TPM + CRB_BUFFER);
    device->ops->io_stop(device);
    assert_true(!device->ops->io_drained(device) && device->ops->io_apart(device));
    assert_true(vars_writer_stalled_ms(vm) >= 50);
    assert_int_equal(look(vm, 0x4c), 1); /* no answer before it is durable */
    hung_vars_lost = false;
    assert_soon(device->ops->io_drained(device), fake_vm_run_ms(vm, 1));
    assert_int_equal(result(vm), 0);
    fake_vm_free(vm); /* without a lease, so it writes no more */
    vm = machine(&place, false);
    assert_int_equal(ask(vm, STARTUP), 0);
    assert_int_equal(ask(vm, DEFINE), RC_DEFINED);
    fake_vm_free(vm);
    place_remove(&place);
}

static void test_the_last_write_to_a_pool_does_not_block_the_main_thread(void **state)
{
    skip_without_swtpm();
    struct place place = place_in_pool();
    struct vm *vm = machine(&place, false);
    assert_int_equal(ask(vm, STARTUP), 0);
    assert_int_equal(ask(vm, DEFINE), 0);
    use_password(vm);
    vm_devices(vm)->ops->io_stop(vm_devices(vm));
    hung_vars_lost = true;
    assert_false(tpm_finish(vm));
    assert_soon(hung_vars_waiting, fake_vm_run_ms(vm, 1));
    assert_false(tpm_finish(vm));
    hung_vars_lost = false;
    assert_soon(tpm_finish(vm), fake_vm_run_ms(vm, 1));
    fake_vm_free(vm);
    vm = machine(&place, false);
    assert_int_equal(ask(vm, STARTUP), 0);
    assert_int_equal(ask(vm, LOCKOUT_COUNTER), 0);
    assert_int_equal(look(vm, CRB_BUFFER + 23), 0);
    fake_vm_free(vm);
    place_remove(&place);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_who_has_the_locality_gives_commands),
        cmocka_unit_test(test_nonsense_does_no_harm),
        cmocka_unit_test(test_a_cut_while_it_writes_leaves_what_was_before),
        cmocka_unit_test(test_an_empty_state_is_damage),
        cmocka_unit_test(test_a_clone_has_nothing_of_the_other_one),
        cmocka_unit_test(test_an_image_of_a_device_has_it_behind_the_variables),
        cmocka_unit_test(test_what_it_was_told_to_keep_survives_a_power_cut),
        cmocka_unit_test(test_state_of_1c5d3d25_has_its_nv_index),
        cmocka_unit_test(test_a_reset_is_no_attempt_at_a_password),
        cmocka_unit_test(test_it_goes_on_where_the_guest_migrates_to),
        cmocka_unit_test(test_nothing_is_written_after_the_lease),
        cmocka_unit_test(test_the_vm_freezes_while_a_write_to_a_pool_hangs),
        cmocka_unit_test(test_the_last_write_to_a_pool_does_not_block_the_main_thread),
    };
    return cmocka_run_group_tests_name("tpm", tests, NULL, NULL);
}
