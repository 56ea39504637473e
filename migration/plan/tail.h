/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides how much of a round's end the control stream sends alone. Pure.
 *
 * Streams that find no free CPU preempt the guest's vCPUs for whole time slices. Next to the handover, those stalls add
 * to the pause. Giving way throughout would make the migration much slower, so only the tail of a round does.
 */
#ifndef DROVER_MIGRATION_TAIL_H
#define DROVER_MIGRATION_TAIL_H

#include <stdbool.h>
#include <stdint.h>

#define TAIL_BYTES (UINT64_C(128) << 20) /* one stream encrypts it in about 0.1 s */

struct tail_facts {
    unsigned cpus; /* that the VMM may use; 0: unknown */
    unsigned streams;
    uint64_t vcpu_ns; /* CPU time of all vCPUs during `elapsed_ns` */
    uint64_t elapsed_ns;
    bool needs_speed; /* to meet the downtime limit or the deadline */
};

/* TAIL_BYTES, or 0 if all streams send until the end. */
uint64_t tail_bytes(const struct tail_facts *facts);

#endif
