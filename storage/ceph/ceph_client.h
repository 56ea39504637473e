/* SPDX-License-Identifier: Apache-2.0 */
/* A connection to a Ceph pool through librados. Each request blocks, for a limited time. */
#ifndef DROVER_STORAGE_CEPH_CEPH_CLIENT_H
#define DROVER_STORAGE_CEPH_CEPH_CLIENT_H

#include "storage/ceph/ceph_access.h"
#include "storage/ceph/ceph_library.h"

/* Zero it to start. */
struct ceph_client {
    struct ceph_library call;
    struct rados_cluster *cluster;
    struct rados_pool *pool;
};

/* Close it also after a failure. Writes to a full pool fail rather than wait. */
int ceph_client_open(struct ceph_client *client, const struct ceph_access *access, enum ceph_scope scope,
                     struct error *err);
void ceph_client_close(struct ceph_client *client);
/* Sends a command, in JSON, to the monitors. The caller frees `ret_answer`, which may be NULL. */
int ceph_client_command(const struct ceph_client *client, const char *command, char **ret_answer);
/* Returns `code`. If that is negative, the error is "cannot ACTION NAME in Ceph", with the reason. */
int ceph_client_explain(int code, const char *action, const char *name, struct error *err);
/* For those functions of librbd that need a callback. */
int ceph_client_ignore_progress(uint64_t done, uint64_t total, void *owner);

#endif
