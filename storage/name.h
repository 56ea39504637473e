/* SPDX-License-Identifier: Apache-2.0 */
/* The names of volumes, and of the devices above them. They are the same in every pool. Pure. */
#ifndef DROVER_STORAGE_NAME_H
#define DROVER_STORAGE_NAME_H

#include <stdint.h>

/* Returned by value, so that `name_of_replica(uid).text` can be an argument. */
struct storage_name {
    char text[128];
};

struct storage_name name_format(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* The volume of a disk's replica. */
struct storage_name name_of_replica(const char *disk_uid);
/* The reverse, within `volume`. NULL: the volume is no replica. */
const char *name_replica_uid(const char *volume);
/* The volume of one disk in a snapshot or recovery point. */
struct storage_name name_of_snapshot(const char *snapshot_uid, uint32_t place);
/* The device-mapper device of a disk's layer (disk_work.c). `suffix` is "" for the VM's device. */
struct storage_name name_of_layer(const char *disk_uid, const char *suffix);

#endif
