/* SPDX-License-Identifier: Apache-2.0 */
#include "standby/replica_move/seed_receive.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "proto/standby_protocol.h"
#include "standby/replica_move/seed.h"
#include "standby/replica_move/seed_batch.h"
#include "standby/site_volume.h"
#include "standby/transfer/channel.h"
#include "standby/wan_link.h"
#include "storage/disk/disk_work.h"

#define FULL_PERCENT      84u /* at 85 % the pool would refuse the snapshots and backups of all its VMs */
#define SHORT_ROUND_MS    2000u
#define SMALL_ROUND_BYTES (8u << 20) /* its time is overhead, which more rounds would not shorten */
#define REBUILD_ROUNDS    2u
#define CUT_WAIT_MS       3000u
#define NOTED_WAIT_MS     5000u
#define STREAM_MS         60000u       /* for the source to read one batch */
#define WIPE_BYTES        (256u << 20) /* between two signs of life */
#define NAME_SIZE         64

struct target_disk {
    const Drover__SeedDisk *spec; /* of the first view */
    struct storage_pool pool;
    struct disk_work_seed work;
    struct volume volume;
    struct extents_disk data;
    int direct_fd;
    struct seed_mark mark;
    uint64_t generation;
};

struct receiver {
    struct channel *channel;
    uint8_t *buffer; /* for batches, until the process ends */
    const char *view_path;
    Drover__SeedView *first, *view;
    struct target_disk disks[SEED_DISKS_MAX];
    uint64_t done_bytes, total_bytes;
    struct target_disk *written; /* by the version that arrives */
    bool last_round, urgent;
    bool fatal;
    struct error err;
};

static int write_mark(struct receiver *receiver, struct target_disk *disk, struct seed_mark mark)
{
    disk->mark = mark;
    int rv = seed_mark_write(disk->volume.fd, SEED_TARGET_MARK, &mark);
    return rv != 0 ? error_set(&receiver->err, rv, "cannot write the new replica: %s", strerror(-rv)) : 0;
}

static void say_progress(const struct receiver *receiver)
{
    (void)printf(SEED_SAYS_PROGRESS " %" PRIu64 " %" PRIu64 "\n", receiver->done_bytes, receiver->total_bytes);
}

static void note_alive(void *owner)
{
    say_progress(owner);
}

static int list_allocated(struct receiver *receiver, const struct target_disk *disk, struct byte_ranges *ranges)
{
    CLEANUP(cleanup_fd) int lock = seed_lock_pool(&disk->pool, note_alive, receiver);
    return lock < 0 ? error_set(&receiver->err, -EIO, "cannot lock the storage pool: %s", strerror(-lock))
                    : volume_compare_locked(&disk->volume, NULL, 0, ranges, &receiver->err);
}

static int wipe(struct receiver *receiver, struct target_disk *disk)
{
    CLEANUP(byte_ranges_done) struct byte_ranges ranges = {0};
    int rv = write_mark(receiver, disk, (struct seed_mark){0});
    rv = rv != 0 ? rv : list_allocated(receiver, disk, &ranges);
    for (size_t i = 0; rv == 0 && i < ranges.count; i++) {
        uint64_t begin = ranges.at[i].begin > DISK_VOLUME_HEAD ? ranges.at[i].begin - DISK_VOLUME_HEAD : 0;
        uint64_t end = ranges.at[i].end > DISK_VOLUME_HEAD ? ranges.at[i].end - DISK_VOLUME_HEAD : 0;
        end = end < disk->data.size ? end : disk->data.size;
        for (; rv == 0 && begin < end; begin += WIPE_BYTES) {
            rv = extents_zero(&disk->data, begin, end - begin < WIPE_BYTES ? end - begin : WIPE_BYTES);
            say_progress(receiver);
        }
    }
    rv = rv != 0 ? rv : fdatasync(disk->volume.fd) != 0 ? -errno : 0;
    return rv != 0 ? rv : write_mark(receiver, disk, (struct seed_mark){.move_index = receiver->first->move_index});
}

static int open_disk(struct receiver *receiver, const Drover__SeedDisk *spec, struct target_disk *disk)
{
    const struct storage_pool *pool = &disk->pool;
    disk->spec = spec;
    disk->pool = pool_open(spec->pool);
    disk->work = (struct disk_work_seed){pool, receiver->first->directory, spec->uid, spec->name, spec->slot};
    const struct storage_name name = name_of_replica(spec->uid);
    int rv =
        seed_lock(receiver->first->directory, DISK_WORK_SEED_FILE, spec->uid, true); /* held until this process ends */
    rv = rv < 0 ? rv : disk_work_seed_prepare(&disk->work, &receiver->err);
    rv = rv != 0 ? rv : volume_open(pool, name.text, O_RDWR, &disk->volume, &receiver->err);
    disk->direct_fd =
        rv == 0 ? pool->ops->open(pool, name.text, O_WRONLY | O_DIRECT) : -1; /* else through the page cache */
    disk->data = (struct extents_disk){disk->volume.fd, DISK_VOLUME_HEAD,
                                       volume_bytes_for_disk(spec->size_bytes) - DISK_VOLUME_HEAD};
    rv = rv != 0 ? rv : seed_mark_read(disk->volume.fd, SEED_TARGET_MARK, &disk->mark);
    return rv != 0 || disk->mark.move_index == receiver->first->move_index ? rv : wipe(receiver, disk);
}

