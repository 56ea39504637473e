/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides how a host encrypts the replication traffic on one path, a pair of addresses. Both ends repeat the same round:
 * ipsec_plan_step(), carry out its actions, read the kernel's state, and send ipsec_plan_status() to the other end. Pure.
 *
 * Rules, each with a named test:
 *  - the receiver creates a key, and installs it before the sender learns it;
 *  - a sender installs a key once, as the answer to its latest request, so no nonce repeats;
 *  - until the cluster enforces encryption, a host encrypts only after its probes have arrived, and drops plain packets
 *    only after the other end encrypts. Turning it off reverses that order;
 *  - once the cluster enforces encryption, both rules stand, with or without a key.
 */
#ifndef DROVER_NODE_AGENT_DECIDE_STORAGE_IPSEC_PLAN_H
#define DROVER_NODE_AGENT_DECIDE_STORAGE_IPSEC_PLAN_H

#include <stdbool.h>
#include <stdint.h>

#define IPSEC_KEY_SIZE    36u /* AES-256, and the salt of RFC 4106 */
#define IPSEC_SPI_MIN     256u
#define IPSEC_KEYS_MAX    8u /* of one direction that are looked at */
#define IPSEC_ACTIONS_MAX (2u * IPSEC_KEYS_MAX + 6u)
#define IPSEC_ROUND_MS    1000u
/* At 25 Gbit/s a key protects 11 TB. While droverd is down, sequence numbers of 64 bits keep the nonces unique. */
#define IPSEC_REKEY_MS 3600000u

enum ipsec_direction { IPSEC_OUT, IPSEC_IN, IPSEC_DIRECTIONS };

/* Each is a set of the kernel's policies. */
enum ipsec_rule {
    IPSEC_RULE_PROBE,  /* probes are encrypted */
    IPSEC_RULE_SEND,   /* replication traffic is encrypted, or dropped while there is no key */
    IPSEC_RULE_DEMAND, /* replication traffic that arrives unencrypted is dropped */
    IPSEC_RULES,
};

enum ipsec_extent { IPSEC_ABSENT, IPSEC_PARTIAL, IPSEC_COMPLETE };

struct ipsec_key {
    uint32_t spi; /* 0: none */
    uint8_t bytes[IPSEC_KEY_SIZE];
};

/* What the kernel has for one path. */
struct ipsec_kernel {
    enum ipsec_extent rules[IPSEC_RULES];
    unsigned key_count[IPSEC_DIRECTIONS];
    struct ipsec_key_seen {
        uint32_t spi;
        uint64_t packets;
    } keys[IPSEC_DIRECTIONS][IPSEC_KEYS_MAX];
};

/* The fields of IpsecStatus in proto/peer.proto. */
struct ipsec_status {
    uint64_t setting_index;
    bool sends, demands, idle;
    uint32_t send_spi;
    uint64_t ask;
    uint32_t checked_spi;
    bool checked_known;
    uint64_t checked_packets;
    uint64_t answer;
    struct ipsec_key key;
};

/* Zero it to start. The caller sets `kernel`; the rest is private, and may hold keys. */
struct ipsec_path {
    struct ipsec_kernel kernel;
    struct ipsec_status heard; /* without its key */
    uint64_t heard_ms;         /* 0: never */
    uint64_t heard_spi_ms;     /* since when heard.send_spi is unchanged */
    uint64_t arrived_ms;       /* when the other end last counted new packets; 0: never */
    uint64_t missing_ms;       /* since when it has the key and counts none; 0: it does count */
    uint32_t send_spi;
    uint64_t rekey_ms;
    uint64_t ask, ask_ms;
    struct ipsec_key received; /* not installed yet */
    uint64_t answered;         /* the last request of the other end that got a key */
    struct ipsec_key offered;  /* that key; its bytes are wiped once it is sent */
    bool offer_unsent;
};

struct ipsec_view {
    uint64_t now_ms;
    uint64_t setting_index;
    bool wanted, enforced; /* as in ClusterState */
    bool peer_dead;
    bool retired; /* nothing uses this path any more */
    /* Random, and new for each step. */
    uint64_t random_ask;
    struct ipsec_key random_key;
};

struct ipsec_action {
    enum ipsec_action_kind { IPSEC_ADD_RULE, IPSEC_DROP_RULE, IPSEC_ADD_KEY, IPSEC_DROP_KEY, IPSEC_PROBE } kind;
    enum ipsec_rule rule;
    enum ipsec_direction direction;
    struct ipsec_key key;
};

/* To be carried out in this order, up to the first that fails. */
struct ipsec_actions {
    unsigned count;
    struct ipsec_action at[IPSEC_ACTIONS_MAX];
};

/* Takes the other end's status. True: the next round should not wait. */
bool ipsec_plan_hear(struct ipsec_path *path, const struct ipsec_status *status, uint64_t now_ms);
void ipsec_plan_step(struct ipsec_path *path, const struct ipsec_view *view, struct ipsec_actions *ret_actions);
/* A key appears in one status only. */
void ipsec_plan_status(struct ipsec_path *path, const struct ipsec_view *view, struct ipsec_status *ret_status);

/* No replication traffic leaves or arrives unencrypted. */
bool ipsec_plan_secured(const struct ipsec_path *path);
/* The other end answers and has the key, but has received no packet for several rounds. */
bool ipsec_plan_blocked(const struct ipsec_path *path);
/* The kernel has nothing for this path. */
bool ipsec_plan_empty(const struct ipsec_path *path);

#endif
