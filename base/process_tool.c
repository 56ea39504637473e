/* SPDX-License-Identifier: Apache-2.0 */
#include "base/process_tool.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/file.h"
#include "base/process.h"
#include "base/text.h"

#define ERRORS_SIZE 4096u

/* Warnings often precede the cause, and advice follows it. */
static const char *first_error(char *errors)
{
    for (char *line; (line = strsep(&errors, "\n")) != NULL;) {
        line += strspn(line, " \t");
        size_t length = strnlen(line, ERROR_TEXT_SIZE / 2 - 1);
        while (length > 0 && strchr(" \r", line[length - 1]) != NULL) {
            length--;
        }
        if (length > 0 && strncmp(line, "WARNING", strlen("WARNING")) != 0) {
            line[length] = '\0';
            text_plain(line);
            return line;
        }
    }
    return "failed without an error message";
}

/* Unlike a file in memory, a pipe is never written to swap. Returns its read end, or -errno. */
static int pipe_with(const char *text)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC | O_NONBLOCK) != 0) {
        return -errno;
    }
    CLEANUP(cleanup_fd) int read_end = ends[0], write_end = ends[1];
    int rv = file_write_all(write_end, text, strlen(text));
    return rv != 0 ? rv : take_fd(&read_end);
}

int process_tool_run(const struct process_tool *tool, char *ret_text, size_t size, struct error *err)
{
    const char *const environment[] = {"LC_ALL=C", ("PATH=" PROCESS_SYSTEM_PATH), tool->variables[0],
                                       tool->variables[1], NULL};
    const char *name = tool->arguments[0];
    char errors[ERRORS_SIZE];
    CLEANUP(cleanup_fd) int input = tool->input != NULL ? pipe_with(tool->input) : -1;
    const struct process_command command = {.arguments = tool->arguments,
                                            .environment = environment,
                                            .fds = {tool->input != NULL ? input : PROCESS_NONE},
                                            .flags = PROCESS_KEEP_FDS | PROCESS_KEEP_SIGNALS};
    const struct process_text output = {ret_text, size}, error_output = {errors, sizeof(errors)};
    int result = process_run(&command, tool->limit_ms, ret_text != NULL ? &output : NULL, &error_output);
    if (result == -ETIMEDOUT) {
        return error_set(err, result, "%s timed out after %u s", name, tool->limit_ms / 1000u);
    }
    if (result < 0) {
        return error_set(err, result, "cannot start %s: %s", name,
                         result == -ENOENT ? "it is not installed" : strerror(-result));
    }
    return result == 0 ? 0 : error_set(err, -EIO, "%s: %s", name, first_error(errors));
}
