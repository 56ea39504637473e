/* SPDX-License-Identifier: Apache-2.0 */
/* When a certificate is renewed by ACME. Both times scale with its lifetime, which may be a day or a year. Pure. */
#ifndef DROVER_NODE_AGENT_DECIDE_AUTH_ACME_PLAN_H
#define DROVER_NODE_AGENT_DECIDE_AUTH_ACME_PLAN_H

#include <stdint.h>

/* Zeroed: there is no usable certificate, so renewal is due. */
struct acme_validity {
    uint64_t since_unix_ms, until_unix_ms;
};

/* When a third of the lifetime is left, as Let's Encrypt recommends. */
uint64_t acme_plan_due_unix_ms(const struct acme_validity *validity);
/* The least time between two automatic attempts, successful or not: CAs limit both. */
uint64_t acme_plan_pause_ms(const struct acme_validity *validity);

#endif
