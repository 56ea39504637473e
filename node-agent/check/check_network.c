/* SPDX-License-Identifier: Apache-2.0 */
/* Cards, ports, and the way to other servers. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "node-agent/check/check_private.h"
#include "node-agent/config/link_speed.h"
#include "node-agent/config/own_ips.h"
#include "node-agent/network/pings.h"

#define LOOK_UP_MS     3000
#define CONNECT_MS     1000u
#define WEB_PORT       7443u
#define DISK_PORT_LAST 25191u /* of the ports for disks the one that is used last */
#define MBITS_LEAST    300u   /* less is no gigabit, however busy both servers are */
#define TRAIN_PACKETS  4000u
#define TRAIN_AT_ONCE  64u /* a small switch keeps that many */
#define TRAIN_NS       (200 * NS_PER_MS)
#define CLOCK_LEAST_MS 1000
#define CLOCK_MOST_MS  120000
#define SMALL          84u /* bytes, as `ping` sends them */
#define PACKET_MOST    65535
#define PORTS_MAX      4u

void check_links(struct check *check)
{
    char path[LIMIT_PATH_SIZE], duplex[CHECK_LINE_SIZE], mtu[CHECK_LINE_SIZE], carrier[CHECK_LINE_SIZE],
        address[CHECK_LINE_SIZE];
    size_t links = 0;
    (void)snprintf(path, sizeof(path), "%s" LINK_SPEED_DEVICES, check->root);
    DIR *cards = opendir(path);
    const struct dirent *entry;
    while (cards != NULL && (entry = readdir(cards)) != NULL) {
        char device[LIMIT_PATH_SIZE + 300];
        (void)snprintf(device, sizeof(device), "%s/%s/device", path, entry->d_name);
        if (entry->d_name[0] == '.' || access(device, F_OK) != 0 ||
            !check_read_line(check, carrier, LINK_SPEED_DEVICES "/%s/carrier", entry->d_name) ||
            strcmp(carrier, "1") != 0) {
            continue;
        }
        uint64_t mbits = link_speed_mbits(path, entry->d_name);
        (void)check_read_line(check, duplex, LINK_SPEED_DEVICES "/%s/duplex",
                              entry->d_name); /* "" where the driver does not say */
        (void)check_read_line(check, mtu, LINK_SPEED_DEVICES "/%s/mtu", entry->d_name);
        char speed[40] = "speed unknown";
        if (mbits > 0) {
            (void)snprintf(speed, sizeof(speed), "%llu Mbit/s", (unsigned long long)mbits);
        }
        bool half = strcmp(duplex, "half") == 0, slow = half || (mbits > 0 && mbits < 1000);
        check_add(check, "link", slow ? CHECK_WEAK : CHECK_GOOD, "%s: %s%s, MTU %s%s", entry->d_name, speed,
                  half ? ", half duplex" : "", mtu,
                  slow ? ": disk replication and live migration need 1 Gbit/s. Try another cable or switch port" : "");
        links++;
    }
    if (cards != NULL) {
        (void)closedir(cards); /* was only read */
    }
    struct own_ips own;
    own_ips_read(&own);
    if (own.count == 0) {
        check_add(check, "address", CHECK_BAD, "none%s: configure an IP address on this server",
                  links == 0 ? ", and no NIC has a link" : "");
        return;
    }
    size_t used = 0;
    for (unsigned i = 0; i < own.count && used < sizeof(address); i++) {
        used += (size_t)snprintf(address + used, sizeof(address) - used, "%s%s", i > 0 ? ", " : "", own.ips[i]);
    }
    check_add(check, "address", CHECK_GOOD, "%s%s", address,
              own.count > 1 && !config_given(&check->config, "address")
                  ? " (choose the cluster address with `--address` of `cluster join`)"
                  : "");
}

/* A name server that is away holds up whoever asks it for minutes: so another process does. */
static int look_up(const char *host, struct sockaddr_storage *ret_address, socklen_t *ret_size)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0) {
        return -errno;
    }
    CLEANUP(cleanup_fd) int answer = ends[0];
    pid_t pid = fork();
    int error = pid < 0 ? -errno : -ENOENT;
    if (pid == 0) {
        struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *found = NULL;
        bool good =
            getaddrinfo(host, NULL, &hints, &found) == 0 && write(ends[1], found->ai_addr, found->ai_addrlen) > 0;
        _exit(good ? EXIT_SUCCESS : EXIT_FAILURE);
    }
    (void)close(ends[1]);
    struct pollfd wait = {.fd = answer, .events = POLLIN};
    int polled = pid < 0 ? -1 : poll(&wait, 1, LOOK_UP_MS);
    ssize_t size = polled == 1 ? read(answer, ret_address, sizeof(*ret_address)) : 0;
    if (pid > 0) {
        (void)kill(pid, SIGKILL);
        (void)waitpid(pid, NULL, 0);
    }
    *ret_size = (socklen_t)(size > 0 ? size : 0);
    return size > 0 ? 0 : polled == 0 ? -ETIMEDOUT : error;
}

