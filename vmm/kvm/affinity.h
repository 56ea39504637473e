/* SPDX-License-Identifier: Apache-2.0 */
/* On which of the host's processors the vCPUs run (--cpu-affinity). */
#ifndef DROVER_VMM_KVM_AFFINITY_H
#define DROVER_VMM_KVM_AFFINITY_H

#include <pthread.h>
#include <stdint.h>

struct error;
struct options_cpu_set;
struct vm;

/* DROVER_EBADINPUT with one line if this process may not run on one of them. */
int affinity_judge(const struct options_cpu_set *set, struct error *err);
/* A thread that is made with `attributes` runs on these only. */
int affinity_apply(const struct options_cpu_set *set, pthread_attr_t *attributes);
/* The CPU time of all vCPUs so far, and how many processors the calling thread may use (0: unknown). */
uint64_t affinity_vcpu_time_ns(struct vm *vm, unsigned *ret_cpus);

#endif
