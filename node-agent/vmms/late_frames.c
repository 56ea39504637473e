/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/vmms/late_frames.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <linux/rtnetlink.h>
#include <linux/virtio_net.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdalign.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/ebpf.h"
#include "base/err.h"
#include "base/formats/loss_report.h"
#include "base/netlink.h"
#include "node-agent/network/bridge_filter.h"
#include "node-agent/network/vlan_device.h"

#define UPLINKS_MAX    8u
#define ADDRESSES_MAX  8192u
#define VLAN_MASK      0xfff
#define REFRESH_MS     1000
#define REPORT_MS      20
#define REPORT_REPEATS 50u /* a full tap drops reports too; a VMM forwards for a second at most */
#define QUEUE_BYTES    (8 << 20)
#define FRAME_BYTES    (65u * 1024)
#define STACK_BYTES    ((size_t)256 * 1024)
#define ADDRESSES_SIZE ((size_t)2 * ETH_ALEN)
#define PATH_SIZE      64

/* A key of the map. One without a MAC address marks a VLAN that has its own bridge, which learns by itself. */
struct address {
    uint8_t mac[ETH_ALEN];
    uint16_t vlan; /* 0 on the tap's bridge, whatever the tag */
};

/* Owned by the thread. */
struct rescue {
    char tap[IFNAMSIZ];
    int tap_index;
    int map_fd; /* for each address of the guest, the index of the uplink that has it now, or 0 */
    struct vlan_devices vlans;
    uint16_t vlan; /* of the port that is being read */
    bool is_filtered;
    uint32_t lost_count, reported_count;
    unsigned reports_left;
    char uplinks[UPLINKS_MAX][IFNAMSIZ];
    unsigned poll_count;
    struct pollfd polls[1 + UPLINKS_MAX]; /* the owner, then a packet socket on each uplink */
};

/* The filter learns as the bridge does, and just before it. It therefore accepts what the bridge will discard. */
static int filter_load(int map_fd)
{
    enum { SHARED, SOURCE, DESTINATION, REJECT };
    struct bpf_insn program[] = {
        ALUX(BPF_MOV, R6, R1),
        FRAME_FIELD(R7, ifindex),
        ALU(BPF_MOV, R8, 0),
        STORE(BPF_DW, R10, -8, R8),
        FRAME_FIELD(R1, vlan_present),
        JUMP(BPF_JEQ, R1, 0, SOURCE),
        FRAME_FIELD(R1, vlan_tci),
        ALU(BPF_AND, R1, VLAN_MASK),
        STORE(BPF_H, R10, -8 + ETH_ALEN, R1),
        MAP_LOOKUP(map_fd, -8, SHARED),
        JUMP(BPF_JA, 0, 0, SOURCE),
        LABEL(SHARED),
        STORE(BPF_DW, R10, -8, R8),
        LABEL(SOURCE),
        FRAME_READ(ETH_ALEN, ETH_ALEN, -8, REJECT),
        MAP_LOOKUP(map_fd, -8, DESTINATION),
        STORE(BPF_W, R0, 0, R7),
        LABEL(DESTINATION),
        FRAME_READ(0, ETH_ALEN, -8, REJECT),
        MAP_LOOKUP(map_fd, -8, REJECT),
        LOAD(BPF_W, R0, R0, 0),
        JUMPX(BPF_JNE, R0, R7, REJECT),
        FRAME_FIELD(R0, len),
        EXIT,
        LABEL(REJECT),
        ALU(BPF_MOV, R0, 0),
        EXIT,
    };
    size_t count = ebpf_link(program, sizeof(program) / sizeof(program[0]));
    return ebpf_load(BPF_PROG_TYPE_SOCKET_FILTER, program, count, "drover_late");
}

static void address_put(const struct rescue *rescue, const uint8_t *mac)
{
    const uint32_t no_uplink = 0;
    struct address address = {.vlan = rescue->vlan};
    memcpy(address.mac, mac, ETH_ALEN);
    union bpf_attr update;
    memset(&update, 0, sizeof(update));
    update.map_fd = (uint32_t)rescue->map_fd;
    update.key = (uintptr_t)&address;
    update.value = (uintptr_t)&no_uplink;
    (void)ebpf_call(BPF_MAP_UPDATE_ELEM, &update); /* a full map keeps the addresses that it has */
}

