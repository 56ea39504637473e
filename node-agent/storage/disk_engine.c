/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Knows the disks of this host, and what the kernel says of them. All that may wait for a
 * device is done elsewhere (disk_job.h).
 */
#include "node-agent/storage/disk_engine.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/device_map.h"
#include "base/file.h"
#include "node-agent/storage/disk_job.h"
#include "storage/disk/read_gate.h"
#include "storage/drbd/drbd_control.h"
#include "storage/drbd/drbd_peer.h"
#include "storage/storage_text.h"

#define TICK_MS       250u /* whether a program has closed a disk, nobody tells */
#define SPACE_MS      5000u
#define SPACE_SOON_MS 1000u /* where little is left */
#define STATES_SIZE   (1u << 20)
#define LOOK_AGAIN_MS 10000u
#define TRAP_AGAIN_MS 5000u
#define GATES_AGAIN_MS 30000u /* without an event: a gate that a job failed to open raises no other */
#define MEASURE_MS    (23u * 3600u * 1000u) /* so that a daily load does not meet every measurement */
#define OPENED_MS     5000u   /* then people are told that the pool is being checked */
#define OVERDUE_MS    900000u /* for that check, beyond twice its last duration */
#define RESUME_MS     5000u   /* for writes to go on */
#define EMPTIED_MS    5000u   /* then nobody waits for a device to be emptied */
#define ABORTED_MS    15000u  /* for the repair of a bad sector that has ended a comparison; doubles each time */
#define ABORTS_MOST   8u
#define FOLDER_SIZE   512u
#define DEVICES_MOST  64u

struct disk {
    struct disk_engine *engine;
    char uid[DISK_UID_SIZE];
    bool made, failing;
    uint32_t minor; /* 0: not known yet */
    bool link_wanted, two_writers, patient, old_options;
    uint64_t pair_index; /* this and the next three as in disk_seen */
    char peer_address[INET6_ADDRSTRLEN], intruder[INET6_ADDRSTRLEN];
    bool peer_confirmed;
    char own_address[INET6_ADDRSTRLEN], ordered_own_address[INET6_ADDRSTRLEN];
    struct resync_pace pace;
    bool pace_unset; /* DRBD may have another one */
    bool skips_flushes; /* wanted; `state` has what DRBD does */
    unsigned traps;     /* wanted */
    bool traps_known, traps_unset;
    bool gated;
    uint64_t trap_again_ms; /* after a failure */
    bool fails_verifying; /* it became `failing` while the peer verified it, most likely by a bad sector */
    char ordered_address[INET6_ADDRSTRLEN]; /* the peer of the last CONNECT; "": none in this run */
    uint64_t size_bytes, used_bytes; /* of its volume */
    struct drbd_state state;
    bool open, held;     /* the VM's device is there; a program uses it */
    uint64_t open_bytes; /* the size of that device */
    uint32_t flushes;
    bool flush_late; /* the one under way began before the last writes */
    bool comparing; /* by our order */
    unsigned compare_aborts;   /* in a row, by a replica that was detached */
    uint64_t compare_again_ms; /* after the last one; 0: it is not waited for */
    uint64_t compare_index, compared_bytes, compare_end_bytes;
    bool gave_up;        /* it was not DRBD that let go of the device below */
    uint32_t unreadable; /* how often */
    char unreadable_device[POOL_DEVICES_SIZE];
    struct disk_job *job;    /* an order is under way */
    uint64_t job_ms;         /* since then */
    bool may_be_paused;      /* an order has failed, and may have been killed with the VM's device suspended */
    bool hung;               /* what was told of it */
    struct disk_order order; /* that one, without its texts */
    enum disk_order_kind last_order;
    struct error last;
};

struct disk_engine {
    struct disk_engine *first, *next; /* of all pools; the first owns the handles, `jobs` and `states` */
    struct pool_word word;
    struct storage_pool storage;
    uv_loop_t *loop;
    struct disk_engine_ops ops;
    void *owner;
    char folder[FOLDER_SIZE];
    bool pool_used; /* by others than disks */
    uint64_t file_pool_bytes;
    struct disk_job *pace_job;
    struct disk_job *trap_job;
    bool trap_told;
    struct disk_job *measure_job;
    uint64_t measure_ms; /* of the next measurement */
    uint32_t sync_write_us;
    bool ready, looking;
    bool look_again; /* something has changed since the one under way began */
    struct disk_job *look_job;
    uint64_t opening_ms; /* the pool is opened since then, which may take hours; 0: it is not */
    uint64_t opening_wall_ms;
    bool opening_told;
    uint64_t overdue_ms; /* from then on, the opening counts as a failure */
    bool missed; /* somebody has asked for a disk that was not found: its device may be there later than this run */
    uint64_t look_ms;
    char look_problem[ERROR_TEXT_SIZE]; /* told already */
    struct disk *disks[DISK_WORK_DISKS];
    size_t disk_count;
    struct pool_status pool;
    struct disk_crypt_found crypt;
    struct disk_jobs *jobs;
    struct disk_job *space_job;
    struct disk_snapshot *snapshots; /* steps that are under way */
    uint64_t space_ms;
    uint32_t space_looks;
    bool fills;
    bool pool_missed; /* by the last look alone */
    bool pool_busy;             /* something is done to the pool, or was, and the look after it has not ended */
    bool pool_changed;          /* that one */
    bool pool_shut;             /* it may be closed meanwhile */
    bool pool_unlocks;          /* that is all that is done */
    struct error pool_result;
    disk_engine_done pool_done; /* NULL: nobody waits for it (any more) */
    void *pool_owner;
    uint64_t pool_ms; /* since then */
    char emptying[POOL_DEVICES_SIZE], not_emptied[ERROR_TEXT_SIZE];
    uv_timer_t timer;
    uv_poll_t events;
    int events_fd; /* -1: none yet */
    int mapper_fd; /* readable after an event of any device-mapper device; -1: none yet */
    int gates_fd;  /* the same, since the last `gate_job` began; only in the first engine */
    struct disk_job *gate_job;
    uint64_t gates_ms; /* when it began */
    unsigned handles;
    char *states; /* the kernel's text */
    void (*closed)(void *owner);
    void *closed_owner;
};

/* ---- what the kernel says ---- */

static bool is_suspended(const struct disk *disk)
{
    const struct drbd_state *state = &disk->state;
    return state->suspended && state->primary && state->link != DRBD_LINK_CONNECTED;
}

/*
 * What waits for writes hangs while they stand, and what lets them go on is another order. One that
 * was to do that gets time for it: it ends with a flush that must not be missed.
 */
static bool hangs(const struct disk *disk)
{
    enum disk_order_kind kind = disk->order.kind;
    bool waits = is_suspended(disk) || (kind == DISK_ORDER_FLUSH && disk->state.suspended); /* also without any data */
    waits |= disk->gated && disk->state.link == DRBD_LINK_WAITS; /* the writes are stranded until the disconnect */
    return disk->job != NULL && waits &&
           (kind == DISK_ORDER_FLUSH || (kind == DISK_ORDER_DEMOTE && !disk->order.alone) ||
            kind == DISK_ORDER_COMPARE || kind == DISK_ORDER_GROW ||
            (kind == DISK_ORDER_RESUME && uv_now(disk->engine->loop) >= disk->job_ms + RESUME_MS));
}

