/* SPDX-License-Identifier: Apache-2.0 */
/* Whether the running kernel has a known bug in dm-thin or DRBD that corrupts data. */
#ifndef DROVER_NODE_AGENT_HEALTH_HEALTH_KERNEL_H
#define DROVER_NODE_AGENT_HEALTH_HEALTH_KERNEL_H

#include <stdbool.h>

#define HEALTH_KERNEL_FAULT "has a known bug that can corrupt cluster disks"

struct health_kernel {
    char name[48];    /* "Linux 6.1.170" */
    char advice[160]; /* names the first version without the bug */
};

/* Fills in `ret_kernel` if it has. A version that cannot be read has no known bug. `root` is "" outside of tests. */
bool health_kernel_is_faulty(const char *root, struct health_kernel *ret_kernel);

#endif
