/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Devices that are plugged in at some host, each behind a stream of usbredir's messages (proto/usb_redir.h). An endpoint has one
 * request under way at most; its ring stands at the transfer's first TRB until all of it is done. Answers wait in a queue while the
 * driver has stopped the endpoint, or the VM stands still: guest memory is then left alone.
 *
 *     connect -> hello -> device on its port -> transfers -> disconnect, or the stream ends: the port is empty
 *     VM stops -> PAUSE ... PAUSED -> saved -> RESUME, over this stream or, where the guest arrives, over another
 *
 * A migration first pauses the device. Pending replies migrate with the guest, and later data waits until the target
 * presents the token of that pause.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "proto/usb_redir.h"
#include "vmm/host/event_loop.h"
#include "vmm/input/xhci_internal.h"
#include "vmm/vm.h"

#define CHUNK_BYTES (63u * 1024u)  /* of a transfer: whole packets of any size */
#define WAITING_MAX (128u * 1024u) /* what came and nobody has fetched, for each endpoint */
#define STREAM_MAX  (4u << 20)     /* each way */
#define READ_BYTES  (64u * 1024u)
#define PAUSE_NS    (500 * NS_PER_MS) /* a host that does not answer by then has lost its device */
#define AGAIN_NS    (100 * NS_PER_MS)
#define RESUME_NS   (10 * NS_PER_S) /* for a new stream, where the guest has arrived */

#define KIND_ISOCHRONOUS 1u /* of endpoints, as in their descriptors */
#define KIND_INTERRUPT   3u

/* What waits in a queue: status (1), size (2), data. */
#define REPLY_HEADER 3u

struct end {
    struct point point;
    uint32_t request; /* id of what is under way; 0: nothing */
    uint32_t asked;   /* bytes of it */
    uint32_t moved;   /* bytes of the transfer before it */
    bool receives;    /* the device's host sends what comes */
    struct buffer waiting;
};

struct xhci_plug {
    struct xhci *xhci;
    unsigned index;
    int fd; /* -1: no stream */
    struct event_source *source;
    struct buffer in, out;
    bool out_waits;
    size_t scanned; /* of `in`, while the VM stands still */
    bool is_broken; /* the loop is about to close it */
    bool can_pause; /* who is at the other end */
    bool pause_asked;
    bool paused; /* all has come that was under way; who goes on tells `token` */
    uint32_t token;
    bool awaited; /* the guest has arrived with it, and the stream has not */
    uint64_t until_ns;
    bool connected;
    unsigned port;  /* from 0 on */
    uint32_t speed; /* as a port tells it */
    unsigned slot;  /* 0: the driver has not begun with it */
    uint32_t last_request;
    uint8_t kinds[32]; /* of endpoints: 0 to 15 out, then in */
    struct end ends[POINTS];
    uint8_t *chunk;                 /* CHUNK_BYTES or a control request's 65,535 */
    atomic_uint told;               /* enum xhci_plug_state */
    char name[XHCI_PLUG_NAME_SIZE]; /* under xhci->names */
    struct event_source *timer;
};

static bool may_touch(const struct xhci *xhci)
{
    return !atomic_load(&xhci->stopped) && vm_io_allowed(xhci->vm);
}

static void tell(struct xhci_plug *plug)
{
    unsigned state = plug->awaited     ? XHCI_PLUG_AWAITED
                     : plug->connected ? XHCI_PLUG_THERE
                     : plug->fd >= 0   ? XHCI_PLUG_ASKED
                                       : XHCI_PLUG_NOTHING;
    if (atomic_exchange(&plug->told, state) != state && plug->xhci->changed != NULL) {
        /* Without memory it is seen with the next look at the VM. */
        (void)event_loop_post(vm_main_loop(plug->xhci->vm), plug->xhci->changed, plug->xhci->changed_owner);
    }
}

/* ---- the stream -------------------------------------------------------------------- */

static void ask_out(void *owner)
{
    struct xhci_plug *plug = owner;
    xhci_lock(plug->xhci);
    if (plug->fd >= 0 && plug->out_waits) {
        (void)event_loop_modify(plug->source, EPOLLIN | EPOLLOUT); /* of a source that is there */
    }
    xhci_unlock(plug->xhci);
}

/* What the socket takes; the loop sends the rest. A broken one is noticed there. */
static void flush(struct xhci_plug *plug)
{
    while (plug->fd >= 0 && plug->out.size > 0) {
        ssize_t sent = write(plug->fd, plug->out.data, plug->out.size);
        if (sent < 0 && errno == EINTR) {
            continue;
        }
        if (sent < 0) {
            if (!plug->out_waits) {
                plug->out_waits = event_loop_post(vm_io_loop(plug->xhci->vm), ask_out, plug) == 0;
            }
            return;
        }
        buffer_consume(&plug->out, (size_t)sent);
    }
}

static void stream_close(struct xhci_plug *plug, const char *why);
static void plug_out(struct xhci_plug *plug);

static void broken_close(void *owner)
{
    struct xhci_plug *plug = owner;
    xhci_lock(plug->xhci);
    if (plug->is_broken) {
        stream_close(plug, "its send queue is full");
        if (may_touch(plug->xhci)) {
            plug_out(plug);
        }
        tell(plug);
    }
    xhci_unlock(plug->xhci);
}