static struct disk *find(const struct disk_engine *engine, const char *uid)
{
    for (size_t i = 0; i < engine->disk_count; i++) {
        if (strcmp(engine->disks[i]->uid, uid) == 0) {
            return engine->disks[i];
        }
    }
    return NULL;
}

static struct disk *find_anywhere(const struct disk_engine *engine, const char *uid)
{
    struct disk *disk = NULL;
    for (engine = engine->first; disk == NULL && engine != NULL; engine = engine->next) {
        disk = find(engine, uid);
    }
    return disk;
}

static struct disk *find_or_add(struct disk_engine *engine, const char *uid)
{
    struct disk *disk = find(engine, uid);
    if (disk == NULL && engine->disk_count < DISK_WORK_DISKS) {
        disk = calloc(1, sizeof(*disk));
        if (disk != NULL) {
            disk->engine = engine;
            (void)snprintf(disk->uid, sizeof(disk->uid), "%s", uid);
            engine->disks[engine->disk_count++] = disk;
        }
    }
    return disk;
}

static void drop(struct disk *disk)
{
    struct disk_engine *engine = disk->engine;
    for (size_t i = 0; i < engine->disk_count; i++) {
        if (engine->disks[i] == disk) {
            engine->disks[i] = engine->disks[--engine->disk_count];
            free(disk);
            return;
        }
    }
}

/* /proc/drbd, which waits for nothing. */
static bool read_states(struct disk_engine *engine)
{
    bool changed = false;
    for (size_t i = 0; i < engine->disk_count; i++) {
        struct disk *disk = engine->disks[i];
        bool gated = read_gate_is_marked(disk->minor);
        changed = changed || gated != disk->gated;
        disk->gated = gated;
    }
    (void)file_read_text("/proc/drbd", engine->states, STATES_SIZE); /* else there is no device */

    const char *at = engine->states;
    struct drbd_state states[DISK_WORK_DISKS];
    size_t count = 0;
    while (count < DISK_WORK_DISKS && drbd_state_next(&at, &states[count])) {
        count++;
    }
    for (size_t i = 0; i < engine->disk_count; i++) {
        struct disk *disk = engine->disks[i];
        struct drbd_state now = {.minor = disk->minor};
        for (size_t k = 0; disk->minor != 0 && k < count; k++) {
            if (states[k].minor == disk->minor) {
                now = states[k];
            }
        }
        if (!drbd_state_same(&now, &disk->state)) {
            disk->peer_confirmed &= now.link == disk->state.link && now.copying == disk->state.copying &&
                                    now.peer_disk == disk->state.peer_disk;
            /* When they connect, both sides adopt the pace that the other one had. */
            disk->pace_unset |= now.link == DRBD_LINK_CONNECTED && disk->state.link != DRBD_LINK_CONNECTED;
            disk->state = now;
            changed = true;
        }
    }
    return changed;
}

/* A pair's secret proves who the peer is. Without one, its address is checked after each change of the connection. */
static bool is_peer_unchecked(const struct disk *disk)
{
    return disk->state.link == DRBD_LINK_CONNECTED && disk->pair_index == 0 && !disk->peer_confirmed;
}

/* True: something new is known. */
static bool check_peers(struct disk_engine *engine)
{
    struct drbd_peer peers[DISK_WORK_DISKS];
    struct disk *disks[DISK_WORK_DISKS];
    size_t count = 0;
    for (size_t i = 0; i < engine->disk_count; i++) {
        struct disk *disk = engine->disks[i];
        bool relinks = disk->job != NULL && disk->order.kind == DISK_ORDER_CONNECT;
        if (is_peer_unchecked(disk) && !relinks && disk->peer_address[0] != '\0' && disk->intruder[0] == '\0') {
            disks[count] = disk;
            peers[count++] = (struct drbd_peer){.address = disk->peer_address,
                                                .port = (uint16_t)(DISK_PORT_FIRST + disk->minor - DISK_MINOR_FIRST)};
        }
    }
    if (count == 0) {
        return false;
    }
    drbd_peer_check(peers, count);
    bool changed = false;
    for (size_t i = 0; i < count; i++) {
        struct disk *disk = disks[i];
        disk->peer_confirmed = drbd_peer_confirmed(&peers[i]);
        if (!disk->peer_confirmed && peers[i].caller[0] != '\0') {
            char text[ERROR_TEXT_SIZE];
            memcpy(disk->intruder, peers[i].caller, sizeof(disk->intruder));
            (void)snprintf(text, sizeof(text), "DRBD resource drover-%s: %s connected instead of %s, and is rejected",
                           disk->uid, disk->intruder, disk->peer_address);
            engine->ops.note(engine->owner, text);
        }
        changed |= disk->peer_confirmed || disk->intruder[0] != '\0';
    }
    return read_states(engine) || changed; /* the sockets may be those of a later connection */
}

/* What was flushed counts no more. */
static void forget_flushes(struct disk *disk)
{
    disk->flushes = 0;
    disk->flush_late = disk->job != NULL && disk->order.kind == DISK_ORDER_FLUSH;
}

static bool read_open(struct disk *disk)
{
    struct device_map_info info;
    bool open = device_map_info(name_of_layer(disk->uid, "").text, &info) == 0 && info.active;
    bool held = open && info.open_count > 0;
    uint64_t bytes = open ? device_map_bytes(info.major, info.minor) : 0;
    bool changed = open != disk->open || held != disk->held || bytes != disk->open_bytes;
    disk->open = open;
    disk->may_be_paused &= open && info.suspended;
    disk->engine->missed |= disk->may_be_paused && disk->job == NULL; /* the next scan resumes it */
    if (disk->held && !held) {
        forget_flushes(disk);
    }
    disk->held = held;
    disk->open_bytes = bytes;
    return changed;
}

/* What was compared when the link broke, or a bad sector detached a replica, is compared again. */
static void end_comparison(struct disk *disk)
{
    const struct drbd_state *state = &disk->state;
    uint64_t now_ms = uv_now(disk->engine->loop);
    if (!disk->comparing || disk->job != NULL || state->verifying || now_ms < disk->compare_again_ms) {
        return;
    }
    bool ended = disk->compare_again_ms == 0 && state->link == DRBD_LINK_CONNECTED;
    bool whole = state->disk == DRBD_DISK_UP_TO_DATE && state->peer_disk == DRBD_DISK_UP_TO_DATE;
    if (disk->compare_again_ms == 0 && (ended ? !whole : state->primary)) { /* a writer's peer disconnects after a bad sector */
        disk->compare_again_ms = now_ms + ((uint64_t)ABORTED_MS << disk->compare_aborts);
        disk->compare_aborts += disk->compare_aborts < ABORTS_MOST;
        return;
    }
    disk->comparing = false;
    disk->compare_again_ms = 0;
    disk->compare_aborts = ended ? 0 : disk->compare_aborts;
    disk->compared_bytes = ended ? disk->compare_end_bytes : disk->compared_bytes;
}

static void refresh(struct disk_engine *engine, bool always)
{
    bool changed = read_states(engine) || always;
    changed = check_peers(engine) || changed;
    for (size_t i = 0; i < engine->disk_count; i++) {
        struct disk *disk = engine->disks[i];
        end_comparison(disk);
        changed = changed || disk->hung != hangs(disk);
        disk->hung = hangs(disk);
        if (disk->state.primary || disk->open) {
            changed = read_open(disk) || changed;
        }
    }
    if (changed) {
        engine->ops.changed(engine->owner);
    }
}

