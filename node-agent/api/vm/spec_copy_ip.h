/* SPDX-License-Identifier: Apache-2.0 */
/* The IP addresses of a copy of a VM: a clone, or a backup that is restored under another name. */
#ifndef DROVER_NODE_AGENT_API_VM_SPEC_COPY_IP_H
#define DROVER_NODE_AGENT_API_VM_SPEC_COPY_IP_H

#include "proto/cluster.pb-c.h"

struct error;
struct json_reader;

/* What the request says about the first NIC and the name servers. Borrowed; NULL: not given. */
struct spec_copy_ip {
    const char *ip, *gateway, *ip6, *gateway6, *dns, *dns_search;
};

void spec_copy_ip_read(struct json_reader *reader, struct spec_copy_ip *ret_given);
/*
 * Replaces the original's static addresses by those given, or else by DHCP. A gateway stays if it fits the new address.
 * Returns 0, -ENOMEM or DROVER_EBADINPUT.
 */
int spec_copy_ip_apply(const struct spec_copy_ip *given, Drover__VmSpec *spec, struct error *err);

#endif
