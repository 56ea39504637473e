/* SPDX-License-Identifier: Apache-2.0 */
#include "consensus/state/cluster_state.h"
#include "node-agent/agent/migration/agent_move.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/log.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/agent/host/agent_host.h"
#include "node-agent/agent/migration/agent_networks.h"
#include "node-agent/config/config.h"
#include "node-agent/decide/host/migration_route.h"
#include "node-agent/migration/moves.h"
#include "node-agent/peers/address_book.h"
#include "proto/link_loss.h"
#include "proto/link_secrets.h"
#include "proto/move_link.h"
#include "proto/unix_files.h"

#define HANDED "handed:"

/* They are dialled one after the other: the target's VMM must get the one for control first, and its agent has only a
 * few slots for the handshakes of one host. */
#define STREAMS_MAX UNIX_FILES_MAX

#define FAILURES_MAX LIMIT_HOSTS
#define FAILURE_LEASES 12u /* for so long, an address that has failed is tried last */

struct failure {
    char ip[INET6_ADDRSTRLEN];
    uint64_t until_ms;
};

struct agent_move {
    const struct member_context *context;
    const struct address_book *book;
    struct agent_host *host;
    struct moves *moves;     /* NULL: not started */
    struct waiting *waiting; /* orders that wait for their connections */
    const struct agent_move_service *usb;
    void *usb_owner;
    struct failure failures[FAILURES_MAX];
    unsigned failure_next;
    const struct agent_move_service *replicas;
    void *replicas_owner;
    const struct agent_move_service *repairs;
    void *repairs_owner;
};

/* An order to a VMM of this host, that goes to it with fresh connections to another host.
 */
struct order {
    uint64_t vm_id, epoch; /* the VMM here */
    uint64_t next_epoch;   /* the one there, which waits, or is in post-copy */
    uint64_t host_id;
    const char *address; /* of that host's agent */
    unsigned stream_count; /* 0: as many as the route is worth */
    bool resumes; /* a post-copy that lost its connection: nothing is said of a failure */
    const Drover__ControlRequest *request; /* MIGRATE or MIGRATE_LINKS */
};

struct slot {
    struct waiting *order;
    struct move_dial *dial; /* NULL: not yet, or over */
    int fd;                 /* -1: not yet */
    struct tls_traffic traffic;
    bool refused; /* the dial that is about to fail */
};

/* The same while it waits. */
struct waiting {
    struct agent_move *move;
    struct waiting *next;
    uint64_t vm_id, epoch;
    uint64_t next_epoch;
    uint64_t host_id;
    char address[LIMIT_ADDRESS_SIZE];
    char told[LIMIT_ADDRESS_SIZE]; /* by the target; tried if it does not answer at `address` */
    Drover__ControlRequest *request;
    bool resumes;
    bool takes_secrets; /* the VMM */
    struct migration_route routes[MIGRATION_ROUTES_MAX];
    unsigned route_count, route_index;
    unsigned streams_wanted; /* as order.stream_count */
    unsigned stream_count;   /* on the present route */
    struct slot slots[STREAMS_MAX];
};

static const Drover__Migration *migration_of(const struct agent_move *move,
                                             uint64_t vm_id,
                                             const Drover__VmRecord **ret_record)
{
    const Drover__VmRecord *record = cluster_state_vm(move->context->state, vm_id);
    *ret_record = record;
    return record == NULL ? NULL : record->migration;
}

static const char *encrypted_by(const struct move_socket *socket)
{
    return socket->encryption == DROVER__MOVE_ENCRYPTION__MOVE_ENCRYPTION_VMM      ? "vmm"
           : socket->encryption == DROVER__MOVE_ENCRYPTION__MOVE_ENCRYPTION_KERNEL ? "kernel"
                                                                                   : "relay";
}

/* ---- source ---- */

static void unlink_order(struct waiting *order)
{
    struct waiting **at = &order->move->waiting;
    while (*at != order) {
        at = &(*at)->next;
    }
    *at = order->next;
}

