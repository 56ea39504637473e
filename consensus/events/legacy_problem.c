/* SPDX-License-Identifier: Apache-2.0 */
/* FROZEN: NEVER REWORD. Each comment names the files that write the words. */
#include "consensus/events/legacy_problem.h"

#include <string.h>

#define DISKS_DISABLED "says no-disks"             /* node-agent/agent/storage/agent_disks.c */
#define DEVICE_MISSING "is missing: bring it back" /* node-agent/agent/storage/agent_disks.c storage/lvm/disk_pool.c */
#define INTERRUPTED    "it goes on where it was"   /* standby/disk_receiver.c */
#define PREDICTED      "predicted only: "          /* migration/goals.c */
#define REFUSED        "refused"                   /* the C library's text of ECONNREFUSED */

const char *legacy_problem_storage(const char *problem)
{
    return strstr(problem, DISKS_DISABLED) != NULL   ? "disks_disabled"
           : strstr(problem, DEVICE_MISSING) != NULL ? "device_missing"
                                                     : "other";
}

const char *legacy_problem_site(const char *problem)
{
    return strstr(problem, REFUSED) != NULL ? "connection_refused" : "other";
}

const char *legacy_problem_standby(const char *problem)
{
    return strstr(problem, INTERRUPTED) != NULL ? "interrupted" : "other";
}

const char *legacy_problem_prediction(const char *reason)
{
    const char *found = strstr(reason, PREDICTED);
    return found != NULL ? found + strlen(PREDICTED) : NULL;
}
