/* SPDX-License-Identifier: Apache-2.0 */
/* Runs a tool of the host's and waits for it: only in a process that may wait. */
#ifndef DROVER_STORAGE_TOOL_RUN_H
#define DROVER_STORAGE_TOOL_RUN_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"

/* 0: it ended with 0; `ret_text` (may be NULL) has its standard output, cut to `size`.
 * Else its last words are the error's, and the code is -ENOENT for a tool that is not
 * there, -ETIMEDOUT for one that was ended with all that it had started, or -EIO. */
int tool_run(const char *const arguments[], uint32_t limit_ms, char *ret_text,
             size_t size, struct error *err);
/* With this short text on its standard input, which no other process sees; NULL: none. */
int tool_run_fed(const char *const arguments[], const char *input, uint32_t limit_ms, char *ret_text, size_t size,
                 struct error *err);

#endif
