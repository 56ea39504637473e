/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/lvm/disk_pool.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/device_map.h"
#include "base/file.h"
#include "storage/lvm/lvm.h"
#include "storage/lvm/pool_crypt.h"
#include "storage/lvm/pool_evacuate.h"
#include "storage/lvm/pool_file.h"
#include "storage/lvm/thin_check.h"
#include "storage/lvm/thin_map.h"
#include "storage/lvm/thin_snapshot.h"
#include "storage/storage_text.h"
#include "storage/tool_run.h"

#define TAG               "drover-pool" /* a group of that name without it is somebody else's */
#define FILE_NAME         "pool"
#define LOST_NAME         "lost"  /* numbers of volumes that the pool has still to forget */
#define NOTE_NAME         "group" /* has the group's UUID: another one of the same name is not ours */
#define OPEN_MS           (7u * 24u * 3600u * 1000u)
#define LEFT_S            1u /* until it is looked again whether a killed run's programs have ended */
#define OUTPUT            262144u
#define STATUS_WAIT_US    20000u
#define STATUS_WAITS      5u /* between two commands of LVM's */
#define STATUS_WAITS_MOST 500u
#define NAMES_OUTPUT      (2u << 20) /* of all volumes, snapshots too */
#define FILE_LEAST        (1ull << 30)

/*
 * A pool is given out in chunks of one size, which never changes. So many can be addressed (16,320 MiB of metadata, 64 bytes each).
 * Small ones waste least, so they are larger only where the pool could not become twice as large otherwise.
 */
#define CHUNK_LEAST 65536u
#define CHUNK_MOST  1048576u /* DRBD skips zeros in pieces of that at most */
#define CHUNKS_MOST 264000000u
#define EXTENT      4194304u

/* 64 bytes a chunk are LVM's own advice; snapshots need as much again. */
#define METADATA_LEAST     (16ull << 20)
#define METADATA_MOST      (15ull << 30)
#define METADATA_PER_CHUNK 128u
#define METADATA_BEARABLE  800u /* per mille, in a full pool */
/* Of each device: half of it holds LVM's text, 340 bytes for each disk or snapshot. It can't become larger later. */
#define TEXT_BYTES "16m"
/* Less by LUKS' header: an encrypted device has room for all that is on a plain one of its size. */
#define TEXT_BYTES_ENCRYPTED "15m"

/* ---- the group ---- */

static void note_path(const struct disk_work *work, char *path, size_t size)
{
    (void)snprintf(path, size, "%s/" NOTE_NAME, pool_directory(work->pool, work->folder).path);
}

/* At a boot a host may see two groups of its own. The one that it had before is its. */
static int know_group(const struct disk_work *work, struct error *err)
{
    const struct storage_pool *pool = work->pool;
    static const char tagged[] = "vg_tags=" TAG;
    char path[512], noted[LVM_UUID_SIZE] = "", text[4096], uuid[LVM_UUID_SIZE] = "", name[64], *next;
    unsigned count = 0;
    note_path(work, path, sizeof(path));
    (void)file_read_text(path, noted, sizeof(noted)); /* else it is empty */
    int error =
        lvm_run(pool, (const char *const[]){"vgs", "--noheadings", "-o", "vg_uuid,vg_name", "--select", tagged, NULL},
                LVM_MS, text, sizeof(text), err);
    for (char *line = strtok_r(text, "\n", &next); error == 0 && line != NULL; line = strtok_r(NULL, "\n", &next)) {
        char found[LVM_UUID_SIZE];
        if (sscanf(line, " %38s %63s", found, name) == 2 && strcmp(name, pool->name) == 0) {
            memcpy(uuid, found, sizeof(uuid));
            count++;
        }
    }
    if (error != 0 || count == 0 || (count == 1 && strcmp(uuid, noted) == 0)) {
        return error;
    }
    if (count > 1) {
        return noted[0] != '\0' ? lvm_rename_others(pool, noted, err)
                                : error_set(err, DROVER_EEXISTS,
                                            "this host sees two volume groups '%s': rename the old one by its "
                                            "UUID (vgs -o+vg_uuid; vgrename UUID NAME)",
                                            pool->name);
    }
    error = file_replace(path, uuid, strlen(uuid), 0600, FILE_FOR_GOOD);
    return error != 0 ? error_set(err, error, "%s: %s", path, strerror(-error)) : 0;
}

/* 0: ours is there; DROVER_ENOTFOUND; DROVER_EEXISTS: another one of that name. `devices`: below their encryption. */
static int find_group(const struct storage_pool *pool, char *devices, size_t size, struct error *err)
{
    const struct storage_name named = name_format("vg_name=%s", pool->name), column = name_format("%s|", pool->name);
    char text[4096];
    int error = lvm_run(pool,
                        (const char *const[]){"pvs", "--noheadings", "--separator", "|", "-o",
                                              "vg_name,vg_tags,pv_name", "--select", named.text, NULL},
                        LVM_MS, text, sizeof(text), err);
    if (error != 0) {
        return error;
    }
    size_t used = 0;
    bool found = false;
    if (size > 0) {
        devices[0] = '\0';
    }
    for (char *next, *line = strtok_r(text, "\n", &next); line != NULL; line = strtok_r(NULL, "\n", &next)) {
        char tags[256] = "", device[256] = "", below[POOL_CRYPT_PATH_SIZE];
        line += strspn(line, " ");
        if (strncmp(line, column.text, strlen(column.text)) != 0) {
            continue;
        }
        line += strlen(column.text);
        size_t length = strcspn(line, "|");
        (void)snprintf(tags, sizeof(tags), "%.*s", (int)length, line);
        (void)snprintf(device, sizeof(device), "%s", line[length] == '|' ? line + length + 1 : "");
        device[strcspn(device, " ")] = '\0';
        if (strstr(tags, TAG) == NULL) {
            return error_set(err, DROVER_EEXISTS,
                             "LVM's volume group '%s' on %s does not belong to Drover: rename it (vgrename %s NAME)",
                             pool->name, device, pool->name);
        }
        found = true;
        if (device[0] == '/' && used + 1 < size) { /* else it is missing: "[unknown]" */
            used += (size_t)snprintf(devices + used, size - used, "%s%s", used > 0 ? " " : "",
                                     pool_crypt_below(device, below));
        }
    }
    return found ? 0 : error_set(err, DROVER_ENOTFOUND, "this host has no storage pool yet");
}

/* For the `drover storage` commands in messages. */
static struct storage_name pool_option(const struct storage_pool *pool)
{
    size_t length = strlen(POOL_WORD_REPLICATED);
    return strncmp(pool->name, POOL_WORD_REPLICATED, length) == 0 ? name_format(" --pool %s", pool->name + length)
                                                                  : (struct storage_name){""};
}

#define TORN                                                                                                           \
    "a storage device of the host is missing: bring it back, or discard its data (drover storage remove "              \
    "HOST " DISK_POOL_MISSING "%s)"

static bool lacks_device(const struct storage_pool *pool)
{
    char text[256];
    unsigned count = 0;
    struct error unused;
    return lvm_run(pool, (const char *const[]){"vgs", "--noheadings", "-o", "vg_missing_pv_count", pool->name, NULL},
                   LVM_MS, text, sizeof(text), &unused) == 0 &&
           sscanf(text, " %u", &count) == 1 && count > 0;
}