/* Half of what is said is worse than nothing. A vCPU's thread can't close it: the loop does. */
static void stream_give_up(struct xhci_plug *plug)
{
    if (!plug->is_broken) {
        plug->is_broken = event_loop_post(vm_io_loop(plug->xhci->vm), broken_close, plug) == 0;
    }
}

static void send_message(struct xhci_plug *plug, uint32_t type, uint32_t id, const void *header, size_t header_size,
                         const void *data, size_t data_size)
{
    if (plug->is_broken || (plug->fd < 0 && !plug->awaited)) {
        return;
    }
    if (usb_redir_put(&plug->out, type, id, header, header_size, data, data_size) < 0) {
        stream_give_up(plug);
    } else {
        flush(plug);
    }
}

static uint32_t request_new(struct xhci_plug *plug)
{
    plug->last_request = plug->last_request == UINT32_MAX ? 1 : plug->last_request + 1;
    return plug->last_request;
}

/* ---- endpoints --------------------------------------------------------------------- */

static bool is_in(unsigned number)
{
    return (number & 1) != 0;
}

static uint8_t address_of(unsigned number)
{
    return (uint8_t)(number / 2 | (is_in(number) ? 0x80 : 0));
}

static unsigned kind_of(const struct xhci_plug *plug, unsigned number)
{
    return plug->kinds[number / 2 + (is_in(number) ? 16 : 0)];
}

/* What Linux makes of transfers that it has cancelled is passed over. */
static void cancelled_skip(struct xhci_plug *plug, unsigned number, struct point *point)
{
    struct trb trb = {.control = TRB_NO_OP << 10};
    for (unsigned steps = 0; steps < STEPS_MAX && (trb.control >> 10 & 0x3f) == TRB_NO_OP; steps++) {
        struct point at = *point;
        uint64_t where = 0;
        if (!xhci_trb_take(plug->xhci, &at.ring, &at.cycle, &trb, &where)) {
            return;
        }
        if ((trb.control >> 10 & 0x3f) == TRB_NO_OP) {
            xhci_transfer_end(plug->xhci, plug->slot, number, point, NULL, 0);
        }
    }
}

/* Whether the transfer that the ring begins with is there, and how many bytes it has room for. */
static bool transfer_look(struct xhci *xhci, const struct point *point, uint32_t *ret_total)
{
    struct point at = *point;
    struct trb trb = {.control = TRB_CHAIN};
    uint64_t where = 0, total = 0;
    for (unsigned steps = 0; steps < STEPS_MAX && (trb.control & TRB_CHAIN) != 0; steps++) {
        if (!xhci_trb_take(xhci, &at.ring, &at.cycle, &trb, &where)) {
            return false;
        }
        unsigned kind = trb.control >> 10 & 0x3f;
        total += kind == TRB_EVENT_DATA || kind == TRB_NO_OP ? 0 : trb.status & TRB_LENGTH;
    }
    *ret_total = (uint32_t)total;
    return true;
}

/* `size` bytes from `offset` on between the transfer's memory and `data`. */
static void transfer_copy(struct xhci *xhci, const struct point *point, uint32_t offset, uint8_t *data, uint32_t size,
                          bool to_guest)
{
    struct point at = *point;
    struct trb trb = {.control = TRB_CHAIN};
    uint64_t where = 0;
    for (unsigned steps = 0; steps < STEPS_MAX && size > 0 && (trb.control & TRB_CHAIN) != 0 &&
                             xhci_trb_take(xhci, &at.ring, &at.cycle, &trb, &where);
         steps++) {
        uint32_t room = (trb.control >> 10 & 0x3f) == TRB_EVENT_DATA ? 0 : trb.status & TRB_LENGTH;
        if (offset >= room) {
            offset -= room;
            continue;
        }
        uint32_t part = room - offset < size ? room - offset : size;
        if ((trb.control & TRB_IMMEDIATE) != 0) {
            uint8_t own[8] = {0};
            for (unsigned i = 0; i < sizeof(own); i++) {
                own[i] = (uint8_t)(trb.parameter >> (8 * i));
            }
            part = part < sizeof(own) - (offset & 7) ? part : (uint32_t)sizeof(own) - (offset & 7);
            if (!to_guest) {
                memcpy(data, own + (offset & 7), part);
            }
        } else if (to_guest ? !xhci_bytes_put(xhci, trb.parameter + offset, data, part)
                            : !xhci_bytes_take(xhci, trb.parameter + offset, data, part)) {
            return;
        }
        data += part;
        size -= part;
        offset = 0;
    }
}

struct reply {
    uint8_t status;
    const uint8_t *data; /* in the queue, until reply_drop() */
    size_t size;
};

static void reply_put(struct end *end, uint8_t status, const uint8_t *data, size_t size)
{
    const uint8_t header[REPLY_HEADER] = {status, (uint8_t)size, (uint8_t)(size >> 8)};
    if (buffer_reserve(&end->waiting, sizeof(header) + size) == 0) { /* else a driver that never reads loses it */
        (void)buffer_append(&end->waiting, header, sizeof(header));  /* has room, as the next */
        (void)buffer_append(&end->waiting, data, size);
    }
}

static bool reply_first(const struct end *end, struct reply *ret_reply)
{
    if (end->waiting.size < REPLY_HEADER) {
        return false;
    }
    const uint8_t *at = end->waiting.data;
    *ret_reply = (struct reply){.status = at[0], .data = at + REPLY_HEADER, .size = at[1] | (size_t)at[2] << 8};
    return ret_reply->size <= end->waiting.size - REPLY_HEADER;
}

