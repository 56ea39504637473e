/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/storage_text.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LINE_SIZE 512u

/* The next line, cut to `size`, without blanks around it; false at the end. */
static bool next_line(const char **at, char *line, size_t size)
{
    const char *start = *at;
    if (*start == '\0') {
        return false;
    }
    size_t length = strcspn(start, "\n");
    *at = start + length + (start[length] == '\n');
    while (length > 0 && (*start == ' ' || *start == '\t')) {
        start++;
        length--;
    }
    while (length > 0 && (start[length - 1] == ' ' || start[length - 1] == '\r')) {
        length--;
    }
    (void)snprintf(line, size, "%.*s", (int)(length < size ? length : size - 1), start);
    return true;
}

static enum drbd_disk disk_of(const char *text)
{
    static const struct {
        const char *name;
        enum drbd_disk disk;
    } disks[] = {
        {"Diskless", DRBD_DISK_DISKLESS},   {"Attaching", DRBD_DISK_BUSY},
        {"Detaching", DRBD_DISK_BUSY},      {"Failed", DRBD_DISK_FAILED},
        {"Negotiating", DRBD_DISK_BUSY},    {"Inconsistent", DRBD_DISK_INCONSISTENT},
        {"Outdated", DRBD_DISK_OUTDATED},   {"Consistent", DRBD_DISK_CONSISTENT},
        {"UpToDate", DRBD_DISK_UP_TO_DATE},
    };
    for (size_t i = 0; i < sizeof(disks) / sizeof(disks[0]); i++) {
        if (strcmp(text, disks[i].name) == 0) {
            return disks[i].disk;
        }
    }
    return DRBD_DISK_UNKNOWN;
}

static bool is_closing(const char *link)
{
    static const char *const closing[] = {"Timeout",       "BrokenPipe", "NetworkFailure",
                                          "ProtocolError", "TearDown",   "Disconnecting"};
    for (size_t i = 0; i < sizeof(closing) / sizeof(closing[0]); i++) {
        if (strcmp(link, closing[i]) == 0) {
            return true;
        }
    }
    return false;
}

static enum drbd_link link_of(const char *text)
{
    static const char *const alone[] = {"StandAlone", "Disconnecting", "Unconfigured"};
    static const char *const waits[] = {"Unconnected", "WFConnection", "WFReportParams"};
    for (size_t i = 0; i < sizeof(alone) / sizeof(alone[0]); i++) {
        if (strcmp(text, alone[i]) == 0) {
            return DRBD_LINK_ALONE;
        }
    }
    for (size_t i = 0; i < sizeof(waits) / sizeof(waits[0]); i++) {
        if (strcmp(text, waits[i]) == 0) {
            return DRBD_LINK_WAITS;
        }
    }
    return is_closing(text) ? DRBD_LINK_WAITS : DRBD_LINK_CONNECTED;
}

/* "cs:Connected ro:Primary/Secondary ds:UpToDate/UpToDate C r-----" */
static bool read_state(const char *text, struct drbd_state *state)
{
    char link[24], role[16], peer_role[16], disk[16], peer_disk[16];
    int length = 0;
    if (strncmp(text, "cs:Unconfigured", 15) == 0) {
        return true;
    }
    if (sscanf(text, "cs:%23s ro:%15[^/]/%15s ds:%15[^/]/%15s%n", link, role, peer_role,
               disk, peer_disk, &length) != 5 ||
        strlen(text) < (size_t)length + 4) {
        return false;
    }
    /* A blank, the protocol (a blank without a link), a blank. */
    char flag = text[length + 3];
    state->configured = true;
    state->link = link_of(link);
    state->closing = is_closing(link);
    state->verifying = strncmp(link, "Verify", 6) == 0;
    state->verify_target = strcmp(link, "VerifyT") == 0;
    state->copying = state->link == DRBD_LINK_CONNECTED && !state->verifying &&
                     strcmp(link, "Connected") != 0;
    state->primary = strcmp(role, "Primary") == 0;
    state->peer_primary = strcmp(peer_role, "Primary") == 0;
    state->disk = disk_of(disk);
    state->peer_disk = disk_of(peer_disk);
    state->suspended = flag == 's';
    return true;
}

/* 0 if it is missing, or negative as after a lost link. */
static uint32_t read_counter(const char *line, const char *label)
{
    const char *at = strstr(line, label);
    long count = at != NULL ? strtol(at + strlen(label), NULL, 10) : 0;
    return count > 0 ? (uint32_t)count : 0;
}

