/* SPDX-License-Identifier: Apache-2.0 */
#include "container/runner/network.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <linux/if_packet.h>
#include <linux/rtnetlink.h>
#include <net/ethernet.h>
#include <net/if.h>
#include <netinet/ether.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/file.h"
#include "base/netlink.h"
#include "container/group.h"

#define NEIGHBOURS_MIN    "65536"
#define ANNOUNCEMENTS     6u
#define ANNOUNCE_FIRST_US 50000u /* doubles */

struct address {
    uint8_t family, prefix, size;
    uint8_t bytes[16];
};

/* Returns the descriptor for leave(), or -errno. */
static int enter(int net_fd)
{
    CLEANUP(cleanup_fd) int own_fd = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
    return own_fd < 0 || setns(net_fd, CLONE_NEWNET) != 0 ? -errno : take_fd(&own_fd);
}

static void leave(int *own_fd)
{
    CHECK(*own_fd < 0 || setns(*own_fd, CLONE_NEWNET) == 0);
    cleanup_fd(own_fd);
}

static void name_of(size_t index, char ret_name[IFNAMSIZ])
{
    (void)snprintf(ret_name, IFNAMSIZ, "eth%u", (unsigned)index);
}

static void link_request(struct netlink_request *request, unsigned index, unsigned flags)
{
    const struct ifinfomsg header = {.ifi_index = (int)index, .ifi_flags = flags, .ifi_change = IFF_UP};
    netlink_request_init(request, RTM_SETLINK, NLM_F_ACK, &header, sizeof(header));
}

static int link_up(unsigned index)
{
    struct netlink_request request;
    link_request(&request, index, IFF_UP);
    return netlink_route_call(&request);
}

/* "10.0.0.20/24", or without the prefix length. False for "" and "dhcp". */
static bool address_parse(const char *text, struct address *ret_address)
{
    char ip[INET6_ADDRSTRLEN];
    size_t length = strcspn(text, "/");
    bool is_six = strchr(text, ':') != NULL;
    (void)snprintf(ip, sizeof(ip), "%.*s", (int)length, text);
    *ret_address = (struct address){.family = is_six ? AF_INET6 : AF_INET,
                                    .size = is_six ? 16 : 4,
                                    .prefix = text[length] == '/' ? (uint8_t)strtoul(text + length + 1, NULL, 10) : 0};
    return inet_pton(ret_address->family, ip, ret_address->bytes) == 1;
}

static int address_add(unsigned index, const char *cidr)
{
    struct address address;
    struct netlink_request request;
    if (!address_parse(cidr, &address)) {
        return 0;
    }
    /* Duplicate address detection would keep services from binding for a second. */
    const struct ifaddrmsg header = {
        .ifa_family = address.family, .ifa_prefixlen = address.prefix, .ifa_flags = IFA_F_NODAD, .ifa_index = index};
    netlink_request_init(&request, RTM_NEWADDR, NLM_F_ACK | NLM_F_CREATE, &header, sizeof(header));
    netlink_put(&request, IFA_LOCAL, address.bytes, address.size);
    return netlink_route_call(&request);
}

static int gateway_add(unsigned index, const char *gateway)
{
    struct address address;
    struct netlink_request request;
    if (!address_parse(gateway, &address)) {
        return 0;
    }
    const struct rtmsg header = {.rtm_family = address.family,
                                 .rtm_table = RT_TABLE_MAIN,
                                 .rtm_protocol = RTPROT_STATIC,
                                 .rtm_type = RTN_UNICAST,
                                 .rtm_flags = RTNH_F_ONLINK};
    netlink_request_init(&request, RTM_NEWROUTE, NLM_F_ACK | NLM_F_CREATE, &header, sizeof(header));
    netlink_put(&request, RTA_GATEWAY, address.bytes, address.size);
    netlink_put_u32(&request, RTA_OIF, index);
    return netlink_route_call(&request);
}

