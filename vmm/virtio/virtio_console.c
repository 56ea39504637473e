/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The virtio-console device (virtio 1.2, 5.3). Each port has a queue to the guest and one from it: 0 and 1 the
 * console's, 4 and 5 the agent's; 2 and 3 are for what is said of the ports.
 *
 * Contrary to virtio 1.2, the device responds before DRIVER_OK, because FreeBSD would hang.
 */
#include "vmm/virtio/virtio_console.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "vmm/host/event_loop.h"
#include "vmm/virtio/console_control.h"
#include "vmm/virtio/thaw_guard.h"
#include "vmm/virtio/virtio_state.h"
#include "vmm/vm.h"

#define CLASS_CODE        0x078000u
#define QUEUE_SIZE        64
#define INPUT_SIZE        4096u
#define PIECE_SIZE        4096u
#define OUTPUT_CHAIN_MAX  (64u * 1024u) /* what a request holds beyond that is dropped */
#define OUTPUT_RUN_CHAINS 64            /* then other devices get their turn */
#define FEATURE_MULTIPORT VIRTIO_FEATURE(1)
#define CONFIG_PORTS      4u /* where the number of ports stands */
#define NEWS_REST_NS      NS_PER_S
/* Not guest-ping, which qemu-guest-agent writes to the guest's log each time. */
#define AGENT_PING "\xff{\"execute\":\"guest-sync\",\"arguments\":{\"id\":0}}\n"

enum { PORT_CONSOLE = 0, PORT_AGENT = 1 };
enum {
    QUEUE_RECEIVE = 0,
    QUEUE_TRANSMIT = 1,
    QUEUE_CONTROL_RECEIVE = 2,
    QUEUE_CONTROL_TRANSMIT = 3,
    QUEUE_AGENT_RECEIVE = 4,
    QUEUE_AGENT_TRANSMIT = 5,
    QUEUES_WITH_AGENT = 6,
};

struct console_port {
    struct virtio_console_line line;
    uint8_t input[INPUT_SIZE]; /* typed, not yet taken: input_count bytes */
    size_t input_count;
};

struct virtio_console {
    struct virtio_device virtio;
    struct virtio_console_config config;
    /* Of the ports' input and of `guard` and the next two, besides the device's: the main thread adds at the end with this one
     * alone, as the other may be held while a page of the guest's is missing. All else is
     * done with both. Taken after it, and shortly. */
    pthread_mutex_t input_lock;
    struct console_port ports[CONSOLE_PORTS];
    struct thaw_guard guard;
    uint64_t agent_replies;
    uint64_t agent_traffic_ns; /* when something last passed to or from the agent; 0: nothing since a reset */
    struct console_control control;
    atomic_bool agent_open;           /* as `control` has it, for any thread */
    struct event_source *thaw_timer;  /* I/O loop, as the next */
    struct event_source *news_timer;  /* of agent_changed() */
    uint64_t news_ns;                 /* when that was last told */
    struct virtqueue_chain chain;
};

static struct virtio_console *from_virtio(struct virtio_device *virtio)
{
    return (struct virtio_console *)virtio;
}

static void agent_said(struct virtio_console *console, const uint8_t *data, size_t size)
{
    pthread_mutex_lock(&console->input_lock);
    bool sooner = thaw_guard_answer(&console->guard, data, size, clock_now_ns());
    console->agent_replies++;
    console->agent_traffic_ns = clock_now_ns();
    pthread_mutex_unlock(&console->input_lock);
    if (sooner) {
        virtio_queue_kick(&console->virtio, QUEUE_AGENT_RECEIVE); /* which sets the timer */
    }
}

static void output(struct virtio_console *console, unsigned queue_index)
{
    const struct virtqueue *ring = &console->virtio.queues[queue_index].ring;
    const struct virtio_console_line *line =
        &console->ports[queue_index == QUEUE_TRANSMIT ? PORT_CONSOLE : PORT_AGENT].line;
    uint64_t size = console->chain.readable_bytes;
    uint8_t piece[PIECE_SIZE];

    if (size > OUTPUT_CHAIN_MAX) {
        size = OUTPUT_CHAIN_MAX;
    }
    for (uint64_t done = 0; done < size;) {
        size_t next = size - done < PIECE_SIZE ? (size_t)(size - done) : PIECE_SIZE;
        int ret = virtqueue_chain_read(ring, &console->chain, done, piece, next);

        CHECK(ret == 0); /* inside the chain */
        if (line->output != NULL) {
            line->output(line->owner, piece, next);
        }
        if (queue_index != QUEUE_TRANSMIT) {
            agent_said(console, piece, next);
        }
        done += next;
    }
}

