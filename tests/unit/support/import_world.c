/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/support/import_world.h"

#include <stdio.h>

#include "base/limits.h"
#include "proto/machine.h"
#include "tests/unit/support/disk_world.h"
#include "tests/unit/support/unit.h"

static char *text_of(const char *text)
{
    return (char *)(uintptr_t)text;
}

void import_world_hosts(struct world *world, unsigned count)
{
    disk_world_hosts(world, count);
    for (unsigned host_id = 1; host_id <= count; host_id++) {
        Drover__HostUp up = DROVER__HOST_UP__INIT;
        Drover__Command command = DROVER__COMMAND__INIT;
        up.host_id = host_id;
        up.boot_id = text_of("boot-updated");
        up.incarnation = text_of("run-updated");
        up.memory_bytes = GIB;
        up.cpus = 4;
        up.version = text_of("0.2.0");
        up.machine_newest = MACHINE_NEWEST;
        command.what_case = DROVER__COMMAND__WHAT_HOST_UP;
        command.host_up = &up;
        assert_done(world_apply(world, &command));
    }
}

static void make_disk(struct world *world, uint64_t disk_id)
{
    if (disk_world_disk(world, disk_id)->shared != NULL) {
        return; /* see shared_world_tend() */
    }
    uint64_t host_ids[2] = {disk_world_disk(world, disk_id)->copies[0]->host_id,
                            disk_world_disk(world, disk_id)->copies[1]->host_id};
    assert_done(disk_world_made(world, disk_id, host_ids[0]));
    assert_done(disk_world_made(world, disk_id, host_ids[1]));
    assert_done(disk_world_current(world, disk_id, host_ids[0], 0));
}

struct new_disks {
    char uids[LIMIT_VM_DISKS][17];
    Drover__DiskSpec specs[LIMIT_VM_DISKS], *spec_list[LIMIT_VM_DISKS];
    Drover__DiskCreate orders[LIMIT_VM_DISKS], *order_list[LIMIT_VM_DISKS];
};

static void describe_disks(const struct world *world, unsigned count, struct new_disks *ret_disks)
{
    for (unsigned i = 0; i < count; i++) {
        Drover__DiskCreate *order = &ret_disks->orders[i];
        (void)snprintf(ret_disks->uids[i], sizeof(ret_disks->uids[i]), "%08x%08x", i, (unsigned)world->index);
        drover__disk_spec__init(&ret_disks->specs[i]);
        drover__disk_create__init(order);
        order->uid = ret_disks->uids[i];
        order->secret = text_of("0123456789abcdef0123456789abcdef");
        order->size_bytes = GIB;
        order->vm_disk = i + 1;
        order->import_place = i + 1;
        ret_disks->spec_list[i] = &ret_disks->specs[i];
        ret_disks->order_list[i] = order;
    }
}

static uint64_t create_vm(struct world *world, const char *source, const char *name, bool one_step, unsigned count)
{
    char mac[18];
    struct new_disks disks;
    Drover__NicSpec nic = DROVER__NIC_SPEC__INIT, *nics[] = {&nic};
    Drover__VmSpec spec = DROVER__VM_SPEC__INIT;
    Drover__ImportSource from = DROVER__IMPORT_SOURCE__INIT;
    Drover__VmCreate create = DROVER__VM_CREATE__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    (void)snprintf(mac, sizeof(mac), "00:50:56:00:00:%02x", (unsigned)world->index);
    describe_disks(world, count, &disks);
    nic.mac = mac;
    spec.name = text_of(name);
    spec.memory_bytes = 128 * MIB;
    spec.cpus = 1;
    spec.firmware = text_of("bios");
    spec.disks = disks.spec_list;
    spec.n_disks = count;
    spec.nics = nics;
    spec.n_nics = 1;
    from.source = text_of(source);
    from.source_vm = text_of(name);
    from.user = text_of("root");
    from.password = text_of("secret of theirs");
    from.one_step = one_step;
    create.spec = &spec;
    create.new_disks = disks.order_list;
    create.n_new_disks = count;
    create.wanted = DROVER__VM_WANTED__VM_WANTED_STOPPED;
    create.import = &from;
    command.what_case = DROVER__COMMAND__WHAT_VM_CREATE;
    command.vm_create = &create;
    assert_done(world_apply(world, &command));
    uint64_t vm_id = world->result.result_id;
    for (unsigned i = 0; i < count; i++) {
        make_disk(world, world_vm(world, vm_id)->spec->disks[i]->disk_id);
    }
    return vm_id;
}

uint64_t import_world_vm(struct world *world, const char *name, bool one_step)
{
    return create_vm(world, IMPORT_WORLD_SOURCE, name, one_step, 1);
}

uint64_t import_world_from(struct world *world, const char *source, const char *name, bool one_step)
{
    return create_vm(world, source, name, one_step, 1);
}

uint64_t import_world_disks(struct world *world, const char *name, unsigned count)
{
    return create_vm(world, IMPORT_WORLD_SOURCE, name, false, count);
}
