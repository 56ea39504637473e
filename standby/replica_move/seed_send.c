/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Each disk has two thin volumes, `seed-UID-0` and `seed-UID-1`: the target's base, and the version that is sent. They are mapped
 * directly, because activation is too slow for the last round.
 */
#include "standby/replica_move/seed_send.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/limits.h"
#include "proto/standby_protocol.h"
#include "standby/repair/repair_chunk.h"
#include "standby/replica_move/seed.h"
#include "standby/replica_move/seed_batch.h"
#include "standby/site_volume.h"
#include "standby/transfer/channel.h"
#include "standby/transfer/compression.h"
#include "standby/wan_link.h"
#include "storage/disk/disk_work.h"

#define SLOTS            2u
#define FULL_PERCENT     85u /* as for snapshots */
#define CUT_WAIT_MS      20000u
#define ALIVE_MS         20000u
#define BATCHES_A_SECOND 4u
#define PAUSE_MAX_MS     2000u        /* a batch that was sized for a higher limit must not look like a hang */
#define GENTLE_BYTES     (1ull << 30) /* a version with more blocks of its own is not deleted at one go */
#define PATCHES_MAX      4096u        /* with more bad chunks, the device has failed */

struct slot {
    struct volume volume; /* its descriptor is -1 while the pool has no such volume */
    uint64_t version;     /* 0: none */
};

struct source_disk {
    uint64_t disk_id; /* 0: not opened yet */
    char uid[DISK_UID_SIZE];
    uint64_t bytes; /* of its volume */
    uint32_t origin_id;
    struct slot slots[SLOTS];
    struct byte_ranges ranges; /* in which the slots differ */
};

struct source_pool {
    struct pool_word word;
    struct storage_pool pool;
    int lock; /* -1, but from just before a cut until its last comparison */
};

struct sender {
    struct source_pool pools[SEED_DISKS_MAX]; /* sorted, so that all senders lock them in the same order */
    size_t pool_count;
    const struct storage_pool *pool; /* of the disk that the target has asked for last */
    struct channel *channel;
    struct compression compression;
    uint8_t *buffer; /* for batches, until the process ends */
    const char *view_path;
    Drover__SeedView *view;
    struct source_disk disks[SEED_DISKS_MAX]; /* in the order of the view */
    bool urgent;                              /* of the version that is being sent */
    uint64_t paced_ms;                        /* when its last batch began */
    uint64_t alive_ms;                        /* when the target last heard from this side, or asked */
    const Drover__SeedAsk *ask;               /* that is being answered, */
    const struct extents_disk *version;       /* with this */
    unsigned patches;
    bool fatal;
    struct error err;
};

static struct storage_name slot_name(const char *uid, unsigned slot)
{
    return name_format("seed-%.16s-%u", uid, slot);
}

/* ---- pools --------------------------------------------------------------------------- */

/* NULL: not listed. */
static const struct storage_pool *find_pool(const struct sender *sender, const Drover__SeedDisk *spec)
{
    for (size_t i = 0; i < sender->pool_count; i++) {
        if (strcmp(sender->pools[i].word.text, spec->pool) == 0) {
            return &sender->pools[i].pool;
        }
    }
    return NULL;
}

static int compare_pools(const void *one, const void *other)
{
    return strcmp(((const struct source_pool *)one)->word.text, ((const struct source_pool *)other)->word.text);
}

static void list_pools(struct sender *sender)
{
    for (size_t i = 0; i < sender->view->n_disks; i++) {
        if (find_pool(sender, sender->view->disks[i]) == NULL) {
            struct pool_word *word = &sender->pools[sender->pool_count++].word;
            (void)snprintf(word->text, sizeof(word->text), "%s", sender->view->disks[i]->pool);
        }
    }
    qsort(sender->pools, sender->pool_count, sizeof(sender->pools[0]), compare_pools);
    for (size_t i = 0; i < sender->pool_count; i++) {
        sender->pools[i].pool = pool_open(sender->pools[i].word.text);
        sender->pools[i].lock = -1;
    }
}

/* The lock file of a disk's versions tells seed_send_tidy() their pool. */
static int note_pool(int fd, const char *word)
{
    int rv = word[0] != '\0' ? file_write_at(fd, word, strlen(word), 0) : 0;
    return rv != 0 || word[0] == '\0' || fsync(fd) == 0 ? rv : -errno;
}

/* ---- versions ------------------------------------------------------------------------ */