static void reply_drop(struct end *end, const struct reply *reply)
{
    buffer_consume(&end->waiting, REPLY_HEADER + reply->size);
}

static enum completion completion_of(uint8_t status)
{
    return status == USB_REDIR_STALL ? DONE_STALL : status == USB_REDIR_BABBLE ? DONE_BABBLE : DONE_NO_ANSWER;
}

/* The next ones return true if there may be more to do. */

static bool data_begin(struct xhci_plug *plug, unsigned number, struct end *end, uint32_t total)
{
    uint32_t size = total - end->moved < CHUNK_BYTES ? total - end->moved : CHUNK_BYTES;
    bool interrupt = kind_of(plug, number) == KIND_INTERRUPT;
    const uint8_t header[8] = {address_of(number), 0, (uint8_t)size, (uint8_t)(size >> 8)};
    if (!is_in(number)) {
        transfer_copy(plug->xhci, &end->point, end->moved, plug->chunk, size, false);
    }
    end->asked = size;
    end->request = request_new(plug);
    send_message(plug, interrupt ? USB_REDIR_INTERRUPT : USB_REDIR_BULK, end->request, header, interrupt ? 4 : 8,
                 plug->chunk, is_in(number) ? 0 : size);
    return false;
}

static bool data_run(struct xhci_plug *plug, unsigned number, struct end *end)
{
    struct xhci *xhci = plug->xhci;
    struct reply reply;
    uint32_t total = 0;
    if (!transfer_look(xhci, &end->point, &total)) {
        return false;
    }
    end->moved = end->moved < total ? end->moved : 0; /* the driver has changed it meanwhile */
    if (end->request == 0) {
        return data_begin(plug, number, end, total);
    }
    if (!reply_first(end, &reply)) {
        return false;
    }
    uint32_t size = reply.size < end->asked ? (uint32_t)reply.size : end->asked;
    if (is_in(number)) {
        transfer_copy(xhci, &end->point, end->moved, (uint8_t *)(uintptr_t)reply.data, size, true); /* only read */
    } else {
        size = end->asked; /* queued without data */
    }
    uint8_t status = reply.status;
    reply_drop(end, &reply);
    end->request = 0;
    end->moved += size;
    if (status == USB_REDIR_SUCCESS && size == end->asked && end->moved < total) {
        return true; /* the next part of it */
    }
    uint32_t moved = end->moved;
    end->moved = 0;
    if (status != USB_REDIR_SUCCESS) {
        xhci_transfer_fail(xhci, plug->slot, number, &end->point, completion_of(status));
        return false;
    }
    xhci_transfer_end(xhci, plug->slot, number, &end->point, NULL, moved);
    return true;
}

/* The device's host reads such an endpoint by itself, and sends what comes. */
static bool interrupt_run(struct xhci_plug *plug, unsigned number, struct end *end)
{
    struct reply reply;
    uint32_t total = 0;
    const uint8_t address = address_of(number);
    if (!transfer_look(plug->xhci, &end->point, &total)) {
        return false;
    }
    if (!end->receives) {
        end->receives = true;
        send_message(plug, USB_REDIR_START_INTERRUPTS, request_new(plug), &address, 1, NULL, 0);
    }
    if (!reply_first(end, &reply)) {
        return false;
    }
    if (reply.status != USB_REDIR_SUCCESS) {
        xhci_transfer_fail(plug->xhci, plug->slot, number, &end->point, completion_of(reply.status));
    } else {
        xhci_transfer_end(plug->xhci, plug->slot, number, &end->point, reply.data, reply.size);
    }
    reply_drop(end, &reply);
    return true;
}

/* The request that the ring begins with, up to its status; what it sends is in plug->chunk. */
static bool control_look(struct xhci_plug *plug, const struct end *end, uint8_t ret_setup[8])
{
    struct point at = end->point;
    struct trb trb;
    uint64_t where = 0;
    if (!xhci_trb_take(plug->xhci, &at.ring, &at.cycle, &trb, &where) || (trb.control >> 10 & 0x3f) != TRB_SETUP) {
        return false;
    }
    for (unsigned i = 0; i < 8; i++) {
        ret_setup[i] = (uint8_t)(trb.parameter >> (8 * i));
    }
    struct point data = at;
    uint32_t size = ret_setup[6] | (uint32_t)ret_setup[7] << 8;
    for (unsigned steps = 0; steps < STEPS_MAX; steps++) {
        if (!xhci_trb_take(plug->xhci, &at.ring, &at.cycle, &trb, &where)) {
            return false;
        }
        if ((trb.control >> 10 & 0x3f) == TRB_STATUS) {
            memset(plug->chunk, 0, size);
            if ((ret_setup[0] & 0x80) == 0 && steps > 0) {
                transfer_copy(plug->xhci, &data, 0, plug->chunk, size, false);
            }
            return true;
        }
    }
    return false;
}

