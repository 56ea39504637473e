/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/drbd/drbd_control.h"

#include <arpa/inet.h>
#include <errno.h>
#include <inttypes.h>
#include <linux/genetlink.h>
#include <netinet/in.h>
#include <stdalign.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/netlink.h"
#include "proto/disk/disk_cache.h"

#define ANSWER_SIZE 32768u

/* linux/drbd_genl.h, which no package of headers has. */
#define FAMILY       "drbd"
#define EVENTS_GROUP "events"
enum {
    COMMAND_STATUS = 2,
    COMMAND_NEW_MINOR = 5,
    COMMAND_NEW_RESOURCE = 7,
    COMMAND_CONNECT = 10,
    COMMAND_DISCONNECT = 11,
    COMMAND_ATTACH = 12,
    COMMAND_RESIZE = 13,
    COMMAND_PRIMARY = 14,
    COMMAND_SECONDARY = 15,
    COMMAND_NEW_UUID = 16,
    COMMAND_COMPARE = 17,
    COMMAND_DETACH = 18,
    COMMAND_SUSPEND_IO = 23,
    COMMAND_RESUME_IO = 24,
    COMMAND_OUTDATE = 25,
    COMMAND_DOWN = 27,
    COMMAND_DISK_OPTIONS = 28,
    COMMAND_NET_OPTIONS = 29,
};
/* Each with fields of its own. */
enum {
    PART_CONTEXT = 2,
    PART_DISK = 3,
    PART_RESOURCE = 4,
    PART_NET = 5,
    PART_ROLE = 6,
    PART_RESIZE = 7,
    PART_STATE = 8,
    PART_COMPARE = 9,
    PART_NEW_UUID = 10,
    PART_DISCONNECT = 12,
    PART_DETACH = 13,
};
enum { CONTEXT_VOLUME = 1, CONTEXT_RESOURCE, CONTEXT_OWN_ADDRESS, CONTEXT_PEER_ADDRESS };
enum {
    DISK_DATA = 1,
    DISK_METADATA = 2,
    DISK_METADATA_INDEX = 3,
    DISK_ON_ERROR = 6,
    DISK_FENCING = 7,
    DISK_COPY_RATE = 8,
    DISK_LOG_EXTENTS = 10,
    DISK_COPY_PLAN_DS = 11,
    DISK_COPY_FILL = 13,
    DISK_COPY_MOST = 14,
    DISK_COPY_LEAST = 15,
    DISK_FLUSHES = 17,
    DISK_ZEROES_GRANULARITY = 25,
};
enum { RESOURCE_ON_NO_DATA = 2 };
/* 64 bits each: its own, the last that both had, older ones. */
enum { STATE_GENERATIONS = 7 };
enum {
    NET_SECRET = 1,
    NET_SECRET_HASH = 2,
    NET_VERIFY_HASH = 4,
    NET_RESYNC_HASH = 5,
    NET_PROTOCOL = 6,
    NET_CONNECT_S = 7,
    NET_TIMEOUT_DS = 8,
    NET_PING_S = 9,
    NET_PING_TIMEOUT_DS = 10,
    NET_KO_COUNT = 13,
    NET_MAX_BUFFERS = 14,
    NET_TWO_PRIMARIES = 24,
    NET_DISCARD = 25,
    NET_RESYNC_HASH_AFTER_CRASH_ONLY = 33,
};
#define METADATA_FLEXIBLE (-2)
#define ON_ERROR_HELPER   1u /* and detach */
#define FENCING_STONITH   2u
#define SUSPEND_IO        1u
#define PROTOCOL_C        3u
#define NO_MINOR          (~0u)
#define NO_ERROR          101

/*
 * A dead host misses a ping: one is sent each PING_S, and it has PING_TIMEOUT_DS to answer. A host that answers pings
 * while its disk stalls has KO_COUNT times TIMEOUT_DS, some 10 s. Writes wait that long.
 */
#define CONNECT_S       1u
#define PING_S          1u
#define PING_TIMEOUT_DS 5u
#define TIMEOUT_DS      9u
#define KO_COUNT        11u
/* A copy that is filled keeps its disk busy: thrown off for that, it would begin anew, and be as busy again. */
#define KO_COUNT_FILLING 22u

/*
 * A resync begins at the first rate. The controller spreads each correction over COPY_PLAN_DS steps of 100 ms, and its
 * acceleration falls with their number (drbd_rs_controller() in the kernel).
 */
