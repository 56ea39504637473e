/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/ceph/ceph_device.h"

#include <errno.h>
#include <glob.h>
#include <linux/keyctl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/err.h"
#include "base/file.h"
#include "base/process_tool.h"
#include "storage/ceph/ceph_client.h"

#define BUS         "/sys/bus/rbd"
#define MODPROBE_MS 60000u
#define UNMAP_TRIES 10u /* udev opens a new device briefly */
#define UNMAP_US    50000u

static bool read_attribute(unsigned id, const char *name, char *ret_text, size_t size)
{
    return file_read_line(name_format(BUS "/devices/%u/%s", id, name).text, ret_text, size);
}

static unsigned read_number(unsigned id, const char *name)
{
    char text[16];
    return read_attribute(id, name, text, sizeof(text)) ? (unsigned)strtoul(text, NULL, 10) : 0;
}

/* The name of its key tells to which pool a device belongs. */
static bool describe(const char *word, struct ceph_device *device)
{
    char options[sizeof(struct ceph_access)];
    struct storage_name *volume = &device->volume;
    if (!read_attribute(device->id, "config_info", options, sizeof(options)) ||
        strstr(options, name_format(",key=%s,", word).text) == NULL ||
        !read_attribute(device->id, "current_snap", volume->text, sizeof(volume->text))) {
        return false;
    }
    device->is_snapshot = strcmp(volume->text, "-") != 0;
    device->major = read_number(device->id, "major");
    device->minor = read_number(device->id, "minor");
    return (device->is_snapshot || read_attribute(device->id, "name", volume->text, sizeof(volume->text))) &&
           read_attribute(device->id, "client_addr", device->client, sizeof(device->client));
}

int ceph_device_each(const char *word, int (*visit)(void *owner, const struct ceph_device *device), void *owner)
{
    CLEANUP(globfree) glob_t found = {0};
    int rv = glob(BUS "/devices/*", 0, NULL, &found) == GLOB_NOSPACE ? -ENOMEM : 0;
    for (size_t i = 0; rv == 0 && i < found.gl_pathc; i++) {
        struct ceph_device device = {.id = (unsigned)strtoul(strrchr(found.gl_pathv[i], '/') + 1, NULL, 10)};
        rv = describe(word, &device) ? visit(owner, &device) : 0;
    }
    return rv;
}

static int match(void *owner, const struct ceph_device *device)
{
    struct ceph_device *wanted = owner;
    if (strcmp(wanted->volume.text, device->volume.text) != 0) {
        return 0;
    }
    *wanted = *device;
    return 1;
}

int ceph_device_find(const char *word, const char *volume, struct ceph_device *ret_device)
{
    *ret_device = (struct ceph_device){.volume = name_format("%s", volume)};
    int rv = ceph_device_each(word, match, ret_device);
    return rv > 0 ? 0 : rv < 0 ? rv : -ENXIO;
}

struct storage_name ceph_device_path(const struct ceph_device *device)
{
    return name_format("/dev/rbd%u", device->id);
}

/* Which of the two files works depends on a parameter of the module. */
static int command(const char *verb, const char *text)
{
    const char *suffix = access(BUS "/add_single_major", F_OK) == 0 ? "_single_major" : "";
    return file_write_text(name_format(BUS "/%s%s", verb, suffix).text, text);
}

int ceph_device_load_module(struct error *err)
{
    const struct process_tool tool = {.arguments = (const char *const[]){"modprobe", "-a", "rbd", "dm-mod", NULL},
                                      .limit_ms = MODPROBE_MS};
    bool is_loaded = access(BUS "/add", F_OK) == 0 && access("/sys/module/dm_mod", F_OK) == 0;
    return is_loaded || process_tool_run(&tool, NULL, 0, err) == 0
               ? 0
               : error_set(err, -ENODEV,
                           "cannot load the kernel modules rbd and dm-mod: install Debian's standard kernel");
}

/* As an option, the key would stay visible in sysfs. */
static int offer_key(const char *word, const struct ceph_access *access)
{
    uint8_t key[CEPH_KEY_SIZE];
    size_t size = ceph_access_decode_key(access, key);
    return syscall(SYS_add_key, "ceph", word, key, size, KEY_SPEC_THREAD_KEYRING) < 0 ? -errno : 0;
}

int ceph_device_map(const char *word, const char *image, const char *snapshot, struct ceph_device *ret_device,
                    struct error *err)
{
    const char *volume = snapshot != NULL ? snapshot : image;
    struct ceph_access access;
    char request[sizeof(access)];
    int rv = ceph_access_load(word, &access, err);
    rv = rv != 0 ? rv : ceph_device_load_module(err);
    if (rv != 0) {
        return rv;
    }
    /* rxbounce: Windows reads into pages that change meanwhile, which would fail the checksum. */
    (void)snprintf(request, sizeof(request), "%s name=%s,key=%s,ms_mode=%s,noshare,rxbounce,mount_timeout=20 %s %s %s",
                   access.addresses, access.user, word, access.mode, access.pool, image,
                   snapshot != NULL ? snapshot : "-");
    rv = offer_key(word, &access);
    rv = rv != 0 ? rv : command("add", request);
    rv = rv != 0 ? rv : ceph_device_find(word, volume, ret_device);
    return ceph_client_explain(rv, "map", volume, err);
}

int ceph_device_refresh(const struct ceph_device *device)
{
    return file_write_text(name_format(BUS "/devices/%u/refresh", device->id).text, "1");
}

int ceph_device_unmap_unused(const struct ceph_device *device)
{
    return command("remove", name_format("%u", device->id).text);
}

/* A killed job can complete its mapping late, so there may be several. */
int ceph_device_unmap(const char *word, const char *volume)
{
    for (unsigned i = 0; i < UNMAP_TRIES; i++) {
        struct ceph_device device;
        int rv = ceph_device_find(word, volume, &device);
        if (rv != 0) {
            return rv == -ENXIO ? 0 : rv;
        }
        if (ceph_device_unmap_unused(&device) != 0) {
            (void)usleep(UNMAP_US);
        }
    }
    return -EBUSY;
}