static void slots_close(struct waiting *order)
{
    for (unsigned i = 0; i < order->stream_count; i++) {
        if (order->slots[i].dial != NULL) {
            moves_dial_cancel(order->slots[i].dial);
        }
        cleanup_fd(&order->slots[i].fd);
        tls_traffic_wipe(&order->slots[i].traffic);
    }
    order->stream_count = 0;
}

static void waiting_free(struct waiting *order)
{
    slots_close(order);
    drover__control_request__free_unpacked(order->request, NULL);
    free(order);
}

static const struct migration_route *route_of(const struct waiting *order)
{
    return &order->routes[order->route_index];
}

static bool on_cluster_network(const struct waiting *order)
{
    return route_of(order)->to.kind == DROVER__NETWORK_KIND__NETWORK_KIND_CLUSTER;
}

static void failure_note(struct agent_move *move, const char *ip)
{
    struct failure *failure = &move->failures[move->failure_next++ % FAILURES_MAX];
    (void)snprintf(failure->ip, sizeof(failure->ip), "%s", ip);
    failure->until_ms = clock_now_ms() + (uint64_t)FAILURE_LEASES * move->context->timing.lease_ms;
}

static bool has_failed(const struct agent_move *move, const char *ip)
{
    bool failed = false;
    for (unsigned i = 0; i < FAILURES_MAX; i++) {
        failed = failed || (strcmp(move->failures[i].ip, ip) == 0 && clock_now_ms() < move->failures[i].until_ms);
    }
    return failed;
}

static void routes_rank(struct waiting *order)
{
    const struct agent_move *move = order->move;
    struct migration_route_view view = {.source = *agent_host_networks(move->host)};
    host_networks_read(cluster_state_host(move->context->state, order->host_id), &view.target);
    for (unsigned i = 0; i < view.target.count; i++) {
        agent_networks_source(view.target.at[i].ip, view.from_ip[i]);
        view.failed[i] = has_failed(move, view.target.at[i].ip);
    }
    order->route_count = migration_route_rank(&view, order->routes);
}

static unsigned streams_of(const struct waiting *order)
{
    const struct member_context *context = order->move->context;
    const Drover__HostRecord *self = cluster_state_host(context->state, context->self.host_id);
    const Drover__HostRecord *target = cluster_state_host(context->state, order->host_id);
    const Drover__VmStatus *status = agent_host_vmm(order->move->host, order->vm_id, order->epoch);
    if (order->streams_wanted != 0) {
        return order->streams_wanted < STREAMS_MAX ? order->streams_wanted : STREAMS_MAX;
    }
    if (self == NULL || target == NULL || status == NULL || !status->migrates_any_vcpus) {
        return MOVE_LINK_STREAMS; /* more threads would kill an older VMM (proto/old_vmm.h) */
    }
    bool by_kernel = false;
    bool relayed = !status->takes_link_secrets && (!moves_probed(order->move->moves, &by_kernel) || !by_kernel);
    const struct migration_route_hosts hosts = {.cpus = self->cpus < target->cpus ? self->cpus : target->cpus,
                                                .relayed = relayed,
                                                .limit_bytes = context->config->move_bandwidth};
    return migration_route_streams(route_of(order), &hosts);
}

/* The order is never given: the host's decisions may say so. */
static void order_fail(struct waiting *order, const char *text)
{
    struct agent_move *move = order->move;
    log_warn(move->context->log,
             "cannot connect for a migration vm=%" PRIu64 " host=%" PRIu64 " address=%s err=%s",
             order->vm_id, order->host_id, order->address, text);
    char reason[ERROR_TEXT_SIZE];
    (void)snprintf(reason, sizeof(reason), "cannot connect to the target host: %.250s", text);
    uint64_t vm_id = order->vm_id;
    uint64_t next_epoch = order->next_epoch;
    bool resumes = order->resumes;
    unlink_order(order);
    waiting_free(order);
    /* Rule: of a move whose order was given, nobody says that it never was. */
    if (!resumes) {
        agent_host_move_unsent(move->host, vm_id, next_epoch, reason);
    }
    agent_turn_wake(move->context->turn);
}

