/* SPDX-License-Identifier: Apache-2.0 */
/* What a VMM says of its VM: agent and keeper act on it, so it must never be early. And
 * which orders it takes for it. */
#include "tests/unit/support/unit.h"

#include <string.h>

#include "base/clock.h"
#include "proto/unix_files.h"
#include "vmm/control/control_cbw.h"
#include "vmm/control/control_orders.h"
#include "vmm/devices/ahci.h"
#include "vmm/devices/e1000e.h"
#include "vmm/devices/panic.h"
#include "vmm/devices/platform.h"
#include "vmm/devices/watchdog.h"
#include "vmm/input/xhci.h"
#include "vmm/memory/guest_ram.h"
#include "vmm/migration/migrate.h"
#include "vmm/storage/vars_writer.h"
#include "vmm/virtio/block/block_cache.h"
#include "vmm/virtio/block/virtio_block.h"
#include "vmm/virtio/net/virtio_net.h"
#include "vmm/virtio/virtio.h"
#include "vmm/virtio/virtio_balloon.h"
#include "vmm/virtio/virtio_console.h"

/* A VM that is only what it says of itself. */
struct vm {
    struct vm_config config;
    unsigned holds;
    bool quiet, harmless, ended, failed, handed_over, quit_wanted;
    uint64_t vars_ms;
    uint64_t quit_age_ms;
    uint64_t deadline_ns;
    unsigned takers;
    unsigned changes; /* the orders that it was given */
    char lacks[ERROR_TEXT_SIZE];
};

void panic_status(struct vm *vm, struct panic_status *ret_status)
{
    (void)vm;
    *ret_status = (struct panic_status){0};
}

bool watchdog_status(struct vm *vm, struct watchdog_timer *ret_timer)
{
    (void)vm;
    (void)ret_timer;
    return false;
}

struct device *vm_devices(struct vm *vm)
{
    (void)vm;
    return NULL;
}

struct xhci *xhci_find_plugs(struct device *devices)
{
    (void)devices;
    return NULL;
}

enum xhci_plug_state xhci_plug_state(struct xhci *xhci, unsigned index, char ret_name[XHCI_PLUG_NAME_SIZE])
{
    (void)xhci;
    (void)index;
    (void)ret_name;
    return 0;
}

int xhci_plug_connect(struct xhci *xhci, unsigned index, const char *name, int fd)
{
    (void)xhci;
    (void)index;
    (void)name;
    (void)fd;
    return 0;
}

unsigned virtio_slot(const struct device *device)
{
    (void)device;
    return 0;
}

bool virtio_block_has_slot(const struct device *device)
{
    return false;
}

size_t virtio_block_formats(struct device *devices, char **ret_formats, uint64_t *ret_sizes)
{
    (void)devices;
    (void)ret_formats;
    return 0;
}

bool virtio_net_spoofs(struct device *devices)
{
    (void)devices;
    return false;
}

bool e1000e_spoofs(struct device *devices)
{
    (void)devices;
    return false;
}

size_t virtio_net_addresses(struct device *devices, char **ret_addresses, size_t most)
{
    (void)devices;
    (void)ret_addresses;
    (void)most;
    return 0;
}

size_t e1000e_addresses(struct device *devices, char **ret_addresses, size_t most)
{
    (void)devices;
    (void)ret_addresses;
    (void)most;
    return 0;
}

bool virtio_console_agent_open(const struct device *devices)
{
    (void)devices;
    return false;
}

void ahci_notice(struct device *devices, char *ret_text, size_t size)
{
    (void)devices;
    assert_true(size > 0);
    ret_text[0] = '\0';
}

size_t ahci_discs(struct device *devices, char **ret_paths)
{
    (void)devices;
    (void)ret_paths;
    return 0;
}

int ahci_disc_change(struct device *devices, const struct ahci_disc *disc, int fd, struct error *err)
{
    fail_msg("no order is expected");
    return 0;
}

