/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The way between running and quiet: main alone moves the phase, but for a guest that has
 * arrived. Main looks whenever somebody has set or cleared a hold, or has become idle.
 */
#include "vmm/vm_phase.h"

#include <errno.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/state_table.h"
#include "vmm/device.h"
#include "vmm/host/event_loop.h"
#include "vmm/kvm/kvm.h"
#include "vmm/vm.h"
#include "vmm/vm_echo.h"
#include "vmm/vm_lease.h"
#include "vmm/vm_run_state.h"

#define DRAIN_POLL_NS  NS_PER_MS
#define FROZEN_POLL_NS (50 * NS_PER_MS) /* a write cache waits for the lease, perhaps for hours */
#define SYNC_STEPS_MAX 16

static const struct state_row phase_rows[] = {
    [VM_PHASE_STOPPED] = {"stopped", STATE_BIT(VM_PHASE_RUNNING)},
    [VM_PHASE_RUNNING] = {"running", STATE_BIT(VM_PHASE_STOPPING)},
    [VM_PHASE_STOPPING] = {"stopping", STATE_BIT(VM_PHASE_STOPPED) | STATE_BIT(VM_PHASE_RUNNING)},
};
static const struct state_table phase_table = {"vm phase", phase_rows, 3};

void vm_wake(struct vm *vm)
{
    struct vm_phase_state *state = vm_phase_state(vm);
    uint64_t one = 1;
    /* Fails only when the counter is full, and then main is awake anyway. */
    ssize_t written = write(state->wake_fd, &one, sizeof(one));
    (void)written;
}

enum vm_phase vm_phase_get(const struct vm *vm)
{
    struct vm_phase_state *state = vm_phase_state(vm);
    return (enum vm_phase)atomic_load(&state->phase);
}

/* Under lock. */
static void phase_move(struct vm *vm, enum vm_phase to)
{
    struct vm_phase_state *state = vm_phase_state(vm);
    unsigned phase = atomic_load(&state->phase);
    state_table_move(&phase_table, &phase, to);
    atomic_store(&state->phase, phase);
}

static bool devices_drained(struct vm *vm)
{
    for (struct device *device = vm_devices(vm); device != NULL; device = device->next) {
        if (device->ops->io_drained != NULL && !device->ops->io_drained(device)) {
            return false;
        }
    }
    return true;
}

static bool vcpus_out(struct vm *vm)
{
    vm_lock(vm);
    bool out = vm_run_state(vm)->vcpus_out == vm_vcpu_count(vm);
    vm_unlock(vm);
    return out;
}

bool vm_harmless(struct vm *vm)
{
    if (vm_phase_get(vm) != VM_PHASE_STOPPING || !vcpus_out(vm)) {
        return vm_quiet(vm);
    }
    for (struct device *device = vm_devices(vm); device != NULL; device = device->next) {
        if (device->ops->io_drained != NULL && !device->ops->io_drained(device) &&
            (device->ops->io_apart == NULL || !device->ops->io_apart(device))) {
            return false;
        }
    }
    return true;
}

static bool only_caches_left(struct vm *vm)
{
    bool any = false;
    for (struct device *device = vm_devices(vm); device != NULL; device = device->next) {
        if (device->ops->io_cached != NULL && device->ops->io_cached(device)) {
            any = true;
        } else if (device->ops->io_drained != NULL && !device->ops->io_drained(device)) {
            return false;
        }
    }
    return any;
}

static void begin_stopping(struct vm *vm)
{
    struct vm_run_state *run = vm_run_state(vm);
    vm_lock(vm);
    phase_move(vm, VM_PHASE_STOPPING);
    atomic_store(&run->first_entry_ns, 0);
    vm_unlock(vm);
    vm_phase_state(vm)->harmless_told = false;
    kvm_vcpus_kick(vm);
    for (struct device *device = vm_devices(vm); device != NULL; device = device->next) {
        if (device->ops->io_stop != NULL) {
            device->ops->io_stop(device);
        }
    }
}

