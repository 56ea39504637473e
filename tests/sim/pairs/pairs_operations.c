/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The operations that sim_pairs pairs, and their effects. web has the disks "root" and "data", the snapshot "early" and
 * two backups. The disk "spare" is unattached, and "old" is in the recycle bin.
 */
#include <string.h>

#include "consensus/state/backup/backup.h"
#include "consensus/state/storage/disk.h"
#include "consensus/state/storage/disk_copy.h"
#include "consensus/state/storage/snapshot.h"
#include "tests/sim/pairs/pairs.h"

enum { ROOT = 1, DATA, SPARE, OLD }; /* ids of disks */

static const Drover__ClusterState *view(const struct pairs *sim)
{
    return cluster_state_view(sim->world.state);
}

/* A restore replaces it. */
static const Drover__DiskRecord *root(const struct pairs *sim)
{
    static const Drover__DiskRecord none = DROVER__DISK_RECORD__INIT;
    const Drover__VmRecord *vm = world_vm(&sim->world, PAIRS_WEB);
    return vm != NULL ? disk_find(view(sim), vm->spec->disks[0]->disk_id) : &none;
}

static uint64_t host_of_web(const struct pairs *sim)
{
    uint64_t host_id;
    (void)pairs_vmm_of_web(sim, &host_id);
    return host_id;
}

static bool is_specified(const struct pairs *sim, uint64_t disk_id)
{
    const Drover__VmRecord *vm = world_vm(&sim->world, PAIRS_WEB);
    bool found = false;
    for (size_t i = 0; vm != NULL && i < vm->spec->n_disks; i++) {
        found |= vm->spec->disks[i]->disk_id == disk_id && !vm->spec->disks[i]->leaves;
    }
    return found;
}

/* The guest has it, or gets it when it runs again. */
static bool has_disk(const struct pairs *sim, uint64_t disk_id)
{
    const struct pairs_vmm *vmm = pairs_vmm_of_web(sim, NULL);
    return vmm != NULL && !vmm->paused ? pairs_vmm_has_disk(vmm, disk_id) : is_specified(sim, disk_id);
}

static bool has_snapshot(const struct pairs *sim, const char *name, bool (*is)(const Drover__DiskSnapshot *))
{
    bool found = false;
    for (size_t d = 0; d < view(sim)->n_disks; d++) {
        const Drover__DiskRecord *disk = view(sim)->disks[d];
        for (size_t i = 0; i < disk->n_snapshots; i++) {
            found |= strcmp(disk->snapshots[i]->name, name) == 0 && is(disk->snapshots[i]);
        }
    }
    return found;
}

static bool is_ready(const Drover__DiskRecord *disk)
{
    return disk != NULL && disk->bin_id == 0 && !disk->removing && !disk_is_being_created(disk) && disk->backup == NULL;
}

static bool has_vm(const struct pairs *sim, const char *name, enum pairs_origin origin)
{
    bool found = false;
    for (size_t i = 0; i < view(sim)->n_vms; i++) {
        const Drover__VmSpec *spec = view(sim)->vms[i]->spec;
        const Drover__DiskRecord *disk = disk_find(view(sim), spec->disks[0]->disk_id);
        found |= strcmp(spec->name, name) == 0 && sim->disks[disk->slot].origin == origin && is_ready(disk);
    }
    return found;
}

#define EFFECT(name, condition)                                                                                        \
    static bool name(const struct pairs *sim)                                                                          \
    {                                                                                                                  \
        return (condition);                                                                                            \
    }

/* clang-format off */
EFFECT(is_on_2, host_of_web(sim) == 2)
EFFECT(is_on_3, host_of_web(sim) == 3)
EFFECT(has_left_1, host_of_web(sim) != 1)
EFFECT(is_off, host_of_web(sim) == 0)
EFFECT(has_rebooted, sim->boots > 1)
EFFECT(has_two_cpus, is_off(sim) ? root(sim)->vm_id != 0 && world_vm(&sim->world, PAIRS_WEB)->spec->cpus == 2
                                 : pairs_vmm_of_web(sim, NULL)->cpus == 2)
