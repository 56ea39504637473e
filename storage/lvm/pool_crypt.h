/* SPDX-License-Identifier: Apache-2.0 */
/*
 * LUKS2 between a pool's devices and LVM. Once a host has a key, all new devices are encrypted. From the unlock until the next
 * boot, the key exists only in the kernel's keyring. `folder` is the pool's state directory, and keys come from key_text_read().
 * Blocking.
 */
#ifndef DROVER_STORAGE_LVM_POOL_CRYPT_H
#define DROVER_STORAGE_LVM_POOL_CRYPT_H

#include <stdbool.h>
#include <stddef.h>

#define POOL_CRYPT_HEAD_BYTES (1u << 20) /* of each device */
#define POOL_CRYPT_PATH_SIZE  256u

struct error;

bool pool_crypt_has_key(const char *folder);
/* Whether the host has a key that has not been entered since the boot. */
bool pool_crypt_lacks_key(const char *folder);
/* Sets the host's key. If it has one already, acts as pool_crypt_unlock(). */
int pool_crypt_begin(const char *folder, const char *key, struct error *err);
/* Verifies and stores the key, without opening a device. DROVER_EBADINPUT: wrong key. */
int pool_crypt_unlock(const char *folder, const char *key, struct error *err);
/* Opens the host's encrypted devices, if any. DROVER_EWRONGSTATE: the storage is locked. */
int pool_crypt_open(const char *folder, struct error *err);
/* Refuses a closed device that Drover has encrypted, because LVM would consider it empty. */
int pool_crypt_check_unused(const char *device, struct error *err);
/* Encrypts an empty device and opens it, if the host has a key and that was not done before. */
int pool_crypt_seal(const char *folder, const char *device, struct error *err);
/* Closes and wipes an encrypted device that LVM has released. */
int pool_crypt_release(const char *folder, const char *device, struct error *err);

/* The decrypted mapping of `device`, in `ret_path`; or `device` itself if it has none. */
const char *pool_crypt_above(const char *device, char ret_path[POOL_CRYPT_PATH_SIZE]);
/* The reverse: the device below such a mapping. */
const char *pool_crypt_below(const char *device, char ret_path[POOL_CRYPT_PATH_SIZE]);

#endif