static void on_event(uv_poll_t *poll, int status, int events)
{
    struct disk_engine *engine = poll->data;
    char unused[4096];
    (void)status; /* messages that were lost make no difference: all is read anew */
    (void)events;
    while (recv(engine->events_fd, unused, sizeof(unused), 0) > 0) {
    }
    for (; engine != NULL; engine = engine->next) {
        refresh(engine, false);
    }
}

static void listen_to(struct disk_engine *engine, uint32_t group)
{
    if (group == 0 || engine->events_fd >= 0 || engine->closed != NULL) {
        return;
    }
    engine->events_fd = drbd_events_open(group);
    if (engine->events_fd >= 0) {
        engine->events.data = engine;
        engine->handles++;
        CHECK(uv_poll_init(engine->loop, &engine->events, engine->events_fd) == 0);
        CHECK(uv_poll_start(&engine->events, UV_READABLE, on_event) == 0);
    }
}

/* ---- jobs ---- */

static struct disk_work work_of(const struct disk_engine *engine,
                                enum disk_work_kind kind)
{
    return (struct disk_work){.kind = kind,
                              .pool = &engine->storage,
                              .folder = engine->folder,
                              .file_pool_bytes = engine->file_pool_bytes,
                              .makes_pool = engine->pool_used};
}

static void take_pool(struct disk_engine *engine, const struct disk_work_result *result)
{
    if (!result->has_pool) {
        return;
    }
    struct pool_status pool = result->pool;
    bool is_gone = pool.ready && pool.size_bytes == 0; /* a named pool without devices */
    if (pool.devices[0] == '\0' && !is_gone) { /* what LOOK alone tells changes by orders only */
        pool.spare_bytes = engine->pool.spare_bytes;
        (void)snprintf(pool.devices, sizeof(pool.devices), "%s", engine->pool.devices);
    } else {
        memcpy(pool.dead, engine->pool.dead, sizeof(pool.dead));
        pool.full_in_days = engine->pool.full_in_days;
    }
    engine->pool = pool;
}

static void take_found(struct disk_engine *engine, const struct disk_work_result *result)
{
    for (size_t i = 0; i < result->count; i++) {
        const struct disk_found *found = &result->disks[i];
        struct disk *disk = find_or_add(engine, found->uid);
        if (disk != NULL && disk->job == NULL) {
            disk->made = !found->half_made;
            disk->size_bytes = found->size_bytes;
            disk->minor = found->has_minor ? found->minor : disk->minor;
            disk->link_wanted = found->linked;
            disk->two_writers = found->two_writers;
            disk->patient = found->patient;
            disk->old_options = found->old_options;
            if (disk->ordered_address[0] == '\0') { /* else the look may be older than the order */
                disk->pair_index = found->pair_index;
                memcpy(disk->own_address, found->own_address, sizeof(disk->own_address));
                memcpy(disk->peer_address, found->peer_address, sizeof(disk->peer_address));
            }
            disk->compare_index = found->compare_index;
            disk->compared_bytes = found->compared_bytes;
            (void)read_open(disk);
        }
    }
}

/* Before take_pool(). A pool change has measured the pool itself, but the disk that creates one has not. */
static void take_write_time(struct disk_engine *engine, const struct disk_work_result *result)
{
    if (result->sync_write_us != 0) {
        engine->sync_write_us = result->sync_write_us;
    }
    if (!engine->ready || engine->pool_busy) {
        engine->measure_ms = result->sync_write_us != 0 ? uv_now(engine->loop) + MEASURE_MS : 0;
    } else if (engine->pool.devices[0] == '\0' && result->pool.devices[0] != '\0') {
        engine->measure_ms = 0;
    }
}

static void look(struct disk_engine *engine);

/* Who has changed the pool is told when what it has now is known. */
static void end_pool_change(struct disk_engine *engine)
{
    disk_engine_done done = engine->pool_done;
    if (engine->pool_changed) {
        engine->pool_changed = false;
        engine->pool_busy = false;
        engine->pool_done = NULL;
        if (done != NULL) {
            done(engine->pool_owner, engine->pool_result.code, engine->pool_result.text);
        }
    }
}

/* A host that can keep no disks has none to wait for; one whose storage does not answer
 * may. */
static void on_looked(void *owner, struct disk_job *job,
                      const struct disk_work_result *result)
{
    struct disk_engine *engine = owner;
    int error = result->error.code;
    (void)job;
    engine->looking = false;
    engine->opening_ms = 0;
    engine->opening_told = false;
    take_write_time(engine, result);
    take_pool(engine, result);
    engine->crypt = result->has_pool ? result->crypt : engine->crypt;
    listen_to(engine->first, result->events_group);
    if (error != 0 && !engine->ready && engine->pool.problem[0] == '\0') { /* else the cluster learns nothing of a host that waits */
        (void)snprintf(engine->pool.problem, sizeof(engine->pool.problem), "%s", result->error.text);
    }
    if (error != 0 && strcmp(engine->look_problem, result->error.text) != 0) {
        (void)snprintf(engine->look_problem, sizeof(engine->look_problem), "%s",
                       result->error.text);
        engine->ops.note(engine->owner, result->error.text);
    }
    if (error == 0 || error == -ENOENT || error == DROVER_EEXISTS) {
        take_found(engine, result);
        engine->ready = true;
    }
    refresh(engine, true);
    if (engine->look_again) {
        look(engine);
    } else {
        end_pool_change(engine);
    }
}

static void on_opening(void *owner)
{
    struct disk_engine *engine = owner;
    engine->opening_ms = uv_now(engine->loop);
    engine->opening_wall_ms = clock_wall_ms();
    disk_job_be_patient(engine->look_job);
}

static void look(struct disk_engine *engine)
{
    const struct disk_work work = work_of(engine, DISK_WORK_LOOK);
    engine->look_again = engine->looking;
    if (engine->looking) {
        return;
    }
    engine->look_ms = uv_now(engine->loop);
    engine->looking =
        disk_job_start(engine->jobs, &work, NULL, on_looked, engine, &engine->look_job) == 0;
    if (engine->looking) {
        disk_job_listen(engine->look_job, on_opening);
    }
}

/* "; it took 25 minutes the last time". Returns those minutes. */
static uint64_t say_last_time(const struct disk_engine *engine, char *text, size_t size)
{
    char path[FOLDER_SIZE + 16], said[32] = "";
    (void)snprintf(path, sizeof(path), "%s/" DISK_POOL_OPENED, pool_directory(&engine->storage, engine->folder).path);
    ssize_t got = file_read_text(path, said, sizeof(said));
    unsigned long minutes = got > 0 ? (strtoul(said, NULL, 10) + 59) / 60 : 0;
    (void)snprintf(text, size,
                   minutes == 0   ? "which can take hours after a boot if the pool is large and has many snapshots"
                   : minutes == 1 ? "which took a minute at the last boot"
                                  : "which took %lu minutes at the last boot",
                   minutes);
    return minutes;
}

