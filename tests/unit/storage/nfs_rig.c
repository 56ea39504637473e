/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/storage/nfs_rig.h"

#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "base/process.h"
#include "storage/nfs/nfs_volume.h"
#include "tests/unit/support/unit.h"

bool nfs_rig_enter(void)
{
    char here[PATH_MAX], path[2 * PATH_MAX];
    if (getcwd(here, sizeof(here)) == NULL || access("/usr/bin/qemu-storage-daemon", X_OK) != 0 ||
        access("/dev/fuse", W_OK) != 0 || access("/dev/loop-control", W_OK) != 0 || unshare(CLONE_NEWNS) != 0 ||
        mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0) {
        return false;
    }
    (void)snprintf(path, sizeof(path), "%s:" PROCESS_SYSTEM_PATH, here);
    return mount("run", "/run", "tmpfs", 0, NULL) == 0 && mkdir(CHAIN_RUN, 0700) == 0 && setenv("PATH", path, 1) == 0 &&
           prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) == 0;
}

void nfs_rig_init(struct nfs_rig *rig, uint64_t size_bytes)
{
    *rig = (struct nfs_rig){
        .directory = "/var/tmp/test-nfs-XXXXXX",
        .export = DROVER__NFS_POOL__INIT,
        .pool = {.uid = (char *)NFS_RIG_POOL, .nfs = &rig->export, .shared = &rig->shared_pool},
        .shared_disk = {.generation = 1, .problem = (char *)""},
        .disk = {.name = (char *)"web",
                 .uid = (char *)NFS_RIG_DISK,
                 .made_from = (char *)"",
                 .size_bytes = size_bytes,
                 .shared = &rig->shared_disk},
        .store = {.ops = nfs_store_ops(), .record = &rig->record, .pool = &rig->pool, .host_id = 1},
        .volumes = {.ops = nfs_volume_ops(), .name = NFS_WORD_PREFIX NFS_RIG_POOL},
    };
    struct store_space space;
    assert_non_null(mkdtemp(rig->directory));
    assert_int_equal(mkdir(nfs_mount_path(NFS_RIG_POOL).text, 0700), 0);
    assert_int_equal(mount(rig->directory, nfs_mount_path(NFS_RIG_POOL).text, NULL, MS_BIND, NULL), 0);
    assert_int_equal(rig->store.ops->probe(&rig->store, &space, NULL), 0);
    rig->shared_pool.fencing = DROVER__POOL_FENCING__POOL_FENCING_WORKS;
    assert_int_equal(rig->store.ops->probe(&rig->store, &space, NULL), 0);
    assert_int_equal(file_replace(CHAIN_LIST, "", 0, 0600, FILE_UNTIL_REBOOT), 0);
    assert_int_equal(rig->store.ops->create(&rig->store, &rig->disk, NULL), 0);
    nfs_rig_open(rig);
}

void nfs_rig_done(struct nfs_rig *rig)
{
    nfs_rig_close(rig);
    assert_int_equal(rig->store.ops->disconnect(&rig->store, NULL), 0);
    const char *const arguments[] = {"rm", "-r", rig->directory, NULL};
    assert_int_equal(process_run(&(struct process_command){.arguments = arguments}, 0, NULL, NULL), 0);
}

struct nfs_chain nfs_rig_chain(const struct nfs_rig *rig)
{
    bool fences = rig->shared_pool.fencing == DROVER__POOL_FENCING__POOL_FENCING_WORKS;
    return nfs_chain_of(NFS_RIG_POOL, rig->disk.uid, fences ? nfs_owner(rig->shared_disk.generation) : 0);
}