int migrate_disc_judge(struct migrate *migrate, struct error *err)
{
    fail_msg("no order is expected");
    return 0;
}

int migrate_disc_change(struct migrate *migrate, unsigned drive, const char *path, int fd)
{
    fail_msg("no order is expected");
    return 0;
}

void virtio_block_trouble(struct device *devices, char *ret_text, size_t size)
{
    (void)devices;
    assert_true(size > 0);
    ret_text[0] = '\0';
}

void virtio_block_bytes(struct device *devices, uint64_t *ret_read, uint64_t *ret_written)
{
    (void)devices;
    *ret_read = *ret_written = 0;
}

static uint64_t cached_bytes;

uint64_t block_cache_bytes(struct device *devices)
{
    return cached_bytes;
}

size_t block_cache_paths(struct device *devices, char **ret_paths)
{
    return 0;
}

uint64_t e1000e_limited_us(struct device *devices)
{
    return 0;
}

void virtio_block_report(struct device *devices, struct disk_meter_report *ret_report)
{
    ret_report->counters.stalled_ms = 1;
}

uint64_t vars_writer_stalled_ms(const struct vm *vm)
{
    return vm->vars_ms;
}

uint64_t virtio_net_limited_us(struct device *devices)
{
    return 0;
}

Drover__IoLimits *control_limits_get(struct device *devices, struct control_limits *storage)
{
    return NULL;
}

int control_limits_set(struct device *devices, const Drover__IoLimits *limits)
{
    return 0;
}

void block_cache_enable(struct device *devices, char *const *paths, size_t count)
{
    fail_msg("no order is expected");
}

uint64_t vm_quit_age_ms(const struct vm *vm)
{
    return vm->quit_age_ms;
}

bool vm_quit_wanted(const struct vm *vm)
{
    return vm->quit_wanted;
}

const struct vm_config *vm_config(const struct vm *vm)
{
    return &vm->config;
}

unsigned vm_holds(const struct vm *vm)
{
    return vm->holds;
}

bool vm_quiet(const struct vm *vm)
{
    return vm->quiet;
}

bool vm_harmless(struct vm *vm)
{
    return vm->quiet || vm->harmless;
}

bool vm_ended(struct vm *vm)
{
    return vm->ended;
}

bool vm_failed(struct vm *vm)
{
    return vm->failed;
}

bool vm_handed_over(const struct vm *vm)
{
    return vm->handed_over;
}

uint64_t vm_lease_deadline_ns(const struct vm *vm)
{
    return vm->deadline_ns;
}

void vm_end_reason(struct vm *vm, char *ret_reason, size_t size)
{
    (void)vm;
    assert_true(size > 0);
    ret_reason[0] = '\0';
}

char *vm_room_lacks(struct vm *vm)
{
    return vm->lacks;
}

bool vm_guest_powered_off(struct vm *vm)
{
    (void)vm;
    return false;
}

uint64_t vm_uptime_ms(const struct vm *vm)
{
    (void)vm;
    return 0;
}

struct guest_ram *vm_ram(struct vm *vm)
{
    (void)vm;
    return NULL;
}

uint64_t guest_ram_size(const struct guest_ram *ram)
{
    (void)ram;
    return 0;
}

uint64_t guest_ram_resident(const struct guest_ram *ram)
{
    (void)ram;
    return 0;
}

uint64_t vm_last_exit_ns(const struct vm *vm)
{
    (void)vm;
    return 0;
}

uint64_t vm_first_entry_ns(const struct vm *vm)
{
    (void)vm;
    return 0;
}

Drover__FoundDisk **migrate_disks_found(struct migrate *migrate, size_t *ret_count)
{
    (void)migrate;
    *ret_count = 0;
    return NULL;
}

void migrate_late_writes(const struct migrate *migrate, Drover__LateWrites *ret_late)
{
    (void)migrate;
    drover__late_writes__init(ret_late);
}

