/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/ceph/ceph_access.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/file.h"
#include "storage/name.h"

#define KEY_HEADER_BYTES 12u

static struct storage_name path_of(const char *word)
{
    return name_format("/run/drover-%s.key", word);
}

static const char *memory_path(const char *directory, const char *word, char ret_path[PATH_MAX])
{
    (void)snprintf(ret_path, PATH_MAX, "%s/%s.monitors", directory, word);
    return ret_path;
}

static int update(const char *path, const char *text, enum file_lasts lasts)
{
    char present[sizeof(struct ceph_access) + 2];
    (void)file_read_text(path, present, sizeof(present)); /* else it is empty */
    return strcmp(present, text) == 0 ? 0 : file_replace(path, text, strlen(text), 0600, lasts);
}

int ceph_access_save(const char *word, const struct ceph_access *access, struct error *err)
{
    char text[sizeof(*access) + 1];
    (void)snprintf(text, sizeof(text), "%s\n%s\n%s\n%s\n%s\n%s\n", access->monitors, access->pool, access->user,
                   access->key, access->addresses, access->mode);
    int rv = update(path_of(word).text, text, FILE_UNTIL_REBOOT);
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

void ceph_access_remove(const char *directory, const char *word)
{
    char path[PATH_MAX];
    (void)unlink(path_of(word).text); /* they may never have been written */
    (void)unlink(memory_path(directory, word, path));
}

void ceph_access_remember(const char *directory, const char *word, const struct ceph_access *access)
{
    char path[PATH_MAX], text[sizeof(*access)];
    (void)snprintf(text, sizeof(text), "%s\n%s\n", access->monitors, access->addresses);
    (void)update(memory_path(directory, word, path), text, FILE_FOR_GOOD); /* the next probe tries again */
}

void ceph_access_recall(const char *directory, const char *word, struct ceph_access *access)
{
    char path[PATH_MAX], text[sizeof(*access)], monitors[CEPH_MONITORS_SIZE];
    (void)file_read_text(memory_path(directory, word, path), text, sizeof(text)); /* else it is empty */
    if (sscanf(text, "%2047s %2047s", monitors, access->addresses) != 2 || strcmp(monitors, access->monitors) != 0) {
        access->addresses[0] = '\0';
    }
}

/* A key's header has its type (2 bytes), the time of its creation (8) and its length (2, little-endian). */
size_t ceph_access_decode_key(const struct ceph_access *access, uint8_t ret_key[CEPH_KEY_SIZE])
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    size_t size = 0, length = strspn(access->key, digits);
    unsigned bits = 0, bit_count = 0;
    for (size_t i = 0; i < length; i++) {
        bits = bits << 6 | (unsigned)(strchr(digits, access->key[i]) - digits);
        bit_count += 6;
        if (bit_count >= 8) {
            bit_count -= 8;
            ret_key[size++] = (uint8_t)(bits >> bit_count);
        }
    }
    bool is_whole = size > KEY_HEADER_BYTES && size == KEY_HEADER_BYTES + ret_key[10] + 256u * ret_key[11];
    return is_whole && strlen(access->key) == (size + 2) / 3 * 4 ? size : 0;
}
