/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The task list: long operations, active and finished. It is derived from the records and events of the replicated
 * state, so it is the same on every host and costs the log nothing. Pure.
 *
 * An id is the kind and numbers that the operation's own record has from start to finish:
 *
 *     migration-VM-EPOCH   drain-INDEX   backup-ID   restore-DISK   import-VM   resync-DISK-INDEX   update-INDEX
 *     move-INDEX, and KIND-ID for those with a task record (task_record.h)
 */
#ifndef DROVER_NODE_AGENT_STATUS_TASKS_H
#define DROVER_NODE_AGENT_STATUS_TASKS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "consensus/events/reason.h"
#include "proto/cluster.pb-c.h"

struct cluster_state;

#define TASK_ID_SIZE 56u
#define TASK_KEEP_MS (UINT64_C(24) * 3600 * 1000) /* a finished task is listed so long */

enum task_kind {
    TASK_MIGRATION,
    TASK_DRAIN,
    TASK_BACKUP,
    TASK_RESTORE,
    TASK_IMPORT,
    TASK_RESYNC,
    TASK_UPDATE,
    TASK_MOVE,
    TASK_SHUTDOWN, /* from here on in the order of TaskType */
    TASK_RESTART,
    TASK_HOST_SHUTDOWN,
    TASK_CLUSTER_SHUTDOWN,
    TASK_BATCH,
    TASK_RECOVERY,
    TASK_DISK_MOVE,
    TASK_KIND_COUNT
};

enum task_result { TASK_ACTIVE, TASK_COMPLETED, TASK_FAILED, TASK_CANCELLED };

/* Its pointers are the state's, and valid until the next apply. Those that do not apply are NULL. */
struct task {
    enum task_kind kind;
    enum task_result result;
    uint64_t key, subkey; /* the numbers of its id; subkey 0: it has one */
    uint64_t vm_id;
    uint64_t host_id; /* that is drained, or that gets the VM or the replica */
    uint64_t begun_unix_ms, ended_unix_ms;
    const char *by;        /* as in Event */
    const char *name;      /* of its VM as recorded, for when that is gone */
    const char *host_name; /* the same of its host */
    struct reason problem; /* why it has failed, or what a cancelled backup has left behind */
    const Drover__DiskRecord *disk;
    const Drover__TaskRecord *record;
    const Drover__Event *end; /* that explains its result, where `problem` does not */
};

struct task_list {
    struct task *at;
    size_t count, capacity;
    bool no_memory;
};

/*
 * Active tasks, oldest first; then those that ended at or after `since_unix_ms`, newest first. Returns 0 or -ENOMEM;
 * call tasks_done() either way.
 */
int tasks_list(const struct cluster_state *state, uint64_t since_unix_ms, struct task_list *ret_list);
void tasks_done(struct task_list *list);
/* A task of any age that the state still knows. Returns 0, DROVER_ENOTFOUND or -ENOMEM. */
int tasks_find(const struct cluster_state *state, const char *id, struct task *ret_task);

/* The current name, else the recorded one. NULL: the task has no such subject, or its name is not known any more. */
const char *task_vm_name(const struct cluster_state *state, const struct task *task);
const char *task_host_name(const struct cluster_state *state, const struct task *task);

const char *task_kind_name(enum task_kind kind);
/* Returns `ret_id`. */
const char *task_id(const struct task *task, char ret_id[TASK_ID_SIZE]);

#endif
