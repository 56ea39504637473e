/* SPDX-License-Identifier: Apache-2.0 */
/*
 * How fast a host's network is. A bridge says what the fastest of its ports says; a guest's tap says 10 Mbit/s,
 * whatever it takes, and a card of a virtual machine says nothing. So a bridge that is asked while guests run on such a
 * host has 10 Mbit/s: only cards are believed, and what joins them.
 */
#include "node-agent/config/link_speed.h"

#include <dirent.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>


/* VLAN on bridge on bond on card, and some. */
#define DEPTH_MAX 8
#define LOWER     "lower_"

enum count { COUNT_ALL_FLOWS, COUNT_ONE_FLOW };

struct cards {
    bool any;
    uint64_t first_index; /* 0: not known */
};

static bool has(const char *devices, const char *name, const char *entry)
{
    char path[PATH_MAX];
    int length = snprintf(path, sizeof(path), "%s/%s/%s", devices, name, entry);
    return length > 0 && (size_t)length < sizeof(path) && access(path, F_OK) == 0;
}

/* What the device itself says. */
static uint64_t said(const char *devices, const char *name, const char *entry)
{
    char path[PATH_MAX];
    int length = snprintf(path, sizeof(path), "%s/%s/%s", devices, name, entry);
    if (length <= 0 || (size_t)length >= sizeof(path)) {
        return 0;
    }
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        return 0;
    }
    long long speed = 0;
    bool is_known = fscanf(file, "%lld", &speed) == 1 && speed > 0; /* -1: it does not know */
    (void)fclose(file);                                             /* only read */
    return is_known ? (uint64_t)speed : 0;
}

static void cards_add(struct cards *cards, const struct cards *more)
{
    cards->any = cards->any || more->any;
    if (more->first_index != 0 && (cards->first_index == 0 || more->first_index < cards->first_index)) {
        cards->first_index = more->first_index;
    }
}

/* Of the devices below, the fastest; the cards that it finds are added to `cards`. */
static uint64_t find(const char *devices, const char *name, unsigned depth, enum count count,
                     struct cards *cards)
{
    char path[PATH_MAX];
    int length = snprintf(path, sizeof(path), "%s/%s", devices, name);
    if (has(devices, name, "device")) {
        cards_add(cards, &(struct cards){.any = true, .first_index = said(devices, name, "ifindex")});
        return said(devices, name, "speed");
    }
    if (depth == DEPTH_MAX || length <= 0 || (size_t)length >= sizeof(path)) {
        return 0;
    }
    DIR *dir = opendir(path);
    if (dir == NULL) {
        return 0;
    }
    uint64_t best = 0, least = 0;
    struct cards below = {0};
    for (struct dirent *entry = readdir(dir); entry != NULL; entry = readdir(dir)) {
        if (strncmp(entry->d_name, LOWER, strlen(LOWER)) == 0) {
            uint64_t mbits =
                find(devices, entry->d_name + strlen(LOWER), depth + 1, count, &below);
            best = mbits > best ? mbits : best;
            least = mbits != 0 && (least == 0 || mbits < least) ? mbits : least;
        }
    }
    (void)closedir(dir); /* only read */
    cards_add(cards, &below);
    if (!below.any || !has(devices, name, "bonding")) {
        return best;
    }
    /* A bond adds up those of its cards that it uses. If that is more than one, a connection may get the slowest. */
    uint64_t sum = said(devices, name, "speed");
    return count == COUNT_ONE_FLOW && sum > best ? least : sum;
}

uint64_t link_speed_mbits(const char *devices, const char *name)
{
    struct cards cards = {0};
    return find(devices, name, 0, COUNT_ALL_FLOWS, &cards);
}

uint64_t link_speed_flow_mbits(const char *devices, const char *name)
{
    struct cards cards = {0};
    return find(devices, name, 0, COUNT_ONE_FLOW, &cards);
}

uint32_t link_speed_nic(const char *devices, const char *name)
{
    struct cards cards = {0};
    (void)find(devices, name, 0, COUNT_ONE_FLOW, &cards);
    return (uint32_t)cards.first_index;
}
