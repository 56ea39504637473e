/* SPDX-License-Identifier: Apache-2.0 */
/* Identifies a pool to code without the cluster state. pool_word() makes it, and pool_open() takes it. */
#ifndef DROVER_BASE_REPLICA_POOL_WORD_H
#define DROVER_BASE_REPLICA_POOL_WORD_H

/* With a replicated pool's name appended: its word, and its volume group. */
#define POOL_WORD_REPLICATED "drover-named-"

/* "" for the built-in pool; "ceph-UID" and "nfs-UID" for shared ones. */
struct pool_word {
    char text[32];
};

#endif
