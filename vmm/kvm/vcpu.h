/* SPDX-License-Identifier: Apache-2.0 */
/* One vCPU. Its own thread's, but for what is atomic or covered by vm_lock(). */
#ifndef DROVER_VMM_KVM_VCPU_H
#define DROVER_VMM_KVM_VCPU_H

#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <time.h>

struct cpu_scratch;
struct kvm_run;
struct vm;

#define VCPU_THROTTLE_SIGNAL (SIGRTMIN + 1)

/* kvm_throttle.c */
struct vcpu_throttle {
    timer_t timer; /* its signal ends a run */
    bool has_timer;
    atomic_uint percent; /* of its time that it is kept out; 100: until further notice */
    atomic_bool stands;
    unsigned known_percent; /* what the times below are for */
    uint64_t run_until_ns, stand_until_ns;
};

struct vcpu {
    struct vm *vm;
    unsigned index;
    unsigned apic_id; /* also its ID in KVM */
    int fd;
    struct kvm_run *run;
    bool thread_started;
    pthread_t thread;
    clockid_t cpu_clock; /* of that thread; 0: none */
    timer_t deadline_timer; /* its signal puts this vCPU out of the guest */
    bool has_deadline_timer;
    struct vcpu_throttle throttle;
    bool out;                    /* under lock: parked, or not started yet */
    struct cpu_scratch *scratch; /* kvm_cpu_state.c; NULL before a move */
    bool early_busy;             /* under lock: its own thread saves it */
    uint64_t early_tried;        /* under lock: in that standstill */
    uint64_t early_ns; /* what its own part of a save took, when it did not save itself */
    uint64_t early_of; /* under lock: of that one it was saved; 0: of none */
};

struct vcpu *vm_vcpu(struct vm *vm, unsigned index);

#endif