static int close_slot(struct source_disk *disk, unsigned index)
{
    struct volume *volume = &disk->slots[index].volume;
    cleanup_fd(&volume->fd);
    volume->fd = -1;
    disk->slots[index].version = 0;
    return volume->pool->ops->snapshot_unmap(volume->pool, volume->name.text);
}

/* A replica that a move has created shares the chunk of the marks with its versions. A bad sector in it would fail each of them. */
static void renew_bad_marks(const struct storage_pool *pool, int version_fd)
{
    static struct repair_chunk chunk; /* large; one thread */
    uint32_t bytes = pool->ops->chunk_bytes(pool);
    CLEANUP(cleanup_fd) int fd = extents_reopen_direct(version_fd, O_RDWR);
    if (fd >= 0 && pread(fd, chunk.data, bytes, (off_t)(DISK_VOLUME_HEAD - bytes)) != (ssize_t)bytes) {
        memset(chunk.data, 0, bytes);
        (void)!pwrite(fd, chunk.data, bytes, (off_t)(DISK_VOLUME_HEAD - bytes)); /* else the mark fails */
    }
}

static int open_slot(struct source_disk *disk, unsigned index)
{
    struct volume *volume = &disk->slots[index].volume;
    const struct storage_pool *pool = volume->pool;
    struct seed_mark mark = {0};
    int rv = pool->ops->snapshot_map(pool, volume->name.text, volume->id, disk->bytes);
    if (rv < 0) {
        return rv;
    }
    volume->fd = rv;
    volume->bytes = disk->bytes;
    (void)posix_fadvise(volume->fd, 0, 0, POSIX_FADV_RANDOM); /* a hint */
    renew_bad_marks(pool, volume->fd);
    rv = seed_mark_read(volume->fd, SEED_SOURCE_MARK, &mark);
    disk->slots[index].version = mark.version;
    return rv;
}

static int open_disk(struct sender *sender, const Drover__SeedDisk *spec, struct source_disk *disk)
{
    const struct storage_pool *pool = sender->pool;
    struct error unused;
    *disk = (struct source_disk){.bytes = volume_bytes_for_disk(spec->size_bytes),
                                 .slots = {{.volume = VOLUME_NONE}, {.volume = VOLUME_NONE}}};
    (void)snprintf(disk->uid, sizeof(disk->uid), "%s", spec->uid);
    int rv = seed_lock(sender->view->directory, SEED_VERSIONS_FILE, disk->uid, true); /* held until this process ends */
    rv = rv < 0 ? rv : note_pool(rv, spec->pool);
    rv = rv < 0 ? rv : pool->ops->active_id(pool, name_of_replica(disk->uid).text, &disk->origin_id);
    if (rv != 0) {
        return error_set(&sender->err, -EIO, "the replica of disk '%s' is not active on the sending host", spec->name);
    }
    for (unsigned i = 0; rv == 0 && i < SLOTS; i++) {
        struct volume *volume = &disk->slots[i].volume;
        *volume = (struct volume){.pool = pool, .name = slot_name(disk->uid, i), .fd = -1};
        rv = pool->ops->create(pool, volume->name.text, disk->bytes, &unused);
        rv = rv != 0 ? error_set(&sender->err, rv, "%s", unused.text)
                     : pool->ops->find(pool, volume->name.text, &volume->id, &sender->err);
        rv = rv != 0 ? rv : close_slot(disk, i);  /* an earlier process may have left it, with another size */
        if (rv == 0 && open_slot(disk, i) != 0) { /* that process ended between two versions */
            rv = close_slot(disk, i);
        }
    }
    disk->disk_id = rv == 0 ? spec->disk_id : 0;
    return rv;
}

static struct slot *find_slot(struct source_disk *disk, uint64_t version)
{
    for (unsigned i = 0; version != 0 && i < SLOTS; i++) {
        if (disk->slots[i].version == version) {
            return &disk->slots[i];
        }
    }
    return NULL;
}

/* The pool serves no disk while it deletes a volume, so a large one returns its blocks piece by piece first. */
static int empty_slot(const struct source_disk *disk, const struct slot *slot)
{
    const struct byte_ranges *ranges = &disk->ranges;
    uint64_t bytes = 0;
    for (size_t i = 0; i < ranges->count; i++) {
        bytes += ranges->at[i].end - ranges->at[i].begin;
    }
    if (slot->version == 0 || bytes < GENTLE_BYTES) {
        return 0;
    }
    int rv = seed_mark_write(slot->volume.fd, SEED_SOURCE_MARK, &(struct seed_mark){0});
    if (rv == 0) {
        seed_discard(slot->volume.fd, ranges);
    }
    return rv;
}

