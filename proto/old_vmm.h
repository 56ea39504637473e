/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Large guests that a drover-vmm of release 1c5d3d25 or earlier runs must not be live-migrated. In the pause, each of
 * its vCPU threads but the first five takes a malloc arena. The tenth arena of a process makes glibc count the CPUs,
 * and that release's seccomp filter kills the VMM for the call. A migration in a cluster uses four arenas before the
 * pause, so eight vCPUs leave a margin of two.
 */
#ifndef DROVER_PROTO_OLD_VMM_H
#define DROVER_PROTO_OLD_VMM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/control.pb-c.h"

#define OLD_VMM_VCPUS_PREPARED 5u
#define OLD_VMM_VCPUS_MAX      8u /* also in the text below */
#define OLD_VMM_MACHINE_MAX    3u /* the newest machine version of those releases */

#define OLD_VMM_REFUSAL                                                                                                \
    "the VM runs an older drover-vmm, which crashes when it migrates more than 8 vCPUs: restart the VM once its host " \
    "is updated ('drover vm reboot')"

/* `status` may be NULL: the VMM has not reported yet. */
static inline bool old_vmm_needs_restart(const Drover__VmStatus *status)
{
    return status != NULL && status->cpus > OLD_VMM_VCPUS_MAX && !status->migrates_any_vcpus;
}

/* For ControlMigrate; 0 is the default. Each further stream takes an arena, so one stream widens the margin. */
static inline uint32_t old_vmm_streams(const Drover__VmStatus *status)
{
    return status->cpus > OLD_VMM_VCPUS_PREPARED && !status->migrates_any_vcpus ? 1 : 0;
}

#endif