void nfs_rig_open(struct nfs_rig *rig)
{
    const struct nfs_chain chain = nfs_rig_chain(rig);
    struct error err = {0};
    CLEANUP(cleanup_fd) int lock = nfs_chain_lock(chain.disk, UNIT_WAIT_MS);
    assert_true(lock >= 0);
    assert_int_equal(nfs_grant_save(chain.disk, &(struct nfs_grant){NFS_RIG_POOL, chain.owner, 1}), 0);
    rig->fd = nfs_chain_attach(&chain, rig->disk.size_bytes, lock, &err);
    assert_string_equal(err.text, "");
    assert_int_equal(fcntl(rig->fd, F_SETFL, O_DIRECT), 0);
}

void nfs_rig_close(struct nfs_rig *rig)
{
    cleanup_fd(&rig->fd);
    rig->fd = -1;
    assert_soon(waitpid(-1, NULL, WNOHANG) < 0, (void)usleep(1000));
}

struct storage_name nfs_rig_snapshot(unsigned number)
{
    return name_of_snapshot(NFS_RIG_POOL, number);
}

Drover__DiskSnapshot nfs_rig_record(unsigned number)
{
    return (Drover__DiskSnapshot){.uid = (char *)NFS_RIG_POOL, .place = number, .disk_uid = (char *)NFS_RIG_DISK};
}

int nfs_rig_take(struct nfs_rig *rig, unsigned number)
{
    const struct storage_pool *pool = &rig->volumes;
    uint32_t id = 0, origin_id = 0;
    int rv = pool->ops->find(pool, nfs_rig_snapshot(number).text, &id, NULL);
    rv = rv != 0 ? rv : pool->ops->active_id(pool, name_of_replica(rig->disk.uid).text, &origin_id);
    rv = rv != 0 ? rv : pool->ops->snapshot_prepare(pool, id, SNAPSHOT_USE_ROUTINE, NULL);
    return rv != 0 ? rv : pool->ops->snapshot_take(pool, id, origin_id, rig->disk.uid, NULL);
}

int nfs_rig_delete(struct nfs_rig *rig, unsigned number)
{
    const Drover__DiskSnapshot snapshot = nfs_rig_record(number);
    struct error err = {0};
    int rv;
    while ((rv = nfs_store_remove_snapshot(&rig->store, &rig->disk, &snapshot, &err)) == -EINPROGRESS) {
    }
    if (rv != 0) {
        print_message("%s\n", err.text);
    }
    return rv;
}

static pid_t child_of(pid_t parent)
{
    glob_t all = {0};
    pid_t found = 0;
    unsigned long long oldest = ULLONG_MAX;
    assert_int_equal(glob("/proc/[0-9]*/stat", 0, NULL, &all), 0);
    for (size_t i = 0; i < all.gl_pathc; i++) {
        char line[512], state;
        pid_t pid, its_parent;
        unsigned long long started;
        if (file_read_line(all.gl_pathv[i], line, sizeof(line)) &&
            sscanf(line, "%d %*s %c %d %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %llu", &pid,
                   &state, &its_parent, &started) == 4 &&
            its_parent == parent && state != 'Z' && started < oldest) {
            found = pid;
            oldest = started;
        }
    }
    globfree(&all);
    assert_true(found > 0);
    return found;
}

pid_t nfs_rig_server(void)
{
    return child_of(getpid());
}

pid_t nfs_rig_daemon(void)
{
    return child_of(nfs_rig_server());
}

/* As the daemon's own user, because not every root may change another's limits. */
static int limit_set(const void *context)
{
    const int *daemon_and_full = context;
    const struct rlimit limit = {daemon_and_full[1] ? 4096 : RLIM_INFINITY, RLIM_INFINITY};
    struct stat status;
    _exit(stat(name_format("/proc/%d", daemon_and_full[0]).text, &status) != 0 || setgid(status.st_gid) != 0 ||
          setuid(status.st_uid) != 0 || prlimit(daemon_and_full[0], RLIMIT_FSIZE, &limit, NULL) != 0);
}

void nfs_rig_fill(bool full)
{
    const int context[] = {nfs_rig_daemon(), full};
    assert_int_equal(process_run(&(struct process_command){.function = limit_set, .context = context}, 0, NULL, NULL),
                     0);
}
