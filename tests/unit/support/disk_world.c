/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/support/disk_world.h"
#include "consensus/state/storage/disk.h"

#include <stdio.h>
#include <string.h>

#include "base/limits.h"
#include "consensus/state/storage/disk_copy.h"
#include "tests/unit/support/unit.h"

#define COMMAND(member, case_, value)                                                    \
    Drover__Command command = DROVER__COMMAND__INIT;                                     \
    command.what_case = DROVER__COMMAND__WHAT_##case_;                                   \
    command.member = (value)

static char *text_of(const char *text)
{
    return (char *)(uintptr_t)text;
}

static char *run_of(const struct world *world, uint64_t host_id)
{
    const Drover__HostRecord *host = world_host(world, host_id);
    return host == NULL ? text_of("") : host->incarnation;
}

const Drover__DiskRecord *disk_world_disk(const struct world *world, uint64_t disk_id)
{
    return disk_find(cluster_state_view(world->state), disk_id);
}

static const Drover__DiskCopy *copy_of(const struct world *world, uint64_t disk_id,
                                       uint64_t host_id)
{
    const Drover__DiskRecord *disk = disk_world_disk(world, disk_id);
    return disk != NULL ? disk_copy(disk, host_id) : NULL;
}

Drover__CopyState disk_world_state(const struct world *world, uint64_t disk_id,
                                   uint64_t host_id)
{
    const Drover__DiskCopy *copy = copy_of(world, disk_id, host_id);
    return copy != NULL ? copy->state : NO_COPY;
}

static uint64_t index_of(const struct world *world, uint64_t disk_id, uint64_t host_id)
{
    const Drover__DiskCopy *copy = copy_of(world, disk_id, host_id);
    return copy != NULL ? copy->changed_index : 0;
}

static int set_storage(struct world *world, uint64_t host_id, uint64_t pool_bytes, const char *problem, uint32_t filled_percent)
{
    char *devices[] = {text_of("/dev/sdb")};
    Drover__HostStorage storage = DROVER__HOST_STORAGE__INIT;
    Drover__HostStorageSet set = DROVER__HOST_STORAGE_SET__INIT;
    storage.address = text_of(pool_bytes != 0 ? "10.0.0.1" : "");
    storage.pool_bytes = pool_bytes;
    storage.devices = devices;
    storage.n_devices = 1;
    storage.problem = text_of(problem);
    storage.filled_percent = filled_percent;
    set.host_id = host_id;
    set.incarnation = run_of(world, host_id);
    set.storage = &storage;
    COMMAND(host_storage_set, HOST_STORAGE_SET, &set);
    return world_apply(world, &command);
}

int disk_world_storage(struct world *world, uint64_t host_id, uint64_t pool_bytes, const char *problem)
{
    return set_storage(world, host_id, pool_bytes, problem, 0);
}

int disk_world_filled(struct world *world, uint64_t host_id, uint32_t percent)
{
    return set_storage(world, host_id, 100 * GIB, "", percent);
}

static void order_disk(Drover__DiskCreate *order, char uid[17], unsigned number)
{
    drover__disk_create__init(order);
    (void)snprintf(uid, 17, "%016x", number);
    order->uid = uid;
    order->secret = text_of("0123456789abcdef0123456789abcdef");
}

static unsigned next_uid(const struct world *world)
{
    return (unsigned)world->index * 100;
}

int disk_world_create(struct world *world, const char *name, uint64_t size_bytes,
                      uint32_t copies)
{
    char uid[17];
    Drover__DiskCreate create;
    order_disk(&create, uid, next_uid(world));
    create.name = text_of(name);
    create.size_bytes = size_bytes;
    create.copies = copies;
    COMMAND(disk_create, DISK_CREATE, &create);
    return world_apply(world, &command);
}

int disk_world_delete(struct world *world, uint64_t disk_id)
{
    Drover__DiskDelete delete = DROVER__DISK_DELETE__INIT;
    delete.disk_id = disk_id;
    COMMAND(disk_delete, DISK_DELETE, &delete);
    return world_apply(world, &command);
}