static uint64_t free_bytes(const struct storage_pool *pool, struct error *err)
{
    char text[256];
    uint64_t bytes = 0;
    int error = lvm_run(
        pool,
        (const char *const[]){"vgs", "--noheadings", "--nosuffix", "--units", "b", "-o", "vg_free", pool->name, NULL},
        LVM_MS, text, sizeof(text), err);
    return error == 0 && sscanf(text, " %" SCNu64, &bytes) == 1 ? bytes : 0;
}

static bool has_only_surplus(const struct storage_pool *pool)
{
    struct device_map_info metadata;
    struct error unused;
    bool harmless =
        disk_pool_activate_metadata(pool, true, &unused) == 0 &&
        device_map_info(lvm_device(pool, LVM_METADATA).text, &metadata) == 0 &&
        thin_check_finds_only_surplus("thin_check", name_format("/dev/dm-%u", metadata.minor).text, OPEN_MS);
    return disk_pool_activate_metadata(pool, false, &unused) == 0 && harmless;
}

/*
 * When a pool is opened first after a boot, LVM checks all of its metadata: for hours, if it is large and has many snapshots. A run
 * that was killed meanwhile has left the two halves of the pool open, and LVM would refuse to go on.
 */
int disk_pool_open(const struct storage_pool *pool, struct error *err)
{
    static const char *const halves[] = {LVM_METADATA, LVM_DATA};
    struct device_map_info whole;
    bool is_new = device_map_info(lvm_target_device(pool).text, &whole) != 0;
    for (size_t i = 0; is_new && i < sizeof(halves) / sizeof(halves[0]); i++) {
        while (device_map_remove(lvm_device(pool, halves[i]).text) == -EBUSY) {
            (void)sleep(LEFT_S); /* woken early: tried early */
        }
    }
    const char *const activate[] = {"vgchange", "-q", LVM_NO_POLL, "--activate", "y", pool->name, NULL};
    int error = lvm_run(pool, activate, OPEN_MS, NULL, 0, err);
    if (error != 0 && !lvm_is_active(pool) && pool_evacuate_abort_torn(pool) && disk_pool_close(pool, err) == 0) {
        *err = (struct error){0};
        error = lvm_run(pool, activate, OPEN_MS, NULL, 0, err);
    }
    pool_evacuate_abort_unwatched(pool);
    if (error == 0 || strstr(err->text, "Check of pool") == NULL || !has_only_surplus(pool)) {
        return error;
    }
    *err = (struct error){0};
    error = lvm_activate_unchecked(pool, OPEN_MS, err);
    pool_evacuate_abort_unwatched(pool);
    return error;
}

static void metadata_size(uint64_t data_bytes, uint32_t chunk_bytes, char *text, size_t size)
{
    uint64_t bytes = data_bytes / chunk_bytes * METADATA_PER_CHUNK;
    bytes = bytes < METADATA_LEAST ? METADATA_LEAST : bytes;
    bytes = bytes > METADATA_MOST ? METADATA_MOST : bytes;
    (void)snprintf(text, size, "%" PRIu64 "b", bytes / EXTENT * EXTENT);
}

/* Its metadata can't grow by itself, so there is enough from the beginning. */
static int make_pool(const struct storage_pool *pool, struct error *err)
{
    char metadata[32], chunk[32];
    uint32_t chunk_bytes = CHUNK_LEAST;
    int error = pool_evacuate_forget(pool, err);
    if (error != 0) {
        return error;
    }
    uint64_t bytes = free_bytes(pool, err);
    while (chunk_bytes < CHUNK_MOST && bytes / chunk_bytes > CHUNKS_MOST / 2) {
        chunk_bytes *= 2;
    }
    (void)snprintf(chunk, sizeof(chunk), "%uk", chunk_bytes / 1024u);
    metadata_size(bytes, chunk_bytes, metadata, sizeof(metadata));
    return LVM(pool, err, "lvcreate", "-q", "--yes", "--type", "thin-pool", "--name", LVM_POOL, "--extents", "100%FREE",
               "--chunksize", chunk, "--poolmetadatasize", metadata, "--zero", "y", "--discards", "passdown",
               pool->name);
}

/* One that is in no group any more is left empty. */
static int give_back_device(const struct storage_pool *pool, const char *folder, const char *device, struct error *err)
{
    char above[POOL_CRYPT_PATH_SIZE];
    int error = LVM(pool, err, "pvremove", "-q", "--yes", pool_crypt_above(device, above));
    return error != 0 ? error : pool_crypt_release(folder, device, err);
}

/*
 * A new group that gets no pool would only keep its devices from being used otherwise. Never "--yes" here: without it LVM removes no
 * group that has volumes.
 */
static int give_back_group(const struct storage_pool *pool, const char *folder, int error)
{
    char text[POOL_DEVICES_SIZE], *next;
    struct error unused;
    if (error != 0 && find_group(pool, text, sizeof(text), &unused) == 0 &&
        LVM(pool, &unused, "vgremove", "-q", pool->name) == 0) {
        for (const char *device = strtok_r(text, " ", &next); device != NULL; device = strtok_r(NULL, " ", &next)) {
            (void)give_back_device(pool, folder, device, &unused); /* what is left is an empty device with a label */
        }
    }
    return error;
}

/*
 * Hosts that see each other's devices see several groups of this name. LVM takes its own host's, by
 * the system's id; but it makes none beside others, so it gets to see this device only.
 */
static int make_group(const struct storage_pool *pool, const char *folder, const char *given, struct error *err)
{
    char path[PATH_MAX], config[PATH_MAX + 512], above[POOL_CRYPT_PATH_SIZE];
    int error = pool_crypt_seal(folder, given, err);
    if (error != 0) {
        return error;
    }
    const char *device = pool_crypt_above(given, above),
               *text_bytes = device != given ? TEXT_BYTES_ENCRYPTED : TEXT_BYTES;
    if (realpath(device, path) == NULL) {
        return error_set(err, -errno, "%s: %s", device, strerror(errno));
    }
    for (char *at = path; *at != '\0'; at++) {
        *at = isalnum((unsigned char)*at) || *at == '/' ? *at : '.'; /* any character, to LVM */
    }
    (void)snprintf(config, sizeof(config), LVM_CONFIG("\"a|^%s$|\",\"r|.*|\""), path);
    return lvm_run_with(config,
                        (const char *const[]){"vgcreate", "-q", "--yes", "--metadatasize", text_bytes, "--addtag", TAG,
                                              pool->name, device, NULL},
                        LVM_MS, NULL, 0, err);
}

static int extend_group(const struct storage_pool *pool, const char *folder, const char *given, struct error *err)
{
    char above[POOL_CRYPT_PATH_SIZE];
    int error = pool_crypt_seal(folder, given, err);
    const char *device = pool_crypt_above(given, above);
    return error != 0 ? error
                      : LVM(pool, err, "vgextend", "-q", "--yes", "--metadatasize",
                            device != given ? TEXT_BYTES_ENCRYPTED : TEXT_BYTES, pool->name, device);
}

