/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/monitor/bridges.h"

#include <stdlib.h>
#include <string.h>

#include "consensus/spec/text.h"
#include "consensus/state/monitor/uplinks.h"

static int compare_name(const void *name, const void *entry)
{
    return strcmp(name, *(char *const *)entry);
}

const char *bridges_of_nic(const Drover__HostRecord *host, const Drover__NicSpec *nic)
{
    return nic->bridge[0] != '\0' || host->bridges == NULL ? nic->bridge : host->bridges->default_bridge;
}

bool bridges_lacks(const Drover__HostRecord *host, const Drover__NicSpec *nic)
{
    const Drover__HostBridges *bridges = host->bridges;
    if (bridges == NULL || bridges->incomplete) {
        return false;
    }
    return bridges->n_names == 0 ||
           bsearch(bridges_of_nic(host, nic), bridges->names, bridges->n_names, sizeof(char *), compare_name) == NULL;
}

const Drover__NicSpec *bridges_missing(const Drover__HostRecord *host, const Drover__VmSpec *spec)
{
    for (size_t i = 0; i < spec->n_nics; i++) {
        if (!spec->nics[i]->leaves && bridges_lacks(host, spec->nics[i])) {
            return spec->nics[i];
        }
    }
    return NULL;
}

bool bridges_valid(const Drover__HostBridges *bridges)
{
    bool valid = bridges->n_names <= BRIDGES_MAX &&
                 (bridges->default_bridge[0] == '\0' || text_word_valid(bridges->default_bridge, UPLINKS_NAME_SIZE));
    for (size_t i = 0; valid && i < bridges->n_names; i++) {
        valid = text_word_valid(bridges->names[i], UPLINKS_NAME_SIZE) &&
                (i == 0 || strcmp(bridges->names[i - 1], bridges->names[i]) < 0);
    }
    return valid;
}

bool bridges_equal(const Drover__HostBridges *found, const Drover__HostBridges *reported)
{
    bool same = reported != NULL && found->n_names == reported->n_names &&
                !found->incomplete == !reported->incomplete &&
                strcmp(found->default_bridge, reported->default_bridge) == 0;
    for (size_t i = 0; same && i < found->n_names; i++) {
        same = strcmp(found->names[i], reported->names[i]) == 0;
    }
    return same;
}
