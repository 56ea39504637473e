/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The little of qcow2 that Drover handles without the storage daemon: empty images, and which clusters an image has. Only
 * version 3 with 64 KiB clusters and no incompatible feature is accepted. Images are untrusted: DROVER_EMALFORMED.
 */
#ifndef DROVER_BASE_FORMATS_QCOW2_H
#define DROVER_BASE_FORMATS_QCOW2_H

#include <stdbool.h>
#include <stdint.h>

#define QCOW2_CLUSTER_BYTES (UINT64_C(64) << 10)
#define QCOW2_SIZE_MAX      (UINT64_C(64) << 40)
/* One second-level table describes this many clusters. */
#define QCOW2_TABLE_ENTRIES 8192u

enum qcow2_cluster { QCOW2_CLUSTER_ABSENT, QCOW2_CLUSTER_ZERO, QCOW2_CLUSTER_DATA };

/* Zeroed, it needs no qcow2_done(). */
struct qcow2 {
    uint64_t size_bytes;
    /* Private: */
    int fd;
    uint64_t table_count;
    uint64_t *tables;
};

/* Makes an empty file a durable, empty image. `backing` names the qcow2 image below it, or is "". */
int qcow2_create(int fd, uint64_t size_bytes, const char *backing);
/* Replaces the name of the backing file, durably. Nothing else may have the image open for writing. */
int qcow2_set_backing(int fd, const char *backing);
/* Borrows `fd`, which may have O_DIRECT. */
int qcow2_init(struct qcow2 *image, int fd);
void qcow2_done(struct qcow2 *image);
/* False: all clusters of that table are absent. */
bool qcow2_has_table(const struct qcow2 *image, uint64_t index);
/* Overwrites the entries of the clusters that are not absent with an enum qcow2_cluster. */
int qcow2_read_table(const struct qcow2 *image, uint64_t index, uint8_t clusters[QCOW2_TABLE_ENTRIES]);

#endif