/* The first of these devices that is not encrypted. False: all are. */
static bool find_plain(const char *devices, char ret_device[POOL_DEVICES_SIZE])
{
    char above[POOL_CRYPT_PATH_SIZE];
    for (const char *at = devices; *at != '\0'; at += strspn(at, " ")) {
        size_t length = strcspn(at, " ");
        (void)snprintf(ret_device, POOL_DEVICES_SIZE, "%.*s", (int)length, at);
        if (pool_crypt_above(ret_device, above) == ret_device) {
            return true;
        }
        at += length;
    }
    return false;
}

/* ---- a pool in a file ---- */

static void file_path(const struct disk_work *work, char *path, size_t size)
{
    (void)snprintf(path, size, "%s/" FILE_NAME, pool_directory(work->pool, work->folder).path);
}

/* How large a file may be. */
static int file_bytes(const struct disk_work *work, uint64_t *ret_bytes, struct error *err)
{
    struct statvfs space;
    if (statvfs(work->folder, &space) != 0) {
        return error_set(err, -errno, "%s: %s", work->folder, strerror(errno));
    }
    uint64_t room = (uint64_t)space.f_bavail * space.f_frsize;
    uint64_t bytes = work->file_pool_bytes != 0 ? work->file_pool_bytes : room / 2;
    bytes = bytes / 4194304u * 4194304u;
    if (bytes < FILE_LEAST || bytes + POOL_FILE_KEPT > room) {
        return error_set(err, DROVER_ENOSPACE,
                         "%s has %" PRIu64
                         " MiB free, too little for disks: add a dedicated device to this host (drover storage add)",
                         work->folder, room >> 20);
    }
    *ret_bytes = bytes;
    return 0;
}