/* Waits until DRBD is disconnected. From then on its bitmap has each write that a later snapshot lacks. */
static int begin_last_round(struct sender *sender, const Drover__SeedAsk *ask, uint64_t *ret_generation)
{
    for (uint64_t until_ms = clock_now_ms() + CUT_WAIT_MS; sender->view->cut_index != ask->cut_index;) {
        if (clock_now_ms() >= until_ms || sender->view->cut_index > ask->cut_index) {
            return error_set(&sender->err, -ETIMEDOUT, "the sending host has not disconnected the old replica");
        }
        (void)poll(NULL, 0, SEED_LOOK_MS);
        seed_view_read(sender->view_path, &sender->view);
    }
    const Drover__SeedDisk *spec = seed_view_disk(sender->view, ask->disk_id);
    const struct disk_work_seed seed = {sender->pool, sender->view->directory, spec->uid, spec->name, spec->slot};
    enum disk_work_bitmap bitmap = !spec->clears_bitmap  ? DISK_WORK_BITMAP_CONTINUE
                                   : spec->may_keep_bits ? DISK_WORK_BITMAP_RENEW
                                                         : DISK_WORK_BITMAP_CLEAR;
    return disk_work_seed_cut(&seed, bitmap, ret_generation, &sender->err);
}

static int find_snapshot(struct sender *sender, const Drover__SeedAsk *ask, uint32_t *ret_id)
{
    const struct storage_pool *pool = sender->pool;
    for (uint64_t until_ms = clock_now_ms() + CUT_WAIT_MS; clock_now_ms() < until_ms;) { /* the log may lag here */
        const Drover__SeedDisk *spec = seed_view_disk(sender->view, ask->disk_id);
        for (size_t i = 0; i < spec->n_snapshots; i++) {
            if (spec->snapshots[i]->snapshot_id == ask->snapshot_id) {
                return pool->ops->find(pool, spec->snapshots[i]->volume, ret_id, &sender->err);
            }
        }
        if (spec->n_snapshots > 0 && spec->snapshots[spec->n_snapshots - 1]->snapshot_id > ask->snapshot_id) {
            break;
        }
        (void)poll(NULL, 0, SEED_LOOK_MS);
        seed_view_read(sender->view_path, &sender->view);
    }
    return error_set(&sender->err, DROVER_ENOTFOUND, "a snapshot was deleted before it was copied");
}

static int take_version(struct sender *sender, const Drover__SeedAsk *ask, struct source_disk *disk, struct slot *slot,
                        Drover__SeedOffer *offer)
{
    unsigned index = (unsigned)(slot - disk->slots);
    uint32_t origin_id = disk->origin_id;
    struct seed_mark mark = {.move_index = sender->view->move_index};
    int rv = ask->snapshot_id != 0 ? find_snapshot(sender, ask, &origin_id) : 0;
    rv = rv != 0 ? rv : empty_slot(disk, slot);
    rv = rv != 0 ? rv : close_slot(disk, index);
    rv = rv != 0 || ask->cut_index == 0 ? rv : begin_last_round(sender, ask, &offer->generation);
    rv = rv != 0 ? rv
                 : seed_snapshot(sender->pool, slot->volume.id, origin_id, sender->view->directory,
                                 ask->snapshot_id == 0 ? disk->uid : NULL, &sender->err);
    rv = rv != 0 ? rv : open_slot(disk, index);
    rv = rv != 0 ? rv : getrandom(&mark.version, sizeof(mark.version), 0) == sizeof(mark.version) ? 0 : -EIO;
    mark.version |= 1;
    rv = rv != 0 ? rv : seed_mark_write(slot->volume.fd, SEED_SOURCE_MARK, &mark);
    slot->version = rv == 0 ? mark.version : 0;
    return rv;
}

/* ---- answers ------------------------------------------------------------------------- */

static int check_room(struct sender *sender)
{
    struct error unused;
    if (site_volume_check_room(sender->pool, FULL_PERCENT, &unused) != DROVER_ENOSPACE) {
        return 0;
    }
    sender->fatal = true;
    return error_set(&sender->err, DROVER_ENOSPACE,
                     "the storage of the sending host is over %u %% full, and the transfer needs snapshots: add a "
                     "device there, or delete disks or snapshots",
                     FULL_PERCENT);
}

