/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/network/make_bridge.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <ifaddrs.h>
#include <limits.h>
#include <linux/sockios.h>
#include <net/if_arp.h>
#include <netdb.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/process.h"
#include "base/text.h"
#include "node-agent/network/bridge_names.h"
#include "node-agent/network/nic_names.h"
#include "node-agent/network/nic_owner.h"
#include "node-agent/network/nic_state.h"
#include "node-agent/network/nics.h"
#include "node-agent/network/ifupdown_text.h"
#include "node-agent/network/networkd_text.h"
#include "node-agent/network/pings.h"

#define SETTLE_MS    25000u /* for the bridge to have the card's address: DHCP, and a switch's ports */
#define STEADY_MS    3000u  /* so long without a break the bridge must have its cable */
#define ANSWER_MS    15000u /* then for the others to answer */
#define CONNECT_MS   1500
#define POLL_US      250000
#define TEXT_LIMIT   65536u
#define SAID_SIZE    200
#define HOST_SIZE    (LIMIT_ADDRESS_SIZE + IFNAMSIZ + 1)

/* Somebody on the network: another host, or the gateway. */
struct neighbour {
    char host[LIMIT_ADDRESS_SIZE], port[8];
    bool answered;       /* before */
    bool answered_large; /* a packet as large as the card takes */
};

struct work {
    char bridge[IFNAMSIZ], card[IFNAMSIZ], mac[18];
    struct nic_state before; /* the card's addresses and routes */
    unsigned mtu;             /* the card's */
    bool had_cable;
    uint32_t dhcp_iaid; /* by which systemd-networkd tells a DHCP server which card asks; 0: not by DHCP */
    struct neighbour neighbours[LIMIT_HOSTS + 1];
    size_t neighbour_count;
    char settings[LIMIT_PATH_SIZE]; /* the host's file that sets the card up */
};

/* ---- small tools -------------------------------------------------------------------------- */

static int tell(char sign, const char *format, ...) __attribute__((format(printf, 2, 3)));

static int tell(char sign, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)putchar(sign);
    (void)vprintf(format, arguments);
    va_end(arguments);
    (void)fflush(stdout);
    return sign == '+' ? EXIT_SUCCESS : EXIT_FAILURE;
}

/* Its exit status. `ret_said`: what it said last; NULL: that goes nowhere. Whoever it leaves behind (dhclient) may hold its output. */
static int run(const char *const *argv, char *ret_said, size_t size)
{
    const struct process_command command = {
        .arguments = argv,
        .fds = {PROCESS_NONE, ret_said != NULL ? PROCESS_CAPTURE : PROCESS_NONE, PROCESS_MERGE},
        .flags = PROCESS_KEEP_FDS | PROCESS_KEEP_SIGNALS};
    CLEANUP(process_close) struct process_handle process = {0};
    char line[4096] = "";
    int status = process_start(&command, &process);
    if (status == 0) {
        status = process_wait(&process, 0);
        file_read_last_line(process.fds[STDOUT_FILENO], line, sizeof(line));
    }
    if (ret_said != NULL) {
        (void)snprintf(ret_said, size, "%s", line);
        text_plain(ret_said);
    }
    return status < 0 || process.signal != 0 ? 127 : status;
}

#define RUN(...) run((const char *const[]){__VA_ARGS__, NULL}, NULL, 0)

/* "": no file. */
static int read_text(const char *path, struct buffer *text)
{
    buffer_init(text, TEXT_LIMIT);
    int rv = path[0] != '\0' ? file_load(path, text) : 0;
    return rv != 0 ? rv : buffer_append(text, "", 1);
}

static int write_text(const char *path, const struct buffer *text)
{
    return file_replace(path, text->data, text->size, 0644, FILE_FOR_GOOD);
}

/* The host's own file, which may be a link, or have secrets in it. */
static int rewrite(const char *path, const struct buffer *text)
{
    char real[PATH_MAX];
    struct stat is;
    if (realpath(path, real) == NULL || stat(real, &is) != 0) {
        return -errno;
    }
    return file_replace(real, text->data, text->size, is.st_mode & 07777, FILE_FOR_GOOD);
}

/* ---- who answers --------------------------------------------------------------------------- */

/* An IPv6 gateway has an address that says nothing without the card or bridge. */
static const char *host_by(const struct neighbour *neighbour, const char *device, char text[HOST_SIZE])
{
    bool local = strncmp(neighbour->host, "fe80:", 5) == 0;
    (void)snprintf(text, HOST_SIZE, local ? "%s%%%.15s" : "%s", neighbour->host, device);
    return text;
}

