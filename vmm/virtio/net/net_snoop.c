/* SPDX-License-Identifier: Apache-2.0 */
#include "vmm/virtio/net/net_snoop.h"

#include <arpa/inet.h>
#include <linux/filter.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <net/if.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "vmm/host/event_loop.h"

#define FRAME_MAX   128u /* what is longer is cut: nothing behind it counts */
#define READ_FRAMES 64u
#define MAC_SIZE    6u
#define REST_NS     NS_PER_S
#define VLAN_MASK   0xfffu

/* RFC 826, for Ethernet and IPv4 */
#define ARP_SIZE   (ETH_HLEN + 28u)
#define ARP_SENDER (ETH_HLEN + 14u)
/* RFC 4861, 4.3 and 4.4 */
#define IPV6_SOURCE    (ETH_HLEN + 8u)
#define ICMP_TYPE      (ETH_HLEN + 40u)
#define ICMP_TARGET    (ICMP_TYPE + 8u)
#define ICMP_SIZE      (ICMP_TARGET + 16u)
#define ICMP_SOLICIT   135
#define ICMP_ADVERTISE 136

#ifndef PACKET_IGNORE_OUTGOING
#define PACKET_IGNORE_OUTGOING 23
#endif

/* Accepts a tagged frame whose VLAN is not in `known`, and otherwise continues behind its last instruction. */
#define VLAN_CODE_MAX (16u + 3u * NET_SNOOP_VLAN_WORDS)
static unsigned vlan_code(const uint32_t known[NET_SNOOP_VLAN_WORDS], struct sock_filter ret_code[VLAN_CODE_MAX])
{
    unsigned words = 0;
    for (unsigned i = 0; i < NET_SNOOP_VLAN_WORDS; i++) {
        words += known[i] != 0;
    }
    /* Leaves the word's index in A, and the bit's in X. */
    const struct sock_filter head[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, (uint32_t)(SKF_AD_OFF + SKF_AD_VLAN_TAG_PRESENT)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, 0, 0, 1),
        BPF_STMT(BPF_JMP | BPF_JA, 6 + 3 * words + 4), /* the rest of the head, the words and the tail */
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, (uint32_t)(SKF_AD_OFF + SKF_AD_VLAN_TAG)),
        BPF_STMT(BPF_ALU | BPF_AND | BPF_K, 31),
        BPF_STMT(BPF_MISC | BPF_TAX, 0),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, (uint32_t)(SKF_AD_OFF + SKF_AD_VLAN_TAG)),
        BPF_STMT(BPF_ALU | BPF_AND | BPF_K, VLAN_MASK),
        BPF_STMT(BPF_ALU | BPF_RSH | BPF_K, 5),
    };
    /* A word that was found skips the first instruction. */
    const struct sock_filter tail[] = {
        BPF_STMT(BPF_LD | BPF_IMM, 0),
        BPF_STMT(BPF_ALU | BPF_RSH | BPF_X, 0),
        BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, 1, 1, 0),
        BPF_STMT(BPF_RET | BPF_K, FRAME_MAX),
    };
    unsigned count = sizeof(head) / sizeof(head[0]);
    memcpy(ret_code, head, sizeof(head));
    for (unsigned i = 0; i < NET_SNOOP_VLAN_WORDS; i++) {
        if (known[i] != 0) {
            words--;
            ret_code[count++] = (struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, i, 0, 2);
            ret_code[count++] = (struct sock_filter)BPF_STMT(BPF_LD | BPF_IMM, known[i]);
            ret_code[count++] = (struct sock_filter)BPF_STMT(BPF_JMP | BPF_JA, 3 * words + 1);
        }
    }
    memcpy(ret_code + count, tail, sizeof(tail));
    return count + (unsigned)(sizeof(tail) / sizeof(tail[0]));
}

static int filter_set(int fd, const uint32_t vlans[NET_SNOOP_VLAN_WORDS])
{
    static const struct sock_filter addresses[] = {
        BPF_STMT(BPF_LD | BPF_H | BPF_ABS, 2 * ETH_ALEN),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ETH_P_ARP, 6, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ETH_P_IPV6, 0, 6),
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, ETH_HLEN + 6),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, IPPROTO_ICMPV6, 0, 4),
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, ICMP_TYPE),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ICMP_SOLICIT, 1, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ICMP_ADVERTISE, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, FRAME_MAX),
        BPF_STMT(BPF_RET | BPF_K, 0),
    };
    enum { ADDRESSES_COUNT = sizeof(addresses) / sizeof(addresses[0]) };
    struct sock_filter code[VLAN_CODE_MAX + ADDRESSES_COUNT];
    unsigned count = vlan_code(vlans, code);
    memcpy(code + count, addresses, sizeof(addresses));
    const struct sock_fprog program = {.len = (unsigned short)(count + ADDRESSES_COUNT), .filter = code};
    return setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof(program));
}

