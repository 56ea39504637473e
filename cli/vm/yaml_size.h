/* SPDX-License-Identifier: Apache-2.0 */
/* libfyaml resolves an alias by copying, without a limit, so a few nested aliases can fill all memory. */
#ifndef DROVER_CLI_VM_YAML_SIZE_H
#define DROVER_CLI_VM_YAML_SIZE_H

struct error;
struct fy_parser;

/*
 * Reads all of the parser's input. Returns DROVER_EBADINPUT if it is too large with its aliases resolved. A syntax
 * error is left to the caller.
 */
int yaml_size_check(struct fy_parser *parser, const char *path, struct error *err);

#endif
