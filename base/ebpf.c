/* SPDX-License-Identifier: Apache-2.0 */
#include "base/ebpf.h"

#include <errno.h>
#include <linux/if_ether.h>
#include <linux/pkt_cls.h>
#include <linux/pkt_sched.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/check.h"
#include "base/netlink.h"

#define LOAD_ATTEMPTS 100U

int ebpf_call(enum bpf_cmd command, union bpf_attr *attr)
{
    int rv = (int)syscall(SYS_bpf, command, attr, sizeof(*attr));
    return rv < 0 ? -errno : rv;
}

size_t ebpf_link(struct bpf_insn *program, size_t count)
{
    int places[EBPF_LABELS_MAX] = {0}, kept = 0;
    for (size_t i = 0; i < count; i++) {
        if (program[i].code == EBPF_LABEL_CODE) {
            CHECK(program[i].off < EBPF_LABELS_MAX);
            places[program[i].off] = kept;
        } else {
            program[kept++] = program[i];
        }
    }
    for (int i = 0; i < kept; i++) {
        unsigned kind = BPF_CLASS(program[i].code), operation = BPF_OP(program[i].code);
        if ((kind == BPF_JMP || kind == BPF_JMP32) && operation != BPF_CALL && operation != BPF_EXIT) {
            CHECK(program[i].off < EBPF_LABELS_MAX && places[program[i].off] != 0);
            program[i].off = (int16_t)(places[program[i].off] - i - 1);
        }
    }
    return (size_t)kept;
}

int ebpf_load(enum bpf_prog_type type, const struct bpf_insn *program, size_t count, const char *name)
{
    union bpf_attr attr = {.prog_type = type,
                           .insns = (uintptr_t)program,
                           .insn_cnt = (uint32_t)count,
                           .license = (uintptr_t)"Apache-2.0"};
    (void)snprintf(attr.prog_name, sizeof(attr.prog_name), "%s", name);
    int rv = -EAGAIN; /* the verifier gives up with this when a signal is pending, despite SA_RESTART */
    for (unsigned attempt = 0; rv == -EAGAIN && attempt < LOAD_ATTEMPTS; attempt++) {
        rv = ebpf_call(BPF_PROG_LOAD, &attr);
    }
    return rv;
}

/* Adds the clsact qdisc, to which programs are attached. It stays on the device. */
static int hook_make(const char *device)
{
    const struct tcmsg qdisc = {
        .tcm_ifindex = (int)if_nametoindex(device), .tcm_parent = TC_H_CLSACT, .tcm_handle = TC_H_MAKE(TC_H_CLSACT, 0)};
    struct netlink_request request;
    netlink_request_init(&request, RTM_NEWQDISC, NLM_F_CREATE | NLM_F_EXCL, &qdisc, sizeof(qdisc));
    netlink_put_string(&request, TCA_KIND, "clsact");
    int rv = netlink_route_call(&request);
    return rv == -EEXIST ? 0 : rv;
}

static struct tcmsg filter_of(const char *device, unsigned priority, uint32_t handle)
{
    return (struct tcmsg){.tcm_ifindex = (int)if_nametoindex(device),
                          .tcm_handle = handle,
                          .tcm_parent = TC_H_MAKE(TC_H_CLSACT, TC_H_MIN_INGRESS),
                          .tcm_info = TC_H_MAKE(priority << 16, (uint32_t)__builtin_bswap16(ETH_P_ALL))};
}

int ebpf_ingress_put(const char *device, unsigned priority, int program_fd, const char *name)
{
    int rv = hook_make(device);
    if (rv != 0) {
        return rv;
    }
    const struct tcmsg filter = filter_of(device, priority, 1);
    struct netlink_request request;
    netlink_request_init(&request, RTM_NEWTFILTER, NLM_F_CREATE, &filter, sizeof(filter));
    netlink_put_string(&request, TCA_KIND, "bpf");
    struct nlattr *options = netlink_nest_start(&request, TCA_OPTIONS);
    netlink_put_u32(&request, TCA_BPF_FD, (uint32_t)program_fd);
    netlink_put_string(&request, TCA_BPF_NAME, name);
    netlink_put_u32(&request, TCA_BPF_FLAGS, TCA_BPF_FLAG_ACT_DIRECT);
    netlink_nest_end(&request, options);
    return netlink_route_call(&request);
}

int ebpf_ingress_remove(const char *device, unsigned priority)
{
    const struct tcmsg filter = filter_of(device, priority, 0);
    struct netlink_request request;
    netlink_request_init(&request, RTM_DELTFILTER, 0, &filter, sizeof(filter));
    return netlink_route_call(&request);
}
