/* SPDX-License-Identifier: Apache-2.0 */
/* A VMM empties its write caches before it pauses, changes a device or exits, and its replies wait for that. */
#ifndef DROVER_PROTO_DISK_CACHE_DRAIN_H
#define DROVER_PROTO_DISK_CACHE_DRAIN_H

#include <stddef.h>

#include "proto/control.pb-c.h"

/* With the 10 s that any VMM has to exit, this stays below the last 45 s of a UPS. */
#define CACHE_DRAIN_MS 20000u

/* What to add to each timeout for this VMM. Its last status, which may be NULL, says little about its dirty bytes now. */
static inline unsigned cache_drain_ms(const Drover__VmStatus *status)
{
    return status != NULL && (status->n_cached_disks > 0 || status->cached_bytes > 0) ? CACHE_DRAIN_MS : 0;
}

#endif
