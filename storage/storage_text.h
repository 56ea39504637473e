/* SPDX-License-Identifier: Apache-2.0 */
/* Parses the status texts of DRBD, dm-thin and LVM. Malformed text yields no result. Pure. */
#ifndef DROVER_STORAGE_STORAGE_TEXT_H
#define DROVER_STORAGE_STORAGE_TEXT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* From worst to best. */
enum drbd_disk {
    DRBD_DISK_UNKNOWN,
    DRBD_DISK_DISKLESS,
    DRBD_DISK_FAILED,
    DRBD_DISK_BUSY, /* being attached, detached or compared */
    DRBD_DISK_INCONSISTENT,
    DRBD_DISK_OUTDATED,
    DRBD_DISK_CONSISTENT,
    DRBD_DISK_UP_TO_DATE,
};

enum drbd_link {
    DRBD_LINK_ALONE,     /* standalone */
    DRBD_LINK_WAITS,     /* for the other host */
    DRBD_LINK_CONNECTED, /* also during a resync */
};

struct drbd_state {
    uint32_t minor;
    bool configured;
    enum drbd_link link;
    bool closing; /* DRBD waits for an ended link's requests to this replica; drbd_state_same() ignores it */
    bool copying, verifying;
    bool verify_target; /* the peer has started that verification; drbd_state_same() ignores it */
    bool primary, peer_primary;
    enum drbd_disk disk, peer_disk;
    bool suspended;
    bool skips_flushes; /* at the peer's barriers */
    uint64_t differs_bytes;
    uint32_t pending, unanswered; /* requests to the peer and from it; drbd_state_same() ignores them */
};

/* Parses the next device of /proc/drbd, and advances `at`. Returns false at the end. */
bool drbd_state_next(const char **at, struct drbd_state *ret_state);
bool drbd_state_same(const struct drbd_state *a, const struct drbd_state *b);
/*
 * Whether writes may wait for a lost peer that DRBD does not end by itself. It ends them once the link is closed, which takes the reads
 * of a resync or verification. If one of those fails, it skips that step, and they hang or crash the next attach.
 */
bool drbd_state_strands_writes(const struct drbd_state *state);
#define DRBD_MARKS_SIZE 128u
/* For `drbdmeta set-gi`: a replica that was just created, and is neither consistent nor up to date. */
#define DRBD_MARKS_NEW "0000000000000004:0000000000000000:0000000000000000:0000000000000000:0:0:0:0:0:0:0"
/*
 * Whether both replicas are identical, given that no local write is in flight. Unless a VM `writes` here, the peer must not be
 * primary: a host that was declared dead and has returned may still have writes in flight.
 */
bool drbd_state_alike(const struct drbd_state *state, bool writes);
/* Converts the output of `drbdmeta get-gi` for `set-gi`: the same generations, but inconsistent. False: malformed. */
bool drbd_marks_incomplete(const char *text, char ret_marks[DRBD_MARKS_SIZE]);
/* "8.4.11": whether it is that series. */
bool drbd_version_known(const char *proc_text);

/* A line of `lvs --noheadings --nosuffix --units b --separator '|' -o lv_name,lv_size`.
 */
struct volume_line {
    char name[128];
    uint64_t size_bytes;
};
bool volume_line_next(const char **at, struct volume_line *ret_line);

/* The status line of a thin pool's target. */
struct thin_pool_status {
    uint64_t metadata_used, metadata_total, data_used, data_total; /* blocks */
    bool read_only, full, failed;
};
bool thin_pool_status_read(const char *text, struct thin_pool_status *ret_status);

/* The status line of a mirror with two legs: "2 253:5 253:6 10/640 1 AA 1 core". */
struct mirror_status {
    char source[24]; /* the first leg, as MAJOR:MINOR */
    uint64_t copied, regions;
    bool failed; /* a leg has failed a request */
};
bool mirror_status_read(const char *text, struct mirror_status *ret_status);

#endif