static bool control_begin(struct xhci_plug *plug, struct end *end)
{
    uint8_t setup[8];
    if (!control_look(plug, end, setup)) {
        return false;
    }
    uint32_t size = setup[6] | (uint32_t)setup[7] << 8;
    end->request = request_new(plug);
    if (setup[0] == 0 && setup[1] == 9) { /* SET_CONFIGURATION: the host's kernel takes part */
        send_message(plug, USB_REDIR_SET_CONFIGURATION, end->request, &setup[2], 1, NULL, 0);
    } else if (setup[0] == 1 && setup[1] == 11) { /* SET_INTERFACE */
        const uint8_t header[2] = {setup[4], setup[2]};
        send_message(plug, USB_REDIR_SET_INTERFACE, end->request, header, sizeof(header), NULL, 0);
    } else {
        const uint8_t header[10] = {setup[0] & 0x80, setup[1], setup[0], 0,        setup[2],
                                    setup[3],        setup[4], setup[5], setup[6], setup[7]};
        send_message(plug, USB_REDIR_CONTROL, end->request, header, sizeof(header), plug->chunk,
                     (setup[0] & 0x80) != 0 ? 0 : size);
    }
    return false;
}

static bool control_run(struct xhci_plug *plug, struct end *end)
{
    struct reply reply;
    if (end->request == 0) {
        return control_begin(plug, end);
    }
    if (!reply_first(end, &reply)) {
        return false;
    }
    const struct xhci_reply answer = {
        .stalls = reply.status != USB_REDIR_SUCCESS, .data = reply.data, .size = reply.size};
    end->request = 0;
    xhci_control_run(plug->xhci, plug->slot, &end->point, &answer);
    reply_drop(end, &reply);
    return true;
}

static void end_run(struct xhci_plug *plug, unsigned number)
{
    struct end *end = &plug->ends[number];
    bool more = plug->connected && plug->slot != 0;
    if (more && end->request == 0 && end->point.state == POINT_RUNNING) {
        cancelled_skip(plug, number, &end->point);
    }
    for (unsigned steps = 0; more && steps < STEPS_MAX; steps++) {
        more = end->point.state == POINT_RUNNING && (plug->xhci->status & STATUS_HALTED) == 0 &&
               (number == POINT_CONTROL                                    ? control_run(plug, end)
                : is_in(number) && kind_of(plug, number) == KIND_INTERRUPT ? interrupt_run(plug, number, end)
                                                                           : data_run(plug, number, end));
    }
}

/* ---- what the controller asks ------------------------------------------------------ */

struct xhci_plug *xhci_plug_at(struct xhci *xhci, unsigned port)
{
    if (xhci->plugs == NULL || port >= xhci->port_count) {
        return NULL;
    }
    struct xhci_plug *plug = &xhci->plugs[port % XHCI_PLUGS];
    return plug->connected && plug->port == port ? plug : NULL;
}

struct point *xhci_plug_point(struct xhci_plug *plug, unsigned number)
{
    return number == 0 || number >= POINTS ? NULL : &plug->ends[number].point;
}

void xhci_plug_address(struct xhci_plug *plug, unsigned slot)
{
    plug->slot = slot;
}

void xhci_plug_port_reset(struct xhci_plug *plug)
{
    for (unsigned number = 1; number < POINTS; number++) {
        xhci_plug_cancel(plug, number);
        plug->ends[number].receives = false; /* the reset ends that, too */
        buffer_done(&plug->ends[number].waiting);
    }
    send_message(plug, USB_REDIR_RESET, 0, NULL, 0, NULL, 0);
}

void xhci_plug_cancel(struct xhci_plug *plug, unsigned number)
{
    struct end *end = &plug->ends[number];
    const uint8_t address = address_of(number);
    if (end->request != 0) {
        send_message(plug, USB_REDIR_CANCEL, end->request, NULL, 0, NULL, 0);
        buffer_done(&end->waiting);
    }
    end->request = 0;
    end->moved = 0;
    if (end->receives && end->point.state == POINT_OFF) {
        end->receives = false;
        buffer_done(&end->waiting);
        send_message(plug, USB_REDIR_STOP_INTERRUPTS, request_new(plug), &address, 1, NULL, 0);
    }
}

bool xhci_plug_can(struct xhci_plug *plug, unsigned kind)
{
    bool can = (kind & 3) != KIND_ISOCHRONOUS;
    if (!can) {
        log_warn(vm_log(plug->xhci->vm), "isochronous USB transfers (audio, video) are not supported vm=%s usb=%u",
                 vm_config(plug->xhci->vm)->name, plug->index + 1);
    }
    return can;
}

void xhci_plug_doorbell(struct xhci_plug *plug, unsigned slot, unsigned number)
{
    if (plug->slot == slot) {
        end_run(plug, number);
    }
}

void xhci_plug_stopped(struct xhci_plug *plug, unsigned slot, unsigned number)
{
    if (plug->ends[number].request != 0) {
        xhci_transfer_stopped(plug->xhci, slot, number, &plug->ends[number].point);
    }
}

/* ---- devices come and go ----------------------------------------------------------- */

static void ends_clear(struct xhci_plug *plug)
{
    for (unsigned number = 0; number < POINTS; number++) {
        struct end *end = &plug->ends[number];
        end->request = 0;
        end->moved = 0;
        end->receives = false;
        buffer_done(&end->waiting);
    }
}

static void port_show(struct xhci_plug *plug, uint32_t change)
{
    xhci_port_changed(plug->xhci, plug->port, change);
    xhci_line_update(plug->xhci);
    tell(plug);
}

static void plug_out(struct xhci_plug *plug)
{
    if (plug->awaited) {
        plug->awaited = false;
        buffer_done(&plug->out);
        buffer_done(&plug->in);
    }
    if (plug->connected) {
        plug->connected = false;
        ends_clear(plug);
        plug->xhci->ports[plug->port] = PORT_LINK_NOTHING | PORT_POWER;
        port_show(plug, PORT_NEW_CONNECT);
    }
}

