/* SPDX-License-Identifier: Apache-2.0 */
/* The progress of a replica move, as commands print it. */
#ifndef DROVER_CLI_STORAGE_MOVE_TEXT_H
#define DROVER_CLI_STORAGE_MOVE_TEXT_H

#include <jansson.h>
#include <stdio.h>

#define MOVE_TEXT_SIZE 288

/* "n2 -> n3, copying, 37 % of 120 GiB, 110 MiB/s, 11 min 40 s left", of the API's `replica_move`. Returns `ret_text`. */
const char *move_text(const json_t *move, char ret_text[MOVE_TEXT_SIZE]);
/* Prints why the move makes no progress, if it is known, on a line of its own after `indent`. */
void move_print_problem(FILE *out, const char *indent, const json_t *move);

#endif
