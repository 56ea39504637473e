/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/core/file_text.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/formats/encoding.h"
#include "base/err.h"

static int read_all(const char *path, const char *option, struct buffer *text,
                    struct error *err)
{
    FILE *file = strcmp(path, "-") == 0 ? stdin : fopen(path, "re");
    if (file == NULL) {
        int rv = -errno;
        return error_set(err, rv, "cannot open %s: %s; specify a readable file with %s",
                         path, strerror(-rv), option);
    }
    char part[4096];
    size_t got;
    int rv = 0;
    while (rv == 0 && (got = fread(part, 1, sizeof(part), file)) > 0) {
        rv = buffer_append(text, part, got);
    }
    if (rv == 0 && ferror(file)) {
        rv = errno != 0 ? -errno : -EIO;
    }
    if (file != stdin) {
        (void)fclose(file); /* was only read */
    }
    return rv == 0 ? 0
                   : error_set(err, rv, "cannot read %s: %s; check that it is a text file", path,
                               err_text(rv));
}

int file_text_read_any(const char *path, const char *option, struct buffer *text, struct error *err)
{
    CLEANUP(buffer_done) struct buffer raw;
    buffer_init(&raw, 4 * text->limit_bytes); /* UTF-16 takes twice as much, and a byte order mark */
    int rv = read_all(path, option, &raw, err);
    if (rv != 0 && rv != DROVER_ELIMIT) {
        return rv;
    }
    rv = rv != 0 ? rv : encoding_to_utf8(raw.data, raw.size, text);
    if (rv == DROVER_ELIMIT) {
        return error_set(err, rv, "%s is too large: the limit for %s is %zu bytes; shorten it, or specify another file",
                         path, option, text->limit_bytes);
    }
    if (rv != 0) {
        return error_set(err, DROVER_EBADINPUT, "cannot read %s: %s; save it as UTF-8", path, err_text(rv));
    }
    if (text->size > 0 && memchr(text->data, '\0', text->size) != NULL) {
        return error_set(err, DROVER_EBADINPUT, "%s contains a NUL byte; specify a text file, saved as UTF-8", path);
    }
    unsigned line = encoding_bad_line(text->data, text->size);
    if (line != 0) {
        return error_set(err, DROVER_EBADINPUT,
                         "%s:%u: invalid UTF-8; save the file as UTF-8", path,
                         line);
    }
    return 0;
}

int file_text_read(const char *path, const char *option, struct buffer *text, struct error *err)
{
    size_t at = text->size;
    int rv = file_text_read_any(path, option, text, err);
    while (at < text->size && isspace(text->data[at])) {
        at++;
    }
    if (rv == 0 && at == text->size && strcmp(path, "/dev/null") != 0) {
        return error_set(err, DROVER_EBADINPUT, "%s is empty; specify another file for %s",
                         strcmp(path, "-") == 0 ? "standard input" : path, option);
    }
    return rv;
}
