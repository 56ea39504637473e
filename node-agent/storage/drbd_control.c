/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/storage/drbd_control.h"

#include <arpa/inet.h>
#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <linux/genetlink.h>
#include <linux/netlink.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/cleanup.h"

#define MESSAGE_SIZE 1024u
#define ANSWER_SIZE  32768u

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
    DISK_COPY_FILL = 13,
    DISK_COPY_MOST = 14,
    DISK_COPY_LEAST = 15,
    DISK_ZEROES_GRANULARITY = 25,
};
enum { RESOURCE_ON_NO_DATA = 2 };
/* 64 bits each: its own, the last that both had, older ones. */
enum { STATE_GENERATIONS = 7 };
enum {
    NET_SECRET = 1,
    NET_SECRET_HASH = 2,
    NET_VERIFY_HASH = 4,
    NET_PROTOCOL = 6,
    NET_CONNECT_S = 7,
    NET_TIMEOUT_DS = 8,
    NET_PING_S = 9,
    NET_PING_TIMEOUT_DS = 10,
    NET_KO_COUNT = 13,
    NET_MAX_BUFFERS = 14,
    NET_TWO_PRIMARIES = 24,
    NET_DISCARD = 25,
};
#define METADATA_FLEXIBLE (-2)
#define ON_ERROR_DETACH   2u
#define FENCING_STONITH   2u
#define SUSPEND_IO        1u
#define PROTOCOL_C        3u
#define NO_MINOR          (~0u)
#define NO_ERROR          101
#define TYPE_MASK         0x3fffu

/*
 * When the other host is dead: it is asked each PING_S, and has PING_TIMEOUT_DS to
 * answer; one whose disk hangs has KO_COUNT times TIMEOUT_DS. Writes stand that long.
 */
#define CONNECT_S       1u
#define PING_S          1u
#define PING_TIMEOUT_DS 5u
#define TIMEOUT_DS      9u
#define KO_COUNT        2u
/* A copy that is filled keeps its disk busy: thrown off for that, it would begin anew, and be as busy again. */
#define KO_COUNT_FILLING 10u

/*
 * How fast a copy is filled. It begins at the first rate, and keeps so much under way.
 * While programs use the disk it slows down to the least: by DRBD's own default that
 * would be so little that a large disk is never done.
 */
#define COPY_FIRST_KIB    10240u
#define SECTOR            512u
#define COPY_FILL_SECTORS 2048u
#define COPY_MOST_KIB     (1024u * 1024u)
#define COPY_LEAST_KIB    10240u

/*
 * A resync requests at most half of max-buffers every 100 ms (drbd_rs_number_requests() in the kernel): 40 MiB/s with
 * the default, 640 MiB/s with the maximum here. The pages are allocated on demand, for each disk, so only a disk that is
 * being resynced gets more than the default.
 */
#define BUFFERS_DEFAULT      2048u
#define BUFFERS_MAX          32768u
#define BUFFERS_MEMORY_SHARE 64u

#define SECRET_SIZE    64u /* SHARED_SECRET_MAX */
#define PAIR_SEPARATOR '-'

struct header {
    struct nlmsghdr netlink;
    struct genlmsghdr generic;
    uint32_t minor;
    int32_t flags; /* in answers: the result */
};

struct message {
    struct header head;
    uint8_t data[MESSAGE_SIZE];
    size_t size;
    size_t part; /* where the open part begins */
    bool full;
};

/* ---- messages ---- */

static void begin(struct message *message, uint16_t family, uint8_t command,
                  uint32_t minor)
{
    memset(message, 0, sizeof(*message));
    message->head.netlink.nlmsg_type = family;
    message->head.netlink.nlmsg_flags = NLM_F_REQUEST;
    message->head.generic.cmd = command;
    message->head.generic.version = 1;
    message->head.minor = minor;
}

static void put(struct message *message, uint16_t type, const void *value, size_t size)
{
    struct nlattr head = {.nla_len = (uint16_t)(NLA_HDRLEN + size), .nla_type = type};
    if (message->size + NLA_HDRLEN + NLA_ALIGN(size) > sizeof(message->data)) {
        message->full = true;
        return;
    }
    memcpy(message->data + message->size, &head, sizeof(head));
    if (size > 0) {
        memcpy(message->data + message->size + NLA_HDRLEN, value, size);
    }
    message->size += NLA_HDRLEN + NLA_ALIGN(size);
}

static void put_number(struct message *message, uint16_t type, uint32_t value)
{
    put(message, type, &value, sizeof(value));
}