/* ---- one version --------------------------------------------------------------------- */

static int check_room(struct receiver *receiver)
{
    struct error unused;
    if (site_volume_check_room(&receiver->written->pool, FULL_PERCENT, &unused) != DROVER_ENOSPACE) {
        return 0;
    }
    receiver->fatal = true;
    return error_set(&receiver->err, DROVER_ENOSPACE,
                     "its storage is %u %% full: add a device there, or choose another host", FULL_PERCENT);
}

/* A mark that is lost only makes batches come again. */
static int note_batch(void *owner, uint64_t offset, uint64_t bytes)
{
    struct receiver *receiver = owner;
    struct target_disk *disk = receiver->written;
    receiver->done_bytes += bytes;
    say_progress(receiver);
    if (receiver->last_round) {
        return receiver->urgent ? 0 : check_room(receiver);
    }
    disk->mark.offset = offset;
    int rv = seed_mark_write_cached(disk->volume.fd, SEED_TARGET_MARK, &disk->mark);
    return rv != 0 ? rv : check_room(receiver);
}

static int take_batches(struct receiver *receiver, struct target_disk *disk, const Drover__SeedOffer *offer,
                        uint64_t cut_index)
{
    struct seed_batch_target target = {.channel = receiver->channel,
                                       .disk = disk->data,
                                       .direct_fd = disk->direct_fd,
                                       .verified = note_batch,
                                       .alive = note_alive,
                                       .buffer = &receiver->buffer,
                                       .owner = receiver};
    struct seed_mark mark = disk->mark;
    receiver->total_bytes = receiver->done_bytes + offer->changed_bytes + offer->later_bytes;
    receiver->written = disk;
    receiver->last_round = cut_index != 0;
    receiver->urgent = seed_round_is_urgent(receiver->first, cut_index, offer->changed_bytes);
    say_progress(receiver);
    mark.next = offer->version;
    int rv = receiver->urgent ? 0 : check_room(receiver);
    rv = rv == 0 && offer->changed_bytes > 0 ? write_mark(receiver, disk, mark)
                                             : rv; /* the volume stops being its base */
    seed_process_yield(!receiver->urgent && offer->changed_bytes >= SEED_LARGE_BYTES);
    receiver->channel->silence_ms = STREAM_MS;
    rv = rv != 0 ? rv : seed_batch_receive(&target, mark.offset, &receiver->err);
    receiver->fatal |= target.fatal;
    if (target.repairing) {
        (void)printf(SEED_SAYS_REPAIRING " %" PRIu64 " 0\n", disk->spec->disk_id);
    }
    receiver->channel->silence_ms = 0;
    seed_process_yield(false);
    return rv != 0
               ? rv
               : write_mark(receiver, disk, (struct seed_mark){.move_index = mark.move_index, .version = mark.next});
}

static int read_offer(const struct receiver *receiver, Drover__SeedOffer **ret_offer)
{
    for (;;) {
        CLEANUP(wan_link_free) Drover__SeedOffer *offer = NULL;
        int rv = channel_read(receiver->channel, &drover__seed_offer__descriptor, WAN_LINK_SMALL_BYTES, &offer);
        if (rv != 0 || !offer->comparing) {
            *ret_offer = TAKE(offer);
            return rv;
        }
        say_progress(receiver);
    }
}

static int request(struct receiver *receiver, const Drover__SeedAsk *ask, Drover__SeedOffer **ret_offer)
{
    if (channel_send(receiver->channel, ask) != 0 || read_offer(receiver, ret_offer) != 0) {
        (void)error_set(&receiver->err, DROVER_ECLOSED, "the connection was interrupted");
        return DROVER_ECLOSED;
    }
    receiver->fatal = (*ret_offer)->fatal;
    return (*ret_offer)->problem[0] != '\0' ? error_set(&receiver->err, DROVER_EPEER, "%s", (*ret_offer)->problem) : 0;
}

