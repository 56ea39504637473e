/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/ceph/ceph_access.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/file.h"
#include "storage/name.h"

static struct storage_name path_of(const char *word)
{
    return name_format("/run/drover-%s.key", word);
}

int ceph_access_save(const char *word, const struct ceph_access *access, struct error *err)
{
    char text[sizeof(*access) + 1];
    (void)snprintf(text, sizeof(text), "%s\n%s\n%s\n%s\n%s\n%s\n", access->monitors, access->pool, access->user,
                   access->key, access->addresses, access->mode);
    int rv = file_replace(path_of(word).text, text, strlen(text), 0600, FILE_UNTIL_REBOOT);
    return rv == 0 ? 0 : error_set(err, rv, "cannot write %s: %s", path_of(word).text, strerror(-rv));
}

int ceph_access_load(const char *word, struct ceph_access *ret_access, struct error *err)
{
    char text[sizeof(*ret_access) + 1];
    (void)file_read_text(path_of(word).text, text, sizeof(text)); /* else it is empty */
    int count = sscanf(text, "%2047s %255s %255s %255s %2047s %15s", ret_access->monitors, ret_access->pool,
                       ret_access->user, ret_access->key, ret_access->addresses, ret_access->mode);
    return count == 6
               ? 0
               : error_set(err, -ENOTCONN, "this host has not reached the Ceph pool yet: see 'drover pool list'");
}

void ceph_access_remove(const char *word)
{
    (void)unlink(path_of(word).text); /* it may never have been written */
}
