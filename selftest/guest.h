/* SPDX-License-Identifier: Apache-2.0 */
/* The init process of the self-test's guest. node-agent/guests/selftest_guest.h describes its protocol. */
#ifndef DROVER_SELFTEST_GUEST_H
#define DROVER_SELFTEST_GUEST_H

#define GUEST_MODULES "virtio_pci", "virtio_console", "virtio_blk"

_Noreturn void guest_run(void);

#endif
