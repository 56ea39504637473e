/* SPDX-License-Identifier: Apache-2.0 */
#include "container/disk/shares.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "proto/container_spec.h"
#include "vmm/host/write_route.h"

static bool is_writable_share(const struct container_host_path *path)
{
    return !path->readonly && write_route_judge("", path->host, WRITE_ROUTE_CACHED) != DROVER__LATE_CAUSE__LATE_NONE;
}

Drover__LateCause shares_find(const Drover__VmSpec *spec, char ret_path[LIMIT_PATH_SIZE])
{
    struct container_host_path path;
    for (const char *at = spec->host_paths; container_spec_next_host_path(&at, &path) > 0;) {
        if (is_writable_share(&path)) {
            (void)snprintf(ret_path, LIMIT_PATH_SIZE, "%s", path.host);
            return DROVER__LATE_CAUSE__LATE_HOST_PATH;
        }
    }
    for (size_t i = 0; i < spec->n_disks; i++) {
        Drover__LateCause cause = write_route_judge("", spec->disks[i]->path, WRITE_ROUTE_CACHED);
        if (!spec->disks[i]->readonly && cause != DROVER__LATE_CAUSE__LATE_NONE) {
            (void)snprintf(ret_path, LIMIT_PATH_SIZE, "%s", spec->disks[i]->path);
            return cause;
        }
    }
    return DROVER__LATE_CAUSE__LATE_NONE;
}

static bool is_empty(const char *path)
{
    DIR *directory = opendir(path);
    unsigned count = 0;
    if (directory == NULL) {
        return false;
    }
    while (count <= 2 && readdir(directory) != NULL) {
        count++;
    }
    (void)closedir(directory); /* only read */
    return count <= 2;         /* "." and ".." */
}

int shares_check(const Drover__ContainerLaunch *launch, struct error *err)
{
    struct container_host_path path;
    struct stat status;
    for (const char *at = launch->spec->host_paths; container_spec_next_host_path(&at, &path) > 0;) {
        bool missing = stat(path.host, &status) != 0 || !S_ISDIR(status.st_mode);
        if ((missing || !path.readonly) && write_route_lacks_share("", path.host)) {
            return error_set(err, DROVER_ENOTFOUND,
                             "the share for %s is not mounted on this host: mount it, or remove it from /etc/fstab",
                             path.host);
        }
        if (missing) {
            return error_set(err, DROVER_ENOTFOUND,
                             "%s is not a directory on this host: create it, or change --host-path", path.host);
        }
        if (path.readonly) {
            continue;
        }
        if (strcmp(path.host, launch->shared_path) == 0 && !is_writable_share(&path) && is_empty(path.host)) {
            return error_set(err, DROVER_ENOTFOUND,
                             "the share for %s is not mounted on this host: mount it, or create a file there to use "
                             "the local directory",
                             path.host);
        }
    }
    return 0;
}

int shares_sync(const Drover__VmSpec *spec)
{
    struct container_host_path path;
    int rv = 0;
    for (const char *at = spec->host_paths; container_spec_next_host_path(&at, &path) > 0;) {
        CLEANUP(cleanup_fd) int fd = is_writable_share(&path) ? open(path.host, O_RDONLY | O_CLOEXEC) : -1;
        if (fd >= 0 && syncfs(fd) != 0) {
            rv = -errno;
        }
    }
    return rv;
}