#define COPY_FIRST_KIB 10240u
#define COPY_PLAN_DS   5u
#define SECTOR         512u

/*
 * A write outside of the activity log's extents of 4 MiB first waits for a metadata write. This is the most that the
 * default metadata hold: 25 GiB, which is also the most that a crash adds to a resync (see put_resync_hash()).
 */
#define LOG_EXTENTS 6433u

/*
 * The peer almost stops receiving at max-buffers pages, so the default holds one batch of a write cache.
 *
 * A resync requests at most half of max-buffers every 100 ms (drbd_rs_number_requests() in the kernel): 80 MiB/s with
 * the default, 2.5 GiB/s with DRBD's maximum. The pages are allocated on demand, for each disk, so only a disk that is
 * being resynced gets more than the default.
 */
#define BUFFERS_DEFAULT      ((uint32_t)(DISK_CACHE_BYTES / 2 / 4096))
#define BUFFERS_MAX          131072u
#define BUFFERS_MEMORY_SHARE 64u

#define SECRET_SIZE    64u /* SHARED_SECRET_MAX */
#define PAIR_SEPARATOR '-'

/* Follows the netlink header: struct drbd_genlmsghdr in the kernel, with generic netlink's header before it. */
struct header {
    struct genlmsghdr generic;
    uint32_t minor;
    int32_t flags; /* in answers: the result */
};

/* ---- messages ---- */

static void begin(struct netlink_request *message, uint16_t family, uint8_t command, uint32_t minor)
{
    const struct header header = {.generic = {.cmd = command, .version = 1}, .minor = minor};
    netlink_request_init(message, family, 0, &header, sizeof(header));
}

static void put_resource(struct netlink_request *message, const char *resource)
{
    struct nlattr *part = netlink_nest_start(message, PART_CONTEXT);
    netlink_put_string(message, CONTEXT_RESOURCE, resource);
    netlink_nest_end(message, part);
}

static void put_link(struct netlink_request *message, const char *resource,
                     const struct drbd_address *own, const struct drbd_address *peer)
{
    struct nlattr *part = netlink_nest_start(message, PART_CONTEXT);
    if (resource != NULL) {
        netlink_put_string(message, CONTEXT_RESOURCE, resource);
    }
    netlink_put(message, CONTEXT_OWN_ADDRESS, own->bytes, own->size);
    netlink_put(message, CONTEXT_PEER_ADDRESS, peer->bytes, peer->size);
    netlink_nest_end(message, part);
}

static int send_it(struct drbd_control *control, struct netlink_request *message)
{
    message->header.nlmsg_seq = ++control->sequence;
    return netlink_send(control->socket, message);
}

static int result(int32_t answer)
{
    if (answer == NO_ERROR || (answer > 0 && answer < 100)) {
        return 0;
    }
    return answer > 0 ? -1000 - answer : DRBD_REFUSED + answer;
}

/* Sends it, and waits for the kernel's word. */
static int ask(struct drbd_control *control, struct netlink_request *message)
{
    alignas(struct nlmsghdr) uint8_t answer[ANSWER_SIZE];
    const struct nlmsghdr *reply = (const void *)answer;
    int error = send_it(control, message);
    while (error == 0) {
        int size = netlink_receive(control->socket, answer, sizeof(answer));
        if (size < 0) {
            return size;
        }
        if (size < (int)sizeof(*reply) || reply->nlmsg_seq != control->sequence) {
            continue;
        }
        if (reply->nlmsg_type == NLMSG_ERROR) {
            return netlink_ack_result(reply, size);
        }
        const struct header *header = mnl_nlmsg_get_payload(reply);
        return (size_t)size >= mnl_nlmsg_size(sizeof(*header)) ? result(header->flags) : -EPROTO;
    }
    return error;
}

/* ---- the socket ---- */

static void read_group(const struct nlattr *group, struct drbd_control *control)
{
    const struct nlattr *field;
    uint32_t id = 0;
    bool events = false;
    mnl_attr_for_each_nested(field, group) {
        uint16_t type = mnl_attr_get_type(field);
        if (type == CTRL_ATTR_MCAST_GRP_ID && mnl_attr_validate(field, MNL_TYPE_U32) == 0) {
            id = mnl_attr_get_u32(field);
        } else if (type == CTRL_ATTR_MCAST_GRP_NAME && mnl_attr_validate(field, MNL_TYPE_NUL_STRING) == 0) {
            events = strcmp(mnl_attr_get_str(field), EVENTS_GROUP) == 0;
        }
    }
    if (events) {
        control->events_group = id;
    }
}