void net_snoop_open(struct net_snoop *speaker, const char *tap)
{
    *speaker = (struct net_snoop){.fd = -1};
    /* Without a protocol nothing comes in until it is bound, with its filter. */
    CLEANUP(cleanup_fd)
    int fd = socket(AF_PACKET, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    struct sockaddr_ll at = {.sll_family = AF_PACKET,
                             .sll_protocol = htons(ETH_P_ALL),
                             .sll_ifindex = (int)if_nametoindex(tap)};
    int on = 1, small = 16384;
    if (fd < 0 || at.sll_ifindex == 0 || filter_set(fd, speaker->vlans_filtered) != 0) {
        return;
    }
    (void)setsockopt(fd, SOL_PACKET, PACKET_IGNORE_OUTGOING, &on, sizeof(on)); /* cheaper */
    (void)setsockopt(fd, SOL_PACKET, PACKET_AUXDATA, &on, sizeof(on)); /* else no VLAN is learned */
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &small, sizeof(small));
    if (bind(fd, (const struct sockaddr *)&at, sizeof(at)) == 0) {
        speaker->fd = take_fd(&fd);
    }
}

static void rested(void *owner)
{
    struct net_snoop *speaker = owner;

    (void)event_loop_modify(speaker->source, EPOLLIN); /* it is in the loop */
}

/* Then it rests: a guest that changes its address all the time costs no more than that. */
static void heard(void *owner, uint32_t epoll_events)
{
    struct net_snoop *speaker = owner;

    (void)epoll_events;
    if (net_snoop_read(speaker, speaker->own)) {
        speaker->changed(speaker->owner);
    }
    if (speaker->filter_is_stale) {
        /* No rest, because other new VLANs may follow. This happens at most once for each. */
        speaker->filter_is_stale = false;
        (void)filter_set(speaker->fd, speaker->vlans_filtered); /* the previous filter only accepts more */
        return;
    }
    (void)event_loop_modify(speaker->source, 0);
    (void)event_loop_timer_set(speaker->timer, clock_now_ns() + REST_NS);
}

int net_snoop_listen(struct net_snoop *speaker, struct event_loop *loop, const uint8_t *own,
                       void (*changed)(void *owner), void *owner)
{
    int ret = 0;

    if (speaker->fd < 0) {
        return 0;
    }
    speaker->own = own;
    speaker->changed = changed;
    speaker->owner = owner;
    ret = event_loop_timer_create(loop, rested, speaker, &speaker->timer);
    return ret < 0 ? ret : event_loop_add(loop, speaker->fd, EPOLLIN, heard, speaker, &speaker->source);
}

void net_snoop_close(struct net_snoop *speaker)
{
    event_loop_remove(speaker->source);
    event_loop_remove(speaker->timer);
    speaker->source = speaker->timer = NULL;
    if (speaker->fd >= 0) {
        (void)close(speaker->fd);
        speaker->fd = -1;
    }
}

static bool all_zero(const uint8_t *at, size_t size)
{
    static const uint8_t zero[16];
    return memcmp(at, zero, size) == 0;
}

static bool parse_arp(const uint8_t *frame, size_t size, char *ret_text)
{
    static const uint8_t ethernet_ipv4[] = {0, 1, 8, 0, 6, 4};
    /* A probe (RFC 5227) asks whether somebody has the address. */
    return size >= ARP_SIZE &&
           memcmp(frame + ETH_HLEN, ethernet_ipv4, sizeof(ethernet_ipv4)) == 0 &&
           !all_zero(frame + ARP_SENDER, 4) &&
           inet_ntop(AF_INET, frame + ARP_SENDER, ret_text, NET_SNOOP_TEXT_SIZE) != NULL;
}

/* Who asks speaks from his own address, who answers tells it. Those of the link alone are of no
 * use to others. */
static bool parse_neighbour(const uint8_t *frame, size_t size, char *ret_text)
{
    if (size < ICMP_SIZE || frame[ETH_HLEN + 6] != IPPROTO_ICMPV6 ||
        (frame[ICMP_TYPE] != ICMP_SOLICIT && frame[ICMP_TYPE] != ICMP_ADVERTISE)) {
        return false;
    }
    const uint8_t *address =
        frame + (frame[ICMP_TYPE] == ICMP_ADVERTISE ? ICMP_TARGET : IPV6_SOURCE);
    bool link_local = address[0] == 0xfe && (address[1] & 0xc0) == 0x80;
    return !link_local && !all_zero(address, 16) && address[0] != 0xff &&
           inet_ntop(AF_INET6, address, ret_text, NET_SNOOP_TEXT_SIZE) != NULL;
}

