/* SPDX-License-Identifier: Apache-2.0 */
/* Ends the VMM when the guest needs a page that is lost, so that the cluster restarts the VM. */
#ifndef DROVER_VMM_MEMORY_MEMORY_FAILURE_H
#define DROVER_VMM_MEMORY_MEMORY_FAILURE_H

#include <stdbool.h>
#include <stddef.h>

/* Call it before the first thread starts. `lock_fd` takes the end record (proto/vmm_end.h); -1: none. */
void memory_failure_watch(int lock_fd);
/* Whether a migration or a snapshot has failed for a poisoned page, or a page is lost. Any thread. */
bool memory_failure_seen(void);
/* Makes every access fail to guest memory whose content another host has lost. Any thread. */
int memory_failure_lose(void *host, size_t size);
/* Whether that has happened. The memory's file then has zeros there, which nothing may copy or share. Any thread. */
bool memory_failure_has_lost(void);

#endif
