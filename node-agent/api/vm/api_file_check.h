/* SPDX-License-Identifier: Apache-2.0 */
/* Before a request stops a VM or changes its devices, asks hosts whether they can open the VM's files. */
#ifndef DROVER_NODE_AGENT_API_VM_API_FILE_CHECK_H
#define DROVER_NODE_AGENT_API_VM_API_FILE_CHECK_H

#include <stdbool.h>
#include <stdint.h>

#include "base/limits.h"
#include "proto/cluster.pb-c.h"

struct api_call;

enum api_file_check_scope {
    API_FILE_CHECK_START,   /* what a start needs, and new CD-ROMs */
    API_FILE_CHECK_RESTORE, /* no CD-ROMs */
    API_FILE_CHECK_HOTPLUG, /* only new disks and CD-ROMs */
};

struct api_file_check_host {
    struct api_file_check *check;
    uint64_t host_id;
    bool can_open;     /* it has said so */
    char problem[240]; /* "PATH: CAUSE"; "": none, or the host cannot tell */
};

/* Part of the request's context. */
struct api_file_check {
    struct api_call *call;
    enum api_file_check_scope scope;
    unsigned count, pending;
    struct api_file_check_host hosts[LIMIT_HOSTS];
};

/* Asks one host, or with 0 all; none twice. True: the handler must return, and is called again with the answers. */
bool api_file_check_ask(struct api_file_check *check, struct api_call *call, const Drover__VmRecord *vm,
                        const Drover__VmSpec *spec, uint64_t host_id);
/* That host's answer if it has a problem, or with 0 the first such answer; else NULL. */
const struct api_file_check_host *api_file_check_problem(const struct api_file_check *check, uint64_t host_id);
bool api_file_check_can_open(const struct api_file_check *check, uint64_t host_id);

#endif