static bool connects(const struct neighbour *neighbour, const char *device)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
    struct addrinfo *found = NULL;
    char host[HOST_SIZE];
    if (getaddrinfo(host_by(neighbour, device, host), neighbour->port, &hints, &found) != 0) {
        return false;
    }
    CLEANUP(cleanup_fd)
    int fd = socket(found->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    int error = fd < 0 || connect(fd, found->ai_addr, found->ai_addrlen) == 0 ? 0 : errno;
    freeaddrinfo(found);
    if (fd >= 0 && error == EINPROGRESS) {
        struct pollfd wait = {.fd = fd, .events = POLLOUT};
        socklen_t size = sizeof(error);
        error = ETIMEDOUT;
        if (poll(&wait, 1, CONNECT_MS) == 1) {
            (void)getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size);
        }
    }
    return fd >= 0 && (error == 0 || error == ECONNREFUSED);
}

/* A gateway may refuse all but ARP, or its like of IPv6: what the kernel has learned of it on this card or bridge. */
static bool is_near(const char *host, const char *device)
{
    if (strchr(host, ':') != NULL) {
        char said[SAID_SIZE] = "";
        (void)run((const char *const[]){"ip", "-6", "neighbour", "show", "to", host, "dev", device, NULL}, said, sizeof(said));
        return strstr(said, " lladdr ") != NULL && strstr(said, "FAILED") == NULL;
    }
    FILE *table = fopen("/proc/net/arp", "re");
    char line[256], address[64], name[64];
    unsigned flags = 0;
    bool found = false;
    while (table != NULL && !found && fgets(line, sizeof(line), table) != NULL) {
        found = sscanf(line, "%63s %*s %x %*s %*s %63s", address, &flags, name) == 3 &&
                strcmp(address, host) == 0 && strcmp(name, device) == 0 && (flags & 2) != 0;
    }
    if (table != NULL) {
        (void)fclose(table); /* was only read */
    }
    return found;
}

/* The kernel remembers for hours who was there once. */
static void forget(const char *host, const char *device)
{
    if (strchr(host, ':') != NULL) {
        (void)RUN("ip", "-6", "neighbour", "flush", "to", host, "dev", device);
        return;
    }
    CLEANUP(cleanup_fd) int control = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    struct arpreq request = {0};
    struct sockaddr_in address = {.sin_family = AF_INET};
    if (inet_pton(AF_INET, host, &address.sin_addr) == 1) {
        memcpy(&request.arp_pa, &address, sizeof(address));
        (void)snprintf(request.arp_dev, sizeof(request.arp_dev), "%.15s", device);
        (void)ioctl(control, SIOCDARP, &request); /* there may be none */
    }
}

static bool answers(const struct neighbour *neighbour, const char *device)
{
    forget(neighbour->host, device);
    return connects(neighbour, device) || is_near(neighbour->host, device);
}

/* Who answered before, and does not by this device; NULL: nobody. */
static const struct neighbour *silent(const struct work *work, const char *device)
{
    for (size_t i = 0; i < work->neighbour_count; i++) {
        const struct neighbour *neighbour = &work->neighbours[i];
        if (neighbour->answered && !answers(neighbour, device)) {
            return neighbour;
        }
    }
    return NULL;
}

/* The same after some time to settle. */
static const struct neighbour *silent_for_long(const struct work *work, const char *device)
{
    uint64_t end_ms = clock_now_ms() + ANSWER_MS;
    const struct neighbour *lost = silent(work, device);
    while (lost != NULL && clock_now_ms() < end_ms) {
        (void)usleep(POLL_US);
        lost = silent(work, device);
    }
    return lost;
}

static void add_neighbour(struct work *work, const char *text)
{
    const char *colon = strrchr(text, ':');
    if (work->neighbour_count == LIMIT_HOSTS + 1 || colon == NULL) {
        return;
    }
    struct neighbour *neighbour = &work->neighbours[work->neighbour_count++];
    bool brackets = text[0] == '[' && colon > text + 1;
    int size = (int)(colon - text) - (brackets ? 2 : 0);
    (void)snprintf(neighbour->host, sizeof(neighbour->host), "%.*s", size, text + (brackets ? 1 : 0));
    (void)snprintf(neighbour->port, sizeof(neighbour->port), "%.5s", colon + 1);
    /* Whoever is not known to have answered is not missed later: one lost packet must not decide. */
    neighbour->answered = answers(neighbour, work->card) || answers(neighbour, work->card);
    char by[HOST_SIZE];
    neighbour->answered_large = neighbour->answered && pings_answered(host_by(neighbour, work->card, by), work->mtu);
}

