/* SPDX-License-Identifier: Apache-2.0 */
/* clang-format off */
/*
 * sim_years: a cluster of three hosts over three years, by seed. Each night has its snapshots, backups and proofs. Hosts are updated, lost and
 * replaced; storage and NAS are full, or away; clocks are wrong by a year, or at 1970; summer time begins and ends; people make and delete VMs.
 *   sim_years --seeds A-B [--days N] [--trace]     exit 1 with the seed that fails
 *   sim_years --seeds A-B --mutate NAME            with one rule broken: exit 0 when a seed finds it
 *   sim_years --mutate list                        those rules
 */
/* clang-format on */
#include "consensus/placement/placement.h"
#include "consensus/state/backup/backup.h"
#include "consensus/state/cluster_state.h"
#include "tests/sim/years.h"

#include <getopt.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/check.h"
#include "base/err.h"
#include "consensus/state/auth/access_audit.h"
#include "consensus/state/storage/disk_copy.h"
#include "node-agent/decide/cluster/cluster_clock.h"
#include "node-agent/decide/leader/controller_private.h"

#define BEGIN_MS      (UINT64_C(1798000000) * 1000) /* 2026-12-22 */
#define DAYS_DEFAULT  1100u
#define TICKS_A_DAY   (DAY_MS / YEARS_TICK_MS)
#define ROUNDS_MOST   2000u
#define VMS           7u
#define VMS_MOST      400u /* that there ever are */
#define COPIES_MOST   400000u
#define WRITTEN_BYTES (UINT64_C(1) << 20)

#define COMMAND(member, case_, value)                                                                                  \
    Drover__Command command = DROVER__COMMAND__INIT;                                                                   \
    command.what_case = DROVER__COMMAND__WHAT_##case_;                                                                 \
    command.member = (value)

static const struct {
    const char *name, *broken;
} mutations[YEARS_MUTATION_COUNT] = {
    [YEARS_MUTATION_NONE] = {"none", ""},
    [YEARS_MUTATION_OWN_CLOCK] = {"own-clock", "each host goes by its own clock, whatever the others' say"},
    [YEARS_MUTATION_KEEP_ALL] = {"keep-all", "backups that are due to go stay"},
    [YEARS_MUTATION_FORGET_MORE] = {"forget-more", "a backup goes that the rules keep"},
    [YEARS_MUTATION_NO_THINNING] = {"no-thinning", "automatic snapshots stay"},
    [YEARS_MUTATION_THIN_MORE] = {"thin-more", "automatic snapshots go when the clock says so, and be it wrong"},
    [YEARS_MUTATION_LEFT_FAILED] = {"left-failed", "the record of a deleted VM's backup that failed stays"},
    [YEARS_MUTATION_LEFT_SHOT] = {"left-shot", "a backup's snapshot stays when no other backup follows"},
    [YEARS_MUTATION_NO_PROOF] = {"no-proof", "some VMs' backups are never tried"},
    [YEARS_MUTATION_SKIP_NIGHT] = {"skip-night", "some VMs are never backed up"},
};

static char *text_of(const char *text)
{
    return (char *)(uintptr_t)text;
}

static const Drover__ClusterState *view(const struct years *years)
{
    return cluster_state_view(years->world.state);
}

unsigned years_below(struct years *years, unsigned limit)
{
    years->random = years->random * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    CHECK(limit > 0);
    return (unsigned)((years->random >> 33) % limit);
}

/* On average once in so many days, asked each tick. */
static bool happens(struct years *years, unsigned days)
{
    return years_below(years, days * TICKS_A_DAY) < years->step_ms / YEARS_TICK_MS;
}

void years_note(const struct years *years, const char *format, ...)
{
    if (years->trace) {
        va_list arguments;
        time_t now = (time_t)(years->now_ms / 1000);
        struct tm parts;
        char text[32];
        (void)strftime(text, sizeof(text), "%Y-%m-%d %H:%M", localtime_r(&now, &parts));
        (void)printf("%s ", text);
        va_start(arguments, format);
        (void)vprintf(format, arguments);
        va_end(arguments);
        (void)putchar('\n');
    }
}

void years_fail(struct years *years, const char *format, ...)
{
    if (years->failed == NULL) {
        va_list arguments;
        va_start(arguments, format);
        (void)vsnprintf(years->text, sizeof(years->text), format, arguments);
        va_end(arguments);
        years->failed = years->text;
        years_note(years, "FAILED: %s", years->text);
    }
}

struct years_vm *years_vm(struct years *years, uint64_t vm_id)
{
    for (size_t i = 0; i < years->vm_count; i++) {
        if (years->vms[i].vm_id == vm_id) {
            return &years->vms[i];
        }
    }
    CHECK(false);
    return NULL;
}

