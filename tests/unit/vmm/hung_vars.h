/* SPDX-License-Identifier: Apache-2.0 */
/* A file of UEFI variables that acts as a disk in a pool, and whose flushes can hang. Replaces fdatasync(). */
#ifndef DROVER_TESTS_UNIT_VMM_HUNG_VARS_H
#define DROVER_TESTS_UNIT_VMM_HUNG_VARS_H

#include <stdatomic.h>
#include <stdint.h>

struct vars_store;
struct vm;

extern atomic_bool hung_vars_lost;    /* set by the test */
extern atomic_bool hung_vars_waiting; /* a flush hangs */

/* Takes `chain_fd`; 0: the pool is not on NFS. */
void hung_vars_adopt(struct vars_store *store, const char *path, int chain_fd);
/* Ends the lease, and asserts that a vCPU which writes 0 to `gpa` waits exactly until then. */
void hung_vars_expire(struct vm *vm, uint64_t gpa);

#endif
