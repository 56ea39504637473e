/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/health/health_parts.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>
#include <sys/timex.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/process_tool.h"
#include "base/replica/pool_word.h"
#include "node-agent/config/link_speed.h"
#include "node-agent/health/health_disks.h"
#include "node-agent/health/health_files.h"
#include "node-agent/health/health_kernel.h"
#include "node-agent/health/health_sensors.h"
#include "storage/pool.h"

#define LINE        HEALTH_FILES_LINE_SIZE
#define RECORDS     "/var/lib/rasdaemon/ras-mc_event.db"
#define RECORDS_MS  10000u
#define ANSWER_SIZE 16384u

/* SMBIOS, "Memory Device": where the numbers of its strings are. */
#define DMI_LENGTH  0x01
#define DMI_LOCATOR 0x10
#define DMI_SERIAL  0x18
#define DMI_SIZE    1024u

static json_t *list_in(json_t *facts, const char *name)
{
    (void)json_object_set_new(facts, name, json_array());
    return json_object_get(facts, name);
}

/* ---- arrays ---- */

/* Takes `array`, and returns it. */
static json_t *with_members(const char *root, const char *folder, json_t *array)
{
    char state[LINE];
    glob_t found;
    bool has_target = false;
    json_t *members = list_in(array, "members");
    for (size_t i = 0, count = health_files_find(folder, "md/dev-*", &found); i < count; i++) {
        const char *device = health_files_name(found.gl_pathv[i]) + strlen("dev-");
        if (strstr(health_files_line(found.gl_pathv[i], "state", state), "faulty") != NULL) {
            (void)json_object_set_new(array, "faulty", health_disks_describe(root, device));
        } else if (strstr(state, "in_sync") != NULL) {
            (void)json_array_append_new(members, health_disks_describe(root, device));
        } else {
            has_target = true;
        }
    }
    globfree(&found);
    if (!has_target && health_files_says(folder, "md/sync_action", "reshape")) { /* it continues after losing a disk */
        (void)json_object_set_new(array, "rebuilds", json_false());
    }
    return array;
}

static void add_arrays(const char *root, json_t *arrays)
{
    char line[LINE];
    glob_t found;
    for (size_t i = 0, count = health_files_find(root, "sys/block/md*", &found); i < count; i++) {
        const char *folder = found.gl_pathv[i], *name = health_files_name(folder);
        bool rebuilds = health_files_says(folder, "md/sync_action", "recover") ||
                        health_files_says(folder, "md/sync_action", "reshape");
        /* These two have no count of missing disks. A container of Intel's arrays is inactive for good, and has no members that work. */
        bool stopped =
            health_files_says(folder, "md/array_state", "inactive") ||
            (health_files_says(folder, "md/array_state", "broken") && health_files_number(folder, "md/degraded") == 0);
        json_t *part = health_files_text(health_files_line(folder, "md/level", line)[0] != '\0' ? "array /dev/%s (%s)"
                                                                                                : "array /dev/%s%s",
                                         name, line);
        json_t *array = with_members(root, folder,
                                     json_pack("{s:o, s:o, s:b, s:b}", "name", health_files_text("%s", name), "part",
                                               part, "rebuilds", rebuilds, "stopped", stopped));
        /* After the members, or one that fails in between would look like a faulty spare of a complete array. */
        (void)json_object_set_new(array, "missing", json_integer(health_files_number(folder, "md/degraded")));
        (void)json_array_append_new(arrays, array);
    }
    globfree(&found);
    /* Of the few controllers whose drivers tell. */
    for (size_t i = 0, count = health_files_find(root, "sys/class/raid_devices/*", &found); i < count; i++) {
        const char *folder = found.gl_pathv[i], *name = health_files_name(folder);
        bool rebuilds = health_files_says(folder, "state", "resyncing");
        bool lacks =
            rebuilds || health_files_says(folder, "state", "degraded") || health_files_says(folder, "state", "offline");
        (void)json_array_append_new(arrays,
                                    json_pack("{s:o, s:o, s:i, s:b, s:b}", "name", health_files_text("%s", name),
                                              "part", health_files_text("array %s of a RAID controller", name),
                                              "missing", lacks, "rebuilds", rebuilds, "hidden", true));
    }
    globfree(&found);
}

/* ---- memory ---- */

