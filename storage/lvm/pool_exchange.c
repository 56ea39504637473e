/* SPDX-License-Identifier: Apache-2.0 */
/*
 * LVM has no command for this: it changes no group that lacks a device, and offers to remove the whole pool. So the new device gets the dead
 * one's place in LVM's own text of the group, under a UUID of its own: should the dead one answer again, LVM ignores it as outdated.
 * Volumes that have lost something go by the same change: nobody ever reads zeros in place of what was there.
 */
#include "storage/lvm/pool_exchange.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/device_map.h"
#include "base/err.h"
#include "base/file.h"
#include "storage/lvm/disk_pool.h"
#include "storage/lvm/pool_crypt.h"
#include "storage/lvm/thin_metadata.h"

#define SECTOR    512u
#define PATH_SIZE 512u
#define TEXT_MOST (64u << 20)
#define MISSING   "flags = [\"MISSING\"]"

/* ---- what is lost ---- */

/* An active pool needs no metadata snapshot: the kernel stopped committing when the device failed. */
static int read_owners(const struct storage_pool *pool, struct byte_range missing, struct thin_ids *loss,
                       struct error *err)
{
    CLEANUP(cleanup_fd) int fd = thin_metadata_open(pool);
    int error = fd < 0 ? fd : thin_map_owners(&(struct thin_map){.fd = fd}, missing, loss);
    return error != 0
               ? error_set(err, -EIO,
                           "cannot determine which data was on the failed device: cannot read the pool's metadata: %s",
                           err_text(error))
               : 0;
}

static int read_inactive(const struct storage_pool *pool, struct byte_range missing, struct thin_ids *loss,
                         struct error *err)
{
    struct error why;
    int error = disk_pool_activate_metadata(pool, true, err);
    if (error != 0) {
        return error;
    }
    error = read_owners(pool, missing, loss, err);
    int closed = disk_pool_activate_metadata(pool, false, &why);
    return error != 0 || closed == 0 ? error : error_set(err, closed, "%s", why.text);
}

int pool_exchange_find(const struct storage_pool *pool, bool active, struct thin_ids *ret_loss, struct error *err)
{
    struct byte_range missing = {0};
    *ret_loss = (struct thin_ids){0};
    int error = disk_pool_missing_part(pool, &missing, err);
    return error != 0 ? error : (active ? read_owners : read_inactive)(pool, missing, ret_loss, err);
}

/* ---- LVM's text ---- */

/* The last one before `end`. */
static const char *find_before(const char *text, const char *end, const char *what)
{
    const char *found = NULL, *at = text;
    while ((at = strstr(at, what)) != NULL && at < end) {
        found = at++;
    }
    return found;
}

static uint64_t number_after(const char *text, const char *what)
{
    const char *at = strstr(text, what);
    return at != NULL ? strtoull(at + strlen(what), NULL, 10) : 0;
}

/* Volumes are "\n\t\tNAME {", with their number in the pool, and end with "\n\t\t}\n". */
static void leave_out(char *text, const struct thin_ids *loss)
{
    static const char begins[] = "\n\t\t", ends[] = "\n\t\t}\n";
    char *at = strstr(text, "logical_volumes {"), *end;
    while (at != NULL && (at = strstr(at, begins)) != NULL && (end = strstr(at + 1, ends)) != NULL) {
        const char *number = strstr(at, "device_id = ");
        char *next = end + sizeof(ends) - 2; /* at the line's end */
        if (number != NULL && number < end &&
            thin_ids_has(loss, (uint32_t)strtoul(number + strlen("device_id = "), NULL, 10))) {
            memmove(at, next + 1, strlen(next + 1) + 1);
        } else {
            at = next;
        }
    }
}

