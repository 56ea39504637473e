/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Between droverd and `drover-standby pool-copy`, which copies a disk for a move between pools. The program prints
 * POOL_COPY_PROGRESS with the bytes done and the total, and later POOL_COPY_CONVERGED. One byte on POOL_COPY_FD then
 * allows the cutover, and the end of that stream stops the program. Exit status 0: the target has all data, and the
 * source cannot change any more.
 */
#ifndef DROVER_PROTO_DISK_POOL_COPY_H
#define DROVER_PROTO_DISK_POOL_COPY_H

#define POOL_COPY_VERB      "pool-copy"
#define POOL_COPY_FD        3
#define POOL_COPY_PROGRESS  "progress "
#define POOL_COPY_CONVERGED "converged"

/* The arguments after the verb. */
enum pool_copy_argument {
    POOL_COPY_SOURCE,
    POOL_COPY_FORMAT,
    POOL_COPY_TARGET,
    POOL_COPY_POOL,    /* of a managed source, for pool_open() */
    POOL_COPY_UID,     /* of a managed source; "": no pool knows where its data is */
    POOL_COPY_USE,     /* one of the three words below */
    POOL_COPY_SOCKET,  /* of the VMM; "": no guest uses the source */
    POOL_COPY_MOVE_ID, /* as in ControlMove */
    POOL_COPY_ARGUMENTS
};

#define POOL_COPY_USE_DISK      "disk"
#define POOL_COPY_USE_NATIVE    "native-disk" /* its guest sees the device's own sector size */
#define POOL_COPY_USE_VARIABLES "variables"

#endif
