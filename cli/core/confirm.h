/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the user before a command that cannot be undone. */
#ifndef DROVER_CLI_CORE_CONFIRM_H
#define DROVER_CLI_CORE_CONFIRM_H

/* Returns CLI_OK if the user types "yes". `action` completes the hint "add --yes to". */
int confirm_ask(const char *verb, const char *action);

#endif
