/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/nfs/nfs_chain.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <linux/loop.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/process.h"

#define POLL_US        20000
#define CONNECT_TRIES  100u
#define CONNECT_MS     100u
#define MERGE_SLICE_MS 3000u /* then the disk's other jobs get their turn */
#define LOOP_TRIES     1000u /* each failure means that another process has taken the free device first */
#define COPY_BYTES     (16u << 20)

int nfs_grant_save(const char *disk_uid, const struct nfs_grant *grant)
{
    struct storage_name line = name_format("%s %u %" PRIu64 "\n", grant->pool, grant->owner, grant->index);
    return file_replace(name_format(CHAIN_GRANT, disk_uid).text, line.text, strlen(line.text), 0600, FILE_UNTIL_REBOOT);
}

int nfs_grant_load(const char *disk_uid, struct nfs_grant *ret_grant)
{
    char line[80];
    return file_read_line(name_format(CHAIN_GRANT, disk_uid).text, line, sizeof(line)) &&
                   sscanf(line, "%16s %u %" SCNu64, ret_grant->pool, &ret_grant->owner, &ret_grant->index) == 3
               ? 0
               : -ENOENT;
}

int nfs_chain_lock(const char *disk_uid, uint32_t wait_ms)
{
    uint64_t until_ms = clock_now_ms() + wait_ms;
    CLEANUP(cleanup_fd)
    int fd = open(name_format(CHAIN_RUN "/%s.lock", disk_uid).text, O_RDONLY | O_CREAT | O_CLOEXEC, 0600);
    while (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) != 0) {
        if (clock_now_ms() >= until_ms) {
            return -EBUSY;
        }
        if (usleep(POLL_US) != 0) {
            return -EINTR;
        }
    }
    return fd >= 0 ? take_fd(&fd) : -errno;
}

static int server_start(const struct nfs_chain *chain, uint64_t size_bytes, struct process_command command,
                        struct error *err)
{
    char program[PATH_MAX];
    const struct storage_name path = nfs_chain_path(chain), owner = name_format("%u", chain->owner);
    const struct storage_name size = name_format("%" PRIu64, size_bytes);
    const char *const arguments[] = {"drover-chain", CHAIN_VERB,      path.text, owner.text,
                                     size.text,      chain->snapshot, NULL};
    (void)process_find("drover-vmm", ".:../bin", program, sizeof(program)); /* else it is in the PATH */
    command.program = program;
    command.arguments = arguments;
    command.directory = "/";
    command.fds[STDERR_FILENO] = PROCESS_INHERIT;
    int rv = process_run(&command, 0, NULL, NULL);
    return rv == 0
               ? 0
               : error_set(err, -EIO, "cannot serve %s: %s", path.text, rv < 0 ? err_text(rv) : "see droverd's log");
}

static int listener_open(const char *disk_uid)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    (void)snprintf(address.sun_path, sizeof(address.sun_path), CHAIN_SOCKET, disk_uid); /* fits */
    (void)unlink(address.sun_path);                                                     /* bind() fails if one stays */
    CLEANUP(cleanup_fd) int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    return fd < 0 || bind(fd, (struct sockaddr *)&address, sizeof(address)) != 0 || listen(fd, SOMAXCONN) != 0
               ? -errno
               : take_fd(&fd);
}

/* The mount has no path, so it ends with its last user. udev and LVM leave the loop devices of such files alone. */
static int file_mount(int fuse_fd)
{
    const struct storage_name number = name_format("%d", fuse_fd);
    const char *const options[][2] = {
        {"fd", number.text}, {"rootmode", "100600"}, {"user_id", "0"}, {"group_id", "0"}, {"allow_other", NULL}};
    CLEANUP(cleanup_fd) int context = fsopen("fuse", FSOPEN_CLOEXEC);
    int rv = context < 0 ? -1 : 0;
    for (size_t i = 0; rv == 0 && i < sizeof(options) / sizeof(options[0]); i++) {
        rv = fsconfig(context, options[i][1] != NULL ? FSCONFIG_SET_STRING : FSCONFIG_SET_FLAG, options[i][0],
                      options[i][1], 0);
    }
    rv = rv != 0 ? rv : fsconfig(context, FSCONFIG_CMD_CREATE, NULL, NULL, 0);
    rv = rv != 0 ? rv : fsmount(context, FSMOUNT_CLOEXEC, MOUNT_ATTR_NOATIME);
    return rv >= 0 ? rv : -errno;
}

