/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/commands/storage/disk_container.h"

#include <string.h>

#include "base/err.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/step/step_disk.h"
#include "consensus/state/backup/backup.h"
#include "consensus/state/image/image.h"
#include "consensus/state/storage/disk.h"

bool disk_container_takes_image(const Drover__ImageRecord *image)
{
    return strcmp(image->format, "tar") == 0 || strcmp(image->format, "archive") == 0;
}

/* ---- sources ----------------------------------------------------------------------- */

static int refuse_foreign(struct apply_step *step, const char *source)
{
    return step_refuse(step, DROVER_EBADINPUT, "container_disk_source_invalid",
                       "cannot create a container's disk from %s, because its host would mount a file system that it "
                       "cannot trust: use a tar archive of the files",
                       source);
}

/* `source` names it for the case that it is a VM's. */
static int check_origin(struct apply_step *step, bool container, bool from_container, const char *source)
{
    if (container == from_container) {
        return 0;
    }
    return container ? refuse_foreign(step, source)
                     : step_refuse(step, DROVER_EBADINPUT, "disk_needs_container",
                                   "cannot create a VM's disk from a container's snapshot, backup or recovery point: "
                                   "create a container from it instead");
}

int disk_container_check_new(struct apply_step *step, const Drover__DiskCreate *order, const Drover__VmSpec *spec,
                             bool *ret_container)
{
    /* An order may name several sources, so each one is checked. Those that do not exist are refused elsewhere. */
    const Drover__DiskRecord *original = order->from_disk_id != 0 ? step_disk(step, order->from_disk_id) : NULL;
    const Drover__BackupRecord *backup =
        order->backup != NULL ? backup_find(step->record, order->backup->backup_id) : NULL;
    const Drover__ImageRecord *image = image_find_name(step->record, order->image);
    bool inherits = (original != NULL && original->container) || (backup != NULL && backup->spec->container);
    bool container = spec != NULL ? spec->container : order->container || inherits;
    if (order->container && !container) {
        return step_refuse(step, DROVER_EBADINPUT, "disk_needs_container",
                           "cannot create a container's disk for VM '%s{vm}': create an ordinary disk", spec->name);
    }
    if (container && (order->receive || order->import_place != 0)) {
        return refuse_foreign(step, order->receive ? "an upload" : "an import");
    }
    if (container && image != NULL && !disk_container_takes_image(image)) {
        return refuse_foreign(step, "a disk image");
    }
    int rv = original != NULL ? check_origin(step, container, original->container, "a VM's snapshot") : 0;
    rv = rv == 0 && backup != NULL ? check_origin(step, container, backup->spec->container, "a VM's backup") : rv;
    *ret_container = container;
    return rv;
}

int disk_container_check_recovery(struct apply_step *step, const Drover__VmSpec *spec, const Drover__VmSpec *saved)
{
    return check_origin(step, spec->container, saved->container, "a VM's recovery point");
}

/* ---- guests ------------------------------------------------------------------------ */

/* A backup that excludes the root disk restores it blank. Refusing that would put the other disks out of reach. */
static bool lacks_root_source(Drover__DiskCreate *const *new_disks, size_t count)
{
    bool blank = false, restores = false;
    for (size_t i = 0; i < count; i++) {
        const Drover__DiskCreate *order = new_disks[i];
        blank = blank || (order->vm_disk == 1 && order->image[0] == '\0' && order->from_disk_id == 0 &&
                          order->version_place == 0);
        restores = restores || order->backup != NULL;
    }
    return blank && !restores;
}

static int refuse_for_vm(struct apply_step *step, const Drover__VmSpec *spec, const Drover__DiskRecord *disk)
{
    return step_refuse(step, DROVER_EBADINPUT, "disk_needs_container",
                       "cannot attach disk '%s{disk}' to VM '%s{vm}', because it is a container's disk: attach it to a "
                       "container, or use another disk",
                       disk->name, spec->name);
}

static int check_disk(struct apply_step *step, const Drover__VmSpec *spec, const Drover__DiskSpec *described)
{
    if (spec->container && described->disk[0] == '\0' && !described->cdrom) {
        return step_refuse(
            step, DROVER_EBADINPUT, "container_needs_cluster_disk",
            "container '%s{vm}' cannot use the path '%.120s' as a disk: specify a size to create a cluster "
            "disk (--disk 4G)",
            spec->name, described->path);
    }
    const Drover__DiskRecord *disk = described->disk_id != 0 ? step_disk(step, described->disk_id) : NULL;
    if (disk == NULL || !disk->container == !spec->container) {
        return 0;
    }
    return disk->container
               ? refuse_for_vm(step, spec, disk)
               : step_refuse(step, DROVER_EBADINPUT, "disk_needs_vm",
                             "cannot attach disk '%s{disk}' to container '%s{vm}', because a host mounts only disks "
                             "that were created for containers: specify a size to create one",
                             disk->name, spec->name);
}

/* A VM writes its UEFI variables to any device that it is given. */
static int check_vars(struct apply_step *step, const Drover__VmSpec *spec)
{
    size_t length = strlen(DISK_DEVICE_PREFIX);
    for (size_t i = 0; strncmp(spec->vars, DISK_DEVICE_PREFIX, length) == 0 && i < step->record->n_disks; i++) {
        const Drover__DiskRecord *disk = step->record->disks[i];
        if (disk->container && strcmp(spec->vars + length, disk->uid) == 0) {
            return refuse_for_vm(step, spec, disk);
        }
    }
    return 0;
}

int disk_container_check_spec(struct apply_step *step, const Drover__VmSpec *spec, Drover__DiskCreate *const *new_disks,
                              size_t new_count)
{
    int rv = spec->container ? 0 : check_vars(step, spec);
    for (size_t i = 0; rv == 0 && i < spec->n_disks; i++) {
        rv = check_disk(step, spec, spec->disks[i]);
    }
    if (rv == 0 && spec->container && lacks_root_source(new_disks, new_count)) {
        return step_refuse(step, DROVER_EBADINPUT, "root_disk_source_missing",
                           "the root disk of container '%s{vm}' would be empty: specify a template or an OCI image "
                           "(--container SOURCE)",
                           spec->name);
    }
    return rv;
}
