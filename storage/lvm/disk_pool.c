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
#include <linux/fs.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/device_map.h"
#include "base/file.h"
#include "storage/lvm/pool_crypt.h"
#include "storage/lvm/pool_file.h"
#include "storage/lvm/thin_loss.h"
#include "storage/lvm/thin_parts.h"
#include "storage/lvm/thin_snapshot.h"
#include "storage/storage_text.h"
#include "storage/tool_run.h"

#define GROUP      "drover"
#define TAG        "drover-pool" /* a group of that name without it is somebody else's */
#define POOL       "drover/pool"
#define FILE_NAME  "pool"
#define LOST_NAME  "lost" /* numbers of volumes that the pool has still to forget */
#define NOTE_NAME  "group" /* has the group's UUID: another one of the same name is not ours */
#define UUID_SIZE  39
#define LVM_MS     120000u
#define MOVE_MS    (7u * 24u * 3600u * 1000u)
#define OPEN_MS    MOVE_MS
#define LEFT_S     1u /* until it is looked again whether a killed run's programs have ended */
#define OUTPUT     262144u
#define STATUS_WAIT_US    20000u
#define STATUS_WAITS      5u /* between two commands of LVM's */
#define STATUS_WAITS_MOST 500u
#define NAMES_OUTPUT (2u << 20) /* of all volumes, snapshots too */
#define FILE_LEAST (1ull << 30)

/*
 * A pool is given out in chunks of one size, which never changes. So many can be addressed (16,320 MiB of bookkeeping, 64 bytes each).
 * Small ones waste least, so they are larger only where the pool could not become twice as large otherwise.
 */
#define CHUNK_LEAST 65536u
#define CHUNK_MOST  1048576u /* DRBD skips zeros in pieces of that at most */
#define CHUNKS_MOST 264000000u
#define EXTENT      4194304u
#define PIECE_BYTES (1ull << 30) /* of a volume that is deleted */

/* 64 bytes a chunk are LVM's own advice; snapshots need as much again. */
#define METADATA_LEAST     (16ull << 20)
#define METADATA_MOST      (15ull << 30)
#define METADATA_PER_CHUNK 128u
#define METADATA_BEARABLE  800u /* per mille, in a full pool */
/* Of each device: half of it holds LVM's text, 340 bytes for each disk or snapshot. It can't become larger later. */
#define TEXT_BYTES "16m"
/* Less by LUKS' header: an encrypted device has room for all that is on a plain one of its size. */
#define TEXT_BYTES_ENCRYPTED "15m"

/*
 * LVM reads the beginning of each device that it may use. Those above disks may be
 * frozen, and hold what a guest wrote, groups of its own included.
 * Debian's lvmpolld would go on with pvmove without this configuration, and refuse a group with a system id. An archive of each change
 * would fill the root file system where snapshots are made each hour. The kernel wants the first block of a pool's bookkeeping empty: to fill all
 * of it with zeros takes minutes where 20 TB are on hard disks.
 */
#define LVM_CONFIG(filter)                                                               \
    "devices{global_filter=[" filter "] use_devicesfile=0} "                             \
    "activation{monitoring=0 error_when_full=0} allocation{zero_metadata=0} backup{archive=0} global{system_id_source=\"machineid\" use_lvmpolld=0}"

static int lvm_by(const char *config, const char *const arguments[], uint32_t limit_ms, char *text,
                  size_t size, struct error *err)
{
    const char *all[24];
    size_t count = 0;
    while (arguments[count] != NULL && count < sizeof(all) / sizeof(all[0]) - 3) {
        all[count] = arguments[count];
        count++;
    }
    all[count++] = "--config";
    all[count++] = config;
    all[count] = NULL;
    return tool_run(all, limit_ms, text, size, err);
}

static const char usual_config[] = LVM_CONFIG("\"r|^/dev/drbd|\",\"r|^/dev/mapper/drover-|\",\"r|^/dev/drover-container/|\"");

/*
 * Devices that were given up and answer again have a group of the same name, and LVM then takes neither. What is on them stays, under
 * another name.
 */
static int rename_others(const char own_uuid[UUID_SIZE], struct error *err)
{
    char text[4096], uuid[UUID_SIZE], name[64], fresh[64], *next;
    int error = lvm_by(usual_config, (const char *const[]){"vgs", "--noheadings", "-o", "vg_uuid,vg_name", NULL}, LVM_MS, text,
                       sizeof(text), err);
    for (char *line = strtok_r(text, "\n", &next); error == 0 && line != NULL; line = strtok_r(NULL, "\n", &next)) {
        if (sscanf(line, " %38s %63s", uuid, name) == 2 && strcmp(name, GROUP) == 0 && strcmp(uuid, own_uuid) != 0) {
            (void)snprintf(fresh, sizeof(fresh), GROUP "-before-%.6s", uuid);
            error = lvm_by(usual_config, (const char *const[]){"vgrename", "-q", uuid, fresh, NULL}, LVM_MS, NULL, 0, err);
        }
    }
    return error;
}

/* LVM's way to write it: "LVM-", and the group's and the volume's without hyphens. */
static bool open_group_uuid(char ret_uuid[UUID_SIZE])
{
    static const unsigned parts[] = {6, 4, 4, 4, 4, 4, 6};
    char text[160];
    size_t from = 4, to = 0;
    if (device_map_uuid(GROUP "-pool", text, sizeof(text)) != 0 || strlen(text) < 4 + 32) {
        return false;
    }
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
        to += (size_t)snprintf(ret_uuid + to, UUID_SIZE - to, "%s%.*s", i > 0 ? "-" : "", (int)parts[i], text + from);
        from += parts[i];
    }
    return true;
}

/* LVM changes nothing while a device is missing: one that nothing was on is left out then, and any other stops that. */
static int lvm(const char *const arguments[], uint32_t limit_ms, char *text, size_t size,
               struct error *err)
{
    static const char *const leave_out[] = {"vgreduce", "-q", "--removemissing", GROUP, NULL};
    char own_uuid[UUID_SIZE];
    struct error unused;
    int error = lvm_by(usual_config, arguments, limit_ms, text, size, err);
    if (error != 0 && strstr(err->text, "uplicate VG names") != NULL && open_group_uuid(own_uuid) &&
        rename_others(own_uuid, &unused) == 0) {
        error = lvm_by(usual_config, arguments, limit_ms, text, size, err);
    }
    return error != 0 && strstr(err->text, "PVs are missing") != NULL &&
                   lvm_by(usual_config, leave_out, LVM_MS, NULL, 0, &unused) == 0
               ? lvm_by(usual_config, arguments, limit_ms, text, size, err)
               : error;
}

#define LVM(err, ...) lvm((const char *const[]){__VA_ARGS__, NULL}, LVM_MS, NULL, 0, err)

/* ---- the group ---- */

static void note_path(const struct disk_work *work, char *path, size_t size)
{
    (void)snprintf(path, size, "%s/" NOTE_NAME, work->folder);
}

