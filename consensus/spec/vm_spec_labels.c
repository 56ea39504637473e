/* SPDX-License-Identifier: Apache-2.0 */
/* Validates a VM's description and tags. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/id.h"
#include "base/limits.h"
#include "consensus/events/refusal.h"
#include "consensus/spec/text.h"
#include "consensus/spec/vm_spec.h"

static int check_tags(const char *tags, struct error *err)
{
    unsigned count = 0;
    for (const char *at = tags; *at != '\0'; count++) {
        char tag[LIMIT_NAME_SIZE] = "";
        size_t length = strcspn(at, ",");
        if (length < sizeof(tag)) {
            memcpy(tag, at, length);
        }
        at += length;
        if (!id_name_valid(tag) || (at[0] == ',' && at[1] == '\0')) {
            return refusal_set(err, REFUSAL(TAGS_INVALID), tags);
        }
        at += at[0] == ',';
        if (text_list_has(at, tag)) {
            return refusal_set(err, REFUSAL(TAG_DUPLICATE), tag);
        }
    }
    return count <= LIMIT_VM_TAGS ? 0 : refusal_set(err, REFUSAL(TAG_LIMIT), count, LIMIT_VM_TAGS);
}

int vm_spec_labels_check(const Drover__VmSpec *spec, struct error *err)
{
    if (strnlen(spec->description, LIMIT_DESCRIPTION_SIZE) == LIMIT_DESCRIPTION_SIZE) {
        return refusal_set(err, REFUSAL(DESCRIPTION_TOO_LONG), spec->name, LIMIT_DESCRIPTION_SIZE - 1);
    }
    if (!text_lines_valid(spec->description)) {
        return refusal_set(err, REFUSAL(DESCRIPTION_NOT_TEXT), spec->name);
    }
    return check_tags(spec->tags, err);
}
