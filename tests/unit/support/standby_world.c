/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/support/standby_world.h"

#include <stdio.h>
#include <string.h>

#include "base/arena.h"
#include "base/cleanup.h"
#include "consensus/state/record.h"
#include "consensus/state/standby/standby_status.h"
#include "consensus/state/storage/disk_copy.h"
#include "node-agent/decide/storage/snapshot_plan.h"
#include "tests/unit/support/unit.h"

#define SECRET "0123456789abcdef0123456789abcdef"

static unsigned calls; /* for random digits, since a first site was made: a seed alone is as in a row of them */

const Drover__ClusterState *standby_world_record(const struct world *world)
{
    return cluster_state_view(world->state);
}

const Drover__Site *standby_world_site(const struct world *world)
{
    return standby_world_record(world)->sites[0];
}

static int set_site(struct world *world, Drover__Site *site)
{
    Drover__SiteSet set = DROVER__SITE_SET__INIT;
    set.site = site;
    COMMAND(site_set, SITE_SET, &set);
    return world_apply(world, &command);
}

void standby_world_init(struct world *world, unsigned host_count, bool dials, uint32_t every_minutes)
{
    char *addresses[] = {TEXT("office.example.org:7402")};
    Drover__Site site = DROVER__SITE__INIT;
    calls = dials ? calls : 0;
    world_init(world);
    world->now_unix_ms = UINT64_C(1798000000) * 1000;
    disk_world_hosts(world, host_count);
    standby_world_record(world)->cluster_id[0] = dials ? '2' : '1';
    site.name = TEXT(dials ? "office" : "cellar");
    site.dials = dials;
    site.key = TEXT(SECRET SECRET);
    site.addresses = addresses;
    site.n_addresses = dials;
    site.port = STANDBY_PORT;
    site.every_minutes = every_minutes;
    assert_done(set_site(world, &site));
}

int standby_world_take_new(struct world *world)
{
    Drover__Site site = *standby_world_site(world);
    site.takes_new = true;
    site.key = TEXT("");
    return set_site(world, &site);
}

int standby_world_moves(struct world *world, bool moves)
{
    Drover__Site site = *standby_world_site(world);
    site.no_moves = !moves;
    site.key = TEXT("");
    return set_site(world, &site);
}

const Drover__Standby *standby_world_find(const struct world *world, const char *name)
{
    const Drover__ClusterState *record = standby_world_record(world);
    for (size_t i = 0; i < record->n_standbys; i++) {
        if (!record->standbys[i]->leaves && strcmp(record->standbys[i]->name, name) == 0) {
            return record->standbys[i];
        }
    }
    return NULL;
}

void standby_world_random(char ret_text[STANDBY_START_RANDOM + 1])
{
    calls++;
    memset(ret_text, 'a', STANDBY_START_RANDOM);
    ret_text[STANDBY_START_RANDOM] = '\0';
    for (unsigned i = 0; i < STANDBY_START_DISKS; i++) {
        for (unsigned k = 0; k < 8; k++) {
            ret_text[48 * i + k] = "0123456789abcdef"[(calls << 5 | i) >> (28 - 4 * k) & 15];
        }
    }
}

static void order_disk(Drover__DiskCreate *disk, char *uid, uint32_t vm_disk)
{
    drover__disk_create__init(disk);
    uid[16] = '\0';
    disk->uid = uid;
    disk->secret = TEXT(SECRET);
    disk->size_bytes = vm_disk != 0 ? 2 * GIB : 4 * MIB;
    disk->vm_disk = vm_disk;
}