static int find_family(struct drbd_control *control)
{
    const struct genlmsghdr header = {.cmd = CTRL_CMD_GETFAMILY, .version = 1};
    struct netlink_request question;
    alignas(struct nlmsghdr) uint8_t answer[ANSWER_SIZE];
    const struct nlmsghdr *reply = (const void *)answer;
    const struct nlattr *attribute, *group;
    netlink_request_init(&question, GENL_ID_CTRL, 0, &header, sizeof(header));
    netlink_put_string(&question, CTRL_ATTR_FAMILY_NAME, FAMILY);
    int error = send_it(control, &question);
    if (error != 0) {
        return error;
    }
    int size = netlink_receive(control->socket, answer, sizeof(answer));
    if (size < 0) {
        return size;
    }
    if (!mnl_nlmsg_ok(reply, size) || mnl_nlmsg_get_payload_len(reply) < sizeof(header)) {
        return -EPROTO;
    }
    if (reply->nlmsg_type == NLMSG_ERROR) {
        return -ENOENT;
    }
    mnl_attr_for_each(attribute, reply, sizeof(header)) {
        uint16_t type = mnl_attr_get_type(attribute);
        if (type == CTRL_ATTR_FAMILY_ID && mnl_attr_validate(attribute, MNL_TYPE_U16) == 0) {
            control->family = mnl_attr_get_u16(attribute);
        } else if (type == CTRL_ATTR_MCAST_GROUPS) {
            mnl_attr_for_each_nested(group, attribute) {
                read_group(group, control);
            }
        }
    }
    return control->family != 0 ? 0 : -EPROTO;
}

int drbd_control_open(struct drbd_control *control)
{
    *control = (struct drbd_control){.socket = mnl_socket_open2(NETLINK_GENERIC, SOCK_CLOEXEC)};
    if (control->socket == NULL) {
        return -errno;
    }
    int error = find_family(control);
    if (error != 0) {
        drbd_control_close(control);
    }
    return error;
}

void drbd_control_close(struct drbd_control *control)
{
    if (control->socket != NULL) {
        (void)mnl_socket_close(TAKE(control->socket)); /* nothing was written */
    }
}

int drbd_events_open(uint32_t events_group)
{
    CLEANUP(cleanup_fd)
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_GENERIC);
    /* An unbound socket gets no broadcasts. An overflow must not become an error, which would end libuv's polling. */
    const struct sockaddr_nl address = {.nl_family = AF_NETLINK};
    if (fd < 0 || bind(fd, (const struct sockaddr *)&address, sizeof(address)) != 0 ||
        setsockopt(fd, SOL_NETLINK, NETLINK_NO_ENOBUFS, &(int){1}, sizeof(int)) != 0 ||
        setsockopt(fd, SOL_NETLINK, NETLINK_ADD_MEMBERSHIP, &events_group, sizeof(events_group)) != 0) {
        return -errno;
    }
    return take_fd(&fd);
}

bool drbd_refused(int error)
{
    return error <= DRBD_REFUSED && error > DRBD_REFUSED_LAST;
}

void drbd_error_text(int error, char *text, size_t size)
{
    static const struct {
        int error;
        const char *text;
    } texts[] = {
        {DRBD_REFUSED - 1, "both sides would write"},
        {DRBD_NEEDS_WHOLE_DATA, "this replica is inconsistent"},
        {DRBD_REFUSED - 7, "the other replica may be newer"},
        {DRBD_REFUSED - 10, "the other host rejected the request"},
        {DRBD_HELD_OPEN, "a program has the disk open"},
        {DRBD_NO_ADDRESS_FREE, "its port is in use by another disk"},
        {-1104, "cannot open its volume"},
        {-1111, "its volume is too small"},
        {-1119, "its DRBD metadata is damaged"},
        {-1120, "the kernel has no SHA-256"},
        {-1130, "its replicas are not in sync yet"},
        {-1131, "its VM is not running on this host"},
        {DRBD_NEEDS_RECOVERY, "its DRBD metadata is unclean after a crash"},
    };
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        if (texts[i].error == error) {
            (void)snprintf(text, size, "%s", texts[i].text);
            return;
        }
    }
    if (!drbd_refused(error)) {
        (void)snprintf(text, size, "%s", err_text(error));
    } else {
        (void)snprintf(text, size, "DRBD rejected the request (%d)",
                       error <= -1000 ? -error - 1000 : error - DRBD_REFUSED);
    }
}

