/* SPDX-License-Identifier: Apache-2.0 */
/* When the end of an API token is worth an alert. Pure. */
#ifndef DROVER_CONSENSUS_STATE_AUTH_TOKEN_EXPIRY_H
#define DROVER_CONSENSUS_STATE_AUTH_TOKEN_EXPIRY_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/cluster.pb-c.h"

#define TOKEN_EXPIRY_NOTICE_MS (UINT64_C(14) * 86400000)

/* A token that was created for less than twice the notice is meant to expire. */
static inline bool token_expiry_is_near(const Drover__AccessTokenRecord *token, uint64_t now_unix_ms)
{
    return token->expires_unix_ms > now_unix_ms && token->expires_unix_ms - now_unix_ms <= TOKEN_EXPIRY_NOTICE_MS &&
           token->expires_unix_ms >= token->created_unix_ms + 2 * TOKEN_EXPIRY_NOTICE_MS;
}

#endif