/* Whoever the host has spoken with: where there is no gateway and no cluster yet, at least them. */
static void add_near(struct work *work)
{
    FILE *table = fopen("/proc/net/arp", "re");
    char line[256], address[64], name[64], text[80];
    unsigned flags = 0;
    while (table != NULL && fgets(line, sizeof(line), table) != NULL) {
        if (sscanf(line, "%63s %*s %x %*s %*s %63s", address, &flags, name) == 3 &&
            strcmp(name, work->card) == 0 && (flags & 2) != 0) {
            (void)snprintf(text, sizeof(text), "%s:9", address);
            add_neighbour(work, text);
        }
    }
    if (table != NULL) {
        (void)fclose(table); /* was only read */
    }
}

static void add_gateway(struct work *work)
{
    FILE *routes = fopen("/proc/net/route", "re");
    char line[256], name[64], text[INET_ADDRSTRLEN + 8];
    while (routes != NULL && fgets(line, sizeof(line), routes) != NULL) {
        unsigned target = 1, gateway = 0;
        if (sscanf(line, "%63s %x %x", name, &target, &gateway) == 3 && target == 0 && gateway != 0) {
            const struct in_addr address = {gateway};
            (void)snprintf(text, sizeof(text), "%s:9", inet_ntoa(address));
            add_neighbour(work, text);
        }
    }
    if (routes != NULL) {
        (void)fclose(routes); /* was only read */
    }
    for (size_t i = 0; i < work->before.count; i++) {
        const char *by = strncmp(work->before.texts[i], NIC_STATE_DEFAULT_IPV6, strlen(NIC_STATE_DEFAULT_IPV6)) == 0
                             ? work->before.texts[i] + strlen(NIC_STATE_DEFAULT_IPV6)
                             : NULL;
        if (by != NULL) {
            char gateway[INET6_ADDRSTRLEN + 8];
            (void)snprintf(gateway, sizeof(gateway), "[%.45s]:9", by);
            add_neighbour(work, gateway);
        }
    }
}

/* ---- the card ------------------------------------------------------------------------------- */

/* Whether the device has all that the card had, within some time; else what it lacks. */
static bool has_all(const struct work *work, const char *device, char ret_missing[NIC_STATE_TEXT_SIZE])
{
    uint64_t end_ms = clock_now_ms() + SETTLE_MS;
    for (;;) {
        struct nic_state now;
        nic_state_read(device, &now);
        const char *missing = nic_state_missing(&work->before, &now);
        if (missing == NULL) {
            return true;
        }
        if (clock_now_ms() > end_ms) {
            (void)snprintf(ret_missing, NIC_STATE_TEXT_SIZE, "%s", missing);
            return false;
        }
        (void)usleep(POLL_US);
    }
}

static void delete_bridge(const char *name)
{
    CLEANUP(cleanup_fd) int control = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    struct ifreq request = {0};
    (void)snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", name);
    if (nics_is_bridge(name) && ioctl(control, SIOCSIFFLAGS, &request) == 0) {
        (void)ioctl(control, SIOCBRDELBR, name); /* its settings are gone: so is it with a reboot */
    }
}

/* Who got packets of full size before, and gets none now; NULL: nobody. */
static const struct neighbour *cut_off(const struct work *work)
{
    for (size_t i = 0; i < work->neighbour_count; i++) {
        char host[HOST_SIZE];
        if (work->neighbours[i].answered_large && !pings_answered(host_by(&work->neighbours[i], work->bridge, host), work->mtu)) {
            return &work->neighbours[i];
        }
    }
    return NULL;
}

static bool keeps_cable(const struct work *work)
{
    uint64_t end_ms = clock_now_ms() + SETTLE_MS;
    for (uint64_t since_ms = clock_now_ms(); work->had_cable && clock_now_ms() - since_ms < STEADY_MS;) {
        (void)usleep(POLL_US);
        since_ms = nics_has_cable(work->bridge) ? since_ms : clock_now_ms();
        if (clock_now_ms() > end_ms) {
            return false;
        }
    }
    return true;
}

