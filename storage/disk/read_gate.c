/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/disk/read_gate.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "base/limits.h"
#include "storage/disk/disk_pause.h"
#include "storage/disk/disk_task.h"
#include "storage/disk/disk_work.h"
#include "storage/drbd/drbd_debug.h"
#include "storage/name.h"
#include "storage/storage_text.h"

#define SECTOR   512u
#define DRAIN_MS 10000u  /* for the reads in flight, at a resize */
#define OPEN_US  200000u /* for a kernel thread to fail the queued reads; otherwise they are retried */
#define LOOK_US  100000u
#define LOG_MS   20000u /* for the log */
#define JOB_MS   45000u /* a job is killed after a minute, which could leave a gate open */

#define GATE        "-gate"
#define RAID        "-gateraid"
#define UUID_PREFIX "DROVER-GATE-" /* then the UID and DRBD's minor, because DRBD may be too busy to tell that */
#define UUID_SIZE   129u

enum mark { MARK_NONE, MARK_WAITS, MARK_EXTENDED, MARK_OPENS };

/* One enum mark for each slot, shared between droverd and its job. */
static atomic_uchar *marks;

struct held {
    char uid[DISK_UID_SIZE];
    uint32_t minor;
    int note_fd;
};

struct release {
    const char *folder;
    uint64_t until_ms[LIMIT_DISKS]; /* for each gate that waits for the log; else 0 */
    bool deferred[LIMIT_DISKS];     /* in this round */
    size_t count;
    struct held held[DISK_WORK_DISKS];
};

bool read_gate_exists(const char *disk_uid)
{
    struct device_map_info gate;
    return error_trap_find_layer(disk_uid, GATE, &gate);
}

int read_gate_put(const char *disk_uid, uint32_t minor, const struct device_map_info *low)
{
    char text[ERROR_TRAP_TABLE_SIZE];
    struct device_map_info raid, gate;
    int error = error_trap_put_raid(disk_uid, RAID, low, &raid);
    if (error != 0) {
        return error;
    }
    const struct storage_name name = name_of_layer(disk_uid, GATE);
    const struct device_map_table table = error_trap_low_table(&raid, text);
    if (!error_trap_find_layer(disk_uid, GATE, &gate)) {
        return device_map_create(name.text, name_format(UUID_PREFIX "%s-%" PRIu32, disk_uid, minor).text, &table,
                                 &gate);
    }
    disk_pause_limit(DRAIN_MS);
    error = device_map_change(name.text, &table, false);
    disk_pause_unlimit();
    if (error != 0) {
        read_gate_set(disk_uid, true); /* an interrupted suspend leaves it open */
    }
    return error;
}

int read_gate_remove(const char *disk_uid)
{
    int error = device_map_remove(name_of_layer(disk_uid, GATE).text);
    return error != 0 ? error : device_map_remove(name_of_layer(disk_uid, RAID).text);
}

struct device_map_table read_gate_data_table(const char *disk_uid, const struct device_map_info *low,
                                             uint64_t offset_bytes, char text[ERROR_TRAP_TABLE_SIZE])
{
    struct device_map_info gate;
    uint64_t offset = offset_bytes / SECTOR, sectors = device_map_bytes(low->major, low->minor) / SECTOR - offset;
    if (!error_trap_find_layer(disk_uid, GATE, &gate)) {
        (void)snprintf(text, ERROR_TRAP_TABLE_SIZE, "%u:%u %" PRIu64, low->major, low->minor, offset);
        return (struct device_map_table){.target = "linear", .parameters = text, .sectors = sectors};
    }
    (void)snprintf(text, ERROR_TRAP_TABLE_SIZE, "%u:%u %" PRIu64 " 0 %u:%u %" PRIu64 " 0", gate.major, gate.minor,
                   offset, low->major, low->minor, offset);
    return (struct device_map_table){.target = "delay", .parameters = text, .sectors = sectors};
}

void read_gate_set(const char *disk_uid, bool holds)
{
    struct device_map_info raid;
    const struct storage_name name = name_of_layer(disk_uid, GATE);
    if (error_trap_find_layer(disk_uid, RAID, &raid) &&
        device_map_message(name.text, holds ? "queue_if_no_path" : "fail_if_no_path") == 0 && holds) {
        (void)device_map_message(name.text, name_format("reinstate_path %u:%u", raid.major, raid.minor).text);
    }
}

static void note_path(const char *folder, uint32_t minor, char ret_path[PATH_MAX])
{
    (void)snprintf(ret_path, PATH_MAX, "%s/" DISK_ATTACH_NOTE "%" PRIu32 DISK_ERROR_NOTE_ENDING, folder, minor);
}

