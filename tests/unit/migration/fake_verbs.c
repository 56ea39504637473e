/* SPDX-License-Identifier: Apache-2.0 */
/* See fake_verbs.h. */
#include "tests/unit/migration/fake_verbs.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/check.h"
#include "migration/transport/transport_rdma_internal.h"
#include "migration/transport/transport_rdma_setup.h"

#define KEYS_MAX        512u
#define PAIRS_MAX       64u
#define ENTRIES_MAX     512u
#define EVENTS_MAX      16u
#define CM_ACK_TIMEOUT  19u /* what rdma_cm sets by itself */
#define BLOCKED_LOOK_US 1000u

struct channel {
    struct rdma_event_channel channel; /* first */
    struct event *events[EVENTS_MAX];
    unsigned first, count;
};

struct event {
    struct rdma_cm_event event; /* first */
    uint8_t data[RDMA_HELLO_SIZE];
};

struct queue {
    struct ibv_cq cq; /* first */
    struct ibv_wc entries[ENTRIES_MAX];
    unsigned first, count;
    bool armed;
};

struct notifier {
    struct ibv_comp_channel channel; /* first */
    struct queue *queue;
};

struct id {
    struct rdma_cm_id id; /* first */
    struct id *peer;
    uint8_t ack_timeout;
};

struct pair {
    struct ibv_qp qp; /* first */
    struct id *id;
    bool may_write;
    struct {
        uint64_t wr_id;
        struct ibv_sge place;
    } receives[RDMA_BUFFERS];
    unsigned first, count;
};

struct key {
    struct ibv_mr mr; /* first */
    int access;
};

static struct {
    pthread_mutex_t lock;
    struct fake_verbs_device device;
    struct ibv_device kind;
    struct verbs_context contexts[FAKE_VERBS_HOSTS];
    struct fake_verbs_seen seen[FAKE_VERBS_HOSTS];
    struct id *listener;
    struct pair *pairs[PAIRS_MAX];
    struct key *keys[KEYS_MAX];
    unsigned pair_count, key_count;
} fabric;

static void lock(void)
{
    CHECK(pthread_mutex_lock(&fabric.lock) == 0);
}

static void unlock(void)
{
    CHECK(pthread_mutex_unlock(&fabric.lock) == 0);
}

static struct ibv_context *context_of(enum fake_verbs_host host)
{
    return &fabric.contexts[host].context;
}

static struct fake_verbs_seen *seen_by(const struct ibv_context *context)
{
    return &fabric.seen[context == context_of(FAKE_VERBS_TARGET)];
}

static void *object_make(const struct ibv_context *context, size_t size)
{
    void *object = calloc(1, size);
    CHECK(object != NULL);
    seen_by(context)->objects++;
    return object;
}

static int object_free(const struct ibv_context *context, void *object)
{
    seen_by(context)->objects--;
    free(object);
    return 0;
}

static int counter_make(void)
{
    int fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK | EFD_SEMAPHORE);
    CHECK(fd >= 0);
    return fd;
}

static void firmware_wait(void)
{
    (void)usleep(fabric.device.command_us); /* a shorter sleep does no harm */
}

/* ---- memory ------------------------------------------------------------------------ */

static int query_device(struct ibv_context *context, struct ibv_device_attr *attributes)
{
    *attributes = (struct ibv_device_attr){.vendor_id = fabric.device.vendor_id};
    return 0;
}

static int query_device_ex(struct ibv_context *context, const struct ibv_query_device_ex_input *input,
                           struct ibv_device_attr_ex *attributes, size_t size)
{
    attributes->odp_caps.general_caps = fabric.device.pages_on_demand ? IBV_ODP_SUPPORT : 0;
    attributes->odp_caps.per_transport_caps.rc_odp_caps = IBV_ODP_SUPPORT_SEND | IBV_ODP_SUPPORT_WRITE;
    return query_device(context, &attributes->orig_attr);
}

static struct ibv_pd *alloc_pd(struct ibv_context *context)
{
    struct ibv_pd *pd = object_make(context, sizeof(*pd));
    pd->context = context;
    return pd;
}

