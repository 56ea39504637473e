/* SPDX-License-Identifier: Apache-2.0 */
/* The input and the result of task_status(). */
#ifndef DROVER_NODE_AGENT_STATUS_TASK_STATUS_TYPES_H
#define DROVER_NODE_AGENT_STATUS_TASK_STATUS_TYPES_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "base/limits.h"
#include "proto/peer.pb-c.h"

#define TASK_TITLE_SIZE (2 * LIMIT_NAME_SIZE + 32)

/* What the leader has from the hosts' lease requests, outside the log. NULL stands for what is not known. */
struct task_observer {
    const Drover__VmStatus *(*vm)(const void *owner, uint64_t vm_id);
    const Drover__DiskStatus *(*disk)(const void *owner, uint64_t disk_id, uint64_t host_id);
    bool (*host_is_down)(const void *owner, const Drover__HostRecord *host);
    const void *owner;
};

struct task_status {
    char title[TASK_TITLE_SIZE];
    char detail[ERROR_TEXT_SIZE]; /* the current step, or why it waits or has failed; may be empty */
    const char *vm, *host;        /* names; NULL: none, or not known any more */
    bool waiting, cancelling;
    int percent;                        /* -1: not known */
    uint64_t left_ms, bytes_per_second; /* 0: not known */
    const char *cancel_refusal;         /* why it cannot be cancelled; NULL: it can */
};

#endif
