/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/decide/auth/acme_plan.h"

#define PAUSE_MIN_MS UINT64_C(900000) /* Let's Encrypt allows five failed validations of a name per hour */
#define PAUSE_MAX_MS UINT64_C(14400000)
#define ATTEMPTS     8u /* in the last third of a short lifetime */

static uint64_t margin_ms(const struct acme_validity *validity)
{
    return validity->until_unix_ms > validity->since_unix_ms ? (validity->until_unix_ms - validity->since_unix_ms) / 3
                                                             : 0;
}

uint64_t acme_plan_due_unix_ms(const struct acme_validity *validity)
{
    return validity->until_unix_ms - margin_ms(validity);
}

uint64_t acme_plan_pause_ms(const struct acme_validity *validity)
{
    uint64_t pause_ms = margin_ms(validity) / ATTEMPTS;
    return pause_ms < PAUSE_MIN_MS ? PAUSE_MIN_MS : pause_ms > PAUSE_MAX_MS ? PAUSE_MAX_MS : pause_ms;
}