/* `entry` ends with two zeros behind `size`. "": it has none. */
static const char *dmi_string(const char *entry, size_t size, size_t field)
{
    size_t at = (unsigned char)entry[DMI_LENGTH];
    if (at <= field || at > size || entry[field] == 0) {
        return "";
    }
    for (unsigned number = 1; number < (unsigned char)entry[field] && at < size; number++) {
        at += strlen(entry + at) + 1;
    }
    return at < size ? entry + at : "";
}

/* If the label ends with what the board calls just one of its slots. */
static void find_serial(const char *root, const char *label, char ret_serial[LINE])
{
    glob_t found;
    unsigned fitting = 0;
    for (size_t i = 0, count = health_files_find(root, "sys/firmware/dmi/entries/17-*/raw", &found); i < count; i++) {
        char entry[DMI_SIZE + 2] = "";
        CLEANUP(cleanup_fd) int fd = open(found.gl_pathv[i], O_RDONLY | O_CLOEXEC);
        ssize_t size = fd < 0 ? 0 : read(fd, entry, DMI_SIZE);
        const char *slot = dmi_string(entry, size > 0 ? (size_t)size : 0, DMI_LOCATOR);
        size_t length = strlen(slot), before = strlen(label) - length;
        if (length > 0 && length <= strlen(label) && strcmp(label + before, slot) == 0 &&
            (before == 0 || label[before - 1] == ' ')) {
            (void)snprintf(ret_serial, LINE, "%.64s", dmi_string(entry, (size_t)size, DMI_SERIAL));
            fitting++;
        }
    }
    globfree(&found);
    if (fitting != 1) {
        ret_serial[0] = '\0';
    }
}

/* {"LABEL": COUNT}. The kernel's counters end with the crash that such an error may cause; rasdaemon's records do not. NULL: not known. */
static json_t *read_records(const char *path)
{
    static const char query[] =
        "select json_group_object(label, errors) from (select label, sum(err_count) as errors from mc_event "
        "where err_type in ('Uncorrected', 'Deferred', 'Fatal') and label is not null group by label)";
    const char *const arguments[] = {"sqlite3", "-readonly", "-init", "/dev/null", path, query, NULL};
    char answer[ANSWER_SIZE];
    struct error err = {0};
    const struct process_tool tool = {.arguments = arguments, .limit_ms = RECORDS_MS};
    return process_tool_run(&tool, answer, sizeof(answer), &err) == 0 ? json_loads(answer, 0, NULL) : NULL;
}

/* Takes its label out of `others`. */
static json_t *module_of(const char *root, const char *folder, const json_t *records, json_t *others)
{
    char label[LINE], serial[LINE], controller[LINE];
    find_serial(root, health_files_line(folder, "dimm_label", label), serial);
    json_t *module = json_pack(
        "{s:o, s:o, s:I, s:I}", "name",
        health_files_text("%s/%s %s", health_files_target(folder, "..", controller), health_files_name(folder), serial),
        "part",
        health_files_text(serial[0] != '\0' ? "memory module %s (serial %s)" : "memory module %s%s", label, serial),
        "corrected", health_files_number(folder, "dimm_ce_count"), "uncorrected",
        health_files_number(folder, "dimm_ue_count"));
    if (records != NULL) {
        (void)json_object_set_new(module, "recorded",
                                  json_integer(json_integer_value(json_object_get(records, label))));
        (void)json_object_del(others, label); /* mostly there is none */
    }
    return module;
}

/* Records that name no single module: the kernel writes "any memory", "unknown memory", or "A or B". */
static json_t *module_of_others(json_t *others)
{
    const char *label;
    const json_t *errors;
    json_int_t sum = 0;
    json_object_foreach(others, label, errors)
    {
        json_int_t count = json_integer_value(errors);
        sum += count > 0 && count <= INT32_MAX ? count : 0;
    }
    /* Also without records, so that its warning stays between two readings of them. */
    return json_pack("{s:s, s:s, s:o*}", "name", "any", "part", "memory (see 'ras-mc-ctl --errors' and the BMC's log)",
                     "recorded", others != NULL ? json_integer(sum) : NULL);
}

