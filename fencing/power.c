/* SPDX-License-Identifier: Apache-2.0 */
/* Power fencing: docs/internals/safety.md, "Fence agents". */
#include "fencing/power.h"

#include <string.h>

#include "fencing/death.h"
#include "fencing/timing.h"

bool power_proven(const Drover__HostRecord *host)
{
    return host->power != NULL && host->power->proven_by[0] != '\0';
}

static uint64_t later(uint64_t a_ms, uint64_t b_ms)
{
    return a_ms > b_ms ? a_ms : b_ms;
}

/* The lease has ended, this leader still leads, and nothing else would end what may run
 * there. */
static bool may_switch_off(const struct timing *timing, const struct death_case *known,
                           uint64_t now_ms)
{
    uint64_t base_ms = later(known->granted_ms, known->lead_ms);
    bool fenced = known->host->state == DROVER__HOST_STATE__HOST_STATE_DEAD;
    return (fenced || !death_watchdog_armed(timing, known->host)) && !known->pending &&
           now_ms >= base_ms + (fenced ? timing_late_writes_ms(timing) : timing_power_off_ms(timing)) &&
           known->confirmed_ms + timing->confirm_retry_ms >= now_ms;
}

enum power_verdict power_judge(const struct timing *timing,
                               const struct death_case *known, uint64_t heard_ms,
                               bool needed, uint64_t now_ms, uint32_t *ret_wait_ms)
{
    const Drover__HostRecord *host = known->host;
    uint64_t suspect_ms = later(heard_ms, known->lead_ms) + timing->suspect_ms;
    *ret_wait_ms = timing->renew_ms;
    bool only_frozen = host->state == DROVER__HOST_STATE__HOST_STATE_DEAD &&
                       host->proof->kind == DROVER__PROOF_KIND__PROOF_LEASE_WATCHDOG;
    if (!power_proven(host) || host->witness ||
        (host->state != DROVER__HOST_STATE__HOST_STATE_UP && !(needed && only_frozen))) {
        return POWER_VERDICT_WAIT;
    }
    if (now_ms < suspect_ms) {
        *ret_wait_ms = (uint32_t)(suspect_ms - now_ms);
        return POWER_VERDICT_WAIT;
    }
    return needed && may_switch_off(timing, known, now_ms) ? POWER_VERDICT_OFF
                                                           : POWER_VERDICT_ASK;
}

bool power_off_proves(const Drover__HostRecord *host, const struct power_question *asked,
                      uint64_t heard_ms)
{
    return power_proven(host) && host->power->set_index == asked->set_index &&
           strcmp(host->boot_id, asked->boot_id) == 0 &&
           strcmp(host->incarnation, asked->incarnation) == 0 &&
           heard_ms < asked->asked_ms;
}

/* ---- whose it is ---------------------------------------------------------------------
 */

#define GUID_BYTES 16

static int hex_value(char c)
{
    return c >= '0' && c <= '9'   ? c - '0'
           : c >= 'a' && c <= 'f' ? c - 'a' + 10
           : c >= 'A' && c <= 'F' ? c - 'A' + 10
                                  : -1;
}

static bool guid_parse(const char *text, uint8_t ret_bytes[GUID_BYTES])
{
    unsigned digits = 0;
    for (const char *at = text; *at != '\0'; at++) {
        int value = hex_value(*at);
        if (value < 0 && *at == '-') {
            continue;
        }
        if (value < 0 || digits == 2 * GUID_BYTES) {
            return false;
        }
        uint8_t *byte = &ret_bytes[digits / 2];
        *byte = (uint8_t)(digits % 2 == 0 ? value << 4 : *byte | value);
        digits++;
    }
    return digits == 2 * GUID_BYTES;
}

/* Some makers give the same one to all of their boards. */
static bool guid_is_real(const uint8_t bytes[GUID_BYTES])
{
    static const uint8_t common[GUID_BYTES] = {0x03, 0x00, 0x02, 0x00, 0x04, 0x00,
                                               0x05, 0x00, 0x00, 0x06, 0x00, 0x07,
                                               0x00, 0x08, 0x00, 0x09};
    unsigned same = 0;
    for (unsigned i = 0; i < GUID_BYTES; i++) {
        same += bytes[i] == bytes[0];
    }
    return same < GUID_BYTES && memcmp(bytes, common, GUID_BYTES) != 0;
}

bool power_same_machine(const char *one, const char *other)
{
    /* SMBIOS has the first three fields with their lowest byte first, IPMI all of it. */
    static const uint8_t orders[][GUID_BYTES] = {
        {0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15},
        {3, 2, 1, 0, 5, 4, 7, 6, 8, 9, 10, 11, 12, 13, 14, 15},
        {15, 14, 13, 12, 11, 10, 9, 8, 7, 6, 5, 4, 3, 2, 1, 0},
        {12, 13, 14, 15, 10, 11, 8, 9, 7, 6, 5, 4, 3, 2, 1, 0},
    };
    uint8_t a[GUID_BYTES], b[GUID_BYTES];
    if (!guid_parse(one, a) || !guid_parse(other, b) || !guid_is_real(a) ||
        !guid_is_real(b)) {
        return false;
    }
    for (unsigned o = 0; o < sizeof(orders) / sizeof(orders[0]); o++) {
        unsigned same = 0;
        for (unsigned i = 0; i < GUID_BYTES; i++) {
            same += a[i] == b[orders[o][i]];
        }
        if (same == GUID_BYTES) {
            return true;
        }
    }
    return false;
}
