/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/decide/storage/target_needs.h"

#include <stdio.h>

/* What does not begin with a slash is the name of an image or a firmware, or a URL. */
static void add(struct target_needs *needs, const char *path, const char *name)
{
    if (path[0] == '/') {
        needs->words[needs->count++] = path;
        needs->words[needs->count++] = name;
    }
}

static void add_file(struct target_needs *needs, const char *path)
{
    add(needs, path, path);
}

void target_needs_list(const Drover__VmSpec *spec, const char *default_bridge, struct target_needs *ret_needs)
{
    *ret_needs = (struct target_needs){0};
    for (size_t i = 0; i < spec->n_nics && i < LIMIT_VM_NICS; i++) {
        const char *bridge = spec->nics[i]->bridge[0] != '\0' ? spec->nics[i]->bridge : default_bridge;
        char *path = ret_needs->bridge_texts[i][0], *name = ret_needs->bridge_texts[i][1];
        if (bridge[0] != '\0') {
            (void)snprintf(path, TARGET_NEEDS_TEXT_SIZE, "/sys/class/net/%.15s/bridge", bridge);
            (void)snprintf(name, TARGET_NEEDS_TEXT_SIZE, "bridge %.15s", bridge);
            add(ret_needs, path, name);
        }
    }
    for (size_t i = 0; i < spec->n_disks && i < LIMIT_VM_DISKS; i++) {
        if (spec->disks[i]->disk_id == 0 && !spec->disks[i]->cdrom) { /* a drive may arrive empty */
            add_file(ret_needs, spec->disks[i]->path);
            add_file(ret_needs, spec->disks[i]->key_file);
        }
    }
    add_file(ret_needs, spec->vars_disk_id == 0 ? spec->vars : "");
    add_file(ret_needs, spec->firmware);
    add_file(ret_needs, spec->kernel);
    add_file(ret_needs, spec->initrd);
}
