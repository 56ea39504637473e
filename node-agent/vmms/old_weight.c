/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/vmms/old_weight.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "base/limits.h"
#include "proto/cpu_weight.h"

/* The path of the process's cgroup v2, within `text`; NULL: it has none. */
static const char *find_cgroup(const char *root, int pid, char text[LIMIT_PATH_SIZE])
{
    char path[LIMIT_PATH_SIZE];
    (void)snprintf(path, sizeof(path), "%s/proc/%d/cgroup", root, pid);
    (void)file_read_line(path, text, LIMIT_PATH_SIZE); /* empty after an error */
    return strncmp(text, "0::/", 4) == 0 ? text + 3 : NULL;
}

/* It is called NAME, or NAME.PID (vmm/host/cgroup.h). Otherwise the VMM shares the cgroup of the service. */
static bool is_own(const char *cgroup, const char *name)
{
    const char *last = strrchr(cgroup, '/') + 1;
    if (strncmp(last, name, strlen(name)) != 0) {
        return false;
    }
    const char *rest = last + strlen(name);
    return rest[0] == '\0' || (rest[0] == '.' && rest[1 + strspn(rest + 1, "0123456789")] == '\0');
}

bool old_weight_correct(const char *root, const Drover__VmStatus *status, unsigned weight)
{
    char text[LIMIT_PATH_SIZE], path[2 * LIMIT_PATH_SIZE];
    const char *cgroup = status->weighs_vcpus ? NULL : find_cgroup(root, status->pid, text);
    if (cgroup == NULL || status->name[0] == '\0' || !is_own(cgroup, status->name)) {
        return false;
    }
    (void)snprintf(path, sizeof(path), "%s/sys/fs/cgroup%s/cpu.weight", root, cgroup);
    CLEANUP(cleanup_fd) int fd = open(path, O_WRONLY | O_CLOEXEC);
    return fd >= 0 && dprintf(fd, "%u", cpu_weight_of_vm(weight, status->cpus)) > 0;
}