/* Passes the connections of `slots` to a VMM, with a MIGRATE or MIGRATE_LINKS request. */
static void slots_give(const struct agent_move *move, uint64_t vm_id, uint64_t epoch,
                       const Drover__ControlRequest *given, struct slot *slots, unsigned count)
{
    struct unix_files files = {.count = count};
    Drover__LinkSecrets secrets[STREAMS_MAX];
    Drover__LinkSecrets *list[STREAMS_MAX];
    size_t secret_count = 0; /* older VMMs get none */
    for (unsigned i = 0; i < count; i++) {
        files.fds[i] = take_fd(&slots[i].fd);
        link_secrets_encode(&slots[i].traffic, &secrets[i]);
        list[i] = &secrets[i];
        secret_count = slots[i].traffic.secret_size != 0 ? count : secret_count;
    }
    Drover__ControlRequest request = *given;
    Drover__ControlMigrateLinks links = DROVER__CONTROL_MIGRATE_LINKS__INIT;
    Drover__ControlMigrate migrate;
    if (given->order_case == DROVER__CONTROL_REQUEST__ORDER_MIGRATE) {
        migrate = *given->migrate;
        migrate.secrets = list;
        migrate.n_secrets = secret_count;
        request.migrate = &migrate;
    } else {
        links.secrets = list;
        links.n_secrets = secret_count;
        request.migrate_links = &links;
    }
    agent_host_order(move->host, vm_id, epoch, &request, &files);
}

static void order_give(struct waiting *order)
{
    unlink_order(order);
    if (!order->resumes) {
        agent_host_move_routed(order->move->host, order->vm_id, order->next_epoch, route_of(order));
        order->request->migrate->bandwidth_bytes_per_second = agent_host_move_share(order->move->host, order->vm_id, order->epoch);
        agent_turn_wake(order->move->context->turn); /* the shares of the others may have changed */
    }
    slots_give(order->move, order->vm_id, order->epoch, order->request, order->slots, order->stream_count);
    waiting_free(order);
}

static int slot_dial(struct waiting *order, unsigned index, struct error *err);

static int route_dial(struct waiting *order, struct error *err)
{
    char host[LIMIT_ADDRESS_SIZE];
    unsigned port = CONFIG_PEER_PORT_DEFAULT;
    slots_close(order);
    order->stream_count = streams_of(order);
    for (unsigned i = 0; i < order->stream_count; i++) {
        order->slots[i] = (struct slot){.order = order, .fd = -1};
    }
    if (on_cluster_network(order)) {
        (void)snprintf(order->address, sizeof(order->address), "%s",
                       address_book_reached(order->move->book, order->host_id, order->told));
    } else {
        (void)config_split_address(order->told, CONFIG_PEER_PORT_DEFAULT, host, &port, NULL); /* the state has judged it */
        (void)config_join_address(route_of(order)->to.ip, port, order->address, sizeof(order->address)); /* fits */
    }
    return slot_dial(order, 0, err);
}

static void on_opened(void *owner, const struct move_socket *socket)
{
    struct slot *slot = owner;
    struct waiting *order = slot->order;
    unsigned index = (unsigned)(slot - order->slots);
    struct error err = {0};
    slot->dial = NULL;
    slot->fd = socket->fd;
    slot->traffic = socket->traffic;
    log_info(order->move->context->log,
             "outgoing migration connection established vm=%" PRIu64 " to=%s stream=%u cipher=%s encrypted_by=%s",
             order->vm_id, order->address, index, socket->cipher,
             encrypted_by(socket));
    if (index + 1 == order->stream_count) {
        order_give(order);
    } else if (slot_dial(order, index + 1, &err) != 0) {
        order_fail(order, err.text);
    }
}

static void on_refused(void *owner)
{
    struct slot *slot = owner;
    slot->refused = true;
}

