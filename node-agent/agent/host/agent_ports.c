/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/host/agent_ports.h"

#include <arpa/inet.h>
#include <stdbool.h>
#include <stdio.h>

#include "base/clock.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/config/config.h"
#include "node-agent/vmms/port_guard.h"
#include "node-agent/vmms/vmm_supervisor.h"
#include "storage/disk/disk_task.h"

#define DISK_PORTS_STEP 64u /* not another program for each new disk */
#define AGAIN_MS        10u

static bool is_ip(const char *host)
{
    struct in6_addr ip;
    return inet_pton(AF_INET, host, &ip) == 1 || inet_pton(AF_INET6, host, &ip) == 1;
}

/* A name says nothing about where its host listens: then it is everywhere. */
static void add(struct port_rules *rules, const char *address, unsigned default_port, bool names)
{
    char host[LIMIT_ADDRESS_SIZE];
    unsigned port = 0;
    if (address[0] != '\0' && config_split_address(address, default_port, host, &port, NULL) == 0 &&
        (names || is_ip(host))) {
        port_rules_add(rules, host, port, port);
    }
}

/* http/port.c listens at all addresses if it has a name. */
static void add_api(struct port_rules *rules, const char *address)
{
    char host[LIMIT_ADDRESS_SIZE];
    unsigned port = 0;
    if (address[0] != '\0' && config_split_address(address, CONFIG_API_PORT_DEFAULT, host, &port, NULL) == 0) {
        port_rules_add(rules, is_ip(host) ? host : "::", port, port);
    }
}

static void add_networks(struct port_rules *rules, const Drover__HostRecord *host)
{
    char name[LIMIT_ADDRESS_SIZE];
    unsigned port = 0;
    bool known = config_split_address(host->address, CONFIG_PEER_PORT_DEFAULT, name, &port, NULL) == 0;
    for (size_t i = 0; known && i < host->n_networks; i++) {
        Drover__NetworkKind kind = host->networks[i]->kind;
        if (kind != DROVER__NETWORK_KIND__NETWORK_KIND_CLUSTER && kind != DROVER__NETWORK_KIND__NETWORK_KIND_RDMA) {
            port_rules_add(rules, host->networks[i]->ip, port, port);
        }
    }
}

static unsigned disk_ports(const Drover__ClusterState *record)
{
    unsigned count = 0;
    for (size_t i = 0; i < record->n_disks; i++) {
        count = record->disks[i]->slot >= count ? record->disks[i]->slot + 1 : count;
    }
    return (count + DISK_PORTS_STEP - 1) / DISK_PORTS_STEP * DISK_PORTS_STEP;
}

void agent_ports_rules(const Drover__ClusterState *record, struct port_rules *ret_rules)
{
    unsigned count = disk_ports(record);
    *ret_rules = (struct port_rules){0};
    for (size_t i = 0; i < record->n_hosts; i++) {
        const Drover__HostRecord *host = record->hosts[i];
        add(ret_rules, host->listen, CONFIG_PEER_PORT_DEFAULT, true);
        add(ret_rules, host->address, CONFIG_PEER_PORT_DEFAULT, host->listen[0] == '\0');
        add_networks(ret_rules, host);
        add_api(ret_rules, host->api_address);
        if (count > 0 && host->storage != NULL && host->storage->address[0] != '\0') {
            port_rules_add(ret_rules, host->storage->address, DISK_PORT_FIRST, DISK_PORT_FIRST + count - 1);
        }
    }
}

/* The VMM's own status would come too late: a small guest leaves within milliseconds. */
bool agent_ports_is_leaving(const Drover__VmRecord *vm, uint64_t epoch)
{
    return vm != NULL && (epoch < vm->epoch || (epoch == vm->epoch && vm->migration != NULL));
}

static bool is_leaving(const void *state, uint64_t vm_id, uint64_t epoch)
{
    return agent_ports_is_leaving(cluster_state_vm(state, vm_id), epoch);
}

uint32_t agent_ports_tick(const struct member_context *context, struct vmm_supervisor *supervisor, uint64_t *index)
{
    uint64_t applied = cluster_state_applied_index(context->state), now_ms = clock_now_ms();
    uint32_t retry_ms = vmm_supervisor_ports_retry_ms(supervisor, now_ms);
    if (applied == *index && retry_ms != 0) {
        return retry_ms;
    }
    vmm_supervisor_rescue_frames(supervisor, is_leaving, context->state);
    struct port_rules rules;
    agent_ports_rules(cluster_state_view(context->state), &rules);
    bool unfinished = vmm_supervisor_guard_ports(supervisor, &rules, now_ms);
    *index = unfinished ? UINT64_MAX : applied;
    return unfinished ? AGAIN_MS : vmm_supervisor_ports_retry_ms(supervisor, now_ms);
}