int standby_world_vm(struct world *world, const char *name, unsigned disk_count, const Drover__VmSpec *like)
{
    Drover__DiskSpec disks[LIMIT_VM_DISKS], *disk_list[LIMIT_VM_DISKS];
    Drover__DiskCreate made[STANDBY_START_DISKS], *made_list[STANDBY_START_DISKS];
    Drover__NicSpec nic = DROVER__NIC_SPEC__INIT, *nics[] = {&nic};
    Drover__VmSpec spec = like != NULL ? *like : (Drover__VmSpec)DROVER__VM_SPEC__INIT;
    Drover__VmCreate create = DROVER__VM_CREATE__INIT;
    char random[STANDBY_START_RANDOM + 1];
    standby_world_random(random);
    for (size_t i = 0; i < disk_count + spec.n_disks; i++) {
        drover__disk_spec__init(&disks[i]);
        disk_list[i] = i < disk_count ? &disks[i] : spec.disks[i - disk_count];
    }
    create.n_new_disks = disk_count + (strcmp(spec.firmware, "uefi") == 0);
    for (size_t i = 0; i < create.n_new_disks; i++) {
        order_disk(made_list[i] = &made[i], random + 48 * i, i < disk_count ? (uint32_t)i + 1 : 0);
    }
    spec.name = TEXT(name);
    spec.memory_bytes = 128 * MIB;
    spec.cpus = 1;
    spec.kernel =
        spec.kernel[0] != '\0' || spec.firmware[0] != '\0' || spec.container ? spec.kernel : TEXT("/boot/vmlinuz");
    spec.disks = disk_list;
    spec.n_disks += disk_count;
    spec.nics = spec.n_nics > 0 ? spec.nics : nics;
    spec.n_nics += spec.n_nics == 0;
    spec.ha = true;
    create.spec = &spec;
    create.new_disks = made_list;
    create.wanted = WANTED(RUNNING);
    COMMAND(vm_create, VM_CREATE, &create);
    return world_apply(world, &command);
}

int standby_world_add_disk(struct world *world, const Drover__VmRecord *vm)
{
    Drover__DiskSpec disk = DROVER__DISK_SPEC__INIT, *disks[LIMIT_VM_DISKS + 1];
    Drover__DiskCreate made, *made_list[] = {&made};
    Drover__VmSpec spec = *vm->spec;
    Drover__VmUpdate update = DROVER__VM_UPDATE__INIT;
    char random[STANDBY_START_RANDOM + 1];
    standby_world_random(random);
    memcpy(disks, spec.disks, spec.n_disks * sizeof(Drover__DiskSpec *));
    disks[spec.n_disks++] = &disk;
    spec.disks = disks;
    order_disk(&made, random, (uint32_t)spec.n_disks);
    update.vm_id = vm->vm_id;
    update.spec = &spec;
    update.new_disks = made_list;
    update.n_new_disks = 1;
    COMMAND(vm_update, VM_UPDATE, &update);
    return world_apply(world, &command);
}

int standby_world_delete(struct world *world, uint64_t vm_id)
{
    Drover__VmDelete order = DROVER__VM_DELETE__INIT;
    order.vm_id = vm_id;
    order.disks = true;
    COMMAND(vm_delete, VM_DELETE, &order);
    return world_apply(world, &command);
}

int standby_world_undelete(struct world *world, uint64_t vm_id)
{
    const Drover__ClusterState *record = standby_world_record(world);
    Drover__BinBack order = DROVER__BIN_BACK__INIT;
    for (size_t i = 0; i < record->n_bin; i++) {
        order.bin_id =
            record->bin[i]->vm != NULL && record->bin[i]->vm->vm_id == vm_id ? record->bin[i]->bin_id : order.bin_id;
    }
    COMMAND(bin_back, BIN_BACK, &order);
    return world_apply(world, &command);
}

int standby_world_turn(struct world *world, const Drover__Standby *standby, Drover__StandbyStep step)
{
    Drover__StandbyTurn turn = DROVER__STANDBY_TURN__INIT;
    turn.step = step;
    turn.site_id = standby->site_id;
    turn.key = standby->key;
    COMMAND(standby_turn, STANDBY_TURN, &turn);
    return world_apply(world, &command);
}

int standby_world_boot(struct world *world, uint64_t host_id, const char *boot, bool cold)
{
    const Drover__HostRecord *before = world_host(world, host_id);
    Drover__HostUp up = DROVER__HOST_UP__INIT;
    up.host_id = host_id;
    up.boot_id = up.incarnation = TEXT(boot);
    up.memory_bytes = before->memory_bytes;
    up.cpus = before->cpus;
    up.watchdog_ms = before->watchdog_ms;
    up.version = before->version;
    up.cold = cold;
    COMMAND(host_up, HOST_UP, &up);
    return world_apply(world, &command);
}

/* ---- hosts ------------------------------------------------------------------------- */

