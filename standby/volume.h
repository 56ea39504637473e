/* SPDX-License-Identifier: Apache-2.0 */
/* The volumes of versions in this host's pool. */
#ifndef DROVER_STANDBY_VOLUME_H
#define DROVER_STANDBY_VOLUME_H

#include <stdbool.h>
#include <stdint.h>

#include "base/device_map.h"
#include "base/err.h"
#include "storage/lvm/thin_snapshot.h"

struct thin_ranges;

#define VOLUME_NAME_SIZE 48

struct volume {
    char name[VOLUME_NAME_SIZE];
    int fd; /* -1: it is not open */
    uint64_t bytes, thin_id;
    struct device_map_info device;
};
#define VOLUME_NONE ((struct volume){.fd = -1})

const char *volume_name(const char *uid, uint32_t place, char ret_name[VOLUME_NAME_SIZE]);
/* `flags` of open(2). */
int volume_open(const char *name, int flags, struct volume *ret_volume, struct error *err);
/* The same without LVM, for a volume that is active. */
int volume_open_active(const char *name, int flags, struct volume *ret_volume, struct error *err);
void volume_close(struct volume *volume);
/* A new one for a disk of that size: as `from` is, for `from_size`; or (NULL) empty. What had its name goes. DROVER_ENOTFOUND: the pool is
 * well, and has no such volume as `from`. */
int volume_make(const char *name, uint64_t size, const char *from, uint64_t from_size, enum thin_snapshot_use use,
                struct error *err);
/* Where two may differ, as far as the disk of `base` reaches and behind it; `base` NULL: where one has anything. */
int volume_compare(const struct volume *volume, const struct volume *base, uint64_t base_size,
                   struct thin_ranges *ret_ranges, struct error *err);
/* Waits until nobody else reads the pool's metadata. A descriptor that keeps others out, or -errno. */
int volume_lock_pool(void);
/* As volume_compare(), for a caller that holds that lock. */
int volume_compare_locked(const struct volume *volume, const struct volume *base, uint64_t base_size,
                          struct thin_ranges *ret_ranges, struct error *err);
/* 0 while the pool is less full; DROVER_ENOSPACE. */
int volume_check_room(unsigned percent, struct error *err);

#endif