void migrate_status(struct migrate *migrate, struct migrate_status *ret_status)
{
    (void)migrate;
    memset(ret_status, 0, sizeof(*ret_status));
}

/* ---- orders ---- */

unsigned vm_takers(const struct vm *vm)
{
    return vm->takers;
}

int vm_hold_set(struct vm *vm, enum vm_hold hold, vm_quiet_handler quiet, void *owner)
{
    (void)quiet;
    (void)owner;
    assert_true(hold == VM_HOLD_OPERATOR || hold == VM_HOLD_ROOM);
    vm->holds |= hold == VM_HOLD_ROOM ? hold : 0;
    vm->changes++;
    return 0;
}

void vm_hold_clear(struct vm *vm, enum vm_hold hold)
{
    vm->holds &= hold == VM_HOLD_ROOM ? ~(unsigned)hold : ~0u;
    vm->changes += hold == VM_HOLD_OPERATOR;
}

int virtio_balloon_order(struct vm *vm, uint64_t memory_bytes, struct error *err)
{
    (void)memory_bytes;
    (void)err;
    vm->changes++;
    return 0;
}

bool virtio_balloon_status(struct vm *vm, struct virtio_balloon_status *ret_status)
{
    (void)vm;
    (void)ret_status;
    return false;
}

int vm_lease_set(struct vm *vm, uint64_t deadline_ns)
{
    vm->deadline_ns = deadline_ns;
    return 0;
}

void vm_power_button(struct vm *vm)
{
    vm->changes++;
}

bool vm_power_button_heard(struct vm *vm)
{
    (void)vm;
    return true;
}

bool rtc_offset(struct device *devices, int64_t *ret_offset_s)
{
    (void)devices;
    (void)ret_offset_s;
    return false;
}

int control_cbw_order(struct vm *vm, const Drover__ControlKeep *order, struct unix_files *files,
                       struct control_cbw *keep, vm_quiet_handler quiet, void *owner, struct error *err)
{
    fail_msg("no order is expected");
    return 0;
}

int control_cbw_read_image(struct vm *vm, const Drover__ControlReadImage *order, const struct unix_files *files, struct error *err)
{
    fail_msg("no order is expected");
    return 0;
}

int control_cbw_judge(struct vm *vm, const struct control_cbw *keep, struct error *err)
{
    fail_msg("no order is expected");
    return 0;
}

void vm_quit(struct vm *vm)
{
    fail_msg("no order is expected");
}

int migrate_leave(struct migrate *migrate, const Drover__ControlMigrate *order, struct unix_files *files,
                  struct error *err)
{
    fail_msg("no order is expected");
    return 0;
}

int migrate_measure(struct migrate *migrate, struct error *err)
{
    fail_msg("no order is expected");
    return 0;
}

int migrate_limit(struct migrate *migrate, uint64_t bytes_per_second, struct error *err)
{
    (void)migrate;
    (void)bytes_per_second;
    (void)err;
    return 0;
}

int migrate_cancel(struct migrate *migrate, struct error *err)
{
    fail_msg("no order is expected");
    return 0;
}

int migrate_snapshot(struct migrate *migrate, struct unix_files *files, struct error *err)
{
    (void)migrate;
    (void)files;
    return error_set(err, DROVER_EWRONGSTATE, "not in this test");
}

int migrate_links(struct migrate *migrate, const Drover__ControlMigrateLinks *order, struct unix_files *files,
                  struct error *err)
{
    (void)migrate;
    (void)files;
    (void)err;
    return 0;
}

/* The test's `migrate` is no more than this word. */
bool migrate_guest_lost(struct migrate *migrate)
{
    return migrate != NULL;
}

int migrate_reclaim(struct migrate *migrate, struct error *err)
{
    fail_msg("no order is expected");
    return 0;
}

void migrate_quit(struct migrate *migrate)
{
    fail_msg("no order is expected");
}

