/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/vm/agent_usb.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>
#include <uv.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/process.h"
#include "consensus/spec/text.h"
#include "consensus/state/cluster_state.h"
#include "consensus/state/vm/usb_identity.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/agent/host/agent_host.h"
#include "node-agent/agent/migration/agent_move.h"
#include "node-agent/child/child_run.h"
#include "node-agent/config/config.h"
#include "node-agent/decide/vm/usb_plan.h"
#include "node-agent/migration/moves.h"
#include "node-agent/peers/propose.h"
#include "node-agent/usb/usb_list.h"
#include "node-agent/usb/usb_server.h"
#include "proto/unix_files.h"

#define LOOK_MS          1000u
#define AGAIN_MS         2000u  /* after a device could not be had */
#define GIVEN_MS         20000u /* for the VMM of a busy host to tell of what it was given */
#define START_MS         30000u
#define PROGRAM          "/usr/bin/usbredirect"
#define PORTS_MOST       VM_SPEC_USB_MOST
#define SERVER_PATH_SIZE (LIMIT_PATH_SIZE + 32)

/* A port of a VM of this host's, whose device is being fetched, or was not to be had. */
struct link {
    struct link *next;
    struct agent_usb *usb;
    uint64_t vm_id, epoch;
    unsigned number;
    char name[VM_SPEC_USB_SIZE];
    struct move_dial *dial; /* NULL: it is over */
    bool given;             /* to the VMM, which has not told of it yet: another one would take its place */
    uint64_t until_ms;      /* it counts so long */
};

/* A device of this host's that a VM has. */
struct served {
    struct served *next;
    char port[VM_SPEC_USB_PORT_SIZE];
    char path[SERVER_PATH_SIZE]; /* of its server's socket */
    uint64_t vm_id, epoch;
};

struct agent_usb {
    const struct member_context *context;
    struct agent_host *host;
    struct agent_move *move;
    struct propose *propose;
    uv_timer_t timer;
    uv_work_t work;
    struct usb_list list, read; /* as is known; being read */
    bool started, timer_closed, reading, saying, known;
    unsigned starting; /* servers */
    struct link *links;
    struct served *served;
    char why[ERROR_TEXT_SIZE];   /* a device was not to be had last */
    void (*closed)(void *owner); /* set once closing */
    void *closed_owner;
};

static void finish_close(struct agent_usb *usb)
{
    if (usb->closed != NULL && usb->timer_closed && !usb->reading && usb->starting == 0) {
        void (*closed)(void *owner) = usb->closed;
        usb->closed = NULL;
        closed(usb->closed_owner);
    }
}

/* ---- this host's devices ---- */

static const Drover__HostRecord *host_named(const struct agent_usb *usb, const char *name)
{
    const Drover__ClusterState *view = cluster_state_view(usb->context->state);
    for (size_t i = 0; i < view->n_hosts; i++) {
        if (strcmp(view->hosts[i]->name, name) == 0) {
            return view->hosts[i];
        }
    }
    return NULL;
}

static void own_name(const struct agent_usb *usb, const char *port, char ret_name[VM_SPEC_USB_SIZE])
{
    (void)snprintf(ret_name, VM_SPEC_USB_SIZE, "%s:%s", usb->context->identity->name, port);
}

/* Whether that host may run the VM under this epoch, by what is known here. */
static bool may_run(const Drover__VmRecord *vm, uint64_t host_id, uint64_t epoch)
{
    return (vm->owner_host_id == host_id && vm->epoch == epoch) ||
           (vm->migration != NULL && vm->migration->target_host_id == host_id && vm->migration->next_epoch == epoch);
}

static struct served *served_find(const struct agent_usb *usb, const char *port)
{
    struct served *served = usb->served;
    while (served != NULL && strcmp(served->port, port) != 0) {
        served = served->next;
    }
    return served;
}

