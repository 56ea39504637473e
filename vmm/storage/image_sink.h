/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Takes qemu-img's output as an NBD server, and writes it through (base/write_through.h), which qemu-img cannot do itself.
 * The client is hostile. It may only write, and a write is acknowledged before it is durable: only the result counts.
 */
#ifndef DROVER_VMM_STORAGE_IMAGE_SINK_H
#define DROVER_VMM_STORAGE_IMAGE_SINK_H

#include <stdint.h>

struct write_through;

/*
 * Borrows the connected socket, and serves it until the client disconnects. 0: all that it sent is durable. DROVER_ECLOSED:
 * it went away without a disconnect request. DROVER_EMALFORMED: a request is invalid. Otherwise the target's error.
 */
int image_sink_serve(int socket, struct write_through *target, uint64_t size_bytes);

#endif
