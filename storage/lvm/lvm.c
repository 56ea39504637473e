/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/lvm/lvm.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "storage/tool_run.h"

struct storage_name lvm_path(const struct storage_pool *pool, const char *volume)
{
    return name_format("%s/%s", pool->name, volume);
}

static struct storage_name double_hyphens(const char *text)
{
    struct storage_name name = {""};
    for (size_t used = 0; *text != '\0' && used + 2 < sizeof(name.text); text++) {
        name.text[used++] = *text;
        if (*text == '-') {
            name.text[used++] = '-';
        }
    }
    return name;
}

struct storage_name lvm_device(const struct storage_pool *pool, const char *volume)
{
    return name_format("%s-%s", double_hyphens(pool->name).text, double_hyphens(volume).text);
}

struct storage_name lvm_target_device(const struct storage_pool *pool)
{
    return name_format("%s-tpool", lvm_device(pool, LVM_POOL).text);
}

int lvm_message(const struct storage_pool *pool, const char *text)
{
    return device_map_message(lvm_target_device(pool).text, text);
}

int lvm_open(const char *device, int flags)
{
    struct device_map_info info;
    int rv = device_map_info(device, &info);
    if (rv != 0) {
        return rv;
    }
    int fd = open(name_format("/dev/dm-%u", info.minor).text, flags | O_CLOEXEC, 0);
    return fd >= 0 ? fd : -errno;
}

int lvm_run_with(const char *config, const char *const arguments[], uint32_t limit_ms, char *text, size_t size,
                 struct error *err)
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

static const char usual_config[] = LVM_CONFIG(POOL_SCAN_FILTER);

/*
 * Devices that were given up and answer again have a group of the same name, and LVM then takes neither. What is on them stays, under
 * another name.
 */
int lvm_rename_others(const struct storage_pool *pool, const char own_uuid[LVM_UUID_SIZE], struct error *err)
{
    char text[4096], uuid[LVM_UUID_SIZE], name[64], fresh[64], *next;
    int error = lvm_run_with(usual_config, (const char *const[]){"vgs", "--noheadings", "-o", "vg_uuid,vg_name", NULL},
                             LVM_MS, text, sizeof(text), err);
    for (char *line = strtok_r(text, "\n", &next); error == 0 && line != NULL; line = strtok_r(NULL, "\n", &next)) {
        if (sscanf(line, " %38s %63s", uuid, name) == 2 && strcmp(name, pool->name) == 0 &&
            strcmp(uuid, own_uuid) != 0) {
            (void)snprintf(fresh, sizeof(fresh), "%s-before-%.6s", pool->name, uuid);
            error = lvm_run_with(usual_config, (const char *const[]){"vgrename", "-q", uuid, fresh, NULL}, LVM_MS, NULL,
                                 0, err);
        }
    }
    return error;
}

/* LVM's way to write it: "LVM-", and the group's and the volume's without hyphens. */
bool lvm_group_uuid(const struct storage_pool *pool, char ret_uuid[LVM_UUID_SIZE])
{
    static const unsigned parts[] = {6, 4, 4, 4, 4, 4, 6};
    char text[160];
    size_t from = 4, to = 0;
    if (device_map_uuid(lvm_device(pool, LVM_POOL).text, text, sizeof(text)) != 0 || strlen(text) < 4 + 32) {
        return false;
    }
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
        to +=
            (size_t)snprintf(ret_uuid + to, LVM_UUID_SIZE - to, "%s%.*s", i > 0 ? "-" : "", (int)parts[i], text + from);
        from += parts[i];
    }
    return true;
}

/* LVM changes nothing while a device is missing: one that nothing was on is left out then, and any other stops that. */
int lvm_run(const struct storage_pool *pool, const char *const arguments[], uint32_t limit_ms, char *text, size_t size,
            struct error *err)
{
    const char *const leave_out[] = {"vgreduce", "-q", "--removemissing", pool->name, NULL};
    char own_uuid[LVM_UUID_SIZE];
    struct error unused;
    int error = lvm_run_with(usual_config, arguments, limit_ms, text, size, err);
    if (error != 0 && strstr(err->text, "uplicate VG names") != NULL && lvm_group_uuid(pool, own_uuid) &&
        lvm_rename_others(pool, own_uuid, &unused) == 0) {
        error = lvm_run_with(usual_config, arguments, limit_ms, text, size, err);
    }
    return error != 0 && strstr(err->text, "PVs are missing") != NULL &&
                   lvm_run_with(usual_config, leave_out, LVM_MS, NULL, 0, &unused) == 0
               ? lvm_run_with(usual_config, arguments, limit_ms, text, size, err)
               : error;
}

int lvm_activate_unchecked(const struct storage_pool *pool, uint32_t limit_ms, struct error *err)
{
    char config[sizeof(usual_config) + 64];
    (void)snprintf(config, sizeof(config), "%s global/thin_check_executable=\"\"", usual_config);
    return lvm_run_with(config,
                        (const char *const[]){"vgchange", "-q", LVM_NO_POLL, "--activate", "y", pool->name, NULL},
                        limit_ms, NULL, 0, err);
}

bool lvm_is_active(const struct storage_pool *pool)
{
    struct device_map_info info;
    return device_map_info(lvm_device(pool, LVM_POOL).text, &info) == 0;
}
