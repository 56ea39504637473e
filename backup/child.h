/* SPDX-License-Identifier: Apache-2.0 */
/* Another program: what it prints is read while it runs, and what it complains about afterwards. */
#ifndef DROVER_BACKUP_CHILD_H
#define DROVER_BACKUP_CHILD_H

#include <stdio.h>

#include "base/process.h"

struct child {
    struct process_handle process; /* its standard error is captured */
    FILE *output;                  /* what it prints */
};

/* `arguments`: its name first, up to NULL. `folder`: where it runs. It ends with this process. 0, or errno's negative value. */
int child_start(const char *const arguments[], const char *folder, struct child *ret_child);
/* The same with further variables of its environment, up to NULL. */
int child_start_with(const char *const arguments[], const char *const variables[], const char *folder,
                     struct child *ret_child);
/* The same in "/", with `input` as its standard input. */
int child_start_reading(const char *const arguments[], int input, struct child *ret_child);
/* Loads the kernel's FUSE module. */
bool child_load_fuse(void);
/* Waits for it; it is ended if it goes on printing. 0, -ENOENT: there is no such program, or -EIO: it has failed. */
int child_end(struct child *child, char *ret_said, size_t size);

#endif