/* Whether the bridge works as the card did: "" or what does not. */
static void judge(const struct work *work, char *ret_text, size_t size)
{
    char missing[NIC_STATE_TEXT_SIZE];
    if (!has_all(work, work->bridge, missing)) {
        (void)snprintf(ret_text, size,
                       "%s did not get %s, which %s had: it must come from %.100s or from a DHCP server", work->bridge,
                       missing, work->card, work->settings);
        return;
    }
    /* systemd-networkd leaves it the address if it had to be started anew. */
    (void)RUN("ip", "address", "flush", "dev", work->card);
    if (!keeps_cable(work)) {
        (void)snprintf(ret_text, size, "%s has no connectivity: %s has no carrier", work->bridge, work->card);
        return;
    }
    const struct neighbour *lost = silent_for_long(work, work->bridge);
    const struct neighbour *cut = lost == NULL ? cut_off(work) : NULL;
    ret_text[0] = '\0';
    if (lost != NULL) {
        (void)snprintf(ret_text, size, "%s stopped responding", lost->host);
    } else if (cut != NULL) {
        (void)snprintf(ret_text, size, "packets of %u bytes no longer reached %s", work->mtu, cut->host);
    }
}

static int put_back(const struct work *work, const char *why)
{
    char missing[NIC_STATE_TEXT_SIZE];
    (void)RUN("ip", "link", "set", "dev", work->card, "up");
    if (!has_all(work, work->card, missing)) {
        return tell('-', "%s: the previous settings of %s were restored, except %s", why, work->card, missing);
    }
    const struct neighbour *lost = silent_for_long(work, work->card);
    if (lost != NULL) {
        return tell('-', "%s: the previous settings of %s were restored, but %s is not responding yet", why, work->card,
                    lost->host);
    }
    return tell('-', "%s: %s has its previous %s again, and nothing was changed", why, work->card,
                work->before.count > 0 ? "address" : "settings");
}

static int succeed(const struct work *work, const char *settings)
{
    nic_names_keep(work->card);
    return tell('+', "%s has taken over the %slink of %s (%s)", work->bridge,
                work->before.count > 0 ? "address and the " : "", work->card, settings);
}

/* ---- systemd-networkd --------------------------------------------------------------------------- */

/* The file that it has found for the card; false: it leaves the card alone. */
static bool networkd_has(struct work *work)
{
    char path[64];
    CLEANUP(buffer_done) struct buffer text = {0};
    (void)snprintf(path, sizeof(path), "/run/systemd/netif/links/%u", if_nametoindex(work->card));
    if (read_text(path, &text) != 0) {
        return false;
    }
    const char *file = strstr((const char *)text.data, "NETWORK_FILE=/");
    if (file != NULL) {
        file += strlen("NETWORK_FILE=");
        (void)snprintf(work->settings, sizeof(work->settings), "%.*s", (int)strcspn(file, "\n"), file);
    }
    return file != NULL;
}

/* "CLIENTID=ff", four bytes that stand for the card, and who the host is. */
static uint32_t networkd_iaid(const char *card)
{
    char path[64];
    unsigned iaid = 0;
    CLEANUP(buffer_done) struct buffer text = {0};
    (void)snprintf(path, sizeof(path), "/run/systemd/netif/leases/%u", if_nametoindex(card));
    const char *id = read_text(path, &text) == 0 ? strstr((const char *)text.data, "CLIENTID=ff") : NULL;
    return id != NULL && sscanf(id, "CLIENTID=ff%8x", &iaid) == 1 ? iaid : 0;
}

/* It sets up some of this host's cards. */
static bool networkd_runs(void)
{
    glob_t found = {0};
    bool runs = false;
    (void)glob("/run/systemd/netif/links/*", 0, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc && !runs; i++) {
        CLEANUP(buffer_done) struct buffer text = {0};
        runs = read_text(found.gl_pathv[i], &text) == 0 && strstr((const char *)text.data, "NETWORK_FILE=/") != NULL;
    }
    globfree(&found);
    return runs;
}

static void networkd_reload(void)
{
    if (RUN("networkctl", "reload") != 0) { /* without D-Bus */
        (void)RUN("systemctl", "restart", "systemd-networkd");
    }
}

enum { NETWORKD_FILES = 3 };