static void put_flag(struct message *message, uint16_t type, bool value)
{
    put(message, type, &(uint8_t){value}, 1);
}

static void put_text(struct message *message, uint16_t type, const char *text)
{
    put(message, type, text, strlen(text) + 1);
}

static void part_begin(struct message *message, uint16_t type)
{
    message->part = message->size;
    put(message, type | NLA_F_NESTED, NULL, 0);
}

static void part_end(struct message *message)
{
    struct nlattr head;
    if (!message->full) {
        memcpy(&head, message->data + message->part, sizeof(head));
        head.nla_len = (uint16_t)(message->size - message->part);
        memcpy(message->data + message->part, &head, sizeof(head));
    }
}

static void put_resource(struct message *message, const char *resource)
{
    part_begin(message, PART_CONTEXT);
    put_text(message, CONTEXT_RESOURCE, resource);
    part_end(message);
}

static void put_link(struct message *message, const char *resource,
                     const struct drbd_address *own, const struct drbd_address *peer)
{
    part_begin(message, PART_CONTEXT);
    if (resource != NULL) {
        put_text(message, CONTEXT_RESOURCE, resource);
    }
    put(message, CONTEXT_OWN_ADDRESS, own->bytes, own->size);
    put(message, CONTEXT_PEER_ADDRESS, peer->bytes, peer->size);
    part_end(message);
}

static int send_it(struct drbd_control *control, struct message *message)
{
    size_t size = sizeof(message->head) + message->size;
    if (message->full) {
        return -EMSGSIZE;
    }
    message->head.netlink.nlmsg_len = (uint32_t)size;
    message->head.netlink.nlmsg_seq = ++control->sequence;
    static_assert(offsetof(struct message, data) == sizeof(struct header),
                  "one after the other");
    return send(control->fd, message, size, 0) == (ssize_t)size ? 0 : -errno;
}

/* One attribute after the other; false at the end, or where they make no sense. */
static bool next_attribute(const uint8_t **at, size_t *left, uint16_t *ret_type,
                           const uint8_t **ret_value, size_t *ret_size)
{
    struct nlattr head;
    if (*left < sizeof(head)) {
        return false;
    }
    memcpy(&head, *at, sizeof(head));
    if (head.nla_len < NLA_HDRLEN || head.nla_len > *left) {
        return false;
    }
    size_t whole = NLA_ALIGN((size_t)head.nla_len);
    whole = whole < *left ? whole : *left;
    *ret_type = head.nla_type & TYPE_MASK;
    *ret_value = *at + NLA_HDRLEN;
    *ret_size = head.nla_len - NLA_HDRLEN;
    *at += whole;
    *left -= whole;
    return true;
}

static int result(int32_t answer)
{
    if (answer == NO_ERROR || (answer > 0 && answer < 100)) {
        return 0;
    }
    return answer > 0 ? -1000 - answer : DRBD_REFUSED + answer;
}

/* Sends it, and waits for the kernel's word. */
static int ask(struct drbd_control *control, struct message *message)
{
    struct {
        struct header head;
        uint8_t rest[4096];
    } answer;
    int error = send_it(control, message);
    while (error == 0) {
        ssize_t size = recv(control->fd, &answer, sizeof(answer), 0);
        if (size < 0) {
            error = errno == EINTR ? 0 : -errno;
            continue;
        }
        if (size < (ssize_t)sizeof(struct nlmsghdr) ||
            answer.head.netlink.nlmsg_seq != control->sequence) {
            continue;
        }
        if (answer.head.netlink.nlmsg_type == NLMSG_ERROR) {
            struct nlmsgerr refusal;
            memcpy(&refusal, &answer.head.generic, sizeof(refusal));
            return refusal.error != 0 ? refusal.error : 0;
        }
        return size >= (ssize_t)sizeof(answer.head) ? result(answer.head.flags) : -EPROTO;
    }
    return error;
}

/* ---- the socket ---- */

static void read_group(const uint8_t *at, size_t left, struct drbd_control *control)
{
    uint16_t type;
    const uint8_t *value;
    size_t size;
    uint32_t id = 0;
    bool events = false;
    while (next_attribute(&at, &left, &type, &value, &size)) {
        if (type == CTRL_ATTR_MCAST_GRP_ID && size == sizeof(id)) {
            memcpy(&id, value, sizeof(id));
        } else if (type == CTRL_ATTR_MCAST_GRP_NAME) {
            events =
                size == sizeof(EVENTS_GROUP) && memcmp(value, EVENTS_GROUP, size) == 0;
        }
    }
    if (events) {
        control->events_group = id;
    }
}

