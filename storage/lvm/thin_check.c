/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/lvm/thin_check.h"

#include <stddef.h>

#include "base/err.h"
#include "storage/tool_run.h"

/* A filter, because there is a line for each chunk. thin_check gets to the counts only if it has found no fault in the mappings. */
static const char verdict[] =
    "/data space map/ { ended = 1 }\n"
    "/bitmap|checksum|io error/ { damaged = 1 }\n"
    "{ for (n = split($0, finding, \"Bad reference count for \"); n > 1; n--) {\n"
    "    split(finding[n], number, /[^0-9]+/)\n" /* "", the chunk, its references, and its stored count */
    "    if (finding[n] ~ /^data block/ && number[4] + 0 > number[3] + 0) surplus = 1; else damaged = 1\n"
    "} }\n"
    "END { exit !(ended && surplus && !damaged) }\n";

bool thin_check_finds_only_surplus(const char *program, const char *device, uint32_t limit_ms)
{
    const char *const arguments[] = {"sh", "-c", "\"$0\" \"$1\" 2>&1 | awk \"$2\"", program, device, verdict, NULL};
    struct error unused;
    return tool_run(arguments, limit_ms, NULL, 0, &unused) == 0;
}
