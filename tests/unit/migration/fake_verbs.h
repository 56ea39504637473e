/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A stand-in for libibverbs and librdmacm: two hosts in one process, with devices that behave as the drivers of real
 * ones do. A write is checked for queue pair, protection domain, key, range and access, and happens at once. Misuse
 * that a real device would answer with an error aborts. The verbs carry no context, so there is one fabric a process.
 */
#ifndef DROVER_TESTS_UNIT_MIGRATION_FAKE_VERBS_H
#define DROVER_TESTS_UNIT_MIGRATION_FAKE_VERBS_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct transport_rdma;

enum fake_verbs_host { FAKE_VERBS_SOURCE, FAKE_VERBS_TARGET, FAKE_VERBS_HOSTS };

struct fake_verbs_device {
    uint32_t vendor_id;
    bool pages_on_demand;   /* it offers that */
    bool keeps_access;      /* modify_qp() succeeds, and never takes the right to write */
    bool ignores_rnr_timer; /* modify_qp() succeeds, and does not set it */
    unsigned registrations_max;
    uint32_t command_us; /* what the firmware takes to make or destroy a key or a queue pair */
};

/* What a host's device has seen. Registrations count only if they are guest memory, which is told by its size. */
struct fake_verbs_seen {
    atomic_uint registrations, registered, on_demand;
    atomic_uint objects; /* of all kinds, that exist now */
    atomic_uint ack_timeout, min_rnr_timer, retries;
    atomic_uint destroyed_queue_pairs;
    atomic_bool blocks_deregistration; /* set by the test: it waits until this is cleared */
};

void fake_verbs_init(const struct fake_verbs_device *device);
struct fake_verbs_seen *fake_verbs_seen(enum fake_verbs_host host);
/* As transport_rdma_open(). In place of settling, a listener is moved and begun. */
struct transport_rdma *fake_verbs_open(enum fake_verbs_host host);
/* How many pairs of a queue pair and a key would let the source write into the target now. */
unsigned fake_verbs_ways_to_write(void);

#endif
