/* SPDX-License-Identifier: Apache-2.0 */
/* Prints the options that the commands of `drover` take, one a line. Each runs until it hands its table to getopt_long(), which is this one. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/core/cli.h"
#include "cli/core/commands.h"
#include "cli/monitor/cmd_check.h"

#define LIMIT_S 10u

static const int out_fd = 100; /* behind all that the child opens */

int getopt_long(int argc, char *const *argv, const char *letters, const struct option *options, int *ret_index)
{
    (void)argc;
    (void)argv;
    (void)letters;
    (void)ret_index;
    for (; options->name != NULL; options++) {
        (void)dprintf(out_fd, "%s\n", options->name);
    }
    _exit(EXIT_SUCCESS);
}

static void run(int (*command)(struct cli *cli, int argc, char **argv), const char *verb)
{
    pid_t child = fork();
    if (child == 0) {
        struct cli cli = {0};
        char *argv[] = {(char *)(uintptr_t)verb, NULL};
        int nothing = open("/dev/null", O_RDWR | O_CLOEXEC);
        (void)dup2(STDOUT_FILENO, out_fd);
        for (int fd = 0; fd <= STDERR_FILENO; fd++) {
            (void)dup2(nothing, fd);
        }
        (void)alarm(LIMIT_S);
        (void)command(&cli, 1, argv); /* without options, it asks for a name */
        _exit(EXIT_SUCCESS);
    }
    (void)waitpid(child, NULL, 0);
}

int main(void)
{
    for (size_t i = 0; commands_group_at(i) != NULL; i++) {
        for (const struct cli_command *command = commands_group_at(i)->commands; command->verb != NULL; command++) {
            run(command->run, command->verb);
        }
    }
    run(cli_events, "events");
    run(cmd_check_run, "check");
    run(cli_report, "report");
    return EXIT_SUCCESS;
}
