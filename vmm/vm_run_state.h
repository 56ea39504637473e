/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Who may be in the guest: what main, the vCPUs, and whoever sets a hold share. The lock
 * is held shortly, and never while a device or a handler is called. For vm_*.c, and the
 * vCPUs' part in kvm/.
 */
#ifndef DROVER_VMM_VM_RUN_STATE_H
#define DROVER_VMM_VM_RUN_STATE_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "vmm/vm.h"

struct vcpu;
struct vm_vcpu_job;

#define VM_QUIET_WAITERS_MAX 8

struct vm_quiet_waiter {
    vm_quiet_handler handler;
    void *owner;
};

struct vm_run_state {
    pthread_mutex_t lock;
    pthread_cond_t go;         /* vCPUs wait for RUNNING or ending */
    pthread_cond_t early_done; /* a vCPU has saved itself: early_busy */
    pthread_cond_t job_done;   /* no part of `job` is running, or it has ended */
    struct vm_vcpu_job *job;   /* under lock: vm_vcpu_job.c; NULL: none */
    atomic_uint holds;         /* enum vm_hold; written under lock */
    atomic_bool may_run;       /* RUNNING, and no hold was set since */
    atomic_bool reset_wanted;  /* written under lock */
    bool ending_threads;       /* under lock: vCPU threads return */
    bool told_paused;          /* under lock: its vCPUs know that they stood still */
    bool early_wanted;         /* under lock: vCPUs save themselves */
    unsigned vcpus_out;        /* under lock */
    uint64_t standstill;   /* under lock: grows whenever vCPUs run on, or are made new */
    unsigned waiter_count; /* under lock */
    struct vm_quiet_waiter waiters[VM_QUIET_WAITERS_MAX];
    _Atomic(uint64_t) tell_after_ns; /* the observer is told of changes from then on */
    _Atomic(uint64_t) last_exit_ns;
    _Atomic(uint64_t) first_entry_ns;
};

/* Who may look may also lock, so this takes the const away. */
struct vm_run_state *vm_run_state(const struct vm *vm);

/* All vCPUs are out, and the first holds are set. */
void vm_run_state_init(struct vm *vm);
void vm_run_state_done(struct vm *vm);

static inline void vm_lock(struct vm *vm)
{
    int result = pthread_mutex_lock(&vm_run_state(vm)->lock);
    (void)result; /* fails only if the mutex is broken */
}

static inline void vm_unlock(struct vm *vm)
{
    int result = pthread_mutex_unlock(&vm_run_state(vm)->lock);
    (void)result;
}

/* True if this vCPU may enter the guest now. Sets VM_HOLD_LEASE if the deadline is over.
 * vCPU threads. */
bool vm_may_enter(struct vm *vm);
/* A vCPU thread parks until it may enter; false when the thread must end. */
bool vm_vcpu_park(struct vm *vm, struct vcpu *vcpu);
/* All vCPU threads return soon, wherever they are. */
void vm_vcpus_end(struct vm *vm);
/* Sets holds; who runs is not called out. Under lock. */
void vm_hold_mark(struct vm *vm, unsigned holds);

#endif
