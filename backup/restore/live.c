/* SPDX-License-Identifier: Apache-2.0 */
#define FUSE_USE_VERSION 32
#include "backup/restore/live.h"

#include <errno.h>
#include <fcntl.h>
#include <fuse.h>
#include <inttypes.h>
#include <linux/fs.h>
#include <linux/loop.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <time.h>
#include <unistd.h>

#include "backup/backpressure.h"
#include "backup/chunks.h"
#include "backup/progress.h"
#include "backup/repository/restic.h"
#include "backup/restore/chunk_reader.h"
#include "backup/restore/live_disk.h"
#include "backup/verify/sandbox.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/device_map.h"
#include "base/err.h"
#include "proto/backup_protocol.h"

#define FILE_PATH    "/disk"
#define SECTOR       512u
#define NAME_SIZE    64u
#define LOOP_TRIES   1000u
#define THREADS_IDLE 8u
#define FILLERS      4u /* together they have up to 16 MiB in flight */
#define TURNS        2u /* disks of a host that are filled at once, beside what their guests ask for */
#define TURN_PATH    "/run/drover-live-%u"
#define NOTES_PATH   "/run/drover-live-%.40s"
#define RETRY_MS     500u
#define AWAY_MS      60000u /* then the next run opens the backup anew: restic may have packed it anew meanwhile */
#define FLUSH_MS     5000u

struct live {
    const struct live_order *order;
    struct live_disk *disk;
    char parts[128];
    struct fuse *fuse;
    pthread_t thread;
    bool ending; /* atomic, as the next ones */
    int failure;
};

static void sleep_ms(uint32_t ms)
{
    const struct timespec pause = {.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000L};
    (void)nanosleep(&pause, NULL);
}

/* ---- the backup -------------------------------------------------------------------- */

/* A guest's disk must not fail because a NAS restarts. */
static int read_backup(void *owner, uint8_t *data, size_t size, uint64_t at)
{
    struct live *live = owner;
    uint64_t since_ms = clock_now_ms();
    int rv;
    while ((rv = chunk_reader_read(live->parts, live->order->disk->place, data, size, at)) != 0) {
        if (clock_now_ms() >= since_ms + AWAY_MS) {
            __atomic_store_n(&live->failure, rv, __ATOMIC_RELAXED);
        }
        if (__atomic_load_n(&live->failure, __ATOMIC_RELAXED) != 0 ||
            __atomic_load_n(&live->ending, __ATOMIC_RELAXED)) {
            return rv;
        }
        sleep_ms(RETRY_MS);
    }
    return 0;
}

/* ---- as a file --------------------------------------------------------------------- */

static struct live *self(void)
{
    return fuse_get_context()->private_data;
}

static void *on_init(struct fuse_conn_info *connection, struct fuse_config *config)
{
    (void)connection;
    config->kernel_cache = 1; /* nobody else writes to it */
    return self();
}

static int on_getattr(const char *path, struct stat *status, struct fuse_file_info *file)
{
    bool is_disk = strcmp(path, FILE_PATH) == 0;
    (void)file;
    *status = (struct stat){0};
    if (!is_disk && strcmp(path, "/") != 0) {
        return -ENOENT;
    }
    status->st_mode = is_disk ? S_IFREG | 0600 : S_IFDIR | 0700;
    status->st_nlink = is_disk ? 1 : 2;
    status->st_size = is_disk ? (off_t)self()->order->disk->size_bytes : 0;
    return 0;
}

static int on_open(const char *path, struct fuse_file_info *file)
{
    (void)file;
    return strcmp(path, FILE_PATH) == 0 ? 0 : -ENOENT;
}

static bool is_within(off_t offset, uint64_t size)
{
    uint64_t end = self()->order->disk->size_bytes;
    return offset >= 0 && (uint64_t)offset <= end && size <= end - (uint64_t)offset;
}

