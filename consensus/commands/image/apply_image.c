/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Files that never change, of which several hosts have a copy: the cluster's images. A host
 * says which it has; who needs one that it lacks fetches it from another.
 */

#include "consensus/commands/image/apply_image.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/limits.h"
#include "consensus/commands/host/host_check.h"
#include "consensus/commands/storage/apply_bin.h"
#include "consensus/commands/command_table.h"
#include "consensus/commands/step/step.h"
#include "consensus/commands/step/step_disk.h"
#include "consensus/commands/storage/disk_container.h"
#include "consensus/placement/disk_capacity.h"
#include "consensus/spec/image_name.h"
#include "consensus/spec/text.h"
#include "consensus/state/image/image.h"
#include "consensus/state/record.h"
#include "consensus/state/storage/bin.h"
#include "consensus/state/vm/vm_hold.h"

#define BROKEN(...) (error_set(err, DROVER_EMALFORMED, __VA_ARGS__), false)

/* ---- the list in a step ------------------------------------------------------------ */

const Drover__ClusterState *apply_image_list(const struct apply_step *step)
{
    return step->images != NULL ? step->images : step->record;
}

Drover__ClusterState *apply_image_edit(struct apply_step *step)
{
    if (step->images != NULL) {
        return step->images;
    }
    const Drover__ClusterState *record = step->record;
    Drover__ClusterState *images = malloc(sizeof(*images));
    if (images == NULL) {
        return NULL;
    }
    drover__cluster_state__init(images);
    images->next_image_id = record->next_image_id == 0 ? 1 : record->next_image_id;
    /* With room for one more. */
    images->images = calloc(record->n_images + 1, sizeof(Drover__ImageRecord *));
    for (size_t i = 0; images->images != NULL && i < record->n_images; i++) {
        Drover__ImageRecord *copy = record_copy(record->images[i]);
        if (copy == NULL) {
            break;
        }
        images->images[images->n_images++] = copy;
    }
    if (images->images == NULL || images->n_images < record->n_images) {
        record_free(images);
        return NULL;
    }
    step->images = images;
    return images;
}

/* One that no host has and that is to go ends here. */
static void drop_ended(Drover__ClusterState *images)
{
    size_t kept = 0;
    for (size_t i = 0; i < images->n_images; i++) {
        if (images->images[i]->removing && images->images[i]->n_host_ids == 0) {
            record_free(images->images[i]);
        } else {
            images->images[kept++] = images->images[i];
        }
    }
    images->n_images = kept;
}

static Drover__ImageRecord *find_edit(Drover__ClusterState *images, uint64_t image_id)
{
    return (Drover__ImageRecord *)(uintptr_t)image_find(images, image_id); /* our own copy */
}

/* ---- hosts ------------------------------------------------------------------------- */

/* -ENOMEM */
static int add_host(Drover__ImageRecord *image, uint64_t host_id)
{
    uint64_t *larger = realloc(image->host_ids, (image->n_host_ids + 1) * sizeof(uint64_t));
    if (larger == NULL) {
        return -ENOMEM;
    }
    image->host_ids = larger;
    image->host_ids[image->n_host_ids++] = host_id;
    return 0;
}

static void drop_host(Drover__ImageRecord *image, uint64_t host_id)
{
    size_t kept = 0;
    for (size_t i = 0; i < image->n_host_ids; i++) {
        if (image->host_ids[i] != host_id) {
            image->host_ids[kept++] = image->host_ids[i];
        }
    }
    image->n_host_ids = kept;
}

/* No host has kept it: nothing is left that could come back. A held one may be on a host that joins again. */
static void end_in_bin(struct apply_step *step, Drover__ImageRecord *image)
{
    if (image->bin_id != 0 && !image->removing && image->n_host_ids == 0 &&
        !bin_is_held(bin_find(step->record, image->bin_id))) {
        image->removing = true;
        step_bin_drop(step, image->bin_id);
        step_event(step, EVENT_BIN_IMAGE_EVICTED, STEP_CLUSTER, .image = image->name);
    }
}