/* ---- what there is ---- */

static void read_address(const uint8_t *value, size_t size, struct drbd_address *address)
{
    if (size <= sizeof(address->bytes)) {
        memcpy(address->bytes, value, size);
        address->size = size;
    }
}

static uint64_t read_pair_index(const uint8_t *value, size_t size)
{
    char secret[SECRET_SIZE];
    (void)snprintf(secret, sizeof(secret), "%.*s", (int)size, (const char *)value);
    const char *separator = strrchr(secret, PAIR_SEPARATOR);
    return separator != NULL ? strtoull(separator + 1, NULL, 10) : 0;
}

static void read_part(const struct nlattr *nest, struct drbd_device *device)
{
    uint16_t part = mnl_attr_get_type(nest);
    const struct nlattr *field;
    mnl_attr_for_each_nested(field, nest) {
        uint16_t type = mnl_attr_get_type(field);
        const uint8_t *value = mnl_attr_get_payload(field);
        size_t size = mnl_attr_get_payload_len(field);
        if (part == PART_CONTEXT && type == CONTEXT_RESOURCE) {
            (void)snprintf(device->resource, sizeof(device->resource), "%.*s", (int)size,
                           (const char *)value);
        } else if (part == PART_CONTEXT && type == CONTEXT_OWN_ADDRESS) {
            read_address(value, size, &device->own);
        } else if (part == PART_CONTEXT && type == CONTEXT_PEER_ADDRESS) {
            read_address(value, size, &device->peer);
        } else if (part == PART_NET && type == NET_SECRET) {
            device->pair_index = read_pair_index(value, size);
        } else if (part == PART_NET && type == NET_TWO_PRIMARIES && size > 0) {
            device->two_writers = value[0] != 0;
        } else if (part == PART_NET && type == NET_KO_COUNT && size == sizeof(uint32_t)) {
            device->patient = mnl_attr_get_u32(field) == KO_COUNT_FILLING;
            device->old_options |= !device->patient && mnl_attr_get_u32(field) != KO_COUNT;
        } else if (part == PART_NET && type == NET_MAX_BUFFERS && size == sizeof(uint32_t)) {
            device->old_options |= mnl_attr_get_u32(field) < BUFFERS_DEFAULT;
        } else if (part == PART_STATE && type == STATE_GENERATIONS && size >= 16) {
            uint64_t shared;
            memcpy(&shared, value + sizeof(shared), sizeof(shared));
            device->written_alone = shared != 0;
            device->bitmap_uuid = shared;
        }
    }
}

/* False: the last one was there. */
static bool read_devices(const struct nlmsghdr *reply, int left, bool *wanted,
                         bool (*found)(void *owner, const struct drbd_device *),
                         void *owner)
{
    for (; mnl_nlmsg_ok(reply, left); reply = mnl_nlmsg_next(reply, &left)) {
        if (reply->nlmsg_type == NLMSG_DONE || reply->nlmsg_type == NLMSG_ERROR) {
            return false;
        }
        const struct header *header = mnl_nlmsg_get_payload(reply);
        if (mnl_nlmsg_get_payload_len(reply) >= sizeof(*header) && *wanted) {
            struct drbd_device device = {.minor = header->minor};
            const struct nlattr *part;
            mnl_attr_for_each(part, reply, sizeof(*header)) {
                read_part(part, &device);
            }
            *wanted = device.minor == NO_MINOR || found(owner, &device);
        }
    }
    return left < (int)sizeof(*reply);
}

int drbd_devices(struct drbd_control *control,
                 bool (*found)(void *owner, const struct drbd_device *), void *owner)
{
    struct netlink_request message;
    alignas(struct nlmsghdr) uint8_t answer[ANSWER_SIZE];
    bool wanted = true;
    begin(&message, control->family, COMMAND_STATUS, NO_MINOR);
    message.header.nlmsg_flags |= NLM_F_DUMP;
    int error = send_it(control, &message);
    while (error == 0) {
        int size = netlink_receive(control->socket, answer, sizeof(answer));
        if (size < 0) {
            error = size;
        } else if (!read_devices((const void *)answer, size, &wanted, found, owner)) {
            break;
        }
    }
    return error;
}