static void tell_opening(struct disk_engine *engine)
{
    struct pool_status *pool = &engine->pool;
    char since[32] = "", last[96];
    struct tm local;
    time_t at = (time_t)(engine->opening_wall_ms / 1000u);
    if (localtime_r(&at, &local) != NULL) {
        (void)strftime(since, sizeof(since), "%Y-%m-%d %H:%M", &local);
    }
    uint64_t last_ms = say_last_time(engine, last, sizeof(last)) * 60 * MS_PER_S;
    engine->overdue_ms = engine->opening_ms + 2 * last_ms + OVERDUE_MS;
    *pool = (struct pool_status){0};
    memcpy(pool->devices, disk_job_result(engine->look_job)->pool.devices, sizeof(pool->devices));
    pool->devices[sizeof(pool->devices) - 1] = '\0';
    (void)snprintf(pool->problem, sizeof(pool->problem), "LVM has been checking its pool since %s, %s", since, last);
    pool->device_missing = false;
    engine->crypt = disk_job_result(engine->look_job)->crypt;
    if (engine->pool_unlocks) {
        end_pool_change(engine);
    }
    engine->ops.changed(engine->owner);
}

static void fill_uids(void *owner, struct disk_work_result *result)
{
    const struct disk_engine *engine = owner;
    for (size_t i = 0; i < engine->disk_count; i++) {
        (void)snprintf(result->disks[i].uid, DISK_UID_SIZE, "%s", engine->disks[i]->uid);
    }
    result->count = engine->disk_count;
}

/* Little is left, or will be before the next look. `pause_ms` lies between the two looks. */
static bool fills(const struct pool_status *before, const struct pool_status *now, unsigned pause_ms)
{
    uint64_t bytes = now->size_bytes + now->spare_bytes;
    uint64_t left = bytes > now->used_bytes ? bytes - now->used_bytes : 0;
    uint64_t growth =
        now->used_bytes > before->used_bytes ? now->used_bytes - before->used_bytes : 0;
    return left < bytes / 5u || left < 4u * growth * (SPACE_MS / pause_ms) || now->metadata_permille >= 800u;
}

static void on_extended(void *owner, struct disk_job *job,
                        const struct disk_work_result *result)
{
    struct disk_engine *engine = owner;
    (void)job;
    engine->space_job = NULL;
    if (result->error.code != 0) {
        engine->ops.note(engine->owner, result->error.text);
    }
    look(engine);
}

static void extend(struct disk_engine *engine)
{
    const struct disk_work work = work_of(engine, DISK_WORK_POOL_EXTEND);
    engine->pool.spare_bytes = 0; /* until it is known anew */
    (void)disk_job_start(engine->jobs, &work, NULL, on_extended, engine,
                         &engine->space_job);
}

static void on_space(void *owner, struct disk_job *job,
                     const struct disk_work_result *result)
{
    struct disk_engine *engine = owner;
    bool changed = false;
    (void)job;
    engine->space_job = NULL;
    if (result->error.code != 0) {
        return; /* the next one may answer */
    }
    const struct pool_status before = engine->pool;
    /* While LVM changes the pool there is none for a moment: the next look, soon, is believed. The first disk's is being made. */
    bool is_made = before.devices[0] != '\0';
    engine->pool_missed = before.ready && !result->pool.ready && (!engine->pool_missed || !is_made);
    if (!engine->pool_missed) {
        take_pool(engine, result);
    }
    changed = before.ready != engine->pool.ready ||
              before.used_bytes != engine->pool.used_bytes ||
              before.size_bytes != engine->pool.size_bytes ||
              before.metadata_permille != engine->pool.metadata_permille || before.full_in_days != engine->pool.full_in_days;
    engine->fills = engine->pool_missed || fills(&before, &engine->pool, engine->fills ? SPACE_SOON_MS : SPACE_MS);
    engine->space_looks++;
    if (engine->pool.spare_bytes > 0 && !engine->pool_busy &&
        engine->pool.used_bytes > engine->pool.size_bytes / 10u * 8u) {
        extend(engine);
    }
    for (size_t i = 0; i < result->count; i++) {
        struct disk *disk = find(engine, result->disks[i].uid);
        if (disk != NULL) {
            changed = changed || disk->failing != result->disks[i].failing;
            if (!disk->failing && result->disks[i].failing) {
                disk->fails_verifying = disk->state.verifying && !disk->state.primary;
            }
            disk->used_bytes = result->disks[i].used_bytes;
            disk->failing = result->disks[i].failing;
        }
    }
    if (changed) {
        engine->ops.changed(engine->owner);
    }
}

static void on_paced(void *owner, struct disk_job *job, const struct disk_work_result *result)
{
    struct disk_engine *engine = owner;
    (void)job;
    engine->pace_job = NULL;
    for (size_t i = 0; result->error.code != 0 && i < engine->disk_count; i++) {
        engine->disks[i]->pace_unset = true;
    }
}

static bool needs_pace(const struct disk *disk)
{
    bool differs = disk->pace_unset || disk->skips_flushes != disk->state.skips_flushes;
    return differs && disk->pace.max_kib != 0 && disk->job == NULL && disk->state.configured &&
           disk->state.disk > DRBD_DISK_BUSY && !disk->failing && !disk->state.suspended;
}

static void fill_paces(void *owner, struct disk_work_result *result)
{
    const struct disk_engine *engine = owner;
    for (size_t i = 0; i < engine->disk_count; i++) {
        struct disk *disk = engine->disks[i];
        if (needs_pace(disk)) {
            disk->pace_unset = false;
            result->disks[result->count++] = (struct disk_found){.minor = disk->minor, .pace = disk->pace, .skips_flushes = disk->skips_flushes};
        }
    }
}

static void set_paces(struct disk_engine *engine)
{
    for (size_t i = 0; engine->pace_job == NULL && i < engine->disk_count; i++) {
        if (needs_pace(engine->disks[i])) {
            const struct disk_work work = work_of(engine, DISK_WORK_PACE);
            (void)disk_job_start(engine->jobs, &work, fill_paces, on_paced, engine, &engine->pace_job);
            return;
        }
    }
}

static bool needs_traps(const struct disk *disk)
{
    return disk->traps_known && disk->traps_unset && disk->job == NULL && disk->state.configured &&
           uv_now(disk->engine->loop) >= disk->trap_again_ms;
}

static void fill_traps(void *owner, struct disk_work_result *result)
{
    const struct disk_engine *engine = owner;
    for (size_t i = 0; i < engine->disk_count; i++) {
        struct disk *disk = engine->disks[i];
        if (needs_traps(disk)) {
            struct disk_found *found = &result->disks[result->count++];
            *found = (struct disk_found){.minor = disk->minor, .traps = disk->traps};
            memcpy(found->uid, disk->uid, sizeof(found->uid));
            disk->traps_unset = false;
        }
    }
}

static void on_trapped(void *owner, struct disk_job *job, const struct disk_work_result *result)
{
    struct disk_engine *engine = owner;
    (void)job;
    engine->trap_job = NULL;
    if (result->error.code != 0 && !engine->trap_told) {
        engine->ops.note(engine->owner, result->error.text);
    }
    engine->trap_told = result->error.code != 0;
    for (size_t i = 0; i < result->count; i++) {
        struct disk *disk = find(engine, result->disks[i].uid);
        if (disk != NULL && !result->disks[i].traps_set) {
            disk->traps_unset = true;
            disk->trap_again_ms = uv_now(engine->loop) + TRAP_AGAIN_MS;
        }
    }
}

static void set_traps(struct disk_engine *engine)
{
    for (size_t i = 0; engine->trap_job == NULL && i < engine->disk_count; i++) {
        if (needs_traps(engine->disks[i])) {
            const struct disk_work work = work_of(engine, DISK_WORK_TRAPS);
            (void)disk_job_start(engine->jobs, &work, fill_traps, on_trapped, engine, &engine->trap_job);
            return;
        }
    }
}

