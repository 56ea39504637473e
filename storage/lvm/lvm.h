/* SPDX-License-Identifier: Apache-2.0 */
/* LVM's names and commands for a pool, which is a volume group of the pool's name with one thin pool in it. */
#ifndef DROVER_STORAGE_LVM_LVM_H
#define DROVER_STORAGE_LVM_LVM_H

#include "storage/pool.h"

#define LVM_MS        120000u
#define LVM_UUID_SIZE 39

/* The logical volumes of the thin pool itself. */
#define LVM_POOL     "pool"
#define LVM_METADATA LVM_POOL "_tmeta"
#define LVM_DATA     LVM_POOL "_tdata"

/*
 * - The filter keeps LVM from scanning guests' disks, which may be suspended, or hold volume groups of their own.
 * - lvmpolld would continue a pvmove without this configuration, and refuse a group with a system ID.
 * - An archive of each change would fill the root file system with hourly snapshots.
 * - The kernel needs only the first metadata block zeroed. Zeroing all takes minutes on hard disks.
 */
#define LVM_CONFIG(filter)                                                                                             \
    "devices{global_filter=[" filter "] use_devicesfile=0} "                                                           \
    "activation{monitoring=0 error_when_full=0} allocation{zero_metadata=0} backup{archive=0} "                        \
    "global{system_id_source=\"machineid\" use_lvmpolld=0 " LVM_REPAIR_LEAKS "}"
/* Power failures and I/O errors can leak chunks. Debian's LVM omits this option, without which thin_check rejects the pool. */
#define LVM_REPAIR_LEAKS "thin_check_options=[\"-q\",\"--clear-needs-check-flag\"]"

/* An activation would otherwise complete a pvmove in the background, despite errors (pool_evacuate.c). */
#define LVM_NO_POLL "--poll=n"

/* The name of a volume in LVM's commands. */
struct storage_name lvm_path(const struct storage_pool *pool, const char *volume);
/* The name of a volume's device-mapper device. */
struct storage_name lvm_device(const struct storage_pool *pool, const char *volume);
/* The device with the thin-pool target, once the pool has a volume. Before, that is the device of LVM_POOL. */
struct storage_name lvm_target_device(const struct storage_pool *pool);

/* The following functions block. */

bool lvm_is_active(const struct storage_pool *pool);
/* False: the pool is not active. */
bool lvm_group_uuid(const struct storage_pool *pool, char ret_uuid[LVM_UUID_SIZE]);
/* Sends a message to the thin-pool target. */
int lvm_message(const struct storage_pool *pool, const char *text);
/* Opens a device-mapper device by its name. Returns a descriptor. */
int lvm_open(const char *device, int flags);
/* Runs a command, as tool_run() does. It retries after resolving a duplicate group name or an unused missing device. */
int lvm_run(const struct storage_pool *pool, const char *const arguments[], uint32_t limit_ms, char *text, size_t size,
            struct error *err);
#define LVM(pool, err, ...) lvm_run(pool, (const char *const[]){__VA_ARGS__, NULL}, LVM_MS, NULL, 0, err)
/* Runs a command once, with this LVM_CONFIG. */
int lvm_run_with(const char *config, const char *const arguments[], uint32_t limit_ms, char *text, size_t size,
                 struct error *err);
/* Activates the volume group without thin_check. */
int lvm_activate_unchecked(const struct storage_pool *pool, uint32_t limit_ms, struct error *err);
/* Renames all other volume groups that have the pool's name. */
int lvm_rename_others(const struct storage_pool *pool, const char own_uuid[LVM_UUID_SIZE], struct error *err);

#endif
