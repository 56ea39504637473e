/* SPDX-License-Identifier: Apache-2.0 */
/* Starts a program and reaps it, without ever making the event loop wait for it. Loop thread. */
#ifndef DROVER_NODE_AGENT_CHILD_WATCH_H
#define DROVER_NODE_AGENT_CHILD_WATCH_H

#include <uv.h>

#include "base/process.h"

/* `result` is as in process_handle, so it includes a failure to load the program. The watch is gone afterwards. */
typedef void (*child_watch_ended)(void *owner, int result);

struct child_watch {
    struct process_handle process;
    child_watch_ended ended; /* an owner that goes first sets it to NULL */
    void *owner;
    uv_signal_t signal; /* private */
};

int child_watch_start(uv_loop_t *loop, const struct process_command *command, child_watch_ended ended, void *owner,
                      struct child_watch **ret_watch);
/* Frees the watch of a process that hangs in the kernel, so that the loop can end. */
void child_watch_abandon(struct child_watch *watch);
/* Opens an initialized `pipe` as one end of a socket pair. Returns the other end for a child, or -errno. */
int child_watch_stream(uv_pipe_t *pipe);

#endif