/* A VM is to have what is plugged in there. */
static bool is_taken(const void *owner, const char *port)
{
    const struct agent_usb *usb = owner;
    const Drover__ClusterState *view = cluster_state_view(usb->context->state);
    char name[VM_SPEC_USB_SIZE];
    own_name(usb, port, name);
    for (size_t i = 0; i < view->n_vms; i++) {
        if (text_list_has(view->vms[i]->spec->usb, name)) {
            return true;
        }
    }
    return false;
}

/* What the VM is to have of `port`; NULL: it is not plugged in, for this reason. */
static const struct usb_list_device *device_of(const struct agent_usb *usb, const Drover__VmRecord *vm,
                                               const char *port, struct error *err)
{
    char name[VM_SPEC_USB_SIZE];
    own_name(usb, port, name);
    const struct usb_list_device *there = usb_list_find(&usb->list, port);
    const Drover__UsbDevice *known = usb_identity_find(vm, name);
    const struct usb_list_device *found = known == NULL ? there : usb_list_same(&usb->list, port, known, is_taken, usb);
    if (found == NULL && there == NULL) {
        (void)error_set(err, DROVER_ENOTFOUND, "no USB device is plugged in at %s", name);
    } else if (found == NULL) {
        (void)error_set(err, DROVER_ENOTFOUND,
                        "%s now has '%s', but the VM had '%s': plug that device into any port of this host, or detach "
                        "%s from the VM and attach it again",
                        name, there->name, known->name, name);
    }
    return found;
}

static int judge(struct agent_usb *usb, uint64_t host_id, const struct move_wish *wish, struct error *err)
{
    char name[VM_SPEC_USB_SIZE];
    const Drover__VmRecord *vm = cluster_state_vm(usb->context->state, wish->vm_id);
    const struct served *served = served_find(usb, wish->usb);
    own_name(usb, wish->usb, name);
    if (vm == NULL || !text_list_has(vm->spec->usb, name) || !may_run(vm, host_id, wish->epoch) ||
        (served != NULL && served->vm_id == wish->vm_id && served->epoch > wish->epoch)) {
        return error_set(err, DROVER_ESTALEEPOCH,
                         "VM %" PRIu64 ", epoch %" PRIu64 " on host %" PRIu64 " is not allowed to use %s", wish->vm_id,
                         wish->epoch, host_id, name);
    }
    if (device_of(usb, vm, wish->usb, err) == NULL) {
        return DROVER_ENOTFOUND;
    }
    return access(PROGRAM, X_OK) == 0
               ? 0
               : error_set(err, -ENOENT, "usbredirect is not installed on host '%s': apt install usbredirect",
                           usb->context->identity->name);
}

static void on_server(void *owner, const struct child_run_end *end)
{
    struct agent_usb *usb = owner;
    if (end->error != 0 || end->status != 0) {
        char line[ERROR_TEXT_SIZE];
        child_run_explain(end, "droverd --usb", line);
        log_warn(usb->context->log, "cannot serve a USB device err=%s", line);
    }
    usb->starting--;
    finish_close(usb);
}

/* Its socket is there at once; it goes on by itself, also while droverd restarts. */
static int server_start(struct agent_usb *usb, const struct usb_list_device *device, const char *path)
{
    static const struct child_run_ops ops = {.done = on_server};
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    struct child_run *run = NULL;
    CLEANUP(cleanup_fd) int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    if (fd < 0 || strlen(path) >= sizeof(at.sun_path)) {
        return fd < 0 ? -errno : DROVER_ELIMIT;
    }
    memcpy(at.sun_path, path, strlen(path) + 1);
    (void)unlink(path); /* of one that has ended */
    if (bind(fd, (const struct sockaddr *)&at, sizeof(at)) != 0 || listen(fd, 4) != 0) {
        return -errno;
    }
    const char *const arguments[] = {PROCESS_SELF, "--usb", device->port, NULL};
    const struct child_run_order order = {.arguments = arguments, .extra_fd = fd, .limit_ms = START_MS};
    int rv = child_run_start(usb->context->loop, &order, &ops, usb, &run);
    usb->starting += rv == 0 ? 1 : 0;
    return rv;
}