static int refuse_unknown(struct apply_step *step, uint64_t image_id)
{
    return step_refuse_field(step, DROVER_ENOTFOUND, "image_not_found", "image,disks[].image",
                             "no image has the ID %llu: see 'drover image list'", (unsigned long long)image_id);
}

int apply_image_host(struct apply_step *step, const Drover__ImageHost *order)
{
    int rv = host_check_speaker(step, order->host_id, order->incarnation);
    const Drover__ImageRecord *before = image_find(apply_image_list(step), order->image_id);
    if (rv != 0) {
        return rv;
    }
    if (before == NULL) {
        return refuse_unknown(step, order->image_id);
    }
    if (image_is_on(before, order->host_id) == !!order->has) {
        return 0;
    }
    Drover__ClusterState *images = apply_image_edit(step);
    Drover__ImageRecord *image = images != NULL ? find_edit(images, order->image_id) : NULL;
    if (image == NULL || (order->has && add_host(image, order->host_id) != 0)) {
        return -ENOMEM;
    }
    if (!order->has) {
        drop_host(image, order->host_id);
        end_in_bin(step, image);
    }
    drop_ended(images);
    return 0;
}

int apply_image_host_gone(struct apply_step *step, uint64_t host_id)
{
    bool has = false;
    for (size_t i = 0; i < step->record->n_images; i++) {
        has |= image_is_on(step->record->images[i], host_id);
    }
    Drover__ClusterState *images = has ? apply_image_edit(step) : NULL;
    for (size_t i = 0; images != NULL && i < images->n_images; i++) {
        drop_host(images->images[i], host_id);
        end_in_bin(step, images->images[i]);
    }
    if (images != NULL) {
        drop_ended(images);
    }
    return has && images == NULL ? -ENOMEM : 0;
}

/* ---- new, and removed -------------------------------------------------------------- */

static bool sha256_valid(const char *text)
{
    return strnlen(text, IMAGE_SHA256_SIZE) == IMAGE_SHA256_SIZE - 1 &&
           strspn(text, "0123456789abcdef") == IMAGE_SHA256_SIZE - 1;
}

static bool origin_valid(const char *text)
{
    return strnlen(text, IMAGE_SHA256_SIZE) < IMAGE_SHA256_SIZE && strspn(text, "0123456789abcdef") == strlen(text);
}

static int check_add(struct apply_step *step, const Drover__ImageAdd *order)
{
    int rv = host_check_speaker(step, order->host_id, order->incarnation);
    if (rv != 0) {
        return rv;
    }
    if (!image_name_valid(order->name)) {
        return step_refuse_field(
            step, DROVER_EBADINPUT, "name_invalid", "name",
            "invalid image name '%.70s': use 1 to %d letters, digits, '.', '_', '+' and '-', starting "
            "with a letter or digit",
            order->name, LIMIT_IMAGE_NAME_SIZE - 1);
    }
    if (image_find_name(apply_image_list(step), order->name) != NULL) {
        return step_refuse_field(step, DROVER_EEXISTS, "image_exists", "name",
                                 "image '%s{image}' already exists: choose another name (--name), or remove it first "
                                 "(drover image remove %s)",
                                 order->name, order->name);
    }
    if (!sha256_valid(order->sha256) || order->size_bytes == 0 ||
        !text_word_valid(order->format, 16)) {
        return step_refuse(step, DROVER_EBADINPUT, "image_invalid",
                           "a new image needs a checksum, a size and a format");
    }
    return apply_image_list(step)->n_images < LIMIT_IMAGES
               ? 0
               : step_refuse(step, DROVER_ELIMIT, "image_limit",
                             "the cluster has reached its limit of %d images: remove one first",
                             LIMIT_IMAGES);
}

