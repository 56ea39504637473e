/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Verifies that a migration's target has the same disks as its source, and not others with the same names. The source
 * says what each file and device below the VM's disks is; the target compares. Where words can't tell, the source locks
 * a byte that only who has the same file sees locked, and both compare samples of the content.
 *
 * Files are added before the jail; the rest needs only what was opened then. One thread
 * at a time.
 */
#ifndef DROVER_VMM_STORAGE_DISK_CHALLENGE_H
#define DROVER_VMM_STORAGE_DISK_CHALLENGE_H

#include <stdbool.h>
#include <stddef.h>

#include "proto/cluster.pb-c.h"
#include "proto/device_state.pb-c.h"

struct disk_challenge;
struct error;
struct storage_disk;

/* NULL: no memory. */
struct disk_challenge *disk_challenge_create(void);
void disk_challenge_free(struct disk_challenge *proof);
/* A disk with all that its image names; on both sides in the same order. What can't be
 * opened is left to the disk's device to tell. 0 or -ENOMEM. */
int disk_challenge_add(struct disk_challenge *proof, const struct storage_disk *disk);
/* The same for one that the guest has not got yet where it comes from: there is nothing to compare with. */
int disk_challenge_add_new(struct disk_challenge *proof, const struct storage_disk *disk);
/* And for one that it loses when it arrives: where it goes next, nobody looks for it. */
int disk_challenge_add_leaving(struct disk_challenge *proof, const struct storage_disk *disk);
/* One that the guest has got while it runs, as it was seen outside of the jail. */
struct disk_challenge_file {
    const char *path, *identity;
    bool writable;
    bool markable;      /* other hosts may have this very file */
    unsigned followers; /* of the VM's disks: how many come behind it */
    Drover__LateCause late_cause;
};
/* Takes `fd`, open to read. 0 or -ENOMEM. */
int disk_challenge_insert(struct disk_challenge *proof, const struct disk_challenge_file *disk, int fd);
/* The VM has lost a disk, with all that its image names. */
void disk_challenge_remove(struct disk_challenge *proof, const char *path);
/* Whether the guest still has, or already has, a leaving or new disk where it comes from: that says more than the
 * target was started with. */
void disk_challenge_source_has(struct disk_challenge *proof, const char *path, bool has);
/* Those are closed: the guest has arrived. */
void disk_challenge_forget_leaving(struct disk_challenge *proof);
/* UEFI's variables: they move along with the guest, so the target may have a file of its own. */
int disk_challenge_add_carried(struct disk_challenge *proof, const char *path);
/* What is in CD-ROM drive number `drive`; "": nothing, and the target's may be empty, too. */
int disk_challenge_add_disc(struct disk_challenge *proof, unsigned drive, const char *path);
/* It has another disc. Takes `fd`; -1: there is none. 0 or -ENOMEM. Nothing else is done with it then. */
int disk_challenge_change_disc(struct disk_challenge *proof, unsigned drive, const char *path, int fd);
/* Those whose identity is known, as the cluster hears of them: it keeps one disk from two
 * VMs. Any thread, once all are added. */
Drover__FoundDisk **disk_challenge_found(struct disk_challenge *proof, size_t *ret_count);
/* The first file that this host may still write to after a freeze. The path is borrowed. Main thread. */
void disk_challenge_late_writes(const struct disk_challenge *proof, Drover__LateWrites *ret_late);
/* The source's word: fills `machine`, which borrows it until the next call. */
void disk_challenge_say(struct disk_challenge *proof, Drover__MachineConfig *machine);
/* The source's locked bytes are free again. */
void disk_challenge_unlock(struct disk_challenge *proof);
/* On the target; `theirs` is a peer's word. 0, also for a source that says nothing of its
 * disks; else one line that names the disk and says what to do. */
int disk_challenge_judge(const struct disk_challenge *proof, const Drover__MachineConfig *theirs,
                     struct error *err);

#endif