int disk_world_empty_bin(struct world *world)
{
    Drover__BinEmpty order = DROVER__BIN_EMPTY__INIT;
    COMMAND(bin_empty, BIN_EMPTY, &order);
    return world_apply(world, &command);
}

int disk_world_grow(struct world *world, uint64_t disk_id, uint64_t size_bytes)
{
    Drover__DiskGrow grow = DROVER__DISK_GROW__INIT;
    grow.disk_id = disk_id;
    grow.size_bytes = size_bytes;
    COMMAND(disk_grow, DISK_GROW, &grow);
    return world_apply(world, &command);
}

int disk_world_place(struct world *world, uint64_t disk_id, uint64_t add_host_id,
                     uint64_t drop_host_id)
{
    Drover__DiskPlace place = DROVER__DISK_PLACE__INIT;
    place.disk_id = disk_id;
    place.add_host_id = add_host_id;
    place.drop_host_id = drop_host_id;
    COMMAND(disk_place, DISK_PLACE, &place);
    return world_apply(world, &command);
}

int disk_world_use(struct world *world, uint64_t disk_id, uint64_t host_id)
{
    Drover__DiskUse use = DROVER__DISK_USE__INIT;
    use.disk_id = disk_id;
    use.host_id = host_id;
    COMMAND(disk_use, DISK_USE, &use);
    return world_apply(world, &command);
}

int disk_world_made(struct world *world, uint64_t disk_id, uint64_t host_id)
{
    Drover__DiskMade made = DROVER__DISK_MADE__INIT;
    made.disk_id = disk_id;
    made.host_id = host_id;
    made.incarnation = run_of(world, host_id);
    made.changed_index = index_of(world, disk_id, host_id);
    COMMAND(disk_made, DISK_MADE, &made);
    return world_apply(world, &command);
}

int disk_world_ready(struct world *world, uint64_t disk_id, uint64_t host_id)
{
    Drover__DiskReady ready = DROVER__DISK_READY__INIT;
    ready.disk_id = disk_id;
    ready.host_id = host_id;
    ready.incarnation = run_of(world, host_id);
    ready.changed_index = index_of(world, disk_id, host_id);
    COMMAND(disk_ready, DISK_READY, &ready);
    return world_apply(world, &command);
}

int disk_world_gone(struct world *world, uint64_t disk_id, uint64_t host_id)
{
    Drover__DiskGone gone = DROVER__DISK_GONE__INIT;
    gone.disk_id = disk_id;
    gone.host_id = host_id;
    gone.incarnation = run_of(world, host_id);
    COMMAND(disk_gone, DISK_GONE, &gone);
    return world_apply(world, &command);
}

int disk_world_current(struct world *world, uint64_t disk_id, uint64_t host_id,
                       uint64_t copy_host_id)
{
    Drover__DiskCurrent current = DROVER__DISK_CURRENT__INIT;
    current.disk_id = disk_id;
    current.host_id = host_id;
    current.incarnation = run_of(world, host_id);
    current.copy_host_id = copy_host_id;
    current.changed_index =
        index_of(world, disk_id, copy_host_id != 0 ? copy_host_id : host_id);
    COMMAND(disk_current, DISK_CURRENT, &current);
    return world_apply(world, &command);
}

static int report_behind(struct world *world, uint64_t disk_id, uint64_t host_id, uint64_t copy_host_id, bool detached)
{
    Drover__DiskBehind behind = DROVER__DISK_BEHIND__INIT;
    behind.detached = detached;
    behind.disk_id = disk_id;
    behind.host_id = host_id;
    behind.incarnation = run_of(world, host_id);
    behind.copy_host_id = copy_host_id;
    behind.why = text_of("it did not answer");
    COMMAND(disk_behind, DISK_BEHIND, &behind);
    return world_apply(world, &command);
}

int disk_world_behind(struct world *world, uint64_t disk_id, uint64_t host_id,
                      uint64_t copy_host_id)
{
    return report_behind(world, disk_id, host_id, copy_host_id, false);
}

int disk_world_detached(struct world *world, uint64_t disk_id, uint64_t host_id)
{
    return report_behind(world, disk_id, host_id, host_id, true);
}

