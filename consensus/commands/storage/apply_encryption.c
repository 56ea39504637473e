/* SPDX-License-Identifier: Apache-2.0 */
/* A host reports on the encryption of its replication traffic. The last host to switch makes the cluster enforce it. */
#include <errno.h>

#include "base/err.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/host/host_check.h"
#include "consensus/commands/step/step.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/encryption.h"

static bool all_switched(const struct apply_step *step)
{
    for (size_t i = 0; i < step->record->n_hosts; i++) {
        if (encryption_waits_for(step->record, step_host(step, step->record->hosts[i]->host_id))) {
            return false;
        }
    }
    return true;
}

int apply_encryption_report(struct apply_step *step, const Drover__HostIpsec *order)
{
    const Drover__ClusterState *record = step->record;
    int rv = host_check_speaker(step, order->host_id, order->incarnation);
    if (rv != 0) {
        return rv;
    }
    if (order->setting_index != record->encryption_index) {
        return 0; /* the host reports again once it has applied the newer setting */
    }
    Drover__HostRecord *host = step_edit_host(step, order->host_id);
    Drover__HostIpsec *copy = host != NULL ? record_copy(order) : NULL;
    if (copy == NULL) {
        return -ENOMEM;
    }
    step_set_text(step, &copy->problem, order->problem);
    const struct step_subject subject = {.host_id = host->host_id};
    bool failed_before = host->ipsec != NULL && host->ipsec->problem[0] != '\0';
    record_free(host->ipsec);
    host->ipsec = copy;
    if (!failed_before && copy->problem[0] != '\0') {
        step_event(step, EVENT_HOST_IPSEC_FAILED, subject, .host = host->name, .reason = copy->problem);
    } else if (failed_before && copy->problem[0] == '\0') {
        step_event(step, EVENT_HOST_IPSEC_WORKS, subject, .host = host->name);
    }
    if (record->encrypt_replication && !record->encryption_enforced && all_switched(step)) {
        step->enforces_encryption = true;
        step_event(step, EVENT_REPLICATION_ENCRYPTED, STEP_CLUSTER, EVENT_NO_ARGUMENTS);
    }
    return 0;
}
