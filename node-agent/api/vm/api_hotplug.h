/* SPDX-License-Identifier: Apache-2.0 */
/* Lets a request wait for the devices that it has added to a running VM, so that every client learns of a failure. */
#ifndef DROVER_NODE_AGENT_API_VM_API_HOTPLUG_H
#define DROVER_NODE_AGENT_API_VM_API_HOTPLUG_H

#include <stdbool.h>
#include <stdint.h>

#include "base/limits.h"
#include "proto/cluster.pb-c.h"

struct api_call;

/* Part of the request's context. */
struct api_hotplug {
    uint64_t after_index; /* the change is later in the log */
    uint64_t until_ms;    /* 0: it is not waiting */
    size_t count;
    char devices[LIMIT_VM_DISKS + LIMIT_VM_CDROMS + LIMIT_VM_NICS]
                [LIMIT_PATH_SIZE]; /* path or MAC; "": a NIC without one */
};

/* Before `spec` is proposed for the running `vm`. */
void api_hotplug_note(struct api_hotplug *plug, const struct api_call *call, const Drover__VmRecord *vm,
                      const Drover__VmSpec *spec);
/* Afterwards. False: the call has failed, or its handler will be called again. */
bool api_hotplug_settled(struct api_hotplug *plug, struct api_call *call, const Drover__VmRecord *vm);

#endif
