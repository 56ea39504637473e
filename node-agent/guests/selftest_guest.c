/* SPDX-License-Identifier: Apache-2.0 */
#include "node-agent/guests/selftest_guest.h"

#include <stdio.h>
#include <string.h>

#include "base/clock.h"

#define PASSES 2u /* the pass that is in progress at the first answer may have begun on the previous host */

json_t *selftest_guest_arguments(const struct selftest_guest *guest)
{
    return guest->rebooting ? json_pack("{s:s}", "reboot", guest->boot_id) : NULL;
}

bool selftest_guest_answer(struct selftest_guest *guest, const json_t *answer)
{
    const char *boot_id = json_string_value(json_object_get(answer, "boot_id"));
    const char *kernel = json_string_value(json_object_get(answer, "kernel"));
    json_int_t cpus = json_integer_value(json_object_get(answer, "cpus"));
    json_int_t passes = json_integer_value(json_object_get(answer, "passes"));
    if (guest->problem[0] != '\0' || boot_id == NULL || boot_id[0] == '\0' ||
        strlen(boot_id) >= sizeof(guest->boot_id) || kernel == NULL || passes < 0) {
        return false;
    }
    if (cpus != guest->cpus) {
        (void)snprintf(guest->problem, sizeof(guest->problem), "the guest has %lld of its %u vCPUs online",
                       (long long)cpus, guest->cpus);
        return false;
    }
    if (strcmp(boot_id, guest->boot_id) != 0) {
        if (guest->boot_id[0] != '\0' && !guest->rebooting) {
            (void)snprintf(guest->problem, sizeof(guest->problem), "the guest has rebooted unexpectedly");
            return false;
        }
        guest->reboot = guest->reboot && !guest->rebooting;
        guest->rebooting = false;
        guest->wanted_passes = (uint64_t)passes + PASSES;
        (void)snprintf(guest->boot_id, sizeof(guest->boot_id), "%s", boot_id);
        (void)snprintf(guest->kernel, sizeof(guest->kernel), "%s", kernel);
    }
    bool verified = (uint64_t)passes >= guest->wanted_passes;
    guest->rebooting = verified && guest->reboot;
    return verified && !guest->reboot;
}

/* The last line of the console that is not empty. */
static const char *last_line(const struct selftest_guest *guest, int *ret_size)
{
    size_t end = guest->console_size;
    while (end > 0 && guest->console[end - 1] == '\n') {
        end--;
    }
    const char *before = memrchr(guest->console, '\n', end);
    const char *line = before != NULL ? before + 1 : guest->console;
    *ret_size = (int)(guest->console + end - line);
    return line;
}

static void judge_line(struct selftest_guest *guest)
{
    static const char *const signs[] = {"selftest failed: ", "Kernel panic", "PANIC: "};
    int size = 0;
    const char *line = last_line(guest, &size);
    for (size_t i = 0; guest->problem[0] == '\0' && i < sizeof(signs) / sizeof(signs[0]); i++) {
        const char *found = strstr(line, signs[i]);
        if (found != NULL) {
            found += i == 0 ? strlen(signs[i]) : 0;
            (void)snprintf(guest->problem, sizeof(guest->problem), "in the guest: %.*s", (int)(line + size - found),
                           found);
        }
    }
}

void selftest_guest_console(struct selftest_guest *guest, const char *data, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        if (data[i] != '\n' && (data[i] < ' ' || data[i] > '~')) {
            continue;
        }
        if (guest->console_size == sizeof(guest->console) - 1) {
            size_t dropped = sizeof(guest->console) / 4;
            guest->console_size -= dropped;
            memmove(guest->console, guest->console + dropped, guest->console_size);
        }
        guest->console[guest->console_size++] = data[i];
        guest->console[guest->console_size] = '\0';
        if (data[i] == '\n') {
            judge_line(guest);
        }
    }
}

void selftest_guest_time_out(struct selftest_guest *guest, uint32_t limit_ms)
{
    int size = 0;
    const char *line = last_line(guest, &size);
    const char *what = guest->boot_id[0] == '\0' ? "respond"
                       : guest->rebooting        ? "reboot"
                                                 : "verify its memory and disk";
    if (guest->problem[0] == '\0') {
        (void)snprintf(guest->problem, sizeof(guest->problem), "the guest did not %s within %u s%s%.*s", what,
                       (unsigned)(limit_ms / MS_PER_S), size > 0 ? "; its last console line: " : "", size, line);
    }
}
