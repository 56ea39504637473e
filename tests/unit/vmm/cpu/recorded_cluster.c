/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/vmm/cpu/recorded_cluster.h"

#include <stdio.h>
#include <string.h>

#include "consensus/commands/command.h"
#include "consensus/placement/placement_processor.h"
#include "node-agent/decide/host/host_clock.h"
#include "node-agent/vmms/vmm_processor.h"
#include "tests/unit/support/unit.h"
#include "vmm/cpu/cpu_machine.h"
#include "vmm/cpu/cpu_migrate.h"

#define GUEST_BYTES (256 * MIB * 1024)
#define HOST_BYTES  (16 * GUEST_BYTES)

struct cpu_view recorded_cpu_view(struct recorded_cpu *cpu)
{
    return (struct cpu_view){.entries = cpu->entries, .count = cpu->count, .arch_capabilities = cpu->arch_capabilities};
}

int recorded_hosts_setup(void **state)
{
    struct recorded_table *table = recorded_table_load("recorded_cpus.txt");
    struct recorded_hosts *hosts = calloc(1, sizeof(*hosts));
    assert_non_null(hosts);
    for (; hosts->count < 2 * table->count; hosts->count++) {
        struct recorded_host *host = &hosts->all[hosts->count];
        const char *name = table->cpus[hosts->count / 2].name;
        bool is_older = hosts->count % 2 == 0;
        (void)snprintf(host->name, sizeof(host->name), "%s/%s", name, is_older ? "6.1" : "6.12");
        recorded_cpu_offer(name, is_older ? RECORDED_LINUX_6_1 : RECORDED_LINUX_6_12, &host->offer);
        const struct cpu_view offer = recorded_cpu_view(&host->offer);
        cpu_view_traits(&offer, &host->traits);
        cpu_view_describe(&offer, host->description);
    }
    free(table);
    *state = hosts;
    return 0;
}

int recorded_hosts_teardown(void **state)
{
    free(*state);
    return 0;
}

const struct recorded_host *recorded_hosts_find(const struct recorded_hosts *hosts, const char *name)
{
    for (size_t i = 0; i < hosts->count; i++) {
        if (strcmp(hosts->all[i].name, name) == 0) {
            return &hosts->all[i];
        }
    }
    fail_msg("no host \"%s\" is recorded", name);
    return NULL;
}

void recorded_cluster_init(struct recorded_cluster *cluster, uint32_t level)
{
    *cluster = (struct recorded_cluster){0};
    world_init(&cluster->world);
    cluster->world.level = level;
    cluster->world.fills = true;
    assert_done(world_cluster_init(&cluster->world));
}

void recorded_cluster_done(struct recorded_cluster *cluster)
{
    world_done(&cluster->world);
}

void recorded_cluster_join(struct recorded_cluster *cluster, const struct recorded_host *host)
{
    struct world *world = &cluster->world;
    assert_true(cluster->count < RECORDED_MEMBERS_MAX);
    size_t host_id = ++cluster->count;
    char name[32];
    char address[48];
    (void)snprintf(name, sizeof(name), "host%zu", host_id);
    (void)snprintf(address, sizeof(address), "10.0.0.%zu:7000", host_id);
    if (host_id > 1) {
        assert_done(world_token(world, name, world->now_unix_ms + 1000));
        assert_done(world_host_add(world, name, name, address));
    }
    assert_done(world_host_up(world, host_id, name, name));
    recorded_cluster_report(cluster, host_id - 1, host);
}

void recorded_cluster_report(struct recorded_cluster *cluster, size_t member, const struct recorded_host *host)
{
    const Drover__HostRecord *record = world_host(&cluster->world, member + 1);
    struct vmm_processor processor;
    assert_true(vmm_processor_read(host->description, &processor));
    Drover__HostUp up = DROVER__HOST_UP__INIT;
    up.host_id = record->host_id;
    up.boot_id = record->boot_id;
    up.incarnation = record->incarnation;
    up.watchdog_ms = record->watchdog_ms;
    up.version = record->version;
    up.machine_newest = record->machine_newest;
    up.memory_bytes = HOST_BYTES;
    up.tsc_khz = host->offer.tsc_khz;
    up.tsc_scaling = host->offer.tsc_scales;
    up.processor = &processor.told;
    up.cpu_traits = processor.traits;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_HOST_UP;
    command.host_up = &up;
    assert_done(world_apply(&cluster->world, &command));
    cluster->members[member] = host;
}

