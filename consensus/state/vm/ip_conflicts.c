/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/vm/ip_conflicts.h"

#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "consensus/events/refusal.h"
#include "consensus/spec/vm_static_ip.h"
#include "consensus/state/vm/vm_hold.h"

/* An address that a NIC asks for. */
struct claim {
    const Drover__NicSpec *nic;
    const char *text;
    struct vm_static_ip ip;
};

static bool is_claimed(const struct claim *claim, const char *text)
{
    struct vm_static_ip ip;
    return vm_static_ip_parse(text, &ip) && vm_static_ip_equal(&ip, &claim->ip);
}

/* The default bridge may be any of the named ones. */
static bool may_share_network(const Drover__NicSpec *one, const Drover__NicSpec *other)
{
    return one->vlan == other->vlan &&
           (one->bridge[0] == '\0' || other->bridge[0] == '\0' || strcmp(one->bridge, other->bridge) == 0);
}

static const char *address_of(const Drover__NicSpec *nic, const struct claim *claim)
{
    return claim->ip.v6 ? nic->ip6 : nic->ip;
}

static bool is_configured(const Drover__VmSpec *spec, const struct claim *claim)
{
    for (size_t i = 0; spec != NULL && i < spec->n_nics; i++) {
        if (may_share_network(spec->nics[i], claim->nic) && is_claimed(claim, address_of(spec->nics[i], claim))) {
            return true;
        }
    }
    return false;
}

/* By DHCP, or set in the guest. Only its latest address counts: it may have given up the earlier ones. */
static bool is_seen(const Drover__VmRecord *vm, const struct claim *claim)
{
    struct vm_static_ip ip;
    bool dynamic = false;
    for (size_t i = 0; vm->owner_host_id != 0 && i < vm->spec->n_nics; i++) {
        const Drover__NicSpec *nic = vm->spec->nics[i];
        dynamic |= may_share_network(nic, claim->nic) && !vm_static_ip_parse(address_of(nic, claim), &ip);
    }
    for (size_t i = 0; dynamic && i < vm->n_addresses; i++) {
        if (vm_static_ip_parse(vm->addresses[i], &ip) && ip.v6 == claim->ip.v6) {
            return vm_static_ip_equal(&ip, &claim->ip);
        }
    }
    return false;
}

static int check_claim(const Drover__ClusterState *record, const Drover__VmRecord *own, const struct claim *claim,
                       struct error *err)
{
    char address[INET6_ADDRSTRLEN];
    (void)snprintf(address, sizeof(address), "%.*s", (int)strcspn(claim->text, "/"), claim->text);
    for (size_t i = 0; i < record->n_vms; i++) {
        const Drover__VmRecord *vm = record->vms[i];
        if (vm != own && (is_configured(vm->spec, claim) || is_seen(vm, claim) ||
                          (vm_hold_previous(vm) != NULL && is_configured(vm_hold_previous(vm), claim)) ||
                          (vm->next_start != NULL && is_configured(vm->next_start->spec, claim)))) {
            return refusal_set(err, REFUSAL(IP_USED_BY_VM), vm->spec->name, address);
        }
    }
    for (size_t i = 0; i < record->n_hosts; i++) {
        const Drover__HostRecord *host = record->hosts[i];
        for (size_t k = 0; k < host->n_networks; k++) {
            if (is_claimed(claim, host->networks[k]->ip)) {
                return refusal_set(err, REFUSAL(IP_USED_BY_HOST), host->name, address);
            }
        }
    }
    return 0;
}

int ip_conflicts_check(const Drover__ClusterState *record, const Drover__VmRecord *own, const Drover__VmSpec *spec,
                       struct error *err)
{
    int rv = 0;
    for (size_t i = 0; rv == 0 && i < 2 * spec->n_nics; i++) {
        const Drover__NicSpec *nic = spec->nics[i / 2];
        struct claim claim = {.nic = nic, .text = i % 2 == 0 ? nic->ip : nic->ip6};
        if (vm_static_ip_parse(claim.text, &claim.ip) && (own == NULL || !is_configured(own->spec, &claim))) {
            rv = error_at(err, check_claim(record, own, &claim, err), i / 2);
        }
    }
    return rv;
}

bool ip_conflicts_is_taken(const Drover__ClusterState *record, const Drover__VmRecord *own, const Drover__NicSpec *nic,
                           const char *address)
{
    struct claim claim = {.nic = nic, .text = address};
    return vm_static_ip_parse(address, &claim.ip) && (own == NULL || !is_configured(own->spec, &claim)) &&
           check_claim(record, own, &claim, &(struct error){0}) != 0;
}