int drbd_address_read(const char *text, uint16_t port, struct drbd_address *ret_address)
{
    struct sockaddr_in four = {.sin_family = AF_INET, .sin_port = htons(port)};
    struct sockaddr_in6 six = {.sin6_family = AF_INET6, .sin6_port = htons(port)};
    struct drbd_address address = {0};
    if (text != NULL && inet_pton(AF_INET, text, &four.sin_addr) == 1) {
        address.size = sizeof(four);
        memcpy(address.bytes, &four, sizeof(four));
    } else if (text != NULL && inet_pton(AF_INET6, text, &six.sin6_addr) == 1) {
        address.size = sizeof(six);
        memcpy(address.bytes, &six, sizeof(six));
    } else {
        return DROVER_EBADINPUT;
    }
    *ret_address = address;
    return 0;
}

void drbd_address_text(const struct drbd_address *address, char *text, size_t size)
{
    struct sockaddr_in four;
    struct sockaddr_in6 six;
    memcpy(&four, address->bytes, sizeof(four));
    memcpy(&six, address->bytes, sizeof(six));
    const void *ip = four.sin_family == AF_INET ? (const void *)&four.sin_addr : (const void *)&six.sin6_addr;
    if (address->size == 0 || inet_ntop(four.sin_family, ip, text, (socklen_t)size) == NULL) {
        text[0] = '\0';
    }
}

/* ---- orders ---- */

int drbd_make(struct drbd_control *control, const char *resource, uint32_t minor)
{
    struct netlink_request message;
    begin(&message, control->family, COMMAND_NEW_RESOURCE, NO_MINOR);
    put_resource(&message, resource);
    struct nlattr *part = netlink_nest_start(&message, PART_RESOURCE);
    netlink_put_u32(&message, RESOURCE_ON_NO_DATA, SUSPEND_IO);
    netlink_nest_end(&message, part);
    int error = ask(control, &message);
    if (error != 0) {
        return error;
    }
    begin(&message, control->family, COMMAND_NEW_MINOR, minor);
    part = netlink_nest_start(&message, PART_CONTEXT);
    netlink_put_u32(&message, CONTEXT_VOLUME, 0);
    netlink_put_string(&message, CONTEXT_RESOURCE, resource);
    netlink_nest_end(&message, part);
    return ask(control, &message);
}

static void put_pace(struct netlink_request *message, const struct resync_pace *pace)
{
    if (pace->max_kib == 0) {
        return;
    }
    netlink_put_u32(message, DISK_COPY_RATE, pace->max_kib < COPY_FIRST_KIB ? pace->max_kib : COPY_FIRST_KIB);
    netlink_put_u32(message, DISK_COPY_PLAN_DS, COPY_PLAN_DS);
    netlink_put_u32(message, DISK_COPY_FILL, pace->queue_kib * (1024u / SECTOR));
    netlink_put_u32(message, DISK_COPY_MOST, pace->max_kib);
    netlink_put_u32(message, DISK_COPY_LEAST, pace->min_kib);
}

int drbd_set_pace(struct drbd_control *control, uint32_t minor, const struct resync_pace *pace)
{
    struct netlink_request message;
    begin(&message, control->family, COMMAND_DISK_OPTIONS, minor);
    struct nlattr *part = netlink_nest_start(&message, PART_DISK);
    put_pace(&message, pace);
    netlink_put_u32(&message, DISK_ON_ERROR, ON_ERROR_HELPER); /* an older release may have attached it */
    netlink_nest_end(&message, part);
    return ask(control, &message);
}

static int set_flushes(struct drbd_control *control, uint32_t minor, bool flushes)
{
    struct netlink_request message;
    begin(&message, control->family, COMMAND_DISK_OPTIONS, minor);
    struct nlattr *part = netlink_nest_start(&message, PART_DISK);
    netlink_put_u8(&message, DISK_FLUSHES, flushes);
    netlink_nest_end(&message, part);
    return ask(control, &message);
}

/* DRBD also stops flushing after a failed flush, and resumes only if the option changes (drbd_adm_disk_opts() in the kernel). */
int drbd_set_barrier_flushes(struct drbd_control *control, uint32_t minor, bool flushes)
{
    int error = set_flushes(control, minor, false);
    return error != 0 || !flushes ? error : set_flushes(control, minor, true);
}