/* Comparing or discarding a large disk's versions on hard disks can take longer than the target waits for an offer. */
static void say_alive(void *owner)
{
    struct sender *sender = owner;
    Drover__SeedOffer offer = DROVER__SEED_OFFER__INIT;
    offer.comparing = true;
    if (clock_now_ms() >= sender->alive_ms + ALIVE_MS) {
        sender->alive_ms = clock_now_ms();
        (void)channel_send(sender->channel, &offer); /* else the offer fails too */
    }
}

static uint64_t later_bytes(const struct sender *sender)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < sender->view->n_disks; i++) {
        const struct storage_pool *pool = find_pool(sender, sender->view->disks[i]);
        uint64_t used_bytes = 0;
        if (sender->disks[i].disk_id == 0 && pool != NULL &&
            pool->ops->used_bytes(pool, name_of_replica(sender->view->disks[i]->uid).text, &used_bytes) == 0) {
            bytes += used_bytes;
        }
    }
    return bytes;
}

/* The least that follows a snapshot of this disk: what has changed since. With the pool locked; 0 if that is not known. */
static uint64_t changed_since(const struct source_disk *disk, const struct slot *slot)
{
    CLEANUP(byte_ranges_done)
    struct byte_ranges ranges = {.on_read = disk->ranges.on_read, .owner = disk->ranges.owner};
    const struct volume origin = {.pool = slot->volume.pool, .fd = -1, .id = disk->origin_id};
    struct error unused;
    uint64_t bytes = 0;
    int rv = volume_compare_locked(&origin, &slot->volume, disk->bytes - DISK_VOLUME_HEAD, &ranges, &unused);
    for (size_t i = 0; rv == 0 && i < ranges.count; i++) {
        bytes += ranges.at[i].end - ranges.at[i].begin;
    }
    return bytes;
}

static void unlock_pools(struct sender *sender)
{
    for (size_t i = 0; i < sender->pool_count; i++) {
        cleanup_fd(&sender->pools[i].lock);
        sender->pools[i].lock = -1;
    }
}

static int lock_pools(struct sender *sender)
{
    for (size_t i = 0; i < sender->pool_count; i++) {
        struct source_pool *source = &sender->pools[i];
        source->lock = source->lock >= 0 ? source->lock : seed_lock_pool(&source->pool, say_alive, sender);
        if (source->lock < 0) {
            return source->lock;
        }
    }
    return 0;
}

/* A cut must wait neither for the older version to go, nor for a backup that reads the pool. */
static int prepare_cut(struct sender *sender, struct source_disk *disk, const struct slot *slot, bool last_disk)
{
    int rv = empty_slot(disk, slot);
    rv = rv != 0 ? rv : close_slot(disk, (unsigned)(slot - disk->slots));
    return rv != 0 || !last_disk ? rv : lock_pools(sender);
}

static int make_offer(struct sender *sender, const Drover__SeedAsk *ask, Drover__SeedOffer *offer,
                      struct disk_sender_disk *ret_disk)
{
    size_t at = 0;
    while (at < sender->view->n_disks && sender->view->disks[at]->disk_id != ask->disk_id) {
        at++;
    }
    sender->pool = at < sender->view->n_disks ? find_pool(sender, sender->view->disks[at]) : NULL;
    if (sender->pool == NULL) {
        return error_set(&sender->err, DROVER_ENOTFOUND, "the disk is not part of the move");
    }
    struct source_disk *disk = &sender->disks[at];
    uint32_t guest_bytes = sender->view->disks[at]->guest_sector_bytes;
    int rv = ask->cut_index == 0 ? check_room(sender) : 0;
    rv = rv != 0 || disk->disk_id != 0 ? rv : open_disk(sender, sender->view->disks[at], disk);
    const struct slot *base = rv == 0 ? find_slot(disk, ask->base_version) : NULL;
    struct slot *slot = ask->resume != 0 ? find_slot(disk, ask->resume) : &disk->slots[base == &disk->slots[0]];
    if (rv != 0 || slot == NULL || (ask->base_version != 0 && base == NULL)) {
        offer->no_base = rv == 0;
        return rv;
    }
    bool last_disk = at + 1 == sender->view->n_disks;
    if (ask->prepares) {
        return prepare_cut(sender, disk, slot, last_disk);
    }
    rv = ask->resume != 0 ? 0 : take_version(sender, ask, disk, slot, offer);
    byte_ranges_done(&disk->ranges);
    disk->ranges = (struct byte_ranges){.on_read = say_alive, .owner = sender};
    uint64_t size = disk->bytes - DISK_VOLUME_HEAD;
    rv = rv != 0 ? rv : lock_pools(sender);
    rv = rv != 0 ? rv
                 : volume_compare_locked(&slot->volume, base != NULL ? &base->volume : NULL, size, &disk->ranges,
                                         &sender->err);
    offer->later_bytes = rv == 0 && ask->snapshot_id != 0 ? changed_since(disk, slot) : 0;
    if (ask->cut_index == 0 || last_disk) {
        unlock_pools(sender);
    }
    *ret_disk = (struct disk_sender_disk){.now = {slot->volume.fd, DISK_VOLUME_HEAD, size},
                                          .base = {base != NULL ? base->volume.fd : -1, DISK_VOLUME_HEAD, size},
                                          .ranges = &disk->ranges};
    offer->version = slot->version;
    uint32_t sector_bytes = seed_sector_bytes(slot->volume.fd);
    offer->sector_bytes = guest_bytes > sector_bytes ? guest_bytes : sector_bytes; /* the smallest write */
    offer->changed_bytes = seed_batch_left(ret_disk, ask->offset);
    offer->later_bytes += later_bytes(sender);
    return rv;
}

