/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What a TPM keeps while it has no power: in two places that are written in turns, so that a power cut leaves one of them whole. The file
 * is locked with that of the UEFI variables (firmware.h), which it lies beside or in.
 *
 *   0  "DroverTP"   8  version 1 (4)   12  bytes of data (4)   16  how often it was written (8)   24  CRC-32 of all before and the data (4)
 *   28  whose it is (68, ends with a zero)   4096  the data   (numbers are big endian; the CRC-32 has the owner, too)
 */
#ifndef DROVER_VMM_TPM_TPM_STORE_H
#define DROVER_VMM_TPM_TPM_STORE_H

#include <stddef.h>
#include <stdint.h>

struct block_disk;
struct buffer;
struct error;
struct tpm_store;

#define TPM_STORE_PLACE_SIZE (UINT64_C(512) << 10)
/* In a block device that begins with the variables, or an image of one: vars_device_is(). */
#define TPM_STORE_OFFSET (UINT64_C(2) << 20)
/* In a file of its own beside that of the variables. */
#define TPM_STORE_SUFFIX ".tpm"

/* `vars`: the file or block device of the variables. Makes the file if it is missing. `id` (NULL: anybody's): what has another one is as
 * good as nothing, as in the disk of a clone. */
int tpm_store_open(const char *vars, const char *id, struct tpm_store **ret_store, struct error *err);
/* Appends what was written last; nothing: it is new. DROVER_EMALFORMED if there was something that is not whole any more. */
int tpm_store_read(struct tpm_store *store, struct buffer *out, struct error *err);
/* Durable when this returns. -errno; -EFBIG for more than a place holds. */
int tpm_store_write(struct tpm_store *store, const uint8_t *data, size_t size);
/* Continues on a copy of the variables' device. Borrows `disk`. */
int tpm_store_switch(struct tpm_store *store, const struct block_disk *disk, struct error *err);
const char *tpm_store_path(const struct tpm_store *store);
void tpm_store_close(struct tpm_store *store); /* NULL is fine */

#endif
