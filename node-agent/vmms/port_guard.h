/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps a guest's TCP from some ports of some addresses: a program in the kernel that judges what
 * comes out of the VM's tap, whoever writes it (base/ebpf.h). It stays on the tap without droverd.
 */
#ifndef DROVER_NODE_AGENT_PORT_GUARD_H
#define DROVER_NODE_AGENT_PORT_GUARD_H

#include <stdbool.h>
#include <stdint.h>

#include "base/limits.h"

/* Of a host: what its agent is found at and listens at, its API, its copies of disks, five addresses for migrations. */
#define PORT_RULES_MAX (9 * LIMIT_HOSTS)

struct port_rule {
    uint16_t first, last;
    bool any_address;
    uint8_t address[16]; /* as it is sent; IPv4 behind ::ffff: */
};

struct port_rules {
    unsigned count;
    struct port_rule rules[PORT_RULES_MAX];
};

/* For an IP address; for all of them if `address` is another text, or stands for all. One that is there is not added again. */
void port_rules_add(struct port_rules *rules, const char *address, unsigned first, unsigned last);
bool port_rules_equal(const struct port_rules *a, const struct port_rules *b);
/* A program for all taps: a descriptor, or a negative errno. */
int port_guard_load(const struct port_rules *rules);
/* Takes the place of the one before, if there is one. */
int port_guard_put(const char *tap, int program_fd);
/* Does nothing where there is none. */
void port_guard_remove(const char *tap);

#endif
