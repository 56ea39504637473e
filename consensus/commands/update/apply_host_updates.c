/* SPDX-License-Identifier: Apache-2.0 */
/* A host reports its pending updates. */
#include <errno.h>

#include "base/err.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/host/host_check.h"
#include "consensus/commands/step/step.h"
#include "consensus/spec/text.h"
#include "consensus/state/record.h"
#include "consensus/state/update/update.h"

int apply_host_updates(struct apply_step *step, const Drover__HostUpdates *order)
{
    int rv = host_check_speaker(step, order->host_id, order->incarnation);
    if (rv != 0) {
        return rv;
    }
    if (order->n_packages > UPDATE_PENDING_NAMES_MAX) {
        return step_refuse(step, DROVER_EBADINPUT, "updates_report_invalid", "a host can list at most %u packages",
                           UPDATE_PENDING_NAMES_MAX);
    }
    for (size_t i = 0; i < order->n_packages; i++) {
        char name[ERROR_TEXT_SIZE];
        text_for_people(order->packages[i], name, sizeof(name));
        if (name[0] == '\0') {
            return step_refuse(step, DROVER_EBADINPUT, "updates_report_invalid", "a package has no name");
        }
    }
    Drover__HostRecord *host = step_edit_host(step, order->host_id);
    Drover__HostUpdates *copy = host != NULL ? record_copy(order) : NULL;
    if (copy == NULL) {
        return -ENOMEM;
    }
    for (size_t i = 0; i < copy->n_packages; i++) {
        step_set_text(step, &copy->packages[i], order->packages[i]);
    }
    step_set_text(step, &copy->reboot, order->reboot);
    step_set_text(step, &copy->problem, order->problem);
    record_free(host->updates);
    host->updates = copy;
    return 0;
}