static void networkd_path(const struct work *work, const char *folder, unsigned index, char *ret_path,
                          size_t size)
{
    /* The card's own must come before all others that fit it, as strcmp() sorts: also before "00-eth0". */
    bool port = index == 2;
    (void)snprintf(ret_path, size, "%s/%s-drover-%s.%s", folder, port ? "0" : "05",
                   port ? work->card : work->bridge, index == 0 ? "netdev" : "network");
}

/* The card's file, and behind it what is dropped in beside it: eth0.network.d/x.conf (systemd.network(5)). */
static int networkd_read(const struct work *work, struct buffer *text)
{
    static const char *const folders[] = {"/usr/lib", "/run", "/etc"};
    const char *name = strrchr(work->settings, '/');
    buffer_init(text, TEXT_LIMIT);
    int rv = name != NULL ? file_load(work->settings, text) : 0;
    for (size_t i = 0; rv == 0 && name != NULL && i < sizeof(folders) / sizeof(folders[0]); i++) {
        char pattern[LIMIT_PATH_SIZE];
        glob_t found = {0};
        (void)snprintf(pattern, sizeof(pattern), "%s/systemd/network%s.d/*.conf", folders[i], name);
        (void)glob(pattern, 0, NULL, &found); /* in the order of their names */
        for (size_t j = 0; rv == 0 && j < found.gl_pathc; j++) {
            rv = buffer_append(text, "\n", 1);
            rv = rv != 0 ? rv : file_load(found.gl_pathv[j], text);
        }
        globfree(&found);
    }
    return rv != 0 ? rv : buffer_append(text, "", 1);
}

static int networkd_write(const struct work *work, const char *folder)
{
    const struct bridge_names names = {.bridge = work->bridge,
                                       .card = work->card,
                                       .mac = work->mac,
                                       .dhcp_iaid = work->dhcp_iaid,
                                       .without_cable = !work->had_cable && work->before.count > 0};
    CLEANUP(buffer_done) struct buffer old = {0};
    int rv = networkd_read(work, &old);
    (void)mkdir(folder, 0755); /* there, or told by the first file */
    for (unsigned i = 0; rv == 0 && i < NETWORKD_FILES; i++) {
        CLEANUP(buffer_done) struct buffer text = {0};
        char path[LIMIT_PATH_SIZE];
        networkd_path(work, folder, i, path, sizeof(path));
        rv = i == 0   ? networkd_text_netdev(&names, &text)
             : i == 1 ? networkd_text_network((const char *)old.data, &names, &text)
                      : networkd_text_port((const char *)old.data, &names, &text);
        rv = rv != 0 ? rv : write_text(path, &text);
    }
    return rv;
}

static void networkd_remove(const struct work *work, const char *folder)
{
    for (unsigned i = 0; i < NETWORKD_FILES; i++) {
        char path[LIMIT_PATH_SIZE];
        networkd_path(work, folder, i, path, sizeof(path));
        (void)unlink(path); /* may be missing */
    }
}

/* First with settings that a reboot forgets. */
static int networkd_make(const struct work *work)
{
    static const char trial[] = "/run/systemd/network", lasting[] = "/etc/systemd/network";
    char why[ERROR_TEXT_SIZE];
    int rv = networkd_write(work, trial);
    if (rv == 0) {
        networkd_reload();
        judge(work, why, sizeof(why));
        rv = why[0] == '\0' ? networkd_write(work, lasting) : 0;
    }
    if (rv == 0 && why[0] == '\0') {
        /* Or the next one to reload it would take the files for new ones, and br0 would lose its address for a moment. */
        networkd_remove(work, trial);
        networkd_reload();
        judge(work, why, sizeof(why));
    }
    if (rv != 0) {
        (void)snprintf(why, sizeof(why), "cannot write the settings: %s", err_text(rv));
    }
    networkd_remove(work, trial);
    if (why[0] == '\0') {
        return succeed(work, lasting);
    }
    networkd_remove(work, lasting);
    delete_bridge(work->bridge);
    networkd_reload();
    return put_back(work, why);
}

/* ---- ifupdown --------------------------------------------------------------------------------------- */