/* The guest of each VM here has arrived. */
int migrate_decline(struct migrate *migrate, struct error *err)
{
    return error_set(err, DROVER_EHANDEDOVER, "the guest has already arrived");
}

/* ---- */

static void assert_says(struct vm *vm, Drover__VmRunState run_state)
{
    struct control_status status;
    memset(&status, 0, sizeof(status));
    vm->config.name = "test";
    control_status_fill(vm, NULL, &status);
    assert_int_equal(status.status.run_state, run_state);
}

/* Its guest is off, and a write of it may hang in the host: the keeper must not feed. */
static void test_ended_vm_is_not_stopped_before_its_io_is_drained(void **state)
{
    struct vm vm = {.config.ha = true, .ended = true, .holds = VM_HOLD_SHUTDOWN};
    (void)state;
    assert_says(&vm, DROVER__VM_RUN_STATE__VM_RUN_FREEZING);
    vm.quiet = true;
    assert_says(&vm, DROVER__VM_RUN_STATE__VM_RUN_STOPPED);
}

static void test_failed_vm_is_not_failed_before_its_other_vcpus_are_out(void **state)
{
    struct vm vm = {.ended = true, .failed = true, .holds = VM_HOLD_SHUTDOWN};
    (void)state;
    assert_says(&vm, DROVER__VM_RUN_STATE__VM_RUN_FREEZING);
    vm.quiet = true;
    assert_says(&vm, DROVER__VM_RUN_STATE__VM_RUN_FAILED);
}

static void order_room(struct vm *vm, const char *lacks)
{
    Drover__ControlRoom room = DROVER__CONTROL_ROOM__INIT;
    Drover__ControlRequest request = DROVER__CONTROL_REQUEST__INIT;
    struct unix_files files = {0};
    struct error err = {0};
    bool wait = false;
    room.lacks = (char *)(uintptr_t)lacks;
    request.order_case = DROVER__CONTROL_REQUEST__ORDER_ROOM;
    request.room = &room;
    assert_int_equal(control_order(vm, NULL, &request, &files, NULL, NULL, NULL, &wait, &err), 0);
}

static void test_a_vm_without_room_stands_and_says_why(void **state)
{
    struct vm vm = {.config.name = "test"};
    struct control_status status;
    (void)state;
    order_room(&vm, "host n1 is full");
    assert_says(&vm, DROVER__VM_RUN_STATE__VM_RUN_PAUSED);
    memset(&status, 0, sizeof(status));
    control_status_fill(&vm, NULL, &status);
    assert_string_equal(status.status.storage_trouble, "host n1 is full");
    order_room(&vm, "");
    assert_says(&vm, DROVER__VM_RUN_STATE__VM_RUN_RUNNING);
}

/* Failed would be read as: it never ran here, and its source may take it back. */
static void test_guest_lost_in_postcopy_has_stopped_in_a_cluster(void **state)
{
    struct vm vm = {.config = {.name = "test", .vm_id = 7},
                    .ended = true,
                    .failed = true,
                    .quiet = true,
                    .holds = VM_HOLD_SHUTDOWN};
    char word;
    struct control_status status;
    (void)state;
    memset(&status, 0, sizeof(status));
    control_status_fill(&vm, (struct migrate *)(void *)&word, &status);
    assert_int_equal(status.status.run_state, DROVER__VM_RUN_STATE__VM_RUN_STOPPED);
    vm.config.vm_id = 0; /* nobody starts it again: a person is told that it failed */
    memset(&status, 0, sizeof(status));
    control_status_fill(&vm, (struct migrate *)(void *)&word, &status);
    assert_int_equal(status.status.run_state, DROVER__VM_RUN_STATE__VM_RUN_FAILED);
    assert_says(&vm, DROVER__VM_RUN_STATE__VM_RUN_FAILED);
}