static void add_modules(const struct health_parts *parts, json_t *modules, json_t *unseen, json_t *slow_unseen)
{
    char path[HEALTH_FILES_PATH_SIZE];
    glob_t controllers, found;
    (void)snprintf(path, sizeof(path), "%s" RECORDS, parts->root);
    size_t count = health_files_find(parts->root, "sys/devices/system/edac/mc/mc[0-9]*", &controllers);
    bool recorded = access(path, F_OK) == 0;
    json_t *records = count > 0 && recorded && parts->thorough ? read_records(path) : NULL;
    json_t *others = json_copy(records);
    if (count > 0 && recorded && parts->thorough && records == NULL) {
        (void)json_array_append_new(
            slow_unseen, json_string("memory errors just before a crash: sqlite3 cannot read their database"));
    }
    for (size_t i = 0; i < count; i++) {
        const char *folder = controllers.gl_pathv[i], *name = health_files_name(folder);
        for (size_t k = 0, all = health_files_find(folder, "[dr][ia][mn][mk][0-9]*", &found); k < all;
             k++) { /* dimm0, rank0 */
            (void)json_array_append_new(modules, module_of(parts->root, found.gl_pathv[k], records, others));
        }
        globfree(&found);
        (void)json_array_append_new(
            modules, json_pack("{s:o, s:o, s:I, s:I}", "name", health_files_text("%s", name), "part",
                               health_files_text("memory at controller %s (the BMC's log names the module)", name),
                               "corrected", health_files_number(folder, "ce_noinfo_count"), "uncorrected",
                               health_files_number(folder, "ue_noinfo_count")));
    }
    (void)json_array_append_new(modules, module_of_others(others));
    if (count == 0 || !recorded) {
        (void)json_array_append_new(
            unseen,
            json_string(
                count == 0
                    ? "memory: the kernel has no error counters. The memory has no ECC, or only the BMC logs errors"
                    : "memory errors just before a crash: they are not recorded ('apt install rasdaemon')"));
    } else if (health_files_number(parts->root, "sys/kernel/tracing/instances/rasdaemon/buffer_percent") != 0) {
        /* Since Linux 6.1 a reader is woken only when its buffer is so full. rasdaemon 0.8 sets that to 0. */
        (void)json_array_append_new(unseen, json_string("memory errors just before a crash: this rasdaemon records "
                                                        "them too late; the version in Debian 13 does not"));
    }
    globfree(&controllers);
    json_decref(others);
    json_decref(records);
}

/* ---- network cards ---- */

static void add_card(const struct health_parts *parts, const char *folder, json_t *cards)
{
    char devices[HEALTH_FILES_PATH_SIZE], bus[LINE], address[LINE], place[LINE], master[LINE], other[LINE];
    const char *name = health_files_name(folder);
    bool down = health_files_says(folder, "bonding_slave/mii_status", "down");
    /* A BMC shows itself as a slow card on USB. */
    bool aside = health_files_target(folder, "master", master)[0] == '\0' &&
                 strcmp(health_files_target(folder, "device/subsystem", bus), "usb") == 0;
    if (health_files_target(folder, "device", place)[0] == '\0' ||
        health_files_target(folder, "wireless", other)[0] != '\0' || aside) {
        return;
    }
    bool counts = !parts->witness && health_files_says(folder, "carrier", "1");
    (void)snprintf(devices, sizeof(devices), "%s" LINK_SPEED_DEVICES, parts->root);
    if (health_files_line(folder, "bonding_slave/perm_hwaddr", address)[0] ==
        '\0') { /* in a bond all have one address */
        (void)health_files_line(folder, "address", address);
    }
    (void)json_array_append_new(
        cards, json_pack("{s:o, s:o, s:I, s:b, s:b, s:I, s:I}", "name", health_files_text("%s", name), "part",
                         health_files_text("NIC %s (%s, at %s)", name, address, place), "mbits",
                         counts ? (json_int_t)link_speed_mbits(devices, name) : 0, "half",
                         counts && health_files_says(folder, "duplex", "half"), "down", down, "damaged",
                         health_files_number(folder, "statistics/rx_crc_errors") +
                             health_files_number(folder, "statistics/rx_frame_errors"),
                         "drops", health_files_number(folder, "carrier_down_count")));
}

/* ---- file systems ---- */

static json_int_t percent_of(uint64_t used, uint64_t left)
{
    return used + left == 0 ? 0 : (json_int_t)((double)used * 100 / (double)(used + left));
}

/* What ext4 has met since it was last checked. Mostly it takes no more writes then. */
static json_int_t errors_of(const char *root, dev_t device)
{
    char path[HEALTH_FILES_PATH_SIZE], name[LINE];
    (void)snprintf(path, sizeof(path), "sys/dev/block/%u:%u", major(device), minor(device));
    (void)health_files_target(root, path, name);
    (void)snprintf(path, sizeof(path), "sys/fs/ext4/%s/errors_count", name);
    return health_files_number(root, path);
}