static int dealloc_pd(struct ibv_pd *pd)
{
    lock();
    for (unsigned i = 0; i < fabric.key_count; i++) {
        CHECK(fabric.keys[i] == NULL || fabric.keys[i]->mr.pd != pd);
    }
    for (unsigned i = 0; i < fabric.pair_count; i++) {
        CHECK(fabric.pairs[i] == NULL || fabric.pairs[i]->qp.pd != pd);
    }
    unlock();
    return object_free(pd->context, pd);
}

static bool is_guest_memory(size_t size)
{
    return size != (size_t)(RDMA_SEND_BUFFERS + RDMA_BUFFERS) * RDMA_BUFFER_BYTES;
}

static struct ibv_mr *reg_mr(struct ibv_pd *pd, void *address, size_t size, int access)
{
    struct fake_verbs_seen *seen = seen_by(pd->context);
    firmware_wait();
    if (is_guest_memory(size)) {
        if (seen->registered >= fabric.device.registrations_max) {
            errno = ENOMEM;
            return NULL;
        }
        seen->registrations++;
        seen->registered++;
        seen->on_demand += (access & IBV_ACCESS_ON_DEMAND) != 0;
    }
    struct key *key = object_make(pd->context, sizeof(*key));
    lock();
    CHECK(fabric.key_count < KEYS_MAX);
    fabric.keys[fabric.key_count++] = key;
    key->access = access;
    key->mr = (struct ibv_mr){.context = pd->context,
                              .pd = pd,
                              .addr = address,
                              .length = size,
                              .lkey = fabric.key_count,
                              .rkey = KEYS_MAX + fabric.key_count};
    unlock();
    return &key->mr;
}

static int dereg_mr(struct ibv_mr *mr)
{
    struct fake_verbs_seen *seen = seen_by(mr->context);
    firmware_wait();
    while (is_guest_memory(mr->length) && seen->blocks_deregistration) {
        (void)usleep(BLOCKED_LOOK_US); /* a shorter sleep does no harm */
    }
    seen->registered -= is_guest_memory(mr->length);
    lock();
    fabric.keys[mr->lkey - 1] = NULL;
    unlock();
    return object_free(mr->context, mr);
}

/* Locked. The memory behind an address, which a queue pair must be allowed to use so. */
static uint8_t *reach(const struct pair *pair, uint32_t local_key, uint64_t address, uint64_t size, int access)
{
    CHECK(local_key >= 1 && local_key <= fabric.key_count);
    const struct key *key = fabric.keys[local_key - 1];
    CHECK(key != NULL && key->mr.pd == pair->qp.pd && (key->access & access) == access);
    uint64_t offset = address - (uintptr_t)key->mr.addr;
    CHECK(offset <= key->mr.length && size <= key->mr.length - offset);
    return (uint8_t *)key->mr.addr + offset;
}

unsigned fake_verbs_ways_to_write(void)
{
    unsigned ways = 0;
    lock();
    for (unsigned i = 0; i < fabric.pair_count; i++) {
        const struct pair *pair = fabric.pairs[i];
        for (unsigned j = 0; pair != NULL && pair->may_write && j < fabric.key_count; j++) {
            const struct key *key = fabric.keys[j];
            ways += key != NULL && key->mr.pd == pair->qp.pd && (key->access & IBV_ACCESS_REMOTE_WRITE) != 0;
        }
    }
    unlock();
    return ways;
}

/* ---- completions ------------------------------------------------------------------- */

static struct ibv_comp_channel *create_comp_channel(struct ibv_context *context)
{
    struct notifier *notifier = object_make(context, sizeof(*notifier));
    notifier->channel = (struct ibv_comp_channel){.context = context, .fd = counter_make()};
    return &notifier->channel;
}

static int destroy_comp_channel(struct ibv_comp_channel *channel)
{
    CHECK(close(channel->fd) == 0);
    return object_free(channel->context, channel);
}

