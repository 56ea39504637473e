/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/image/agent_image_fetch.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "consensus/state/cluster_state.h"
#include "node-agent/agent/image/agent_image_bin.h"
#include "node-agent/agent/image/image_context.h"
#include "node-agent/decide/image/image_plan.h"
#include "node-agent/images/image_store.h"
#include "node-agent/peers/propose.h"

#define CHUNK_MS 30000u /* for a piece of an image to come */

struct agent_image_fetch {
    struct image_context *images;
    uint64_t image_id; /* 0: none */
    uint64_t source_id, again_ms;
    struct image_upload *upload;
    char text[ERROR_TEXT_SIZE]; /* why it did not go on last; "" */
};

static void ask_piece(struct agent_image_fetch *fetch);

static void failed(struct agent_image_fetch *fetch, const char *text)
{
    const Drover__ImageRecord *image = image_find(cluster_state_view(fetch->images->member->state), fetch->image_id);
    if (strcmp(fetch->text, text) != 0) {
        (void)snprintf(fetch->text, sizeof(fetch->text), "%s", text);
        log_warn(fetch->images->member->log, "cannot download image=%s: %s", image != NULL ? image->name : "?", text);
    }
    if (fetch->upload != NULL) {
        image_upload_drop(TAKE(fetch->upload));
    }
    fetch->image_id = 0;
    fetch->again_ms = clock_now_ms() + fetch->images->member->timing.retry_ms;
    image_context_wake(fetch->images);
}

static void on_fetched(void *owner, int error, const char *text, const struct image_facts *facts)
{
    struct agent_image_fetch *fetch = owner;
    (void)facts;
    if (error != 0) {
        failed(fetch, text);
        return;
    }
    fetch->image_id = fetch->source_id = 0;
    fetch->upload = NULL; /* it is gone with this */
    fetch->text[0] = '\0';
    image_context_wake(fetch->images);
}

static void on_piece_written(void *owner, int error, const char *text)
{
    struct agent_image_fetch *fetch = owner;
    if (error != 0) {
        failed(fetch, text);
    } else {
        ask_piece(fetch);
    }
}

static void on_piece(void *owner, const struct propose_answer *answer)
{
    struct agent_image_fetch *fetch = owner;
    if (fetch->images->closing) {
        return; /* all was dropped then */
    }
    if (answer->error != 0 || answer->status != 200) {
        failed(fetch, answer->error != 0 ? answer->text : "the other host does not have it");
        return;
    }
    uint64_t offset = image_upload_size(fetch->upload);
    int rv = answer->body_size == 0
                 ? -EIO
                 : image_upload_write(fetch->upload, offset, answer->body, answer->body_size, on_piece_written, fetch);
    if (rv != 0) {
        failed(fetch, "the file on the other host is truncated");
    }
}

static void ask_piece(struct agent_image_fetch *fetch)
{
    const Drover__ImageRecord *image = image_find(cluster_state_view(fetch->images->member->state), fetch->image_id);
    const Drover__HostRecord *host = cluster_state_host(fetch->images->member->state, fetch->source_id);
    if (image == NULL || host == NULL) {
        failed(fetch, "it is no longer needed");
        return;
    }
    uint64_t offset = image_upload_size(fetch->upload);
    if (offset >= image->size_bytes) {
        struct image_facts facts = {.size_bytes = image->size_bytes, .disk_bytes = image->disk_bytes};
        int rv = image_upload_finish(fetch->upload, image->sha256, &facts, on_fetched, fetch);
        CHECK(rv == 0); /* nothing else is under way */
        return;
    }
    char path[256];
    (void)snprintf(path, sizeof(path), "/api/v1/nodes/%s/file/data?name=%s&offset=%" PRIu64, host->name, image->sha256,
                   offset);
    Drover__ApiForward request = DROVER__API_FORWARD__INIT;
    request.method = (char *)(uintptr_t)"GET";
    request.path = path;
    request.role = (char *)(uintptr_t)"admin";
    request.host_id = fetch->source_id;
    if (propose_forward(fetch->images->propose, &request, clock_now_ms(), CHUNK_MS, on_piece, fetch) != 0) {
        failed(fetch, "too many transfers are in progress");
        return;
    }
    agent_turn_wake(fetch->images->member->turn);
}

void agent_image_fetch_look(struct agent_image_fetch *fetch)
{
    const Drover__ClusterState *record = cluster_state_view(fetch->images->member->state);
    const Drover__ImageRecord *next = NULL;
    enum image_need most = IMAGE_NEED_NONE;
    for (size_t i = 0; i < record->n_images; i++) {
        const Drover__ImageRecord *image = record->images[i];
        enum image_need need = image_store_has(fetch->images->store, image->sha256)
                                   ? IMAGE_NEED_NONE
                                   : image_plan_need(record, image, fetch->images->member->self.host_id);
        if (need > most && image_plan_source(record, image, fetch->images->member->self.host_id, 0) != 0) {
            most = need;
            next = image;
        }
    }
    if (next == NULL || fetch->image_id != 0 || clock_now_ms() < fetch->again_ms) {
        return;
    }
    struct error err = {0};
    fetch->image_id = next->image_id;
    fetch->source_id = image_plan_source(record, next, fetch->images->member->self.host_id, fetch->source_id);
    agent_image_bin_make_room(fetch->images, next->size_bytes);
    if (image_upload_start(fetch->images->store, next->size_bytes, &fetch->upload, &err) != 0) {
        failed(fetch, err.text);
    } else {
        ask_piece(fetch);
    }
}

bool agent_image_fetch_waits(const struct agent_image_fetch *fetch)
{
    return fetch->again_ms > clock_now_ms();
}

int agent_image_fetch_create(struct image_context *images, struct agent_image_fetch **ret_fetch)
{
    struct agent_image_fetch *fetch = calloc(1, sizeof(*fetch));
    if (fetch == NULL) {
        return -ENOMEM;
    }
    fetch->images = images;
    *ret_fetch = fetch;
    return 0;
}

void agent_image_fetch_close(struct agent_image_fetch *fetch)
{
    if (fetch->upload != NULL) {
        image_upload_drop(TAKE(fetch->upload));
    }
}

void agent_image_fetch_free(struct agent_image_fetch *fetch)
{
    free(fetch);
}