static int nic_configure(const Drover__NicSpec *nic, const char *name, int net_fd)
{
    CLEANUP(leave) int own_fd = enter(net_fd);
    if (own_fd < 0) {
        return own_fd;
    }
    unsigned index = if_nametoindex(name);
    int rv = address_add(index, nic->ip);
    rv = rv != 0 ? rv : link_up(index);
    rv = rv != 0 ? rv : address_add(index, nic->ip6);
    rv = rv != 0 ? rv : gateway_add(index, nic->gateway);
    return rv != 0 ? rv : gateway_add(index, nic->gateway6);
}

static int nic_move(const Drover__NicSpec *nic, const char *peer, const char *name, int net_fd)
{
    struct netlink_request request;
    struct ether_addr mac;
    unsigned index = if_nametoindex(peer);
    if (index == 0 || ether_aton_r(nic->mac, &mac) == NULL) {
        return -ENODEV;
    }
    link_request(&request, index, 0);
    netlink_put_u32(&request, IFLA_NET_NS_FD, (uint32_t)net_fd);
    netlink_put_string(&request, IFLA_IFNAME, name);
    netlink_put(&request, IFLA_ADDRESS, &mac, sizeof(mac));
    if (nic->mtu != 0) {
        netlink_put_u32(&request, IFLA_MTU, nic->mtu);
    }
    return netlink_route_call(&request);
}

static int namespace_configure(int net_fd)
{
    CLEANUP(leave) int own_fd = enter(net_fd);
    if (own_fd < 0) {
        return own_fd;
    }
    /* A gratuitous ARP updates neighbours that know the address with another MAC. Without it, they take longer. */
    (void)file_write_text("/proc/sys/net/ipv4/conf/all/arp_notify", "1");
    return link_up(if_nametoindex("lo"));
}

/* All namespaces share the tables of neighbours. With the default of 1024, containers could cut the host off. */
static void neighbour_limits_raise(void)
{
    for (unsigned i = 0; i < 4; i++) {
        char path[64];
        (void)snprintf(path, sizeof(path), "/proc/sys/net/ipv%u/neigh/default/gc_thresh%u", i < 2 ? 4 : 6, 2 + i % 2);
        if (group_number(AT_FDCWD, path, "") < strtoul(NEIGHBOURS_MIN, NULL, 10)) {
            (void)file_write_text(path, NEIGHBOURS_MIN); /* the host may lack IPv6 */
        }
    }
}

int network_lease_set(const char *name, const char *cidr, const char *gateway)
{
    struct netlink_request request;
    const struct ifaddrmsg header = {.ifa_family = AF_INET, .ifa_index = if_nametoindex(name)};
    netlink_request_init(&request, RTM_DELADDR, NLM_F_ACK, &header, sizeof(header));
    (void)netlink_route_call(&request); /* the first address, with its routes; there may be none */
    int rv = address_add(header.ifa_index, cidr);
    return rv != 0 ? rv : gateway_add(header.ifa_index, gateway);
}

int network_give(const Drover__ContainerLaunch *launch, int net_fd, struct error *err)
{
    char name[IFNAMSIZ] = "lo";
    neighbour_limits_raise();
    int rv = namespace_configure(net_fd);
    for (size_t i = 0; rv == 0 && i < launch->n_links; i++) {
        name_of(i, name);
        rv = nic_move(launch->spec->nics[i], launch->links[i]->peer, name, net_fd);
        rv = rv != 0 ? rv : nic_configure(launch->spec->nics[i], name, net_fd);
    }
    return rv == 0 ? 0 : error_set(err, rv, "cannot set up the container's NIC %s: %s", name, err_text(rv));
}

/* The container may have renamed its end, so it is found by the index that the host's end knows. */
static int nic_take_back(const Drover__ContainerLink *link, int net_fd)
{
    char path[64];
    (void)snprintf(path, sizeof(path), "/sys/class/net/%s/iflink", link->host);
    unsigned index = (unsigned)group_number(AT_FDCWD, path, "");
    CLEANUP(leave) int own_fd = index != 0 ? enter(net_fd) : -ENODEV;
    if (own_fd < 0) {
        return own_fd;
    }
    struct netlink_request request;
    link_request(&request, index, 0);
    netlink_put_u32(&request, IFLA_NET_NS_FD, (uint32_t)own_fd);
    netlink_put_string(&request, IFLA_IFNAME, link->peer);
    return netlink_route_call(&request);
}