static void on_failed(void *owner, int error, const char *text)
{
    struct slot *slot = owner;
    struct waiting *order = slot->order;
    struct error err = {0};
    slot->dial = NULL;
    bool first = slot == &order->slots[0]; /* else the target's VMM has a connection, and takes no other for control */
    bool answered = slot->refused;
    slot->refused = false;
    if (first && on_cluster_network(order) && strcmp(order->address, order->told) != 0) {
        (void)snprintf(order->address, sizeof(order->address), "%s", order->told);
        if (slot_dial(order, 0, &err) == 0) {
            return;
        }
    }
    if (!answered && !on_cluster_network(order)) {
        failure_note(order->move, route_of(order)->to.ip);
    }
    if (first && !answered && order->route_index + 1 < order->route_count) {
        log_warn(order->move->context->log,
                 "a migration falls back to another network vm=%" PRIu64 " host=%" PRIu64 " address=%s err=%s",
                 order->vm_id, order->host_id, order->address, text);
        order->route_index++;
        if (route_dial(order, &err) == 0) {
            return;
        }
    } else if (!first && !order->resumes && link_loss_is(error)) { /* so that it starts over on another network */
        agent_host_move_routed(order->move->host, order->vm_id, order->next_epoch, route_of(order));
    }
    order_fail(order, text);
}

static const struct move_dial_ops dial_ops = {.opened = on_opened, .failed = on_failed, .refused = on_refused};

static int slot_dial(struct waiting *order, unsigned index, struct error *err)
{
    struct move_wish wish = {.vm_id = order->vm_id, .epoch = order->next_epoch, .stream = index};
    wish.takes_secrets = order->takes_secrets;
    /* A dead network must not delay the fallback to the next. A resume is ordered again in any case. */
    bool has_fallback = index == 0 && (order->route_index + 1 < order->route_count ||
                                       (on_cluster_network(order) && strcmp(order->address, order->told) != 0));
    if (!order->resumes) {
        wish.redial = has_fallback ? MOVE_REDIAL_IF_RESET : MOVE_REDIAL_IF_RESET_OR_LATE;
    }
    if (!on_cluster_network(order)) {
        memcpy(wish.network_ip, route_of(order)->to.ip, sizeof(wish.network_ip));
    }
    return moves_dial(order->move->moves, order->host_id, order->address, &wish,
                      &dial_ops, &order->slots[index], &order->slots[index].dial, err);
}

static Drover__ControlRequest *request_copy(const Drover__ControlRequest *request)
{
    size_t size = drover__control_request__get_packed_size(request);
    CLEANUP(cleanup_free) uint8_t *packed = malloc(size + 1);
    if (packed == NULL) {
        return NULL;
    }
    CHECK(drover__control_request__pack(request, packed) == size);
    return drover__control_request__unpack(NULL, size, packed);
}

/* Told in the next turn, as everything that fails. */
struct failed_order {
    struct agent_deferred deferred;
    struct agent_host *host;
    uint64_t vm_id, next_epoch;
    char text[ERROR_TEXT_SIZE];
};

static void run_failed(struct agent_deferred *deferred)
{
    struct failed_order *failed = (struct failed_order *)deferred;
    agent_host_move_unsent(failed->host, failed->vm_id, failed->next_epoch, failed->text);
    free(failed);
}

static void fail_later(const struct agent_move *move, const struct order *order,
                       const char *text)
{
    if (order->resumes) {
        return; /* it is ordered again */
    }
    struct failed_order *failed = calloc(1, sizeof(*failed));
    if (failed == NULL) {
        return; /* the target times out */
    }
    failed->deferred.run = run_failed;
    failed->host = move->host;
    failed->vm_id = order->vm_id;
    failed->next_epoch = order->next_epoch;
    (void)snprintf(failed->text, sizeof(failed->text),
                   "cannot connect to the target host: %.250s", text);
    agent_turn_defer(move->context->turn, &failed->deferred);
}

/* What waits for connections is not given any more. */
static void drop(struct agent_move *move, uint64_t vm_id, uint64_t epoch)
{
    for (struct waiting **at = &move->waiting; *at != NULL;) {
        struct waiting *order = *at;
        if (order->vm_id == vm_id && order->epoch == epoch) {
            *at = order->next;
            waiting_free(order);
        } else {
            at = &order->next;
        }
    }
}

