/* SPDX-License-Identifier: Apache-2.0 */
/* The traffic secrets of a migration's connection, on their way from droverd to a VMM. Pure. */
#ifndef DROVER_PROTO_LINK_SECRETS_H
#define DROVER_PROTO_LINK_SECRETS_H

#include "base/tls/tls_traffic.h"
#include "proto/control.pb-c.h"

/* The message borrows from `traffic`. */
void link_secrets_encode(struct tls_traffic *traffic, Drover__LinkSecrets *ret_message);
/* Wipes the message's secrets. -EINVAL if their sizes fit no cipher. */
int link_secrets_take(const Drover__LinkSecrets *message, struct tls_traffic *ret_traffic);

#endif