uint64_t years_wall_ms(const struct years *years, const struct years_host *host)
{
    const Drover__ClusterState *record = view(years);
    uint64_t clocks[LIMIT_HOSTS];
    size_t count = 0;
    for (size_t i = 0; i < years->host_count; i++) {
        if (years->hosts[i].up) {
            clocks[count++] = years->now_ms + (uint64_t)years->hosts[i].clock_off_ms;
        }
    }
    return years->mutation == YEARS_MUTATION_OWN_CLOCK || count == 0
               ? years->now_ms + (uint64_t)host->clock_off_ms
               : cluster_clock_agree(clocks, count,
                                     record->n_events > 0 ? record->events[record->n_events - 1]->unix_ms : 0);
}

const struct daily_schedule_clock *years_clock(struct years *years, const struct years_host *host)
{
    uint64_t now_unix_ms = years_wall_ms(years, host);
    if (years->clock.now_unix_ms != now_unix_ms) {
        years->clock = daily_schedule_clock_at(now_unix_ms);
    }
    return &years->clock;
}

/* The last backups of each VM, for a trace that failed. */
static void show_backups(const struct years *years)
{
    for (size_t i = 0; i < view(years)->n_vms; i++) {
        const Drover__VmRecord *vm = view(years)->vms[i];
        years_note(years, "VM %" PRIu64 " is on host %" PRIu64 ", wanted %d", vm->vm_id, vm->owner_host_id, vm->wanted);
    }
    for (size_t i = 0; i < years->host_count; i++) {
        const struct years_host *host = &years->hosts[i];
        years_note(years, "host %" PRIu64 ": up %d, saves %d of backup %" PRIu64 " until %" PRId64 " h", host->id,
                   host->up, host->task.step, host->task.backup_id,
                   (int64_t)(host->task_end_ms - years->now_ms) / (int64_t)HOUR_MS);
    }
    static const char *const states[] = {"?", "waiting", "running", "done", "failed"};
    for (size_t i = 0; i < view(years)->n_backups; i++) {
        const Drover__BackupRecord *backup = view(years)->backups[i];
        if (years->at_ms[backup->backup_id] + 4 * DAY_MS > years->now_ms || backup->vm_id == 0 ||
            world_vm(&years->world, backup->vm_id) == NULL) {
            years_note(years,
                       "backup %" PRIu64 " of VM %" PRIu64 ": %s, %" PRIu64 " h ago, dated %" PRId64 " h from now %s",
                       backup->backup_id, backup->vm_id, states[backup->state],
                       (years->now_ms - years->at_ms[backup->backup_id]) / HOUR_MS,
                       (int64_t)(backup->unix_ms - years->now_ms) / (int64_t)HOUR_MS, backup->problem);
        }
    }
}

/* ---- the log --------------------------------------------------------------------------- */

/* Before a command of world's own is applied; false: there is no leader. */
static bool stamp(struct years *years)
{
    if (years->leader == NULL) {
        return false;
    }
    years->world.now_unix_ms = years_wall_ms(years, years->leader);
    while (years->world.index + 2 >= years->at_size) {
        size_t before = years->at_size;
        years->at_size = years->at_size * 2 + 1024;
        years->at_ms = reallocarray(years->at_ms, years->at_size, sizeof(*years->at_ms));
        CHECK(years->at_ms != NULL);
        memset(years->at_ms + before, 0, (years->at_size - before) * sizeof(*years->at_ms));
    }
    years->at_ms[years->world.index + 1] = years->now_ms;
    return true;
}

int years_apply(struct years *years, Drover__Command *command)
{
    return stamp(years) ? world_apply(&years->world, command) : DROVER_ENOTLEADER;
}

#define APPLY(years, expression) (stamp(years) ? (expression) : DROVER_ENOTLEADER)

/* ---- hosts ----------------------------------------------------------------------------- */

static struct years_host *host_of(struct years *years, uint64_t host_id)
{
    for (size_t i = 0; i < years->host_count; i++) {
        if (years->hosts[i].id == host_id) {
            return &years->hosts[i];
        }
    }
    return NULL;
}

static bool is_up(struct years *years, uint64_t host_id)
{
    const struct years_host *host = host_of(years, host_id);
    return host != NULL && host->up;
}

static void op_propose(void *owner, uint64_t proposal_id, const Drover__Command *command)
{
    Drover__Command copy = *command;
    (void)proposal_id; /* nobody waits for its end */
    (void)years_apply(owner, &copy);
}