static int address_add(const struct nlattr *attribute, void *owner)
{
    if (mnl_attr_get_type(attribute) == NDA_LLADDR && mnl_attr_get_payload_len(attribute) == ETH_ALEN) {
        address_put(owner, mnl_attr_get_payload(attribute));
    }
    return MNL_CB_OK;
}

static int entry_read(const struct nlmsghdr *message, void *owner)
{
    const struct ndmsg *entry = mnl_nlmsg_get_payload(message);
    bool is_learned = (entry->ndm_state & NUD_PERMANENT) == 0;
    return is_learned ? mnl_attr_parse(message, sizeof(*entry), address_add, owner) : MNL_CB_OK;
}

static void port_read(struct rescue *rescue, const char *port)
{
    const struct ifinfomsg link = {.ifi_family = AF_BRIDGE, .ifi_index = (int)if_nametoindex(port)};
    struct netlink_request request;
    netlink_request_init(&request, RTM_GETNEIGH, NLM_F_DUMP, &link, sizeof(link));
    if (link.ifi_index != 0) {
        (void)netlink_dump(NETLINK_ROUTE, &request, entry_read, rescue); /* the next refresh makes up for it */
    }
}

/* Takes the guest's addresses from the bridges. A trunk is also a port of its VLANs' bridges (vlan.h). */
static void addresses_refresh(struct rescue *rescue)
{
    rescue->vlan = 0;
    port_read(rescue, rescue->tap);
    for (size_t i = 0; i < rescue->vlans.count; i++) {
        if (strcmp(rescue->vlans.all[i].below, rescue->tap) == 0) {
            rescue->vlan = (uint16_t)rescue->vlans.all[i].vlan;
            address_put(rescue, (const uint8_t[ETH_ALEN]){0});
            port_read(rescue, rescue->vlans.all[i].name);
        }
    }
}

static void filters_refresh(struct rescue *rescue)
{
    rescue->is_filtered = false;
    for (unsigned i = 0; i + 1 < rescue->poll_count; i++) {
        rescue->is_filtered |= bridge_filter_exists(rescue->uplinks[i], &rescue->vlans);
    }
}

static bool is_uplink(const struct vlan_devices *vlans, const char *port)
{
    char path[PATH_SIZE];
    for (size_t i = 0; i < vlans->count; i++) {
        port = strcmp(vlans->all[i].name, port) == 0 ? vlans->all[i].below : port;
    }
    (void)snprintf(path, sizeof(path), "/sys/class/net/%.15s/tun_flags", port);
    bool is_guest = strncmp(port, "dr", 2) == 0 && isxdigit((unsigned char)port[2]); /* of tap_name(), also a veth */
    return port[0] != '.' && !is_guest && access(path, F_OK) != 0;
}

static int uplink_listen(struct rescue *rescue, const char *uplink, int filter_fd)
{
    const int on = 1, bytes = QUEUE_BYTES;
    const struct sockaddr_ll at = {
        .sll_family = AF_PACKET, .sll_protocol = htons(ETH_P_ALL), .sll_ifindex = (int)if_nametoindex(uplink)};
    if (at.sll_ifindex == 0 || bridge_filter_blocks(uplink)) {
        return 0; /* announcements also reach a blocked port, but the bridge does not learn from them */
    }
    CLEANUP(cleanup_fd) int fd = socket(AF_PACKET, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_ATTACH_BPF, &filter_fd, sizeof(filter_fd)) != 0 ||
        setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &bytes, sizeof(bytes)) != 0 ||
        setsockopt(fd, SOL_PACKET, PACKET_IGNORE_OUTGOING, &on, sizeof(on)) != 0 ||
        setsockopt(fd, SOL_PACKET, PACKET_AUXDATA, &on, sizeof(on)) != 0 ||
        setsockopt(fd, SOL_PACKET, PACKET_VNET_HDR, &on, sizeof(on)) != 0 ||
        bind(fd, (const struct sockaddr *)&at, sizeof(at)) != 0) {
        return -errno;
    }
    (void)snprintf(rescue->uplinks[rescue->poll_count - 1], IFNAMSIZ, "%.15s", uplink);
    rescue->polls[rescue->poll_count++] = (struct pollfd){.fd = take_fd(&fd), .events = POLLIN};
    return 0;
}