/* Asks for what the mark says is missing, or else for a new version. DROVER_ESTALEEPOCH: the volume had to be wiped. */
static int exchange(struct receiver *receiver, struct target_disk *disk, uint64_t snapshot_id, uint64_t cut_index)
{
    CLEANUP(wan_link_free) Drover__SeedOffer *offer = NULL;
    Drover__SeedAsk ask = DROVER__SEED_ASK__INIT;
    ask.disk_id = disk->spec->disk_id;
    ask.base_version = disk->mark.version;
    ask.resume = disk->mark.next;
    ask.keep_alives = true;
    ask.raw_pieces = true;
    ask.crc32c = seed_batch_has_crc32c();
    ask.offset = disk->mark.offset;
    ask.snapshot_id = snapshot_id;
    ask.cut_index = cut_index;
    int rv = request(receiver, &ask, &offer);
    if (rv != 0) {
        return rv;
    }
    if (offer->no_base) {
        rv = wipe(receiver, disk);
        return rv != 0 ? rv : DROVER_ESTALEEPOCH;
    }
    if (offer->version == 0 || (cut_index != 0 && offer->generation == 0)) {
        return error_set(&receiver->err, DROVER_EMALFORMED, "the sending host's offer is incomplete");
    }
    uint32_t sector_bytes = seed_sector_bytes(disk->volume.fd);
    if (!seed_sectors_fit(disk->spec->guest_sector_bytes, offer->sector_bytes, sector_bytes)) {
        receiver->fatal = true;
        return error_set(&receiver->err, DROVER_EWRONGSTATE,
                         "its storage has %" PRIu32 "-byte sectors, and disk '%s' needs %" PRIu32
                         "-byte sectors: finish the upgrade and migrate or restart the VM, or choose another host",
                         sector_bytes, disk->spec->name, offer->sector_bytes);
    }
    disk->generation = offer->generation;
    return take_batches(receiver, disk, offer, cut_index);
}

static int take_version(struct receiver *receiver, struct target_disk *disk, uint64_t snapshot_id, uint64_t cut_index)
{
    int rv = disk->mark.next != 0 ? exchange(receiver, disk, 0, 0) : 0;
    rv = rv != 0 && rv != DROVER_ESTALEEPOCH ? rv : exchange(receiver, disk, snapshot_id, cut_index);
    return rv != DROVER_ESTALEEPOCH ? rv : exchange(receiver, disk, snapshot_id, cut_index);
}

/* ---- snapshots ----------------------------------------------------------------------- */

/* The oldest one that is missing; NULL: none. Valid until the view is read again. */
static const Drover__SeedSnapshot *next_snapshot(struct receiver *receiver, const struct target_disk *disk)
{
    seed_view_read(receiver->view_path, &receiver->view);
    const Drover__SeedDisk *spec = seed_view_disk(receiver->view, disk->spec->disk_id);
    return spec != NULL && spec->n_snapshots > 0 ? spec->snapshots[0] : NULL;
}

static bool is_missing(struct receiver *receiver, const struct target_disk *disk, uint64_t snapshot_id)
{
    const Drover__SeedSnapshot *next = next_snapshot(receiver, disk);
    return next != NULL && next->snapshot_id == snapshot_id;
}

static int take_snapshot(struct receiver *receiver, struct target_disk *disk, const Drover__SeedSnapshot *snapshot)
{
    const struct storage_pool *pool = &disk->pool;
    char name[NAME_SIZE];
    uint64_t snapshot_id = snapshot->snapshot_id, bytes = volume_bytes_for_disk(snapshot->size_bytes);
    uint32_t id = 0;
    (void)snprintf(name, sizeof(name), "%s", snapshot->volume);
    int rv = take_version(receiver, disk, snapshot_id, 0);
    if (rv != 0 || !is_missing(receiver, disk, snapshot_id)) {
        return rv;
    }
    rv = pool->ops->create(pool, name, bytes, &receiver->err);
    rv = rv != 0 ? rv : pool->ops->find(pool, name, &id, &receiver->err);
    rv = rv != 0 ? rv : seed_snapshot(pool, id, disk->volume.id, disk->work.folder, disk->work.uid, &receiver->err);
    for (uint64_t again_ms = 0; rv == 0 && is_missing(receiver, disk, snapshot_id);) {
        if (clock_now_ms() >= again_ms) {
            (void)printf(SEED_SAYS_SNAPSHOT " %" PRIu64 " %" PRIu64 "\n", disk->spec->disk_id, snapshot_id);
            again_ms = clock_now_ms() + NOTED_WAIT_MS;
        }
        (void)poll(NULL, 0, SEED_LOOK_MS);
    }
    return rv;
}

/* ---- rounds -------------------------------------------------------------------------- */

/* All snapshots first: the volume then goes forward in time, and shares most with each of them. */
static int take_round(struct receiver *receiver, uint64_t cut_index)
{
    int rv = 0;
    for (size_t i = 0; rv == 0 && i < receiver->first->n_disks; i++) {
        struct target_disk *disk = &receiver->disks[i];
        const Drover__SeedSnapshot *snapshot;
        while (rv == 0 && cut_index == 0 && (snapshot = next_snapshot(receiver, disk)) != NULL) {
            rv = take_snapshot(receiver, disk, snapshot);
        }
        rv = rv != 0 ? rv : take_version(receiver, disk, 0, cut_index);
    }
    return rv;
}

