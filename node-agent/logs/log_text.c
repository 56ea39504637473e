/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/logs/log_text.h"

#include <string.h>

#include "base/text.h"

void log_text_filter(char *text, bool (*keeps)(void *owner, const char *line), void *owner)
{
    char *to = text;
    for (char *line = text, *next = NULL; *line != '\0'; line = next) {
        size_t size = strcspn(line, "\n");
        bool ends = line[size] == '\n';
        next = line + size + ends;
        line[size] = '\0';
        if (keeps(owner, line)) {
            memmove(to, line, size);
            to += size;
            if (ends) {
                *to++ = '\n';
            }
        }
    }
    *to = '\0';
}

static bool has_no_login(void *owner, const char *line)
{
    (void)owner;
    for (const char *at = strstr(line, "//"); at != NULL; at = strstr(at + 2, "//")) {
        if (at[2 + strcspn(at + 2, " /\t'\"@")] == '@') {
            return false;
        }
    }
    return true;
}

void log_text_clean(char *text)
{
    log_text_filter(text, has_no_login, NULL);
    for (char *at = text; *at != '\0';) {
        size_t length = text_utf8_length((const unsigned char *)at);
        bool control = ((unsigned char)*at < ' ' && *at != '\n' && *at != '\t') || *at == 0x7f ||
                       ((unsigned char)at[0] == 0xc2 && (unsigned char)at[1] < 0xa0);
        if (length == 0 || control) {
            memset(at, '?', length > 0 ? length : 1);
        }
        at += length > 0 ? length : 1;
    }
}

void log_text_drop_vm_names(char *text)
{
    static const char field[] = " vm=";
    char *to = text;
    for (const char *at = text; *at != '\0';) {
        if (strncmp(at, field, strlen(field)) == 0) {
            at += strlen(field);
            at += strspn(at, "abcdefghijklmnopqrstuvwxyz0123456789-");
        } else {
            *to++ = *at++;
        }
    }
    *to = '\0';
}