/* ---- what is said of the ports ---------------------------------------------------- */

static void news_due(void *owner)
{
    struct virtio_console *console = owner;

    console->news_ns = clock_now_ns();
    (void)event_loop_post(vm_main_loop(console->virtio.vm), console->config.agent_changed,
                          console->config.agent_changed_owner); /* without memory: the next look tells */
}

static void agent_open_set(struct virtio_console *console)
{
    uint64_t at_ns = console->news_ns + NEWS_REST_NS, now_ns = clock_now_ns();

    if (atomic_exchange(&console->agent_open, console->control.agent_open) != console->control.agent_open &&
        console->config.agent_changed != NULL) {
        (void)event_loop_timer_set(console->news_timer, at_ns > now_ns ? at_ns : now_ns); /* as above */
    }
    virtio_queue_kick(&console->virtio, QUEUE_AGENT_RECEIVE); /* it may wait to be thawed */
}

static void control_received(struct virtio_console *console)
{
    uint8_t message[CONSOLE_CONTROL_SIZE];

    if (console->chain.readable_bytes < sizeof(message)) {
        return;
    }
    int ret = virtqueue_chain_read(&console->virtio.queues[QUEUE_CONTROL_TRANSMIT].ring, &console->chain, 0, message,
                                   sizeof(message));
    CHECK(ret == 0); /* inside the chain */
    console_control_received(&console->control, message);
    agent_open_set(console);
    virtio_queue_kick(&console->virtio, QUEUE_CONTROL_RECEIVE);
}

static void control_tell(struct virtio_console *console)
{
    struct virtio_device *virtio = &console->virtio;
    struct virtqueue *ring = &virtio->queues[QUEUE_CONTROL_RECEIVE].ring;
    uint8_t message[CONSOLE_CONTROL_MAX];
    size_t size;

    virtqueue_notify_enable(ring);
    while ((size = console_control_next(&console->control, message)) > 0) {
        int ret = virtqueue_pop(ring, &console->chain);

        if (ret < 0) {
            virtio_broken(virtio, ring->broken);
            return;
        }
        if (ret == 0) {
            break; /* the driver's next buffer goes on */
        }
        if (size > console->chain.writable_bytes) {
            size = (size_t)console->chain.writable_bytes;
        }
        ret = virtqueue_chain_write(ring, &console->chain, 0, message, size);
        CHECK(ret == 0); /* inside the chain */
        virtqueue_push(ring, console->chain.head, (uint32_t)size);
        console_control_told(&console->control);
    }
    virtio_queue_signal(virtio, QUEUE_CONTROL_RECEIVE);
}

/* ---- data ------------------------------------------------------------------------- */

static void transmit_run(struct virtio_console *console, unsigned queue_index)
{
    struct virtio_device *virtio = &console->virtio;
    struct virtqueue *ring = &virtio->queues[queue_index].ring;

    for (unsigned i = 0; i < OUTPUT_RUN_CHAINS; i++) {
        int ret;

        if (!virtio_io_allowed(virtio)) {
            break;
        }
        virtqueue_notify_enable(ring);
        ret = virtqueue_pop(ring, &console->chain);
        if (ret < 0) {
            virtio_broken(virtio, ring->broken);
            return;
        }
        if (ret == 0) {
            break;
        }
        if (queue_index == QUEUE_CONTROL_TRANSMIT) {
            control_received(console);
        } else {
            output(console, queue_index);
        }
        virtqueue_push(ring, console->chain.head, 0);
    }
    virtio_queue_signal(virtio, queue_index);
    if (virtio_running(virtio) && virtqueue_pending(ring)) {
        virtio_queue_kick(virtio, queue_index);
    }
}

static size_t input_pending(struct virtio_console *console, const struct console_port *port)
{
    size_t count;

    pthread_mutex_lock(&console->input_lock);
    count = port->input_count;
    pthread_mutex_unlock(&console->input_lock);
    return count;
}