static void elect(struct years *years)
{
    static const struct controller_ops ops = {.propose = op_propose};
    const struct years_host *before = years->leader;
    unsigned up = 0, members = 0;
    struct years_host *candidates[LIMIT_HOSTS];
    for (size_t i = 0; i < years->host_count; i++) {
        members += years->hosts[i].id != 0;
        if (years->hosts[i].id != 0 && years->hosts[i].up) {
            candidates[up++] = &years->hosts[i];
        }
    }
    if (up * 2 <= members) {
        years->leader = NULL;
    } else if (years->leader == NULL || !years->leader->up || years->leader->id == 0) {
        years->leader = candidates[years_below(years, up)];
    }
    if (years->leader != before) {
        controller_free(years->controller);
        years->controller = NULL;
    }
    if (years->leader != NULL && years->controller == NULL) {
        CHECK(controller_create(&years->timing, years->leader->id, &ops, years, &years->controller) == 0);
        controller_lead(years->controller, ++years->term, years->now_ms);
    }
}

static void break_clock(struct years *years, struct years_host *host, int64_t off_ms, uint64_t hours)
{
    host->clock_off_ms = off_ms;
    host->clock_right_ms = years->now_ms + hours * HOUR_MS;
    years->figures.clocks++;
    years_note(years, "clock of host %" PRIu64 " is off by %" PRId64 " h for %" PRIu64 " h", host->id,
               off_ms / (int64_t)HOUR_MS, hours);
}

static void start_host(struct years *years, struct years_host *host)
{
    char boot[32], run[32];
    host->up = true;
    host->boots++;
    host->task.step = BACKUP_STEP_NONE;
    host->proof_id = host->own_ms = 0;
    if (years_below(years, 25) == 0) { /* its battery is dead: it begins in 1970, until it has found an NTP server */
        break_clock(years, host, -(int64_t)years->now_ms + (int64_t)HOUR_MS, 1 + years_below(years, 40));
    }
    elect(years);
    (void)snprintf(boot, sizeof(boot), "boot%" PRIu64 ".%u", host->id, host->boots);
    (void)snprintf(run, sizeof(run), "run%" PRIu64 ".%u", host->id, host->boots);
    (void)APPLY(years, world_host_up(&years->world, host->id, boot, run));
}

static void stop_host(struct years *years, struct years_host *host, uint64_t hours)
{
    host->up = false;
    host->back_ms = years->now_ms + hours * HOUR_MS + YEARS_TICK_MS;
    years->figures.deaths++;
    years->calm_ms = host->back_ms > years->calm_ms ? host->back_ms : years->calm_ms;
    elect(years);
    years_note(years, "host %" PRIu64 " is down for %" PRIu64 " h", host->id, hours);
}

/* Deaths are proven, and those that are back say so: also where there was no leader when it happened. */
static void tell_hosts(struct years *years)
{
    for (size_t i = 0; i < years->host_count; i++) {
        struct years_host *host = &years->hosts[i];
        const Drover__HostRecord *record = host->id != 0 ? world_host(&years->world, host->id) : NULL;
        if (record == NULL || years->leader == NULL) {
            continue;
        }
        char run[32];
        (void)snprintf(run, sizeof(run), "run%" PRIu64 ".%u", host->id, host->boots);
        if (!host->up && record->state == DROVER__HOST_STATE__HOST_STATE_UP) {
            (void)APPLY(years, world_host_dead(&years->world, host->id, DROVER__PROOF_KIND__PROOF_LEASE_WATCHDOG));
        } else if (host->up &&
                   (record->state != DROVER__HOST_STATE__HOST_STATE_UP || strcmp(record->incarnation, run) != 0)) {
            char boot[32];
            if (record->state == DROVER__HOST_STATE__HOST_STATE_UP) {
                (void)APPLY(years, world_host_dead(&years->world, host->id, DROVER__PROOF_KIND__PROOF_LEASE_WATCHDOG));
            }
            (void)snprintf(boot, sizeof(boot), "boot%" PRIu64 ".%u", host->id, host->boots);
            (void)APPLY(years, world_host_up(&years->world, host->id, boot, run));
        }
    }
}

/* Another server takes its place: it joins with a token. */
static void replace_host(struct years *years, struct years_host *host)
{
    char name[YEARS_NAME_SIZE], address[YEARS_NAME_SIZE];
    if (years->leader == NULL || host->up) {
        return;
    }
    years_note(years, "host %" PRIu64 " is replaced", host->id);
    (void)snprintf(name, sizeof(name), "host%u", (unsigned)years->world.index);
    (void)snprintf(address, sizeof(address), "10.0.%u.%u:7000", (unsigned)(years->world.index >> 8) % 250,
                   (unsigned)years->world.index % 250 + 1);
    int rv = APPLY(years, world_host_remove(&years->world, host->id));
    if (rv != 0) {
        years_note(years, "refused: %s", years->world.result.text);
        return;
    }
    rv = APPLY(years, world_token(&years->world, name, years->world.now_unix_ms + HOUR_MS));
    rv = rv != 0 ? rv : APPLY(years, world_host_add(&years->world, name, name, address));
    if (rv != 0) {
        years_fail(years, "no host can join: %s", years->world.result.text);
        return;
    }
    *host = (struct years_host){.id = years->world.result.result_id};
    start_host(years, host);
    (void)APPLY(years, disk_world_storage(&years->world, host->id, 2000 * GIB, ""));
}

