/* SPDX-License-Identifier: Apache-2.0 */
/* The gate's program, and its page (bpf(2)). */
#include "vmm/host/net_guard.h"

#include <assert.h>
#include <errno.h>
#include <linux/if_ether.h>
#include <linux/if_tun.h>
#include <linux/pkt_cls.h>
#include <net/if.h>
#include <netinet/icmp6.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/ebpf.h"
#include "base/err.h"
#include "vmm/host/net_samples.h"

#define PAGE_BYTES   4096
#define FILTER_ID    0xd205u /* of our filter on the tap: how it is found again */
#define NAME_SIZE    16
/* 00:00:5e:00:01 and :02 as they stand in a frame, see net_filter.c. */
#define VIRTUAL_ROUTER   0x005e0000
#define VIRTUAL_ROUTER_4 1
#define VIRTUAL_ROUTER_6 2

/* What the program reads; shared with the kernel. */
struct frame_gate {
    _Atomic(uint64_t) deadline_ns;
    _Atomic(uint64_t) source; /* six bytes as they stand in the frame, 0: all pass */
    _Atomic(uint64_t) spoofed;
    struct net_samples samples;
};

static_assert(sizeof(struct frame_gate) <= PAGE_BYTES, "one page is mapped");

struct net_guard {
    char tap[NAME_SIZE];
    struct frame_gate *gate;
};

/* ---- the program ---------------------------------------------------------- */

#define GATE(field) offsetof(struct frame_gate, field)
#define HASH_FACTOR 0x61c88647

enum { IN_TIME, SPOOFED, DROP, ALLOWED, HASH, PROBE, FREE_SLOT, SAMPLED, COPY, PASS };
/* On the stack. */
enum { SCRATCH = -8, SOURCE = -16 };

/* Puts the frame into R6, the gate into R8 and the source address into R7. */
#define BEGIN(map_fd, failed)                                                            \
    ALUX(BPF_MOV, R6, R1),                                                               \
    ALU(BPF_MOV, R0, 0),                                                                 \
    STORE(BPF_DW, R10, SCRATCH, R0),                                                     \
    STORE(BPF_DW, R10, SOURCE, R0),                                                      \
    MAP_LOOKUP(map_fd, SCRATCH, failed),                                                 \
    ALUX(BPF_MOV, R8, R0),                                                               \
    FRAME_READ(ETH_ALEN, ETH_ALEN, SOURCE, failed),                                      \
    LOAD(BPF_DW, R7, R10, SOURCE)

/* Adds the VLAN to R7, and enters that sender into a table, unless it is there. */
#define SAMPLE_SENDER(table, bits)                                                       \
    FRAME_FIELD(R1, vlan_present),                                                       \
    JUMP(BPF_JEQ, R1, 0, HASH),                                                          \
    FRAME_FIELD(R1, vlan_tci),                                                           \
    ALU(BPF_AND, R1, NET_VLAN_MASK),                                                     \
    FRAME_FIELD(R2, vlan_proto),                                                         \
    JUMP(BPF_JNE, R2, htons(ETH_P_8021AD), HASH),                                        \
    ALU(BPF_OR, R1, NET_VLAN_8021AD),                                                    \
    LABEL(HASH),                                                                         \
    ALU(BPF_LSH, R1, NET_SENDER_VLAN_SHIFT),                                             \
    ALUX(BPF_OR, R7, R1),                                                                \
    ALUX(BPF_MOV, R1, R7),                                                               \
    ALU(BPF_MUL, R1, HASH_FACTOR),                                                       \
    ALU(BPF_MUL, R1, HASH_FACTOR),                                                       \
    ALU(BPF_RSH, R1, 64 - (bits)),                                                       \
    ALU(BPF_LSH, R1, 3),                                                                 \
    ALUX(BPF_ADD, R1, R8),                                                               \
    ALU(BPF_MOV, R3, NET_SAMPLES_PROBES),                                                \
    LABEL(PROBE),                                                                        \
    LOAD(BPF_DW, R2, R1, GATE(table)),                                                   \
    JUMPX(BPF_JEQ, R2, R7, SAMPLED),                                                     \
    JUMP(BPF_JEQ, R2, 0, FREE_SLOT),                                                     \
    ALU(BPF_ADD, R1, sizeof(uint64_t)),                                                  \
    ALU(BPF_SUB, R3, 1),                                                                 \
    JUMP(BPF_JNE, R3, 0, PROBE),                                                         \
    JUMP(BPF_JA, 0, 0, SAMPLED),                                                         \
    LABEL(FREE_SLOT),                                                                    \
    STORE(BPF_DW, R1, GATE(table), R7),                                                  \
    LABEL(SAMPLED)