/* Returns the note, locked against detach_evidence_clear(), or -1. DRBD's helper then tries again, and logs its failure. */
static int store_note(const char *folder, uint32_t minor)
{
    char path[PATH_MAX];
    note_path(folder, minor, path);
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd >= 0 && flock(fd, LOCK_SH) == 0 && fsync(fd) == 0) {
        (void)file_sync_folder(folder);
    }
    return fd;
}

static bool is_attached(uint32_t minor, struct drbd_state *ret_state)
{
    return disk_work_read_state(minor, ret_state) == 0 && ret_state->disk > DRBD_DISK_BUSY;
}

/* The condition of DRBD's helper: only such a peer can acknowledge a write alone. */
static bool needs_note(uint32_t minor)
{
    struct drbd_state state;
    return is_attached(minor, &state) && (state.primary || state.peer_primary) &&
           (state.peer_disk == DRBD_DISK_UP_TO_DATE || state.peer_disk == DRBD_DISK_UNKNOWN);
}

int read_gate_prepare(void)
{
    if (marks == NULL) {
        void *memory =
            mmap(NULL, LIMIT_DISKS * sizeof(*marks), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
        if (memory == MAP_FAILED) {
            return -errno;
        }
        marks = memory;
    }
    for (size_t slot = 0; slot < LIMIT_DISKS; slot++) {
        marks[slot] = MARK_NONE;
    }
    return 0;
}

bool read_gate_is_marked(uint32_t minor)
{
    return marks != NULL && minor - DISK_MINOR_FIRST < LIMIT_DISKS && marks[minor - DISK_MINOR_FIRST] != MARK_NONE;
}

static bool change_mark(uint32_t minor, unsigned char from, unsigned char to)
{
    return atomic_compare_exchange_strong(&marks[minor - DISK_MINOR_FIRST], &from, to);
}

void read_gate_allow(uint32_t minor)
{
    if (read_gate_is_marked(minor) && !change_mark(minor, MARK_EXTENDED, MARK_OPENS)) {
        (void)change_mark(minor, MARK_WAITS, MARK_OPENS); /* else it is open already */
    }
}

bool read_gate_extend(void)
{
    bool waits = false;
    for (uint32_t slot = 0; marks != NULL && slot < LIMIT_DISKS; slot++) {
        waits |= marks[slot] == MARK_WAITS && change_mark(DISK_MINOR_FIRST + slot, MARK_WAITS, MARK_EXTENDED);
    }
    return waits;
}

/*
 * The peer could acknowledge a write alone. Once it was complete, it could also do so after a reconnect. While the writes are
 * suspended for a lost peer, the next attach would crash the kernel: __req_mod() restarts those that have completed.
 * A detach just before they resume would also fail them.
 */
static bool is_at_risk(uint32_t minor, bool began)
{
    struct drbd_state state;
    if (!is_attached(minor, &state)) {
        return false;
    }
    if (drbd_state_strands_writes(&state)) {
        return true;
    }
    if (state.peer_disk == DRBD_DISK_UNKNOWN) {
        return (state.primary && state.suspended) || (began && state.link != DRBD_LINK_ALONE);
    }
    return state.peer_disk == DRBD_DISK_UP_TO_DATE && (state.primary || state.peer_primary);
}

/* Without the link, this host may be fenced, and its VM must be able to end. */
static bool is_connected(uint32_t minor)
{
    struct drbd_state state;
    return is_attached(minor, &state) && state.link == DRBD_LINK_CONNECTED;
}

static bool waits_for_log(struct release *release, uint32_t minor)
{
    uint32_t slot = minor - DISK_MINOR_FIRST;
    uint64_t now_ms = disk_pause_now_ms();
    bool began = release->until_ms[slot] != 0;
    if (marks[slot] == MARK_OPENS || !is_at_risk(minor, began)) {
        return false;
    }
    if (change_mark(minor, began ? MARK_EXTENDED : MARK_NONE, MARK_WAITS) && (!began || is_connected(minor))) {
        release->until_ms[slot] = now_ms + LOG_MS;
    }
    if (now_ms < release->until_ms[slot]) {
        return true;
    }
    const struct storage_name line =
        name_format("<3>drover: drbd%" PRIu32 ": a failed read passes before the log has it\n", minor);
    (void)file_write_text("/dev/kmsg", line.text); /* nothing depends on it */
    return false;
}

/*
 * All queued reads will fail, in any order, and DRBD logs only five of them. The bad one is among the oldest, so these lines
 * lead the repair to it (repair_search_parse()).
 */
static void log_suspects(const struct held *held)
{
    uint64_t offsets[DRBD_DEBUG_WAITING_MAX];
    size_t count = drbd_debug_waiting(held->uid, offsets);
    for (size_t i = 0; i < count; i++) {
        const struct storage_name line = name_format(
            "<4>drover: drbd%" PRIu32 ": suspected IO error sector %" PRIu64 "\n", held->minor, offsets[i] / SECTOR);
        (void)file_write_text("/dev/kmsg", line.text); /* else the next error tells */
    }
}

static bool holds_reads(const char *name)
{
    char text[2 * ERROR_TRAP_TABLE_SIZE];
    return error_trap_path_has_failed(name) && device_map_parameters(name, text, sizeof(text)) == 0 &&
           strstr(text, "queue_if_no_path") != NULL; /* else a command has opened it, and closes it */
}

bool read_gate_holds(const char *disk_uid)
{
    return read_gate_exists(disk_uid) && holds_reads(name_of_layer(disk_uid, GATE).text);
}

static void open_if_holding(void *owner, const char *name)
{
    char uuid[UUID_SIZE];
    struct release *release = owner;
    const char *ending = strrchr(name, '-');
    if (release->count == DISK_WORK_DISKS || ending == NULL || strcmp(ending, GATE) != 0 || !holds_reads(name) ||
        device_map_uuid(name, uuid, sizeof(uuid)) != 0 || strlen(uuid) <= strlen(UUID_PREFIX) + DISK_UID_SIZE) {
        return;
    }
    struct held *held = &release->held[release->count];
    (void)snprintf(held->uid, sizeof(held->uid), "%.*s", DISK_UID_SIZE - 1, uuid + strlen(UUID_PREFIX));
    held->minor = (uint32_t)strtoul(uuid + strlen(UUID_PREFIX) + DISK_UID_SIZE, NULL, 10);
    if (held->minor - DISK_MINOR_FIRST >= LIMIT_DISKS) {
        return;
    }
    if (waits_for_log(release, held->minor)) {
        release->deferred[held->minor - DISK_MINOR_FIRST] = true;
        return;
    }
    release->count++;
    held->note_fd = needs_note(held->minor) ? store_note(release->folder, held->minor) : -1;
    log_suspects(held);
    read_gate_set(held->uid, false);
}

/* DRBD ignores a failed readahead, and other programs can read the data layer too. */
static void withdraw_unfounded_note(const char *folder, uint32_t minor)
{
    char path[PATH_MAX];
    struct drbd_state state;
    note_path(folder, minor, path);
    if (!is_attached(minor, &state) || state.disk != DRBD_DISK_UP_TO_DATE || state.peer_disk != DRBD_DISK_UP_TO_DATE ||
        unlink(path) != 0) {
        return;
    }
    if (is_attached(minor, &state)) {
        (void)file_sync_folder(folder); /* else a power failure costs a resync */
    } else {
        int fd = store_note(folder, minor); /* the helper may have counted on it */
        cleanup_fd(&fd);
    }
}

/* Returns whether a gate still waits. The others lose their marks only now, when DRBD shows each detach. */
static bool end_round(struct release *release)
{
    bool waits = false;
    for (size_t slot = 0; slot < LIMIT_DISKS; slot++) {
        waits = waits || release->deferred[slot];
        if (!release->deferred[slot] && release->until_ms[slot] != 0) {
            release->until_ms[slot] = 0;
            marks[slot] = MARK_NONE;
        }
        release->deferred[slot] = false;
    }
    release->count = 0;
    return waits;
}

static void close_gates(struct release *release)
{
    if (release->count > 0) {
        (void)usleep(OPEN_US); /* woken early: retried */
    }
    for (size_t i = 0; i < release->count; i++) {
        struct held *held = &release->held[i];
        read_gate_set(held->uid, true);
        if (held->note_fd >= 0) {
            withdraw_unfounded_note(release->folder, held->minor);
        }
        cleanup_fd(&held->note_fd);
    }
}

int read_gate_release(const char *folder)
{
    static struct release release;  /* this process does nothing else */
    const pid_t parent = getppid(); /* another droverd cannot reach this job's marks */
    const uint64_t until_ms = disk_pause_now_ms() + JOB_MS;
    release.folder = folder;
    for (;;) {
        int error = device_map_each("drover-", open_if_holding, &release);
        close_gates(&release);
        if (!end_round(&release) || error != 0) {
            return error;
        }
        (void)usleep(LOOK_US); /* woken early: looked early */
        if (getppid() != parent || disk_pause_now_ms() >= until_ms) {
            return -EAGAIN;
        }
    }
}
