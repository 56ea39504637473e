/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/storage/lvm_model.h"

#include "tests/unit/support/unit.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/device_map.h"
#include "base/replica/device_sever.h"

#define POOL_SECTORS         2097152u
#define LVM_MODEL_UUID_PLAIN "Gqv5EFmEceT397eDJ29JN2g4x9N3u2oX"

static char folder[LVM_MODEL_PATH_SIZE / 2];

/* Its folder is that of the script. Each tool is a link to it. */
static const char script[] =
    "#!/bin/sh\n"
    "home=$(dirname \"$0\")/..\n"
    "tool=$(basename \"$0\")\n"
    "cd \"$home\" || exit 9\n"
    "echo \"$tool $*\" >> log\n"
    "refuse() { echo \"  $*\" >&2; exit 5; }\n"
    "open_pool() {\n"
    "    [ ! -e devices/drover-pool_tmeta ] || refuse 'Activation of logical volume drover/pool is prohibited while "
    "logical volume "
    "drover/pool_tmeta is active.'\n"
    "    echo 1 > devices/drover-pool_tmeta; echo 1 > devices/drover-pool_tdata\n"
    "    [ ! -e thin_check ] || sh thin_check || exit 5\n"
    "    echo 0 > devices/drover-pool; echo 1 > devices/drover-pool-tpool\n"
    "}\n"
    "case \"$tool $*\" in\n"
    "*snap-gone*) refuse 'Failed to find logical volume' ;;\n"
    "lvs*seg_start*) [ ! -e segments ] || cat segments ;;\n"
    "wipefs*) [ ! -e signs ] || cat signs ;;\n"
    "lvs*lv_name!=pool*) [ ! -e volumes ] || cat volumes ;;\n"
    "lvs*thin_id*snap-b*) echo \"  9\" ;;\n"
    "lvs*thin_id*) echo \"  7\" ;;\n"
    "losetup*) echo \"$PWD/loop\" ;;\n"
    "pvs*) [ ! -e group ] || echo \"  drover|drover-pool|$(cat group)\"; [ ! -e late ] || mv late group ;;\n"
    "vgs*vg_uuid*) [ ! -e group ] || echo \"  $(cat uuid) drover\"; [ ! -e twin ] || echo \"  $(cat twin) drover\" ;;\n"
    "vgrename*) mv twin renamed ;;\n"
    "*vgchange*|*vgs*|*lvcreate*|*lvextend*)\n"
    "    [ ! -e twin ] || { echo '  WARNING: VG name drover is used by VGs a and b.' >&2\n"
    "        refuse 'Fix duplicate VG names with vgrename uuid, a device filter, or system IDs.'; }\n"
    "esac\n"
    "case \"$tool $*\" in\n"
    "vgs*vg_missing_pv_count*) echo \"  0\" ;;\n"
    "vgs*vg_free*) echo \"  $(cat free)\" ;;\n"
    "vgcreate*) [ ! -e group ] || refuse 'A volume group called drover already exists.'\n"
    "    for device in \"$@\"; do case $device in /*) echo \"$device\" > group ;; esac; done ;;\n"
    "vgremove*--yes*) rm -f group pool ;;\n"
    "vgremove*) [ ! -e pool ] || refuse 'Do you really want to remove volume group \"drover\" containing 1 logical "
    "volumes? [y/n]'\n"
    "    rm -f group ;;\n"
    "lvcreate*thin-pool*) chunk=$(echo \"$*\" | sed 's/.*--chunksize \\([0-9]*\\)k.*/\\1/')\n"
    "    [ $(($(cat free) / chunk)) -le 271656681308 ] || refuse \"Selected chunk size $chunk.00 KiB cannot address "
    "more then "
    "<15.88 TiB of thin pool data space.\"\n"
    "    echo $chunk > pool; open_pool ;;\n"
    "lvremove*lv_name=pool*) rm -f pool devices/drover-pool* ;;\n"
    "vgchange*--activate*) [ ! -e pool ] || [ -e devices/drover-pool-tpool ] || open_pool ;;\n"
    "esac\n";

unsigned lvm_model_absent;