static uint32_t port_there(const struct xhci_plug *plug)
{
    bool is_super = plug->port >= XHCI_PLUGS; /* such a link is up by itself */
    return PORT_CONNECTED | PORT_POWER | plug->speed << PORT_SPEED_SHIFT |
           (is_super ? PORT_ENABLED : PORT_LINK_POLLING);
}

static void plug_in(struct xhci_plug *plug, const struct usb_redir_message *message)
{
    static const uint8_t speeds[] = {2, 1, 3, PORT_SUPER_SPEED}; /* low, full, high, super */
    if (message->size < 8 || message->data[0] >= sizeof(speeds)) {
        return;
    }
    plug_out(plug);
    plug->speed = speeds[message->data[0]];
    plug->connected = true;
    plug->slot = 0;
    plug->port = plug->index + (plug->speed == PORT_SUPER_SPEED ? XHCI_PLUGS : 0);
    plug->xhci->ports[plug->port] = port_there(plug);
    port_show(plug, PORT_NEW_CONNECT);
}

static void stream_close(struct xhci_plug *plug, const char *why)
{
    if (plug->fd >= 0) {
        log_info(vm_log(plug->xhci->vm), "a USB device's connection closed vm=%s usb=%u err=%s",
                 vm_config(plug->xhci->vm)->name, plug->index + 1, why);
    }
    event_loop_remove(plug->source);
    plug->source = NULL;
    cleanup_fd(&plug->fd);
    plug->fd = -1;
    buffer_done(&plug->in);
    buffer_done(&plug->out);
    plug->scanned = 0;
    plug->out_waits = plug->is_broken = plug->can_pause = plug->pause_asked = plug->paused = false;
}

/* ---- what comes -------------------------------------------------------------------- */

static struct end *end_awaiting(struct xhci_plug *plug, uint32_t id, unsigned *ret_number)
{
    for (unsigned number = 1; id != 0 && number < POINTS; number++) {
        if (plug->ends[number].request == id) {
            *ret_number = number;
            return &plug->ends[number];
        }
    }
    return NULL;
}

/* An answer to a request: its type's header has `header` bytes, with the status at `status`. */
static void answer_take(struct xhci_plug *plug, const struct usb_redir_message *message, size_t header, size_t status)
{
    unsigned number = 0;
    struct end *end = end_awaiting(plug, message->id, &number);
    if (end != NULL && message->size >= header) {
        reply_put(end, message->data[status], message->data + header, message->size - header);
        end_run(plug, number);
    }
}

static void interrupt_take(struct xhci_plug *plug, const struct usb_redir_message *message)
{
    uint8_t address = message->size >= 4 ? message->data[0] : 0;
    unsigned number = (address & 0xfu) * 2 + 1;
    if ((address & 0x80) == 0) {
        answer_take(plug, message, 4, 1);
    } else if (number > POINT_CONTROL && plug->ends[number].receives) {
        reply_put(&plug->ends[number], message->data[1], message->data + 4, message->size - 4);
        end_run(plug, number);
    }
}

/* A device that stalls is asked again when the driver has dealt with that. */
static void interrupts_ended(struct xhci_plug *plug, const struct usb_redir_message *message)
{
    unsigned number = message->size >= 2 ? (message->data[1] & 0xfu) * 2 + 1 : POINT_CONTROL;
    struct end *end = &plug->ends[number];
    if (number > POINT_CONTROL && message->data[0] != USB_REDIR_SUCCESS && end->receives) {
        reply_put(end, message->data[0], NULL, 0);
        end_run(plug, number);
        end->receives = false;
    }
}

static void message_take(struct xhci_plug *plug, const struct usb_redir_message *message)
{
    switch (message->type) {
    case USB_REDIR_HELLO:
        plug->can_pause =
            message->size >= USB_REDIR_HELLO_SIZE && (message->data[USB_REDIR_HELLO_SIZE - 1] & 0x80) != 0;
        break;
    case USB_REDIR_CONNECT:
        plug_in(plug, message);
        break;
    case USB_REDIR_DISCONNECT:
        plug_out(plug);
        break;
    case USB_REDIR_POINTS:
        if (message->size >= USB_REDIR_POINTS_SIZE) {
            memcpy(plug->kinds, message->data, sizeof(plug->kinds));
        }
        break;
    case USB_REDIR_CONFIGURATION:
        answer_take(plug, message, 2, 0);
        break;
    case USB_REDIR_INTERFACE:
        answer_take(plug, message, 3, 0);
        break;
    case USB_REDIR_CONTROL:
        answer_take(plug, message, 10, 3);
        break;
    case USB_REDIR_BULK:
        answer_take(plug, message, 8, 1);
        break;
    case USB_REDIR_INTERRUPT:
        interrupt_take(plug, message);
        break;
    case USB_REDIR_INTERRUPTS:
        interrupts_ended(plug, message);
        break;
    case USB_REDIR_PAUSED: /* too late: the VM runs again */
        send_message(plug, USB_REDIR_RESUME, message->id, NULL, 0, NULL, 0);
        break;
    default:
        break;
    }
}

