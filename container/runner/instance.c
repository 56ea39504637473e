/* SPDX-License-Identifier: Apache-2.0 */
#include "container/runner/instance.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "base/file.h"
#include "container/disk/mounts.h"
#include "container/disk/shares.h"
#include "container/group.h"
#include "container/runner/dhcp.h"
#include "container/runner/network.h"
#include "container/runner/provision.h"
#include "container/runner/runtime.h"
#include "proto/container_spec.h"

/* The container gets device files of its own, because those of the host belong to nobody in its namespace. */
static int devices_create(const struct instance *instance, struct error *err)
{
    char device[LIMIT_PATH_SIZE], copy[RUNTIME_SOURCE_SIZE];
    struct stat status;
    unsigned index = 0;
    for (const char *at = instance->launch->spec->devices; container_spec_next_device(&at, device) > 0; index++) {
        if (stat(device, &status) != 0 || !S_ISCHR(status.st_mode)) {
            return error_set(err, DROVER_ENOTFOUND, "%s is not a character device on this host: change --device",
                             device);
        }
        runtime_source("device", index, copy);
        if (mknod(copy, S_IFCHR, status.st_rdev) != 0 ||
            chown(copy, instance->userns.base, instance->userns.base) != 0 ||
            chmod(copy, 0660 | (status.st_mode & 0006)) != 0) {
            return error_set(err, -errno, "cannot copy the device %s: %s", device, strerror(errno));
        }
    }
    return 0;
}

/* crun gives its standard streams to the container's root user, who could then lock the host out of /dev/null. */
static int null_device_replace(struct error *err)
{
    static const char copy[] = INSTANCE_WORK "/null";
    struct stat status;
    if (stat("/dev/null", &status) != 0 || mknod(copy, S_IFCHR, status.st_rdev) != 0 || chmod(copy, 0666) != 0 ||
        mount(copy, "/dev/null", NULL, MS_BIND, NULL) != 0) {
        return error_set(err, -errno, "cannot copy /dev/null for the container: %s", strerror(errno));
    }
    return 0;
}

int instance_prepare(struct instance *instance, struct error *err)
{
    if (unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) != 0 ||
        mount("proc", "/proc", "proc", MS_NOSUID | MS_NODEV | MS_NOEXEC, NULL) != 0 ||
        mount("drover-container", INSTANCE_WORK, "tmpfs", MS_NOSUID, "mode=0711,size=16m") != 0 ||
        chdir(INSTANCE_WORK) != 0) {
        return error_set(err, -errno, "cannot create the container's mount namespace: %s", strerror(errno));
    }
    char path[LIMIT_PATH_SIZE];
    instance->late_cause = shares_find(instance->launch->spec, path);
    int rv = shares_check(instance->launch, err);
    rv = rv != 0 ? rv : null_device_replace(err);
    rv = rv != 0 ? rv : userns_claim(&instance->userns, err);
    return rv != 0 ? rv : devices_create(instance, err);
}

/* Adds to the `count` mounts from number `first` on. The disks come first, then the host paths. */
static int attach(size_t first, unsigned *count, int mount_fd)
{
    char source[RUNTIME_SOURCE_SIZE];
    runtime_source("mount", (unsigned)first + *count, source);
    int rv = mounts_attach(mount_fd, source);
    *count += rv == 0;
    return rv;
}

static int detach_all(size_t first, unsigned *count)
{
    int rv = 0;
    while (*count > 0) {
        char source[RUNTIME_SOURCE_SIZE];
        runtime_source("mount", (unsigned)first + --*count, source);
        rv = umount2(source, MNT_DETACH) == 0 || rv != 0 ? rv : -errno;
    }
    return rv;
}