/* ---- VMs and disks --------------------------------------------------------------------- */

static void make_vm(struct years *years, const char *name)
{
    Drover__DiskSpec disk = DROVER__DISK_SPEC__INIT, *disks[] = {&disk};
    Drover__NicSpec nic = DROVER__NIC_SPEC__INIT, *nics[] = {&nic};
    Drover__VmSpec spec = DROVER__VM_SPEC__INIT;
    Drover__DiskCreate new_disk = DROVER__DISK_CREATE__INIT, *new_disks[] = {&new_disk};
    Drover__VmCreate create = DROVER__VM_CREATE__INIT;
    char uid[17], path[YEARS_NAME_SIZE];
    bool own = years_below(years, 5) == 0; /* a file on shared storage: read beside the VM, without snapshots */
    (void)snprintf(uid, sizeof(uid), "%016x", (unsigned)years->world.index * 100);
    (void)snprintf(path, sizeof(path), "/srv/%u.img", (unsigned)years->world.index);
    disk.path = own ? path : disk.path;
    disk.format = own ? text_of("raw") : disk.format;
    new_disk.uid = uid;
    new_disk.secret = text_of("0123456789abcdef0123456789abcdef");
    new_disk.size_bytes = 20 * GIB;
    new_disk.vm_disk = 1;
    nic.bridge = text_of("lan");
    spec.name = text_of(name);
    spec.memory_bytes = 100 * MIB;
    spec.cpus = 1;
    spec.kernel = text_of("/boot/vmlinuz");
    spec.disks = disks;
    spec.n_disks = 1;
    spec.nics = nics;
    spec.n_nics = 1;
    spec.ha = true;
    create.spec = &spec;
    create.new_disks = new_disks;
    create.n_new_disks = own ? 0 : 1;
    create.wanted = DROVER__VM_WANTED__VM_WANTED_RUNNING;
    COMMAND(vm_create, VM_CREATE, &create);
    if (years_apply(years, &command) != 0 || years->vm_count == VMS_MOST) {
        years_note(years, "VM %s can't be made: %s", name, years->world.result.text);
        return;
    }
    years->vms[years->vm_count++] = (struct years_vm){.vm_id = years->world.result.result_id,
                                                      .made_ms = years->now_ms,
                                                      .calm_ms = years->now_ms,
                                                      .backed_up_ms = years->now_ms,
                                                      .proven_ms = years->now_ms,
                                                      .shot_ms = years->now_ms,
                                                      .idle = own || years_below(years, 4) == 0};
    years_note(years, "VM %" PRIu64 " (%s) is made", years->world.result.result_id, name);
}

/* For some weeks, or for good. */
static bool stop_vm(struct years *years, struct years_vm *vm)
{
    const Drover__VmRecord *record = world_vm(&years->world, vm->vm_id);
    if (record == NULL || years->leader == NULL || record->owner_host_id == 0 || !is_up(years, record->owner_host_id)) {
        return false;
    }
    uint64_t epoch = record->epoch, host_id = record->owner_host_id; /* another record has them soon */
    vm->stopped = true;
    (void)APPLY(years, world_wanted(&years->world, vm->vm_id, DROVER__VM_WANTED__VM_WANTED_STOPPED));
    (void)APPLY(years, world_stopped(&years->world, vm->vm_id, epoch, host_id, true));
    return true;
}

/* Somebody deletes one of its backups, which goes a week later. */
static void remove_backup(struct years *years, struct years_vm *vm)
{
    const Drover__ClusterState *record = view(years);
    Drover__BackupRemove order = DROVER__BACKUP_REMOVE__INIT;
    for (size_t i = 0; i < record->n_backups && order.backup_id == 0; i++) {
        const Drover__BackupRecord *backup = record->backups[i];
        order.backup_id = backup->vm_id == vm->vm_id && backup->removed_unix_ms == 0 && years_below(years, 5) == 0
                              ? backup->backup_id
                              : 0;
    }
    COMMAND(backup_remove, BACKUP_REMOVE, &order);
    if (order.backup_id != 0 && years_apply(years, &command) == 0) {
        vm->removed++;
        years_note(years, "backup %" PRIu64 " of VM %" PRIu64 " is deleted", order.backup_id, vm->vm_id);
    }
}

static void delete_vm(struct years *years, struct years_vm *vm)
{
    if (!stop_vm(years, vm)) {
        return;
    }
    Drover__VmDelete order = DROVER__VM_DELETE__INIT;
    order.vm_id = vm->vm_id;
    order.disks = years_below(years, 2) == 0;
    COMMAND(vm_delete, VM_DELETE, &order);
    if (years_apply(years, &command) != 0) {
        years_note(years, "VM %" PRIu64 " can't be deleted: %s", vm->vm_id, years->world.result.text);
        return;
    }
    vm->deleted_ms = years->now_ms;
    years_note(years, "VM %" PRIu64 " is deleted%s", vm->vm_id, order.disks ? ", with its disks" : "");
}

