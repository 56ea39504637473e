/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/agent/host/agent_paths.h"
#include "base/file.h"
#include "consensus/state/cluster_state.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <inttypes.h>
#include <net/if.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>
#include <uv.h>

#include "base/check.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/id.h"
#include "base/limits.h"
#include "base/log.h"
#include "fencing/timing.h"
#include "node-agent/agent/core/agent_turn.h"
#include "node-agent/agent/core/member_context.h"
#include "node-agent/config/config.h"
#include "node-agent/config/own_ips.h"
#include "node-agent/config/own_name.h"
#include "node-agent/peers/detour.h"
#include "node-agent/peers/paths.h"
#include "node-agent/peers/propose.h"

#define READ_MAX      (4u * LIMIT_HOSTS) /* in one turn, of each address */
#define DETOURS_MAX   (PATHS_COUNT * LIMIT_HOSTS)
#define PRIORITY_HIGH 6 /* TC_PRIO_INTERACTIVE: before a migration's pages */
#define NAME_AGAIN_MS 60000u
#define LINK_MS       10000u /* a card that has a link again gets its address by then */

/* One of this host's addresses. */
struct own {
    char ip[INET6_ADDRSTRLEN]; /* "": not known, or none */
    unsigned card;             /* 0: no card has it */
    int fd;                    /* -1: closed */
    bool held;                 /* its card has lost its link, and therefore the address */
    bool seen;                 /* with a card, by this run */
    uint64_t no_link_ms;       /* last */
};

struct other {
    uint64_t host_id; /* 0: unused */
    char ips[PATHS_COUNT][INET6_ADDRSTRLEN];
    struct sockaddr_storage at[PATHS_COUNT];
    struct paths paths;
    bool detour[PATHS_COUNT]; /* the kernel has one, or is being told */
    bool left[PATHS_COUNT];   /* it may have one of an earlier run: over once that address answers */
};

struct order {
    enum { ORDER_SET, ORDER_CLEAR, ORDER_HOLD, ORDER_RELEASE } kind; /* of the detour; of its address `from` */
    struct detour detour;
    int result;
};

/* The kernel is told by a thread, a few at a time. */
struct work {
    uv_work_t request;
    struct agent_paths *paths;
    size_t count;
    struct order orders[2 * DETOURS_MAX + 2 * PATHS_COUNT];
};

struct agent_paths {
    const struct member_context *context;
    struct propose *propose;
    uv_timer_t timer;
    bool started, timer_closed;
    struct own own[PATHS_COUNT];
    struct own_name *name; /* of this host, being looked up */
    uint64_t name_ms;      /* not again before */
    struct other others[LIMIT_HOSTS];
    uint64_t look_ms, began_ms;
    bool saying;
    bool working;
    bool refused; /* by the kernel: told once */
    struct work work;
    void (*closed)(void *owner); /* set once closing */
    void *closed_owner;
};

/* ---- this host ---- */

static void own_close(struct own *own)
{
    CLEANUP(cleanup_fd) int fd = take_fd(&own->fd);
    (void)fd;
}

/* An address as the kernel wants it; 0: it is none. */
static socklen_t fill(const char *ip, unsigned port, struct sockaddr_storage *ret_at)
{
    *ret_at = (struct sockaddr_storage){0};
    struct sockaddr_in *four = (struct sockaddr_in *)ret_at;
    struct sockaddr_in6 *six = (struct sockaddr_in6 *)ret_at;
    if (inet_pton(AF_INET, ip, &four->sin_addr) == 1) {
        four->sin_family = AF_INET;
        four->sin_port = htons((uint16_t)port);
        return sizeof(*four);
    }
    if (inet_pton(AF_INET6, ip, &six->sin6_addr) == 1) {
        six->sin6_family = AF_INET6;
        six->sin6_port = htons((uint16_t)port);
        return sizeof(*six);
    }
    return 0;
}

static unsigned port_of(const char *address)
{
    char host[LIMIT_ADDRESS_SIZE];
    unsigned port = CONFIG_PEER_PORT_DEFAULT;
    (void)config_split_address(address, CONFIG_PEER_PORT_DEFAULT, host, &port, NULL); /* it was judged before */
    return port;
}

