/* SPDX-License-Identifier: Apache-2.0 */
/* Runs one of the host's tools in the C locale, for output that is parsed. Blocks. */
#ifndef DROVER_BASE_PROCESS_TOOL_H
#define DROVER_BASE_PROCESS_TOOL_H

#include <stddef.h>
#include <stdint.h>

struct error;

struct process_tool {
    const char *const *arguments; /* the name first, which is looked up in the caller's PATH; NULL last */
    uint32_t limit_ms;
    const char *input;        /* a short text, which may be secret; NULL: none */
    const char *variables[2]; /* besides PATH and LC_ALL, up to the first NULL */
};

/*
 * `ret_text` (may be NULL) gets the beginning of the output, also after a failure. Returns -ENOENT if the tool is not
 * installed, -ETIMEDOUT, or -EIO with its first error line if it failed. It inherits blocked and ignored signals.
 */
int process_tool_run(const struct process_tool *tool, char *ret_text, size_t size, struct error *err);

#endif
