/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A cluster state with a real controller as its leader, on a virtual clock. Its hosts renew their leases, start their
 * VMs and finish each migration in one lease; a test reports their health and their uplinks. For tests.
 */
#ifndef DROVER_TESTS_UNIT_SUPPORT_FAILING_WORLD_H
#define DROVER_TESTS_UNIT_SUPPORT_FAILING_WORLD_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buffer.h"
#include "fencing/timing.h"
#include "tests/unit/support/cluster_world.h"

#define FAILING_WORLD_VMS       160u
#define FAILING_WORLD_PROPOSALS 64u

struct failing_world {
    struct world world;
    struct controller *controller;
    struct timing timing;
    unsigned host_count, vm_count;
    uint64_t now_ms, sequence, round;
    struct buffer proposals[FAILING_WORLD_PROPOSALS];
    uint64_t proposal_ids[FAILING_WORLD_PROPOSALS];
    unsigned proposal_count;
    uint64_t arrives_ms[FAILING_WORLD_VMS + 1]; /* by VM id; 0: it does not migrate */
    unsigned migrations;
    uint64_t silent_id; /* a host that renews no lease; 0: none */
    bool migrations_fail;
    /* Called when a migration has begun; may be NULL. */
    void (*begun)(void *owner, const Drover__VmRecord *vm);
    void *owner;
};

/* Hosts 1 to `host_count` with 1 GiB each. */
void failing_world_init(struct failing_world *f, unsigned host_count, uint32_t lease_ms);
void failing_world_done(struct failing_world *f);
/* As the next one, with the cluster disk of that name. */
uint64_t failing_world_vm_on(struct failing_world *f, uint64_t host_id, const char *disk_name);
/* A VM of 128 MiB with one NIC that runs on the host, or, with 0, where the leader starts it. Returns its id. */
uint64_t failing_world_vm(struct failing_world *f, uint64_t host_id);
void failing_world_pass(struct failing_world *f, uint64_t ms);
/* The VMs that the host owns. */
unsigned failing_world_count(const struct failing_world *f, uint64_t host_id);

/* These return how the command was judged. The host has this one fault, or none. */
int failing_world_fault(struct failing_world *f, uint64_t host_id, Drover__HostFault fault, bool severe);
/* Of the host's default bridge. */
int failing_world_uplink(struct failing_world *f, uint64_t host_id, Drover__UplinkState state);
int failing_world_regrade(struct failing_world *f, uint64_t host_id, Drover__RegradeAction action);
int failing_world_set(struct failing_world *f, Drover__ClusterSetting setting, uint64_t value);

#endif
