/* SPDX-License-Identifier: Apache-2.0 */
/* The operations that the migration engine needs of a VM (migration/guest.h). */
#include "vmm/migration/migrate_guest.h"

#include <errno.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/check.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "vmm/firmware/flash.h"
#include "vmm/host/event_loop.h"
#include "vmm/kvm/affinity.h"
#include "vmm/memory/guest_ram.h"
#include "vmm/migration/migrate_machine.h"
#include "vmm/migration/migrate_missing.h"
#include "vmm/migration/migrate_network.h"
#include "vmm/storage/disk_challenge.h"
#include "vmm/virtio/block/block_cache.h"
#include "vmm/virtio/block/virtio_block.h"
#include "vmm/vm.h"

/* Ahead of the VmDeviceState: version (u32), flags (u32), big endian. */
#define STATE_VERSION     1u
#define STATE_HEADER_SIZE 8u
#define STATE_FLAG_PAUSED 1u /* an operator's pause moves with the guest */

/* How long the word that the guest runs waits for its first entry, and how often it
 * looks. */
#define ENTRY_WAIT_NS (100 * NS_PER_MS)
#define ENTRY_LOOK_US 20u
#define NS_PER_US     UINT64_C(1000)

/* New writes wait for a handover for so long at most, and are then written through. Guests time out after 30 s or more. */
#define SETTLE_NS (10 * NS_PER_S)

static struct migrate_guest *self_of(struct migration_guest *guest)
{
    return (struct migrate_guest *)guest; /* the first member */
}

static struct vm *vm_of(struct migration_guest *guest)
{
    return self_of(guest)->vm;
}

/* Disks and UEFI variables: all, or none. */
static int storage_lock(struct vm *vm, struct error *err)
{
    int rv = virtio_block_lock(vm_devices(vm), err);
    if (rv == 0) {
        rv = flash_lock(vm, err);
        if (rv != 0) {
            struct error again = {0};
            (void)virtio_block_unlock(vm_devices(vm), &again); /* the first error counts */
        }
    }
    return rv;
}

static int storage_unlock(struct vm *vm, struct error *err)
{
    int rv = virtio_block_unlock(vm_devices(vm), err);
    if (rv == 0) {
        rv = flash_unlock(vm, err);
        if (rv != 0) {
            struct error again = {0};
            (void)virtio_block_lock(vm_devices(vm), &again);
        }
    }
    return rv;
}

/* ---- both sides -------------------------------------------------------------------- */

static unsigned region_count(struct migration_guest *guest)
{
    return guest_ram_region_count(vm_ram(vm_of(guest)));
}

static void region(struct migration_guest *guest, unsigned index,
                   struct migration_region *ret_region)
{
    const struct guest_ram_region *from = guest_ram_region(vm_ram(vm_of(guest)), index);
    *ret_region = (struct migration_region){
        .gpa = from->gpa, .size_bytes = from->size_bytes, .host = from->host};
}

static int config_save(struct migration_guest *guest, struct buffer *out)
{
    return migrate_machine_save(vm_of(guest), self_of(guest)->proof, out);
}

/* ---- source ------------------------------------------------------------------------ */

static bool loading(struct migration_guest *guest)
{
    return guest_ram_is_filling(vm_ram(vm_of(guest)));
}

static int populated(struct migration_guest *guest, unsigned index, uint64_t from, uint64_t until,
                     uint64_t *ret_start, uint64_t *ret_end)
{
    return guest_ram_populated(vm_ram(vm_of(guest)), index, from, until, ret_start, ret_end);
}

static int dirty_start(struct migration_guest *guest)
{
    int rv = vm_dirty_log_start(vm_of(guest));
    self_of(guest)->tracking = rv == 0;
    return rv;
}

static uint64_t vcpu_time_ns(struct migration_guest *guest, unsigned *ret_cpus)
{
    return affinity_vcpu_time_ns(vm_of(guest), ret_cpus);
}

static unsigned vcpu_count(struct migration_guest *guest)
{
    return vm_vcpu_count(vm_of(guest));
}

static int throttle(struct migration_guest *guest, unsigned vcpu, unsigned percent)
{
    return vm_vcpu_throttle(vm_of(guest), vcpu, percent);
}

