/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/storage/lost_text.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "cli/core/cli.h"

static void print_kept(const json_t *disk)
{
    const json_t *copies = json_object_get(disk, "copies");
    for (size_t i = 0; i < json_array_size(copies); i++) {
        const json_t *copy = json_array_get(copies, i);
        if (json_is_true(json_object_get(copy, "kept"))) {
            (void)printf("kept      the replica on %s may hold the only good version of a block. It is released when "
                         "the disk is healthy, or by `drover disk release-replica %s %s`\n",
                         cli_text(copy, "host"), cli_text(disk, "name"), cli_text(copy, "host"));
        }
    }
}

void lost_text_print_disk(const json_t *disk)
{
    const json_t *ranges = json_object_get(disk, "lost_blocks");
    size_t shown = json_array_size(ranges);
    print_kept(disk);
    for (size_t i = 0; i < shown; i++) {
        const json_t *range = json_array_get(ranges, i);
        const char *snapshot = json_string_value(json_object_get(range, "snapshot"));
        (void)printf("lost      %" PRIu64 " bytes at offset %" PRIu64 "%s%s\n", cli_number(range, "bytes"),
                     cli_number(range, "offset"), snapshot != NULL ? " of snapshot " : "",
                     snapshot != NULL ? snapshot : "");
        if (strcmp(cli_text(range, "advice"), cli_text(json_array_get(ranges, i + 1), "advice")) != 0) {
            (void)printf("          %s\n", cli_text(range, "advice"));
        }
    }
    if (cli_number(disk, "lost_range_count") > shown) {
        (void)printf("lost      and %" PRIu64 " more\n", cli_number(disk, "lost_range_count") - shown);
    }
}

void lost_text_warn_backup(const json_t *backup)
{
    if (cli_number(backup, "lost_bytes") != 0) {
        (void)fprintf(stderr,
                      "drover: this backup of %s has lost blocks (%" PRIu64
                      " bytes), which stay unreadable after a restore; an older backup may have their data\n",
                      cli_text(backup, "vm"), cli_number(backup, "lost_bytes"));
    }
}
