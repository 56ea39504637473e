/* SPDX-License-Identifier: Apache-2.0 */
/* Every route that changes a VM gets the same checks and the same record. */
#include <string.h>

#include "consensus/commands/vm/vm_affinity.h"
#include "consensus/events/event.h"
#include "consensus/placement/ha.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/bin.h"
#include "proto/machine.h"
#include "tests/unit/support/cluster_world.h"
#include "tests/unit/support/unit.h"

#define RUNNING    DROVER__VM_WANTED__VM_WANTED_RUNNING
#define TEXT(text) ((char *)(uintptr_t)(text))
#define APPLY(member, WHAT, order, user)                                                                               \
    world_apply(world, &(Drover__Command){PROTOBUF_C_MESSAGE_INIT(&drover__command__descriptor), .by = TEXT(user),     \
                                          .what_case = DROVER__COMMAND__WHAT_##WHAT, .member = (order)})
#define assert_reason(expression, code) assert_string_equal((expression) != 0 ? world->result.reason : "", code)

enum route { ROUTE_STOPPED, ROUTE_LIVE, ROUTE_RESTART, ROUTE_COUNT };

/* A shallow copy of a specification, with room for one more disk and NIC. */
struct edit {
    struct vm_affinity_view view;
    Drover__DiskSpec disk;
    Drover__NicSpec nic;
};

static Drover__VmSpec *edit_of(const struct world *world, uint64_t vm, struct edit *edit)
{
    (void)vm_affinity_staying(world_vm(world, vm)->spec, &edit->view);
    drover__disk_spec__init(&edit->disk);
    drover__nic_spec__init(&edit->nic);
    edit->view.disks[edit->view.spec.n_disks] = &edit->disk;
    edit->view.nics[edit->view.spec.n_nics] = &edit->nic;
    return &edit->view.spec;
}

static int update(struct world *world, uint64_t vm, Drover__VmSpec *spec)
{
    Drover__VmUpdate order = DROVER__VM_UPDATE__INIT;
    order.vm_id = vm;
    order.spec = spec;
    order.revision = world->level == 0 ? vm_affinity_revision(world_vm(world, vm)->spec) : 0;
    return APPLY(vm_update, VM_UPDATE, &order, "anna");
}

static int restart(struct world *world, uint64_t vm, Drover__VmSpec *spec)
{
    Drover__VmRestart order = DROVER__VM_RESTART__INIT;
    order.vm_id = vm;
    order.spec = spec;
    return APPLY(vm_restart, VM_RESTART, &order, "anna");
}

static void stop(struct world *world, uint64_t vm)
{
    assert_done(world_stopped(world, vm, world_vm(world, vm)->epoch, world_vm(world, vm)->owner_host_id, true));
}

static uint64_t run(struct world *world, const char *name, uint64_t host)
{
    Drover__VmAssign order = DROVER__VM_ASSIGN__INIT;
    assert_done(world_vm_create(world, name, NULL, true));
    order.vm_id = world->result.result_id;
    order.host_id = host;
    order.machine = MACHINE_HEARS_OF_DEVICES;
    assert_done(APPLY(vm_assign, VM_ASSIGN, &order, ""));
    assert_done(world_started(world, order.vm_id, 1, host));
    return order.vm_id;
}

static void set_strict(struct world *world)
{
    Drover__ClusterSet order = DROVER__CLUSTER_SET__INIT;
    order.setting = DROVER__CLUSTER_SETTING__CLUSTER_SETTING_STRICT;
    order.value = 1;
    assert_done(APPLY(cluster_set, CLUSTER_SET, &order, ""));
}

/* VM n runs on host n, and each host has the bridge br0. */
static void populate(struct world *world)
{
    static const char *const names[] = {"web", "db", "mail"};
    world_hosts(world, 3);
    for (uint64_t host = 1; host <= 3; host++) {
        Drover__HostBridges order = DROVER__HOST_BRIDGES__INIT;
        cluster_state_view(world->state)->hosts[host - 1]->machine_newest = MACHINE_NEWEST;
        order.host_id = host;
        order.incarnation = world_host(world, host)->incarnation;
        order.default_bridge = TEXT("br0");
        order.names = &order.default_bridge;
        order.n_names = 1;
        assert_done(world->level == 0 ? APPLY(host_bridges, HOST_BRIDGES, &order, "") : 0);
        assert_int_equal(run(world, names[host - 1], host), host);
    }
}

static const Drover__Event *last_event(const struct world *world, enum event_message message)
{
    const Drover__ClusterState *view = cluster_state_view(world->state);
    size_t at = view->n_events - 1;
    while (at > 0 && view->events[at]->message != message) {
        at--;
    }
    assert_int_equal(view->events[at]->message, message);
    return view->events[at];
}

struct change {
    uint64_t memory_mib;
    const char *not_hosts, *bridge, *reason, *field;
};

static int try_change(struct world *world, enum route route, const struct change *change)
{
    struct edit edit;
    if (route == ROUTE_STOPPED) {
        stop(world, 1);
    }
    Drover__VmSpec *spec = edit_of(world, 1, &edit);
    spec->next_memory_bytes = change->memory_mib * MIB;
    spec->not_hosts = TEXT(change->not_hosts);
    edit.nic.bridge = TEXT(change->bridge);
    spec->n_nics += change->bridge[0] != '\0';
    int rv = route == ROUTE_RESTART ? restart(world, 1, spec) : update(world, 1, spec);
    return rv == 0 && route == ROUTE_STOPPED ? world_wanted(world, 1, RUNNING) : rv;
}

static void test_all_routes_refuse_and_record_alike(void **state)
{
    static const struct change changes[] = {
        {960, "", "", "failover_capacity_insufficient", ""},
        {0, "host2,host3", "", "failover_capacity_insufficient", ""},
        {0, "host1,host3", "", "failover_capacity_insufficient", ""},
        {0, "host9", "", "affinity_host_not_found", ""},
        {0, "", "br9", "bridge_missing", ""},
        {256, "", "", "", "memory"},
        {0, "host2", "", "", "not_hosts"},
        {0, "", "br0", "", "nics"},
    };
    struct world *world = *state;
    for (size_t i = 0; i < ROUTE_COUNT * sizeof(changes) / sizeof(changes[0]); i++) {
        const struct change *change = &changes[i / ROUTE_COUNT];
        enum route route = i % ROUTE_COUNT;
        world_done(world);
        world_init(world);
        populate(world);
        set_strict(world);
        assert_reason(try_change(world, route, change), change->reason);
        if (change->reason[0] == '\0') {
            const Drover__Event *event =
                last_event(world, route == ROUTE_RESTART ? EVENT_VM_CHANGE_REQUESTED : EVENT_VM_CHANGED);
            assert_string_equal(event->by, "anna");
            assert_int_equal(event->arguments->n_changes, 1);
            assert_non_null(strstr(event->arguments->changes[0]->field, change->field));
            stop(world, route == ROUTE_STOPPED ? 2 : 1); /* its host applies what has waited */
            assert_string_equal(last_event(world, EVENT_VM_CHANGED)->by, "anna");
        }
    }
}

static void test_a_reboot_admits_its_next_memory_and_a_shortage_blocks_nothing_else(void **state)
{
    struct world *world = *state;
    struct edit edit;
    populate(world);
    assert_done(try_change(world, ROUTE_LIVE, &(struct change){960, "host2,host3", "", "", ""}));
    set_strict(world);
    assert_reason(restart(world, 1, NULL), "failover_capacity_insufficient");
    edit_of(world, 1, &edit)->tags = TEXT("shop");
    assert_done(update(world, 1, &edit.view.spec));
    edit_of(world, 1, &edit)->next_memory_bytes = 0;
    assert_done(restart(world, 1, &edit.view.spec));
}

static void test_a_restart_in_progress_counts_with_its_new_size(void **state)
{
    struct world *world = *state;
    struct edit edit;
    populate(world);
    set_strict(world);
    for (uint64_t vm = 1; vm <= 3; vm++) {
        edit_of(world, vm, &edit)->memory_bytes = (vm == 1 ? 700 : 400) * MIB;
        assert_reason(restart(world, vm, &edit.view.spec), vm == 3 ? "failover_capacity_insufficient" : "");
    }
}

static void test_level_3_keeps_its_rules(void **state)
{
    struct world *world = *state;
    world->level = 3;
    populate(world);
    set_strict(world);
    assert_done(try_change(world, ROUTE_RESTART, &(struct change){960, "", "", "", ""}));
    assert_int_equal(world_event_count(world, "vm.change_requested"), 0);
}

static void plug(struct world *world, uint64_t vm, const char *path)
{
    struct edit edit;
    edit_of(world, vm, &edit)->n_disks++;
    edit.disk.path = TEXT(path);
    assert_done(update(world, vm, &edit.view.spec));
}

/* Without an identity, the disk is unusable. */
static void checked(struct world *world, uint64_t vm, const char *path, const char *identity)
{
    Drover__VmDeviceChecked order = DROVER__VM_DEVICE_CHECKED__INIT;
    order.vm_id = order.host_id = vm;
    order.epoch = 1;
    order.incarnation = world_host(world, vm)->incarnation;
    order.device = TEXT(path);
    order.identity = TEXT(identity);
    order.unusable = identity[0] == '\0';
    assert_done(APPLY(vm_device_checked, VM_DEVICE_CHECKED, &order, ""));
}

static void test_a_disk_has_one_writer_under_any_name(void **state)
{
    struct world *world = *state;
    struct edit edit;
    populate(world);
    plug(world, 1, "/dev/sdb");
    checked(world, 1, "/dev/sdb", "wwid:1");
    checked(world, 1, "/dev/sdb", ""); /* a repeated check finds it locked by its own guest */
    for (uint64_t vm = 1; vm <= 2; vm++) {
        plug(world, vm, "/dev/sdc");
        checked(world, vm, "/dev/sdc", "wwid:1");
        assert_int_equal(world_vm(world, vm)->spec->n_disks, vm == 1);
        assert_int_equal(world_event_count(world, "vm.device_withdrawn"), vm);
    }
    edit_of(world, 1, &edit)->n_disks = 0;
    assert_done(update(world, 1, &edit.view.spec));
    plug(world, 2, "/dev/sdc");
    checked(world, 2, "/dev/sdc", "wwid:1");
    assert_int_equal(world_vm(world, 2)->n_disks, 1);
}

static void test_an_unchecked_disk_reaches_no_other_host(void **state)
{
    struct world *world = *state;
    populate(world);
    plug(world, 1, "/srv/typo.img");
    assert_reason(world_begin(world, 1, 2), "devices_pending");
    assert_done(world_host_dead(world, 1, DROVER__PROOF_KIND__PROOF_LEASE_WATCHDOG));
    assert_int_equal(world_vm(world, 1)->spec->n_disks, 0);
    assert_done(world_assign(world, 1, 2));
    plug(world, 3, "/srv/hung.img");
    assert_done(world_stopped(world, 3, 1, 3, false)); /* as for a reboot of its host */
    assert_int_equal(world_vm(world, 3)->spec->n_disks, 0);
}

static void test_a_hot_plugged_local_file_binds_its_vm_even_after_an_edit(void **state)
{
    struct world *world = *state;
    struct edit edit;
    populate(world);
    plug(world, 1, "/srv/data.img");
    checked(world, 1, "/srv/data.img", "host:1");
    assert_non_null(ha_local_disk(world_vm(world, 1)));
    stop(world, 1);
    edit_of(world, 1, &edit)->description = TEXT("shop");
    assert_done(update(world, 1, &edit.view.spec));
    assert_done(world_wanted(world, 1, RUNNING));
    assert_done(world_assign(world, 1, 2));
    Drover__FoundDisk other = *world_vm(world, 1)->disks[0], *found = &other;
    Drover__VmDisks order = DROVER__VM_DISKS__INIT;
    other.identity = TEXT("host:2");
    order.vm_id = order.n_disks = 1;
    order.epoch = order.host_id = 2;
    order.incarnation = world_host(world, 2)->incarnation;
    order.disks = &found;
    assert_reason(APPLY(vm_disks, VM_DISKS, &order, ""), "disk_local_to_host");
}

static void test_a_removed_host_blocks_neither_changes_nor_an_undelete(void **state)
{
    struct world *world = *state;
    struct edit edit;
    Drover__BinBack back = DROVER__BIN_BACK__INIT;
    populate(world);
    stop(world, 2);
    stop(world, 3);
    for (uint64_t vm = 1; vm <= 2; vm++) {
        edit_of(world, vm, &edit)->not_hosts = TEXT("host3,host2");
        edit.view.spec.usb = TEXT(vm == 2 ? "host3:2-1" : "");
        assert_done(update(world, vm, &edit.view.spec));
    }
    assert_done(world_vm_delete(world, 2));
    assert_done(world_host_remove(world, 3));
    assert_string_equal(last_event(world, EVENT_HOST_REMOVED_IS_NAMED)->arguments->names[0], "web");
    edit_of(world, 1, &edit)->not_hosts = TEXT("host3");
    assert_done(update(world, 1, &edit.view.spec));
    assert_string_equal(last_event(world, EVENT_VM_CHANGED)->arguments->changes[0]->from, "host3,host2");
    edit_of(world, 3, &edit)->not_hosts = TEXT("host3");
    assert_reason(update(world, 3, &edit.view.spec), "affinity_host_not_found");
    back.bin_id = bin_find_vm(cluster_state_view(world->state), 2)->bin_id;
    assert_done(APPLY(bin_back, BIN_BACK, &back, ""));
    assert_string_equal(world_vm(world, 2)->spec->not_hosts, "host2");
    assert_string_equal(world_vm(world, 2)->spec->usb, "");
    assert_int_equal(last_event(world, EVENT_VM_ADAPTED)->arguments->n_changes, 2);
}

static bool is_web(const void *owner, const char *name)
{
    return strcmp(name, "web") == 0;
}

static void test_a_changed_rule_reveals_no_other_vm(void **state)
{
    struct world *world = *state;
    struct edit edit;
    populate(world);
    edit_of(world, 1, &edit)->apart_from = TEXT("db");
    assert_done(update(world, 1, &edit.view.spec));
    assert_false(event_names_only(last_event(world, EVENT_VM_CHANGED), is_web, NULL));
}

#define TEST(function) cmocka_unit_test_setup_teardown(function, world_setup, world_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_all_routes_refuse_and_record_alike),
        TEST(test_a_reboot_admits_its_next_memory_and_a_shortage_blocks_nothing_else),
        TEST(test_a_restart_in_progress_counts_with_its_new_size),
        TEST(test_level_3_keeps_its_rules),
        TEST(test_a_disk_has_one_writer_under_any_name),
        TEST(test_an_unchecked_disk_reaches_no_other_host),
        TEST(test_a_hot_plugged_local_file_binds_its_vm_even_after_an_edit),
        TEST(test_a_removed_host_blocks_neither_changes_nor_an_undelete),
        TEST(test_a_changed_rule_reveals_no_other_vm),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