/* The oldest, as far as there are so many. */
static void input_forget(struct virtio_console *console, struct console_port *port, size_t size)
{
    pthread_mutex_lock(&console->input_lock);
    size = size < port->input_count ? size : port->input_count;
    port->input_count -= size;
    memmove(port->input, port->input + size, port->input_count);
    pthread_mutex_unlock(&console->input_lock);
}

/* Adds at the end, with the input's lock held; how much there was room for. */
static size_t input_add(struct console_port *port, const uint8_t *data, size_t size)
{
    size_t room = INPUT_SIZE - port->input_count;

    if (size > room) {
        size = room;
    }
    if (size > 0) {
        memcpy(port->input + port->input_count, data, size);
        port->input_count += size;
    }
    return size;
}

/* Says it to the agent if it is time, and that there is one; else looks again then. */
static void thaw_look(struct virtio_console *console)
{
    struct console_port *port = &console->ports[PORT_AGENT];
    const size_t size = sizeof(THAW_GUARD_ORDER) - 1;
    uint64_t due_ns;

    pthread_mutex_lock(&console->input_lock);
    due_ns = console->guard.due_ns;
    if (due_ns != 0 && due_ns <= clock_now_ns() && console->control.agent_open &&
        INPUT_SIZE - port->input_count >= size) {
        (void)input_add(port, (const uint8_t *)THAW_GUARD_ORDER, size); /* there is room */
        console->guard = (struct thaw_guard){0};
        due_ns = 0;
    }
    pthread_mutex_unlock(&console->input_lock);
    if (due_ns > clock_now_ns()) {
        (void)event_loop_timer_set(console->thaw_timer, due_ns); /* fails for no timer that was made */
    }
}

static void thaw_due(void *owner)
{
    virtio_queue_kick(owner, QUEUE_AGENT_RECEIVE);
}

static void receive_run(struct virtio_console *console, unsigned queue_index)
{
    struct virtio_device *virtio = &console->virtio;
    struct virtqueue *ring = &virtio->queues[queue_index].ring;
    struct console_port *port = &console->ports[queue_index == QUEUE_RECEIVE ? PORT_CONSOLE : PORT_AGENT];
    bool taken = false;

    virtqueue_notify_enable(ring);
    for (unsigned i = 0; i < QUEUE_SIZE && input_pending(console, port) > 0; i++) {
        int ret = virtqueue_pop(ring, &console->chain);
        size_t size;

        if (ret < 0) {
            virtio_broken(virtio, ring->broken);
            return;
        }
        if (ret == 0) {
            break;
        }
        size = input_pending(console, port);
        if (size > console->chain.writable_bytes) {
            size = (size_t)console->chain.writable_bytes;
        }
        /* Without the input's lock: what is there stays where it is. */
        ret = virtqueue_chain_write(ring, &console->chain, 0, port->input, size);
        CHECK(ret == 0); /* inside the chain */
        virtqueue_push(ring, console->chain.head, (uint32_t)size);
        input_forget(console, port, size);
        taken = taken || size > 0;
    }
    virtio_queue_signal(virtio, queue_index);
    if (taken && port->line.input_room != NULL) {
        port->line.input_room(port->line.owner);
    }
}

static void queue_run(struct virtio_device *virtio, unsigned queue_index)
{
    struct virtio_console *console = from_virtio(virtio);

    if (queue_index == QUEUE_CONTROL_RECEIVE) {
        control_tell(console);
    } else if (queue_index % 2 == QUEUE_TRANSMIT) {
        transmit_run(console, queue_index);
    } else {
        if (queue_index == QUEUE_AGENT_RECEIVE) {
            thaw_look(console);
        }
        receive_run(console, queue_index);
    }
}

static void reset(struct virtio_device *virtio)
{
    struct virtio_console *console = from_virtio(virtio);

    for (unsigned i = 0; i < CONSOLE_PORTS; i++) {
        input_forget(console, &console->ports[i], INPUT_SIZE);
    }
    pthread_mutex_lock(&console->input_lock);
    console->guard = (struct thaw_guard){0};
    console->agent_traffic_ns = 0;
    pthread_mutex_unlock(&console->input_lock);
    console->control = (struct console_control){0};
    atomic_store(&console->agent_open, false);
}

static void config_read(struct virtio_device *virtio, unsigned offset, uint8_t *data, unsigned size)
{
    if (from_virtio(virtio)->config.has_agent && offset <= CONFIG_PORTS && size > CONFIG_PORTS - offset) {
        data[CONFIG_PORTS - offset] = CONSOLE_PORTS;
    }
}

