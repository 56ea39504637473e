/* SPDX-License-Identifier: Apache-2.0 */
#include "container/tool.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/file.h"
#include "base/process.h"
#include "base/text.h"

#define STATUS_MISSING   127
#define LOCKED_BYTES_MAX (8u << 20)

/* droverd's own allowances must not be inherited. */
static int confine(const void *context)
{
    const struct tool *tool = context;
    struct rlimit locked;
    (void)umask(022);
    if (tool->group_fd < 0) {
        return 0;
    }
    if (getrlimit(RLIMIT_MEMLOCK, &locked) != 0) {
        return -errno;
    }
    locked.rlim_cur = locked.rlim_max = locked.rlim_max < LOCKED_BYTES_MAX ? locked.rlim_max : LOCKED_BYTES_MAX;
    (void)file_write_text("/proc/self/oom_score_adj", "0"); /* fails only if it is higher already */
    return setrlimit(RLIMIT_MEMLOCK, &locked) != 0 ? -errno : file_write_text_in(tool->group_fd, "cgroup.procs", "0");
}

int tool_run(const struct tool *tool, struct error *err)
{
    static const char *const environment[] = {TOOL_PATH, NULL};
    struct process_command command = {.arguments = tool->words,
                                      .environment = environment,
                                      .fds = {PROCESS_NONE, PROCESS_CAPTURE, PROCESS_MERGE},
                                      .flags = PROCESS_CHILD_PATH,
                                      .prepare = confine,
                                      .context = tool};
    if (tool->stdio != NULL) {
        memcpy(command.fds, tool->stdio, PROCESS_STDIO * sizeof(int));
    }
    CLEANUP(process_close) struct process_handle process = {0};
    int result = process_spawn(&command, &process);
    result = result != 0 ? result : process_wait(&process, 0);
    if (result == -ENOENT || result == STATUS_MISSING) {
        return error_set(err, -ENOENT, "cannot run %s: install the package %s", tool->words[0], tool->package);
    }
    if (result <= 0) {
        return result == 0 ? 0 : error_set(err, result, "cannot run %s: %s", tool->words[0], strerror(-result));
    }
    char line[ERROR_TEXT_SIZE];
    file_read_last_line(process.fds[STDOUT_FILENO], line, sizeof(line));
    text_plain(line);
    return error_set(err, -EIO, "%s failed: %s", tool->words[0],
                     line[0] != '\0'       ? line
                     : process.signal != 0 ? strsignal(process.signal)
                                           : "no message");
}

int tool_open_device(const char *path, const char *module)
{
    const char *const words[] = {"modprobe", module, NULL};
    if (access(path, F_OK) != 0) {
        (void)tool_run(&(struct tool){.words = words, .package = "kmod", .group_fd = -1},
                       &(struct error){0}); /* shows below */
    }
    return open(path, O_RDWR | O_CLOEXEC);
}
