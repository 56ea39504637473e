/* SPDX-License-Identifier: Apache-2.0 */
/* What `drover-backup` reports to droverd: exit statuses, and result lines in which a key is followed by its values. */
#ifndef DROVER_PROTO_BACKUP_PROTOCOL_H
#define DROVER_PROTO_BACKUP_PROTOCOL_H

/* Beside the file with the key: FILE.login, FILE.host. For the place that --or names there is FILE BACKUP_SECOND_LOGIN in place of FILE. */
#define BACKUP_SECOND_LOGIN ".or"
#define BACKUP_HOST_ALIAS   "drover" /* how FILE.host calls the server: its address may change */

#define BACKUP_BLANK_DISK "blank" /* in place of a device: an empty disk stands in for one that the backup excludes */

/* Exit statuses of the failures on which droverd acts. Any other failure is 1, and wrong usage is 2. */
enum backup_exit {
    BACKUP_EXIT_BUSY = 10,    /* another host has locked the repository */
    BACKUP_EXIT_SHARED = 11,  /* keep: the state was saved, but another cluster uses the same target */
    BACKUP_EXIT_PRUNED = 12,  /* save: the target is full, even after the backups of --forget were removed */
    BACKUP_EXIT_VM_GONE = 13, /* save: the VM no longer writes on this host; the backup can start again */
    BACKUP_EXIT_MISSING = 14, /* exists: there is no such directory */
    BACKUP_EXIT_CLEANED = 15, /* save: it was cancelled, and its partial data is removed */
};

/* save */
#define BACKUP_PROTOCOL_SIZE   "\nsize="   /* of each of a VM's own disks: its place, and ",BYTES" */
#define BACKUP_PROTOCOL_READ   "\nread="   /* bytes of the disks, then */
#define BACKUP_PROTOCOL_ADDED  " added="   /* bytes in the repository */
#define BACKUP_PROTOCOL_FORGOT "\nforgot=" /* 1: the older backups that were to go are gone; 0, and why not */
#define BACKUP_PROTOCOL_DATA   "\ndata="   /* restore, too: bytes of the disks that were ever written to, roughly */

#define BACKUP_PROTOCOL_UNREADABLE "cannot read the snapshot" /* begins that error */

/* check */
#define BACKUP_PROTOCOL_PART "\npart=" /* bytes that were read, then " MS": how long that took */

/* try */
#define BACKUP_PROTOCOL_SPOKE   "\nspoke="   /* ms until the VM's network card did */
#define BACKUP_PROTOCOL_CHECKED "\nchecked=" /* 1: a part of the repository was read, and is whole */

/* copy: begins a line for each backup that is there now, or there no longer, and its ID follows */
#define BACKUP_PROTOCOL_THERE   "there="
#define BACKUP_PROTOCOL_REMOVED "removed="
/* greet: the server's own key follows, as its file has it */
#define BACKUP_PROTOCOL_HOST_KEY "host-key="
/* dare: "1": the place did not let a host delete what it had written there; "0": it did */
#define BACKUP_PROTOCOL_HELD "held="

#endif