static int attach(struct virtio_device *virtio)
{
    struct virtio_console *console = from_virtio(virtio);
    struct event_loop *loop = vm_io_loop(virtio->vm);

    if (!console->config.has_agent) {
        return 0;
    }
    int ret = event_loop_timer_create(loop, thaw_due, console, &console->thaw_timer);
    return ret < 0 ? ret : event_loop_timer_create(loop, news_due, console, &console->news_timer);
}

static const struct virtio_ops virtio_console_ops = {
    .type = VIRTIO_TYPE_CONSOLE,
    .class_code = CLASS_CODE,
    .queue_count = 2,
    .queue_size = QUEUE_SIZE,
    .is_early = true, /* FreeBSD's driver waits for an answer before, and with it the whole guest */
    .queue_run = queue_run,
    .config_read = config_read,
    .reset = reset,
    .attach = attach,
};

size_t virtio_console_input(struct device *device, const uint8_t *data, size_t size)
{
    struct virtio_console *console = (struct virtio_console *)device;

    pthread_mutex_lock(&console->input_lock);
    size = input_add(&console->ports[PORT_CONSOLE], data, size);
    pthread_mutex_unlock(&console->input_lock);
    virtio_queue_kick(&console->virtio, QUEUE_RECEIVE);
    return size;
}

size_t virtio_console_agent_input(struct device *device, const uint8_t *data, size_t size)
{
    struct virtio_console *console = (struct virtio_console *)device;

    if (!atomic_load(&console->agent_open)) {
        return size; /* an agent that starts later must not find old orders */
    }
    pthread_mutex_lock(&console->input_lock);
    size = input_add(&console->ports[PORT_AGENT], data, size);
    thaw_guard_pass(&console->guard, data, size, clock_now_ns());
    console->agent_traffic_ns = clock_now_ns();
    pthread_mutex_unlock(&console->input_lock);
    virtio_queue_kick(&console->virtio, QUEUE_AGENT_RECEIVE);
    return size;
}

/* ---- state ---------------------------------------------------------------- */

static int save(struct device *device, struct buffer *out)
{
    struct virtio_console *console = (struct virtio_console *)device;
    const struct console_port *agent = &console->ports[PORT_AGENT];
    Drover__VirtioConsoleState message = DROVER__VIRTIO_CONSOLE_STATE__INIT;

    message.input.data = console->ports[PORT_CONSOLE].input;
    message.input.len = input_pending(console, &console->ports[PORT_CONSOLE]); /* what comes later is not moved */
    if (console->config.has_agent) {
        message.agent_input.data = (uint8_t *)(uintptr_t)agent->input; /* only packed from */
        message.agent_input.len = input_pending(console, agent);
        message.agent_open = console->control.agent_open;
        message.thaw_due = console->guard.due_ns != 0;
        message.ports_due = console->control.due;
        message.n_ports_due = CONSOLE_PORTS;
    }
    return virtio_state_save(&console->virtio, &message.base, &message.virtio, out);
}

static void input_load(struct console_port *port, const ProtobufCBinaryData *input)
{
    port->input_count = 0;
    (void)input_add(port, input->data, input->len); /* was judged to fit */
}

static int message_load(struct virtio_device *virtio, const ProtobufCMessage *base,
                        struct error *err)
{
    struct virtio_console *console = (struct virtio_console *)virtio;
    const Drover__VirtioConsoleState *message = (const Drover__VirtioConsoleState *)base;
    struct console_control control = {.agent_open = message->agent_open};
    int ret;

    if (message->input.len > INPUT_SIZE || message->agent_input.len > INPUT_SIZE) {
        return virtio_state_malformed(virtio, err, "its input is too long");
    }
    if (message->n_ports_due != (console->config.has_agent ? CONSOLE_PORTS : 0)) {
        return virtio_state_malformed(virtio, err, "it has a different number of ports");
    }
    for (unsigned i = 0; i < message->n_ports_due; i++) {
        control.due[i] = message->ports_due[i];
        if (!console_control_due_valid(control.due[i])) {
            return virtio_state_malformed(virtio, err, "the state of a port is invalid");
        }
    }
    ret = virtio_state_load(virtio, message->virtio, NULL, err);
    if (ret < 0) {
        return ret;
    }
    console->control = control;
    atomic_store(&console->agent_open, control.agent_open);
    pthread_mutex_lock(&console->input_lock);
    input_load(&console->ports[PORT_CONSOLE], &message->input);
    input_load(&console->ports[PORT_AGENT], &message->agent_input);
    /* Who had it frozen may not find it here. */
    console->guard = (struct thaw_guard){.due_ns = message->thaw_due ? 1 : 0};
    pthread_mutex_unlock(&console->input_lock);
    return 0;
}

