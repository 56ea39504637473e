/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The program is written for its rules, so that it reads no memory of its own:
 *
 *     tags of VLANs -> IPv4, or IPv6 with its extension headers -> TCP -> port -> address
 *
 * Of a fragmented packet only the first fragment has the port: without it, the others are never put together. A frame
 * that ends within its headers, or has more of them than anybody uses, is dropped.
 */
#include "node-agent/vmms/port_guard.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/bpf.h>
#include <linux/if_ether.h>
#include <linux/pkt_cls.h>
#include <string.h>

#include "base/check.h"
#include "base/ebpf.h"

#define FILTER_ID   0xd206u /* the gate of drover-vmm has 0xd205 */
#define TAGS_MAX    4u
#define HEADERS_MAX 8u

static bool same_ports(const struct port_rule *a, const struct port_rule *b)
{
    return a->first == b->first && a->last == b->last;
}

static bool rule_equal(const struct port_rule *a, const struct port_rule *b)
{
    return same_ports(a, b) && a->any_address == b->any_address && memcmp(a->address, b->address, sizeof(a->address)) == 0;
}

void port_rules_add(struct port_rules *rules, const char *address, unsigned first, unsigned last)
{
    static const uint8_t any[16], mapped[12] = {[10] = 0xff, [11] = 0xff};
    struct port_rule rule = {.first = (uint16_t)first, .last = (uint16_t)last};
    if (inet_pton(AF_INET, address, rule.address + sizeof(mapped)) == 1) {
        rule.any_address = memcmp(rule.address, any, sizeof(any)) == 0;
        memcpy(rule.address, mapped, sizeof(mapped));
    } else if (inet_pton(AF_INET6, address, rule.address) != 1 || memcmp(rule.address, any, sizeof(any)) == 0) {
        rule.any_address = true;
    }
    if (rule.any_address) {
        memset(rule.address, 0, sizeof(rule.address));
    }
    for (unsigned i = 0; i < rules->count; i++) {
        if (rule_equal(&rules->rules[i], &rule)) {
            return;
        }
    }
    if (rules->count < PORT_RULES_MAX) {
        rules->rules[rules->count++] = rule;
    }
}

bool port_rules_equal(const struct port_rules *a, const struct port_rules *b)
{
    bool equal = a->count == b->count;
    for (unsigned i = 0; equal && i < a->count; i++) {
        equal = rule_equal(&a->rules[i], &b->rules[i]);
    }
    return equal;
}

/* ---- an assembler: jumps go forward, to labels ------------------------------------------------------------------ */

#define CODE_MAX   4608u
#define LABELS_MAX 512u

struct code {
    struct bpf_insn insns[CODE_MAX];
    uint16_t label_of[CODE_MAX]; /* that this jump goes to; 0: it is none */
    unsigned count;
    unsigned at[LABELS_MAX]; /* where each label stands */
    unsigned labels;
};

static void put(struct code *code, unsigned opcode, unsigned to, unsigned from, int off, int32_t value)
{
    CHECK(code->count < CODE_MAX); /* PORT_RULES_MAX sees to it */
    code->insns[code->count++] = (struct bpf_insn){.code = (uint8_t)opcode,
                                                   .dst_reg = (uint8_t)(to & 0xf),
                                                   .src_reg = (uint8_t)(from & 0xf),
                                                   .off = (int16_t)off,
                                                   .imm = value};
}

static unsigned label(struct code *code)
{
    CHECK(code->labels + 1 < LABELS_MAX);
    return ++code->labels;
}

static void here(struct code *code, unsigned name)
{
    code->at[name] = code->count;
}

/* `kind`: BPF_JEQ...; a comparison of 32 bits with `value`. */
static void jump_if(struct code *code, unsigned kind, unsigned reg, uint32_t value, unsigned name)
{
    put(code, BPF_JMP32 | kind | BPF_K, reg, 0, 0, (int32_t)value);
    code->label_of[code->count - 1] = (uint16_t)name;
}

