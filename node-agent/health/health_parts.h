/* SPDX-License-Identifier: Apache-2.0 */
/* What the kernel and rasdaemon know of this host's arrays, memory, cards, clock and file systems. Only in a process that may wait. */
#ifndef DROVER_NODE_AGENT_HEALTH_PARTS_H
#define DROVER_NODE_AGENT_HEALTH_PARTS_H

#include <jansson.h>
#include <stdbool.h>

struct health_parts {
    const char *root; /* "" outside of tests: where /sys, /dev and /var are */
    const char *state_dir;
    bool witness;  /* any speed is enough for it */
    bool storage;  /* it may store cluster disks */
    bool thorough; /* also what takes another program */
};

/* Facts as health_judge.h has them, but for disks. */
json_t *health_parts_look(const struct health_parts *parts);

/* Whether something, such as NTP, keeps the clock right. */
bool health_parts_clock_is_set(void);

#endif
