/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the engine needs of a guest's NICs to forward their frames. All operations are called on the engine's thread,
 * and none blocks or touches guest memory.
 */
#ifndef DROVER_MIGRATION_NETWORK_H
#define DROVER_MIGRATION_NETWORK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct migration_network;

#define MIGRATION_FRAME_BYTES_MAX ((size_t)66 * 1024)
/* Of one migration. The target may have to keep it all, so each frame also counts with its bookkeeping. */
#define MIGRATION_FORWARD_BYTES_MAX    (UINT64_C(32) << 20)
#define MIGRATION_FRAME_OVERHEAD_BYTES 64u

struct migration_frame {
    uint16_t nic; /* the same number on both hosts */
    uint16_t queue;
    const uint8_t *data; /* opaque to the engine; borrowed */
    size_t size;
};

enum migration_taken {
    MIGRATION_TAKEN_NOTHING,
    MIGRATION_TAKEN_ECHO,    /* the guest itself has sent it, so it is not forwarded */
    MIGRATION_TAKEN_FLOODED, /* such frames keep arriving, wherever the guest is */
    MIGRATION_TAKEN_DIRECT,  /* a switch still has the guest's address at this port */
};

struct migration_network_ops {
    /* Source, shortly before the guest stops. False: it has no NIC. */
    bool (*prepare)(struct migration_network *network);
    /* Source, once the guest runs on the target: the next frame, which is valid until the next call. */
    enum migration_taken (*take)(struct migration_network *network, struct migration_frame *ret_frame);
    /* Source: how many frames full queues have dropped since prepare(). */
    uint64_t (*overflow)(struct migration_network *network);
    /* Source: the status has the final counts. */
    void (*counted)(struct migration_network *network);

    /* Target, before the guest starts. Frames from the local network then wait briefly for caught_up(). */
    void (*expect)(struct migration_network *network);
    /* Target: queues a frame for the guest. -EALREADY: the guest has received or sent it here. Hostile input. */
    int (*give)(struct migration_network *network, const struct migration_frame *frame);
    /* Target: all frames of the pause were given. */
    void (*caught_up)(struct migration_network *network);
    /* Target, once: how many frames from the local network its own full queues have dropped. */
    uint64_t (*target_overflow)(struct migration_network *network);
    /* Target: no frame follows, and the status has the final counts. */
    void (*end)(struct migration_network *network);
};

/* Embedded by the owner of the NICs. */
struct migration_network {
    const struct migration_network_ops *ops;
};

#endif
