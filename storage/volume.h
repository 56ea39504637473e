/* SPDX-License-Identifier: Apache-2.0 */
/* An open volume of any pool, and the position of a disk within it. Blocking. */
#ifndef DROVER_STORAGE_VOLUME_H
#define DROVER_STORAGE_VOLUME_H

#include "storage/pool.h"

/* Precedes the guest's data. It is sparse, and holds DRBD's metadata for up to 16 TiB. */
#define DISK_VOLUME_HEAD (516ull << 20)
/* At least this much follows the guest's data. */
#define DISK_VOLUME_TAIL 65536u

struct volume {
    const struct storage_pool *pool;
    struct storage_name name;
    int fd; /* -1: it is not open */
    uint32_t id;
    uint64_t bytes;
    struct device_map_info device;
};
#define VOLUME_NONE ((struct volume){.fd = -1})

uint64_t volume_bytes_for_disk(uint64_t disk_bytes);
/* Activates and opens it, with these flags of open(2). */
int volume_open(const struct storage_pool *pool, const char *name, int flags, struct volume *ret_volume,
                struct error *err);
/* The same for an active volume, without starting a program. */
int volume_open_active(const struct storage_pool *pool, const char *name, int flags, struct volume *ret_volume,
                       struct error *err);
/* Also deactivates it, unless another process has it open. */
void volume_close(struct volume *volume);
/*
 * Lists where two volumes may differ, including all of `base` behind its disk of `base_size` bytes. Without a base, it lists
 * where the volume may have data.
 */
int volume_compare(const struct volume *volume, const struct volume *base, uint64_t base_size,
                   struct byte_ranges *ret_ranges, struct error *err);
/* The same for a caller that holds pool_lock_ranges(). */
int volume_compare_locked(const struct volume *volume, const struct volume *base, uint64_t base_size,
                          struct byte_ranges *ret_ranges, struct error *err);

#endif
