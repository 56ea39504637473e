/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Passes a connection and its traffic secrets from droverd to drover-standby, as the only message of a private socket. The
 * secrets can be read once, and a program of another release cannot get the connection without them.
 */
#ifndef DROVER_PROTO_STANDBY_SECRETS_H
#define DROVER_PROTO_STANDBY_SECRETS_H

#include "base/tls/tls_traffic.h"

#define STANDBY_SECRETS_OPTION "--secrets" /* before the verb: descriptor 3 is such a socket */
#define STANDBY_STATUS_USAGE   2           /* the exit status of a program that cannot use the option */

/* Takes `fd`. Returns the descriptor for the process, which is `fd` itself if there are no secrets, or -errno. */
int standby_secrets_wrap(int fd, const struct tls_traffic *traffic);
/* Takes `fd`. Returns the connection, or DROVER_EMALFORMED. */
int standby_secrets_unwrap(int fd, struct tls_traffic *ret_traffic);

#endif
