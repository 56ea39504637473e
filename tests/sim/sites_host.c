/* SPDX-License-Identifier: Apache-2.0 */
/* What one host of a site does: its volumes, its guests, and the jobs that the product's view gives to drover-standby. */
#include "tests/sim/sites.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/arena.h"
#include "base/check.h"
#include "base/cleanup.h"
#include "consensus/state/storage/disk_copy.h"
#include "node-agent/decide/standby/standby_jobs.h"
#include "node-agent/decide/storage/snapshot_plan.h"

#define WORDS_MOST 16u

/* ---- volumes --------------------------------------------------------------------------- */

static void name_volume(const char *uid, uint32_t place, char ret_name[32])
{
    (void)snprintf(ret_name, 32, place != 0 ? "%.20s-%u" : "%.20s", uid, place);
}

struct sites_volume *sites_volume(struct site *site, const char *uid, uint32_t place)
{
    char name[32];
    name_volume(uid, place, name);
    for (size_t i = site->volume_count; i > 0; i--) {
        if (site->volumes[i - 1].name[7] == name[7] && strcmp(site->volumes[i - 1].name, name) == 0) {
            return &site->volumes[i - 1];
        }
    }
    return NULL;
}

static struct sites_volume *volume_on(struct site *site, const char *uid, uint32_t place, uint64_t host_id)
{
    struct sites_volume *volume = sites_volume(site, uid, place);
    return volume != NULL && (volume->hosts >> host_id & 1) != 0 ? volume : NULL;
}

/* `from` NULL: empty. */
static struct sites_volume *make_volume(struct site *site, const char *uid, uint32_t place, unsigned hosts,
                                        const struct sites_volume *from)
{
    struct sites_volume *volume = sites_volume(site, uid, place);
    CHECK(site->volume_count < SITES_VOLUMES);
    volume = volume != NULL ? volume : &site->volumes[site->volume_count++];
    *volume = (struct sites_volume){.hosts = hosts};
    name_volume(uid, place, volume->name);
    if (from != NULL) {
        memcpy(volume->blocks, from->blocks, sizeof(volume->blocks));
    }
    return volume;
}

static void remove_volume(struct site *site, const char *uid, uint32_t place, uint64_t host_id)
{
    struct sites_volume *volume = sites_volume(site, uid, place);
    if (volume != NULL && (volume->hosts &= ~(1u << host_id)) == 0) {
        *volume = site->volumes[--site->volume_count];
    }
}

static unsigned blocks_of(uint64_t size_bytes)
{
    return size_bytes > SITES_BLOCKS * GIB ? SITES_BLOCKS : (unsigned)((size_bytes + GIB - 1) / GIB);
}

/* What was never written does not count, so that a disk that grows or comes changes nothing. */
static uint64_t content_of(const struct sites_volume *volume, size_t vm_disk)
{
    uint64_t sum = 0;
    for (unsigned i = 0; i < SITES_BLOCKS; i++) {
        uint64_t mixed = volume->blocks[i] * (UINT64_C(0x9e3779b97f4a7c15) + 2 * (vm_disk * SITES_BLOCKS + i));
        sum += (mixed ^ mixed >> 29) * UINT64_C(0xbf58476d1ce4e5b9);
    }
    return sum;
}

static const Drover__DiskRecord *disk_of(const struct site *site, const Drover__VmSpec *spec, size_t vm_disk)
{
    uint64_t disk_id = vm_disk == 0               ? spec->vars_disk_id
                       : vm_disk <= spec->n_disks ? spec->disks[vm_disk - 1]->disk_id
                                                  : 0;
    return disk_id != 0 ? disk_world_disk(&site->world, disk_id) : NULL;
}

uint64_t sites_vm_content(struct site *site, const Drover__VmSpec *spec)
{
    uint64_t sum = 1;
    for (size_t i = 0; i <= spec->n_disks; i++) {
        const Drover__DiskRecord *disk = disk_of(site, spec, i);
        const struct sites_volume *volume = disk != NULL ? sites_volume(site, disk->uid, 0) : NULL;
        volume = volume == NULL && disk != NULL ? sites_volume(site, disk->made_from, 0)
                                                : volume; /* it is still to be made */
        sum += volume != NULL ? content_of(volume, i) : 0;
    }
    return sum;
}