static struct ibv_cq *create_cq(struct ibv_context *context, int entries, void *owner, struct ibv_comp_channel *channel,
                                int vector)
{
    CHECK(entries <= (int)ENTRIES_MAX);
    struct queue *queue = object_make(context, sizeof(*queue));
    queue->cq.context = context;
    queue->cq.channel = channel;
    queue->cq.cqe = entries;
    ((struct notifier *)channel)->queue = queue;
    return &queue->cq;
}

static int destroy_cq(struct ibv_cq *cq)
{
    return object_free(cq->context, cq);
}

static int get_cq_event(struct ibv_comp_channel *channel, struct ibv_cq **ret_cq, void **ret_owner)
{
    eventfd_t one = 0;
    *ret_cq = &((struct notifier *)channel)->queue->cq;
    return eventfd_read(channel->fd, &one);
}

static void ack_cq_events(struct ibv_cq *cq, unsigned count)
{
    CHECK(count == 1);
}

static int req_notify_cq(struct ibv_cq *cq, int solicited_only)
{
    lock();
    ((struct queue *)cq)->armed = true;
    unlock();
    return 0;
}

static int poll_cq(struct ibv_cq *cq, int most, struct ibv_wc *entries)
{
    struct queue *queue = (struct queue *)cq;
    int count = 0;
    lock();
    for (; count < most && queue->count > 0; queue->count--) {
        entries[count++] = queue->entries[queue->first++ % ENTRIES_MAX];
    }
    unlock();
    return count;
}

/* Locked. */
static void complete(struct pair *pair, const struct ibv_wc *entry)
{
    struct queue *queue = (struct queue *)pair->qp.send_cq;
    CHECK(queue->count < (unsigned)queue->cq.cqe);
    queue->entries[(queue->first + queue->count++) % ENTRIES_MAX] = *entry;
    if (queue->armed) {
        queue->armed = false;
        CHECK(eventfd_write(queue->cq.channel->fd, 1) == 0);
    }
}

/* ---- queue pairs ------------------------------------------------------------------- */

static int create_qp(struct rdma_cm_id *id, struct ibv_pd *pd, struct ibv_qp_init_attr *attributes)
{
    struct pair *pair = object_make(id->verbs, sizeof(*pair));
    CHECK(attributes->send_cq == attributes->recv_cq && attributes->cap.max_inline_data == 0);
    firmware_wait();
    pair->qp.context = id->verbs;
    pair->qp.pd = pd;
    pair->qp.send_cq = attributes->send_cq;
    pair->id = (struct id *)id;
    pair->may_write = true; /* rdma_cm always allows it */
    lock();
    CHECK(fabric.pair_count < PAIRS_MAX);
    pair->qp.qp_num = fabric.pair_count;
    fabric.pairs[fabric.pair_count++] = pair;
    id->qp = &pair->qp;
    unlock();
    return 0;
}

static int destroy_qp(struct ibv_qp *qp)
{
    firmware_wait();
    seen_by(qp->context)->destroyed_queue_pairs++;
    lock();
    fabric.pairs[qp->qp_num] = NULL;
    unlock();
    return object_free(qp->context, qp);
}

static void manager_destroy_qp(struct rdma_cm_id *id)
{
    CHECK(destroy_qp(id->qp) == 0);
    id->qp = NULL;
}

static int modify_qp(struct ibv_qp *qp, struct ibv_qp_attr *attributes, int mask)
{
    lock();
    if ((mask & IBV_QP_ACCESS_FLAGS) != 0 && !fabric.device.keeps_access) {
        ((struct pair *)qp)->may_write = (attributes->qp_access_flags & IBV_ACCESS_REMOTE_WRITE) != 0;
    }
    if ((mask & IBV_QP_MIN_RNR_TIMER) != 0 && !fabric.device.ignores_rnr_timer) {
        seen_by(qp->context)->min_rnr_timer = attributes->min_rnr_timer;
    }
    unlock();
    return 0;
}