/* Databases want an empty directory, with the owner that their image gave it. e2fsck creates lost+found when it needs one. */
static void data_disk_adapt(const struct instance *instance, size_t index, bool is_new)
{
    int root_fd = instance->volumes[index].root_fd;
    struct open_how how = {.flags = O_PATH | O_DIRECTORY | O_CLOEXEC,
                           .resolve = RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS};
    struct stat covered;
    (void)unlinkat(root_fd, "lost+found", AT_REMOVEDIR); /* fails unless it is empty */
    CLEANUP(cleanup_fd)
    int fd = is_new ? (int)syscall(SYS_openat2, instance->volumes[0].root_fd,
                                   instance->launch->spec->disks[index]->mount, &how, sizeof(how))
                    : -1;
    if (fd >= 0 && fstat(fd, &covered) == 0 && fchown(root_fd, covered.st_uid, covered.st_gid) == 0) {
        (void)fchmod(root_fd, covered.st_mode & ALLPERMS); /* else it stays 0755 */
    }
}

static int disk_mount(struct instance *instance, size_t index, struct error *notice, struct error *err)
{
    const Drover__DiskSpec *disk = instance->launch->spec->disks[index];
    const char *name = disk->disk[0] != '\0' ? disk->disk : disk->path;
    struct volume *volume = &instance->volumes[index];
    struct error why = {0};
    int rv = volume_attach(volume, &why);
    bool is_new = rv == 0 && index > 0 && volume_is_blank(volume);
    if (is_new) {
        rv = volume->readonly ? error_set(&why, -EROFS, "it is still empty: start the container once without 'ro'")
                              : volume_format(volume, &why);
    }
    if (rv == 0 && !volume->readonly && volume_is_damaged(volume)) {
        rv = volume_repair(volume, &why);
        (void)error_set(notice, -EUCLEAN,
                        "the file system of disk %s was damaged, and e2fsck has repaired it: check its lost+found",
                        name);
    }
    CLEANUP(cleanup_fd) int mount_fd = rv != 0 ? rv : volume_mount(volume, instance->userns.user_fd, &why);
    if (mount_fd >= 0 && index > 0) {
        data_disk_adapt(instance, index, is_new);
    }
    rv = mount_fd < 0 ? mount_fd : attach(0, &instance->disk_count, mount_fd);
    return rv == 0 ? 0 : error_set(err, rv, "disk %s: %s", name, why.code != 0 ? why.text : err_text(rv));
}

static int host_path_mount(struct instance *instance, const struct container_host_path *path)
{
    static const char unlocked[] = INSTANCE_WORK "/unlocked";
    CLEANUP(cleanup_fd) int fd = mounts_clone(path->host);
    if (fd < 0) {
        return fd;
    }
    (void)mounts_map_ids(fd, instance->userns.user_fd); /* NFS cannot: its files then belong to nobody */
    int rv = mounts_restrict(fd, path->readonly);
    rv = rv != 0 ? rv : mounts_attach(fd, unlocked);
    CLEANUP(cleanup_fd) int locked_fd = rv != 0 ? rv : mounts_clone_locked(unlocked, instance->userns.user_fd);
    (void)umount2(unlocked, MNT_DETACH); /* after a failure, nothing is mounted */
    return locked_fd < 0 ? locked_fd : attach(instance->launch->spec->n_disks, &instance->host_path_count, locked_fd);
}

int instance_unmount_host_paths(struct instance *instance, struct error *err)
{
    int rv = detach_all(instance->launch->spec->n_disks, &instance->host_path_count);
    return rv == 0 ? 0 : error_set(err, rv, "cannot unmount a host path: %s", err_text(rv));
}

/* The cluster learns of late writes only at a start. If new mounts would change them, a reboot keeps the old ones. */
static int host_paths_mount(struct instance *instance, struct error *notice, struct error *err)
{
    struct container_host_path path;
    bool changed = shares_find(instance->launch->spec, path.host) != instance->late_cause;
    if (changed && instance->host_path_count > 0) {
        (void)error_set(notice, DROVER_ECONFLICT,
                        "a share of a host path was mounted or unmounted, but the container keeps its old mounts: "
                        "shut it down and start it");
        return 0;
    }
    if (changed) {
        return error_set(err, DROVER_ECONFLICT, "the share of a host path was mounted or unmounted since the start");
    }
    int rv = instance_unmount_host_paths(instance, err);
    if (rv != 0) {
        return rv;
    }
    for (const char *at = instance->launch->spec->host_paths; container_spec_next_host_path(&at, &path) > 0;) {
        rv = host_path_mount(instance, &path);
        if (rv != 0) {
            return error_set(err, rv, "cannot mount the host path %s: %s", path.host, err_text(rv));
        }
    }
    return 0;
}