static void jump(struct code *code, unsigned name)
{
    put(code, BPF_JMP | BPF_JA, 0, 0, 0, 0);
    code->label_of[code->count - 1] = (uint16_t)name;
}

static void calculate(struct code *code, unsigned operation, unsigned reg, int32_t value)
{
    put(code, BPF_ALU64 | operation | BPF_K, reg, 0, 0, value);
}

/* `size`: BPF_B... From the stack into a register. */
static void load(struct code *code, unsigned reg, unsigned size, int stack)
{
    put(code, BPF_LDX | size | BPF_MEM, reg, R10, stack, 0);
}

static void jumps_resolve(struct code *code)
{
    for (unsigned i = 0; i < code->count; i++) {
        if (code->label_of[i] != 0) {
            CHECK(code->at[code->label_of[i]] > i);
            code->insns[i].off = (int16_t)(code->at[code->label_of[i]] - i - 1);
        }
    }
}

/* ---- the program: R6 has the frame, R7 where in it the next header begins ---------------------------------------- */

/* On the stack. */
#define READ     (-32) /* what was read last, 24 bytes at most */
#define ADDRESS  (-48) /* of its destination */
#define FRAGMENT (-56) /* it is the first of some */

struct judge {
    struct code code;
    unsigned pass, drop, four, six, tcp;
};

static void read_frame(struct judge *judge, int distance, int size, int stack)
{
    struct code *code = &judge->code;
    put(code, BPF_ALU64 | BPF_MOV | BPF_X, R1, R6, 0, 0);
    put(code, BPF_ALU64 | BPF_MOV | BPF_X, R2, R7, 0, 0);
    calculate(code, BPF_ADD, R2, distance);
    put(code, BPF_ALU64 | BPF_MOV | BPF_X, R3, R10, 0, 0);
    calculate(code, BPF_ADD, R3, stack);
    calculate(code, BPF_MOV, R4, size);
    put(code, BPF_JMP | BPF_CALL, 0, 0, 0, BPF_FUNC_skb_load_bytes);
    jump_if(code, BPF_JNE, R0, 0, judge->drop);
}

/* The kernel has taken the first tag off already. */
static void judge_tags(struct judge *judge)
{
    struct code *code = &judge->code;
    calculate(code, BPF_MOV, R7, 2 * ETH_ALEN);
    for (unsigned i = 0; i <= TAGS_MAX; i++) {
        unsigned tag = label(code);
        read_frame(judge, 0, 2, READ);
        load(code, R1, BPF_H, READ);
        calculate(code, BPF_ADD, R7, 2);
        jump_if(code, BPF_JEQ, R1, htons(ETH_P_IP), judge->four);
        jump_if(code, BPF_JEQ, R1, htons(ETH_P_IPV6), judge->six);
        jump_if(code, BPF_JEQ, R1, htons(ETH_P_8021Q), tag);
        jump_if(code, BPF_JNE, R1, htons(ETH_P_8021AD), judge->pass);
        here(code, tag);
        calculate(code, BPF_ADD, R7, 2);
    }
    jump(code, judge->drop);
}

