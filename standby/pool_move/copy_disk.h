/* SPDX-License-Identifier: Apache-2.0 */
/* `drover-standby pool-copy` (proto/disk/pool_copy.h). */
#ifndef DROVER_STANDBY_POOL_MOVE_COPY_DISK_H
#define DROVER_STANDBY_POOL_MOVE_COPY_DISK_H

/* Returns the exit status. */
int copy_disk_main(char **arguments);

#endif