char *pool_exchange_text(const char *text, const char uuid[POOL_EXCHANGE_UUID_SIZE], const struct thin_ids *loss,
                         uint64_t *ret_sectors)
{
    static const char id[] = "id = \"";
    const char *volumes = strstr(text, "physical_volumes {"),
               *missing = volumes != NULL ? strstr(volumes, MISSING) : NULL;
    const char *own = missing != NULL ? find_before(volumes, missing, id) : NULL;
    if (own == NULL || strstr(missing + 1, MISSING) != NULL) {
        return NULL;
    }
    size_t head = (size_t)(own - text) + sizeof(id) - 1;
    const char *rest = own + sizeof(id) - 1 + POOL_EXCHANGE_UUID_SIZE - 1;
    char *changed = NULL;
    int length = asprintf(&changed, "%.*s%s%.*sflags = []%s", (int)head, text, uuid, (int)(missing - rest), rest,
                          missing + strlen(MISSING));
    if (length < 0) {
        return NULL;
    }
    leave_out(changed, loss);
    *ret_sectors = number_after(missing, "pe_start = ") +
                   number_after(missing, "pe_count = ") * number_after(text, "extent_size = ");
    return changed;
}

static int make_uuid(char ret_uuid[POOL_EXCHANGE_UUID_SIZE])
{
    static const char letters[] = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
    uint8_t random[POOL_EXCHANGE_UUID_SIZE];
    if (getrandom(random, sizeof(random), 0) != (ssize_t)sizeof(random)) {
        return -EIO;
    }
    for (size_t i = 0; i < POOL_EXCHANGE_UUID_SIZE - 1; i++) { /* 6-4-4-4-4-4-6 */
        bool parts = i >= 6 && i <= 31 && (i - 6) % 5 == 0;
        ret_uuid[i] = parts ? '-' : letters[random[i] % (sizeof(letters) - 1)];
    }
    ret_uuid[POOL_EXCHANGE_UUID_SIZE - 1] = '\0';
    return 0;
}

/* The text that LVM gets, in the file too. */
static int prepare(const struct storage_pool *pool, const char *device, const char *folder, const char *path,
                   const struct thin_ids *loss, char uuid[POOL_EXCHANGE_UUID_SIZE], struct error *err)
{
    struct stat info;
    uint64_t sectors = 0;
    int error = make_uuid(uuid);
    error = error != 0 ? error : disk_pool_describe(pool, path, err);
    CLEANUP(buffer_done) struct buffer before = {.limit_bytes = TEXT_MOST};
    bool loaded = error == 0 && file_load(path, &before) == 0 && buffer_append(&before, "", 1) == 0;
    char *text = loaded ? pool_exchange_text((const char *)before.data, uuid, loss, &sectors) : NULL;
    if (text == NULL) {
        return error != 0
                   ? error
                   : error_set(
                         err, DROVER_EWRONGSTATE,
                         "LVM does not report exactly one missing device in this host's pool: see `pvs --foreign`");
    }
    sectors += pool_crypt_has_key(folder) ? POOL_CRYPT_HEAD_BYTES / SECTOR : 0;
    uint64_t bytes = stat(device, &info) == 0 ? device_map_bytes(major(info.st_rdev), minor(info.st_rdev)) : 0;
    error = bytes < sectors * SECTOR
                ? error_set(err, DROVER_ENOSPACE,
                            "%s is too small to replace the failed device: it needs at least %" PRIu64 " MiB", device,
                            (sectors * SECTOR >> 20) + 1)
                : file_replace(path, text, strlen(text), 0600, FILE_FOR_GOOD);
    free(text);
    return error;
}

static void text_path(const char *folder, char path[PATH_SIZE])
{
    (void)snprintf(path, PATH_SIZE, "%s/group.text", folder);
}

int pool_exchange_check(const struct storage_pool *pool, const char *device, const char *folder, struct error *err)
{
    const struct thin_ids none = {0};
    char path[PATH_SIZE], uuid[POOL_EXCHANGE_UUID_SIZE];
    text_path(pool_directory(pool, folder).path, path);
    int error = prepare(pool, device, folder, path, &none, uuid, err);
    (void)unlink(path);
    return error;
}

int pool_exchange_run(const struct storage_pool *pool, const char *device, const char *folder,
                      const struct thin_ids *loss, struct error *err)
{
    char path[PATH_SIZE], uuid[POOL_EXCHANGE_UUID_SIZE];
    text_path(pool_directory(pool, folder).path, path);
    int error = prepare(pool, device, folder, path, loss, uuid, err);
    error = error != 0 ? error : disk_pool_note_lost(pool_directory(pool, folder).path, loss, err);
    error = error != 0 ? error : disk_pool_take_place(pool, folder, device, uuid, path, err);
    (void)unlink(path); /* half a change is begun anew */
    return error;
}