int disk_world_verified(struct world *world, uint64_t disk_id, uint64_t host_id, uint64_t differs_bytes)
{
    Drover__DiskVerified order = DROVER__DISK_VERIFIED__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    order.disk_id = disk_id;
    order.host_id = host_id;
    order.incarnation = cluster_state_host(world->state, host_id)->incarnation;
    order.verify_index = disk_world_disk(world, disk_id)->verify_index;
    order.differs_bytes = differs_bytes;
    command.what_case = DROVER__COMMAND__WHAT_DISK_VERIFIED;
    command.disk_verified = &order;
    return world_apply(world, &command);
}

int disk_world_unreadable(struct world *world, uint64_t disk_id, uint64_t host_id, const char *device)
{
    Drover__DiskUnreadable unreadable = DROVER__DISK_UNREADABLE__INIT;
    unreadable.disk_id = disk_id;
    unreadable.host_id = host_id;
    unreadable.incarnation = run_of(world, host_id);
    unreadable.device = text_of(device);
    COMMAND(disk_unreadable, DISK_UNREADABLE, &unreadable);
    return world_apply(world, &command);
}

int disk_world_promise(struct world *world, uint64_t percent)
{
    Drover__ClusterSet order = DROVER__CLUSTER_SET__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    order.setting = DROVER__CLUSTER_SETTING__CLUSTER_SETTING_PROMISE_PERCENT;
    order.value = percent;
    command.what_case = DROVER__COMMAND__WHAT_CLUSTER_SET;
    command.cluster_set = &order;
    return world_apply(world, &command);
}

void disk_world_hosts(struct world *world, unsigned host_count)
{
    world_hosts(world, host_count);
    if (cluster_state_view(world->state)->level >= 2) {
        assert_done(disk_world_promise(world, 100));
    }
    for (unsigned i = 1; i <= host_count; i++) {
        assert_done(disk_world_storage(world, i, 100 * GIB, ""));
    }
}

uint64_t disk_world_whole(struct world *world, const char *name)
{
    assert_done(disk_world_create(world, name, 40 * GIB, 0));
    uint64_t disk_id = world->result.result_id;
    const Drover__DiskRecord *disk = disk_world_disk(world, disk_id);
    for (size_t i = 0; i < disk->n_copies; i++) {
        assert_done(disk_world_made(world, disk_id, disk->copies[i]->host_id));
        disk = disk_world_disk(world, disk_id);
    }
    assert_done(disk_world_current(world, disk_id, disk->copies[0]->host_id, 0));
    return disk_id;
}

int disk_world_vm(struct world *world, const char *name, const char *const *disks,
                  const uint64_t *sizes, size_t count)
{
    Drover__DiskSpec specs[LIMIT_VM_DISKS];
    Drover__DiskSpec *spec_list[LIMIT_VM_DISKS];
    Drover__DiskCreate news[LIMIT_VM_DISKS];
    Drover__DiskCreate *new_list[LIMIT_VM_DISKS];
    char uids[LIMIT_VM_DISKS][17];
    Drover__VmSpec spec = DROVER__VM_SPEC__INIT;
    Drover__VmCreate create = DROVER__VM_CREATE__INIT;
    for (size_t i = 0; i < count; i++) {
        drover__disk_spec__init(&specs[i]);
        spec_list[i] = &specs[i];
        if (sizes[i] == 0) {
            specs[i].disk = text_of(disks[i]);
            continue;
        }
        Drover__DiskCreate *order = &news[create.n_new_disks];
        order_disk(order, uids[i], next_uid(world) + (unsigned)i);
        order->name = text_of(disks[i]);
        order->size_bytes = sizes[i];
        order->vm_disk = (uint32_t)i + 1;
        new_list[create.n_new_disks++] = order;
    }
    spec.name = text_of(name);
    spec.memory_bytes = 128 * MIB;
    spec.cpus = 1;
    spec.kernel = text_of("/boot/vmlinuz");
    spec.disks = spec_list;
    spec.n_disks = count;
    spec.ha = true;
    create.spec = &spec;
    create.new_disks = new_list;
    create.wanted = DROVER__VM_WANTED__VM_WANTED_RUNNING;
    COMMAND(vm_create, VM_CREATE, &create);
    return world_apply(world, &command);
}