static int set_up(struct rescue *rescue)
{
    char path[PATH_SIZE];
    rescue->map_fd = ebpf_map_create(BPF_MAP_TYPE_HASH, sizeof(struct address), sizeof(uint32_t), ADDRESSES_MAX, 0);
    CLEANUP(cleanup_fd) int filter_fd = rescue->map_fd < 0 ? rescue->map_fd : filter_load(rescue->map_fd);
    if (filter_fd < 0) {
        return filter_fd;
    }
    rescue->tap_index = (int)if_nametoindex(rescue->tap);
    vlan_devices_read(&rescue->vlans);
    addresses_refresh(rescue);
    (void)snprintf(path, sizeof(path), "/sys/class/net/%s/master/brif", rescue->tap);
    DIR *ports = opendir(path);
    if (ports == NULL) {
        return errno == ENOENT ? 0 : -errno; /* no bridge discards anything */
    }
    int rv = 0;
    for (const struct dirent *port; rv == 0 && rescue->poll_count <= UPLINKS_MAX && (port = readdir(ports)) != NULL;) {
        rv = is_uplink(&rescue->vlans, port->d_name) ? uplink_listen(rescue, port->d_name, filter_fd) : 0;
    }
    (void)closedir(ports); /* it was only read */
    filters_refresh(rescue);
    return rv == 0 && rescue->is_filtered ? DROVER_EWRONGSTATE : rv;
}

/* Returns false if the frame is lost, unless the tap was full: that counts its drops itself. */
static bool tap_send(const struct rescue *rescue, int fd, struct iovec *parts, size_t count)
{
    struct sockaddr_ll to = {.sll_family = AF_PACKET, .sll_ifindex = rescue->tap_index};
    const struct msghdr message = {.msg_name = &to, .msg_namelen = sizeof(to), .msg_iov = parts, .msg_iovlen = count};
    return sendmsg(fd, &message, 0) >= 0 || errno == ENOBUFS;
}

/* The header carries the offloads of frames that the NIC has merged. The kernel has removed the VLAN tag. */
static void frame_copy(struct rescue *rescue, int fd)
{
    struct virtio_net_hdr header;
    uint8_t frame[FRAME_BYTES];
    struct tpacket_auxdata extra;
    alignas(struct cmsghdr) uint8_t control[CMSG_SPACE(sizeof(extra))];
    struct iovec in[] = {{&header, sizeof(header)}, {frame, sizeof(frame)}};
    struct msghdr message = {.msg_iov = in, .msg_iovlen = 2, .msg_control = control, .msg_controllen = sizeof(control)};
    ssize_t size = recvmsg(fd, &message, 0) - (ssize_t)sizeof(header);
    if (rescue->is_filtered || size < ETH_HLEN || (message.msg_flags & MSG_TRUNC) != 0 ||
        CMSG_FIRSTHDR(&message) == NULL) {
        rescue->lost_count += size >= 0 || errno == EINVAL; /* the header cannot describe every merged frame */
        return;
    }
    memcpy(&extra, control + CMSG_LEN(0), sizeof(extra));
    uint16_t tag[] = {htons(extra.tp_vlan_tpid), htons(extra.tp_vlan_tci)};
    size_t tag_size = (extra.tp_status & TP_STATUS_VLAN_VALID) != 0 ? sizeof(tag) : 0;
    header.csum_start = (uint16_t)(header.csum_start + tag_size);
    header.hdr_len = 0; /* only a hint */
    struct iovec out[] = {
        in[0], {frame, ADDRESSES_SIZE}, {tag, tag_size}, {frame + ADDRESSES_SIZE, (size_t)size - ADDRESSES_SIZE}};
    rescue->lost_count += !tap_send(rescue, fd, out, sizeof(out) / sizeof(out[0]));
}

