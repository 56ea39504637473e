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
#include "base/netlink.h"
#include "node-agent/network/vlan_device.h"

#define UPLINKS_MAX    8u
#define ADDRESSES_MAX  1024u
#define REFRESH_MS     1000
#define QUEUE_BYTES    (8 << 20)
#define FRAME_BYTES    (65u * 1024)
#define STACK_BYTES    ((size_t)256 * 1024)
#define ADDRESSES_SIZE ((size_t)2 * ETH_ALEN)
#define PATH_SIZE      64

/* Owned by the thread. */
struct rescue {
    char tap[IFNAMSIZ];
    int tap_index;
    int map_fd; /* for each MAC address of the guest, the index of the uplink that has it now, or 0 */
    struct vlan_devices vlans;
    unsigned poll_count;
    struct pollfd polls[1 + UPLINKS_MAX]; /* the owner, then a packet socket on each uplink */
};

/* The filter learns as the bridge does, and just before it. It therefore accepts what the bridge will discard. */
static int filter_load(int map_fd)
{
    enum { DESTINATION, REJECT };
    struct bpf_insn program[] = {
        ALUX(BPF_MOV, R6, R1),
        FRAME_FIELD(R7, ifindex),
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

static int address_add(const struct nlattr *attribute, void *owner)
{
    const struct rescue *rescue = owner;
    const uint32_t no_uplink = 0;
    if (mnl_attr_get_type(attribute) == NDA_LLADDR && mnl_attr_get_payload_len(attribute) == ETH_ALEN) {
        union bpf_attr update;
        memset(&update, 0, sizeof(update));
        update.map_fd = (uint32_t)rescue->map_fd;
        update.key = (uintptr_t)mnl_attr_get_payload(attribute);
        update.value = (uintptr_t)&no_uplink;
        (void)ebpf_call(BPF_MAP_UPDATE_ELEM, &update); /* a full map keeps the addresses that it has */
    }
    return MNL_CB_OK;
}

static int entry_read(const struct nlmsghdr *message, void *owner)
{
    const struct ndmsg *entry = mnl_nlmsg_get_payload(message);
    bool is_learned = (entry->ndm_state & NUD_PERMANENT) == 0;
    return is_learned ? mnl_attr_parse(message, sizeof(*entry), address_add, owner) : MNL_CB_OK;
}

/* A failure is made up for by the next refresh. */
static void port_read(struct rescue *rescue, const char *port)
{
    alignas(struct nlmsghdr) uint8_t reply[8192];
    const struct ifinfomsg link = {.ifi_family = AF_BRIDGE, .ifi_index = (int)if_nametoindex(port)};
    struct mnl_socket *socket = link.ifi_index != 0 ? mnl_socket_open2(NETLINK_ROUTE, SOCK_CLOEXEC) : NULL;
    if (socket == NULL) {
        return;
    }
    struct netlink_request request;
    netlink_request_init(&request, RTM_GETNEIGH, NLM_F_DUMP, &link, sizeof(link));
    for (bool has_more = netlink_send(socket, &request) == 0; has_more;) {
        int size = netlink_receive(socket, reply, sizeof(reply));
        has_more = size > 0 && mnl_cb_run(reply, (size_t)size, 0, 0, entry_read, rescue) == MNL_CB_OK;
    }
    (void)mnl_socket_close(socket); /* nothing is buffered */
}

/* Takes the guest's addresses from the bridges. A trunk is also a port of its VLANs' bridges (vlan.h). */
static void addresses_refresh(struct rescue *rescue)
{
    port_read(rescue, rescue->tap);
    for (size_t i = 0; i < rescue->vlans.count; i++) {
        if (strcmp(rescue->vlans.all[i].below, rescue->tap) == 0) {
            port_read(rescue, rescue->vlans.all[i].name);
        }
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
    if (at.sll_ifindex == 0) {
        return 0; /* it was just removed */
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
    rescue->polls[rescue->poll_count++] = (struct pollfd){.fd = take_fd(&fd), .events = POLLIN};
    return 0;
}

static int set_up(struct rescue *rescue)
{
    char path[PATH_SIZE];
    union bpf_attr map = {.map_type = BPF_MAP_TYPE_HASH,
                          .key_size = ETH_ALEN,
                          .value_size = sizeof(uint32_t),
                          .max_entries = ADDRESSES_MAX};
    rescue->map_fd = ebpf_call(BPF_MAP_CREATE, &map);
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
    return rv;
}

/* The header carries the offloads of frames that the NIC has merged. The kernel has removed the VLAN tag. */
static void frame_copy(int fd, int tap_index)
{
    struct virtio_net_hdr header;
    uint8_t frame[FRAME_BYTES];
    struct tpacket_auxdata extra;
    alignas(struct cmsghdr) uint8_t control[CMSG_SPACE(sizeof(extra))];
    struct iovec in[] = {{&header, sizeof(header)}, {frame, sizeof(frame)}};
    struct msghdr message = {.msg_iov = in, .msg_iovlen = 2, .msg_control = control, .msg_controllen = sizeof(control)};
    ssize_t size = recvmsg(fd, &message, 0) - (ssize_t)sizeof(header);
    if (size < ETH_HLEN || (message.msg_flags & MSG_TRUNC) != 0 || CMSG_FIRSTHDR(&message) == NULL) {
        return;
    }
    memcpy(&extra, control + CMSG_LEN(0), sizeof(extra));
    uint16_t tag[] = {htons(extra.tp_vlan_tpid), htons(extra.tp_vlan_tci)};
    size_t tag_size = (extra.tp_status & TP_STATUS_VLAN_VALID) != 0 ? sizeof(tag) : 0;
    header.csum_start = (uint16_t)(header.csum_start + tag_size);
    header.hdr_len = 0; /* only a hint */
    struct sockaddr_ll to = {.sll_family = AF_PACKET, .sll_ifindex = tap_index};
    struct iovec out[] = {
        in[0], {frame, ADDRESSES_SIZE}, {tag, tag_size}, {frame + ADDRESSES_SIZE, (size_t)size - ADDRESSES_SIZE}};
    message = (struct msghdr){.msg_name = &to, .msg_namelen = sizeof(to), .msg_iov = out, .msg_iovlen = 4};
    (void)sendmsg(fd, &message, 0); /* a full tap counts the frame as dropped */
}

static void *rescue_main(void *owner)
{
    struct rescue *rescue = owner;
    int rv = set_up(rescue);
    bool has_uplinks = rescue->poll_count > 1;
    (void)send(rescue->polls[0].fd, &rv, sizeof(rv), MSG_NOSIGNAL); /* the owner may have left */
    uint64_t refreshed_ms = clock_now_ms();
    while (has_uplinks && poll(rescue->polls, rescue->poll_count, REFRESH_MS) >= 0 && rescue->polls[0].revents == 0) {
        for (unsigned i = 1; i < rescue->poll_count; i++) {
            if (rescue->polls[i].revents != 0) {
                frame_copy(rescue->polls[i].fd, rescue->tap_index);
            }
        }
        if (clock_now_ms() - refreshed_ms >= REFRESH_MS) {
            addresses_refresh(rescue);
            refreshed_ms = clock_now_ms();
        }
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
