/* SPDX-License-Identifier: Apache-2.0 */
/*
 * LVM's tools and the kernel's device mapper, as far as a pool of disks needs them, for machines without either: shell scripts in a
 * folder of the test's own, which PATH names, and devices that are files there. What they refuse and say is LVM's own.
 */
#ifndef DROVER_TESTS_UNIT_STORAGE_LVM_MODEL_H
#define DROVER_TESTS_UNIT_STORAGE_LVM_MODEL_H

#include <stdbool.h>
#include <stdint.h>

#define LVM_MODEL_PATH_SIZE 256
#define LVM_MODEL_UUID      "Gqv5EF-mEce-T397-eDJ2-9JN2-g4x9-N3u2oX" /* of its group */

/* Begins without a group; its folder "disks" is for the pool's file. */
void lvm_model_create(void);
void lvm_model_free(void);
/* A path in its folder: "disks", "log" (one line a command), "group", "pool" (there: the group has one), "free" (bytes),
 * "devices/NAME" (there: the device is; its text is how often it is open), "thin_check" (a script that LVM runs), "volumes" (those in the pool), "signs" (what wipefs says), "twin" (the UUID of another group of the same name; "renamed": it was). */
/* So many questions for a device's status find none, as while LVM makes it anew. */
extern unsigned lvm_model_absent;

const char *lvm_model_path(const char *name, char ret_path[LVM_MODEL_PATH_SIZE]);
void lvm_model_write(const char *name, const char *text);
void lvm_model_remove(const char *name);
bool lvm_model_has(const char *name);
/* A command with these words was given. */
bool lvm_model_ran(const char *words);

#endif