int drbd_attach(struct drbd_control *control, const char *resource, uint32_t minor,
                const char *data, const char *metadata, const struct drbd_disk_settings *settings)
{
    struct netlink_request message;
    begin(&message, control->family, COMMAND_ATTACH, minor);
    put_resource(&message, resource);
    struct nlattr *part = netlink_nest_start(&message, PART_DISK);
    netlink_put_string(&message, DISK_DATA, data);
    netlink_put_string(&message, DISK_METADATA, metadata);
    netlink_put_u32(&message, DISK_METADATA_INDEX, (uint32_t)METADATA_FLEXIBLE);
    netlink_put_u32(&message, DISK_ON_ERROR, ON_ERROR_HELPER);
    netlink_put_u32(&message, DISK_FENCING, FENCING_STONITH);
    netlink_put_u32(&message, DISK_LOG_EXTENTS, LOG_EXTENTS);
    put_pace(&message, &settings->pace);
    netlink_put_u32(&message, DISK_ZEROES_GRANULARITY, settings->chunk_bytes);
    netlink_nest_end(&message, part);
    return ask(control, &message);
}

int drbd_detach(struct drbd_control *control, uint32_t minor, bool force)
{
    struct netlink_request message;
    begin(&message, control->family, COMMAND_DETACH, minor);
    struct nlattr *part = netlink_nest_start(&message, PART_DETACH);
    netlink_put_u8(&message, 1, force);
    netlink_nest_end(&message, part);
    return ask(control, &message);
}

uint32_t drbd_resync_buffers(uint64_t memory_pages)
{
    uint64_t pages = BUFFERS_DEFAULT + memory_pages / BUFFERS_MEMORY_SHARE;
    return pages > BUFFERS_MAX ? BUFFERS_MAX : (uint32_t)pages;
}

/* The settings that a live link can change. */
static void put_link_options(struct netlink_request *message, const struct drbd_link_settings *settings)
{
    long memory_pages = settings->patient ? sysconf(_SC_PHYS_PAGES) : 0;
    netlink_put_u32(message, NET_MAX_BUFFERS,
                    memory_pages > 0 ? drbd_resync_buffers((uint64_t)memory_pages) : BUFFERS_DEFAULT);
    netlink_put_u32(message, NET_KO_COUNT, settings->patient ? KO_COUNT_FILLING : KO_COUNT);
    netlink_put_u8(message, NET_TWO_PRIMARIES, settings->two_writers);
}

static void put_secret(struct netlink_request *message, const struct drbd_link_settings *settings)
{
    char secret[SECRET_SIZE];
    int length = settings->pair_index == 0 ? snprintf(secret, sizeof(secret), "%s", settings->secret)
                                           : snprintf(secret, sizeof(secret), "%s%c%" PRIu64, settings->secret,
                                                      PAIR_SEPARATOR, settings->pair_index);
    message->overflow |= length >= (int)sizeof(secret);
    netlink_put_string(message, NET_SECRET, secret);
    netlink_put_string(message, NET_SECRET_HASH, "sha256");
}

/*
 * After a crash, most of the activity log is equal on both replicas, and rewriting it would unshare it from snapshots.
 * So the target compares checksums first. Other resyncs would only be slowed by that.
 *
 * DRBD refuses a peer with another hash, and hosts that know a pair's secret all set this one. Only the target's flag
 * counts. DRBD's own memory of a crash does not survive marking the replica as inconsistent.
 */
static void put_resync_hash(struct netlink_request *message, const struct drbd_link_settings *settings)
{
    if (settings->pair_index != 0) {
        netlink_put_string(message, NET_RESYNC_HASH, "sha256");
        netlink_put_u8(message, NET_RESYNC_HASH_AFTER_CRASH_ONLY, !settings->checksums);
    }
}