int apply_image_add(struct apply_step *step, const Drover__ImageAdd *order)
{
    int rv = check_add(step, order);
    if (rv != 0) {
        return rv;
    }
    Drover__ClusterState *images = apply_image_edit(step);
    Drover__ImageRecord *image = images != NULL ? malloc(sizeof(*image)) : NULL;
    if (image == NULL) {
        return -ENOMEM;
    }
    drover__image_record__init(image);
    image->image_id = images->next_image_id++;
    images->images[images->n_images++] = image;
    image->size_bytes = order->size_bytes;
    image->disk_bytes = order->disk_bytes;
    image->passing = order->passing;
    image->created_unix_ms = step->command->at_unix_ms;
    step_set_string(step, &image->name, order->name);
    step_set_string(step, &image->sha256, order->sha256);
    step_set_string(step, &image->format, order->format);
    if (step->record->level >= 2 && origin_valid(order->origin)) {
        step_set_string(step, &image->origin, order->origin);
    }
    if (strlen(order->label) < LIMIT_NAME_SIZE && text_line_valid(order->label)) {
        step_set_string(step, &image->label, order->label);
    }
    step->result->result_id = image->image_id;
    if (!order->passing) {
        step_event(step, EVENT_IMAGE_ADDED, STEP_SUBJECT(.host_id = order->host_id), .image = image->name);
    }
    return add_host(image, order->host_id) != 0 || step->no_memory ? -ENOMEM : 0;
}

static bool spec_names(const Drover__VmSpec *spec, const char *name)
{
    const char *named = NULL;
    for (unsigned i = 0; spec != NULL && (named = image_in_spec(spec, i)) != NULL; i++) {
        if (strcmp(named, name) == 0) {
            return true;
        }
    }
    return false;
}

static int check_delete(struct apply_step *step, const Drover__ImageRecord *image)
{
    for (size_t i = 0; i < step->record->n_vms; i++) {
        const Drover__VmRecord *vm = step_vm_at(step, i);
        const Drover__VmSpec *next = vm->next_start != NULL ? vm->next_start->spec : NULL;
        if (spec_names(vm->spec, image->name) || spec_names(next, image->name) ||
            spec_names(vm_hold_previous(vm), image->name)) {
            bool disc = strcmp(vm->spec->kernel, image->name) != 0 && strcmp(vm->spec->initrd, image->name) != 0;
            return step_refuse(
                step, DROVER_EINUSE, "image_in_use",
                disc ? "image '%s{image}' is in use by VM '%s{vm}': eject it first ('drover vm set %s --eject %s')"
                     : "image '%s' is in use by VM '%s{vm}', which boots from it: set another kernel for %s "
                       "first, or delete the VM",
                image->name, vm->spec->name, vm->spec->name, image->name);
        }
    }
    for (size_t i = 0; i < step->record->n_disks; i++) {
        const Drover__DiskRecord *disk = step_disk(step, step->record->disks[i]->disk_id);
        if (disk->image_id == image->image_id && !disk->removing && disk->bin_id == 0) {
            return step_refuse(
                step, DROVER_EINUSE, "image_in_use",
                "disk '%s{disk}' is still being created from image '%s{image}': wait until it is ready, or delete it",
                disk->name, image->name);
        }
    }
    return 0;
}

/* -ENOMEM */
static int remove_image(struct apply_step *step, uint64_t image_id)
{
    Drover__ClusterState *images = apply_image_edit(step);
    if (images == NULL) {
        return -ENOMEM;
    }
    Drover__ImageRecord *image = find_edit(images, image_id);
    image->removing = true;
    if (!image->passing) {
        step_event(step, EVENT_IMAGE_REMOVED, STEP_CLUSTER, .image = image->name);
    }
    drop_ended(images);
    return 0;
}

