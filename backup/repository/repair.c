/* SPDX-License-Identifier: Apache-2.0 */
#include "backup/repository/repair.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backup/repository/locks.h"
#include "backup/repository/restic.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "base/limits.h"

#define ASIDE     "damaged"
#define SUM_CHARS 64u /* of SHA-256, as text */
#define PATH_SIZE (LIMIT_PATH_SIZE + 128)

/* "SUM  data/NN/NAME": restic names each file by the sum of what it wrote. */
static bool is_damaged(const char *line, const char **ret_path, const char **ret_name)
{
    size_t length = strlen(line);
    const char *name = strrchr(line, '/');
    if (length <= SUM_CHARS + 2 || line[SUM_CHARS] != ' ' || name == NULL) {
        return false;
    }
    *ret_path = line + SUM_CHARS + 2;
    *ret_name = name + 1;
    return strncmp(line, name + 1, SUM_CHARS) != 0;
}

static int put_aside(const struct restic *restic, const char *path, const char *name, struct error *err)
{
    char from[PATH_SIZE], to[PATH_SIZE];
    (void)snprintf(to, sizeof(to), "%s/" ASIDE, restic->repository);
    int made = mkdir(to, 0700) == 0 || errno == EEXIST ? 0 : -errno;
    int from_size = snprintf(from, sizeof(from), "%s/%s", restic->repository, path);
    int to_size = snprintf(to, sizeof(to), "%s/" ASIDE "/%s", restic->repository, name);
    if (from_size >= (int)sizeof(from) || to_size >= (int)sizeof(to)) {
        return error_set(err, DROVER_EBADINPUT, "%s is too long", restic->named);
    }
    return made == 0 && rename(from, to) == 0
               ? 0
               : error_set(err, made != 0 ? made : -errno, "%s is damaged and cannot be repaired: %s", restic->named, strerror(errno));
}

int repair_put_aside(const struct restic *restic, size_t *ret_count, struct error *err)
{
    static const char *const sums[] = {"find", "data", "index", "snapshots", "-type", "f", "-exec", "sha256sum", "{}", "+", NULL};
    static const char *const rebuild[] = {"rebuild-index", NULL};
    char said[ERROR_TEXT_SIZE / 2] = "";
    struct child child;
    CLEANUP(cleanup_free) char *line = NULL;
    size_t size = 0;
    *ret_count = 0;
    int rv = child_start(sums, restic->repository, &child);
    if (rv != 0) {
        return error_set(err, rv, "cannot read %s: %s", restic->named, strerror(-rv));
    }
    while (rv == 0 && getline(&line, &size, child.output) > 0) {
        const char *path = NULL, *name = NULL;
        line[strcspn(line, "\n")] = '\0';
        if (is_damaged(line, &path, &name)) {
            rv = put_aside(restic, path, name, err);
            *ret_count += rv == 0;
        }
    }
    /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): the linter does not know CLEANUP */
    int ended = child_end(&child, said, sizeof(said));
    if (rv == 0 && ended != 0) {
        said[strcspn(said, "\r\n")] = '\0';
        rv = error_set(err, ended, "cannot read %s: %s", restic->named, said);
    }
    locks_clear(restic, 0);
    return rv != 0 ? rv : restic_do(restic, rebuild, err);
}