uint64_t sites_version_content(struct site *site, const Drover__StandbyVersion *version, uint64_t host_id)
{
    uint64_t sum = 1;
    for (size_t i = 0; i < version->n_disks; i++) {
        const struct sites_volume *volume = volume_on(site, version->uid, version->disks[i]->place, host_id);
        if (volume == NULL) {
            return 0;
        }
        sum += content_of(volume, version->disks[i]->vm_disk);
    }
    return sum;
}

const struct sites_moment *sites_moment(const struct sites *sites, const char *id)
{
    for (size_t i = sites->moment_count; i > 0; i--) {
        if (strcmp(sites->moments[i - 1].id, id) == 0) {
            return &sites->moments[i - 1];
        }
    }
    return NULL;
}

/* ---- disks and their snapshots --------------------------------------------------------- */

static void tend_disks(struct site *site, uint64_t host_id)
{
    const Drover__ClusterState *record = standby_world_record(&site->world);
    for (size_t i = 0; i < record->n_disks; i++) {
        const Drover__DiskRecord *disk = record->disks[i];
        const Drover__DiskCopy *copy = disk_copy(disk, host_id);
        if (copy == NULL || copy->state != MAKING || copy->made) {
            continue;
        }
        const struct sites_volume *from = volume_on(site, disk->made_from, 0, host_id);
        if (from == NULL && disk->made_from[0] != '\0') {
            sites_fail(site, "P1: disk '%s' is to be made of %s, which host %" PRIu64 " does not have", disk->name,
                       disk->made_from, host_id);
        }
        if (sites_volume(site, disk->uid, 0) == NULL) {
            (void)make_volume(site, disk->uid, 0, UINT32_MAX, from);
        }
    }
    while (standby_world_tend_disk(&site->world, host_id, sites_hosts_up(site))) {
    }
}

static void note_moment(struct site *site, const struct snapshot_task *task)
{
    struct sites *sites = site->sites;
    const Drover__ClusterState *record = standby_world_record(&site->world);
    for (size_t i = 0; i < record->n_disks; i++) {
        const Drover__VmRecord *vm = world_vm(&site->world, record->disks[i]->vm_id);
        if (vm != NULL && strcmp(record->disks[i]->uid, task->order.volumes[0].disk_uid) == 0) {
            sites->moments = reallocarray(sites->moments, sites->moment_count + 1, sizeof(*sites->moments));
            CHECK(sites->moments != NULL);
            struct sites_moment *moment = &sites->moments[sites->moment_count++];
            *moment = (struct sites_moment){.content = sites_vm_content(site, vm->spec), .at_ms = sites->now_ms};
            (void)snprintf(moment->id, sizeof(moment->id), "%.16s", task->order.uid);
        }
    }
}

/* The label outlives the VMM here, so the product's generation alone must reject incomplete marks. */
static bool can_track(struct site *site, const struct disk_snapshot_order *order)
{
    bool can = order->tracking.base_uid[0] != '\0';
    for (size_t i = 0; can && i < order->count; i++) {
        const struct sites_volume *disk = sites_volume(site, order->volumes[i].disk_uid, 0);
        can = disk != NULL && strcmp(disk->marks_uid, order->tracking.base_uid) == 0 &&
              (disk->marks_generation == order->tracking.generation ||
               site->sites->mutation == SITES_MUTATION_STALE_MARKS);
    }
    return can;
}

static void take_volume(struct site *site, const struct snapshot_task *task, const struct disk_snapshot_volume *volume,
                        unsigned hosts)
{
    const struct disk_snapshot_order *order = &task->order;
    struct sites_volume *disk = sites_volume(site, volume->disk_uid, 0);
    bool tracked = order->step == DISK_SNAPSHOT_TRACK && !volume->untracked;
    const struct sites_volume *from = tracked ? sites_volume(site, order->tracking.base_uid, volume->base_place) : disk;
    if (tracked && (from == NULL || (from->hosts & hosts) == 0)) {
        sites_fail(site, "P1: a host is to build on %s, which it does not have", order->tracking.base_uid);
    }
    struct sites_volume *taken = make_volume(site, order->uid, volume->place, hosts, from);
    if (disk == NULL || order->tracking.generation == 0) {
        return;
    }
    for (unsigned i = 0; i < SITES_BLOCKS; i++) {
        taken->blocks[i] = (disk->marks >> i & 1) != 0 ? disk->blocks[i] : taken->blocks[i];
    }
    disk->marks = 0;
    disk->marks_generation = order->tracking.generation;
    disk->marks_epoch = task->epoch;
    (void)snprintf(disk->marks_uid, sizeof(disk->marks_uid), "%.16s", order->uid);
}

