/* SPDX-License-Identifier: Apache-2.0 */
/* The static IP addresses of a VM's NICs, which cloud-init configures in the guest. Pure. */
#ifndef DROVER_CONSENSUS_SPEC_VM_STATIC_IP_H
#define DROVER_CONSENSUS_SPEC_VM_STATIC_IP_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

#define VM_STATIC_IP_DHCP "dhcp"

struct error;

struct vm_static_ip {
    bool v6;
    uint8_t bytes[16];
    unsigned prefix; /* 0: it was written without one */
};

/* "10.0.0.20", "10.0.0.20/24" or "2001:db8::20/64". */
bool vm_static_ip_parse(const char *text, struct vm_static_ip *ret_ip);
/* The prefixes do not count. */
bool vm_static_ip_equal(const struct vm_static_ip *one, const struct vm_static_ip *other);
/* Whether the gateway is in the subnet of `cidr`, or link-local. If not, the guest needs an on-link route. */
bool vm_static_ip_reaches(const char *cidr, const char *gateway);

/* Whether the NIC has `ip` or `ip6`. That may also be an explicit DHCP. */
bool vm_static_ip_on_nic(const Drover__NicSpec *nic);
/* Whether any NIC has: then cloud-init gets a network configuration. */
bool vm_static_ip_wanted(const Drover__VmSpec *spec);
int vm_static_ip_check(const Drover__VmSpec *spec, struct error *err);

#endif
