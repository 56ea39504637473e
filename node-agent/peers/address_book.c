/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/peers/address_book.h"

#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "node-agent/config/config.h"
#include "node-agent/config/own_ips.h"

#define PLACES_MAX 4u

static void copy(char to[LIMIT_ADDRESS_SIZE], const char *from)
{
    (void)snprintf(to, LIMIT_ADDRESS_SIZE, "%s", from);
}

static bool has_name(const char *address)
{
    char host[LIMIT_ADDRESS_SIZE];
    unsigned port = 0;
    return config_split_address(address, CONFIG_PEER_PORT_DEFAULT, host, &port, NULL) == 0 && !own_ips_is_ip(host);
}

const struct address_book_host *address_book_find(const struct address_book *book, uint64_t host_id)
{
    for (unsigned i = 0; i < ADDRESS_BOOK_HOSTS; i++) {
        if (book->hosts[i].host_id == host_id) {
            return &book->hosts[i];
        }
    }
    return NULL;
}

static struct address_book_host *get(struct address_book *book, uint64_t host_id)
{
    const struct address_book_host *found = address_book_find(book, host_id);
    if (found != NULL) {
        return &book->hosts[found - book->hosts];
    }
    struct address_book_host *host = &book->hosts[book->next++ % ADDRESS_BOOK_HOSTS];
    *host = (struct address_book_host){.host_id = host_id};
    return host;
}

static unsigned add(const char *places[PLACES_MAX], unsigned count, const char *place)
{
    bool is_new = place != NULL && place[0] != '\0' && count < PLACES_MAX;
    for (unsigned i = 0; i < count && is_new; i++) {
        is_new = strcmp(places[i], place) != 0;
    }
    if (is_new) {
        places[count++] = place;
    }
    return count;
}

const char *address_book_pick(const struct address_book *book, uint64_t host_id, const char *recorded)
{
    const struct address_book_host *host = address_book_find(book, host_id);
    if (host == NULL) {
        return recorded;
    }
    const char *places[PLACES_MAX] = {NULL};
    bool says = host->said[0] != '\0' && (recorded == NULL || strcmp(recorded, host->instead_of) == 0);
    const char *first = says ? host->said : recorded;
    /* The name server may be silent, or a VM that waits for this very host. */
    unsigned count = first != NULL && has_name(first) ? add(places, 0, host->reached) : 0;
    count = add(places, count, first);
    count = add(places, count, recorded);
    count = add(places, count, host->reached);
    count = add(places, count, host->heard);
    return count > 0 ? places[host->turn % count] : NULL;
}

const char *address_book_reached(const struct address_book *book, uint64_t host_id, const char *told)
{
    const struct address_book_host *host = address_book_find(book, host_id);
    return has_name(told) && host != NULL && host->reached[0] != '\0' ? host->reached : told;
}

void address_book_say(struct address_book *book, uint64_t host_id, const char *recorded, const char *address)
{
    struct address_book_host *host = get(book, host_id);
    bool news = recorded == NULL || strcmp(recorded, address) != 0;
    if (news && strcmp(host->said, address) != 0) {
        host->turn = 0;
    }
    copy(host->said, news ? address : "");
    copy(host->instead_of, news && recorded != NULL ? recorded : "");
}

void address_book_place(struct address_book *book, uint64_t host_id, const char *recorded, const char *address)
{
    struct address_book_host *host = get(book, host_id);
    address_book_say(book, host_id, recorded, address);
    copy(host->reached, address);
    host->turn = 0;
}

void address_book_hear(struct address_book *book, uint64_t host_id, const char *address)
{
    copy(get(book, host_id)->heard, address);
}

void address_book_reach(struct address_book *book, uint64_t host_id, const char *address)
{
    copy(get(book, host_id)->reached, address);
    address_book_forgive(book, host_id);
}

void address_book_fail(struct address_book *book, uint64_t host_id, const char *recorded, const char *address,
                       int error, const char *why, uint64_t now_ms)
{
    struct address_book_host *host = get(book, host_id);
    const char *current = address_book_pick(book, host_id, recorded);
    host->turn += current != NULL && strcmp(current, address) == 0; /* else a second connection has tried the same */
    host->failing_ms = host->failing_ms == 0 ? now_ms : host->failing_ms;
    host->failed_ms = now_ms;
    copy(host->tried, address);
    (void)snprintf(host->why, sizeof(host->why), "%s", why);
    host->error = error;
}

void address_book_forgive(struct address_book *book, uint64_t host_id)
{
    struct address_book_host *host = get(book, host_id);
    host->failing_ms = host->failed_ms = 0;
}
