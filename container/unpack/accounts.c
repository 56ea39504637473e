/* SPDX-License-Identifier: Apache-2.0 */
#include "container/unpack/accounts.h"

#include <fcntl.h>
#include <string.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "container/userns.h"

#define FILE_BYTES_MAX (16u << 20)
#define LINE_SIZE      512 /* The fields that matter come first. */

static const char *const paths[ACCOUNTS_KINDS] = {"/etc/passwd", "/etc/group"};

void accounts_done(struct accounts *accounts)
{
    for (size_t i = 0; i < ACCOUNTS_KINDS; i++) {
        buffer_done(&accounts->files[i]);
    }
}

struct buffer *accounts_buffer(struct accounts *accounts, const char *path)
{
    for (size_t i = 0; i < ACCOUNTS_KINDS; i++) {
        if (strcmp(path, paths[i]) == 0) {
            buffer_done(&accounts->files[i]);
            buffer_init(&accounts->files[i], FILE_BYTES_MAX);
            return &accounts->files[i];
        }
    }
    return NULL;
}

void accounts_load(struct accounts *accounts)
{
    for (size_t i = 0; i < ACCOUNTS_KINDS; i++) {
        CLEANUP(cleanup_fd) int fd = open(paths[i], O_RDONLY | O_NONBLOCK | O_CLOEXEC); /* It may be a FIFO. */
        struct buffer *file = fd >= 0 ? accounts_buffer(accounts, paths[i]) : NULL;
        if (file != NULL) {
            (void)file_read_rest(fd, file); /* The accounts up to an error still count. */
        }
    }
}

/* USERNS_IDS if the text is no valid ID. */
static uint32_t id_parse(const char *text)
{
    if (text == NULL || text[0] == '\0' || text[strspn(text, "0123456789")] != '\0') {
        return USERNS_IDS;
    }
    unsigned long id = strtoul(text, NULL, 10);
    return id < USERNS_IDS ? (uint32_t)id : USERNS_IDS;
}

static bool line_next(const struct buffer *file, size_t *at, char ret_line[LINE_SIZE])
{
    if (*at >= file->size) {
        return false;
    }
    const uint8_t *start = file->data + *at, *end = memchr(start, '\n', file->size - *at);
    size_t length = end != NULL ? (size_t)(end - start) : file->size - *at,
           kept = length < LINE_SIZE ? length : LINE_SIZE - 1;
    memcpy(ret_line, start, kept);
    ret_line[kept] = '\0';
    *at += length + 1;
    return true;
}

bool accounts_next_group(const struct accounts *accounts, const char *user, size_t *at, uint32_t *ret_id)
{
    char line[LINE_SIZE];
    while (user[0] != '\0' && line_next(&accounts->files[ACCOUNTS_GROUPS], at, line)) {
        char *rest = line;
        (void)strsep(&rest, ":"); /* the name and the password */
        (void)strsep(&rest, ":");
        *ret_id = id_parse(strsep(&rest, ":"));
        for (const char *member; *ret_id < USERNS_IDS && (member = strsep(&rest, ",")) != NULL;) {
            if (strcmp(member, user) == 0) {
                return true;
            }
        }
    }
    return false;
}

bool accounts_find(const struct accounts *accounts, enum accounts_kind kind, const char *name,
                   struct account *ret_account)
{
    const struct buffer *file = &accounts->files[kind];
    struct account found = {.id = id_parse(name)};
    char line[LINE_SIZE];
    for (size_t at = 0; line_next(file, &at, line);) {
        char *rest = line;
        const char *line_name = strsep(&rest, ":");
        (void)strsep(&rest, ":");
        uint32_t id = id_parse(strsep(&rest, ":"));
        if (found.id < USERNS_IDS ? id == found.id : strcmp(line_name, name) == 0) {
            found = (struct account){id, kind == ACCOUNTS_USERS ? id_parse(strsep(&rest, ":")) : 0};
            break;
        }
    }
    if (found.id == USERNS_IDS || found.group == USERNS_IDS) {
        return false;
    }
    *ret_account = found;
    return true;
}
