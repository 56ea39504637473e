/* SPDX-License-Identifier: Apache-2.0 */
/* What a VM's description tells cloud-init in its guest. */
#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/limits.h"
#include "consensus/events/refusal.h"
#include "consensus/spec/text.h"
#include "consensus/spec/vm_spec.h"
#include "consensus/spec/vm_static_ip.h"

/* Text of several lines that a program of the guest reads. */
static int check_text(const char *field, const char *text, struct error *err)
{
    if (strnlen(text, LIMIT_USER_DATA_SIZE) == LIMIT_USER_DATA_SIZE) {
        return error_blame(err, refusal_set(err, REFUSAL(CLOUD_INIT_TOO_LONG), field, LIMIT_USER_DATA_SIZE - 1), field);
    }
    return text_lines_valid(text) ? 0 : error_blame(err, refusal_set(err, REFUSAL(CLOUD_INIT_NOT_TEXT), field), field);
}

/* As useradd takes it (shadow-utils, man 8 useradd). */
static bool user_valid(const char *user)
{
    size_t size = strlen(user);
    return size <= 32 && strspn(user, "abcdefghijklmnopqrstuvwxyz0123456789_-") == size &&
           user[0] != '-' && (user[0] < '0' || user[0] > '9') && strcmp(user, "root") != 0;
}

static int check_keys(const char *keys, struct error *err)
{
    int rv = check_text("ssh_keys", keys, err);
    for (const char *line = keys; rv == 0 && *line != '\0';) {
        size_t size = strcspn(line, "\n");
        bool private = size >= 10 && strncmp(line, "-----BEGIN", 10) == 0;
        if (private || (size > 0 && line[0] != '#' && memchr(line, ' ', size) == NULL)) {
            return refusal_set(err, REFUSAL(SSH_KEY_INVALID), (int)(size < 20 ? size : 20), line);
        }
        line += size + (line[size] == '\n' ? 1 : 0);
    }
    return rv;
}

bool vm_cloud_wanted(const Drover__VmSpec *spec)
{
    return !spec->container && (spec->ssh_keys[0] != '\0' || spec->user[0] != '\0' || spec->user_data[0] != '\0' ||
                                vm_static_ip_wanted(spec));
}

int vm_cloud_check(const Drover__VmSpec *spec, struct error *err)
{
    if (!user_valid(spec->user)) {
        return refusal_set(err, REFUSAL(CLOUD_INIT_USER_INVALID), spec->user);
    }
    if (spec->instance_id[0] != '\0' && !text_word_valid(spec->instance_id, INSTANCE_ID_SIZE)) {
        return refusal_set(err, REFUSAL(INSTANCE_ID_INVALID), spec->instance_id, INSTANCE_ID_SIZE - 1);
    }
    if (vm_cloud_wanted(spec) && spec->n_disks >= LIMIT_VM_DISKS) {
        return refusal_set(err, REFUSAL(CLOUD_INIT_DISK_LIMIT), spec->name, spec->n_disks);
    }
    int rv = check_keys(spec->ssh_keys, err);
    rv = rv != 0 ? rv : vm_static_ip_check(spec, err);
    return rv != 0 ? rv : check_text("user_data", spec->user_data, err);
}