void disk_engine_resume_disks(struct disk_engine *engine)
{
    for (; engine != NULL && engine->first->closed == NULL; engine = engine->next) {
        look(engine);
    }
}

void disk_engine_use_pool(struct disk_engine *engine, bool used)
{
    engine->pool_used = used;
}

void disk_engine_pace(struct disk_engine *engine, const char *uid, const struct resync_pace *pace)
{
    struct disk *disk = find_anywhere(engine, uid);
    if (disk != NULL && memcmp(&disk->pace, pace, sizeof(*pace)) != 0) {
        disk->pace = *pace;
        disk->pace_unset = true;
    }
}

void disk_engine_skip_flushes(struct disk_engine *engine, const char *uid, bool skips)
{
    struct disk *disk = find_anywhere(engine, uid);
    if (disk != NULL) {
        disk->skips_flushes = skips;
    }
}

void disk_engine_trap(struct disk_engine *engine, const char *uid, unsigned traps)
{
    struct disk *disk = find_anywhere(engine, uid);
    if (disk != NULL) {
        disk->traps_unset |= !disk->traps_known || disk->traps != traps;
        disk->traps_known = true;
        disk->traps = traps;
    }
}

void disk_engine_open_gate(const struct disk_engine *engine, const char *uid)
{
    const struct disk *disk = find_anywhere(engine, uid);
    if (disk != NULL) {
        read_gate_allow(disk->minor);
    }
}

void disk_engine_unblock(const struct disk_engine *engine, const char *uid)
{
    char path[sizeof(DRBD_HOLD_PREFIX) + 16];
    const struct disk *disk = find_anywhere(engine, uid);
    if (disk != NULL) {
        (void)snprintf(path, sizeof(path), DRBD_HOLD_PREFIX "minor-%u", disk->minor);
        (void)unlink(path); /* the caller repeats it */
    }
}

bool disk_engine_link(const struct disk_engine *engine, const char *uid, const char **ret_own, const char **ret_peer)
{
    const struct disk *disk = find_anywhere(engine, uid);
    if (disk == NULL || !disk->link_wanted) {
        return false;
    }
    *ret_own = disk->own_address;
    *ret_peer = disk->peer_address;
    return true;
}

static bool is_working(const struct disk_engine *engine)
{
    bool works = engine->pool_busy;
    for (size_t i = 0; i < engine->disk_count && !works; i++) {
        works = engine->disks[i]->job != NULL;
    }
    return works;
}

static void on_measured(void *owner, struct disk_job *job, const struct disk_work_result *result)
{
    struct disk_engine *engine = owner;
    (void)job;
    engine->measure_job = NULL;
    take_write_time(engine, result);
    engine->ops.changed(engine->owner);
}

/* In a job of its own, so that nothing waits for it. */
static void measure(struct disk_engine *engine, uint64_t now_ms)
{
    if (now_ms >= engine->measure_ms && engine->measure_job == NULL && disk_engine_ready(engine) && engine->pool.ready &&
        engine->pool.size_bytes != 0 && !is_working(engine)) {
        const struct disk_work work = work_of(engine, DISK_WORK_MEASURE);
        engine->measure_ms = now_ms + MEASURE_MS;
        (void)disk_job_start(engine->jobs, &work, NULL, on_measured, engine, &engine->measure_job);
    }
}

/* The first I/O error below a replica is such an event: it fails the path of the lowest layer. */
static bool has_mapper_event(int fd)
{
    struct pollfd watched = {.fd = fd, .events = POLLIN};
    return poll(&watched, 1, 0) > 0;
}

static void on_gates_released(void *owner, struct disk_job *job, const struct disk_work_result *result)
{
    struct disk_engine *engine = owner;
    (void)job;
    engine->gate_job = NULL;
    if (result->error.code != 0) {
        cleanup_fd(&engine->gates_fd); /* so it is repeated */
    }
}

/* For all pools, and before they are ready: a scan needs DRBD's lock, whose holder may wait for a read in a gate. */
static void release_gates(struct disk_engine *engine)
{
    uint64_t now_ms = uv_now(engine->loop);
    bool due = engine->gates_fd >= 0 ? has_mapper_event(engine->gates_fd) || now_ms >= engine->gates_ms + GATES_AGAIN_MS
                                     : access("/proc/drbd", F_OK) == 0;
    if (engine->gate_job != NULL || !due) {
        return;
    }
    engine->gates_ms = now_ms;
    const struct disk_work work = work_of(engine, DISK_WORK_GATES);
    cleanup_fd(&engine->gates_fd);
    engine->gates_fd = open("/dev/mapper/control", O_RDONLY | O_CLOEXEC); /* events count from here on */
    if (engine->gates_fd >= 0 &&
        (read_gate_prepare() != 0 || disk_job_start(engine->jobs, &work, NULL, on_gates_released, engine, &engine->gate_job) != 0)) {
        cleanup_fd(&engine->gates_fd);
    }
}

static void tick(struct disk_engine *engine)
{
    uint64_t now = uv_now(engine->loop);
    if (engine->opening_ms != 0 && now >= engine->opening_ms + OPENED_MS && !engine->opening_told) {
        engine->opening_told = true;
        tell_opening(engine);
    }
    if ((!engine->ready || (engine->missed && !is_working(engine))) && !engine->looking && now >= engine->look_ms + LOOK_AGAIN_MS) {
        engine->missed = false;
        look(engine);
    }
    if (engine->pool_used && engine->pool.ready && engine->pool.devices[0] == '\0' && !engine->looking && !is_working(engine) &&
        now >= engine->look_ms + LOOK_AGAIN_MS) {
        look(engine);
    }
    measure(engine, now);
    if (!engine->ready || (engine->disk_count == 0 && !engine->pool_used)) {
        return;
    }
    if (engine->disk_count > 0) {
        refresh(engine, false);
        set_paces(engine);
        set_traps(engine);
    }
    uint64_t pause_ms = engine->fills || has_mapper_event(engine->mapper_fd) ? SPACE_SOON_MS : SPACE_MS;
    if (engine->emptying[0] != '\0' && engine->pool_done != NULL &&
        now >= engine->pool_ms + EMPTIED_MS) {
        disk_engine_done done = engine->pool_done;
        engine->pool_done = NULL;
        done(engine->pool_owner, 0, "");
    }
    if (engine->space_job == NULL && now >= engine->space_ms + pause_ms) {
        const struct disk_work work = work_of(engine, DISK_WORK_SPACE);
        engine->space_ms = now;
        cleanup_fd(&engine->mapper_fd);
        engine->mapper_fd = open("/dev/mapper/control", O_RDONLY | O_CLOEXEC); /* events count from here on */
        (void)disk_job_start(engine->jobs, &work, fill_uids, on_space, engine,
                             &engine->space_job);
    }
}

static void on_tick(uv_timer_t *timer)
{
    release_gates(timer->data);
    for (struct disk_engine *engine = timer->data; engine != NULL; engine = engine->next) {
        tick(engine);
    }
}

/* ---- orders ---- */