static bool usable(const void *owner, uint64_t host_id)
{
    return is_up((struct years *)(uintptr_t)owner, host_id);
}

static void place_vms(struct years *years)
{
    const struct placement_view hosts = {usable, years};
    for (size_t i = 0; i < view(years)->n_vms; i++) {
        const Drover__VmRecord *vm = view(years)->vms[i];
        struct years_vm *known = years_vm(years, vm->vm_id);
        struct error err = {0};
        if (vm->owner_host_id == 0 && vm->wanted == DROVER__VM_WANTED__VM_WANTED_RUNNING) {
            uint64_t host_id = placement_choose(years->world.state, &hosts, vm, 0, &err);
            known->calm_ms = years->now_ms;
            if (host_id == 0 || APPLY(years, world_assign(&years->world, known->vm_id, host_id)) != 0) {
                continue;
            }
            vm = world_vm(&years->world, known->vm_id);
            (void)APPLY(years, world_started(&years->world, vm->vm_id, vm->epoch, host_id));
        }
        known->written_bytes += known->idle || known->stopped ? 0 : WRITTEN_BYTES;
    }
}

static uint64_t filler_of(struct years *years, const Drover__DiskRecord *disk)
{
    const Drover__VmRecord *vm = disk->vm_id != 0 ? world_vm(&years->world, disk->vm_id) : NULL;
    for (size_t i = 0; i < disk->n_copies; i++) {
        uint64_t host_id = disk->copies[i]->host_id;
        if (disk->copies[i]->state == CURRENT && is_up(years, host_id) &&
            (vm == NULL || vm->owner_host_id == 0 || vm->owner_host_id == host_id)) {
            return host_id;
        }
    }
    return 0;
}

/* What its hosts say of one copy; whether anything has changed. */
static bool see_to_copy(struct years *years, const Drover__DiskRecord *disk, const Drover__DiskCopy *copy)
{
    struct world *world = &years->world;
    uint64_t disk_id = disk->disk_id, host_id = copy->host_id, filler = filler_of(years, disk);
    bool up = is_up(years, host_id);
    switch (copy->state) {
    case MAKING:
        return up && !copy->made && APPLY(years, disk_world_made(world, disk_id, host_id)) == 0;
    case BEHIND:
        return up && filler != 0 && APPLY(years, disk_world_ready(world, disk_id, host_id)) == 0;
    case FILLING:
        return up && filler != 0 && APPLY(years, disk_world_current(world, disk_id, filler, host_id)) == 0;
    case REMOVING:
        return up && APPLY(years, disk_world_gone(world, disk_id, host_id)) == 0;
    case CURRENT:
        return !up && filler != 0 && disk->vm_id != 0 &&
               APPLY(years, disk_world_behind(world, disk_id, filler, host_id)) == 0;
    default:
        return false;
    }
}

static bool see_to_disk(struct years *years, const Drover__DiskRecord *disk)
{
    unsigned made = 0;
    for (size_t i = 0; i < disk->n_copies; i++) {
        made += disk->copies[i]->made && disk->copies[i]->state == MAKING;
    }
    if (made > 0 && made == disk->n_copies && is_up(years, disk->copies[0]->host_id) &&
        APPLY(years, disk_world_current(&years->world, disk->disk_id, disk->copies[0]->host_id, 0)) == 0) {
        return true;
    }
    for (size_t i = 0; i < disk->n_copies; i++) {
        if (see_to_copy(years, disk, disk->copies[i])) {
            return true;
        }
    }
    for (size_t i = 0; disk->n_copies < 2 && !disk->removing && i < years->host_count; i++) {
        uint64_t host_id = years->hosts[i].id;
        if (is_up(years, host_id) && disk_copy(disk, host_id) == NULL &&
            APPLY(years, disk_world_place(&years->world, disk->disk_id, host_id, 0)) == 0) {
            return true;
        }
    }
    return false;
}

static void see_to_disks(struct years *years)
{
    for (size_t i = 0; i < view(years)->n_disks; i++) {
        uint64_t disk_id = view(years)->disks[i]->disk_id;
        for (unsigned round = 0; round < 10; round++) {
            const Drover__DiskRecord *disk = disk_world_disk(&years->world, disk_id);
            if (disk == NULL || !see_to_disk(years, disk)) {
                break;
            }
        }
    }
}

/* ---- what happens ------------------------------------------------------------------------ */