static int on_read(const char *path, char *data, size_t size, off_t offset, struct fuse_file_info *file)
{
    uint64_t end = self()->order->disk->size_bytes;
    (void)path;
    (void)file;
    if (offset < 0 || (uint64_t)offset >= end) {
        return offset < 0 ? -EINVAL : 0;
    }
    size = size < end - (uint64_t)offset ? size : (size_t)(end - (uint64_t)offset);
    int rv = live_disk_read(self()->disk, (uint8_t *)data, size, (uint64_t)offset);
    return rv != 0 ? rv : (int)size;
}

static int on_write(const char *path, const char *data, size_t size, off_t offset, struct fuse_file_info *file)
{
    (void)path;
    (void)file;
    int rv = is_within(offset, size) ? live_disk_write(self()->disk, (const uint8_t *)data, size, (uint64_t)offset)
                                     : -ENOSPC;
    return rv != 0 ? rv : (int)size;
}

/* What a guest discards, or wants to be zero. */
static int on_fallocate(const char *path, int mode, off_t offset, off_t length, struct fuse_file_info *file)
{
    (void)path;
    (void)file;
    if ((mode & (FALLOC_FL_PUNCH_HOLE | FALLOC_FL_ZERO_RANGE)) == 0) {
        return -EOPNOTSUPP;
    }
    return length > 0 && is_within(offset, (uint64_t)length)
               ? live_disk_zero(self()->disk, (uint64_t)length, (uint64_t)offset)
               : -EINVAL;
}

static int on_fsync(const char *path, int data_only, struct fuse_file_info *file)
{
    (void)path;
    (void)data_only;
    (void)file;
    return live_disk_flush(self()->disk);
}

static void *serve(void *owner)
{
    struct live *live = owner;
    struct fuse_loop_config config = {.max_idle_threads = THREADS_IDLE};
    (void)fuse_loop_mt(live->fuse, &config);
    return NULL;
}

static int show(struct live *live, struct error *err)
{
    static const struct fuse_operations operations = {.init = on_init,
                                                      .getattr = on_getattr,
                                                      .open = on_open,
                                                      .read = on_read,
                                                      .write = on_write,
                                                      .fallocate = on_fallocate,
                                                      .fsync = on_fsync};
    char name[] = "drover-backup", option[] = "-o", options[] = "fsname=drover-backup";
    char *arguments[] = {name, option, options, NULL};
    struct fuse_args args = FUSE_ARGS_INIT(3, arguments);
    live->fuse = fuse_new(&args, &operations, sizeof(operations), live);
    fuse_opt_free_args(&args);
    int rv = live->fuse == NULL || fuse_mount(live->fuse, SANDBOX_DISKS) != 0 ? -EIO : 0;
    if (rv == 0 && (rv = -pthread_create(&live->thread, NULL, serve, live)) != 0) {
        fuse_unmount(live->fuse);
    }
    if (rv != 0 && live->fuse != NULL) {
        fuse_destroy(live->fuse);
        live->fuse = NULL;
    }
    return rv == 0 ? 0 : error_set(err, rv, "cannot present the disk as a file (FUSE)");
}

static void hide(struct live *live)
{
    if (live->fuse != NULL) {
        fuse_exit(live->fuse);
        fuse_unmount(live->fuse); /* which ends its threads' waiting */
        (void)pthread_join(live->thread, NULL);
        fuse_destroy(live->fuse);
    }
}

/* ---- as a device ------------------------------------------------------------------- */

