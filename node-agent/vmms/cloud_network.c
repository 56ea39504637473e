/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Version 1 of cloud-init's format works with every renderer. Version 2 does not: its `gateway4` is deprecated, and for
 * its routes ifupdown needs net-tools. But before cloud-init 23.1, only version 2 can give netplan an on-link gateway,
 * so it is used for those.
 *
 * NICs are matched by MAC address. All values are quoted, because YAML 1.1 reads 52:54:00:12:34:56 as a number.
 */
#include "node-agent/vmms/cloud_network.h"

#include <string.h>

#include "base/buffer.h"
#include "consensus/spec/vm_static_ip.h"

/* The address of one family on one NIC. */
struct subnet {
    const char *cidr; /* "": it has no static one */
    const char *gateway;
    const char *type;       /* in version 1 */
    const char *everywhere; /* the destination of its default route */
};

#define FAMILIES 2

static struct subnet subnet_of(const Drover__NicSpec *nic, unsigned family)
{
    return family == 0 ? (struct subnet){strcmp(nic->ip, VM_STATIC_IP_DHCP) != 0 ? nic->ip : "", nic->gateway, "static",
                                         "0.0.0.0/0"}
                       : (struct subnet){nic->ip6, nic->gateway6, "static6", "::/0"};
}

static bool is_on_link(const struct subnet *subnet)
{
    return subnet->gateway[0] != '\0' && !vm_static_ip_reaches(subnet->cidr, subnet->gateway);
}

/* Without any configuration cloud-init uses DHCP on the first NIC, and leaves the others alone. */
static bool uses_dhcp(const Drover__VmSpec *spec, size_t index)
{
    const Drover__NicSpec *nic = spec->nics[index];
    return strcmp(nic->ip, VM_STATIC_IP_DHCP) == 0 || (index == 0 && !vm_static_ip_on_nic(nic));
}

/* `key: ["a", "b"]` for the list "a,b"; nothing for an empty one. */
static int add_list(struct buffer *out, const char *key, const char *list)
{
    int rv = list[0] != '\0' ? buffer_printf(out, "%s: [", key) : 0;
    for (const char *at = list; rv == 0 && *at != '\0';) {
        size_t size = strcspn(at, ",");
        rv = buffer_printf(out, "\"%.*s\"%s", (int)size, at, at[size] == ',' ? ", " : "]\n");
        at += size + (at[size] == ',');
    }
    return rv;
}

static int add_nic_v1(const Drover__VmSpec *spec, size_t index, struct buffer *out)
{
    int rv = buffer_printf(out, "  - type: physical\n    name: eth%zu\n    mac_address: \"%s\"\n    subnets:\n%s",
                           index, spec->nics[index]->mac, uses_dhcp(spec, index) ? "      - type: dhcp4\n" : "");
    bool has_dns = false;
    for (unsigned family = 0; rv == 0 && family < FAMILIES; family++) {
        const struct subnet subnet = subnet_of(spec->nics[index], family);
        if (subnet.cidr[0] == '\0') {
            continue;
        }
        rv = buffer_printf(out, "      - type: %s\n        address: \"%s\"\n", subnet.type, subnet.cidr);
        if (rv == 0 && subnet.gateway[0] != '\0') {
            rv = buffer_printf(out, "        gateway: \"%s\"\n", subnet.gateway);
        }
        rv = rv != 0 || has_dns ? rv : add_list(out, "        dns_nameservers", spec->dns);
        rv = rv != 0 || has_dns ? rv : add_list(out, "        dns_search", spec->dns_search);
        has_dns = true;
    }
    return rv;
}

static int add_routes_v2(const Drover__NicSpec *nic, struct buffer *out)
{
    int rv = nic->gateway[0] != '\0' || nic->gateway6[0] != '\0' ? buffer_printf(out, "    routes:\n") : 0;
    for (unsigned family = 0; rv == 0 && family < FAMILIES; family++) {
        const struct subnet subnet = subnet_of(nic, family);
        if (subnet.gateway[0] != '\0') {
            rv = buffer_printf(out, "      - to: \"%s\"\n        via: \"%s\"\n%s", subnet.everywhere, subnet.gateway,
                               is_on_link(&subnet) ? "        on-link: true\n" : "");
        }
    }
    return rv;
}

static int add_nic_v2(const Drover__VmSpec *spec, size_t index, struct buffer *out)
{
    const Drover__NicSpec *nic = spec->nics[index];
    int rv =
        buffer_printf(out, "  eth%zu:\n    match:\n      macaddress: \"%s\"\n    set-name: eth%zu\n    dhcp4: %s\n",
                      index, nic->mac, index, uses_dhcp(spec, index) ? "true" : "false");
    if (subnet_of(nic, 0).cidr[0] == '\0' && subnet_of(nic, 1).cidr[0] == '\0') {
        return rv;
    }
    rv = rv != 0 ? rv : buffer_printf(out, "    addresses:\n");
    for (unsigned family = 0; rv == 0 && family < FAMILIES; family++) {
        const char *cidr = subnet_of(nic, family).cidr;
        rv = cidr[0] != '\0' ? buffer_printf(out, "      - \"%s\"\n", cidr) : 0;
    }
    rv = rv != 0 ? rv : add_routes_v2(nic, out);
    if (rv == 0 && (spec->dns[0] != '\0' || spec->dns_search[0] != '\0')) {
        rv = buffer_printf(out, "    nameservers:\n");
    }
    rv = rv != 0 ? rv : add_list(out, "      addresses", spec->dns);
    return rv != 0 ? rv : add_list(out, "      search", spec->dns_search);
}

int cloud_network_write(const Drover__VmSpec *spec, struct buffer *out)
{
    bool on_link = false;
    for (size_t i = 0; i < FAMILIES * spec->n_nics; i++) {
        const struct subnet subnet = subnet_of(spec->nics[i / FAMILIES], (unsigned)(i % FAMILIES));
        on_link |= is_on_link(&subnet);
    }
    int rv = buffer_printf(out, "%s", on_link ? "version: 2\nethernets:\n" : "version: 1\nconfig:\n");
    for (size_t i = 0; rv == 0 && i < spec->n_nics; i++) {
        if (i == 0 || vm_static_ip_on_nic(spec->nics[i])) {
            rv = on_link ? add_nic_v2(spec, i, out) : add_nic_v1(spec, i, out);
        }
    }
    return rv;
}
