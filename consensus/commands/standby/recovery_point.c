/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/commands/standby/recovery_point.h"

#include <errno.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/step/step.h"
#include "consensus/state/record.h"

int recovery_point_drop(struct apply_step *step, Drover__Standby *standby, const char *uid, bool lost)
{
    size_t at = 0;
    while (at < standby->n_versions && strcmp(standby->versions[at]->uid, uid) != 0) {
        at++;
    }
    if (at == standby->n_versions) {
        return step_refuse(step, DROVER_ENOTFOUND, "recovery_point_not_found", "VM '%s{vm}' has no such recovery point",
                           standby->name);
    }
    Drover__StandbyVersion *version = standby->versions[at];
    memmove(standby->versions + at, standby->versions + at + 1,
            (--standby->n_versions - at) * sizeof(Drover__StandbyVersion *));
    if (at < standby->n_versions && standby->versions[at]->machine == NULL) {
        standby->versions[at]->machine = TAKE(version->machine);
    }
    if (version->snapshot_id == 0 && !lost) {
        step_standby_add_gone(step, standby, version);
        return 0;
    }
    Drover__SnapshotDelete delete = DROVER__SNAPSHOT_DELETE__INIT;
    delete.snapshot_id = version->snapshot_id;
    record_free(version);
    int rv = delete.snapshot_id != 0 ? apply_snapshot_delete(step, &delete) : 0;
    step->result->text[0] = '\0'; /* it may be gone already */
    return rv == -ENOMEM ? rv : 0;
}