/* Another one each time that the device is plugged in. */
static void server_path(const struct agent_usb *usb, const struct usb_list_device *device,
                        char ret_path[SERVER_PATH_SIZE])
{
    (void)snprintf(ret_path, SERVER_PATH_SIZE, "%s/usb-%u-%u.sock", usb->context->config->run_dir, device->bus,
                   device->number);
}

/* Takes `fd`. */
static int server_give(struct agent_usb *usb, const struct usb_list_device *device, const char *path, int fd)
{
    int again = dup(fd);
    int rv = usb_server_give(path, fd);
    if (again >= 0 && (rv == -ENOENT || rv == -ECONNREFUSED)) {
        rv = server_start(usb, device, path);
        rv = rv != 0 ? rv : usb_server_give(path, take_fd(&again));
    }
    cleanup_fd(&again);
    return rv;
}

/* Takes `fd`. */
static void serve(struct agent_usb *usb, const struct move_wish *wish, int fd)
{
    const Drover__VmRecord *vm = cluster_state_vm(usb->context->state, wish->vm_id);
    const struct usb_list_device *device = vm != NULL ? device_of(usb, vm, wish->usb, NULL) : NULL;
    struct served *served = served_find(usb, wish->usb);
    CLEANUP(cleanup_fd) int own = fd;
    if (served == NULL && device != NULL && (served = calloc(1, sizeof(*served))) != NULL) {
        served->next = usb->served;
        usb->served = served;
    }
    if (device == NULL || served == NULL) {
        return; /* it is asked for again */
    }
    (void)snprintf(served->port, sizeof(served->port), "%.31s", wish->usb);
    server_path(usb, device, served->path);
    served->vm_id = wish->vm_id;
    served->epoch = wish->epoch;
    int rv = server_give(usb, device, served->path, take_fd(&own));
    if (rv == 0) {
        log_info(usb->context->log, "serving USB device %s vm=%" PRIu64 " epoch=%" PRIu64, wish->usb, wish->vm_id,
                 wish->epoch);
    } else {
        log_warn(usb->context->log, "cannot serve USB device %s vm=%" PRIu64 " err=%s", wish->usb, wish->vm_id,
                 err_text(rv));
    }
}

static bool is_served(const struct agent_usb *usb, const struct served *served)
{
    char name[VM_SPEC_USB_SIZE], path[SERVER_PATH_SIZE] = "";
    const Drover__VmRecord *vm = cluster_state_vm(usb->context->state, served->vm_id);
    const struct usb_list_device *device = vm != NULL ? device_of(usb, vm, served->port, NULL) : NULL;
    own_name(usb, served->port, name);
    if (device != NULL) {
        server_path(usb, device, path);
    }
    return strcmp(path, served->path) == 0 && vm != NULL && text_list_has(vm->spec->usb, name) &&
           served->epoch >= vm->epoch && vm->owner_host_id != 0;
}

/* Takes devices away from hosts that have lost the VM, and from VMs that are to have them no more, or whose device was pulled out: without
 * anything under way, nobody else notices that. */
static void served_look(struct agent_usb *usb)
{
    for (struct served **at = &usb->served; *at != NULL;) {
        struct served *served = *at;
        if (is_served(usb, served)) {
            at = &served->next;
            continue;
        }
        (void)usb_server_give(served->path, -1); /* it may have ended */
        *at = served->next;
        free(served);
    }
}

static void on_said(void *owner, const struct propose_answer *answer)
{
    struct agent_usb *usb = owner;
    (void)answer; /* not applied: said again */
    usb->saying = false;
}

static void say(struct agent_usb *usb, const Drover__Command *command)
{
    const struct member_context *context = usb->context;
    usb->saying = propose_command(usb->propose, command, clock_now_ms(), context->timing.lease_ms, on_said, usb) == 0;
    agent_turn_wake(context->turn);
}

