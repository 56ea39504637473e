/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The end record. When its VM has ended, drover-vmm writes two lines into the lock file that it inherited from droverd,
 * so that a droverd that was not connected at the time learns why:
 *
 *     powered_off=1        or 0; whether the guest itself powered off
 *     reason=TEXT          for users
 */
#ifndef DROVER_PROTO_VMM_END_H
#define DROVER_PROTO_VMM_END_H

#define VMM_END_POWERED_OFF "powered_off="
#define VMM_END_REASON      "\nreason="
#define VMM_END_SIZE        320 /* the limit of the whole record */

/* A VMM that dies of a poisoned page writes this byte at offset VMM_END_SIZE. droverd grades its host by it. */
#define VMM_END_POISONED 'P'

/* About a VM that still runs. */
#define VMM_END_UNREADABLE     "a page of the VM's memory is unreadable, as after an uncorrectable RAM error"
#define VMM_END_POISONED_STAYS "cannot migrate: " VMM_END_UNREADABLE ". Restart it soon ('drover vm reboot')"

#endif