/* At a boot a host may see two groups of its own. The one that it had before is its. */
static int know_group(const struct disk_work *work, struct error *err)
{
    static const char tagged[] = "vg_tags=" TAG;
    char path[512], noted[UUID_SIZE] = "", text[4096], uuid[UUID_SIZE] = "", name[64], *next;
    unsigned count = 0;
    note_path(work, path, sizeof(path));
    CLEANUP(cleanup_fd) int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t got = fd < 0 ? 0 : read(fd, noted, sizeof(noted) - 1);
    noted[got > 0 ? got : 0] = '\0';
    int error = lvm((const char *const[]){"vgs", "--noheadings", "-o", "vg_uuid,vg_name", "--select", tagged, NULL}, LVM_MS, text,
                    sizeof(text), err);
    for (char *line = strtok_r(text, "\n", &next); error == 0 && line != NULL; line = strtok_r(NULL, "\n", &next)) {
        char found[UUID_SIZE];
        if (sscanf(line, " %38s %63s", found, name) == 2 && strcmp(name, GROUP) == 0) {
            memcpy(uuid, found, sizeof(uuid));
            count++;
        }
    }
    if (error != 0 || count == 0 || (count == 1 && strcmp(uuid, noted) == 0)) {
        return error;
    }
    if (count > 1) {
        return noted[0] != '\0' ? rename_others(noted, err)
                                : error_set(err, DROVER_EEXISTS, "this host sees two volume groups '" GROUP "': rename the old one by its "
                                                                 "UUID (vgs -o+vg_uuid; vgrename UUID NAME)");
    }
    error = file_replace(path, uuid, strlen(uuid), 0600, FILE_FOR_GOOD);
    return error != 0 ? error_set(err, error, "%s: %s", path, strerror(-error)) : 0;
}

/* 0: ours is there; DROVER_ENOTFOUND; DROVER_EEXISTS: another one of that name. `devices`: below their encryption. */
static int find_group(char *devices, size_t size, struct error *err)
{
    static const char named[] = "vg_name=" GROUP;
    char text[4096];
    int error = lvm((const char *const[]){"pvs", "--noheadings", "--separator", "|", "-o",
                                          "vg_name,vg_tags,pv_name", "--select", named, NULL},
                    LVM_MS, text, sizeof(text), err);
    if (error != 0) {
        return error;
    }
    size_t used = 0;
    bool found = false;
    if (size > 0) {
        devices[0] = '\0';
    }
    for (char *next, *line = strtok_r(text, "\n", &next); line != NULL;
         line = strtok_r(NULL, "\n", &next)) {
        char tags[256] = "", device[256] = "", below[POOL_CRYPT_PATH_SIZE];
        line += strspn(line, " ");
        if (strncmp(line, GROUP "|", sizeof(GROUP)) != 0) {
            continue;
        }
        line += sizeof(GROUP);
        size_t length = strcspn(line, "|");
        (void)snprintf(tags, sizeof(tags), "%.*s", (int)length, line);
        (void)snprintf(device, sizeof(device), "%s",
                       line[length] == '|' ? line + length + 1 : "");
        device[strcspn(device, " ")] = '\0';
        if (strstr(tags, TAG) == NULL) {
            return error_set(err, DROVER_EEXISTS,
                             "LVM's volume group '" GROUP
                             "' on %s does not belong to Drover: rename it (vgrename " GROUP " NAME)",
                             device);
        }
        found = true;
        if (device[0] == '/' && used + 1 < size) { /* else it is missing: "[unknown]" */
            used += (size_t)snprintf(devices + used, size - used, "%s%s",
                                     used > 0 ? " " : "", pool_crypt_below(device, below));
        }
    }
    return found ? 0 : error_set(err, DROVER_ENOTFOUND, "this host has no storage pool yet");
}

static const char torn[] = "a storage device of the host is missing: bring it back, or discard its data (drover "
                           "storage remove HOST " DISK_POOL_MISSING ")";

static bool lacks_device(void)
{
    char text[256];
    unsigned count = 0;
    struct error unused;
    return lvm((const char *const[]){"vgs", "--noheadings", "-o", "vg_missing_pv_count", GROUP, NULL}, LVM_MS, text, sizeof(text),
               &unused) == 0 &&
           sscanf(text, " %u", &count) == 1 && count > 0;
}

static uint64_t free_bytes(struct error *err)
{
    char text[256];
    uint64_t bytes = 0;
    int error = lvm((const char *const[]){"vgs", "--noheadings", "--nosuffix", "--units",
                                          "b", "-o", "vg_free", GROUP, NULL},
                    LVM_MS, text, sizeof(text), err);
    return error == 0 && sscanf(text, " %" SCNu64, &bytes) == 1 ? bytes : 0;
}

static bool has_pool(void)
{
    struct device_map_info info;
    return device_map_info(GROUP "-pool", &info) == 0;
}

/*
 * When a pool is opened first after a boot, LVM checks all of its bookkeeping: for hours, if it is large and has many snapshots. A run
 * that was killed meanwhile has left the two halves of the pool open, and LVM would refuse to go on.
 */
static int open_group(struct error *err)
{
    static const char *const halves[] = {GROUP "-pool_tmeta", GROUP "-pool_tdata"};
    struct device_map_info whole;
    bool is_new = device_map_info(GROUP "-pool-tpool", &whole) != 0;
    for (size_t i = 0; is_new && i < sizeof(halves) / sizeof(halves[0]); i++) {
        while (device_map_remove(halves[i]) == -EBUSY) {
            (void)sleep(LEFT_S); /* woken early: tried early */
        }
    }
    return lvm((const char *const[]){"vgchange", "-q", "--activate", "y", GROUP, NULL}, OPEN_MS, NULL, 0, err);
}

static void metadata_size(uint64_t data_bytes, uint32_t chunk_bytes, char *text, size_t size)
{
    uint64_t bytes = data_bytes / chunk_bytes * METADATA_PER_CHUNK;
    bytes = bytes < METADATA_LEAST ? METADATA_LEAST : bytes;
    bytes = bytes > METADATA_MOST ? METADATA_MOST : bytes;
    (void)snprintf(text, size, "%" PRIu64 "b", bytes / EXTENT * EXTENT);
}

/* Its metadata can't grow by itself, so there is enough from the beginning. */
static int make_pool(struct error *err)
{
    char metadata[32], chunk[32];
    uint32_t chunk_bytes = CHUNK_LEAST;
    uint64_t bytes = free_bytes(err);
    while (chunk_bytes < CHUNK_MOST && bytes / chunk_bytes > CHUNKS_MOST / 2) {
        chunk_bytes *= 2;
    }
    (void)snprintf(chunk, sizeof(chunk), "%uk", chunk_bytes / 1024u);
    metadata_size(bytes, chunk_bytes, metadata, sizeof(metadata));
    return LVM(err, "lvcreate", "-q", "--yes", "--type", "thin-pool", "--name", "pool",
               "--extents", "100%FREE", "--chunksize", chunk, "--poolmetadatasize",
               metadata, "--zero", "y", "--discards", "passdown", GROUP);
}