/* Else the watchdog would reset a host that has only lost its network. */
static void test_writes_that_reach_no_other_host_do_not_keep_a_vm_from_being_frozen(void **state)
{
    struct vm vm = {.config.ha = true, .deadline_ns = 1, .holds = VM_HOLD_LEASE};
    (void)state;
    assert_says(&vm, DROVER__VM_RUN_STATE__VM_RUN_FREEZING);
    vm.harmless = true;
    assert_says(&vm, DROVER__VM_RUN_STATE__VM_RUN_FROZEN);
}

static void test_vm_past_its_deadline_is_frozen_when_quiet(void **state)
{
    struct vm vm = {.config.ha = true, .deadline_ns = 1};
    (void)state;
    assert_says(&vm, DROVER__VM_RUN_STATE__VM_RUN_FREEZING);
    vm.quiet = true; /* by another hold, which may be cleared at any moment */
    vm.holds = VM_HOLD_OPERATOR;
    assert_says(&vm, DROVER__VM_RUN_STATE__VM_RUN_FREEZING);
    vm.holds = VM_HOLD_OPERATOR | VM_HOLD_LEASE;
    assert_says(&vm, DROVER__VM_RUN_STATE__VM_RUN_FROZEN);
    vm.deadline_ns = clock_now_ns() + 60 * NS_PER_S;
    vm.holds = 0;
    vm.quiet = false;
    assert_says(&vm, DROVER__VM_RUN_STATE__VM_RUN_RUNNING);
}

/* 0, or why `vm` refuses the order. */
static int order(struct vm *vm, Drover__ControlRequest__OrderCase which)
{
    Drover__ControlBalloon balloon = DROVER__CONTROL_BALLOON__INIT;
    Drover__ControlQuit quit = DROVER__CONTROL_QUIT__INIT;
    Drover__ControlRequest request = DROVER__CONTROL_REQUEST__INIT;
    struct unix_files files = {0};
    struct error err = {0};
    bool wait = false;
    request.order_case = which;
    if (which == DROVER__CONTROL_REQUEST__ORDER_BALLOON) {
        request.balloon = &balloon;
    } else if (which == DROVER__CONTROL_REQUEST__ORDER_QUIT) {
        quit.unless_arrived = true;
        request.quit = &quit;
    }
    unsigned before = vm->changes;
    int result = control_order(vm, NULL, &request, &files, NULL, NULL, NULL, &wait, &err);
    assert_int_equal(vm->changes, before + (result == 0 ? 1 : 0));
    assert_int_equal(err.code, result);
    return result;
}

/* Its state is saved: what comes now would be acknowledged, and left behind. */
static void test_guest_whose_state_is_taken_is_not_changed_any_more(void **state)
{
    static const Drover__ControlRequest__OrderCase orders[] = {
        DROVER__CONTROL_REQUEST__ORDER_POWER_BUTTON, DROVER__CONTROL_REQUEST__ORDER_PAUSE,
        DROVER__CONTROL_REQUEST__ORDER_RESUME, DROVER__CONTROL_REQUEST__ORDER_BALLOON};
    (void)state;
    for (unsigned i = 0; i < sizeof(orders) / sizeof(orders[0]); i++) {
        struct vm vm = {.takers = VM_HOLD_HANDOVER, .holds = VM_HOLD_HANDOVER};
        assert_int_equal(order(&vm, orders[i]), DROVER_EINUSE);
        vm.takers = 0; /* it still runs, or runs again */
        assert_int_equal(order(&vm, orders[i]), 0);
        vm.handed_over = true;
        assert_int_equal(order(&vm, orders[i]), DROVER_EHANDEDOVER);
    }
}

static void test_power_button_is_not_pressed_in_the_middle_of_a_snapshot(void **state)
{
    struct vm vm = {.takers = VM_HOLD_SNAPSHOT, .holds = VM_HOLD_SNAPSHOT};
    (void)state;
    assert_int_equal(order(&vm, DROVER__CONTROL_REQUEST__ORDER_POWER_BUTTON), DROVER_EINUSE);
    assert_int_equal(order(&vm, DROVER__CONTROL_REQUEST__ORDER_PAUSE), 0);
}