/* Copies the frame, whose EtherType is in R9, if it is ARP or neighbour discovery. */
#define SAMPLE_FRAME                                                                     \
    ALU(BPF_MOV, R7, NET_ARP_SIZE),                                                      \
    JUMP(BPF_JEQ, R9, htons(ETH_P_ARP), COPY),                                           \
    JUMP(BPF_JNE, R9, htons(ETH_P_IPV6), PASS),                                          \
    FRAME_READ(ETH_HLEN + 6, 1, SCRATCH, PASS),                                          \
    LOAD(BPF_B, R1, R10, SCRATCH),                                                       \
    JUMP(BPF_JNE, R1, IPPROTO_ICMPV6, PASS),                                             \
    FRAME_READ(ETH_HLEN + 40, 1, SCRATCH, PASS),                                         \
    LOAD(BPF_B, R1, R10, SCRATCH),                                                       \
    JUMP(BPF_JLT, R1, ND_NEIGHBOR_SOLICIT, PASS),                                        \
    JUMP(BPF_JGT, R1, ND_NEIGHBOR_ADVERT, PASS),                                         \
    ALU(BPF_MOV, R7, NET_NEIGHBOUR_SIZE),                                                \
    LABEL(COPY),                                                                         \
    ALU(BPF_MOV, R1, 1),                                                                 \
    INSN(BPF_STX | BPF_DW | BPF_ATOMIC, R8, R1, GATE(samples.frame_count), BPF_ADD | BPF_FETCH), \
    ALU(BPF_AND, R1, NET_SAMPLES_FRAMES - 1),                                            \
    ALU(BPF_MUL, R1, sizeof(struct net_sample_frame)),                                   \
    ALUX(BPF_ADD, R8, R1),                                                               \
    LOAD(BPF_H, R1, R8, GATE(samples.frames[0].size)),                                   \
    JUMP(BPF_JNE, R1, 0, PASS),                                                          \
    ALUX(BPF_MOV, R1, R6),                                                               \
    ALU(BPF_MOV, R2, 0),                                                                 \
    ALUX(BPF_MOV, R3, R8),                                                               \
    ALU(BPF_ADD, R3, GATE(samples.frames[0].data)),                                      \
    ALUX(BPF_MOV, R4, R7),                                                               \
    CALL(skb_load_bytes),                                                                \
    JUMP(BPF_JNE, R0, 0, PASS),                                                          \
    STORE(BPF_H, R8, GATE(samples.frames[0].size), R7)

static int map_create(void)
{
    return ebpf_map_create(BPF_MAP_TYPE_ARRAY, sizeof(uint32_t), sizeof(struct frame_gate), 1, BPF_F_MMAPABLE);
}

static int program_load(int map_fd)
{
    struct bpf_insn program[] = {
        BEGIN(map_fd, DROP),
        LOAD(BPF_DW, R9, R8, GATE(deadline_ns)),
        JUMP(BPF_JEQ, R9, -1, IN_TIME),
        CALL(ktime_get_boot_ns),
        JUMPX(BPF_JGE, R0, R9, DROP),
        LABEL(IN_TIME),
        LOAD(BPF_DW, R9, R8, GATE(source)),
        JUMP(BPF_JEQ, R9, 0, ALLOWED),
        JUMPX(BPF_JEQ, R7, R9, ALLOWED),
        JUMP32(BPF_JNE, R7, VIRTUAL_ROUTER, SPOOFED),
        LOAD(BPF_B, R1, R10, SOURCE + 4),
        JUMP(BPF_JEQ, R1, VIRTUAL_ROUTER_4, ALLOWED),
        JUMP(BPF_JEQ, R1, VIRTUAL_ROUTER_6, ALLOWED),
        LABEL(SPOOFED),
        ALU(BPF_MOV, R1, 1),
        INSN(BPF_STX | BPF_DW | BPF_ATOMIC, R8, R1, GATE(spoofed), BPF_ADD),
        LABEL(DROP),
        ALU(BPF_MOV, R0, TC_ACT_SHOT),
        EXIT,
        LABEL(ALLOWED),
        LOAD(BPF_DW, R7, R10, SOURCE), /* so the verifier follows the rest only once */
        FRAME_FIELD(R9, protocol),
        JUMP(BPF_JEQ, R9, htons(ETH_P_RARP), PASS), /* announcements must not keep an address alive */
        SAMPLE_SENDER(samples.sent, NET_SAMPLES_SENT_BITS),
        SAMPLE_FRAME,
        LABEL(PASS),
        ALU(BPF_MOV, R0, TC_ACT_UNSPEC),
        EXIT,
    };
    size_t count = ebpf_link(program, sizeof(program) / sizeof(program[0]));

    return ebpf_load(BPF_PROG_TYPE_SCHED_CLS, program, count, "drover_guard");
}

