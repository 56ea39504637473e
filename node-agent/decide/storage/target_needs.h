/* SPDX-License-Identifier: Apache-2.0 */
/* The files and bridges that a VM needs on the target of its migration. They are checked before its replicas move there. Pure. */
#ifndef DROVER_NODE_AGENT_DECIDE_STORAGE_TARGET_NEEDS_H
#define DROVER_NODE_AGENT_DECIDE_STORAGE_TARGET_NEEDS_H

#include <stddef.h>

#include "base/limits.h"
#include "proto/cluster.pb-c.h"

#define TARGET_NEEDS_MAX       (2 * LIMIT_VM_DISKS + LIMIT_VM_NICS + 4)
#define TARGET_NEEDS_TEXT_SIZE 48

struct target_needs {
    const char *words[2 * TARGET_NEEDS_MAX + 1]; /* a path that must exist and its name for users, in turn; then NULL */
    size_t count;                                /* of words */
    char bridge_texts[LIMIT_VM_NICS][2][TARGET_NEEDS_TEXT_SIZE];
};

/* `default_bridge` is the target's, or empty if it has none configured. The words point into `spec` and `ret_needs`. */
void target_needs_list(const Drover__VmSpec *spec, const char *default_bridge, struct target_needs *ret_needs);

#endif
