/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Where the other hosts may be, and which place to try next: what the log says, what a host says of itself, where it was last
 * reached, and where it was heard. TLS proves who answers, so a wrong place costs a try and nothing more. Pure.
 */
#ifndef DROVER_NODE_AGENT_ADDRESS_BOOK_H
#define DROVER_NODE_AGENT_ADDRESS_BOOK_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "base/limits.h"

#define ADDRESS_BOOK_HOSTS (2u * LIMIT_HOSTS) /* those that were removed make room */

/* All addresses are "HOST:PORT", and "" if there is none. */
struct address_book_host {
    uint64_t host_id;                                              /* 0: unused */
    char said[LIMIT_ADDRESS_SIZE], instead_of[LIMIT_ADDRESS_SIZE]; /* counts as long as the log has `instead_of` */
    char reached[LIMIT_ADDRESS_SIZE];                              /* with an IP address, which needs no name server */
    char heard[LIMIT_ADDRESS_SIZE];
    unsigned turn;                                        /* which of them is tried */
    uint64_t failing_ms, failed_ms;                       /* since when, and last; 0: it is reached */
    char tried[LIMIT_ADDRESS_SIZE], why[ERROR_TEXT_SIZE]; /* then */
    int error;                                            /* the same */
};

struct address_book {
    struct address_book_host hosts[ADDRESS_BOOK_HOSTS];
    unsigned next;
};

/* NULL: nothing is known of it. */
const struct address_book_host *address_book_find(const struct address_book *book, uint64_t host_id);
/* Where to try it now; `recorded`: as the log has it, or NULL. NULL: not known. */
const char *address_book_pick(const struct address_book *book, uint64_t host_id, const char *recorded);

/* `told`, the host's address, for one more connection. If that is a name, it may mean where the host was before it moved, or its server be
 * a VM that is not up: then where the host was reached last. */
const char *address_book_reached(const struct address_book *book, uint64_t host_id, const char *told);

/* The host's own word: it is tried first. */
void address_book_say(struct address_book *book, uint64_t host_id, const char *recorded, const char *address);
/* An operator's word: also after a restart. */
void address_book_place(struct address_book *book, uint64_t host_id, const char *recorded, const char *address);
/* Somebody said so without a proof: it is tried after the others. */
void address_book_hear(struct address_book *book, uint64_t host_id, const char *address);
void address_book_reach(struct address_book *book, uint64_t host_id, const char *address);
/* It does not answer at `address`: the next one's turn. */
void address_book_fail(struct address_book *book, uint64_t host_id, const char *recorded, const char *address,
                       int error, const char *why, uint64_t now_ms);
/* It has called here. */
void address_book_forgive(struct address_book *book, uint64_t host_id);

#endif
