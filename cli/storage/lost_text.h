/* SPDX-License-Identifier: Apache-2.0 */
/* Prints the lost blocks of disks and backups. */
#ifndef DROVER_CLI_STORAGE_LOST_TEXT_H
#define DROVER_CLI_STORAGE_LOST_TEXT_H

#include <jansson.h>

/* Lines of `drover disk show`. */
void lost_text_print_disk(const json_t *disk);
/* Warns on standard error if the backup, which may be NULL, has lost blocks. */
void lost_text_warn_backup(const json_t *backup);

#endif
