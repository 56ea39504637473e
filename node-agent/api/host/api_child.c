/* SPDX-License-Identifier: Apache-2.0 */
/* The context of a handler whose work is done by a background program. */
#include "node-agent/api/host/api_child.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/core/api_shared.h"
#include "node-agent/child/child_watch.h"

/* The program finishes its work even if the client has gone. */
static void child_done(void *context)
{
    const struct api_child *child = context;
    if (child->starting != NULL) {
        child->starting->ended = NULL;
    }
    if (child->fd != 0) {
        (void)close(child->fd);
    }
}

struct api_child *api_child_of(struct api_call *call)
{
    return api_context(call, sizeof(struct api_child), child_done);
}

static void on_started(void *owner, int result)
{
    struct api_child *child = owner;
    child->starting = NULL;
    child->error = result > 0 ? -ECHILD : result;
}

void api_child_start(struct api_call *call, struct api_child *child, const char *const arguments[],
                     enum process_fd output)
{
    const struct process_command command = {.program = PROCESS_SELF,
                                            .arguments = arguments,
                                            .fds = {PROCESS_INHERIT, output, PROCESS_INHERIT},
                                            .flags = PROCESS_KEEP_SIGNALS};
    child->error = child_watch_start(call->core->loop, &command, on_started, child, &child->starting);
    if (child->error == 0) {
        child->fd = take_fd(&child->starting->process.fds[STDOUT_FILENO]);
        CHECK(fcntl(child->fd, F_SETFL, O_NONBLOCK) == 0);
    }
}
