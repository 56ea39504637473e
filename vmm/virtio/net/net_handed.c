/* SPDX-License-Identifier: Apache-2.0 */
#include "vmm/virtio/net/net_handed.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "proto/unix_files.h"
#include "vmm/machine.h"
#include "vmm/virtio/net/net_tap.h"

#define OTHERS 2u /* the lock, and a released client's packet socket */

static_assert(MACHINE_NIC_QUEUES + OTHERS <= UNIX_FILES_MAX, "a NIC with the default queues can be hot-plugged");

int net_handed_open(Drover__ControlAddNic *message, bool queues_by_default, struct unix_files *ret_files, struct error *err)
{
    struct unix_files files = {0};
    struct net_tap tap;
    if (message->queues > UNIX_FILES_MAX - OTHERS) {
        return error_set(err, DROVER_EBADINPUT, "tap %s: queues=%u: a hot-plugged NIC supports at most %u", message->tap,
                         message->queues, UNIX_FILES_MAX - OTHERS);
    }
    net_tap_init(&tap);
    int result = queues_by_default ? net_tap_open_up_to(&tap, message->tap, message->queues, err)
                                   : net_tap_open(&tap, message->tap, message->queues, err);
    if (result < 0) {
        return result;
    }
    message->queues = tap.count;
    for (unsigned i = 0; i < tap.count; i++) {
        files.fds[files.count++] = tap.fds[i];
    }
    if (tap.lock_fd >= 0) {
        files.fds[files.count++] = tap.lock_fd;
        message->locked = true;
    }
    message->tap_mtu = tap.mtu;
    *ret_files = files;
    return 0;
}

int net_handed_take(const Drover__ControlAddNic *message, struct unix_files *files, struct net_tap *ret_tap,
                    struct error *err)
{
    unsigned others = (message->locked ? 1 : 0) + (message->speaker ? 1 : 0);
    if (message->queues < 1 || message->queues > UNIX_FILES_MAX || files->count != message->queues + others ||
        strlen(message->tap) >= NET_TAP_NAME_SIZE) {
        return error_set(err, DROVER_EBADINPUT,
                         "the command to add tap %.16s passed no file descriptor: use drover-vmm control", message->tap);
    }
    unsigned next = 0;
    net_tap_init(ret_tap);
    (void)snprintf(ret_tap->name, sizeof(ret_tap->name), "%s", message->tap); /* fits */
    ret_tap->mtu = message->tap_mtu;
    while (ret_tap->count < message->queues) {
        ret_tap->fds[ret_tap->count++] = unix_files_take(files, next++);
    }
    if (message->locked) {
        ret_tap->lock_fd = unix_files_take(files, next++);
    }
    if (message->speaker) {
        (void)close(unix_files_take(files, next)); /* it could send on any interface of the host */
    }
    return 0;
}
