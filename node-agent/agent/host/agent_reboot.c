/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/host/agent_reboot.h"

#include <errno.h>
#include <stdlib.h>

#include "base/err.h"
#include "node-agent/child/child_watch.h"

/* systemd gives it to its services. */
#define SERVICE_VARIABLE "INVOCATION_ID"

struct work {
    api_done done;
    void *request;
};

static void finish(void *owner, int result)
{
    struct work *work = owner;
    int error = result > 0 ? -EIO : result;
    work->done(work->request, error,
               error == 0 ? "" : "systemctl rejected the request: see 'journalctl -u droverd' on that host", 0);
    free(work);
}

int agent_reboot(uv_loop_t *loop, bool off, api_done done, void *request, struct error *err)
{
    if (getenv(SERVICE_VARIABLE) == NULL) {
        return error_set(err, DROVER_EWRONGSTATE, "droverd was started manually on this host: run 'systemctl %s' there",
                         off ? "poweroff" : "reboot");
    }
    struct work *work = calloc(1, sizeof(*work));
    if (work == NULL) {
        return error_set(err, -ENOMEM, "out of memory");
    }
    work->done = done;
    work->request = request;
    const char *const arguments[] = {"systemctl", "--no-block", off ? "poweroff" : "reboot", NULL};
    const struct process_command command = {.arguments = arguments,
                                            .fds = {PROCESS_NONE, PROCESS_INHERIT, PROCESS_INHERIT}};
    struct child_watch *watch = NULL;
    int rv = child_watch_start(loop, &command, finish, work, &watch);
    if (rv != 0) {
        free(work);
        return error_set(err, rv, "cannot start systemctl");
    }
    return 0;
}