static void say_list(struct agent_usb *usb)
{
    const struct member_context *context = usb->context;
    const Drover__HostRecord *host = cluster_state_host(context->state, context->self.host_id);
    Drover__UsbDevice devices[USB_LIST_MOST], *pointers[USB_LIST_MOST];
    Drover__HostUsb told = DROVER__HOST_USB__INIT;
    if (usb->saying || !usb->known || host == NULL || strcmp(host->incarnation, context->self.incarnation) != 0 ||
        usb_list_is_told(&usb->list, host->usb)) {
        return;
    }
    told.host_id = context->self.host_id;
    told.incarnation = (char *)(uintptr_t)context->self.incarnation; /* only packed from, as all below */
    told.devices = pointers;
    told.n_devices = usb->list.count;
    for (unsigned i = 0; i < usb->list.count; i++) {
        struct usb_list_device *from = &usb->list.devices[i];
        drover__usb_device__init(&devices[i]);
        devices[i].port = from->port;
        devices[i].vendor = from->vendor;
        devices[i].product = from->product;
        devices[i].name = from->name;
        devices[i].serial = from->serial;
        devices[i].kind = (char *)(uintptr_t)from->kind;
        pointers[i] = &devices[i];
    }
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_HOST_USB;
    command.host_usb = &told;
    say(usb, &command);
}

/* ---- VMs that run here ---- */

static struct link *link_find(const struct agent_usb *usb, const Drover__VmStatus *status, unsigned number)
{
    struct link *link = usb->links;
    while (link != NULL && (link->vm_id != status->vm_id || link->epoch != status->epoch || link->number != number)) {
        link = link->next;
    }
    return link;
}

static void links_forget(struct agent_usb *usb, bool all)
{
    for (struct link **at = &usb->links; *at != NULL;) {
        struct link *link = *at;
        if (!all && (link->dial != NULL || clock_now_ms() < link->until_ms)) {
            at = &link->next;
            continue;
        }
        if (link->dial != NULL) {
            moves_dial_cancel(link->dial);
        }
        *at = link->next;
        free(link);
    }
}

/* Takes `fd`; -1: the port's device is to go. */
static void port_order(struct agent_usb *usb, uint64_t vm_id, uint64_t epoch, unsigned number, const char *name, int fd)
{
    struct unix_files files = {.count = fd >= 0 ? 1 : 0, .fds = {fd}};
    Drover__ControlUsb order = DROVER__CONTROL_USB__INIT;
    Drover__ControlRequest request = DROVER__CONTROL_REQUEST__INIT;
    order.number = number;
    order.name = (char *)(uintptr_t)name; /* only packed from */
    request.order_case = DROVER__CONTROL_REQUEST__ORDER_USB;
    request.usb = &order;
    agent_host_order(usb->host, vm_id, epoch, &request, &files);
}

static void on_opened(void *owner, const struct move_socket *socket)
{
    struct link *link = owner;
    link->dial = NULL;
    link->given = true;
    link->until_ms = clock_now_ms() + GIVEN_MS;
    link->usb->why[0] = '\0';
    port_order(link->usb, link->vm_id, link->epoch, link->number, link->name, socket->fd);
}

static void not_had(struct link *link, const char *text)
{
    struct agent_usb *usb = link->usb;
    link->dial = NULL;
    link->until_ms = clock_now_ms() + AGAIN_MS;
    if (strcmp(usb->why, text) != 0) {
        (void)snprintf(usb->why, sizeof(usb->why), "%s", text);
        log_notice(usb->context->log, "USB device %s is unavailable, retrying vm=%" PRIu64 " err=%s", link->name,
                   link->vm_id, text);
    }
}

static void on_failed(void *owner, int error, const char *text)
{
    (void)error;
    not_had(owner, text);
}