/* Those that a host needs. No others: a server that is away would hang whoever asks. */
static void add_filesystems(const struct health_parts *parts, json_t *systems)
{
    const char *const names[] = {"/", "/boot", "/var", "/var/log", parts->state_dir};
    dev_t devices[sizeof(names) / sizeof(names[0])];
    size_t count = 0;
    char path[HEALTH_FILES_PATH_SIZE];
    struct stat state;
    (void)snprintf(path, sizeof(path), "%s%s", parts->root, parts->state_dir);
    bool has_state = stat(path, &state) == 0;
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        struct stat folder;
        struct statvfs room;
        (void)snprintf(path, sizeof(path), "%s%s", parts->root, names[i]);
        bool left_out = stat(path, &folder) != 0 || statvfs(path, &room) != 0;
        json_int_t errors = left_out ? 0 : errors_of(parts->root, folder.st_dev);
        left_out = left_out || (errors == 0 && (room.f_flag & ST_RDONLY) != 0);
        for (size_t k = 0; !left_out && k < count; k++) {
            left_out = devices[k] == folder.st_dev;
        }
        if (left_out) {
            continue;
        }
        devices[count++] = folder.st_dev;
        (void)json_array_append_new(
            systems, json_pack("{s:o, s:o, s:I, s:I, s:I, s:I, s:b}", "name", health_files_text("%s", names[i]), "part",
                               health_files_text("file system %s", names[i]), "errors", errors, "percent",
                               percent_of(room.f_blocks - room.f_bfree, room.f_bavail), "free_gib",
                               (json_int_t)((uint64_t)room.f_bavail * room.f_frsize >> 30), "inodes_percent",
                               percent_of(room.f_files - room.f_ffree, room.f_ffree), "system",
                               i == 0 || (has_state && folder.st_dev == state.st_dev)));
    }
}

/* The most worn pool stands for all. */
static void add_named_wear(const char *root, json_t *facts)
{
    const struct storage_name pattern = pool_wear_path(&(struct storage_pool){.name = POOL_WORD_REPLICATED "*"});
    size_t suffix = strlen(pattern.text) - strcspn(pattern.text, "*") - 1;
    glob_t found;
    for (size_t i = 0, count = health_files_find(root, pattern.text, &found); i < count; i++) {
        const char *name = health_files_name(found.gl_pathv[i]) + strlen(POOL_WORD_REPLICATED);
        json_int_t percent = health_files_number("", found.gl_pathv[i]);
        if (percent > json_integer_value(json_object_get(json_object_get(facts, "pool"), "percent"))) {
            json_t *part = health_files_text("the storage pool %.*s", (int)(strlen(name) - suffix), name);
            (void)json_object_set_new(facts, "pool", json_pack("{s:o, s:I}", "part", part, "percent", percent));
        }
    }
    globfree(&found);
}

static void add_storage(const char *root, json_t *facts)
{
    char line[LINE];
    struct health_kernel kernel;
    if (health_kernel_is_faulty(root, &kernel)) {
        (void)json_object_set_new(facts, "faulty_kernel",
                                  json_pack("{s:s, s:s}", "part", kernel.name, "advice", kernel.advice));
    }
    if (health_files_line(root, pool_wear_path(pool_default()).text, line)[0] != '\0') {
        (void)json_object_set_new(facts, "pool",
                                  json_pack("{s:s, s:I}", "part", "the storage pool", "percent",
                                            health_files_number(root, pool_wear_path(pool_default()).text)));
    }
    add_named_wear(root, facts);
}

bool health_parts_clock_is_set(void)
{
    struct timex clock = {0};
    return adjtimex(&clock) != TIME_ERROR && (clock.status & STA_UNSYNC) == 0;
}

json_t *health_parts_look(const struct health_parts *parts)
{
    glob_t found;
    json_t *facts = json_pack("{s:b}", "clock_unset", !health_parts_clock_is_set());
    json_t *unseen = list_in(facts, "unseen"), *cards = list_in(facts, "cards");
    add_arrays(parts->root, list_in(facts, "arrays"));
    add_modules(parts, list_in(facts, "modules"), unseen, parts->thorough ? list_in(facts, "disks_unseen") : NULL);
    for (size_t i = 0, count = health_files_find(parts->root, "sys/class/net/*", &found); i < count; i++) {
        add_card(parts, found.gl_pathv[i], cards);
    }
    globfree(&found);
    add_filesystems(parts, list_in(facts, "filesystems"));
    if (parts->storage) {
        add_storage(parts->root, facts);
    }
    health_sensors_read(parts->root, facts);
    return facts;
}