static void after_success(struct disk *disk, const struct disk_work_result *result)
{
    switch (disk->order.kind) {
    case DISK_ORDER_MAKE:
        disk->made = true;
        disk->size_bytes =
            disk->size_bytes != 0 ? disk->size_bytes : disk->order.size_bytes;
        break;
    case DISK_ORDER_CONNECT:
        disk->link_wanted = true;
        disk->two_writers = disk->order.two_writers;
        disk->patient = disk->order.patient;
        disk->old_options = false;
        disk->pair_index = disk->order.pair_index;
        memcpy(disk->own_address, disk->ordered_own_address, sizeof(disk->own_address));
        memcpy(disk->peer_address, disk->ordered_address, sizeof(disk->peer_address));
        disk->peer_confirmed = false;
        disk->intruder[0] = '\0';
        disk->flushes = 0;
        break;
    case DISK_ORDER_DISCONNECT:
        disk->link_wanted = false;
        disk->flushes = 0;
        break;
    case DISK_ORDER_RESUME:
    case DISK_ORDER_PROMOTE:
        disk->flushes = 0;
        break;
    case DISK_ORDER_FLUSH:
        disk->flushes += !disk->flush_late;
        break;
    case DISK_ORDER_GROW:
        disk->size_bytes = disk->order.size_bytes > disk->size_bytes
                               ? disk->order.size_bytes
                               : disk->size_bytes;
        break;
    case DISK_ORDER_DETACH:
        disk->link_wanted = false;
        disk->minor = 0;
        break;
    case DISK_ORDER_COMPARE:
        disk->comparing = true;
        disk->compare_index = disk->order.compare_index;
        disk->compared_bytes = disk->order.from_bytes;
        disk->compare_end_bytes = result->compare_end_bytes;
        break;
    case DISK_ORDER_NONE:
    case DISK_ORDER_ATTACH:
    case DISK_ORDER_FIRST:
    case DISK_ORDER_DEMOTE:
    case DISK_ORDER_GIVE_UP:
    case DISK_ORDER_REMOVE:
        break;
    }
}

/* DRBD lets go of a device by itself where a sector can't be read, and gets it back by the next order. */
static void note_unreadable(struct disk *disk, const struct disk_work_result *result)
{
    enum disk_order_kind kind = disk->order.kind;
    if (kind == DISK_ORDER_ATTACH && result->unreadable[0] != '\0' && !disk->gave_up) {
        disk->unreadable++;
        memcpy(disk->unreadable_device, result->unreadable, sizeof(disk->unreadable_device));
    }
    disk->gave_up = kind != DISK_ORDER_ATTACH &&
                    (disk->gave_up || kind == DISK_ORDER_GIVE_UP || (disk->order.expendable && disk->failing && !disk->fails_verifying));
}

static void on_ordered(void *owner, struct disk_job *job, const struct disk_work_result *result)
{
    struct disk *disk = owner;
    struct disk_engine *engine = disk->engine;
    (void)job;
    disk->job = NULL;
    disk->last_order = disk->order.kind;
    disk->last = result->error;
    disk->may_be_paused |= result->error.code != 0;
    disk->traps_unset |= disk->order.kind == DISK_ORDER_ATTACH || disk->order.kind == DISK_ORDER_CONNECT ||
                         disk->order.kind == DISK_ORDER_DISCONNECT;
    listen_to(engine->first, result->events_group);
    if (result->error.code == 0 && disk->order.kind == DISK_ORDER_REMOVE) {
        drop(disk);
    } else if (result->error.code == 0) {
        after_success(disk, result);
        note_unreadable(disk, result);
        (void)read_open(disk);
        if (disk->order.kind == DISK_ORDER_MAKE && engine->pool.devices[0] == '\0') {
            look(engine); /* it has made the pool, too */
        }
    }
    refresh(engine, true);
}

int disk_engine_order(struct disk_engine *engine, const struct disk_order *order)
{
    struct disk_work work = work_of(engine, DISK_WORK_ORDER);
    if (!disk_engine_ready(engine) || engine->first->closed != NULL) {
        return -EBUSY;
    }
    if (engine->pool_shut &&
        (order->kind == DISK_ORDER_MAKE || order->kind == DISK_ORDER_ATTACH || order->kind == DISK_ORDER_CONNECT)) {
        return -EBUSY;
    }
    if (strlen(order->uid) != DISK_UID_SIZE - 1) {
        return DROVER_EBADINPUT;
    }
    struct disk *disk = find_or_add(engine, order->uid);
    if (disk == NULL) {
        return -ENOMEM;
    }
    if (disk->job != NULL) {
        if (!hangs(disk)) {
            return -EBUSY;
        }
        disk_job_forget(TAKE(disk->job));
    }
    work.order = *order;
    work.pace = disk->pace;
    disk->minor = DISK_MINOR_FIRST + order->slot;
    disk->order = (struct disk_order){.kind = order->kind,
                                      .size_bytes = order->size_bytes,
                                      .two_writers = order->two_writers,
                                      .patient = order->patient,
                                      .pair_index = order->pair_index,
                                      .alone = order->alone,
                                      .expendable = order->expendable,
                                      .compare_index = order->compare_index,
                                      .from_bytes = order->from_bytes};
    if (order->kind == DISK_ORDER_CONNECT && order->peer_address != NULL) {
        (void)snprintf(disk->ordered_address, sizeof(disk->ordered_address), "%s", order->peer_address);
        (void)snprintf(disk->ordered_own_address, sizeof(disk->ordered_own_address), "%s",
                       order->own_address != NULL ? order->own_address : "");
    }
    disk->job_ms = uv_now(engine->loop);
    disk->flush_late = false;
    return disk_job_start(engine->jobs, &work, NULL, on_ordered, disk, &disk->job);
}

/* ---- answers ---- */

static enum disk_data data_of(enum drbd_disk disk, bool linked)
{
    switch (disk) {
    case DRBD_DISK_INCONSISTENT:
        return DISK_DATA_EMPTY;
    case DRBD_DISK_OUTDATED:
        return DISK_DATA_OLD;
    case DRBD_DISK_CONSISTENT: /* the two sides have not decided yet which one is filled
                                */
        return linked ? DISK_DATA_OLD : DISK_DATA_WHOLE;
    case DRBD_DISK_UP_TO_DATE:
        return DISK_DATA_WHOLE;
    case DRBD_DISK_UNKNOWN:
    case DRBD_DISK_DISKLESS:
    case DRBD_DISK_FAILED:
    case DRBD_DISK_BUSY:
        break;
    }
    return DISK_DATA_UNKNOWN;
}

/* For a moment both look whole, though one is about to be filled. */
static enum disk_data other_data(const struct drbd_state *state)
{
    enum disk_data data = data_of(state->peer_disk, state->link == DRBD_LINK_CONNECTED);
    return data == DISK_DATA_WHOLE && state->copying &&
                   state->disk == DRBD_DISK_UP_TO_DATE
               ? DISK_DATA_OLD
               : data;
}

static enum disk_link link_of(const struct disk *disk)
{
    switch (disk->state.link) {
    case DRBD_LINK_CONNECTED:
        return DISK_LINK_CONNECTED;
    case DRBD_LINK_WAITS:
        return DISK_LINK_WAITS;
    case DRBD_LINK_ALONE:
        break;
    }
    return disk->link_wanted && disk->state.configured ? DISK_LINK_REFUSED
                                                       : DISK_LINK_OFF;
}

/* It has made the pool, too, and what that has is not known yet: the cluster would take its storage for missing. */
static bool is_first(const struct disk *disk)
{
    return disk->made && disk->last_order == DISK_ORDER_MAKE && disk->engine->looking && disk->engine->pool.devices[0] == '\0';
}