static void judge_four(struct judge *judge)
{
    struct code *code = &judge->code;
    here(code, judge->four);
    read_frame(judge, 0, 20, READ);
    load(code, R1, BPF_B, READ + 9);
    jump_if(code, BPF_JNE, R1, IPPROTO_TCP, judge->pass);
    load(code, R1, BPF_H, READ + 6);
    put(code, BPF_ALU64 | BPF_MOV | BPF_X, R2, R1, 0, 0);
    calculate(code, BPF_AND, R2, htons(0x1fff));
    jump_if(code, BPF_JNE, R2, 0, judge->pass); /* a later fragment */
    calculate(code, BPF_AND, R1, htons(0x2000));
    put(code, BPF_STX | BPF_DW | BPF_MEM, R10, R1, FRAGMENT, 0);
    calculate(code, BPF_MOV, R1, 0);
    put(code, BPF_STX | BPF_DW | BPF_MEM, R10, R1, ADDRESS, 0);
    put(code, BPF_ST | BPF_W | BPF_MEM, R10, 0, ADDRESS + 8, (int32_t)htonl(0xffff));
    load(code, R1, BPF_W, READ + 16);
    put(code, BPF_STX | BPF_W | BPF_MEM, R10, R1, ADDRESS + 12, 0);
    load(code, R1, BPF_B, READ);
    calculate(code, BPF_AND, R1, 0xf);
    calculate(code, BPF_LSH, R1, 2);
    put(code, BPF_ALU64 | BPF_ADD | BPF_X, R7, R1, 0, 0);
    jump(code, judge->tcp);
}

/* R8 is the kind of the next header. */
static void judge_extension(struct judge *judge)
{
    static const uint8_t plain[] = {IPPROTO_HOPOPTS, IPPROTO_ROUTING, IPPROTO_DSTOPTS, IPPROTO_MH, 139 /* HIP */, 140 /* Shim6 */};
    struct code *code = &judge->code;
    unsigned fragment = label(code), authentication = label(code), others = label(code), next = label(code);
    jump_if(code, BPF_JEQ, R8, IPPROTO_TCP, judge->tcp);
    jump_if(code, BPF_JEQ, R8, IPPROTO_FRAGMENT, fragment);
    jump_if(code, BPF_JEQ, R8, IPPROTO_AH, authentication);
    for (unsigned i = 0; i < sizeof(plain); i++) {
        jump_if(code, BPF_JEQ, R8, plain[i], others);
    }
    jump(code, judge->pass);

    here(code, fragment);
    read_frame(judge, 0, 4, READ);
    load(code, R1, BPF_H, READ + 2);
    put(code, BPF_ALU64 | BPF_MOV | BPF_X, R2, R1, 0, 0);
    calculate(code, BPF_AND, R2, htons(0xfff8));
    jump_if(code, BPF_JNE, R2, 0, judge->pass);
    put(code, BPF_STX | BPF_DW | BPF_MEM, R10, R1, FRAGMENT, 0);
    load(code, R8, BPF_B, READ);
    calculate(code, BPF_ADD, R7, 8);
    jump(code, next);

    here(code, authentication);
    read_frame(judge, 0, 2, READ);
    load(code, R8, BPF_B, READ);
    load(code, R1, BPF_B, READ + 1);
    calculate(code, BPF_ADD, R1, 2);
    calculate(code, BPF_LSH, R1, 2);
    put(code, BPF_ALU64 | BPF_ADD | BPF_X, R7, R1, 0, 0);
    jump(code, next);

    here(code, others);
    read_frame(judge, 0, 2, READ);
    load(code, R8, BPF_B, READ);
    load(code, R1, BPF_B, READ + 1);
    calculate(code, BPF_ADD, R1, 1);
    calculate(code, BPF_LSH, R1, 3);
    put(code, BPF_ALU64 | BPF_ADD | BPF_X, R7, R1, 0, 0);
    here(code, next);
}

static void judge_six(struct judge *judge)
{
    struct code *code = &judge->code;
    here(code, judge->six);
    calculate(code, BPF_MOV, R1, 0);
    put(code, BPF_STX | BPF_DW | BPF_MEM, R10, R1, FRAGMENT, 0);
    read_frame(judge, 24, 16, ADDRESS);
    read_frame(judge, 6, 1, READ);
    load(code, R8, BPF_B, READ);
    calculate(code, BPF_ADD, R7, 40);
    for (unsigned i = 0; i < HEADERS_MAX; i++) {
        judge_extension(judge);
    }
    jump_if(code, BPF_JNE, R8, IPPROTO_TCP, judge->drop);
}

