/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/monitor/host_files.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/limits.h"
#include "proto/container_spec.h"

struct search {
    const Drover__ClusterState *record;
    const Drover__HostRecord *host;
    char *path;
};

static bool each_of_container(const Drover__VmSpec *spec, bool (*visit)(void *owner, const char *path), void *owner)
{
    struct container_host_path item;
    bool done = false;
    for (const char *at = spec->host_paths; !done && container_spec_next_host_path(&at, &item) == 1;) {
        done = visit(owner, item.host);
    }
    for (const char *at = spec->devices; !done && container_spec_next_device(&at, item.host) == 1;) {
        done = visit(owner, item.host);
    }
    return done;
}

/* What does not begin with a slash is the name of an image or a firmware, or a URL. A CD-ROM drive may start empty. */
bool host_files_each(const Drover__VmSpec *spec, bool (*visit)(void *owner, const char *path), void *owner)
{
    for (size_t i = 0; i < spec->n_disks; i++) {
        const Drover__DiskSpec *disk = spec->disks[i];
        if (disk->disk_id == 0 && !disk->cdrom && !disk->leaves &&
            ((disk->path[0] == '/' && visit(owner, disk->path)) ||
             (disk->key_file[0] == '/' && visit(owner, disk->key_file)))) {
            return true;
        }
    }
    const char *const others[] = {spec->vars_disk_id == 0 ? spec->vars : "", spec->firmware, spec->kernel,
                                  spec->initrd};
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
        if (others[i][0] == '/' && visit(owner, others[i])) {
            return true;
        }
    }
    return spec->container && each_of_container(spec, visit, owner);
}

/* FNV-1a. */
uint64_t host_files_digest(const char *path)
{
    uint64_t digest = UINT64_C(0xcbf29ce484222325);
    for (; *path != '\0'; path++) {
        digest = (digest ^ (uint8_t)*path) * UINT64_C(0x100000001b3);
    }
    return digest;
}

static int compare_digests(const void *left, const void *right)
{
    uint64_t one = *(const uint64_t *)left, other = *(const uint64_t *)right;
    return (one > other) - (one < other);
}

static bool contains(const uint64_t *list, size_t count, uint64_t digest)
{
    return count > 0 && bsearch(&digest, list, count, sizeof(digest), compare_digests) != NULL;
}

bool host_files_lacks(const Drover__HostRecord *host, uint64_t digest)
{
    return host->files != NULL && contains(host->files->missing, host->files->n_missing, digest);
}

bool host_files_has_seen(const Drover__HostRecord *host, uint64_t digest)
{
    return host->files != NULL && contains(host->files->seen, host->files->n_seen, digest);
}

static bool is_missing(void *owner, const char *path)
{
    const struct search *search = owner;
    uint64_t digest = host_files_digest(path);
    if (!host_files_lacks(search->host, digest)) {
        return false;
    }
    bool counts = search->record == NULL;
    for (size_t i = 0; !counts && i < search->record->n_hosts; i++) {
        counts = host_files_has_seen(search->record->hosts[i], digest);
    }
    if (counts && search->path != NULL) {
        (void)snprintf(search->path, LIMIT_PATH_SIZE, "%s", path);
    }
    return counts;
}

bool host_files_missing(const Drover__ClusterState *record, const Drover__HostRecord *host, const Drover__VmSpec *spec,
                        char *ret_path)
{
    struct search search = {.record = record, .host = host};
    search.path = ret_path;
    return host->files != NULL && host->files->n_missing > 0 && host_files_each(spec, is_missing, &search);
}

static bool is_ascending(const uint64_t *list, size_t count)
{
    bool valid = count <= HOST_FILES_MAX;
    for (size_t i = 1; valid && i < count; i++) {
        valid = list[i - 1] < list[i];
    }
    return valid;
}

bool host_files_valid(const Drover__HostFiles *files)
{
    return is_ascending(files->missing, files->n_missing) && is_ascending(files->seen, files->n_seen);
}

static bool is_same(const uint64_t *one, const uint64_t *other, size_t count)
{
    return count == 0 || memcmp(one, other, count * sizeof(*one)) == 0;
}

bool host_files_equal(const Drover__HostFiles *found, const Drover__HostFiles *reported)
{
    if (reported == NULL) {
        return found->n_missing == 0 && found->n_seen == 0;
    }
    return found->n_missing == reported->n_missing && found->n_seen == reported->n_seen &&
           is_same(found->missing, reported->missing, found->n_missing) &&
           is_same(found->seen, reported->seen, found->n_seen);
}