/* While the VM stands still: has all come that was under way? */
static int scan(struct xhci_plug *plug)
{
    struct usb_redir_message message;
    long size;
    while ((size = usb_redir_take(plug->in.data + plug->scanned, plug->in.size - plug->scanned, &message)) > 0) {
        if (message.type == USB_REDIR_PAUSED) {
            plug->in.size = plug->scanned; /* nothing follows */
            plug->token = message.id;
            plug->paused = true;
            vm_device_drained(plug->xhci->vm);
            return 0;
        }
        plug->scanned += (size_t)size;
    }
    return (int)size;
}

static int messages_take(struct xhci_plug *plug)
{
    struct usb_redir_message message;
    long size;
    while (plug->in.size > 0 && may_touch(plug->xhci)) {
        plug->scanned = 0;
        size = usb_redir_take(plug->in.data, plug->in.size, &message);
        if (size <= 0) {
            return (int)size;
        }
        message_take(plug, &message);
        buffer_consume(&plug->in, (size_t)size);
    }
    if (plug->in.size > 0 && !plug->awaited && !atomic_load(&plug->xhci->stopped)) {
        /* The lease is over, or late. Without a timer the next message goes on. */
        if (plug->timer != NULL) {
            (void)event_loop_timer_set(plug->timer, clock_now_ns() + AGAIN_NS);
        }
    }
    return plug->in.size == 0 ? 0 : scan(plug);
}

static void stream_ready(void *owner, uint32_t epoll_events)
{
    struct xhci_plug *plug = owner;
    int result = 0;
    xhci_lock(plug->xhci);
    if (plug->out_waits && (epoll_events & EPOLLOUT) != 0) {
        plug->out_waits = false;
        (void)event_loop_modify(plug->source, EPOLLIN); /* as in ask_out() */
        flush(plug);
    }
    if ((epoll_events & (EPOLLIN | EPOLLHUP | EPOLLERR)) != 0) {
        result = buffer_reserve(&plug->in, READ_BYTES);
        ssize_t got = result < 0 ? 0 : read(plug->fd, plug->in.data + plug->in.size, READ_BYTES);
        plug->in.size += got > 0 ? (size_t)got : 0;
        result = got > 0 ? messages_take(plug) : got < 0 && (errno == EAGAIN || errno == EINTR) ? 0 : DROVER_ECLOSED;
        xhci_line_update(plug->xhci);
    }
    if (result < 0) {
        stream_close(plug, err_text(result));
        if (may_touch(plug->xhci)) {
            plug_out(plug);
        }
        tell(plug);
    }
    xhci_unlock(plug->xhci);
}

/* ---- streams are handed in --------------------------------------------------------- */

struct handed {
    struct xhci_plug *plug;
    int fd; /* -1: the device is the guest's no more */
};

/* Whatever waits for the VM, or for a stream, has waited. */
static void timer_over(void *owner)
{
    struct xhci_plug *plug = owner;
    xhci_lock(plug->xhci);
    if (plug->awaited && may_touch(plug->xhci)) {
        plug_out(plug);
    } else if (messages_take(plug) < 0 && plug->fd >= 0) {
        stream_give_up(plug);
    }
    xhci_line_update(plug->xhci);
    xhci_unlock(plug->xhci);
}

static int timer_make(struct xhci_plug *plug)
{
    return plug->timer != NULL ? 0
                               : event_loop_timer_create(vm_io_loop(plug->xhci->vm), timer_over, plug, &plug->timer);
}

static int chunk_make(struct xhci_plug *plug)
{
    plug->chunk = plug->chunk != NULL ? plug->chunk : malloc(UINT16_MAX + 1);
    return plug->chunk != NULL ? 0 : -ENOMEM;
}

static void stream_begin(struct xhci_plug *plug, int fd)
{
    if (chunk_make(plug) < 0 || timer_make(plug) < 0 ||
        event_loop_add(vm_io_loop(plug->xhci->vm), fd, EPOLLIN, stream_ready, plug, &plug->source) < 0) {
        (void)close(fd); /* whoever gave it tries again */
        return;
    }
    plug->fd = fd;
    struct buffer asked = plug->out; /* by a guest that has arrived already */
    buffer_init(&plug->out, STREAM_MAX);
    int result = plug->awaited ? usb_redir_put(&plug->out, USB_REDIR_RESUME, plug->token, NULL, 0, NULL, 0)
                               : usb_redir_hello(&plug->out);
    result = result < 0 || asked.size == 0 ? result : buffer_append(&plug->out, asked.data, asked.size);
    buffer_done(&asked);
    plug->can_pause = plug->awaited;
    plug->awaited = false;
    if (result < 0) {
        stream_give_up(plug);
    }
    flush(plug);
}

static void stream_take(void *owner)
{
    struct handed *handed = owner;
    struct xhci_plug *plug = handed->plug;
    xhci_lock(plug->xhci);
    if (plug->fd >= 0) {
        stream_close(plug, handed->fd >= 0 ? "replaced by a new connection" : "it was detached");
        plug_out(plug);
    }
    if (handed->fd >= 0) {
        stream_begin(plug, handed->fd);
    } else {
        plug_out(plug);
    }
    tell(plug);
    xhci_unlock(plug->xhci);
    free(handed);
}

static void name_set(struct xhci_plug *plug, const char *name)
{
    CHECK(pthread_mutex_lock(&plug->xhci->names) == 0);
    (void)snprintf(plug->name, sizeof(plug->name), "%s", name);
    CHECK(pthread_mutex_unlock(&plug->xhci->names) == 0);
}