EFFECT(is_plugged, has_disk(sim, SPARE))
EFFECT(is_withdrawn, !is_specified(sim, SPARE))
EFFECT(is_unplugged, !has_disk(sim, DATA))
EFFECT(is_deleted, world_vm(&sim->world, PAIRS_WEB) == NULL)
EFFECT(is_moved, disk_copy_usable(root(sim), 3) ||
                 (disk_find(view(sim), ROOT) != NULL && disk_copy_usable(disk_find(view(sim), ROOT), 3)))
EFFECT(is_in_hdd, root(sim)->pool_id != 0 && has_disk(sim, root(sim)->disk_id))
EFFECT(is_evacuated, !disk_copy_usable(root(sim), 2))
EFFECT(is_single, root(sim)->copies_wanted <= 1) /* every run checks that disks have the replicas that they want */
EFFECT(is_grown, root(sim)->size_bytes == 2 * GIB)
EFFECT(is_cached, root(sim)->writeback)
EFFECT(is_verified, root(sim)->verified_unix_ms != 0 || root(sim)->disk_id != ROOT || is_single(sim))
EFFECT(is_taken, has_snapshot(sim, "late", snapshot_is_taken))
EFFECT(is_not_taking, !has_snapshot(sim, "late", snapshot_is_taking))
EFFECT(is_pruned, !has_snapshot(sim, "early", snapshot_is_taken))
EFFECT(is_rolled_back, sim->disks[root(sim)->slot].origin == PAIRS_SNAPSHOT && has_disk(sim, root(sim)->disk_id))
EFFECT(is_restored, has_vm(sim, "web", PAIRS_BACKUP) && has_disk(sim, root(sim)->disk_id))
EFFECT(is_restored_beside, has_vm(sim, "beside", PAIRS_BACKUP))
EFFECT(is_cloned, has_vm(sim, "twin", PAIRS_SNAPSHOT))
EFFECT(has_new_disk, is_ready(disk_find_name(view(sim), "new")))
EFFECT(lacks_spare, !is_ready(disk_find(view(sim), SPARE)))
EFFECT(has_old, is_ready(disk_find(view(sim), OLD)))
EFFECT(lacks_old, disk_find(view(sim), OLD) == NULL)
EFFECT(has_new_target, strcmp(view(sim)->backup_target->folder, "/srv/other") == 0)
/* clang-format on */

static bool is_backed_up(const struct pairs *sim)
{
    bool found = false;
    for (size_t i = 0; i < view(sim)->n_backups; i++) {
        const Drover__BackupRecord *backup = view(sim)->backups[i];
        found |= backup->backup_id > sim->backup_ids[1] && backup->state == DROVER__BACKUP_STATE__BACKUP_STATE_DONE;
    }
    return found;
}

static void add_cpu(json_t *spec)
{
    (void)json_object_set_new(spec, "cpus", json_integer(2));
}

static void plug(json_t *spec)
{
    const char *mount = json_is_true(json_object_get(spec, "container")) ? "/spare" : NULL;
    (void)json_array_append_new(json_object_get(spec, "disks"),
                                json_pack("{s:s, s:s*}", "disk", "spare", "mount", mount));
}

static void unplug(json_t *spec)
{
    (void)json_array_remove(json_object_get(spec, "disks"), 1);
}

static void crash_agent(struct pairs *sim)
{
    pairs_start(&sim->hosts[1]);
}

static void crash_vmm(struct pairs *sim)
{
    struct pairs_host *host = &sim->hosts[host_of_web(sim)];
    for (unsigned i = 0; i < PAIRS_VMMS; i++) {
        host->vmms[i].quits |= host->vmms[i].vm_id == PAIRS_WEB;
    }
}

static void reset_peer(struct pairs *sim)
{
    pairs_cut(&sim->hosts[2]);
    pairs_start(&sim->hosts[2]);
}

static void reset_all(struct pairs *sim)
{
    for (unsigned id = 1; id <= PAIRS_HOSTS; id++) {
        pairs_cut(&sim->hosts[id]);
        pairs_start(&sim->hosts[id]);
    }
    pairs_elect(sim);
}

