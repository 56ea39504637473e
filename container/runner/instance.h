/* SPDX-License-Identifier: Apache-2.0 */
/* One boot of a container, from mounting its disks to unmounting them. Belongs to the runner, and is copied to its children. */
#ifndef DROVER_CONTAINER_RUNNER_INSTANCE_H
#define DROVER_CONTAINER_RUNNER_INSTANCE_H

#include "base/limits.h"
#include "container/disk/volume.h"
#include "container/runner/init_process.h"
#include "container/userns.h"
#include "proto/container.pb-c.h"

struct error;
struct group;

/* A tmpfs that only the runner's mount namespace has: crun's bundle and state, and the sources of all mounts. */
#define INSTANCE_WORK    "/dev/shm"
#define INSTANCE_BOOT_ID "/proc/sys/kernel/random/boot_id"

struct instance {
    const Drover__ContainerLaunch *launch;
    const struct group *group;
    struct userns userns;
    struct volume volumes[LIMIT_VM_DISKS];
    unsigned disk_count, host_path_count; /* mounted in INSTANCE_WORK */
    bool has_links;                       /* the NICs are in the network namespace of `userns` */
    int root_group_fd;
    struct init_process init;
    Drover__LateCause late_cause; /* as the cluster knows it */
    pid_t pid;                    /* of that process; 0: none */
};

/* Once: sets up the runner's mount namespace, and checks what can be checked without the disks. */
int instance_prepare(struct instance *instance, struct error *err);
/* `notice` gets a problem that has not prevented the start. Call instance_end() after a failure too. */
int instance_boot(struct instance *instance, int *ret_console_fd, struct error *notice, struct error *err);
/* Kills all other processes of the PID namespace, writes dirty data out, and unmounts the disks. */
int instance_end(struct instance *instance, struct error *err);
/* Follows instance_end(), unless the container reboots. */
int instance_unmount_host_paths(struct instance *instance, struct error *err);
/* Kills and reaps all other processes of the PID namespace. Safe in a signal handler. */
void instance_kill_all(void);

#endif