static int make_file(const struct disk_work *work, const char *path, struct error *err)
{
    uint64_t bytes = 0;
    int error = file_bytes(work, &bytes, err);
    if (error != 0) {
        return error;
    }
    char fresh[520];
    (void)snprintf(fresh, sizeof(fresh), "%s.new", path);
    CLEANUP(cleanup_fd)
    int fd = open(fresh, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    error = fd < 0 ? errno : posix_fallocate(fd, 0, (off_t)bytes);
    /* A host that loses its power meanwhile has no part of a pool then. */
    if (error == 0 && (fsync(fd) != 0 || rename(fresh, path) != 0)) {
        error = errno;
    }
    error = error != 0 ? error : -file_sync_folder(work->folder);
    if (error != 0) {
        (void)unlink(fresh);
        return error_set(err, -error, "%s: %s", path, strerror(error));
    }
    return 0;
}

/* The loop device of the file, made if there is none: a second one would be a duplicate to LVM, which then changes nothing. */
static int loop_device(const char *path, char *device, size_t size, struct error *err)
{
    CLEANUP(cleanup_fd) int lock = open(path, O_RDONLY | O_CLOEXEC);
    if (lock < 0 || flock(lock, LOCK_EX) != 0) {
        return error_set(err, -errno, "%s: %s", path, strerror(errno));
    }
    int error =
        tool_run((const char *const[]){"losetup", "--noheadings", "--output", "NAME", "--associated", path, NULL},
                 LVM_MS, device, size, err);
    if (error == 0 && device[0] != '/') {
        if (access("/dev/loop-control", F_OK) != 0) {
            struct error unused; /* losetup has its own words */
            (void)tool_run((const char *const[]){"modprobe", "loop", NULL}, LVM_MS, NULL, 0, &unused);
        }
        error = tool_run((const char *const[]){"losetup", "--find", "--show", "--direct-io=on", path, NULL}, LVM_MS,
                         device, size, err);
    }
    device[strcspn(device, " \n")] = '\0';
    return error;
}

static int remove_file(const char *path, const char *loop, struct error *err)
{
    int error = tool_run((const char *const[]){"losetup", "--detach", loop, NULL}, LVM_MS, NULL, 0, err);
    return error != 0 || unlink(path) == 0 ? error : -errno;
}

/* LVM sees all that there is then. `loop`: of the file; "": there is none. */
static int open_devices(const struct disk_work *work, char *loop, size_t size, struct error *err)
{
    char path[512];
    file_path(work, path, sizeof(path));
    loop[0] = '\0';
    int error = access(path, F_OK) == 0 ? loop_device(path, loop, size, err) : 0;
    if (error == 0 && pool_crypt_open(work->folder, err) != 0) {
        error = lvm_is_active(work->pool) ? 0 : err->code; /* what is in use stays so */
    }
    return error;
}

/* What is discarded must not leave the file: see pool_file.h. Devices want to know it. */
static void choose_discards(const struct disk_work *work)
{
    const struct storage_pool *pool = work->pool;
    char path[512], text[256];
    struct error unused; /* the file gets its room back all the same */
    file_path(work, path, sizeof(path));
    bool keeps = access(path, F_OK) == 0;
    if (device_map_parameters(lvm_target_device(pool).text, text, sizeof(text)) == 0 &&
        (strstr(text, "no_discard_passdown") != NULL) != keeps) {
        (void)LVM(pool, &unused, "lvchange", "-q", "--discards", keeps ? "nopassdown" : "passdown",
                  lvm_path(pool, LVM_POOL).text);
    }
}

/* ---- public ---- */

/* The first disks of a host may be made at once, and while it gets a device. */
int disk_pool_lock(const struct disk_work *work, int *ret_lock, struct error *err)
{
    *ret_lock = open(pool_directory(work->pool, work->folder).path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return *ret_lock >= 0 && flock(*ret_lock, LOCK_EX) == 0
               ? 0
               : error_set(err, -errno, "%s: %s", work->folder, strerror(errno));
}

/* With the lock. */
static int ensure_pool(const struct disk_work *work, struct error *err)
{
    const struct storage_pool *pool = work->pool;
    char path[512], device[64], devices[POOL_DEVICES_SIZE];
    int error = open_devices(work, device, sizeof(device), err);
    error = error != 0 ? error : find_group(pool, devices, sizeof(devices), err);
    bool is_new = error == DROVER_ENOTFOUND;
    if (is_new && !pool_is_builtin(pool)) {
        return error_set(err, error, "this host has no device in the pool: add one (drover storage add)");
    }
    if (is_new) {
        file_path(work, path, sizeof(path));
        error = device[0] != '\0' ? pool_crypt_check_unused(device, err) : make_file(work, path, err);
        error = error != 0 ? error : loop_device(path, device, sizeof(device), err);
        error = error != 0 ? error : make_group(pool, work->folder, device, err);
    }
    error = error != 0 ? error : disk_pool_open(pool, err);
    error = error != 0 || lvm_is_active(pool) ? error : make_pool(pool, err);
    if (error == 0) {
        choose_discards(work);
    }
    return is_new ? give_back_group(pool, work->folder, error) : error;
}

int disk_pool_ensure(const struct disk_work *work, struct error *err)
{
    const struct storage_pool *pool = work->pool;
    CLEANUP(cleanup_fd) int lock = -1;
    if (lvm_is_active(pool)) {
        return 0;
    }
    int locked = disk_pool_lock(work, &lock, err);
    return locked != 0 || lvm_is_active(pool) ? locked : ensure_pool(work, err);
}

uint32_t disk_pool_chunk(const struct storage_pool *pool)
{
    char text[256];
    uint32_t sectors = 0;
    return (device_map_parameters(lvm_target_device(pool).text, text, sizeof(text)) == 0 ||
            device_map_parameters(lvm_device(pool, LVM_POOL).text, text, sizeof(text)) == 0) &&
                   sscanf(text, "%*s %*s %" SCNu32, &sectors) == 1 && sectors > 0 && sectors <= CHUNK_MOST / 512u
               ? sectors * 512u
               : CHUNK_LEAST;
}

/* Of this room, what the pool can still take: one that was made small can't become very large. */
static uint64_t usable_bytes(const struct storage_pool *pool, uint64_t free, uint64_t pool_bytes)
{
    uint64_t most = (uint64_t)CHUNKS_MOST * disk_pool_chunk(pool);
    uint64_t left = most > pool_bytes ? (most - pool_bytes) / EXTENT * EXTENT : 0;
    return free < left ? free : left;
}

/* While a command of LVM's changes it. */
static bool group_is_locked(const struct storage_pool *pool)
{
    CLEANUP(cleanup_fd) int fd = open(name_format("/run/lock/lvm/V_%s", pool->name).text, O_RDONLY | O_CLOEXEC);
    return fd >= 0 && flock(fd, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
}

/* LVM makes the pool's device anew with its first volume, say: for a moment there is none. */
static bool read_status(const struct storage_pool *pool, struct thin_pool_status *ret_status)
{
    char text[512];
    for (unsigned waits = 0;; waits++) {
        /* The first one is there while volumes use it. */
        if (device_map_status(lvm_target_device(pool).text, text, sizeof(text)) == 0 ||
            device_map_status(lvm_device(pool, LVM_POOL).text, text, sizeof(text)) == 0) {
            return thin_pool_status_read(text, ret_status);
        }
        if (waits >= STATUS_WAITS_MOST || (waits >= STATUS_WAITS && !group_is_locked(pool))) {
            return false;
        }
        (void)usleep(STATUS_WAIT_US);
    }
}

void disk_pool_space(const struct storage_pool *pool, struct pool_status *ret_pool)
{
    struct thin_pool_status status;
    char *problem = ret_pool->problem;
    *ret_pool = (struct pool_status){0};
    if (!read_status(pool, &status)) {
        (void)snprintf(problem, sizeof(ret_pool->problem),
                       "LVM's volume group '%s' is not active: see `vgs --foreign %s` and `dmesg`", pool->name,
                       pool->name);
    } else if (status.failed || status.read_only) {
        (void)snprintf(
            problem, sizeof(ret_pool->problem),
            "its pool is read-only. If dmesg shows a failed device, replace it (drover storage add); otherwise "
            "migrate the VMs away and repair the pool (lvconvert --config global/system_id_source=machineid "
            "--repair %s/" LVM_POOL ")",
            pool->name);
    }
    ret_pool->ready = problem[0] == '\0';
    if (ret_pool->ready) {
        uint64_t chunk_bytes = disk_pool_chunk(pool);
        ret_pool->full = status.full;
        ret_pool->chunk_bytes = (uint32_t)chunk_bytes;
        ret_pool->size_bytes = status.data_total * chunk_bytes;
        ret_pool->used_bytes = status.data_used * chunk_bytes;
        ret_pool->metadata_permille = (uint32_t)(status.metadata_used * 1000u / status.metadata_total);
    }
}

uint64_t disk_pool_lacking(const struct disk_work *work)
{
    char path[512];
    file_path(work, path, sizeof(path));
    return pool_file_keep(path);
}

static int list_volumes(const struct storage_pool *pool, struct disk_work_result *result)
{
    static char text[OUTPUT]; /* this process does nothing else */
    struct volume_line line;
    const char *at = text;
    int error =
        lvm_run(pool,
                (const char *const[]){"lvs", "--noheadings", "--nosuffix", "--units", "b", "--separator", "|", "-o",
                                      "lv_name,lv_size", "--select", "lv_name=~^drover-", pool->name, NULL},
                LVM_MS, text, sizeof(text), &result->error);
    while (error == 0 && result->count < DISK_WORK_DISKS && volume_line_next(&at, &line)) {
        const char *uid = name_replica_uid(line.name);
        if (uid != NULL) {
            struct disk_found *disk = &result->disks[result->count++];
            memcpy(disk->uid, uid, DISK_UID_SIZE);
            disk->size_bytes = line.size_bytes;
        }
    }
    return error;
}

/* Where it stands among names with blanks between them; NULL: nowhere. */
static const char *find_member(const char *devices, const char *device)
{
    size_t length = strlen(device);
    if (length == 0) {
        return NULL;
    }
    for (const char *at = devices; (at = strstr(at, device)) != NULL; at += length) {
        if ((at == devices || at[-1] == ' ') && (at[length] == ' ' || at[length] == '\0')) {
            return at;
        }
    }
    return NULL;
}

/* People know the file, not its loop device. */
static void name_file(const char *devices, const char *loop, const char *path, char *named)
{
    const char *at = find_member(devices, loop);
    if (at == NULL || snprintf(named, POOL_DEVICES_SIZE, "%.*s%s%s", (int)(at - devices), devices, path,
                               at + strlen(loop)) >= (int)POOL_DEVICES_SIZE) {
        memcpy(named, devices, POOL_DEVICES_SIZE);
    }
}

/* ---- what lay on a dead device ---- */

static void lost_path(const char *folder, char *path, size_t size)
{
    (void)snprintf(path, size, "%s/" LOST_NAME, folder);
}

int disk_pool_note_lost(const char *folder, const struct thin_ids *loss, struct error *err)
{
    char path[512], *text = NULL;
    size_t size = 0;
    lost_path(folder, path, sizeof(path));
    FILE *list = open_memstream(&text, &size);
    for (size_t i = 0; list != NULL && i < loss->count; i++) {
        (void)fprintf(list, "%" PRIu32 "\n", loss->ids[i]);
    }
    int error = list == NULL || fclose(list) != 0 ? -ENOMEM : file_replace(path, text, size, 0600, FILE_FOR_GOOD);
    free(text);
    return error != 0 ? error_set(err, error, "%s: %s", path, strerror(-error)) : 0;
}

/* Those that LVM knows are in use: it has not taken the change, or has given their numbers out again. */
static int list_known(const struct storage_pool *pool, struct thin_ids *known)
{
    static char text[NAMES_OUTPUT]; /* this process does nothing else */
    char *next;
    struct error unused;
    int error = lvm_run(
        pool, (const char *const[]){"lvs", "--noheadings", "-o", "thin_id", "--select", "thin_id>0", pool->name, NULL},
        LVM_MS, text, sizeof(text), &unused);
    known->ids = error == 0 ? calloc(strlen(text) + 1, sizeof(*known->ids)) : NULL;
    for (char *line = known->ids != NULL ? strtok_r(text, "\n", &next) : NULL; line != NULL;
         line = strtok_r(NULL, "\n", &next)) {
        known->count += sscanf(line, " %" SCNu32, &known->ids[known->count]) == 1;
    }
    return error != 0 ? error : known->ids != NULL ? 0 : -ENOMEM;
}

void disk_pool_free_lost(const struct disk_work *work)
{
    const struct storage_pool *pool = work->pool;
    char path[512], text[32];
    struct error unused;
    struct thin_ids known = {0};
    uint32_t id;
    CLEANUP(cleanup_fd) int lock = -1;
    lost_path(pool_directory(work->pool, work->folder).path, path, sizeof(path));
    if (access(path, F_OK) != 0 || !lvm_is_active(pool) || disk_pool_lock(work, &lock, &unused) != 0) {
        return;
    }
    FILE *list = fopen(path, "re"); /* NULL: another process has done it */
    if (list != NULL && list_known(pool, &known) == 0) {
        while (fscanf(list, "%" SCNu32, &id) == 1) { /* NOLINT(cert-err34-c): its own file */
            (void)snprintf(text, sizeof(text), "delete %" PRIu32, id);
            (void)(thin_ids_has(&known, id) || lvm_message(pool, text) != 0);
        }
        (void)unlink(path);
    }
    if (list != NULL) {
        (void)fclose(list);
    }
    thin_ids_done(&known);
}

/*
 * LVM writes a new volume into its own records before it tells the pool. If the power is cut in between, that volume can't be activated, and
 * vgchange fails each time. Nothing was on it yet, and removing it brings LVM and the pool into step.
 */
static void remove_half_made(const struct disk_work *work)
{
    const struct storage_pool *pool = work->pool;
    const struct dirent *entry;
    DIR *notes = opendir(work->folder);
    while (notes != NULL && (entry = readdir(notes)) != NULL) {
        char uid[DISK_UID_SIZE];
        struct device_map_info info;
        struct error unused; /* vgchange says what is still wrong */
        int end = 0;
        if (sscanf(entry->d_name, "drover-%16[0-9a-f].half-made%n", uid, &end) != 1 || end == 0 ||
            entry->d_name[end] != '\0') {
            continue;
        }
        if (pool->ops->device(pool, name_of_replica(uid).text, &info) != 0) {
            (void)pool->ops->remove(pool, name_of_replica(uid).text, "", &unused);
        }
    }
    if (notes != NULL) {
        (void)closedir(notes);
    }
}

/* Who waits is told when that may take long. An earlier droverd's process may be at it. */
static int open_again(const struct disk_work *work, struct error *err)
{
    const struct storage_pool *pool = work->pool;
    CLEANUP(cleanup_fd) int lock = -1;
    if (lvm_is_active(pool)) {
        pool_evacuate_abort_unwatched(pool);
        return LVM(pool, err, "vgchange", "-q", LVM_NO_POLL, "--activate", "y", pool->name);
    }
    work->tell();
    int error = disk_pool_lock(work, &lock, err);
    uint64_t began_ms = clock_now_ms();
    error = error != 0 ? error : disk_pool_open(pool, err);
    if (error == 0 && lvm_is_active(pool)) {
        char path[512], text[32];
        (void)snprintf(path, sizeof(path), "%s/" DISK_POOL_OPENED, pool_directory(work->pool, work->folder).path);
        (void)snprintf(text, sizeof(text), "%" PRIu64 "\n", (clock_now_ms() - began_ms) / 1000u);
        (void)file_replace(path, text, strlen(text), 0600, FILE_FOR_GOOD); /* else people are not told next time */
    }
    return error;
}

int disk_pool_look(const struct disk_work *work, struct disk_work_result *result)
{
    const struct storage_pool *pool = work->pool;
    char path[512], device[64] = "", devices[POOL_DEVICES_SIZE] = "", plain[POOL_DEVICES_SIZE];
    file_path(work, path, sizeof(path));
    result->has_pool = true;
    result->crypt.has_key = pool_crypt_has_key(work->folder);
    result->crypt.locked = !lvm_is_active(pool) && pool_crypt_lacks_key(work->folder);
    if (result->crypt.locked) { /* LVM would see no pool, or one that lacks devices */
        return error_set(&result->error, DROVER_EWRONGSTATE,
                         "the storage is locked after a reboot: drover storage unlock");
    }
    int error = open_devices(work, device, sizeof(device), &result->error);
    if (error != 0) { /* the same */
        (void)snprintf(result->pool.problem, sizeof(result->pool.problem), "%s", result->error.text);
        return error;
    }
    error = know_group(work, &result->error);
    error = error != 0 ? error : find_group(pool, devices, sizeof(devices), &result->error);
    if (error == DROVER_ENOTFOUND && work->makes_pool && !lvm_is_active(pool)) {
        error = disk_pool_ensure(work, &result->error);
        error = error != 0 ? error : open_devices(work, device, sizeof(device), &result->error);
        error = error != 0 ? error : find_group(pool, devices, sizeof(devices), &result->error);
    }
    result->crypt.encrypted = result->crypt.has_key &&
                              (error == 0 || (error == DROVER_ENOTFOUND && !lvm_is_active(pool))) &&
                              !find_plain(devices, plain);
    if (error == DROVER_ENOTFOUND && lvm_is_active(pool)) { /* its only device has died */
        result->error = (struct error){0};
        disk_pool_space(pool, &result->pool);
        return 0;
    }
    if (error == DROVER_ENOTFOUND) { /* the first disk makes the built-in pool; others wait for a device */
        result->error = (struct error){0};
        error = pool_is_builtin(pool) ? file_bytes(work, &result->pool.size_bytes, &result->error) : 0;
        result->pool.ready = error == 0;
        (void)snprintf(result->pool.problem, sizeof(result->pool.problem), "%s", result->error.text);
        result->error = (struct error){0};
        return 0;
    }
    name_file(devices, device, path, result->pool.devices);
    if (error == 0) {
        error = open_again(work, &result->error);
        if (error != 0 && lvm_is_active(pool)) {
            remove_half_made(work);
            error = open_again(work, &result->error);
        }
    }
    if (error != 0 && !lvm_is_active(pool) &&
        lacks_device(pool)) { /* its volumes can't be used, and count as not there */
        result->error = (struct error){0};
        (void)snprintf(result->pool.problem, sizeof(result->pool.problem), TORN, pool_option(pool).text);
        result->pool.device_missing = true;
        return 0;
    }
    error = error != 0 ? error : list_volumes(pool, result);
    if (error != 0) {
        (void)snprintf(result->pool.problem, sizeof(result->pool.problem), "%s", result->error.text);
        return error;
    }
    choose_discards(work);
    disk_pool_free_lost(work);
    thin_snapshot_publish(pool);
    disk_pool_space(pool, &result->pool);
    result->pool.used_bytes += disk_pool_lacking(work);
    name_file(devices, device, path, result->pool.devices);
    struct error unused; /* then it has none */
    result->pool.spare_bytes = usable_bytes(pool, free_bytes(pool, &unused), result->pool.size_bytes);
    return 0;
}

/* What is on it, in the words of those who know. */
static int check_empty(const char *given, struct error *err)
{
    char text[1024], above[POOL_CRYPT_PATH_SIZE];
    const char *device = pool_crypt_above(given, above); /* an earlier try may have encrypted it */
    struct stat info;
    if (stat(device, &info) != 0 || !S_ISBLK(info.st_mode)) {
        return error_set(err, DROVER_EBADINPUT, "%s is not a block device: see `lsblk` on this host", device);
    }
    CLEANUP(cleanup_fd) int fd = open(device, O_RDWR | O_EXCL | O_CLOEXEC);
    if (fd < 0) {
        return error_set(err, errno == EBUSY ? DROVER_EINUSE : -errno,
                         errno == EBUSY ? "%s is in use: see `lsblk %s`" : "cannot open %s", device, device);
    }
    int error = tool_run((const char *const[]){"wipefs", "--noheadings", "--output", "TYPE,LABEL", device, NULL},
                         LVM_MS, text, sizeof(text), err);
    if (error == 0 && text[strspn(text, " \n")] != '\0') {
        text[strcspn(text, "\n")] = '\0';
        char type[64] = "", label[64] = "";
        (void)sscanf(text, "%63s %63[^\n]", type, label);
        return error_set(err, DROVER_EINUSE,
                         "%s contains data (%s%s%s): choose another device, or wipe it first (wipefs -a %s)", device,
                         type, label[0] != '\0' ? ", " : "", label, device);
    }
    return error;
}

/* By the name that LVM uses, or another one of the same device. */
static bool is_member(const char *devices, const char *device)
{
    char real[PATH_MAX], member[256], member_real[PATH_MAX];
    bool exists = realpath(device, real) != NULL;
    for (int length = 0; sscanf(devices, " %255s%n", member, &length) == 1; devices += length) {
        if (strcmp(member, device) == 0 ||
            (exists && realpath(member, member_real) != NULL && strcmp(member_real, real) == 0)) {
            return true;
        }
    }
    return false;
}

/* A pool takes a further device into use when it is filled (disk_pool_extend): until then
 * another one can be emptied onto it. */
static int add_devices(const struct disk_work *work, struct error *err)
{
    const struct storage_pool *pool = work->pool;
    char devices[POOL_DEVICES_SIZE] = "";
    int group = find_group(pool, devices, sizeof(devices), err);
    if (group != 0 && group != DROVER_ENOTFOUND) {
        return group;
    }
    if (group == 0 && lacks_device(pool) && LVM(pool, err, "vgreduce", "-q", "--removemissing", pool->name) != 0) {
        return error_set(err, DROVER_EWRONGSTATE, TORN, pool_option(pool).text);
    }
    int error = 0;
    bool is_new = group == DROVER_ENOTFOUND;
    for (size_t i = 0; i < work->device_count && error == 0; i++) {
        error = is_member(devices, work->devices[i]) ? 0 : check_empty(work->devices[i], err);
    }
    for (size_t i = 0; i < work->device_count && error == 0; i++) {
        if (is_member(devices, work->devices[i])) {
            continue;
        }
        error = group == DROVER_ENOTFOUND ? make_group(pool, work->folder, work->devices[i], err)
                                          : extend_group(pool, work->folder, work->devices[i], err);
        group = 0;
    }
    error = error != 0 || lvm_is_active(pool) ? error : make_pool(pool, err);
    return is_new ? give_back_group(pool, work->folder, error) : error;
}

int disk_pool_add(const struct disk_work *work, struct error *err)
{
    CLEANUP(cleanup_fd) int lock = -1;
    int locked = disk_pool_lock(work, &lock, err);
    return locked != 0 ? locked : add_devices(work, err);
}

/* Nothing but the pool itself is in the group, and nothing of it is missing. */
static bool is_empty(const struct storage_pool *pool)
{
    char text[64];
    struct error unused;
    return lvm_run(pool,
                   (const char *const[]){"lvs", "--noheadings", "-o", "lv_name", "--select", "lv_name!=pool",
                                         pool->name, NULL},
                   LVM_MS, text, sizeof(text), &unused) == 0 &&
           text[strspn(text, " \n")] == '\0' && !lacks_device(pool);
}

/* Never "--yes": without it LVM removes no pool that has got a volume meanwhile. */
static int remove_pool(const struct storage_pool *pool, struct error *err)
{
    int error =
        lvm_is_active(pool) ? LVM(pool, err, "lvchange", "-q", "--activate", "n", lvm_path(pool, LVM_POOL).text) : 0;
    return error != 0 ? error : LVM(pool, err, "lvremove", "-q", "--select", "lv_name=pool", pool->name);
}

/* A power cut may leave the group without a pool, which a second run makes. */
int disk_pool_recreate(const struct disk_work *work, struct error *err)
{
    const struct storage_pool *pool = work->pool;
    char devices[POOL_DEVICES_SIZE];
    CLEANUP(cleanup_fd) int lock = -1;
    if (work->here_count > 0) {
        return error_set(err, DROVER_EINUSE,
                         "cannot recreate the pool: it holds a replica of disk '%s'%s; move all replicas to other "
                         "hosts (drover disk move), and empty the recycle bin",
                         work->here[0].name, work->here_count > 1 ? " and of others" : "");
    }
    int error = disk_pool_lock(work, &lock, err);
    error = error != 0 ? error : find_group(pool, devices, sizeof(devices), err);
    if (error == 0 && !is_empty(pool)) {
        return lacks_device(pool)
                   ? error_set(err, DROVER_EINUSE, "cannot recreate the pool: " TORN, pool_option(pool).text)
                   : error_set(err, DROVER_EINUSE,
                               "cannot recreate the pool: it still holds volumes (lvs --foreign %s); delete the host's "
                               "snapshots and recovery points, or wait until they are removed",
                               pool->name);
    }
    error = error != 0 ? error : remove_pool(pool, err);
    return error != 0 ? error : make_pool(pool, err);
}

/* On the same devices, or in a new file where it had none. A power cut leaves a host with a key, and with the old pool or none. */
static int make_anew(const struct disk_work *work, char *devices, const char *loop, struct disk_work_result *result)
{
    const struct storage_pool *pool = work->pool;
    char path[512], *next;
    const char *names[POOL_DEVICES_SIZE / 2];
    struct error *err = &result->error;
    struct disk_work anew = *work;
    anew.devices = names;
    anew.device_count = 0;
    file_path(work, path, sizeof(path));
    int error = remove_pool(pool, err);
    error = error != 0 ? error : LVM(pool, err, "vgremove", "-q", pool->name);
    result->pool_removed = error == 0;
    for (const char *device = strtok_r(devices, " ", &next); error == 0 && device != NULL;
         device = strtok_r(NULL, " ", &next)) {
        error = give_back_device(pool, work->folder, device, err);
        if (strcmp(device, loop) != 0) {
            names[anew.device_count++] = device;
        } else if (error == 0) {
            error = remove_file(path, loop, err);
        }
    }
    return error != 0 ? error : anew.device_count > 0 ? add_devices(&anew, err) : ensure_pool(work, err);
}

int disk_pool_encrypt(const struct disk_work *work, struct disk_work_result *result)
{
    const struct storage_pool *pool = work->pool;
    char path[512], loop[64], devices[POOL_DEVICES_SIZE] = "", plain[POOL_DEVICES_SIZE];
    struct error *err = &result->error;
    CLEANUP(cleanup_fd) int lock = -1;
    int error = disk_pool_lock(work, &lock, err);
    error = error != 0 ? error : pool_crypt_begin(work->folder, work->key, err);
    error = error != 0 ? error : open_devices(work, loop, sizeof(loop), err);
    error = error != 0 ? error : find_group(pool, devices, sizeof(devices), err);
    if (error != 0 || !find_plain(devices, plain)) {
        return error == DROVER_ENOTFOUND ? 0 : error; /* the first disk makes one */
    }
    if (work->here_count == 0 && is_empty(pool)) {
        return make_anew(work, devices, loop, result);
    }
    file_path(work, path, sizeof(path));
    return error_set(
        err, DROVER_EINUSE,
        "its pool holds disks and is not encrypted yet. New devices are now encrypted with the key: add one (drover "
        "storage add HOST DEVICE%s), then move the data there while the VMs run (drover storage remove HOST %s)",
        pool_option(pool).text, strcmp(plain, loop) == 0 ? path : plain);
}

int disk_pool_extend(const struct storage_pool *pool, struct error *err)
{
    char metadata[32], size[32];
    struct pool_status status;
    disk_pool_space(pool, &status);
    uint64_t free = free_bytes(pool, err), usable = usable_bytes(pool, free, status.size_bytes);
    metadata_size(status.size_bytes + usable, disk_pool_chunk(pool), metadata, sizeof(metadata));
    /* More metadata comes to another device, and the pool is lost with either one then: only if it is needed, by what it takes so far.
     * Large enough already: LVM refuses, as it can't shrink. */
    if (status.used_bytes == 0 ||
        status.metadata_permille * ((status.size_bytes + usable) / status.used_bytes + 1) > METADATA_BEARABLE) {
        (void)LVM(pool, err, "lvextend", "-q", "--poolmetadatasize", metadata, lvm_path(pool, LVM_POOL).text);
    }
    (void)snprintf(size, sizeof(size), "+%" PRIu64 "b", usable);
    return usable < free ? LVM(pool, err, "lvextend", "-q", "--size", size, lvm_path(pool, LVM_POOL).text)
                         : LVM(pool, err, "lvextend", "-q", "--extents", "+100%FREE", lvm_path(pool, LVM_POOL).text);
}

int disk_pool_check_new(const struct disk_work *work, struct error *err)
{
    int error = 0;
    for (size_t i = 0; i < work->device_count && error == 0; i++) {
        error = check_empty(work->devices[i], err);
    }
    return error;
}

bool disk_pool_is_torn(const struct storage_pool *pool)
{
    char devices[POOL_DEVICES_SIZE];
    struct error err = {0};
    int group = lvm_is_active(pool) ? find_group(pool, devices, sizeof(devices), &err) : 0;
    return lvm_is_active(pool) &&
           (group == DROVER_ENOTFOUND || (group == 0 && lacks_device(pool) &&
                                          LVM(pool, &err, "vgreduce", "-q", "--removemissing", pool->name) != 0));
}

int disk_pool_describe(const struct storage_pool *pool, const char *path, struct error *err)
{
    return LVM(pool, err, "vgcfgbackup", "-q", "--file", path, pool->name);
}

int disk_pool_take_place(const struct storage_pool *pool, const char *folder, const char *given, const char *uuid,
                         const char *path, struct error *err)
{
    char above[POOL_CRYPT_PATH_SIZE];
    int error = check_empty(given, err);
    error = error != 0 ? error : pool_crypt_seal(folder, given, err);
    const char *device = pool_crypt_above(given, above);
    error =
        error != 0 ? error : LVM(pool, err, "pvcreate", "-q", "--yes", "--uuid", uuid, "--restorefile", path, device);
    error = error != 0 ? error : LVM(pool, err, "vgcfgrestore", "-q", "--yes", "--force", "--file", path, pool->name);
    struct error unused;
    (void)(error != 0 ||
           LVM(pool, &unused, "pvresize", "-q", device) != 0); /* what it has more is of use later, or not */
    return error;
}

bool disk_pool_lacks_device(const struct storage_pool *pool)
{
    char devices[POOL_DEVICES_SIZE];
    struct error unused = {0};
    return !lvm_is_active(pool) && find_group(pool, devices, sizeof(devices), &unused) == 0 && lacks_device(pool) &&
           LVM(pool, &unused, "vgreduce", "-q", "--removemissing", pool->name) != 0;
}

int disk_pool_missing_part(const struct storage_pool *pool, struct byte_range *ret_range, struct error *err)
{
    static const char data[] = "[pool_tdata]|", metadata[] = "[pool_tmeta]|";
    char text[16384], *next;
    uint64_t start, size, first = UINT64_MAX, end = 0;
    int error = find_group(pool, text, sizeof(text), err);
    error = error != 0 ? error
                       : lvm_run(pool,
                                 (const char *const[]){"lvs", "-a", "--noheadings", "--nosuffix", "--units", "s",
                                                       "--separator", "|", "-o", "lv_name,seg_start,seg_size,devices",
                                                       "--select", "lv_name=~^pool_t", pool->name, NULL},
                                 LVM_MS, text, sizeof(text), err);
    for (char *line = strtok_r(text, "\n", &next); error == 0 && line != NULL; line = strtok_r(NULL, "\n", &next)) {
        line += strspn(line, " ");
        bool lost = strstr(line, "unknown") != NULL;
        bool moves = strstr(line, "|pvmove") != NULL; /* LVM cannot abort that without the old device */
        if (moves || (lost && strncmp(line, metadata, sizeof(metadata) - 1) == 0)) {
            return DROVER_ENOTFOUND;
        }
        if (lost && strncmp(line, data, sizeof(data) - 1) == 0 &&
            sscanf(line + sizeof(data) - 1, "%" SCNu64 "|%" SCNu64, &start, &size) == 2) {
            first = start < first ? start : first;
            end = start + size > end ? start + size : end;
        }
    }
    *ret_range = first < end ? (struct byte_range){first * 512u, end * 512u} : (struct byte_range){0};
    return error;
}

int disk_pool_activate_metadata(const struct storage_pool *pool, bool use, struct error *err)
{
    return LVM(pool, err, "lvchange", "-q", "--yes", "--activate", use ? "y" : "n", lvm_path(pool, LVM_METADATA).text);
}

int disk_pool_lost_disks(const struct storage_pool *pool, const struct thin_ids *loss, disk_pool_visit each,
                         void *owner, struct error *err)
{
    static char text[NAMES_OUTPUT]; /* this process does nothing else */
    char name[128], *next;
    uint32_t id;
    int error = lvm_run(pool,
                        (const char *const[]){"lvs", "--noheadings", "-o", "lv_name,thin_id", "--select", "thin_id>0",
                                              pool->name, NULL},
                        LVM_MS, text, sizeof(text), err);
    for (char *line = strtok_r(text, "\n", &next); error == 0 && line != NULL; line = strtok_r(NULL, "\n", &next)) {
        if (sscanf(line, " %127s %" SCNu32, name, &id) == 2 && thin_ids_has(loss, id) &&
            name_replica_uid(name) != NULL) {
            each(owner, name_replica_uid(name));
        }
    }
    return error;
}

struct closing {
    struct storage_name prefix;
    unsigned closed, left;
    char held[128];
};

static void close_one(void *owner, const char *name)
{
    struct closing *closing = owner;
    if (name[strlen(closing->prefix.text)] == '-') {
        return; /* of another group, whose name begins so */
    }
    if (device_map_remove(name) == 0) {
        closing->closed++;
        return;
    }
    closing->left++;
    (void)snprintf(closing->held, sizeof(closing->held), "%s", name);
}

/* LVM makes no group while there are names of an earlier one, which it leaves to who closes it. */
static void forget_names(const struct storage_pool *pool)
{
    const struct dirent *entry;
    DIR *names = opendir(name_format("/dev/%s", pool->name).text);
    while (names != NULL && (entry = readdir(names)) != NULL) {
        if (entry->d_type == DT_LNK) {
            (void)unlinkat(dirfd(names), entry->d_name, 0);
        }
    }
    if (names != NULL) {
        (void)closedir(names);
        (void)rmdir(name_format("/dev/%s", pool->name).text); /* not empty: LVM says so */
    }
}

int disk_pool_close(const struct storage_pool *pool, struct error *err)
{
    struct closing closing = {.closed = 1};
    int error = 0;
    while (error == 0 && closing.closed > 0) { /* what is below others can be closed after them */
        closing = (struct closing){.prefix = lvm_device(pool, "")};
        error = device_map_each(closing.prefix.text, close_one, &closing);
    }
    if (error != 0 || closing.left > 0) {
        return error_set(err, error != 0 ? error : DROVER_EINUSE, "cannot close the pool: %s is in use", closing.held);
    }
    forget_names(pool);
    return 0;
}

void disk_pool_forget_missing(const struct storage_pool *pool)
{
    struct error unused; /* none is left: there is no group any more */
    (void)LVM(pool, &unused, "vgreduce", "-q", "--yes", "--removemissing", "--force", pool->name);
}

/* With all volumes, as each is on all devices. Where all of them are missing, the host begins anew, in a file. */
static int remove_missing(const struct disk_work *work, struct error *err)
{
    const struct storage_pool *pool = work->pool;
    char devices[POOL_DEVICES_SIZE];
    if (!lvm_is_active(pool) && find_group(pool, devices, sizeof(devices), err) == DROVER_ENOTFOUND) {
        *err = (struct error){0};
        return pool_is_builtin(pool) ? disk_pool_ensure(work, err) : 0;
    }
    if (lvm_is_active(pool) || (!lacks_device(pool) && !work->gave_up)) {
        return error_set(err, DROVER_EWRONGSTATE, "no storage device of this host is missing");
    }
    int error = work->gave_up ? 0 : LVM(pool, err, "vgreduce", "-q", "--yes", "--removemissing", "--force", pool->name);
    return error != 0 ? error : make_pool(pool, err);
}

/* pvmove wants room on another device even where there is nothing to move. */
static bool is_unused(const struct storage_pool *pool, const char *device)
{
    char text[64];
    struct error unused;
    unsigned extents = 1;
    return lvm_run(pool, (const char *const[]){"pvs", "--noheadings", "-o", "pv_pe_alloc_count", device, NULL}, LVM_MS,
                   text, sizeof(text), &unused) == 0 &&
           sscanf(text, " %u", &extents) == 1 && extents == 0;
}

/* pvmove would say so only after the whole device has been read. */
static bool lacks_room(const struct storage_pool *pool, const char *device)
{
    char text[96];
    struct error unused;
    uint64_t own_extents, free_extents;
    return lvm_run(pool, (const char *const[]){"pvs", "--noheadings", "-o", "pv_pe_count,vg_free_count", device, NULL},
                   LVM_MS, text, sizeof(text), &unused) == 0 &&
           sscanf(text, " %" SCNu64 " %" SCNu64, &own_extents, &free_extents) == 2 && free_extents < own_extents;
}

/* An empty named pool needs no room to move to, and ends with its last device. */
static int remove_from_empty(const struct disk_work *work, bool is_last, struct error *err)
{
    const struct storage_pool *pool = work->pool;
    char above[POOL_CRYPT_PATH_SIZE];
    CLEANUP(cleanup_fd) int lock = -1;
    int error = disk_pool_lock(work, &lock, err);
    error = error != 0 ? error : remove_pool(pool, err);
    if (error != 0) {
        return error;
    }
    (void)unlink(pool_wear_path(pool).text); /* a new pool writes its own */
    error = is_last ? LVM(pool, err, "vgremove", "-q", pool->name)
                    : LVM(pool, err, "vgreduce", "-q", pool->name, pool_crypt_above(work->devices[0], above));
    error = error != 0 ? error : give_back_device(pool, work->folder, work->devices[0], err);
    return error != 0 || is_last ? error : make_pool(pool, err);
}

int disk_pool_remove(const struct disk_work *work, struct error *err)
{
    const struct storage_pool *pool = work->pool;
    if (strcmp(work->devices[0], DISK_POOL_MISSING) == 0) {
        return remove_missing(work, err);
    }
    char devices[4096], path[512], loop[64] = "", above[POOL_CRYPT_PATH_SIZE];
    const char *device = work->devices[0];
    file_path(work, path, sizeof(path));
    bool is_file = strcmp(device, path) == 0 && access(path, F_OK) == 0;
    if (is_file) {
        int error = loop_device(path, loop, sizeof(loop), err);
        if (error != 0) {
            return error;
        }
        device = loop;
    }
    int error = find_group(pool, devices, sizeof(devices), err);
    if (error != 0) {
        return error;
    }
    if (!is_member(devices, device)) { /* pvmove would evacuate a device of any volume group */
        return error_set(err, DROVER_ENOTFOUND, "%s is not in the pool: see 'drover storage list'", work->devices[0]);
    }
    if (!pool_is_builtin(pool) && work->here_count == 0 && is_empty(pool)) {
        return remove_from_empty(work, strchr(devices, ' ') == NULL, err);
    }
    const char *member = pool_crypt_above(device, above);
    bool has_data = !is_unused(pool, member),
         is_full = has_data && !pool_evacuate_is_moving(pool) && lacks_room(pool, member);
    error = has_data && !is_full ? pool_evacuate_run(pool, member, err) : 0;
    if (is_full || (error != 0 &&
                    (strstr(err->text, "nsufficient") != NULL || strstr(err->text, "No extents available") != NULL))) {
        return error_set(
            err, DROVER_ENOSPACE,
            "the other devices have too little free space for the data on %s: add a device first (drover storage add)",
            work->devices[0]);
    }
    if (error != 0 && strstr(err->text, "No data to move") == NULL) {
        return error;
    }
    error = LVM(pool, err, "vgreduce", "-q", pool->name, member);
    error = error != 0 ? error : give_back_device(pool, work->folder, device, err);
    return error == 0 && is_file ? remove_file(path, device, err) : error;
}

uint32_t disk_pool_emptied_permille(const struct storage_pool *pool)
{
    return pool_evacuate_permille(pool);
}

struct listing {
    struct storage_name prefix;
    disk_pool_visit each;
    void *owner;
};

static void list_one(void *owner, const char *device)
{
    const struct listing *listing = owner;
    const char *uid = device + strlen(listing->prefix.text);
    if (strlen(uid) == DISK_UID_SIZE - 1) {
        listing->each(listing->owner, uid);
    }
}

int disk_pool_active_disks(const struct storage_pool *pool, disk_pool_visit each, void *owner)
{
    struct listing listing = {lvm_device(pool, name_of_replica("").text), each, owner};
    return device_map_each(listing.prefix.text, list_one, &listing);
}

/* After the kernel's default of a minute, the writes would fail, and DRBD would detach the replicas. No data is lost by that. */
void disk_pool_queue_when_full(void)
{
    (void)file_write_text("/sys/module/dm_thin_pool/parameters/no_space_timeout", "0");
}
