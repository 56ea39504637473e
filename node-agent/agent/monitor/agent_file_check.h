/* SPDX-License-Identifier: Apache-2.0 */
/* Answers the leader's question whether this host can open files (base/formats/file_check.h). */
#ifndef DROVER_NODE_AGENT_AGENT_MONITOR_AGENT_FILE_CHECK_H
#define DROVER_NODE_AGENT_AGENT_MONITOR_AGENT_FILE_CHECK_H

#include <stddef.h>

struct member_context;
struct agent_file_check_run;

/* `problem` is NULL, "PATH: CAUSE", or "" if the check has failed without a result. */
typedef void (*agent_file_check_done)(void *owner, const char *problem);

/* Starts zeroed. */
struct agent_file_check {
    struct agent_file_check_run *first;
    void (*closed)(void *owner); /* set once closing */
    void *closed_owner;
};

struct agent_file_check_order {
    const void *entries;
    size_t size;
    agent_file_check_done done; /* once, later, unless the start fails */
    void *owner;
};

int agent_file_check_start(struct agent_file_check *check, const struct member_context *context,
                           const struct agent_file_check_order *order);
/* `closed` once, perhaps from inside the call. */
void agent_file_check_close(struct agent_file_check *check, void (*closed)(void *owner), void *owner);

#endif
