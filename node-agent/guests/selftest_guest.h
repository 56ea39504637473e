/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Judges the self-test's guest (selftest/guest.c) by its answers on the guest agent's port and by its console. Pure.
 *
 *   {"execute": "selftest-status", "arguments": {"reboot": BOOT_ID}}    the guest reboots if that is its boot ID
 *   {"return": {"boot_id": "...", "kernel": "...", "cpus": 16, "passes": 3}}
 *
 * `passes` counts how often all of the guest's memory and disk was verified. The guest reports a failure on its console.
 */
#ifndef DROVER_NODE_AGENT_GUESTS_SELFTEST_GUEST_H
#define DROVER_NODE_AGENT_GUESTS_SELFTEST_GUEST_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/id.h"

#define SELFTEST_GUEST_COMMAND      "selftest-status"
#define SELFTEST_GUEST_CONSOLE_SIZE 8192u
#define SELFTEST_GUEST_KERNEL_SIZE  72u

/* Zeroed at the start, but for `cpus` and `reboot`. */
struct selftest_guest {
    uint32_t cpus; /* that the guest must see */
    bool reboot;   /* the guest has to reboot after its verification, and is verified again */
    bool rebooting;
    uint64_t wanted_passes;
    char boot_id[ID_TEXT_SIZE], kernel[SELFTEST_GUEST_KERNEL_SIZE];
    char problem[ERROR_TEXT_SIZE]; /* not empty: the guest has failed */
    size_t console_size;
    char console[SELFTEST_GUEST_CONSOLE_SIZE]; /* the latest output, as printable text */
};

/* The arguments of the next question, which the caller owns; NULL if it has none. */
json_t *selftest_guest_arguments(const struct selftest_guest *guest);
/* Returns true once the guest is verified. Ignores what is not an answer to SELFTEST_GUEST_COMMAND. */
bool selftest_guest_answer(struct selftest_guest *guest, const json_t *answer);
void selftest_guest_console(struct selftest_guest *guest, const char *data, size_t size);
/* Sets the problem to what the guest has not done in time. */
void selftest_guest_time_out(struct selftest_guest *guest, uint32_t limit_ms);

#endif