bool disk_engine_seen(struct disk_engine *engine, const char *uid,
                      struct disk_seen *ret_seen)
{
    const struct disk *disk = find_anywhere(engine, uid);
    *ret_seen = (struct disk_seen){.last_text = ""};
    if (disk == NULL) {
        engine->missed = true;
        return false;
    }
    const struct drbd_state *state = &disk->state;
    *ret_seen = (struct disk_seen){
        .made = disk->made,
        .attached = state->configured && state->disk > DRBD_DISK_BUSY,
        .primary = state->primary && disk->open,
        .leads = state->primary,
        .held = disk->held,
        .suspended = is_suspended(disk),
        .failing = disk->failing || (state->configured && state->disk == DRBD_DISK_FAILED),
        .blocked = state->primary && state->disk == DRBD_DISK_FAILED && state->peer_disk == DRBD_DISK_UP_TO_DATE,
        .gated = disk->gated,
        .no_data = state->suspended && state->link == DRBD_LINK_CONNECTED,
        .link = link_of(disk),
        .two_writers = disk->two_writers,
        .patient = disk->patient,
        .old_options = disk->old_options,
        .pair_index = disk->pair_index,
        .own_address = disk->own_address,
        .peer_address = disk->peer_address,
        .peer_unchecked = is_peer_unchecked(disk),
        .intruder = disk->intruder[0] != '\0' ? disk->intruder : NULL,
        .own = data_of(state->disk, state->link == DRBD_LINK_CONNECTED),
        .other = other_data(state),
        .size_bytes = disk->open ? disk->open_bytes : disk->size_bytes,
        .behind_bytes = state->differs_bytes,
        .used_bytes = disk->used_bytes,
        .flushes = disk->flushes,
        .comparing = disk->comparing || state->verifying,
        .compare_index = disk->compare_index,
        .compared_bytes = disk->compared_bytes,
        .unreadable = disk->unreadable,
        .unreadable_device = disk->unreadable_device,
        .busy = (disk->job != NULL && !hangs(disk)) || is_first(disk),
        .connects = disk->job != NULL && disk->order.kind == DISK_ORDER_CONNECT,
        .last_order = disk->last_order,
        .last_error = disk->last.code,
        .last_text = disk->last.text,
    };
    return true;
}

void disk_engine_written(struct disk_engine *engine, const char *uid)
{
    struct disk *disk = find_anywhere(engine, uid);
    if (disk != NULL) {
        forget_flushes(disk);
    }
}

bool disk_engine_at(struct disk_engine *engine, size_t index, const char **ret_uid)
{
    if (index >= engine->disk_count) {
        return false;
    }
    *ret_uid = engine->disks[index]->uid;
    return true;
}

void disk_engine_pool(struct disk_engine *engine, struct disk_pool *ret_pool)
{
    const struct pool_status *pool = &engine->pool;
    *ret_pool = (struct disk_pool){
        .ready = pool->ready,
        .size_bytes = pool->size_bytes + pool->spare_bytes,
        .used_bytes = pool->used_bytes,
        .chunk_bytes = pool->chunk_bytes,
        .metadata_permille = pool->metadata_permille,
        .full_in_days = pool->full_in_days,
        .sync_write_us = engine->sync_write_us,
        .looks = engine->space_looks,
        .devices = pool->devices,
        .emptying = engine->emptying,
        .emptied_permille = pool->emptied_permille,
        .not_emptied = engine->not_emptied,
        .dead = pool->dead,
        .problem = pool->problem,
        .device_missing = pool->device_missing,
        .checking = engine->opening_told && uv_now(engine->loop) < engine->overdue_ms,
        .has_key = engine->crypt.has_key,
        .encrypted = engine->crypt.encrypted,
        .locked = engine->crypt.locked,
    };
}

/* ---- the pool ---- */

static void on_pool_done(void *owner, struct disk_job *job,
                         const struct disk_work_result *result)
{
    struct disk_engine *engine = owner;
    (void)job;
    if (engine->emptying[0] != '\0' && result->error.code != 0) {
        (void)snprintf(engine->not_emptied, sizeof(engine->not_emptied), "%s", result->error.text);
        engine->ops.note(engine->owner, result->error.text);
    }
    for (size_t i = 0; i < result->count; i++) { /* given up with a dead device */
        struct disk *disk = find(engine, result->disks[i].uid);
        if (disk != NULL && disk->job == NULL) {
            drop(disk);
        } else if (disk != NULL) {
            disk->made = false;
        }
    }
    if (result->pool_removed) {
        engine->pool.devices[0] = '\0';
    }
    engine->emptying[0] = '\0';
    engine->pool_result = result->error;
    engine->pool_shut = false;
    engine->pool_changed = true;
    look(engine);
    if (engine->pool_unlocks) { /* the key is the host's */
        disk_engine_resume_disks(engine->next);
    }
    /* No process can be started; or the look that is under way takes hours, and tells nothing of the key. */
    if (!engine->looking || (engine->pool_unlocks && engine->opening_told)) {
        end_pool_change(engine);
    }
}

static int change_pool(struct disk_engine *engine, enum disk_work_kind kind, const struct disk_engine_change *change,
                       disk_engine_done done, void *owner)
{
    struct disk_job *unused;
    struct disk_work work = work_of(engine, kind);
    bool unlocks = kind == DISK_WORK_POOL_UNLOCK, by_key = unlocks || kind == DISK_WORK_POOL_ENCRYPT;
    if ((!unlocks && !disk_engine_ready(engine)) || engine->first->closed != NULL || engine->pool_busy) {
        return -EBUSY;
    }
    if (kind != DISK_WORK_POOL_RECREATE &&
        (by_key ? change->key == NULL : change->count == 0 || change->count > DEVICES_MOST)) {
        return DROVER_EBADINPUT;
    }
    work.devices = change->devices;
    work.device_count = change->count;
    work.key = change->key;
    work.here = change->here;
    work.here_count = change->here_count;
    if (engine->measure_job != NULL) { /* it holds a device open, and its result would be out of date */
        disk_job_forget(TAKE(engine->measure_job));
    }
    int error = disk_job_start(engine->jobs, &work, NULL, on_pool_done, engine, &unused);
    if (error == 0) {
        engine->pool_busy = true;
        engine->pool_unlocks = unlocks;
        engine->pool_shut = kind == DISK_WORK_POOL_REMOVE ? strcmp(change->devices[0], DISK_POOL_MISSING) == 0 : !unlocks;
        engine->pool_done = done;
        engine->pool_owner = owner;
        engine->pool_ms = uv_now(engine->loop);
        engine->not_emptied[0] = '\0';
        (void)snprintf(engine->emptying, sizeof(engine->emptying), "%s",
                       kind == DISK_WORK_POOL_REMOVE ? change->devices[0] : "");
    }
    return error;
}

int disk_engine_pool_add(struct disk_engine *engine, const struct disk_engine_change *change, disk_engine_done done,
                         void *owner)
{
    return change_pool(engine, DISK_WORK_POOL_ADD, change, done, owner);
}

int disk_engine_pool_remove(struct disk_engine *engine, const struct disk_engine_change *change, disk_engine_done done,
                            void *owner)
{
    return change_pool(engine, DISK_WORK_POOL_REMOVE, change, done, owner);
}

int disk_engine_pool_recreate(struct disk_engine *engine, const struct disk_engine_change *change,
                              disk_engine_done done, void *owner)
{
    return change_pool(engine, DISK_WORK_POOL_RECREATE, change, done, owner);
}

