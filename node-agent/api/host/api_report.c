/* SPDX-License-Identifier: Apache-2.0 */
/* /nodes/X/report: `droverd --report` of the host that is asked, for `drover report` on another one. */
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "node-agent/api/core/api_call.h"
#include "node-agent/api/host/api_child.h"
#include "node-agent/api/host/host_handlers.h"

#define POLL_MS        200u
#define LIMIT_MS       60000u
#define SIZE_MAX_BYTES (LIMIT_FRAME_BYTES - 65536u) /* as the answer goes to another host */

/* A line break is the last thing that it writes. */
static bool is_whole(int file, size_t *ret_size)
{
    struct stat status;
    char last = '\0';
    bool whole = fstat(file, &status) == 0 && status.st_size > 0 && (uint64_t)status.st_size < SIZE_MAX_BYTES &&
                 pread(file, &last, 1, status.st_size - 1) == 1 && last == '\n';
    *ret_size = whole ? (size_t)status.st_size : 0;
    return whole;
}

void api_report_show(struct api_call *call)
{
    static const char *const arguments[] = {"droverd", "--report", "--background", NULL};
    size_t size;
    struct api_child *child = api_child_of(call);
    if (child == NULL) {
        return;
    }
    if (child->fd == 0) {
        api_child_start(call, child, arguments, PROCESS_CAPTURE); /* so it never waits for this loop */
    }
    uint64_t until_ms = api_wait_began_ms(call, clock_now_ms()) + LIMIT_MS;
    if (child->error != 0) {
        api_refuse(call, child->error, "program_start_failed", "cannot start the log collector on this host");
    } else if (is_whole(child->fd, &size)) {
        char *text = calloc(1, size + 1);
        if (text != NULL && pread(child->fd, text, size, 0) != (ssize_t)size) {
            free(text);
            text = NULL;
        }
        api_finish_text(call, 200, text);
    } else if (clock_now_ms() >= until_ms) {
        api_refuse(call, DROVER_ETIMEDOUT2, "report_timeout",
                   "collecting this host's logs took more than a minute: run 'drover report --here' on it");
    } else {
        api_wait(call, clock_now_ms() + POLL_MS);
    }
}