void check_own_name(struct check *check)
{
    char host[CHECK_LINE_SIZE] = "", name[LIMIT_NAME_SIZE];
    struct sockaddr_storage address;
    socklen_t size;
    (void)gethostname(host, sizeof(host) - 1); /* "": has none */
    config_name_from(host, name);
    if (!config_given(&check->config, "name") && (name[0] == '\0' || strcmp(name, "localhost") == 0)) {
        check_add(check, "name", CHECK_WEAK,
                  "'%s' is a generic hostname: run `hostnamectl hostname NAME`, or specify `--name` when joining",
                  host);
    } else if (look_up(host, &address, &size) != 0) { /* 127.0.1.1, as Debian's installer has it, is fine */
        check_add(check, "name", CHECK_WEAK,
                  "%s does not resolve, which delays sudo and other programs: add '127.0.1.1 %s' to /etc/hosts", host,
                  host);
    } else {
        check_add(check, "name", CHECK_GOOD, "%s", host);
    }
}

/* Who listens at a port; `ret_link`: as /proc shows a process's file. */
static bool find_listener(unsigned port, char ret_link[40])
{
    static const char *const tables[] = {"/proc/net/tcp", "/proc/net/tcp6"};
    bool found = false;
    for (size_t i = 0; i < 2 && !found; i++) {
        char line[512];
        FILE *table = fopen(tables[i], "re");
        while (table != NULL && !found && fgets(line, sizeof(line), table) != NULL) {
            unsigned at, state;
            unsigned long long inode;
            found = sscanf(line, " %*d: %*[0-9A-Fa-f]:%x %*s %x %*s %*s %*s %*s %*s %llu", &at, &state, &inode) == 3 &&
                    at == port && state == 0x0a; /* TCP_LISTEN */
            (void)snprintf(ret_link, 40, "socket:[%llu]", found ? inode : 0);
        }
        if (table != NULL) {
            (void)fclose(table); /* only read */
        }
    }
    return found;
}

void check_own_ports(struct check *check)
{
    const struct {
        const char *setting, *address;
        unsigned port;
    } ports[] = {{"address", check->config.address, CONFIG_PEER_PORT_DEFAULT},
                 {"api-address", check->config.api_address, CONFIG_API_PORT_DEFAULT},
                 {"web-address", check->config.web_address, WEB_PORT}};
    bool good = true;
    for (size_t i = 0; i < sizeof(ports) / sizeof(ports[0]); i++) {
        char host[LIMIT_ADDRESS_SIZE], link[40], holder[32] = "another program";
        unsigned port = ports[i].port;
        if (strcmp(ports[i].address, "none") == 0 ||
            (ports[i].address[0] != '\0' && config_split_address(ports[i].address, port, host, &port, NULL) != 0) ||
            !find_listener(port, link)) {
            continue;
        }
        (void)check_find_holder(link, holder);
        if (strcmp(holder, "droverd") != 0 && strcmp(holder, "haproxy") != 0) { /* droverd's haproxy has its sockets */
            good = false;
            check_add(check, "ports", CHECK_BAD,
                      "%u is in use by '%s': stop that program, or set another port with `%s` in droverd.conf", port,
                      holder, ports[i].setting);
        }
    }
    if (good) {
        check_add(check, "ports", CHECK_GOOD, "free, or used by droverd");
    }
}

/* ---- another server ---- */

struct other {
    const char *name; /* as it was given */
    struct sockaddr_storage address;
    socklen_t size;
    unsigned port; /* of its droverd */
    unsigned mtu;  /* of this server's card that leads there */
};

static void set_port(struct other *other, unsigned port)
{
    if (other->address.ss_family == AF_INET6) {
        ((struct sockaddr_in6 *)&other->address)->sin6_port = htons((uint16_t)port);
    } else {
        ((struct sockaddr_in *)&other->address)->sin_port = htons((uint16_t)port);
    }
}

