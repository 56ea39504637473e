/* SPDX-License-Identifier: Apache-2.0 */
/* The jobs on a shared pool, as droverd's forked processes run them. */
#ifndef DROVER_STORAGE_SHARED_STORE_WORK_H
#define DROVER_STORAGE_SHARED_STORE_WORK_H

#include "storage/shared/store.h"

enum store_job {
    STORE_JOB_NONE,
    STORE_JOB_LIST,
    STORE_JOB_PROBE,
    STORE_JOB_TEST_FENCE,
    STORE_JOB_DISCONNECT,
    STORE_JOB_FENCE,
    STORE_JOB_CREATE,
    STORE_JOB_GROW,
    STORE_JOB_REMOVE,
    STORE_JOB_HALT,
    STORE_JOB_ATTACH,
    STORE_JOB_OPEN,
    STORE_JOB_FLUSH,
    STORE_JOB_CLOSE,
    STORE_JOB_CALL,
};

typedef int (*store_function)(const struct store *store, const Drover__DiskRecord *disk, const void *context,
                              struct error *err);

struct store_work {
    enum store_job job;
    const struct store *store;
    const char *uid;
    const Drover__DiskRecord *disk; /* may be NULL for CLOSE */
    Drover__GrantUse use;           /* OPEN */
    bool measures;                  /* FENCE */
    store_function function;        /* CALL */
    const void *context;
};

struct store_result {
    struct error error;
    struct store_space space;
    char token[STORE_TOKEN_SIZE];
    uint64_t measured_bytes;
    size_t count;
    struct store_attachment attachments[STORE_DISKS_MAX];
};

/* NULL: that kind is not shared. */
const struct store_ops *store_work_ops(Drover__PoolKind kind);
/* Blocks. */
void store_work_run(const struct store_work *work, struct store_result *ret_result);

#endif