/* Its hosts keep it for a while. */
static int bin_image(struct apply_step *step, uint64_t image_id)
{
    Drover__ClusterState *images = apply_image_edit(step);
    if (images == NULL || apply_bin_add(step, NULL) != 0) {
        return -ENOMEM;
    }
    Drover__ImageRecord *image = find_edit(images, image_id);
    image->bin_id = step->index;
    step_event(step, EVENT_IMAGE_REMOVED_TO_BIN, STEP_CLUSTER, .image = image->name);
    return step->no_memory ? -ENOMEM : 0;
}

int apply_image_delete(struct apply_step *step, const Drover__ImageDelete *order)
{
    const Drover__ImageRecord *image = image_find(apply_image_list(step), order->image_id);
    if (image == NULL || image->removing || image->bin_id != 0) {
        return refuse_unknown(step, order->image_id);
    }
    step->result->result_id = order->image_id;
    int rv = check_delete(step, image);
    return rv != 0                                      ? rv
           : image->passing || !apply_bin_is_used(step) ? remove_image(step, order->image_id)
                                                        : bin_image(step, order->image_id);
}

int apply_image_back(struct apply_step *step, uint64_t image_id, const char *name)
{
    Drover__ClusterState *images = apply_image_edit(step);
    if (images == NULL) {
        return -ENOMEM;
    }
    Drover__ImageRecord *image = find_edit(images, image_id);
    image->bin_id = 0;
    step_set_string(step, &image->name, name);
    return step->no_memory ? -ENOMEM : 0;
}

int apply_image_empty_bin(struct apply_step *step, uint64_t bin_id)
{
    const Drover__ClusterState *before = apply_image_list(step);
    bool has = false;
    for (size_t i = 0; i < before->n_images; i++) {
        has |= before->images[i]->bin_id == bin_id;
    }
    Drover__ClusterState *images = has ? apply_image_edit(step) : NULL;
    for (size_t i = 0; images != NULL && i < images->n_images; i++) {
        images->images[i]->removing |= images->images[i]->bin_id == bin_id;
    }
    if (images != NULL) {
        drop_ended(images);
    }
    return has && images == NULL ? -ENOMEM : 0;
}

int apply_image_release(struct apply_step *step, uint64_t image_id, uint64_t disk_id)
{
    const Drover__ImageRecord *image = image_id != 0 ? image_find(apply_image_list(step), image_id) : NULL;
    for (size_t i = 0; image != NULL && i < step->record->n_disks; i++) {
        const Drover__DiskRecord *disk = step_disk(step, step->record->disks[i]->disk_id);
        if (disk->disk_id != disk_id && disk->image_id == image_id) {
            return 0;
        }
    }
    return image != NULL && image->passing && !image->removing ? remove_image(step, image_id) : 0;
}

/* ---- those who use them ------------------------------------------------------------ */

static int refuse_unnamed(struct apply_step *step, const char *name)
{
    return step_refuse_field(
        step, DROVER_EBADINPUT, "image_not_found", "image,disks[].image",
        "image '%.70s{image}' does not exist: see 'drover image list'; a path on the hosts must start with '/'", name);
}

/* A disk that is made of an image has its size, or more. */
static int size_disk(struct apply_step *step, Drover__DiskCreate *order, bool container)
{
    char least[DISK_SIZE_TEXT_SIZE], given[DISK_SIZE_TEXT_SIZE];
    if (order->image[0] == '\0') {
        return 0;
    }
    const Drover__ImageRecord *image = image_find_name(apply_image_list(step), order->image);
    if (image == NULL) {
        return refuse_unnamed(step, order->image);
    }
    if (container && disk_container_takes_image(image)) {
        return order->size_bytes != 0
                   ? 0
                   : step_refuse(step, DROVER_EBADINPUT, "disk_size_missing",
                                 "image '%s{image}' is an archive, which has no disk size: specify one (--disk 4G)",
                                 image->name);
    }
    if (step->record->level >= 3 && strcmp(image->format, "tar") == 0) {
        return step_refuse(
            step, DROVER_EBADINPUT, "image_unsuitable",
            "image '%s{image}' is a tar archive, not a disk image: create a container from it (--container %s)",
            image->name, image->name);
    }
    uint64_t size_bytes = (image->disk_bytes + DISK_SIZE_STEP - 1) / DISK_SIZE_STEP * DISK_SIZE_STEP;
    if (size_bytes == 0) {
        bool packed = strcmp(image->format, "archive") == 0;
        return step_refuse(step, DROVER_EBADINPUT, "image_unsuitable", "image '%s{image}' %s", image->name,
                           packed ? "is compressed: unpack it and add its contents" : "is a kernel, not a disk image");
    }
    if (order->size_bytes != 0 && order->size_bytes < size_bytes) {
        return step_refuse(
            step, DROVER_EBADINPUT, "image_too_large",
            "the disk in image '%s{image}' has %s and does not fit into %s: specify a larger size, or omit the size",
            image->name, disk_capacity_size_text(size_bytes, least), disk_capacity_size_text(order->size_bytes, given));
    }
    order->size_bytes = order->size_bytes == 0 ? size_bytes : order->size_bytes;
    return 0;
}