static int own_open(const struct agent_paths *paths, struct own *own, const char *card)
{
    const int yes = 1, priority = PRIORITY_HIGH;
    struct sockaddr_storage at;
    socklen_t size = fill(own->ip, port_of(paths->context->identity->address), &at);
    CLEANUP(cleanup_fd) int fd = socket(at.ss_family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    /* By this card only, also while there is a detour. */
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, card, (socklen_t)strlen(card)) != 0 ||
        setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes)) != 0 ||
        setsockopt(fd, SOL_SOCKET, SO_PRIORITY, &priority, sizeof(priority)) != 0 ||
        bind(fd, (const struct sockaddr *)&at, size) != 0) {
        return -errno;
    }
    own->fd = take_fd(&fd);
    return 0;
}

static int read_setting(const char *card)
{
    char path[128];
    int value = 0;
    (void)snprintf(path, sizeof(path), "/proc/sys/net/ipv4/conf/%s/rp_filter", card);
    FILE *file = fopen(path, "re");
    if (file != NULL) {
        value = fscanf(file, "%d", &value) == 1 ? value : 0;
        (void)fclose(file);
    }
    return value;
}

/* Where the kernel checks by which card each address should come in (1), what comes by a detour would be dropped. 2 checks only that there
 * is a way back. */
static void allow_detours(const struct agent_paths *paths, const char *card)
{
    char path[128];
    if (read_setting(card) == 2 || (read_setting(card) != 1 && read_setting("all") != 1)) {
        return;
    }
    (void)snprintf(path, sizeof(path), "/proc/sys/net/ipv4/conf/%s/rp_filter", card);
    if (file_write_text(path, "2\n") != 0) {
        log_warn(paths->context->log, "cannot set %s to 2: if the other NIC fails, this one drops its traffic", path);
    }
}

/* "": no card has it. */
static unsigned card_of(const struct ifaddrs *list, const char *ip, char ret_name[IF_NAMESIZE])
{
    struct sockaddr_storage at;
    (void)fill(ip, 0, &at);
    for (; list != NULL; list = list->ifa_next) {
        if (list->ifa_addr == NULL || list->ifa_addr->sa_family != at.ss_family ||
            (list->ifa_flags & IFF_LOOPBACK) != 0) {
            continue;
        }
        bool same = at.ss_family == AF_INET ? memcmp(&((const struct sockaddr_in *)list->ifa_addr)->sin_addr,
                                                     &((struct sockaddr_in *)&at)->sin_addr, 4) == 0
                                            : memcmp(&((const struct sockaddr_in6 *)list->ifa_addr)->sin6_addr,
                                                     &((struct sockaddr_in6 *)&at)->sin6_addr, 16) == 0;
        if (same) {
            (void)snprintf(ret_name, IF_NAMESIZE, "%s", list->ifa_name);
            return if_nametoindex(list->ifa_name);
        }
    }
    return 0;
}

static struct order *order_add(struct work *work)
{
    CHECK(work->count < sizeof(work->orders) / sizeof(work->orders[0]));
    work->orders[work->count] = (struct order){0};
    return &work->orders[work->count++];
}

static void own_forget(struct agent_paths *paths, struct own *own)
{
    if (own->held) {
        struct order *order = order_add(&paths->work);
        order->kind = ORDER_RELEASE;
        memcpy(order->detour.from, own->ip, sizeof(order->detour.from));
    }
    own_close(own);
    *own = (struct own){.fd = -1};
}

static bool has_link(const struct ifaddrs *list, unsigned card)
{
    char name[IF_NAMESIZE] = "";
    (void)if_indextoname(card, name);
    while (list != NULL && strcmp(list->ifa_name, name) != 0) {
        list = list->ifa_next;
    }
    return list != NULL && (list->ifa_flags & (IFF_UP | IFF_RUNNING)) == (IFF_UP | IFF_RUNNING);
}

/* One that an administrator takes away is left to him. */
static void hold(struct agent_paths *paths, struct own *own, const struct ifaddrs *list, bool is_there)
{
    uint64_t now_ms = clock_now_ms();
    own->no_link_ms = own->card != 0 && !has_link(list, own->card) ? now_ms : own->no_link_ms;
    bool wanted = !is_there && own->no_link_ms != 0 && now_ms - own->no_link_ms < LINK_MS;
    bool left = is_there && !own->seen; /* an earlier run may hold it still */
    own->seen = own->seen || is_there;
    if (wanted != own->held || left) {
        struct order *order = order_add(&paths->work);
        order->kind = wanted ? ORDER_HOLD : ORDER_RELEASE;
        memcpy(order->detour.from, own->ip, sizeof(order->detour.from));
        own->held = wanted;
    }
}

