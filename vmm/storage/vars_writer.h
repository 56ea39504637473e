/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A thread that writes UEFI variables or TPM state to a disk in a pool. Such a write can hang for as long as the pool is
 * lost, while the VM must still pause, freeze and report its state.
 */
#ifndef DROVER_VMM_STORAGE_VARS_WRITER_H
#define DROVER_VMM_STORAGE_VARS_WRITER_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "vmm/jail/seccomp.h"

struct vm;

struct vars_writer_ops {
    void (*work)(void *owner);
    /* Those of vm.h. */
    void (*thread_confine)(struct vm *vm, enum seccomp_role role);
    bool (*io_allowed)(struct vm *vm);
    void (*device_drained)(struct vm *vm);
};

/* Embedded, and zero at first. The fields are private. */
struct vars_writer {
    struct vm *vm;
    const struct vars_writer_ops *ops;
    void *owner;
    struct vars_writer *next;
    pthread_t thread;
    atomic_bool started;
    _Atomic uint64_t busy_ms; /* since when; 0: idle */
    pthread_mutex_t lock;     /* of all below, and of changes to `busy_ms` */
    pthread_cond_t changed;
    bool due, ending;
};

/* Main thread; does nothing if it has started. Without resources, there is no thread until the next call. */
void vars_writer_start(struct vars_writer *writer, struct vm *vm, const struct vars_writer_ops *ops, void *owner);
/* Has `work` called once more. False: there is no thread, so the caller must write. */
bool vars_writer_wake(struct vars_writer *writer);
bool vars_writer_is_busy(const struct vars_writer *writer);
/* The age of the VM's oldest pending write; 0: none. Any thread. */
uint64_t vars_writer_stalled_ms(const struct vm *vm);
/* For a vCPU, without the device's lock: waits until the writer is idle, or the vCPU may not enter the guest again. */
void vars_writer_wait(struct vars_writer *writer);
/* Waits for its work, and ends the thread. */
void vars_writer_done(struct vars_writer *writer);

#endif