#define RESTART .is_long = true, .restarts = true, .may_power = PAIRS_RUNS

/* clang-format off */
static const struct pairs_operation operations[] = {
    {"migrate", .command = "vm migrate", "POST /vms/web/migrate {'target':'host2'}", .is_long = true, .effect = is_on_2},
    {"migrate_far", .command = "vm migrate", "POST /vms/web/migrate {'target':'host3'}", .is_long = true, .effect = is_on_3},
    {"cancel", .command = "vm cancel", "POST /vms/web/cancel", .needs_other = true},
    {"start", .command = "vm start", "POST /vms/web/start", .power = PAIRS_RUNS},
    {"pause", .command = "vm pause", "POST /vms/web/pause", .power = PAIRS_PAUSED},
    {"shutdown", .command = "vm shutdown", "POST /vms/web/stop", .is_long = true, .power = PAIRS_OFF, .restarts = true},
    {"kill", .command = "vm kill", "POST /vms/web/kill", .power = PAIRS_OFF, .restarts = true},
    {"reboot", .command = "vm reboot", "POST /vms/web/restart", RESTART, .effect = has_rebooted},
    {"reset", .command = "vm reset", "POST /vms/web/restart {'kill':true}", RESTART, .effect = has_rebooted},
    {"set_restart", .command = "vm set", "POST /vms/web/restart", add_cpu, RESTART, .effect = has_two_cpus, .lasts = true},
    {"plug", .command = "vm set", "PUT /vms/web", plug, .is_long = true, .effect = is_plugged, .has_failed = is_withdrawn,
     .lasts = true},
    {"unplug", .command = "vm set", "PUT /vms/web", unplug, .is_long = true, .effect = is_unplugged, .lasts = true},
    {"delete", .command = "vm delete", "DELETE /vms/web?disks=yes", .needs_other = true, .effect = is_deleted, .power = PAIRS_OFF,
     .replaces = true},
    {"clone", .command = "vm clone", "POST /vms/web/clone {'name':'twin','snapshot':'early','start':true}", .is_long = true,
     .effect = is_cloned, .lasts = true},
    {"restore", .command = "vm restore", "POST /backups/$B/restore {'start':true}", RESTART, .effect = is_restored, .lasts = true,
     .replaces = true},
    {"restore_off", .command = "vm restore", "POST /backups/$B/restore {'start':true,'restart':false}", RESTART, .needs_off = true,
     .power = PAIRS_RUNS, .effect = is_restored, .lasts = true, .replaces = true},
    {"restore_all", .command = "vm restore", "POST /backups/restore {'vms':[{'backup':$B,'start':true}]}", RESTART,
     .effect = is_restored, .lasts = true, .replaces = true},
    {"restore_beside", .command = "vm restore", "POST /backups/$B/restore {'name':'beside'}", .is_long = true,
     .effect = is_restored_beside, .lasts = true},
    {"snapshot", .command = "snapshot create", "POST /vms/web/snapshots {'name':'late'}", .is_long = true, .effect = is_taken,
     .has_failed = is_not_taking, .lasts = true},
    {"rollback", .command = "snapshot rollback", "POST /vms/web/back {'to':'early','restart':true}", RESTART,
     .effect = is_rolled_back, .lasts = true, .replaces = true},
    {"rollback_off", .command = "snapshot rollback", "POST /vms/web/back {'to':'early','save':true}", .is_long = true, .needs_off = true,
     .restarts = true, .effect = is_rolled_back, .lasts = true, .replaces = true},
    {"prune", .command = "snapshot delete", "DELETE /vms/web/snapshots/early", .is_long = true, .effect = is_pruned, .lasts = true},
    {"move", .command = "disk move", "POST /disks/$D/move {'from':'host2','to':'host3'}", .is_long = true, .effect = is_moved},
    {"pool_move", .command = "disk move", "POST /disks/$D/move-pool {'pool':'hdd','leave_snapshots':true}", .is_long = true,
     .effect = is_in_hdd, .lasts = true},
    {"pool_move_off", .command = "disk move", "POST /vms/web/move-pool {'pool':'hdd','leave_snapshots':true}", .is_long = true,
     .needs_off = true, .restarts = true, .effect = is_in_hdd, .lasts = true},
    {"one_replica", .command = "disk replicas", "POST /disks/$D/copies {'copies':1}", .effect = is_single},
    {"resize", .command = "disk resize", "POST /disks/$D/grow {'size':'2G'}", .effect = is_grown, .lasts = true},
    {"cache", .command = "disk set", "POST /disks/$D/set {'cache':'writeback'}", .effect = is_cached, .lasts = true},
    {"verify", .command = "disk verify", "POST /disks/$D/verify", .is_long = true, .effect = is_verified},
    {"disk_create", .command = "disk create", "POST /disks {'name':'new','size':'1G'}", .effect = has_new_disk, .lasts = true},
    {"disk_clone", .command = "disk clone", "POST /disks/root/clone {'name':'new','snapshot':'early'}", .effect = has_new_disk,
     .lasts = true},
    {"disk_snapshot", .command = "disk snapshot", "POST /disks/spare/snapshots {'name':'late'}", .effect = is_taken,
     .has_failed = is_not_taking},
    {"disk_delete", .command = "disk delete", "DELETE /disks/spare", .effect = lacks_spare, .lasts = true},
    {"disk_undelete", .command = "disk undelete", "POST /bin/$R/undelete", .effect = has_old, .lasts = true},
    {"empty_bin", .command = "recycle-bin empty", "DELETE /bin", .effect = lacks_old},
    {"backup", .command = "backup run", "POST /vms/web/backup", .is_long = true, .effect = is_backed_up, .lasts = true},
    {"backup_delete", .command = "backup delete", "DELETE /backups/$B", .is_long = true},
    {"backup_undelete", .command = "backup undelete", "POST /backups/$B/undelete", .needs_other = true},
    {"backup_target", .command = "backup target", "PUT /backups {'to':'/srv/other'}", .effect = has_new_target, .lasts = true},
    {"backup_schedule", .command = "backup schedule", "PUT /backups/policies {'vm':'web','days':1}"},
    {"drain", .command = "node drain", "POST /nodes/host1/drain", .is_long = true, .effect = has_left_1},
    {"drain_replicas", .command = "node drain", "POST /nodes/host2/drain {'replicas':true}", .is_long = true, .effect = is_evacuated},
    {"drain_third", .command = "node drain", "POST /nodes/host3/drain"},
    {"undrain", .command = "node undrain", "POST /nodes/host1/undrain"},
    {"host_shutdown", .command = "node shutdown", "POST /nodes/host1/shutdown {'vms':'move'}", .is_long = true, .effect = has_left_1,
     .restarts = true, .stops_hosts = true},
    {"peer_shutdown", .command = "node shutdown", "POST /nodes/host2/shutdown {'vms':'move'}", .restarts = true, .stops_hosts = true},
    {"cluster_shutdown", .command = "cluster shutdown", "POST /cluster/shutdown {'vms':'stop'}", .is_long = true, .effect = is_off,
     .restarts = true, .stops_hosts = true},
    {"task_cancel", .command = "task cancel", "POST /tasks/$T/cancel", .needs_other = true, .may_power = PAIRS_RUNS},
    {"host_fails", .cuts = 1, .is_long = true, .restarts = true},
    {"peer_fails", .cuts = 2, .is_long = true, .restarts = true},
    {"third_fails", .cuts = 3, .restarts = true},
    {"peer_resets", .failure = reset_peer, .is_long = true, .restarts = true},
    {"all_reset", .failure = reset_all, .restarts = true},
    {"leader_changes", .failure = pairs_elect},
    {"agent_crashes", .failure = crash_agent},
    {"vmm_crashes", .failure = crash_vmm, .restarts = true},
};
/* clang-format on */

const struct pairs_operation *pairs_operation_at(size_t index)
{
    return index < sizeof(operations) / sizeof(operations[0]) ? &operations[index] : NULL;
}
