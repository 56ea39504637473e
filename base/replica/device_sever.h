/* SPDX-License-Identifier: Apache-2.0 */
/* Takes a device of base/device_map.h away from a process that cannot close it. Blocking. */
#ifndef DROVER_BASE_REPLICA_DEVICE_SEVER_H
#define DROVER_BASE_REPLICA_DEVICE_SEVER_H

/* Frees its name, so that nobody finds it any more. Its UUID stays in use until it is closed. */
int device_sever_begin(const char *name);
/*
 * Waits for its requests, fails all later ones, and releases the devices below. The kernel removes it when it is closed.
 * Does nothing unless device_sever_begin() was called, by any process.
 */
int device_sever_finish(const char *name);

#endif