static void test_power_button_is_not_pressed_before_the_guest_has_arrived(void **state)
{
    struct vm vm = {.holds = VM_HOLD_INCOMING};
    (void)state;
    assert_int_equal(order(&vm, DROVER__CONTROL_REQUEST__ORDER_POWER_BUTTON), DROVER_EWRONGSTATE);
    assert_int_equal(order(&vm, DROVER__CONTROL_REQUEST__ORDER_PAUSE), 0);
    vm.holds = 0;
    assert_int_equal(order(&vm, DROVER__CONTROL_REQUEST__ORDER_POWER_BUTTON), 0);
}

/* Its agent gave the order by an older report: the guest goes on. */
static void test_vm_is_not_ended_for_want_of_a_guest_that_has_arrived(void **state)
{
    struct vm vm = {.holds = 0};
    (void)state;
    assert_int_equal(order(&vm, DROVER__CONTROL_REQUEST__ORDER_QUIT), DROVER_EHANDEDOVER);
    assert_false(vm.ended);
}

static void test_guest_that_powers_off_keeps_its_lease_until_its_cache_is_empty(void **state)
{
    struct vm vm = {.config.ha = true, .ended = true, .harmless = true, .holds = VM_HOLD_SHUTDOWN};
    Drover__ControlLease lease = {.deadline_ns = UINT64_MAX};
    const Drover__ControlRequest request = {.order_case = DROVER__CONTROL_REQUEST__ORDER_LEASE, .lease = &lease};
    struct control_status status;
    struct error err = {0};
    bool wait = false;
    for (unsigned i = 0; i < 4; i++) {
        vm.quit_wanted = i == 1 || i == 2;
        vm.quit_age_ms = i == 2 ? 60000 : 0;
        cached_bytes = i < 3;
        assert_int_equal(control_order(&vm, NULL, &request, NULL, NULL, NULL, NULL, &wait, &err), i < 2 ? 0 : DROVER_EWRONGSTATE);
        control_status_fill(&vm, NULL, &status);
        assert_int_equal(status.status.run_state, i < 2 ? DROVER__VM_RUN_STATE__VM_RUN_RUNNING : DROVER__VM_RUN_STATE__VM_RUN_STOPPED);
    }
}

static void test_the_longest_stall_includes_the_variables_and_the_tpm(void **state)
{
    static const uint64_t rows[][2] = {{0, 1}, {7000, 7000}};
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        struct vm vm = {.holds = VM_HOLD_ROOM, .vars_ms = rows[i][0]};
        struct control_status status = {0};
        control_status_fill(&vm, NULL, &status);
        assert_int_equal(status.status.disk_counters->stalled_ms, rows[i][1]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_ended_vm_is_not_stopped_before_its_io_is_drained),
        cmocka_unit_test(test_guest_that_powers_off_keeps_its_lease_until_its_cache_is_empty),
        cmocka_unit_test(test_the_longest_stall_includes_the_variables_and_the_tpm),
        cmocka_unit_test(test_a_vm_without_room_stands_and_says_why),
        cmocka_unit_test(test_failed_vm_is_not_failed_before_its_other_vcpus_are_out),
        cmocka_unit_test(test_guest_lost_in_postcopy_has_stopped_in_a_cluster),
        cmocka_unit_test(test_writes_that_reach_no_other_host_do_not_keep_a_vm_from_being_frozen),
        cmocka_unit_test(test_vm_past_its_deadline_is_frozen_when_quiet),
        cmocka_unit_test(test_guest_whose_state_is_taken_is_not_changed_any_more),
        cmocka_unit_test(test_power_button_is_not_pressed_in_the_middle_of_a_snapshot),
        cmocka_unit_test(test_power_button_is_not_pressed_before_the_guest_has_arrived),
        cmocka_unit_test(test_vm_is_not_ended_for_want_of_a_guest_that_has_arrived),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