const char *lvm_model_path(const char *name, char ret_path[LVM_MODEL_PATH_SIZE])
{
    (void)snprintf(ret_path, LVM_MODEL_PATH_SIZE, "%s/%s", folder, name);
    return ret_path;
}

void lvm_model_write(const char *name, const char *text)
{
    char path[LVM_MODEL_PATH_SIZE];
    FILE *file = fopen(lvm_model_path(name, path), "w");
    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

void lvm_model_remove(const char *name)
{
    char path[LVM_MODEL_PATH_SIZE];
    assert_int_equal(unlink(lvm_model_path(name, path)), 0);
}

bool lvm_model_has(const char *name)
{
    char path[LVM_MODEL_PATH_SIZE];
    return access(lvm_model_path(name, path), F_OK) == 0;
}

bool lvm_model_ran(const char *words)
{
    char path[LVM_MODEL_PATH_SIZE], line[4096];
    bool found = false;
    FILE *file = fopen(lvm_model_path("log", path), "r");
    while (file != NULL && !found && fgets(line, sizeof(line), file) != NULL) {
        for (char *name = strstr(line, folder); name != NULL; name = strstr(name, folder)) {
            memset(name, '*', strlen(folder)); /* it is random, and may spell the words */
        }
        found = strstr(line, words) != NULL;
    }
    if (file != NULL) {
        (void)fclose(file); /* only read */
    }
    return found;
}

void lvm_model_create(void)
{
    static const char *const tools[] = {"losetup",  "pvs",      "vgs",      "lvs",      "vgcreate", "vgremove",
                                        "vgextend", "vgreduce", "vgrename", "vgchange", "lvcreate", "lvchange",
                                        "lvremove", "lvextend", "pvremove", "pvmove",   "modprobe", "wipefs"};
    char path[LVM_MODEL_PATH_SIZE], tool[32], search[2 * LVM_MODEL_PATH_SIZE];
    (void)snprintf(folder, sizeof(folder), "/tmp/lvm_model.XXXXXX");
    assert_non_null(mkdtemp(folder));
    assert_int_equal(mkdir(lvm_model_path("tools", path), 0700), 0);
    assert_int_equal(mkdir(lvm_model_path("devices", path), 0700), 0);
    assert_int_equal(mkdir(lvm_model_path("disks", path), 0700), 0);
    lvm_model_write("tools/lvm", script);
    assert_int_equal(chmod(lvm_model_path("tools/lvm", path), 0700), 0);
    for (size_t i = 0; i < sizeof(tools) / sizeof(tools[0]); i++) {
        (void)snprintf(tool, sizeof(tool), "tools/%s", tools[i]);
        assert_int_equal(symlink("lvm", lvm_model_path(tool, path)), 0);
    }
    lvm_model_write("loop", "");
    lvm_model_write("uuid", LVM_MODEL_UUID);
    lvm_model_write("disks/pool", "");
    lvm_model_write("free", "1073741824");
    (void)snprintf(search, sizeof(search), "%s:/usr/bin:/bin", lvm_model_path("tools", path));
    assert_int_equal(setenv("PATH", search, 1), 0);
}

void lvm_model_free(void)
{
    char command[LVM_MODEL_PATH_SIZE];
    (void)snprintf(command, sizeof(command), "rm -r '%s'", folder);
    assert_int_equal(system(command), 0);
}

/* ---- in place of the kernel's ---- */

static const char *device_path(const char *name, char ret_path[LVM_MODEL_PATH_SIZE])
{
    (void)snprintf(ret_path, LVM_MODEL_PATH_SIZE, "%s/devices/%s", folder, name);
    return ret_path;
}

int device_map_info(const char *name, struct device_map_info *ret_info)
{
    char path[LVM_MODEL_PATH_SIZE];
    FILE *file = fopen(device_path(name, path), "r");
    if (file == NULL) {
        return -ENXIO;
    }
    *ret_info = (struct device_map_info){.active = true};
    int count = fscanf(file, "%u", &ret_info->open_count);
    (void)fclose(file); /* only read */
    return count == 1 ? 0 : -EIO;
}

int device_map_remove(const char *name)
{
    char path[LVM_MODEL_PATH_SIZE];
    struct device_map_info info;
    if (device_map_info(name, &info) != 0) {
        return 0;
    }
    return info.open_count > 0 ? -EBUSY : unlink(device_path(name, path)) == 0 ? 0 : -errno;
}

/* Nobody finds a severed device, so the model forgets it at once. */
int device_sever_begin(const char *name)
{
    char path[LVM_MODEL_PATH_SIZE];
    return unlink(device_path(name, path)) == 0 ? 0 : -errno;
}

int device_sever_finish(const char *name)
{
    (void)name;
    return 0;
}

int device_map_status(const char *name, char *text, size_t size)
{
    struct device_map_info info;
    int error = lvm_model_absent > 0 ? -ENXIO : device_map_info(name, &info);
    lvm_model_absent -= lvm_model_absent > 0 ? 1 : 0;
    if (error == 0) {
        (void)snprintf(text, size, "1 10/1000 %d/1000 - rw discard_passdown queue_if_no_space - 1024",
                       lvm_model_has("nearly-full") ? 900 : 5);
    }
    return error;
}

uint64_t device_map_bytes(unsigned major, unsigned minor)
{
    (void)major;
    (void)minor;
    return (uint64_t)POOL_SECTORS * 512u;
}

int device_map_create(const char *name, const char *uuid, const struct device_map_table *table,
                      struct device_map_info *ret_info)
{
    (void)uuid;
    (void)table;
    return device_map_info(name, ret_info);
}

int device_map_change(const char *name, const struct device_map_table *table, bool drain)
{
    struct device_map_info info;
    (void)table;
    (void)drain;
    return device_map_info(name, &info);
}

int device_map_swap(const char *name, const struct device_map_table *table)
{
    return device_map_change(name, table, true);
}

int device_map_suspend(const char *name)
{
    struct device_map_info info;
    return device_map_info(name, &info);
}

int device_map_hold(const char *name)
{
    return device_map_suspend(name);
}

int device_map_resume(const char *name)
{
    struct device_map_info info;
    return device_map_info(name, &info);
}

int device_map_drop_loaded(const char *name)
{
    struct device_map_info info;
    return device_map_info(name, &info);
}

int device_map_uuid(const char *name, char *text, size_t size)
{
    struct device_map_info info;
    (void)snprintf(text, size, "LVM-%s", LVM_MODEL_UUID_PLAIN "0123456789abcdef0123456789abcdef");
    return device_map_info(name, &info);
}

int device_map_parameters(const char *name, char *text, size_t size)
{
    char path[LVM_MODEL_PATH_SIZE];
    struct device_map_info info;
    unsigned chunk_kib = 0;
    FILE *file = device_map_info(name, &info) == 0 ? fopen(lvm_model_path("pool", path), "r") : NULL;
    if (file == NULL) {
        return -ENXIO;
    }
    int count = fscanf(file, "%u", &chunk_kib);
    (void)fclose(file); /* only read */
    (void)snprintf(text, size, "253:0 253:1 %u 0 0", chunk_kib * 2);
    return count == 1 ? 0 : -EIO;
}

int device_map_each(const char *beginning, void (*each)(void *owner, const char *name), void *owner)
{
    char path[LVM_MODEL_PATH_SIZE];
    DIR *names = opendir(lvm_model_path("devices", path));
    const struct dirent *entry;
    while (names != NULL && (entry = readdir(names)) != NULL) {
        if (strncmp(entry->d_name, beginning, strlen(beginning)) == 0) {
            each(owner, entry->d_name);
        }
    }
    return names != NULL ? closedir(names) : -errno;
}

int device_map_message(const char *name, const char *text)
{
    char path[LVM_MODEL_PATH_SIZE];
    struct device_map_info info;
    FILE *file = fopen(lvm_model_path("log", path), "a");
    assert_non_null(file);
    assert_true(fprintf(file, "message to %s: %s\n", name, text) > 0);
    assert_int_equal(fclose(file), 0);
    return device_map_info(name, &info);
}