static void begin(struct agent_move *move, const struct order *order)
{
    struct error err = {0};
    drop(move, order->vm_id, order->epoch);
    struct waiting *waiting = calloc(1, sizeof(*waiting));
    Drover__ControlRequest *request = request_copy(order->request);
    if (waiting == NULL || request == NULL) {
        free(waiting);
        drover__control_request__free_unpacked(request, NULL);
        fail_later(move, order, "out of memory");
        return;
    }
    *waiting = (struct waiting){.move = move,
                                .next = move->waiting,
                                .vm_id = order->vm_id,
                                .epoch = order->epoch,
                                .next_epoch = order->next_epoch,
                                .host_id = order->host_id,
                                .request = request,
                                .resumes = order->resumes,
                                .streams_wanted = order->stream_count};
    (void)snprintf(waiting->told, sizeof(waiting->told), "%s", order->address);
    const Drover__VmStatus *status = agent_host_vmm(move->host, order->vm_id, order->epoch);
    waiting->takes_secrets = status != NULL && status->takes_link_secrets;
    routes_rank(waiting);
    move->waiting = waiting;
    if (route_dial(waiting, &err) != 0) {
        unlink_order(waiting);
        waiting_free(waiting);
        fail_later(move, order, err.text);
    }
}

static bool is_waiting(const struct agent_move *move, uint64_t vm_id, uint64_t epoch)
{
    const struct waiting *order = move->waiting;
    while (order != NULL && (order->vm_id != vm_id || order->epoch != epoch)) {
        order = order->next;
    }
    return order != NULL;
}

/* A new connection for a post-copy from here that has lost its own; one at a time. */
static bool take_links(struct agent_move *move, uint64_t vm_id, uint64_t epoch,
                       const Drover__ControlRequest *request)
{
    const Drover__VmRecord *record = NULL;
    const Drover__Migration *migration = migration_of(move, vm_id, &record);
    const Drover__VmStatus *status = agent_host_vmm(move->host, vm_id, epoch);
    if (record == NULL || status == NULL || status->migration == NULL ||
        strncmp(status->migration->uri, HANDED, strlen(HANDED)) != 0 ||
        is_waiting(move, vm_id, epoch)) {
        return true; /* nobody to connect to (any more), or it is being done */
    }
    const struct order order = {
        .vm_id = vm_id,
        .epoch = epoch,
        .next_epoch = status->migration->next_epoch,
        .host_id = migration != NULL ? migration->target_host_id : record->owner_host_id,
        .address = status->migration->uri + strlen(HANDED),
        .stream_count = 1,
        .resumes = true,
        .request = request,
    };
    if (order.host_id != 0 && order.host_id != move->context->self.host_id) {
        begin(move, &order);
    }
    return true;
}

bool agent_move_take_order(struct agent_move *move, uint64_t vm_id, uint64_t epoch,
                           const Drover__ControlRequest *request)
{
    const Drover__VmRecord *record = NULL;
    if (request->order_case == DROVER__CONTROL_REQUEST__ORDER_MIGRATE_CANCEL ||
        request->order_case == DROVER__CONTROL_REQUEST__ORDER_QUIT) {
        /* Rule: no order to move comes after one that ends the move. */
        drop(move, vm_id, epoch);
        return false;
    }
    if (request->order_case == DROVER__CONTROL_REQUEST__ORDER_MIGRATE_LINKS) {
        return take_links(move, vm_id, epoch, request);
    }
    const Drover__Migration *migration = migration_of(move, vm_id, &record);
    if (request->order_case != DROVER__CONTROL_REQUEST__ORDER_MIGRATE ||
        migration == NULL ||
        strncmp(request->migrate->uri, HANDED, strlen(HANDED)) != 0) {
        return false; /* the target's agent is of a version that does not encrypt */
    }
    if (migration->failed_ip[0] != '\0' && !migration->rdma_failed) {
        failure_note(move, migration->failed_ip);
    }
    const struct order order = {
        .vm_id = vm_id,
        .epoch = epoch,
        .next_epoch = migration->next_epoch,
        .host_id = migration->target_host_id,
        .address = request->migrate->uri + strlen(HANDED),
        .stream_count = request->migrate->streams,
        .request = request,
    };
    begin(move, &order);
    return true;
}

/* ---- target ---- */

static bool waits_handed(const Drover__VmStatus *status)
{
    return status->run_state == DROVER__VM_RUN_STATE__VM_RUN_INCOMING &&
           strncmp(status->incoming_uri, HANDED, strlen(HANDED)) == 0;
}