/* One that is in no group any more is left empty. */
static int give_back_device(const char *folder, const char *device, struct error *err)
{
    char above[POOL_CRYPT_PATH_SIZE];
    int error = LVM(err, "pvremove", "-q", "--yes", pool_crypt_above(device, above));
    return error != 0 ? error : pool_crypt_release(folder, device, err);
}

/*
 * A new group that gets no pool would only keep its devices from being used otherwise. Never "--yes" here: without it LVM removes no
 * group that has volumes.
 */
static int give_back_group(const char *folder, int error)
{
    char text[DISK_WORK_DEVICES], *next;
    struct error unused;
    if (error != 0 && find_group(text, sizeof(text), &unused) == 0 && LVM(&unused, "vgremove", "-q", GROUP) == 0) {
        for (const char *device = strtok_r(text, " ", &next); device != NULL; device = strtok_r(NULL, " ", &next)) {
            (void)give_back_device(folder, device, &unused); /* what is left is an empty device with a label */
        }
    }
    return error;
}

/*
 * Hosts that see each other's devices see several groups of this name. LVM takes its own host's, by
 * the system's id; but it makes none beside others, so it gets to see this device only.
 */
static int make_group(const char *folder, const char *given, struct error *err)
{
    char path[PATH_MAX], config[PATH_MAX + 256], above[POOL_CRYPT_PATH_SIZE];
    int error = pool_crypt_seal(folder, given, err);
    if (error != 0) {
        return error;
    }
    const char *device = pool_crypt_above(given, above), *text_bytes = device != given ? TEXT_BYTES_ENCRYPTED : TEXT_BYTES;
    if (realpath(device, path) == NULL) {
        return error_set(err, -errno, "%s: %s", device, strerror(errno));
    }
    for (char *at = path; *at != '\0'; at++) {
        *at = isalnum((unsigned char)*at) || *at == '/' ? *at : '.'; /* any character, to LVM */
    }
    (void)snprintf(config, sizeof(config), LVM_CONFIG("\"a|^%s$|\",\"r|.*|\""), path);
    return lvm_by(config,
                  (const char *const[]){"vgcreate", "-q", "--yes", "--metadatasize", text_bytes, "--addtag", TAG, GROUP, device, NULL},
                  LVM_MS, NULL, 0, err);
}

static int extend_group(const char *folder, const char *given, struct error *err)
{
    char above[POOL_CRYPT_PATH_SIZE];
    int error = pool_crypt_seal(folder, given, err);
    const char *device = pool_crypt_above(given, above);
    return error != 0 ? error
                      : LVM(err, "vgextend", "-q", "--yes", "--metadatasize", device != given ? TEXT_BYTES_ENCRYPTED : TEXT_BYTES, GROUP, device);
}

/* The first of these devices that is not encrypted. False: all are. */
static bool find_plain(const char *devices, char ret_device[DISK_WORK_DEVICES])
{
    char above[POOL_CRYPT_PATH_SIZE];
    for (const char *at = devices; *at != '\0'; at += strspn(at, " ")) {
        size_t length = strcspn(at, " ");
        (void)snprintf(ret_device, DISK_WORK_DEVICES, "%.*s", (int)length, at);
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
    (void)snprintf(path, size, "%s/" FILE_NAME, work->folder);
}

/* How large a file may be. */
static int file_bytes(const struct disk_work *work, uint64_t *ret_bytes,
                      struct error *err)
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
    int error = tool_run((const char *const[]){"losetup", "--noheadings", "--output",
                                               "NAME", "--associated", path, NULL},
                         LVM_MS, device, size, err);
    if (error == 0 && device[0] != '/') {
        if (access("/dev/loop-control", F_OK) != 0) {
            struct error unused; /* losetup has its own words */
            (void)tool_run((const char *const[]){"modprobe", "loop", NULL}, LVM_MS, NULL,
                           0, &unused);
        }
        error = tool_run((const char *const[]){"losetup", "--find", "--show",
                                               "--direct-io=on", path, NULL},
                         LVM_MS, device, size, err);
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
        error = has_pool() ? 0 : err->code; /* what is in use stays so */
    }
    return error;
}

/* What is discarded must not leave the file: see pool_file.h. Devices want to know it. */
static void choose_discards(const struct disk_work *work)
{
    char path[512], text[256];
    struct error unused; /* the file gets its room back all the same */
    file_path(work, path, sizeof(path));
    bool keeps = access(path, F_OK) == 0;
    if (device_map_parameters(GROUP "-pool-tpool", text, sizeof(text)) == 0 &&
        (strstr(text, "no_discard_passdown") != NULL) != keeps) {
        (void)LVM(&unused, "lvchange", "-q", "--discards", keeps ? "nopassdown" : "passdown", POOL);
    }
}

/* ---- public ---- */

