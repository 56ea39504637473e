/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which values in commands and in the state are secret: passwords and keys. From level 2 on they are there sealed, as a text that
 * only full hosts can open (node-agent/secret_ring.h). What is applied never opens one: it takes each sealed text for good, as
 * the leader judges a value before it seals it. Equal values have equal texts. Pure.
 */
#ifndef DROVER_CONSENSUS_STATE_AUTH_SECRETS_H
#define DROVER_CONSENSUS_STATE_AUTH_SECRETS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

#define SECRET_SEALED_MARK "sealed1:"

/* One that is not empty, where it stands: a text or bytes. */
struct secret {
    const char *use; /* what it is for: it opens nowhere else */
    char **text;
    ProtobufCBinaryData *bytes;
};

/* All in a message of cluster.proto, always in the same order. Ends with the first answer that is not 0, and returns it. */
int secrets_each(void *message, int (*visit)(void *owner, const struct secret *secret), void *owner);

const void *secret_data(const struct secret *secret, size_t *ret_size);
/* Takes `data`, which is malloc'ed and has a zero behind its `size` bytes. The old value is wiped. */
void secret_replace(const struct secret *secret, void *data, size_t size);

bool secret_is_sealed(const void *data, size_t size);
bool secret_text_sealed(const char *text);

#endif