bool net_snoop_parse(const uint8_t *frame, size_t size, char ret_text[NET_SNOOP_TEXT_SIZE])
{
    if (size < ETH_HLEN) {
        return false;
    }
    unsigned type = (unsigned)frame[12] << 8 | frame[13];
    return type == ETH_P_ARP    ? parse_arp(frame, size, ret_text)
           : type == ETH_P_IPV6 ? parse_neighbour(frame, size, ret_text)
                                : false;
}

/* The last one goes first; true if it is new. */
static bool note(struct net_snoop *speaker, const char *text)
{
    unsigned at = 0;
    while (at < speaker->count && strcmp(speaker->addresses[at], text) != 0) {
        at++;
    }
    bool news = at == speaker->count;
    if (news && speaker->count < NET_SNOOP_COUNT) {
        speaker->count++;
    }
    at = at < NET_SNOOP_COUNT ? at : NET_SNOOP_COUNT - 1;
    char first[NET_SNOOP_TEXT_SIZE];
    memcpy(first, text, sizeof(first));
    memmove(speaker->addresses[1], speaker->addresses[0], at * sizeof(speaker->addresses[0]));
    memcpy(speaker->addresses[0], first, sizeof(first));
    return news;
}

/* Reads one frame, and notes the VLAN whose tag the kernel has removed from it. */
static ssize_t frame_read(struct net_snoop *speaker, uint8_t ret_frame[FRAME_MAX])
{
    struct tpacket_auxdata data = {0};
    _Alignas(struct cmsghdr) uint8_t control[CMSG_SPACE(sizeof(data))];
    struct iovec vector = {.iov_base = ret_frame, .iov_len = FRAME_MAX};
    struct msghdr message = {.msg_iov = &vector, .msg_iovlen = 1, .msg_control = control, .msg_controllen = sizeof(control)};
    ssize_t size = recvmsg(speaker->fd, &message, 0);
    struct cmsghdr *header = size >= 0 ? CMSG_FIRSTHDR(&message) : NULL;
    if (header != NULL && header->cmsg_level == SOL_PACKET && header->cmsg_type == PACKET_AUXDATA) {
        memcpy(&data, CMSG_DATA(header), sizeof(data));
    }
    unsigned vlan = data.tp_vlan_tci & VLAN_MASK;
    uint32_t bit = UINT32_C(1) << vlan % 32;
    if ((data.tp_status & TP_STATUS_VLAN_VALID) != 0 && (speaker->vlans_filtered[vlan / 32] & bit) == 0) {
        speaker->vlans[(vlan + (data.tp_vlan_tpid == ETH_P_8021AD ? NET_SNOOP_8021AD : 0)) / 32] |= bit;
        speaker->vlans_filtered[vlan / 32] |= bit;
        speaker->filter_is_stale = true;
    }
    return size;
}

bool net_snoop_read(struct net_snoop *speaker, const uint8_t *own)
{
    uint8_t frame[FRAME_MAX];
    char text[NET_SNOOP_TEXT_SIZE] = "";
    bool news = false;
    for (unsigned i = 0; i < READ_FRAMES && speaker->fd >= 0; i++) {
        ssize_t got = frame_read(speaker, frame);
        if (got < 0) {
            break;
        }
        bool is_own = got >= ETH_HLEN &&
                      (own == NULL || memcmp(frame + MAC_SIZE, own, MAC_SIZE) == 0);
        if (is_own && net_snoop_parse(frame, (size_t)got, text)) {
            news |= note(speaker, text);
        }
    }
    return news;
}

unsigned net_snoop_next_vlan(const struct net_snoop *speaker, unsigned after)
{
    for (unsigned vlan = after + 1; vlan < 32 * NET_SNOOP_VLAN_WORDS; vlan = (vlan | 31) + 1) {
        uint32_t bits = speaker->vlans[vlan / 32] >> vlan % 32;
        if (bits != 0) {
            return vlan + (unsigned)__builtin_ctz(bits);
        }
    }
    return 0;
}

size_t net_snoop_vlans_save(const struct net_snoop *speaker, uint32_t ret_words[NET_SNOOP_VLAN_WORDS])
{
    size_t count = 0;
    for (size_t i = 0; i < NET_SNOOP_VLAN_WORDS; i++) {
        ret_words[i] = speaker->vlans[i];
        count = ret_words[i] != 0 ? i + 1 : count;
    }
    return count;
}

void net_snoop_vlans_load(struct net_snoop *speaker, const uint32_t *words, size_t count)
{
    for (size_t i = 0; i < count && i < NET_SNOOP_VLAN_WORDS; i++) {
        speaker->vlans[i] = words[i];
    }
}
