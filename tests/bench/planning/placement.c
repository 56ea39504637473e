/* SPDX-License-Identifier: Apache-2.0 */
/* Times one plan for 4,096 VMs that all start on 16 hosts, beside judging them one by one. Prints one JSON object. */
#include <stdio.h>
#include <time.h>

#include "base/check.h"
#include "consensus/placement/placement.h"
#include "consensus/placement/placement_plan.h"
#include "tests/unit/support/cluster_world.h"

#define RULE_EVERY 8u /* VMs */

static bool any_host(const void *owner, uint64_t host_id)
{
    (void)owner;
    return host_id != 0;
}

static double cpu_ms(void)
{
    struct timespec now;
    CHECK(clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now) == 0);
    return (double)now.tv_sec * 1e3 + (double)now.tv_nsec / 1e6;
}

/* The hosts have 1 GiB each, so VMs of 1 to `most_mib` MiB stand for those of GiB. */
static void create_vms(struct world *world, unsigned most_mib)
{
    for (unsigned i = 0; i < LIMIT_VMS; i++) {
        char name[16], partner[16], kernel[] = "/boot/vmlinuz";
        Drover__VmSpec spec = DROVER__VM_SPEC__INIT;
        Drover__VmCreate order = DROVER__VM_CREATE__INIT;
        Drover__Command command = DROVER__COMMAND__INIT;
        (void)snprintf(name, sizeof(name), "vm%u", i);
        (void)snprintf(partner, sizeof(partner), "vm%u", i + 1);
        spec.name = name;
        spec.kernel = kernel;
        spec.cpus = 1;
        spec.memory_bytes = (1 + i * 2654435761u / 65536 % most_mib) * MIB;
        spec.ha_priority = i % 5;
        if (i % RULE_EVERY == 0) {
            *(i / RULE_EVERY % 2 == 0 ? &spec.apart_from : &spec.together_with) = partner;
        }
        order.spec = &spec;
        order.wanted = DROVER__VM_WANTED__VM_WANTED_RUNNING;
        command.what_case = DROVER__COMMAND__WHAT_VM_CREATE;
        command.vm_create = &order;
        CHECK(world_apply(world, &command) == 0);
    }
}

static void measure(const char *name, unsigned most_mib)
{
    const struct placement_view view = {.usable = any_host};
    struct placement_plan plan = {0};
    struct world world;
    size_t placed = 0;
    world_init(&world);
    world_hosts(&world, LIMIT_HOSTS);
    world.fills = true;
    create_vms(&world, most_mib);
    double start_ms = cpu_ms();
    placement_plan_add_starts(&plan, world.state);
    CHECK(placement_plan_solve(&plan, world.state, &view) == 0);
    double planned_ms = cpu_ms();
    for (size_t i = 0; i < plan.count; i++) {
        placed += plan.requests[i].host_id != 0;
        CHECK(placement_choose(world.state, &view, world_vm(&world, plan.requests[i].vm_id), 0, NULL) != 0);
    }
    (void)printf("\"%s\": {\"plan_ms\": %.2f, \"one_by_one_ms\": %.2f, \"placed\": %zu}", name, planned_ms - start_ms,
                 cpu_ms() - planned_ms, placed);
    placement_plan_done(&plan);
    world_done(&world);
}

int main(void)
{
    (void)printf("{");
    measure("fitting", 6);
    (void)printf(", ");
    measure("scarce", 12);
    (void)printf("}\n");
    return 0;
}
