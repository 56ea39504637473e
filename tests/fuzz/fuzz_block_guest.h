/* SPDX-License-Identifier: Apache-2.0 */
/* A virtio-blk driver for fuzzers, which sends valid and invalid requests, damages its rings and resets the device. */
#ifndef DROVER_TESTS_FUZZ_FUZZ_BLOCK_GUEST_H
#define DROVER_TESTS_FUZZ_FUZZ_BLOCK_GUEST_H

#include "tests/unit/vmm/virtio/virtio_driver.h"

struct input;

struct fuzz_block_guest {
    struct driver driver;
    unsigned queue_count;
    unsigned headers; /* private */
};

/* Performs one of eight actions, with arguments from `input`. */
void fuzz_block_guest_act(struct fuzz_block_guest *guest, struct input *input, unsigned action);

#endif
