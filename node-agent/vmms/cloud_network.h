/* SPDX-License-Identifier: Apache-2.0 */
/* The file network-config of a VM's cloud-init disk. Pure. */
#ifndef DROVER_NODE_AGENT_VMMS_CLOUD_NETWORK_H
#define DROVER_NODE_AGENT_VMMS_CLOUD_NETWORK_H

#include "proto/cluster.pb-c.h"

struct buffer;

/* `spec` has passed vm_static_ip_check(), so no value needs escaping. Returns 0 or -ENOMEM. */
int cloud_network_write(const Drover__VmSpec *spec, struct buffer *out);

#endif