/* It goes once nobody has it open. Its number, and a descriptor that keeps it; or -errno. */
static int open_loop(int device, int *ret_fd)
{
    char path[32];
    int sector = SECTOR;
    CLEANUP(cleanup_fd) int backing = open(SANDBOX_DISKS FILE_PATH, O_RDWR | O_CLOEXEC);
    CLEANUP(cleanup_fd) int control = open("/dev/loop-control", O_RDWR | O_CLOEXEC);
    if (backing < 0 || control < 0) {
        return -errno;
    }
    (void)ioctl(device, BLKSSZGET, &sector); /* the guest's sectors stay as they are */
    const struct loop_config config = {.fd = (uint32_t)backing,
                                       .block_size = (uint32_t)sector,
                                       .info = {.lo_flags = LO_FLAGS_AUTOCLEAR | LO_FLAGS_DIRECT_IO}};
    for (unsigned i = 0; i < LOOP_TRIES; i++) {
        int number = ioctl(control, LOOP_CTL_GET_FREE);
        (void)snprintf(path, sizeof(path), "/dev/loop%d", number);
        int fd = number >= 0 ? open(path, O_RDWR | O_CLOEXEC) : -1;
        if (fd >= 0 && ioctl(fd, LOOP_CONFIGURE, &config) == 0) {
            *ret_fd = fd;
            return number;
        }
        int error = errno;
        if (fd >= 0) {
            (void)close(fd);
        }
        if (error != EBUSY) { /* else somebody else was faster */
            return -error;
        }
    }
    return -EBUSY;
}

/* What waits there goes on with the new one. */
static int lead_to(const struct live_order *order, unsigned major_number, unsigned minor_number)
{
    char text[32];
    const struct device_map_table table = {
        .target = "linear", .parameters = text, .sectors = order->disk->size_bytes / SECTOR};
    (void)snprintf(text, sizeof(text), "%u:%u 0", major_number, minor_number);
    return device_map_change(order->name, &table, false);
}

/* The kernel lets no device that is a multipath become anything else, so it is one of its own. An earlier run may have left it. */
static int lead_here(const struct live_order *order, const char *name, const struct stat *loop)
{
    char text[128], uuid[NAME_SIZE + 16];
    struct device_map_info info = {0};
    const struct device_map_table table = {
        .target = "multipath", .parameters = text, .sectors = order->disk->size_bytes / SECTOR};
    (void)snprintf(text, sizeof(text), "3 queue_if_no_path queue_mode bio 0 1 1 round-robin 0 1 1 %u:%u 1",
                   major(loop->st_rdev), minor(loop->st_rdev));
    (void)snprintf(uuid, sizeof(uuid), "DROVER-LIVE-%s", order->name);
    int rv = device_map_info(name, &info) == 0 && info.active ? device_map_change(name, &table, false)
                                                              : device_map_create(name, uuid, &table, &info);
    return rv != 0 ? rv : lead_to(order, info.major, info.minor);
}

/* ---- the filling ------------------------------------------------------------------- */

static void *fill(void *owner)
{
    struct live *live = owner;
    int rv = 0;
    while (rv == 0 && !__atomic_load_n(&live->ending, __ATOMIC_RELAXED) &&
           __atomic_load_n(&live->failure, __ATOMIC_RELAXED) == 0) {
        if (backpressure_is_on()) { /* a pool is full; what the guest asks for does not wait */
            sleep_ms(RETRY_MS);
        } else {
            rv = live_disk_fill(live->disk);
        }
    }
    if (rv < 0) {
        __atomic_store_n(&live->failure, rv, __ATOMIC_RELAXED);
    }
    return NULL;
}

/* The lock ends with this process. False: not yet. */
static bool take_turn(int *ret_fd)
{
    char path[32];
    for (unsigned i = 0; i < TURNS; i++) {
        (void)snprintf(path, sizeof(path), TURN_PATH, i);
        int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
        if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) == 0) {
            *ret_fd = fd;
            return true;
        }
        if (fd >= 0) {
            (void)close(fd);
        }
    }
    return false;
}

static int wait_filled(struct live *live, struct error *err)
{
    pthread_t threads[FILLERS];
    unsigned count = 0;
    CLEANUP(cleanup_fd) int turn = -1;
    uint64_t flush_ms = clock_now_ms() + FLUSH_MS;
    int rv = 0;
    while (rv == 0 && live_disk_share(live->disk) < 1) {
        while ((turn >= 0 || take_turn(&turn)) && count < FILLERS &&
               pthread_create(&threads[count], NULL, fill, live) == 0) {
            count++;
        }
        sleep_ms(RETRY_MS);
        if (clock_now_ms() >= flush_ms) {
            rv = live_disk_flush(live->disk);
            flush_ms = clock_now_ms() + FLUSH_MS;
        }
        progress_say(live_disk_share(live->disk));
        int failure = __atomic_load_n(&live->failure, __ATOMIC_RELAXED);
        rv = rv != 0 ? rv : failure;
    }
    __atomic_store_n(&live->failure, rv, __ATOMIC_RELAXED);
    while (count > 0) {
        (void)pthread_join(threads[--count], NULL);
    }
    rv = rv != 0 ? rv : live_disk_flush(live->disk);
    return rv == 0 ? 0 : error_set(err, rv, "cannot restore the disk from its backup: %s", strerror(-rv));
}

