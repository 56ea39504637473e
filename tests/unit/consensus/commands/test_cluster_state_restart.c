/* SPDX-License-Identifier: Apache-2.0 */
/* VMs that are stopped only to start again. */
#include <stdio.h>
#include <string.h>

#include "consensus/commands/vm/vm_affinity.h"
#include "proto/machine.h"
#include "tests/unit/support/cluster_world.h"
#include "tests/unit/support/unit.h"

#define RUNNING DROVER__VM_WANTED__VM_WANTED_RUNNING
#define STOPPED DROVER__VM_WANTED__VM_WANTED_STOPPED

/* `memory_mib` 0: described as it is. */
static int restart(struct world *world, uint64_t vm_id, uint64_t memory_mib, const char *disk)
{
    Drover__VmRestart order = DROVER__VM_RESTART__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    Drover__VmSpec spec = *world_vm(world, vm_id)->spec;
    Drover__DiskSpec one = DROVER__DISK_SPEC__INIT;
    Drover__DiskSpec *disks[] = {&one};
    spec.memory_bytes = memory_mib * MIB;
    if (disk != NULL) {
        one.path = (char *)disk;
        spec.disks = disks;
        spec.n_disks = 1;
    }
    order.vm_id = vm_id;
    order.spec = memory_mib != 0 ? &spec : NULL;
    command.what_case = DROVER__COMMAND__WHAT_VM_RESTART;
    command.vm_restart = &order;
    return world_apply(world, &command);
}

static void test_it_starts_again_once_it_has_stopped(void **state)
{
    struct world *world = *state;
    world_hosts(world, 2);
    uint64_t vm = world_running_vm(world, "web", 1, true);
    assert_done(restart(world, vm, 256, NULL));
    assert_int_equal(world_vm(world, vm)->wanted, STOPPED);
    assert_int_equal(world_vm(world, vm)->spec->memory_bytes, 128 * MIB); /* it still runs */
    assert_done(world_wanted(world, vm, RUNNING)); /* so it will */
    assert_done(world_stopped(world, vm, 1, 1, true));
    assert_int_equal(world_vm(world, vm)->wanted, RUNNING);
    assert_int_equal(world_vm(world, vm)->spec->memory_bytes, 256 * MIB);
    assert_null(world_vm(world, vm)->next_start);
}

static void test_it_starts_again_when_its_host_dies_meanwhile(void **state)
{
    struct world *world = *state;
    world_hosts(world, 3);
    uint64_t vm = world_running_vm(world, "web", 1, true);
    assert_done(restart(world, vm, 0, NULL));
    assert_done(world_host_dead(world, 1, DROVER__PROOF_KIND__PROOF_LEASE_WATCHDOG));
    assert_int_equal(world_vm(world, vm)->owner_host_id, 0);
    assert_int_equal(world_vm(world, vm)->wanted, RUNNING);
}

static void test_who_stops_it_meanwhile_wins(void **state)
{
    struct world *world = *state;
    world_hosts(world, 2);
    uint64_t vm = world_running_vm(world, "web", 1, true);
    assert_done(restart(world, vm, 256, NULL));
    assert_done(world_wanted(world, vm, STOPPED));
    assert_done(world_stopped(world, vm, 1, 1, true));
    assert_int_equal(world_vm(world, vm)->wanted, STOPPED);
    assert_int_equal(world_vm(world, vm)->spec->memory_bytes, 128 * MIB);
    assert_refused(restart(world, vm, 0, NULL), DROVER_EWRONGSTATE);
}

static void test_a_disk_that_another_vm_has_taken_meanwhile_stays_there(void **state)
{
    struct world *world = *state;
    world->level = 3; /* later levels keep the disk for the restarting VM */
    world_hosts(world, 2);
    uint64_t vm = world_running_vm(world, "web", 1, true);
    assert_done(restart(world, vm, 256, "/srv/new.img"));
    assert_done(world_vm_create(world, "other", "/srv/new.img", true));
    assert_refused(restart(world, vm, 256, "/srv/new.img"), DROVER_EINUSE);
    assert_done(world_stopped(world, vm, 1, 1, true));
    assert_int_equal(world_vm(world, vm)->wanted, RUNNING);
    assert_int_equal(world_vm(world, vm)->spec->memory_bytes, 128 * MIB);
    assert_non_null(strstr(world_event_text(world, "vm.problem"), "belongs to VM 'other'"));
}