int network_take_back(const Drover__ContainerLaunch *launch, int net_fd, struct error *err)
{
    for (size_t i = 0; i < launch->n_links; i++) {
        int rv = nic_take_back(launch->links[i], net_fd);
        if (rv != 0) {
            return error_set(err, rv, "the container has removed its NIC eth%zu", i);
        }
    }
    return 0;
}

/* An empty RARP request, as after the migration of a VM. */
static void announce(int fd, const Drover__NicSpec *nic, size_t index)
{
    char name[IFNAMSIZ];
    uint8_t request[46] = {0, 1, 8, 0, ETH_ALEN, 4, 0, 3};
    struct ether_addr mac = {0};
    name_of(index, name);
    (void)ether_aton_r(nic->mac, &mac); /* nic_move() has checked it */
    memcpy(request + 8, &mac, ETH_ALEN);
    memcpy(request + 18, &mac, ETH_ALEN);
    const struct sockaddr_ll to = {.sll_family = AF_PACKET,
                                   .sll_protocol = htons(ETH_P_RARP),
                                   .sll_ifindex = (int)if_nametoindex(name),
                                   .sll_halen = ETH_ALEN,
                                   .sll_addr = {0xff, 0xff, 0xff, 0xff, 0xff, 0xff}};
    (void)sendto(fd, request, sizeof(request), 0, (const struct sockaddr *)&to, sizeof(to)); /* it is repeated */
}

void network_announce(const Drover__ContainerLaunch *launch, int net_fd)
{
    if (launch->n_links == 0 || fork() != 0) {
        return; /* without a child, the container's own first frame has to do */
    }
    int fd = enter(net_fd) >= 0 ? socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, 0) : -1;
    for (unsigned round = 0; fd >= 0 && round < ANNOUNCEMENTS; round++) {
        (void)usleep(ANNOUNCE_FIRST_US << round); /* a shorter sleep does no harm */
        for (size_t i = 0; i < launch->n_links; i++) {
            announce(fd, launch->spec->nics[i], i);
        }
    }
    _exit(0);
}

void network_addresses(int net_fd, struct runner_message *message)
{
    CLEANUP(leave) int own_fd = enter(net_fd);
    struct ifaddrs *all = NULL;
    unsigned count = 0;
    if (own_fd < 0 || getifaddrs(&all) != 0) {
        return;
    }
    for (const struct ifaddrs *at = all; at != NULL && count < RUNNER_ADDRESSES_MAX; at = at->ifa_next) {
        const struct sockaddr_in *four = (const void *)at->ifa_addr;
        const struct sockaddr_in6 *six = (const void *)at->ifa_addr;
        if (at->ifa_addr == NULL || strncmp(at->ifa_name, "eth", 3) != 0) {
            continue;
        }
        if (at->ifa_addr->sa_family == AF_INET) {
            (void)inet_ntop(AF_INET, &four->sin_addr, message->addresses[count++], INET6_ADDRSTRLEN); /* fits */
        } else if (at->ifa_addr->sa_family == AF_INET6 && !IN6_IS_ADDR_LINKLOCAL(&six->sin6_addr)) {
            (void)inet_ntop(AF_INET6, &six->sin6_addr, message->addresses[count++], INET6_ADDRSTRLEN);
        }
    }
    freeifaddrs(all);
}

bool network_uses_dhcp(const Drover__VmSpec *spec, size_t index)
{
    const Drover__NicSpec *nic = spec->nics[index];
    return strcmp(nic->ip, "dhcp") == 0 || (index == 0 && nic->ip[0] == '\0' && nic->ip6[0] == '\0');
}