/* The first disks of a host may be made at once, and while it gets a device. */
int disk_pool_lock(const struct disk_work *work, int *ret_lock, struct error *err)
{
    *ret_lock = open(work->folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return *ret_lock >= 0 && flock(*ret_lock, LOCK_EX) == 0 ? 0 : error_set(err, -errno, "%s: %s", work->folder, strerror(errno));
}

/* With the lock. */
static int ensure_pool(const struct disk_work *work, struct error *err)
{
    char path[512], device[64], devices[DISK_WORK_DEVICES];
    int error = open_devices(work, device, sizeof(device), err);
    error = error != 0 ? error : find_group(devices, sizeof(devices), err);
    bool is_new = error == DROVER_ENOTFOUND;
    if (is_new) {
        file_path(work, path, sizeof(path));
        error = device[0] != '\0' ? pool_crypt_check_unused(device, err) : make_file(work, path, err);
        error = error != 0 ? error : loop_device(path, device, sizeof(device), err);
        error = error != 0
                    ? error
                    : make_group(work->folder, device, err);
    }
    error = error != 0 ? error : open_group(err);
    error = error != 0 || has_pool() ? error : make_pool(err);
    if (error == 0) {
        choose_discards(work);
    }
    return is_new ? give_back_group(work->folder, error) : error;
}

int disk_pool_ensure(const struct disk_work *work, struct error *err)
{
    CLEANUP(cleanup_fd) int lock = -1;
    if (has_pool()) {
        return 0;
    }
    int locked = disk_pool_lock(work, &lock, err);
    return locked != 0 || has_pool() ? locked : ensure_pool(work, err);
}

uint32_t disk_pool_chunk(void)
{
    char text[256];
    uint32_t sectors = 0;
    return (device_map_parameters(GROUP "-pool-tpool", text, sizeof(text)) == 0 ||
            device_map_parameters(GROUP "-pool", text, sizeof(text)) == 0) &&
                   sscanf(text, "%*s %*s %" SCNu32, &sectors) == 1 && sectors > 0 && sectors <= CHUNK_MOST / 512u
               ? sectors * 512u
               : CHUNK_LEAST;
}

/* Of this room, what the pool can still take: one that was made small can't become very large. */
static uint64_t usable_bytes(uint64_t free, uint64_t pool_bytes)
{
    uint64_t most = (uint64_t)CHUNKS_MOST * disk_pool_chunk();
    uint64_t left = most > pool_bytes ? (most - pool_bytes) / EXTENT * EXTENT : 0;
    return free < left ? free : left;
}

/* While a command of LVM's changes it. */
static bool group_is_locked(void)
{
    CLEANUP(cleanup_fd) int fd = open("/run/lock/lvm/V_" GROUP, O_RDONLY | O_CLOEXEC);
    return fd >= 0 && flock(fd, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
}

/* LVM makes the pool's device anew with its first volume, say: for a moment there is none. */
static bool pool_status(struct thin_pool_status *ret_status)
{
    char text[512];
    for (unsigned waits = 0;; waits++) {
        /* The first one is there while volumes use it. */
        if (device_map_status(GROUP "-pool-tpool", text, sizeof(text)) == 0 ||
            device_map_status(GROUP "-pool", text, sizeof(text)) == 0) {
            return thin_pool_status_read(text, ret_status);
        }
        if (waits >= STATUS_WAITS_MOST || (waits >= STATUS_WAITS && !group_is_locked())) {
            return false;
        }
        (void)usleep(STATUS_WAIT_US);
    }
}

void disk_pool_space(struct disk_pool_found *ret_pool)
{
    struct thin_pool_status status;
    const char *problem = "";
    *ret_pool = (struct disk_pool_found){0};
    if (!pool_status(&status)) {
        problem = "LVM's volume group '" GROUP "' is not active: see `vgs --foreign " GROUP
                  "` and `dmesg`";
    } else if (status.failed || status.read_only) {
        problem = "its pool is read-only. If dmesg shows a failed device, replace it (drover storage add); otherwise "
                  "migrate the VMs away and repair the pool (lvconvert --config global/system_id_source=machineid "
                  "--repair drover/pool)";
    }
    (void)snprintf(ret_pool->problem, sizeof(ret_pool->problem), "%s", problem);
    ret_pool->device_missing = false;
    ret_pool->ready = problem[0] == '\0';
    if (ret_pool->ready) {
        uint64_t chunk_bytes = disk_pool_chunk();
        ret_pool->full = status.full;
        ret_pool->size_bytes = status.data_total * chunk_bytes;
        ret_pool->used_bytes = status.data_used * chunk_bytes;
        ret_pool->metadata_permille =
            (uint32_t)(status.metadata_used * 1000u / status.metadata_total);
    }
}

uint64_t disk_pool_lacking(const struct disk_work *work)
{
    char path[512];
    file_path(work, path, sizeof(path));
    return pool_file_keep(path);
}

static int list_volumes(struct disk_work_result *result)
{
    static char text[OUTPUT]; /* this process does nothing else */
    struct volume_line line;
    const char *at = text;
    int error = lvm((const char *const[]){"lvs", "--noheadings", "--nosuffix", "--units", "b", "--separator", "|", "-o",
                                          "lv_name,lv_size", "--select", "lv_name=~^drover-", GROUP, NULL},
                    LVM_MS, text, sizeof(text), &result->error);
    while (error == 0 && result->count < DISK_WORK_DISKS &&
           volume_line_next(&at, &line)) {
        if (strncmp(line.name, "drover-", 7) == 0 &&
            strlen(line.name) == 7 + DISK_UID_SIZE - 1) {
            struct disk_found *disk = &result->disks[result->count++];
            memcpy(disk->uid, line.name + 7, DISK_UID_SIZE);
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
        if ((at == devices || at[-1] == ' ') &&
            (at[length] == ' ' || at[length] == '\0')) {
            return at;
        }
    }
    return NULL;
}

/* People know the file, not its loop device. */
static void name_file(const char *devices, const char *loop, const char *path,
                      char *named)
{
    const char *at = find_member(devices, loop);
    if (at == NULL ||
        snprintf(named, DISK_WORK_DEVICES, "%.*s%s%s", (int)(at - devices), devices, path,
                 at + strlen(loop)) >= (int)DISK_WORK_DEVICES) {
        memcpy(named, devices, DISK_WORK_DEVICES);
    }
}

/* ---- what lay on a dead device ---- */

static void lost_path(const char *folder, char *path, size_t size)
{
    (void)snprintf(path, size, "%s/" LOST_NAME, folder);
}

int disk_pool_note_lost(const char *folder, const struct thin_loss *loss, struct error *err)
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
static int list_known(struct thin_loss *known)
{
    static char text[NAMES_OUTPUT]; /* this process does nothing else */
    char *next;
    struct error unused;
    int error = lvm((const char *const[]){"lvs", "--noheadings", "-o", "thin_id", "--select", "thin_id>0", GROUP, NULL}, LVM_MS, text,
                    sizeof(text), &unused);
    known->ids = error == 0 ? calloc(strlen(text) + 1, sizeof(*known->ids)) : NULL;
    for (char *line = known->ids != NULL ? strtok_r(text, "\n", &next) : NULL; line != NULL; line = strtok_r(NULL, "\n", &next)) {
        known->count += sscanf(line, " %" SCNu32, &known->ids[known->count]) == 1;
    }
    return error != 0 ? error : known->ids != NULL ? 0 : -ENOMEM;
}

void disk_pool_free_lost(const struct disk_work *work)
{
    char path[512], text[32];
    struct error unused;
    struct thin_loss known = {0};
    uint32_t id;
    CLEANUP(cleanup_fd) int lock = -1;
    lost_path(work->folder, path, sizeof(path));
    if (access(path, F_OK) != 0 || !has_pool() || disk_pool_lock(work, &lock, &unused) != 0) {
        return;
    }
    FILE *list = fopen(path, "re"); /* NULL: another process has done it */
    if (list != NULL && list_known(&known) == 0) {
        while (fscanf(list, "%" SCNu32, &id) == 1) { /* NOLINT(cert-err34-c): its own file */
            (void)snprintf(text, sizeof(text), "delete %" PRIu32, id);
            (void)(thin_loss_has(&known, id) || device_map_message(GROUP "-pool-tpool", text) != 0);
        }
        (void)unlink(path);
    }
    if (list != NULL) {
        (void)fclose(list);
    }
    thin_loss_done(&known);
}

/*
 * LVM writes a new volume into its own records before it tells the pool. If the power is cut in between, that volume can't be activated, and
 * vgchange fails each time. Nothing was on it yet, and removing it brings LVM and the pool into step.
 */
static void remove_half_made(const struct disk_work *work)
{
    const struct dirent *entry;
    DIR *notes = opendir(work->folder);
    while (notes != NULL && (entry = readdir(notes)) != NULL) {
        char uid[DISK_UID_SIZE], mapped[64];
        struct device_map_info info;
        struct error unused; /* vgchange says what is still wrong */
        int end = 0;
        if (sscanf(entry->d_name, "drover-%16[0-9a-f].half-made%n", uid, &end) != 1 || end == 0 || entry->d_name[end] != '\0') {
            continue;
        }
        (void)snprintf(mapped, sizeof(mapped), GROUP "-drover--%s", uid);
        if (device_map_info(mapped, &info) != 0) {
            (void)disk_volume_remove(uid, &unused);
        }
    }
    if (notes != NULL) {
        (void)closedir(notes);
    }
}

/* Who waits is told when that may take long. An earlier droverd's process may be at it. */
static int open_again(const struct disk_work *work, struct error *err)
{
    CLEANUP(cleanup_fd) int lock = -1;
    if (has_pool()) {
        return LVM(err, "vgchange", "-q", "--activate", "y", GROUP);
    }
    work->tell();
    int error = disk_pool_lock(work, &lock, err);
    uint64_t began_ms = clock_now_ms();
    error = error != 0 ? error : open_group(err);
    if (error == 0 && has_pool()) {
        char path[512], text[32];
        (void)snprintf(path, sizeof(path), "%s/" DISK_POOL_OPENED, work->folder);
        (void)snprintf(text, sizeof(text), "%" PRIu64 "\n", (clock_now_ms() - began_ms) / 1000u);
        (void)file_replace(path, text, strlen(text), 0600, FILE_FOR_GOOD); /* else people are not told next time */
    }
    return error;
}

int disk_pool_look(const struct disk_work *work, struct disk_work_result *result)
{
    char path[512], device[64] = "", devices[DISK_WORK_DEVICES] = "", plain[DISK_WORK_DEVICES];
    file_path(work, path, sizeof(path));
    result->has_pool = true;
    result->crypt.has_key = pool_crypt_has_key(work->folder);
    result->crypt.locked = !has_pool() && pool_crypt_lacks_key(work->folder);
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
    error = error != 0 ? error : find_group(devices, sizeof(devices), &result->error);
    if (error == DROVER_ENOTFOUND && work->makes_pool && !has_pool()) {
        error = disk_pool_ensure(work, &result->error);
        error = error != 0 ? error : open_devices(work, device, sizeof(device), &result->error);
        error = error != 0 ? error : find_group(devices, sizeof(devices), &result->error);
    }
    result->crypt.encrypted =
        result->crypt.has_key && (error == 0 || (error == DROVER_ENOTFOUND && !has_pool())) && !find_plain(devices, plain);
    if (error == DROVER_ENOTFOUND && has_pool()) { /* its only device has died */
        result->error = (struct error){0};
        disk_pool_space(&result->pool);
        return 0;
    }
    if (error == DROVER_ENOTFOUND) { /* the first disk makes one */
        result->error = (struct error){0};
        error = file_bytes(work, &result->pool.size_bytes, &result->error);
        result->pool.ready = error == 0;
        (void)snprintf(result->pool.problem, sizeof(result->pool.problem), "%s",
                       result->error.text);
        result->error = (struct error){0};
        return 0;
    }
    name_file(devices, device, path, result->pool.devices);
    if (error == 0) {
        error = open_again(work, &result->error);
        if (error != 0 && has_pool()) {
            remove_half_made(work);
            error = open_again(work, &result->error);
        }
    }
    if (error != 0 && !has_pool() && lacks_device()) { /* its volumes can't be used, and count as not there */
        result->error = (struct error){0};
        (void)snprintf(result->pool.problem, sizeof(result->pool.problem), "%s", torn);
        result->pool.device_missing = true;
        return 0;
    }
    error = error != 0 ? error : list_volumes(result);
    if (error != 0) {
        (void)snprintf(result->pool.problem, sizeof(result->pool.problem), "%s",
                       result->error.text);
        return error;
    }
    choose_discards(work);
    disk_pool_free_lost(work);
    thin_snapshot_publish();
    disk_pool_space(&result->pool);
    result->pool.used_bytes += disk_pool_lacking(work);
    name_file(devices, device, path, result->pool.devices);
    struct error unused; /* then it has none */
    result->pool.spare_bytes = usable_bytes(free_bytes(&unused), result->pool.size_bytes);
    return 0;
}

/* What is on it, in the words of those who know. */
static int check_empty(const char *given, struct error *err)
{
    char text[1024], above[POOL_CRYPT_PATH_SIZE];
    const char *device = pool_crypt_above(given, above); /* an earlier try may have encrypted it */
    struct stat info;
    if (stat(device, &info) != 0 || !S_ISBLK(info.st_mode)) {
        return error_set(err, DROVER_EBADINPUT,
                         "%s is not a block device: see `lsblk` on this host",
                         device);
    }
    CLEANUP(cleanup_fd) int fd = open(device, O_RDWR | O_EXCL | O_CLOEXEC);
    if (fd < 0) {
        return error_set(err, errno == EBUSY ? DROVER_EINUSE : -errno,
                         errno == EBUSY ? "%s is in use: see `lsblk %s`"
                                        : "cannot open %s",
                         device, device);
    }
    int error = tool_run((const char *const[]){"wipefs", "--noheadings", "--output",
                                               "TYPE,LABEL", device, NULL},
                         LVM_MS, text, sizeof(text), err);
    if (error == 0 && text[strspn(text, " \n")] != '\0') {
        text[strcspn(text, "\n")] = '\0';
        char type[64] = "", label[64] = "";
        (void)sscanf(text, "%63s %63[^\n]", type, label);
        return error_set(err, DROVER_EINUSE,
                         "%s contains data (%s%s%s): choose another device, or wipe it first (wipefs -a %s)",
                         device, type, label[0] != '\0' ? ", " : "", label, device);
    }
    return error;
}

/* By the name that LVM uses, or another one of the same device. */
static bool is_member(const char *devices, const char *device)
{
    char real[PATH_MAX];
    return find_member(devices, device) != NULL ||
           (realpath(device, real) != NULL && find_member(devices, real) != NULL);
}

/* A pool takes a further device into use when it is filled (disk_pool_extend): until then
 * another one can be emptied onto it. */
static int add_devices(const struct disk_work *work, struct error *err)
{
    char devices[DISK_WORK_DEVICES] = "";
    int group = find_group(devices, sizeof(devices), err);
    if (group != 0 && group != DROVER_ENOTFOUND) {
        return group;
    }
    if (group == 0 && lacks_device() && LVM(err, "vgreduce", "-q", "--removemissing", GROUP) != 0) {
        return error_set(err, DROVER_EWRONGSTATE, "%s", torn);
    }
    int error = 0;
    bool is_new = group == DROVER_ENOTFOUND;
    for (size_t i = 0; i < work->device_count && error == 0; i++) {
        error =
            is_member(devices, work->devices[i]) ? 0 : check_empty(work->devices[i], err);
    }
    for (size_t i = 0; i < work->device_count && error == 0; i++) {
        if (is_member(devices, work->devices[i])) {
            continue;
        }
        error = group == DROVER_ENOTFOUND
                    ? make_group(work->folder, work->devices[i], err)
                    : extend_group(work->folder, work->devices[i], err);
        group = 0;
    }
    error = error != 0 || has_pool() ? error : make_pool(err);
    return is_new ? give_back_group(work->folder, error) : error;
}

int disk_pool_add(const struct disk_work *work, struct error *err)
{
    CLEANUP(cleanup_fd) int lock = -1;
    int locked = disk_pool_lock(work, &lock, err);
    return locked != 0 ? locked : add_devices(work, err);
}

/* Nothing but the pool itself is in the group, and nothing of it is missing. */
static bool is_empty(void)
{
    char text[64];
    struct error unused;
    return lvm((const char *const[]){"lvs", "--noheadings", "-o", "lv_name", "--select", "lv_name!=pool", GROUP, NULL}, LVM_MS, text,
               sizeof(text), &unused) == 0 &&
           text[strspn(text, " \n")] == '\0' && !lacks_device();
}

/* Never "--yes": without it LVM removes no pool that has got a volume meanwhile. */
static int remove_pool(struct error *err)
{
    int error = has_pool() ? LVM(err, "lvchange", "-q", "--activate", "n", POOL) : 0;
    return error != 0 ? error : LVM(err, "lvremove", "-q", "--select", "lv_name=pool", GROUP);
}

/* A power cut may leave the group without a pool, which a second run makes. */
int disk_pool_recreate(const struct disk_work *work, struct error *err)
{
    char devices[DISK_WORK_DEVICES];
    CLEANUP(cleanup_fd) int lock = -1;
    if (work->here_count > 0) {
        return error_set(err, DROVER_EINUSE,
                         "cannot recreate the pool: it holds a replica of disk '%s'%s; move all replicas to other "
                         "hosts (drover disk move), and empty the recycle bin",
                         work->here[0].name, work->here_count > 1 ? " and of others" : "");
    }
    int error = disk_pool_lock(work, &lock, err);
    error = error != 0 ? error : find_group(devices, sizeof(devices), err);
    if (error == 0 && !is_empty()) {
        return error_set(err, DROVER_EINUSE, "cannot recreate the pool: %s",
                         lacks_device() ? torn
                                        : "it still holds volumes (lvs --foreign " GROUP "); delete the host's "
                                          "snapshots and recovery points, or wait until they are removed");
    }
    error = error != 0 ? error : remove_pool(err);
    return error != 0 ? error : make_pool(err);
}

/* On the same devices, or in a new file where it had none. A power cut leaves a host with a key, and with the old pool or none. */
static int make_anew(const struct disk_work *work, char *devices, const char *loop, struct disk_work_result *result)
{
    char path[512], *next;
    const char *names[DISK_WORK_DEVICES / 2];
    struct error *err = &result->error;
    struct disk_work anew = *work;
    anew.devices = names;
    anew.device_count = 0;
    file_path(work, path, sizeof(path));
    int error = remove_pool(err);
    error = error != 0 ? error : LVM(err, "vgremove", "-q", GROUP);
    result->pool_removed = error == 0;
    for (const char *device = strtok_r(devices, " ", &next); error == 0 && device != NULL; device = strtok_r(NULL, " ", &next)) {
        error = give_back_device(work->folder, device, err);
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
    char path[512], loop[64], devices[DISK_WORK_DEVICES] = "", plain[DISK_WORK_DEVICES];
    struct error *err = &result->error;
    CLEANUP(cleanup_fd) int lock = -1;
    int error = disk_pool_lock(work, &lock, err);
    error = error != 0 ? error : pool_crypt_begin(work->folder, work->key, err);
    error = error != 0 ? error : open_devices(work, loop, sizeof(loop), err);
    error = error != 0 ? error : find_group(devices, sizeof(devices), err);
    if (error != 0 || !find_plain(devices, plain)) {
        return error == DROVER_ENOTFOUND ? 0 : error; /* the first disk makes one */
    }
    if (work->here_count == 0 && is_empty()) {
        return make_anew(work, devices, loop, result);
    }
    file_path(work, path, sizeof(path));
    return error_set(
        err, DROVER_EINUSE,
        "its pool holds disks and is not encrypted yet. New devices are now encrypted with the key: add one (drover "
        "storage add HOST DEVICE), then move the data there while the VMs run (drover storage remove HOST %s)",
        strcmp(plain, loop) == 0 ? path : plain);
}

int disk_pool_extend(struct error *err)
{
    char metadata[32], size[32];
    struct disk_pool_found pool;
    disk_pool_space(&pool);
    uint64_t free = free_bytes(err), usable = usable_bytes(free, pool.size_bytes);
    metadata_size(pool.size_bytes + usable, disk_pool_chunk(), metadata, sizeof(metadata));
    /* More bookkeeping comes to another device, and the pool is lost with either one then: only if it is needed, by what it takes so far.
     * Large enough already: LVM refuses, as it can't shrink. */
    if (pool.used_bytes == 0 ||
        pool.metadata_permille * ((pool.size_bytes + usable) / pool.used_bytes + 1) > METADATA_BEARABLE) {
        (void)LVM(err, "lvextend", "-q", "--poolmetadatasize", metadata, POOL);
    }
    (void)snprintf(size, sizeof(size), "+%" PRIu64 "b", usable);
    return usable < free ? LVM(err, "lvextend", "-q", "--size", size, POOL) : LVM(err, "lvextend", "-q", "--extents", "+100%FREE", POOL);
}

int disk_pool_check_new(const struct disk_work *work, struct error *err)
{
    int error = 0;
    for (size_t i = 0; i < work->device_count && error == 0; i++) {
        error = check_empty(work->devices[i], err);
    }
    return error;
}

bool disk_pool_is_torn(void)
{
    char devices[DISK_WORK_DEVICES];
    struct error err = {0};
    int group = has_pool() ? find_group(devices, sizeof(devices), &err) : 0;
    return has_pool() && (group == DROVER_ENOTFOUND ||
                          (group == 0 && lacks_device() && LVM(&err, "vgreduce", "-q", "--removemissing", GROUP) != 0));
}

int disk_pool_describe(const char *path, struct error *err)
{
    return LVM(err, "vgcfgbackup", "-q", "--file", path, GROUP);
}

int disk_pool_take_place(const char *folder, const char *given, const char *uuid, const char *path, struct error *err)
{
    char above[POOL_CRYPT_PATH_SIZE];
    int error = check_empty(given, err);
    error = error != 0 ? error : pool_crypt_seal(folder, given, err);
    const char *device = pool_crypt_above(given, above);
    error = error != 0 ? error : LVM(err, "pvcreate", "-q", "--yes", "--uuid", uuid, "--restorefile", path, device);
    error = error != 0 ? error : LVM(err, "vgcfgrestore", "-q", "--yes", "--force", "--file", path, GROUP);
    struct error unused;
    (void)(error != 0 || LVM(&unused, "pvresize", "-q", device) != 0); /* what it has more is of use later, or not */
    return error;
}

bool disk_pool_lacks_device(void)
{
    char devices[DISK_WORK_DEVICES];
    struct error unused = {0};
    return !has_pool() && find_group(devices, sizeof(devices), &unused) == 0 && lacks_device() &&
           LVM(&unused, "vgreduce", "-q", "--removemissing", GROUP) != 0;
}

int disk_pool_missing_part(uint64_t *ret_first, uint64_t *ret_end, struct error *err)
{
    static const char data[] = "[pool_tdata]|", bookkeeping[] = "[pool_tmeta]|";
    char text[16384], *next;
    uint64_t start, size, first = UINT64_MAX, end = 0;
    int error = find_group(text, sizeof(text), err);
    error = error != 0 ? error
                       : lvm((const char *const[]){"lvs", "-a", "--noheadings", "--nosuffix", "--units", "s",
                                                   "--separator", "|", "-o", "lv_name,seg_start,seg_size,devices",
                                                   "--select", "lv_name=~^pool_t", GROUP, NULL},
                             LVM_MS, text, sizeof(text), err);
    for (char *line = strtok_r(text, "\n", &next); error == 0 && line != NULL; line = strtok_r(NULL, "\n", &next)) {
        line += strspn(line, " ");
        bool lost = strstr(line, "unknown") != NULL;
        if (lost && strncmp(line, bookkeeping, sizeof(bookkeeping) - 1) == 0) {
            return DROVER_ENOTFOUND;
        }
        if (lost && strncmp(line, data, sizeof(data) - 1) == 0 &&
            sscanf(line + sizeof(data) - 1, "%" SCNu64 "|%" SCNu64, &start, &size) == 2) {
            first = start < first ? start : first;
            end = start + size > end ? start + size : end;
        }
    }
    *ret_first = first;
    *ret_end = end;
    return error;
}

int disk_pool_use_bookkeeping(bool use, struct error *err)
{
    static const char bookkeeping[] = GROUP "/pool_tmeta";
    return LVM(err, "lvchange", "-q", "--yes", "--activate", use ? "y" : "n", bookkeeping);
}

int disk_pool_open(struct error *err)
{
    return open_group(err);
}

int disk_pool_lost_disks(const struct thin_loss *loss, void (*each)(void *owner, const char *name), void *owner, struct error *err)
{
    static char text[NAMES_OUTPUT]; /* this process does nothing else */
    char name[128], *next;
    uint32_t id;
    int error = lvm((const char *const[]){"lvs", "--noheadings", "-o", "lv_name,thin_id", "--select", "thin_id>0", GROUP, NULL}, LVM_MS, text,
                    sizeof(text), err);
    for (char *line = strtok_r(text, "\n", &next); error == 0 && line != NULL; line = strtok_r(NULL, "\n", &next)) {
        if (sscanf(line, " %127s %" SCNu32, name, &id) == 2 && thin_loss_has(loss, id)) {
            each(owner, name);
        }
    }
    return error;
}

struct closing {
    unsigned closed, left;
    char held[128];
};

static void close_one(void *owner, const char *name)
{
    struct closing *closing = owner;
    if (strncmp(name, GROUP "--", strlen(GROUP "--")) == 0) {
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
static void forget_names(void)
{
    const struct dirent *entry;
    DIR *names = opendir("/dev/" GROUP);
    while (names != NULL && (entry = readdir(names)) != NULL) {
        if (entry->d_type == DT_LNK) {
            (void)unlinkat(dirfd(names), entry->d_name, 0);
        }
    }
    if (names != NULL) {
        (void)closedir(names);
        (void)rmdir("/dev/" GROUP); /* not empty: LVM says so */
    }
}

int disk_pool_close(struct error *err)
{
    struct closing closing = {.closed = 1};
    int error = 0;
    while (error == 0 && closing.closed > 0) { /* what is below others can be closed after them */
        closing = (struct closing){0};
        error = device_map_each(GROUP "-", close_one, &closing);
    }
    if (error != 0 || closing.left > 0) {
        return error_set(err, error != 0 ? error : DROVER_EINUSE, "cannot close the pool: %s is in use", closing.held);
    }
    forget_names();
    return 0;
}

void disk_pool_forget_missing(void)
{
    struct error unused; /* none is left: there is no group any more */
    (void)LVM(&unused, "vgreduce", "-q", "--yes", "--removemissing", "--force", GROUP);
}

/* With all volumes, as each is on all devices. Where all of them are missing, the host begins anew, in a file. */
static int remove_missing(const struct disk_work *work, struct error *err)
{
    char devices[DISK_WORK_DEVICES];
    if (!has_pool() && find_group(devices, sizeof(devices), err) == DROVER_ENOTFOUND) {
        *err = (struct error){0};
        return disk_pool_ensure(work, err);
    }
    if (has_pool() || (!lacks_device() && !work->gave_up)) {
        return error_set(err, DROVER_EWRONGSTATE, "no storage device of this host is missing");
    }
    int error = work->gave_up ? 0 : LVM(err, "vgreduce", "-q", "--yes", "--removemissing", "--force", GROUP);
    return error != 0 ? error : make_pool(err);
}

/* pvmove wants room on another device even where there is nothing to move. */
static bool is_unused(const char *device)
{
    char text[64];
    struct error unused;
    unsigned extents = 1;
    return lvm((const char *const[]){"pvs", "--noheadings", "-o", "pv_pe_alloc_count", device, NULL}, LVM_MS, text, sizeof(text),
               &unused) == 0 &&
           sscanf(text, " %u", &extents) == 1 && extents == 0;
}

int disk_pool_remove(const struct disk_work *work, struct error *err)
{
    if (strcmp(work->devices[0], DISK_POOL_MISSING) == 0) {
        return remove_missing(work, err);
    }
    char path[512], loop[64] = "", above[POOL_CRYPT_PATH_SIZE];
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
    const char *member = pool_crypt_above(device, above);
    int error = is_unused(member) ? 0 : lvm((const char *const[]){"pvmove", "-q", "--interval", "2", member, NULL}, MOVE_MS, NULL, 0, err);
    if (error != 0 && (strstr(err->text, "nsufficient") != NULL || strstr(err->text, "No extents available") != NULL)) {
        return error_set(
            err, DROVER_ENOSPACE,
            "the other devices have too little free space for the data on %s: add a device first (drover storage add)",
            work->devices[0]);
    }
    if (error != 0 && strstr(err->text, "No data to move") == NULL) {
        return error;
    }
    error = LVM(err, "vgreduce", "-q", GROUP, member);
    error = error != 0 ? error : give_back_device(work->folder, device, err);
    return error == 0 && is_file ? remove_file(path, device, err) : error;
}

/* ---- volumes ---- */

static void volume_name(const char *uid, char *name, size_t size)
{
    (void)snprintf(name, size, GROUP "/drover-%s", uid);
}

int disk_volume_make(const char *uid, uint64_t size_bytes, struct error *err)
{
    char name[64], size[32];
    (void)snprintf(name, sizeof(name), "drover-%s", uid);
    (void)snprintf(size, sizeof(size), "%" PRIu64 "b", size_bytes);
    return LVM(err, "lvcreate", "-q", "--yes", "--virtualsize", size, "--name", name,
               "--thin", POOL);
}

/* The only snapshots that LVM takes. `skip`: "y" for a volume that is activated only on request. */
static int clone_volume(const char *name, const char *origin, const char *skip, enum thin_snapshot_use use,
                        struct error *err)
{
    int error = thin_snapshot_admit(use, err);
    return error != 0 ? error
                      : LVM(err, "lvcreate", "-q", "--yes", "--snapshot", "--setactivationskip", skip, "--name", name, origin);
}

int disk_volume_clone(const char *uid, const char *from, struct error *err)
{
    char name[64], origin[64];
    (void)snprintf(name, sizeof(name), "drover-%s", uid);
    (void)snprintf(origin, sizeof(origin), GROUP "/snap-%s", from);
    return clone_volume(name, origin, "n", THIN_SNAPSHOT_RECOVERY, err);
}

int disk_volume_activate(const char *uid, struct error *err)
{
    char name[64];
    volume_name(uid, name, sizeof(name));
    return LVM(err, "lvchange", "-q", "--activate", "y", "--ignoreactivationskip", name);
}

int disk_volume_grow(const char *uid, uint64_t size_bytes, struct error *err)
{
    char name[64], size[32];
    volume_name(uid, name, sizeof(name));
    (void)snprintf(size, sizeof(size), "%" PRIu64 "b", size_bytes);
    return LVM(err, "lvextend", "-q", "--size", size, name);
}

/* False: it can't be done, or the volume goes at one go then. Others have as much time as that takes. */
static bool give_back(int fd, uint64_t at, uint64_t bytes)
{
    uint64_t range[2] = {at, bytes}, began_ns = clock_now_ns();
    if (ioctl(fd, BLKDISCARD, range) != 0) {
        return false;
    }
    uint64_t took_ns = clock_now_ns() - began_ns;
    const struct timespec rest = {.tv_sec = (time_t)(took_ns / NS_PER_S), .tv_nsec = (long)(took_ns % NS_PER_S)};
    (void)nanosleep(&rest, NULL); /* woken early: goes on early */
    return true;
}

static void device_name(const char *volume, char *name, size_t size)
{
    size_t used = (size_t)snprintf(name, size, GROUP "-");
    for (const char *at = volume; *at != '\0' && used + 3 < size; at++) { /* as LVM writes hyphens */
        used += (size_t)snprintf(name + used, size - used, *at == '-' ? "-%c" : "%c", *at);
    }
}

/* Which parts of a volume it does not share with `near`; NULL: not known. */
static bool *find_alone(const char *volume, const char *near, size_t count)
{
    struct thin_pair pair = {.count = count, .part_bytes = (uint64_t)THIN_PARTS_CHUNKS * disk_pool_chunk()};
    struct error unused;
    CLEANUP(cleanup_free) bool *alone = near[0] != '\0' ? calloc(count, sizeof(*alone)) : NULL;
    return alone != NULL && disk_volume_thin_id(volume, &pair.id, &unused) == 0 &&
                   disk_volume_thin_id(near, &pair.other_id, &unused) == 0 &&
                   thin_parts_compare(&pair, alone) == 0
               ? TAKE(alone)
    /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): the linter does not know CLEANUP */
               : NULL;
}

/*
 * The pool deletes a volume at one go, and no disk on it can be read or written meanwhile: minutes for a large one on hard disks. So all
 * that is in it is given back before, piece by piece. What it shares with another volume is left out: to delete that takes no time, and to
 * give it back takes as long as if it were alone.
 *
 * This does not disturb a resync, which sends zeros as discards. dm-thin skips a discard only if a request to the same volume has
 * locked its blocks (build_key() in the kernel), and DRBD waits for its pending writes before it discards.
 */
static void empty_volume(const char *volume, const char *near)
{
    char name[128], path[32];
    struct device_map_info info;
    device_name(volume, name, sizeof(name));
    if (device_map_info(name, &info) != 0) {
        return;
    }
    (void)snprintf(path, sizeof(path), "/dev/dm-%u", info.minor);
    uint64_t bytes = device_map_bytes(info.major, info.minor), part = (uint64_t)THIN_PARTS_CHUNKS * disk_pool_chunk();
    size_t count = (size_t)((bytes + part - 1) / part);
    CLEANUP(cleanup_free) bool *alone = find_alone(volume, near, count);
    CLEANUP(cleanup_fd) int fd = open(path, O_WRONLY | O_EXCL | O_CLOEXEC);
    bool works = fd >= 0;
    for (size_t i = 0, next; works && i < count; i = next) {
        for (next = i; next < count && (next - i) * part < PIECE_BYTES && (alone == NULL || alone[next]); next++) {
        }
        uint64_t at = i * part, end = next * part < bytes ? next * part : bytes;
        works = next == i || give_back(fd, at, end - at);
        next += next == i;
    }
}

int disk_volume_remove(const char *uid, struct error *err)
{
    char name[64];
    (void)snprintf(name, sizeof(name), "drover-%s", uid);
    empty_volume(name, "");
    volume_name(uid, name, sizeof(name));
    return LVM(err, "lvremove", "-q", "--yes", name);
}

/* ---- snapshots ---- */

int disk_volume_thin_id(const char *name, uint32_t *ret_id, struct error *err)
{
    char path[96], text[64];
    (void)snprintf(path, sizeof(path), GROUP "/%s", name);
    int error = lvm((const char *const[]){"lvs", "--noheadings", "-o", "thin_id", path, NULL}, LVM_MS,
                    text, sizeof(text), err);
    return error != 0 || sscanf(text, " %" SCNu32, ret_id) == 1
               ? error
               : error_set(err, DROVER_ENOTFOUND, "%s is not a thin volume", path);
}

static bool is_there(const char *name)
{
    uint32_t unused;
    struct error missing;
    return disk_volume_thin_id(name, &unused, &missing) == 0;
}

int disk_snapshot_volume_make(const char *name, uint64_t size_bytes, struct error *err)
{
    char size[32];
    (void)snprintf(size, sizeof(size), "%" PRIu64 "b", size_bytes);
    int error = LVM(err, "lvcreate", "-q", "--yes", "--virtualsize", size, "--activate", "n",
                    "--setactivationskip", "y", "--name", name, "--thin", POOL);
    return error != 0 && is_there(name) ? 0 : error;
}

int disk_snapshot_volume_clone(const char *name, const char *from, enum thin_snapshot_use use, struct error *err)
{
    char origin[96];
    (void)snprintf(origin, sizeof(origin), GROUP "/%s", from);
    return clone_volume(name, origin, "y", use, err);
}

int disk_snapshot_volume_grow(const char *name, uint64_t size_bytes, struct error *err)
{
    char path[96], size[32];
    (void)snprintf(path, sizeof(path), GROUP "/%s", name);
    (void)snprintf(size, sizeof(size), "%" PRIu64 "b", size_bytes);
    return LVM(err, "lvextend", "-q", "--size", size, path);
}

int disk_snapshot_volume_use(const char *name, bool use, struct error *err)
{
    char path[96];
    (void)snprintf(path, sizeof(path), GROUP "/%s", name);
    return LVM(err, "lvchange", "-q", "--activate", use ? "y" : "n", "--ignoreactivationskip", path);
}

int disk_snapshot_volume_remove(const char *name, const char *near, struct error *err)
{
    char path[96];
    (void)snprintf(path, sizeof(path), GROUP "/%s", name);
    if (disk_snapshot_volume_use(name, true, err) == 0) { /* else it goes at one go, or is gone */
        empty_volume(name, near);
    }
    int error = LVM(err, "lvremove", "-q", "--yes", path);
    return error != 0 && has_pool() && !is_there(name) ? 0 : error;
}
