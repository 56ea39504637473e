/* SPDX-License-Identifier: Apache-2.0 */
/* Creates the volumes of recovery points, while the pool has space for them. */
#ifndef DROVER_STANDBY_SITE_VOLUME_H
#define DROVER_STANDBY_SITE_VOLUME_H

#include "storage/volume.h"

/*
 * Creates or replaces the volume for a disk of `size` bytes. It is a clone of `from`, whose disk has `from_size` bytes, or empty
 * if that is NULL. DROVER_ENOTFOUND: the pool is healthy, but `from` does not exist.
 */
int site_volume_make(const struct storage_pool *pool, const char *name, uint64_t size, const char *from,
                     uint64_t from_size, enum snapshot_use use, struct error *err);
/* DROVER_ENOSPACE: the pool is at least this full. DROVER_EWRONGSTATE: it is unavailable. */
int site_volume_check_room(const struct storage_pool *pool, unsigned percent, struct error *err);

#endif
