/* SPDX-License-Identifier: Apache-2.0 */
/* `drover-vmm check-files`, which the agent runs (base/formats/file_check.h). */
#ifndef DROVER_VMM_STORAGE_CHECK_FILES_H
#define DROVER_VMM_STORAGE_CHECK_FILES_H

/* Prints each path before it tries it, and the cause after the first that fails. Returns the exit status. */
int check_files_main(int count, char **entries);

#endif