static int update(struct world *world, const Drover__VmSpec *spec, uint64_t vm_id)
{
    Drover__VmUpdate order = DROVER__VM_UPDATE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    order.vm_id = vm_id;
    order.spec = (Drover__VmSpec *)(uintptr_t)spec; /* only packed from */
    command.what_case = DROVER__COMMAND__WHAT_VM_UPDATE;
    command.vm_update = &order;
    return world_apply(world, &command);
}

static void test_where_it_may_run_and_what_it_is_for_change_while_it_runs(void **state)
{
    struct world *world = *state;
    world_hosts(world, 2);
    uint64_t vm = world_running_vm(world, "web", 1, true);
    Drover__VmSpec spec = *world_vm(world, vm)->spec;
    spec.not_hosts = world_host(world, 2)->name;
    spec.apart_from = (char *)(uintptr_t) "db";
    spec.start_order = 3;
    spec.description = (char *)(uintptr_t) "Shop of M\xc3\xbcller\nAsk <b>Anna</b>";
    spec.tags = (char *)(uintptr_t) "shop,customer-a";
    assert_done(update(world, &spec, vm));
    assert_string_equal(world_vm(world, vm)->spec->description, spec.description);
    assert_string_equal(world_vm(world, vm)->spec->tags, "shop,customer-a");
    assert_int_equal(world_vm(world, vm)->owner_host_id, 1);
    assert_int_equal(world_vm(world, vm)->spec->start_order, 3);
    assert_string_equal(world_vm(world, vm)->spec->apart_from, "db");
    spec = *world_vm(world, vm)->spec;
    spec.memory_bytes *= 2;
    assert_refused(update(world, &spec, vm), DROVER_EWRONGSTATE);
    assert_int_equal(world_vm(world, vm)->spec->start_order, 3);
}

/* A disk and a network card behind those that it has; `disks` and `nics` have room for two. */
static Drover__VmSpec spec_with_more(const Drover__VmRecord *vm, Drover__DiskSpec **disks, Drover__NicSpec **nics)
{
    Drover__VmSpec spec = *vm->spec;
    assert_int_equal(spec.n_disks, 1);
    assert_true(spec.n_nics <= 1);
    disks[0] = spec.disks[0];
    if (spec.n_nics == 1) {
        nics[1] = nics[0];
        nics[0] = spec.nics[0];
    }
    spec.disks = disks;
    spec.n_disks++;
    spec.nics = nics;
    spec.n_nics++;
    return spec;
}

static void run_again(struct world *world, uint64_t vm, uint32_t machine)
{
    Drover__VmAssign order = DROVER__VM_ASSIGN__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    assert_done(world_wanted(world, vm, DROVER__VM_WANTED__VM_WANTED_STOPPED));
    assert_done(world_stopped(world, vm, 1, 1, true));
    assert_done(world_wanted(world, vm, DROVER__VM_WANTED__VM_WANTED_RUNNING));
    order.vm_id = vm;
    order.host_id = 1;
    order.expected_epoch_high = world_vm(world, vm)->epoch_high;
    order.machine = machine;
    command.what_case = DROVER__COMMAND__WHAT_VM_ASSIGN;
    command.vm_assign = &order;
    assert_done(world_apply(world, &command));
    assert_done(world_started(world, vm, 2, 1));
}

static void device_came(struct world *world, uint64_t vm, const char *place)
{
    Drover__VmDeviceCame came = DROVER__VM_DEVICE_CAME__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    char copy[16];
    (void)snprintf(copy, sizeof(copy), "%s", place); /* what it names may go with the command */
    came.vm_id = vm;
    came.epoch = world_vm(world, vm)->epoch;
    came.host_id = 1;
    came.incarnation = (char *)(uintptr_t) "run1";
    came.place = copy;
    command.what_case = DROVER__COMMAND__WHAT_VM_DEVICE_CAME;
    command.vm_device_came = &came;
    assert_done(world_apply(world, &command));
}

