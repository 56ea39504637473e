/* SPDX-License-Identifier: Apache-2.0 */
/* How much room there is, and how long a disk takes until what was written is safe: each change in the cluster waits for that, and
 * each write of a guest that asks for it. */
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/file.h"
#include "node-agent/check/check_private.h"
#include "node-agent/metrics/spare_devices.h"
#include "proto/disk/disk_cache.h"
#include "storage/pool.h"
#include "storage/write_time.h"

#define PIECE          4096u
#define FLUSHES_MAX    200u
#define FLUSH_NS       (500 * NS_PER_MS)
#define FLUSH_QUICK_NS (150 * NS_PER_MS)
#define SLOW_MS        20.0  /* a disk that turns, without a cache that outlives a power cut */
#define BAD_MS         250.0 /* half of an election timeout: the cluster would change its leader again and again */
#define ROOM_LEAST     (UINT64_C(1) << 30)
#define ROOM_GOOD      (UINT64_C(10) << 30)
#define SPARE_MAX      64u

struct flushes {
    double median_ms, worst_ms;
};

/* The folder itself, or what is there of the way to it. */
static void find_folder(const struct check *check, char ret_path[LIMIT_PATH_SIZE])
{
    (void)snprintf(ret_path, LIMIT_PATH_SIZE, "%s", check->config.state_dir);
    while (access(ret_path, F_OK) != 0 && strrchr(ret_path, '/') > ret_path) {
        *strrchr(ret_path, '/') = '\0';
    }
    if (access(ret_path, F_OK) != 0) {
        (void)snprintf(ret_path, LIMIT_PATH_SIZE, "/");
    }
}

void check_room(struct check *check)
{
    char folder[LIMIT_PATH_SIZE];
    struct statvfs room;
    find_folder(check, folder);
    if (statvfs(folder, &room) != 0) {
        check_add(check, "room", CHECK_BAD, "%s: %s", folder, strerror(errno));
        return;
    }
    uint64_t bytes = (uint64_t)room.f_bavail * room.f_frsize;
    bool good = bytes >= ROOM_GOOD || (check->config.witness && bytes >= ROOM_LEAST);
    check_add(check, "room",
              good                  ? CHECK_GOOD
              : bytes >= ROOM_LEAST ? CHECK_WEAK
                                    : CHECK_BAD,
              "%.1f GiB free for %s%s", (double)bytes / (double)(1u << 30), check->config.state_dir,
              good ? ""
              : bytes >= ROOM_LEAST
                  ? ": it stores images, and also VM disks until you add a device with `drover storage add`"
                  : ": free up space, or use a separate file system");
}

static int compare(const void *left, const void *right)
{
    double one = *(const double *)left, other = *(const double *)right;
    return (one > other) - (one < other);
}

/* Writes `piece` again and again, from offset 0 on; -errno. */
static int measure(int fd, const void *piece, uint64_t limit_ns, struct flushes *ret_flushes)
{
    double times[FLUSHES_MAX];
    size_t count = 0;
    uint64_t start_ns = clock_now_ns(), now_ns = start_ns;
    while (count < FLUSHES_MAX && now_ns - start_ns < limit_ns) {
        ssize_t size = pwrite(fd, piece, PIECE, (off_t)(count * PIECE));
        if (size != PIECE || fdatasync(fd) != 0) {
            return size == PIECE || size < 0 ? -errno : -ENOSPC;
        }
        uint64_t after_ns = clock_now_ns();
        times[count++] = (double)(after_ns - now_ns) / NS_PER_MS;
        now_ns = after_ns;
    }
    qsort(times, count, sizeof(times[0]), compare);
    *ret_flushes = (struct flushes){.median_ms = times[count / 2], .worst_ms = times[count - 1]};
    return 0;
}

static void judge(struct check *check, const char *place, const struct flushes *flushes)
{
    bool bad = flushes->median_ms >= BAD_MS, slow = flushes->median_ms >= SLOW_MS;
    check_add(check, "disk",
              bad    ? CHECK_BAD
              : slow ? CHECK_WEAK
                     : CHECK_GOOD,
              "%s takes %.1f ms to flush a write (worst: %.0f ms)%s", place, flushes->median_ms, flushes->worst_ms,
              bad    ? ": too slow for a cluster. The disk may be failing; use an SSD"
              : slow ? ": every cluster change waits for a flush. Use an SSD, or a battery-backed controller"
                     : "");
}