/* This filter passes every frame, so it does no harm on a tap that outlives the VMM. */
static int received_sample(int map_fd, int tap_fd)
{
    struct bpf_insn program[] = {
        BEGIN(map_fd, SAMPLED),
        FRAME_READ(0, 1, SCRATCH, SAMPLED),
        LOAD(BPF_B, R1, R10, SCRATCH),
        ALU(BPF_AND, R1, 1),
        JUMP(BPF_JEQ, R1, 0, SAMPLED),
        SAMPLE_SENDER(samples.received, NET_SAMPLES_RECEIVED_BITS),
        FRAME_FIELD(R0, len),
        EXIT,
    };
    size_t count = ebpf_link(program, sizeof(program) / sizeof(program[0]));
    CLEANUP(cleanup_fd) int fd = ebpf_load(BPF_PROG_TYPE_SOCKET_FILTER, program, count, "drover_samples");

    return fd < 0 ? fd : ioctl(tap_fd, TUNSETFILTEREBPF, &fd) < 0 ? -errno : 0;
}

void net_guard_clean(const char *tap)
{
    ebpf_ingress_remove(tap, FILTER_ID);
}

/* ---- all of it ------------------------------------------------------------ */

static int guard_start(struct net_guard *guard, int tap_fd)
{
    CLEANUP(cleanup_fd) int map_fd = map_create();
    CLEANUP(cleanup_fd) int program_fd = map_fd < 0 ? map_fd : program_load(map_fd);
    void *page;

    if (program_fd < 0) {
        return program_fd;
    }
    page = mmap(NULL, PAGE_BYTES, PROT_READ | PROT_WRITE, MAP_SHARED, map_fd, 0);
    if (page == MAP_FAILED) {
        return -errno;
    }
    guard->gate = page;
    net_guard_clean(guard->tap);
    int ret = tap_fd >= 0 ? received_sample(map_fd, tap_fd) : 0;
    return ret < 0 ? ret : ebpf_ingress_put(guard->tap, FILTER_ID, program_fd, "drover-guard");
}

int net_guard_create(const char *tap, struct net_guard **ret_guard, struct error *err)
{
    return net_guard_create_with(tap, -1, ret_guard, err);
}

int net_guard_create_with(const char *tap, int tap_fd, struct net_guard **ret_guard, struct error *err)
{
    struct net_guard *guard = calloc(1, sizeof(*guard));
    int ret;

    if (guard == NULL) {
        return error_set(err, -ENOMEM, "out of memory for tap %s", tap);
    }
    (void)snprintf(guard->tap, sizeof(guard->tap), "%s", tap);
    ret = if_nametoindex(tap) != 0 ? guard_start(guard, tap_fd) : -ENODEV;
    if (ret < 0) {
        if (guard->gate != NULL) {
            (void)munmap(guard->gate, PAGE_BYTES);
        }
        free(guard);
        return error_set(err, ret,
                         "cannot attach the source MAC filter to tap %s: %s: run as root on a kernel with "
                         "cls_bpf and clsact, or use vhost=off",
                         tap, err_text(ret));
    }
    *ret_guard = guard;
    return 0;
}

struct net_samples *net_guard_samples(struct net_guard *guard)
{
    return &guard->gate->samples;
}

static void guard_let_go(struct net_guard *guard, uint64_t deadline_ns)
{
    net_guard_deadline_set(guard, deadline_ns);
    (void)munmap(guard->gate, PAGE_BYTES);
    free(guard);
}

void net_guard_free(struct net_guard *guard)
{
    if (guard != NULL) {
        guard_let_go(guard, 0);
    }
}

void net_guard_leave_open(struct net_guard *guard)
{
    if (guard != NULL) {
        net_guard_mac_set(guard, NULL);
        guard_let_go(guard, UINT64_MAX);
    }
}

void net_guard_deadline_set(struct net_guard *guard, uint64_t deadline_ns)
{
    atomic_store(&guard->gate->deadline_ns, deadline_ns);
}

void net_guard_mac_set(struct net_guard *guard, const uint8_t *mac)
{
    uint64_t source = 0;

    if (mac != NULL) {
        memcpy(&source, mac, ETH_ALEN);
    }
    atomic_store(&guard->gate->source, source);
}

uint64_t net_guard_spoofed(const struct net_guard *guard)
{
    return atomic_load(&guard->gate->spoofed);
}
