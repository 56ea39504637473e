/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the JSON answers of Ceph's monitors. Pure. */
#ifndef DROVER_STORAGE_CEPH_CEPH_ANSWER_H
#define DROVER_STORAGE_CEPH_CEPH_ANSWER_H

#include <stdbool.h>
#include <stdint.h>

#include "storage/ceph/ceph_access.h"

/* "mon dump": sets `addresses` and `mode`. DROVER_EMALFORMED */
int ceph_answer_monitors(const char *text, struct ceph_access *access);
/* "df detail": the pool's data before replication, and what it can hold within its quota. Both are 0 if they are unknown. */
void ceph_answer_space(const char *text, const char *pool, uint64_t *ret_used_bytes, uint64_t *ret_size_bytes);
/* "status": all placement groups take requests, and no OSD is known to hold any up. */
bool ceph_answer_is_serving(const char *text);
/* "osd blocklist ls": the year in which the client's entry expires; 0: there is none. */
long ceph_answer_blocked_until(const char *text, const char *client);

#endif