/* R9 becomes the port, R8 whether the packet opens a connection. Where the flags are in a later fragment, it counts as one that does. */
static void judge_tcp(struct judge *judge)
{
    struct code *code = &judge->code;
    unsigned opens = label(code);
    here(code, judge->tcp);
    read_frame(judge, 0, 14, READ);
    load(code, R9, BPF_H, READ + 2);
    put(code, BPF_ALU | BPF_END | BPF_TO_BE, R9, 0, 0, 16);
    calculate(code, BPF_MOV, R8, 1);
    load(code, R1, BPF_DW, FRAGMENT);
    jump_if(code, BPF_JNE, R1, 0, opens);
    load(code, R1, BPF_B, READ + 13);
    calculate(code, BPF_AND, R1, 0x12); /* SYN, ACK */
    jump_if(code, BPF_JEQ, R1, 0x02, opens);
    calculate(code, BPF_MOV, R8, 0);
    here(code, opens);
}

static void judge_address(struct judge *judge, const struct port_rule *rule)
{
    struct code *code = &judge->code;
    unsigned another = label(code);
    if (rule->any_address) { /* a server in the guest answers its clients, whose ports may be any */
        jump_if(code, BPF_JEQ, R8, 0, another);
    }
    for (int i = 3; i >= 0 && !rule->any_address; i--) { /* the last bytes tell most */
        uint32_t word;
        memcpy(&word, rule->address + 4 * i, sizeof(word));
        load(code, R1, BPF_W, ADDRESS + 4 * i);
        jump_if(code, BPF_JNE, R1, word, another);
    }
    jump(code, judge->drop);
    here(code, another);
}

/* Each range of ports once, and then all of its addresses. */
static void judge_ports(struct judge *judge, const struct port_rules *rules)
{
    struct code *code = &judge->code;
    for (unsigned i = 0; i < rules->count; i++) {
        unsigned before = 0;
        while (before < i && !same_ports(&rules->rules[before], &rules->rules[i])) {
            before++;
        }
        if (before < i) {
            continue;
        }
        unsigned others = label(code);
        jump_if(code, BPF_JLT, R9, rules->rules[i].first, others);
        jump_if(code, BPF_JGT, R9, rules->rules[i].last, others);
        for (unsigned k = i; k < rules->count; k++) {
            if (same_ports(&rules->rules[k], &rules->rules[i])) {
                judge_address(judge, &rules->rules[k]);
            }
        }
        here(code, others);
    }
}

int port_guard_load(const struct port_rules *rules)
{
    struct judge judge = {0};
    struct code *code = &judge.code;
    judge.pass = label(code);
    judge.drop = label(code);
    judge.four = label(code);
    judge.six = label(code);
    judge.tcp = label(code);
    put(code, BPF_ALU64 | BPF_MOV | BPF_X, R6, R1, 0, 0);
    judge_tags(&judge);
    judge_four(&judge);
    judge_six(&judge);
    judge_tcp(&judge);
    judge_ports(&judge, rules);
    here(code, judge.pass);
    calculate(code, BPF_MOV, R0, TC_ACT_UNSPEC);
    put(code, BPF_JMP | BPF_EXIT, 0, 0, 0, 0);
    here(code, judge.drop);
    calculate(code, BPF_MOV, R0, TC_ACT_SHOT);
    put(code, BPF_JMP | BPF_EXIT, 0, 0, 0, 0);
    jumps_resolve(code);
    return ebpf_load(BPF_PROG_TYPE_SCHED_CLS, code->insns, code->count, "drover_ports");
}

/* ---- its place --------------------------------------------------------------------------------------------------- */

int port_guard_put(const char *tap, int program_fd)
{
    return ebpf_ingress_put(tap, FILTER_ID, program_fd, "drover-ports");
}

void port_guard_remove(const char *tap)
{
    ebpf_ingress_remove(tap, FILTER_ID);
}