static void set(struct years *years, Drover__ClusterSetting setting, uint64_t value)
{
    Drover__ClusterSet order = DROVER__CLUSTER_SET__INIT;
    order.setting = setting;
    order.value = value;
    COMMAND(cluster_set, CLUSTER_SET, &order);
    (void)years_apply(years, &command);
}

static void set_place(struct years *years)
{
    char folder[YEARS_NAME_SIZE];
    Drover__BackupSet order = DROVER__BACKUP_SET__INIT;
    (void)snprintf(folder, sizeof(folder), "/srv/backup%u", years->folder + 1);
    order.folder = folder;
    order.key = text_of("abc");
    COMMAND(backup_set, BACKUP_SET, &order);
    if (years_apply(years, &command) == 0) {
        years->folder++;
        years->calm_ms = years->now_ms > years->calm_ms ? years->now_ms : years->calm_ms;
        years_note(years, "backups go to %s", folder);
    }
}

static void hosts_come_and_go(struct years *years)
{
    bool all_up = true;
    for (size_t i = 0; i < years->host_count; i++) {
        struct years_host *host = &years->hosts[i];
        if (!host->up && years->now_ms >= host->back_ms) {
            start_host(years, host);
        }
        if (host->clock_off_ms != 0 && years->now_ms >= host->clock_right_ms) {
            host->clock_off_ms = 0;
            years_note(years, "clock of host %" PRIu64 " is right", host->id);
        }
        all_up &= host->up;
    }
    struct years_host *any = &years->hosts[years_below(years, (unsigned)years->host_count)];
    if (all_up && happens(years, 20)) { /* an update, with a reboot */
        stop_host(years, any, 0);
    } else if (all_up && happens(years, 200)) {
        stop_host(years, any, 1 + years_below(years, 200));
    } else if (!any->up && happens(years, 15)) {
        replace_host(years, any);
    } else if (happens(years, 400)) { /* a power cut, or holidays */
        unsigned hours = 1 + years_below(years, years_below(years, 3) == 0 ? 500 : 20);
        for (size_t i = 0; i < years->host_count; i++) {
            stop_host(years, &years->hosts[i], hours);
        }
    }
    if (happens(years, 150)) {
        break_clock(years, any, (int64_t)YEAR_MS * (1 + (int64_t)years_below(years, 2)), 1 + years_below(years, 300));
    } else if (happens(years, 700)) { /* what all of them ask for the time is wrong */
        int64_t off_ms = (int64_t)(years_below(years, 2) == 0 ? YEAR_MS : DAY_MS * (1 + years_below(years, 60)));
        unsigned hours = 1 + years_below(years, 40);
        off_ms = years_below(years, 2) == 0 ? -off_ms : off_ms;
        for (size_t i = 0; i < years->host_count; i++) {
            break_clock(years, &years->hosts[i], off_ms, hours);
        }
    }
}

static void places_fail(struct years *years)
{
    if (happens(years, 90)) {
        years->nas_away_ms = years->now_ms + (1 + years_below(years, 100)) * HOUR_MS;
        years_note(years, "the NAS is away");
    }
    if (happens(years, 90)) {
        years->nas_full_ms = years->now_ms + (1 + years_below(years, 150)) * HOUR_MS;
        years_note(years, "the NAS is full");
    }
    if (happens(years, 90) && years->now_ms >= years->pool_full_ms) {
        years->pool_full_ms = years->now_ms + (1 + years_below(years, 150)) * HOUR_MS;
        years->pool_full_id = years->hosts[years_below(years, (unsigned)years->host_count)].id;
        years_note(years, "the storage of host %" PRIu64 " is full", years->pool_full_id);
    }
    uint64_t until_ms = years->nas_away_ms > years->nas_full_ms ? years->nas_away_ms : years->nas_full_ms;
    years->calm_ms = until_ms > years->calm_ms ? until_ms : years->calm_ms;
}

/* Somebody opens a console. */
static void look(struct years *years, const struct years_vm *vm)
{
    Drover__Event event = DROVER__EVENT__INIT;
    Drover__EventAdd add = DROVER__EVENT_ADD__INIT;
    event.kind = text_of(ACCESS_AUDIT_CONSOLE);
    event.text = text_of("the console was opened");
    event.vm_id = vm->vm_id;
    add.event = &event;
    COMMAND(event_add, EVENT_ADD, &add);
    command.by = text_of("anna");
    (void)years_apply(years, &command);
}

/* A script has a token for each day. */
static void add_token(struct years *years)
{
    char name[YEARS_NAME_SIZE];
    uint8_t secret[32] = {1};
    Drover__AccessTokenAdd add = DROVER__ACCESS_TOKEN_ADD__INIT;
    (void)snprintf(name, sizeof(name), "day%u", (unsigned)((years->now_ms - BEGIN_MS) / DAY_MS));
    add.name = name;
    add.role = DROVER__USER_ROLE__USER_ROLE_VIEWER;
    add.secret_sha256 = (ProtobufCBinaryData){sizeof(secret), secret};
    add.expires_unix_ms = years_wall_ms(years, years->leader) + DAY_MS;
    COMMAND(access_token_add, ACCESS_TOKEN_ADD, &add);
    int rv = years_apply(years, &command);
    if (rv == DROVER_ELIMIT) {
        years_fail(years, "no access token can be made: %s", years->world.result.text);
    }
}