int nfs_chain_open(const struct nfs_chain *chain, uint64_t size_bytes, int lock_fd, struct error *err)
{
    CLEANUP(cleanup_fd) int fuse = open("/dev/fuse", O_RDWR | O_NONBLOCK | O_CLOEXEC);
    CLEANUP(cleanup_fd) int mount_fd = fuse < 0 ? -errno : file_mount(fuse);
    if (mount_fd < 0) {
        return error_set(err, -EIO, "cannot present the disk as a file: %s; run 'modprobe fuse'", err_text(mount_fd));
    }
    struct process_command command = {.fds[CHAIN_FD_FUSE] = fuse};
    CLEANUP(cleanup_fd) int listener = lock_fd >= 0 ? listener_open(chain->disk) : -1;
    if (lock_fd >= 0) {
        if (listener < 0) {
            return error_set(err, listener, "cannot create a socket in " CHAIN_RUN ": %s", err_text(listener));
        }
        command.fds[CHAIN_FD_LISTENER] = listener;
        command.fds[CHAIN_FD_LOCK] = lock_fd;
    }
    int rv = server_start(chain, size_bytes, command, err);
    (void)close(take_fd(&fuse)); /* else requests would wait for a server that has died */
    if (rv != 0) {
        return rv;
    }
    struct stat status; /* the size is 0 until somebody asks for it */
    int flags = (chain->snapshot[0] != '\0' ? O_RDONLY : O_RDWR) | O_DIRECT | O_CLOEXEC;
    int fd = fstat(mount_fd, &status) != 0 ? -1 : open(name_format("/proc/self/fd/%d", mount_fd).text, flags);
    return fd >= 0 ? fd : error_set(err, -errno, "cannot open the disk's raw file: %s", err_text(-errno));
}

static int loop_configure(int control, int file)
{
    const struct loop_config config = {
        .fd = (uint32_t)file, .block_size = 512, .info.lo_flags = LO_FLAGS_AUTOCLEAR | LO_FLAGS_DIRECT_IO};
    int number = ioctl(control, LOOP_CTL_GET_FREE);
    CLEANUP(cleanup_fd) int fd = number < 0 ? -1 : open(name_format("/dev/loop%d", number).text, O_RDWR | O_CLOEXEC);
    return fd < 0 || ioctl(fd, LOOP_CONFIGURE, &config) != 0 ? -errno : take_fd(&fd);
}

int nfs_chain_attach(const struct nfs_chain *chain, uint64_t size_bytes, int lock_fd, struct error *err)
{
    CLEANUP(cleanup_fd) int file = nfs_chain_open(chain, size_bytes, lock_fd, err);
    if (file < 0) {
        return file;
    }
    CLEANUP(cleanup_fd) int control = open("/dev/loop-control", O_RDWR | O_CLOEXEC);
    int rv = control < 0 ? -errno : -EBUSY;
    for (unsigned i = 0; rv == -EBUSY && i < LOOP_TRIES; i++) {
        rv = loop_configure(control, file);
    }
    return rv >= 0 ? rv : error_set(err, rv, "cannot set up a loop device: %s; run 'modprobe loop'", err_text(rv));
}

static int own_server_start(const struct nfs_chain *chain, int lock_fd, struct error *err)
{
    int pair[2];
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) != 0) {
        return error_set(err, -errno, "cannot create a socket: %s", err_text(-errno));
    }
    CLEANUP(cleanup_fd) int fd = pair[0];
    int rv = server_start(
        chain, 0, (struct process_command){.fds = {[CHAIN_FD_LOCK] = lock_fd, [CHAIN_FD_CLIENT] = pair[1]}}, err);
    cleanup_fd(&pair[1]);
    return rv != 0 ? rv : take_fd(&fd);
}

