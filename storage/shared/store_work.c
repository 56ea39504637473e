/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/shared/store_work.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "storage/ceph/ceph_store.h"
#include "storage/nfs/nfs_store.h"

/* Where the server goes by the generation. */
#define TOKEN_OPEN "-"

const struct store_ops *store_work_ops(Drover__PoolKind kind)
{
    switch (kind) {
    case DROVER__POOL_KIND__POOL_KIND_CEPH:
        return ceph_store_ops();
    case DROVER__POOL_KIND__POOL_KIND_NFS:
        return nfs_store_ops();
    default:
        return NULL;
    }
}

static int list(const struct store *store, struct store_result *result, struct error *err)
{
    int count = store->ops->list(store, result->attachments, err);
    for (int i = 0; store->ops->attach == NULL && i < count; i++) {
        (void)snprintf(result->attachments[i].token, STORE_TOKEN_SIZE, TOKEN_OPEN);
    }
    result->count = count > 0 ? (size_t)count : 0;
    return count < 0 ? count : 0;
}

static int fence(const struct store_work *work, struct store_result *result, struct error *err)
{
    const struct store *store = work->store;
    int rv = store->ops->fence(store, work->disk, err);
    return rv == 0 && work->measures ? store->ops->measure(store, work->disk, &result->measured_bytes, err) : rv;
}

static int flush(const char *uid, struct error *err)
{
    char path[64];
    (void)snprintf(path, sizeof(path), "/dev/mapper/drover-%s", uid);
    CLEANUP(cleanup_fd) int fd = open(path, O_RDONLY | O_CLOEXEC);
    return fd >= 0 && fsync(fd) == 0 ? 0 : error_set(err, -errno, "cannot flush %s: %s", path, err_text(-errno));
}

static int run(const struct store_work *work, struct store_result *result, struct error *err)
{
    const struct store *store = work->store;
    switch (work->job) {
    case STORE_JOB_LIST:
        return list(store, result, err);
    case STORE_JOB_PROBE:
        return store->ops->probe(store, &result->space, err);
    case STORE_JOB_TEST_FENCE:
        return store->ops->test_fence(store, err);
    case STORE_JOB_DISCONNECT:
        return store->ops->disconnect(store, err);
    case STORE_JOB_FENCE:
        return fence(work, result, err);
    case STORE_JOB_CREATE:
        return store->ops->create(store, work->disk, err);
    case STORE_JOB_GROW:
        return store->ops->grow(store, work->disk, err);
    case STORE_JOB_REMOVE:
        return store->ops->remove(store, work->disk, err);
    case STORE_JOB_HALT:
        return store->ops->halt(store, work->disk, err);
    case STORE_JOB_ATTACH:
        (void)snprintf(result->token, sizeof(result->token), TOKEN_OPEN);
        return store->ops->attach != NULL ? store->ops->attach(store, work->disk, result->token, err) : 0;
    case STORE_JOB_OPEN:
        return store->ops->open(store, work->disk, work->use, err);
    case STORE_JOB_FLUSH:
        return flush(work->uid, err);
    case STORE_JOB_CLOSE:
        return store->ops->close(store, work->uid, err);
    case STORE_JOB_CALL:
        return work->function(store, work->disk, work->context, err);
    case STORE_JOB_NONE:
        break;
    }
    return -EINVAL;
}

void store_work_run(const struct store_work *work, struct store_result *ret_result)
{
    struct error err = {0};
    int rv = run(work, ret_result, &err);
    ret_result->error = (struct error){0};
    if (rv != 0) {
        (void)error_set(&ret_result->error, rv, "%s", err.text[0] != '\0' ? err.text : err_text(rv));
    }
}