/* Of this very host: no network between them. */
static void connect_here(struct link *link, const struct move_wish *wish)
{
    struct agent_usb *usb = link->usb;
    struct error err = {0};
    int fds[2];
    if (judge(usb, usb->context->self.host_id, wish, &err) != 0) {
        not_had(link, err.text);
    } else if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) != 0) {
        not_had(link, err_text(-errno));
    } else {
        const struct move_socket socket = {.fd = fds[1]};
        serve(usb, wish, fds[0]);
        on_opened(link, &socket);
    }
}

static void link_begin(struct agent_usb *usb, const Drover__VmStatus *status, const struct usb_plan_step *step)
{
    static const struct move_dial_ops ops = {.opened = on_opened, .failed = on_failed};
    struct error err = {0};
    const Drover__HostRecord *host = host_named(usb, step->device.host);
    struct move_wish wish = {.vm_id = status->vm_id, .epoch = status->epoch};
    struct link *link = calloc(1, sizeof(*link));
    if (link == NULL) {
        return; /* in a moment */
    }
    *link = (struct link){
        .next = usb->links, .usb = usb, .vm_id = status->vm_id, .epoch = status->epoch, .number = step->number};
    usb->links = link;
    (void)snprintf(link->name, sizeof(link->name), "%s", step->device.name);
    (void)snprintf(wish.usb, sizeof(wish.usb), "%s", step->device.port);
    if (host == NULL) {
        not_had(link, "its host is no longer a cluster member");
    } else if (host->host_id == usb->context->self.host_id) {
        connect_here(link, &wish);
    } else if (agent_move_dial(usb->move, host->host_id, host->address, &wish, &ops, link, &link->dial, &err) != 0) {
        not_had(link, err.text);
    }
}

static bool port_has(const Drover__VmUsbPort *port)
{
    return port->state == DROVER__VM_USB_STATE__VM_USB_THERE || port->state == DROVER__VM_USB_STATE__VM_USB_AWAITED;
}

static void say_guest(struct agent_usb *usb, const Drover__VmRecord *vm, const Drover__VmStatus *status)
{
    char seen[PORTS_MOST * VM_SPEC_USB_SIZE] = "";
    struct vm_spec_usb device;
    size_t used = 0;
    for (const char *at = vm->spec->usb; vm_spec_usb_next(&at, &device);) { /* in this order */
        for (size_t i = 0; i < status->n_usb; i++) {
            if (port_has(status->usb[i]) && strcmp(status->usb[i]->name, device.name) == 0) {
                used += (size_t)snprintf(seen + used, sizeof(seen) - used, "%s%s", used > 0 ? "," : "", device.name);
                break;
            }
        }
    }
    if (usb->saying || strcmp(seen, vm->usb) == 0 || vm->owner_host_id != usb->context->self.host_id ||
        vm->epoch != status->epoch) {
        return;
    }
    Drover__VmUsb told = DROVER__VM_USB__INIT;
    Drover__Command command = DROVER__COMMAND__INIT;
    told.vm_id = vm->vm_id;
    told.epoch = vm->epoch;
    told.host_id = usb->context->self.host_id;
    told.incarnation = (char *)(uintptr_t)usb->context->self.incarnation; /* only packed from */
    told.usb = seen;
    command.what_case = DROVER__COMMAND__WHAT_VM_USB;
    command.vm_usb = &told;
    say(usb, &command);
}

static void guest_look(struct agent_usb *usb, const Drover__VmRecord *vm, const Drover__VmStatus *status)
{
    struct usb_plan_port ports[PORTS_MOST];
    unsigned count = status->n_usb < PORTS_MOST ? (unsigned)status->n_usb : PORTS_MOST;
    for (unsigned i = 0; i < count; i++) {
        struct link *link = link_find(usb, status, i + 1);
        const Drover__VmUsbPort *port = status->usb[i];
        bool served =
            port->state == DROVER__VM_USB_STATE__VM_USB_ASKED || port->state == DROVER__VM_USB_STATE__VM_USB_THERE;
        if (link != NULL && link->given && served && strcmp(link->name, port->name) == 0) {
            link->until_ms = 0; /* what it tells counts from now on */
        }
        ports[i] = (struct usb_plan_port){
            .name = link != NULL ? link->name : port->name,
            .served = link != NULL || served,
        };
    }
    const struct usb_plan_step step = usb_plan_next(vm->spec->usb, ports, count);
    if (step.unplug) {
        port_order(usb, status->vm_id, status->epoch, step.number, "", -1);
    } else if (step.number != 0) {
        link_begin(usb, status, &step);
    }
    say_guest(usb, vm, status);
}

