/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Forwards the network frames that reach the source after the guest has stopped. They stay in the NICs' queues until
 * DONE has arrived, so they cannot delay the handover, and a guest that resumes here still finds them. Engine's thread.
 */
#ifndef DROVER_MIGRATION_FORWARD_FORWARD_SOURCE_H
#define DROVER_MIGRATION_FORWARD_FORWARD_SOURCE_H

#include <stdbool.h>
#include <stdint.h>

#include "migration/wire/wire_forward.h"

struct migration_source;

/* OFF -> PREPARED -> SENDING -> SENT, and from each to OFF. */
enum forward_state {
    FORWARD_STATE_OFF,
    FORWARD_STATE_PREPARED,
    FORWARD_STATE_SENDING,
    FORWARD_STATE_SENT, /* the target's counts are due */
};

struct forward_source {
    enum forward_state state;
    /* private */
    enum wire_forward_stage stage;
    bool is_empty; /* the last step left no frame waiting */
    uint64_t until_ms, quiet_ms;
    uint64_t bytes_left;
    struct wire_forwarded counts;
};

/* Before the guest stops. The state stays OFF if the guest has no NIC, or the target an older protocol version. */
void forward_source_prepare(struct migration_source *source);
/* DONE has arrived: sends the first frames. Returns an error of the link, as does the next function. */
int forward_source_start(struct migration_source *source);
/* Sends one batch of the waiting frames. */
int forward_source_step(struct migration_source *source);
/* How long the next step can wait, at most `most_ms`. */
uint32_t forward_source_wait_ms(const struct migration_source *source, uint32_t most_ms);
/* Handles FORWARDED. */
void forward_source_confirm(struct migration_source *source, const uint8_t *payload, size_t size);
/* The link has no other use any more: forwards to the end. This cannot be cancelled, but its time is bounded. */
void forward_source_finish(struct migration_source *source);
/* The link is lost, or no longer needed. */
void forward_source_stop(struct migration_source *source);

#endif