static int rehearse(struct migration_guest *guest,
                    struct migration_rehearsal *ret_rehearsal)
{
    struct vm_rehearsal rehearsal;
    int rv = vm_rehearse(vm_of(guest), &rehearsal);
    if (rv == 0) {
        *ret_rehearsal = (struct migration_rehearsal){
            .stop_us = rehearsal.stop_ns / NS_PER_US,
            .drain_us = rehearsal.drain_ns / NS_PER_US,
            .enter_us = rehearsal.enter_ns / NS_PER_US,
            .early_us = rehearsal.early_ns / NS_PER_US,
            .save_us = rehearsal.save_ns / NS_PER_US,
            .load_us = rehearsal.load_ns / NS_PER_US,
            .state_bytes = rehearsal.state_bytes,
        };
    }
    return rv;
}

static int rehearse_load(struct migration_guest *guest, uint64_t *ret_us)
{
    uint64_t load_ns = 0;
    int rv = vm_rehearse_load(vm_of(guest), &load_ns);
    if (rv == 0) {
        *ret_us = load_ns / NS_PER_US;
    }
    return rv;
}

static void caches_bypass(struct migration_guest *guest)
{
    self_of(guest)->bypassing = true;
    block_cache_settle(vm_devices(vm_of(guest)), clock_now_ns());
}

static bool caches_settle(struct migration_guest *guest)
{
    if (!self_of(guest)->settling) {
        self_of(guest)->settling = true;
        block_cache_settle(vm_devices(vm_of(guest)), clock_now_ns() + SETTLE_NS);
    }
    return block_cache_bytes(vm_devices(vm_of(guest))) == 0;
}

static void dirty_stop(struct migration_guest *guest)
{
    if (self_of(guest)->settling || self_of(guest)->bypassing) {
        self_of(guest)->settling = self_of(guest)->bypassing = false;
        block_cache_settle(vm_devices(vm_of(guest)), 0);
    }
    /* The engine does so itself; a guest that stays slow would be a riddle. */
    for (unsigned i = 0; i < vm_vcpu_count(vm_of(guest)); i++) {
        (void)vm_vcpu_throttle(vm_of(guest), i, 0); /* then it was never throttled */
    }
    if (self_of(guest)->proof != NULL) {
        disk_challenge_unlock(self_of(guest)->proof);
    }
    if (!self_of(guest)->tracking) {
        return;
    }
    self_of(guest)->tracking = false;
    int rv = vm_dirty_log_stop(vm_of(guest));
    if (rv != 0) {
        log_warn(vm_log(vm_of(guest)),
                 "cannot stop the dirty log: the guest runs slower vm=%s err=%s",
                 vm_config(vm_of(guest))->name, err_text(rv));
    }
}

static uint64_t given_back(struct migration_guest *guest)
{
    return guest_ram_discards(vm_ram(vm_of(guest)));
}

static int dirty_fetch(struct migration_guest *guest, unsigned index, uint64_t *bitmap,
                       uint64_t first_page, uint64_t page_count)
{
    return vm_dirty_log_fetch(vm_of(guest), index, bitmap, first_page, page_count);
}

static int dirty_peek(struct migration_guest *guest, unsigned index, uint64_t *bitmap)
{
    return vm_dirty_log_peek(vm_of(guest), index, bitmap);
}

static int dirty_forget(struct migration_guest *guest, unsigned index,
                        const uint64_t *bitmap, uint64_t first_page, uint64_t page_count)
{
    return vm_dirty_log_forget(vm_of(guest), index, bitmap, first_page, page_count);
}

/* Main loop: the VM is quiet. */
static void became_quiet(struct vm *vm, void *owner)
{
    struct migrate_guest *self = owner;
    (void)eventfd_write(self->quiet_fd, 1); /* full means that it is readable */
}

static int stop_begin(struct migration_guest *guest)
{
    struct migrate_guest *self = self_of(guest);
    eventfd_t count;
    (void)eventfd_read(self->quiet_fd,
                       &count); /* of an earlier stop; mostly there is none */
    self->stop_ns = clock_now_ns();
    return vm_hold_set(self->vm, self->hold, became_quiet, self);
}

static int stop_wait(struct migration_guest *guest, uint32_t wait_ms,
                     uint64_t *ret_stopped_ns)
{
    struct migrate_guest *self = self_of(guest);
    struct pollfd quiet = {.fd = self->quiet_fd, .events = POLLIN};
    if (poll(&quiet, 1, (int)wait_ms) < 0 && errno != EINTR) {
        return -errno;
    }
    /* The hold keeps it so; that it was quiet once, before an earlier hold was cleared,
     * is not enough. */
    if ((quiet.revents & POLLIN) == 0 || !vm_quiet(self->vm)) {
        return -EAGAIN;
    }
    /* A guest that stood before, paused or crashed, does not wait for this move. */
    uint64_t exit_ns = vm_last_exit_ns(self->vm);
    *ret_stopped_ns = exit_ns > self->stop_ns ? exit_ns : self->stop_ns;
    return 0;
}

