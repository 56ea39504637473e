/* SPDX-License-Identifier: Apache-2.0 */
/* Runs LVM, DRBD and other storage tools, with the environment that they need. Blocking. */
#ifndef DROVER_STORAGE_TOOL_RUN_H
#define DROVER_STORAGE_TOOL_RUN_H

#include <stddef.h>
#include <stdint.h>

#include "base/err.h"

/* As process_tool_run(). The error for a missing tool names the packages to install. */
int tool_run(const char *const arguments[], uint32_t limit_ms, char *ret_text, size_t size, struct error *err);
/* The same with this text, or NULL, as its standard input. */
int tool_run_fed(const char *const arguments[], const char *input, uint32_t limit_ms, char *ret_text, size_t size,
                 struct error *err);

#endif