static void look_at_cards(struct agent_paths *paths)
{
    struct ifaddrs *list = NULL;
    if (getifaddrs(&list) != 0) {
        return; /* in a second */
    }
    for (unsigned i = 0; i < PATHS_COUNT; i++) {
        struct own *own = &paths->own[i];
        char name[IF_NAMESIZE] = "";
        unsigned card = own->ip[0] != '\0' ? card_of(list, own->ip, name) : 0;
        if (own->ip[0] != '\0') {
            hold(paths, own, list, card != 0);
        }
        if (card != 0 && (card != own->card || own->fd < 0)) {
            own_close(own);
            own->card = card;
            int rv = own_open(paths, own, name);
            if (rv != 0) {
                log_debug(paths->context->log, "cannot send probes from address=%s err=%s", own->ip, err_text(rv));
            } else if (strchr(own->ip, ':') == NULL) {
                allow_detours(paths, name);
            }
        }
    }
    freeifaddrs(list);
}

static void on_named(void *owner, const struct own_ips *named)
{
    struct agent_paths *paths = owner;
    const char *second = paths->context->identity->address2;
    struct own_ips cards, rest = {0};
    own_ips_read(&cards);
    for (unsigned i = 0; i < cards.count; i++) {
        if (strcmp(cards.ips[i], second) != 0) {
            memcpy(rest.ips[rest.count++], cards.ips[i], sizeof(cards.ips[i]));
        }
    }
    const char *ip = own_ips_choose(named, &rest, "");
    (void)snprintf(paths->own[0].ip, sizeof(paths->own[0].ip), "%s", strcmp(ip, second) != 0 ? ip : "");
    paths->name = NULL;
}

/* What the settings say by now. False: this host has one address. */
static bool look_at_settings(struct agent_paths *paths, uint64_t now_ms)
{
    const Drover__HostIdentity *identity = paths->context->identity;
    char host[LIMIT_ADDRESS_SIZE];
    unsigned port = 0;
    if (strcmp(paths->own[1].ip, identity->address2) != 0) {
        own_forget(paths, &paths->own[1]);
        (void)snprintf(paths->own[1].ip, sizeof(paths->own[1].ip), "%s", identity->address2);
    }
    if (identity->address2[0] == '\0' ||
        config_split_address(identity->address, CONFIG_PEER_PORT_DEFAULT, host, &port, NULL) != 0) {
        own_forget(paths, &paths->own[0]);
        return false;
    }
    if (own_ips_is_ip(host)) {
        (void)snprintf(paths->own[0].ip, sizeof(paths->own[0].ip), "%.45s", host);
    } else if (paths->own[0].ip[0] == '\0' && paths->name == NULL && now_ms >= paths->name_ms) {
        paths->name_ms = now_ms + NAME_AGAIN_MS;
        (void)own_name_find(paths->context->loop, host, on_named, paths, &paths->name); /* again in a minute */
    }
    return paths->own[0].ip[0] != '\0';
}

/* ---- the others ---- */

/* Also before this run has read the log: to reach those who have it may take a detour. */
static const struct cluster_state *state_of(const struct agent_paths *paths)
{
    return paths->context->known != NULL ? paths->context->known : paths->context->state;
}

static void other_take(struct other *other, const Drover__HostRecord *host, uint64_t now_ms)
{
    *other = (struct other){.host_id = host->host_id, .left = {true, true}};
    paths_init(&other->paths, now_ms);
    for (unsigned i = 0; i < PATHS_COUNT; i++) {
        (void)snprintf(other->ips[i], sizeof(other->ips[i]), "%s", host->paths->ips[i]);
        (void)fill(host->paths->ips[i], port_of(host->address), &other->at[i]);
    }
}

static bool has_two(const Drover__HostRecord *host)
{
    return host != NULL && host->paths != NULL && host->paths->n_ips == PATHS_COUNT;
}

static struct other *other_find(struct agent_paths *paths, uint64_t host_id)
{
    for (unsigned i = 0; i < LIMIT_HOSTS; i++) {
        if (paths->others[i].host_id == host_id) {
            return &paths->others[i];
        }
    }
    return NULL;
}

