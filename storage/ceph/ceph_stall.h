/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds mapped disks whose requests wait because of this host. A probe's own requests miss that: they reach few OSDs, over new
 * connections. Only the time counts in which Ceph serves all its data, so that its own faults move no VM.
 */
#ifndef DROVER_STORAGE_CEPH_CEPH_STALL_H
#define DROVER_STORAGE_CEPH_CEPH_STALL_H

#include "storage/ceph/ceph_client.h"

/* Longer than Ceph needs to report a dead OSD or a slow request, and the kernel to reconnect. */
#define CEPH_STALL_MS 60000u

/* After each probe that could write. -ETIMEDOUT: a disk has completed no request for CEPH_STALL_MS. */
int ceph_stall_check(const struct ceph_client *client, const char *word, uint64_t now_ms, struct error *err);
void ceph_stall_forget(const char *word);

#endif