static void tend_snapshot(struct site *site, uint64_t host_id)
{
    struct snapshot_task task;
    unsigned up = sites_hosts_up(site) & (sites_happens(site->sites, SITES_TROUBLE_POWER, 2) ? 0 : UINT32_MAX),
             hosts = 1u << host_id;
    snapshot_plan_next(site->world.state, host_id, world_host(&site->world, host_id)->incarnation, 0, &task);
    if (task.kind == SNAPSHOT_TASK_NONE) {
        return;
    }
    if (can_track(site, &task.order)) {
        task.order.step = DISK_SNAPSHOT_TRACK;
        task.host_count = 0;
    }
    for (size_t i = 0; i < task.host_count; i++) {
        hosts |= up & 1u << task.host_ids[i];
    }
    if (task.kind == SNAPSHOT_TASK_TAKE && sites_happens(site->sites, SITES_TROUBLE_FULL, 5)) {
        task.kind = SNAPSHOT_TASK_GIVE_UP;
    }
    for (size_t i = 0; i < task.order.count; i++) {
        const struct disk_snapshot_volume *volume = &task.order.volumes[i];
        if (task.kind == SNAPSHOT_TASK_TAKE) {
            take_volume(site, &task, volume, hosts);
        } else if (task.kind == SNAPSHOT_TASK_REMOVE) {
            remove_volume(site, task.order.uid, volume->place, host_id);
        }
    }
    if (task.kind == SNAPSHOT_TASK_TAKE) {
        note_moment(site, &task);
    }
    (void)standby_world_tend_snapshot(&site->world, host_id, &task, up);
}

/* ---- guests ---------------------------------------------------------------------------- */

/* It is acknowledged once it is there. */
static void write_block(struct site *site, const Drover__VmRecord *vm)
{
    const Drover__VmSpec *spec = vm->spec;
    const Drover__DiskRecord *disk = disk_of(site, spec, sites_below(site->sites, (unsigned)spec->n_disks + 1));
    struct sites_volume *volume = disk != NULL ? sites_volume(site, disk->uid, 0) : NULL;
    if (volume != NULL) {
        unsigned block = sites_below(site->sites, blocks_of(disk->size_bytes));
        volume->blocks[block] = ++site->sites->writes;
        bool missed = site->sites->mutation == SITES_MUTATION_MISSED_WRITE && site->sites->writes % 50 == 0;
        volume->marks |= (unsigned)(volume->marks_epoch == vm->epoch && !missed) << block;
    }
}

static void tend_guest(struct site *site, unsigned index, uint64_t host_id)
{
    const Drover__VmRecord *vm = sites_vm(site, index);
    struct sites_guest *guest = &site->guests[index];
    if (vm == NULL || vm->owner_host_id != host_id) {
        if (guest->host_id == host_id) {
            sites_fail(site, "P7: VM '%s' was taken from the host on which it runs", sites_vm_name(index));
        }
        return;
    }
    if (guest->host_id == host_id && sites_below(site->sites, 4) == 0) {
        write_block(site, vm);
    }
    if (vm->wanted == WANTED(RUNNING) && guest->host_id == 0) {
        sites_note(site, "%s runs on host %" PRIu64, vm->spec->name, host_id);
        guest->host_id = host_id;
        sites_check_guest_starts(site, index);
        (void)world_started(&site->world, vm->vm_id, vm->epoch, host_id);
    } else if (vm->wanted != WANTED(RUNNING) && sites_below(site->sites, 2) == 0) {
        if (guest->host_id != 0 && !guest->may_stop) {
            sites_fail(site, "P7: VM '%s' is stopped, and nobody here has asked for that", vm->spec->name);
        }
        if (guest->host_id != 0) {
            write_block(site, vm); /* as it shuts down */
        }
        sites_note(site, "%s has stopped", vm->spec->name);
        guest->host_id = 0;
        (void)world_stopped(&site->world, vm->vm_id, vm->epoch, host_id, true);
    }
}

/* ---- drover-standby -------------------------------------------------------------------- */

/* One host's end of a transfer. */
struct end {
    struct site *site;
    uint64_t host_id;
    const Drover__StandbyJob *job;
};