static int load(struct device *device, uint32_t version, const uint8_t *payload,
                size_t size, struct error *err)
{
    return virtio_state_unpack((struct virtio_device *)device, version,
                               &drover__virtio_console_state__descriptor,
                               (struct state_payload){payload, size}, message_load, err);
}

static void console_free(struct device *device)
{
    struct virtio_console *console = (struct virtio_console *)device;

    event_loop_remove(console->thaw_timer);
    event_loop_remove(console->news_timer);
    virtio_done(&console->virtio);
    pthread_mutex_destroy(&console->input_lock);
    free(console);
}

static const struct device_ops console_device_ops = {
    .name = "virtio-console",
    .version = VIRTIO_STATE_VERSION,
    .io_stop = virtio_io_stop,
    .io_drained = virtio_io_drained,
    .io_start = virtio_io_start,
    .save = save,
    .load = load,
    .reset = virtio_machine_reset,
    .free = console_free,
};

bool virtio_console_agent_open(const struct device *devices)
{
    for (const struct device *device = devices; device != NULL; device = device->next) {
        if (device->ops == &console_device_ops) {
            return atomic_load(&((const struct virtio_console *)device)->agent_open);
        }
    }
    return false;
}

static struct virtio_console *console_find(struct device *devices)
{
    while (devices != NULL && devices->ops != &console_device_ops) {
        devices = devices->next;
    }
    return (struct virtio_console *)devices;
}

struct virtio_console_agent virtio_console_agent_state(struct device *devices)
{
    struct virtio_console *console = console_find(devices);
    struct virtio_console_agent agent = {0};

    if (console != NULL) {
        agent.open = atomic_load(&console->agent_open);
        pthread_mutex_lock(&console->input_lock);
        agent.frozen = console->guard.due_ns > clock_now_ns();
        agent.replies = console->agent_replies;
        pthread_mutex_unlock(&console->input_lock);
    }
    return agent;
}

void virtio_console_agent_ping(struct device *devices, uint64_t quiet_ns)
{
    struct virtio_console *console = console_find(devices);

    if (console == NULL || !atomic_load(&console->agent_open)) {
        return;
    }
    struct console_port *port = &console->ports[PORT_AGENT];
    pthread_mutex_lock(&console->input_lock);
    uint64_t now_ns = clock_now_ns();
    bool due = port->input_count == 0 &&
               (console->agent_traffic_ns == 0 || now_ns - console->agent_traffic_ns >= quiet_ns);
    if (due) {
        (void)input_add(port, (const uint8_t *)AGENT_PING, sizeof(AGENT_PING) - 1); /* it is empty */
        console->agent_traffic_ns = now_ns;
    }
    pthread_mutex_unlock(&console->input_lock);
    if (due) {
        virtio_queue_kick(&console->virtio, QUEUE_AGENT_RECEIVE);
    }
}

int virtio_console_create(struct vm *vm, const struct virtio_console_config *config,
                          struct device **ret_device, struct error *err)
{
    struct virtio_console *console = calloc(1, sizeof(*console));
    int ret;

    if (console == NULL) {
        return error_set(err, -ENOMEM, "out of memory for the console");
    }
    console->config = *config;
    console->ports[PORT_CONSOLE].line = config->console;
    console->ports[PORT_AGENT].line = config->agent;
    pthread_mutex_init(&console->input_lock, NULL);
    console->virtio.ops = &virtio_console_ops;
    console->virtio.device.ops = &console_device_ops;
    console->virtio.queue_count = config->has_agent ? QUEUES_WITH_AGENT : 0; /* 0: as the type has it */
    ret = virtio_init(&console->virtio, vm, config->has_agent ? FEATURE_MULTIPORT : 0, err);
    if (ret < 0) {
        console_free(&console->virtio.device);
        return ret;
    }
    if (ret_device != NULL) {
        *ret_device = &console->virtio.device;
    }
    return 0;
}