static int post_recv(struct ibv_qp *qp, struct ibv_recv_wr *work, struct ibv_recv_wr **ret_bad)
{
    struct pair *pair = (struct pair *)qp;
    lock();
    CHECK(work->next == NULL && work->num_sge == 1 && pair->count < RDMA_BUFFERS);
    unsigned at = (pair->first + pair->count++) % RDMA_BUFFERS;
    pair->receives[at].wr_id = work->wr_id;
    pair->receives[at].place = work->sg_list[0];
    unlock();
    return 0;
}

/* Locked. NULL: it is gone. */
static struct pair *peer_of(const struct pair *pair)
{
    for (unsigned i = 0; i < fabric.pair_count; i++) {
        if (fabric.pairs[i] != NULL && fabric.pairs[i]->id == pair->id->peer) {
            return fabric.pairs[i];
        }
    }
    return NULL;
}

/* A device reads guest memory while the guest writes it, which is no race to report. */
__attribute__((no_sanitize_thread)) static void transfer(uint8_t *to, const uint8_t *from, uint32_t size)
{
    CHECK(size % sizeof(uint64_t) == 0);
    for (uint32_t i = 0; i < size / sizeof(uint64_t); i++) {
        ((uint64_t *)(void *)to)[i] = ((const volatile uint64_t *)(const void *)from)[i];
    }
}

/* Locked. */
static void deliver(struct pair *pair, struct pair *peer, const struct ibv_send_wr *work)
{
    const struct ibv_sge *part = work->sg_list;
    if (work->opcode == IBV_WR_RDMA_WRITE) {
        CHECK(work->num_sge == 1 && peer->may_write);
        uint8_t *to = reach(peer, work->wr.rdma.rkey - KEYS_MAX, work->wr.rdma.remote_addr, part->length,
                            IBV_ACCESS_REMOTE_WRITE);
        transfer(to, reach(pair, part->lkey, part->addr, part->length, 0), part->length);
        return;
    }
    CHECK(peer->count > 0); /* the credits must never let it come to an RNR NAK */
    peer->count--;
    unsigned at = peer->first++ % RDMA_BUFFERS;
    struct ibv_wc entry = {.wr_id = peer->receives[at].wr_id, .opcode = IBV_WC_RECV};
    if (work->opcode == IBV_WR_SEND) {
        const struct ibv_sge *place = &peer->receives[at].place;
        CHECK(work->num_sge == 1 && part->length <= place->length);
        memcpy(reach(peer, place->lkey, place->addr, part->length, IBV_ACCESS_LOCAL_WRITE),
               reach(pair, part->lkey, part->addr, part->length, 0), part->length);
        entry.byte_len = part->length;
    } else {
        CHECK(work->opcode == IBV_WR_RDMA_WRITE_WITH_IMM && work->num_sge == 0 && peer->may_write);
        entry.opcode = IBV_WC_RECV_RDMA_WITH_IMM;
        entry.imm_data = work->imm_data;
    }
    complete(peer, &entry);
}

static int post_send(struct ibv_qp *qp, struct ibv_send_wr *work, struct ibv_send_wr **ret_bad)
{
    struct pair *pair = (struct pair *)qp;
    lock();
    struct pair *peer = peer_of(pair);
    for (; work != NULL; work = work->next) {
        if (peer != NULL) {
            deliver(pair, peer, work);
        }
        if ((work->send_flags & IBV_SEND_SIGNALED) != 0) {
            complete(pair, &(struct ibv_wc){.wr_id = work->wr_id,
                                            .status = peer != NULL ? IBV_WC_SUCCESS : IBV_WC_RETRY_EXC_ERR});
        }
    }
    unlock();
    return 0;
}

/* ---- the connection manager -------------------------------------------------------- */

/* Locked. */
static void event_post(struct rdma_event_channel *to, struct id *id, enum rdma_cm_event_type type,
                       const struct rdma_conn_param *param)
{
    struct channel *channel = (struct channel *)to;
    struct event *event = calloc(1, sizeof(*event));
    CHECK(event != NULL && channel->count < EVENTS_MAX);
    event->event = (struct rdma_cm_event){.id = &id->id, .event = type};
    if (param != NULL) {
        CHECK(param->private_data_len == sizeof(event->data));
        memcpy(event->data, param->private_data, sizeof(event->data));
        event->event.param.conn.private_data = event->data;
        event->event.param.conn.private_data_len = sizeof(event->data);
    }
    channel->events[(channel->first + channel->count++) % EVENTS_MAX] = event;
    CHECK(eventfd_write(to->fd, 1) == 0);
}