/* True if it is stopped now. */
static bool end_stopping(struct vm *vm)
{
    struct vm_phase_state *state = vm_phase_state(vm);
    if (!vcpus_out(vm) || !devices_drained(vm)) {
        if (!state->harmless_told && vm_harmless(vm)) {
            state->harmless_told = true;
            vm_state_changed(vm);
        }
        bool frozen = state->harmless_told && (vm_lease_over(vm) || (vm_holds(vm) & VM_HOLD_ROOM) != 0);
        (void)event_loop_timer_set(state->poll_timer, clock_now_ns() + (frozen ? FROZEN_POLL_NS : DRAIN_POLL_NS));
        return false;
    }
    vm_lock(vm);
    phase_move(vm, VM_PHASE_STOPPED);
    vm_unlock(vm);
    vm_state_changed(vm);
    return true;
}

static void waiters_run(struct vm *vm)
{
    struct vm_run_state *run = vm_run_state(vm);
    struct vm_phase_state *state = vm_phase_state(vm);
    struct vm_quiet_waiter waiters[VM_QUIET_WAITERS_MAX];
    unsigned count = 0;
    vm_lock(vm);
    if (vm_phase_get(vm) ==
        VM_PHASE_STOPPED) { /* a guest that has arrived may run by now */
        count = run->waiter_count;
        memcpy(waiters, run->waiters, count * sizeof(waiters[0]));
        run->waiter_count = 0;
        atomic_store(&state->quiet_told, atomic_load(&state->quiet_told) || count > 0);
    }
    vm_unlock(vm);
    for (unsigned i = 0; i < count; i++) {
        waiters[i].handler(vm, waiters[i].owner);
    }
}

static void reset_run(struct vm *vm)
{
    struct vm_run_state *run = vm_run_state(vm);
    struct vm_phase_state *state = vm_phase_state(vm);
    struct error err = {0};
    if (vm_reset(vm, &err) < 0) {
        vm_end(vm, true, err.text);
    }
    vm_lock(vm);
    atomic_store(&state->resetting, false);
    if (!atomic_load(&run->reset_wanted)) { /* not once more, meanwhile */
        atomic_fetch_and(&run->holds, ~(unsigned)VM_HOLD_RESET);
    }
    vm_unlock(vm);
    vm_state_changed(vm);
}

unsigned vm_takers(const struct vm *vm)
{
    struct vm_run_state *run = vm_run_state(vm);
    struct vm_phase_state *state = vm_phase_state(vm);
    unsigned takers = VM_HOLD_HANDOVER | VM_HOLD_SNAPSHOT;
    return atomic_load(&state->quiet_told) ? atomic_load(&run->holds) & takers : 0;
}

/*
 * Whether a reset must not begin: main would touch memory that may never come; or a move
 * or a snapshot takes the guest.
 */
static bool reset_waits(const struct vm *vm)
{
    struct vm_phase_state *state = vm_phase_state(vm);
    return atomic_load(&state->memory_missing) || vm_takers(vm) != 0;
}

/* Main looked at the phase without the lock: a guest that has arrived may run since, and
 * may have asked for this already. */
static bool reset_take(struct vm *vm)
{
    struct vm_run_state *run = vm_run_state(vm);
    struct vm_phase_state *state = vm_phase_state(vm);
    vm_lock(vm);
    bool due = vm_phase_get(vm) == VM_PHASE_STOPPED && !reset_waits(vm) &&
               atomic_exchange(&run->reset_wanted, false);
    atomic_store(&state->resetting, due);
    vm_unlock(vm);
    return due;
}

/* Under lock, with no hold in force. */
void vm_phase_run(struct vm *vm)
{
    struct vm_run_state *run = vm_run_state(vm);
    struct vm_phase_state *state = vm_phase_state(vm);
    phase_move(vm, VM_PHASE_RUNNING);
    run->standstill++;
    state->start_due = true;
    atomic_store(&state->quiet_told, false);
    atomic_store(&run->may_run, true);
}