static int find_family(struct drbd_control *control)
{
    struct {
        struct nlmsghdr netlink;
        struct genlmsghdr generic;
        struct nlattr attribute;
        char name[8];
    } question = {
        .netlink = {.nlmsg_len = sizeof(question),
                    .nlmsg_type = GENL_ID_CTRL,
                    .nlmsg_flags = NLM_F_REQUEST,
                    .nlmsg_seq = ++control->sequence},
        .generic = {.cmd = CTRL_CMD_GETFAMILY, .version = 1},
        .attribute = {.nla_len = NLA_HDRLEN + sizeof(FAMILY),
                      .nla_type = CTRL_ATTR_FAMILY_NAME},
        .name = FAMILY,
    };
    uint8_t answer[8192];
    struct nlmsghdr head;
    if (send(control->fd, &question, sizeof(question), 0) < 0) {
        return -errno;
    }
    ssize_t got = recv(control->fd, answer, sizeof(answer), 0);
    if (got < (ssize_t)(sizeof(head) + sizeof(struct genlmsghdr))) {
        return got < 0 ? -errno : -EPROTO;
    }
    memcpy(&head, answer, sizeof(head));
    if (head.nlmsg_type == NLMSG_ERROR) {
        return -ENOENT;
    }
    const uint8_t *at = answer + sizeof(head) + sizeof(struct genlmsghdr), *value;
    size_t left = (size_t)got - sizeof(head) - sizeof(struct genlmsghdr), size;
    uint16_t type;
    while (next_attribute(&at, &left, &type, &value, &size)) {
        if (type == CTRL_ATTR_FAMILY_ID && size == sizeof(control->family)) {
            memcpy(&control->family, value, size);
        } else if (type == CTRL_ATTR_MCAST_GROUPS) {
            uint16_t number;
            const uint8_t *group;
            size_t group_size;
            while (next_attribute(&value, &size, &number, &group, &group_size)) {
                read_group(group, group_size, control);
            }
        }
    }
    return control->family != 0 ? 0 : -EPROTO;
}

int drbd_control_open(struct drbd_control *control)
{
    *control = (struct drbd_control){
        .fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_GENERIC)};
    if (control->fd < 0) {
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
    if (control->fd >= 0) {
        (void)close(control->fd); /* nothing was written */
        control->fd = -1;
    }
}

