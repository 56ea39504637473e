/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/core/confirm.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/core/cli.h"

int confirm_ask(const char *verb, const char *action)
{
    char line[16] = "";
    if (isatty(STDIN_FILENO) != 1) {
        return cli_usage(verb, "cannot ask for confirmation without a terminal; add --yes to %s", action);
    }
    (void)fputs("Continue? Type yes: ", stderr);
    if (fgets(line, sizeof(line), stdin) == NULL) {
        (void)fputc('\n', stderr);
    }
    line[strcspn(line, "\r\n")] = '\0';
    return strcmp(line, "yes") == 0 ? CLI_OK : cli_fail("not confirmed: nothing was done");
}