static int pace(void *owner, uint64_t sent_bytes, uint64_t *ret_most_bytes)
{
    struct sender *sender = owner;
    seed_view_read(sender->view_path, &sender->view);
    uint64_t rate = sender->urgent ? 0 : sender->view->rate, now_ms = clock_now_ms();
    uint64_t until_ms = rate != 0 ? sender->paced_ms + sent_bytes * 1000u / rate : 0;
    uint64_t wait_ms = until_ms > now_ms ? until_ms - now_ms : 0;
    (void)poll(NULL, 0, (int)(wait_ms < PAUSE_MAX_MS ? wait_ms : PAUSE_MAX_MS));
    sender->paced_ms = clock_now_ms();
    *ret_most_bytes = rate != 0 ? rate / BATCHES_A_SECOND : UINT64_MAX;
    if (!sender->urgent && check_room(sender) != 0) {
        (void)seed_batch_refuse(sender->channel, sender->err.text, true); /* else the target sees the connection end */
        return DROVER_ENOSPACE;
    }
    return 0;
}

/* The version no longer shares a patched chunk, so the next one sends it again. By then droverd has repaired the origin. */
static int patch(void *owner, uint64_t offset, size_t size)
{
    static struct repair_chunk chunk; /* large; one batch is read at a time */
    struct sender *sender = owner;
    uint32_t bytes = sender->pool->ops->chunk_bytes(sender->pool);
    CLEANUP(cleanup_fd) int fd = extents_reopen_direct(sender->version->fd, O_RDWR);
    for (uint64_t at = offset / bytes * bytes; fd >= 0 && at < offset + size; at += bytes) {
        if (pread(fd, chunk.data, bytes, (off_t)(DISK_VOLUME_HEAD + at)) == (ssize_t)bytes) {
            continue;
        }
        (void)printf(SEED_SAYS_BAD " %" PRIu64 " %" PRIu64 "\n", sender->ask->disk_id, at);
        for (uint32_t i = 0; i < bytes; i += LOST_SECTOR_BYTES) {
            lost_sector_mark(chunk.data + i, at + i);
        }
        if (++sender->patches > PATCHES_MAX ||
            pwrite(fd, chunk.data, bytes, (off_t)(DISK_VOLUME_HEAD + at)) != (ssize_t)bytes) {
            return -EIO;
        }
    }
    return fd < 0 || fdatasync(fd) != 0 ? -errno : 0;
}

static int send_version(struct sender *sender, const Drover__SeedAsk *ask, const struct disk_sender_disk *disk)
{
    const struct seed_batch_source source = {.channel = sender->channel,
                                             .disk = disk,
                                             .pace = pace,
                                             .patch = patch,
                                             .buffer = &sender->buffer,
                                             .owner = sender,
                                             .compression = ask->raw_pieces ? &sender->compression : NULL,
                                             .crc32c = ask->crc32c && seed_batch_has_crc32c(),
                                             .alive_ms = ask->keep_alives ? ALIVE_MS : 0};
    sender->ask = ask;
    sender->version = &disk->now;
    uint64_t bytes = seed_batch_left(disk, ask->offset);
    sender->urgent = seed_round_is_urgent(sender->view, ask->cut_index, bytes);
    if (!sender->urgent) {
        unlock_pools(sender);
    }
    seed_process_yield(!sender->urgent && bytes >= SEED_LARGE_BYTES);
    int rv = seed_batch_send(&source, ask->offset, &sender->err);
    seed_process_yield(false);
    return rv;
}

