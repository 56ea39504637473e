/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/vm/spec_access.h"

#include <stdbool.h>
#include <string.h>

#include "consensus/spec/text.h"

static bool has_item(const char *list, const char *separator, const char *item, size_t length)
{
    while (*list != '\0') {
        size_t own = strcspn(list, separator);
        if (own == length && memcmp(list, item, length) == 0) {
            return true;
        }
        list += own + (list[own] != '\0');
    }
    return false;
}

static bool drops_item(const char *before, const char *after, const char *separator)
{
    while (*before != '\0') {
        size_t length = strcspn(before, separator);
        if (length > 0 && !has_item(after, separator, before, length)) {
            return true;
        }
        before += length + (before[length] != '\0');
    }
    return false;
}

/* A CD-ROM holds installation media, and grants nothing. */
static bool drops_disk(const Drover__VmSpec *before, const Drover__VmSpec *after)
{
    bool kept = true;
    for (size_t i = 0; kept && i < before->n_disks; i++) {
        const Drover__DiskSpec *old = before->disks[i];
        kept = old->cdrom || old->leaves;
        for (size_t k = 0; !kept && k < after->n_disks; k++) {
            const Drover__DiskSpec *disk = after->disks[k];
            kept = strcmp(old->path, disk->path) == 0 && (old->readonly || !(disk->readonly || disk->cdrom));
        }
    }
    return !kept;
}

static bool drops_network(const Drover__VmSpec *before, const Drover__VmSpec *after)
{
    bool kept = true;
    for (size_t i = 0; kept && i < before->n_nics; i++) {
        const Drover__NicSpec *old = before->nics[i];
        kept = old->leaves;
        for (size_t k = 0; !kept && k < after->n_nics; k++) {
            const Drover__NicSpec *nic = after->nics[k];
            kept = strcmp(old->bridge, nic->bridge) == 0 && old->vlan == nic->vlan && (!old->any_mac || nic->any_mac) &&
                   (!old->cluster_ports || nic->cluster_ports);
        }
    }
    return !kept;
}

static bool drops_permission(const Drover__ClusterState *record, const char *before, const char *after)
{
    for (size_t i = 0; i < record->n_rights; i++) {
        const Drover__Right *right = record->rights[i];
        if (right->vm_id == 0 && text_list_has(before, right->tag) && !text_list_has(after, right->tag)) {
            return true;
        }
    }
    return false;
}

const char *spec_access_revoked(const Drover__ClusterState *record, const Drover__VmSpec *before,
                                const Drover__VmSpec *after)
{
    const struct {
        const char *field;
        bool revoked;
    } rows[] = {
        {"disks", drops_disk(before, after)},
        {"nics", drops_network(before, after)},
        {"usb", drops_item(before->usb, after->usb, ",")},
        {"host_paths", drops_item(before->host_paths, after->host_paths, ",")},
        {"devices", drops_item(before->devices, after->devices, ",")},
        {"vsock_cid", before->vsock_cid != 0 && after->vsock_cid == 0},
        {"tags", drops_permission(record, before->tags, after->tags)},
        {"ssh_keys", drops_item(before->ssh_keys, after->ssh_keys, "\n")},
        {"user", before->ssh_keys[0] != '\0' && strcmp(before->user, after->user) != 0},
        /* These three may hold credentials. */
        {"user_data", drops_item(before->user_data, after->user_data, "\n")},
        {"env", drops_item(before->env, after->env, "\n")},
        {"tpm", before->tpm && !after->tpm},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        if (rows[i].revoked) {
            return rows[i].field;
        }
    }
    return NULL;
}
