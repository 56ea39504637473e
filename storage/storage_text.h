/* SPDX-License-Identifier: Apache-2.0 */
/* What the kernel and LVM's tools say, read. Pure; bad text gives nothing. */
#ifndef DROVER_STORAGE_STORAGE_TEXT_H
#define DROVER_STORAGE_STORAGE_TEXT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* In the order of their worth. */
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
    DRBD_LINK_ALONE,     /* it tries nothing */
    DRBD_LINK_WAITS,     /* for the other host */
    DRBD_LINK_CONNECTED, /* also while data are copied */
};

struct drbd_state {
    uint32_t minor;
    bool configured;
    enum drbd_link link;
    bool copying, verifying;
    bool primary, peer_primary;
    enum drbd_disk disk, peer_disk;
    bool suspended;
    uint64_t differs_bytes;
};

/* One device of /proc/drbd at a time: false at the end. `at` moves on. */
bool drbd_state_next(const char **at, struct drbd_state *ret_state);
bool drbd_state_same(const struct drbd_state *a, const struct drbd_state *b);
#define DRBD_MARKS_SIZE 128u
/* For `drbdmeta set-gi`: a replica that was just created, and is neither consistent nor up to date. */
#define DRBD_MARKS_NEW "0000000000000004:0000000000000000:0000000000000000:0000000000000000:0:0:0:0:0:0:0"
/*
 * Both copies have the same, now that no write is under way here. Where no VM writes here (`writes`), one may on the other side: a
 * host that was called dead and is reached again still has some on their way.
 */
bool drbd_state_alike(const struct drbd_state *state, bool writes);
/*
 * What `drbdmeta get-gi` says, changed for `set-gi`: generations as they are, the data marked as
 * incomplete. False: that is no such text.
 */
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

/* The first line that is no mere warning. */
void tool_error_line(const char *text, char *line, size_t size);

#endif