uint64_t recorded_vm_start(struct recorded_cluster *cluster, size_t member, const char *model)
{
    struct world *world = &cluster->world;
    char name[32];
    (void)snprintf(name, sizeof(name), "vm%zu", cluster_state_view(world->state)->n_vms);
    Drover__VmSpec spec = DROVER__VM_SPEC__INIT;
    spec.name = name;
    spec.memory_bytes = GUEST_BYTES;
    spec.cpus = 1;
    spec.kernel = (char *)(uintptr_t)"/boot/vmlinuz";
    spec.cpu_model = (char *)(uintptr_t)model;
    Drover__VmCreate create = DROVER__VM_CREATE__INIT;
    create.spec = &spec;
    create.wanted = DROVER__VM_WANTED__VM_WANTED_RUNNING;
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_VM_CREATE;
    command.vm_create = &create;
    if (world_apply(world, &command) != 0) {
        fail_msg("%s", world->result.text);
    }
    uint64_t vm_id = world->result.result_id;
    if (placement_processor_judge(cluster_state_view(world->state), world_vm(world, vm_id),
                                  world_host(world, member + 1)) == PLACEMENT_PROCESSOR_NEVER) {
        return 0;
    }
    assert_done(world_assign(world, vm_id, member + 1));
    assert_done(world_started(world, vm_id, 1, member + 1));
    return vm_id;
}

void recorded_guest_build(const struct recorded_cluster *cluster, uint64_t vm_id, struct recorded_guest *ret_guest)
{
    const Drover__VmRecord *vm = world_vm(&cluster->world, vm_id);
    struct recorded_cpu host = cluster->members[vm->owner_host_id - 1]->offer;
    struct cpu_traits limit;
    assert_true(cpu_traits_parse(vm->cpu_limit, &limit));
    *ret_guest = (struct recorded_guest){
        .cpu = {.tsc_khz = host.tsc_khz},
        .model = (enum cpu_model)placement_processor_of(vm),
        .rules = CPU_RULES_COMPLETE,
        .no_invariant_tsc = !host_clock_is_common(cluster_state_view(cluster->world.state), vm->owner_host_id),
    };
    const struct cpu_guest_config config = {.model = ret_guest->model, .limit = &limit, .memory_bytes = GUEST_BYTES};
    const struct cpu_view offer = recorded_cpu_view(&host);
    struct cpu_view guest = recorded_cpu_view(&ret_guest->cpu);
    struct error err = {0};
    if (cpu_guest_build(&offer, &config, &guest, &err) != 0) {
        fail_msg("placement starts a VM on %s that the VMM refuses: %s", host.name, err.text);
    }
    ret_guest->cpu.count = guest.count;
    ret_guest->cpu.arch_capabilities = guest.arch_capabilities;
}

void recorded_guest_vcpu(const struct recorded_guest *guest, uint32_t index, uint32_t count,
                         struct recorded_cpu *ret_vcpu)
{
    const struct cpu_machine machine = {.apic_id = index,
                                        .vcpu_count = count,
                                        .is_host_model = guest->model == CPU_MODEL_HOST,
                                        .no_invariant_tsc = guest->no_invariant_tsc};
    *ret_vcpu = guest->cpu;
    cpu_machine_apply(&machine, ret_vcpu->entries, &ret_vcpu->count, RECORDED_ENTRIES_MAX);
}

static int vcpu_judge(struct recorded_cpu *vcpu, enum cpu_rules rules, const struct recorded_host *target,
                      struct error *err)
{
    const struct cpu_view view = recorded_cpu_view(vcpu);
    const struct cpu_clock clock = {
        .invariant = (recorded_cpu_word(vcpu, CPU_LEAF_POWER, 0, 'd') & CPU_INVARIANT_TSC_BIT) != 0,
        .guest_khz = vcpu->tsc_khz,
        .host_khz = target->offer.tsc_khz,
        .host_scales = target->offer.tsc_scales,
    };
    int result = cpu_guest_judge(&view, rules, &target->traits, err);
    return result < 0 ? result : cpu_migrate_clock(&clock, err);
}

bool recorded_guest_is_accepted(const struct recorded_guest *guest, const struct recorded_host *target,
                                struct error *err)
{
    struct recorded_cpu vcpu;
    recorded_guest_vcpu(guest, 0, 16, &vcpu);
    struct error late = {0};
    int result = vcpu_judge(&vcpu, guest->rules, target, &late);
    uint32_t announced = 0;
    for (uint32_t i = 0; i < vcpu.count; i++) {
        if (cpu_view_is_trait(&vcpu.entries[i])) {
            vcpu.entries[announced++] = vcpu.entries[i];
        }
    }
    vcpu.count = announced;
    *err = (struct error){0};
    assert_int_equal(vcpu_judge(&vcpu, guest->rules, target, err), result);
    assert_string_equal(err->text, late.text);
    return result == 0;
}