bool drbd_state_next(const char **at, struct drbd_state *ret_state)
{
    char line[LINE_SIZE];
    const char *next = *at;
    bool found = false;
    while (next_line(&next, line, sizeof(line))) {
        char *end;
        unsigned long minor = strtoul(line, &end, 10);
        bool heading = end != line && strncmp(end, ": cs:", 5) == 0;
        if (heading && found) {
            break;
        }
        if (heading) {
            struct drbd_state state = {.minor = (uint32_t)minor};
            if (read_state(end + 2, &state)) {
                *ret_state = state;
                found = true;
            }
        } else if (found) {
            const char *differs = strstr(line, " oos:");
            if (differs != NULL) {
                ret_state->pending = read_counter(line, " pe:");
                ret_state->unanswered = read_counter(line, " ua:");
                ret_state->differs_bytes = strtoull(differs + 5, NULL, 10) * 1024u;
                ret_state->skips_flushes = strstr(line, " wo:f ") == NULL;
            }
        }
        *at = next;
    }
    return found;
}

bool drbd_state_same(const struct drbd_state *a, const struct drbd_state *b)
{
    return a->minor == b->minor && a->configured == b->configured && a->link == b->link &&
           a->copying == b->copying && a->verifying == b->verifying &&
           a->primary == b->primary && a->peer_primary == b->peer_primary &&
           a->disk == b->disk && a->peer_disk == b->peer_disk &&
           a->suspended == b->suspended && a->differs_bytes == b->differs_bytes && a->skips_flushes == b->skips_flushes;
}

bool drbd_state_strands_writes(const struct drbd_state *state)
{
    if (!state->primary || state->link == DRBD_LINK_CONNECTED) {
        return false;
    }
    return state->closing ? state->link == DRBD_LINK_WAITS : state->pending > 0;
}

bool drbd_state_alike(const struct drbd_state *state, bool writes)
{
    return state->link == DRBD_LINK_CONNECTED && !state->copying && state->disk == DRBD_DISK_UP_TO_DATE &&
           state->peer_disk == DRBD_DISK_UP_TO_DATE && (writes || !state->peer_primary);
}

bool drbd_version_known(const char *proc_text)
{
    return strncmp(proc_text, "version: 8.4.", 13) == 0;
}

bool volume_line_next(const char **at, struct volume_line *ret_line)
{
    char line[LINE_SIZE];
    while (next_line(at, line, sizeof(line))) {
        struct volume_line volume;
        if (sscanf(line, "%127[^|]|%" SCNu64, volume.name, &volume.size_bytes) == 2) {
            *ret_line = volume;
            return true;
        }
    }
    return false;
}

bool thin_pool_status_read(const char *text, struct thin_pool_status *ret_status)
{
    struct thin_pool_status status = {0};
    if (strncmp(text, "Fail", 4) == 0) {
        *ret_status = (struct thin_pool_status){.failed = true};
        return true;
    }
    if (sscanf(text, "%*u %" SCNu64 "/%" SCNu64 " %" SCNu64 "/%" SCNu64,
               &status.metadata_used, &status.metadata_total, &status.data_used,
               &status.data_total) != 4 ||
        status.metadata_total == 0 || status.data_total == 0) {
        return false;
    }
    status.read_only = strstr(text, " ro ") != NULL;
    status.full = strstr(text, " out_of_data_space ") != NULL;
    *ret_status = status;
    return true;
}

/* "UUID:UUID:UUID:UUID:1:1:0:0:0:0:1": four generations, then marks, of which none is
 * left. */
bool drbd_marks_incomplete(const char *text, char ret_marks[DRBD_MARKS_SIZE])
{
    size_t used = 0;
    for (unsigned i = 0; i < 4; i++) {
        size_t digits = strspn(text, "0123456789abcdefABCDEF");
        if (digits == 0 || digits > 16 || text[digits] != ':') {
            return false;
        }
        memcpy(ret_marks + used, text, digits + 1);
        used += digits + 1;
        text += digits + 1;
    }
    memcpy(ret_marks + used, "0:0:0:0:0:0:0", 14);
    return strchr("01", *text) != NULL && *text != '\0';
}

bool mirror_status_read(const char *text, struct mirror_status *ret_status)
{
    char health[4];
    struct mirror_status status = {0};
    if (sscanf(text, "2 %23s %*s %" SCNu64 "/%" SCNu64 " 1 %3s", status.source, &status.copied, &status.regions, health) != 4 ||
        status.regions == 0 || status.copied > status.regions) {
        return false;
    }
    status.failed = strcmp(health, "AA") != 0;
    *ret_status = status;
    return true;
}
