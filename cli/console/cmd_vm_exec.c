/* SPDX-License-Identifier: Apache-2.0 */
/* drover vm exec. The host that the CLI is connected to audits the command, and relays it to the container's host. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/id.h"
#include "base/limits.h"
#include "cli/console/exec.h"
#include "cli/core/client.h"
#include "cli/core/options.h"
#include "cli/vm/cmd_vm.h"
#include "proto/container_exec.h"

#define VERB "vm exec"

enum { OPTION_TTY = 1, OPTION_NO_TTY };

const char cli_vm_exec_help[] =
    "usage: drover vm exec CONTAINER [--tty | --no-tty] [-- COMMAND [ARGUMENT]...]\n"
    "\n"
    "Runs COMMAND as root in a running container, or /bin/sh without one. Works from any host, and\n"
    "requires the admin role. The exit status is that of the command, or 1 if it could not be run. The\n"
    "command is killed if the connection ends. For a VM, use `drover vm console` or SSH.\n"
    "\n"
    "  --tty     Give the command a terminal. This is the default if stdin and stdout are terminals.\n"
    "  --no-tty  Use pipes, which keep stdout and stderr apart and pass binary data unchanged.\n"
    "\n"
    "example: drover vm exec dns -- tar -C /etc -c bind > bind.tar\n";

/* The VM's name is then at argv[optind]. */
static int parse(int argc, char **argv, struct container_exec_start *start)
{
    static const struct option known[] = {
        {"tty", no_argument, NULL, OPTION_TTY}, {"no-tty", no_argument, NULL, OPTION_NO_TTY}, {NULL, 0, NULL, 0}};
    int own = 1;
    while (own < argc && strcmp(argv[own], "--") != 0) {
        own++;
    }
    int option;
    while ((option = options_next(own, argv, ":", known, NULL)) != -1) {
        if (option != OPTION_TTY && option != OPTION_NO_TTY) {
            return cli_usage(VERB, "the options are --tty and --no-tty; write -- before the command");
        }
        start->terminal = option == OPTION_TTY;
    }
    if (optind + 1 != own || !id_name_typed(argv[optind])) {
        return cli_usage(VERB, "specify one container (see `drover vm list`), and write -- before the command");
    }
    if (argc - own - 1 > (int)CONTAINER_EXEC_WORDS_MAX) {
        return cli_usage(VERB, "a command can have at most %u words; pass a script on stdin", CONTAINER_EXEC_WORDS_MAX);
    }
    for (int i = own + 1; i < argc; i++) {
        start->words[start->word_count++] = argv[i];
    }
    if (start->word_count == 0) {
        start->words[start->word_count++] = "/bin/sh";
    }
    return CLI_OK;
}

/* libwebsockets does not show why an upgrade is refused, but a plain request gets the same reason. */
static int check_allowed(struct cli *cli, const char *name)
{
    char path[sizeof("/vms//exec") + LIMIT_NAME_SIZE];
    struct error err = {0};
    json_t *answer = NULL;
    (void)snprintf(path, sizeof(path), "/vms/%s/exec", name);
    int rv = client_call(cli->client, "GET", path, NULL, &answer, NULL, &err);
    json_decref(answer);
    return rv == 0 || client_refused(cli->client, "websocket_required") ? CLI_OK : cli_fail("%s", err.text);
}

int cli_vm_exec(struct cli *cli, int argc, char **argv)
{
    const char *term = getenv("TERM");
    struct container_exec_start start = {.terminal = isatty(STDIN_FILENO) == 1 && isatty(STDOUT_FILENO) == 1,
                                         .term = term != NULL ? term : "dumb"};
    int status = parse(argc, argv, &start);
    status = status != CLI_OK ? status : check_allowed(cli, argv[optind]);
    if (status != CLI_OK) {
        return status;
    }
    struct error err = {0};
    status = exec_run(cli->config, argv[optind], &start, &err);
    return status >= 0 ? status : cli_fail("%s", err.text);
}