static void work_add(struct work *work, const struct agent_paths *paths, const struct other *other, unsigned number,
                     bool set)
{
    const struct own *lost = &paths->own[number], *used = &paths->own[PATHS_COUNT - 1 - number];
    struct order *order = order_add(work);
    order->kind = set ? ORDER_SET : ORDER_CLEAR;
    order->detour.card = used->card;
    order->detour.lost_card = lost->card;
    memcpy(order->detour.to, other->ips[number], sizeof(order->detour.to));
    memcpy(order->detour.by, other->ips[PATHS_COUNT - 1 - number], sizeof(order->detour.by));
    memcpy(order->detour.from, lost->ip, sizeof(order->detour.from));
}

/* Those that have left, or have other addresses now. */
static void forget(struct agent_paths *paths, bool all)
{
    for (unsigned i = 0; i < LIMIT_HOSTS; i++) {
        struct other *other = &paths->others[i];
        const Drover__HostRecord *host =
            other->host_id == 0 ? NULL : cluster_state_host(state_of(paths), other->host_id);
        bool same = !all && has_two(host) && strcmp(host->paths->ips[0], other->ips[0]) == 0 &&
                    strcmp(host->paths->ips[1], other->ips[1]) == 0;
        if (other->host_id == 0 || same) {
            continue;
        }
        for (unsigned number = 0; number < PATHS_COUNT; number++) {
            if (other->detour[number] || other->left[number]) {
                work_add(&paths->work, paths, other, number, false);
            }
        }
        *other = (struct other){0};
    }
}

static void look_at_others(struct agent_paths *paths, uint64_t now_ms)
{
    const Drover__ClusterState *view = cluster_state_view(state_of(paths));
    for (size_t i = 0; i < view->n_hosts; i++) {
        const Drover__HostRecord *host = view->hosts[i];
        if (has_two(host) && host->host_id != paths->context->self.host_id &&
            other_find(paths, host->host_id) == NULL) {
            struct other *unused = other_find(paths, 0);
            if (unused != NULL) {
                other_take(unused, host, now_ms);
            }
        }
    }
}

/* ---- questions ---- */

static void hear(struct agent_paths *paths, unsigned number, const struct sockaddr_storage *from,
                 const struct paths_message *message, uint64_t now_ms)
{
    const struct peer_self *self = &paths->context->self;
    struct other *other = message->from != 0 ? other_find(paths, message->from) : NULL;
    if (other == NULL || message->to != self->host_id || strcmp(message->cluster_id, self->cluster_id) != 0) {
        return;
    }
    const struct sockaddr_storage *at = &other->at[number];
    bool same = from->ss_family == at->ss_family &&
                (from->ss_family == AF_INET ? memcmp(&((const struct sockaddr_in *)from)->sin_addr,
                                                     &((const struct sockaddr_in *)at)->sin_addr, 4) == 0
                                            : memcmp(&((const struct sockaddr_in6 *)from)->sin6_addr,
                                                     &((const struct sockaddr_in6 *)at)->sin6_addr, 16) == 0);
    if (same) {
        paths_hear(&other->paths, number, message, &paths->context->timing, now_ms);
    }
}

static void hear_all(struct agent_paths *paths, unsigned number, uint64_t now_ms)
{
    for (unsigned i = 0; i < READ_MAX && paths->own[number].fd >= 0; i++) {
        uint8_t data[PATHS_MESSAGE_SIZE + 1];
        struct sockaddr_storage from = {0};
        socklen_t size = sizeof(from);
        struct paths_message message;
        ssize_t got = recvfrom(paths->own[number].fd, data, sizeof(data), 0, (struct sockaddr *)&from, &size);
        if (got < 0 && errno == EAGAIN) {
            return;
        }
        if (got >= 0 && paths_decode(data, (size_t)got, &message)) { /* else an earlier question has met an error */
            hear(paths, number, &from, &message, now_ms);
        }
    }
}

static void ask(const struct agent_paths *paths, struct other *other, unsigned number)
{
    const struct peer_self *self = &paths->context->self;
    uint8_t data[PATHS_MESSAGE_SIZE];
    struct paths_message message = {.from = self->host_id, .to = other->host_id};
    if (paths->own[number].fd < 0 || id_random_bytes(&message.question, sizeof(message.question)) != 0) {
        return;
    }
    (void)snprintf(message.cluster_id, sizeof(message.cluster_id), "%s", self->cluster_id);
    message.answer = paths_ask(&other->paths, number, message.question);
    paths_encode(&message, data);
    (void)sendto(paths->own[number].fd, data, sizeof(data), 0, (const struct sockaddr *)&other->at[number],
                 sizeof(other->at[number])); /* asked again at once */
}

