/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Creates the TCP sockets of a storage daemon, with a linger time of zero. However the daemon ends, the kernel then
 * discards what it has not delivered, instead of retransmitting it after another host has taken the disk over.
 *
 * QEMU has no such option, and reconnects by itself. A seccomp filter therefore passes its socket() calls to a listener.
 * If nobody listens, the daemon gets no socket.
 */
#ifndef DROVER_VMM_STORAGE_DAEMON_STORAGE_SOCKETS_H
#define DROVER_VMM_STORAGE_DAEMON_STORAGE_SOCKETS_H

#include <stdbool.h>

struct pollfd;

/* Answers the call that poll() has reported, if any. Other calls than socket() are refused. False: the daemon is gone. */
bool storage_sockets_answer(const struct pollfd *listener);
/* Answers in a thread, which ends with the daemon. Takes `listener_fd`. Returns 0 or -errno. */
int storage_sockets_serve(int listener_fd);

#endif