static int describe(struct apply_step *step, const Drover__VmSpec *spec, Drover__DiskCreate **disks, size_t count)
{
    const char *name = NULL;
    int rv = 0;
    for (size_t i = 0; rv == 0 && i < count; i++) {
        rv = size_disk(step, disks[i], spec != NULL && spec->container);
    }
    for (unsigned i = 0; rv == 0 && spec != NULL && (name = image_in_spec(spec, i)) != NULL; i++) {
        const Drover__ImageRecord *image = image_find_name(apply_image_list(step), name);
        bool packed = image != NULL && step->record->level >= 2 && strcmp(image->format, "archive") == 0 &&
                      name != spec->initrd && name != spec->kernel;
        rv = image == NULL ? refuse_unnamed(step, name)
             : packed
                 ? step_refuse(
                       step, DROVER_EBADINPUT, "image_compressed",
                       "image '%s{image}' is compressed and cannot be used as a CD-ROM: unpack it and add its contents",
                       name)
                 : 0;
    }
    return rv;
}

int apply_image_describe(struct apply_step *step, Drover__Command *command)
{
    switch (command->what_case) {
    case DROVER__COMMAND__WHAT_DISK_CREATE:
        return size_disk(step, command->disk_create, command->disk_create->container);
    case DROVER__COMMAND__WHAT_VM_CREATE:
        return describe(step, command->vm_create->spec, command->vm_create->new_disks, command->vm_create->n_new_disks);
    case DROVER__COMMAND__WHAT_VM_UPDATE:
        return describe(step, command->vm_update->spec, command->vm_update->new_disks, command->vm_update->n_new_disks);
    case DROVER__COMMAND__WHAT_VM_RESTART:
        return describe(step, command->vm_restart->spec, command->vm_restart->new_disks,
                        command->vm_restart->n_new_disks);
    default:
        return 0;
    }
}

bool apply_images_valid(const Drover__ClusterState *record, struct error *err)
{
    if (record->n_images > LIMIT_IMAGES) {
        return BROKEN("too many images");
    }
    for (size_t i = 0; i < record->n_images; i++) {
        const Drover__ImageRecord *image = record->images[i];
        if (image->image_id == 0 || image->image_id >= record->next_image_id ||
            (i > 0 && record->images[i - 1]->image_id >= image->image_id)) {
            return BROKEN("the image IDs are not in order");
        }
        if (!image_name_valid(image->name) || !sha256_valid(image->sha256)) {
            return BROKEN("image %llu has no name or checksum", (unsigned long long)image->image_id);
        }
        if (!image->removing && image->bin_id == 0 && image_find_name(record, image->name) != image) {
            return BROKEN("two images have the name '%s'", image->name);
        }
        for (size_t j = 0; j < image->n_host_ids; j++) {
            if (record_host_position(record, image->host_ids[j]) < 0) {
                return BROKEN("image '%s' is on a host that does not exist", image->name);
            }
        }
    }
    return true;
}