/* ---- detours ---- */

static void finish_close(struct agent_paths *paths)
{
    if (paths->closed != NULL && paths->timer_closed && !paths->working) {
        paths->closed(paths->closed_owner);
    }
}

static void run(uv_work_t *request)
{
    struct work *work = request->data;
    for (size_t i = 0; i < work->count; i++) {
        struct order *order = &work->orders[i];
        const char *own = order->detour.from;
        order->result = order->kind == ORDER_SET     ? detour_set(&order->detour)
                        : order->kind == ORDER_CLEAR ? detour_clear(&order->detour)
                                                     : detour_hold(own, order->kind == ORDER_HOLD);
    }
}

static void on_done(uv_work_t *request, int status)
{
    struct work *work = request->data;
    struct agent_paths *paths = work->paths;
    (void)status; /* nobody cancels it */
    for (size_t i = 0; i < work->count; i++) {
        const struct order *order = &work->orders[i];
        if (order->result != 0 && !paths->refused) {
            paths->refused = true;
            log_warn(paths->context->log, "cannot route traffic from=%s to=%s by=%s err=%s", order->detour.from,
                     order->detour.to, order->detour.by, err_text(order->result));
        }
    }
    work->count = 0;
    paths->working = false;
    finish_close(paths);
}

/* `again`: what is there is set once more, as other programs may have taken it away. */
static void follow(struct agent_paths *paths, bool again, uint64_t now_ms)
{
    for (unsigned i = 0; i < LIMIT_HOSTS; i++) {
        struct other *other = &paths->others[i];
        for (unsigned number = 0; other->host_id != 0 && number < PATHS_COUNT; number++) {
            bool wanted = paths_broken(&other->paths, number, NULL);
            if (wanted != other->detour[number]) {
                log_notice(paths->context->log, "host=%" PRIu64 " address=%s %s", other->host_id, other->ips[number],
                           wanted ? "is not responding: using the host's other address" : "is responding again");
            }
            bool over = other->left[number] && paths_steady(&other->paths, number, &paths->context->timing, now_ms);
            if (wanted != other->detour[number] || (wanted && again) || over) {
                work_add(&paths->work, paths, other, number, wanted);
                other->detour[number] = wanted;
                other->left[number] = false;
            }
        }
    }
    if (paths->work.count > 0) {
        paths->work.request.data = &paths->work;
        paths->working = uv_queue_work(paths->context->loop, &paths->work.request, run, on_done) == 0;
        paths->work.count = paths->working ? paths->work.count : 0;
    }
}

/* ---- what the cluster is told ---- */

static bool is_told(const Drover__HostPaths *told, const Drover__HostPaths *paths)
{
    if (told == NULL || told->n_ips != paths->n_ips || told->n_broken != paths->n_broken) {
        return told == NULL && paths->n_ips == 0;
    }
    for (size_t i = 0; i < paths->n_ips; i++) {
        if (strcmp(told->ips[i], paths->ips[i]) != 0) {
            return false;
        }
    }
    for (size_t i = 0; i < paths->n_broken; i++) { /* both in the order of `others` */
        if (told->broken[i]->host_id != paths->broken[i]->host_id ||
            told->broken[i]->number != paths->broken[i]->number) {
            return false;
        }
    }
    return true;
}

static void on_said(void *owner, const struct propose_answer *answer)
{
    struct agent_paths *paths = owner;
    (void)answer; /* not applied: said again */
    paths->saying = false;
}

