/* SPDX-License-Identifier: Apache-2.0 */
#include "container/group.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdalign.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "vmm/host/cgroup.h"

#define ROOT    "root"
#define HELPERS "../drover.helpers" /* no guest's name has a dot */
/* A process needs some 16 KiB of the memory limit, so these only keep a large container from using up the host's IDs. */
#define PROCESSES_MAX   65536u
#define DEPTH_MAX       "32"
#define DESCENDANTS_MAX "4096"

uint64_t group_number(int fd, const char *file, const char *key)
{
    char text[4096];
    (void)file_read_text_in(fd, file, text, sizeof(text)); /* empty after an error */
    size_t length = strlen(key);
    const char *line = text;
    while (line != NULL && length > 0 && (strncmp(line, key, length) != 0 || line[length] != ' ')) {
        line = strchr(line, '\n');
        line = line != NULL ? line + 1 : NULL;
    }
    return line != NULL ? strtoull(line + length, NULL, 10) : 0;
}

/* The container could undo an affinity that it has merely inherited. */
static int cpus_restrict(int fd, const char *list, struct error *err)
{
    int rv = file_write_text_in(fd, "../../cgroup.subtree_control", "+cpuset");
    rv = rv != 0 ? rv : file_write_text_in(fd, "../cgroup.subtree_control", "+cpuset");
    rv = rv != 0 ? rv : file_write_text_in(fd, "cpuset.cpus", list);
    return rv == 0 ? 0
                   : error_set(err, rv, "cannot restrict the container to the CPUs %s: %s; change --cpu-affinity", list,
                               err_text(rv));
}

static int configure(const Drover__VmSpec *spec, int fd, struct error *err)
{
    static const char *const controllers[] = {"+cpu", "+memory", "+pids"};
    for (size_t i = 0; i < sizeof(controllers) / sizeof(controllers[0]); i++) {
        (void)file_write_text_in(fd, "cgroup.subtree_control",
                                 controllers[i]); /* for its own services, where the host has them */
    }
    (void)file_write_text_in(fd, "memory.swap.max", "0"); /* absent without swap accounting */
    /* Despite droverd's umask: to mount its cgroup namespace, the container's root user looks up this path. */
    int rv = fchmod(fd, 0755) == 0 && fchmodat(fd, "..", 0755, 0) == 0 ? 0 : -errno;
    rv = rv != 0 ? rv : file_write_text_in(fd, "cgroup.max.depth", DEPTH_MAX);
    rv = rv != 0 ? rv : file_write_text_in(fd, "cgroup.max.descendants", DESCENDANTS_MAX);
    rv = rv != 0 ? rv : mkdirat(fd, HELPERS, 0755) == 0 || errno == EEXIST ? 0 : -errno;
    rv = rv != 0 ? rv : file_write_text_in(fd, HELPERS "/cgroup.procs", "0");
    if (rv != 0) {
        return error_set(err, rv, "cannot set up the container's cgroup: %s", err_text(rv));
    }
    /* This one group serves the leases and the disks of all containers. A host without the controller is refused earlier. */
    (void)file_write_text_in(fd, HELPERS "/cpu.weight", "10000");
    return spec->cpu_affinity[0] != '\0' ? cpus_restrict(fd, spec->cpu_affinity, err) : 0;
}

int group_create(const Drover__VmSpec *spec, struct group *ret_group, struct error *err)
{
    unsigned cpus_percent = spec->cpus * 100;
    const struct cgroup_limits limits = {
        .cpu_weight = spec->cpu_weight,
        .vcpus = spec->cpus,
        .cpu_quota_percent = spec->cpu_quota != 0 && spec->cpu_quota < cpus_percent ? spec->cpu_quota : cpus_percent,
        .memory_max_bytes = spec->memory_bytes,
        .processes_max = spec->memory_bytes != 0 ? PROCESSES_MAX : 0,
    };
    struct group group = {.fd = -1};
    int rv = cgroup_create(spec->name, &limits, &group.cgroup, err);
    if (rv != 0) {
        return rv != DROVER_EBADINPUT
                   ? rv
                   : error_set(err, rv,
                               "containers need cgroup v2 with the cpu, memory and pids controllers: "
                               "remove systemd.unified_cgroup_hierarchy=0 and cgroup_disable from the host's kernel "
                               "command line");
    }
    char path[LIMIT_PATH_SIZE];
    (void)snprintf(path, sizeof(path), "/sys/fs/cgroup%s", cgroup_path(group.cgroup));
    group.fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    /* With a child, the group is not taken for a stale one while it is empty. */
    rv = group.fd < 0 || (mkdirat(group.fd, ROOT, 0755) != 0 && errno != EEXIST)
             ? error_set(err, -errno, "cannot open %s: %s", path, strerror(errno))
             : configure(spec, group.fd, err);
    if (rv != 0) {
        group_remove(&group);
        cgroup_free(group.cgroup);
        cleanup_fd(&group.fd);
        return rv;
    }
    *ret_group = group;
    return 0;
}

/* The recursion ends at DEPTH_MAX. */
static void tree_remove(int parent_fd, const char *name)
{
    alignas(struct dirent64) char entries[1024];
    CLEANUP(cleanup_fd) int fd = openat(parent_fd, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    for (ssize_t size; fd >= 0 && (size = getdents64(fd, entries, sizeof(entries))) > 0;) {
        for (ssize_t at = 0; at < size;) {
            const struct dirent64 *entry = (const void *)(entries + at);
            if (entry->d_type == DT_DIR && strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0) {
                tree_remove(fd, entry->d_name);
            }
            at += entry->d_reclen;
        }
    }
    (void)unlinkat(parent_fd, name, AT_REMOVEDIR); /* a group that is left costs a few KiB */
}

int group_delegate(const struct group *group, uid_t owner, struct error *err)
{
    static const char *const files[] = {".", "cgroup.procs", "cgroup.threads", "cgroup.subtree_control"};
    tree_remove(group->fd, ROOT);
    CLEANUP(cleanup_fd)
    int fd = mkdirat(group->fd, ROOT, 0755) == 0 ? openat(group->fd, ROOT, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    bool done = fd >= 0 && fchmod(fd, 0755) == 0;
    for (size_t i = 0; done && i < sizeof(files) / sizeof(files[0]); i++) {
        done = fchownat(fd, files[i], owner, owner, 0) == 0;
    }
    return done ? take_fd(&fd) : error_set(err, -errno, "cannot create the container's cgroup: %s", strerror(errno));
}

void group_remove(const struct group *group)
{
    tree_remove(group->fd, ROOT);
    tree_remove(group->fd, GROUP_DHCP);
    (void)cgroup_remove(group->cgroup); /* the other process may have been first */
}
