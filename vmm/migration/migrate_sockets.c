/* SPDX-License-Identifier: Apache-2.0 */
#include "vmm/migration/migrate_sockets.h"

#include "base/err.h"
#include "proto/link_secrets.h"

int migrate_sockets_take(struct migrate_sockets *sockets, struct unix_files *files, Drover__LinkSecrets *const *secrets,
                         size_t secret_count, struct error *err)
{
    bool fits = secret_count == 0 || secret_count == files->count;
    sockets->count = files->count;
    for (unsigned i = 0; i < sockets->count; i++) {
        sockets->at[i] = (struct transport_socket){.fd = unix_files_take(files, i)};
        fits = fits && (secret_count == 0 || link_secrets_take(secrets[i], &sockets->at[i].traffic) == 0);
    }
    return fits ? 0
                : error_set(err, DROVER_EBADINPUT,
                            "invalid traffic secrets: pass two of 32 or 48 bytes for each connection");
}

void migrate_sockets_done(struct migrate_sockets *sockets)
{
    for (unsigned i = 0; i < sockets->count; i++) {
        transport_socket_close(&sockets->at[i]);
    }
    sockets->count = 0;
}
