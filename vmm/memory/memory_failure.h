/* SPDX-License-Identifier: Apache-2.0 */
/* Ends the VMM when a page of its memory is lost, so that the cluster restarts the VM. */
#ifndef DROVER_VMM_MEMORY_MEMORY_FAILURE_H
#define DROVER_VMM_MEMORY_MEMORY_FAILURE_H

/* Call it before the first thread starts. */
void memory_failure_watch(void);

#endif
