/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/network/mtu_probe.h"

#include <ifaddrs.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "base/buffer.h"
#include "base/cleanup.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "node-agent/network/nics.h"
#include "node-agent/network/pings.h"

#define SMALL       100u   /* whoever does not answer this is away, or answers nobody */
#define PACKET_MAX  65535u /* the loopback takes larger ones */
#define LINE_SIZE   (LIMIT_ADDRESS_SIZE + 16)
#define KNOWN_LIMIT (LIMIT_HOSTS * LINE_SIZE)

struct known {
    unsigned size; /* once reached it; 0: not known */
    char address[LIMIT_ADDRESS_SIZE];
};

static bool same_ip(const struct sockaddr *one, const struct sockaddr *other)
{
    const struct sockaddr_in *four = (const void *)one, *other_four = (const void *)other;
    const struct sockaddr_in6 *six = (const void *)one, *other_six = (const void *)other;
    return one != NULL && one->sa_family == other->sa_family &&
           (one->sa_family == AF_INET    ? four->sin_addr.s_addr == other_four->sin_addr.s_addr
            : one->sa_family == AF_INET6 ? memcmp(&six->sin6_addr, &other_six->sin6_addr, sizeof(six->sin6_addr)) == 0
                                         : false);
}

/* What the card takes that leads to the address; 0: none does. */
static unsigned size_to(const char *address)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_DGRAM, .ai_flags = AI_NUMERICSERV};
    struct addrinfo *found = NULL;
    struct ifaddrs *cards = NULL;
    struct sockaddr_storage own = {0};
    socklen_t size = sizeof(own);
    unsigned mtu = 0;
    if (getaddrinfo(address, "9", &hints, &found) != 0) {
        return 0;
    }
    CLEANUP(cleanup_fd) int fd = socket(found->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool leads = fd >= 0 && connect(fd, found->ai_addr, found->ai_addrlen) == 0 &&
                 getsockname(fd, (struct sockaddr *)&own, &size) == 0 && getifaddrs(&cards) == 0;
    for (const struct ifaddrs *at = leads ? cards : NULL; at != NULL && mtu == 0; at = at->ifa_next) {
        mtu = same_ip(at->ifa_addr, (const struct sockaddr *)&own) ? nics_mtu(at->ifa_name) : 0;
    }
    freeaddrinfo(found);
    freeifaddrs(cards);
    return mtu < PACKET_MAX ? mtu : PACKET_MAX;
}

static unsigned known_size(const char *path, const char *address)
{
    FILE *file = fopen(path, "re");
    char line[LINE_SIZE];
    unsigned size = 0;
    while (file != NULL && size == 0 && fgets(line, sizeof(line), file) != NULL) {
        int start = 0;
        unsigned there = 0;
        line[strcspn(line, "\n")] = '\0';
        if (sscanf(line, "%u %n", &there, &start) == 1 && start > 0 && strcmp(line + start, address) == 0) {
            size = there;
        }
    }
    if (file != NULL) {
        (void)fclose(file); /* was only read */
    }
    return size;
}

int mtu_probe_main(int argc, char **argv)
{
    CLEANUP(buffer_done) struct buffer known = {0};
    int rv = 0;
    if (argc < 3) {
        return 2;
    }
    buffer_init(&known, KNOWN_LIMIT);
    for (int i = 3; rv == 0 && i < argc; i++) {
        const char *address = argv[i];
        unsigned before = known_size(argv[2], address), now = size_to(address);
        if (now > 0 && pings_answered(address, now)) {
            before = now;
        } else if (now > 0 && before >= now && pings_answered(address, SMALL)) {
            (void)printf("%u %s\n", now, address);
        }
        rv = before > 0 ? buffer_printf(&known, "%u %s\n", before, address) : 0;
    }
    rv = rv != 0 ? rv : file_replace(argv[2], known.data, known.size, 0600, FILE_FOR_GOOD);
    if (rv != 0) {
        (void)fprintf(stderr, "cannot write %s: %s\n", argv[2], err_text(rv));
    }
    return rv == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