static void test_new_devices_come_with_its_next_migration(void **state)
{
    struct world *world = *state;
    world_hosts(world, 2);
    uint64_t vm = world_running_vm(world, "web", 1, true);
    run_again(world, vm, MACHINE_NEWEST);
    Drover__DiskSpec disk = DROVER__DISK_SPEC__INIT;
    Drover__NicSpec nic = DROVER__NIC_SPEC__INIT;
    Drover__DiskSpec *disks[] = {NULL, &disk};
    Drover__NicSpec *nics[] = {&nic, NULL};
    disk.path = (char *)(uintptr_t) "/srv/more.qcow2";
    Drover__VmSpec spec = spec_with_more(world_vm(world, vm), disks, nics);
    size_t last_nic = spec.n_nics - 1;
    assert_refused(update(world, &spec, vm), DROVER_EWRONGSTATE); /* its format is found out at a start */
    disk.path = (char *)(uintptr_t) "/srv/more.img";
    assert_int_equal(world_vm(world, vm)->machine, MACHINE_NEWEST);
    assert_done(update(world, &spec, vm));
    const Drover__VmRecord *now = world_vm(world, vm);
    assert_true(vm_affinity_devices_wait(now));
    assert_int_equal(now->spec->disks[1]->since_epoch, now->epoch);
    assert_string_equal(now->spec->disks[1]->format, "raw");
    assert_int_not_equal(now->spec->disks[1]->place[0], 0);
    assert_int_not_equal(now->spec->nics[last_nic]->place[0], 0);
    assert_int_not_equal(now->spec->nics[last_nic]->mac[0], 0);
    device_came(world, vm, now->spec->disks[1]->place); /* at once */
    now = world_vm(world, vm);
    assert_int_equal(now->spec->disks[1]->since_epoch, 0);
    assert_true(vm_affinity_devices_wait(now)); /* the network card does not */
    device_came(world, vm, now->spec->disks[1]->place);
    device_came(world, vm, "00:1e.0");
    assert_done(world_begin(world, vm, 2));
    assert_done(world_ready(world, vm));
    assert_done(world_migrated(world, vm));
    assert_false(vm_affinity_devices_wait(world_vm(world, vm)));
}

static void test_devices_go_with_its_next_migration(void **state)
{
    struct world *world = *state;
    world_hosts(world, 2);
    uint64_t vm = world_running_vm(world, "web", 1, true);
    run_again(world, vm, MACHINE_NEWEST);
    Drover__VmSpec spec = *world_vm(world, vm)->spec;
    assert_int_equal(spec.n_disks, 1);
    spec.n_disks = 0; /* as a person describes it; the API asks for what follows from that */
    Drover__VmSpec *changed = vm_affinity_take(world_vm(world, vm), &spec);
    assert_non_null(changed);
    assert_int_equal(changed->n_disks, 1);
    assert_true(changed->disks[0]->leaves);
    assert_done(update(world, changed, vm));
    drover__vm_spec__free_unpacked(changed, NULL);
    assert_true(vm_affinity_devices_wait(world_vm(world, vm)));
    struct vm_affinity_view view;
    assert_int_equal(vm_affinity_staying(world_vm(world, vm)->spec, &view)->n_disks, 0);
    assert_done(world_begin(world, vm, 2));
    assert_int_equal(world_vm(world, vm)->spec->n_disks, 1); /* its source has it still */
    assert_done(world_ready(world, vm));
    assert_done(world_migrated(world, vm));
    assert_int_equal(world_vm(world, vm)->spec->n_disks, 0);
}

static void test_a_device_that_its_guest_has_lost_is_forgotten(void **state)
{
    struct world *world = *state;
    world_hosts(world, 1);
    uint64_t vm = world_running_vm(world, "web", 1, true);
    run_again(world, vm, MACHINE_NEWEST);
    Drover__VmSpec spec = *world_vm(world, vm)->spec;
    spec.n_disks = 0;
    Drover__VmSpec *changed = vm_affinity_take(world_vm(world, vm), &spec);
    assert_non_null(changed);
    assert_done(update(world, changed, vm));
    drover__vm_spec__free_unpacked(changed, NULL);
    Drover__VmDeviceLeft left = DROVER__VM_DEVICE_LEFT__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    char place[16];
    (void)snprintf(place, sizeof(place), "%s", world_vm(world, vm)->spec->disks[0]->place);
    left.vm_id = vm;
    left.epoch = world_vm(world, vm)->epoch;
    left.host_id = 1;
    left.incarnation = (char *)(uintptr_t) "run1";
    left.place = (char *)(uintptr_t) "00:1e.0";
    command.what_case = DROVER__COMMAND__WHAT_VM_DEVICE_LEFT;
    command.vm_device_left = &left;
    assert_done(world_apply(world, &command));
    assert_int_equal(world_vm(world, vm)->spec->n_disks, 1); /* another one's place */
    left.place = place;
    assert_done(world_apply(world, &command));
    assert_int_equal(world_vm(world, vm)->spec->n_disks, 0);
    assert_false(vm_affinity_devices_wait(world_vm(world, vm)));
}