static int get_cm_event(struct rdma_event_channel *from, struct rdma_cm_event **ret_event)
{
    struct channel *channel = (struct channel *)from;
    eventfd_t one = 0;
    lock();
    int rv = eventfd_read(from->fd, &one);
    if (rv == 0) {
        channel->count--;
        *ret_event = &channel->events[channel->first++ % EVENTS_MAX]->event;
    }
    unlock();
    return rv;
}

static int ack_cm_event(struct rdma_cm_event *event)
{
    free(event);
    return 0;
}

static int create_id(struct rdma_event_channel *channel, struct rdma_cm_id **ret_id, void *owner,
                     enum rdma_port_space space)
{
    struct id *id = calloc(1, sizeof(*id));
    CHECK(id != NULL);
    id->id.channel = channel;
    id->ack_timeout = CM_ACK_TIMEOUT;
    *ret_id = &id->id;
    return 0;
}

static int destroy_id(struct rdma_cm_id *base)
{
    struct id *id = (struct id *)base;
    struct rdma_cm_event *event = NULL;
    lock();
    if (id->peer != NULL) {
        event_post(id->peer->id.channel, id->peer, RDMA_CM_EVENT_DISCONNECTED, NULL);
        id->peer->peer = NULL;
    }
    unlock();
    while (base->channel != NULL && get_cm_event(base->channel, &event) == 0) {
        free(event);
    }
    free(id);
    return 0;
}

/* destroy_id() tells the peer. */
static int disconnect(struct rdma_cm_id *id)
{
    return 0;
}

static int migrate_id(struct rdma_cm_id *id, struct rdma_event_channel *channel)
{
    lock();
    id->channel = channel;
    unlock();
    return 0;
}

static int bind_addr(struct rdma_cm_id *id, struct sockaddr *address)
{
    return 0;
}

static int manager_listen(struct rdma_cm_id *id, int backlog)
{
    fabric.listener = (struct id *)id;
    return 0;
}

static __be16 get_src_port(struct rdma_cm_id *id)
{
    return 1;
}

static int resolved(struct rdma_cm_id *id, enum rdma_cm_event_type type)
{
    id->verbs = context_of(FAKE_VERBS_SOURCE);
    lock();
    event_post(id->channel, (struct id *)id, type, NULL);
    unlock();
    return 0;
}

static int resolve_addr(struct rdma_cm_id *id, struct sockaddr *from, struct sockaddr *to, int wait_ms)
{
    return resolved(id, RDMA_CM_EVENT_ADDR_RESOLVED);
}

static int resolve_route(struct rdma_cm_id *id, int wait_ms)
{
    return resolved(id, RDMA_CM_EVENT_ROUTE_RESOLVED);
}

static int set_option(struct rdma_cm_id *id, int level, int name, void *value, size_t size)
{
    CHECK(level == RDMA_OPTION_ID && name == RDMA_OPTION_ID_ACK_TIMEOUT && size == 1);
    ((struct id *)id)->ack_timeout = *(uint8_t *)value;
    return 0;
}

/* The queue pair gets its timers when it is connected. */
static void timers_take(const struct id *id, const struct rdma_conn_param *param)
{
    struct fake_verbs_seen *seen = seen_by(id->id.verbs);
    seen->ack_timeout = id->ack_timeout;
    seen->min_rnr_timer = 0;
    seen->retries = param->retry_count;
}

static int manager_connect(struct rdma_cm_id *base, struct rdma_conn_param *param)
{
    struct id *id = (struct id *)base;
    struct rdma_cm_id *request = NULL;
    timers_take(id, param);
    CHECK(create_id(fabric.listener->id.channel, &request, NULL, RDMA_PS_TCP) == 0);
    request->verbs = context_of(FAKE_VERBS_TARGET);
    lock();
    id->peer = (struct id *)request;
    id->peer->peer = id;
    event_post(request->channel, id->peer, RDMA_CM_EVENT_CONNECT_REQUEST, param);
    unlock();
    return 0;
}

