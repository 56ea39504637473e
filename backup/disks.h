/* SPDX-License-Identifier: Apache-2.0 */
/* The disks that the command line names, and how they are divided into files. */
#ifndef DROVER_BACKUP_DISKS_H
#define DROVER_BACKUP_DISKS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "backup/chunks.h"
#include "base/limits.h"

struct error;
struct image_source;

#define DISKS_MAX       (LIMIT_VM_DISKS + 1)
#define DISKS_NAME_SIZE 64u

struct disk {
    uint32_t place;
    char device[LIMIT_PATH_SIZE];
    uint64_t size_bytes;
    struct snapshot_pair {
        uint32_t now, then;  /* the volume IDs of this snapshot and of the previous one; 0: none */
        uint64_t head_bytes; /* of the volumes, before the disk begins */
    } pair;
    char pool[DISKS_NAME_SIZE], base[DISKS_NAME_SIZE]; /* of `volumes`; `base` is the previous snapshot, or "" */
    char format[8];                                    /* of an image; "": raw */
    struct image_source *image;                        /* once it is open, in place of a descriptor */
};

struct disks {
    struct disk list[DISKS_MAX];
    struct chunks chunks[DISKS_MAX];
    int fds[DISKS_MAX];
    size_t count;
    bool own;     /* they are a VM's own disks, no snapshot: each try has another content */
    bool vars;    /* the last one of them is its firmware's variables */
    bool volumes; /* each `device` names a volume, which save/pool_source.h opens */
};

/* One word, as `drover-backup --help` says. DROVER_EBADINPUT, -ENOMEM */
int disks_read(struct disks *disks, const char *word);
/* `vmm_socket`: of the VM that has the images open; NULL: none does. */
int disks_open(struct disks *disks, int flags, const char *vmm_socket, struct error *err);
/* All of `size`, with zeros after the end of a path disk. Any thread. 0 or -errno. */
int disks_read_data(const struct disks *disks, size_t index, char *data, size_t size, uint64_t at);
void disks_done(struct disks *disks);

#endif
