/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A raw disk that comes to a VM while it runs: who has the host's files opens it, and says
 * what can't be looked up inside the VMM's jail (ControlAddDisk); the VMM takes it over.
 */
#ifndef DROVER_VMM_STORAGE_DISK_HANDED_H
#define DROVER_VMM_STORAGE_DISK_HANDED_H

#include "proto/control.pb-c.h"
#include "vmm/storage/disk_identity.h"

struct block_disk;
struct error;
struct unix_files;

/*
 * Opens and locks the disk that `message` has, and fills in the rest; `identity` is the
 * text's memory. One line in `err` names the disk, and then `ret_files` is untouched. It may
 * wait for the disk.
 */
int disk_handed_open(Drover__ControlAddDisk *message, char identity[DISK_IDENTITY_SIZE],
                     struct unix_files *ret_files, struct error *err);
/* Whether a VMM could start with the disk. It may wait for the disk, and leaves nothing open. An unknown identity is "". */
int disk_handed_check(const Drover__DiskSpec *spec, uint64_t *ret_size_bytes, char ret_identity[DISK_IDENTITY_SIZE],
                      struct error *err);
/* disk_handed_open() for a command that may be repeated after the VMM has taken the disk. The VMM locks it. */
int disk_handed_open_unlocked(Drover__ControlAddDisk *message, char identity[DISK_IDENTITY_SIZE],
                              struct unix_files *ret_files, struct error *err);
/* Fills `ret_disk` but for its path, with the first of `files`. DROVER_EBADINPUT. */
int disk_handed_take(const Drover__ControlAddDisk *message, struct unix_files *files,
                     struct block_disk *ret_disk, struct error *err);

#endif