static void losses_report(struct rescue *rescue)
{
    for (unsigned i = 1; i < rescue->poll_count; i++) {
        struct tpacket_stats counts; /* since the previous call */
        if (getsockopt(rescue->polls[i].fd, SOL_PACKET, PACKET_STATISTICS, &counts, &(socklen_t){sizeof(counts)}) ==
            0) {
            rescue->lost_count += counts.tp_drops;
        }
    }
    if (rescue->lost_count != rescue->reported_count) {
        rescue->reported_count = rescue->lost_count;
        rescue->reports_left = REPORT_REPEATS;
    }
    if (rescue->reports_left == 0) {
        rescue->lost_count = rescue->reported_count = 0; /* they are no part of a later handover */
        return;
    }
    uint8_t packet[sizeof(struct virtio_net_hdr) + LOSS_REPORT_SIZE] = {0};
    loss_report_encode(rescue->lost_count, packet + sizeof(struct virtio_net_hdr));
    (void)tap_send(rescue, rescue->polls[1].fd, &(struct iovec){packet, sizeof(packet)}, 1); /* it is repeated */
    rescue->reports_left--;
}

static void rescue_run(struct rescue *rescue)
{
    uint64_t refreshed_ms = clock_now_ms(), reported_ms = refreshed_ms;
    while (poll(rescue->polls, rescue->poll_count, REPORT_MS) >= 0 && rescue->polls[0].revents == 0) {
        for (unsigned i = 1; i < rescue->poll_count; i++) {
            if (rescue->polls[i].revents != 0) {
                frame_copy(rescue, rescue->polls[i].fd);
            }
        }
        uint64_t now_ms = clock_now_ms();
        if (now_ms - reported_ms >= REPORT_MS) {
            losses_report(rescue);
            reported_ms = now_ms;
        }
        if (now_ms - refreshed_ms >= REFRESH_MS) {
            addresses_refresh(rescue);
            filters_refresh(rescue);
            refreshed_ms = clock_now_ms();
        }
    }
}

static void *rescue_main(void *owner)
{
    struct rescue *rescue = owner;
    int rv = set_up(rescue);
    (void)send(rescue->polls[0].fd, &rv, sizeof(rv), MSG_NOSIGNAL); /* the owner may have left */
    if (rescue->poll_count > 1) {
        rescue_run(rescue);
    }
    for (unsigned i = 0; i < rescue->poll_count; i++) {
        cleanup_fd(&rescue->polls[i].fd);
    }
    cleanup_fd(&rescue->map_fd);
    vlan_devices_done(&rescue->vlans);
    free(rescue);
    return NULL;
}

/* Nobody joins it, because closing a packet socket blocks. */
static int thread_start(struct rescue *rescue)
{
    pthread_t thread;
    pthread_attr_t attributes;
    sigset_t all;
    (void)sigfillset(&all); /* signals are the loop's */
    CHECK(pthread_attr_init(&attributes) == 0);
    CHECK(pthread_attr_setstacksize(&attributes, STACK_BYTES) == 0);
    CHECK(pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED) == 0);
    int rv = -pthread_attr_setsigmask_np(&attributes, &all);
    rv = rv != 0 ? rv : -pthread_create(&thread, &attributes, rescue_main, rescue);
    CHECK(pthread_attr_destroy(&attributes) == 0);
    return rv;
}

int late_frames_start(const char *tap)
{
    int pair[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair) != 0) {
        return -errno;
    }
    int rv = -ENOMEM;
    struct rescue *rescue = malloc(sizeof(*rescue));
    if (rescue != NULL) {
        *rescue = (struct rescue){.poll_count = 1, .polls = {{.fd = pair[1], .events = POLLIN}}};
        (void)snprintf(rescue->tap, sizeof(rescue->tap), "%s", tap);
        rv = thread_start(rescue);
    }
    if (rv != 0) {
        free(rescue);
        cleanup_fd(&pair[0]);
        cleanup_fd(&pair[1]);
    }
    return rv != 0 ? rv : pair[0];
}

int late_frames_stop(int fd)
{
    int rv = 0;
    (void)recv(fd, &rv, sizeof(rv), 0); /* nothing while it still sets itself up */
    cleanup_fd(&fd);
    return rv;
}