static void people_work(struct years *years)
{
    struct years_vm *vm = &years->vms[years_below(years, (unsigned)years->vm_count)];
    if (years->leader == NULL) {
        return;
    }
    unsigned there = 0;
    for (size_t i = 0; i < years->vm_count; i++) {
        there += years->vms[i].deleted_ms == 0;
    }
    if (there < VMS && happens(years, 10)) {
        char name[YEARS_NAME_SIZE];
        (void)snprintf(name, sizeof(name), "vm%u", years_below(years, 12)); /* names come again */
        make_vm(years, name);
    } else if (vm->deleted_ms == 0 && happens(years, 40)) {
        delete_vm(years, vm);
    }
    if (happens(years, 1) && vm->deleted_ms == 0) {
        look(years, vm);
    }
    if (vm->deleted_ms == 0 && !vm->stopped && happens(years, 40)) {
        (void)stop_vm(years, vm);
    } else if (vm->deleted_ms == 0 && vm->stopped && happens(years, 10)) {
        vm->stopped = false;
        (void)APPLY(years, world_wanted(&years->world, vm->vm_id, DROVER__VM_WANTED__VM_WANTED_RUNNING));
    }
    if (happens(years, 60)) {
        remove_backup(years, vm);
    }
    if (happens(years, 2)) {
        add_token(years);
    }
    if (happens(years, 250)) {
        Drover__SnapshotTimes times = (Drover__SnapshotTimes)(1 + years_below(years, 3));
        set(years, DROVER__CLUSTER_SETTING__CLUSTER_SETTING_SNAPSHOT_TIMES, times);
        years->times_ms = years->now_ms;
        years_note(years, "automatic snapshots: %d", (int)times);
    }
    if (happens(years, 500)) {
        set_place(years);
    }
}

/* ---- time -------------------------------------------------------------------------------- */

static void setup(struct years *years)
{
    struct world *world = &years->world;
    CHECK(timing_from_lease(5000, &years->timing, NULL) == 0);
    world_init(world);
    world->fills = true;
    world->level = years->mutation == YEARS_MUTATION_LEFT_FAILED ? 1 : 0; /* by its rules they stay */
    world->now_unix_ms = years->now_ms;
    years->host_count = 3;
    world_hosts(world, (unsigned)years->host_count);
    for (unsigned i = 0; i < years->host_count; i++) {
        years->hosts[i] = (struct years_host){.id = i + 1};
    }
    for (size_t i = 0; i < years->host_count; i++) {
        start_host(years, &years->hosts[i]);
    }
    tell_hosts(years);
    for (size_t i = 0; i < years->host_count; i++) {
        CHECK(APPLY(years, disk_world_storage(world, years->hosts[i].id, 2000 * GIB, "")) == 0);
    }
    set_place(years);
    for (unsigned i = 0; i < VMS; i++) {
        char name[YEARS_NAME_SIZE];
        (void)snprintf(name, sizeof(name), "vm%u", i);
        make_vm(years, name);
    }
}

static void tick(struct years *years)
{
    hosts_come_and_go(years);
    places_fail(years);
    people_work(years);
    tell_hosts(years);
    if (years->leader == NULL) {
        years->calm_ms = years->now_ms > years->calm_ms ? years->now_ms : years->calm_ms;
        return;
    }
    int64_t off_ms = (int64_t)(years_wall_ms(years, years->leader) - years->now_ms);
    bool wrong = off_ms > (int64_t)HOUR_MS || off_ms < -(int64_t)HOUR_MS;
    years->lost_dates += wrong && !years->date_is_wrong;
    years->date_is_wrong = wrong;
    years->wrong_ms = wrong ? years->now_ms : years->wrong_ms;
    (void)controller_bin(years->controller, years->world.state, years->now_ms);
    see_to_disks(years);
    place_vms(years);
    bool any = true;
    for (unsigned round = 0; any && years->failed == NULL; round++) {
        any = false;
        for (size_t i = 0; i < years->host_count; i++) {
            struct years_host *host = &years->hosts[i];
            any |= host->up && (years_host_turn(years, host) | years_host_order(years, host));
        }
        if (round == ROUNDS_MOST) {
            years_fail(years, "the hosts find no end");
        }
    }
}

