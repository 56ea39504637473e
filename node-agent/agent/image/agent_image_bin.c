/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/image/agent_image_bin.h"

#include <stdbool.h>
#include <string.h>

#include "base/err.h"
#include "base/log.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/storage/bin.h"
#include "node-agent/agent/image/image_context.h"
#include "node-agent/images/image_store.h"

/* The same file may have been added again since. */
static bool is_wanted(const Drover__ClusterState *record, const char *sha256)
{
    for (size_t i = 0; i < record->n_images; i++) {
        const Drover__ImageRecord *image = record->images[i];
        bool stays = image->bin_id == 0 || bin_is_held(bin_find(record, image->bin_id));
        if (stays && !image->removing && strcmp(image->sha256, sha256) == 0) {
            return true;
        }
    }
    return false;
}

static bool can_go(const struct image_context *images, const Drover__ImageRecord *image)
{
    return image->bin_id != 0 && image_store_has(images->store, image->sha256) &&
           !is_wanted(cluster_state_view(images->member->state), image->sha256);
}

/* If all of them went. */
static bool would_have_room(const struct image_context *images, uint64_t size_bytes)
{
    const Drover__ClusterState *record = cluster_state_view(images->member->state);
    struct error unused = {0};
    uint64_t bin_bytes = 0;
    for (size_t i = 0; i < record->n_images; i++) {
        bin_bytes += can_go(images, record->images[i]) ? record->images[i]->size_bytes : 0;
    }
    return image_store_room(images->store, size_bytes > bin_bytes ? size_bytes - bin_bytes : 0, &unused) == 0;
}

static const Drover__ImageRecord *find_oldest(const struct image_context *images)
{
    const Drover__ClusterState *record = cluster_state_view(images->member->state);
    const Drover__ImageRecord *oldest = NULL;
    for (size_t i = 0; i < record->n_images; i++) {
        const Drover__ImageRecord *image = record->images[i];
        if ((oldest == NULL || image->bin_id < oldest->bin_id) && can_go(images, image)) {
            oldest = image;
        }
    }
    return oldest;
}

void agent_image_bin_make_room(struct image_context *images, uint64_t size_bytes)
{
    struct error err = {0};
    const Drover__ImageRecord *image = NULL;
    if (!would_have_room(images, size_bytes)) {
        return; /* nothing is lost for a file that is refused all the same */
    }
    while (image_store_room(images->store, size_bytes, &err) != 0 && (image = find_oldest(images)) != NULL) {
        log_notice(images->member->log, "deleting image '%s' from the recycle bin on this host to free space",
                   image->name);
        image_store_remove(images->store, image->sha256);
        image_context_wake(images);
    }
}
