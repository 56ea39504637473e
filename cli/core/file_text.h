/* SPDX-License-Identifier: Apache-2.0 */
/* Text files that somebody names in an option. */
#ifndef DROVER_CLI_CORE_FILE_TEXT_H
#define DROVER_CLI_CORE_FILE_TEXT_H

struct buffer;
struct error;

/* Appends all of `path` ("-": stdin) as UTF-8, whatever editor has saved it; the buffer's limit is
 * that of the file. `option` names it for people. DROVER_EBADINPUT, DROVER_ELIMIT or -errno with one line. */
int file_text_read_any(const char *path, const char *option, struct buffer *text, struct error *err);
/* The same, but a blank file is taken for a mistake, unless it is /dev/null. */
int file_text_read(const char *path, const char *option, struct buffer *text, struct error *err);

#endif