int xhci_plug_connect(struct xhci *xhci, unsigned index, const char *name, int fd)
{
    struct handed *handed = xhci->plugs != NULL && index < XHCI_PLUGS ? malloc(sizeof(*handed)) : NULL;
    int result = handed == NULL ? -ENOMEM : 0;
    if (handed != NULL) {
        *handed = (struct handed){.plug = &xhci->plugs[index], .fd = fd};
        result = event_loop_post(vm_io_loop(xhci->vm), stream_take, handed);
    }
    if (result == 0) {
        name_set(&xhci->plugs[index], name);
    }
    if (result < 0) {
        free(handed);
        if (fd >= 0) {
            (void)close(fd);
        }
    }
    return result;
}

enum xhci_plug_state xhci_plug_state(struct xhci *xhci, unsigned index, char ret_name[XHCI_PLUG_NAME_SIZE])
{
    struct xhci_plug *plug = &xhci->plugs[index];
    CHECK(pthread_mutex_lock(&xhci->names) == 0);
    memcpy(ret_name, plug->name, sizeof(plug->name));
    CHECK(pthread_mutex_unlock(&xhci->names) == 0);
    return (enum xhci_plug_state)atomic_load(&plug->told);
}

/* ---- the VM stands still, and goes on ---------------------------------------------- */

static void pause_all(void *owner)
{
    struct xhci *xhci = owner;
    xhci_lock(xhci);
    for (unsigned i = 0; i < XHCI_PLUGS && atomic_load(&xhci->stopped); i++) {
        struct xhci_plug *plug = &xhci->plugs[i];
        if (plug->can_pause && !plug->pause_asked) {
            plug->pause_asked = true;
            send_message(plug, USB_REDIR_PAUSE, 0, NULL, 0, NULL, 0);
        }
    }
    xhci_unlock(xhci);
}

static void go_on(struct xhci_plug *plug)
{
    plug->scanned = 0;
    if (plug->paused) {
        plug->paused = false;
        send_message(plug, USB_REDIR_RESUME, plug->token, NULL, 0, NULL, 0);
    }
    plug->pause_asked = false;
    if (plug->awaited && (timer_make(plug) < 0 || event_loop_timer_set(plug->timer, clock_now_ns() + RESUME_NS) < 0)) {
        plug_out(plug);
    }
    if (plug->fd < 0 && plug->connected && !plug->awaited) {
        plug_out(plug); /* it has gone meanwhile */
    }
    if (messages_take(plug) < 0 && plug->fd >= 0) {
        stream_give_up(plug);
    }
    for (unsigned number = 1; number < POINTS; number++) {
        end_run(plug, number);
    }
}

static void resume_all(void *owner)
{
    struct xhci *xhci = owner;
    xhci_lock(xhci);
    for (unsigned i = 0; i < XHCI_PLUGS && may_touch(xhci); i++) {
        go_on(&xhci->plugs[i]);
    }
    xhci_line_update(xhci);
    xhci_unlock(xhci);
}

void xhci_plugs_stop(struct xhci *xhci)
{
    atomic_store(&xhci->stopped_ns, clock_now_ns());
    (void)event_loop_post(vm_io_loop(xhci->vm), pause_all, xhci); /* else the devices are lost after PAUSE_NS */
}

bool xhci_plugs_drained(struct xhci *xhci)
{
    bool drained = true;
    for (unsigned i = 0; i < XHCI_PLUGS; i++) {
        const struct xhci_plug *plug = &xhci->plugs[i];
        drained = drained && (!plug->can_pause || (plug->paused && plug->out.size == 0));
    }
    return drained || clock_now_ns() > atomic_load(&xhci->stopped_ns) + PAUSE_NS;
}

void xhci_plugs_start(struct xhci *xhci)
{
    (void)event_loop_post(vm_io_loop(xhci->vm), resume_all, xhci); /* without memory the next message does it */
}

void xhci_plugs_reset(struct xhci *xhci)
{
    for (unsigned i = 0; i < XHCI_PLUGS; i++) {
        struct xhci_plug *plug = &xhci->plugs[i];
        for (unsigned number = 1; number < POINTS; number++) {
            plug->ends[number].point.state = POINT_OFF;
            xhci_plug_cancel(plug, number);
        }
        plug->slot = 0;
        if (plug->connected) {
            xhci->ports[plug->port] = port_there(plug) | PORT_NEW_CONNECT;
        }
    }
}

int xhci_plugs_create(struct xhci *xhci)
{
    xhci->plugs = calloc(XHCI_PLUGS, sizeof(*xhci->plugs));
    for (unsigned i = 0; xhci->plugs != NULL && i < XHCI_PLUGS; i++) {
        struct xhci_plug *plug = &xhci->plugs[i];
        plug->xhci = xhci;
        plug->index = i;
        plug->fd = -1;
        buffer_init(&plug->in, STREAM_MAX);
        buffer_init(&plug->out, STREAM_MAX);
        for (unsigned number = 0; number < POINTS; number++) {
            buffer_init(&plug->ends[number].waiting, WAITING_MAX);
        }
    }
    return xhci->plugs == NULL ? -ENOMEM : 0;
}

void xhci_plugs_free(struct xhci *xhci)
{
    for (unsigned i = 0; xhci->plugs != NULL && i < XHCI_PLUGS; i++) {
        struct xhci_plug *plug = &xhci->plugs[i];
        stream_close(plug, "the VM is exiting");
        event_loop_remove(plug->timer);
        ends_clear(plug);
        free(plug->chunk);
    }
    free(xhci->plugs);
    xhci->plugs = NULL;
}