static void make_view(const struct site *site, uint64_t host_id, struct arena *arena, Drover__SiteView *ret_view)
{
    standby_jobs_make(site->world.state, standby_world_site(&site->world), world_host(&site->world, host_id), 12, arena,
                      ret_view);
    CHECK(!arena->failed);
}

static bool find_sender(const struct end *to, struct arena *arena, struct end *ret_from)
{
    struct site *other = to->site->other;
    for (unsigned id = 1; sites_line_works(other->sites) && id <= other->host_count; id++) {
        Drover__SiteView view;
        make_view(other, id, arena, &view);
        for (size_t i = 0; (sites_hosts_up(other) >> id & 1) != 0 && i < view.n_jobs; i++) {
            const Drover__StandbyJob *job = view.jobs[i];
            if (job->work == WORK(SEND) && job->at[0] == '\0' && strcmp(job->key, to->job->key) == 0 &&
                strcmp(job->version->id, to->job->version->id) == 0) {
                *ret_from = (struct end){other, id, job};
                return true;
            }
        }
    }
    return false;
}

/* As a clone of the same disk in the first of the job's other versions. */
static struct sites_volume *begin_disk(const struct end *to, const Drover__BackupDisk *disk)
{
    const Drover__StandbyVersion *before = to->job->n_others > 0 ? to->job->others[0] : NULL;
    const Drover__BackupDisk *then = NULL;
    for (size_t i = 0; before != NULL && i < before->n_disks; i++) {
        then = before->disks[i]->vm_disk == disk->vm_disk && before->disks[i]->size_bytes <= disk->size_bytes
                   ? before->disks[i]
                   : then;
    }
    const struct sites_volume *base = then != NULL ? volume_on(to->site, before->uid, then->place, to->host_id) : NULL;
    if (then != NULL && base == NULL) {
        sites_fail(to->site, "P1: host %" PRIu64 " is to begin with version %s, which it does not have", to->host_id,
                   before->uid);
    }
    struct sites_volume *volume = make_volume(to->site, to->job->version->uid, disk->place, 1u << to->host_id, base);
    volume->received = true;
    if (then != NULL) {
        (void)snprintf(volume->base_id, sizeof(volume->base_id), "%s", before->id);
        volume->base_place = then->place;
    }
    return volume;
}

/* What the sender takes the receiver's volume to hold. */
static const struct sites_volume *base_of(const struct end *from, struct sites_volume *volume)
{
    static const struct sites_volume zeros;
    const struct sites_volume *base = volume->base_id[0] == '\0' ? &zeros : NULL;
    for (size_t i = 0; base == NULL && !volume->sums && i < from->job->n_others; i++) {
        if (strcmp(from->job->others[i]->id, volume->base_id) == 0) {
            base = volume_on(from->site, from->job->others[i]->uid, volume->base_place, from->host_id);
        }
    }
    volume->sums = base == NULL;
    return base != NULL ? base : volume;
}

static void send_block(const struct end *from, const Drover__BackupDisk *disk, struct sites_volume *volume)
{
    const struct sites_volume *source = volume_on(from->site, from->job->version->uid, disk->place, from->host_id);
    const Drover__VmRecord *vm = cluster_state_vm_by_name(from->site->world.state, from->job->name);
    const Drover__DiskRecord *now = vm != NULL ? disk_of(from->site, vm->spec, disk->vm_disk) : NULL;
    enum sites_mutation mutation = from->site->sites->mutation;
    if (mutation == SITES_MUTATION_NEWER_SOURCE && volume->done > 0 && now != NULL) {
        source = sites_volume(from->site, now->uid, 0);
    }
    if (source == NULL) {
        sites_fail(from->site, "P1: host %" PRIu64 " is to send version %s, which it does not have", from->host_id,
                   from->job->version->uid);
        return;
    }
    const struct sites_volume *base = base_of(from, volume);
    if (mutation == SITES_MUTATION_OTHER_BASE && now != NULL && volume->base_id[0] != '\0') {
        base = sites_volume(from->site, now->uid, 0);
    }
    if (base != NULL && source->blocks[volume->done] != base->blocks[volume->done]) {
        volume->blocks[volume->done] = source->blocks[volume->done];
    }
    volume->done++;
}

