/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a command's options, so that no value of a repeated option is dropped silently. */
#ifndef DROVER_CLI_CORE_OPTIONS_H
#define DROVER_CLI_CORE_OPTIONS_H

#include <getopt.h>

/* In `optopt`, with the result '?': the option that `optarg` names was repeated. cli_bad_option() says so. */
#define OPTIONS_REPEATED 0x10000

/*
 * As getopt_long(); `optind` must be 0 at first. An option that selects an object or an input file is refused if it has
 * two different values. Of any other the last value counts, with a warning, as scripts override their defaults so.
 */
int options_next(int argc, char **argv, const char *letters, const struct option *known, int *ret_index);
/* The same for a command that collects all values of the options in `lists`, such as "on,with". */
int options_next_of(int argc, char **argv, const char *letters, const struct option *known, int *ret_index,
                    const char *lists);

#endif