/* The host that can fill another copy; 0: none. */
static uint64_t source_of(const struct world *world, const Drover__DiskRecord *disk, unsigned up)
{
    const Drover__VmRecord *vm = disk->vm_id != 0 ? world_vm(world, disk->vm_id) : NULL;
    uint64_t owner_id = vm != NULL ? vm->owner_host_id : 0, found_id = 0;
    for (size_t i = 0; i < disk->n_copies; i++) {
        uint64_t host_id = disk->copies[i]->host_id;
        bool can =
            disk->copies[i]->state == CURRENT && (up >> host_id & 1) != 0 && (owner_id == 0 || owner_id == host_id);
        found_id = can ? host_id : found_id;
    }
    return found_id;
}

static bool tend_copy(struct world *world, const Drover__DiskRecord *disk, const Drover__DiskCopy *copy, unsigned up)
{
    uint64_t disk_id = disk->disk_id, host_id = copy->host_id, source_id = source_of(world, disk, up);
    const Drover__DiskCopy *other = disk_copy_other(disk, host_id);
    if (copy->state == MAKING && !copy->made) {
        return disk_world_made(world, disk_id, host_id) == 0;
    }
    if (copy->state == MAKING) {
        return (other == NULL || (other->state == MAKING && other->made)) &&
               disk_world_current(world, disk_id, host_id, 0) == 0;
    }
    if (copy->state == REMOVING) {
        return disk_world_gone(world, disk_id, host_id) == 0;
    }
    if (copy->state != CURRENT) {
        return source_id != 0 && (copy->state == BEHIND ? disk_world_ready(world, disk_id, host_id)
                                                        : disk_world_current(world, disk_id, source_id, host_id)) == 0;
    }
    const Drover__VmRecord *vm = disk->vm_id != 0 ? world_vm(world, disk->vm_id) : NULL;
    return vm != NULL && vm->owner_host_id == host_id && other != NULL && other->state == CURRENT &&
           (up >> other->host_id & 1) == 0 && disk_world_behind(world, disk_id, host_id, other->host_id) == 0;
}

bool standby_world_tend_disk(struct world *world, uint64_t host_id, unsigned up)
{
    const Drover__ClusterState *record = standby_world_record(world);
    for (size_t i = 0; i < record->n_disks; i++) {
        const Drover__DiskCopy *copy = disk_copy(record->disks[i], host_id);
        if (copy != NULL && tend_copy(world, record->disks[i], copy, up)) {
            return true;
        }
    }
    return false;
}

bool standby_world_tend_snapshot(struct world *world, uint64_t host_id, const struct snapshot_task *task, unsigned up)
{
    Drover__SnapshotGone gone = DROVER__SNAPSHOT_GONE__INIT;
    Drover__SnapshotTaken taken = DROVER__SNAPSHOT_TAKEN__INIT;
    uint64_t host_ids[LIMIT_HOSTS + 1] = {host_id};
    gone.snapshot_id = taken.snapshot_id = task->snapshot_id;
    gone.host_id = taken.host_id = host_id;
    gone.incarnation = taken.incarnation = world_host(world, host_id)->incarnation;
    if (task->kind == SNAPSHOT_TASK_REMOVE) {
        COMMAND(snapshot_gone, SNAPSHOT_GONE, &gone);
        return world_apply(world, &command) == 0;
    }
    taken.still = !task->order.writes;
    taken.tracked = task->order.step == DISK_SNAPSHOT_TRACK;
    taken.epoch_high = task->epoch_high;
    taken.problem = TEXT(task->kind == SNAPSHOT_TASK_GIVE_UP ? "the VM has come here" : "");
    taken.host_ids = host_ids;
    taken.n_host_ids = 1;
    for (size_t i = 0; i < task->host_count; i++) {
        host_ids[taken.n_host_ids] = task->host_ids[i];
        taken.n_host_ids += up >> task->host_ids[i] & 1;
    }
    COMMAND(snapshot_taken, SNAPSHOT_TAKEN, &taken);
    return task->kind != SNAPSHOT_TASK_NONE && world_apply(world, &command) == 0;
}

Drover__SiteNews *standby_world_news(const struct world *world)
{
    CLEANUP(arena_done) struct arena arena = {0};
    Drover__SiteNews news;
    standby_status_own(standby_world_record(world), standby_world_site(world), &arena, &news);
    news.unix_ms = world->now_unix_ms;
    Drover__SiteNews *copy = record_copy(&news);
    assert_true(copy != NULL && !arena.failed);
    return copy;
}
