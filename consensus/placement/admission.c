/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/placement/admission.h"

#include <string.h>

#include "base/err.h"
#include "consensus/placement/placement_loss.h"
#include "consensus/placement/placement_map.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/monitor/bridges.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/write_cache.h"

static int refuse_bridge(const Drover__HostRecord *host, const Drover__VmSpec *spec, const Drover__NicSpec *nic,
                         struct error *err)
{
    const char *bridge = bridges_of_nic(host, nic);
    size_t index = 0;
    while (spec->nics[index] != nic) {
        index++;
    }
    int rv = bridge[0] != '\0'
                 ? error_refuse_field(err, DROVER_ENOCAPACITY, "bridge_missing", "nics[].bridge",
                                      "VM '%s{vm}': bridge %s{bridge} does not exist on host '%s{host}': create "
                                      "it ('drover node bridge'), or specify another",
                                      spec->name, bridge, host->name)
                 : error_refuse_field(err, DROVER_ENOCAPACITY, "bridge_missing", "nics[].bridge",
                                      "VM '%s{vm}': a NIC has no bridge, and host '%s{host}' has no default bridge: "
                                      "create one ('drover node bridge'), or specify one for the NIC",
                                      spec->name, host->name);
    return error_at(err, rv, index);
}

int admission_check_bridges(const Drover__ClusterState *record, const Drover__VmSpec *spec, struct error *err)
{
    const Drover__HostRecord *first = NULL;
    for (size_t i = 0; i < record->n_hosts; i++) {
        const Drover__HostRecord *host = record->hosts[i];
        if (host->witness || !placement_rules_host_allowed(spec, host->name)) {
            continue;
        }
        if (bridges_missing(host, spec) == NULL) {
            return 0;
        }
        first = first != NULL ? first : host;
    }
    return first != NULL ? refuse_bridge(first, spec, bridges_missing(first, spec), err) : 0;
}

int admission_check_start(const struct cluster_state *state, const Drover__VmRecord *vm, struct error *err)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    int rv = admission_check_bridges(record, vm->spec, err);
    return rv == 0 && record->strict ? placement_loss_admit(state, vm, err) : rv;
}

static bool has_nic(const Drover__VmSpec *spec, const Drover__NicSpec *nic)
{
    for (size_t i = 0; i < spec->n_nics; i++) {
        if (strcmp(spec->nics[i]->mac, nic->mac) == 0 && strcmp(spec->nics[i]->bridge, nic->bridge) == 0) {
            return true;
        }
    }
    return false;
}

static int check_changed_bridges(const struct cluster_state *state, const Drover__VmRecord *vm,
                                 const Drover__VmSpec *spec, bool restarts, struct error *err)
{
    const Drover__HostRecord *owner = cluster_state_host(state, vm->owner_host_id);
    bool changed = strcmp(vm->spec->hosts, spec->hosts) != 0 || strcmp(vm->spec->not_hosts, spec->not_hosts) != 0;
    for (size_t i = 0; i < spec->n_nics; i++) {
        if (has_nic(vm->spec, spec->nics[i])) {
            continue;
        }
        if (!restarts && owner != NULL && bridges_lacks(owner, spec->nics[i])) {
            return refuse_bridge(owner, spec, spec->nics[i], err);
        }
        changed = true;
    }
    return changed || restarts ? admission_check_bridges(cluster_state_view(state), spec, err) : 0;
}

static Drover__VmSpec at_next_start(const Drover__VmSpec *spec)
{
    Drover__VmSpec next = *spec;
    next.memory_bytes = spec->next_memory_bytes != 0 ? spec->next_memory_bytes : spec->memory_bytes;
    next.cpus = spec->next_cpus != 0 ? spec->next_cpus : spec->cpus;
    return next;
}

static int check_added_caches(const struct cluster_state *state, const Drover__VmRecord *vm, const Drover__VmSpec *spec,
                              struct error *err)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    struct placement_map map;
    uint64_t before = write_cache_memory_bytes(record, vm->spec), after = write_cache_memory_bytes(record, spec);
    long at = record_host_position(record, placement_place(vm));
    if (at < 0 || after <= before) {
        return 0;
    }
    placement_map_init(&map, state, NULL);
    if (map.used_bytes[at] + after - before > record->hosts[at]->memory_bytes) {
        return error_refuse(err, DROVER_ENOCAPACITY, "host_memory_insufficient",
                            "VM '%s{vm}' needs memory for a write cache, but host '%s{host}' has too little free: "
                            "migrate or stop a VM there",
                            vm->spec->name, record->hosts[at]->name);
    }
    return 0;
}

int admission_check_change(const struct cluster_state *state, const Drover__VmRecord *vm, const Drover__VmSpec *spec,
                           bool restarts, struct error *err)
{
    int rv = check_changed_bridges(state, vm, spec, restarts, err);
    rv = rv != 0 || restarts ? rv : check_added_caches(state, vm, spec, err);
    if (rv != 0 || !cluster_state_view(state)->strict) {
        return rv;
    }
    /* No capacity is reserved for next_memory, so the restart that applies it is checked again. */
    Drover__VmSpec old_spec = restarts ? *vm->spec : at_next_start(vm->spec), new_spec = at_next_start(spec);
    Drover__VmRecord admitted = *vm, changed = *vm;
    admitted.spec = &old_spec;
    changed.spec = &new_spec;
    bool grows = (new_spec.memory_bytes > old_spec.memory_bytes && new_spec.memory_bytes > vm->spec->memory_bytes) ||
                 (new_spec.ha && !old_spec.ha);
    if (vm->owner_host_id == 0) {
        return grows ? placement_loss_admit(state, &changed, err) : 0;
    }
    return placement_loss_admit_change(state, grows ? NULL : &admitted, &changed, err);
}

int admission_check_cache(const struct cluster_state *state, const Drover__VmRecord *vm, uint64_t disk_id,
                          struct error *err)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    struct write_cache_supposed cached;
    write_cache_suppose_set(vm->spec, disk_id, &cached);
    uint64_t bytes = write_cache_memory_bytes(record, &cached.spec) - write_cache_memory_bytes(record, vm->spec);
    long at = record_host_position(record, placement_place(vm));
    if (at < 0 || bytes == 0) {
        return 0;
    }
    return admission_check_change(state, vm, &cached.spec, false, err);
}
