/* SPDX-License-Identifier: Apache-2.0 */
/* Whether and why a VM has ended: the first reason stays. */
#ifndef DROVER_VMM_VM_END_H
#define DROVER_VMM_VM_END_H

#include <stdbool.h>
#include <stdint.h>

struct vm;

#define VM_REASON_SIZE 256

struct vm_end_state {
    bool ended; /* under vm_lock(), as the next three */
    bool failed;
    bool guest_powered_off;
    char reason[VM_REASON_SIZE];
    bool quit_wanted; /* main */
    uint64_t quit_ms;
};

struct vm_end_state *vm_end_state(const struct vm *vm);

#endif
