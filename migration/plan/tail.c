/* SPDX-License-Identifier: Apache-2.0 */
/* Decides how much of a round's end the control stream sends alone. */
#include "migration/plan/tail.h"

/* Below this part of a CPU, a vCPU mostly sleeps, and the scheduler prefers it when it wakes. */
#define BUSY_PARTS 4u

uint64_t tail_bytes(const struct tail_facts *facts)
{
    if (facts->cpus == 0 || facts->streams < 2 || facts->needs_speed) {
        return 0;
    }
    uint64_t spare_cpus = facts->cpus > facts->streams ? facts->cpus - facts->streams : 0;
    return facts->vcpu_ns > spare_cpus * facts->elapsed_ns + facts->elapsed_ns / BUSY_PARTS ? TAIL_BYTES : 0;
}
