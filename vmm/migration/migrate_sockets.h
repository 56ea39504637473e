/* SPDX-License-Identifier: Apache-2.0 */
/* The connections that come with a control request, each with its traffic secrets. */
#ifndef DROVER_VMM_MIGRATION_MIGRATE_SOCKETS_H
#define DROVER_VMM_MIGRATION_MIGRATE_SOCKETS_H

#include <stddef.h>

#include "migration/transport/transport.h"
#include "proto/control.pb-c.h"
#include "proto/unix_files.h"

struct migrate_sockets {
    unsigned count;
    struct transport_socket at[UNIX_FILES_MAX];
};

/* Takes the descriptors and the secrets. Call migrate_sockets_done() in any case. */
int migrate_sockets_take(struct migrate_sockets *sockets, struct unix_files *files, Drover__LinkSecrets *const *secrets,
                         size_t secret_count, struct error *err);
void migrate_sockets_done(struct migrate_sockets *sockets);

#endif
