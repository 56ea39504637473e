/* SPDX-License-Identifier: Apache-2.0 */
/* The value of --disk, judged. Pure. */
#ifndef DROVER_VMM_OPTIONS_OPTIONS_DISK_H
#define DROVER_VMM_OPTIONS_OPTIONS_DISK_H

#include <limits.h>
#include <stdbool.h>

#include "base/limits.h"
#include "proto/cluster.pb-c.h"
#include "vmm/storage/storage.h"

struct error;

struct options_disk {
    Drover__DiskSpec spec; /* its texts lie in `words` */
    enum storage_format format;
    bool is_sata;     /* on the AHCI controller */
    bool auto_format; /* it is to be found out: options_disk_settle() */
    char real_path[PATH_MAX]; /* of a file: without links; the same finds out */
    char words[LIMIT_PATH_SIZE + 1024];
};

/* DROVER_EBADINPUT with one line; what is in `disk` then means nothing. It may not be
 * copied. */
int options_disk_parse(const char *text, struct options_disk *disk, struct error *err);
/* Sets spec.queues, which is 0 after parsing if the option named no number. */
void options_disk_queues_default(struct options_disk *disk, unsigned machine, unsigned cpus);
/* Looks at the disk for what was not said. */
int options_disk_settle(struct options_disk *disk, struct error *err);
/* Whether a storage daemon serves it. */
bool options_disk_needs_daemon(const struct options_disk *disk);

#endif
