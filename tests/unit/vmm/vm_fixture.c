/* SPDX-License-Identifier: Apache-2.0 */
/* A VM without KVM. */
#include "tests/unit/vmm/vm_fixture.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "tests/unit/support/unit.h"
#include "vmm/host/event_loop.h"
#include "vmm/kvm/kvm.h"
#include "vmm/vm_phase.h"

static struct vm_fixture *fixture_of(struct vm *vm)
{
    return (struct vm_fixture *)((char *)vm->devices -
                                 offsetof(struct vm_fixture, device));
}

/* ---- what is not under test ----------------------------------------------------------
 */

bool vm_handed_over(const struct vm *vm)
{
    return atomic_load(&vm->handed_over);
}

void kvm_vcpus_kick(struct vm *vm)
{
    (void)vm; /* the vCPU below looks all the time */
}

void kvm_vcpus_deadline_set(struct vm *vm, uint64_t deadline_ns)
{
    (void)vm;
    (void)deadline_ns;
}

void on_quiet(struct vm *vm, void *owner)
{
    struct vm_fixture *f = owner;
    f->quiet_count++;
    f->quiet_was_half |= !vm_quiet(vm) || f->io_runs || vm->run.vcpus_out != 1;
}

void kvm_vcpus_was_paused(struct vm *vm)
{
    if (fixture_of(vm)->paused_between) {
        assert_int_equal(vm_hold_set(vm, VM_HOLD_OPERATOR, NULL, NULL), 0);
    }
}

bool kvm_cpu_early_begin(struct vcpu *vcpu)
{
    (void)vcpu;
    return false;
}

void kvm_cpu_early_run(struct vcpu *vcpu)
{
    (void)vcpu;
}

int vm_reset(struct vm *vm, struct error *err)
{
    struct vm_fixture *f = fixture_of(vm);
    (void)err;
    assert_false(vm_quiet(vm)); /* nobody may take a guest that is half reset */
    f->reset_count++;
    if (f->taken_in_reset) {
        assert_int_equal(vm_hold_set(vm, VM_HOLD_HANDOVER, on_quiet, f), 0);
        assert_false(vm_quiet(vm));
    }
    if (f->resets_again) {
        f->resets_again = false;
        vm_request_reset(vm);
    }
    return 0;
}

static void io_stop(struct device *device)
{
    ((struct vm_fixture *)((char *)device - offsetof(struct vm_fixture, device)))
        ->io_runs = false;
}

static void io_start(struct device *device)
{
    ((struct vm_fixture *)((char *)device - offsetof(struct vm_fixture, device)))
        ->io_runs = true;
}

static bool io_drained(struct device *device)
{
    return !((struct vm_fixture *)((char *)device - offsetof(struct vm_fixture, device)))
                ->held_up;
}

static const struct device_ops device_ops = {
    .name = "test", .io_stop = io_stop, .io_start = io_start, .io_drained = io_drained};

static void *vcpu_run(void *argument)
{
    struct vcpu *vcpu = argument;
    struct vm_fixture *f = fixture_of(vcpu->vm);
    while (vm_vcpu_park(vcpu->vm, vcpu)) {
        while (vm_may_enter(vcpu->vm)) {
            atomic_fetch_add(&f->entries, 1);
            do {
                (void)usleep(50);
            } while (atomic_load(&f->in_guest));
        }
    }
    return NULL;
}

/* ---- the fixture ---------------------------------------------------------------------
 */

struct vm_fixture *vm_fixture_make(const struct vm_config *config)
{
    struct vm_fixture *f = calloc(1, sizeof(*f));
    assert_non_null(f);
    struct vm *vm = calloc(1, sizeof(*vm) + sizeof(struct vcpu));
    assert_non_null(vm);
    log_init(&f->log, "test", LOG_LEVEL_ERROR);
    vm->config = *config;
    vm->config.name = "test";
    vm->log = &f->log;
    vm->phase.wake_fd = vm->echo.fd = -1;
    vm->vcpu_count = 1;
    vm->vcpus[0] = (struct vcpu){.vm = vm, .out = true, .fd = -1};
    f->device.ops = &device_ops;
    vm->devices = &f->device;
    f->vm = vm;
    assert_int_equal(event_loop_create(&vm->main_loop), 0);
    vm_run_state_init(vm);
    assert_int_equal(vm_phase_init(vm), 0);
    assert_int_equal(pthread_create(&vm->vcpus[0].thread, NULL, vcpu_run, &vm->vcpus[0]),
                     0);
    return f;
}