static int save(struct migration_guest *guest, struct buffer *out)
{
    struct vm *vm = vm_of(guest);
    uint32_t flags = (vm_holds(vm) & VM_HOLD_OPERATOR) != 0 ? STATE_FLAG_PAUSED : 0;
    int rv = buffer_append_u32(out, STATE_VERSION);
    rv = rv != 0 ? rv : buffer_append_u32(out, flags);
    return rv != 0 ? rv : vm_save(vm, out);
}

static int release(struct migration_guest *guest, struct error *err)
{
    return storage_unlock(vm_of(guest), err);
}

/* Called with all vCPUs out: what is seen here can't change before the go. */
static int may_hand_over(struct migration_guest *guest, struct error *err)
{
    struct vm *vm = vm_of(guest);
    unsigned holds = vm_holds(vm);
    if (vm_ended(vm) || (holds & VM_HOLD_SHUTDOWN) != 0) {
        return error_set(err, DROVER_EWRONGSTATE, "the guest exited during the migration");
    }
    if ((holds & VM_HOLD_RESET) != 0) {
        return error_set(err, DROVER_EWRONGSTATE,
                         "the guest is being reset: migrate it again");
    }
    /* The hold follows the deadline; the deadline itself is looked at too. */
    bool over = vm_config(vm)->ha && clock_now_ns() >= vm_lease_deadline_ns(vm);
    if (over || (holds & VM_HOLD_LEASE) != 0) {
        return error_set(err, DROVER_ENOLEASE,
                         "this host's lease expired: it may not hand the guest over");
    }
    return 0;
}

static void handed_over(struct migration_guest *guest)
{
    vm_handed_over_set(vm_of(guest), true);
}

static void go_on(struct migration_guest *guest)
{
    struct vm *vm = vm_of(guest);
    struct error err = {0};
    if (self_of(guest)->hold != VM_HOLD_HANDOVER) {
        vm_hold_clear(vm, self_of(guest)->hold); /* nothing was released */
        return;
    }
    if (storage_lock(vm, &err) != 0) {
        /* The go was not sent, or the cluster says that it never arrived: nobody else
         * runs this guest. */
        log_error(vm_log(vm), "continuing without disk locks vm=%s why=%s",
                  vm_config(vm)->name, err.text);
    }
    vm_handed_over_set(vm, false);
    vm_hold_clear(vm, self_of(guest)->hold);
}

/* ---- target ------------------------------------------------------------------------ */

static int config_compare(struct migration_guest *guest, const uint8_t *config,
                          size_t size, struct error *err)
{
    return migrate_machine_compare(vm_of(guest), self_of(guest)->proof, self_of(guest)->from_snapshot, config, size, err);
}

static uint32_t read_u32(const uint8_t *at)
{
    return (uint32_t)at[0] << 24 | (uint32_t)at[1] << 16 | (uint32_t)at[2] << 8 | at[3];
}

static int load(struct migration_guest *guest, const uint8_t *state, size_t size,
                struct error *err)
{
    struct vm *vm = vm_of(guest);
    if (size < STATE_HEADER_SIZE) {
        return error_set(err, DROVER_EMALFORMED, "the device state is truncated");
    }
    uint32_t version = read_u32(state);
    uint32_t flags = read_u32(state + 4);
    if (version != STATE_VERSION || (flags & ~STATE_FLAG_PAUSED) != 0) {
        return error_set(err, DROVER_EVERSION,
                         "the device state has version %u, but this program reads %u: update the older host",
                         version, STATE_VERSION);
    }
    CHECK((vm_holds(vm) & VM_HOLD_INCOMING) != 0);
    int rv = vm_load(vm, state + STATE_HEADER_SIZE, size - STATE_HEADER_SIZE, err);
    if (rv == 0 && (flags & STATE_FLAG_PAUSED) != 0) {
        rv = vm_hold_set(vm, VM_HOLD_OPERATOR, NULL, NULL);
        rv = rv != 0 ? error_set(err, rv, "cannot pause the guest: %s", err_text(rv)) : 0;
    }
    return rv;
}

static void clear(struct migration_guest *guest, unsigned index, uint64_t first_page,
                  uint64_t page_count)
{
    struct guest_ram *ram = vm_ram(vm_of(guest));
    guest_ram_zero(ram, guest_ram_region(ram, index)->gpa + first_page * GUEST_PAGE_SIZE,
                   page_count * GUEST_PAGE_SIZE);
}

