/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The marker that takes the place of a sector whose data is lost. It is stored as data, so replicas, snapshots, clones and
 * backups carry it along, and a write removes it atomically. Every reader that serves a guest or a user fails on it.
 *
 *     0                          24                      32
 *     +--------------------------+-----------------------+
 *     | magic                    | offset, big endian    |   16 times
 *     +--------------------------+-----------------------+
 *
 * The offset is the sector's own on its disk, so a guest's file that contains a marker stays readable.
 */
#ifndef DROVER_BASE_REPLICA_LOST_SECTOR_H
#define DROVER_BASE_REPLICA_LOST_SECTOR_H

#include <stdbool.h>
#include <stdint.h>

#define LOST_SECTOR_BYTES 512u

void lost_sector_mark(uint8_t ret_sector[LOST_SECTOR_BYTES], uint64_t offset);
bool lost_sector_is_marked(const uint8_t sector[LOST_SECTOR_BYTES], uint64_t offset);

#endif