/* A file without a name goes with this process, whatever ends it. */
static int open_nameless(const char *folder)
{
    char path[LIMIT_PATH_SIZE + 32];
    int fd = open(folder, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    if (fd >= 0 || (errno != EOPNOTSUPP && errno != EISDIR && errno != ENOENT)) {
        return fd >= 0 ? fd : -errno;
    }
    (void)snprintf(path, sizeof(path), "%s/.drover-check-XXXXXX", folder);
    fd = mkostemp(path, O_CLOEXEC);
    if (fd >= 0) {
        (void)unlink(path); /* it was made just now */
    }
    return fd >= 0 ? fd : -errno;
}

void check_flushes(struct check *check)
{
    char folder[LIMIT_PATH_SIZE], piece[PIECE];
    struct flushes flushes = {0};
    struct statfs system;
    find_folder(check, folder);
    if (statfs(folder, &system) == 0 && system.f_type == TMPFS_MAGIC) {
        check_add(check, "disk", CHECK_BAD, "%s is in memory (tmpfs) and is lost at every reboot: put it on a disk",
                  check->config.state_dir);
        return;
    }
    memset(piece, 'd', sizeof(piece));
    CLEANUP(cleanup_fd) int fd = open_nameless(folder);
    int rv = fd < 0 ? fd : measure(fd, piece, check->quick ? FLUSH_QUICK_NS : FLUSH_NS, &flushes);
    if (rv != 0) {
        check_add(check, "disk", CHECK_BAD, "cannot write to %s: %s", folder, strerror(-rv));
    } else {
        judge(check, check->config.state_dir, &flushes);
    }
}

static void judge_for_disks(struct check *check, const char *what, const char *place, uint32_t us, bool bad)
{
    bool slow = us > DISK_CACHE_SLOW_POOL_US;
    check_add(
        check, what,
        bad    ? CHECK_BAD
        : slow ? CHECK_WEAK
               : CHECK_GOOD,
        "%s takes %.2f ms for a durable write%s", place, us / 1000.0,
        bad    ? ": too slow for VMs. The drive may be failing; use an SSD with power-loss protection"
        : slow ? ": databases in VMs will be slow. Use SSDs with power-loss protection, or a battery-backed controller"
               : "");
}

void check_pool(struct check *check)
{
    char directory[LIMIT_PATH_SIZE + 16];
    if (check->quick || check->config.witness || check->config.no_disks) {
        return;
    }
    (void)snprintf(directory, sizeof(directory), "%s/disks", check->config.state_dir);
    uint32_t us = pool_sync_write_us(directory);
    if (us != 0) {
        judge_for_disks(check, "pool", "the storage for VM disks", us, false);
        return;
    }
    find_folder(check, directory);
    if (write_time_measure_directory(directory, &us) == 0) { /* check_flushes() reports write errors */
        judge_for_disks(check, "pool", "a pool in a file", us, false);
    }
}

/* Whether the device begins with zeros. */
static bool is_blank(int fd, void *piece)
{
    for (size_t i = 0; i < FLUSHES_MAX; i++) {
        if (pread(fd, piece, PIECE, (off_t)(i * PIECE)) != PIECE || !file_is_zero(piece, PIECE)) {
            return false;
        }
    }
    return true;
}

void check_device(struct check *check, const char *path)
{
    static struct spare_device spare[SPARE_MAX]; /* the process has one thread */
    char real[LIMIT_PATH_SIZE];
    struct stat device;
    const struct spare_device *found = NULL;
    if (realpath(path, real) == NULL || stat(real, &device) != 0 || !S_ISBLK(device.st_mode)) {
        check_add(check, "device", CHECK_BAD, "%s is not a disk of this server: see `lsblk`", path);
        return;
    }
    size_t count = spare_devices_find(check->root, NULL, 0, spare, SPARE_MAX);
    for (size_t i = 0; i < count && found == NULL; i++) {
        found = strcmp(spare[i].path, real) == 0 ? &spare[i] : NULL;
    }
    CLEANUP(cleanup_free) void *piece = NULL;
    CLEANUP(cleanup_fd)
    int fd = open(real, O_RDWR | O_EXCL | O_DIRECT | O_CLOEXEC); /* O_EXCL: nobody else has it mounted or in a group */
    if (fd < 0) {
        check_add(check, "device", CHECK_BAD,
                  errno == EBUSY ? "%s is in use: see `lsblk %s`. If it is in Drover's pool already, omit --device"
                                 : "cannot open %s: see `dmesg`",
                  path, path);
        return;
    }
    if ((found != NULL && found->holds[0] != '\0') || posix_memalign(&piece, PIECE, PIECE) != 0 ||
        !is_blank(fd, piece)) {
        check_add(check, "device", CHECK_WEAK, "%s contains %s and was skipped: only an empty disk is measured", path,
                  found != NULL && found->holds[0] != '\0' ? found->holds : "data");
        return;
    }
    uint32_t us = 0;
    int rv = write_time_measure(fd, 0, &us);
    if (rv != 0) {
        check_add(check, "device", CHECK_BAD, "cannot write to %s: %s. See `dmesg`", path, strerror(-rv));
    } else {
        judge_for_disks(check, "device", path, us, us >= BAD_MS * 1000);
    }
}