static unsigned find_mtu(const struct other *other)
{
    CLEANUP(cleanup_fd) int fd = socket(other->address.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    int mtu = 0;
    socklen_t size = sizeof(mtu);
    bool v6 = other->address.ss_family == AF_INET6;
    bool known = fd >= 0 &&
                 connect(fd, (const struct sockaddr *)&other->address, other->size) == 0 && /* sends nothing */
                 getsockopt(fd, v6 ? (int)IPPROTO_IPV6 : (int)IPPROTO_IP, v6 ? IPV6_MTU : IP_MTU, &mtu, &size) == 0;
    return !known || mtu <= 0 ? 1500 : mtu > PACKET_MOST ? PACKET_MOST : (unsigned)mtu; /* the loopback says more */
}

/* 0: somebody listens; -ECONNREFUSED: nobody does, and packets arrive; else nothing comes through. */
static int try_port(struct other *other, unsigned port)
{
    set_port(other, port);
    CLEANUP(cleanup_fd) int fd = socket(other->address.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    struct pollfd wait = {.fd = fd, .events = POLLOUT};
    int error = 0;
    socklen_t size = sizeof(error);
    if (fd < 0 || (connect(fd, (const struct sockaddr *)&other->address, other->size) != 0 && errno != EINPROGRESS)) {
        return -errno;
    }
    if (poll(&wait, 1, (int)CONNECT_MS) != 1) {
        return -ETIMEDOUT;
    }
    return getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0 ? -errno : -error;
}

/* false: nothing comes back from it. */
static bool check_ports(struct check *check, struct other *other, bool member)
{
    const unsigned ports[PORTS_MAX] = {other->port, CONFIG_API_PORT_DEFAULT, WEB_PORT, DISK_PORT_LAST};
    int peer = 0;
    char closed[64] = "";
    size_t closed_count = 0;
    for (size_t i = 0; i < PORTS_MAX; i++) {
        int rv = try_port(other, ports[i]);
        peer = i == 0 ? rv : peer;
        if (rv != 0 && rv != -ECONNREFUSED) {
            size_t used = strlen(closed);
            (void)snprintf(closed + used, sizeof(closed) - used, "%s%u", used > 0 ? ", " : "", ports[i]);
            closed_count++;
        }
    }
    struct pings pings = {0};
    set_port(other, 0);
    if (closed_count == PORTS_MAX &&
        (pings_send((const struct sockaddr *)&other->address, other->size, SMALL, 2, 1, NS_PER_S, &pings) != 0 ||
         pings.answered == 0)) {
        check_add(check, "host", CHECK_BAD,
                  "%s: no response: check that it is powered on, and check its cable and address", other->name);
        return false;
    }
    if (closed_count > 0) {
        check_add(
            check, "host", peer != 0 && peer != -ECONNREFUSED ? CHECK_BAD : CHECK_WEAK,
            "%s: blocked ports: %s; the firewall must allow 7400, 7401, 7443 and 17000 to 25191 in both directions",
            other->name, closed);
    } else if (peer != 0) {
        check_add(check, "host", member ? CHECK_BAD : CHECK_GOOD,
                  member ? "%s: nothing is listening on port %u: see `systemctl status droverd` there"
                         : "%s: its ports are reachable. Nothing is listening on %u, which is normal before `drover "
                           "cluster init` or `join`",
                  other->name, other->port);
    } else {
        check_add(check, "host", CHECK_GOOD, "%s: its ports are reachable, and droverd is listening", other->name);
    }
    return true;
}

static void check_way(struct check *check, const struct other *other)
{
    const struct sockaddr *to = (const struct sockaddr *)&other->address;
    struct pings small = {0}, large = {0};
    int rv = pings_send(to, other->size, SMALL, 5, 1, NS_PER_S, &small);
    if (rv != 0 || small.answered == 0) {
        check_add(check, "host", CHECK_WEAK, "%s: does not respond to `ping`%s%s: bandwidth and MTU were not tested",
                  other->name, rv != 0 ? ", " : "", rv != 0 ? strerror(-rv) : "");
        return;
    }
    rv = pings_send(to, other->size, other->mtu, 3, 1, NS_PER_S, &large);
    if (rv != 0 || large.answered == 0) {
        check_add(check, "host", CHECK_BAD,
                  "%s: packets of %u bytes (this server's MTU) are lost: set the same MTU on the NICs of all hosts and "
                  "on the switch",
                  other->name, other->mtu);
        return;
    }
    rv = pings_send(to, other->size, other->mtu, TRAIN_PACKETS, TRAIN_AT_ONCE, TRAIN_NS, &large);
    unsigned lost = large.sent - large.answered;
    bool slow = large.mbits<MBITS_LEAST, lossy = lost * 100> large.sent;
    check_add(check, "host", rv != 0 || slow || lossy ? CHECK_WEAK : CHECK_GOOD,
              "%s: %.2f ms round trip, at least %llu Mbit/s, packets of %u bytes%s%s", other->name,
              (double)small.fastest_ns / NS_PER_MS, (unsigned long long)large.mbits, other->mtu,
              lossy ? ", with packet loss" : "",
              lossy  ? ": try another cable or switch port"
              : slow ? ": disk replication and live migration need 1 Gbit/s"
                     : "");
}

static void check_other_clock(struct check *check, const struct other *other)
{
    int64_t ms = 0;
    if (!pings_clock((const struct sockaddr *)&other->address, other->size, &ms)) {
        return; /* by far not everybody tells */
    }
    int64_t off = ms < 0 ? -ms : ms;
    if (off <= CLOCK_LEAST_MS) {
        check_add(check, "host", CHECK_GOOD, "%s: its clock is in sync with this one", other->name);
    } else {
        check_add(check, "host", off > CLOCK_MOST_MS ? CHECK_BAD : CHECK_WEAK,
                  "%s: its clock is %.1f s %s this one: synchronise both (`timedatectl`)", other->name,
                  (double)off / MS_PER_S, ms > 0 ? "ahead of" : "behind");
    }
}

void check_other(struct check *check, const char *host, bool member)
{
    char name[LIMIT_ADDRESS_SIZE];
    struct other other = {.name = host};
    struct error err = {0};
    if (strchr(host, ':') != strrchr(host, ':') && host[0] != '[') { /* IPv6 without a port */
        (void)snprintf(name, sizeof(name), "%.*s", (int)sizeof(name) - 1, host);
        other.port = CONFIG_PEER_PORT_DEFAULT;
    } else if (config_split_address(host, CONFIG_PEER_PORT_DEFAULT, name, &other.port, &err) != 0) {
        check_add(check, "host", CHECK_BAD, "%s", err.text);
        return;
    }
    int rv = look_up(name, &other.address, &other.size);
    if (rv != 0) {
        check_add(check, "host", member ? CHECK_BAD : CHECK_WEAK,
                  "%s: %s: use its IP address, or add the name to /etc/hosts", host,
                  rv == -ETIMEDOUT ? "the DNS server is not responding"
                  : rv == -ENOENT  ? "the name does not resolve"
                                   : strerror(-rv));
        return;
    }
    other.mtu = find_mtu(&other);
    if (check_ports(check, &other, member)) {
        check_way(check, &other);
        check_other_clock(check, &other);
    }
}

/* ---- the migration network ---- */

void check_migration_address(struct check *check)
{
    char list[LIMIT_ADDRESS_SIZE], *rest = NULL;
    (void)snprintf(list, sizeof(list), "%s", check->config.migration_address);
    for (const char *ip = strtok_r(list, " ", &rest); ip != NULL; ip = strtok_r(NULL, " ", &rest)) {
        struct sockaddr_storage address = {0};
        socklen_t size = 0;
        CLEANUP(cleanup_fd)
        int fd = look_up(ip, &address, &size) == 0 ? socket(address.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0) : -1;
        bool own = fd >= 0 && bind(fd, (const struct sockaddr *)&address, size) == 0;
        check_add(check, "migration", own ? CHECK_GOOD : CHECK_WEAK, "%s%s", ip,
                  own ? "" : " is not an address of this server: correct `migration-address` in droverd.conf");
    }
}

void check_migration_peer(struct check *check, const char *address)
{
    char ip[LIMIT_ADDRESS_SIZE], name[CHECK_LINE_SIZE];
    struct other other = {.name = name};
    (void)snprintf(name, sizeof(name), "%.100s (migration network)", address);
    int rv = config_split_address(address, CONFIG_PEER_PORT_DEFAULT, ip, &other.port, NULL);
    rv = rv != 0 ? rv : look_up(ip, &other.address, &other.size);
    rv = rv != 0 ? rv : try_port(&other, other.port);
    if (rv != 0) {
        check_add(check, "host", CHECK_WEAK,
                  "%s: unreachable (%s), so migrations use another network: check the cable and the firewall", name,
                  err_text(rv));
        return;
    }
    set_port(&other, 0);
    other.mtu = find_mtu(&other);
    check_way(check, &other);
}
