/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/import/import_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/process.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/config/config.h"
#include "node-agent/secret_ring.h"
#include "node-agent/state_dir.h"

#define NOTES_DEPTH 8

void import_files_program(const struct member_context *context, char ret_program[IMPORT_PATH_SIZE])
{
    process_beside(context->config->vmm_path, "drover-import", ret_program, IMPORT_PATH_SIZE);
}

/* ---- logins ------------------------------------------------------------------------ */

/* Where the key of that server is kept. */
static void known_path(const struct member_context *context, const char *source, char ret_path[IMPORT_PATH_SIZE])
{
    uint32_t hash = 2166136261u; /* FNV-1a */
    for (const char *at = source; *at != '\0'; at++) {
        hash = (hash ^ (uint8_t)*at) * 16777619u;
    }
    (void)snprintf(ret_path, IMPORT_PATH_SIZE, "%s/" STATE_DIR_IMPORT "%08" PRIx32 ".known", context->config->state_dir,
                   hash);
}

int import_files_login(const struct member_context *context, const char *name, const struct import_login *login,
                       char ret_path[IMPORT_PATH_SIZE])
{
    char known[IMPORT_PATH_SIZE], host[IMPORT_PATH_SIZE + 8];
    CLEANUP(buffer_done) struct buffer text = {0}, password = {0};
    size_t size = strlen(login->password);
    int rv = size > 0 ? secret_open(context->secrets, "import-password", login->password, size, &password) : 0;
    rv = rv != 0 ? rv : buffer_append(&text, login->user, strlen(login->user));
    rv = rv != 0 ? rv : buffer_append(&text, "\n", 1);
    rv = rv != 0 || size == 0 ? rv : buffer_append(&text, password.data, password.size);
    rv = rv != 0 ? rv : buffer_append(&text, "\n", 1);
    (void)snprintf(ret_path, IMPORT_PATH_SIZE, "%s/" STATE_DIR_IMPORT "%s.login", context->config->state_dir, name);
    (void)unlink(ret_path);
    CLEANUP(cleanup_fd) int fd = rv == 0 ? open(ret_path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600) : -1;
    if (rv == 0 && (fd < 0 || write(fd, text.data, text.size) != (ssize_t)text.size)) {
        rv = fd < 0 ? -errno : -EIO;
    }
    if (text.data != NULL) {
        explicit_bzero(text.data, text.size);
    }
    if (password.data != NULL) {
        explicit_bzero(password.data, password.size);
    }
    known_path(context, login->source, known);
    (void)snprintf(host, sizeof(host), "%s.host", ret_path);
    (void)unlink(host);
    (void)!link(known, host); /* none: it is the first contact */
    return rv;
}

void import_files_login_drop(const struct member_context *context, const char *path, const char *source)
{
    char known[IMPORT_PATH_SIZE], host[IMPORT_PATH_SIZE + 8];
    known_path(context, source, known);
    (void)snprintf(host, sizeof(host), "%s.host", path);
    (void)!link(host, known); /* there already: it is the same */
    (void)unlink(host);
    (void)unlink(path);
}

/* ---- notes ------------------------------------------------------------------------- */

void import_files_notes(const struct member_context *context, uint64_t first_index, char ret_path[IMPORT_PATH_SIZE])
{
    (void)snprintf(ret_path, IMPORT_PATH_SIZE, "%s/" STATE_DIR_IMPORT "copy%" PRIu64, context->config->state_dir,
                   first_index);
}

static int remove_one(const char *path, const struct stat *status, int kind, struct FTW *place)
{
    (void)status;
    (void)kind;
    (void)place;
    (void)remove(path); /* what can't be removed stays */
    return 0;
}

void import_files_clean(const struct member_context *context, const uint64_t *first_indexes, size_t count)
{
    DIR *folder = opendir(context->config->state_dir);
    const struct dirent *entry;
    while (folder != NULL && (entry = readdir(folder)) != NULL) {
        char path[IMPORT_PATH_SIZE + 256];
        uint64_t first_index = 0;
        int end = 0;
        bool used = sscanf(entry->d_name, STATE_DIR_IMPORT "copy%" SCNu64 "%n", &first_index, &end) != 1 ||
                    entry->d_name[end] != '\0';
        for (size_t i = 0; i < count; i++) {
            used |= first_indexes[i] == first_index;
        }
        (void)snprintf(path, sizeof(path), "%s/%s", context->config->state_dir, entry->d_name);
        if (!used) {
            (void)nftw(path, remove_one, NOTES_DEPTH, FTW_DEPTH | FTW_PHYS | FTW_MOUNT);
        }
    }
    if (folder != NULL) {
        (void)closedir(folder);
    }
}