static void test_its_discs_change_while_it_runs_and_its_drives_do_not(void **state)
{
    struct world *world = *state;
    world_hosts(world, 2);
    uint64_t vm = world_running_vm(world, "web", 1, true);
    Drover__VmSpec spec = *world_vm(world, vm)->spec;
    Drover__DiskSpec disc = DROVER__DISK_SPEC__INIT;
    Drover__DiskSpec *disks[2] = {spec.disks[0], &disc};
    assert_int_equal(spec.n_disks, 1);
    disc.cdrom = true;
    disc.path = (char *)(uintptr_t) "/srv/a.iso";
    spec.disks = disks;
    spec.n_disks = 2;
    assert_refused(update(world, &spec, vm), DROVER_EWRONGSTATE); /* a drive more */
    assert_done(world_wanted(world, vm, DROVER__VM_WANTED__VM_WANTED_STOPPED));
    assert_done(world_stopped(world, vm, 1, 1, true));
    spec = *world_vm(world, vm)->spec;
    disks[0] = spec.disks[0];
    spec.disks = disks;
    spec.n_disks = 2;
    assert_done(update(world, &spec, vm));
    assert_done(world_wanted(world, vm, DROVER__VM_WANTED__VM_WANTED_RUNNING));
    assert_done(world_assign(world, vm, 1));
    assert_done(world_started(world, vm, 2, 1));
    spec = *world_vm(world, vm)->spec;
    Drover__DiskSpec changed = *spec.disks[1];
    Drover__DiskSpec *now[2] = {spec.disks[0], &changed};
    spec.disks = now;
    changed.path = (char *)(uintptr_t) "/srv/b.iso";
    assert_done(update(world, &spec, vm));
    assert_string_equal(world_vm(world, vm)->spec->disks[1]->path, "/srv/b.iso");
    spec = *world_vm(world, vm)->spec;
    changed = *spec.disks[1];
    now[0] = spec.disks[0];
    spec.disks = now;
    changed.path = (char *)(uintptr_t) "";
    assert_done(update(world, &spec, vm));
    assert_string_equal(world_vm(world, vm)->spec->disks[1]->path, "");
    assert_int_equal(world_vm(world, vm)->owner_host_id, 1);
}

/* Its VMM runs on without a lease: nobody may start it elsewhere for want of one. */
static void test_ha_is_given_up_while_it_runs_and_never_given(void **state)
{
    struct world *world = *state;
    world_hosts(world, 2);
    uint64_t vm = world_running_vm(world, "web", 1, true);
    Drover__VmSpec spec = *world_vm(world, vm)->spec;
    spec.ha = false;
    assert_done(update(world, &spec, vm));
    assert_false(world_vm(world, vm)->spec->ha);
    spec = *world_vm(world, vm)->spec;
    spec.ha = true;
    assert_refused(update(world, &spec, vm), DROVER_EWRONGSTATE);
    assert_false(world_vm(world, vm)->spec->ha);
    assert_done(world_vm_create(world, "starts", "/srv/starts.img", true));
    uint64_t starts = world->result.result_id;
    assert_done(world_assign(world, starts, 1));
    spec = *world_vm(world, starts)->spec;
    spec.ha = false;
    assert_refused(update(world, &spec, starts), DROVER_EWRONGSTATE); /* its VMM waits for a lease */
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, world_setup, world_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_it_starts_again_once_it_has_stopped),
        TEST(test_it_starts_again_when_its_host_dies_meanwhile),
        TEST(test_who_stops_it_meanwhile_wins),
        TEST(test_a_disk_that_another_vm_has_taken_meanwhile_stays_there),
        TEST(test_new_devices_come_with_its_next_migration),
        TEST(test_devices_go_with_its_next_migration),
        TEST(test_a_device_that_its_guest_has_lost_is_forgotten),
        TEST(test_its_discs_change_while_it_runs_and_its_drives_do_not),
        TEST(test_where_it_may_run_and_what_it_is_for_change_while_it_runs),
        TEST(test_ha_is_given_up_while_it_runs_and_never_given),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
