/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A disk as files of 4 MiB, PLACE/FOLDER/FILE, each with the time of the backup that first had its content. restic reads
 * a file again only when its time has changed, so it reads what was written since. 256 of them in which nothing was ever
 * written are one empty file, PLACE/FOLDER: a large disk without content is a short list. Pure.
 */
#ifndef DROVER_BACKUP_CHUNKS_H
#define DROVER_BACKUP_CHUNKS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct byte_ranges;

#define CHUNK_BYTES      (UINT64_C(4) << 20)
#define CHUNKS_A_FOLDER  256u
#define CHUNK_PATH_SIZE  32
#define CHUNKS_BYTES_MAX (UINT64_C(1) << 48) /* of a disk */

struct chunks {
    uint32_t place; /* of the disk in its snapshot, from 1 */
    uint64_t size_bytes;
    uint64_t end_bytes; /* its device ends there, and zeros follow; 0: it is whole */
    bool blank;         /* the backup lacks it, and it reads as zeros */
    size_t count;
    int64_t *times; /* of each file, in seconds since 1970; 0: not known; below: it gets a new one */
    int64_t latest; /* that any of them ever had */
    uint8_t *empty; /* of each file: nothing was ever written there, so that it has no bytes; NULL: that is not known */
};

int chunks_init(struct chunks *chunks, uint32_t place, uint64_t size_bytes);
void chunks_done(struct chunks *chunks);

size_t chunks_folders(const struct chunks *chunks);
uint64_t chunks_file_bytes(const struct chunks *chunks, size_t index);
/* The same as it is shown: 0 where nothing was ever written. */
uint64_t chunks_shown_bytes(const struct chunks *chunks, size_t index);
/* Nothing was ever written in all of that folder, which is whole: it is shown as a file without bytes. */
bool chunks_is_hole(const struct chunks *chunks, size_t folder);
/* Of the latest one in that folder. */
int64_t chunks_folder_time(const struct chunks *chunks, size_t folder);
/* "/1/00002/017", or "/1/00002" if that is a file: how many parts it has, from `ret_index` on. 0: no file of this disk has that path. */
size_t chunks_find(const struct chunks *chunks, const char *path, size_t *ret_index);

/* One line of `restic ls --json`: takes the time of a file that is one of these. */
void chunks_take_listed(struct chunks *disks, size_t count, const char *line);
/* Marks the files outside these ranges of the volume as empty. The disk begins at `head_bytes`. -ENOMEM */
int chunks_take_filled(struct chunks *chunks, const struct byte_ranges *allocated, uint64_t head_bytes);
/* The files within these ranges get a new time, whatever is listed. */
void chunks_take_changes(struct chunks *chunks, const struct byte_ranges *changed, uint64_t head_bytes);
/* All files get a new time. */
void chunks_forget(struct chunks *chunks);
/* Those without a time get this one, or a later one that no file had before. How many. */
size_t chunks_renew(struct chunks *disks, size_t count, int64_t now);

#endif
