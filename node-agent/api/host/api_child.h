/* SPDX-License-Identifier: Apache-2.0 */
/* The context of a handler whose work is done by a background program. */
#ifndef DROVER_NODE_AGENT_API_HOST_API_CHILD_H
#define DROVER_NODE_AGENT_API_HOST_API_CHILD_H

#include "base/process.h"

struct api_call;

struct api_child {
    int fd;                       /* the program's output, closed with the call; 0: the program has not been started */
    struct child_watch *starting; /* until it has gone to the background */
    int error;                    /* it could not be started */
};

/* As api_context(). */
struct api_child *api_child_of(struct api_call *call);
/* Starts droverd with arguments that make it go to the background. `output`: PROCESS_PIPE or PROCESS_CAPTURE. */
void api_child_start(struct api_call *call, struct api_child *child, const char *const arguments[],
                     enum process_fd output);

#endif