/* Main: the guest runs already, its devices follow. */
static void start_devices(struct vm *vm)
{
    struct vm_phase_state *state = vm_phase_state(vm);
    vm_lock(vm);
    bool due = state->start_due;
    state->start_due = false;
    vm_unlock(vm);
    for (struct device *device = vm_devices(vm); due && device != NULL;
         device = device->next) {
        if (device->ops->io_start != NULL) {
            device->ops->io_start(device);
        }
    }
}

/* Under lock. */
static bool may_run_from(struct vm *vm, enum vm_phase from)
{
    struct vm_run_state *run = vm_run_state(vm);
    return vm_phase_get(vm) == from && atomic_load(&run->holds) == 0 && (from == VM_PHASE_STOPPED || run->waiter_count == 0);
}

/* True if it runs now. */
static bool try_running(struct vm *vm, enum vm_phase from)
{
    struct vm_run_state *run = vm_run_state(vm);
    vm_lock(vm);
    bool may = may_run_from(vm, from);
    vm_unlock(vm);
    if (!may) {
        return false; /* or it runs already: vm_hold_clear() */
    }
    kvm_vcpus_was_paused(vm);
    vm_lock(vm);
    bool go = may_run_from(vm, from);
    if (go) {
        vm_phase_run(vm);
    }
    vm_unlock(vm);
    if (!go) {
        return false;
    }
    /* Unlocked: who is woken needs the lock at once. */
    CHECK(pthread_cond_broadcast(&run->go) == 0);
    start_devices(vm);
    vm_state_changed(vm);
    return true;
}

static void first_entry_tell(struct vm *vm)
{
    struct vm_run_state *run = vm_run_state(vm);
    struct vm_phase_state *state = vm_phase_state(vm);
    if (atomic_load(&run->first_entry_ns) != 0 &&
        state->first_entry_waiter.handler != NULL) {
        struct vm_quiet_waiter waiter = state->first_entry_waiter;
        state->first_entry_waiter = (struct vm_quiet_waiter){0};
        waiter.handler(vm, waiter.owner);
    }
}

static bool sync_step(struct vm *vm)
{
    struct vm_run_state *run = vm_run_state(vm);
    switch (vm_phase_get(vm)) {
    case VM_PHASE_RUNNING:
        start_devices(vm); /* before they are stopped */
        if (atomic_load(&run->may_run)) {
            return false;
        }
        begin_stopping(vm);
        return true;
    case VM_PHASE_STOPPING:
        /* A write cache may take long or fail, so a stop that nobody wants any more does not wait for it. */
        return end_stopping(vm) ||
               (vm_holds(vm) == 0 && vcpus_out(vm) && only_caches_left(vm) && try_running(vm, VM_PHASE_STOPPING));
    case VM_PHASE_STOPPED:
        if (reset_take(vm)) {
            reset_run(vm); /* first: who waits for quiet must not meet half a reset */
        }
        waiters_run(vm);
        return try_running(vm, VM_PHASE_STOPPED);
    }
    return false;
}

/* A change is told once nothing is in a hurry any more. */
static bool tell_later(struct vm *vm)
{
    struct vm_run_state *run = vm_run_state(vm);
    struct vm_phase_state *state = vm_phase_state(vm);
    uint64_t after_ns = atomic_load(&run->tell_after_ns);
    if (after_ns == 0 || clock_now_ns() >= after_ns) {
        return false;
    }
    /* While it is stopping the timer brings main back soon anyway. */
    return vm_phase_get(vm) == VM_PHASE_STOPPING ||
           event_loop_timer_set(state->poll_timer, after_ns) == 0;
}

