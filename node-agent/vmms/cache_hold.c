/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/vmms/cache_hold.h"

#include <errno.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/limits.h"
#include "node-agent/vmms/frame_link.h"
#include "node-agent/vmms/vmm_folder.h"
#include "proto/control.pb-c.h"

#define POLL_MS      10u
#define REQUEST_SIZE 64u

struct cache_hold {
    struct cache_hold_config config;
    char path[VMM_FOLDER_SOCKET_SIZE];
    uv_timer_t timer;
    struct frame_link *link; /* NULL: the timer connects, so that a VMM that starts late is held too */
    uint64_t until_ms;
    bool asks_again;
    bool has_caches;   /* a reply has said so */
    bool disconnected; /* from a VMM that may still run, and cache again */
    bool reported, intact;
};

static void report(struct cache_hold *hold, const char *problem)
{
    if (!hold->reported) {
        hold->reported = true;
        hold->intact = problem == NULL;
        hold->config.drained(hold->config.owner, problem);
    }
}

static void ask(void *owner)
{
    struct cache_hold *hold = owner;
    Drover__ControlWriteThrough command = DROVER__CONTROL_WRITE_THROUGH__INIT;
    Drover__ControlRequest request = DROVER__CONTROL_REQUEST__INIT;
    Drover__ControlMessage message = DROVER__CONTROL_MESSAGE__INIT;
    uint8_t packed[REQUEST_SIZE];
    request.vm_id = hold->config.vm_id;
    request.epoch = hold->config.epoch;
    request.order_case = DROVER__CONTROL_REQUEST__ORDER_WRITE_THROUGH;
    request.write_through = &command;
    message.what_case = DROVER__CONTROL_MESSAGE__WHAT_REQUEST;
    message.request = &request;
    CHECK(drover__control_message__get_packed_size(&message) <= sizeof(packed));
    hold->asks_again = frame_link_send(hold->link, packed, drover__control_message__pack(&message, packed)) != 0;
}

/* A process without caches refuses the command, but sends its status all the same. */
static void take_reply(struct cache_hold *hold, const Drover__ControlReply *reply)
{
    const Drover__VmStatus *status = reply->status;
    hold->intact &= !hold->disconnected;
    hold->has_caches = status->has_write_caches;
    if (!hold->has_caches || (reply->error == 0 && status->cached_bytes == 0)) {
        report(hold, NULL);
        return;
    }
    hold->intact = false;
    hold->asks_again = !hold->reported;
    if (status->run_state == DROVER__VM_RUN_STATE__VM_RUN_FROZEN) {
        report(hold, "the VM is frozen, so it cannot flush its write cache: try again when it runs");
    }
}

static bool on_frame(void *owner, const uint8_t *payload, size_t size)
{
    Drover__ControlMessage *message = drover__control_message__unpack(NULL, size, payload);
    bool valid =
        message != NULL && message->what_case == DROVER__CONTROL_MESSAGE__WHAT_REPLY && message->reply->status != NULL;
    if (valid) {
        take_reply(owner, message->reply);
    }
    drover__control_message__free_unpacked(message, NULL);
    return valid;
}

static void connect_vmm(struct cache_hold *hold);

static void on_ended(void *owner, enum frame_link_end end)
{
    struct cache_hold *hold = owner;
    bool absent = frame_link_found_no_listener(hold->link);
    frame_link_close(TAKE(hold->link));
    hold->asks_again = false;
    if (absent) {
        hold->disconnected = false;
        report(hold, NULL);
    } else if (hold->intact && hold->has_caches && !hold->disconnected) {
        hold->disconnected = true;
        connect_vmm(hold);
    }
}

static void connect_vmm(struct cache_hold *hold)
{
    static const struct frame_link_ops ops = {.connected = ask, .take = on_frame, .ended = on_ended};
    const struct frame_link_config config = {.loop = hold->config.loop,
                                             .path = hold->path,
                                             .limit_bytes = LIMIT_CONTROL_FRAME_BYTES,
                                             .ops = &ops,
                                             .owner = hold};
    (void)frame_link_open(&config, &hold->link); /* the timer retries */
}

static void on_timer(uv_timer_t *timer)
{
    struct cache_hold *hold = timer->data;
    if (hold->link == NULL) {
        connect_vmm(hold);
    } else if (hold->asks_again) {
        ask(hold);
    }
    if (clock_now_ms() >= hold->until_ms) {
        report(hold, hold->has_caches ? "flushing the VM's write cache timed out: check 'drover status', and try again"
                                      : "the VM's process does not respond: try again, or restart the VM");
    }
}

int cache_hold_begin(const struct cache_hold_config *config, struct cache_hold **ret_hold)
{
    CLEANUP(cleanup_free) struct cache_hold *hold = calloc(1, sizeof(*hold));
    if (hold == NULL) {
        return -ENOMEM;
    }
    int rv =
        vmm_folder_path(config->run_dir, config->vm_id, config->epoch, "control.sock", hold->path, sizeof(hold->path));
    if (rv != 0) {
        return rv;
    }
    hold->config = *config;
    hold->until_ms = clock_now_ms() + config->limit_ms;
    CHECK(uv_timer_init(config->loop, &hold->timer) == 0);
    hold->timer.data = hold;
    CHECK(uv_timer_start(&hold->timer, on_timer, 0, POLL_MS) == 0);
    *ret_hold = TAKE(hold);
    return 0;
}

bool cache_hold_is_intact(const struct cache_hold *hold)
{
    return hold->intact && !hold->disconnected;
}

static void on_closed(uv_handle_t *timer)
{
    free(timer->data);
}

void cache_hold_end(struct cache_hold *hold)
{
    if (hold != NULL) {
        frame_link_close(hold->link);
        uv_close((uv_handle_t *)&hold->timer, on_closed);
    }
}