int drbd_connect(struct drbd_control *control, const char *resource,
                 const struct drbd_address *own, const struct drbd_address *peer,
                 const struct drbd_link_settings *settings)
{
    struct netlink_request message;
    begin(&message, control->family, COMMAND_CONNECT, NO_MINOR);
    put_link(&message, resource, own, peer);
    struct nlattr *part = netlink_nest_start(&message, PART_NET);
    if (settings->secret != NULL && settings->secret[0] != '\0') {
        put_secret(&message, settings);
    }
    netlink_put_string(&message, NET_VERIFY_HASH, "sha256");
    netlink_put_u32(&message, NET_PROTOCOL, PROTOCOL_C);
    netlink_put_u32(&message, NET_CONNECT_S, CONNECT_S);
    netlink_put_u32(&message, NET_TIMEOUT_DS, TIMEOUT_DS);
    netlink_put_u32(&message, NET_PING_S, PING_S);
    netlink_put_u32(&message, NET_PING_TIMEOUT_DS, PING_TIMEOUT_DS);
    put_link_options(&message, settings);
    netlink_put_u8(&message, NET_DISCARD, settings->discard);
    put_resync_hash(&message, settings);
    netlink_nest_end(&message, part);
    return ask(control, &message);
}

int drbd_change_link(struct drbd_control *control, const struct drbd_device *device,
                     const struct drbd_link_settings *settings)
{
    struct netlink_request message;
    begin(&message, control->family, COMMAND_NET_OPTIONS, NO_MINOR);
    put_link(&message, NULL, &device->own, &device->peer);
    struct nlattr *part = netlink_nest_start(&message, PART_NET);
    put_link_options(&message, settings);
    netlink_nest_end(&message, part);
    return ask(control, &message);
}

int drbd_disconnect(struct drbd_control *control, const struct drbd_device *device,
                    bool force)
{
    struct netlink_request message;
    begin(&message, control->family, COMMAND_DISCONNECT, NO_MINOR);
    put_link(&message, NULL, &device->own, &device->peer);
    struct nlattr *part = netlink_nest_start(&message, PART_DISCONNECT);
    netlink_put_u8(&message, 1, force);
    netlink_nest_end(&message, part);
    return ask(control, &message);
}

static int simple(struct drbd_control *control, uint8_t command, uint32_t minor,
                  uint16_t part, bool flag)
{
    struct netlink_request message;
    begin(&message, control->family, command, minor);
    if (part != 0) {
        struct nlattr *nest = netlink_nest_start(&message, part);
        netlink_put_u8(&message, 1, flag);
        netlink_nest_end(&message, nest);
    }
    return ask(control, &message);
}

int drbd_primary(struct drbd_control *control, uint32_t minor, bool force)
{
    return simple(control, COMMAND_PRIMARY, minor, PART_ROLE, force);
}

int drbd_secondary(struct drbd_control *control, uint32_t minor)
{
    return simple(control, COMMAND_SECONDARY, minor, PART_ROLE, false);
}

int drbd_new_generation(struct drbd_control *control, uint32_t minor, bool equal)
{
    return simple(control, COMMAND_NEW_UUID, minor, PART_NEW_UUID, equal);
}

int drbd_suspend(struct drbd_control *control, uint32_t minor)
{
    return simple(control, COMMAND_SUSPEND_IO, minor, 0, false);
}

int drbd_resume(struct drbd_control *control, uint32_t minor)
{
    return simple(control, COMMAND_RESUME_IO, minor, 0, false);
}

int drbd_outdate(struct drbd_control *control, uint32_t minor)
{
    return simple(control, COMMAND_OUTDATE, minor, 0, false);
}

int drbd_compare(struct drbd_control *control, uint32_t minor, uint64_t start_bytes, uint64_t end_bytes)
{
    struct netlink_request message;
    uint64_t start = start_bytes / SECTOR, end = end_bytes / SECTOR;
    begin(&message, control->family, COMMAND_COMPARE, minor);
    struct nlattr *part = netlink_nest_start(&message, PART_COMPARE);
    netlink_put(&message, 1, &start, sizeof(start));
    if (end != 0) {
        netlink_put(&message, 2, &end, sizeof(end));
    }
    netlink_nest_end(&message, part);
    return ask(control, &message);
}

int drbd_grow(struct drbd_control *control, uint32_t minor, bool alone)
{
    struct netlink_request message;
    begin(&message, control->family, COMMAND_RESIZE, minor);
    struct nlattr *part = netlink_nest_start(&message, PART_RESIZE);
    /* "Force", or "no resync". DRBD refuses the latter until it has met a peer. */
    netlink_put_u8(&message, alone ? 2 : 3, true);
    netlink_nest_end(&message, part);
    return ask(control, &message);
}

int drbd_remove(struct drbd_control *control, const char *resource)
{
    struct netlink_request message;
    begin(&message, control->family, COMMAND_DOWN, NO_MINOR);
    put_resource(&message, resource);
    return ask(control, &message);
}
