/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Brings copies of a running VM's disks up to date, by the chunks that its VMM has marked (ControlChanges). Rounds run
 * beside the guest, whose requests wait only for the last one. Blocking.
 *
 * The VMM keeps a label with the marks: the name of the copy that they start from, and how many bytes others had written
 * to the device by then. Marks are trusted only while both still match.
 */
#ifndef DROVER_STORAGE_DISK_CHANGE_COPY_H
#define DROVER_STORAGE_DISK_CHANGE_COPY_H

#include "proto/control.pb-c.h"
#include "proto/disk/disk_changes.h"

#define CHANGE_COPY_DISKS 17u

struct error;

struct change_copy {
    /* Sends a command to the VMM, after setting its path. The reply is valid until the next one. */
    int (*ask)(void *owner, size_t disk, Drover__ControlChanges *order, const Drover__DiskChanges **ret_reply,
               struct error *err);
    /* What the kernel has counted as written to or discarded from the device, by anyone. */
    int (*written_bytes)(void *owner, size_t disk, uint64_t *ret_bytes, struct error *err);
    void *owner;
    uint32_t hold_ms;    /* the guest's requests wait for so long at most */
    uint64_t most_bytes; /* it gives up beyond this, or the next */
    uint32_t most_ms;
    uint64_t head_bytes; /* where a disk begins in both of its files */
    size_t count;
    struct change_copy_disk {
        int source, target;
        uint64_t size_bytes;
        uint64_t marked_count, foreign_bytes; /* private */
    } disks[CHANGE_COPY_DISKS];
    /* Results: */
    uint64_t copied_bytes, copying_ns, held_since_ms;
};

/* Starts tracking for the copy `name`, which the caller takes afterwards by other means. Needs no files. */
int change_copy_restart(struct change_copy *copy, const char *name, struct error *err);

/* The steps, in order. From the first until the last has succeeded, the marks are of no use to another attempt. */

/* Checks that the marks start from the copy `base`, which the targets must equal in the next step. */
int change_copy_begin(struct change_copy *copy, const char *base, struct error *err);
/* Copies until little is left. May be repeated. */
int change_copy_converge(struct change_copy *copy, struct error *err);
/* Holds the guest's requests, and copies the rest. */
int change_copy_cut(struct change_copy *copy, struct error *err);
/* Releases them. Success proves that no disk has changed since the cut; the marks then start from `name`. */
int change_copy_commit(struct change_copy *copy, const char *name, struct error *err);
/* After any error: releases them, and invalidates the marks. */
void change_copy_abort(struct change_copy *copy);

#endif