/* Its source, or its target, has memory that the other needs. */
static bool is_postcopy(const Drover__VmStatus *status)
{
    return status->migration != NULL &&
           status->migration->state == DROVER__VM_MIGRATION_STATE__VM_MIGRATION_POSTCOPY;
}

static int on_judge(void *owner, uint64_t host_id, struct move_wish *wish,
                    struct error *err)
{
    const struct agent_move *move = owner;
    if (wish->repair_disk_id != 0) {
        return move->repairs != NULL ? move->repairs->judge(move->repairs_owner, host_id, wish, err)
                                     : error_set(err, -EAGAIN, "this host is not serving blocks yet");
    }
    if (wish->replica_move != 0) {
        return move->replicas != NULL ? move->replicas->judge(move->replicas_owner, host_id, wish, err)
                                      : error_set(err, -EAGAIN, "this host is not ready for the replica move");
    }
    if (wish->usb[0] != '\0') {
        return move->usb != NULL ? move->usb->judge(move->usb_owner, host_id, wish, err)
                                 : error_set(err, DROVER_EWRONGSTATE, "host %" PRIu64 " is not serving USB devices yet",
                                             move->context->self.host_id);
    }
    const Drover__VmStatus *status = agent_host_vmm(move->host, wish->vm_id, wish->epoch);
    if (status == NULL || (!waits_handed(status) && !is_postcopy(status))) {
        return error_set(err, DROVER_ENOTFOUND,
                         "VM %" PRIu64 ", epoch %" PRIu64 " is not expected on host %" PRIu64,
                         wish->vm_id, wish->epoch, move->context->self.host_id);
    }
    const Drover__VmRecord *record = NULL;
    const Drover__Migration *migration = migration_of(move, wish->vm_id, &record);
    /* While it waits for its guest, it is known whose that is. */
    if (waits_handed(status) &&
        (migration == NULL || migration->next_epoch != wish->epoch ||
         migration->source_host_id != host_id)) {
        return error_set(err, DROVER_EPEER,
                         "VM %" PRIu64 ", epoch %" PRIu64 " is not migrating from host %" PRIu64,
                         wish->vm_id, wish->epoch, host_id);
    }
    /* Later, of whom it still depends. */
    const Drover__Dependence *dependence = record != NULL ? record->dependence : NULL;
    bool from_source = (migration != NULL && migration->source_host_id == host_id) ||
                       (dependence != NULL && dependence->host_id == host_id);
    if (!waits_handed(status) && !from_source) {
        return error_set(err, DROVER_EPEER,
                         "VM %" PRIu64 ", epoch %" PRIu64 " needs no memory from host %" PRIu64,
                         wish->vm_id, wish->epoch, host_id);
    }
    wish->takes_secrets = status->takes_link_secrets;
    return wish->stream < STREAMS_MAX
               ? 0
               : error_set(err, DROVER_ELIMIT, "this host accepts at most %u connections per migration",
                           STREAMS_MAX);
}