static void back(struct migration_guest *guest, unsigned index, uint64_t first_page,
                 uint64_t page_count)
{
    struct guest_ram *ram = vm_ram(vm_of(guest));
    guest_ram_back(ram, guest_ram_region(ram, index)->gpa + first_page * GUEST_PAGE_SIZE,
                   page_count * GUEST_PAGE_SIZE);
}

static void hold_memory(struct migration_guest *guest, bool hold)
{
    guest_ram_hold(vm_ram(vm_of(guest)), hold);
}

static int claim(struct migration_guest *guest, struct error *err)
{
    struct vm *vm = vm_of(guest);
    if (vm_ended(vm)) {
        return error_set(err, DROVER_EWRONGSTATE, "the target was told to quit");
    }
    return storage_lock(vm, err);
}

static void go_expected(struct migration_guest *guest)
{
    vm_go_expected(vm_of(guest));
}

static void start(struct migration_guest *guest, uint64_t *ret_entered_ns)
{
    struct vm *vm = vm_of(guest);
    uint64_t start_ns = clock_now_ns();
    uint64_t now_ns = start_ns;
    uint64_t entered_ns = 0;
    atomic_store(&self_of(guest)->announces, true);
    vm_hold_clear(vm, VM_HOLD_INCOMING);
    /* A guest that is paused, or has no lease here yet, does not enter: it has arrived
     * all the same. */
    while (entered_ns == 0 && vm_holds(vm) == 0 && now_ns < start_ns + ENTRY_WAIT_NS) {
        (void)usleep(ENTRY_LOOK_US); /* a shorter sleep does no harm */
        entered_ns = vm_first_entry_ns(vm);
        now_ns = clock_now_ns();
    }
    *ret_entered_ns = entered_ns != 0 ? entered_ns : now_ns;
}

/* Main loop. */
static void arrived(void *owner)
{
    vm_arrived(owner);
}

static void announce(struct migration_guest *guest)
{
    struct vm *vm = vm_of(guest);
    migrate_network_announce(vm, guest->network);
    atomic_store(&self_of(guest)->announces, false);
    int rv = event_loop_post(vm_main_loop(vm), arrived, vm);
    if (rv != 0) {
        log_error(vm_log(vm), "cannot announce the guest's MAC addresses vm=%s err=%s",
                  vm_config(vm)->name, err_text(rv));
    }
}

static void abandon(struct migration_guest *guest)
{
    struct vm *vm = vm_of(guest);
    struct error err = {0};
    if (storage_unlock(vm, &err) != 0) {
        /* Nothing was written here, so nothing is lost; the locks end with the process.
         */
        log_warn(vm_log(vm), "the disks stay locked until this process exits vm=%s why=%s",
                 vm_config(vm)->name, err.text);
    }
}

static const struct migration_guest_ops ops = {
    .region_count = region_count,
    .region = region,
    .config_save = config_save,
    .loading = loading,
    .caches_settle = caches_settle,
    .caches_bypass = caches_bypass,
    .populated = populated,
    .given_back = given_back,
    .dirty_start = dirty_start,
    .dirty_stop = dirty_stop,
    .dirty_fetch = dirty_fetch,
    .dirty_peek = dirty_peek,
    .dirty_forget = dirty_forget,
    .vcpu_time_ns = vcpu_time_ns,
    .vcpu_count = vcpu_count,
    .throttle = throttle,
    .rehearse = rehearse,
    .rehearse_load = rehearse_load,
    .stop_begin = stop_begin,
    .stop_wait = stop_wait,
    .save = save,
    .release = release,
    .may_hand_over = may_hand_over,
    .handed_over = handed_over,
    .go_on = go_on,
    .config_compare = config_compare,
    .load = load,
    .clear = clear,
    .back = back,
    .hold_memory = hold_memory,
    .claim = claim,
    .go_expected = go_expected,
    .start = start,
    .announce = announce,
    .abandon = abandon,
    .missing_possible = migrate_missing_possible,
    .missing_begin = migrate_missing_begin,
    .missing_add = migrate_missing_add,
    .missing_wait = migrate_missing_wait,
    .missing_place = migrate_missing_place,
    .missing_lose = migrate_missing_lose,
    .missing_end = migrate_missing_end,
};

int migrate_guest_init(struct migrate_guest *guest, struct vm *vm, enum vm_hold hold)
{
    *guest = (struct migrate_guest){.guest.ops = &ops, .vm = vm, .hold = hold, .uffd = -1};
    guest->quiet_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    return guest->quiet_fd < 0 ? -errno : 0;
}

void migrate_guest_done(struct migrate_guest *guest)
{
    cleanup_fd(&guest->quiet_fd);
}