/* ---- saved states ------------------------------------------------------------------ */

static void point_save(const struct point *point, Drover__XhciPointState *state)
{
    drover__xhci_point_state__init(state);
    state->state = point->state;
    state->ring = point->ring;
    state->cycle = point->cycle;
}

struct saved_plug {
    Drover__XhciPlugState state;
    Drover__XhciEndState ends[POINTS];
    Drover__XhciEndState *end_pointers[POINTS];
    Drover__XhciPointState points[POINTS];
};

static void plug_save(struct xhci_plug *plug, struct saved_plug *saved)
{
    Drover__XhciPlugState *state = &saved->state;
    drover__xhci_plug_state__init(state);
    state->index = plug->index;
    state->speed = plug->speed;
    state->slot = plug->slot;
    state->goes_on = plug->paused || plug->awaited;
    state->token = plug->token;
    state->last_request = plug->last_request;
    state->name = plug->name; /* the VM stands still: nobody changes it */
    state->kinds = (ProtobufCBinaryData){.len = sizeof(plug->kinds), .data = plug->kinds};
    state->received = (ProtobufCBinaryData){.len = plug->in.size, .data = plug->in.data};
    state->ends = saved->end_pointers;
    for (unsigned number = 1; number < POINTS; number++) {
        const struct end *end = &plug->ends[number];
        Drover__XhciEndState *to = &saved->ends[number];
        if (end->point.state == POINT_OFF) {
            continue;
        }
        drover__xhci_end_state__init(to);
        point_save(&end->point, &saved->points[number]);
        to->number = number;
        to->point = &saved->points[number];
        to->request = end->request;
        to->asked = end->asked;
        to->moved = end->moved;
        to->receives = end->receives;
        to->waiting = (ProtobufCBinaryData){.len = end->waiting.size, .data = end->waiting.data};
        saved->end_pointers[state->n_ends++] = to;
    }
}

int xhci_plugs_save(struct xhci *xhci, Drover__XhciState *state, void **ret_memory)
{
    struct {
        Drover__XhciPlugState *pointers[XHCI_PLUGS];
        struct saved_plug plugs[XHCI_PLUGS];
    } *saved = calloc(1, sizeof(*saved));
    if (saved == NULL) {
        return -ENOMEM;
    }
    for (unsigned i = 0; i < XHCI_PLUGS; i++) {
        if (xhci->plugs[i].connected) {
            plug_save(&xhci->plugs[i], &saved->plugs[state->n_plugs]);
            saved->pointers[state->n_plugs] = &saved->plugs[state->n_plugs].state;
            state->n_plugs++;
        }
    }
    state->plugs = saved->pointers;
    *ret_memory = saved;
    return 0;
}

static bool end_load(struct xhci_plug *plug, const Drover__XhciEndState *state)
{
    if (state->number == 0 || state->number >= POINTS || state->point == NULL || state->point->state > POINT_STOPPED ||
        state->asked > UINT16_MAX) {
        return false;
    }
    struct end *end = &plug->ends[state->number];
    end->point = (struct point){
        .state = (enum point_state)state->point->state, .ring = state->point->ring, .cycle = state->point->cycle};
    end->request = state->request;
    end->asked = state->asked;
    end->moved = state->moved;
    end->receives = state->receives;
    buffer_done(&end->waiting);
    return buffer_append(&end->waiting, state->waiting.data, state->waiting.len) == 0;
}

static bool plug_load(struct xhci *xhci, const Drover__XhciPlugState *state)
{
    if (state->index >= XHCI_PLUGS || state->speed == 0 || state->speed > PORT_SUPER_SPEED || state->slot > SLOTS ||
        state->kinds.len != sizeof(xhci->plugs[0].kinds)) {
        return false;
    }
    struct xhci_plug *plug = &xhci->plugs[state->index];
    plug->connected = true;
    plug->speed = state->speed;
    plug->port = plug->index + (plug->speed == PORT_SUPER_SPEED ? XHCI_PLUGS : 0);
    plug->slot = state->slot;
    plug->awaited = state->goes_on;
    plug->token = state->token;
    plug->last_request = state->last_request;
    name_set(plug, state->name);
    tell(plug);
    memcpy(plug->kinds, state->kinds.data, sizeof(plug->kinds));
    if (plug->slot != 0) {
        xhci->slots[plug->slot].plug = plug;
    }
    for (size_t i = 0; i < state->n_ends; i++) {
        if (!end_load(plug, state->ends[i])) {
            return false;
        }
    }
    buffer_done(&plug->in);
    return chunk_make(plug) == 0 && buffer_append(&plug->in, state->received.data, state->received.len) == 0;
}

bool xhci_plugs_load(struct xhci *xhci, const Drover__XhciState *state)
{
    for (unsigned i = 0; i < XHCI_PLUGS; i++) {
        struct xhci_plug *plug = &xhci->plugs[i];
        stream_close(plug, "another state was loaded");
        ends_clear(plug);
        plug->connected = plug->awaited = false;
        plug->slot = 0;
    }
    for (size_t i = 0; i < state->n_plugs; i++) {
        if (!plug_load(xhci, state->plugs[i])) {
            return false;
        }
    }
    return true;
}