static void say(struct agent_paths *paths, bool on, uint64_t now_ms)
{
    const struct member_context *context = paths->context;
    const Drover__HostRecord *host = cluster_state_host(context->state, context->self.host_id);
    Drover__BrokenPath broken[DETOURS_MAX], *list[DETOURS_MAX];
    char *ips[PATHS_COUNT] = {paths->own[0].ip, paths->own[1].ip};
    Drover__HostPaths told = DROVER__HOST_PATHS__INIT;
    told.host_id = context->self.host_id;
    told.incarnation = (char *)(uintptr_t)context->self.incarnation; /* only packed from */
    told.ips = ips;
    told.n_ips = on ? PATHS_COUNT : 0;
    told.broken = list;
    for (unsigned i = 0; on && i < DETOURS_MAX; i++) {
        uint64_t since_ms = 0;
        const struct other *other = &paths->others[i / PATHS_COUNT];
        if (other->host_id != 0 && paths_broken(&other->paths, i % PATHS_COUNT, &since_ms)) {
            Drover__BrokenPath *path = list[told.n_broken] = &broken[told.n_broken];
            drover__broken_path__init(path);
            path->host_id = other->host_id;
            path->number = i % PATHS_COUNT + 1;
            path->since_unix_ms = clock_wall_ms() - (now_ms - since_ms);
            told.n_broken++;
        }
    }
    if (paths->saying || host == NULL || cluster_state_view(context->state)->level < 2 || is_told(host->paths, &told) ||
        strcmp(host->incarnation, context->self.incarnation) != 0 ||
        now_ms - paths->began_ms < context->timing.lease_ms) {
        return;
    }
    Drover__Command command = DROVER__COMMAND__INIT;
    command.what_case = DROVER__COMMAND__WHAT_HOST_PATHS;
    command.host_paths = &told;
    paths->saying = propose_command(paths->propose, &command, now_ms, context->timing.lease_ms, on_said, paths) == 0;
    agent_turn_wake(context->turn);
}

/* ---- with the time ---- */

static void on_timer(uv_timer_t *timer)
{
    struct agent_paths *paths = timer->data;
    const struct timing *timing = &paths->context->timing;
    uint64_t now_ms = clock_now_ms();
    bool looks = now_ms >= paths->look_ms && !paths->working;
    bool on = paths->own[0].ip[0] != '\0' && paths->own[1].ip[0] != '\0';
    for (unsigned number = 0; number < PATHS_COUNT; number++) {
        hear_all(paths, number, now_ms);
    }
    for (unsigned i = 0; i < LIMIT_HOSTS; i++) {
        paths_judge(&paths->others[i].paths, timing, now_ms);
    }
    if (looks && paths->context->active) {
        paths->look_ms = now_ms + timing->renew_ms;
        on = look_at_settings(paths, now_ms);
        forget(paths, !on);
        if (on) {
            look_at_cards(paths);
            look_at_others(paths, now_ms);
        }
        say(paths, on, now_ms);
    }
    if (!paths->working) {
        follow(paths, looks, now_ms);
    }
    for (unsigned i = 0; i < DETOURS_MAX; i++) {
        struct other *other = &paths->others[i / PATHS_COUNT];
        if (other->host_id != 0) {
            ask(paths, other, i % PATHS_COUNT);
        }
    }
    CHECK(uv_timer_start(timer, on_timer, on ? timing->heartbeat_ms : timing->renew_ms, 0) == 0);
}

int agent_paths_create(const struct member_context *context, struct propose *propose, struct agent_paths **ret_paths)
{
    struct agent_paths *paths = calloc(1, sizeof(*paths));
    if (paths == NULL) {
        return -ENOMEM;
    }
    *paths = (struct agent_paths){.context = context, .propose = propose, .own = {{.fd = -1}, {.fd = -1}}};
    paths->work.paths = paths;
    *ret_paths = paths;
    return 0;
}

int agent_paths_start(struct agent_paths *paths)
{
    paths->began_ms = clock_now_ms();
    CHECK(uv_timer_init(paths->context->loop, &paths->timer) == 0);
    paths->timer.data = paths;
    paths->started = true;
    return uv_timer_start(&paths->timer, on_timer, 0, 0);
}

static void on_timer_closed(uv_handle_t *handle)
{
    struct agent_paths *paths = handle->data;
    paths->timer_closed = true;
    finish_close(paths);
}

void agent_paths_close(struct agent_paths *paths, void (*closed)(void *owner), void *owner)
{
    own_name_cancel(paths->name);
    paths->name = NULL;
    for (unsigned i = 0; i < PATHS_COUNT; i++) {
        own_close(&paths->own[i]);
    }
    paths->closed = closed;
    paths->closed_owner = owner;
    if (paths->started) {
        uv_close((uv_handle_t *)&paths->timer, on_timer_closed);
    } else {
        paths->timer_closed = true;
        finish_close(paths);
    }
}

void agent_paths_free(struct agent_paths *paths)
{
    free(paths);
}