/* Nights pass in small steps, and so does what was begun. */
static bool is_busy(const struct years *years)
{
    bool busy = years->clock.now_unix_ms - years->clock.midnight_unix_ms < 7 * HOUR_MS;
    for (size_t i = 0; !busy && i < years->host_count; i++) {
        busy = !years->hosts[i].up || years->hosts[i].task.step != BACKUP_STEP_NONE || years->hosts[i].proof_id != 0;
    }
    return busy;
}

static bool run(struct years *years, unsigned days)
{
    static const char *const zones[] = {"CET-1CEST,M3.5.0,M10.5.0/3", "EST5EDT,M3.2.0,M11.1.0", "UTC0",
                                        "<+1030>-10:30<+11>-11,M10.1.0,M4.1.0"};
    (void)setenv("TZ", zones[years->seed % (sizeof(zones) / sizeof(zones[0]))], 1);
    tzset();
    years->begin_ms = years->now_ms = BEGIN_MS;
    years->vms = calloc(VMS_MOST, sizeof(*years->vms));
    years->copies = calloc(COPIES_MOST, sizeof(*years->copies));
    CHECK(years->vms != NULL && years->copies != NULL);
    setup(years);
    for (unsigned day = 0; day < days && years->failed == NULL; day++) {
        for (uint64_t end_ms = years->now_ms + DAY_MS; years->now_ms < end_ms && years->failed == NULL;) {
            uint64_t left_ms = end_ms - years->now_ms, step_ms = is_busy(years) ? YEARS_TICK_MS : HOUR_MS;
            years->step_ms = step_ms < left_ms ? step_ms : left_ms;
            years->now_ms += years->step_ms;
            tick(years);
        }
        if (years->failed == NULL) {
            years_check(years);
        }
    }
    if (years->failed != NULL) {
        show_backups(years);
        (void)printf("seed %" PRIu64 ", day %" PRIu64 ": %s\n", years->seed, (years->now_ms - BEGIN_MS) / DAY_MS,
                     years->text);
    }
    controller_free(years->controller);
    world_done(&years->world);
    free(years->vms);
    free(years->copies);
    free(years->at_ms);
    return years->failed == NULL;
}

static enum years_mutation read_mutation(const char *name)
{
    enum years_mutation mutation = YEARS_MUTATION_NONE;
    while (mutation < YEARS_MUTATION_COUNT && strcmp(mutations[mutation].name, name) != 0) {
        mutation++;
    }
    return mutation;
}

int main(int argc, char **argv)
{
    static const struct option options[] = {{"seeds", required_argument, NULL, 's'},
                                            {"days", required_argument, NULL, 'd'},
                                            {"mutate", required_argument, NULL, 'm'},
                                            {"trace", no_argument, NULL, 't'},
                                            {0}};
    uint64_t first = 1, last = 1;
    unsigned days = DAYS_DEFAULT;
    enum years_mutation mutation = YEARS_MUTATION_NONE;
    bool trace = false;
    int option;
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    while ((option = getopt_long(argc, argv, "", options, NULL)) != -1) {
        if (option == 's') {
            int count = sscanf(optarg, "%" SCNu64 "-%" SCNu64, &first, &last);
            last = count == 1 ? first : last;
        } else if (option == 'd') {
            days = (unsigned)strtoul(optarg, NULL, 10);
        } else if (option == 't') {
            trace = true;
        } else if (option == 'm') {
            mutation = read_mutation(optarg);
        }
        if (option == '?' || mutation == YEARS_MUTATION_COUNT) {
            bool list = option == 'm' && strcmp(optarg, "list") == 0;
            (void)fprintf(list ? stdout : stderr,
                          "usage: sim_years [--seeds A-B] [--days N] [--mutate NAME|list] [--trace]\n");
            for (unsigned i = 1; list && i < YEARS_MUTATION_COUNT; i++) {
                (void)printf("%-13s %s\n", mutations[i].name, mutations[i].broken);
            }
            return list ? 0 : 2;
        }
    }
    for (uint64_t seed = first; seed <= last; seed++) {
        struct years *years = calloc(1, sizeof(*years));
        CHECK(years != NULL);
        *years = (struct years){.seed = seed, .random = seed, .mutation = mutation, .trace = trace};
        bool good = run(years, days);
        struct years_figures sum = years->figures;
        free(years);
        if (!good) {
            (void)printf(mutation == YEARS_MUTATION_NONE ? "failed\n" : "found by seed %" PRIu64 "\n", seed);
            return mutation == YEARS_MUTATION_NONE ? 1 : 0;
        }
        (void)printf(
            "seed %" PRIu64
            ": %u days: %u backups, %u failed, %u removed, %u tried; %u snapshots; %u hosts down, %u wrong clocks\n",
            seed, days, sum.backups, sum.failed, sum.forgotten, sum.proofs, sum.shots, sum.deaths, sum.clocks);
    }
    return mutation == YEARS_MUTATION_NONE ? 0 : 1;
}