static int work(struct live *live, int device, struct error *err)
{
    struct stat loop = {0}, own = {0};
    char name[NAME_SIZE];
    CLEANUP(cleanup_fd) int loop_fd = -1;
    int rv = open_loop(device, &loop_fd);
    rv = rv >= 0 && (fstat(loop_fd, &loop) != 0 || fstat(device, &own) != 0) ? -errno : rv;
    (void)snprintf(name, sizeof(name), "%.50s-live", live->order->name);
    rv = rv < 0 ? rv : lead_here(live->order, name, &loop);
    if (rv != 0) {
        return error_set(err, rv, "cannot use the disk during the live restore: %s", strerror(-rv));
    }
    progress_begin();
    rv = wait_filled(live, err);
    if (rv != 0) {
        return rv;
    }
    /* What the guest has written until now is in this host's memory, past which it reads from then on. */
    rv = device_map_hold(live->order->name);
    rv = rv != 0 ? rv : live_disk_flush(live->disk);
    rv = rv != 0 ? rv : lead_to(live->order, major(own.st_rdev), minor(own.st_rdev));
    rv = rv != 0 ? rv : device_map_remove(name);
    rv = rv != 0 ? rv : live_disk_finish(live->disk);
    (void)printf(BACKUP_PROTOCOL_DATA "%" PRIu64 "\n", live_disk_fetched(live->disk));
    return rv == 0
               ? 0
               : error_set(err, rv, "the disk is restored, but cannot be detached from its backup: %s", strerror(-rv));
}

int live_run(const struct live_order *order, struct error *err)
{
    struct restic_run run = {0};
    static struct live live; /* this process does nothing else; its threads may outlast this call */
    char notes_path[64];
    live.order = order;
    (void)snprintf(notes_path, sizeof(notes_path), NOTES_PATH, order->name);
    CLEANUP(cleanup_fd) int device = open(order->device, O_RDWR | O_CLOEXEC);
    CLEANUP(cleanup_fd) int notes = open(notes_path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (device < 0 || notes < 0) {
        return error_set(err, -errno, "%s: %s", device < 0 ? order->device : notes_path, strerror(errno));
    }
    (void)ioctl(device, BLKFLSBUF, 0); /* it may have been written to by another way */
    (void)prctl(PR_SET_IO_FLUSHER, 1, 0, 0,
                0); /* memory that is short must not wait for what this process is to write */
    int rv = sandbox_make(err);
    rv = rv != 0 ? rv : sandbox_mount_backup(order->restic, order->backup, &run, live.parts, sizeof(live.parts), err);
    if (rv != 0) {
        return rv;
    }
    const struct live_disk_order disk = {.fd = device,
                                         .notes_fd = notes,
                                         .size_bytes = order->disk->size_bytes,
                                         .backup = order->id,
                                         .used = order->used,
                                         .read = read_backup,
                                         .owner = &live};
    rv = live_disk_open(&disk, &live.disk, err);
    rv = rv != 0 ? rv : show(&live, err);
    rv = rv != 0 ? rv : work(&live, device, err);
    if (rv != 0) {
        return rv; /* the rest ends with this process: a guest that has the disk open would keep the file here */
    }
    __atomic_store_n(&live.ending, true, __ATOMIC_RELAXED);
    hide(&live);
    live_disk_close(live.disk);
    (void)unlink(notes_path);
    sandbox_unmount_backup(&run);
    return 0;
}
