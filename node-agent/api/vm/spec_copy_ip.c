/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/api/vm/spec_copy_ip.h"

#include <errno.h>
#include <string.h>

#include "base/err.h"
#include "consensus/spec/vm_static_ip.h"
#include "consensus/state/record.h"
#include "node-agent/api/json/json_reader.h"

void spec_copy_ip_read(struct json_reader *reader, struct spec_copy_ip *ret_given)
{
    ret_given->ip = json_reader_text(reader, "ip", NULL);
    ret_given->gateway = json_reader_text(reader, "gateway", NULL);
    ret_given->ip6 = json_reader_text(reader, "ip6", NULL);
    ret_given->gateway6 = json_reader_text(reader, "gateway6", NULL);
    ret_given->dns = json_reader_text(reader, "dns", NULL);
    ret_given->dns_search = json_reader_text(reader, "dns_search", NULL);
}

static bool is_single_address(const char *cidr)
{
    struct vm_static_ip ip;
    return vm_static_ip_parse(cidr, &ip) && ip.prefix == (ip.v6 ? 128u : 32u);
}

static int replace(char **cidr, char **gateway, const char *new_cidr, const char *new_gateway)
{
    const char *address = new_cidr != NULL ? new_cidr : "";
    bool fits = vm_static_ip_reaches(address, *gateway) || (is_single_address(address) && is_single_address(*cidr));
    int rv = new_gateway == NULL && fits ? 0 : record_set_string(gateway, new_gateway != NULL ? new_gateway : "");
    return rv != 0 ? rv : record_set_string(cidr, address);
}

/* An explicit DHCP keeps the cloud-init disk: without it, the guest would keep the original's configuration. */
static int replace_nic(Drover__NicSpec *nic, const struct spec_copy_ip *given)
{
    bool had_ip = nic->ip[0] != '\0';
    bool had_any = vm_static_ip_on_nic(nic);
    int rv = replace(&nic->ip, &nic->gateway, given->ip, given->gateway);
    rv = rv != 0 ? rv : replace(&nic->ip6, &nic->gateway6, given->ip6, given->gateway6);
    if (rv == 0 && ((had_ip && given->ip == NULL) || (had_any && !vm_static_ip_on_nic(nic)))) {
        rv = record_set_string(&nic->ip, VM_STATIC_IP_DHCP);
    }
    return rv;
}

int spec_copy_ip_apply(const struct spec_copy_ip *given, Drover__VmSpec *spec, struct error *err)
{
    static const struct spec_copy_ip nothing = {0};
    if (spec->n_nics == 0 && (given->ip != NULL || given->ip6 != NULL)) {
        return error_refuse_field(
            err, DROVER_EBADINPUT, "ip_invalid", "nics[]",
            "the source VM has no NIC for the IP address: add one with 'drover vm set VM --net default'");
    }
    int rv = given->dns != NULL ? record_set_string(&spec->dns, given->dns) : 0;
    rv = rv == 0 && given->dns_search != NULL ? record_set_string(&spec->dns_search, given->dns_search) : rv;
    for (size_t i = 0; rv == 0 && i < spec->n_nics; i++) {
        rv = replace_nic(spec->nics[i], i == 0 ? given : &nothing);
    }
    return rv != 0 ? error_set(err, -ENOMEM, "out of memory") : 0;
}
