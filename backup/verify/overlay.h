/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Presents the disks of a backup as writable files (FUSE). Writes go to a temporary overlay. Read from the parts of
 * chunks.h, which restic shows as files.
 */
#ifndef DROVER_BACKUP_VERIFY_OVERLAY_H
#define DROVER_BACKUP_VERIFY_OVERLAY_H

#include <stddef.h>

struct chunks;
struct error;
struct overlay;

/*
 * Borrows the disks. Mounted at `folder` when it returns, with a file for each, named after its place. `parts`: where the backup's
 * files are; `scratch`: a folder with room for what is written.
 */
int overlay_open(const char *folder, const struct chunks *disks, size_t count, const char *parts, const char *scratch,
                 struct overlay **ret_layer, struct error *err);
/* A part could not be read: 0, or -errno of the first failure. */
int overlay_failure(const struct overlay *layer);
/* Reads of lost sectors fail. If one did, adds it to the failure in `result` and `err`. `layer` may be NULL. */
int overlay_explain(const struct overlay *layer, int result, struct error *err);
void overlay_close(struct overlay *layer);

#endif