static void guests_look(struct agent_usb *usb)
{
    const Drover__VmStatus *status = NULL;
    for (size_t i = 0; agent_host_vmm_at(usb->host, i, &status); i++) {
        const Drover__VmRecord *vm = status != NULL ? cluster_state_vm(usb->context->state, status->vm_id) : NULL;
        if (vm != NULL && status->n_usb > 0 && status->run_state == DROVER__VM_RUN_STATE__VM_RUN_RUNNING &&
            may_run(vm, usb->context->self.host_id, status->epoch)) {
            guest_look(usb, vm, status);
        }
    }
}

/* ---- with the time ---- */

static void run_read(uv_work_t *work)
{
    usb_list_read(USB_LIST_FOLDER, &((struct agent_usb *)work->data)->read);
}

static void on_read(uv_work_t *work, int status)
{
    struct agent_usb *usb = work->data;
    (void)status; /* nobody cancels it */
    usb->reading = false;
    usb->known = true;
    usb->list = usb->read;
    finish_close(usb);
}

static void on_timer(uv_timer_t *timer)
{
    struct agent_usb *usb = timer->data;
    const struct member_context *context = usb->context;
    if (!context->active || context->identity->witness || cluster_state_view(context->state)->level < 2) {
        return;
    }
    if (!usb->reading) {
        usb->work.data = usb;
        usb->reading = uv_queue_work(context->loop, &usb->work, run_read, on_read) == 0;
    }
    say_list(usb);
    served_look(usb);
    links_forget(usb, false);
    guests_look(usb);
}

int agent_usb_create(const struct member_context *context, struct agent_host *host, struct agent_move *move,
                     struct propose *propose, struct agent_usb **ret_usb)
{
    struct agent_usb *usb = calloc(1, sizeof(*usb));
    if (usb == NULL) {
        return -ENOMEM;
    }
    *usb = (struct agent_usb){.context = context, .host = host, .move = move, .propose = propose};
    *ret_usb = usb;
    return 0;
}

static int on_judge(void *owner, uint64_t host_id, struct move_wish *wish, struct error *err)
{
    return judge(owner, host_id, wish, err);
}

static void on_arrived(void *owner, const struct move_wish *wish, const struct move_socket *socket)
{
    serve(owner, wish, socket->fd);
}

int agent_usb_start(struct agent_usb *usb)
{
    static const struct agent_move_service ops = {.judge = on_judge, .arrived = on_arrived};
    agent_move_serve_usb(usb->move, &ops, usb);
    CHECK(uv_timer_init(usb->context->loop, &usb->timer) == 0);
    usb->timer.data = usb;
    usb->started = true;
    return uv_timer_start(&usb->timer, on_timer, 0, LOOK_MS);
}

static void on_timer_closed(uv_handle_t *handle)
{
    struct agent_usb *usb = handle->data;
    usb->timer_closed = true;
    finish_close(usb);
}

void agent_usb_close(struct agent_usb *usb, void (*closed)(void *owner), void *owner)
{
    links_forget(usb, true);
    usb->closed = closed;
    usb->closed_owner = owner;
    if (usb->started) {
        agent_move_serve_usb(usb->move, NULL, NULL);
        uv_close((uv_handle_t *)&usb->timer, on_timer_closed);
    } else {
        usb->timer_closed = true;
        finish_close(usb);
    }
}

void agent_usb_free(struct agent_usb *usb)
{
    while (usb != NULL && usb->served != NULL) {
        struct served *served = usb->served;
        usb->served = served->next;
        free(served);
    }
    free(usb);
}
