/* SPDX-License-Identifier: Apache-2.0 */
/* Which descriptions of VMs are for administrators. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "consensus/spec/image_name.h"
#include "consensus/state/image/image.h"
#include "node-agent/api/auth/api_access.h"
#include "node-agent/api/core/api_error.h"
#include "node-agent/api/json/json_reader.h"
#include "proto/spec_fields.h"

/* Whether it is as before, or not set. */
static bool is_kept(const void *is, const void *wanted, const struct spec_field *field)
{
    if (field->kind != SPEC_TEXT) {
        uint64_t value = spec_number(wanted, field);
        return value == 0 || (is != NULL && value == spec_number(is, field));
    }
    const char *text = spec_text(wanted, field);
    return text[0] == '\0' || (field->filled_in && strcmp(text, "auto") == 0) ||
           (is != NULL && strcmp(text, spec_text(is, field)) == 0);
}

/* Boots from an image of the cluster's, or by a firmware that Drover brings. */
static bool is_of_cluster(const void *wanted, const struct spec_field *field)
{
    const char *text = field->kind == SPEC_TEXT ? spec_text(wanted, field) : "/";
    return strcmp(field->name, "firmware") == 0
               ? strcmp(text, "bios") == 0 || strcmp(text, "uefi") == 0
               : (strcmp(field->name, "kernel") == 0 || strcmp(field->name, "initrd") == 0) &&
                     image_name_valid(text);
}

/* The first field that only an administrator may set so; NULL: none. */
static const char *foreign(const void *is, const void *wanted, struct spec_table table)
{
    for (size_t i = 0; i < table.count; i++) {
        const struct spec_field *field = &table.fields[i];
        if (field->role != SPEC_OPERATOR && !is_kept(is, wanted, field) && !is_of_cluster(wanted, field)) {
            return field->name;
        }
    }
    return NULL;
}

/* What makes more of a host's file than the VM had of it; NULL: nothing. By another format its content would name further files. */
static const char *widened(const Drover__DiskSpec *is, const Drover__DiskSpec *disk)
{
    bool format_kept = disk->format[0] == '\0' || strcmp(disk->format, "auto") == 0 || strcmp(disk->format, is->format) == 0;
    bool written = is->readonly && !disk->readonly && !disk->cdrom;
    return !format_kept ? "format" : is->cdrom && !disk->cdrom ? "cdrom" : written ? "readonly" : NULL;
}

static const char *foreign_of_disk(const Drover__VmSpec *is, const Drover__DiskSpec *disk)
{
    Drover__DiskSpec drive = *disk;
    if (disk->cdrom && image_name_valid(disk->path)) {
        drive.path = (char *)(uintptr_t) ""; /* an image */
    }
    const char *name = foreign(NULL, &drive, spec_disk());
    for (size_t i = 0; name != NULL && is != NULL && i < is->n_disks; i++) {
        if (foreign(is->disks[i], &drive, spec_disk()) == NULL) {
            name = widened(is->disks[i], disk);
        }
    }
    return name;
}

/* Without its VLAN, a card would be in all networks of its bridge. */
static bool same_network(const Drover__NicSpec *is, const Drover__NicSpec *nic)
{
    return is->vlan == nic->vlan && strcmp(is->bridge, nic->bridge) == 0;
}

static const char *foreign_of_nic(const Drover__VmSpec *is, const Drover__NicSpec *nic)
{
    const char *name = foreign(NULL, nic, spec_nic());
    for (size_t i = 0; name != NULL && is != NULL && i < is->n_nics; i++) {
        if (same_network(is->nics[i], nic)) {
            name = foreign(is->nics[i], nic, spec_nic());
        }
    }
    return name;
}

int api_role_describes(const Drover__VmSpec *is, const Drover__VmSpec *wanted, struct error *err)
{
    char where[32] = "";
    const char *name = foreign(is, wanted, spec_vm());
    for (size_t i = 0; name == NULL && i < wanted->n_disks; i++) {
        name = foreign_of_disk(is, wanted->disks[i]);
        (void)snprintf(where, sizeof(where), "disks[%zu].", i);
    }
    for (size_t i = 0; name == NULL && i < wanted->n_nics; i++) {
        name = foreign_of_nic(is, wanted->nics[i]);
        (void)snprintf(where, sizeof(where), "nics[%zu].", i);
    }
    if (name == NULL) {
        return 0;
    }
    char field[ERROR_FIELD_SIZE];
    (void)snprintf(field, sizeof(field), ERROR_CERTAIN "%s%s", where, name);
    return error_refuse_field(err, API_EROLE, "field_needs_admin", field,
                              "%s: specifying files, devices or networks of hosts requires the role admin; "
                              "operators can use cluster disks and images",
                              name);
}