void vm_fixture_free(struct vm_fixture *f)
{
    struct vm *vm = f->vm;
    vm_vcpus_end(vm);
    assert_int_equal(pthread_join(vm->vcpus[0].thread, NULL), 0);
    vm_phase_done(vm);
    vm_run_state_done(vm);
    event_loop_free(vm->main_loop);
    free(vm);
    free(f);
}

static void tick(void *owner)
{
    struct vm_fixture *f = owner;
    bool done = f->until != NULL && f->until(f);
    if (done || (f->ticks == 0 && clock_now_ms() >= f->end_ms)) {
        event_loop_stop(f->vm->main_loop);
        return;
    }
    f->ticks -= f->ticks > 0;
    assert_int_equal(event_loop_timer_set(f->tick, clock_now_ns() + NS_PER_MS), 0);
}

static void main_run(struct vm_fixture *f, bool (*until)(struct vm_fixture *f),
                     uint32_t ms, unsigned ticks)
{
    f->until = until;
    f->ticks = ticks;
    f->end_ms = clock_now_ms() + ms;
    assert_int_equal(event_loop_timer_create(f->vm->main_loop, tick, f, &f->tick), 0);
    assert_int_equal(event_loop_timer_set(f->tick, 1), 0);
    assert_int_equal(event_loop_run(f->vm->main_loop), 0);
    event_loop_remove(f->tick);
}

/* Main runs until so. */
void assert_comes(struct vm_fixture *f, bool (*until)(struct vm_fixture *f))
{
    main_run(f, until, TIMEOUT_MS, 0);
    assert_true(until(f));
}

/* Main runs for a while, all that it might do is done then. */
void main_settles(struct vm_fixture *f)
{
    main_run(f, NULL, 20, 20);
}

bool runs(struct vm_fixture *f)
{
    return vm_phase_get(f->vm) == VM_PHASE_RUNNING && atomic_load(&f->entries) > 0 &&
           f->io_runs;
}

bool stands(struct vm_fixture *f)
{
    return vm_quiet(f->vm);
}

bool was_reset(struct vm_fixture *f)
{
    return f->reset_count > 0;
}

bool has_entered(struct vm_fixture *f)
{
    return atomic_load(&f->entries) > 0;
}

bool vcpu_is_out(struct vm_fixture *f)
{
    vm_lock(f->vm);
    bool out = f->vm->run.vcpus_out == 1;
    vm_unlock(f->vm);
    return out;
}

/* Main stands meanwhile. */
void wait_for(struct vm_fixture *f, bool (*until)(struct vm_fixture *f))
{
    uint64_t end_ms = clock_now_ms() + TIMEOUT_MS;
    while (!until(f) && clock_now_ms() < end_ms) {
        (void)usleep(500);
    }
    assert_true(until(f));
}

void assert_never_entered(struct vm_fixture *f)
{
    main_settles(f);
    assert_int_equal(atomic_load(&f->entries), 0);
    assert_false(vm_io_allowed(f->vm));
}

/* No entry from here on, whatever main does. */
void assert_enters_no_more(struct vm_fixture *f)
{
    unsigned before = atomic_load(&f->entries);
    main_settles(f);
    assert_int_equal(atomic_load(&f->entries), before);
    assert_false(vm_io_allowed(f->vm));
}

struct vm_fixture *vm_fixture_started(const struct vm_config *config)
{
    struct vm_fixture *f = vm_fixture_make(config);
    vm_hold_clear(f->vm, VM_HOLD_START);
    return f;
}

struct vm_fixture *vm_fixture_running(void)
{
    struct vm_fixture *f = vm_fixture_started(&(struct vm_config){0});
    assert_comes(f, runs);
    return f;
}
