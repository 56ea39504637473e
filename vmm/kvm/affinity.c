/* SPDX-License-Identifier: Apache-2.0 */
/* Pinning of threads. */
#include "vmm/kvm/affinity.h"

#include <errno.h>
#include <sched.h>

#include "base/clock.h"
#include "base/err.h"
#include "vmm/kvm/vcpu.h"
#include "vmm/options/options_cpu.h"
#include "vmm/vm.h"

_Static_assert(OPTIONS_HOST_CPUS_MAX <= CPU_SETSIZE, "a set fits");

int affinity_judge(const struct options_cpu_set *set, struct error *err)
{
    cpu_set_t allowed;
    CPU_ZERO(&allowed);
    if (sched_getaffinity(0, sizeof(allowed), &allowed) < 0) {
        return error_set(err, -errno, "cannot determine this host's processors: %s",
                         err_text(-errno));
    }
    for (unsigned cpu = 0; cpu < OPTIONS_HOST_CPUS_MAX; cpu++) {
        if (options_cpu_set_has(set, cpu) && !CPU_ISSET(cpu, &allowed)) {
            return error_set(err, DROVER_EBADINPUT,
                             "--cpu-affinity: processor %u does not exist or is not available to this process; "
                             "see `nproc` and `taskset -p $$`",
                             cpu);
        }
    }
    return 0;
}

int affinity_apply(const struct options_cpu_set *set, pthread_attr_t *attributes)
{
    cpu_set_t wanted;
    CPU_ZERO(&wanted);
    for (unsigned cpu = 0; cpu < OPTIONS_HOST_CPUS_MAX; cpu++) {
        if (options_cpu_set_has(set, cpu)) {
            CPU_SET(cpu, &wanted);
        }
    }
    return -pthread_attr_setaffinity_np(attributes, sizeof(wanted), &wanted);
}

uint64_t affinity_vcpu_time_ns(struct vm *vm, unsigned *ret_cpus)
{
    cpu_set_t allowed;
    *ret_cpus = sched_getaffinity(0, sizeof(allowed), &allowed) == 0 ? (unsigned)CPU_COUNT(&allowed) : 0;
    uint64_t sum_ns = 0;
    for (unsigned i = 0; i < vm_vcpu_count(vm); i++) {
        const struct vcpu *vcpu = vm_vcpu(vm, i);
        struct timespec used;
        if (vcpu->cpu_clock == 0 || clock_gettime(vcpu->cpu_clock, &used) != 0) {
            *ret_cpus = 0;
            return 0;
        }
        sum_ns += (uint64_t)used.tv_sec * NS_PER_S + (uint64_t)used.tv_nsec;
    }
    return sum_ns;
}
