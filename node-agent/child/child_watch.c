/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/child/child_watch.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/socket.h>

#include "base/check.h"

static void on_closed(uv_handle_t *handle)
{
    free(handle->data);
}

void child_watch_abandon(struct child_watch *watch)
{
    process_close(&watch->process);
    uv_close((uv_handle_t *)&watch->signal, on_closed);
}

static void on_signal(uv_signal_t *signal, int number)
{
    struct child_watch *watch = signal->data;
    if (process_ended(&watch->process)) {
        if (watch->ended != NULL) {
            watch->ended(watch->owner, watch->process.result);
        }
        child_watch_abandon(watch);
    }
}

int child_watch_start(uv_loop_t *loop, const struct process_command *command, child_watch_ended ended, void *owner,
                      struct child_watch **ret_watch)
{
    struct child_watch *watch = calloc(1, sizeof(*watch));
    if (watch == NULL) {
        return -ENOMEM;
    }
    *watch = (struct child_watch){.ended = ended, .owner = owner, .signal.data = watch};
    /* A witness's kernel may lack pidfds. The loop already has its signal pipe, so these cannot fail. */
    CHECK(uv_signal_init(loop, &watch->signal) == 0 && uv_signal_start(&watch->signal, on_signal, SIGCHLD) == 0);
    int rv = process_spawn(command, &watch->process);
    if (rv != 0) {
        child_watch_abandon(watch);
        return rv;
    }
    *ret_watch = watch;
    return 0;
}

int child_watch_stream(uv_pipe_t *pipe)
{
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0) {
        return -errno;
    }
    CHECK(uv_pipe_open(pipe, ends[0]) == 0); /* both are new */
    return ends[1];
}
