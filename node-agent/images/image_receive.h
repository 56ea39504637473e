/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The data of a new disk, written to its device in batches: no file has them meanwhile. Loop thread; the writing itself is done
 * elsewhere.
 */
#ifndef DROVER_NODE_AGENT_IMAGE_RECEIVE_H
#define DROVER_NODE_AGENT_IMAGE_RECEIVE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

struct image_receive;

typedef void (*image_receive_done)(void *owner, int error, const char *text);

/*
 * `device` was never written to, so that what is zero need not be written. The file `marker` exists from the first write
 * until the flush. -ESTALE: it exists already, so an earlier process may have lost data that it had accepted.
 */
int image_receive_open(uv_loop_t *loop, const char *device, const char *marker, struct image_receive **ret_receive);
/* One call at a time: -EBUSY. Copies `data`. `done` once, later. */
int image_receive_write(struct image_receive *receive, uint64_t offset, const void *data, size_t size,
                        image_receive_done done, void *owner);
/* All that was written is on the device. */
int image_receive_flush(struct image_receive *receive, image_receive_done done, void *owner);
bool image_receive_busy(const struct image_receive *receive);
/* Closes the device at once, and frees the rest through the loop. Not while it is busy. NULL: nothing. */
void image_receive_close(struct image_receive *receive);

#endif
