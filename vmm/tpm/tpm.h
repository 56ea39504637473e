/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The VM's TPM 2.0: registers (crb.h), before a program that is the TPM itself (swtpm.h). A command that changes what the TPM keeps has its
 * answer only once that is durable (tpm_store.h): a guest that was told "sealed" finds it so after a power cut.
 */
#ifndef DROVER_VMM_TPM_TPM_H
#define DROVER_VMM_TPM_TPM_H

#include <stdbool.h>

struct block_disk;
struct error;
struct swtpm_config;
struct vm;

struct tpm_config {
    const struct swtpm_config *swtpm;
    const char *vars; /* of the UEFI variables, where its state is too; NULL: in memory only */
    const char *id;   /* tpm_store_open() */
    bool incoming;    /* the state comes with the guest */
    /* `vars` as the flash has opened it, or NULL. Borrowed until the VM is freed. */
    const struct block_disk *variables;
};

/* Last of all devices. */
int tpm_create(struct vm *vm, const struct tpm_config *config, struct error *err);
/* tpm_store_switch(), if the VM has a TPM, while no other thread uses its devices. */
int tpm_switch(struct vm *vm, const struct block_disk *disk, struct error *err);
/*
 * For a VM that has ended and is quiet: begins the TPM's last write, if it goes to a pool that fences. False while that
 * is pending. Otherwise vm_free() writes, when the VMM can no longer report its state.
 */
bool tpm_finish(struct vm *vm);

#endif
