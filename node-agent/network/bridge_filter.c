/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/network/bridge_filter.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/if_bridge.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/pkt_sched.h>
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/file.h"
#include "base/netlink.h"
#include "node-agent/network/vlan_device.h"

#define PATH_SIZE 96
#define LINE_SIZE 32

#define FAMILY(number) (UINT32_C(1) << (number))

/* The module br_netfilter passes bridged frames to the firewalls of these protocols. */
static const struct protocol {
    const char *sysctl, *bridge_setting, *legacy_tables;
    uint32_t families;
} protocols[] = {
    {"/proc/sys/net/bridge/bridge-nf-call-iptables", "master/bridge/nf_call_iptables", "/proc/net/ip_tables_names",
     FAMILY(NFPROTO_IPV4) | FAMILY(NFPROTO_INET)},
    {"/proc/sys/net/bridge/bridge-nf-call-ip6tables", "master/bridge/nf_call_ip6tables", "/proc/net/ip6_tables_names",
     FAMILY(NFPROTO_IPV6) | FAMILY(NFPROTO_INET)},
    {"/proc/sys/net/bridge/bridge-nf-call-arptables", "master/bridge/nf_call_arptables", "/proc/net/arp_tables_names",
     FAMILY(NFPROTO_ARP)},
};

struct search {
    uint32_t families; /* of nftables, that see bridged frames */
    bool is_found;
};

struct chain {
    bool has_hook, has_effect;
    uint32_t hook;
};

static bool is_set(const char *path)
{
    char line[LINE_SIZE];
    return file_read_line(path, line, sizeof(line)) && strcmp(line, "0") != 0;
}

static long port_setting(const char *port, const char *name)
{
    char path[PATH_SIZE], line[LINE_SIZE];
    (void)snprintf(path, sizeof(path), "/sys/class/net/%.15s/%.40s", port, name);
    return file_read_line(path, line, sizeof(line)) ? strtol(line, NULL, 10) : 0;
}

static int classifier_read(const struct nlmsghdr *message, void *owner)
{
    ((struct search *)owner)->is_found = true;
    return MNL_CB_STOP;
}

static void port_search(struct search *search, const char *port)
{
    const struct tcmsg ingress = {.tcm_ifindex = (int)if_nametoindex(port),
                                  .tcm_parent = TC_H_MAKE(TC_H_CLSACT, TC_H_MIN_INGRESS)};
    struct netlink_request request;
    netlink_request_init(&request, RTM_GETTFILTER, NLM_F_DUMP, &ingress, sizeof(ingress));
    if (netlink_dump(NETLINK_ROUTE, &request, classifier_read, search) != 0 ||
        port_setting(port, "master/bridge/vlan_filtering") != 0 || port_setting(port, "brport/isolated") != 0) {
        search->is_found = true;
    }
    for (size_t i = 0; i < sizeof(protocols) / sizeof(protocols[0]); i++) {
        if (is_set(protocols[i].sysctl) || port_setting(port, protocols[i].bridge_setting) != 0) {
            search->families |= protocols[i].families;
            search->is_found |= is_set(protocols[i].legacy_tables);
        }
    }
}

static int hook_attribute_read(const struct nlattr *attribute, void *owner)
{
    if (mnl_attr_get_type(attribute) == NFTA_HOOK_HOOKNUM) {
        ((struct chain *)owner)->hook = ntohl(mnl_attr_get_u32(attribute));
    }
    return MNL_CB_OK;
}

/* Nothing can jump to a chain with a hook, so its use count is the number of its rules. */
static int chain_attribute_read(const struct nlattr *attribute, void *owner)
{
    struct chain *chain = owner;
    uint16_t type = mnl_attr_get_type(attribute);
    chain->has_hook |= type == NFTA_CHAIN_HOOK;
    chain->has_effect |= (type == NFTA_CHAIN_USE && mnl_attr_get_u32(attribute) != 0) ||
                         (type == NFTA_CHAIN_POLICY && ntohl(mnl_attr_get_u32(attribute)) != NF_ACCEPT);
    return type == NFTA_CHAIN_HOOK ? mnl_attr_parse_nested(attribute, hook_attribute_read, chain) : MNL_CB_OK;
}

static int chain_read(const struct nlmsghdr *message, void *owner)
{
    struct search *search = owner;
    const struct nfgenmsg *header = mnl_nlmsg_get_payload(message);
    struct chain chain = {0};
    int result = mnl_attr_parse(message, sizeof(*header), chain_attribute_read, &chain);
    /* These numbers are also those of the bridge family's input and output, and of the netdev family's egress. */
    bool is_local = chain.hook == NF_INET_LOCAL_IN || chain.hook == NF_INET_LOCAL_OUT;
    bool is_met = chain.hook == NF_INET_INGRESS ||
                  (header->nfgen_family < NFPROTO_NUMPROTO && (search->families & FAMILY(header->nfgen_family)) != 0);
    search->is_found |= chain.has_hook && chain.has_effect && is_met && !is_local;
    return search->is_found ? MNL_CB_STOP : result;
}

bool bridge_filter_exists(const char *port, const struct vlan_devices *vlans)
{
    struct search search = {
        .families = FAMILY(NFPROTO_BRIDGE) | FAMILY(NFPROTO_NETDEV),
        .is_found = is_set("/sys/module/ebtables/refcnt"), /* held by each table of ebtables-legacy */
    };
    port_search(&search, port);
    for (size_t i = 0; i < vlans->count; i++) {
        if (strcmp(vlans->all[i].below, port) == 0) {
            port_search(&search, vlans->all[i].name);
        }
    }
    const struct nfgenmsg all = {.nfgen_family = NFPROTO_UNSPEC};
    struct netlink_request request;
    netlink_request_init(&request, NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_GETCHAIN, NLM_F_DUMP, &all, sizeof(all));
    int rv = netlink_dump(NETLINK_NETFILTER, &request, chain_read, &search);
    bool lacks_nftables = rv == -EPROTONOSUPPORT || rv == -EINVAL;
    return search.is_found || (rv != 0 && !lacks_nftables);
}

bool bridge_filter_blocks(const char *port)
{
    return port_setting(port, "brport/state") != BR_STATE_FORWARDING;
}
