/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Who asks, and what that one may. A session is a text that a host has signed, so that each host checks it by the
 * cluster's state alone. Pure, but for random numbers.
 */
#ifndef DROVER_NODE_AGENT_API_AUTH_API_ACCESS_H
#define DROVER_NODE_AGENT_API_AUTH_API_ACCESS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/limits.h"
#include "node-agent/api/core/api_backend.h"
#include "proto/cluster.pb-c.h"

struct error;

#define API_SESSION_SIZE (LIMIT_NAME_SIZE + 16 + 16 + 128 + 16 + 32 + 6) /* as api_session_sign() writes it */
#define API_TOKEN_SIZE   (sizeof("drover-") + LIMIT_NAME_SIZE + 64 + 1)
#define API_SESSION_MS   43200000u       /* 12 hours: no host takes one that ends later than that */
#define API_CLOCKS_MS    120000u         /* so far may two hosts' clocks differ */
#define API_IDLE_MS      10800000u       /* 3 hours: one that nobody has used for so long is good no more */
#define API_COOKIE       "__Host-drover" /* kept by browsers for this host alone, over TLS alone */

/* Whoever has logged in with a browser before is not held up there by others' guesses. */
#define API_DEVICE_COOKIE "__Host-drover-device"
#define API_DEVICE_SIZE   (LIMIT_NAME_SIZE + 16 + 16 + 128 + 32 + 5)

struct api_who {
    Drover__UserRole role;      /* for the whole cluster; UNSPECIFIED: none */
    char name[LIMIT_NAME_SIZE]; /* "": somebody on a host, who is an administrator */
    uint64_t until_unix_ms;     /* of the session; 0: it is none */
};
/* Whether somebody is logged in, be it without a role. */
bool api_who_known(const struct api_who *who);

/* Who signs for this host: `sign` as in api_backend. */
struct api_signer {
    uint64_t host_id;
    int (*sign)(void *owner, const void *data, size_t size, uint8_t ret_signature[API_SIGNATURE_SIZE]);
    void *owner;
};

/* Signatures that were right lately: a page that asks often costs no check of its own. Zeroed: none. */
#define API_SIGNATURES_KEPT 64u
struct api_signatures {
    uint8_t digests[API_SIGNATURES_KEPT][32]; /* of key, signature and what is signed */
    unsigned next;
};

/* 0, or as `sign` says. */
int api_session_sign(const struct api_signer *signer, const Drover__UserRecord *user, uint64_t until_unix_ms,
                     uint64_t now_unix_ms, char ret_text[API_SESSION_SIZE]);
/* For a cluster below level 2, whose older hosts know this one only: signed by the user's key, which all hosts have. 0
 * or -EIO. */
int api_session_make(const Drover__UserRecord *user, uint64_t until_unix_ms, char ret_text[API_SESSION_SIZE]);
/* False: it is none, has expired, was not used for long, its host is no member any more, or its user has another
 * password by now, has ended it, or is gone. */
bool api_session_check(const Drover__ClusterState *record, const char *text, uint64_t now_unix_ms,
                       struct api_who *ret_who);
/* Notes in a session that is good that it is in use; it ends when it did. False: it says so already, or can't. */
bool api_session_use(struct api_signatures *kept, const Drover__ClusterState *record, const char *text,
                     uint64_t now_unix_ms, char ret_text[API_SESSION_SIZE]);

/* What a browser keeps once somebody has logged in with it. It lets nobody in. */
int api_device_sign(const struct api_signer *signer, const Drover__UserRecord *user, char ret_text[API_DEVICE_SIZE]);
/* Whether this user has logged in with that browser, by the password of now; tells its number, as text. */
bool api_device_check(const Drover__ClusterState *record, const char *text, const char *name, char ret_number[17]);
/* "drover-NAME.HEX", as `ret_text`, and the digest that is kept. 0 or an error. */
int api_access_token_make(const char *name, char ret_text[API_TOKEN_SIZE], uint8_t ret_sha256[32]);
bool api_access_token_check(const Drover__ClusterState *record, const char *text, uint64_t now_unix_ms,
                            struct api_who *ret_who);

/* What a request shows of who asks: one of them, or "" both. */
struct api_shown {
    char token[API_TOKEN_SIZE];
    char session[API_SESSION_SIZE];
};
bool api_shown_any(const struct api_shown *shown);
/* By api_access_token_check() or api_session_check(); false leaves `*ret_who` as it is. `kept`: may be NULL. */
bool api_shown_judge(struct api_signatures *kept, const struct api_shown *shown, const Drover__ClusterState *record,
                     uint64_t now_unix_ms, struct api_who *ret_who);
/* The same without memory. */
bool api_shown_check(const struct api_shown *shown, const Drover__ClusterState *record, uint64_t now_unix_ms,
                     struct api_who *ret_who);
/* The value of API_COOKIE in a Cookie header; false: it is not there. */
bool api_cookie_find(const char *header, char *ret_text, size_t size);
/* Whether the page that asks ("https://HOST:PORT") comes from this host, as the browser knows it. */
bool api_origin_is(const char *origin, const char *host);

/* Whether an operator may describe a VM so: files, devices and bridges of hosts are named by
 * administrators only. `is`: the VM as it is, whose own may stay; NULL: a new one. */
int api_role_describes(const Drover__VmSpec *is, const Drover__VmSpec *wanted, struct error *err);

/* Those who guess wait longer and longer. */
#define API_GUESSERS 256
struct api_guard {
    struct api_guesser {
        char from[LIMIT_NAME_SIZE + 56];
        unsigned failures;
        uint64_t until_ms, last_ms;
    } guessers[API_GUESSERS];
};
/* ms to wait before the next attempt from there; 0: none. */
uint64_t api_guard_wait(const struct api_guard *guard, const char *from, uint64_t now_ms);
/* If all places are taken, whoever has failed least is forgotten: made-up names can't push a guesser out. */
void api_guard_note(struct api_guard *guard, const char *from, bool failed, uint64_t now_ms);

/* All that is counted, each kind with places of its own. */
struct api_guards {
    struct api_guard own;       /* known browsers; people, wherever the attempts come from */
    struct api_guard pairs;     /* one person from one address */
    struct api_guard strangers; /* both, of names that nobody has */
    struct api_guard addresses;
};

#define API_FROM_DEVICE "device:" /* before the number of a browser that is known, and a blank and the address */

struct api_attempt {
    const char *name; /* as it was typed */
    bool is_user;     /* somebody has that name */
    bool is_code;     /* the password was right, and a code is asked for */
    const char *from; /* "ADDRESS", "device:NUMBER ADDRESS", or "": not known */
};
uint64_t api_login_throttle_wait(const struct api_guards *guards, const struct api_attempt *attempt, uint64_t now_ms);
void api_login_throttle_note(struct api_guards *guards, const struct api_attempt *attempt, bool failed,
                             uint64_t now_ms);

#endif