static bool ifupdown_has(struct work *work)
{
    glob_t found = {0};
    bool has = false;
    (void)glob("/etc/network/interfaces", 0, NULL, &found);
    (void)glob("/etc/network/interfaces.d/*", found.gl_pathc > 0 ? GLOB_APPEND : 0, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc && !has; i++) {
        CLEANUP(buffer_done) struct buffer text = {0};
        has = read_text(found.gl_pathv[i], &text) == 0 &&
              ifupdown_text_has((const char *)text.data, work->card);
        if (has) {
            (void)snprintf(work->settings, sizeof(work->settings), "%s", found.gl_pathv[i]);
        }
    }
    globfree(&found);
    return has;
}

/* "ifup" or "ifdown" of a card or bridge with its labels, which ifupdown takes for devices of their own. `file`: NULL for the host's own. */
static int ifupdown_run(const char *program, const char *file, const char *text, const char *device, char *ret_said, size_t size)
{
    char label[2 * IFNAMSIZ];
    const char *name = device;
    int status = 0;
    for (unsigned i = 0; status == 0 && name != NULL; i++) {
        const char *const given[] = {program, "--force", "-i", file, name, NULL};
        const char *const own[] = {program, "--force", name, NULL};
        status = run(file != NULL ? given : own, ret_said, size);
        name = ifupdown_text_label(text, device, i, label, sizeof(label)) ? label : NULL;
    }
    return status;
}

/* Debian's dhclient tells servers who it is by a number in each device's own file: the bridge goes on as the card, or gets another address. */
static void keep_identity(const struct work *work)
{
    char from[LIMIT_PATH_SIZE], to[LIMIT_PATH_SIZE], line[1024];
    CLEANUP(buffer_done) struct buffer text = {0};
    (void)snprintf(from, sizeof(from), "/var/lib/dhcp/dhclient.%s.leases", work->card);
    (void)snprintf(to, sizeof(to), "/var/lib/dhcp/dhclient.%s.leases", work->bridge);
    FILE *leases = fopen(from, "re");
    int rv = 0;
    while (leases != NULL && rv == 0 && text.size == 0 && fgets(line, sizeof(line), leases) != NULL) {
        rv = strncmp(line, "default-duid ", 13) == 0 ? buffer_append(&text, line, strlen(line)) : 0;
    }
    if (leases != NULL) {
        (void)fclose(leases); /* was only read */
    }
    if (rv == 0 && text.size > 0) {
        (void)write_text(to, &text); /* else it is a new client, and judge() tells of another address */
    }
}

/* Of the kernel's for the card. */
static bool ipv6_is(const char *card, const char *setting, char value)
{
    char path[96];
    CLEANUP(buffer_done) struct buffer text = {0};
    (void)snprintf(path, sizeof(path), "/proc/sys/net/ipv6/conf/%.15s/%s", card, setting);
    return read_text(path, &text) == 0 && (char)text.data[0] == value;
}

static void switch_ipv6_on(const char *card)
{
    char path[96];
    (void)snprintf(path, sizeof(path), "/proc/sys/net/ipv6/conf/%.15s/disable_ipv6", card);
    (void)file_write_text(path, "0"); /* put_back() looks for the addresses */
}

/* First with a file that ifup is given for this once. */
static int ifupdown_make(const struct work *work)
{
    static const char trial[] = "/run/drover-interfaces";
    const struct bridge_names names = {
        .bridge = work->bridge, .card = work->card, .mac = work->mac, .accept_ra_always = ipv6_is(work->card, "accept_ra", '2')};
    bool had_ipv6 = ipv6_is(work->card, "disable_ipv6", '0');
    CLEANUP(buffer_done) struct buffer old = {0};
    CLEANUP(buffer_done) struct buffer text = {0};
    char why[ERROR_TEXT_SIZE] = "";
    int rv = read_text(work->settings, &old);
    rv = rv != 0 ? rv : ifupdown_text_bridge((const char *)old.data, &names, &text);
    rv = rv != 0 ? rv : write_text(trial, &text);
    rv = rv != 0 ? rv : buffer_append(&text, "", 1);
    if (rv != 0) {
        return tell('-', "cannot read or copy %s: %s: nothing was changed", work->settings, err_text(rv));
    }
    char said[SAID_SIZE] = "";
    const char *before = (const char *)old.data, *after = (const char *)text.data;
    keep_identity(work);
    (void)ifupdown_run("ifdown", NULL, before, work->card, NULL, 0);
    if (ifupdown_run("ifup", trial, after, work->card, said, sizeof(said)) != 0 ||
        ifupdown_run("ifup", trial, after, work->bridge, said, sizeof(said)) != 0) {
        (void)snprintf(why, sizeof(why), "ifup could not bring up %s: %s", work->bridge, said);
    } else {
        judge(work, why, sizeof(why));
    }
    text.size--; /* the final NUL */
    rv = why[0] == '\0' ? rewrite(work->settings, &text) : 0;
    if (rv != 0) {
        (void)snprintf(why, sizeof(why), "cannot write %.250s: %s", work->settings, err_text(rv));
    }
    if (why[0] == '\0') {
        (void)unlink(trial);
        return succeed(work, work->settings);
    }
    (void)ifupdown_run("ifdown", trial, after, work->bridge, NULL, 0);
    (void)ifupdown_run("ifdown", trial, after, work->card, NULL, 0);
    (void)unlink(trial);
    delete_bridge(work->bridge);
    if (had_ipv6) {
        switch_ipv6_on(work->card);
    }
    (void)ifupdown_run("ifup", NULL, before, work->card, NULL, 0);
    return put_back(work, why);
}

