/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/core/local_agent.h"

#include <errno.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "base/process.h"

#define ARGUMENTS_MAX 64

static int start(const char *path, const char *const arguments[], struct process_handle *ret_process)
{
    const char *all[ARGUMENTS_MAX + 2] = {"droverd"};
    for (size_t i = 0; arguments[i] != NULL; i++) {
        if (i == ARGUMENTS_MAX) {
            return -E2BIG;
        }
        all[i + 1] = arguments[i];
    }
    const struct process_command command = {.program = path,
                                            .arguments = all,
                                            .fds = {PROCESS_INHERIT, PROCESS_PIPE, PROCESS_INHERIT},
                                            .flags = PROCESS_KEEP_FDS | PROCESS_KEEP_SIGNALS};
    return process_start(&command, ret_process);
}

int local_agent_run(const char *const arguments[], struct buffer *out, struct error *err)
{
    char path[PATH_MAX];
    CLEANUP(process_close) struct process_handle process = {0};
    if (!process_find("droverd", "../sbin:.", path, sizeof(path))) {
        return error_set(err, -ENOENT, "droverd is not installed on this machine; run `apt install drover-host` first");
    }
    int rv = start(path, arguments, &process);
    if (rv != 0) {
        return error_set(err, rv, "cannot start droverd: %s", strerror(-rv));
    }
    rv = file_read_rest(process.fds[STDOUT_FILENO], out);
    (void)close(take_fd(&process.fds[STDOUT_FILENO])); /* else it could wait forever to write more */
    int status = process_wait(&process, 0);
    if (status < 0) {
        return error_set(err, status, "cannot wait for droverd: %s", strerror(-status));
    }
    return rv != 0 ? error_set(err, rv, "the output of droverd is too large") : status;
}
