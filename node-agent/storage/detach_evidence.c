/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/storage/detach_evidence.h"

#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "storage/disk/disk_task.h"
#include "storage/storage_text.h"

#define BOOT_SIZE 64u

static void note_path(const char *folder, uint32_t slot, const char *ending, char ret_path[PATH_MAX])
{
    (void)snprintf(ret_path, PATH_MAX, "%s/" DISK_ATTACH_NOTE "%" PRIu32 "%s", folder, DISK_MINOR_FIRST + slot, ending);
}

void detach_evidence_skip_attached(const char *states, bool slots[LIMIT_DISKS])
{
    static char text[1u << 20]; /* loop thread only */
    struct drbd_state state;
    const char *at = text;
    (void)file_read_text(states, text, sizeof(text)); /* else there is no device */
    while (drbd_state_next(&at, &state)) {
        if (state.minor - DISK_MINOR_FIRST < LIMIT_DISKS && state.disk > DRBD_DISK_FAILED) {
            slots[state.minor - DISK_MINOR_FIRST] = false;
        }
    }
}

enum replica_detach detach_evidence_find(const char *folder, const char *states, uint32_t slot)
{
    char path[PATH_MAX], noted[BOOT_SIZE], boot[BOOT_SIZE];
    note_path(folder, slot, DISK_ERROR_NOTE_ENDING, path);
    if (access(path, F_OK) == 0) {
        return REPLICA_DETACH_IN_USE;
    }
    note_path(folder, slot, "", path);
    if (!file_read_line(path, noted, sizeof(noted)) ||
        !file_read_line("/proc/sys/kernel/random/boot_id", boot, sizeof(boot)) || strcmp(noted, boot) != 0) {
        return REPLICA_DETACH_NONE;
    }
    /* The note is written after the attach, so the state must be read after the note. */
    bool slots[LIMIT_DISKS] = {0};
    slots[slot] = true;
    detach_evidence_skip_attached(states, slots);
    return slots[slot] ? REPLICA_DETACH_UNORDERED : REPLICA_DETACH_NONE;
}

bool detach_evidence_was_trapped(const char *folder, uint32_t slot)
{
    char path[PATH_MAX];
    note_path(folder, slot, DISK_TRAP_NOTE_ENDING, path);
    return access(path, F_OK) == 0;
}

void detach_evidence_clear(const char *folder, uint32_t slot)
{
    char path[PATH_MAX];
    note_path(folder, slot, DISK_ERROR_NOTE_ENDING, path);
    CLEANUP(cleanup_fd) int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) == 0) { /* a read gate holds it while the replica still looks whole */
        (void)unlink(path);                             /* else the next look finds it again */
    }
}
