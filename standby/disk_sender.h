/* SPDX-License-Identifier: Apache-2.0 */
/* Answers a StandbyRead with the changed blocks of a disk, 4 KiB each. */
#ifndef DROVER_STANDBY_DISK_SENDER_H
#define DROVER_STANDBY_DISK_SENDER_H

#include "proto/standby.pb-c.h"
#include "standby/extents.h"
#include "storage/byte_ranges.h"

struct error;

struct disk_sender_disk {
    struct extents_disk now, base;
    /* Nowhere else do the two differ; counted from the beginning of their volumes. */
    const struct byte_ranges *ranges;
    /* Asked after the marker of a lost sector was read. False ends the answer with a refusal. NULL: all are sent. */
    bool (*may_send_marker)(const void *owner, const Drover__StandbyRead *read, uint64_t offset);
    /* Asked before each piece, because the receiver keeps it. An error ends the answer with a refusal. May be NULL. */
    int (*confirm_reads)(const void *owner, struct error *err);
    /* A read of `now`, of at most 1 MiB, has failed. May be NULL. */
    void (*on_unreadable)(const void *owner, const Drover__StandbyRead *read, uint64_t offset);
    const void *owner;
};

/* The first range that ends behind that offset of the disk. */
size_t disk_sender_range_at(const struct disk_sender_disk *disk, uint64_t offset);
/* DROVER_ECLOSED; other failures were told to who asks. */
int disk_sender_answer(int line, const struct disk_sender_disk *disk, const Drover__StandbyRead *read);
/* In place of an answer. */
int disk_sender_refuse(int line, bool no_base, const char *format, ...) __attribute__((format(printf, 3, 4)));

#endif
