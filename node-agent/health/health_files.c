/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/health/health_files.h"

#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/file.h"
#include "consensus/spec/text.h"
#include "consensus/state/monitor/health.h"

const char *health_files_line(const char *folder, const char *name, char ret_line[HEALTH_FILES_LINE_SIZE])
{
    char path[HEALTH_FILES_PATH_SIZE];
    (void)snprintf(path, sizeof(path), "%s/%s", folder, name);
    (void)file_read_line(path, ret_line, HEALTH_FILES_LINE_SIZE); /* empty after an error */
    return ret_line;
}

bool health_files_says(const char *folder, const char *name, const char *text)
{
    char line[HEALTH_FILES_LINE_SIZE];
    return strcmp(health_files_line(folder, name, line), text) == 0;
}

json_int_t health_files_number(const char *folder, const char *name)
{
    char line[HEALTH_FILES_LINE_SIZE];
    long long number = strtoll(health_files_line(folder, name, line), NULL, 10);
    return number > 0 && number < LLONG_MAX / 4 ? number : 0; /* a few may be added */
}

json_int_t health_files_field(const char *folder, const char *name, const char *start, const char *key)
{
    char path[HEALTH_FILES_PATH_SIZE], line[HEALTH_FILES_LINE_SIZE];
    long long number = 0;
    (void)snprintf(path, sizeof(path), "%s/%s", folder, name);
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return 0;
    }
    while (fgets(line, sizeof(line), file) != NULL) {
        const char *at = strncmp(line, start, strlen(start)) == 0 ? strstr(line, key) : NULL;
        if (at != NULL) {
            number = strtoll(at + strlen(key), NULL, 10);
            break;
        }
    }
    (void)fclose(file);                                          /* only read */
    return number > 0 && number < LLONG_MAX / 1024 ? number : 0; /* many may be added */
}

size_t health_files_find(const char *folder, const char *pattern, glob_t *ret_found)
{
    char path[HEALTH_FILES_PATH_SIZE];
    (void)snprintf(path, sizeof(path), "%s/%s", folder, pattern);
    *ret_found = (glob_t){0};
    return glob(path, 0, NULL, ret_found) == 0 ? ret_found->gl_pathc : 0;
}

const char *health_files_target(const char *folder, const char *name, char ret_line[HEALTH_FILES_LINE_SIZE])
{
    char path[HEALTH_FILES_PATH_SIZE];
    (void)snprintf(path, sizeof(path), "%s/%s", folder, name);
    CLEANUP(cleanup_free) char *real = realpath(path, NULL);
    (void)snprintf(ret_line, HEALTH_FILES_LINE_SIZE, "%s", real != NULL ? health_files_name(real) : "");
    return ret_line;
}

const char *health_files_name(const char *path)
{
    const char *last = strrchr(path, '/');
    return last != NULL ? last + 1 : path;
}

json_t *health_files_text(const char *format, ...)
{
    char text[HEALTH_LINE_SIZE], line[HEALTH_TEXT_SIZE];
    va_list values;
    va_start(values, format);
    (void)vsnprintf(text, sizeof(text), format, values);
    va_end(values);
    text_for_people(text, line, sizeof(line));
    return json_string(line);
}
