/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/storage/move_text.h"

#include <stdio.h>
#include <string.h>

#include "cli/core/cli.h"
#include "cli/core/time_text.h"

const char *move_text(const json_t *move, char ret_text[MOVE_TEXT_SIZE])
{
    char total[CLI_SIZE_SIZE], rate[CLI_SIZE_SIZE], left[TIME_TEXT_SIZE], pace[2 * TIME_TEXT_SIZE + 16] = "";
    if (cli_number(move, "remaining_ms") != 0) {
        (void)snprintf(pace, sizeof(pace), ", %.20s/s, %s left", cli_size(cli_number(move, "bytes_per_second"), rate),
                       time_text_duration(cli_number(move, "remaining_ms"), left));
    }
    if (cli_number(move, "bytes_total") == 0 && strcmp(cli_text(move, "phase"), "copying") == 0) {
        (void)snprintf(ret_text, MOVE_TEXT_SIZE, "%.63s -> %.63s, starting", cli_text(move, "from"),
                       cli_text(move, "to"));
        return ret_text;
    }
    (void)snprintf(ret_text, MOVE_TEXT_SIZE, "%.63s -> %.63s, %.16s, %u %% of %.20s%s", cli_text(move, "from"),
                   cli_text(move, "to"), cli_text(move, "phase"), (unsigned)cli_number(move, "progress_percent"),
                   cli_size(cli_number(move, "bytes_total"), total), pace);
    return ret_text;
}

void move_print_problem(FILE *out, const char *indent, const json_t *move)
{
    if (json_is_string(json_object_get(move, "problem"))) {
        (void)fprintf(out, "%sdelayed: %s\n", indent, cli_text(move, "problem"));
    }
}