/* Some blocks of it. False: nothing is to be said. */
static bool receive(const struct end *to, Drover__StandbyWord *word)
{
    struct sites *sites = to->site->sites;
    const Drover__StandbyVersion *version = to->job->version;
    CLEANUP(arena_done) struct arena arena = {0};
    struct end from = {0};
    bool made_up = sites->lies && sites_moment(sites, version->id) == NULL,
         reached = !made_up && find_sender(to, &arena, &from);
    unsigned blocks = 1 + sites_below(sites, 4), lacking = 0;
    word->did = STANDBY_DID(RECEIVE);
    for (size_t i = 0; i < version->n_disks && !sites->failed; i++) {
        const Drover__BackupDisk *disk = version->disks[i];
        struct sites_volume *volume = volume_on(to->site, version->uid, disk->place, to->host_id);
        unsigned count = blocks_of(disk->size_bytes);
        if (volume != NULL && volume->done == count) {
            continue;
        }
        if (sites->now_ms < to->site->full_ms) {
            word->full = true;
            word->problem = TEXT("the storage is full");
            return true;
        }
        volume = volume != NULL ? volume : begin_disk(to, disk);
        volume->broken |= sites->mutation == SITES_MUTATION_FORGET_RETRY && !sites_line_works(sites);
        for (; made_up && volume->done < count; volume->done++) {
            volume->blocks[volume->done] = ++sites->writes;
        }
        for (; reached && !volume->broken && blocks > 0 && volume->done < count; blocks--) {
            send_block(&from, disk, volume);
        }
        lacking += count - volume->done;
    }
    word->whole = to->job->n_others == 0;
    word->changed_bytes = made_up ? GIB : MIB;
    word->sent_bytes = made_up ? GIB : MIB / 2;
    if (lacking > (sites->mutation == SITES_MUTATION_EARLY_COUNT ? 1u : 0u)) {
        word->did = reached ? STANDBY_DID(PART) : word->did;
        word->problem = reached ? word->problem : TEXT("the other site does not send it");
        return reached || standby_world_site(&to->site->world)->dials; /* a first site waits for its call */
    }
    return true;
}

static bool do_job(const struct end *end, Drover__StandbyWord *word)
{
    const Drover__StandbyVersion *version = end->job->version;
    switch (end->job->work) {
    case WORK(RECEIVE):
        return receive(end, word);
    case WORK(REMOVE):
        for (size_t i = 0; i < version->n_disks; i++) {
            remove_volume(end->site, version->uid, version->disks[i]->place, end->host_id);
        }
        sites_check_versions(end->site,
                             standby_find(standby_world_record(&end->site->world), word->site_id, end->job->key));
        word->did = STANDBY_DID(REMOVE);
        return true;
    case WORK(TEST):
        if (sites_version_content(end->site, version, end->host_id) == 0) {
            sites_fail(end->site, "P1: host %" PRIu64 " is to test version %s, which it does not have", end->host_id,
                       version->uid);
        }
        word->did = STANDBY_DID(TEST);
        return sites_below(end->site->sites, 4) == 0;
    default:
        return false;
    }
}

static void do_jobs(struct site *site, uint64_t host_id)
{
    CLEANUP(arena_done) struct arena arena = {0};
    Drover__StandbyWord words[WORDS_MOST];
    Drover__SiteView view;
    size_t count = 0;
    make_view(site, host_id, &arena, &view);
    for (size_t i = 0; i < view.n_jobs && count < WORDS_MOST; i++) {
        const struct end end = {site, host_id, view.jobs[i]};
        Drover__StandbyWord *word = &words[count];
        drover__standby_word__init(word);
        word->site_id = view.site_id;
        if (end.job->at[0] == '\0' && do_job(&end, word)) {
            word->key = arena_printf(&arena, "%s", end.job->key);
            word->uid = arena_printf(&arena, "%s", end.job->version->uid);
            count++;
        }
    }
    for (size_t i = 0; i < count; i++) { /* only now: the view points into the state */
        COMMAND(standby_word, STANDBY_WORD, &words[i]);
        sites_propose(site, &command, false);
    }
}

void sites_host_turn(struct site *site, uint64_t host_id)
{
    do_jobs(site, host_id);
    if (sites_below(site->sites, 3) != 0) {
        tend_snapshot(site, host_id);
    }
    if (sites_below(site->sites, 3) != 0) {
        tend_disks(site, host_id);
    }
    for (unsigned vm = 0; vm < SITES_VMS; vm++) {
        tend_guest(site, vm, host_id);
    }
}
