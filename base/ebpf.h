/* SPDX-License-Identifier: Apache-2.0 */
/* Writes, loads and attaches eBPF programs (bpf(2), tc-bpf(8)). Needs root. Any thread. */
#ifndef DROVER_BASE_EBPF_H
#define DROVER_BASE_EBPF_H

#include <linux/bpf.h>
#include <stddef.h>
#include <stdint.h>

enum { R0, R1, R2, R3, R4, R5, R6, R7, R8, R9, R10 };

#define EBPF_LABELS_MAX 16
#define EBPF_LABEL_CODE 0xff /* no instruction has it */

#define INSN(opcode, to, from, distance, value) ((struct bpf_insn){opcode, to, from, distance, value})

#define ALU(operation, to, value)     INSN(BPF_ALU64 | (operation) | BPF_K, to, 0, 0, value)
#define ALUX(operation, to, from)     INSN(BPF_ALU64 | (operation) | BPF_X, to, from, 0, 0)
#define LOAD(size, to, from, at)      INSN(BPF_LDX | (size) | BPF_MEM, to, from, at, 0)
#define STORE(size, to, at, from)     INSN(BPF_STX | (size) | BPF_MEM, to, from, at, 0)
#define CALL(function)                INSN(BPF_JMP | BPF_CALL, 0, 0, 0, BPF_FUNC_##function)
#define EXIT                          INSN(BPF_JMP | BPF_EXIT, 0, 0, 0, 0)
#define LABEL(label)                  INSN(EBPF_LABEL_CODE, 0, 0, label, 0)
#define JUMP(kind, a, value, label)   INSN(BPF_JMP | (kind) | BPF_K, a, 0, label, value)
#define JUMP32(kind, a, value, label) INSN(BPF_JMP32 | (kind) | BPF_K, a, 0, label, value)
#define JUMPX(kind, a, b, label)      INSN(BPF_JMP | (kind) | BPF_X, a, b, label, 0)

/* The next two expect the frame in R6. FRAME_READ copies to the stack, and jumps if the frame is too short. */
#define FRAME_FIELD(to, field) LOAD(BPF_W, to, R6, offsetof(struct __sk_buff, field))
#define FRAME_READ(offset, size, stack, label)                                                                         \
    ALUX(BPF_MOV, R1, R6), ALU(BPF_MOV, R2, offset), ALUX(BPF_MOV, R3, R10), ALU(BPF_ADD, R3, stack),                  \
        ALU(BPF_MOV, R4, size), CALL(skb_load_bytes), JUMP(BPF_JNE, R0, 0, label)
/* Points R0 at the value of the key on the stack, or jumps. */
#define MAP_LOOKUP(map_fd, stack, label)                                                                               \
    INSN(BPF_LD | BPF_DW | BPF_IMM, R1, BPF_PSEUDO_MAP_FD, 0, map_fd), INSN(0, 0, 0, 0, 0), ALUX(BPF_MOV, R2, R10),    \
        ALU(BPF_ADD, R2, stack), CALL(map_lookup_elem), JUMP(BPF_JEQ, R0, 0, label)

/* Returns the command's result, or -errno. Unused bytes of `attr` must be zero, which an initializer does not ensure. */
int ebpf_call(enum bpf_cmd command, union bpf_attr *attr);
/* Returns a descriptor, or -errno. */
int ebpf_map_create(enum bpf_map_type type, uint32_t key_size, uint32_t value_size, uint32_t entries, uint32_t flags);
/* Replaces the labels by distances, and returns the remaining number of instructions. */
size_t ebpf_link(struct bpf_insn *program, size_t count);
/* Returns a descriptor, or -errno. `name` has at most 15 characters. */
int ebpf_load(enum bpf_prog_type type, const struct bpf_insn *program, size_t count, const char *name);

/*
 * Attaches a BPF_PROG_TYPE_SCHED_CLS to what comes in by a device, until that is deleted. It replaces the program of
 * the same ID (2 to 65535) without a gap. These programs run in any order, ahead of filters that others add without
 * a priority. TC_ACT_UNSPEC leaves a frame to the next.
 */
int ebpf_ingress_put(const char *device, unsigned id, int program_fd, const char *name);
/* Does nothing where there is none. */
void ebpf_ingress_remove(const char *device, unsigned id);

#endif
