/* SPDX-License-Identifier: Apache-2.0 */
/* Brings one disk of a backup back. */
#ifndef DROVER_BACKUP_RESTORE_RESTORE_H
#define DROVER_BACKUP_RESTORE_RESTORE_H

struct disks;
struct error;
struct repository;

/* `disks`: one, which is open. */
int restore_disk(const struct repository *repository, const char *id, const struct disks *disks, struct error *err);

#endif
