/* SPDX-License-Identifier: Apache-2.0 */
/*
 * LUKS2 between the devices of a pool and LVM. A host that has a key gives LVM no plain device any more. From its unlocking until its next
 * boot the key is in the kernel's keyring, and nowhere else. `folder` is that of the host's disks; keys are as key_text_read() gives them.
 * Only in a process that may wait (disk_work.h).
 */
#ifndef DROVER_STORAGE_LVM_POOL_CRYPT_H
#define DROVER_STORAGE_LVM_POOL_CRYPT_H

#include <stdbool.h>
#include <stddef.h>

#define POOL_CRYPT_HEAD_BYTES (1u << 20) /* of each device */
#define POOL_CRYPT_PATH_SIZE  256u

struct error;

bool pool_crypt_has_key(const char *folder);
/* It has one, and nobody has given it since the boot. */
bool pool_crypt_lacks_key(const char *folder);
/* The host has this key from now on. If it has one already: as pool_crypt_unlock(). */
int pool_crypt_begin(const char *folder, const char *key, struct error *err);
/* DROVER_EBADINPUT: it is another one. No device is opened yet. */
int pool_crypt_unlock(const char *folder, const char *key, struct error *err);
/* Opens all of this host's encrypted devices that are there. Nothing to do without a key; DROVER_EWRONGSTATE while it lacks it. */
int pool_crypt_open(const char *folder, struct error *err);
/* Refuses a device with encrypted disks of Drover's that is not open: it would look empty to LVM. */
int pool_crypt_check_unused(const char *device, struct error *err);
/* Encrypts an empty device and opens it, if the host has a key and that was not done before. */
int pool_crypt_seal(const char *folder, const char *device, struct error *err);
/* Closes a device that LVM has given back, and leaves it empty. A plain one stays as it is. */
int pool_crypt_release(const char *folder, const char *device, struct error *err);

/* What LVM has in place of `device`: in `ret_path`, or `device` itself if that is not encrypted and open. */
const char *pool_crypt_above(const char *device, char ret_path[POOL_CRYPT_PATH_SIZE]);
/* The other way: the device that people know. */
const char *pool_crypt_below(const char *device, char ret_path[POOL_CRYPT_PATH_SIZE]);

#endif
