/* SPDX-License-Identifier: Apache-2.0 */
#include "backup/child.h"

#include <errno.h>
#include <signal.h>
#include <unistd.h>

#define EXIT_NO_PROGRAM 127 /* of `env` */
#define VARIABLES_MAX   8u

int child_start(const char *const arguments[], const char *folder, struct child *ret_child)
{
    static const char *const none[] = {NULL};
    return child_start_with(arguments, none, folder, ret_child);
}

static int start(const char *const arguments[], const char *const variables[], const char *folder, int input,
                 struct child *ret_child)
{
    const char *environment[VARIABLES_MAX + 6] = {
        "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL=C", "TZ=UTC", "RESTIC_PROGRESS_FPS=1",
        "GODEBUG=asyncpreemptoff=1" /* else restic fails on SMB shares: calls are interrupted */};
    for (size_t i = 0; variables[i] != NULL && i < VARIABLES_MAX; i++) {
        environment[5 + i] = variables[i];
    }
    /* curl and mount.cifs inherit their credentials as a descriptor. On SIGINT, restic removes its lock. */
    const struct process_command command = {.arguments = arguments,
                                            .environment = environment,
                                            .directory = folder,
                                            .fds = {input, PROCESS_PIPE, PROCESS_CAPTURE},
                                            .flags = PROCESS_KEEP_FDS | PROCESS_KEEP_SIGNALS,
                                            .death_signal = SIGINT};
    struct process_handle process = {0};
    int rv = process_spawn(&command, &process);
    FILE *output = rv == 0 ? fdopen(process.fds[STDOUT_FILENO], "r") : NULL;
    if (output == NULL) {
        process_close(&process);
        return rv != 0 ? rv : -ENOMEM;
    }
    process.fds[STDOUT_FILENO] = -1;
    *ret_child = (struct child){.process = process, .output = output};
    return 0;
}

int child_start_with(const char *const arguments[], const char *const variables[], const char *folder,
                     struct child *ret_child)
{
    return start(arguments, variables, folder, PROCESS_NONE, ret_child);
}

int child_start_reading(const char *const arguments[], int input, struct child *ret_child)
{
    static const char *const none[] = {NULL};
    return start(arguments, none, "/", input, ret_child);
}

bool child_load_fuse(void)
{
    const struct process_command command = {.arguments = (const char *const[]){"modprobe", "-q", "fuse", NULL}};
    return process_run(&command, 0, NULL, NULL) == 0;
}

int child_end(struct child *child, char *ret_said, size_t size)
{
    (void)fclose(child->output); /* it was only read from */
    int result = process_wait(&child->process, 0);
    ssize_t length = pread(child->process.fds[STDERR_FILENO], ret_said, size - 1, 0);
    ret_said[length > 0 ? length : 0] = '\0';
    process_close(&child->process);
    return result == 0 ? 0 : result == -ENOENT || result == EXIT_NO_PROGRAM ? -ENOENT : -EIO;
}