static int answer(struct sender *sender, const Drover__SeedAsk *ask)
{
    Drover__SeedOffer offer = DROVER__SEED_OFFER__INIT;
    struct disk_sender_disk disk = {0};
    seed_view_read(sender->view_path, &sender->view);
    if (ask->cut_index == 0) {
        unlock_pools(sender);
    }
    sender->alive_ms = clock_now_ms();
    int rv = make_offer(sender, ask, &offer, &disk);
    if (rv != 0 && sender->err.text[0] == '\0') {
        (void)error_set(&sender->err, rv, "the sending host cannot open a snapshot: %s", err_text(rv));
    }
    offer.problem = rv != 0 ? sender->err.text : offer.problem;
    offer.fatal = sender->fatal || rv == DROVER_ELIMIT;
    int sent = channel_send(sender->channel, &offer);
    rv = rv != 0 ? rv : sent;
    return rv != 0 || offer.no_base || ask->prepares ? rv : send_version(sender, ask, &disk);
}

int seed_send_run(struct channel *channel, const char *view_path)
{
    static struct sender sender;
    sender.channel = channel;
    sender.view_path = view_path;
    seed_process_start();
    seed_view_read(view_path, &sender.view);
    int rv = sender.view != NULL && sender.view->n_disks <= SEED_DISKS_MAX
                 ? 0
                 : error_set(&sender.err, -EINVAL, "cannot read %s", view_path);
    if (rv == 0) {
        list_pools(&sender);
    }
    while (rv == 0) {
        CLEANUP(wan_link_free) Drover__SeedAsk *ask = NULL;
        if (channel_read(channel, &drover__seed_ask__descriptor, WAN_LINK_SMALL_BYTES, &ask) != 0) {
            break; /* the target has all, or calls again */
        }
        rv = answer(&sender, ask);
    }
    unlock_pools(&sender);
    for (size_t i = 0; i < SEED_DISKS_MAX * SLOTS; i++) {
        if (sender.disks[i / SLOTS].disk_id != 0) {
            (void)close_slot(&sender.disks[i / SLOTS], i % SLOTS); /* else seed_send_tidy() does */
        }
    }
    if (rv != 0) {
        (void)fprintf(stderr, "%s\n", sender.err.text[0] != '\0' ? sender.err.text : err_text(rv));
    }
    return rv != 0;
}

/* ---- after a move -------------------------------------------------------------------- */

static int tidy_disk(const char *directory, const char *path, const char *uid, struct error *err)
{
    struct pool_word word = {""};
    CLEANUP(cleanup_fd) int lock = seed_lock(directory, SEED_VERSIONS_FILE, uid, true);
    (void)file_read_text(path, word.text, sizeof(word.text)); /* else the lock has failed too */
    const struct storage_pool pool = pool_open(word.text);
    int rv = lock < 0 ? lock : 0;
    for (unsigned i = 0; rv == 0 && i < SLOTS; i++) {
        rv = pool.ops->snapshot_unmap(&pool, slot_name(uid, i).text);
        rv = rv != 0 ? rv : pool.ops->remove(&pool, slot_name(uid, i).text, name_of_replica(uid).text, err);
    }
    return rv != 0 ? rv : unlink(path) != 0 ? -errno : 0;
}

int seed_send_tidy(const char *directory, char *const *kept_uids, size_t kept_count)
{
    char pattern[LIMIT_PATH_SIZE + 64];
    glob_t found = {0};
    int status = 0;
    (void)snprintf(pattern, sizeof(pattern), "%s/" SEED_VERSIONS_FILE "-*", directory);
    for (size_t i = 0, count = glob(pattern, 0, NULL, &found) == 0 ? found.gl_pathc : 0; i < count; i++) {
        const char *uid = strrchr(found.gl_pathv[i], '-') + 1;
        struct error err = {0};
        bool kept = false;
        for (size_t k = 0; k < kept_count; k++) {
            kept |= strcmp(kept_uids[k], uid) == 0;
        }
        int rv = kept ? 0 : tidy_disk(directory, found.gl_pathv[i], uid, &err);
        if (rv != 0) {
            (void)fprintf(stderr, "cannot remove the volumes seed-%s-*: %s\n", uid,
                          err.text[0] != '\0' ? err.text : err_text(rv));
            status = 1;
        }
    }
    globfree(&found);
    return status;
}