int drbd_events_open(uint32_t events_group)
{
    CLEANUP(cleanup_fd)
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_GENERIC);
    if (fd < 0 || setsockopt(fd, SOL_NETLINK, NETLINK_ADD_MEMBERSHIP, &events_group,
                             sizeof(events_group)) != 0) {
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
        {DRBD_NEEDS_WHOLE_DATA, "this copy is not whole"},
        {DRBD_REFUSED - 7, "the other copy may be newer"},
        {DRBD_REFUSED - 10, "the other host refuses"},
        {DRBD_HELD_OPEN, "a program has the disk open"},
        {DRBD_NO_ADDRESS_FREE, "its port is in use by another disk"},
        {-1104, "its volume can't be opened"},
        {-1111, "its volume is too small"},
        {-1119, "its bookkeeping is damaged"},
        {-1120, "the kernel has no SHA-256"},
        {-1130, "its copies are not equal yet"},
        {-1131, "its VM does not run here"},
        {DRBD_NEEDS_RECOVERY, "its bookkeeping is from before a crash"},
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
        (void)snprintf(text, size, "DRBD refuses it (%d)",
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

static void read_part(uint16_t part, const uint8_t *at, size_t left,
                      struct drbd_device *device)
{
    uint16_t type;
    const uint8_t *value;
    size_t size;
    uint32_t count;
    while (next_attribute(&at, &left, &type, &value, &size)) {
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
        } else if (part == PART_NET && type == NET_KO_COUNT && size == sizeof(count)) {
            memcpy(&count, value, sizeof(count));
            device->patient = count > KO_COUNT;
        } else if (part == PART_STATE && type == STATE_GENERATIONS && size >= 16) {
            uint64_t shared;
            memcpy(&shared, value + sizeof(shared), sizeof(shared));
            device->written_alone = shared != 0;
        }
    }
}

/* False: the last one was there. */
static bool read_devices(const uint8_t *at, size_t left, bool *wanted,
                         bool (*found)(void *owner, const struct drbd_device *),
                         void *owner)
{
    struct header head;
    while (left >= sizeof(struct nlmsghdr)) {
        size_t size;
        memcpy(&head.netlink, at, sizeof(head.netlink));
        size = head.netlink.nlmsg_len;
        if (head.netlink.nlmsg_type == NLMSG_DONE ||
            head.netlink.nlmsg_type == NLMSG_ERROR || size < sizeof(struct nlmsghdr) ||
            size > left) {
            return false;
        }
        if (size >= sizeof(head) && *wanted) {
            struct drbd_device device = {0};
            const uint8_t *attribute = at + sizeof(head), *value;
            size_t rest = size - sizeof(head), value_size;
            uint16_t type;
            memcpy(&head, at, sizeof(head));
            device.minor = head.minor;
            while (next_attribute(&attribute, &rest, &type, &value, &value_size)) {
                read_part(type, value, value_size, &device);
            }
            *wanted = device.minor == NO_MINOR || found(owner, &device);
        }
        size = NLMSG_ALIGN(size);
        size = size < left ? size : left;
        at += size;
        left -= size;
    }
    return true;
}

int drbd_devices(struct drbd_control *control,
                 bool (*found)(void *owner, const struct drbd_device *), void *owner)
{
    struct message message;
    uint8_t answer[ANSWER_SIZE];
    bool wanted = true;
    begin(&message, control->family, COMMAND_STATUS, NO_MINOR);
    message.head.netlink.nlmsg_flags |= NLM_F_DUMP;
    int error = send_it(control, &message);
    while (error == 0) {
        ssize_t size = recv(control->fd, answer, sizeof(answer), 0);
        if (size < 0 && errno != EINTR) {
            error = -errno;
        } else if (size >= 0 &&
                   !read_devices(answer, (size_t)size, &wanted, found, owner)) {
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
    struct message message;
    begin(&message, control->family, COMMAND_NEW_RESOURCE, NO_MINOR);
    put_resource(&message, resource);
    part_begin(&message, PART_RESOURCE);
    put_number(&message, RESOURCE_ON_NO_DATA, SUSPEND_IO);
    part_end(&message);
    int error = ask(control, &message);
    if (error != 0) {
        return error;
    }
    begin(&message, control->family, COMMAND_NEW_MINOR, minor);
    part_begin(&message, PART_CONTEXT);
    put_number(&message, CONTEXT_VOLUME, 0);
    put_text(&message, CONTEXT_RESOURCE, resource);
    part_end(&message);
    return ask(control, &message);
}

static void put_filling(struct message *message, uint32_t fill_mib)
{
    uint32_t most = fill_mib != 0 ? fill_mib * 1024u : COPY_MOST_KIB;
    put_number(message, DISK_COPY_RATE, most < COPY_FIRST_KIB ? most : COPY_FIRST_KIB);
    put_number(message, DISK_COPY_FILL, COPY_FILL_SECTORS);
    put_number(message, DISK_COPY_MOST, most);
    put_number(message, DISK_COPY_LEAST, most < COPY_LEAST_KIB ? most : COPY_LEAST_KIB);
}

int drbd_limit_filling(struct drbd_control *control, uint32_t minor, uint32_t fill_mib)
{
    struct message message;
    begin(&message, control->family, COMMAND_DISK_OPTIONS, minor);
    part_begin(&message, PART_DISK);
    put_filling(&message, fill_mib);
    part_end(&message);
    return ask(control, &message);
}

int drbd_attach(struct drbd_control *control, const char *resource, uint32_t minor,
                const char *data, const char *metadata, const struct drbd_disk_settings *settings)
{
    struct message message;
    begin(&message, control->family, COMMAND_ATTACH, minor);
    put_resource(&message, resource);
    part_begin(&message, PART_DISK);
    put_text(&message, DISK_DATA, data);
    put_text(&message, DISK_METADATA, metadata);
    put_number(&message, DISK_METADATA_INDEX, (uint32_t)METADATA_FLEXIBLE);
    put_number(&message, DISK_ON_ERROR, ON_ERROR_DETACH);
    put_number(&message, DISK_FENCING, FENCING_STONITH);
    put_filling(&message, settings->fill_mib);
    put_number(&message, DISK_ZEROES_GRANULARITY, settings->chunk_bytes);
    part_end(&message);
    return ask(control, &message);
}

int drbd_detach(struct drbd_control *control, uint32_t minor, bool force)
{
    struct message message;
    begin(&message, control->family, COMMAND_DETACH, minor);
    part_begin(&message, PART_DETACH);
    put_flag(&message, 1, force);
    part_end(&message);
    return ask(control, &message);
}

uint32_t drbd_resync_buffers(uint64_t memory_pages)
{
    uint64_t pages = memory_pages / BUFFERS_MEMORY_SHARE;
    return pages < BUFFERS_DEFAULT ? BUFFERS_DEFAULT : pages > BUFFERS_MAX ? BUFFERS_MAX : (uint32_t)pages;
}

/* The settings that a live link can change. */
static void put_link_options(struct message *message, const struct drbd_link_settings *settings)
{
    long memory_pages = settings->patient ? sysconf(_SC_PHYS_PAGES) : 0;
    put_number(message, NET_MAX_BUFFERS, memory_pages > 0 ? drbd_resync_buffers((uint64_t)memory_pages) : BUFFERS_DEFAULT);
    put_number(message, NET_KO_COUNT, settings->patient ? KO_COUNT_FILLING : KO_COUNT);
    put_flag(message, NET_TWO_PRIMARIES, settings->two_writers);
}

static void put_secret(struct message *message, const struct drbd_link_settings *settings)
{
    char secret[SECRET_SIZE];
    int length = settings->pair_index == 0 ? snprintf(secret, sizeof(secret), "%s", settings->secret)
                                           : snprintf(secret, sizeof(secret), "%s%c%" PRIu64, settings->secret,
                                                      PAIR_SEPARATOR, settings->pair_index);
    message->full |= length >= (int)sizeof(secret);
    put_text(message, NET_SECRET, secret);
    put_text(message, NET_SECRET_HASH, "sha256");
}

int drbd_connect(struct drbd_control *control, const char *resource,
                 const struct drbd_address *own, const struct drbd_address *peer,
                 const struct drbd_link_settings *settings)
{
    struct message message;
    begin(&message, control->family, COMMAND_CONNECT, NO_MINOR);
    put_link(&message, resource, own, peer);
    part_begin(&message, PART_NET);
    if (settings->secret != NULL && settings->secret[0] != '\0') {
        put_secret(&message, settings);
    }
    put_text(&message, NET_VERIFY_HASH, "sha256");
    put_number(&message, NET_PROTOCOL, PROTOCOL_C);
    put_number(&message, NET_CONNECT_S, CONNECT_S);
    put_number(&message, NET_TIMEOUT_DS, TIMEOUT_DS);
    put_number(&message, NET_PING_S, PING_S);
    put_number(&message, NET_PING_TIMEOUT_DS, PING_TIMEOUT_DS);
    put_link_options(&message, settings);
    put_flag(&message, NET_DISCARD, settings->discard);
    part_end(&message);
    return ask(control, &message);
}

int drbd_change_link(struct drbd_control *control, const struct drbd_device *device,
                     const struct drbd_link_settings *settings)
{
    struct message message;
    begin(&message, control->family, COMMAND_NET_OPTIONS, NO_MINOR);
    put_link(&message, NULL, &device->own, &device->peer);
    part_begin(&message, PART_NET);
    put_link_options(&message, settings);
    part_end(&message);
    return ask(control, &message);
}

int drbd_disconnect(struct drbd_control *control, const struct drbd_device *device,
                    bool force)
{
    struct message message;
    begin(&message, control->family, COMMAND_DISCONNECT, NO_MINOR);
    put_link(&message, NULL, &device->own, &device->peer);
    part_begin(&message, PART_DISCONNECT);
    put_flag(&message, 1, force);
    part_end(&message);
    return ask(control, &message);
}

static int simple(struct drbd_control *control, uint8_t command, uint32_t minor,
                  uint16_t part, bool flag)
{
    struct message message;
    begin(&message, control->family, command, minor);
    if (part != 0) {
        part_begin(&message, part);
        put_flag(&message, 1, flag);
        part_end(&message);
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
    struct message message;
    uint64_t start = start_bytes / SECTOR, end = end_bytes / SECTOR;
    begin(&message, control->family, COMMAND_COMPARE, minor);
    part_begin(&message, PART_COMPARE);
    put(&message, 1, &start, sizeof(start));
    if (end != 0) {
        put(&message, 2, &end, sizeof(end));
    }
    part_end(&message);
    return ask(control, &message);
}

int drbd_grow(struct drbd_control *control, uint32_t minor)
{
    struct message message;
    begin(&message, control->family, COMMAND_RESIZE, minor);
    part_begin(&message, PART_RESIZE);
    put_flag(&message, 3, true); /* no resync */
    part_end(&message);
    return ask(control, &message);
}

int drbd_remove(struct drbd_control *control, const char *resource)
{
    struct message message;
    begin(&message, control->family, COMMAND_DOWN, NO_MINOR);
    put_resource(&message, resource);
    return ask(control, &message);
}
