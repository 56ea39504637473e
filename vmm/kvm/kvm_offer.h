/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What KVM can give a guest of this host's processor (KVM_GET_SUPPORTED_CPUID). Where
 * this host is itself a guest, each CPUID instruction of KVM's is an exit to its own
 * host, and the answer takes longer than all else that makes a VM (0.4 ms). So it is
 * asked for once per VM; and a launcher, which has nothing to do just then, asks while its
 * VMM makes the machine, and passes the answer on through a pipe.
 */
#ifndef DROVER_VMM_KVM_KVM_OFFER_H
#define DROVER_VMM_KVM_KVM_OFFER_H

#include <linux/kvm.h>

#include "vmm/cpu/cpu_guest.h"

#define KVM_OFFER_ENTRIES_MAX 256

struct error;

/*
 * Asks, and writes the answer into `pipe_fd`, which is closed on every return. What fails
 * here writes nothing: the other end asks for itself, and says what is wrong. Both ends
 * are of one fork, and trust each other: the structure goes as it is.
 */
void kvm_offer_tell(int pipe_fd);
/*
 * Waits for what the other end tells (`pipe_fd`, borrowed; -1: nobody does), or else asks
 * `kvm_fd`. The caller frees `*ret_offer`, which has room for KVM_OFFER_ENTRIES_MAX.
 * -ENOMEM, DROVER_ENOKVM.
 */
int kvm_offer_get(int kvm_fd, int pipe_fd, struct kvm_cpuid2 **ret_offer,
                  struct error *err);

/* Adds to `offer` what KVM_GET_SUPPORTED_CPUID leaves out. The view borrows its entries. */
struct cpu_view kvm_offer_complete(int kvm_fd, struct kvm_cpuid2 *offer);
/* As cpu_view_describe(), by /dev/kvm. -ENOMEM, DROVER_ENOKVM. */
int kvm_offer_describe(char ret_text[CPU_VIEW_TEXT_SIZE], struct error *err);

#endif