/* A card that nobody sets up gets its first lines in the main file. */
static bool ifupdown_takes(struct work *work)
{
    (void)snprintf(work->settings, sizeof(work->settings), "/etc/network/interfaces");
    return access(work->settings, R_OK | W_OK) == 0;
}

/* ---- all of it ------------------------------------------------------------------------------------------ */

static int make(struct work *work)
{
    char path[64], master[IFNAMSIZ];
    CLEANUP(buffer_done) struct buffer mac = {0};
    if (nics_is_bridge(work->card)) {
        return tell('+', "%s is already a bridge: VMs can use it", work->card);
    }
    if (nics_master(work->card, master)) {
        return tell('+', "%s is already a port of %s: VMs can use that bridge", work->card, master);
    }
    if (if_nametoindex(work->bridge) != 0) {
        return tell('-', "%s already exists without %s: choose another name, or add the port manually",
                    work->bridge, work->card);
    }
    if (nics_is_wireless(work->card)) {
        return tell('-', "%s is a wireless NIC, which cannot be bridged: specify a wired NIC", work->card);
    }
    (void)snprintf(path, sizeof(path), "/sys/class/net/%.15s/address", work->card);
    if (read_text(path, &mac) != 0) {
        return tell('-', "NIC %s does not exist: see 'ip link'", work->card);
    }
    (void)snprintf(work->mac, sizeof(work->mac), "%.17s", (const char *)mac.data);
    work->dhcp_iaid = networkd_iaid(work->card);
    const struct bridge_names names = {.bridge = work->bridge, .card = work->card, .mac = work->mac};
    char refusal[2 * ERROR_TEXT_SIZE];
    bool networkd = networkd_has(work);
    if (nic_owner_refuses(&names, work->settings, refusal, sizeof(refusal))) {
        return tell('-', "%s", refusal);
    }
    if (networkd || (work->before.count == 0 && !ifupdown_has(work) && networkd_runs())) {
        return networkd_make(work);
    }
    if (ifupdown_has(work) || (work->before.count == 0 && ifupdown_takes(work))) {
        return ifupdown_make(work);
    }
    return tell('-',
                "%s is managed by neither systemd-networkd nor ifupdown: in its network configuration, create a bridge "
                "%s with its addresses and with %s as a port",
                work->card, work->bridge, work->card);
}

int make_bridge_main(int argc, char **argv)
{
    struct work work = {0};
    if (argc < 4 || strlen(argv[2]) >= IFNAMSIZ || strlen(argv[3]) >= IFNAMSIZ) {
        return 2;
    }
    pid_t pid = fork();
    if (pid != 0) {
        return pid > 0 ? EXIT_SUCCESS : EXIT_FAILURE;
    }
    (void)setsid();
    (void)umask(022); /* others read the network's settings */
    (void)signal(SIGHUP, SIG_IGN);
    (void)signal(SIGTERM, SIG_IGN); /* half done is worst */
    (void)signal(SIGPIPE, SIG_IGN);
    (void)snprintf(work.bridge, sizeof(work.bridge), "%s", argv[2]);
    (void)snprintf(work.card, sizeof(work.card), "%s", argv[3]);
    nic_state_read(work.card, &work.before);
    work.mtu = nics_mtu(work.card);
    work.had_cable = nics_has_cable(work.card);
    add_gateway(&work);
    for (int i = 4; i < argc; i++) {
        add_neighbour(&work, argv[i]);
    }
    add_near(&work);
    return make(&work);
}