/* Each boot gets new namespaces, as a machine forgets its addresses and firewall rules. */
static int namespaces_create(struct instance *instance, struct error *err)
{
    int rv = instance->has_links ? network_take_back(instance->launch, instance->userns.net_fd, err) : 0;
    instance->has_links = true;
    rv = rv != 0 ? rv : userns_create(&instance->userns, err);
    return rv != 0 ? rv : network_give(instance->launch, instance->userns.net_fd, err);
}

/* The journal and many lock files tell one boot from the next by this ID. */
static int boot_id_create(struct error *err)
{
    char path[RUNTIME_SOURCE_SIZE], id[64];
    runtime_source("boot", 0, path);
    CLEANUP(cleanup_fd) int fd = open("/proc/sys/kernel/random/uuid", O_RDONLY | O_CLOEXEC);
    ssize_t size = fd < 0 ? -1 : read(fd, id, sizeof(id));
    int rv = size < 0 ? -errno : file_replace(path, id, (size_t)size, 0444, FILE_UNTIL_REBOOT);
    return rv == 0 ? 0 : error_set(err, rv, "cannot create a boot ID: %s", err_text(rv));
}

int instance_boot(struct instance *instance, int *ret_console_fd, struct error *notice, struct error *err)
{
    const Drover__VmSpec *spec = instance->launch->spec;
    int rv = namespaces_create(instance, err);
    for (size_t i = 0; rv == 0 && i < spec->n_disks; i++) {
        rv = disk_mount(instance, i, notice, err);
    }
    rv = rv != 0 ? rv : host_paths_mount(instance, notice, err);
    rv = rv != 0 ? rv : boot_id_create(err);
    rv = rv != 0 ? rv : init_process_load(spec, instance->volumes[0].root_fd, &instance->init, err);
    if (rv != 0) {
        return rv;
    }
    (void)provision_run(spec, instance->volumes[0].root_fd, &instance->userns,
                        notice);        /* a full disk must not prevent a start */
    (void)dhcp_start(instance, notice); /* its client keeps asking */
    instance->root_group_fd = group_delegate(instance->group, instance->userns.base, err);
    rv = instance->root_group_fd < 0 ? instance->root_group_fd
                                     : runtime_start(instance, &instance->pid, ret_console_fd, err);
    if (rv == 0) {
        network_announce(instance->launch, instance->userns.net_fd);
    }
    return rv;
}

void instance_kill_all(void)
{
    CHECK(getpid() == 1);    /* anywhere else, this would kill the host's processes */
    (void)kill(-1, SIGKILL); /* there may be none */
    while (wait(NULL) >= 0 || errno == EINTR) {
    }
}

int instance_end(struct instance *instance, struct error *err)
{
    instance_kill_all();
    int rv = shares_sync(instance->launch->spec);
    instance->pid = 0;
    cleanup_fd(&instance->root_group_fd);
    instance->root_group_fd = -1;
    init_process_done(&instance->init);
    for (size_t i = 0; i < instance->launch->spec->n_disks; i++) {
        int synced = volume_sync(&instance->volumes[i]);
        rv = rv != 0 ? rv : synced;
        volume_release(&instance->volumes[i]);
    }
    int detached = detach_all(0, &instance->disk_count);
    rv = rv != 0 ? rv : detached;
    return rv == 0 ? 0 : error_set(err, rv, "cannot write the container's data to its disks: %s", err_text(rv));
}
