/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/network/nic_names.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <linux/ethtool.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "base/file.h"

#define FOLDER     "/etc/systemd/network"
#define PATH_SIZE  256
#define FILE_LIMIT 16384u
#define MAC_SIZE   6u
#define MAC_MAX    32u /* InfiniBand has longer ones */
#define DEPTH_MAX  3u  /* a VLAN on a bond of cards */

/* Whoever gives the card a name gives it this one. */
static bool names(const char *line)
{
    return strncmp(line, "Name=", 5) == 0 || strncmp(line, "NamePolicy=", 11) == 0;
}

int nic_names_text(const char *text, const char *card, const char *own_mac, struct buffer *out)
{
    const char *section = "";
    bool link_told = false;
    int rv = buffer_printf(out, "[Match]\nPermanentMACAddress=%s\n", own_mac);
    for (const char *line = text; rv == 0 && *line != '\0';) {
        size_t size = strcspn(line, "\n");
        const char *word = line + strspn(line, " \t");
        section = *word == '[' ? word : section;
        bool matches = strncmp(section, "[Match]", 7) == 0 || *section == '\0';
        bool remark = *word == '#' || *word == ';' || *word == '\n' || *word == '\0';
        if (!matches && !remark && !names(word)) {
            rv = buffer_printf(out, "%s%.*s\n", *word == '[' ? "\n" : "", (int)size, line);
        }
        if (rv == 0 && *word == '[' && strncmp(word, "[Link]", 6) == 0 && !link_told) {
            rv = buffer_printf(out, "Name=%s\n", card);
            link_told = true;
        }
        line += size + (line[size] == '\n');
    }
    return rv != 0 || link_told ? rv : buffer_printf(out, "\n[Link]\nName=%s\n", card);
}

/* "": there is no such file. */
static int read_text(const char *path, struct buffer *text)
{
    buffer_init(text, FILE_LIMIT);
    int rv = file_load(path, text);
    return rv == DROVER_ELIMIT || rv == -ENOMEM ? rv : buffer_append(text, "", 1);
}

/* Burnt into it; false: it has none, as all that is made of software. */
static bool own_mac(const char *card, char ret_text[3 * MAC_SIZE])
{
    _Alignas(struct ethtool_perm_addr) uint8_t answer[sizeof(struct ethtool_perm_addr) + MAC_MAX];
    struct ethtool_perm_addr head = {.cmd = ETHTOOL_GPERMADDR, .size = MAC_MAX};
    struct ifreq request = {.ifr_data = (char *)answer};
    const uint8_t *mac = answer + sizeof(head);
    memcpy(answer, &head, sizeof(head));
    CLEANUP(cleanup_fd) int control = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    (void)snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", card);
    if (ioctl(control, SIOCETHTOOL, &request) != 0) {
        return false;
    }
    memcpy(&head, answer, sizeof(head));
    if (head.size != MAC_SIZE || memcmp(mac, (uint8_t[MAC_SIZE]){0}, MAC_SIZE) == 0) {
        return false;
    }
    (void)snprintf(ret_text, 3 * MAC_SIZE, "%02x:%02x:%02x:%02x:%02x:%02x", mac[0], mac[1], mac[2], mac[3], mac[4],
                   mac[5]);
    return true;
}

/* Two ways to one card have the same in some clouds: then it names neither. */
static bool is_only(const char *card, const char *mac)
{
    glob_t all = {0};
    bool only = true;
    (void)glob("/sys/class/net/*/device", 0, NULL, &all);
    for (size_t i = 0; i < all.gl_pathc; i++) {
        char name[IFNAMSIZ] = "", other[3 * MAC_SIZE];
        (void)sscanf(all.gl_pathv[i], "/sys/class/net/%15[^/]", name);
        only = only && (strcmp(name, card) == 0 || !own_mac(name, other) || strcmp(other, mac) != 0);
    }
    globfree(&all);
    return only;
}

/* The file by which udev has set it up. */
static int read_link_file(const char *card, struct buffer *text)
{
    char path[PATH_SIZE];
    CLEANUP(buffer_done) struct buffer data = {0};
    (void)snprintf(path, sizeof(path), "/run/udev/data/n%u", if_nametoindex(card));
    int rv = read_text(path, &data);
    const char *file = rv == 0 ? strstr((const char *)data.data, "ID_NET_LINK_FILE=") : NULL;
    path[0] = '\0';
    if (file != NULL) {
        (void)sscanf(file, "ID_NET_LINK_FILE=%255[^\n]", path);
    }
    return rv != 0 ? rv : read_text(path, text);
}

static void keep(const char *card)
{
    char mac[3 * MAC_SIZE], path[PATH_SIZE];
    CLEANUP(buffer_done) struct buffer old = {0};
    CLEANUP(buffer_done) struct buffer text = {0};
    if (!own_mac(card, mac) || !is_only(card, mac) || read_link_file(card, &old) != 0 ||
        strstr((const char *)old.data, "\nName=") != NULL ||
        nic_names_text((const char *)old.data, card, mac, &text) != 0) {
        return;
    }
    (void)mkdir(FOLDER, 0755); /* there, or the file fails */
    (void)snprintf(path, sizeof(path), FOLDER "/05-drover-%s.link", card);
    (void)file_replace(path, text.data, text.size, 0644,
                       FILE_FOR_GOOD); /* the bridge works; its card may only be renamed */
}

static void keep_below(const char *card, unsigned depth)
{
    char path[PATH_SIZE];
    glob_t below = {0};
    (void)snprintf(path, sizeof(path), "/sys/class/net/%.15s/lower_*", card);
    if (depth < DEPTH_MAX && glob(path, 0, NULL, &below) == 0) {
        for (size_t i = 0; i < below.gl_pathc; i++) {
            keep_below(strstr(below.gl_pathv[i], "/lower_") + strlen("/lower_"), depth + 1);
        }
    }
    globfree(&below);
    keep(card);
}

void nic_names_keep(const char *card)
{
    keep_below(card, 0);
}

void nic_names_keep_all(void)
{
    glob_t all = {0};
    CLEANUP(cleanup_fd) int control = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    (void)glob("/sys/class/net/*/device", 0, NULL, &all);
    for (size_t i = 0; i < all.gl_pathc; i++) {
        struct ifreq card = {0};
        (void)sscanf(all.gl_pathv[i], "/sys/class/net/%15[^/]", card.ifr_name);
        /* eth0 is the kernel's own name, which udev can't give for sure. */
        if (strncmp(card.ifr_name, "eth", 3) != 0 && ioctl(control, SIOCGIFFLAGS, &card) == 0 &&
            (card.ifr_flags & IFF_UP) != 0) {
            keep(card.ifr_name);
        }
    }
    globfree(&all);
}
