/* SPDX-License-Identifier: Apache-2.0 */
/*
 * How much VM memory a cluster can protect against the loss of any one host. VMs of random sizes are created and started
 * by the real commands and the real planner, until failover_forecast() finds the first VM that could not fail over. Prints
 * one JSON object with the mean over the seeds, in GiB.
 *
 * usage: pairs HOSTS SEEDS
 */
#include <stdio.h>
#include <stdlib.h>

#include "base/check.h"
#include "consensus/placement/failover.h"
#include "consensus/placement/placement.h"
#include "consensus/placement/placement_plan.h"
#include "tests/unit/support/disk_world.h"

#define POOL_BYTES (8192 * GIB)

enum layout {
    LAYOUT_FREE,   /* no replicas: each VM can run on any host */
    LAYOUT_SPREAD, /* the pairs of cluster level 3 */
    LAYOUT_SPACE,  /* the pairs of level 2, by free space alone */
};

/* A host of the test world has 1 GiB, which stands for 256 GiB. */
#define SCALE 256u
static const unsigned memory_gib[] = {2, 4, 4, 8, 8, 8, 16, 16, 32};
static const unsigned disk_gib[] = {40, 40, 80, 80, 160, 500};

static bool any_host(const void *owner, uint64_t host_id)
{
    (void)owner;
    return host_id != 0;
}

static const struct placement_view view = {.usable = any_host};

static uint64_t create_vm(struct world *world, uint64_t memory_bytes, uint64_t disk_bytes)
{
    char name[24], kernel[] = "/k", uid[17], secret[] = "0123456789abcdef0123456789abcdef";
    Drover__DiskCreate new_disk = DROVER__DISK_CREATE__INIT, *new_disks = &new_disk;
    Drover__DiskSpec disk = DROVER__DISK_SPEC__INIT, *disks = &disk;
    Drover__VmSpec spec = DROVER__VM_SPEC__INIT;
    Drover__VmCreate order = DROVER__VM_CREATE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    (void)snprintf(name, sizeof(name), "vm%zu", cluster_state_view(world->state)->n_vms);
    (void)snprintf(uid, sizeof(uid), "%016llx", (unsigned long long)world->index);
    new_disk.uid = uid;
    new_disk.secret = secret;
    new_disk.size_bytes = disk_bytes;
    new_disk.vm_disk = 1;
    order.new_disks = &new_disks;
    spec.disks = &disks;
    order.n_new_disks = spec.n_disks = disk_bytes != 0;
    spec.name = name;
    spec.kernel = kernel;
    spec.cpus = 1;
    spec.memory_bytes = memory_bytes;
    spec.ha = true;
    order.spec = &spec;
    order.wanted = DROVER__VM_WANTED__VM_WANTED_RUNNING;
    command.what_case = DROVER__COMMAND__WHAT_VM_CREATE;
    command.vm_create = &order;
    CHECK(world_apply(world, &command) == 0);
    uint64_t vm_id = world->result.result_id;
    if (disk_bytes != 0) {
        uint64_t disk_id = world_vm(world, vm_id)->spec->disks[0]->disk_id;
        uint64_t first_id = disk_world_disk(world, disk_id)->copies[0]->host_id;
        CHECK(disk_world_made(world, disk_id, disk_world_disk(world, disk_id)->copies[1]->host_id) == 0);
        CHECK(disk_world_made(world, disk_id, first_id) == 0 && disk_world_current(world, disk_id, first_id, 0) == 0);
    }
    return vm_id;
}

/* False: the VM cannot start, or some VM is no longer protected. */
static bool start_protected(struct world *world, uint64_t vm_id)
{
    struct placement_plan plan = {0};
    struct failover_forecast loss = {0};
    placement_plan_add_starts(&plan, world->state);
    CHECK(placement_plan_solve(&plan, world->state, &view) == 0);
    uint64_t host_id = placement_plan_find(&plan, vm_id)->host_id;
    placement_plan_done(&plan);
    if (host_id != 0) {
        CHECK(world_assign(world, vm_id, host_id) == 0 && failover_forecast(world->state, &view, 1, &loss) == 0);
    }
    return loss.losses == 1;
}

static unsigned protected_gib(unsigned hosts, unsigned seed, enum layout layout)
{
    unsigned short dice[3] = {1, (unsigned short)hosts, (unsigned short)seed};
    unsigned sum = 0;
    struct world world;
    world_init(&world);
    world.level = layout == LAYOUT_SPACE ? 2 : 0;
    world_hosts(&world, hosts);
    world.fills = true;
    for (unsigned id = 1; id <= hosts; id++) {
        CHECK(disk_world_storage(&world, id, POOL_BYTES, "") == 0);
    }
    for (;;) {
        unsigned gib = memory_gib[(size_t)nrand48(dice) % (sizeof(memory_gib) / sizeof(memory_gib[0]))];
        uint64_t disk_bytes = disk_gib[(size_t)nrand48(dice) % (sizeof(disk_gib) / sizeof(disk_gib[0]))] * GIB;
        if (!start_protected(&world, create_vm(&world, gib * GIB / SCALE, layout == LAYOUT_FREE ? 0 : disk_bytes))) {
            break;
        }
        sum += gib;
    }
    world_done(&world);
    return sum;
}

int main(int argc, char **argv)
{
    unsigned hosts = argc == 3 ? (unsigned)strtoul(argv[1], NULL, 10) : 0;
    unsigned seeds = argc == 3 ? (unsigned)strtoul(argv[2], NULL, 10) : 0;
    double sums[LAYOUT_SPACE + 1] = {0};
    if (hosts < 2 || hosts > LIMIT_HOSTS || seeds == 0) {
        (void)fprintf(stderr, "usage: pairs HOSTS SEEDS\n");
        return 2;
    }
    for (unsigned seed = 1; seed <= seeds; seed++) {
        for (enum layout layout = LAYOUT_FREE; layout <= LAYOUT_SPACE; layout++) {
            sums[layout] += protected_gib(hosts, seed, layout);
        }
    }
    (void)printf("{\"free_gib\": %.1f, \"spread_gib\": %.1f, \"space_gib\": %.1f}\n", sums[LAYOUT_FREE] / seeds,
                 sums[LAYOUT_SPREAD] / seeds, sums[LAYOUT_SPACE] / seeds);
    return 0;
}