int disk_engine_pool_encrypt(struct disk_engine *engine, const struct disk_engine_change *change, disk_engine_done done,
                             void *owner)
{
    return change_pool(engine, DISK_WORK_POOL_ENCRYPT, change, done, owner);
}

int disk_engine_pool_unlock(struct disk_engine *engine, const struct disk_engine_change *change, disk_engine_done done,
                            void *owner)
{
    return change_pool(engine, DISK_WORK_POOL_UNLOCK, change, done, owner);
}

/* ---- snapshots ---- */

struct disk_snapshot {
    struct disk_engine *engine;
    struct disk_snapshot *next;
    struct disk_snapshot_ops ops;
    void *owner;
    struct disk_job *job;
};

static void snapshot_free(struct disk_snapshot *snapshot)
{
    struct disk_snapshot **at = &snapshot->engine->snapshots;
    while (*at != snapshot) {
        at = &(*at)->next;
    }
    *at = snapshot->next;
    free(snapshot);
}

static void on_snapshot_told(void *owner)
{
    const struct disk_snapshot *snapshot = owner;
    if (snapshot->ops.told != NULL) {
        snapshot->ops.told(snapshot->owner, &disk_job_result(snapshot->job)->snapshot);
    }
}

static void on_snapshot_done(void *owner, struct disk_job *job, const struct disk_work_result *result)
{
    struct disk_snapshot *snapshot = owner;
    struct disk_engine *engine = snapshot->engine;
    const struct disk_snapshot_ops ops = snapshot->ops;
    void *ops_owner = snapshot->owner;
    const struct disk_snapshot_result said = {.error = result->error.code,
                                              .text = result->error.text,
                                              .order = &result->snapshot,
                                              .in_time = result->in_time,
                                              .stood_ms = result->stood_ms};
    (void)job;
    snapshot_free(snapshot);
    ops.done(ops_owner, &said);
    for (; said.error != 0 && engine != NULL; engine = engine->next) {
        if (!engine->looking) {
            look(engine); /* were it killed, its disks would stand */
        }
    }
}

int disk_engine_snapshot(struct disk_engine *engine, const struct disk_snapshot_order *order,
                         const struct disk_snapshot_ops *ops, void *owner, struct disk_snapshot **ret_snapshot)
{
    struct disk_work work = work_of(engine, DISK_WORK_SNAPSHOT);
    if (!disk_engine_ready(engine) || engine->first->closed != NULL) {
        return -EBUSY;
    }
    struct disk_snapshot *snapshot = calloc(1, sizeof(*snapshot));
    if (snapshot == NULL) {
        return -ENOMEM;
    }
    work.snapshot = *order;
    *snapshot = (struct disk_snapshot){.engine = engine, .next = engine->snapshots, .ops = *ops, .owner = owner};
    engine->snapshots = snapshot;
    int error = disk_job_start(engine->jobs, &work, NULL, on_snapshot_done, snapshot, &snapshot->job);
    if (error != 0) {
        snapshot_free(snapshot);
        return error;
    }
    disk_job_listen(snapshot->job, on_snapshot_told);
    *ret_snapshot = snapshot;
    return 0;
}

void disk_engine_snapshot_release(struct disk_snapshot *snapshot)
{
    __atomic_store_n(&disk_job_result(snapshot->job)->release, true, __ATOMIC_RELEASE);
}

/* ---- beginning and end ---- */

int disk_engine_create(uv_loop_t *loop, const struct disk_engine_config *config,
                       const struct disk_engine_ops *ops, void *owner,
                       struct disk_engine **ret_engine)
{
    struct disk_engine *engine = calloc(1, sizeof(*engine));
    char *states = malloc(STATES_SIZE);
    int error = engine == NULL || states == NULL ? -ENOMEM : 0;
    if (error == 0 && strlen(config->folder) >= sizeof(engine->folder)) {
        error = -ENAMETOOLONG;
    }
    error = error != 0 ? error : disk_jobs_create(loop, &engine->jobs);
    if (error != 0) {
        free(states);
        free(engine);
        return error;
    }
    engine->first = engine;
    engine->storage = *pool_default();
    engine->loop = loop;
    engine->ops = *ops;
    engine->owner = owner;
    engine->file_pool_bytes = config->file_pool_bytes;
    engine->states = states;
    engine->events_fd = -1;
    engine->mapper_fd = engine->gates_fd = -1;
    (void)snprintf(engine->folder, sizeof(engine->folder), "%s", config->folder);
    engine->timer.data = engine;
    engine->handles = 1;
    CHECK(uv_timer_init(loop, &engine->timer) == 0);
    CHECK(uv_timer_start(&engine->timer, on_tick, TICK_MS, TICK_MS) == 0);
    look(engine);
    *ret_engine = engine;
    return 0;
}

struct disk_engine *disk_engine_of_pool(struct disk_engine *first, const struct pool_word *word)
{
    struct disk_engine **at = &first->next;
    while (*at != NULL && strcmp((*at)->word.text, word->text) != 0) {
        at = &(*at)->next;
    }
    if (*at != NULL || first->closed != NULL || (*at = malloc(sizeof(**at))) == NULL) {
        return *at;
    }
    struct disk_engine *engine = *at;
    *engine = (struct disk_engine){.first = first, .word = *word, .loop = first->loop, .ops = first->ops, .owner = first->owner,
                                   .jobs = first->jobs, .states = first->states, .events_fd = -1, .mapper_fd = -1,
                                   .gates_fd = -1};
    engine->storage = pool_open(engine->word.text);
    memcpy(engine->folder, first->folder, sizeof(engine->folder));
    look(engine);
    return engine;
}

bool disk_engine_ready(const struct disk_engine *engine)
{
    return engine->ready && engine->opening_ms == 0;
}

bool disk_engine_opening(const struct disk_engine *engine)
{
    return engine->opening_ms != 0;
}

static void maybe_closed(struct disk_engine *engine)
{
    if (--engine->handles == 0) {
        engine->closed(engine->closed_owner);
    }
}

static void on_handle_closed(uv_handle_t *handle)
{
    maybe_closed(handle->data);
}

static void on_jobs_closed(void *owner)
{
    maybe_closed(owner);
}

void disk_engine_close(struct disk_engine *engine, void (*closed)(void *owner),
                       void *owner)
{
    CHECK(engine->closed == NULL);
    engine->closed = closed;
    engine->closed_owner = owner;
    engine->handles++;
    uv_close((uv_handle_t *)&engine->timer, on_handle_closed);
    if (engine->events_fd >= 0) {
        uv_close((uv_handle_t *)&engine->events, on_handle_closed);
    }
    disk_jobs_close(engine->jobs, on_jobs_closed, engine);
}

static void free_one(struct disk_engine *engine)
{
    for (size_t i = 0; i < engine->disk_count; i++) {
        free(engine->disks[i]);
    }
    cleanup_fd(&engine->mapper_fd);
    cleanup_fd(&engine->gates_fd);
    cleanup_fd(&engine->events_fd);
    for (struct disk_snapshot *snapshot = engine->snapshots, *next; snapshot != NULL; snapshot = next) {
        next = snapshot->next;
        free(snapshot);
    }
    free(engine);
}

void disk_engine_free(struct disk_engine *engine)
{
    if (engine == NULL) {
        return;
    }
    CHECK(engine->closed != NULL && engine->handles == 0);
    disk_jobs_free(engine->jobs);
    free(engine->states);
    for (struct disk_engine *next; engine != NULL; engine = next) {
        next = engine->next;
        free_one(engine);
    }
}