static void sync_all(void *owner)
{
    struct vm *vm = owner;
    struct vm_phase_state *state = vm_phase_state(vm);
    vm_lease_sync(vm);
    first_entry_tell(vm);
    unsigned steps = 0;
    while (sync_step(vm)) {
        if (++steps == SYNC_STEPS_MAX) {
            vm_wake(vm); /* others on this loop get their turn */
            break;
        }
    }
    if (atomic_load(&state->state_changed) && !tell_later(vm) &&
        atomic_exchange(&state->state_changed, false) &&
        state->observer.handler != NULL) {
        state->observer.handler(vm, state->observer.owner);
    }
}

static void woken(void *owner, uint32_t epoll_events)
{
    struct vm *vm = owner;
    struct vm_phase_state *state = vm_phase_state(vm);
    uint64_t count = 0;
    ssize_t got = read(state->wake_fd, &count, sizeof(count));
    (void)got; /* EAGAIN is fine: looking once too often does no harm */
    vm_echo_answer(vm);
    sync_all(vm);
}

int vm_phase_init(struct vm *vm)
{
    struct vm_phase_state *state = vm_phase_state(vm);
    struct event_loop *loop = vm_main_loop(vm);
    state->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    int result = state->wake_fd < 0 ? -errno : vm_echo_init(vm);
    if (result == 0) {
        result =
            event_loop_add(loop, state->wake_fd, EPOLLIN, woken, vm, &state->wake_source);
    }
    if (result == 0) {
        result = event_loop_timer_create(loop, sync_all, vm, &state->poll_timer);
    }
    return result < 0 ? result : vm_lease_init(vm, sync_all);
}

void vm_phase_done(struct vm *vm)
{
    struct vm_phase_state *state = vm_phase_state(vm);
    event_loop_remove(state->wake_source);
    event_loop_remove(state->poll_timer);
    vm_lease_done(vm);
    cleanup_fd(&state->wake_fd);
    vm_echo_done(vm);
}

void vm_observe(struct vm *vm, vm_quiet_handler changed, void *owner)
{
    vm_phase_state(vm)->observer =
        (struct vm_quiet_waiter){.handler = changed, .owner = owner};
}

bool vm_quiet(const struct vm *vm)
{
    struct vm_run_state *run = vm_run_state(vm);
    struct vm_phase_state *state = vm_phase_state(vm);
    /* A reset that waits has not begun. */
    return vm_phase_get(vm) == VM_PHASE_STOPPED &&
           ((atomic_load(&run->holds) & VM_HOLD_RESET) == 0 ||
            (!atomic_load(&state->resetting) && reset_waits(vm)));
}

void vm_memory_missing_set(struct vm *vm, bool missing)
{
    struct vm_phase_state *state = vm_phase_state(vm);
    vm_lock(vm);
    atomic_store(&state->memory_missing, missing);
    if (!missing && vm_phase_get(vm) == VM_PHASE_RUNNING) {
        state->start_due = true; /* devices look again: they may do what they put off */
    }
    vm_unlock(vm);
    vm_wake(vm);
}

bool vm_memory_missing(const struct vm *vm)
{
    struct vm_phase_state *state = vm_phase_state(vm);
    return atomic_load(&state->memory_missing);
}

uint64_t vm_last_exit_ns(const struct vm *vm)
{
    struct vm_run_state *run = vm_run_state(vm);
    return atomic_load(&run->last_exit_ns);
}

uint64_t vm_first_entry_ns(const struct vm *vm)
{
    struct vm_run_state *run = vm_run_state(vm);
    return atomic_load(&run->first_entry_ns);
}

void vm_on_first_entry(struct vm *vm, vm_quiet_handler entered, void *owner)
{
    struct vm_phase_state *state = vm_phase_state(vm);
    state->first_entry_waiter =
        (struct vm_quiet_waiter){.handler = entered, .owner = owner};
    vm_wake(vm);
}

void vm_device_drained(struct vm *vm)
{
    if (vm_phase_get(vm) == VM_PHASE_STOPPING) {
        vm_wake(vm);
    }
}

void vm_state_changed(struct vm *vm)
{
    struct vm_phase_state *state = vm_phase_state(vm);
    atomic_store(&state->state_changed, true);
    vm_wake(vm);
}