static int server_reach(const struct nfs_chain *chain, bool *ret_is_own, struct error *err)
{
    int rv = -EBUSY;
    for (unsigned i = 0; rv == -EBUSY && i < CONNECT_TRIES; i++) {
        int fd = chain_connect(chain->disk);
        CLEANUP(cleanup_fd) int lock = fd >= 0 ? -1 : nfs_chain_lock(chain->disk, CONNECT_MS);
        if (fd >= 0 || lock >= 0) {
            *ret_is_own = fd < 0;
            return fd >= 0 ? fd : own_server_start(chain, lock, err);
        }
        rv = lock;
    }
    return error_set(err, rv, "an earlier job still has the disk open");
}

int nfs_chain_command(const struct nfs_chain *chain, enum chain_kind kind, const char *snapshot, uint64_t size_bytes,
                      struct error *err)
{
    struct chain_message command = {.kind = kind, .size_bytes = size_bytes}, reply = {0};
    uint64_t until_ms = clock_now_ms() + MERGE_SLICE_MS;
    bool is_own = false;
    CLEANUP(cleanup_fd) int fd = server_reach(chain, &is_own, err);
    if (fd < 0) {
        return fd;
    }
    (void)snprintf(command.text, sizeof(command.text), "%s", snapshot); /* fits */
    int rv;
    do {
        CLEANUP(unix_files_done) struct unix_files files = {0};
        rv = chain_send(fd, &command, NULL);
        rv = rv == 0 && poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, -1) < 0 ? -errno : rv;
        rv = rv != 0 ? rv : chain_receive(fd, &reply, &files);
        rv = rv != 0 ? rv : reply.result;
    } while (rv == -EINPROGRESS && (is_own || clock_now_ms() < until_ms) && usleep(5 * POLL_US) == 0);
    static const char *const verbs[] = {[CHAIN_TAKE] = "create the snapshot",
                                        [CHAIN_MERGE] = "merge a deleted snapshot",
                                        [CHAIN_GROW] = "grow the disk",
                                        [CHAIN_FLUSH] = "flush the disk",
                                        [CHAIN_HALT] = "interrupt a merge"};
    return rv == 0 ? 0
                   : error_set(err, rv, "cannot %s on the NFS server: %s", verbs[kind],
                               reply.text[0] != '\0' ? reply.text : err_text(rv));
}

int nfs_chain_copy(const struct nfs_chain *from, const struct nfs_chain *to, uint64_t size_bytes, struct error *err)
{
    CLEANUP(cleanup_fd) int source = nfs_chain_open(from, size_bytes, -1, err);
    CLEANUP(cleanup_fd) int target = source < 0 ? source : nfs_chain_open(to, size_bytes, -1, err);
    if (target < 0) {
        return target;
    }
    CLEANUP(byte_ranges_done) struct byte_ranges ranges = {0};
    CLEANUP(cleanup_free) uint8_t *data = aligned_alloc(4096, COPY_BYTES);
    int rv = data == NULL ? -ENOMEM : nfs_chain_ranges(from, NULL, &ranges);
    for (size_t i = 0; rv == 0 && i < ranges.count; i++) {
        uint64_t end =
            ranges.at[i].end < CHAIN_HEAD_BYTES + size_bytes ? ranges.at[i].end : CHAIN_HEAD_BYTES + size_bytes;
        for (uint64_t at = ranges.at[i].begin; rv == 0 && at < end; at += COPY_BYTES) {
            size_t size = end - at < COPY_BYTES ? end - at : COPY_BYTES;
            rv = file_read_at(source, data, size, at);
            rv = rv != 0 || file_is_zero(data, size) ? rv : file_write_at(target, data, size, at);
        }
    }
    return rv == 0 ? 0 : error_set(err, rv, "cannot copy the snapshot on the NFS server: %s", err_text(rv));
}