static int prepare_cut(struct receiver *receiver)
{
    int rv = 0;
    for (size_t i = 0; rv == 0 && i < receiver->first->n_disks; i++) {
        CLEANUP(wan_link_free) Drover__SeedOffer *offer = NULL;
        Drover__SeedAsk ask = DROVER__SEED_ASK__INIT;
        ask.disk_id = receiver->disks[i].spec->disk_id;
        ask.base_version = receiver->disks[i].mark.version;
        ask.prepares = true;
        rv = request(receiver, &ask, &offer);
    }
    return rv;
}

static uint64_t wait_for_cut(struct receiver *receiver, uint32_t wait_ms)
{
    uint64_t until_ms = clock_now_ms() + wait_ms;
    seed_view_read(receiver->view_path, &receiver->view);
    while (receiver->view->cut_index == 0 && clock_now_ms() < until_ms) {
        (void)poll(NULL, 0, SEED_LOOK_MS);
        seed_view_read(receiver->view_path, &receiver->view);
    }
    return receiver->view->cut_index;
}

static int receive(struct receiver *receiver)
{
    uint64_t cut_index = wait_for_cut(receiver, 0);
    for (struct seed_rounds long_rounds = {0}; cut_index == 0;) {
        uint64_t began_ms = clock_now_ms(), began_bytes = receiver->done_bytes;
        int rv = take_round(receiver, 0);
        if (rv != 0) {
            return rv;
        }
        uint64_t took_ms = clock_now_ms() - began_ms, bytes = receiver->done_bytes - began_bytes;
        bool is_short = took_ms < SHORT_ROUND_MS || bytes < SMALL_ROUND_BYTES;
        bool must_end = receiver->first->rebuild && long_rounds.count + 1 >= REBUILD_ROUNDS;
        rv = is_short || must_end ? prepare_cut(receiver) : 0;
        if (rv != 0) {
            return rv;
        }
        is_short &= clock_now_ms() < began_ms + took_ms + SHORT_ROUND_MS; /* else the guest has written much since */
        enum seed_outlook outlook = seed_rounds_add(&long_rounds, bytes, clock_now_ms());
        long_rounds = is_short ? (struct seed_rounds){0} : long_rounds;
        bool caught_up = is_short || must_end;
        if (!caught_up && outlook == SEED_OUTLOOK_HOPELESS) {
            receiver->fatal = true;
            return error_set(&receiver->err, -ETIMEDOUT,
                             "the copy cannot catch up with the guest's writes: raise fill-limit, limit the VM's disk "
                             "throughput, or try again when the guest is less busy");
        }
        (void)printf("%s %" PRIu64 " %" PRIu64 "\n",
                     caught_up                      ? SEED_SAYS_CAUGHT_UP
                     : outlook == SEED_OUTLOOK_SLOW ? SEED_SAYS_SLOW
                                                    : SEED_SAYS_ROUND,
                     bytes, took_ms);
        cut_index = wait_for_cut(receiver, caught_up ? CUT_WAIT_MS : 0);
    }
    int rv = take_round(receiver, cut_index);
    for (size_t i = 0; rv == 0 && i < receiver->first->n_disks; i++) {
        rv = disk_work_seed_adopt(&receiver->disks[i].work, receiver->disks[i].generation, &receiver->err);
    }
    if (rv == 0) {
        (void)printf(SEED_SAYS_FINISHED " %" PRIu64 " 0\n", cut_index);
    }
    return rv;
}

int seed_receive_run(struct channel *channel, const char *view_path)
{
    static struct receiver receiver;
    receiver.channel = channel;
    receiver.view_path = view_path;
    seed_process_start();
    seed_view_read(view_path, &receiver.first);
    seed_view_read(view_path, &receiver.view);
    if (receiver.first == NULL || receiver.view == NULL || receiver.first->n_disks > SEED_DISKS_MAX) {
        (void)fprintf(stderr, "cannot read %s\n", view_path);
        return 1;
    }
    int rv = 0;
    for (size_t i = 0; rv == 0 && i < receiver.first->n_disks; i++) {
        rv = open_disk(&receiver, receiver.first->disks[i], &receiver.disks[i]);
    }
    rv = rv != 0 ? rv : receive(&receiver);
    if (rv != 0) {
        (void)fprintf(stderr, "%s\n", receiver.err.code == rv ? receiver.err.text : err_text(rv));
    }
    return rv == 0 ? 0 : receiver.fatal ? SEED_STATUS_FATAL : 1;
}
