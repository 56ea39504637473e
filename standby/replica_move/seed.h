/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The transfer of a replica move (docs/internals/replication.md): what its two sides share. droverd starts one process on
 * each host, with their connection as SEED_LINE_FD, and steers it through a SeedView file.
 *
 * A version is a private thin snapshot on the source, of a disk or of one of its snapshots. The target turns its volume from
 * one version into the next, in place and in batches:
 *
 *     target                                source
 *       SeedAsk ---------------------------->  takes a version, and compares its block map with the base's
 *       <---------------------------- SeedOffer
 *       <----------------------------- SeedSums   the ranges of a batch, and their CRC       -. for each batch
 *       <------------------------- StandbyPiece   the blocks that differ from the base       -'
 *       <----------------------------- SeedSums   without ranges
 *
 * The source does not wait for the target, which flushes each batch, reads it back and compares its CRC.
 *
 * Both keep their state in the volumes' heads, behind DRBD's metadata, so it cannot outlive the data that it describes.
 */
#ifndef DROVER_STANDBY_REPLICA_MOVE_SEED_H
#define DROVER_STANDBY_REPLICA_MOVE_SEED_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/standby.pb-c.h"
#include "storage/disk/disk_task.h"

#define SEED_LINE_FD     3
#define SEED_DISKS_MAX   34u
#define SEED_LOOK_MS     50
#define SEED_LARGE_BYTES (64u << 20)
#define SEED_TARGET_MARK (DISK_VOLUME_HEAD - 4096u)
#define SEED_SOURCE_MARK (DISK_VOLUME_HEAD - 8192u) /* written only in versions, so a new version has none */

struct seed_mark {
    uint64_t move_index; /* 0: the volume holds nothing of use */
    uint64_t version;    /* that the volume holds; 0: an empty disk */
    uint64_t next;       /* that is being written over it; 0: none */
    uint64_t offset;     /* below which `next` is durable and verified */
};

/* A volume without a mark gives zeros. -errno */
int seed_mark_read(int fd, uint64_t at, struct seed_mark *ret_mark);
/* -errno */
int seed_mark_write_cached(int fd, uint64_t at, const struct seed_mark *mark);
/* Durably. -errno */
int seed_mark_write(int fd, uint64_t at, const struct seed_mark *mark);

/* Long rounds in a row. Zeroed: there was none. */
struct seed_rounds {
    unsigned count;
    uint64_t least_bytes, hopeful_ms;
};

enum seed_outlook {
    SEED_OUTLOOK_OPEN,
    SEED_OUTLOOK_SLOW,     /* users are told, and have an hour to act */
    SEED_OUTLOOK_HOPELESS, /* the rounds have not shrunk in that hour */
};

enum seed_outlook seed_rounds_add(struct seed_rounds *rounds, uint64_t bytes, uint64_t now_ms);
/* A last round ignores fill-limit and the pools' space, as the VM has one replica meanwhile. A rebuild's may be of any size. */
bool seed_round_is_urgent(const Drover__SeedView *view, uint64_t cut_index, uint64_t bytes);
/* The logical sector size of a block device; 0: not known. */
uint32_t seed_sector_bytes(int fd);
/* Whether the target can take each write that the source takes from this guest. DRBD does not check that. 0: not known. */
bool seed_sectors_fit(uint32_t guest_bytes, uint32_t source_bytes, uint32_t target_bytes);

/* Prepares this process. It ends with droverd, by SIGTERM. */
void seed_process_start(void);
/* Guests come first while a large version is copied. A small one would never catch up, and LVM has a lock that VMs wait for. */
void seed_process_yield(bool yields);
/* Replaces `*view` (which may be NULL) by the file's; it stays as it is if the file cannot be read. */
void seed_view_read(const char *path, Drover__SeedView **view);
/* NULL: none. */
const Drover__SeedDisk *seed_view_disk(const Drover__SeedView *view, uint64_t disk_id);
/* Takes the lock file DIRECTORY/PREFIX-UID, which it creates. A descriptor, or -errno. */
int seed_lock(const char *directory, const char *prefix, const char *uid, bool wait);
/* pool_lock_ranges(), which backups can delay for long. Calls `alive` every two seconds, for up to six hours. */
int seed_lock_pool(const struct storage_pool *pool, void (*alive)(void *owner), void *owner);

struct byte_ranges;
/* Discards these ranges of a version that is no longer needed, and calls their `on_read` as a sign of life. */
void seed_discard(int fd, const struct byte_ranges *ranges);
/* Replaces the placeholder `id` by a snapshot of `origin_id`. `uid`: the origin is that disk's volume; else NULL. */
int seed_snapshot(const struct storage_pool *pool, uint32_t id, uint32_t origin_id, const char *directory,
                  const char *uid, struct error *err);

#endif
