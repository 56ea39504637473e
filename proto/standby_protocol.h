/* SPDX-License-Identifier: Apache-2.0 */
/* File names and limits that droverd, drover-standby and the CLI share. */
#ifndef DROVER_PROTO_STANDBY_PROTOCOL_H
#define DROVER_PROTO_STANDBY_PROTOCOL_H

#define STANDBY_PROGRAM    "drover-standby"
#define STANDBY_VIEW_FILE  "standby.view" /* in droverd's folder under /run: a StandbyView */
#define STANDBY_NEWS_BYTES (4u << 20)
#define STANDBY_TEST_DISK  "/dev/mapper/drover-test-%u" /* with the disk's place */

/* Replica moves (standby/replica_move/seed.h). Each line of the target is a keyword and two numbers. */
#define SEED_SAYS_PROGRESS  "progress" /* bytes done, and in all */
#define SEED_SAYS_SNAPSHOT  "snapshot" /* the ids of the disk and of its snapshot */
#define SEED_SAYS_ROUND     "round"    /* its bytes and ms, as in the next two */
#define SEED_SAYS_CAUGHT_UP "caught-up"
#define SEED_SAYS_SLOW      "slow"
#define SEED_SAYS_FINISHED  "finished"  /* the index of the cut, and 0 */
#define SEED_SAYS_REPAIRING "repairing" /* the id of a disk whose source repairs bad sectors, and 0 */
#define SEED_SAYS_BAD       "bad"       /* from the source: the id of a disk, and an offset that it cannot read */
#define SEED_STATUS_FATAL   3           /* an exit status: trying again would not help */
#define SEED_VERSIONS_FILE                                                                                             \
    "versions" /* "versions-UID" in the directory of the disks: the pool may have versions of that disk */

#endif