static int manager_accept(struct rdma_cm_id *base, struct rdma_conn_param *param)
{
    struct id *id = (struct id *)base;
    timers_take(id, param);
    lock();
    event_post(id->peer->id.channel, id->peer, RDMA_CM_EVENT_ESTABLISHED, param);
    event_post(base->channel, id, RDMA_CM_EVENT_ESTABLISHED, NULL);
    unlock();
    return 0;
}

/* ---- the hosts --------------------------------------------------------------------- */

static const struct rdma_library library = {
    .verbs = {.alloc_pd = alloc_pd,
              .dealloc_pd = dealloc_pd,
              .reg_mr = reg_mr,
              .dereg_mr = dereg_mr,
              .create_comp_channel = create_comp_channel,
              .destroy_comp_channel = destroy_comp_channel,
              .create_cq = create_cq,
              .destroy_cq = destroy_cq,
              .get_cq_event = get_cq_event,
              .ack_cq_events = ack_cq_events,
              .modify_qp = modify_qp,
              .destroy_qp = destroy_qp,
              .query_device = query_device},
    .manager = {.create_id = create_id,
                .destroy_id = destroy_id,
                .migrate_id = migrate_id,
                .bind_addr = bind_addr,
                .listen = manager_listen,
                .resolve_addr = resolve_addr,
                .resolve_route = resolve_route,
                .connect = manager_connect,
                .accept = manager_accept,
                .disconnect = disconnect,
                .create_qp = create_qp,
                .destroy_qp = manager_destroy_qp,
                .get_cm_event = get_cm_event,
                .ack_cm_event = ack_cm_event,
                .get_src_port = get_src_port,
                .set_option = set_option},
};

void fake_verbs_init(const struct fake_verbs_device *device)
{
    memset(&fabric, 0, sizeof(fabric));
    CHECK(pthread_mutex_init(&fabric.lock, NULL) == 0);
    fabric.device = *device;
    fabric.kind.transport_type = IBV_TRANSPORT_IB;
    for (unsigned i = 0; i < FAKE_VERBS_HOSTS; i++) {
        struct verbs_context *verbs = &fabric.contexts[i];
        verbs->sz = sizeof(*verbs);
        verbs->query_device_ex = query_device_ex;
        verbs->context.abi_compat = __VERBS_ABI_IS_EXTENDED; // NOLINT(performance-no-int-to-ptr)
        verbs->context.device = &fabric.kind;
        verbs->context.ops = (struct ibv_context_ops){
            .poll_cq = poll_cq, .req_notify_cq = req_notify_cq, .post_send = post_send, .post_recv = post_recv};
    }
}

struct fake_verbs_seen *fake_verbs_seen(enum fake_verbs_host host)
{
    return &fabric.seen[host];
}

struct transport_rdma *fake_verbs_open(enum fake_verbs_host host)
{
    struct transport_rdma *rdma = calloc(1, sizeof(*rdma));
    CHECK(rdma != NULL && pthread_mutex_init(&rdma->lock, NULL) == 0);
    rdma->library = library;
    CHECK(rdma_memory_create(&rdma->library, &rdma->memory) == 0);
    for (; rdma->channel_count < RDMA_CHANNELS; rdma->channel_count++) {
        struct channel *channel = calloc(1, sizeof(*channel));
        CHECK(channel != NULL);
        channel->channel.fd = counter_make();
        rdma->channels[rdma->channel_count] = &channel->channel;
    }
    for (; host == FAKE_VERBS_SOURCE && rdma->id_count < TRANSPORT_RDMA_CONNECTS_MAX; rdma->id_count++) {
        CHECK(create_id(NULL, &rdma->ids[rdma->id_count], NULL, RDMA_PS_TCP) == 0);
    }
    return rdma;
}
