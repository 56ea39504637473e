/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Who may write to which layer of a replicated disk:
 * - VM disks on any bus, UEFI variables and containers: the top device.
 * - TPM state, image copies, restores and droverd: also DRBD's device.
 * - qemu-storage-daemon: none. qemu-img writes through an NBD server (image_sink.h).
 *
 * All other layers are refused, as are devices stacked on them. The importer follows the same rules in Python, on the
 * top device. Replica moves and DR sites write to volumes that DRBD does not use yet.
 */
#include "base/replica/replicated_device.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"

#define DRBD_MAJOR  147u
#define DEPTH_MAX   16u /* of stacked devices */
#define UUID_PREFIX "DROVER-"
/* POOL_WORD_REPLICATED, as LVM writes it in the names of devices. */
#define NAMED_POOL_PREFIX "drover--named--"

enum layer { LAYER_UNRELATED, LAYER_TOP, LAYER_DRBD, LAYER_OTHER, LAYER_UNLISTED };

static enum layer layer_find(const char *sys, dev_t device, unsigned depth);

/* Returns the first line, which is empty if the attribute is missing. */
static const char *attribute_read(int directory, const char *name, char ret_text[PATH_MAX])
{
    (void)file_read_text_in(directory, name, ret_text, PATH_MAX); /* else it is empty */
    ret_text[strcspn(ret_text, "\n")] = '\0';
    return ret_text;
}

static bool has_prefix(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* `link` leads from `directory` to the directory of another device. */
static bool link_is_related(const char *sys, int directory, const char *link, unsigned depth)
{
    char name[NAME_MAX + sizeof("/dev")], text[PATH_MAX], *colon = NULL;

    (void)snprintf(name, sizeof(name), "%s/dev", link);
    unsigned long major_number = strtoul(attribute_read(directory, name, text), &colon, 10);

    return *colon == ':' && layer_find(sys, makedev((unsigned)major_number, (unsigned)strtoul(colon + 1, NULL, 10)),
                                       depth + 1) != LAYER_UNRELATED;
}

/* Follows partitions, loop devices, and the members of mapped devices and arrays. */
static bool is_stacked(const char *sys, const char *path, int directory, unsigned depth)
{
    char text[PATH_MAX];
    struct stat backing;
    bool found = false;

    if (attribute_read(directory, "partition", text)[0] != '\0') {
        return link_is_related(sys, directory, "..", depth);
    }
    if (attribute_read(directory, "loop/backing_file", text)[0] != '\0') {
        return stat(text, &backing) == 0 && S_ISBLK(backing.st_mode) &&
               layer_find(sys, backing.st_rdev, depth + 1) != LAYER_UNRELATED;
    }
    (void)snprintf(text, sizeof(text), "%s/slaves", path);
    DIR *members = opendir(text);
    if (members == NULL) {
        return false;
    }
    for (const struct dirent *entry; !found && (entry = readdir(members)) != NULL;) {
        found = entry->d_name[0] != '.' && link_is_related(sys, dirfd(members), entry->d_name, depth);
    }
    (void)closedir(members); /* it was only read */
    return found;
}

static enum layer layer_find(const char *sys, dev_t device, unsigned depth)
{
    char path[NAME_MAX], text[PATH_MAX];

    if (major(device) == DRBD_MAJOR && minor(device) - REPLICATED_MINOR_FIRST < LIMIT_DISKS) {
        return LAYER_DRBD;
    }
    (void)snprintf(path, sizeof(path), "%s/dev/block/%u:%u", sys, major(device), minor(device));
    CLEANUP(cleanup_fd) int directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (directory < 0 || depth == DEPTH_MAX) {
        return LAYER_UNLISTED;
    }
    if (has_prefix(attribute_read(directory, "dm/uuid", text), UUID_PREFIX)) {
        const char *rest = text + strlen(UUID_PREFIX);

        /* A disk's UID, or the clone that a DR site boots as a test. */
        return rest[strspn(rest, "0123456789abcdef")] == '\0' || has_prefix(rest, "TEST-") ? LAYER_TOP : LAYER_OTHER;
    }
    const char *name = attribute_read(directory, "dm/name", text);
    bool is_volume = has_prefix(name, REPLICATED_POOL_NAME "-drover--") ||
                     has_prefix(name, REPLICATED_POOL_NAME "-snap--") || has_prefix(name, NAMED_POOL_PREFIX);

    return is_volume || is_stacked(sys, path, directory, depth) ? LAYER_OTHER : LAYER_UNRELATED;
}

int replicated_device_admit(const char *sys, dev_t device, enum replicated_access access, const char *name,
                            struct error *err)
{
    enum layer layer = layer_find(sys, device, 0);

    if ((layer == LAYER_TOP && access != REPLICATED_ACCESS_EXTERNAL) ||
        (layer == LAYER_DRBD && (access == REPLICATED_ACCESS_SERVICE || access == REPLICATED_ACCESS_READ))) {
        return 1;
    }
    if (layer == LAYER_UNRELATED || access == REPLICATED_ACCESS_READ) {
        return 0;
    }
    return error_set(
        err, -EPERM, "cannot write to %s: %s", name,
        layer == LAYER_UNLISTED ? "the device is not listed in /sys/dev/block; mount sysfs"
        : layer == LAYER_TOP
            ? "a replicated disk is always raw; use format=raw, or convert the image with 'drover disk import'"
            : "the device is a layer of a replicated disk; specify the disk by name ('drover disk list')");
}

int replicated_device_admit_path(const char *path, enum replicated_access access, struct error *err)
{
    struct stat status;

    return stat(path, &status) == 0 && S_ISBLK(status.st_mode)
               ? replicated_device_admit("/sys", status.st_rdev, access, path, err)
               : 0;
}
