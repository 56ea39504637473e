/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Disks that are to have an image's data: one host of each gets the task to fill it, and another
 * one when that is lost. An image that was sent for a disk which was never made is removed.
 */
#include "consensus/state/cluster_state.h"
#include "consensus/state/image/image.h"
#include "consensus/state/storage/disk.h"
#include "node-agent/decide/leader/controller_private.h"

#define AFTER_ASK_MS 2000u
#define LOOK_MS      60000u
#define UNUSED_MS    (10u * 60 * 1000)
#define ASK_MOST     8u

/* A host that could fill it now: best one that has the image. 0: none. */
static uint64_t choose(const struct controller *controller, const Drover__ClusterState *record,
                       const Drover__DiskRecord *disk, uint64_t now_ms)
{
    const Drover__ImageRecord *image = image_find(record, disk->image_id);
    uint64_t chosen = 0, host_ids[LIMIT_HOSTS];
    for (size_t i = 0, count = disk_usable_hosts(record, disk, host_ids); image != NULL && i < count; i++) {
        if (controller_host_usable(controller, host_ids[i], now_ms) &&
            (chosen == 0 || image_is_on(image, host_ids[i]))) {
            chosen = host_ids[i];
        }
    }
    return chosen;
}

static void begin(struct controller *controller, const Drover__DiskRecord *disk, uint64_t host_id)
{
    Drover__DiskTaskBegin task = DROVER__DISK_TASK_BEGIN__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    task.disk_id = disk->disk_id;
    task.kind = DROVER__DISK_TASK_KIND__DISK_TASK_KIND_FILL;
    task.host_id = host_id;
    command.what_case = DROVER__COMMAND__WHAT_DISK_TASK_BEGIN;
    command.disk_task_begin = &task;
    (void)controller_propose(controller, &command); /* refused or lost: the next look sees it */
}

static uint64_t find_unused(const Drover__ClusterState *record)
{
    for (size_t i = 0; i < record->n_images; i++) {
        const Drover__ImageRecord *image = record->images[i];
        bool used = !image->passing || image->removing;
        for (size_t j = 0; !used && j < record->n_disks; j++) {
            used = record->disks[j]->image_id == image->image_id;
        }
        if (!used) {
            return image->image_id;
        }
    }
    return 0;
}

static void drop_unused(struct controller *controller, const Drover__ClusterState *record, uint64_t now_ms)
{
    uint64_t image_id = find_unused(record);
    if (image_id != controller->unused_image_id) {
        controller->unused_image_id = image_id;
        controller->unused_since_ms = now_ms;
    } else if (image_id != 0 && now_ms - controller->unused_since_ms >= UNUSED_MS) {
        Drover__ImageDelete order = DROVER__IMAGE_DELETE__INIT;
        Drover__Command command = DROVER__COMMAND__INIT;
        order.image_id = image_id;
        command.what_case = DROVER__COMMAND__WHAT_IMAGE_DELETE;
        command.image_delete = &order;
        (void)controller_propose(controller, &command);
    }
}

uint32_t controller_images(struct controller *controller, const struct cluster_state *state, uint64_t now_ms)
{
    const Drover__ClusterState *record = cluster_state_view(state);
    unsigned asked = 0;
    if (record->n_images == 0) {
        return UINT32_MAX;
    }
    if (now_ms < controller->images_ms) {
        return (uint32_t)(controller->images_ms - now_ms);
    }
    for (size_t i = 0; i < record->n_disks && asked < ASK_MOST; i++) {
        const Drover__DiskRecord *disk = record->disks[i];
        bool waits =
            disk->image_id != 0 && disk->task == NULL && disk->fault[0] == '\0' && !disk->removing && disk->bin_id == 0;
        uint64_t host_id = waits ? choose(controller, record, disk, now_ms) : 0;
        if (host_id != 0) {
            begin(controller, disk, host_id);
            asked++;
        }
    }
    drop_unused(controller, record, now_ms);
    controller->images_ms = asked > 0 ? now_ms + AFTER_ASK_MS : 0;
    return asked > 0 ? AFTER_ASK_MS : LOOK_MS;
}
