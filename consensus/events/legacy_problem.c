/* SPDX-License-Identifier: Apache-2.0 */
/* FROZEN: NEVER REWORD. Each comment names the files that write the words. */
#include "consensus/events/legacy_problem.h"

#include <string.h>

#define DISKS_DISABLED "says no-disks"             /* node-agent/agent/storage/agent_disks.c */
#define DEVICE_MISSING "is missing: bring it back" /* node-agent/agent/storage/agent_disks.c storage/lvm/disk_pool.c */
#define INTERRUPTED    "it goes on where it was"   /* standby/disk_receiver.c */
#define PREDICTED      "predicted only: "          /* migration/goals.c */
#define REFUSED        "refused"                   /* the C library's text of ECONNREFUSED */
#define WITHHELD       "which the receiving site's release would return" /* consensus/state/standby/standby_status.c */
#define DOWNTIME       "(--max-downtime"                                 /* migration/plan/plan.c */
#define DEADLINE       "(--deadline"                                     /* migration/plan/plan.c migration/source.c */
#define FALLBACK       "over TCP" /* migration/source_links.c vmm/migration/migrate_rdma.c */

bool legacy_problem_is(const char *problem, Drover__ProblemCode code)
{
    switch (code) {
    case PROBLEM(DISKS_DISABLED):
        return strstr(problem, DISKS_DISABLED) != NULL;
    case PROBLEM(DEVICE_MISSING):
        return strstr(problem, DEVICE_MISSING) != NULL;
    case PROBLEM(CONNECTION_REFUSED):
        return strstr(problem, REFUSED) != NULL;
    case PROBLEM(INTERRUPTED):
        return strstr(problem, INTERRUPTED) != NULL;
    case PROBLEM(WITHHELD):
        return strstr(problem, WITHHELD) != NULL;
    case PROBLEM(LIMITS_MISSED):
        return strstr(problem, DOWNTIME) != NULL || strstr(problem, DEADLINE) != NULL;
    case PROBLEM(RDMA_FALLBACK):
        return strncmp(problem, FALLBACK, strlen(FALLBACK)) == 0;
    default:
        return false;
    }
}

const char *legacy_problem_prediction(const char *reason)
{
    const char *found = strstr(reason, PREDICTED);
    return found != NULL ? found + strlen(PREDICTED) : NULL;
}
