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
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/check.h"
#include "base/netlink.h"

#define LOAD_ATTEMPTS 100U
/* The first filter with a verdict ends the chain, and a port mirror or a policer has one. */
#define FIRST_PRIORITY 1U

int ebpf_call(enum bpf_cmd command, union bpf_attr *attr)
{
    int rv = (int)syscall(SYS_bpf, command, attr, sizeof(*attr));
    return rv < 0 ? -errno : rv;
}

int ebpf_map_create(enum bpf_map_type type, uint32_t key_size, uint32_t value_size, uint32_t entries, uint32_t flags)
{
    union bpf_attr attr;
    memset(&attr, 0, sizeof(attr));
    attr.map_type = type;
    attr.key_size = key_size;
    attr.value_size = value_size;
    attr.max_entries = entries;
    attr.map_flags = flags;
    return ebpf_call(BPF_MAP_CREATE, &attr);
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
    union bpf_attr attr;
    memset(&attr, 0, sizeof(attr));
    attr.prog_type = type;
    attr.insns = (uintptr_t)program;
    attr.insn_cnt = (uint32_t)count;
    attr.license = (uintptr_t)"Apache-2.0";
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

static int filter_put(struct tcmsg filter, int program_fd, const char *name)
{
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

static void filter_remove(struct tcmsg filter)
{
    struct netlink_request request;
    netlink_request_init(&request, RTM_DELTFILTER, 0, &filter, sizeof(filter));
    netlink_put_string(&request, TCA_KIND, "bpf");
    (void)netlink_route_call(&request); /* usually there is none */
}

/* Releases before 0.3.0 use the ID as the priority. So does this one if another kind of filter has the first. */
int ebpf_ingress_put(const char *device, unsigned id, int program_fd, const char *name)
{
    int rv = hook_make(device);
    if (rv != 0) {
        return rv;
    }
    rv = filter_put(filter_of(device, FIRST_PRIORITY, id), program_fd, name);
    if (rv == 0) {
        filter_remove(filter_of(device, id, 0));
    }
    return rv == -EINVAL ? filter_put(filter_of(device, id, 1), program_fd, name) : rv;
}

void ebpf_ingress_remove(const char *device, unsigned id)
{
    filter_remove(filter_of(device, FIRST_PRIORITY, id));
    filter_remove(filter_of(device, id, 0));
}
