/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which volumes of a thin pool have something in a part of it: read from what thin_dump says of the whole pool, line by line. Pure.
 */
#ifndef DROVER_STORAGE_LVM_THIN_LOSS_H
#define DROVER_STORAGE_LVM_THIN_LOSS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct thin_loss {
    uint64_t first, end; /* sectors of the pool's data, set by the caller */
    uint32_t *ids;       /* of the volumes, as they come; thin_loss_done() frees them */
    size_t count;
    /* private */
    uint8_t *runs; /* which runs that several volumes share have something there, a bit for each name */
    size_t runs_size;
    uint64_t block_sectors;
    uint32_t device, run;
    bool in_device, in_run;
    bool whole; /* the last line has come */
};

/* -ENOMEM, DROVER_EMALFORMED */
int thin_loss_line(struct thin_loss *loss, const char *line);
/* All of it has come. */
bool thin_loss_whole(const struct thin_loss *loss);
bool thin_loss_has(const struct thin_loss *loss, uint32_t id);
void thin_loss_done(struct thin_loss *loss);

#endif