static void on_arrived(void *owner, uint64_t host_id, const struct move_wish *wish,
                       const struct move_socket *socket)
{
    const struct agent_move *move = owner;
    struct unix_files files = {.count = 1, .fds = {socket->fd}};
    if (!move->context->active || move->context->identity->witness) {
        unix_files_done(&files);
        return;
    }
    if (wish->repair_disk_id != 0 || wish->replica_move != 0) {
        if (wish->repair_disk_id != 0 && move->repairs != NULL) {
            move->repairs->arrived(move->repairs_owner, wish, socket);
        } else if (wish->repair_disk_id == 0 && move->replicas != NULL) {
            move->replicas->arrived(move->replicas_owner, wish, socket);
        } else {
            unix_files_done(&files);
        }
        return;
    }
    if (wish->usb[0] != '\0') {
        if (move->usb != NULL) {
            move->usb->arrived(move->usb_owner, wish, socket);
        } else {
            unix_files_done(&files);
        }
        return;
    }
    log_info(move->context->log,
             "incoming migration connection established vm=%" PRIu64 " epoch=%" PRIu64 " from=%" PRIu64
             " stream=%u cipher=%s encrypted_by=%s",
             wish->vm_id, wish->epoch, host_id, wish->stream, socket->cipher, encrypted_by(socket));
    agent_host_move_encrypted(move->host, wish->vm_id, wish->epoch, wish->encryption, socket->encryption);
    const struct host_networks *own = agent_host_networks(move->host);
    const struct host_network *network = wish->network_ip[0] != '\0'
                                             ? host_networks_by_ip(own, wish->network_ip)
                                             : host_networks_by_kind(own, DROVER__NETWORK_KIND__NETWORK_KIND_CLUSTER);
    if (network != NULL) {
        agent_host_move_routed(move->host, wish->vm_id, wish->epoch, &(struct migration_route){.to = *network});
    }
    struct slot slot = {.fd = socket->fd, .traffic = socket->traffic};
    Drover__ControlRequest request = DROVER__CONTROL_REQUEST__INIT;
    request.order_case = DROVER__CONTROL_REQUEST__ORDER_MIGRATE_LINKS;
    slots_give(move, wish->vm_id, wish->epoch, &request, &slot, 1);
    tls_traffic_wipe(&slot.traffic);
}

static void on_note(void *owner, const char *text)
{
    const struct agent_move *move = owner;
    log_info(move->context->log, "%s", text);
}

static const struct moves_ops moves_ops = {
    .judge = on_judge,
    .arrived = on_arrived,
    .note = on_note,
};

void agent_move_serve_usb(struct agent_move *move, const struct agent_move_service *ops, void *owner)
{
    move->usb = ops;
    move->usb_owner = owner;
}

void agent_move_serve_repairs(struct agent_move *move, const struct agent_move_service *ops, void *owner)
{
    move->repairs = ops;
    move->repairs_owner = owner;
}

void agent_move_serve_replicas(struct agent_move *move, const struct agent_move_service *ops, void *owner)
{
    move->replicas = ops;
    move->replicas_owner = owner;
}

int agent_move_dial_at(struct agent_move *move, uint64_t host_id, const char *address, const struct move_wish *wish,
                       const struct move_dial_ops *ops, void *owner, struct move_dial **ret_dial, struct error *err)
{
    return moves_dial(move->moves, host_id, address, wish, ops, owner, ret_dial, err);
}

int agent_move_dial(struct agent_move *move, uint64_t host_id, const char *told, const struct move_wish *wish, const struct move_dial_ops *ops,
                    void *owner, struct move_dial **ret_dial, struct error *err)
{
    return moves_dial(move->moves, host_id, address_book_reached(move->book, host_id, told), wish, ops, owner, ret_dial, err);
}

void agent_move_accept(struct agent_move *move, const struct peer_opened *opened)
{
    moves_accept(move->moves, opened);
}

/* ---- its life ---- */

int agent_move_create(const struct member_context *context, struct agent_host *host, const struct address_book *book,
                      struct agent_move **ret_move)
{
    struct agent_move *move = calloc(1, sizeof(*move));
    if (move == NULL) {
        return -ENOMEM;
    }
    *move = (struct agent_move){.context = context, .host = host, .book = book};
    *ret_move = move;
    return 0;
}

int agent_move_start(struct agent_move *move)
{
    const struct member_context *context = move->context;
    const struct moves_config config = {
        .loop = context->loop,
        .context = context->tls,
        .self = &context->self,
        .open_ms = context->timing.migration_idle_ms,
        .ack_ms = context->timing.migration_idle_ms,
        .ops = &moves_ops,
        .owner = move,
    };
    return moves_create(&config, &move->moves);
}

void agent_move_close(struct agent_move *move, void (*closed)(void *owner), void *owner)
{
    while (move->waiting != NULL) {
        struct waiting *order = move->waiting;
        unlink_order(order);
        waiting_free(order);
    }
    if (move->moves != NULL) {
        moves_close(move->moves, closed, owner);
    } else {
        closed(owner);
    }
}

void agent_move_free(struct agent_move *move)
{
    if (move != NULL) {
        moves_free(move->moves);
        free(move);
    }
}
