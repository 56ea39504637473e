/* SPDX-License-Identifier: Apache-2.0 */
/* Makes the text of a log fit to leave the host, in place. Pure. */
#ifndef DROVER_NODE_AGENT_LOGS_LOG_TEXT_H
#define DROVER_NODE_AGENT_LOGS_LOG_TEXT_H

#include <stdbool.h>

/* Removes the lines for which keeps() returns false. */
void log_text_filter(char *text, bool (*keeps)(void *owner, const char *line), void *owner);
/* Removes lines that have a URL with a login, and replaces control characters and invalid UTF-8 with '?'. */
void log_text_clean(char *text);
/* Removes the fields " vm=NAME". A VMM keeps the name that its VM had at the start, which another VM may have now. */
void log_text_drop_vm_names(char *text);

#endif
